//! Validates the actions `add_tags` and `remove_tags`.

use super::JourneyCompiler;
use crate::customers::lists::check_tag_attribute_name;
use crate::data::list::check_item;
use crate::data::value::Value;
use crate::language::compiled::{Action, Body};
use crate::language::definition::Location;
use crate::problem::{Code, shorten};
use std::collections::BTreeMap;

impl JourneyCompiler<'_> {
    /// Expands the short form `add_tags: [vip]`, and reports anything that would be ignored.
    pub(super) fn expand_and_check_tag_action(&mut self, action: &mut Action, at: &Location) {
        let kind = action.kind;
        let body = match std::mem::replace(&mut action.body, Body::Plain(Value::Null)) {
            Body::Map(body) => body,
            tags => BTreeMap::from([("tags".to_owned(), tags)]),
        };

        if action.to.is_some() {
            self.problems
                .error(at, format!("`{kind}` applies to the journey's own customer; remove `to`"));
        }
        if body.get("tags").is_none_or(|tags| matches!(tags, Body::List(tags) if tags.is_empty())) {
            let message = format!("the action `{kind}` needs `tags`");
            self.problems.with_code(Code::MissingKey("tags")).error(at, message);
        }
        for (key, value) in &body {
            if let Err(why) = check_tag_action_field(key, value) {
                self.problems.error(at, why);
            }
        }
        action.body = Body::Map(body);
    }
}

fn check_tag_action_field(key: &str, value: &Body) -> Result<(), String> {
    match (key, value) {
        ("tags", Body::List(tags)) => tags.iter().try_for_each(check_tag),
        ("tags", tag) => check_tag(tag),
        ("attribute", Body::Plain(Value::String(name))) => check_tag_attribute_name(name),
        ("attribute", _) => Err("`attribute` must be a fixed name, such as interests".to_owned()),
        _ => Err(format!("unknown key `{}`; the keys are tags, attribute and await", shorten(key))),
    }
}

fn check_tag(tag: &Body) -> Result<(), String> {
    match tag {
        Body::Plain(Value::String(tag)) => check_item(tag),
        Body::Text(_) => Ok(()),
        // YAML would turn the tag 1.10 into 1.1.
        _ => Err("a tag must be text; put it in quotes".to_owned()),
    }
}
