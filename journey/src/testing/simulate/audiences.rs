//! Manages a simulation's audiences, and schedules the customers whose memberships change over
//! time.

use super::{Notice, Simulation};
use crate::customers::audience::{Audience, Audiences};
use crate::customers::turn::TurnInput;
use crate::data::signal::Identifier;
use crate::data::time::Time;
use std::sync::Arc;

impl Simulation<'_> {
    /// Saves an audience, or a new revision of one, and computes its members.
    ///
    /// # Errors
    /// It exceeds a workspace's limits.
    pub fn put_audience(&mut self, audience: Arc<Audience>) -> Result<(), String> {
        self.save_audience(audience)?;
        self.sweep();
        Ok(())
    }

    /// Like [`Simulation::put_audience`], but updates a customer's memberships only on demand, or
    /// at the next [sweep](Simulation::sweep). A new `count` or `sum` includes earlier signals only
    /// if [`Simulation::keep_timelines`] was called before they arrived.
    ///
    /// # Errors
    /// It exceeds a workspace's limits.
    pub fn save_audience(&mut self, audience: Arc<Audience>) -> Result<(), String> {
        self.journeys.audiences.check_capacity(&audience)?;
        self.journeys.save_audience(audience, self.now());
        Ok(())
    }

    /// Brings every record up to date with the audiences and date entries.
    pub fn sweep(&mut self) {
        self.send_to_all_customers(TurnInput::CatchUp { force: true });
    }

    /// Checks that every audience that a journey names has been saved.
    ///
    /// # Errors
    /// The first one that is missing.
    pub fn check_audiences(&self) -> Result<(), String> {
        for journey in self.journeys.all() {
            let mut names = journey.audiences().into_iter();
            if let Some(name) = names.find(|name| self.audiences().get(name).is_none()) {
                return Err(format!(
                    "the journey `{}` uses the audience `{name}`, which is not defined",
                    journey.name
                ));
            }
        }
        Ok(())
    }

    /// From now on, creates a customer record for every signal, even if no journey or audience uses
    /// the signal.
    pub fn record_all_customers(&mut self) {
        self.journeys.records_everything = true;
    }

    /// Moves the clock without processing anything, as during an outage. The next input finds
    /// everything overdue.
    pub fn skip_to(&mut self, to: Time) {
        self.tick(to);
    }

    pub fn audiences(&self) -> &Audiences {
        &self.journeys.audiences
    }

    /// The names of the audiences that a customer is in, in order.
    pub fn audiences_of(&self, customer: &Identifier) -> Vec<&str> {
        let Some(customer) = self.customer(self.key_of(customer)) else {
            return Vec::new();
        };
        self.audiences()
            .all()
            .iter()
            .map(|saved| &saved.audience)
            .filter(|audience| customer.audiences.is_member(audience.key(), self.now()))
            .map(|audience| audience.name.as_str())
            .collect()
    }

    /// The name of each audience, and the number of its members.
    pub fn member_counts(&self) -> Vec<(String, u64)> {
        let count = |audience: &Audience| {
            let keys = self
                .customers
                .values()
                .flat_map(|record| record.customer.audiences.recorded_audiences());
            keys.filter(|key| *key == audience.key()).count() as u64
        };
        self.audiences()
            .all()
            .iter()
            .map(|saved| (saved.audience.name.clone(), count(&saved.audience)))
            .collect()
    }

    /// The internal signals for audience joins, leaves and date entries so far, in order.
    pub fn notices(&self) -> &[Notice] {
        &self.notices
    }

    /// Brings one customer's memberships and date entries up to date.
    pub(super) fn catch_up(&mut self, key: &Identifier) {
        // This cannot fail, because only commands can be refused.
        let _ = self.process_input(key, TurnInput::CatchUp { force: true });
    }

    /// Reschedules a customer for their next membership change, audience notice or date entry.
    pub(super) fn schedule_audience_wake(&mut self, key: &Identifier) {
        let Some(record) = self.customers.get_mut(key) else {
            return;
        };
        let due = record.customer.audiences.due();
        if record.wake != due {
            if let Some(old) = std::mem::replace(&mut record.wake, due) {
                self.wakes.remove(&(old, key.clone()));
            }
            self.wakes.extend(due.map(|due| (due, key.clone())));
        }
    }
}
