//! `Integrations.GetChecklist`: the steps that connect an application, and how far they have got.
//!
//! Nothing is stored for it. The steps come from the preset's [`Guide`], and the progress from the
//! signal catalogue and the hook's recent deliveries.

use super::identity::{ApplicationIds, WorkspaceIdentity};
use super::reachability::Obstacle;
use super::{
    IntegrationRecord, IntegrationsService, WEBHOOK_SECRET_NAME, calendly, outdated, overrides,
    run_blocking,
};
use crate::hooks::deliveries::{DeliveryOutcome, MAX_KEPT_DELIVERIES};
use crate::hooks::screening;
use sojourn_engine::secrets::stored_secret_name;
use sojourn_formats::hook::{SOURCE_PREFIX, segment};
use sojourn_formats::presets::guide::Guide;
use sojourn_formats::presets::{Files, Preset};
use sojourn_node_journeys::journeys::stop_warnings;
use sojourn_node_runtime::errors::with_reason;
use sojourn_node_runtime::fields::validate_workspace;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::signal_types::sync;
use sojourn_proto::v1;
use tonic::{Code, Status};

/// The name that stands for a Segment write key where a preset is expected.
const SEGMENT: &str = "segment";
/// The setting with which a preset fills in customers' profiles and consent.
const PROFILES_SETTING: &str = "profiles";
/// The most events that are listed for a write key, whose senders choose the names.
const MAX_SEGMENT_EVENTS: usize = 20;

/// What is known about an application before anything arrives from it.
struct Application {
    guide: Guide,
    is_guided: bool,
    subscribes: bool,
    ids: ApplicationIds,
}

impl Application {
    fn segment(key: &v1::WriteKey) -> Application {
        let steps = [
            "In your application, give Segment’s library this host and write key.",
            "Call identify with each user’s ID and email address, so that their events from other applications reach them.",
        ];
        Application {
            guide: Guide {
                title: "Segment".to_owned(),
                steps: steps.map(str::to_owned).into(),
                ..Guide::default()
            },
            is_guided: true,
            subscribes: false,
            ids: ApplicationIds::of_write_key(key),
        }
    }

    /// Parsing the preset blocks.
    fn of_record(record: IntegrationRecord) -> Result<Application, String> {
        let guide = record.guide();
        let subscribes = calendly::is_calendly(&record);
        let preset = Preset::parse(record.files)?;
        Ok(Application {
            guide: guide.cloned().unwrap_or_else(|| guide_from_setup(&preset)),
            is_guided: guide.is_some(),
            subscribes,
            ids: ApplicationIds::of_preset(&preset, guide),
        })
    }

    fn to_checklist(&self) -> v1::Checklist {
        let guide = &self.guide;
        let events = guide.events.iter().map(|event| v1::ChecklistEvent {
            name: event.name.clone(),
            r#type: event.kind.clone(),
            purpose: event.purpose.clone(),
            body: event.body.trim().to_owned(),
            last_seen: None,
        });
        let secret = v1::ChecklistSecret {
            label: guide.secret.label.clone(),
            help: guide.secret.help.clone(),
            chosen: guide.secret.chosen,
            ..Default::default()
        };
        v1::Checklist {
            title: guide.title.clone(),
            steps: guide.steps.clone(),
            subscribes: self.subscribes,
            secret: Some(secret).filter(|secret| !secret.label.is_empty()),
            events: events.collect(),
            own_reminders: guide.own_reminders.values().cloned().collect(),
            exports: guide.exports.clone(),
            guided: self.is_guided,
            ..Default::default()
        }
    }
}

/// The guide for a preset without `connect.yaml`. Its signature may cover the URL.
fn guide_from_setup(preset: &Preset) -> Guide {
    let manifest = &preset.manifest;
    let setup = Some(manifest.setup.trim().to_owned()).filter(|setup| !setup.is_empty());
    let mut guide = Guide {
        title: manifest.title.clone(),
        steps: Vec::from_iter(setup),
        signs_url: true,
        ..Guide::default()
    };
    "Webhook secret".clone_into(&mut guide.secret.label);
    guide.secret.help = manifest.credentials.get(WEBHOOK_SECRET_NAME).cloned().unwrap_or_default();
    guide
}

/// The default of [`PROFILES_SETTING`]; `None` if the preset does not have the setting.
fn default_of_profiles(files: Files) -> Option<String> {
    let settings = Preset::parse(files).ok()?.manifest.settings;
    settings.into_iter().find(|setting| setting.name == PROFILES_SETTING)?.default
}

fn not_found(text: String) -> Status {
    with_reason(Code::NotFound, "not_found", text)
}

async fn application_of(record: IntegrationRecord) -> Result<Application, Status> {
    let parsed = run_blocking(move || Application::of_record(record)).await?;
    parsed.map_err(|why| with_reason(Code::FailedPrecondition, "refused", why))
}

