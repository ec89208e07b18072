//! Explains how a pending timer's due time was computed.

use super::{Explainer, TransitionStatus};
use crate::language::compiled::{Transition, Trigger};
use std::fmt::Write;

impl Explainer<'_> {
    /// Adds the latest activity of an `idle` trigger, and says if a wait could not use the
    /// customer's time zone.
    pub(super) fn explain_wait(&self, transition: &Transition, way: &mut TransitionStatus) {
        let local = match (&transition.trigger, &transition.date_options) {
            (
                Trigger::After(wait)
                | Trigger::Absent { within: wait, .. }
                | Trigger::Idle { period: wait, .. },
                _,
            ) => &wait.local,
            (_, Some(options)) => &options.local,
            (_, None) => return,
        };
        if way.opens_at.is_none() {
            return;
        }

        if transition.idle().is_some() {
            let _ = match self.state.last_activity(&transition.place) {
                Some(time) => write!(way.text, "; last active at {time}"),
                None => write!(way.text, "; not active in this visit yet"),
            };
        }
        if let Some(zone) = &local.zone
            && local.zone(&self.compiled.base, &self.scope).is_none()
        {
            let _ = write!(
                way.text,
                "; `{}` is missing or not a valid time zone, so the journey's zone applies",
                zone.source
            );
        }
    }
}
