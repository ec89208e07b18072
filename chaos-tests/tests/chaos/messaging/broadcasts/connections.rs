//! A backlog opens more connections to the relay, and a refused connection costs no attempt.

use super::{
    SEND_COMMAND, WAIT_TIMEOUT, addresses, open_shop_with_members, prepare, recipients, run, setup,
    wait_until_sent,
};
use crate::support::ensure_contains;
use crate::support::mailing::{Shop, eventually};
use anyhow::{Context, Result, ensure};
use sojourn_chaos_tests::mail::{ConnectionRefusal, MailRelay, Step};
use sojourn_chaos_tests::process::Server;
use sojourn_chaos_tests::wait::until;
use std::time::Duration;

const TOO_MANY: ConnectionRefusal = ConnectionRefusal::Greeting("421 too many connections");
const REFUSED_AT_MAIL: ConnectionRefusal = ConnectionRefusal::Command("MAIL", "451 4.7.0 busy");

/// Starts the broadcast with the relay stalled, and waits until eight emails have their turn and
/// the rest are queued.
async fn build_backlog(shop: &Shop, members: usize) -> Result<()> {
    shop.relay.stall(Some(Step::End));
    run(&shop.server.commands(), 0, &format!("{SEND_COMMAND} --at-most {members}")).await?;
    let waiting = format!("sojourn_email_waiting {}\n", members - 8);
    until(&waiting, WAIT_TIMEOUT, async || {
        let (_, metrics) = shop.server.http("/metrics").await?;
        Ok((metrics.contains(&waiting) && metrics.contains("sojourn_email_sending 8\n"))
            .then_some(()))
    })
    .await
}

async fn ensure_each_is_sent_at_the_first_attempt(shop: &Shop, members: usize) -> Result<()> {
    shop.relay.stall(None);
    wait_until_sent(&shop.client).await?;
    ensure!(recipients(&shop.relay) == addresses(0..members));
    ensure_contains(&shop.server.http("/metrics").await?.1, "sojourn_email_relay_errors_total 0\n")
}

/// Has the relay greet the node without accepting an email. Until then, the node follows a hang-up
/// with a probe for TLS, which the relay would count as another refused connection.
async fn get_greeted(shop: &Shop) -> Result<()> {
    shop.relay.refuse("nobody@", "550 5.1.1 unknown");
    run(&shop.server.commands(), 1, "relay test --to nobody@example.org").await?;
    Ok(())
}

/// Three emails are being sent, and five have had their connections refused.
async fn shop_with_refused_connections(refusal: ConnectionRefusal) -> Result<Shop> {
    let with_login = setup()
        .env("SOJOURN_EMAIL__USER", "shop")
        .env("SOJOURN_EMAIL__PASSWORD_ENV", "RELAY_PASSWORD")
        .env("RELAY_PASSWORD", "secret");
    let (shop, _) = open_shop_with_members(with_login, 20).await?;
    if matches!(refusal, ConnectionRefusal::HangUp) {
        get_greeted(&shop).await?;
    }

    shop.relay.limit_connections(3, refusal);
    build_backlog(&shop, 20).await?;
    let is_full = || shop.relay.refused_connections() == 5 && shop.relay.stalled() == 3;
    eventually("five connections are refused", is_full).await?;
    Ok(shop)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_refused_smtp_connection_does_not_count_as_an_attempt_while_other_connections_work()
-> Result<()> {
    let shop = shop_with_refused_connections(TOO_MANY).await?;
    ensure_each_is_sent_at_the_first_attempt(&shop, 20).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn an_smtp_refusal_at_any_step_up_to_mail_from_does_not_count_as_an_attempt() -> Result<()> {
    for refusal in [
        ConnectionRefusal::HangUp,
        ConnectionRefusal::Greeting("554 no service"),
        ConnectionRefusal::Command("EHLO", "421 4.7.0 try later"),
        ConnectionRefusal::Command("AUTH", "535 5.7.8 too many sessions"),
        REFUSED_AT_MAIL,
    ] {
        let shop = shop_with_refused_connections(refusal).await?;
        let sent = ensure_each_is_sent_at_the_first_attempt(&shop, 20).await;
        sent.with_context(|| format!("{refusal:?}"))?;
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn an_opt_out_stops_an_email_that_waits_for_another_connection() -> Result<()> {
    let shop = shop_with_refused_connections(REFUSED_AT_MAIL).await?;
    for address in addresses(0..20) {
        shop.run(&["suppression", "add", &address]).await?;
    }
    shop.relay.stall(None);
    let counts = wait_until_sent(&shop.client).await?;
    ensure!((shop.relay.count(), counts.skipped) == (3, 17), "{counts:?}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn a_named_relay_gets_extra_connections_up_to_its_limit_until_the_backlog_ends() -> Result<()>
{
    for refusal in [TOO_MANY, REFUSED_AT_MAIL, ConnectionRefusal::Silence] {
        let server = Server::start(setup()).await?;
        let unused = MailRelay::listen(0).await?;
        let relay = MailRelay::listen(0).await?;
        relay.limit_connections(12, refusal);
        relay.delay(Duration::from_millis(200));

        let shop = Shop { client: server.client()?, server, relay };
        shop.run(&["relay", "put", &unused.url(), "--from", "shop@example.org"]).await?;
        shop.run(&["relay", "put", &shop.relay.url(), "--name", "news", "--class", "broadcast"])
            .await?;
        prepare(&shop.client, 150).await?;
        build_backlog(&shop, 150).await?;
        ensure_each_is_sent_at_the_first_attempt(&shop, 150).await?;

        let refused = shop.relay.refused_connections();
        ensure!((1..=64 - 12).contains(&refused), "{refusal:?}: {refused}");
        eventually("the extra connections close", || shop.relay.open_connections() <= 8).await?;
    }
    Ok(())
}
