//! A card that is saved after broadcasts agrees with one that was saved before them.

use super::{add_members, open_shop_with_members, run, set_attributes, setup};
use crate::customers::merges::{link_identifiers, signal};
use crate::support::send;
use anyhow::{Result, ensure};
use serde_json::{Value, json};
use sojourn_client::{Client, wire};

const CARDS: &str = "
cards:
  - { title: Emails, type: emails, by: journey, activities: paid, variable: event.amount }
  - { title: Buyers, type: number, metric: customers, activities: paid }
";

/// The first and last value in each row of a saved dashboard.
async fn dashboard_values(client: &Client, name: &str) -> Result<Value> {
    let request = wire::RunDashboardRequest { name: name.to_owned(), ..Default::default() };
    let mut rows = Vec::new();
    for card in client.run_dashboard(request).await?.cards {
        ensure!(card.error.is_empty(), "{}: {}", card.title, card.error);
        for row in card.rows {
            rows.push([row.cells.first(), row.cells.last()].map(|cell| cell?.value));
        }
    }
    Ok(json!(rows))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_card_counts_broadcasts_whenever_it_was_saved() -> Result<()> {
    for is_early in [true, false] {
        let public = setup().env("SOJOURN_LISTEN__PUBLIC_URL", "http://localhost");
        let (shop, cli) = open_shop_with_members(public, 0).await?;
        let client = &shop.client;
        let text = format!("dashboard: mail{CARDS}");
        link_identifiers(client).await?;
        client.publish_paths("paths: all\ntouchpoints: [paid]", "", "ann").await?;
        add_members(client, 0..3).await?;
        set_attributes(client, "crm=7", json!({ "seats": 1 })).await?;
        if is_early {
            client.put_dashboard(&text, None, "ann").await?;
        }

        // The second broadcast archives the runs of the first, and the second purchase causes a
        // merge.
        for (name, buyer, amount) in
            [("first", "email=c0@example.org", 30), ("second", "crm=7 email=c0@example.org", 5)]
        {
            let line =
                format!("broadcast send {name} --audience pro --template news --at-most 3 --wait");
            run(&cli, 0, &line).await?;
            let paid = signal("paid", name, buyer).data(&json!({ "amount": amount }))?;
            send(client, paid).await?;
            if is_early {
                dashboard_values(client, "mail").await?;
            }
        }
        if !is_early {
            client.put_dashboard(&text, None, "ann").await?;
        }

        let found = dashboard_values(client, "mail").await?;
        let expected = json!([[3.0, 30.0], [3.0, 5.0], [6.0, 35.0], [1.0, 1.0]]);
        ensure!(found == expected, "saved early: {is_early}: {found}");
    }
    Ok(())
}
