//! The Sojourn SDK. The default `commands` feature adds the CLI's commands in `cli`.
//!
//! ```no_run
//! use sojourn_client::{Client, Outcome, Signal};
//!
//! # async fn example() -> Result<(), sojourn_client::Error> {
//! let client = Client::connect("http://127.0.0.1:7410").await?;
//! let signal = Signal::new("web.form.submitted")
//!     .source("web")
//!     .customer("email", "ada@example.com")
//!     .data(&serde_json::json!({ "form": "loan" }))?;
//! match client.send(signal).await? {
//!     Outcome::Done(receipt) => println!("{}", receipt.word()),
//!     Outcome::Refused(error) => eprintln!("not a valid signal: {error}"),
//!     Outcome::Unknown(error) => eprintln!("it may have arrived, send it again: {error}"),
//! }
//! # Ok(())
//! # }
//! ```
//!
//! The SDK uses only the public gRPC services. Nodes report where customers are, and any node accepts any request. The
//! `journey` crate is used for offline linting and simulation, and to hash customers to shards.

mod backups;
#[cfg(feature = "commands")]
pub mod cli;
mod client;
mod cluster;
mod customers;
mod error;
mod executions;
mod history;
mod hooks;
#[cfg(feature = "commands")]
pub mod input;
mod journeys;
mod nodes;
mod paths;
mod presence;
mod prove;
mod receipt;
mod sender;
mod signal;
mod suppressions;
mod tasks;
mod templates;
mod titles;
mod topology;
mod unmatched;
mod upgrade;
mod views;
mod worker;

pub use client::{Builder, Client, DEADLINE, DEADLINE_MAX, Pending};
pub use cluster::{ClusterChange, Control};
pub use error::{Code, Error, Violation};
pub use executions::{Command, ExecutionRef, Filter, Read, Watched};
pub use history::History;
pub use journeys::Deactivation;
pub use paths::Paths;
pub use receipt::{FATES, Fate, Outcome, Part, Position, Receipt};
pub use signal::{Identifier, Signal};
/// The protobuf messages of the public services, which queries return.
pub use sojourn_proto::v1 as wire;
pub use unmatched::UnmatchedFilter;
pub use upgrade::{CheckResult, UpgradeCheck, UpgradeReport, feature_level};
pub use worker::Worker;

/// The former name of [`ClusterChange`].
#[deprecated(note = "it is called ClusterChange now")]
pub type Wish = ClusterChange;
