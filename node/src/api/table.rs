//! Every public RPC, with its handler, routing, access rule, required feature and size limit.
//!
//! A row reads `Method => handler, Route, Rule`. The rule is a [`Permission`], which the caller must have in the request's
//! workspace, or another variant of [`Rule`]. The handler of a request stream must check each message's workspace itself.
//! These may follow, in this order:
//!
//! - `needs Feature`: refuse the request until the cluster's feature level has this feature.
//! - `check function`: run this first, on the receiving node. Use it for whatever an older owner would not check.
//! - `limit BYTES`: the size limit for a request message, if it is not [`limits::MESSAGE_BYTES`].
//!
//! | Route | The handler runs on | Its arguments |
//! | --- | --- | --- |
//! | `Receiver` | The node that received the request. It reaches shards through [`crate::forward::to_owner::Owners`]. | `CallContext` and the request |
//! | `CatalogOwner` | The catalog's owner. It may run again after a change of owner. | References to both |

use super::access::{self, AccessService};
use super::alerts::AlertsService;
use super::audiences::AudiencesService;
use super::audit::{AUDIT_QUERY_BYTES, AuditService};
use super::backups::BackupsService;
use super::batches::{self, BatchesService};
use super::catalogue::CatalogueService;
use super::cluster::ClusterService;
use super::customers::CustomersService;
use super::dashboards::DashboardsService;
use super::dispatch::{self, rpcs};
use super::event_logs::EventLogsService;
use super::executions::ExecutionsService;
use super::experiments::ExperimentsService;
use super::exports::{self, ExportsService};
use super::hooks::HooksService;
use super::integrations::IntegrationsService;
use super::journeys::{self, JourneysService};
use super::linking::{self, LinkingService};
use super::paths::{self, PathsService};
use super::people::{self, PeopleService};
use super::privacy::PrivacyService;
use super::setup::SetupService;
use super::signals::{self, SignalsService};
use super::suppressions::{self, SuppressionsService};
use super::tasks::TasksService;
use super::templates::TemplatesService;
use super::views::ViewsService;
use super::workers::WorkersService;
use super::workspaces::WorkspacesService;
use crate::access::{Rule, usage};
use crate::context::ApiContext;
use crate::forward::context::CallContext;
use crate::limits::{self, SMALL_MESSAGE_BYTES};
use crate::service::Answer;
use sojourn_engine::access::Permission;
use sojourn_journey::feature::Feature;
use sojourn_proto::rpc;
use sojourn_proto::scope::Scoped;
use std::ops::Deref;
use std::sync::Arc;
use tonic::service::Routes;
use tonic::{Request, Response};

