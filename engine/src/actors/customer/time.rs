//! The time of a customer's decisions, and its repair.

use super::AwakeCustomer;
use super::draft::Draft;
use crate::clock::Clock;
use crate::request::Reply;
use crate::shard::decision::{DecisionPart, TIME_REPAIR};
use sojourn_journey::customer::CustomerChange;
use sojourn_journey::decide::{Moment, repair_time};
use sojourn_journey::plan::Catalog;
use sojourn_journey::time::Time;
use sojourn_proto::{stored, v1};
use std::sync::Arc;
use std::time::Duration;

/// How often a waiting decision checks whether the time has been confirmed.
const CHECK_EVERY: Duration = Duration::from_millis(20);

/// Waits for the next comparison of clocks. If that does not confirm the time, the leadership ends, and this wait with it.
pub(super) async fn until_confirmed(clock: &Clock) {
    while clock.confirmed().is_none() {
        tokio::time::sleep(CHECK_EVERY).await;
    }
}

impl AwakeCustomer {
    /// The time of the next decision. During a repair, a record stays ahead of its shard until its own turn comes, because
    /// a new opt-out must not look older than the consent that it withdraws.
    pub(super) fn now(&self) -> Time {
        let known = self.known.as_ref().filter(|_| !self.is_vacant);
        let at = self.session.at();
        known.map_or(at, |known| at.max(known.last_at))
    }

    /// Drafts the decision that brings the record and its executions back to the node's time.
    pub(super) fn repair_time(&mut self) -> Result<Draft, Reply> {
        let now = self.context.env.clock.now();
        // Their actors would keep the old states.
        self.let_executions_go();
        // Catching up has overwritten the time in the pending memberships.
        let changed_at = self.decided_memberships.record().at;
        let known = self.known.as_ref().filter(|_| !self.is_vacant);
        let Some(known) = known.filter(|known| known.last_at.max(changed_at) > now) else {
            return Err(Reply::Receipt(v1::Receipt::default()));
        };
        if known.linking.is_frozen() {
            return Err(Reply::Refused("the customer is being merged".into()));
        }
        let backdating = self.backdating(known, now);
        let change = CustomerChange {
            rewind_to: Some(now),
            ..backdating.map_err(|error| Reply::Refused(error.to_string()))?
        };
        let mut customer = known.customer.clone();
        Arc::make_mut(&mut customer).apply(&change);
        let view = self.context.view();
        let workspace = view.workspace(&self.me.workspace);
        if let Some(workspace) = workspace.filter(|_| known.pointer().is_none()) {
            workspace
                .audiences
                .rewind(Arc::make_mut(&mut customer), now);
        }
        let (mut parts, mut afters) = (Vec::new(), Vec::new());
        for execution in &known.executions {
            let (journey, instance, run) = (&execution.journey, &execution.instance, execution.run);
            let compiled = workspace.and_then(|w| w.version(journey, execution.version));
            // Nothing is decided for an execution that is quarantined or has no usable version.
            if known
                .quarantine(journey, instance.as_deref(), run)
                .is_none()
                && let Some(compiled) = compiled
                && let Some((events, after)) = repair_time(&compiled, execution, &customer, now)
            {
                parts.push(DecisionPart {
                    journey: journey.clone(),
                    instance: instance.clone(),
                    run,
                    origin: None,
                    events,
                    fate: None,
                });
                afters.push(Arc::new(after));
            }
        }
        Ok(Draft {
            cause: stored::cause::Cause::Sweep(stored::SweepCause {
                execution: String::new(),
                why: TIME_REPAIR.into(),
                passive: false,
            }),
            moment: Moment::now(now),
            customer,
            change,
            parts,
            afters,
            content: 0,
            time_ahead: false,
            notes: Vec::new(),
            engagement: None,
            catalog: view.position,
        })
    }
}
