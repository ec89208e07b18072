//! Starts and confirms erasures, on the catalog's owner.

use super::service::PrivacyService;
use super::{receipt, records};
use crate::backups::archive::Location;
use crate::limits;
use sojourn_engine::audit::pseudonym_text;
use sojourn_engine::catalog::CatalogState;
use sojourn_engine::clock;
use sojourn_engine::erasure::RecordId;
use sojourn_journey::feature::Feature;
use sojourn_journey::signal::Identifier;
use sojourn_node_runtime::cluster_key::cluster_key;
use sojourn_node_runtime::context::SUSPENDED;
use sojourn_node_runtime::errors::{self, with_reason};
use sojourn_node_runtime::fields::{actor, identifier, workspace};
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::stored::{self, Erasure, ErasureChange, catalog_change::Change};
use sojourn_proto::v1;
use std::time::Duration;
use tokio::time::Instant;
use tonic::{Code, Status};

const REASON_BYTES: usize = 256;
/// A shorter value may occur in a reason by chance.
const TELLING_BYTES: usize = 6;
const POLL: Duration = Duration::from_millis(20);
const DAY: i64 = 86_400_000_000;
/// Backups build on a full one for this many days, and keep its data for as long as they are kept.
const FULL_BACKUP_DAYS: i64 = 7;

fn required<'a>(field: &str, text: &'a str, most: usize) -> Result<&'a str, Status> {
    if text.trim().is_empty() || text.len() > most {
        return Err(errors::invalid_field(
            field,
            format!("expected 1 to {most} bytes"),
        ));
    }
    Ok(text)
}

/// Handles `Privacy.Erase`.
pub(crate) async fn erase(
    api: &PrivacyService,
    call: &CallContext,
    request: &v1::EraseCustomerRequest,
) -> Result<v1::Erasure, Status> {
    // The request may have been forwarded to this node, but its calls to the customer's shards start here.
    let call = &CallContext {
        forwarded: false,
        ..*call
    };
    let (space, by) = (workspace(&request.workspace)?, actor(&request.actor)?);
    let customer = identifier("customer", request.customer.clone())?;
    let id = required("id", &request.id, sojourn_journey::limits::SIGNAL_ID_BYTES)?;
    let reason = required("reason", &request.reason, REASON_BYTES)?;
    let value = customer.value.to_lowercase();
    if value.len() >= TELLING_BYTES && reason.to_lowercase().contains(&value) {
        let why = "it contains the customer's identifier, but the reason is kept forever; use a ticket number instead";
        return Err(errors::invalid_field("reason", why));
    }
    if api.topology.is_suspended() {
        return Err(errors::status_of(SUSPENDED));
    }
    cluster_key(api, call).await?;
    let draft = Erasure {
        workspace: space.to_owned(),
        pseudonym: pseudonym_text(api.catalog.hooks().key(), space, &customer),
        actor: by.to_owned(),
        reason: reason.to_owned(),
        // The caller may have derived it from an identifier.
        request_id: format!("{:032x}", xxhash_rust::xxh3::xxh3_128(id.as_bytes())),
        now: request.now,
        ..Erasure::default()
    };
    let earlier = repeated(&api.catalog.state(), &draft).cloned();
    let started = match earlier {
        Some(earlier) => earlier,
        None => {
            let record = [RecordId::of(space, &customer).to_string()];
            let found = records::find(api, call, space, &record, i64::MAX).await?;
            if !request.allow_unknown && !found.values().any(|record| record.exists) {
                return Err(unknown_customer(api, space, &customer, &record[0]));
            }
            start(api, call, draft.clone(), &found).await?
        }
    };
    if started.pseudonym != draft.pseudonym {
        let text = "nothing was erased, because this ID has been used to erase another customer";
        return Err(with_reason(Code::FailedPrecondition, "id_used", text));
    }
    loop {
        let state = api.catalog.state();
        let erasure = state.erasures.get(&started.id).unwrap_or(&started);
        if erasure.removed_at > 0 || Instant::now() + POLL >= call.until {
            return Ok(receipt::of(erasure, &state.cluster));
        }
        tokio::time::sleep(POLL).await;
    }
}

fn unknown_customer(
    api: &PrivacyService,
    space: &str,
    customer: &Identifier,
    record: &String,
) -> Status {
    let state = api.catalog.state();
    let earlier = state
        .erasures
        .all()
        .rfind(|erasure| erasure.records.contains(record));
    let text = match earlier {
        Some(erasure) => format!(
            "{customer} has already been erased; the receipt is {}",
            erasure.id
        ),
        None => format!(
            "no customer {customer} exists in workspace {space}; check the spelling, or use --allow-unknown to erase \
             the identifier from backups and the suppression list"
        ),
    };
    with_reason(Code::NotFound, "not_found", text)
}

