//! Takes incremental backups of shards during faults, and restores each immediately. Consecutive
//! backups may come from different replicas.

use crate::simulation::Simulation;
use bytes::Bytes;
use parking_lot::Mutex;
use sojourn_cluster::{GroupId, Machine};
use sojourn_engine::backup::{export, format_hash, import};
use sojourn_engine::history::Store;
use sojourn_engine::owner::Shard;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// Each shard's history in the backups so far.
#[derive(Default)]
pub struct Backups {
    history: BTreeMap<GroupId, Vec<Segment>>,
    /// The number of successful restores.
    pub restored: u64,
}

#[derive(Clone, Default)]
struct Segment {
    up_to: u64,
    newest: u64,
    pages: Vec<Bytes>,
}

impl Simulation {
    /// Starts a backup of a random shard on its owner.
    pub(crate) fn back_up(&mut self) {
        let group = GroupId(1 + self.dice.below(self.plan.shards));
        let pause = Duration::from_millis(self.dice.below(1_000));
        let Some(node) = self.owner(group).and_then(|id| self.nodes.get(&id)) else {
            return;
        };
        let Some(shard) = self.owned_shard(group) else {
            return;
        };
        let backups = self.backups.clone();
        let record = self.record.clone();
        node.spawn(async move {
            if let Err(why) = back_up(&shard, &backups, pause).await {
                record.fail(format!("a backup of {group} can be restored: {why}"));
            }
        });
    }
}

/// A backup may fail during faults, but one that completes must restore correctly.
async fn back_up(shard: &Shard, backups: &Mutex<Backups>, pause: Duration) -> Result<(), String> {
    let mut segments = backups.lock().history.get(&shard.group.id()).cloned().unwrap_or_default();
    let before = segments.last().cloned().unwrap_or_default();
    let marked = export::begin_shard_backup(
        shard,
        before.up_to,
        None,
        Instant::now() + Duration::from_secs(2),
    )
    .await;
    let Some((mark, mut pages)) =
        marked.ok().filter(|(mark, _)| mark.history_up_to >= before.up_to)
    else {
        return Ok(());
    };

    let mut history = Vec::new();
    let mut state = Vec::new();
    let last = loop {
        // Leave time for checkpoints, purges and changes of owner between pages.
        tokio::time::sleep(pause).await;
        let Ok(page) = pages.next_page() else {
            return Ok(());
        };
        let section = if page.history { &mut history } else { &mut state };
        section.push(page.data.clone());
        if page.last {
            break page;
        }
    };
    if last.continues != before.newest {
        return Err("its history does not continue that of the one before".to_owned());
    }

    segments.push(Segment { up_to: mark.history_up_to, newest: last.newest, pages: history });
    restore(shard.number, &segments, &state, &mark.hash)?;
    let mut backups = backups.lock();
    backups.history.insert(shard.group.id(), segments);
    backups.restored += 1;
    Ok(())
}

fn restore(shard: u16, segments: &[Segment], state: &[Bytes], hash: &str) -> Result<(), String> {
    let store = Arc::new(Store::in_memory(Arc::default()).map_err(|e| e.to_string())?);
    let machine = import::empty_shard(shard, store.clone());
    for segment in segments {
        import::apply_pages(&machine, &segment.pages.concat())?;
        store.finish_transfer(shard, segment.up_to)?;
    }
    let mark = import::apply_pages(&machine, &state.concat())?.ok_or("it has no mark")?;
    let of_state = format_hash(machine.hash());
    // Rebuilding from history alone must give the same state.
    machine.cut(mark, true).before(&[])?;
    machine.rebuild()?;
    match format_hash(machine.hash()) {
        of_history if of_history == hash && of_state == hash => Ok(()),
        of_history => {
            Err(format!("its state has hash {of_state}, its history {of_history}, the mark {hash}"))
        }
    }
}
