//! Keeps an application from joining or changing the accounts of a stronger one.
//!
//! To an application whose ID is called `id_name`, an *account* is a value of any stronger
//! identifier that is neither an address nor shared. With `user_id email crm_id`, the CRM can merge
//! two contacts who have different addresses, but not two users.

use super::{Link, LinkCause, Settings};
use crate::customers::address::{ADDRESS_NAMES, UNKNOWN_ADDRESS_TIME};
use crate::customers::customer::Customer;
use crate::data::signal::Identifier;

impl Settings {
    /// The names whose values belong to one person, strongest first.
    fn personal_identifier_names(&self) -> impl Iterator<Item = &String> {
        self.names
            .iter()
            .filter(|name| !ADDRESS_NAMES.contains(&name.as_str()) && !self.shared.contains(*name))
    }

    /// The names of accounts to the application whose ID is called `id_name`, strongest first.
    pub fn account_identifier_names(&self, id_name: &str) -> impl Iterator<Item = &String> {
        let id_rank = self.rank(id_name);
        self.personal_identifier_names().filter(move |name| self.rank(name) < id_rank)
    }

    /// Whether `identifier` is an account to the application whose ID is called `id_name`.
    pub fn is_account(&self, identifier: &Identifier, id_name: &str) -> bool {
        !self.is_junk(identifier)
            && self.account_identifier_names(id_name).any(|name| *name == identifier.name)
    }

    /// Two accounts that show the customers to be different people, if there are any.
    pub fn find_different_accounts<'c>(
        &self,
        ours: &'c Customer,
        theirs: &'c Customer,
        id_name: &str,
    ) -> Option<[&'c Identifier; 2]> {
        self.account_identifier_names(id_name).find_map(|name| {
            let left = self.identifiers_named(ours, &[], name);
            let right = self.identifiers_named(theirs, &[], name);
            let accounts = [*left.first()?, *right.first()?];
            left.iter().all(|account| !right.contains(account)).then_some(accounts)
        })
    }

    /// Whether the application that sends from `source` must leave the customer's address as it
    /// is. It may replace an account's address only if it supplied that address itself.
    pub fn protects_address_from_source(
        &self,
        customer: &Customer,
        address_name: &str,
        id_name: &str,
        source: &str,
    ) -> bool {
        let Some(address) = customer.address(address_name) else {
            return false;
        };
        let has_account = customer.owned_identifiers().any(|one| self.is_account(one, id_name));

        let was_linked_by_source = customer.links.linked.iter().any(|link| {
            link.identifier.name == address_name
                && link.identifier.value.eq_ignore_ascii_case(&address)
                && self.is_account(&link.into, id_name)
                && link.source() == Some(source)
        });

        // An attribute that came with the identifier has the same time.
        let last_carried = customer.links.latest.get(address_name).map(|latest| latest.occurred);
        let was_set_separately = customer.attributes.get(address_name).is_some_and(|attribute| {
            attribute.value.to_text() == address
                && attribute.occurred > UNKNOWN_ADDRESS_TIME
                && Some(attribute.occurred) != last_carried
        });

        has_account && (was_set_separately || !was_linked_by_source)
    }

    /// The two accounts that one of the customer's links joined, if it did. If the name of the
    /// merging application's ID is unknown, it is taken to be the weakest that both sides had.
    pub fn find_joined_accounts(
        &self,
        customer: &Customer,
        link: &Link,
        id_name: Option<&str>,
    ) -> Option<[Identifier; 2]> {
        let links = &customer.links.linked;
        let (earlier, later) = links.split_at(links.iter().position(|one| one == link)?);
        let kept = customer_from_links(&link.into, earlier);
        let merged = customer_from_links(&link.identifier, later);

        let common_names = self
            .personal_identifier_names()
            .filter(|name| kept.identifier(name).is_some() && merged.identifier(name).is_some());
        let id_name = id_name.or_else(|| common_names.last().map(String::as_str))?;
        let accounts = self.find_different_accounts(&kept, &merged, id_name)?;
        Some(accounts.map(Identifier::clone))
    }
}

impl Link {
    /// The source of the signal that made this link, if a signal did.
    pub fn source(&self) -> Option<&str> {
        match &self.cause {
            LinkCause::Signal { source, .. } => Some(source),
            LinkCause::Manual(_) | LinkCause::Backfill => None,
        }
    }
}

/// A customer who has only `key` and the identifiers that `links` connect to it.
fn customer_from_links(key: &Identifier, links: &[Link]) -> Customer {
    let mut record = Customer::new(key.clone());
    for link in links {
        if record.owns(&link.into) {
            record.identifiers.push(link.identifier.clone());
            record.links.linked.push(link.clone());
        }
    }
    record
}
