//! Evaluates expressions inside Liquid templates, where they can read the template's variables and
//! share its budget.

use super::eval::Evaluator;
use super::tree::{Node, Path};
use super::{Bindings, EvalFailure, EvalSettings, Expression, Scope, lookup, lower, split};
use crate::data::value::Value;
use crate::language::compiled::FactPath;
use std::borrow::Cow;

/// Liquid's built-in properties, as in `items.size`. A map key with the same name takes precedence.
pub(crate) const COMPUTED_MEMBERS: [&str; 3] = ["size", "first", "last"];

/// Resolves names inside a Liquid template, where its variables shadow the journey's data.
#[derive(Clone, Copy)]
pub(super) struct LiquidNameResolver<'a> {
    variables: &'a Bindings<'a>,
    null_is_missing: bool,
}

impl<'a> LiquidNameResolver<'a> {
    pub(super) fn resolve(
        &self,
        path: &Path,
        global: impl Fn(&Path) -> Option<Cow<'a, Value>>,
    ) -> Option<Cow<'a, Value>> {
        let below = |value, fields: &[String]| {
            fields.iter().try_fold(value, |value, name| descend(value, |value| member(value, name)))
        };
        let computed = || {
            let at =
                path.fields.iter().position(|name| COMPUTED_MEMBERS.contains(&name.as_str()))?;
            let (fields, rest) = path.fields.split_at(at);
            let segments = std::iter::once(&path.name).chain(fields);
            let parent = global(&Path {
                root: path.root,
                name: path.name.clone(),
                fields: fields.to_vec(),
                text: FactPath(segments.cloned().collect()).to_string(),
            })?;
            below(parent, rest)
        };
        let found = match self.variables.iter().find(|(name, _)| *name == path.name) {
            Some(&(_, value)) => below(Cow::Borrowed(value), &path.fields),
            None => global(path).or_else(computed),
        };
        found.filter(|value| !self.null_is_missing || **value != Value::Null)
    }
}

/// A key of a map, or a computed member of a list or text.
pub(crate) fn member<'v>(value: &'v Value, name: &str) -> Option<Cow<'v, Value>> {
    let count = |count: usize| Some(Cow::Owned(Value::Int(count as i64)));
    match (value, name) {
        (Value::Map(map), _) => map.get(name).map(Cow::Borrowed),
        (Value::List(list), "first") => list.first().map(Cow::Borrowed),
        (Value::List(list), "last") => list.last().map(Cow::Borrowed),
        (Value::List(list), "size") => count(list.len()),
        (Value::String(text), "size") => count(text.chars().count()),
        _ => None,
    }
}

/// Selects a nested value, such as a field, by calling `part`. Nothing is copied if `value` is
/// borrowed.
pub(crate) fn descend<'v>(
    value: Cow<'v, Value>,
    part: impl FnOnce(&Value) -> Option<Cow<'_, Value>>,
) -> Option<Cow<'v, Value>> {
    match value {
        Cow::Borrowed(value) => part(value),
        Cow::Owned(value) => part(&value).map(|part| Cow::Owned(part.into_owned())),
    }
}

impl Expression {
    /// Builds an expression that reads a path. `segments` must not be empty.
    pub(crate) fn from_path(segments: &[String]) -> Expression {
        let mut lowering = lower::Lowering::new();
        let node = lowering.path_node(segments.to_vec());
        Expression {
            source: node.source_name(),
            node,
            mentions: Box::new(lowering.found),
            connective: split::Connective::All,
            parts: Vec::new(),
        }
    }

    /// The value of an expression that is only a path.
    pub(crate) fn look_up<'a>(
        &self,
        base: &EvalSettings,
        scope: &Scope<'a>,
    ) -> Option<Cow<'a, Value>> {
        match &self.node {
            Node::Path(path) => lookup::resolve_path(
                scope,
                &lookup::JourneyFields::from_settings(base),
                base.rules(scope),
                path,
            ),
            _ => None,
        }
    }

    /// Removes `name` from the facts and built-in names that the expression reports, because it is
    /// a Liquid variable.
    pub(crate) fn treat_as_variable(&mut self, name: &str) {
        let is_other = |path: &FactPath| path.0.first().is_none_or(|root| root != name);
        self.mentions.facts.retain(is_other);
        self.mentions.builtins.retain(is_other);
        self.mentions.roots_alone.remove(name);
    }

    /// Whether the expression uses `+` to append data to a string whose literal parts `is_wanted`
    /// accepts, as in `"https://a.org/?q=" + vars.query`.
    pub(crate) fn appends_value(&self, is_wanted: &dyn Fn(&str) -> bool) -> bool {
        self.node.appends_value(is_wanted)
    }

    /// Like [`Expression::eval`], but also returns the number of steps taken.
    pub(crate) fn eval_counting_steps(
        &self,
        base: &EvalSettings,
        scope: &Scope<'_>,
    ) -> (Result<Value, EvalFailure>, usize) {
        let mut eval = Evaluator::new(base, scope);
        let result = eval.eval(&self.node).map(Cow::into_owned);
        (result, (base.cost - eval.budget_left) as usize)
    }

    /// Evaluates with a Liquid template's variables, and deducts the cost from `budget`. An
    /// expression that fails only because an input is null, as `customer.name.trim()` does, is
    /// unknown.
    pub(crate) fn eval_embedded(
        &self,
        base: &EvalSettings,
        scope: &Scope<'_>,
        variables: &Bindings<'_>,
        budget: &mut u64,
    ) -> Result<Value, EvalFailure> {
        let mut run = |null_is_missing| {
            let mut eval = Evaluator::new(base, scope);
            // A Liquid variable called `purchases` hides the orders, even while it has no value.
            eval.journey.reads_purchases &= self.reads_purchases();
            eval.embedded = Some(LiquidNameResolver { variables, null_is_missing });
            let result = eval.eval(&self.node).map(Cow::into_owned);
            *budget = budget.saturating_sub(base.cost - eval.budget_left);
            result
        };
        match run(false) {
            Err(error @ EvalFailure::Error(_)) => match run(true) {
                unknown @ Err(EvalFailure::Unknown(_)) => unknown,
                _ => Err(error),
            },
            result => result,
        }
    }
}