async fn unconnected_application(preset: &str) -> Result<Application, Status> {
    if preset == SEGMENT {
        return Ok(Application::segment(&v1::WriteKey::default()));
    }
    let found = Files::built_in().find(|(name, _)| *name == preset);
    let (_, files) = found.ok_or_else(|| not_found("there is no such preset".to_owned()))?;
    let record = IntegrationRecord { preset: preset.to_owned(), files, ..Default::default() };
    application_of(record).await
}

/// The events that a write key has sent, most recent first.
fn segment_events(hook: &v1::Hook, received: &[v1::SignalType]) -> Vec<v1::ChecklistEvent> {
    let prefix = segment::type_prefix(hook);
    let mut events = Vec::from_iter(received.iter().filter_map(|seen| {
        Some(v1::ChecklistEvent {
            name: seen.r#type.strip_prefix(prefix.as_str())?.replace('_', " "),
            r#type: seen.r#type.clone(),
            last_seen: seen.last_seen,
            ..Default::default()
        })
    }));
    events.sort_by_key(|event| std::cmp::Reverse(event.last_seen));
    events.truncate(MAX_SEGMENT_EVENTS);
    events
}

fn has_outcome(delivery: &v1::Delivery, outcome: DeliveryOutcome) -> bool {
    delivery.counts.iter().any(|count| count.outcome == outcome.name())
}

/// The first event that reached a customer, or the latest if the first has been forgotten.
/// `deliveries` start with the newest.
fn arrival(
    deliveries: &[v1::Delivery],
    events: &[v1::ChecklistEvent],
) -> Option<v1::ChecklistArrival> {
    let oldest = deliveries.last()?;
    // The catalogue notes an event shortly before its delivery is recorded.
    let remembered_since = oldest.at - 60_000_000;
    let is_forgotten =
        |event: &v1::ChecklistEvent| event.last_seen.is_some_and(|at| at < remembered_since);
    let first = deliveries.len() < MAX_KEPT_DELIVERIES && !events.iter().any(is_forgotten);

    let mut reached = deliveries.iter().filter(|delivery| {
        has_outcome(delivery, DeliveryOutcome::Accepted) && !delivery.customer.is_empty()
    });
    let delivery = if first { reached.next_back() } else { reached.next() }?;
    Some(v1::ChecklistArrival { customer: delivery.customer.clone(), at: delivery.at, first })
}

/// Explains why the latest request failed verification or screening, if it did.
fn refusal(latest: &v1::Delivery, checklist: &v1::Checklist) -> Option<String> {
    if screening::is_refusal(&latest.said) {
        return Some(latest.said.clone());
    }
    if !has_outcome(latest, DeliveryOutcome::Unauthorized) {
        return None;
    }
    Some(match &checklist.secret {
        Some(_) if checklist.subscribes => format!(
            "The latest webhook was refused, because it could not be verified. Subscribe again, so that {} gets the current key.",
            checklist.title
        ),
        Some(secret) => format!(
            "The latest webhook was refused, because it could not be verified. Check that {} and Sojourn have the same {}.",
            checklist.title,
            secret.label.to_lowercase()
        ),
        None => format!("The latest request was refused: {}.", latest.said),
    })
}

impl IntegrationsService {
    pub(super) async fn get_checklist(
        &self,
        call: CallContext,
        request: v1::GetChecklistRequest,
    ) -> Result<v1::Checklist, Status> {
        let space = validate_workspace(&request.workspace)?;
        let name = request.name.as_str();
        let application = if request.preset {
            unconnected_application(name).await?
        } else {
            self.connected_application(space, name).await?
        };
        sync::pull_if_stale(&self.api.membership).await;

        let mut checklist = application.to_checklist();
        let workspace = WorkspaceIdentity::read(&self.api, space);
        checklist.identity = workspace.propose(&application.ids, &request.person_keys);
        if request.preset {
            return Ok(checklist);
        }

        let get = v1::GetHookRequest {
            workspace: space.to_owned(),
            name: name.to_owned(),
            count_people: false,
        };
        let report = self.hooks.get(call, get).await?;
        let hook = report.hook.unwrap_or_default();

        (checklist.url, checklist.url_warning) = self.hook_url(&report.address, &application.guide);
        checklist.write_key = report.write_key;
        checklist.secret =
            checklist.secret.take().and_then(|secret| self.secret_state(space, &hook, secret));
        self.tick_events(space, &hook, &mut checklist.events);
        checklist.arrival = arrival(&report.deliveries, &checklist.events);
        let refused = report.deliveries.first().and_then(|latest| refusal(latest, &checklist));
        checklist.refusal = refused.unwrap_or_default();
        checklist.stop_warnings = self.stop_warnings(space, name);
        if self.can_start_filling_profiles(space, name).await? {
            PROFILES_SETTING.clone_into(&mut checklist.profile_setting);
        }
        Ok(checklist)
    }

