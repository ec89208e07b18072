//! Issues, delivers and redeems the links with which people choose a password.

use super::authenticator::SecondFactor;
use super::record::PersonRecord;
use super::sessions::{self, Device};
use super::{commit, fields, issued, login, policy, refusal_status, reset};
use crate::people::codes::{self, HOUR_MICROS};
use crate::people::first_administrator;
use sojourn_engine::access::{ALL_WORKSPACES, AccessState, Permission, SUPER_ADMIN};
use sojourn_engine::actions::email::{Relay, preview};
use sojourn_node_runtime::access::Caller;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::errors::{invalid_field, with_reason};
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::stored::{LoginSettings, OneTimeCode};
use sojourn_proto::v1;
use std::time::Duration;
use tonic::{Code, Status};

pub(super) const INVITATION_LIFETIME_HOURS: i64 = 7 * 24;
const RESET_LINK_LIFETIME_HOURS: i64 = 24;

pub(super) fn is_cluster_administrator(state: &AccessState, caller: &Caller) -> bool {
    caller.permissions(state, ALL_WORKSPACES).contains(Permission::MembersWrite)
}

/// The relay for emails about accounts. The inbox of `dev` delivers nothing, and other people can
/// read it.
pub(super) fn account_email_relay(api: &ApiContext) -> Option<std::sync::Arc<Relay>> {
    let relay = api.actions.relays.default_relay();
    relay.filter(|relay| relay.inbox().is_none())
}

/// Sends an email about an account, from the server's own address.
pub(super) async fn send(
    api: &ApiContext,
    email: v1::Email,
    within: Duration,
) -> Result<(), String> {
    let relay = account_email_relay(api).ok_or("the server has no email relay")?;
    // An account belongs to no workspace, so only the cluster's pause applies.
    if api.catalog.state().sending.is_paused(ALL_WORKSPACES) {
        return Err("sending is paused for the cluster".to_owned());
    }
    let email = v1::Email { from: relay.from().to_string(), ..email };
    let sending = Box::pin(preview::send_test(&relay, "", email));
    match tokio::time::timeout(within, sending).await {
        Ok(sent) => sent.map(drop),
        Err(_) => Err("the relay did not respond in time".to_owned()),
    }
}

/// A new link, and the way in which it will reach its person.
pub(super) struct InvitationLink<'a> {
    api: &'a ApiContext,
    call: &'a CallContext,
    code: String,
    pub by_email: bool,
}

