//! Warns of signal types, fields and customer attributes that the workspace has never received, and
//! of text that is compared with a number.

use crate::customers::contact::consent::{RESUBSCRIBED_AT, UNSUBSCRIBED};
use crate::data::list::TAGS_ATTRIBUTE;
use crate::data::reading::source_attributes_of;
use crate::data::time::Span;
use crate::data::value::Value;
use crate::language::action_kind::Destination;
use crate::language::compiled::{Body, CompiledJourney, FactPath};
use crate::language::definition::{Location, Problems};
use crate::language::expr::{Expression, tags_as_text_warning};
use crate::language::reads::FieldRead;
use crate::language::seen::{Fields, MAX_FIELD_DEPTH, SeenNames, is_built_in};
use crate::language::unreceived::FieldTracer;
use crate::problem::Code;
use std::collections::BTreeSet;

/// The most attributes that are reported for one audience or template.
const MAX_UNSET_ATTRIBUTES: usize = 20;

/// The signal types and fields that a journey expects to receive, with their source locations.
#[derive(Debug, Default)]
pub(crate) struct NameUses {
    pub(crate) types: Vec<(String, Location)>,
    /// The types and periods that `happened` asks about.
    pub(crate) happened: Vec<(String, Option<Span>, Location)>,
    /// Facts, and paths below built-in names such as `signal` and `customer`.
    pub(crate) paths: Vec<(FactPath, Location)>,
    /// The values that are read, including those inside lists and variables.
    pub(crate) reads: Vec<(FieldRead, Location)>,
    /// The paths that are compared with a number.
    pub(crate) numbers: Vec<(FactPath, Location)>,
    /// The first place that reads the customer's orders.
    pub(crate) purchases: Option<Location>,
    /// The attributes with tags that are searched with `contains` or `in`.
    pub(crate) searched_tags: Vec<(String, Location)>,
}

/// Reports each name once, where it is first used.
pub(crate) fn lint(
    uses: &NameUses,
    compiled: &CompiledJourney,
    seen: &SeenNames,
    problems: &mut Problems,
) {
    // Until an application sends signals, only attributes can be checked, such as those of imported
    // customers.
    let has_signals = seen.types.keys().any(|kind| !is_built_in(kind));
    if !has_signals && seen.customer.paths.is_empty() {
        return;
    }

    let lint = UnseenNameLinter::new(uses, compiled, seen);
    let types = uses
        .types
        .iter()
        .map(|(kind, place)| (kind, place))
        .chain(uses.happened.iter().map(|(kind, _, place)| (kind, place)))
        .filter(|_| has_signals)
        .map(|(kind, place)| (lint.check_signal_type(kind), Some(kind), place));
    let paths = uses
        .paths
        .iter()
        .filter(|(path, _)| has_signals || path.0.first().is_some_and(|root| root == "customer"))
        .map(|(path, place)| (lint.check_path(path, place), None, place));

    let mut reported = BTreeSet::new();
    for (finding, signal_type, place) in types.chain(paths) {
        let Some(Finding { message, similar }) = finding else {
            continue;
        };
        if reported.insert(message.clone()) {
            if let Some(kind) = signal_type {
                problems.with_code(Code::UnseenSignalType(kind.clone()));
            }
            problems.warning(place, message, unseen_name_help(similar));
        }
    }

    let tracer = FieldTracer::new(seen, compiled, None);
    for (read, place) in &uses.reads {
        if let Some(field) = tracer.check(read, &lint.types_of_rule(place))
            && !field.is_named_in_journey
            && reported.insert(field.message.clone())
        {
            problems.warning(place, field.message, field.help);
        }
    }

    for (name, place) in &uses.searched_tags {
        if seen.customer.texts.contains(name) {
            let (message, help) = tags_as_text_warning(name);
            problems.warning(place, message, help);
        }
    }

    for (path, place) in &uses.numbers {
        if lint.is_text(path, place) {
            let message = format!("`{path}` is compared with a number, but it arrives as text");
            problems.warning(place, message, format!("convert it with `double({path})`"));
        }
    }
}

fn unseen_name_help(similar: Option<String>) -> String {
    match similar {
        Some(name) => format!("did you mean `{name}`?"),
        None => "check the spelling, or ignore this if it has not been sent yet".to_owned(),
    }
}

