//! `relay … --name`: the flags and output of named relays.

use crate::Output;
use crate::exit::CliError;
use serde_json::{Value, json};
use sojourn_sdk::wire::email_setup_status::Source;
use sojourn_sdk::wire::{EmailSetupStatus, NamedRelay, NamedRelayStatus, RelayHeader};

/// The flags of `sojourn relay put` that only a named relay has.
#[derive(Debug, clap::Args)]
// clap waives `requires` if the required flag conflicts with one that is given.
#[group(conflicts_with_all = super::DEFAULT_RELAY_FLAGS)]
pub struct NamedRelayArgs {
    /// Email that the named relay carries: required, staff, journey or broadcast; separate several
    /// with commas; empty for none
    #[arg(long, value_name = "CLASS", value_delimiter = ',', requires = "name")]
    class: Option<Vec<String>>,
    /// Workspaces that use the named relay, separated by commas; empty for all
    #[arg(long, value_name = "NAME", value_delimiter = ',', requires = "name")]
    for_workspace: Option<Vec<String>>,
    /// Header that the named relay adds, as "NAME: VALUE"; repeat for several, which replace the
    /// saved ones; empty for none
    #[arg(long, value_name = "HEADER", requires = "name")]
    header: Option<Vec<String>>,
    /// Address that gets the named relay's bounces; empty for the default sender's
    #[arg(long, value_name = "ADDRESS", requires = "name")]
    return_path: Option<String>,
    /// Messages per second from each node to the named relay; 0 for `email.rate`
    #[arg(long, value_name = "NUMBER", requires = "name")]
    rate: Option<f64>,
    /// Simultaneous connections from each node to the named relay; 0 for `email.connections`
    #[arg(long, value_name = "NUMBER", requires = "name")]
    connections: Option<u32>,
}

impl NamedRelayArgs {
    /// Whether the command says which workspaces use the relay.
    pub(super) fn has_for_workspace_flag(&self) -> bool {
        self.for_workspace.is_some()
    }

    /// Replaces the settings for which a flag was given.
    pub(super) fn apply_to(self, old: NamedRelay) -> NamedRelay {
        let parse_headers = |lines: Vec<String>| -> Vec<RelayHeader> {
            trim_and_drop_empty(lines).iter().map(|line| parse_header(line)).collect()
        };
        NamedRelay {
            classes: self.class.map_or(old.classes, trim_and_drop_empty),
            workspaces: self.for_workspace.map_or(old.workspaces, trim_and_drop_empty),
            headers: self.header.map_or(old.headers, parse_headers),
            return_path: self.return_path.unwrap_or(old.return_path),
            rate: self.rate.unwrap_or(old.rate),
            connections: self.connections.unwrap_or(old.connections),
            ..old
        }
    }
}

fn trim_and_drop_empty(values: Vec<String>) -> Vec<String> {
    values
        .into_iter()
        .map(|value| value.trim().to_owned())
        .filter(|value| !value.is_empty())
        .collect()
}

/// Splits a header at its colon. The server validates both parts.
fn parse_header(line: &str) -> RelayHeader {
    let (name, value) = line.split_once(':').unwrap_or((line, ""));
    RelayHeader { name: name.trim().to_owned(), value: value.trim().to_owned() }
}

pub(super) fn find<'a>(status: &'a EmailSetupStatus, name: &str) -> Option<&'a NamedRelayStatus> {
    let mut saved = status.named_relays.iter();
    saved.find(|one| one.relay.as_ref().is_some_and(|relay| relay.name == name))
}

pub(super) fn require_relay(status: &EmailSetupStatus, name: &str) -> Result<NamedRelay, CliError> {
    let found = find(status, name).and_then(|saved| saved.relay.clone());
    found.ok_or_else(|| CliError::failure(format!("there is no relay named `{name}`")))
}

fn saved_named_relays(status: &EmailSetupStatus) -> impl Iterator<Item = &NamedRelay> {
    status.named_relays.iter().filter_map(|saved| saved.relay.as_ref())
}

pub(super) fn to_json(status: &EmailSetupStatus) -> Value {
    saved_named_relays(status).map(relay_to_json).collect()
}

fn relay_to_json(relay: &NamedRelay) -> Value {
    let headers = relay.headers.iter().map(|one| json!({ "name": one.name, "value": one.value }));
    json!({
        "name": relay.name,
        "url": relay.url,
        "user": relay.user,
        "classes": relay.classes,
        "workspaces": relay.workspaces,
        "headers": headers.collect::<Value>(),
        "return_path": relay.return_path,
        "rate": relay.rate,
        "connections": relay.connections,
    })
}

pub(super) fn print(status: &EmailSetupStatus, output: &mut Output) {
    for relay in saved_named_relays(status) {
        let mut rows = vec![
            ("name", relay.name.clone()),
            ("relay", relay.url.clone()),
            ("user", relay.user.clone()),
            ("carries", describe_relay_routing(relay, status.source())),
            ("return path", relay.return_path.clone()),
            ("broadcasts", super::limit::describe(status, &relay.name)),
        ];
        rows.extend(
            relay.headers.iter().map(|one| ("header", format!("{}: {}", one.name, one.value))),
        );
        rows.extend((relay.rate > 0.0).then(|| ("rate", format!("{} a second", relay.rate))));
        rows.extend(
            (relay.connections > 0).then(|| ("connections", relay.connections.to_string())),
        );

        output.data("");
        for (name, value) in rows {
            super::print_setting(name, &value, output);
        }
    }
}

fn describe_relay_routing(relay: &NamedRelay, source: Source) -> String {
    let classes = relay.classes.join(", ");
    match source {
        Source::Unspecified => "nothing until there is a default relay".to_owned(),
        Source::Configuration => "nothing, because `email.relay` overrides it".to_owned(),
        Source::Inbox => "nothing, because email goes to the inbox".to_owned(),
        Source::Saved if classes.is_empty() => "nothing; choose its email with --class".to_owned(),
        Source::Saved if relay.workspaces.is_empty() => format!("{classes} in all workspaces"),
        Source::Saved => format!("{classes} in {}", relay.workspaces.join(", ")),
    }
}
