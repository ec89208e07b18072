//! The syntax and JSON Schema of scalar values: names, strings, expressions, signal types,
//! durations and actions.

use super::Calendar;
use super::read::{Location, Problems, Read, child_path, key_place, report_duplicate_keys};
use crate::language::action_kind::{ActionKind, Destination};
use crate::language::document::{Node, NodeKind};
use crate::problem::shorten;
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use std::borrow::Cow;

/// A human-readable text.
#[derive(Clone, Debug)]
pub(crate) struct Prose {
    pub(crate) text: String,
    pub(crate) place: Location,
}

/// The name of a journey, stage, end, outcome, variable: `[a-z][a-z0-9_]{0,31}`.
#[derive(Clone, Debug)]
pub(crate) struct Slug {
    pub(crate) text: String,
    pub(crate) place: Location,
}

/// A map key that must be a valid name.
pub(crate) type Name = Slug;

/// A signal type: `[A-Za-z0-9_.-]{1,128}`.
#[derive(Clone, Debug)]
pub(crate) struct SignalType {
    pub(crate) text: String,
    pub(crate) place: Location,
}

/// An expression.
#[derive(Clone, Debug)]
pub(crate) struct Condition {
    pub(crate) text: String,
    pub(crate) place: Location,
}

/// A positive integer.
#[derive(Clone, Debug)]
pub(crate) struct Count {
    pub(crate) number: u32,
}

/// The length or end of a wait, as written.
#[derive(Debug)]
pub(crate) enum Span {
    /// A fixed duration, such as `3d`.
    Exact(Prose),
    /// A wait written as a map, such as `{ days: 1 }`.
    Calendar(Box<Calendar>),
}

/// One value, or a list of them.
#[derive(Debug)]
pub(crate) struct Several<T>(pub(crate) Vec<T>);

/// The values of an optional key that takes one or several.
pub(crate) fn items<T>(written: Option<&Several<T>>) -> &[T] {
    written.map_or(&[], |several| &several.0)
}

/// A plain value, or a map with more detail.
#[derive(Debug)]
pub(crate) enum Shorthand<S, F> {
    Short(S),
    Full(F),
}

/// A map from names to values, in the order of the text.
#[derive(Debug)]
pub(crate) struct Pairs<T>(pub(crate) Vec<(Name, T)>);

/// One action: a map with one key, its kind.
#[derive(Debug)]
pub(crate) struct Action {
    pub(crate) kind: ActionKind,
    pub(crate) body: EndpointBody,
    pub(crate) place: Location,
}

/// The unparsed value under an action's kind.
#[derive(Debug)]
pub(crate) struct EndpointBody {
    pub(crate) node: Node,
    pub(crate) place: Location,
}

/// The text of a scalar, with numbers and booleans as they are written. Reports anything else as
/// not what is `wanted`.
fn read_scalar_text(
    node: &Node,
    path: &str,
    wanted: &str,
    problems: &mut Problems,
) -> Option<Prose> {
    let text = match &node.kind {
        NodeKind::Text(text) => Some(text.clone()),
        NodeKind::Bool(_) | NodeKind::Int(_) | NodeKind::Double(_) => node.plain.clone(),
        _ => None,
    };
    if text.is_none() {
        report_wrong_type(node, path, wanted, problems);
    }
    let place = Location::from_node(node, path);
    text.map(|text| Prose { text, place })
}

fn report_wrong_type(node: &Node, path: &str, wanted: &str, problems: &mut Problems) {
    problems.error(
        &Location::from_node(node, path),
        format!("expected {wanted}, found {}", node.describe()),
    );
}

pub(crate) fn is_slug(text: &str) -> bool {
    text.len() <= 32
        && text.starts_with(|c: char| c.is_ascii_lowercase())
        && text.chars().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '_')
}

const SLUG_DESCRIPTION: &str =
    "a name: a lower-case letter, then at most 31 lower-case letters, digits and `_`";

fn report_invalid_name(text: &str, place: &Location, problems: &mut Problems) {
    let message = format!("`{}` is not a valid name; expected {SLUG_DESCRIPTION}", shorten(text));
    problems.error(place, message);
}

impl Read for Prose {
    fn read(node: &Node, path: &str, problems: &mut Problems) -> Option<Self> {
        read_scalar_text(node, path, "a text", problems)
    }
}

