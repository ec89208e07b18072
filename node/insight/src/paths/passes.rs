//! Runs a *pass*: one visit to every slice of some logs.

use super::PathsService;
use super::table::{LoadedLog, SlicedLog};
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_paths::Log;
use tonic::Status;

/// Calls `add_slice` for each slice of each log, with that log's state, and returns the states.
/// Each slice takes its own permit, so that short reports need not wait for long ones.
pub(super) async fn run_pass<S: Send + 'static>(
    api: &PathsService,
    call: &CallContext,
    logs: Vec<(SlicedLog, S)>,
    add_slice: fn(&mut S, Log) -> Result<(), Status>,
) -> Result<Vec<(SlicedLog, S)>, Status> {
    let slice_count: usize = logs.iter().map(|(log, _)| log.slice_count()).sum();
    api.progress.start_pass(slice_count);

    let mut visited = Vec::new();
    for mut entry in logs {
        for index in 0..entry.0.slice_count() {
            api.progress.check_not_interrupted(api)?;
            let cache = api.cache.clone();
            let work = move || {
                let (log, mut state) = entry;
                let slice = log.load_slice(index);
                if slice.is_err() {
                    // The next request reads the history again.
                    cache.evict_spilled_tables(&log.workspace);
                }
                add_slice(&mut state, slice?)?;
                Ok((log, state))
            };
            entry = api.compute_with_permit(call, work).await?;
            api.progress.record_slice_done();
        }
        visited.push(entry);
    }
    Ok(visited)
}

/// Runs a pass over one log. A log that is in memory is a single slice.
pub(super) async fn fold_slices<S: Send + 'static>(
    api: &PathsService,
    call: &CallContext,
    log: LoadedLog,
    mut state: S,
    add_slice: fn(&mut S, Log) -> Result<(), Status>,
) -> Result<S, Status> {
    match log {
        LoadedLog::InMemory(snapshot) => {
            let work = move || add_slice(&mut state, snapshot.log.clone()).map(|()| state);
            api.compute_with_permit(call, work).await
        }
        LoadedLog::Sliced(log) => {
            let mut visited = run_pass(api, call, vec![(*log, state)], add_slice).await?;
            Ok(visited.remove(0).1)
        }
    }
}
