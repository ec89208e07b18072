//! The page behind a `subscribe:TOPIC` link. Only its button subscribes, because link scanners open
//! the link too.

use super::page::Page;
use super::visit::LinkVisit;
use super::{notice_page, read_link};
use axum::body::Bytes;
use axum::extract::{Path, State};
use axum::http::{HeaderMap, Method, StatusCode};
use axum::response::Response;
use sojourn_engine::actions::email::links::LinkKind;
use sojourn_journey::customers::contact::topic::Topic;
use sojourn_node_runtime::context::ApiContext;
use std::sync::Arc;
use tonic::Status;

enum SubscriptionState {
    Unconfirmed,
    Subscribed,
    /// The reader has opted out of everything, has been erased, or is not the customer.
    Refused,
}

pub(super) async fn page(
    State(api): State<Arc<ApiContext>>,
    Path((token, topic)): Path<(String, String)>,
    method: Method,
    headers: HeaderMap,
    body: Bytes,
) -> Response {
    let Some(link) = read_link(&api, LinkKind::Unsubscribe, &token) else {
        return notice_page(StatusCode::NOT_FOUND, "This link is incomplete", "");
    };
    let visit = LinkVisit::from_link(api, link).await;
    let Some(topic) = visit.policy.topic(&topic) else {
        return notice_page(StatusCode::NOT_FOUND, "This subscription is not available", "");
    };

    let confirms = method == Method::POST && body.trim_ascii() == b"action=confirm";
    let mut page = Page::new(&visit, &headers);
    page.has_footnote = false;
    let words = page.words;
    let fields = [("action".to_owned(), "confirm".to_owned())];
    let (status, heading) = match resolve_subscription(&visit, topic, confirms).await {
        Ok(SubscriptionState::Subscribed) => (StatusCode::OK, words.joined_topic),
        Ok(SubscriptionState::Refused) => (StatusCode::CONFLICT, words.unchanged),
        Err(_) if confirms => {
            page.add_button(words.retry, &fields);
            (StatusCode::SERVICE_UNAVAILABLE, words.failed)
        }
        Ok(SubscriptionState::Unconfirmed) | Err(_) => {
            page.add_button(words.confirm, &fields);
            (StatusCode::OK, words.ask_join)
        }
    };

    let heading = page.with_topic_title(heading, topic);
    page.respond(status, &heading)
}

async fn resolve_subscription(
    visit: &LinkVisit,
    topic: &Topic,
    confirms: bool,
) -> Result<SubscriptionState, Status> {
    if !visit.is_complete {
        return Err(Status::unavailable("the customer could not be looked up"));
    }
    if visit.customer().is_none() || visit.consent(visit.customer()).await?.is_unsubscribed {
        return Ok(SubscriptionState::Refused);
    }
    if !confirms {
        return Ok(SubscriptionState::Unconfirmed);
    }
    // Existing subscribers confirm too, so that a journey that waits for them continues.
    visit.join_topics(std::slice::from_ref(&topic.topic)).await?;
    Ok(if visit.topics().await?.contains(&(topic, true)) {
        SubscriptionState::Subscribed
    } else {
        SubscriptionState::Refused
    })
}
