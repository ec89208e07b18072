//! The rule that turns the signals which report an order into one event for each order.

use super::one_or_many;
use crate::property::Property;
use serde::{Deserialize, Serialize};
use sojourn_journey::data::identifier::is_name;
use sojourn_journey::language::template::language::parse_currency_code;
use sojourn_journey::reports::goal::SignalGoal;
use sojourn_journey::reports::marks::VariableSources;

/// The activity of the signals that count as purchases. No signal type can have this name.
pub const PURCHASE_ACTIVITY: &str = "(purchase)";
/// The field of a purchase that has its amount.
pub const PURCHASE_AMOUNT_FIELD: &str = "purchase.amount";
/// The field of a purchase that has its currency, in upper case.
pub const PURCHASE_CURRENCY_FIELD: &str = "purchase.currency";

/// The field of an item that has its line's amount.
const ITEM_TOTAL_FIELD: &str = "total";

/// Whether a property is the amount of a purchase, or of one of its items.
pub fn is_revenue(property: &Property) -> bool {
    match property {
        Property::Event(field) => field == PURCHASE_AMOUNT_FIELD,
        Property::Item(field) => field == ITEM_TOTAL_FIELD,
        _ => false,
    }
}

/// Which signals are purchases. The keys are those of a journey's goal, and have the same effect.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PurchaseRule {
    /// The signal types.
    #[serde(deserialize_with = "one_or_many")]
    pub on: Vec<String>,
    #[serde(rename = "where", skip_serializing_if = "Option::is_none")]
    pub condition: Option<String>,
    /// Identifies the order. Only a customer's first signal about each order counts.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub once_per: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub amount: Option<String>,
    /// A code such as `EUR`, or an expression.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub currency: Option<String>,
}

impl PurchaseRule {
    /// The goal that counts the same signals.
    pub fn to_goal(&self) -> SignalGoal {
        let currency = self.currency.iter().map(|text| match parse_currency_code(text.trim()) {
            Ok(_) => format!("'{}'", text.trim()),
            Err(_) => text.clone(),
        });
        SignalGoal {
            on: self.on.clone(),
            condition: self.condition.clone(),
            within: None,
            amount: self.amount.clone(),
            currency: currency.collect(),
            default_currency: String::new(),
            once_per: self.once_per.clone(),
            instance_key: None,
        }
    }

    /// Checks the types and parses the expressions, which blocks.
    ///
    /// # Errors
    /// The first problem.
    pub fn validate(&self) -> Result<(), String> {
        if self.on.is_empty() || !self.on.iter().all(|signal_type| is_name(signal_type)) {
            return Err("purchase: `on` must be a signal type, or a list of them".to_owned());
        }
        let goal = self.to_goal();
        let sources = [
            ("where", goal.condition.as_ref()),
            ("once_per", goal.once_per.as_ref()),
            ("amount", goal.amount.as_ref()),
            ("currency", goal.currency.first()),
        ];
        let given = sources.into_iter().filter_map(|(key, source)| Some((key, source?.as_str())));
        match VariableSources::read(given) {
            Ok(_) => Ok(()),
            Err(why) => Err(why.replacen("variables:", "purchase:", 1)),
        }
    }
}
