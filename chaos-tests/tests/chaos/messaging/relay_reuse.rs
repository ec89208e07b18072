//! Connections to the relay are reused without first checking that they are still open.

use crate::support::mailing::{OFFER, Shop, eventually};
use crate::support::publish;
use anyhow::{Result, ensure};
use sojourn_chaos_tests::mail::Step;
use sojourn_chaos_tests::process::Setup;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_relay_that_hangs_up_after_each_message_costs_no_attempt() -> Result<()> {
    let shop = Shop::open(Setup::default()).await?;
    shop.relay.hang_up_after_each_message();
    publish(&shop.client, OFFER).await?;
    for who in ["ann", "bob", "cy"] {
        ensure!(shop.offer(who, &format!("{who}@example.org")).await?);
        let timeline = shop.timeline(who, "offer").await?;
        ensure!(!timeline.contains("MAIL FROM"), "{timeline}");
    }
    ensure!((shop.relay.got().len(), shop.relay.greetings().len()) == (3, 3));
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn a_connection_that_goes_silent_is_replaced() -> Result<()> {
    for step in [Step::Sender, Step::Recipient] {
        let shop = Shop::open(Setup::default()).await?;
        publish(&shop.client, OFFER).await?;
        ensure!(shop.offer("ann", "ann@example.org").await?);
        shop.relay.stall(Some(step));
        shop.start("shop.offer", "bob").await?;
        eventually("a second connection", || shop.relay.stalled() >= 2).await?;
        shop.relay.stall(None);
        shop.settled("bob", "offer").await?;
        ensure!(shop.subjects("bob@example.org") == ["Offer"]);
    }
    Ok(())
}
