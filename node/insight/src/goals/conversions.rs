//! Lists the executions that reached a journey's goal, and the orders that are credited to it.

use super::{GoalsService, signal_goal};
use crate::paths::missing_shards_error;
use crate::results::{
    NewestFirst, RowCollector, Scope, counting_error, counting_progress, currency_of, is_in_period,
    row_key, run_scan, scan_shard,
};
use prost::Message as _;
use sojourn_engine::catalog::View;
use sojourn_engine::convert::value::{identifier_from_proto, identifier_to_proto};
use sojourn_engine::owner::Shard;
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::customers::results::{
    CustomerResults, Order, RunOutcome, RunRecord, from_millionths,
};
use sojourn_journey::data::time::Time;
use sojourn_node_journeys::journeys::find_published;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::errors::invalid_field;
use sojourn_node_runtime::every_shard::every_shard;
use sojourn_node_runtime::fields::validate_workspace;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::{rpc, v1};
use std::sync::Arc;
use tonic::Status;

impl GoalsService {
    pub(super) async fn list_conversions(
        &self,
        call: CallContext,
        request: v1::ListConversionsRequest,
    ) -> Result<v1::ListConversionsResponse, Status> {
        let api = &*self.api;
        let space = validate_workspace(&request.workspace)?.to_owned();
        let journey = find_published(api, &space, &request.journey)?;
        let Some(goal) = signal_goal(&journey, journey.live) else {
            return Ok(v1::ListConversionsResponse::default());
        };
        if request.first_only && request.email.is_some() {
            return Err(invalid_field("first_only", "cannot be combined with `email`"));
        }

        let view = api.catalog.newest_view();
        let rules = &view.workspace_or_empty(&space).purchase_rules;
        let key = request.encode_to_vec();
        let list = ConversionList {
            is_goal_purchase: goal.on.iter().any(|kind| rules.is_purchase_type(kind)),
            scope: Scope::new(api, &space, &request.journey, "", request.version)?,
            page: NewestFirst::new(request.page_size, &request.page_token)?,
            space: space.clone(),
            view: view.clone(),
            request,
            total: 0,
        };
        if call.shard.is_none()
            && let Some(progress) = counting_progress(api, &space, &journey.name).await?
        {
            return Err(counting_error(api, progress));
        }

        run_scan(&self.paths, call, &space, key, |paths, call| {
            Box::pin(async move { list_from_shards(&paths.api, &call, list).await })
        })
        .await
    }
}

async fn list_from_shards(
    api: &ApiContext,
    call: &CallContext,
    empty: ConversionList,
) -> Result<v1::ListConversionsResponse, Status> {
    let space = empty.space.as_str();
    let here = |shard: Arc<Shard>, _| {
        let list = empty.clone();
        async move { Ok(scan_shard(shard, space, list).await?.into_part()) }
    };
    let method = rpc::goals::ListConversions;
    let (parts, missing_shards) = every_shard(api, call, &empty.request, here, method).await?;
    if !missing_shards.is_empty() {
        return Err(missing_shards_error());
    }

    let mut all = empty.clone();
    for part in parts {
        all.total += part.total;
        part.conversions.into_iter().for_each(|conversion| all.offer(conversion));
    }
    if call.shard.is_some() {
        return Ok(all.into_part());
    }
    let (conversions, next_page_token) = all.page.into_page();
    Ok(v1::ListConversionsResponse { conversions, next_page_token, total: all.total })
}

/// The order with which a run most likely reached its goal at this time. The record does not say,
/// but a signal about an order is never older than the order.
fn reaching_order<'r>(
    results: &'r CustomerResults,
    run: &RunRecord,
    at: Time,
) -> Option<&'r Order> {
    let orders = results.orders.iter().map(|order| &**order);
    let earlier = orders.filter(|order| order.counts() && order.placed_at <= at);
    earlier.max_by_key(|order| {
        let sender = order.credit.as_ref().and_then(|credit| credit.execution);
        (order.placed_at == at, sender == Some(run.execution), order.placed_at)
    })
}

