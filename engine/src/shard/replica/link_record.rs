//! A record's replicated state in the merge protocol, and how each committed step changes it.

use crate::bugs::{self, Bug};
use crate::convert::linking::{convert_all, merge_from_proto, merge_to_proto, require_identifier};
use crate::convert::value::identifier_to_proto;
use crate::convert::{Unreadable, require_field};
use crate::record_id::RecordId;
use crate::shard::replica::customer::{CustomerState, unpack_merged};
use crate::shard::replica::mentions::ErasedRecords;
use sojourn_journey::customers::accounts::member_list::{MemberList, RecordHash};
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::data::identifier::ExecutionId;
use sojourn_journey::data::signal::Identifier;
use sojourn_journey::executions::execution::Execution;
use sojourn_journey::linking::Link;
use sojourn_journey::reports::tally::Tally;
use sojourn_proto::stored::{self, link_step::Step};
use std::sync::Arc;

/// The linking state of one record. The default is a customer that linking has never touched.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Record {
    /// Incremented by each merge or unlink step that changes the record's state or links. Signals
    /// do not change it.
    pub revision: u64,
    pub state: RecordState,
    /// The key and revision of each record that was merged into this one, as of its latest merge.
    /// Kept forever, so that a repeated merge offer gets the same answer.
    pub adopted: Vec<(Identifier, u64)>,
    /// The executions that left this record, and the record that each went to.
    pub moved: Vec<(ExecutionId, Identifier)>,
    /// Unfinished unlinks: the identifiers whose own records have not yet confirmed that they are
    /// customers again.
    pub detaches: Vec<stored::Detach>,
}

/// Whether a record is a customer, is being merged, or has been merged.
#[derive(Clone, Debug, Default, PartialEq)]
pub enum RecordState {
    /// The record decides its own inputs.
    #[default]
    Customer,
    /// The record has offered its state to another, and decides nothing until it gets an answer.
    Frozen(Box<stored::Freeze>),
    /// The record was merged into another.
    Pointer {
        /// The other record's key.
        to: Identifier,
        /// This record's revision while it was frozen, which identifies the merge.
        revision: u64,
    },
}

impl Record {
    /// Whether the record has an unfinished merge or unlink, which its shard's owner must complete.
    pub fn has_unfinished_steps(&self) -> bool {
        self.is_frozen() || !self.detaches.is_empty()
    }

    /// Whether the record is being merged into another, and decides nothing until that is settled.
    pub fn is_frozen(&self) -> bool {
        matches!(self.state, RecordState::Frozen(_))
    }

    /// The record that an execution moved to.
    pub fn moved_to(&self, id: ExecutionId) -> Option<&Identifier> {
        let found = self.moved.iter().find(|(moved, _)| *moved == id);
        found.map(|(_, to)| to)
    }
}

impl CustomerState {
    /// The key that this record points to, if it was merged into another.
    pub fn pointer(&self) -> Option<&Identifier> {
        match &self.linking.state {
            RecordState::Pointer { to, .. } => Some(to),
            RecordState::Customer | RecordState::Frozen(_) => None,
        }
    }

    /// Removes and returns the members who joined this account under identifiers that are unlinked.
    pub(crate) fn split_off_members(&mut self, unlinked: &[Link]) -> MemberList {
        let hash = |link: &Link| RecordId::from_key(&self.workspace, &link.identifier).into();
        let accounts: Vec<RecordHash> = unlinked.iter().map(hash).collect();
        Arc::make_mut(&mut self.customer).members.split_off(&accounts)
    }

    /// The execution with an ID, if it is in memory at this record.
    pub fn execution_by_id(&self, id: ExecutionId) -> Option<&Arc<Execution>> {
        self.executions.iter().find(|e| e.id(&self.workspace) == id)
    }
}

