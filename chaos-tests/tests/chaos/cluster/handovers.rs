//! Planned handovers never send a message twice. With `SOJOURN_LOAD=40`, each mailing has at least
//! 2,000 emails.

use crate::support::mailing::{Shop, eventually, with_relay};
use crate::support::{customer, publish, send, signal};
use anyhow::{Context, Result, ensure};
use futures::future::try_join_all;
use serde_json::json;
use sojourn_chaos_tests::cluster::{Cluster, HEALTHY_TIMEOUT};
use sojourn_chaos_tests::mail::{MailRelay, Step};
use sojourn_chaos_tests::process::{STOP_TIMEOUT, Setup};
use sojourn_chaos_tests::scale::scaled;
use sojourn_chaos_tests::wait::until;
use sojourn_client::{Client, DEADLINE_MAX, SendingScope};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;
use tokio::sync::Semaphore;
use tokio::task::JoinHandle;

pub const NEWS_JOURNEY: &str = r#"
journey: news
entry: [{ on: shop.news }]
stages:
  - stage: told
    enter: [{ email: { to: "{{ customer.email }}", subject: News, text: x } }]
    transitions: [{ to: over, after: 7d }]
  - { stage: over, end: done }
"#;

pub const SCORE_JOURNEY: &str = r#"
journey: score
entry: [{ on: shop.score }]
stages:
  - stage: asked
    enter: [{ call: { to: score } }]
    transitions: [{ to: over, after: 7d }]
  - { stage: over, end: done }
"#;

/// How many customers are enrolled at a time. This is enough to keep every node sending.
const CUSTOMERS_PER_BATCH: usize = 50;

/// A worker whose calls each last until the test adds a permit.
pub struct SlowWorker {
    calls: Arc<AtomicUsize>,
    pub permits: Arc<Semaphore>,
    task: JoinHandle<Result<(), sojourn_client::Error>>,
}

impl SlowWorker {
    pub fn start(client: &Client) -> SlowWorker {
        let calls = Arc::new(AtomicUsize::new(0));
        let permits = Arc::new(Semaphore::new(0));
        let shared = (calls.clone(), permits.clone());
        let task = tokio::spawn(client.worker(["score"]).capacity(32).run(move |_| {
            let (calls, permits) = shared.clone();
            async move {
                calls.fetch_add(1, Ordering::SeqCst);
                permits.acquire().await.map_err(|e| e.to_string())?.forget();
                Ok(json!(1))
            }
        }));
        SlowWorker { calls, permits, task }
    }

    pub fn calls(&self) -> usize {
        self.calls.load(Ordering::SeqCst)
    }
}

impl Drop for SlowWorker {
    fn drop(&mut self) {
        self.task.abort();
    }
}

/// Waits until no message is pending, after which none can be repeated.
pub async fn wait_until_all_settled(client: &Client) -> Result<()> {
    until("no message is pending", HEALTHY_TIMEOUT, async || {
        let status = client.sending_status(SendingScope::Workspace, true).await;
        let is_idle = status.is_ok_and(|s| !s.partial && s.waiting.is_empty() && s.in_flight == 0);
        Ok(is_idle.then_some(()))
    })
    .await
}

struct Mailing {
    client: Client,
    relay: MailRelay,
    enrolled: usize,
}

impl Mailing {
    async fn start() -> Result<(Cluster, Mailing)> {
        let relay = MailRelay::listen(0).await?;
        let setup = Setup { shards: 4, ..with_relay(Setup::default(), &relay.url()) };
        let cluster = Cluster::start(3, setup).await?;
        let client = cluster.client()?.with_deadline(DEADLINE_MAX);
        publish(&client, NEWS_JOURNEY).await?;
        let mailing = Mailing { client, relay, enrolled: 0 };
        Ok((cluster, mailing))
    }

    async fn enrol(&mut self) -> Result<()> {
        let mut signals = Vec::new();
        for n in self.enrolled..self.enrolled + CUSTOMERS_PER_BATCH {
            let address = json!({ "email": format!("c{n}@example.org") });
            let news = signal("shop.news", &customer(&format!("c{n}")), &n.to_string());
            signals.push(send(&self.client, news.attributes(&address)?));
        }
        try_join_all(signals).await?;
        self.enrolled += CUSTOMERS_PER_BATCH;
        Ok(())
    }

    /// Keeps a slow mailing going for the whole of a change, and checks that every email arrives
    /// once.
    async fn run_during_change(
        &mut self,
        name: &str,
        change: impl Future<Output = Result<()>>,
    ) -> Result<()> {
        self.relay.delay(Duration::from_millis(600));
        // The pause keeps the whole mailing pending until the change begins.
        let scope = SendingScope::Workspace;
        self.client.pause_sending(scope, "", "test").await?;
        for _ in 0..scaled(1) {
            self.enrol().await?;
        }
        self.client.resume_sending(scope, "test").await?;

        let is_done = AtomicBool::new(false);
        let changing = async {
            change.await?;
            is_done.store(true, Ordering::SeqCst);
            anyhow::Ok(())
        };
        let topping_up = async {
            while !is_done.load(Ordering::SeqCst) {
                if self.relay.received().len() + CUSTOMERS_PER_BATCH > self.enrolled {
                    self.enrol().await?;
                }
                tokio::time::sleep(Duration::from_millis(100)).await;
            }
            anyhow::Ok(())
        };

        futures::future::try_join(Box::pin(changing), Box::pin(topping_up))
            .await
            .context(name.to_owned())?;
        self.each_arrives_once(name).await
    }

