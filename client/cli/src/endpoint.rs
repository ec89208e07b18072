//! `endpoint`: manages webhook destinations. Commands refer to secrets by location and never carry
//! their values.

mod limits;
mod trial;

use super::credentials::{self, CredentialArgs};
use super::exit::{CliError, Exit};
use super::table::{Align, Table};
use super::{ActorArgs, GlobalOpts, Output, args, json, show};
use sojourn_proto::v1;
use std::collections::BTreeSet;
use std::path::PathBuf;
use std::time::Duration;

/// `sojourn endpoint …`.
// Only one value exists, so its size does not matter.
#[allow(clippy::large_enum_variant)]
#[derive(Debug, clap::Subcommand)]
pub enum EndpointCommand {
    /// Create or update an endpoint
    ///
    /// Limits that you leave out return to their defaults, unless the endpoint belongs to an
    /// integration.
    Put(PutArgs),
    /// List endpoints and their delivery status
    List,
    /// Show an endpoint's credentials and operations
    Show(ShowArgs),
    /// Call an endpoint once, and show the request and the response without their secrets
    ///
    /// The request is real unless you add --dry-run or the workspace is a sandbox. Exits with code
    /// 1 if the call fails, or 3 if its outcome is unknown.
    #[command(visible_alias = "test")]
    Try(trial::TryArgs),
    /// Delete an endpoint
    Delete(DeleteArgs),
}

/// `sojourn endpoint put NAME --url URL`.
#[derive(Debug, clap::Args)]
pub struct PutArgs {
    /// Name that journeys use for the endpoint
    name: String,
    /// URL to send webhooks to, or the base URL of the operations (http or https)
    #[arg(long)]
    url: String,
    /// Definition in YAML or JSON, with authentication and operations [default: keep the current
    /// one]
    #[arg(long, value_name = "FILE")]
    file: Option<PathBuf>,
    #[command(flatten)]
    credentials: CredentialArgs,
    /// Environment variable on the server that holds one or more signing secrets (`whsec_` followed
    /// by base64)
    #[arg(long, value_name = "NAME", conflicts_with = "secret_file")]
    secret_env: Option<String>,
    /// File on the server that holds the signing secret, or `secret:NAME` for a stored secret
    #[arg(long, value_name = "PATH")]
    secret_file: Option<String>,
    /// How long to wait for a response [default: 15s]
    #[arg(long, value_name = "TIME", value_parser = args::parse_duration)]
    timeout: Option<Duration>,
    /// Maximum attempts per webhook, not counting 429 and 503 responses [default: as many as fit in
    /// 3 days]
    #[arg(long, value_name = "N")]
    attempts: Option<u32>,
    /// Delay before the first retry [default: 1s]
    #[arg(long, value_name = "TIME", value_parser = args::parse_duration)]
    backoff_first: Option<Duration>,
    /// Maximum delay between retries [default: 1h, or 10m with --attempts]
    #[arg(long, value_name = "TIME", value_parser = args::parse_duration)]
    backoff_max: Option<Duration>,
    /// Maximum number of concurrent requests [default: 16]
    #[arg(long, value_name = "N")]
    concurrency: Option<u32>,
    /// Maximum requests per second, in bursts of up to one second's worth [default: no limit]
    #[arg(long, value_name = "N")]
    rate: Option<f64>,
    /// Number of consecutive failures that opens the circuit breaker [default: 10]
    #[arg(long, value_name = "N")]
    breaker_failures: Option<u32>,
    /// How long the breaker stays open before a trial request [default: 30s]
    #[arg(long, value_name = "TIME", value_parser = args::parse_duration)]
    breaker_pause: Option<Duration>,
    #[command(flatten)]
    by: ActorArgs,
}

/// `sojourn endpoint show NAME`.
#[derive(Debug, clap::Args)]
pub struct ShowArgs {
    /// Endpoint name
    name: String,
    /// Print only the definition, in the form that `put --file` takes
    #[arg(long)]
    definition: bool,
}

