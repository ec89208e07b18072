//! Converts the codes beside reasons, notes and incidents' messages.
//!
//! Records get a reason's stored code, and the API also gets a code that was recovered from an
//! older sentence. Every reader falls back on the sentence if it finds no code.

use sojourn_journey::data::reason::{
    ConflictCode, ConflictReason, IncidentCode, IncidentMessage, Note, NoteCode, RefusalReason,
    SkipCode, SkipReason, Staleness,
};
use sojourn_proto::stored;
use sojourn_proto::v1::{self, identity_conflict, note_code};

pub fn skip_code_to_proto(code: Option<&SkipCode>) -> i32 {
    let code = match code {
        None => v1::SkipCode::Unspecified,
        Some(SkipCode::HistoryImport) => v1::SkipCode::HistoryImport,
        Some(SkipCode::NoRelay) => v1::SkipCode::NoRelay,
        Some(SkipCode::TooLate) => v1::SkipCode::TooLate,
        Some(SkipCode::TimePassed) => v1::SkipCode::TimePassed,
        Some(SkipCode::Cancelled) => v1::SkipCode::Cancelled,
        Some(SkipCode::NoMembers) => v1::SkipCode::NoMembers,
    };
    code.into()
}

pub fn skip_reason_from_proto(code: v1::SkipCode, text: impl Into<Box<str>>) -> SkipReason {
    let code = match code {
        v1::SkipCode::Unspecified => None,
        v1::SkipCode::HistoryImport => Some(SkipCode::HistoryImport),
        v1::SkipCode::NoRelay => Some(SkipCode::NoRelay),
        v1::SkipCode::TooLate => Some(SkipCode::TooLate),
        v1::SkipCode::TimePassed => Some(SkipCode::TimePassed),
        v1::SkipCode::Cancelled => Some(SkipCode::Cancelled),
        v1::SkipCode::NoMembers => Some(SkipCode::NoMembers),
    };
    SkipReason::decode(code, text)
}

pub(super) fn set_staleness(refused: &mut v1::event::Refused, staleness: Option<&Staleness>) {
    refused.stale = staleness.is_some();
    if let Some(Staleness::BeforeMoveTo(stage)) = staleness {
        refused.later_stage.clone_from(stage);
    }
}

pub(super) fn refusal_reason_from_proto(refused: &v1::event::Refused) -> RefusalReason {
    let staleness = refused.stale.then(|| match refused.later_stage.as_str() {
        "" => Staleness::BeforeRun,
        stage => Staleness::BeforeMoveTo(stage.to_owned()),
    });
    RefusalReason::decode(staleness, refused.reason.as_str())
}

pub(super) fn incident_expression(code: Option<&IncidentCode>) -> Option<String> {
    code.map(|IncidentCode::Uncomputable(source)| source.clone())
}

pub(super) fn incident_message_from_proto(
    expression: Option<String>,
    message: String,
) -> IncidentMessage {
    IncidentMessage::decode(expression.map(IncidentCode::Uncomputable), message)
}

pub fn conflict_code_to_proto(code: Option<&ConflictCode>) -> i32 {
    use identity_conflict::Code;
    let code = match code {
        None => Code::Unspecified,
        Some(ConflictCode::DifferentAccounts) => Code::DifferentAccounts,
        Some(ConflictCode::IgnoredAddress { .. }) => Code::IgnoredAddress,
        Some(ConflictCode::AbandonedAddress) => Code::AbandonedAddress,
        Some(ConflictCode::OwnerErased) => Code::OwnerErased,
    };
    code.into()
}

fn conflict_code_from_proto(
    code: identity_conflict::Code,
    id_names: &[String],
    explanation: &str,
) -> Option<ConflictCode> {
    use identity_conflict::Code;
    match code {
        Code::Unspecified => None,
        Code::DifferentAccounts => Some(ConflictCode::DifferentAccounts),
        Code::IgnoredAddress => Some(ConflictCode::IgnoredAddress {
            id_names: id_names.to_vec(),
            explanation: explanation.to_owned(),
        }),
        Code::AbandonedAddress => Some(ConflictCode::AbandonedAddress),
        Code::OwnerErased => Some(ConflictCode::OwnerErased),
    }
}

