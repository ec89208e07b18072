//! Formats executions, decisions and explanations as text.

use crate::{json, show};
use sojourn_journey::executions::notes::NoteKey;
use sojourn_proto::v1;

/// One decision: a line for its cause, then one for each event.
pub(super) fn entry_text(entry: &v1::TimelineEntry, named: bool, is_late: bool) -> String {
    let mut text = format!(
        "{}  {}",
        show::time(Some(entry.occurred)),
        show::describe_cause(entry.cause.as_ref())
    );
    if entry.at.abs_diff(entry.occurred) >= 1_000 {
        text.push_str(&format!("  (decided {})", show::time(Some(entry.at))));
    }
    if is_late {
        text.push_str("  (arrived late)");
    }
    for part in &entry.parts {
        if named || entry.parts.len() > 1 {
            text.push_str(&format!("\n    {} {}", part.journey, part.execution));
        }
        if part.events.is_empty() {
            text.push_str(&format!("\n    {}", show::describe_signal_effect(part.fate.clone())));
        }
        for event in part.events.iter().filter(|event| !is_internal_event(event)) {
            text.push_str(&format!("\n    {:>4}  {}", event.number, show::describe_event(event)));
        }
    }
    text
}

pub(super) fn execution_text(e: &v1::Execution) -> String {
    let mut lines = vec![
        format!("execution  {}", e.id),
        format!("journey    {} version {}, run {}", e.journey, e.version, e.run),
        format!("customer   {}", show::identifier(e.customer.as_ref())),
    ];
    if !e.journey_state.is_empty() {
        lines.push(format!(
            "           the journey is deactivated ({}), {} signals are waiting",
            e.journey_state, e.waiting
        ));
    }
    if let Some(instance) = &e.instance {
        lines.push(format!("instance   {instance}"));
    }

    let outcome = e.outcome.as_ref().map(|o| format!(" as {o}")).unwrap_or_default();
    lines.push(
        format!("status     {}{outcome} {}", show::status_name(e.status), show::execution_flags(e))
            .trim_end()
            .to_owned(),
    );
    lines.push(format!(
        "stage      {} since {} (visit {})",
        e.stage,
        show::time(Some(e.entered_occurred)),
        e.visit
    ));
    lines.push(format!("started    {}", show::time(Some(e.started_occurred))));
    if e.ended_at.is_some() {
        lines.push(format!("ended      {}", show::time(e.ended_occurred.or(e.ended_at))));
    }
    if let Some(goal) = e.goal_at {
        let timing = match e.goal_in_time {
            Some(true) => "in time",
            Some(false) => "late",
            None => "the timeline shows whether it was late",
        };
        lines.push(format!("goal       {} ({timing})", show::time(Some(goal))));
    }

    if let Some(hold) = &e.hold {
        lines.push(format!("held by    {} {}", hold.actor, hold.reason).trim_end().to_owned());
        lines.push(format!("waiting    {} signals", e.waiting));
    }
    if let Some(incident) = &e.incident {
        lines.push(format!("incident   {}: {}", incident.place, incident.message));
    }

    for (name, fact) in &e.facts {
        lines.push(format!("fact       {name} = {}", show::value(fact.value.as_ref())));
    }
    for (name, value) in &e.variables {
        lines.push(format!("variable   {name} = {}", show::value(Some(value))));
    }
    for (name, value) in &e.kept {
        lines.push(format!("kept       {name} = {}", show::value(Some(value))));
    }

    for timer in &e.timers {
        let note = match timer.replay_at {
            Some(_) => " (waits for the history import to continue)",
            None => "",
        };
        lines.push(format!("timer      {} {}{note}", show::time(Some(timer.due)), timer.place));
    }
    for owed in &e.owed {
        let (kind, to) =
            owed.action.as_ref().map_or(("", ""), |a| (a.kind.as_str(), a.to.as_str()));
        let next = owed.next.map(|n| format!(", next {}", show::time(Some(n)))).unwrap_or_default();
        lines.push(format!(
            "owed       action {} {kind} {to}, {} attempts{next}",
            owed.number, owed.attempts
        ));
    }
    lines.extend(e.failed.iter().map(|f| format!("failed     {}", failed_action_text(f))));
    lines.push(format!("events     {}", show::count(e.events)));
    lines.join("\n")
}

