//! Works out, without changing anything, what a list's signal would do for one person.

use crate::executions::read_error_status;
use crate::lists::keys::RecordKeyResult;
use crate::lists::record::RowTargetRecord;
use crate::lists::review::{DeliveryPrediction, predicted_incident};
use crate::lists::values::{add_list_items_to_signal, overwritten_list_items, parse_json_object};
use crate::lists::{evidence, topics};
use sha2::{Digest, Sha256};
use sojourn_engine::actions::gate::Forecast;
use sojourn_engine::catalog::WorkspaceView;
use sojourn_engine::clock;
use sojourn_engine::convert::signal::validate_signal;
use sojourn_engine::erasure::old_rows::ERASED_ROW_REASON;
use sojourn_engine::history::id_hash;
use sojourn_engine::owner::Shard;
use sojourn_engine::past::with_backfilled_activity;
use sojourn_engine::request::CustomerKey;
use sojourn_engine::shard::queries::read::{self, ReadError};
use sojourn_journey::customers::contact::consent::{RESUBSCRIBED_AT, SUBSCRIBED_SIGNAL};
use sojourn_journey::customers::contact::statement::ConsentStatement;
use sojourn_journey::customers::contact::unconfirmed::ENROLMENT_SOURCE;
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::customers::plan::{self, Catalog, Plan, PlanPart};
use sojourn_journey::data::signal::Signal;
use sojourn_journey::data::time::Time;
use sojourn_journey::data::value::Value;
use sojourn_journey::executions::decide::{ExecutionInput, Moment, decide_and_evolve};
use sojourn_journey::executions::enter::{self, ExecutionStart};
use sojourn_journey::executions::event::{Event, EventKind};
use sojourn_journey::executions::execution::Execution;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::errors;
use sojourn_proto::v1;
use sojourn_proto::v1::EnrolmentStatus::{AlreadyEnrolled, Enrolled, Rejected};
use std::collections::{BTreeMap, BTreeSet};
use tonic::{Code, Status};

pub(super) const IN_PROGRESS_REASON: &str = "already in this journey";
pub(super) const LEFT_REASON: &str = "has left this journey";
pub(super) const NOT_ADMITTED_REASON: &str = "does not meet the journey's entry conditions";
const FINISHED_REASON: &str = "has been in this journey before";

/// The parts of a request that apply to all members.
pub(super) struct EnrolmentSettings {
    pub workspace: String,
    pub journey: String,
    pub version: u32,
    pub kind: String,
    pub data: BTreeMap<String, Value>,
    pub again: bool,
    /// Whether the signal goes to the people who are in the journey, instead of enrolling any.
    pub to_enrolled: bool,
    /// When the request arrived.
    pub started: Time,
}

/// A member with their validated entry signal.
pub(super) struct Candidate {
    /// The member's position in the request.
    pub index: usize,
    pub customer: CustomerKey,
    pub sent: v1::Signal,
    pub signal: Signal,
    pub statement: Option<Box<ConsentStatement>>,
    /// The row's answer about messages in general.
    pub overall_answer: v1::ConsentState,
    pub topics: Vec<v1::ImportedTopic>,
}

pub(super) fn enrolment_result(
    status: v1::EnrolmentStatus,
    reason: impl Into<String>,
) -> v1::Enrolment {
    v1::Enrolment { status: status.into(), reason: reason.into(), ..v1::Enrolment::default() }
}

