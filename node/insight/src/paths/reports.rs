//! Validates requests for reports, and answers them from shared datasets.

use super::PathsService;
use super::cache::{can_share, widen};
use super::dataset::Current;
use super::snapshot::{Question, View};
use super::{definitions, generate, keys, members, query, sources, validate};
use crate::limits;
use futures::future::join_all;
use sojourn_engine::access::Permission;
use sojourn_engine::catalog::JourneyView;
use sojourn_node_journeys::journeys;
use sojourn_node_journeys::linking::is_on;
use sojourn_node_runtime::access::rule::refused;
use sojourn_node_runtime::errors;
use sojourn_node_runtime::fields::workspace;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::signal_types::titles;
use sojourn_paths::{PathEnds, Query, report};
use sojourn_proto::rpc::{self, Rpc};
use sojourn_proto::v1;
use std::sync::Arc;
use tonic::{Code, Status};

/// A valid request: the paths to read, and what to compute from them.
struct Prepared {
    traces: v1::TracesRequest,
    question: Question,
    /// Empty for all customers.
    audience: String,
}

/// Returns one report.
///
/// # Errors
/// The request is invalid or not allowed, or the paths cannot be read in time.
pub(crate) async fn report(
    api: &PathsService,
    call: &CallContext,
    request: v1::PathReportRequest,
) -> Result<v1::PathReportResponse, Status> {
    let space = workspace(&request.workspace)?;
    authorize(api, call, rpc::paths::Report::PATH, space, &request)?;
    let prepared = prepare(api, space, &request).await?;
    let current = current(api, call, prepared.traces.clone()).await?;
    answer(api, call, prepared, current).await
}

/// Returns several reports. An invalid one gets an error in its place, and doesn't affect the others.
///
/// # Errors
/// There are too many, one is not allowed, or the paths cannot be read in time.
pub(crate) async fn reports(
    api: &PathsService,
    call: &CallContext,
    request: v1::PathReportsRequest,
) -> Result<v1::PathReportsResponse, Status> {
    let space = workspace(&request.workspace)?;
    if request.reports.len() > limits::REPORTS_PER_REQUEST {
        let text = format!(
            "request at most {} reports at a time",
            limits::REPORTS_PER_REQUEST
        );
        return Err(errors::invalid_field("reports", text));
    }
    for one in &request.reports {
        authorize(api, call, rpc::paths::Reports::PATH, space, one)?;
    }
    let mut shared: Vec<v1::TracesRequest> = Vec::new();
    let mut all = Vec::new();
    for one in &request.reports {
        all.push(prepare(api, space, one).await.map(|prepared| {
            let traces = &prepared.traces;
            let at = shared
                .iter_mut()
                .position(|other| can_share(other, traces) && widen(other, traces));
            let at = at.unwrap_or_else(|| {
                shared.push(traces.clone());
                shared.len() - 1
            });
            (at, prepared)
        }));
    }
    let datasets = join_all(shared.into_iter().map(|traces| current(api, call, traces))).await;
    let datasets = &datasets.into_iter().collect::<Result<Vec<_>, _>>()?;
    let answers = all.into_iter().map(|one| async move {
        let (at, prepared) = one?;
        answer(api, call, prepared, datasets[at].clone()).await
    });
    let mut results = Vec::new();
    let mut room = limits::REPORT_BYTES;
    for answer in join_all(answers).await {
        let answer = match answer {
            Ok(response) if response.report.len() <= room => {
                room -= response.report.len();
                Ok(response)
            }
            Ok(_) => Err(
                "the reports are larger than 15 MiB together; request this one separately"
                    .to_owned(),
            ),
            Err(status) if status.code() == Code::Unavailable => return Err(status),
            Err(status) => Err(status.message().to_owned()),
        };
        results.push(v1::PathReportResult {
            error: answer.as_ref().err().cloned().unwrap_or_default(),
            response: answer.ok(),
        });
    }
    Ok(v1::PathReportsResponse { results })
}

/// Checks that the caller may list an audience's members, because a report that is limited to them reveals who they are.
fn authorize(
    api: &PathsService,
    call: &CallContext,
    rpc: &str,
    space: &str,
    request: &v1::PathReportRequest,
) -> Result<(), Status> {
    if request.audience.is_empty() {
        return Ok(());
    }
    let (access, caller) = (api.catalog.access(), &call.caller);
    let allowed = caller.require(&access, Permission::ExecutionsRead, space);
    allowed.map_err(|status| refused(api, caller, rpc, space, status))
}

/// Returns up-to-date paths.
pub(super) async fn current(
    api: &PathsService,
    call: &CallContext,
    traces: v1::TracesRequest,
) -> Result<Current, Status> {
    let links = is_on(api, &traces.workspace);
    // A dataset covers all shards, whatever the caller's metadata says.
    let call = CallContext {
        shard: None,
        ..*call
    };
    api.cache.dataset(traces, links).refresh(api, &call).await
}

