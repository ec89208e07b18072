//! The handlers for a person's own account.

use super::record::PersonRecord;
use super::{PeopleService, commit, fields, login, refusal_status, sessions};
use crate::people::codes;
use sojourn_engine::access::token::TokenKind;
use sojourn_node_runtime::access::cookie;
use sojourn_node_runtime::errors::invalid_field;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::{rpc, v1};
use tonic::Status;

/// How long a code for the command line is valid, in microseconds.
const LOGIN_CODE_LIFETIME_MICROS: i64 = codes::HOUR_MICROS / 12;

pub(crate) async fn get(
    service: &PeopleService,
    call: CallContext,
    _: v1::GetSelfRequest,
) -> Result<v1::Person, Status> {
    let state = service.api.catalog.access();
    Ok(PersonRecord::of_caller(&state, &call.caller)?.to_proto(&state))
}

pub(crate) async fn update(
    service: &PeopleService,
    call: &CallContext,
    request: &v1::UpdateSelfRequest,
) -> Result<v1::Person, Status> {
    let settings = fields::validate_settings(&request.settings.clone().unwrap_or_default())?;
    let updated = commit(&service.api, call, |state, change| {
        let mut record = PersonRecord::of_caller(state, &call.caller)?;
        record.person.settings = Some(settings);
        record.save(change);
        Ok(record.to_proto(state))
    });
    Ok(updated.await?.result)
}

pub(crate) async fn change_password(
    service: &PeopleService,
    call: &CallContext,
    request: &v1::ChangePasswordRequest,
) -> Result<v1::ChangePasswordResponse, Status> {
    let api = service;
    let before = PersonRecord::of_caller(&api.catalog.access(), &call.caller)?;
    if let Some(identity) = &before.person.identity {
        let text = format!("you log in through {}; change your password there", identity.provider);
        return Err(refusal_status("no_password", text));
    }

    let wrong = || invalid_field("current_password", "this is not your current password");
    let old = &before.person.password_hash;
    if !login::check_password(api, call, before.email(), &request.current_password, old).await? {
        return Err(wrong());
    }

    let names = [before.email(), before.name()];
    let new = api.logins.passwords.hash("new_password", &request.new_password, &names).await?;

    let changed = commit(api, call, |state, change| {
        let mut record = PersonRecord::of_caller(state, &call.caller)?;
        if record.person.password_hash != *old {
            return Err(wrong());
        }
        record.person.password_hash = new;
        sessions::end_all(state, change, record, Some(&call.caller));
        Ok(v1::ChangePasswordResponse {})
    });
    Ok(changed.await?.result)
}

pub(crate) async fn create_login_code(
    service: &PeopleService,
    call: &CallContext,
    _: &v1::CreateLoginCodeRequest,
) -> Result<v1::CreateLoginCodeResponse, Status> {
    // Otherwise a token could renew itself forever.
    if sessions::current(&call.caller, TokenKind::Session).is_none() {
        return Err(refusal_status("not_a_browser", "only the console can create a login code"));
    }
    let created = commit(&service.api, call, |state, change| {
        let mut record = PersonRecord::of_caller(state, &call.caller)?;
        let code = codes::generate();
        let stored = codes::new_record(&code, LOGIN_CODE_LIFETIME_MICROS);
        let expires_at = stored.expires_at;
        record.person.login_code = Some(stored);
        record.save(change);
        Ok(v1::CreateLoginCodeResponse { code, expires_at })
    });
    Ok(created.await?.result)
}

pub(crate) async fn list_sessions(
    service: &PeopleService,
    call: CallContext,
    _: v1::ListSessionsRequest,
) -> Result<v1::ListSessionsResponse, Status> {
    let state = service.api.catalog.access();
    let person = PersonRecord::of_caller(&state, &call.caller)?.principal.id;
    Ok(sessions::list(&state, person, &call.caller))
}

pub(crate) async fn end_session(
    service: &PeopleService,
    call: &CallContext,
    request: &v1::EndSessionRequest,
) -> Result<v1::EndSessionResponse, Status> {
    if request.others != request.id.is_empty() {
        return Err(invalid_field("id", "expected either a session's ID or `others`"));
    }
    let ended = commit(&service.api, call, |state, change| {
        let record = PersonRecord::of_caller(state, &call.caller)?;
        if request.others {
            return Ok(sessions::end_all(state, change, record, Some(&call.caller)));
        }
        Ok(sessions::end_one(state, change, record.principal.id, &request.id))
    });
    Ok(v1::EndSessionResponse { ended: ended.await?.result as u32 })
}

pub(crate) async fn logout(
    service: &PeopleService,
    call: CallContext,
    request: v1::LogoutRequest,
) -> Result<v1::LogoutResponse, Status> {
    let api = &*service.api;
    let call = &call;
    let session: Vec<String> = [TokenKind::Session, TokenKind::Login]
        .into_iter()
        .filter_map(|kind| sessions::current(&call.caller, kind))
        .collect();
    if session.is_empty() {
        return Err(refusal_status("not_a_person", "this call does not belong to a login session"));
    }
    let here = || async {
        let ended = commit(api, call, |_, change| {
            change.delete_credentials.clone_from(&session);
            Ok(v1::LogoutResponse {})
        });
        Ok(ended.await?.result)
    };
    // The browser forgets the session even if the cluster cannot end it now.
    cookie::clear();
    api.owners.at_catalog_owner(call, &request, here, rpc::people::Logout).await
}
