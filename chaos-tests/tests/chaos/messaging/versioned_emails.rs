//! A journey's emails are edited in its draft, published with a version and restored by a rollback.

use crate::compatibility::upgrade::start_on_fixture;
use crate::journeys::batches::words;
use crate::support::{customer, ensure_contains, publish, send, signal};
use anyhow::{Context, Result, ensure};
use sojourn_chaos_tests::mail::MailRelay;
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_chaos_tests::wait::until;
use sojourn_client::{Client, SendingScope, wire};
use std::time::Duration;

const OFFER_JOURNEY: &str = "
journey: offer
entry: [{ on: shop.joined }]
stages:
  - stage: waiting
    transitions: [{ to: offered, on: shop.looked }]
  - stage: offered
    enter: [{ email: { to: team@example.org, template: offer } }]
    end: neutral
";

fn email(subject: &str) -> String {
    format!("Subject: {subject}\n\nHello")
}

fn edit(subject: &str) -> wire::EditedEmails {
    let template = "offer".to_owned();
    let emails = vec![wire::JourneyEmail { template, text: email(subject), base_revision: 0 }];
    wire::EditedEmails { emails }
}

fn draft(edited: Option<wire::EditedEmails>, expected_revision: u64) -> wire::PutDraftRequest {
    wire::PutDraftRequest {
        journey: "offer".to_owned(),
        text: OFFER_JOURNEY.to_owned(),
        edited,
        expected_revision,
        ..Default::default()
    }
}

struct Shop {
    server: Server,
    relay: MailRelay,
    client: Client,
}

impl Shop {
    /// Version 1 offers 10%.
    async fn open() -> Result<Shop> {
        let relay = MailRelay::listen(0).await?;
        let setup = Setup::default()
            .env("SOJOURN_EMAIL__RELAY", &relay.url())
            .env("SOJOURN_EMAIL__FROM", "shop@example.org");
        let server = Server::start(setup).await?;
        let client = server.client()?;
        client.put_template("offer", &email("10%"), None, "test").await?;
        publish(&client, OFFER_JOURNEY).await?;
        Ok(Shop { server, relay, client })
    }

    async fn publish_edits(&self, edited: wire::EditedEmails) -> Result<u32> {
        let text = OFFER_JOURNEY.to_owned();
        let request = wire::PublishRequest { text, edited: Some(edited), ..Default::default() };
        Ok(self.client.publish_version(request).await?.version)
    }

    async fn signal(&self, kind: &str, name: &str) -> Result<()> {
        send(&self.client, signal(kind, &customer(name), &format!("{kind}-{name}"))).await?;
        Ok(())
    }

    async fn subject_of_email(&self, position: usize) -> Result<String> {
        until("the email has arrived", Duration::from_secs(60), async || {
            Ok(self.relay.received().get(position).map(|mail| mail.header("Subject")))
        })
        .await
    }

