//! Applies the consent log to the customers of shards that are being restored. All functions here
//! block.
//!
//! The log identifies customers only by hash, so a customer who is newer than the backup gets a
//! tombstone that holds only their consent. Their first signal or merge turns it into their record.

use super::ConsentLogs;
use crate::clock;
use crate::convert::consent::consent_record_from_proto;
use crate::convert::linking::{merge_from_proto, merge_to_proto};
use crate::record_id::RecordId;
use crate::shard::replica::customer::CustomerState;
use crate::shard::replica::link_record::RecordState;
use crate::shard::replica::machine::ShardMachine;
use crate::shard::replica::restoring::Restore;
use crate::shard::replica::state::Verdict;
use bytes::Bytes;
use sojourn_cluster::Position;
use sojourn_journey::customers::contact::consent::{
    self, RESUBSCRIBED_AT, UNKNOWN_CONSENT_TIME, UNSUBSCRIBED,
};
use sojourn_journey::customers::customer::{Attribute, Customer, CustomerChange};
use sojourn_journey::data::time::Time;
use sojourn_journey::data::value::Value;
use sojourn_proto::stored::{self, ConsentSpan, Erasure};
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;

/// The sequence number after which this module's decisions start. The restore's erasures use the
/// same log index, with lower numbers.
const FIRST_SEQUENCE_NUMBER: u32 = 1 << 30;

/// A customer's consent at some time.
#[derive(Clone, Copy)]
struct Consent {
    unsubscribed_at: Option<i64>,
    resubscribed_at: Option<i64>,
    as_of: i64,
    /// The shard and log index at which the consent was read; `None` unless it comes from the
    /// cluster that made the backup.
    read_at: Option<(u32, u64)>,
}

impl Consent {
    fn from_record(record: &CustomerState, read_at: (u32, u64)) -> Consent {
        Consent {
            unsubscribed_at: consent::unsubscribed_at(&record.customer).map(|at| at.0),
            resubscribed_at: consent::resubscribed_at(&record.customer).map(|at| at.0),
            as_of: record.last_at.0,
            read_at: Some(read_at),
        }
    }

    /// Whether `self` is not an opt-out, and the same shard has since recorded `other`, which may
    /// withdraw or backdate that consent. This compares log indexes, so a wrong clock cannot affect
    /// it.
    fn is_replaced_by(self, other: Consent) -> bool {
        let both = self.read_at.zip(other.read_at);
        both.is_some_and(|(ours, theirs)| ours.0 == theirs.0 && ours.1 < theirs.1)
            && self.unsubscribed_at.is_none()
            && other.unsubscribed_at.or(other.resubscribed_at).is_some()
    }

    /// The later of two consent states. Neither signals nor merges move a customer's latest choice
    /// back in time, so times are comparable across shards. Consent that a wrong clock dated in the
    /// future always loses.
    fn latest(self, other: Consent) -> Consent {
        if self.is_replaced_by(other) {
            return other;
        }
        if other.is_replaced_by(self) {
            return self;
        }
        std::cmp::max_by_key(self, other, |c| {
            let consent = c.resubscribed_at.map(|at| if clock::is_future(at) { 0 } else { at });
            let stated_at = c.unsubscribed_at.max(consent);
            (stated_at, c.as_of, c.unsubscribed_at)
        })
    }
}

type ConsentByRecord = BTreeMap<RecordId, Consent>;

fn keep_latest(all: &mut ConsentByRecord, id: RecordId, consent: Consent) {
    let known = all.entry(id).or_insert(consent);
    *known = known.latest(consent);
}

