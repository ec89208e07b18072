//! Adds copies, attachments and a calendar invitation to a rendered email.

use super::attachments::FetchedFile;
use super::calendar::{self, Invitation};
use super::compose::message_id;
use crate::actions::attempt::{ActionContext, Attempt};
use crate::clock;
use lettre::message::header::{ContentTransferEncoding, ContentType};
use lettre::message::{Mailbox, SinglePart};
use sojourn_email::address::parse_mailbox;
use sojourn_journey::customers::member_email::Sender;
use sojourn_journey::language::email_extras::{CalendarEntry, EmailExtras};
use sojourn_proto::v1::{Email, SuppressionReason};

/// The MIME parts of a message besides its text and HTML.
#[derive(Default)]
pub(super) struct ExtraParts {
    pub calendar: Option<SinglePart>,
    pub files: Vec<SinglePart>,
    /// Whether to repeat the `Message-ID` in `References`, which replies quote too.
    pub starts_thread: bool,
}

/// Fills in the extras of `email`. Returns their MIME parts, and notes for the timeline.
///
/// # Errors
/// The sender or the recipient is not a valid address.
pub(super) fn add_to_email(
    context: &ActionContext,
    attempt: &Attempt,
    (extras, files): (&EmailExtras, Vec<FetchedFile>),
    email: &mut Email,
) -> Result<(ExtraParts, Vec<String>), String> {
    let mut parts = ExtraParts::default();
    let mut notes = Vec::new();
    for FetchedFile { summary, part } in files {
        notes.push(format!("attached {} ({} bytes)", summary.name, summary.size));
        email.attachments.push(summary);
        parts.files.push(part);
    }
    if extras.has_copies() {
        notes.extend(add_copies(context, &attempt.customer.workspace, extras, email)?);
    }

    if let Some(entry) = &extras.calendar {
        email.calendar = invitation(attempt, entry, email)?.to_icalendar();
        let content_type =
            format!("text/calendar; charset=utf-8; method={}", calendar::method(entry));
        let part = SinglePart::builder()
            .header(ContentType::parse(&content_type).map_err(|error| error.to_string())?)
            .header(ContentTransferEncoding::Base64)
            .body(email.calendar.clone());
        parts.calendar = Some(part);
    }
    Ok((parts, notes))
}

/// Adds each address that can get a copy, once. Returns a note about each that cannot, because a
/// bad copy must not keep the email from its recipient.
fn add_copies(
    context: &ActionContext,
    workspace: &str,
    extras: &EmailExtras,
    email: &mut Email,
) -> Result<Vec<String>, String> {
    let folded = |mailbox: &Mailbox| mailbox.email.to_string().to_lowercase();
    let mut reached = vec![folded(&parse_mailbox("to", &email.to)?)];
    let mut notes = Vec::new();

    let lists = [("cc", &extras.cc, &mut email.cc), ("bcc", &extras.bcc, &mut email.bcc)];
    for (key, wanted, accepted) in lists {
        for address in wanted {
            match check_copy(context, workspace, key, address) {
                Ok(mailbox) if reached.contains(&folded(&mailbox)) => {}
                Ok(mailbox) => {
                    reached.push(folded(&mailbox));
                    accepted.push(mailbox.to_string());
                }
                Err(why) => notes.push(format!("a copy was left out: {why}")),
            }
        }
    }
    Ok(notes)
}

/// Copies are transactional, so an opt-out does not stop one, but a bounce or a block does.
fn check_copy(
    context: &ActionContext,
    workspace: &str,
    key: &str,
    text: &str,
) -> Result<Mailbox, String> {
    let mailbox = parse_mailbox(key, text)?;
    let address = mailbox.email.to_string();
    if !address.is_ascii() {
        return Err(format!("{address} has non-ASCII characters, which not every relay accepts"));
    }

    let catalog = context.endpoints.catalog_state();
    catalog.check_staff_recipient(workspace, &address)?;
    let entries = catalog.suppressions_of(workspace, &address);
    if entries.iter().any(|entry| entry.reason() != SuppressionReason::Unsubscribed) {
        return Err(format!("{address} is on the suppression list"));
    }
    Ok(mailbox)
}

fn invitation<'a>(
    attempt: &Attempt,
    entry: &'a CalendarEntry,
    email: &Email,
) -> Result<Invitation<'a>, String> {
    let visible = std::iter::once(&email.to).chain(&email.cc);

    // Each of a member's emails has an execution of its own, so the entry belongs to the account's.
    let workspace = &*attempt.customer.workspace;
    let sender = attempt.snapshot().and_then(|known| Sender::of_execution(&known.execution));
    let (execution, sequence) = match sender {
        Some(sender) => (sender.execution_id(workspace), sender.action),
        None => (attempt.execution(), attempt.number),
    };

    let identity = format!("{workspace} {execution} {}", entry.id);
    Ok(Invitation {
        entry,
        uid: message_id(&identity),
        // An execution numbers its actions in the order in which it creates them.
        sequence,
        organiser: parse_mailbox("from", &email.from)?,
        attendees: visible.map(|to| parse_mailbox("to", to)).collect::<Result<_, _>>()?,
        now: clock::wall(),
    })
}
