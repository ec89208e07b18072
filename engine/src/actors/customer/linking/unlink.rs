//! Decides the steps of an unlink. Each signal stays with the record that received it, so both
//! resulting customers recount their signals from history.

use super::{Linker, Response};
use crate::actors::customer::past::read_error_reply;
use crate::actors::customer::results::ResultCounter;
use crate::catalog::WorkspaceView;
use crate::convert::linking::{link_to_proto, merge_from_proto, merge_to_proto};
use crate::convert::value::identifier_from_proto;
use crate::convert::{Unreadable, require_field};
use crate::past::PastSignalScan;
use crate::request::Reply;
use crate::request::linking::Answer;
use crate::shard::replica::customer::pack_for_merge;
use crate::shard::replica::link_record::RecordState;
use sojourn_journey::customers::activity::{Activity, OccurrenceRange};
use sojourn_journey::customers::customer::Customer;
use sojourn_proto::stored::{self, link_step};
use std::sync::Arc;

impl Linker<'_> {
    pub(super) async fn unlink(
        &mut self,
        request: &stored::UnlinkIdentifier,
    ) -> Result<Response, Reply> {
        let identifier = identifier_from_proto(
            require_field(request.identifier.clone(), "an identifier").map_err(Reply::internal)?,
        );
        if self.state.answer_if_frozen_or_merged().is_some()
            || !self.record.customer.owns(&identifier)
        {
            return Ok(Answer::No.into());
        }

        let links = match (*self.record.customer).clone().unlink(&identifier) {
            Ok(links) => links,
            Err(reason) => return Ok(Answer::Refused(reason).into()),
        };
        let revision = require_field(links.first(), "the link of an identifier")
            .map_err(Reply::internal)?
            .revision;
        let merge = Some(merge_to_proto(&identifier, revision));
        let stored_links = links.iter().map(link_to_proto).collect();
        let members = self.record.clone().split_off_members(&links);
        let mut detached =
            Customer::from_unlinked(identifier, links, self.record.customer.consent_attributes());
        detached.inherit_missing_answer(&self.record.customer);
        detached.members = members;

        let mut leaving = PastSignalScan::for_types(&detached);
        leaving.include_remote_record(detached.key.clone());
        leaving
            .read_other_records(&self.state.context, &self.state.customer_key.workspace)
            .await
            .map_err(read_error_reply)?;

        // A first or last signal time outside the range of the unlinked records' signals must
        // belong to the remaining customer. Keep it, since `retention.ended` may have deleted the
        // signal itself.
        let mut staying = Activity::default();
        for (kind, theirs) in &leaving.collector.0.signals {
            let known = self.record.customer.activity.signals.get(kind).into_iter();
            for time in known.flat_map(|seen| [seen.first, seen.last]) {
                if !(theirs.first..=theirs.last).contains(&time) {
                    staying.record(kind, OccurrenceRange::at(time));
                }
            }
        }

        let types = Vec::from_iter(leaving.collector.0.signals.into_keys());
        let step = stored::Unlink {
            types: types.clone(),
            links: stored_links,
            by: request.by.clone(),
            detach: Some(stored::Detach {
                merge,
                packed: pack_for_merge(
                    Arc::new(detached),
                    Vec::new(),
                    self.state.next_decision_time(),
                ),
                command_id: request.command_id.clone(),
            }),
        };

        let mut response = self.draft_step(link_step::Step::Unlink(step), "");
        if let Ok(Response::Decision(draft)) = &mut response {
            draft.changes.add_activity(&staying);
        }
        self.recount_signals(response.map_err(Reply::internal)?, Some(&types)).await
    }

    pub(super) async fn detach(&mut self, detach: &stored::Detach) -> Result<Response, Reply> {
        let (_, merge) = merge_from_proto(detach.merge.clone()).map_err(Reply::internal)?;
        match self.record.linking.state {
            RecordState::Pointer { revision, .. } if revision == merge => {
                let step = link_step::Step::Detach(detach.clone());
                let response = self.draft_step(step, &detach.command_id);
                self.recount_signals(response.map_err(Reply::internal)?, None).await
            }
            // The merge has not finished here yet, or this owner is out of date.
            _ if self.record.linking.revision <= merge => Ok(Answer::Busy.into()),
            _ => Ok(Answer::No.into()),
        }
    }

    pub(super) fn confirm_detach(&self, merge: &stored::MergeId) -> Result<Response, Unreadable> {
        let mut owed = self.record.linking.detaches.iter();
        if !owed.any(|detach| detach.merge.as_ref() == Some(merge)) {
            return Ok(Answer::No.into());
        }
        let step = link_step::Step::Detached(merge.clone());
        self.draft_step(step, "")
    }

    /// Recounts the customer's signals of these `types` after an unlink, and adds the new activity
    /// summary, results and audience counts to the decision. `None` recounts every type, for the record that
    /// was split off.
    async fn recount_signals(
        &mut self,
        response: Response,
        types: Option<&[String]>,
    ) -> Result<Response, Reply> {
        let Response::Decision(mut draft) = response else {
            return Ok(response);
        };

        self.state.cached_activity = None;
        let context = &*self.state.context;
        let view = self.state.context.view();
        let changes = &mut draft.changes;
        let workspace = view.workspace_or_empty(&self.state.customer_key.workspace);
        let watchers = &workspace.watchers;
        let audiences = &workspace.audiences;
        let now = changes.moment.at;

        if types.is_none() {
            audiences.initialize_record(Arc::make_mut(&mut changes.customer));
        }

        let is_wanted = |kind: &String| types.is_none_or(|types| types.contains(kind));
        let mut record = self.state.record_with_trace()?;

        let reading = PastSignalScan::for_types(&changes.customer);
        let mut seen =
            self.state.past_signal_reader().read_all(reading, &record).await?.collector.0;
        seen.signals.retain(|kind, _| is_wanted(kind));
        changes.add_activity(&seen);

        if !watchers.is_current(&changes.customer.activity) {
            let reading = PastSignalScan::for_activity(watchers, &changes.customer);
            changes.add_activity(
                &self
                    .state
                    .past_signal_reader()
                    .read_all(reading, &record)
                    .await?
                    .collector
                    .activity,
            );
        }

        ResultCounter::new(self.state, workspace)
            .recount(&mut changes.customer, Vec::new())
            .await?;

        record.customer = changes.customer.clone();
        record.last_at = now;
        let fill = audiences
            .start_recount(&record.customer, now, |measure| is_wanted(&measure.signal_type));
        let fill = self.state.past_signal_reader().feed_backfill(fill, &record).await?;
        audiences.recount(Arc::make_mut(&mut changes.customer), fill);

        // The definitions may have changed during the reads.
        let newest = context.view();
        let WorkspaceView { audiences, results, .. } =
            newest.workspace_or_empty(&self.state.customer_key.workspace);
        let has_current_audiences = audiences.is_empty() || audiences.is_current(&changes.customer);
        Ok(if has_current_audiences && results.fingerprint() == workspace.results.fingerprint() {
            Response::Decision(draft)
        } else {
            Answer::Busy.into()
        })
    }
}
