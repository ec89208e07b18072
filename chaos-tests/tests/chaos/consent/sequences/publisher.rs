//! A real server with a newsletter and its sign-up form, on which the model's steps are taken.

use super::model::{ConsentCell, Step};
use crate::cluster::handovers::wait_until_all_settled;
use crate::consent::restores::{backup, wait_until_consent_logged};
use crate::privacy::growth::keep_history;
use crate::support::mailing::{Shop, with_relay};
use crate::support::senders::{FORM, put_hook, request};
use crate::support::{send, signal};
use anyhow::{Context, Result, ensure};
use serde_json::json;
use sojourn_chaos_tests::cluster::HEALTHY_TIMEOUT;
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_chaos_tests::wait::until;
use sojourn_client::{Command, EraseOptions, Identifier};
use std::time::{Duration, SystemTime, UNIX_EPOCH};
use tempfile::TempDir;

pub const ORDINARY_SUBJECT: &str = "Offer";
pub const TOPIC_SUBJECT: &str = "Newsletter";

const PUBLIC_URL: &str = "http://sojourn.test";
const TOPICS: &str = "topics: [{ topic: news, default: unsubscribed }]";
const FORM_SETTINGS: &str = "news --form --type news.submitted --hosted --confirm --topic news \
    --field page --per-address 1000 --per-source 10000";

fn setup() -> Setup {
    let setup = Setup { shards: 2, ..Setup::default() };
    setup.with_faults().env("SOJOURN_LISTEN__PUBLIC_URL", PUBLIC_URL)
}

/// The people whom a broadcast reaches.
#[derive(Debug, Default, PartialEq)]
pub struct Recipients {
    pub subscribed: u64,
    pub never_asked: u64,
}

pub struct Publisher {
    pub shop: Shop,
    form_url: String,
    files: TempDir,
}

impl Publisher {
    pub async fn start() -> Result<Publisher> {
        let shop = Shop::open(setup()).await?;
        let mut publisher = Publisher { shop, form_url: String::new(), files: TempDir::new()? };

        publisher.run("identity put crm email").await?;
        let policy = publisher.write_file("contact.yaml", TOPICS)?;
        publisher.run(&format!("contact put {policy}")).await?;
        for (name, subject) in [("offer", ORDINARY_SUBJECT), ("news", TOPIC_SUBJECT)] {
            let text = format!("Subject: {subject}\n\n[Unsubscribe](unsubscribe:)");
            let template = publisher.write_file("template.md", &text)?;
            publisher.run(&format!("template put {name} {template}")).await?;
        }

        publisher.form_url = put_hook(&publisher.shop.server.commands(), FORM_SETTINGS).await?;
        Ok(publisher)
    }

    /// Takes one step for each address. Imports share a file, as they would in practice.
    pub async fn take_steps(&self, steps: &[(String, Step)], round: usize) -> Result<()> {
        let client = &self.shop.client;
        let command = || Command::new("test", "a ticket");
        let mut consent_rows = String::new();
        let mut topic_rows = String::new();

        for (address, step) in steps {
            let person = &Identifier::new("email", address);
            let unique = format!("{round}-{}", address.replace('@', "-"));
            match *step {
                Step::Submit => self.submit(address, round).await?,
                Step::Confirm => self.confirm(address).await?,
                Step::Import(cell) => consent_rows += &format!("{address},{}\n", cell_text(cell)),
                Step::ImportTopic => topic_rows += &format!("{address},yes\n"),
                Step::Order => {
                    let order = signal("shop.ordered", person, &unique);
                    send(client, order.attributes(&json!({ "order": round }))?).await?;
                }
                Step::Vouch => {
                    let verified = signal("crm.verified", person, &unique);
                    send(client, verified.attributes(&json!({ "only_from_form": false }))?).await?;
                }
                Step::OptOut | Step::Subscribe => {
                    client.set_consent(person, *step == Step::Subscribe, "test").await?;
                }
                Step::LeaveTopic => {
                    client.set_topics(person, &[("news", false)], "test").await?;
                }
                Step::Block => {
                    self.run(&format!("suppression add {address} --reason manual")).await?;
                }
                Step::Merge { other_opted_out } => {
                    let other = Identifier::new("crm", &unique);
                    let attributes = json!({ "unsubscribed": other_opted_out });
                    let synced = signal("crm.synced", &other, &unique).attributes(&attributes)?;
                    send(client, synced).await?;
                    client.merge(person, &other, &command()).await?;
                }
                Step::Erase => {
                    client.erase_customer(person, &command(), EraseOptions::default()).await?;
                }
            }
        }

        self.import("Email Marketing Consent", &consent_rows, &[]).await?;
        self.import("News", &topic_rows, &["--column", "News=topic:news"]).await?;
        wait_until_all_settled(client).await
    }

    pub async fn require_consent(&self, is_required: bool) -> Result<()> {
        let setting = if is_required { "broadcasts" } else { "none" };
        let policy = format!("{TOPICS}\nrequire_consent: {setting}");
        self.shop.client.put_contact_policy(&policy, "test").await?;
        Ok(())
    }

    /// Sends everyone one email without a topic and one with it, and returns their reviews.
    pub async fn broadcast(&self, round: usize) -> Result<[Recipients; 2]> {
        let ordinary = format!("r{round}_offer --template offer --no-topic");
        let on_topic = format!("r{round}_news --template news --topic news");
        Ok([
            self.review_and_send(&ordinary, ORDINARY_SUBJECT).await?,
            self.review_and_send(&on_topic, TOPIC_SUBJECT).await?,
        ])
    }

