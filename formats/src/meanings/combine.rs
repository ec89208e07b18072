//! Combines the signal types that share a meaning into one business event, whose expressions are
//! valid for all of them.

use super::{FieldKind, KINDS, MeaningField, MeaningKind, is_plain_path};
use sojourn_proto::v1;
use std::collections::BTreeMap;

/// The signal types that share an expression.
struct TypeGroup<'a> {
    expression: String,
    types: Vec<&'a str>,
}

/// Returns an event for each meaning that one source's types have, in the order of [`KINDS`].
///
/// An event has the fields that all of its types have. IDs become text, so that a record has the
/// same key whether a type reports it as `1001` or `"1001"`.
pub fn combine(
    source: &v1::MeaningSource,
    meanings: &[v1::SignalMeaning],
    is_received: &dyn Fn(&str) -> bool,
) -> Vec<v1::BusinessEvent> {
    let event_of = |kind: &MeaningKind| {
        let own = Vec::from_iter(meanings.iter().filter(|one| one.meaning == kind.name));
        if own.is_empty() {
            return None;
        }

        let mut fields = BTreeMap::new();
        for field in kind.fields {
            if let Some(expression) = combine_field(field, &own) {
                fields.insert(field.name.to_owned(), expression);
            }
        }

        let conditions = combine_conditions(&own, |one| one.condition.clone());
        let not_tests = combine_conditions(&own, |one| is_not_test(&one.test));
        Some(v1::BusinessEvent {
            meaning: kind.name.to_owned(),
            source: source.name.clone(),
            sentence: sentence(kind, source),
            on: own.iter().map(|one| one.r#type.clone()).collect(),
            condition: all_of(&conditions),
            fields,
            revenue_condition: all_of(&[conditions, not_tests].concat()),
            received: own.iter().any(|one| is_received(&one.r#type)),
        })
    };
    KINDS.iter().filter(|kind| !kind.is_ledger_only()).filter_map(event_of).collect()
}

fn sentence(kind: &MeaningKind, source: &v1::MeaningSource) -> String {
    match source.name.as_str() {
        super::OWN_SOURCE => kind.sentence.to_owned(),
        // Segment only passes events on.
        super::SEGMENT_SOURCE => format!("{} ({})", kind.sentence, source.title),
        _ => format!("{} in {}", kind.sentence, source.title),
    }
}

fn group_types<'a>(
    meanings: &[&'a v1::SignalMeaning],
    expression_of: impl Fn(&v1::SignalMeaning) -> String,
) -> Vec<TypeGroup<'a>> {
    let mut groups: Vec<TypeGroup<'a>> = Vec::new();
    for &meaning in meanings {
        let expression = expression_of(meaning);
        let signal_type = meaning.r#type.as_str();
        match groups.iter_mut().find(|group| group.expression == expression) {
            Some(group) => group.types.push(signal_type),
            None => groups.push(TypeGroup { expression, types: vec![signal_type] }),
        }
    }
    groups
}

/// `None` unless every type has the field.
fn combine_field(field: &MeaningField, meanings: &[&v1::SignalMeaning]) -> Option<String> {
    let mut groups =
        group_types(meanings, |one| one.fields.get(field.name).cloned().unwrap_or_default());
    if groups.iter().any(|group| group.expression.is_empty()) {
        return None;
    }

    let mut combined = groups.pop()?.expression;
    for group in groups.iter().rev() {
        let value = operand(&group.expression);
        combined = format!("{} ? {value} : {combined}", has_type(&group.types));
    }

    let is_text = combined.strip_prefix("string(").is_some_and(|rest| {
        rest.strip_suffix(')').is_some_and(|argument| !argument.contains(['(', ')']))
    });
    Some(if field.kind == FieldKind::Id && !is_text {
        format!("string({combined})")
    } else {
        combined
    })
}

/// The conditions that a signal must all meet. Each applies only to the types that have it.
fn combine_conditions(
    meanings: &[&v1::SignalMeaning],
    condition_of: impl Fn(&v1::SignalMeaning) -> String,
) -> Vec<String> {
    let groups = group_types(meanings, condition_of);
    let is_shared = groups.len() == 1;
    let restrict = |group: TypeGroup<'_>| {
        if is_shared {
            return group.expression;
        }
        format!("{} || {}", lacks_type(&group.types), operand(&group.expression))
    };
    groups.into_iter().filter(|group| !group.expression.is_empty()).map(restrict).collect()
}

/// The condition that a signal is not a test event. A signal that lacks the field is a real one.
fn is_not_test(test: &str) -> String {
    match test {
        "" => String::new(),
        _ if is_plain_path(test) => format!("!(has({test}) && {test} == true)"),
        _ => format!("!(has({test}) && {})", operand(test)),
    }
}

fn all_of(conditions: &[String]) -> String {
    match conditions {
        [only] => only.clone(),
        _ => Vec::from_iter(conditions.iter().map(|one| operand(one))).join(" && "),
    }
}

/// Adds parentheses if the expression could otherwise be split by an operator beside it.
fn operand(expression: &str) -> String {
    if expression.contains("||") || expression.contains('?') {
        format!("({expression})")
    } else {
        expression.to_owned()
    }
}

fn has_type(types: &[&str]) -> String {
    match types {
        [only] => format!("signal.type == {only:?}"),
        _ => format!("signal.type in {types:?}"),
    }
}

fn lacks_type(types: &[&str]) -> String {
    match types {
        [only] => format!("signal.type != {only:?}"),
        _ => format!("!({})", has_type(types)),
    }
}
