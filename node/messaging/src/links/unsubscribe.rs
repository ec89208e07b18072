//! `/mail/u/…`: the unsubscribe link of an email.

use super::{page, read};
use crate::suppressions::opt_out_address;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::response::Response;
use sojourn_engine::actions::email::links::{LinkKind, MailLink};
use sojourn_engine::clock;
use sojourn_engine::convert::value::identifier_to;
use sojourn_journey::contact::consent::UNSUBSCRIBED_SIGNAL;
use sojourn_journey::value::Value;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::signals::send_own;
use sojourn_proto::v1;
use std::sync::Arc;
use tonic::Request;

const INCOMPLETE: &str = "This link is incomplete";

/// Asks for confirmation, because link scanners also send GET requests.
pub async fn ask(State(api): State<Arc<ApiContext>>, Path(token): Path<String>) -> Response {
    match read(&api, LinkKind::Unsubscribe, &token) {
        Some(_) => page(
            StatusCode::OK,
            "Unsubscribe from our emails?",
            "<form method=\"post\"><button>Unsubscribe</button></form>",
        ),
        None => page(StatusCode::NOT_FOUND, INCOMPLETE, ""),
    }
}

/// Unsubscribes the reader. Success is reported only once the opt-out is durable.
pub async fn confirm(State(api): State<Arc<ApiContext>>, Path(token): Path<String>) -> Response {
    let Some(link) = read(&api, LinkKind::Unsubscribe, &token) else {
        return page(StatusCode::NOT_FOUND, INCOMPLETE, "");
    };
    if opt_out(&api, &link).await {
        return page(StatusCode::OK, "You have been unsubscribed", "");
    }
    page(
        StatusCode::SERVICE_UNAVAILABLE,
        "We could not unsubscribe you. Please try again in a minute",
        "<form method=\"post\"><button>Try again</button></form>",
    )
}

/// Both records are attempted even if one fails, because either is enough to stop this customer's mail.
async fn opt_out(api: &Arc<ApiContext>, link: &MailLink) -> bool {
    let (customer, address) =
        tokio::join!(opt_out_customer(api, link), opt_out_recipient(api, link));
    customer && address
}

/// One address can belong to many customers, for example where the customer key is an order.
async fn opt_out_recipient(api: &ApiContext, link: &MailLink) -> bool {
    let address = link.about.get("to").map(Value::to_text).unwrap_or_default();
    let Ok(call) = CallContext::of(&Request::new(())) else {
        return false;
    };
    let listed = opt_out_address(api, &call, &link.workspace, &address, "unsubscribe link").await;
    listed
        .inspect_err(
            |status| tracing::warn!(%status, "an opt-out was not added to the suppression list"),
        )
        .is_ok()
}

async fn opt_out_customer(api: &Arc<ApiContext>, link: &MailLink) -> bool {
    let signal = v1::Signal {
        // Every request counts (RFC 8058): the reader may have subscribed again since the last one.
        id: format!("{}.unsubscribed.{}", link.key, clock::wall().0),
        source: "sojourn".to_owned(),
        r#type: UNSUBSCRIBED_SIGNAL.to_owned(),
        identifiers: vec![identifier_to(&link.customer)],
        data: Value::Map(link.about.clone()).to_json().into(),
        attributes: r#"{"unsubscribed":true}"#.into(),
        ..v1::Signal::default()
    };
    send_own(api, &link.workspace, signal).await
}
