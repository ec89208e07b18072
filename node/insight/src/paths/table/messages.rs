//! Turns what happened to a customer's emails into the events of the `messages` source.

use sojourn_engine::catalog::WorkspaceView;
use sojourn_journey::broadcast;
use sojourn_node_journeys::journeys::messages::stage_and_label;
use sojourn_proto::v1::{self, message_event::Kind};
use std::collections::HashMap;

const SENT: &str = "email.sent";
const FAILED: &str = "email.failed";
const OPENED: &str = "email.opened";
const CLICKED: &str = "email.clicked";
/// The activities of emails.
pub(in crate::paths) const EMAIL_TYPES: [&str; 4] = [SENT, FAILED, OPENED, CLICKED];

/// One event of the source.
pub(super) struct Row {
    pub activity: &'static str,
    pub time: i64,
    /// The field `journey` becomes the property `event.journey`.
    pub fields: Vec<(&'static str, String)>,
}

/// Whether the source leaves out signals of this type, because it has events of its own with that name.
pub(super) fn replaces(signal_type: &str) -> bool {
    EMAIL_TYPES.contains(&signal_type)
}

/// What is known about one email.
#[derive(Default)]
struct Email<'a> {
    sent: Option<&'a v1::MessageEvent>,
    /// Its last failure, unless it has been retried since.
    failed: Option<&'a v1::MessageEvent>,
    opened: Option<&'a v1::MessageEvent>,
    clicked: Option<&'a v1::MessageEvent>,
    is_unsubscribed: bool,
}

/// Returns one customer's events in order of time, given those of all their records.
pub(super) fn rows(mut events: Vec<v1::MessageEvent>, workspace: &WorkspaceView) -> Vec<Row> {
    events.sort_by_key(|event| event.time);
    let mut positions = HashMap::new();
    let mut emails: Vec<Email<'_>> = Vec::new();
    for event in &events {
        let position = *positions.entry(event.email).or_insert_with(|| {
            emails.push(Email::default());
            emails.len() - 1
        });
        let email = &mut emails[position];
        match event.kind() {
            Kind::Sent => email.sent = email.sent.or(Some(event)),
            Kind::Failed | Kind::Bounced => email.failed = Some(event),
            Kind::Retried => email.failed = None,
            Kind::Opened => email.opened = email.opened.or(Some(event)),
            Kind::Clicked => email.clicked = email.clicked.or(Some(event)),
            Kind::Unsubscribed => email.is_unsubscribed = true,
            Kind::Unspecified => {}
        }
    }
    let mut rows = Vec::new();
    for email in &emails {
        email.add_rows(workspace, &mut rows);
    }
    rows.sort_by_key(|row| row.time);
    rows
}

impl Email<'_> {
    fn add_rows(&self, workspace: &WorkspaceView, rows: &mut Vec<Row>) {
        // A quick reader can open an email before the relay's reply has been recorded.
        let earliest = self.sent.map_or(i64::MIN, |sent| sent.time);
        let mut add = |activity, event: Option<&v1::MessageEvent>, outcomes: &[(_, bool)]| {
            let Some(event) = event else { return };
            let mut fields = identity(event, workspace);
            let flags = outcomes.iter();
            fields.extend(flags.map(|&(name, is_set)| (name, u8::from(is_set).to_string())));
            rows.push(Row {
                activity,
                time: event.time.max(earliest),
                fields,
            });
        };
        let outcomes = [
            ("opened", self.opened.is_some()),
            ("clicked", self.clicked.is_some()),
            ("unsubscribed", self.is_unsubscribed),
            ("bounced", false),
        ];
        let is_bounce = self.failed.is_some_and(|f| f.kind() == Kind::Bounced);
        add(SENT, self.sent, &outcomes);
        add(FAILED, self.failed, &[("bounced", is_bounce)]);
        add(OPENED, self.opened, &[]);
        add(CLICKED, self.clicked, &[]);
    }
}

/// The fields that say which message an event is about. They come from the version that sent it, which never changes.
fn identity(event: &v1::MessageEvent, workspace: &WorkspaceView) -> Vec<(&'static str, String)> {
    let journey = workspace.journeys.get(&event.journey);
    let named = journey.and_then(|journey| stage_and_label(journey, event.version, &event.place));
    let (stage, message) = named.unwrap_or_else(|| match event.template.as_str() {
        "" => (String::new(), event.place.clone()),
        template => (String::new(), template.to_owned()),
    });
    let broadcast = broadcast::of_journey(&event.journey).unwrap_or_default();
    let mut fields = vec![
        ("journey", event.journey.clone()),
        ("broadcast", broadcast.to_owned()),
        ("stage", stage),
        ("full_name", format!("{}: {message}", event.journey)),
        ("message", message),
        ("template", event.template.clone()),
    ];
    fields.retain(|(_, value)| !value.is_empty());
    fields
}
