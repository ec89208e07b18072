//! Decides who receives an enrolment or a broadcast. The review, the batch's scan, the entry into
//! the journey and the check before sending all use these rules.

use super::once;
use crate::audience::with_current_memberships;
use crate::catalog::{CatalogState, WorkspaceView};
use crate::messages::{broadcast_events_request, fold_into_records, requested_events};
use crate::past::page;
use crate::shard::leader::context::ShardContext;
use crate::shard::queries::read::ReadError;
use crate::shard::replica::customer::CustomerState;
use sojourn_journey::customers::audience::AudienceKey;
use sojourn_journey::customers::broadcast::{Exclusion, broadcast_of_journey, journey_name};
use sojourn_journey::customers::contact::EMAIL_CHANNEL;
use sojourn_journey::customers::contact::reaction::Reaction;
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::data::time::Time;
use sojourn_proto::stored::{CatalogBroadcast, PastRequest};
use sojourn_proto::v1::batch_operation::Enrol;
use sojourn_proto::v1::{BroadcastContent, MessageEvent, MessageRecord, MessageStatus};
use tokio::runtime::Handle;

const MICROS_PER_DAY: i64 = 86_400_000_000;

/// The rule that selects the recipients. The default selects nobody.
#[derive(Clone, Copy, Debug, Default)]
pub struct Recipients<'a> {
    audience: &'a str,
    everyone: bool,
    tag: &'a str,
    exclude: &'a [String],
    resend_of: &'a str,
    /// Whether a resend also goes to those who only opened the original.
    resend_to_non_clickers: bool,
    /// Those who have ordered since this time, or in this many days, are left out.
    exclude_buyers_since: Option<Time>,
    exclude_buyers_days: u32,
}

/// The result of testing one customer against [`Recipients`].
#[derive(Clone, Copy, Debug, Default)]
pub struct RecipientVerdict {
    /// Whether the customer belongs on the list.
    pub is_listed: bool,
    /// Whether a once-per-address broadcast must avoid the customer's address, because they are
    /// excluded or need no follow-up.
    pub bars_address: bool,
}

impl<'a> From<&'a BroadcastContent> for Recipients<'a> {
    fn from(content: &'a BroadcastContent) -> Self {
        Recipients {
            audience: &content.audience,
            everyone: content.everyone,
            tag: &content.tag,
            exclude: &content.exclude,
            resend_of: &content.resend_of,
            resend_to_non_clickers: content.resend_to_non_clickers,
            exclude_buyers_since: None,
            exclude_buyers_days: content.exclude_buyers_days,
        }
    }
}

impl<'a> Recipients<'a> {
    pub fn for_broadcast(broadcast: &'a CatalogBroadcast) -> Self {
        let chosen = broadcast.content.as_ref().map(Self::from).unwrap_or_default();
        Recipients { exclude_buyers_since: broadcast.exclude_buyers_since.map(Time), ..chosen }
    }

    /// The recipients of a broadcast or, without one, the members of an audience.
    pub fn new(audience: &'a str, broadcast: Option<&'a CatalogBroadcast>) -> Self {
        broadcast.map_or(Recipients { audience, ..Self::default() }, Self::for_broadcast)
    }

    pub(crate) fn for_batch(space: &'a WorkspaceView, enrol: &'a Enrol) -> Self {
        let broadcast = space.broadcasts.get(&enrol.broadcast);
        Self::new(&enrol.audience, broadcast.map(|broadcast| &**broadcast))
    }

