//! Counts an audience's members on every shard, and adds up the shards' [reviews](super::review) of
//! them.

use super::BatchesService;
use super::counts::{UnfinishedReason, add_exclusion_count, add_recipient_consent};
use super::review::{ranges_to_review, review_members, should_continue};
use crate::executions::target::run_blocking_read;
use crate::{limits, spare_cores};
use sojourn_engine::batch::coordinator::{Cluster, member_limit_error};
use sojourn_engine::batch::members;
use sojourn_engine::batch::once::{self, is_once_per_address};
use sojourn_engine::batch::recipients::Recipients;
use sojourn_engine::catalog::CatalogState;
use sojourn_engine::catalog::batches::enrolment;
use sojourn_engine::catalog::broadcasts::email::{template_name, without_sent_email};
use sojourn_engine::owner::Shard;
use sojourn_journey::customers::broadcast::{SHARED_ADDRESS_REASON, journey_name};
use sojourn_node_runtime::errors::with_reason;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::stored::{
    BatchAnswer, BatchRequest, CatalogBatch, CatalogBroadcast, CountMembers, batch_request::Step,
};
use sojourn_proto::v1;
use std::cmp::Reverse;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;
use tonic::{Code, Status};

/// How long a request waits for an audience that is being computed.
const AUDIENCE_READY_TIMEOUT: Duration = Duration::from_secs(1);
const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// How long a review reads one shard before it lets the node's other reviews run.
const SCAN_TIME_SLICE: Duration = Duration::from_millis(250);

/// A request to count the members of an audience's newest revision.
pub(crate) fn audience_request(
    state: &CatalogState,
    space: &str,
    audience: &str,
) -> Result<CountMembers, Status> {
    let saved = state.audiences.get(space, audience).ok_or_else(|| {
        let text = format!("there is no audience {audience:?} in workspace {space}");
        with_reason(Code::NotFound, "not_found", text)
    })?;
    Ok(CountMembers {
        workspace: space.to_owned(),
        audience: audience.to_owned(),
        revision: saved.revision,
        ..CountMembers::default()
    })
}

/// A request to review a broadcast's recipients.
pub(crate) fn broadcast_request(
    state: &CatalogState,
    broadcast: &CatalogBroadcast,
) -> Result<CountMembers, Status> {
    let mut revision = 0;
    for audience in Recipients::for_broadcast(broadcast).audiences() {
        revision = audience_request(state, &broadcast.workspace, audience)?.revision.max(revision);
    }
    Ok(CountMembers {
        workspace: broadcast.workspace.clone(),
        audience: broadcast.content.clone().unwrap_or_default().audience,
        revision,
        broadcast: Some(without_sent_email(broadcast)),
        ..CountMembers::default()
    })
}

pub(super) fn recipients(wanted: &CountMembers) -> Recipients<'_> {
    Recipients::new(&wanted.audience, wanted.broadcast.as_ref())
}

/// Adds up the counts of all shards.
///
/// # Errors
/// A shard did not answer, or the audience is being computed. A partial count is never returned: if
/// the time runs out, the same request continues it.
pub(crate) async fn count(
    api: &BatchesService,
    call: &CallContext,
    wanted: CountMembers,
) -> Result<v1::AudienceReach, Status> {
    let answers = gather_shard_counts(api, &wanted, call.time_left()).await?;
    combine_shard_counts(answers, &wanted).await
}

/// Whether the first page of any shard has a member who would be reached.
pub(crate) async fn sample_reaches_anyone(
    api: &BatchesService,
    call: &CallContext,
    wanted: &CountMembers,
) -> Result<bool, Status> {
    let sample = CountMembers { sample: true, ..wanted.clone() };
    Ok(count(api, call, sample).await?.reached > 0)
}

pub(super) async fn combine_shard_counts(
    answers: Vec<BatchAnswer>,
    wanted: &CountMembers,
) -> Result<v1::AudienceReach, Status> {
    let once_per_address = wanted.broadcast.iter().any(is_once_per_address);
    run_blocking_read(move || Ok(sum_reach(answers, once_per_address))).await
}

