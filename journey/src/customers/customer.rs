//! The customer record: a customer's identity and their current and past runs of journeys. Recent
//! signal IDs and the decision chain are kept by the engine.

use crate::customers::accounts::AccountChange;
use crate::customers::accounts::member_list::MemberList;
use crate::customers::accounts::membership::AccountMembership;
use crate::customers::activity::Activity;
use crate::customers::adoption::RunHistory;
use crate::customers::audience::Memberships;
use crate::customers::broadcast::{Archive, ArchivedRun};
use crate::customers::contact::consent;
use crate::customers::contact::state::ConsentRecord;
use crate::customers::early::EarlyFact;
use crate::customers::lists::{ListItemEditTimes, ListUpdate};
use crate::customers::results::{CustomerResults, ResultsChange};
use crate::customers::waiting::{EntryChange, QueuedSignal};
use crate::data::identifier::Origin;
use crate::data::signal::{Identifier, Signal};
use crate::data::time::Time;
use crate::data::value::Value;
use crate::executions::event::{Event, EventKind};
use crate::executions::execution::Status;
use crate::executions::split::Assignments;
use crate::limits;
use crate::linking::{Conflict, LatestIdentifier, Links};
use std::collections::BTreeMap;
use std::sync::Arc;

/// A customer's identifiers, attributes and runs.
#[derive(Clone, Debug, PartialEq)]
pub struct Customer {
    /// The customer key.
    pub key: Identifier,
    /// All identifiers seen, the key first, then in the order of arrival, without repeats.
    pub identifiers: Vec<Identifier>,
    /// The latest value of each attribute, by event time.
    pub attributes: BTreeMap<String, Attribute>,
    /// When the items of list attributes were added or removed.
    pub list_times: ListItemEditTimes,
    /// One entry per (journey, instance): its latest run, active or ended; at most
    /// [`limits::MAX_RUNS_PER_CUSTOMER`].
    pub runs: Vec<Run>,
    /// The highest run number that was dropped to save space, or 0. New runs are numbered above it,
    /// so that execution IDs stay unique.
    pub forgotten: u32,
    /// The ended broadcasts that are no longer in `runs`.
    pub broadcasts: Option<Arc<Archive>>,
    /// Facts kept for the `lookback` of future executions, in arrival order; at most
    /// [`limits::MAX_EARLY_FACTS`].
    pub early: Vec<EarlyFact>,
    /// The times of the signals that journeys watch, and the opens and clicks already counted.
    pub activity: Activity,
    /// Linked identifiers and conflicts.
    pub links: Links,
    /// The customer's group in each split that they have passed.
    pub assignments: Assignments,
    /// The customer's audience memberships, and the tallies needed to evaluate them.
    pub audiences: Memberships,
    /// The signals that wait for paused journeys, oldest first.
    pub waiting: Vec<QueuedSignal>,
    /// The evidence of consent, and the unconfirmed sign-ups.
    pub consent: Option<Arc<ConsentRecord>>,
    /// The accounts that the customer belongs to or has left, sorted by ID.
    pub member_of: Vec<AccountMembership>,
    /// The customer's members, if it is an account.
    pub members: MemberList,
    /// The customer's orders, and how their executions did against signal goals.
    pub results: Option<Arc<CustomerResults>>,
}

#[derive(Clone, Debug, PartialEq)]
pub struct Attribute {
    pub value: Value,
    /// The event time of the signal that set the value.
    pub occurred: Time,
}

/// A summary of one execution in its customer's record.
#[derive(Clone, Debug, PartialEq)]
pub struct Run {
    pub journey: String,
    /// The instance key, where the journey has one.
    pub instance: Option<String>,
    /// The run number, from 1.
    pub run: u32,
    /// The run's original customer key and number, if a merge moved it to this record.
    pub origin: Option<Box<Origin>>,
    /// The version that this run is on.
    pub version: u32,
    pub status: Status,
    /// The outcome, once the run has ended with one.
    pub outcome: Option<String>,
    /// When the run started (processing time, not event time).
    pub started: Time,
    /// When the run ended (processing time, not event time); `None` while it is in progress.
    pub ended: Option<Time>,
    /// How the run ended, and the goals that it and earlier runs reached. Used when customers are
    /// merged.
    pub past: RunHistory,
}

