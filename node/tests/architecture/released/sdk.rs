//! The Rust SDK's public API in the last release. Nothing here runs: the file stops compiling when a
//! path, signature, trait, field or variant changes. A new field or variant counts as a change,
//! because it breaks struct literals and exhaustive matches. Items marked `#[doc(hidden)]` are not
//! part of the API. To break an item deliberately, see `breaks.txt`.
#![allow(dead_code, deprecated)]

use super::Sendable;
use bytes::Bytes;
use clap::{Args, Parser, Subcommand, ValueEnum};
use futures::Stream;
use jiff::Timestamp;
use jiff::tz::TimeZone;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use sojourn_client::cli::table::{Align, Table};
use sojourn_client::cli::{self, Captured, Exit, GlobalOpts, Output, Standalone};
use sojourn_client::input::audit::{self, Chain, Header, Verified, Writer};
use sojourn_client::input::write::{Cell, Column, ColumnType, TableFormat, TableWriter};
use sojourn_client::input::{
    self, AddressList, AudienceFile, ColumnHints, DateOrder, Format, Mapping, MappingFile,
    OpenError, ReadSettings, Reader, Row, RowError, TypeNames,
};
use sojourn_client::wire::batch_operation::Operation;
use sojourn_client::wire::{
    self as v1, AudienceColumn, AudienceRow, AuditFilter, AuditRow, DefinitionChange,
    SuppressionReason,
};
use sojourn_client::{
    BatchSpec, Builder, CheckResult, Client, ClusterChange, Code, Command, Control, DEADLINE,
    DEADLINE_MAX, Deactivation, EraseOptions, Error, ExecutionRef, FATES, Fate, Filter, History,
    Identifier, Message, Outcome, Part, Paths, Pending, Position, Read, Receipt, SecretScope,
    SendingScope, Signal, TokenLifetime, UnmatchedFilter, UpgradeCheck, UpgradeReport, Violation,
    Watched, Wish, Worker, credentials,
};
use std::collections::BTreeMap;
use std::fmt::{Debug, Display};
use std::hash::Hash;
use std::io::{self, BufRead};
use std::ops::DerefMut;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::str::FromStr;
use std::time::Duration;

type FileWriter = TableWriter<std::fs::File>;

functions! { audit:
    fn row_json(row: AuditRow) -> Value;
    fn row_name(shard: Option<u32>, number: u64) -> String;
    fn verify(file: impl BufRead, visit: impl FnMut(AuditRow)) -> Result<Verified, String>;
}

functions! { cli:
    fn receipt_json(receipt: v1::Receipt) -> Value;
    fn run(command: cli::Command, global: &GlobalOpts, root: clap::Command, output: &mut Output) -> impl Future<Output = Exit>;
}

functions! { credentials:
    fn find(server: &str) -> Result<Option<String>, Error>;
    fn path() -> Option<PathBuf>;
    fn remove(server: &str) -> Result<bool, Error>;
    fn save(server: &str, token: &str) -> Result<PathBuf, Error>;
}

functions! { input:
    fn cloud_event(event: Value) -> Result<v1::Signal, RowError>;
    fn cloud_event_from_json(event: &str) -> Result<v1::Signal, RowError>;
    fn fate_json(fate: Option<&Fate>) -> Value;
    fn fold(text: &str) -> String;
    fn hook_signal(hook: &v1::Hook, body: &[u8], id: &str) -> Result<v1::Signal, RowError>;
    fn is_text_media_type(media: &str) -> bool;
    fn read_text(path: &Path) -> std::io::Result<String>;
    fn receipt_json(receipt: &Receipt) -> Value;
    fn squash(text: &str) -> String;
}

functions! { sojourn_client:
    fn feature_level(status: &v1::ClusterStatus) -> u32;
}

functions! { AddressList:
    fn from_bytes(bytes: Vec<u8>, column: &str, reason: SuppressionReason) -> Result<AddressList, String>;
    fn open(path: &Path, column: &str, reason: SuppressionReason) -> Result<AddressList, String>;
}

functions! { AudienceFile:
    fn describe(this: &AudienceFile, columns: Vec<AudienceColumn>) -> Result<Vec<AudienceColumn>, String>;
    fn each_row(this: &AudienceFile, columns: &[AudienceColumn], zone: &str, take: impl FnMut(AudienceRow)) -> Result<(), String>;
    fn from_bytes(bytes: Vec<u8>, encoding: &str) -> Result<AudienceFile, String>;
    fn notes(this: &AudienceFile, columns: &[AudienceColumn], hints: &ColumnHints) -> Vec<String>;
    fn propose(this: &AudienceFile, hints: &ColumnHints) -> Vec<AudienceColumn>;
    fn row_count(this: &AudienceFile) -> usize;
}

functions! { BatchSpec:
    fn migration(journey: &str, migration: v1::Migration, filter: v1::ExecutionFilter) -> BatchSpec;
    fn new(operation: Operation, filter: v1::ExecutionFilter) -> BatchSpec;
    fn with_rate(this: BatchSpec, rate: u32) -> BatchSpec;
}

functions! { Builder:
    fn ca_file(this: Builder, path: impl Into<PathBuf>) -> Builder;
    fn client_certificate(this: Builder, cert: impl Into<PathBuf>, key: impl Into<PathBuf>) -> Builder;
    fn connect(this: Builder) -> impl Sendable<Result<Client, Error>>;
    fn connect_lazy(this: Builder) -> Result<Client, Error>;
    fn deadline(this: Builder, deadline: Duration) -> Builder;
    fn no_token(this: Builder) -> Builder;
    fn token(this: Builder, token: impl Into<String>) -> Builder;
    fn token_file(this: Builder, path: impl Into<PathBuf>) -> Builder;
    fn workspace(this: Builder, workspace: impl Into<String>) -> Builder;
}

functions! { Captured:
    fn data(this: &Captured) -> String;
    fn talk(this: &Captured) -> String;
}

