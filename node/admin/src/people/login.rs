//! The handlers that start sessions. They run on the catalog's owner, and the node that received
//! the call sets the cookie.

use super::authenticator::{self, SecondFactor};
use super::record::PersonRecord;
use super::sessions::{self, Device};
use super::{PeopleService, commit, fields, invitations, policy, providers, reset};

use crate::people::codes;
use futures::future::BoxFuture;
use sojourn_engine::access::AccessState;
use sojourn_node_runtime::access::cookie;
use sojourn_node_runtime::errors::{self, with_reason};
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::rpc::{self, Rpc, Unary};
use sojourn_proto::stored::AccessChange;
use sojourn_proto::v1;
use tonic::{Code, Status};

type LoginResult = Result<v1::LoginResponse, Status>;

/// Records a failed login and returns its error. `person` is 0 if it is not known who tried.
pub(super) fn record_failure(
    api: &PeopleService,
    call: &CallContext,
    cause: &'static str,
    person: u64,
    text: impl Into<String>,
) -> Status {
    api.audit.note_failed_login(cause, person, call.caller.address);
    with_reason(Code::Unauthenticated, cause, text)
}

/// Verifies a password, unless there have been too many wrong ones for this name from the caller's
/// network.
pub(super) async fn check_password(
    api: &PeopleService,
    call: &CallContext,
    name: &str,
    password: &str,
    hash: &str,
) -> Result<bool, Status> {
    let logins = &api.logins;
    let from = call.caller.address;
    logins.throttle.attempt(name, from).map_err(|wait| {
        api.audit.note_failed_login("login_throttled", 0, from);
        errors::overloaded("login_throttled", wait)
    })?;
    let correct = logins.passwords.verify(password, hash).await?;
    if correct {
        logins.throttle.clear_failures(name, from);
    }
    Ok(correct)
}

async fn start_session<'a, R: Rpc<Shape = Unary, Response = v1::LoginResponse>>(
    api: &PeopleService,
    call: &CallContext,
    (method, request): (R, &R::Request),
    wants_cookie: bool,
    here: impl Fn() -> BoxFuture<'a, LoginResult> + Sync,
) -> LoginResult {
    let sets_cookie = wants_cookie && !call.forwarded;
    if sets_cookie && !cookie::is_available() {
        let why = "only the console's own pages can use the cookie; leave this off to get a token";
        return Err(errors::invalid_field("cookie", why));
    }
    let mut response = run_on_catalog_owner(api, call, method, request, here).await?;
    if sets_cookie {
        let seconds = api.catalog.access().login_policy().session_seconds;
        cookie::set(&std::mem::take(&mut response.token), seconds.into());
    }
    Ok(response)
}

/// Runs a handler on the catalog's owner, for a caller who is not logged in.
pub(super) async fn run_on_catalog_owner<R, F>(
    api: &PeopleService,
    call: &CallContext,
    method: R,
    request: &R::Request,
    here: impl Fn() -> F + Sync,
) -> Result<R::Response, Status>
where
    R: Rpc<Shape = Unary>,
    F: Future<Output = Result<R::Response, Status>> + Send,
{
    api.owners.at_catalog_owner(call, request, here, method).await.map_err(|status| {
        if call.forwarded || !errors::is_not_owner(&status) {
            return status;
        }
        // The cause names nodes, which is not for people who have yet to log in.
        let text = "nobody can log in right now, because most of the cluster's nodes are unreachable; existing \
                    sessions and tokens still work, as does `--server unix:DIR/admin.sock` on a node's machine";
        with_reason(Code::Unavailable, "no_majority", text)
    })
}

pub(crate) async fn options(
    service: &PeopleService,
    _: CallContext,
    _: v1::GetLoginOptionsRequest,
) -> Result<v1::GetLoginOptionsResponse, Status> {
    let state = service.api.catalog.access();
    let providers = state.logins.providers.iter().map(|provider| v1::LoginOption {
        name: provider.name.clone(),
        title: provider.title.clone(),
    });
    Ok(v1::GetLoginOptionsResponse {
        providers: providers.collect(),
        console_url: service.api.console_url.clone(),
        provider_only: state.login_policy().provider_only,
        email_reset: reset::is_available(service),
    })
}

