//! Derives what a signal's receipt says about one execution from the events that it caused. The
//! engine adds the log position.

use crate::executions::event::{Event, EventKind};
use crate::executions::execution::Status;
use std::fmt;

/// A signal's effect on one execution. The caller reports the results that apply to the whole
/// signal, `duplicate` and `no_match`.
#[derive(Clone, Debug, PartialEq, Eq, strum::IntoStaticStr)]
#[strum(serialize_all = "lowercase")]
pub enum Fate {
    Moved {
        /// The stage that the execution left.
        from: String,
        /// The stage reached after any automatic moves.
        to: String,
        /// The stages passed through by automatic moves on the way, in order.
        via: Vec<String>,
    },
    /// The value of a fact or variable changed, or a transition without `to` acted; no move.
    Recorded,
    /// An execution started.
    Started {
        /// The stage reached after any automatic moves.
        stage: String,
        /// The stages passed through by automatic moves on the way, in order.
        via: Vec<String>,
    },
    /// An exit rule ended the execution.
    Exited {
        /// The stage that the execution was in.
        stage: String,
        /// The exit rule's `outcome`.
        outcome: Option<String>,
    },
    /// The signal caused no move and changed no value. Receipts also use this for a signal that
    /// only advances an `all` or `sequence` trigger or cancels an `absent` one, although the
    /// timeline gets no `Unmatched` event for it.
    Unmatched,
    /// The signal is queued until a hold ends.
    Held,
    Refused {
        reason: String,
    },
    /// The execution has ended, and no entry rule took the signal.
    Ended,
}

impl Fate {
    /// The name in receipts, such as `moved` or `recorded`.
    pub fn word(&self) -> &'static str {
        self.into()
    }
}

/// Formats a result such as `moved offer_sent -> accepted`, `started submitted` or `refused: …`.
impl fmt::Display for Fate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.word())?;
        let via = match self {
            Fate::Moved { from, to, via } => {
                write!(f, " {from} -> {to}")?;
                via
            }
            Fate::Started { stage, via } => {
                write!(f, " {stage}")?;
                via
            }
            Fate::Exited { stage, outcome } => {
                write!(f, " {stage}")?;
                return outcome.iter().try_for_each(|o| write!(f, " ({o})"));
            }
            Fate::Refused { reason } => return write!(f, ": {reason}"),
            Fate::Recorded | Fate::Unmatched | Fate::Held | Fate::Ended => return Ok(()),
        };
        if via.is_empty() { Ok(()) } else { write!(f, " via {}", via.join(", ")) }
    }
}

/// Derives a signal's fate from its events in one execution. No events means that the execution had
/// already ended.
pub fn fate(events: &[Event]) -> Fate {
    let mut path: Vec<&String> = Vec::new();
    let mut start = None;
    let mut exit = None;
    let mut other = if events.is_empty() { Fate::Ended } else { Fate::Unmatched };
    for event in events {
        match &event.what {
            EventKind::Started { stage, .. } => start = Some(stage),
            EventKind::Moved { from, to, .. } => {
                if path.is_empty() {
                    path.push(from);
                }
                path.push(to);
            }
            EventKind::Ended { status: Status::Exited, stage, outcome, .. } => {
                exit = Some(Fate::Exited { stage: stage.clone(), outcome: outcome.clone() });
            }
            EventKind::SignalWaits(_) if other == Fate::Unmatched => other = Fate::Held,
            EventKind::Refused { reason, .. } => {
                other = Fate::Refused { reason: reason.to_string() }
            }
            EventKind::Fact { changed: true, .. }
            | EventKind::Variable { changed: true, .. }
            | EventKind::Acted { .. }
            | EventKind::Retried { .. }
            | EventKind::Migrated(_)
                if other == Fate::Unmatched =>
            {
                other = Fate::Recorded;
            }
            _ => {}
        }
    }

    let passed = |stages: &[&String]| stages.iter().map(|s| (*s).clone()).collect::<Vec<_>>();
    match (start, exit, path.as_slice()) {
        (None, Some(exited), _) => exited,
        (Some(stage), _, []) => Fate::Started { stage: stage.clone(), via: Vec::new() },
        (Some(_), _, [passes @ .., last]) => {
            Fate::Started { stage: (*last).clone(), via: passed(passes) }
        }
        (None, None, [first, passes @ .., last]) => {
            Fate::Moved { from: (*first).clone(), to: (*last).clone(), via: passed(passes) }
        }
        (None, None, _) => other,
    }
}
