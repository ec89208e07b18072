//! Predicts what an enrolment or a broadcast would do for each member on one shard, by starting
//! their execution in memory and taking its messages through the gate.

use super::counts::add_exclusion_count;
use super::reach::recipients;
use crate::index::candidates::ranges_of_members;
use crate::limits;
use crate::lists::review::{DeliveryPrediction, INCIDENT_CODE, predicted_incident};
use sojourn_email::template::Library;
use sojourn_engine::actions::gate::{Forecast, Refusal};
use sojourn_engine::batch::recipients::{RecipientVerdict, Recipients};
use sojourn_engine::batch::{members, once};
use sojourn_engine::catalog::broadcasts::{is_past_end_time, schedule, send_deadline};
use sojourn_engine::clock;
use sojourn_engine::convert::signal::signal_from_stored;
use sojourn_engine::owner::Shard;
use sojourn_engine::past::with_backfilled_activity;
use sojourn_engine::shard::queries::read::ReadError;
use sojourn_engine::shard::queries::scan::HashRanges;
use sojourn_engine::shard::replica::customer::CustomerState;
use sojourn_journey::customers::broadcast::{Exclusion, Schedule};
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::customers::plan::{Catalog, Enrolment, EnrolmentObstacle, PlanPart};
use sojourn_journey::data::reading;
use sojourn_journey::executions::decide::Moment;
use sojourn_journey::executions::enter::{self, ExecutionStart};
use sojourn_journey::executions::event::Event;
use sojourn_journey::executions::execution::Execution;
use sojourn_journey::language::compiled::CompiledJourney;
use sojourn_journey::language::template::language;
use sojourn_journey::limits::MAX_ACTIVE_EXECUTIONS;
use sojourn_node_runtime::context::ApiContext;
use sojourn_proto::stored::{BatchAnswer, CatalogBroadcast, CountMembers};
use sojourn_proto::v1::BroadcastContent;
use sojourn_proto::v1::batch_operation::Enrol;
use std::collections::BTreeMap;
use std::sync::Arc;
use tokio::time::Instant;

/// Whether a shard's answer should take in another page of customers.
pub(super) fn should_continue(wanted: &CountMembers, answer: &BatchAnswer, until: Instant) -> bool {
    answer.next.is_some()
        && !wanted.sample
        && answer.addresses.len() < limits::MAX_ADDRESSES_PER_REVIEW_PAGE
        && Instant::now() < until
}

/// Whether other customers can keep a member from getting the email, by having the same address.
fn compares_addresses(wanted: &CountMembers) -> bool {
    !wanted.only_total && wanted.broadcast.iter().any(once::is_once_per_address)
}

/// The parts of a shard, from a hash on, whose customers can affect a review. This blocks.
pub(super) fn ranges_to_review(shard: &Shard, wanted: &CountMembers, from: u64) -> HashRanges {
    let view = shard.view();
    let space = view.workspace_or_empty(&wanted.workspace);
    let Some(names) = recipients(wanted).deciding_audiences(space, compares_addresses(wanted))
    else {
        return HashRanges::all();
    };
    ranges_of_members(shard, &wanted.workspace, &space.audiences, &names, from)
}

