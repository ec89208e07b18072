//! Finds the part of the new version that corresponds to each transition, deadline, repeat and
//! reminder of the old one.
//!
//! Places are indexes, which shift when a part is inserted, so parts are paired by their content.

use super::MigrationVersions;
use crate::executions::reminder::{LeadTime, Reminder};
use crate::language::changes::actions_text;
use crate::language::compiled::{CompiledJourney, Deadline, Repeat, Transition, Trigger};
use crate::language::expr::Expression;
use crate::language::wait::Wait;
use std::cmp::Reverse;
use std::collections::BTreeSet;

/// Each part of the new version, in order, with its counterpart in the old one.
pub(crate) type CounterpartPairs<'a, T> = Vec<(Option<&'a T>, &'a T)>;

/// The properties used to match a transition, deadline, repeat or reminder across versions.
struct MatchProfile {
    /// The kind of trigger and the target, which counterparts must share. `None` for parts without
    /// either.
    group: Option<String>,
    fields: Vec<String>,
    /// Business hours only break ties, so that adding a holiday never restarts a timer.
    hours: Vec<String>,
}

impl MigrationVersions<'_> {
    pub(crate) fn pair_transitions<'t>(
        &self,
        old: &'t [Transition],
        new: &'t [Transition],
    ) -> CounterpartPairs<'t, Transition> {
        let profile = |transition: &Transition, target: Option<&str>| {
            let kind = match &transition.trigger {
                Trigger::Any(_) => "on".to_owned(),
                Trigger::All { .. } => "all".to_owned(),
                Trigger::Sequence { .. } => "sequence".to_owned(),
                // `absent` and `idle` triggers are paired only if they watch the same signal types.
                Trigger::Absent { kind, after, .. } => format!("absent {kind} {after:?}"),
                Trigger::Idle { kinds, .. } => format!("idle {:?}", BTreeSet::from_iter(kinds)),
                Trigger::After(_) => "after".to_owned(),
                Trigger::At(_) => "at".to_owned(),
                Trigger::Condition => "when".to_owned(),
                Trigger::ByHand => "manual".to_owned(),
            };
            let trigger = match &transition.trigger {
                Trigger::At(time) => time.source.clone(),
                _ => crate::language::graph::describe_trigger(transition),
            };
            let kept: Vec<_> =
                transition.keep.iter().map(|(name, value)| (name, &value.source)).collect();

            MatchProfile {
                group: Some(format!("{kind} {target:?}")),
                fields: vec![
                    trigger,
                    source_or_empty(transition.where_.as_ref()),
                    source_or_empty(transition.when.as_ref()),
                    format!("{kept:?}"),
                    actions_text(&transition.actions),
                ],
                hours: business_hour_fields(transition.trigger.wait()),
            }
        };

        let mut pairs = pair_by_similarity(
            (old, |t: &Transition| profile(t, self.new_stage_name(t.to))),
            (new, |t: &Transition| profile(t, stage_name(self.new, t.to))),
        );

        // Pair the remaining transitions by trigger alone, so that a trigger keeps its progress
        // even if its target stage has changed.
        for index in 0..pairs.len() {
            let (None, new) = pairs[index] else { continue };
            let is_free = |old: &Transition| {
                let mut taken = pairs.iter().filter_map(|(old, _)| *old);
                !taken.any(|taken| taken.place == old.place)
            };
            pairs[index].0 = old.iter().find(|old| {
                old.to.is_some() == new.to.is_some() && is_same_trigger(old, new) && is_free(old)
            });
        }

        pairs
    }

    pub(crate) fn pair_deadlines<'t>(
        &self,
        old: &'t [Deadline],
        new: &'t [Deadline],
    ) -> CounterpartPairs<'t, Deadline> {
        let profile = |deadline: &Deadline, target: Option<&str>| MatchProfile {
            group: target.map(str::to_owned),
            fields: vec![deadline.after.source.clone(), actions_text(&deadline.escalate)],
            hours: business_hour_fields(Some(&deadline.after)),
        };
        pair_by_similarity(
            (old, |d: &Deadline| profile(d, self.new_stage_name(d.to))),
            (new, |d: &Deadline| profile(d, stage_name(self.new, d.to))),
        )
    }

    /// The new name of a stage of the old version.
    fn new_stage_name(&self, stage: Option<usize>) -> Option<&str> {
        stage_name(self.old, stage).map(|name| self.migration.rename(name))
    }
}

/// Whether two `all`, `sequence`, `absent` or `idle` triggers count the same signals, so that
/// progress means the same in both.
pub(crate) fn is_same_trigger(old: &Transition, new: &Transition) -> bool {
    let counts_same = match (&old.trigger, &new.trigger) {
        (Trigger::All { .. }, Trigger::All { .. })
        | (Trigger::Sequence { .. }, Trigger::Sequence { .. }) => {
            crate::language::graph::describe_trigger(old)
                == crate::language::graph::describe_trigger(new)
        }
        // The period is not compared, because timers are migrated separately.
        (
            Trigger::Absent { kind, after, .. },
            Trigger::Absent { kind: new_kind, after: new_after, .. },
        ) => (kind, after) == (new_kind, new_after),
        (Trigger::Idle { kinds, .. }, Trigger::Idle { kinds: new, .. }) => {
            BTreeSet::from_iter(kinds) == BTreeSet::from_iter(new)
        }
        _ => false,
    };
    counts_same && source_or_empty(old.where_.as_ref()) == source_or_empty(new.where_.as_ref())
}