impl EnrolmentSettings {
    pub fn to_candidate(
        &self,
        index: usize,
        member: &v1::AudienceMember,
        key: RecordKeyResult,
    ) -> Result<Candidate, String> {
        let mut data = self.data.clone();
        data.extend(parse_json_object(&member.data).map_err(|why| format!("data: {why}"))?);
        let data = Value::Map(data).to_json();
        let mut sent = v1::Signal {
            id: self.signal_id(&data),
            source: ENROLMENT_SOURCE.to_owned(),
            r#type: self.kind.clone(),
            identifiers: member.identifiers.clone(),
            data: data.into(),
            attributes: member.attributes.clone(),
            unless_erased_since: Some(self.started.0),
            ..v1::Signal::default()
        };
        add_list_items_to_signal(&mut sent, &member.lists)?;
        let overall_answer = if member.subscribed {
            v1::ConsentState::Subscribed
        } else {
            topics::implied_overall_consent(&member.topics)
        };
        evidence::attach_consent_answers(&mut sent, "", overall_answer, Vec::new(), Vec::new());

        let checked = validate_signal(sent).map_err(|violations| {
            let reasons = violations.iter().map(|violation| {
                let field = violation.field.trim_start_matches("signal.");
                format!("{field}: {}", violation.description)
            });
            Vec::from_iter(reasons).join("; ")
        })?;
        Ok(Candidate {
            index,
            customer: CustomerKey::new(&self.workspace, key?),
            overall_answer,
            topics: member.topics.clone(),
            sent: checked.sent,
            signal: checked.signal,
            statement: checked.consent,
        })
    }

    /// IDs are compared per customer. This one is the same for a repeated or concurrent request,
    /// however the file was saved. Unless the ID is the only guard, a new version may
    /// admit someone whom an earlier one refused.
    fn signal_id(&self, data: &str) -> String {
        let version = if self.is_deduplicated_only_by_signal_id() { 0 } else { self.version };
        let content = format!("{}\n{version}\n{}\n{data}", self.journey, self.kind);
        let prefix = if self.to_enrolled { "list" } else { "enrol" };
        format!("{prefix}-{}", hex::encode(&Sha256::digest(content)[..12]))
    }

    /// Whether a person's executions cannot show that the request is a repetition.
    fn is_deduplicated_only_by_signal_id(&self) -> bool {
        self.again || self.to_enrolled
    }

    pub fn duplicate_request_result(&self) -> v1::Enrolment {
        let reason = if self.to_enrolled {
            "recently got the same signal"
        } else {
            "recently enrolled with the same data"
        };
        enrolment_result(AlreadyEnrolled, reason)
    }

    /// Runs on the owner of the candidate's shard.
    pub fn assess(
        &self,
        api: &ApiContext,
        shard: &Shard,
        candidate: &Candidate,
    ) -> Result<v1::Enrolment, Status> {
        let view = shard.view();
        let Some(space) = view.workspace(&self.workspace) else {
            let text = "the journey has not reached every shard yet; try again";
            return Err(errors::with_reason(Code::Unavailable, "behind", text));
        };

        let record = RowTargetRecord::read(shard, &candidate.customer)?;
        let mut result = if record.would_undo_erasure(api, &candidate.signal) {
            enrolment_result(Rejected, ERASED_ROW_REASON)
        } else {
            self.predict(api, shard, space, candidate, &record)
                .map_err(|e| read_error_status(&e))?
        };
        if result.status() != Enrolled {
            result.topics = record.predict_topic_opt_outs(api, &candidate.topics);
        }
        Ok(result)
    }

