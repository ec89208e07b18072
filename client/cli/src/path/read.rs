//! Loads a file into an in-memory event log, using the readers of `signal import` but keeping the
//! original activity names.

use super::properties::PropertySources;
use crate::Output;
use crate::exit::CliError;
use crate::mapping::MappingArgs;
use crate::simulate::convert_unvalidated;
use crate::skipped_events::SkippedEvents;
use jiff::Timestamp;
use jiff::tz::TimeZone;
use serde_json::{Map, Value};
use sha2::{Digest as _, Sha256};
use sojourn_formats::{
    Format, ReadSettings, Reader, Row, RowError, RowOrderStats, Spool, TypeNames,
};
use sojourn_journey::reports::marks::Conditions;
use sojourn_paths::{Definition, Event, Log, LogBuilder, Query};
use sojourn_sdk::{Identifier, Signal};
use std::collections::{BTreeMap, HashSet};
use std::io;
use std::path::{Path, PathBuf};

/// The conventional column names of tables converted from XES.
const CASE_COLUMN: &str = "case:concept:name";
const ACTIVITY_COLUMN: &str = "concept:name";
const TIME_COLUMN: &str = "time:timestamp";
const LIFECYCLE_COLUMN: &str = "lifecycle:transition";

/// The signal data that a definition needs.
pub(super) struct StageConditions<'a> {
    pub definition: &'a Definition,
    pub conditions: Conditions,
}

/// How activities are named.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ActivityNaming {
    /// By their names in the file.
    Texts,
    /// By signal type, as in journeys. Queries may also use the file's names.
    Types,
    /// By their names in the file. Queries may also use signal types.
    Titles,
}

/// Reads the events of the files that the query is about.
pub(super) fn read_log(
    files: &[PathBuf],
    query: &Query,
    flags: &MappingArgs,
    called: ActivityNaming,
    asked: Option<&StageConditions<'_>>,
    output: &mut Output,
) -> Result<(Log, SkippedEvents), CliError> {
    let keys = EventKeys::new(query);
    let properties = PropertySources::new(query)?;

    let mut inputs = Vec::new();
    for path in files {
        let mut mapping = build_read_settings(path, query, flags, &keys)?;
        if asked.is_some() || !properties.names.is_empty() {
            // Conditions and properties may read any field, so keep all data that the flags select.
            mapping.data = flags.mapping()?.data;
        }
        mapping.keep_types = called == ActivityNaming::Texts;
        // With several files, rows need IDs for deduplication: exports often overlap, and a server
        // would count shared rows once.
        mapping.without_ids = files.len() == 1;
        inputs.push((path.as_path(), mapping));
    }

    unify_signal_types_across_files(files, &mut inputs);

    let has_ids = inputs.iter().any(|(_, mapping)| mapping.id.is_some() || !mapping.without_ids);
    let start = || {
        let mut log = match &keys.start {
            Some(_) => LogBuilder::with_start_times(),
            None => LogBuilder::default(),
        };
        log.declare_event_properties(properties.names.iter().cloned());
        PartialLog {
            log,
            left_out: SkippedEvents::default(),
            ids: has_ids.then(DuplicateDetector::default),
        }
    };
    let add = |loaded: &mut PartialLog, row: Row| {
        if let Some(ids) = &mut loaded.ids
            && let Ok(signal) = &row.signal
            && !ids.is_new(signal)
        {
            return;
        }
        let added = row.signal.and_then(|signal| {
            let is_added = keys.add_event_to_log(&signal, asked, &mut loaded.log)?;
            properties.record(&signal, is_added, &mut loaded.log)
        });
        if let Err(error) = added {
            loaded.left_out.add(error, row.line);
        }
    };

    let mut loaded = start();
    let mut course = RowOrderStats::default();
    let mut titles = BTreeMap::new();
    for (path, mapping) in &inputs {
        let reader = for_each_row(path, mapping, |row| {
            if let Ok(signal) = &row.signal {
                course.observe(signal);
            }
            add(&mut loaded, row);
            Ok(())
        })?;
        for note in reader.notes() {
            output.talk(format_args!("{}: {note}", path.display()));
        }
        titles.extend(reader.titles().map(|(kind, title)| (kind.to_owned(), title.to_owned())));
    }

    let has_stage_columns = inputs.iter().any(|(_, mapping)| !mapping.stage_columns.is_empty());
    if course.is_newest_first() && course.tie_count() > 0 && !has_stage_columns {
        if files.iter().all(|path| path.is_file()) {
            output.talk("the newest rows come first, so events with equal times are read from the bottom up");
            loaded = start();
            let mut spool = Spool::new(true);
            for (path, mapping) in &inputs {
                for_each_row(path, mapping, |row| spool.push(0, &row))?;
            }
            let to_error = |e: io::Error| CliError::failure(e.to_string());
            let mut rows = spool.rows().map_err(to_error)?;
            while let Some(next) = rows.next_row().map_err(to_error)? {
                add(&mut loaded, next.row);
            }
        } else {
            output.talk(
                "warning: the newest rows come first, so events with equal times may be in reverse order; to correct \
                 that, pass a file instead of a pipe",
            );
        }
    }

    let PartialLog { mut log, left_out, ids } = loaded;
    left_out.print_warnings("event", output);
    warn_duplicate_rows(ids.map_or(0, |ids| ids.repeated), output);

    log.set_titles(titles.iter().map(|(kind, title)| (kind.as_str(), title.as_str())));
    if called == ActivityNaming::Titles {
        log.use_titles_as_names();
    }
    let log = log.build();
    if log.event_count() == 0 {
        let names: Vec<String> = files.iter().map(|path| path.display().to_string()).collect();
        return Err(CliError::failure(format!("{}: it has no valid events", names.join(", "))));
    }
    Ok((sojourn_paths::report::apply_exclusions(&log, &query.exclude), left_out))
}

