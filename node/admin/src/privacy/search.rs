//! Searches this node's replicas for an erased customer.

use super::copies;
use super::scan::{MAX_MATCHING_RECORDS, scan_replica};
use sojourn_engine::audit::pseudonym_text;
use sojourn_engine::catalog::CatalogState;
use sojourn_engine::catalog::erasures::find_unhashed_suppressions;
use sojourn_engine::convert::value::identifier_from_proto;
use sojourn_engine::erasure::addresses::Definitions;
use sojourn_engine::erasure::matcher::{IdentifierSearch, PersonMatcher, address_of, differs_from};
use sojourn_engine::owner::Shard;
use sojourn_engine::record_id::RecordId;
use sojourn_engine::shard::decision::Decision;
use sojourn_engine::shard::queries::read::{self, ReadError};
use sojourn_engine::shard::replica::tombstone;
use sojourn_journey::data::signal::Identifier;
use sojourn_node_journeys::executions::{read_error_status, run_blocking_read};
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::cluster::SearchNode;
use sojourn_proto::stored::Erasure;
use sojourn_proto::v1;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;
use tonic::Status;

pub(super) async fn search_this_node(
    api: &ApiContext,
    call: &CallContext,
    wanted: SearchNode,
) -> Result<v1::ErasureSearch, Status> {
    let erasure = wanted.erasure.unwrap_or_default();
    let identifier = identifier_from_proto(wanted.identifier.unwrap_or_default());
    let view = api.catalog.newest_view();
    let shards = api.shards.clone();
    let state = api.catalog.state();
    let node = api.membership.me;
    let until = Instant::now() + call.time_left() * 3 / 4;
    let types = shards.signal_types.types(&erasure.workspace).types;
    let mut unnamed = count_people_kept_by_legacy_erasure(api, &erasure, &identifier);
    let has_unnamed = unnamed > 0;

    run_blocking_read(move || {
        let workspace = erasure.workspace.as_str();
        let mut found = v1::ErasureSearch { node, ..Default::default() };
        search_suppressions(&state, &erasure, &mut found);

        let mut person = PersonMatcher::from_erasure(&erasure);
        person.add_identifier(&identifier);
        copies::find_remaining_copies(&state, &types, &erasure, &person, &mut found);

        let carried = IdentifierSearch::new(
            Definitions { workspace, state: &state, view: &view },
            &identifier,
        );
        let erased = PersonMatcher::from_erasure(&erasure);
        let is_erased = |id: RecordId| erasure.records.contains(&id.to_string());
        for shard in shards.all() {
            let scanned = scan_replica(&shard, workspace, &carried, None, until)
                .map_err(|e| read_error_status(&e))?;
            if scanned.next.is_some() {
                found.error = "the search stopped before it had read all records".to_owned();
            }
            for carrier in scanned.carriers {
                let Some(mut record) = carrier.record else {
                    continue;
                };
                let id = RecordId::from_stored_key(workspace, record.key.as_ref());
                // An erased key may have a new customer, and `search_history` tells them from the
                // old one.
                let remains = match record.relation() {
                    v1::RecordMatch::Mention => {
                        if found.notes.len() < MAX_MATCHING_RECORDS {
                            found.notes.push(format!(
                                "{} (only a mention: {})",
                                super::subject::record_label(&record),
                                record.why
                            ));
                        }
                        false
                    }
                    v1::RecordMatch::Key => !is_erased(RecordId::from_key(workspace, &identifier)),
                    _ => !is_erased(id),
                };

                // An erasure by key has not listed the people who share the customer's address.
                let is_another = record.relation() == v1::RecordMatch::Own
                    && carrier.identity.is_some_and(|one| differs_from(&one, &erased));
                let was_spared = remains
                    && (unnamed > 0 || (has_unnamed && carrier.is_pointer))
                    && carrier.since < erasure.at
                    && record.relation() == v1::RecordMatch::Own;
                unnamed -= u32::from(was_spared && !carrier.is_pointer);
                if is_another || was_spared || erasure.separate.contains(&id.to_string()) {
                    record.set_relation(v1::RecordMatch::Possible);
                } else {
                    found.remains += u64::from(remains);
                }
                if remains && found.records.len() < MAX_MATCHING_RECORDS {
                    found.records.push(record);
                }
            }

            let records: Vec<RecordId> = erasure
                .records
                .iter()
                .filter_map(|id| RecordId::parse(id))
                .filter(|id| shards.shard_of(id.hash) == shard.number)
                .collect();
            let before = found.remains;
            let searched = search_history(
                &shard,
                (&erasure, &records),
                identifier.value.as_bytes(),
                until,
                &mut found,
            );
            searched.map_err(|e| read_error_status(&e))?;
            if found.remains > before {
                found
                    .notes
                    .push(format!("history in shard {} that has not been purged", shard.number));
            }
        }
        Ok(found)
    })
    .await
}