impl<'a> InvitationLink<'a> {
    pub fn new(api: &'a ApiContext, call: &'a CallContext, link_only: bool) -> InvitationLink<'a> {
        InvitationLink {
            api,
            call,
            code: codes::generate(),
            by_email: !link_only && account_email_relay(api).is_some(),
        }
    }

    /// Makes this the person's only valid link. Whoever sees a link can take the account, so unless
    /// it will be emailed, the caller must manage all of the person's grants.
    pub fn attach(&self, state: &AccessState, record: &mut PersonRecord) -> Result<(), Status> {
        let caller = &self.call.caller;
        if !self.by_email {
            record.require_managed_by(state, caller)?;
        }
        let hours = if record.person.last_login_at > 0 {
            RESET_LINK_LIFETIME_HOURS
        } else {
            INVITATION_LIFETIME_HOURS
        };
        record.person.invitation = Some(OneTimeCode {
            issuer: Some(issued::invitation_issuer_id(state, caller, &record.principal.grants)),
            confirms: self.by_email || is_cluster_administrator(state, caller),
            ..codes::new_record(&self.code, hours * HOUR_MICROS)
        });
        Ok(())
    }

    /// Emails the link or returns it, once the change that attached it is committed. A person who
    /// can log in gets none.
    pub async fn deliver(self, record: &PersonRecord) -> v1::InviteResponse {
        let api = self.api;
        let call = self.call;
        let mut response = v1::InviteResponse {
            person: Some(record.to_proto_for_administrator(&api.catalog.access(), &call.caller)),
            ..Default::default()
        };
        if !record.is_pending() {
            return response;
        }
        if !self.by_email {
            response.link = self.url();
            return response;
        }

        // Half of the time is kept for falling back to a link.
        match send(api, self.email(record), call.time_left() / 2).await {
            Ok(()) => response.emailed = true,
            Err(error) => response.email_error = error,
        }

        if !response.emailed {
            let fallback = InvitationLink::new(api, call, true);
            let replaced = commit(api, call, |state, change| {
                let mut record = PersonRecord::by_id(state, record.principal.id)
                    .filter(PersonRecord::is_pending)
                    .ok_or_else(unknown_code_error)?;
                fallback.attach(state, &mut record)?;
                record.save(change);
                Ok(())
            });
            if replaced.await.is_ok() {
                response.link = fallback.url();
            }
        }
        response
    }

    fn url(&self) -> String {
        format!("{}#{}", codes::invitation_page(self.api), self.code)
    }

    fn email(&self, record: &PersonRecord) -> v1::Email {
        let sender = self
            .call
            .caller
            .principal_record(&self.api.catalog.access())
            .map(|p| p.name.clone())
            .unwrap_or_else(|| "An administrator".to_owned());
        let url = self.url();

        let (subject, text) = if record.person.last_login_at > 0 {
            (
                "Choose a new Sojourn password",
                format!(
                    "{sender} has reset your Sojourn password. Choose a new one within {RESET_LINK_LIFETIME_HOURS} hours:\n\n{url}\n"
                ),
            )
        } else {
            (
                "You have been invited to Sojourn",
                format!(
                    "{sender} has invited you to Sojourn. Create your account within {} days:\n\n{url}\n\n\
                     The link works once, and replaces any earlier one. If you weren't expecting it, ignore this email.\n",
                    INVITATION_LIFETIME_HOURS / 24
                ),
            )
        };

        v1::Email {
            to: record.email().to_owned(),
            subject: subject.to_owned(),
            text: Some(text),
            ..Default::default()
        }
    }
}

fn unknown_code_error() -> Status {
    let text = "this link has expired, been used or been replaced; ask for a new one";
    with_reason(Code::NotFound, "unknown_invitation", text)
}

/// The person whom a code belongs to, and its record. Their copy no longer has it.
fn consume_link_code(
    state: &AccessState,
    code: &str,
) -> Result<(PersonRecord, OneTimeCode), Status> {
    let matches = codes::unexpired_code_matcher(code);
    let allows_reset = reset::is_allowed(state);
    let found = PersonRecord::find(state, |_, person| {
        matches(person.invitation.as_ref())
            || (allows_reset && matches(person.password_reset.as_ref()))
    });
    let mut record = found.ok_or_else(unknown_code_error)?;
    let links = [record.person.invitation.take(), record.person.password_reset.take()];
    let link = links
        .into_iter()
        .flatten()
        .find(|link| matches(Some(link)))
        .ok_or_else(unknown_code_error)?;
    // Whoever saw a link could use it themselves after a demotion. One that was emailed may cover
    // other workspaces too.
    let is_covered =
        |grant: &v1::Grant| issued::issuer_can_still_grant(state, link.issuer(), grant);
    let grants = &record.principal.grants;
    if !(grants.iter().all(is_covered) || (link.confirms && grants.iter().any(is_covered))) {
        return Err(unknown_code_error());
    }
    record.person.confirmed = link.confirms;
    Ok((record, link))
}

/// The person whom a code invites, with the invitation used up, for connecting them to a provider.
pub(super) fn redeem(state: &AccessState, code: &str) -> Result<PersonRecord, Status> {
    let (record, _) = consume_link_code(state, code)?;
    // Otherwise the link alone would get past the second factor.
    if record.person.authenticator.is_some() {
        let text = "your account has one-time codes; ask an administrator to reset them before you switch to a provider";
        return Err(refusal_status("has_codes", text));
    }
    if !record.is_pending() {
        let text = "this link is only for choosing a password; to switch to a provider, ask an administrator for a link";
        return Err(refusal_status("password_link", text));
    }
    Ok(record)
}

