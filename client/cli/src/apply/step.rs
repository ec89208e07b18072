//! The request that saves, deletes or tests each kind of object. The same bytes are first rehearsed
//! and then sent.

use super::object::{Content, DefinitionFile, Object};
use super::remote::RemoteState;
use super::yaml::error_at;
use super::{connections, settings};
use bytes::Bytes;
use sojourn_proto::definition_kinds::AppliedKind;
use sojourn_proto::rpc::{self, Rpc};
use sojourn_proto::v1::{self, DefinitionChange};
use sojourn_sdk::Error;
use std::collections::BTreeMap;

/// The number of leading bytes that the server needs to detect a picture's format.
const PICTURE_SAMPLE_BYTES: usize = 64;

/// The parts of a response that `apply` uses.
#[derive(Default)]
pub(super) struct Reply {
    pub problems: Vec<v1::Problem>,
    /// The problems of a journey's test file.
    pub test_problems: Vec<v1::Problem>,
    /// The definition as it is stored, if the server may complete or normalise it.
    pub saved: Option<Content>,
}

impl Reply {
    fn from_problems(problems: Vec<v1::Problem>) -> Reply {
        Reply { problems, ..Reply::default() }
    }

    fn from_warnings(warnings: Vec<String>) -> Reply {
        let warning = |message| v1::Problem { message, warning: true, ..Default::default() };
        Reply::from_problems(warnings.into_iter().map(warning).collect())
    }

    /// Builds the reply to a request with an `expected_revision`. If nothing was saved, it reports
    /// a concurrent edit.
    fn saved_or_conflict(saved: bool, warnings: Vec<String>) -> Reply {
        let conflict = || error_at(0, 0, "someone else has just changed it; try again");
        if saved { Reply::from_warnings(warnings) } else { Reply::from_problems(vec![conflict()]) }
    }

    fn saved(saved: Option<Content>, warnings: Vec<String>) -> Reply {
        Reply { saved, ..Reply::from_warnings(warnings) }
    }
}

fn ignore_response<T>(_: T) -> Reply {
    Reply::default()
}

fn lag_warning(lagging: &[v1::ShardLag]) -> Option<String> {
    let lag = lagging.first()?;
    Some(format!("saved, but shard {} is not using it yet: {}", lag.shard, lag.why))
}

type ReplyDecoder = Box<dyn Fn(Bytes) -> Result<Reply, Error> + Send + Sync>;

/// An encoded request, and how to read its response.
pub(super) struct Step {
    pub method: &'static str,
    pub request: Bytes,
    /// A smaller substitute for `request` in the server's dry run.
    sample: Option<Bytes>,
    pub read: ReplyDecoder,
}

impl Step {
    pub fn to_proto(&self) -> v1::RehearsalStep {
        v1::RehearsalStep {
            method: self.method.to_owned(),
            request: self.sample.as_ref().unwrap_or(&self.request).clone(),
        }
    }
}

fn rpc_step<R: Rpc>(
    _: R,
    request: R::Request,
    read: impl Fn(R::Response) -> Reply + Send + Sync + 'static,
) -> Step {
    Step {
        method: R::PATH,
        request: R::encode_request(&request),
        sample: None,
        read: Box::new(move |response| {
            let response = R::decode_response(response);
            response.map(&read).map_err(|s| Error::of_status(&s))
        }),
    }
}

/// Builds the requests of one run.
pub(super) struct StepBuilder<'a> {
    pub workspace: &'a str,
    pub actor: &'a str,
    /// Stored with new versions of journeys and path definitions.
    pub note: &'a str,
    /// Whether a hook may lose its signature check.
    pub unsigned: bool,
}

/// Builds a request with the run's workspace and actor.
macro_rules! request {
    ($steps:expr, $request:ident { $($fields:tt)* }) => {{
        // Most requests have no further fields today, but they may gain some.
        #[allow(clippy::needless_update)]
        let request = v1::$request {
            workspace: $steps.workspace.to_owned(),
            actor: $steps.actor.to_owned(),
            $($fields)*,
            ..Default::default()
        };
        request
    }};
}

