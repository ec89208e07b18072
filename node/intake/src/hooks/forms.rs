//! `/forms/…`: accepts submissions of public forms.

mod allowance;

pub(super) use allowance::Allowances;

use super::deliver::{self, HookIntake, Refusal};
use super::deliveries::DeliveryOutcome;
use super::{HooksService, hook_settings};
use crate::signals::answer;
use allowance::SubmissionLimit;
use axum::body::Bytes;
use axum::extract::rejection::BytesRejection;
use axum::extract::{DefaultBodyLimit, Path, State};
use axum::http::{HeaderMap, StatusCode, header};
use axum::response::{IntoResponse, Redirect, Response};
use axum::routing::post;
use axum::{Extension, Router};
use serde_json::json;
use sojourn_engine::clock;
use sojourn_formats::hook::{Request, public_form};
use sojourn_journey::language::template::{escape_html, url};
use sojourn_node_messaging::links::notice_page;
use sojourn_node_runtime::access::Connection;
use xxhash_rust::xxh3::xxh3_128;

/// Bytes of a submission.
const MAX_BODY_BYTES: usize = 32 << 10;
/// Identical submissions within one period of this many microseconds count once.
const DEDUP_PERIOD_MICROS: i64 = 600_000_000;
const CORS_HEADERS: [(header::HeaderName, &str); 2] = [
    (header::ACCESS_CONTROL_ALLOW_ORIGIN, "*"),
    (header::ACCESS_CONTROL_ALLOW_HEADERS, "content-type"),
];

pub(super) fn routes(api: HooksService) -> Router {
    Router::new()
        .route("/forms/{token}", post(receive).options(|| async { CORS_HEADERS }))
        .layer(DefaultBodyLimit::max(MAX_BODY_BYTES))
        .with_state(api)
}

async fn receive(
    State(api): State<HooksService>,
    Extension(connection): Extension<Connection>,
    Path(token): Path<String>,
    headers: HeaderMap,
    body: Result<Bytes, BytesRejection>,
) -> Response {
    let request =
        Request { headers: super::receive::sender_headers(&headers), ..Request::default() };
    let wants_json = request.header("accept").starts_with("application/json");

    let found = api
        .catalog
        .state()
        .hooks
        .find(&token, clock::wall().0)
        .cloned()
        .map(|hook| (hook_settings(&hook), hook));
    let result = match found.filter(|(settings, _)| settings.form.is_some()) {
        None => Err(deliver::unknown_token_refusal(
            &api,
            StatusCode::NOT_FOUND,
            "this form no longer exists",
        )),
        Some((settings, hook)) => {
            let intake = HookIntake::new(api, hook, settings);
            submit(&intake, &connection, request, body)
                .await
                .map_err(|refusal| intake.record_refusal(refusal))
        }
    };

    let response = match result {
        Ok(page) if wants_json => {
            answer::respond(StatusCode::OK, None, json!({ "redirect": page }))
        }
        Ok(page) => Redirect::to(&page).into_response(),
        Err(refusal) if wants_json => refusal.response(),
        Err(refusal) => {
            let why = format!("<p>Sorry, {}.</p>", escape_html(refusal.message()));
            notice_page(refusal.status, "The form was not sent", &why)
        }
    };
    (CORS_HEADERS, response).into_response()
}

/// Sends a submission's signal, and returns the next page. The visitor learns nothing about the
/// customer.
async fn submit(
    intake: &HookIntake,
    connection: &Connection,
    mut request: Request,
    body: Result<Bytes, BytesRejection>,
) -> Result<String, Refusal> {
    intake.require_restore_decision()?;
    let form = intake.settings.form.clone().unwrap_or_default();
    let body = body.map_err(|rejection| {
        Refusal::new(
            rejection.status(),
            DeliveryOutcome::Unreadable,
            "the submission is too large or incomplete",
        )
    })?;
    request.body = body.to_vec();

    let id = format!("{:032x}-{}", xxh3_128(&body), intake.arrived_at / DEDUP_PERIOD_MICROS);
    let items = public_form::items(&intake.settings, &request, &id)?;

    let event = items.items.first().and_then(|item| item.event.as_ref().ok());
    let address = event.map_or("", |event| event.signal.identifiers[0].value.as_str());
    let limits = [
        SubmissionLimit::for_source(&intake.hook, &form, connection.address.map(|from| from.ip())),
        SubmissionLimit::for_address(&intake.hook, &form, address),
    ];
    let allowances = &intake.api.allowances;
    if !allowances.take(&limits) {
        let why = "there have been too many submissions; try again later";
        return Err(Refusal::new(StatusCode::TOO_MANY_REQUESTS, DeliveryOutcome::RateLimited, why));
    }

    let delivered =
        Box::pin(intake.deliver(items, false)).await.inspect_err(|_| allowances.refund(&limits))?;
    if let Some((_, _, why)) = delivered.required_retry() {
        allowances.refund(&limits);
        return Err(Refusal::unavailable(why));
    }
    if delivered.counts().contains_key(&DeliveryOutcome::Duplicate) {
        allowances.refund(&limits);
    }

    intake.record_results(&delivered, StatusCode::SEE_OTHER);
    Ok(url::normalize(&form.redirect))
}
