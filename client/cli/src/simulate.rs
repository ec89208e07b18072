//! `simulate`: runs journeys on a file of signals offline, in virtual time. It uses the server's
//! rules, the readers of `signal import` and the report of `journey report`.

mod customers;
mod types;

use super::exit::{CliError, Exit};
use super::incidents::IncidentCounts;
use super::mapping::{ConsentArgs, MappingArgs};
use super::report::Report;
use super::{GlobalOpts, Output, journey, show};
use crate::period::TimeArg;
use customers::{CustomerSimulator, SimulationTotals};
use jiff::tz::TimeZone;
use sojourn_formats::{IdentifierGraph, ReadSettings, RowError, Spool, SpooledRows};
use sojourn_journey::data::member_of::MemberOf;
use sojourn_journey::data::signal as theirs;
use sojourn_journey::data::time::Time;
use sojourn_journey::data::value::Value;
use sojourn_journey::executions::event::EventKind;
use sojourn_journey::language::compiled::CompiledJourney;
use sojourn_journey::linking::Settings;
use sojourn_journey::reports::tally::{Durations, Tally};
use sojourn_journey::testing::simulate::Simulation;
use sojourn_sdk::Signal;
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use types::UnusedTypeTracker;

/// `sojourn simulate JOURNEY… --input FILE`.
#[derive(Debug, clap::Args)]
pub struct SimulateArgs {
    /// Journey files, in YAML or JSON
    #[arg(required = true, value_name = "JOURNEY")]
    journeys: Vec<PathBuf>,
    /// File of signals, in any format that `signal import` reads; can be repeated
    #[arg(long, required = true, value_name = "FILE")]
    input: Vec<PathBuf>,
    /// Audience file; can be repeated, and is required for each audience that a journey uses
    #[arg(long, value_name = "FILE")]
    audience: Vec<PathBuf>,
    #[command(flatten)]
    mapping: MappingArgs,
    #[command(flatten)]
    consent: ConsentArgs,
    /// After the last signal, advance the clock to this time, such as 2026-11-21 or
    /// 2026-11-21T10:00; in --time-zone (default UTC) unless it has an offset
    #[arg(long, value_name = "TIME")]
    until: Option<TimeArg>,
    /// Process signals in file order instead of time order
    #[arg(long)]
    file_order: bool,
    /// Link these identifiers, strongest first, as `identity put` does: crm_id,email
    #[arg(long, value_name = "NAMES", value_delimiter = ',')]
    identity: Vec<String>,
    #[command(flatten)]
    identity_flags: super::identity::IdentifierRuleArgs,
}

