//! Finds what this release's [corrections](super::corrections) can affect in a cluster.
//!
//! It uses only requests that the previous release understands, so it works before any node is
//! restarted.

use super::corrections::{self, Correction};
use crate::Output;
use crate::table::{Align, Table};
use serde::Serialize;
use serde_json::{Value, json};
use sojourn_journey::customers::contact::ContactPolicy;
use sojourn_journey::feature::{NEWEST_LEVEL, OLDEST_LEVEL};
use sojourn_journey::language::compile::Journey;
use sojourn_proto::v1;
use sojourn_proto::v1::email_setup_status::Source;
use sojourn_sdk::{CheckResult, Client, Error, UpgradeReport};
use std::collections::{BTreeMap, BTreeSet};

/// A journey, broadcast, draft, integration, workspace, or the cluster itself.
#[derive(PartialEq, Eq, PartialOrd, Ord, Serialize)]
struct Affected {
    /// Empty for the cluster.
    workspace: String,
    kind: &'static str,
    name: String,
    /// Set for a journey.
    version: Option<u32>,
}

impl Affected {
    fn new(workspace: &str, kind: &'static str, name: &str) -> Affected {
        Affected { workspace: workspace.to_owned(), kind, name: name.to_owned(), version: None }
    }

    fn label(&self) -> String {
        match self.version {
            Some(version) => format!("{} (version {version})", self.name),
            None => self.name.clone(),
        }
    }
}

/// What the upgrade can change in the workspaces that the caller can see.
#[derive(Default)]
pub(super) struct UpgradeImpact {
    workspaces: Vec<String>,
    affected: BTreeMap<Correction, BTreeSet<Affected>>,
    /// What could not be checked, each with the reason.
    unchecked: Vec<String>,
}

impl UpgradeImpact {
    /// Returns `None` once the upgrade is finished. A failed request is part of the result, because
    /// an operator may have no access to the workspaces.
    pub async fn assess(client: &Client, report: &UpgradeReport) -> Option<UpgradeImpact> {
        if report.level >= NEWEST_LEVEL {
            return None;
        }

        let mut impact = UpgradeImpact::default();
        // In an unhealthy cluster, each request could wait for its whole deadline.
        let is_unhealthy = report
            .checks
            .iter()
            .any(|check| check.result == CheckResult::Failed && check.name != "access");
        if report.level < OLDEST_LEVEL {
            impact.unchecked.push("earlier releases' corrections: read their upgrade notes".into());
        } else if is_unhealthy {
            impact.unchecked.push("any workspace: fix the failed checks first".into());
        } else if let Err(error) = Box::pin(impact.search_cluster(client)).await {
            impact.unchecked.push(format!("any workspace: {error}"));
        }
        Some(impact)
    }

    async fn search_cluster(&mut self, client: &Client) -> Result<(), Error> {
        let status = client.cluster_status().await?;
        let backup_state = status.continuous_backup.map(|backup| backup.state());
        if backup_state == Some(v1::ContinuousBackupState::AwaitsUpgrade) {
            self.record([Correction::ContinuousBackup], || Affected::new("", "cluster", "backups"));
        }

        let workspaces = client.workspaces(false).await?;
        if workspaces.is_empty() {
            self.unchecked.push("any workspace: none is visible to you".into());
            return Ok(());
        }

        let has_relay = match client.email_setup().await {
            Ok(setup) => setup.source() != Source::Unspecified,
            Err(error) => {
                self.unchecked.push(format!("whether there is a relay: {error}"));
                true
            }
        };
        for workspace in workspaces {
            self.search_workspace(&client.with_workspace(workspace.name), has_relay).await;
        }
        Ok(())
    }

    async fn search_workspace(&mut self, client: &Client, has_relay: bool) {
        let workspace = client.workspace();
        self.workspaces.push(workspace.to_owned());

        let results = [
            ("journeys", self.search_journeys(client, has_relay).await),
            ("broadcasts", self.search_broadcasts(client).await),
            ("integrations", self.search_integrations(client).await),
        ];
        for (kind, result) in results {
            if let Err(error) = result {
                self.unchecked.push(format!("{kind} in {workspace}: {error}"));
            }
        }
    }

