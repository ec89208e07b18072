//! The items that this release added to the SDK's public API. `../0.1.0+7/sdk.rs` pins the rest, and explains the checks.
//! Items marked `#[doc(hidden)]` are not part of the API.
#![allow(dead_code)]

use super::Sendable;
use bytes::Bytes;
use clap::ValueEnum;
use futures::Stream;
use jiff::Timestamp;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use sojourn_client::input::audit::{self, Chain, Header, Verified, Writer};
use sojourn_client::input::write::{Cell, Column, ColumnType, TableFormat, TableWriter};
use sojourn_client::input::{
    self, AddressList, AudienceFile, ColumnHints, Format, Mapping, MappingFile, OpenError,
    ReadSettings, Reader, RowError, TypeNames,
};
use sojourn_client::wire::batch_operation::Operation;
use sojourn_client::wire::{
    self as v1, AudienceColumn, AudienceRow, AuditFilter, AuditRow, SuppressionReason,
};
use sojourn_client::{
    BatchSpec, Builder, CheckResult, Client, Command, EraseOptions, Error, ExecutionRef, Fate,
    History, Identifier, Outcome, Receipt, Signal, TokenLifetime, UpgradeCheck, UpgradeReport, cli,
    credentials,
};
use std::collections::BTreeMap;
use std::fmt::Debug;
use std::io::{self, BufRead};
use std::ops::DerefMut;
use std::path::{Path, PathBuf};
use std::time::Duration;

type FileWriter = TableWriter<std::fs::File>;

functions! { sojourn_client:
    fn feature_level(status: &v1::ClusterStatus) -> u32;
}

functions! { credentials:
    fn path() -> Option<PathBuf>;
    fn find(server: &str) -> Result<Option<String>, Error>;
    fn save(server: &str, token: &str) -> Result<PathBuf, Error>;
    fn remove(server: &str) -> Result<bool, Error>;
}

functions! { input:
    fn is_text_media_type(media: &str) -> bool;
    fn cloud_event_from_json(event: &str) -> Result<v1::Signal, RowError>;
    fn fate_json(fate: Option<&Fate>) -> Value;
    fn receipt_json(receipt: &Receipt) -> Value;
    fn fold(text: &str) -> String;
    fn squash(text: &str) -> String;
}

functions! { audit:
    fn row_json(row: AuditRow) -> Value;
    fn row_name(shard: Option<u32>, number: u64) -> String;
    fn verify(file: impl BufRead, visit: impl FnMut(AuditRow)) -> Result<Verified, String>;
}

