//! Reads the consent log for a backup, and works out up to when it is complete.

use super::{GroupLogIndexes, files, log_indexes_of_backup};
use crate::backups::archive::Archive;
use crate::backups::manifest::Manifest;
use crate::backups::{BackupError, MAX_CONCURRENT_FILE_REQUESTS};
use futures::StreamExt;
use sojourn_engine::backup::consent::ConsentLogs;
use sojourn_node_runtime::health::format_numbered_list;
use sojourn_proto::stored::{ConsentFile, ConsentSpan};
use std::collections::BTreeMap;

/// What a location has for one backup.
pub struct RecoveredConsent {
    pub logs: ConsentLogs,
    /// The backup and the log together have every change up to this time.
    pub until: i64,
    /// What is missing or damaged.
    pub gaps: Vec<String>,
}

/// Reads the log that a restore of this backup would apply.
pub async fn read_for_backup(
    archive: &Archive,
    backup: &Manifest,
) -> Result<RecoveredConsent, BackupError> {
    let own = files::list(archive, files::CONSENT_FOLDER)
        .await?
        .into_iter()
        .find(|file| file.cluster == backup.cluster);
    let origin = own.map(|file| file.origin).unwrap_or_default();
    read(archive, backup, &log_indexes_of_backup(backup), &origin).await
}

/// Reads the logs of the backup's cluster and of the others with the same origin. The
/// backup, and any replay of its log, has reached the `restored` indexes.
pub(crate) async fn read(
    archive: &Archive,
    backup: &Manifest,
    restored: &GroupLogIndexes,
    origin: &str,
) -> Result<RecoveredConsent, BackupError> {
    let mut wanted = files::list(archive, files::CONSENT_FOLDER).await?;
    wanted.retain(|file| file.origin == origin && !file.precedes(backup.at));
    let mut reads = futures::stream::iter(&wanted)
        .map(async |file| (file, archive.read_message::<ConsentFile>(&file.name).await))
        .buffered(MAX_CONCURRENT_FILE_REQUESTS);

    let mut by_cluster: BTreeMap<&str, Vec<ConsentSpan>> = BTreeMap::new();
    let mut damaged = Vec::new();
    while let Some((file, content)) = reads.next().await {
        match content? {
            Some(content) => by_cluster.entry(&file.cluster).or_default().extend(content.spans),
            None => damaged.push(&file.name),
        }
    }

    let mut own = by_cluster.remove(backup.cluster.as_str()).unwrap_or_default();
    own.sort_by_key(|span| (span.shard, span.after));
    let backup_at = backup.at.as_microsecond();

    // The replay has these additions, and any removal that the consent log may have lost since.
    let replayed = backup.catalog.position + 1..=restored.get(&None).copied().unwrap_or_default();
    for change in own.iter_mut().flat_map(|span| &mut span.list) {
        if replayed.contains(&change.index) && change.at >= backup_at {
            change.listed.clear();
        }
    }

    let mut until = i64::MAX;
    let mut incomplete = Vec::new();
    for (&group, &position) in restored {
        let spans = own[own.partition_point(|span| span.shard < group)..].iter();
        let (current_at, is_whole) =
            check_continuity(spans.take_while(|s| s.shard == group), position);
        until = until.min(current_at.max(backup_at));
        incomplete.extend((!is_whole).then_some(group));
    }

    let mut gaps = Vec::new();
    match damaged[..] {
        [] => {}
        [only] => gaps.push(format!("{only} is damaged")),
        [first, ..] => gaps.push(format!("{} files are damaged, including {first}", damaged.len())),
    }
    if own.is_empty() {
        gaps.push("the consent log is missing".to_owned());
    } else {
        if incomplete.contains(&None) {
            gaps.push("the consent log is incomplete for the suppression list".to_owned());
        }
        let shards: Vec<u32> = incomplete.into_iter().flatten().collect();
        if !shards.is_empty() {
            let shards = format_numbered_list("shard", &shards);
            gaps.push(format!("the consent log is incomplete for {shards}"));
        }
    }

    let related = by_cluster.into_values().collect();
    let logs = ConsentLogs { backup_at, own, related };
    Ok(RecoveredConsent { logs, until, gaps })
}

/// Follows a group's spans, ordered by their starts, from a backup's position. Returns the time up
/// to which they continue it, and whether there are any and they have no gap.
fn check_continuity<'a>(
    spans: impl Iterator<Item = &'a ConsentSpan>,
    mut reached: u64,
) -> (i64, bool) {
    let mut until = 0;
    let mut is_whole = false;
    for span in spans {
        is_whole = span.after <= reached;
        if !is_whole {
            break;
        }
        reached = reached.max(span.up_to);
        until = until.max(span.current_at);
    }
    (until, is_whole)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_gap_in_the_consent_log_is_reported_unless_the_backup_covers_it() {
        let spans = [(0, 5), (3, 8), (4, 6), (10, 12)].map(|(after, up_to)| ConsentSpan {
            after,
            up_to,
            current_at: up_to.cast_signed() * 100,
            ..Default::default()
        });
        assert_eq!(check_continuity(spans.iter(), 9), (800, false));
        assert_eq!(check_continuity(spans.iter(), 10), (1_200, true));
        assert_eq!(check_continuity([].iter(), 10), (0, false));
    }
}
