//! Whose problem a negative SMTP reply is: the recipient's, this message's or the relay's.
//!
//! The reply code alone cannot tell, because RFC 5321 allows 550 to 554 at almost every step. The
//! step and the enhanced status code (RFC 3463) decide. When in doubt the relay is blamed, since a
//! retry is harmless and a false bounce is not.

use super::recipients::email_recipient;
use sojourn_journey::executions::event::Action;
use sojourn_proto::legacy::RelayRefusal;

/// The step of the SMTP dialogue that was refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SmtpStep {
    /// The greeting, `EHLO`, `STARTTLS` or `AUTH`.
    Handshake,
    /// `MAIL FROM`.
    Sender,
    /// `RCPT TO`.
    Recipient,
    /// `DATA`, or the message that follows it.
    Data,
}

/// Why a message was not accepted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SmtpFault {
    /// The address does not exist.
    HardBounce,
    /// The mailbox exists but cannot take this message.
    SoftBounce,
    /// The relay will never accept this message, whoever it is for.
    Message,
    /// The recipient cannot take mail at the moment.
    RecipientBusy,
    /// The relay asks for a lower rate.
    Throttled,
    /// The relay refused for a reason of its own, which may or may not affect other messages.
    Relay,
    /// The relay cannot take any mail at the moment.
    RelayDown,
}

const MALFORMED_ADDRESS_PHRASES: [&str; 6] = [
    "illegal address",
    "illegal character",
    "control or whitespace",
    "missing final '@domain'",
    "domain contains dot-dot",
    "invalid domain name",
];

/// Classifies a reply. `text` is what follows the code; `recipient` is ignored where the text
/// quotes it.
pub(crate) fn classify(step: SmtpStep, code: u16, text: &str, recipient: &str) -> SmtpFault {
    let text = text.to_lowercase().replace(&recipient.to_lowercase(), "");
    let mentions = |words: &[&str]| words.iter().any(|word| text.contains(word));
    let about_us = mentions(&["sender", "from address", "helo", "ehlo", "authenticat"]);
    let status = enhanced_status(&text);

    let about_recipient = step == SmtpStep::Recipient
        && (matches!(status, Some((1 | 2, _))) || mentions(&["domain", "mailbox", "greylist"]));
    // A limit on messages per connection is not treated as throttling, because reconnecting resets
    // it.
    let about_connection = step == SmtpStep::Sender && mentions(&["session", "connection"]);
    let about_rate =
        mentions(&["throttl", "too many", "too much", "too fast", "too quick", "slow down"])
            || text.split(|c: char| !c.is_alphabetic()).any(|word| word.starts_with("rate"))
            || (code == 454
                && step != SmtpStep::Handshake
                && !about_us
                && !mentions(&["denied", "tls"]));

    match (code / 100, step, status) {
        (4, ..) if about_rate && !about_recipient && !about_connection => SmtpFault::Throttled,
        _ if code == 421 || matches!(step, SmtpStep::Handshake | SmtpStep::Sender) => {
            SmtpFault::RelayDown
        }
        (4, SmtpStep::Recipient, None | Some((1 | 2, _))) if !about_us => SmtpFault::RecipientBusy,
        (5, _, Some((1, 1..=4 | 6 | 10) | (2, 1))) if !about_us => SmtpFault::HardBounce,
        // Treat 5.2.2 (mailbox full) as a bounce only after RCPT TO. After DATA, Microsoft 365 also
        // uses it for the sender's own mailbox.
        (5, SmtpStep::Recipient, Some((2, 2 | 3))) => SmtpFault::SoftBounce,
        (5, SmtpStep::Data, Some((6, _) | (3, 4) | (2, 3))) => SmtpFault::Message,
        (5, SmtpStep::Data, None) if code == 552 && !mentions(&["quota", "daily", "rate"]) => {
            SmtpFault::Message
        }
        // Amazon SES does not say which address is malformed, so fail the message without blaming
        // the recipient.
        (5, _, None) if code == 554 && mentions(&MALFORMED_ADDRESS_PHRASES) => SmtpFault::Message,
        // These statuses add nothing to the reply code, so classify the reply by its wording.
        (5, SmtpStep::Recipient, None | Some((0 | 5, _) | (1, 0))) if !about_us => {
            let unknown =
                ["unknown user", "user unknown", "no such", "not exist", "unknown recipient"];
            let policy = [
                "relay",
                "rcpthosts",
                "denied",
                "permitted",
                "allowed",
                "authoriz",
                "polic",
                "spam",
                "block",
                "blacklist",
                "quota",
                "limit",
                "too many",
                "tls",
                "verified",
                "account",
            ];
            match code {
                550..=554 if mentions(&unknown) => SmtpFault::HardBounce,
                552 if mentions(&["mailbox", "storage"]) => SmtpFault::SoftBounce,
                501 | 550 | 551 | 553 | 556 if !mentions(&policy) => SmtpFault::HardBounce,
                _ => SmtpFault::Relay,
            }
        }
        _ => SmtpFault::Relay,
    }
}

