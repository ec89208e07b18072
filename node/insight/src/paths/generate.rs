//! Generates a journey from paths, and derives the expected paths from a journey.

use super::PathsService;
use super::reports::columns;
use super::snapshot::ViewSpec;
use super::table::{LogRequest, LogSource, RefreshedLog, SignalSource};
use super::{loading, parse_query, report_error_status, signal_keys, validate_variables};
use sojourn_engine::catalog::JourneyView;
use sojourn_journey::feature::Feature;
use sojourn_journey::language::compile::{CompileContext, Journey};
use sojourn_journey::reports::conformance;
use sojourn_journey::testing::replay;
use sojourn_node_runtime::errors;
use sojourn_node_runtime::fields::validate_workspace;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::signal_types::titles;
use sojourn_paths::draft::{Draft, PathSelection, SignalOrder};
use sojourn_paths::{Log, Model, Query, report};
use sojourn_proto::v1;
use std::sync::Arc;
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
    let query = parse_query(&request.config)?;
    validate_variables(query.variables.clone().into_iter().collect(), "config").await?;
    let columns = columns(&query, None);
    let wanted = LogRequest {
        source: LogSource::Signals(SignalSource {
            keys: signal_keys(&query),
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

    let write = move || draft_from_log(&request, &query, &snapshot.view(&view, &columns), order);
    let mut drafted = api.cache.compute_with_permit(call, write).await?;
    drafted.missing_shards = coverage.missing_shards;
    drafted.dropped = coverage.dropped;
    Ok(drafted)
}

fn draft_from_log(
    request: &v1::PathDraftRequest,
    query: &Query,
    all: &Log,
    order: SignalOrder,
) -> Result<v1::PathDraftResponse, Status> {
    let narrowed =
        report::apply_filters(all, query).map_err(|error| report_error_status(&error))?;
    let log = narrowed.as_ref().unwrap_or(all);
    let along = match (&request.paths[..], request.top) {
        ([], 0) => PathSelection::Top(DEFAULT_DRAFT_PATHS),
        ([], top) => PathSelection::Top(top as usize),
        (paths, _) => {
            PathSelection::Listed(paths.iter().map(|path| path.activities.clone()).collect())
        }
    };
    let name = match request.journey.as_str() {
        "" => "draft",
        name => name,
    };

    let draft = Draft::new(log, name, &along, &query.goals, order).ok_or_else(|| {
        let text = "no customer took these paths";
        errors::with_reason(Code::NotFound, "no_paths", text)
    })?;

    let checked =
        Journey::compile(&draft.text, &CompileContext::default()).map_err(|problems| {
            let first = problems.first().map(ToString::to_string);
            let text = format!(
                "cannot generate a journey from these paths: {}",
                first.unwrap_or_default()
            );
            errors::invalid_field("journey", text)
        })?;
    let compiled = Arc::new(checked.compiled);
    let proof = draft.replay_sample(log, |signals| replay::stages(&compiled, signals));

    Ok(v1::PathDraftResponse {
        text: draft.text,
        paths: u32::try_from(draft.paths).unwrap_or(u32::MAX),
        customers: draft.customers,
        all_customers: draft.all_customers,
        proof: Some(v1::DraftProof {
            customers: proof.customers,
            same: proof.same,
            stopped: proof.stopped,
        }),
        missing_shards: Vec::new(),
        dropped: 0,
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
