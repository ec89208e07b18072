//! Starts and confirms erasures, on the catalog's owner.

use super::service::PrivacyService;
use super::subject::{DataSubject, RecordSelection};
use super::{copies, receipt, records};
use crate::backups::archive::Location;
use sojourn_engine::audit::pseudonym_text;
use sojourn_engine::catalog::CatalogState;
use sojourn_engine::clock;
use sojourn_engine::erasure::matcher::address_of;
use sojourn_node_runtime::cluster_key::ensure_cluster_key;
use sojourn_node_runtime::context::SUSPENDED_REPLY;
use sojourn_node_runtime::errors::{self, with_reason};
use sojourn_node_runtime::fields::{validate_actor, validate_workspace};
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::stored::{self, Erasure, ErasureChange, catalog_change::Change};
use sojourn_proto::v1;
use std::time::Duration;
use tokio::time::Instant;
use tonic::{Code, Status};

const MAX_REASON_BYTES: usize = 256;
/// A shorter value may occur in a reason by chance.
const MIN_IDENTIFYING_BYTES: usize = 6;
const POLL_INTERVAL: Duration = Duration::from_millis(20);
const DAY_MICROS: i64 = 86_400_000_000;
/// Backups build on a full one for this many days, and keep its data for as long as they are kept.
const FULL_BACKUP_INTERVAL_DAYS: i64 = 7;

fn require_text<'a>(field: &str, text: &'a str, most: usize) -> Result<&'a str, Status> {
    if text.trim().is_empty() || text.len() > most {
        return Err(errors::invalid_field(field, format!("expected 1 to {most} bytes")));
    }
    Ok(text)
}

/// The stored form of a request's ID, which the caller may have derived from an identifier.
pub(super) fn hashed_id(id: &str) -> String {
    format!("{:032x}", xxhash_rust::xxh3::xxh3_128(id.as_bytes()))
}

