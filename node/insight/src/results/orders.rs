//! Lists the orders behind an amount, or one customer's orders.

use super::order::{currency_of, order_key, order_to_proto};
use super::page::NewestFirst;
use super::revenue::{add_revenue, currency_results, part_of, sort_revenue};
use super::scan::{RowCollector, is_in_period, run_scan, scan_shard};
use super::scope::Scope;
use super::{ResultsService, counting_progress};
use prost::Message as _;
use sojourn_engine::catalog::View;
use sojourn_engine::owner::Shard;
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::customers::results::{CustomerResults, Order, from_millionths};
use sojourn_node_journeys::linking::commands::resolve;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::errors::{invalid_field, with_reason};
use sojourn_node_runtime::every_shard::every_shard;
use sojourn_node_runtime::fields::{parse_identifier, validate_workspace};
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::v1::OrderPart;
use sojourn_proto::{rpc, v1};
use std::sync::Arc;
use tonic::{Code, Status};

impl ResultsService {
    pub(super) async fn list_orders(
        &self,
        call: CallContext,
        request: v1::ListOrdersRequest,
    ) -> Result<v1::ListOrdersResponse, Status> {
        let space = validate_workspace(&request.workspace)?.to_owned();
        let key = request.encode_to_vec();
        let list = OrderList::new(&self.api, &space, request)?;
        if call.shard.is_none()
            && let Some(progress) = counting_progress(&self.api, &space, "").await?
        {
            return Ok(v1::ListOrdersResponse { progress: Some(progress), ..Default::default() });
        }

        if list.request.customer.is_some() {
            return Box::pin(list_for_customer(&self.api, &call, list)).await;
        }
        run_scan(&self.paths, call, &space, key, |paths, call| {
            Box::pin(async move { list_from_shards(&paths.api, &call, list).await })
        })
        .await
    }
}

async fn list_for_customer(
    api: &ApiContext,
    call: &CallContext,
    mut list: OrderList,
) -> Result<v1::ListOrdersResponse, Status> {
    let key = parse_identifier("customer", list.request.customer.clone())?;
    let Some(customer) = resolve(api, call, &list.space, &key).await? else {
        let text = format!("no customer {key} exists in workspace {}", list.space);
        return Err(with_reason(Code::NotFound, "not_found", text));
    };
    if let Some(results) = &customer.results {
        list.add_customer(&customer, results);
    }

    let purchases = customer.purchases();
    let summary = v1::PurchaseSummary {
        count: purchases.count,
        spent: from_millionths(purchases.spent),
        average: purchases.average(),
        currency: purchases.currency.to_owned(),
        first_at: purchases.first_at.map(|at| at.0),
        last_at: purchases.last_at.map(|at| at.0),
    };
    Ok(v1::ListOrdersResponse { purchases: Some(summary), ..list.into_page() })
}

async fn list_from_shards(
    api: &ApiContext,
    call: &CallContext,
    empty: OrderList,
) -> Result<v1::ListOrdersResponse, Status> {
    let space = empty.space.as_str();
    let here = |shard: Arc<Shard>, _| {
        let list = empty.clone();
        async move { Ok(scan_shard(shard, space, list).await?.into_part()) }
    };
    let method = rpc::results::ListOrders;
    let (parts, missing_shards) = every_shard(api, call, &empty.request, here, method).await?;

    let mut all = empty.clone();
    parts.into_iter().for_each(|part| all.add_part(part));
    let response = if call.shard.is_some() { all.into_part() } else { all.into_page() };
    Ok(v1::ListOrdersResponse { missing_shards, ..response })
}

/// Collects one page of orders, and the totals of all pages.
#[derive(Clone)]
struct OrderList {
    space: String,
    view: Arc<View>,
    request: v1::ListOrdersRequest,
    scope: Scope,
    page: NewestFirst<v1::Order>,
    total: u64,
    revenue: Vec<v1::CurrencyResults>,
}

impl OrderList {
    fn new(
        api: &ApiContext,
        space: &str,
        request: v1::ListOrdersRequest,
    ) -> Result<OrderList, Status> {
        if request.email.is_some() && request.journey.is_empty() {
            return Err(invalid_field("email", "needs `journey`"));
        }
        Ok(OrderList {
            space: space.to_owned(),
            view: api.catalog.newest_view(),
            scope: Scope::new(api, space, &request.journey, &request.broadcast, request.version)?,
            page: NewestFirst::new(request.page_size, &request.page_token)?,
            request,
            total: 0,
            revenue: Vec::new(),
        })
    }

    fn includes(&self, order: &Order) -> bool {
        let request = &self.request;
        let workspace = self.view.workspace_or_empty(&self.space);
        let credit = order.credit.as_ref().filter(|_| order.counts());
        let email = credit.map(|credit| &credit.email);

        let is_listed = order.counts() || (order.is_placed && request.customer.is_some());
        let is_in_part = match request.part() {
            OrderPart::Unspecified => true,
            OrderPart::Credited => credit.is_some(),
            part => order.counts() && part == part_of(credit.map(|credit| credit.rule)),
        };
        let currency = currency_of(order, workspace);
        let is_of_email = |wanted: &v1::GoalEmail| {
            let journey = workspace.journeys.get(&request.journey);
            email.is_some_and(|email| self.scope.reported_email(journey, email) == *wanted)
        };

        is_listed
            && is_in_part
            && is_in_period(order.placed_at, request.period)
            && self.scope.includes_credit(email)
            && request.currency.as_ref().is_none_or(|code| code.eq_ignore_ascii_case(currency))
            && request.email.as_ref().is_none_or(is_of_email)
    }

    fn add_part(&mut self, part: v1::ListOrdersResponse) {
        self.total += part.total;
        for revenue in &part.revenue {
            add_revenue(&mut self.revenue, revenue);
        }
        for order in part.orders {
            self.page.offer(order.placed_at, order.key, || order);
        }
    }

    /// One shard's contribution to a page.
    fn into_part(self) -> v1::ListOrdersResponse {
        v1::ListOrdersResponse {
            orders: self.page.into_rows(),
            total: self.total,
            revenue: self.revenue,
            ..Default::default()
        }
    }

    fn into_page(mut self) -> v1::ListOrdersResponse {
        let rules = &self.view.workspace_or_empty(&self.space).purchase_rules;
        sort_revenue(&mut self.revenue, rules.main_currency().unwrap_or_default());
        let (orders, next_page_token) = self.page.into_page();
        v1::ListOrdersResponse {
            orders,
            next_page_token,
            total: self.total,
            revenue: self.revenue,
            ..Default::default()
        }
    }
}

impl RowCollector for OrderList {
    fn add_customer(&mut self, customer: &Customer, results: &CustomerResults) {
        for order in &results.orders {
            if !self.includes(order) {
                continue;
            }
            let workspace = self.view.workspace_or_empty(&self.space);
            self.total += 1;
            self.page.offer(
                order.placed_at.0,
                order_key(&self.space, &customer.key, order),
                || order_to_proto((&self.space, workspace), &self.scope, &customer.key, order),
            );

            if order.counts() {
                let earned = v1::OrderTotal {
                    orders: 1,
                    amount: from_millionths(order.net().into()),
                    without_amount: order.total().is_none().into(),
                };
                let rule = order.credit.as_ref().map(|credit| credit.rule);
                let added = currency_results(currency_of(order, workspace), rule, earned);
                add_revenue(&mut self.revenue, &added);
            }
        }
    }
}