functions! { Client:
    fn who_am_i(this: &Client) -> impl Sendable<Result<v1::WhoAmIResponse, Error>>;
    fn cluster_id(this: &Client) -> impl Sendable<Result<String, Error>>;
    fn access_state(this: &Client) -> impl Sendable<Result<v1::AccessReport, Error>>;
    fn enable_access(this: &Client, dry_run: bool, actor: &str) -> impl Sendable<Result<v1::EnableAccessResponse, Error>>;
    fn accounts(this: &Client) -> impl Sendable<Result<Vec<v1::ServiceAccount>, Error>>;
    fn create_account(this: &Client, account: v1::ServiceAccount, actor: &str) -> impl Sendable<Result<v1::PutAccountResponse, Error>>;
    fn put_account(this: &Client, account: v1::ServiceAccount, actor: &str) -> impl Sendable<Result<v1::PutAccountResponse, Error>>;
    fn delete_account(this: &Client, name: &str, actor: &str) -> impl Sendable<Result<v1::DeleteAccountResponse, Error>>;
    fn tokens(this: &Client, account: Option<&str>) -> impl Sendable<Result<Vec<v1::ApiToken>, Error>>;
    fn create_token(this: &Client, account: &str, name: &str, scope: v1::TokenScope, lifetime: TokenLifetime, actor: &str) -> impl Sendable<Result<v1::CreateTokenResponse, Error>>;
    fn rotate_token(this: &Client, id: &str, overlap: Duration, lifetime: TokenLifetime, actor: &str) -> impl Sendable<Result<v1::RotateTokenResponse, Error>>;
    fn revoke_token(this: &Client, id: &str, actor: &str) -> impl Sendable<Result<v1::RevokeTokenResponse, Error>>;
    fn profiles(this: &Client) -> impl Sendable<Result<v1::ListProfilesResponse, Error>>;
    fn put_profile(this: &Client, profile: v1::Profile, actor: &str) -> impl Sendable<Result<v1::Profile, Error>>;
    fn delete_profile(this: &Client, name: &str, actor: &str) -> impl Sendable<Result<bool, Error>>;
    fn cluster_init_secure(this: &Client) -> impl Sendable<Result<v1::InitResponse, Error>>;
    fn alerts(this: &Client, include_resolved: bool) -> impl Sendable<Result<Vec<v1::Alert>, Error>>;
    fn alert_settings(this: &Client) -> impl Sendable<Result<v1::AlertSettingsResponse, Error>>;
    fn put_alert_settings(this: &Client, settings: v1::AlertSettings, actor: &str) -> impl Sendable<Result<v1::AlertSettingsResponse, Error>>;
    fn send_test_alert(this: &Client) -> impl Sendable<Result<Vec<v1::AlertNotification>, Error>>;
    fn read_audience(this: &Client, request: v1::ReadAudienceRequest) -> impl Sendable<Result<v1::ReadAudienceResponse, Error>>;
    fn enrol(this: &Client, request: v1::EnrolRequest) -> impl Sendable<Result<v1::EnrolResponse, Error>>;
    fn audit(this: &Client, request: v1::ListAuditRequest) -> impl Sendable<Result<v1::ListAuditResponse, Error>>;
    fn watch_audit(this: &Client, request: v1::WatchAuditRequest) -> impl Future<Output = Result<impl Stream<Item = Result<v1::WatchAuditResponse, Error>> + Send + use<>, Error>> + Send;
    fn export_audit(this: &Client, request: v1::ExportAuditRequest) -> impl Future<Output = Result<impl Stream<Item = Result<v1::ExportAuditResponse, Error>> + Send + use<>, Error>> + Send;
    fn backup_pause(this: &Client, shard: u32) -> impl Sendable<Result<u64, Error>>;
    fn preview_batch(this: &Client, spec: &BatchSpec) -> impl Sendable<Result<v1::PreviewBatchResponse, Error>>;
    fn start_batch(this: &Client, spec: &BatchSpec, command: &Command) -> impl Sendable<Result<v1::StartBatchResponse, Error>>;
    fn batch(this: &Client, number: u64) -> impl Sendable<Result<v1::Batch, Error>>;
    fn wait_for_batch(this: &Client, number: u64) -> impl Sendable<Result<v1::Batch, Error>>;
    fn follow_batch(this: &Client, number: u64, progress: impl FnMut(&v1::Batch)) -> impl Future<Output = Result<v1::Batch, Error>>;
    fn batches(this: &Client) -> impl Sendable<Result<Vec<v1::Batch>, Error>>;
    fn pause_batch(this: &Client, number: u64, actor: &str) -> impl Sendable<Result<v1::Batch, Error>>;
    fn resume_batch(this: &Client, number: u64, rate: u32, actor: &str) -> impl Sendable<Result<v1::Batch, Error>>;
    fn cancel_batch(this: &Client, number: u64, actor: &str) -> impl Sendable<Result<v1::Batch, Error>>;
    fn batch_results(this: &Client, number: u64, outcome: Option<v1::BatchOutcome>, page_token: &str) -> impl Sendable<Result<v1::ListBatchResultsResponse, Error>>;
    fn signal_types(this: &Client, kind: Option<&str>) -> impl Sendable<Result<v1::ListSignalTypesResponse, Error>>;
    fn recent_signals(this: &Client, request: v1::ListRecentSignalsRequest) -> impl Sendable<Result<v1::ListRecentSignalsResponse, Error>>;
    fn require_private_connection(this: &Client) -> Result<(), Error>;
    fn list_customers(this: &Client, search: &str, page_size: u32, page_token: &str) -> impl Sendable<Result<v1::ListCustomersResponse, Error>>;
    fn set_attributes(this: &Client, customer: &Identifier, attributes: &impl serde::Serialize) -> impl Future<Output = Result<Outcome, Error>>;
    fn put_dashboard(this: &Client, text: &str, expected_revision: Option<u64>, actor: &str) -> impl Sendable<Result<v1::PutDashboardResponse, Error>>;
    fn dashboards(this: &Client) -> impl Sendable<Result<Vec<v1::Dashboard>, Error>>;
    fn delete_dashboard(this: &Client, name: &str, actor: &str) -> impl Sendable<Result<bool, Error>>;
    fn run_dashboard(this: &Client, request: v1::RunDashboardRequest) -> impl Sendable<Result<v1::RunDashboardResponse, Error>>;
    fn send_dashboard(this: &Client, request: v1::SendDashboardRequest) -> impl Sendable<Result<Vec<v1::DashboardDelivery>, Error>>;
    fn schedule_dashboard(this: &Client, name: &str, schedule: Option<v1::DashboardSchedule>, actor: &str) -> impl Sendable<Result<v1::ScheduleDashboardResponse, Error>>;
    fn preview_event_log(this: &Client, request: v1::EventLogRequest) -> impl Sendable<Result<v1::EventLogPreview, Error>>;
    fn migrate(this: &Client, execution: &ExecutionRef, migration: &v1::Migration, command: &Command) -> impl Sendable<Result<v1::CommandResponse, Error>>;
    fn experiments(this: &Client, journey: &str, split: Option<&str>) -> impl Sendable<Result<Vec<v1::Experiment>, Error>>;
    fn publish_share(this: &Client, text: &str, share: u32, actor: &str) -> impl Sendable<Result<v1::PublishResponse, Error>>;
    fn copy_journey(this: &Client, request: v1::CopyJourneyRequest) -> impl Sendable<Result<v1::CopyJourneyResponse, Error>>;
    fn start_export(this: &Client, selection: v1::ExportSelection, after: Option<&str>) -> impl Sendable<Result<v1::StartExportResponse, Error>>;
    fn read_export(this: &Client, cursor: &str, page_size: u32) -> impl Sendable<Result<v1::ReadExportResponse, Error>>;
    fn export_pages(this: &Client, cursor: String) -> impl Stream<Item = Result<v1::ReadExportResponse, Error>> + Send + use<>;
    fn end_history(this: &Client, customer: &Identifier) -> impl Sendable<Result<(), Error>>;
    fn preview_hook(this: &Client, sample: v1::PreviewHookRequest) -> impl Sendable<Result<Vec<v1::PreviewedEvent>, Error>>;
    fn presets(this: &Client) -> impl Sendable<Result<Vec<v1::Preset>, Error>>;
    fn integrations(this: &Client) -> impl Sendable<Result<Vec<v1::Integration>, Error>>;
    fn put_integration(this: &Client, request: v1::PutIntegrationRequest) -> impl Sendable<Result<v1::PutIntegrationResponse, Error>>;
    fn delete_integration(this: &Client, name: &str, actor: &str) -> impl Sendable<Result<bool, Error>>;
    fn put_endpoint_with_warnings(this: &Client, endpoint: v1::Endpoint, actor: &str) -> impl Sendable<Result<v1::PutEndpointResponse, Error>>;
    fn put_identity(this: &Client, settings: v1::IdentitySettings, actor: &str) -> impl Sendable<Result<v1::PutIdentitySettingsResponse, Error>>;
    fn identity(this: &Client) -> impl Sendable<Result<v1::GetIdentitySettingsResponse, Error>>;
    fn link(this: &Client, identifiers: &[Identifier], command: &Command) -> impl Sendable<Result<v1::LinkResponse, Error>>;
    fn merge(this: &Client, from: &Identifier, into: &Identifier, command: &Command) -> impl Sendable<Result<v1::MergeResponse, Error>>;
    fn preview_merge(this: &Client, from: &Identifier, into: &Identifier) -> impl Sendable<Result<v1::MergeResponse, Error>>;
    fn unlink(this: &Client, identifier: &Identifier, command: &Command) -> impl Sendable<Result<v1::UnlinkResponse, Error>>;
    fn resolve(this: &Client, identifiers: &[Identifier]) -> impl Sendable<Result<Vec<Identifier>, Error>>;
    fn conflicts(this: &Client, page_token: &str) -> impl Sendable<Result<v1::ListConflictsResponse, Error>>;
    fn backfill(this: &Client, apply: bool, page_token: &str) -> impl Sendable<Result<v1::BackfillResponse, Error>>;
    fn plan_migration(this: &Client, journey: &str, migration: &v1::Migration, filter: v1::ExecutionFilter) -> impl Sendable<Result<v1::PlanMigrationResponse, Error>>;
    fn path_reports(this: &Client, reports: Vec<v1::PathReportRequest>) -> impl Sendable<Result<Vec<v1::PathReportResult>, Error>>;
    fn login_options(this: &Client) -> impl Sendable<Result<v1::GetLoginOptionsResponse, Error>>;
    fn login(this: &Client, request: v1::LoginRequest) -> impl Sendable<Result<v1::LoginResponse, Error>>;
    fn invitation(this: &Client, code: &str) -> impl Sendable<Result<v1::GetInvitationResponse, Error>>;
    fn accept_invitation(this: &Client, request: v1::AcceptInvitationRequest) -> impl Sendable<Result<v1::LoginResponse, Error>>;
    fn logout(this: &Client) -> impl Sendable<Result<(), Error>>;
    fn current_person(this: &Client) -> impl Sendable<Result<v1::Person, Error>>;
    fn update_personal_settings(this: &Client, settings: v1::PersonalSettings) -> impl Sendable<Result<v1::Person, Error>>;
    fn change_password(this: &Client, current: &str, new: &str) -> impl Sendable<Result<(), Error>>;
    fn sessions(this: &Client) -> impl Sendable<Result<Vec<v1::LoginSession>, Error>>;
    fn end_session(this: &Client, id: Option<&str>) -> impl Sendable<Result<u32, Error>>;
    fn people(this: &Client, workspace: &str) -> impl Sendable<Result<Vec<v1::Person>, Error>>;
    fn person(this: &Client, workspace: &str, person: &str) -> impl Sendable<Result<v1::Person, Error>>;
    fn invite(this: &Client, request: v1::InviteRequest) -> impl Sendable<Result<v1::InviteResponse, Error>>;
    fn grant_person(this: &Client, workspace: &str, person: &str, profile: &str) -> impl Sendable<Result<v1::InviteResponse, Error>>;
    fn remove_person(this: &Client, workspace: &str, person: &str, delete_account: bool) -> impl Sendable<Result<v1::RemovePersonResponse, Error>>;
    fn reset_password(this: &Client, workspace: &str, person: &str, link_only: bool) -> impl Sendable<Result<v1::InviteResponse, Error>>;
    fn put_login_provider(this: &Client, provider: v1::LoginProvider) -> impl Sendable<Result<v1::LoginProvider, Error>>;
    fn login_providers(this: &Client) -> impl Sendable<Result<Vec<v1::LoginProvider>, Error>>;
    fn delete_login_provider(this: &Client, name: &str) -> impl Sendable<Result<bool, Error>>;
    fn export_customer(this: &Client, customer: &Identifier, page_token: &str) -> impl Sendable<Result<v1::ExportCustomerResponse, Error>>;
    fn erase_customer(this: &Client, customer: &Identifier, command: &Command, options: EraseOptions) -> impl Sendable<Result<v1::Erasure, Error>>;
    fn erasure(this: &Client, id: &str, verify: Option<&Identifier>) -> impl Sendable<Result<v1::GetErasureResponse, Error>>;
    fn erasures(this: &Client, page_size: u32, page_token: &str) -> impl Sendable<Result<v1::ListErasuresResponse, Error>>;
    fn confirm_erasure(this: &Client, id: &str, actor: &str, reason: &str, forget_locations: bool) -> impl Sendable<Result<v1::Erasure, Error>>;
    fn add_suppressions(this: &Client, suppressions: Vec<v1::Suppression>, actor: &str) -> impl Sendable<Result<v1::AddSuppressionsResponse, Error>>;
    fn remove_suppression(this: &Client, address: &str, reason: Option<v1::SuppressionReason>, actor: &str) -> impl Sendable<Result<u32, Error>>;
    fn suppressions(this: &Client, request: v1::ListSuppressionsRequest) -> impl Sendable<Result<v1::ListSuppressionsResponse, Error>>;
    fn set_consent(this: &Client, customer: &Identifier, subscribed: bool, actor: &str) -> impl Sendable<Result<Vec<v1::Suppression>, Error>>;
    fn preview_task(this: &Client, id: &str, result: Result<&serde_json::Value, &str>, notes: &str) -> impl Sendable<Result<v1::PreviewTaskResponse, Error>>;
    fn preview_template(this: &Client, preview: v1::PreviewTemplateRequest) -> impl Sendable<Result<v1::PreviewTemplateResponse, Error>>;
    fn send_test_email(this: &Client, preview: v1::PreviewTemplateRequest, to: &str) -> impl Sendable<Result<v1::SendTestEmailResponse, Error>>;
    fn inbox(this: &Client, to: &str, limit: u32) -> impl Sendable<Result<v1::ListInboxResponse, Error>>;
    fn inbox_message(this: &Client, id: &str) -> impl Sendable<Result<v1::InboxMessage, Error>>;
    fn put_contact_policy_with_warnings(this: &Client, text: &str, actor: &str) -> impl Sendable<Result<v1::PutContactPolicyResponse, Error>>;
    fn cluster_check_upgrade(this: &Client) -> impl Sendable<Result<UpgradeReport, Error>>;
    fn cluster_finish_upgrade(this: &Client, actor: &str) -> impl Sendable<Result<v1::FinishUpgradeResponse, Error>>;
    fn count_by_week(this: &Client, request: v1::CountByWeekRequest) -> impl Sendable<Result<v1::CountByWeekResponse, Error>>;
    fn workspaces(this: &Client, include_deleted: bool) -> impl Sendable<Result<Vec<v1::Workspace>, Error>>;
    fn get_workspace(this: &Client, name: &str) -> impl Sendable<Result<v1::GetWorkspaceResponse, Error>>;
    fn create_workspace(this: &Client, name: &str, settings: v1::WorkspaceSettings, actor: &str) -> impl Sendable<Result<v1::Workspace, Error>>;
    fn update_workspace(this: &Client, name: &str, settings: v1::WorkspaceSettings, actor: &str) -> impl Sendable<Result<v1::Workspace, Error>>;
    fn set_quotas(this: &Client, request: v1::SetQuotasRequest) -> impl Sendable<Result<v1::Workspace, Error>>;
    fn delete_workspace(this: &Client, name: &str, erase_now: bool, actor: &str) -> impl Sendable<Result<v1::Workspace, Error>>;
    fn restore_workspace(this: &Client, name: &str, actor: &str) -> impl Sendable<Result<v1::Workspace, Error>>;
}

