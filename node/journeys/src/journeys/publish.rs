//! `Journeys.Publish`, which runs on the catalog's owner.

use super::JourneysService;
use super::emails::WantedEmails;
use super::plan_publish::{assign_version, check_emails};
use super::{rollout, stop_warnings};
use crate::audiences::usage;
use crate::limits;
use sha2::Digest;
use sojourn_engine::convert::signal::Violation;
use sojourn_journey::problem::Problem;
use sojourn_node_runtime::errors::{self, with_reason};
use sojourn_node_runtime::fields::{validate_actor, validate_workspace};
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::live::wait_for_shards;
use sojourn_proto::stored::catalog_change::Change;
use sojourn_proto::{stored, v1};
use tonic::{Code, Status};

impl JourneysService {
    /// The checks that run before the request is forwarded to the catalog's owner.
    ///
    /// # Errors
    /// Something is too long, or the share is not a percentage.
    pub(crate) async fn check_publish(
        &self,
        _: &CallContext,
        request: &v1::PublishRequest,
    ) -> Result<(), Status> {
        for (field, text, most) in [
            ("note", &request.note, limits::MAX_NOTE_BYTES),
            ("tests", &request.tests, limits::MAX_DRAFT_BYTES),
        ] {
            if text.len() > most {
                let text = format!("{} bytes: expected at most {most}", text.len());
                return Err(errors::invalid_field(field, text));
            }
        }

        if request.share.is_some_and(|share| share > 100) {
            return Err(errors::invalid_field("share", "expected a percentage from 0 to 100"));
        }
        check_emails(&self.api, request.edited.as_ref(), request.version)
    }

    pub(crate) async fn publish(
        &self,
        call: &CallContext,
        request: &v1::PublishRequest,
    ) -> Result<v1::PublishResponse, Status> {
        let space = validate_workspace(&request.workspace)?;
        let edited = request.edited.as_ref();
        let checked = match self.compile_draft(space, request.text.clone(), edited).await? {
            Ok(checked) => checked,
            Err(problems) => return Err(problems_status(&problems)),
        };
        for feature in &checked.compiled.features {
            self.api.require_feature(*feature)?;
        }

        let name = checked.compiled.name.clone();
        let sha = sha2::Sha256::digest(request.text.as_bytes()).to_vec();
        let key = (space.to_owned(), name.clone());
        let emails = WantedEmails::new(&self.api, space, &checked.compiled, edited);
        let mut changed_templates = Vec::new();
        let mut version = 0;
        let mut unchanged = false;
        let mut live_conflict = None;
        let mut rollout = None;
        let mut earlier_rollout = None;
        let position = self
            .api
            .catalog
            .change(validate_actor(&request.actor)?, call.time_left(), |state| {
                let journey = state.journeys.get(&key);
                let versions = journey.map_or(&[][..], |j| &j.versions);
                let live = journey.map_or(0, |j| j.live);
                let number = assign_version(state, journey, (&sha, &emails), request.version)?;
                let deleted = journey.is_some_and(|j| j.deleted);

                version = number.version;
                rollout = rollout::rollout_after_publishing(journey, version, request.share)?;
                earlier_rollout = journey.filter(|j| !j.deleted).and_then(|j| j.rollout);
                let is_same_share = rollout == earlier_rollout;
                unchanged = number.unchanged && !deleted && is_same_share;

                let same = versions.iter().find(|v| v.version == version);
                let keeps = |new: &String, kept: &String| new.is_empty() || new == kept;
                let has_same_details = same.is_some_and(|v| {
                    keeps(&request.note, &v.note) && keeps(&request.tests, &v.tests)
                });
                if unchanged && has_same_details {
                    return Ok(None);
                }

                if let Some(expected) = request.expected_live.filter(|e| *e != live && !unchanged) {
                    let text = live_conflict_message(&key.1, live, expected);
                    live_conflict = Some(text.clone());
                    return Err(text);
                }
                usage::require_existing(state, space, &checked.compiled)?;
                if journey.is_none() || deleted {
                    sojourn_node_runtime::workspaces::check_journey_quota(state, space)?;
                }
                let journeys = state.journeys.keys().filter(|(w, _)| *w == key.0).count();
                if journey.is_none() && journeys >= limits::MAX_JOURNEYS_PER_WORKSPACE {
                    return Err(format!(
                        "workspace {} has {journeys} journeys, at most {} are allowed",
                        key.0,
                        limits::MAX_JOURNEYS_PER_WORKSPACE
                    ));
                }

                let mut templates = Vec::new();
                for update in emails.updates(state, version) {
                    templates.extend(emails.prepare_save(state, &update, version, rollout)?);
                    changed_templates
                        .extend(update.changes_text().then(|| update.name().to_owned()));
                }
                Ok(Some(Change::Publish(stored::PublishVersion {
                    templates,
                    workspace: key.0.clone(),
                    journey: key.1.clone(),
                    text: request.text.clone(),
                    sha256: sha.clone().into(),
                    version,
                    note: request.note.clone(),
                    tests: request.tests.clone(),
                    liquid: true,
                    email_extras: true,
                    rollout,
                })))
            })
            .await;

        if let Some(text) = live_conflict {
            return Err(with_reason(Code::FailedPrecondition, "other_live", text));
        }
        let lagging = wait_for_shards(
            &self.api,
            position.map_err(errors::catalog_change_status)?,
            call.until,
        )
        .await;
        let stops = stop_warnings::for_publishing(&self.api, space, &checked.compiled);
        Ok(v1::PublishResponse {
            journey: name,
            version,
            unchanged,
            rollout,
            ended_rollout: earlier_rollout.filter(|_| rollout.is_none()),
            live: lagging.is_empty(),
            lagging,
            changed_templates,
            problems: stop_warnings::with_journey_warnings(&checked, &stops),
        })
    }
}

fn live_conflict_message(journey: &str, live: u32, expected: u32) -> String {
    let now = match live {
        0 => format!("journey {journey} has never been published"),
        live => format!("version {live} of journey {journey} is live"),
    };
    let then = match expected {
        0 => "none was expected".to_owned(),
        expected => format!("version {expected} was expected"),
    };
    format!("{now}, but {then}: review what was published in the meantime, then publish again")
}

fn problems_status(problems: &[Problem]) -> Status {
    let violations: Vec<_> = problems
        .iter()
        .map(|p| Violation {
            field: format!("text:{}:{}: {}", p.line, p.column, p.path),
            description: match &p.help {
                Some(help) => format!("{}; {help}", p.message),
                None => p.message.clone(),
            },
        })
        .collect();
    errors::invalid_fields(&violations)
}
