//! `/mail/u/…`: the page behind an email's unsubscribe and preference links.

use super::page::Page;
use super::visit::LinkVisit;
use super::{notice_page, read_link};
use axum::body::Bytes;
use axum::extract::{Path, RawQuery, State};
use axum::http::{HeaderMap, StatusCode};
use axum::response::Response;
use sojourn_engine::actions::email::links::{LinkKind, PREFERENCES_QUERY};
use sojourn_journey::customers::contact::topic::Topic;
use sojourn_journey::limits::MAX_TOPICS_PER_POLICY;
use sojourn_node_runtime::context::ApiContext;
use std::sync::Arc;
use tonic::Status;

const INCOMPLETE_LINK_TITLE: &str = "This link is incomplete";
/// The most fields that one of the page's forms has.
const MAX_FORM_FIELDS: usize = 2 * MAX_TOPICS_PER_POLICY + 4;

/// The fields of a form. The page's own names and values never need URL encoding.
struct Form(Vec<(String, String)>);

impl Form {
    fn new(action: &str) -> Form {
        Form(vec![("action".to_owned(), action.to_owned())])
    }

    fn read(body: &[u8]) -> Form {
        let text = String::from_utf8_lossy(body);
        let pairs = text.split('&').filter_map(|pair| pair.split_once('=')).take(MAX_FORM_FIELDS);
        Form(pairs.map(|(name, value)| (name.to_owned(), value.trim().to_owned())).collect())
    }

    fn with_field_values(mut self, name: &str, values: impl IntoIterator<Item = String>) -> Form {
        self.0.extend(values.into_iter().map(|value| (name.to_owned(), value)));
        self
    }

    fn get(&self, name: &str) -> Option<&str> {
        self.0.iter().find(|field| field.0 == name).map(|field| field.1.as_str())
    }

    /// The state of the tracking checkbox, if the reader has changed it.
    fn changed_tracking_choice(&self) -> Option<bool> {
        let was_ticked = self.get("tracking_was")? == "yes";
        let is_ticked = self.has("tracking", "yes");
        (is_ticked != was_ticked).then_some(is_ticked)
    }

    fn has(&self, name: &str, topic: &str) -> bool {
        self.0.iter().any(|field| field.0 == name && field.1 == topic)
    }
}

/// The names of the topics that pass a test of their name and of whether the reader gets them.
fn select_topics(topics: &[(&Topic, bool)], test: impl Fn(&str, bool) -> bool) -> Vec<String> {
    topics
        .iter()
        .filter(|(topic, gets)| test(&topic.topic, *gets))
        .map(|(topic, _)| topic.topic.clone())
        .collect()
}

/// Shows the page. This changes nothing, because link scanners also send GET requests.
pub async fn show(
    State(api): State<Arc<ApiContext>>,
    Path(token): Path<String>,
    RawQuery(query): RawQuery,
    headers: HeaderMap,
) -> Response {
    let Some(link) = read_link(&api, LinkKind::Unsubscribe, &token) else {
        return notice_page(StatusCode::NOT_FOUND, INCOMPLETE_LINK_TITLE, "");
    };
    let visit = LinkVisit::from_link(api, link).await;
    let mut page = Page::new(&visit, &headers);
    let words = page.words;

    // The reader can still unsubscribe while their settings cannot be read.
    let known = tokio::try_join!(visit.consent(visit.customer()), visit.topics());
    let (consent, topics) = known.ok().filter(|_| visit.is_complete).unwrap_or_default();
    let tracking = visit.tracking(visit.customer());
    if consent.is_unsubscribed {
        match consent.undoable {
            Some(_) => page.add_button(words.undo, &Form::new("undo_all").0),
            // The opt-out may cover only the address, or only the customer.
            None => page.add_button(words.unsubscribe_all, &Form::new("all").0),
        }
        // Essential messages are still sent, and may be tracked.
        page.add_checkboxes(&[], tracking);
        return page.respond(StatusCode::OK, words.left_all);
    }

    let wants_preferences =
        query.is_some_and(|query| query.split('&').any(|part| part == PREFERENCES_QUERY));
    let heading = match visit.topic() {
        _ if wants_preferences => words.preferences.to_owned(),
        Some(topic) if topics.contains(&(topic, false)) => {
            page.with_topic_title(words.left_topic, topic)
        }
        Some(topic) => {
            page.add_button(words.unsubscribe, &[]);
            page.with_topic_title(words.ask_topic, topic)
        }
        None => {
            page.add_button(words.unsubscribe, &[]);
            words.ask_all.to_owned()
        }
    };

    page.add_checkboxes(&topics, tracking);
    if wants_preferences || visit.topic().is_some() {
        page.add_button(words.unsubscribe_all, &Form::new("all").0);
    }
    page.respond(StatusCode::OK, &heading)
}

