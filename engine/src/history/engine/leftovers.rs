//! Releases what fjall 3.1 keeps of a deleted keyspace until the next restart. The history deletes
//! one every day, so a year would leave 700 open files and 140 MB behind.

use fjall::{AbstractTree as _, Keyspace};
use lsm_tree::{SequenceNumberCounter, TableId, TreeId};
use std::path::{Path, PathBuf};
use std::{fs, io};

/// The tree in which fjall stores the names and options of keyspaces, beside their folders.
const METADATA_FOLDER: &str = "0";
/// Where that tree is copied for a moment.
const METADATA_COPY_FOLDER: &str = "../../metadata-copy";
const TABLES_FOLDER: &str = "tables";
/// fjall ignores a failed compaction of its metadata, and goes on using the inputs even if the disk
/// no longer lists them. They are among this many newest tables.
const RECENT_TABLES_KEPT: usize = 8;

/// Nothing may create or delete a keyspace meanwhile.
pub(super) fn release(deleted: &Keyspace) -> lsm_tree::Result<()> {
    // A deleted file keeps its disk space while it is in the cache of open files. Evicting a file
    // that is still used only makes the next read open it again.
    let close = |tree: TreeId, table: TableId| {
        if let Some(open_files) = &deleted.tree.tree_config().descriptor_table {
            open_files.remove_for_table(&(tree, table).into());
        }
    };
    for table in deleted.tree.current_version().iter_tables() {
        close(deleted.tree.id(), table.id());
    }

    let metadata = deleted.path().with_file_name(METADATA_FOLDER);
    for table in remove_old_metadata(&metadata)? {
        // The metadata's tree has a private ID, which is lower than any keyspace's.
        (0..deleted.tree.id()).for_each(|tree| close(tree, table));
    }
    Ok(())
}

/// fjall reads only the newest version of its metadata, but keeps them all. Returns the tables that
/// were removed.
fn remove_old_metadata(metadata: &Path) -> lsm_tree::Result<Vec<TableId>> {
    let mut tables = Vec::new();
    for file in obsolete_files(metadata)? {
        match table_id(&file) {
            Some(table) => tables.push(table),
            None => fs::remove_file(metadata.join(file))?,
        }
    }

    tables.sort_unstable();
    tables.truncate(tables.len().saturating_sub(RECENT_TABLES_KEPT));
    for table in &tables {
        fs::remove_file(metadata.join(TABLES_FOLDER).join(table.to_string()))?;
    }
    Ok(tables)
}

/// The files that a restart would remove. They are found by opening a copy of the tree.
fn obsolete_files(tree: &Path) -> lsm_tree::Result<Vec<PathBuf>> {
    let copy = tree.join(METADATA_COPY_FOLDER);
    if copy.try_exists()? {
        fs::remove_dir_all(&copy)?;
    }
    fs::create_dir_all(copy.join(TABLES_FOLDER))?;
    let files = files_of(tree)?;
    for file in &files {
        fs::copy(tree.join(file), copy.join(file))?;
    }

    let unused_counter = SequenceNumberCounter::default;
    lsm_tree::Config::new(&copy, unused_counter(), unused_counter()).open()?;
    let remaining = files_of(&copy)?;
    fs::remove_dir_all(&copy)?;
    Ok(files.into_iter().filter(|file| !remaining.contains(file)).collect())
}

/// A tree's files, relative to its folder.
fn files_of(tree: &Path) -> io::Result<Vec<PathBuf>> {
    let mut files = Vec::new();
    for folder in ["", TABLES_FOLDER].map(Path::new) {
        for entry in fs::read_dir(tree.join(folder))? {
            let entry = entry?;
            if entry.file_type()?.is_file() {
                files.push(folder.join(entry.file_name()));
            }
        }
    }
    Ok(files)
}

fn table_id(file: &Path) -> Option<TableId> {
    file.strip_prefix(TABLES_FOLDER).ok()?.to_str()?.parse().ok()
}
