//! Looks up a workspace's contact policy.
//!
//! A policy is validated when it is saved, but a later release may be unable to parse the stored
//! text. Treating that as no policy would lift its caps, quiet hours and consent rule, so the
//! messages that it may govern wait instead.

use super::CatalogState;
use parking_lot::Mutex;
use sojourn_journey::customers::contact::ContactPolicy;
use sojourn_proto::saved_text::SavedText;
use std::collections::HashMap;
use std::sync::Arc;

/// The name under which a workspace's contact policy is stored.
pub const CONTACT_POLICY_NAME: &str = "contact";

/// A workspace has a stored contact policy that this release cannot parse.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct UnreadablePolicy;

type ParsedPolicy = Result<Arc<ContactPolicy>, UnreadablePolicy>;

/// Each workspace's last parsed policy, with its text. Clones share the cache, which is no part of
/// the replicated state.
#[derive(Clone, Debug, Default)]
pub struct ContactPolicyCache(Arc<Mutex<HashMap<String, (String, ParsedPolicy)>>>);

impl PartialEq for ContactPolicyCache {
    fn eq(&self, _: &ContactPolicyCache) -> bool {
        true
    }
}

impl ContactPolicyCache {
    fn parse(&self, saved: &SavedText) -> ParsedPolicy {
        let mut cache = self.0.lock();
        if let Some((text, parsed)) = cache.get(&saved.workspace)
            && *text == saved.text
        {
            return parsed.clone();
        }

        let parsed = ContactPolicy::read(&saved.text).map(Arc::new).map_err(|error| {
            tracing::error!(
                workspace = saved.workspace.as_str(),
                error,
                "the workspace's contact policy cannot be read, so messages to its customers are \
                 paused; save a corrected policy with `sojourn contact put FILE`"
            );
            UnreadablePolicy
        });
        cache.insert(saved.workspace.clone(), (saved.text.clone(), parsed.clone()));
        parsed
    }
}

impl CatalogState {
    /// A workspace's contact policy, if it has one.
    ///
    /// # Errors
    /// The stored policy cannot be parsed. The reason is logged once.
    pub fn contact_policy(
        &self,
        workspace: &str,
    ) -> Result<Option<Arc<ContactPolicy>>, UnreadablePolicy> {
        let saved = self.contact_policies.get(workspace, CONTACT_POLICY_NAME);
        saved.map(|saved| self.contact_policy_cache.parse(saved)).transpose()
    }

    /// Whether a workspace's policy names an endpoint or call as a way to contact customers. An
    /// unreadable policy is assumed to name everything that its text mentions.
    pub fn is_contact_channel(&self, workspace: &str, name: &str) -> bool {
        let Some(saved) = self.contact_policies.get(workspace, CONTACT_POLICY_NAME) else {
            return false;
        };
        match self.contact_policy_cache.parse(saved) {
            Ok(policy) => policy.names_channel(name),
            Err(UnreadablePolicy) => saved.text.contains(name),
        }
    }
}
