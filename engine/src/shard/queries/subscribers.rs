//! Counts a shard's subscribers, and those who were gained and lost in a period.
//!
//! Who is a subscriber depends on both the record and the catalog, so apply cannot keep sums.
//! Instead, the first request builds an index of each customer's standing, which is neither
//! replicated nor stored. Later requests read again only the customers whose record or entries in
//! the suppression list have changed, so the counts always equal those of a complete scan.

use super::read::{ReadError, Replica};
use super::scan::{self, RecordDetail};
use crate::catalog::consent::SubscriberStanding;
use crate::catalog::contact_policy::CONTACT_POLICY_NAME;
use crate::catalog::{Catalog, CatalogState};
use crate::hashing::HashSet;
use crate::shard::decision::Decision;
use parking_lot::Mutex;
use sojourn_journey::customers::contact::EMAIL_CHANNEL;
use sojourn_journey::data::time::Time;
use sojourn_proto::stored::cause::Cause;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::{Range, RangeInclusive};
use std::sync::Arc;
use std::time::Instant;

/// How many buckets are read between two looks at the clock.
const BUCKETS_PER_PAGE: usize = 512;

/// A replica's indexes, for the workspaces whose subscribers it has been asked for.
#[derive(Default)]
pub struct SubscriberIndexes(BTreeMap<String, WatchedWorkspace>);

#[derive(Default)]
struct WatchedWorkspace {
    /// The hashes of the customers who have changed since the last request.
    changed: HashSet<u64>,
    /// Never locked under the shard's lock, because a request holds it while it reads the disk.
    index: Arc<Mutex<Index>>,
}

impl SubscriberIndexes {
    /// Notes a decision that may change someone's consent or addresses.
    pub(crate) fn note_decision(&mut self, decision: &Decision) {
        if decision.erasure().is_some() {
            for watched in self.0.values_mut() {
                watched.changed.insert(decision.hash);
            }
            return;
        }

        let Some(watched) = self.0.get_mut(&decision.workspace) else { return };
        let change = &decision.change;
        let is_relevant = matches!(decision.cause, Cause::Link(_))
            || decision.previous.is_none()
            || change.consent.is_some()
            || change.rewind_to.is_some()
            || !change.attributes.is_empty()
            || !change.identifiers.is_empty()
            || !change.latest.is_empty();
        if is_relevant {
            watched.changed.insert(decision.hash);
        }
    }

    fn watch(&mut self, workspace: &str) -> &mut WatchedWorkspace {
        self.0.entry(workspace.to_owned()).or_default()
    }
}

/// Everything in the catalog that can change anyone's standing, apart from the suppression list.
#[derive(PartialEq)]
struct Definitions {
    level: u32,
    policy_revision: Option<u64>,
    /// Consent from before feature level 12 does not record its own topics.
    form_topics: Vec<(String, Vec<String>)>,
}

impl Definitions {
    fn read(catalog: &CatalogState, workspace: &str) -> Definitions {
        let policy = catalog.contact_policies.get(workspace, CONTACT_POLICY_NAME);
        let forms = catalog.hooks.in_workspace(workspace).filter_map(|hook| {
            let form = catalog.hooks.public_form(workspace, &hook.name)?;
            (!form.topics.is_empty()).then(|| (hook.name.clone(), form.topics))
        });
        Definitions {
            level: catalog.cluster.level,
            policy_revision: policy.map(|policy| policy.revision),
            form_topics: forms.collect(),
        }
    }
}

/// The standings of one workspace's customers who have an email address. The lists are unsorted,
/// because scanning them takes a few milliseconds per million rows.
#[derive(Default)]
struct Index {
    /// What the rows were computed from; `None` before the first request.
    definitions: Option<Definitions>,
    /// The catalog's log index up to which the rows follow the suppression list.
    list_index: u64,
    /// The first hash that the initial scan has yet to read; `None` once it is complete.
    unread_from: Option<u64>,
    /// The hashes whose rows have been removed, and must be read again.
    stale: BTreeSet<u64>,
    standings: Vec<(u64, SubscriberStanding)>,
    /// Each customer's hash, with part of the hash of each key that the suppression list could have
    /// them under. A collision only causes a needless read.
    listing_keys: Vec<(u64, u32)>,
}

impl Index {
    /// Forgets the customers whom the catalog's latest changes affect. Returns the catalog's state.
    fn follow_catalog(&mut self, catalog: &Catalog, workspace: &str) -> Arc<CatalogState> {
        let journal_start = catalog.suppression_journal().start();
        let (state, last_entry) = catalog.state_and_last_entry();
        // The journal is read last, so that it has at least the changes that the state has.
        let mut changes = catalog.suppression_journal().entries_after(self.list_index);
        if let Some(changes) = &mut changes {
            changes.retain(|change| change.workspace == workspace);
        }

        let definitions = Some(Definitions::read(&state, workspace));
        match changes.filter(|changes| !changes.iter().any(|change| change.replaces)) {
            Some(changes) if self.definitions == definitions => {
                let entries = changes.iter().flat_map(|c| c.listed.iter().chain(&c.removed));
                self.forget_listed(&entries.map(|entry| entry.low as u32).collect());
            }
            _ => *self = Index { definitions, unread_from: Some(0), ..Index::default() },
        }
        self.list_index = last_entry.map_or(0, |entry| entry.index).max(journal_start);
        state
    }

