//! Lifts the opt-outs that are older than a person's explicit consent.

use super::OptOutRecorder;
use super::customer::{attribute_true_since, covered_addresses};
use serde_json::json;
use sojourn_engine::catalog::address::hashed_address;
use sojourn_engine::catalog::topics::Subscriber;
use sojourn_engine::record_id::RecordId;
use sojourn_formats::hook::{Consent, Items, OptOut};
use sojourn_journey::customers::contact::consent::{SUBSCRIBED_SIGNAL, UNSUBSCRIBED};
use sojourn_journey::customers::contact::unmatched::PHONE_OPT_OUT_ATTRIBUTE;
use sojourn_journey::data::signal::Identifier;
use sojourn_node_messaging::suppressions;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::v1::{self, SuppressionReason};
use tonic::{Code, Status};

/// How far ahead a sender's clock may be, in microseconds. Consent from the future would beat every
/// opt-out until then.
pub(in crate::hooks) const MAX_CLOCK_SKEW_MICROS: i64 = 5_000_000;

impl OptOutRecorder<'_> {
    /// Applies the consent in a request's events. Unlike an opt-out, it is retried only by its
    /// sender.
    pub async fn resubscribe(&mut self, items: &Items, now: i64) {
        for (index, item) in items.items.iter().enumerate() {
            let Ok(event) = &item.event else { continue };
            for consent in &event.consents {
                if self.failure.is_some() {
                    return;
                }
                let Err(status) = self.lift_opt_outs(consent, &event.signal.identifiers, now).await
                else {
                    continue;
                };
                match status.code() {
                    Code::InvalidArgument | Code::FailedPrecondition => {
                        let note = format!("the consent was ignored: {}", status.message());
                        self.notes.push((index, note));
                    }
                    _ => self.failure = Some(status),
                }
            }
        }
    }

    /// Whether an erasure has kept an older opt-out for this key, and the consent is for an address
    /// that is or was theirs.
    fn supersedes_erased_opt_out(
        &self,
        key: &v1::Identifier,
        consent: &Consent,
        is_own: bool,
    ) -> bool {
        let state = self.api.catalog.state();
        let space = &self.hook.workspace;
        let Ok(key) = Identifier::new(&key.name, &key.value) else { return false };
        let Ok(address) = state.normalize_for_suppression(space, &consent.address) else {
            return false;
        };

        let erased = state.erasures.address_hashes_of(&RecordId::from_key(space, &key).to_string());
        let who = Subscriber { identifiers: vec![key], ..Subscriber::default() };
        let kept = state.inherited_opt_outs(space, &who).opt_outs;
        kept.iter().any(|entry| entry.at < consent.time)
            && (is_own || erased.contains(&hashed_address(space, &address)))
    }

    async fn lift_opt_outs(
        &self,
        consent: &Consent,
        keys: &[v1::Identifier],
        now: i64,
    ) -> Result<(), Status> {
        if consent.time > now + MAX_CLOCK_SKEW_MICROS {
            return Err(Status::invalid_argument("its time is in the future"));
        }

        let time = consent.time.min(now);
        let removal = v1::RemoveSuppressionRequest {
            workspace: self.hook.workspace.clone(),
            address: consent.address.clone(),
            reason: SuppressionReason::Unsubscribed.into(),
            actor: format!("hook {}", self.hook.name),
            // An opt-out wins a tie.
            not_after: Some(time.saturating_sub(1)),
            topic: String::new(),
        };
        let removed = suppressions::remove(self.api, &CallContext::internal(), &removal).await?;

        let is_for_phone = !consent.address.contains('@');
        for key in keys.iter().filter(|_| is_for_phone) {
            let record = self.get(key).await?;
            let since = record.and_then(|one| attribute_true_since(&one, PHONE_OPT_OUT_ATTRIBUTE));
            if since.is_some_and(|since| since < time) {
                self.store_phone_opt_out(key, false, Some(time)).await?;
            }
        }

        for key in keys.iter().filter(|_| consent.covers_customer) {
            let record = self.get(key).await?;
            let own = record.as_ref().map(|record| covered_addresses(record, &OptOut::default()));
            let is_own = own.iter().flatten().any(|a| a.eq_ignore_ascii_case(&consent.address));
            let is_needed = match record
                .and_then(|record| attribute_true_since(&record, UNSUBSCRIBED))
            {
                Some(at) => is_own && at < time,
                None => {
                    (is_own && removed > 0) || self.supersedes_erased_opt_out(key, consent, is_own)
                }
            };
            if is_needed {
                let key = std::slice::from_ref(key);
                let none = json!({});
                self.send_signal(key, SUBSCRIBED_SIGNAL, Some(time), &none, &none).await?;
            }
        }
        Ok(())
    }
}
