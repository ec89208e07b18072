//! Tells whether a query adds up money, and where events state its currency.

use super::Query;
use super::purchase::{PURCHASE_CURRENCY_FIELD, is_revenue};
use crate::property::Property;
use sojourn_journey::reports::marks::USUAL_CURRENCY_FIELDS;

/// Words in the name of a property that holds money.
const MONEY_WORDS: [&str; 8] =
    ["amount", "total", "subtotal", "price", "revenue", "sales", "spent", "value"];
/// Words in the name of an amount that has been converted into one currency.
const CONVERTED_WORDS: [&str; 5] = ["usd", "eur", "gbp", "base", "converted"];

/// Whether a property's name says that it holds a currency.
pub fn is_currency_property(name: &str) -> bool {
    has_word(name, "currency")
}

/// Whether a property's name says that it holds money in its event's own currency.
pub fn is_money_property(name: &str) -> bool {
    let has_any = |words: &[&str]| words.iter().any(|word| has_word(name, word));
    has_any(&MONEY_WORDS) && !has_any(&CONVERTED_WORDS)
}

impl Query {
    /// The only currency whose amounts are added, if the query names one. A measure such as
    /// `amount_usd` has been converted already.
    pub(crate) fn selected_currency(&self) -> Option<&str> {
        let measure = self.measure.as_deref()?;
        self.currency.as_deref().filter(|code| !has_word(measure, code))
    }

    /// Whether the query adds up money without selecting a currency or grouping by it.
    pub fn may_mix_currencies(&self) -> bool {
        let mut axes = self.pivot_axes().filter_map(|axis| axis.property());
        self.measure.as_deref().is_some_and(is_money_property)
            && self.currency.is_none()
            && !axes.any(|property| is_currency_property(&property.key()))
    }

    /// The fields in which an event may state the currency of its amount, if the query selects one
    /// or may mix several. The first that has a value applies.
    pub(crate) fn currency_fields(&self) -> Vec<Property> {
        if self.selected_currency().is_none() && !self.may_mix_currencies() {
            return Vec::new();
        }

        let measure = self.measure.as_deref().unwrap_or_default();
        let parent = measure.strip_prefix("event.").and_then(|field| field.rsplit_once('.'));
        let beside = parent
            .map(|(parent, _)| format!("{parent}.currency"))
            .or_else(|| self.sums_purchases().then(|| PURCHASE_CURRENCY_FIELD.to_owned()));
        let usual = USUAL_CURRENCY_FIELDS.map(str::to_owned);
        beside.into_iter().chain(usual).map(Property::Event).collect()
    }

    /// Whether the query adds up the amounts of purchases, or of their items.
    fn sums_purchases(&self) -> bool {
        self.purchase.is_some() && self.measured_property().is_some_and(|one| is_revenue(&one))
    }
}

/// Whether a name in snake case or camel case contains a word, ignoring case.
fn has_word(name: &str, wanted: &str) -> bool {
    let mut spaced = String::new();
    for (at, letter) in name.char_indices() {
        let before = &name[..at];
        let after = &name[at + letter.len_utf8()..];
        if letter.is_uppercase()
            && (before.ends_with(char::is_lowercase) || after.starts_with(char::is_lowercase))
        {
            spaced.push(' ');
        }
        spaced.push(letter);
    }
    spaced
        .split(|letter: char| !letter.is_alphabetic())
        .any(|word| word.eq_ignore_ascii_case(wanted))
}

#[cfg(test)]
mod tests {
    use super::{has_word, is_money_property};

    #[test]
    fn a_currency_code_matches_only_a_whole_word_of_a_measure_name() {
        for name in ["event.net_eur", "netEur", "netEUR", "eurNet", "EURNet"] {
            assert!(has_word(name, "EUR"), "{name}");
        }
        for name in ["event.valeur", "VALEUR", "netEurope", "coût"] {
            assert!(!has_word(name, "EUR"), "{name}");
        }
    }

    #[test]
    fn quantities_and_converted_amounts_are_not_in_their_events_currency() {
        for name in ["event.total_price", "event.purchase.amount", "item.total", "orderValue"] {
            assert!(is_money_property(name), "{name}");
        }
        for name in ["event.quantity", "event.amount_usd", "event.baseTotal"] {
            assert!(!is_money_property(name), "{name}");
        }
    }
}
