//! The Workspaces service, which manages workspace records and their quotas.

mod applied;
mod register;
mod rehearse;
mod restrictions;
mod settings;
pub(crate) mod upkeep;

pub(crate) use register::register;

use crate::limits;
use sojourn_engine::catalog::CatalogState;
use sojourn_engine::catalog::workspaces::{DEFAULT, is_closed, with_defaults};
use sojourn_engine::clock;
use sojourn_engine::quota::Allowance;
use sojourn_journey::data::time::Span;
use sojourn_journey::feature::Feature;
use sojourn_node_runtime::access;
use sojourn_node_runtime::errors::{self, with_reason};
use sojourn_node_runtime::fields::{validate_actor, validate_workspace};
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::live::wait_for_shards;
use sojourn_node_runtime::service;
use sojourn_node_runtime::workspaces::{self, deleted_error, is_restorable, usage};
use sojourn_proto::stored::WorkspaceChange;
use sojourn_proto::stored::catalog_change::Change;
use sojourn_proto::stored::workspace_change::Kind;
use sojourn_proto::v1::{self, Workspace, WorkspaceState};
use std::time::Duration;
use tokio::time::Instant;
use tonic::{Code, Status};

/// How long a deleted workspace can be restored.
const RESTORE_WINDOW: Span = Span::from_seconds(30 * 86_400);
/// How long a response waits for the change to reach every shard.
const PROPAGATION_TIMEOUT: Duration = Duration::from_secs(2);

service!(WorkspacesService);

fn has_access(call: &CallContext, state: &CatalogState, name: &str) -> bool {
    !call.caller.permissions(&state.access, name).is_empty()
}

impl WorkspacesService {
    pub(super) async fn list(
        &self,
        call: CallContext,
        request: v1::ListWorkspacesRequest,
    ) -> Result<v1::ListWorkspacesResponse, Status> {
        let state = self.api.catalog.state();
        let names = workspaces::names(&self.api, &state);
        let records = names
            .iter()
            .filter(|name| has_access(&call, &state, name))
            .map(|name| state.workspaces.get(name).cloned().unwrap_or_else(|| with_defaults(name)))
            .filter(|record| request.include_deleted || !is_closed(record));
        Ok(v1::ListWorkspacesResponse { workspaces: records.collect() })
    }

    pub(super) async fn get(
        &self,
        call: CallContext,
        request: v1::GetWorkspaceRequest,
    ) -> Result<v1::GetWorkspaceResponse, Status> {
        let name = validate_workspace(&request.workspace)?;
        let state = self.api.catalog.state();
        let view = self.api.catalog.newest_view();
        if !has_access(&call, &state, name) {
            return Err(access::workspace_not_found(name));
        }
        let record = workspaces::find(&self.api, &state, name)?;
        let now = clock::wall();
        let allowance = view.workspace(name).and_then(|w| w.allowance.as_ref());
        let resets_at = match allowance {
            Some(allowance) => allowance.resets_at(now),
            None => Allowance::new(&record, is_closed(&record), &Default::default()).resets_at(now),
        };
        Ok(v1::GetWorkspaceResponse {
            usage: usage::quota_usage(&state, &view, name, now),
            resets_at: resets_at.0,
            workspace: Some(record),
            is_new: name == DEFAULT && self.is_unused(&state, name),
        })
    }

    /// Whether nobody has configured a workspace, or stored anything that depends on its time zone.
    fn is_unused(&self, state: &CatalogState, name: &str) -> bool {
        let view = self.api.catalog.newest_view();
        state.workspaces.get(name).is_none()
            && view.workspace(name).is_none_or(|space| space.journeys.is_empty())
            && state.dashboards.in_workspace(name).next().is_none()
            && self.api.shards.signal_types.types(name).types.is_empty()
    }

    pub(super) async fn check_create(
        &self,
        _: &CallContext,
        request: &v1::CreateWorkspaceRequest,
    ) -> Result<(), Status> {
        self.require_features_of(request.settings.as_ref())
    }

    pub(super) async fn check_update(
        &self,
        _: &CallContext,
        request: &v1::UpdateWorkspaceRequest,
    ) -> Result<(), Status> {
        self.require_features_of(request.settings.as_ref())
    }

    /// Refuses the settings that an older node would ignore.
    fn require_features_of(&self, settings: Option<&v1::WorkspaceSettings>) -> Result<(), Status> {
        let sites = settings.and_then(|settings| settings.utm_sites.as_ref());
        if sites.is_some_and(|sites| !sites.entries.is_empty()) {
            self.api.require_feature(Feature::JourneyLinkTags)?;
        }
        Ok(())
    }

