//! Traces what a template or expression reads back to the signals that supply it, and finds the
//! fields that those signals never had.
//!
//! The trace follows an email's `with`, variables and facts, as long as they only copy a value.
//! Where the signal catalogue cannot tell, nothing is reported.

use crate::data::value::Value;
use crate::language::compiled::{Action, Body, CompiledJourney, FactPath};
use crate::language::expr::embedded::COMPUTED_MEMBERS;
use crate::language::expr::is_fact_root;
use crate::language::lint::flow::signal_types_before;
use crate::language::lint::seen::{find_similar, split_fact_path};
use crate::language::reads::{FieldRead, Step};
use crate::language::seen::{
    ANY_ITEM, Fields, MAX_FIELD_DEPTH, MAX_ITEM_FIELD_DEPTH, SeenNames, child_path, is_built_in,
};
use crate::language::template::Template;
use crate::problem::shorten;
use std::collections::BTreeSet;

/// The most fields that are reported for one email.
const MAX_REPORTED_FIELDS: usize = 20;
/// The most fields that the advice lists as alternatives.
const MAX_SUGGESTED_FIELDS: usize = 12;

/// A field that is read, but that no signal has had.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct UnreceivedField {
    /// Names the signal types and the field, as in "no `a.b` signal has had `lines[].name`".
    pub message: String,
    /// How the author wrote it, such as `item.name`.
    pub source: String,
    pub help: String,
    /// Whether the journey spells out the field's whole path, outside any list. Lint checks such
    /// names where they are written.
    pub(crate) is_named_in_journey: bool,
}

impl UnreceivedField {
    /// The warning, without its advice. `reader` is its subject, such as "template `cart`".
    pub fn describe(&self, reader: &str) -> String {
        format!("{reader} reads `{}`, but {}", shorten(&self.source), self.message)
    }
}

impl SeenNames {
    /// The unreceived fields in the parts of a saved template, when this action sends it. Without
    /// an action, it may be sent anywhere in the journey.
    pub fn unreceived_fields<'t>(
        &self,
        journey: &CompiledJourney,
        action: Option<&Action>,
        parts: impl IntoIterator<Item = &'t Template>,
    ) -> Vec<UnreceivedField> {
        let tracer = FieldTracer::new(self, journey, action);
        let mut found: Vec<UnreceivedField> = Vec::new();
        for read in parts.into_iter().flat_map(Template::field_reads) {
            // A saved template is rendered later, without a signal, and has its own warning for that.
            let reads_signal = read.path.first().and_then(Step::name) == Some("signal");
            if !reads_signal
                && found.len() < MAX_REPORTED_FIELDS
                && let Some(field) = tracer.check(&read, &BTreeSet::new())
                && found.iter().all(|known| known.message != field.message)
            {
                found.push(field);
            }
        }
        found
    }
}

pub(crate) struct FieldTracer<'a> {
    seen: &'a SeenNames,
    journey: &'a CompiledJourney,
    with: Option<&'a Body>,
    /// The signal types on the way to the reader.
    earlier_types: BTreeSet<&'a str>,
}

/// Where a value comes from.
struct Origin<'a> {
    types: BTreeSet<&'a str>,
    /// The path below `signal.data`.
    path: Vec<Step>,
    /// The number of leading steps that the journey spells out as a field's name.
    named_steps: usize,
}

/// The first field of a path that a signal type has never had.
struct Gap {
    /// Its position in the path.
    step: usize,
    parent: String,
    path: String,
}

