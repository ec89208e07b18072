//! The content of one `{{ … }}`: an expression, optionally followed by fallbacks
//! (`| default: "there"`) and by `| json`.

use super::Budget;
use super::liquid::BYTES_PER_STEP;
use crate::data::value::Value;
use crate::language::expr::{EvalFailure, EvalSettings, Expression, Scope};

#[derive(Debug)]
pub(crate) struct Placeholder {
    /// The text between the braces.
    pub source: String,
    /// Whether the placeholder ends with `| json`.
    pub json: bool,
    first: Expression,
    fallbacks: Vec<Expression>,
}

impl Placeholder {
    pub fn read(source: &str) -> Result<Placeholder, String> {
        let read = |text: &str| Expression::read(text.trim()).map_err(|refused| refused.message);
        let mut parts = split_at_pipes(source);
        let json = parts.len() > 1 && parts.pop_if(|last| last.trim() == "json").is_some();
        let mut parts = parts.into_iter();
        let first = read(parts.next().unwrap_or_default())?;
        let fallbacks = parts.map(|filter| {
            match filter.split_once(':') {
            Some((name, fallback)) if name.trim() == "default" => {
                read(fallback).map_err(|why| format!("has a default that {why}"))
            }
            None if filter.trim() == "json" => {
                Err("has a filter after `json`, which must come last".to_owned())
            }
            _ => Err(
                "has an unknown filter: only `default` and `json` may follow `|`, as in `| default: \"there\"`"
                    .to_owned(),
            ),
        }
        });
        Ok(Placeholder {
            source: source.to_owned(),
            json,
            first,
            fallbacks: fallbacks.collect::<Result<_, _>>()?,
        })
    }

    /// Evaluates the placeholder for insertion into a string. With `| json`, the result is JSON
    /// text.
    pub fn eval(
        &self,
        base: &EvalSettings,
        scope: &Scope<'_>,
        budget: &Budget,
    ) -> Result<Value, EvalFailure> {
        let value = self.value(base, scope, budget)?;
        Ok(if self.json { Value::String(value.to_json()) } else { value })
    }

    /// The first value that is set and not blank, or else that of the last fallback.
    pub fn value(
        &self,
        base: &EvalSettings,
        scope: &Scope<'_>,
        budget: &Budget,
    ) -> Result<Value, EvalFailure> {
        self.first_non_blank(base, scope, budget).1
    }

    /// Like [`Placeholder::value`], but also returns how many of the expressions were evaluated.
    pub fn first_non_blank(
        &self,
        base: &EvalSettings,
        scope: &Scope<'_>,
        budget: &Budget,
    ) -> (usize, Result<Value, EvalFailure>) {
        let eval = |expression: &Expression| -> Result<Value, EvalFailure> {
            budget.spend(BYTES_PER_STEP)?;
            let (result, steps) = expression.eval_counting_steps(base, scope);
            budget.spend(steps * BYTES_PER_STEP)?;
            result
        };
        let mut current = &self.first;
        for (tried, fallback) in (1..).zip(&self.fallbacks) {
            match eval(current) {
                Ok(value) if !is_blank(&value) => return (tried, Ok(value)),
                Err(error @ EvalFailure::Error(_)) if !fails_on_null(current, base, scope) => {
                    return (tried, Err(error));
                }
                Ok(_) | Err(_) => current = fallback,
            }
        }
        (self.fallbacks.len() + 1, eval(current))
    }

    pub fn expressions(&self) -> impl Iterator<Item = &Expression> {
        std::iter::once(&self.first).chain(&self.fallbacks)
    }

    pub fn has_fallback(&self) -> bool {
        !self.fallbacks.is_empty()
    }

    pub fn into_expressions(self) -> (Expression, Vec<Expression>) {
        (self.first, self.fallbacks)
    }

    pub fn source_text(&self) -> String {
        format!("{{{{ {} }}}}", self.source)
    }
}

/// Whether the content of `{{ … }}` only names a value, like `customer.name`.
pub(super) fn is_bare_name(source: &str) -> bool {
    source.chars().all(|c| c.is_alphanumeric() || c == '.' || c == '_')
}

/// Whether a value is null, whitespace, or an empty list or map. `false` and `0` are not blank.
pub(super) fn is_blank(value: &Value) -> bool {
    match value {
        Value::Null => true,
        Value::String(text) => text.trim().is_empty(),
        Value::List(list) => list.is_empty(),
        Value::Map(map) => map.is_empty(),
        _ => false,
    }
}

/// Whether an expression failed only because an input is null, as `customer.name.trim()` does.
/// Other errors are mistakes that a fallback must not hide.
fn fails_on_null(expression: &Expression, base: &EvalSettings, scope: &Scope<'_>) -> bool {
    let mut customer = scope.customer.clone();
    customer.attributes.retain(|_, a| a.value != Value::Null);
    let mut execution = scope.execution.cloned();
    if let Some(execution) = &mut execution {
        execution.vars.retain(|_, value| *value != Value::Null);
        execution.facts.retain(|_, fact| fact.value != Value::Null);
    }
    let mut signal = scope.signal.cloned();
    if let Some(signal) = &mut signal {
        signal.data.retain(|_, value| *value != Value::Null);
    }
    let without_nulls = Scope {
        signal: signal.as_ref(),
        customer: &customer,
        execution: execution.as_ref(),
        now: scope.now,
    };
    matches!(expression.eval(base, &without_nulls), Err(EvalFailure::Unknown(_)))
}

/// Splits at each single `|` outside strings. CEL has no such operator, so no valid expression is
/// split.
fn split_at_pipes(source: &str) -> Vec<&str> {
    let bytes = source.as_bytes();
    let mut parts = Vec::new();
    let mut start = 0;
    let mut i = 0;
    let mut quote = None;
    while i < bytes.len() {
        match (quote, bytes[i]) {
            (Some(_), b'\\') => i += 1,
            (Some(open), byte) if byte == open => quote = None,
            (None, byte @ (b'"' | b'\'')) => quote = Some(byte),
            (None, b'|') if bytes.get(i + 1) == Some(&b'|') => i += 1,
            (None, b'|') => {
                parts.push(&source[start..i]);
                start = i + 1;
            }
            _ => {}
        }
        i += 1;
    }
    parts.push(&source[start..]);
    parts
}