/// Whether a refusal may be about the amount of email, so that waiting could end it.
pub(crate) fn mentions_quota(reply: &str) -> bool {
    let reply = reply.to_lowercase();
    let phrases = [
        "5.4.5",
        "quota",
        "limit",
        "exceed",
        "too many",
        "daily",
        "per day",
        "credit",
        "allowance",
    ];
    phrases.iter().any(|phrase| reply.contains(phrase))
}

/// The subject and detail of the enhanced status code. It normally comes first, but qmail appends
/// it as `(#5.1.1)`.
fn enhanced_status(text: &str) -> Option<(u16, u16)> {
    let parse = |word: &str| {
        let mut parts = word.trim_matches(|c: char| !c.is_ascii_digit()).split('.');
        let class = parts.next()?;
        let subject = parts.next()?;
        let detail = parts.next()?;
        let is_status = ["4", "5"].contains(&class) && parts.next().is_none();
        is_status.then_some((subject.parse().ok()?, detail.parse().ok()?))
    };
    let mut words = text.split_whitespace();
    words.next().and_then(parse).or_else(|| words.filter(|word| word.contains('#')).find_map(parse))
}

/// The reply code and the enhanced status code that a reply starts with, such as `550 5.7.1`. The
/// rest of a reply can quote the email.
pub fn leading_status_codes(reply: &str) -> String {
    let is_number =
        |part: &str| (1..=3).contains(&part.len()) && part.bytes().all(|b| b.is_ascii_digit());
    let is_reply_code = |word: &&str| word.len() == 3 && is_number(word);
    let is_status = |word: &&str| word.split('.').count() == 3 && word.split('.').all(is_number);

    // A bounce's diagnostic code starts with `smtp;`.
    let words = reply.split([' ', ';', '-']).filter(|word| !word.is_empty());
    let mut words = words.skip_while(|word| word.eq_ignore_ascii_case("smtp")).peekable();
    let codes = [words.next_if(is_reply_code), words.next_if(is_status)];
    Vec::from_iter(codes.into_iter().flatten()).join(" ")
}

/// Like [`leading_status_codes`], but also finds a status that qmail has appended.
pub(crate) fn status_codes(reply: &str) -> String {
    let leading = leading_status_codes(reply);
    match reply.strip_prefix(&leading).filter(|_| leading.len() == 3).and_then(enhanced_status) {
        Some((subject, detail)) => format!("{leading} {}.{subject}.{detail}", &leading[..1]),
        None => leading,
    }
}

/// Classifies a past SMTP rejection from the error text stored in history. Returns `None` unless
/// the relay rejected the recipient or the message.
fn classify_stored_error(error: &str, recipient: &str) -> Option<SmtpFault> {
    let refusal = RelayRefusal::parse(error)?;
    let step = if refusal.of_recipient { SmtpStep::Recipient } else { SmtpStep::Data };
    Some(classify(step, refusal.code, refusal.reply, recipient))
}

/// Whether an email that failed with this error bounced, as opposed to failing because of the relay
/// or the message itself.
pub(crate) fn is_bounce(action: &Action, error: &str) -> bool {
    email_recipient(action).is_none_or(|to| {
        let fault = classify_stored_error(error, &to);
        matches!(fault, Some(SmtpFault::HardBounce | SmtpFault::SoftBounce))
    })
}

