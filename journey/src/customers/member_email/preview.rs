//! Gives the preview of an email to members an account to read.

use super::ACCOUNT_FACT;
use crate::customers::customer::Customer;
use crate::data::member_of::ACCOUNT_IDENTIFIER;
use crate::data::time::Time;
use crate::data::value::Value;
use crate::executions::execution::{Execution, Fact};
use crate::language::expr::{Scope, customer_fields};
use std::collections::BTreeMap;

const SAMPLE_ACCOUNT_NAME: &str = "Example Company";

/// Sets `account` in a copy of an execution, unless it is a member's and has the real one. A
/// customer who is an account stands for it. For anyone else it is a sample, which takes further
/// fields from their attribute `account`.
pub fn add_preview_account(execution: &mut Execution, customer: &Customer, now: Time) {
    if execution.facts.contains_key(ACCOUNT_FACT) {
        return;
    }

    let fields = if customer.owned_identifiers().any(|id| id.name == ACCOUNT_IDENTIFIER) {
        customer_fields(&Scope::for_customer(customer, now))
    } else {
        let mut sample = BTreeMap::from([
            ("id".to_owned(), Value::String("sample".to_owned())),
            ("name".to_owned(), Value::String(SAMPLE_ACCOUNT_NAME.to_owned())),
        ]);
        let attribute = customer.attributes.get(ACCOUNT_FACT);
        if let Some(Value::Map(given)) = attribute.map(|attribute| &attribute.value) {
            sample.extend(given.clone());
        }
        sample
    };
    let fact = Fact { value: Value::Map(fields), occurred: now, position: execution.next };
    execution.facts.insert(ACCOUNT_FACT.to_owned(), fact);
}