/// `sojourn endpoint delete NAME`.
#[derive(Debug, clap::Args)]
pub struct DeleteArgs {
    /// Endpoint name
    name: String,
    #[command(flatten)]
    by: ActorArgs,
}

pub(super) async fn run(
    command: EndpointCommand,
    global: &GlobalOpts,
    output: &mut Output,
) -> Result<Exit, CliError> {
    let client = global.client().await?;
    match command {
        EndpointCommand::Put(put) => {
            let mut endpoint = v1::Endpoint {
                name: put.name,
                url: put.url,
                definition: put.file.map(read_definition).transpose()?.unwrap_or_default(),
                credentials: put.credentials.into_proto(),
                secret_env: put.secret_env.unwrap_or_default(),
                secret_file: put.secret_file.unwrap_or_default(),
                timeout_ms: flag_as_millis("timeout", put.timeout)?,
                attempts: put.attempts.unwrap_or_default(),
                backoff_first_ms: flag_as_millis("backoff-first", put.backoff_first)?,
                backoff_max_ms: flag_as_millis("backoff-max", put.backoff_max)?,
                concurrency: validate_count("concurrency", put.concurrency)?,
                rate: validate_rate(put.rate)?,
                breaker_failures: validate_count("breaker-failures", put.breaker_failures)?,
                breaker_pause_ms: flag_as_millis("breaker-pause", put.breaker_pause)?,
                ..Default::default()
            };

            let reset = limits::keep_omitted_limits_or_warn(&client, &mut endpoint).await?;
            let saved = client.put_endpoint_with_warnings(endpoint, put.by.name()).await?;
            for warning in saved.warnings.iter().chain(&reset) {
                output.talk(format_args!("warning: {warning}"));
            }

            let endpoint = saved.endpoint.unwrap_or_default();
            if output.json() {
                output.value(&json::endpoint_to_json(&endpoint));
            } else {
                output.talk(format_args!("endpoint {} is at {}", endpoint.name, endpoint.url));
            }
        }

        EndpointCommand::List => {
            let response = client.endpoint_states().await.map_err(CliError::from_query)?;
            let endpoints = &response.endpoints;
            let state = |e: &v1::Endpoint| response.states.iter().find(|s| s.name == e.name);
            if output.json() {
                output.value(
                    &endpoints.iter().map(|e| json::endpoint_state_to_json(e, state(e))).collect(),
                );
            } else if endpoints.is_empty() {
                output.talk("no endpoints; create one with `sojourn endpoint put NAME --url URL`");
            } else {
                output.data(endpoints_table(&response));
            }
        }

        EndpointCommand::Show(args) => {
            let all = client.endpoint_states().await.map_err(CliError::from_query)?;
            show_endpoint(&all, &args, output)?;
        }
        EndpointCommand::Try(args) => return trial::run(&client, args, output).await,
        EndpointCommand::Delete(delete) => {
            client.delete_endpoint(&delete.name, delete.by.name()).await?;
            output.talk(format_args!("endpoint {} deleted", delete.name));
        }
    }

    Ok(Exit::Done)
}

fn read_definition(path: PathBuf) -> Result<String, CliError> {
    match sojourn_formats::read_text(&path) {
        Ok(text) if text.trim().is_empty() => Err(CliError::failure(format!(
            "{} is empty; to remove the definition, use a file that contains `{{}}`",
            path.display()
        ))),
        Ok(text) => Ok(text),
        Err(error) => Err(CliError::failure(format!("{}: {error}", path.display()))),
    }
}

