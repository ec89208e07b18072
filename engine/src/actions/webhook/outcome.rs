//! Turns a response into the action's result or failure.

use super::exchange::{self, Exchange, IncompleteBody};
use super::redact::Redactor;
use super::{
    AttemptFailure, busy_failure, classify_response, parse_retry_after, permanent_failure,
    status_line, unavailable_failure, unsent_failure,
};
use crate::actions::attempt::{ActionContext, Attempt};
use crate::actions::backoff::DEFAULT_RETRY_PERIOD;
use crate::actions::breaker::EndpointHealth;
use crate::clock;
use crate::limits::{MAX_EVALUATED_RESPONSE_BYTES, MAX_WEBHOOK_ANSWER_BYTES};
use crate::messages::provider_id;
use http::header::{CONTENT_TYPE, LOCATION, RETRY_AFTER, SET_COOKIE};
use http::{HeaderMap, StatusCode};
use sojourn_journey::customers::plan::Catalog;
use sojourn_journey::data::value::Value;
use sojourn_journey::executions::decide::AttemptResult;
use sojourn_journey::language::endpoint::{Call, Response, ResponseVerdict};
use sojourn_journey::limits::{MAX_FACT_BYTES, MAX_VALUE_DEPTH};
use sojourn_proto::v1::{Suppression, SuppressionReason};
use std::time::Duration;

/// The timeout for each chunk of a response body that neither a success rule nor the journey needs.
const OPTIONAL_BODY_TIMEOUT: Duration = Duration::from_secs(2);

/// Whether the journey has an expression that reads this action's result.
fn is_result_read(attempt: &Attempt) -> bool {
    let is_read = || {
        let name = attempt.action.awaited.as_ref()?;
        let view = attempt.shard.as_ref()?.view();
        let execution = attempt.snapshot()?.execution;
        let space = view.workspace(&attempt.customer.workspace)?;
        let compiled = space.version(&execution.journey, execution.version)?;
        Some(compiled.results.contains(name))
    };
    // If the execution is unavailable, assume that the result is read.
    attempt.action.awaited.is_some() && is_read().unwrap_or(true)
}

/// Interprets a response. Without a definition, any 2xx succeeds, anything else is retried, and 410
/// disables the endpoint.
pub(super) async fn interpret(
    context: &ActionContext,
    exchange: &Exchange<'_>,
    attempt: &Attempt,
    call: &Call<'_>,
    mut response: reqwest::Response,
) -> Result<AttemptResult, AttemptFailure> {
    let status = response.status();
    let redactor = &exchange.redactor;
    let detail = status.as_u16().to_string();
    let is_awaited = attempt.action.awaited.is_some();
    // A message that nothing awaits still has a result, which takes its ID to the message record.
    let needs_id = !is_awaited && call.recipient().is_some() && attempt.shard.is_some();
    if status.is_success() && !is_awaited && !call.has_success_rule() {
        if !needs_id {
            return Ok(AttemptResult::Done { detail });
        }
        let (bytes, _) =
            exchange::read_body(response, MAX_WEBHOOK_ANSWER_BYTES, OPTIONAL_BODY_TIMEOUT).await;
        let body = Value::from_json(&bytes).unwrap_or(Value::Null);
        return Ok(success_with_provider_id(detail, &redactor.mask_value(body)));
    }

    let who = match call.operation {
        Some(operation) => format!("operation `{}`: {}", operation.name, exchange.origin),
        None => exchange.origin.clone(),
    };
    let is_read = is_result_read(attempt);
    let is_needed = status.is_success() && (is_read || call.has_success_rule());
    let headers = std::mem::take(response.headers_mut());
    let (bytes, incomplete) = if is_needed {
        exchange::read_body(response, MAX_EVALUATED_RESPONSE_BYTES, exchange.sender.timeout()).await
    } else {
        exchange::read_body(response, MAX_WEBHOOK_ANSWER_BYTES, OPTIONAL_BODY_TIMEOUT).await
    };
    match incomplete.filter(|_| is_needed) {
        Some(IncompleteBody::Interrupted) => {
            return Err(unavailable_failure(format!("{who} did not finish its response")));
        }
        Some(IncompleteBody::TooLarge) => {
            let error = format!(
                "{who} answered {status} with more than {MAX_EVALUATED_RESPONSE_BYTES} bytes, which is too large to evaluate; \
                 the request may have taken effect"
            );
            return Err(permanent_failure(error, EndpointHealth::Declined));
        }
        None => {}
    }

    let header = |name| headers.get(name).map(|v| String::from_utf8_lossy(v.as_bytes()));
    let text = String::from_utf8_lossy(&bytes);
    let mut unreadable = incomplete.map(|_| "the response was not read in full".to_owned());
    let body = match Value::from_json(&bytes) {
        Ok(body) => body,
        Err(_) if text.trim().is_empty() => Value::Null,
        Err(why) => {
            if header(CONTENT_TYPE).is_some_and(|kind| kind.contains("json")) {
                unreadable = Some(format!("the response cannot be read as JSON: {why}"));
            }
            Value::String(text.to_string())
        }
    };
    let response = Response {
        status: status.as_u16(),
        headers: redacted_headers(&headers, redactor),
        body: redactor.mask_value(body),
    };
    let verdict = call.classify_response(&response);

    if let ResponseVerdict::Retry(why) | ResponseVerdict::Failed(why) = &verdict
        && let Some(address) = call.opted_out_recipient(&response)
    {
        let status = status_line(status);
        let why = redactor.quote(why);
        let error = format!("{who} answered {status}: {why}");
        return Err(suppress_opted_out_recipient(context, attempt, address, &error).await);
    }

    let has_definition = exchange.sender.has_definition();
    let (why, is_retried) = match verdict {
        ResponseVerdict::Done(_) if needs_id => {
            return Ok(success_with_provider_id(detail, &response.body));
        }
        ResponseVerdict::Done(result) => {
            return match unreadable.map_or(result, Err).and_then(check_storable) {
                Ok(result) if is_awaited && result != Value::Null => {
                    Ok(AttemptResult::Completed { detail, result })
                }
                // Fail the action, because conditions on a missing result would send the customer
                // down the wrong branch.
                Err(why) if is_read => {
                    let why = redactor.quote(&why);
                    let error =
                        format!("{who} accepted the request, but its result cannot be used: {why}");
                    Err(permanent_failure(error, EndpointHealth::Done))
                }
                Ok(_) | Err(_) => Ok(AttemptResult::Done { detail }),
            };
        }
        _ if !has_definition => (text.to_string(), true),
        ResponseVerdict::Retry(why) => (why, true),
        ResponseVerdict::Failed(why) => (why, false),
    };

    let explanation = match (header(LOCATION), redactor.quote(&why)) {
        (Some(to), _) if status.is_redirection() => format!(
            " to {}: redirects are not followed, so use that address instead",
            redactor.quote(&to)
        ),
        (_, quoted) if quoted.is_empty() => quoted,
        (_, quoted) => format!(": {quoted}"),
    };
    let rest = header(RETRY_AFTER)
        .map_or(Duration::ZERO, |v| parse_retry_after(&v, clock::wall()))
        .max(call.retry_after(&response))
        .min(DEFAULT_RETRY_PERIOD);
    let error = format!("{who} answered {}{explanation}", status_line(status));
    let failed = classify_response(&who, status, &explanation, rest);

    Err(match status {
        _ if !has_definition => failed,
        _ if !is_retried => permanent_failure(error, EndpointHealth::Declined),
        _ if call.is_busy(&response) => busy_failure(error, rest),
        // Every call will fail until the credentials are fixed.
        StatusCode::UNAUTHORIZED => unavailable_failure(failed.error),
        // From an API, 410 means that one record is gone, so the endpoint stays enabled.
        StatusCode::GONE => AttemptFailure { health: EndpointHealth::Declined, ..failed },
        _ => failed,
    })
}