functions! { Builder:
    fn token(this: Builder, token: impl Into<String>) -> Builder;
    fn token_file(this: Builder, path: impl Into<PathBuf>) -> Builder;
    fn no_token(this: Builder) -> Builder;
    fn ca_file(this: Builder, path: impl Into<PathBuf>) -> Builder;
    fn client_certificate(this: Builder, cert: impl Into<PathBuf>, key: impl Into<PathBuf>) -> Builder;
}

functions! { BatchSpec:
    fn new(operation: Operation, filter: v1::ExecutionFilter) -> BatchSpec;
    fn with_rate(this: BatchSpec, rate: u32) -> BatchSpec;
    fn migration(journey: &str, migration: v1::Migration, filter: v1::ExecutionFilter) -> BatchSpec;
}

functions! { Error:
    fn is_unauthenticated(this: &Error) -> bool;
}

functions! { Signal:
    fn history(this: Signal, place: History) -> Signal;
}

functions! { UpgradeReport:
    fn is_ready(this: &UpgradeReport) -> bool;
    fn can_finish(this: &UpgradeReport) -> bool;
}

functions! { AddressList:
    fn open(path: &Path, column: &str, reason: SuppressionReason) -> Result<AddressList, String>;
    fn from_bytes(bytes: Vec<u8>, column: &str, reason: SuppressionReason) -> Result<AddressList, String>;
}

