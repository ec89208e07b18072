//! A batch's operation, and the test of which executions it applies to.

use super::mark::was_changed_by;
use crate::catalog::View;
use crate::convert::event::status_from_proto;
use crate::convert::migration::migration_from_proto;
use crate::shard::leader::context::ShardContext;
use crate::shard::queries::filter::Criteria;
use crate::shard::queries::read::ReadError;
use crate::shard::queries::read_visits::path_matches;
use crate::shard::replica::batch_list::Entry;
use crate::shard::replica::customer::Slot;
use crate::shard::replica::state::ShardState;
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::data::identifier::{ExecutionId, customer_hash};
use sojourn_journey::data::time::Time;
use sojourn_journey::executions::decide::CommandKind;
use sojourn_journey::executions::execution::Execution;
use sojourn_journey::language::expr::Expression;
use sojourn_proto::stored::CatalogBatch;
use sojourn_proto::v1::{self, batch_operation};
use std::collections::BTreeSet;

/// The source of the signals that batches send.
pub const BATCH_SIGNAL_SOURCE: &str = "batch";

/// What a batch does to each execution.
#[derive(Debug)]
pub enum Operation {
    /// A command to the execution.
    Command(CommandKind),
    /// A signal to the execution's customer.
    Signal(batch_operation::Signal),
    /// An entry into a journey. The batch lists an audience's [`super::members`] instead of
    /// executions.
    Enrol(batch_operation::Enrol),
}

impl Operation {
    fn new(operation: batch_operation::Operation) -> Operation {
        use batch_operation::Operation as Wire;
        Operation::Command(match operation {
            Wire::Hold(_) => CommandKind::Hold,
            Wire::Resume(_) => CommandKind::Resume,
            Wire::Stop(stop) => CommandKind::Stop { outcome: stop.outcome },
            Wire::Override(batch_operation::Override { to, run_actions }) => {
                CommandKind::Override { to, run_actions }
            }
            Wire::Retry(retry) => CommandKind::RetryFailed { new_key: retry.new_key },
            Wire::Skip(_) => CommandKind::SkipFailed,
            Wire::Migrate(migration) => {
                CommandKind::Migrate(Box::new(migration_from_proto(&migration)))
            }
            Wire::Signal(signal) => return Operation::Signal(signal),
            Wire::Enrol(enrol) => return Operation::Enrol(enrol),
        })
    }
}

/// The signal that a batch sends to one customer.
pub fn signal(batch: u64, signal: &batch_operation::Signal, to: v1::Identifier) -> v1::Signal {
    v1::Signal {
        id: format!("batch/{batch}"),
        source: BATCH_SIGNAL_SOURCE.to_owned(),
        r#type: signal.r#type.clone(),
        identifiers: vec![to],
        data: signal.data.clone().into(),
        ..v1::Signal::default()
    }
}

/// The customers that a shard has in memory at one position. Evicted customers have no execution
/// that a batch could change.
pub struct Snapshot(Vec<(u64, Slot)>);

impl Snapshot {
    /// Takes a snapshot. This copies only pointers, so it is quick enough to run under the shard's
    /// lock.
    pub fn capture(state: &ShardState) -> Snapshot {
        let present = state.buckets.iter().filter(|(_, slot)| !matches!(slot, Slot::Evicted(..)));
        Snapshot(present.map(|(hash, slot)| (*hash, slot.clone())).collect())
    }
}

/// A batch's parsed operation and filter.
#[derive(Debug)]
pub struct Selection {
    pub operation: Operation,
    pub(crate) workspace: String,
    criteria: Criteria,
    customers: BTreeSet<u64>,
    executions: BTreeSet<ExecutionId>,
}

