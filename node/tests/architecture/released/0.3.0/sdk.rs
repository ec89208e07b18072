//! The functions and types that this release added to the SDK's client. `../0.1.0+7/sdk.rs` explains the checks.
#![allow(dead_code)]

use super::Sendable;
use jiff::Timestamp;
use sojourn_client::wire as v1;
use sojourn_client::{
    Client, Command, EraseOptions, Error, Identifier, Paths, Receipt, SecretScope, SendingScope,
    Signal,
};

const _: [SendingScope; 2] = [SendingScope::Workspace, SendingScope::Cluster];
const _: [SecretScope; 2] = [SecretScope::Workspace, SecretScope::Cluster];

functions! { Signal:
    fn unless_erased_since(this: Signal, time: Timestamp) -> Signal;
}

functions! { Receipt:
    fn awaiting_wake(this: &Receipt) -> impl Iterator<Item = &str>;
}

functions! { Client:
    fn put_audience(this: &Client, text: &str, expected_revision: Option<u64>, actor: &str) -> impl Sendable<Result<v1::PutAudienceResponse, Error>>;
    fn audience(this: &Client, name: &str) -> impl Sendable<Result<v1::GetAudienceResponse, Error>>;
    fn audiences(this: &Client) -> impl Sendable<Result<v1::ListAudiencesResponse, Error>>;
    fn delete_audience(this: &Client, name: &str, actor: &str) -> impl Sendable<Result<bool, Error>>;
    fn preview_audience(this: &Client, text: &str, samples: u32, page_token: String) -> impl Sendable<Result<v1::PreviewAudienceResponse, Error>>;
    fn audience_members(this: &Client, request: v1::ListAudienceMembersRequest) -> impl Sendable<Result<v1::ListAudienceMembersResponse, Error>>;
    fn why_audience(this: &Client, name: &str, customer: &Identifier) -> impl Sendable<Result<v1::WhyAudienceResponse, Error>>;
    fn enrol_audience(this: &Client, request: v1::EnrolAudienceRequest) -> impl Sendable<Result<v1::EnrolAudienceResponse, Error>>;
    fn preview_broadcast(this: &Client, content: v1::BroadcastContent) -> impl Sendable<Result<v1::PreviewBroadcastResponse, Error>>;
    fn send_broadcast(this: &Client, request: v1::SendBroadcastRequest) -> impl Sendable<Result<v1::SendBroadcastResponse, Error>>;
    fn broadcast(this: &Client, name: &str) -> impl Sendable<Result<v1::Broadcast, Error>>;
    fn broadcasts(this: &Client) -> impl Sendable<Result<Vec<v1::Broadcast>, Error>>;
    fn follow_broadcast(this: &Client, name: &str, progress: impl FnMut(&v1::Broadcast)) -> impl Future<Output = Result<v1::Broadcast, Error>>;
    fn pause_broadcast(this: &Client, name: &str, actor: &str) -> impl Sendable<Result<v1::Broadcast, Error>>;
    fn resume_broadcast(this: &Client, name: &str, at_most: Option<u64>, actor: &str) -> impl Sendable<Result<v1::Broadcast, Error>>;
    fn cancel_broadcast(this: &Client, name: &str, actor: &str) -> impl Sendable<Result<v1::Broadcast, Error>>;
    fn cluster_repair_time(this: &Client) -> impl Sendable<Result<v1::RepairTimeResponse, Error>>;
    fn customer_page(this: &Client, request: v1::ListCustomersRequest) -> impl Sendable<Result<v1::ListCustomersResponse, Error>>;
    fn daily_counts(this: &Client, request: v1::GetDailyCountsRequest) -> impl Sendable<Result<v1::GetDailyCountsResponse, Error>>;
    fn start_download(this: &Client, list: v1::DownloadList, name: &str) -> impl Sendable<Result<(), Error>>;
    fn start_paths_download(this: &Client) -> impl Sendable<Result<(), Error>>;
    fn download_settings(this: &Client) -> impl Sendable<Result<v1::DownloadSettings, Error>>;
    fn restrict_downloads(this: &Client, restricted: bool, actor: &str) -> impl Sendable<Result<v1::DownloadSettings, Error>>;
    fn preview_endpoint(this: &Client, endpoint: &str, operation: &str, inputs: &serde_json::Value) -> impl Sendable<Result<v1::TryEndpointResponse, Error>>;
    fn try_endpoint(this: &Client, endpoint: &str, operation: &str, inputs: &serde_json::Value) -> impl Sendable<Result<v1::TryEndpointResponse, Error>>;
    fn read_erasure_list(this: &Client, request: v1::ReadErasureListRequest) -> impl Sendable<Result<v1::ErasureList, Error>>;
    fn erase_row(this: &Client, request: v1::EraseRowRequest) -> impl Sendable<Result<v1::EraseRowResponse, Error>>;
    fn event_streams(this: &Client) -> impl Sendable<Result<Vec<v1::EventStreamInfo>, Error>>;
    fn put_event_stream(this: &Client, stream: v1::EventStream, actor: &str) -> impl Sendable<Result<v1::EventStreamResponse, Error>>;
    fn delete_event_stream(this: &Client, name: &str, actor: &str) -> impl Sendable<Result<bool, Error>>;
    fn pause_event_stream(this: &Client, name: &str, actor: &str) -> impl Sendable<Result<v1::EventStreamResponse, Error>>;
    fn resume_event_stream(this: &Client, name: &str, actor: &str) -> impl Sendable<Result<v1::EventStreamResponse, Error>>;
    fn rewind_event_stream(this: &Client, name: &str, to: Option<i64>, actor: &str) -> impl Sendable<Result<v1::EventStreamResponse, Error>>;
    fn wake_after_history(this: &Client, customer: &Identifier) -> impl Sendable<Result<(), Error>>;
    fn hook_events(this: &Client, name: &str) -> impl Sendable<Result<v1::GetHookEventsResponse, Error>>;
    fn replay_hook(this: &Client, name: &str, dry_run: bool, actor: &str) -> impl Sendable<Result<v1::ReplayHookEventsResponse, Error>>;
    fn discard_hook_events(this: &Client, name: &str, actor: &str) -> impl Sendable<Result<u64, Error>>;
    fn hooks_with_activity(this: &Client) -> impl Sendable<Result<v1::ListHooksResponse, Error>>;
    fn begin_login_test(this: &Client, provider: &str) -> impl Sendable<Result<v1::BeginLoginTestResponse, Error>>;
    fn finish_login_test(this: &Client, provider: &str, secret: &str, redirected_url: &str) -> impl Sendable<Result<v1::LoginTest, Error>>;
    fn login_policy(this: &Client) -> impl Sendable<Result<v1::LoginPolicy, Error>>;
    fn update_login_policy(this: &Client, request: v1::UpdateLoginPolicyRequest) -> impl Sendable<Result<v1::LoginPolicy, Error>>;
    fn request_password_reset(this: &Client, email: &str) -> impl Sendable<Result<(), Error>>;
    fn generate_authenticator_key(this: &Client, email: &str) -> impl Sendable<Result<v1::AuthenticatorKey, Error>>;
    fn one_time_codes(this: &Client) -> impl Sendable<Result<v1::OneTimeCodes, Error>>;
    fn enable_one_time_codes(this: &Client, request: v1::EnableOneTimeCodesRequest) -> impl Sendable<Result<Vec<String>, Error>>;
    fn disable_one_time_codes(this: &Client, password: &str, code: &str) -> impl Sendable<Result<(), Error>>;
    fn renew_recovery_codes(this: &Client, password: &str, code: &str) -> impl Sendable<Result<Vec<String>, Error>>;
    fn offboard_person(this: &Client, request: v1::RemovePersonRequest) -> impl Sendable<Result<v1::RemovePersonResponse, Error>>;
    fn preview_removal(this: &Client, request: v1::RemovePersonRequest) -> impl Sendable<Result<v1::RemovePersonResponse, Error>>;
    fn disable_person(this: &Client, workspace: &str, person: &str, revoke_tokens: bool) -> impl Sendable<Result<v1::DisablePersonResponse, Error>>;
    fn enable_person(this: &Client, workspace: &str, person: &str) -> impl Sendable<Result<v1::Person, Error>>;
    fn sessions_of(this: &Client, workspace: &str, person: &str) -> impl Sendable<Result<Vec<v1::LoginSession>, Error>>;
    fn end_sessions_of(this: &Client, workspace: &str, person: &str, id: Option<&str>) -> impl Sendable<Result<v1::EndPersonSessionsResponse, Error>>;
    fn reset_one_time_codes(this: &Client, workspace: &str, person: &str) -> impl Sendable<Result<v1::Person, Error>>;
    fn workspace_invitations(this: &Client) -> impl Sendable<Result<Vec<v1::WorkspaceInvitation>, Error>>;
    fn answer_workspace_invitation(this: &Client, workspace: &str, accept: bool) -> impl Sendable<Result<v1::Person, Error>>;
    fn path_report_within(this: &Client, report: &str, config: &str, paths: Paths<'_>, audience: Option<&str>) -> impl Sendable<Result<v1::PathReportResponse, Error>>;
    fn path_report_with_messages(this: &Client, report: &str, config: &str, paths: Paths<'_>, audience: Option<&str>) -> impl Sendable<Result<v1::PathReportResponse, Error>>;
    fn export_records(this: &Client, customer: &Identifier, scope: v1::RecordScope, page_token: &str) -> impl Sendable<Result<v1::ExportCustomerResponse, Error>>;
    fn find_records(this: &Client, customer: &Identifier, scope: v1::RecordScope) -> impl Sendable<Result<v1::ListRecordsResponse, Error>>;
    fn erase_records(this: &Client, customer: &Identifier, search_token: &str, command: &Command, options: EraseOptions) -> impl Sendable<Result<v1::Erasure, Error>>;
    fn retention(this: &Client) -> impl Sendable<Result<v1::RetentionPolicy, Error>>;
    fn preview_retention(this: &Client, days: u32) -> impl Sendable<Result<v1::PreviewRetentionResponse, Error>>;
    fn set_retention(this: &Client, days: u32, confirmation: &str, actor: &str) -> impl Sendable<Result<v1::RetentionPolicy, Error>>;
    fn secrets(this: &Client, scope: SecretScope) -> impl Sendable<Result<v1::ListSecretsResponse, Error>>;
    fn set_secret(this: &Client, scope: SecretScope, name: &str, value: &str, actor: &str) -> impl Sendable<Result<v1::Secret, Error>>;
    fn remove_secret(this: &Client, scope: SecretScope, name: &str, force: bool, actor: &str) -> impl Sendable<Result<bool, Error>>;
    fn rekey_secrets(this: &Client, actor: &str) -> impl Sendable<Result<v1::RekeySecretsResponse, Error>>;
    fn sending_status(this: &Client, scope: SendingScope, count: bool) -> impl Sendable<Result<v1::SendingStatus, Error>>;
    fn pause_sending(this: &Client, scope: SendingScope, reason: &str, actor: &str) -> impl Sendable<Result<v1::SendingStatus, Error>>;
    fn resume_sending(this: &Client, scope: SendingScope, actor: &str) -> impl Sendable<Result<v1::SendingStatus, Error>>;
    fn discard_messages(this: &Client, pause: &v1::SendingPause, journey: Option<&str>, actor: &str) -> impl Sendable<Result<v1::SendingStatus, Error>>;
    fn remove_topic_suppression(this: &Client, address: &str, topic: &str, actor: &str) -> impl Sendable<Result<u32, Error>>;
    fn workspace_topics(this: &Client) -> impl Sendable<Result<Vec<v1::TopicChoice>, Error>>;
    fn topics(this: &Client, customer: &Identifier) -> impl Sendable<Result<Vec<v1::TopicChoice>, Error>>;
    fn set_topics(this: &Client, customer: &Identifier, choices: &[(&str, bool)], actor: &str) -> impl Sendable<Result<Vec<v1::TopicChoice>, Error>>;
    fn template_history(this: &Client, name: &str) -> impl Sendable<Result<Vec<v1::TemplateRevision>, Error>>;
    fn template_revision(this: &Client, name: &str, revision: u64) -> impl Sendable<Result<v1::TemplateRevision, Error>>;
    fn restore_template(this: &Client, name: &str, revision: u64, actor: &str) -> impl Sendable<Result<v1::PutTemplateResponse, Error>>;
    fn restrict_workspace(this: &Client, request: v1::SetRestrictionsRequest) -> impl Sendable<Result<v1::SetRestrictionsResponse, Error>>;
    fn rehearse(this: &Client, name: &str, steps: Vec<v1::RehearsalStep>) -> impl Sendable<Result<Vec<v1::RehearsalResult>, Error>>;
}
