//! The invariants of audiences, on random conditions, signals, edits and merges. An oracle
//! evaluates each condition from scratch.
//!
//! Crashes and evictions are covered by the simulations in `chaos-tests`.

mod oracle;
mod run;
mod steps;

use crate::random::Random;
use crate::{LawResult, seeds};
use oracle::DAY;
use run::{AUDIENCE_NAMES, PER_DAY, Run, SETTLE_SECONDS};
use sojourn_journey::customers::audience::parse_notice_type;
use sojourn_journey::data::time::{Span, Time};
use sojourn_journey::executions::receipt::Fate;
use sojourn_journey::testing::simulate::Notice;
use std::collections::{BTreeMap, BTreeSet};
use steps::{AUDIENCES, CUSTOMERS, Step};

/// Checks a property on one random list of steps per seed. A failing list is shrunk before it is
/// reported.
fn check(law: impl Fn(&[Step], u64) -> LawResult) {
    let mut tried = 0;
    let mut applied = 0;
    for seed in seeds() {
        let mut steps = steps::generate(&mut Random(seed));
        let Ok(applies) = law(&steps, seed) else {
            for index in (0..steps.len()).rev() {
                let removed = steps.remove(index);
                if law(&steps, seed).is_ok() {
                    steps.insert(index, removed);
                }
            }
            let why = law(&steps, seed).expect_err("the shortened steps fail");
            let lines: Vec<String> = steps.iter().map(|step| format!("{step:?}")).collect();
            panic!("seed {seed}: {why}\n{}", lines.join("\n"));
        };
        tried += 1;
        applied += u32::from(applies);
    }
    assert!(
        tried < 100 || applied * 4 >= tried,
        "only {applied} of {tried} scenarios met the law's conditions"
    );
}

/// Every customer with every audience.
fn customer_audience_pairs() -> impl Iterator<Item = (usize, usize)> {
    (0..CUSTOMERS).flat_map(|customer| (0..AUDIENCES).map(move |audience| (customer, audience)))
}

/// Performs a step, and then brings every customer's memberships up to date.
fn perform(run: &mut Run, step: &Step) {
    run.perform(step);
    run.simulation.sweep();
}

/// Compares memberships with the oracle, and counts with memberships. Returns whether anyone is a
/// member.
fn compare(run: &Run) -> LawResult {
    let mut members: BTreeMap<String, u64> = BTreeMap::new();
    for (customer, audience) in customer_audience_pairs() {
        let name = AUDIENCE_NAMES[audience];
        let found = run.is_member(customer, audience);
        if run.expected(customer, audience, run.now()) == Some(!found) {
            return Err(format!("customer {customer} in {name}: found {found}"));
        }
        let is_first = run.people[customer].others.iter().all(|o| *o > customer);
        if found && is_first {
            *members.entry(name.to_owned()).or_default() += 1;
        }
    }
    let counts: BTreeMap<String, u64> =
        run.simulation.member_counts().into_iter().filter(|(_, count)| *count > 0).collect();
    if counts != members {
        return Err(format!("the members are {members:?}, the counts {counts:?}"));
    }
    Ok(!members.is_empty())
}

#[test]
fn stored_memberships_and_member_counts_match_the_audience_conditions() {
    check(|steps, _| {
        let mut run = Run::new();
        let mut had_members = false;
        for step in steps {
            perform(&mut run, step);
            had_members |= compare(&run)?;
        }
        Ok(had_members)
    });
}

#[test]
fn time_based_membership_changes_occur_exactly_at_the_stored_due_time() {
    check(|steps, _| {
        let mut run = Run::new();
        let mut was_due = false;
        for step in steps {
            perform(&mut run, step);
            let now = run.now();
            for (customer, audience) in customer_audience_pairs() {
                let member = run.is_member(customer, audience);
                let next = run.entry(customer, audience).and_then(|entry| entry.next);
                was_due |= next.is_some();
                let end = next.unwrap_or(now.plus(Span::from_seconds(10 * DAY)));
                let length = end.since(now).0 - 1;
                let before = (1..=16).map(|n| (now.plus(Span(length * n / 16)), member));
                for (at, value) in before.chain(next.map(|next| (next, !member))) {
                    if run.expected(customer, audience, at) == Some(!value) {
                        return Err(format!(
                            "customer {customer} in {}: {member} until {next:?}, but not {value} at {at}",
                            AUDIENCE_NAMES[audience]
                        ));
                    }
                }
            }
        }
        Ok(was_due)
    });
}