impl<'a> FieldTracer<'a> {
    pub(crate) fn new(
        seen: &'a SeenNames,
        journey: &'a CompiledJourney,
        action: Option<&'a Action>,
    ) -> FieldTracer<'a> {
        let earlier_types = signal_types_before(journey, action).into_iter().flatten().collect();
        FieldTracer { seen, journey, with: action.and_then(Action::with), earlier_types }
    }

    /// `rule_types` are the types that `signal` can have, if the reader is part of a rule.
    pub(crate) fn check(
        &self,
        read: &FieldRead,
        rule_types: &BTreeSet<&'a str>,
    ) -> Option<UnreceivedField> {
        let path = self.through_with(&read.path)?;
        if let Some(dropped) = self.check_built_list(read, &path) {
            return Some(dropped);
        }
        let origin = self.origin_of(&path, rule_types)?;

        // Of several types, the one that comes closest to having the field is the one meant.
        let mut closest: Option<(Gap, &Fields)> = None;
        for kind in &origin.types {
            let fields = self.seen.types.get(*kind)?;
            let gap = first_gap(&origin.path, fields)?;
            if closest.as_ref().is_none_or(|(known, _)| gap.step > known.step) {
                closest = Some((gap, fields));
            }
        }
        let (gap, fields) = closest?;

        let types = Vec::from_iter(origin.types.iter().map(|kind| format!("`{kind}`")));
        Some(UnreceivedField {
            message: format!("no {} signal has had `{}`", types.join(" or "), gap.path),
            source: read.source.clone(),
            help: advice(&gap, fields),
            is_named_in_journey: gap.step < origin.named_steps,
        })
    }

    /// Finds a field that is not among those that a variable keeps of each item.
    fn check_built_list(&self, read: &FieldRead, path: &[Step]) -> Option<UnreceivedField> {
        let (name, [Step::Item, Step::Field(field), ..]) = split_variable(path)? else {
            return None;
        };
        let variable = self.journey.variables.iter().find(|variable| variable.name == name)?;
        let kept = variable.from.as_ref()?.built_item_fields()?;
        let is_missing = !kept.contains(&field.as_str()) && field != "size";
        is_missing.then(|| UnreceivedField {
            message: format!("the items of `vars.{name}` have no `{field}`"),
            source: read.source.clone(),
            help: format!("the journey keeps only `{}`", kept.join("`, `")),
            is_named_in_journey: false,
        })
    }

    /// Replaces a variable that the action's `with` overrides; `None` if that value is computed.
    fn through_with(&self, path: &[Step]) -> Option<Vec<Step>> {
        let (Some(with), Some((name, rest))) = (self.with, split_variable(path)) else {
            return Some(path.to_vec());
        };
        let is_passed = match with {
            Body::Map(keys) => match keys.get(name) {
                Some(Body::Text(passed)) => {
                    return Some([&passed.copied_path()?[..], rest].concat());
                }
                other => other.is_some(),
            },
            Body::Plain(Value::Map(keys)) => keys.contains_key(name),
            // A computed map may have any key.
            _ => true,
        };
        (!is_passed).then(|| path.to_vec())
    }

    fn origin_of(&self, path: &[Step], rule_types: &BTreeSet<&'a str>) -> Option<Origin<'a>> {
        let Some((name, rest)) = split_variable(path) else {
            return self.direct_origin(path, &[], rule_types);
        };
        let variable = self.journey.variables.iter().find(|variable| variable.name == name)?;
        let from = variable.from.as_ref()?.copied_path()?;
        self.direct_origin(&from, rest, &variable.on.iter().map(String::as_str).collect())
    }

    /// The origin of `rest` within a field of `signal.data` or a fact, whose path is `written`.
    fn direct_origin(
        &self,
        written: &[Step],
        rest: &[Step],
        known_types: &BTreeSet<&'a str>,
    ) -> Option<Origin<'a>> {
        let names = FactPath(written.iter().map_while(Step::name).map(str::to_owned).collect());
        let (types, skipped) = match &names.0[..] {
            [root, data, ..] if root == "signal" && data == "data" => (known_types.clone(), 2),
            [root, ..] if is_fact_root(root) => self.types_that_set_fact(&names)?,
            _ => return None,
        };

        let path = [&written[skipped..], rest].concat();
        let types =
            if types.is_empty() { self.likely_types(path.first()?.name()?)? } else { types };
        Some(Origin { types, path, named_steps: names.0.len() - skipped })
    }

    /// The signal types that set a fact, and the number of its segments that name their object.
    fn types_that_set_fact(&self, fact: &FactPath) -> Option<(BTreeSet<&'a str>, usize)> {
        let all = self.seen.types.keys().chain(&self.journey.listens).map(String::as_str);
        let types = BTreeSet::from_iter(all.filter(|kind| split_fact_path(fact, kind).is_some()));
        let lengths = BTreeSet::from_iter(types.iter().map(|kind| kind.matches('.').count()));
        let length = *lengths.first().filter(|_| lengths.len() == 1)?;
        Some((types, length))
    }

    /// The types that supply a top-level field, where the journey does not say: those on the way to
    /// the reader that have it, or else any that have it.
    fn likely_types(&self, field: &str) -> Option<BTreeSet<&'a str>> {
        let field = child_path("", field);
        let having = self.seen.types.iter().filter(|(_, fields)| fields.paths.contains(&field));
        let having = BTreeSet::from_iter(having.map(|(kind, _)| kind.as_str()));
        let on_the_way = &having & &self.earlier_types;
        if !having.is_empty() {
            return Some(if on_the_way.is_empty() { having } else { on_the_way });
        }

        // No signal has had it, but a type that has yet to arrive might.
        let mut types = self.earlier_types.clone();
        types.retain(|kind| !is_built_in(kind));
        (!self.seen.incomplete).then_some(types)
    }
}