/// Handles one of the page's forms, or a mail client's one-click request. Success is reported only
/// once it is durable.
pub async fn submit(
    State(api): State<Arc<ApiContext>>,
    Path(token): Path<String>,
    headers: HeaderMap,
    body: Bytes,
) -> Response {
    let Some(link) = read_link(&api, LinkKind::Unsubscribe, &token) else {
        return notice_page(StatusCode::NOT_FOUND, INCOMPLETE_LINK_TITLE, "");
    };
    let visit = LinkVisit::from_link(api, link).await;
    let form = Form::read(&body);
    let mut page = Page::new(&visit, &headers);

    let result = match (form.get("action"), visit.topic()) {
        (Some("save" | "undo" | "undo_all"), _) if !visit.is_complete => {
            Err(customer_lookup_error())
        }
        (Some("save"), _) => save(&visit, &form, &mut page).await,
        (Some("undo"), _) => undo(&visit, &form, &page).await,
        (Some("undo_all"), _) => visit
            .undo_opt_out()
            .await
            .map(|done| status_and_heading(&page, done, page.words.undone)),
        (Some("all"), _) | (_, None) => {
            visit.opt_out().await.map(|()| status_and_heading(&page, true, page.words.left_all))
        }
        (_, Some(topic)) => leave_topic(&visit, topic, &mut page).await,
    };

    match result
        .and_then(|done| visit.is_complete.then_some(done).ok_or_else(customer_lookup_error))
    {
        Ok((status, heading)) => {
            // The change has been made, even if the forms for further changes cannot be shown.
            let _ = add_settings_forms(&visit, &mut page).await;
            page.respond(status, &heading)
        }
        Err(status) => {
            tracing::warn!(%status, "a reader's opt-out or change of preferences was not saved");
            let mut page = Page::new(&visit, &headers);
            let words = page.words;
            page.add_button(words.retry, &form.0);
            page.respond(StatusCode::SERVICE_UNAVAILABLE, words.failed)
        }
    }
}

fn customer_lookup_error() -> Status {
    Status::unavailable("the customer could not be looked up")
}

/// The status and heading of a response.
type StatusAndHeading = (StatusCode, String);

fn status_and_heading(page: &Page<'_>, is_done: bool, heading: &str) -> StatusAndHeading {
    if is_done {
        (StatusCode::OK, heading.to_owned())
    } else {
        (StatusCode::CONFLICT, page.words.unchanged.to_owned())
    }
}

/// Adds the forms that fit the reader's settings after a change.
async fn add_settings_forms(visit: &LinkVisit, page: &mut Page<'_>) -> Result<(), Status> {
    let customer = visit.current_customer().await?;
    let (consent, topics) = tokio::try_join!(visit.consent(customer.as_deref()), visit.topics())?;
    let tracking = visit.tracking(customer.as_deref());
    if consent.undoable.is_some() {
        page.add_button(page.words.undo, &Form::new("undo_all").0);
    }
    if consent.undoable.is_some() || consent.is_unsubscribed {
        page.add_checkboxes(&[], tracking);
    } else {
        page.add_checkboxes(&topics, tracking);
        page.add_button(page.words.unsubscribe_all, &Form::new("all").0);
    }
    Ok(())
}

fn add_undo_button(page: &mut Page<'_>, left: Vec<String>, at: Option<i64>, joined: Vec<String>) {
    if !left.is_empty() || !joined.is_empty() {
        let form = Form::new("undo")
            .with_field_values("at", at.map(|at| at.to_string()))
            .with_field_values("left", left)
            .with_field_values("joined", joined);
        page.add_button(page.words.undo, &form.0);
    }
}

async fn leave_topic(
    visit: &LinkVisit,
    topic: &Topic,
    page: &mut Page<'_>,
) -> Result<StatusAndHeading, Status> {
    let before = visit.topics().await.unwrap_or_default();
    let at = visit.leave_topics(std::slice::from_ref(&topic.topic)).await?;
    // If they had already left, an undo would lift that earlier opt-out.
    add_undo_button(
        page,
        select_topics(&before, |name, gets| gets && name == topic.topic),
        at,
        Vec::new(),
    );
    Ok((StatusCode::OK, page.with_topic_title(page.words.left_topic, topic)))
}

async fn save(
    visit: &LinkVisit,
    form: &Form,
    page: &mut Page<'_>,
) -> Result<StatusAndHeading, Status> {
    let before = visit.topics().await?;
    let left = select_topics(&before, |name, gets| {
        gets && form.has("was", name) && !form.has("topic", name)
    });
    let wanted = select_topics(&before, |name, gets| {
        !gets && !form.has("was", name) && form.has("topic", name)
    });
    let at = visit.leave_topics(&left).await?;
    visit.join_topics(&wanted).await?;
    let after = visit.topics().await?;
    let joined =
        select_topics(&after, |name, gets| gets && wanted.iter().any(|topic| topic == name));
    let mut is_done = joined.len() == wanted.len();
    match form.changed_tracking_choice() {
        // An undo would restore only the topics.
        Some(agrees) => is_done &= visit.set_tracking(agrees).await?,
        None => add_undo_button(page, left, at, joined),
    }
    Ok(status_and_heading(page, is_done, page.words.saved))
}

async fn undo(visit: &LinkVisit, form: &Form, page: &Page<'_>) -> Result<StatusAndHeading, Status> {
    let before = visit.topics().await?;
    let joined = select_topics(&before, |name, gets| gets && form.has("joined", name));
    let left = select_topics(&before, |name, gets| !gets && form.has("left", name));
    visit.leave_topics(&joined).await?;
    if let Some(at) = form.get("at").and_then(|at| at.parse::<i64>().ok()) {
        visit.undo_leave(&left, at).await?;
    }
    let after = visit.topics().await?;
    let is_done = select_topics(&after, |name, gets| !gets && form.has("left", name)).is_empty();
    Ok(status_and_heading(page, is_done, page.words.undone))
}
