//! The ready journeys as 0.6.0 wrote them, by which an unedited copy is recognised.

use crate::meanings::{FOLLOWING_KINDS, Means, SEGMENT_SOURCE, combine, from_means};
use crate::ready::fill::fill;
use crate::ready::recipes::Recipe;
use crate::ready::{Plan, Workspace};
use serde::Deserialize;
use std::collections::BTreeMap;
use std::sync::LazyLock;

macro_rules! embed {
    ($name:literal) => {
        include_str!(concat!(env!("CARGO_MANIFEST_DIR"), "/ready/released/", $name, ".yaml"))
    };
}

const JOURNEYS: [(&str, &str); 6] = [
    ("abandoned_checkout", embed!("abandoned_checkout")),
    ("review_request", embed!("review_request")),
    ("trial_ending", embed!("trial_ending")),
    ("failed_payment", embed!("failed_payment")),
    ("receipt", embed!("receipt")),
    ("appointment_reminder", embed!("appointment_reminder")),
];
/// 0.6.0 assumed no currency for Segment's events.
const SEGMENT_CURRENCY: &str = "signal.data.currency";

#[derive(Deserialize)]
struct TypeMeanings {
    #[serde(rename = "type")]
    signal_type: String,
    means: Means,
}

/// The meanings that have changed, by preset.
static MEANINGS: LazyLock<BTreeMap<String, Vec<TypeMeanings>>> = LazyLock::new(|| {
    crate::presets::parse("meanings.yaml", embed!("meanings")).unwrap_or_default()
});

/// A recipe's file, if it has been corrected since.
pub(super) fn journey(recipe: &Recipe) -> Option<&'static str> {
    JOURNEYS.iter().find(|(name, _)| *name == recipe.name).map(|(_, text)| *text)
}

/// A workspace with the business events that 0.6.0 found in it.
pub(in crate::ready) fn workspace(current: &Workspace) -> Workspace {
    let mut released = current.clone();
    let events = &mut released.meanings.events;
    events.retain(|event| !FOLLOWING_KINDS.contains(&event.meaning.as_str()));

    for source in &current.meanings.sources {
        let types = MEANINGS.get(&source.preset).into_iter().flatten();
        let meanings =
            Vec::from_iter(types.flat_map(|one| from_means(&one.signal_type, &one.means)));
        for earlier in combine(source, &meanings, &|_| true) {
            let mut all = events.iter_mut();
            if let Some(event) =
                all.find(|one| one.source == earlier.source && one.meaning == earlier.meaning)
            {
                *event = earlier;
            }
        }
    }

    for event in events.iter_mut().filter(|event| event.source == SEGMENT_SOURCE) {
        if let Some(currency) = event.fields.get_mut("currency") {
            SEGMENT_CURRENCY.clone_into(currency);
        }
    }
    released
}

/// The definition that 0.6.0 wrote for a plan in such a [`workspace`].
pub(in crate::ready) fn write(plan: &Plan<'_>) -> Option<String> {
    fill(journey(plan.recipe)?, &plan.values).ok()
}
