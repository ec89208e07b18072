//! Changes customers' tags, and counts the tags in use.

use super::CustomersService;
use crate::audiences::members;
use crate::executions::run_blocking_read;
use crate::limits;
use crate::walk::{CustomerWalk, MAX_PAGE_BYTES, fraction_complete};
use prost::Message;
use sojourn_engine::clock;
use sojourn_engine::owner::Shard;
use sojourn_engine::shard::queries::scan::RecordDetail;
use sojourn_journey::customers::lists::check_tag_attribute_name;
use sojourn_journey::data::list::{
    ListEdit, TAGS_ATTRIBUTE, check_item, item_comparison_key, items_of,
};
use sojourn_journey::data::signal::{TAGGED, TAGGED_SOURCE};
use sojourn_journey::data::value::Value;
use sojourn_node_runtime::access::signals::SourceCheck;
use sojourn_node_runtime::errors::invalid_field;
use sojourn_node_runtime::fields::{validate_actor, validate_workspace};
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::forward::to_owner::ReadFreshness;
use sojourn_node_runtime::signals::send_batch;
use sojourn_proto::rpc::{Rpc as _, customers};
use sojourn_proto::v1;
use std::collections::BTreeMap;
use std::ops::ControlFlow;
use std::sync::Arc;
use tonic::{Code, Status};
use xxhash_rust::xxh3::xxh3_64;

/// The size of one request's tags as JSON. Each customer's signal repeats them.
const MAX_TAG_CHANGE_BYTES: usize = 2 << 10;
const MEMBERS_TAGGED_PER_REQUEST: u32 = 500;

impl CustomersService {
    pub(super) async fn change_tags(
        &self,
        call: CallContext,
        request: v1::ChangeTagsRequest,
    ) -> Result<v1::ChangeTagsResponse, Status> {
        let space = validate_workspace(&request.workspace)?;
        let signal = tagging_signal(&request)?;
        SourceCheck::new(&self.api, &call, customers::ChangeTags::PATH).check(
            &self.api,
            space,
            TAGGED_SOURCE,
        )?;
        let (keys, next_page_token) = self.customers_to_tag(&call, &request).await?;

        let signals = Vec::from_iter(
            keys.iter().map(|key| v1::Signal { identifiers: vec![key.clone()], ..signal.clone() }),
        );
        let batch = v1::SendBatchRequest { workspace: space.to_owned(), signals };
        let results = send_batch(&self.api, call, batch).await?.results;

        let progress = fraction_complete(&next_page_token);
        let mut response =
            v1::ChangeTagsResponse { next_page_token, progress, ..Default::default() };
        for (key, item) in keys.into_iter().zip(results) {
            match item.result {
                Some(v1::item_result::Result::Error(error)) => {
                    response.failures.push(to_tag_failure(key, error))
                }
                _ => response.done += 1,
            }
        }
        Ok(response)
    }

    /// The customers that a request names, and the token for the rest of its audience.
    async fn customers_to_tag(
        &self,
        call: &CallContext,
        request: &v1::ChangeTagsRequest,
    ) -> Result<(Vec<v1::Identifier>, String), Status> {
        let most = limits::MAX_BATCH_SIGNALS;
        if request.customers.is_empty() == request.audience.is_empty()
            || request.customers.len() > most
        {
            return Err(invalid_field(
                "customers",
                format!("expected either 1 to {most} customers or an audience"),
            ));
        }
        if request.audience.is_empty() {
            return Ok((request.customers.clone(), String::new()));
        }

        let listing = v1::ListAudienceMembersRequest {
            workspace: request.workspace.clone(),
            name: request.audience.clone(),
            page_size: MEMBERS_TAGGED_PER_REQUEST,
            page_token: request.page_token.clone(),
            ..Default::default()
        };
        let page = members::read_page(&self.api, call, &listing).await?;
        let keys =
            page.members.into_iter().filter_map(|member| member.identifiers.into_iter().next());
        Ok((keys.collect(), page.next_page_token))
    }

