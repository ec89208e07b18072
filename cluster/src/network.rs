//! Implements openraft's network interface on the transport between nodes.

pub(crate) mod commit_notice;

use crate::group::SharedContact;
use crate::id::{GroupId, NodeId};
use crate::runtime::extend_raft_timeout;
use crate::snapshot;
use crate::transport::{FrameBody, Transport, TransportError};
use crate::types::{LogId, TypeConfig, Vote};
use crate::wire;
use commit_notice::{CommitNotices, ConfirmedAppend};
use futures::future::BoxFuture;
use openraft::error::{
    Fatal, NetworkError, RPCError, RaftError, ReplicationClosed, StreamingError, Unreachable,
};
use openraft::network::{Backoff, RPCOption};
use openraft::raft::{
    AppendEntriesRequest, AppendEntriesResponse, SnapshotResponse, VoteRequest, VoteResponse,
};
use openraft::{EmptyNode, OptionalSend, RaftNetwork, RaftNetworkFactory, Snapshot};
use parking_lot::Mutex;
use sojourn_proto::cluster::append_answer::Outcome;
use std::future::Future;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// The backoff after a failed append, which equals the heartbeat interval.
const APPEND_BACKOFF: Duration = Duration::from_millis(100);
/// The approximate size limit of an append. openraft sends the remaining entries once it is
/// acknowledged.
const MAX_APPEND_BYTES: usize = 1 << 20;

/// The connections to the other members of one group.
#[derive(Clone)]
pub(crate) struct Network {
    pub group: GroupId,
    pub transport: Arc<dyn Transport>,
    pub pace: snapshot::SendOptions,
    pub contact: SharedContact,
}

/// How long to wait for an append's response in total. openraft retries every second, but its
/// retries wait for the original request.
const APPEND_TIMEOUT: Duration = Duration::from_secs(5);

/// The connection to one member of a group.
pub(crate) struct Peer {
    network: Network,
    target: NodeId,
    appending: Option<InFlightAppend>,
    notices: CommitNotices,
}

/// An append in flight. openraft times out after a second and retries, so a large entry or a slow
/// disk would cause endless resending. A retry therefore keeps waiting for the original response.
struct InFlightAppend {
    vote: Vote,
    prev: Option<LogId>,
    last: Option<LogId>,
    sent: Instant,
    /// Never locked. The mutex only makes the future `Sync`, as openraft requires.
    answer: Mutex<PendingAnswer>,
}

impl InFlightAppend {
    /// Whether this append carries a prefix of the entries in `rpc`, so that its response applies
    /// to both.
    fn covers(&self, rpc: &AppendEntriesRequest<TypeConfig>) -> bool {
        self.vote == rpc.vote
            && self.prev == rpc.prev_log_id
            && rpc.entries.iter().any(|e| Some(e.log_id) == self.last)
    }
}

type RequestError = RPCError<NodeId, EmptyNode, RaftError<NodeId>>;

