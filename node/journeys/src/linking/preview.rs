//! Computes the result of a merge with the rules that the merge itself uses.

use crate::customers::customer_to_proto;
use crate::executions::ExecutionsService;
use sojourn_engine::clock;
use sojourn_engine::convert::value::value_to_proto;
use sojourn_journey::customers::address::ADDRESS_NAMES;
use sojourn_journey::customers::adoption::{
    MergeParameters, RunPosition, SupersededRun, merge_customer_runs,
};
use sojourn_journey::customers::customer::{Customer, Run};
use sojourn_journey::data::time::Time;
use sojourn_journey::linking::{Link, LinkCause, Settings, exceeds_limits};
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::errors::with_reason;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::v1;
use std::borrow::Cow;
use std::collections::BTreeSet;
use std::sync::Arc;
use tonic::{Code, Status};

/// Describes the merge of `theirs` into `ours`, or the reverse if the key of `theirs` is stronger.
pub(super) async fn merge(
    api: &Arc<ApiContext>,
    call: &CallContext,
    workspace: &str,
    settings: &Settings,
    [ours, theirs]: [&Customer; 2],
) -> Result<v1::MergeResponse, Status> {
    if ours.key == theirs.key {
        return Ok(v1::MergeResponse {
            customer: Some(customer_to_proto(api, workspace, ours)),
            unchanged: true,
            ..Default::default()
        });
    }
    if let Some(why) = exceeds_limits(ours, theirs) {
        return Err(with_reason(Code::FailedPrecondition, "too_large", why));
    }

    let keeps_key = settings.keeps_key(&ours.key, &theirs.key);
    let sides = if keeps_key { [ours, theirs] } else { [theirs, ours] };
    let [into, from] = sides;
    let link = Link {
        identifier: from.key.clone(),
        into: into.key.clone(),
        revision: 0,
        at: clock::wall(),
        cause: LinkCause::Backfill,
        inherits_forgotten_runs: true,
    };
    let merge = MergeParameters {
        workspace,
        link,
        level: api.catalog.level().get(),
        history: None,
        target: Some(&ours.key),
        positions: &conflicting_run_positions(api, call, workspace, sides).await?,
    };

    let mut merged = into.clone();
    let view = api.catalog.newest_view();
    let catalog = view.workspace_or_empty(workspace);
    let adoption = merge_customer_runs(catalog, &mut merged, from, &[], &merge);
    let superseded: Vec<_> = adoption.superseded.into_iter().map(superseded_to_proto).collect();

    // The new link does not exist yet.
    merged.links.linked.retain(|l| l.identifier != from.key);
    let mut customer = customer_to_proto(api, workspace, &merged);
    let runs = &mut customer.runs;
    runs.retain(|run| superseded.iter().all(|s| s.ends != run.execution));
    Ok(v1::MergeResponse {
        customer: Some(customer),
        unchanged: false,
        attributes: attribute_choices(sides, &merged),
        left_out: adoption.left_out,
        superseded,
        warnings: identifier_conflict_warnings(settings, sides),
    })
}

/// The positions of the active runs that the other customer has a rival for.
async fn conflicting_run_positions(
    api: &Arc<ApiContext>,
    call: &CallContext,
    workspace: &str,
    [ours, theirs]: [&Customer; 2],
) -> Result<Vec<RunPosition>, Status> {
    let mut contested = Vec::new();
    for (side, other) in [(ours, theirs), (theirs, ours)] {
        let competes = |run: &Run, rival: &Run| {
            rival.is_active() && (&rival.journey, &rival.instance) == (&run.journey, &run.instance)
        };
        let runs = side
            .runs
            .iter()
            .filter(|run| run.is_active())
            .filter(|run| other.runs.iter().any(|rival| competes(run, rival)));
        contested.extend(runs.map(|run| run.id(workspace, &side.key)));
    }

    let executions = ExecutionsService::from(api.clone());
    let mut positions = Vec::new();
    for id in contested {
        let request = v1::GetExecutionRequest {
            execution: Some(v1::ExecutionRef {
                workspace: workspace.to_owned(),
                id: id.to_string(),
                ..Default::default()
            }),
            ..Default::default()
        };
        let found = executions.get(*call, request).await?.execution;
        positions.extend(found.map(|execution| RunPosition {
            id,
            stage: execution.stage,
            since: Time(execution.entered_at),
            has_incident: execution.incident.is_some(),
            awaits_address: execution.awaits_address,
        }));
    }
    Ok(positions)
}

/// The attributes and addresses for which the customers have different values.
fn attribute_choices(sides: [&Customer; 2], merged: &Customer) -> Vec<v1::AttributeChoice> {
    let value = |customer: &Customer, name: &str| {
        if ADDRESS_NAMES.contains(&name) {
            customer.field(name).map(Cow::into_owned)
        } else {
            customer.attributes.get(name).map(|a| a.value.clone())
        }
    };
    let names: BTreeSet<&str> =
        merged.attributes.keys().map(String::as_str).chain(ADDRESS_NAMES).collect();
    let choices = names.into_iter().filter_map(|name| {
        let kept = value(merged, name)?;
        let discarded = sides
            .into_iter()
            .filter_map(|side| value(side, name))
            .find(|value| !value.same(&kept))?;
        Some(v1::AttributeChoice {
            name: name.to_owned(),
            kept: Some(value_to_proto(&kept)),
            discarded: Some(value_to_proto(&discarded)),
        })
    });
    choices.collect()
}

fn superseded_to_proto(run: SupersededRun) -> v1::SupersededRun {
    v1::SupersededRun {
        journey: run.journey,
        instance: run.instance,
        ends: run.ends.to_string(),
        continues: run.continues.map(|id| id.to_string()).unwrap_or_default(),
    }
}

/// Names the strongest identifier that both customers have, with different values.
fn identifier_conflict_warnings(settings: &Settings, sides: [&Customer; 2]) -> Vec<String> {
    let mut differing = settings.names.iter().filter(|n| !settings.shared.contains(*n)).filter_map(|name| {
        let [ours, theirs] = sides.map(|side| side.owned_identifiers().find(|i| i.name == *name));
        let ours = &ours?.value;
        let theirs = &theirs?.value;
        Some(format!(
            "their `{name}` values differ ({ours} and {theirs}), so check that they are one person"
        ))
    });
    differing.next().into_iter().collect()
}
