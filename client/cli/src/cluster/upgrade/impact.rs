//! Finds the definitions in a cluster that this release's corrections can affect.
//!
//! It uses only requests that the previous release understands, so it works before any node is
//! restarted.

use super::corrections::{
    self, Correction, FEATURE_LEVEL_WITH_CORRECTIONS, PREVIOUS_FEATURE_LEVEL,
    RELEASE_WITH_CORRECTIONS, UPGRADE_NOTES_COMMAND,
};
use crate::Output;
use crate::table::{Align, Table};
use serde::Serialize;
use serde_json::{Value, json};
use sojourn_journey::language::compile::Journey;
use sojourn_proto::v1;
use sojourn_sdk::{Client, Error, UpgradeReport};
use std::collections::{BTreeMap, BTreeSet};

/// A journey, audience, card, saved view, template, form, broadcast or integration.
#[derive(PartialEq, Eq, PartialOrd, Ord, Serialize)]
struct AffectedDefinition {
    workspace: String,
    kind: &'static str,
    /// Set for a card.
    dashboard: Option<String>,
    /// A card's position in its dashboard, from 1. Titles need not be unique.
    position: Option<usize>,
    /// The name, or a card's title.
    name: String,
    /// Set for a journey.
    version: Option<u32>,
}

impl AffectedDefinition {
    fn new(client: &Client, kind: &'static str, name: &str) -> AffectedDefinition {
        let workspace = client.workspace().to_owned();
        let name = name.to_owned();
        AffectedDefinition { workspace, kind, dashboard: None, position: None, name, version: None }
    }

    fn journey(client: &Client, name: &str, version: u32) -> AffectedDefinition {
        AffectedDefinition {
            version: Some(version),
            ..AffectedDefinition::new(client, "journey", name)
        }
    }

    fn label(&self) -> String {
        match (self.dashboard.as_ref().zip(self.position), self.version) {
            (Some((dashboard, position)), _) => {
                format!("{} (dashboard {dashboard}), card {position}", self.name)
            }
            (_, Some(version)) => format!("{} (version {version})", self.name),
            (None, None) => self.name.clone(),
        }
    }
}

/// What the upgrade can change in the workspaces that the caller can see.
#[derive(Default)]
pub(super) struct UpgradeImpact {
    /// The cluster's feature level.
    level: u32,
    workspaces: Vec<String>,
    affected: BTreeMap<Correction, BTreeSet<AffectedDefinition>>,
    /// What could not be checked, each with the reason.
    unchecked: Vec<String>,
}

impl UpgradeImpact {
    /// Returns `None` if the cluster already has the corrections. A failed request is part of the
    /// result, because an operator may have no access to the workspaces.
    pub async fn assess(client: &Client, report: &UpgradeReport) -> Option<UpgradeImpact> {
        if report.level >= FEATURE_LEVEL_WITH_CORRECTIONS {
            return None;
        }

        let mut impact = UpgradeImpact { level: report.level, ..UpgradeImpact::default() };
        if report.level < PREVIOUS_FEATURE_LEVEL - 1 {
            impact.unchecked.push("earlier releases' corrections: read their upgrade pages".into());
        }
        // In an unhealthy cluster, each request could wait for its whole deadline.
        if !report.is_ready() {
            impact.unchecked.push("all workspaces: fix the failed checks first".into());
            return Some(impact);
        }

        match client.workspaces(false).await {
            Ok(workspaces) if workspaces.is_empty() => {
                impact.unchecked.push("all workspaces: none is visible to you".into());
            }
            Ok(workspaces) => {
                for workspace in workspaces {
                    Box::pin(
                        impact.find_affected_in_workspace(&client.with_workspace(workspace.name)),
                    )
                    .await;
                }
            }
            Err(error) => impact.unchecked.push(format!("all workspaces: {error}")),
        }
        Some(impact)
    }

    async fn find_affected_in_workspace(&mut self, client: &Client) {
        let workspace = client.workspace();
        self.workspaces.push(workspace.to_owned());

        // The rules for cards and views depend on what was found in the journeys.
        let results = [
            (
                "journeys (or the audiences, cards and views that depend on them)",
                self.find_affected_journeys(client).await,
            ),
            ("dashboards", self.find_affected_cards(client).await),
            ("saved views", self.find_affected_views(client).await),
            ("templates", self.find_affected_templates(client).await),
            ("forms", self.find_affected_forms(client).await),
            ("broadcasts", self.find_affected_broadcasts(client).await),
            ("integrations", self.find_affected_integrations(client).await),
        ];
        for (kind, result) in results {
            if let Err(error) = result {
                self.unchecked.push(format!("{kind} in {workspace}: {error}"));
            }
        }
    }

    async fn find_affected_journeys(&mut self, client: &Client) -> Result<(), Error> {
        for journey in client.journeys().await? {
            for version in &journey.versions {
                let saved = client.journey(&journey.name, Some(version.version)).await?;
                self.assess_journey_version(client, &journey, version, &saved.text);
            }
        }
        Ok(())
    }

    fn assess_journey_version(
        &mut self,
        client: &Client,
        journey: &v1::JourneyInfo,
        version: &v1::VersionInfo,
        text: &str,
    ) {
        let definition = || AffectedDefinition::journey(client, &journey.name, version.version);
        let Ok(checked) = Journey::compile_published(text) else {
            let label = definition().label();
            let workspace = client.workspace();
            self.unchecked.push(format!("journey {label} in {workspace}: it does not compile"));
            return;
        };

        let in_use = is_version_in_use(journey, version);
        for correction in corrections::corrections_for_journey(&checked.compiled, text, in_use) {
            self.record_affected(correction, definition());
        }
        if in_use {
            for audience in corrections::audiences_affected_by_quiet_changes(&checked.compiled) {
                self.record_affected(
                    Correction::QuietChanges,
                    AffectedDefinition::new(client, "audience", audience),
                );
            }
        }
    }

