//! Decides from an email's headers whether a person wrote it as a reply, and to what.

use super::headers::Headers;
use super::subject;
use sha2::{Digest, Sha256};
use sojourn_journey::data::identifier::ExecutionId;

/// The characters of a subject that are kept.
const MAX_SUBJECT_CHARS: usize = 200;
/// The message IDs of a thread that are compared, starting with the latest.
const MAX_REFERENCES: usize = 100;

/// The addresses of one header that are kept.
const MAX_ADDRESSES: usize = 20;

/// The headers in which a group or a forwarding service names the author, after replacing `From`.
const ORIGINAL_AUTHOR_HEADERS: [&str; 3] = ["x-original-from", "x-original-sender", "author"];

/// Headers that mark an automatic answer, unless their value is "no".
const AUTOMATIC_HEADERS: [&str; 6] = [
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
    /// The author's address, without a name; empty if there is none.
    pub from: String,
    /// Where the author wants answers; empty if the email does not say.
    pub reply_to: String,
    /// The addresses in `To`, in lower case.
    to: Vec<String>,
    pub subject: String,
    /// The time that the sender's mail program states, in microseconds.
    pub written_at: Option<i64>,
    /// A hash that is the same whenever a provider reports this email.
    pub fingerprint: String,
    /// The messages that it answers, starting with the latest.
    references: Vec<MessageId>,
    /// Why it cannot have been written by a person.
    automatic_reason: Option<&'static str>,
}

/// The parts of a `Message-ID`, in lower case.
#[derive(Clone, Debug, PartialEq, Eq)]
struct MessageId {
    local_part: String,
    domain: String,
}