/// Collects one page of conversions, newest first.
#[derive(Clone)]
struct ConversionList {
    space: String,
    view: Arc<View>,
    request: v1::ListConversionsRequest,
    scope: Scope,
    /// Whether the goal's signals are about orders.
    is_goal_purchase: bool,
    page: NewestFirst<v1::Conversion>,
    total: u64,
}

impl ConversionList {
    fn is_credited(&self, order: &Order) -> bool {
        let email = order.credit.as_ref().map(|credit| &credit.email);
        order.counts() && self.scope.includes_credit(email)
    }

    /// The conversion that an order is, as far as the order knows.
    fn describe_order(&self, order: &Order) -> v1::Conversion {
        let workspace = self.view.workspace_or_empty(&self.space);
        let journey = workspace.journeys.get(&self.request.journey);
        let credit = order.credit.as_ref().filter(|_| self.is_credited(order));
        let sender = credit.and_then(|credit| credit.execution);
        v1::Conversion {
            customer: None,
            execution: sender.map(|id| id.to_string()).unwrap_or_default(),
            time: order.placed_at.0,
            amount: order.total().map(|_| from_millionths(order.net().into())),
            currency: currency_of(order, workspace).to_owned(),
            record: order.id.clone(),
            email: credit.map(|credit| self.scope.reported_email(journey, &credit.email)),
        }
    }

    /// Adds the executions that reached the goal, and returns the IDs of the orders that they did
    /// so with.
    fn add_runs<'r>(&mut self, customer: &Customer, results: &'r CustomerResults) -> Vec<&'r str> {
        let mut listed = Vec::new();
        for record in &results.runs {
            let RunOutcome::Reached { at } = record.outcome else { continue };
            if !self.scope.includes(&record.journey, record.version)
                || !is_in_period(record.run.entry.time, self.request.period)
            {
                continue;
            }

            let order = reaching_order(results, record, at).filter(|_| self.is_goal_purchase);
            listed.extend(order.map(|order| order.id.as_str()));
            let conversion = v1::Conversion {
                execution: record.execution.to_string(),
                time: at.0,
                ..order.map(|order| self.describe_order(order)).unwrap_or_default()
            };
            self.add(customer, conversion);
        }
        listed
    }

    fn add(&mut self, customer: &Customer, conversion: v1::Conversion) {
        let is_in_currency = |code: &String| {
            conversion.amount.is_some() && code.eq_ignore_ascii_case(&conversion.currency)
        };
        if self.request.currency.as_ref().is_none_or(is_in_currency)
            && (self.request.email.is_none() || self.request.email == conversion.email)
        {
            self.total += 1;
            let customer = Some(identifier_to_proto(&customer.key));
            self.offer(v1::Conversion { customer, ..conversion });
        }
    }

    fn offer(&mut self, conversion: v1::Conversion) {
        let customer = identifier_from_proto(conversion.customer.clone().unwrap_or_default());
        let key = row_key(&self.space, &customer, &[&conversion.execution, &conversion.record]);
        self.page.offer(conversion.time, key, || conversion);
    }

    /// One shard's contribution to a page.
    fn into_part(self) -> v1::ListConversionsResponse {
        let conversions = self.page.into_rows();
        v1::ListConversionsResponse { conversions, total: self.total, ..Default::default() }
    }
}

impl RowCollector for ConversionList {
    fn add_customer(&mut self, customer: &Customer, results: &CustomerResults) {
        let is_about_revenue = self.request.email.is_some() || self.request.currency.is_some();
        let lists_runs = self.request.first_only || !is_about_revenue;
        let listed = if lists_runs { self.add_runs(customer, results) } else { Vec::new() };
        if self.request.first_only {
            return;
        }

        for order in &results.orders {
            if self.is_credited(order)
                && is_in_period(order.placed_at, self.request.period)
                && !listed.contains(&order.id.as_str())
            {
                self.add(customer, self.describe_order(order));
            }
        }
    }
}
