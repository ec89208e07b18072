//! Formats times, numbers and events from protobuf messages for display.

use jiff::Timestamp;
use sojourn_journey::data::trace_parent::TraceParent;
use sojourn_journey::executions::notes::NoteKey;
use sojourn_proto::v1;
use sojourn_sdk::Fate;

/// Whether a fact is the note that a signal has made a waiting message unnecessary.
pub(crate) fn is_answer_to_demand(fact: &v1::event::Fact) -> bool {
    fact.changed && NoteKey::from_path(&fact.path) == Some(NoteKey::Demands)
}

/// An entry's reason as it appears in output and in exported files.
pub(super) fn suppression_reason(entry: &v1::Suppression) -> &'static str {
    match entry.reason() {
        v1::SuppressionReason::Unsubscribed => "unsubscribed",
        v1::SuppressionReason::HardBounce => "hard_bounce",
        v1::SuppressionReason::Complaint => "complaint",
        v1::SuppressionReason::Manual | v1::SuppressionReason::Unspecified => "manual",
    }
}

pub(super) fn count_with_noun(count: usize, what: &str) -> String {
    match count {
        0 => format!("no {what}s"),
        1 => format!("1 {what}"),
        n => format!("{n} {what}s"),
    }
}

/// A time in UTC to the millisecond; `-` for none.
pub(super) fn time(us: Option<i64>) -> String {
    match us.and_then(|us| Timestamp::from_microsecond(us).ok()) {
        Some(time) => format!("{time:.3}"),
        None => "-".to_owned(),
    }
}

/// Formats an integer with thousands separators: `13,087`.
pub(super) fn count(number: u64) -> String {
    let digits = number.to_string();
    let mut text = String::with_capacity(digits.len() + digits.len() / 3);
    for (place, digit) in digits.chars().enumerate() {
        if place > 0 && (digits.len() - place).is_multiple_of(3) {
            text.push(',');
        }
        text.push(digit);
    }
    text
}

/// Formats a number with thousands separators and `digits` decimals.
pub(super) fn decimal(number: f64, digits: usize) -> String {
    if !number.is_finite() {
        return "-".to_owned();
    }
    let text = format!("{:.digits$}", number.abs());
    let (whole, fraction) = text.split_once('.').unwrap_or((&text, ""));
    let whole = whole.parse().map_or_else(|_| whole.to_owned(), count);
    let sign = if number < 0.0 { "-" } else { "" };
    if fraction.is_empty() { format!("{sign}{whole}") } else { format!("{sign}{whole}.{fraction}") }
}

/// Formats a duration in its two largest units: `8 d 7 h`, `4 min 12 s`, `0.582 s`.
pub(super) fn duration_from_seconds(seconds: f64) -> String {
    if !seconds.is_finite() {
        return "-".to_owned();
    }
    if seconds < 59.999_5 {
        let text = decimal(seconds, 3);
        return format!("{} s", text.trim_end_matches('0').trim_end_matches('.'));
    }
    // Round to the smaller unit first, to avoid results such as `1 min 60 s`.
    let (whole, each, units) = if seconds < 3_599.5 {
        (seconds, 60, ("min", "s"))
    } else if seconds < 86_370.0 {
        (seconds / 60.0, 60, ("h", "min"))
    } else {
        (seconds / 3_600.0, 24, ("d", "h"))
    };
    let whole = whole.round() as u64;
    let large = format!("{} {}", count(whole / each), units.0);
    match whole % each {
        0 => large,
        small => format!("{large} {small} {}", units.1),
    }
}

/// A duration as a flag takes it, in its largest whole unit: `500ms`, `90s`, `1h`.
pub(super) fn duration_as_flag(ms: u32) -> String {
    let units = [("h", 3_600_000), ("m", 60_000), ("s", 1_000)];
    let whole = units.into_iter().find(|(_, size)| ms.is_multiple_of(*size));
    let (unit, size) = whole.unwrap_or(("ms", 1));
    format!("{}{unit}", ms / size)
}

