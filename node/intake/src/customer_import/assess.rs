//! Works out, without changing anything, what importing one customer would do. The preview and the
//! import both use it.

use sojourn_engine::audience::with_current_memberships;
use sojourn_engine::catalog::address::normalize;
use sojourn_engine::clock;
use sojourn_engine::convert::signal::validate_signal;
use sojourn_engine::erasure::{RecordId, hashed_address};
use sojourn_engine::owner::Shard;
use sojourn_engine::request::CustomerKey;
use sojourn_engine::shard::queries::read;
use sojourn_engine::shard::replica::customer::customer_of;
use sojourn_journey::customers::contact::EMAIL_CHANNEL;
use sojourn_journey::customers::contact::consent::{self, UNSUBSCRIBED};
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::customers::import::predict_effect;
use sojourn_journey::customers::plan::Catalog;
use sojourn_journey::data::signal::{IMPORT_SOURCE, IMPORTED, Identifier};
use sojourn_journey::data::time::{Span, Time};
use sojourn_journey::data::value::Value;
use sojourn_node_journeys::executions::read_error_status;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::errors;
use sojourn_proto::stored;
use sojourn_proto::v1::{self, ImportStatus, SuppressionReason};
use std::collections::BTreeMap;
use std::sync::Arc;
use tonic::{Code, Status};

/// How much later than its date an opt-out may have happened. Files give days without times, and
/// times without zones.
const OPT_OUT_DATE_MARGIN: Span = Span::from_seconds(2 * 86_400);
const ERASED_MESSAGE: &str =
    "this customer was erased; if they have come back, send a signal for them first";

pub(super) fn reject(result: &mut v1::ImportResult, reason: impl Into<String>) {
    result.set_status(ImportStatus::Rejected);
    result.reason = reason.into();
}

/// The signal that carries out a result. For a rejected customer, it has only their opt-out.
pub(super) fn import_signal(
    id: &str,
    row: &v1::ImportedCustomer,
    result: &v1::ImportResult,
) -> v1::Signal {
    let mut signal = v1::Signal {
        id: id.to_owned(),
        source: IMPORT_SOURCE.to_owned(),
        r#type: IMPORTED.to_owned(),
        identifiers: row.identifiers.clone(),
        attributes: row.attributes.clone(),
        ..v1::Signal::default()
    };
    if result.status() == ImportStatus::Rejected {
        signal.attributes.clear();
    }
    if result.unsubscribed {
        let mut attributes = match Value::from_json(&signal.attributes) {
            Ok(Value::Map(attributes)) => attributes,
            _ if signal.attributes.is_empty() => BTreeMap::new(),
            _ => return signal,
        };
        attributes.insert(UNSUBSCRIBED.to_owned(), Value::Bool(true));
        signal.attributes = Value::Map(attributes).to_json().into();
    }
    signal
}

/// A result with those of a row's opt-outs that apply and are not recorded yet.
pub(super) fn assess_opt_outs(
    api: &ApiContext,
    space: &str,
    row: &v1::ImportedCustomer,
    known: Option<&Customer>,
    is_new: bool,
) -> v1::ImportResult {
    let mut result = v1::ImportResult::default();
    let consent = known.and_then(consent::resubscribed_at);
    for opt_out in row.opt_outs.iter().filter(|opt_out| is_new || !opt_out.only_if_new) {
        let reason = match opt_out.reason() {
            SuppressionReason::Unspecified => SuppressionReason::Unsubscribed,
            reason => reason,
        };

        // Consent lifts only opt-outs, not bounces or complaints.
        let consent = consent.filter(|_| reason == SuppressionReason::Unsubscribed);
        if opt_out.address.is_empty() {
            let is_outdated =
                opt_out.at > 0 && consent > Some(Time(opt_out.at).plus(OPT_OUT_DATE_MARGIN));
            result.unsubscribed |=
                !is_outdated && known.and_then(consent::unsubscribed_at).is_none();
            continue;
        }

        let state = api.catalog.state();
        let address = match state.normalize_for_suppression(space, &opt_out.address) {
            Ok(address) => address,
            Err(why) => {
                result.reason = format!("an address cannot be suppressed: {why}");
                continue;
            }
        };

        let is_same = |entry: &v1::Suppression| entry.reason() == reason && entry.topic.is_empty();
        let covers = |entry: &v1::Suppression| {
            is_same(entry)
                && (consent <= Some(Time(entry.at)) || (1..=entry.at).contains(&opt_out.at))
        };
        let is_repeated =
            result.suppressed.iter().any(|entry| entry.address == address && is_same(entry));
        if !is_repeated && !state.suppressions_of(space, &address).iter().any(covers) {
            result.suppressed.push(v1::Suppression {
                address,
                reason: reason.into(),
                at: opt_out.at,
                ..v1::Suppression::default()
            });
        }
    }
    result
}

