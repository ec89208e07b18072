//! `reorder_within` on a real server, where early signals are read back from history.

use crate::consent::restores::{backup, restore};
use crate::privacy::erasure::{erase, until_receipt};
use crate::support::disk_search::search;
use crate::support::mailing::Shop;
use crate::support::{customer, ensure_contains, execution, now, publish, send, signal};
use anyhow::{Result, ensure};
use jiff::Timestamp;
use serde_json::json;
use sojourn_chaos_tests::hook::Hook;
use sojourn_chaos_tests::process::Setup;
use sojourn_client::{Identifier, Signal};

const ORDER_JOURNEY: &str = r#"
journey: order
reorder_within: 3d
entry: [{ on: order.placed }]
stages:
  - stage: placed
    enter:
      - email: { to: "{{ customer.id }}@example.org", subject: Demand, text: Hello. }
      - webhook: { to: erp, body: { stage: placed } }
    transitions: [{ to: paid, on: order.paid }]
  - stage: paid
    enter:
      - email: { to: "{{ customer.id }}@example.org", subject: Receipt, text: Hello., required: true }
      - webhook: { to: erp, body: { stage: paid } }
    transitions: [{ to: shipped, on: order.shipped }]
  - stage: shipped
    enter:
      - webhook: { to: erp, body: { stage: shipped } }
      - email: { to: "{{ customer.id }}@example.org", subject: Parcel, text: Hello. }
    end: converted
"#;

fn order_signal(step: &str, who: &Identifier, minutes_ago: i64) -> Result<Signal> {
    let time = Timestamp::from_microsecond(now() - minutes_ago * 60_000_000)?;
    Ok(signal(&format!("order.{step}"), who, &format!("{step}-{}", who.value)).time(time))
}

const BOOKING_JOURNEY: &str = r#"
journey: booking
reorder_within: 3d
entry: [{ on: order.booked }]
exit: [{ on: order.cancelled }]
stages:
  - stage: booked
    enter: [{ email: { to: "{{ customer.id }}@example.org", subject: Demand, text: Hello. } }]
    transitions: [{ to: paid, when: customer.paid == true }]
  - { stage: paid }
