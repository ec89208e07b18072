//! People who share an address are kept apart, whatever the language of their attributes.

use crate::customers::merges::signal;
use crate::privacy::erasure_by_address::{erase, keys, open, run};
use crate::support::mock_api::Files;
use crate::support::{ensure_contains, send};
use anyhow::{Result, ensure};
use serde_json::json;
use sojourn_chaos_tests::process::Setup;

const CUSTOMERS: &str = "Kundennummer;Vorname;E-Mail;Handy
1;Anna;berger@example.org;0171 5550101
2;Jonas;berger@example.org;0171 5550102
3;Clara;clara@example.org;0171 5550103";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_request_stops_at_records_that_differ_whatever_their_headings() -> Result<()> {
    let (shop, _sms) = open(Setup::default()).await?;
    let files = Files::new()?;
    let file = files.write("kunden.csv", CUSTOMERS)?;
    run(&shop, 0, &format!("customer import {file} --column Kundennummer=key --yes")).await?;
    for (order, item) in [("order=1", "Lampe"), ("order=2", "Tisch")] {
        let ordered = signal("shop.ordered", order, &format!("{order} email=clara@example.org"));
        send(&shop.client, ordered.attributes(&json!({ "artikel": item }))?).await?;
    }

    let shared = "email=berger@example.org";
    for command in [format!("export {shared}"), format!("erase {shared} --reason asked --yes")] {
        let refusal = run(&shop, 1, &format!("customer {command}")).await?;
        ensure_contains(&refusal, "kundennummer=2")?;
    }

    let found = erase(&shop, "phone=+491715550102 --dry-run").await?;
    ensure!(keys(&found, "possible") == "kundennummer=2", "{found}");

    // Orders of different items look like a household too, until someone says that they are hers.
    let refusal = run(&shop, 1, "customer erase email=clara@example.org --reason asked").await?;
    ensure_contains(&refusal, "use --all")?;
    let receipt = erase(&shop, "email=clara@example.org --all").await?;
    ensure!(keys(&receipt, "possible") == "kundennummer=3 order=1 order=2", "{receipt}");
    run(&shop, 1, "customer show order=2").await?;

    // With one of the couple gone, the other is still not assumed to be the same person.
    erase(&shop, "kundennummer=1").await?;
    run(&shop, 1, &format!("customer erase {shared} --reason again --yes")).await?;
    ensure_contains(&run(&shop, 0, "customer show kundennummer=2").await?, "Jonas")
}
