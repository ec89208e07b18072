//! The Customers service, which looks up customers.

pub(crate) mod list;
mod register;

pub(crate) use register::register;

use crate::audiences::{index, membership};
use crate::executions::target::Known;
use crate::executions::{Target, find_customer, read_target, reading, unreadable};
use crate::linking::convert::{conflict_to, link_to};
use sojourn_engine::convert::event::status_to;
use sojourn_engine::convert::value::{identifier_to, value_to};
use sojourn_engine::owner::Shard;
use sojourn_engine::shard::customer::{CustomerState, Slot};
use sojourn_journey::customer::{Customer, Run};
use sojourn_journey::signal::Identifier;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::errors;
use sojourn_node_runtime::every_shard::every_shard;
use sojourn_node_runtime::fields::{identifier, workspace};
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::forward::to_owner::ReadFreshness;
use sojourn_node_runtime::service;
use sojourn_proto::{rpc, v1};
use std::ops::Bound;
use std::sync::Arc;
use std::time::Instant;
use tonic::Status;

/// Customers of one answer when no limit is given, and at most.
const FOUND: usize = 20;
const FOUND_MAX: usize = 100;
/// Buckets looked at under one lock.
const SCAN: usize = 1_024;

service!(CustomersService);

/// Which customers are looked for.
#[derive(Clone)]
struct Wanted {
    workspace: String,
    prefix: String,
    limit: usize,
}

impl Wanted {
    fn of(request: &v1::FindCustomersRequest) -> Result<Wanted, Status> {
        let prefix = request.prefix.trim().to_lowercase();
        if prefix.is_empty() {
            let text = "it is missing: expected the start of an identifier";
            return Err(errors::invalid_field("prefix", text));
        }
        let limit = match request.limit as usize {
            0 => FOUND,
            n if n > FOUND_MAX => {
                let text = format!("{n}: expected at most {FOUND_MAX}");
                return Err(errors::invalid_field("limit", text));
            }
            n => n,
        };
        Ok(Wanted {
            workspace: workspace(&request.workspace)?.to_owned(),
            prefix,
            limit,
        })
    }

    fn is(&self, identifier: &Identifier) -> bool {
        let value = identifier.value.to_lowercase();
        let rest = self.prefix.strip_prefix(&identifier.name);
        let rest = rest.and_then(|rest| rest.strip_prefix('='));
        value.starts_with(&self.prefix) || rest.is_some_and(|rest| value.starts_with(rest))
    }
}

/// Those of one shard, the first by key.
fn find(
    shard: &Arc<Shard>,
    wanted: &Wanted,
    until: Instant,
) -> Result<v1::FindCustomersResponse, Status> {
    let mut customers = Vec::new();
    let mut more = false;
    let mut from = Bound::Unbounded;
    loop {
        let slots: Vec<(u64, Slot)> = {
            let state = shard.context.state.lock();
            let range = state.buckets.iter_from(from).take(SCAN);
            range.map(|(hash, slot)| (*hash, slot.clone())).collect()
        };
        let Some((last, _)) = slots.last() else {
            break;
        };
        from = Bound::Excluded(*last);
        for (_, slot) in &slots {
            let bucket = slot.open().map_err(|e| unreadable(&e.into()))?;
            let records = bucket.iter().flat_map(|bucket| bucket.iter());
            for customer in records.filter(|record| record.pointer().is_none()) {
                let mut identifiers = customer.customer.identifiers.iter();
                if customer.workspace == wanted.workspace && identifiers.any(|i| wanted.is(i)) {
                    customers.push(found(customer));
                }
            }
        }
        more |= first(&mut customers, wanted.limit);
        if Instant::now() >= until {
            more = true;
            break;
        }
    }
    Ok(v1::FindCustomersResponse {
        customers,
        more,
        missing_shards: Vec::new(),
    })
}

