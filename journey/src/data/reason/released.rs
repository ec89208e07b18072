//! Recovers codes from the sentences that were stored without one, before level 12.
//!
//! The texts here describe existing data, so they must never change. They are deliberately not
//! shared with the code that writes today's sentences.

use super::{ConflictCode, IncidentCode, NoteCode, ReasonCode, SkipCode, Staleness};

pub(super) const OWNER_ERASED: &str = "it belonged to a customer who has been erased";

impl ReasonCode for ConflictCode {
    fn from_released_text(text: &str) -> Option<Self> {
        match text {
            OWNER_ERASED => Some(ConflictCode::OwnerErased),
            "a hook sent this address, which was ignored, and later another" => {
                Some(ConflictCode::AbandonedAddress)
            }
            _ if text.starts_with("an application merged their contacts, but ") => {
                Some(ConflictCode::DifferentAccounts)
            }
            _ => {
                let rest = text.strip_prefix("it came with `")?;
                let (names, explanation) = rest.split_once("`, but ")?;
                Some(ConflictCode::IgnoredAddress {
                    id_names: names.split("` and `").map(str::to_owned).collect(),
                    explanation: explanation.to_owned(),
                })
            }
        }
    }
}

impl ReasonCode for Staleness {
    fn from_released_text(text: &str) -> Option<Self> {
        let details = text.strip_prefix("stale: ")?;
        let stage = details
            .split_once("would undo the move to `")
            .and_then(|(_, rest)| rest.split('`').next());
        Some(stage.map_or(Staleness::BeforeRun, |stage| Staleness::BeforeMoveTo(stage.to_owned())))
    }
}

impl ReasonCode for SkipCode {
    fn from_released_text(text: &str) -> Option<Self> {
        match text {
            "history import" => Some(SkipCode::HistoryImport),
            "not connected: this node has no email relay (`[email]` in the configuration)" => {
                Some(SkipCode::NoRelay)
            }
            "withdrawn: the broadcast is more than 24 hours late" => Some(SkipCode::TooLate),
            "their local time has passed" => Some(SkipCode::TimePassed),
            _ => text.starts_with("cancelled: the customer ").then_some(SkipCode::Cancelled),
        }
    }
}

impl ReasonCode for IncidentCode {
    fn from_released_text(text: &str) -> Option<Self> {
        let quoted = text.strip_prefix('`')?;
        // The source can itself contain a backtick.
        let (source, _) =
            quoted.split_once("` cannot be computed: ").or_else(|| quoted.split_once("`: "))?;
        Some(IncidentCode::Uncomputable(source.to_owned()))
    }
}

impl ReasonCode for NoteCode {
    fn from_released_text(text: &str) -> Option<Self> {
        match text {
            "the signal was not recorded, because its customer has been erased" => {
                Some(NoteCode::NotRecorded)
            }
            "the customer already has a signal of this type and time" => Some(NoteCode::SameTime),
            // This note starts with an identifier that the sender chose, so it has no fixed prefix.
            _ if text.contains(" was not linked: ") => Some(NoteCode::NotLinked),
            _ => match awaiting_execution(text) {
                Some(execution) => Some(NoteCode::AwaitsWake(execution.to_owned())),
                None => text.strip_prefix("executions woken: ")?.parse().ok().map(NoteCode::Woken),
            },
        }
    }
}

/// The execution that a note with [`NoteCode::AwaitsWake`] names.
pub fn awaiting_execution(note: &str) -> Option<&str> {
    note.strip_prefix("the imported values take effect at the next live input of execution ")
}

/// Whether the reason for a housekeeping decision says that it corrects times which a wrong clock
/// left in the future.
pub fn is_time_correction(why: &str) -> bool {
    matches!(why, "time repair" | "consent was dated in the future")
}

/// The address that an email went to instead of its original one, from the result of an attempt
/// that has no delivery record.
pub fn changed_recipient(detail: &str) -> Option<&str> {
    detail.rsplit_once("; sent to ").map(|(_, address)| address)
}