impl StepBuilder<'_> {
    /// Saves an object over `current`. Titles and views have their own methods.
    pub fn save(&self, object: &Object, current: Option<&Content>, state: &RemoteState) -> Step {
        match object.content.clone() {
            Content::Text(text) => self.save_text(object, text, state),
            Content::Picture(data) => self.save_picture(&object.name, data),
            Content::Map(titles) => self.save_titles(titles),
            Content::Workspace(settings) => self.save_workspace(*settings),
            Content::Identity(settings) => rpc_step(
                rpc::linking::PutSettings,
                request!(self, PutIdentitySettingsRequest { settings: Some(settings) }),
                |mut saved| {
                    saved.warnings.extend(lag_warning(&saved.lagging));
                    Reply::saved(saved.settings.map(Content::Identity), saved.warnings)
                },
            ),
            Content::Alerts(mut settings) => {
                settings.revision = state.revision;
                rpc_step(
                    rpc::alerts::PutSettings,
                    request!(self, PutAlertSettingsRequest { settings: Some(settings) }),
                    |saved| Reply::saved(saved.settings.map(Content::Alerts), Vec::new()),
                )
            }
            Content::Endpoint(mut endpoint) => {
                // An empty definition would keep the stored one.
                if endpoint.definition.is_empty() {
                    endpoint.definition.push_str("{}");
                }
                rpc_step(
                    rpc::journeys::PutEndpoint,
                    request!(self, PutEndpointRequest { endpoint: Some(*endpoint) }),
                    |saved| {
                        let endpoint = saved.endpoint.map(Box::new).map(Content::Endpoint);
                        Reply::saved(endpoint, saved.warnings)
                    },
                )
            }
            Content::Hook(hook) => self.save_hook(*hook),
            Content::Stream(settings) => rpc_step(
                rpc::eventstreams::Put,
                request!(self, PutEventStreamRequest { stream: Some(*settings) }),
                |saved| {
                    let settings = saved.stream.and_then(|info| info.stream);
                    Reply::saved(settings.map(Box::new).map(Content::Stream), saved.warnings)
                },
            ),
            Content::Integration(request) => self.save_integration(*request, current),
        }
    }

    /// Uploads a picture. The dry run gets only its first bytes, because all pictures together may
    /// not fit in one request.
    fn save_picture(&self, name: &str, data: Bytes) -> Step {
        let put = |data: Bytes| {
            let request =
                request!(self, PutPictureRequest { name: name.to_owned(), data, replace: true });
            rpc_step(rpc::pictures::Put, request, ignore_response)
        };
        let sample = Some(put(data.slice(..data.len().min(PICTURE_SAMPLE_BYTES))).request);
        Step { sample, ..put(data) }
    }

    fn save_workspace(&self, settings: v1::WorkspaceSettings) -> Step {
        let request = request!(self, UpdateWorkspaceRequest { settings: Some(settings) });
        rpc_step(rpc::workspaces::Update, request, |saved| {
            let settings = settings::workspace_settings(saved);
            Reply::saved(Some(Content::Workspace(settings.into())), Vec::new())
        })
    }

    pub fn save_hook(&self, hook: v1::Hook) -> Step {
        let request = request!(self, PutHookRequest { hook: Some(hook), unsigned: self.unsigned });
        rpc_step(rpc::hooks::Put, request, |saved| {
            Reply::saved(saved.hook.map(Box::new).map(Content::Hook), saved.warnings)
        })
    }

    fn save_integration(&self, mut new: v1::PutIntegrationRequest, old: Option<&Content>) -> Step {
        // The server keeps settings that a request omits, so those removed from the file must be
        // cleared explicitly.
        if let Some(Content::Integration(old)) = old {
            for setting in old.settings.keys() {
                new.settings.entry(setting.clone()).or_default();
            }
            if old.rate.is_some() && new.parts() != v1::IntegrationParts::Outgoing {
                new.rate.get_or_insert(0.0);
            }
        }
        new.workspace = self.workspace.to_owned();
        new.actor = self.actor.to_owned();
        rpc_step(rpc::integrations::Put, new, |saved| {
            let content = saved
                .integration
                .map(connections::integration_request)
                .map(Box::new)
                .map(Content::Integration);
            Reply::saved(content, saved.warnings)
        })
    }

    fn save_text(&self, object: &Object, text: String, state: &RemoteState) -> Step {
        let name = object.name.clone();
        let note = self.note.to_owned();
        let expected_revision = Some(state.revision);

        match object.kind {
            AppliedKind::Journey => self.publish(object, text, state),
            AppliedKind::Template => rpc_step(
                rpc::templates::Put,
                request!(self, PutTemplateRequest { name, text, expected_revision }),
                |mut put| {
                    // Drop the warnings about journeys that use this template, since this run may
                    // change them too. `check_templates` repeats the check after all changes.
                    let early = put.template.unwrap_or_default().journey_warnings;
                    put.warnings.retain(|warning| !early.contains(warning));
                    Reply::saved_or_conflict(put.saved, put.warnings)
                },
            ),
            AppliedKind::Audience => rpc_step(
                rpc::audiences::Put,
                request!(self, PutAudienceRequest { text, expected_revision }),
                |put| Reply::from_problems(put.problems),
            ),
            AppliedKind::Dashboard => rpc_step(
                rpc::dashboards::Put,
                request!(self, PutDashboardRequest { text, expected_revision }),
                |put| Reply::saved_or_conflict(put.saved, put.warnings),
            ),
            AppliedKind::Paths => rpc_step(
                rpc::paths::PublishDefinition,
                request!(self, PublishDefinitionRequest { text, note }),
                ignore_response,
            ),
            AppliedKind::Meanings => rpc_step(
                rpc::meanings::Put,
                request!(self, PutMeaningsRequest { text: Some(text) }),
                |put| Reply::from_warnings(put.warnings),
            ),
            AppliedKind::ContactPolicy => rpc_step(
                rpc::templates::PutContactPolicy,
                request!(self, PutContactPolicyRequest { text }),
                |put| Reply::from_warnings(put.warnings),
            ),
            AppliedKind::Workspace
            | AppliedKind::Identity
            | AppliedKind::Endpoint
            | AppliedKind::Integration
            | AppliedKind::Picture
            | AppliedKind::Hook
            | AppliedKind::EventStream
            | AppliedKind::Titles
            | AppliedKind::View
            | AppliedKind::Alerts => unreachable!("{} is not read as a text", object.path),
        }
    }

    fn publish(&self, journey: &Object, text: String, state: &RemoteState) -> Step {
        let request = request!(
            self,
            PublishRequest {
                text,
                tests: journey.stored_tests().unwrap_or_default().to_owned(),
                note: self.note.to_owned(),
                // The files say what the templates are, so an earlier version must not restore its own.
                edited: Some(v1::EditedEmails::default()),
                // Skip this check for a new journey, because a deleted one with the same name still
                // has a live version.
                expected_live: u32::try_from(state.revision).ok().filter(|live| *live > 0),
                // Pass the current share, or publishing just to update the tests would end a
                // gradual rollout.
                share: state.rollout.map(|rollout| rollout.share)
            }
        );
        rpc_step(rpc::journeys::Publish, request, |published| {
            Reply::from_warnings(Vec::from_iter(lag_warning(&published.lagging)))
        })
    }

    /// Sets titles; an empty one is removed.
    pub fn save_titles(&self, titles: BTreeMap<String, String>) -> Step {
        let titles = titles.into_iter();
        let titles = Vec::from_iter(titles.map(|(r#type, title)| v1::TypeTitle { r#type, title }));
        let request = request!(self, PutTitlesRequest { titles });
        rpc_step(rpc::signals::PutTitles, request, ignore_response)
    }

    pub fn save_view(&self, name: &str, address: &str, expected_revision: u64) -> Step {
        let name = name.to_owned();
        let address = address.to_owned();
        let request = request!(self, PutViewRequest { name, address, expected_revision });
        rpc_step(rpc::views::Put, request, |put| Reply::saved_or_conflict(put.saved, Vec::new()))
    }

    pub fn change_paths(&self, name: &str, change: DefinitionChange) -> Step {
        let name = name.to_owned();
        let change = i32::from(change);
        let request = request!(self, ChangeDefinitionRequest { name, change });
        rpc_step(rpc::paths::ChangeDefinition, request, ignore_response)
    }

    /// Deletes an object, or one view; `None` for settings and pictures, which are never deleted.
    pub fn delete(&self, kind: AppliedKind, name: &str) -> Option<Step> {
        macro_rules! delete {
            ($method:path, $request:ident, $field:ident) => {
                rpc_step(
                    $method,
                    request!(self, $request { $field: name.to_owned() }),
                    ignore_response,
                )
            };
        }
        Some(match kind {
            AppliedKind::Endpoint => {
                delete!(rpc::journeys::DeleteEndpoint, DeleteEndpointRequest, name)
            }
            AppliedKind::Integration => {
                delete!(rpc::integrations::Delete, DeleteIntegrationRequest, name)
            }
            AppliedKind::Template => delete!(rpc::templates::Delete, DeleteTemplateRequest, name),
            AppliedKind::Audience => delete!(rpc::audiences::Delete, DeleteAudienceRequest, name),
            AppliedKind::Journey => delete!(rpc::journeys::Delete, DeleteJourneyRequest, journey),
            AppliedKind::Hook => delete!(rpc::hooks::Delete, DeleteHookRequest, name),
            AppliedKind::EventStream => {
                delete!(rpc::eventstreams::Delete, ChangeEventStreamRequest, name)
            }
            AppliedKind::Dashboard => {
                delete!(rpc::dashboards::Delete, DeleteDashboardRequest, name)
            }
            AppliedKind::View => delete!(rpc::views::Delete, DeleteViewRequest, name),
            AppliedKind::Paths => self.change_paths(name, DefinitionChange::Delete),
            AppliedKind::Workspace
            | AppliedKind::Identity
            | AppliedKind::ContactPolicy
            | AppliedKind::Meanings
            | AppliedKind::Titles
            | AppliedKind::Alerts
            | AppliedKind::Picture => {
                return None;
            }
        })
    }

    /// Checks a journey. Unlike publishing, this gives the line of each problem.
    pub fn validate(&self, journey: &Object, with_warnings: bool) -> Step {
        let request = v1::ValidateRequest {
            workspace: self.workspace.to_owned(),
            text: journey.content.render(),
            edited: None,
        };
        let read: fn(v1::ValidateResponse) -> Reply = if with_warnings {
            |checked| {
                Reply::from_problems(
                    checked.problems.into_iter().map(escalate_missing_template).collect(),
                )
            }
        } else {
            |checked| Reply::from_problems(only_errors(checked.problems))
        };
        rpc_step(rpc::journeys::Validate, request, read)
    }

    pub fn run_journey_tests(&self, journey: &Object, tests: &DefinitionFile) -> Step {
        let request = v1::TryRequest {
            workspace: self.workspace.to_owned(),
            text: journey.content.render(),
            tests: tests.text.clone(),
            ..Default::default()
        };
        rpc_step(rpc::journeys::Try, request, test_failures)
    }
}

/// Checks every template against the journey versions in use.
pub(super) fn check_templates(workspace: &str) -> Step {
    let request = v1::ListTemplatesRequest {
        workspace: workspace.to_owned(),
        usage: true,
        ..Default::default()
    };
    rpc_step(rpc::templates::List, request, |listed| {
        Reply::from_warnings(
            listed.templates.into_iter().flat_map(|one| one.journey_warnings).collect(),
        )
    })
}

/// Turns a missing-template warning into an error. Publishing tolerates it because the template can
/// be saved later, but a directory must be complete.
fn escalate_missing_template(mut problem: v1::Problem) -> v1::Problem {
    problem.warning &= problem.code() != v1::problem::Code::MissingTemplate;
    problem
}

fn only_errors(mut problems: Vec<v1::Problem>) -> Vec<v1::Problem> {
    problems.retain(|problem| !problem.warning);
    problems
}

fn test_failures(tried: v1::TryResponse) -> Reply {
    let mut test_problems = tried.test_problems;
    for test in &tried.tests {
        for step in &test.steps {
            let failed = |why| error_at(step.line, 1, format!("test {:?} fails: {why}", test.name));
            test_problems.extend(step.failures.iter().map(failed));
        }
    }
    Reply { problems: only_errors(tried.problems), test_problems, saved: None }
}