pub(super) fn status_name(status: i32) -> &'static str {
    use v1::Status as S;
    match v1::Status::try_from(status) {
        Ok(S::Active) => "active",
        Ok(S::Held) => "held",
        Ok(S::Completed) => "completed",
        Ok(S::Exited) => "exited",
        Ok(S::Expired) => "expired",
        Ok(S::Stopped) => "stopped",
        Ok(S::Unspecified) | Err(_) => "other",
    }
}

/// The state of the circuit breaker of an endpoint.
pub(super) fn breaker_state_name(state: &v1::EndpointState) -> &'static str {
    use v1::Breaker as B;
    match v1::Breaker::try_from(state.breaker) {
        Ok(B::Closed) => "closed",
        Ok(B::Open) => "open",
        Ok(B::HalfOpen) => "half_open",
        Ok(B::Unspecified) | Err(_) => "other",
    }
}

pub(super) fn journey_state(state: i32) -> &'static str {
    use v1::JourneyState as S;
    match v1::JourneyState::try_from(state) {
        Ok(S::Active) => "active",
        Ok(S::Held) => "held",
        Ok(S::Dropped) => "dropped",
        Ok(S::Draining) => "draining",
        Ok(S::Unspecified) | Err(_) => "other",
    }
}

pub(super) fn identifier(identifier: Option<&v1::Identifier>) -> String {
    identifier.map_or_else(|| "-".to_owned(), |i| format!("{}={}", i.name, i.value))
}

/// Formats a value as JSON, with bytes, times and durations as text.
pub(super) fn value(value: Option<&v1::Value>) -> String {
    crate::value::value_to_json(value).to_string()
}

/// The flags of an execution: `overdue stalled incident`.
pub(super) fn execution_flags(execution: &v1::Execution) -> String {
    let mut flags = Vec::new();
    if execution.overdue {
        flags.push("overdue");
    }
    if execution.stalled {
        flags.push("stalled");
    }
    if execution.incident.is_some() {
        flags.push("incident");
    }
    if execution.goal_at.is_some() {
        flags.push(match execution.goal_in_time {
            Some(true) => "goal",
            Some(false) => "goal-late",
            None => "goal-timing-unknown",
        });
    }
    flags.join(" ")
}

pub(super) fn describe_signal_effect(fate: Option<v1::Fate>) -> String {
    Fate::of_wire(fate).map_or_else(|| "other".to_owned(), |f| f.to_string())
}

