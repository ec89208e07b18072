//! Sets and removes the relays' daily limits for broadcasts.

use super::EmailSetupService;
use sojourn_engine::catalog::CatalogState;
use sojourn_engine::catalog::broadcast_limits::DailyLimit;
use sojourn_engine::catalog::named_relays::DEFAULT_RELAY_NAME;
use sojourn_node_runtime::errors::{self, invalid_field};
use sojourn_node_runtime::fields::validate_actor;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::stored::BroadcastLimitChange;
use sojourn_proto::stored::catalog_change::Change;
use sojourn_proto::v1::{self, BroadcastLimit, EmailSetupStatus};
use tonic::Status;

const MAX_EMAILS_PER_DAY: u32 = 100_000_000;
const MAX_RISE_PERCENT: u32 = 100;

impl EmailSetupService {
    pub(super) async fn put_broadcast_limit(
        &self,
        call: &CallContext,
        request: &v1::PutBroadcastLimitRequest,
    ) -> Result<EmailSetupStatus, Status> {
        let by = validate_actor(&request.actor)?;
        request.limit.iter().try_for_each(validate)?;
        let relay = if request.relay == DEFAULT_RELAY_NAME { "" } else { request.relay.as_str() };

        let prepare = |state: &CatalogState| {
            if !relay.is_empty() && state.named_relays.get(relay).is_none() {
                return Err(format!("there is no relay named `{relay:.64}`"));
            }
            let old = state.broadcast_limits.get(relay).map(DailyLimit::settings);
            let change = BroadcastLimitChange { relay: relay.to_owned(), save: request.limit };
            Ok((old != request.limit).then_some(Change::BroadcastLimit(change)))
        };
        self.api
            .catalog
            .change_without_awaiting_view(by, call.time_left(), prepare)
            .await
            .map_err(errors::catalog_change_status)?;
        Ok(self.status())
    }
}

fn validate(limit: &BroadcastLimit) -> Result<(), Status> {
    let (field, why) = if !(1..=MAX_EMAILS_PER_DAY).contains(&limit.per_day) {
        ("limit.per_day", format!("expected 1 to {MAX_EMAILS_PER_DAY} emails"))
    } else if limit.rise_percent > MAX_RISE_PERCENT {
        ("limit.rise_percent", format!("expected at most {MAX_RISE_PERCENT}"))
    } else if limit.rise_percent == 0 && limit.up_to > 0 {
        ("limit.rise_percent", "expected the percentage by which the limit rises".to_owned())
    } else if limit.rise_percent > 0 && !(limit.per_day..=MAX_EMAILS_PER_DAY).contains(&limit.up_to)
    {
        let first = limit.per_day;
        ("limit.up_to", format!("expected the highest limit, from {first} to {MAX_EMAILS_PER_DAY}"))
    } else {
        return Ok(());
    };
    Err(invalid_field(field, why))
}
