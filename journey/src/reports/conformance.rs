//! The order in which a journey expects signals, for comparison with customers' paths. Only signal
//! types are used, because paths do not contain the data that conditions test. Nor do they contain
//! audience notices or date signals, so those are assumed to be possible between any two signals.

use crate::customers::notice::is_internal;
use crate::language::compiled::{CompiledJourney, Reentry, Stage, Transition, Trigger};
use std::collections::{BTreeMap, BTreeSet};

/// Which signals may begin a path, and which may follow one another.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ExpectedOrder {
    /// Every signal type that the journey's rules name.
    pub kinds: Vec<String>,
    /// The types that can start the journey.
    pub starts: Vec<String>,
    /// Pairs `(a, b)` where `a` leads to a stage that reacts to or waits for `b`.
    pub follows: Vec<(String, String)>,
}

/// Where a customer may be.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum JourneyPosition {
    /// The customer has not entered yet.
    Before,
    /// The customer is in the stage with this index.
    Stage(usize),
    /// The customer has left the journey.
    After,
}

/// The order in which a journey expects signals.
pub fn expected_order(journey: &CompiledJourney) -> ExpectedOrder {
    let kinds = Vec::from_iter(journey.listens.iter().filter(|kind| !is_internal(kind)));
    let stages = (0..journey.stages.len()).map(JourneyPosition::Stage);

    // For each position, the signal types that it reacts to and where they lead.
    let mut concerns: BTreeMap<JourneyPosition, BTreeSet<&String>> = BTreeMap::new();
    let mut led: BTreeMap<&String, BTreeSet<JourneyPosition>> = BTreeMap::new();
    for place in stages.chain([JourneyPosition::Before, JourneyPosition::After]) {
        for &kind in &kinds {
            let to = next_positions(journey, place, kind);
            if !to.is_empty() {
                concerns.entry(place).or_default().insert(kind);
                led.entry(kind).or_default().extend(to);
            }
        }
    }

    let mut follows = Vec::new();
    for (first, there) in led {
        let there = with_automatic_moves(journey, there);
        let next: BTreeSet<&String> =
            there.iter().filter_map(|place| concerns.get(place)).flatten().copied().collect();
        follows.extend(next.into_iter().map(|second| (first.clone(), second.clone())));
    }

    let first = with_automatic_moves(journey, BTreeSet::from([JourneyPosition::Before]));
    let starts: BTreeSet<&String> =
        first.iter().filter_map(|place| concerns.get(place)).flatten().copied().collect();
    ExpectedOrder {
        starts: starts.into_iter().cloned().collect(),
        follows,
        kinds: kinds.into_iter().cloned().collect(),
    }
}

fn is_entry_type(journey: &CompiledJourney, kind: &str) -> bool {
    journey.entry.iter().flat_map(|entry| &entry.on).any(|named| named == kind)
}

/// The positions that a signal of this type can lead to, including `from` if it only advances a
/// pattern. Empty if nothing there reacts to it.
fn next_positions(
    journey: &CompiledJourney,
    from: JourneyPosition,
    kind: &str,
) -> Vec<JourneyPosition> {
    let first = journey
        .entry
        .iter()
        .filter(|rule| contains_type(&rule.on, kind))
        .map(|rule| JourneyPosition::Stage(rule.stage));
    let mut to = Vec::new();
    let number = match from {
        JourneyPosition::Before if is_entry_type(journey, kind) => return first.collect(),
        JourneyPosition::After
            if is_entry_type(journey, kind) && journey.reentry != Reentry::Never =>
        {
            return first.collect();
        }
        JourneyPosition::Before | JourneyPosition::After => return to,
        JourneyPosition::Stage(number) => number,
    };
    let stage = &journey.stages[number];
    if stage.end.is_some() {
        return to;
    }

    if is_entry_type(journey, kind) && journey.reentry == Reentry::Concurrent {
        to.extend(first.chain([from]));
    }
    if journey.exit.iter().any(|exit| contains_type(&exit.on, kind)) {
        to.push(JourneyPosition::After);
    }

    for way in &stage.transitions {
        let next = way.to.map_or(from, JourneyPosition::Stage);
        match &way.trigger {
            Trigger::Any(kinds) if contains_type(kinds, kind) => to.push(next),
            Trigger::All { kinds, .. } | Trigger::Sequence { kinds, .. }
                if contains_type(kinds, kind) =>
            {
                to.extend([next, from]);
            }
            Trigger::Absent { kind: away, after, .. }
                if away == kind || after.as_deref() == Some(kind) =>
            {
                to.push(from)
            }
            Trigger::Idle { kinds, .. } if contains_type(kinds, kind) => to.push(from),
            _ => {}
        }
    }
    to
}