functions! { Client:
    fn accept_invitation(this: &Client, request: v1::AcceptInvitationRequest) -> impl Sendable<Result<v1::LoginResponse, Error>>;
    fn access_state(this: &Client) -> impl Sendable<Result<v1::AccessReport, Error>>;
    fn account_members(this: &Client, account: &Identifier, roles: &[String]) -> impl Sendable<Result<v1::ListAccountMembersResponse, Error>>;
    fn accounts(this: &Client) -> impl Sendable<Result<Vec<v1::ServiceAccount>, Error>>;
    fn activate(this: &Client, name: &str, actor: &str) -> impl Sendable<Result<v1::JourneyInfo, Error>>;
    fn activate_with_stale_entries(this: &Client, name: &str, actor: &str) -> impl Sendable<Result<v1::ActivateResponse, Error>>;
    fn add_opt_outs(this: &Client, suppressions: Vec<v1::Suppression>, actor: &str) -> impl Sendable<Result<v1::AddOptOutsResponse, Error>>;
    fn add_suppressions(this: &Client, suppressions: Vec<v1::Suppression>, actor: &str) -> impl Sendable<Result<v1::AddSuppressionsResponse, Error>>;
    fn alert_settings(this: &Client) -> impl Sendable<Result<v1::AlertSettingsResponse, Error>>;
    fn alerts(this: &Client, include_resolved: bool) -> impl Sendable<Result<Vec<v1::Alert>, Error>>;
    fn answer_workspace_invitation(this: &Client, workspace: &str, accept: bool) -> impl Sendable<Result<v1::Person, Error>>;
    fn applied(this: &Client) -> impl Sendable<Result<v1::ListAppliedResponse, Error>>;
    fn audience(this: &Client, name: &str) -> impl Sendable<Result<v1::GetAudienceResponse, Error>>;
    fn audience_members(this: &Client, request: v1::ListAudienceMembersRequest) -> impl Sendable<Result<v1::ListAudienceMembersResponse, Error>>;
    fn audiences(this: &Client) -> impl Sendable<Result<v1::ListAudiencesResponse, Error>>;
    fn audit(this: &Client, request: v1::ListAuditRequest) -> impl Sendable<Result<v1::ListAuditResponse, Error>>;
    fn backfill(this: &Client, apply: bool, page_token: &str) -> impl Sendable<Result<v1::BackfillResponse, Error>>;
    fn backup_finish(this: &Client, request: v1::FinishBackupRequest) -> impl Sendable<Result<(), Error>>;
    fn backup_mark(this: &Client, request: v1::MarkBackupRequest) -> impl Sendable<Result<v1::MarkBackupResponse, Error>>;
    fn backup_pause(this: &Client, shard: u32) -> impl Sendable<Result<u64, Error>>;
    fn backup_prepare(this: &Client, shard: u32) -> impl Sendable<Result<(), Error>>;
    fn backup_read(this: &Client, request: v1::ReadBackupRequest) -> impl Sendable<Result<v1::ReadBackupResponse, Error>>;
    fn batch(this: &Client, number: u64) -> impl Sendable<Result<v1::Batch, Error>>;
    fn batch_results(this: &Client, number: u64, outcome: Option<v1::BatchOutcome>, page_token: &str) -> impl Sendable<Result<v1::ListBatchResultsResponse, Error>>;
    fn batches(this: &Client) -> impl Sendable<Result<Vec<v1::Batch>, Error>>;
    fn begin_login_test(this: &Client, provider: &str) -> impl Sendable<Result<v1::BeginLoginTestResponse, Error>>;
    fn broadcast(this: &Client, name: &str) -> impl Sendable<Result<v1::Broadcast, Error>>;
    fn broadcast_draft(this: &Client, name: &str) -> impl Sendable<Result<Option<v1::BroadcastDraft>, Error>>;
    fn broadcast_drafts(this: &Client) -> impl Sendable<Result<Vec<v1::BroadcastDraft>, Error>>;
    fn broadcast_emails(this: &Client, name: &str) -> impl Sendable<Result<Vec<v1::BroadcastEmailCopy>, Error>>;
    fn broadcasts(this: &Client) -> impl Sendable<Result<Vec<v1::Broadcast>, Error>>;
    fn builder(server: impl Into<String>) -> Builder;
    fn cancel_batch(this: &Client, number: u64, actor: &str) -> impl Sendable<Result<v1::Batch, Error>>;
    fn cancel_broadcast(this: &Client, name: &str, actor: &str) -> impl Sendable<Result<v1::Broadcast, Error>>;
    fn change_password(this: &Client, current: &str, new: &str) -> impl Sendable<Result<(), Error>>;
    fn change_path_definition(this: &Client, name: &str, change: DefinitionChange, actor: &str) -> impl Sendable<Result<v1::ChangeDefinitionResponse, Error>>;
    fn change_tags(this: &Client, request: v1::ChangeTagsRequest) -> impl Sendable<Result<v1::ChangeTagsResponse, Error>>;
    fn choose_purchases(this: &Client, source: &str, actor: &str) -> impl Sendable<Result<v1::PutMeaningsResponse, Error>>;
    fn claim_task(this: &Client, id: &str, to: &str, command: &Command) -> impl Sendable<Result<v1::CommandResponse, Error>>;
    fn clear_incident(this: &Client, execution: &ExecutionRef, command: &Command) -> impl Sendable<Result<v1::CommandResponse, Error>>;
    fn cluster_accept_restored(this: &Client, definitions: Vec<v1::ChangedDefinition>, actor: &str) -> impl Sendable<Result<Vec<v1::ChangedDefinition>, Error>>;
    fn cluster_apply(this: &Client, wishes: &[ClusterChange], expected_layout: Option<u64>, actor: &str, reason: &str) -> impl Sendable<Result<Option<v1::Change>, Error>>;
    fn cluster_begin_restored(this: &Client, actor: &str) -> impl Sendable<Result<v1::BeginRestoredResponse, Error>>;
    fn cluster_begin_restored_with_review(this: &Client, actor: &str) -> impl Sendable<Result<v1::BeginRestoredResponse, Error>>;
    fn cluster_check_upgrade(this: &Client) -> impl Sendable<Result<UpgradeReport, Error>>;
    fn cluster_control(this: &Client, change: &str, control: Control, actor: &str, reason: &str) -> impl Sendable<Result<v1::Change, Error>>;
    fn cluster_finish_upgrade(this: &Client, actor: &str) -> impl Sendable<Result<v1::FinishUpgradeResponse, Error>>;
    fn cluster_hold(this: &Client, actor: &str) -> impl Sendable<Result<(), Error>>;
    fn cluster_id(this: &Client) -> impl Sendable<Result<String, Error>>;
    fn cluster_init(this: &Client) -> impl Sendable<Result<v1::InitResponse, Error>>;
    fn cluster_init_secure(this: &Client) -> impl Sendable<Result<v1::InitResponse, Error>>;
    fn cluster_plan(this: &Client, wishes: &[ClusterChange]) -> impl Sendable<Result<v1::PlanResponse, Error>>;
    fn cluster_release(this: &Client, actor: &str) -> impl Sendable<Result<bool, Error>>;
    fn cluster_release_with_stale_entries(this: &Client, actor: &str) -> impl Sendable<Result<bool, Error>>;
    fn cluster_repair_time(this: &Client) -> impl Sendable<Result<v1::RepairTimeResponse, Error>>;
    fn cluster_status(this: &Client) -> impl Sendable<Result<v1::ClusterStatus, Error>>;
    fn cluster_transfer(this: &Client, shard: u32, to: u64, actor: &str) -> impl Sendable<Result<v1::TransferResponse, Error>>;
    fn cluster_verify(this: &Client, shards: &[u32]) -> impl Sendable<Result<v1::VerifyResponse, Error>>;
    fn column_hints(this: &Client) -> impl Sendable<Result<v1::GetColumnHintsResponse, Error>>;
    fn complete_task(this: &Client, id: &str, result: Result<&serde_json::Value, &str>, command: &Command) -> impl Sendable<Result<v1::CommandResponse, Error>>;
    fn confirm_erasure(this: &Client, id: &str, actor: &str, reason: &str, forget_locations: bool) -> impl Sendable<Result<v1::Erasure, Error>>;
    fn conflicts(this: &Client, page_token: &str) -> impl Sendable<Result<v1::ListConflictsResponse, Error>>;
    fn connect(server: impl Into<String>) -> impl Future<Output = Result<Client, Error>>;
    fn consent_counts(this: &Client, request: v1::GetConsentCountsRequest) -> impl Sendable<Result<v1::GetConsentCountsResponse, Error>>;
    fn contact_policy(this: &Client) -> impl Sendable<Result<Option<v1::ContactPolicy>, Error>>;
    fn conversions(this: &Client, request: v1::ListConversionsRequest) -> impl Sendable<Result<v1::ListConversionsResponse, Error>>;
    fn copy_journey(this: &Client, request: v1::CopyJourneyRequest) -> impl Sendable<Result<v1::CopyJourneyResponse, Error>>;
    fn count(this: &Client, filter: v1::ExecutionFilter, by_stage: bool) -> impl Sendable<Result<v1::CountExecutionsResponse, Error>>;
    fn count_by_week(this: &Client, request: v1::CountByWeekRequest) -> impl Sendable<Result<v1::CountByWeekResponse, Error>>;
    fn create_account(this: &Client, account: v1::ServiceAccount, actor: &str) -> impl Sendable<Result<v1::PutAccountResponse, Error>>;
    fn create_ready_journey(this: &Client, name: &str, answers: BTreeMap<String, String>, journey: &str, actor: &str) -> impl Sendable<Result<v1::CreateReadyJourneyResponse, Error>>;
    fn create_secrets_key(this: &Client, actor: &str) -> impl Sendable<Result<String, Error>>;
    fn create_token(this: &Client, account: &str, name: &str, scope: v1::TokenScope, lifetime: TokenLifetime, actor: &str) -> impl Sendable<Result<v1::CreateTokenResponse, Error>>;
    fn create_workspace(this: &Client, name: &str, settings: v1::WorkspaceSettings, actor: &str) -> impl Sendable<Result<v1::Workspace, Error>>;
    fn current_person(this: &Client) -> impl Sendable<Result<v1::Person, Error>>;
    fn customer(this: &Client, customer: &Identifier, read: Read) -> impl Sendable<Result<v1::GetCustomerResponse, Error>>;
    fn customer_accounts(this: &Client, customer: &Identifier) -> impl Sendable<Result<v1::ListCustomerAccountsResponse, Error>>;
    fn customer_page(this: &Client, request: v1::ListCustomersRequest) -> impl Sendable<Result<v1::ListCustomersResponse, Error>>;
    fn customer_rows(this: &Client, audience: &str, page_token: String) -> impl Sendable<Result<v1::ListCustomerRowsResponse, Error>>;
    fn daily_counts(this: &Client, request: v1::GetDailyCountsRequest) -> impl Sendable<Result<v1::GetDailyCountsResponse, Error>>;
    fn dashboards(this: &Client) -> impl Sendable<Result<Vec<v1::Dashboard>, Error>>;
    fn deactivate(this: &Client, name: &str, mode: Deactivation, actor: &str) -> impl Sendable<Result<v1::JourneyInfo, Error>>;
    fn delete_account(this: &Client, name: &str, actor: &str) -> impl Sendable<Result<v1::DeleteAccountResponse, Error>>;
    fn delete_audience(this: &Client, name: &str, actor: &str) -> impl Sendable<Result<bool, Error>>;
    fn delete_broadcast_draft(this: &Client, name: &str, actor: &str) -> impl Sendable<Result<bool, Error>>;
    fn delete_dashboard(this: &Client, name: &str, actor: &str) -> impl Sendable<Result<bool, Error>>;
    fn delete_draft(this: &Client, journey: &str, expected_revision: Option<u64>, actor: &str) -> impl Sendable<Result<v1::DeleteDraftResponse, Error>>;
    fn delete_email_setup(this: &Client, actor: &str) -> impl Sendable<Result<v1::EmailSetupStatus, Error>>;
    fn delete_endpoint(this: &Client, name: &str, actor: &str) -> impl Sendable<Result<(), Error>>;
    fn delete_event_stream(this: &Client, name: &str, actor: &str) -> impl Sendable<Result<bool, Error>>;
    fn delete_hook(this: &Client, name: &str, actor: &str) -> impl Sendable<Result<bool, Error>>;
    fn delete_integration(this: &Client, name: &str, actor: &str) -> impl Sendable<Result<bool, Error>>;
    fn delete_journey(this: &Client, name: &str, version: Option<u32>, actor: &str) -> impl Sendable<Result<(), Error>>;
    fn delete_login_provider(this: &Client, name: &str) -> impl Sendable<Result<bool, Error>>;
    fn delete_named_relay(this: &Client, name: &str, actor: &str) -> impl Sendable<Result<v1::EmailSetupStatus, Error>>;
    fn delete_picture(this: &Client, name: &str, actor: &str) -> impl Sendable<Result<bool, Error>>;
    fn delete_profile(this: &Client, name: &str, actor: &str) -> impl Sendable<Result<bool, Error>>;
    fn delete_template(this: &Client, name: &str, actor: &str) -> impl Sendable<Result<bool, Error>>;
    fn delete_view(this: &Client, name: &str, actor: &str) -> impl Sendable<Result<bool, Error>>;
    fn delete_workspace(this: &Client, name: &str, erase_now: bool, actor: &str) -> impl Sendable<Result<v1::Workspace, Error>>;
    fn disable_one_time_codes(this: &Client, password: &str, code: &str) -> impl Sendable<Result<(), Error>>;
    fn disable_person(this: &Client, workspace: &str, person: &str, revoke_tokens: bool) -> impl Sendable<Result<v1::DisablePersonResponse, Error>>;
    fn discard_hook_events(this: &Client, name: &str, actor: &str) -> impl Sendable<Result<u64, Error>>;
    fn discard_messages(this: &Client, pause: &v1::SendingPause, journey: Option<&str>, actor: &str) -> impl Sendable<Result<v1::SendingStatus, Error>>;
    fn download_settings(this: &Client) -> impl Sendable<Result<v1::DownloadSettings, Error>>;
    fn draft(this: &Client, journey: &str) -> impl Sendable<Result<Option<v1::Draft>, Error>>;
    fn draft_from_paths(this: &Client, journey: &str, config: &str, top: u32) -> impl Sendable<Result<v1::PathDraftResponse, Error>>;
    fn drafts(this: &Client) -> impl Sendable<Result<Vec<v1::Draft>, Error>>;
    fn edit_broadcast(this: &Client, name: &str, email: &str, actor: &str) -> impl Sendable<Result<v1::Broadcast, Error>>;
    fn email_setup(this: &Client) -> impl Sendable<Result<v1::EmailSetupStatus, Error>>;
    fn enable_access(this: &Client, dry_run: bool, actor: &str) -> impl Sendable<Result<v1::EnableAccessResponse, Error>>;
    fn enable_one_time_codes(this: &Client, request: v1::EnableOneTimeCodesRequest) -> impl Sendable<Result<Vec<String>, Error>>;
    fn enable_person(this: &Client, workspace: &str, person: &str) -> impl Sendable<Result<v1::Person, Error>>;
    fn end_history(this: &Client, customer: &Identifier) -> impl Sendable<Result<(), Error>>;
    fn end_session(this: &Client, id: Option<&str>) -> impl Sendable<Result<u32, Error>>;
    fn end_sessions_of(this: &Client, workspace: &str, person: &str, id: Option<&str>) -> impl Sendable<Result<v1::EndPersonSessionsResponse, Error>>;
    fn endpoint_states(this: &Client) -> impl Sendable<Result<v1::ListEndpointsResponse, Error>>;
    fn endpoints(this: &Client) -> impl Sendable<Result<Vec<v1::Endpoint>, Error>>;
    fn enqueue(this: &Client, signal: Signal) -> impl Sendable<Result<Pending, Error>>;
    fn enrol(this: &Client, request: v1::EnrolRequest) -> impl Sendable<Result<v1::EnrolResponse, Error>>;
    fn enrol_audience(this: &Client, request: v1::EnrolAudienceRequest) -> impl Sendable<Result<v1::EnrolAudienceResponse, Error>>;
    fn erase_customer(this: &Client, customer: &Identifier, command: &Command, options: EraseOptions) -> impl Sendable<Result<v1::Erasure, Error>>;
    fn erase_records(this: &Client, customer: &Identifier, search_token: &str, command: &Command, options: EraseOptions) -> impl Sendable<Result<v1::Erasure, Error>>;
    fn erase_row(this: &Client, request: v1::EraseRowRequest) -> impl Sendable<Result<v1::EraseRowResponse, Error>>;
    fn erasure(this: &Client, id: &str, verify: Option<&Identifier>) -> impl Sendable<Result<v1::GetErasureResponse, Error>>;
    fn erasures(this: &Client, page_size: u32, page_token: &str) -> impl Sendable<Result<v1::ListErasuresResponse, Error>>;
    fn event_streams(this: &Client) -> impl Sendable<Result<Vec<v1::EventStreamInfo>, Error>>;
    fn experiments(this: &Client, journey: &str, split: Option<&str>) -> impl Sendable<Result<Vec<v1::Experiment>, Error>>;
    fn export_audit(this: &Client, request: v1::ExportAuditRequest) -> impl Future<Output = Result<impl Stream<Item = Result<v1::ExportAuditResponse, Error>> + Send + use<>, Error>> + Send;
    fn export_customer(this: &Client, customer: &Identifier, page_token: &str) -> impl Sendable<Result<v1::ExportCustomerResponse, Error>>;
    fn export_pages(this: &Client, cursor: String) -> impl Stream<Item = Result<v1::ReadExportResponse, Error>> + Send + use<>;
    fn export_records(this: &Client, customer: &Identifier, scope: v1::RecordScope, page_token: &str) -> impl Sendable<Result<v1::ExportCustomerResponse, Error>>;
    fn find_customers(this: &Client, prefix: &str, limit: u32) -> impl Sendable<Result<v1::FindCustomersResponse, Error>>;
    fn find_records(this: &Client, customer: &Identifier, scope: v1::RecordScope) -> impl Sendable<Result<v1::ListRecordsResponse, Error>>;
    fn finish_login_test(this: &Client, provider: &str, secret: &str, redirected_url: &str) -> impl Sendable<Result<v1::LoginTest, Error>>;
    fn follow_batch(this: &Client, number: u64, progress: impl FnMut(&v1::Batch)) -> impl Future<Output = Result<v1::Batch, Error>>;
    fn follow_broadcast(this: &Client, name: &str, progress: impl FnMut(&v1::Broadcast)) -> impl Future<Output = Result<v1::Broadcast, Error>>;
    fn generate_authenticator_key(this: &Client, email: &str) -> impl Sendable<Result<v1::AuthenticatorKey, Error>>;
    fn generate_journey(this: &Client, request: v1::PathDraftRequest) -> impl Sendable<Result<v1::PathDraftResponse, Error>>;
    fn get(this: &Client, execution: &ExecutionRef, read: Read) -> impl Sendable<Result<v1::GetExecutionResponse, Error>>;
    fn get_workspace(this: &Client, name: &str) -> impl Sendable<Result<v1::GetWorkspaceResponse, Error>>;
    fn goal(this: &Client, journey: &str, version: Option<u32>) -> impl Sendable<Result<v1::GetGoalResponse, Error>>;
    fn goal_results(this: &Client, periods: Vec<v1::GoalSpan>) -> impl Sendable<Result<v1::ListGoalResultsResponse, Error>>;
    fn grant_person(this: &Client, workspace: &str, person: &str, profile: &str) -> impl Sendable<Result<v1::InviteResponse, Error>>;
    fn history_retention(this: &Client) -> impl Sendable<Result<v1::RetentionPolicy, Error>>;
    fn hold(this: &Client, execution: &ExecutionRef, command: &Command) -> impl Sendable<Result<v1::CommandResponse, Error>>;
    fn hook(this: &Client, name: &str) -> impl Sendable<Result<v1::GetHookResponse, Error>>;
    fn hook_events(this: &Client, name: &str) -> impl Sendable<Result<v1::GetHookEventsResponse, Error>>;
    fn hook_with_people(this: &Client, name: &str) -> impl Sendable<Result<v1::GetHookResponse, Error>>;
    fn hooks(this: &Client) -> impl Sendable<Result<Vec<v1::Hook>, Error>>;
    fn hooks_with_activity(this: &Client) -> impl Sendable<Result<v1::ListHooksResponse, Error>>;
    fn identity(this: &Client) -> impl Sendable<Result<v1::GetIdentitySettingsResponse, Error>>;
    fn import_customers(this: &Client, customers: Vec<v1::ImportedCustomer>, dry_run: bool) -> impl Sendable<Result<Vec<v1::ImportResult>, Error>>;
    fn inbox(this: &Client, to: &str, limit: u32) -> impl Sendable<Result<v1::ListInboxResponse, Error>>;
    fn inbox_message(this: &Client, id: &str) -> impl Sendable<Result<v1::InboxMessage, Error>>;
    fn integration_checklist(this: &Client, name: &str, person_keys: &[String]) -> impl Sendable<Result<v1::Checklist, Error>>;
    fn integrations(this: &Client) -> impl Sendable<Result<Vec<v1::Integration>, Error>>;
    fn invitation(this: &Client, code: &str) -> impl Sendable<Result<v1::GetInvitationResponse, Error>>;
    fn invite(this: &Client, request: v1::InviteRequest) -> impl Sendable<Result<v1::InviteResponse, Error>>;
    fn joined_accounts(this: &Client, page_token: &str) -> impl Sendable<Result<v1::ListJoinedAccountsResponse, Error>>;
    fn journey(this: &Client, name: &str, version: Option<u32>) -> impl Sendable<Result<v1::GetJourneyResponse, Error>>;
    fn journeys(this: &Client) -> impl Sendable<Result<Vec<v1::JourneyInfo>, Error>>;
    fn link(this: &Client, identifiers: &[Identifier], command: &Command) -> impl Sendable<Result<v1::LinkResponse, Error>>;
    fn list(this: &Client, filter: Filter) -> impl Stream<Item = Result<v1::Execution, Error>> + Send + use<>;
    fn list_by(this: &Client, request: v1::ListExecutionsRequest) -> impl Stream<Item = Result<v1::Execution, Error>> + Send + use<>;
    fn list_customers(this: &Client, search: &str, page_size: u32, page_token: &str) -> impl Sendable<Result<v1::ListCustomersResponse, Error>>;
    fn list_page(this: &Client, filter: &Filter, token: &str) -> impl Sendable<Result<v1::ListExecutionsResponse, Error>>;
    fn login(this: &Client, request: v1::LoginRequest) -> impl Sendable<Result<v1::LoginResponse, Error>>;
    fn login_options(this: &Client) -> impl Sendable<Result<v1::GetLoginOptionsResponse, Error>>;
    fn login_policy(this: &Client) -> impl Sendable<Result<v1::LoginPolicy, Error>>;
    fn login_providers(this: &Client) -> impl Sendable<Result<Vec<v1::LoginProvider>, Error>>;
    fn logout(this: &Client) -> impl Sendable<Result<(), Error>>;
    fn meanings(this: &Client) -> impl Sendable<Result<v1::ListMeaningsResponse, Error>>;
    fn merge(this: &Client, from: &Identifier, into: &Identifier, command: &Command) -> impl Sendable<Result<v1::MergeResponse, Error>>;
    fn message(this: &Client, message_id: &str) -> impl Sendable<Result<v1::MessageRecord, Error>>;
    fn message_templates(this: &Client) -> impl Sendable<Result<Vec<v1::MessageTemplateCounts>, Error>>;
    fn messages(this: &Client, request: v1::ListMessagesRequest) -> impl Sendable<Result<v1::ListMessagesResponse, Error>>;
    fn migrate(this: &Client, execution: &ExecutionRef, migration: &v1::Migration, command: &Command) -> impl Sendable<Result<v1::CommandResponse, Error>>;
    fn nothing_at_all_page(this: &Client, filter: &UnmatchedFilter, token: &str) -> impl Sendable<Result<v1::ListUnmatchedResponse, Error>>;
    fn offboard_person(this: &Client, request: v1::RemovePersonRequest) -> impl Sendable<Result<v1::RemovePersonResponse, Error>>;
    fn one_time_codes(this: &Client) -> impl Sendable<Result<v1::OneTimeCodes, Error>>;
    fn override_(this: &Client, execution: &ExecutionRef, to: &str, run_actions: bool, command: &Command) -> impl Sendable<Result<v1::CommandResponse, Error>>;
    fn path_definition(this: &Client, name: &str) -> impl Sendable<Result<v1::PathDefinition, Error>>;
    fn path_definitions(this: &Client) -> impl Sendable<Result<Vec<v1::PathDefinition>, Error>>;
    fn path_report(this: &Client, report: &str, config: &str, paths: Paths<'_>) -> impl Sendable<Result<v1::PathReportResponse, Error>>;
    fn path_report_with_messages(this: &Client, report: &str, config: &str, paths: Paths<'_>, audience: Option<&str>) -> impl Sendable<Result<v1::PathReportResponse, Error>>;
    fn path_report_within(this: &Client, report: &str, config: &str, paths: Paths<'_>, audience: Option<&str>) -> impl Sendable<Result<v1::PathReportResponse, Error>>;
    fn path_reports(this: &Client, reports: Vec<v1::PathReportRequest>) -> impl Sendable<Result<Vec<v1::PathReportResult>, Error>>;
    fn paths_draft(this: &Client, name: &str) -> impl Sendable<Result<Option<v1::DefinitionDraft>, Error>>;
    fn paths_drafts(this: &Client) -> impl Sendable<Result<Vec<v1::DefinitionDraft>, Error>>;
    fn pause_batch(this: &Client, number: u64, actor: &str) -> impl Sendable<Result<v1::Batch, Error>>;
    fn pause_broadcast(this: &Client, name: &str, actor: &str) -> impl Sendable<Result<v1::Broadcast, Error>>;
    fn pause_event_stream(this: &Client, name: &str, actor: &str) -> impl Sendable<Result<v1::EventStreamResponse, Error>>;
    fn pause_journey(this: &Client, name: &str, actor: &str) -> impl Sendable<Result<v1::JourneyInfo, Error>>;
    fn pause_sending(this: &Client, scope: SendingScope, reason: &str, actor: &str) -> impl Sendable<Result<v1::SendingStatus, Error>>;
    fn people(this: &Client, workspace: &str) -> impl Sendable<Result<Vec<v1::Person>, Error>>;
    fn person(this: &Client, workspace: &str, person: &str) -> impl Sendable<Result<v1::Person, Error>>;
    fn pick_broadcast_subject(this: &Client, name: &str, subject: u32, actor: &str) -> impl Sendable<Result<v1::Broadcast, Error>>;
    fn picture(this: &Client, name: &str) -> impl Sendable<Result<v1::Picture, Error>>;
    fn pictures(this: &Client) -> impl Sendable<Result<Vec<v1::Picture>, Error>>;
    fn plan_migration(this: &Client, journey: &str, migration: &v1::Migration, filter: v1::ExecutionFilter) -> impl Sendable<Result<v1::PlanMigrationResponse, Error>>;
    fn plan_publish(this: &Client, text: &str) -> impl Sendable<Result<v1::PlanPublishResponse, Error>>;
    fn presets(this: &Client) -> impl Sendable<Result<Vec<v1::Preset>, Error>>;
    fn preview_audience(this: &Client, text: &str, samples: u32, page_token: String) -> impl Sendable<Result<v1::PreviewAudienceResponse, Error>>;
    fn preview_batch(this: &Client, spec: &BatchSpec) -> impl Sendable<Result<v1::PreviewBatchResponse, Error>>;
    fn preview_broadcast(this: &Client, content: v1::BroadcastContent) -> impl Sendable<Result<v1::PreviewBroadcastResponse, Error>>;
    fn preview_broadcast_with(this: &Client, request: v1::PreviewBroadcastRequest) -> impl Sendable<Result<v1::PreviewBroadcastResponse, Error>>;
    fn preview_endpoint(this: &Client, endpoint: &str, operation: &str, inputs: &serde_json::Value) -> impl Sendable<Result<v1::TryEndpointResponse, Error>>;
    fn preview_event_log(this: &Client, request: v1::EventLogRequest) -> impl Sendable<Result<v1::EventLogPreview, Error>>;
    fn preview_history_retention(this: &Client, days: u32) -> impl Sendable<Result<v1::PreviewRetentionResponse, Error>>;
    fn preview_hook(this: &Client, sample: v1::PreviewHookRequest) -> impl Sendable<Result<Vec<v1::PreviewedEvent>, Error>>;
    fn preview_merge(this: &Client, from: &Identifier, into: &Identifier) -> impl Sendable<Result<v1::MergeResponse, Error>>;
    fn preview_removal(this: &Client, request: v1::RemovePersonRequest) -> impl Sendable<Result<v1::RemovePersonResponse, Error>>;
    fn preview_retention(this: &Client, days: u32) -> impl Sendable<Result<v1::PreviewRetentionResponse, Error>>;
    fn preview_task(this: &Client, id: &str, result: Result<&serde_json::Value, &str>, notes: &str) -> impl Sendable<Result<v1::PreviewTaskResponse, Error>>;
    fn preview_template(this: &Client, preview: v1::PreviewTemplateRequest) -> impl Sendable<Result<v1::PreviewTemplateResponse, Error>>;
    fn profiles(this: &Client) -> impl Sendable<Result<v1::ListProfilesResponse, Error>>;
    fn publish(this: &Client, text: &str, actor: &str) -> impl Sendable<Result<v1::PublishResponse, Error>>;
    fn publish_paths(this: &Client, text: &str, note: &str, actor: &str) -> impl Sendable<Result<v1::PublishDefinitionResponse, Error>>;
    fn publish_share(this: &Client, text: &str, share: u32, actor: &str) -> impl Sendable<Result<v1::PublishResponse, Error>>;
    fn publish_version(this: &Client, request: v1::PublishRequest) -> impl Sendable<Result<v1::PublishResponse, Error>>;
    fn put_account(this: &Client, account: v1::ServiceAccount, actor: &str) -> impl Sendable<Result<v1::PutAccountResponse, Error>>;
    fn put_alert_settings(this: &Client, settings: v1::AlertSettings, actor: &str) -> impl Sendable<Result<v1::AlertSettingsResponse, Error>>;
    fn put_audience(this: &Client, text: &str, expected_revision: Option<u64>, actor: &str) -> impl Sendable<Result<v1::PutAudienceResponse, Error>>;
    fn put_broadcast_draft(this: &Client, name: &str, content: v1::BroadcastContent, expected_revision: Option<u64>, actor: &str) -> impl Sendable<Result<v1::PutBroadcastDraftResponse, Error>>;
    fn put_broadcast_limit(this: &Client, relay: &str, limit: Option<v1::BroadcastLimit>, actor: &str) -> impl Sendable<Result<v1::EmailSetupStatus, Error>>;
    fn put_contact_policy(this: &Client, text: &str, actor: &str) -> impl Sendable<Result<Option<v1::ContactPolicy>, Error>>;
    fn put_contact_policy_with_warnings(this: &Client, text: &str, actor: &str) -> impl Sendable<Result<v1::PutContactPolicyResponse, Error>>;
    fn put_dashboard(this: &Client, text: &str, expected_revision: Option<u64>, actor: &str) -> impl Sendable<Result<v1::PutDashboardResponse, Error>>;
    fn put_draft(this: &Client, request: v1::PutDraftRequest) -> impl Sendable<Result<v1::PutDraftResponse, Error>>;
    fn put_email_setup(this: &Client, settings: v1::EmailSettings, password: &str, actor: &str) -> impl Sendable<Result<v1::EmailSetupStatus, Error>>;
    fn put_endpoint(this: &Client, endpoint: v1::Endpoint, actor: &str) -> impl Sendable<Result<v1::Endpoint, Error>>;
    fn put_endpoint_with_warnings(this: &Client, endpoint: v1::Endpoint, actor: &str) -> impl Sendable<Result<v1::PutEndpointResponse, Error>>;
    fn put_event_stream(this: &Client, stream: v1::EventStream, actor: &str) -> impl Sendable<Result<v1::EventStreamResponse, Error>>;
    fn put_hook(this: &Client, hook: v1::Hook, actor: &str) -> impl Sendable<Result<v1::PutHookResponse, Error>>;
    fn put_identity(this: &Client, settings: v1::IdentitySettings, actor: &str) -> impl Sendable<Result<v1::PutIdentitySettingsResponse, Error>>;
    fn put_integration(this: &Client, request: v1::PutIntegrationRequest) -> impl Sendable<Result<v1::PutIntegrationResponse, Error>>;
    fn put_login_provider(this: &Client, provider: v1::LoginProvider) -> impl Sendable<Result<v1::LoginProvider, Error>>;
    fn put_meanings(this: &Client, text: &str, actor: &str) -> impl Sendable<Result<v1::PutMeaningsResponse, Error>>;
    fn put_named_relay(this: &Client, relay: v1::NamedRelay, password: &str, actor: &str) -> impl Sendable<Result<v1::EmailSetupStatus, Error>>;
    fn put_paths_draft(this: &Client, name: &str, text: &str, expected_revision: u64, actor: &str) -> impl Sendable<Result<v1::PutDefinitionDraftResponse, Error>>;
    fn put_picture(this: &Client, name: &str, data: Vec<u8>, replace: bool, actor: &str) -> impl Sendable<Result<v1::Picture, Error>>;
    fn put_profile(this: &Client, profile: v1::Profile, actor: &str) -> impl Sendable<Result<v1::Profile, Error>>;
    fn put_signal_meanings(this: &Client, signal_type: &str, meanings: Vec<v1::SignalMeaning>, actor: &str) -> impl Sendable<Result<v1::PutMeaningsResponse, Error>>;
    fn put_template(this: &Client, name: &str, text: &str, expected_revision: Option<u64>, actor: &str) -> impl Sendable<Result<v1::PutTemplateResponse, Error>>;
    fn put_titles(this: &Client, titles: impl IntoIterator<Item = (String, String)>, only_new: bool, actor: &str) -> impl Future<Output = Result<u32, Error>>;
    fn put_view(this: &Client, name: &str, address: &str, expected_revision: u64, actor: &str) -> impl Sendable<Result<v1::PutViewResponse, Error>>;
    fn read_audience(this: &Client, request: v1::ReadAudienceRequest) -> impl Sendable<Result<v1::ReadAudienceResponse, Error>>;
    fn read_erasure_list(this: &Client, request: v1::ReadErasureListRequest) -> impl Sendable<Result<v1::ErasureList, Error>>;
    fn read_export(this: &Client, cursor: &str, page_size: u32) -> impl Sendable<Result<v1::ReadExportResponse, Error>>;
    fn ready_journey(this: &Client, name: &str, answers: BTreeMap<String, String>, journey: &str) -> impl Sendable<Result<v1::GetReadyJourneyResponse, Error>>;
    fn ready_journeys(this: &Client) -> impl Sendable<Result<Vec<v1::ReadyJourney>, Error>>;
    fn receipt(this: &Client, customer: &Identifier, source: &str, signal_id: &str) -> impl Sendable<Result<Receipt, Error>>;
    fn recent_signals(this: &Client, request: v1::ListRecentSignalsRequest) -> impl Sendable<Result<v1::ListRecentSignalsResponse, Error>>;
    fn record_applied(this: &Client, fingerprints: Vec<(String, String)>, actor: &str) -> impl Sendable<Result<(), Error>>;
    fn record_consent(this: &Client, request: v1::RecordConsentRequest) -> impl Sendable<Result<v1::RecordConsentResponse, Error>>;
    fn rehearse(this: &Client, name: &str, steps: Vec<v1::RehearsalStep>) -> impl Sendable<Result<Vec<v1::RehearsalResult>, Error>>;
    fn rekey_secrets(this: &Client, actor: &str) -> impl Sendable<Result<v1::RekeySecretsResponse, Error>>;
    fn remove_person(this: &Client, workspace: &str, person: &str, delete_account: bool) -> impl Sendable<Result<v1::RemovePersonResponse, Error>>;
    fn remove_secret(this: &Client, scope: SecretScope, name: &str, force: bool, actor: &str) -> impl Sendable<Result<bool, Error>>;
    fn remove_suppression(this: &Client, address: &str, reason: Option<v1::SuppressionReason>, actor: &str) -> impl Sendable<Result<u32, Error>>;
    fn remove_topic_suppression(this: &Client, address: &str, topic: &str, actor: &str) -> impl Sendable<Result<u32, Error>>;
    fn renew_hook(this: &Client, name: &str, now: bool, actor: &str) -> impl Sendable<Result<String, Error>>;
    fn renew_recovery_codes(this: &Client, password: &str, code: &str) -> impl Sendable<Result<Vec<String>, Error>>;
    fn replay(this: &Client, request: v1::ReplayRequest) -> impl Sendable<Result<v1::ReplayResponse, Error>>;
    fn replay_hook(this: &Client, name: &str, dry_run: bool, actor: &str) -> impl Sendable<Result<v1::ReplayHookEventsResponse, Error>>;
    fn report(this: &Client, name: &str, version: Option<u32>) -> impl Sendable<Result<v1::ReportResponse, Error>>;
    fn request_password_reset(this: &Client, email: &str) -> impl Sendable<Result<(), Error>>;
    fn require_private_connection(this: &Client) -> Result<(), Error>;
    fn reschedule_broadcast(this: &Client, request: v1::RescheduleBroadcastRequest) -> impl Sendable<Result<v1::Broadcast, Error>>;
    fn reset_one_time_codes(this: &Client, workspace: &str, person: &str) -> impl Sendable<Result<v1::Person, Error>>;
    fn reset_password(this: &Client, workspace: &str, person: &str, link_only: bool) -> impl Sendable<Result<v1::InviteResponse, Error>>;
    fn resolve(this: &Client, identifiers: &[Identifier]) -> impl Sendable<Result<Vec<Identifier>, Error>>;
    fn restore_template(this: &Client, name: &str, revision: u64, actor: &str) -> impl Sendable<Result<v1::PutTemplateResponse, Error>>;
    fn restore_workspace(this: &Client, name: &str, actor: &str) -> impl Sendable<Result<v1::Workspace, Error>>;
    fn restrict_downloads(this: &Client, restricted: bool, actor: &str) -> impl Sendable<Result<v1::DownloadSettings, Error>>;
    fn restrict_workspace(this: &Client, request: v1::SetRestrictionsRequest) -> impl Sendable<Result<v1::SetRestrictionsResponse, Error>>;
    fn resume(this: &Client, execution: &ExecutionRef, command: &Command) -> impl Sendable<Result<v1::CommandResponse, Error>>;
    fn resume_batch(this: &Client, number: u64, rate: u32, actor: &str) -> impl Sendable<Result<v1::Batch, Error>>;
    fn resume_broadcast(this: &Client, name: &str, at_most: Option<u64>, actor: &str) -> impl Sendable<Result<v1::Broadcast, Error>>;
    fn resume_event_stream(this: &Client, name: &str, actor: &str) -> impl Sendable<Result<v1::EventStreamResponse, Error>>;
    fn resume_journey(this: &Client, name: &str, discard_entries: bool, actor: &str) -> impl Sendable<Result<v1::ActivateResponse, Error>>;
    fn resume_sending(this: &Client, scope: SendingScope, actor: &str) -> impl Sendable<Result<v1::SendingStatus, Error>>;
    fn retention(this: &Client) -> impl Sendable<Result<v1::RetentionPolicy, Error>>;
    fn retry_action(this: &Client, execution: &ExecutionRef, action: u64, new_key: bool, command: &Command) -> impl Sendable<Result<v1::CommandResponse, Error>>;
    fn revoke_token(this: &Client, id: &str, actor: &str) -> impl Sendable<Result<v1::RevokeTokenResponse, Error>>;
    fn rewind_event_stream(this: &Client, name: &str, to: Option<i64>, actor: &str) -> impl Sendable<Result<v1::EventStreamResponse, Error>>;
    fn rotate_token(this: &Client, id: &str, overlap: Duration, lifetime: TokenLifetime, actor: &str) -> impl Sendable<Result<v1::RotateTokenResponse, Error>>;
    fn run_dashboard(this: &Client, request: v1::RunDashboardRequest) -> impl Sendable<Result<v1::RunDashboardResponse, Error>>;
    fn schedule_dashboard(this: &Client, name: &str, schedule: Option<v1::DashboardSchedule>, actor: &str) -> impl Sendable<Result<v1::ScheduleDashboardResponse, Error>>;
    fn secrets(this: &Client, scope: SecretScope) -> impl Sendable<Result<v1::ListSecretsResponse, Error>>;
    fn send(this: &Client, signal: Signal) -> impl Sendable<Result<Outcome, Error>>;
    fn send_broadcast(this: &Client, request: v1::SendBroadcastRequest) -> impl Sendable<Result<v1::SendBroadcastResponse, Error>>;
    fn send_dashboard(this: &Client, request: v1::SendDashboardRequest) -> impl Sendable<Result<Vec<v1::DashboardDelivery>, Error>>;
    fn send_message(this: &Client, message: Message) -> impl Sendable<Result<v1::SendMessageResponse, Error>>;
    fn send_test_alert(this: &Client) -> impl Sendable<Result<Vec<v1::AlertNotification>, Error>>;
    fn send_test_email(this: &Client, preview: v1::PreviewTemplateRequest, to: &str) -> impl Sendable<Result<v1::SendTestEmailResponse, Error>>;
    fn sending_status(this: &Client, scope: SendingScope, count: bool) -> impl Sendable<Result<v1::SendingStatus, Error>>;
    fn server(this: &Client) -> &str;
    fn sessions(this: &Client) -> impl Sendable<Result<Vec<v1::LoginSession>, Error>>;
    fn sessions_of(this: &Client, workspace: &str, person: &str) -> impl Sendable<Result<Vec<v1::LoginSession>, Error>>;
    fn set_attributes(this: &Client, customer: &Identifier, attributes: &impl serde::Serialize) -> impl Future<Output = Result<Outcome, Error>>;
    fn set_broadcast_web_version(this: &Client, name: &str, online: bool, actor: &str) -> impl Sendable<Result<v1::Broadcast, Error>>;
    fn set_consent(this: &Client, customer: &Identifier, subscribed: bool, actor: &str) -> impl Sendable<Result<Vec<v1::Suppression>, Error>>;
    fn set_history_retention(this: &Client, days: u32, confirmation: &str, actor: &str) -> impl Sendable<Result<v1::RetentionPolicy, Error>>;
    fn set_quotas(this: &Client, request: v1::SetQuotasRequest) -> impl Sendable<Result<v1::Workspace, Error>>;
    fn set_retention(this: &Client, days: u32, confirmation: &str, actor: &str) -> impl Sendable<Result<v1::RetentionPolicy, Error>>;
    fn set_secret(this: &Client, scope: SecretScope, name: &str, value: &str, actor: &str) -> impl Sendable<Result<v1::Secret, Error>>;
    fn set_topics(this: &Client, customer: &Identifier, choices: &[(&str, bool)], actor: &str) -> impl Sendable<Result<Vec<v1::TopicChoice>, Error>>;
    fn set_tracking(this: &Client, customer: &Identifier, agreed: bool, actor: &str) -> impl Sendable<Result<(), Error>>;
    fn signal_types(this: &Client, kind: Option<&str>) -> impl Sendable<Result<v1::ListSignalTypesResponse, Error>>;
    fn skip_action(this: &Client, execution: &ExecutionRef, action: u64, command: &Command) -> impl Sendable<Result<v1::CommandResponse, Error>>;
    fn stale_entries(this: &Client, name: &str) -> impl Sendable<Result<v1::GetStaleEntriesResponse, Error>>;
    fn start_batch(this: &Client, spec: &BatchSpec, command: &Command) -> impl Sendable<Result<v1::StartBatchResponse, Error>>;
    fn start_download(this: &Client, list: v1::DownloadList, name: &str) -> impl Sendable<Result<(), Error>>;
    fn start_export(this: &Client, selection: v1::ExportSelection, after: Option<&str>) -> impl Sendable<Result<v1::StartExportResponse, Error>>;
    fn start_paths_download(this: &Client) -> impl Sendable<Result<(), Error>>;
    fn stop(this: &Client, execution: &ExecutionRef, outcome: Option<&str>, command: &Command) -> impl Sendable<Result<v1::CommandResponse, Error>>;
    // Break: fn stranded(this: &Client, name: &str, version: Option<u32>) -> impl Sendable<Result<v1::GetStrandedResponse, Error>>;
    fn subscribe_integration(this: &Client, name: &str) -> impl Sendable<Result<v1::SubscribeIntegrationResponse, Error>>;
    fn suppressions(this: &Client, request: v1::ListSuppressionsRequest) -> impl Sendable<Result<v1::ListSuppressionsResponse, Error>>;
    fn tag_counts(this: &Client, attribute: &str, page_token: String) -> impl Sendable<Result<v1::ListTagsResponse, Error>>;
    fn tasks(this: &Client, queue: &str, claimed_by: &str, limit: u32) -> impl Sendable<Result<v1::ListTasksResponse, Error>>;
    fn template(this: &Client, name: &str) -> impl Sendable<Result<Option<v1::Template>, Error>>;
    fn template_history(this: &Client, name: &str) -> impl Sendable<Result<Vec<v1::TemplateRevision>, Error>>;
    fn template_revision(this: &Client, name: &str, revision: u64) -> impl Sendable<Result<v1::TemplateRevision, Error>>;
    fn templates(this: &Client) -> impl Sendable<Result<Vec<v1::Template>, Error>>;
    fn test_email_setup(this: &Client, to: &str) -> impl Sendable<Result<String, Error>>;
    fn test_named_relay(this: &Client, relay: v1::NamedRelay, password: &str, to: &str) -> impl Sendable<Result<String, Error>>;
    fn timeline(this: &Client, execution: ExecutionRef, read: Read) -> impl Stream<Item = Result<v1::TimelineEntry, Error>> + Send + use<>;
    fn titles(this: &Client) -> impl Sendable<Result<Vec<v1::TypeTitle>, Error>>;
    fn tokens(this: &Client, account: Option<&str>) -> impl Sendable<Result<Vec<v1::ApiToken>, Error>>;
    fn topics(this: &Client, customer: &Identifier) -> impl Sendable<Result<Vec<v1::TopicChoice>, Error>>;
    fn transactional_messages(this: &Client, request: v1::ListTransactionalMessagesRequest) -> impl Sendable<Result<v1::ListMessagesResponse, Error>>;
    fn try_endpoint(this: &Client, endpoint: &str, operation: &str, inputs: &serde_json::Value) -> impl Sendable<Result<v1::TryEndpointResponse, Error>>;
    fn try_journey(this: &Client, text: &str, tests: &str) -> impl Sendable<Result<v1::TryResponse, Error>>;
    fn unlink(this: &Client, identifier: &Identifier, command: &Command) -> impl Sendable<Result<v1::UnlinkResponse, Error>>;
    fn unmatched_page(this: &Client, filter: &UnmatchedFilter, token: &str) -> impl Sendable<Result<v1::ListUnmatchedResponse, Error>>;
    fn update_login_policy(this: &Client, request: v1::UpdateLoginPolicyRequest) -> impl Sendable<Result<v1::LoginPolicy, Error>>;
    fn update_personal_settings(this: &Client, settings: v1::PersonalSettings) -> impl Sendable<Result<v1::Person, Error>>;
    fn update_workspace(this: &Client, name: &str, settings: v1::WorkspaceSettings, actor: &str) -> impl Sendable<Result<v1::Workspace, Error>>;
    fn validate(this: &Client, text: &str) -> impl Sendable<Result<v1::ValidateResponse, Error>>;
    fn views(this: &Client) -> impl Sendable<Result<Vec<v1::View>, Error>>;
    fn wait_for_batch(this: &Client, number: u64) -> impl Sendable<Result<v1::Batch, Error>>;
    fn waiting_for_reports(this: &Client, show_progress: impl Fn(&str) + Send + Sync + 'static) -> Client;
    fn wake_after_history(this: &Client, customer: &Identifier) -> impl Sendable<Result<(), Error>>;
    fn watch(this: &Client, journey: &str, execution: &str, customer: Option<&Identifier>) -> impl Future<Output = Result<impl Stream<Item = Result<Watched, Error>> + Send + use<>, Error>> + Send;
    fn watch_audit(this: &Client, request: v1::WatchAuditRequest) -> impl Future<Output = Result<impl Stream<Item = Result<v1::WatchAuditResponse, Error>> + Send + use<>, Error>> + Send;
    fn who_am_i(this: &Client) -> impl Sendable<Result<v1::WhoAmIResponse, Error>>;
    fn why(this: &Client, execution: &ExecutionRef, read: Read) -> impl Sendable<Result<v1::WhyResponse, Error>>;
    fn why_audience(this: &Client, name: &str, customer: &Identifier) -> impl Sendable<Result<v1::WhyAudienceResponse, Error>>;
    fn with_deadline(this: &Client, deadline: Duration) -> Client;
    fn with_workspace(this: &Client, workspace: impl Into<String>) -> Client;
    fn worker(this: &Client, names: impl IntoIterator<Item = impl Into<String>>) -> Worker;
    fn workspace(this: &Client) -> &str;
    fn workspace_invitations(this: &Client) -> impl Sendable<Result<Vec<v1::WorkspaceInvitation>, Error>>;
    fn workspace_topics(this: &Client) -> impl Sendable<Result<Vec<v1::TopicChoice>, Error>>;
    fn workspaces(this: &Client, include_deleted: bool) -> impl Sendable<Result<Vec<v1::Workspace>, Error>>;
}

functions! { Code:
    fn word(this: Code) -> &'static str;
}

functions! { Column:
    fn new(name: impl Into<String>, kind: ColumnType) -> Column;
}

functions! { Command:
    fn new(actor: impl Into<String>, reason: impl Into<String>) -> Command;
}

functions! { Error:
    fn cause(this: &Error) -> &str;
    fn code(this: &Error) -> Code;
    fn is_invalid(this: &Error) -> bool;
    fn is_not_found(this: &Error) -> bool;
    fn is_retryable(this: &Error) -> bool;
    fn is_unauthenticated(this: &Error) -> bool;
    fn is_unknown(this: &Error) -> bool;
    fn message(this: &Error) -> &str;
    fn new(code: Code, message: impl Into<String>) -> Error;
    fn retry_after(this: &Error) -> Option<Duration>;
    fn violations(this: &Error) -> &[Violation];
}

functions! { Exit:
    fn code(this: Exit) -> u8;
}

functions! { Fate:
    fn word(this: &Fate) -> &'static str;
}

functions! { FileWriter:
    fn exact(this: FileWriter, exact: bool) -> FileWriter;
    fn finish(this: FileWriter) -> io::Result<Vec<String>>;
    fn new(format: TableFormat, columns: Vec<Column>, out: std::fs::File) -> io::Result<FileWriter>;
    fn write(this: &mut FileWriter, row: &[Cell<'_>]) -> io::Result<()>;
    fn write_page(this: &mut FileWriter, rows: &[v1::ExportRow]) -> io::Result<()>;
}

functions! { Header:
    fn filter(this: &Header) -> AuditFilter;
    fn is_unfiltered(this: &Header) -> bool;
    fn new(workspace: &str, filter: &AuditFilter, exported_at: i64) -> Header;
}

functions! { Identifier:
    fn new(name: impl Into<String>, value: impl Into<String>) -> Identifier;
}

functions! { Mapping:
    fn fingerprint(this: &Mapping) -> String;
    fn from_file(file: MappingFile) -> Result<Mapping, String>;
}

functions! { Message:
    fn attach(this: Message, name: impl Into<String>, url: impl Into<String>) -> Message;
    fn data(this: Message, data: &impl serde::Serialize) -> Result<Message, Error>;
    fn expires_in(this: Message, time: Duration) -> Message;
    fn id(this: Message, id: impl Into<String>) -> Message;
    fn new(template: impl Into<String>, customer: &Identifier) -> Message;
    fn private_data(this: Message, data: &impl serde::Serialize) -> Result<Message, Error>;
    fn request_id(this: &Message) -> &str;
    fn to(this: Message, address: impl Into<String>) -> Message;
}

functions! { Outcome:
    fn receipt(this: &Outcome) -> Option<&Receipt>;
}

functions! { Output:
    fn captured() -> (Output, Captured);
    fn data(this: &mut Output, text: impl std::fmt::Display) -> ();
    fn json(this: &Output) -> bool;
    fn line(this: &mut Output, value: &Value) -> ();
    fn standard() -> Output;
    fn talk(this: &mut Output, text: impl std::fmt::Display) -> ();
    fn terminal(this: &Output) -> bool;
    fn value(this: &mut Output, value: &Value) -> ();
}

functions! { ReadSettings:
    fn activities(this: &ReadSettings, files: &[PathBuf]) -> Vec<String>;
    fn fingerprint(this: &ReadSettings) -> String;
    fn format_of(this: &ReadSettings, path: &Path) -> Result<Format, String>;
    fn open(this: &ReadSettings, path: &Path) -> Result<Reader, OpenError>;
    fn open_bytes(this: &ReadSettings, name: &str, bytes: Bytes) -> Result<Reader, OpenError>;
    fn parse_toml(text: &str) -> Result<(MappingFile, ReadSettings), String>;
    fn survey(this: &ReadSettings, files: &[PathBuf]) -> ();
}

functions! { Reader:
    fn are_rows_alike(this: &Reader) -> bool;
    fn bytes_read(this: &Reader) -> u64;
    fn from_bytes(bytes: Vec<u8>, format: Format, mapping: &Mapping) -> Result<Reader, OpenError>;
    fn next_row(this: &mut Reader) -> Result<Option<Row>, String>;
    fn notes(this: &Reader) -> Vec<String>;
    fn open(path: &Path, mapping: &Mapping) -> Result<Reader, OpenError>;
    fn size(this: &Reader) -> Option<u64>;
    fn skip_rows(this: &mut Reader, count: u64) -> Result<u64, String>;
    fn titles(this: &Reader) -> impl Iterator<Item = (&str, &str)>;
}

functions! { Receipt:
    fn awaiting_wake(this: &Receipt) -> impl Iterator<Item = &str>;
    fn first_word(this: &Receipt) -> &'static str;
    fn word(this: &Receipt) -> &'static str;
}

functions! { RowError:
    fn in_body(this: &RowError) -> String;
}

functions! { Signal:
    fn attributes(this: Signal, attributes: &impl serde::Serialize) -> Result<Signal, Error>;
    fn attributes_json(this: &Signal) -> &[u8];
    fn customer(this: Signal, name: impl Into<String>, value: impl Into<String>) -> Signal;
    fn data(this: Signal, data: &impl serde::Serialize) -> Result<Signal, Error>;
    fn data_bytes(this: Signal, json: impl Into<Bytes>) -> Signal;
    fn data_json(this: &Signal) -> &[u8];
    fn happened(this: &Signal) -> Option<Timestamp>;
    fn history(this: Signal, place: History) -> Signal;
    fn id(this: Signal, id: impl Into<String>) -> Signal;
    fn identifiers(this: &Signal) -> Vec<Identifier>;
    fn kind(this: &Signal) -> &str;
    fn left_account(this: Signal, account_id: impl Into<String>) -> Signal;
    fn member_of(this: Signal, account_id: impl Into<String>) -> Signal;
    fn member_with_role(this: Signal, account_id: impl Into<String>, role: impl Into<String>) -> Signal;
    fn new(kind: impl Into<String>) -> Signal;
    fn schema_version(this: Signal, version: impl Into<String>) -> Signal;
    fn signal_id(this: &Signal) -> &str;
    fn source(this: Signal, source: impl Into<String>) -> Signal;
    fn source_name(this: &Signal) -> &str;
    fn time(this: Signal, time: Timestamp) -> Signal;
    fn traceparent(this: Signal, traceparent: impl Into<String>) -> Signal;
    fn unless_erased_since(this: Signal, time: Timestamp) -> Signal;
    fn with_id(kind: impl Into<String>, id: impl Into<String>) -> Signal;
}

functions! { Standalone:
    fn run(args: impl IntoIterator<Item = String>, output: &mut Output) -> impl Future<Output = Result<Exit, clap::Error>>;
}

functions! { Table:
    fn is_empty(this: &Table) -> bool;
    fn new(columns: &[(&str, Align)]) -> Table;
    fn row(this: &mut Table, cells: impl IntoIterator<Item = impl Into<String>>) -> ();
}

functions! { TableFormat:
    fn of_path(path: &Path) -> Option<TableFormat>;
}

functions! { TypeNames:
    fn assign_all(this: &TypeNames, activities: Vec<String>) -> ();
    fn of_workspace(titles: impl IntoIterator<Item = (String, String)>, in_use: impl IntoIterator<Item = String>) -> TypeNames;
}

functions! { UpgradeReport:
    fn can_finish(this: &UpgradeReport) -> bool;
    fn is_ready(this: &UpgradeReport) -> bool;
}

functions! { Worker:
    fn capacity(this: Worker, calls: usize) -> Worker;
    fn lease(this: Worker, lease: Duration) -> Worker;
    fn named(this: Worker, name: &str) -> Worker;
}

functions! { Writer:
    fn header(this: &mut Writer, header: Header) -> String;
    fn row(this: &mut Writer, row: AuditRow) -> String;
    fn trailer(this: &mut Writer) -> String;
}

fields! { AddressList { rows: Vec<(u64, v1::Suppression)>, notes: Vec<String> } }
fields! { BatchSpec { operation: Operation, filter: v1::ExecutionFilter, executions: Vec<String>, rate: u32 } .. }
fields! { Chain { first: u64, last: u64, hash: String } }
fields! { ColumnHints { keys: Vec<String>, identifiers: Vec<String>, attributes: BTreeMap<String, String>, data: BTreeMap<String, String> } }
fields! { Command { id: String, actor: String, reason: String, expected_visit: Option<u32> } }
fields! { EraseOptions { now: bool, allow_unknown: bool } .. }
fields! { Filter { journey: Option<String>, stage: Option<String>, statuses: Vec<v1::Status>, customer: Option<Identifier>, version: Option<u32>, incident: Option<bool>, overdue: Option<bool>, stalled: Option<bool>, page_size: Option<u32> } }
fields! { GlobalOpts { server: Vec<String>, workspace: String, json: bool, deadline: Duration } }
fields! { Header { exported_at: Timestamp, workspace: String } .. }
fields! { Identifier { name: String, value: String } }
fields! { Mapping { format: Option<Format>, id: Option<String>, time: Option<String>, time_of_day: Option<String>, zone: Option<TimeZone>, source: Option<String>, kind: Option<String>, prefix: String, constant: Option<String>, object_type: Option<String>, customer: Vec<Identifier>, data: Option<Vec<String>>, data_json: Vec<String>, attributes: Vec<String>, separator: Option<u8>, escape: Option<u8>, date_order: Option<DateOrder>, decimal_comma: Option<bool> } .. }
fields! { MappingFile { format: Option<Format>, id: Option<String>, time: Option<String>, time_of_day: Option<String>, time_zone: Option<String>, source: Option<String>, r#type: Option<String>, type_prefix: Option<String>, type_const: Option<String>, object_type: Option<String>, customer: Vec<String>, data: Option<Vec<String>>, data_json: Vec<String>, attributes: Vec<String>, separator: Option<String>, escape: Option<String>, encoding: Option<String>, date_order: Option<DateOrder>, decimal_comma: Option<bool> } }
fields! { Part { execution: String, journey: String, instance: String, run: u32, fate: Option<Fate> } }
fields! { Position { shard: u32, index: u64 } }
fields! { Read { at_least: Option<Position>, stale: bool } }
fields! { ReadSettings { mapping: Mapping, sheet: Option<String>, stage_columns: Vec<String>, missing: Vec<String>, max_bytes: Option<u64>, type_names: TypeNames, case_attributes: bool } .. }
fields! { Receipt { signal_id: String, source: String, customer: Option<Identifier>, decision: String, position: Option<Position>, at: Timestamp, occurred: Timestamp, no_match: bool, duplicate: bool, content_differs: bool, time_ahead: bool, parts: Vec<Part>, notes: Vec<String> } }
fields! { Row { number: u64, line: u64, signal: Result<Signal, RowError> } }
fields! { RowError { column: String, message: String } }
fields! { Standalone { global: GlobalOpts, command: cli::Command } }
fields! { UnmatchedFilter { journey: Option<String>, stage: Option<String>, kind: Option<String>, page_size: Option<u32> } }
fields! { UpgradeCheck { name: &'static str, result: CheckResult, detail: String } .. }
fields! { UpgradeReport { level: u32, target_level: u32, nodes_to_upgrade: Vec<u64>, checks: Vec<UpgradeCheck> } .. }
fields! { Verified { header: Header, rows: u64, chains: BTreeMap<Option<u32>, Chain> } }
fields! { Violation { field: String, description: String } }

variants! { Align: Left, Right }
variants! { CheckResult: Passed, Warning, Failed }
variants! { ClusterChange: Drain { 0: u64 }, Remove { 0: u64 }, RemoveUnused { 0: u64 }, Activate { 0: u64 } }
variants! { Code: Invalid, NotFound, Conflict, Denied, Unsupported, Overloaded, Unreachable, Deadline, Cancelled, Internal }
variants! { Control: Pause, Resume, Cancel }
variants! { DateOrder: Day, Month }
variants! { Deactivation: Hold, Drop, Drain }
variants! { ExecutionRef: Id { 0: String }, Latest { customer: Identifier, journey: String, instance: Option<String> }, Customer { 0: Identifier } }
variants! { Exit: Done, No, Usage, Unknown, Unreachable, Bug, Interrupted }
variants! { Fate: Moved { from: String, to: String, via: Vec<String> }, Recorded, Started { stage: String, via: Vec<String> }, Exited { stage: String, outcome: String }, Unmatched, Ended, Refused { reason: String }, Held }
variants! { Format: Csv, Cloudevents, Xes, Ocel }
variants! { History: More, Last }
variants! { OpenError: File { 0: String }, Mapping { 0: String } }
variants! { Outcome: Done { 0: Receipt }, Refused { 0: Error }, Unknown { 0: Error } }
variants! { Paths<'static>: All, Of { 0: &'static str }, OfText { 0: &'static str }, Stages { journey: &'static str, version: u32 } }
variants! { Watched: Started { 0: Option<Position> }, Entry { 0: Box<v1::TimelineEntry> }, Missed { 0: u64 } }

traits! { AddressList: Debug + Default + Send + Sync }
traits! { Align: Clone + Copy + Debug + PartialEq + Eq + Send + Sync }
traits! { AudienceFile: Send + Sync }
traits! { BatchSpec: Clone + Debug + PartialEq + Send + Sync }
traits! { Builder: Clone + Debug + Send + Sync }
traits! { Captured: Clone + Default + Send + Sync }
traits! { Cell<'static>: Clone + Copy + Debug + PartialEq + From<&'static v1::Value> + Send + Sync }
traits! { Chain: Clone + Debug + Send + Sync }
traits! { CheckResult: Clone + Copy + Debug + PartialEq + Eq + Send + Sync }
traits! { Client: Clone + Debug + Send + Sync }
traits! { ClusterChange: Clone + Copy + Debug + PartialEq + Eq + Hash + Send + Sync }
traits! { Code: Clone + Copy + Debug + PartialEq + Eq + PartialOrd + Ord + Hash + Send + Sync }
traits! { Column: Clone + Debug + for<'a> From<&'a v1::ExportColumn> + Send + Sync }
traits! { ColumnHints: Clone + Debug + Default + Send + Sync }
traits! { ColumnType: Clone + Copy + Debug + PartialEq + Eq + Send + Sync }
traits! { Command: Clone + Debug + PartialEq + Eq + Send + Sync }
traits! { Control: Clone + Copy + Debug + PartialEq + Eq + Hash + Send + Sync }
traits! { DateOrder: Clone + Copy + Debug + PartialEq + Eq + DeserializeOwned + ValueEnum + Send + Sync }
traits! { Deactivation: Clone + Copy + Debug + PartialEq + Eq + Send + Sync }
traits! { EraseOptions: Clone + Copy + Debug + Default + Send + Sync }
traits! { Error: Clone + Debug + PartialEq + Eq + Display + std::error::Error + Send + Sync }
traits! { ExecutionRef: Clone + Debug + PartialEq + Eq + Send + Sync }
traits! { Exit: Clone + Copy + Debug + PartialEq + Eq + Into<ExitCode> + Send + Sync }
traits! { Fate: Clone + Debug + PartialEq + Eq + Display + Send + Sync }
traits! { FileWriter: Send }
traits! { Filter: Clone + Debug + Default + PartialEq + Send + Sync }
traits! { Format: Clone + Copy + Debug + PartialEq + Eq + DeserializeOwned + ValueEnum + Send + Sync }
traits! { GlobalOpts: Clone + Debug + Args + Send + Sync }
traits! { Header: Clone + Debug + Serialize + DeserializeOwned + Send + Sync }
traits! { History: Clone + Copy + Debug + PartialEq + Eq + Send + Sync }
traits! { Identifier: Clone + Debug + PartialEq + Eq + PartialOrd + Ord + Hash + Display + FromStr + Send + Sync }
traits! { Mapping: Clone + Debug + Default + Send + Sync }
traits! { MappingFile: Clone + Debug + Default + PartialEq + Eq + DeserializeOwned + Send + Sync }
traits! { Message: Clone + Debug + Send + Sync }
traits! { OpenError: Clone + Debug + PartialEq + Eq + std::error::Error + Send + Sync }
traits! { Outcome: Clone + Debug + PartialEq + Eq + Send + Sync }
traits! { Output: Send }
traits! { Part: Clone + Debug + PartialEq + Eq + Send + Sync }
traits! { Paths<'static>: Clone + Copy + Debug + Default + PartialEq + Eq + Send + Sync }
traits! { Pending: Debug + Future<Output = Result<Outcome, Error>> + Unpin + Send + Sync }
traits! { Position: Clone + Copy + Debug + Default + PartialEq + Eq + PartialOrd + Ord + Hash + Display + Send + Sync }
traits! { Read: Clone + Copy + Debug + Default + PartialEq + Eq + Send + Sync }
traits! { ReadSettings: Clone + Debug + Default + From<Mapping> + DerefMut<Target = Mapping> + Send + Sync }
traits! { Reader: Send }
traits! { Receipt: Clone + Debug + PartialEq + Eq + Send + Sync }
traits! { Row: Debug + Send + Sync }
traits! { RowError: Clone + Debug + PartialEq + Eq + Display + Send + Sync }
traits! { Signal: Clone + Debug + PartialEq + Send + Sync }
traits! { Standalone: Debug + Parser + Send + Sync }
traits! { Table: Clone + Debug + Display + Send + Sync }
traits! { TableFormat: Clone + Copy + Debug + PartialEq + Eq + ValueEnum + Send + Sync }
traits! { TokenLifetime: Clone + Copy + Debug + PartialEq + Eq + Default + Send + Sync }
traits! { TypeNames: Clone + Debug + Default + Send + Sync }
traits! { UnmatchedFilter: Clone + Debug + Default + Send + Sync }
traits! { UpgradeCheck: Clone + Debug + PartialEq + Eq + Send + Sync }
traits! { UpgradeReport: Clone + Debug + PartialEq + Eq + Send + Sync }
traits! { Verified: Clone + Debug + Send + Sync }
traits! { Violation: Clone + Debug + PartialEq + Eq + Display + Send + Sync }
traits! { Watched: Clone + Debug + PartialEq + Send + Sync }
traits! { Worker: Clone + Send + Sync }
traits! { Writer: Default + Send + Sync }
traits! { cli::Command: Debug + Subcommand + Send }

async fn run_worker<W>(worker: Worker, work: impl Fn(v1::Call) -> W) -> Result<(), Error>
where
    W: Future<Output = Result<Value, String>> + Send + 'static,
{
    worker.run(work).await
}

const _: (Duration, Duration, [&str; 8]) = (DEADLINE, DEADLINE_MAX, FATES);
const _: fn(Wish, cli::Say, cli::Said) -> (ClusterChange, Output, Captured) = |a, b, c| (a, b, c);

const _: fn(Mapping) -> Option<&'static str> = |mapping| mapping.encoding.map(|e| e.name());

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

const _: [SendingScope; 2] = [SendingScope::Workspace, SendingScope::Cluster];
const _: [SecretScope; 2] = [SecretScope::Workspace, SecretScope::Cluster];

/// The payloads of these variants cannot be named, so programs have no reason to match them all,
/// and commands may be added.
fn is_released(command: &cli::Command) -> bool {
    use cli::Command::*;
    matches!(
        command,
        Access(_)
            | Account(_)
            | Alert(_)
            | Audit(_)
            | Batch(_)
            | Bench(_)
            | Cluster(_)
            | Completions(_)
            | Contact(_)
            | Customer(_)
            | Dashboard(_)
            | Endpoint(_)
            | Execution(_)
            | Export(_)
            | Hook(_)
            | Identity(_)
            | Inbox(_)
            | Integration(_)
            | Journey(_)
            | Login(_)
            | Logout
            | Path(_)
            | Profile(_)
            | Provider(_)
            | Signal(_)
            | Simulate(_)
            | Suppression(_)
            | Task(_)
            | Template(_)
            | Token(_)
            | User(_)
            | View(_)
            | Whoami
            | Worker(_)
            | Workspace(_)
    )
}
