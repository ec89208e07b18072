//! Collects a record's links, addresses and message destinations before it is erased.

use super::addresses::{AddressBook, Definitions};
use super::inactivity;
use super::matcher::PersonMatcher;
use crate::catalog::address::{Recipients, hashed_address};
use crate::catalog::consent::{addresses_of, consented_at};
use crate::history::id_hash;
use crate::record_id::RecordId;
use crate::shard::decision::Decision;
use crate::shard::queries::read::{self, ReadError, Replica};
use crate::shard::replica::customer::CustomerState;
use crate::shard::replica::tombstone;
use sojourn_journey::customers::address::ADDRESS_NAMES;
use sojourn_journey::customers::contact::EMAIL_CHANNEL;
use sojourn_journey::data::signal::Identifier;
use sojourn_journey::data::time::Time;
use sojourn_journey::executions::event::{Action, EventKind};
use sojourn_journey::language::action_kind::Destination;
use sojourn_proto::cluster::{PassedSignal, RecordInspection};
use sojourn_proto::stored::{cause::Cause, link_step::Step};
use std::collections::{BTreeSet, VecDeque};

/// The most destinations that are reported for one record.
const MAX_DESTINATIONS: usize = 256;
/// The most addresses that are reported for one record, besides its current ones.
const MAX_EARLIER_ADDRESSES: usize = 2_000;
/// The maximum number of recent signals to report that were routed through another record.
const MAX_ROUTED_SIGNALS: usize = 20_000;

/// Collects what an erasure needs from a record. Only signals decided since `dedup_start` are
/// listed for deduplication. Blocks.
///
/// # Errors
/// The record or its history cannot be read.
pub fn inspect(
    replica: &impl Replica,
    definitions: Definitions<'_>,
    id: RecordId,
    dedup_start: Time,
) -> Result<RecordInspection, ReadError> {
    let (bucket, _) = read::bucket(replica, id.hash)?;
    let Some(record) = tombstone::find(&bucket, id) else {
        return Ok(RecordInspection::default());
    };

    let workspace = record.workspace.as_str();
    let customer = &record.customer;
    let id_of = |key: &Identifier| RecordId::from_key(workspace, key).to_string();
    let mut found = RecordInspection {
        exists: !record.is_tombstone(),
        erased_at: record.erased_at.map_or(0, |at| at.0),
        revision: record.linking.revision,
        busy: record.linking.has_unfinished_steps(),
        pointer: record.pointer().map(id_of).unwrap_or_default(),
        linked: customer.owned_identifiers().skip(1).map(id_of).collect(),
        was_unlinked: !customer.links.separated.is_empty(),
        inactive_since: inactivity::inactive_since(record, definitions.view).map(|at| at.0),
        ..RecordInspection::default()
    };
    if !found.exists {
        return Ok(found);
    }

    let mut book = AddressBook::new(definitions, customer);
    let mut addresses = book.addresses();
    let mut destinations = BTreeSet::new();
    let mut passed = VecDeque::new();
    for_each_decision(replica, id.hash, record, |decision| {
        book.add(decision);
        for event in decision.parts.iter().flat_map(|part| &part.events) {
            match &event.what {
                EventKind::Started { .. } => found.executions += 1,
                EventKind::Action(action) => destinations.extend(destination(action)),
                _ => {}
            }
        }
        match &decision.cause {
            Cause::Signal(signal) => {
                found.signals += 1;
                let is_recent = decision.at >= dedup_start;
                let named = signal
                    .identifiers
                    .iter()
                    .filter(|_| is_recent)
                    .filter_map(|sent| Identifier::new(&sent.name, &sent.value).ok());
                for key in named.filter(|key| *key != customer.key) {
                    let record = RecordId::from_key(workspace, &key);
                    let hash = id_hash(record.hash, &signal.source, &signal.id);
                    if passed.len() == MAX_ROUTED_SIGNALS {
                        passed.pop_front();
                    }
                    passed.push_back(PassedSignal {
                        record: record.to_string(),
                        hash: hash.to_be_bytes().to_vec().into(),
                    });
                }
            }
            Cause::Link(link) => found.was_unlinked |= matches!(link.step, Some(Step::Detach(_))),
            _ => {}
        }
    })?;

    let all = book.addresses();
    addresses.retain(|current| all.contains(current));
    addresses.extend(all.into_iter().take(MAX_EARLIER_ADDRESSES));
    let hashed = |address: &String| {
        let listed = definitions.state.normalize_for_suppression(workspace, address);
        hashed_address(workspace, listed.as_ref().unwrap_or(address))
    };
    found.addresses = addresses.iter().map(hashed).collect();

    if let Some(at) = definitions.state.opt_out_to_keep(workspace, customer) {
        // Suppress the current address even if another customer owns it as an identifier, because
        // this customer's messages still go there.
        let current = ADDRESS_NAMES
            .iter()
            .filter_map(|name| customer.address(name))
            .flat_map(|text| Recipients::read(&text).addresses)
            .collect();
        found.opted_out = addresses.union(&current).map(hashed).collect();
        found.opted_out_at = at;
    }
    found.consented_at = consented_at(customer);
    found.emails = addresses_of(customer, EMAIL_CHANNEL).iter().map(hashed).collect();

    let mut person = PersonMatcher::new(workspace);
    customer.owned_identifiers().for_each(|one| person.add_identifier(one));
    customer.identifiers.iter().for_each(|one| person.add_shared_identifier(one));
    for address in &addresses {
        let listed = definitions.state.normalize_for_suppression(workspace, address);
        person.add_address(listed.as_ref().unwrap_or(address));
    }
    found.terms = person.terms();

    found.readable = addresses.into_iter().collect();
    found.destinations = destinations.into_iter().take(MAX_DESTINATIONS).collect();
    found.passed = passed.into();
    Ok(found)
}

/// Visits a record's history, oldest first.
pub(super) fn for_each_decision(
    replica: &impl Replica,
    hash: u64,
    record: &CustomerState,
    mut visit: impl FnMut(&Decision),
) -> Result<(), ReadError> {
    read::records_while(replica, hash, record.first_index, |entry| {
        let decision = Decision::decode(&entry.bytes)?;
        if decision.workspace == record.workspace && decision.customer == record.customer.key {
            visit(&decision);
        }
        Ok(true)
    })
}

/// Names the system outside Sojourn that an action is for.
fn destination(action: &Action) -> Option<String> {
    match action.kind.destination() {
        Destination::Endpoint => Some(format!("endpoint {}", action.to)),
        Destination::Worker => Some(format!("worker {}", action.to)),
        Destination::Relay => Some("email relay".to_owned()),
        Destination::Log => Some("process log".to_owned()),
        Destination::Person | Destination::Journeys => None,
    }
}
