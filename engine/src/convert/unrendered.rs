//! Converts the data that is kept so that an action can be rendered again after it failed to
//! render.

use super::Unreadable;
use super::signal::{signal_from_stored, signal_to_proto};
use sojourn_journey::executions::execution::RenderContext;
use sojourn_proto::v1::event::unrendered::Context;

pub(super) fn context_to_proto(context: &RenderContext) -> Context {
    Context {
        visit: context.visit,
        signal: context.signal.as_ref().map(signal_to_proto),
        round: context.round,
        lacks_value: context.lacks_value,
        lacks_address: context.lacks_address,
    }
}

pub(super) fn context_from_proto(context: Context) -> Result<Box<RenderContext>, Unreadable> {
    Ok(Box::new(RenderContext {
        visit: context.visit,
        signal: context.signal.map(signal_from_stored).transpose()?,
        round: context.round,
        lacks_value: context.lacks_value,
        lacks_address: context.lacks_address,
    }))
}
