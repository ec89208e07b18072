//! Converts a [`Fate`]: the effect that a signal had on one execution.

use sojourn_journey::customers::turn::EventlessFate;
use sojourn_journey::executions::receipt::Fate;
use sojourn_proto::v1;

#[inline]
pub fn fate_to_proto(fate: Fate) -> v1::Fate {
    use v1::fate as w;
    let fate = match fate {
        Fate::Moved { from, to, via } => w::Fate::Moved(w::Moved { from, to, via }),
        Fate::Recorded => w::Fate::Recorded(w::Recorded {}),
        Fate::Started { stage, via } => w::Fate::Started(w::Started { stage, via }),
        Fate::Exited { stage, outcome } => {
            w::Fate::Exited(w::Exited { stage, outcome: outcome.unwrap_or_default() })
        }
        Fate::Unmatched => w::Fate::Unmatched(w::Unmatched {}),
        Fate::Ended => w::Fate::Ended(w::Ended {}),
        Fate::Refused { reason } => w::Fate::Refused(w::Refused { reason }),
        Fate::Held => w::Fate::Held(w::Held {}),
    };
    v1::Fate { fate: Some(fate) }
}

/// Reads the stored result of a signal that caused no events: it was refused or held, or the
/// execution had ended.
pub fn bare_fate_from_proto(fate: v1::Fate) -> EventlessFate {
    match fate.fate {
        Some(v1::fate::Fate::Refused(v1::fate::Refused { reason })) => {
            EventlessFate::Refused(reason)
        }
        Some(v1::fate::Fate::Held(_)) => EventlessFate::Held,
        _ => EventlessFate::Ended,
    }
}