fn first_administrator_code<'a>(state: &'a AccessState, code: &str) -> Option<&'a OneTimeCode> {
    first_administrator::current_code(state)
        .filter(|stored| codes::unexpired_code_matcher(code)(Some(*stored)))
}

pub(super) fn describe(
    state: &AccessState,
    code: &str,
) -> Result<v1::GetInvitationResponse, Status> {
    if let Some(stored) = first_administrator_code(state, code) {
        return Ok(v1::GetInvitationResponse {
            kind: "first_administrator".to_owned(),
            expires_at: stored.expires_at,
            ..Default::default()
        });
    }
    let (record, link) = consume_link_code(state, code)?;
    let person = record.to_proto(state);
    let kind = if person.last_login_at.is_some() { "reset" } else { "invitation" };
    Ok(v1::GetInvitationResponse {
        kind: kind.to_owned(),
        email: person.email,
        name: person.settings.unwrap_or_default().name,
        grants: person.grants,
        expires_at: link.expires_at,
    })
}

/// The account that a request would activate, and whether it is the first administrator's.
fn invitee(
    state: &AccessState,
    request: &v1::AcceptInvitationRequest,
) -> Result<(PersonRecord, bool), Status> {
    if first_administrator_code(state, &request.code).is_none() {
        let (record, _) = consume_link_code(state, &request.code)?;
        if !request.email.is_empty() && fields::normalise_email(&request.email) != record.email() {
            return Err(invalid_field(
                "email",
                format!("this invitation is for {}", record.email()),
            ));
        }
        return Ok((record, false));
    }

    let email = fields::validate_email(&request.email)?;
    if PersonRecord::by_email(state, &email).is_some() {
        let text = format!(
            "{email} already has an account; use another address, or run `sojourn user grant` over the admin socket"
        );
        return Err(refusal_status("email_taken", text));
    }

    let mut record = PersonRecord::new(state, &email, "", "");
    record.person.confirmed = true;
    record.set_grant(v1::Grant {
        workspace: ALL_WORKSPACES.to_owned(),
        profile: SUPER_ADMIN.to_owned(),
        ..Default::default()
    });
    Ok((record, true))
}

pub(super) async fn accept(
    api: &super::PeopleService,
    call: &CallContext,
    request: &v1::AcceptInvitationRequest,
    device: Device<'_>,
) -> Result<v1::LoginResponse, Status> {
    let name = fields::validate_line("name", &request.name, fields::MAX_NAME_BYTES)?;
    policy::require_passwords(&api.catalog.access())?;

    // The code is checked first, so that only invited people can make the node hash a password.
    let (invited, _) = invitee(&api.catalog.access(), request)?;
    let names = [invited.email(), invited.name(), &name];
    let hash = api.logins.passwords.hash("password", &request.password, &names).await?;

    let started = commit(api, call, |state, change| {
        let (mut record, is_first) = invitee(state, request)?;
        if is_first {
            change.logins =
                Some(LoginSettings { first_administrator: None, ..state.logins.clone() });
        }
        record.person.password_hash = hash;
        record.set_name(&name);

        // Whoever knew the old password must not stay logged in.
        let old = sessions::unexpired_sessions(state, record.principal.id).into_iter();
        change.delete_credentials.extend(old.map(|session| session.id.clone()));
        record.person.login_code = None;
        let proof =
            SecondFactor { code: &request.one_time_code, new_key: &request.authenticator_key };
        login::start_password_session(api, call, state, change, record, (proof, device))
    });

    let response = started.await?.result;
    api.logins.throttle.clear_failures(invited.email(), call.caller.address);
    api.logins.reset_throttle.clear_failures(invited.email(), None);
    Ok(response)
}
