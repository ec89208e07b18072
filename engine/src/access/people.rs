//! The login policy and authenticator keys in the access state.

use super::AccessState;
use sojourn_proto::v1::LoginPolicy;

impl AccessState {
    /// The login policy, with the defaults if none has been saved.
    ///
    /// Reset by email is on for a new cluster, which saves its policy along with its first person. It is off for clusters
    /// with accounts from before feature level 9, whose addresses someone else may read.
    pub fn login_policy(&self) -> LoginPolicy {
        self.logins.policy.unwrap_or_else(|| LoginPolicy {
            provider_only: false,
            require_codes: false,
            email_reset: self.principals().all(|one| one.account.is_some()),
            session_seconds: 12 * 3_600,
            idle_seconds: 3_600,
        })
    }

    /// The keys of authenticator apps that are sealed under the nodes' key for secrets.
    pub fn sealed_values(&self) -> impl Iterator<Item = &[u8]> {
        self.principals()
            .filter_map(|principal| principal.person.as_ref()?.authenticator.as_ref())
            .map(|authenticator| &authenticator.sealed_key[..])
            .filter(|sealed| !sealed.is_empty())
    }
}
