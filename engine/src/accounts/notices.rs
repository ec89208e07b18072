//! Delivers the notices that a person's record owes to their accounts, and records the answers. A
//! notice is safe to repeat, and stays owed until its answer is committed, so any owner of the
//! person's shard can continue.

use super::{Unreachable, ask_customer, record_hash};
use crate::convert::accounts::{listing_to_proto, member_to_proto};
use crate::linking::Step;
use crate::request::linking::Answer;
use crate::request::linking::Records;
use crate::request::{CustomerInput, CustomerKey, Reply};
use sojourn_journey::customers::accounts::member_list::{MemberEntry, MemberStatus};
use sojourn_journey::customers::accounts::membership::{AccountMembership, Listing};
use sojourn_journey::customers::customer::Customer;
use sojourn_proto::stored;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// How long one attempt waits for a record. It is short, so that a notice rarely outlives the state
/// that it describes.
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(2);

/// Makes one attempt at all of a person's owed notices.
///
/// # Errors
/// At least one notice is still owed.
pub(crate) async fn deliver(
    records: &dyn Records,
    who: &CustomerKey,
    person: &Customer,
) -> Result<(), Unreachable> {
    let sending = person.owed_memberships().map(|membership| send(records, who, membership));
    let results = futures::future::join_all(Vec::from_iter(sending)).await;
    let is_complete = results.iter().all(Result::is_ok);

    let answers = Vec::from_iter(results.into_iter().flatten());
    if !answers.is_empty() {
        let step = Step::MembershipAnswers(stored::MembershipAnswers { answers });
        let input = Arc::new(CustomerInput::from(step));
        match records.ask(who.clone(), input, Instant::now() + ATTEMPT_TIMEOUT).await {
            Reply::Receipt(_) | Reply::Link(Answer::Done | Answer::Yes) => {}
            _ => return Err(Unreachable),
        }
    }
    if is_complete { Ok(()) } else { Err(Unreachable) }
}

async fn send(
    records: &dyn Records,
    who: &CustomerKey,
    membership: &AccountMembership,
) -> Result<stored::membership_answers::Answer, Unreachable> {
    let step = Step::MembershipNotice(notice(who, membership));
    let until = Instant::now() + ATTEMPT_TIMEOUT;
    let account = membership.account_key();
    let listing = match ask_customer(records, &who.workspace, account, step, until).await? {
        Answer::Yes => Listing::Confirmed,
        Answer::Refused(_) => Listing::AccountFull,
        Answer::No => Listing::AccountErased,
        _ => return Err(Unreachable),
    };

    Ok(stored::membership_answers::Answer {
        account_id: membership.account_id.clone(),
        version: membership.version,
        listing: listing_to_proto(listing).into(),
    })
}

fn notice(who: &CustomerKey, membership: &AccountMembership) -> stored::MembershipNotice {
    let joined = MemberEntry {
        member: record_hash(&who.workspace, &who.key),
        account: record_hash(&who.workspace, &membership.account_key()),
        role: membership.role.clone(),
        version: membership.version,
        status: MemberStatus::Waiting,
    };

    let former = membership.former.iter().map(|(key, version)| {
        let member = record_hash(&who.workspace, key);
        member_to_proto(&MemberEntry { member, version: *version, ..joined.departure() })
    });
    let former = former.collect();

    let entry = if membership.left { joined.departure() } else { joined };
    stored::MembershipNotice {
        entry: Some(member_to_proto(&entry)),
        former,
        occurred: membership.occurred.0,
    }
}
