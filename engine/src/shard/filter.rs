//! Tests executions against a filter, for lists, counts and batches.

use sojourn_journey::audience::Key;
use sojourn_journey::compiled::Compiled;
use sojourn_journey::customer::Customer;
use sojourn_journey::execution::{Execution, Status, TimerKind};
use sojourn_journey::expr::{Base, Expression, Scope};
use sojourn_journey::signal::Identifier;
use sojourn_journey::time::Time;
use sojourn_proto::v1;

/// The cost limit of `where`, which is evaluated for each execution.
const WHERE_COST: u64 = 10_000;

/// A validated filter.
#[derive(Debug)]
pub struct Criteria {
    /// The filter as it was sent. The other fields replace their counterparts in it.
    pub wire: v1::ExecutionFilter,
    /// The selected statuses; empty for all.
    pub statuses: Vec<Status>,
    /// The selected customers; empty for all.
    pub customers: Vec<Identifier>,
    /// The parsed `where`.
    pub condition: Option<Expression>,
}

impl Criteria {
    /// Whether an execution meets the criteria that need neither its customer nor its history.
    pub fn execution(&self, e: &Execution) -> bool {
        let wire = &self.wire;
        let named =
            |names: &[String], name: &str| names.is_empty() || names.iter().any(|n| n == name);
        named(&wire.journeys, &e.journey)
            && named(&wire.stages, &e.visit.stage)
            && named(&wire.outcomes, e.outcome.as_deref().unwrap_or_default())
            && (wire.versions.is_empty() || wire.versions.contains(&e.version))
            && (self.statuses.is_empty() || self.statuses.contains(&e.status))
            && wire
                .incident
                .is_none_or(|want| e.incident.is_some() == want)
            && wire.overdue.is_none_or(|want| e.overdue == want)
            && wire.stalled.is_none_or(|want| e.stalled == want)
            && within(&wire.started, || Some(e.started.occurred.0))
            && within(&wire.entered, || Some(e.visit.began.occurred.0))
            && within(&wire.ended, || e.ended.map(|ended| ended.at.0))
            && within(&wire.due, || deadline(e))
    }

    /// Whether [`Criteria::went`] has to be checked.
    pub fn needs_stages(&self) -> bool {
        !self.wire.visited.is_empty() || !self.wire.moved.is_empty()
    }

    /// Whether an execution that went through these stages, in this order, meets `visited` and `moved`.
    pub fn went(&self, stages: &[String]) -> bool {
        let (visited, moved) = (&self.wire.visited, &self.wire.moved);
        let is_one = |two: &[String]| moved.iter().any(|m| m.from == two[0] && m.to == two[1]);
        (visited.is_empty() || stages.iter().any(|stage| visited.contains(stage)))
            && (moved.is_empty() || stages.windows(2).any(is_one))
    }

    /// Whether the customer's record is needed, for [`Criteria::customer`] or for the marks of batches.
    pub fn needs_customer(&self, e: &Execution) -> bool {
        let is_key = self.customers.is_empty() || self.customers.contains(&e.customer);
        !is_key
            || self.condition.is_some()
            || !self.wire.batches.is_empty()
            || !self.wire.audiences.is_empty()
    }

    /// Whether the customer is one of those selected, and the condition holds. One that cannot be computed does not.
    pub fn customer(
        &self,
        customer: &Customer,
        e: &Execution,
        version: Option<&Compiled>,
        now: Time,
    ) -> bool {
        let mut base = Base::with_cost(WHERE_COST);
        base.journey = version.and_then(|version| version.base.journey.clone());
        let scope = Scope {
            signal: None,
            customer,
            execution: Some(e),
            now,
        };
        let holds = |condition: &Expression| condition.holds(&base, &scope) == Ok(true);
        let is_theirs = |identifier| customer.identifiers.contains(identifier);
        let is_member = |name: &String| customer.audiences.is_member(Key::of(name), now);
        (self.customers.is_empty() || self.customers.iter().any(is_theirs))
            && (self.wire.audiences.is_empty() || self.wire.audiences.iter().any(is_member))
            && self.condition.as_ref().is_none_or(holds)
    }
}

/// When the stage or the journey runs out of time, whichever is first.
pub fn deadline(e: &Execution) -> Option<i64> {
    let ours = e.timers.iter().filter(|t| {
        (t.kind == TimerKind::StageDeadline && t.visit == e.visit.number)
            || t.kind == TimerKind::JourneyDeadline
    });
    ours.map(|t| t.due.0).min()
}

fn within(ranges: &[v1::TimeRange], time: impl FnOnce() -> Option<i64>) -> bool {
    let is_in = |t: i64| {
        let mut ranges = ranges.iter();
        ranges.any(|r| r.from.is_none_or(|from| t >= from) && r.to.is_none_or(|to| t < to))
    };
    ranges.is_empty() || time().is_some_and(is_in)
}
