//! The ErasureLists service, which erases the customers in a file. Each row gets an ordinary
//! erasure with its own receipt.

use super::request;
use super::service::PrivacyService;
use super::subject::{DataSubject, RecordSelection};
use sojourn_engine::erasure::matcher::address_of;
use sojourn_node_journeys::executions::run_blocking_read;
use sojourn_node_journeys::uploads::file_error_status;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::stored::Erasure;
use sojourn_proto::v1::{self, ErasureState, RowOutcome};
use tonic::Status;

pub(super) async fn read(
    _: &PrivacyService,
    _: CallContext,
    request: v1::ReadErasureListRequest,
) -> Result<v1::ErasureList, Status> {
    run_blocking_read(move || {
        sojourn_formats::read_identifiers(&request).map_err(file_error_status)
    })
    .await
}

pub(super) async fn erase(
    api: &PrivacyService,
    call: &CallContext,
    row: &v1::EraseRowRequest,
) -> Result<v1::EraseRowResponse, Status> {
    // The request may have been forwarded to this node, but its calls to the shards start here.
    let call = &CallContext { forwarded: false, ..*call };
    let subject = DataSubject::new(api, &row.workspace, row.customer.clone(), row.scope)?;
    let mut scan = subject.scan(&row.page_token)?;
    let selection = subject.search(call, &mut scan).await?;
    let search_token = scan.into_token();
    let Some(selection) = selection else {
        return Ok(v1::EraseRowResponse { next_page_token: search_token, ..Default::default() });
    };

    // A second run finds the receipt of the first by this ID, and so spares a customer who has
    // signed up again.
    let key = format!("{}\0{}", subject.identifier, row.reason);
    let id = format!("row {}", request::hashed_id(&key));
    let (mut outcome, earlier, detail) =
        decide_row_outcome(&subject, &selection, &id, row.allow_unknown);
    let mut receipt = earlier.map(|erasure| erasure.id).unwrap_or_default();

    if outcome == RowOutcome::WouldErase && !row.dry_run {
        let one = v1::EraseCustomerRequest {
            workspace: row.workspace.clone(),
            customer: row.customer.clone(),
            id,
            actor: row.actor.clone(),
            reason: row.reason.clone(),
            now: false,
            allow_unknown: row.allow_unknown,
            scope: row.scope,
            search_token: search_token.clone(),
        };
        let erasure = Box::pin(request::erase(api, call, &one)).await?;
        outcome = match erasure.state() {
            ErasureState::Erasing => RowOutcome::Erasing,
            _ => RowOutcome::Erased,
        };
        receipt = erasure.id;
    }

    Ok(v1::EraseRowResponse {
        outcome: outcome.into(),
        receipt,
        detail: detail.or_else(|| describe_omissions(&selection)).unwrap_or_default(),
        needs_review: outcome == RowOutcome::Ambiguous
            || selection.unselected_customer_count() > selection.separate.len()
            || selection.is_partial,
        records: selection.records,
        next_page_token: String::new(),
        search_token,
    })
}

/// What should happen to a row, with the erasure that has dealt with it before and an explanation.
fn decide_row_outcome(
    subject: &DataSubject<'_>,
    selection: &RecordSelection,
    id: &str,
    allow_unknown: bool,
) -> (RowOutcome, Option<Erasure>, Option<String>) {
    let state = subject.api.catalog.state();
    let request_id = request::hashed_id(id);
    if let Some(earlier) = state.erasures.find_by_request_id(subject.workspace, &request_id) {
        let (outcome, detail) = if earlier.removed_at == 0 {
            (RowOutcome::Erasing, None)
        } else if selection.covered.is_empty() {
            (RowOutcome::AlreadyErased, None)
        } else {
            let text = "an earlier run with this reason erased the identifier, but it has a record now; to erase that too, \
                        give a different reason";
            (RowOutcome::Returned, Some(text.to_owned()))
        };
        return (outcome, Some(earlier), detail);
    }

    match subject.is_known(selection) {
        Ok(true) => return (RowOutcome::WouldErase, None, None),
        Ok(false) => {}
        Err(status) => return (RowOutcome::Ambiguous, None, Some(status.message().into())),
    }

    let by_address = || {
        let address = address_of(&subject.identifier)?;
        let hashes = super::records::address_hashes(&state, subject.workspace, &address);
        hashes.iter().find_map(|hash| state.erasures.find_by_address(hash).next())
    };
    let by_key = state.erasures.find_by_record(&subject.id()).next();
    match by_key.or_else(by_address) {
        Some(earlier) => (RowOutcome::AlreadyErased, Some(earlier), None),
        None if allow_unknown => (RowOutcome::WouldErase, None, None),
        None => (RowOutcome::NotFound, None, None),
    }
}

fn describe_omissions(selection: &RecordSelection) -> Option<String> {
    match selection.unselected_customer_count() {
        _ if selection.is_partial => Some("the search for other records did not finish".to_owned()),
        0 => None,
        1 => Some("1 record that may be someone else's is kept".to_owned()),
        count => Some(format!("{count} records that may be other people's are kept")),
    }
}
