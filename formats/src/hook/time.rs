//! Reads the times in a hook's events, and applies a document's `rank` to order the events of one
//! second.

use super::definition::Definition;
use super::reader::Evaluator;
use crate::RowError;
use crate::mapping::Mapping;
use jiff::tz::TimeZone;
use sojourn_journey::data::reading::{
    coerce_to_number, parse_pre_2001_unix_time, parse_zone_or_offset,
};
use sojourn_journey::data::value::Value;
use sojourn_journey::language::expr::Expression;
use sojourn_journey::limits::MAX_RANK_MICROS;

const MICROS_PER_SECOND: i64 = 1_000_000;

/// Reads a time as in a file, or as an early Unix time. Returns microseconds.
pub(super) fn read_time(place: &str, text: &str, zone: Option<TimeZone>) -> Result<i64, RowError> {
    if let Some(time) = parse_pre_2001_unix_time(text) {
        return Ok(time.0);
    }
    let mapping = Mapping { zone, ..Mapping::default() };
    Ok(mapping.parse_time(place, text)?.as_microsecond())
}

impl Definition {
    pub(super) fn evaluate_time(
        &self,
        reader: &Evaluator<'_>,
        choice: &[Expression],
    ) -> Result<Option<i64>, String> {
        let Some(text) = reader.text("time", choice)? else {
            return Ok(None);
        };
        let zone = reader
            .text("zone", &self.zone)?
            .map(|name| parse_zone_or_offset(&name))
            .transpose()
            .map_err(|why| format!("zone: {why}"))?;
        read_time("time", &text, zone).map(Some).map_err(|error| {
            // The error suggests a command-line flag. Refer to the document's `zone` instead.
            match error.in_body().split_once("--time-zone ") {
                Some((before, after)) => format!("{before}{after} (the document's `zone`)"),
                None => error.in_body(),
            }
        })
    }

    /// The event's time, including its rank. An invalid rank is no reason to lose the event, so it
    /// is skipped and explained in the note that is returned with the time.
    pub(super) fn evaluate_event_time(
        &self,
        reader: &Evaluator<'_>,
    ) -> Result<(Option<i64>, Option<String>), String> {
        let time = self.evaluate_time(reader, &self.time)?;
        let Some(second) = time.filter(|time| time % MICROS_PER_SECOND == 0) else {
            return Ok((time, None));
        };
        Ok(match self.evaluate_rank_within_second(reader) {
            Ok(rank) => (Some(second + rank), None),
            Err(why) => (time, Some(format!("{why}; the event was given rank 0"))),
        })
    }

    /// The event's time, including its rank, or `None` if it is missing or invalid.
    pub(super) fn event_time_if_valid(&self, reader: &Evaluator<'_>) -> Option<i64> {
        self.evaluate_event_time(reader).ok().and_then(|(time, _)| time)
    }

    /// Evaluates `person.as_of`, where 0 means that the address has no date. A change of address
    /// at the event's own time shares its rank. A copy does not, so that it loses to every change
    /// in that second.
    pub(super) fn evaluate_address_time(
        &self,
        reader: &Evaluator<'_>,
        as_of: &[Expression],
        is_copy: bool,
    ) -> Option<i64> {
        let time = self.evaluate_time(reader, as_of).ok()?;
        if !is_copy && self.evaluate_time(reader, &self.time) == Ok(time) {
            return self.event_time_if_valid(reader);
        }
        time
    }

    fn evaluate_rank_within_second(&self, reader: &Evaluator<'_>) -> Result<i64, String> {
        let Some(value) = reader.first_value("rank", &self.rank)? else {
            return Ok(0);
        };
        match coerce_to_number(&value) {
            Some(Value::Int(rank @ 0..=MAX_RANK_MICROS)) => Ok(rank),
            _ => Err(format!("rank: expected a whole number from 0 to {MAX_RANK_MICROS}")),
        }
    }
}