/// Applies the logs to the shards, given in order, after `erasures` have been applied to them.
///
/// # Errors
/// A record cannot be read.
pub fn apply_consent_logs(
    shards: &[(Arc<ShardMachine>, Position)],
    logs: &ConsentLogs,
    erasures: &[Erasure],
) -> Result<(), String> {
    let mut restore = Restore { shards, steps: FIRST_SEQUENCE_NUMBER };
    let deleted = erasures
        .iter()
        .filter(|e| e.pseudonym.is_empty())
        .map(|e| (e.workspace.as_str(), e.at))
        .collect();

    let mut latest = restore.latest_consent(&logs.own, &deleted)?;
    for log in &logs.related {
        for (id, mut consent) in restore.latest_consent(log, &deleted)? {
            if consent.unsubscribed_at.is_some() && consent.as_of >= logs.backup_at {
                consent.resubscribed_at = None;
                consent.read_at = None;
                keep_latest(&mut latest, id, consent);
            }
        }
    }

    for (&id, logged) in &latest {
        let (record, packed) = restore.consent_holder(id)?;
        // A record that is still a pointer here is being unlinked, so apply only opt-outs to it.
        // The unlink may hand it an opt-out, and the pointer has nothing from which to tell whether
        // the logged consent is newer.
        if record.pointer().is_some() && logged.unsubscribed_at.is_none() {
            continue;
        }

        let (machine, position) = restore.shard(record.id());
        let before = Consent::from_record(&record, (machine.shard.into(), position.index));
        if let Some(change) = consent_catch_up_change(&record, before, id, &latest) {
            restore.change_consent(&record, packed, change)?;
        }
    }

    for entry in logs.own.iter().flat_map(|span| &span.evidence) {
        restore.add_evidence(entry, &deleted)?;
    }
    Ok(())
}

/// The change that brings a record's consent up to date with the log; `None` if it already is. The
/// record's identifiers may have been unlinked since the backup and now disagree. An opt-out by any
/// of them then wins, as in a merge.
fn consent_catch_up_change(
    record: &CustomerState,
    before: Consent,
    id: RecordId,
    latest: &ConsentByRecord,
) -> Option<CustomerChange> {
    let owned = record.customer.owned_identifiers();
    let each: Vec<Consent> = owned
        .map(|key| RecordId::from_key(&record.workspace, key))
        .chain([id])
        .map(|id| latest.get(&id).map_or(before, |logged| before.latest(*logged)))
        .collect();

    let opt_out = each.iter().filter_map(|c| c.unsubscribed_at).max();
    let consent = each.iter().map(|c| c.resubscribed_at).min()?;
    let is_backdated =
        |c: &Consent| c.unsubscribed_at.is_none() && c.resubscribed_at < before.resubscribed_at;
    let consent =
        if each.iter().any(is_backdated) { consent } else { consent.max(before.resubscribed_at) };
    if (opt_out, consent) == (before.unsubscribed_at, before.resubscribed_at) {
        return None;
    }

    let mut change = CustomerChange::default();
    let mut set = |name: &str, value, at| {
        let occurred = Time(at);
        change.attributes.insert(name.to_owned(), Attribute { value, occurred });
    };
    set(UNSUBSCRIBED, Value::Bool(opt_out.is_some()), opt_out.or(consent)?);
    if let Some(at) = consent.filter(|_| consent != before.resubscribed_at) {
        // Correct consent that a wrong clock dated in the future. The shard's owner would do so
        // only if the restored shard's own time were in the future too.
        let dated = match Time(at) {
            at if at == UNKNOWN_CONSENT_TIME || clock::is_future(at.0) => {
                consent::consent_time_range(UNKNOWN_CONSENT_TIME, clock::wall())
            }
            at => consent::consent_time_range(at, at),
        };
        set(RESUBSCRIBED_AT, dated.value, dated.occurred.0);
    }
    Some(change)
}

