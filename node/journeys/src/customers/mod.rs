//! The Customers service, which looks up, tags and exports customers.

mod accounts;
mod archived;
mod broadcast_check;
mod consent;
mod find;
pub(crate) mod list;
pub mod messages;
mod register;
mod rows;
mod tags;
pub(crate) mod texts;

pub(crate) use register::register;

use crate::audiences::{audience_index, membership};
use crate::executions::target::FoundCustomer;
use crate::executions::{LookupTarget, find_customer, read_error_status, read_target};
use crate::linking::convert::{conflict_to_proto, link_to_proto};
use sojourn_engine::actions::gate::Forecast;
use sojourn_engine::convert::event::status_to_proto;
use sojourn_engine::convert::value::{identifier_to_proto, value_to_proto};
use sojourn_engine::owner::Shard;
use sojourn_engine::shard::replica::customer::CustomerState;
use sojourn_journey::customers::customer::{Customer, Run};
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::fields::{parse_identifier, validate_workspace};
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::forward::to_owner::ReadFreshness;
use sojourn_node_runtime::service;
use sojourn_proto::{rpc, v1};
use tonic::Status;

service!(CustomersService);

fn customer_response(
    api: &ApiContext,
    known: &FoundCustomer,
    seen: &ReadFreshness,
) -> Result<v1::GetCustomerResponse, Status> {
    let record = &known.customer;
    let now = sojourn_engine::clock::wall();
    let index = audience_index(&known.shard.context.view(), &known.workspace);
    let current = membership::refreshed_if_stale(&known.shard, &index, known.hash, record, now)
        .map_err(|e| read_error_status(&e))?;
    let mut customer = customer_to_proto(api, &known.workspace, &record.customer);
    archived::fill_times_from_history(known, &mut customer.runs)
        .map_err(|e| read_error_status(&e))?;

    let forecast = forecast_for(api, &known.shard, record);
    let policy = api.actions.contact_policy(&known.workspace).unwrap_or_default();
    let consent = customer.consent.as_ref();
    let tracking =
        crate::tracking::describe_customer_tracking(api, &known.workspace, &record.customer);
    Ok(v1::GetCustomerResponse {
        tracking: Some(Box::new(tracking)),
        email_check: consent.and_then(|_| predict_email_delivery(&forecast)),
        broadcast_check: consent.map(|consent| broadcast_check::check(&forecast, &policy, consent)),
        position: Some(seen.position),
        age_ms: seen.age_ms,
        audiences: membership::all_to_proto(&index, &current),
        ..customer
    })
}

/// The forecast for messages to a stored customer that are due now.
fn forecast_for<'a>(
    api: &'a ApiContext,
    shard: &'a Shard,
    record: &'a CustomerState,
) -> Forecast<'a> {
    Forecast {
        templates: None,
        context: &api.actions,
        shard: &shard.context,
        workspace: &record.workspace,
        record: Some(record),
        customer: &record.customer,
        at: sojourn_engine::clock::wall(),
        deadline: None,
        topic_changes: None,
    }
}

fn predict_email_delivery(forecast: &Forecast<'_>) -> Option<v1::EmailCheck> {
    let mut check = v1::EmailCheck::default();
    match forecast.predict_generic_email().ok()? {
        Ok(leaves) => check.delayed_until = (leaves > forecast.at).then_some(leaves.0),
        Err(why) => (check.code, check.reason) = (why.code.to_owned(), why.reason),
    }
    Some(check)
}

/// Converts a customer to the public form, without a position or memberships.
pub(crate) fn customer_to_proto(
    api: &ApiContext,
    workspace: &str,
    customer: &Customer,
) -> v1::GetCustomerResponse {
    let conflicts = customer.links.conflicts.iter();
    let attributes = customer.attributes.iter().map(|(name, attribute)| {
        let info = v1::FactInfo {
            value: Some(value_to_proto(&attribute.value)),
            occurred: attribute.occurred.0,
        };
        (name.clone(), info)
    });

    let run = |r: &Run| v1::CustomerRun {
        execution: r.id(workspace, &customer.key).to_string(),
        journey: r.journey.clone(),
        version: r.version,
        instance: r.instance.clone(),
        status: status_to_proto(r.status) as i32,
        outcome: r.outcome.clone(),
        started_at: r.started.0,
        ended_at: r.ended.map(|t| t.0),
    };
    let mut runs =
        archived::runs(api.catalog.newest_view().workspace_or_empty(workspace), customer);
    runs.extend(customer.runs.iter().map(run));

    let waiting = customer.awaited_journeys().into_iter().filter_map(|journey| {
        let since = customer.signals_queued_for(&journey).find(|w| w.entry.is_some())?.at.0;
        Some(v1::WaitingEntry { journey, since })
    });

    let member_of = customer.accounts().map(|membership| v1::MemberOf {
        account_id: membership.account_id.clone(),
        role: membership.role.clone(),
        left: false,
    });

    v1::GetCustomerResponse {
        member_of: member_of.collect(),
        member_count: customer.members.listed().count() as u32,
        waiting_entries: waiting.collect(),
        tags: customer.tags(),
        identifiers: customer.identifiers.iter().map(identifier_to_proto).collect(),
        attributes: attributes.collect(),
        runs,
        links: customer.links.linked.iter().map(link_to_proto).collect(),
        conflicts: conflicts.map(|c| conflict_to_proto(customer, c)).collect(),
        // A replica that is out of touch could miss any number of opt-outs.
        consent: (api.catalog.group().is_current())
            .then(|| api.catalog.state().consent_with_evidence(workspace, customer)),
        ..Default::default()
    }
}

impl CustomersService {
    /// Searches every shard for customers with an identifier that starts with a prefix.
    pub async fn find(
        &self,
        call: CallContext,
        request: v1::FindCustomersRequest,
    ) -> Result<v1::FindCustomersResponse, Status> {
        find::find(&self.api, &call, &request).await
    }

    /// Returns a page of the customers who match a search, including evicted ones.
    pub async fn list(
        &self,
        call: CallContext,
        request: v1::ListCustomersRequest,
    ) -> Result<v1::ListCustomersResponse, Status> {
        list::list(&self.api, &call, &request).await
    }

    /// Returns a customer, from whichever node owns it.
    pub async fn get(
        &self,
        call: CallContext,
        request: v1::GetCustomerRequest,
    ) -> Result<v1::GetCustomerResponse, Status> {
        let key = parse_identifier("customer", request.customer.clone())?;
        let target = LookupTarget::for_customer(validate_workspace(&request.workspace)?, key);
        let api = self.api.clone();
        let read = move |shard, seen: ReadFreshness, target: &LookupTarget| {
            customer_response(&api, &find_customer(shard, &seen, target)?, &seen)
        };
        let options = request.options.as_ref();
        let method = rpc::customers::Get;
        read_target(&self.api, &call, &target, (method, &request), options, read).await
    }
}
