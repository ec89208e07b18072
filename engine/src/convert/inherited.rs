//! Converts the state that an execution inherits in a merge, and the details that runs keep for
//! future merges.

use super::migration::{pattern_from_proto, pattern_to_proto};
use super::split::{assigned_from_proto, assigned_to_proto};
use super::value::{identifier_from_proto, identifier_to_proto};
use super::{Unreadable, require_field};
use sojourn_journey::customers::adoption::Milestone;
use sojourn_journey::data::identifier::Origin;
use sojourn_journey::data::time::Time;
use sojourn_journey::executions::event::InheritedState;
use sojourn_proto::{stored, v1};

pub(super) fn inherited_to_proto(event: &InheritedState) -> v1::event::Inherited {
    v1::event::Inherited {
        customer: Some(identifier_to_proto(&event.from.key)),
        run: event.from.run,
        signal_times: event.signal_times.iter().map(|time| time.0).collect(),
        experiments: event.experiments.iter().map(assigned_to_proto).collect(),
        patterns: event.patterns.iter().map(pattern_to_proto).collect(),
    }
}

pub(super) fn inherited_from_proto(
    event: v1::event::Inherited,
) -> Result<InheritedState, Unreadable> {
    Ok(InheritedState {
        from: Origin {
            key: identifier_from_proto(require_field(
                event.customer,
                "the customer of a merged execution",
            )?),
            run: event.run,
        },
        signal_times: event.signal_times.into_iter().map(Time).collect(),
        experiments: event.experiments.into_iter().map(assigned_from_proto).collect(),
        patterns: event.patterns.into_iter().map(pattern_from_proto).collect(),
    })
}

pub(super) fn milestone_to_proto(milestone: &Milestone) -> stored::Milestone {
    stored::Milestone { occurred: milestone.occurred.0, stage: milestone.stage.clone() }
}

pub(super) fn milestone_from_proto(milestone: stored::Milestone) -> Milestone {
    Milestone { occurred: Time(milestone.occurred), stage: milestone.stage }
}