fn unreachable(why: &(impl std::error::Error + 'static)) -> RequestError {
    RPCError::Unreachable(Unreachable::new(why))
}

/// A refusal or an invalid response from a peer.
#[derive(Debug, thiserror::Error)]
#[error("node {node}: {why}")]
struct BadResponse {
    node: NodeId,
    why: String,
}

impl Peer {
    fn bad_response_error(&self, why: impl Into<String>) -> RequestError {
        unreachable(&BadResponse { node: self.target, why: why.into() })
    }

    async fn send_request(
        &self,
        body: FrameBody,
        option: &RPCOption,
    ) -> Result<FrameBody, RequestError> {
        let network = &self.network;
        let within = extend_raft_timeout(option.hard_ttl());
        let asked = network.transport.ask(self.target, network.group, body, within);
        self.check_response(asked.await)
    }

    fn check_response(
        &self,
        asked: Result<FrameBody, TransportError>,
    ) -> Result<FrameBody, RequestError> {
        match asked {
            Ok(FrameBody::Refused(refused)) => Err(self.bad_response_error(refused.why)),
            Ok(answer) => Ok(answer),
            // The peer may just be slow. Retry without backoff, since the timeout already limits
            // the rate.
            Err(error @ TransportError::Late { .. }) => {
                Err(RPCError::Network(NetworkError::new(&error)))
            }
            Err(error) => Err(unreachable(&error)),
        }
    }
}

type PendingAnswer = BoxFuture<'static, Result<FrameBody, TransportError>>;

/// Waits for an append's response, but returns early if a concurrent heartbeat reveals a higher
/// vote.
async fn wait_for_response_or_higher_vote(
    beat: Option<PendingAnswer>,
    answer: &mut PendingAnswer,
) -> Result<FrameBody, TransportError> {
    if let Some(beat) = beat {
        tokio::select! {
            biased;
            asked = &mut *answer => return asked,
            beaten = beat => if let Ok(FrameBody::AppendAnswer(answer)) = beaten
                && answer.outcome() == Outcome::HigherVote
            {
                return Ok(FrameBody::AppendAnswer(answer));
            }
        }
    }
    answer.await
}

impl RaftNetworkFactory<TypeConfig> for Network {
    type Network = Peer;

    async fn new_client(&mut self, target: NodeId, _node: &EmptyNode) -> Peer {
        Peer { network: self.clone(), target, appending: None, notices: CommitNotices::default() }
    }
}

impl RaftNetwork<TypeConfig> for Peer {
    async fn append_entries(
        &mut self,
        rpc: AppendEntriesRequest<TypeConfig>,
        option: RPCOption,
    ) -> Result<AppendEntriesResponse<NodeId>, RequestError> {
        if self.notices.may_defer(&rpc) {
            let (frame, _) = wire::encode_append(&rpc, MAX_APPEND_BYTES);
            let transport = self.network.transport.clone();
            let target = self.target;
            let group = self.network.group;
            // If the notice is lost, the next heartbeat carries the commit index.
            self.notices.defer(async move {
                drop(transport.ask(target, group, frame, option.hard_ttl()).await)
            });
            return Ok(AppendEntriesResponse::Success);
        }

        let vote = rpc.vote;
        let prev = rpc.prev_log_id;
        let committed = rpc.leader_commit;
        let mut sent = Instant::now();
        let has_entries = !rpc.entries.is_empty();
        let end = rpc.entries.last().map(|e| e.log_id).or(prev);

        let (answer, last) = if rpc.entries.is_empty() {
            // A heartbeat proves that the leader is alive now, so it is always sent afresh.
            let (frame, _) = wire::encode_append(&rpc, MAX_APPEND_BYTES);
            drop(rpc);
            (self.send_request(frame, &option).await?, end)
        } else {
            let network = &self.network;
            let send_frame =
                |frame, within| network.transport.ask(self.target, network.group, frame, within);
            let mut heartbeat = None;
            if self.appending.as_ref().is_some_and(|a| a.covers(&rpc)) {
                // openraft counts the retry as a heartbeat, so the follower must receive one.
                let rpc = AppendEntriesRequest { entries: Vec::new(), ..rpc };
                let (frame, _) = wire::encode_append(&rpc, MAX_APPEND_BYTES);
                heartbeat = Some(send_frame(frame, option.hard_ttl()));
            } else {
                let (frame, cut) = wire::encode_append(&rpc, MAX_APPEND_BYTES);
                drop(rpc);
                self.appending = Some(InFlightAppend {
                    vote,
                    prev,
                    last: cut.or(end),
                    sent,
                    answer: Mutex::new(send_frame(frame, APPEND_TIMEOUT)),
                });
            }

            let Some(appending) = &mut self.appending else {
                return Err(self.bad_response_error("the append was cancelled"));
            };
            let last = appending.last;
            sent = appending.sent;
            // If openraft cancels the call here, its retry resumes the wait.
            let response =
                wait_for_response_or_higher_vote(heartbeat, appending.answer.get_mut()).await;
            self.appending = None;
            (self.check_response(response)?, last)
        };

        let FrameBody::AppendAnswer(answer) = answer else {
            return Err(
                self.bad_response_error("it sent the wrong kind of response to an append request")
            );
        };
        let answer = wire::decode_append_response(&answer, &vote, prev, last)
            .map_err(|why| self.bad_response_error(why))?;
        if !matches!(answer, AppendEntriesResponse::HigherVote(_)) {
            self.network.contact.lock().confirm(self.target, sent);
        }

        match answer {
            AppendEntriesResponse::Success if last != end => {
                Ok(AppendEntriesResponse::PartialSuccess(last))
            }
            AppendEntriesResponse::Success => {
                if has_entries {
                    self.notices.confirm(ConfirmedAppend { vote, last, committed, sent });
                }
                Ok(AppendEntriesResponse::Success)
            }
            answer => Ok(answer),
        }
    }

    async fn vote(
        &mut self,
        rpc: VoteRequest<NodeId>,
        option: RPCOption,
    ) -> Result<VoteResponse<NodeId>, RequestError> {
        match self.send_request(wire::encode_vote_request(&rpc), &option).await? {
            FrameBody::VoteAnswer(answer) => {
                let response = wire::decode_vote_response(&answer)
                    .map_err(|why| self.bad_response_error(why))?;
                let mut contact = self.network.contact.lock();
                let vote = response.vote;
                let is_rival = !vote.committed && vote.leader_id.node_id == self.target;
                if response.vote_granted {
                    // The voter restarts its election timer after saving its vote, so record the
                    // time of the response instead of the request.
                    contact.confirm(self.target, Instant::now());
                } else if is_rival && response.last_log_id < rpc.last_log_id {
                    contact.weaker_rival = Some(vote);
                }
                Ok(response)
            }
            _ => {
                Err(self.bad_response_error("it sent the wrong kind of response to a vote request"))
            }
        }
    }

    async fn full_snapshot(
        &mut self,
        vote: Vote,
        snapshot: Snapshot<TypeConfig>,
        cancel: impl Future<Output = ReplicationClosed> + OptionalSend + 'static,
        option: RPCOption,
    ) -> Result<SnapshotResponse<NodeId>, StreamingError<TypeConfig, Fatal<NodeId>>> {
        let network = &self.network;
        let sending = snapshot::send(
            &*network.transport,
            network.group,
            self.target,
            vote,
            snapshot,
            &network.pace,
            option.hard_ttl(),
        );

        tokio::select! {
            biased;
            closed = cancel => Err(StreamingError::Closed(closed)),
            given = sending => match given {
                Ok(vote) => Ok(SnapshotResponse { vote }),
                Err(why) => {
                    tracing::warn!(group = %network.group, node = self.target, %why, "a snapshot was not accepted; retrying");
                    let error = BadResponse { node: self.target, why };
                    Err(StreamingError::Unreachable(Unreachable::new(&error)))
                }
            },
        }
    }

    fn backoff(&self) -> Backoff {
        Backoff::new(std::iter::repeat(APPEND_BACKOFF))
    }
}
