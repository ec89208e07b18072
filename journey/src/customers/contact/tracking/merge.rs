//! Keeps a merge from making an unchanged yes look like a new answer.
//!
//! Each of two records may get its copies from another sender. If one refuses and the other last
//! said yes, the merged record keeps getting both answers, and each differs from the one before. A
//! yes then counts only if its own sender last said no.

use super::TrackingRecord;
use crate::customers::contact::state::ConsentEvidence;
use crate::customers::customer::Customer;
use crate::data::identifier::hash_of;
use crate::data::signal::Identifier;
use crate::data::time::Time;
use crate::feature::Feature;
use std::sync::Arc;

/// The most senders whose refusal a record remembers. A yes from any other is ignored.
const MAX_REFUSING_SENDERS: usize = 8;

/// What merges have left of the answers that lists and applications gave.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CopyHistory {
    /// Whether a refusal was merged with a record whose last copy was a yes.
    pub is_disputed: bool,
    /// If so, hashes of the senders whose last answer was a no, oldest first.
    pub refusing_senders: Vec<u64>,
}

impl CopyHistory {
    /// The history of a new record, if the cluster can store one.
    pub(super) fn empty(level: u32) -> Option<CopyHistory> {
        Feature::MergedTrackingAnswers.is_available_at(level).then(CopyHistory::default)
    }

    pub(super) fn remember(&mut self, agrees: bool, sender: u64) {
        let senders = &mut self.refusing_senders;
        if agrees {
            senders.retain(|known| *known != sender);
        } else if self.is_disputed && !senders.contains(&sender) {
            if senders.len() == MAX_REFUSING_SENDERS {
                senders.remove(0);
            }
            senders.push(sender);
        }
    }
}

/// Stands for one source's record of a person. Two contacts in one CRM are two senders.
pub(super) fn sender_hash(evidence: &ConsentEvidence, subject: &Identifier) -> u64 {
    hash_of(&[&evidence.actor, &subject.name, &subject.value])
}

pub(super) fn was_merged_since(customer: &Customer, time: Time) -> bool {
    customer.links.linked.iter().any(|link| link.at > time)
}

impl TrackingRecord {
    /// A customer's choice, as a cluster at `level` reads it. Merges below level 13 forgot the other
    /// record's answer, so a refusal that went through one counts as explicit.
    pub(super) fn at_level(customer: &Customer, level: u32) -> Option<TrackingRecord> {
        let mut record = TrackingRecord::for_customer(customer)?;
        if record.copies.is_none()
            && let Some(empty) = CopyHistory::empty(level)
        {
            record.is_explicit |=
                !record.has_agreed() && was_merged_since(customer, record.evidence.at);
            record.copies = Some(empty);
        }
        Some(record)
    }

    /// Whether a copy shows that its sender has changed its answer.
    pub(super) fn is_changed_copy(&self, agrees: bool, sender: u64) -> bool {
        match self.disputed_copies() {
            Some(copies) if agrees => copies.refusing_senders.contains(&sender),
            _ => self.last_copy != Some(agrees),
        }
    }

    fn disputed_copies(&self) -> Option<&CopyHistory> {
        self.copies.as_ref().filter(|copies| copies.is_disputed)
    }

    /// The senders that are known to have last said no about the customer with this key.
    fn refusing_senders(&self, key: &Identifier) -> Vec<u64> {
        if let Some(copies) = self.disputed_copies() {
            return copies.refusing_senders.clone();
        }
        let is_copied_refusal = !self.has_agreed() && !self.is_explicit;
        Vec::from_iter(is_copied_refusal.then(|| sender_hash(&self.evidence, key)))
    }
}

impl Customer {
    /// Gives a merged customer the choice of its two `sides`, with the last answers of both.
    pub(crate) fn merge_tracking_answers(&mut self, sides: [&Customer; 2], level: u32) {
        let Some(mut copies) = CopyHistory::empty(level) else { return };
        let choices = sides
            .into_iter()
            .filter_map(|side| Some((TrackingRecord::at_level(side, level)?, &side.key)));
        let choices = Vec::from_iter(choices);
        let records = || choices.iter().map(|(record, _)| record);
        let Some(mut merged) = records().max_by_key(|one| one.rank_in_merge()).cloned() else {
            return;
        };

        let overrules_yes = choices.len() > 1
            && !merged.has_agreed()
            && records().any(|one| one.last_copy == Some(true));
        copies.is_disputed = overrules_yes || records().any(|one| one.disputed_copies().is_some());
        for sender in choices.iter().flat_map(|(record, key)| record.refusing_senders(key)) {
            copies.remember(false, sender);
        }
        merged.copies = Some(copies);

        self.attributes.extend([merged.attribute()]);
        Arc::make_mut(self.consent.get_or_insert_default()).tracking = Some(merged);
    }
}
