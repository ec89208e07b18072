//! Answers `subscribed(TOPIC)` and `subscriber()` from this node's catalog. Views are not rebuilt when
//! the suppression list or a contact policy changes, so this reads the newest state.

use super::suppressions::ConsentVersion;
use super::topics::{REASON_JOINED, REASON_LEFT, Subscriber};
use super::{Catalog, CatalogState, View};
use sojourn_journey::customers::audience::{
    SubscriptionSource, TopicSubscription, TopicSubscriptions,
};
use sojourn_journey::customers::contact::consent::displayed_consent_time;
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::data::time::Time;
use sojourn_journey::feature::Feature;
use sojourn_journey::language::compiled::CompiledJourney;
use sojourn_proto::v1::{ConsentState, Suppression, SuppressionReason};
use std::sync::atomic::Ordering;
use std::sync::{Arc, Weak};

/// The actor of the entries that a list of customers adds to the suppression list.
pub const IMPORT_ACTOR: &str = "import";

/// A view's link to the catalog that built it.
#[derive(Clone, Debug, Default)]
pub struct LiveCatalogHandle(pub(super) Weak<Catalog>);

impl LiveCatalogHandle {
    /// The newest state; `None` while the replica is out of touch, and could miss any choice.
    pub(crate) fn current_state(&self) -> Option<Arc<CatalogState>> {
        let catalog = self.0.upgrade()?;
        catalog.group().is_current().then(|| catalog.state())
    }

    fn count_missed_lookup(&self) {
        if let Some(catalog) = self.0.upgrade() {
            catalog.missed_subscription_lookups.fetch_add(1, Ordering::Relaxed);
        }
    }

    /// Lets a version that has just been compiled answer `subscriber()` from the catalog.
    pub(super) fn answering_subscriber(
        &self,
        workspace: &str,
        mut compiled: Arc<CompiledJourney>,
    ) -> Arc<CompiledJourney> {
        if compiled.features.contains(&Feature::CustomerConditions)
            && let Some(version) = Arc::get_mut(&mut compiled)
        {
            version.base.subscriptions = Some(self.subscription_source_for(workspace));
        }
        compiled
    }

    pub fn subscription_source_for(&self, workspace: &str) -> Arc<dyn SubscriptionSource> {
        Arc::new(CatalogSubscriptionSource {
            catalog: self.clone(),
            workspace: workspace.to_owned(),
        })
    }
}

/// Everything outside a customer's record that their stored subscriptions depend on.
pub(crate) struct SubscriptionInputs {
    list: ConsentVersion,
    /// The revisions of the contact policies, and the fingerprints of the audiences.
    definitions: Vec<u64>,
    /// A record that changes while the catalog is out of touch keeps its earlier subscriptions.
    missed_lookups: u64,
}

impl SubscriptionInputs {
    /// `None` while the catalog's replica is out of touch.
    pub(crate) fn read(view: &View) -> Option<SubscriptionInputs> {
        let catalog = view.live_catalog.0.upgrade()?;
        let missed_lookups = catalog.missed_subscription_lookups.load(Ordering::Relaxed);
        let state = view.live_catalog.current_state()?;
        let mut definitions =
            Vec::from_iter(state.contact_policies.all().map(|policy| policy.revision));
        definitions.extend(view.workspaces.values().map(|space| space.audiences.fingerprint()));
        let mut workspaces = view.workspaces.values();
        let list = if workspaces.any(|space| space.audiences.reads_subscribers()) {
            state.suppressions.version_with_blocks()
        } else {
            state.suppressions.consent_version()
        };
        Some(SubscriptionInputs { list, definitions, missed_lookups })
    }

    pub(crate) fn is_unchanged_since(&self, earlier: &SubscriptionInputs) -> bool {
        self.list.is_same_as(&earlier.list)
            && self.definitions == earlier.definitions
            && self.missed_lookups == earlier.missed_lookups
    }
}

#[derive(Debug)]
struct CatalogSubscriptionSource {
    catalog: LiveCatalogHandle,
    workspace: String,
}

impl SubscriptionSource for CatalogSubscriptionSource {
    fn subscriptions(&self, customer: &Customer) -> Option<TopicSubscriptions> {
        let Some(state) = self.catalog.current_state() else {
            self.catalog.count_missed_lookup();
            return None;
        };
        // The topics of an unreadable policy are unknown, so the stored subscriptions stand. Saving
        // a policy changes its revision, which has every record checked again.
        let policy = state.contact_policy(&self.workspace).ok()?.unwrap_or_default();
        let overall = state.describe_consent(&self.workspace, customer).state();
        let is_contactable = matches!(overall, ConsentState::NotAsked | ConsentState::Subscribed);

        let who = Subscriber::from_customer(customer);
        let entries = state.suppression_entries_for(&self.workspace, &who);
        let mut subscriptions = TopicSubscriptions::new();
        for choice in state.topic_choices(&self.workspace, &policy, &who) {
            let is_subscribed = is_contactable && choice.subscribed;
            let chosen_at = latest_topic_choice_time(&entries, &choice.topic, is_subscribed);
            subscriptions.insert(choice.topic, TopicSubscription { is_subscribed, chosen_at });
        }
        Some(subscriptions)
    }

    fn newsletter(&self, customer: &Customer) -> Option<TopicSubscription> {
        if !customer.has_subscribed_with_address() {
            return Some(TopicSubscription { is_subscribed: false, chosen_at: None });
        }
        let Some(state) = self.catalog.current_state() else {
            self.catalog.count_missed_lookup();
            return None;
        };
        let policy = state.contact_policy(&self.workspace).ok()?.unwrap_or_default();
        let is_subscribed = state.is_subscriber(&self.workspace, &policy, customer);

        let chosen_at = if is_subscribed {
            displayed_consent_time(customer)
        } else {
            let who = Subscriber::from_customer(customer);
            let entries = state.suppression_entries_for(&self.workspace, &who);
            latest_topic_choice_time(&entries, "", false)
        };
        Some(TopicSubscription { is_subscribed, chosen_at })
    }
}

/// The time of the newest entry that joins or stops a topic, unless an import added it.
fn latest_topic_choice_time(
    entries: &[Suppression],
    topic: &str,
    is_subscribed: bool,
) -> Option<Time> {
    let decides = |entry: &&Suppression| {
        if is_subscribed {
            return entry.reason == REASON_JOINED && entry.topic == topic;
        }
        let is_opt_out =
            entry.reason == REASON_LEFT || entry.reason() == SuppressionReason::Unsubscribed;
        is_opt_out
            && (entry.topic == topic || (entry.topic.is_empty() && entry.address.contains('@')))
    };
    let newest = entries.iter().filter(decides).max_by_key(|entry| entry.at)?;
    (newest.actor != IMPORT_ACTOR).then_some(Time(newest.at))
}