impl SeenNames {
    /// A message and advice for each attribute that these expressions read, but no signal has set.
    pub fn unset_attributes<'e>(
        &self,
        expressions: impl IntoIterator<Item = &'e Expression>,
    ) -> Vec<(String, String)> {
        // Before the first customer arrives, every name would be reported.
        if self.customer.paths.is_empty() {
            return Vec::new();
        }
        let paths = BTreeSet::from_iter(expressions.into_iter().flat_map(Expression::builtins));
        let findings = paths.into_iter().filter_map(|path| match &path.0[..] {
            [root, rest @ ..] if root == "customer" => self.check_attribute(rest),
            _ => None,
        });
        let mut found = Vec::from_iter(
            findings.take(MAX_UNSET_ATTRIBUTES).map(|f| (f.message, unseen_name_help(f.similar))),
        );
        found.dedup();
        found
    }

    /// Whether an expression only greets by name, in a workspace whose customers have no names yet.
    /// That is no misspelling, so `text` needs only a default wherever it reads the name.
    pub fn is_awaited_name(&self, expression: &Expression, text: &str) -> bool {
        let is_name = |attribute: &str| {
            let letters = attribute.to_ascii_lowercase().replace('_', "");
            ["firstname", "name", "fullname"].contains(&letters.as_str())
        };
        let source = expression.source.trim();
        let mut lines = text.lines().filter(|line| line.contains(source));

        source.strip_prefix("customer.").is_some_and(is_name)
            && !self.customer.paths.iter().any(|path| is_name(path))
            && lines.all(|line| line.contains("default:"))
    }

    fn check_attribute(&self, path: &[String]) -> Option<Finding> {
        let name = path.first()?.as_str();
        if self.incomplete
            || ["id", UNSUBSCRIBED, RESUBSCRIBED_AT].contains(&name)
            || source_attributes_of(name)
                .any(|other| other != name && self.customer.paths.contains(other))
        {
            return None;
        }
        let (missing, similar) = unknown_prefix(path, &[&self.customer])?;
        Some(Finding {
            message: format!("no signal has set `{}`", join("customer", &missing)),
            similar: similar.map(|path| join("customer", &path)),
        })
    }
}

struct Finding {
    message: String,
    similar: Option<String>,
}

struct UnseenNameLinter<'a> {
    uses: &'a NameUses,
    compiled: &'a CompiledJourney,
    seen: &'a SeenNames,
    /// The types and attributes that the journey's own `signal` actions send.
    own_types: BTreeSet<&'a str>,
    own_attributes: BTreeSet<&'a str>,
}

impl<'a> UnseenNameLinter<'a> {
    fn new(
        uses: &'a NameUses,
        compiled: &'a CompiledJourney,
        seen: &'a SeenNames,
    ) -> UnseenNameLinter<'a> {
        let mut own_types = BTreeSet::new();
        let mut own_attributes = BTreeSet::new();
        for action in compiled.actions() {
            let Destination::Journeys = action.kind.destination() else { continue };
            let Body::Map(body) = &action.body else { continue };
            own_types.extend(match body.get("type") {
                Some(Body::Text(template)) => Some(template.source.as_str()),
                Some(Body::Plain(Value::String(kind))) => Some(kind.as_str()),
                _ => None,
            });
            if action.kind.changes_tags() {
                own_attributes.insert(match body.get("attribute") {
                    Some(Body::Plain(Value::String(name))) => name.as_str(),
                    _ => TAGS_ATTRIBUTE,
                });
            }
            if let Some(Body::Map(attributes)) = body.get("attributes") {
                own_attributes.extend(attributes.keys().map(String::as_str));
            }
        }
        UnseenNameLinter { uses, compiled, seen, own_types, own_attributes }
    }

    fn check_signal_type(&self, kind: &str) -> Option<Finding> {
        if self.seen.incomplete
            || self.seen.types.contains_key(kind)
            || self.own_types.contains(kind)
            || is_built_in(kind)
        {
            return None;
        }
        let others = self.seen.types.keys().filter(|other| !self.compiled.listens.contains(*other));
        Some(Finding {
            message: format!("no signal of type `{kind}` has been received"),
            similar: find_similar(kind, others).cloned(),
        })
    }

    fn check_path(&self, path: &FactPath, place: &Location) -> Option<Finding> {
        let (root, rest) = path.0.split_first()?;
        match (root.as_str(), rest) {
            ("customer", [name, ..]) if self.own_attributes.contains(name.as_str()) => None,
            ("customer", _) => self.seen.check_attribute(rest),
            ("signal", [data, field @ ..]) if data == "data" => self.check_data_field(field, place),
            _ if path.is_purchase_value() && self.compiled.reads_purchases() => None,
            _ if self.compiled.facts.paths.contains(path) => self.check_fact(path),
            _ => None,
        }
    }

    /// The signal types of the rule that contains this source location.
    fn types_of_rule(&self, place: &Location) -> BTreeSet<&'a str> {
        let in_same_rule = |(_, at): &&(String, Location)| {
            let rule = at.path.rsplit_once('.').map(|(rule, _key)| rule);
            let rest = rule.and_then(|rule| place.path.strip_prefix(rule));
            rest.is_some_and(|rest| rest.starts_with('.'))
        };
        self.uses.types.iter().filter(in_same_rule).map(|(kind, _)| kind.as_str()).collect()
    }

    fn is_text(&self, path: &FactPath, place: &Location) -> bool {
        let has_text = |fields: &Fields, field: &[String]| {
            fields.texts.contains(&FactPath(field.to_vec()).to_string())
        };
        let mut types = self.seen.types.iter();
        match &path.0[..] {
            [root, field @ ..] if root == "customer" => has_text(&self.seen.customer, field),
            [root, data, field @ ..] if root == "signal" && data == "data" => {
                let own = self.types_of_rule(place);
                let is_used = |kind: &String| {
                    if own.is_empty() {
                        self.compiled.listens.contains(kind)
                    } else {
                        own.contains(kind.as_str())
                    }
                };
                types.any(|(kind, fields)| is_used(kind) && has_text(fields, field))
            }
            _ => types.any(|(kind, fields)| {
                split_fact_path(path, kind).is_some_and(|(_, field)| has_text(fields, field))
            }),
        }
    }

    /// Checks that a field of `signal.data` has been received: in the signal types of the enclosing
    /// rule or, outside a rule, in any type.
    fn check_data_field(&self, path: &[String], place: &Location) -> Option<Finding> {
        let kinds = self.types_of_rule(place);
        let fields: Vec<&Fields> = if kinds.is_empty() {
            if self.seen.incomplete || self.compiled.listens.iter().any(|k| self.is_unknown(k)) {
                return None;
            }
            self.seen.types.values().collect()
        } else {
            kinds.iter().map(|kind| self.seen.types.get(*kind)).collect::<Option<_>>()?
        };
        let (missing, similar) = unknown_prefix(path, &fields)?;
        let signal = match Vec::from_iter(kinds)[..] {
            [kind] => format!("`{kind}` signal"),
            [] => "signal".to_owned(),
            _ => "signal of this rule".to_owned(),
        };
        Some(Finding {
            message: format!("no {signal} has had `{}`", join("signal.data", &missing)),
            similar: similar.map(|path| join("signal.data", &path)),
        })
    }

    fn check_fact(&self, path: &FactPath) -> Option<Finding> {
        let mut expected = self.compiled.listens.iter().map(String::as_str);
        if self.seen.incomplete
            || expected.any(|kind| {
                !self.seen.types.contains_key(kind) && split_fact_path(path, kind).is_some()
            })
            || self.own_types.iter().any(|kind| split_fact_path(path, kind).is_some())
        {
            return None;
        }
        let mut similar = None;
        for (kind, fields) in &self.seen.types {
            if let Some((object, field)) = split_fact_path(path, kind) {
                let (_, near) = unknown_prefix(field, &[fields])?;
                similar = similar.or(near.map(|near| join(&object, &near)));
            }
        }
        Some(Finding { message: format!("no signal has provided `{path}`"), similar })
    }

    fn is_unknown(&self, kind: &str) -> bool {
        !self.seen.types.contains_key(kind) && !is_built_in(kind)
    }
}