functions! { AudienceFile:
    fn from_bytes(bytes: Vec<u8>, encoding: &str) -> Result<AudienceFile, String>;
    fn row_count(this: &AudienceFile) -> usize;
    fn propose(this: &AudienceFile, hints: &ColumnHints) -> Vec<AudienceColumn>;
    fn describe(this: &AudienceFile, columns: Vec<AudienceColumn>) -> Result<Vec<AudienceColumn>, String>;
    fn notes(this: &AudienceFile, columns: &[AudienceColumn], hints: &ColumnHints) -> Vec<String>;
    fn each_row(this: &AudienceFile, columns: &[AudienceColumn], zone: &str, take: impl FnMut(AudienceRow)) -> Result<(), String>;
}

functions! { ReadSettings:
    fn parse_toml(text: &str) -> Result<(MappingFile, ReadSettings), String>;
    fn open(this: &ReadSettings, path: &Path) -> Result<Reader, OpenError>;
    fn open_bytes(this: &ReadSettings, name: &str, bytes: Bytes) -> Result<Reader, OpenError>;
    fn format_of(this: &ReadSettings, path: &Path) -> Result<Format, String>;
    fn survey(this: &ReadSettings, files: &[PathBuf]) -> ();
    fn activities(this: &ReadSettings, files: &[PathBuf]) -> Vec<String>;
    fn fingerprint(this: &ReadSettings) -> String;
}