pub(crate) async fn login(
    service: &PeopleService,
    call: CallContext,
    request: v1::LoginRequest,
) -> LoginResult {
    let api = service;
    let call = &call;
    let request = &request;
    let device = Device { caller: &call.caller, browser: request.cookie, client: &request.client };
    start_session(api, call, (rpc::people::Login, request), request.cookie, || {
        if request.code.is_empty() {
            Box::pin(log_in_with_password(api, call, request, device))
        } else {
            Box::pin(log_in_with_code(api, call, &request.code, device))
        }
    })
    .await
}

async fn log_in_with_password(
    api: &PeopleService,
    call: &CallContext,
    request: &v1::LoginRequest,
    device: Device<'_>,
) -> LoginResult {
    policy::require_passwords(&api.catalog.access())?;
    let email = fields::normalise_email(&request.email);
    let known = PersonRecord::by_email(&api.catalog.access(), &email);
    let (id, hash) = known.map(|r| (r.principal.id, r.person.password_hash)).unwrap_or_default();
    let wrong = || {
        record_failure(
            api,
            call,
            "wrong_password",
            id,
            "the email address or password is incorrect",
        )
    };
    if !check_password(api, call, &email, &request.password, &hash).await? {
        return Err(wrong());
    }
    let started = commit(api, call, |state, change| {
        // The password may have been reset while it was being verified.
        let record = PersonRecord::by_id(state, id).filter(|r| r.person.password_hash == hash);
        let proof =
            SecondFactor { code: &request.one_time_code, new_key: &request.authenticator_key };
        start_password_session(api, call, state, change, record.ok_or_else(wrong)?, (proof, device))
    });
    Ok(started.await?.result)
}

/// Starts the session of someone who has proved or chosen their password, once their second factor
/// is checked.
pub(super) fn start_password_session(
    api: &PeopleService,
    call: &CallContext,
    state: &AccessState,
    change: &mut AccessChange,
    mut record: PersonRecord,
    (proof, device): (SecondFactor<'_>, Device<'_>),
) -> LoginResult {
    policy::require_passwords(state)?;
    record.require_enabled()?;
    let recovery_codes = authenticator::check_second_factor(api, call, state, &mut record, proof)?;
    Ok(v1::LoginResponse { recovery_codes, ..sessions::start(state, change, record, device)? })
}

async fn log_in_with_code(
    api: &PeopleService,
    call: &CallContext,
    code: &str,
    device: Device<'_>,
) -> LoginResult {
    // Otherwise a browser session could renew itself forever.
    if device.browser {
        return Err(errors::invalid_field("cookie", "a login code is only for the command line"));
    }
    let matches = codes::unexpired_code_matcher(code);
    let started = commit(api, call, |state, change| {
        let record = PersonRecord::find(state, |_, person| matches(person.login_code.as_ref()));
        let text = "the code is wrong, has expired or has been used; get a new one in the browser";
        let mut record = record.ok_or_else(|| record_failure(api, call, "wrong_code", 0, text))?;
        record.person.login_code = None;
        sessions::start(state, change, record, device)
    });
    Ok(started.await?.result)
}

pub(crate) async fn get_invitation(
    service: &PeopleService,
    _: CallContext,
    request: v1::GetInvitationRequest,
) -> Result<v1::GetInvitationResponse, Status> {
    invitations::describe(&service.api.catalog.access(), &request.code)
}

pub(crate) async fn accept_invitation(
    service: &PeopleService,
    call: CallContext,
    request: v1::AcceptInvitationRequest,
) -> LoginResult {
    let api = service;
    let call = &call;
    let request = &request;
    let device = Device { caller: &call.caller, browser: request.cookie, client: &request.client };
    start_session(api, call, (rpc::people::AcceptInvitation, request), request.cookie, || {
        Box::pin(invitations::accept(api, call, request, device))
    })
    .await
}

pub(crate) async fn finish(
    service: &PeopleService,
    call: CallContext,
    request: v1::FinishLoginRequest,
) -> LoginResult {
    let api = service;
    let call = &call;
    let request = &request;
    let device = Device { caller: &call.caller, browser: request.cookie, client: &request.client };
    start_session(api, call, (rpc::people::FinishLogin, request), request.cookie, || {
        Box::pin(providers::finish_login(api, call, request, device))
    })
    .await
}
