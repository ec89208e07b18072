//! The login policy and authenticator keys in the access state.

use super::AccessState;
use sojourn_proto::v1::LoginPolicy;

impl AccessState {
    /// The login policy, or the defaults if none has been saved.
    ///
    /// Password reset by email defaults to on only while the cluster has no people; a new cluster
    /// saves the policy along with its first person. It defaults to off for a cluster with accounts
    /// from before feature level 9, because someone else may be able to read the mail for those
    /// accounts.
    pub fn login_policy(&self) -> LoginPolicy {
        self.logins.policy.unwrap_or_else(|| LoginPolicy {
            provider_only: false,
            require_codes: false,
            email_reset: self.principals().all(|one| one.account.is_some()),
            session_seconds: 12 * 3_600,
            idle_seconds: 3_600,
        })
    }

    /// The encrypted keys of people's authenticator apps. They are encrypted with the same keys as
    /// stored secrets.
    pub fn sealed_values(&self) -> impl Iterator<Item = &[u8]> {
        self.principals()
            .filter_map(|principal| principal.person.as_ref()?.authenticator.as_ref())
            .map(|authenticator| &authenticator.sealed_key[..])
            .filter(|sealed| !sealed.is_empty())
    }
}
