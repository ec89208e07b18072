//! Counts the members that a definition would have, without storing anything.

use super::definitions::{UnseenNames, parse};
use super::membership::{catalog_if_current, member_to_proto, refreshed_if_stale};
use super::{AudiencesService, audience_index};
use crate::customers::texts;
use crate::executions::{read_error_status, run_blocking_read};
use crate::limits;
use crate::walk::{CustomerWalk, fraction_complete};
use sojourn_engine::audience::{fill_from_history, with_current_memberships};
use sojourn_engine::catalog::CatalogState;
use sojourn_engine::clock;
use sojourn_engine::owner::Shard;
use sojourn_engine::shard::queries::read;
use sojourn_engine::shard::queries::scan::RecordDetail;
use sojourn_journey::customers::audience::{
    Audience, Audiences, MembershipVerdict, QuietChange, QuietChangeTiming,
};
use sojourn_journey::data::reading::ParsingRules;
use sojourn_journey::data::signal::Identifier;
use sojourn_journey::data::time::Time;
use sojourn_journey::executions::decide::{Moment, is_ended_by_audience_edit};
use sojourn_node_runtime::errors;
use sojourn_node_runtime::fields::validate_workspace;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::forward::to_owner::ReadFreshness;
use sojourn_proto::{rpc, v1};
use std::ops::ControlFlow;
use std::sync::Arc;
use tonic::Status;

/// A workspace's audiences before and after saving a definition.
struct DefinitionComparison {
    workspace: String,
    audience: Arc<Audience>,
    before: Arc<Audiences>,
    after: Audiences,
    now: Time,
    /// The cluster's feature level.
    level: u32,
    catalog: Option<Arc<CatalogState>>,
}

/// The preview of a range of customers.
struct ChunkPreview {
    counts: v1::PreviewAudienceResponse,
    /// The hashes and keys of its first members.
    first_members: Vec<(u64, Identifier)>,
}

pub(super) async fn preview(
    service: &AudiencesService,
    call: CallContext,
    request: v1::PreviewAudienceRequest,
) -> Result<v1::PreviewAudienceResponse, Status> {
    let api = &*service.api;
    let space = validate_workspace(&request.workspace)?;
    if request.samples > limits::MAX_AUDIENCE_SAMPLES {
        let why = format!("expected at most {}", limits::MAX_AUDIENCE_SAMPLES);
        return Err(errors::invalid_field("samples", why));
    }

    let invalid = |problems| v1::PreviewAudienceResponse { problems, ..Default::default() };
    let audience = match parse(api, &request.text).await? {
        Ok(audience) => audience,
        Err(problems) => return Ok(invalid(problems)),
    };
    let before = audience_index(&api.catalog.newest_view(), space);
    if let Err(message) = before.check_capacity(&audience) {
        return Ok(invalid(vec![v1::Problem { message, ..Default::default() }]));
    }

    let mut page =
        v1::PreviewAudienceResponse { name: audience.name.clone(), ..Default::default() };
    if request.page_token.is_empty() {
        let unseen = UnseenNames::find(api, space, &audience).await;
        page.problems = unseen.warnings(&request.text);
        page.unseen_types = unseen.types;
    }

    let now = clock::wall();
    let subscriptions = api.catalog.newest_view().live_catalog.subscription_source_for(space);
    let comparison = Arc::new(DefinitionComparison {
        workspace: space.to_owned(),
        after: before.with_audience(audience.clone(), now).with_subscription_source(subscriptions),
        audience,
        before,
        now,
        level: api.catalog.state().cluster.level,
        catalog: catalog_if_current(api),
    });

    let subject = format!("{space} {}", request.text);
    let start = CustomerWalk::new(&call, &subject, &request.page_token)?;
    let first = api.shards.shard_of(start.from);
    let count = api.shards.count();
    for number in call.shards(first, count) {
        let walk = start.in_shard(number, count);
        if number > first && walk.is_out_of_time() {
            page.next_page_token = walk.token();
            break;
        }

        let samples = request.samples.saturating_sub(page.samples.len() as u32);
        let request =
            v1::PreviewAudienceRequest { samples, page_token: walk.token(), ..request.clone() };
        let here = |shard: Arc<Shard>, _: ReadFreshness| {
            let comparison = comparison.clone();
            run_blocking_read(move || comparison.preview_shard(&shard, walk, samples as usize))
        };
        let call = call.for_shard(number);
        let method = rpc::audiences::Preview;
        let part = api.owners.read(&call, number, &request, None, here, method);
        merge_page(&mut page, part.await?)?;
        if !page.next_page_token.is_empty() {
            break;
        }
    }

    page.progress = fraction_complete(&page.next_page_token);
    Ok(page)
}

