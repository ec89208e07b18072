//! Opens a node's history when it starts.

use crate::folder::Folder;
use crate::node_error::NodeError;
use sojourn_cluster::OpenError;
use sojourn_engine::history::Store;
use std::sync::Arc;

/// Opens the history, and refuses to continue if the log that it was built from is missing.
pub(super) fn open_history(folder: &Folder) -> Result<Arc<Store>, NodeError> {
    let history = Arc::new(Store::open(&folder.dir.join("history"))?);
    let known = match history.shards()?.is_empty() {
        false => Some("the history contains entries from it"),
        true => folder
            .had_log()
            .then_some("the file log-begun shows that it existed"),
    };
    if let Some(known) = known.filter(|_| !has_files(&folder.dir.join("log"))) {
        // Opening it anyway would start a new log and reuse old entry numbers.
        return Err(NodeError::Open(OpenError::Damaged {
                what: format!("the log is missing, but {known}"),
                where_: folder.dir.join("log").display().to_string(),
                consequence: "this node's replicas stay closed".into(),
                todo: "put the directory back, or restore the data directory from a copy; in a cluster, join again with \
                       an empty data directory"
                    .into(),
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
