//! `worker`: runs a program for each `call` action.

use super::exit::{CliError, Exit};
use super::{ActorArgs, GlobalOpts, Output, args};
use serde_json::Value;
use sojourn_sdk::internal::private_key_file;
use sojourn_sdk::wire::Call;
use std::process::Stdio;
use std::sync::Arc;
use std::time::Duration;
use tokio::io::AsyncWriteExt as _;
use tokio::process::Command;

/// The maximum number of characters of a failed program's stderr to report.
const MAX_STDERR_CHARS: usize = 500;
/// The variable from which OpenTelemetry reads the trace context.
const TRACEPARENT_ENV_VAR: &str = "TRACEPARENT";

/// `sojourn worker NAME… -- PROGRAM`.
#[derive(Debug, clap::Args)]
pub struct WorkerArgs {
    /// Names of the calls to handle (the `to` of a `call` action)
    #[arg(required = true, value_name = "NAME")]
    names: Vec<String>,
    /// Maximum number of concurrent calls
    #[arg(long, default_value_t = 1, value_name = "N")]
    capacity: usize,
    /// How long to wait before reassigning a call if this worker dies
    #[arg(long, default_value = "30s", value_name = "TIME", value_parser = args::parse_duration)]
    lease: Duration,
    #[command(flatten)]
    by: ActorArgs,
    /// Program to run for each call; it reads JSON from stdin and writes its result to stdout
    #[arg(required = true, last = true, value_name = "PROGRAM")]
    program: Vec<String>,
}

pub(super) async fn run(
    args: WorkerArgs,
    global: &GlobalOpts,
    output: &mut Output,
) -> Result<Exit, CliError> {
    let client = global.client().await?;
    let names = args.names.join(", ");
    output.talk(format_args!("waiting for calls to {names}; press Ctrl-C to stop"));
    let worker = client.worker(args.names).named(args.by.name());
    let program: Arc<[String]> = args.program.into();
    let worker = worker.capacity(args.capacity).lease(args.lease);
    worker.run(|call| run_program(program.clone(), call)).await?;
    Ok(Exit::Done)
}

async fn run_program(program: Arc<[String]>, call: Call) -> Result<Value, String> {
    let Some((name, arguments)) = program.split_first() else {
        return Err("no program".to_owned());
    };
    let to_error = |error: std::io::Error| format!("{name}: {error}");
    let customer = call.customer.unwrap_or_default();
    let mut child = Command::new(name)
        .args(arguments)
        .env("SOJOURN_CALL", &call.name)
        .env("SOJOURN_IDEMPOTENCY_KEY", &call.key)
        // Existing programs read the idempotency key here, so the worker's own private key moves to
        // another variable.
        .env("SOJOURN_KEY", &call.key)
        .envs(private_key_file().map(|file| ("SOJOURN_KEY_FILE", file)))
        .env("SOJOURN_JOURNEY", &call.journey)
        .env("SOJOURN_EXECUTION", &call.execution)
        // Don't let the program inherit the worker's trace context and mistake it for the call's.
        .env_remove(TRACEPARENT_ENV_VAR)
        .envs((!call.traceparent.is_empty()).then_some((TRACEPARENT_ENV_VAR, &call.traceparent)))
        .env("SOJOURN_CUSTOMER", format!("{}={}", customer.name, customer.value))
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .kill_on_drop(true)
        .spawn()
        .map_err(to_error)?;

    if let Some(mut input) = child.stdin.take() {
        // The program may exit without reading its input.
        let _ = input.write_all(&call.data).await;
    }
    let ended = child.wait_with_output().await.map_err(to_error)?;

    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).trim().to_owned();
    if !ended.status.success() {
        let printed: String = text(&ended.stderr).chars().take(MAX_STDERR_CHARS).collect();
        return Err(format!("{name} exited with {}: {printed}", ended.status));
    }
    let printed = text(&ended.stdout);
    if printed.is_empty() {
        return Ok(Value::Null);
    }
    Ok(serde_json::from_str(&printed).unwrap_or(Value::String(printed)))
}
