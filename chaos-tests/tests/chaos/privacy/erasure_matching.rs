//! An export, an erasure and its verification agree on what is a person's, and leave other people alone.

use crate::customers::merges::{link_identifiers, signal};
use crate::privacy::erasure::{is_complete, until_receipt};
use crate::privacy::erasure_by_address::{erase, keys, open, run};
use crate::support::mock_api::Files;
use crate::support::senders::{post, put_hook};
use crate::support::{says, send};
use anyhow::{Result, ensure};
use serde_json::json;
use sojourn_chaos_tests::process::Setup;
use sojourn_chaos_tests::restore::restored;

const HOOK: &str = r#"
each: body
type: '"shop.refunded"'
id: item.id
customer: { member: item.buyer }
link: [{ record: order, id: item.placed }]
about: [{ record: order, id: item.of }]
"#;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn people_who_share_an_address_are_listed_and_kept() -> Result<()> {
    let (shop, _sms) = open(Setup::default()).await?;
    let (client, home) = (&shop.client, "email=home@example.org");
    for key in ["", "member=1", "member=2", "order=1", "order=2"] {
        let both = format!("{key} {home}");
        send(client, signal("shop.ordered", both.trim(), both.trim())).await?;
    }
    let export = shop.server.run(["customer", "export", home]).await?;
    let lines = String::from_utf8(export.stdout)?;
    ensure!(
        lines.contains("order=2") && !lines.contains("member"),
        "{lines}"
    );
    let receipt = erase(&shop, &format!("{home} --now")).await?;
    ensure!(keys(&receipt, "own") == "order=1 order=2", "{receipt}");
    let id = receipt["id"].as_str().unwrap_or_default();
    let verify = format!("customer erasure {id} --wait 60 --verify {home}");
    let verified = run(&shop, 0, &verify).await?;
    for text in ["2 other customers", "member=1", "member=2"] {
        says(&verified, text)?;
    }
    run(&shop, 1, &format!("customer erase {home} --reason again")).await?;
    run(&shop, 0, "customer show member=2").await?;
    erase(&shop, &format!("{home} --all")).await?;
    run(&shop, 1, "customer show member=2").await?;

    // Linking knows whose each order is, until a merge shows that the two are one person.
    link_identifiers(client).await?;
    for key in ["crm=1", "crm=2", "order=3 crm=1", "order=4 crm=2"] {
        send(
            client,
            signal("shop.ordered", key, &format!("{key} email=us@example.org")),
        )
        .await?;
    }
    let found = erase(&shop, "email=us@example.org --dry-run").await?;
    ensure!(
        keys(&found, "own") == "order=3" && keys(&found, "possible") == "order=4",
        "{found}"
    );
    run(
        &shop,
        0,
        "customer merge crm=2 --into crm=1 --reason duplicate",
    )
    .await?;
    let found = erase(&shop, "email=us@example.org --dry-run").await?;
    ensure!(keys(&found, "own") == "order=3 order=4", "{found}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn hook_events_are_exported_erased_and_verified_alike() -> Result<()> {
    let (shop, _sms) = open(Setup::default()).await?;
    let (cli, files) = (shop.server.commands(), Files::new()?);
    let url = put_hook(
        &cli,
        &format!("shop --file {}", files.write("hook.yaml", HOOK)?),
    )
    .await?;
    let details = json!({ "email": "ann@example.org", "phone": "+447700900123" });
    send(
        &shop.client,
        signal("shop.ordered", "1", "member=70412").attributes(&details)?,
    )
    .await?;
    let waiting = json!([
        { "id": "hers-1", "of": 1, "requested_by": 70412 },
        { "id": "hers-2", "of": 2, "text": "Call 07700 900123!" },
        { "id": "hers-3", "of": 3, "url": "https://shop.example/?to=Ann%40example.org" },
        { "id": "other-1", "of": 4, "amount": 70412 },
        { "id": "other-2", "of": 5, "member": 8, "email": "ann@example.org" },
        { "id": "other-3", "of": 6, "email": "joann@example.org" },
    ]);
    let dropped = json!([
        { "id": "hers-4", "mail": "ann@example.org" },
        { "id": "other-4", "name": "Bo" },
        { "id": "other-5", "mail": "cy@example.org" },
    ]);
    let referral =
        json!([{ "id": "other-6", "mail": "di@example.org", "referrer": "ann@example.org" }]);
    for events in [waiting, dropped, referral] {
        post(&url, &[], &events).await?.with_status(200)?;
    }
    let export = shop
        .server
        .run(["customer", "export", "member=70412"])
        .await?;
    let lines = String::from_utf8(export.stdout)?;
    ensure!(
        (1..=4).all(|n| lines.contains(&format!("hers-{n}"))) && !lines.contains("other-"),
        "{lines}"
    );
    says(&String::from_utf8(export.stderr)?, "leaves out 3")?;
    says(
        &run(&shop, 0, "customer export email=cy@example.org").await?,
        "other-5",
    )?;

    let place = shop.server.scratch().join("backups").display().to_string();
    shop.run(&["backup", "now", "--to", &place]).await?;
    let receipt = erase(&shop, "member=70412 --now").await?;
    let id = receipt["id"].as_str().unwrap_or_default();
    let verify = format!("customer erasure {id} --wait 60 --verify member=70412");
    says(&run(&shop, 0, &verify).await?, "someone else's: 2")?;
    says(
        &until_receipt(&cli, id, is_complete).await?.to_string(),
        "kept 2 of the waiting",
    )?;
    let (new, _) = restored(&place, Setup::default()).await?;
    new.client()?.cluster_begin_restored("test").await?;
    for server in [&shop.server, &new] {
        let kept = server.commands().json(&["hook", "events", "shop"]).await?;
        ensure!(
            kept["waiting"] == 3 && !kept.to_string().contains("hers"),
            "{kept}"
        );
    }
    Ok(())
}
