//! Lists and searches customers in the order of their hashes. A page ends when it is full or its
//! time is up, and its token holds the next hash.

use super::texts;
use crate::executions::list::resolve_page_size;
use crate::executions::{read_error_status, run_blocking_read};
use crate::index::{Block, IndexPart, Indexes, Tables};
use crate::walk::{CustomerWalk, MAX_PAGE_BYTES, fraction_complete};
use memchr::memmem::Finder;
use prost::Message;
use sojourn_engine::catalog::CatalogState;
use sojourn_engine::convert::value::identifier_to_proto;
use sojourn_engine::history::stream_index::workspace_hash;
use sojourn_engine::owner::Shard;
use sojourn_engine::shard::queries::read;
use sojourn_engine::shard::queries::scan::RecordDetail;
use sojourn_engine::shard::replica::customer::CustomerState;
use sojourn_formats::{fold, squash};
use sojourn_journey::customers::broadcast::{ENROLLED_SIGNAL_TYPE, broadcast_of_journey};
use sojourn_journey::customers::contact::consent;
use sojourn_journey::customers::customer::Customer;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::errors;
use sojourn_node_runtime::fields::validate_workspace;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::forward::to_owner::ReadFreshness;
use sojourn_proto::{rpc, v1};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;
use std::sync::Arc;
use std::time::Instant;
use tonic::Status;

const MAX_SEARCH_BYTES: usize = 512;
/// Characters shown of a name or an attribute's value.
const MAX_SHOWN_CHARS: usize = 80;

struct Search {
    workspace: String,
    /// In folded form.
    words: Vec<String>,
    /// Ties a page token to this search.
    subject: String,
    with_attributes: bool,
    count_only: bool,
}

pub(super) async fn list(
    api: &ApiContext,
    call: &CallContext,
    request: &v1::ListCustomersRequest,
) -> Result<v1::ListCustomersResponse, Status> {
    let size = resolve_page_size(request.page_size)?;
    let search = Arc::new(Search::new(request)?);
    let start = CustomerWalk::new(call, &search.subject, &request.page_token)?;
    let first = api.shards.shard_of(start.from);
    let count = api.shards.count();

    let mut page = v1::ListCustomersResponse::default();
    for number in call.shards(first, count) {
        let walk = start.in_shard(number, count);
        let room = size.saturating_sub(page.customers.len());
        let is_over = room == 0 || page.encoded_len() >= MAX_PAGE_BYTES || walk.is_out_of_time();
        if number > first && is_over {
            page.next_page_token = walk.token();
            break;
        }

        let part = v1::ListCustomersRequest {
            page_size: room as u32,
            page_token: walk.token(),
            ..request.clone()
        };
        let here = |shard: Arc<Shard>, _: ReadFreshness| {
            let search = search.clone();
            // A replica that is out of touch could miss any number of opt-outs.
            let catalog = api.catalog.group().is_current().then(|| api.catalog.state());
            run_blocking_read(move || scan(&shard, &search, catalog.as_deref(), walk, room))
        };
        let call = call.for_shard(number);
        let part = api.owners.read(&call, number, &part, None, here, rpc::customers::List).await?;

        if request.count_only {
            page.count += part.count;
        } else {
            page.customers.extend(part.customers);
        }
        page.next_page_token = part.next_page_token;
        if !page.next_page_token.is_empty() {
            break;
        }
    }

    page.progress = fraction_complete(&page.next_page_token);
    Ok(page)
}

/// Reads one shard: the index's candidates, and then everyone whom it does not cover yet.
fn scan(
    shard: &Shard,
    search: &Search,
    catalog: Option<&CatalogState>,
    walk: CustomerWalk,
    room: usize,
) -> Result<v1::ListCustomersResponse, Status> {
    let mut page = v1::ListCustomersResponse::default();
    let passive = passive_signal_type_ids(shard);
    let mut bytes = 0;
    let mut add = |page: &mut v1::ListCustomersResponse, state: &CustomerState| {
        match search.matching_attributes(&state.customer) {
            None => {}
            Some(_) if search.count_only => page.count += 1,
            Some(matches) => {
                let summary = summarise_customer(state, search, catalog, matches, &passive);
                bytes += summary.encoded_len();
                page.customers.push(summary);
            }
        }
        if page.customers.len() >= room || bytes >= MAX_PAGE_BYTES {
            ControlFlow::Break(())
        } else {
            ControlFlow::Continue(())
        }
    };

    let (candidates, unread) = search.candidates(shard, walk);
    let mut is_over = false;
    for (hash, is_certain) in candidates {
        if is_certain && search.count_only {
            page.count += 1;
            continue;
        }
        if is_over {
            page.next_page_token = walk.starting_at(hash).token();
            return Ok(page);
        }
        let (bucket, _) = read::bucket(shard, hash).map_err(|e| read_error_status(&e))?;
        for state in texts::customers_in_bucket(&bucket, &search.workspace) {
            is_over |= add(&mut page, state).is_break() || walk.is_out_of_time();
        }
    }

    page.next_page_token = match unread.map(|hash| walk.starting_at(hash)) {
        None => String::new(),
        Some(rest) if is_over => rest.token(),
        Some(rest) => rest.visit(shard, &search.workspace, RecordDetail::Whole, |_, state| {
            Ok(add(&mut page, &state))
        })?,
    };
    Ok(page)
}

