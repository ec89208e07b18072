//! Reconstructs the quiet changes that earlier feature levels did not store. They take effect like
//! an edit, so that an upgrade sends nothing.

use super::{QuietChange, QuietChangeTiming};
use crate::customers::audience::{
    AudienceKey, Audiences, ChangeCause, Membership, TallyBackfill, joined_signal_type,
    left_signal_type, parse_notice_type,
};
use crate::customers::customer::Customer;
use crate::customers::plan::Catalog;
use crate::customers::turn::{MissingData, RecordBeforeTurn};
use crate::data::time::Time;
use crate::executions::execution::Execution;
use crate::language::compiled::CompiledJourney;
use crate::language::expr::{Expression, Scope};
use std::sync::Arc;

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
}

impl QuietChange {
    fn triggers_exit(
        &self,
        catalog: &dyn Catalog,
        customer: &Customer,
        run: &Execution,
        now: Time,
    ) -> bool {
        let Some(version) = catalog.version(&run.journey, run.version) else {
            return false;
        };
        let notice = self.missed_notice(&version, customer, run, now);
        let scope = Scope { signal: notice.as_ref(), customer, execution: Some(run), now };
        version.exit_rule_for_notice(&scope).is_some()
    }
}

impl Audiences {
    /// Reconstructs the quiet leaves that happened before the upgrade to feature level 10, when
    /// none were stored.
    ///
    /// A record does not show past memberships. The customer counts as a former member if the run's
    /// entry rules required membership, or if `fill` shows that they joined during the run. Returns
    /// `None` if the record has already been upgraded, or no run needed checking.
    pub(crate) fn reconstruct_pre_upgrade_leaves(
        &self,
        catalog: &dyn Catalog,
        record: RecordBeforeTurn<'_>,
        fill: Option<&TallyBackfill>,
    ) -> Result<Option<Vec<QuietChange>>, MissingData> {
        let memberships = &record.customer.audiences;
        let Some(upgrade) = self.parsing_upgrade_after(memberships.record().position) else {
            return Ok(None);
        };

        let mut found: Option<Vec<QuietChange>> = None;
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
                let leave =
                    QuietChange::new(key, false, run.started.at, QuietChangeTiming::Redefined);
                found.get_or_insert_default().extend(was_member.then_some(leave));
            }
        }

        Ok(found)
    }

    /// Adds the result of [`Audiences::reconstruct_pre_upgrade_leaves`] to a record. Call
    /// [`Audiences::catch_up`] first.
    pub(crate) fn add_reconstructed_leaves(
        &self,
        customer: &mut Customer,
        leaves: Vec<QuietChange>,
    ) {
        customer.audiences.edit().quiet_changes.extend(leaves);
        self.prune_quiet_changes(customer);
    }

    /// Makes the leaves that settled below feature level 11 count like an edit, because transitions
    /// would otherwise act on them long afterwards. A leave that a held run has yet to exit on
    /// still gives that run its outcome.
    pub(crate) fn reclassify_pre_upgrade_leaves(
        &self,
        catalog: &dyn Catalog,
        record: RecordBeforeTurn<'_>,
        customer: &mut Arc<Customer>,
        now: Time,
    ) {
        let stored = record.customer.audiences.record();
        if stored.tracks_joins {
            return;
        }

        for (index, change) in stored.quiet_changes.iter().enumerate() {
            if change.timing != QuietChangeTiming::Settled {
                continue;
            }

            let mut runs = record.executions.iter();
            let has_exit = runs.any(|run| change.triggers_exit(catalog, record.customer, run, now));
            Arc::make_mut(customer).audiences.edit().quiet_changes[index].timing = if has_exit {
                QuietChangeTiming::SettledBeforeUpgrade
            } else {
                QuietChangeTiming::Redefined
            };
        }
    }

    /// Adds the quiet joins from before feature level 11 to a record, if it has any.
    pub(crate) fn reconstruct_pre_upgrade_joins(&self, customer: &mut Arc<Customer>) {
        if !self.untracked_quiet_joins(customer).is_empty() {
            self.start_tracking_quiet_joins(Arc::make_mut(customer));
        }
    }

    /// Marks a record as listing its quiet joins, and adds those that it lacks.
    pub(super) fn start_tracking_quiet_joins(&self, customer: &mut Customer) {
        let joins = self.untracked_quiet_joins(customer);
        let record = customer.audiences.edit();
        record.quiet_changes.extend(joins);
        record.tracks_joins = true;
    }

    /// The quiet joins during a run in progress that only the memberships themselves show.
    fn untracked_quiet_joins(&self, customer: &Customer) -> Vec<QuietChange> {
        let record = customer.audiences.record();
        if record.tracks_joins {
            return Vec::new();
        }

        let was_quiet = |entry: &&Membership| match entry.cause {
            ChangeCause::Live | ChangeCause::Unheard | ChangeCause::Refused => false,
            ChangeCause::Definition
            | ChangeCause::Past
            | ChangeCause::Merge
            | ChangeCause::Late => {
                entry.member && self.by_key(entry.key).is_some_and(|saved| saved.has_listeners)
            }
        };
        record
            .entries
            .iter()
            .filter(was_quiet)
            .map(|entry| {
                QuietChange::new(entry.key, true, entry.since, QuietChangeTiming::Redefined)
            })
            .filter(|join| join.affected_runs(customer).any(|run| run.started < join.at))
            .collect()
    }
}