    async fn search_journeys(&mut self, client: &Client, has_relay: bool) -> Result<(), Error> {
        let workspace = client.workspace();
        for journey in client.journeys().await? {
            for info in journey.versions.iter().filter(|info| is_version_in_use(&journey, info)) {
                let version = Some(info.version);
                let affected =
                    || Affected { version, ..Affected::new(workspace, "journey", &journey.name) };

                let text = client.journey(&journey.name, version).await?.text;
                let Ok(checked) = Journey::compile_published(&text) else {
                    let label = affected().label();
                    self.unchecked
                        .push(format!("journey {label} in {workspace}: it does not compile"));
                    continue;
                };
                self.record(
                    corrections::for_version_in_use(&checked.compiled, has_relay),
                    affected,
                );

                if info.version == journey.live_version {
                    let problems = self.problems_of(client, &journey.name, &text).await;
                    self.record(corrections::for_next_edit(&checked.compiled, &problems), affected);
                }
            }
        }
        Ok(())
    }

    /// The server's findings about a journey's text, which need a permission of their own.
    async fn problems_of(&mut self, client: &Client, name: &str, text: &str) -> Vec<v1::Problem> {
        let validated = client.validate(text).await.inspect_err(|error| {
            let workspace = client.workspace();
            self.unchecked.push(format!("the forms of journey {name} in {workspace}: {error}"));
        });
        validated.unwrap_or_default().problems
    }

    /// A broadcast that exists keeps its behaviour, so it only shows how this workspace sends
    /// them.
    async fn search_broadcasts(&mut self, client: &Client) -> Result<(), Error> {
        let workspace = client.workspace();
        let policy = client.contact_policy().await?.unwrap_or_default();
        let has_topics =
            ContactPolicy::read(&policy.text).is_ok_and(|policy| !policy.topics().is_empty());
        let whole_workspace = || Affected::new(workspace, "workspace", workspace);

        for broadcast in client.broadcasts().await? {
            let content = broadcast.content.unwrap_or_default();
            self.record(corrections::for_broadcast(&content, has_topics), whole_workspace);
        }
        for draft in client.broadcast_drafts().await? {
            let found = corrections::for_broadcast(&draft.content.unwrap_or_default(), has_topics);
            self.record(found, || Affected::new(workspace, "broadcast_draft", &draft.name));
        }

        if policy.require_consent.is_empty() && has_customer_never_asked(client).await? {
            self.record([Correction::BroadcastConsent], whole_workspace);
        }
        Ok(())
    }

    async fn search_integrations(&mut self, client: &Client) -> Result<(), Error> {
        let hooks = client.hooks().await?;
        for integration in client.integrations().await? {
            let name = &integration.name;
            let hook = hooks.iter().find(|hook| hook.name == *name);
            if hook
                .is_some_and(|hook| corrections::affects_integration(&integration, &hook.document))
            {
                let affected = || Affected::new(client.workspace(), "integration", name);
                self.record([Correction::IntegrationDefaults], affected);
            }
        }
        Ok(())
    }

    fn record(
        &mut self,
        corrections: impl IntoIterator<Item = Correction>,
        affected: impl Fn() -> Affected,
    ) {
        for correction in corrections {
            self.affected.entry(correction).or_default().insert(affected());
        }
    }

    pub fn to_json(&self) -> Value {
        let corrections = self.affected.iter().map(|(correction, affected)| {
            json!({ "name": correction, "detail": correction.description(), "affected": affected })
        });
        json!({
            "release": env!("CARGO_PKG_VERSION"),
            "workspaces": self.workspaces,
            "corrections": corrections.collect::<Value>(),
            "unchecked": self.unchecked,
        })
    }

    pub fn print(&self, output: &mut Output) {
        output.data("\nWhat --finish changes in this cluster:\n");
        for (correction, affected) in &self.affected {
            let columns = ["", "workspace", "kind", "name"].map(|name| (name, Align::Left));
            let mut table = Table::new(&columns);
            for one in affected {
                table.row(["", one.workspace.as_str(), one.kind, one.label().as_str()]);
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
        output.data("other changes concern your scripts: see `sojourn docs changelog`");
    }
}

/// Whether the version has running executions, or can get new ones.
fn is_version_in_use(journey: &v1::JourneyInfo, version: &v1::VersionInfo) -> bool {
    let before_rollout = journey.rollout.as_ref().map(|rollout| rollout.previous_version);
    version.active > 0
        || version.version >= journey.live_version
        || before_rollout == Some(version.version)
}

async fn has_customer_never_asked(client: &Client) -> Result<bool, Error> {
    let fetch = |page_token| {
        client.consent_counts(v1::GetConsentCountsRequest { page_token, ..Default::default() })
    };
    let mut page_token = String::new();
    loop {
        let page = fetch(page_token).await?;
        let is_found = page.counts.is_some_and(|counts| counts.never_asked > 0);
        if is_found || page.next_page_token.is_empty() {
            return Ok(is_found);
        }
        page_token = page.next_page_token;
    }
}