/// Splits `vars.NAME…` into the name and the rest.
fn split_variable(path: &[Step]) -> Option<(&str, &[Step])> {
    match path {
        [Step::Field(root), Step::Field(name), rest @ ..] if root == "vars" => {
            Some((name.as_str(), rest))
        }
        _ => None,
    }
}

/// `None` if the signal type has had the whole path, or the catalogue cannot tell.
fn first_gap(path: &[Step], fields: &Fields) -> Option<Gap> {
    if fields.incomplete {
        return None;
    }

    let mut parent = String::new();
    let mut depth = 0;
    let mut is_in_list = false;
    for (step, next) in path.iter().enumerate() {
        if let Step::Field(name) = next {
            let path = child_path(&parent, name);
            if fields.paths.contains(&path) || fields.item_paths.contains(&path) {
                parent = path;
                depth += 1;
                continue;
            }
            if parent.is_empty() || !COMPUTED_MEMBERS.contains(&name.as_str()) {
                let recorded = if is_in_list { MAX_ITEM_FIELD_DEPTH } else { MAX_FIELD_DEPTH };
                return (depth < recorded).then_some(Gap { step, parent, path });
            }
            if name == "size" {
                return None;
            }
        }

        // Nothing is known about the items of a list that has always been empty.
        parent.push_str(ANY_ITEM);
        is_in_list = true;
        if !fields.item_paths.iter().any(|path| path.starts_with(&parent)) {
            return None;
        }
    }
    None
}

fn advice(gap: &Gap, fields: &Fields) -> String {
    let own_name = |path: &str| {
        let rest = path.strip_prefix(&gap.parent)?;
        let rest = if gap.parent.is_empty() || rest.starts_with('[') {
            rest
        } else {
            rest.strip_prefix('.')?
        };
        let [name] = <[String; 1]>::try_from(rest.parse::<FactPath>().ok()?.0).ok()?;
        Some(name)
    };
    let all = fields.paths.iter().chain(&fields.item_paths);
    let siblings = Vec::from_iter(all.filter_map(|path| own_name(path)));

    let missing = own_name(&gap.path).unwrap_or_default();
    if let Some(similar) = find_similar(&missing, siblings.iter()) {
        return format!("did you mean `{similar}`?");
    }
    if siblings.is_empty() || siblings.len() > MAX_SUGGESTED_FIELDS {
        return "choose a field from the signal catalogue, or ignore this if it has not been sent yet"
            .to_owned();
    }
    format!("the fields there are `{}`", siblings.join("`, `"))
}