pub(super) fn run(
    args: &SimulateArgs,
    global: &GlobalOpts,
    output: &mut Output,
) -> Result<Exit, CliError> {
    let mapping = args.mapping.settings()?;
    let compiled = compile_journeys(args, &global.workspace, output)?;
    let audiences = journey::audiences::read_audience_files(&args.audience, output)?;
    let tally: RefCell<Tally<Durations>> = RefCell::default();
    let incidents: RefCell<IncidentCounts> = RefCell::default();
    let mut simulation = Simulation::new(compiled.iter().cloned(), &global.workspace);
    for audience in &audiences {
        simulation
            .put_audience(audience.clone())
            .map_err(|why| CliError::usage(format!("--audience: {why}")))?;
    }
    simulation
        .check_audiences()
        .map_err(|why| CliError::usage(format!("{why}; pass its file with --audience FILE")))?;

    // Customers compete for the places under an entry cap, so they cannot be simulated one at a
    // time.
    let together = compiled.iter().flat_map(|journey| &journey.entry).any(|rule| rule.is_capped());
    let identity =
        identity_settings(args).map_err(|why| CliError::usage(format!("--identity: {why}")))?;
    let (mut rows, latest) =
        read_rows(args, &mapping, together, identity.clone().map(IdentifierGraph::new), output)?;
    let zone = mapping.mapping.zone.clone().unwrap_or(TimeZone::UTC);
    let until = args.until.map(|until| until.resolve_micros(&zone));
    if until.is_some() && until < latest {
        return Err(CliError::usage("--until is before the time of the last signal"));
    }
    let end = until.or(latest).map(Time);

    if let Some(settings) = identity {
        simulation.link_identifiers(settings);
    }
    simulation.watch(|happened| {
        let event = std::slice::from_ref(happened.event);
        tally.borrow_mut().count("", happened.before, event);
        if let EventKind::Incident { place, message, .. } = &happened.event.what {
            let journey = &happened.key.journey;
            incidents.borrow_mut().add(journey, place, message.text());
        }
    });

    let named = compiled
        .iter()
        .flat_map(|journey| journey.listens.union(&journey.happened).cloned())
        .filter(|kind| !sojourn_journey::customers::notice::is_internal(kind));
    let indexed = audiences.iter().flat_map(|audience| audience.signal_types());
    let named = named.chain(indexed.map(str::to_owned));
    let mut customers =
        CustomerSimulator::new(simulation, UnusedTypeTracker::new(named.collect()), end);
    while let Some(next) = rows.next_row().map_err(|e| CliError::failure(e.to_string()))? {
        customers.process_row(next);
    }

    let SimulationTotals { types, summary, actions, problems: troubles, members } =
        customers.into_totals();
    let members_of = |name: &String| members.get(name).copied().unwrap_or(0);
    for trouble in &troubles {
        output.talk(format_args!("warning: {trouble}"));
    }

    // If no signal has a time, the clock stays at its start.
    let clock = end.or((summary.rows() > summary.failures()).then_some(Time::default()));
    let incidents = incidents.into_inner();
    let tally = tally.into_inner();
    let reports: Vec<Report> = compiled
        .iter()
        .map(|journey| {
            let stages: Vec<_> =
                journey.stages.iter().map(|s| (s.name.clone(), s.end.is_some())).collect();
            Report::from_tally(&journey.name, &stages, &tally.total("", &journey.name, 0))
        })
        .collect();

    if output.json() {
        let mut value = summary.json();
        value["reports"] = reports.iter().map(Report::json).collect();
        value["actions"] = actions.into();
        for audience in &audiences {
            value["audiences"][&audience.name]["members"] = members_of(&audience.name).into();
        }
        value["incidents"] = incidents.json();
        value["clock"] = super::json::time_to_json(clock.map(|c| c.0));
        output.value(&value);
    } else {
        for report in &reports {
            output.data(format_args!("{}\n", report.text()));
        }
        for audience in &audiences {
            let count = show::count(members_of(&audience.name));
            output.data(format_args!("members of {}: {count}", audience.name));
        }
        output.data(summary.text());
        output.talk(format_args!(
            "the clock is at {}; {} actions would have run",
            show::time(clock.map(|c| c.0)),
            show::count(actions as u64)
        ));
    }

    types.print_warnings(output);
    incidents.print(output);
    Ok(if summary.failures() > 0 || !troubles.is_empty() { Exit::No } else { Exit::Done })
}

/// Reports the problems of every journey, and fails if any has an error.
fn compile_journeys(
    args: &SimulateArgs,
    workspace: &str,
    output: &mut Output,
) -> Result<Vec<Arc<CompiledJourney>>, CliError> {
    let mut compiled = Vec::new();
    let mut invalid = Vec::new();
    for path in &args.journeys {
        match journey::compile_and_print_problems(path, output)? {
            Some(mut journey) => {
                // Set the workspace, so that splits assign customers to the same groups as on a
                // server.
                if let Some(journey) = Arc::get_mut(&mut journey) {
                    workspace.clone_into(&mut journey.workspace);
                }
                compiled.push(journey);
            }
            None => invalid.push(path.display().to_string()),
        }
    }

    if !invalid.is_empty() {
        return Err(CliError::failure(format!(
            "{}: it has errors, so nothing was simulated",
            invalid.join(", ")
        )));
    }
    Ok(compiled)
}

fn identity_settings(args: &SimulateArgs) -> Result<Option<Settings>, String> {
    let given = args.identity_flags.settings(&args.identity);
    if given == sojourn_proto::v1::IdentitySettings::default() {
        return Ok(None);
    }
    let ignored = given.ignored.iter().map(|i| theirs::Identifier::new(&i.name, &i.value));
    Settings::new(given.names, given.shared, ignored.collect::<Result<_, _>>()?).map(Some)
}

