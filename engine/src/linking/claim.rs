//! Links an identifier that has no record yet, which is by far the most common merge.
//!
//! A *claim* is a freeze that succeeds only if the record does not exist. The router then knows the
//! whole state that the record will offer, so it reads nothing and sends the offer along with the
//! signal. The decisions are those of any other merge, and the record's owner still completes it if
//! the router does not.

use super::{Step, owed, send_step, step_to_input};
use crate::convert::linking::{cause_to_proto, merge_to_proto};
use crate::request::linking::{Answer, Claim, Records, ResolvedCustomer};
use crate::request::{CustomerKey, Reply};
use crate::shard::decision::Decision;
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::data::signal::{Identifier, Signal};
use sojourn_journey::linking::{LinkCause, Route, Settings};
use sojourn_proto::stored::{self, cause::Cause, link_step};
use tokio::time::Instant;

/// The revision of a claimed record, which has had exactly one step: its freeze.
const CLAIMED_REVISION: u64 = 1;

impl Decision {
    /// Whether this decision freezes a record that did not exist before, at the request of a router
    /// that will complete the merge.
    pub fn is_claim(&self) -> bool {
        let Cause::Link(link) = &self.cause else {
            return false;
        };
        matches!(&link.step, Some(link_step::Step::Freeze(freeze)) if freeze.claim)
    }
}

/// The freeze request for the merges that a signal causes. The caller fills in the two records.
pub(super) fn freeze_request(signal: &Signal) -> stored::Freeze {
    let cause = LinkCause::Signal {
        source: signal.source.clone(),
        id: signal.id.clone(),
        kind: signal.kind.clone(),
    };
    stored::Freeze {
        cause: Some(cause_to_proto(&cause)),
        // An imported signal without a time counts as occurring now: the adopting record clamps
        // `i64::MAX` to its own clock.
        history: signal.history.then(|| signal.time.map_or(i64::MAX, |time| time.0)),
        occurred: signal.time.map(|time| time.0),
        ..Default::default()
    }
}

impl Claim {
    /// The signal's next identifier that `ours` lacks, if the rules allow linking it. Assumes that
    /// the identifier has no record, which [`Self::reserve`] then checks.
    pub(super) fn next(
        settings: &Settings,
        route: &Route,
        ours: &ResolvedCustomer,
    ) -> Option<Claim> {
        let customer = &*ours.customer;
        let (strongest, weaker) = route.identifiers.split_first()?;
        let identifier = weaker.iter().find(|one| !customer.owns(one))?;
        let mut conflicts = customer.links.conflicts.iter();
        let empty = Customer::new(identifier.clone());
        let is_possible = customer.owns(strongest)
            && settings.keeps_key(&customer.key, identifier)
            && !conflicts.any(|conflict| conflict.identifier == *identifier)
            && settings.conflict(customer, &empty, &route.identifiers, identifier).is_none();
        is_possible.then(|| Claim { identifier: identifier.clone(), expected: ours.revision })
    }

    fn freeze(&self, customer: &Identifier, signal: &Signal) -> stored::Freeze {
        stored::Freeze {
            into: Some(merge_to_proto(customer, self.expected)),
            claim: true,
            ..freeze_request(signal)
        }
    }

    /// The offer that the claimed record must send to `customer`. It omits the state, which is
    /// empty.
    pub(crate) fn offer(&self, customer: &Identifier, signal: &Signal) -> stored::Offer {
        stored::Offer {
            merge: Some(merge_to_proto(&self.identifier, CLAIMED_REVISION)),
            freeze: Some(self.freeze(customer, signal)),
            ..Default::default()
        }
    }

    /// Creates the identifier's record in the frozen state, unless it exists. Returns true only if
    /// this call is known to have created it.
    pub(super) async fn reserve(
        &self,
        records: &dyn Records,
        customer: &CustomerKey,
        signal: &Signal,
        until: Instant,
    ) -> bool {
        let step = step_to_input(Step::Freeze(self.freeze(&customer.key, signal)));
        send_step(records, self.record(customer), &step, until).await == Answer::Done
    }

    /// Completes the merge, given the customer's reply to the signal that carried the claim. It may
    /// be cancelled at any point.
    pub(super) async fn complete(
        &self,
        records: &dyn Records,
        customer: &CustomerKey,
        signal: &Signal,
        reply: &Reply,
    ) {
        let record = self.record(customer);
        match reply {
            // A new receipt proves the merge, because the customer decides the signal only once it
            // owns the claimed identifier.
            Reply::Receipt(receipt) if !receipt.duplicate && !receipt.decision.is_empty() => {
                owed::finish_frozen_merge(records, &record, CLAIMED_REVISION, true).await;
            }
            // Leave the merge to the record's owner, so that the sender learns at once that the
            // customer's shard is unavailable.
            Reply::NotOwner | Reply::Unknown(_) => {}
            _ => {
                owed::offer_frozen_record(records, &record, self.offer(&customer.key, signal)).await
            }
        }
    }

    fn record(&self, customer: &CustomerKey) -> CustomerKey {
        CustomerKey::new(&customer.workspace, self.identifier.clone())
    }
}
