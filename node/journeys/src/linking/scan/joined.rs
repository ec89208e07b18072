//! `ListJoinedAccounts`, which finds the merges of two accounts in the links that hooks have made.

use super::Cursor;
use crate::executions::run_blocking_read;
use crate::linking::LinkingService;
use crate::linking::convert::link_to_proto;
use prost::Message;
use sojourn_engine::convert::value::identifier_to_proto;
use sojourn_engine::owner::Shard;
use sojourn_formats::hook::{Definition, SOURCE_PREFIX};
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::linking::{Link, Settings};
use sojourn_node_runtime::fields::validate_workspace;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::stored::CatalogHook;
use sojourn_proto::{rpc, v1};
use std::collections::BTreeMap;
use std::sync::Arc;
use tonic::Status;

#[derive(Clone)]
struct JoinedAccountsFinder {
    settings: Settings,
    /// The name of each hook's own ID, by the hook's name.
    id_names: BTreeMap<String, String>,
}

impl JoinedAccountsFinder {
    /// Parses the hooks' documents, which blocks.
    fn new(settings: Settings, hooks: &[Arc<CatalogHook>]) -> JoinedAccountsFinder {
        let id_names = hooks.iter().filter_map(|hook| {
            let document = v1::Hook::decode(hook.hook.clone()).ok()?.document;
            let definition = Definition::parse(&document).ok()?;
            Some((hook.name.clone(), definition.application_id_name()?.to_owned()))
        });
        JoinedAccountsFinder { settings, id_names: id_names.collect() }
    }

    fn find_merges(&self, customer: &Customer) -> Vec<v1::JoinedAccounts> {
        customer
            .links
            .linked
            .iter()
            .filter_map(|link| self.accounts_joined_by_link(customer, link))
            .collect()
    }

    fn accounts_joined_by_link(
        &self,
        customer: &Customer,
        link: &Link,
    ) -> Option<v1::JoinedAccounts> {
        let hook = link.source()?.strip_prefix(SOURCE_PREFIX)?;
        let id_name = self.id_names.get(hook).map(String::as_str);
        let accounts = self.settings.find_joined_accounts(customer, link, id_name)?;
        Some(v1::JoinedAccounts {
            customer: Some(identifier_to_proto(&customer.key)),
            accounts: accounts.iter().map(identifier_to_proto).collect(),
            link: Some(link_to_proto(link)),
        })
    }
}

pub(crate) async fn list_joined_accounts(
    service: &LinkingService,
    call: CallContext,
    request: v1::ListJoinedAccountsRequest,
) -> Result<v1::ListJoinedAccountsResponse, Status> {
    let api = &*service.api;
    let space = validate_workspace(&request.workspace)?;
    let cursor = Cursor::parse(api, &request.page_token)?;
    let Some(settings) = api.catalog.newest_view().identity(space).cloned() else {
        return Ok(v1::ListJoinedAccountsResponse::default());
    };

    let hooks = Vec::from_iter(api.catalog.state().hooks.in_workspace(space).cloned());
    let finder =
        &run_blocking_read(move || Ok(JoinedAccountsFinder::new(settings, &hooks))).await?;

    let here = |shard: Arc<Shard>, _| async move {
        let filter = finder.clone();
        let is_joined = move |customer: &Customer| !filter.find_merges(customer).is_empty();
        let (customers, next_page_token) = cursor.read_page(api, shard, space, is_joined).await?;
        let merges = customers.iter().flat_map(|customer| finder.find_merges(customer)).collect();
        Ok(v1::ListJoinedAccountsResponse { merges, next_page_token })
    };
    let method = rpc::linking::ListJoinedAccounts;
    api.owners.read(&call, cursor.shard, &request, None, here, method).await
}