/// Collects each shard's count, and fails as [`count`] does.
pub(super) async fn gather_shard_counts(
    api: &BatchesService,
    wanted: &CountMembers,
    within: Duration,
) -> Result<Vec<BatchAnswer>, Status> {
    let start = Instant::now();
    let give_up = start + AUDIENCE_READY_TIMEOUT.min(within / 3);
    let unfinished = |state: &str| {
        let text = format!("{} is still being {state}", recipients(wanted).name());
        with_reason(Code::FailedPrecondition, "computing", text)
    };
    let ask = |shard: u32, from: u64| {
        let mut wanted = wanted.clone();
        wanted.from = from;
        let request = BatchRequest { shard, batch: 0, step: Some(Step::Members(wanted)) };
        Cluster::ask(api, request, within.saturating_sub(start.elapsed()) * 3 / 4)
    };

    loop {
        match api.counts.advance(wanted, api.shards.count(), &ask).await {
            Ok(answers) => return Ok(answers),
            Err(UnfinishedReason::Computing) if Instant::now() < give_up => {
                tokio::time::sleep(POLL_INTERVAL).await;
            }
            Err(UnfinishedReason::Computing) => {
                return Err(unfinished("computed; try again when it is ready"));
            }
            Err(UnfinishedReason::Counting) if start.elapsed() < within / 3 => {}
            Err(UnfinishedReason::Counting) => {
                return Err(unfinished("counted; try again to continue"));
            }
            Err(UnfinishedReason::Failed(why)) => {
                let text = format!("the members could not be counted: {why}");
                return Err(with_reason(Code::Unavailable, "busy", text));
            }
        }
    }
}

fn sum_reach(answers: Vec<BatchAnswer>, once_per_address: bool) -> v1::AudienceReach {
    let mut reach = v1::AudienceReach::default();
    let mut addresses = Vec::new();
    for answer in answers {
        reach.members += answer.total;
        addresses.extend(answer.addresses);
        add_recipient_consent(&mut reach.consent, answer.consent);
        for (all, more) in
            [(&mut reach.excluded, answer.excluded), (&mut reach.notes, answer.notes)]
        {
            for one in more {
                add_exclusion_count(all, &one.code, &one.reason, one.count);
            }
        }
    }

    let copies = once::count_duplicates(addresses.clone());
    if let Some(consent) = reach.consent.as_mut().filter(|_| once_per_address && copies > 0) {
        let subscribed = once::count_subscribed_duplicates(addresses);
        consent.subscribed = consent.subscribed.saturating_sub(subscribed as u64);
        consent.never_asked = consent.never_asked.saturating_sub((copies - subscribed) as u64);
    }
    if copies > 0 {
        let (all, reason) = if once_per_address {
            (&mut reach.excluded, SHARED_ADDRESS_REASON)
        } else {
            (&mut reach.notes, "extra copy to a shared address")
        };
        add_exclusion_count(all, "shared_address", reason, copies as u64);
    }

    for all in [&mut reach.excluded, &mut reach.notes] {
        all.sort_by_cached_key(|one| (Reverse(one.count), one.code.clone(), one.reason.clone()));
    }
    let excluded = reach.excluded.iter().map(|one| one.count).sum();
    reach.reached = reach.members.saturating_sub(excluded);
    reach
}

/// Each shard's [choices](once::assign_addresses), if a batch's broadcast goes to each address
/// once.
pub(super) async fn choose_once_per_address(
    api: &BatchesService,
    batch: &CatalogBatch,
) -> Result<Vec<Vec<u64>>, Status> {
    let state = api.catalog.state();
    let space = &batch.workspace;
    let Some(broadcast) = enrolment(batch)
        .and_then(|enrol| state.broadcasts.get(space, &enrol.broadcast))
        .filter(|broadcast| is_once_per_address(broadcast))
    else {
        return Ok(Vec::new());
    };

    let wanted = CountMembers { batch: batch.number, ..broadcast_request(&state, broadcast)? };
    // Another attempt would commit the lists again, so the count continues for as long as it is
    // needed.
    let may_continue = || {
        let state = api.catalog.state();
        api.membership.is_coordinator()
            && state.batches.get(batch.number).is_some_and(|now| now.state == batch.state)
    };
    let answers = loop {
        match gather_shard_counts(api, &wanted, sojourn_engine::limits::MAX_REQUEST_DEADLINE).await
        {
            Err(status) if status.code() == Code::FailedPrecondition && may_continue() => {}
            result => break result?,
        }
    };

    run_blocking_read(move || Ok(once::assign_addresses(answers))).await
}

