//! Shows how to embed the CLI's commands in another program.

use sojourn_client::cli::{Output, Standalone};
use std::process::ExitCode;

#[tokio::main]
async fn main() -> ExitCode {
    let mut output = Output::standard();
    match Standalone::run(std::env::args(), &mut output).await {
        Ok(exit) => exit.into(),
        Err(usage) => {
            // clap prints help to stdout and errors to stderr.
            let _ = usage.print();
            ExitCode::from(u8::try_from(usage.exit_code()).unwrap_or(2))
        }
    }
}
