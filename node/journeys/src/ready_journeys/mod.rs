//! The ReadyJourneys service. [`sojourn_formats::ready`] writes the journeys. This module tells it
//! about the workspace, previews the emails and saves the result.

pub(crate) mod corrections;
mod create;
mod preview;
mod register;
mod workspace;

pub(crate) use register::register;

use crate::executions::run_blocking_read;
use crate::journeys::stop_warnings::unseen_stops_of_draft;
use crate::journeys::trial::acquire_trial_permit;
use sojourn_engine::catalog::TextKind;
use sojourn_formats::ready::{self, Answers, Draft, Error, Plan};
use sojourn_journey::customers::audience::Audience;
use sojourn_journey::language::compile::{CompileContext, Journey};
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::errors::{self, with_reason};
use sojourn_node_runtime::fields::validate_workspace;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::{service, signal_types};
use sojourn_proto::v1;
use tonic::{Code, Status};

service!(ReadyJourneysService);

impl ReadyJourneysService {
    async fn list(
        &self,
        call: CallContext,
        request: v1::ListReadyJourneysRequest,
    ) -> Result<v1::ListReadyJourneysResponse, Status> {
        let space = validate_workspace(&request.workspace)?.to_owned();
        signal_types::sync::pull_if_stale(&self.api.membership).await;
        let _room = acquire_trial_permit(&self.api, &call).await?;

        let api = self.api.clone();
        run_blocking_read(move || {
            let workspace = workspace::read(&api, &space);
            let answers = Answers::new();
            let mut journeys = Vec::new();
            for name in ready::names() {
                let plan = ready::plan(&workspace, name, name, &answers).map_err(to_status)?;
                journeys.push(describe(&api, &space, &plan, 1)?);
            }
            Ok(v1::ListReadyJourneysResponse { journeys })
        })
        .await
    }

    async fn get(
        &self,
        call: CallContext,
        request: v1::GetReadyJourneyRequest,
    ) -> Result<v1::GetReadyJourneyResponse, Status> {
        let space = validate_workspace(&request.workspace)?.to_owned();
        signal_types::sync::pull_if_stale(&self.api.membership).await;
        let _room = acquire_trial_permit(&self.api, &call).await?;

        let api = self.api.clone();
        run_blocking_read(move || {
            let workspace = workspace::read(&api, &space);
            let name = if request.journey.is_empty() { &request.name } else { &request.journey };
            let plan = ready::plan(&workspace, &request.name, name, &request.answers);
            let plan = plan.map_err(to_status)?;

            let mut journey = describe(&api, &space, &plan, usize::MAX)?;
            let files = match plan.draft() {
                Ok(draft) => {
                    journey.warnings.extend(stop_warnings(&api, &space, &draft)?);
                    journey.omitted.extend_from_slice(&draft.omitted);
                    draft.files()
                }
                Err(Error::Unavailable(_) | Error::Answer { .. }) => Vec::new(),
                Err(error) => return Err(to_status(error)),
            };
            Ok(v1::GetReadyJourneyResponse { journey: Some(journey), files })
        })
        .await
    }
}

/// Describes a planned journey, with previews of its first emails.
fn describe(
    api: &ApiContext,
    space: &str,
    plan: &Plan<'_>,
    max_emails: usize,
) -> Result<v1::ReadyJourney, Status> {
    let mut journey = plan.summary();
    let mut emails = plan.emails().map_err(to_status)?;
    emails.truncate(max_emails);
    journey.emails = preview::render(api, space, plan, &emails)?;

    let has_draft = api.catalog.texts(TextKind::JourneyDraft).get(space, &journey.name).is_some();
    if has_draft || is_published(api, space, &journey.name) {
        journey.existing = journey.name.clone();
    }
    Ok(journey)
}

fn is_published(api: &ApiContext, space: &str, name: &str) -> bool {
    crate::journeys::find_published(api, space, name).is_ok_and(|journey| !journey.deleted)
}

/// The warnings about stopping events that have never arrived.
fn stop_warnings(api: &ApiContext, space: &str, draft: &Draft) -> Result<Vec<String>, Status> {
    let checked =
        Journey::compile(&draft.text, &CompileContext::default()).map_err(|problems| {
            let why = problems.first().map(ToString::to_string).unwrap_or_default();
            let text = format!("the meanings of your signals do not give a valid journey: {why}");
            with_reason(Code::FailedPrecondition, "refused", text)
        })?;
    let audience = draft.audience.as_ref().and_then(|one| Audience::parse(&one.text).ok());
    let stops = unseen_stops_of_draft(api, space, &checked.compiled, audience.as_ref());
    Ok(stops.into_iter().map(|stop| stop.message).collect())
}

fn to_status(error: Error) -> Status {
    let text = error.to_string();
    match error {
        Error::UnknownJourney => with_reason(Code::NotFound, "not_found", text),
        Error::InvalidName => errors::invalid_field("journey", text),
        Error::Answer { question, why } => {
            errors::invalid_field(&format!("answers.{question}"), why)
        }
        Error::Unavailable(why) => with_reason(Code::FailedPrecondition, "refused", why),
        Error::Bug(_) => with_reason(Code::Internal, "internal", text),
    }
}
