//! Finds merges and unlinks that two shards disagree about. That happens only if the shards were
//! copied at different moments, as in a restore from one node's data directory.

use crate::convert::linking::merge_from_proto;
use crate::shard::queries::read::{self, ReadError, Replica};
use crate::shard::replica::customer::{CustomerState, unpack_merged};
use crate::shard::replica::link_record::RecordState;
use sojourn_journey::data::signal::Identifier;
use std::collections::{BTreeMap, BTreeSet};

/// The records of a shard that have taken part in a merge, including evicted ones.
///
/// # Errors
/// A record cannot be read.
pub fn linked_records(replica: &impl Replica) -> Result<Vec<CustomerState>, ReadError> {
    let hashes: Vec<u64> = {
        let state = replica.state().lock();
        state.buckets.iter().filter(|_| state.merge_steps > 0).map(|(hash, _)| *hash).collect()
    };
    let mut linked = Vec::new();
    for hash in hashes {
        let (bucket, _) = read::bucket(replica, hash)?;
        let records = bucket.iter().filter(|record| record.linking.revision > 0);
        linked.extend(records.map(CustomerState::without_trace));
    }
    Ok(linked)
}

/// Describes each merge or unlink that one of its two records has and the other lacks.
pub fn disagreements(records: &[CustomerState]) -> Vec<String> {
    let by_key: BTreeMap<(&str, &Identifier), &CustomerState> =
        records.iter().map(|record| ((&*record.workspace, &record.customer.key), record)).collect();
    let listed = listed_links(records);

    let mut found = Vec::new();
    for record in records {
        let workspace = &*record.workspace;
        let key = &record.customer.key;
        let other = |key| by_key.get(&(workspace, key)).map(|other| &other.linking);
        let revision_of = |key| other(key).map_or(0, |other| other.revision);
        let mut report = |text: String| found.push(format!("{text} (workspace {workspace})"));

        if let RecordState::Pointer { to, revision } = &record.linking.state {
            let merge = (key.clone(), *revision);
            if !other(to).is_some_and(|other| other.adopted.contains(&merge)) {
                report(format!("{key} was merged into {to}, which does not have its state"));
            } else if !listed.contains(&(workspace, merge)) {
                report(format!("{key} was unlinked from {to}, but still points to it"));
            }
        }

        for (adopted, revision) in &record.linking.adopted {
            if revision_of(adopted) < *revision {
                report(format!(
                    "{key} has adopted {adopted}, which is also still a customer of its own"
                ));
            }
        }

        let links = record.customer.links.linked.iter();
        for link in links.filter(|_| record.linking.state == RecordState::Customer) {
            // Finishing the merge raises the revision by one, so a higher revision means that the
            // record was also detached.
            if revision_of(&link.identifier) > link.revision + 1 {
                report(format!("{} was unlinked, but {key} still lists it", link.identifier));
            }
        }
    }
    found
}

/// The merges that are accounted for: listed in a customer's links, or being undone by an
/// unfinished unlink.
fn listed_links(records: &[CustomerState]) -> BTreeSet<(&str, (Identifier, u64))> {
    let mut listed = BTreeSet::new();
    for record in records {
        let mut links = record.customer.links.linked.clone();
        for detach in &record.linking.detaches {
            let merge = merge_from_proto(detach.merge.clone());
            listed.extend(merge.map(|merge| (&*record.workspace, merge)));
            if let Ok(detached) = unpack_merged(&detach.packed) {
                links.extend(detached.customer.links.linked.iter().cloned());
            }
        }
        let merges = links.into_iter().map(|link| (link.identifier, link.revision));
        listed.extend(merges.map(|merge| (&*record.workspace, merge)));
    }
    listed
}
