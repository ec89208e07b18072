//! Records when an upgraded cluster switches from `ParsingRules::Earlier` to
//! `ParsingRules::Current` for interpreting values in expressions, so that every node switches at
//! the same catalog position. Also says which [`Defaults`] a journey version has.

use super::{CatalogState, replay_levels};
use sojourn_journey::data::reading::ParsingRules;
use sojourn_journey::data::time::Time;
use sojourn_journey::feature::Feature;
use sojourn_journey::language::compile::Defaults;
use sojourn_proto::stored;

impl CatalogState {
    pub(super) fn adopt_corrections(&mut self, position: u64, at: i64) {
        if self.corrected.is_some() || self.cluster.level < replay_levels::CURRENT_PARSING_RULES {
            return;
        }
        if self.journeys.is_empty() && self.audiences.all().next().is_none() {
            self.corrected = Some(stored::Resumed::default());
        } else {
            self.corrected = Some(stored::Resumed { position, at, ..Default::default() });
            self.position = position;
        }
    }

    /// Whether audience conditions interpret values by the earlier or the current rules.
    pub fn parsing_rules(&self) -> ParsingRules {
        self.corrected.map_or(ParsingRules::Earlier, |_| ParsingRules::Current)
    }

    /// The defaults of a version that was published at this time, or of a new one.
    pub fn journey_defaults(&self, published_at: Option<i64>) -> Defaults {
        let has_defaults = [Feature::DefaultCatchUp, Feature::SafeEmailSignals]
            .iter()
            .all(|feature| feature.is_available_at(self.cluster.level));
        let is_earlier = published_at.is_some_and(|at| Some(at) < self.upgraded_at);
        if has_defaults && !is_earlier {
            Defaults::Current
        } else {
            Defaults::Earlier { upgraded_at: self.upgraded_at.map(Time) }
        }
    }

    /// The time from which a journey version's visits use the current rules. A version published
    /// after the upgrade always uses them.
    pub(in crate::catalog) fn current_rules_since(
        &self,
        version: &stored::CatalogVersion,
    ) -> Option<Time> {
        let at = self.corrected?.at;
        Some(Time(if version.at < at { at } else { i64::MIN }))
    }
}
