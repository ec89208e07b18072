//! Every disk of a cluster is destroyed at a random moment, amid signals, merges, publishing,
//! erasures and failovers. Shipped objects are then lost as well.

use super::{Location, protected_up_to, wait_until_protected};
use crate::support::{now, publish, rng_for_test, send};
use anyhow::{Context, Result, ensure};
use rand::seq::IndexedRandom;
use rand::{RngExt, rngs::StdRng};
use serde_json::Value;
use sojourn_chaos_tests::chance::rng_from_seed;
use sojourn_chaos_tests::cluster::Cluster;
use sojourn_chaos_tests::invariants::{applied_at_most_once, records};
use sojourn_chaos_tests::load::JOURNEY;
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_client::wire::timeline_entry::cause::Cause;
use sojourn_client::{Client, Command, EraseOptions, Identifier, Read, Signal};
use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use tokio::task::JoinSet;

const WORKERS: usize = 3;
const FAILOVERS: usize = 2;

/// Something that is done for one person, who has a CRM ID and a visitor ID.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Step {
    /// Publishes a journey that only this person's signals start.
    Publish,
    SignalAsContact,
    SignalAsVisitor,
    /// Sends a signal with both identifiers, which merges them.
    SignalAsBoth,
    Unlink,
    Erase,
}

/// A person, and the steps that were begun for them. Only the last can lack a time.
#[derive(Clone, Debug)]
struct Person {
    name: String,
    /// Each step, with the time at which it was acknowledged.
    steps: Vec<(Step, Option<i64>)>,
}

type People = Arc<parking_lot::Mutex<Vec<Person>>>;

impl Person {
    fn contact(&self) -> Identifier {
        Identifier::new("crm_id", &self.name)
    }

    fn visitor(&self) -> Identifier {
        Identifier::new("visitor", &self.name)
    }

    fn has_begun(&self, step: Step) -> bool {
        self.steps.iter().any(|(own, _)| *own == step)
    }

    fn has_done(&self, step: Step, before: i64) -> bool {
        self.steps.iter().any(|(own, at)| *own == step && at.is_some_and(|at| at < before))
    }

    fn signal(&self, step: Step) -> Option<Signal> {
        let identifiers = match step {
            Step::SignalAsContact => vec![self.contact()],
            Step::SignalAsVisitor => vec![self.visitor()],
            Step::SignalAsBoth => vec![self.contact(), self.visitor()],
            Step::Publish | Step::Unlink | Step::Erase => return None,
        };
        let kind = if self.has_begun(Step::Publish) { self.name.as_str() } else { "tick" };
        let signal = Signal::with_id(format!("l.{kind}"), format!("{}-{step:?}", self.name));
        Some(identifiers.into_iter().fold(signal, |signal, id| signal.customer(id.name, id.value)))
    }

    async fn take(&self, client: &Client, step: Step) -> Result<()> {
        let command = Command::new("test", "a test");
        match step {
            Step::Publish => {
                let text = JOURNEY.replace("load", &self.name).replace("tick", &self.name);
                publish(client, &text).await?;
            }
            Step::Unlink => _ = client.unlink(&self.visitor(), &command).await?,
            Step::Erase => {
                client.erase_customer(&self.contact(), &command, EraseOptions::default()).await?;
            }
            Step::SignalAsContact | Step::SignalAsVisitor | Step::SignalAsBoth => {
                send(client, self.signal(step).context("a signal")?).await?;
            }
        }
        Ok(())
    }
}

fn choose_steps(rng: &mut StdRng) -> Vec<Step> {
    let mut steps = Vec::from_iter(rng.random_bool(0.15).then_some(Step::Publish));
    steps.push(Step::SignalAsContact);
    // Without this step, the visitor ID is new, and is linked by a claim.
    steps.extend(rng.random_bool(0.6).then_some(Step::SignalAsVisitor));
    steps.push(Step::SignalAsBoth);
    match rng.random_range(0..10) {
        0 => steps.push(Step::Erase),
        1..4 => steps.push(Step::Unlink),
        _ => {}
    }
    steps
}

