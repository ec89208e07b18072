//! Finds the members of an audience on one shard, for the batches that enrol them.
//!
//! The scan is not a snapshot, and merges continue during it. Someone who is listed under two records still enters once,
//! because their marks are merged with them.

use super::list::Entry;
use crate::audience;
use crate::shard::context::ShardContext;
use crate::shard::customer::CustomerState;
use sojourn_journey::audience::Key;
use sojourn_journey::identifier::ExecutionId;
use tokio::time::Instant;

/// The buckets that are read between two checks of the deadline.
const PAGE: usize = 1_024;

/// The number of members, or `None` until the shard has computed a revision of the audience.
pub fn count(context: &ShardContext, workspace: &str, name: &str, revision: u64) -> Option<u64> {
    let summary = audience::summary(context, workspace);
    let members = summary.members.get(&Key::of(name)).copied();
    (summary.computed >= revision).then(|| members.unwrap_or(0))
}

/// Checks that the shard has computed the newest revision of an audience, if it exists.
pub(super) fn require_ready(
    context: &ShardContext,
    workspace: &str,
    name: &str,
) -> Result<(), String> {
    match is_ready(context, workspace, name) {
        true => Ok(()),
        false => Err(format!("audience {name} is still being computed")),
    }
}

/// Whether the stored memberships of an audience are those of its newest revision.
pub(crate) fn is_ready(context: &ShardContext, workspace: &str, name: &str) -> bool {
    let view = context.view();
    let saved = view
        .workspace(workspace)
        .and_then(|w| w.audiences.get(name));
    saved.is_none_or(|saved| count(context, workspace, name, saved.revision).is_some())
}

/// Visits the members, evicted ones too, with the hashes of their records. This blocks.
///
/// # Errors
/// A record cannot be read, or the scan did not finish by `until`.
pub fn visit(
    context: &ShardContext,
    workspace: &str,
    name: &str,
    until: Instant,
    mut visit: impl FnMut(u64, &CustomerState),
) -> Result<(), String> {
    let (key, now) = (Key::of(name), context.env.clock.now());
    let mut next = Some(0);
    while let Some(from) = next {
        if Instant::now() >= until {
            return Err("the scan timed out".to_owned());
        }
        let scanned = audience::scan(context, workspace, from, PAGE, &mut |hash, record| {
            if record.customer.audiences.is_member(key, now) {
                visit(hash, record);
            }
            Ok(())
        });
        next = scanned.map_err(|error| error.to_string())?;
    }
    Ok(())
}

/// Lists the members. They have no execution yet, so each entry has an ID that only identifies its record. This blocks.
pub(super) fn list(
    context: &ShardContext,
    workspace: &str,
    name: &str,
    until: Instant,
) -> Result<Vec<Entry>, String> {
    require_ready(context, workspace, name)?;
    let mut entries = Vec::new();
    visit(context, workspace, name, until, |record, _| {
        let execution = ExecutionId {
            customer: record,
            slot: 0,
            run: 1,
        };
        entries.push(Entry { record, execution });
    })?;
    require_ready(context, workspace, name)?;
    Ok(entries)
}
