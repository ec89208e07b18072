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
//! The SDK uses only the public gRPC services. Nodes report where customers are, and any node
//! accepts any request. The `journey` crate is used for offline linting and simulation, and to hash
//! customers to shards.

#![warn(missing_docs)]

pub use sojourn_sdk::*;

#[cfg(feature = "commands")]
pub use sojourn_cli as cli;
#[cfg(feature = "commands")]
pub use sojourn_formats as input;