    fn predict(
        &self,
        api: &ApiContext,
        shard: &Shard,
        space: &WorkspaceView,
        candidate: &Candidate,
        record: &RowTargetRecord<'_>,
    ) -> Result<v1::Enrolment, ReadError> {
        let CustomerKey { hash, key, .. } = &candidate.customer;
        let signal = &candidate.signal;
        let now = clock::wall();
        let known = record
            .stored_state()
            .zip(record.customer.clone())
            .map(|(state, customer)| {
                with_backfilled_activity(&shard.context, *hash, state, customer)
            })
            .transpose()?;

        let stated = (signal, candidate.statement.as_deref());
        let plan = plan::plan_with_consent(space, known.as_ref(), key, stated, now);
        let obstacle = if self.to_enrolled {
            self.delivery_obstacle(&plan)
        } else {
            self.entry_obstacle(&plan)
        };
        if let Some(obstacle) = obstacle {
            return Ok(obstacle);
        }
        if self.would_lift_opt_out(api, known.as_deref(), &plan) {
            let reason =
                "has opted out, which a list cannot undo; use `sojourn customer subscribe`";
            return Ok(enrolment_result(Rejected, reason));
        }
        if self.is_deduplicated_only_by_signal_id() && known.is_some() {
            let id = id_hash(*hash, ENROLMENT_SOURCE, &candidate.sent.id);
            if read::original_decision(shard, *hash, id)?.is_some() {
                return Ok(self.duplicate_request_result());
            }
        }

        let decide = |part| predict_decision(space, record, &plan, part, signal, now);
        let decisions = Vec::from_iter(plan.parts.iter().filter_map(decide));
        if let Some(obstacle) = self.decision_obstacle(space, &decisions) {
            return Ok(obstacle);
        }

        let before = known.as_ref().map(|known| known.audiences.clone()).unwrap_or_default();
        let affected = super::knock_on::affected_journeys(space, &self.kind, &before, &plan);
        let scheduled =
            Catalog::audiences(space).newly_scheduled_entries(space, &before, &plan.customer);
        let others: BTreeSet<String> = affected
            .iter()
            .map(|journey| journey.name.clone())
            .chain(scheduled.into_iter().map(|(journey, _)| journey))
            .filter(|name| *name != self.journey)
            .collect();

        let topics = topics::predict_changes(
            api,
            &self.workspace,
            &candidate.topics,
            &plan.customer,
            record.is_new_or_unconfirmed(),
        );
        let forecast = Forecast {
            templates: None,
            context: &api.actions,
            shard: &shard.context,
            workspace: &self.workspace,
            record: record.stored_state(),
            customer: &plan.customer,
            at: now,
            deadline: None,
            topic_changes: topics.as_ref(),
        };
        let mut messages = Vec::new();
        let mut has_consented = false;
        let mut executions = Vec::from_iter(decisions.iter().map(|(_, execution)| execution));
        for journey in &affected {
            let place = executions.iter().position(|one| one.journey == journey.name);
            let execution = place.map(|place| executions.remove(place));
            messages.extend(forecast.predict_messages(journey, execution)?);
            has_consented |= forecast.has_consented_to(journey);
        }
        let delivery = DeliveryPrediction::of_messages(messages);

        Ok(v1::Enrolment {
            other_journeys: others.into_iter().collect(),
            lost_items: overwritten_list_items(known.as_deref(), signal, &plan.customer),
            topics,
            subscribed: has_consented && delivery.is_contacted(),
            ..accepted_result(delivery)
        })
    }

    /// Whether the signal states explicit consent for someone who has refused messages.
    fn would_lift_opt_out(&self, api: &ApiContext, known: Option<&Customer>, plan: &Plan) -> bool {
        if self.kind != SUBSCRIBED_SIGNAL {
            return false;
        }

        let mut newcomer = Customer::clone(&plan.customer);
        newcomer.attributes.remove(RESUBSCRIBED_AT);
        let consent =
            api.catalog.state().describe_consent(&self.workspace, known.unwrap_or(&newcomer));
        consent.state() == v1::ConsentState::OptedOut
    }

    /// The result for someone whose execution would fail, or would have no use for the signal.
    fn decision_obstacle(
        &self,
        space: &WorkspaceView,
        decisions: &[PredictedDecision],
    ) -> Option<v1::Enrolment> {
        let own = || decisions.iter().filter(|(_, execution)| execution.journey == self.journey);
        // Fixing the file after an incident would not help, because nobody is enrolled twice.
        if let Some(incident) = own().find_map(|(events, _)| predicted_incident(events)) {
            return Some(enrolment_result(Rejected, incident));
        }

        let (_, execution) = own().next().filter(|_| self.to_enrolled)?;
        let is_remembered =
            space.version(&self.journey, execution.version)?.happened.contains(&self.kind);
        let is_unmatched = |event: &Event| matches!(event.what, EventKind::Unmatched { .. });
        (!is_remembered && own().all(|(events, _)| events.iter().any(is_unmatched))).then(|| {
            let reason = format!("the signal has no effect in the stage {}", execution.visit.stage);
            enrolment_result(AlreadyEnrolled, reason)
        })
    }

