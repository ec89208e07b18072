//! Accounts and their members, across shards. The rules are in
//! [`sojourn_journey::customers::accounts`].
//!
//! A person's shard delivers the [`notices`] that their record owes. The functions here go the
//! other way, from an entry of an account's list to the member's own record, which has the last
//! word.

pub mod erased;
pub mod notices;

use crate::linking::{JitteredBackoff, Step};
use crate::record_id::RecordId;
use crate::request::linking::Answer;
use crate::request::linking::Records;
use crate::request::{CustomerInput, CustomerKey, Reply};
use sojourn_journey::customers::accounts::member_list::{MemberEntry, RecordHash};
use sojourn_journey::customers::accounts::membership::AccountMembership;
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::data::signal::Identifier;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

const MAX_RETRY_DELAY: Duration = Duration::from_millis(200);

/// A record did not answer before the deadline. The request is safe to repeat.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("a customer's shard did not respond in time")]
pub struct Unreachable;

/// A current member of an account, according to their own record.
#[derive(Clone, Debug)]
pub struct Member {
    /// The member's record, after following any merges.
    pub customer: Arc<Customer>,
    pub membership: AccountMembership,
}

/// The hash under which lists and notices name the record with this key.
pub fn record_hash(workspace: &str, key: &Identifier) -> RecordHash {
    RecordId::from_key(workspace, key).into()
}

/// A person's current membership of the account ID with this hash.
pub fn membership_by_hash<'a>(
    workspace: &str,
    person: &'a Customer,
    account: RecordHash,
) -> Option<&'a AccountMembership> {
    person.accounts().find(|known| record_hash(workspace, &known.account_key()) == account)
}

/// Reads the person behind an entry of an account's list. Returns `None` if they have left the
/// account or have been erased.
///
/// # Errors
/// The member's shard did not answer by `until`.
pub async fn read_member(
    records: &dyn Records,
    workspace: &str,
    entry: &MemberEntry,
    until: Instant,
) -> Result<Option<Member>, Unreachable> {
    let key = RecordId::from(entry.member).anonymous_key();
    let customer = read_customer(records, workspace, key, until).await?;
    let membership = membership_by_hash(workspace, &customer, entry.account).cloned();
    Ok(membership.map(|membership| Member { customer, membership }))
}

/// Reads the customer that a key leads to, after any merges. The key may be
/// [anonymous](RecordId::anonymous_key). The result is empty if there is no such customer.
///
/// # Errors
/// A shard did not answer by `until`.
pub async fn read_customer(
    records: &dyn Records,
    workspace: &str,
    key: Identifier,
    until: Instant,
) -> Result<Arc<Customer>, Unreachable> {
    match ask_customer(records, workspace, key, Step::Read(String::new()), until).await? {
        Answer::Customer(found) => Ok(found.customer),
        _ => Err(Unreachable),
    }
}

/// Sends a step to the customer that a key leads to, and repeats it until it gets an answer. A step
/// that causes a decision is repeated too, because only the repetition tells the result.
pub(crate) async fn ask_customer(
    records: &dyn Records,
    workspace: &str,
    key: Identifier,
    step: Step,
    until: Instant,
) -> Result<Answer, Unreachable> {
    let input = Arc::new(CustomerInput::from(step));
    let first = CustomerKey::new(workspace, key);
    let mut record = first.clone();
    let mut pauses = JitteredBackoff::up_to(MAX_RETRY_DELAY);

    while Instant::now() < until {
        match records.ask(record.clone(), input.clone(), until).await {
            Reply::Link(Answer::Pointer(to)) => record = CustomerKey::new(workspace, to),
            Reply::Link(Answer::Done) | Reply::Receipt(_) => {}
            Reply::Link(answer) if answer != Answer::Busy => return Ok(answer),
            _ => {
                // Start again, because an unlink may have changed where the key leads.
                record = first.clone();
                pauses.wait().await;
            }
        }
    }
    Err(Unreachable)
}