    /// The subject that a customer gets, who enters the journey unless they are in it.
    async fn offer_for(&self, name: &str) -> Result<String> {
        let position = self.relay.count();
        self.signal("shop.joined", name).await?;
        self.signal("shop.looked", name).await?;
        self.subject_of_email(position).await
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_version_sends_its_own_email_and_a_rollback_restores_it() -> Result<()> {
    let mut shop = Shop::open().await?;
    for name in ["stays", "migrates"] {
        shop.signal("shop.joined", name).await?;
    }

    // A program that knows nothing of the draft's emails leaves them alone.
    let saved = shop.client.put_draft(draft(Some(edit("90%")), 0)).await?.draft.context("draft")?;
    let with_tests = wire::PutDraftRequest { tests: "#".into(), ..draft(None, saved.revision) };
    let saved = shop.client.put_draft(with_tests).await?.draft.context("draft")?;
    ensure!(saved.edited == Some(edit("90%")));
    ensure!(shop.offer_for("early").await? == "10%");

    let text = OFFER_JOURNEY.to_owned();
    let request = wire::PlanPublishRequest { text, edited: saved.edited, ..Default::default() };
    let plan = shop.client.plan_version(request).await?;
    let changes = Vec::from_iter(plan.email_changes.into_iter().map(|c| (c.before, c.after)));
    ensure!(plan.version == 2 && changes == [(email("10%"), email("90%"))], "{changes:?}");

    ensure!(shop.publish_edits(edit("90%")).await? == 2);
    ensure!(shop.publish_edits(edit("90%")).await? == 2, "a repeated request changes nothing");
    publish(&shop.client, OFFER_JOURNEY).await?;
    shop.server.stop().await?;
    shop.server.restart().await?;
    shop.client = shop.server.client()?;
    ensure!(shop.offer_for("new").await? == "90%");
    ensure!(shop.offer_for("stays").await? == "10%");

    let cli = shop.server.commands();
    let migrate = "journey migrate offer --from 1 --to 2 --reason test --yes --wait";
    cli.expect_exit(0, &words(migrate)).await?;
    ensure!(shop.offer_for("migrates").await? == "90%");

    shop.signal("shop.joined", "returns").await?;
    shop.client.pause_sending(SendingScope::Workspace, "test", "test").await?;
    shop.signal("shop.joined", "finished").await?;
    shop.signal("shop.looked", "finished").await?;
    let position = shop.relay.count();

    let rollback = "journey rollback offer --to 1 --reason test --yes --wait";
    ensure_contains(&cli.expect_exit(0, &words(rollback)).await?, "template offer goes back")?;
    shop.client.resume_sending(SendingScope::Workspace, "test").await?;
    ensure!(shop.subject_of_email(position).await? == "10%", "a waiting email is rolled back too");
    ensure!(shop.offer_for("returns").await? == "10%");
    ensure!(shop.offer_for("late").await? == "10%");
    ensure!(shop.client.template("offer").await?.context("template")?.text == email("10%"));
    ensure!(shop.publish_edits(edit("90%")).await? == 2, "the same emails are the same version");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_version_that_was_rolled_back_keeps_the_restored_email_after_later_edits() -> Result<()> {
    let shop = Shop::open().await?;
    shop.publish_edits(edit("90%")).await?;
    shop.signal("shop.joined", "stays").await?;
    let text = OFFER_JOURNEY.to_owned();
    let restore = wire::PublishRequest { text, version: 1, ..Default::default() };
    shop.client.publish_version(restore).await?;

    shop.publish_edits(edit("30%")).await?;
    shop.publish_edits(edit("40%")).await?;
    ensure!(shop.offer_for("stays").await? == "10%");
    ensure!(shop.publish_edits(edit("90%")).await? == 2);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_saving_the_template_corrects_an_email_that_is_waiting() -> Result<()> {
    let shop = Shop::open().await?;
    let client = &shop.client;
    let wait_while_paused = async |name: &str| -> Result<()> {
        client.pause_sending(SendingScope::Workspace, "test", "test").await?;
        shop.signal("shop.joined", name).await?;
        shop.signal("shop.looked", name).await
    };

    wait_while_paused("ann").await?;
    shop.publish_edits(edit("20%")).await?;
    client.resume_sending(SendingScope::Workspace, "test").await?;
    ensure!(shop.subject_of_email(0).await? == "10%");

    wait_while_paused("bo").await?;
    shop.publish_edits(edit("30%")).await?;
    let uses = client.template("offer").await?.context("template")?.used_by;
    ensure!(uses[0].earlier_text_versions == [1, 2], "{uses:?}");
    client.put_template("offer", &email("30%"), None, "").await?;
    client.resume_sending(SendingScope::Workspace, "test").await?;
    ensure!(shop.subject_of_email(1).await? == "30%");

    let refused = shop.publish_edits(edit("{% if %}")).await;
    ensure_contains(&format!("{refused:?}"), "the edited email `offer` is not valid")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_draft_cannot_hold_emails_until_the_upgrade_is_finished() -> Result<()> {
    let server = start_on_fixture("0.6.0").await?;
    let client = server.client()?;
    let refused = client.put_draft(draft(Some(edit("90%")), 0)).await;
    ensure_contains(&format!("{refused:?}"), "cluster upgrade --finish")?;
    ensure!(client.put_draft(draft(Some(wire::EditedEmails::default()), 0)).await?.saved);
    Ok(())
}
