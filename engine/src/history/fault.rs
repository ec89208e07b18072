//! Detects damaged history files, either before they are opened or through fjall, which reports
//! some damage by panicking.

use parking_lot::Mutex;
use sojourn_cluster::{Failure, damage_advice};
use std::collections::BTreeSet;
use std::fmt;
use std::fs::File;
use std::io::Write;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::sync::OnceLock;
use tokio::sync::watch;

/// The history cannot be read or written.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HistoryError {
    dir: PathBuf,
    doing: String,
    why: String,
    kind: FaultKind,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum FaultKind {
    Damaged,
    Locked,
    Refused,
    Full,
}

impl std::error::Error for HistoryError {}

impl fmt::Display for HistoryError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "history in {}: {} failed: {}; {}",
            self.dir.display(),
            self.doing,
            self.why,
            self.advice()
        )
    }
}

impl HistoryError {
    /// Advice for the operator.
    pub fn advice(&self) -> String {
        let advice = match self.kind {
            FaultKind::Damaged => {
                return damage_advice(
                    "run `sojourn repair` to see what is damaged, then restore the data directory from a copy",
                );
            }
            FaultKind::Locked => "another process has it open: stop that one first",
            FaultKind::Refused => {
                "check the directory's permissions, the disk and the kernel log, then start the node again"
            }
            FaultKind::Full => {
                "the disk is full: free some space, then start the node again; nothing that was acknowledged is lost"
            }
        };
        advice.to_owned()
    }

    /// Whether the files are corrupt, rather than locked or unwritable.
    pub fn is_damage(&self) -> bool {
        self.kind == FaultKind::Damaged
    }

    /// Describes the operation and its error.
    pub fn description(&self) -> String {
        format!("{}: {}", self.doing, self.why)
    }
}

/// Wraps a store's calls to fjall, and records the errors that make the store unusable.
pub(super) struct FaultTracker {
    /// `None` in simulations, which have no files.
    dir: Option<PathBuf>,
    failed: watch::Sender<Option<Failure>>,
    corrupt: Mutex<Option<HistoryError>>,
    /// The first damage found in a table. Unlike `corrupt`, it does not stop writes.
    damage: OnceLock<String>,
}

impl FaultTracker {
    pub(super) fn new(dir: Option<&Path>) -> FaultTracker {
        FaultTracker {
            dir: dir.map(Path::to_owned),
            failed: watch::channel(None).0,
            corrupt: Mutex::default(),
            damage: OnceLock::new(),
        }
    }

    pub(super) fn watch_failure(&self) -> watch::Receiver<Option<Failure>> {
        self.failed.subscribe()
    }

    pub(super) fn mark_corrupt(&self, why: String) {
        let damaged = self.damage_error("comparing it with the log and checkpoints", why);
        self.corrupt.lock().get_or_insert(damaged);
    }

    pub(super) fn ensure_not_corrupt(&self) -> Result<(), HistoryError> {
        self.corrupt.lock().clone().map_or(Ok(()), Err)
    }

    pub(super) fn record_damage(&self, what: String) {
        self.damage.get_or_init(|| what);
    }

    pub(super) fn damage(&self) -> Option<&str> {
        self.damage.get().map(String::as_str)
    }

    pub(super) fn damage_error(&self, doing: &str, why: String) -> HistoryError {
        HistoryError {
            dir: self.dir.clone().unwrap_or_else(|| PathBuf::from("memory")),
            doing: doing.to_owned(),
            why,
            kind: FaultKind::Damaged,
        }
    }

    /// Runs a read, and converts fjall's errors and panics.
    pub(super) fn run_read<T>(
        &self,
        doing: &str,
        call: impl FnOnce() -> fjall::Result<T>,
    ) -> Result<T, HistoryError> {
        match catch_unwind(AssertUnwindSafe(call)) {
            Ok(Ok(value)) => Ok(value),
            Ok(Err(error)) => {
                let damaged = HistoryError {
                    kind: classify_error(&error),
                    ..self.damage_error(doing, error_message(&error))
                };
                if is_table_damage(&error) {
                    self.record_damage(damaged.description());
                }
                Err(damaged)
            }
            Err(panic) => {
                // fjall's assertion messages span several lines.
                let why = crate::panics::panic_text(panic.as_ref())
                    .split_whitespace()
                    .collect::<Vec<_>>()
                    .join(" ");
                Err(self.damage_error(doing, why))
            }
        }
    }

