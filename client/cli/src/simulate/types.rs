//! Finds signal types that no journey uses but that nearly match one that does, such as by letter
//! case or a missing prefix.

use crate::{Output, show};
use std::collections::{BTreeMap, BTreeSet};

/// The maximum number of distinct types to track.
const KINDS: usize = 1_000;
/// The maximum number of types to print.
const SHOWN: usize = 5;

pub(super) struct Types {
    named: BTreeSet<String>,
    others: BTreeMap<String, u64>,
}

impl Types {
    /// `named` has the types that journeys use.
    pub fn new(named: BTreeSet<String>) -> Types {
        Types { named, others: BTreeMap::new() }
    }

    pub fn see(&mut self, kind: &str) {
        if self.named.contains(kind) {
            return;
        }
        if let Some(count) = self.others.get_mut(kind) {
            *count += 1;
        } else if self.others.len() < KINDS {
            self.others.insert(kind.to_owned(), 1);
        }
    }

    /// The unused types, each with its count and the type that was probably meant.
    fn misses(&self) -> impl Iterator<Item = (&str, u64, &str)> {
        self.others.iter().filter_map(|(kind, count)| {
            let plain_kind = plain(kind);
            let meant = self.named.iter().find(|named| {
                let last = named.rsplit('.').next().unwrap_or_default();
                !plain_kind.is_empty() && [plain(named), plain(last)].contains(&plain_kind)
            });
            meant.map(|meant| (kind.as_str(), *count, meant.as_str()))
        })
    }

    pub fn tell(&self, output: &mut Output) {
        for (kind, count, meant) in self.misses().take(SHOWN) {
            let help = match meant.strip_suffix(kind) {
                Some(prefix) => format!("; is --type-prefix {prefix} missing?"),
                None => String::new(),
            };
            output.talk(format_args!(
                "warning: no journey names the type {kind} of {} signals, but {meant}{help}",
                show::count(count)
            ));
        }
    }
}

/// Keeps only letters and digits, in lower case.
fn plain(kind: &str) -> String {
    kind.chars().filter(|c| c.is_alphanumeric()).flat_map(char::to_lowercase).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_probably_misspelt_signal_type_is_reported() {
        let named = ["bank.A_SENT", "shop.order-paid"].map(str::to_owned);
        let mut types = Types::new(named.into());
        for kind in ["bank.A_SENT", "A_SENT", "A_SENT", "Shop.Order.Paid", "shop.order", "A"] {
            types.see(kind);
        }
        let found: Vec<_> = types.misses().collect();
        let expected = [("A_SENT", 2, "bank.A_SENT"), ("Shop.Order.Paid", 1, "shop.order-paid")];
        assert_eq!(found, expected);
        let (mut output, captured) = Output::captured();
        types.tell(&mut output);
        assert!(captured.talk().contains("but bank.A_SENT; is --type-prefix bank. missing?"));
    }
}
