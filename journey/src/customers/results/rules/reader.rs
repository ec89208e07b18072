//! Evaluates a signal's meanings, and combines them into one report.

use super::{CompiledMeaning, OrderFields, Role};
use crate::customers::customer::Customer;
use crate::customers::results::{OrderReport, OrderState, to_millionths};
use crate::data::reading::{ParsingRules, coerce_to_number, parse_boolean};
use crate::data::signal::{Identifier, Signal};
use crate::data::time::Time;
use crate::data::value::Value;
use crate::language::expr::{EvalFailure, EvalSettings, Expression, Scope};
use std::sync::Arc;

/// A record keeps these texts, so longer ones are not accepted.
const MAX_ID_BYTES: usize = 256;
const MAX_CURRENCY_BYTES: usize = 16;
/// The running total of a refund that names no amount.
const WHOLE_ORDER: i64 = i64::MAX;

type Field = Option<Arc<Expression>>;
type Fields = OrderFields<Arc<Expression>>;

pub(super) struct SignalReader<'a> {
    settings: &'a EvalSettings,
    signal: &'a Signal,
    /// The signal's event time.
    at: Time,
    /// Meanings read only the signal, but every scope has a customer.
    nobody: Customer,
}

impl<'a> SignalReader<'a> {
    pub fn new(settings: &'a EvalSettings, signal: &'a Signal, at: Time) -> SignalReader<'a> {
        let nobody = Customer::new(Identifier { name: String::new(), value: String::new() });
        SignalReader { settings, signal, at, nobody }
    }

    /// The first meaning that applies names the order. Later ones add what it left open.
    pub fn read(&self, meanings: &[CompiledMeaning]) -> Option<OrderReport> {
        let mut found: Option<OrderReport> = None;
        for CompiledMeaning { role, fields, .. } in meanings {
            if fields.condition.is_some() && self.flag(&fields.condition) != Some(true) {
                continue;
            }
            let Some(key) = self.key(*role, fields) else { continue };
            let report = found.get_or_insert_with(|| OrderReport::new(key.clone(), self.at));
            if report.key != key {
                continue;
            }

            self.add_values(report, fields);
            match role {
                Role::Update => {}
                Role::Purchase => {
                    report.is_purchase = true;
                    report.placed_at.get_or_insert(self.at);
                    report.state.get_or_insert(OrderState::Paid);
                }
                Role::Cancellation => report.state = Some(OrderState::Cancelled),
                Role::Refund => self.add_refund(report, fields),
            }
        }
        found
    }

    fn key(&self, role: Role, fields: &Fields) -> Option<String> {
        let of_its_own = || (role == Role::Purchase).then(|| self.signal_identity());
        self.id(&fields.key).or_else(of_its_own)
    }

    /// Stands in for the ID of an order or a refund that has none.
    fn signal_identity(&self) -> String {
        format!("{}/{}", self.signal.source, self.signal.id)
    }

    fn add_values(&self, report: &mut OrderReport, fields: &Fields) {
        report.alias = report.alias.take().or_else(|| self.id(&fields.alias));
        report.placed_at = report.placed_at.or_else(|| self.time(&fields.placed_at));
        report.total = report.total.or_else(|| self.amount(&fields.total));
        report.currency = report.currency.take().or_else(|| self.currency(fields));
        report.state = report.state.or_else(|| self.state(fields));
        report.is_recurring = report.is_recurring || self.flag(&fields.recurring) == Some(true);
        report.is_test = report.is_test || self.flag(&fields.test) == Some(true);

        // Some applications report refunds as negative amounts.
        let refunded = self.amount(&fields.refunded_total).map(i64::saturating_abs);
        report.refunded_total = report.refunded_total.max(refunded);
    }

    fn add_refund(&self, report: &mut OrderReport, fields: &Fields) {
        if let Some(amount) = self.amount(&fields.refund_amount) {
            let id = self.id(&fields.refund).unwrap_or_else(|| self.signal_identity());
            report.refunds.push((id, amount.saturating_abs()));
            return;
        }

        // An amount that cannot be read is no reason to assume the worst.
        let is_absent = |field: &Field| matches!(self.evaluate(field.as_deref()), Ok(None));
        if is_absent(&fields.refund_amount) && is_absent(&fields.refunded_total) {
            report.refunded_total = Some(WHOLE_ORDER);
        }
    }

    fn state(&self, fields: &Fields) -> Option<OrderState> {
        if self.flag(&fields.cancelled) == Some(true) {
            return Some(OrderState::Cancelled);
        }
        Some(if self.flag(&fields.paid)? { OrderState::Paid } else { OrderState::Unpaid })
    }

    /// An expression's value, unless that is missing, null or blank.
    fn evaluate(&self, expression: Option<&Expression>) -> Result<Option<Value>, String> {
        let Some(expression) = expression else { return Ok(None) };
        let scope =
            Scope { signal: Some(self.signal), ..Scope::for_customer(&self.nobody, self.at) };
        match expression.eval(self.settings, &scope) {
            Ok(Value::Null) | Err(EvalFailure::Unknown(_)) => Ok(None),
            Ok(Value::String(text)) if text.trim().is_empty() => Ok(None),
            Ok(value) => Ok(Some(value)),
            Err(EvalFailure::Error(why)) => Err(why),
        }
    }

    fn value(&self, field: &Field) -> Option<Value> {
        self.evaluate(field.as_deref()).ok()?
    }

    fn flag(&self, field: &Field) -> Option<bool> {
        match self.value(field)? {
            Value::Bool(truth) => Some(truth),
            Value::String(text) => parse_boolean(&text),
            _ => None,
        }
    }

    /// An ID as text, so that `1001` and `"1001"` are the same.
    fn id(&self, field: &Field) -> Option<String> {
        let text = self.value(field)?.to_text();
        Some(text.trim()).filter(|id| id.len() <= MAX_ID_BYTES).map(str::to_owned)
    }

    /// An order cannot be later than a signal about it, whatever the sender's clock says.
    fn time(&self, field: &Field) -> Option<Time> {
        let time =
            ParsingRules::Current.parse_time(&self.value(field)?, &self.settings.zone).ok()?;
        (time > Time(0)).then_some(time.min(self.at))
    }

    /// A number, or the sum of a list of numbers, in millionths.
    fn amount(&self, field: &Field) -> Option<i64> {
        let value = self.value(field)?;
        let parts = match &value {
            Value::List(parts) => parts.as_slice(),
            single => std::slice::from_ref(single),
        };
        parts.iter().try_fold(0_i64, |sum, part| sum.checked_add(millionths_of(part)?))
    }

    fn currency(&self, fields: &Fields) -> Option<String> {
        let named = fields.currency.iter().find_map(|one| self.evaluate(Some(one)).ok()?)?;
        Some(named.to_text().trim().to_uppercase()).filter(|code| code.len() <= MAX_CURRENCY_BYTES)
    }
}

fn millionths_of(value: &Value) -> Option<i64> {
    match coerce_to_number(value)? {
        Value::Int(units) => to_millionths(units as f64),
        Value::Double(units) => to_millionths(units),
        _ => None,
    }
}
