//! Moves the timestamps that a wrong clock left in the future back to the present.
//!
//! The true times are unknown, but cannot be later than now. A wait that is recomputed from them
//! may therefore end late, but never early. Replicas apply these functions, so their effect must
//! never change.

use crate::customers::contact::consent::RESUBSCRIBED_AT;
use crate::customers::customer::Customer;
use crate::data::time::{Span, Time};
use crate::data::value::Value;
use crate::executions::execution::Execution;

/// Rewinds everything but timers and patterns, which depend on the journey's definition.
pub(crate) fn rewind_execution(state: &mut Execution, now: Time) {
    let cap = |time: &mut Time| *time = now.min(*time);
    let stamps = [&mut state.started, &mut state.visit.began];
    for stamp in stamps.into_iter().chain(&mut state.ended) {
        cap(&mut stamp.at);
        cap(&mut stamp.occurred);
    }
    state.goal.iter_mut().for_each(cap);
    for fact in state.facts.values_mut() {
        cap(&mut fact.occurred);
    }

    for owed in &mut state.owed {
        owed.next.iter_mut().chain(&mut owed.decided).for_each(cap);
        owed.postponed.iter_mut().for_each(cap);
    }
    for failed in &mut state.failed {
        cap(&mut failed.at);
    }
    for signal in &mut state.waiting {
        signal.time.iter_mut().for_each(cap);
    }

    for assigned in &mut state.experiments {
        if let Some(target) = assigned.target.as_mut().filter(|target| target.from > now) {
            target.until = target.until.map(|until| now.plus(until.since(target.from)));
            target.from = now;
        }
    }
}

/// Caps every timestamp in a customer record at `now`, so that new signals are not ignored as older
/// than its values.
pub(crate) fn rewind_customer(record: &mut Customer, now: Time) {
    let cap = |time: &mut Time| *time = now.min(*time);

    // Put consent just before `now`, because it would win a tie with an opt-out that is also moved
    // to `now`.
    if let Some(consent) = record.attributes.get_mut(RESUBSCRIBED_AT)
        && consent.occurred >= now
        && let Value::Timestamp(time) = &mut consent.value
    {
        *time = now.plus(Span(-1));
        consent.occurred = *time;
    }
    for attribute in record.attributes.values_mut() {
        cap(&mut attribute.occurred);
    }
    if let Some(consent) = &mut record.consent {
        std::sync::Arc::make_mut(consent).rewind_future_times(now);
    }
    if let Some(results) = &mut record.results {
        std::sync::Arc::make_mut(results).rewind_future_times(now);
    }
    record.list_times.0.values_mut().for_each(cap);
    for membership in &mut record.member_of {
        cap(&mut membership.occurred);
        membership.reported.iter_mut().for_each(cap);
        membership.role_occurred.iter_mut().for_each(cap);
    }

    for run in &mut record.runs {
        cap(&mut run.started);
        run.ended.iter_mut().for_each(cap);
        run.past.settled.iter_mut().for_each(cap);
        run.past.ended_by.iter_mut().for_each(cap);
        for milestone in &mut run.past.milestones {
            cap(&mut milestone.occurred);
        }
    }
    for waiting in &mut record.waiting {
        cap(&mut waiting.at);
        waiting.signal.time.iter_mut().for_each(cap);
    }
    for fact in &mut record.early {
        cap(&mut fact.occurred);
    }

    for email in record.activity.member_emails.0.values_mut() {
        cap(&mut email.at);
    }
    for occurrences in record.activity.signals.values_mut() {
        cap(&mut occurrences.first);
        cap(&mut occurrences.last);
    }
    record.activity.filtered.values_mut().for_each(cap);

    for link in &mut record.links.linked {
        cap(&mut link.at);
    }
    for conflict in &mut record.links.conflicts {
        cap(&mut conflict.at);
    }
    for latest in record.links.latest.values_mut() {
        cap(&mut latest.occurred);
        latest.since.iter_mut().for_each(cap);
    }
    for assignment in record.assignments.values_mut() {
        cap(&mut assignment.at);
    }
}
