//! `journey report`: prints a journey's figures, and warns about stranded customers.

use crate::exit::{CliError, Exit};
use crate::report::Report;
use crate::{GlobalOpts, Output};
use serde_json::json;

pub(super) async fn run(
    name: &str,
    version: Option<u32>,
    global: &GlobalOpts,
    output: &mut Output,
) -> Result<Exit, CliError> {
    let client = global.client().await?;
    let mut report = Report::fetch(&client, name, version).await.map_err(CliError::from_query)?;
    let patient = crate::options::with_report_progress(&client);
    if let Err(error) = report.fetch_goal(&patient, version).await {
        output.talk(format_args!("warning: the goal was not counted: {error}"));
    }
    if !output.json() {
        output.data(report.text());
    }

    let stranded = match client.stranded(name, version).await {
        Ok(found) if found.customers > 0 => Some(found),
        Ok(found) => {
            if found.at_least && !output.json() {
                output.talk(
                    "only some executions were checked for signals that arrived out of order",
                );
            }
            None
        }
        Err(error) => {
            output.talk(format_args!("warning: stranded customers were not counted: {error}"));
            None
        }
    };

    if output.json() {
        let mut value = report.json();
        if let Some(found) = stranded {
            value["stranded"] = json!({
                "customers": found.customers, "executions": found.executions, "recoverable": found.recoverable,
                "examples": found.examples, "at_least": found.at_least, "advice": found.advice,
            });
        }
        output.value(&value);
    } else if let Some(found) = stranded {
        output.data(format_args!("\n{}", found.advice));
        if let Some(example) = found.examples.first() {
            output.data(format_args!("for an example, run `sojourn execution why {example}`"));
        }
    }
    Ok(Exit::Done)
}
