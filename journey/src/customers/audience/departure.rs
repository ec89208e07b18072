//! Applies `exit: leaves` rules when a customer leaves an audience without journeys being notified,
//! for example because of an import or a new definition. Such a *departure* can end runs, but never
//! starts one.

use super::notice::notice_signal;
use super::{
    AudienceKey, Audiences, ChangeCause, Membership, SavedAudience, TallyBackfill,
    joined_signal_type, left_signal_type, parse_notice_type,
};
use crate::customers::broadcast;
use crate::customers::customer::Customer;
use crate::customers::plan::Catalog;
use crate::customers::turn::{ExecutionKey, MissingData, RecordBeforeTurn};
use crate::data::reading::ParsingRules;
use crate::data::time::Time;
use crate::executions::execution::Execution;
use crate::language::compiled::{CompiledJourney, Exit};
use crate::language::expr::{Expression, Scope};
use std::sync::Arc;

/// Records that a customer left an audience without a notice. It is kept until they rejoin, or the
/// runs that were active then have ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Departure {
    /// The audience that the customer left.
    pub key: AudienceKey,
    /// When the customer left. Runs that started later are not affected.
    pub at: Time,
    pub kind: DepartureKind,
}

/// When a [`Departure`] takes effect.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DepartureKind {
    /// The customer's data has changed, and the audience's `settle` period has not passed yet.
    Settling,
    /// The `settle` period has passed. A run exits as soon as it is not held.
    Settled,
    /// The audience's definition has changed. A run exits only when it would next move or act,
    /// which leaves time to undo a mistaken edit.
    Redefined,
}

impl CompiledJourney {
    /// Whether only members of an audience can enter, and leaving it always ends a run.
    fn requires_membership(&self, audience: &str) -> bool {
        let test = format!("in_audience('{audience}')");
        let implies_member = |condition: &Expression| {
            let source = condition.source.replace('"', "'");
            let ends = [source.split("&&").next(), source.rsplit("&&").next()];
            !source.contains(['|', '?']) && ends.iter().flatten().any(|end| end.trim() == test)
        };
        !self.entry.is_empty()
            && self.entry.iter().all(|rule| {
                rule.on == [joined_signal_type(audience)]
                    || rule.when.as_ref().is_some_and(implies_member)
            })
            && self.exit.iter().any(|exit| {
                exit.when.is_none()
                    && exit.where_.is_none()
                    && exit.on.contains(&left_signal_type(audience))
            })
    }

    /// The exit rule that an execution would take if its customer left an audience now.
    fn exit_on_leaving(
        &self,
        key: AudienceKey,
        customer: &Customer,
        execution: &Execution,
        now: Time,
    ) -> Option<&Exit> {
        self.exit.iter().find(|exit| {
            let found = exit
                .on
                .iter()
                .filter_map(|kind| parse_notice_type(kind))
                .find(|(audience, joined)| !joined && AudienceKey::from_name(audience) == key);
            found.is_some_and(|(audience, _)| {
                exit.holds_for_non_member(self, audience, customer, execution, now)
            })
        })
    }
}

impl Exit {
    /// Whether this exit rule's `where` and `when` would hold if the customer left `audience` now.
    pub(crate) fn holds_for_non_member(
        &self,
        version: &CompiledJourney,
        audience: &str,
        customer: &Customer,
        execution: &Execution,
        now: Time,
    ) -> bool {
        let notice =
            notice_signal(audience, &Membership::non_member(AudienceKey::from_name(audience), now));
        let scope = Scope { signal: Some(&notice), customer, execution: Some(execution), now };
        self.where_
            .iter()
            .chain(&self.when)
            .all(|condition| condition.holds(&version.base, &scope) == Ok(true))
    }
}

impl Departure {
    /// Whether the departure applies to a run that began at `started`. Broadcasts need no exit,
    /// because membership is checked just before their only email is sent.
    fn affects(&self, journey: &str, started: Time) -> bool {
        started <= self.at && broadcast::broadcast_of_journey(journey).is_none()
    }

    /// The exit rule that ends an execution because of this departure.
    pub fn exit_rule<'c>(
        &self,
        version: &'c CompiledJourney,
        customer: &Customer,
        execution: &Execution,
        now: Time,
    ) -> Option<&'c Exit> {
        let applies = !execution.is_ended()
            && self.affects(&execution.journey, execution.started.at)
            && !customer.audiences.is_member(self.key, now);
        applies.then(|| version.exit_on_leaving(self.key, customer, execution, now))?
    }
}

impl SavedAudience {
    /// The departure to record if journeys knew the customer as a member (`was_announced`), and
    /// will not be told that they have left.
    pub(super) fn departure(&self, was_announced: bool, entry: &Membership) -> Option<Departure> {
        let is_stored =
            self.has_listeners && self.audience.base.newest_rules() == ParsingRules::Current;
        (is_stored && was_announced && !entry.announced).then_some(Departure {
            key: entry.key,
            at: entry.since,
            kind: match entry.cause {
                ChangeCause::Definition => DepartureKind::Redefined,
                _ => DepartureKind::Settling,
            },
        })
    }
}

