//! Broadcasts have a lower priority than other email, and slow down when the relay throttles them.

use super::{
    SEND_COMMAND, addresses, open_shop_with_members, recipients, run, setup, wait_until_sent,
};
use crate::support::mailing::{OFFER_JOURNEY, Shop};
use crate::support::publish;
use anyhow::{Result, ensure};
use sojourn_chaos_tests::mail::Step;
use sojourn_chaos_tests::scale::scaled;
use sojourn_chaos_tests::wait::until;

const URGENT_JOURNEY: &str = r#"
journey: urgent
entry: [{ on: shop.paid }]
stages:
  - stage: paid
    enter: [{ email: { to: sales@example.org, subject: Sale, text: x } }]
    transitions: [{ to: shipped, on: shop.shipped }]
  - stage: shipped
    enter: [{ email: { to: "{{ customer.email }}", subject: Receipt, text: x, required: true } }]
    end: done
"#;

const SIGNUP_JOURNEY: &str = r#"
journey: signup
entry: [{ on: shop.signup }]
stages:
  - stage: new
    enter:
      - email: { to: "{{ customer.email }}", subject: Welcome, text: x }
      - email: { to: "{{ customer.email }}", subject: Terms, text: x, required: true }
    end: done
"#;

/// Waits until one email is being sent and this many are queued.
async fn until_waiting(shop: &Shop, count: usize) -> Result<()> {
    let line = format!("sojourn_email_waiting {count}\n");
    until(&line, super::WAIT_TIMEOUT, async || {
        let is_sending = shop.relay.stalled() == 1;
        let (_, metrics) = shop.server.http("/metrics").await?;
        Ok((is_sending && metrics.contains(&line)).then_some(()))
    })
    .await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn urgent_email_goes_before_journeys_and_journeys_before_a_broadcast() -> Result<()> {
    let (shop, cli) =
        open_shop_with_members(setup().env("SOJOURN_EMAIL__CONNECTIONS", "1"), 80).await?;
    for journey in [OFFER_JOURNEY, URGENT_JOURNEY, SIGNUP_JOURNEY] {
        publish(&shop.client, journey).await?;
    }
    shop.relay.stall(Some(Step::End));
    run(&cli, 0, &format!("{SEND_COMMAND} --at-most 80")).await?;
    until_waiting(&shop, 79).await?;
    for (waiting, kind) in (80..).zip(["offer", "paid", "shipped", "signup"]) {
        shop.send_with_address(&format!("shop.{kind}"), "ann").await?;
        until_waiting(&shop, waiting).await?;
    }
    shop.relay.stall(None);
    ensure!(wait_until_sent(&shop.client).await?.sent == 80);
    shop.wait_until_settled("ann", "signup").await?;
    let subjects: Vec<_> = shop.relay.received().iter().map(|m| m.header("Subject")).collect();
    ensure!(subjects.len() == 85);
    // The urgent Terms email must follow the Welcome email, so Welcome inherits its priority.
    ensure!(
        subjects[..5] == ["News", "Sale", "Receipt", "Welcome", "Offer"]
            || subjects[..6] == ["News", "Sale", "Receipt", "Welcome", "Terms", "Offer"],
        "{subjects:?}"
    );
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn a_relay_that_accepts_14_emails_a_second_refuses_few() -> Result<()> {
    let members = scaled(300);
    let (shop, cli) = open_shop_with_members(setup(), members).await?;
    shop.relay.throttle(14);
    run(&cli, 0, &format!("{SEND_COMMAND} --at-most {members}")).await?;
    wait_until_sent(&shop.client).await?;
    ensure!(recipients(&shop.relay) == addresses(0..members));
    let attempts = shop.relay.attempted_recipients().len();
    let connections = shop.relay.greetings().len();
    eprintln!("{members} emails took {attempts} attempts and {connections} connections");
    ensure!(attempts * 10 <= members * 11 && connections <= 16);
    run(&cli, 0, "cluster status").await.map(drop)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_receipt_does_not_overtake_its_own_executions_queued_email() -> Result<()> {
    let (shop, cli) =
        open_shop_with_members(setup().env("SOJOURN_EMAIL__CONNECTIONS", "1"), 3).await?;
    publish(&shop.client, &URGENT_JOURNEY.replace("sales@example.org", "'{{ customer.email }}'"))
        .await?;
    shop.relay.stall(Some(Step::End));
    run(&cli, 0, &format!("{SEND_COMMAND} --at-most 3")).await?;
    until_waiting(&shop, 2).await?;
    for (waiting, kind) in (3..).zip(["shop.paid", "shop.shipped"]) {
        shop.send_with_address(kind, "ann").await?;
        until_waiting(&shop, waiting).await?;
    }
    shop.relay.stall(None);
    wait_until_sent(&shop.client).await?;
    let subjects = Vec::from_iter(shop.relay.received().iter().map(|m| m.header("Subject")));
    ensure!(subjects == ["News", "Sale", "Receipt", "News", "News"], "{subjects:?}");
    Ok(())
}