/// A signal's changes to the customer record. Changes to runs are derived from the executions'
/// events instead.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct CustomerChange {
    /// Identifiers that the record does not have yet.
    pub identifiers: Vec<Identifier>,
    /// Attributes to add, or to overwrite with a more recent value.
    pub attributes: BTreeMap<String, Attribute>,
    /// Additions to [`Customer::list_times`].
    pub list_times: ListItemEditTimes,
    /// The names of identifiers and attributes that were dropped because the record is full or they
    /// nest too deeply.
    pub left_out: Vec<String>,
    /// Replaces [`Customer::early`].
    pub early: Option<Vec<EarlyFact>>,
    /// Additions to [`Customer::activity`].
    pub activity: Activity,
    /// New entries for [`Links::latest`].
    pub latest: BTreeMap<String, LatestIdentifier>,
    /// New entries for [`Links::conflicts`].
    pub conflicts: Vec<Conflict>,
    /// Set when repairing a clock fault: any later timestamp in the record is moved back to this
    /// time.
    pub rewind_to: Option<Time>,
    /// The runs that move to [`Customer::broadcasts`].
    pub archived: Option<Box<[ArchivedRun]>>,
    /// Replaces [`Customer::audiences`].
    pub audiences: Option<Memberships>,
    /// Changes to the queue for paused journeys, refused entries, and the times of signals that
    /// ended runs.
    pub entries: Option<Box<EntryChange>>,
    /// Replaces [`Customer::consent`].
    pub consent: Option<Arc<ConsentRecord>>,
    /// Changes to [`Customer::member_of`] and [`Customer::members`].
    pub accounts: Option<Box<AccountChange>>,
    /// Changes to [`Customer::results`].
    pub results: Option<Box<ResultsChange>>,
}

impl CustomerChange {
    pub fn is_empty(&self) -> bool {
        self.identifiers.is_empty()
            && self.latest.is_empty()
            && self.consent.is_none()
            && !self.should_create_record()
    }

    /// Whether the change justifies creating a record for an unknown customer. Identifiers alone do
    /// not.
    pub fn should_create_record(&self) -> bool {
        !self.attributes.is_empty()
            || !self.list_times.is_empty()
            || self.early.is_some()
            || self.rewind_to.is_some()
            || self.archived.is_some()
            || !self.activity.is_empty()
            || !self.conflicts.is_empty()
            || self.audiences.is_some()
            || self.entries.is_some()
            || self.accounts.is_some()
            || self.results.is_some()
    }

    /// Whether applying the change to `before` adds or alters a value that expressions can read.
    pub fn is_visible_to_expressions(&self, before: &Customer) -> bool {
        let another = |(name, new): (&String, &Attribute)| {
            let known = before.attributes.get(name);
            known.is_none_or(|known| !known.value.same(&new.value))
        };
        let replaces = |(name, new): (&String, &LatestIdentifier)| {
            let known = before.links.latest.get(name);
            before.identifier(name) != Some(new.value.as_str())
                || known.and_then(|known| known.since) != new.since
        };
        !self.identifiers.is_empty()
            || self.attributes.iter().any(another)
            || self.latest.iter().any(replaces)
            || !self.activity.signals.is_empty()
            || self.results.as_ref().is_some_and(|results| results.changes_orders())
    }
}

impl Run {
    /// Whether the run is still in progress, which includes being on hold.
    pub fn is_active(&self) -> bool {
        matches!(self.status, Status::Active | Status::Held)
    }
}

impl Customer {
    /// Creates a record that has only a key.
    pub fn new(key: Identifier) -> Customer {
        Customer {
            identifiers: vec![key.clone()],
            key,
            attributes: BTreeMap::new(),
            list_times: ListItemEditTimes::default(),
            runs: Vec::new(),
            forgotten: 0,
            broadcasts: None,
            early: Vec::new(),
            activity: Activity::default(),
            links: Links::default(),
            assignments: Assignments::new(),
            audiences: Memberships::default(),
            waiting: Vec::new(),
            consent: None,
            member_of: Vec::new(),
            members: MemberList::default(),
            results: None,
        }
    }