fn show_endpoint(
    all: &v1::ListEndpointsResponse,
    args: &ShowArgs,
    output: &mut Output,
) -> Result<(), CliError> {
    let name = &args.name;
    let endpoint = all.endpoints.iter().find(|e| e.name == *name).ok_or_else(|| {
        CliError::failure(format!(
            "there is no endpoint {name}; `sojourn endpoint list` shows them"
        ))
    })?;
    let state = all.states.iter().find(|s| s.name == *name);
    let operations: Vec<_> =
        all.operations.iter().filter(|op| op.endpoint == *name).cloned().collect();

    if output.json() {
        let mut value = json::endpoint_state_to_json(endpoint, state);
        value["operations"] = operations_json(&operations);
        output.value(&value);
    } else if args.definition {
        output.data(endpoint.definition.trim_end());
    } else {
        output.data(format_args!("endpoint    {name}\nurl         {}", endpoint.url));
        if let Some(state) = state {
            output.data(format_args!("breaker     {}", breaker_text(state)));
        }
        for one in &endpoint.credentials {
            output.data(format_args!(
                "credential  {} in {}",
                one.name,
                credentials::file_or_variable_text(one)
            ));
        }
        if !operations.is_empty() {
            output.data(format_args!("\n{}", operations_table(&operations)));
        }
    }
    Ok(())
}

/// Lists operations, with optional inputs in brackets.
pub(super) fn operations_table(operations: &[v1::EndpointOperation]) -> Table {
    let mut table =
        Table::new(&["operation", "inputs", "description"].map(|name| (name, Align::Left)));
    for operation in operations {
        let inputs = operation
            .inputs
            .iter()
            .map(
                |input| {
                    if input.optional { format!("[{}]", input.name) } else { input.name.clone() }
                },
            )
            .collect::<Vec<_>>()
            .join(" ");
        table.row([operation.name.clone(), inputs, operation.description.clone()]);
    }
    table
}

