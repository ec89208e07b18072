//! Parses and evaluates conditions. A missing value is `nil`, and only `nil` and `false` are false.

use super::operand::OperandParser;
use super::render::Renderer;
use super::tree::Operand;
use super::{scan, values};
use crate::data::value::Value;
use crate::language::template::placeholder::is_blank;

const COMPARISONS: [&str; 8] = ["==", "!=", "<>", "<=", ">=", "<", ">", "contains"];

#[derive(Debug)]
pub(super) enum Condition {
    Value(Operand),
    Compare(Operand, &'static str, Operand),
    Not(Box<Condition>),
    /// Conditions joined by `and` or `or`, which associate to the right as in Liquid. Each is
    /// paired with the result that short-circuits the chain: `true` before `or`, and `false` before
    /// `and`.
    Chain(Vec<(Condition, bool)>),
}

impl OperandParser<'_> {
    pub fn parse_condition(&mut self, text: &str) -> Result<Condition, String> {
        if scan::split_at_separator(text, &["and", "or"]).is_some()
            && scan::split_at_separator(text, &["&&", "||"]).is_some()
        {
            return Err(
                "mixes `and` or `or` with `&&` or `||`, which group differently; use one kind"
                    .to_owned(),
            );
        }
        let first = self.expressions.len();
        let condition = self.parse_chain(text, &["and", "or"], Self::parse_alternatives)?;
        self.tested.extend(first..self.expressions.len());
        Ok(condition)
    }

    fn parse_alternatives(&mut self, text: &str) -> Result<Condition, String> {
        // `a ? b : c` binds more loosely than any operator here.
        if scan::split_at_separator(text, &[":"]).is_some() {
            return self.parse_operand(text).map(Condition::Value);
        }
        self.parse_chain(text, &["||"], |this, text| {
            this.parse_chain(text, &["&&"], Self::parse_comparison)
        })
    }

    fn parse_chain(
        &mut self,
        mut text: &str,
        joints: &[&'static str],
        part: fn(&mut Self, &str) -> Result<Condition, String>,
    ) -> Result<Condition, String> {
        let mut links = Vec::new();
        while let Some((first, joint, rest)) = scan::split_at_separator(text, joints) {
            links.push((part(self, first)?, matches!(joint, "or" | "||")));
            text = rest;
        }
        let last = part(self, text)?;
        if links.is_empty() {
            return Ok(last);
        }
        links.push((last, true));
        Ok(Condition::Chain(links))
    }

    fn parse_comparison(&mut self, text: &str) -> Result<Condition, String> {
        if let Some((left, operator, right)) = scan::split_at_separator(text, &COMPARISONS)
            && !(left.is_empty() && operator == "contains")
        {
            if scan::split_at_separator(right, &COMPARISONS).is_some() {
                return Err("has two comparisons in a row; join them with `and`".to_owned());
            }
            return Ok(Condition::Compare(
                self.parse_operand(left)?,
                operator,
                self.parse_operand(right)?,
            ));
        }
        if let Some(negated) = text.strip_prefix('!') {
            return Ok(Condition::Not(Box::new(
                self.parse_nested(|this| this.parse_comparison(negated.trim()))?,
            )));
        }
        match scan::split_bracketed(text, '(', ')') {
            Some((inner, "")) if scan::split_at_separator(inner, &["and", "or"]).is_some() => {
                Err("groups `and` or `or` in parentheses, which Liquid ignores; nest two `if` tags, or use `&&` and `||`".to_owned())
            }
            Some((inner, "")) if scan::split_at_separator(inner, &[".."]).is_none() => self.parse_nested(|this| this.parse_alternatives(inner)),
            _ => self.parse_operand(text).map(Condition::Value),
        }
    }
}

impl Renderer<'_> {
    pub fn holds(&mut self, condition: &Condition) -> Result<bool, String> {
        match condition {
            Condition::Value(operand) => Ok(values::is_truthy(&self.eval_for_condition(operand)?)),
            Condition::Compare(left, operator, right) => self.compare(left, operator, right),
            Condition::Not(condition) => Ok(!self.holds(condition)?),
            Condition::Chain(links) => {
                for (condition, decisive) in links {
                    if self.holds(condition)? == *decisive {
                        return Ok(*decisive);
                    }
                }
                Ok(false)
            }
        }
    }

    fn eval_for_condition(&mut self, operand: &Operand) -> Result<Value, String> {
        let datum = self.eval_operand(operand)?;
        let read = datum.origin.read.iter();
        self.signal_tests
            .extend(read.filter(|at| self.program.expressions[**at].reads_builtin("signal")));
        Ok(datum.value)
    }

    pub fn compare(
        &mut self,
        left: &Operand,
        operator: &str,
        right: &Operand,
    ) -> Result<bool, String> {
        use Operand::{Blank, Empty};
        let a = self.eval_for_condition(left)?;
        let b = self.eval_for_condition(right)?;

        let keyword = match ((left, &a), (right, &b)) {
            ((Blank | Empty, _), (Blank | Empty, _)) => Some(false),
            ((Blank, _), (_, value)) | ((_, value), (Blank, _)) => {
                Some(is_blank(value) || !values::is_truthy(value))
            }
            ((Empty, _), (_, value)) | ((_, value), (Empty, _)) => {
                Some(values::size(value) == Some(0))
            }
            _ => None,
        };
        let is_unordered = |value: &Value| {
            matches!(value, Value::Null | Value::Bool(_) | Value::List(_) | Value::Map(_))
        };

        Ok(match operator {
            "==" | "!=" | "<>" => keyword.unwrap_or_else(|| a.same(&b)) == (operator == "=="),
            "contains" => values::is_truthy(&b) && contains(&a, &b),
            _ if keyword.is_some() || is_unordered(&a) || is_unordered(&b) => false,
            _ => match values::order(&a, &b) {
                Some(std::cmp::Ordering::Less) => operator.starts_with('<'),
                Some(std::cmp::Ordering::Greater) => operator.starts_with('>'),
                Some(std::cmp::Ordering::Equal) => operator.ends_with('='),
                None => {
                    return Err(format!(
                        "`{operator}` cannot compare {} with {}; convert text with `double(…)` or `timestamp(…)`",
                        a.kind(),
                        b.kind()
                    ));
                }
            },
        })
    }
}

fn contains(whole: &Value, part: &Value) -> bool {
    match (whole, part) {
        (Value::String(text), _) => text.contains(&*values::to_liquid_text(part)),
        (Value::List(list), _) => list.iter().any(|item| item.same(part)),
        (Value::Map(map), Value::String(key)) => map.contains_key(key),
        _ => false,
    }
}
