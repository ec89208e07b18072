//! Connections to the relay are reused without asking first.

use crate::support::mailing::{OFFER, Shop};
use crate::support::publish;
use anyhow::{Result, ensure};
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