    /// The audiences that are included or excluded.
    pub fn audiences(self) -> impl Iterator<Item = &'a str> {
        let own = (!self.everyone && self.tag.is_empty()).then_some(self.audience);
        own.into_iter().chain(self.exclude.iter().map(String::as_str))
    }

    /// The audiences outside which no customer is listed or, with `compares_addresses`, bars an
    /// address. Returns `None` if anyone might.
    pub fn deciding_audiences(
        self,
        space: &WorkspaceView,
        compares_addresses: bool,
    ) -> Option<Vec<&'a str>> {
        if self.everyone || !self.tag.is_empty() {
            return None;
        }
        if !compares_addresses {
            return Some(vec![self.audience]);
        }
        let may_anyone_bar = self.is_resend()
            || self.exclude_buyers_days > 0
            || once::is_follow_up(space, self.audience);
        (!may_anyone_bar).then(|| self.audiences().collect())
    }

    /// Whether the list is exactly an audience, whose size is known without a scan.
    pub fn is_audience(self) -> bool {
        !self.everyone && self.tag.is_empty() && self.resend_of.is_empty()
    }

    /// The list's name in notes and error messages.
    pub fn name(self) -> String {
        if self.is_audience() {
            format!("audience {}", self.audience)
        } else {
            "the list of recipients".to_owned()
        }
    }

    pub(crate) fn is_member(self, customer: &Customer, now: Time) -> bool {
        if self.everyone {
            // "Everyone" requires an email address, because anonymous visitors can far outnumber
            // reachable customers.
            customer.address(EMAIL_CHANNEL).is_some()
        } else if !self.tag.is_empty() {
            customer.has_tag(self.tag)
        } else {
            customer.audiences.is_member(AudienceKey::from_name(self.audience), now)
        }
    }

    /// Whether the list is a tag that the customer does not have.
    pub(crate) fn lacks_tag(self, customer: &Customer) -> bool {
        !self.tag.is_empty() && !customer.has_tag(self.tag)
    }

    /// Why the sender has chosen to leave a customer out. They are listed anyway, so that the
    /// results say why they got nothing.
    pub fn exclusion(self, customer: &Customer, now: Time) -> Option<Exclusion> {
        let is_in = |name: &String| customer.audiences.is_member(AudienceKey::from_name(name), now);
        if self.exclude.iter().any(is_in) {
            return Some(Exclusion::Excluded);
        }

        let days = i64::from(self.exclude_buyers_days);
        let period_start = (days > 0).then(|| Time(now.0.saturating_sub(days * MICROS_PER_DAY)));
        let since = period_start.into_iter().chain(self.exclude_buyers_since).min()?;
        (customer.purchases().last_at? >= since).then_some(Exclusion::Ordered)
    }

    /// Whether buyers are left out, and the shard has yet to count who they are.
    pub fn awaits_orders(self, shard: &ShardContext, workspace: &str) -> bool {
        let is_counted = || {
            let view = shard.view();
            let definitions = &view.workspace_or_empty(workspace).results;
            crate::results::progress(shard, workspace, definitions).is_revenue_counted
        };
        (self.exclude_buyers_days > 0 || self.exclude_buyers_since.is_some()) && !is_counted()
    }

    /// Whether this is a resend, for which each customer's history must be read.
    pub(super) fn is_resend(self) -> bool {
        !self.resend_of.is_empty()
    }

    /// Decides whether one customer is a recipient. Blocks.
    pub(super) fn evaluate_customer(
        self,
        shard: &ShardContext,
        hash: u64,
        record: &CustomerState,
        now: Time,
    ) -> Result<RecipientVerdict, ReadError> {
        let view = shard.view();
        let space = view.workspace_or_empty(&record.workspace);
        let refreshed = (space.audiences.has_stale_subscriptions(&record.customer))
            .then(|| with_current_memberships(shard, &space.audiences, hash, record, now))
            .transpose()?;
        let customer = refreshed.as_ref().unwrap_or(&*record.customer);
        let mut choice =
            RecipientVerdict { is_listed: self.is_member(customer, now), bars_address: false };

        // A customer who reacted to the original blocks a resend to their address, even after leaving
        // the audience.
        let original = space.broadcasts.get(self.resend_of);
        let has_entered = original.is_some_and(|one| once::has_entered(one, &record.customer));
        if self.is_resend() && (choice.is_listed || has_entered) {
            let events = stored_events(shard, hash, record, self.resend_history_request(space))?;
            let found = self.choose_for_resend(space, customer, events);
            choice.is_listed &= found.is_listed;
            choice.bars_address = found.bars_address;
        }
        choice.bars_address |= self.exclusion(customer, now).is_some();
        choice.bars_address |= !choice.is_listed
            && once::fails_follow_up_condition(space, self.audience, &record.customer, now);
        Ok(choice)
    }

    /// False if this is a resend, and the customer has no copy of the original that they ignored.
    pub(crate) async fn needs_email(
        self,
        shard: &ShardContext,
        workspace: &str,
        customer: &Customer,
    ) -> Result<bool, ReadError> {
        if !self.is_resend() {
            return Ok(true);
        }
        let request = self.resend_history_request(shard.view().workspace_or_empty(workspace));
        let events = requested_events(shard, workspace, customer, request).await?;
        let view = shard.view();
        Ok(self.choose_for_resend(view.workspace_or_empty(workspace), customer, events).is_listed)
    }

    /// Requests the events of the original broadcast and of all its resends.
    fn resend_history_request(self, space: &WorkspaceView) -> PastRequest {
        let original = original_broadcast(space, self.resend_of);
        let mut journeys = vec![journey_name(original)];
        for (name, broadcast) in &space.broadcasts {
            if Recipients::for_broadcast(broadcast).is_resend()
                && original_broadcast(space, name) == original
            {
                journeys.push(journey_name(name));
            }
        }
        broadcast_events_request(journeys)
    }

    /// Decides from a customer's message events whether they get a resend. They do if the original
    /// was delivered, and they have reacted neither to it nor to any resend of the same email.
    fn choose_for_resend(
        self,
        space: &WorkspaceView,
        customer: &Customer,
        events: Vec<MessageEvent>,
    ) -> RecipientVerdict {
        let linkless = events.iter().filter(|event| event.without_links);
        let linkless = Vec::from_iter(linkless.map(|event| event.id.clone()));
        let messages = fold_into_records(events);
        let original = journey_name(self.resend_of);
        let first = original_broadcast(space, self.resend_of);
        let was_read = |message: &MessageRecord| {
            let reactions = [
                message.opened_at.filter(|_| !self.resend_to_non_clickers),
                message.clicked_at,
                message.replied_at,
                message.complained_at,
                message.unsubscribed_at,
            ];
            reactions.iter().any(Option::is_some)
                && broadcast_of_journey(&message.journey)
                    .is_some_and(|name| original_broadcast(space, name) == first)
        };
        let has_read = messages.iter().any(was_read);
        // Without tracking, or once the reader has declined it, a reaction goes unnoticed.
        let has_declined = customer.tracking_choice() == Some(false);
        let wanted = if self.resend_to_non_clickers { Reaction::Click } else { Reaction::Open };
        let was_delivered = messages
            .iter()
            .filter(|one| wanted.is_reported(one.untracked, linkless.contains(&one.id)))
            .filter(|_| !has_declined)
            .any(|one| one.journey == original && one.status() == MessageStatus::Sent);
        RecipientVerdict { is_listed: was_delivered && !has_read, bars_address: has_read }
    }
}

