//! Journeys with branches, loops, timers and an exit rule, and a model of catching up that predicts
//! their moves. The model keeps every signal in memory, and shares no code with the rules.

use super::arrivals::{Arrival, Case, EMAIL, ENTRY, Expected, HEADER, shuffle};
use crate::journeys::KINDS;
use crate::random::Random;
use sojourn_journey::data::time::{Span, Time};
use std::collections::{BTreeMap, BTreeSet};

const EXIT: &str = "x.o.exit";
/// An odd length, so that no timer coincides with a signal.
const WAIT_SECONDS: i64 = 1_027;

#[derive(PartialEq)]
enum Trigger {
    On(&'static str),
    All(Vec<&'static str>),
    Sequence(Vec<&'static str>),
    Timer,
}

struct Transition {
    trigger: Trigger,
    to: Option<usize>,
}

impl Transition {
    fn random(random: &mut Random, stages: usize) -> Transition {
        let to = Some(random.below(stages));
        let length = 2 + random.below(2);
        let kinds = random.pick_distinct(&KINDS, length);
        match random.below(10) {
            0 | 1 => Transition { trigger: Trigger::All(kinds), to },
            2 | 3 => Transition { trigger: Trigger::Sequence(kinds), to },
            4 => Transition { trigger: Trigger::Timer, to },
            5 => Transition { trigger: Trigger::On(kinds[0]), to: None },
            _ => Transition { trigger: Trigger::On(kinds[0]), to },
        }
    }

    fn to_yaml(&self) -> String {
        let effect = self.to.map_or_else(|| format!("do: [{EMAIL}]"), |to| format!("to: s{to}"));
        match &self.trigger {
            Trigger::On(kind) => format!("{{ on: {kind}, {effect} }}"),
            Trigger::All(kinds) => format!("{{ all: {kinds:?}, {effect} }}"),
            Trigger::Sequence(kinds) => format!("{{ sequence: {kinds:?}, {effect} }}"),
            Trigger::Timer => format!("{{ after: {WAIT_SECONDS}s, {effect} }}"),
        }
    }
}

pub fn generate(random: &mut Random) -> Case {
    let count = 2 + random.below(5);
    let mut journey = format!("{HEADER}exit: [{{ on: {EXIT} }}]\nstages:\n");
    let mut stages = Vec::new();
    for stage in 0..count {
        let ways = Vec::from_iter((0..=random.below(3)).map(|_| Transition::random(random, count)));
        let text = Vec::from_iter(ways.iter().map(Transition::to_yaml)).join(", ");
        journey += &format!("- {{ stage: s{stage}, transitions: [{text}] }}\n");
        stages.push(ways);
    }

    let mut kinds = Vec::from_iter((0..4 + random.below(12)).map(|_| random.pick(&KINDS)));
    kinds.insert(random.below(4), ENTRY);
    if random.one_in(4) {
        kinds.insert(random.below(kinds.len()), EXIT);
    }
    let arrivals = shuffle(random, kinds.into_iter().map(str::to_owned).collect());
    Case { journey, expected: Expected::Path(predict(&stages, &arrivals)), arrivals }
}

fn predict(stages: &[Vec<Transition>], arrivals: &[Arrival]) -> Vec<String> {
    let entry = arrivals.iter().find(|signal| signal.kind == ENTRY).expect("an entry");
    let link = arrivals.iter().find(|signal| signal.records.len() > 1).expect("a link");
    let mut model = Model { stages, started: entry.occurred, ..Model::default() };
    let mut unlinked = Vec::new();

    for signal in arrivals {
        model.advance(signal.arrived);
        if signal.arrived < link.arrived && signal.records != entry.records {
            unlinked.push(signal);
            continue;
        }
        if signal.arrived == link.arrived {
            model.merge(&unlinked);
        }
        model.receive(signal);
        assert!(!model.is_stranded(), "the rule itself strands a customer at {signal:?}");
    }
    model.path
}

/// One execution. A signal's event time is unique, and serves as its ID.
#[derive(Clone, Default)]
struct Model<'a> {
    stages: &'a [Vec<Transition>],
    now: Time,
    started: Time,
    /// `None` before the entry and after the exit.
    stage: Option<usize>,
    visit_occurred: Time,
    visit_arrived: Time,
    known: BTreeMap<Time, &'a Arrival>,
    used: BTreeSet<Time>,
    acted: BTreeSet<Time>,
    stale: BTreeSet<Time>,
    /// The signals that each of the visit's transitions has counted.
    counted: BTreeMap<usize, Vec<&'a Arrival>>,
    /// The origin, target and last signal of each move that signals caused.
    moves: Vec<(usize, usize, &'a Arrival)>,
    path: Vec<String>,
}

impl<'a> Model<'a> {
    fn advance(&mut self, to: Time) {
        let wait = Span::from_seconds(WAIT_SECONDS);
        while let Some(timer) = self.transitions().iter().find(|way| way.trigger == Trigger::Timer)
            && self.visit_arrived.plus(wait) <= to
        {
            self.now = self.visit_arrived.plus(wait);
            self.enter(
                timer.to.expect("a target"),
                self.visit_occurred.max(self.started).plus(wait),
            );
            self.catch_up(self.visit_occurred, &[]);
        }
        self.now = to;
    }

    fn merge(&mut self, signals: &[&'a Arrival]) {
        self.known.extend(signals.iter().map(|signal| (signal.occurred, *signal)));
        let times = signals.iter().map(|signal| signal.occurred);
        let missed = Vec::from_iter(times.filter(|time| *time > self.started));
        self.catch_up(self.now, &missed);
    }

    fn receive(&mut self, signal: &'a Arrival) {
        self.known.insert(signal.occurred, signal);
        if signal.kind == ENTRY {
            self.enter(0, signal.occurred);
        }
        if signal.kind == ENTRY || self.apply(signal, false) {
            self.catch_up(signal.occurred, &[]);
        } else if self.stale.contains(&signal.occurred) {
            // Its receipt says that it was refused, which is final.
            self.used.insert(signal.occurred);
        }
    }

    fn catch_up(&mut self, mut after: Time, missed: &[Time]) {
        for (time, signal) in self.known.clone() {
            let is_due = time > after.max(self.visit_occurred) || missed.contains(&time);
            if is_due && !self.used.contains(&time) && self.apply(signal, true) {
                after = after.min(time);
            }
        }
    }

    /// Whether a signal that may be offered would move the execution.
    fn is_stranded(&self) -> bool {
        self.known.iter().any(|(time, signal)| {
            let is_spent = self.used.contains(time) || self.stale.contains(time);
            let mut trial = self.clone();
            trial.apply(signal, true);
            *time > self.visit_occurred && !is_spent && trial.path != self.path
        })
    }

    /// Gives the execution a signal, and returns whether it made progress.
    fn apply(&mut self, signal: &'a Arrival, is_offer: bool) -> bool {
        let Some(from) = self.stage else { return false };
        if self.started.since(signal.occurred) > Span::from_seconds(300) {
            return false;
        }
        if signal.kind == EXIT {
            self.stage = None;
            self.path.push("end".to_owned());
            return true;
        }

        let before = self.clone();
        let mut has_progress = false;
        let mut has_stayed = false;
        for (index, way) in self.transitions().iter().enumerate() {
            let mut members = self.counted.get(&index).cloned().unwrap_or_default();
            let is_new_type = members.iter().all(|member| member.kind != signal.kind);
            let is_next = !is_offer || members.iter().all(|m| m.occurred < signal.occurred);
            let needed = match &way.trigger {
                Trigger::On(kind) if *kind == signal.kind && !has_stayed => 1,
                Trigger::All(kinds) if is_new_type && kinds.contains(&signal.kind.as_str()) => {
                    kinds.len()
                }
                Trigger::Sequence(kinds) if is_next && kinds[members.len()] == signal.kind => {
                    kinds.len()
                }
                _ => continue,
            };

            let Some(to) = way.to else {
                has_stayed = true;
                if self.acted.insert(signal.occurred) {
                    self.path.push("act".to_owned());
                    has_progress = true;
                }
                continue;
            };
            members.push(signal);
            if members.len() < needed {
                self.counted.insert(index, members);
                has_progress = true;
                continue;
            }

            let last = *members.iter().max_by_key(|member| member.occurred).expect("a member");
            if to != from && self.was_left_after(to, last.occurred) {
                *self = before;
                self.stale.insert(signal.occurred);
                return false;
            }
            self.used.extend(members.iter().map(|member| member.occurred));
            self.moves.push((from, to, last));
            self.enter(to, last.occurred);
            return true;
        }
        has_progress
    }

    /// Whether a later signal left this stage, or would have led from it to where it did lead.
    fn was_left_after(&self, stage: usize, time: Time) -> bool {
        self.moves.iter().any(|(from, to, signal)| {
            let leads_there = self.stages[stage].iter().any(|way| {
                way.to == Some(*to)
                    && matches!(way.trigger, Trigger::On(kind) if kind == signal.kind)
            });
            signal.occurred > time && (*from == stage || leads_there)
        })
    }

    fn enter(&mut self, stage: usize, occurred: Time) {
        self.stage = Some(stage);
        self.visit_occurred = occurred;
        self.visit_arrived = self.now;
        self.counted.clear();
        self.path.push(format!("s{stage}"));
    }

    fn transitions(&self) -> &'a [Transition] {
        let stages = self.stages;
        self.stage.map_or(&[][..], |stage| stages[stage].as_slice())
    }
}