/// Fails if an audience has more members than a ceiling or a batch allows. The batch checks its
/// list again.
pub(crate) async fn check_recipient_limit(
    api: &BatchesService,
    call: &CallContext,
    wanted: CountMembers,
    at_most: u64,
) -> Result<(), Status> {
    let mut total = wanted.clone();
    if recipients(&wanted).is_audience() {
        total.broadcast = None;
    } else {
        total.only_total = true;
    }
    let members = count(api, call, total).await?.members;
    check_member_count(&wanted, members, at_most)
}

/// Like [`check_recipient_limit`], for members who have been counted.
pub(crate) fn check_member_count(
    wanted: &CountMembers,
    members: u64,
    at_most: u64,
) -> Result<(), Status> {
    let Some(why) = member_limit_error(&recipients(wanted).name(), members, at_most) else {
        return Ok(());
    };
    let text = format!("{why}; nothing was changed");
    Err(with_reason(Code::FailedPrecondition, "too_many", text))
}

/// Answers for one shard, which this node owns, or for as much of it as can be read in time.
pub(super) async fn count_in_shard(
    api: &BatchesService,
    shard: Arc<Shard>,
    wanted: &CountMembers,
    until: Instant,
) -> Result<BatchAnswer, String> {
    let total =
        members::count(&shard.context, &wanted.workspace, &wanted.audience, wanted.revision);
    let total =
        total.filter(|_| !recipients(wanted).awaits_orders(&shard.context, &wanted.workspace));
    if total.is_none() || (wanted.enrol.is_none() && wanted.broadcast.is_none()) {
        return Ok(BatchAnswer {
            total: total.unwrap_or(0),
            computing: total.is_none(),
            ..BatchAnswer::default()
        });
    }

    // The rest of the time is for answering.
    let until = until - until.saturating_duration_since(Instant::now()) / 4;
    // A count that sending waits for takes one core at the normal priority, so that a busy node
    // still starts its broadcasts.
    let is_for_sending = wanted.urgent || wanted.only_total || wanted.batch != 0;
    let threads = if is_for_sending {
        &api.scans
    } else if wanted.sample {
        &api.sample_threads
    } else {
        &api.review_threads
    };
    let mut answer = BatchAnswer { next: Some(wanted.from), ..BatchAnswer::default() };

    while let Ok(turn) = tokio::time::timeout_at(until, threads.clone().acquire_owned()).await {
        // Queries would wait for a thread that held the index at a low priority.
        let ranges = {
            let shard = shard.clone();
            let request = wanted.clone();
            let from = answer.next.unwrap_or_default();
            run_blocking_read(move || Ok(ranges_to_review(&shard, &request, from)))
        };
        let ranges = ranges.await.map_err(|status| status.message().to_owned())?;

        let slice_end = until.min(Instant::now() + SCAN_TIME_SLICE);
        let context = api.api.clone();
        let shard = shard.clone();
        let request = wanted.clone();
        let review = move || {
            let _turn = turn;
            review_members(&context, &shard, &request, &ranges, answer, slice_end)
        };
        let reviewed = if is_for_sending {
            run_blocking_read(move || Ok(review())).await
        } else {
            spare_cores::run_at_low_priority(review).await
        };
        answer = reviewed.map_err(|status| status.message().to_owned())??;
        if !should_continue(wanted, &answer, until) {
            break;
        }
    }
    Ok(answer)
}

/// Counts a broadcast's pending emails on one shard. Emails with its template that are being sent
/// count too.
pub(super) async fn count_unsent_emails(
    shard: Arc<Shard>,
    broadcast: &CatalogBroadcast,
) -> Result<BatchAnswer, String> {
    let space = broadcast.workspace.clone();
    let journey = journey_name(&broadcast.name);
    let template = template_name(broadcast);
    let until = Instant::now() + limits::DEFAULT_REQUEST_DEADLINE / 2;
    let count = move || shard.count_messages(&space, Some(&template), until);
    let status = tokio::task::spawn_blocking(count).await.map_err(|error| error.to_string())?;
    let waiting: u64 = status
        .waiting
        .iter()
        .filter(|group| group.journey == journey)
        .map(|group| group.count)
        .sum();
    Ok(BatchAnswer {
        total: waiting + status.in_flight + u64::from(status.partial),
        ..BatchAnswer::default()
    })
}