/// A decision's cause: `signal bank.A_SUBMITTED bpic12-0`.
pub(super) fn describe_cause(cause: Option<&v1::timeline_entry::Cause>) -> String {
    use v1::timeline_entry::cause::Cause as C;
    match cause.and_then(|c| c.cause.as_ref()) {
        Some(C::Signal(signal)) => {
            let trace = TraceParent::parse(&signal.traceparent)
                .map_or_else(String::new, |trace| format!(" (traceparent {trace})"));
            format!("signal {} {}{trace}", signal.r#type, signal.id)
        }
        Some(C::Timer(timer)) => format!("timer {}", timer.place),
        Some(C::Command(command)) => format!("command {command}"),
        Some(C::Action(number)) => format!("result of action {number}"),
        Some(C::Other(other)) => other.clone(),
        None => "-".to_owned(),
    }
}

/// Describes an event in one line.
pub(super) fn describe_event(event: &v1::Event) -> String {
    use v1::event::What as W;
    let by = |by: Option<&v1::By>| match by {
        Some(by) if by.reason.is_empty() => format!(" by {}", by.actor),
        Some(by) => format!(" by {} ({})", by.actor, by.reason),
        None => String::new(),
    };

    match &event.what {
        Some(W::Started(e)) => {
            format!("started in {} (version {}, run {})", e.stage, e.version, e.run)
        }
        Some(W::Fact(e)) if is_answer_to_demand(e) => {
            "any waiting reminder is withdrawn".to_owned()
        }
        Some(W::Fact(e)) => {
            format!("fact {} = {}{}", e.path, value(e.value.as_ref()), unchanged_suffix(e.changed))
        }
        Some(W::Variable(e)) => {
            format!(
                "variable {} = {}{}",
                e.name,
                value(e.value.as_ref()),
                unchanged_suffix(e.changed)
            )
        }
        Some(W::Kept(e)) => format!("kept {} = {}", e.name, value(e.value.as_ref())),
        Some(W::Seen(e)) => format!("seen step {} of {}", e.step, e.place),
        Some(W::Forgotten(e)) => format!("forgotten progress of {}", e.place),
        Some(W::Moved(e)) => {
            let cause = e.cause.as_ref();
            let how = match cause.map(|c| v1::CauseKind::try_from(c.kind)) {
                Some(Ok(v1::CauseKind::Signal)) => "signal",
                Some(Ok(v1::CauseKind::Condition)) => "condition",
                Some(Ok(v1::CauseKind::Timer)) => "timer",
                Some(Ok(v1::CauseKind::Deadline)) => "deadline",
                Some(Ok(v1::CauseKind::Split)) => "split",
                Some(Ok(v1::CauseKind::Override)) => "override",
                _ => "other",
            };
            format!(
                "moved {} > {} ({how}, visit {}){}",
                e.from,
                e.to,
                e.visit,
                by(cause.and_then(|c| c.by.as_ref()))
            )
        }
        Some(W::Migrated(e)) => format!(
            "migrated from version {} ({}) to version {} ({}){}",
            e.from_version,
            e.from_stage,
            e.version,
            e.stage,
            by(e.by.as_ref())
        ),
        Some(W::TimerArmed(e)) => match &e.timer {
            Some(timer) => format!("timer armed for {}: {}", time(Some(timer.due)), timer.place),
            None => "timer armed".to_owned(),
        },
        Some(W::Acted(e)) => format!("acted and stayed: {}", e.place),
        Some(W::TimerCancelled(e)) => format!("timer cancelled: {} (round {})", e.place, e.round),
        Some(W::TimerFired(e)) => format!("timer fired: {} (round {})", e.place, e.round),
        Some(W::Action(e)) => {
            let to = if e.to.is_empty() { String::new() } else { format!(" to {}", e.to) };
            format!("action {} owed: {}{to}, {}", event.number, e.kind, e.place)
        }
        Some(W::Attempted(e)) if e.postponed => {
            format!("action {} postponed: {}; next {}", e.action, e.error, time(Some(e.next)))
        }
        Some(W::Attempted(e)) => {
            // 0 means that no attempt has been counted yet.
            let which = match e.attempt {
                0 => "an attempt".to_owned(),
                n => format!("attempt {n}"),
            };
            format!("action {}: {which} failed: {}; next {}", e.action, e.error, time(Some(e.next)))
        }
        Some(W::Settled(e)) => {
            use v1::event::action_outcome::Outcome as O;
            let how = match e.outcome.as_ref().and_then(|o| o.outcome.as_ref()) {
                Some(O::Done(detail)) => format!("done: {detail}"),
                Some(O::Failed(error)) => format!("failed: {error}"),
                Some(O::Skipped(reason)) => format!("skipped: {reason}"),
                None => "other".to_owned(),
            };
            format!("action {}: {how} (attempt {})", e.action, e.attempt)
        }
        Some(W::Unmatched(e)) => format!("unmatched {}", e.r#type),
        Some(W::Assigned(e)) => format!("in group {} of split {}", e.group, e.split),
        Some(W::GoalReached(e)) => format!("goal reached{}", if e.within { "" } else { ", late" }),
        Some(W::Credited(e)) => format!("goal counted for group {} of split {}", e.group, e.split),
        Some(W::TimeRepaired(_)) => "future timestamps moved back to the present".to_owned(),
        Some(W::Inherited(e)) => {
            format!(
                "took over from run {} of {}, which was merged",
                e.run,
                identifier(e.customer.as_ref())
            )
        }
        Some(W::Unrendered(e)) => {
            let place = e.action.as_ref().map_or("", |action| action.place.as_str());
            let is_skipped = e.context.as_ref().is_some_and(|context| context.lacks_address);
            let result = if is_skipped { "skipped" } else { "could not be rendered" };
            format!("action {} at {place} {result}: {}", event.number, e.error)
        }
        Some(W::Overdue(e)) => format!("overdue: {}", e.place),
        Some(W::Stalled(_)) => "stalled".to_owned(),
        Some(W::Retried(e)) => {
            let key = if e.new_key { " with a new key" } else { "" };
            format!("action {} retried{key}{}", e.action, by(e.by.as_ref()))
        }
        Some(W::Claimed(e)) if e.to.is_empty() => {
            format!("task {} released{}", e.action, by(e.by.as_ref()))
        }
        Some(W::Claimed(e)) => {
            format!("task {} assigned to {}{}", e.action, e.to, by(e.by.as_ref()))
        }
        Some(W::Skipped(e)) => format!("action {} skipped{}", e.action, by(e.by.as_ref())),
        Some(W::Incident(e)) => format!("incident at {}: {}", e.place, e.message),
        Some(W::IncidentCleared(e)) => match &e.by {
            Some(_) => format!("incident {} cleared{}", e.incident, by(e.by.as_ref())),
            None => format!("incident {} resolved: its cause is gone", e.incident),
        },
        Some(W::Held(e)) => format!("held{}", by(Some(e))),
        Some(W::Resumed(e)) => format!("resumed{}", by(Some(e))),
        Some(W::SignalWaits(e)) => format!("signal {} waits", e.r#type),
        Some(W::CaughtUp(e)) => format!(
            "caught up on signal {}, which occurred {} and arrived early, {}",
            e.signal.as_ref().map_or_else(String::new, |s| format!("{} {}", s.r#type, s.id)),
            time(Some(event.occurred)),
            time(Some(e.arrived))
        ),
        Some(W::SignalTaken(_)) => "a waiting signal was processed".to_owned(),
        Some(W::TimerWaits(e)) => format!("timer waits: {}", e.place),
        Some(W::Ended(e)) => {
            let outcome = e.outcome.as_ref().map(|o| format!(" as {o}")).unwrap_or_default();
            format!("ended {}{outcome}{}", status_name(e.status), by(e.by.as_ref()))
        }
        Some(W::Refused(e)) => format!("refused: {}", e.reason),
        None => "an event that this client does not know".to_owned(),
    }
}

fn unchanged_suffix(changed: bool) -> &'static str {
    if changed { "" } else { " (as before)" }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_are_formatted_with_thousands_separators() {
        assert_eq!(
            [count(0), count(999), count(1_000), count(92_093)],
            ["0", "999", "1,000", "92,093"]
        );
        assert_eq!(decimal(244_160.083_9, 3), "244,160.084");
        assert_eq!(decimal(-0.5, 1), "-0.5");
        assert_eq!(decimal(f64::NAN, 1), "-");
        assert_eq!(decimal(1_234.6, 0), "1,235");
    }

    #[test]
    fn durations_are_formatted_in_their_two_largest_units() {
        for (seconds, text) in [
            (0.0, "0 s"),
            (0.582, "0.582 s"),
            (30.0, "30 s"),
            (59.999_7, "1 min"),
            (252.0, "4 min 12 s"),
            (3_599.7, "1 h"),
            (5_430.0, "1 h 31 min"),
            (86_390.0, "1 d"),
            (716_400.0, "8 d 7 h"),
            (100_000_000.0, "1,157 d 10 h"),
            (f64::NAN, "-"),
        ] {
            assert_eq!(duration_from_seconds(seconds), text, "{seconds}");
        }
    }

    #[test]
    fn times_are_utc_to_the_millisecond() {
        assert_eq!(time(Some(1_317_422_324_546_000)), "2011-09-30T22:38:44.546Z");
        assert_eq!(time(None), "-");
    }
}
