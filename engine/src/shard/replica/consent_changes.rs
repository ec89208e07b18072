//! Finds the customers of a shard whose consent has changed.

use super::customer::CustomerState;
use super::machine::ShardMachine;
use super::state::ShardState;
use crate::convert::consent::consent_record_to_proto;
use crate::convert::value::identifier_from_proto;
use crate::journal::Journal;
use crate::record_id::RecordId;
use crate::shard::decision::Decision;
use crate::shard::queries::read::{self, ReadError};
use sojourn_journey::customers::contact::consent::{self, RESUBSCRIBED_AT, UNSUBSCRIBED};
use sojourn_journey::customers::contact::tracking::choice_of_signal_type;
use sojourn_journey::customers::contact::unconfirmed::is_form_only_cleared;
use sojourn_journey::data::signal::Identifier;
use sojourn_journey::data::time::Time;
use sojourn_journey::data::value::Value;
use sojourn_proto::stored::{self, ConsentSpan, cause::Cause, link_step::Step};
use std::ops::Bound;

/// How many changes a shard's journal holds.
const MAX_JOURNAL_CHANGES: usize = 8_192;
/// How many customer hashes are copied each time the shard's lock is taken.
const HASHES_PER_LOCK: usize = 4_096;

/// The hashes of the customers whose consent changed.
pub type ShardJournal = Journal<u64, MAX_JOURNAL_CHANGES>;

fn sets_consent(decision: &Decision) -> bool {
    let attributes = &decision.change.attributes;
    // Ignore `unsubscribed: false`, which a CRM may send with every sync and which changes nothing.
    let flag = attributes.get(UNSUBSCRIBED).map(|flag| &flag.value);
    flag == Some(&Value::Bool(true)) || attributes.contains_key(RESUBSCRIBED_AT)
}

fn sets_evidence(decision: &Decision) -> bool {
    let change = &decision.change;
    change.consent.as_ref().is_some_and(|record| record.has_evidence())
        || is_form_only_cleared(&change.attributes)
}

fn has_evidence(record: &CustomerState) -> bool {
    let customer = &record.customer;
    customer.consent_record().has_evidence() || is_form_only_cleared(&customer.attributes)
}

fn is_merge(decision: &Decision) -> bool {
    matches!(&decision.cause, Cause::Link(link) if matches!(link.step, Some(Step::Adopt(_) | Step::Detach(_))))
}

fn has_consent(record: &CustomerState) -> bool {
    let customer = &record.customer;
    consent::unsubscribed_at(customer).is_some() || consent::resubscribed_at(customer).is_some()
}

/// Whether a decision that has just been applied may have changed the consent of an identifier.
pub(crate) fn may_change_consent(state: &ShardState, decision: &Decision) -> bool {
    let spreads_choice = || match state.bucket_in_memory(decision.hash) {
        Ok(Some(bucket)) => bucket
            .iter()
            .any(|r| consent::unsubscribed_at(&r.customer).is_some() || has_evidence(r)),
        Ok(None) | Err(_) => true,
    };
    sets_consent(decision) || sets_evidence(decision) || (is_merge(decision) && spreads_choice())
}

/// The hashes of the customers whose consent may have changed after a log index. If the journal
/// does not go back that far, these are all customers.
pub fn possibly_changed_hashes(machine: &ShardMachine, after: u64) -> Vec<u64> {
    let noted = machine.consent_journal.lock().entries_after(after);
    if let Some(mut hashes) = noted {
        hashes.sort_unstable();
        hashes.dedup();
        return hashes;
    }
    let mut hashes: Vec<u64> = Vec::new();
    loop {
        let last = hashes.last().copied();
        let before = hashes.len();
        let from = last.map_or(Bound::Unbounded, Bound::Excluded);
        let state = machine.state.lock();
        let page = state.buckets.iter_from(from).take(HASHES_PER_LOCK);
        hashes.extend(page.map(|(hash, _)| *hash));
        parking_lot::MutexGuard::unlock_fair(state);
        if hashes.len() == before {
            return hashes;
        }
    }
}

