//! Inspects a damaged log, reports what truncating it would lose, and truncates it.
//!
//! The node must be stopped. This module reads files directly and cannot interpret lost entries.

use crate::error::{OpenError, damage_advice};
use crate::id::GroupId;
use crate::log::engine::check_lock;
use crate::log::scan::{self, FileQueue, FileScan, FileTail};
use std::collections::BTreeMap;
use std::fmt;
use std::path::{Path, PathBuf};

/// The first corruption in a log.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Damage {
    pub file: PathBuf,
    /// The end of the file's valid records.
    pub offset: u64,
    pub what: String,
    /// Whether truncating here leaves a usable log. If not, the data must come from a backup or
    /// from peers.
    pub can_be_cut: bool,
}

/// The entries that one group would lose if the log were truncated.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Loss {
    pub group: GroupId,
    /// The last index that would remain, if any.
    pub kept_to: Option<u64>,
    /// The last index found after the damage. Entries inside the damaged range cannot be counted.
    pub lost_to: u64,
}

/// The result of [`inspect`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Report {
    /// Every file of the log, in order.
    pub files: Vec<FileScan>,
    /// The first damage, if any. A torn final write does not count, because opening the log
    /// truncates it.
    pub damage: Option<Damage>,
    /// Each group's loss if the log is truncated at the damage.
    pub losses: Vec<Loss>,
}

/// The result of [`apply`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Repaired {
    /// Backups of the truncated file and of the files removed from the log.
    pub set_aside: Vec<PathBuf>,
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let bytes: u64 = self.files.iter().map(|file| file.good_bytes).sum();
        writeln!(f, "{} log files, {bytes} bytes of valid records", self.files.len())?;
        let Some(damage) = &self.damage else {
            return writeln!(f, "no damage");
        };
        writeln!(
            f,
            "damage in {}, offset {}: {}",
            damage.file.display(),
            damage.offset,
            damage.what
        )?;
        if !damage.can_be_cut {
            let todo = damage_advice("restore the data directory from a copy");
            return writeln!(f, "the log cannot be truncated there; {todo}");
        }
        writeln!(f, "truncating the log there would lose:")?;
        for loss in &self.losses {
            let from = loss.kept_to.map_or(0, |kept| kept + 1);
            writeln!(f, "  {}: at least entries {from} to {}", loss.group, loss.lost_to)?;
        }
        writeln!(f, "  and whatever the damaged record itself held")?;
        writeln!(f, "{}", damage_advice("the log can be truncated there"))
    }
}

/// Scans the whole log in the data directory `dir` without changing it. Fails if the directory is
/// in use.
pub fn inspect(dir: &Path) -> Result<Report, OpenError> {
    let log = dir.join("log");
    check_lock(&log)?;
    let mut files = Vec::new();
    for (row, number, path) in scan::list_log_files(&log)? {
        files.push(scan::scan_file(row, number, &path)?);
    }
    let found = first_damage(&files);
    let losses = match &found {
        Some((at, damage)) if damage.can_be_cut => losses(&files, *at),
        _ => Vec::new(),
    };
    Ok(Report { losses, damage: found.map(|(_, damage)| damage), files })
}

/// The first damage and the index of its file.
fn first_damage(files: &[FileScan]) -> Option<(usize, Damage)> {
    // Check rewrite files first, because their entries have no other copy.
    for row in [FileQueue::Rewrite, FileQueue::Append] {
        let of_row: Vec<(usize, &FileScan)> =
            files.iter().enumerate().filter(|(_, f)| f.row == row).collect();
        for (place, (index, file)) in of_row.iter().enumerate() {
            let can_be_cut = row == FileQueue::Append;
            let damage = |what: String, can_be_cut: bool| Damage {
                file: file.path.clone(),
                offset: file.good_bytes,
                what,
                can_be_cut,
            };

            if let Some((_, before)) = place.checked_sub(1).and_then(|p| of_row.get(p))
                && before.number + 1 != file.number
            {
                let what = format!("file {} is missing before it", before.number + 1);
                // Keep the files before the gap, and discard everything from this file on.
                return Some((*index, Damage { offset: 0, ..damage(what, can_be_cut) }));
            }

            let last = place + 1 == of_row.len();
            let what = match &file.rest {
                FileTail::Nothing => continue,
                FileTail::Reserved | FileTail::Torn { .. } if last => continue,
                FileTail::Reserved => "zeros where records should be".to_owned(),
                FileTail::Torn { bytes } => {
                    format!("{bytes} bytes of invalid data in a completed file")
                }
                FileTail::Damaged { next_good, .. } => {
                    format!("invalid data, followed by valid records from offset {next_good}")
                }
            };
            return Some((*index, damage(what, can_be_cut)));
        }
    }
    None
}

