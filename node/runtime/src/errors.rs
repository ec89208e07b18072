//! API errors: gRPC codes with rich details and actionable messages.

use sojourn_cluster::NodeId;
use sojourn_engine::catalog::ChangeError;
use sojourn_engine::convert::signal::Violation;
use sojourn_engine::request::Reply;
use sojourn_proto::node_names::NodeNames;
use sojourn_proto::v1;
use std::collections::HashMap;
use std::time::Duration;
use tonic::{Code, Status};
use tonic_types::{ErrorDetails, StatusExt};

/// The domain of our error reasons.
const ERROR_DOMAIN: &str = "sojourn";
const CREDENTIAL_KEY: &str = "credential";

/// The error reason when a request was not processed because this node does not own the shard.
pub const NOT_OWNER: &str = "not_owner";
/// The suggested retry delay for that error.
const NOT_OWNER_RETRY_DELAY: Duration = Duration::from_millis(100);

/// The maximum size of an error's trailers. By default, grpc-java and gRPC core (Python, Ruby, PHP)
/// accept 8,192 bytes of headers, counting 32 extra for each. The remainder is left for other
/// headers.
const MAX_TRAILER_BYTES: usize = 7 << 10;
/// The maximum encoded size of a message about invalid fields. It is sent twice, because the
/// details repeat it.
const MAX_INVALID_MESSAGE_BYTES: usize = 1_536;
/// The maximum size of the field violations in an error's details.
const MAX_VIOLATION_BYTES: usize = 2_800;
/// The maximum size of one text in an error.
const MAX_TEXT_BYTES: usize = 1 << 10;

/// Reports as many invalid fields as fit, and the number left out.
pub fn invalid_fields(violations: &[Violation]) -> Status {
    let mut details = ErrorDetails::new();
    let mut text = String::new();
    let mut bytes = 0;
    for (i, v) in violations.iter().enumerate() {
        let field = shorten(&v.field, MAX_TEXT_BYTES / 4);
        let description = shorten(&v.description, MAX_TEXT_BYTES);
        // Allow for each violation's encoding overhead.
        bytes += field.len() + description.len() + 12;
        if i > 0 && bytes > MAX_VIOLATION_BYTES {
            let more = format!("and {} more", violations.len() - i);
            details.add_bad_request_violation("", &more);
            text.push_str("; ");
            text.push_str(&more);
            break;
        }
        let separator = if i == 0 { "" } else { "; " };
        let next = format!("{separator}{field}: {description}");
        if i == 0
            || percent_encoded_len(&text) + percent_encoded_len(&next) < MAX_INVALID_MESSAGE_BYTES
        {
            text.push_str(&next);
        }
        details.add_bad_request_violation(field, description);
    }
    truncated_status(Code::InvalidArgument, &text, details)
}

/// Builds a status, truncating its message to fit in the trailers.
fn truncated_status(code: Code, text: &str, details: ErrorDetails) -> Status {
    let mut most = 2 * MAX_TEXT_BYTES;
    loop {
        let status = Status::with_error_details(code, shorten(text, most), details.clone());
        if most < 64 || trailer_bytes(&status) <= MAX_TRAILER_BYTES {
            return status;
        }
        most /= 2;
    }
}

/// The size of a status in the trailers, where its details are base64-encoded.
fn trailer_bytes(status: &Status) -> usize {
    percent_encoded_len(status.message()) + status.details().len().div_ceil(3) * 4
}

/// Bytes of a text once it is percent-encoded.
fn percent_encoded_len(text: &str) -> usize {
    let plain = |b: u8| b.is_ascii_graphic() && !b"\"#%<>`?{}".contains(&b);
    text.bytes().map(|b| if plain(b) { 1 } else { 3 }).sum()
}

pub(crate) fn shorten(text: &str, most: usize) -> String {
    if text.len() <= most {
        return text.to_owned();
    }
    format!("{}…", &text[..text.floor_char_boundary(most)])
}

/// Reports one invalid field.
pub fn invalid_field(field: &str, description: impl Into<String>) -> Status {
    invalid_fields(&[Violation { field: field.into(), description: description.into() }])
}

/// Reports one invalid field, with a reason and metadata from which a program can offer a remedy.
pub fn invalid_field_with_reason(
    field: &str,
    text: &str,
    reason: &str,
    metadata: HashMap<String, String>,
) -> Status {
    let mut details = ErrorDetails::with_error_info(reason, ERROR_DOMAIN, metadata);
    details.add_bad_request_violation(field, shorten(text, MAX_TEXT_BYTES));
    truncated_status(Code::InvalidArgument, &format!("{field}: {text}"), details)
}

/// An error with a machine-readable reason.
pub fn with_reason(code: Code, reason: &str, text: impl Into<String>) -> Status {
    let details = ErrorDetails::with_error_info(reason, ERROR_DOMAIN, HashMap::new());
    truncated_status(code, &text.into(), details)
}