"#;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_email_overtaken_by_an_early_signal_is_withdrawn_and_a_missed_entry_is_reported()
-> Result<()> {
    let shop = Shop::open(Setup::default()).await?;
    publish(&shop.client, BOOKING_JOURNEY).await?;
    let ann = customer("ann");

    let payment = order_signal("synced", &ann, 20)?.attributes(&json!({ "paid": true }))?;
    send(&shop.client, payment).await?;
    send(&shop.client, order_signal("booked", &ann, 30)?).await?;
    ensure_contains(&shop.wait_until_settled("ann", "booking").await?, "overtaken")?;
    ensure!(shop.subjects("ann@example.org").is_empty());

    send(&shop.client, signal("order.booked", &ann, "again")).await?;
    let receipt = send(&shop.client, order_signal("cancelled", &ann, 10)?).await?;
    ensure_contains(&receipt.notes.join("\n"), "started no run")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_attributes_earlier_value_survives_a_merge_and_a_restore_but_not_an_erasure()
-> Result<()> {
    let setup = || Setup { shards: 2, ..Setup::default() };
    let mut lost = Shop::open(setup()).await?;
    lost.run(&["identity", "put", "id", "payer"]).await?;
    publish(&lost.client, BOOKING_JOURNEY).await?;
    let sync = async |who: &Identifier, id: &str, has_paid: bool| {
        let synced = signal("order.synced", who, id).attributes(&json!({ "paid": has_paid }))?;
        send(&lost.client, synced).await
    };

    let [repeated, changed, merged, erased] =
        ["repeated", "changed", "merged", "erased"].map(customer);
    let payer = Identifier::new("payer", "p1");
    for (who, has_paid) in [(&repeated, true), (&changed, false), (&merged, true), (&erased, true)]
    {
        sync(who, "before", has_paid).await?;
    }
    let cli = lost.server.commands();
    let erasure = erase(&cli, "id=erased").await?;
    until_receipt(&cli, &erasure, |receipt| receipt["state"] == "complete").await?;

    let booked_at = Timestamp::from_microsecond(now())?;
    for who in [&repeated, &changed, &payer, &erased] {
        sync(who, "after", true).await?;
    }
    lost.run(&["customer", "merge", "payer=p1", "--into", "id=merged", "--reason=same"]).await?;

    let export = lost.run(&["customer", "export", "id=changed"]).await?;
    let earlier = export.lines().find(|line| line.contains("earlier_attributes"));
    ensure_contains(earlier.unwrap_or_default(), r#"{"paid":false}"#)?;

    let place = lost.server.scratch().join("backups").display().to_string();
    let id = backup(&lost.server, &place).await?;
    lost.server.kill()?;
    let (shop, _) = restore(&place, &id, setup()).await?;

    // The email is overtaken only if the customer had not yet paid when they booked.
    for (who, is_sent) in [(repeated, true), (changed, false), (merged, true), (erased, false)] {
        send(&shop.client, signal("order.booked", &who, "booked").time(booked_at)).await?;
        let timeline = shop.wait_until_settled(&who.value, "booking").await?;
        let subjects = shop.subjects(&format!("{}@example.org", who.value));
        ensure!(subjects.len() == usize::from(is_sent), "{who:?}: {timeline}");
        ensure!(timeline.contains("overtaken") != is_sent, "{who:?}: {timeline}");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn an_erasure_removes_the_timelines_copy_of_an_early_signal_from_disk() -> Result<()> {
    const MARKER: &str = "Zq7Wx3Kv9Jm2";
    let mut shop = Shop::open(Setup::default()).await?;
    publish(&shop.client, BOOKING_JOURNEY).await?;
    let ann = customer("ann");
    send(&shop.client, signal("order.cancelled", &ann, MARKER)).await?;
    send(&shop.client, order_signal("booked", &ann, 30)?).await?;
    ensure_contains(&shop.wait_until_settled("ann", "booking").await?, MARKER)?;

    let cli = shop.server.commands();
    let id = erase(&cli, "id=ann").await?;
    until_receipt(&cli, &id, |receipt| receipt["state"] == "complete").await?;
    shop.server.stop().await?;

    let found = search(&shop.server.data(), &[MARKER], &[])?;
    ensure!(found.places.is_empty(), "{:?}", found.places);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn early_signals_survive_a_kill_and_a_merge_but_not_an_erasure() -> Result<()> {
    let erp = Hook::listen(b"").await?;
    let mut shop = Shop::open(Setup { shards: 2, ..Setup::default() }).await?;
    shop.run(&["endpoint", "put", "erp", "--url", erp.url()]).await?;
    shop.run(&["identity", "put", "id", "payer"]).await?;
    publish(&shop.client, ORDER_JOURNEY).await?;

    let [ann, bob, cy] = ["ann", "bob", "cy"].map(customer);
    let [payer, erased] = ["p1", "erased"].map(|value| Identifier::new("payer", value));
    // A time in the future counts as the arrival.
    send(&shop.client, order_signal("shipped", &ann, -2)?).await?;
    for who in [&ann, &payer, &erased] {
        send(&shop.client, order_signal("paid", who, 20)?).await?;
    }
    shop.server.kill_and_restart().await?;
    shop.client = shop.server.client()?;

    send(&shop.client, order_signal("placed", &ann, 30)?).await?;
    ensure_contains(&shop.wait_until_settled("ann", "order").await?, "overtaken")?;
    let subjects = shop.subjects("ann@example.org");
    ensure!(subjects == ["Parcel", "Receipt"], "{subjects:?}");
    let stages = Vec::from_iter(erp.received().iter().map(|call| call.body["stage"].clone()));
    ensure!(stages == ["placed", "paid", "shipped"], "{stages:?}");

    // Only the shipment says that the payer is Bob.
    send(&shop.client, order_signal("placed", &bob, 30)?).await?;
    send(&shop.client, order_signal("shipped", &bob, 10)?.customer("payer", "p1")).await?;
    ensure!(execution(&shop.client, &bob, "order").await?.stage == "shipped");

    // The same link finds no payment if the payer has been erased.
    send(&shop.client, order_signal("placed", &cy, 30)?).await?;
    shop.run(&["customer", "erase", "payer=erased", "--reason=asked", "--yes"]).await?;
    send(&shop.client, signal("order.shipped", &cy, "link").customer("payer", "erased")).await?;
    ensure!(execution(&shop.client, &cy, "order").await?.stage == "placed");
    Ok(())
}
