//! Explains why a customer is or is not a member of an audience.

use super::{AudiencesService, audience_index, membership, not_found};
use crate::executions::target::FoundCustomer;
use crate::executions::{LookupTarget, find_customer, read_error_status, read_target};
use sojourn_engine::audience::with_current_memberships;
use sojourn_engine::clock;
use sojourn_engine::convert::api::condition_to_proto;
use sojourn_engine::convert::value::identifier_to_proto;
use sojourn_engine::shard::decision::Decision;
use sojourn_engine::shard::queries::read::{self, ReadError};
use sojourn_journey::customers::audience::{
    Audience, ChangeCause, Membership, MembershipExplanation, MembershipVerdict, parse_notice_type,
};
use sojourn_journey::executions::receipt::Fate;
use sojourn_node_runtime::fields::{parse_identifier, validate_workspace};
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::forward::to_owner::ReadFreshness;
use sojourn_proto::v1::condition::State;
use sojourn_proto::{rpc, stored, v1};
use tonic::Status;

pub(super) async fn why(
    service: &AudiencesService,
    call: CallContext,
    request: v1::WhyAudienceRequest,
) -> Result<v1::WhyAudienceResponse, Status> {
    let api = &*service.api;
    let space = validate_workspace(&request.workspace)?;
    let target =
        LookupTarget::for_customer(space, parse_identifier("customer", request.customer.clone())?);
    super::revision_of(api, space, &request.name)?;
    let name = request.name.clone();
    let read = move |shard, seen: ReadFreshness, target: &LookupTarget| {
        explain(&find_customer(shard, &seen, target)?, &name)
    };
    let method = rpc::audiences::Why;
    read_target(api, &call, &target, (method, &request), None, read).await
}

fn explain(known: &FoundCustomer, name: &str) -> Result<v1::WhyAudienceResponse, Status> {
    let context = &known.shard.context;
    let now = clock::wall();
    let index = audience_index(&context.view(), &known.workspace);
    let customer = with_current_memberships(context, &index, known.hash, &known.customer, now)
        .map_err(|error| read_error_status(&error))?;
    let (saved, explanation) = index
        .get(name)
        .zip(index.explain(name, &customer, now))
        .ok_or_else(|| not_found(&known.workspace, name))?;

    let (state, missing, error) = match explanation.verdict.clone() {
        MembershipVerdict::Member => (State::Holds, Vec::new(), String::new()),
        MembershipVerdict::NotMember => (State::DoesNotHold, Vec::new(), String::new()),
        MembershipVerdict::Unknown(missing) => (State::Unknown, missing, String::new()),
        MembershipVerdict::Error(error) => (State::Error, Vec::new(), error),
    };
    let membership = explanation.membership.as_ref();
    Ok(v1::WhyAudienceResponse {
        customer: Some(identifier_to_proto(&customer.key)),
        member: state == State::Holds,
        condition: Some(v1::Condition {
            source: saved.audience.when.source.clone(),
            state: state.into(),
            missing,
            error,
            ..Default::default()
        }),
        parts: explanation.parts.iter().map(condition_to_proto).collect(),
        any_part_is_enough: explanation.any_part_is_enough,
        membership: membership.map(|membership| membership::to_proto(name, membership)),
        known_since: explanation.known_since.map(|since| since.0),
        summary: summary(&saved.audience, &explanation),
        refused_entry: describe_refused_entries(known, name)
            .map_err(|error| read_error_status(&error))?,
    })
}

fn summary(audience: &Audience, explanation: &MembershipExplanation) -> String {
    let membership = explanation.membership.as_ref();
    let mut sentences = vec![match (&explanation.verdict, membership) {
        (MembershipVerdict::Member, Some(membership)) => {
            format!("A member since {}.", membership.since)
        }
        (MembershipVerdict::Member, None) => "A member.".to_owned(),
        (MembershipVerdict::NotMember, _) => {
            "Not a member, because the condition is false.".to_owned()
        }
        (MembershipVerdict::Unknown(missing), _) => {
            format!("Not a member, because this is not known yet: {}.", missing.join(", "))
        }
        (MembershipVerdict::Error(error), _) => {
            format!("Not a member, because the condition failed: {error}.")
        }
    }];
    if let Some(membership) = membership {
        sentences.extend(describe_announcement(audience, membership));
        if let Some(next) = membership.next {
            let verb = if membership.member { "Leaves" } else { "Joins" };
            sentences.push(format!("{verb} at {next}, unless a signal changes that."));
        }
    }
    sentences.join(" ")
}

/// Whether journeys heard of the last change, and if not, why.
fn describe_announcement(audience: &Audience, membership: &Membership) -> Option<String> {
    if membership.member != membership.announced {
        return Some(format!(
            "Journeys will be notified of the change once it has lasted {}.",
            audience.settle
        ));
    }
    // The entry of a non-member may only record that they are due to join.
    if !membership.member {
        return None;
    }
    let reason = match membership.cause {
        ChangeCause::Live => return Some("Journeys heard of the join.".to_owned()),
        ChangeCause::Refused => {
            return Some("Journeys heard of the join, but refused entry.".to_owned());
        }
        ChangeCause::Unheard => "none was listening",
        ChangeCause::Past if !audience.when.topics().is_empty() => {
            "it came from an import, a signal over a day old, the contact policy or a lifted suppression"
        }
        ChangeCause::Past => "it came from an import or a signal over a day old",
        ChangeCause::Definition => "it came from saving the audience, a restore or an upgrade",
        ChangeCause::Merge => "it came from a manual or backfilled merge",
        ChangeCause::Late => "its notice was overdue after an outage or a restore",
    };
    Some(format!("The join started no journey, because {reason}."))
}

/// The journeys that refused the customer's latest notice from an audience, and why.
fn describe_refused_entries(known: &FoundCustomer, audience: &str) -> Result<String, ReadError> {
    let record = &known.customer;
    let mut refusals = Vec::new();
    // The paused journeys that have queued the notice. They decide on it when they are activated.
    let mut paused: Vec<String> = Vec::new();
    read::records_while(&*known.shard, known.hash, record.first_index, |stored| {
        let decision = Decision::decode(&stored.bytes)?;
        if decision.workspace != record.workspace || decision.customer != record.customer.key {
            return Ok(true);
        }
        let is_notice = matches!(decision.cause, stored::cause::Cause::Signal(_));
        if let stored::cause::Cause::Signal(signal) = &decision.cause {
            if parse_notice_type(&signal.r#type).is_none_or(|(name, _)| name != audience) {
                return Ok(true);
            }
            refusals.clear();
            paused.clear();
        }

        for part in decision.parts.iter().filter(|part| part.run == 0) {
            match part.fate() {
                Fate::Refused { reason } if is_notice || paused.contains(&part.journey) => {
                    paused.retain(|journey| *journey != part.journey);
                    refusals.push(format!(
                        "journey {} refused entry at {}: {}",
                        part.journey, decision.at, reason
                    ));
                }
                Fate::Held if is_notice => paused.push(part.journey.clone()),
                _ => {}
            }
        }
        Ok(true)
    })?;
    Ok(refusals.join("; "))
}
