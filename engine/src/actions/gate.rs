//! The one check that every message passes at the moment it is sent: whether it is still wanted, consent, the suppression
//! list, caps and quiet hours.
//!
//! [`screen`] reads only this node's memory, so the scheduler also uses it to drop or pause messages early. [`admit`] is the
//! full check, made after the message has waited for its turn. It first asks the cluster, so it sees every opt-out and exit
//! that has been acknowledged, even if this node has just lost the shard.

use super::attempt::{ActionContext, Attempt};
use super::email;
use crate::catalog::View;
use crate::catalog::suppressions::{is_in_force, normalize};
use crate::clock;
use futures::future::BoxFuture;
use sojourn_journey::action_kind::{ActionKind, Destination};
use sojourn_journey::contact::consent;
use sojourn_journey::contact::message::{self, Standing};
use sojourn_journey::customer::Customer;
use sojourn_journey::decide::AttemptResult;
use sojourn_journey::event::Action;
use sojourn_journey::execution::Execution;
use sojourn_journey::plan::Catalog;
use sojourn_journey::reminder;
use sojourn_journey::time::Span;
use sojourn_proto::v1::{Suppression, SuppressionReason};

/// How long a message waits when the check cannot be completed.
const RETRY_CHECK: Span = Span::from_seconds(1);

/// Answers questions for which this node's own replicas may be out of date.
pub trait Authority: Send + Sync {
    /// Confirms that this node still owns a shard and has applied everything that was acknowledged.
    fn confirm_ownership(&self, shard: u16) -> BoxFuture<'_, Result<(), String>>;

    /// The suppression list's entries for an address, including every acknowledged change.
    fn suppressions<'a>(
        &'a self,
        workspace: &'a str,
        address: &'a str,
    ) -> BoxFuture<'a, Result<Vec<Suppression>, String>>;

    /// Reserves a place under an entry rule's cap, and returns whether there was one.
    fn reserve_entry(
        &self,
        wanted: sojourn_proto::stored::EntryReservation,
    ) -> BoxFuture<'_, Result<bool, String>>;

    /// Adds an entry to the suppression list.
    fn suppress<'a>(
        &'a self,
        workspace: &'a str,
        entry: Suppression,
    ) -> BoxFuture<'a, Result<(), String>>;

    /// Removes an entry, unless it has been renewed since it was read.
    fn lift<'a>(
        &'a self,
        workspace: &'a str,
        entry: Suppression,
    ) -> BoxFuture<'a, Result<(), String>>;
}

/// Which checks apply to an action.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Audience {
    /// A message to the customer: all of them.
    Customer,
    /// A message that the customer needs: holds and undeliverable addresses only.
    Required,
    /// An email to staff: undeliverable addresses only.
    Staff,
    /// A record update at an endpoint that the contact policy names: caps and quiet hours only.
    Record,
    /// Anything else: none.
    System,
}

/// The audience of an action and whether it may go out, as far as this node's memory can tell.
pub fn screen(
    context: &ActionContext,
    view: &View,
    workspace: &str,
    (customer, execution): (&Customer, &Execution),
    action: &Action,
) -> (Audience, Standing) {
    let space = view.workspace(workspace);
    let allowance = space.and_then(|space| space.allowance.as_ref());
    if allowance.is_some_and(|allowance| allowance.closed) {
        let paused = Standing::Paused("paused: the workspace has been deleted");
        return (Audience::System, paused);
    }
    // A view that does not have the journey yet may not know that its workspace is a sandbox either.
    let is_known = space.is_some_and(|space| space.journeys.contains_key(&execution.journey));
    if action.kind.is_outgoing() && !is_known {
        let paused = Standing::Paused("paused: this node does not have the journey yet");
        return (Audience::System, paused);
    }
    let is_channel = || {
        context.contacts.is_channel(context, workspace, &action.to)
            || recipient(view, workspace, action).is_some()
    };
    match action.kind {
        ActionKind::Email => {}
        ActionKind::Webhook | ActionKind::Call if is_channel() => {}
        ActionKind::Update | ActionKind::Create | ActionKind::Convert | ActionKind::Tag
            if is_channel() =>
        {
            return (Audience::Record, Standing::Wanted);
        }
        ActionKind::Webhook
        | ActionKind::Call
        | ActionKind::Update
        | ActionKind::Create
        | ActionKind::Convert
        | ActionKind::Tag
        | ActionKind::Log
        | ActionKind::Task
        | ActionKind::Signal => return (Audience::System, Standing::Wanted),
    }
    let execution = &*execution.as_seen_by(action);
    let compiled = space.and_then(|space| space.version(&execution.journey, execution.version));
    let defined = compiled
        .as_deref()
        .and_then(|c| message::action_at(c, &action.place));
    let (Some(space), Some(compiled), Some(defined)) = (space, &compiled, defined) else {
        return (
            Audience::Customer,
            Standing::Paused("paused: this node cannot read the journey's version"),
        );
    };
    if message::is_internal(defined, customer) {
        return (Audience::Staff, Standing::Wanted);
    }
    let standing = message::standing_for(
        customer,
        compiled,
        defined,
        execution,
        space.state(&execution.journey),
    );
    let outdated = reminder::outdated(compiled, execution, customer, action, clock::wall());
    let standing = match (standing, outdated) {
        (Standing::Wanted, Some(why)) => Standing::Withdrawn(format!("withdrawn: {why}")),
        (standing, _) => standing,
    };
    if defined.options.required {
        (Audience::Required, standing)
    } else if consent::unsubscribed_at(customer).is_some() {
        (
            Audience::Customer,
            Standing::Withdrawn("the customer has unsubscribed".to_owned()),
        )
    } else {
        (Audience::Customer, standing)
    }
}