/// Takes one person after another through their steps, until the task is aborted.
async fn work(client: Client, people: People, mut rng: StdRng) {
    loop {
        let number = {
            let mut people = people.lock();
            let number = people.len();
            people.push(Person { name: format!("person{number}"), steps: Vec::new() });
            number
        };

        for step in choose_steps(&mut rng) {
            people.lock()[number].steps.push((step, None));
            let person = people.lock()[number].clone();
            if person.take(&client, step).await.is_err() {
                break;
            }
            people.lock()[number].steps[person.steps.len() - 1].1 = Some(now());
            let pause = Duration::from_millis(rng.random_range(0..400));
            tokio::time::sleep(pause).await;
        }
    }
}

async fn pause_at_random(rng: &mut StdRng) {
    let pause = Duration::from_millis(rng.random_range(500..4_000));
    tokio::time::sleep(pause).await;
}

/// Runs a cluster under load and destroys it. Returns what was done, and the last time up to which
/// the cluster claimed to be protected.
async fn run_and_destroy(location: &Location, rng: &mut StdRng) -> Result<(Vec<Person>, i64)> {
    let mut cluster = Cluster::start(3, location.setup().many_checkpoints()).await?;
    let client = cluster.client()?;
    cluster.commands().expect_exit(0, &["identity", "put", "crm_id", "visitor"]).await?;
    publish(&client, JOURNEY).await?;

    let people = People::default();
    let mut workers = JoinSet::new();
    for _ in 0..WORKERS {
        workers.spawn(work(client.clone(), people.clone(), rng_from_seed(rng.random())));
    }

    // The newest backup is then made under load too.
    pause_at_random(rng).await;
    cluster.commands().expect_exit(0, &["backup", "now", "--to", &location.place]).await?;
    for _ in 0..FAILOVERS {
        pause_at_random(rng).await;
        let victim = rng.random_range(0..3);
        cluster.kill(victim)?;
        pause_at_random(rng).await;
        cluster.restart(victim).await?;
    }

    wait_until_protected(&client).await?;
    pause_at_random(rng).await;
    let protected = protected_up_to(&client).await?;
    for node in 0..3 {
        cluster.kill(node)?;
    }
    workers.shutdown().await;
    let people = people.lock().clone();
    Ok((people, protected))
}

/// The IDs of the signals in these customers' timelines, with any repetitions.
async fn recorded_signals(client: &Client, keys: &[Identifier]) -> Result<Vec<String>> {
    let mut ids = Vec::new();
    for key in keys {
        for entry in records(client, key).await? {
            if let Some(Cause::Signal(signal)) = entry.cause.and_then(|cause| cause.cause) {
                ids.push(signal.id);
            }
        }
    }
    ids.sort();
    Ok(ids)
}

/// Checks a person against a restore that is `complete` up to a time. Erasures must hold up to the
/// time to which the cluster was `protected`, even beyond a gap.
async fn check_person(
    client: &Client,
    person: &Person,
    complete: i64,
    protected: i64,
) -> Result<()> {
    let identifiers = [person.contact(), person.visitor()];
    if person.has_done(Step::Publish, complete) {
        client.journey(&person.name, None).await?;
    }
    if person.has_done(Step::Erase, complete.max(protected)) {
        for identifier in &identifiers {
            let found = client.customer(identifier, Read::default()).await;
            ensure!(found.as_ref().is_err_and(|error| error.is_not_found()), "back: {found:?}");
        }
    }
    if person.has_begun(Step::Erase) {
        return Ok(());
    }

    let keys = client.resolve(&identifiers).await?;
    if person.has_done(Step::Unlink, complete) {
        ensure!(keys == identifiers, "still linked");
    } else if person.has_done(Step::SignalAsBoth, complete) && !person.has_begun(Step::Unlink) {
        ensure!(keys[0] == keys[1], "no longer linked");
    }

    // A signal that no journey uses need not be recorded.
    if person.has_begun(Step::Publish) && !person.has_done(Step::Publish, complete) {
        return Ok(());
    }

    // Resend every signal, as the applications would.
    let mut expected = Vec::new();
    for (step, _) in &person.steps {
        if let Some(signal) = person.signal(*step) {
            expected.push(signal.signal_id().to_owned());
            let receipt = send(client, signal).await?;
            ensure!(receipt.duplicate || !person.has_done(*step, complete), "{step:?} was lost");
        }
    }
    expected.sort();

    let keys = Vec::from_iter(BTreeSet::from_iter(client.resolve(&identifiers).await?));
    let recorded = recorded_signals(client, &keys).await?;
    ensure!(recorded == expected, "recorded {recorded:?}");
    applied_at_most_once(client, &keys).await
}

