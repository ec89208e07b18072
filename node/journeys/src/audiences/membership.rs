//! Reads a customer's memberships, and converts them to the public form.

use crate::customers::list::{display_name, shorten};
use sojourn_engine::audience::with_current_memberships;
use sojourn_engine::catalog::CatalogState;
use sojourn_engine::convert::value::identifier_to_proto;
use sojourn_engine::owner::Shard;
use sojourn_engine::shard::queries::read::ReadError;
use sojourn_engine::shard::replica::customer::CustomerState;
use sojourn_journey::customers::audience::{Audiences, ChangeCause, Membership};
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::customers::results::from_millionths;
use sojourn_journey::data::time::Time;
use sojourn_node_runtime::context::ApiContext;
use sojourn_proto::v1::{self, MembershipCause};
use std::borrow::Cow;
use std::sync::Arc;

/// The customer with their memberships as of `now`, even if the sweep or a due time has yet to
/// reach them. This blocks.
pub(crate) fn refreshed_if_stale<'a>(
    shard: &Shard,
    index: &Audiences,
    hash: u64,
    record: &'a CustomerState,
    now: Time,
) -> Result<Cow<'a, Customer>, ReadError> {
    let customer: &Customer = &record.customer;
    // The sweep does not stamp the records in which nothing changes.
    let is_swept = || {
        let state = shard.context.state.lock();
        state.audiences.is_swept(&record.workspace, index.fingerprint())
    };
    let is_due = customer.audiences.due().is_some_and(|due| due <= now)
        || index.has_stale_subscriptions(customer);
    if !is_due && (index.is_current(customer) || is_swept()) {
        return Ok(Cow::Borrowed(customer));
    }
    with_current_memberships(&shard.context, index, hash, record, now).map(Cow::Owned)
}

pub(super) fn to_proto(audience: &str, membership: &Membership) -> v1::AudienceMembership {
    let cause = match membership.cause {
        ChangeCause::Live => MembershipCause::Live,
        ChangeCause::Unheard => MembershipCause::Unheard,
        ChangeCause::Definition => MembershipCause::Definition,
        ChangeCause::Past => MembershipCause::Past,
        ChangeCause::Merge => MembershipCause::Merge,
        ChangeCause::Late => MembershipCause::Late,
        ChangeCause::Refused => MembershipCause::Refused,
    };
    v1::AudienceMembership {
        audience: audience.to_owned(),
        member: membership.member,
        since: membership.since.0,
        changes_at: membership.next.map(|next| next.0),
        settling: membership.member != membership.announced,
        cause: cause.into(),
    }
}

/// All of a customer's memberships, sorted by audience.
pub(crate) fn all_to_proto(index: &Audiences, customer: &Customer) -> Vec<v1::AudienceMembership> {
    let mut all: Vec<_> = index
        .all()
        .iter()
        .filter_map(|saved| {
            let membership = customer.audiences.get(saved.audience.key())?;
            Some(to_proto(&saved.audience.name, membership))
        })
        .collect();
    all.sort_by(|a, b| a.audience.cmp(&b.audience));
    all
}

/// The catalog to read consent from. A replica that is out of touch could miss any number of
/// opt-outs.
pub(crate) fn catalog_if_current(api: &ApiContext) -> Option<Arc<CatalogState>> {
    let is_current = api.catalog.group().is_current();
    is_current.then(|| api.catalog.state())
}

/// A member without their times and attributes.
pub(super) fn member_to_proto(
    catalog: Option<&CatalogState>,
    workspace: &str,
    customer: &Customer,
) -> v1::AudienceCustomer {
    let purchases = customer.purchases();
    v1::AudienceCustomer {
        identifiers: customer.identifiers.iter().map(identifier_to_proto).collect(),
        name: shorten(&display_name(customer)),
        consent: catalog.map(|catalog| catalog.describe_consent(workspace, customer)),
        spent: (purchases.count > 0).then(|| from_millionths(purchases.spent)),
        currency: purchases.currency.to_owned(),
        ..Default::default()
    }
}
