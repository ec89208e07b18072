//! Converts the state that an execution inherits in a merge, and the details that runs keep for
//! future merges.

use super::migration::{pattern_from, pattern_to};
use super::split::{assigned_from, assigned_to};
use super::value::{identifier_from, identifier_to};
use super::{Unreadable, need};
use sojourn_journey::customers::adoption::Milestone;
use sojourn_journey::data::identifier::Origin;
use sojourn_journey::data::time::Time;
use sojourn_journey::executions::event::Inherited;
use sojourn_proto::{stored, v1};

pub(super) fn inherited_to(event: &Inherited) -> v1::event::Inherited {
    v1::event::Inherited {
        customer: Some(identifier_to(&event.from.key)),
        run: event.from.run,
        signal_times: event.signal_times.iter().map(|time| time.0).collect(),
        experiments: event.experiments.iter().map(assigned_to).collect(),
        patterns: event.patterns.iter().map(pattern_to).collect(),
    }
}

pub(super) fn inherited_from(event: v1::event::Inherited) -> Result<Inherited, Unreadable> {
    Ok(Inherited {
        from: Origin {
            key: identifier_from(need(event.customer, "the customer of a merged execution")?),
            run: event.run,
        },
        signal_times: event.signal_times.into_iter().map(Time).collect(),
        experiments: event.experiments.into_iter().map(assigned_from).collect(),
        patterns: event.patterns.into_iter().map(pattern_from).collect(),
    })
}

pub(super) fn milestone_to(milestone: &Milestone) -> stored::Milestone {
    stored::Milestone { occurred: milestone.occurred.0, stage: milestone.stage.clone() }
}

pub(super) fn milestone_from(milestone: stored::Milestone) -> Milestone {
    Milestone { occurred: Time(milestone.occurred), stage: milestone.stage }
}
