//! A hook document's `member_of`, which says which accounts an event's customer belongs to.

use super::definition::{DocumentValue, FallbackExpressions, ITEM_VARIABLE};
use super::evaluate::{into_list, scalar_text};
use super::reader::Evaluator;
use crate::memberships::parse_membership;
use sojourn_journey::data::value::Value;
use sojourn_journey::language::expr::Expression;
use sojourn_journey::limits::MAX_ACCOUNTS_PER_PERSON;
use sojourn_proto::v1;
use std::collections::BTreeMap;

const KEY: &str = "member_of";
/// The fields of one membership.
const FIELDS: [&str; 3] = ["account_id", "role", "left"];

#[derive(Debug)]
pub(super) enum MembershipRule {
    /// One membership, with expressions for its fields.
    Fields(Vec<(String, FallbackExpressions)>),
    /// An expression that yields a membership or a list of them.
    Computed(Expression),
}

pub(super) fn parse_rules(entry: &DocumentValue<'_>) -> Result<Vec<MembershipRule>, String> {
    entry.list().iter().map(parse_rule).collect()
}

fn parse_rule(rule: &DocumentValue<'_>) -> Result<MembershipRule, String> {
    if !rule.is_map() {
        return rule.parse_expression(Some(ITEM_VARIABLE)).map(MembershipRule::Computed);
    }
    rule.check_keys(&FIELDS)?;
    rule.required("account_id")?;
    rule.named_expressions(FIELDS.len()).map(MembershipRule::Fields)
}

/// The memberships of one event. If several name the same account, the first one counts.
pub(super) fn evaluate_rules(
    rules: &[MembershipRule],
    reader: &Evaluator<'_>,
) -> Result<Vec<v1::MemberOf>, String> {
    let mut entries: Vec<v1::MemberOf> = Vec::new();
    for rule in rules {
        let value = match rule {
            MembershipRule::Fields(fields) => Some(Value::Map(reader.eval_map(KEY, fields)?)),
            MembershipRule::Computed(expression) => {
                reader.first_value(KEY, std::slice::from_ref(expression))?
            }
        };

        for value in value.map(into_list).unwrap_or_default() {
            let Some(entry) = to_membership(&value)? else { continue };
            if entries.iter().all(|earlier| earlier.account_id != entry.account_id) {
                entries.push(entry);
            }
            if entries.len() > MAX_ACCOUNTS_PER_PERSON {
                return Err(format!("{KEY}: expected at most {MAX_ACCOUNTS_PER_PERSON} accounts"));
            }
        }
    }
    Ok(entries)
}

fn to_membership(value: &Value) -> Result<Option<v1::MemberOf>, String> {
    let Value::Map(fields) = value else {
        return Err(format!("{KEY}: expected a map with `account_id`, found {}", value.kind()));
    };
    if let Some(name) = fields.keys().find(|name| !FIELDS.contains(&name.as_str())) {
        return Err(format!("{KEY}: unknown field `{name}`; expected {}", FIELDS.join(", ")));
    }

    let left = match fields.get("left") {
        None | Some(Value::Null) => false,
        Some(Value::Bool(left)) => *left,
        Some(other) => {
            return Err(format!("{KEY}.left: expected true or false, found {}", other.kind()));
        }
    };
    parse_membership(&field_text(fields, "account_id")?, &field_text(fields, "role")?, left)
        .map_err(|why| format!("{KEY}: {why}"))
}

fn field_text(fields: &BTreeMap<String, Value>, name: &str) -> Result<String, String> {
    match fields.get(name) {
        None | Some(Value::Null) => Ok(String::new()),
        Some(value) => scalar_text(&format!("{KEY}.{name}"), value),
    }
}
