//! Validates actions and compiles their text into templates.

use super::{JourneyCompiler, MAX_LIST_ITEMS};
use crate::customers::contact::message::MessageOptions;
use crate::data::value::Value;
use crate::language::action_kind::{ActionKind, Destination};
use crate::language::compiled::{Action, Body};
use crate::language::definition::{self, EndpointBody, Location, Prose};
use crate::language::document::{Node, NodeKind};
use crate::language::endpoint::OPERATION;
use crate::language::place::{Item, Place};
use crate::language::template::Template;
use crate::problem::{Code, closest_name};
use std::collections::{BTreeMap, BTreeSet};

impl JourneyCompiler<'_> {
    /// Compiles a list of actions. `place` identifies the list within the journey, as in
    /// `stage/offer/enter`.
    pub(super) fn compile_actions(
        &mut self,
        place: Place<'_>,
        list: Option<&Vec<definition::Action>>,
    ) -> Option<Vec<Action>> {
        let list = super::items_or_empty(list);
        if let Some(one_too_many) = list.get(MAX_LIST_ITEMS) {
            self.check_limit(
                list.len(),
                MAX_LIST_ITEMS,
                "actions in one list",
                &one_too_many.place,
            );
        }
        let actions: Vec<_> = list
            .iter()
            .enumerate()
            .map(|(i, action)| {
                self.texts.in_email = action.kind.has_destination(Destination::Relay);
                self.texts.has_receiver = action.kind.has_destination(Destination::Endpoint)
                    || action.kind.has_destination(Destination::Worker);
                let compiled =
                    self.compile_action(place.with_item(Item::Action(i)).to_string(), action);
                self.texts.has_receiver = false;
                self.texts.reads_account = false;
                let mut compiled = compiled?;
                if action.kind.changes_tags() {
                    self.expand_and_check_tag_action(&mut compiled, &action.place);
                }
                self.address_to_owner(&mut compiled, &action.place);
                self.check_operation(&compiled, &action.place);
                self.check_email_extras(&mut compiled, action);
                Some(compiled)
            })
            .collect();

        let mut actions = actions.into_iter().collect::<Option<Vec<_>>>()?;
        self.compile_email_tests(&mut actions, list);
        Some(actions)
    }

    fn check_operation(&mut self, action: &Action, at: &Location) {
        let to = action.to.as_ref().filter(|_| action.kind.has_endpoint());
        if let Some(definition) = to.and_then(|to| self.known.definitions.get(&to.source)) {
            for problem in definition.check(action) {
                self.problems.error(at, problem);
            }
        }
    }

    /// Moves a webhook's `operation` into its body, which is where the other kinds of action store
    /// it.
    fn with_operation(&mut self, to: &str, body: Body, node: &Node, at: &Location) -> Option<Body> {
        let known = self.known;
        let exists = known.endpoints.as_ref().is_some_and(|all| all.contains(to));
        let definition = known.definitions.get(to);
        let problem = match (&node.kind, body) {
            _ if exists && definition.is_none_or(|d| d.operations.is_empty()) => format!(
                "the endpoint `{to}` has no operations; define them with `sojourn endpoint put {to} --file FILE`"
            ),
            (NodeKind::Text(name), Body::Map(mut inputs)) if definition::is_slug(name) => {
                let name = Body::Plain(Value::String(name.clone()));
                if inputs.insert(OPERATION.to_owned(), name).is_none() {
                    return Some(Body::Map(inputs));
                }
                "`operation` also appears in `body`; remove it there".to_owned()
            }
            (_, Body::Map(_)) => {
                "`operation` must be a fixed name, such as post_message".to_owned()
            }
            _ => "with `operation`, `body` must be a map of the operation's inputs".to_owned(),
        };
        self.problems.error(at, problem);
        None
    }

    fn compile_action(&mut self, place: String, action: &definition::Action) -> Option<Action> {
        let kind = action.kind;
        let entries = match &action.body.node.kind {
            NodeKind::Map(entries) => {
                let mut seen = BTreeMap::new();
                for (key, node) in entries {
                    let at = child_location(&action.body.place, &key.name, node);
                    if seen.insert(key.name.as_str(), (node, at)).is_some() {
                        let place = Location {
                            line: key.line,
                            column: key.column,
                            ..action.body.place.clone()
                        };
                        self.problems
                            .error(&place, format!("the key `{}` appears twice", key.name));
                    }
                }
                seen
            }
            NodeKind::Null => BTreeMap::new(),
            // Only a webhook must be a map. Other actions can be a single value, as in
            // `log: "hello"`.
            _ if kind.has_body_key() => {
                self.problems.error_with_help(
                    &action.body.place,
                    format!("a webhook must be a map, found {}", action.body.node.describe()),
                    "write `webhook: { to: endpoint, body: { … } }`",
                );
                return None;
            }
            _ => {
                let body = self.compile_body(&action.body)?;
                return Some(Action {
                    place,
                    kind,
                    to: None,
                    group: None,
                    body,
                    awaited: None,
                    options: MessageOptions::default(),
                });
            }
        };

        let awaited = match entries.get("await") {
            Some((node, at)) => self.parse_await_name(kind, node, at)?,
            None => None,
        };
        let mut options = self.message_options(kind, &place, &entries);
        if kind.has_destination(Destination::Person) {
            self.check_task_options(&entries);
        }
        if kind.has_body_key() {
            return self.compile_webhook(place, action, &entries, awaited, options);
        }

        let group = self.parse_recipient_group(kind, &entries)?;
        if group.is_some() && kind.has_destination(Destination::Relay) {
            // A fixed `to` would otherwise mean that the email goes to staff.
            options.internal = Some(false);
            self.texts.reads_account = true;
        }
        let to = match (entries.get("to"), &group) {
            (Some((_, at)), Some(group)) => {
                let description = Prose { text: group.to_string(), place: at.clone() };
                Some(self.compile_template(&description)?)
            }
            (Some((node, at)), None) => Some(self.compile_text(node, at, "`to`")?),
            (None, _) => None,
        };
        self.check_destination(action, to.as_ref().map(|to| to.source.as_str()), &entries);

        let mut rest = BTreeMap::new();
        let mut whole = true;
        for (name, (node, at)) in entries {
            if name == "to" || name == "await" {
                continue;
            }
            match self.compile_body(&EndpointBody { node: node.clone(), place: at }) {
                Some(Body::Text(html))
                    if kind.has_destination(Destination::Relay) && name == "html" =>
                {
                    rest.insert(name.to_owned(), Body::Html(html));
                }
                Some(body) => {
                    rest.insert(name.to_owned(), body);
                }
                None => whole = false,
            }
        }
        whole.then(|| Action { place, kind, to, group, body: Body::Map(rest), awaited, options })
    }

    /// Warns if the action needs an endpoint, relay or template that does not exist.
    fn check_destination(
        &mut self,
        action: &definition::Action,
        to: Option<&str>,
        entries: &BTreeMap<&str, (&Node, Location)>,
    ) {
        let kind = action.kind;
        if kind.has_endpoint()
            && let Some(to) = to
            && let Some((_, at)) = entries.get("to")
            && let Some((what, help)) = unknown_name_problem(to, &self.known.endpoints, "endpoint")
        {
            self.problems.warning(at, what, help);
        }

        if kind.has_destination(Destination::Relay) && self.known.without_relay {
            self.problems.warning(
                &action.place,
                "email cannot be sent: the server has no relay",
                "set one under `[email]` in every node's configuration",
            );
        }
        if kind.has_destination(Destination::Relay)
            && let Some((Node { kind: NodeKind::Text(name), .. }, at)) = entries.get("template")
            && !name.contains('{')
            && let Some((what, help)) =
                unknown_name_problem(name, &self.known.templates, "template")
        {
            self.problems.with_code(Code::MissingTemplate).warning(at, what, help);
        }
    }

    /// Compiles a webhook, which sends the value of `body` to an endpoint.
    fn compile_webhook(
        &mut self,
        place: String,
        action: &definition::Action,
        entries: &BTreeMap<&str, (&Node, Location)>,
        awaited: Option<String>,
        options: MessageOptions,
    ) -> Option<Action> {
        let keys = action.kind.keys().unwrap_or_default();
        for (name, (_, at)) in entries.iter().filter(|(name, _)| !keys.contains(name)) {
            let help = closest_name(name, keys.iter().copied()).map_or_else(
                || format!("its keys are {}", keys.join(", ")),
                |k| format!("did you mean `{k}`?"),
            );
            self.problems.error_with_help(
                at,
                format!("`{}` is not a valid key for a webhook", crate::problem::shorten(name)),
                help,
            );
        }

        let body = match entries.get("body") {
            Some((node, at)) => {
                self.compile_body(&EndpointBody { node: (*node).clone(), place: at.clone() })
            }
            None => Some(Body::Map(BTreeMap::new())),
        };

        let Some((node, at)) = entries.get("to") else {
            self.problems
                .with_code(Code::MissingKey("to"))
                .error(&action.place, "a webhook needs `to`, the name of an endpoint");
            return None;
        };
        let to = self.compile_text(node, at, "`to`")?;
        if !to.is_plain() {
            self.problems.error(at, "a webhook's endpoint must be a fixed name, so that it can be checked; use expressions in `body`");
            return None;
        }
        if let Some((what, help)) =
            unknown_name_problem(&to.source, &self.known.endpoints, "endpoint")
        {
            self.problems.error_with_help(at, what, help);
        }

        let body = match entries.get(OPERATION) {
            Some((node, at)) => self.with_operation(&to.source, body?, node, at),
            None => body,
        };
        Some(Action {
            place,
            kind: ActionKind::Webhook,
            to: Some(to),
            group: None,
            body: body?,
            awaited,
            options,
        })
    }

    /// Reads `await`, which gives the name in `action.<name>.status`. With `await: true`, the name
    /// is the action's kind. The outer `None` means that the value is invalid.
    fn parse_await_name(
        &mut self,
        kind: ActionKind,
        node: &Node,
        at: &Location,
    ) -> Option<Option<String>> {
        match &node.kind {
            NodeKind::Bool(false) | NodeKind::Null => Some(None),
            NodeKind::Bool(true) => Some(Some(kind.word().to_owned())),
            NodeKind::Text(name) if definition::is_slug(name) => Some(Some(name.clone())),
            _ => {
                self.problems.error(at, "`await` takes true, or the name under which the result becomes the fact `action.<name>.status`");
                None
            }
        }
    }

    fn compile_text(&mut self, node: &Node, at: &Location, what: &str) -> Option<Template> {
        let text = match &node.kind {
            NodeKind::Text(text) => text.clone(),
            NodeKind::Int(_) | NodeKind::Double(_) | NodeKind::Bool(_) => {
                node.plain.clone().unwrap_or_default()
            }
            _ => {
                self.problems.error(at, format!("{what} must be text, found {}", node.describe()));
                return None;
            }
        };
        self.compile_template(&Prose { text, place: at.clone() })
    }

    fn compile_body(&mut self, body: &EndpointBody) -> Option<Body> {
        let plain = |value| Some(Body::Plain(value));
        match &body.node.kind {
            NodeKind::Null => plain(Value::Null),
            NodeKind::Bool(b) => plain(Value::Bool(*b)),
            NodeKind::Int(i) => plain(Value::Int(*i)),
            NodeKind::Double(d) => plain(Value::Double(*d)),
            NodeKind::TooLarge => {
                self.problems.error(
                    &body.place,
                    "the whole number does not fit in 64 bits; put it in quotes",
                );
                None
            }
            NodeKind::Text(text) => {
                let template = self
                    .compile_template(&Prose { text: text.clone(), place: body.place.clone() })?;
                Some(if template.is_plain() {
                    Body::Plain(Value::String(template.source))
                } else {
                    Body::Text(template)
                })
            }
            NodeKind::List(list) => {
                let bodies: Vec<_> = list
                    .iter()
                    .enumerate()
                    .map(|(i, node)| {
                        let place = Location::from_node(node, &format!("{}[{i}]", body.place.path));
                        self.compile_body(&EndpointBody { node: node.clone(), place })
                    })
                    .collect();
                bodies.into_iter().collect::<Option<_>>().map(Body::List)
            }
            NodeKind::Map(entries) => {
                let mut map = BTreeMap::new();
                let mut whole = true;
                for (key, node) in entries {
                    let place = child_location(&body.place, &key.name, node);
                    match self.compile_body(&EndpointBody { node: node.clone(), place }) {
                        Some(value) => {
                            if map.insert(key.name.clone(), value).is_none() {
                                continue;
                            }

                            let place = Location {
                                line: key.line,
                                column: key.column,
                                ..body.place.clone()
                            };
                            self.problems.error(
                                &place,
                                format!(
                                    "the key `{}` appears twice",
                                    crate::problem::shorten(&key.name)
                                ),
                            );
                        }
                        None => whole = false,
                    }
                }
                whole.then_some(Body::Map(map))
            }
        }
    }
}

/// The message and advice for an unknown endpoint or template; `None` if it exists, or the check is
/// offline.
pub(super) fn unknown_name_problem(
    name: &str,
    known: &Option<BTreeSet<String>>,
    what: &str,
) -> Option<(String, String)> {
    let known = known.as_ref().filter(|known| !known.contains(name))?;
    let help = match (closest_name(name, known.iter().map(String::as_str)), what) {
        (Some(near), _) => format!("did you mean `{near}`?"),
        (None, "endpoint") => {
            format!("create it first: `sojourn endpoint put {name} --url https://…`")
        }
        (None, _) => format!("create it: `sojourn {what} put {name} FILE`"),
    };
    Some((format!("there is no {what} `{name}`"), help))
}

pub(super) fn child_location(place: &Location, key: &str, node: &Node) -> Location {
    Location::from_node(node, &format!("{}.{}", place.path, crate::problem::shorten(key)))
}