/// A blocking version of [`requested_events`]. For a customer with only one record, it reads history
/// directly instead of starting their actor.
fn stored_events(
    shard: &ShardContext,
    hash: u64,
    record: &CustomerState,
    mut request: PastRequest,
) -> Result<Vec<MessageEvent>, ReadError> {
    if record.customer.owned_identifiers().count() > 1 {
        let read = requested_events(shard, &record.workspace, &record.customer, request);
        return Handle::current().block_on(read);
    }
    let mut events = Vec::new();
    let mut next = Some(0);
    while let Some(from) = next {
        request.from = from;
        let page = page::read(shard, hash, record, &request)?;
        events.extend(page.messages);
        next = page.next;
    }
    Ok(events)
}

/// The broadcast at the start of a chain of resends. A resend names an older broadcast, so the
/// chain ends.
fn original_broadcast<'a>(space: &'a WorkspaceView, mut name: &'a str) -> &'a str {
    while let Some(broadcast) = space.broadcasts.get(name) {
        match Recipients::for_broadcast(broadcast).resend_of {
            "" => break,
            earlier => name = earlier,
        }
    }
    name
}

/// The name of an unfinished broadcast that goes to an audience or excludes it.
pub fn broadcast_using_audience<'a>(
    state: &'a CatalogState,
    workspace: &str,
    audience: &str,
) -> Option<&'a str> {
    let mut unfinished = state.broadcasts.unfinished(workspace);
    let found =
        unfinished.find(|b| Recipients::for_broadcast(b).audiences().any(|name| name == audience));
    found.map(|broadcast| broadcast.name.as_str())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::catalog::broadcasts::BroadcastStep;
    use crate::catalog::broadcasts::tests::{apply_step, catalog_with_broadcast};

    #[test]
    fn a_broadcast_uses_its_audience_until_it_ends() {
        let mut state = catalog_with_broadcast();
        apply_step(&mut state, BroadcastStep::Start, 1);
        assert_eq!(broadcast_using_audience(&state, "shop", "pro"), Some("news"));
        assert_eq!(broadcast_using_audience(&state, "sho", "pro"), None);

        apply_step(&mut state, BroadcastStep::Cancel, 2);
        assert_eq!(broadcast_using_audience(&state, "shop", "pro"), None);
    }
}