/// Asks the caller to repeat a request whose work continues. `progress` becomes its metadata.
pub fn still_preparing_status(text: &str, progress: &[(&str, String)]) -> Status {
    let entries = progress.iter().map(|(key, value)| ((*key).to_owned(), value.clone()));
    let metadata: HashMap<String, String> = entries.collect();
    let reason = sojourn_proto::rpc::PREPARING_REASON;
    let details = ErrorDetails::with_error_info(reason, ERROR_DOMAIN, metadata);
    truncated_status(Code::Unavailable, text, details)
}

/// Whether an error says that the request's work continues.
pub fn is_preparing(status: &Status) -> bool {
    reason(status).as_deref() == Some(sojourn_proto::rpc::PREPARING_REASON)
}

/// Rejects a token, and gives its public ID, if any, for the audit trail.
pub(crate) fn unauthenticated(reason: &str, text: &str, credential: Option<String>) -> Status {
    let metadata: HashMap<_, _> =
        credential.into_iter().map(|id| (CREDENTIAL_KEY.to_owned(), id)).collect();
    let details = ErrorDetails::with_error_info(reason, ERROR_DOMAIN, metadata);
    truncated_status(Code::Unauthenticated, text, details)
}

/// The public ID of the token that an error rejects.
pub(crate) fn rejected_credential_id(status: &Status) -> Option<String> {
    status.get_details_error_info()?.metadata.remove(CREDENTIAL_KEY)
}

/// Reports that a field names something that does not exist, so that programs can tell this from an
/// empty result.
pub fn unknown_name(field: &str, text: &str) -> Status {
    let mut details = ErrorDetails::with_error_info("not_found", ERROR_DOMAIN, HashMap::new());
    details.add_bad_request_violation(field, shorten(text, MAX_TEXT_BYTES));
    truncated_status(Code::NotFound, text, details)
}

/// Reports overload or an exhausted resource.
pub fn overloaded(cause: &str, retry_after: Duration) -> Status {
    let mut details = ErrorDetails::with_error_info(cause, ERROR_DOMAIN, HashMap::new());
    details.set_retry_info(Some(retry_after));
    let text = match cause {
        "merging" => "the customer is being merged with another, or a shard that the merge needs is unavailable; try again".to_owned(),
        "overloaded_disk" => "overloaded: disk: free space is below limits.disk_free_min; free some space, or enlarge the disk".to_owned(),
        "suspended" => "the cluster was restored and is suspended until you run `sojourn cluster begin-restored`".to_owned(),
        "overloaded_workspace" => "overloaded: workspace: its quota of signals per second is reached; try again after the retry delay, or ask an operator to raise the quota".to_owned(),
        "overloaded_trials" => "overloaded: trials: too many journey tests, replays or endpoint trials are running on this node; try again".to_owned(),
        "overloaded_downloads" => "overloaded: downloads: this node is already serving as many exports as it can; try again when one has finished".to_owned(),
        "login_throttled" => "too many failed login attempts".to_owned(),
        "overloaded_logins" => "too many logins are in progress; try again".to_owned(),
        "overloaded_watches" => "overloaded: watches: too many are open on this node; close some".to_owned(),
        "overloaded_history" => "overloaded: history: waiting for a checkpoint; try again".to_owned(),
        other => format!("{}: too many inputs are in flight; try again", other.replace('_', ": ")),
    };
    truncated_status(Code::ResourceExhausted, &text, details)
}

/// The owner of a shard or the catalog, as far as this node knows.
#[derive(Clone, Debug, Default)]
pub struct OwnerHint {
    /// The shard; `None`: the catalog.
    pub shard: Option<u16>,
    /// Its owner.
    pub owner: Option<NodeId>,
    /// The owner's address for clients.
    pub address: Option<String>,
    /// The voters that cannot be reached.
    pub away: Vec<NodeId>,
    /// The names of these nodes.
    pub names: NodeNames,
}

/// Reports that nothing was done because this node is not the owner, and names the owner if it is
/// known.
pub fn not_owner(moved: &OwnerHint) -> Status {
    let what = moved.shard.map_or_else(|| "the catalog".to_owned(), |n| format!("shard {n}"));
    let mut metadata = HashMap::new();
    if let Some(shard) = moved.shard {
        metadata.insert("shard".to_owned(), shard.to_string());
    }
    let owner = moved.owner.filter(|owner| !moved.away.contains(owner));
    let text = match (owner, &moved.address) {
        (None, _) if !moved.away.is_empty() => {
            let nodes = moved.names.nodes(&moved.away);
            let are = if moved.away.len() == 1 { "is" } else { "are" };
            format!("{what} has no owner: {nodes} {are} unreachable; nothing was done; try again")
        }
        (Some(owner), address) => {
            metadata.insert("owner".to_owned(), owner.to_string());
            let at = address.as_ref().map_or_else(String::new, |a| format!(", {a}"));
            metadata.extend(address.clone().map(|a| ("address".to_owned(), a)));
            let owner = moved.names.node(owner);
            format!("{what} is owned by {owner}{at}; nothing was done; try again there")
        }
        (None, _) => format!("{what} has no owner at the moment; nothing was done; try again"),
    };
    let mut details = ErrorDetails::with_error_info(NOT_OWNER, ERROR_DOMAIN, metadata);
    details.set_retry_info(Some(NOT_OWNER_RETRY_DELAY));
    truncated_status(Code::Unavailable, &text, details)
}

