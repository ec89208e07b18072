//! Predicts how long a broadcast takes to send. Each node sends the emails of the shards that it
//! owns, so the slowest node decides, unless the relay's daily limit or a subject test takes longer.

use super::{read, subject_test};
use crate::batches::BatchesService;
use sojourn_cluster::NodeId;
use sojourn_engine::actions::email::Relay;
use sojourn_engine::catalog::CatalogState;
use sojourn_engine::catalog::broadcast_limits::DailyLimit;
use sojourn_engine::catalog::broadcasts::schedule;
use sojourn_engine::catalog::broadcasts::subject_test::settings;
use sojourn_engine::clock;
use sojourn_journey::customers::contact::class::MessageClass;
use sojourn_journey::data::time::{Span, Time};
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::membership::topology::Owner;
use sojourn_proto::stored::CatalogBroadcast;
use sojourn_proto::v1;
use std::collections::BTreeMap;
use tonic::Status;

/// A node's part in a broadcast.
struct SendingNode {
    /// Its share of the recipients, from 0 to 1.
    share: f64,
    /// Its emails per second, if it has used the relay.
    measured_rate: Option<f64>,
}

/// When a broadcast is expected to end.
pub(super) struct Finish {
    pub last_email_at: Time,
    /// Absent with local times, because the recipients' time zones decide.
    pub duration: Option<v1::SendingDuration>,
    /// The relay's daily limit, if the broadcast has to wait for it.
    pub daily_limit: Option<u32>,
}

/// `entry_rate` is the number of members who enter the broadcast per second. Returns `None` if
/// nothing would be sent.
pub(super) async fn expected_finish(
    api: &BatchesService,
    call: &CallContext,
    (state, record): (&CatalogState, &CatalogBroadcast),
    reach: &v1::AudienceReach,
    entry_rate: u32,
) -> Result<Option<Finish>, Status> {
    let Some(sending) = duration_without_waiting(api, &record.workspace, reach, entry_rate) else {
        return Ok(None);
    };
    let start = Time(record.starts_at);
    let wait = settings(record).map_or(Span(0), subject_test::automatic_wait);
    let seconds = Span::from_seconds(i64::from(u32::try_from(sending.seconds).unwrap_or(u32::MAX)));
    let unlimited = start.plus(wait).plus(seconds).max(schedule(record).latest_due_time());

    let mut finish = Finish { last_email_at: unlimited, duration: None, daily_limit: None };
    if let Some(limit) = api.actions.broadcast_limit(state, &record.workspace) {
        let ahead = emails_ahead(api, call, state, limit).await?;
        let percent = settings(record).map_or(0, |test| test.percent);
        let tested = reach.reached * u64::from(percent) / 100;

        let mut forecast = limit.clone();
        let clear = forecast.simulate_sending(ahead, clock::wall());
        let test_sent = forecast.simulate_sending(tested, clear.max(start));
        let last = forecast.simulate_sending(reach.reached - tested, test_sent.plus(wait));
        if last > unlimited {
            finish.last_email_at = last;
            finish.daily_limit = Some(limit.current(start));
        }
    }

    if record.content.iter().all(|content| !content.local) {
        let seconds = finish.last_email_at.since(start).seconds().ceil() as u64;
        let at_least = sending.at_least && finish.daily_limit.is_none();
        finish.duration = Some(v1::SendingDuration { seconds, at_least });
    }
    Ok(Some(finish))
}

/// The waiting emails of the broadcasts that are already being sent under a limit.
async fn emails_ahead(
    api: &BatchesService,
    call: &CallContext,
    state: &CatalogState,
    limit: &DailyLimit,
) -> Result<u64, Status> {
    let shares_limit = |other: &CatalogBroadcast| {
        let theirs = api.actions.broadcast_limit(state, &other.workspace);
        theirs.is_some_and(|theirs| theirs.relay() == limit.relay())
    };
    let mut sending = Vec::new();
    for other in state.broadcasts.all() {
        if other.state() == v1::BroadcastState::Sending && other.batch != 0 && shares_limit(other) {
            sending.push(other.clone());
        }
    }

    let mut waiting = 0;
    for other in sending {
        let shown = Box::pin(read::with_counts(api, call, state, &other)).await?;
        waiting += shown.counts.unwrap_or_default().waiting;
    }
    Ok(waiting)
}

fn duration_without_waiting(
    api: &ApiContext,
    workspace: &str,
    reach: &v1::AudienceReach,
    entry_rate: u32,
) -> Option<v1::SendingDuration> {
    if reach.reached == 0 {
        return None;
    }
    let relay = api.actions.relay_for_class(workspace, MessageClass::Broadcast)?;
    let nodes = sending_nodes(api, &relay);

    let entering = reach.members as f64 / f64::from(entry_rate);
    let sending = sending_seconds(reach.reached, &nodes, relay.rate_limit());
    let is_measured = nodes.iter().any(|node| node.measured_rate.is_some());
    Some(v1::SendingDuration {
        seconds: entering.max(sending).ceil() as u64,
        at_least: !is_measured && relay.inbox().is_none(),
    })
}

fn sending_nodes(api: &ApiContext, relay: &Relay) -> Vec<SendingNode> {
    let shards = api.shards.count();
    let mut shares = BTreeMap::<NodeId, f64>::new();
    for shard in 0..shards {
        let node = match api.topology.owner(shard) {
            Owner::There(node) => node,
            Owner::Here(_) | Owner::Unknown => api.topology.me,
        };
        *shares.entry(node).or_default() += 1.0 / f64::from(shards);
    }

    let own = relay.state();
    let peers = api.topology.peer_statuses();
    let emails_per_hour = |node: NodeId| {
        if node == api.topology.me {
            return own.emails_per_hour;
        }
        let status = peers.get(&node)?.status.as_ref()?;
        let mut relays = status.relay.iter().chain(&status.named_relays);
        relays.find(|other| other.name == own.name && other.url == own.url)?.emails_per_hour
    };
    Vec::from_iter(shares.into_iter().map(|(node, share)| SendingNode {
        share,
        measured_rate: emails_per_hour(node).map(|hourly| hourly as f64 / 3_600.0),
    }))
}

/// A node that has not used the relay is assumed to be as slow as the slowest that has.
fn sending_seconds(emails: u64, nodes: &[SendingNode], rate_limit: Option<f64>) -> f64 {
    let slowest = nodes.iter().filter_map(|node| node.measured_rate).reduce(f64::min);
    let assumed_rate = slowest.or(rate_limit).unwrap_or(f64::INFINITY);
    let seconds = |node: &SendingNode| {
        emails as f64 * node.share / node.measured_rate.unwrap_or(assumed_rate)
    };
    nodes.iter().map(seconds).fold(0.0, f64::max)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_expected_duration_of_a_broadcast_is_that_of_the_node_that_finishes_last() {
        for (large, small, rate_limit, expected) in [
            (Some(100.0), Some(100.0), None, 30.0),
            (Some(100.0), Some(10.0), None, 100.0),
            (None, Some(10.0), Some(50.0), 300.0),
            (None, None, Some(50.0), 60.0),
            (None, None, None, 0.0),
        ] {
            let nodes = [
                SendingNode { share: 0.75, measured_rate: large },
                SendingNode { share: 0.25, measured_rate: small },
            ];
            assert_eq!(sending_seconds(4_000, &nodes, rate_limit), expected);
        }
    }
}