/// Describes a failed action in one line.
fn failed_action_text(f: &v1::FailedInfo) -> String {
    let action = f.action.as_ref();
    let (kind, to) = action.map_or(("", ""), |a| (a.kind.as_str(), a.to.as_str()));
    format!(
        "action {} {kind} {to}, {} attempts, {}: {}",
        f.number,
        f.attempts,
        show::time(Some(f.at)),
        f.error
    )
}

pub(crate) fn why_text(why: &v1::WhyResponse) -> String {
    let mut lines = vec![why.summary.clone()];
    for note in [&why.refused_entry, &why.quota].into_iter().chain(&why.out_of_order) {
        if !note.is_empty() {
            lines.push(format!("  {note}"));
        }
    }
    let failed_actions = why.execution.iter().flat_map(|e| &e.failed);
    lines.extend(failed_actions.map(|f| format!("  failed: {}", failed_action_text(f))));

    for (title, ways) in
        [("ways out", &why.ways), ("exits", &why.exits), ("deadlines", &why.deadlines)]
    {
        if ways.is_empty() {
            continue;
        }
        lines.push(String::new());
        lines.push(format!("{title}:"));
        for way in ways {
            // The server's description usually names the target stage already.
            lines.push(if way.text.contains(&way.to) {
                format!("  {}", way.text)
            } else {
                format!("  to {}: {}", way.to, way.text)
            });
            if !way.waits_for.is_empty()
                && !way.waits_for.iter().all(|t| way.text.contains(t.as_str()))
            {
                lines.push(format!("      waits for {}", way.waits_for.join(" or ")));
            }
            if let Some(opens) = way.opens_at {
                lines.push(format!("      opens at {}", show::time(Some(opens))));
            }

            for condition in &way.conditions {
                let state = match json::condition_state_name(condition.state) {
                    "holds" => "holds".to_owned(),
                    "does_not_hold" => "does not hold".to_owned(),
                    "unknown" => missing_values_text(&condition.missing, way),
                    "error" => format!("error: {}", condition.error),
                    "per_signal" => "is tested with each signal".to_owned(),
                    other => other.to_owned(),
                };
                lines.push(match condition.detail.as_str() {
                    "" => format!("      {}: {state}", condition.source),
                    detail => format!("      {}: {state} ({detail})", condition.source),
                });
            }
        }
    }
    lines.join("\n")
}

/// Whether an event records internal state of the journey rules, rather than a fact about the
/// customer. The answer to a demand is shown, because it explains a withdrawal.
fn is_internal_event(event: &v1::Event) -> bool {
    use v1::event::What::Fact;
    let Some(Fact(fact)) = &event.what else { return false };
    NoteKey::from_path(&fact.path).is_some() && !show::is_answer_to_demand(fact)
}

