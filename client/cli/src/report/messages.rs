//! The parts of a server's report that a simulation does not have: message counts and entry caps.

use crate::show;
use crate::table::{Align, Table};
use serde_json::{Value, json};
use sojourn_journey::language::place::Place;
use sojourn_proto::v1::{EntryCapReport, MessageCounts};

/// The most characters of a subject that the table shows.
const MAX_LABEL_CHARS: usize = 40;

pub(super) fn message_json(m: &MessageCounts) -> Value {
    json!({
        "place": m.place, "stage": m.stage, "kind": m.kind, "label": m.label,
        "sent": m.sent, "opened": m.opened, "clicked": m.clicked, "skipped": m.skipped, "failed": m.failed,
        "skipped_no_relay": m.skipped_no_relay, "skipped_no_address": m.skipped_no_address,
        "skipped_no_members": m.skipped_no_members,
        "untracked": m.untracked, "sent_untracked": m.sent_untracked,
    })
}

pub(super) fn cap_json(cap: &EntryCapReport) -> Value {
    json!({ "place": cap.place, "at_most": cap.at_most, "taken": cap.taken })
}

pub(super) fn cap_text(cap: &EntryCapReport) -> String {
    let taken = u64::from(cap.taken);
    let all = u64::from(cap.at_most);
    let taken = show::count(taken);
    let all = show::count(all);
    format!("{}: {taken} of {all} places taken", cap.place)
}

/// A table with one row for each message action, or nothing if none has a result yet.
pub(super) fn message_results_table(messages: &[MessageCounts]) -> Option<String> {
    if messages.iter().all(|m| m.sent + m.skipped + m.failed == 0) {
        return None;
    }

    let mut table = Table::new(&[
        ("message", Align::Left),
        ("place", Align::Left),
        ("sent", Align::Right),
        ("opened", Align::Right),
        ("clicked", Align::Right),
        ("skipped", Align::Right),
        ("failed", Align::Right),
    ]);
    for m in messages {
        let tracked = |count| match m.kind.as_str() {
            "email" if !m.untracked => show::count(count),
            _ => "-".to_owned(),
        };
        let label: String =
            m.label.chars().filter(|c| !c.is_control()).take(MAX_LABEL_CHARS).collect();
        let mut place = Place::parse(&m.place);
        table.row([
            format!("{} {label}", m.kind),
            match place.stage.take() {
                Some(stage) => format!("{stage}/{place}"),
                None if m.place.is_empty() => format!("{} (removed)", m.stage),
                None => m.place.clone(),
            },
            show::count(m.sent),
            tracked(m.opened),
            tracked(m.clicked),
            show::count(m.skipped),
            show::count(m.failed),
        ]);
    }

    let no_relay: u64 = messages.iter().map(|m| m.skipped_no_relay).sum();
    let no_address: u64 = messages.iter().map(|m| m.skipped_no_address).sum();
    let no_members: u64 = messages.iter().map(|m| m.skipped_no_members).sum();
    let reasons = [
        ("no email relay was configured", no_relay),
        ("the customer had no email address or phone number", no_address),
        ("there were no such members or accounts", no_members),
    ];
    let notes = reasons.into_iter().filter(|(_, count)| *count > 0);
    let notes = notes.map(|(why, count)| format!("Skipped because {why}: {}", show::count(count)));
    let notes = Vec::from_iter(notes).join("\n");
    Some(if notes.is_empty() { table.to_string() } else { format!("{table}\n\n{notes}") })
}