impl Restore<'_> {
    /// Like `record`, but returns a new tombstone if the record does not exist.
    fn record_or_new(&self, id: RecordId) -> Result<(CustomerState, Option<Bytes>), String> {
        let (record, packed) = self.read_record(id)?;
        let vacant = || CustomerState::new(String::new(), Customer::new(id.anonymous_key()), 0);
        Ok((record.unwrap_or_else(vacant), packed))
    }

    /// Each identifier's latest consent in one cluster's log, apart from what has been erased
    /// since.
    fn latest_consent(
        &self,
        log: &[ConsentSpan],
        deleted: &HashMap<&str, i64>,
    ) -> Result<ConsentByRecord, String> {
        let mut latest = ConsentByRecord::new();
        let entries =
            log.iter().flat_map(|span| span.customers.iter().map(move |entry| (span, entry)));
        for (span, entry) in entries {
            let hash = entry.hash;
            let check = entry.check;
            let id = RecordId { hash, check };
            if self.erased_at(id, &entry.workspace, deleted)? < Some(entry.as_of) {
                let consent = Consent {
                    unsubscribed_at: entry.unsubscribed_at,
                    resubscribed_at: entry.resubscribed_at,
                    as_of: entry.as_of,
                    read_at: span.shard.map(|shard| (shard, span.up_to)),
                };
                keep_latest(&mut latest, id, consent);
            }
        }
        Ok(latest)
    }

    /// When a record was last erased, by itself or with its workspace.
    fn erased_at(
        &self,
        id: RecordId,
        workspace: &str,
        deleted: &HashMap<&str, i64>,
    ) -> Result<Option<i64>, String> {
        let (record, _) = self.record_or_new(id)?;
        Ok(record.erased_at.map(|at| at.0).max(deleted.get(workspace).copied()))
    }

    /// Adds logged evidence to a record whose opt-out or consent has been restored.
    fn add_evidence(
        &mut self,
        entry: &stored::LoggedEvidence,
        deleted: &HashMap<&str, i64>,
    ) -> Result<(), String> {
        let id = RecordId { hash: entry.hash, check: entry.check };
        let (record, packed) = self.consent_holder(id)?;
        let is_vacant = record.is_tombstone() && record.customer.attributes.is_empty();
        let is_erased = self.erased_at(id, &entry.workspace, deleted)? >= Some(entry.as_of);
        if is_vacant || is_erased || record.pointer().is_some() {
            return Ok(());
        }

        let logged = consent_record_from_proto(entry.record.clone().unwrap_or_default())
            .map_err(|error| error.to_string())?;
        let change = record.customer.change_to_restore_logged_evidence(&logged, entry.confirmed);
        if change.is_empty() { Ok(()) } else { self.change_consent(&record, packed, change) }
    }

    /// The record that holds an identifier's consent once the merges and unlinks in the backup have
    /// finished.
    fn consent_holder(&self, id: RecordId) -> Result<(CustomerState, Option<Bytes>), String> {
        let mut found = self.record_or_new(id)?;
        let mut visited = BTreeSet::new();
        while visited.insert(found.0.id()) {
            let record = &found.0;
            let (to, revision) = match &record.linking.state {
                RecordState::Customer => break,
                RecordState::Pointer { to, revision } => (to.clone(), *revision),
                RecordState::Frozen(freeze) => {
                    let (into, _) =
                        merge_from_proto(freeze.into.clone()).map_err(|e| e.to_string())?;
                    (into, record.linking.revision)
                }
            };
            let next = self.record_or_new(RecordId::from_key(&record.workspace, &to))?;
            let key = &record.customer.key;
            let theirs = &next.0.linking;
            let merge = Some(merge_to_proto(key, revision));
            let is_unlinked = theirs.detaches.iter().any(|detach| detach.merge == merge);
            let is_adopted = theirs.adopted.contains(&(key.clone(), revision));
            if is_unlinked || (record.linking.is_frozen() && !is_adopted) {
                break;
            }
            found = next;
        }
        Ok(found)
    }

    fn change_consent(
        &mut self,
        record: &CustomerState,
        returned: Option<Bytes>,
        change: CustomerChange,
    ) -> Result<(), String> {
        let id = record.id();
        let (machine, _) = self.shard(id);
        let cause = stored::cause::Cause::Sweep(stored::SweepCause {
            why: "a restore applied a later change of consent".to_owned(),
            ..Default::default()
        });
        let who = (record.workspace.as_str(), record.customer.key.clone());
        let customers = machine.state.lock().customers;
        let verdict = self.apply_as_decision(who, record.last, cause, change, returned);
        let mut state = machine.state.lock();
        // Undo any change to the customer count: a tombstone is counted later, when it becomes a
        // real customer.
        state.customers = customers;
        state.pack_idle_customers(tokio::time::Instant::now(), 1);
        match verdict? {
            Verdict::Applied { .. } => Ok(()),
            Verdict::Ignored => Err(format!("the consent of record {id} could not be restored")),
        }
    }
}
