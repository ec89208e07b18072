//! The reasons to keep two customers apart although an identifier connects them.

use super::Settings;
use crate::customers::customer::Customer;
use crate::data::signal::Identifier;
use crate::limits;

impl Settings {
    /// Explains why two customers must not be merged automatically; `None` if they may be.
    ///
    /// `ours` is the customer of the signal's strongest identifier, and `theirs` that of
    /// `connecting`, another of the identifiers in `signal`. Pass [`Customer::new`] for an
    /// identifier that has no record yet.
    pub fn conflict(
        &self,
        ours: &Customer,
        theirs: &Customer,
        signal: &[Identifier],
        connecting: &Identifier,
    ) -> Option<String> {
        unlink_conflict(ours, theirs)
            .or_else(|| self.different_people_reason(ours, theirs, signal, connecting))
            .or_else(|| exceeds_limits(ours, theirs))
    }

    fn different_people_reason(
        &self,
        ours: &Customer,
        theirs: &Customer,
        signal: &[Identifier],
        connecting: &Identifier,
    ) -> Option<String> {
        let stronger = &self.names[..self.rank(&connecting.name)?];
        let mut identified = (None, None);
        let mut agree = false;
        for name in stronger {
            let left = self.identifiers_named(ours, signal, name);
            let right = self.identifiers_named(theirs, &[], name);
            let common = left.iter().any(|value| right.contains(value));
            if let Some(left) = left.first()
                && let Some(right) = right.first()
                && !common
            {
                return Some(format!(
                    "{left} and {right} are different people, and it belongs to {right}"
                ));
            }
            agree |= common;
            identified.0 = identified.0.or(left.first().copied());
            identified.1 = identified.1.or(right.first().copied());
        }

        match identified {
            (Some(left), Some(right)) if !agree && self.shared.contains(&connecting.name) => {
                Some(format!(
                    "`{}` is shared, so it cannot show that {left} and {right} are the same person",
                    connecting.name
                ))
            }
            _ => None,
        }
    }

    /// A customer's identifiers called `name`, including the one in `signal`. Identifiers from
    /// before linking was turned on count only if there are no others.
    pub(super) fn identifiers_named<'a>(
        &self,
        customer: &'a Customer,
        signal: &'a [Identifier],
        name: &str,
    ) -> Vec<&'a Identifier> {
        let usable = |i: &&Identifier| i.name == name && !self.is_junk(i);
        let mut values: Vec<&Identifier> = signal.iter().find(usable).into_iter().collect();
        values.extend(customer.owned_identifiers().filter(usable));
        if values.is_empty() {
            values.extend(self.never_linked_identifiers(customer).filter(usable));
        }
        values
    }
}

/// The reason to keep two customers apart if one was unlinked from the other; otherwise `None`.
pub fn unlink_conflict(ours: &Customer, theirs: &Customer) -> Option<String> {
    unlinked_reason(ours, theirs).or_else(|| unlinked_reason(theirs, ours))
}

fn unlinked_reason(from: &Customer, other: &Customer) -> Option<String> {
    let identifier = from.links.separated.iter().find(|i| other.owns(i))?;
    Some(format!(
        "{identifier} was unlinked from {}, and only `sojourn customer merge` joins them again",
        from.key
    ))
}

/// Explains why two customers do not fit into one record; `None` if they do. This also prevents a
/// manual merge.
pub fn exceeds_limits(ours: &Customer, theirs: &Customer) -> Option<String> {
    let added = theirs.identifiers.iter().filter(|i| !ours.identifiers.contains(i));
    let identifiers = ours.identifiers.len() + added.count();
    let active = ours.runs.iter().chain(&theirs.runs).filter(|run| run.is_active()).count();
    let (count, what, limit) = if identifiers > limits::MAX_CUSTOMER_IDENTIFIERS {
        (identifiers, "identifiers", limits::MAX_CUSTOMER_IDENTIFIERS)
    } else if active > limits::MAX_ACTIVE_EXECUTIONS {
        (active, "active executions", limits::MAX_ACTIVE_EXECUTIONS)
    } else {
        crate::customers::accounts::limit_exceeded_by_merge(ours, theirs)?
    };
    Some(format!(
        "together, {} and {} would have {count} {what}, and the limit is {limit}",
        ours.key, theirs.key
    ))
}
