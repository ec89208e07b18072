//! Opens a node's history and log when it starts.

use crate::folder::Folder;
use crate::node_error::NodeError;
use sojourn_cluster::log_env::DefaultFileSystem;
use sojourn_cluster::{HostConfig, OpenError, OpenLog, damage_advice, open_log};
use sojourn_engine::history::Store;
use std::fs::File;
use std::sync::Arc;

/// Opens the history while another thread opens the log of `host`, if that log exists. The log's
/// error is returned separately, so that a node that has been removed from its cluster reports that
/// instead.
pub(super) async fn open_history_and_log(
    folder: &Folder,
    host: Option<HostConfig>,
) -> Result<(Arc<Store>, Result<Option<OpenLog>, OpenError>), NodeError> {
    let has_log = has_files(&folder.dir.join("log"));
    // Closing the log panics if the disk cannot sync, which would hide the error from the history.
    let can_sync = || File::open(folder.dir.join("lock")).is_ok_and(|file| file.sync_all().is_ok());
    let Some(host) = host.filter(|_| has_log && can_sync()) else {
        return Ok((open_history(folder, has_log)?, Ok(None)));
    };
    let log = tokio::task::spawn_blocking(move || open_log(&host, Arc::new(DefaultFileSystem)));
    let history = open_history(folder, has_log);
    // Wait even if the history is damaged, so that the thread does not outlive the lock on the data
    // directory.
    let log = log.await.map_err(|e| NodeError::other(&e))?;
    Ok((history?, log.map(Some)))
}

/// Opens the history, and refuses to continue if the log that it was built from is missing.
fn open_history(folder: &Folder, has_log: bool) -> Result<Arc<Store>, NodeError> {
    let history = Arc::new(Store::open(&folder.dir.join("history"))?);
    let known = if history.shards()?.is_empty() {
        folder.had_log().then_some("the file log-begun shows that it existed")
    } else {
        Some("the history contains entries from it")
    };
    if let Some(known) = known.filter(|_| !has_log) {
        // Opening it anyway would start a new log and reuse old entry numbers.
        return Err(NodeError::Open(OpenError::Damaged {
            what: format!("the log is missing, but {known}"),
            where_: folder.dir.join("log").display().to_string(),
            consequence: "this node's replicas stay closed".into(),
            todo: damage_advice(
                "put the directory back, or restore the data directory from a copy",
            ),
        }));
    }
    Ok(history)
}

/// Whether a folder has any file of the log.
fn has_files(dir: &std::path::Path) -> bool {
    let of_log = |entry: std::fs::DirEntry| {
        let path = entry.path();
        path.extension().is_some_and(|e| e == "raftlog")
    };
    std::fs::read_dir(dir).is_ok_and(|mut files| files.any(|e| e.is_ok_and(of_log)))
}
