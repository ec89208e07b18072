//! Polls the cluster's status until a change ends or the user presses Ctrl-C.

use super::{json, text};
use crate::Output;
use crate::exit::{CliError, Exit};
use sojourn_proto::v1;
use sojourn_sdk::Client;
use std::time::{Duration, Instant};

const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// How long to keep polling while no node responds.
const OUTAGE_TIMEOUT: Duration = Duration::from_secs(60);

/// Polls the status, tolerating brief outages.
struct StatusPoller<'a> {
    client: &'a Client,
    ticks: tokio::time::Interval,
    silent_since: Option<Instant>,
}

impl StatusPoller<'_> {
    fn new(client: &Client) -> StatusPoller<'_> {
        let mut ticks = tokio::time::interval(POLL_INTERVAL);
        ticks.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
        StatusPoller { client, ticks, silent_since: None }
    }

    async fn next(&mut self, output: &mut Output) -> Result<v1::ClusterStatus, CliError> {
        loop {
            self.ticks.tick().await;
            let error = match self.client.cluster_status().await {
                Ok(status) => {
                    self.silent_since = None;
                    return Ok(status);
                }
                Err(error) => error,
            };
            let first = self.silent_since.is_none();
            let since = *self.silent_since.get_or_insert_with(Instant::now);
            if !error.is_retryable() || since.elapsed() >= OUTAGE_TIMEOUT {
                return Err(CliError::from_query(error));
            }
            if first {
                output.talk(format_args!("cannot get the status: {error}; retrying"));
            }
        }
    }
}

/// Prints status changes until the user presses Ctrl-C.
pub(super) async fn watch_status(client: &Client, output: &mut Output) -> Result<Exit, CliError> {
    let mut follower = StatusPoller::new(client);
    let mut last: Option<v1::ClusterStatus> = None;

    loop {
        let now = follower.next(output).await?;
        match &last {
            None if output.json() => output.line(&json::status_to_json(&now)),
            None => output.data(text::format_status(&now)),
            Some(last) => {
                if last.node != now.node && !output.json() {
                    output.talk(text::describe_status_source(&now));
                }
                let lines = text::describe_status_changes(last, &now);
                if output.json() {
                    if !lines.is_empty() {
                        output.line(&json::status_to_json(&now));
                    }
                } else {
                    let at = crate::show::time(Some(now.at));
                    for line in lines {
                        output.data(format_args!("{at}  {line}"));
                    }
                }
            }
        }
        last = Some(now);
    }
}

/// Follows a change until it has ended.
pub(super) async fn wait_for_change(
    client: &Client,
    begun: v1::Change,
    output: &mut Output,
) -> Result<Exit, CliError> {
    let id = begun.id.clone();
    if !output.json() {
        output.data(&id);
        output.talk(text::describe_layout_change(&begun));
    }

    let mut follower = StatusPoller::new(client);
    let mut change = begun;
    let mut shown = text::describe_progress(&change);
    let ended = |c: &v1::Change| {
        matches!(
            v1::ChangeState::try_from(c.state),
            Ok(v1::ChangeState::Done | v1::ChangeState::Cancelled)
        )
    };
    while !ended(&change) {
        let status = follower.next(output).await?;
        change = match status.change {
            Some(now) if now.id == id => now,
            // The responding node may not know of our change yet, or may know of a later one. The
            // start times tell which.
            Some(later) if later.begun_at > change.begun_at => {
                return Err(CliError::new(
                    Exit::Unknown,
                    format!(
                        "the change {id} has ended, but its result was missed because {} started after it; check \
                         `sojourn cluster status`",
                        later.id
                    ),
                ));
            }
            _ => continue,
        };

        let progress = text::describe_progress(&change);
        if progress != shown && !output.json() {
            output.talk(&progress);
        }
        shown = progress;
    }

    if output.json() {
        output.value(&serde_json::json!({ "change": json::layout_change_to_json(&change) }));
    }
    Ok(if change.state == i32::from(v1::ChangeState::Done) { Exit::Done } else { Exit::No })
}
