//! One-time codes, password reset by email, and the login policy.

use crate::access::offboarding::{command, trail};
use crate::access::people::{
    OTHER_PASSWORD, PASSWORD, WAIT_TIMEOUT, accept, anonymous, code, credentials, refusal_cause,
};
use crate::access::people::{invitation, run_as_person, service};
use crate::support::guarded::GuardedCluster;
use anyhow::{Context, Result};
use ring::hmac;
use sojourn_chaos_tests::faults::micros;
use sojourn_chaos_tests::mail::MailRelay;
use sojourn_chaos_tests::process::Setup;
use sojourn_chaos_tests::wait::until;
use sojourn_client::Client;
use sojourn_client::wire::{
    AcceptInvitationRequest, EnableOneTimeCodesRequest, InviteRequest, LoginRequest,
    UpdateLoginPolicyRequest,
};
use std::time::{Duration, SystemTime};

const ADA: &str = "ada@example.com";

/// The TOTP code that an authenticator app will show `ahead` 30-second steps from now.
fn app_code(key: &str, ahead: u64) -> Result<String> {
    let alphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567";
    let bits: String = key
        .chars()
        .filter_map(|letter| alphabet.find(letter))
        .map(|value| format!("{value:05b}"))
        .collect();
    let bytes = (0..bits.len())
        .step_by(8)
        .map(|at| u8::from_str_radix(&bits[at..at + 8], 2))
        .collect::<Result<Vec<_>, _>>()?;
    let step = SystemTime::UNIX_EPOCH.elapsed()?.as_secs() / 30 + ahead;
    let key = hmac::Key::new(hmac::HMAC_SHA1_FOR_LEGACY_USE_ONLY, &bytes);
    let tag = hmac::sign(&key, &step.to_be_bytes());
    let at = usize::from(tag.as_ref()[19] & 15);
    let number = u32::from_be_bytes(tag.as_ref()[at..at + 4].try_into()?) & 0x7fff_ffff;
    Ok(format!("{:06}", number % 1_000_000))
}

fn with_code(password: &str, code: &str) -> LoginRequest {
    LoginRequest { one_time_code: code.to_owned(), ..credentials(ADA, password) }
}

async fn join(guarded: &GuardedCluster, email: &str) -> Result<Client> {
    let request = InviteRequest { link_only: true, ..invitation("*", email, "super_admin") };
    let link = guarded.admin()?.invite(request).await?.link;
    guarded.client(&accept(guarded, &link).await?)
}

/// Enables one-time codes for Ada, and returns her authenticator key and recovery codes.
async fn enable_codes(ada: &Client) -> Result<(String, Vec<String>)> {
    let key = ada.generate_authenticator_key(ADA).await?.key;
    let request = EnableOneTimeCodesRequest {
        password: PASSWORD.to_owned(),
        code: app_code(&key, 0)?,
        key: key.clone(),
        ..Default::default()
    };
    let mut wrong = request.clone();
    wrong.password = OTHER_PASSWORD.to_owned();
    assert!(ada.enable_one_time_codes(wrong).await.is_err());
    Ok((key, ada.enable_one_time_codes(request).await?))
}

#[tokio::test]
async fn one_time_codes_work_once_and_can_be_required_and_reset() -> Result<()> {
    let guarded = GuardedCluster::start().await?;
    let root = guarded.admin()?;
    let visitor = anonymous(&guarded)?;
    let ada = join(&guarded, ADA).await?;
    let bob = join(&guarded, "bob@example.com").await?;
    let require = UpdateLoginPolicyRequest { require_codes: Some(true), ..Default::default() };
    assert_eq!(refusal_cause(ada.update_login_policy(require).await), "locks_out");
    let (key, recovery) = enable_codes(&ada).await?;

    let login = async |password: &str, code: &str| {
        refusal_cause(visitor.login(with_code(password, code)).await)
    };
    let next = app_code(&key, 1)?;
    assert_eq!(login(PASSWORD, "").await, "code_required");
    assert_eq!(login(OTHER_PASSWORD, &next).await, "wrong_password");
    assert_eq!(login(PASSWORD, &app_code(&key, 9)?).await, "wrong_one_time_code");
    let mut twice: [String; 2] =
        tokio::join!(login(PASSWORD, &next), login(PASSWORD, &next)).into();
    twice.sort();
    assert_eq!(twice, ["not refused", "wrong_one_time_code"]);
    let home = tempfile::tempdir()?;
    let typed = format!("{PASSWORD}\n{}", recovery[0].to_uppercase());
    for exit in [0, 1] {
        run_as_person(guarded.server(), home.path(), &typed, exit, "login ada@example.com").await?;
    }
    let renewed = ada.renew_recovery_codes(PASSWORD, &recovery[1]).await?;
    assert_eq!(login(PASSWORD, &recovery[2]).await, "wrong_one_time_code");
    ada.disable_one_time_codes(PASSWORD, &renewed[0]).await?;
    assert_eq!(login(PASSWORD, "").await, "not refused");
    let (_, recovery) = enable_codes(&ada).await?;

    ada.update_login_policy(require).await?;
    assert_eq!(refusal_cause(bob.current_person().await), "session_ended");
    assert_eq!(
        refusal_cause(ada.disable_one_time_codes(PASSWORD, &recovery[0]).await),
        "codes_required"
    );
    assert_eq!(refusal_cause(ada.reset_one_time_codes("*", ADA).await), "own_account");

    // Knowing the password does not allow replacing the key, and does not reset the count of wrong
    // codes.
    let key = visitor.generate_authenticator_key(ADA).await?.key;
    let setting_up =
        LoginRequest { authenticator_key: key.clone(), ..with_code(PASSWORD, &app_code(&key, 1)?) };
    until("a delay", WAIT_TIMEOUT, async || {
        let refused = service(guarded.server())?.login(setting_up.clone()).await;
        let code = refused.err().context("the key was replaced")?.code();
        Ok((code == tonic::Code::ResourceExhausted).then_some(()))
    })
    .await?;

    root.reset_one_time_codes("*", ADA).await?;
    assert_eq!(refusal_cause(ada.current_person().await), "session_ended");
    assert_eq!(login(PASSWORD, &recovery[1]).await, "code_setup_required");
    let request = LoginRequest { one_time_code: app_code(&key, 0)?, ..setting_up };
    assert_eq!(visitor.login(request).await?.recovery_codes.len(), 10);

    let rows = trail(&guarded, "--object ada@example.com").await?;
    for operation in ["EnableCodes", "DisableCodes", "RenewRecoveryCodes", "ResetCodes"] {
        assert!(rows.contains(operation), "{operation}: {rows}");
    }
    assert!(!guarded.server().stderr().contains(&key));
    Ok(())
}

