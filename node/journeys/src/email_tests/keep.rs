//! `Experiments.KeepEmailVersion`, which runs on the catalog's owner.
//!
//! Every version of the journey sends each customer exactly one version of the email, and a
//! migration runs no `enter` actions. So nobody gets two or none, however far this gets.

use crate::batches::validate::require_permission;
use crate::batches::{BatchesService, change};
use crate::journeys::emails::earlier_emails;
use crate::journeys::messages::written_key;
use crate::journeys::{JourneysService, drafts, figures, find_published};
use sojourn_engine::access::Permission;
use sojourn_engine::catalog::{JourneyView, TextKind, VersionView};
use sojourn_engine::clock;
use sojourn_journey::language::compile::Defaults;
use sojourn_journey::language::compiled::CompiledJourney;
use sojourn_journey::language::email_test::GROUPS;
use sojourn_journey::language::email_test::edit::{
    keep_version as keep_in_text, remove_other_versions,
};
use sojourn_node_runtime::errors::{invalid_field, with_reason};
use sojourn_node_runtime::fields::{validate_actor, validate_workspace};
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::rpc::{self, Rpc};
use sojourn_proto::v1::{self, batch_operation::Operation};
use tonic::{Code, Status};

/// A test that is being ended.
struct Ending<'a> {
    api: &'a BatchesService,
    call: &'a CallContext,
    space: &'a str,
    actor: &'a str,
    /// The journey before the new version is published.
    journey: &'a JourneyView,
    test: &'a str,
    group: &'a str,
}

pub(super) async fn keep_version(
    api: &BatchesService,
    call: &CallContext,
    request: &v1::KeepEmailVersionRequest,
) -> Result<v1::KeepEmailVersionResponse, Status> {
    let space = validate_workspace(&request.workspace)?;
    let journey = find_published(api, space, &request.journey)?;
    let migrating = [Permission::ExecutionsAct, Permission::ExecutionsOverride];
    require_permission(api, call, rpc::experiments::KeepEmailVersion::PATH, space, &migrating)?;
    change::require_accepting_work(api)?;

    if journey.rollout.is_some() {
        let text = format!("{} is being rolled out; finish or abandon that first", journey.name);
        return Err(with_reason(Code::FailedPrecondition, "rollout", text));
    }
    let live = journey.live().filter(|_| !journey.deleted);
    let test = find_test(live.and_then(|live| live.compiled.as_deref().ok()), request)?;
    let ending = Ending {
        api,
        call,
        space,
        actor: validate_actor(&request.actor)?,
        journey: &journey,
        test,
        group: &request.group,
    };

    let version = Box::pin(ending.publish(request.expected_live)).await?;
    let mut response = v1::KeepEmailVersionResponse { version, ..Default::default() };
    Box::pin(ending.migrate_customers(&mut response)).await;
    if let Err(why) = Box::pin(ending.update_draft(version)).await {
        response.warnings.push(format!("the journey's draft still has the test: {why}"));
    }
    Ok(response)
}

fn find_test<'a>(
    live: Option<&'a CompiledJourney>,
    request: &v1::KeepEmailVersionRequest,
) -> Result<&'a str, Status> {
    let tests = live.into_iter().flat_map(|live| &live.email_tests);
    let names = Vec::from_iter(tests.map(|test| test.name.as_str()));
    match names[..] {
        [] => {
            let text = format!("the live version of {} tests no email", request.journey);
            Err(with_reason(Code::NotFound, "not_found", text))
        }
        [only] if request.test.is_empty() => Ok(only),
        _ => {
            names.iter().copied().find(|name| *name == request.test).ok_or_else(|| {
                invalid_field("test", format!("expected one of {}", names.join(", ")))
            })
        }
    }
}