    /// Runs a write. A failure leaves the files in an unknown state, so all later writes are
    /// refused.
    pub(super) fn run_write<T>(
        &self,
        doing: &str,
        call: impl FnOnce() -> fjall::Result<T>,
    ) -> Result<T, HistoryError> {
        if let Some(failure) = &*self.failed.borrow() {
            return Err(self.damage_error(doing, failure.what.clone()));
        }
        self.run_read(doing, call).map_err(|mut damaged| {
            if damaged.kind == FaultKind::Damaged {
                // fjall reports only that an earlier background write failed, and not why.
                damaged.kind = match self.dir.as_deref().and_then(crate::disk::free_bytes) {
                    Some(free) if free < NEARLY_FULL_BYTES => FaultKind::Full,
                    _ => FaultKind::Refused,
                };
            }
            let failure = Failure {
                what: format!("writing history ({doing}): {}", damaged.why),
                where_: damaged.dir.display().to_string(),
                todo: damaged.advice(),
                is_damage: damaged.is_damage(),
            };
            tracing::error!(%failure, "cannot write the history; this node is stopping");
            self.failed.send_replace(Some(failure));
            damaged
        })
    }
}

/// With less free space than this, which is less than one table, an unexplained failure is
/// attributed to a full disk.
const NEARLY_FULL_BYTES: u64 = 1 << 20;

/// An error's message, taken from the underlying I/O error if there is one.
fn error_message(error: &fjall::Error) -> String {
    match error {
        fjall::Error::Io(io) | fjall::Error::Storage(fjall::LsmError::Io(io)) => io.to_string(),
        // The thread that met the failure got its cause. Others may notice first, and get only this.
        fjall::Error::Poisoned => "an earlier write or sync failed".to_owned(),
        fjall::Error::Storage(fjall::LsmError::ChecksumMismatch { .. }) => {
            "a block does not match its checksum".to_owned()
        }
        other => other.to_string(),
    }
}

/// Whether an error from reading a file means that its contents are lost.
pub(super) fn is_damage(error: &std::io::Error) -> bool {
    use std::io::ErrorKind as E;
    matches!(error.kind(), E::InvalidData | E::UnexpectedEof | E::NotFound)
        || rustix::io::Errno::from_io_error(error) == Some(rustix::io::Errno::IO)
}

fn is_table_damage(error: &fjall::Error) -> bool {
    match error {
        fjall::Error::Storage(fjall::LsmError::Io(io)) => is_damage(io),
        fjall::Error::Storage(_) => true,
        _ => false,
    }
}

fn classify_error(error: &fjall::Error) -> FaultKind {
    use std::io::ErrorKind as E;
    let io = match error {
        fjall::Error::Locked => return FaultKind::Locked,
        fjall::Error::Io(io) | fjall::Error::Storage(fjall::LsmError::Io(io)) => io,
        _ => return FaultKind::Damaged,
    };
    match io.kind() {
        E::StorageFull | E::QuotaExceeded => FaultKind::Full,
        E::InvalidData | E::UnexpectedEof | E::NotFound | E::InvalidInput => FaultKind::Damaged,
        _ => FaultKind::Refused,
    }
}

/// The file that lists the keyspaces, one per line after [`KEYSPACE_LIST_HEADER`]. fjall would
/// silently forget a keyspace whose files are lost.
const KEYSPACE_LIST_FILE: &str = "keyspaces.list";
const KEYSPACE_LIST_HEADER: &str = "sojourn keyspaces 1";

/// The keyspaces that must exist; empty if the store has no list yet.
pub(super) fn read_keyspace_list(dir: &Path) -> Result<BTreeSet<String>, HistoryError> {
    let faults = FaultTracker::new(Some(dir));
    let doing = "reading the list of its keyspaces";
    let path = dir.join(KEYSPACE_LIST_FILE);
    let bytes = match std::fs::read(&path) {
        Ok(bytes) => bytes,
        Err(e) if e.kind() == std::io::ErrorKind::NotFound => return Ok(BTreeSet::new()),
        Err(e) => return Err(faults.damage_error(doing, e.to_string())),
    };
    let text = String::from_utf8_lossy(&bytes);
    let mut lines = text.lines();
    if lines.next() != Some(KEYSPACE_LIST_HEADER) {
        let why = format!("{} does not start with {KEYSPACE_LIST_HEADER:?}", path.display());
        return Err(faults.damage_error(doing, why));
    }
    Ok(lines.map(str::to_owned).collect())
}