    pub(super) async fn list_tags(
        &self,
        call: CallContext,
        request: v1::ListTagsRequest,
    ) -> Result<v1::ListTagsResponse, Status> {
        let api = &*self.api;
        let space = validate_workspace(&request.workspace)?;
        let attribute = resolve_tag_attribute(&request.attribute)?;
        let start =
            CustomerWalk::new(&call, &format!("{space} tags {attribute}"), &request.page_token)?;

        let read = |shard: u16, walk: CustomerWalk| {
            let request = v1::ListTagsRequest {
                workspace: space.to_owned(),
                attribute: attribute.to_owned(),
                page_token: walk.token(),
            };
            let call = call.for_shard(shard);
            async move {
                let here = |shard: Arc<Shard>, _: ReadFreshness| {
                    let request = request.clone();
                    run_blocking_read(move || count_tags_in_shard(&shard, &request, walk))
                };
                api.owners.read(&call, shard, &request, None, here, customers::ListTags).await
            }
        };
        let (parts, next_page_token) = start
            .read_shards(api, &call, read, |part: &v1::ListTagsResponse| {
                part.next_page_token.clone()
            })
            .await?;

        let mut counts = TagCounts::default();
        for count in parts.into_iter().flat_map(|part| part.tags) {
            counts.add(count);
        }
        Ok(counts.into_page(next_page_token))
    }
}

fn resolve_tag_attribute(given: &str) -> Result<&str, Status> {
    let name = if given.is_empty() { TAGS_ATTRIBUTE } else { given };
    check_tag_attribute_name(name).map_err(|why| invalid_field("attribute", why))?;
    Ok(name)
}

/// Validates a request's tags, and returns the signal for them without its customer.
fn tagging_signal(request: &v1::ChangeTagsRequest) -> Result<v1::Signal, Status> {
    let object =
        |name: &str, value: Value| Value::Map(BTreeMap::from([(name.to_owned(), value)])).to_json();
    let edit = ListEdit { add: request.add.clone(), remove: request.remove.clone() };
    let attributes = object(resolve_tag_attribute(&request.attribute)?, edit.to_value());
    if edit == ListEdit::default() || attributes.len() > MAX_TAG_CHANGE_BYTES {
        return Err(invalid_field(
            "add",
            format!(
                "expected tags to add or remove, of at most {MAX_TAG_CHANGE_BYTES} bytes in all"
            ),
        ));
    }

    for tag in &edit.add {
        check_item(tag).map_err(|why| invalid_field("add", why))?;
        if edit
            .remove
            .iter()
            .any(|removed| item_comparison_key(removed) == item_comparison_key(tag))
        {
            return Err(invalid_field("add", format!("{tag:?} cannot be both added and removed")));
        }
    }

    let actor = Value::String(validate_actor(&request.actor)?.to_owned());
    Ok(v1::Signal {
        id: format!("tags.{}.{:x}", clock::wall().0, xxh3_64(attributes.as_bytes())),
        source: TAGGED_SOURCE.to_owned(),
        r#type: TAGGED.to_owned(),
        data: object("actor", actor).into(),
        attributes: attributes.into(),
        edit_lists: true,
        ..v1::Signal::default()
    })
}

pub(super) fn to_tag_failure(customer: v1::Identifier, error: v1::ItemError) -> v1::TagFailure {
    let is_final = matches!(
        Code::from(error.code),
        Code::InvalidArgument | Code::FailedPrecondition | Code::NotFound
    );
    v1::TagFailure { customer: Some(customer), reason: error.message, retry: !is_final }
}

#[derive(Default)]
struct TagCounts {
    by_key: BTreeMap<String, v1::TagCount>,
    bytes: usize,
}

impl TagCounts {
    fn add(&mut self, count: v1::TagCount) {
        if let Some(known) = self.by_key.get_mut(&count.key) {
            known.customers += count.customers;
        } else {
            self.bytes += count.encoded_len();
            self.by_key.insert(count.key.clone(), count);
        }
    }

    fn into_page(self, next_page_token: String) -> v1::ListTagsResponse {
        let progress = fraction_complete(&next_page_token);
        v1::ListTagsResponse {
            tags: self.by_key.into_values().collect(),
            next_page_token,
            progress,
        }
    }
}

fn count_tags_in_shard(
    shard: &Shard,
    request: &v1::ListTagsRequest,
    walk: CustomerWalk,
) -> Result<v1::ListTagsResponse, Status> {
    let mut counts = TagCounts::default();
    let token = walk.visit(shard, &request.workspace, RecordDetail::Whole, |_, record| {
        let list = record.customer.attributes.get(&request.attribute);
        let tags = list.into_iter().flat_map(|list| items_of(&list.value));
        for (key, tag) in BTreeMap::from_iter(tags.map(|tag| (item_comparison_key(&tag), tag))) {
            counts.add(v1::TagCount { tag, key, customers: 1 });
        }
        Ok(if counts.bytes >= MAX_PAGE_BYTES {
            ControlFlow::Break(())
        } else {
            ControlFlow::Continue(())
        })
    })?;
    Ok(counts.into_page(token))
}
