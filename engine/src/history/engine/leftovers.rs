//! Releases what fjall 3.1 keeps of a deleted keyspace until the next restart. The history deletes
//! one every day, so a year would leave 700 open files and 140 MB behind.

use fjall::{AbstractTree as _, Keyspace};
use lsm_tree::{SequenceNumberCounter, TableId};

/// The tree in which fjall stores the names and options of keyspaces, beside their folders.
const METADATA_FOLDER: &str = "0";

/// Nothing may create or delete a keyspace meanwhile, because this would remove the metadata files
/// that it has begun.
pub(super) fn release(deleted: &Keyspace) -> lsm_tree::Result<()> {
    let metadata = deleted.path().with_file_name(METADATA_FOLDER);

    // A deleted file keeps its disk space while it is in the cache of open files. Evicting a file
    // that is still used only makes the next read open it again.
    if let Some(open_files) = &deleted.tree.tree_config().descriptor_table {
        for table in deleted.tree.current_version().iter_tables() {
            open_files.remove_for_table(&(deleted.tree.id(), table.id()).into());
        }
        for file in std::fs::read_dir(metadata.join("tables"))? {
            let name = file?.file_name();
            let Ok(table) = name.to_string_lossy().parse::<TableId>() else { continue };
            // The metadata's tree has a private ID, which is lower than any keyspace's.
            for tree in 0..deleted.tree.id() {
                open_files.remove_for_table(&(tree, table).into());
            }
        }
    }

    // fjall reads only the metadata's newest version, but keeps them all. Opening a tree removes
    // the files of older versions, and writes nothing.
    let unused_counter = SequenceNumberCounter::default;
    lsm_tree::Config::new(metadata, unused_counter(), unused_counter()).open().map(drop)
}
