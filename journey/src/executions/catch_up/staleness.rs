//! Writes and reads the reason for refusing a stale signal. An event stores only that text, so the
//! constants here must not change.

use crate::data::time::Time;

const REASON_PREFIX: &str = "stale: ";
const UNDONE_MOVE_STAGE_PREFIX: &str = "would undo the move to `";

/// Why a signal is stale.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Staleness<'a> {
    /// It occurred before the run started.
    BeforeRun,
    /// It occurred before the signal that moved the customer to this stage.
    BeforeMoveTo(&'a str),
}

impl<'a> Staleness<'a> {
    /// Reads a refusal's reason; `None` if the signal was refused for another one.
    pub fn from_reason(reason: &'a str) -> Option<Self> {
        let details = reason.strip_prefix(REASON_PREFIX)?;
        let stage = details
            .split_once(UNDONE_MOVE_STAGE_PREFIX)
            .and_then(|(_, rest)| rest.split('`').next());
        Some(stage.map_or(Staleness::BeforeRun, Staleness::BeforeMoveTo))
    }

    pub(crate) fn before_run_reason(occurred: Time, started: Time) -> String {
        format!(
            "{REASON_PREFIX}this signal occurred at {occurred}, before the run started at {started}"
        )
    }

    pub(super) fn before_move_reason(
        occurred: Time,
        stage: &str,
        cause: &str,
        moved: Time,
    ) -> String {
        format!(
            "{REASON_PREFIX}this signal occurred at {occurred}, and {UNDONE_MOVE_STAGE_PREFIX}{stage}` that `{cause}` caused at {moved}"
        )
    }
}

#[cfg(test)]
mod tests {
    use super::{Staleness, Time};

    #[test]
    fn staleness_is_parsed_only_from_the_reason_text_of_a_stale_signal() {
        let before_run = Staleness::before_run_reason(Time(1), Time(2));
        assert_eq!(Staleness::from_reason(&before_run), Some(Staleness::BeforeRun));

        let before_move = Staleness::before_move_reason(Time(1), "paid", "order.paid", Time(2));
        assert_eq!(Staleness::from_reason(&before_move), Some(Staleness::BeforeMoveTo("paid")));
        assert_eq!(Staleness::from_reason("held queue full"), None);
    }
}
