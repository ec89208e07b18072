//! The Meanings service, which says what a workspace's signal types mean.

mod register;
mod warnings;

pub(crate) use register::register;

use sojourn_engine::catalog::{SavedTexts, TextKind};
use sojourn_formats::meanings::{OwnMeanings, needs_followed_records, needs_ledger, validate};
use sojourn_journey::feature::Feature;
use sojourn_node_journeys::meanings::{self, OWN_MEANINGS_NAME};
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::errors::{self, with_reason};
use sojourn_node_runtime::fields::{validate_actor, validate_workspace};
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::revised::{CatalogTextId, TextEdit, commit_text_edit};
use sojourn_node_runtime::service;
use sojourn_node_runtime::signal_types::sync;
use sojourn_proto::saved_text::SavedText;
use sojourn_proto::v1;
use std::time::Duration;
use tonic::{Code, Status};

/// The longest wait for the signal types that another node has received.
const PEER_TIMEOUT: Duration = Duration::from_secs(2);

service!(MeaningsService);

/// Runs work that parses YAML or expressions, which is too slow for an async thread.
async fn run_blocking<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T, Status> {
    tokio::task::spawn_blocking(work)
        .await
        .map_err(|error| with_reason(Code::Internal, "internal", error.to_string()))
}

/// Applies a request to the stored file. Returns the new file, or an empty text to delete it.
fn edited_text(stored: &str, request: &v1::PutMeaningsRequest) -> Result<String, String> {
    if let Some(text) = &request.text {
        let has_choices = request.purchases.is_some() || request.currency.is_some();
        if !request.types.is_empty() || !request.meanings.is_empty() || has_choices {
            return Err("`text` replaces everything, so give no other field with it".to_owned());
        }
        return Ok(if text.trim().is_empty() { String::new() } else { text.clone() });
    }

    validate(&request.meanings)?;
    let before = OwnMeanings::parse(stored)?;
    let mut own = before.clone();
    own.replace(&request.types, &request.meanings);
    if let Some(purchases) = &request.purchases {
        own.purchases.clone_from(purchases);
    }
    if let Some(currency) = &request.currency {
        own.set_currency(currency)?;
    }

    // A request that changes nothing keeps the file's comments.
    Ok(if own == before { stored.to_owned() } else { own.to_text() })
}

/// Validates a request, and returns the new file with its warnings.
fn prepare(
    api: &ApiContext,
    space: &str,
    stored: &str,
    request: &v1::PutMeaningsRequest,
) -> Result<(String, Vec<String>), Status> {
    let field = match request {
        v1::PutMeaningsRequest { text: Some(_), .. } => "text",
        v1::PutMeaningsRequest { currency: Some(_), .. } if request.meanings.is_empty() => {
            "currency"
        }
        _ => "meanings",
    };
    let invalid = |why: String| errors::invalid_field(field, why);
    let text = edited_text(stored, request).map_err(invalid)?;
    let own = OwnMeanings::parse(&text).map_err(invalid)?;
    validate(&own.meanings()).map_err(invalid)?;
    if !own.currency.is_empty() || own.meanings().iter().any(needs_ledger) {
        api.require_feature(Feature::PurchaseLedger)?;
    }
    if own.meanings().iter().any(needs_followed_records) {
        api.require_feature(Feature::FollowedRecords)?;
    }

    let listed = meanings::list_with(api, space, &own);
    let unknown_source = warnings::unknown_purchases(&listed, &own.purchases);
    // A file may name a source that will only appear later, but a single choice must exist.
    if let Some(why) = unknown_source.clone().filter(|_| request.purchases.is_some()) {
        return Err(errors::invalid_field("purchases", why));
    }

    let changed = if request.text.is_some() { own.meanings() } else { request.meanings.clone() };
    let mut found = warnings::about_fields(api, space, &listed, &changed);
    found.extend(unknown_source);
    Ok((text, found))
}

impl MeaningsService {
    pub(crate) async fn list(
        &self,
        call: CallContext,
        request: v1::ListMeaningsRequest,
    ) -> Result<v1::ListMeaningsResponse, Status> {
        let space = validate_workspace(&request.workspace)?.to_owned();
        sync::pull_from_peers(&self.api.membership, PEER_TIMEOUT.min(call.time_left() / 2)).await;

        let api = self.api.clone();
        run_blocking(move || meanings::list(&api, &space)).await
    }

    pub(crate) async fn put(
        &self,
        call: &CallContext,
        request: &v1::PutMeaningsRequest,
    ) -> Result<v1::PutMeaningsResponse, Status> {
        let space = validate_workspace(&request.workspace)?;
        let by = validate_actor(&request.actor)?;
        let text_in = |all: &SavedTexts| {
            all.get(space, OWN_MEANINGS_NAME).map(|saved| saved.text.clone()).unwrap_or_default()
        };

        let stored = text_in(&self.api.catalog.texts(TextKind::Meanings));
        let prepared = {
            let api = self.api.clone();
            let space = space.to_owned();
            let stored = stored.clone();
            let request = request.clone();
            run_blocking(move || prepare(&api, &space, &stored, &request))
        };
        let (text, warnings) = prepared.await??;

        let mut changed = false;
        let decide = |all: &SavedTexts, _: u64| {
            let current = text_in(all);
            changed = current != text;
            Ok(if !changed {
                TextEdit::Unchanged
            } else if current != stored && request.text.is_none() {
                TextEdit::Conflict
            } else if text.is_empty() {
                TextEdit::Delete
            } else {
                TextEdit::Save(Box::new(SavedText { text: text.clone(), ..Default::default() }))
            })
        };
        let id =
            CatalogTextId { kind: TextKind::Meanings, workspace: space, name: OWN_MEANINGS_NAME };
        if commit_text_edit(&self.api, call, by, id, decide).await?.conflict {
            let why = "someone else changed the meanings at the same time; try again".to_owned();
            return Err(with_reason(Code::FailedPrecondition, "refused", why));
        }

        meanings::refresh_purchase_rules(&self.api, space).await;
        Ok(v1::PutMeaningsResponse { changed, warnings })
    }
}
