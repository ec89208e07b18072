//! Applies a hook's `suppress_after`. The bounces are counted in the message records, so a report
//! that is repeated or late counts once and in its place.

use super::{FeedbackReport, SentEmail};
use sojourn_engine::catalog::address::normalize;
use sojourn_engine::messages::{events_of, fold_into_records};
use sojourn_formats::hook::Reason;
use sojourn_node_journeys::executions::read_error_status;
use sojourn_node_journeys::linking::customer_or_empty;
use sojourn_node_messaging::suppressions;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::stored::CatalogHook;
use sojourn_proto::v1::{self, MessageRecord, SuppressionReason};
use std::sync::Arc;
use tonic::Status;

impl FeedbackReport {
    /// Suppresses the address if this report, which has been recorded, completes a series.
    pub(super) async fn suppress_if_bounces_repeat(
        &self,
        api: &Arc<ApiContext>,
        hook: &CatalogHook,
        (email, key): &SentEmail,
    ) -> Result<(), Status> {
        let Some(limit) = self.opt_out.suppress_after else {
            return Ok(());
        };

        let call = CallContext::internal();
        let customer = Box::pin(customer_or_empty(api, &call, &hook.workspace, key)).await?;
        let events = events_of(&*api.router, &hook.workspace, &customer, call.until)
            .await
            .map_err(|error| read_error_status(&error))?;
        let mut messages = fold_into_records(events);
        messages.retain(|message| normalize(&message.address).is_ok_and(|to| to == self.address));

        let count = count_bounces_in_a_row(messages, &email.id);
        if count < limit {
            return Ok(());
        }

        let request = v1::AddSuppressionsRequest {
            workspace: hook.workspace.clone(),
            actor: format!("hook {}", hook.name),
            suppressions: vec![v1::Suppression {
                address: self.address.clone(),
                reason: SuppressionReason::HardBounce.into(),
                at: self.time,
                note: format!("{count} bounced in a row; {}", self.describe_failure()),
                ..v1::Suppression::default()
            }],
        };
        Box::pin(suppressions::add(api, &call, &request)).await.map(drop)
    }
}

/// Counts the unbroken series of bounces that includes the message `id`. An open shows that the
/// address works, so nothing before it counts. Blocks and drops say nothing about the address.
fn count_bounces_in_a_row(mut messages: Vec<MessageRecord>, id: &str) -> usize {
    let attempted_at = |message: &MessageRecord| message.sent_at.or(message.bounced_at);
    let last_opened =
        messages.iter().filter(|one| one.opened_at.is_some()).filter_map(attempted_at).max();
    messages.retain(|message| attempted_at(message) > last_opened);
    messages.sort_by_key(attempted_at);

    let uncounted = [Reason::Blocked.name(), Reason::Dropped.name()];
    let series = messages
        .split(|message| message.bounced_at.is_none())
        .find(|series| series.iter().any(|message| message.id == id))
        .unwrap_or_default();
    series.iter().filter(|message| !uncounted.contains(&message.bounce_kind.as_str())).count()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_delivery_or_an_open_ends_a_series_of_bounces_but_a_block_does_not() {
        for (results, reported, expected) in [
            ("soft_bounce soft_bounce soft_bounce", "1", 3),
            ("soft_bounce sent soft_bounce", "2", 1),
            ("soft_bounce blocked skipped dropped soft_bounce", "4", 2),
            ("blocked blocked", "1", 0),
            ("soft_bounce soft_bounce sent", "1", 2),
            ("soft_bounce soft_bounce opened", "1", 0),
        ] {
            let messages = (0_i64..).zip(results.split(' ')).map(|(time, result)| MessageRecord {
                id: time.to_string(),
                sent_at: (result != "skipped").then_some(time),
                opened_at: (result == "opened").then_some(time),
                bounced_at: (!["sent", "opened", "skipped"].contains(&result)).then_some(time),
                bounce_kind: result.to_owned(),
                ..MessageRecord::default()
            });
            assert_eq!(count_bounces_in_a_row(messages.collect(), reported), expected, "{results}");
        }
    }
}
