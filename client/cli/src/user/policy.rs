//! `user policy`: shows or changes the cluster's login policy.

use crate::access::token::parse_period;
use crate::exit::CliError;
use crate::table::{Align, Table};
use crate::{Output, show};
use serde_json::json;
use sojourn_sdk::Client;
use sojourn_sdk::wire::UpdateLoginPolicyRequest;
use std::time::Duration;

/// `sojourn user policy`.
#[derive(Debug, clap::Args)]
pub struct PolicyArgs {
    /// Turn off passwords, so that people can log in only through a provider
    #[arg(long, value_name = "BOOL")]
    provider_only: Option<bool>,
    /// Require one-time codes from everyone who logs in with a password
    #[arg(long, value_name = "BOOL")]
    require_codes: Option<bool>,
    /// Let people ask for a password reset link by email
    #[arg(long, value_name = "BOOL")]
    email_reset: Option<bool>,
    /// How long a session lasts, from 5m to 30d
    #[arg(long, value_name = "TIME", value_parser = parse_period)]
    session_length: Option<Duration>,
    /// How long a browser's session lasts without use, from 5m to 30d
    #[arg(long, value_name = "TIME", value_parser = parse_period)]
    idle_timeout: Option<Duration>,
}

pub(super) async fn run(
    args: PolicyArgs,
    client: &Client,
    output: &mut Output,
) -> Result<(), CliError> {
    let seconds = |time: Duration| u32::try_from(time.as_secs()).unwrap_or(u32::MAX);
    let request = UpdateLoginPolicyRequest {
        provider_only: args.provider_only,
        require_codes: args.require_codes,
        email_reset: args.email_reset,
        session_seconds: args.session_length.map(seconds),
        idle_seconds: args.idle_timeout.map(seconds),
    };
    let policy = if request == UpdateLoginPolicyRequest::default() {
        client.login_policy().await.map_err(CliError::from_query)?
    } else {
        client.update_login_policy(request).await?
    };

    if output.json() {
        output.value(&json!({
            "provider_only": policy.provider_only,
            "require_codes": policy.require_codes,
            "email_reset": policy.email_reset,
            "session_seconds": policy.session_seconds,
            "idle_seconds": policy.idle_seconds,
        }));
        return Ok(());
    }

    let mut table = Table::new(&[("setting", Align::Left), ("value", Align::Left)]);
    for (setting, value) in [
        ("provider only", policy.provider_only.to_string()),
        ("require codes", policy.require_codes.to_string()),
        ("email reset", policy.email_reset.to_string()),
        ("session length", show::duration_from_seconds(policy.session_seconds.into())),
        ("idle timeout", show::duration_from_seconds(policy.idle_seconds.into())),
    ] {
        table.row([setting.to_owned(), value]);
    }
    output.data(table);
    Ok(())
}