#[test]
fn membership_is_independent_of_signal_order_duplicates_and_sweep_timing() {
    check(|steps, seed| {
        let mut run = Run::new();
        for step in steps::shuffle_and_duplicate(steps, &mut Random(!seed)) {
            run.perform(&step);
        }
        run.simulation.sweep();
        compare(&run)
    });
}

/// Whether the membership changes that this step causes must not trigger `joins` or `leaves`.
fn is_quiet(step: &Step) -> bool {
    match step {
        Step::Send(sent) => {
            // `Run::send` backdates a signal with attributes by a few microseconds, which can make
            // it just over a day old.
            let has_attributes = sent.plan.is_some() || sent.trial_ends.is_some();
            let is_nudged = has_attributes && sent.number > 0;
            sent.history || sent.age > DAY || (sent.age == DAY && is_nudged)
        }
        Step::Put(..) | Step::Merge(..) => true,
        Step::Wait(_) | Step::Sweep => false,
    }
}

#[test]
fn an_unannounced_membership_change_starts_and_moves_no_execution() {
    check(|steps, _| {
        let mut run = Run::new();
        let mut changed = false;
        let members =
            |run: &Run| Vec::from_iter(customer_audience_pairs().map(|(c, a)| run.is_member(c, a)));
        let is_pending = |run: &Run, c, a| run.entry(c, a).is_some_and(|e| e.has_pending_notice());
        let executions = |run: &Run| {
            let all = run.simulation.executions();
            Vec::from_iter(all.map(|e| (e.journey.clone(), e.started.at, e.visit.number)))
        };

        for step in steps {
            let pending = BTreeSet::from_iter(
                customer_audience_pairs().filter(|(c, a)| is_pending(&run, *c, *a)),
            );
            let before = (members(&run), executions(&run), run.people.clone());
            let notices = run.simulation.notices().len();
            perform(&mut run, step);
            if !is_quiet(step) {
                continue;
            }

            changed |= before.0 != members(&run);
            let has_merged = (0..CUSTOMERS).any(|c| before.2[c].others != run.people[c].others);
            // A merge can stop one of two competing executions, so ignore moves after one. Exit
            // rules still apply, but an exit is not a move.
            let has_moved = !has_merged && before.1 != executions(&run);
            if has_moved || run.simulation.notices().len() > notices {
                return Err(format!("{step:?} reached a journey"));
            }

            for (customer, audience) in
                customer_audience_pairs().filter(|(c, a)| is_pending(&run, *c, *a))
            {
                let mut records = run.people[customer].others.iter().chain([&customer]);
                if !records.any(|record| pending.contains(&(*record, audience))) {
                    return Err(format!(
                        "{step:?} will be announced in {}",
                        AUDIENCE_NAMES[audience]
                    ));
                }
            }
        }
        Ok(changed)
    });
}

/// Each membership as journeys believe it to be, and when a step last changed the actual
/// membership.
#[derive(Default)]
struct AnnouncedMemberships {
    member: [[bool; AUDIENCES]; CUSTOMERS],
    changed: [[Option<Time>; AUDIENCES]; CUSTOMERS],
}

impl AnnouncedMemberships {
    /// Records a join or leave notice. It must report a change, and that change must have lasted
    /// for the audience's `settle` period.
    fn record_notice(&mut self, run: &Run, notice: &Notice) -> Result<(), String> {
        let Some((name, joined)) = parse_notice_type(&notice.signal.kind) else {
            return Ok(());
        };
        let audience = AUDIENCE_NAMES.iter().position(|n| *n == name).expect("an audience");
        let customer = Run::number_of(&notice.customer);
        let id = &notice.signal.id;
        let settled = notice.at.plus(Span::from_seconds(-SETTLE_SECONDS[audience]));
        if self.member[customer][audience] == joined {
            return Err(format!("{id} tells customer {customer} nothing new"));
        }
        if run.expected(customer, audience, notice.at) == Some(!joined) {
            return Err(format!("{id} is not true of customer {customer}"));
        }
        if self.changed[customer][audience] > Some(settled) {
            return Err(format!("{id} came before the change had settled"));
        }
        for record in run.people[customer].others.iter().chain([&customer]) {
            self.member[*record][audience] = joined;
        }
        Ok(())
    }
}

