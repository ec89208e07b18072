//! Removes erased customers from other customers' link conflicts, which name the owner of an
//! identifier that could not be linked.
//!
//! A decision drops such conflicts from a customer's state. History is redacted instead: the
//! conflict stays, with an anonymous owner, so that a rebuild reaches the same state once it has
//! applied that decision.

use crate::convert::Unreadable;
use crate::convert::reason::{conflict_reason_from_stored, notes_from_proto, set_conflict_reason};
use crate::convert::value::identifier_to_proto;
use crate::record_id::RecordId;
use crate::shard::replica::customer::{pack, unpack};
use bytes::Bytes;
use prost::Message;
use sojourn_journey::data::reason::{ConflictCode, ConflictReason, NoteCode};
use sojourn_journey::data::signal::Identifier;
use sojourn_journey::linking::Conflict;
use sojourn_proto::stored::{self, cause::Cause, link_step::Step};
use std::collections::HashMap;
use std::sync::Arc;

const REDACTED_NOTE: &str =
    "an identifier was not linked: it belonged to a customer who has been erased";
/// What a sentence may put directly after an identifier. Other characters belong to its value.
const CLOSING_PUNCTUATION: &str = ".;)`'\"";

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
            let reason = conflict_reason_from_stored(conflict);
            if is_erased && !is_redacted(&reason) {
                conflict.owner = Some(identifier_to_proto(&owner.anonymous_key()));
                set_conflict_reason(conflict, &reason.redacted());
                changed = true;
            }
        }

        let notes = notes_from_proto(&decision.notes, &decision.note_codes);
        for (note, text) in notes.iter().zip(&mut decision.notes) {
            if note.is(&NoteCode::NotLinked) && self.is_mentioned_in(workspace, text, decision.at) {
                REDACTED_NOTE.clone_into(text);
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
                if self.is_party_to_conflict(workspace, conflict) && !is_redacted(&conflict.reason)
                {
                    conflict.owner = RecordId::from_key(workspace, &conflict.owner).anonymous_key();
                    conflict.reason = conflict.reason.redacted();
                    changed = true;
                }
            }
        }
        if changed {
            *packed = pack(&bucket).into();
        }
        Ok(changed)
    }

    /// Whether a conflict's note contains an erased identifier as `name:value`, however the sentence
    /// around it is worded. Only hashes are known, so this tries every value that it could have.
    fn is_mentioned_in(&self, workspace: &str, note: &str, at: i64) -> bool {
        note.match_indices(':').any(|(colon, _)| {
            let word = note[..colon].rsplit(' ').next().unwrap_or_default();
            let name = word.trim_start_matches(|c: char| !c.is_alphanumeric() && c != '_');
            possible_values(&note[colon + 1..]).any(|value| {
                let key = Identifier { name: name.to_owned(), value: value.to_owned() };
                self.has(RecordId::from_key(workspace, &key), at)
            })
        })
    }
}

/// The beginnings of `text` that end with a word, with or without the punctuation after it. A value
/// may contain spaces.
fn possible_values(text: &str) -> impl Iterator<Item = &str> {
    let ends = text.char_indices().map(|(end, _)| end).chain([text.len()]);
    ends.map(|end| text.split_at(end)).filter_map(|(value, rest)| {
        let mut rest_of_word = rest.chars().take_while(|c| !matches!(c, ' ' | ','));
        rest_of_word.all(|c| CLOSING_PUNCTUATION.contains(c)).then_some(value)
    })
}

fn is_redacted(reason: &ConflictReason) -> bool {
    reason.code() == Some(&ConflictCode::OwnerErased)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::convert::linking::conflict_to_proto;
    use crate::convert::reason::note_codes_to_stored;
    use crate::shard::replica::customer::pack_for_merge;
    use sojourn_journey::customers::customer::Customer;
    use sojourn_journey::data::reason::Note;
    use sojourn_journey::data::time::Time;

    #[test]
    fn an_erased_identifier_is_found_in_any_wording_but_not_inside_another() {
        let ann = Identifier::new("id", "ann").expect("an identifier");
        let mut erased = ErasedRecords::default();
        erased.add(&[RecordId::from_key("default", &ann).to_string()], 2);

        for note in ["id:ann has it", "id:ann, who", "is id:ann.", "to `id:ann`", "(id:ann); so"] {
            assert!(erased.is_mentioned_in("default", note, 1), "{note}");
        }
        for note in ["id:anna has it", "is id:ann.smith", "crm_id:ann", "id:an n", "id:ann_"] {
            assert!(!erased.is_mentioned_in("default", note, 1), "{note}");
        }
    }

    #[test]
    fn a_reworded_conflict_loses_the_erased_owner_in_its_text_its_code_and_its_note() {
        let identifier = |name, value| Identifier::new(name, value).expect("an identifier");
        let owner = identifier("id", "annabel");
        let code = ConflictCode::IgnoredAddress {
            id_names: vec!["crm_id".to_owned()],
            explanation: "it belongs to id:annabel".to_owned(),
        };
        let conflict = Conflict {
            identifier: identifier("email", "family@example.org"),
            owner: owner.clone(),
            reason: ConflictReason::new(code, "id:annabel keeps it"),
            at: Time(1),
        };
        let notes = [Note::new(NoteCode::NotLinked, "id:annabel keeps it")];

        let mut customer = Customer::new(identifier("id", "bob"));
        customer.links.conflicts.push(conflict.clone());
        let decision = stored::Decision {
            workspace: "default".to_owned(),
            change: Some(stored::CustomerChange {
                conflicts: vec![conflict_to_proto(&conflict)],
                ..Default::default()
            }),
            notes: vec![notes[0].to_string()],
            note_codes: note_codes_to_stored(&notes).collect(),
            returned: pack_for_merge(Arc::new(customer), Vec::new(), Time(1)),
            ..Default::default()
        };

        let mut erased = ErasedRecords::default();
        erased.add(&[RecordId::from_key("default", &owner).to_string()], 2);
        let redacted = erased.redact(&decision.encode_to_vec().into());
        let redacted = redacted.expect("a readable decision").expect("a change");

        let read = stored::Decision::decode(redacted.clone()).expect("a decision");
        let returned = unpack(&read.returned).expect("a customer");
        let everything = format!("{read:?} {:?}", returned[0].customer);
        assert!(!everything.contains("annabel"), "{everything}");
        assert_eq!(erased.redact(&redacted).expect("a readable decision"), None);
    }
}