impl Read for Slug {
    fn read(node: &Node, path: &str, problems: &mut Problems) -> Option<Self> {
        let Prose { text, place } = read_scalar_text(node, path, "a name", problems)?;
        if !is_slug(&text) {
            report_invalid_name(&text, &place, problems);
            return None;
        }
        Some(Slug { text, place })
    }
}

impl Read for SignalType {
    fn read(node: &Node, path: &str, problems: &mut Problems) -> Option<Self> {
        let Prose { text, place } = read_scalar_text(node, path, "a signal type", problems)?;
        if !crate::data::identifier::is_name(&text) {
            problems.error(
                &place,
                format!("`{}` is not a valid signal type; expected 1 to {} letters, digits, `_`, `.` and `-`, like `web.form.submitted`", shorten(&text), crate::limits::MAX_SIGNAL_TYPE_BYTES),
            );
            return None;
        }
        Some(SignalType { text, place })
    }
}

impl Read for Condition {
    fn read(node: &Node, path: &str, problems: &mut Problems) -> Option<Self> {
        let Prose { text, place } = read_scalar_text(node, path, "an expression", problems)?;
        Some(Condition { text, place })
    }
}

impl Read for Count {
    fn read(node: &Node, path: &str, problems: &mut Problems) -> Option<Self> {
        match node.kind {
            NodeKind::Int(n) if (1..=1_000_000).contains(&n) => {
                u32::try_from(n).ok().map(|number| Count { number })
            }
            NodeKind::Int(n) => {
                problems.error(
                    &Location::from_node(node, path),
                    format!("expected a whole number from 1 to 1000000, found {n}"),
                );
                None
            }
            _ => {
                report_wrong_type(node, path, "a whole number from 1 to 1000000", problems);
                None
            }
        }
    }
}

impl Read for Span {
    fn read(node: &Node, path: &str, problems: &mut Problems) -> Option<Self> {
        if matches!(node.kind, NodeKind::Map(_)) {
            return Calendar::read(node, path, problems).map(|c| Span::Calendar(Box::new(c)));
        }
        let wanted = "a duration like `90s` or `3d`, or a map";
        read_scalar_text(node, path, wanted, problems).map(Span::Exact)
    }
}

impl Span {
    pub(crate) fn place(&self) -> &Location {
        match self {
            Span::Exact(text) => &text.place,
            Span::Calendar(calendar) => &calendar.place,
        }
    }
}

impl<T: Read> Read for Several<T> {
    fn read(node: &Node, path: &str, problems: &mut Problems) -> Option<Self> {
        if let NodeKind::List(list) = &node.kind {
            if list.is_empty() {
                problems.error(
                    &Location::from_node(node, path),
                    "the list is empty; expected at least one item",
                );
            }
            return Vec::<T>::read(node, path, problems).map(Several);
        }
        T::read(node, path, problems).map(|one| Several(vec![one]))
    }
}

impl<S: Read, F: Read> Read for Shorthand<S, F> {
    fn read(node: &Node, path: &str, problems: &mut Problems) -> Option<Self> {
        match node.kind {
            NodeKind::Map(_) => F::read(node, path, problems).map(Shorthand::Full),
            _ => S::read(node, path, problems).map(Shorthand::Short),
        }
    }
}

impl<T: Read> Read for Pairs<T> {
    fn read(node: &Node, path: &str, problems: &mut Problems) -> Option<Self> {
        let NodeKind::Map(entries) = &node.kind else {
            report_wrong_type(node, path, "a map of names", problems);
            return None;
        };
        report_duplicate_keys(entries, path, problems);
        let mut pairs = Vec::new();
        for (key, node) in entries {
            let place = key_place(key, path);
            if !is_slug(&key.name) {
                report_invalid_name(&key.name, &place, problems);
            }
            if let Some(value) = T::read(node, &child_path(path, &key.name), problems) {
                pairs.push((Slug { text: key.name.clone(), place }, value));
            }
        }
        Some(Pairs(pairs))
    }
}

