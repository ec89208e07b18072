//! Generates a seeded log with the bank's columns and activities, and the flaws of real exports:
//! simultaneous events, late events, duplicate rows, applications that predate the log, and
//! resubmissions.
//!
//! No event is reported before its application's submission, if the log has one. A `no_match`
//! signal is not stored, so a second import would process it again with a different result.

use super::{Log, Row};
use crate::chance;
use jiff::Timestamp;
use jiff::tz::Offset;
use rand::RngExt;
use rand::rngs::StdRng;
use rand::seq::SliceRandom;
use std::ops::Range;

/// The columns of the bank's file.
const HEADER: [&str; 6] = ["event_id", "time", "application_id", "activity", "amount", "resource"];
/// The start of the log, 2011-10-01T00:00:00+02:00, in milliseconds.
const LOG_START_MS: i64 = 1_317_420_000_000;
/// The end of summer time, when the bank's offset changes from UTC+2 to UTC+1.
const WINTER_TIME_START_MS: i64 = 1_319_936_400_000;

const SECOND: i64 = 1_000;
const MINUTE: i64 = 60 * SECOND;
const HOUR: i64 = 60 * MINUTE;
const DAY: i64 = 24 * HOUR;

/// Generates applications that start within three weeks. A seed always gives the same log.
pub fn log(seed: u64, applications: u32) -> Log {
    let mut chance = chance::rng_from_seed(seed);
    let mut reported: Vec<(i64, Row)> = Vec::new();
    for number in 0..applications {
        let mut application = Application::begin(&mut chance);
        application.run();
        application.report(number, &mut reported);
    }
    // The sort is stable, so simultaneous events keep their order.
    reported.sort_by_key(|(at, _)| *at);
    Log {
        header: HEADER.as_slice().into(),
        rows: reported.into_iter().map(|(_, row)| row).collect(),
    }
}

/// Generates the events of one application.
struct Application<'a> {
    chance: &'a mut StdRng,
    /// When the last event happened.
    now: i64,
    events: Vec<(i64, &'static str)>,
}

impl Application<'_> {
    fn begin(chance: &mut StdRng) -> Application<'_> {
        Application {
            now: LOG_START_MS + chance.random_range(0..21 * DAY),
            chance,
            events: Vec::new(),
        }
    }

    /// Adds an event after a random delay in this range.
    fn add_event(&mut self, after: Range<i64>, activity: &'static str) {
        self.now += self.chance.random_range(after);
        self.events.push((self.now, activity));
    }

    /// Adds simultaneous events in random order.
    fn add_simultaneous_events<const N: usize>(
        &mut self,
        after: Range<i64>,
        mut activities: [&'static str; N],
    ) {
        self.now += self.chance.random_range(after);
        activities.shuffle(self.chance);
        self.events.extend(activities.map(|a| (self.now, a)));
    }

    fn percent(&mut self) -> u32 {
        self.chance.random_range(0..100)
    }

    fn run(&mut self) {
        self.add_event(0..1, "A_SUBMITTED");
        self.add_event(0..400, "A_PARTLYSUBMITTED");
        self.decide();
        match self.percent() {
            // The application predates the log.
            0..2 => drop(self.events.remove(0)),
            // The applicant resubmits, whatever the outcome was.
            2..5 => self.add_event(MINUTE..10 * DAY, "A_SUBMITTED"),
            _ => {}
        }
    }

    fn decide(&mut self) {
        match self.percent() {
            0..42 => return self.add_event(30 * SECOND..DAY, "A_DECLINED"),
            42..45 => return self.add_event(HOUR..DAY, "A_CANCELLED"),
            _ => self.add_event(30 * SECOND..5 * MINUTE, "A_PREACCEPTED"),
        }
        match self.percent() {
            0..15 => return self.add_event(HOUR..20 * DAY, "A_DECLINED"),
            15..30 => return self.add_event(HOUR..30 * DAY, "A_CANCELLED"),
            // The application has not been reviewed yet.
            30..33 => return,
            _ => self.add_event(MINUTE..2 * DAY, "A_ACCEPTED"),
        }
        self.add_simultaneous_events(SECOND..5 * MINUTE, ["A_FINALIZED", "O_SELECTED"]);
        self.offer();
    }

    fn offer(&mut self) {
        self.add_event(SECOND..3 * SECOND, "O_CREATED");
        self.add_event(0..50, "O_SENT");
        match self.percent() {
            0..20 => return self.another_offer(),
            20..35 => {
                return self.add_simultaneous_events(DAY..30 * DAY, ["O_CANCELLED", "A_CANCELLED"]);
            }
            35..40 => return self.add_event(DAY..10 * DAY, "A_DECLINED"),
            // The customer has not answered yet.
            40..50 => return,
            _ => self.add_event(DAY..15 * DAY, "O_SENT_BACK"),
        }
        match self.percent() {
            0..60 => self.add_simultaneous_events(
                HOUR..10 * DAY,
                ["O_ACCEPTED", "A_REGISTERED", "A_APPROVED", "A_ACTIVATED"],
            ),
            60..80 => self.add_simultaneous_events(HOUR..10 * DAY, ["O_DECLINED", "A_DECLINED"]),
            80..88 => self.add_event(HOUR..10 * DAY, "A_CANCELLED"),
            88..95 => self.another_offer(),
            _ => {}
        }
    }

    fn another_offer(&mut self) {
        self.add_event(MINUTE..5 * DAY, "O_CANCELLED");
        if self.percent() < 10 {
            return self.add_event(HOUR..DAY, "A_DECLINED");
        }
        self.add_event(0..MINUTE, "O_SELECTED");
        self.offer();
    }

    /// Adds the application's rows, each with the time at which it reaches the log.
    fn report(self, number: u32, reported: &mut Vec<(i64, Row)>) {
        let application = (200_000 + 3 * number).to_string();
        let amount = (self.chance.random_range(1..100) * 500).to_string();
        for (place, (time, activity)) in self.events.into_iter().enumerate() {
            let row = row([
                format!("synthetic-{number}-{place}"),
                format_bank_time(time),
                application.clone(),
                activity.to_owned(),
                amount.clone(),
                self.chance.random_range(10_000..11_300).to_string(),
            ]);
            let late = place > 0 && self.chance.random_range(0..100) < 4;
            let at = time + i64::from(late) * self.chance.random_range(SECOND..3 * DAY);
            if self.chance.random_range(0..100) < 3 {
                let again = at + self.chance.random_range(0..2) * self.chance.random_range(0..DAY);
                reported.push((again, row.clone()));
            }
            reported.push((at, row));
        }
    }
}

