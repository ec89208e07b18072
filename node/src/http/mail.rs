//! `/mail/…`: what readers of e-mails do with them becomes signals of theirs.

use super::answer::Answered;
use crate::api::context::ApiContext;
use axum::extract::{Path, State};
use axum::http::{HeaderName, StatusCode, header};
use axum::response::{Html, IntoResponse, Response};
use sojourn_engine::actions::email::links::{LinkKind, MailLink};
use sojourn_journey::template::escape_html;
use sojourn_journey::value::Value;
use sojourn_proto::v1;
use std::sync::Arc;

/// A transparent image of one pixel.
const PIXEL: &[u8] = &[
    0x47, 0x49, 0x46, 0x38, 0x39, 0x61, 1, 0, 1, 0, 0x80, 0, 0, 0, 0, 0, 0, 0, 0, 0x21, 0xf9, 4, 1,
    0, 0, 0, 0, 0x2c, 0, 0, 0, 0, 1, 0, 1, 0, 0, 2, 2, 0x44, 1, 0, 0x3b,
];
const HEADERS: [(HeaderName, &str); 4] = [
    (header::CACHE_CONTROL, "no-store"),
    (header::REFERRER_POLICY, "no-referrer"),
    (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
    (
        header::CONTENT_SECURITY_POLICY,
        "default-src 'none'; style-src 'unsafe-inline'; form-action 'self'; frame-ancestors 'none'",
    ),
];

pub(super) fn read(api: &ApiContext, kind: LinkKind, token: &str) -> Option<MailLink> {
    MailLink::read(api.catalog.hooks().key()?, kind, token)
}

/// Sends what somebody did. `what`: which of several such things it is; the same one again changes nothing.
async fn tell(api: &Arc<ApiContext>, link: &MailLink, kind: &str, what: &str) -> StatusCode {
    let mut data = link.about.clone();
    if !link.url.is_empty() {
        data.insert("url".to_owned(), Value::String(link.url.clone()));
    }
    let signal = v1::Signal {
        id: format!("{}.{kind}{what}", link.key),
        source: "sojourn".to_owned(),
        r#type: kind.to_owned(),
        identifiers: vec![v1::Identifier {
            name: link.customer.name.clone(),
            value: link.customer.value.clone(),
        }],
        data: Value::Map(data).to_json().into_bytes().into(),
        ..v1::Signal::default()
    };
    match Answered::of(api, &link.workspace, vec![Ok(signal)]).await {
        Ok(answered) => answered.one().status(),
        Err(refused) => refused.status(),
    }
}

/// The image of an e-mail is loaded.
pub async fn opened(State(api): State<Arc<ApiContext>>, Path(token): Path<String>) -> Response {
    if let Some(link) = read(&api, LinkKind::Opened, &token) {
        // whatever comes of it, the reader gets the image
        tell(&api, &link, "email.opened", "").await;
    }
    (HEADERS, [(header::CONTENT_TYPE, "image/gif")], PIXEL).into_response()
}

/// A link of an e-mail is followed.
pub async fn clicked(State(api): State<Arc<ApiContext>>, Path(token): Path<String>) -> Response {
    let Some(link) = read(&api, LinkKind::Clicked, &token) else {
        return page(StatusCode::NOT_FOUND, "This link is not complete", "");
    };
    let which = xxhash_rust::xxh3::xxh3_64(link.url.as_bytes());
    tell(&api, &link, "email.clicked", &format!(".{which:016x}")).await;
    let to = [(header::LOCATION, link.url)];
    (StatusCode::FOUND, HEADERS, to).into_response()
}

pub(super) fn page(status: StatusCode, title: &str, body: &str) -> Response {
    let title = escape_html(title);
    let html = format!(
        "<!DOCTYPE html>\n<html lang=\"en\"><head><meta charset=\"utf-8\"><meta name=\"viewport\" content=\"width=device-width\">\
         <title>{title}</title><style>body{{font:18px/1.5 system-ui,sans-serif;max-width:32rem;margin:20vh auto;padding:0 1rem}}\
         button{{font:inherit;padding:.5rem 1.5rem}}</style></head><body><h1>{title}</h1>{body}</body></html>\n"
    );
    (status, HEADERS, Html(html)).into_response()
}
