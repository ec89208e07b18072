//! Exports a person as JSON Lines: each of their customers in turn, and each customer's linked
//! records.

mod audiences;
mod consent;
mod hook_events;
pub(super) mod lines;
pub(super) mod record;
mod results;

use super::peer;
use super::subject::DataSubject;
use crate::privacy::service::PrivacyService;
use sojourn_engine::convert::value::identifier_to_proto;
use sojourn_engine::erasure::matcher::PersonMatcher;
use sojourn_journey::data::identifier::customer_hash;
use sojourn_journey::data::signal::Identifier;
use sojourn_node_journeys::executions::run_blocking_read;
use sojourn_node_journeys::linking::{customer_or_empty, is_linking_enabled};
use sojourn_node_runtime::errors::with_reason;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::page_token::{self, Hex, List, PageToken};
use sojourn_proto::cluster::{ExportRecord, erasure_request::Step};
use sojourn_proto::v1;
use tonic::{Code, Status};

/// Starts the page token of a scan in progress.
const SCAN_TOKEN_PREFIX: &str = "s/";
/// Starts a page token that holds [`RemainingRecords`]. A token without a prefix is an
/// [`ExportPageToken`] for the customer that the request names.
const QUEUE_TOKEN_PREFIX: &str = "q/";

sojourn_node_runtime::page_token! {
    /// A hash of the customer's identifiers, the number of the one being exported, and the text of
    /// its cursor.
    struct ExportPageToken {
        links: Hex<16>,
        number: usize,
        cursor: String,
    } joined by "/"
}

sojourn_node_runtime::page_token! {
    /// A record ID for each customer that is left, and the position in the first.
    struct RemainingRecords {
        customers: List<String, '.'>,
        position: Option<ExportPageToken>,
    } joined by "/"
}

/// Handles `Privacy.Export`.
pub(crate) async fn export(
    api: &PrivacyService,
    call: CallContext,
    request: v1::ExportCustomerRequest,
) -> Result<v1::ExportCustomerResponse, Status> {
    let subject =
        DataSubject::new(api, &request.workspace, request.customer.clone(), request.scope)?;
    let token = request.page_token.as_str();
    if token.is_empty() || token.starts_with(SCAN_TOKEN_PREFIX) {
        return first_page(&subject, &call, token.trim_start_matches(SCAN_TOKEN_PREFIX)).await;
    }
    let queue = match token.strip_prefix(QUEUE_TOKEN_PREFIX) {
        Some(queue) => {
            RemainingRecords::decode(queue).ok_or_else(page_token::invalid_token_error)?
        }
        None => RemainingRecords {
            customers: List(vec![subject.id()]),
            position: page_token::read(token)?,
        },
    };
    next_page(&subject, &call, queue).await
}

/// Finds the person's records, and returns the first of them with the lines that belong to no
/// record.
async fn first_page(
    subject: &DataSubject<'_>,
    call: &CallContext,
    token: &str,
) -> Result<v1::ExportCustomerResponse, Status> {
    let catalog = &subject.api.catalog;
    let mut scan = subject.scan(token)?;
    let Some(selection) = subject.search(call, &mut scan).await? else {
        let next_page_token = format!("{SCAN_TOKEN_PREFIX}{}", scan.into_token());
        return Ok(v1::ExportCustomerResponse { next_page_token, ..Default::default() });
    };
    if !subject.is_known(&selection)? {
        return Err(with_reason(
            Code::NotFound,
            "not_found",
            subject.not_found_message(&selection),
        ));
    }

    let found = subject.inspect(call, &selection).await?;
    let mut hooks = hook_events::HookExport {
        workspace: subject.workspace.to_owned(),
        person: PersonMatcher::new(subject.workspace),
        is_shared: selection.is_shared,
    };
    for record in found.values() {
        hooks.person.extend(&record.terms, &record.addresses);
        record.readable.iter().for_each(|address| hooks.person.add_address(address));
    }
    let state = catalog.state();
    let (events, notes) = run_blocking_read(move || Ok(hooks.run(&state))).await?;

    let queue = RemainingRecords { customers: List(selection.covered.clone()), position: None };
    let mut page = next_page(subject, call, queue).await?;
    let topics = lines::topic_lines(&catalog.state(), subject.workspace, found.keys());
    let addresses = found.into_values().flat_map(|record| record.readable);
    let mut listed = lines::suppression_lines(&catalog.state(), subject.workspace, addresses);
    listed.retain(|line| !page.lines.contains(line));
    listed.extend(topics);
    let after_customer = page.lines.len().min(1);
    page.lines.splice(after_customer..after_customer, listed);

    page.notes = selection.notes();
    page.lines.extend(selection.signals);
    page.lines.extend(events);
    page.notes.extend(notes);
    page.records = selection.records;
    Ok(page)
}