/// Adds the members in `ranges` from `answer.next` on to the answer, until it is full or the time
/// is up. This blocks.
pub(super) fn review_members(
    api: &ApiContext,
    shard: &Shard,
    wanted: &CountMembers,
    ranges: &HashRanges,
    mut answer: BatchAnswer,
    until: Instant,
) -> Result<BatchAnswer, String> {
    let broadcast = wanted
        .broadcast
        .as_ref()
        .map(|record| BroadcastReview::new(api, shard, record))
        .transpose()?;
    let list = shard.context.state.lock().batches.get(wanted.batch).cloned();
    let compares_addresses = compares_addresses(wanted);
    answer.consent.get_or_insert_default();

    while let Some(from) = answer.next {
        let review = |hash: u64,
                      record: &CustomerState,
                      choice: RecipientVerdict|
         -> Result<(), ReadError> {
            if compares_addresses
                && choice.bars_address
                && let Some(address) = once::address_hash(&record.customer)
            {
                answer.addresses.push(address | once::BARRED_ADDRESS_FLAGS);
                answer.records.extend(list.as_ref().map(|_| hash));
            }

            if !choice.is_listed || list.as_ref().is_some_and(|list| !list.has_record(hash)) {
                return Ok(());
            }
            answer.total += 1;
            if wanted.only_total {
                return Ok(());
            }

            let member = Forecast {
                context: &api.actions,
                shard: &shard.context,
                workspace: &wanted.workspace,
                record: Some(record),
                customer: &record.customer,
                at: clock::wall(),
                deadline: None,
                topic_changes: None,
                templates: broadcast.as_ref().map(|broadcast| &broadcast.templates),
            };
            if let Some(broadcast) = &broadcast {
                let flags = if broadcast.review(&member, &mut answer)? {
                    count_recipient(&member, &broadcast.journey, &mut answer)
                } else {
                    1
                };
                if let Some(address) = once::address_hash(&record.customer) {
                    answer.addresses.push(address | flags);
                    answer.records.extend(list.as_ref().map(|_| hash));
                }
            } else if let Some(enrol) = &wanted.enrol {
                let customer = &*with_backfilled_activity(
                    &shard.context,
                    hash,
                    record,
                    record.customer.clone(),
                )?;
                review_enrolment(enrol, &Forecast { customer, ..member }, &mut answer)?;
            }
            Ok(())
        };

        // With no time left, this reads one page.
        let audience = (wanted.workspace.as_str(), recipients(wanted));
        answer.next = members::visit_customers(
            &shard.context,
            audience,
            ranges,
            from,
            Instant::now(),
            review,
        )?;
        if !should_continue(wanted, &answer, until) {
            break;
        }
    }
    Ok(answer)
}

/// Counts a member who would get a message by their consent, and returns the flags for their
/// address.
fn count_recipient(
    member: &Forecast<'_>,
    journey: &CompiledJourney,
    answer: &mut BatchAnswer,
) -> u64 {
    let Some(counts) = &mut answer.consent else { return 0 };
    if member.has_consented_to(journey) {
        counts.subscribed += 1;
        0
    } else {
        counts.never_asked += 1;
        once::NEVER_ASKED_FLAGS
    }
}

/// The first events of a member's new execution.
fn predict_entry_events(
    member: &Forecast<'_>,
    enrolment: Enrolment<'_>,
    journey: &CompiledJourney,
    start: ExecutionStart,
) -> Result<Vec<Event>, ReadError> {
    let due = member.deadline.map(|_| member.at);
    let signal =
        signal_from_stored(members::entry_signal(0, enrolment, &member.customer.key, due))?;
    Ok(enter::start(journey, start, member.customer, &signal, Moment::now(member.at)))
}

fn review_enrolment(
    enrol: &Enrol,
    member: &Forecast<'_>,
    answer: &mut BatchAnswer,
) -> Result<(), ReadError> {
    let data = members::shared_data(enrol);
    let enrolment = Enrolment {
        audience: &enrol.audience,
        journey: &enrol.journey,
        again: enrol.again,
        data: &data,
    };
    let view = member.shard.view();
    let space = view.workspace_or_empty(member.workspace);

    let planned = enrolment.plan(space, member.customer, member.at, &|_, _| false);
    if let Err(why) = planned {
        add_exclusion_count(&mut answer.excluded, why.code(), why.reason(), 1);
    } else if let Ok(PlanPart::Enter { version, instance, run, stage, .. }) = planned
        && let Some(journey) = Catalog::version(space, &enrol.journey, version)
    {
        let start = ExecutionStart { version, instance, run, stage };
        let events = predict_entry_events(member, enrolment, &journey, start)?;
        let messages = member.predict_messages(&journey, Execution::replay(&events).as_ref())?;

        let delivery = DeliveryPrediction::of_messages(messages);
        if delivery.is_contacted() {
            count_recipient(member, &journey, answer);
        }

        let mut note =
            |code: &str, reason: &str| add_exclusion_count(&mut answer.notes, code, reason, 1);
        match (delivery, predicted_incident(&events)) {
            (DeliveryPrediction::Refused(why), _) => {
                note(why.code, &format!("not contacted ({})", why.reason))
            }
            (_, Some(incident)) => note(INCIDENT_CODE, &incident),
            (DeliveryPrediction::RecipientUnknown(why), None) => note(why.code, &why.reason),
            (DeliveryPrediction::Contacted | DeliveryPrediction::NoMessages, None) => {}
        }
    }
    Ok(())
}

