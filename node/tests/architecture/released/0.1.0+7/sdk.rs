//! The SDK's public API in this release. Nothing here runs: the file stops compiling when a path, signature, trait, field
//! or variant changes. A new field or variant counts as a change, because it breaks struct literals and exhaustive matches.
#![allow(dead_code, deprecated)]

use super::Sendable;
use bytes::Bytes;
use clap::{Args, Parser, Subcommand, ValueEnum};
use futures::Stream;
use jiff::Timestamp;
use jiff::tz::TimeZone;
use serde::de::DeserializeOwned;
use serde_json::Value;
use sojourn_client::cli::table::{Align, Table};
use sojourn_client::cli::{self, Captured, Exit, GlobalOpts, Output, Standalone};
use sojourn_client::input::{
    self, DateOrder, Format, Mapping, MappingFile, OpenError, Reader, Row, RowError,
};
use sojourn_client::wire::{self as v1, DefinitionChange};
use sojourn_client::{
    Builder, Client, ClusterChange, Code, Command, Control, DEADLINE, DEADLINE_MAX, Deactivation,
    Error, ExecutionRef, FATES, Fate, Filter, Identifier, Outcome, Part, Paths, Pending, Position,
    Read, Receipt, Signal, UnmatchedFilter, Violation, Watched, Wish, Worker,
};
use std::fmt::{Debug, Display};
use std::hash::Hash;
use std::path::Path;
use std::process::ExitCode;
use std::str::FromStr;
use std::time::Duration;

functions! { cli:
    fn receipt_json(receipt: v1::Receipt) -> Value;
    fn run(command: cli::Command, global: &GlobalOpts, root: clap::Command, output: &mut Output) -> impl Future<Output = Exit>;
}

functions! { input:
    fn hook_signal(hook: &v1::Hook, body: &[u8], id: &str) -> Result<v1::Signal, RowError>;
    fn cloud_event(event: Value) -> Result<v1::Signal, RowError>;
    fn read_text(path: &Path) -> std::io::Result<String>;
}