fn losses(files: &[FileScan], at: usize) -> Vec<Loss> {
    let mut kept: BTreeMap<GroupId, u64> = BTreeMap::new();
    let mut lost: BTreeMap<GroupId, u64> = BTreeMap::new();
    let missing_before = at > 0
        && files[at - 1].row == files[at].row
        && files[at - 1].number + 1 != files[at].number;
    for (index, file) in files.iter().enumerate() {
        let stays =
            file.row == FileQueue::Rewrite || index < at || (index == at && !missing_before);
        let into = if stays { &mut kept } else { &mut lost };
        into.extend(file.last.iter().map(|(group, last)| (*group, *last)));
        if file.row == FileQueue::Append
            && index >= at
            && let FileTail::Damaged { last, .. } = &file.rest
        {
            lost.extend(last.iter().map(|(group, last)| (*group, *last)));
        }
    }
    lost.into_iter()
        .filter(|(group, last)| kept.get(group).is_none_or(|kept| kept < last))
        .map(|(group, lost_to)| Loss { group, kept_to: kept.get(&group).copied(), lost_to })
        .collect()
}

/// Truncates the log at its first damage, keeping the original files under new names.
///
/// # Errors
/// The log is intact, truncating would not help, the directory is in use, or an I/O error occurs.
pub fn apply(dir: &Path) -> Result<Repaired, OpenError> {
    let report = inspect(dir)?;
    let Some(damage) = report.damage else {
        return Err(OpenError::Config {
            name: "repair".to_owned(),
            why: format!("the log in {} is intact, so there is nothing to repair", dir.display()),
        });
    };
    if !damage.can_be_cut {
        return Err(OpenError::Damaged {
            what: damage.what,
            where_: format!("{}, offset {}", damage.file.display(), damage.offset),
            consequence:
                "old entries that are still needed are damaged, so truncating the log would not help"
                    .to_owned(),
            todo: damage_advice("restore the data directory from a copy"),
        });
    }

    let mut set_aside = Vec::new();
    let append: Vec<&FileScan> =
        report.files.iter().filter(|f| f.row == FileQueue::Append).collect();
    let first = append.iter().position(|f| f.path == damage.file).unwrap_or(append.len());
    // Work from newest to oldest and truncate last, so that the damage is still detected if the
    // repair is interrupted.
    for (place, file) in append.iter().enumerate().skip(first).rev() {
        let aside = unused_file_name(&file.path);
        if place == first && damage.offset > 0 {
            std::fs::copy(&file.path, &aside)
                .map_err(|e| OpenError::io("copying a damaged log file", &file.path, e))?;
            scan::sync(&aside)?;
            scan::truncate_file(&file.path, file.good_bytes)?;
        } else {
            std::fs::rename(&file.path, &aside)
                .map_err(|e| OpenError::io("setting a log file aside", &file.path, e))?;
        }
        set_aside.push(aside);
    }

    scan::sync(&dir.join("log"))?;
    set_aside.reverse();
    Ok(Repaired { set_aside })
}

fn unused_file_name(path: &Path) -> PathBuf {
    let name = path.file_name().and_then(|n| n.to_str()).unwrap_or("log");
    let named = |n: u32| path.with_file_name(format!("{name}.damaged-{n}"));
    // The range is unbounded, so a free name is always found.
    (1..).map(named).find(|aside| !aside.exists()).unwrap_or_else(|| named(0))
}
