//! Why an identifier was not linked.

use super::Reason;
use std::fmt::Display;

/// Why an identifier stays with another customer.
pub type ConflictReason = Reason<ConflictCode>;

/// The conflicts that affect opt-outs, bounces or erasures. Other conflicts have no code.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ConflictCode {
    /// An application merged the contacts of two accounts. Its opt-outs reach both.
    DifferentAccounts,
    /// Hooks sent an address that was ignored. Their opt-outs and bounces still reach it.
    IgnoredAddress {
        /// The names of those applications' IDs, oldest first.
        id_names: Vec<String>,
        /// The part of the sentence that says why, for writing it again when the names change. It
        /// can quote identifiers, so an erasure replaces the code together with the sentence.
        explanation: String,
    },
    /// Every application that sent an ignored address has since sent another.
    AbandonedAddress,
    /// The conflict has been redacted, because the identifier's owner was erased.
    OwnerErased,
}

impl ConflictReason {
    pub fn different_accounts([ours, theirs]: [impl Display; 2]) -> Self {
        let text = format!(
            "an application merged their contacts, but {ours} and {theirs} are different accounts"
        );
        Reason::new(ConflictCode::DifferentAccounts, text)
    }

    /// The reason for ignoring an address that a hook sent with an ID called `id_name`. An address
    /// has only one conflict, so this keeps the names in its `earlier` reason.
    pub fn ignored_address(id_name: &str, explanation: &str, earlier: Option<&Self>) -> Self {
        let mut id_names = earlier.map(Self::id_names).unwrap_or_default().to_vec();
        if !id_names.iter().any(|name| name == id_name) {
            id_names.push(id_name.to_owned());
        }
        Self::address_ignored_for(id_names, explanation)
    }

    /// This reason for ignoring an address, once the application whose ID is called `id_name` has
    /// another address.
    pub fn abandoned_by(&self, id_name: &str) -> Self {
        let others = Vec::from_iter(self.id_names().iter().filter(|n| *n != id_name).cloned());
        match self.code() {
            Some(ConflictCode::IgnoredAddress { explanation, .. }) if !others.is_empty() => {
                Self::address_ignored_for(others, explanation)
            }
            _ => Reason::new(
                ConflictCode::AbandonedAddress,
                "a hook sent this address, which was ignored, and later another",
            ),
        }
    }

    fn address_ignored_for(id_names: Vec<String>, explanation: &str) -> Self {
        let text = format!("it came with `{}`, but {explanation}", id_names.join("` and `"));
        let explanation = explanation.to_owned();
        Reason::new(ConflictCode::IgnoredAddress { id_names, explanation }, text)
    }

    /// This reason after the identifier's owner has been erased.
    ///
    /// Each replica redacts its own history, whatever its release and level. The result therefore
    /// has a stored code only if this reason has one, and its sentence must never change.
    pub fn redacted(&self) -> Self {
        let code = self.stored_code().map(|_| ConflictCode::OwnerErased);
        Reason::decode(code, super::released::OWNER_ERASED)
    }

    /// The names of the IDs with which an ignored address arrived. Other conflicts have none.
    pub fn id_names(&self) -> &[String] {
        match self.code() {
            Some(ConflictCode::IgnoredAddress { id_names, .. }) => id_names,
            _ => &[],
        }
    }

    /// Whether the application whose ID is called `id_name` sent this address, which was ignored.
    pub fn is_address_ignored_for(&self, id_name: &str) -> bool {
        self.id_names().iter().any(|name| name == id_name)
    }

    pub fn is_between_accounts(&self) -> bool {
        self.code() == Some(&ConflictCode::DifferentAccounts)
    }

    /// Whether recording this reason instead of `known` changes which opt-outs and bounces follow
    /// the conflict.
    pub fn redirects_opt_outs(&self, known: &Self) -> bool {
        match self.code() {
            Some(ConflictCode::DifferentAccounts) => !known.is_between_accounts(),
            Some(ConflictCode::IgnoredAddress { .. } | ConflictCode::AbandonedAddress) => {
                self.id_names() != known.id_names()
            }
            Some(ConflictCode::OwnerErased) | None => false,
        }
    }
}