functions! { Client:
    fn backup_prepare(this: &Client, shard: u32) -> impl Sendable<Result<(), Error>>;
    fn backup_mark(this: &Client, request: v1::MarkBackupRequest) -> impl Sendable<Result<v1::MarkBackupResponse, Error>>;
    fn backup_read(this: &Client, request: v1::ReadBackupRequest) -> impl Sendable<Result<v1::ReadBackupResponse, Error>>;
    fn backup_finish(this: &Client, request: v1::FinishBackupRequest) -> impl Sendable<Result<(), Error>>;
    fn connect(server: impl Into<String>) -> impl Future<Output = Result<Client, Error>>;
    fn builder(server: impl Into<String>) -> Builder;
    fn with_deadline(this: &Client, deadline: Duration) -> Client;
    fn with_workspace(this: &Client, workspace: impl Into<String>) -> Client;
    fn server(this: &Client) -> &str;
    fn workspace(this: &Client) -> &str;
    fn send(this: &Client, signal: Signal) -> impl Sendable<Result<Outcome, Error>>;
    fn enqueue(this: &Client, signal: Signal) -> impl Sendable<Result<Pending, Error>>;
    fn receipt(this: &Client, customer: &Identifier, source: &str, signal_id: &str) -> impl Sendable<Result<Receipt, Error>>;
    fn cluster_init(this: &Client) -> impl Sendable<Result<v1::InitResponse, Error>>;
    fn cluster_begin_restored(this: &Client, actor: &str) -> impl Sendable<Result<v1::BeginRestoredResponse, Error>>;
    fn cluster_status(this: &Client) -> impl Sendable<Result<v1::ClusterStatus, Error>>;
    fn cluster_plan(this: &Client, wishes: &[ClusterChange]) -> impl Sendable<Result<v1::PlanResponse, Error>>;
    fn cluster_apply(this: &Client, wishes: &[ClusterChange], expected_layout: Option<u64>, actor: &str, reason: &str) -> impl Sendable<Result<Option<v1::Change>, Error>>;
    fn cluster_control(this: &Client, change: &str, control: Control, actor: &str, reason: &str) -> impl Sendable<Result<v1::Change, Error>>;
    fn cluster_transfer(this: &Client, shard: u32, to: u64, actor: &str) -> impl Sendable<Result<v1::TransferResponse, Error>>;
    fn cluster_verify(this: &Client, shards: &[u32]) -> impl Sendable<Result<v1::VerifyResponse, Error>>;
    fn find_customers(this: &Client, prefix: &str, limit: u32) -> impl Sendable<Result<v1::FindCustomersResponse, Error>>;
    fn customer(this: &Client, customer: &Identifier, read: Read) -> impl Sendable<Result<v1::GetCustomerResponse, Error>>;
    fn get(this: &Client, execution: &ExecutionRef, read: Read) -> impl Sendable<Result<v1::GetExecutionResponse, Error>>;
    fn list_page(this: &Client, filter: &Filter, token: &str) -> impl Sendable<Result<v1::ListExecutionsResponse, Error>>;
    fn list(this: &Client, filter: Filter) -> impl Stream<Item = Result<v1::Execution, Error>> + Send + use<>;
    fn list_by(this: &Client, request: v1::ListExecutionsRequest) -> impl Stream<Item = Result<v1::Execution, Error>> + Send + use<>;
    fn count(this: &Client, filter: v1::ExecutionFilter, by_stage: bool) -> impl Sendable<Result<v1::CountExecutionsResponse, Error>>;
    fn timeline(this: &Client, execution: ExecutionRef, read: Read) -> impl Stream<Item = Result<v1::TimelineEntry, Error>> + Send + use<>;
    fn why(this: &Client, execution: &ExecutionRef, read: Read) -> impl Sendable<Result<v1::WhyResponse, Error>>;
    fn watch(this: &Client, journey: &str, execution: &str, customer: Option<&Identifier>) -> impl Future<Output = Result<impl Stream<Item = Result<Watched, Error>> + Send + use<>, Error>> + Send;
    fn put_hook(this: &Client, hook: v1::Hook, actor: &str) -> impl Sendable<Result<v1::PutHookResponse, Error>>;
    fn hooks(this: &Client) -> impl Sendable<Result<Vec<v1::Hook>, Error>>;
    fn hook(this: &Client, name: &str) -> impl Sendable<Result<v1::GetHookResponse, Error>>;
    fn renew_hook(this: &Client, name: &str, now: bool, actor: &str) -> impl Sendable<Result<String, Error>>;
    fn delete_hook(this: &Client, name: &str, actor: &str) -> impl Sendable<Result<bool, Error>>;
    fn validate(this: &Client, text: &str) -> impl Sendable<Result<v1::ValidateResponse, Error>>;
    fn publish(this: &Client, text: &str, actor: &str) -> impl Sendable<Result<v1::PublishResponse, Error>>;
    fn journeys(this: &Client) -> impl Sendable<Result<Vec<v1::JourneyInfo>, Error>>;
    fn journey(this: &Client, name: &str, version: Option<u32>) -> impl Sendable<Result<v1::GetJourneyResponse, Error>>;
    fn activate(this: &Client, name: &str, actor: &str) -> impl Sendable<Result<v1::JourneyInfo, Error>>;
    fn deactivate(this: &Client, name: &str, mode: Deactivation, actor: &str) -> impl Sendable<Result<v1::JourneyInfo, Error>>;
    fn delete_journey(this: &Client, name: &str, version: Option<u32>, actor: &str) -> impl Sendable<Result<(), Error>>;
    fn report(this: &Client, name: &str, version: Option<u32>) -> impl Sendable<Result<v1::ReportResponse, Error>>;
    fn put_endpoint(this: &Client, endpoint: v1::Endpoint, actor: &str) -> impl Sendable<Result<v1::Endpoint, Error>>;
    fn endpoints(this: &Client) -> impl Sendable<Result<Vec<v1::Endpoint>, Error>>;
    fn endpoint_states(this: &Client) -> impl Sendable<Result<v1::ListEndpointsResponse, Error>>;
    fn delete_endpoint(this: &Client, name: &str, actor: &str) -> impl Sendable<Result<(), Error>>;
    fn path_report(this: &Client, report: &str, config: &str, paths: Paths<'_>) -> impl Sendable<Result<v1::PathReportResponse, Error>>;
    fn draft_from_paths(this: &Client, journey: &str, config: &str, top: u32) -> impl Sendable<Result<v1::PathDraftResponse, Error>>;
    fn publish_paths(this: &Client, text: &str, note: &str, actor: &str) -> impl Sendable<Result<v1::PublishDefinitionResponse, Error>>;
    fn path_definitions(this: &Client) -> impl Sendable<Result<Vec<v1::PathDefinition>, Error>>;
    fn path_definition(this: &Client, name: &str) -> impl Sendable<Result<v1::PathDefinition, Error>>;
    fn change_path_definition(this: &Client, name: &str, change: DefinitionChange, actor: &str) -> impl Sendable<Result<v1::ChangeDefinitionResponse, Error>>;
    fn put_paths_draft(this: &Client, name: &str, text: &str, expected_revision: u64, actor: &str) -> impl Sendable<Result<v1::PutDefinitionDraftResponse, Error>>;
    fn paths_draft(this: &Client, name: &str) -> impl Sendable<Result<Option<v1::DefinitionDraft>, Error>>;
    fn paths_drafts(this: &Client) -> impl Sendable<Result<Vec<v1::DefinitionDraft>, Error>>;
    fn publish_version(this: &Client, request: v1::PublishRequest) -> impl Sendable<Result<v1::PublishResponse, Error>>;
    fn try_journey(this: &Client, text: &str, tests: &str) -> impl Sendable<Result<v1::TryResponse, Error>>;
    fn plan_publish(this: &Client, text: &str) -> impl Sendable<Result<v1::PlanPublishResponse, Error>>;
    fn replay(this: &Client, request: v1::ReplayRequest) -> impl Sendable<Result<v1::ReplayResponse, Error>>;
    fn put_draft(this: &Client, request: v1::PutDraftRequest) -> impl Sendable<Result<v1::PutDraftResponse, Error>>;
    fn draft(this: &Client, journey: &str) -> impl Sendable<Result<Option<v1::Draft>, Error>>;
    fn drafts(this: &Client) -> impl Sendable<Result<Vec<v1::Draft>, Error>>;
    fn delete_draft(this: &Client, journey: &str, expected_revision: Option<u64>, actor: &str) -> impl Sendable<Result<v1::DeleteDraftResponse, Error>>;
    fn tasks(this: &Client, queue: &str, claimed_by: &str, limit: u32) -> impl Sendable<Result<v1::ListTasksResponse, Error>>;
    fn claim_task(this: &Client, id: &str, to: &str, command: &Command) -> impl Sendable<Result<v1::CommandResponse, Error>>;
    fn complete_task(this: &Client, id: &str, result: Result<&serde_json::Value, &str>, command: &Command) -> impl Sendable<Result<v1::CommandResponse, Error>>;
    fn put_template(this: &Client, name: &str, text: &str, expected_revision: Option<u64>, actor: &str) -> impl Sendable<Result<v1::PutTemplateResponse, Error>>;
    fn templates(this: &Client) -> impl Sendable<Result<Vec<v1::Template>, Error>>;
    fn template(this: &Client, name: &str) -> impl Sendable<Result<Option<v1::Template>, Error>>;
    fn delete_template(this: &Client, name: &str, actor: &str) -> impl Sendable<Result<bool, Error>>;
    fn put_contact_policy(this: &Client, text: &str, actor: &str) -> impl Sendable<Result<Option<v1::ContactPolicy>, Error>>;
    fn contact_policy(this: &Client) -> impl Sendable<Result<Option<v1::ContactPolicy>, Error>>;
    fn titles(this: &Client) -> impl Sendable<Result<Vec<v1::TypeTitle>, Error>>;
    fn put_titles(this: &Client, titles: impl IntoIterator<Item = (String, String)>, only_new: bool, actor: &str) -> impl Future<Output = Result<u32, Error>>;
    fn unmatched_page(this: &Client, filter: &UnmatchedFilter, token: &str) -> impl Sendable<Result<v1::ListUnmatchedResponse, Error>>;
    fn nothing_at_all_page(this: &Client, filter: &UnmatchedFilter, token: &str) -> impl Sendable<Result<v1::ListUnmatchedResponse, Error>>;
    fn put_view(this: &Client, name: &str, address: &str, expected_revision: u64, actor: &str) -> impl Sendable<Result<v1::PutViewResponse, Error>>;
    fn views(this: &Client) -> impl Sendable<Result<Vec<v1::View>, Error>>;
    fn delete_view(this: &Client, name: &str, actor: &str) -> impl Sendable<Result<bool, Error>>;
    fn worker(this: &Client, names: impl IntoIterator<Item = impl Into<String>>) -> Worker;
    fn override_(this: &Client, execution: &ExecutionRef, to: &str, run_actions: bool, command: &Command) -> impl Sendable<Result<v1::CommandResponse, Error>>;
    fn hold(this: &Client, execution: &ExecutionRef, command: &Command) -> impl Sendable<Result<v1::CommandResponse, Error>>;
    fn clear_incident(this: &Client, execution: &ExecutionRef, command: &Command) -> impl Sendable<Result<v1::CommandResponse, Error>>;
    fn resume(this: &Client, execution: &ExecutionRef, command: &Command) -> impl Sendable<Result<v1::CommandResponse, Error>>;
    fn stop(this: &Client, execution: &ExecutionRef, outcome: Option<&str>, command: &Command) -> impl Sendable<Result<v1::CommandResponse, Error>>;
    fn retry_action(this: &Client, execution: &ExecutionRef, action: u64, new_key: bool, command: &Command) -> impl Sendable<Result<v1::CommandResponse, Error>>;
    fn skip_action(this: &Client, execution: &ExecutionRef, action: u64, command: &Command) -> impl Sendable<Result<v1::CommandResponse, Error>>;
}

functions! { Code:
    fn word(this: Code) -> &'static str;
}

functions! { Error:
    fn new(code: Code, message: impl Into<String>) -> Error;
    fn code(this: &Error) -> Code;
    fn message(this: &Error) -> &str;
    fn cause(this: &Error) -> &str;
    fn violations(this: &Error) -> &[Violation];
    fn retry_after(this: &Error) -> Option<Duration>;
    fn is_unknown(this: &Error) -> bool;
    fn is_retryable(this: &Error) -> bool;
    fn is_invalid(this: &Error) -> bool;
    fn is_not_found(this: &Error) -> bool;
}

functions! { RowError:
    fn in_body(this: &RowError) -> String;
}

functions! { Reader:
    fn open(path: &Path, mapping: &Mapping) -> Result<Reader, OpenError>;
    fn from_bytes(bytes: Vec<u8>, format: Format, mapping: &Mapping) -> Result<Reader, OpenError>;
    fn next_row(this: &mut Reader) -> Result<Option<Row>, String>;
    fn skip_rows(this: &mut Reader, count: u64) -> Result<u64, String>;
    fn notes(this: &Reader) -> Vec<String>;
    fn titles(this: &Reader) -> impl Iterator<Item = (&str, &str)>;
    fn are_rows_alike(this: &Reader) -> bool;
    fn bytes_read(this: &Reader) -> u64;
    fn size(this: &Reader) -> Option<u64>;
}

functions! { Fate:
    fn word(this: &Fate) -> &'static str;
}

functions! { Receipt:
    fn word(this: &Receipt) -> &'static str;
    fn first_word(this: &Receipt) -> &'static str;
}

functions! { Outcome:
    fn receipt(this: &Outcome) -> Option<&Receipt>;
}

functions! { Identifier:
    fn new(name: impl Into<String>, value: impl Into<String>) -> Identifier;
}

functions! { Signal:
    fn new(kind: impl Into<String>) -> Signal;
    fn with_id(kind: impl Into<String>, id: impl Into<String>) -> Signal;
    fn id(this: Signal, id: impl Into<String>) -> Signal;
    fn source(this: Signal, source: impl Into<String>) -> Signal;
    fn customer(this: Signal, name: impl Into<String>, value: impl Into<String>) -> Signal;
    fn time(this: Signal, time: Timestamp) -> Signal;
    fn data(this: Signal, data: &impl serde::Serialize) -> Result<Signal, Error>;
    fn data_bytes(this: Signal, json: impl Into<Bytes>) -> Signal;
    fn attributes(this: Signal, attributes: &impl serde::Serialize) -> Result<Signal, Error>;
    fn traceparent(this: Signal, traceparent: impl Into<String>) -> Signal;
    fn schema_version(this: Signal, version: impl Into<String>) -> Signal;
    fn signal_id(this: &Signal) -> &str;
    fn source_name(this: &Signal) -> &str;
    fn kind(this: &Signal) -> &str;
    fn happened(this: &Signal) -> Option<Timestamp>;
    fn identifiers(this: &Signal) -> Vec<Identifier>;
    fn data_json(this: &Signal) -> &[u8];
    fn attributes_json(this: &Signal) -> &[u8];
}

functions! { Worker:
    fn capacity(this: Worker, calls: usize) -> Worker;
    fn lease(this: Worker, lease: Duration) -> Worker;
    fn named(this: Worker, name: &str) -> Worker;
}

functions! { Builder:
    fn workspace(this: Builder, workspace: impl Into<String>) -> Builder;
    fn deadline(this: Builder, deadline: Duration) -> Builder;
    fn connect(this: Builder) -> impl Sendable<Result<Client, Error>>;
    fn connect_lazy(this: Builder) -> Result<Client, Error>;
}

functions! { Command:
    fn new(actor: impl Into<String>, reason: impl Into<String>) -> Command;
}

functions! { Table:
    fn new(columns: &[(&str, Align)]) -> Table;
    fn row(this: &mut Table, cells: impl IntoIterator<Item = impl Into<String>>) -> ();
    fn is_empty(this: &Table) -> bool;
}

functions! { Exit:
    fn code(this: Exit) -> u8;
}

functions! { Output:
    fn standard() -> Output;
    fn captured() -> (Output, Captured);
    fn json(this: &Output) -> bool;
    fn terminal(this: &Output) -> bool;
    fn data(this: &mut Output, text: impl std::fmt::Display) -> ();
    fn value(this: &mut Output, value: &Value) -> ();
    fn line(this: &mut Output, value: &Value) -> ();
    fn talk(this: &mut Output, text: impl std::fmt::Display) -> ();
}

functions! { Captured:
    fn data(this: &Captured) -> String;
    fn talk(this: &Captured) -> String;
}

functions! { Mapping:
    fn from_file(file: MappingFile) -> Result<Mapping, String>;
    fn fingerprint(this: &Mapping) -> String;
}

functions! { Standalone:
    fn run(args: impl IntoIterator<Item = String>, output: &mut Output) -> impl Future<Output = Result<Exit, clap::Error>>;
}

async fn run_worker<W>(worker: Worker, work: impl Fn(v1::Call) -> W) -> Result<(), Error>
where
    W: Future<Output = Result<Value, String>> + Send + 'static,
{
    worker.run(work).await
}

const _: (Duration, Duration, [&str; 8]) = (DEADLINE, DEADLINE_MAX, FATES);
const _: fn(Wish, cli::Say, cli::Said) -> (ClusterChange, Output, Captured) = |a, b, c| (a, b, c);

fields! { GlobalOpts { server: Vec<String>, workspace: String, json: bool, deadline: Duration } }
fields! { Standalone { global: GlobalOpts, command: cli::Command } }
fields! { Violation { field: String, description: String } }
fields! { Read { at_least: Option<Position>, stale: bool } }
fields! { Filter { journey: Option<String>, stage: Option<String>, statuses: Vec<v1::Status>, customer: Option<Identifier>, version: Option<u32>, incident: Option<bool>, overdue: Option<bool>, stalled: Option<bool>, page_size: Option<u32> } }
fields! { Row { number: u64, line: u64, signal: Result<Signal, RowError> } }
fields! { RowError { column: String, message: String } }
fields! { Position { shard: u32, index: u64 } }
fields! { Part { execution: String, journey: String, instance: String, run: u32, fate: Option<Fate> } }
fields! { Receipt { signal_id: String, source: String, customer: Option<Identifier>, decision: String, position: Option<Position>, at: Timestamp, occurred: Timestamp, no_match: bool, duplicate: bool, content_differs: bool, time_ahead: bool, parts: Vec<Part>, notes: Vec<String> } }
fields! { Identifier { name: String, value: String } }
fields! { UnmatchedFilter { journey: Option<String>, stage: Option<String>, kind: Option<String>, page_size: Option<u32> } }
fields! { Command { id: String, actor: String, reason: String, expected_visit: Option<u32> } }
fields! { MappingFile { format: Option<Format>, id: Option<String>, time: Option<String>, time_of_day: Option<String>, time_zone: Option<String>, source: Option<String>, r#type: Option<String>, type_prefix: Option<String>, type_const: Option<String>, object_type: Option<String>, customer: Vec<String>, data: Option<Vec<String>>, data_json: Vec<String>, attributes: Vec<String>, separator: Option<String>, escape: Option<String>, encoding: Option<String>, date_order: Option<DateOrder>, decimal_comma: Option<bool> } }
fields! { Mapping { format: Option<Format>, id: Option<String>, time: Option<String>, time_of_day: Option<String>, zone: Option<TimeZone>, source: Option<String>, kind: Option<String>, prefix: String, constant: Option<String>, object_type: Option<String>, customer: Vec<Identifier>, data: Option<Vec<String>>, data_json: Vec<String>, attributes: Vec<String>, separator: Option<u8>, escape: Option<u8>, date_order: Option<DateOrder>, decimal_comma: Option<bool> } .. }
const _: fn(Mapping) -> Option<&'static str> = |mapping| mapping.encoding.map(|e| e.name());

variants! { ClusterChange: Drain { 0: u64 }, Remove { 0: u64 }, RemoveUnused { 0: u64 }, Activate { 0: u64 } }
variants! { Control: Pause, Resume, Cancel }
variants! { Code: Invalid, NotFound, Conflict, Denied, Unsupported, Overloaded, Unreachable, Deadline, Cancelled, Internal }
variants! { ExecutionRef: Id { 0: String }, Latest { customer: Identifier, journey: String, instance: Option<String> }, Customer { 0: Identifier } }
variants! { Watched: Started { 0: Option<Position> }, Entry { 0: Box<v1::TimelineEntry> }, Missed { 0: u64 } }
variants! { OpenError: File { 0: String }, Mapping { 0: String } }
variants! { Deactivation: Hold, Drop, Drain }
variants! { Paths<'static>: All, Of { 0: &'static str }, OfText { 0: &'static str }, Stages { journey: &'static str, version: u32 } }
variants! { Fate: Moved { from: String, to: String, via: Vec<String> }, Recorded, Started { stage: String, via: Vec<String> }, Exited { stage: String, outcome: String }, Unmatched, Ended, Refused { reason: String }, Held }
variants! { Outcome: Done { 0: Receipt }, Refused { 0: Error }, Unknown { 0: Error } }
variants! { Align: Left, Right }
variants! { Exit: Done, No, Usage, Unknown, Unreachable, Bug, Interrupted }
variants! { Format: Csv, Cloudevents, Xes, Ocel }
variants! { DateOrder: Day, Month }

/// The payloads of these variants cannot be named, so programs have no reason to match them all, and commands may be added.
fn is_released(command: &cli::Command) -> bool {
    use cli::Command::*;
    matches!(
        command,
        Journey(_)
            | Endpoint(_)
            | Signal(_)
            | Execution(_)
            | Customer(_)
            | Cluster(_)
            | Path(_)
            | Hook(_)
            | Task(_)
            | Worker(_)
            | Template(_)
            | Contact(_)
            | View(_)
            | Simulate(_)
            | Bench(_)
            | Completions(_)
    )
}

traits! { cli::Command: Debug + Subcommand + Send }
traits! { GlobalOpts: Clone + Debug + Args + Send + Sync }
traits! { Standalone: Debug + Parser + Send + Sync }
traits! { Client: Clone + Debug + Send + Sync }
traits! { Pending: Debug + Future<Output = Result<Outcome, Error>> + Unpin + Send + Sync }
traits! { ClusterChange: Clone + Copy + Debug + PartialEq + Eq + Hash + Send + Sync }
traits! { Control: Clone + Copy + Debug + PartialEq + Eq + Hash + Send + Sync }
traits! { Code: Clone + Copy + Debug + PartialEq + Eq + PartialOrd + Ord + Hash + Send + Sync }
traits! { Violation: Clone + Debug + PartialEq + Eq + Display + Send + Sync }
traits! { Error: Clone + Debug + PartialEq + Eq + Display + std::error::Error + Send + Sync }
traits! { ExecutionRef: Clone + Debug + PartialEq + Eq + Send + Sync }
traits! { Read: Clone + Copy + Debug + Default + PartialEq + Eq + Send + Sync }
traits! { Filter: Clone + Debug + Default + PartialEq + Send + Sync }
traits! { Watched: Clone + Debug + PartialEq + Send + Sync }
traits! { Row: Debug + Send + Sync }
traits! { RowError: Clone + Debug + PartialEq + Eq + Display + Send + Sync }
traits! { Reader: Send }
traits! { OpenError: Clone + Debug + PartialEq + Eq + std::error::Error + Send + Sync }
traits! { Deactivation: Clone + Copy + Debug + PartialEq + Eq + Send + Sync }
traits! { Paths<'static>: Clone + Copy + Debug + Default + PartialEq + Eq + Send + Sync }
traits! { Position: Clone + Copy + Debug + Default + PartialEq + Eq + PartialOrd + Ord + Hash + Display + Send + Sync }
traits! { Fate: Clone + Debug + PartialEq + Eq + Display + Send + Sync }
traits! { Part: Clone + Debug + PartialEq + Eq + Send + Sync }
traits! { Receipt: Clone + Debug + PartialEq + Eq + Send + Sync }
traits! { Outcome: Clone + Debug + PartialEq + Eq + Send + Sync }
traits! { Identifier: Clone + Debug + PartialEq + Eq + PartialOrd + Ord + Hash + Display + FromStr + Send + Sync }
traits! { Signal: Clone + Debug + PartialEq + Send + Sync }
traits! { UnmatchedFilter: Clone + Debug + Default + Send + Sync }
traits! { Worker: Clone + Send + Sync }
traits! { Builder: Clone + Debug + Send + Sync }
traits! { Command: Clone + Debug + PartialEq + Eq + Send + Sync }
traits! { Align: Clone + Copy + Debug + PartialEq + Eq + Send + Sync }
traits! { Table: Clone + Debug + Display + Send + Sync }
traits! { Exit: Clone + Copy + Debug + PartialEq + Eq + Into<ExitCode> + Send + Sync }
traits! { Output: Send }
traits! { Captured: Clone + Default + Send + Sync }
traits! { Format: Clone + Copy + Debug + PartialEq + Eq + DeserializeOwned + ValueEnum + Send + Sync }
traits! { DateOrder: Clone + Copy + Debug + PartialEq + Eq + DeserializeOwned + ValueEnum + Send + Sync }
traits! { MappingFile: Clone + Debug + Default + PartialEq + Eq + DeserializeOwned + Send + Sync }
traits! { Mapping: Clone + Debug + Default + Send + Sync }