async fn answer(
    api: &PathsService,
    call: &CallContext,
    Prepared {
        traces,
        question,
        audience,
    }: Prepared,
    current: Current,
) -> Result<v1::PathReportResponse, Status> {
    if question.query.measure.is_some() && !current.has_changes {
        let text = "a node runs an earlier version, which cannot sum variables; try again after the upgrade";
        return Err(errors::with_reason(Code::Unavailable, "upgrading", text));
    }
    let mut snapshot = current.snapshot;
    if !audience.is_empty() {
        let members = members::of(api, call, &traces.workspace, &audience).await?;
        snapshot = members::only(snapshot, members).await?;
    }
    let report = match snapshot.known(&question) {
        Some(report) => report?,
        None => {
            api.cache
                .compute(call, move || snapshot.report(&question))
                .await?
        }
    };
    Ok(v1::PathReportResponse {
        report,
        positions: current.positions,
        missing_shards: current.missing_shards,
        dropped: current.dropped,
        journey: traces.journey,
    })
}

async fn prepare(
    api: &PathsService,
    space: &str,
    request: &v1::PathReportRequest,
) -> Result<Prepared, Status> {
    let mut query = query(&request.config)?;
    let text = match (&request.definition, &request.definition_text) {
        (name, text) if name.is_empty() && text.is_empty() => None,
        (name, text) if text.is_empty() => {
            Some((definitions::get(api, space, name)?.text, "definition"))
        }
        (_, text) => Some((text.clone(), "definition_text")),
    };
    let (mut definition, mut with_conditions) = (None, String::new());
    if let Some((text, field)) = text {
        let read = validate(&text, field).await?;
        query = read.asked(query);
        // The shards need the definition only to evaluate its conditions on signal data.
        if read.conditions().next().is_some() {
            with_conditions.clone_from(&text);
        }
        definition = Some(Arc::new((text, read)));
    }
    sources(query.variables.clone().into_iter().collect(), "config").await?;
    let is_stages = !request.journey.is_empty();
    if is_stages {
        if definition.is_some() {
            let text = "a report can cover a journey or a path definition, but not both";
            return Err(errors::invalid_field("journey", text));
        }
        let journey = journeys::published(api, space, &request.journey)?;
        if query.goals.is_empty() {
            query.goals = goals(&journey);
        }
        query.ends.get_or_insert_with(|| ends(&journey));
    }
    if !request.model.is_empty() {
        if definition.is_some() || is_stages {
            let text = "a journey can be the model for signals, but not for stages";
            return Err(errors::invalid_field("model", text));
        }
        let journey = journeys::published(api, space, &request.model)?;
        query.model = Some(generate::model(&journey)?);
    }
    let report = match request.report.as_str() {
        "" => "all",
        name => name,
    };
    report::check(report).map_err(|wrong| super::not_made(&wrong))?;
    let traces = v1::TracesRequest {
        workspace: space.to_owned(),
        journey: request.journey.clone(),
        version: if is_stages { request.version } else { 0 },
        definition_text: with_conditions,
        details: query.details && is_stages,
        keys: match is_stages {
            false => keys(&query),
            // Stages have no data of their own, only their customers' variables.
            true => keys(&Query {
                variables: query.variables.clone(),
                ..Query::default()
            }),
        },
        paging: None,
    };
    let view = View {
        titles: match is_stages {
            false => titles::list(api, space).titles.into(),
            true => Vec::new().into(),
        },
        // A definition refers to types, and shows their titles itself.
        show_titles: definition.is_none(),
        prefixes: query.act_prefix.clone(),
        definition,
    };
    let report = report.to_owned();
    let question = Question {
        report,
        query,
        view,
    };
    Ok(Prepared {
        traces,
        question,
        audience: request.audience.clone(),
    })
}

/// Returns the stages in which a journey ends as converted.
fn goals(journey: &JourneyView) -> Vec<String> {
    let compiled = journey.live().and_then(|live| live.compiled.as_ref().ok());
    let stages = compiled.iter().flat_map(|compiled| &compiled.stages);
    let converted = stages.filter(|stage| stage.end.as_deref() == Some("converted"));
    converted.map(|stage| stage.name.clone()).collect()
}

/// Returns the steps with which executions end: an end stage, or an exit from any other.
fn ends(journey: &JourneyView) -> PathEnds {
    let versions = journey.versions.values();
    let compiled = versions.filter_map(|version| version.compiled.as_ref().ok());
    let stages = compiled.flat_map(|compiled| &compiled.stages);
    let ends = stages.filter(|stage| stage.end.is_some());
    let names = ends.map(|stage| stage.name.clone());
    let exits = ["exited", "expired", "stopped"].map(|how| [how.to_owned(), format!("{how}: *")]);
    PathEnds {
        at: names.chain(exits.into_iter().flatten()).collect(),
        after_s: None,
    }
}
