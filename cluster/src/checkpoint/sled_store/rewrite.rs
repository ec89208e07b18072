//! Replaces sled's files with a copy of their live keys, because sled keeps deleted values in its
//! files indefinitely.
//!
//! The copy is made in `NAME.new`. `NAME` is then renamed to `NAME.old`, the copy to `NAME`, and
//! the old files are deleted. [`recover`] finishes or discards a rewrite that a crash interrupted.

use super::{
    CORRUPTION_MARKER_FILE, OpenSled, RESERVE_BYTES, SledStore, catch_sled_failure, flush_durably,
    open_sled,
};
use crate::checkpoint::StoreFault;
use std::io;
use std::path::Path;
use std::time::Duration;

/// sled's background threads may hold its lock for a moment after it is closed.
const REOPEN_ATTEMPTS: u32 = 100;
const REOPEN_PAUSE: Duration = Duration::from_millis(20);

fn rewrite_error(what: String) -> StoreFault {
    StoreFault { what: format!("rewriting the checkpoints: {what}"), damaged: false }
}

fn sync_parent(dir: &Path) -> io::Result<()> {
    let parent = dir.parent().filter(|parent| !parent.as_os_str().is_empty());
    std::fs::File::open(parent.unwrap_or(Path::new(".")))?.sync_all()
}

/// Leaves one complete set of checkpoints in `dir`, and none beside it.
pub(super) fn recover(dir: &Path) -> io::Result<()> {
    let new = dir.with_extension("new");
    let old = dir.with_extension("old");
    if old.exists() && new.exists() && !dir.exists() {
        std::fs::rename(&new, dir)?;
        sync_parent(dir)?;
    }
    for leftover in [new, old].iter().filter(|path| path.exists()) {
        std::fs::remove_dir_all(leftover)?;
        sync_parent(dir)?;
    }
    Ok(())
}

fn copy(from: &OpenSled, to: &OpenSled, to_dir: &Path) -> sled::Result<()> {
    for (from, to) in [(&from.chunks, &to.chunks), (&from.manifests, &to.manifests)] {
        for row in from.iter() {
            let (key, value) = row?;
            to.insert(key, value)?;
        }
    }
    flush_durably(&to.db, to_dir)
}

impl SledStore {
    pub(super) fn rewrite(&self) -> Result<(), StoreFault> {
        let io = |error: io::Error| rewrite_error(error.to_string());
        let dir = &self.dir;
        let used = self.with_sled("measuring the checkpoints", |open| open.db.size_on_disk())?;
        if dir.join(CORRUPTION_MARKER_FILE).exists() {
            return Err(rewrite_error("they are damaged; restart the node".to_owned()));
        }

        let free = fs2::available_space(dir).map_err(io)?;
        let needed = used + RESERVE_BYTES;
        if free < needed {
            return Err(rewrite_error(format!(
                "{needed} free bytes are needed, but the disk has {free}"
            )));
        }

        let mut opened = self.opened.write();
        let current =
            opened.as_ref().ok_or_else(|| rewrite_error("the store has just failed".to_owned()))?;
        let new = dir.with_extension("new");
        let number = current.number;

        recover(dir).map_err(io)?;
        let target = open_sled(&new, self.cache_bytes)?;
        let target_dir = new.as_path();
        let copied = catch_sled_failure("copying the checkpoints", move || {
            copy(current, &target, target_dir)
        });
        if let Err(fault) = copied {
            recover(dir).map_err(io)?;
            return Err(fault);
        }
        std::fs::File::open(&new).and_then(|new| new.sync_all()).map_err(io)?;

        let closing = opened.take();
        catch_sled_failure("closing the checkpoints", || {
            drop(closing);
            Ok(())
        })?;
        std::fs::rename(dir, dir.with_extension("old")).map_err(io)?;
        recover(dir).map_err(io)?;

        let mut attempts = 1;
        let reopened = loop {
            match open_sled(dir, self.cache_bytes) {
                Err(fault) if !fault.damaged && attempts < REOPEN_ATTEMPTS => attempts += 1,
                result => break result?,
            }
            #[expect(
                clippy::disallowed_methods,
                reason = "sled cannot report when its lock is free"
            )]
            std::thread::sleep(REOPEN_PAUSE);
        };

        // The copy includes unflushed writes, so checkpoints in progress can continue.
        *opened = Some(OpenSled { number, ..reopened });
        Ok(())
    }
}