#[cfg(test)]
mod tests {
    use super::SmtpFault::*;
    use super::SmtpStep::*;
    use super::{classify, mentions_quota};

    #[test]
    fn a_quota_is_told_from_a_policy() {
        for (reply, expected) in [
            ("550 5.4.5 Daily user sending limit exceeded", true),
            ("554 5.2.0 SubmissionQuotaExceededException", true),
            ("451 Maximum credits exceeded", true),
            ("554 5.7.1 Recipient address rejected: Access denied", false),
            ("554 Message rejected: Email address is not verified", false),
        ] {
            assert_eq!(mentions_quota(reply), expected, "{reply}");
        }
    }

    #[test]
    fn only_a_refusal_of_the_recipient_is_a_bounce() {
        for (step, reply, expected) in [
            (Recipient, "550 5.1.1 no such user", HardBounce),
            (Recipient, "501 5.1.3 Bad recipient address syntax", HardBounce),
            (
                Recipient,
                "550 5.1.1 <sender@example.org>: User unknown in relay recipient table",
                HardBounce,
            ),
            (Recipient, "550 5.2.1 mailbox disabled", HardBounce),
            (Recipient, "556 5.1.10 the domain accepts no mail", HardBounce),
            (Recipient, "550 nobody of that name", HardBounce),
            (Recipient, "550 5.5.0 mailbox unavailable", HardBounce),
            (Recipient, "550 no mailbox here (#5.1.1)", HardBounce),
            (Data, "550 5.1.1 no such user", HardBounce),
            (Recipient, "552 5.2.2 mailbox full", SoftBounce),
            (Recipient, "552 mailbox full", SoftBounce),
            (Recipient, "450 4.2.0 greylisted", RecipientBusy),
            (Recipient, "451 try later", RecipientBusy),
            (Recipient, "554 5.7.1 Relay access denied", Relay),
            (Recipient, "454 4.7.1 Relay access denied", Relay),
            (Recipient, "550 relay not permitted", Relay),
            (Recipient, "553 that domain is not in my list of rcpthosts (#5.7.1)", Relay),
            (
                Recipient,
                "550 5.1.0 <shop@example.org>: Sender address rejected: User unknown",
                Relay,
            ),
            (Recipient, "553 5.1.8 unknown domain", Relay),
            (Recipient, "550 5.4.5 daily quota exceeded", Relay),
            (Recipient, "550 daily limit reached", Relay),
            (Recipient, "550 client 5.1.1.9 is blocked", Relay),
            (Recipient, "530 log in first", Relay),
            (Recipient, "554 transaction failed", Relay),
            (Data, "554 Transaction failed: Illegal address", Message),
            (Data, "554 5.2.0 SubmissionQuotaExceededException", Relay),
            (Data, "554 5.2.2 mailbox full", Relay),
            (Data, "550 rejected", Relay),
            (Data, "451 4.3.0 try again later", Relay),
            (Data, "552 5.3.4 message too big", Message),
            (Data, "554 5.6.0 malformed content", Message),
            (Data, "421 4.3.2 shutting down", RelayDown),
            (Sender, "550 5.1.1 no such user", RelayDown),
            (Sender, "553 5.7.1 not verified", RelayDown),
            (Data, "454 Throttling failure: Maximum sending rate exceeded", Throttled),
            (Sender, "450 4.7.1 too much mail from 10.0.0.1", Throttled),
            (Recipient, "451 Ratelimit exceeded", Throttled),
            (Recipient, "454 try later", Throttled),
            (Handshake, "421 too many connections", Throttled),
            (Sender, "452 too many messages in this session", RelayDown),
            (Recipient, "450 4.2.1 receiving mail too quickly", RecipientBusy),
            (Data, "451 4.3.0 cannot generate an ID", Relay),
            (Handshake, "554 no service here", RelayDown),
        ] {
            let (code, text) = reply.split_once(' ').unwrap();
            let fault = classify(step, code.parse().unwrap(), text, "Sender@example.org");
            assert_eq!(fault, expected, "{step:?}: {reply}");
        }
    }
}
