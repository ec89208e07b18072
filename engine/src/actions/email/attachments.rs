//! Fetches an email's files for one attempt, before it queues for the relay. If any file fails, the
//! attempt fails, so the email is never sent without it.

mod budget;
mod content_encoding;
mod content_type;
mod download;

pub use budget::AttachmentBudget;

use crate::actions::attempt::{ActionContext, Attempt, retry_or_give_up};
use crate::actions::backoff::Backoff;
use crate::actions::gate;
use crate::actions::restrictions::check_attachment_host;
use budget::Reservation;
use download::{Download, FetchError};
use lettre::message::SinglePart;
use lettre::message::header::{ContentDisposition, ContentTransferEncoding};
use sojourn_journey::executions::decide::AttemptResult;
use sojourn_journey::executions::event::Action;
use sojourn_journey::language::email_extras::{
    Attachment, AttachmentSource, EXTRAS_KEY, EmailExtras,
};
use sojourn_proto::v1::{AttachedFile, Endpoint};
use std::time::Duration;
use url::Url;

/// The most bytes that one email's files may have together, before they are encoded.
const MAX_BYTES_PER_EMAIL: usize = 10 << 20;
/// The longest that fetching one file may take, including its redirects.
const FETCH_TIMEOUT: Duration = Duration::from_secs(30);

/// A file that is ready to be sent.
#[derive(Clone)]
pub(super) struct FetchedFile {
    pub summary: AttachedFile,
    pub part: SinglePart,
}

/// Whether an action is an email with attachments.
pub(in crate::actions) fn has_attachments(action: &Action) -> bool {
    let marker = EXTRAS_KEY.as_bytes();
    // The scheduler asks about every email, and few have extras, so avoid parsing the others.
    action.body.windows(marker.len()).any(|bytes| bytes == marker)
        && EmailExtras::read(&action.fields()).is_ok_and(|extras| !extras.attachments.is_empty())
}

/// Fetches every file. Keep the reservation until the files have been sent and dropped.
///
/// # Errors
/// The result to record instead of sending.
pub(super) async fn fetch_all(
    context: &ActionContext,
    attempt: &Attempt,
    attachments: &[Attachment],
) -> Result<(Vec<FetchedFile>, Reservation), AttemptResult> {
    let workspace = &*attempt.customer.workspace;
    let mut reservation =
        context.attachment_budget.reserve_maximum(workspace, attempt.priority).await;
    // A message that would be skipped must neither call anyone nor fail because of its file.
    gate::confirm_admission(context, attempt).await?;

    let mut files = Vec::new();
    let mut total = 0;
    for (index, attachment) in attachments.iter().enumerate() {
        let fetched = if context.is_sandbox(workspace) {
            simulate(context, workspace, attachment)
        } else {
            fetch(context, attempt, index, attachment, MAX_BYTES_PER_EMAIL - total).await
        };
        let download = fetched.map_err(|error| failed_attempt(attempt, attachment, &error))?;
        total += download.bytes.len();
        files.push(encode(&attachment.name, download));
    }

    reservation.shrink_to(total);
    Ok((files, reservation))
}

async fn fetch(
    context: &ActionContext,
    attempt: &Attempt,
    index: usize,
    attachment: &Attachment,
    max_bytes: usize,
) -> Result<Download, FetchError> {
    let fetching = download::fetch(context, attempt, index, &attachment.source, max_bytes);
    let mut download = tokio::time::timeout(FETCH_TIMEOUT, fetching).await.map_err(|_| {
        FetchError::temporary(format!("it did not arrive within {} s", FETCH_TIMEOUT.as_secs()))
    })??;
    content_encoding::decode(&attachment.name, &mut download, max_bytes)?;
    content_type::check_content(&attachment.name, &download).map_err(FetchError::needs_fixing)?;
    Ok(download)
}

/// A sandbox makes no requests, so it checks the source and attaches an empty file.
fn simulate(
    context: &ActionContext,
    workspace: &str,
    attachment: &Attachment,
) -> Result<Download, FetchError> {
    match &attachment.source {
        AttachmentSource::Url(url) => {
            check_listed(context, workspace, &download::parse_url(url)?)?;
        }
        AttachmentSource::Operation { endpoint, .. } => {
            if context.endpoints.limiter(workspace, endpoint).is_none() {
                return Err(download::missing_endpoint(endpoint));
            }
        }
    }
    Ok(Download::default())
}

fn check_listed(context: &ActionContext, workspace: &str, url: &Url) -> Result<(), FetchError> {
    let catalog = context.endpoints.catalog_state();
    let hosts = catalog.workspaces.get(workspace).map(|record| record.attachment_hosts.as_slice());
    check_attachment_host(hosts.unwrap_or_default(), url).map_err(FetchError::needs_fixing)
}

fn failed_attempt(attempt: &Attempt, attachment: &Attachment, error: &FetchError) -> AttemptResult {
    let text = format!("the attachment `{}` cannot be fetched: {}", attachment.name, error.why);
    // A problem that someone has to fix fails within minutes rather than days.
    let backoff = if error.is_temporary {
        Backoff::for_endpoint(&Endpoint::default())
    } else {
        Backoff::new(8, 1_000, 600_000)
    };
    retry_or_give_up(attempt, text, &backoff, Duration::ZERO)
}

fn encode(name: &str, download: Download) -> FetchedFile {
    let (type_name, content_type) = content_type::choose(name, &download.content_type);
    let summary = AttachedFile {
        name: name.to_owned(),
        content_type: type_name,
        size: download.bytes.len() as u64,
    };
    // Any other encoding would change a text file's line endings.
    let part = SinglePart::builder()
        .header(content_type)
        .header(ContentDisposition::attachment(name))
        .header(ContentTransferEncoding::Base64)
        .body(download.bytes);
    FetchedFile { summary, part }
}