/// Replaces a stored conflict's sentence, its code and all of the code's arguments.
pub fn set_conflict_reason(conflict: &mut stored::LinkConflict, reason: &ConflictReason) {
    conflict.reason = reason.to_string();
    conflict.code = conflict_code_to_proto(reason.stored_code());
    (conflict.id_names, conflict.explanation) = match reason.stored_code() {
        Some(ConflictCode::IgnoredAddress { id_names, explanation }) => {
            (id_names.clone(), explanation.clone())
        }
        _ => Default::default(),
    };
}

pub fn conflict_reason_from_stored(conflict: &stored::LinkConflict) -> ConflictReason {
    let code = conflict_code_from_proto(conflict.code(), &conflict.id_names, &conflict.explanation);
    ConflictReason::decode(code, conflict.reason.as_str())
}

/// Reads a conflict in a response, which lacks an ignored address's explanation.
pub fn conflict_reason_from_api(conflict: &v1::IdentityConflict) -> ConflictReason {
    let code = conflict_code_from_proto(conflict.code(), &conflict.id_names, "");
    ConflictReason::decode(code, conflict.reason.as_str())
}

fn note_code_to_proto(index: usize, code: &NoteCode) -> v1::NoteCode {
    use note_code::Code;
    let (code, execution, count) = match code {
        NoteCode::NotLinked => (Code::NotLinked, "", 0),
        NoteCode::NotRecorded => (Code::NotRecorded, "", 0),
        NoteCode::SameTime => (Code::SameTime, "", 0),
        NoteCode::AwaitsWake(execution) => (Code::AwaitsWake, execution.as_str(), 0),
        NoteCode::Woken(count) => (Code::Woken, "", *count),
    };
    v1::NoteCode { note: index as u32, code: code.into(), execution: execution.to_owned(), count }
}

fn note_code_from_proto(coded: &v1::NoteCode) -> Option<NoteCode> {
    use note_code::Code;
    match coded.code() {
        Code::Unspecified => None,
        Code::NotLinked => Some(NoteCode::NotLinked),
        Code::NotRecorded => Some(NoteCode::NotRecorded),
        Code::SameTime => Some(NoteCode::SameTime),
        Code::AwaitsWake => Some(NoteCode::AwaitsWake(coded.execution.clone())),
        Code::Woken => Some(NoteCode::Woken(coded.count)),
    }
}

pub fn note_codes_to_stored(notes: &[Note]) -> impl Iterator<Item = v1::NoteCode> {
    let numbered = notes.iter().enumerate();
    numbered.filter_map(|(index, note)| Some(note_code_to_proto(index, note.stored_code()?)))
}

/// Reads the notes of a decision or a receipt.
pub fn notes_from_proto(texts: &[String], codes: &[v1::NoteCode]) -> Vec<Note> {
    let read = |(index, text): (u32, &String)| {
        let coded = codes.iter().find(|coded| coded.note == index);
        Note::decode(coded.and_then(note_code_from_proto), text.as_str())
    };
    (0..).zip(texts).map(read).collect()
}

/// Appends notes and their codes to a receipt.
pub fn add_notes(receipt: &mut v1::Receipt, notes: &[Note]) {
    for note in notes {
        let index = receipt.notes.len();
        receipt.note_codes.extend(note.code().map(|code| note_code_to_proto(index, code)));
        receipt.notes.push(note.to_string());
    }
}

/// Whether a receipt, which may have been stored without codes, has a note with this code.
pub fn has_note(receipt: &v1::Receipt, code: &NoteCode) -> bool {
    notes_from_proto(&receipt.notes, &receipt.note_codes).iter().any(|note| note.is(code))
}

#[cfg(test)]
mod tests;
