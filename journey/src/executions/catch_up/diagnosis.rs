//! Explains why signals that have arrived did not move an execution. Changes nothing.

use super::occurrence::SignalRef;
use super::usage::SignalUsageLedger;
use super::{EarlySignal, RecalledHistory, predict_catch_up};
use crate::customers::customer::Customer;
use crate::data::time::Time;
use crate::executions::decide::Moment;
use crate::executions::event::EventKind;
use crate::executions::execution::{Execution, Status};
use crate::executions::why::{AwaitedTrigger, Explanation};
use crate::language::compiled::CompiledJourney;
use crate::limits::MAX_REORDER_PERIOD;
use std::collections::BTreeSet;

/// A move that an execution would have made if its signals had arrived in order.
#[derive(Debug)]
pub struct MissedMove {
    /// The first signal that would move it.
    early: EarlySignal,
    /// The stage in which it would end up; `None` if it would exit.
    stage: Option<String>,
}

impl MissedMove {
    /// Finds where catching up on `history` would take an execution, if anywhere.
    pub fn find(
        compiled: &CompiledJourney,
        state: &Execution,
        customer: &Customer,
        history: &RecalledHistory,
        now: Time,
    ) -> Option<MissedMove> {
        let mut offered = None;
        let mut first_mover = None;
        let mut stage = Some(state.visit.stage.clone());
        for event in predict_catch_up(compiled, state, customer, history, Moment::now(now)) {
            stage = match event.what {
                EventKind::Moved { to, .. } => Some(to),
                EventKind::Ended { status: Status::Exited, .. } => None,
                EventKind::CaughtUp(early) => {
                    offered = Some(*early);
                    continue;
                }
                _ => continue,
            };
            first_mover = first_mover.or(offered.take());
        }

        let early = first_mover?;
        (stage.as_ref() != Some(&state.visit.stage)).then_some(MissedMove { early, stage })
    }

    /// Says what was missed, and what to do about it.
    pub fn describe(&self, compiled: &CompiledJourney, now: Time) -> String {
        let kind = &self.early.signal.kind;
        let arrived = self.early.arrived;
        let effect = match &self.stage {
            Some(stage) => format!("moved the customer to `{stage}`"),
            None => "ended the execution".to_owned(),
        };

        let age = now.since(arrived);
        let remedy = match compiled.reorder_within {
            Some(_) if Some(arrived) < compiled.catches_up_since && age <= MAX_REORDER_PERIOD => {
                "it arrived before the upgrade, so publish a new version and migrate this execution"
                    .to_owned()
            }
            None => "this version does not catch up, so correct this execution manually".to_owned(),
            Some(period) if age > period => {
                format!("that was over {period} ago, so correct this execution manually")
            }
            Some(_) => "correct this execution manually".to_owned(),
        };
        format!(
            "`{kind}` arrived early, at {arrived}, and catching up would have {effect}; {remedy}"
        )
    }
}

/// For each signal type that an execution waits for, describes the latest unused signal that was
/// not offered because it did not occur after the visit began.
pub fn explain_unused_signals_before_visit(
    compiled: &CompiledJourney,
    state: &Execution,
    why: &Explanation,
    history: &RecalledHistory,
) -> Vec<String> {
    let triggers = why.ways.iter().chain(&why.exits).flat_map(|way| &way.waits_for);
    let mut awaited = BTreeSet::from_iter(triggers.filter_map(|trigger| match trigger {
        AwaitedTrigger::Signal { kind, .. } => Some(kind),
        _ => None,
    }));
    let ledger = SignalUsageLedger::from_history(compiled, state, history);
    let start = ledger.visit_start(state);

    let mut sentences = Vec::new();
    for early in history.signals.values().rev() {
        let kind = &early.signal.kind;
        let occurred = early.occurred_at();
        let usage = ledger.usage_of(&early.signal);
        let is_used = usage.is_spent || usage.is_spent_elsewhere || usage.has_acted;
        let is_before_visit = early.arrived <= state.visit.began.at
            && !ledger.may_follow(&start, &SignalRef::new(compiled, &early.signal, early.arrived));
        if is_before_visit && !is_used && awaited.remove(kind) {
            let relation = if occurred < start.time { "before" } else { "not clearly after" };
            sentences.push(format!(
                "`{kind}` has arrived but does not count, because it occurred at {occurred}, {relation} this visit \
                 began at {}",
                start.time
            ));
        }
    }
    sentences
}
