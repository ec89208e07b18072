//! Counts customers by their consent, and records consent for those who were never asked.

use super::tags::to_tag_failure;
use super::{CustomersService, forecast_for};
use crate::audiences::membership::{catalog_if_current, refreshed_if_stale};
use crate::audiences::{audience_index, revision_of};
use crate::executions::run_blocking_read;
use crate::lists::evidence::authorize_sending_as_node;
use crate::walk::{CustomerWalk, fraction_complete};
use sojourn_engine::actions::gate::{Forecast, Refusal};
use sojourn_engine::clock;
use sojourn_engine::convert::consent::consent_statement_for_signal;
use sojourn_engine::convert::value::identifier_to_proto;
use sojourn_engine::owner::Shard;
use sojourn_engine::shard::queries::scan::RecordDetail;
use sojourn_journey::customers::audience::AudienceKey;
use sojourn_journey::customers::contact::state::ConsentState;
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::data::signal::{IMPORT_SOURCE, IMPORTED};
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::errors::{invalid_field, with_reason};
use sojourn_node_runtime::fields::{validate_actor, validate_workspace};
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::forward::to_owner::ReadFreshness;
use sojourn_node_runtime::signals::send_batch;
use sojourn_proto::rpc::{Rpc as _, customers};
use sojourn_proto::v1::{self, consent_statement};
use std::ops::ControlFlow;
use std::sync::Arc;
use tonic::{Code, Status};

/// A shard's part of a page ends once it has this many customers to record consent for.
const CONSENTS_RECORDED_PER_BATCH: usize = 500;

/// A customer's place in [`v1::ConsentCounts`].
#[derive(Clone, Copy, PartialEq, Eq)]
enum ConsentGroup {
    Subscribed,
    NeverAsked,
    Unconfirmed,
    Unsubscribed,
    NoAddress,
}

impl ConsentGroup {
    fn of(forecast: &Forecast<'_>) -> ConsentGroup {
        let is_subscribed = forecast.customer.consent_state() == ConsentState::Subscribed;
        match forecast.check_broadcast_consent(None).map_err(|refusal| refusal.code) {
            Ok(()) | Err(Refusal::UNREADABLE_POLICY) if is_subscribed => ConsentGroup::Subscribed,
            Ok(()) | Err("no_consent" | Refusal::UNREADABLE_POLICY) => ConsentGroup::NeverAsked,
            Err("unconfirmed") => ConsentGroup::Unconfirmed,
            Err("no_address") => ConsentGroup::NoAddress,
            Err(_) => ConsentGroup::Unsubscribed,
        }
    }

    fn count_in(self, counts: &mut v1::ConsentCounts) -> &mut u64 {
        match self {
            ConsentGroup::Subscribed => &mut counts.subscribed,
            ConsentGroup::NeverAsked => &mut counts.never_asked,
            ConsentGroup::Unconfirmed => &mut counts.unconfirmed,
            ConsentGroup::Unsubscribed => &mut counts.unsubscribed,
            ConsentGroup::NoAddress => &mut counts.no_address,
        }
    }
}

/// The customers that a request is about: an audience, a tag, or everyone if both are empty.
#[derive(Clone)]
struct Selection {
    workspace: String,
    audience: String,
    tag: String,
}

impl Selection {
    fn new(workspace: &str, audience: &str, tag: &str) -> Result<Selection, Status> {
        if !audience.is_empty() && !tag.is_empty() {
            return Err(invalid_field("tag", "expected either an audience or a tag, not both"));
        }
        let workspace = validate_workspace(workspace)?.to_owned();
        Ok(Selection { workspace, audience: audience.to_owned(), tag: tag.to_owned() })
    }

    fn start_page(
        &self,
        api: &ApiContext,
        call: &CallContext,
        token: &str,
    ) -> Result<CustomerWalk, Status> {
        let Selection { workspace, audience, tag } = self;
        let revision = if audience.is_empty() { 0 } else { revision_of(api, workspace, audience)? };
        CustomerWalk::new(call, &format!("{workspace} consent {audience} {revision} {tag}"), token)
    }

