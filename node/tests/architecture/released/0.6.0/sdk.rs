//! The functions and types that this release added to the SDK's client. `../0.1.0+7/sdk.rs` explains the checks.
#![allow(dead_code)]

use super::Sendable;
use sojourn_client::wire as v1;
use sojourn_client::{Client, Error, Identifier, Message, Signal};
use std::collections::BTreeMap;
use std::fmt::Debug;
use std::time::Duration;

functions! { Signal:
    fn member_of(this: Signal, account_id: impl Into<String>) -> Signal;
    fn member_with_role(this: Signal, account_id: impl Into<String>, role: impl Into<String>) -> Signal;
    fn left_account(this: Signal, account_id: impl Into<String>) -> Signal;
}

functions! { Message:
    fn new(template: impl Into<String>, customer: &Identifier) -> Message;
    fn id(this: Message, id: impl Into<String>) -> Message;
    fn to(this: Message, address: impl Into<String>) -> Message;
    fn data(this: Message, data: &impl serde::Serialize) -> Result<Message, Error>;
    fn private_data(this: Message, data: &impl serde::Serialize) -> Result<Message, Error>;
    fn expires_in(this: Message, time: Duration) -> Message;
    fn attach(this: Message, name: impl Into<String>, url: impl Into<String>) -> Message;
    fn request_id(this: &Message) -> &str;
}

traits! { Message: Clone + Debug + Send + Sync }

functions! { Client:
    fn set_broadcast_web_version(this: &Client, name: &str, online: bool, actor: &str) -> impl Sendable<Result<v1::Broadcast, Error>>;
    fn pick_broadcast_subject(this: &Client, name: &str, subject: u32, actor: &str) -> impl Sendable<Result<v1::Broadcast, Error>>;
    fn customer_accounts(this: &Client, customer: &Identifier) -> impl Sendable<Result<v1::ListCustomerAccountsResponse, Error>>;
    fn account_members(this: &Client, account: &Identifier, roles: &[String]) -> impl Sendable<Result<v1::ListAccountMembersResponse, Error>>;
    fn consent_counts(this: &Client, request: v1::GetConsentCountsRequest) -> impl Sendable<Result<v1::GetConsentCountsResponse, Error>>;
    fn record_consent(this: &Client, request: v1::RecordConsentRequest) -> impl Sendable<Result<v1::RecordConsentResponse, Error>>;
    fn goal(this: &Client, journey: &str, version: Option<u32>) -> impl Sendable<Result<v1::GetGoalResponse, Error>>;
    fn conversions(this: &Client, request: v1::ListConversionsRequest) -> impl Sendable<Result<v1::ListConversionsResponse, Error>>;
    fn goal_results(this: &Client, periods: Vec<v1::GoalSpan>) -> impl Sendable<Result<v1::ListGoalResultsResponse, Error>>;
    fn ready_journeys(this: &Client) -> impl Sendable<Result<Vec<v1::ReadyJourney>, Error>>;
    fn ready_journey(this: &Client, name: &str, answers: BTreeMap<String, String>, journey: &str) -> impl Sendable<Result<v1::GetReadyJourneyResponse, Error>>;
    fn create_ready_journey(this: &Client, name: &str, answers: BTreeMap<String, String>, journey: &str, actor: &str) -> impl Sendable<Result<v1::CreateReadyJourneyResponse, Error>>;
    fn put_broadcast_limit(this: &Client, relay: &str, limit: Option<v1::BroadcastLimit>, actor: &str) -> impl Sendable<Result<v1::EmailSetupStatus, Error>>;
    fn set_tracking(this: &Client, customer: &Identifier, agreed: bool, actor: &str) -> impl Sendable<Result<(), Error>>;
    fn send_message(this: &Client, message: Message) -> impl Sendable<Result<v1::SendMessageResponse, Error>>;
    fn message(this: &Client, message_id: &str) -> impl Sendable<Result<v1::MessageRecord, Error>>;
    fn transactional_messages(this: &Client, request: v1::ListTransactionalMessagesRequest) -> impl Sendable<Result<v1::ListMessagesResponse, Error>>;
    fn message_templates(this: &Client) -> impl Sendable<Result<Vec<v1::MessageTemplateCounts>, Error>>;
    fn integration_checklist(this: &Client, name: &str, person_keys: &[String]) -> impl Sendable<Result<v1::Checklist, Error>>;
    fn subscribe_integration(this: &Client, name: &str) -> impl Sendable<Result<v1::SubscribeIntegrationResponse, Error>>;
    fn meanings(this: &Client) -> impl Sendable<Result<v1::ListMeaningsResponse, Error>>;
    fn put_meanings(this: &Client, text: &str, actor: &str) -> impl Sendable<Result<v1::PutMeaningsResponse, Error>>;
    fn put_signal_meanings(this: &Client, signal_type: &str, meanings: Vec<v1::SignalMeaning>, actor: &str) -> impl Sendable<Result<v1::PutMeaningsResponse, Error>>;
    fn choose_purchases(this: &Client, source: &str, actor: &str) -> impl Sendable<Result<v1::PutMeaningsResponse, Error>>;
}
