//! Checks an email's `attach`, `cc`, `bcc`, `calendar` and `track`. Earlier releases accepted any
//! value for these keys, so an invalid one is a warning, and its key is left out.

use super::JourneyCompiler;
use super::action::{child_location, unknown_name_problem};
use crate::data::value::Value;
use crate::language::action_kind::Destination;
use crate::language::compiled::{Action, Body};
use crate::language::definition::{self, Location};
use crate::language::document::NodeKind;
use crate::language::email_extras::{EmailExtras, KEYS, endpoint_attachments};
use jiff::tz::TimeZone;
use std::collections::BTreeMap;

impl JourneyCompiler<'_> {
    pub(super) fn check_email_extras(&mut self, action: &mut Action, written: &definition::Action) {
        let NodeKind::Map(entries) = &written.body.node.kind else { return };
        if !action.kind.has_destination(Destination::Relay) {
            return;
        }

        for (key, node) in entries.iter().filter(|(key, _)| KEYS.contains(&key.name.as_str())) {
            let key = key.name.as_str();
            let at = child_location(&written.body.place, key, node);
            if self.known.ignores_email_extras {
                self.problems.warning(
                    &at,
                    format!("`{key}` is ignored, because this file was first published before the cluster supported it"),
                    "publish the file with any edit",
                );
            } else if let Err(problem) = check_key(action, key) {
                self.problems.warning(
                    &at,
                    format!("`{key}` is ignored because it is invalid"),
                    problem,
                );
                if let Body::Map(keys) = &mut action.body {
                    keys.remove(key);
                }
            } else {
                action.options.has_extras = true;
                if key == "attach" {
                    self.check_attachment_endpoints(action, &at);
                }
            }
        }

        let Body::Map(keys) = &action.body else { return };
        let has_copies = keys.contains_key("cc") || keys.contains_key("bcc");
        let track = match keys.get("track") {
            Some(Body::Plain(Value::Bool(track))) => Some(*track),
            _ => None,
        };
        action.options.is_untracked =
            action.options.has_extras && (has_copies || track == Some(false));
        if action.options.is_untracked && track == Some(true) {
            self.problems.warning(
                &written.place,
                "`track: true` has no effect, because an email with copies is never tracked",
                "remove `track`, or send the copy as an email of its own",
            );
        }
    }

    fn check_attachment_endpoints(&mut self, action: &Action, at: &Location) {
        let known = self.known;
        for (endpoint, keys) in endpoint_attachments(action) {
            if let Some((what, help)) = unknown_name_problem(endpoint, &known.endpoints, "endpoint")
            {
                self.problems.warning(at, what, help);
            } else if let Some(definition) = known.definitions.get(endpoint) {
                for problem in definition.check_attachment(keys) {
                    let what = format!("the attachment cannot be fetched from `{endpoint}`");
                    self.problems.warning(at, what, problem);
                }
            }
        }
    }
}

/// Checks as much of a key as is known before its templates are rendered.
fn check_key(action: &Action, key: &str) -> Result<(), String> {
    let Body::Map(keys) = &action.body else { return Ok(()) };
    let Some(body) = keys.get(key) else { return Ok(()) };
    let fields = BTreeMap::from([(key.to_owned(), example_value(key, body))]);
    let extras = EmailExtras::read_in_zone(&fields, &TimeZone::UTC)?;

    if let Some(address) = extras.cc.iter().chain(&extras.bcc).find(|one| !one.contains('@')) {
        return Err(format!("`{}` is not an email address", crate::problem::shorten(address)));
    }
    let has_fixed_recipient = action.to.as_ref().is_some_and(|to| to.is_plain());
    let is_for_staff = action.options.internal.unwrap_or(has_fixed_recipient);
    if extras.has_copies() && !action.options.required && !is_for_staff {
        return Err("add `required: true` if this email is transactional; marketing email cannot have copies, because everyone would get the customer's unsubscribe link".to_owned());
    }
    Ok(())
}

/// The value of `body`, with each template replaced by something that is valid for its key.
fn example_value(key: &str, body: &Body) -> Value {
    let template = match body {
        Body::Plain(value) => return value.clone(),
        Body::List(items) => {
            let items = items.iter().filter(|item| key != "attach" || !is_computed_value(item));
            return Value::List(items.map(|item| example_value(key, item)).collect());
        }
        Body::Map(keys) => {
            let values = keys.iter().map(|(key, body)| (key.clone(), example_value(key, body)));
            return Value::Map(values.collect());
        }
        Body::Text(template) | Body::Html(template) => template,
    };

    let example = match key {
        "attach" | "calendar" | "with" if template.has_json() => return Value::Null,
        "cc" | "bcc" => "name@example.org",
        "url" => "https://example.org/",
        "starts" => "1971-01-01T09:00:00Z",
        "ends" => "9000-01-01T09:00:00Z",
        "lasts" => "1d",
        "cancelled" => "true",
        _ => "{{ … }}",
    };
    Value::String(example.to_owned())
}

/// Whether a template may produce a list or a map.
fn is_computed_value(body: &Body) -> bool {
    matches!(body, Body::Text(template) if template.has_json())
}
