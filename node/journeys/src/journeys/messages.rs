//! Adds message counts and the state of entry caps to `Journeys.Report`.

use sojourn_engine::catalog::JourneyView;
use sojourn_engine::catalog::entry_caps::EntryCaps;
use sojourn_journey::customers::contact::message::action_at;
use sojourn_journey::language::action_kind::Destination;
use sojourn_journey::language::compiled::{Action, Body, CompiledJourney};
use sojourn_journey::language::place::Place;
use sojourn_journey::reports::tally::{MessageTally, Tally};
use sojourn_proto::v1;

/// An action that sends messages, with the properties that identify it across versions.
#[derive(Clone, PartialEq)]
struct MessageAction {
    place: String,
    stage: String,
    kind: &'static str,
    is_email: bool,
    has_html: bool,
    label: String,
    /// Whether it began as a further version of a tested email, and so is no edit of the original.
    was_alternative: bool,
}

impl MessageAction {
    fn from_action(action: &Action) -> MessageAction {
        let key = |name: &str| written_key(action, name);
        let to = || action.to.as_ref().map(|to| to.source.clone());
        let stage = Place::parse(&action.place).stage;
        MessageAction {
            place: action.place.clone(),
            stage: stage.unwrap_or_default().to_owned(),
            kind: action.kind.word(),
            is_email: action.kind.has_destination(Destination::Relay),
            has_html: crate::tracking::has_html_part(action),
            label: key("template").or_else(|| key("subject")).or_else(to).unwrap_or_default(),
            was_alternative: false,
        }
    }

    /// Whether its opens and clicks are unknown, rather than zero.
    fn is_untracked(&self, counts: &MessageTally, is_tracking: bool) -> bool {
        let is_tracked_today = is_tracking && self.has_html;
        let were_all_untracked = counts.sent > 0 && counts.sent_untracked == counts.sent;
        self.is_email && counts.opened == 0 && (were_all_untracked || !is_tracked_today)
    }

    /// Whether both are the same message, wherever it is in its stage.
    fn is_same_message(&self, other: &MessageAction) -> bool {
        (&self.stage, self.kind, &self.label) == (&other.stage, other.kind, &other.label)
    }

    /// Finds this message of the version `own` among those of the version `shown`: unchanged,
    /// moved, or else edited.
    fn find_in(&self, own: &[MessageAction], shown: &[MessageAction]) -> Option<usize> {
        let is_edited = |other: &MessageAction| {
            (&self.place, self.kind) == (&other.place, other.kind)
                && (self.was_alternative || !other.was_alternative)
                && !own.iter().any(|sibling| sibling.is_same_message(other))
        };
        let find = |test: &dyn Fn(&MessageAction) -> bool| shown.iter().position(test);
        find(&|other| other == self)
            .or_else(|| find(&|other| other.is_same_message(self)))
            .or_else(|| find(&is_edited))
    }
}

/// One of an action's keys, as it is written.
pub(crate) fn written_key(action: &Action, name: &str) -> Option<String> {
    let Body::Map(keys) = &action.body else { return None };
    match keys.get(name)? {
        Body::Text(text) => Some(text.source.clone()),
        Body::Plain(value) => Some(value.to_text()),
        _ => None,
    }
}

/// The template of the email at a place of one version, if it has one.
pub fn template_at(journey: &JourneyView, version: u32, place: &str) -> Option<String> {
    written_key(action_at(compiled_version(journey, version)?, place)?, "template")
}

fn compiled_version(journey: &JourneyView, version: u32) -> Option<&CompiledJourney> {
    let version = if version == 0 { journey.live } else { version };
    journey.versions.get(&version)?.compiled.as_deref().ok()
}