/// Gives each activity the same signal type in all files.
fn unify_signal_types_across_files(files: &[PathBuf], inputs: &mut [(&Path, ReadSettings)]) {
    let type_names = TypeNames::default();
    let activities = files
        .iter()
        .zip(inputs.iter())
        .flat_map(|(path, (_, mapping))| mapping.activities(std::slice::from_ref(path)));
    type_names.assign_all(activities.collect());
    for (_, mapping) in inputs {
        mapping.type_names = type_names.clone();
    }
}

/// Reports the rows that were dropped because of their IDs.
pub(super) fn warn_duplicate_rows(rows: u64, output: &mut Output) {
    let rows = match rows {
        0 => return,
        1 => "1 row repeats".to_owned(),
        rows => format!("{rows} rows repeat"),
    };
    output.talk(format_args!(
        "{rows} the id of an earlier row; only the first row with each id counts"
    ));
}

/// A log that is being read.
struct PartialLog {
    log: LogBuilder,
    left_out: SkippedEvents,
    ids: Option<DuplicateDetector>,
}

/// Reads a file to its end, and returns the reader for its notes and titles.
fn for_each_row(
    path: &Path,
    mapping: &ReadSettings,
    mut take: impl FnMut(Row) -> io::Result<()>,
) -> Result<Reader, CliError> {
    let to_error =
        |e: &dyn std::fmt::Display| CliError::failure(format!("{}: {e}", path.display()));
    let mut reader = mapping.open(path)?;
    while let Some(row) = reader.next_row().map_err(|e| to_error(&e))? {
        take(row).map_err(|e| to_error(&e))?;
    }
    Ok(reader)
}

/// Detects repeated event IDs, which a server would deduplicate too.
#[derive(Default)]
struct DuplicateDetector {
    seen: HashSet<[u8; 16]>,
    repeated: u64,
}

impl DuplicateDetector {
    fn is_new(&mut self, signal: &Signal) -> bool {
        let mut hash = Sha256::new();
        for customer in signal.identifiers().iter().take(1) {
            hash.update(&customer.value);
        }
        for part in [signal.source_name(), signal.signal_id()] {
            hash.update([0]);
            hash.update(part);
        }
        let mut id = [0; 16];
        id.copy_from_slice(&hash.finalize()[..16]);
        let new = self.seen.insert(id);
        self.repeated += u64::from(!new);
        new
    }
}

/// The keys to read from each event's data, and how to name its activity.
struct EventKeys<'a> {
    start: Option<&'a str>,
    /// The lifecycle key and, optionally, the only transition to keep.
    lifecycle: Option<(&'a str, Option<String>)>,
    prefixes: &'a [String],
    suffix: bool,
}

