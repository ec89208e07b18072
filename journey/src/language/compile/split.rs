//! Compiles split stages.

use super::{JourneyCompiler, MAX_LIST_ITEMS};
use crate::data::draw::DRAW_BUCKETS;
use crate::executions::split::{Group, Split};
use crate::language::definition;
use crate::language::place::Part;
use std::collections::BTreeSet;
use std::ops::RangeInclusive;

/// The number of groups that a split may have.
const GROUP_COUNT_RANGE: RangeInclusive<usize> = 2..=10;

impl JourneyCompiler<'_> {
    /// The stage's split, if it has one. The outer `None` means that it has errors.
    pub(super) fn compile_split(&mut self, stage: &definition::Stage) -> Option<Option<Split>> {
        let Some(split) = &stage.split else {
            return Some(None);
        };
        self.check_split_stage_keys(stage);
        self.check_groups(split);
        let groups = split.groups.iter().enumerate().map(|(number, group)| {
            Some(Group {
                place: Part::Split(number).place_in(&*stage.stage.text).to_string(),
                name: group.group.text.clone(),
                share: group.share.hundredths,
                to: self.stage_named(&group.to)?,
                holdout: group.holdout == Some(true),
            })
        });
        let groups: Vec<Option<Group>> = groups.collect();
        let metrics = self.compile_metrics(split);
        Some(Some(Split {
            name: split.name.text.clone(),
            groups: groups.into_iter().collect::<Option<_>>()?,
            metrics: metrics?,
        }))
    }

    /// Checks the number of splits, and that each has its own name.
    pub(super) fn check_split_names(&mut self, journey: &definition::Journey) {
        for split in journey.stages.iter().filter_map(|s| s.split.as_ref()) {
            if !self.split_names.insert(split.name.text.clone()) {
                self.problems.error_with_help(
                    &split.name.place,
                    format!("the split `{}` is defined twice", split.name.text),
                    "give each split its own name",
                );
            }
        }
        self.check_limit(self.split_names.len(), MAX_LIST_ITEMS, "splits", &journey.place);
    }

    fn check_split_stage_keys(&mut self, stage: &definition::Stage) {
        let has_transitions = stage.transitions.as_ref().is_some_and(|t| !t.is_empty());
        let present = [
            ("transitions", has_transitions),
            ("repeat", stage.repeat.is_some()),
            ("remind", stage.remind.is_some()),
            ("deadline", stage.deadline.is_some()),
            ("stalled_after", stage.stalled_after.is_some()),
            ("end", stage.end.is_some()),
        ];
        for (key, _) in present.iter().filter(|(_, present)| *present) {
            self.problems.error_with_help(
                &stage.place,
                format!(
                    "customers leave the split stage `{}` at once, so it cannot have `{key}`",
                    stage.stage.text
                ),
                format!("move `{key}` to the stages that the groups lead to"),
            );
        }
    }

    fn check_groups(&mut self, split: &definition::Split) {
        let groups = &split.groups;
        if !GROUP_COUNT_RANGE.contains(&groups.len()) {
            let fewest = GROUP_COUNT_RANGE.start();
            let most = GROUP_COUNT_RANGE.end();
            let found = groups.len();
            let message = format!("a split needs {fewest} to {most} groups, found {found}");
            self.problems.error(&split.place, message);
            return;
        }

        let total: u32 = groups.iter().map(|group| group.share.hundredths).sum();
        if total != DRAW_BUCKETS {
            let total = f64::from(total) / 100.0;
            self.problems.error_with_help(
                &split.place,
                format!("the shares add up to {total}"),
                "change them so that they add up to 100",
            );
        }

        let mut names = BTreeSet::new();
        for name in groups.iter().map(|group| &group.group) {
            if !names.insert(&name.text) {
                let message = format!("the group `{}` is defined twice", name.text);
                self.problems.error(&name.place, message);
            }
        }

        for extra in groups.iter().filter(|g| g.holdout == Some(true)).skip(1) {
            self.problems.error_with_help(
                &extra.place,
                "a split can have only one holdout",
                "keep `holdout: true` on the group that the others are compared with",
            );
        }
    }
}
