//! The `peers` file, which records this data directory's recent starts and the latest known start
//! of every other node.
//!
//! A directory that lacks a start that another node remembers is a stale copy.

use crate::folder::{Folder, write_durably};
use crate::node_error::NodeError;
use prost::Message;
use sojourn_cluster::{OpenError, damage_advice};
use sojourn_proto::cluster::{PeersFile, Start};
use std::collections::BTreeSet;
use std::path::Path;

const FILE_NAME: &str = "peers";
/// The number of starts to remember.
const MAX_REMEMBERED_STARTS: usize = 32;

/// Reads the file, which folders from before level 7 lack. If it has been lost, nodes that knew
/// this one refuse it.
pub fn read(dir: &Path) -> PeersFile {
    let Ok(text) = std::fs::read(dir.join(FILE_NAME)) else {
        return PeersFile::default();
    };
    let bytes = hex::decode(text.trim_ascii()).unwrap_or_default();
    let file = bytes
        .split_first_chunk()
        .filter(|(sum, body)| crc32c::crc32c(body).to_be_bytes() == **sum)
        .and_then(|(_, body)| PeersFile::decode(body).ok());
    file.unwrap_or_else(|| {
        tracing::warn!(file = %dir.join(FILE_NAME).display(), "the file is damaged; ignoring it");
        PeersFile::default()
    })
}

/// Writes the file durably, with a checksum at its start.
///
/// # Errors
/// Those of the file system.
pub fn write(dir: &Path, file: &PeersFile) -> std::io::Result<()> {
    let body = file.encode_to_vec();
    let text = format!("{:08x}{}", crc32c::crc32c(&body), hex::encode(&body));
    write_durably(dir, FILE_NAME, &text)
}

/// The last known peer addresses of the other nodes.
pub fn addresses(file: &PeersFile) -> BTreeSet<String> {
    file.known
        .iter()
        .filter_map(|known| known.start.as_ref())
        .map(|start| start.peer.clone())
        .collect()
}

/// Compares the folder's identity with this file's copy. A flipped bit in `node-id` would otherwise
/// turn the folder into another node's.
///
/// # Errors
/// They differ.
pub fn check_identity(file: &PeersFile, folder: &Folder) -> Result<(), NodeError> {
    if file.node == 0 || (file.node == folder.node && file.cluster == folder.cluster) {
        return Ok(());
    }
    Err(NodeError::Open(OpenError::Damaged {
        what: format!(
            "the files cluster-id and node-id name cluster {:?} and node {}, but the file {FILE_NAME} belongs to cluster {:?} \
             and node {}",
            folder.cluster, folder.node, file.cluster, file.node
        ),
        where_: folder.dir.display().to_string(),
        consequence: "a file is damaged, or comes from another data directory".to_owned(),
        todo: damage_advice("put the file back from a copy"),
    }))
}

pub fn record_process_start(starts: &mut Vec<Start>, id: u64, peer: String) {
    let number = starts.last().map_or(1, |last| last.number + 1);
    starts.drain(..starts.len().saturating_sub(MAX_REMEMBERED_STARTS - 1));
    starts.push(Start { number, id, beats: 0, peer });
}

/// Whether a folder with these starts still has everything that it had at `seen`.
pub fn includes_process_start(starts: &[Start], seen: &Start) -> bool {
    // A running process's messages may arrive out of order.
    if starts.last().is_some_and(|running| running.id == seen.id) {
        return true;
    }
    match starts.iter().find(|start| start.number == seen.number) {
        Some(start) => start.id == seen.id && start.beats >= seen.beats,
        None => starts.first().is_some_and(|oldest| seen.number < oldest.number),
    }
}

#[cfg(test)]
mod tests;
