//! The status of event streams, for the API and for metrics. It comes from the catalog, so every
//! node reports the same.

use sojourn_engine::catalog::CatalogState;
use sojourn_engine::catalog::workspaces::is_closed;
use sojourn_engine::clock;
use sojourn_proto::stored::CatalogEventStream;
use sojourn_proto::v1::{EventStreamInfo, EventStreamState};

pub(super) fn is_deleted(state: &CatalogState, workspace: &str) -> bool {
    state.workspaces.get(workspace).is_some_and(is_closed)
}

/// Whether a workspace may not send anything at the moment.
pub(super) fn is_sending_blocked(state: &CatalogState, workspace: &str) -> bool {
    state.sending.is_paused(workspace) || state.cluster.is_suspended()
}

pub(super) fn to_stream_info(
    catalog: &CatalogState,
    record: &CatalogEventStream,
) -> EventStreamInfo {
    let progress = record.progress.clone().unwrap_or_default();
    let state = if record.paused {
        EventStreamState::Paused
    } else if is_sending_blocked(catalog, &record.workspace) {
        EventStreamState::Waiting
    } else if progress.is_failing {
        EventStreamState::Failing
    } else {
        EventStreamState::Active
    };
    let age_ms = clock::wall().0.saturating_sub(progress.complete_until) / 1_000;
    EventStreamInfo {
        stream: record.settings.clone(),
        state: state.into(),
        created_at: record.created_at,
        actor: record.actor.clone(),
        lag_ms: if progress.has_backlog { age_ms.max(1).unsigned_abs() } else { 0 },
        delivered: progress.delivered,
        delivered_at: progress.delivered_at,
        last_error: progress.last_error,
        last_gap: progress.last_gap,
        erased: progress.erased,
    }
}
