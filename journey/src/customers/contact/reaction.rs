//! Opens and clicks, and whether an email was able to report them. Only an email that could report
//! a reaction counts as ignored when none arrives.

use super::tracking::TRACKED_FIELD;
use crate::data::signal::Signal;
use crate::data::value::Value;

pub const SENT_SIGNAL: &str = "email.sent";
pub(crate) const BOUNCED_SIGNAL: &str = "email.bounced";
/// The data field of `email.sent` that says whether the email has a link that reports a click.
pub const CLICKABLE_FIELD: &str = "clickable";

/// A reader's reaction to an email. An email that can report a click can also report an open.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Reaction {
    Open,
    Click,
}

impl Reaction {
    pub const ALL: [Reaction; 2] = [Reaction::Open, Reaction::Click];

    pub fn from_signal_type(signal_type: &str) -> Option<Reaction> {
        Reaction::ALL.into_iter().find(|reaction| reaction.signal_type() == signal_type)
    }

    pub fn signal_type(self) -> &'static str {
        match self {
            Reaction::Open => "email.opened",
            Reaction::Click => "email.clicked",
        }
    }

    /// Whether a sent email can report this reaction.
    pub fn is_reported(self, is_untracked: bool, is_without_links: bool) -> bool {
        !is_untracked && (self == Reaction::Open || !is_without_links)
    }

    /// Whether the email of an `email.sent` signal can report this reaction. Links were not recorded
    /// before feature level 13, so a tracked email from then is assumed to have had one.
    pub(crate) fn is_reported_by(self, sent: &Signal) -> bool {
        let is_untracked = sent.data.get(TRACKED_FIELD) != Some(&Value::Bool(true));
        let is_without_links = sent.data.get(CLICKABLE_FIELD) == Some(&Value::Bool(false));
        self.is_reported(is_untracked, is_without_links)
    }
}