/// Restores the location, checks every person, and returns the output of `restore`.
async fn check_restore(location: &Location, people: &[Person], protected: i64) -> Result<Value> {
    let mut server = Server::new(Setup::default())?;
    let cli = server.commands();
    let data = server.data().display().to_string();
    let summary = cli.json(&["restore", &location.place, "--data", &data]).await?;

    // A restore from a data directory names every merge that only one of its shards has.
    let copy = server.scratch().join("copy").display().to_string();
    let audit = cli.json(&["restore", &data, "--data", &copy]).await?;
    ensure!(audit["lacks"][0].is_null(), "inconsistent: {}", audit["lacks"]);

    // A restore that reports no gap must have everything that was protected.
    let stated = summary["at"].as_str().context("a time")?.parse::<jiff::Timestamp>()?;
    let has_gap = !summary["lacks"][0].is_null();
    let complete = stated.as_microsecond().max(if has_gap { 0 } else { protected });

    server.launch()?;
    server.wait_until_listening().await?;
    let client = server.client()?.with_deadline(Duration::from_secs(30));
    client.cluster_begin_restored("test").await?;
    for person in people {
        let checked = check_person(&client, person, complete, protected).await;
        checked.with_context(|| format!("{person:?}, complete up to {complete}: {summary}"))?;
    }
    ensure!(client.cluster_verify(&[]).await?.equal);
    Ok(summary)
}

#[derive(Clone, Copy, Debug)]
enum Damage {
    Remove,
    Truncate,
    Flip,
}

impl Damage {
    fn apply(self, file: &Path, rng: &mut StdRng) -> Result<()> {
        let mut bytes = std::fs::read(file)?;
        let offset = rng.random_range(0..bytes.len());
        match self {
            Damage::Remove => return Ok(std::fs::remove_file(file)?),
            Damage::Truncate => bytes.truncate(offset),
            Damage::Flip => bytes[offset] ^= 0x10,
        }
        Ok(std::fs::write(file, bytes)?)
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn losing_every_disk_loses_nothing_that_was_protected() -> Result<()> {
    let mut rng = rng_for_test("losing every disk")?;
    let location = Location::new()?;
    let (people, protected) = run_and_destroy(&location, &mut rng).await?;
    let merged = people.iter().filter(|person| person.has_done(Step::SignalAsBoth, protected));
    ensure!(merged.count() >= 10, "too little was done: {people:?}");

    let summary = check_restore(&location, &people, protected).await?;
    ensure!(summary["lacks"][0].is_null() && summary["log"].is_object(), "{summary}");

    let objects = location.newest_objects()?;
    let mut gaps = 0;
    for damage in [Damage::Remove, Damage::Truncate, Damage::Flip] {
        // Only a later object can show that one has been removed.
        let file = objects[..objects.len() / 2].choose(&mut rng).context("no objects")?;
        let intact = std::fs::read(file)?;
        damage.apply(file, &mut rng)?;

        let checked = check_restore(&location, &people, protected).await;
        let summary = checked.with_context(|| format!("{damage:?} {}", file.display()))?;
        gaps += usize::from(!summary["lacks"][0].is_null());
        std::fs::write(file, intact)?;
    }
    // After a failover, another object may have the same entries.
    ensure!(gaps > 0, "no damage was reported");
    Ok(())
}
