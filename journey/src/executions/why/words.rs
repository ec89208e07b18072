//! Formats an explanation as sentences.

use super::{AwaitedTrigger, Explanation, window_closed_at};
use crate::customers::audience::parse_notice_type;
use crate::data::time::Time;
use crate::executions::execution::{Execution, FailedAction};
use crate::language::expr::{ConditionPart, ConditionResult};
use std::collections::BTreeMap;
use std::fmt::Write;

/// A move's processing time is shown if it is this many microseconds after its event time, as after
/// an import.
const MIN_SHOWN_LAG_MICROS: i64 = 1_000_000;

pub(super) fn summary_sentence(explanation: &Explanation, state: &Execution) -> String {
    let stage = &explanation.stage;
    if let Some(ended) = state.ended {
        let outcome = explanation
            .outcome
            .as_ref()
            .map(|o| format!(" with outcome `{o}`"))
            .unwrap_or_default();
        let mut text =
            format!("{} in `{stage}` at {}{outcome}", explanation.status.word(), ended.at);
        append_failures(&mut text, &explanation.failed);
        return text;
    }

    let mut text = format!("in `{stage}` since {}", explanation.since);
    if explanation.decided.since(explanation.since).0 >= MIN_SHOWN_LAG_MICROS {
        let _ = write!(text, " (decided {})", explanation.decided);
    }
    if let Some(by) = &explanation.held {
        let _ =
            write!(text, ", held by {} ({}), {} waiting", by.actor, by.reason, explanation.waiting);
    }

    match explanation.ways.iter().filter(|way| !way.stays).count() {
        0 => text.push_str(": no transition leads out"),
        1 => text.push_str(": 1 way out"),
        n => {
            let _ = write!(text, ": {n} ways out");
        }
    }
    if let Some(incident) = &explanation.incident {
        let _ = write!(text, "; incident at {}: {}", incident.place, incident.message);
    }
    append_failures(&mut text, &explanation.failed);
    text
}

/// The maximum number of failed actions named in a sentence.
const MAX_NAMED_FAILURES: usize = 5;

fn append_failures(text: &mut String, failed: &[FailedAction]) {
    if failed.is_empty() {
        return;
    }
    let named: Vec<String> = failed
        .iter()
        .take(MAX_NAMED_FAILURES)
        .map(|f| match f.unrendered {
            Some(_) => format!("{} ({} could not be rendered)", f.number, f.action.place),
            None => format!("{} ({} after {} attempts)", f.number, f.action.place, f.attempts),
        })
        .collect();
    let more = match failed.len().saturating_sub(MAX_NAMED_FAILURES) {
        0 => String::new(),
        n => format!(" and {n} more"),
    };
    let _ = write!(text, "; retry or skip manually: failed action {}{more}", named.join(", "));
}

/// Describes a transition or exit rule.
pub(super) fn describe_rule(
    lead: &str,
    waits_for: &[AwaitedTrigger],
    parts: &[ConditionPart],
    now: Time,
    early: &BTreeMap<String, Time>,
) -> String {
    let mut text = lead.to_owned();
    if let Some(end) = window_closed_at(waits_for, now) {
        let _ = write!(text, ": not in this visit any more, its time ended at {end}");
        return text;
    }

    let is_trigger = |w: &&AwaitedTrigger| !matches!(w, AwaitedTrigger::Condition);
    for (n, waiting) in waits_for.iter().filter(is_trigger).enumerate() {
        text.push_str(if n == 0 { ": waits for " } else { ", " });
        let _ = match waiting {
            AwaitedTrigger::Signal { kind, where_, until } => {
                let _ = match parse_notice_type(kind) {
                    Some((audience, true)) => write!(text, "the customer to join `{audience}`"),
                    Some((audience, false)) => write!(text, "the customer to leave `{audience}`"),
                    None => write!(text, "a signal `{kind}`"),
                };
                if let Some(where_) = where_ {
                    let _ = write!(text, " where {where_}");
                }
                until.map_or(Ok(()), |until| write!(text, " before {until}"))
            }
            AwaitedTrigger::Absence { kind, until: Some(until) } => {
                write!(text, "no `{kind}` until {until}")
            }
            AwaitedTrigger::Absence { kind, until: None } => {
                write!(text, "no `{kind}` within a period that has not started")
            }
            AwaitedTrigger::Time { at: Some(at), .. } => write!(text, "the time {at}"),
            AwaitedTrigger::Time { at: None, source } => {
                write!(text, "the time of `{source}`, which is not scheduled")
            }
            AwaitedTrigger::ByHand => write!(text, "a user to move it manually"),
            AwaitedTrigger::Condition => Ok(()),
        };
    }

    for (n, part) in parts.iter().enumerate() {
        let triggered = waits_for.iter().any(|w| is_trigger(&w));
        text.push_str(match (n, triggered) {
            (0, true) => ", when ",
            (0, false) => ": waits until ",
            _ if part.is_alternative => "; or ",
            _ => "; and ",
        });
        let _ = match &part.state {
            ConditionResult::Yes => write!(text, "`{}` (holds)", part.source),
            ConditionResult::No => {
                let why = part.note.as_ref().map(|note| format!(": {note}")).unwrap_or_default();
                write!(text, "`{}` (does not hold{why})", part.source)
            }
            ConditionResult::Unknown { missing } => {
                write!(text, "`{}` ({})", part.source, describe_missing(missing, early))
            }
            ConditionResult::PerSignal => {
                write!(text, "`{}` (checked on each signal)", part.source)
            }
            ConditionResult::Error(error) => {
                write!(text, "`{}` (cannot be computed: {error})", part.source)
            }
        };
    }
    text
}

/// Describes the values that never arrived, or arrived before the execution started.
fn describe_missing(missing: &[String], early: &BTreeMap<String, Time>) -> String {
    let never: Vec<&str> =
        missing.iter().filter(|path| !early.contains_key(*path)).map(String::as_str).collect();
    let came = missing.iter().filter_map(|path| {
        let time = early.get(path)?;
        Some(format!("{path} came too early, at {time}"))
    });
    let never = (!never.is_empty()).then(|| format!("{} has never arrived", never.join(", ")));
    never.into_iter().chain(came).collect::<Vec<_>>().join("; ")
}