fn message_actions(journey: &JourneyView, version: u32) -> Vec<MessageAction> {
    let versions = journey.versions.values().filter_map(|one| one.compiled.as_deref().ok());
    let tested =
        versions.filter(|one| !one.email_tests.is_empty()).flat_map(CompiledJourney::actions);
    let alternatives = tested.filter(|action| action.is_alternative());
    let alternatives = Vec::from_iter(alternatives.map(MessageAction::from_action));

    compiled_version(journey, version)
        .into_iter()
        .flat_map(CompiledJourney::actions)
        .filter(|action| action.kind.can_be_message() || action.group.is_some())
        .map(MessageAction::from_action)
        .map(|message| MessageAction {
            was_alternative: alternatives.iter().any(|other| other.is_same_message(&message)),
            ..message
        })
        .collect()
}

/// The stage and label of the message at a place of one version, as its counts have them.
pub fn stage_and_label(
    journey: &JourneyView,
    version: u32,
    place: &str,
) -> Option<(String, String)> {
    let message =
        MessageAction::from_action(action_at(compiled_version(journey, version)?, place)?);
    Some((message.stage, message.label))
}

/// Identifies a row of a report's message counts.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ReportedMessage {
    /// Empty if the reported version does not have the message.
    pub place: String,
    pub stage: String,
    pub label: String,
}

/// Finds the message at a place of the version `sender` in a report on the version `reported`.
pub fn reported_message(
    journey: &JourneyView,
    reported: u32,
    sender: u32,
    place: &str,
) -> Option<ReportedMessage> {
    let own = message_actions(journey, sender);
    let shown = message_actions(journey, reported);
    let message = own.iter().find(|message| message.place == place)?;
    let MessageAction { place, stage, label, .. } = match message.find_in(&own, &shown) {
        Some(row) => shown[row].clone(),
        None => MessageAction { place: String::new(), ..message.clone() },
    };
    Some(ReportedMessage { place, stage, label })
}

/// The counts of one version, or of all for version 0. Messages that the live version no longer has
/// come last, without a place.
pub(super) fn message_counts(
    journey: &JourneyView,
    tally: &Tally,
    version: u32,
    is_tracking: bool,
) -> Vec<v1::MessageCounts> {
    let shown = message_actions(journey, version);
    let empty = |message: &MessageAction| (message.clone(), MessageTally::default());
    let mut rows: Vec<(MessageAction, MessageTally)> = shown.iter().map(empty).collect();

    for ((.., of), counted) in &tally.0 {
        if counted.messages.is_empty() || (version != 0 && version != *of) {
            continue;
        }
        let own = message_actions(journey, *of);
        for message in &own {
            let Some(counts) = counted.messages.get(&message.place) else {
                continue;
            };
            let removed = MessageAction { place: String::new(), ..message.clone() };
            let row = message.find_in(&own, &shown);
            match row.or_else(|| rows.iter().position(|(row, _)| *row == removed)) {
                Some(row) => rows[row].1.merge(counts),
                None => rows.push((removed, *counts)),
            }
        }
    }

    let to_proto = |(message, counts): (MessageAction, MessageTally)| v1::MessageCounts {
        untracked: message.is_untracked(&counts, is_tracking),
        place: message.place,
        stage: message.stage,
        kind: message.kind.to_owned(),
        label: message.label,
        sent: counts.sent,
        opened: counts.opened,
        clicked: counts.clicked,
        skipped: counts.skipped_count(),
        skipped_no_address: counts.unaddressed_count(),
        failed: counts.unretried_failure_count(),
        skipped_no_relay: counts.skipped_no_relay,
        skipped_no_members: counts.skipped_no_members,
        sent_untracked: counts.sent_untracked,
    };
    rows.into_iter().map(to_proto).collect()
}

/// The capped entry rules of a version. 0 means the live one.
pub(super) fn entry_caps(
    workspace: &str,
    journey: &JourneyView,
    caps: &EntryCaps,
    version: u32,
) -> Vec<v1::EntryCapReport> {
    let capped =
        compiled_version(journey, version).into_iter().flat_map(|c| &c.entry).filter_map(|rule| {
            let cap = rule.cap.as_ref()?;
            let taken = caps.reserved_entry_count(workspace, &journey.name, &cap.counter);
            Some(v1::EntryCapReport {
                place: rule.place.clone(),
                at_most: cap.at_most,
                taken: u32::try_from(taken).unwrap_or(u32::MAX),
            })
        });
    capped.collect()
}