/// Whether a migration keeps a trigger's progress instead of replaying the visit. Business hours
/// move the end of an `all` or `sequence` window, so a signal that was late may now count.
pub(crate) fn keeps_progress(old: &Transition, new: &Transition) -> bool {
    is_same_trigger(old, new)
        && (new.trigger.is_timed()
            || business_hour_fields(old.trigger.wait()) == business_hour_fields(new.trigger.wait()))
}

pub(crate) fn pair_repeats<'t>(
    old: &'t [Repeat],
    new: &'t [Repeat],
) -> CounterpartPairs<'t, Repeat> {
    let profile = |repeat: &Repeat| MatchProfile {
        group: None,
        fields: vec![
            repeat.every.source.clone(),
            format!("{:?}", repeat.at_most),
            source_or_empty(repeat.when.as_ref()),
            actions_text(&repeat.actions),
        ],
        hours: business_hour_fields(Some(&repeat.every)),
    };
    pair_by_similarity((old, profile), (new, profile))
}

pub(crate) fn pair_reminders<'t>(
    old: &'t [Reminder],
    new: &'t [Reminder],
) -> CounterpartPairs<'t, Reminder> {
    let profile = |reminder: &Reminder| MatchProfile {
        group: None,
        fields: vec![
            reminder.describe(),
            source_or_empty(reminder.when.as_ref()),
            actions_text(&reminder.actions),
        ],
        hours: Vec::new(),
    };
    pair_by_similarity((old, profile), (new, profile))
}

/// The number that a round of the `old` reminder has in the `new` one.
pub(crate) fn map_round(old: &Reminder, new: &Reminder, round: u32) -> Option<u32> {
    let wanted = old.leads.get(usize::try_from(round).ok()?.checked_sub(1)?)?;
    let profile = |lead: &LeadTime| MatchProfile {
        group: None,
        fields: vec![lead.source.clone()],
        hours: Vec::new(),
    };
    let pairs = pair_by_similarity((&old.leads[..], profile), (&new.leads[..], profile));
    pairs
        .into_iter()
        .zip(1..)
        .find_map(|((lead, _), round)| std::ptr::eq(lead?, wanted).then_some(round))
}

fn stage_name(compiled: &CompiledJourney, stage: Option<usize>) -> Option<&str> {
    Some(compiled.stages.get(stage?)?.name.as_str())
}

fn business_hour_fields(wait: Option<&Wait>) -> Vec<String> {
    let Some(open) = wait.and_then(Wait::business_hours) else {
        return Vec::new();
    };
    vec![
        format!("{}-{}", open.from, open.to),
        format!("{:?}", open.weekdays),
        format!("{:?}", open.holidays),
    ]
}

fn source_or_empty(expression: Option<&Expression>) -> String {
    expression.map(|e| e.source.clone()).unwrap_or_default()
}

/// Pairs old and new items that have the same [`MatchProfile::group`], most similar first. Items
/// without a group are paired if they are equal, or if only one is left on each side.
fn pair_by_similarity<'t, T>(
    (old, old_profile): (&'t [T], impl Fn(&T) -> MatchProfile),
    (new, new_profile): (&'t [T], impl Fn(&T) -> MatchProfile),
) -> CounterpartPairs<'t, T> {
    let before: Vec<MatchProfile> = old.iter().map(old_profile).collect();
    let after: Vec<MatchProfile> = new.iter().map(new_profile).collect();

    let mut candidates = Vec::new();
    for (o, one) in before.iter().enumerate() {
        for (n, other) in after.iter().enumerate() {
            if one.group == other.group && (one.group.is_some() || one.fields == other.fields) {
                let equal = one.fields.iter().zip(&other.fields).filter(|(a, b)| a == b);
                let hours = one.hours.iter().zip(&other.hours).filter(|(a, b)| a == b);
                candidates.push((Reverse((equal.count(), hours.count())), o, n));
            }
        }
    }
    candidates.sort_unstable();

    let mut found: Vec<Option<usize>> = vec![None; new.len()];
    let mut taken = vec![false; old.len()];
    for (_, o, n) in candidates {
        if !taken[o] && found[n].is_none() {
            taken[o] = true;
            found[n] = Some(o);
        }
    }

    let old_left: Vec<usize> =
        (0..old.len()).filter(|o| !taken[*o] && before[*o].group.is_none()).collect();
    let new_left: Vec<usize> =
        (0..new.len()).filter(|n| found[*n].is_none() && after[*n].group.is_none()).collect();
    if let [o] = &old_left[..]
        && let [n] = &new_left[..]
    {
        found[*n] = Some(*o);
    }

    found.into_iter().map(|o| o.map(|o| &old[o])).zip(new).collect()
}
