//! Finds the journeys that can still send each template.

use sojourn_engine::catalog::JourneyView;
use sojourn_journey::action_kind::Destination;
use sojourn_journey::compiled::{Body, Compiled};
use sojourn_journey::plan::JourneyState;
use sojourn_node_journeys::journeys::figures;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::v1::TemplateUse;
use std::collections::{BTreeMap, BTreeSet};

/// The uses of each template that has any, sorted by journey.
pub(super) async fn by_template(
    api: &ApiContext,
    call: &CallContext,
    workspace: &str,
) -> BTreeMap<String, Vec<TemplateUse>> {
    let counters = figures::loose(api, call, workspace, "").await;
    let view = api.catalog.newest();
    let mut uses: BTreeMap<String, Vec<TemplateUse>> = BTreeMap::new();
    let Some(space) = view.workspace(workspace) else {
        return uses;
    };
    for journey in space.journeys.values().filter(|journey| !journey.deleted) {
        let mut versions: BTreeMap<String, Vec<u32>> = BTreeMap::new();
        for (number, version) in &journey.versions {
            let has_customers = || counters.total(workspace, &journey.name, *number).active() > 0;
            if let Ok(compiled) = version.compiled.as_deref()
                && (accepts_entries(journey, *number) || has_customers())
            {
                for template in templates(compiled) {
                    versions.entry(template).or_default().push(*number);
                }
            }
        }
        let live = journey.live().and_then(|live| live.compiled.as_ref().ok());
        let title = live.map_or(&journey.name, |live| &live.title);
        for (template, versions) in versions {
            uses.entry(template).or_default().push(TemplateUse {
                journey: journey.name.clone(),
                title: title.clone(),
                versions,
            });
        }
    }
    uses
}

/// A paused journey counts, because it is expected to resume.
fn accepts_entries(journey: &JourneyView, version: u32) -> bool {
    let previous = journey.rollout.map(|rollout| rollout.previous_version);
    matches!(journey.state, JourneyState::Active | JourneyState::Held)
        && (version == journey.live || Some(version) == previous)
}

/// The template names that are written out in a version's emails.
fn templates(compiled: &Compiled) -> BTreeSet<String> {
    let actions = compiled.actions();
    let emails = actions.filter(|action| action.kind.goes_to(Destination::Relay));
    let names = emails.filter_map(|email| match &email.body {
        Body::Map(keys) => match keys.get("template")? {
            Body::Plain(name) => Some(name.to_text()),
            _ => None,
        },
        _ => None,
    });
    names.collect()
}
