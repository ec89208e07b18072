//! Reads and changes the records of shards that are being restored, before they are stored. All
//! functions here block.

use super::apply::apply;
use super::customer::CustomerState;
use super::machine::ShardMachine;
use super::state::Verdict;
use super::tombstone;
use crate::decision_id::DecisionId;
use crate::record_id::RecordId;
use crate::shard::decision::Decision;
use crate::shard::queries::read;
use bytes::Bytes;
use sojourn_cluster::Position;
use sojourn_cluster::ring::shard_of;
use sojourn_journey::customers::customer::CustomerChange;
use sojourn_journey::data::signal::Identifier;
use sojourn_proto::stored::cause::Cause;
use std::sync::Arc;

pub(crate) struct Restore<'a> {
    pub shards: &'a [(Arc<ShardMachine>, Position)],
    /// The sequence number of the restore's latest decision.
    pub steps: u32,
}

impl<'a> Restore<'a> {
    pub fn shard(&self, id: RecordId) -> &'a (Arc<ShardMachine>, Position) {
        &self.shards[usize::from(shard_of(id.hash, self.shards.len() as u16).0)]
    }

    /// Reads a record or tombstone. If it has been evicted from memory, also returns its bucket's
    /// encoded bytes, which [`Self::apply_as_decision`] needs as `returned`.
    pub fn read_record(
        &self,
        id: RecordId,
    ) -> Result<(Option<CustomerState>, Option<Bytes>), String> {
        let (bucket, packed) =
            read::bucket(&*self.shard(id).0, id.hash).map_err(|e| e.to_string())?;
        let record = tombstone::find(&bucket, id).map(CustomerState::without_trace);
        Ok((record, packed))
    }

    /// Changes a record with a decision, so that rebuilding the shard from its history gives the
    /// same state.
    pub fn apply_as_decision(
        &mut self,
        (workspace, key): (&str, Identifier),
        previous: Option<DecisionId>,
        cause: Cause,
        change: CustomerChange,
        returned: Option<Bytes>,
    ) -> Result<Verdict, String> {
        let id = RecordId::from_key(workspace, &key);
        let (machine, position) = self.shard(id);
        let mut state = machine.state.lock();

        self.steps += 1;
        let decision = Decision {
            // No leadership has epoch 0, so this ID cannot collide with an owner's decision.
            id: DecisionId {
                term: position.term + 1,
                node: position.node,
                epoch: 0,
                counter: self.steps.into(),
            },
            previous,
            workspace: workspace.to_owned(),
            customer: key,
            hash: id.hash,
            at: state.last_at,
            occurred: state.last_at,
            cause,
            id_hash: None,
            change,
            replaced: Default::default(),
            parts: Vec::new(),
            catalog: state.catalog,
            content: 0,
            time_ahead: false,
            notes: Vec::new(),
            returned,
            traced: false,
            counted: None,
            outcome: None,
        };

        let index = position.index + 1;
        let bytes = decision.encode();
        apply(&mut state, index, self.steps, &decision, &bytes).map_err(|e| e.to_string())
    }
}
