//! Saved email settings, and uploaded pictures.

use crate::support::mailing::{OFFER_JOURNEY, Shop, eventually, with_relay};
use crate::support::{ensure_contains, publish};
use anyhow::{Context, Result, ensure};
use sojourn_chaos_tests::cli::Cli;
use sojourn_chaos_tests::cluster::{Cluster, HEALTHY_TIMEOUT};
use sojourn_chaos_tests::http;
use sojourn_chaos_tests::mail::{MailRelay, Step};
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_chaos_tests::restore::restore_server;
use sojourn_chaos_tests::wait::until;
use sojourn_client::DEADLINE_MAX;
use sojourn_client::wire::EmailSettings;

async fn run(cli: &Cli, code: i32, command: &str) -> Result<String> {
    cli.expect_exit(code, &Vec::from_iter(command.split_whitespace())).await
}

async fn without_relay() -> Result<Shop> {
    let server = Server::start(Setup::default().env("SOJOURN_EMAIL__CONNECTIONS", "1")).await?;
    Ok(Shop {
        client: server.client()?.with_deadline(DEADLINE_MAX),
        relay: MailRelay::listen(0).await?,
        server,
    })
}

async fn use_relay(cli: &Cli, code: i32, relay: &MailRelay) -> Result<String> {
    run(cli, code, &format!("relay set {} --from shop@example.org", relay.url())).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn waiting_email_follows_the_saved_settings() -> Result<()> {
    let shop = without_relay().await?;
    let cli = shop.server.commands();
    publish(&shop.client, OFFER_JOURNEY).await?;
    ensure!(!shop.send_offer("ann", "ann@example.org").await?);
    use_relay(&cli, 0, &shop.relay).await?;
    run(&cli, 0, "relay test --to me@example.org").await?;
    ensure_contains(&run(&cli, 0, "audit list --all").await?, "EmailSetup.SendTest")?;

    shop.relay.stall(Some(Step::End));
    shop.send_with_address("shop.offer", "bo").await?;
    eventually("an email has started", || shop.relay.stalled() == 1).await?;
    shop.send_with_address("shop.offer", "cy").await?;
    let next = MailRelay::listen(0).await?;
    use_relay(&cli, 0, &next).await?;
    shop.relay.stall(None);
    shop.wait_until_settled("cy", "offer").await?;
    ensure!(shop.relay.attempted_recipients() == ["me@example.org", "bo@example.org"]);

    run(&cli, 0, "relay delete").await?;
    ensure!(!shop.send_offer("dan", "dan@example.org").await?);
    ensure!(next.attempted_recipients() == ["cy@example.org"]);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_relay_password_requires_an_encryption_key_and_is_not_reused_for_another_relay()
-> Result<()> {
    let shop = without_relay().await?;
    let cli = shop.server.commands();
    let client = &shop.client;
    let other = MailRelay::listen(0).await?;
    let settings = |relay: String, user: &str| EmailSettings {
        relay,
        from: "shop@example.org".to_owned(),
        user: user.to_owned(),
        ..Default::default()
    };

    let first = settings(shop.relay.url(), "shop");
    ensure!(client.put_email_setup(first.clone(), "violet", "test").await.is_err());
    ensure_contains(&run(&cli, 0, "secret create-key").await?, "backups omit it")?;
    ensure_contains(&run(&cli, 0, "audit list --all").await?, "Secrets.CreateKey")?;
    client.put_email_setup(first.clone(), "violet", "test").await?;
    run(&cli, 0, "secret create-key").await?;
    ensure!(client.put_email_setup(first, "", "test").await?.has_password);

    for changed in [
        settings(other.url(), "shop"),
        settings(format!("{}?tls=none", shop.relay.url()), "shop"),
        settings(shop.relay.url(), "other"),
    ] {
        let refused = client.put_email_setup(changed, "", "test").await.err();
        ensure_contains(
            &refused.context("the password was kept")?.to_string(),
            "enter the password",
        )?;
    }

    ensure_contains(
        &run(&cli, 1, "secret remove email_relay_password --cluster").await?,
        "used by relay",
    )?;
    run(&cli, 0, "relay set --user=").await?;
    ensure!(!client.email_setup().await?.has_password);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn pictures_are_sent_pulled_and_restored() -> Result<()> {
    let shop = without_relay().await?;
    let cli = shop.server.commands();
    let client = &shop.client;
    let dir = shop.server.scratch().display().to_string();
    use_relay(&cli, 0, &shop.relay).await?;
    std::fs::write(format!("{dir}/t.md"), "Subject: Hi\n\n![Logo](picture:logo.gif)")?;
    run(&cli, 0, &format!("template put hello {dir}/t.md")).await?;
    ensure_contains(&run(&cli, 1, "template preview hello").await?, "`logo.gif` does not exist")?;
    let path = client.put_picture("logo.gif", b"GIF89a one".to_vec(), false, "test").await?.path;
    ensure_contains(&run(&cli, 1, "template preview hello").await?, "without a public URL")?;
    let mut largest = b"\x89PNG\r\n\x1a\n".to_vec();
    largest.resize(1 << 20, 0xff);
    client.put_picture("large.png", largest.clone(), false, "test").await?;
    for (name, data) in [
        ("logo.gif", b"GIF89a two".to_vec()),
        ("a/b.gif", b"GIF89a".to_vec()),
        ("drawing.png", b"<svg/>".to_vec()),
        ("larger.png", [largest.clone(), vec![0]].concat()),
    ] {
        ensure!(client.put_picture(name, data, false, "test").await.is_err(), "{name}");
    }
    ensure_contains(&run(&cli, 1, "picture delete logo.gif").await?, "`hello` uses")?;

    run(&cli, 0, "relay set --public-url https://mail.example.org/").await?;
    publish(client, &OFFER_JOURNEY.replace("subject: Offer, text: x", "template: hello")).await?;
    ensure!(shop.send_offer("ann", "ann@example.org").await?);
    let cleared = cli.run(["relay", "set", "--public-url="]).await?;
    ensure_contains(&String::from_utf8_lossy(&cleared.stderr), "need a public URL")?;
    let mail = shop.relay.received().remove(0);
    ensure_contains(&mail.part("text/html"), &format!("src=\"https://mail.example.org{path}\""))?;
    ensure_contains(&mail.header("List-Unsubscribe"), "https://mail.example.org/mail/u/")?;
    client.put_picture("logo.gif", b"GIF89a two".to_vec(), true, "test").await?;

    run(&cli, 0, &format!("pull {dir}/files")).await?;
    ensure!(std::fs::read(format!("{dir}/files/uploaded-pictures/large.png"))? == largest);
    client.delete_picture("large.png", "test").await?;
    ensure_contains(&run(&cli, 0, &format!("apply {dir}/files")).await?, "1 change applied")?;
    std::fs::remove_dir_all(format!("{dir}/files/uploaded-pictures"))?;
    run(&cli, 0, &format!("apply {dir}/files --prune")).await?;
    ensure!(client.picture("large.png").await?.data == largest);

    run(&cli, 0, "workspace create other").await?;
    run(&cli, 0, "journey copy offer --to other").await?;
    let other = client.with_workspace("other");
    ensure!(other.pictures().await?.len() == 1);
    other.put_picture("logo.gif", b"GIF89a own".to_vec(), true, "test").await?;
    ensure_contains(
        &run(&cli, 0, "journey copy offer --to other --replace").await?,
        "picture:logo.gif",
    )?;
    ensure!(other.picture("logo.gif").await?.data == "GIF89a own");
    let inline = OFFER_JOURNEY
        .replace("journey: offer", "journey: inline")
        .replace("text: x", r#"text: x, html: '<img src="picture:large.png">'"#);
    publish(client, &inline).await?;
    run(&cli, 0, "journey copy inline --to other").await?;
    ensure!(other.picture("large.png").await?.data == largest);
    let own = other.picture("logo.gif").await?.path;
    for (command, status) in
        [("workspace delete other --yes", 404), ("workspace restore other", 200)]
    {
        run(&cli, 0, command).await?;
        ensure!(http::get(shop.server.http_address(), &own).await?.0 == status);
    }

    let place = format!("{dir}/backups");
    run(&cli, 0, &format!("backup now --to {place}")).await?;
    let (copy, _) = restore_server(&place, Setup::default()).await?;
    ensure_contains(&http::get(copy.http_address(), &path).await?.1, "GIF89a two")?;
    ensure!(http::get(copy.http_address(), "/mail/i/default/0/logo.gif").await?.0 == 404);
    ensure_contains(&run(&copy.commands(), 0, "relay show").await?, &shop.relay.url())?;

    let configured = MailRelay::listen(0).await?;
    let (copy, _) = restore_server(&place, with_relay(Setup::default(), &configured.url())).await?;
    let cli = copy.commands();
    ensure_contains(&run(&cli, 0, "relay show").await?, &configured.url())?;
    ensure_contains(&use_relay(&cli, 1, &shop.relay).await?, "takes precedence")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn every_node_has_the_settings_and_serves_the_pictures() -> Result<()> {
    let cluster = Cluster::start(2, Setup::default()).await?;
    let client = cluster.client()?.with_deadline(DEADLINE_MAX);
    let relay = MailRelay::listen(0).await?;
    let cli = cluster.node(0).commands();
    ensure_contains(&run(&cli, 1, "secret create-key").await?, "several nodes")?;
    use_relay(&cli, 0, &relay).await?;
    let path = client.put_picture("logo.gif", b"GIF89a".to_vec(), false, "test").await?.path;
    for index in 0..2 {
        let node = cluster.node(index);
        until("the node serves the picture", HEALTHY_TIMEOUT, async || {
            Ok((http::get(node.http_address(), &path).await?.0 == 200).then_some(()))
        })
        .await?;
        ensure_contains(&run(&node.commands(), 0, "relay show").await?, &relay.url())?;
    }
    Ok(())
}