rpcs! {
    access: AccessService {
        WhoAmI => access::state::who_am_i, Receiver, AnyIdentity, limit SMALL_MESSAGE_BYTES;
        GetState => access::state::get, Receiver, ClusterRead, limit SMALL_MESSAGE_BYTES;
        Enable => access::state::enable, CatalogOwner, ClusterAccess, needs AccessControl, limit SMALL_MESSAGE_BYTES;
        ListAccounts => access::accounts::list, Receiver, MembersRead, limit SMALL_MESSAGE_BYTES;
        PutAccount => access::accounts::put, CatalogOwner, MembersWrite, needs AccessControl, limit SMALL_MESSAGE_BYTES;
        DeleteAccount => access::accounts::delete, CatalogOwner, MembersWrite, needs AccessControl, limit SMALL_MESSAGE_BYTES;
        ListTokens => access::tokens::list, Receiver, MembersRead, limit SMALL_MESSAGE_BYTES;
        CreateToken => access::tokens::create, CatalogOwner, MembersWrite, needs AccessControl, limit SMALL_MESSAGE_BYTES;
        RotateToken => access::tokens::rotate, CatalogOwner, MembersWrite, needs AccessControl, limit SMALL_MESSAGE_BYTES;
        RevokeToken => access::tokens::revoke, CatalogOwner, MembersWrite, needs AccessControl, limit SMALL_MESSAGE_BYTES;
        ListProfiles => access::profiles::list, Receiver, MembersRead, limit SMALL_MESSAGE_BYTES;
        PutProfile => access::profiles::put, CatalogOwner, MembersWrite, needs AccessControl, limit SMALL_MESSAGE_BYTES;
        DeleteProfile => access::profiles::delete, CatalogOwner, MembersWrite, needs AccessControl, limit SMALL_MESSAGE_BYTES;
        RecordUse => usage::record, CatalogOwner, NodesOnly, needs AccessControl;
        GetNodeState => AccessService::node_state, Receiver, NodesOnly, limit SMALL_MESSAGE_BYTES;
    }
    alerts: AlertsService {
        List => AlertsService::list, Receiver, ReportsRead, limit SMALL_MESSAGE_BYTES;
        GetSettings => AlertsService::get_settings, CatalogOwner, ReportsRead, needs Alerts, limit SMALL_MESSAGE_BYTES;
        PutSettings => AlertsService::put_settings, CatalogOwner, JourneysPublish, needs Alerts;
        SendTest => AlertsService::send_test, CatalogOwner, JourneysPublish, needs Alerts, limit SMALL_MESSAGE_BYTES;
        GetShardCounts => AlertsService::get_shard_counts, Receiver, NodesOnly, limit SMALL_MESSAGE_BYTES;
    }
    audiences: AudiencesService {
        Read => AudiencesService::read, Receiver, ExecutionsRead;
        Enrol => AudiencesService::enrol, Receiver, ExecutionsAct;
    }
    audit: AuditService {
        List => AuditService::list, Receiver, AuditRead, needs Audit, limit AUDIT_QUERY_BYTES;
        Watch => AuditService::watch, Receiver, AuditRead, needs Audit, limit AUDIT_QUERY_BYTES;
        Export => AuditService::export, Receiver, AuditRead, needs Audit, limit AUDIT_QUERY_BYTES;
    }
    backups: BackupsService {
        Prepare => BackupsService::prepare, Receiver, ClusterBackup, limit SMALL_MESSAGE_BYTES;
        Pause => BackupsService::pause, Receiver, ClusterBackup, limit SMALL_MESSAGE_BYTES;
        Mark => BackupsService::mark, Receiver, ClusterBackup, limit SMALL_MESSAGE_BYTES;
        Read => BackupsService::read, Receiver, ClusterBackup, limit SMALL_MESSAGE_BYTES;
        Finish => BackupsService::finish, Receiver, ClusterBackup, limit SMALL_MESSAGE_BYTES;
    }
    batches: BatchesService {
        Preview => batches::preview::preview, Receiver, ExecutionsRead, needs Batches, limit SMALL_MESSAGE_BYTES;
        Start => batches::change::start, CatalogOwner, ExecutionsAct, needs Batches, limit SMALL_MESSAGE_BYTES;
        Get => batches::read::get, CatalogOwner, ExecutionsRead, needs Batches, limit SMALL_MESSAGE_BYTES;
        List => batches::read::list, CatalogOwner, ExecutionsRead, needs Batches, limit SMALL_MESSAGE_BYTES;
        Pause => batches::change::pause, CatalogOwner, ExecutionsAct, needs Batches, limit SMALL_MESSAGE_BYTES;
        Resume => batches::change::resume, CatalogOwner, ExecutionsAct, needs Batches, limit SMALL_MESSAGE_BYTES;
        Cancel => batches::change::cancel, CatalogOwner, ExecutionsAct, needs Batches, limit SMALL_MESSAGE_BYTES;
        ListResults => batches::read::results, CatalogOwner, ExecutionsRead, needs Batches, limit SMALL_MESSAGE_BYTES;
    }
    cluster: ClusterService {
        WatchTopology => ClusterService::watch_topology, Receiver, AnyIdentity;
        GetStatus => ClusterService::get_status, Receiver, ClusterRead;
        Plan => ClusterService::plan, Receiver, ClusterRead;
        Apply => ClusterService::apply, CatalogOwner, ClusterChange;
        Control => ClusterService::control, CatalogOwner, ClusterChange;
        Transfer => ClusterService::transfer, Receiver, ClusterChange;
        Verify => ClusterService::verify, Receiver, ClusterChange;
        FinishUpgrade => ClusterService::finish_upgrade, CatalogOwner, ClusterChange, check ClusterService::check_upgrade;
    }
    customers: CustomersService {
        Find => CustomersService::find, Receiver, ExecutionsRead;
        List => CustomersService::list, Receiver, ExecutionsRead;
        Get => CustomersService::get, Receiver, ExecutionsRead;
    }
    dashboards: DashboardsService {
        Put => DashboardsService::put, CatalogOwner, ReportsWrite, needs Dashboards;
        List => DashboardsService::list, Receiver, ReportsRead, limit SMALL_MESSAGE_BYTES;
        Delete => DashboardsService::delete, CatalogOwner, ReportsWrite, needs Dashboards, limit SMALL_MESSAGE_BYTES;
        Run => DashboardsService::run, Receiver, PathsRead;
        Send => DashboardsService::send, Receiver, ReportsWrite, needs Dashboards, limit SMALL_MESSAGE_BYTES;
        Schedule => DashboardsService::schedule, CatalogOwner, ReportsWrite, needs Dashboards, limit SMALL_MESSAGE_BYTES;
    }
    eventlogs: EventLogsService {
        Preview => EventLogsService::preview, Receiver, PathsPublish;
        Convert => EventLogsService::convert, Receiver, PathsPublish, needs HistoryImport;
    }
    executions: ExecutionsService {
        Get => ExecutionsService::get, Receiver, ExecutionsRead;
        List => ExecutionsService::list, Receiver, ExecutionsRead;
        Count => ExecutionsService::count, Receiver, ExecutionsRead;
        CountByWeek => ExecutionsService::count_by_week, Receiver, ExecutionsRead;
        Timeline => ExecutionsService::timeline, Receiver, ExecutionsRead;
        Why => ExecutionsService::why, Receiver, ExecutionsRead;
        Watch => ExecutionsService::watch, Receiver, ExecutionsRead;
        Override => ExecutionsService::r#override, Receiver, ExecutionsOverride;
        Migrate => ExecutionsService::migrate, Receiver, ExecutionsOverride, needs Migration;
        Hold => ExecutionsService::hold, Receiver, ExecutionsAct;
        Resume => ExecutionsService::resume, Receiver, ExecutionsAct;
        Stop => ExecutionsService::stop, Receiver, ExecutionsAct;
        RetryAction => ExecutionsService::retry_action, Receiver, ExecutionsAct;
        SkipAction => ExecutionsService::skip_action, Receiver, ExecutionsAct;
        ClearIncident => ExecutionsService::clear_incident, Receiver, ExecutionsAct;
        GetReceipt => ExecutionsService::get_receipt, Receiver, SignalsSend;
    }
    exports: ExportsService {
        Start => ExportsService::start, Receiver, ExecutionsRead, needs Audit, limit SMALL_MESSAGE_BYTES;
        Read => ExportsService::read, Receiver, ExecutionsRead, needs Audit, limit SMALL_MESSAGE_BYTES;
        Download => ExportsService::download, Receiver, ExecutionsRead, needs Audit, limit SMALL_MESSAGE_BYTES;
        GetShardIndex => exports::shard::index, Receiver, NodesOnly, limit SMALL_MESSAGE_BYTES;
        ListShardRows => exports::shard::rows, Receiver, NodesOnly, limit SMALL_MESSAGE_BYTES;
        ListAdoptions => exports::shard::adoptions, Receiver, NodesOnly;
    }
    experiments: ExperimentsService {
        Get => ExperimentsService::get, Receiver, ReportsRead, limit SMALL_MESSAGE_BYTES;
    }
    hooks: HooksService {
        Put => HooksService::put, Receiver, SignalsDefine;
        Preview => HooksService::preview, Receiver, SignalsDefine;
        List => HooksService::list, Receiver, SignalsRead;
        Get => HooksService::get, Receiver, SignalsDefine;
        Renew => HooksService::renewed, CatalogOwner, SignalsDefine, needs Hooks;
        Delete => HooksService::remove, CatalogOwner, SignalsDefine, needs Hooks;
    }
    integrations: IntegrationsService {
        ListPresets => IntegrationsService::list_presets, Receiver, EndpointsRead;
        List => IntegrationsService::list, Receiver, EndpointsRead;
        Put => IntegrationsService::put, CatalogOwner, EndpointsWrite, needs Operations;
        Delete => IntegrationsService::delete, CatalogOwner, EndpointsWrite, needs Operations;
    }
    journeys: JourneysService {
        Validate => JourneysService::validate, Receiver, JourneysDraft;
        Publish => JourneysService::publish, CatalogOwner, JourneysPublish, check JourneysService::can_publish;
        List => JourneysService::list, Receiver, JourneysRead;
        Get => JourneysService::get, Receiver, JourneysRead;
        Activate => JourneysService::activate, CatalogOwner, JourneysPublish;
        Deactivate => JourneysService::deactivate, CatalogOwner, JourneysPublish;
        Delete => JourneysService::delete, CatalogOwner, JourneysPublish, needs JourneyDeletion;
        Report => JourneysService::report, Receiver, ReportsRead;
        PutEndpoint => JourneysService::put_endpoint, CatalogOwner, EndpointsWrite, check journeys::endpoints::definition::check_level;
        ListEndpoints => JourneysService::list_endpoints, Receiver, EndpointsRead;
        DeleteEndpoint => JourneysService::delete_endpoint, CatalogOwner, EndpointsWrite;
        Try => JourneysService::r#try, Receiver, JourneysDraft;
        PlanPublish => JourneysService::plan_publish, CatalogOwner, JourneysDraft;
        PlanMigration => JourneysService::plan_migration, Receiver, ExecutionsRead, needs Migration;
        Replay => JourneysService::replay, Receiver, ExecutionsRead;
        PutDraft => journeys::drafts::put, CatalogOwner, JourneysDraft, check journeys::drafts::check;
        CopyJourney => JourneysService::copy, CatalogOwner, JourneysDraft, needs Workspaces, limit SMALL_MESSAGE_BYTES;
        GetDraft => JourneysService::get_draft, Receiver, JourneysRead;
        ListDrafts => JourneysService::list_drafts, Receiver, JourneysRead;
        DeleteDraft => journeys::drafts::delete, CatalogOwner, JourneysDraft, check journeys::drafts::check;
    }
    linking: LinkingService {
        PutSettings => LinkingService::put_settings, CatalogOwner, WorkspaceWrite, needs Linking;
        GetSettings => LinkingService::get_settings, Receiver, AnyIdentity;
        Link => LinkingService::link, Receiver, ExecutionsAct, needs Linking;
        Merge => LinkingService::merge, Receiver, ExecutionsOverride, needs Linking;
        Unlink => LinkingService::unlink, Receiver, ExecutionsOverride, needs Linking;
        Resolve => LinkingService::resolve, Receiver, ExecutionsRead;
        ListConflicts => linking::scan::conflicts, Receiver, ExecutionsRead;
        Backfill => linking::scan::backfill, Receiver, ExecutionsOverride, needs Linking;
    }
    paths: PathsService {
        Report => PathsService::report, Receiver, PathsRead;
        Reports => PathsService::reports, Receiver, PathsRead;
        Traces => PathsService::traces, Receiver, ExecutionsRead;
        Draft => PathsService::draft, Receiver, PathsDraft;
        PublishDefinition => paths::definitions::publish, CatalogOwner, PathsPublish, needs PathDefinitions;
        ListDefinitions => PathsService::list_definitions, Receiver, PathsRead;
        GetDefinition => PathsService::get_definition, Receiver, PathsRead;
        ChangeDefinition => paths::definitions::change, CatalogOwner, PathsPublish, needs PathDefinitions;
        PutDefinitionDraft => paths::drafts::put, CatalogOwner, PathsDraft, needs PathDefinitions;
        ListDefinitionDrafts => PathsService::list_definition_drafts, Receiver, PathsRead;
    }
    people: PeopleService {
        GetLoginOptions => people::login::options, Receiver, Public, limit SMALL_MESSAGE_BYTES;
        Login => people::login::login, Receiver, Public, limit SMALL_MESSAGE_BYTES;
        BeginLogin => people::providers::begin_login, Receiver, Public, limit SMALL_MESSAGE_BYTES;
        FinishLogin => people::login::finish, Receiver, Public, limit SMALL_MESSAGE_BYTES;
        GetInvitation => people::login::get_invitation, Receiver, Public, limit SMALL_MESSAGE_BYTES;
        AcceptInvitation => people::login::accept_invitation, Receiver, Public, limit SMALL_MESSAGE_BYTES;
        Logout => people::account::logout, Receiver, AnyIdentity, limit SMALL_MESSAGE_BYTES;
        CreateLoginCode => people::account::create_login_code, CatalogOwner, AnyIdentity, needs AccessControl, limit SMALL_MESSAGE_BYTES;
        GetSelf => people::account::get, Receiver, AnyIdentity, limit SMALL_MESSAGE_BYTES;
        UpdateSelf => people::account::update, CatalogOwner, AnyIdentity, needs AccessControl, limit SMALL_MESSAGE_BYTES;
        ChangePassword => people::account::change_password, CatalogOwner, AnyIdentity, needs AccessControl, limit SMALL_MESSAGE_BYTES;
        ListSessions => people::account::list_sessions, Receiver, AnyIdentity, limit SMALL_MESSAGE_BYTES;
        EndSession => people::account::end_session, CatalogOwner, AnyIdentity, needs AccessControl, limit SMALL_MESSAGE_BYTES;
        List => people::members::list, Receiver, MembersRead, limit SMALL_MESSAGE_BYTES;
        Get => people::members::get, Receiver, MembersRead, limit SMALL_MESSAGE_BYTES;
        Invite => people::members::invite, CatalogOwner, MembersWrite, needs AccessControl, limit SMALL_MESSAGE_BYTES;
        Grant => people::members::grant, CatalogOwner, MembersWrite, needs AccessControl, limit SMALL_MESSAGE_BYTES;
        Remove => people::members::remove, CatalogOwner, MembersWrite, needs AccessControl, limit SMALL_MESSAGE_BYTES;
        ResetPassword => people::members::reset_password, CatalogOwner, MembersWrite, needs AccessControl, limit SMALL_MESSAGE_BYTES;
        PutProvider => people::providers::put, CatalogOwner, ClusterAccess, needs AccessControl, limit SMALL_MESSAGE_BYTES;
        ListProviders => people::providers::list, Receiver, ClusterRead, limit SMALL_MESSAGE_BYTES;
        DeleteProvider => people::providers::delete, CatalogOwner, ClusterAccess, needs AccessControl, limit SMALL_MESSAGE_BYTES;
    }
    privacy: PrivacyService {
        Export => crate::privacy::export::export, Receiver, CustomersExport, limit SMALL_MESSAGE_BYTES;
        Erase => crate::privacy::request::erase, CatalogOwner, CustomersErase, needs Erasure, limit SMALL_MESSAGE_BYTES;
        GetErasure => PrivacyService::get, CatalogOwner, CustomersErase, limit SMALL_MESSAGE_BYTES;
        ListErasures => PrivacyService::list, CatalogOwner, CustomersErase, limit SMALL_MESSAGE_BYTES;
        ConfirmErasure => crate::privacy::request::confirm, CatalogOwner, CustomersErase, needs Erasure, limit SMALL_MESSAGE_BYTES;
    }
    setup: SetupService {
        Init => SetupService::init, Receiver, ClusterChange, limit SMALL_MESSAGE_BYTES;
        BeginRestored => SetupService::begin_restored, CatalogOwner, ClusterChange, limit SMALL_MESSAGE_BYTES;
    }
    signalcatalogue: CatalogueService {
        ListTypes => CatalogueService::list_types, Receiver, SignalsRead;
        ListRecent => CatalogueService::list_recent, Receiver, SignalsRead;
    }
    signals: SignalsService {
        Send => SignalsService::send, Receiver, SignalsSend;
        SendBatch => SignalsService::send_batch, Receiver, SignalsSend;
        Stream => SignalsService::stream, Receiver, SignalsSend;
        ListUnmatched => SignalsService::list_unmatched, Receiver, SignalsRead;
        ListTitles => SignalsService::list_titles, Receiver, SignalsRead;
        PutTitles => signals::titles::put, CatalogOwner, SignalsDefine, needs Titles;
    }
    suppressions: SuppressionsService {
        Add => suppressions::entries::add, CatalogOwner, ExecutionsAct, needs Suppressions;
        Import => SuppressionsService::import, Receiver, ExecutionsAct;
        Remove => suppressions::entries::remove, CatalogOwner, ExecutionsAct, needs Suppressions;
        List => SuppressionsService::list, Receiver, ExecutionsRead;
        SetConsent => SuppressionsService::set_consent, Receiver, ExecutionsAct;
    }
    tasks: TasksService {
        List => TasksService::list, Receiver, ExecutionsRead;
        Claim => TasksService::claim, Receiver, ExecutionsAct;
        Complete => TasksService::complete, Receiver, ExecutionsAct;
        Preview => TasksService::preview, Receiver, ExecutionsAct;
    }
    templates: TemplatesService {
        PutContactPolicy => TemplatesService::save_policy, CatalogOwner, WorkspaceWrite, needs ContactPolicies, check TemplatesService::check_policy;
        GetContactPolicy => TemplatesService::get_contact_policy, Receiver, JourneysRead;
        Put => TemplatesService::save, CatalogOwner, JourneysPublish, needs Templates, check TemplatesService::check;
        List => TemplatesService::list, Receiver, JourneysRead;
        Delete => TemplatesService::remove, CatalogOwner, JourneysPublish, needs Templates;
        Preview => TemplatesService::preview, Receiver, JourneysRead;
        SendTest => TemplatesService::send_test, Receiver, JourneysDraft;
        ListInbox => TemplatesService::list_inbox, Receiver, ExecutionsRead;
        GetInboxMessage => TemplatesService::get_inbox_message, Receiver, ExecutionsRead;
    }
    views: ViewsService {
        Put => ViewsService::save, CatalogOwner, ReportsWrite, needs SavedViews;
        List => ViewsService::list, Receiver, ReportsRead;
        Delete => ViewsService::remove, CatalogOwner, ReportsWrite, needs SavedViews;
    }
    workers: WorkersService {
        Work => WorkersService::work, Receiver, ActionsWork;
        Take => WorkersService::take, Receiver, ActionsWork;
        Settle => WorkersService::settle, Receiver, ActionsWork;
    }
    workspaces: WorkspacesService {
        List => WorkspacesService::list, Receiver, AnyIdentity, limit SMALL_MESSAGE_BYTES;
        Get => WorkspacesService::get, Receiver, AnyIdentity, limit SMALL_MESSAGE_BYTES;
        Create => WorkspacesService::create, CatalogOwner, ClusterAccess, needs Workspaces, limit SMALL_MESSAGE_BYTES;
        Update => WorkspacesService::update, CatalogOwner, WorkspaceWrite, needs Workspaces, limit SMALL_MESSAGE_BYTES;
        SetQuotas => WorkspacesService::set_quotas, CatalogOwner, ClusterAccess, needs Workspaces, limit SMALL_MESSAGE_BYTES;
        Delete => WorkspacesService::delete, CatalogOwner, WorkspaceDelete, needs Workspaces, limit SMALL_MESSAGE_BYTES;
        Restore => WorkspacesService::restore, CatalogOwner, WorkspaceDelete, needs Workspaces, limit SMALL_MESSAGE_BYTES;
    }
}

#[cfg(test)]
mod tests {
    use super::{RULES, rpc};

    #[test]
    fn every_rpc_has_a_row() {
        let missing: Vec<_> = rpc::PATHS
            .iter()
            .filter(|path| !RULES.iter().any(|(row, _)| row == *path))
            .collect();
        assert!(missing.is_empty(), "add rows for {missing:?}");
    }
}