#[tokio::test]
async fn an_emailed_reset_link_works_once_and_still_needs_a_code() -> Result<()> {
    let relay = MailRelay::listen(0).await?;
    let setup = Setup::default()
        .with_faults()
        .env("SOJOURN_EMAIL__RELAY", &relay.url())
        .env("SOJOURN_EMAIL__FROM", "sojourn@example.org");
    let guarded = GuardedCluster::start_with(1, setup).await?;
    let visitor = anonymous(&guarded)?;
    let ada = join(&guarded, ADA).await?;
    let (_, recovery) = enable_codes(&ada).await?;
    let emailed_code = async |count: usize| {
        let mail = until("an email", WAIT_TIMEOUT, async || {
            Ok(relay.received().into_iter().nth(count - 1))
        })
        .await?;
        assert_eq!(mail.to, ADA);
        anyhow::Ok(code(&mail.part("text/plain")))
    };

    for email in ["nobody@example.com", "Ada@example.com", ADA] {
        visitor.request_password_reset(email).await?;
    }
    let link = emailed_code(1).await?;
    // Requesting a reset does not invalidate the current password.
    visitor.login(with_code(PASSWORD, &recovery[0])).await?;
    let reset = async |code: &str| {
        let request = AcceptInvitationRequest {
            code: link.clone(),
            password: OTHER_PASSWORD.to_owned(),
            one_time_code: code.to_owned(),
            ..Default::default()
        };
        visitor.accept_invitation(request).await
    };
    assert_eq!(refusal_cause(reset("").await), "code_required");
    assert_eq!(refusal_cause(reset(&recovery[0]).await), "wrong_one_time_code");
    let session = guarded.client(&reset(&recovery[1]).await?.token)?;
    assert_eq!(refusal_cause(reset(&recovery[2]).await), "unknown_invitation");
    assert_eq!(refusal_cause(ada.current_person().await), "session_ended");
    assert_eq!(refusal_cause(visitor.login(credentials(ADA, PASSWORD)).await), "wrong_password");
    assert_eq!(relay.received().len(), 1);
    assert!(trail(&guarded, "--operation Logins.RequestReset").await?.contains(ADA));

    // Shortening the session length also affects existing sessions.
    visitor.request_password_reset(ADA).await?;
    let second = emailed_code(2).await?;
    visitor.invitation(&second).await?;
    command(&guarded, &guarded.root, "user policy --session-length 30m").await?;
    session.current_person().await?;
    guarded.server().faults()?.set_clock_ahead(micros(Duration::from_secs(61 * 60)))?;
    until("the session's end", WAIT_TIMEOUT, async || Ok(session.current_person().await.err()))
        .await?;
    assert_eq!(refusal_cause(visitor.invitation(&second).await), "unknown_invitation");

    command(&guarded, &guarded.root, "user policy --email-reset false").await?;
    assert_eq!(refusal_cause(visitor.request_password_reset(ADA).await), "no_email_reset");
    let provider_only =
        UpdateLoginPolicyRequest { provider_only: Some(true), ..Default::default() };
    assert_eq!(
        refusal_cause(guarded.admin()?.update_login_policy(provider_only).await),
        "no_provider"
    );
    Ok(())
}