impl FaultTracker {
    /// Makes a list of keyspaces durable.
    pub(super) fn write_keyspace_list(&self, names: &BTreeSet<String>) -> Result<(), HistoryError> {
        let Some(dir) = &self.dir else {
            return Ok(());
        };
        self.run_write("writing the list of its keyspaces", || {
            let part = dir.join(format!("{KEYSPACE_LIST_FILE}.part"));
            let mut file = File::create(&part)?;
            writeln!(file, "{KEYSPACE_LIST_HEADER}")?;
            for name in names {
                writeln!(file, "{name}")?;
            }
            file.sync_all()?;
            std::fs::rename(&part, dir.join(KEYSPACE_LIST_FILE))?;
            File::open(dir)?.sync_all()?;
            Ok(())
        })
    }

    /// Checks that every keyspace in `names` exists.
    pub(super) fn check_keyspaces_exist<'a>(
        &self,
        names: &BTreeSet<String>,
        found: impl Iterator<Item = &'a str>,
    ) -> Result<(), HistoryError> {
        let found: BTreeSet<&str> = found.collect();
        match names.iter().find(|name| !found.contains(name.as_str())) {
            Some(lost) => {
                Err(self.damage_error("looking for its keyspaces", format!("{lost:?} is missing")))
            }
            None => Ok(()),
        }
    }
}

/// The marker file of a directory that is still being created.
const UNFINISHED_MARKER_FILE: &str = "unfinished";

/// Checks the files or creates the directory, and then runs `open`. If an earlier creation was
/// interrupted, for example by a full disk, the directory is deleted and created again: it holds no
/// data, but would look damaged.
pub(super) fn open_checked<T>(
    dir: &Path,
    open: impl FnOnce() -> Result<T, HistoryError>,
) -> Result<T, HistoryError> {
    let marker = dir.join(UNFINISHED_MARKER_FILE);
    let faults = FaultTracker::new(Some(dir));
    if marker.exists() && !dir.join(KEYSPACE_LIST_FILE).exists() {
        faults.run_write("creating it", || Ok(std::fs::remove_dir_all(dir)?))?;
    }
    check_files_before_open(dir)?;
    if !dir.exists() {
        faults.run_write("creating it", || {
            Ok(std::fs::create_dir_all(dir).and_then(|()| std::fs::write(&marker, ""))?)
        })?;
    }
    let opened = open()?;
    if marker.exists() {
        faults.run_write("creating it", || Ok(std::fs::remove_file(&marker)?))?;
    }
    Ok(opened)
}

/// Checks the files before fjall opens them, because it treats a missing journal as empty and
/// deletes unknown tables.
fn check_files_before_open(dir: &Path) -> Result<(), HistoryError> {
    let faults = FaultTracker::new(Some(dir));
    let doing = "inspecting its files";
    let refused = |e: std::io::Error| HistoryError {
        kind: FaultKind::Refused,
        ..faults.damage_error(doing, e.to_string())
    };
    if !dir.exists() {
        return Ok(());
    }

    let mut journals = 0;
    let mut others = false;
    for entry in std::fs::read_dir(dir).map_err(refused)? {
        let path = entry.map_err(refused)?.path();
        if path.extension().is_some_and(|e| e == "jnl") {
            journals += 1;
        } else if path.file_name().is_some_and(|name| name != "lock") {
            others = true;
        }
    }
    if !others && journals == 0 {
        return Ok(());
    }

    let keyspaces = dir.join("keyspaces");
    read_keyspace_list(dir)?;
    if journals == 0 || !dir.join("version").exists() || !keyspaces.exists() {
        let missing = if journals == 0 {
            "its journal"
        } else if keyspaces.exists() {
            "the file version"
        } else {
            "the keyspaces directory"
        };
        return Err(faults.damage_error(doing, format!("{missing} is missing")));
    }
    let meta = keyspaces.join("0").join("current");
    if !meta.exists() {
        return Err(faults.damage_error(doing, format!("{} is missing", meta.display())));
    }

    for entry in std::fs::read_dir(&keyspaces).map_err(refused)? {
        let path = entry.map_err(refused)?.path();
        let number = path.file_name().and_then(|n| n.to_str());
        if path.is_dir() && number.and_then(|n| n.parse::<u64>().ok()).is_none() {
            return Err(faults.damage_error(doing, format!("{} is not a keyspace", path.display())));
        }
        let tables =
            std::fs::read_dir(path.join("tables")).is_ok_and(|mut tables| tables.next().is_some());
        if tables && !path.join("current").exists() {
            let why = format!("{} is missing", path.join("current").display());
            return Err(faults.damage_error(doing, why));
        }
    }
    Ok(())
}
