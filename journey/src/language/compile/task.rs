//! Validates the keys of a `task` that control how it ends.

use super::{JourneyCompiler, MAX_LIST_ITEMS};
use crate::executions::task::{CANCEL_ON_LEAVE, OUTCOMES_KEY, normalize_outcome};
use crate::language::definition::Location;
use crate::language::document::{Node, NodeKind};
use std::collections::{BTreeMap, BTreeSet};

impl JourneyCompiler<'_> {
    /// Validates `cancel_on_leave` and `outcomes`. Problems are warnings, because a task accepts
    /// any key and published journeys may use these as plain data.
    pub(super) fn check_task_options(&mut self, entries: &BTreeMap<&str, (&Node, Location)>) {
        if let Some((node, at)) = entries.get(CANCEL_ON_LEAVE) {
            if matches!(node.kind, NodeKind::Bool(_)) {
                self.uses.task_options = true;
            } else {
                self.problems.warning(
                    at,
                    format!("`{CANCEL_ON_LEAVE}` is ignored because it is {}", node.describe()),
                    "write true or false, without quotes",
                );
            }
        }

        let Some((node, at)) = entries.get(OUTCOMES_KEY) else {
            return;
        };
        let text = |node: &Node| match &node.kind {
            NodeKind::Text(text) => Some(normalize_outcome(text)),
            NodeKind::Bool(_) | NodeKind::Int(_) | NodeKind::Double(_) => {
                node.plain.as_deref().map(normalize_outcome)
            }
            _ => None,
        };
        let outcomes: Option<Vec<String>> = match &node.kind {
            NodeKind::List(list) if (1..=MAX_LIST_ITEMS).contains(&list.len()) => {
                list.iter().map(text).collect()
            }
            // The list is computed at run time, as in "{{ vars.choices | json }}", so it cannot be
            // checked here.
            NodeKind::Text(text) if text.contains("{{") && text.contains("json") => return,
            _ => None,
        };
        let Some(outcomes) = outcomes else {
            self.problems.warning(
                at,
                format!("`{OUTCOMES_KEY}` is ignored because it is not a list of 1 to {MAX_LIST_ITEMS} plain values"),
                "write `outcomes: [won, lost]`",
            );
            return;
        };

        self.uses.task_options = true;
        let mut seen = BTreeSet::new();
        if let Some(twice) = outcomes.iter().find(|outcome| !seen.insert(*outcome)) {
            self.problems.warning(
                at,
                format!("`{OUTCOMES_KEY}` lists `{}` twice", crate::problem::shorten(twice)),
                "outcomes are matched in any letter case, so give each a different name",
            );
        }
    }
}
