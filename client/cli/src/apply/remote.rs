//! Reads a workspace's objects from the server.

use super::object::{Content, DefinitionFile, Object, ObjectKey, normalize_file_text};
use super::{connections, secrets, settings};
use sojourn_proto::definition_kinds::AppliedKind;
use sojourn_proto::v1;
use sojourn_sdk::{Client, Error};
use std::collections::{BTreeMap, BTreeSet};

/// What the server knows about an object besides its definition. Files don't express this, and
/// `apply` keeps it.
#[derive(Clone, Debug, Default)]
pub(super) struct RemoteState {
    /// The revision, or a journey's live version.
    pub revision: u64,
    pub rollout: Option<v1::Rollout>,
    /// Whether the journey or path definition is deactivated, or the endpoint is disabled. For an
    /// integration, this describes its endpoint.
    pub is_off: bool,
    /// An integration's built-in preset has changed.
    pub is_outdated: bool,
}

/// A workspace as it is now.
#[derive(Default)]
pub(super) struct RemoteWorkspace {
    pub objects: BTreeMap<ObjectKey, (Object, RemoteState)>,
    /// The revisions of the saved views.
    pub views: BTreeMap<String, u64>,
    /// The hooks and endpoints that belong to integrations, which are not among the objects.
    pub integration_parts: BTreeSet<ObjectKey>,
    /// The workspace's directory of secrets, to which the objects' paths are relative.
    pub secrets_dir: Option<String>,
}

/// Reads the objects of these kinds. Drafts are left out.
pub(super) async fn read(
    client: &Client,
    kinds: &BTreeSet<AppliedKind>,
) -> Result<RemoteWorkspace, Error> {
    let mut remote = RemoteWorkspace::default();
    let has_parts = [AppliedKind::Integration, AppliedKind::Endpoint, AppliedKind::Hook];
    if has_parts.iter().any(|kind| kinds.contains(kind)) {
        remote.secrets_dir = secrets::find_secrets_dir(client).await;
        remote.read_kind(client, AppliedKind::Integration).await?;
    }
    for kind in kinds.iter().filter(|kind| **kind != AppliedKind::Integration) {
        remote.read_kind(client, *kind).await?;
    }
    Ok(remote)
}

fn text_content(text: &str) -> Content {
    Content::Text(normalize_file_text(text))
}

fn template_extension(content: &Content) -> &'static str {
    let text = content.render().to_lowercase();
    let starts_html = |line: &str| line.starts_with("<!doctype") || line.starts_with("<html");
    if text.lines().any(starts_html) { "html" } else { "md" }
}

impl RemoteWorkspace {
    fn add(
        &mut self,
        kind: AppliedKind,
        name: &str,
        mut content: Content,
    ) -> &mut (Object, RemoteState) {
        secrets::make_relative(&mut content, self.secrets_dir.as_deref());
        let stem = kind.folder().map_or(kind.key().to_owned(), |folder| format!("{folder}/{name}"));
        let path = match kind {
            // A picture's name includes its extension.
            AppliedKind::Picture => stem,
            AppliedKind::Template => format!("{stem}.{}", template_extension(&content)),
            AppliedKind::Workspace
            | AppliedKind::Identity
            | AppliedKind::Endpoint
            | AppliedKind::Integration
            | AppliedKind::ContactPolicy
            | AppliedKind::Meanings
            | AppliedKind::Audience
            | AppliedKind::Paths
            | AppliedKind::Journey
            | AppliedKind::Hook
            | AppliedKind::EventStream
            | AppliedKind::Titles
            | AppliedKind::Dashboard
            | AppliedKind::View
            | AppliedKind::Alerts => format!("{stem}.yaml"),
        };
        let object =
            Object { kind, name: name.to_owned(), path, content, tests: Vec::new(), varies: false };
        self.objects.entry(object.key()).or_insert((object, RemoteState::default()))
    }