/// Hashes that may match, each with whether it is certain that exactly one customer does. The hash
/// after them is where the index ends, if it is incomplete.
type Candidates = (Vec<(u64, bool)>, Option<u64>);

impl Search {
    fn new(request: &v1::ListCustomersRequest) -> Result<Search, Status> {
        if request.search.len() > MAX_SEARCH_BYTES {
            let expected = format!("expected at most {MAX_SEARCH_BYTES} bytes");
            return Err(errors::invalid_field("search", expected));
        }
        let space = validate_workspace(&request.workspace)?;
        let text = fold(&request.search);
        Ok(Search {
            workspace: space.to_owned(),
            words: text.split_whitespace().map(str::to_owned).collect(),
            subject: format!("{space} {text}"),
            with_attributes: request.attributes,
            count_only: request.count_only,
        })
    }

    fn candidates(&self, shard: &Shard, walk: CustomerWalk) -> Candidates {
        if self.words.is_empty() && !self.count_only {
            return (Vec::new(), Some(walk.from));
        }
        // Updating the index must leave time to fill the page.
        let now = Instant::now();
        let indexes = Indexes::for_shard(shard);
        match indexes.refresh_tables(
            shard,
            IndexPart::Customers,
            now + walk.until.saturating_duration_since(now) / 2,
        ) {
            Ok(tables) => (
                self.candidates_in(&tables, walk.from),
                tables.first_unread_hash(IndexPart::Customers),
            ),
            // The scan reports the error when it reaches that customer.
            Err(_) => (Vec::new(), Some(walk.from)),
        }
    }

    fn candidates_in(&self, tables: &Tables, from: u64) -> Vec<(u64, bool)> {
        // The index has no attribute names, so it can check only the text of `name=text`.
        let texts =
            self.words.iter().map(|word| word.split_once('=').map_or(&**word, |(_, text)| text));
        let parts: Vec<Finder<'_>> = texts.clone().map(Finder::new).collect();
        let address = texts.clone().flat_map(texts::addresses).next();
        // An address, or else the longest word, is probably the rarest.
        let rarest = address.or(texts.max_by_key(|text| text.len()));
        let needle = Finder::new(rarest.unwrap_or_default());
        let is_exact = !self.words.iter().any(|word| word.contains('='));
        let workspace = workspace_hash(self.workspace.as_bytes());

        let blocks = tables.customers.blocks.iter();
        let mut found = Vec::new();
        for block in blocks.skip_while(|block| block.hashes().last() < Some(&from)) {
            let start = found.len();
            block.search(workspace, texts::SearchColumn::Values, &needle, |row, values| {
                let has_all = parts.iter().all(|part| part.find(values.as_bytes()).is_some());
                if has_all || block.is_abridged(row) {
                    found.push((
                        block.hashes()[row],
                        has_all && is_exact && block.has_unique_hash(row),
                    ));
                }
            });
            if address.is_none() && !parts.is_empty() {
                found.extend(block.hashes_of_abridged_rows(workspace).map(|hash| (hash, false)));
                found[start..].sort_unstable();
            }
        }

        let unread = tables.first_unread_hash(IndexPart::Customers);
        found.dedup_by_key(|(hash, _)| *hash);
        found.retain(|(hash, _)| *hash >= from && unread.is_none_or(|end| *hash < end));
        found
    }

