//! Helpers for the signals that Sojourn itself generates: *notices*, which report that a customer
//! joined or left an audience, and the signals of date entry rules.

use crate::customers::audience::parse_notice_type;
use crate::language::compiled::{CompiledJourney, Stage, Trigger};
use std::collections::BTreeSet;

/// Whether this is the type of a notice, a date signal or an import. Applications cannot use these
/// types, and paths do not contain them.
pub fn is_internal(signal_type: &str) -> bool {
    signal_type.starts_with("customer.")
}

/// A signal type as diagrams and previews show it: a notice is `joining NAME` or `leaving NAME`.
pub(crate) fn describe_signal_type(signal_type: &str) -> String {
    match parse_notice_type(signal_type) {
        Some((audience, true)) => format!("joining {audience}"),
        Some((audience, false)) => format!("leaving {audience}"),
        None => signal_type.to_owned(),
    }
}

/// Describes a trigger that any of these types fires.
pub(crate) fn describe_signal_types(signal_types: &[String]) -> String {
    Vec::from_iter(signal_types.iter().map(|kind| describe_signal_type(kind))).join(" or ")
}

impl CompiledJourney {
    /// Whether an entry rule has `date`.
    pub fn has_date_entries(&self) -> bool {
        self.entry.iter().any(|rule| rule.date.is_some())
    }

    /// Every audience that the journey names in `joins`, `leaves` or `in_audience`.
    pub fn audiences(&self) -> BTreeSet<&str> {
        self.audiences.iter().map(String::as_str).collect()
    }

    /// Whether an exit rule or a transition listens for this audience `joined` or `left` signal, so
    /// that running executions must receive it.
    pub(crate) fn awaits_notice(&self, signal_type: &str) -> bool {
        self.listens.contains(signal_type)
            && (self.exit.iter().flat_map(|exit| &exit.on).any(|kind| kind == signal_type)
                || self.stages.iter().any(|stage| stage.awaits_notice(signal_type)))
    }
}

impl Stage {
    /// Whether one of the stage's transitions listens for this `joined` or `left` signal.
    pub(crate) fn awaits_notice(&self, signal_type: &str) -> bool {
        self.transitions.iter().any(|transition| match &transition.trigger {
            Trigger::Any(kinds) | Trigger::All { kinds, .. } | Trigger::Sequence { kinds, .. } => {
                kinds.iter().any(|kind| kind == signal_type)
            }
            // The remaining triggers cannot use `joins` or `leaves`.
            _ => false,
        })
    }
}
