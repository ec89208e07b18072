//! An erased customer's opt-out holds until they consent again, whichever address they return with.

use crate::consent::vendors::{Vendors, new_id};
use crate::support::mailing::{OFFER, Shop};
use crate::support::{publish, says};
use anyhow::{Result, ensure};
use serde_json::json;
use sojourn_chaos_tests::process::Setup;
use sojourn_client::{Command, EraseOptions, Identifier};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_their_own_consent_ends_an_erased_customers_opt_out() -> Result<()> {
    let shop = Shop::open(Setup::default()).await?;
    let (client, command) = (&shop.client, || Command::new("test", "a ticket"));
    let run = async |line: &str| shop.run(&Vec::from_iter(line.split(' '))).await;
    let id = |who: &str| Identifier::new("id", who);
    let erase = async |key: Identifier| {
        client
            .erase_customer(&key, &command(), EraseOptions::default())
            .await
    };
    let is_reached = async |who: &str| shop.offer(who, &format!("{who}@example.net")).await;
    publish(client, OFFER).await?;
    run("identity put id").await?;
    client
        .put_contact_policy("topics: [{ topic: news }, { topic: offers }]", "test")
        .await?;
    run("customer unsubscribe id=ann --topic news").await?;
    let topics = run("customer topics id=ann --json").await?;
    for who in ["ann", "bo", "cy"] {
        shop.tell("email.unsubscribed", who, json!({})).await?;
        erase(id(who)).await?;
        ensure!(!is_reached(who).await?, "{who}");
    }
    ensure!(run("customer topics id=ann --json").await? == topics);
    ensure!(client.suppressions(Default::default()).await?.total == 0);

    run("customer subscribe id=ann").await?;
    shop.tell("email.subscribed", "bo", json!({})).await?;
    ensure!(is_reached("bo").await?);
    for who in ["ann", "bo"] {
        erase(id(who)).await?;
        ensure!(is_reached(who).await?, "{who}");
    }
    ensure!(run("customer topics id=ann --json").await? == topics);

    // Another customer's consent does not count after a merge.
    shop.tell("email.subscribed", "other", json!({})).await?;
    client.merge(&id("cy"), &id("other"), &command()).await?;
    ensure!(!is_reached("other").await?);

    // An opt-out that arrives after the erasure covers the key too.
    shop.start("shop.joined", "di").await?;
    erase(id("di")).await?;
    run("customer unsubscribe id=di").await?;
    ensure!(!is_reached("di").await?);

    // A vendor's consent arrives before the customer has a record again.
    let (vendors, email) = (
        Vendors::connect(&shop.server, "default").await?,
        "ed@example.org",
    );
    run(&format!("customer unsubscribe email={email}")).await?;
    erase(Identifier::new("email", email)).await?;
    let consent = json!({ "state": "subscribed", "consent_updated_at": "$NOW" });
    let event = json!({
        "topic": "customers_email_marketing_consent/update",
        "body": { "customer_id": "$ID", "email_address": email, "email_marketing_consent": consent },
    });
    vendors
        .send("shopify", &event, (new_id(), email, ""))
        .await?;
    says(
        &run(&format!("customer show email={email} --json"))
            .await?
            .replace(' ', ""),
        "\"unsubscribed_at\":null",
    )
}
