//! Decides whether a broadcast's pending email is still wanted.

use super::once;
use super::recipients::Recipients;
use crate::catalog::broadcasts::{is_late, is_past_end_time, schedule};
use sojourn_journey::customers::broadcast::Exclusion;
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::data::reason::SkipReason;
use sojourn_journey::data::time::Time;
use sojourn_journey::executions::execution::Execution;
use sojourn_proto::stored::CatalogBroadcast;
use sojourn_proto::v1::BroadcastState;

/// Why a broadcast's pending email must never be sent.
pub(crate) fn withdrawal_reason(
    broadcast: &CatalogBroadcast,
    customer: &Customer,
    execution: &Execution,
    now: Time,
) -> Option<SkipReason> {
    let latest =
        customer.runs.iter().filter(|r| r.journey == execution.journey).map(|r| r.run).max();
    let archived = customer.archived_execution(broadcast.batch, &execution.journey);
    match broadcast.state() {
        BroadcastState::Cancelled => Some("withdrawn: the broadcast was cancelled".into()),
        _ if is_past_end_time(broadcast, now) => {
            Some("withdrawn: the broadcast's end time has passed".into())
        }
        BroadcastState::Dropped => Some(SkipReason::too_late()),
        _ if broadcast.closed => {
            Some("withdrawn: the broadcast had ended before the restore".into())
        }
        _ if archived.is_some() || latest.is_some_and(|latest| latest != execution.run) => {
            Some("withdrawn: the customer was merged with another recipient".into())
        }
        _ if once::has_unassigned_address(broadcast, customer, execution) => {
            Some("withdrawn: the address changed after the recipients were selected".into())
        }
        BroadcastState::Paused => None,
        _ if Recipients::for_broadcast(broadcast).lacks_tag(customer) => {
            Some("withdrawn: the tag was removed".into())
        }
        _ => match Recipients::for_broadcast(broadcast).exclusion(customer, now) {
            Some(Exclusion::Ordered) => Some("withdrawn: the customer has ordered".into()),
            Some(_) => Some("withdrawn: the customer is in an excluded audience".into()),
            None => is_late(broadcast, schedule(broadcast).due(customer), now)
                .then(SkipReason::too_late),
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::catalog::broadcasts::tests::{
        HOUR, apply_step, catalog_with_broadcast, news_broadcast,
    };
    use crate::catalog::broadcasts::{BroadcastStep, is_stalled, pause_after_restore};
    use sojourn_journey::customers::broadcast::journey_name;
    use sojourn_journey::data::signal::Identifier;
    use sojourn_journey::executions::event::{Event, EventKind};
    use sojourn_proto::stored::{BroadcastChange, CatalogBatches};
    use sojourn_proto::v1::BatchState;

    fn withdrawn_at(broadcast: &CatalogBroadcast, hour: i64) -> Option<SkipReason> {
        let customer = Customer::new(Identifier::new("email", "ada@example.com").unwrap());
        let started = Event {
            number: 0,
            at: Time(HOUR),
            occurred: Time(HOUR),
            what: EventKind::Started {
                journey: journey_name("news"),
                version: 1,
                customer: customer.key.clone(),
                instance: None,
                run: 1,
                stage: "sent".into(),
            },
        };
        let execution = Execution::begin(&started).unwrap();
        withdrawal_reason(broadcast, &customer, &execution, Time(hour * HOUR))
    }

    #[test]
    fn emails_miss_their_deadline_a_day_after_the_due_time_or_last_resume() {
        let mut state = catalog_with_broadcast();
        assert_eq!(withdrawn_at(&news_broadcast(&state), 25), None);
        assert_eq!(withdrawn_at(&news_broadcast(&state), 26), Some(SkipReason::too_late()));
        apply_step(&mut state, BroadcastStep::Pause, 2);
        assert_eq!(withdrawn_at(&news_broadcast(&state), 99), None);
        apply_step(&mut state, BroadcastStep::Resume(None), 100);
        assert_eq!(withdrawn_at(&news_broadcast(&state), 124), None);
        assert_eq!(withdrawn_at(&news_broadcast(&state), 125), Some(SkipReason::too_late()));
    }

    #[test]
    fn a_broadcast_that_records_its_progress_is_paused_instead_of_dropping_emails() {
        let mut state = catalog_with_broadcast();
        let sending = CatalogBroadcast { progress_at: Some(70 * HOUR), ..news_broadcast(&state) };
        assert!(!is_stalled(&sending, Time(94 * HOUR)));
        assert!(is_stalled(&sending, Time(95 * HOUR)));
        assert_eq!(withdrawn_at(&sending, 500), None);

        state.change_broadcast(BroadcastChange { broadcast: Some(sending), batch: None });
        apply_step(&mut state, BroadcastStep::Stall, 95);
        let paused = news_broadcast(&state);
        assert_eq!(paused.state(), BroadcastState::Paused);
        assert!(paused.needs_attention && paused.ended_at.is_none());

        apply_step(&mut state, BroadcastStep::Resume(None), 200);
        let resumed = news_broadcast(&state);
        assert!(!resumed.needs_attention && !is_stalled(&resumed, Time(224 * HOUR)));
    }

    #[test]
    fn nothing_is_sent_after_the_end_time() {
        let mut state = catalog_with_broadcast();
        let limited = CatalogBroadcast { send_until: Some(5 * HOUR), ..news_broadcast(&state) };
        assert_eq!(withdrawn_at(&limited, 5), None);
        assert!(withdrawn_at(&limited, 6).is_some());

        state.change_broadcast(BroadcastChange { broadcast: Some(limited), batch: None });
        apply_step(&mut state, BroadcastStep::Expire { has_sent: true }, 6);
        let ended = news_broadcast(&state);
        assert_eq!((ended.state(), ended.needs_attention), (BroadcastState::Sent, false));
        assert!(withdrawn_at(&ended, 6).is_some());
    }

    #[test]
    fn a_restore_does_not_reopen_a_broadcast_that_had_ended() {
        let mut state = catalog_with_broadcast();
        apply_step(&mut state, BroadcastStep::Start, 1);
        apply_step(&mut state, BroadcastStep::Finish, 2);
        let mut reopened = state.batches.get(1).unwrap().clone();
        reopened.set_state(BatchState::Paused);
        reopened.total = Some(5);
        let mut batches = Some(CatalogBatches { batches: vec![reopened], last: 1 });
        let mut broadcasts = [news_broadcast(&state)];
        pause_after_restore(&mut broadcasts, &mut batches, Time(3 * HOUR));
        assert_eq!(broadcasts[0].state(), BroadcastState::Sent);
        assert!(withdrawn_at(&broadcasts[0], 3).is_some());
        assert_eq!(batches.unwrap().batches[0].state(), BatchState::Cancelling);
    }
}
