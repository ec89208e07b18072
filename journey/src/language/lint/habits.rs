//! Finds habits from other products and languages, such as `event.amount` or `items.length`. These
//! are valid expressions, but almost never true.

use super::seen::split_fact_path;
use crate::data::value::Value;
use crate::language::compiled::{CompiledJourney, FactPath, VariableKind};
use crate::language::definition::{Location, Problems};
use crate::language::expr::Expression;
use crate::language::seen::SeenNames;
use crate::problem::shorten;

/// Prefixes that other products use, each with Sojourn's equivalent. The first match applies.
const FOREIGN_PATH_PREFIX_REPLACEMENTS: [(&str, &str); 16] = [
    ("event.data.", "signal.data."),
    ("event.properties.", "signal.data."),
    ("event.", "signal.data."),
    ("data.", "signal.data."),
    ("payload.", "signal.data."),
    ("properties.", "signal.data."),
    ("customer.attributes.", "customer."),
    ("customer.properties.", "customer."),
    ("customer.traits.", "customer."),
    ("user.attributes.", "customer."),
    ("user.traits.", "customer."),
    ("user.", "customer."),
    ("attributes.", "customer."),
    ("traits.", "customer."),
    ("var.", "vars."),
    ("variables.", "vars."),
];

const ACTION_STATUSES: [&str; 4] = ["pending", "done", "failed", "skipped"];

pub(super) struct ForeignSyntaxLinter<'a> {
    pub(super) compiled: &'a CompiledJourney,
    /// The names that the workspace has received; `None` if the check is offline.
    pub(super) seen: Option<&'a SeenNames>,
}

impl ForeignSyntaxLinter<'_> {
    pub(super) fn check(&self, expression: &Expression, place: &Location, problems: &mut Problems) {
        for path in expression.builtins().iter().chain(expression.mentioned_facts()) {
            self.check_foreign_prefix(path, place, problems);
            self.check_length_field(path, place, problems);
            super::purchases::check_field(path, self.known_signal_types(), place, problems);
            warn_of_impossible_action_status(expression, path, place, problems);
        }

        let times = self.compiled.variables.iter().filter(|v| v.kind == VariableKind::Time);
        let time_variables = Vec::from_iter(times.map(|variable| variable.name.as_str()));
        if expression.compares_time_with_number(&time_variables) {
            problems.warning(
                place,
                "a time or duration cannot be compared with a number",
                "compare it with a value such as `duration(\"72h\")` or `timestamp(\"2026-01-31T09:00:00Z\")`",
            );
        }
    }

    fn check_foreign_prefix(&self, path: &FactPath, place: &Location, problems: &mut Problems) {
        let text = path.to_string();
        let replacement = FOREIGN_PATH_PREFIX_REPLACEMENTS
            .iter()
            .find_map(|(foreign, own)| Some(format!("{own}{}", text.strip_prefix(foreign)?)));
        let Some(replacement) = replacement else { return };

        let is_attribute = text.strip_prefix("customer.").is_some_and(|attribute| {
            self.seen.is_some_and(|seen| seen.customer.paths.contains(attribute))
        });
        let is_fact = self.known_signal_types().any(|kind| split_fact_path(path, kind).is_some());
        if !is_attribute && !is_fact {
            problems.warning(
                place,
                format!("no known signal provides `{path}`"),
                format!("did you mean `{replacement}`?"),
            );
        }
    }

    fn check_length_field(&self, path: &FactPath, place: &Location, problems: &mut Problems) {
        let text = path.to_string();
        let Some(parent) = text.strip_suffix(".length") else { return };

        let mut objects =
            self.known_signal_types().filter_map(|kind| Some(kind.rsplit_once('.')?.0));
        let is_map = ["signal.data", "customer", "vars"].contains(&parent)
            || objects.any(|object| object == parent);
        if !is_map && !self.has_received_nested_field(&text) {
            problems.warning(
                place,
                format!("`{path}` reads a field named `length`, which lists and text do not have"),
                format!("to count items or characters, write `size({parent})`"),
            );
        }
    }

    /// The signal types that the journey names or the workspace has received.
    fn known_signal_types(&self) -> impl Iterator<Item = &String> {
        let received = self.seen.into_iter().flat_map(|seen| seen.types.keys());
        self.compiled.listens.iter().chain(&self.compiled.happened).chain(received)
    }

    /// Whether `path` ends with a nested field that has been received, such as `parcel.length`.
    fn has_received_nested_field(&self, path: &str) -> bool {
        let Some(seen) = self.seen else { return false };
        let mut fields = seen.types.values().chain([&seen.customer]).flat_map(|f| &f.paths);
        fields.any(|field| {
            let before = path.strip_suffix(field.as_str());
            field.contains('.') && before.is_some_and(|before| before.ends_with('.'))
        })
    }
}

/// Warns if `path` is an action's status, and is compared with a value that it never has.
fn warn_of_impossible_action_status(
    expression: &Expression,
    path: &FactPath,
    place: &Location,
    problems: &mut Problems,
) {
    if !matches!(&path.0[..], [root, _, field] if root == "action" && field == "status") {
        return;
    }
    for tested in expression.constants_compared_with(&path.to_string()) {
        let is_status =
            matches!(&tested, Value::String(text) if ACTION_STATUSES.contains(&text.as_str()));
        if !is_status && tested != Value::Null {
            problems.warning(
                place,
                format!("`{path}` is never {}", shorten(&tested.to_json())),
                format!("the statuses are {}", ACTION_STATUSES.join(", ")),
            );
        }
    }
}
