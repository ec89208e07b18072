//! Computes the result of a merge with the rules that the merge itself uses.

use crate::customers::customer_to;
use sojourn_engine::catalog::WorkspaceView;
use sojourn_engine::clock;
use sojourn_engine::convert::value::value_to;
use sojourn_journey::adoption::{Superseded, adopt};
use sojourn_journey::customer::Customer;
use sojourn_journey::linking::{Link, LinkCause, Settings, exceeds_limits};
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::errors::with_reason;
use sojourn_proto::v1;
use tonic::{Code, Status};

/// Describes the merge of `theirs` into `ours`, or the reverse if the key of `theirs` is stronger.
pub(super) fn merge(
    api: &ApiContext,
    workspace: &str,
    settings: &Settings,
    ours: &Customer,
    theirs: &Customer,
) -> Result<v1::MergeResponse, Status> {
    if ours.key == theirs.key {
        return Ok(v1::MergeResponse {
            customer: Some(customer_to(api, workspace, ours)),
            unchanged: true,
            ..Default::default()
        });
    }
    if let Some(why) = exceeds_limits(ours, theirs) {
        return Err(with_reason(Code::FailedPrecondition, "too_large", why));
    }
    let keeps_key = settings.keeps_key(&ours.key, &theirs.key);
    let sides = if keeps_key {
        [ours, theirs]
    } else {
        [theirs, ours]
    };
    let [into, from] = sides;
    let link = Link {
        identifier: from.key.clone(),
        into: into.key.clone(),
        revision: 0,
        at: clock::wall(),
        cause: LinkCause::Backfill,
    };
    let (mut merged, empty) = (into.clone(), WorkspaceView::default());
    let view = api.catalog.newest();
    let catalog = view.workspace(workspace).unwrap_or(&empty);
    let adoption = adopt(catalog, &mut merged, from, &[], link);
    let superseded = superseded(workspace, sides, &merged, &adoption.superseded);
    // The new link does not exist yet.
    merged.links.linked.retain(|l| l.identifier != from.key);
    let mut customer = customer_to(api, workspace, &merged);
    let runs = &mut customer.runs;
    runs.retain(|run| superseded.iter().all(|s| s.ends != run.execution));
    Ok(v1::MergeResponse {
        customer: Some(customer),
        unchanged: false,
        attributes: attribute_choices(sides, &merged),
        left_out: adoption.left_out,
        superseded,
        warnings: warnings(settings, sides),
    })
}

fn attribute_choices(sides: [&Customer; 2], merged: &Customer) -> Vec<v1::AttributeChoice> {
    let choices = merged.attributes.iter().filter_map(|(name, kept)| {
        let mut before = sides
            .into_iter()
            .filter_map(|side| side.attributes.get(name));
        let discarded = before.find(|attribute| !attribute.value.same(&kept.value))?;
        Some(v1::AttributeChoice {
            name: name.clone(),
            kept: Some(value_to(&kept.value)),
            discarded: Some(value_to(&discarded.value)),
        })
    });
    choices.collect()
}

/// The executions that end. The merged record no longer lists all of them, so their IDs come from the two sides.
fn superseded(
    workspace: &str,
    sides: [&Customer; 2],
    merged: &Customer,
    all: &[Superseded],
) -> Vec<v1::SupersededRun> {
    let mut found = Vec::new();
    for side in sides {
        for run in side.runs.iter().filter(|run| run.is_active()) {
            let slot = (&run.journey, &run.instance);
            let Some(rule) = all.iter().find(|s| (&s.journey, &s.instance) == slot) else {
                continue;
            };
            let mut runs = merged.runs.iter();
            let older =
                runs.find(|r| (&r.journey, &r.instance) == slot && Some(r.run) == rule.continues);
            let continues = older.map(|older| older.id(workspace, &merged.key));
            let ends = run.id(workspace, &side.key);
            if continues != Some(ends) {
                found.push(v1::SupersededRun {
                    journey: run.journey.clone(),
                    instance: run.instance.clone(),
                    ends: ends.to_string(),
                    continues: continues.map(|id| id.to_string()).unwrap_or_default(),
                });
            }
        }
    }
    found
}

/// Names the strongest identifier that both customers have, with different values.
fn warnings(settings: &Settings, sides: [&Customer; 2]) -> Vec<String> {
    let personal = settings
        .names
        .iter()
        .filter(|n| !settings.shared.contains(*n));
    let mut differing = personal.filter_map(|name| {
        let [ours, theirs] = sides.map(|side| side.owned().find(|i| i.name == *name));
        let (ours, theirs) = (&ours?.value, &theirs?.value);
        Some(format!(
            "their `{name}` values differ ({ours} and {theirs}), so check that they are one person"
        ))
    });
    differing.next().into_iter().collect()
}
