//! Converts a gRPC error to an HTTP status and a JSON body.

use axum::Json;
use axum::http::{HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use serde_json::json;
use sojourn_proto::rpc::PREPARING_REASON;
use tonic::{Code, Status};
use tonic_types::StatusExt;

/// The response for a failed call.
pub fn response(status: &Status) -> Response {
    let (http_status, code) = http_status_and_name(status.code());
    let details = status.get_error_details();
    let violations = details.bad_request().map(|bad| &bad.field_violations);
    let fields: Vec<_> = (violations.into_iter().flatten())
        .map(|violation| json!({ "field": violation.field, "problem": violation.description }))
        .collect();
    let mut body = json!({
        "error": status.message(),
        "code": code,
        "reason": details.error_info().map_or("", |info| info.reason.as_str()),
        "fields": fields,
    });
    if let Some(info) = details.error_info().filter(|info| info.reason == PREPARING_REASON) {
        body["progress"] = json!(info.metadata);
    }

    let mut response = (http_status, Json(body)).into_response();
    let headers = response.headers_mut();
    match status.code() {
        Code::Unauthenticated => {
            headers.insert(header::WWW_AUTHENTICATE, HeaderValue::from_static("Bearer"));
        }
        Code::ResourceExhausted | Code::Unavailable | Code::DeadlineExceeded => {
            let seconds = details
                .retry_info()
                .and_then(|info| info.retry_delay)
                .map_or(0, |d| d.as_secs() + u64::from(d.subsec_nanos() > 0));
            headers.insert(header::RETRY_AFTER, HeaderValue::from(seconds.max(1)));
        }
        _ => {}
    }
    response
}

fn http_status_and_name(code: Code) -> (StatusCode, &'static str) {
    match code {
        Code::InvalidArgument => (StatusCode::BAD_REQUEST, "INVALID_ARGUMENT"),
        Code::OutOfRange => (StatusCode::BAD_REQUEST, "OUT_OF_RANGE"),
        Code::Unauthenticated => (StatusCode::UNAUTHORIZED, "UNAUTHENTICATED"),
        Code::PermissionDenied => (StatusCode::FORBIDDEN, "PERMISSION_DENIED"),
        Code::NotFound => (StatusCode::NOT_FOUND, "NOT_FOUND"),
        Code::AlreadyExists => (StatusCode::CONFLICT, "ALREADY_EXISTS"),
        Code::Aborted => (StatusCode::CONFLICT, "ABORTED"),
        Code::FailedPrecondition => (StatusCode::CONFLICT, "FAILED_PRECONDITION"),
        Code::ResourceExhausted => (StatusCode::TOO_MANY_REQUESTS, "RESOURCE_EXHAUSTED"),
        Code::Unimplemented => (StatusCode::NOT_IMPLEMENTED, "UNIMPLEMENTED"),
        Code::Unavailable => (StatusCode::SERVICE_UNAVAILABLE, "UNAVAILABLE"),
        // A cancelled call may have taken effect too.
        Code::DeadlineExceeded | Code::Cancelled => {
            (StatusCode::GATEWAY_TIMEOUT, "DEADLINE_EXCEEDED")
        }
        Code::DataLoss => (StatusCode::INTERNAL_SERVER_ERROR, "DATA_LOSS"),
        Code::Ok | Code::Unknown | Code::Internal => {
            (StatusCode::INTERNAL_SERVER_ERROR, "INTERNAL")
        }
    }
}
