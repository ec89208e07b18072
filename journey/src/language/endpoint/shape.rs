//! The templates that an operation's request is built from.

use crate::data::value::Value;
use crate::language::expr::{Bindings, EvalFailure, EvalSettings, Expression};
use crate::language::template::find_closing_braces;
use crate::problem::shorten;
use std::collections::BTreeMap;

/// Text with `{{ expressions }}`.
#[derive(Debug)]
pub(super) struct TextTemplate {
    pub source: String,
    pub pieces: Vec<Piece>,
}

#[derive(Debug)]
pub(super) enum Piece {
    Literal(String),
    Value(Box<Expression>),
}

/// A JSON value whose strings are templates.
#[derive(Debug)]
pub(super) enum JsonTemplate {
    Constant(Value),
    /// A string that is a single placeholder, which keeps the type of its value.
    Value(Box<Expression>),
    Text(TextTemplate),
    List(Vec<JsonTemplate>),
    Map(BTreeMap<String, JsonTemplate>),
}

/// The values that templates can read.
pub(super) struct TemplateValues<'a> {
    pub bindings: &'a Bindings<'a>,
}

/// Parses an expression that may read only `names`.
pub(super) fn parse_restricted_expression(
    source: &str,
    names: &[&str],
) -> Result<Expression, String> {
    let parsed = Expression::read(source.trim())
        .map_err(|refused| format!("`{}` {}", shorten(source), refused.message))?;
    let unknown = parsed.roots().into_iter().find(|root| !names.contains(root));
    if let Some(name) = unknown {
        let help = super::suggest_known_name(name, "available names", names.iter().copied());
        return Err(format!("`{}` is not defined; {help}", shorten(name)));
    }
    Ok(parsed)
}

impl TemplateValues<'_> {
    /// The expression's value, or `None` if it needs an optional input that the action omitted.
    pub fn eval(&self, expression: &Expression) -> Result<Option<Value>, String> {
        let is_omitted = |root: &str| self.bindings.iter().all(|(name, _)| *name != root);
        match expression.eval_with(&EvalSettings::default(), self.bindings) {
            Ok(value) => Ok(Some(value)),
            Err(EvalFailure::Unknown(_)) if expression.roots().into_iter().any(is_omitted) => {
                Ok(None)
            }
            Err(EvalFailure::Unknown(paths)) => Err(format!("{} is missing", paths.join(", "))),
            Err(EvalFailure::Error(error)) => {
                Err(format!("`{}` cannot be evaluated: {error}", shorten(&expression.source)))
            }
        }
    }
}

impl TextTemplate {
    pub fn read(source: &str, names: &[&str]) -> Result<TextTemplate, String> {
        let mut pieces = Vec::new();
        let mut rest = source;
        while let Some((literal, inner)) = rest.split_once("{{") {
            let end = find_closing_braces(inner).ok_or("`{{` has no matching `}}`")?;
            if !literal.is_empty() {
                pieces.push(Piece::Literal(literal.to_owned()));
            }
            pieces.push(Piece::Value(Box::new(parse_restricted_expression(&inner[..end], names)?)));
            rest = &inner[end + 2..];
        }
        if !rest.is_empty() {
            pieces.push(Piece::Literal(rest.to_owned()));
        }
        Ok(TextTemplate { source: source.to_owned(), pieces })
    }

    fn fill(&self, values: &TemplateValues<'_>) -> Result<Option<String>, String> {
        let mut text = String::new();
        for piece in &self.pieces {
            match piece {
                Piece::Literal(literal) => text.push_str(literal),
                Piece::Value(expression) => match values.eval(expression)? {
                    Some(value) => text.push_str(&value.to_text()),
                    None => return Ok(None),
                },
            }
        }
        Ok(Some(text))
    }
}

impl JsonTemplate {
    pub fn read(value: Value, names: &[&str]) -> Result<JsonTemplate, String> {
        Ok(match value {
            Value::String(source) => {
                let mut text = TextTemplate::read(&source, names)?;
                match (text.pieces.pop(), text.pieces.is_empty()) {
                    (Some(Piece::Value(only)), true) => JsonTemplate::Value(only),
                    (last, _) => {
                        text.pieces.extend(last);
                        JsonTemplate::Text(text)
                    }
                }
            }
            Value::List(items) => {
                let items = items.into_iter().map(|item| JsonTemplate::read(item, names));
                JsonTemplate::List(items.collect::<Result<_, _>>()?)
            }
            Value::Map(entries) => {
                let mut map = BTreeMap::new();
                for (key, value) in entries {
                    if key.contains("{{") {
                        return Err(format!(
                            "the key `{}` cannot contain an expression",
                            shorten(&key)
                        ));
                    }
                    map.insert(key, JsonTemplate::read(value, names)?);
                }
                JsonTemplate::Map(map)
            }
            constant => JsonTemplate::Constant(constant),
        })
    }

    /// Fills in the values. Entries that need an omitted input are left out, as is a list or map
    /// that loses all of its entries.
    pub fn fill(&self, values: &TemplateValues<'_>) -> Result<Option<Value>, String> {
        Ok(match self {
            JsonTemplate::Constant(value) => Some(value.clone()),
            JsonTemplate::Value(expression) => values.eval(expression)?,
            JsonTemplate::Text(text) => text.fill(values)?.map(Value::String),
            JsonTemplate::List(items) => {
                let mut list = Vec::new();
                for item in items {
                    list.extend(item.fill(values)?);
                }
                (items.is_empty() || !list.is_empty()).then_some(Value::List(list))
            }
            JsonTemplate::Map(entries) => {
                let mut map = BTreeMap::new();
                for (key, entry) in entries {
                    map.extend(entry.fill(values)?.map(|value| (key.clone(), value)));
                }
                (entries.is_empty() || !map.is_empty()).then_some(Value::Map(map))
            }
        })
    }
}
