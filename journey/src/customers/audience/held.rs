//! The joins of which journeys are not told until the customer confirms their sign-up.

use super::{AudienceKey, Audiences, ChangeCause, Membership};
use crate::customers::contact::sign_up::SignUp;
use crate::customers::contact::state::ConsentState;
use crate::customers::contact::unconfirmed;
use crate::customers::customer::Customer;
use crate::data::time::Time;

impl Audiences {
    /// Whether a join's notice waits for a confirmation. All do if the form created the customer.
    /// For anyone else, only the audiences that test the submission wait, so that a stranger who
    /// types their address delays nothing.
    pub(super) fn awaits_confirmation(&self, customer: &Customer, entry: &Membership) -> bool {
        let is_only_from_form = || {
            unconfirmed::form_only_since(customer).is_some()
                && customer.consent_state() == ConsentState::Pending
        };
        let is_caused_by = |sign_up: &SignUp| {
            let readers = self.by_type.get(&sign_up.signal_type);
            let mut places = readers.into_iter().flat_map(|readers| &readers.audiences);
            entry.since == sign_up.submitted_at
                && places.any(|place| self.all()[*place].audience.key() == entry.key)
        };

        let mut sign_ups = customer.open_sign_ups().filter(|sign_up| sign_up.double_opt_in);
        entry.member
            && entry.has_pending_notice()
            && sign_ups.any(|sign_up| is_only_from_form() || is_caused_by(sign_up))
    }

    /// The audiences whose notices wait for a confirmation.
    pub(crate) fn joins_awaiting_confirmation(&self, customer: &Customer) -> Vec<AudienceKey> {
        if customer.consent_record().sign_ups.is_empty() {
            return Vec::new();
        }
        let entries = customer.audiences.entries().iter();
        entries.filter(|e| self.awaits_confirmation(customer, e)).map(|e| e.key).collect()
    }

    /// Releases the joins of a sign-up whom a merge has made a known customer.
    pub(super) fn release_held_joins_after_merge(
        &self,
        merged: &mut Customer,
        is_quiet: bool,
        now: Time,
    ) {
        let sign_ups = &merged.consent_record().sign_ups;
        if sign_ups.iter().any(|s| s.double_opt_in)
            && unconfirmed::form_only_since(merged).is_some()
        {
            let all = Vec::from_iter(merged.audiences.entries().iter().map(|entry| entry.key));
            let cause = if is_quiet { ChangeCause::Merge } else { ChangeCause::Live };
            self.release_held_joins(merged, &all, cause, now);
        }
    }

    /// Dates the `held` joins that have stopped waiting to `now`, so that their notices are not
    /// late. Returns whether the memberships changed.
    pub(crate) fn release_held_joins(
        &self,
        customer: &mut Customer,
        held: &[AudienceKey],
        cause: ChangeCause,
        now: Time,
    ) -> bool {
        let before = customer.audiences.clone();
        for mut entry in held.iter().filter_map(|key| before.get(*key).copied()) {
            if entry.member && !entry.announced && !self.awaits_confirmation(customer, &entry) {
                entry.change(true, cause, now);
                if let Some(saved) = self.by_key(entry.key).filter(|_| entry.announced) {
                    self.record_quiet_change(saved, customer, &entry);
                }
                customer.audiences.edit().store(entry);
            }
        }
        self.finish_update(customer, &before, now)
    }
}
