//! How the SDK and CLI find their token, and what they do when it is replaced or rejected.

use crate::access::tls::{JOURNEY, admin};
use crate::support::certificates::{expect_exit, text};
use crate::support::{customer, ensure_contains, publish, send, signal};
use anyhow::{Context, Result};
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_chaos_tests::wait::until;
use sojourn_client::{Client, Outcome};
use std::cell::Cell;
use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt as _;
use std::time::Duration;

async fn start_with_access_control() -> Result<Server> {
    Server::start(Setup::default().env("SOJOURN_ACCESS__ENABLED", "true")).await
}

async fn create_account(server: &Server, name: &str, profile: &str) -> Result<String> {
    let create = ["account", "create", name, "--profile", profile];
    admin(server).expect_exit(0, &create).await?;
    new_token(server, name).await
}

async fn new_token(server: &Server, account: &str) -> Result<String> {
    expect_exit(0, admin(server).command(["token", "new", account])?).await
}

async fn revoke(server: &Server, token: &str) -> Result<()> {
    let id = &token[..16];
    admin(server).expect_exit(0, &["token", "revoke", id]).await?;
    Ok(())
}

#[tokio::test]
async fn no_call_fails_while_a_token_file_is_rotated() -> Result<()> {
    let server = start_with_access_control().await?;
    let mut token = create_account(&server, "shop", "admin").await?;
    let file = server.scratch().join("token");
    std::fs::write(&file, format!("{token}\n"))?;
    let builder = Client::builder(server.url()).token_file(&file);
    let client = builder.deadline(Duration::from_secs(30)).connect().await?;
    publish(&client, JOURNEY).await?;

    let sent = Cell::new(0_u32);
    let is_done = Cell::new(false);
    let calling = async {
        while !is_done.get() {
            let id = sent.get().to_string();
            send(&client, signal("web.signup", &customer(&id), &id)).await?;
            client.journeys().await?;
            sent.set(sent.get() + 1);
        }
        anyhow::Ok(())
    };
    let rotating = async {
        for _ in 0..6 {
            let next = new_token(&server, "shop").await?;
            std::fs::write(&file, &next)?;
            revoke(&server, &std::mem::replace(&mut token, next)).await?;
            let goal = sent.get() + 5;
            until("calls continue", Duration::from_secs(60), async || {
                Ok((sent.get() >= goal).then_some(()))
            })
            .await?;
        }
        is_done.set(true);
        anyhow::Ok(())
    };
    tokio::try_join!(calling, rotating)?;

    // If the token is revoked and not replaced, the client fails immediately instead of retrying
    // until its deadline.
    revoke(&server, &token).await?;
    let error = client.journeys().await.err().context("it was admitted")?;
    assert!(error.is_unauthenticated() && !error.is_unknown(), "{error}");
    ensure_contains(error.message(), &text(&file))?;
    let late = signal("web.signup", &customer("late"), "late");
    match client.send(late).await {
        Ok(Outcome::Done(_)) => anyhow::bail!("a revoked token sent a signal"),
        Err(error) | Ok(Outcome::Refused(error) | Outcome::Unknown(error)) => {
            assert!(error.is_unauthenticated(), "{error}");
        }
    }
    Ok(())
}

#[tokio::test]
async fn commands_use_the_first_token_that_they_find() -> Result<()> {
    let server = start_with_access_control().await?;
    let home = server.scratch();
    let command = |args: &[&str], variables: &[(&str, &str)]| {
        let mut command = server.cli(args)?;
        command.env("XDG_CONFIG_HOME", home);
        command.envs(variables.iter().copied());
        anyhow::Ok(command)
    };
    for args in [
        &["journey", "list"][..],
        &["signal", "send", "web.signup", "--customer", "id=ada"],
        &["worker", "score", "--", "true"],
    ] {
        ensure_contains(&expect_exit(1, command(args, &[])?).await?, "sojourn login")?;
    }

    let saved = create_account(&server, "saved", "viewer").await?;
    let credentials = home.join("sojourn/credentials.toml");
    std::fs::create_dir(home.join("sojourn"))?;
    let entry = format!("[servers.{:?}]\ntoken = {saved:?}\n", server.url());
    std::fs::write(&credentials, entry)?;
    std::fs::set_permissions(&credentials, Permissions::from_mode(0o644))?;
    ensure_contains(&expect_exit(2, command(&["whoami"], &[])?).await?, "chmod 600")?;
    std::fs::set_permissions(&credentials, Permissions::from_mode(0o600))?;
    let file = text(&home.join("token"));
    std::fs::write(&file, create_account(&server, "mounted", "viewer").await?)?;
    let exported = create_account(&server, "exported", "viewer").await?;
    let variables = [("SOJOURN_TOKEN_FILE", &*file), ("SOJOURN_TOKEN", &*exported)];
    for (count, account) in ["saved", "mounted", "exported"].into_iter().enumerate() {
        let whoami = command(&["whoami"], &variables[..count])?;
        ensure_contains(&expect_exit(0, whoami).await?, account)?;
    }

    let worker = command(&["worker", "score", "--", "true"], &variables)?;
    ensure_contains(&expect_exit(1, worker).await?, "actions.work")?;
    let malformed = format!("{exported} and more");
    let whoami = command(&["whoami"], &[("SOJOURN_TOKEN", &malformed)])?;
    let error = expect_exit(2, whoami).await?;
    ensure_contains(&error, "SOJOURN_TOKEN")?;
    assert!(!error.contains(&exported), "the error shows the token");
    Ok(())
}