impl Ending<'_> {
    fn reason(&self) -> String {
        format!("Kept version {} in {}", self.group.to_uppercase(), self.test)
    }

    async fn publish(&self, expected_live: Option<u32>) -> Result<u32, Status> {
        let (text, tests) = self.journey.live().map_or(("", ""), |live| (&live.text, &live.tests));
        let kept = keep_in_text(text, tests, self.test, self.group)
            .map_err(|why| invalid_field("group", why))?;
        if expected_live.is_some_and(|expected| expected != self.journey.live) {
            let text = format!("version {} is live now; review its results", self.journey.live);
            return Err(with_reason(Code::FailedPrecondition, "other_live", text));
        }

        let request = v1::PublishRequest {
            workspace: self.space.to_owned(),
            text: kept.text,
            tests: kept.tests,
            actor: self.actor.to_owned(),
            expected_live: Some(self.journey.live),
            note: self.reason(),
            // The text may be an earlier version's, whose emails must not be restored.
            edited: Some(v1::EditedEmails::default()),
            ..Default::default()
        };
        let journeys = JourneysService::from(self.api.api.clone());
        Ok(journeys.publish(self.call, &request).await?.version)
    }

    /// Whether a version differs from the live one in nothing but the tested email.
    fn differs_only_in_test(&self, old: &VersionView) -> bool {
        let text = &old.text;
        let live = self.journey.live().map_or("", |live| &live.text);
        let with_only = |text: &str, group| {
            remove_other_versions(text, self.test, group).unwrap_or_else(|_| text.to_owned())
        };
        [GROUPS[0], self.group].iter().any(|group| with_only(text, group) == with_only(live, group))
            && !self.has_other_emails(old)
    }

    /// Whether a version sends an earlier text of a template that is not in the test.
    fn has_other_emails(&self, old: &VersionView) -> bool {
        let compiled = [old].into_iter().chain(self.journey.live().map(|live| &**live));
        let compiled = Vec::from_iter(compiled.filter_map(|own| own.compiled.as_deref().ok()));
        let tested = compiled.iter().flat_map(|own| own.email_versions(self.test));
        let tested = Vec::from_iter(tested.filter_map(|email| written_key(email, "template")));

        let library = self.api.actions.templates(self.space);
        let earlier = compiled.first().map(|own| earlier_emails(&library, own, old.version));
        earlier.into_iter().flatten().any(|email| !tested.contains(&email.template))
    }

    /// Migrates the customers to whom that brings no other change.
    async fn migrate_customers(&self, response: &mut v1::KeepEmailVersionResponse) {
        let name = &self.journey.name;
        let kept = response.version;
        let counters = figures::exact_counters(self.api, self.call, self.space, name).await.ok();
        let state = self.api.catalog.state();
        for old in self.journey.versions.values().filter(|old| old.version != kept && !old.deleted)
        {
            let number = old.version;
            let is_empty = counters
                .as_ref()
                .is_some_and(|(counted, _)| counted.total(self.space, name, number).active() == 0);
            if is_empty {
                continue;
            }

            let has_same_rules = state.journey_defaults(Some(old.at)) == Defaults::Current;
            let why = if has_same_rules && self.differs_only_in_test(old) {
                match self.start_migration(number, kept).await {
                    Ok(batch) => {
                        response.migrations.extend(batch);
                        continue;
                    }
                    Err(status) => status.message().to_owned(),
                }
            } else {
                "it differs in more than this email".to_owned()
            };
            response.warnings.push(format!(
                "the customers in version {number} were not migrated, and get that version's \
                 email: {why}"
            ));
        }
    }

    async fn start_migration(&self, from: u32, to: u32) -> Result<Option<v1::Batch>, Status> {
        let migration = v1::Migration { from_version: from, to_version: to, ..Default::default() };
        let request = v1::StartBatchRequest {
            workspace: self.space.to_owned(),
            id: format!("keep/{}/{from}/{}", self.journey.name, clock::wall().0),
            actor: self.actor.to_owned(),
            reason: self.reason(),
            operation: Some(v1::BatchOperation { operation: Some(Operation::Migrate(migration)) }),
            filter: Some(v1::ExecutionFilter {
                journeys: vec![self.journey.name.clone()],
                ..Default::default()
            }),
            ..Default::default()
        };
        Ok(change::start(self.api, self.call, &request).await?.batch)
    }

    /// Ends the test in the draft too, or publishing that would start it again.
    async fn update_draft(&self, version: u32) -> Result<(), String> {
        let all = self.api.catalog.texts(TextKind::JourneyDraft);
        let Some(draft) = all.get(self.space, &self.journey.name) else { return Ok(()) };
        let is_current = draft.base_version == self.journey.live;
        let kept = match keep_in_text(&draft.text, &draft.tests, self.test, self.group) {
            Ok(kept) => kept,
            Err(why) if draft.text.contains(self.test) => return Err(why),
            Err(_) => return Ok(()),
        };

        let request = v1::PutDraftRequest {
            workspace: self.space.to_owned(),
            journey: self.journey.name.clone(),
            text: kept.text,
            tests: kept.tests,
            base_version: if is_current { version } else { draft.base_version },
            expected_revision: draft.revision,
            actor: self.actor.to_owned(),
            edited: None,
        };
        match drafts::put(self.api, self.call, &request).await {
            Ok(response) if response.saved => Ok(()),
            Ok(_) => Err("someone has just changed it".to_owned()),
            Err(status) => Err(status.message().to_owned()),
        }
    }
}
