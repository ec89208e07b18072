//! The templates that an operation's request is built from.

use crate::data::value::Value;
use crate::language::expr::{Base, Bindings, Expression, Miss};
use crate::language::template::closing;
use crate::problem::short;
use std::collections::BTreeMap;

/// Text with `{{ expressions }}`.
#[derive(Debug)]
pub(super) struct Text {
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
pub(super) enum Shape {
    Constant(Value),
    /// A string that is a single placeholder, which keeps the type of its value.
    Value(Box<Expression>),
    Text(Text),
    List(Vec<Shape>),
    Map(BTreeMap<String, Shape>),
}

/// The values that templates can read.
pub(super) struct Values<'a> {
    pub bindings: &'a Bindings<'a>,
}

/// Parses an expression that may read only `names`.
pub(super) fn expression(source: &str, names: &[&str]) -> Result<Expression, String> {
    let parsed = Expression::read(source.trim())
        .map_err(|refused| format!("`{}` {}", short(source), refused.message))?;
    let unknown = parsed.roots().into_iter().find(|root| !names.contains(root));
    if let Some(name) = unknown {
        let help = super::suggest(name, "available names", names.iter().copied());
        return Err(format!("`{}` is not defined; {help}", short(name)));
    }
    Ok(parsed)
}

impl Values<'_> {
    /// The expression's value, or `None` if it needs an optional input that the action omitted.
    pub fn eval(&self, expression: &Expression) -> Result<Option<Value>, String> {
        let is_omitted = |root: &str| self.bindings.iter().all(|(name, _)| *name != root);
        match expression.eval_with(&Base::default(), self.bindings) {
            Ok(value) => Ok(Some(value)),
            Err(Miss::Unknown(_)) if expression.roots().into_iter().any(is_omitted) => Ok(None),
            Err(Miss::Unknown(paths)) => Err(format!("{} is missing", paths.join(", "))),
            Err(Miss::Error(error)) => {
                Err(format!("`{}` cannot be evaluated: {error}", short(&expression.source)))
            }
        }
    }
}

impl Text {
    pub fn read(source: &str, names: &[&str]) -> Result<Text, String> {
        let mut pieces = Vec::new();
        let mut rest = source;
        while let Some((literal, inner)) = rest.split_once("{{") {
            let end = closing(inner).ok_or("`{{` has no matching `}}`")?;
            if !literal.is_empty() {
                pieces.push(Piece::Literal(literal.to_owned()));
            }
            pieces.push(Piece::Value(Box::new(expression(&inner[..end], names)?)));
            rest = &inner[end + 2..];
        }
        if !rest.is_empty() {
            pieces.push(Piece::Literal(rest.to_owned()));
        }
        Ok(Text { source: source.to_owned(), pieces })
    }

    fn fill(&self, values: &Values<'_>) -> Result<Option<String>, String> {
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

impl Shape {
    pub fn read(value: Value, names: &[&str]) -> Result<Shape, String> {
        Ok(match value {
            Value::String(source) => {
                let mut text = Text::read(&source, names)?;
                match (text.pieces.pop(), text.pieces.is_empty()) {
                    (Some(Piece::Value(only)), true) => Shape::Value(only),
                    (last, _) => {
                        text.pieces.extend(last);
                        Shape::Text(text)
                    }
                }
            }
            Value::List(items) => {
                let items = items.into_iter().map(|item| Shape::read(item, names));
                Shape::List(items.collect::<Result<_, _>>()?)
            }
            Value::Map(entries) => {
                let mut map = BTreeMap::new();
                for (key, value) in entries {
                    if key.contains("{{") {
                        return Err(format!(
                            "the key `{}` cannot contain an expression",
                            short(&key)
                        ));
                    }
                    map.insert(key, Shape::read(value, names)?);
                }
                Shape::Map(map)
            }
            constant => Shape::Constant(constant),
        })
    }

    /// Fills in the values. Entries that need an omitted input are left out, as is a list or map
    /// that loses all of its entries.
    pub fn fill(&self, values: &Values<'_>) -> Result<Option<Value>, String> {
        Ok(match self {
            Shape::Constant(value) => Some(value.clone()),
            Shape::Value(expression) => values.eval(expression)?,
            Shape::Text(text) => text.fill(values)?.map(Value::String),
            Shape::List(items) => {
                let mut list = Vec::new();
                for item in items {
                    list.extend(item.fill(values)?);
                }
                (items.is_empty() || !list.is_empty()).then_some(Value::List(list))
            }
            Shape::Map(entries) => {
                let mut map = BTreeMap::new();
                for (key, entry) in entries {
                    map.extend(entry.fill(values)?.map(|value| (key.clone(), value)));
                }
                (entries.is_empty() || !map.is_empty()).then_some(Value::Map(map))
            }
        })
    }
}
