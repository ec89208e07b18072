//! `execution weekly`: entries, exits, conversions and deadlines by calendar week.

use crate::exit::{CliError, Exit};
use crate::period::TimeArg;
use crate::table::{Align, Table};
use crate::{Output, json, show};
use jiff::Timestamp;
use jiff::tz::TimeZone;
use serde_json::{Map, Value, json};
use sojourn_proto::v1::{ActivityCounts, CountByWeekRequest, PeriodCounts};
use sojourn_sdk::Client;

/// `sojourn execution weekly`.
#[derive(Debug, clap::Args)]
pub struct WeeklyArgs {
    /// Number of weeks, including the current one
    #[arg(long, default_value_t = 12, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    weeks: u32,
    /// Only this journey; may be repeated
    #[arg(long, value_name = "NAME")]
    journey: Vec<String>,
    /// Time zone in which weeks start on Monday [default: the workspace's]
    #[arg(long, value_name = "ZONE")]
    time_zone: Option<String>,
    /// End with the week that contains this time, such as 2026-11-21 or 30d; in --time-zone unless
    /// it has an offset [default: now]
    #[arg(long, value_name = "TIME")]
    at: Option<TimeArg>,
}

/// The zone with this name, or the workspace's if the name is empty.
async fn resolve_time_zone(client: &Client, name: &str) -> Result<TimeZone, CliError> {
    if !name.is_empty() {
        return sojourn_journey::data::reading::parse_zone_name(name).map_err(CliError::failure);
    }
    // Get the workspace's time zone from a one-week count, because that needs no extra permission.
    let request = CountByWeekRequest { weeks: 1, ..Default::default() };
    let counted = client.count_by_week(request).await.map_err(CliError::from_query)?;
    sojourn_journey::data::reading::parse_zone_name(&counted.time_zone).map_err(CliError::failure)
}

pub(super) async fn run(
    client: &Client,
    args: WeeklyArgs,
    output: &mut Output,
) -> Result<Exit, CliError> {
    let time_zone = args.time_zone.unwrap_or_default();
    let at = match args.at {
        Some(at) if at.needs_zone() => {
            Some(at.resolve_micros(&resolve_time_zone(client, &time_zone).await?))
        }
        at => at.map(|at| at.resolve_micros(&TimeZone::UTC)),
    };
    let request = CountByWeekRequest {
        time_zone,
        weeks: args.weeks,
        journeys: args.journey,
        at,
        ..Default::default()
    };
    let all = client.count_by_week(request).await.map_err(CliError::from_query)?;

    if output.json() {
        output.value(&json!({
            "time_zone": all.time_zone,
            "weeks": all.weeks.iter().map(period_json).collect::<Value>(),
            "previous_to_date": all.previous_to_date.as_ref().map(period_json),
            "next_week": all.next_week.as_ref().map(period_json),
            "at_least": all.at_least,
            "missing_shards": all.missing_shards,
        }));
        return Ok(Exit::Done);
    }

    let zone = sojourn_journey::data::reading::parse_zone_name(&all.time_zone)
        .map_err(CliError::failure)?;
    let mut table = Table::new(&[
        ("week of", Align::Left),
        ("entered", Align::Right),
        ("exited", Align::Right),
        ("converted", Align::Right),
        ("deadlines", Align::Right),
    ]);
    for week in &all.weeks {
        let start = Timestamp::from_microsecond(week.from).unwrap_or_default();
        let monday = start.to_zoned_datetime(zone.clone()).date().to_string();
        let total = week.total.unwrap_or_default();
        let counts = [total.entered, total.exited, total.converted, total.due];
        table.row([monday].into_iter().chain(counts.map(show::count)));
    }
    output.data(table);

    let before = all.previous_to_date.and_then(|period| period.total).unwrap_or_default();
    output.data(format_args!(
        "\nBy the same time a week earlier, {} had entered and {} had exited. Weeks are in {}.",
        show::count(before.entered),
        show::count(before.exited),
        all.time_zone
    ));

    if all.at_least {
        output.talk("these counts are too low because the scan ran out of time; raise --deadline");
    }
    output.warn_missing_shards(&all.missing_shards);
    Ok(Exit::Done)
}

fn counts_json(counts: &ActivityCounts) -> Value {
    json!({ "entered": counts.entered, "exited": counts.exited, "converted": counts.converted, "due": counts.due })
}

fn period_json(period: &PeriodCounts) -> Value {
    let journeys = period.journeys.iter().map(|(name, counts)| (name.clone(), counts_json(counts)));
    json!({
        "from": json::time_to_json(Some(period.from)),
        "to": json::time_to_json(Some(period.to)),
        "total": counts_json(&period.total.unwrap_or_default()),
        "journeys": journeys.collect::<Map<_, _>>(),
    })
}