    /// Computes a signal's changes: new identifiers, and attributes that are at least as recent as
    /// the stored ones. Anything that would exceed a limit is listed in `left_out`.
    pub fn compute_change(&self, signal: &Signal, at: Time) -> CustomerChange {
        let mut change = CustomerChange::default();
        for identifier in &signal.identifiers {
            let known =
                self.identifiers.contains(identifier) || change.identifiers.contains(identifier);
            let full = self.identifiers.len() + change.identifiers.len()
                >= limits::MAX_CUSTOMER_IDENTIFIERS;
            if !known && full {
                change.left_out.push(identifier.name.clone());
            } else if !known {
                change.identifiers.push(identifier.clone());
            }
        }

        let occurred = signal.occurred_at(at);
        consent::apply_consent_signal(self, signal, occurred, &mut change);

        let limited =
            || self.attributes.iter().filter(|(name, _)| !consent::is_consent_attribute(name));
        let mut count = limited().count();
        let mut bytes: usize = limited().map(|(name, a)| name.len() + a.value.size()).sum();
        for (name, value) in &signal.attributes {
            if consent::is_consent_attribute(name) {
                continue;
            }

            let occurred = signal.address_time_of(name, occurred).unwrap_or(occurred);
            let update = self.list_update_for_signal(signal, name, value, occurred);
            let ListUpdate { attribute, times } = update.unwrap_or_else(|| ListUpdate {
                attribute: self.newer_attribute(name, value, occurred),
                times: ListItemEditTimes::default(),
            });
            let Some(attribute) = attribute else {
                change.list_times.merge(&times);
                continue;
            };

            let value = &attribute.value;
            let known = self.attributes.get(name);
            let room = known.map_or(0, |k| name.len() + k.value.size());
            let after = bytes - room + name.len() + value.size();
            let full = known.is_none() && count >= limits::MAX_ATTRIBUTES_PER_CUSTOMER;
            let deep = value.depth() > limits::MAX_VALUE_DEPTH;
            if full || deep || after > limits::MAX_ATTRIBUTE_BYTES {
                change.left_out.push(name.clone());
                continue;
            }

            bytes = after;
            count += usize::from(known.is_none());
            change.attributes.insert(name.clone(), attribute);
            change.list_times.merge(&times);
        }

        change
    }

    /// The attribute to store for a signal's value, unless the value is old, known or unusable.
    fn newer_attribute(&self, name: &str, value: &Value, occurred: Time) -> Option<Attribute> {
        let known = self.attributes.get(name);
        let older = known.is_some_and(|k| k.occurred > occurred);
        let same = known.is_some_and(|k| k.occurred == occurred && k.value == *value);
        let is_ignored = older || same || self.ignores_address_update(name, value);
        (!is_ignored).then(|| Attribute { value: value.clone(), occurred })
    }

    /// Applies the result of [`Customer::compute_change`].
    pub fn apply(&mut self, change: &CustomerChange) {
        for identifier in &change.identifiers {
            if !self.identifiers.contains(identifier) {
                self.identifiers.push(identifier.clone());
            }
        }
        for (name, attribute) in &change.attributes {
            self.attributes.insert(name.clone(), attribute.clone());
        }
        self.list_times.merge(&change.list_times);
        if let Some(early) = &change.early {
            self.early.clone_from(early);
        }
        self.activity.merge(&change.activity);
        if let Some(runs) = &change.archived {
            self.archive(runs);
        }
        self.links.apply(change);
        if let Some(audiences) = &change.audiences {
            self.audiences = audiences.clone();
        }
        if let Some(entries) = &change.entries {
            entries.apply(self);
        }
        if change.consent.is_some() {
            self.consent.clone_from(&change.consent);
        }
        if let Some(accounts) = &change.accounts {
            accounts.apply(self);
        }
        if let Some(results) = &change.results {
            results.apply(&mut self.results);
        }
        if let Some(now) = change.rewind_to {
            crate::executions::rewind::rewind_customer(self, now);
        }
    }