fn contains_type(kinds: &[String], kind: &str) -> bool {
    kinds.iter().any(|one| one == kind)
}

/// Adds the positions that can be reached without a signal.
fn with_automatic_moves(
    journey: &CompiledJourney,
    from: BTreeSet<JourneyPosition>,
) -> BTreeSet<JourneyPosition> {
    let mut open: Vec<JourneyPosition> = from.iter().copied().collect();
    let mut found = from;
    let mut untraced: BTreeSet<&String> =
        journey.entry.iter().flat_map(|rule| &rule.on).chain(&journey.listens).collect();
    untraced.retain(|kind| is_internal(kind));
    while let Some(place) = open.pop() {
        let mut next =
            Vec::from_iter(untraced.iter().flat_map(|kind| next_positions(journey, place, kind)));
        if let JourneyPosition::Stage(number) = place {
            next.extend(automatic_targets(journey, &journey.stages[number]));
        }
        for to in next {
            if found.insert(to) {
                open.push(to);
            }
        }
    }
    found
}

fn automatic_targets(journey: &CompiledJourney, stage: &Stage) -> Vec<JourneyPosition> {
    if stage.end.is_some() {
        return vec![JourneyPosition::After];
    }
    if stage.split.is_some() {
        return stage.groups().iter().map(|g| JourneyPosition::Stage(g.to)).collect();
    }
    let waits_for_none = |way: &&Transition| {
        !matches!(way.trigger, Trigger::Any(_) | Trigger::All { .. } | Trigger::Sequence { .. })
    };
    let ways = stage
        .transitions
        .iter()
        .filter(waits_for_none)
        .filter_map(|way| way.to.map(JourneyPosition::Stage));
    let deadlines = stage.deadlines.iter().filter_map(|deadline| deadline.to);
    let passed = journey
        .deadlines
        .iter()
        .map(|deadline| deadline.to.map_or(JourneyPosition::After, JourneyPosition::Stage));
    let exits = journey.exit.iter().filter(|exit| exit.on.is_empty());
    ways.chain(deadlines.map(JourneyPosition::Stage))
        .chain(passed)
        .chain(exits.map(|_| JourneyPosition::After))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::expected_order;
    use crate::language::compile::{CompileContext, Journey};

    fn expected_pairs(text: &str) -> Vec<String> {
        let checked = Journey::compile(text, &CompileContext::default()).expect("a journey");
        let order = expected_order(&checked.compiled);
        let follows = order.follows.iter().map(|(a, b)| format!("{a} {b}"));
        order.starts.iter().map(|kind| format!("begin {kind}")).chain(follows).collect()
    }

    #[test]
    fn the_expected_signal_order_follows_the_stages() {
        let text = "
journey: j
reentry: { mode: never }
entry: [{ on: form }]
exit: [{ on: gone }]
stages:
  - stage: asked
    transitions:
      - { to: checked, all: [passport, payslip] }
      - { to: called, after: 3d }
  - stage: called
    transitions: [{ to: checked, on: answer }]
  - stage: checked
    transitions: [{ to: paid, on: payment }]
  - { stage: paid, end: converted }
";
        let expected = [
            "begin form",
            "answer gone",
            "answer payment",
            "form answer",
            "form gone",
            "form passport",
            "form payslip",
            "passport answer",
            "passport gone",
            "passport passport",
            "passport payment",
            "passport payslip",
            "payslip answer",
            "payslip gone",
            "payslip passport",
            "payslip payment",
            "payslip payslip",
        ];
        assert_eq!(expected_pairs(text), expected);

        // With re-entry, an entry signal can follow any ending.
        let again = text.replace("mode: never", "mode: after_exit, wait: 1d");
        let more: Vec<String> = expected_pairs(&again)
            .into_iter()
            .filter(|one| !expected.contains(&one.as_str()))
            .collect();
        assert_eq!(more, ["gone form", "payment form"]);
    }

    #[test]
    fn the_signal_of_an_absent_trigger_is_expected_during_its_wait() {
        let text = "
journey: j
reentry: { mode: never }
entry: [{ on: sent }]
stages:
  - stage: waiting
    transitions:
      - { to: reminded, absent: opened, within: 2d }
  - { stage: reminded, end: reminded }
";
        assert_eq!(expected_pairs(text), ["begin sent", "opened opened", "sent opened"]);
    }
}