    /// Sends a broadcast, and checks that the relay gets as many emails as its review counted.
    async fn review_and_send(&self, content: &str, subject: &str) -> Result<Recipients> {
        let count_received = || {
            let received = self.shop.relay.received();
            received.iter().filter(|mail| mail.header("Subject") == subject).count() as u64
        };
        let line = format!("broadcast send {content} --everyone");
        let review = self.shop.server.commands().json(&Vec::from_iter(line.split(' '))).await?;

        let before = count_received();
        let send = format!("{line} --at-most 999 --wait");
        let exit_code = i32::from(review["reached"] == 0);
        self.shop
            .server
            .commands()
            .expect_exit(exit_code, &Vec::from_iter(send.split(' ')))
            .await?;
        wait_until_all_settled(&self.shop.client).await?;
        let sent = count_received() - before;
        ensure!(review["reached"] == sent, "{content} sent {sent} emails after {review}");

        let count = |name: &str| review[name].as_u64().context("the review lacks a count");
        Ok(Recipients { subscribed: count("subscribed")?, never_asked: count("never_asked")? })
    }

    pub fn skip_days(&self, days: u64) -> Result<()> {
        self.shop.server.faults()?.skip(Duration::from_hours(24 * days + 1))
    }

    /// Lets the history of all earlier steps expire.
    pub async fn expire_history(&self) -> Result<()> {
        let client = &self.shop.client;
        self.skip_days(10)?;
        keep_history(client, 8).await?;

        until("the history has expired", HEALTHY_TIMEOUT, async || {
            let counts = client.preview_history_retention(8).await?.counts.unwrap_or_default();
            Ok((counts.history.unwrap_or_default().signals == 0).then_some(()))
        })
        .await
    }

    pub async fn back_up(&self) -> Result<()> {
        backup(&self.shop.server, &self.path("backups")).await.map(drop)
    }

    /// Kills the server, and replaces it with one that is restored from the backup.
    pub async fn restore(&mut self) -> Result<()> {
        wait_until_consent_logged(&self.shop.server).await?;
        self.shop.server.kill()?;

        let mut server = Server::new(with_relay(setup(), &self.shop.relay.url()))?;
        let a_minute_later = self.shop.server.faults()?.now()? + 60_000_000;
        server.faults()?.skip_to(a_minute_later)?;
        self.date_logs(UNIX_EPOCH + Duration::from_micros(a_minute_later.unsigned_abs()))?;

        let data = server.data().display().to_string();
        // With the real clock, the restore would distrust the newest consent as future-dated.
        let backups = self.path("backups");
        let mut restore = server.cli(["restore", backups.as_str(), "--data", data.as_str()])?;
        server.faults()?.preload(&mut restore);
        let restored = tokio::task::spawn_blocking(move || restore.output()).await??;
        ensure!(restored.status.success(), "{restored:?}");

        server.launch()?;
        server.wait_until_listening().await?;

        self.shop.client = server.client()?;
        self.shop.server = server;
        self.run("cluster begin-restored").await?;
        self.run("cluster release").await?;
        self.shop.server.wait_until_ready().await
    }

    /// The file system's clock skips no days, so the logs would seem older than the backup.
    fn date_logs(&self, time: SystemTime) -> Result<()> {
        for folder in ["backups/consent", "backups/stops"] {
            for entry in std::fs::read_dir(self.path(folder))? {
                std::fs::File::open(entry?.path())?.set_modified(time)?;
            }
        }
        Ok(())
    }

    async fn submit(&self, address: &str, round: usize) -> Result<()> {
        let status = self.post(&self.form_url, &format!("email={address}&page={round}")).await?;
        ensure!(matches!(status, 200 | 303), "the form answered {address} with {status}");
        Ok(())
    }

    async fn confirm(&self, address: &str) -> Result<()> {
        let received = self.shop.relay.received();
        let link = received.iter().rev().filter(|mail| mail.to == address).find_map(|mail| {
            let text = mail.part("text/plain");
            text.split(['(', ')', ' ', '\r', '\n'])
                .find(|word| word.contains("/subscribe"))
                .map(str::to_owned)
        });
        let link = link.with_context(|| format!("{address} has no request to confirm"))?;

        let status = self.post(&link, "action=confirm").await?;
        ensure!(matches!(status, 200 | 409), "the button answered {address} with {status}");
        Ok(())
    }

    async fn import(&self, heading: &str, rows: &str, options: &[&str]) -> Result<()> {
        if rows.is_empty() {
            return Ok(());
        }
        let file = self.write_file("contacts.csv", &format!("email,{heading}\n{rows}"))?;
        let command = ["customer", "import", &file, "--yes", "--column", "email=key:email"];
        let output = self.shop.server.run([&command[..], options].concat()).await?;

        let printed = format!("{output:?}");
        ensure!(output.status.success() || printed.contains("erased"), "{printed}");
        Ok(())
    }

    async fn post(&self, url: &str, body: &str) -> Result<u16> {
        let url = url.replace(PUBLIC_URL, &format!("http://{}", self.shop.server.http_address()));
        Ok(request("POST", &url, &[FORM], body.as_bytes()).await?.status)
    }

    async fn run(&self, line: &str) -> Result<String> {
        self.shop.run(&Vec::from_iter(line.split(' '))).await
    }

    fn write_file(&self, name: &str, text: &str) -> Result<String> {
        std::fs::write(self.path(name), text)?;
        Ok(self.path(name))
    }

    fn path(&self, name: &str) -> String {
        self.files.path().join(name).display().to_string()
    }
}

fn cell_text(cell: ConsentCell) -> &'static str {
    match cell {
        ConsentCell::Yes => "yes",
        ConsentCell::No => "no",
        ConsentCell::Unsubscribed => "unsubscribed",
        ConsentCell::Pending => "pending",
        ConsentCell::Blank => "",
    }
}
