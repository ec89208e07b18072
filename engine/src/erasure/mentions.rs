//! Removes erased customers from other customers' link conflicts, which name the owner of an
//! identifier that could not be linked.
//!
//! A decision drops such conflicts from a customer's state. History is redacted instead: the
//! conflict stays, with an anonymous owner, so that a rebuild reaches the same state once it has
//! applied that decision.

use crate::convert::Unreadable;
use crate::convert::value::identifier_to_proto;
use crate::record_id::RecordId;
use crate::shard::replica::customer::{pack, unpack};
use bytes::Bytes;
use prost::Message;
use sojourn_journey::data::reason::{OWNER_ERASED, Reason, is_not_linked};
use sojourn_journey::data::signal::Identifier;
use sojourn_journey::linking::Conflict;
use sojourn_proto::stored::{self, cause::Cause, link_step::Step};
use std::collections::HashMap;
use std::sync::Arc;

const REDACTED_NOTE: &str =
    "an identifier was not linked: it belonged to a customer who has been erased";

/// The erased records, each with the time of its erasure. A later mention refers to a new customer
/// with the same key, and is left alone.
#[derive(Debug, Default)]
pub struct ErasedRecords(HashMap<RecordId, i64>);

impl From<&stored::ForgetConflicts> for ErasedRecords {
    fn from(step: &stored::ForgetConflicts) -> ErasedRecords {
        let mut mentions = ErasedRecords::default();
        mentions.add(&step.records, step.until);
        mentions
    }
}

impl ErasedRecords {
    /// Adds the records of one erasure.
    pub fn add(&mut self, records: &[String], until: i64) {
        for id in records.iter().filter_map(|id| RecordId::parse(id)) {
            let known = self.0.entry(id).or_insert(until);
            *known = until.max(*known);
        }
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    fn has(&self, id: RecordId, at: i64) -> bool {
        self.0.get(&id).is_some_and(|until| at <= *until)
    }

    /// Whether a conflict is with an erased customer.
    pub fn is_party_to_conflict(&self, workspace: &str, conflict: &Conflict) -> bool {
        let is_erased = |key| self.has(RecordId::from_key(workspace, key), conflict.at.0);
        is_erased(&conflict.owner) || is_erased(&conflict.identifier)
    }

    /// Whether any of these packed customers has a conflict with an erased one.
    pub(crate) fn is_mentioned_in_packed_bucket(&self, packed: &[u8]) -> bool {
        unpack(packed).unwrap_or_default().iter().any(|record| {
            record
                .customer
                .links
                .conflicts
                .iter()
                .any(|conflict| self.is_party_to_conflict(&record.workspace, conflict))
        })
    }

    /// Rewrites an encoded decision; `None` if it mentions no erased customer.
    ///
    /// # Errors
    /// The decision cannot be read.
    pub fn redact(&self, bytes: &Bytes) -> Result<Option<Bytes>, Unreadable> {
        let mut decision = stored::Decision::decode(bytes.clone())
            .map_err(|e| Unreadable { what: "a decision", why: e.to_string() })?;
        let workspace = decision.workspace.as_str();
        let mut changed = false;

        for conflict in decision.change.iter_mut().flat_map(|c| &mut c.conflicts) {
            let owner = RecordId::from_stored_key(workspace, conflict.owner.as_ref());
            let identifier = RecordId::from_stored_key(workspace, conflict.identifier.as_ref());
            let is_erased = self.has(owner, conflict.at) || self.has(identifier, conflict.at);
            if is_erased && Reason::of(&conflict.reason) != Reason::OwnerErased {
                conflict.owner = Some(identifier_to_proto(&owner.anonymous_key()));
                OWNER_ERASED.clone_into(&mut conflict.reason);
                changed = true;
            }
        }

        for note in &mut decision.notes {
            if self.is_mentioned_in(workspace, note, decision.at) {
                REDACTED_NOTE.clone_into(note);
                changed = true;
            }
        }

        changed |= self.redact_packed(workspace, &mut decision.returned)?;
        if let Some(Cause::Link(link)) = decision.cause.as_mut().and_then(|c| c.cause.as_mut())
            && let Some(Step::Adopt(adopt)) = &mut link.step
        {
            changed |= self.redact_packed(workspace, &mut adopt.packed)?;
        }
        Ok(changed.then(|| decision.encode_to_vec().into()))
    }

    fn redact_packed(&self, workspace: &str, packed: &mut Bytes) -> Result<bool, Unreadable> {
        if packed.is_empty() {
            return Ok(false);
        }
        let mut bucket = unpack(packed)?;
        let mut changed = false;
        for record in &mut bucket {
            for conflict in &mut Arc::make_mut(&mut record.customer).links.conflicts {
                if self.is_party_to_conflict(workspace, conflict)
                    && Reason::of(&conflict.reason) != Reason::OwnerErased
                {
                    conflict.owner = RecordId::from_key(workspace, &conflict.owner).anonymous_key();
                    OWNER_ERASED.clone_into(&mut conflict.reason);
                    changed = true;
                }
            }
        }
        if changed {
            *packed = pack(&bucket).into();
        }
        Ok(changed)
    }

    /// Whether a conflict's note contains an erased identifier as `name:value`. Only hashes are
    /// known and a value may contain spaces, so this tries every end of a word.
    fn is_mentioned_in(&self, workspace: &str, note: &str, at: i64) -> bool {
        is_not_linked(note)
            && note.match_indices(':').any(|(colon, _)| {
                let name = note[..colon].rsplit(' ').next().unwrap_or_default();
                let rest = &note[colon + 1..];
                rest.match_indices([' ', ',']).map(|(end, _)| end).chain([rest.len()]).any(|end| {
                    let key = Identifier { name: name.to_owned(), value: rest[..end].to_owned() };
                    self.has(RecordId::from_key(workspace, &key), at)
                })
            })
    }
}