#[test]
fn join_and_leave_notices_alternate_and_report_each_lasting_change_once() {
    check(|steps, _| {
        let mut run = Run::new();
        let mut told = AnnouncedMemberships::default();
        for step in steps {
            let before =
                Vec::from_iter(customer_audience_pairs().map(|(c, a)| (c, a, run.is_member(c, a))));
            let people = run.people.clone();
            let heard = run.simulation.notices().len();
            perform(&mut run, step);

            let has_merged = |c: usize| people[c].others != run.people[c].others;
            let is_merge = (0..CUSTOMERS).any(has_merged);
            for (customer, audience, was) in before {
                let entry = run.entry(customer, audience);
                let member = entry.is_some_and(|entry| entry.member);
                if has_merged(customer) {
                    // Accept the state after a merge as it is. The notices that a merge keeps are
                    // checked in `tests/rules/audiences/membership/merges.rs`.
                    told.member[customer][audience] = entry.is_some_and(|entry| entry.announced);
                    told.changed[customer][audience] = None;
                } else if member != was && !matches!(step, Step::Wait(_)) {
                    told.changed[customer][audience] = Some(run.now());
                    if is_quiet(step) {
                        told.member[customer][audience] = member;
                    }
                }
            }

            for notice in run.simulation.notices()[heard..].iter().filter(|_| !is_merge) {
                told.record_notice(&run, notice)?;
            }

            for (customer, audience) in customer_audience_pairs() {
                let entry = run.entry(customer, audience);
                let settle = Span::from_seconds(SETTLE_SECONDS[audience]);
                let is_settling = entry.is_some_and(|e| run.now().since(e.since) < settle);
                if !is_settling
                    && told.member[customer][audience] != run.is_member(customer, audience)
                {
                    let name = AUDIENCE_NAMES[audience];
                    return Err(format!(
                        "a change of customer {customer} in {name} was not announced"
                    ));
                }
            }
        }
        Ok(!run.simulation.notices().is_empty())
    });
}

#[test]
fn no_daily_entry_cap_is_exceeded_and_no_date_fires_twice() {
    check(|steps, _| {
        let mut run = Run::new();
        let mut daily: BTreeMap<(String, i64), usize> = BTreeMap::new();
        let mut entered: BTreeMap<(String, usize), Time> = BTreeMap::new();
        let mut months: BTreeSet<(usize, String)> = BTreeSet::new();
        let day = Span::from_seconds(DAY);

        for step in steps.iter().chain([&Step::Wait(40 * DAY)]) {
            let heard = run.simulation.notices().len();
            perform(&mut run, step);
            for Notice { customer, at, signal, parts } in &run.simulation.notices()[heard..] {
                let customer = Run::number_of(customer);
                if let Some(date) = signal.data.get("date") {
                    let month = date.to_text()[..7].to_owned();
                    let has_fired = run.people[customer]
                        .others
                        .iter()
                        .any(|r| months.contains(&(*r, month.clone())));
                    if has_fired || !months.insert((customer, month.clone())) {
                        return Err(format!("customer {customer} had two dates in {month}"));
                    }
                }

                for part in parts.iter().filter(|p| matches!(p.fate, Fate::Started { .. })) {
                    let journey = &part.journey;
                    let today = daily.entry((journey.clone(), at.0 / day.0)).or_default();
                    *today += 1;
                    let last = entered.insert((journey.clone(), customer), *at);
                    let is_too_soon = signal.data.contains_key("audience")
                        && last.is_some_and(|last| at.since(last) < day);
                    if *today > PER_DAY || is_too_soon {
                        return Err(format!("one entry too many into {journey} at {at}"));
                    }
                }
            }
        }

        let started = run.simulation.executions().count();
        let entries = daily.values().sum::<usize>();
        if started != entries {
            return Err(format!(
                "{started} executions, but {entries} entries by notices and dates"
            ));
        }
        Ok(started > 0)
    });
}
