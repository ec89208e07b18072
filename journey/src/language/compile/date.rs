//! Compiles the schedule of an entry rule with `date`.

use super::JourneyCompiler;
use super::wait::parse_time_of_day;
use crate::customers::date_rule::{DateRule, Recurrence};
use crate::data::identifier::hash_of;
use crate::data::reading;
use crate::data::time::Span;
use crate::executions::reminder::Zone;
use crate::language::definition::{self, Condition, Prose};
use crate::language::expr::Expression;
use crate::language::wait;
use crate::problem::shorten;
use std::sync::Arc;

const DAY: Span = Span::from_seconds(86_400);

impl JourneyCompiler<'_> {
    /// Compiles a rule's schedule, if it has one. `earlier` collects the journey's schedules. Rules
    /// with the same schedule share a signal, so the first of them that matches admits the
    /// customer.
    pub(super) fn compile_date_rule(
        &mut self,
        journey: &str,
        rule: &definition::Entry,
        earlier: &mut Vec<Arc<DateRule>>,
    ) -> Option<Arc<DateRule>> {
        let Some(written) = &rule.date else {
            self.refuse_schedule(rule);
            return None;
        };

        if rule.on.is_some() || rule.joins.is_some() || rule.leaves.is_some() {
            self.problems.error_with_help(
                &written.place,
                "`date` cannot be combined with `on`, `joins` or `leaves`",
                "write one rule for each",
            );
        }

        let date = self.customer_field_expression(written, "date", "customer.birthday");
        let every = self.parse_or_report(rule.every.as_ref(), parse_recurrence);
        let (days, exact) =
            self.parse_or_report(rule.offset.as_ref(), parse_offset).unwrap_or_default();
        let at = self.parse_or_report(rule.at.as_ref(), parse_time_of_day);
        if let Some(offset) = rule.offset.as_ref().filter(|_| at.is_some() && exact.0 != 0) {
            self.problems.error_with_help(
                &offset.place,
                "with `at`, `offset` must be in days or weeks",
                "write an offset such as `-3d`, or remove `at` to count from the date's own time",
            );
        }
        let zone = rule.zone.as_ref().and_then(|zone| self.compile_date_zone(zone));

        let source = written.text.trim();
        let number = earlier.iter().filter(|r| r.date.source.trim() == source).count().to_string();
        let key = hash_of(&[journey, source, &number]) as u32;
        let made = DateRule {
            key,
            signal_type: format!("customer.{journey}.date.{key:08x}"),
            date: date?,
            every,
            days,
            exact,
            at,
            zone,
        };

        if let Some(same) = earlier.iter().find(|r| r.describe() == made.describe()) {
            return Some(same.clone());
        }
        earlier.push(Arc::new(made));
        earlier.last().cloned()
    }

    fn refuse_schedule(&mut self, rule: &definition::Entry) {
        let date = format!("{}.date", rule.place.path);
        for (key, value) in [
            ("every", &rule.every),
            ("offset", &rule.offset),
            ("at", &rule.at),
            ("zone", &rule.zone),
        ] {
            if let Some(value) = value.as_ref().filter(|_| !self.problems.has_problem_at(&date)) {
                let message = format!("`{key}` applies only to an entry rule with `date`");
                self.problems.error(&value.place, message);
            }
        }
    }

    /// Compiles an expression that may read only named fields of the customer, because dates are
    /// rescheduled only when such a field changes.
    fn customer_field_expression(
        &mut self,
        written: &Condition,
        key: &str,
        example: &str,
    ) -> Option<Expression> {
        let value = self.compile_expression(written)?;
        let mut paths = value.builtins().iter();
        let reads_only_fields = !value.builtins().is_empty()
            && paths.all(|path| path.0.len() > 1 && path.0[0] == "customer")
            && value.mentioned_facts().is_empty()
            && value.bare_names().is_empty()
            && value.happened_signal_types().is_empty()
            && value.audiences().is_empty();
        if !reads_only_fields {
            self.problems.error_with_help(
                &written.place,
                format!(
                    "the `{key}` of an entry rule must read the customer's fields and nothing else"
                ),
                format!("write a field such as `{example}`"),
            );
        }
        Some(value)
    }

    fn compile_date_zone(&mut self, written: &Prose) -> Option<Zone> {
        // A dot or bracket marks an expression; a zone's name has neither.
        if !written.text.contains(['.', '[']) {
            let zone = self.parse_or_report(Some(written), reading::parse_zone_or_offset)?;
            return Some(Zone::Fixed(written.text.clone(), zone));
        }
        let written = Condition { text: written.text.clone(), place: written.place.clone() };
        let zone = self.customer_field_expression(&written, "zone", "customer.time_zone")?;
        Some(Zone::Computed(Box::new(zone)))
    }
}

fn parse_recurrence(text: &str) -> Result<Recurrence, String> {
    match text {
        "year" => Ok(Recurrence::Year),
        "month" => Ok(Recurrence::Month),
        other => Err(format!("`every` is `{}`; expected year or month", shorten(other))),
    }
}

/// Splits an offset into calendar days and the rest: `-1d12h` is a day and twelve hours earlier.
fn parse_offset(text: &str) -> Result<(i64, Span), String> {
    let total = wait::parse_duration(text)?;
    let days = match text.rfind(['d', 'w']) {
        Some(end) => wait::parse_duration(&text[..=end])?,
        None => Span(0),
    };
    Ok((days.0 / DAY.0, Span(total.0 - days.0)))
}
