//! Sends the notifications that are pending in the catalog, and records the results.
//!
//! If the owner fails between sending and recording, its successor sends the notification again
//! with the same ID.

use super::text::{describe, kind_name};
use super::{ACTOR, SECOND, TICK, is_deleted};
use crate::limits;
use crate::notify::{self, Message};
use serde_json::{Map, Value, json};
use sojourn_engine::actions::Notice;
use sojourn_engine::actions::backoff::Backoff;
use sojourn_engine::catalog::CatalogState;
use sojourn_engine::clock;
use sojourn_journey::data::time::Time;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::jobs::OwnerLoop;
use sojourn_proto::stored::AlertsChange;
use sojourn_proto::stored::catalog_change::Change;
use sojourn_proto::v1::{Alert, AlertNotification, AlertRecipient, NotificationState};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// The most notifications that are sent at once.
const AT_ONCE: usize = 32;
/// How long a pause keeps the notifications of a resolved alert, which cannot be deleted while they
/// are pending.
const KEPT_WHILE_PAUSED: i64 = 24 * 3_600 * SECOND;
/// Stands for the notification's text in an operation's inputs.
pub(crate) const TEXT: &str = "{{ text }}";

/// A notification in both of its forms.
pub(crate) struct Content {
    message: Message,
    /// One line and a link, for chat.
    text: String,
    body: Value,
}

impl Content {
    fn new(
        api: &ApiContext,
        workspace: &str,
        event: &str,
        (subject, description): (String, &str),
        alert: Value,
    ) -> Content {
        let url = format!("{}/w/{workspace}/alerts", api.console_url);
        let text = format!("[{workspace}] {subject}. {description} {url}");
        Content {
            message: Message {
                text: format!("{subject}.\n\n{description}\n\nView or change alerts: {url}\n"),
                subject: format!("[{workspace}] {subject}"),
                html: None,
            },
            body: json!({ "type": event, "workspace": workspace, "text": text, "url": url, "alert": alert }),
            text,
        }
    }

    fn of_alert(api: &ApiContext, workspace: &str, alert: &Alert, resolved: bool) -> Content {
        let alert = describe(&api.catalog.state(), workspace, alert);
        let (event, label) =
            if resolved { ("alert.resolved", "Resolved") } else { ("alert.fired", "Alert") };
        let fields = json!({
            "id": alert.id, "kind": kind_name(alert.kind()), "subject": alert.subject, "title": alert.title,
            "description": alert.description, "count": alert.count, "peak": alert.peak, "threshold": alert.threshold,
            "fired_at": Time(alert.fired_at).to_string(), "resolved_at": alert.resolved_at.map(|at| Time(at).to_string()),
        });
        let subject = format!("{label}: {}", alert.title);
        Content::new(api, workspace, event, (subject, &alert.description), fields)
    }

    /// A test notification.
    pub(crate) fn test(api: &ApiContext, workspace: &str) -> Content {
        let description = "This workspace's alerts will be sent here.";
        let words = ("Test notification".to_owned(), description);
        Content::new(api, workspace, "alert.test", words, Value::Null)
    }

    /// The request for an endpoint.
    pub(crate) fn notice(&self, id: &str, to: &AlertRecipient) -> Notice {
        let fill = |value: &String| Value::from(value.replace(TEXT, &self.text));
        let mut call: Map<_, _> = to.inputs.iter().map(|(k, v)| (k.clone(), fill(v))).collect();
        if !to.operation.is_empty() {
            call.insert("operation".to_owned(), to.operation.as_str().into());
        }
        Notice {
            id: id.to_owned(),
            body: self.body.to_string().into_bytes(),
            call: Value::Object(call).to_string().into_bytes(),
        }
    }

    /// Makes one attempt.
    ///
    /// # Errors
    /// The notification was not accepted.
    pub(crate) async fn send(
        &self,
        api: &ApiContext,
        workspace: &str,
        id: &str,
        to: &AlertRecipient,
    ) -> Result<(), String> {
        if to.endpoint.is_empty() {
            notify::email(api, workspace, id, &to.email, &self.message).await
        } else {
            notify::endpoint(api, workspace, &to.endpoint, &self.notice(id, to))
                .await
                .map_err(|failed| failed.error)
        }
    }
}

/// A notification whose next attempt is due.
struct Due {
    workspace: String,
    alert: Alert,
    /// Its place among the alert's notifications, which never changes.
    place: usize,
    /// Whether it has waited too long for a pause to end, and must be skipped.
    is_expired: bool,
}

