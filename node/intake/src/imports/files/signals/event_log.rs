//! Plans the import of an event log, whose mapping the server can propose.

use super::super::pages::read_blocking;
use super::super::problem::Problem;
use super::plan::{FileBatch, Plan, PlannedDefinition, RunRules};
use super::survey::{self, TOO_MANY_ROWS};
use super::{Planned, workspace};
use crate::event_logs::preview::{LogPreviewer, ReadableLog, RowLimit};
use crate::imports::context::Context;
use crate::limits::MAX_IMPORTED_SIGNAL_ROWS;
use sojourn_formats::{LogUpload, NamedFile};
use sojourn_proto::v1::{self, ImportReading};
use tonic::Status;

pub(super) async fn plan(
    cx: &Context,
    file: &NamedFile,
    options: &v1::EventLogImportOptions,
) -> Result<Planned, Status> {
    let (preview, log) = read_log(cx, file, options).await?;
    let (notes, warnings) =
        preview.notes.iter().cloned().partition(|note| preview.routine_notes.contains(note));
    let reading = ImportReading {
        notes,
        warnings,
        consent_columns: preview.consent_columns.clone(),
        event_log: Some(preview.clone()),
        ..ImportReading::default()
    };

    let Some(ReadableLog { mut settings, consent }) = log else {
        let problem = match preview {
            _ if preview.needs_encoding => Problem::in_encoding(preview.problem),
            _ if preview.format.is_empty() => Problem::in_file(preview.problem),
            _ => Problem::in_options(preview.problem),
        };
        return Ok((reading, Err(problem)));
    };
    if !preview.definition_problem.is_empty() {
        return Ok((reading, Err(Problem::in_options(preview.definition_problem))));
    }

    settings.read_stored(std::slice::from_ref(file));
    let files = vec![file.name.clone()];
    let people = match workspace::identifier_graph(cx) {
        Some(_) => survey::read(cx, &settings, &files).await??.people,
        None => None,
    };

    let is_export = preview.mapping.is_some_and(|used| !used.orders_of.is_empty());
    let text = Some(preview.definition_text).filter(|text| !text.is_empty());
    let plan = Plan {
        settings,
        files,
        rows: preview.events + preview.rejected,
        batches: vec![FileBatch { files: vec![0], by_time: true }],
        people,
        consent,
        titles: preview.titles.into_iter().map(|one| (one.r#type, one.title)).collect(),
        definition_name: if is_export { String::new() } else { options.definition.clone() },
        definition: text.map(|text| PlannedDefinition { text, note: None }),
        rules: RunRules {
            history: true,
            requires_time: true,
            is_export,
            separate_conflicts: options.separate_conflicts,
            ..RunRules::default()
        },
    };
    Ok((reading, Ok(plan)))
}

async fn read_log(
    cx: &Context,
    file: &NamedFile,
    options: &v1::EventLogImportOptions,
) -> Result<(v1::EventLogPreview, Option<ReadableLog>), Status> {
    let request = v1::EventLogRequest {
        workspace: cx.workspace().to_owned(),
        file_name: file.name.to_string_lossy().into_owned(),
        mapping: options.mapping.clone(),
        propose: options.propose,
        propose_orders: options.propose_orders,
        definition: options.definition.clone(),
        ..v1::EventLogRequest::default()
    };
    let limit = RowLimit { rows: MAX_IMPORTED_SIGNAL_ROWS, problem: TOO_MANY_ROWS };
    let previewer = LogPreviewer::new(cx.api(), cx.workspace(), request, limit).await;

    let file = file.clone();
    let read = move || LogUpload::from_stored(&file).map(|upload| previewer.read(upload, None));
    read_blocking(cx, read).await?.map_err(|error| Status::internal(error.to_string()))
}
