//! The `Exports` service. An export is a fixed window of every shard's log and a place in it. The
//! client holds both as a cursor, so an export survives restarts and changes of owner.

mod download;
mod pages;
mod register;
pub(super) mod shard;
mod tokens;

pub(crate) use register::register;

use crate::limits;
use sojourn_engine::{clock, export};
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::errors;
use sojourn_node_runtime::fields::validate_workspace;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::service;
use sojourn_node_runtime::signal_types::{sync, titles};
use sojourn_proto::v1::{self, ExportTable};
use std::sync::Arc;
use tokens::{Cursor, Position};
use tokio::sync::Semaphore;
use tonic::{Code, Status};

service!(ExportsService {
    /// Limits the downloads in progress.
    downloads: Arc<Semaphore>,
});

impl ExportsService {
    pub(super) async fn start(
        &self,
        call: CallContext,
        request: v1::StartExportRequest,
    ) -> Result<v1::StartExportResponse, Status> {
        let api = &*self.api;
        let workspace = validate_workspace(&request.workspace)?;
        sync::pull_if_stale(&api.membership).await;
        let selection = normalize_selection(api, workspace, request.selection.unwrap_or_default())?;
        let previous = match request.after.as_str() {
            "" => Position::default(),
            text => Position::decode(api, workspace, text)?.validate_continuation(&selection)?,
        };

        // A merge that had finished before the first round was adopted before the second.
        let settled = shard::last_log_indexes(api, &call, workspace).await?;
        let indexes = shard::last_log_indexes(api, &call, workspace).await?;
        let position = Position {
            cluster: api.membership.cluster.clone(),
            workspace: workspace.to_owned(),
            selection: Some(selection.clone()),
            // Users pick the latest version of a row by this time, so it must rise even if the
            // nodes' clocks differ.
            exported_at: clock::wall().0.max(previous.exported_at.saturating_add(1)),
            indexes,
        };

        let level = api.catalog.level().get();
        Ok(v1::StartExportResponse {
            columns: export::columns(selection.table()),
            exported_at: position.exported_at,
            last_erasure_at: last_erasure_time(api, workspace),
            position: position.encode(),
            cursor: Cursor::first(previous.indexes, settled, position, level).encode(),
        })
    }

    pub(super) async fn read(
        &self,
        call: CallContext,
        request: v1::ReadExportRequest,
    ) -> Result<v1::ReadExportResponse, Status> {
        let cursor =
            Cursor::decode(&self.api, validate_workspace(&request.workspace)?, &request.cursor)?;
        let size = match request.page_size {
            0 => limits::MAX_EXPORT_PAGE_ROWS,
            size if size <= limits::MAX_EXPORT_PAGE_ROWS => size,
            _ => {
                let expected = format!("expected at most {}", limits::MAX_EXPORT_PAGE_ROWS);
                return Err(errors::invalid_field("page_size", expected));
            }
        };
        let page = pages::read(&self.api, &call, cursor, size).await?;
        Ok(v1::ReadExportResponse {
            progress: page.progress(),
            cursor: page.next.map(|next| next.encode()).unwrap_or_default(),
            rows: page.rows,
        })
    }
}

/// When an erasure last removed data from the workspace, or 0.
fn last_erasure_time(api: &ApiContext, workspace: &str) -> i64 {
    let catalog = api.catalog.state();
    let latest = catalog.erasures.erased_until().find(|(name, _)| *name == workspace);
    latest.map_or(0, |(_, time)| time)
}

/// Replaces each title, in any letter case, with its signal types. The name of a type stays as it is.
fn resolve_titles(api: &ApiContext, workspace: &str, names: &[String]) -> Vec<String> {
    let titles = titles::list(api, workspace).titles;
    let seen = api.shards.signal_types.types(workspace).types;
    let resolve = |name: &String| {
        let wanted = name.to_lowercase();
        let titled = titles.iter().filter(|one| one.title.to_lowercase() == wanted);
        let types = Vec::from_iter(titled.map(|one| one.r#type.clone()));
        let is_type = seen.iter().any(|one| one.r#type == *name);
        if is_type || types.is_empty() { vec![name.clone()] } else { types }
    };
    names.iter().flat_map(resolve).collect()
}

/// Checks a selection and puts its lists in order, so that equal selections compare equal.
fn normalize_selection(
    api: &ApiContext,
    workspace: &str,
    mut selection: v1::ExportSelection,
) -> Result<v1::ExportSelection, Status> {
    let invalid =
        |field: &str, why: &str| Err(errors::invalid_field(&format!("selection.{field}"), why));
    let table = selection.table();
    if table == ExportTable::Unspecified {
        return invalid("table", "expected signals, visits, executions, merges or messages");
    }
    if !matches!(table, ExportTable::Signals | ExportTable::Messages) && !selection.types.is_empty()
    {
        return invalid("types", "only signals and messages can be filtered by type");
    }
    if table == ExportTable::Merges && !selection.journeys.is_empty() {
        return invalid("journeys", "merges cannot be filtered by journey");
    }
    if let Some(since) = selection.since
        && let Some(until) = selection.until
        && until <= since
    {
        return invalid("until", "the period must end after it starts");
    }

    if table == ExportTable::Signals && selection.types.len() <= limits::MAX_EXPORT_FILTER_NAMES {
        selection.types = resolve_titles(api, workspace, &selection.types);
    }

    let journeys = &mut selection.journeys;
    let types = &mut selection.types;
    for (field, names) in [("journeys", journeys), ("types", types)] {
        names.sort();
        names.dedup();
        if names.len() > limits::MAX_EXPORT_FILTER_NAMES {
            let expected = format!("expected at most {}", limits::MAX_EXPORT_FILTER_NAMES);
            return invalid(field, &expected);
        }
    }

    let is_pattern = |pattern: &String| {
        let name = pattern.strip_suffix('*').unwrap_or(pattern);
        let is_allowed = |b: u8| b.is_ascii_alphanumeric() || b"_.-".contains(&b);
        !pattern.is_empty() && name.len() <= 128 && name.bytes().all(is_allowed)
    };
    if !selection.types.iter().all(is_pattern) {
        let expected =
            "expected a signal type such as order.paid, its title, or a prefix such as order.*";
        return invalid("types", expected);
    }

    let view = api.catalog.newest_view();
    let known = view.workspace(workspace).map(|view| &view.journeys);
    let is_known = |name: &&String| known.is_some_and(|known| known.contains_key(*name));
    if let Some(name) = selection.journeys.iter().find(|name| !is_known(name)) {
        let text = format!(
            "there is no journey {name:.64} in workspace {workspace}; see `sojourn journey list`"
        );
        return Err(errors::with_reason(Code::NotFound, "not_found", text));
    }
    Ok(selection)
}