/// Reads all rows, grouped by customer unless customers are simulated `together`. Also returns the
/// latest time.
fn read_rows(
    args: &SimulateArgs,
    mapping: &ReadSettings,
    together: bool,
    mut people: Option<IdentifierGraph>,
    output: &mut Output,
) -> Result<(SpooledRows, Option<i64>), CliError> {
    let sorted = || {
        let spool = Spool::new(!args.file_order).with_stage_columns(&mapping.stage_columns);
        if together { spool } else { spool.by_customer() }
    };
    // Linked rows can be grouped only after all of them have been read.
    let mut spool = if people.is_some() { Spool::new(false) } else { sorted() };
    let mut all = 0;
    let mut without = 0;

    let mut mapping = mapping.clone();
    mapping.detect_formats(&args.input);
    let consent = args.consent.check_consent_columns(&mut mapping, &args.input)?;
    mapping.survey(&args.input);
    for (file, path) in (0..).zip(&args.input) {
        let to_error =
            |e: &dyn std::fmt::Display| CliError::failure(format!("{}: {e}", path.display()));
        let mut reader = mapping.open(path)?;
        while let Some(row) = reader.next_row().map_err(|e| to_error(&e))? {
            if let Ok(signal) = &row.signal {
                if let Some(people) = &mut people {
                    people.observe(signal);
                }
                all += 1;
                without += u64::from(signal.happened().is_none());
            }
            spool.push(file, &row).map_err(|e| to_error(&e))?;
        }

        if reader.are_rows_alike() && args.input.len() > 1 {
            output.talk(format_args!(
                "warning: {}: the rows have neither ids nor times, so the same row in two files counts twice; if a column has \
                 ids, name it with --id",
                path.display()
            ));
        }
        for note in reader.notes() {
            output.talk(format_args!("warning: {}: {note}", path.display()));
        }
    }
    for note in consent.notes() {
        output.talk(format_args!("note: {note}"));
    }

    if let Some(people) = people {
        let unsorted =
            std::mem::replace(&mut spool, sorted().with_identifier_graph(Some(people.into())));
        unsorted
            .rows()
            .and_then(|rows| rows.drain_into(&mut spool))
            .map_err(|e| CliError::failure(e.to_string()))?;
    }

    if let Some(note) = spool.order_stats().note() {
        output.talk(format_args!("warning: {note}"));
    }
    if let Some(text) = missing_times_warning(all, without) {
        output.talk(format_args!("warning: {text}"));
    }

    let latest = spool.latest_time();
    let rows = spool.rows().map_err(|e| CliError::failure(e.to_string()))?;
    Ok((rows, latest))
}

/// Explains how the clock behaves when signals have no time, or returns `None` if they all have
/// one.
fn missing_times_warning(all: u64, without: u64) -> Option<String> {
    if without == 0 {
        return None;
    }
    const TIME_COLUMN_HINT: &str = "specify the column with --time COLUMN";
    Some(if without == all {
        format!(
            "no signal has a time, so the clock stays at {} and no time passes between them; {TIME_COLUMN_HINT}",
            Time::default()
        )
    } else {
        format!(
            "{} of {} signals have no time, so each takes the time of the previous one; {TIME_COLUMN_HINT}",
            show::count(without),
            show::count(all)
        )
    })
}

/// Converts a signal for the journey rules, without validating it.
pub(super) fn convert_unvalidated(signal: &Signal) -> Result<theirs::Signal, RowError> {
    let wire = &signal.wire;
    let to_error = |column: &str, message: String| RowError { column: column.to_owned(), message };
    let object = |column: &str, json: &[u8]| -> Result<BTreeMap<String, Value>, RowError> {
        if json.is_empty() {
            return Ok(BTreeMap::new());
        }
        match Value::from_json(json) {
            Ok(Value::Map(map)) => Ok(map),
            Ok(_) => Err(to_error(column, "it is not an object".to_owned())),
            Err(e) => Err(to_error(column, e)),
        }
    };

    Ok(theirs::Signal {
        time: wire.time.map(Time),
        identifiers: wire
            .identifiers
            .iter()
            .map(|i| theirs::Identifier::new(&i.name, &i.value).map_err(|e| to_error(&i.name, e)))
            .collect::<Result<Vec<_>, _>>()?,
        data: object("data", &wire.data)?,
        attributes: object("attributes", &wire.attributes)?,
        edit_lists: wire.edit_lists,
        member_of: wire
            .member_of
            .iter()
            .map(|entry| MemberOf::new(&entry.account_id, &entry.role, entry.left))
            .collect::<Result<Vec<_>, _>>()
            .map_err(|e| to_error("member_of", e))?,
        ..theirs::Signal::new(&wire.source, &wire.id, &wire.r#type)
    })
}

/// Converts a signal and validates it as a server would.
fn convert_and_validate(signal: &Signal) -> Result<theirs::Signal, RowError> {
    let signal = convert_unvalidated(signal)?;
    signal.check().map_err(|problems| {
        let first = problems.into_iter().next();
        let (column, message) = first.unwrap_or(("", "it is not valid".to_owned()));
        RowError { column: column.to_owned(), message }
    })?;
    Ok(signal)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn signals_without_timestamps_produce_a_warning_about_the_clock() {
        assert_eq!(missing_times_warning(0, 0), None);
        assert_eq!(missing_times_warning(1, 0), None);
        let all = missing_times_warning(2, 2).unwrap_or_default();
        assert!(all.contains("stays at 1970-01-01T00:00:00Z"), "{all}");
        let some = missing_times_warning(2, 1).unwrap_or_default();
        assert!(some.starts_with("1 of 2 signals have no time"), "{some}");
    }
}