/// Repeats a customer's own opt-out for their email address, unless their consent is only blank or
/// pending.
pub(super) fn add_email_opt_out(row: &mut v1::ImportedCustomer) {
    let email = row.identifiers.iter().find(|given| given.name == EMAIL_CHANNEL);
    let own = row
        .opt_outs
        .iter()
        .find(|opt_out| opt_out.address.is_empty() && !opt_out.only_if_new)
        .cloned();
    if let Some(email) = email
        && let Some(mut opt_out) = own
    {
        opt_out.address.clone_from(&email.value);
        row.opt_outs.push(opt_out);
    }
}

/// Whether someone with one of a row's identifiers was erased on request, which an old export must
/// not undo.
fn was_erased(api: &ApiContext, space: &str, row: &v1::ImportedCustomer) -> bool {
    let state = api.catalog.state();
    let is_requested = |erasure: stored::Erasure| {
        erasure.inactive_before.is_none() && !erasure.pseudonym.is_empty()
    };
    let had = |identifier: Identifier| {
        let record = RecordId::from_key(space, &identifier).to_string();
        let address = hashed_address(space, &normalize(&identifier.value).unwrap_or_default());
        state.erasures.of_record(&record).any(is_requested)
            || (identifier.name == EMAIL_CHANNEL
                && state.erasures.of_address(&address).any(is_requested))
    };
    state.erasures.count() > 0
        && row.identifiers.iter().flat_map(super::normalise_identifier).any(had)
}

/// Runs on the owner of the customer's shard.
pub(super) fn assess(
    api: &ApiContext,
    shard: &Shard,
    customer: &CustomerKey,
    row: &v1::ImportedCustomer,
) -> Result<v1::ImportResult, Status> {
    let CustomerKey { hash, workspace, key } = customer;
    let view = shard.view();
    let now = clock::wall();
    let space = view.workspace_or_empty(workspace);

    let (bucket, _) = read::bucket(shard, *hash).map_err(|e| read_error_status(&e))?;
    let state = customer_of(&bucket, workspace, key).filter(|state| !state.is_tombstone());
    let record = match state {
        Some(state) if state.pointer().is_some() => {
            let text = "a customer was merged during the request; try again";
            return Err(errors::with_reason(Code::Unavailable, "busy", text));
        }
        Some(state) if Catalog::audiences(space).is_current(&state.customer) => {
            Some(state.customer.clone())
        }
        Some(state) => {
            let current = with_current_memberships(
                &shard.context,
                Catalog::audiences(space),
                *hash,
                state,
                now,
            );
            Some(Arc::new(current.map_err(|e| read_error_status(&e))?))
        }
        None => None,
    };

    let known = record.as_deref();
    let rejected = |reason: String| {
        let mut result = assess_opt_outs(api, workspace, row, known, false);
        reject(&mut result, reason);
        Ok(result)
    };

    if known.is_none() && was_erased(api, workspace, row) {
        // A signal could create a record, so the opt-out goes to the suppression list, which keeps
        // only a hash.
        let mut by_address = row.clone();
        add_email_opt_out(&mut by_address);
        by_address.opt_outs.retain(|opt_out| !opt_out.address.is_empty());
        let mut result = assess_opt_outs(api, workspace, &by_address, None, false);
        reject(&mut result, ERASED_MESSAGE);
        return Ok(result);
    }

    let mut result = assess_opt_outs(api, workspace, row, known, known.is_none());
    let mut signal = match validate_signal(import_signal("preview", row, &result)) {
        Ok(checked) => checked.signal,
        Err(wrong) => {
            return rejected(Vec::from_iter(wrong.into_iter().map(|v| v.description)).join("; "));
        }
    };
    if let Some(Err(why)) =
        space.identity().map(|settings| settings.route_and_rewrite_identifiers(&mut signal))
    {
        return rejected(why);
    }

    let effect = predict_effect(space, record.as_ref(), key, &signal, now);
    if !effect.left_out.is_empty() {
        return rejected(format!(
            "the customer's record has no room for {}",
            effect.left_out.join(", ")
        ));
    }

    result.set_status(match known {
        None => ImportStatus::New,
        Some(_) if effect.changes || !result.suppressed.is_empty() => ImportStatus::Changed,
        Some(_) => ImportStatus::Unchanged,
    });
    if row.subscribed {
        let consent = api.catalog.state().describe_consent(workspace, &effect.customer);
        result.stays_unsubscribed = consent.unsubscribed_at.is_some() && !consent.phone_only;
    }
    result.date_entries = effect
        .date_entries
        .into_iter()
        .map(|(journey, at)| v1::ArmedEntry { journey, at: at.0 })
        .collect();
    result.running_journeys = effect.running_journeys.into_iter().collect();
    Ok(result)
}
