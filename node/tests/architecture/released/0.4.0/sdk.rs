//! The functions that this release added to the SDK's client. `../0.1.0+7/sdk.rs` explains the checks.
#![allow(dead_code)]

use super::Sendable;
use sojourn_client::wire as v1;
use sojourn_client::{Client, Error};

functions! { Client:
    fn column_hints(this: &Client) -> impl Sendable<Result<v1::GetColumnHintsResponse, Error>>;
    fn reschedule_broadcast(this: &Client, request: v1::RescheduleBroadcastRequest) -> impl Sendable<Result<v1::Broadcast, Error>>;
    fn import_customers(this: &Client, customers: Vec<v1::ImportedCustomer>, dry_run: bool) -> impl Sendable<Result<Vec<v1::ImportResult>, Error>>;
    fn messages(this: &Client, request: v1::ListMessagesRequest) -> impl Sendable<Result<v1::ListMessagesResponse, Error>>;
    fn email_setup(this: &Client) -> impl Sendable<Result<v1::EmailSetupStatus, Error>>;
    fn put_email_setup(this: &Client, settings: v1::EmailSettings, password: &str, actor: &str) -> impl Sendable<Result<v1::EmailSetupStatus, Error>>;
    fn delete_email_setup(this: &Client, actor: &str) -> impl Sendable<Result<v1::EmailSetupStatus, Error>>;
    fn test_email_setup(this: &Client, to: &str) -> impl Sendable<Result<String, Error>>;
    fn resume_journey(this: &Client, name: &str, discard_entries: bool, actor: &str) -> impl Sendable<Result<v1::ActivateResponse, Error>>;
    fn pause_journey(this: &Client, name: &str, actor: &str) -> impl Sendable<Result<v1::JourneyInfo, Error>>;
    fn put_picture(this: &Client, name: &str, data: Vec<u8>, replace: bool, actor: &str) -> impl Sendable<Result<v1::Picture, Error>>;
    fn pictures(this: &Client) -> impl Sendable<Result<Vec<v1::Picture>, Error>>;
    fn picture(this: &Client, name: &str) -> impl Sendable<Result<v1::Picture, Error>>;
    fn delete_picture(this: &Client, name: &str, actor: &str) -> impl Sendable<Result<bool, Error>>;
    fn history_retention(this: &Client) -> impl Sendable<Result<v1::RetentionPolicy, Error>>;
    fn preview_history_retention(this: &Client, days: u32) -> impl Sendable<Result<v1::PreviewRetentionResponse, Error>>;
    fn set_history_retention(this: &Client, days: u32, confirmation: &str, actor: &str) -> impl Sendable<Result<v1::RetentionPolicy, Error>>;
    fn create_secrets_key(this: &Client, actor: &str) -> impl Sendable<Result<String, Error>>;
    fn cluster_hold(this: &Client, actor: &str) -> impl Sendable<Result<(), Error>>;
    fn cluster_release(this: &Client, actor: &str) -> impl Sendable<Result<bool, Error>>;
    fn add_opt_outs(this: &Client, suppressions: Vec<v1::Suppression>, actor: &str) -> impl Sendable<Result<v1::AddOptOutsResponse, Error>>;
    fn applied(this: &Client) -> impl Sendable<Result<v1::ListAppliedResponse, Error>>;
    fn record_applied(this: &Client, fingerprints: Vec<(String, String)>, actor: &str) -> impl Sendable<Result<(), Error>>;
}
