//! Resolves names against the scope during evaluation.

use super::tree::{Path, Root};
use super::{EvalSettings, Scope, purchases};
use crate::customers::audience::SubscriptionSource;
use crate::customers::member_email::ACCOUNT_FACT;
use crate::data::reading::{self, ParsingRules, ZONE_ATTRIBUTES};
use crate::data::signal::Signal;
use crate::data::value::Value;
use crate::language::outline::{JourneyMetadata, MOVE_KEY};
use std::borrow::Cow;
use std::cell::OnceCell;
use std::collections::BTreeMap;
use std::sync::Arc;

/// Supplies the values that depend on the journey's definition, during one evaluation.
pub(super) struct JourneyFields {
    outline: Option<Arc<JourneyMetadata>>,
    /// Caches `execution.owner`. Computing it is not charged to the evaluation's budget, so it must
    /// happen at most once.
    owner: OnceCell<Option<String>>,
    pub(super) reads_purchases: bool,
    pub(super) subscriptions: Option<Arc<dyn SubscriptionSource>>,
}

impl JourneyFields {
    pub(super) fn from_settings(base: &EvalSettings) -> JourneyFields {
        JourneyFields {
            outline: base.journey.clone(),
            owner: OnceCell::new(),
            reads_purchases: base.reads_purchases,
            subscriptions: base.subscriptions.clone(),
        }
    }

    fn field(&self, name: &str, scope: &Scope<'_>) -> Option<String> {
        let outline = self.outline.as_ref()?;
        match name {
            "owner" => self.owner.get_or_init(|| outline.owner(scope)).clone(),
            _ => outline.field(name, scope.execution?),
        }
    }
}

/// The value at a path, or `None` if it is not set.
pub(super) fn resolve_path<'a>(
    scope: &Scope<'a>,
    journey: &JourneyFields,
    rules: ParsingRules,
    path: &Path,
) -> Option<Cow<'a, Value>> {
    let fields = path.fields.as_slice();
    match path.root {
        Root::Signal => resolve_signal_path(scope, scope.signal?, fields),
        Root::Customer if rules == ParsingRules::Current && fields == [ZONE_ATTRIBUTES[0]] => {
            match reading::zone_attribute(scope.customer) {
                Some((_, zone)) => Some(Cow::Borrowed(zone)),
                None => resolve_customer_path(scope, fields),
            }
        }
        Root::Customer => resolve_customer_path(scope, fields),
        Root::Vars => {
            let vars = &scope.execution?.vars;
            match fields.split_first() {
                None => Some(Cow::Owned(Value::Map(vars.clone()))),
                Some((name, rest)) => nested_value(vars.get(name)?, rest).map(Cow::Borrowed),
            }
        }
        Root::Execution => resolve_execution_path(scope, journey, fields),
        Root::Now => fields.is_empty().then_some(Cow::Owned(Value::Timestamp(scope.now))),
        // An awaited action's status and result are each stored as one fact. The result may have
        // nested fields.
        Root::Action if fields.get(1).is_some_and(|field| field == "result") => {
            let facts = &scope.execution?.facts;
            let given = facts.get(&format!("action.{}.result", fields.first()?))?;
            nested_value(&given.value, fields.get(2..)?).map(Cow::Borrowed)
        }
        Root::Action | Root::Fact => match resolve_fact(scope, path) {
            None if journey.reads_purchases => {
                purchases::resolve(scope.customer, path).map(Cow::Owned)
            }
            fact => fact.map(Cow::Borrowed),
        },
    }
}

fn resolve_fact<'a>(scope: &Scope<'a>, path: &Path) -> Option<&'a Value> {
    let facts = &scope.execution?.facts;
    // Only the execution of a member's email has the account's fields.
    let account = (path.name == ACCOUNT_FACT).then(|| facts.get(ACCOUNT_FACT)).flatten();
    let field = account.and_then(|account| nested_value(&account.value, &path.fields));
    field.or_else(|| facts.get(&path.text).map(|f| &f.value))
}

/// The value at a path in `signal.attributes`.
pub(super) fn signal_attribute<'a>(scope: &Scope<'a>, path: &Path) -> Option<Cow<'a, Value>> {
    let Root::Signal = &path.root else { return None };
    let (first, fields) = path.fields.split_first()?;
    let all = Value::Map(scope.signal.filter(|_| first == "attributes")?.attributes.clone());
    nested_value(&all, fields).cloned().map(Cow::Owned)
}

