//! Why an execution refused a signal.

use super::Reason;
use crate::data::time::Time;

/// Why an execution refused a signal. Only a stale signal's refusal has a code.
pub type RefusalReason = Reason<Staleness>;

/// The manual promises that a stale signal's reason starts with this.
const STALE_PREFIX: &str = "stale:";

/// Why a signal is stale.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Staleness {
    /// It occurred before the run started.
    BeforeRun,
    /// It occurred before the signal that moved the customer to this stage.
    BeforeMoveTo(String),
}

impl RefusalReason {
    pub fn before_run(occurred: Time, started: Time) -> Self {
        let text = format!(
            "{STALE_PREFIX} this signal occurred at {occurred}, before the run started at {started}"
        );
        Reason::new(Staleness::BeforeRun, text)
    }

    /// `cause` is the type of the signal that led to `stage`, and `moved` is its event time.
    pub fn before_move(occurred: Time, stage: &str, cause: &str, moved: Time) -> Self {
        let text = format!(
            "{STALE_PREFIX} this signal occurred at {occurred}, and would undo the move to \
             `{stage}` that `{cause}` caused at {moved}"
        );
        Reason::new(Staleness::BeforeMoveTo(stage.to_owned()), text)
    }
}
