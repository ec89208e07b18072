//! Handles the limits, such as rate and timeout, that an `endpoint put` command omits.

use crate::exit::CliError;
use crate::show;
use sojourn_proto::v1;
use sojourn_sdk::{Client, Code, Error};

/// Keeps the omitted limits of an integration's endpoint, because its vendor depends on them. For
/// any other endpoint, returns a warning that names the limits that the update resets.
pub(super) async fn keep_omitted_limits_or_warn(
    client: &Client,
    new: &mut v1::Endpoint,
) -> Result<Option<String>, CliError> {
    let endpoints = empty_if_denied(client.endpoints().await)?;
    let Some(old) = endpoints.iter().find(|old| old.name == new.name) else {
        return Ok(None);
    };
    let mut kept = new.clone();
    let flags = copy_omitted_limits(&mut kept, old);
    if flags.is_empty() {
        return Ok(None);
    }
    let integrations = empty_if_denied(client.integrations().await)?;
    if integrations.iter().any(|i| i.outgoing && i.name == new.name) {
        *new = kept;
        return Ok(None);
    }
    Ok(Some(format!(
        "the limits that you left out are back at their defaults; to restore them, repeat the command with {}",
        flags.join(" ")
    )))
}

/// Treats a denied listing as empty. A caller may be allowed to save endpoints but not to list them.
fn empty_if_denied<T>(listed: Result<Vec<T>, Error>) -> Result<Vec<T>, CliError> {
    listed.or_else(|error| match error.code() {
        Code::Denied => Ok(Vec::new()),
        _ => Err(CliError::from_query(error)),
    })
}

/// Copies the limits that only `old` has, and returns the flags that would have set them.
fn copy_omitted_limits(new: &mut v1::Endpoint, old: &v1::Endpoint) -> Vec<String> {
    let time: fn(u32) -> String = show::duration_as_flag;
    let number: fn(u32) -> String = |number| number.to_string();
    #[rustfmt::skip]
    let limits = [
        ("timeout", &mut new.timeout_ms, old.timeout_ms, time),
        ("attempts", &mut new.attempts, old.attempts, number),
        ("backoff-first", &mut new.backoff_first_ms, old.backoff_first_ms, time),
        ("backoff-max", &mut new.backoff_max_ms, old.backoff_max_ms, time),
        ("concurrency", &mut new.concurrency, old.concurrency, number),
        ("breaker-failures", &mut new.breaker_failures, old.breaker_failures, number),
        ("breaker-pause", &mut new.breaker_pause_ms, old.breaker_pause_ms, time),
    ];
    let mut flags = Vec::new();
    for (flag, limit, before, text) in limits {
        if *limit == 0 && before > 0 {
            *limit = before;
            flags.push(format!("--{flag} {}", text(before)));
        }
    }
    if new.rate == 0.0 && old.rate > 0.0 {
        new.rate = old.rate;
        flags.push(format!("--rate {}", old.rate));
    }
    flags
}
