//! Receipts and outcomes, and their conversion from protobuf messages.

use crate::error::Error;
use crate::signal::Identifier;
use jiff::Timestamp;
use sojourn_proto::v1;

/// A position in a shard's log. Pass it to a later read to see the writes up to that point.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Position {
    /// The shard.
    pub shard: u32,
    /// The index in its log.
    pub index: u64,
}

impl Position {
    #[doc(hidden)]
    pub fn of_wire(wire: Option<v1::Position>) -> Option<Position> {
        wire.map(|p| Position { shard: p.shard, index: p.index })
    }
}

impl std::fmt::Display for Position {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}/{}", self.shard, self.index)
    }
}

/// The effect of a signal on one execution, or the reason that it had none.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Fate {
    /// The execution moved.
    Moved {
        /// The stage that it left.
        from: String,
        /// The stage where it stopped.
        to: String,
        /// The stages that it passed through automatically.
        via: Vec<String>,
    },
    /// The value of a fact or variable changed, but the execution did not move.
    Recorded,
    /// An execution started.
    Started {
        /// The stage where it stopped.
        stage: String,
        /// The stages that it passed through automatically.
        via: Vec<String>,
    },
    /// An exit rule ended the execution.
    Exited {
        /// The stage that it was in.
        stage: String,
        /// The exit rule's outcome.
        outcome: String,
    },
    /// The execution is active, but did not move.
    Unmatched,
    /// The customer's executions have all ended, and no entry rule matched.
    Ended,
    /// A rule refused the signal.
    Refused {
        /// The rule, and the reason.
        reason: String,
    },
    /// The signal is queued until the hold ends.
    Held,
}

impl Fate {
    /// Returns the fate's name, such as `moved` or `started`.
    pub fn word(&self) -> &'static str {
        match self {
            Fate::Moved { .. } => "moved",
            Fate::Recorded => "recorded",
            Fate::Started { .. } => "started",
            Fate::Exited { .. } => "exited",
            Fate::Unmatched => "unmatched",
            Fate::Ended => "ended",
            Fate::Refused { .. } => "refused",
            Fate::Held => "held",
        }
    }

    #[doc(hidden)]
    pub fn of_wire(wire: Option<v1::Fate>) -> Option<Fate> {
        use v1::fate::Fate as W;
        Some(match wire?.fate? {
            W::Moved(m) => Fate::Moved { from: m.from, to: m.to, via: m.via },
            W::Recorded(_) => Fate::Recorded,
            W::Started(s) => Fate::Started { stage: s.stage, via: s.via },
            W::Exited(e) => Fate::Exited { stage: e.stage, outcome: e.outcome },
            W::Unmatched(_) => Fate::Unmatched,
            W::Ended(_) => Fate::Ended,
            W::Refused(r) => Fate::Refused { reason: r.reason },
            W::Held(_) => Fate::Held,
        })
    }
}

impl std::fmt::Display for Fate {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Fate::Moved { from, to, via } => {
                write!(f, "moved {from}")?;
                for stage in via {
                    write!(f, " > {stage}")?;
                }
                write!(f, " > {to}")
            }
            Fate::Started { stage, via } => {
                f.write_str("started in ")?;
                for stage in via {
                    write!(f, "{stage} > ")?;
                }
                f.write_str(stage)
            }
            Fate::Exited { stage, outcome } if outcome.is_empty() => {
                write!(f, "exited from {stage}")
            }
            Fate::Exited { stage, outcome } => write!(f, "exited from {stage} as {outcome}"),
            Fate::Refused { reason } => write!(f, "refused: {reason}"),
            Fate::Recorded | Fate::Unmatched | Fate::Ended | Fate::Held => f.write_str(self.word()),
        }
    }
}

/// One execution's part of a receipt.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Part {
    /// The execution ID, or an empty string if none was started.
    pub execution: String,
    /// The journey's name.
    pub journey: String,
    /// The instance key, or an empty string if the journey has none.
    pub instance: String,
    /// The run number.
    pub run: u32,
    /// The signal's effect, or `None` if a newer server returned one that this library does not
    /// know.
    pub fate: Option<Fate>,
}