    async fn find_affected_cards(&mut self, client: &Client) -> Result<(), Error> {
        let workspace = client.workspace();
        let neutral_journeys = self.journeys_with_neutral_ends(workspace);

        for dashboard in client.dashboards().await? {
            let name = dashboard.name;
            let content: Value = serde_json::from_str(&dashboard.definition).unwrap_or_default();
            let Some(cards) = content["cards"].as_array() else {
                self.unchecked.push(format!("dashboard {name} in {workspace}: it is not valid"));
                continue;
            };

            for (index, card) in cards.iter().enumerate() {
                let title = card["title"].as_str().unwrap_or_default();
                for correction in corrections::corrections_for_card(card, &neutral_journeys) {
                    let mut definition = AffectedDefinition::new(client, "card", title);
                    definition.dashboard = Some(name.clone());
                    definition.position = Some(index + 1);
                    self.record_affected(correction, definition);
                }
            }
        }
        Ok(())
    }

    async fn find_affected_views(&mut self, client: &Client) -> Result<(), Error> {
        let neutral_journeys = self.journeys_with_neutral_ends(client.workspace());
        for view in client.views().await? {
            for correction in corrections::corrections_for_view(&view.address, &neutral_journeys) {
                self.record_affected(
                    correction,
                    AffectedDefinition::new(client, "view", &view.name),
                );
            }
        }
        Ok(())
    }

    fn journeys_with_neutral_ends(&self, workspace: &str) -> BTreeSet<String> {
        let definitions = self.affected.get(&Correction::NeutralEnds).into_iter().flatten();
        definitions
            .filter(|definition| definition.workspace == workspace && definition.kind == "journey")
            .map(|journey| journey.name.clone())
            .collect()
    }

    /// Checks the templates and layouts. A journey is affected along with those that it sends.
    async fn find_affected_templates(&mut self, client: &Client) -> Result<(), Error> {
        for listed in client.templates().await? {
            let Some(template) = client.template(&listed.name).await? else { continue };
            for correction in corrections::corrections_for_template(&template) {
                self.record_affected(
                    correction,
                    AffectedDefinition::new(client, "template", &template.name),
                );
                for usage in &template.used_by {
                    for version in &usage.versions {
                        self.record_affected(
                            correction,
                            AffectedDefinition::journey(client, &usage.journey, *version),
                        );
                    }
                }
            }
        }
        Ok(())
    }

    async fn find_affected_forms(&mut self, client: &Client) -> Result<(), Error> {
        for hook in client.hooks().await? {
            for correction in super::forms::corrections_for_hook(&hook) {
                self.record_affected(
                    correction,
                    AffectedDefinition::new(client, "form", &hook.name),
                );
            }
        }
        Ok(())
    }

    async fn find_affected_broadcasts(&mut self, client: &Client) -> Result<(), Error> {
        for broadcast in client.broadcasts().await? {
            if let Some(correction) = corrections::correction_for_broadcast(&broadcast) {
                self.record_affected(
                    correction,
                    AffectedDefinition::new(client, "broadcast", &broadcast.name),
                );
            }
        }
        Ok(())
    }

    async fn find_affected_integrations(&mut self, client: &Client) -> Result<(), Error> {
        for integration in client.integrations().await? {
            for correction in corrections::corrections_for_integration(&integration) {
                self.record_affected(
                    correction,
                    AffectedDefinition::new(client, "integration", &integration.name),
                );
            }
        }
        Ok(())
    }

    fn record_affected(&mut self, correction: Correction, definition: AffectedDefinition) {
        if correction.level() > self.level {
            self.affected.entry(correction).or_default().insert(definition);
        }
    }

    pub fn to_json(&self) -> Value {
        let corrections = self.affected.iter().map(|(correction, definitions)| {
            json!({
                "name": correction.name(),
                "detail": correction.description(),
                "affected": definitions,
            })
        });
        json!({
            "release": RELEASE_WITH_CORRECTIONS,
            "workspaces": self.workspaces,
            "corrections": corrections.collect::<Value>(),
            "unchecked": self.unchecked,
        })
    }

    pub fn print(&self, output: &mut Output) {
        output
            .data(format_args!("\nWhat {RELEASE_WITH_CORRECTIONS} can change in this cluster:\n"));
        for (correction, definitions) in &self.affected {
            let columns = ["", "workspace", "kind", "name"].map(|name| (name, Align::Left));
            let mut table = Table::new(&columns);
            for definition in definitions {
                let label = definition.label();
                table.row(["", definition.workspace.as_str(), definition.kind, label.as_str()]);
            }
            output.data(format_args!("{}\n{table}\n", correction.description()));
        }

        if self.affected.is_empty() && self.unchecked.is_empty() {
            output.data("found no affected definitions");
        }
        if !self.workspaces.is_empty() {
            output.data(format_args!("workspaces visible to you: {}", self.workspaces.join(", ")));
        }
        for omission in &self.unchecked {
            output.data(format_args!("could not check {omission}"));
        }
        output.data(format_args!(
            "other changes depend on your data and scripts: see {UPGRADE_NOTES_COMMAND}"
        ));
    }
}

/// Whether the version has running executions, or can get new ones.
fn is_version_in_use(journey: &v1::JourneyInfo, version: &v1::VersionInfo) -> bool {
    let before_rollout = journey.rollout.as_ref().map(|rollout| rollout.previous_version);
    version.active > 0
        || version.version >= journey.live_version
        || before_rollout == Some(version.version)
}