    /// Visits the selected customers in one shard's part of a page, and returns the next page's
    /// token. This blocks.
    fn visit(
        &self,
        api: &ApiContext,
        shard: &Shard,
        walk: CustomerWalk,
        mut visit: impl FnMut(&Customer, ConsentGroup) -> ControlFlow<()>,
    ) -> Result<String, Status> {
        if catalog_if_current(api).is_none() {
            let text = "a node's suppression list may be out of date; try again";
            return Err(with_reason(Code::Unavailable, "lagging", text));
        }
        let index = audience_index(&api.catalog.newest_view(), &self.workspace);
        let audience = (!self.audience.is_empty()).then(|| AudienceKey::from_name(&self.audience));
        let now = clock::wall();

        walk.visit(shard, &self.workspace, RecordDetail::Whole, |hash, record| {
            let is_selected = match audience {
                Some(key) => {
                    let current = refreshed_if_stale(shard, &index, hash, &record, now)?;
                    current.audiences.is_member(key, now)
                }
                None => self.tag.is_empty() || record.customer.has_tag(&self.tag),
            };
            if !is_selected {
                return Ok(ControlFlow::Continue(()));
            }

            let forecast = forecast_for(api, shard, &record);
            Ok(visit(&record.customer, ConsentGroup::of(&forecast)))
        })
    }
}

impl CustomersService {
    pub(super) async fn get_consent_counts(
        &self,
        call: CallContext,
        request: v1::GetConsentCountsRequest,
    ) -> Result<v1::GetConsentCountsResponse, Status> {
        let api = &self.api;
        let selection = &Selection::new(&request.workspace, &request.audience, &request.tag)?;
        let start = selection.start_page(api, &call, &request.page_token)?;

        let read = |shard: u16, walk: CustomerWalk| {
            let request =
                v1::GetConsentCountsRequest { page_token: walk.token(), ..request.clone() };
            let call = call.for_shard(shard);
            async move {
                let here = |shard: Arc<Shard>, _: ReadFreshness| {
                    let api = api.clone();
                    let selection = selection.clone();
                    run_blocking_read(move || count_in_shard(&api, &shard, &selection, walk))
                };
                let method = customers::GetConsentCounts;
                api.owners.read(&call, shard, &request, None, here, method).await
            }
        };
        let next_token = |part: &v1::GetConsentCountsResponse| part.next_page_token.clone();
        let (parts, next_page_token) = start.read_shards(api, &call, read, next_token).await?;

        let mut total = v1::ConsentCounts::default();
        for counts in parts.into_iter().filter_map(|part| part.counts) {
            total.subscribed += counts.subscribed;
            total.never_asked += counts.never_asked;
            total.unconfirmed += counts.unconfirmed;
            total.unsubscribed += counts.unsubscribed;
            total.no_address += counts.no_address;
        }
        let progress = fraction_complete(&next_page_token);
        Ok(v1::GetConsentCountsResponse { counts: Some(total), next_page_token, progress })
    }

    pub(super) async fn record_consent(
        &self,
        call: CallContext,
        request: v1::RecordConsentRequest,
    ) -> Result<v1::RecordConsentResponse, Status> {
        let api = &self.api;
        let selection = &Selection::new(&request.workspace, &request.audience, &request.tag)?;
        if request.everyone != (request.audience.is_empty() && request.tag.is_empty()) {
            let why = "expected exactly one of `audience`, `tag` and `everyone`";
            return Err(invalid_field("everyone", why));
        }
        let actor = validate_actor(&request.actor)?;
        let path = customers::RecordConsent::PATH;
        let as_node =
            authorize_sending_as_node(api, &call, path, &selection.workspace, IMPORT_SOURCE)?;
        let start = selection.start_page(api, &call, &request.page_token)?;

        let read = |shard: u16, walk: CustomerWalk| {
            let request = v1::RecordConsentRequest { page_token: walk.token(), ..request.clone() };
            let call = call.for_shard(shard);
            async move {
                let here = |shard: Arc<Shard>, _: ReadFreshness| {
                    record_in_shard(api.clone(), as_node, shard, selection.clone(), walk, actor)
                };
                api.owners.read(&call, shard, &request, None, here, customers::RecordConsent).await
            }
        };
        let next_token = |part: &v1::RecordConsentResponse| part.next_page_token.clone();
        let (parts, next_page_token) = start.read_shards(api, &call, read, next_token).await?;

        Ok(v1::RecordConsentResponse {
            recorded: parts.iter().map(|part| part.recorded).sum(),
            failures: parts.into_iter().flat_map(|part| part.failures).collect(),
            progress: fraction_complete(&next_page_token),
            next_page_token,
        })
    }
}