fn merge_page(
    page: &mut v1::PreviewAudienceResponse,
    part: v1::PreviewAudienceResponse,
) -> Result<(), Status> {
    // An owner that has a newer catalog can reject the definition, and has then counted nothing.
    if let Some(problem) = part.problems.into_iter().find(|problem| !problem.warning) {
        return Err(errors::invalid_field("text", problem.message));
    }
    page.customers += part.customers;
    page.members += part.members;
    page.unknown += part.unknown;
    page.errors += part.errors;
    page.unreadable += part.unreadable;
    if page.unreadable_in.is_empty() {
        page.unreadable_in = part.unreadable_in;
    }
    page.added += part.added;
    page.removed += part.removed;
    page.exits += part.exits;
    if page.error.is_empty() {
        page.error = part.error;
    }
    page.samples.extend(part.samples);
    page.next_page_token = part.next_page_token;
    Ok(())
}

impl DefinitionComparison {
    fn preview_shard(
        &self,
        shard: &Shard,
        walk: CustomerWalk,
        samples: usize,
    ) -> Result<v1::PreviewAudienceResponse, Status> {
        let (chunks, token) =
            walk.read_in_parallel(shard, |chunk| self.preview_chunk(shard, chunk, samples))?;
        let mut page = v1::PreviewAudienceResponse::default();
        let mut members = Vec::new();
        for chunk in chunks {
            merge_page(&mut page, chunk.counts)?;
            members.extend(chunk.first_members);
        }

        // The scan may have skipped the attributes that hold the name and consent.
        for (hash, key) in members.into_iter().take(samples) {
            let (bucket, _) =
                read::bucket(shard, hash).map_err(|error| read_error_status(&error))?;
            let whole = texts::customers_in_bucket(&bucket, &self.workspace)
                .find(|whole| whole.customer.key == key);
            page.samples.extend(whole.map(|whole| {
                member_to_proto(self.catalog.as_deref(), &self.workspace, &whole.customer)
            }));
        }

        page.next_page_token = token;
        Ok(page)
    }

    /// Also returns the token at which to continue, if the time ran out.
    fn preview_chunk(
        &self,
        shard: &Shard,
        walk: CustomerWalk,
        samples: usize,
    ) -> Result<(ChunkPreview, String), Status> {
        let mut first_members = Vec::new();
        let key = self.audience.key();
        let now = self.now;
        let is_saved = self.before.by_key(key).is_some();
        let mut page = v1::PreviewAudienceResponse::default();
        let view = shard.context.view();
        let moment = Moment { level: self.level, ..Moment::now(now) };
        let has_listeners = self.before.by_key(key).is_some_and(|saved| saved.has_listeners);
        let may_end_runs = has_listeners && view.rules == ParsingRules::Current;
        let reads_history = !self.audience.measures().is_empty();
        let reads_topic_subscriptions = !self.audience.when.topics().is_empty();
        let detail = if is_saved || reads_topic_subscriptions {
            RecordDetail::Whole
        } else {
            RecordDetail::Verdict(&self.audience)
        };

        let token = walk.visit(shard, &self.workspace, detail, |hash, record| {
            let was_member = is_saved && {
                let before = refreshed_if_stale(shard, &self.before, hash, &record, now)?;
                before.audiences.is_member(key, now)
            };

            let fill = reads_history.then(|| {
                let fill = self.after.start_backfill_for(&self.audience, &record.customer);
                fill_from_history(&shard.context, fill, hash, &record)
            });
            let running = (may_end_runs && !record.executions.is_empty()).then(|| record.clone());
            // Unless the customer is shared, adding the tallies does not copy it.
            let mut customer = record.customer;
            if reads_topic_subscriptions {
                self.after.refresh_subscriptions(Arc::make_mut(&mut customer));
            }
            if let Some(fill) = fill.transpose()? {
                self.after.apply_backfill(Arc::make_mut(&mut customer), fill, now);
            }

            let verdict = self.audience.verdict(&customer, now);
            let is_member = verdict == MembershipVerdict::Member;
            page.customers += 1;
            page.members += u64::from(is_member);
            page.added += u64::from(is_member && !was_member);
            page.removed += u64::from(was_member && !is_member);

            if is_member != was_member
                && let Some(record) = running
            {
                let customer =
                    with_current_memberships(&shard.context, &self.after, hash, &record, now)?;
                let mut change =
                    QuietChange::new(key, is_member, now, QuietChangeTiming::Redefined);
                change.exempt_runs_if_change_reverted(&record.customer);
                let ended = record.executions.iter().filter(|run| {
                    view.version_of(&self.workspace, run).is_some_and(|version| {
                        is_ended_by_audience_edit(&change, version, run, &customer, moment)
                    })
                });
                page.exits += ended.count() as u64;
            }

            match verdict {
                MembershipVerdict::Member if first_members.len() < samples => {
                    first_members.push((hash, customer.key.clone()));
                }
                MembershipVerdict::Member | MembershipVerdict::NotMember => {}
                MembershipVerdict::Unknown(_) => {
                    page.unknown += 1;
                    if let Some(measure) = self.audience.failed_measure(&customer, now) {
                        page.unreadable += 1;
                        measure.clone_into(&mut page.unreadable_in);
                    }
                }
                MembershipVerdict::Error(error) => {
                    page.errors += 1;
                    page.error = error;
                }
            }
            Ok(ControlFlow::Continue(()))
        })?;

        Ok((ChunkPreview { counts: page, first_members }, token))
    }
}