/// The result of processing a signal.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Receipt {
    /// The signal's ID.
    pub signal_id: String,
    /// The signal's source.
    pub source: String,
    /// The customer key, as the server normalised it.
    pub customer: Option<Identifier>,
    /// The decision ID, or an empty string if no customer was affected.
    pub decision: String,
    /// The decision's log position, for use in later reads.
    pub position: Option<Position>,
    /// The processing time, by the owner's clock.
    pub at: Timestamp,
    /// The signal's own time, capped at `at`.
    pub occurred: Timestamp,
    /// The signal concerned no execution and matched no entry rule.
    pub no_match: bool,
    /// The signal had already been processed. The other fields are from the original receipt.
    pub duplicate: bool,
    /// The signal is a duplicate, but its content differs from the original.
    pub content_differs: bool,
    /// The signal's time was in the future and was replaced by `at`.
    pub time_ahead: bool,
    /// One part for each execution that the signal concerned.
    pub parts: Vec<Part>,
    /// Warnings, such as attributes that were dropped because of a limit.
    pub notes: Vec<String>,
}

impl Receipt {
    #[doc(hidden)]
    pub fn of_wire(wire: v1::Receipt) -> Receipt {
        let time = |us| Timestamp::from_microsecond(us).unwrap_or(Timestamp::UNIX_EPOCH);
        Receipt {
            signal_id: wire.signal_id,
            source: wire.source,
            customer: wire.customer.map(Identifier::of_wire),
            decision: wire.decision,
            position: Position::of_wire(wire.position),
            at: time(wire.at),
            occurred: time(wire.occurred),
            no_match: wire.no_match,
            duplicate: wire.duplicate,
            content_differs: wire.content_differs,
            time_ahead: wire.time_ahead,
            parts: wire
                .parts
                .into_iter()
                .map(|p| Part {
                    execution: p.execution,
                    journey: p.journey,
                    instance: p.instance,
                    run: p.run,
                    fate: Fate::of_wire(p.fate),
                })
                .collect(),
            notes: wire.notes,
        }
    }

    /// Summarises the receipt in one word: `duplicate`, or else [`Receipt::first_word`].
    pub fn word(&self) -> &'static str {
        if self.duplicate { "duplicate" } else { self.first_word() }
    }

    /// Summarises what the signal did when it was first processed. The result is `no_match` or the
    /// most significant fate among the parts, in the order moved, started, exited, recorded, held,
    /// refused, unmatched, ended. It is `other` for a fate that this library does not know.
    pub fn first_word(&self) -> &'static str {
        if self.no_match {
            return "no_match";
        }
        strongest(self.parts.iter().filter_map(|p| p.fate.as_ref().map(Fate::word)))
            .unwrap_or("other")
    }
}

/// The names of the fates, from most to least significant.
pub const FATES: [&str; 8] =
    ["moved", "started", "exited", "recorded", "held", "refused", "unmatched", "ended"];

/// Returns the most significant of several fates.
#[doc(hidden)]
pub fn strongest(words: impl Iterator<Item = &'static str>) -> Option<&'static str> {
    let rank = |word: &str| FATES.iter().position(|f| *f == word).unwrap_or(FATES.len());
    words.min_by_key(|word| rank(word))
}

/// The outcome of sending a signal.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// The signal was durably processed, and the receipt says what it did.
    Done(Receipt),
    /// The signal is invalid or not allowed. Nothing was changed, and resending it will fail again.
    Refused(Error),
    /// The signal was sent, but no response arrived in time, so it may have been processed. Resend
    /// it with the same ID, which is always safe, or look up its receipt. The client keeps retrying
    /// for a minute before it sends the same customer's next signal.
    Unknown(Error),
}

impl Outcome {
    /// Returns the receipt, if there is one.
    pub fn receipt(&self) -> Option<&Receipt> {
        match self {
            Outcome::Done(receipt) => Some(receipt),
            Outcome::Refused(_) | Outcome::Unknown(_) => None,
        }
    }
}