    async fn each_arrives_once(&self, name: &str) -> Result<()> {
        self.relay.delay(Duration::ZERO);
        // Each batch gets its own timeout, so that only a mailing that stalls fails.
        for count in (CUSTOMERS_PER_BATCH..=self.enrolled).step_by(CUSTOMERS_PER_BATCH) {
            until(&format!("{name}: {count} emails arrive"), HEALTHY_TIMEOUT, async || {
                Ok((self.relay.received().len() >= count).then_some(()))
            })
            .await?;
        }
        wait_until_all_settled(&self.client).await?;
        let got = self.relay.received();
        let recipients = BTreeSet::from_iter(got.iter().map(|mail| &mail.to)).len();
        let emails = got.len();
        let wanted = self.enrolled;
        ensure!(
            (emails, recipients) == (wanted, wanted),
            "{name}: {emails} emails reached {recipients} of {wanted} customers"
        );
        Ok(())
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow: runs alone, because nodes that lack CPU hold unplanned elections"]
async fn planned_changes_during_a_mailing_deliver_each_email_once() -> Result<()> {
    let (mut cluster, mut mailing) = Mailing::start().await?;
    let client = mailing.client.clone();
    publish(&client, SCORE_JOURNEY).await?;

    let restart = async {
        for place in 0..3 {
            cluster.stop(place).await?;
            cluster.restart(place).await?;
            cluster.wait_until_healthy(3).await?;
        }
        Ok(())
    };
    mailing.run_during_change("rolling restart", Box::pin(restart)).await?;

    // Stop the whole cluster. The last node needs a majority to commit its delivery results, so the
    // other two must wait for it.
    mailing.relay.delay(Duration::from_secs(1));
    mailing.enrol().await?;
    cluster.node(1).terminate()?;
    cluster.stop(0).await?;
    cluster.wait_for_exit(1).await?;
    cluster.stop(2).await?;
    (0..3).try_for_each(|place| cluster.relaunch(place))?;
    for place in 0..3 {
        cluster.wait_until_ready(place).await?;
    }
    mailing.each_arrives_once("full stop").await?;
    cluster.wait_until_healthy(3).await?;

    let rebalance = async {
        cluster.add().await?;
        cluster.wait_until_healthy(4).await.map(drop)
    };
    mailing.run_during_change("rebalance", Box::pin(rebalance)).await?;

    // These calls outlast the drain, so their leases have to move with the shards.
    let worker = SlowWorker::start(&client);
    for n in 0..16 {
        let who = format!("w{n}");
        send(&client, signal("shop.score", &customer(&who), &who)).await?;
    }
    eventually("the worker has its calls", || worker.calls() >= 16).await?;
    let drain = async {
        cluster.drain(cluster.busiest().await?).await?;
        worker.permits.add_permits(100);
        Ok(())
    };
    mailing.run_during_change("drain", Box::pin(drain)).await?;
    ensure!(worker.calls() == 16, "{} calls", worker.calls());
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_single_node_finishes_its_attempts_before_it_stops() -> Result<()> {
    let mut shop = Shop::open(Setup::default().env("SOJOURN_EMAIL__CONNECTIONS", "1")).await?;
    publish(&shop.client, NEWS_JOURNEY).await?;
    publish(&shop.client, SCORE_JOURNEY).await?;
    let worker = SlowWorker::start(&shop.client);
    shop.relay.stall(Some(Step::End));
    shop.send_with_address("shop.score", "ann").await?;
    shop.send_with_address("shop.news", "ann").await?;
    shop.send_with_address("shop.news", "bob").await?;
    eventually("two attempts are running", || shop.relay.stalled() == 1 && worker.calls() == 1)
        .await?;

    shop.server.terminate()?;
    until("the queued email is recalled", STOP_TIMEOUT, async || {
        let (_, metrics) = shop.server.http("/metrics").await?;
        Ok(metrics.contains("\nsojourn_email_waiting 0").then_some(()))
    })
    .await?;
    shop.relay.stall(None);
    worker.permits.add_permits(100);
    ensure!(shop.server.wait_for_exit(STOP_TIMEOUT).await?.success());

    shop.server.restart().await?;
    wait_until_all_settled(&shop.client).await?;
    ensure!((shop.relay.received().len(), worker.calls()) == (2, 1));
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow: waits for a relay that takes 25 seconds"]
async fn a_drain_waits_longer_than_a_stop() -> Result<()> {
    let (mut cluster, mut mailing) = Mailing::start().await?;
    cluster.add().await?;
    cluster.wait_until_healthy(4).await?;
    let busiest = cluster.busiest().await?;
    mailing.relay.stall(Some(Step::End));
    mailing.enrol().await?;
    let confirm = async {
        tokio::time::sleep(Duration::from_secs(25)).await;
        mailing.relay.stall(None);
    };
    tokio::join!(Box::pin(cluster.drain(busiest)), confirm).0?;
    mailing.each_arrives_once("drain").await
}
