//! Opt-outs and consent, which are recorded both on the customer and, by address, in the
//! suppression list.

use super::authority::all_topic_entries_for_address;
use super::{READER_ACTOR, listing, topics};
use sojourn_engine::catalog::address::normalize;
use sojourn_engine::catalog::topics::Subscriber;
use sojourn_engine::clock;
use sojourn_engine::convert::consent::consent_statement_for_signal;
use sojourn_engine::convert::value::identifier_to_proto;
use sojourn_engine::erasure::late::is_customer_erased;
use sojourn_engine::request::{CustomerInput, Reply};
use sojourn_journey::customers::address::ADDRESS_NAMES;
use sojourn_journey::customers::contact::EMAIL_CHANNEL;
use sojourn_journey::customers::contact::consent::{
    SUBSCRIBED_SIGNAL, UNSUBSCRIBED, UNSUBSCRIBED_SIGNAL,
};
use sojourn_journey::data::signal::Identifier;
use sojourn_node_journeys::customers::CustomersService;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::errors;
use sojourn_node_runtime::fields::{parse_identifier, validate_actor, validate_workspace};
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::v1::consent_statement::{Answers, Kind, TopicAnswer};
use sojourn_proto::v1::{self, Suppression, SuppressionReason};
use std::collections::BTreeSet;
use std::sync::Arc;
use tonic::Status;

/// Lists an address as unsubscribed. Does nothing until the cluster has a suppression list.
///
/// # Errors
/// The catalog cannot be changed now.
pub async fn opt_out_address(
    api: &ApiContext,
    call: &CallContext,
    space: &str,
    address: &str,
    by: &str,
) -> Result<(), Status> {
    opt_out_with_note(api, call, space, address, by, String::new()).await
}

pub(crate) async fn opt_out_with_note(
    api: &ApiContext,
    call: &CallContext,
    space: &str,
    address: &str,
    by: &str,
    note: String,
) -> Result<(), Status> {
    let request = v1::AddSuppressionsRequest {
        workspace: space.to_owned(),
        suppressions: vec![Suppression {
            address: address.to_owned(),
            reason: SuppressionReason::Unsubscribed.into(),
            note,
            ..Suppression::default()
        }],
        actor: by.to_owned(),
    };
    super::add(api, call, &request).await.map(drop)
}

/// The statement that a signal's choices were made by a reader, or else by this operator.
pub(crate) fn consent_statement_for_actor(
    actor: &str,
    topics: Vec<TopicAnswer>,
) -> Option<Box<v1::ConsentStatement>> {
    let (source, actor) = match actor {
        READER_ACTOR => (v1::ConsentSource::Link, String::new()),
        operator => (v1::ConsentSource::Operator, operator.to_owned()),
    };
    consent_statement_for_signal(Kind::Answers(Answers {
        source: source.into(),
        actor,
        topics,
        ..Answers::default()
    }))
}

pub(super) async fn set(
    api: &Arc<ApiContext>,
    call: &CallContext,
    request: &v1::SetConsentRequest,
) -> Result<v1::SetConsentResponse, Status> {
    let space = validate_workspace(&request.workspace)?;
    let by = validate_actor(&request.actor)?;
    let named = parse_identifier("customer", request.customer.clone())?;
    let key = identifier_to_proto(&named);

    let signal = v1::Signal {
        id: format!("consent.{}", clock::wall().0),
        source: "sojourn".to_owned(),
        r#type: if request.subscribed { SUBSCRIBED_SIGNAL } else { UNSUBSCRIBED_SIGNAL }.to_owned(),
        identifiers: vec![key.clone()],
        data: serde_json::json!({ "actor": by }).to_string().into(),
        attributes: serde_json::json!({ UNSUBSCRIBED: !request.subscribed }).to_string().into(),
        consent: consent_statement_for_actor(by, Vec::new()),
        ..v1::Signal::default()
    };
    let (customer, input) =
        CustomerInput::signal(space, signal).map_err(|wrong| errors::invalid_fields(&wrong))?;
    let receipt = match api.send(customer, input, call).await {
        // The addresses are on the list as hashes now, and there is no record to read.
        reply @ Reply::Receipt(_) if is_customer_erased(&reply) => return Ok(Default::default()),
        Reply::Receipt(receipt) => receipt,
        other => return Err(errors::reply_to_status(other)),
    };
    if request.subscribed {
        Box::pin(lift_inherited_opt_out(api, space, &named)).await?;
    }

    let mut response = v1::SetConsentResponse::default();
    // The record's own flag stops text messages, and a later `email.subscribed` could not lift a
    // number's entry.
    let names: &[&str] = if request.subscribed { &ADDRESS_NAMES } else { &[EMAIL_CHANNEL] };
    for address in fetch_customer_addresses(api, space, key, names).await? {
        if !request.subscribed {
            opt_out_address(api, call, space, &address, by).await?;
        } else {
            let removal = v1::RemoveSuppressionRequest {
                workspace: space.to_owned(),
                address: address.clone(),
                reason: SuppressionReason::Unsubscribed.into(),
                actor: by.to_owned(),
                not_after: Some(receipt.at),
                topic: String::new(),
            };
            super::remove(api, call, &removal).await?;
        }
        response
            .suppressions
            .extend(all_topic_entries_for_address(api, call, space, &address).await?);
    }
    Ok(response)
}

/// Makes a customer's consent lasting, if they have inherited an opt-out from an erased record.
async fn lift_inherited_opt_out(
    api: &ApiContext,
    space: &str,
    key: &Identifier,
) -> Result<(), Status> {
    let customer = topics::resolve_customer(api, space, key).await?;
    let call = CallContext::internal();
    let who = Subscriber::from_customer(&customer);
    let listing = listing::fetch(api, &call, space, &who, false).await?;
    if !listing.inherited.is_empty() {
        let entries = api.catalog.state().consent_outlasting_erasure(space, &customer);
        for entry in entries {
            api.actions.authority.suppress(space, entry).await.map_err(Status::unavailable)?;
        }
    }
    Ok(())
}

async fn fetch_customer_addresses(
    api: &Arc<ApiContext>,
    space: &str,
    key: v1::Identifier,
    names: &[&str],
) -> Result<BTreeSet<String>, Status> {
    let request =
        v1::GetCustomerRequest { workspace: space.to_owned(), customer: Some(key), options: None };
    let mut customer =
        CustomersService::from(api.clone()).get(CallContext::internal(), request).await?;
    let attributes =
        names.iter().filter_map(|name| match customer.attributes.remove(*name)?.value?.kind? {
            v1::value::Kind::String(address) => Some(address),
            v1::value::Kind::Int64(number) => Some(number.to_string()),
            _ => None,
        });
    let addresses = customer
        .identifiers
        .into_iter()
        .filter(|i| names.contains(&i.name.as_str()))
        .map(|i| i.value)
        .chain(attributes);
    Ok(addresses.filter_map(|address| normalize(&address).ok()).collect())
}
