//! Finds the customers of transactional messages by the address that they went to. A request names
//! its recipient, so the customer's record need not have that address.

use super::MAX_CANDIDATE_CUSTOMERS;
use sojourn_engine::convert::value::identifier_from_proto;
use sojourn_journey::customers::transactional::ADDRESS_VARIABLE;
use sojourn_journey::data::signal::Identifier;
use sojourn_journey::data::value::Value;
use sojourn_node_journeys::executions::list;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::v1;
use std::collections::BTreeSet;
use tonic::Status;

/// The keys of the customers for whom a message to this normalised address was requested at or
/// after `since`.
pub(super) async fn find_customers(
    api: &ApiContext,
    workspace: &str,
    address: &str,
    since: i64,
) -> Result<BTreeSet<Identifier>, Status> {
    let mut keys = BTreeSet::new();
    let journeys = api.catalog.newest_view().workspace_or_empty(workspace).message_journeys();
    if journeys.is_empty() || !address.contains('@') {
        return Ok(keys);
    }

    let quoted = Value::String(address.to_owned()).to_json();
    let filter = v1::ExecutionFilter {
        journeys,
        started: vec![v1::TimeRange { from: Some(since), to: None }],
        r#where: format!("vars.{ADDRESS_VARIABLE} == {quoted}"),
        ..Default::default()
    };
    let mut request = v1::ListExecutionsRequest {
        workspace: workspace.to_owned(),
        filter: Some(filter),
        ..Default::default()
    };

    loop {
        let page = Box::pin(list::list(api, request.clone(), &CallContext::internal())).await?;
        let customers = page.executions.into_iter().filter_map(|execution| execution.customer);
        keys.extend(customers.map(identifier_from_proto));

        if page.next_page_token.is_empty() || keys.len() >= MAX_CANDIDATE_CUSTOMERS {
            return Ok(keys);
        }
        request.page_token = page.next_page_token;
    }
}
