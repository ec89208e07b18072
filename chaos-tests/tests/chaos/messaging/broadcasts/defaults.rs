//! Whom a broadcast reaches when its sender has set no option, in a new workspace and in an
//! upgraded one.

use super::schedules::{local_time_after, until_alert};
use super::{
    NEWS_TEMPLATE, SEND_COMMAND, address, addresses, open_shop_with_members, recipients, run,
    set_attributes, setup,
};
use crate::compatibility::upgrade::start_on_fixture;
use crate::journeys::batches::words;
use crate::support::ensure_contains;
use crate::support::mailing::Shop;
use anyhow::{Result, ensure};
use serde_json::json;
use sojourn_chaos_tests::cli::Cli;
use sojourn_chaos_tests::mail::MailRelay;
use sojourn_client::Client;
use sojourn_client::wire::AlertKind;
use std::time::Duration;

const TOPICS: &str = "topics: [{ topic: letters }, { topic: offers }]";

/// Adds the tagged customers `crm=0` to `crm=3`, who were never asked. The last has the first one's
/// address.
async fn add_readers(client: &Client) -> Result<()> {
    client.put_template("news", NEWS_TEMPLATE, None, "ann").await?;
    for n in 0..4 {
        let attributes = json!({ "email": address(n % 3), "tags": ["reader"] });
        set_attributes(client, &format!("crm={n}"), attributes).await?;
    }
    Ok(())
}

fn send_command(name: &str, flags: &str) -> String {
    let command = format!("broadcast send {name} --tag reader --template news --at-most 4 {flags}");
    command.trim_end().to_owned()
}

/// Runs a command that waits for a broadcast, and returns the addresses that got its email.
async fn newly_reached(cli: &Cli, relay: &MailRelay, command: &str) -> Result<Vec<String>> {
    let before = relay.count();
    run(cli, 0, &format!("{command} --wait")).await?;

    let mut reached = Vec::from_iter(relay.received().into_iter().skip(before).map(|mail| mail.to));
    reached.sort();
    Ok(reached)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn by_default_each_address_that_wants_a_broadcast_gets_it_once() -> Result<()> {
    let Shop { server, relay, client } = Shop::open(setup()).await?;
    let cli = server.commands();
    let send = async |name, flags| newly_reached(&cli, &relay, &send_command(name, flags)).await;
    add_readers(&client).await?;

    let refusal = run(&cli, 1, &send_command("one", "")).await?;
    for expected in ["would reach nobody", "customer record-consent", "require_consent: none"] {
        ensure_contains(&refusal, expected)?;
    }
    ensure!(client.broadcasts().await?.is_empty());

    for n in [0, 1, 3] {
        run(&cli, 0, &format!("customer subscribe crm={n}")).await?;
    }
    assert_eq!(send("one", "").await?, addresses([0, 1]));
    assert_eq!(send("two", "--per-customer").await?, addresses([0, 0, 1]));

    client.put_contact_policy(TOPICS, "ann").await?;
    run(&cli, 0, "customer subscribe crm=2").await?;
    for (n, topic) in [(1, "letters"), (2, "letters"), (2, "offers")] {
        run(&cli, 0, &format!("customer unsubscribe crm={n} --topic {topic}")).await?;
    }
    ensure_contains(&run(&cli, 1, &send_command("three", "")).await?, "(letters, offers)")?;
    assert_eq!(send("three", "--topic letters").await?, addresses([0]));

    let review = "broadcast send four --tag reader --template news --no-topic";
    let review = cli.json(&words(review)).await?;
    let left = json!({ "code": "left_every_topic", "reason": "left every topic", "count": 1 });
    ensure!(review["reached"] == 2 && review["excluded"][0] == left, "{review}");
    assert_eq!(send("four", "--no-topic").await?, addresses([0, 1]));
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_scheduled_broadcast_whose_audience_stays_empty_fails_with_an_alert() -> Result<()> {
    let (shop, cli) = open_shop_with_members(setup().with_faults(), 0).await?;
    let send = format!("{SEND_COMMAND} --at-most 5");
    ensure_contains(&run(&cli, 1, &send).await?, "has no members")?;

    run(&cli, 0, &format!("{send} --at {}", local_time_after("UTC", 600)?)).await?;
    shop.server.faults()?.skip(Duration::from_secs(600))?;
    ensure_contains(&run(&cli, 1, "broadcast show news --wait").await?, "reached nobody")?;
    ensure_contains(&until_alert(&shop.client, AlertKind::Late).await?.title, "reached nobody")?;
    ensure!(recipients(&shop.relay).is_empty());
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_upgrade_keeps_scheduled_broadcasts_and_refuses_new_ones_that_would_do_less()
-> Result<()> {
    let relay = MailRelay::listen(0).await?;
    let mut server = start_on_fixture("0.6.0").await?;
    let client = server.client()?;
    let cli = server.commands();
    run(&cli, 0, &format!("relay put {} --from shop@example.org", relay.url())).await?;
    add_readers(&client).await?;
    client.put_contact_policy(TOPICS, "ann").await?;
    for topic in ["letters", "offers"] {
        run(&cli, 0, &format!("customer unsubscribe crm=2 --topic {topic}")).await?;
    }

    let scheduled = send_command("old", "--at 2099-01-05T09:00");
    run(&cli, 0, &scheduled).await?;
    run(&cli, 0, "cluster upgrade --finish").await?;
    // A clean stop writes a checkpoint, which must remember the upgrade.
    server.stop().await?;
    server.restart().await?;
    let cli = server.commands();

    ensure_contains(&run(&cli, 0, &scheduled).await?, "not sent again")?;
    run(&cli, 0, "broadcast reschedule old --now").await?;
    ensure_contains(&run(&cli, 0, "broadcast show old --wait").await?, "one email per customer")?;
    assert_eq!(recipients(&relay), addresses([0, 0, 1, 2]));

    let empty =
        send_command("empty", "--no-topic --at 2099-01-05T09:00").replace("reader", "later");
    ensure_contains(&run(&cli, 1, &empty).await?, "it has no members yet")?;

    run(&cli, 0, "customer subscribe crm=1").await?;
    let new = send_command("new", "--no-topic");
    ensure_contains(&run(&cli, 1, &new).await?, "who were never asked (2 of 4)")?;
    server
        .client()?
        .put_contact_policy(&format!("{TOPICS}\nrequire_consent: broadcasts"), "ann")
        .await?;
    assert_eq!(newly_reached(&cli, &relay, &new).await?, addresses([1]));
    Ok(())
}
