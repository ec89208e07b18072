//! Arithmetic and comparison of values.

use super::EvalFailure;
use super::tree::Op;
use crate::data::time::{Span, Time};
use crate::data::value::Value;
use std::cmp::Ordering;

fn error(text: impl Into<String>) -> EvalFailure {
    EvalFailure::Error(text.into())
}

/// Compares two values of the same type. Integers and doubles are compared exactly.
pub(super) fn compare_values(left: &Value, right: &Value) -> Result<Ordering, EvalFailure> {
    Ok(match (left, right) {
        (Value::Int(a), Value::Int(b)) => a.cmp(b),
        // Values are never NaN, so the comparison always succeeds.
        (Value::Double(a), Value::Double(b)) => a.partial_cmp(b).unwrap_or(Ordering::Equal),
        (Value::Int(a), Value::Double(b)) => compare_int_with_double(*a, *b),
        (Value::Double(a), Value::Int(b)) => compare_int_with_double(*b, *a).reverse(),
        (Value::String(a), Value::String(b)) => a.cmp(b),
        (Value::Bytes(a), Value::Bytes(b)) => a.cmp(b),
        (Value::Bool(a), Value::Bool(b)) => a.cmp(b),
        (Value::Timestamp(a), Value::Timestamp(b)) => a.cmp(b),
        (Value::Duration(a), Value::Duration(b)) => a.cmp(b),
        (a, b) => {
            return Err(error(format!("{} cannot be compared with {}", a.kind(), b.kind())));
        }
    })
}

/// 2^63, the smallest double that is greater than every `i64`.
const FIRST_DOUBLE_ABOVE_I64: f64 = 9_223_372_036_854_775_808.0;

fn compare_int_with_double(a: i64, b: f64) -> Ordering {
    if b >= FIRST_DOUBLE_ABOVE_I64 {
        Ordering::Less
    } else if b < -FIRST_DOUBLE_ABOVE_I64 {
        Ordering::Greater
    } else {
        // The whole part of `b` fits: it lies between -2^63 and 2^63.
        a.cmp(&(b.trunc() as i64))
            .then_with(|| 0.0f64.partial_cmp(&b.fract()).unwrap_or(Ordering::Equal))
    }
}

pub(super) fn negate(value: &Value) -> Result<Value, EvalFailure> {
    match value {
        Value::Int(i) => {
            i.checked_neg().map(Value::Int).ok_or_else(|| error("a whole number became too large"))
        }
        Value::Double(d) => Ok(Value::Double(-d)),
        Value::Duration(d) => {
            d.0.checked_neg()
                .map(|d| Value::Duration(Span(d)))
                .ok_or_else(|| error("a duration became too long"))
        }
        other => Err(error(format!("`-` needs a number or a duration, found {}", other.kind()))),
    }
}

pub(super) fn arithmetic(op: Op, left: &Value, right: &Value) -> Result<Value, EvalFailure> {
    match (left, right) {
        (Value::Int(a), Value::Int(b)) => int_arithmetic(op, *a, *b),
        (Value::Double(a), Value::Double(b)) => double_arithmetic(op, *a, *b),
        // Senders mix 100 and 100.5 freely, so an integer is promoted to a double.
        (Value::Int(a), Value::Double(b)) => double_arithmetic(op, *a as f64, *b),
        (Value::Double(a), Value::Int(b)) => double_arithmetic(op, *a, *b as f64),
        (Value::String(a), Value::String(b)) if op == Op::Add => {
            Ok(Value::String(format!("{a}{b}")))
        }
        (Value::Bytes(a), Value::Bytes(b)) if op == Op::Add => {
            Ok(Value::Bytes([a.as_slice(), b].concat()))
        }
        (Value::List(a), Value::List(b)) if op == Op::Add => {
            Ok(Value::List([a.as_slice(), b].concat()))
        }
        _ => time_arithmetic(op, left, right),
    }
}

fn time_arithmetic(op: Op, left: &Value, right: &Value) -> Result<Value, EvalFailure> {
    let long = || error("a time or duration went out of range");
    match (op, left, right) {
        (Op::Add, Value::Timestamp(t), Value::Duration(d))
        | (Op::Add, Value::Duration(d), Value::Timestamp(t)) => {
            t.0.checked_add(d.0).map(|t| Value::Timestamp(Time(t))).ok_or_else(long)
        }
        (Op::Subtract, Value::Timestamp(t), Value::Duration(d)) => {
            t.0.checked_sub(d.0).map(|t| Value::Timestamp(Time(t))).ok_or_else(long)
        }
        (Op::Subtract, Value::Timestamp(a), Value::Timestamp(b)) => {
            a.0.checked_sub(b.0).map(|d| Value::Duration(Span(d))).ok_or_else(long)
        }
        (Op::Add, Value::Duration(a), Value::Duration(b)) => {
            a.0.checked_add(b.0).map(|d| Value::Duration(Span(d))).ok_or_else(long)
        }
        (Op::Subtract, Value::Duration(a), Value::Duration(b)) => {
            a.0.checked_sub(b.0).map(|d| Value::Duration(Span(d))).ok_or_else(long)
        }
        _ => Err(error(format!(
            "`{}` cannot be applied to {} and {}",
            operator_symbol(op),
            left.kind(),
            right.kind()
        ))),
    }
}

fn operator_symbol(op: Op) -> &'static str {
    match op {
        Op::Add => "+",
        Op::Subtract => "-",
        Op::Multiply => "*",
        Op::Divide => "/",
        Op::Modulo => "%",
        Op::Equal => "==",
        Op::NotEqual => "!=",
        Op::Less => "<",
        Op::LessOrEqual => "<=",
        Op::Greater => ">",
        Op::GreaterOrEqual => ">=",
        Op::In => "in",
    }
}

fn int_arithmetic(op: Op, a: i64, b: i64) -> Result<Value, EvalFailure> {
    if b == 0 && matches!(op, Op::Divide | Op::Modulo) {
        return Err(error("division by zero"));
    }
    let made = match op {
        Op::Add => a.checked_add(b),
        Op::Subtract => a.checked_sub(b),
        Op::Multiply => a.checked_mul(b),
        Op::Divide => a.checked_div(b),
        Op::Modulo => a.checked_rem(b),
        _ => None,
    };
    made.map(Value::Int).ok_or_else(|| error("a whole number became too large"))
}

fn double_arithmetic(op: Op, a: f64, b: f64) -> Result<Value, EvalFailure> {
    let made = match op {
        Op::Add => a + b,
        Op::Subtract => a - b,
        Op::Multiply => a * b,
        Op::Divide => a / b,
        _ => return Err(error("`%` needs two whole numbers")),
    };
    if made.is_finite() {
        Ok(Value::Double(made))
    } else if b == 0.0 {
        Err(error("division by zero"))
    } else {
        Err(error("a number became too large"))
    }
}