fn row(cells: [String; 6]) -> Row {
    let record = csv::StringRecord::from(cells.as_slice());
    let [event, time, application, activity, ..] = cells;
    Row { event, time, application, activity, record }
}

/// Formats a time as the bank does: in local time, with its offset.
fn format_bank_time(millis: i64) -> String {
    let offset = Offset::constant(if millis < WINTER_TIME_START_MS { 2 } else { 1 });
    let time = Timestamp::from_millisecond(millis).unwrap_or(Timestamp::MAX);
    time.display_with_offset(offset).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::oracle::ExpectedResults;
    use anyhow::{Result, ensure};
    use std::collections::HashMap;

    #[test]
    fn the_seed_determines_the_log() {
        assert_eq!(log(7, 50), log(7, 50));
        assert_ne!(log(7, 50), log(8, 50));
    }

    #[test]
    fn the_log_covers_every_transition_and_outcome() -> Result<()> {
        let log = log(1, 3_000);
        let expected = ExpectedResults::from_rows(&log.rows)?;
        for from in ExpectedResults::stages() {
            for (on, to) in ExpectedResults::transitions_from(from) {
                let way = (from.to_owned(), to.to_owned());
                ensure!(
                    expected.flows.contains_key(&way),
                    "no customer went from {from} to {to} by {on}"
                );
            }
        }
        let fates: Vec<&str> = expected.fates.keys().map(String::as_str).collect();
        assert_eq!(
            fates,
            ["duplicate", "ended", "moved", "no_match", "refused", "started", "unmatched"]
        );
        Ok(())
    }

    #[test]
    fn events_share_instants_and_are_reported_late() -> Result<()> {
        let log = log(1, 3_000);
        let mut together = 0;
        let mut late = 0;
        let mut last: HashMap<&str, (Timestamp, &str)> = HashMap::new();
        for row in &log.rows {
            let time: Timestamp = row.time.parse()?;
            if let Some((before, event)) = last.insert(&row.application, (time, &row.event)) {
                together += u32::from(before == time && event != row.event);
                late += u32::from(before > time && event != row.event);
            }
        }
        ensure!(together > 500 && late > 100, "{together}, {late}");
        Ok(())
    }
}