/// Splits a fact's path into object and field, if signals of type `kind` can set it. For
/// `Books.Invoice.updated`, `Books.Invoice.Status` gives `Books.Invoice` and `Status`.
pub(crate) fn split_fact_path<'p>(
    path: &'p FactPath,
    kind: &str,
) -> Option<(String, &'p [String])> {
    let (object, _) = kind.rsplit_once('.')?;
    let mut segments = path.0.as_slice();
    for part in object.split('.') {
        let (first, rest) = segments.split_first()?;
        segments = (first == part).then_some(rest)?;
    }
    (!segments.is_empty()).then(|| (object.to_owned(), segments))
}

/// The shortest prefix of `path` that is in none of the lists, and a similar known path to suggest.
fn unknown_prefix(path: &[String], lists: &[&Fields]) -> Option<(String, Option<String>)> {
    if lists.iter().any(|fields| fields.incomplete) {
        return None;
    }
    let missing = (1..=path.len().min(MAX_FIELD_DEPTH))
        .map(|length| FactPath(path[..length].to_vec()).to_string())
        .find(|start| !lists.iter().any(|fields| fields.paths.contains(start)))?;
    let known = lists.iter().flat_map(|fields| &fields.paths);
    let similar = find_similar(&missing, known).cloned();
    Some((missing, similar))
}

/// Finds a known name of which `name` may be a typo. This is stricter than `problem::closest_name`:
/// `order.paid` may well be meant even though only `order.placed` has arrived so far.
pub(crate) fn find_similar<'n>(
    name: &str,
    known: impl Iterator<Item = &'n String>,
) -> Option<&'n String> {
    let name = name.to_lowercase();
    let most = if name.len() < 6 { 1 } else { 2 };
    known
        .filter(|other| other.len().abs_diff(name.len()) <= most)
        .map(|other| (strsim::osa_distance(&name, &other.to_lowercase()), other))
        .filter(|(distance, _)| *distance <= most)
        .min()
        .map(|(_, other)| other)
}

fn join(root: &str, path: &str) -> String {
    let dot = if path.starts_with('[') { "" } else { "." };
    format!("{root}{dot}{path}")
}
