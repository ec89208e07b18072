//! Finds signal types that no journey uses but that nearly match one that does, such as by letter
//! case or a missing prefix.

use crate::{Output, show};
use std::collections::{BTreeMap, BTreeSet};

/// The maximum number of distinct types to track.
const MAX_TYPES_TRACKED: usize = 1_000;
/// The maximum number of types to print.
const MAX_TYPES_SHOWN: usize = 5;

pub(super) struct UnusedTypeTracker {
    used: BTreeSet<String>,
    unused_counts: BTreeMap<String, u64>,
}

impl UnusedTypeTracker {
    /// `named` has the types that journeys use.
    pub fn new(named: BTreeSet<String>) -> UnusedTypeTracker {
        UnusedTypeTracker { used: named, unused_counts: BTreeMap::new() }
    }

    pub fn record(&mut self, kind: &str) {
        if self.used.contains(kind) {
            return;
        }
        if let Some(count) = self.unused_counts.get_mut(kind) {
            *count += 1;
        } else if self.unused_counts.len() < MAX_TYPES_TRACKED {
            self.unused_counts.insert(kind.to_owned(), 1);
        }
    }

    /// The unused types, each with its count and the type that was probably meant.
    fn likely_misspellings(&self) -> impl Iterator<Item = (&str, u64, &str)> {
        self.unused_counts.iter().filter_map(|(kind, count)| {
            let plain_kind = normalize_type(kind);
            let meant = self.used.iter().find(|named| {
                let last = named.rsplit('.').next().unwrap_or_default();
                !plain_kind.is_empty()
                    && [normalize_type(named), normalize_type(last)].contains(&plain_kind)
            });
            meant.map(|meant| (kind.as_str(), *count, meant.as_str()))
        })
    }

    pub fn print_warnings(&self, output: &mut Output) {
        for (kind, count, meant) in self.likely_misspellings().take(MAX_TYPES_SHOWN) {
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
fn normalize_type(kind: &str) -> String {
    kind.chars().filter(|c| c.is_alphanumeric()).flat_map(char::to_lowercase).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_probably_misspelt_signal_type_is_reported() {
        let named = ["bank.A_SENT", "shop.order-paid"].map(str::to_owned);
        let mut types = UnusedTypeTracker::new(named.into());
        for kind in ["bank.A_SENT", "A_SENT", "A_SENT", "Shop.Order.Paid", "shop.order", "A"] {
            types.record(kind);
        }
        let found: Vec<_> = types.likely_misspellings().collect();
        let expected = [("A_SENT", 2, "bank.A_SENT"), ("Shop.Order.Paid", 1, "shop.order-paid")];
        assert_eq!(found, expected);
        let (mut output, captured) = Output::captured();
        types.print_warnings(&mut output);
        assert!(captured.talk().contains("but bank.A_SENT; is --type-prefix bank. missing?"));
    }
}
