//! Connections to the relay are reused without first checking that they are still open.

use crate::support::mailing::{OFFER_JOURNEY, Shop, eventually};
use crate::support::publish;
use anyhow::{Result, ensure};
use sojourn_chaos_tests::mail::Step;
use sojourn_chaos_tests::process::Setup;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_relay_that_hangs_up_after_each_message_costs_no_attempt() -> Result<()> {
    let shop = Shop::open(Setup::default()).await?;
    shop.relay.hang_up_after_each_message();
    publish(&shop.client, OFFER_JOURNEY).await?;
    for who in ["ann", "bob", "cy"] {
        ensure!(shop.send_offer(who, &format!("{who}@example.org")).await?);
        let timeline = shop.timeline(who, "offer").await?;
        ensure!(!timeline.contains("MAIL FROM"), "{timeline}");
    }
    ensure!((shop.relay.received().len(), shop.relay.greetings().len()) == (3, 3));
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn a_connection_that_goes_silent_is_replaced() -> Result<()> {
    for step in [Step::Sender, Step::Recipient] {
        let shop = Shop::open(Setup::default()).await?;
        publish(&shop.client, OFFER_JOURNEY).await?;
        ensure!(shop.send_offer("ann", "ann@example.org").await?);
        shop.relay.stall(Some(step));
        shop.send_with_address("shop.offer", "bob").await?;
        eventually("a second connection", || shop.relay.stalled() >= 2).await?;
        shop.relay.stall(None);
        shop.wait_until_settled("bob", "offer").await?;
        ensure!(shop.subjects("bob@example.org") == ["Offer"]);
    }
    Ok(())
}
