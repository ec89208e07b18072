//! Export and erasure on one node: what an export holds, what follows an erasure, and what is
//! refused.

use crate::consent::restores::logged;
use crate::customers::merges::{link_identifiers, signal, who};
use crate::privacy::erasure::{
    ADA, ADA_EMAIL, ADA_VISITOR, WORDS, ada_is_gone, disk_is_clean, erase, is_complete, is_refused,
    meet_ada, open_shop, until_receipt,
};
use crate::support::disk_search::search;
use crate::support::mailing::{OFFER, Shop};
use crate::support::{execution, publish, says, send};
use anyhow::{Result, ensure};
use serde_json::{Value, json};
use sojourn_chaos_tests::cluster::WHOLE;
use sojourn_chaos_tests::hook::Hook;
use sojourn_chaos_tests::http;
use sojourn_chaos_tests::load::JOURNEY;
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_chaos_tests::restore::restored;
use sojourn_chaos_tests::wait::until;
use sojourn_client::Read;

async fn hashes(server: &Server) -> Result<Vec<String>> {
    let verdict = server.client()?.cluster_verify(&[]).await?;
    let replicas = verdict.shards.into_iter().flat_map(|shard| shard.replicas);
    Ok(replicas.map(|replica| replica.hash).collect())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_customer_export_covers_all_their_identifiers_and_no_other_customer() -> Result<()> {
    let server = Server::start(Setup::default()).await?;
    let crm = Hook::listen(b"").await?;
    let client = server.client()?;
    let cli = server.commands();
    open_shop(&client, &cli, &crm).await?;
    meet_ada(&client, &cli).await?;
    // These signals fill several pages of the export. Parsing would change `1.2500e0`, so it shows
    // whether the data is exported verbatim.
    let large = format!("{{\"n\": 1.2500e0,\n\"text\": \"{}\"}}", "x".repeat(200_000));
    for id in 0..8 {
        let signal = signal("shop.seen", &format!("large-{id}"), ADA);
        send(&client, signal.data_bytes(large.clone())).await?;
    }
    let text = cli.ends(0, &["customer", "export", ADA_VISITOR]).await?;
    ensure!(WORDS.iter().all(|word| text.contains(word)) && !text.contains("bob"));
    ensure!(text.matches("1.2500e0").count() == 8);
    let lines: Vec<Value> = text.lines().map(serde_json::from_str).collect::<Result<_, _>>()?;
    let count = |kind: &str| lines.iter().filter(|line| line["kind"] == kind).count();
    let counts = ["customer", "suppression", "execution", "signal", "action"].map(count);
    ensure!(counts == [1, 1, 2, 14, 2], "{counts:?}");
    ensure!(lines[0]["attributes"]["name"] == WORDS[4], "{}", lines[0]);

    let junk = client.export_customer(&who(ADA), "1/2").await;
    ensure!(junk.is_err_and(|error| error.is_invalid()));
    says(&cli.ends(1, &["customer", "export", "crm=nobody"]).await?, "no customer")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_customer_who_returns_starts_from_nothing_even_after_a_rebuild() -> Result<()> {
    let mut server = Server::start(Setup::default()).await?;
    let crm = Hook::listen(b"").await?;
    let client = server.client()?;
    let cli = server.commands();
    open_shop(&client, &cli, &crm).await?;
    let late = meet_ada(&client, &cli).await?;
    let before = execution(&client, &who(ADA), "shop").await?;

    let unknown = ["customer", "erase", "crm=nobody", "--reason", "ticket 1"];
    says(&cli.ends(1, &unknown).await?, "--allow-unknown")?;
    says(&cli.ends(1, &["customer", "erase", ADA, "--reason", ADA]).await?, "kept forever")?;
    let request = ["customer", "erase", ADA, "--reason", "ticket 2", "--command-id", "once"];
    let first = cli.json(&request).await?;
    ensure!(
        first["state"] == "purging" && cli.json(&request).await?["id"] == first["id"],
        "{first}"
    );
    says(&cli.ends(1, &request[..5]).await?, "already been erased")?;
    ada_is_gone(&client, &cli).await?;
    cli.ends(1, &["execution", "show", &before.id]).await?;

    // Without --now nothing is purged yet, but the next purge covers this erasure too.
    let id = first["id"].as_str().unwrap_or_default();
    ensure!(!is_complete(&cli.json(&["customer", "erasure", id]).await?));
    cli.ends(0, &[&unknown[..], &["--allow-unknown", "--now"]].concat()).await?;
    cli.ends(0, &["customer", "erasure", id, "--wait", "120"]).await?;
    server.kill()?;
    disk_is_clean(&server, &[])?;

    // The directory now looks as if the node had died between the two renames of a purge.
    let [current, new, old] =
        ["", ".new", ".old"].map(|end| server.data().join(format!("checkpoints{end}")));
    std::fs::rename(&current, &new)?;
    std::fs::create_dir(&old)?;
    server.again().await?;
    ensure!(current.exists() && !new.exists() && !old.exists());

    let both = format!("{ADA_EMAIL} {ADA}");
    send(&client, signal("shop.opened", "new", &both)).await?;
    for signal in late {
        is_refused(&client, signal).await?;
    }
    let back = client.customer(&who(ADA_EMAIL), Read::default()).await?;
    ensure!(back.attributes.is_empty() && back.links.len() == 1, "{back:?}");
    let after = execution(&client, &who(ADA), "shop").await?;
    ensure!(after.stage == "open" && after.id != before.id, "{after:?}");
    let export = cli.ends(0, &["customer", "export", ADA]).await?;
    ensure!(export.matches(r#""kind":"signal""#).count() == 1, "{export}");

    let expected = hashes(&server).await?;
    server.stop().await?;
    std::fs::remove_dir_all(server.data().join("checkpoints"))?;
    server.again().await?;
    ensure!(hashes(&server).await? == expected);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_evicted_customer_is_erased_and_an_unreachable_backup_learns_of_it_later() -> Result<()>
{
    let setup = Setup::default().env("SOJOURN_LIMITS__DEDUP_SECONDS", "1");
    let mut server = Server::start(setup).await?;
    let crm = Hook::listen(b"").await?;
    let client = server.client()?;
    let cli = server.commands();
    open_shop(&client, &cli, &crm).await?;
    send(&client, signal("shop.opened", "1", &format!("{ADA} {ADA_EMAIL}"))).await?;
    send(&client, signal("shop.closed", "2", ADA)).await?;
    server.evicts_all_but(0).await?;
    let place = server.scratch().join("backups");
    let unmounted = server.scratch().join("unmounted");
    let name = place.display().to_string();
    let older = cli.json(&["backup", "now", "--to", &name]).await?;
    // Wait for the consent log, because a write in progress would recreate the directory after the
    // rename.
    logged(&server).await?;
    std::fs::rename(&place, &unmounted)?;

    let id = erase(&cli, ADA_EMAIL).await?;
    let receipt = until_receipt(&cli, &id, |receipt| receipt["state"] != "purging").await?;
    ensure!(receipt["state"] == "action_needed" && !place.exists(), "{receipt}");
    says(&receipt["todo"].to_string(), &name)?;
    std::fs::rename(&unmounted, &place)?;
    cli.ends(0, &["backup", "now", "--to", &name]).await?;
    until_receipt(&cli, &id, is_complete).await?;
    server.kill()?;
    disk_is_clean(&server, &[])?;

    let copy = server.scratch().join("copy");
    let at = older["id"].as_str().unwrap_or_default();
    let data = copy.display().to_string();
    cli.ends(0, &["restore", &name, "--at", at, "--data", &data]).await?;
    ensure!(search(&copy, &WORDS, &[])?.places.is_empty());
    let (mut newest, _) = restored(&name, Setup::default()).await?;
    says(&newest.commands().ends(0, &["customer", "erasures"]).await?, &id)?;
    newest.kill()?;
    disk_is_clean(&newest, &[])?;

    std::fs::write(place.join("erasures").join(&id), "damaged")?;
    let data = server.scratch().join("refused").display().to_string();
    says(&cli.ends(5, &["restore", &name, "--at", at, "--data", &data]).await?, "erased customer")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn opt_outs_and_bounces_outlast_the_erasure_as_hashes() -> Result<()> {
    let shop = Shop::open(Setup::default()).await?;
    publish(&shop.client, OFFER).await?;
    for who in ["left", "bounced", "plain"] {
        ensure!(shop.offer(who, &format!("{who}@example.org")).await?);
    }
    shop.tell("crm.synced", "left", json!({ "unsubscribed": true })).await?;
    let bounce = ["suppression", "add", "bounced@example.org", "--reason", "hard-bounce"];
    shop.run(&bounce).await?;
    for who in ["id=left", "id=bounced", "id=plain"] {
        shop.run(&["customer", "erase", who, "--reason", "request"]).await?;
    }
    shop.run(&bounce).await?;
    let list = shop.run(&["suppression", "list"]).await?;
    ensure!(list.matches("sha256:").count() == 2 && !list.contains("example.org"), "{list}");
    for (who, arrives) in [("left", false), ("bounced", false), ("plain", true)] {
        let address = format!("{who}@example.org");
        ensure!(shop.offer(&format!("new-{who}"), &address).await? == arrives, "{who}");
    }
    shop.run(&["suppression", "remove", "bounced@example.org"]).await?;
    ensure!(shop.offer("mended", "bounced@example.org").await?);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_erasure_removes_the_customer_from_a_hooks_recent_deliveries() -> Result<()> {
    let server = Server::start(Setup::default()).await?;
    let cli = server.commands();
    publish(&server.client()?, JOURNEY).await?;
    let put = ["hook", "put", "form", "--type", "l.tick", "--customer", "crm=/id"];
    let hook = cli.ends(0, &put).await?;
    let url = hook.split_whitespace().find(|word| word.starts_with("http://")).unwrap_or_default();
    let body = json!({ "id": WORDS[0], "text": WORDS[3] }).to_string();
    ensure!(http::post(url, &[], &body).await?.status == 200);
    let show = ["hook", "show", "form", "--json"];
    says(&cli.ends(0, &show).await?, WORDS[3])?;
    cli.ends(0, &["customer", "erase", ADA, "--reason", "request"]).await?;
    until("the delivery is forgotten", WHOLE, async || {
        let shown = cli.ends(0, &show).await?;
        Ok((!WORDS.iter().any(|word| shown.contains(word))).then_some(()))
    })
    .await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_deleted_workspace_leaves_no_customer_in_files_or_restores() -> Result<()> {
    let mut server = Server::start(Setup::default()).await?;
    let client = server.client()?;
    let cli = server.commands();
    cli.ends(0, &["workspace", "create", "acme"]).await?;
    let acme = client.with_workspace("acme");
    link_identifiers(&acme).await?;
    for (client, identifiers) in
        [(&acme, format!("{ADA} {ADA_EMAIL}")), (&client, "crm=bob".to_owned())]
    {
        publish(client, JOURNEY).await?;
        send(client, signal("l.tick", "1", &identifiers)).await?;
    }
    let address = &ADA_EMAIL["email=".len()..];
    cli.ends(0, &["suppression", "add", address, "--workspace", "acme"]).await?;
    let place = server.scratch().join("backups").display().to_string();
    cli.ends(0, &["backup", "now", "--to", &place]).await?;

    cli.ends(0, &["workspace", "delete", "acme", "--erase-now", "--yes"]).await?;
    until("its customers are erased", WHOLE, async || {
        let receipts = acme.erasures(0, "").await?.erasures;
        Ok(receipts.first().and_then(|receipt| receipt.erased_at))
    })
    .await?;
    let purge =
        ["customer", "erase", "crm=nobody", "--reason", "purge", "--allow-unknown", "--now"];
    cli.ends(0, &purge).await?;
    until("its receipt is complete", WHOLE, async || {
        let receipts = acme.erasures(0, "").await?.erasures;
        Ok(receipts.first().and_then(|receipt| receipt.completed_at))
    })
    .await?;
    client.customer(&who("crm=bob"), Read::default()).await?;
    server.kill()?;
    disk_is_clean(&server, &[])?;

    let (mut new, _) = restored(&place, Setup::default()).await?;
    new.client()?.customer(&who("crm=bob"), Read::default()).await?;
    new.kill()?;
    disk_is_clean(&new, &[])
}
