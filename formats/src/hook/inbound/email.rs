//! Decides from an email's headers whether a person wrote it as a reply, and to what.

use super::headers::Headers;
use super::subject;
use sha2::{Digest, Sha256};

/// The characters of a subject that are kept.
const MAX_SUBJECT_CHARS: usize = 200;
/// The message IDs of a thread that are compared, starting with the latest.
const MAX_REFERENCES: usize = 100;

/// Headers that mark an automatic answer, unless their value is "no".
const AUTOMATIC_HEADERS: [&str; 7] = [
    "auto-submitted",
    "x-autoreply",
    "x-autoreply-from",
    "x-autorespond",
    "x-autoresponder",
    "x-fc-machinegenerated",
    "x-mail-autoreply",
];

const AUTOMATIC_REASON: &str = "the email is an automatic answer";
const REPORT_REASON: &str = "the email is a bounce or a report";

/// What is kept of an incoming email.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InboundEmail {
    /// The sender's address, without a name; empty if there is none.
    pub from: String,
    pub subject: String,
    /// The time that the sender's mail program states, in microseconds.
    pub written_at: Option<i64>,
    /// A hash that is the same whenever a provider reports this email.
    pub fingerprint: String,
    /// The local parts of the message IDs that it answers, starting with the latest.
    references: Vec<String>,
    /// Why it cannot have been written by a person.
    automatic_reason: Option<&'static str>,
}

impl InboundEmail {
    pub(super) fn from_headers(headers: &Headers) -> InboundEmail {
        let parents = message_id_local_parts(headers.get("in-reply-to"));
        let thread = message_id_local_parts(headers.get("references")).rev();
        let subject = headers.get("subject").chars().take(MAX_SUBJECT_CHARS);
        let seconds = mailparse::dateparse(headers.get("date")).ok().filter(|at| *at > 0);

        let from = bare_address(headers.get("from"));
        let identity =
            ["message-id", "in-reply-to", "date", "subject"].map(|name| headers.get(name));
        let identity = format!("{from}\n{}", identity.join("\n"));
        InboundEmail {
            from: from.to_owned(),
            subject: subject.map(|c| if c.is_control() { ' ' } else { c }).collect(),
            written_at: seconds.and_then(|seconds| seconds.checked_mul(1_000_000)),
            fingerprint: hex::encode(&Sha256::digest(identity.as_bytes())[..8]),
            references: parents.chain(thread).take(MAX_REFERENCES).collect(),
            automatic_reason: automatic_reason(headers),
        }
    }

    /// Why the email is not a reply, whoever sent it; `None` if it may be one.
    pub fn why_not_reply(&self) -> Option<&'static str> {
        if self.automatic_reason.is_some() {
            self.automatic_reason
        } else if self.from.is_empty() {
            Some("the email has no sender")
        } else if !self.has_references() && !subject::has_reply_prefix(&self.subject) {
            Some("the email is a new message, not a reply")
        } else {
            None
        }
    }

    /// Whether its headers name any message that it answers.
    pub fn has_references(&self) -> bool {
        !self.references.is_empty()
    }

    /// How far back in its thread the message with this local part of a `Message-ID` is, starting
    /// at 0; `None` if it is not in the thread.
    pub fn distance_to_message(&self, local_part: &str) -> Option<usize> {
        self.references.iter().position(|known| known.eq_ignore_ascii_case(local_part))
    }

    /// Whether its subject is this one, apart from prefixes such as "Re:".
    pub fn repeats_subject(&self, sent: &str) -> bool {
        subject::repeats(&self.subject, sent, self.subject.chars().count() == MAX_SUBJECT_CHARS)
    }
}

fn message_id_local_parts(header: &str) -> impl DoubleEndedIterator<Item = String> {
    let ids = header.split(|c: char| c.is_whitespace() || "<>,".contains(c));
    let local_parts = ids.filter_map(|id| id.split_once('@')).map(|(local, _)| local.to_owned());
    local_parts.filter(|local| !local.is_empty())
}

/// The address in `Name <address>` or `address (Name)`.
fn bare_address(mailbox: &str) -> &str {
    let bracketed = mailbox.rsplit_once('<').and_then(|(_, rest)| rest.split_once('>'));
    let text = bracketed.map_or(mailbox, |(address, _)| address);
    text.split_whitespace().find(|word| word.contains('@')).unwrap_or_default()
}

fn automatic_reason(headers: &Headers) -> Option<&'static str> {
    let keyword = |name: &str| {
        let first = headers.get(name).split([';', '(']).next().unwrap_or_default();
        first.trim().to_ascii_lowercase()
    };
    let is_set = |name: &str| !matches!(keyword(name).as_str(), "" | "no" | "false");

    let sender = bare_address(headers.get("from")).to_ascii_lowercase();
    let is_report = keyword("content-type") == "multipart/report"
        || is_set("x-failed-recipients")
        || sender.starts_with("mailer-daemon@");
    if is_report {
        return Some(REPORT_REASON);
    }

    let is_automatic = AUTOMATIC_HEADERS.into_iter().any(is_set)
        // This header's other values mark forwarded email.
        || keyword("x-autogenerated") == "reply"
        // `list` is left out, because a shared mailbox adds it to the email that it forwards.
        || ["precedence", "x-precedence"]
            .into_iter()
            .any(|name| matches!(keyword(name).as_str(), "auto_reply" | "bulk" | "junk"))
        || matches!(keyword("return-path").as_str(), "<>" | "<mailer-daemon>")
        || keyword("content-type") == "text/calendar"
        || keyword("content-class") == "urn:content-classes:calendarmessage"
        || subject::is_automatic(headers.get("subject"));
    is_automatic.then_some(AUTOMATIC_REASON)
}
