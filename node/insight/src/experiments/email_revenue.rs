//! Sums the orders that some emails have earned. It reads the customers' own results, because the
//! shards' sums cannot say how much revenue varies between customers.

use crate::paths::{PathsService, missing_shards_error};
use crate::results::{RowCollector, counting_progress, currency_of, scan_shard};
use sojourn_engine::catalog::View;
use sojourn_engine::owner::Shard;
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::customers::results::{CustomerResults, EmailStep, from_millionths};
use sojourn_node_runtime::every_shard::every_shard;
use sojourn_node_runtime::fields::validate_workspace;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::{rpc, v1};
use std::collections::BTreeMap;
use std::sync::Arc;
use tonic::Status;

pub(super) async fn sum(
    paths: &PathsService,
    call: CallContext,
    request: v1::SumEmailRevenueRequest,
) -> Result<v1::SumEmailRevenueResponse, Status> {
    let api = &*paths.api;
    let space = validate_workspace(&request.workspace)?;
    if call.shard.is_none() && counting_progress(api, space, "").await?.is_some() {
        return Err(Status::unavailable("orders are still being counted; try again shortly"));
    }

    let mut all = RevenueSums {
        space: space.to_owned(),
        request: request.clone(),
        view: api.catalog.newest_view(),
        sums: BTreeMap::new(),
    };
    let here = |shard: Arc<Shard>, _| {
        let empty = all.clone();
        async move { Ok(scan_shard(shard, space, empty).await?.into_response()) }
    };
    let method = rpc::experiments::SumEmailRevenue;
    let (parts, missing_shards) = every_shard(api, &call, &request, here, method).await?;
    if !missing_shards.is_empty() {
        return Err(missing_shards_error());
    }

    parts.into_iter().flat_map(|part| part.sums).for_each(|sum| all.add(sum));
    Ok(all.into_response())
}

#[derive(Clone)]
struct RevenueSums {
    space: String,
    request: v1::SumEmailRevenueRequest,
    view: Arc<View>,
    /// By email and currency.
    sums: BTreeMap<(u32, String), v1::EmailRevenueSum>,
}

impl RevenueSums {
    fn position_of(&self, email: &EmailStep) -> Option<u32> {
        let mut sets = (0..).zip(&self.request.emails);
        let found = sets.find(|(_, set)| set.places.get(&email.version) == Some(&email.place));
        found.filter(|_| email.journey == self.request.journey).map(|(position, _)| position)
    }

    fn add(&mut self, more: v1::EmailRevenueSum) {
        self.sums
            .entry((more.email, more.currency.clone()))
            .and_modify(|sum| {
                sum.orders += more.orders;
                sum.total += more.total;
                sum.squares += more.squares;
            })
            .or_insert(more);
    }

    fn into_response(self) -> v1::SumEmailRevenueResponse {
        v1::SumEmailRevenueResponse { sums: self.sums.into_values().collect() }
    }
}

impl RowCollector for RevenueSums {
    fn add_customer(&mut self, _: &Customer, results: &CustomerResults) {
        let workspace = self.view.workspace_or_empty(&self.space);
        let mut own: BTreeMap<(u32, String), (u64, f64)> = BTreeMap::new();
        for order in results.orders.iter().filter(|order| order.counts()) {
            let credit = order.credit.as_ref();
            let Some(email) = credit.and_then(|credit| self.position_of(&credit.email)) else {
                continue;
            };
            let currency = currency_of(order, workspace).to_owned();
            let (orders, total) = own.entry((email, currency)).or_default();
            *orders += 1;
            *total += from_millionths(order.net().into());
        }

        for ((email, currency), (orders, total)) in own {
            self.add(v1::EmailRevenueSum {
                email,
                currency,
                orders,
                total,
                squares: total * total,
            });
        }
    }
}
