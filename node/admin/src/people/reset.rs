//! Emails a password reset link to someone who has forgotten their password.

use super::codes::{self, HOUR_MICROS};
use super::record::PersonRecord;
use super::{PeopleService, commit, fields, invitations, login, refusal_status};
use sojourn_engine::access::AccessState;
use sojourn_engine::{audit, clock};
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::stored::OneTimeCode;
use sojourn_proto::{rpc, v1};
use std::time::Duration;
use tonic::Status;

const LINK_LIFETIME_MICROS: i64 = HOUR_MICROS;
/// How long after one link the next can be sent, in microseconds.
const MIN_RESEND_INTERVAL_MICROS: i64 = HOUR_MICROS / 12;
const SEND_TIMEOUT: Duration = Duration::from_secs(30);

pub(super) fn is_allowed(state: &AccessState) -> bool {
    let policy = state.login_policy();
    policy.email_reset && !policy.provider_only
}

/// Whether people can ask for a link.
pub(super) fn is_available(api: &ApiContext) -> bool {
    invitations::account_email_relay(api).is_some() && is_allowed(&api.catalog.access())
}

/// The person with this address, if they have a password and were not sent a link just now.
fn eligible_recipient(state: &AccessState, email: &str) -> Option<PersonRecord> {
    let is_recent = |link: &OneTimeCode| {
        link.expires_at - LINK_LIFETIME_MICROS + MIN_RESEND_INTERVAL_MICROS > clock::wall().0
    };
    PersonRecord::by_email(state, email).filter(|record| {
        !record.principal.disabled
            && !record.person.password_hash.is_empty()
            && !record.person.password_reset.as_ref().is_some_and(is_recent)
    })
}

pub(crate) async fn request(
    service: &PeopleService,
    call: CallContext,
    request: v1::RequestPasswordResetRequest,
) -> Result<v1::RequestPasswordResetResponse, Status> {
    let call = &call;
    let email = &fields::validate_email(&request.email)?;
    let here = || async move {
        if !is_available(service) {
            let text = "passwords cannot be reset by email here; ask an administrator";
            return Err(refusal_status("no_email_reset", text));
        }

        // Neither the response nor its timing may depend on the account, so the rest happens
        // afterwards.
        if eligible_recipient(&service.api.catalog.access(), email).is_some()
            && service.logins.reset_throttle.attempt_without_delay(email)
        {
            let api = service.api.clone();
            let email = email.clone();
            let call = call.with_timeout(SEND_TIMEOUT);
            tokio::spawn(audit::inherit_operation(async move {
                if let Err(why) = send(&api, &call, &email).await {
                    tracing::warn!(why, "a password reset link was not sent");
                }
            }));
        }
        Ok(v1::RequestPasswordResetResponse {})
    };

    login::run_on_catalog_owner(service, call, rpc::logins::RequestReset, &request, here).await
}

async fn send(api: &ApiContext, call: &CallContext, email: &str) -> Result<(), String> {
    let code = codes::generate();
    let issued = commit(api, call, |state, change| {
        let Some(mut record) = eligible_recipient(state, email) else {
            return Ok(false);
        };
        record.person.password_reset =
            Some(OneTimeCode { confirms: true, ..codes::new_record(&code, LINK_LIFETIME_MICROS) });
        record.save(change);
        Ok(true)
    });
    let issued = issued.await.map_err(|status| status.message().to_owned())?;
    if !issued.result {
        return Ok(());
    }

    let page = codes::invitation_page(api);
    let text = format!(
        "Someone asked to reset your Sojourn password. Choose a new one within an hour:\n\n{page}#{code}\n\n\
         The link works once. If you didn't ask for it, ignore this email; your password has not changed.\n"
    );
    let message = v1::Email {
        to: email.to_owned(),
        subject: "Reset your Sojourn password".to_owned(),
        text: Some(text),
        ..Default::default()
    };
    invitations::send(api, message, call.time_left()).await
}
