//! Works out, without changing anything, what enrolling one person would do.

use crate::executions::read_error_status;
use sha2::{Digest, Sha256};
use sojourn_engine::actions::gate::Forecast;
use sojourn_engine::audience::with_current_memberships;
use sojourn_engine::catalog::WorkspaceView;
use sojourn_engine::clock;
use sojourn_engine::convert::signal::validate_signal;
use sojourn_engine::history::id_hash;
use sojourn_engine::owner::Shard;
use sojourn_engine::past::with_backfilled_activity;
use sojourn_engine::request::CustomerKey;
use sojourn_engine::shard::queries::read;
use sojourn_engine::shard::replica::customer::{CustomerState, customer_of};
use sojourn_journey::customers::plan::{self, Catalog, Plan, PlanPart};
use sojourn_journey::data::signal::Signal;
use sojourn_journey::data::time::Time;
use sojourn_journey::data::value::Value;
use sojourn_journey::executions::decide::Moment;
use sojourn_journey::executions::enter::{self, ExecutionStart};
use sojourn_journey::executions::event::{Event, EventKind};
use sojourn_journey::executions::execution::Execution;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::errors;
use sojourn_proto::v1;
use sojourn_proto::v1::EnrolmentStatus::{AlreadyEnrolled, Enrolled, Rejected};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use tonic::{Code, Status};

/// The source of enrolment signals.
const SIGNAL_SOURCE: &str = "audience";

pub(super) const IN_PROGRESS_REASON: &str = "already in this journey";
pub(super) const REPEATED_REASON: &str = "recently enrolled with the same data";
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
}

/// A member with their validated entry signal.
pub(super) struct Candidate {
    /// The member's position in the request.
    pub index: usize,
    pub customer: CustomerKey,
    pub sent: v1::Signal,
    pub signal: Signal,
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
    ) -> Result<Candidate, String> {
        let mut data = self.data.clone();
        data.extend(super::parse_json_object(&member.data).map_err(|why| format!("data: {why}"))?);
        let data = Value::Map(data).to_json();
        let sent = v1::Signal {
            id: self.signal_id(&data),
            source: SIGNAL_SOURCE.to_owned(),
            r#type: self.kind.clone(),
            identifiers: member.identifiers.clone(),
            data: data.into(),
            attributes: member.attributes.clone(),
            ..v1::Signal::default()
        };

        let checked = validate_signal(sent).map_err(|violations| {
            let reasons = violations.iter().map(|violation| {
                let field = violation.field.trim_start_matches("signal.");
                format!("{field}: {}", violation.description)
            });
            Vec::from_iter(reasons).join("; ")
        })?;
        let key = checked.signal.identifiers.first().cloned();
        Ok(Candidate {
            index,
            customer: CustomerKey::new(&self.workspace, key.ok_or("there is no identifier")?),
            sent: checked.sent,
            signal: checked.signal,
        })
    }

    /// IDs are compared per customer. This one is the same for a repeated or concurrent request,
    /// however the file was saved. Unless the ID is the only guard (`again`), a new version may
    /// admit someone whom an earlier one refused.
    fn signal_id(&self, data: &str) -> String {
        let version = if self.again { 0 } else { self.version };
        let content = format!("{}\n{version}\n{}\n{data}", self.journey, self.kind);
        format!("enrol-{}", hex::encode(&Sha256::digest(content)[..12]))
    }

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
        let CustomerKey { hash, key, .. } = &candidate.customer;
        let (bucket, _) = read::bucket(shard, *hash).map_err(|e| read_error_status(&e))?;
        let record = customer_of(&bucket, &self.workspace, key);
        if record.is_some_and(|state| state.pointer().is_some()) {
            let text = "a customer was merged during the request; try again";
            return Err(errors::with_reason(Code::Unavailable, "busy", text));
        }

        let now = clock::wall();
        let current = |state: &CustomerState| {
            let customer = with_current_memberships(
                &shard.context,
                Catalog::audiences(space),
                *hash,
                state,
                now,
            )?;
            with_backfilled_activity(&shard.context, *hash, state, Arc::new(customer))
        };
        let record = record.map(current).transpose().map_err(|e| read_error_status(&e))?;

        let plan = plan::plan(space, record.as_ref(), key, &candidate.signal, now);
        if let Some(obstacle) = self.rejection(&plan) {
            return Ok(obstacle);
        }
        if self.again && record.is_some() {
            let id = id_hash(*hash, SIGNAL_SOURCE, &candidate.sent.id);
            let first =
                read::original_decision(shard, *hash, id).map_err(|e| read_error_status(&e))?;
            if first.is_some() {
                return Ok(enrolment_result(AlreadyEnrolled, REPEATED_REASON));
            }
        }

        let events = |journey: &str| first_events(space, &plan, journey, &candidate.signal, now);
        // Fixing the file after an incident would not help, because nobody is enrolled twice.
        let incident = events(&self.journey).into_iter().find_map(|event| match event.what {
            EventKind::Incident { message, .. } => Some(message),
            _ => None,
        });
        if let Some(incident) = incident {
            return Ok(enrolment_result(Rejected, format!("the journey would fail: {incident}")));
        }

        let before = record.map(|record| record.audiences.clone()).unwrap_or_default();
        let affected = super::knock_on::affected_journeys(space, &self.kind, &before, &plan);
        let others = affected.iter().map(|journey| journey.name.clone());
        let scheduled = Catalog::audiences(space).scheduled_since(space, &before, &plan.customer);
        let others: BTreeSet<String> = others
            .chain(scheduled.into_iter().map(|(journey, _)| journey))
            .filter(|name| *name != self.journey)
            .collect();

        let forecast = Forecast {
            context: &api.actions,
            shard: &shard.context,
            workspace: &self.workspace,
            record: customer_of(&bucket, &self.workspace, key),
            customer: &plan.customer,
            at: now,
            deadline: None,
        };
        let mut messages = Vec::new();
        for journey in &affected {
            let started = Execution::replay(&events(&journey.name));
            messages.extend(
                forecast
                    .predict_messages(journey, started.as_ref())
                    .map_err(|e| read_error_status(&e))?,
            );
        }

        let contacted = messages.iter().any(Result::is_ok);
        let reason =
            messages.into_iter().find_map(Result::err).filter(|_| !contacted).map(|why| why.reason);
        Ok(v1::Enrolment {
            contacted,
            other_journeys: others.into_iter().collect(),
            ..enrolment_result(Enrolled, reason.unwrap_or_default())
        })
    }

    /// The result for someone whose signal must not be sent.
    fn rejection(&self, plan: &Plan) -> Option<v1::Enrolment> {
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
                PlanPart::Refused { journey, instance, reason } if *journey == self.journey => {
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

/// The first events of the execution that a plan starts in a journey, if any.
fn first_events(
    space: &WorkspaceView,
    plan: &Plan,
    name: &str,
    signal: &Signal,
    now: Time,
) -> Vec<Event> {
    let events = plan.parts.iter().find_map(|part| match part {
        PlanPart::Enter { journey, version, instance, run, stage, .. } if journey == name => {
            let start = ExecutionStart {
                version: *version,
                instance: instance.clone(),
                run: *run,
                stage: *stage,
            };
            let compiled = space.version(name, *version)?;
            let moment = Moment::of(signal, now);
            Some(enter::start(&compiled, start, &plan.customer, signal, moment))
        }
        _ => None,
    });
    events.unwrap_or_default()
}
