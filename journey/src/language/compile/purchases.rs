//! Decides whether `purchases` means the customer's orders in a journey, or a fact of that name.

use super::{Defaults, JourneyCompiler};
use crate::feature::Feature;
use crate::language::compiled::CompiledJourney;
use crate::language::lint::purchases::is_set_by_any;

impl JourneyCompiler<'_> {
    pub(super) fn bind_purchases(&self, compiled: &mut CompiledJourney) {
        let is_mentioned = compiled.mentions_purchases();
        let waits_for_fact = is_set_by_any(compiled, compiled.listens.iter());
        compiled.base.reads_purchases = match self.known.defaults {
            Defaults::Current => !waits_for_fact,
            Defaults::Earlier { upgraded_at } => upgraded_at.is_some() && !is_mentioned,
        };

        let received = self.known.seen.iter().flat_map(|seen| seen.types.keys());
        if is_mentioned && !waits_for_fact && !is_set_by_any(compiled, received) {
            compiled.features.insert(Feature::PurchaseLedger);
        }
    }
}

impl CompiledJourney {
    fn mentions_purchases(&self) -> bool {
        self.facts.paths.iter().any(|path| path.is_purchase_value())
    }

    /// Whether the journey's own expressions read the customer's orders.
    pub fn reads_purchases(&self) -> bool {
        self.uses.purchase_functions || (self.base.reads_purchases && self.mentions_purchases())
    }
}