pub(super) fn operations_json(operations: &[v1::EndpointOperation]) -> serde_json::Value {
    let input = |i: &v1::OperationInput| serde_json::json!({ "name": i.name, "description": i.description, "type": i.r#type, "optional": i.optional });
    let operation = |op: &v1::EndpointOperation| {
        serde_json::json!({
            "name": op.name, "description": op.description, "method": op.method, "path": op.path,
            "message": op.message, "inputs": op.inputs.iter().map(input).collect::<Vec<_>>(),
        })
    };
    operations.iter().map(operation).collect()
}

fn flag_as_millis(flag: &str, time: Option<Duration>) -> Result<u32, CliError> {
    match time {
        None => Ok(0),
        Some(time) => match u32::try_from(time.as_millis()) {
            // The API would treat 0 as the default.
            Ok(0) => Err(CliError::usage(format!("--{flag} must be greater than 0"))),
            Ok(ms) => Ok(ms),
            Err(_) => {
                Err(CliError::usage(format!("--{flag} is too long, expected at most 49 days")))
            }
        },
    }
}

fn validate_count(flag: &str, number: Option<u32>) -> Result<u32, CliError> {
    match number {
        None => Ok(0),
        // The API would treat 0 as the default.
        Some(0) => Err(CliError::usage(format!("--{flag} must be greater than 0"))),
        Some(number) => Ok(number),
    }
}

fn validate_rate(rate: Option<f64>) -> Result<f64, CliError> {
    match rate {
        None => Ok(0.0),
        Some(rate) if rate.is_finite() && rate > 0.0 => Ok(rate),
        Some(rate) => Err(CliError::usage(format!("--rate is {rate}, but must be greater than 0"))),
    }
}

fn endpoints_table(response: &v1::ListEndpointsResponse) -> Table {
    let mut table = Table::new(&[
        ("name", Align::Left),
        ("url", Align::Left),
        ("secret", Align::Left),
        ("attempts", Align::Right),
        ("timeout", Align::Right),
        ("concurrency", Align::Right),
        ("rate", Align::Right),
        ("breaker", Align::Left),
        ("running", Align::Right),
        ("waiting", Align::Right),
    ]);

    for e in &response.endpoints {
        let secret = match (e.secret_env.as_str(), e.secret_file.as_str()) {
            ("", "") => "none".to_owned(),
            (env, "") => format!("${env}"),
            (_, file) => file.to_owned(),
        };
        // 0 stands for the default, which the help of `put` documents.
        let or = |number: u32, default: u32| if number == 0 { default } else { number };
        let state = response.states.iter().find(|s| s.name == e.name);
        let timeout = format!("{} ms", or(e.timeout_ms, 15_000));

        table.row([
            e.name.clone(),
            e.url.clone(),
            secret,
            Some(e.attempts)
                .filter(|n| *n > 0)
                .map_or_else(|| "3 days".to_owned(), |n| n.to_string()),
            timeout,
            or(e.concurrency, 16).to_string(),
            Some(e.rate).filter(|r| *r > 0.0).map_or_else(|| "-".to_owned(), |r| format!("{r}/s")),
            state.map_or_else(|| "-".to_owned(), breaker_text),
            state.map_or_else(|| "-".to_owned(), |s| show::count(s.running)),
            state.map_or_else(|| "-".to_owned(), |s| show::count(s.waiting)),
        ]);
    }
    table
}

/// The unavailable endpoints that pending actions are waiting for.
pub(super) async fn describe_blocking_endpoints(
    client: &sojourn_sdk::Client,
    execution: &v1::Execution,
) -> Vec<String> {
    let to: BTreeSet<&str> = execution
        .owed
        .iter()
        .filter_map(|o| o.action.as_ref())
        .map(|a| a.to.as_str())
        .filter(|to| !to.is_empty())
        .collect();
    if to.is_empty() {
        return Vec::new();
    }
    // The state is only extra information, so the command succeeds without it.
    let states = client.endpoint_states().await.unwrap_or_default().states;
    states
        .iter()
        .filter(|s| to.contains(s.name.as_str()))
        .filter(|s| s.breaker() != v1::Breaker::Closed)
        .map(|s| format!("endpoint   {}: {}", s.name, breaker_text(s)))
        .collect()
}

/// `closed`, or why nothing is sent, since when, and when the next attempt comes or what to do:
/// `open until 2026-11-22T01:00:00.000Z, failing since 2026-11-22T00:10:00.000Z (10 failures: 503
/// …)`.
fn breaker_text(state: &v1::EndpointState) -> String {
    let since = show::time(state.failing_since);
    if state.disabled {
        let error: String = state.error.chars().take(120).collect();
        return format!("disabled since {since}, until you run `endpoint put` again: {error}");
    }
    let mut text = show::breaker_state_name(state).replace('_', "-");
    if state.open_until.is_some() {
        text.push_str(&format!(" until {}", show::time(state.open_until)));
    }
    if state.failures > 0 {
        if state.failing_since.is_some() {
            text.push_str(&format!(", failing since {since}"));
        }
        let error: String = state.error.chars().take(120).collect();
        text.push_str(&format!(" ({} failures: {error})", state.failures));
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_circuit_breaker_text_says_what_failed_since_when_and_what_happens_next() {
        let open = v1::EndpointState {
            breaker: v1::Breaker::Open.into(),
            failures: 3,
            open_until: Some(1_317_422_324_546_000),
            failing_since: Some(1_317_422_320_000_000),
            error: "connection refused".into(),
            ..Default::default()
        };
        assert_eq!(
            breaker_text(&open),
            "open until 2011-09-30T22:38:44.546Z, failing since 2011-09-30T22:38:40.000Z (3 failures: connection refused)"
        );
        let gone = v1::EndpointState {
            disabled: true,
            open_until: None,
            error: "answered 410 Gone".into(),
            ..open
        };
        assert_eq!(
            breaker_text(&gone),
            "disabled since 2011-09-30T22:38:40.000Z, until you run `endpoint put` again: answered 410 Gone"
        );
    }
}
