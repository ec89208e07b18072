//! The key `unit`, which says how a card's numbers are written.

use crate::limits;
use serde_json::Value;
use sojourn_journey::language::template::{amount, language};
use sojourn_proto::v1::CardUnit;

const INVALID_UNIT_ERROR: &str = "`unit` must be percent, duration, or a map such as { currency: EUR }, { suffix: kg } or { decimals: 1 }";

/// A card's unit. The default leaves every choice to the card.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Unit {
    /// Set if the numbers are shares or seconds, whatever they were computed from.
    pub kind: Option<CardUnit>,
    pub currency: String,
    pub suffix: String,
    pub decimals: Option<u8>,
}

impl Unit {
    pub fn parse(written: Option<&Value>) -> Result<Unit, String> {
        let mut unit = Unit::default();
        match written {
            None => {}
            Some(name) if name == "percent" => unit.kind = Some(CardUnit::Share),
            Some(name) if name == "duration" => unit.kind = Some(CardUnit::Seconds),
            Some(Value::Object(keys)) => {
                for (key, value) in keys {
                    unit.set(key, value)?;
                }
            }
            Some(_) => return Err(INVALID_UNIT_ERROR.to_owned()),
        }
        if !unit.currency.is_empty() {
            if !unit.suffix.is_empty() {
                return Err("`unit` can have `currency` or `suffix`, but not both".to_owned());
            }
            unit.decimals = unit.decimals.or(Some(amount::minor_digits(&unit.currency)));
        }
        Ok(unit)
    }

    fn set(&mut self, key: &str, value: &Value) -> Result<(), String> {
        let text = value.as_str().unwrap_or_default().trim();
        match key {
            "currency" => {
                let to_error = |_| "`currency` must be a three-letter code such as EUR or USD";
                self.currency = language::parse_currency_code(text).map_err(to_error)?;
            }
            "suffix" => {
                let limit = limits::MAX_UNIT_SUFFIX_BYTES;
                if text.is_empty() || text.len() > limit || text.contains(char::is_control) {
                    return Err(format!(
                        "`suffix` must be one line of 1 to {limit} bytes; put quotes around one that looks like a number"
                    ));
                }
                text.clone_into(&mut self.suffix);
            }
            "decimals" => {
                let limit = limits::MAX_UNIT_DECIMALS;
                let count = value.as_u64().and_then(|count| u8::try_from(count).ok());
                self.decimals = count.filter(|count| *count <= limit);
                if self.decimals.is_none() {
                    return Err(format!("`decimals` must be between 0 and {limit}"));
                }
            }
            _ => return Err(INVALID_UNIT_ERROR.to_owned()),
        }
        Ok(())
    }

    /// Whether the numbers may be money. A suffix such as `kg` says that they are not.
    pub fn may_be_money(&self) -> bool {
        let is_code = self.suffix.len() == 3 && self.suffix.bytes().all(|b| b.is_ascii_uppercase());
        let is_symbol = self.suffix.contains(['$', '€', '£', '¥']);
        self.kind != Some(CardUnit::Seconds) && (self.suffix.is_empty() || is_code || is_symbol)
    }

    /// Writes the numbers in a currency, unless the unit says otherwise.
    pub fn default_to_currency(&mut self, code: &str) {
        let is_open = self.kind.is_none() && self.suffix.is_empty();
        if let Some(code) = language::parse_currency_code(code).ok().filter(|_| is_open) {
            self.decimals = self.decimals.or(Some(amount::minor_digits(&code)));
            self.currency = code;
        }
    }

    /// Whether the unit would misstate a metric's numbers, such as a count written as money.
    pub fn contradicts(&self, metric: CardUnit) -> bool {
        match metric {
            CardUnit::Count => self.kind.is_some() || !self.currency.is_empty(),
            CardUnit::Share | CardUnit::Seconds => self.kind != Some(metric),
            CardUnit::Number | CardUnit::Unspecified => false,
        }
    }
}