functions! { TypeNames:
    fn of_workspace(titles: impl IntoIterator<Item = (String, String)>, in_use: impl IntoIterator<Item = String>) -> TypeNames;
    fn assign_all(this: &TypeNames, activities: Vec<String>) -> ();
}

functions! { Header:
    fn new(workspace: &str, filter: &AuditFilter, exported_at: i64) -> Header;
    fn filter(this: &Header) -> AuditFilter;
    fn is_unfiltered(this: &Header) -> bool;
}

functions! { Writer:
    fn header(this: &mut Writer, header: Header) -> String;
    fn row(this: &mut Writer, row: AuditRow) -> String;
    fn trailer(this: &mut Writer) -> String;
}

functions! { Column:
    fn new(name: impl Into<String>, kind: ColumnType) -> Column;
}

functions! { TableFormat:
    fn of_path(path: &Path) -> Option<TableFormat>;
}

functions! { FileWriter:
    fn new(format: TableFormat, columns: Vec<Column>, out: std::fs::File) -> io::Result<FileWriter>;
    fn exact(this: FileWriter, exact: bool) -> FileWriter;
    fn write(this: &mut FileWriter, row: &[Cell<'_>]) -> io::Result<()>;
    fn write_page(this: &mut FileWriter, rows: &[v1::ExportRow]) -> io::Result<()>;
    fn finish(this: FileWriter) -> io::Result<Vec<String>>;
}

fields! { BatchSpec { operation: Operation, filter: v1::ExecutionFilter, executions: Vec<String>, rate: u32 } .. }
fields! { EraseOptions { now: bool, allow_unknown: bool } .. }
fields! { UpgradeCheck { name: &'static str, result: CheckResult, detail: String } .. }
fields! { UpgradeReport { level: u32, target_level: u32, nodes_to_upgrade: Vec<u64>, checks: Vec<UpgradeCheck> } .. }
fields! { AddressList { rows: Vec<(u64, v1::Suppression)>, notes: Vec<String> } }
fields! { ColumnHints { keys: Vec<String>, identifiers: Vec<String>, attributes: BTreeMap<String, String>, data: BTreeMap<String, String> } }
fields! { ReadSettings { mapping: Mapping, sheet: Option<String>, stage_columns: Vec<String>, missing: Vec<String>, max_bytes: Option<u64>, type_names: TypeNames, case_attributes: bool } .. }
fields! { Header { exported_at: Timestamp, workspace: String } .. }
fields! { Chain { first: u64, last: u64, hash: String } }
fields! { Verified { header: Header, rows: u64, chains: BTreeMap<Option<u32>, Chain> } }

variants! { History: More, Last }
variants! { CheckResult: Passed, Warning, Failed }

// These enums are `#[non_exhaustive]`, so they may gain variants.
const _: fn(Duration) -> [TokenLifetime; 3] = |duration| {
    use TokenLifetime::*;
    [Default, For(duration), Unlimited]
};
const _: [TableFormat; 4] = {
    use TableFormat::*;
    [Csv, Jsonl, Parquet, Xlsx]
};
const _: [ColumnType; 6] = {
    use ColumnType::*;
    [Text, Integer, Float, Bool, Time, Json]
};
const _: fn(&str, i64, f64, bool) -> [Cell<'_>; 6] = |text, n, x, flag| {
    use Cell::*;
    [Null, Text(text), Integer(n), Float(x), Bool(flag), Time(n)]
};

fn is_released(command: &cli::Command) -> bool {
    use cli::Command::*;
    matches!(
        command,
        Integration(_)
            | Batch(_)
            | Identity(_)
            | Export(_)
            | Alert(_)
            | Inbox(_)
            | Suppression(_)
            | Audit(_)
            | Workspace(_)
            | Login(_)
            | Logout
            | User(_)
            | Provider(_)
            | Dashboard(_)
            | Access(_)
            | Account(_)
            | Token(_)
            | Profile(_)
            | Whoami
    )
}

traits! { TokenLifetime: Clone + Copy + Debug + PartialEq + Eq + Default + Send + Sync }
traits! { BatchSpec: Clone + Debug + PartialEq + Send + Sync }
traits! { History: Clone + Copy + Debug + PartialEq + Eq + Send + Sync }
traits! { EraseOptions: Clone + Copy + Debug + Default + Send + Sync }
traits! { CheckResult: Clone + Copy + Debug + PartialEq + Eq + Send + Sync }
traits! { UpgradeCheck: Clone + Debug + PartialEq + Eq + Send + Sync }
traits! { UpgradeReport: Clone + Debug + PartialEq + Eq + Send + Sync }
traits! { AddressList: Debug + Default + Send + Sync }
traits! { AudienceFile: Send + Sync }
traits! { ColumnHints: Clone + Debug + Default + Send + Sync }
traits! { TypeNames: Clone + Debug + Default + Send + Sync }
traits! { ReadSettings: Clone + Debug + Default + From<Mapping> + DerefMut<Target = Mapping> + Send + Sync }
traits! { Header: Clone + Debug + Serialize + DeserializeOwned + Send + Sync }
traits! { Writer: Default + Send + Sync }
traits! { Chain: Clone + Debug + Send + Sync }
traits! { Verified: Clone + Debug + Send + Sync }
traits! { TableFormat: Clone + Copy + Debug + PartialEq + Eq + ValueEnum + Send + Sync }
traits! { ColumnType: Clone + Copy + Debug + PartialEq + Eq + Send + Sync }
traits! { Column: Clone + Debug + for<'a> From<&'a v1::ExportColumn> + Send + Sync }
traits! { Cell<'static>: Clone + Copy + Debug + PartialEq + From<&'static v1::Value> + Send + Sync }
traits! { FileWriter: Send }