    /// The result for someone whose signal would not simply reach their running execution.
    fn delivery_obstacle(&self, plan: &Plan) -> Option<v1::Enrolment> {
        let mut is_reached = false;
        for part in &plan.parts {
            match part {
                PlanPart::Existing { journey, .. } if *journey == self.journey => is_reached = true,
                PlanPart::Enter { journey, .. } if *journey == self.journey => {
                    let reason = "the signal would start this journey for them; enrol them instead";
                    return Some(enrolment_result(Rejected, reason));
                }
                PlanPart::Refused { journey, reason, .. } if *journey == self.journey => {
                    return Some(enrolment_result(Rejected, reason.as_str()));
                }
                PlanPart::Ended { journey, .. } if *journey == self.journey => {
                    return Some(enrolment_result(AlreadyEnrolled, LEFT_REASON));
                }
                _ => {}
            }
        }
        (!is_reached).then(|| enrolment_result(Rejected, "is not in this journey"))
    }

    /// The result for someone whose entry signal must not be sent.
    fn entry_obstacle(&self, plan: &Plan) -> Option<v1::Enrolment> {
        let mut entry = None;
        let mut refusal = None;
        for part in &plan.parts {
            match part {
                PlanPart::Existing { journey, .. } if *journey == self.journey => {
                    return Some(enrolment_result(AlreadyEnrolled, IN_PROGRESS_REASON));
                }
                PlanPart::Enter { journey, instance, .. } if *journey == self.journey => {
                    entry = Some(instance)
                }
                PlanPart::Refused { journey, instance, reason, .. } if *journey == self.journey => {
                    refusal = Some((instance, reason))
                }
                _ => {}
            }
        }
        let Some(instance) = entry.or(refusal.map(|(instance, _)| instance)) else {
            return Some(enrolment_result(Rejected, NOT_ADMITTED_REASON));
        };
        let mut runs = plan.customer.runs.iter();
        if !self.again && runs.any(|run| run.journey == self.journey && run.instance == *instance) {
            return Some(enrolment_result(AlreadyEnrolled, FINISHED_REASON));
        }
        refusal.map(|(_, reason)| enrolment_result(Rejected, reason.as_str()))
    }
}

fn accepted_result(outlook: DeliveryPrediction) -> v1::Enrolment {
    let mut result = enrolment_result(Enrolled, "");
    match outlook {
        DeliveryPrediction::Contacted => result.contacted = true,
        DeliveryPrediction::RecipientUnknown(_) => {
            result.contacted = true;
            result.recipient_unknown = true;
        }
        DeliveryPrediction::Refused(why) => {
            result.code = why.code.to_owned();
            result.reason = why.reason;
        }
        DeliveryPrediction::NoMessages => {}
    }
    result
}

/// The events that a signal would cause in one execution, and its state afterwards.
type PredictedDecision = (Vec<Event>, Execution);

fn predict_decision(
    space: &WorkspaceView,
    record: &RowTargetRecord<'_>,
    plan: &Plan,
    part: &PlanPart,
    signal: &Signal,
    now: Time,
) -> Option<PredictedDecision> {
    let moment = Moment::for_signal(signal, now);
    match part {
        PlanPart::Enter { journey, version, instance, run, stage, .. } => {
            let compiled = space.version(journey, *version)?;
            let start = ExecutionStart {
                version: *version,
                instance: instance.clone(),
                run: *run,
                stage: *stage,
            };
            let events = enter::start(&compiled, start, &plan.customer, signal, moment);
            let started = Execution::replay(&events)?;
            Some((events, started))
        }
        PlanPart::Existing { journey, instance, run, version } => {
            let compiled = space.version(journey, *version)?;
            let running = record
                .stored_state()?
                .executions
                .iter()
                .find(|one| one.matches_run(journey, instance, *run))?;
            decide_and_evolve(
                &compiled,
                running,
                &plan.customer,
                ExecutionInput::Signal(signal),
                moment,
            )
            .ok()
        }
        PlanPart::Refused { .. } | PlanPart::Ended { .. } => None,
    }
}
