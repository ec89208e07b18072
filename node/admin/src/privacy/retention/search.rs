//! Scans a shard for inactive customers, or for old history.

use crate::privacy::peer;
use crate::privacy::service::PrivacyService;
use sojourn_engine::catalog::CatalogState;
use sojourn_engine::catalog::topics::choice_key;
use sojourn_engine::convert::value::identifier_to_proto;
use sojourn_engine::erasure::inactivity::{Exemption, exemption};
use sojourn_engine::owner::Shard;
use sojourn_engine::record_id::RecordId;
use sojourn_engine::shard::queries::read::ReadError;
use sojourn_engine::shard::queries::read_links;
use sojourn_engine::shard::replica::customer::CustomerState;
use sojourn_engine::{clock, expiry};
use sojourn_journey::data::time::Time;
use sojourn_node_journeys::executions::{read_error_status, run_blocking_read};
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::cluster::{FindInactive, InactiveFound, erasure_request::Step};
use sojourn_proto::v1::{InactiveCustomer, RetentionCounts};
use std::ops::ControlFlow;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tonic::Status;

/// How many inactive customers a dry run names.
pub(super) const MAX_EXAMPLES: usize = 20;
/// A response ends once it lists this many records.
const MAX_RECORDS_PER_RESPONSE: usize = 1_000;
/// How long a shard's owner scans before it responds.
const SCAN_TIME_SLICE: Duration = Duration::from_millis(250);

/// Scans the next part of a shard, on its owner.
pub(super) async fn find_inactive(
    api: &PrivacyService,
    call: &CallContext,
    workspace: &str,
    request: FindInactive,
) -> Result<InactiveFound, Status> {
    let answer = peer::run_step(api, call, workspace, Step::Inactive(request)).await?;
    Ok(answer.inactive.unwrap_or_default())
}

/// Whether a customer has joined or left a topic since a time. The catalog records that, rather
/// than their record.
fn has_chosen_topics(state: &CatalogState, record: &CustomerState, since: i64) -> bool {
    let workspace = record.workspace.as_str();
    record.customer.owned_identifiers().any(|identifier| {
        let key = choice_key(workspace, RecordId::from_key(workspace, identifier));
        let mut choices = state.suppressions.for_exact_address(workspace, &key);
        choices.any(|choice| choice.at >= since)
    })
}

/// Answers a request on the shard's owner.
pub(in crate::privacy) async fn scan_on_owner(
    api: &PrivacyService,
    shard: Arc<Shard>,
    workspace: String,
    request: FindInactive,
) -> Result<InactiveFound, Status> {
    let state = api.catalog.state();
    let view = api.catalog.newest_view();
    run_blocking_read(move || {
        let mut found = InactiveFound::default();
        let mut counts = RetentionCounts::default();
        let until = Instant::now() + SCAN_TIME_SLICE;
        let is_late = || Instant::now() >= until;
        let cutoff = (request.history_days > 0).then(|| {
            found.history_period =
                expiry::effective_retention(&shard.context, &workspace, request.history_days).0;
            Time(clock::wall().0 - found.history_period)
        });

        let visit = |hash, record: &CustomerState| -> Result<_, ReadError> {
            if let Some(cutoff) = cutoff {
                if let Some(plan) = expiry::plan(&shard.context, hash, record, cutoff, &[])? {
                    let history = counts.history.get_or_insert_default();
                    history.records += 1;
                    history.signals += plan.signals;
                    history.executions += plan.executions;
                }
                return Ok(ControlFlow::Continue(()));
            }

            let active_at = record.last_activity().0;
            if record.pointer().is_some() {
                return Ok(ControlFlow::Continue(()));
            }
            if active_at >= request.before || has_chosen_topics(&state, record, request.before) {
                counts.active += 1;
                return Ok(ControlFlow::Continue(()));
            }

            match exemption(record, &view) {
                Some(Exemption::InJourney) => counts.in_journey += 1,
                Some(Exemption::Awaiting) => counts.awaiting += 1,
                Some(Exemption::HasMembers) => counts.active += 1,
                None => {
                    counts.inactive += 1;
                    if request.list {
                        found.records.push(record.id().to_string());
                    } else if found.examples.len() < MAX_EXAMPLES {
                        let key = Some(identifier_to_proto(&record.customer.key));
                        found.examples.push(InactiveCustomer { key, active_at });
                    }
                }
            }
            Ok(match found.records.len() {
                MAX_RECORDS_PER_RESPONSE.. => ControlFlow::Break(()),
                _ => ControlFlow::Continue(()),
            })
        };

        let next = read_links::for_each_record(&*shard, &workspace, request.after, is_late, visit);
        found.next = next.map_err(|error| read_error_status(&error))?;
        found.counts = Some(counts);
        Ok(found)
    })
    .await
}