/// Sends notifications until the node stops.
pub(super) async fn run(api: Arc<ApiContext>) {
    let mut owner = OwnerLoop::every(&api.membership, TICK);
    loop {
        owner.turn().await;
        if due(&api.catalog.state()).is_empty() {
            continue;
        }
        let Some(_sending) = api.membership.start_notice() else {
            continue;
        };
        // A deposed owner must not send, and a new one must first apply what its predecessor
        // recorded.
        let until = Instant::now() + limits::DEADLINE;
        if api.catalog.group().read_index(until).await.is_ok() {
            let all = due(&api.catalog.state());
            futures::future::join_all(all.iter().map(|due| deliver(&api, due))).await;
        }
    }
}

fn due(state: &CatalogState) -> Vec<Due> {
    let now = clock::wall().0;
    let is_pending = |n: &AlertNotification| n.state() == NotificationState::Pending;

    let mut found = Vec::new();
    for record in state.alerts.all() {
        let is_paused = state.sending.is_paused(&record.workspace);
        for alert in &record.alerts {
            let is_old = |at: i64| now - at > KEPT_WHILE_PAUSED;
            let is_expired = is_paused && alert.resolved_at.is_some_and(is_old);
            if is_paused && !is_expired {
                continue;
            }
            for (place, one) in alert.notifications.iter().enumerate() {
                // A recipient hears that an alert fired before hearing that it resolved.
                let mut earlier = alert.notifications[..place].iter();
                if is_pending(one)
                    && one.at <= now
                    && !earlier.any(|n| is_pending(n) && n.recipient == one.recipient)
                    && !is_deleted(state, &record.workspace)
                    && found.len() < AT_ONCE
                {
                    found.push(Due {
                        workspace: record.workspace.clone(),
                        alert: alert.clone(),
                        place,
                        is_expired,
                    });
                }
            }
        }
    }
    found
}

async fn deliver(api: &ApiContext, due: &Due) {
    let result = attempt(api, due).await;
    let record = |state: &CatalogState| {
        let record = state.alerts.of(&due.workspace);
        let mut alert = record.alerts.iter().find(|a| a.id == due.alert.id)?.clone();
        *alert.notifications.get_mut(due.place)? = result.clone();
        Some(Change::Alerts(AlertsChange {
            workspace: due.workspace.clone(),
            expected: record.revision,
            put: vec![alert],
            ..Default::default()
        }))
    };
    // Giving up here would send the notification again.
    while api.membership.coordinates() {
        let changed =
            api.catalog.change_unviewed(ACTOR, limits::DEADLINE, |state| Ok(record(state)));
        if changed.await.is_ok() {
            return;
        }
        tokio::time::sleep(TICK).await;
    }
}

/// Returns the notification as it is after one attempt.
async fn attempt(api: &ApiContext, due: &Due) -> AlertNotification {
    let workspace = &due.workspace;
    let alert = &due.alert;
    let mut notification = alert.notifications[due.place].clone();
    let to = notification.recipient.clone().unwrap_or_default();

    let record = api.catalog.state().alerts.of(workspace);
    let is_recipient = record.settings.iter().any(|s| s.recipients.contains(&to));
    let allowed = api.catalog.state().check_staff(workspace, &to.email);

    // Retries go on for about a day.
    let backoff = Backoff::new(36, 1_000, 3_600_000);
    let mut pause = Duration::ZERO;
    let (state, error) = if !is_recipient {
        let why = "the recipient has been removed";
        (NotificationState::Skipped, why.to_owned())
    } else if let Err(why) = allowed {
        (NotificationState::Skipped, why)
    } else if due.is_expired {
        let why = "sending was still paused a day after the alert resolved";
        (NotificationState::Skipped, why.to_owned())
    } else {
        notification.attempts += 1;
        let id = format!("alert-{}-{}-{}", alert.id, alert.fired_at, due.place);
        let content = Content::of_alert(api, workspace, alert, notification.resolved);
        match content.send(api, workspace, &id, &to).await {
            Ok(()) => (NotificationState::Sent, String::new()),
            Err(error) if backoff.is_last(notification.attempts) => {
                tracing::warn!(workspace, alert = alert.id, "an alert notification was given up");
                (NotificationState::Failed, error)
            }
            Err(error) => {
                pause = backoff.pause(notification.attempts, Duration::ZERO);
                (NotificationState::Pending, error)
            }
        }
    };

    AlertNotification {
        state: state.into(),
        at: clock::wall().0 + i64::try_from(pause.as_micros()).unwrap_or(0),
        error: error.chars().take(limits::ALERT_TEXT_BYTES).collect(),
        ..notification
    }
}
