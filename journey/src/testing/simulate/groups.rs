//! Lets a test force its customers into particular split groups.

use super::Simulation;
use crate::customers::customer::Customer;
use crate::executions::split::GroupAssignment;
use crate::problem::shorten;
use std::sync::Arc;

impl Simulation<'_> {
    /// Puts every customer in this group of a split, instead of assigning one by hash.
    ///
    /// # Errors
    /// The journey has no such split or group, or the group's share is 0.
    pub fn choose_group(&mut self, journey: &str, split: &str, group: &str) -> Result<(), String> {
        let found = self
            .journey(journey)
            .and_then(|journey| journey.split(split))
            .ok_or_else(|| format!("the journey has no split `{}`", shorten(split)))?;
        let open: Vec<&str> = found.open_groups().map(|g| g.name.as_str()).collect();
        if !open.contains(&group) {
            return Err(format!(
                "the split `{split}` has no group `{}` with a share above 0: expected one of {}",
                shorten(group),
                open.join(", ")
            ));
        }
        let chosen = GroupAssignment {
            split: split.to_owned(),
            group: group.to_owned(),
            version: 1,
            counted: false,
            target: None,
            credited: false,
        };
        self.groups.push((journey.to_owned(), chosen));
        Ok(())
    }

    /// Assigns a customer to the chosen groups.
    pub(super) fn assign_chosen_groups(&self, customer: &mut Arc<Customer>) {
        for (journey, chosen) in &self.groups {
            Arc::make_mut(customer).assign(journey, chosen, self.now());
        }
    }
}
