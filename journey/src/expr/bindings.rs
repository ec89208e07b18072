//! Evaluates expressions outside journeys, against named values such as the `body` and `headers` of a request.

use super::eval::Eval;
use super::{Base, Expression, Miss, Scope};
use crate::customer::Customer;
use crate::signal::Identifier;
use crate::time::Time;
use crate::value::Value;
use std::collections::BTreeSet;

/// The values that an expression can read, by name.
pub type Bindings<'a> = [(&'a str, &'a Value)];

impl Expression {
    /// Evaluates the expression with `bindings` in place of a journey's signal, customer and facts. Any other name is
    /// unknown, including `now`.
    ///
    /// # Errors
    /// As [`Expression::eval`].
    pub fn eval_with(&self, base: &Base, bindings: &Bindings<'_>) -> Result<Value, Miss> {
        let nobody = Customer::new(Identifier {
            name: String::new(),
            value: String::new(),
        });
        let scope = Scope {
            signal: None,
            customer: &nobody,
            execution: None,
            now: Time(0),
        };
        let mut eval = Eval::new(base, &scope).bound(bindings);
        eval.eval(&self.node).map(|value| value.into_owned())
    }

    /// The top-level names that the expression reads, such as `body` in `body.id`.
    pub fn roots(&self) -> BTreeSet<&str> {
        let paths = self.found.facts.iter().chain(&self.found.builtins);
        let roots = paths.filter_map(|path| path.0.first());
        let happened = (!self.found.happened.is_empty()).then_some("happened");
        let roots = roots.chain(&self.found.roots_alone).map(String::as_str);
        let audiences = (!self.found.audiences.is_empty()).then_some("in_audience");
        roots.chain(happened).chain(audiences).collect()
    }
}
