//! Nodes with slow disks keep serving through a checkpoint and through midnight. The day's first
//! checkpoint creates a keyspace for its receipts, which takes about a dozen syncs.

use super::ownership::accept_signals;
use crate::support::{customer, publish, send, signal};
use anyhow::{Context, Result, ensure};
use sojourn_chaos_tests::cluster::{Cluster, HEALTHY_TIMEOUT};
use sojourn_chaos_tests::load::JOURNEY;
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_chaos_tests::wait::until;
use std::time::Duration;

pub const SLOW_SYNC: Duration = Duration::from_millis(500);
const DAY: Duration = Duration::from_hours(24);
/// Creating a keyspace on a slow disk queues behind the checkpoints of all shards.
const WAIT_TIMEOUT: Duration = Duration::from_secs(120);

/// Nodes with frequent checkpoints and one worker, so that a single blocked task freezes them.
pub fn setup() -> Setup {
    Setup::default()
        .with_faults()
        .env("SOJOURN_CHECKPOINT__EVERY_SECONDS", "1")
        .env("TOKIO_WORKER_THREADS", "1")
}

/// The number of days of receipts whose keyspaces are complete.
fn receipt_days(server: &Server) -> Result<usize> {
    let list = std::fs::read_to_string(server.data().join("history/keyspaces.list"))?;
    Ok(list.matches("receipts-").count())
}

/// The number of keyspaces, including one that is still being created.
fn keyspace_directories(server: &Server) -> Result<usize> {
    Ok(std::fs::read_dir(server.data().join("history/keyspaces"))?.count())
}

/// Sends signals through these nodes until each has checkpointed the receipts of today and
/// tomorrow.
pub async fn accept_signals_through_midnight(cluster: &Cluster, places: &[usize]) -> Result<()> {
    let mut round = 0;
    for days in 1..=2 {
        until("every node has started the day", WAIT_TIMEOUT, async || {
            round += 1;
            accept_signals(cluster, places, &format!("round-{round}")).await?;
            for place in places {
                if receipt_days(cluster.node(*place))? < days {
                    return Ok(None);
                }
            }
            Ok(Some(()))
        })
        .await?;

        for place in places {
            cluster.faults(*place)?.skip(DAY)?;
        }
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_answers_while_its_disk_stalls_in_the_first_checkpoint_of_a_day() -> Result<()> {
    let server = Server::start(setup()).await?;
    let client = server.client()?;
    let faults = server.faults()?;
    let ann = customer("ann");
    publish(&client, JOURNEY).await?;

    for day in 1..=2 {
        faults.skip_to_noon()?;
        // Slow syncs leave time to stall the disk before the keyspace is complete.
        faults.set_sync_delay(Duration::from_millis(100))?;
        let directories = keyspace_directories(&server)?;
        send(&client, signal("l.tick", &ann, &format!("first-{day}"))).await?;
        until("a checkpoint starts the day", HEALTHY_TIMEOUT, async || {
            Ok((keyspace_directories(&server)? > directories).then_some(()))
        })
        .await?;
        faults.set_sync_delay(Duration::MAX)?;

        // The signal's ID is looked up at once, but its receipt has to wait for the disk.
        let sending = send(&client, signal("l.tick", &ann, &format!("stalled-{day}")));
        let probing = async {
            for _ in 0..10 {
                client.cluster_status().await.context("the status")?;
                ensure!(server.http("/health").await?.0 == 200);
            }
            faults.set_sync_delay(Duration::ZERO)
        };
        tokio::try_join!(sending, probing)?;

        until("the day is complete", HEALTHY_TIMEOUT, async || {
            Ok((receipt_days(&server)? == day).then_some(()))
        })
        .await?;
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn shard_owners_do_not_change_on_slow_disks_during_a_checkpoint_or_at_midnight() -> Result<()>
{
    let cluster = Cluster::start(3, setup()).await?;
    publish(&cluster.client()?, JOURNEY).await?;
    let places = cluster.running();
    cluster.wait_until_healthy(3).await?;
    let owners = cluster.owners().await?;

    for place in &places {
        cluster.faults(*place)?.set_sync_delay(SLOW_SYNC)?;
    }
    accept_signals_through_midnight(&cluster, &places).await?;
    ensure!(cluster.owners().await? == owners, "{}", cluster.stderr());

    for place in &places {
        cluster.faults(*place)?.set_sync_delay(Duration::ZERO)?;
    }
    cluster.verify().await.map(drop)
}