/// Handles `Privacy.Erase`.
pub(crate) async fn erase(
    api: &PrivacyService,
    call: &CallContext,
    request: &v1::EraseCustomerRequest,
) -> Result<v1::Erasure, Status> {
    // The request may have been forwarded to this node, but its calls to the customer's shards
    // start here.
    let call = &CallContext { forwarded: false, ..*call };
    let subject =
        DataSubject::new(api, &request.workspace, request.customer.clone(), request.scope)?;
    let space = subject.workspace;
    let customer = &subject.identifier;
    let by = validate_actor(&request.actor)?;
    let id = require_text("id", &request.id, sojourn_journey::limits::MAX_SIGNAL_ID_BYTES)?;
    let reason = require_text("reason", &request.reason, MAX_REASON_BYTES)?;
    reject_identifier_in_reason(reason, &customer.value)?;
    if api.topology.is_suspended() {
        return Err(errors::reply_to_status(SUSPENDED_REPLY));
    }

    ensure_cluster_key(api, call).await?;
    let draft = Erasure {
        workspace: space.to_owned(),
        pseudonym: pseudonym_text(api.catalog.hooks().key(), space, customer),
        actor: by.to_owned(),
        reason: reason.to_owned(),
        request_id: hashed_id(id),
        now: request.now,
        ..Erasure::default()
    };

    let earlier = find_earlier_attempt(&api.catalog.state(), &draft);
    let (started, selection) = match earlier {
        Some(earlier) => (earlier, None),
        None => {
            let selection = select_records(&subject, call, request).await?;
            let found = subject.inspect(call, &selection).await?;
            let mut draft = draft.clone();
            record_unselected_customers(&mut draft, &subject, &selection);
            let started = start_erasure(api, call, draft, &found).await?;
            (started, Some(selection))
        }
    };
    if started.pseudonym != draft.pseudonym {
        let text = "nothing was erased, because this ID has been used to erase another customer";
        return Err(with_reason(Code::FailedPrecondition, "id_used", text));
    }

    loop {
        let state = api.catalog.state();
        let erasure = state.erasures.get(&started.id).unwrap_or_else(|| started.clone());
        if erasure.removed_at > 0 || Instant::now() + POLL_INTERVAL >= call.until {
            return Ok(v1::Erasure {
                records: selection.unwrap_or_default().records,
                ..receipt::build(&api.privacy, &erasure, &state.cluster)
            });
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

fn reject_identifier_in_reason(reason: &str, value: &str) -> Result<(), Status> {
    if value.len() >= MIN_IDENTIFYING_BYTES && reason.to_lowercase().contains(&value.to_lowercase())
    {
        let why = "it contains the customer's identifier, but the reason is kept forever; use a ticket number instead";
        return Err(errors::invalid_field("reason", why));
    }
    Ok(())
}

/// Chooses the records to erase.
async fn select_records(
    subject: &DataSubject<'_>,
    call: &CallContext,
    request: &v1::EraseCustomerRequest,
) -> Result<RecordSelection, Status> {
    let mut scan = subject.scan(&request.search_token).map_err(|_| {
        errors::invalid_field(
            "search_token",
            "expected the token that ListRecords returned for this identifier",
        )
    })?;

    let selection = match subject
        .search(&call.with_timeout(call.time_left() * 2 / 3), &mut scan)
        .await
    {
        Ok(Some(selection)) => selection,
        // A large workspace or an unavailable shard must not prevent erasing a customer by their
        // key.
        unfinished => {
            let selection = subject.select_without_search(call).await?;
            if selection.covered.is_empty() && !request.allow_unknown {
                let text = "nothing was erased, because the search for the customer's records ran out of time; pass the \
                            search token of ListRecords, as `sojourn customer erase` does";
                unfinished?;
                return Err(with_reason(Code::FailedPrecondition, "refused", text));
            }
            selection
        }
    };

    if !subject.is_known(&selection)? && !request.allow_unknown {
        return Err(unknown_customer_error(subject, &selection));
    }
    Ok(selection)
}

fn record_unselected_customers(
    erasure: &mut Erasure,
    subject: &DataSubject<'_>,
    selection: &RecordSelection,
) {
    // Separate people need no review, so the receipt only notes them.
    let separate = selection.separate.len() as u32;
    let mentions =
        selection.records.iter().filter(|one| one.relation() == v1::RecordMatch::Mention);
    erasure.left_out = selection.unselected_customer_count() as u32 - separate;
    erasure.others = separate + mentions.count() as u32;
    erasure.separate = selection.separate.concat();
    erasure.unsearched = selection.is_partial;

    // Erasing an ID by its key is about that record, but anything else is about a person, wherever
    // they are.
    let has_key = selection.covered.contains(&subject.id());
    erasure.needs_review = !has_key || address_of(&subject.identifier).is_some();
}

fn unknown_customer_error(subject: &DataSubject<'_>, selection: &RecordSelection) -> Status {
    let earlier = subject.api.catalog.state().erasures.find_by_record(&subject.id()).next();
    let text = match earlier {
        Some(erasure) => {
            format!("{} has already been erased; the receipt is {}", subject.identifier, erasure.id)
        }
        None => format!(
            "{}; check the spelling, or use --allow-unknown to erase the identifier from backups",
            subject.not_found_message(selection)
        ),
    };
    with_reason(Code::NotFound, "not_found", text)
}

/// Starts to erase all customers of a workspace that takes no signals any more, or returns the
/// receipt if that has been done. Call it on the catalog's owner.
///
/// # Errors
/// The catalog cannot be changed now.
pub async fn erase_workspace(
    api: &PrivacyService,
    call: &CallContext,
    workspace: &str,
    actor: &str,
) -> Result<v1::Erasure, Status> {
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
    let erasure = start_erasure(api, call, draft, &records::InspectedRecords::new()).await?;
    Ok(receipt::build(&api.privacy, &erasure, &api.catalog.state().cluster))
}

fn find_earlier_attempt(state: &CatalogState, draft: &Erasure) -> Option<Erasure> {
    state.erasures.find_by_request_id(&draft.workspace, &draft.request_id)
}

/// Gives a new erasure its ID and time, and the nodes and backup locations that it must reach.
pub(super) fn schedule(api: &PrivacyService, erasure: &mut Erasure, state: &CatalogState) {
    let plan = &api.privacy.backup;
    let scheduled = plan.to.as_deref().and_then(|to| Location::parse(to).ok());
    let erasures = &state.erasures;
    let latest = erasures.latest().map_or(0, |latest| latest.at);
    erasure.at = clock::wall().0.max(latest + 1);
    erasure.id = format!("{:014x}", erasure.at);
    erasure.origin = match erasures.origin.as_str() {
        "" => api.membership.cluster.clone(),
        origin => origin.to_owned(),
    };
    let nodes = state
        .cluster
        .members()
        .map(|node| stored::ErasureNode { node: node.id, ..Default::default() });
    erasure.nodes = nodes.collect();
    let mut places = erasures.locations.clone();
    if let Some(scheduled) = scheduled.map(|location| location.name()) {
        // The shipped log goes with the backup that precedes it, so this date covers it too. Only
        // the next backup deletes an expired one.
        let interval =
            i64::from(u16::try_from(plan.every_seconds.div_ceil(86_400)).unwrap_or(u16::MAX));
        let days = FULL_BACKUP_INTERVAL_DAYS + i64::from(plan.keep_days) + interval.max(1);
        erasure.backups_until = erasure.at + days * DAY_MICROS;
        places.retain(|place| *place != scheduled);
        places.push(scheduled);
    }
    let locations =
        places.into_iter().map(|place| stored::ErasureLocation { place, recorded_at: 0 });
    erasure.locations = locations.collect();
}

/// Stores a new erasure, unless the same request has done so.
async fn start_erasure(
    api: &PrivacyService,
    call: &CallContext,
    mut erasure: Erasure,
    found: &records::InspectedRecords,
) -> Result<Erasure, Status> {
    let by = erasure.actor.clone();
    let prepare = |state: &CatalogState| {
        if let Some(earlier) = find_earlier_attempt(state, &erasure) {
            erasure = earlier;
            return Ok(None);
        }
        schedule(api, &mut erasure, state);
        copies::record_search_terms(&mut erasure, found);
        records::copy_into_erasure(&mut erasure, found, state);
        let change = records::hash_suppressions_change(&mut erasure, state);
        Ok(Some(Change::Erasure(ErasureChange { request: Some(erasure.clone()), ..change })))
    };
    api.catalog
        .change_without_awaiting_view(&by, call.time_left(), prepare)
        .await
        .map_err(errors::catalog_change_status)?;
    api.privacy.requested.notify_one();
    Ok(erasure)
}

/// Handles `Privacy.ConfirmErasure`.
pub(crate) async fn confirm(
    api: &PrivacyService,
    call: &CallContext,
    request: &v1::ConfirmErasureRequest,
) -> Result<v1::Erasure, Status> {
    let space = validate_workspace(&request.workspace)?;
    let by = validate_actor(&request.actor)?;
    let reason = require_text("reason", &request.reason, MAX_REASON_BYTES)?;
    receipt::find_erasure(&api.catalog.state(), space, &request.id)?;

    let prepare = |state: &CatalogState| {
        let mut erasure = receipt::find_erasure(state, space, &request.id)
            .map_err(|status| status.message().to_owned())?;
        match receipt::build(&api.privacy, &erasure, &state.cluster).state() {
            v1::ErasureState::ActionNeeded => {}
            v1::ErasureState::Complete => return Ok(None),
            _ => {
                return Err(
                    "the erasure cannot be confirmed until every node has purged".to_owned()
                );
            }
        }

        erasure.confirmed_at = clock::wall().0;
        erasure.confirmed = Some(v1::By { actor: by.to_owned(), reason: reason.to_owned() });
        let forgotten = erasure
            .locations
            .iter()
            .filter(|l| l.recorded_at == 0)
            .filter(|_| request.forget_locations);
        Ok(Some(Change::Erasure(ErasureChange {
            forget_locations: forgotten.map(|location| location.place.clone()).collect(),
            confirm: Some(erasure),
            ..Default::default()
        })))
    };

    api.catalog
        .change_without_awaiting_view(by, call.time_left(), prepare)
        .await
        .map_err(errors::catalog_change_status)?;
    let state = api.catalog.state();
    Ok(receipt::build(
        &api.privacy,
        &receipt::find_erasure(&state, space, &request.id)?,
        &state.cluster,
    ))
}
