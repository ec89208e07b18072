//! The domains and addresses that a workspace's email may come from.

use super::DomainPattern;
use crate::actions::attempt::ActionContext;
use crate::actions::email::{Relay, sender_address};
use lettre::Address;
use sojourn_email::template::{Library, is_layout, layout_name};
use sojourn_proto::saved_text::SavedText;
use sojourn_proto::v1::Workspace;
use std::sync::Arc;

/// Validates an entry of the allowed senders, and returns the form in which it is stored.
///
/// # Errors
/// The text is not a domain, a wildcard or an address.
pub fn parse_sender_entry(text: &str) -> Result<String, String> {
    let entry = if text.contains('@') {
        (sender_address(text).ok())
            .filter(|address| {
                address.user() != "*" && DomainPattern::parse(address.domain()).is_some()
            })
            .map(|address| address.to_string().to_lowercase())
    } else {
        DomainPattern::parse(text).map(|domains| domains.0)
    };
    entry.ok_or_else(|| {
        "expected a domain such as shop.example, its subdomains as *.shop.example, or an email address".to_owned()
    })
}

/// Whether one stored entry of the allowed senders allows everything that another does.
pub fn sender_covers(wide: &str, narrow: &str) -> bool {
    let domains = narrow.rsplit('@').next().unwrap_or(narrow);
    wide == narrow || (!wide.contains('@') && DomainPattern(wide.to_owned()).contains(domains))
}

/// A workspace's allowed senders.
#[derive(Clone, Debug, Default)]
pub struct AllowedSenders(Option<Vec<String>>);

impl ActionContext {
    /// A workspace's allowed senders, as this node knows them now.
    pub fn senders(&self, workspace: &str) -> AllowedSenders {
        let state = self.endpoints.catalog_state();
        let record = state.workspaces.get(workspace);
        record.map(AllowedSenders::for_workspace).unwrap_or_default()
    }
}

impl AllowedSenders {
    /// The senders that a workspace's record allows.
    pub fn for_workspace(workspace: &Workspace) -> AllowedSenders {
        AllowedSenders(workspace.allowed_senders.clone().map(|list| list.entries))
    }

    /// Whether the workspace has a list of allowed senders.
    pub fn is_restricted(&self) -> bool {
        self.0.is_some()
    }

    /// Checks the `From` of a message.
    ///
    /// # Errors
    /// The workspace may not send from this address.
    pub fn check(&self, from: &str) -> Result<(), String> {
        if self.is_restricted() { self.check_address(&sender_address(from)?) } else { Ok(()) }
    }

    fn check_address(&self, from: &Address) -> Result<(), String> {
        let Some(entries) = &self.0 else {
            return Ok(());
        };
        let allows = |entry: &String| {
            if entry.contains('@') {
                from.to_string().to_lowercase() == *entry
            } else {
                DomainPattern(entry.clone()).contains(from.domain())
            }
        };
        if entries.iter().any(allows) {
            return Ok(());
        }
        Err(format!(
            "the workspace may not send email from {from}; set `From` in the template or its layout to a sender that \
             `sojourn workspace show` lists, or ask a cluster administrator to allow this one"
        ))
    }

    /// Why the workspace may not use the relay's default sender; `None` if it may, or if there is
    /// no relay.
    pub fn default_sender_problem(&self, relay: Option<&Relay>) -> Option<String> {
        self.check_address(&relay?.from().email).err()
    }

    /// Why the messages of a saved template or layout would be refused. A computed address is
    /// checked only when it is used.
    pub fn template_problem(
        &self,
        library: &Library,
        saved: &Arc<SavedText>,
        relay: Option<&Relay>,
    ) -> Option<String> {
        self.0.as_ref()?;
        let mut sources = vec![library.parsed_source(saved).ok()?];
        if let Some(layout) = layout_name(saved).filter(|_| !sources[0].has_sender()) {
            let variants = library.with_variants(layout);
            sources = variants.filter_map(|one| library.parsed_source(one).ok()).collect();
        }
        sources.iter().find_map(|source| match source.fixed_sender() {
            Some(from) => self.check_address(&from).err(),
            None if source.has_sender() || is_layout(saved) => None,
            None => self.default_sender_problem(relay),
        })
    }
}
