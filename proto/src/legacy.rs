//! Decodes the errors that have a text but no code: those that history keeps of failed emails, and
//! those that nodes of 0.6.0 send and expect during a rolling upgrade.
//!
//! The constants are part of those formats, so they must not change. Anything new gets a code
//! beside its text.

/// Part of the text of [`PeerError::Removed`].
pub const REMOVED: &str = "was removed from the cluster; to rejoin under a new id";
/// The end of the text of [`PeerError::StillSending`].
pub const STILL_SENDING: &str = "messages are still being sent";
/// The end of the text of [`PeerError::Indexing`].
pub const INDEXING: &str = "is still indexing its executions; try again, or allow more time";
/// Separates an SMTP command from the relay's refusal in a failed email's error.
pub const REFUSED: &str = " was refused: ";
/// Names the step that gives a relay the recipient.
pub const RCPT_TO: &str = "RCPT TO";
/// Names the step that announces the message.
pub const DATA: &str = "DATA";
/// Names the step that transfers it.
pub const MESSAGE: &str = "sending the message";

/// An error from another node that its caller must recognise.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PeerError {
    /// The cluster has removed the caller.
    Removed,
    /// A transfer is waiting for running attempts, and should be tried again at once.
    StillSending,
    /// A shard cannot sort its executions until its index is complete.
    Indexing,
}

impl PeerError {
    /// Decodes an error's text, which may have a prefix.
    pub fn parse(text: &str) -> Option<PeerError> {
        if text.contains(REMOVED) {
            Some(PeerError::Removed)
        } else if text.ends_with(STILL_SENDING) {
            Some(PeerError::StillSending)
        } else {
            text.ends_with(INDEXING).then_some(PeerError::Indexing)
        }
    }
}

/// A relay's refusal of a recipient or a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RelayRefusal<'a> {
    /// Whether the recipient was refused, rather than the message.
    pub of_recipient: bool,
    /// The SMTP reply code.
    pub code: u16,
    /// The rest of the reply.
    pub reply: &'a str,
}

impl RelayRefusal<'_> {
    /// Decodes the error that history keeps of a failed email.
    pub fn parse(error: &str) -> Option<RelayRefusal<'_>> {
        let (before, reply) = error.split_once(REFUSED)?;
        let of_recipient = match before.rsplit(": ").next()? {
            RCPT_TO => true,
            DATA | MESSAGE => false,
            _ => return None,
        };
        let (code, reply) = reply.split_once(' ')?;
        Some(RelayRefusal { of_recipient, code: code.parse().ok()?, reply })
    }
}
