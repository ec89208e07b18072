//! The handlers with which administrators manage people.

use super::invitations::{InvitationLink, is_cluster_administrator};
use super::record::PersonRecord;
use super::{PeopleService, commit, fields, joining, refusal_status, sessions};
use sojourn_engine::access::{ALL_WORKSPACES, AccessState, EXTERNAL};
use sojourn_node_runtime::access::Caller;
use sojourn_node_runtime::errors::{invalid_field, with_reason};
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::stored::Principal;
use sojourn_proto::v1;
use tonic::{Code, Status};

fn is_member(principal: &Principal, place: &str) -> bool {
    let covers = |grant: &v1::Grant| grant.workspace == place || grant.workspace == ALL_WORKSPACES;
    place == ALL_WORKSPACES || principal.grants.iter().any(covers)
}

/// Finds a person by address or ID. Only a cluster-wide administrator finds those outside the
/// workspace.
pub(super) fn find_member(
    state: &AccessState,
    caller: &Caller,
    place: &str,
    person: &str,
) -> Result<PersonRecord, Status> {
    let email = fields::normalise_email(person);
    let anywhere = is_cluster_administrator(state, caller);
    let id = email.parse::<u64>().ok();
    let found = PersonRecord::find(state, |principal, _| {
        (principal.name == email || Some(principal.id) == id)
            && (anywhere || is_member(principal, place))
    });
    found.ok_or_else(|| {
        let text = format!(
            "{:?} is not a member; list the members with `sojourn user list`",
            fields::truncate_to_line(person)
        );
        with_reason(Code::NotFound, "no_person", text)
    })
}

/// Checks that the caller may give a person a profile. Returns false if that would change nothing.
fn check_grant(
    state: &AccessState,
    caller: &Caller,
    record: &PersonRecord,
    grant: &v1::Grant,
) -> Result<bool, Status> {
    let old = record.principal.grants.iter().find(|old| old.workspace == grant.workspace);
    let involved: Vec<_> = old.into_iter().chain([grant]).cloned().collect();
    caller.check_may_grant(state, &involved)?;
    if state.is_built_in_assistant(&grant.workspace, &grant.profile) {
        let why =
            "assistant is only for service accounts; create one with `sojourn account create`";
        return Err(invalid_field("profile", why));
    }

    if grant.profile == EXTERNAL {
        if !record.person.password_hash.is_empty() || state.logins.providers.is_empty() {
            let why = "external is only for people who log in through a provider";
            return Err(invalid_field("profile", why));
        }
        // Keep what the provider's rules have given.
        if old.is_some_and(|old| old.profile == EXTERNAL) && !record.is_pending() {
            return Ok(false);
        }
    } else if state.granted_permissions(grant).is_empty() {
        let why = "this profile has no permissions in a workspace; grant it for the whole cluster";
        return Err(invalid_field("profile", why));
    }

    // Another workspace's administrator may have registered this address and kept the account for
    // themselves.
    let trusted = record.is_pending() || record.person.confirmed;
    if old.is_none() && !trusted {
        let text = format!(
            "{0} has an account from another workspace, and it is not confirmed that the address belongs to its holder; \
             a super administrator must first run `sojourn user reset-password {0}`, or delete the account",
            record.email()
        );
        return Err(refusal_status("unconfirmed_email", text));
    }
    Ok(true)
}

/// Gives a person a profile in a workspace, in place of their current one there.
fn assign_profile(
    state: &AccessState,
    caller: &Caller,
    link: &InvitationLink<'_>,
    record: &mut PersonRecord,
    grant: v1::Grant,
) -> Result<(), Status> {
    if !check_grant(state, caller, record, &grant)? {
        return Ok(());
    }
    joining::withdraw_offer(record, &grant.workspace);
    record.set_grant(grant);
    // Whoever issued the previous link must not gain the new grant.
    if record.is_pending() {
        link.attach(state, record)?;
    }
    Ok(())
}

fn new_grant(workspace: &str, profile: &str) -> Result<v1::Grant, Status> {
    Ok(v1::Grant {
        workspace: fields::workspace_or_wildcard(workspace)?.to_owned(),
        profile: fields::validate_line("profile", profile, fields::MAX_NAME_BYTES)?,
        ..Default::default()
    })
}