/// A broadcast under review.
struct BroadcastReview<'a> {
    record: &'a CatalogBroadcast,
    content: BroadcastContent,
    schedule: Schedule,
    journey: Arc<CompiledJourney>,
    templates: Library,
    /// Whether its template has language variants.
    is_translated: bool,
}

impl<'a> BroadcastReview<'a> {
    fn new(api: &ApiContext, shard: &Shard, record: &'a CatalogBroadcast) -> Result<Self, String> {
        let content = record.content.clone().unwrap_or_default();
        let templates = api.actions.templates(&record.workspace).with_broadcast_email(record);
        let is_translated = templates.with_variants(&content.template).count() > 1;
        Ok(BroadcastReview {
            record,
            content,
            schedule: schedule(record),
            journey: shard.view().compile_broadcast(&api.catalog.state(), record)?,
            templates,
            is_translated,
        })
    }

    /// Counts a member, and returns whether they would get the email.
    fn review(&self, member: &Forecast<'_>, answer: &mut BatchAnswer) -> Result<bool, ReadError> {
        let customer = member.customer;
        let due = self.schedule.due(member.customer);
        let at = due.max(member.at);
        let active = customer.runs.iter().filter(|run| run.is_active());

        let left_out = Recipients::for_broadcast(self.record).exclusion(customer, member.at);
        let left_out = left_out.or_else(|| self.schedule.exclusion(customer, member.at));
        let prediction = if let Some(why) = left_out {
            Err(why.into())
        } else if active.count() >= MAX_ACTIVE_EXECUTIONS {
            let why = EnrolmentObstacle::TooManyExecutions;
            Err(Refusal::new(why.code(), why.reason()))
        } else {
            let deadline = Some(send_deadline(self.record, due));
            // Skip the stage that waits for the local time.
            let stage = usize::from(self.content.local);
            let start = ExecutionStart { version: 1, instance: None, run: 1, stage };
            let member = Forecast { at, deadline, ..*member };
            let data = BTreeMap::new();
            let enrolment = Enrolment {
                audience: &self.content.audience,
                journey: &self.journey.name,
                again: false,
                data: &data,
            };
            let started =
                Execution::replay(&predict_entry_events(&member, enrolment, &self.journey, start)?);
            let email = member.predict_messages(&self.journey, started.as_ref())?.pop();
            email.unwrap_or_else(|| Err(Exclusion::NoAddress.into()))
        };

        let prediction = prediction.and_then(|leaves| {
            if is_past_end_time(self.record, leaves) {
                Err(Refusal::new("end_time", "the email would be due after the end time"))
            } else {
                Ok(leaves)
            }
        });

        match &prediction {
            Ok(leaves) => self.add_delivery_notes(customer, *leaves > at, answer),
            Err(why) => add_exclusion_count(&mut answer.excluded, why.code, &why.reason, 1),
        }
        Ok(prediction.is_ok())
    }

    /// Notes why a recipient's email may not arrive at the time or in the language that the sender
    /// expects.
    fn add_delivery_notes(&self, customer: &Customer, is_delayed: bool, answer: &mut BatchAnswer) {
        let mut note = |code, reason| add_exclusion_count(&mut answer.notes, code, reason, 1);
        if is_delayed {
            note("delayed", "delayed by quiet hours or a frequency cap");
        }
        match (reading::zone_attribute(customer), reading::customer_zone(customer)) {
            (Some(_), None) => note("unusable_zone", "unusable time zone, so the default applies"),
            (None, _) if self.content.local => {
                note("no_zone", "no time zone, so the workspace's applies")
            }
            _ => {}
        }
        let mut named =
            language::LANGUAGE_ATTRIBUTES.iter().filter_map(|name| customer.attributes.get(*name));
        if self.is_translated
            && language::customer_language(customer).is_none()
            && named.any(|attribute| !attribute.value.to_text().trim().is_empty())
        {
            note("unusable_language", "language is not a code such as de, so the default applies");
        }
    }
}