    /// Whether an event can change the customer record through [`Customer::apply_event`].
    pub fn is_affected_by(event: &Event) -> bool {
        matches!(
            event.what,
            EventKind::Started { .. }
                | EventKind::Migrated(_)
                | EventKind::Held { .. }
                | EventKind::Resumed { .. }
                | EventKind::Assigned(_)
                | EventKind::GoalReached { stage: Some(_), .. }
                | EventKind::Ended { .. }
        )
    }

    /// Updates `runs` for an event in one of the customer's executions.
    ///
    /// The latest ended run of each journey and instance is kept, up to
    /// [`limits::MAX_RUNS_PER_CUSTOMER`]; beyond that, the earliest to end is dropped. The rules
    /// then act as if it had never existed: its signals get `no_match` instead of `ended`, and it
    /// no longer restricts re-entry. Its number is never reused (see [`Customer::forgotten`]). Its
    /// timeline remains in history, but can no longer be found by ID.
    pub fn apply_event(&mut self, journey: &str, instance: Option<&str>, run: u32, event: &Event) {
        if !Customer::is_affected_by(event) {
            return;
        }

        if let EventKind::Assigned(assigned) = &event.what {
            self.assign(journey, assigned, event.at);
            return;
        }

        if let EventKind::Started { version, .. } = &event.what {
            self.runs.retain(|r| r.run != run || !r.belongs_to(journey, instance));
            let earlier = self.runs.iter().filter(|r| r.belongs_to(journey, instance));
            let past = RunHistory {
                ended_by: None,
                ..RunHistory::inherited_from(earlier.filter(|r| !r.is_active()))
            };

            self.runs.push(Run {
                journey: journey.to_owned(),
                instance: instance.map(str::to_owned),
                run,
                origin: None,
                version: *version,
                status: Status::Active,
                outcome: None,
                started: event.at,
                ended: None,
                past,
            });
            self.forget_older_runs(journey, instance);
            self.forget_excess_runs();
            return;
        }

        let found = self.runs.iter_mut().find(|r| r.run == run && r.belongs_to(journey, instance));
        let Some(found) = found else { return };
        found.past.record_event(event);
        match &event.what {
            EventKind::Migrated(migrated) => found.version = migrated.version,
            EventKind::Held { .. } => found.status = Status::Held,
            EventKind::Resumed { .. } => found.status = Status::Active,
            EventKind::Ended { status, outcome, .. } => {
                found.status = *status;
                found.outcome = outcome.clone();
                found.ended = Some(event.at);
                self.forget_older_runs(journey, instance);
            }
            _ => {}
        }
    }

    fn forget_older_runs(&mut self, journey: &str, instance: Option<&str>) {
        let latest =
            self.runs.iter().filter(|r| r.belongs_to(journey, instance)).map(|r| r.run).max();
        self.runs
            .retain(|r| r.is_active() || Some(r.run) == latest || !r.belongs_to(journey, instance));
    }

    /// Drops the earliest-ended runs until the record is within its limit. Ties go by position in
    /// the record, which is the same on every replica. Broadcasts never displace other runs: their
    /// ended runs go first, and their active ones do not count.
    pub(crate) fn forget_excess_runs(&mut self) {
        let is_broadcast =
            |r: &Run| crate::customers::broadcast::broadcast_of_journey(&r.journey).is_some();
        let counts = |r: &&Run| !(r.is_active() && is_broadcast(r));
        while self.runs.iter().filter(counts).count() > limits::MAX_RUNS_PER_CUSTOMER {
            let Some((first, _)) = self
                .runs
                .iter()
                .enumerate()
                .filter(|(_, r)| !r.is_active())
                .min_by_key(|(place, r)| (!is_broadcast(r), r.ended, *place))
            else {
                return;
            };
            let run = self.runs.remove(first);
            self.forgotten = self.forgotten.max(run.run);
        }
    }
}

impl Run {
    pub(crate) fn belongs_to(&self, journey: &str, instance: Option<&str>) -> bool {
        self.journey == journey && self.instance.as_deref() == instance
    }
}
