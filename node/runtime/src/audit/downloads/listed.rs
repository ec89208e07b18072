//! Finds the customers that a response lists. A new RPC that lists customers needs an arm here.

use prost::Message;
use serde::Deserialize;
use serde::de::IgnoredAny;
use sojourn_proto::rpc::{self, Rpc as _};
use sojourn_proto::v1;
use std::collections::BTreeMap;
use xxhash_rust::xxh3::xxh3_64;

/// The parts of a path report that name customers.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Report {
    cases: Cases,
    journeys: BTreeMap<String, IgnoredAny>,
}

#[derive(Default, Deserialize)]
struct Cases {
    cases: Vec<Case>,
}

#[derive(Deserialize)]
struct Case {
    case: String,
}

fn decode<M: Message + Default>(response: &[u8]) -> M {
    M::decode(response).unwrap_or_default()
}

fn key_hashes<T>(rows: &[T], key: impl Fn(&T) -> Option<&v1::Identifier>) -> Vec<u64> {
    rows.iter().filter_map(key).map(|key| xxh3_64(key.value.as_bytes())).collect()
}

fn customers_in_report(response: &v1::PathReportResponse) -> Vec<u64> {
    let text = &response.report;
    if !text.contains("\"case\"") && !text.contains("\"journeys\"") {
        return Vec::new();
    }
    let Report { cases, journeys } = serde_json::from_str(text).unwrap_or_default();
    cases
        .cases
        .into_iter()
        .map(|row| row.case)
        .chain(journeys.into_keys())
        .map(|name| xxh3_64(name.as_bytes()))
        .collect()
}

/// Hashes of the keys or addresses in the encoded response of the RPC `path`.
pub(super) fn customer_hashes(path: &str, response: &[u8]) -> Vec<u64> {
    match path {
        rpc::audiences::ListMembers::PATH => {
            let page: v1::ListAudienceMembersResponse = decode(response);
            key_hashes(&page.members, |row| row.identifiers.first())
        }
        rpc::batches::ListResults::PATH => {
            let page: v1::ListBatchResultsResponse = decode(response);
            key_hashes(&page.results, |row| row.customer.as_ref())
        }
        rpc::customers::Find::PATH => {
            let page: v1::FindCustomersResponse = decode(response);
            key_hashes(&page.customers, |row| row.identifiers.first())
        }
        rpc::customers::List::PATH => {
            let page: v1::ListCustomersResponse = decode(response);
            key_hashes(&page.customers, |row| row.identifiers.first())
        }
        rpc::customers::ListMembers::PATH => {
            let page: v1::ListAccountMembersResponse = decode(response);
            key_hashes(&page.members, |row| row.identifiers.first())
        }
        rpc::customers::ListMessages::PATH | rpc::messages::List::PATH => {
            let page: v1::ListMessagesResponse = decode(response);
            key_hashes(&page.messages, |row| row.customer.as_ref())
        }
        rpc::customers::ListRows::PATH => {
            let page: v1::ListCustomerRowsResponse = decode(response);
            key_hashes(&page.rows, |row| row.customer.as_ref())
        }
        rpc::executions::List::PATH => {
            let page: v1::ListExecutionsResponse = decode(response);
            key_hashes(&page.executions, |row| row.customer.as_ref())
        }
        rpc::goals::ListConversions::PATH => {
            let page: v1::ListConversionsResponse = decode(response);
            key_hashes(&page.conversions, |row| row.customer.as_ref())
        }
        rpc::linking::ListConflicts::PATH => {
            let page: v1::ListConflictsResponse = decode(response);
            key_hashes(&page.conflicts, |row| row.customer.as_ref())
        }
        rpc::linking::ListJoinedAccounts::PATH => {
            let page: v1::ListJoinedAccountsResponse = decode(response);
            key_hashes(&page.merges, |row| row.customer.as_ref())
        }
        rpc::paths::Report::PATH => customers_in_report(&decode(response)),
        rpc::paths::Reports::PATH => {
            let page: v1::PathReportsResponse = decode(response);
            page.results
                .iter()
                .flat_map(|one| &one.response)
                .flat_map(customers_in_report)
                .collect()
        }
        rpc::results::ListOrders::PATH => {
            let page: v1::ListOrdersResponse = decode(response);
            key_hashes(&page.orders, |row| row.customer.as_ref())
        }
        rpc::suppressions::List::PATH => {
            let page: v1::ListSuppressionsResponse = decode(response);
            page.suppressions.iter().map(|row| xxh3_64(row.address.as_bytes())).collect()
        }
        rpc::tasks::List::PATH => {
            let page: v1::ListTasksResponse = decode(response);
            key_hashes(&page.tasks, |row| row.customer.as_ref())
        }
        _ => Vec::new(),
    }
}