impl InboundEmail {
    pub(super) fn from_headers(headers: &Headers) -> InboundEmail {
        let parents = message_ids(headers.get("in-reply-to"));
        let thread = message_ids(headers.get("references")).rev();
        let subject = headers.get("subject").chars().take(MAX_SUBJECT_CHARS);
        let seconds = mailparse::dateparse(headers.get("date")).ok().filter(|at| *at > 0);

        let from = author(headers);
        let to = headers.get("to").split(',').map(bare_address).filter(|one| !one.is_empty());
        let identity =
            ["message-id", "in-reply-to", "date", "subject"].map(|name| headers.get(name));
        let identity = format!("{from}\n{}", identity.join("\n"));
        InboundEmail {
            from: from.to_owned(),
            reply_to: bare_address(headers.get("reply-to")).to_owned(),
            to: to.take(MAX_ADDRESSES).map(str::to_lowercase).collect(),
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

    /// The executions that sent the emails in its thread, as their IDs say, starting with the latest.
    pub fn quoted_executions(&self) -> impl Iterator<Item = ExecutionId> {
        self.references.iter().filter_map(|id| id.local_part.rsplit_once('.')?.0.parse().ok())
    }

    /// How far back in its thread the message with this ID is, starting at 0; `None` if it is not
    /// in the thread. `id` is the local part of a `Message-ID`, without an execution.
    pub fn distance_to_message(&self, id: &str) -> Option<usize> {
        self.references.iter().position(|known| {
            let mut forms =
                [known.local_part.as_str()].into_iter().chain(known.without_execution());
            forms.any(|form| form.eq_ignore_ascii_case(id))
        })
    }

    /// Whether the business wrote this email to the customer, in the thread of the message at
    /// `distance`, and its mailbox has passed on a copy.
    pub fn is_from_staff_to(&self, customer_address: &str, distance: usize) -> bool {
        let from = self.from.to_lowercase();
        let domain = from.rsplit('@').next().unwrap_or_default();
        let is_within = |inner: &str, outer: &str| inner.ends_with(&format!(".{outer}"));
        let has_sending_domain = self.references.get(distance).is_some_and(|sent| {
            sent.domain == domain
                || is_within(&sent.domain, domain)
                || is_within(domain, &sent.domain)
        });
        has_sending_domain
            && from != customer_address
            && self.to.iter().any(|recipient| recipient == customer_address)
    }

    /// Whether its subject is this one, apart from prefixes such as "Re:".
    pub fn repeats_subject(&self, sent: &str) -> bool {
        subject::repeats(&self.subject, sent, self.subject.chars().count() == MAX_SUBJECT_CHARS)
    }
}

impl MessageId {
    /// The rest of a local part that starts with an execution's ID.
    fn without_execution(&self) -> Option<&str> {
        let (execution, rest) = self.local_part.rsplit_once('.')?;
        execution.parse::<ExecutionId>().is_ok().then_some(rest)
    }
}

fn message_ids(header: &str) -> impl DoubleEndedIterator<Item = MessageId> {
    let ids = header.split(|c: char| c.is_whitespace() || "<>,".contains(c));
    ids.filter_map(|id| id.split_once('@')).filter(|(local, _)| !local.is_empty()).map(
        |(local, domain)| MessageId {
            local_part: local.to_lowercase(),
            domain: domain.to_lowercase(),
        },
    )
}

fn author(headers: &Headers) -> &str {
    let names = ORIGINAL_AUTHOR_HEADERS.into_iter().chain(["from"]);
    names
        .map(|name| bare_address(headers.get(name)))
        .find(|one| !one.is_empty())
        .unwrap_or_default()
}

/// The first word of a header's value, in lower case.
fn keyword_of(value: &str) -> String {
    value.split([';', '(']).next().unwrap_or_default().trim().to_ascii_lowercase()
}

/// Whether `Auto-Submitted` says that a program wrote the email, rather than passed it on.
fn is_auto_submitted(headers: &Headers) -> bool {
    // An Exchange rule marks what it redirects as generated, and names its own mailbox.
    let author = author(headers);
    let is_authors_rule = headers
        .all("x-ms-exchange-inbox-rules-loop")
        .any(|mailbox| bare_address(mailbox).eq_ignore_ascii_case(author));
    let is_redirected = !headers.get("resent-from").is_empty() && !is_authors_rule;

    headers.all("auto-submitted").any(|value| match keyword_of(value).as_str() {
        "no" | "false" | "auto-forwarded" => false,
        "auto-generated" => !is_redirected,
        _ => true,
    })
}

/// The address in `Name <address>` or `address (Name)`.
fn bare_address(mailbox: &str) -> &str {
    let bracketed = mailbox.rsplit_once('<').and_then(|(_, rest)| rest.split_once('>'));
    let text = bracketed.map_or(mailbox, |(address, _)| address);
    text.split_whitespace().find(|word| word.contains('@')).unwrap_or_default()
}

fn automatic_reason(headers: &Headers) -> Option<&'static str> {
    let keyword = |name: &str| keyword_of(headers.get(name));
    let is_set = |name: &str| !matches!(keyword(name).as_str(), "" | "no" | "false");

    let sender = author(headers).to_ascii_lowercase();
    let is_report = keyword("content-type") == "multipart/report"
        || is_set("x-failed-recipients")
        || sender.starts_with("mailer-daemon@");
    if is_report {
        return Some(REPORT_REASON);
    }

    // A group marks everything that it passes on as `list` or `bulk`.
    let is_from_group = is_set("list-id");
    let has_low_precedence = ["precedence", "x-precedence"].into_iter().any(|name| {
        headers.all(name).any(|value| match keyword_of(value).as_str() {
            "bulk" => !is_from_group,
            other => matches!(other, "auto_reply" | "junk"),
        })
    });

    let is_automatic = is_auto_submitted(headers)
        || AUTOMATIC_HEADERS.into_iter().any(is_set)
        // This header's other values mark forwarded email.
        || keyword("x-autogenerated") == "reply"
        || has_low_precedence
        || matches!(keyword("return-path").as_str(), "<>" | "<mailer-daemon>")
        || keyword("content-type") == "text/calendar"
        || keyword("content-class") == "urn:content-classes:calendarmessage"
        || subject::is_automatic(headers.get("subject"));
    is_automatic.then_some(AUTOMATIC_REASON)
}
