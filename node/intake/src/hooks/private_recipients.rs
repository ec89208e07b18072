//! Withholds what email providers report about someone who was recently sent private data.
//!
//! A bounce can quote the email, and a provider's own click tracking reports its links. Such an
//! event need not say which email it is about, so all events about the address lose their URLs and
//! free text. The addresses are read from the executions of the transactional journeys, so every
//! node finds them, also after a restart.

use parking_lot::Mutex;
use serde_json::Value as Json;
use sojourn_engine::catalog::address::normalize;
use sojourn_engine::clock;
use sojourn_engine::messages::leading_status_codes;
use sojourn_formats::hook::{Item, Items, SkipReason};
use sojourn_journey::customers::contact::reader::strip_display_name;
use sojourn_journey::customers::transactional::PRIVATE_RECIPIENT_VARIABLE;
use sojourn_journey::data::time::Span;
use sojourn_node_journeys::executions::list;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::v1;
use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;
use tonic::Status;
use xxhash_rust::xxh3::xxh3_64;

/// An email can wait here for a day, and providers then try to deliver it for three.
const WITHHOLDING_PERIOD: Span = Span::from_seconds(4 * 86_400);
/// How long after its start an execution may first be listed.
const COMMIT_MARGIN: Span = Span::from_seconds(30);
/// How long a request waits for the addresses. Senders give up after about five seconds.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(2);
/// Listing reads every shard's index, so it rests for this many times as long as it took.
const REST_FACTOR: u32 = 3;
const MAX_REST: Duration = Duration::from_millis(500);
const PAGE_SIZE: u32 = 500;
/// A longer word may be an encoded copy of the email.
const MAX_KEPT_WORD_BYTES: usize = 128;
pub(super) const WITHHELD: &str = "[withheld]";

/// This node's copy of the recent recipients of private data, by workspace.
#[derive(Default)]
pub struct PrivateRecipients(Mutex<HashMap<String, Arc<tokio::sync::Mutex<RecentRecipients>>>>);

#[derive(Default)]
struct RecentRecipients {
    /// When each was last sent private data, by the hash of their address.
    requested_at: HashMap<u64, i64>,
    /// The executions that started before this time have all been read.
    read_until: i64,
    /// When the last complete reading began, and when the next one may.
    last_reading: Option<(Instant, Instant)>,
}

impl PrivateRecipients {
    /// The recent recipients of private data that a request names, in normalised form. If that
    /// cannot be found out in time, every address counts as one.
    pub(super) async fn named_in(
        &self,
        api: &ApiContext,
        workspace: &str,
        body: &[u8],
    ) -> BTreeSet<String> {
        let journeys = api.catalog.newest_view().workspace_or_empty(workspace).message_journeys();
        if journeys.is_empty() {
            return BTreeSet::new();
        }
        let mut addresses = addresses_in(&String::from_utf8_lossy(body));
        if addresses.is_empty() {
            return addresses;
        }

        let arrived = Instant::now();
        let shared = self.0.lock().entry(workspace.to_owned()).or_default().clone();
        let lookup = async {
            let mut recent = shared.lock().await;
            recent.update(api, workspace, journeys, arrived).await.map(|()| recent)
        };
        if let Ok(Ok(recent)) = tokio::time::timeout(LOOKUP_TIMEOUT, lookup).await {
            addresses.retain(|one| recent.requested_at.contains_key(&xxh3_64(one.as_bytes())));
        }
        addresses
    }

    pub(super) fn erase(&self, workspace: &str) {
        self.0.lock().remove(workspace);
    }
}

impl RecentRecipients {
    /// Reads the newest messages, unless another request has done so since this one `arrived`.
    async fn update(
        &mut self,
        api: &ApiContext,
        workspace: &str,
        journeys: Vec<String>,
        arrived: Instant,
    ) -> Result<(), Status> {
        match self.last_reading {
            Some((began, _)) if began >= arrived => return Ok(()),
            Some((_, next)) => tokio::time::sleep_until(next).await,
            None => {}
        }

        let began = Instant::now();
        let now = clock::wall().0;
        let oldest = now - WITHHOLDING_PERIOD.0;
        let settled = now - COMMIT_MARGIN.0;
        self.requested_at.retain(|_, at| *at >= oldest);

        let from = self.read_until.clamp(oldest, settled);
        let started = vec![v1::TimeRange { from: Some(from), to: None }];
        let mut request = v1::ListExecutionsRequest {
            workspace: workspace.to_owned(),
            filter: Some(v1::ExecutionFilter { journeys, started, ..Default::default() }),
            order: v1::ExecutionOrder::Started.into(),
            page_size: PAGE_SIZE,
            ..Default::default()
        };
        loop {
            let page = Box::pin(list::list(api, request.clone(), &CallContext::internal())).await?;
            for execution in &page.executions {
                if let Some(address) = private_recipient(execution) {
                    let hash = xxh3_64(address.as_bytes());
                    self.requested_at.insert(hash, execution.started_occurred);
                }
                self.read_until = execution.started_occurred.min(settled);
            }
            if page.next_page_token.is_empty() {
                break;
            }
            request.page_token = page.next_page_token;
        }

        self.read_until = settled;
        let rest = (began.elapsed() * REST_FACTOR).min(MAX_REST);
        self.last_reading = Some((began, Instant::now() + rest));
        Ok(())
    }
}