fn count_in_shard(
    api: &ApiContext,
    shard: &Shard,
    selection: &Selection,
    walk: CustomerWalk,
) -> Result<v1::GetConsentCountsResponse, Status> {
    let mut counts = v1::ConsentCounts::default();
    let next_page_token = selection.visit(api, shard, walk, |_, group| {
        *group.count_in(&mut counts) += 1;
        ControlFlow::Continue(())
    })?;
    Ok(v1::GetConsentCountsResponse { counts: Some(counts), next_page_token, progress: 0.0 })
}

async fn record_in_shard(
    api: Arc<ApiContext>,
    call: CallContext,
    shard: Arc<Shard>,
    selection: Selection,
    walk: CustomerWalk,
    actor: &str,
) -> Result<v1::RecordConsentResponse, Status> {
    let signal = consent_signal(actor);
    let workspace = selection.workspace.clone();
    let context = api.clone();
    let find = move || find_never_asked(&context, &shard, &selection, walk);
    let (keys, next_page_token) = run_blocking_read(find).await?;

    let mut response = v1::RecordConsentResponse { next_page_token, ..Default::default() };
    if keys.is_empty() {
        return Ok(response);
    }

    let for_customer =
        |key: &v1::Identifier| v1::Signal { identifiers: vec![key.clone()], ..signal.clone() };
    let batch =
        v1::SendBatchRequest { workspace, signals: keys.iter().map(for_customer).collect() };
    let results = send_batch(&api, call, batch).await?.results;
    for (key, item) in keys.into_iter().zip(results) {
        match item.result {
            Some(v1::item_result::Result::Error(error)) => {
                response.failures.push(to_tag_failure(key, error));
            }
            _ => response.recorded += 1,
        }
    }
    Ok(response)
}

/// The keys of a batch of customers who were never asked, and the next page's token.
fn find_never_asked(
    api: &ApiContext,
    shard: &Shard,
    selection: &Selection,
    walk: CustomerWalk,
) -> Result<(Vec<v1::Identifier>, String), Status> {
    let mut keys = Vec::new();
    let token = selection.visit(api, shard, walk, |customer, group| {
        if group == ConsentGroup::NeverAsked {
            keys.push(identifier_to_proto(&customer.key));
        }
        if keys.len() < CONSENTS_RECORDED_PER_BATCH {
            ControlFlow::Continue(())
        } else {
            ControlFlow::Break(())
        }
    })?;
    Ok((keys, token))
}

/// The signal that records consent, without its customer. Like a list's yes, it lifts no opt-out
/// that arrives first, and no journey can start on it.
fn consent_signal(actor: &str) -> v1::Signal {
    let now = clock::wall();
    let answers = consent_statement::Answers {
        source: v1::ConsentSource::Operator.into(),
        actor: actor.to_owned(),
        overall: v1::ConsentState::Subscribed.into(),
        ..Default::default()
    };
    v1::Signal {
        id: format!("consent.{}", now.0),
        source: IMPORT_SOURCE.to_owned(),
        r#type: IMPORTED.to_owned(),
        unless_erased_since: Some(now.0),
        consent: consent_statement_for_signal(consent_statement::Kind::Answers(answers)),
        ..v1::Signal::default()
    }
}
