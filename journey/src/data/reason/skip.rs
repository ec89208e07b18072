//! Why an action, or a member of a batch, was skipped.

use super::Reason;

/// Why an action was not attempted, or a batch left someone out.
pub type SkipReason = Reason<SkipCode>;

/// The skips that counts, message records or replays treat specially. Other skips have no code.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SkipCode {
    /// Imported history caused the action.
    HistoryImport,
    /// The node has no email relay.
    NoRelay,
    /// A broadcast's email was over a day late.
    TooLate,
    /// A member's local time had passed when a broadcast was scheduled.
    TimePassed,
    /// The journey itself cancelled a task.
    Cancelled,
    /// An action was for members or accounts, and there were none.
    NoMembers,
}

impl SkipReason {
    pub fn history_import() -> Self {
        Reason::new(SkipCode::HistoryImport, "history import")
    }

    pub fn no_relay() -> Self {
        let text = "not connected: this node has no email relay (`[email]` in the configuration)";
        Reason::new(SkipCode::NoRelay, text)
    }

    pub fn too_late() -> Self {
        Reason::new(SkipCode::TooLate, "withdrawn: the broadcast is more than 24 hours late")
    }

    /// `what_happened` continues "the customer", as in "was merged".
    pub fn cancelled(what_happened: &str) -> Self {
        Reason::new(SkipCode::Cancelled, format!("cancelled: the customer {what_happened}"))
    }

    pub fn is(&self, code: SkipCode) -> bool {
        self.code() == Some(&code)
    }
}
