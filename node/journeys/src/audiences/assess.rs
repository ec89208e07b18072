//! Works out, without changing anything, what enrolling one person would do.

use crate::executions::unreadable;
use sha2::{Digest, Sha256};
use sojourn_engine::actions::gate::Forecast;
use sojourn_engine::audience::caught_up;
use sojourn_engine::catalog::WorkspaceView;
use sojourn_engine::clock;
use sojourn_engine::convert::signal::signal_from;
use sojourn_engine::history::id_hash;
use sojourn_engine::owner::Shard;
use sojourn_engine::past::with_activity;
use sojourn_engine::request::CustomerKey;
use sojourn_engine::shard::queries::read;
use sojourn_engine::shard::replica::customer::{CustomerState, customer_of};
use sojourn_journey::customers::plan::{self, Catalog, Plan, PlanPart};
use sojourn_journey::data::signal::Signal;
use sojourn_journey::data::time::Time;
use sojourn_journey::data::value::Value;
use sojourn_journey::executions::decide::Moment;
use sojourn_journey::executions::enter::{self, Start};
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
const SOURCE: &str = "audience";

pub(super) const IN_PROGRESS: &str = "already in this journey";
pub(super) const REPEATED: &str = "recently enrolled with the same data";
pub(super) const NOT_ADMITTED: &str = "does not meet the journey's entry conditions";
const FINISHED: &str = "has been in this journey before";

/// The parts of a request that apply to all members.
pub(super) struct Campaign {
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

pub(super) fn result(status: v1::EnrolmentStatus, reason: impl Into<String>) -> v1::Enrolment {
    v1::Enrolment { status: status.into(), reason: reason.into(), ..v1::Enrolment::default() }
}

impl Campaign {
    pub fn candidate(
        &self,
        index: usize,
        member: &v1::AudienceMember,
    ) -> Result<Candidate, String> {
        let mut data = self.data.clone();
        data.extend(super::object(&member.data).map_err(|why| format!("data: {why}"))?);
        let data = Value::Map(data).to_json();
        let sent = v1::Signal {
            id: self.signal_id(&data),
            source: SOURCE.to_owned(),
            r#type: self.kind.clone(),
            identifiers: member.identifiers.clone(),
            data: data.into(),
            attributes: member.attributes.clone(),
            ..v1::Signal::default()
        };

        let checked = signal_from(sent).map_err(|violations| {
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
        let (bucket, _) = read::bucket(shard, *hash).map_err(|e| unreadable(&e))?;
        let record = customer_of(&bucket, &self.workspace, key);
        if record.is_some_and(|state| state.pointer().is_some()) {
            let text = "a customer was merged during the request; try again";
            return Err(errors::with_reason(Code::Unavailable, "busy", text));
        }

        let now = clock::wall();
        let current = |state: &CustomerState| {
            let customer = caught_up(&shard.context, Catalog::audiences(space), *hash, state, now)?;
            with_activity(&shard.context, *hash, state, Arc::new(customer))
        };
        let record = record.map(current).transpose().map_err(|e| unreadable(&e))?;

        let plan = plan::plan(space, record.as_ref(), key, &candidate.signal, now);
        if let Some(obstacle) = self.obstacle(&plan) {
            return Ok(obstacle);
        }
        if self.again && record.is_some() {
            let id = id_hash(*hash, SOURCE, &candidate.sent.id);
            let first = read::first_answer(shard, *hash, id).map_err(|e| unreadable(&e))?;
            if first.is_some() {
                return Ok(result(AlreadyEnrolled, REPEATED));
            }
        }

        let events = |journey: &str| first_events(space, &plan, journey, &candidate.signal, now);
        // Fixing the file after an incident would not help, because nobody is enrolled twice.
        let incident = events(&self.journey).into_iter().find_map(|event| match event.what {
            EventKind::Incident { message, .. } => Some(message),
            _ => None,
        });
        if let Some(incident) = incident {
            return Ok(result(Rejected, format!("the journey would fail: {incident}")));
        }

        let before = record.map(|record| record.audiences.clone()).unwrap_or_default();
        let affected = super::knock_on::affected(space, &self.kind, &before, &plan);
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
            messages
                .extend(forecast.messages(journey, started.as_ref()).map_err(|e| unreadable(&e))?);
        }

        let contacted = messages.iter().any(Result::is_ok);
        let reason =
            messages.into_iter().find_map(Result::err).filter(|_| !contacted).map(|why| why.reason);
        Ok(v1::Enrolment {
            contacted,
            other_journeys: others.into_iter().collect(),
            ..result(Enrolled, reason.unwrap_or_default())
        })
    }

    /// The result for someone whose signal must not be sent.
    fn obstacle(&self, plan: &Plan) -> Option<v1::Enrolment> {
        let mut entry = None;
        let mut refusal = None;
        for part in &plan.parts {
            match part {
                PlanPart::Existing { journey, .. } if *journey == self.journey => {
                    return Some(result(AlreadyEnrolled, IN_PROGRESS));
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
            return Some(result(Rejected, NOT_ADMITTED));
        };
        let mut runs = plan.customer.runs.iter();
        if !self.again && runs.any(|run| run.journey == self.journey && run.instance == *instance) {
            return Some(result(AlreadyEnrolled, FINISHED));
        }
        refusal.map(|(_, reason)| result(Rejected, reason.as_str()))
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
            let start =
                Start { version: *version, instance: instance.clone(), run: *run, stage: *stage };
            let compiled = space.version(name, *version)?;
            let moment = Moment::of(signal, now);
            Some(enter::start(&compiled, start, &plan.customer, signal, moment))
        }
        _ => None,
    });
    events.unwrap_or_default()
}
