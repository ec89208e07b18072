//! The date of an `at` transition that has its own `zone` or `weekdays`.

use super::{Local, local};
use crate::customers::address::is_blank;
use crate::data::time::Time;
use crate::language::compiled::Transition;
use crate::language::expr::{Base, Expression, Miss, Scope};
use jiff::tz::TimeZone;

/// The `zone` and `weekdays` beside an `at`.
#[derive(Debug)]
pub(crate) struct DateOptions {
    /// The options as text, such as ` on mon/tue in customer.time_zone`.
    pub(crate) source: String,
    /// The fixed zone, or the journey's.
    pub(crate) zone: TimeZone,
    pub(crate) local: Local,
}

impl Transition {
    /// Evaluates `date`, the expression of the transition's `at`. A blank result gives
    /// [`Miss::Unknown`] with an empty list of paths.
    pub(crate) fn date(
        &self,
        date: &Expression,
        base: &Base,
        scope: &Scope<'_>,
    ) -> Result<Time, Miss> {
        let options = self.date_options.as_ref();
        let computed = options.and_then(|options| options.local.zone(base, scope));
        let fixed = options.map_or(&base.zone, |options| &options.zone);
        let zone = computed.as_ref().unwrap_or(fixed);
        let value = date.eval_in(zone, base, scope)?;
        if is_blank(&value) {
            return Err(Miss::Unknown(Vec::new()));
        }
        let time =
            base.rules(scope).time(&value, zone).map_err(|why| Miss::Error(why.explain(&value)))?;
        match options.filter(|options| options.local.weekdays.is_some()) {
            Some(options) => options.local.on_weekday(local(time, zone)?, None, zone),
            None => Ok(time),
        }
    }

    /// The expression that gives the time zone of the transition's `at`.
    pub(crate) fn date_zone(&self) -> Option<&Expression> {
        self.date_options.as_ref()?.local.zone.as_deref()
    }

    /// Describes the `zone` and `weekdays` of the transition's `at`; empty without them.
    pub(crate) fn date_suffix(&self) -> &str {
        self.date_options.as_ref().map_or("", |o| &o.source)
    }
}