/// The address that an action sends to, if it calls an endpoint operation that is a message.
fn recipient(view: &View, workspace: &str, action: &Action) -> Option<String> {
    let definition = view.workspace(workspace)?.definitions.get(&action.to)?;
    if !action.kind.has_endpoint() || !definition.has_messages() {
        return None;
    }
    definition.call(action).ok()?.recipient()
}

/// Makes the full check, and counts the message towards the customer's caps until [`release`] is called.
///
/// # Errors
/// The result to record instead of sending.
pub async fn admit(context: &ActionContext, attempt: &Attempt) -> Result<Audience, AttemptResult> {
    let (audience, _) = screen_attempt(context, attempt)?;
    if audience == Audience::System {
        return Ok(audience);
    }
    let limited = matches!(audience, Audience::Customer | Audience::Record);
    // Reading history is the slow part, so it comes before the checks that must be fresh.
    let sent = match limited {
        true => context
            .contacts
            .history(context, attempt)
            .await
            .map_err(|why| postpone(&why))?,
        false => Default::default(),
    };
    confirm(context, attempt).await?;
    if limited {
        context.contacts.reserve(context, attempt, sent)?;
    }
    Ok(audience)
}

/// The check without caps and quiet hours, for a message that was admitted and can still be called off.
///
/// # Errors
/// The result to record instead of sending.
pub async fn confirm(context: &ActionContext, attempt: &Attempt) -> Result<(), AttemptResult> {
    let (audience, customer) = screen_attempt(context, attempt)?;
    let Some(shard) = &attempt.shard else {
        return Ok(());
    };
    let workspace = &*attempt.customer.workspace;
    if matches!(audience, Audience::Record | Audience::System) {
        return Ok(());
    }
    let addresses = match attempt.action.kind.destination() {
        Destination::Relay => Vec::from_iter(email::recipient(&attempt.action)),
        Destination::Endpoint | Destination::Worker => {
            let named = recipient(&shard.view(), workspace, &attempt.action);
            match named.filter(|address| normalize(address).is_ok()) {
                Some(address) => vec![address],
                None => consent::addresses(&customer, "phone"),
            }
        }
        Destination::Person | Destination::Journeys | Destination::Log => Vec::new(),
    };
    let listed = async {
        let mut entries = Vec::new();
        for address in addresses
            .iter()
            .filter_map(|address| normalize(address).ok())
        {
            entries.extend(context.authority.suppressions(workspace, &address).await?);
        }
        Ok(entries)
    };
    let owned = context.authority.confirm_ownership(shard.shard);
    let (entries, ()) = futures::future::try_join(listed, owned)
        .await
        .map_err(|why: String| postpone(&why))?;
    for entry in entries {
        if entry.reason() != SuppressionReason::Unsubscribed {
            return Err(blocked(&entry, audience));
        }
        if audience != Audience::Customer {
            continue;
        }
        if is_in_force(&entry, &customer) {
            return Err(blocked(&entry, audience));
        }
        // The customer has given explicit consent since. A failure only leaves the entry for the next message to remove.
        let _ = context.authority.lift(workspace, entry).await;
    }
    screen_attempt(context, attempt).map(drop)
}

/// An admitted message was not sent after all, so it no longer counts towards caps.
pub fn release(context: &ActionContext, attempt: &Attempt) {
    context.contacts.release(attempt);
}

/// Whom an attempt is for; `None` if its execution no longer exists.
pub(super) fn audience(context: &ActionContext, attempt: &Attempt) -> Option<Audience> {
    let (view, known) = (attempt.shard.as_ref()?.view(), attempt.snapshot()?);
    let who = (&*known.customer, &*known.execution);
    Some(
        screen(
            context,
            &view,
            &attempt.customer.workspace,
            who,
            &attempt.action,
        )
        .0,
    )
}

/// Screens an attempt against the state that is applied now.
fn screen_attempt(
    context: &ActionContext,
    attempt: &Attempt,
) -> Result<(Audience, std::sync::Arc<Customer>), AttemptResult> {
    let known = attempt.snapshot().filter(|known| !known.is_frozen);
    let (Some(shard), Some(known)) = (&attempt.shard, known) else {
        return Err(postpone(
            "the customer is being merged, or the execution cannot be read",
        ));
    };
    let who = (&*known.customer, &*known.execution);
    match screen(
        context,
        &shard.view(),
        &attempt.customer.workspace,
        who,
        &attempt.action,
    ) {
        (audience, Standing::Wanted) => Ok((audience, known.customer)),
        (_, Standing::Withdrawn(reason)) => Err(AttemptResult::Skipped { reason }),
        // The scheduler makes no further attempt while the hold lasts.
        (_, Standing::Paused(why)) => Err(AttemptResult::Deferred {
            error: why.to_owned(),
            next: clock::wall().plus(RETRY_CHECK),
        }),
    }
}

fn blocked(entry: &Suppression, audience: Audience) -> AttemptResult {
    let why = match entry.reason() {
        SuppressionReason::Unsubscribed => "unsubscribed",
        SuppressionReason::HardBounce => "hard bounce",
        SuppressionReason::Complaint => "complaint",
        SuppressionReason::Manual | SuppressionReason::Unspecified => "added manually",
    };
    let reason = format!("{} is on the suppression list ({why})", entry.address);
    match audience {
        // A notification that staff never get must not go unnoticed, so it becomes an incident.
        Audience::Staff => AttemptResult::Failed { error: reason },
        _ => AttemptResult::Skipped { reason },
    }
}

fn postpone(why: &str) -> AttemptResult {
    AttemptResult::Deferred {
        error: format!("the checks before sending could not be completed: {why}"),
        next: clock::wall().plus(RETRY_CHECK),
    }
}
