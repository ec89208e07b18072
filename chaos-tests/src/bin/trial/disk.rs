//! Measures the long-term disk use per signal, and the cost of a backup and a restore.

use crate::machine::print_line;
use anyhow::{Result, ensure};
use rand::RngExt;
use sojourn_chaos_tests::load::JOURNEY;
use sojourn_chaos_tests::process::Server;
use sojourn_chaos_tests::{chance, restore};
use sojourn_client::{Outcome, Signal};
use std::path::Path;
use std::time::{Duration, Instant};

#[derive(Debug, clap::Args)]
pub struct Args {
    /// The number of signals, in thousands; each customer gets ten
    #[arg(long, default_value_t = 1_000, value_name = "N")]
    thousands: u64,
    #[command(flatten)]
    cluster: crate::Cluster,
}

/// A shop order. Its ID and session are random, so they do not compress.
fn signal(chance: &mut impl RngExt, customers: u64) -> Result<Signal> {
    let channel = ["web", "app", "store", "phone"][chance.random_range(0..4)];
    let data = serde_json::json!({
        "order": chance.random_range(10_000_000..99_999_999), "session": format!("{:016x}", chance.random::<u64>()),
        "amount": f64::from(chance.random_range(100..99_999)) / 100.0, "currency": "EUR", "channel": channel,
        "page": format!("https://shop.example.org/products/{}", chance.random_range(0..5_000)),
        "items": chance.random_range(1..9), "campaign": format!("newsletter-week-{}", chance.random_range(1..53)),
    });
    let customer = format!("customer-{}@example.org", chance.random_range(0..customers));
    let signal = Signal::with_id("l.tick", format!("{:032x}", chance.random::<u128>()));
    Ok(signal.source("shop").customer("email", customer).data(&data)?)
}

fn bytes_in(path: &Path) -> Result<u64> {
    if !path.is_dir() {
        return Ok(path.metadata()?.len());
    }
    path.read_dir()?.map(|entry| bytes_in(&entry?.path())).sum()
}

pub async fn run(args: &Args) -> Result<bool> {
    // Frequent checkpoints imitate weeks of traffic, in which a checkpoint rarely has two signals
    // for one customer.
    let mut server =
        Server::start(args.cluster.setup().env("SOJOURN_CHECKPOINT__EVERY_SECONDS", "2")).await?;
    let client = server.client()?;
    let mut chance = chance::rng_from_seed(1);
    let signals = args.thousands * 1_000;
    client.publish(JOURNEY, "trial").await?;

    for _ in 0..args.thousands {
        let mut pending = Vec::new();
        for _ in 0..1_000 {
            pending.push(client.enqueue(signal(&mut chance, signals / 10)?).await?);
        }
        for outcome in futures::future::try_join_all(pending).await? {
            ensure!(matches!(outcome, Outcome::Done(_)), "{outcome:?}");
        }
    }

    // Let compactions finish. The restart then deletes the tables that they replaced.
    tokio::time::sleep(Duration::from_secs(15)).await;
    server.kill_and_restart().await?;
    for part in ["history/keyspaces", "history", "checkpoints", "log"] {
        let bytes = bytes_in(&server.data().join(part))?;
        print_line(format_args!(
            "{part}: {} MB, {} B a signal",
            bytes / 1_000_000,
            bytes / signals
        ))?;
    }

    let place = server.scratch().join("backups");
    let begun = Instant::now();
    let backup =
        server.commands().json(&["backup", "now", "--to", &place.display().to_string()]).await?;
    print_line(format_args!(
        "backup: {:.1?}, {} B a signal",
        begun.elapsed(),
        bytes_in(&place)? / signals
    ))?;

    let begun = Instant::now();
    let (restored, _) =
        restore::restore_server(&place.display().to_string(), args.cluster.setup()).await?;
    print_line(format_args!("restore and start: {:.1?}", begun.elapsed()))?;
    restore::check_hashes_match(&restored, &backup).await.map(|()| true)
}