/// Adds the customers with this hash to `span`, a segment of the consent log, if their consent has
/// changed since the log index `span.after`. Blocks.
///
/// # Errors
/// The customers or their history cannot be read.
pub fn collect_consent_changes(
    machine: &ShardMachine,
    hash: u64,
    span: &mut ConsentSpan,
) -> Result<(), ReadError> {
    let (bucket, _) = read::bucket(machine, hash)?;
    let after = span.after;
    // Include records that have been merged into another. The surviving record has their consent
    // now, but the consent signals are still in their own history.
    let was_merged = |record: &CustomerState| {
        let latest = record.recent.back();
        record.pointer().is_some() && latest.is_some_and(|signal| signal.index > after)
    };
    for record in bucket.iter().filter(|r| has_consent(r) || has_evidence(r) || was_merged(r)) {
        let mut changes = ConsentChanges::default();
        read::records_while(machine, hash, after + 1, |stored| {
            let decision = Decision::decode(&stored.bytes)?;
            if decision.workspace == record.workspace && decision.customer == record.customer.key {
                changes.add_decision(&decision);
            }
            Ok(true)
        })?;
        if (changes.any || changes.sets_evidence) && has_evidence(record) {
            append_evidence(record, span);
        }
        changes.append_to_span(record, span);
    }
    Ok(())
}

fn append_evidence(record: &CustomerState, span: &mut ConsentSpan) {
    let customer = &record.customer;
    let evidence = consent_record_to_proto(&customer.consent_record().without_personal_data());
    for identifier in customer.owned_identifiers() {
        let RecordId { hash, check } = RecordId::from_key(&record.workspace, identifier);
        span.evidence.push(stored::LoggedEvidence {
            workspace: record.workspace.clone(),
            hash,
            check,
            as_of: record.last_at.0,
            record: Some(evidence.clone()),
            confirmed: is_form_only_cleared(&customer.attributes),
        });
    }
}

/// The consent changes found in one record's decisions.
#[derive(Default)]
struct ConsentChanges {
    any: bool,
    sets_evidence: bool,
    signals: Vec<stored::ConsentSignal>,
    /// If a signal to this record gave consent: when the consent occurred, and when it was decided.
    given: Option<(Time, Time)>,
    /// The keys of the records that were merged into this one after the consent was given.
    merged_since: Vec<Identifier>,
}

impl ConsentChanges {
    fn add_signal(&mut self, decision: &Decision, signal: &sojourn_proto::v1::Signal) {
        self.signals.push(stored::ConsentSignal {
            hash: crate::catalog::consent::resent_signals::signal_hash(&decision.workspace, signal),
            occurred: decision.occurred.0,
        });
    }

    fn add_decision(&mut self, decision: &Decision) {
        self.sets_evidence |= sets_evidence(decision);
        self.any |= sets_consent(decision)
            || is_merge(decision)
            || decision.is_expiry()
            || decision.expires_by_age();

        match &decision.cause {
            Cause::Signal(signal) if sets_consent(decision) => {
                self.add_signal(decision, signal);
                let given = decision.change.attributes.get(RESUBSCRIBED_AT);
                self.given = given.map(|given| (given.occurred, decision.at));
                self.merged_since.clear();
            }
            Cause::Signal(signal) if choice_of_signal_type(&signal.r#type).is_some() => {
                self.add_signal(decision, signal);
            }
            // Log the corrected date, because consent dated in the future would override later
            // opt-outs.
            _ if decision.corrects_time() => {
                if let Some(given) = decision.change.attributes.get(RESUBSCRIBED_AT) {
                    self.given = Some((given.occurred, decision.at));
                }
            }
            Cause::Link(stored::LinkStep { step: Some(Step::Adopt(adopt)), .. }) => {
                let key = adopt.link.clone().and_then(|link| link.identifier);
                self.merged_since.extend(key.map(identifier_from_proto));
            }
            _ => {}
        }
    }

    /// Logs an entry for each of the record's identifiers, because the backup may not have them
    /// linked yet. An opt-out covers every identifier, but consent covers only the identifiers that
    /// the customer had at the time.
    fn append_to_span(mut self, record: &CustomerState, span: &mut ConsentSpan) {
        span.signals.extend(self.signals);
        for link in &record.customer.links.linked {
            if self.merged_since.contains(&link.into) {
                self.merged_since.push(link.identifier.clone());
            }
        }
        let opt_out = consent::unsubscribed_at(&record.customer).filter(|_| self.any);
        for identifier in record.customer.owned_identifiers() {
            let given = self.given.filter(|_| !self.merged_since.contains(identifier));
            let as_of = match (opt_out, given) {
                (Some(_), _) => record.last_at,
                (None, Some((_, decided_at))) => decided_at,
                (None, None) => continue,
            };
            let RecordId { hash, check } = RecordId::from_key(&record.workspace, identifier);
            span.customers.push(stored::LoggedConsent {
                workspace: record.workspace.clone(),
                hash,
                check,
                unsubscribed_at: opt_out.map(|at| at.0),
                resubscribed_at: given.map(|(at, _)| at.0),
                as_of: as_of.0,
            });
        }
    }
}
