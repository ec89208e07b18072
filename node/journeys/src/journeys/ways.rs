//! Breaks down a journey's moves by transition, for `Journeys.Report`.

use sojourn_engine::catalog::JourneyView;
use sojourn_journey::language::changes;
use sojourn_journey::language::compiled::CompiledJourney;
use sojourn_journey::reports::tally::Tally;
use sojourn_proto::v1;
use std::collections::BTreeMap;
use std::sync::Arc;

/// Adds transition counts to a report on one version, or on all for version 0. Each version numbers
/// its own transitions, so those of other versions are matched to the live one's.
pub(crate) fn add_transition_counts(
    report: &mut v1::ReportResponse,
    journey: &JourneyView,
    tally: &Tally,
    version: u32,
) {
    let shown = if version == 0 { journey.live } else { version };
    let compiled = |version: u32| -> Option<&Arc<CompiledJourney>> {
        journey.versions.get(&version)?.compiled.as_ref().ok()
    };

    // Keyed by source, target, whether the move was manual, and place.
    let mut ways: BTreeMap<(&str, &str, bool, String), u64> = BTreeMap::new();
    for ((.., of), counted) in &tally.0 {
        if counted.ways.is_empty() || (version != 0 && version != *of) {
            continue;
        }
        let found = (*of != shown)
            .then(|| Some(changes::map_transition_places(compiled(*of)?, compiled(shown)?)))
            .flatten();
        for ((from, to), by) in &counted.ways {
            for (place, count) in by {
                let place_shown = match &found {
                    _ if *of == shown => place.clone(),
                    Some(found) => found.get(place).cloned().unwrap_or_default(),
                    None => String::new(),
                };
                let key = (from.as_str(), to.as_str(), place.is_empty(), place_shown);
                *ways.entry(key).or_default() += count;
            }
        }
    }

    for flow in &mut report.flows {
        let between = (flow.from.as_str(), flow.to.as_str());
        let from = (between.0, between.1, false, String::new());
        let own = ways.range(from..).take_while(|((from, to, ..), _)| (*from, *to) == between);
        flow.ways = own
            .map(|((_, _, by_hand, place), count)| v1::WayReport {
                place: place.clone(),
                by_hand: *by_hand,
                count: *count,
            })
            .collect();
        let counted: u64 = flow.ways.iter().map(|way| way.count).sum();
        flow.uncounted = flow.count.saturating_sub(counted);
    }
}
