//! Sends an action's signal to each of an account's members, or to each of a person's accounts.
//!
//! Every recipient gets the same signal ID, and deduplicates it for themselves. So an attempt keeps
//! no progress: if one recipient cannot be reached, the next attempt starts again with the first.

use super::attempt::{ActionContext, Attempt, CustomerSnapshot, defer_during_outage};
use super::backoff::Backoff;
use super::signal;
use crate::accounts::{self, Member};
use crate::clock;
use crate::erasure::late::is_customer_erased;
use crate::limits::DEFAULT_REQUEST_DEADLINE;
use crate::request::linking::Routing;
use crate::request::{CustomerInput, CustomerKey, Reply};
use futures::future::join_all;
use sojourn_journey::customers::accounts::member_list::MemberEntry;
use sojourn_journey::customers::accounts::membership::AccountMembership;
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::customers::member_email;
use sojourn_journey::data::signal::{Identifier, MEMBER_EMAIL_SOURCE};
use sojourn_journey::data::time::{Span, Time};
use sojourn_journey::data::value::Value;
use sojourn_journey::executions::decide::AttemptResult;
use sojourn_journey::executions::execution::PendingAction;
use sojourn_journey::language::recipient_group::RecipientGroup;
use sojourn_proto::v1;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// How many recipients one attempt contacts at once.
const MAX_CONCURRENT_RECIPIENTS: usize = 32;
/// How long after the start of a visit an account without members is given to list some. A sign-up
/// often creates the account and its first member at once, and the list is the last to know.
const FIRST_MEMBER_WAIT: Span = Span::from_seconds(3);

/// Why a recipient did not get the signal.
enum DeliveryFailure {
    /// Another attempt may succeed.
    Unreachable(String),
    Refused(String),
}

/// The key of the customer who has the signal; `None` if they are no longer in the group.
type Delivery = Result<Option<Identifier>, DeliveryFailure>;

/// One attempt at an action for a group.
struct GroupAttempt<'a> {
    context: &'a ActionContext,
    attempt: &'a Attempt,
    group: &'a RecipientGroup,
    sender: &'a CustomerSnapshot,
    owed: &'a PendingAction,
}

pub(super) async fn run(
    context: &ActionContext,
    attempt: &Attempt,
    group: &RecipientGroup,
) -> AttemptResult {
    let Some(sender) = attempt.snapshot() else {
        return defer(attempt, "the customer has just been merged or erased".to_owned());
    };
    let Some(owed) = sender.execution.owed.iter().find(|owed| owed.number == attempt.number) else {
        return defer(attempt, "the action is no longer pending".to_owned());
    };

    let sending = GroupAttempt { context, attempt, group, sender: &sender, owed };
    let deliveries = match group {
        RecipientGroup::Members(_) => sending.send_to_members().await,
        RecipientGroup::Accounts => sending.send_to_accounts().await,
    };
    sending.summarise(deliveries)
}

/// An action's signal for the member with this key, who joined under this account ID. It is refused
/// if they were erased at or after `known_since`.
pub(crate) fn signal_for_member(
    attempt: &Attempt,
    (member, joined_as): (Identifier, &str),
    known_since: Time,
) -> Result<v1::Signal, String> {
    let mut signal = signal::for_recipient(attempt, member, known_since);
    if attempt.action.is_email_to_members() {
        let data = member_email::signal_data(&attempt.action, attempt.number, joined_as)
            .ok_or("the stored email to members cannot be read")?;
        signal.source = MEMBER_EMAIL_SOURCE.to_owned();
        signal.data = Value::Map(data).to_json().into_bytes().into();
    }
    Ok(signal)
}

fn defer(attempt: &Attempt, error: String) -> AttemptResult {
    let soon = Backoff::new(1, 500, 60_000);
    defer_during_outage(attempt, error, &soon, Duration::ZERO, Duration::ZERO)
}

