//! Journeys with branches, loops and awaited actions, whose signals often share a second.

use super::arrivals::{
    ANSWER, Arrival, Case, ENTRY, Expected, HEADER, awaiting_stage, shuffle_within_seconds,
};
use crate::journeys::KINDS;
use crate::random::Random;
use sojourn_journey::data::time::{Span, Time};
use sojourn_journey::executions::event::{Event, EventKind};
use sojourn_journey::testing::testfile::DEFAULT_START;

pub enum Stage {
    /// Waits for an action's result, and then moves to this stage.
    Awaits(usize),
    /// Moves to a stage on each of these signal types.
    Listens(Vec<(&'static str, usize)>),
}

impl Stage {
    fn target(&self, kind: &str) -> Option<usize> {
        match self {
            Stage::Awaits(to) => (kind == ANSWER).then_some(*to),
            Stage::Listens(ways) => ways.iter().find(|(on, _)| *on == kind).map(|(_, to)| *to),
        }
    }
}

/// A journey, its stages, and the types of some signals in their true order.
fn random_journey(random: &mut Random) -> (String, Vec<Stage>, Vec<String>) {
    let count = 2 + random.below(5);
    let mut journey = format!("{HEADER}stages:\n");
    let mut stages = Vec::new();
    for stage in 0..count {
        if stage + 1 < count && random.one_in(3) {
            journey += &awaiting_stage(stage);
            stages.push(Stage::Awaits(stage + 1));
            continue;
        }

        // The first transition makes every stage reachable.
        let length = 1 + random.below(3);
        let kinds = random.pick_distinct(&KINDS, length);
        let mut ways = Vec::from_iter(kinds.into_iter().map(|kind| (kind, random.below(count))));
        ways[0].1 = (stage + 1) % count;
        let text = Vec::from_iter(ways.iter().map(|(on, to)| format!("{{ on: {on}, to: s{to} }}")));
        journey += &format!("- {{ stage: s{stage}, transitions: [{}] }}\n", text.join(", "));
        stages.push(Stage::Listens(ways));
    }

    let mut kinds = Vec::from_iter((0..4 + random.below(10)).map(|_| random.pick(&KINDS)));
    kinds.insert(random.below(3), ENTRY);
    (journey, stages, kinds.into_iter().map(str::to_owned).collect())
}

/// Shuffles the signals of one record. Nobody may be stranded after any of them.
pub fn generate_shuffled(random: &mut Random) -> Case {
    let (journey, stages, kinds) = random_journey(random);
    let mut arrivals = shuffle_within_seconds(random, kinds);
    arrivals.iter_mut().for_each(|arrival| arrival.records.truncate(1));
    arrivals.iter_mut().flat_map(|arrival| &mut arrival.records).for_each(|name| *name = "user");
    Case { journey, arrivals, expected: Expected::NobodyStranded(stages) }
}

/// Sends each signal as it occurs, in a second of its own, once every action has its result. The
/// execution must take the path that it would without the key.
pub fn generate_in_order(random: &mut Random) -> Case {
    let (journey, stages, kinds) = random_journey(random);
    let mut now = Time::parse(DEFAULT_START).expect("a time");
    let mut arrivals = Vec::new();
    let mut path: Vec<usize> = Vec::new();

    for kind in kinds {
        now = now.plus(Span::from_seconds(1 + random.below(3) as i64));
        let answers = std::iter::repeat_n(ANSWER, stages.len());
        for (step, kind) in (1..).zip([kind.as_str()].into_iter().chain(answers)) {
            let arrived = now.plus(Span(step * 1_000));
            arrivals.push(Arrival::new(kind, now, arrived));
            match path.last() {
                None => path.extend((kind == ENTRY).then_some(0)),
                Some(&stage) => path.extend(stages[stage].target(kind)),
            }
        }
    }

    let expected = Expected::Path(path.iter().map(|stage| format!("s{stage}")).collect());
    Case { journey, arrivals, expected }
}

/// The execution after some of its events.
#[derive(Default)]
struct Progress<'a> {
    stage: Option<usize>,
    /// The signals that have started or moved it. A result keeps the last one as its origin.
    used: Vec<&'a Arrival>,
}

/// Checks that after each turn that made a move, no unused signal since the visit's origin would
/// make another.
pub fn check_nobody_stranded(
    stages: &[Stage],
    arrivals: &[Arrival],
    events: &[Event],
) -> Result<(), String> {
    let mut progress = Progress::default();
    for input in arrivals {
        let turn = events.iter().filter(|event| event.at == input.arrived);
        if !progress.follow(input, turn, arrivals) {
            continue;
        }

        let stage = &stages[progress.stage.expect("a stage")];
        let mut known = arrivals.iter().filter(|s| s.kind != ANSWER && s.arrived <= input.arrived);
        let missed =
            known.find(|s| stage.target(&s.kind).is_some() && progress.may_offer(s, events));
        if let Some(signal) = missed {
            return Err(format!("after {input}, this would move the execution: {signal}"));
        }
    }
    Ok(())
}

impl<'a> Progress<'a> {
    /// Follows one turn's events, and returns whether they include a move.
    fn follow<'e>(
        &mut self,
        input: &'a Arrival,
        turn: impl Iterator<Item = &'e Event>,
        arrivals: &'a [Arrival],
    ) -> bool {
        let mut cause = input;
        let mut has_moved = false;
        for event in turn {
            match &event.what {
                EventKind::CaughtUp(early) => {
                    cause = arrivals.iter().find(|s| s.id() == early.signal.id).expect("a signal");
                }
                EventKind::Started { stage, .. } | EventKind::Moved { to: stage, .. } => {
                    self.stage = stage[1..].parse().ok();
                    self.used.extend(Some(cause).filter(|cause| cause.kind != ANSWER));
                    has_moved = true;
                }
                _ => {}
            }
        }
        has_moved
    }

    /// Whether a signal is unused, and did not certainly occur before one that has made a move. That
    /// could put it before the visit, or make it stale.
    fn may_offer(&self, signal: &Arrival, events: &[Event]) -> bool {
        let is_refusal = |event: &Event| {
            event.at == signal.arrived && matches!(event.what, EventKind::Refused { .. })
        };
        let is_used = self.used.iter().any(|used| used.id() == signal.id());
        let is_overtaken = self.used.iter().any(|used| signal.certainly_precedes(used));
        !is_used && !is_overtaken && !events.iter().any(is_refusal)
    }
}