    /// If every word occurs in the customer's record, the attributes that contain one.
    fn matching_attributes(&self, customer: &Customer) -> Option<BTreeMap<String, String>> {
        let mut attributes = BTreeMap::new();
        if self.words.is_empty() {
            return Some(attributes);
        }

        let mut found = vec![false; self.words.len()];
        let mut look = |name: &str, value: &str| {
            let value = fold(value);
            let mut any = false;
            for (word, found) in self.words.iter().zip(&mut found) {
                let named = word.split_once('=');
                if value.contains(word.as_str())
                    || named.is_some_and(|(key, text)| value.contains(text) && key == fold(name))
                {
                    *found = true;
                    any = true;
                }
            }
            any
        };

        for identifier in &customer.identifiers {
            look(&identifier.name, &identifier.value);
        }
        for (name, attribute) in &customer.attributes {
            let value = attribute.value.to_text();
            if !value.is_empty() && look(name, &value) {
                attributes.insert(name.clone(), shorten(&value));
            }
        }
        found.iter().all(|found| *found).then_some(attributes)
    }
}

fn summarise_customer(
    state: &CustomerState,
    search: &Search,
    catalog: Option<&CatalogState>,
    matches: BTreeMap<String, String>,
    passive: &[u32],
) -> v1::CustomerSummary {
    let customer = &*state.customer;
    let attributes = customer
        .attributes
        .iter()
        .filter(|_| search.with_attributes)
        .map(|(name, one)| (name.clone(), shorten(&one.value.to_text())));
    let journeys: BTreeSet<String> =
        customer.runs.iter().filter(|run| run.is_active()).map(|run| run.journey.clone()).collect();

    let consent = catalog.map(|catalog| catalog.describe_consent(&state.workspace, customer));
    let unsubscribed = match &consent {
        Some(consent) => consent.unsubscribed_at.is_some() && !consent.phone_only,
        None => consent::unsubscribed_at(customer).is_some(),
    };
    // The signal that starts a broadcast is not in the trace.
    let broadcasts =
        customer.runs.iter().filter(|run| broadcast_of_journey(&run.journey).is_some());

    v1::CustomerSummary {
        identifiers: customer.identifiers.iter().map(identifier_to_proto).collect(),
        name: shorten(&display_name(customer)),
        journeys: journeys.into_iter().collect(),
        tags: customer.tags(),
        unsubscribed,
        matches,
        attributes: attributes.collect(),
        last_activity_at: last_activity(state, &[]).max(broadcasts.map(|run| run.started.0).max()),
        last_own_activity_at: last_activity(state, passive),
        consent,
    }
}

/// The numbers that a shard's traces give to the types of things that are done to a customer.
fn passive_signal_type_ids(shard: &Shard) -> Vec<u32> {
    let state = shard.context.state.lock();
    (1..)
        .zip(state.traces.types())
        .filter(|(_, kind)| {
            [ENROLLED_SIGNAL_TYPE, "email.sent", "email.bounced"].contains(&kind.as_str())
        })
        .map(|(number, _)| number)
        .collect()
}

/// A merge brings the other customer's attributes, but not their trace.
fn last_activity(state: &CustomerState, ignored: &[u32]) -> Option<i64> {
    let signals = sojourn_paths::steps(state.trace.bytes())
        .filter(|step| !ignored.contains(&step.activity))
        .map(|step| step.time);
    let attributes = state.customer.attributes.values().map(|one| one.occurred.0);
    signals.chain(attributes).max()
}

pub(crate) fn display_name(customer: &Customer) -> String {
    let attribute = |names: &[&str]| {
        customer
            .attributes
            .iter()
            .filter(|(name, _)| names.contains(&squash(name).as_str()))
            .map(|(_, attribute)| attribute.value.to_text())
            .find(|text| !text.is_empty())
    };
    attribute(&["name", "fullname", "displayname"]).unwrap_or_else(|| {
        let first = attribute(&["firstname", "givenname"]);
        let last = attribute(&["lastname", "familyname", "surname"]);
        Vec::from_iter(first.into_iter().chain(last)).join(" ")
    })
}

pub(crate) fn shorten(text: &str) -> String {
    match text.char_indices().nth(MAX_SHOWN_CHARS) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn page_token_encoding_matches_earlier_releases() {
        let request =
            v1::ListCustomersRequest { workspace: "default".into(), ..Default::default() };
        let search = Search::new(&request).unwrap();
        let text = "4fb1b99e534a7b1d.51becc81d6e0209f";
        let walk =
            |token| CustomerWalk::new(&CallContext::internal(), &search.subject, token).unwrap();
        assert_eq!(walk("").starting_at(0x51becc81d6e0209f).token(), text);
        assert_eq!(walk(text).from, 0x51becc81d6e0209f);
        assert_eq!(walk("").token(), "4fb1b99e534a7b1d.0000000000000000");
    }
}