impl<'a> EventKeys<'a> {
    fn new(query: &'a Query) -> EventKeys<'a> {
        let wanted = query.lifecycle.as_ref().map(|one| one.to_lowercase());
        let key = query.columns.lifecycle.as_deref().unwrap_or(LIFECYCLE_COLUMN);
        let start = query.columns.start.as_deref();
        EventKeys {
            start: start.or(query.start_key.as_deref()),
            lifecycle: (wanted.is_some() || query.suffix_lifecycle).then_some((key, wanted)),
            prefixes: &query.act_prefix,
            suffix: query.suffix_lifecycle,
        }
    }

    /// Adds the signal to the log as an event, unless the query excludes it. Returns whether it was
    /// added.
    fn add_event_to_log(
        &self,
        signal: &Signal,
        asked: Option<&StageConditions<'_>>,
        log: &mut LogBuilder,
    ) -> Result<bool, RowError> {
        let data: Map<String, Value> = match signal.data_json() {
            b"" => Map::new(),
            json => serde_json::from_slice(json).unwrap_or_default(),
        };
        let text = |key: &str| {
            let nested = || {
                let (first, rest) = key.split_once('.')?;
                rest.split('.').try_fold(data.get(first)?, |value, key| value.get(key))
            };
            data.get(key).or_else(nested).and_then(Value::as_str).unwrap_or_default()
        };

        let mut activity = signal.kind().to_owned();
        let mut transition = "";
        if let Some((key, wanted)) = &self.lifecycle {
            transition = text(key);
            if wanted.as_ref().is_some_and(|w| *w != transition.to_lowercase()) {
                return Ok(false);
            }
        }
        if !self.prefixes.is_empty() && !self.prefixes.iter().any(|p| activity.starts_with(p)) {
            return Ok(false);
        }

        if self.suffix && !transition.is_empty() {
            activity = format!("{activity}+{transition}");
        }
        if let Some(asked) = asked.filter(|asked| asked.definition.has_condition_on(&activity)) {
            let seen = convert_unvalidated(signal)?;
            let fulfils = |number| asked.conditions.is_met(number, &seen);
            activity = asked.definition.tag_with_conditions(&activity, fulfils).into_owned();
        }

        let missing = |column: &str| RowError {
            column: column.to_owned(),
            message: "it is missing".to_owned(),
        };
        let time = signal.happened().ok_or_else(|| missing("time"))?;
        let start = match self.start.map(text) {
            None | Some("") => None,
            Some(text) => {
                let start: Timestamp = text.parse().map_err(|_| missing("start"))?;
                Some(start.as_microsecond())
            }
        };
        let identifiers = signal.identifiers();
        let case = identifiers.first().ok_or_else(|| missing("case"))?;

        let event =
            Event { case: &case.value, activity: &activity, time: time.as_microsecond(), start };
        log.add(&event)
            .map_err(|e| RowError { column: "activity".to_owned(), message: e.to_string() })?;
        Ok(true)
    }
}

/// Like `mapping`, but keeps all of each event's data.
pub(super) fn settings_with_all_data(
    path: &Path,
    query: &Query,
    flags: &MappingArgs,
) -> Result<ReadSettings, CliError> {
    let mut all = build_read_settings(path, query, flags, &EventKeys::new(query))?;
    all.keep_types = true;
    all.case_attributes = true;
    all.data = flags.mapping()?.data;
    Ok(all)
}

/// Builds the mapping from the flags, falling back to the query and then to event log conventions.
fn build_read_settings(
    path: &Path,
    query: &Query,
    flags: &MappingArgs,
    keys: &EventKeys<'_>,
) -> Result<ReadSettings, CliError> {
    let mut mapping = flags.settings()?;
    let columns = &query.columns;
    mapping.without_ids = true;
    mapping.zone.get_or_insert(TimeZone::UTC);

    let format = mapping.format_of(path).map_err(CliError::usage)?;
    let has_type = mapping.kind.is_some() || mapping.constant.is_some();
    if format == Format::Cloudevents
        && !has_type
        && (columns.activity.is_none() || mapping.holds_cloud_events(path))
    {
        if mapping.customer.is_empty() {
            let case = columns.case.as_deref().unwrap_or("subject");
            mapping.customer.push(Identifier::new("case", case));
        }
        return Ok(mapping);
    }

    if mapping.customer.is_empty() {
        let case = columns.case.as_deref().unwrap_or(CASE_COLUMN);
        mapping.customer.push(Identifier::new("case", case));
    }
    let has_stages = !mapping.stage_columns.is_empty();
    if !has_type && !has_stages {
        let key = columns.activity.as_ref().or(query.activity_key.as_ref());
        mapping.kind = Some(key.cloned().unwrap_or_else(|| ACTIVITY_COLUMN.to_owned()));
    }
    if mapping.time.is_none() && !has_stages {
        let mut times = columns.timestamp.iter().cloned();
        mapping.time = Some(times.next().unwrap_or_else(|| TIME_COLUMN.to_owned()));
        mapping.time_of_day = mapping.time_of_day.take().or_else(|| times.next());
    }

    let start = keys.start.map(|key| format!("{key}:time"));
    let lifecycle = keys.lifecycle.as_ref().map(|(key, _)| (*key).to_owned());
    mapping.data = Some(start.into_iter().chain(lifecycle).collect());
    if mapping.separator.is_none()
        && let Some(sep) = &query.sep
    {
        mapping.separator = Some(sojourn_formats::separator(sep).map_err(CliError::usage)?);
    }
    Ok(mapping)
}
