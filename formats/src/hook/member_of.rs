//! A hook document's `member_of`, which says which accounts an event's customer belongs to.

use super::definition::{DocumentValue, FallbackExpressions, ITEM_VARIABLE};
use super::evaluate::into_list;
use super::reader::Evaluator;
use crate::memberships::parse_membership;
use sojourn_journey::language::expr::Expression;
use sojourn_journey::limits::MAX_ACCOUNTS_PER_PERSON;
use sojourn_proto::v1;

#[derive(Debug)]
pub(super) struct MembershipRule {
    /// If present, a list whose elements each become `item` for the other expressions.
    each: FallbackExpressions,
    account_id: FallbackExpressions,
    role: FallbackExpressions,
    left: Option<Expression>,
}

pub(super) fn parse_rules(entry: &DocumentValue<'_>) -> Result<Vec<MembershipRule>, String> {
    entry.list().iter().map(MembershipRule::parse).collect()
}

/// The memberships of one event. If several name the same account, the first one counts.
pub(super) fn evaluate_rules(
    rules: &[MembershipRule],
    reader: &Evaluator<'_>,
) -> Result<Vec<v1::MemberOf>, String> {
    let mut entries: Vec<v1::MemberOf> = Vec::new();
    for rule in rules {
        for entry in rule.evaluate(reader)? {
            if entries.iter().all(|earlier| earlier.account_id != entry.account_id) {
                entries.push(entry);
            }
        }
        check_count(entries.len())?;
    }
    Ok(entries)
}

fn check_count(count: usize) -> Result<(), String> {
    if count > MAX_ACCOUNTS_PER_PERSON {
        return Err(format!("member_of: expected at most {MAX_ACCOUNTS_PER_PERSON} accounts"));
    }
    Ok(())
}

impl MembershipRule {
    fn parse(rule: &DocumentValue<'_>) -> Result<MembershipRule, String> {
        rule.check_keys(&["each", "account_id", "role", "left"])?;
        let item = Some(ITEM_VARIABLE);
        Ok(MembershipRule {
            each: rule.parse_alternatives("each", item)?,
            account_id: rule.required("account_id")?.parse_expressions(item)?,
            role: rule.parse_alternatives("role", item)?,
            left: rule.optional("left", |entry| entry.parse_expression(item))?,
        })
    }

    fn evaluate(&self, reader: &Evaluator<'_>) -> Result<Vec<v1::MemberOf>, String> {
        if self.each.is_empty() {
            return self.evaluate_one(reader).map(Vec::from_iter);
        }

        let list = reader.first_value("member_of.each", &self.each)?;
        let elements = list.map(into_list).unwrap_or_default();
        check_count(elements.len())?;

        let mut entries = Vec::new();
        for element in &elements {
            let inner = reader.with_binding(reader.base.clone(), ITEM_VARIABLE, element);
            entries.extend(self.evaluate_one(&inner)?);
        }
        Ok(entries)
    }

    fn evaluate_one(&self, reader: &Evaluator<'_>) -> Result<Option<v1::MemberOf>, String> {
        let account_id = reader.text("member_of.account_id", &self.account_id)?;
        let role = reader.text("member_of.role", &self.role)?;
        let left = match &self.left {
            Some(condition) => reader.condition_holds("member_of.left", condition)?,
            None => false,
        };
        parse_membership(&account_id.unwrap_or_default(), &role.unwrap_or_default(), left)
            .map_err(|why| format!("member_of: {why}"))
    }
}
