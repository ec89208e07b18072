//! `revenue`: shows what customers bought, and which emails earned it.

mod orders;

use crate::exit::{CliError, Exit};
use crate::report::revenue::{
    CREDITED_PARTS, Part, amounts_text, count_orders, journey_text, progress_text, results_json,
};
use crate::table::{Align, Table};
use crate::{GlobalOpts, Output, show};
use sojourn_proto::v1;
use sojourn_sdk::Client;

const NO_PURCHASES_MESSAGE: &str =
    "no signal type counts as a purchase yet; see `sojourn docs measure/revenue`";

/// `sojourn revenue …`.
#[derive(Debug, clap::Subcommand)]
pub enum RevenueCommand {
    /// Show the revenue of the workspace, a journey or a broadcast
    Show(ScopeArgs),
    /// List the orders behind an amount, or a customer's orders, with why each was credited
    Orders(orders::OrdersArgs),
}

/// Selects whose revenue is meant, and when.
#[derive(Debug, clap::Args)]
pub struct ScopeArgs {
    /// Only this journey
    #[arg(long, value_name = "NAME")]
    journey: Option<String>,
    /// Only the emails of this version of the journey
    #[arg(long, value_name = "N", requires = "journey")]
    version: Option<u32>,
    /// Only this broadcast
    #[arg(long, value_name = "NAME", conflicts_with = "journey")]
    broadcast: Option<String>,
    /// Number of days, including today; at most 90 [default: all time]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    days: Option<u32>,
}

impl ScopeArgs {
    async fn fetch(&self, client: &Client) -> Result<v1::GetResultsResponse, CliError> {
        let request = v1::GetResultsRequest {
            journey: self.journey.clone().unwrap_or_default(),
            broadcast: self.broadcast.clone().unwrap_or_default(),
            version: self.version.unwrap_or_default(),
            days: self.days.unwrap_or_default(),
            ..Default::default()
        };
        client.results(request).await.map_err(CliError::from_query)
    }

    /// The results of the selected journey or broadcast.
    fn find<'a>(&self, period: &'a v1::ResultsPeriod) -> Option<&'a v1::JourneyResults> {
        let journey = self.journey.as_ref().and_then(|name| period.journeys.get(name));
        journey.or_else(|| period.broadcasts.get(self.broadcast.as_ref()?))
    }
}

pub(super) async fn run(
    command: RevenueCommand,
    global: &GlobalOpts,
    output: &mut Output,
) -> Result<Exit, CliError> {
    let client = global.client().await?;
    match command {
        RevenueCommand::Show(scope) => show_revenue(&client, &scope, output).await?,
        RevenueCommand::Orders(args) => orders::list(&client, args, output).await?,
    }
    Ok(Exit::Done)
}

async fn show_revenue(
    client: &Client,
    scope: &ScopeArgs,
    output: &mut Output,
) -> Result<(), CliError> {
    let results = scope.fetch(client).await?;
    if let Some(progress) = results.progress {
        return Err(CliError::failure(progress_text(progress)));
    }
    output.warn_missing_shards(&results.missing_shards);
    if output.json() {
        output.value(&results_json(&results));
        return Ok(());
    }

    let current = results.current.unwrap_or_default();
    let is_complete = |period: &v1::ResultsPeriod| period.from >= Some(results.complete_since);
    let previous = results.previous.filter(is_complete);
    match scope.find(&current) {
        _ if !results.counts_purchases => output.talk(NO_PURCHASES_MESSAGE),
        Some(own) => {
            output.data(journey_text(own));
            if let Some(previous) = previous.filter(|_| !own.untracked) {
                let before = amounts_text(&previous.revenue, |one| one.credited);
                output.data(format!("\nperiod before: {before}"));
            }
        }
        None => {
            output.data(totals_table(&current, previous.as_ref()));
            let earners = earners_table(&current);
            if !earners.is_empty() {
                output.data(format!("\n{earners}"));
            }
        }
    }

    if let Some(links) = results.links.filter(|counted| !counted.links.is_empty()) {
        output.data(format!("\n{}", links_table(links)));
    }
    Ok(())
}

fn totals_table(current: &v1::ResultsPeriod, previous: Option<&v1::ResultsPeriod>) -> Table {
    let mut columns = vec![("", Align::Left), ("orders", Align::Right), ("revenue", Align::Right)];
    columns.extend(previous.map(|_| ("period before", Align::Right)));

    let mut table = Table::new(&columns);
    let mut add = |heading: String, part: Part| {
        let orders = show::count(count_orders(&current.revenue, part));
        let mut cells = vec![heading, orders, amounts_text(&current.revenue, part)];
        cells.extend(previous.map(|period| amounts_text(&period.revenue, part)));
        table.row(cells);
    };
    add("all orders".to_owned(), |one| one.total);
    add("credited to an email".to_owned(), |one| one.credited);
    for (heading, part) in CREDITED_PARTS {
        add(format!("  {heading}"), part);
    }
    add("not credited".to_owned(), |one| one.uncredited);
    table
}

fn earners_table(period: &v1::ResultsPeriod) -> Table {
    let mut table = Table::new(&[
        ("name", Align::Left),
        ("kind", Align::Left),
        ("orders", Align::Right),
        ("revenue", Align::Right),
        ("of which only sent", Align::Right),
    ]);
    for (kind, all) in [("journey", &period.journeys), ("broadcast", &period.broadcasts)] {
        for (name, results) in all.iter().filter(|(_, results)| !results.revenue.is_empty()) {
            table.row([
                name.clone(),
                kind.to_owned(),
                show::count(count_orders(&results.revenue, |one| one.credited)),
                amounts_text(&results.revenue, |one| one.credited),
                amounts_text(&results.revenue, |one| one.sent_only),
            ]);
        }
    }
    table
}

fn links_table(counted: v1::LinkResults) -> Table {
    let mut table = Table::new(&[("link", Align::Left), ("clicks", Align::Right)]);
    for link in counted.links {
        table.row([link.url.replace(char::is_control, ""), show::count(link.clicks)]);
    }
    if counted.other_clicks > 0 {
        table.row(["other links".to_owned(), show::count(counted.other_clicks)]);
    }
    table
}
