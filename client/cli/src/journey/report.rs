//! `journey report`: prints a journey's figures.

use crate::exit::{CliError, Exit};
use crate::report::Report;
use crate::{GlobalOpts, Output};

pub(super) async fn run(
    name: &str,
    version: Option<u32>,
    global: &GlobalOpts,
    output: &mut Output,
) -> Result<Exit, CliError> {
    let client = global.client().await?;
    let mut report = Report::fetch(&client, name, version).await.map_err(CliError::from_query)?;
    let patient = crate::options::with_report_progress(&client);
    match report.fetch_results(&patient, version).await {
        Ok(None) => {}
        Ok(Some(warning)) => output.talk(format_args!("warning: {warning}")),
        Err(error) => output.talk(format_args!("warning: the results were not counted: {error}")),
    }

    if output.json() {
        output.value(&report.json());
    } else {
        output.data(report.text());
    }
    Ok(Exit::Done)
}
