//! Identifiers that a customer's signals have carried, whether or not they were linked.

use super::Settings;
use crate::customers::customer::Customer;
use crate::data::signal::Identifier;

impl Settings {
    /// The identifiers that a customer received before linking was turned on, and that a backfill
    /// would try to link.
    pub fn identifiers_to_backfill<'c>(&self, customer: &'c Customer) -> Vec<&'c Identifier> {
        if !self.is_linkable(&customer.key) {
            return Vec::new();
        }
        let mut found: Vec<&Identifier> = self
            .never_linked_identifiers(customer)
            .filter(|i| i.name != customer.key.name)
            .collect();
        found.sort_by_key(|i| self.rank(&i.name));
        found
    }

    /// A customer's linkable identifiers that have never been linked, unlinked or in a conflict.
    pub(super) fn never_linked_identifiers<'c>(
        &self,
        customer: &'c Customer,
    ) -> impl Iterator<Item = &'c Identifier> {
        customer
            .identifiers
            .iter()
            .filter(move |i| self.is_linkable(i) && !customer.owns(i) && customer.is_known_by(i))
    }
}
