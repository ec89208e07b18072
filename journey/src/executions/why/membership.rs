//! Explains why a rule still waits for a join or a leave that has already happened.

use super::{AwaitedTrigger, Explainer};
use crate::customers::audience::{AudienceKey, QuietChangeTiming, parse_notice_type};

impl Explainer<'_> {
    pub(super) fn explain_awaited_membership_change(
        &self,
        awaited: &AwaitedTrigger,
    ) -> Option<String> {
        let AwaitedTrigger::Signal { kind, .. } = awaited else {
            return None;
        };
        let (audience, joined) = parse_notice_type(kind)?;
        let key = AudienceKey::from_name(audience);
        let customer = self.scope.customer;
        let now = self.scope.now;
        if customer.audiences.is_member(key, now) != joined {
            return None;
        }

        let quiet = customer.audiences.record().quiet_changes.iter().find(|change| {
            change.key == key
                && !self.state.has_applied_quiet_change(kind, change.at)
                && change.missed_notice(self.compiled, customer, self.state, now).is_some()
        });
        let is_unannounced = customer.audiences.get(key).is_some_and(|e| e.announced != joined);
        let timing = quiet
            .map(|change| change.timing)
            .or(is_unannounced.then_some(QuietChangeTiming::Settling));

        let consequence = match timing {
            Some(QuietChangeTiming::Settling) if quiet.is_some() => {
                ", which counts after the audience's `settle` period; timers may wait until then"
            }
            Some(QuietChangeTiming::Settling) => {
                ", which counts after the audience's `settle` period"
            }
            Some(QuietChangeTiming::Settled) => ", which counts once nothing holds this rule back",
            Some(QuietChangeTiming::Redefined | QuietChangeTiming::SettledBeforeUpgrade) => {
                " after an edit or an upgrade, which can only end the execution, at its next step"
            }
            None => ", but this rule needs a new change; `in_audience` tests the membership itself",
        };
        let side = if joined { "in" } else { "outside" };
        Some(format!("the customer is already {side} `{audience}`{consequence}"))
    }
}