fn success_with_provider_id(detail: String, body: &Value) -> AttemptResult {
    match provider_id::id_only_result_from_response(body) {
        Some(result) => AttemptResult::Completed { detail, result },
        None => AttemptResult::Done { detail },
    }
}

/// Suppresses a recipient who has opted out at the provider. If that fails, the action is retried,
/// so the opt-out is not lost.
async fn suppress_opted_out_recipient(
    context: &ActionContext,
    attempt: &Attempt,
    address: String,
    error: &str,
) -> AttemptFailure {
    let entry = opt_out_suppression(&attempt.action.to, address);
    let workspace = &attempt.customer.workspace;
    let seen = EndpointHealth::Declined;
    match context.authority.suppress(workspace, entry).await {
        Ok(()) => permanent_failure(format!("{error} (the recipient has opted out)"), seen),
        Err(why) => AttemptFailure {
            health: seen,
            ..unsent_failure(format!("{error} (cannot record the opt-out yet: {why})"))
        },
    }
}

/// Builds the suppression list entry for an opt-out that an endpoint has reported.
pub(super) fn opt_out_suppression(endpoint: &str, address: String) -> Suppression {
    Suppression {
        address,
        reason: SuppressionReason::Unsubscribed.into(),
        note: format!("reported by endpoint {endpoint}"),
        ..Suppression::default()
    }
}

pub(super) fn redacted_headers(headers: &HeaderMap, redactor: &Redactor) -> Value {
    let entries = headers.iter().filter(|(name, _)| **name != SET_COOKIE).map(|(name, value)| {
        let value = String::from_utf8_lossy(value.as_bytes()).into_owned();
        (name.as_str().to_owned(), Value::String(value))
    });
    redactor.mask_value(Value::Map(entries.collect()))
}

pub(super) fn check_storable(result: Value) -> Result<Value, String> {
    if result.size() > MAX_FACT_BYTES || result.depth() > MAX_VALUE_DEPTH {
        return Err(format!(
            "it exceeds {MAX_FACT_BYTES} bytes or {MAX_VALUE_DEPTH} levels; select a part of it with `result` in the endpoint's definition"
        ));
    }
    Ok(result)
}
