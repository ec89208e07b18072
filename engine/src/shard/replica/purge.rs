//! Removes the accounts' values from a member's history. Before feature level 13, an email to
//! members carried all of them, whatever it read. Data from those levels needs this code.
//!
//! A decision orders the purge, so it also reaches lagging replicas and backups. Only the emails that
//! have finished, or moved to another record, lose their values. Their executions are no longer part
//! of the record, and every event keeps its place, so a rebuild reaches the same state.

use crate::convert::state::{execution_from_proto, execution_to_proto};
use crate::convert::value::{identifier_from_proto, value_to_proto};
use crate::convert::{Unreadable, require_field};
use crate::history::purge::PurgeRule;
use crate::shard::decision::Decision;
use crate::shard::decision::account_values::remove_values_from_signal;
use crate::shard::replica::customer::{CustomerState, pack, unpack};
use bytes::Bytes;
use prost::Message;
use sojourn_journey::customers::member_email::{holds_account_values, is_account_fact};
use sojourn_journey::customers::turn::Changes;
use sojourn_journey::data::identifier::ExecutionId;
use sojourn_journey::data::signal::Identifier;
use sojourn_journey::data::value::Value;
use sojourn_journey::executions::execution::Execution;
use sojourn_proto::stored::{self, cause::Cause, link_step::Step};
use sojourn_proto::v1::{self, event::What};
use std::cell::LazyCell;
use std::collections::BTreeSet;
use std::sync::Arc;

/// A purge of one record's history.
pub(crate) struct Purge {
    workspace: String,
    customer: Identifier,
    /// The executions whose emails are unfinished.
    kept: BTreeSet<ExecutionId>,
}

impl PurgeRule for Purge {
    fn ordered_by(decision: &Bytes) -> Result<Option<Purge>, Unreadable> {
        let decision = Decision::decode(decision)?;
        let Some(order) = decision.purge() else { return Ok(None) };
        let kept = order.kept.iter().filter_map(|id| id.parse().ok()).collect();
        Ok(Some(Purge { workspace: decision.workspace, customer: decision.customer, kept }))
    }

    fn apply(&self, bytes: &Bytes) -> Result<Option<Bytes>, Unreadable> {
        let decision = Decision::decode(bytes)?;
        if decision.workspace != self.workspace || decision.customer != self.customer {
            return Ok(None);
        }
        let original = require_field(stored::Decision::decode(bytes.clone()).ok(), "a decision")?;
        let mut purged = original.clone();

        let mut has_kept_part = false;
        for (part, stored) in decision.parts.iter().zip(&mut purged.parts) {
            if self.kept.contains(&decision.execution_id(part)) {
                has_kept_part = true;
            } else if holds_account_values(&part.journey) {
                stored.events.iter_mut().for_each(remove_values_from_event);
            }
        }

        match purged.cause.as_mut().and_then(|cause| cause.cause.as_mut()) {
            Some(Cause::Signal(sent)) if !has_kept_part => remove_values_from_signal(sent),
            Some(Cause::Command(stored::CommandCause { left: Some(execution), .. })) => {
                self.apply_to_execution(execution)?;
            }
            Some(Cause::Link(stored::LinkStep { step: Some(Step::Adopt(adopt)), .. })) => {
                self.apply_to_packed(&mut adopt.packed)?;
            }
            _ => {}
        }
        self.apply_to_packed(&mut purged.returned)?;

        Ok((purged != original).then(|| purged.encode_to_vec().into()))
    }

    fn apply_to_ended(&self, ended: &mut stored::EndedExecution) -> Result<bool, Unreadable> {
        let key = ended.customer.clone().map(identifier_from_proto);
        let is_own = ended.workspace == self.workspace && key.as_ref() == Some(&self.customer);
        match &mut ended.execution {
            Some(execution) if is_own => self.apply_to_execution(execution),
            _ => Ok(false),
        }
    }
}

impl Purge {
    /// A purge that keeps nothing, to find out whether a record has any values.
    pub fn of_everything(record: &CustomerState) -> Purge {
        Purge {
            workspace: record.workspace.clone(),
            customer: record.customer.key.clone(),
            kept: BTreeSet::new(),
        }
    }

    fn apply_to_execution(&self, stored: &mut stored::Execution) -> Result<bool, Unreadable> {
        if !holds_account_values(&stored.journey) {
            return Ok(false);
        }
        let execution = execution_from_proto(stored.clone(), &self.customer)?;
        let Some(purged) = self.purged_copy(&execution) else { return Ok(false) };
        *stored = execution_to_proto(&purged);
        Ok(true)
    }

    fn apply_to_packed(&self, packed: &mut Bytes) -> Result<(), Unreadable> {
        if packed.is_empty() {
            return Ok(());
        }
        let mut bucket = unpack(packed)?;
        let own = bucket.iter_mut().filter(|record| record.customer.key == self.customer);
        let mut has_changed = false;
        for execution in own.flat_map(|record| &mut record.executions) {
            if let Some(purged) = self.purged_copy(execution) {
                *execution = Arc::new(purged);
                has_changed = true;
            }
        }
        if has_changed {
            *packed = pack(&bucket).into();
        }
        Ok(())
    }

    /// `None` if the execution is kept, or has nothing to remove.
    fn purged_copy(&self, execution: &Execution) -> Option<Execution> {
        if !holds_account_values(&execution.journey)
            || self.kept.contains(&execution.id(&self.workspace))
        {
            return None;
        }
        Some(execution.without_account_values()).filter(|purged| purged != execution)
    }
}

fn remove_values_from_event(event: &mut v1::Event) {
    let null = || Some(value_to_proto(&Value::Null));
    match &mut event.what {
        Some(What::Fact(fact)) if is_account_fact(&fact.path) => fact.value = null(),
        Some(What::Variable(variable)) => variable.value = null(),
        Some(What::Unrendered(unrendered)) => {
            if let Some(context) = &mut unrendered.context {
                context.signal = None;
            }
        }
        _ => {}
    }
}

/// A record's executions around a decision.
pub(crate) struct DecidedExecutions<'a> {
    pub workspace: &'a str,
    /// Those that were in memory before it.
    pub before: &'a [Arc<Execution>],
    /// The same, after its merge step if it has one.
    pub after_step: &'a [Arc<Execution>],
    /// The new states of those that have events in it.
    pub changed: &'a [Arc<Execution>],
}

impl DecidedExecutions<'_> {
    /// Whether the record stops needing a full copy of an account's values, because the email
    /// finishes or moves to another record.
    pub fn releases_full_copy(&self) -> bool {
        let all = self.before.iter().chain(self.after_step).chain(self.changed);
        let mut full_copies = all.filter(|execution| execution.has_all_account_values());
        let unfinished = LazyCell::new(|| self.unfinished_emails());
        full_copies.any(|copy| !unfinished.contains(&copy.id(self.workspace)))
    }

    /// The order to purge all but the emails that are unfinished after the decision.
    pub fn to_purge(&self) -> stored::AccountValuesPurge {
        let kept = self.unfinished_emails().iter().map(ToString::to_string).collect();
        stored::AccountValuesPurge { kept }
    }

    fn unfinished_emails(&self) -> Vec<ExecutionId> {
        let mut unsettled = self.after_step.to_vec();
        Changes::update_unsettled_executions(&mut unsettled, self.changed);
        let emails = unsettled.iter().filter(|execution| holds_account_values(&execution.journey));
        emails.map(|execution| execution.id(self.workspace)).collect()
    }
}
