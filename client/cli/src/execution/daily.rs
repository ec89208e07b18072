//! `execution daily`: entries, exits, conversions and emails by calendar day.

use crate::exit::{CliError, Exit};
use crate::table::{Align, Table};
use crate::{Output, json, show};
use jiff::Timestamp;
use serde_json::{Map, Value, json};
use sojourn_proto::v1::{DailyCounts, DailyPeriod, GetDailyCountsRequest, GetDailyCountsResponse};
use sojourn_sdk::Client;

const COUNT_COLUMNS: [&str; 6] = ["entered", "exited", "converted", "sent", "opened", "clicked"];

/// `sojourn execution daily`.
#[derive(Debug, clap::Args)]
pub struct DailyArgs {
    /// Number of days, including today; at most 90
    #[arg(long, default_value_t = 30, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    days: u32,
    /// Only this journey
    #[arg(long, value_name = "NAME")]
    journey: Option<String>,
    /// Time zone of the days [default: the workspace's]
    #[arg(long, value_name = "ZONE")]
    time_zone: Option<String>,
}

pub(super) async fn run(
    client: &Client,
    args: DailyArgs,
    output: &mut Output,
) -> Result<Exit, CliError> {
    let request = GetDailyCountsRequest {
        time_zone: args.time_zone.unwrap_or_default(),
        days: args.days,
        journey: args.journey.unwrap_or_default(),
        ..Default::default()
    };
    let all = client.daily_counts(request).await.map_err(CliError::from_query)?;

    if output.json() {
        output.value(&to_json(&all));
        return Ok(Exit::Done);
    }

    let zone = sojourn_journey::data::reading::parse_zone_name(&all.time_zone)
        .map_err(CliError::failure)?;
    let mut columns = vec![("day", Align::Left)];
    columns.extend(COUNT_COLUMNS.map(|measure| (measure, Align::Right)));
    let mut table = Table::new(&columns);

    let days = all.days.iter().map(|day| {
        let start = Timestamp::from_microsecond(day.from).unwrap_or_default();
        (start.to_zoned_datetime(zone.clone()).date().to_string(), day)
    });
    let total = all.current.iter().map(|sum| ("total".to_owned(), sum));
    let previous = all
        .previous
        .iter()
        .filter(|p| p.from >= all.complete_since)
        .map(|sum| ("period before".to_owned(), sum));
    for (label, period) in days.chain(total).chain(previous) {
        let counts = column_values(&period.total.unwrap_or_default());
        table.row([label].into_iter().chain(counts.map(show::count)));
    }
    output.data(table);

    output.talk(format_args!("days are in {}", all.time_zone));
    if all.days.iter().any(|day| day.from < all.complete_since) {
        let since = show::time(Some(all.complete_since));
        output.talk(format_args!("counts before {since} are incomplete"));
    }
    output.warn_missing_shards(&all.missing_shards);
    Ok(Exit::Done)
}

fn column_values(c: &DailyCounts) -> [u64; 6] {
    [c.entered, c.exited, c.converted, c.sent, c.opened, c.clicked]
}

fn to_json(all: &GetDailyCountsResponse) -> Value {
    let imported = all.imported.iter().map(|(journey, one)| {
        let value =
            json!({ "skipped": one.skipped, "sent_since": json::time_to_json(one.sent_since) });
        (journey.clone(), value)
    });
    json!({
        "time_zone": all.time_zone,
        "days": all.days.iter().map(period_json).collect::<Value>(),
        "current": all.current.as_ref().map(period_json),
        "previous": all.previous.as_ref().map(period_json),
        "complete_since": json::time_to_json(Some(all.complete_since)),
        "imported": imported.collect::<Map<_, _>>(),
        "missing_shards": all.missing_shards,
    })
}

fn counts_json(counts: &DailyCounts) -> Value {
    let columns = COUNT_COLUMNS.into_iter().zip(column_values(counts));
    columns.chain([("sent_untracked", counts.sent_untracked)]).collect()
}

fn period_json(period: &DailyPeriod) -> Value {
    let journeys = period.journeys.iter().map(|(name, counts)| (name.clone(), counts_json(counts)));
    json!({
        "from": json::time_to_json(Some(period.from)),
        "to": json::time_to_json(Some(period.to)),
        "total": counts_json(&period.total.unwrap_or_default()),
        "journeys": journeys.collect::<Map<_, _>>(),
    })
}