impl GroupAttempt<'_> {
    async fn send_to_members(&self) -> Vec<Delivery> {
        let mut entries: Vec<&MemberEntry> = self.sender.customer.members.listed().collect();
        entries.retain(|entry| self.group.includes_role(&entry.role));

        let mut deliveries = Vec::with_capacity(entries.len());
        for batch in entries.chunks(MAX_CONCURRENT_RECIPIENTS) {
            let mut sending = Vec::with_capacity(batch.len());
            for entry in batch {
                sending.push(Box::pin(self.send_to_member(entry)));
            }
            deliveries.extend(join_all(sending).await);
        }
        deliveries
    }

    async fn send_to_accounts(&self) -> Vec<Delivery> {
        let memberships: Vec<&AccountMembership> = self.sender.customer.accounts().collect();
        let mut deliveries = Vec::with_capacity(memberships.len());
        for batch in memberships.chunks(MAX_CONCURRENT_RECIPIENTS) {
            let mut sending = Vec::with_capacity(batch.len());
            for membership in batch {
                let signal = signal::for_recipient(
                    self.attempt,
                    membership.account_key(),
                    membership.occurred,
                );
                sending.push(Box::pin(self.send(signal)));
            }
            deliveries.extend(join_all(sending).await);
        }
        deliveries
    }

    async fn send_to_member(&self, entry: &MemberEntry) -> Delivery {
        let records = self.context.signals.records();
        let workspace = &*self.attempt.customer.workspace;
        let until = Instant::now() + DEFAULT_REQUEST_DEADLINE;
        let found = accounts::read_member(&*records, workspace, entry, until)
            .await
            .map_err(|error| DeliveryFailure::Unreachable(error.to_string()))?;
        let Some(member) = found.filter(|one| self.group.includes_role(&one.membership.role))
        else {
            return Ok(None);
        };

        // An erasure after the record was read must win. The version is a time from before that read.
        let Member { customer, membership } = member;
        let recipient = (customer.key.clone(), membership.account_id.as_str());
        let mut signal = signal_for_member(self.attempt, recipient, Time(membership.version))
            .map_err(DeliveryFailure::Refused)?;
        self.context
            .limit_account_values(workspace, &mut signal)
            .map_err(DeliveryFailure::Unreachable)?;
        if self.was_received_before_merge(&customer, &signal).await? {
            return Ok(Some(customer.key.clone()));
        }
        self.send(signal).await
    }

    /// Whether a record that has been merged into a member's already has the signal. Its receipt
    /// stays there, so the member's own record would not recognise the repeat.
    async fn was_received_before_merge(
        &self,
        member: &Customer,
        signal: &v1::Signal,
    ) -> Result<bool, DeliveryFailure> {
        let merged: Vec<Identifier> =
            member.owned_identifiers().filter(|key| **key != member.key).cloned().collect();
        if merged.is_empty() {
            return Ok(false);
        }

        let (_, mut lookup) = self.validate(signal.clone())?;
        if let CustomerInput::Signal { routing, .. } = &mut lookup {
            *routing = Some(Box::new(Routing { receipt_only: true, ..Routing::default() }));
        }
        let lookup = Arc::new(lookup);
        let records = self.context.signals.records();
        for key in merged {
            let record = CustomerKey::new(&self.attempt.customer.workspace, key);
            let until = Instant::now() + DEFAULT_REQUEST_DEADLINE;
            match records.ask(record, lookup.clone(), until).await {
                Reply::Receipt(_) => return Ok(true),
                Reply::Link(_) => {}
                reply if is_customer_erased(&reply) => {}
                reply => return Err(unreachable_recipient(&reply)),
            }
        }
        Ok(false)
    }

    fn validate(
        &self,
        signal: v1::Signal,
    ) -> Result<(CustomerKey, CustomerInput), DeliveryFailure> {
        CustomerInput::signal(&self.attempt.customer.workspace, signal)
            .map_err(|wrong| DeliveryFailure::Refused(signal::describe_violations(&wrong)))
    }

    async fn send(&self, signal: v1::Signal) -> Delivery {
        let (recipient, input) = self.validate(signal)?;
        let key = recipient.key.clone();
        match self.context.signals.send(recipient, input).await {
            Reply::Receipt(_) => Ok(Some(key)),
            reply if is_customer_erased(&reply) => Ok(None),
            Reply::Refused(error) | Reply::NotFound(error) => Err(DeliveryFailure::Refused(error)),
            reply => Err(unreachable_recipient(&reply)),
        }
    }

    fn summarise(&self, deliveries: Vec<Delivery>) -> AttemptResult {
        let mut reached = BTreeSet::new();
        let mut refusal = None;
        for delivery in deliveries {
            match delivery {
                Ok(key) => reached.extend(key),
                Err(DeliveryFailure::Unreachable(error)) => return defer(self.attempt, error),
                Err(DeliveryFailure::Refused(error)) => refusal = Some(error),
            }
        }
        if let Some(error) = refusal {
            return AttemptResult::Failed { error };
        }

        let is_for_members = matches!(self.group, RecipientGroup::Members(_));
        if reached.is_empty() {
            let next = self.sender.execution.visit.began.at.plus(FIRST_MEMBER_WAIT);
            if is_for_members && self.owed.next.is_none() && clock::wall() < next {
                let error = "waiting for the account's first members".to_owned();
                return AttemptResult::Deferred { error, next };
            }
            return AttemptResult::Skipped { reason: self.group.empty_reason() };
        }

        let mut detail = self.group.describe_delivery(reached.len());
        let unlisted = self.sender.customer.members.waiting_count();
        if is_for_members && unlisted > 0 {
            detail += &format!("; {unlisted} more are not listed, because the account is full");
        }
        AttemptResult::Done { detail }
    }
}

fn unreachable_recipient(reply: &Reply) -> DeliveryFailure {
    DeliveryFailure::Unreachable(format!("a recipient's shard did not respond ({})", reply.code()))
}
