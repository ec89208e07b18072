//! The feature level recorded in a data folder.
//!
//! A level in the file `FORMAT` locks out the releases below it. It is written before any data of
//! that level. The file `level` holds the level that the cluster is known to have reached.

use super::{read_text, write_durably};
use parking_lot::Mutex;
use sojourn_cluster::blocking::DiskMutex;
use sojourn_journey::feature::NEWEST_LEVEL;
use std::io;
use std::path::{Path, PathBuf};

/// The contents of `FORMAT` in a folder that was written before level 8.
pub(super) const BASE_FORMAT_TEXT: &str = "sojourn 1";
const LEVEL_FILE: &str = "level";

/// The contents of `FORMAT` that lock out the releases below `level`.
fn format_text_for_level(level: u32) -> String {
    format!("{BASE_FORMAT_TEXT} level {level}")
}

/// The level in a `FORMAT` file; 0 if it has none.
fn parse_format(found: &str) -> Result<u32, String> {
    if found == BASE_FORMAT_TEXT {
        return Ok(0);
    }
    let level = found.rsplit(' ').next().and_then(|n| n.parse().ok());
    match level.filter(|level| found == format_text_for_level(*level)) {
        Some(level) if level <= NEWEST_LEVEL => Ok(level),
        Some(level) => Err(format!(
            "it is at feature level {level}, but this version of Sojourn supports levels up to {NEWEST_LEVEL}; \
             use the version that wrote it"
        )),
        None => Err(format!(
            "its format is {found:?}, but this version reads {BASE_FORMAT_TEXT:?}; use the version that wrote it"
        )),
    }
}

/// Whether the file `level` confirms that a later version wrote the folder. `FORMAT`
/// alone could say so because of a flipped bit.
pub(super) fn is_from_later_version(dir: &Path) -> bool {
    let reached = read_text(&dir.join(LEVEL_FILE));
    reached.is_ok_and(|text| text.parse().is_ok_and(|level: u32| level > NEWEST_LEVEL))
}

/// The levels recorded in a data folder. They never fall.
pub struct FolderLevel {
    dir: PathBuf,
    /// Async code reads this, so it is not locked while a file is written.
    recorded: Mutex<RecordedLevels>,
    /// Held while a file is written, so that a lower level cannot overwrite a higher one.
    writing: DiskMutex<()>,
}

#[derive(Default)]
struct RecordedLevels {
    /// The level in `FORMAT`.
    locked: u32,
    /// The level in `level`.
    reached: u32,
}

impl FolderLevel {
    /// Writes the `FORMAT` file of a new folder, and its level.
    pub(super) fn create(dir: &Path, level: u32) -> io::Result<FolderLevel> {
        let folder = FolderLevel {
            dir: dir.to_owned(),
            recorded: Mutex::default(),
            writing: DiskMutex::default(),
        };
        folder.record_reached_level(level)?;
        Ok(folder)
    }

    /// Reads the levels of an existing folder.
    pub(super) fn read(dir: &Path) -> Result<FolderLevel, String> {
        let locked = parse_format(&read_text(&dir.join("FORMAT"))?)?;
        // The node can learn the level again, so a missing or damaged file is harmless.
        let reached =
            read_text(&dir.join(LEVEL_FILE)).ok().and_then(|text| text.parse::<u32>().ok());
        let recorded = RecordedLevels { locked, reached: reached.unwrap_or(0).min(locked) };
        Ok(FolderLevel {
            dir: dir.to_owned(),
            recorded: Mutex::new(recorded),
            writing: DiskMutex::default(),
        })
    }

    /// The level that the cluster is known to have reached; 0 if none is recorded.
    pub fn reached_level(&self) -> u32 {
        self.recorded.lock().reached
    }

    /// The level that every node must support. It is ahead of [`FolderLevel::reached_level`] while
    /// an upgrade is being finished, and while an older cluster waits to rise.
    pub fn required_level(&self) -> u32 {
        self.recorded.lock().locked
    }

    /// Makes the releases below `level` refuse the folder. Blocks.
    ///
    /// # Errors
    /// The folder cannot be written.
    pub fn lock_out_releases_below(&self, level: u32) -> io::Result<()> {
        let _writing = self.writing.lock();
        let locked = self.recorded.lock().locked;
        if level > locked {
            write_durably(&self.dir, "FORMAT", &format_text_for_level(level))?;
            self.recorded.lock().locked = level;
        }
        Ok(())
    }

    /// Records that the cluster has reached `level`, after locking out the releases that this rules
    /// out. Blocks.
    ///
    /// # Errors
    /// The folder cannot be written.
    pub fn record_reached_level(&self, level: u32) -> io::Result<()> {
        self.lock_out_releases_below(level)?;

        let _writing = self.writing.lock();
        if level > self.reached_level() {
            write_durably(&self.dir, LEVEL_FILE, &level.to_string())?;
            self.recorded.lock().reached = level;
        }
        Ok(())
    }
}
