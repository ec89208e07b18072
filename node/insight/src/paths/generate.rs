//! Generates a journey from paths, and derives the expected paths from a journey.

use super::PathsService;
use super::reports::{columns, load_definition};
use super::snapshot::ViewSpec;
use super::table::{LogRequest, LogSource, RefreshedLog, SignalSource};
use super::{loading, parse_query, report_error_status, signal_keys, validate_variables};
use sojourn_engine::catalog::JourneyView;
use sojourn_journey::feature::Feature;
use sojourn_journey::reports::conformance;
use sojourn_node_runtime::errors;
use sojourn_node_runtime::fields::validate_workspace;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::signal_types::titles;
use sojourn_paths::Model;
use sojourn_paths::draft::{Draft, DraftError, DraftSource, Nudge, PathSelection, SignalOrder};
use sojourn_proto::v1;
use tonic::{Code, Status};

/// The default number of paths that a draft follows.
const DEFAULT_DRAFT_PATHS: usize = 4;

/// Generates a journey from the requested paths.
///
/// # Errors
/// Nobody took them, or no journey can be made of them.
pub(crate) async fn draft(
    api: &PathsService,
    call: &CallContext,
    request: v1::PathDraftRequest,
) -> Result<v1::PathDraftResponse, Status> {
    let space = validate_workspace(&request.workspace)?;
    if request.nudge.is_some() {
        api.require_feature(Feature::EventOrder)?;
    }

    let mut query = parse_query(&request.config)?;
    let definition =
        load_definition(api, space, &request.definition, &request.definition_text).await?;
    if let Some(definition) = &definition {
        query = definition.apply_defaults(query);
    }
    validate_variables(query.variables.clone().into_iter().collect(), "config").await?;

    let columns = columns(&query, None);
    let wanted = LogRequest {
        since: None,
        source: LogSource::Signals(SignalSource {
            keys: signal_keys(&query),
            conditional_definition: definition
                .clone()
                .filter(|read| read.conditions().next().is_some()),
            ..SignalSource::default()
        }),
        columns: columns.iter().map(|(_, column)| column.clone()).collect(),
    };
    let RefreshedLog { snapshot, coverage } = loading::load_log(api, call, space, &wanted).await?;
    let view = ViewSpec {
        titles: titles::list(api, space).titles.into(),
        show_titles: false,
        prefixes: query.act_prefix.clone(),
        exclude: ViewSpec::exclusion(&query, &columns),
        definition: None,
    };
    let can_reorder = api.catalog.level().has(Feature::EventOrder);
    let order = if can_reorder { SignalOrder::EventTime } else { SignalOrder::Arrival };

    let used_definition = definition.is_some();
    let generate = move || {
        let signals = snapshot.view(&view, &columns);
        let source =
            DraftSource { signals: &signals, definition: definition.as_deref(), query: &query };
        let name = if request.journey.is_empty() { "draft" } else { request.journey.as_str() };
        let generated = match &request.nudge {
            Some(options) => generate_nudge(source, name, options),
            None => generate_draft(source, name, &request, order),
        };
        generated.map_err(|error| draft_error_status(&error))
    };
    let generated = api.cache.compute_with_permit(call, generate).await?;
    Ok(v1::PathDraftResponse {
        missing_shards: coverage.missing_shards,
        dropped: coverage.dropped,
        used_definition,
        ..generated
    })
}

fn draft_error_status(error: &DraftError) -> Status {
    match error {
        DraftError::Query(error) => report_error_status(error),
        DraftError::NoPaths => errors::with_reason(Code::NotFound, "no_paths", error.to_string()),
        DraftError::Unsuitable(_) => errors::invalid_field("journey", error.to_string()),
    }
}

fn generate_nudge(
    source: DraftSource<'_>,
    name: &str,
    options: &v1::NudgeOptions,
) -> Result<v1::PathDraftResponse, DraftError> {
    let template = Some(options.template.as_str()).filter(|template| !template.is_empty());
    let nudge = Nudge::new(source, name, &options.step, template)?;
    Ok(v1::PathDraftResponse {
        text: nudge.text,
        warnings: nudge.warnings,
        nudge: Some(v1::NudgeSummary {
            wait_seconds: nudge.wait_seconds,
            continued: nudge.continued,
            continued_in_time: nudge.continued_in_time,
            holdout_percent: Nudge::HOLDOUT_PERCENT,
            later_steps: nudge.later_steps,
        }),
        ..Default::default()
    })
}

fn generate_draft(
    source: DraftSource<'_>,
    name: &str,
    request: &v1::PathDraftRequest,
    order: SignalOrder,
) -> Result<v1::PathDraftResponse, DraftError> {
    let along = match (&request.paths[..], request.top) {
        ([], 0) => PathSelection::Top(DEFAULT_DRAFT_PATHS),
        ([], top) => PathSelection::Top(top as usize),
        (paths, _) => {
            PathSelection::Listed(paths.iter().map(|path| path.activities.clone()).collect())
        }
    };
    let draft = Draft::new(source, name, &along, order)?;
    let proof = draft.replay;

    Ok(v1::PathDraftResponse {
        text: draft.text,
        paths: u32::try_from(draft.paths).unwrap_or(u32::MAX),
        customers: draft.customers,
        all_customers: draft.all_customers,
        proof: Some(v1::DraftProof {
            customers: proof.customers,
            same: proof.same,
            stopped: proof.stopped,
            conversions: proof.conversions,
            kept_conversions: proof.kept_conversions,
            conversions_without_entry: proof.conversions_without_entry,
            extra_conversions: proof.extra_conversions,
        }),
        warnings: draft.warnings,
        ..Default::default()
    })
}

/// The order in which a journey expects its signals.
///
/// # Errors
/// This version cannot read it.
pub(crate) fn journey_process_model(journey: &JourneyView) -> Result<Model, Status> {
    let compiled =
        journey.live().and_then(|live| live.compiled.as_ref().ok()).ok_or_else(|| {
            errors::invalid_field(
                "model",
                "this version of Sojourn cannot read the journey's live version",
            )
        })?;
    let order = conformance::expected_order(compiled);
    Ok(Model::open_ended(order.starts, order.follows, order.kinds))
}
