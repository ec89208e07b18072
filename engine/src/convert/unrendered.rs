//! Converts the data that is kept so that an action can be rendered again after it failed to
//! render.

use super::Unreadable;
use super::signal::{signal_from_stored, signal_to};
use sojourn_journey::executions::execution::Unrendered;
use sojourn_proto::v1::event::unrendered::Context;

pub(super) fn context_to(context: &Unrendered) -> Context {
    Context {
        visit: context.visit,
        signal: context.signal.as_ref().map(signal_to),
        round: context.round,
        lacks_value: context.lacks_value,
    }
}

pub(super) fn context_from(context: Context) -> Result<Box<Unrendered>, Unreadable> {
    Ok(Box::new(Unrendered {
        visit: context.visit,
        signal: context.signal.map(signal_from_stored).transpose()?,
        round: context.round,
        lacks_value: context.lacks_value,
    }))
}