/// The status of a catalog change that failed or has an unknown outcome.
pub fn catalog_change_status(error: ChangeError) -> Status {
    match error {
        ChangeError::Refused(why) => with_reason(Code::FailedPrecondition, "refused", why),
        // The request is valid, so the caller should retry.
        ChangeError::Busy => with_reason(Code::Unavailable, "busy", ChangeError::Busy.to_string()),
        ChangeError::NotOwner(why) => with_reason(Code::Unavailable, NOT_OWNER, why),
        ChangeError::Unknown(why) => with_reason(Code::DeadlineExceeded, "unknown_outcome", why),
    }
}

/// Whether an error says that nothing was done because the owner is elsewhere.
pub fn is_not_owner(status: &Status) -> bool {
    status.code() == Code::Unavailable && reason(status).as_deref() == Some(NOT_OWNER)
}

/// An error's machine-readable reason.
pub fn reason(status: &Status) -> Option<String> {
    let info = status.get_details_error_info();
    info.filter(|i| i.domain == ERROR_DOMAIN).map(|i| i.reason)
}

/// Reports that a request may or may not have taken effect.
pub fn unknown_outcome(why: &str) -> Status {
    with_reason(
        Code::DeadlineExceeded,
        "unknown_outcome",
        format!("outcome unknown: {why}; sending the same id again is safe"),
    )
}

/// Converts a batch item's error to a gRPC status.
fn item_error_to_status(error: v1::ItemError) -> Status {
    let mut details = ErrorDetails::new();
    if error.violations.is_empty() {
        details.set_error_info(error.cause, ERROR_DOMAIN, HashMap::new());
    }
    for violation in error.violations {
        details.add_bad_request_violation(violation.field, violation.description);
    }
    if let Ok(millis @ 1..) = u64::try_from(error.retry_after_ms) {
        details.set_retry_info(Some(Duration::from_millis(millis)));
    }
    truncated_status(Code::from_i32(error.code), &error.message, details)
}

/// Converts a reply other than a receipt to a gRPC status.
pub fn reply_to_status(reply: Reply) -> Status {
    match reply {
        Reply::Receipt(_) => Status::internal("internal error: a receipt was treated as an error"),
        Reply::Refused(why) => with_reason(Code::FailedPrecondition, "refused", why),
        Reply::NotFound(what) => with_reason(Code::NotFound, "not_found", what),
        Reply::NotOwner => {
            let mut details =
                ErrorDetails::with_error_info(NOT_OWNER, ERROR_DOMAIN, HashMap::new());
            details.set_retry_info(Some(NOT_OWNER_RETRY_DELAY));
            let text = "the shard has no owner at the moment; nothing was done; try again";
            truncated_status(Code::Unavailable, text, details)
        }
        Reply::Unknown(why) => unknown_outcome(&why),
        Reply::Error(error) => item_error_to_status(error),
        Reply::Overloaded { cause, retry_after } => overloaded(cause, retry_after),
        Reply::Internal(why) => with_reason(Code::Internal, "internal", why),
        Reply::Link(_) => reply_to_status(sojourn_engine::linking::MERGE_IN_PROGRESS),
    }
}

/// Converts a reply to a batch item's result.
pub fn to_item_result(reply: Reply) -> v1::ItemResult {
    use v1::item_result::Result as Item;
    let result = match reply {
        Reply::Receipt(receipt) => Item::Receipt(receipt),
        Reply::Error(error) => Item::Error(error),
        Reply::Link(answer) => Item::Error(crate::router::peer::wrap_answer_in_error(answer)),
        other => Item::Error(item_error(&reply_to_status(other))),
    };
    v1::ItemResult { result: Some(result) }
}

/// Converts a gRPC status to a batch item's error.
pub fn item_error(status: &Status) -> v1::ItemError {
    let details = status.get_error_details();
    let retry = details.retry_info().and_then(|r| r.retry_delay);
    v1::ItemError {
        code: status.code() as i32,
        message: status.message().to_owned(),
        cause: details.error_info().map_or_else(|| "field".into(), |i| i.reason.clone()),
        retry_after_ms: retry.map_or(0, |d| i64::try_from(d.as_millis()).unwrap_or(i64::MAX)),
        violations: details
            .bad_request()
            .map(|b| {
                b.field_violations
                    .iter()
                    .map(|v| v1::FieldViolation {
                        field: v.field.clone(),
                        description: v.description.clone(),
                    })
                    .collect()
            })
            .unwrap_or_default(),
    }
}

#[cfg(test)]
mod tests;
