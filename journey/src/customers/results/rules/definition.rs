//! Purchase rules as the catalog stores them. The JSON is stored, so released names must not change.

use crate::reports::goal::SignalGoal;
use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::xxh3_64;

/// A workspace's purchase rules, with their expressions as text.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct RulesDefinition {
    /// The name of the source whose purchases count.
    pub source: String,
    /// Whether the source has ever reported a purchase.
    pub has_received: bool,
    /// Whether the rules only wait for a first order, in a workspace that may sell nothing.
    pub is_provisional: bool,
    /// Empty until it is known.
    pub main_currency: String,
    pub meanings: Vec<OrderMeaning>,
    /// The purchases that cards were given for this source, starting with this release's.
    pub blocks: Vec<PurchaseBlock>,
}

/// What a signal does to its order. If a signal has several roles, an earlier one's values win.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Role {
    /// Reports the order's current values, and implies nothing else.
    Update,
    /// Places the order. Unless its fields say otherwise, the order is paid and dates from the signal.
    Purchase,
    Cancellation,
    /// Refunds an amount, or the whole order if it names none.
    Refund,
}

/// One role of one signal type. `E` is an expression, as text or compiled.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OrderMeaning<E = String> {
    pub signal_type: String,
    pub role: Role,
    pub fields: OrderFields<E>,
}

/// Declares [`OrderFields`] together with its conversion, so that the conversion cannot miss a field.
macro_rules! order_fields {
    ($($(#[$doc:meta])* $name:ident,)+) => {
        /// The expressions that read a signal.
        #[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
        pub struct OrderFields<E = String> {
            $($(#[$doc])* #[serde(skip_serializing_if = "Option::is_none")] pub $name: Option<E>,)+
            /// The first of these that has a value gives the currency.
            pub currency: Vec<E>,
        }

        impl Default for OrderFields {
            fn default() -> Self {
                OrderFields { $($name: None,)+ currency: Vec::new() }
            }
        }

        impl OrderMeaning {
            pub(super) fn map_expressions<E>(
                &self,
                mut convert: impl FnMut(&String) -> Result<E, String>,
            ) -> Result<OrderMeaning<E>, String> {
                let fields = OrderFields {
                    $($name: self.fields.$name.as_ref().map(&mut convert).transpose()?,)+
                    currency: self.fields.currency.iter().map(convert).collect::<Result<_, _>>()?,
                };
                Ok(OrderMeaning { signal_type: self.signal_type.clone(), role: self.role, fields })
            }
        }
    };
}

order_fields! {
    /// Only the signals that meet it have the role.
    condition,
    test,
    /// The order's ID. A purchase without one is an order of its own.
    key,
    /// Another ID under which later signals may name the order.
    alias,
    placed_at,
    total,
    paid,
    cancelled,
    recurring,
    /// The ID of a refund.
    refund,
    refund_amount,
    /// The sum of the order's refunds so far.
    refunded_total,
}

/// The expressions of a card's `purchase`. An empty one is absent.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct PurchaseBlock {
    pub condition: String,
    pub once_per: String,
    pub amount: String,
    pub currency: Vec<String>,
}

impl PurchaseBlock {
    /// Whether a goal selects, identifies and values its signals with the same expressions.
    pub(super) fn matches(&self, goal: &SignalGoal) -> bool {
        let is_same = |own: &str, other: &Option<String>| {
            own.split_whitespace().eq(other.as_deref().unwrap_or_default().split_whitespace())
        };
        is_same(&self.condition, &goal.condition)
            && plain_key(&self.once_per) == plain_key(goal.once_per.as_deref().unwrap_or_default())
            && is_same(&self.amount, &goal.amount)
    }

    pub(super) fn to_goal(&self, on: Vec<String>) -> SignalGoal {
        let unless_empty = |text: &String| Some(text.clone()).filter(|text| !text.is_empty());
        SignalGoal {
            on,
            condition: unless_empty(&self.condition),
            within: None,
            amount: unless_empty(&self.amount),
            currency: self.currency.clone(),
            default_currency: String::new(),
            once_per: unless_empty(&self.once_per),
            instance_key: None,
        }
    }
}

/// A key's expression without what makes no difference: keys are compared as text, and a signal's
/// own ID is as good as none.
fn plain_key(key: &str) -> String {
    let key = String::from_iter(key.split_whitespace());
    let inner = key.strip_prefix("string(").and_then(|rest| rest.strip_suffix(')'));
    match inner.unwrap_or(&key) {
        "signal.id" => String::new(),
        plain => plain.to_owned(),
    }
}

impl RulesDefinition {
    /// Rules under which each signal that `goal` counts is a paid order. They have no source.
    pub fn from_goal(goal: &SignalGoal) -> RulesDefinition {
        let mut currency = goal.currency.clone();
        if !goal.default_currency.is_empty() {
            currency.push(format!("{:?}", goal.default_currency));
        }
        let block = PurchaseBlock {
            condition: goal.condition.clone().unwrap_or_default(),
            once_per: goal.once_per.clone().unwrap_or_default(),
            amount: goal.amount.clone().unwrap_or_default(),
            currency: currency.clone(),
        };
        let fields = OrderFields {
            condition: goal.condition.clone(),
            key: goal.once_per.clone(),
            total: goal.amount.clone(),
            currency,
            ..OrderFields::default()
        };

        let mut types = goal.on.clone();
        types.sort();
        types.dedup();
        let meanings = types.into_iter().map(|signal_type| OrderMeaning {
            signal_type,
            role: Role::Purchase,
            fields: fields.clone(),
        });
        RulesDefinition { meanings: meanings.collect(), blocks: vec![block], ..Self::default() }
    }

    /// # Errors
    /// The text is not a stored definition.
    pub fn from_json(text: &str) -> Result<RulesDefinition, String> {
        serde_json::from_str(text).map_err(|error| error.to_string())
    }

    pub fn to_json(&self) -> String {
        serde_json::to_string(self).unwrap_or_default()
    }

    /// Whether signals of this type can place an order.
    pub fn is_purchase_type(&self, kind: &str) -> bool {
        self.meanings.iter().any(|one| one.role == Role::Purchase && one.signal_type == kind)
    }

    pub(super) fn fingerprint(&self) -> u64 {
        if self.meanings.is_empty() {
            return 0;
        }
        xxh3_64(&serde_json::to_vec(&self.meanings).unwrap_or_default()).max(1)
    }
}
