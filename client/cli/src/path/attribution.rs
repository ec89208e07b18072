//! `path attribution`: attributes conversions to channels, from a table of paths.

use crate::Output;
use crate::exit::{CliError, Exit};
use crate::mapping::MappingArgs;
use crate::skipped_events::SkippedEvents;
use serde_json::{Map, Value};
use sojourn_formats::{Format, OpenError, Reader, RowError};
use sojourn_paths::attribution::{PathError, TouchPaths};
use sojourn_sdk::{Identifier, Signal};
use std::path::{Path, PathBuf};
use tempfile::NamedTempFile;

const PATH_COLUMN: &str = "path";
const CONVERSIONS_COLUMN: &str = "total_conversions";
const NON_CONVERSIONS_COLUMN: &str = "total_null";
const VALUE_COLUMN: &str = "total_conversion_value";

/// `sojourn path attribution FILE`.
#[derive(Debug, clap::Args)]
pub struct AttributionArgs {
    /// Table with the columns path (such as mail > ads > shop), total_conversions and, optionally,
    /// total_null (customers who did not convert) and total_conversion_value; - reads stdin
    #[arg(value_name = "FILE")]
    file: PathBuf,
    #[command(flatten)]
    mapping: MappingArgs,
}

pub(super) fn run(args: &AttributionArgs, output: &mut Output) -> Result<Exit, CliError> {
    let to_error =
        |e: &dyn std::fmt::Display| CliError::failure(format!("{}: {e}", args.file.display()));
    // Finding the optional columns takes several attempts, and a pipe can be read only once.
    let copy = copy_of_pipe(&args.file).map_err(|e| to_error(&e))?;
    let file = copy.as_ref().map_or(args.file.as_path(), NamedTempFile::path);
    let (mut reader, counts) = open_attribution_table(file, &args.mapping)?;
    let mut touches = TouchPaths::new(counts[2].is_some());
    let mut left_out = SkippedEvents::default();
    while let Some(row) = reader.next_row().map_err(|e| to_error(&e))? {
        let added = row.signal.and_then(|row| add_row(&row, &counts, &mut touches));
        if let Err(error) = added {
            left_out.add(error, row.line);
        }
    }
    left_out.print_warnings("row", output);
    if touches.is_empty() {
        return Err(to_error(&"it has no valid rows"));
    }
    output.value(&touches.report());
    Ok(Exit::Done)
}

fn copy_of_pipe(file: &Path) -> std::io::Result<Option<NamedTempFile>> {
    let mut pipe: Box<dyn std::io::Read> = if file.as_os_str() == "-" {
        Box::new(std::io::stdin())
    } else if file.exists() && !file.is_file() {
        Box::new(std::fs::File::open(file)?)
    } else {
        return Ok(None);
    };
    let mut copy = NamedTempFile::with_prefix("stdin-")?;
    std::io::copy(&mut pipe, &mut copy)?;
    Ok(Some(copy))
}

/// The columns with the conversions, the paths that did not convert, and the value of the
/// conversions.
type ConversionColumns = [Option<String>; 3];

fn open_attribution_table(
    file: &Path,
    flags: &MappingArgs,
) -> Result<(Reader, ConversionColumns), CliError> {
    let mut mapping = flags.settings()?;
    mapping.keep_types = true;
    mapping.without_ids = true;
    mapping.format.get_or_insert(Format::Csv);
    let path = mapping.kind.get_or_insert_with(|| PATH_COLUMN.to_owned()).clone();
    // Rows have no customer, so the path serves as their identifier.
    mapping.customer = vec![Identifier::new(PATH_COLUMN, path)];

    let plain = |name: &str| name.strip_suffix(":number").unwrap_or(name).to_owned();
    let given = mapping.data.take();
    let mut open = |columns: ConversionColumns| {
        let numbers = columns.iter().flatten().map(|name| format!("{name}:number"));
        mapping.data = Some(numbers.collect());
        mapping.open(file).map(|reader| (reader, columns))
    };
    if let Some(given) = given {
        return Ok(open([0, 1, 2].map(|at| given.get(at).map(|name| plain(name))))?);
    }

    let columns = |nulls: Option<&str>, value: Option<&str>| {
        [Some(CONVERSIONS_COLUMN), nulls, value].map(|name| name.map(str::to_owned))
    };
    for (nulls, value) in [
        (Some(NON_CONVERSIONS_COLUMN), Some(VALUE_COLUMN)),
        (Some(NON_CONVERSIONS_COLUMN), None),
        (None, Some(VALUE_COLUMN)),
    ] {
        match open(columns(nulls, value)) {
            Err(OpenError::Mapping(_)) => {}
            opened => return Ok(opened?),
        }
    }
    Ok(open(columns(None, None))?)
}

fn add_row(
    row: &Signal,
    columns: &ConversionColumns,
    touches: &mut TouchPaths,
) -> Result<(), RowError> {
    let data: Map<String, Value> = serde_json::from_slice(row.data_json()).unwrap_or_default();
    let [conversions, nulls, value] = columns.each_ref().map(|name| {
        name.as_ref().and_then(|name| data.get(name)).and_then(Value::as_f64).unwrap_or_default()
    });
    touches.add(row.kind(), conversions, nulls, value).map_err(|error| RowError {
        column: match error {
            PathError::Count(_) => {
                columns[..2].iter().flatten().map(String::as_str).collect::<Vec<_>>().join(", ")
            }
            _ => PATH_COLUMN.to_owned(),
        },
        message: error.to_string(),
    })
}