/// Counts the entries from before the erasure whose address is still readable.
fn search_suppressions(state: &CatalogState, erasure: &Erasure, found: &mut v1::ErasureSearch) {
    let addresses: BTreeSet<&str> = erasure.addresses.iter().map(String::as_str).collect();
    let mut listed =
        find_unhashed_suppressions(&erasure.workspace, &state.suppressions, &addresses);
    listed.retain(|(entry, _)| entry.at <= erasure.removed_at);

    if !listed.is_empty() {
        found.remains += listed.len() as u64;
        found.notes.push(format!("readable entries of the suppression list: {}", listed.len()));
    }
}

/// How many separate people with this address an erasure at feature level 9 kept. Later erasures
/// name them instead.
fn count_people_kept_by_legacy_erasure(
    api: &ApiContext,
    erasure: &Erasure,
    identifier: &Identifier,
) -> u32 {
    let pseudonym = pseudonym_text(api.catalog.hooks().key(), &erasure.workspace, identifier);
    let was_requested = address_of(identifier).is_some() && pseudonym == erasure.pseudonym;
    if was_requested && !erasure.needs_review { erasure.left_out } else { 0 }
}

/// Reads the store itself, which also has the rows that queries no longer return.
fn search_history(
    shard: &Shard,
    (erasure, records): (&Erasure, &[RecordId]),
    value: &[u8],
    until: Instant,
    found: &mut v1::ErasureSearch,
) -> Result<(), ReadError> {
    // The log index from which each record's history is newer than the erasure.
    let mut newer_from = BTreeMap::new();
    for id in records {
        let (bucket, _) = read::bucket(shard, id.hash)?;
        let record = tombstone::find(&bucket, *id);
        let erased = record.filter(|r| r.erased_at.is_some_and(|at| at.0 >= erasure.at));
        found.remains += u64::from(record.is_some() && erased.is_none());
        newer_from.insert(*id, erased.map_or(u64::MAX, |r| r.first_index.saturating_sub(1)));
    }

    let mut visit = |hash: u64, record: sojourn_engine::history::Record| {
        let is_theirs = records.iter().any(|id| id.hash == hash);
        if !is_theirs && Instant::now() >= until {
            found.error = "the search ran out of time before it had read all history".to_owned();
            return;
        }
        let has_value = record.bytes.windows(value.len().max(1)).any(|window| window == value);
        let Some((workspace, id)) = (is_theirs || has_value).then(|| record.owner()).flatten()
        else {
            return;
        };
        if newer_from.get(&id).is_some_and(|index| record.index < *index) {
            // If the record was erased twice, the first erasure's decision is here, but it holds no
            // data.
            let is_erasure =
                Decision::decode(&record.bytes).is_ok_and(|one| one.erasure().is_some());
            found.remains += u64::from(!is_erasure);
        } else if has_value && workspace == erasure.workspace {
            found.mentions += 1;
        }
    };

    let history = &shard.context.history;
    history.for_each_record(shard.number, |hash, record| {
        visit(hash, record);
        Ok(())
    })?;
    Ok(())
}