impl Selection {
    /// Parses a batch. Parsing `where` needs a large stack, so call this on a blocking thread.
    ///
    /// # Errors
    /// This build cannot read the operation or the filter.
    pub fn new(batch: &CatalogBatch) -> Result<Selection, String> {
        let operation =
            batch.operation.clone().and_then(|o| o.operation).ok_or("its operation is unknown")?;
        let wire = batch.filter.clone().unwrap_or_default();
        let condition = match wire.r#where.trim() {
            "" => None,
            text => Some(Expression::parse(text).map_err(|refused| refused.message)?),
        };
        let statuses: Result<Vec<_>, _> =
            wire.statuses.iter().map(|status| status_from_proto(*status)).collect();
        let executions = batch.executions.iter().map(|id| id.parse::<ExecutionId>());
        Ok(Selection {
            operation: Operation::new(operation),
            workspace: batch.workspace.clone(),
            criteria: Criteria {
                statuses: statuses.map_err(|error| error.to_string())?,
                customers: Vec::new(),
                keys: Vec::new(),
                condition,
                wire,
            },
            customers: batch.customers.iter().copied().collect(),
            executions: executions.collect::<Result<_, _>>()?,
        })
    }

    /// Explains why the batch does not apply to an execution; `None` if it does. The filters
    /// `visited`, `moved` and `batches` are not tested, because an execution that has matched them
    /// always will.
    pub fn exclusion_reason(
        &self,
        view: &View,
        customer: &Customer,
        e: &Execution,
        now: Time,
    ) -> Option<&'static str> {
        // Failed actions can be retried or skipped after their execution has ended.
        let is_for_failures = matches!(
            self.operation,
            Operation::Command(CommandKind::RetryFailed { .. } | CommandKind::SkipFailed)
        );
        match &self.operation {
            _ if is_for_failures && e.failures().next().is_none() => {
                return Some("it has no failed actions");
            }
            _ if !is_for_failures && e.is_ended() => return Some("it has ended"),
            Operation::Command(CommandKind::Migrate(migration))
                if !migration.selects(&self.workspace, e) =>
            {
                return Some("the migration no longer applies to it");
            }
            _ => {}
        }

        let mut identifiers = customer.owned_identifiers().chain(&customer.identifiers);
        let is_named = |i| self.customers.contains(&customer_hash(&self.workspace, i));
        let matches = self.criteria.matches_execution(e)
            && (self.executions.is_empty() || self.executions.contains(&e.id(&self.workspace)))
            && (self.customers.is_empty() || identifiers.any(is_named))
            && self.criteria.matches_customer(
                customer,
                e,
                view.version_of(&self.workspace, e),
                now,
            );
        (!matches).then_some("it no longer matches the filter")
    }

    /// Visits the selected executions of a snapshot, and returns whether it reached the end before
    /// `is_late`. This blocks.
    ///
    /// # Errors
    /// A customer or their history cannot be read.
    pub fn scan(
        &self,
        context: &ShardContext,
        snapshot: Snapshot,
        is_late: impl Fn() -> bool,
        mut visit: impl FnMut(Entry, &Execution),
    ) -> Result<bool, ReadError> {
        let view = context.view();
        let now = context.env.clock.now();
        for (record, slot) in snapshot.0 {
            if is_late() {
                return Ok(false);
            }
            let bucket = slot.open()?.unwrap_or_default();
            for known in bucket.iter().filter(|c| c.workspace == self.workspace) {
                for e in &known.executions {
                    if self.exclusion_reason(&view, &known.customer, e, now).is_none()
                        && self.matches_history_filters(context, (record, &known.customer), e)?
                    {
                        let execution = e.id(&self.workspace);
                        visit(Entry { record, execution }, e);
                    }
                }
            }
        }
        Ok(true)
    }

    /// Whether [`Selection::matches_history_filters`] has anything to check.
    pub fn has_history_filters(&self) -> bool {
        self.criteria.needs_stages() || !self.criteria.wire.batches.is_empty()
    }

    /// Whether an execution matches the filters `visited`, `moved` and `batches`. `record` is the
    /// hash of the customer's record. This blocks.
    ///
    /// # Errors
    /// The execution's history cannot be read.
    pub fn matches_history_filters(
        &self,
        context: &ShardContext,
        (record, customer): (u64, &Customer),
        e: &Execution,
    ) -> Result<bool, ReadError> {
        let batches = &self.criteria.wire.batches;
        if !batches.is_empty()
            && !was_changed_by(batches, context, (record, customer), e.id(&self.workspace))
        {
            return Ok(false);
        }
        if !self.criteria.needs_stages() {
            return Ok(true);
        }
        let test = |stages: &[String]| self.criteria.matches_path(stages);
        path_matches(context, (&self.workspace, record), e, test)
    }
}
