//! The recurring emails that features send to colleagues, which end when a person is removed.

use parking_lot::RwLock;
use sojourn_engine::catalog::CatalogState;
use sojourn_proto::stored::catalog_change::Change;
use std::sync::Arc;

/// What an address gets.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Subject {
    /// The scheduled report of this dashboard.
    Report(String),
    /// The workspace's alerts.
    Alerts,
    /// The scheduled report of this dashboard goes to these external addresses, any of which may be
    /// the person's own.
    ExternalReport(String, Vec<String>),
}

/// One place where an address is a recipient.
pub struct Subscription {
    /// The workspace that sends the emails.
    pub workspace: String,
    /// What they contain.
    pub subject: Subject,
    /// The change that takes the address off the list, unless that is left to an administrator.
    pub cancel: Option<Change>,
}

/// Finds an address among one feature's recipients.
pub type SubscriptionFinder = fn(&CatalogState, &str) -> Vec<Subscription>;

/// The features that have recipients. Clones share one list.
#[derive(Clone, Default)]
pub struct Subscriptions(Arc<RwLock<Vec<SubscriptionFinder>>>);

impl Subscriptions {
    /// Adds a feature.
    pub fn add(&self, finder: SubscriptionFinder) {
        self.0.write().push(finder);
    }

    /// The subscriptions of an address, in all workspaces.
    pub fn for_address(&self, state: &CatalogState, address: &str) -> Vec<Subscription> {
        let finders = self.0.read();
        finders.iter().flat_map(|find| find(state, address)).collect()
    }
}