/// Follows `fields` into a value. Null has no fields.
pub(super) fn nested_value<'v>(value: &'v Value, fields: &[String]) -> Option<&'v Value> {
    fields.iter().try_fold(value, |value, field| match value {
        Value::Map(map) => map.get(field),
        _ => None,
    })
}

fn resolve_signal_path<'a>(
    scope: &Scope<'a>,
    signal: &'a Signal,
    fields: &[String],
) -> Option<Cow<'a, Value>> {
    let text = |s: &str| Some(Cow::Owned(Value::String(s.to_owned())));
    let time = || Value::Timestamp(signal.occurred_at(scope.now));
    let Some((name, rest)) = fields.split_first() else {
        let text = |s: &str| Value::String(s.to_owned());
        return Some(Cow::Owned(Value::Map(BTreeMap::from([
            ("id".to_owned(), text(&signal.id)),
            ("source".to_owned(), text(&signal.source)),
            ("type".to_owned(), text(&signal.kind)),
            ("time".to_owned(), time()),
            ("data".to_owned(), Value::Map(signal.data.clone())),
        ]))));
    };
    match (name.as_str(), rest.split_first()) {
        ("id", None) => text(&signal.id),
        ("source", None) => text(&signal.source),
        ("type", None) => text(&signal.kind),
        ("time", None) => Some(Cow::Owned(time())),
        ("data", None) => Some(Cow::Owned(Value::Map(signal.data.clone()))),
        ("data", Some((key, rest))) => nested_value(signal.data.get(key)?, rest).map(Cow::Borrowed),
        _ => None,
    }
}

/// Resolves a `customer.…` path. `customer.id` is the key that the customer had when the execution
/// started, even after a merge. All other fields come from [`Customer::field`].
///
/// [`Customer::field`]: crate::customers::customer::Customer::field
fn resolve_customer_path<'a>(scope: &Scope<'a>, fields: &[String]) -> Option<Cow<'a, Value>> {
    let Some((name, rest)) = fields.split_first() else {
        return Some(Cow::Owned(Value::Map(customer_fields(scope))));
    };
    if name == "id" {
        return rest.is_empty().then(|| Cow::Owned(customer_id(scope)));
    }
    match scope.customer.field(name)? {
        Cow::Borrowed(value) => nested_value(value, rest).map(Cow::Borrowed),
        identifier => rest.is_empty().then_some(identifier),
    }
}

/// Every field of `customer`.
pub(crate) fn customer_fields(scope: &Scope<'_>) -> BTreeMap<String, Value> {
    let customer = scope.customer;
    let identifiers = customer.identifiers.iter().map(|i| &i.name);
    let mut all: BTreeMap<String, Value> = customer
        .attributes
        .keys()
        .chain(identifiers)
        .filter_map(|name| Some((name.clone(), customer.field(name)?.into_owned())))
        .collect();
    all.insert("id".to_owned(), customer_id(scope));
    all
}

fn customer_id(scope: &Scope<'_>) -> Value {
    let origin = scope.execution.and_then(|e| e.origin.as_deref());
    Value::String(origin.map_or(&scope.customer.key, |o| &o.key).value.clone())
}

fn resolve_execution_path<'a>(
    scope: &Scope<'a>,
    journey: &JourneyFields,
    fields: &[String],
) -> Option<Cow<'a, Value>> {
    let execution = scope.execution?;
    let field = |name: &str| {
        if let Some(Value::Map(carried)) = execution.facts.get(MOVE_KEY).map(|fact| &fact.value)
            && let Some(value) = carried.get(name)
        {
            return Some(value.clone());
        }
        Some(match name {
            "stage" => Value::String(execution.visit.stage.clone()),
            "visits" => Value::Int(i64::from(execution.visit.number)),
            "entered_at" => Value::Timestamp(execution.visit.began.at),
            "started_at" => Value::Timestamp(execution.started.at),
            _ => Value::String(journey.field(name, scope)?),
        })
    };

    match fields {
        [] => {
            let names = ["stage", "visits", "entered_at", "started_at"];
            Some(Cow::Owned(Value::Map(
                names.iter().filter_map(|n| Some(((*n).to_owned(), field(n)?))).collect(),
            )))
        }
        [name] => field(name).map(Cow::Owned),
        _ => None,
    }
}