pub(crate) async fn list(
    service: &PeopleService,
    call: CallContext,
    request: v1::ListPeopleRequest,
) -> Result<v1::ListPeopleResponse, Status> {
    let state = service.api.catalog.access();
    let place = fields::workspace_or_wildcard(&request.workspace)?;
    let members = PersonRecord::filter(&state, |principal, _| is_member(principal, place));
    let mut people: Vec<_> =
        members.map(|record| record.to_proto_for_administrator(&state, &call.caller)).collect();
    let invited = PersonRecord::filter(&state, |principal, person| {
        !person.workspace_invitations.is_empty() && !is_member(principal, place)
    });
    people.extend(invited.filter_map(|record| {
        joining::find_open_offer(&record, place)
            .map(|offer| joining::to_invited_person(record.email(), offer))
    }));
    people.sort_by(|a, b| a.email.cmp(&b.email));
    Ok(v1::ListPeopleResponse { people })
}

pub(crate) async fn get(
    service: &PeopleService,
    call: CallContext,
    request: v1::GetPersonRequest,
) -> Result<v1::Person, Status> {
    let state = service.api.catalog.access();
    let place = fields::workspace_or_wildcard(&request.workspace)?;
    Ok(find_member(&state, &call.caller, place, &request.person)?
        .to_proto_for_administrator(&state, &call.caller))
}

pub(crate) async fn invite(
    service: &PeopleService,
    call: &CallContext,
    request: &v1::InviteRequest,
) -> Result<v1::InviteResponse, Status> {
    let grant = new_grant(&request.workspace, &request.profile)?;
    let email = fields::validate_email(&request.email)?;
    let name = fields::validate_line("name", &request.name, fields::MAX_NAME_BYTES)?;
    let link = InvitationLink::new(&service.api, call, request.link_only);

    let invited = commit(&service.api, call, |state, change| {
        let by = call.caller.name(state).unwrap_or_default();
        let known = PersonRecord::by_email(state, &email);
        let mut record = known.unwrap_or_else(|| PersonRecord::new(state, &email, &name, &by));
        let mut grants = record.principal.grants.iter();
        if !record.is_pending() && grants.any(|old| old.workspace == grant.workspace) {
            let text = format!(
                "{email} is already a member; edit their profile, or run `sojourn user grant`"
            );
            return Err(with_reason(Code::AlreadyExists, "already_member", text));
        }

        // Someone whose only link has expired could never log in to accept, so they get a new link
        // instead.
        let can_accept = record.person.last_login_at > 0
            || (link.by_email && record.to_proto(state).status == "invited");
        let is_stranger = can_accept
            && !is_member(&record.principal, &grant.workspace)
            && !is_cluster_administrator(state, &call.caller)
            && record.require_managed_by(state, &call.caller).is_err();

        let mut offer = None;
        if is_stranger {
            check_grant(state, &call.caller, &record, &grant)?;
            offer = Some(joining::add_offer(state, &call.caller, &mut record, grant));
        } else {
            assign_profile(state, &call.caller, &link, &mut record, grant)?;
        }
        record.save(change);
        Ok((record, offer))
    });

    Ok(match invited.await?.result {
        (_, Some(offer)) => {
            joining::deliver_offer(service, call, (&email, &offer), request.link_only).await
        }
        (record, None) => link.deliver(&record).await,
    })
}

pub(crate) async fn grant(
    service: &PeopleService,
    call: &CallContext,
    request: &v1::GrantPersonRequest,
) -> Result<v1::InviteResponse, Status> {
    let grant = new_grant(&request.workspace, &request.profile)?;
    let link = InvitationLink::new(&service.api, call, false);
    let granted = commit(&service.api, call, |state, change| {
        let mut record = find_member(state, &call.caller, &grant.workspace, &request.person)?;
        assign_profile(state, &call.caller, &link, &mut record, grant)?;
        record.save(change);
        Ok(record)
    });
    let record = granted.await?.result;
    Ok(link.deliver(&record).await)
}

pub(crate) async fn reset_password(
    service: &PeopleService,
    call: &CallContext,
    request: &v1::ResetPasswordRequest,
) -> Result<v1::InviteResponse, Status> {
    let place = fields::workspace_or_wildcard(&request.workspace)?;
    let link = InvitationLink::new(&service.api, call, request.link_only);

    let reset = commit(&service.api, call, |state, change| {
        let mut record = find_member(state, &call.caller, place, &request.person)?;
        // Even an emailed reset locks the person out of all their workspaces.
        record.require_managed_by(state, &call.caller)?;
        if let Some(identity) = record.person.identity.take()
            && state.logins.providers.iter().any(|p| p.issuer == identity.issuer)
        {
            let text = format!(
                "{} logs in through {}; reset the password there",
                record.email(),
                identity.provider
            );
            return Err(refusal_status("no_password", text));
        }

        record.principal.grants.iter_mut().for_each(|grant| grant.permissions.clear());
        record.person.password_hash.clear();
        link.attach(state, &mut record)?;
        sessions::end_all(state, change, record.clone(), None);
        Ok(record)
    });

    let record = reset.await?.result;
    Ok(link.deliver(&record).await)
}
