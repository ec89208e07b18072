//! Starts broadcasts when they are due and ends them, while this node owns the catalog. Every step
//! starts from the catalog, so a new owner simply continues.

use super::email;
use super::progress::BroadcastProgress;
use crate::batches::BatchesService;
use crate::journeys::figures;
use crate::limits;
use sojourn_engine::batch::coordinator::ask_each_shard;
use sojourn_engine::catalog::CatalogState;
use sojourn_engine::catalog::broadcasts::email::without_sent_email;
use sojourn_engine::catalog::broadcasts::{BroadcastStep, is_due, is_late, schedule};
use sojourn_engine::clock;
use sojourn_journey::customers::broadcast::journey_name;
use sojourn_journey::data::time::Time;
use sojourn_journey::feature::Feature;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::jobs::OwnerLoop;
use sojourn_proto::stored::{
    BroadcastChange, CatalogBroadcast, batch_request, catalog_change::Change,
};
use sojourn_proto::v1::BroadcastState;
use std::collections::HashMap;
use std::time::Duration;
use tokio::time::Instant;

/// How often broadcasts are checked.
const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// How long the number of waiting emails must stay the same before the shards are scanned for them.
const RECOUNT_AFTER: Duration = Duration::from_secs(30);

/// By batch, the number of waiting emails and since when it has been the same.
type WaitingEmailCounts = HashMap<u64, (u64, Instant)>;

pub(super) async fn run(api: BatchesService) {
    let mut owner = OwnerLoop::every(&api.membership, POLL_INTERVAL).and_on_catalog_changes();
    let mut waiting = WaitingEmailCounts::new();
    loop {
        owner.next_turn().await;
        let all = api.catalog.state().broadcasts.clone();
        let sending: Vec<_> =
            all.all().filter(|b| b.state() == BroadcastState::Sending).cloned().collect();
        waiting.retain(|batch, _| sending.iter().any(|b| b.batch == *batch));
        for broadcast in sending {
            let step = next_step(&api, &broadcast, &mut waiting).await;
            Box::pin(update_record(&api, &broadcast, step)).await;
        }
    }
}

async fn next_step(
    api: &BatchesService,
    broadcast: &CatalogBroadcast,
    waiting: &mut WaitingEmailCounts,
) -> Option<BroadcastStep> {
    let now = clock::wall();
    if broadcast.listed.is_none() && is_late(broadcast, Time(broadcast.starts_at), now) {
        return Some(BroadcastStep::Drop);
    }
    if is_due(broadcast, now) {
        return Some(BroadcastStep::Start);
    }
    let has_expired = is_late(broadcast, schedule(broadcast).latest_due_time(), now);
    if broadcast.entries.is_none() {
        return has_expired.then_some(BroadcastStep::Drop);
    }

    let call = CallContext::internal();
    let journey = journey_name(&broadcast.name);
    let counted = figures::exact_counters(api, &call, &broadcast.workspace, &journey).await;
    let progress = BroadcastProgress::new(broadcast, None, &counted.ok()?.0);
    let count = progress.counts.waiting;
    let is_done = count == 0
        || (progress.before_email == 0
            && has_stalled(waiting, broadcast.batch, count)
            && has_no_pending_emails(api, broadcast).await);
    if !is_done {
        return has_expired.then_some(BroadcastStep::Drop);
    }
    Some(if progress.was_late { BroadcastStep::Drop } else { BroadcastStep::Finish })
}

/// Whether a count has stayed the same for [`RECOUNT_AFTER`]. If so, the period starts again.
fn has_stalled(waiting: &mut WaitingEmailCounts, batch: u64, count: u64) -> bool {
    let seen = waiting.entry(batch).or_insert((count, Instant::now()));
    let has_stalled = seen.0 == count && seen.1.elapsed() >= RECOUNT_AFTER;
    if has_stalled || seen.0 != count {
        *seen = (count, Instant::now());
    }
    has_stalled
}

/// Scans the shards. An erasure removes a pending email without a result, so the counters alone may
/// never add up.
async fn has_no_pending_emails(api: &BatchesService, broadcast: &CatalogBroadcast) -> bool {
    let step = batch_request::Step::Unsent(without_sent_email(broadcast));
    let answers = ask_each_shard(api, 0, step, limits::DEFAULT_REQUEST_DEADLINE).await;
    answers.iter().all(|answer| answer.as_ref().is_ok_and(|answer| answer.total == 0))
}

/// Takes a step, and copies the email if it is new or has been edited. Does nothing if the
/// broadcast has changed since it was read.
async fn update_record(api: &BatchesService, read: &CatalogBroadcast, step: Option<BroadcastStep>) {
    let is_starting = matches!(step, Some(BroadcastStep::Start));
    let copied = if is_starting || read.batch != 0 {
        email::with_new_email_copy_if_changed(&api.api, read).await
    } else {
        None
    };
    // An edit that is noticed only as the broadcast ends may have reached nobody.
    let copied = match (copied, step) {
        (Some(copied), None | Some(BroadcastStep::Start)) => {
            super::web_version::with_current_pages(&api.api, copied).await
        }
        (copied, _) => copied,
    };
    if step.is_none() && copied.is_none() {
        return;
    }

    let tracked = api.require_feature(Feature::BroadcastChoices).is_ok()
        && crate::tracking::is_email_tracking_enabled(api, &read.workspace);
    let prepare = |state: &CatalogState| {
        let stored = state.broadcasts.get(&read.workspace, &read.name);
        if stored.is_none_or(|stored| **stored != *read) {
            return Ok(None);
        }
        let mut broadcast = copied.as_ref().unwrap_or(read).clone();
        if is_starting {
            broadcast.tracked = tracked;
        }
        let change = match step {
            Some(step) => step.apply(&broadcast, &state.batches, clock::wall())?,
            None => Some(BroadcastChange { broadcast: Some(broadcast), batch: None }),
        };
        Ok(change.map(Change::Broadcast))
    };
    if let Err(error) =
        api.catalog.change("sojourn", limits::DEFAULT_REQUEST_DEADLINE, prepare).await
    {
        tracing::warn!(workspace = read.workspace, name = read.name, %error, "a broadcast could not be updated; trying again");
    }
}