/// Lists the missing values, and says which of them came too early.
fn missing_values_text(missing: &[String], way: &v1::Way) -> String {
    let early = |path: &&String| way.too_early.contains(*path);
    let (early, never): (Vec<&String>, Vec<&String>) = missing.iter().partition(early);
    let list = |paths: Vec<&String>, what: &str| {
        let paths: Vec<&str> = paths.into_iter().map(String::as_str).collect();
        (!paths.is_empty()).then(|| format!("{} {what}", paths.join(", ")))
    };
    let both = [list(never, "never arrived"), list(early, "came too early")];
    let both: Vec<String> = both.into_iter().flatten().collect();
    format!("unknown: {}", both.join("; "))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sample_why_response() -> v1::WhyResponse {
        v1::WhyResponse {
            summary: "in `live` since yesterday: 1 way out".into(),
            ways: vec![v1::Way {
                to: "disbursed".into(),
                text: "to `disbursed`: waits until a condition holds".into(),
                conditions: vec![
                    v1::Condition {
                        source: "Books.Invoice.Status == \"Paid\"".into(),
                        state: v1::condition::State::Holds.into(),
                        ..Default::default()
                    },
                    v1::Condition {
                        source: "Desk.Department.Status == \"Active\"".into(),
                        state: v1::condition::State::Unknown.into(),
                        missing: vec!["Desk.Department.Status".into()],
                        ..Default::default()
                    },
                ],
                missing: vec!["Desk.Department.Status".into()],
                ..Default::default()
            }],
            deadlines: vec![v1::Way {
                to: "expired".into(),
                text: "journey deadline".into(),
                opens_at: Some(1_317_422_324_546_000),
                ..Default::default()
            }],
            ..Default::default()
        }
    }

    #[test]
    fn why_output_lists_satisfied_conditions_and_missing_values() {
        assert_eq!(
            why_text(&sample_why_response()),
            "in `live` since yesterday: 1 way out\n\
             \n\
             ways out:\n  to `disbursed`: waits until a condition holds\n      \
             Books.Invoice.Status == \"Paid\": holds\n      \
             Desk.Department.Status == \"Active\": unknown: Desk.Department.Status never arrived\n\
             \n\
             deadlines:\n  to expired: journey deadline\n      opens at 2011-09-30T22:38:44.546Z"
        );
        let json = json::why_response_to_json(&sample_why_response());
        assert_eq!(json["ways"][0]["conditions"][1]["state"], "unknown");
        assert_eq!(json["deadlines"][0]["opens_at"], "2011-09-30T22:38:44.546Z");
    }

    #[test]
    fn a_failed_action_is_shown_with_its_number_and_its_last_error() {
        let execution = v1::Execution {
            id: "a-b-1".into(),
            failed: vec![v1::FailedInfo {
                number: 4,
                action: Some(v1::Action {
                    kind: "webhook".into(),
                    to: "scoring".into(),
                    ..Default::default()
                }),
                attempts: 8,
                error: "503 Service Unavailable".into(),
                at: 1_317_422_324_546_000,
            }],
            ..Default::default()
        };

        let line = "action 4 webhook scoring, 8 attempts, 2011-09-30T22:38:44.546Z: 503 Service Unavailable";
        let shown = execution_text(&execution);
        assert!(shown.contains(&format!("failed     {line}\n")), "{shown}");

        let json = json::execution_to_json(&execution);
        assert_eq!(json["failed"][0]["number"], 4);
        assert_eq!(json["failed"][0]["error"], "503 Service Unavailable");

        let why = v1::WhyResponse {
            summary: "in `one`".into(),
            execution: Some(execution),
            ..Default::default()
        };
        assert_eq!(why_text(&why), format!("in `one`\n  failed: {line}"));
    }

    #[test]
    fn a_decision_is_shown_with_its_cause_its_times_and_its_events() {
        use v1::event::What;
        let event = |number, what| v1::Event { number, what: Some(what), ..Default::default() };
        let entry = v1::TimelineEntry {
            at: 1_317_422_325_000_000,
            occurred: 1_317_422_324_546_000,
            cause: Some(v1::timeline_entry::Cause {
                identity: false,
                routine: false,
                cause: Some(v1::timeline_entry::cause::Cause::Signal(v1::Signal {
                    id: "e1".into(),
                    r#type: "bank.O_SENT".into(),
                    ..Default::default()
                })),
            }),
            parts: vec![v1::ExecutionEvents {
                execution: "a-b-1".into(),
                journey: "loan".into(),
                events: vec![
                    event(
                        7,
                        What::Kept(v1::event::Kept {
                            name: "officer".into(),
                            value: Some(v1::Value {
                                kind: Some(v1::value::Kind::String("Ada".into())),
                            }),
                        }),
                    ),
                    event(
                        8,
                        What::Moved(v1::event::Moved {
                            from: "accepted".into(),
                            to: "offer_sent".into(),
                            visit: 5,
                            cause: Some(v1::event::Cause {
                                kind: v1::CauseKind::Signal.into(),
                                ..Default::default()
                            }),
                        }),
                    ),
                ],
                ..Default::default()
            }],
            ..Default::default()
        };

        let body = "       7  kept officer = \"Ada\"\n       8  moved accepted > offer_sent (signal, visit 5)";
        let head =
            "2011-09-30T22:38:44.546Z  signal bank.O_SENT e1  (decided 2011-09-30T22:38:45.000Z)";
        assert_eq!(entry_text(&entry, false, false), format!("{head}\n{body}"));
        assert_eq!(entry_text(&entry, true, false), format!("{head}\n    loan a-b-1\n{body}"));

        let json = json::timeline_entry_to_json(&entry);
        assert_eq!(json["parts"][0]["events"][1]["what"], "moved");
        assert_eq!(json["cause"]["signal"]["type"], "bank.O_SENT");
    }
}
