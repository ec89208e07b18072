//! The kinds of file in a data directory, and the ways in which a disk can damage them.

use anyhow::{Result, bail, ensure};
use std::fs;
use std::path::{Path, PathBuf};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FileKind {
    Log,
    /// The old log entries that are still needed.
    RewrittenLog,
    Checkpoints,
    HistoryJournal,
    HistoryTables,
    /// The files that list the history's keyspaces and tables.
    HistoryManifests,
    Format,
    NodeId,
    ClusterId,
    Peers,
    /// Small files whose contents a node can learn again.
    Bookkeeping,
}

impl FileKind {
    /// `path` is relative to the data directory. Fails for an unknown file, so that no kind is
    /// missed.
    fn from_path(path: &Path) -> Result<Option<FileKind>> {
        let path = path.to_string_lossy();
        let name = path.rsplit('/').next().unwrap_or_default();
        let is_leftover = path.starts_with("removed-node/") || path.contains(".damaged");
        if is_leftover || name.eq_ignore_ascii_case("lock") || name.ends_with(".part") {
            return Ok(None);
        }

        Ok(Some(match &*path {
            "FORMAT" => FileKind::Format,
            "node-id" => FileKind::NodeId,
            "cluster-id" => FileKind::ClusterId,
            "peers" => FileKind::Peers,
            "clock" | "join-token" | "level" | "log-begun" | "rules" | "signal-catalogue" => {
                FileKind::Bookkeeping
            }
            _ if name.ends_with(".raftlog") => FileKind::Log,
            _ if name.ends_with(".rewrite") => FileKind::RewrittenLog,
            _ if path.starts_with("checkpoints") => FileKind::Checkpoints,
            _ if name.ends_with(".jnl") => FileKind::HistoryJournal,
            _ if path.contains("/tables/") => FileKind::HistoryTables,
            _ if path.starts_with("history/") => FileKind::HistoryManifests,
            _ => bail!("{path} is a kind of file that no test damages"),
        }))
    }

    /// The files of this kind in a data directory, relative to it.
    fn files_in(self, data: &Path) -> Result<Vec<PathBuf>> {
        let mut files = Vec::new();
        let mut folders = vec![data.to_owned()];
        while let Some(folder) = folders.pop() {
            for entry in fs::read_dir(folder)? {
                let path = entry?.path();
                let relative = path.strip_prefix(data)?.to_owned();
                if path.is_dir() {
                    folders.push(path);
                } else if path.is_file() && FileKind::from_path(&relative)? == Some(self) {
                    files.push(relative);
                }
            }
        }
        Ok(files)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Damage {
    /// Flips a bit in the middle of each file's contents.
    Flip,
    /// Flips a bit at their end, which in a log looks like a torn write.
    FlipAtEnd,
    /// Cuts off their second half.
    Truncate,
    Delete,
    OlderCopy,
}

impl Damage {
    /// Damages every file of `kind` in `data`. `older` is an earlier copy of that directory.
    pub fn apply(self, kind: FileKind, data: &Path, older: &Path) -> Result<()> {
        let files = kind.files_in(data)?;
        ensure!(!files.is_empty(), "the node has no file of kind {kind:?}");
        for file in files {
            self.apply_to(&data.join(file))?;
        }

        if self == Damage::OlderCopy {
            for file in kind.files_in(older)? {
                let target = data.join(&file);
                fs::create_dir_all(target.parent().unwrap_or(data))?;
                fs::copy(older.join(file), target)?;
            }
        }
        Ok(())
    }

    fn apply_to(self, file: &Path) -> Result<()> {
        if matches!(self, Damage::Delete | Damage::OlderCopy) {
            return Ok(fs::remove_file(file)?);
        }

        let mut bytes = fs::read(file)?;
        // Logs and journals end with preallocated zeros.
        let Some(last) = bytes.iter().rposition(|byte| *byte != 0) else {
            return Ok(());
        };
        bytes.truncate(bytes.len().min(last + 4096));
        match self {
            Damage::Flip => bytes[last / 2] ^= 1,
            Damage::FlipAtEnd => bytes[last] ^= 1,
            _ => bytes.truncate(last / 2),
        }
        Ok(fs::write(file, bytes)?)
    }
}

/// Leaves the start of a record at the end of the log, as a power cut during a write does.
pub fn tear_next_log_record(data: &Path) -> Result<()> {
    let Some(newest) = FileKind::Log.files_in(data)?.into_iter().max() else {
        bail!("the node has no log");
    };
    let file = data.join(newest);
    let mut bytes = fs::read(&file)?;

    // A record's checksum may end with zeros, which must not be overwritten.
    let last = bytes.iter().rposition(|byte| *byte != 0).unwrap_or(0);
    bytes.resize(last + 5, 0);
    bytes.extend(b"an unfinished record");
    Ok(fs::write(file, bytes)?)
}