impl Audiences {
    /// Reconstructs the departures that happened before the upgrade to feature level 10, when none
    /// were stored.
    ///
    /// A record does not show past memberships. The customer counts as a former member if the run's
    /// entry rules required membership, or if `fill` shows that they joined during the run. Returns
    /// `None` if the record has already been upgraded, or no run needed checking.
    pub(crate) fn reconstruct_pre_upgrade_departures(
        &self,
        catalog: &dyn Catalog,
        record: RecordBeforeTurn<'_>,
        fill: Option<&TallyBackfill>,
    ) -> Result<Option<Vec<Departure>>, MissingData> {
        let memberships = &record.customer.audiences;
        let Some(upgrade) = self.parsing_upgrade_after(memberships.record().position) else {
            return Ok(None);
        };

        let mut found: Option<Vec<Departure>> = None;
        let runs =
            record.executions.iter().filter(|run| !run.is_ended() && run.started.at < upgrade);
        for (run, version) in
            runs.filter_map(|run| Some((run, catalog.version(&run.journey, run.version)?)))
        {
            for kind in version.exit.iter().flat_map(|exit| &exit.on) {
                let Some((audience, false)) = parse_notice_type(kind) else {
                    continue;
                };
                let key = AudienceKey::from_name(audience);
                if self.by_key(key).is_none()
                    || memberships.get(key).is_some_and(|entry| entry.announced)
                    || run.waiting.iter().any(|signal| signal.kind == *kind)
                {
                    continue;
                }

                let notices = &fill.ok_or(MissingData::Fill)?.notices;
                let [came, went] = [&joined_signal_type(audience), kind]
                    .map(|kind| notices.get(kind).copied().flatten());
                let was_member = version.requires_membership(audience)
                    || (came >= Some(run.started.occurred) && came > went);
                found.get_or_insert_default().extend(was_member.then_some(Departure {
                    key,
                    at: run.started.at,
                    kind: DepartureKind::Redefined,
                }));
            }
        }

        Ok(found)
    }

    /// Adds the result of [`Audiences::reconstruct_pre_upgrade_departures`] to a record. Call
    /// [`Audiences::catch_up`] first.
    pub(crate) fn add_departures(&self, customer: &mut Customer, departures: Vec<Departure>) {
        customer.audiences.edit().departures.extend(departures);
        self.prune_departures(customer);
    }

    /// Drops the departures that can no longer end a run, and returns when the next `settle` period
    /// ends.
    pub(super) fn prune_departures(&self, customer: &mut Customer) -> Option<Time> {
        let mut kept = customer.audiences.record().departures.clone();
        kept.retain(|departure| {
            let mut runs = customer.runs.iter().filter(|run| run.is_active());
            self.by_key(departure.key).is_some()
                && customer.audiences.get(departure.key).is_none_or(|entry| !entry.announced)
                && runs.any(|run| departure.affects(&run.journey, run.started))
        });
        let due = kept.iter().filter_map(|d| self.settles_at(d, customer)).min();
        customer.audiences.edit().departures = kept;
        due
    }

    fn settles_at(&self, departure: &Departure, customer: &Customer) -> Option<Time> {
        let settle = self.by_key(departure.key)?.audience.settle;
        let is_back = customer.audiences.get(departure.key).is_some_and(|entry| entry.member);
        (departure.kind == DepartureKind::Settling && !is_back).then(|| departure.at.plus(settle))
    }

    /// Marks departures as settled once their `settle` period has passed, and returns the
    /// executions that must now exit.
    pub(crate) fn settle_departures(
        &self,
        catalog: &dyn Catalog,
        customer: &mut Customer,
        executions: &[Arc<Execution>],
        now: Time,
    ) -> Vec<ExecutionKey> {
        let before = customer.audiences.clone();
        let mut leaving = Vec::new();
        let mut kept = before.record().departures.clone();

        kept.retain_mut(|departure| {
            if self.settles_at(departure, customer).is_none_or(|due| due > now) {
                return true;
            }

            departure.kind = DepartureKind::Settled;
            let exits = |e: &&Arc<Execution>| {
                let version = catalog.version(&e.journey, e.version);
                version.is_some_and(|v| departure.exit_rule(&v, customer, e, now).is_some())
            };
            let known = leaving.len();
            leaving.extend(executions.iter().filter(exits).map(|e| ExecutionKey::of(e)));
            leaving.len() > known
        });

        if kept != before.record().departures {
            customer.audiences.edit().departures = kept;
            self.finish_update(customer, &before, now);
        }

        leaving.sort();
        leaving.dedup();
        leaving
    }
}
