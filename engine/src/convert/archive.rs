//! Converts a customer's archive of broadcasts.

use super::{Unreadable, require_field};
use sojourn_journey::customers::broadcast::{Archive, ArchivedRun};
use sojourn_proto::stored::{self, broadcast_archive::Group};

pub(super) fn archive_to_proto(archive: &Archive) -> stored::BroadcastArchive {
    let groups = archive.groups.iter().map(|(&(customer, run), batches)| {
        let steps = batches
            .iter()
            .zip([&0].into_iter().chain(batches))
            .map(|(batch, previous)| batch - previous)
            .collect();
        Group { customer, run, steps }
    });
    stored::BroadcastArchive { groups: groups.collect(), highest_run: archive.highest_run }
}

pub(super) fn archive_from_proto(stored: stored::BroadcastArchive) -> Archive {
    let groups = stored.groups.into_iter().map(|group| {
        let batches = group.steps.into_iter().scan(0_u64, |batch, step| {
            *batch = batch.saturating_add(step);
            Some(*batch)
        });
        ((group.customer, group.run), batches.collect())
    });
    Archive { groups: groups.collect(), highest_run: stored.highest_run }
}

pub(super) fn archived_to_proto(run: &ArchivedRun) -> stored::ArchivedRun {
    stored::ArchivedRun { batch: run.batch, execution: run.execution.to_string() }
}

pub(super) fn archived_from_proto(run: stored::ArchivedRun) -> Result<ArchivedRun, Unreadable> {
    Ok(ArchivedRun {
        batch: run.batch,
        execution: require_field(run.execution.parse().ok(), "the ID of an archived run")?,
    })
}
