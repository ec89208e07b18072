//! The cluster's login policy: which ways to log in are allowed, and how long sessions last.

use super::record::PersonRecord;
use super::{PeopleService, commit, refusal_status, sessions};
use sojourn_engine::access::AccessState;
use sojourn_node_runtime::errors::invalid_field;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::stored::{AccessChange, Credential, LoginSettings, Person};
use sojourn_proto::v1::{self, LoginPolicy};
use std::ops::RangeInclusive;
use tonic::Status;

/// The allowed lengths of a session and of its idle timeout, in seconds.
const SESSION_SECONDS_RANGE: RangeInclusive<u32> = 300..=30 * 86_400;

/// Fails if passwords are turned off.
pub(super) fn require_passwords(state: &AccessState) -> Result<(), Status> {
    if state.login_policy().provider_only {
        let text = "passwords are turned off; log in through your provider, in the console or with \
                    `sojourn login --browser`";
        return Err(refusal_status("provider_only", text));
    }
    Ok(())
}

/// Saves the default policy along with a cluster's first person, whose arrival would otherwise
/// change it.
pub(super) fn persist_default_policy(state: &AccessState, change: &mut AccessChange) {
    let policy = state.login_policy();
    if state.logins.policy.is_none() && policy.email_reset && !change.put_principals.is_empty() {
        let logins = change.logins.get_or_insert_with(|| state.logins.clone());
        logins.policy = Some(policy);
    }
}

/// Checks that new settings leave some way to log in.
pub(super) fn check_settings(logins: &LoginSettings) -> Result<(), Status> {
    if logins.providers.is_empty() && logins.policy.is_some_and(|policy| policy.provider_only) {
        let text = "nobody could log in, because passwords would be turned off without a login provider; add a \
                    provider, or allow passwords with `sojourn user policy --provider-only false`";
        return Err(refusal_status("no_provider", text));
    }
    Ok(())
}

/// Whether the policy lets a person log in as they do now.
fn allows_login(policy: &LoginPolicy, person: &Person) -> bool {
    person.identity.is_some()
        || (!policy.provider_only && (!policy.require_codes || person.authenticator.is_some()))
}

pub(crate) async fn get(
    service: &PeopleService,
    _: CallContext,
    _: v1::GetLoginPolicyRequest,
) -> Result<LoginPolicy, Status> {
    Ok(service.api.catalog.access().login_policy())
}

pub(crate) async fn update(
    service: &PeopleService,
    call: &CallContext,
    request: &v1::UpdateLoginPolicyRequest,
) -> Result<LoginPolicy, Status> {
    for (field, seconds) in
        [("session_seconds", request.session_seconds), ("idle_seconds", request.idle_seconds)]
    {
        if seconds.is_some_and(|seconds| !SESSION_SECONDS_RANGE.contains(&seconds)) {
            return Err(invalid_field(field, "expected 5 minutes to 30 days"));
        }
    }

    let updated = commit(service, call, |state, change| {
        let old = state.login_policy();
        let new = LoginPolicy {
            provider_only: request.provider_only.unwrap_or(old.provider_only),
            require_codes: request.require_codes.unwrap_or(old.require_codes),
            email_reset: request.email_reset.unwrap_or(old.email_reset),
            session_seconds: request.session_seconds.unwrap_or(old.session_seconds),
            idle_seconds: request.idle_seconds.unwrap_or(old.idle_seconds),
        };
        if new == old && state.logins.policy.is_some() {
            return Ok(new);
        }

        let caller = PersonRecord::by_id(state, call.caller.principal);
        if caller.is_some_and(|caller| !allows_login(&new, &caller.person)) {
            let text = if new.provider_only {
                "you log in with a password, so this would lock you out; make this change while logged in through a \
                 provider, or over the admin socket"
            } else {
                "set up one-time codes for your own account before you require them"
            };
            return Err(refusal_status("locks_out", text));
        }

        change.logins = Some(LoginSettings { policy: Some(new), ..state.logins.clone() });
        enforce_on_sessions(state, change, &new);
        Ok(new)
    });
    Ok(updated.await?.result)
}

/// Ends the sessions that a policy would not have started, and shortens those that it would have
/// ended sooner.
fn enforce_on_sessions(state: &AccessState, change: &mut AccessChange, policy: &LoginPolicy) {
    let (lifetime, idle) = sessions::timeouts_in_micros(policy);
    for record in PersonRecord::filter(state, |_, _| true) {
        let open = sessions::unexpired_sessions(state, record.principal.id);
        if !allows_login(policy, &record.person) {
            if !open.is_empty() || record.person.login_code.is_some() {
                sessions::end_all(state, change, record, None);
            }
            continue;
        }
        for session in open {
            let shortened = Credential {
                expires_at: (session.expires_at).map(|at| at.min(session.created_at + lifetime)),
                idle_timeout: session.idle_timeout.map(|timeout| timeout.min(idle)),
                ..session.clone()
            };
            if shortened != *session {
                change.put_credentials.push(shortened);
            }
        }
    }
}