    async fn read_kind(&mut self, client: &Client, kind: AppliedKind) -> Result<(), Error> {
        match kind {
            AppliedKind::Workspace => {
                let found = client.get_workspace(client.workspace()).await?;
                let settings = settings::workspace_settings(found.workspace.unwrap_or_default());
                self.add(kind, "", Content::Workspace(settings.into()));
            }

            AppliedKind::Identity => {
                if let Some(settings) = client.identity().await?.settings {
                    self.add(kind, "", Content::Identity(settings));
                }
            }

            AppliedKind::ContactPolicy => {
                if let Some(policy) = client.contact_policy().await? {
                    self.add(kind, "", text_content(&policy.text));
                }
            }

            AppliedKind::Meanings => {
                let text = client.meanings().await?.text;
                if !text.is_empty() {
                    self.add(kind, "", text_content(&text));
                }
            }

            AppliedKind::Alerts => {
                let settings = client.alert_settings().await?.settings.unwrap_or_default();
                let revision = settings.revision;
                self.add(kind, "", Content::Alerts(settings)).1.revision = revision;
            }

            AppliedKind::Titles => {
                let titles =
                    client.titles().await?.into_iter().map(|one| (one.r#type, one.title)).collect();
                self.add(kind, "", Content::Map(titles));
            }

            AppliedKind::View => {
                let mut addresses = BTreeMap::new();
                for view in client.views().await? {
                    self.views.insert(view.name.clone(), view.revision);
                    addresses.insert(view.name, view.address);
                }
                self.add(kind, "", Content::Map(addresses));
            }

            AppliedKind::Integration => self.read_integrations(client).await?,

            AppliedKind::Endpoint => {
                for endpoint in client.endpoints().await? {
                    let name = endpoint.name.clone();
                    let is_off = endpoint.disabled.is_some();
                    if !self.integration_parts.contains(&(kind, name.clone())) {
                        let (_, state) = self.add(kind, &name, Content::Endpoint(endpoint.into()));
                        state.is_off = is_off;
                    }
                }
            }

            AppliedKind::Hook => {
                for hook in client.hooks().await? {
                    let name = hook.name.clone();
                    if !self.integration_parts.contains(&(kind, name.clone())) {
                        self.add(kind, &name, Content::Hook(hook.into()));
                    }
                }
            }

            AppliedKind::EventStream => {
                let listed = client.event_streams().await?;
                for settings in listed.into_iter().filter_map(|info| info.stream) {
                    self.add(kind, &settings.name.clone(), Content::Stream(settings.into()));
                }
            }

            AppliedKind::Picture => {
                for listed in client.pictures().await? {
                    let saved = client.picture(&listed.name).await?;
                    self.add(kind, &saved.name, Content::Picture(saved.data));
                }
            }

            AppliedKind::Template => {
                for listed in client.templates().await? {
                    if let Some(saved) = client.template(&listed.name).await? {
                        let (object, state) =
                            self.add(kind, &saved.name, text_content(&saved.text));
                        state.revision = saved.revision;
                        if saved.is_mjml {
                            object.path = format!("templates/{}.mjml", saved.name);
                        }
                    }
                }
            }

            AppliedKind::Audience => {
                for listed in client.audiences().await?.audiences {
                    if let Some(saved) = client.audience(&listed.name).await?.audience {
                        self.add(kind, &saved.name, text_content(&saved.text)).1.revision =
                            saved.revision;
                    }
                }
            }

            AppliedKind::Dashboard => {
                for saved in client.dashboards().await? {
                    self.add(kind, &saved.name, text_content(&saved.text)).1.revision =
                        saved.revision;
                }
            }

            AppliedKind::Paths => {
                for listed in client.path_definitions().await? {
                    let saved = client.path_definition(&listed.name).await?;
                    self.add(kind, &saved.name, text_content(&saved.text)).1.is_off = !saved.active;
                }
            }

            AppliedKind::Journey => {
                for listed in client.journeys().await? {
                    self.add_journey(&listed.name, client.journey(&listed.name, None).await?);
                }
            }
        }
        Ok(())
    }

    /// Reads the integrations, and notes which hooks and endpoints belong to them.
    async fn read_integrations(&mut self, client: &Client) -> Result<(), Error> {
        let mut disabled = client.endpoints().await?;
        disabled.retain(|endpoint| endpoint.disabled.is_some());

        for saved in client.integrations().await? {
            let name = saved.name.clone();
            if saved.incoming {
                self.integration_parts.insert((AppliedKind::Hook, name.clone()));
            }
            if saved.outgoing {
                self.integration_parts.insert((AppliedKind::Endpoint, name.clone()));
            }

            let is_off = saved.outgoing && disabled.iter().any(|endpoint| endpoint.name == name);
            let is_outdated = saved.outdated;
            let content = Content::Integration(connections::integration_request(saved).into());
            let (_, state) = self.add(AppliedKind::Integration, &name, content);
            state.is_outdated = is_outdated;
            state.is_off = is_off;
        }
        Ok(())
    }

    fn add_journey(&mut self, name: &str, live: v1::GetJourneyResponse) {
        let info = live.journey.unwrap_or_default();
        let (object, state) = self.add(AppliedKind::Journey, name, text_content(&live.text));
        state.revision = live.version.into();
        state.rollout = info.rollout;
        state.is_off = info.state() != v1::JourneyState::Active;
        if !live.tests.trim().is_empty() {
            object.tests.push(DefinitionFile {
                path: format!("journeys/{name}.test.yaml"),
                text: normalize_file_text(&live.tests),
            });
        }
    }
}