    fn forget_listed(&mut self, keys: &HashSet<u32>) {
        if !keys.is_empty() {
            let affected = self.listing_keys.iter().filter(|(_, key)| keys.contains(key));
            let hashes = affected.map(|(hash, _)| *hash).collect();
            self.forget(hashes);
        }
    }

    /// Removes the rows of these hashes, and has them read again.
    fn forget(&mut self, mut hashes: HashSet<u64>) {
        hashes.retain(|hash| self.unread_from.is_none_or(|unread| *hash < unread));
        if !hashes.is_empty() {
            self.standings.retain(|(hash, _)| !hashes.contains(hash));
            self.listing_keys.retain(|(hash, _)| !hashes.contains(hash));
            self.stale.extend(hashes);
        }
    }

    /// Reads one stale bucket or one page of unread ones. Returns false if none is left.
    fn read_next(&mut self, reader: &Reader<'_, impl Replica>) -> Result<bool, ReadError> {
        if let Some(&hash) = self.stale.first() {
            self.add_rows(reader, hash..=hash)?;
            self.stale.remove(&hash);
        } else if let Some(from) = self.unread_from {
            let (_, next) = scan::copy_slots(reader.replica, from..=u64::MAX, BUCKETS_PER_PAGE);
            self.add_rows(reader, from..=next.map_or(u64::MAX, |next| next - 1))?;
            self.unread_from = next;
        }
        Ok(!self.stale.is_empty() || self.unread_from.is_some())
    }

    /// Adds nothing if it fails, so that the same hashes can be read again.
    fn add_rows(
        &mut self,
        reader: &Reader<'_, impl Replica>,
        hashes: RangeInclusive<u64>,
    ) -> Result<(), ReadError> {
        let Reader { replica, catalog, workspace } = *reader;
        let policy = catalog.contact_policy(workspace).ok().flatten().unwrap_or_default();
        let buckets = scan::buckets(replica, hashes, RecordDetail::Profile);

        for (hash, bucket) in buckets.collect::<Result<Vec<_>, _>>()? {
            let own = bucket.iter().filter(|r| r.workspace == workspace && r.pointer().is_none());
            for customer in own.map(|record| &*record.customer) {
                if customer.address(EMAIL_CHANNEL).is_none() {
                    continue;
                }
                let standing = catalog.subscriber_standing(workspace, &policy, customer);
                if standing != SubscriberStanding::default() {
                    self.standings.push((hash, standing));
                }
                let keys = catalog.listing_hashes(workspace, customer);
                self.listing_keys.extend(keys.into_iter().map(|key| (hash, key as u32)));
            }
        }
        Ok(())
    }

    fn counts(&self, periods: &[Range<Time>]) -> SubscriberCounts {
        let mut counts = SubscriberCounts {
            subscribers: 0,
            periods: vec![PeriodCounts::default(); periods.len()],
        };
        for (_, standing) in &self.standings {
            counts.subscribers += u64::from(standing.is_subscriber);
            for (period, sums) in periods.iter().zip(&mut counts.periods) {
                sums.gained += u64::from(standing.gained_at.is_some_and(|at| period.contains(&at)));
                sums.lost += u64::from(standing.lost_at.is_some_and(|at| period.contains(&at)));
            }
        }
        counts
    }

    /// Hashes are evenly spread, so a position among them is a share of the records.
    fn share_read(&self, replica: &impl Replica) -> f64 {
        let next = self.unread_from.or(self.stale.first().copied());
        let range = replica.state().lock().buckets.hash_range();
        next.zip(range).map_or(1.0, |(next, (first, last))| {
            (next.saturating_sub(first) as f64 / (last - first).max(1) as f64).min(1.0)
        })
    }
}

struct Reader<'a, R> {
    replica: &'a R,
    catalog: &'a CatalogState,
    workspace: &'a str,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct PeriodCounts {
    pub gained: u64,
    pub lost: u64,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SubscriberCounts {
    pub subscribers: u64,
    /// In the order of the request.
    pub periods: Vec<PeriodCounts>,
}

pub enum Counting {
    Complete(SubscriberCounts),
    /// The share of the records that have been read, from 0 to 1. The next call continues.
    Unfinished(f64),
}

/// Counts a workspace's subscribers on a shard, unless that would take beyond `until`. Blocks.
///
/// # Errors
/// A record cannot be read.
pub fn count_subscribers(
    replica: &impl Replica,
    catalog: &Catalog,
    workspace: &str,
    periods: &[Range<Time>],
    until: Instant,
) -> Result<Counting, ReadError> {
    let shared = replica.state().lock().subscribers.watch(workspace).index.clone();
    let mut index = shared.lock();

    let changed = {
        let mut state = replica.state().lock();
        let watched = state.subscribers.watch(workspace);
        // The replica has loaded another state meanwhile, whose changes this index has missed.
        if !Arc::ptr_eq(&watched.index, &shared) {
            return Ok(Counting::Unfinished(0.0));
        }
        std::mem::take(&mut watched.changed)
    };
    let state = index.follow_catalog(catalog, workspace);
    index.forget(changed);

    let reader = Reader { replica, catalog: &state, workspace };
    while index.read_next(&reader)? {
        if Instant::now() >= until {
            return Ok(Counting::Unfinished(index.share_read(replica)));
        }
    }
    Ok(Counting::Complete(index.counts(periods)))
}