    async fn connected_application(&self, space: &str, name: &str) -> Result<Application, Status> {
        if let Some(key) = self.hook(space, name).and_then(|hook| hook.write_key) {
            return Ok(Application::segment(&key));
        }
        let record = self.find_saved(space, name).map(|s| IntegrationRecord::from_saved(&s));
        let record = record.filter(|record| record.incoming).ok_or_else(|| {
            not_found(format!(
                "workspace {space} has no write key, and no integration with a hook, of this name"
            ))
        })?;
        application_of(record).await
    }

    /// The URL to give to the application, and a warning unless it looks reachable. Without
    /// `listen.public_url`, the public URL of the sending settings leads to the same server.
    pub(super) fn hook_url(&self, address: &str, guide: &Guide) -> (String, String) {
        let Some(obstacle) = Obstacle::find(address, guide) else {
            return (address.to_owned(), String::new());
        };

        let relay = self.api.actions.relays.default_relay();
        let saved_base = relay.as_ref().and_then(|relay| relay.public_url());
        let path = address.strip_prefix(self.api.public_url.as_str());
        if let Some((base, path)) = saved_base.zip(path)
            && !guide.signs_url
            && Obstacle::find(base, guide).is_none()
        {
            return (format!("{}{path}", base.trim_end_matches('/')), String::new());
        }

        let remedy = if guide.signs_url {
            "Set `listen.public_url` in the server’s configuration."
        } else {
            "Set a public URL in the sending settings, or in the server’s configuration."
        };
        (address.to_owned(), format!("{} {remedy}", obstacle.describe(guide)))
    }

    /// Says where the hook's secret is, and whether it is set; `None` if the hook names none.
    fn secret_state(
        &self,
        space: &str,
        hook: &v1::Hook,
        described: v1::ChecklistSecret,
    ) -> Option<v1::ChecklistSecret> {
        let check = hook.check.as_ref()?;
        let secrets = self.api.catalog.secret_reader(space);
        let read = secrets.read(&check.secret_env, &check.secret_file).transpose()?;
        Some(v1::ChecklistSecret {
            missing: read.is_err(),
            stored_as: stored_secret_name(&check.secret_file).unwrap_or_default().to_owned(),
            ..described
        })
    }

    /// Notes when each event last arrived. Two hooks can send the same types, and the catalogue
    /// knows only which of them sent the latest.
    fn tick_events(&self, space: &str, hook: &v1::Hook, events: &mut Vec<v1::ChecklistEvent>) {
        let mut received = self.api.shards.signal_types.types(space).types;
        received.retain(|seen| {
            let sender = seen.source.strip_prefix(SOURCE_PREFIX);
            !seen.only_imported && sender.is_none_or(|sender| sender == hook.name)
        });

        if hook.write_key.is_some() {
            *events = segment_events(hook, &received);
            return;
        }
        for event in events {
            let seen = received.iter().find(|seen| seen.r#type == event.r#type);
            event.last_seen = seen.and_then(|seen| seen.last_seen);
        }
    }

    /// Whether the setting that fills in profiles is off, and turning it on would have an effect.
    async fn can_start_filling_profiles(&self, space: &str, name: &str) -> Result<bool, Status> {
        let record = self.find_saved(space, name).map(|s| IntegrationRecord::from_saved(&s));
        let Some(record) = record.filter(|record| !record.custom) else { return Ok(false) };
        let found = Files::built_in().find(|(preset, _)| *preset == record.preset);
        let Some((_, mut current)) = found else { return Ok(false) };
        outdated::adapt_preset(&mut current, Some(&record), self.api.catalog.level().get());

        let hook = self.hook(space, name);
        run_blocking(move || {
            let Some(default) = default_of_profiles(current) else { return false };
            record.settings.get(PROFILES_SETTING).unwrap_or(&default) != "true"
                && overrides::find(&record, hook, None).hook.is_none()
        })
        .await
    }

    fn stop_warnings(&self, space: &str, name: &str) -> Vec<v1::StopWarning> {
        let view = self.api.catalog.newest_view();
        let journeys = view.workspace(space).into_iter().flat_map(|w| w.journeys.values());
        let live = journeys
            .filter(|journey| !journey.deleted)
            .filter_map(|journey| journey.live()?.compiled.as_ref().ok());

        let mut warnings = Vec::new();
        for journey in live {
            for stop in stop_warnings::unseen_stops(&self.api, space, journey) {
                if stop.connections.iter().any(|connection| connection == name) {
                    warnings.push(v1::StopWarning {
                        journey: journey.name.clone(),
                        title: journey.title.clone(),
                        message: stop.message,
                    });
                }
            }
        }
        warnings
    }
}
