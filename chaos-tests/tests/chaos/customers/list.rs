//! Browsing, searching and editing customers.

use crate::support::{customer, ensure_contains, send, signal};
use anyhow::{Result, ensure};
use serde_json::json;
use sojourn_chaos_tests::cluster::Cluster;
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_client::Client;

/// The keys of all matches, read in pages of seven.
async fn search(client: &Client, words: &str) -> Result<Vec<String>> {
    let mut keys = Vec::new();
    let mut token = String::new();
    loop {
        let page = client.list_customers(words, 7, &token).await?;
        ensure!(page.customers.len() <= 7);
        keys.extend(page.customers.iter().map(|c| c.identifiers[0].value.clone()));
        token = page.next_page_token;
        if token.is_empty() {
            keys.sort();
            return Ok(keys);
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn pages_list_every_customer_once_and_search_terms_filter_them() -> Result<()> {
    let cluster = Cluster::start(2, Setup::default()).await?;
    let client = cluster.client()?;
    let all = Vec::from_iter((10..50).map(|n| format!("c{n}")));
    for key in &all {
        let attributes = match key.as_str() {
            "c11" => json!({ "first_name": "Zoë", "last_name": "Müller", "city": "Paris" }),
            "c12" => json!({ "name": "Paris Miller", "city": "Oslo" }),
            _ => json!({ "city": "Rome" }),
        };
        let synced = signal("crm.synced", &customer(key), "1").attributes(&attributes)?;
        send(&client, synced.customer("email", format!("{key}@example.org"))).await?;
    }
    ensure!(search(&client, "").await? == all);
    for (words, expected) in [
        ("MULLER zoe", &["c11"][..]),
        ("paris", &["c11", "c12"]),
        ("city=paris", &["c11"]),
        ("49@example", &["c49"]),
        ("paris rome", &[]),
    ] {
        ensure!(search(&client, words).await? == expected, "{words}");
    }
    let token = client.list_customers("", 1, "").await?.next_page_token;
    ensure!(client.list_customers("rome", 1, &token).await.is_err());

    let cli = cluster.commands();
    let other = cli.expect_exit(0, &["--workspace", "other", "customer", "list"]);
    ensure_contains(&other.await?, "no customers")?;
    let set = ["customer", "set", "id=c11", "zip=01234", "points:=120"];
    cli.expect_exit(0, &set).await?;
    let found = cli.json(&["customer", "list", "01234", "points=120"]).await?;
    ensure!(found["name"] == "Zoë Müller", "{found}");
    ensure!(found["attributes"]["city"] == "Paris" && found["last_activity_at"].is_string());
    for (words, count) in [("", 40), ("paris", 2), ("nobody", 0)] {
        let counted = cli.json(&["customer", "list", "--count", words]).await?;
        ensure!(counted["count"] == count, "{words}: {counted}");
    }
    cli.expect_exit(1, &["customer", "set", "id=c1", "zip=1"]).await?;
    ensure!(search(&client, "").await? == all);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn search_finds_an_evicted_customer() -> Result<()> {
    let setup = Setup::default().many_checkpoints();
    let server = Server::start(setup.env("SOJOURN_LIMITS__DEDUP_SECONDS", "1")).await?;
    let client = server.client()?;
    let synced = signal("crm.synced", &customer("ann"), "1");
    send(&client, synced.attributes(&json!({ "name": "Ann Lee" }))?).await?;
    server.wait_for_eviction(0).await?;
    ensure!(search(&client, "lee").await? == ["ann"]);
    Ok(())
}