async fn next_page(
    subject: &DataSubject<'_>,
    call: &CallContext,
    mut queue: RemainingRecords,
) -> Result<v1::ExportCustomerResponse, Status> {
    let Some(id) = queue.customers.0.first() else {
        return Ok(v1::ExportCustomerResponse::default());
    };

    let api = subject.api;
    let space = subject.workspace;
    let keys = linked_record_keys(subject, call, id).await?;
    let links =
        Hex(keys.iter().fold(0_u64, |all, key| all.rotate_left(1) ^ customer_hash(space, key)));
    let (mut number, cursor) = match queue.position {
        None => (0, String::new()),
        Some(token) if token.links == links => (token.number, token.cursor),
        Some(_) => return Err(links_changed_error()),
    };

    let key =
        Some(identifier_to_proto(keys.get(number).ok_or_else(page_token::invalid_token_error)?));
    // Without the flag, an owner that runs 0.6.0 would add the suppressions a second time.
    let step = Step::Export(ExportRecord { key, cursor, without_suppressions: true });
    let page = peer::run_step(api, call, space, step).await?.page.unwrap_or_default();

    number += usize::from(page.cursor.is_empty());
    queue.position =
        (number < keys.len()).then_some(ExportPageToken { links, number, cursor: page.cursor });
    if queue.position.is_none() {
        queue.customers.0.remove(0);
    }
    let next_page_token = match queue.customers.0.as_slice() {
        [] => String::new(),
        [only] if *only == subject.id() && queue.position.is_some() => queue.position.encode(),
        _ => format!("{QUEUE_TOKEN_PREFIX}{}", queue.encode()),
    };
    Ok(v1::ExportCustomerResponse { lines: page.lines, next_page_token, ..Default::default() })
}

/// The keys of a record and of those that are linked with it.
async fn linked_record_keys(
    subject: &DataSubject<'_>,
    call: &CallContext,
    id: &str,
) -> Result<Vec<Identifier>, Status> {
    let key = if id == subject.id() {
        subject.identifier.clone()
    } else {
        subject.scan("")?.key_if_record_matches(call, id).await?.ok_or_else(links_changed_error)?
    };
    if !is_linking_enabled(subject.api, subject.workspace) {
        return Ok(vec![key]);
    }
    let customer = customer_or_empty(subject.api, call, subject.workspace, &key).await?;
    Ok(customer.owned_identifiers().cloned().collect())
}

fn links_changed_error() -> Status {
    let text = "the customer was merged, unlinked or erased during the export; start it again";
    with_reason(Code::FailedPrecondition, "refused", text)
}

#[cfg(test)]
mod tests {
    use super::record::Cursor;
    use super::*;

    #[test]
    fn page_token_encoding_matches_earlier_releases() {
        let token = |cursor: &str| ExportPageToken {
            links: Hex(0x77338955e20cc5eb),
            number: 1,
            cursor: cursor.to_owned(),
        };
        page_token::assert_round_trip(token(""), "77338955e20cc5eb/1/");
        page_token::assert_round_trip(token("h.70.2"), "77338955e20cc5eb/1/h.70.2");
        page_token::assert_round_trip(Cursor::Start, "");
        page_token::assert_round_trip(Cursor::Active(3), "a.3");
        page_token::assert_round_trip(Cursor::Ended(255, 1), "e.255.1");
        page_token::assert_round_trip(Cursor::History(70, 2), "h.70.2");
    }
}