/// Keeps the first by key, and says whether there were more.
fn first(customers: &mut Vec<v1::FoundCustomer>, limit: usize) -> bool {
    let key = |c: &v1::FoundCustomer| {
        let key = c.identifiers.first();
        key.map(|k| (k.value.clone(), k.name.clone()))
    };
    customers.sort_by_cached_key(key);
    let more = customers.len() > limit;
    customers.truncate(limit);
    more
}

fn found(customer: &CustomerState) -> v1::FoundCustomer {
    let customer = &customer.customer;
    let inside = customer.runs.iter().filter(|r| r.is_active()).count();
    v1::FoundCustomer {
        identifiers: customer.identifiers.iter().map(identifier_to).collect(),
        inside: u32::try_from(inside).unwrap_or(u32::MAX),
    }
}

fn shown(
    api: &ApiContext,
    known: &Known,
    seen: &ReadFreshness,
) -> Result<v1::GetCustomerResponse, Status> {
    let (record, now) = (&known.customer, sojourn_engine::clock::wall());
    let index = index(&known.shard.context.view(), &known.workspace);
    let current = membership::current(&known.shard, &index, known.hash, record, now);
    let current = current.map_err(|e| unreadable(&e))?;
    Ok(v1::GetCustomerResponse {
        position: Some(seen.position),
        age_ms: seen.age_ms,
        audiences: membership::all_to_proto(&index, &current),
        ..customer_to(api, &known.workspace, &record.customer)
    })
}

/// Converts a customer to the public form, without a position or memberships.
pub(crate) fn customer_to(
    api: &ApiContext,
    workspace: &str,
    customer: &Customer,
) -> v1::GetCustomerResponse {
    let conflicts = customer.links.conflicts.iter();
    let attributes = customer.attributes.iter().map(|(name, attribute)| {
        let info = v1::FactInfo {
            value: Some(value_to(&attribute.value)),
            occurred: attribute.occurred.0,
        };
        (name.clone(), info)
    });
    let run = |r: &Run| v1::CustomerRun {
        execution: r.id(workspace, &customer.key).to_string(),
        journey: r.journey.clone(),
        version: r.version,
        instance: r.instance.clone(),
        status: status_to(r.status) as i32,
        outcome: r.outcome.clone(),
        started_at: r.started.0,
        ended_at: r.ended.map(|t| t.0),
    };
    v1::GetCustomerResponse {
        identifiers: customer.identifiers.iter().map(identifier_to).collect(),
        attributes: attributes.collect(),
        runs: customer.runs.iter().map(run).collect(),
        links: customer.links.linked.iter().map(link_to).collect(),
        conflicts: conflicts.map(|c| conflict_to(customer, c)).collect(),
        // A replica that is out of touch could miss any number of opt-outs.
        consent: (api.catalog.group().is_current())
            .then(|| api.catalog.state().consent(workspace, customer)),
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
        let wanted = Wanted::of(&request)?;
        let here = |shard: Arc<Shard>, until| {
            let wanted = wanted.clone();
            reading(move || find(&shard, &wanted, until))
        };
        let (parts, missing_shards) =
            every_shard(&self.api, &call, &request, here, rpc::customers::Find).await?;
        let mut more = parts.iter().any(|part| part.more);
        let mut customers = parts.into_iter().flat_map(|part| part.customers).collect();
        more |= first(&mut customers, wanted.limit);
        Ok(v1::FindCustomersResponse {
            customers,
            more,
            missing_shards,
        })
    }

    pub(crate) async fn list(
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
        let key = identifier("customer", request.customer.clone())?;
        let target = Target::of_customer(workspace(&request.workspace)?, key);
        let api = self.api.clone();
        let read = move |shard, seen: ReadFreshness, target: &Target| {
            shown(&api, &find_customer(shard, &seen, target)?, &seen)
        };
        let (options, method) = (request.options.as_ref(), rpc::customers::Get);
        read_target(&self.api, &call, &target, (method, &request), options, read).await
    }
}