impl Read for Action {
    fn read(node: &Node, path: &str, problems: &mut Problems) -> Option<Self> {
        let place = Location::from_node(node, path);
        let entries = match &node.kind {
            NodeKind::Map(entries) => entries.as_slice(),
            _ => &[],
        };
        let [(key, body)] = entries else {
            if let Some((awaits, _)) = entries.iter().find(|(key, _)| key.name == "await") {
                let kind = entries
                    .iter()
                    .find(|(key, _)| key.name != "await")
                    .map_or("webhook", |(key, _)| key.name.as_str());
                problems.error_with_help(
                    &key_place(awaits, path),
                    "`await` belongs inside the action's map, not beside it",
                    format!("write `{}: {{ …, await: true }}`", shorten(kind)),
                );
                return None;
            }
            problems.error_with_help(
                &place,
                format!(
                    "expected an action, which is a map with one key, found {}",
                    match entries.len() {
                        0 => node.describe().to_owned(),
                        n => format!("a map with {n} keys"),
                    }
                ),
                "an action looks like `webhook: { to: crm }`; write each one as a separate list item",
            );
            return None;
        };

        let Some(kind) = ActionKind::from_name(&key.name) else {
            let words: Vec<&str> = ActionKind::ALL.iter().map(|kind| kind.word()).collect();
            let known = crate::problem::closest_name(&key.name, words.iter().copied());
            let message = format!("`{}` is not a kind of action", shorten(&key.name));
            let help = known.map_or_else(
                || format!("the kinds are {}", words.join(", ")),
                |k| format!("did you mean `{k}`?"),
            );
            problems.error_with_help(&key_place(key, path), message, help);
            return None;
        };

        let body = EndpointBody {
            node: body.clone(),
            place: Location::from_node(body, &child_path(path, &key.name)),
        };
        Some(Action { kind, body, place })
    }
}

/// Implements an inline JSON Schema for a type.
macro_rules! schema {
    ($name:ident, $schema:tt) => {
        impl JsonSchema for $name {
            fn schema_name() -> Cow<'static, str> {
                stringify!($name).into()
            }

            fn inline_schema() -> bool {
                true
            }

            fn json_schema(_: &mut SchemaGenerator) -> Schema {
                json_schema!($schema)
            }
        }
    };
}

schema!(Prose, { "type": "string" });
schema!(Slug, { "type": "string", "pattern": "^[a-z][a-z0-9_]{0,31}$" });
schema!(SignalType, { "type": "string", "pattern": "^[A-Za-z0-9_.-]{1,128}$" });
schema!(Condition, { "type": ["string", "boolean", "number"], "description": "An expression (Common Expression Language)." });
schema!(Count, { "type": "integer", "minimum": 1, "maximum": 1_000_000 });

impl JsonSchema for Span {
    fn schema_name() -> Cow<'static, str> {
        "Span".into()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        let map = generator.subschema_for::<Calendar>();
        json_schema!({
            "description": "A fixed duration in s, m, h, d or w (`90s`, `1d12h`; a day is 24 hours), or a map.",
            "anyOf": [{ "type": "string" }, map]
        })
    }
}

impl<T: JsonSchema> JsonSchema for Several<T> {
    fn schema_name() -> Cow<'static, str> {
        format!("Several{}", T::schema_name()).into()
    }

    fn inline_schema() -> bool {
        true
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        let one = generator.subschema_for::<T>();
        json_schema!({ "anyOf": [one, { "type": "array", "items": one, "minItems": 1 }] })
    }
}

impl<S: JsonSchema, F: JsonSchema> JsonSchema for Shorthand<S, F> {
    fn schema_name() -> Cow<'static, str> {
        format!("{}Or{}", S::schema_name(), F::schema_name()).into()
    }

    fn inline_schema() -> bool {
        true
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        let short = generator.subschema_for::<S>();
        let full = generator.subschema_for::<F>();
        json_schema!({ "anyOf": [short, full] })
    }
}

impl<T: JsonSchema> JsonSchema for Pairs<T> {
    fn schema_name() -> Cow<'static, str> {
        format!("Pairs{}", T::schema_name()).into()
    }

    fn inline_schema() -> bool {
        true
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        let one = generator.subschema_for::<T>();
        json_schema!({
            "type": "object",
            "propertyNames": { "pattern": "^[a-z][a-z0-9_]{0,31}$" },
            "additionalProperties": one
        })
    }
}

/// These keys have no type in the schema, because an invalid value is only a warning.
const EMAIL_EXTRAS: [(&str, &str); 6] = [
    (
        "ab_test",
        "The name of an A/B test. Each customer gets one of the consecutive emails that have it.",
    ),
    (
        "attach",
        "A list of files, each with `name` and either `url`, or `endpoint`, `operation` and `with`.",
    ),
    ("cc", "Addresses that get a visible copy. The email must be `required`, or go to staff."),
    ("bcc", "Addresses that get a hidden copy. The email must be `required`, or go to staff."),
    (
        "calendar",
        "A calendar invitation, with `title`, `starts`, and `ends` or `lasts`. Optional: `location`, `description`, `cancelled` and `id`.",
    ),
    ("track", "With `false`, opens and clicks are not tracked, and links are not rewritten."),
];

