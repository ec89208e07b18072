//! Opt-outs cannot be lost, and the suppression list stops mail by address.

use crate::support::mailing::{OFFER_JOURNEY, Shop};
use crate::support::{ensure_contains, publish};
use anyhow::{Context, Result, ensure};
use serde_json::json;
use sojourn_chaos_tests::http;
use sojourn_chaos_tests::process::Setup;
use sojourn_client::wire::suppressions_client::SuppressionsClient;
use sojourn_client::wire::{ImportSuppressionsRequest, ListSuppressionsRequest};

async fn open() -> Result<Shop> {
    let shop =
        Shop::open(Setup::default().env("SOJOURN_LISTEN__PUBLIC_URL", "http://localhost")).await?;
    publish(&shop.client, OFFER_JOURNEY).await?;
    Ok(shop)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_opt_out_survives_spreadsheets_syncs_and_a_full_record() -> Result<()> {
    let shop = open().await?;
    let file = shop.server.scratch().join("contacts.csv");
    std::fs::write(&file, "id,unsubscribed\na,TRUE\nb, Yes \nc,1\nd,False\ne,\nf,maybe\n")?;
    let file = file.display().to_string();
    let import = [
        "signal",
        "import",
        &file,
        "--customer",
        "id=id",
        "--type-const",
        "crm.listed",
        "--attributes",
        "unsubscribed",
        "--no-resume",
    ];
    ensure_contains(&shop.server.commands().expect_exit(1, &import).await?, "maybe")?;
    for (who, arrives) in [("a", false), ("b", false), ("c", false), ("d", true), ("e", true)] {
        ensure!(shop.send_offer(who, &format!("{who}@example.org")).await? == arrives, "{who}");
    }

    ensure_contains(
        &shop.send_with_attributes("crm.synced", "a", json!({ "unsubscribed": false })).await?,
        "email.subscribed",
    )?;
    shop.send_with_attributes("crm.synced", "a", json!({ "unsubscribed": null })).await?;
    ensure!(!shop.send_offer("a", "a@example.org").await?);
    shop.send_with_attributes("email.subscribed", "a", json!({})).await?;
    ensure!(shop.send_offer("a", "a@example.org").await?);

    let mut full: serde_json::Map<_, _> = (1..64).map(|n| (format!("a{n}"), json!(n))).collect();
    full.insert("email".into(), json!("full@example.org"));
    shop.send_with_attributes("crm.synced", "full", full.into()).await?;
    shop.send_with_attributes("crm.synced", "full", json!({ "Unsubscribed": "true" })).await?;
    ensure!(!shop.send_offer("full", "full@example.org").await?);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_unsubscribe_link_is_reusable_and_covers_every_customer_with_the_address() -> Result<()>
{
    let mut shop = open().await?;
    ensure!(shop.send_offer("order1", "ann@example.org").await?);
    let header = shop.relay.received()[0].header("List-Unsubscribe");
    let path = header
        .trim_matches(['<', '>'])
        .strip_prefix("http://localhost")
        .context("a link")?
        .to_owned();

    for _ in 0..2 {
        let url = format!("http://{}{path}", shop.server.http_address());
        ensure!(http::post(&url, &[], "List-Unsubscribe=One-Click").await?.status == 200);
        shop.server.kill_and_restart().await?;
        shop.client = shop.server.client()?;
        shop.send_with_attributes("crm.synced", "order1", json!({ "unsubscribed": false })).await?;
        ensure!(!shop.send_offer("order1", "ann@example.org").await?);
        ensure!(!shop.send_offer("order2", "Ann Lee <ANN@example.org>").await?);
        ensure_contains(
            &shop.timeline("order2", "offer").await?,
            "on the suppression list (unsubscribed)",
        )?;

        shop.run(&["customer", "subscribe", "id=order1"]).await?;
        ensure!(shop.send_offer("order1", "ann@example.org").await?);
        ensure!(shop.send_offer("order2", "ann@example.org").await?);
    }

    shop.run(&["customer", "unsubscribe", "id=order2"]).await?;
    ensure!(!shop.send_offer("order3", "ann@example.org").await?);
    shop.send_with_attributes("email.subscribed", "order3", json!({})).await?;
    ensure!(shop.send_offer("order3", "ann@example.org").await?);
    ensure!(shop.client.suppressions(ListSuppressionsRequest::default()).await?.total == 0);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_reported_consent_agrees_with_what_is_sent() -> Result<()> {
    let shop = open().await?;
    let cli = shop.server.commands();
    let show = ["customer", "show", "id=order1"];
    for who in ["order1", "order2"] {
        let email = json!({ "email": "ann@example.org" });
        shop.send_with_attributes("crm.synced", who, email).await?;
    }
    // The opt-out of order2 reaches order1 only through the suppression list.
    for (change, unsubscribed, blocks, text) in [
        ("suppression list", false, 0, "not unsubscribed"),
        ("customer unsubscribe id=order2", true, 0, "unsubscribed since"),
        ("customer subscribe id=order1", false, 0, "resubscribed since"),
        ("suppression add ann@example.org", false, 1, "suppression list (manual)"),
    ] {
        shop.run(&change.split(' ').collect::<Vec<_>>()).await?;
        let consent = cli.json(&show).await?["consent"].take();
        ensure!(consent["unsubscribed_at"].is_string() == unsubscribed, "{change}: {consent}");
        ensure!(consent["blocks"].as_array().map(Vec::len) == Some(blocks), "{change}: {consent}");
        ensure_contains(&shop.run(&show).await?, text)?;
        let arrived = shop.send_offer("order1", "ann@example.org").await?;
        ensure!(arrived == (!unsubscribed && blocks == 0), "{change}");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_address_that_does_not_exist_is_tried_once() -> Result<()> {
    let shop = open().await?;
    shop.relay.refuse("gone", "550 5.1.1 no such user");
    shop.relay.refuse("full", "552 5.2.2 mailbox full");
    for who in ["one", "two"] {
        ensure!(!shop.send_offer(who, "gone@example.org").await?);
        ensure!(!shop.send_offer(who, "full@example.org").await?);
    }
    ensure!(
        shop.relay.attempted_recipients()
            == ["gone@example.org", "full@example.org", "full@example.org"]
    );
    ensure_contains(&shop.run(&["suppression", "list", "gone"]).await?, "no such user")?;
    // Consent does not make an address deliverable.
    shop.relay.accept_all();
    shop.send_with_attributes("email.subscribed", "one", json!({})).await?;
    ensure!(!shop.send_offer("one", "gone@example.org").await?);
    shop.run(&["suppression", "remove", "Gone@example.org"]).await?;
    ensure!(shop.send_offer("one", "gone@example.org").await?);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_exported_list_imports_unchanged_into_another_workspace() -> Result<()> {
    let shop = open().await?;
    let rows =
        (0..2_500).map(|n| format!("c{n}@example.org;{}\r\n", ["Unsubscribed", "Bounce"][n % 2]));
    let file = format!(
        "Opt-outs\r\nE-Mail;Reason\r\nnobody;\r\n+49 30 1234567;Spam\r\n{}",
        rows.collect::<String>()
    );
    let request =
        ImportSuppressionsRequest { file: file.into(), actor: "ann".into(), ..Default::default() };
    let mut service = SuppressionsClient::connect(shop.server.url()).await?;
    let imported = service.import(request).await?.into_inner();
    ensure!(
        (imported.added, imported.rejected_count, imported.rejected[0].position) == (2_501, 1, 3),
        "{imported:?}"
    );
    ensure!(!shop.send_offer("c7", "c7@example.org").await?);
    shop.run(&[
        "suppression",
        "add",
        "c7@example.org",
        "--note",
        "=1+1, \"he said\"",
        "--actor",
        "ann",
    ])
    .await?;

    let exported = shop.run(&["suppression", "export"]).await?;
    ensure!(
        exported.lines().count() == 2_503 && !exported.contains(",=1") && !exported.contains("\n+")
    );
    let path = shop.server.scratch().join("list.csv");
    std::fs::write(&path, &exported)?;
    let import = [
        "--workspace",
        "other",
        "suppression",
        "import",
        &path.display().to_string(),
        "--actor",
        "ann",
    ];
    ensure_contains(&shop.run(&import).await?, "2502 added, 0 already listed")?;
    ensure_contains(&shop.run(&import).await?, "0 added, 2502 already listed")?;
    ensure!(shop.run(&["--workspace", "other", "suppression", "export"]).await? == exported);
    Ok(())
}