fn private_recipient(execution: &v1::Execution) -> Option<String> {
    match execution.variables.get(PRIVATE_RECIPIENT_VARIABLE)?.kind.as_ref()? {
        v1::value::Kind::String(to) => normalize(strip_display_name(to)).ok(),
        _ => None,
    }
}

/// The email addresses anywhere in a text, which may be JSON inside a string of more JSON.
fn addresses_in(text: &str) -> BTreeSet<String> {
    let is_separator = |c: char| c.is_whitespace() || "\"\\<>()[],;:".contains(c);
    let decoded = decode_unicode_escapes(text);
    let words = decoded.split(is_separator).filter(|word| word.contains('@'));
    words.filter_map(|word| normalize(word).ok()).collect()
}

/// Replaces JSON's Unicode escapes, at any depth of quoting. Some encoders write `<`, `+` and
/// accented letters this way.
fn decode_unicode_escapes(text: &str) -> String {
    let mut pieces = text.split("\\u");
    let mut decoded = pieces.next().unwrap_or_default().to_owned();
    for piece in pieces {
        let escape = piece.split_at_checked(4).and_then(|(digits, rest)| {
            let code = u32::from_str_radix(digits, 16).ok()?;
            Some((char::from_u32(code)?, rest))
        });
        let (character, rest) = escape.unwrap_or((' ', piece));
        decoded.truncate(decoded.trim_end_matches('\\').len());
        decoded.push(character);
        decoded.push_str(rest);
    }
    decoded
}

/// Removes whatever could quote an email from the events about these `recipients`.
pub(super) fn withhold_quotes(items: &mut Items, recipients: &BTreeSet<String>) {
    if recipients.is_empty() {
        return;
    }
    for item in items.items.iter_mut().filter(|item| may_concern(item, recipients)) {
        WITHHELD.clone_into(&mut item.excerpt);
        for opt_out in &mut item.opt_outs {
            opt_out.note = leading_status_codes(&opt_out.note);
        }
        match &mut item.event {
            Ok(event) => {
                event.notes.clear();
                if let Ok(mut data) = serde_json::from_slice::<Json>(&event.signal.data) {
                    withhold_free_text(&mut data);
                    event.signal.data = data.to_string().into();
                }
            }
            Err(SkipReason::Invalid(why)) => {
                "invalid; the details are withheld, because they could quote private data"
                    .clone_into(why);
            }
            Err(SkipReason::Ignored(_) | SkipReason::Erased(_) | SkipReason::NoCustomer(_)) => {}
        }
    }
}

/// An event that has no signal may be about anyone.
fn may_concern(item: &Item, recipients: &BTreeSet<String>) -> bool {
    let Ok(event) = &item.event else { return true };
    let identifiers = event.signal.identifiers.iter().map(|identifier| &identifier.value);
    let reported = item.opt_outs.iter().filter_map(|opt_out| opt_out.address.as_ref());
    identifiers.chain(reported).any(|one| normalize(one).is_ok_and(|one| recipients.contains(&one)))
}

/// Keeps single words, such as statuses, IDs and times, and the subject, which has no private data.
fn withhold_free_text(value: &mut Json) {
    match value {
        Json::String(text) => {
            let is_word = text.len() <= MAX_KEPT_WORD_BYTES
                && !text.contains(|c: char| c.is_whitespace() || "/%".contains(c));
            if !is_word {
                *text = format!("{} {WITHHELD}", leading_status_codes(text)).trim().to_owned();
            }
        }
        Json::Array(items) => items.iter_mut().for_each(withhold_free_text),
        Json::Object(fields) => {
            let others = fields.iter_mut().filter(|(key, _)| !key.eq_ignore_ascii_case("subject"));
            others.for_each(|(_, value)| withhold_free_text(value));
        }
        Json::Null | Json::Bool(_) | Json::Number(_) => {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_is_found_however_its_json_is_escaped() {
        for (body, address) in [
            (r#"{"to":"Ann <Ann@example.org>"}"#, "ann@example.org"),
            (r#"{"to":"Ann \u003cann@example.org\u003e"}"#, "ann@example.org"),
            (r#"{"to":"ann\u002Bshop@example.org"}"#, "ann+shop@example.org"),
            (r#"{"Message":"{\"to\":\"o\\u0027neil@example.org\"}"}"#, "o'neil@example.org"),
            (r#"{"to":"ann@b\u00fccher.example"}"#, "ann@xn--bcher-kva.example"),
        ] {
            assert_eq!(Vec::from_iter(addresses_in(body)), [address], "{body}");
        }
    }
}