/// The `to` of an action that can go to an account's members.
fn recipient_schema(kind: ActionKind) -> serde_json::Value {
    let description = if kind.sends_named_signal() {
        "A customer as `NAME=VALUE`, the account's members, or `accounts` for the person's accounts."
    } else {
        "An address, or the account's members."
    };
    serde_json::json!({
        "description": description,
        "type": ["string", "object"],
        "properties": {
            "members": {
                "description": "`all`, or the roles of the members to reach.",
                "type": ["string", "integer", "array"],
                "items": { "type": ["string", "integer"] },
                "minItems": 1
            }
        },
        "required": ["members"],
        "additionalProperties": false
    })
}

impl JsonSchema for Action {
    fn schema_name() -> Cow<'static, str> {
        "Action".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        let kinds: serde_json::Map<String, serde_json::Value> = ActionKind::ALL
            .iter()
            .map(|kind| {
                let mut schema = serde_json::json!({
                    "type": "object",
                    "properties": {
                        "to": { "type": "string", "description": "The action's recipient or target." },
                        "await": {
                            "description": "Stores the outcome in the fact `action.<name>.status`. With `true`, the name is the action's kind.",
                            "anyOf": [{ "type": "boolean" }, { "type": "string", "pattern": "^[a-z][a-z0-9_]{0,31}$" }]
                        }
                    }
                });

                if !kind.has_body_key() {
                    // These kinds also take a single value, as in `log: "hello"`.
                    schema["type"] = serde_json::json!(["object", "string", "number", "boolean", "array", "null"]);
                }

                let options = [
                    ("required", kind.can_be_message(), "Send it despite opt-outs, caps, quiet hours and exits."),
                    ("only_in_stage", kind.can_be_message(), "Withdraw it if the customer leaves the stage before it is sent. Default: true inside `repeat` and `remind`. With false, even a reminder that the customer has answered is sent."),
                    ("cancel_on_leave", kind.has_destination(Destination::Person), "Cancel the task if it is still open when the customer leaves the stage."),
                    ("internal", kind.has_destination(Destination::Relay), "It goes to staff, not to the customer. Default: true if `to` is a fixed address."),
                ];
                for (key, _, description) in options.into_iter().filter(|(_, applies, _)| *applies) {
                    schema["properties"][key] = serde_json::json!({ "type": "boolean", "description": description });
                }
                if kind.can_be_message() {
                    schema["properties"]["topic"] = serde_json::json!({
                        "description": "Skip it for customers who have left this topic. Default: the journey's topic."
                    });
                }
                if kind.has_destination(Destination::Relay) {
                    for (key, description) in EMAIL_EXTRAS {
                        schema["properties"][key] = serde_json::json!({ "description": description });
                    }
                }
                if kind.has_destination(Destination::Relay) || kind.sends_named_signal() {
                    schema["properties"]["to"] = recipient_schema(*kind);
                }
                if kind.has_body_key() {
                    schema["properties"]["operation"] = serde_json::json!({
                        "description": "The endpoint's operation to call, with `body` as its inputs.",
                        "type": "string"
                    });
                }
                if kind.has_destination(Destination::Person) {
                    schema["properties"]["outcomes"] = serde_json::json!({
                        "description": "The results that a person can choose from. Any other result is refused.",
                        "type": ["array", "string"],
                        "items": { "type": ["string", "number", "boolean"] }
                    });
                }
                if kind.changes_tags() {
                    schema["properties"] = serde_json::json!({
                        "tags": { "description": "The tags, in any letter case.", "type": ["array", "string"], "items": { "type": "string" } },
                        "attribute": { "description": "The list attribute to change. Default: `tags`.", "type": "string" },
                        "await": schema["properties"]["await"]
                    });
                }
                (kind.word().to_owned(), schema)
            })
            .collect();

        json_schema!({
            "description": "An action, written as its kind followed by its settings. Text can contain `{{ expressions }}`.",
            "type": "object",
            "properties": kinds,
            "additionalProperties": false,
            "minProperties": 1,
            "maxProperties": 1
        })
    }
}