    pub(super) async fn create(
        &self,
        call: &CallContext,
        request: &v1::CreateWorkspaceRequest,
    ) -> Result<Workspace, Status> {
        if request.workspace.is_empty() {
            return Err(errors::invalid_field("workspace", "a name is required"));
        }
        let name = validate_workspace(&request.workspace)?;

        let mut new = with_defaults(name);
        new.sandbox = request.settings.as_ref().and_then(|s| s.sandbox) == Some(true);
        settings::apply(&mut new, request.settings.as_ref())?;

        let create = |state: &CatalogState| {
            if let Some(deleted) = state.workspaces.get(name).filter(|w| is_closed(w)) {
                return Err(deleted_error(deleted));
            }
            if workspaces::exists(&self.api, state, name) {
                let text = format!(
                    "workspace {name} already exists; change it with `sojourn workspace update {name}`"
                );
                return Err(with_reason(Code::AlreadyExists, "already_exists", text));
            }
            new.created_at = Some(clock::wall().0);
            Ok(new)
        };
        self.put(call, &request.actor, Kind::Create, create).await
    }

    pub(super) async fn update(
        &self,
        call: &CallContext,
        request: &v1::UpdateWorkspaceRequest,
    ) -> Result<Workspace, Status> {
        let name = validate_workspace(&request.workspace)?;
        let update = |state: &CatalogState| {
            let mut record = self.find_active(state, name)?;
            settings::apply(&mut record, request.settings.as_ref())?;
            Ok(record)
        };
        self.put(call, &request.actor, Kind::Update, update).await
    }

    pub(super) async fn set_quotas(
        &self,
        call: &CallContext,
        request: &v1::SetQuotasRequest,
    ) -> Result<Workspace, Status> {
        let name = validate_workspace(&request.workspace)?;
        let set = |state: &CatalogState| {
            let mut record = self.find_active(state, name)?;
            settings::apply_quotas(record.quotas.get_or_insert_default(), request)?;
            Ok(record)
        };
        self.put(call, &request.actor, Kind::Quotas, set).await
    }

    pub(super) async fn delete(
        &self,
        call: &CallContext,
        request: &v1::DeleteWorkspaceRequest,
    ) -> Result<Workspace, Status> {
        let name = validate_workspace(&request.workspace)?;
        if name == DEFAULT {
            let text = "workspace default cannot be deleted, because requests that name no workspace use it";
            return Err(with_reason(Code::FailedPrecondition, "refused", text));
        }

        let delete = |state: &CatalogState| {
            // Deleting a mistyped name would reserve it forever.
            if !workspaces::exists(&self.api, state, name) {
                return Err(access::workspace_not_found(name));
            }

            let mut record = workspaces::find(&self.api, state, name)?;
            let now = clock::wall();
            if !is_closed(&record) {
                record.set_state(WorkspaceState::Deleted);
                record.deleted_at = Some(now.0);
                record.erase_at = Some(now.plus(RESTORE_WINDOW).0);
            }
            if request.erase_now && is_restorable(&record) {
                record.erase_at = Some(now.0);
            }
            Ok(record)
        };
        self.put(call, &request.actor, Kind::Delete, delete).await
    }

    pub(super) async fn restore(
        &self,
        call: &CallContext,
        request: &v1::RestoreWorkspaceRequest,
    ) -> Result<Workspace, Status> {
        let name = validate_workspace(&request.workspace)?;
        let restore = |state: &CatalogState| {
            if !workspaces::exists(&self.api, state, name) {
                return Err(access::workspace_not_found(name));
            }
            let record = workspaces::find(&self.api, state, name)?;
            if is_closed(&record) && !is_restorable(&record) {
                return Err(deleted_error(&record));
            }
            Ok(Workspace {
                state: WorkspaceState::Active.into(),
                deleted_at: None,
                erase_at: None,
                ..record
            })
        };
        self.put(call, &request.actor, Kind::Restore, restore).await
    }

    /// The record of a workspace that has not been deleted.
    fn find_active(&self, state: &CatalogState, name: &str) -> Result<Workspace, Status> {
        let record = workspaces::find(&self.api, state, name)?;
        if is_closed(&record) {
            return Err(deleted_error(&record));
        }
        Ok(record)
    }

    /// Stores the record that `prepare` derives from the committed state, and waits until it is in
    /// effect.
    async fn put(
        &self,
        call: &CallContext,
        by: &str,
        kind: Kind,
        prepare: impl FnOnce(&CatalogState) -> Result<Workspace, Status>,
    ) -> Result<Workspace, Status> {
        let mut result = Ok(Workspace::default());
        let changed = self.api.catalog.change(validate_actor(by)?, call.time_left(), |state| {
            result = prepare(state);
            let Ok(record) = &result else {
                return Ok(None);
            };
            let stored = state.workspaces.get(&record.name);
            if stored.is_none() && state.workspaces.all().count() >= limits::MAX_WORKSPACES {
                return Err(format!(
                    "the cluster has reached the limit of {} workspaces, including deleted ones",
                    limits::MAX_WORKSPACES
                ));
            }
            Ok((stored != Some(record)).then(|| {
                Change::Workspace(WorkspaceChange {
                    kind: kind.into(),
                    workspace: Some(record.clone()),
                })
            }))
        });

        let position = changed.await.map_err(errors::catalog_change_status)?;
        let record = result?;
        let until = call.until.min(Instant::now() + PROPAGATION_TIMEOUT);
        // A shard that lags behind applies the change when it catches up.
        wait_for_shards(&self.api, position, until).await;
        Ok(record)
    }
}