/// Applies a merge or unlink step, before the events of its decision. Stage counts move with the
/// executions, so no shard's count can become negative. Returns the change in the number of
/// customers.
///
/// # Errors
/// The step cannot be read.
pub fn apply(
    record: &mut CustomerState,
    step: &stored::LinkStep,
    counters: &mut Tally,
) -> Result<i64, Unreadable> {
    let mut customers = 0;
    match require_field(step.step.as_ref(), "a step of a merge")? {
        Step::Freeze(freeze) => {
            record.linking.state = RecordState::Frozen(Box::new(freeze.clone()))
        }
        Step::Adopt(step) => adopt(record, step, counters)?,
        Step::Decline(expected) => {
            record.linking.revision = record.linking.revision.max(*expected);
        }
        Step::Finish(step) => {
            if let RecordState::Frozen(freeze) = std::mem::take(&mut record.linking.state)
                && step.adopted
            {
                let (to, _) = merge_from_proto(freeze.into)?;
                become_pointer(record, to, counters);
                customers = -1;
            }
        }
        Step::Unlink(step) => {
            let detach = require_field(step.detach.clone(), "the detach of an unlink")?;
            let (identifier, _) = merge_from_proto(detach.merge.clone())?;
            // This cannot fail, because the owner made the same call on the same state before
            // proposing the step.
            let links = Arc::make_mut(&mut record.customer).unlink(&identifier).unwrap_or_default();
            record.split_off_members(&links);
            Arc::make_mut(&mut record.customer).activity.forget_signal_types(&step.types);
            record.linking.detaches.push(detach);
        }
        Step::Detach(detach) => {
            let mut detached = unpack_merged(&detach.packed)?.customer;
            let customer = Arc::make_mut(&mut detached);
            customer.forgotten = record.customer.forgotten;
            // Keep any opt-out that a restore wrote to this record while it was merged. A merged
            // record has no other attributes.
            customer.attributes.extend(record.customer.consent_attributes());
            record.customer = detached;
            record.linking.state = RecordState::Customer;
            customers = 1;
        }
        Step::Detached(merge) => {
            let detaches = &mut record.linking.detaches;
            detaches.retain(|detach| detach.merge.as_ref() != Some(merge));
            // Keep the revision: a frozen record may take this step, and its revision identifies
            // the merge in progress.
            return Ok(0);
        }
        Step::Conflicts(_) => return Ok(0),
        Step::ForgetConflicts(step) => {
            let mentions = ErasedRecords::from(step);
            let workspace = &record.workspace;
            let conflicts = &mut Arc::make_mut(&mut record.customer).links.conflicts;
            conflicts.retain(|conflict| !mentions.is_party_to_conflict(workspace, conflict));
            return Ok(0);
        }
        // An erasure is handled by `tombstone::apply`, which replaces the whole record.
        Step::Erase(_) => return Ok(0),
    }

    record.linking.revision += 1;
    Ok(customers)
}

fn adopt(
    record: &mut CustomerState,
    step: &stored::Adopt,
    counters: &mut Tally,
) -> Result<(), Unreadable> {
    let link = crate::convert::linking::link_from_proto(require_field(
        step.link.clone(),
        "an adopted link",
    )?)?;
    let merged = unpack_merged(&step.packed)?;
    counters.count_merge(&record.workspace, &record.customer, &merged.customer);
    record.customer = merged.customer;
    for execution in merged.executions {
        let id = execution.id(&record.workspace);
        // After an unlink, an execution can return to a record that it once left.
        record.linking.moved.retain(|(moved, _)| *moved != id);
        counters.transfer(&record.workspace, &execution, 1);
        record.executions.push(execution);
    }
    let adopted = &mut record.linking.adopted;
    adopted.retain(|(key, _)| *key != link.identifier);
    adopted.push((link.identifier, link.revision));
    Ok(())
}

fn become_pointer(record: &mut CustomerState, to: Identifier, counters: &mut Tally) {
    let mut empty = Customer::new(record.customer.key.clone());
    empty.forgotten = record.customer.highest_run();
    record.customer = Arc::new(empty);
    for execution in std::mem::take(&mut record.executions) {
        counters.transfer(&record.workspace, &execution, -1);
        let id = execution.id(&record.workspace);
        record.linking.moved.push((id, to.clone()));
    }
    if bugs::has(Bug::ForgottenAdoptions) {
        record.linking.adopted.clear();
    }
    let revision = record.linking.revision;
    record.linking.state = RecordState::Pointer { to, revision };
}

/// Returns `None` if the record has never been involved in a merge.
pub fn record_to_proto(record: &Record) -> Option<stored::LinkRecord> {
    if record.revision == 0 {
        return None;
    }
    let moved = |(id, to): &(ExecutionId, Identifier)| stored::MovedExecution {
        customer: id.customer,
        slot: id.slot,
        run: id.run,
        to: Some(identifier_to_proto(to)),
    };
    let adopted = record.adopted.iter();
    let mut to = stored::LinkRecord {
        revision: record.revision,
        adopted: adopted.map(|(key, revision)| merge_to_proto(key, *revision)).collect(),
        moved: record.moved.iter().map(moved).collect(),
        detaches: record.detaches.clone(),
        ..Default::default()
    };
    match &record.state {
        RecordState::Customer => {}
        RecordState::Frozen(freeze) => to.frozen = Some((**freeze).clone()),
        RecordState::Pointer { to: key, revision } => {
            to.pointer = Some(merge_to_proto(key, *revision))
        }
    }
    Some(to)
}

pub fn record_from_proto(record: Option<stored::LinkRecord>) -> Result<Record, Unreadable> {
    let Some(record) = record else {
        return Ok(Record::default());
    };
    let state = match (record.frozen, record.pointer) {
        (Some(freeze), _) => RecordState::Frozen(Box::new(freeze)),
        (None, None) => RecordState::Customer,
        (None, pointer) => {
            let (to, revision) = merge_from_proto(pointer)?;
            RecordState::Pointer { to, revision }
        }
    };
    let moved = |moved: stored::MovedExecution| {
        let id = ExecutionId { customer: moved.customer, slot: moved.slot, run: moved.run };
        Ok((id, require_identifier(moved.to)?))
    };
    Ok(Record {
        revision: record.revision,
        state,
        adopted: convert_all(record.adopted, |merge| merge_from_proto(Some(merge)))?,
        moved: convert_all(record.moved, moved)?,
        detaches: record.detaches,
    })
}