/// Starts to erase all customers of a workspace that takes no signals any more, or returns the receipt if that has
/// been done. Call it on the catalog's owner.
///
/// # Errors
/// The feature level is too low, or the catalog cannot be changed now.
pub async fn erase_workspace(
    api: &PrivacyService,
    call: &CallContext,
    workspace: &str,
    actor: &str,
) -> Result<v1::Erasure, Status> {
    api.require(Feature::Erasure)?;
    // A restore can reopen the workspace, which may then be deleted again.
    let state = api.catalog.state();
    let deleted_at = state.workspaces.get(workspace).and_then(|w| w.deleted_at);
    let draft = Erasure {
        request_id: format!("deleted at {}", deleted_at.unwrap_or(0)),
        workspace: workspace.to_owned(),
        actor: actor.to_owned(),
        reason: "the workspace was deleted".to_owned(),
        ..Erasure::default()
    };
    let erasure = start(api, call, draft, &records::Found::new()).await?;
    Ok(receipt::of(&erasure, &api.catalog.state().cluster))
}

fn repeated<'a>(state: &'a CatalogState, draft: &Erasure) -> Option<&'a Erasure> {
    let mut all = state.erasures.all();
    all.rfind(|e| e.request_id == draft.request_id && e.workspace == draft.workspace)
}

/// Stores a new erasure, unless the same request has done so.
async fn start(
    api: &PrivacyService,
    call: &CallContext,
    mut erasure: Erasure,
    found: &records::Found,
) -> Result<Erasure, Status> {
    let (by, plan) = (erasure.actor.clone(), &api.privacy.backup);
    let scheduled = plan.to.as_deref().and_then(|to| Location::parse(to).ok());
    let prepare = |state: &CatalogState| {
        if let Some(earlier) = repeated(state, &erasure) {
            erasure = earlier.clone();
            return Ok(None);
        }
        let erasures = &state.erasures;
        if erasures.all().len() >= limits::ERASURES {
            return Err(format!(
                "a cluster keeps at most {} erasures",
                limits::ERASURES
            ));
        }
        let latest = erasures.all().next_back().map_or(0, |latest| latest.at);
        erasure.at = clock::wall().0.max(latest + 1);
        erasure.id = format!("{:014x}", erasure.at);
        erasure.origin = match erasures.origin.as_str() {
            "" => api.membership.cluster.clone(),
            origin => origin.to_owned(),
        };
        let nodes = state.cluster.present().map(|node| stored::ErasureNode {
            node: node.id,
            ..Default::default()
        });
        erasure.nodes = nodes.collect();
        let mut places = erasures.locations.clone();
        if let Some(scheduled) = scheduled.map(|location| location.name()) {
            let days = FULL_BACKUP_DAYS + i64::from(plan.keep_days) + 1;
            erasure.backups_until = erasure.at + days * DAY;
            places.retain(|place| *place != scheduled);
            places.push(scheduled);
        }
        let locations = places.into_iter().map(|place| stored::ErasureLocation {
            place,
            recorded_at: 0,
        });
        erasure.locations = locations.collect();
        records::absorb(&mut erasure, found);
        let change = records::hide_addresses(&mut erasure, state);
        Ok(Some(Change::Erasure(ErasureChange {
            request: Some(erasure.clone()),
            ..change
        })))
    };
    let stored = api.catalog.change_unviewed(&by, call.left(), prepare).await;
    stored.map_err(errors::not_changed)?;
    api.privacy.requested.notify_one();
    Ok(erasure)
}

/// Handles `Privacy.ConfirmErasure`.
pub(crate) async fn confirm(
    api: &PrivacyService,
    call: &CallContext,
    request: &v1::ConfirmErasureRequest,
) -> Result<v1::Erasure, Status> {
    let (space, by) = (workspace(&request.workspace)?, actor(&request.actor)?);
    let reason = required("reason", &request.reason, REASON_BYTES)?;
    receipt::find(&api.catalog.state(), space, &request.id)?;
    let prepare = |state: &CatalogState| {
        let found = receipt::find(state, space, &request.id);
        let mut erasure = found.map_err(|status| status.message().to_owned())?.clone();
        match receipt::of(&erasure, &state.cluster).state() {
            v1::ErasureState::ActionNeeded => {}
            v1::ErasureState::Complete => return Ok(None),
            _ => {
                return Err(
                    "the erasure cannot be confirmed until every node has purged".to_owned(),
                );
            }
        }
        erasure.confirmed_at = clock::wall().0;
        erasure.confirmed = Some(v1::By {
            actor: by.to_owned(),
            reason: reason.to_owned(),
        });
        let unreachable = erasure.locations.iter().filter(|l| l.recorded_at == 0);
        let forgotten = unreachable.filter(|_| request.forget_locations);
        Ok(Some(Change::Erasure(ErasureChange {
            forget_locations: forgotten.map(|location| location.place.clone()).collect(),
            confirm: Some(erasure),
            ..Default::default()
        })))
    };
    let stored = api.catalog.change_unviewed(by, call.left(), prepare).await;
    stored.map_err(errors::not_changed)?;
    let state = api.catalog.state();
    Ok(receipt::of(
        receipt::find(&state, space, &request.id)?,
        &state.cluster,
    ))
}
