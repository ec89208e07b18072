//! A dashboard's email schedule and the progress of its latest report, as the catalog stores them.

use super::calendar::{self, Grain};
use jiff::civil::{Date, Time};
use jiff::tz::TimeZone;
use jiff::{SignedDuration, Timestamp, ToSpan as _};
use serde::{Deserialize, Serialize};
use sojourn_node_runtime::errors;
use sojourn_proto::saved_text::SavedText;
use sojourn_proto::stored::DraftChange;
use sojourn_proto::v1;
use tonic::Status;

/// The pauses between attempts at one report, in seconds.
const RETRY_DELAYS_SECONDS: [i64; 6] = [15, 60, 240, 900, 3_600, 14_400];

/// When a report is due.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Timing {
    every: String,
    at: Time,
    day: i8,
    time_zone: String,
}

impl Timing {
    /// Validates a requested schedule and fills in its defaults.
    ///
    /// # Errors
    /// Names the invalid field.
    pub fn new(asked: &v1::DashboardSchedule, default_zone: String) -> Result<Timing, Status> {
        let invalid = |field: &str, why: &str| errors::invalid_field(field, why);
        let (days, expected) = match asked.every.as_str() {
            "day" => (1, "a daily schedule has no day; remove it"),
            "week" => (7, "expected a day from 1 (Monday) to 7 (Sunday)"),
            "month" => (31, "expected a day of the month from 1 to 31"),
            _ => return Err(invalid("every", "expected day, week or month")),
        };
        let day = i8::try_from(asked.day.max(1)).ok();
        let at = match asked.at.as_str() {
            "" => Some(Time::constant(8, 0, 0, 0)),
            // Without a colon or with an offset, the time could be misread.
            at if at.len() <= 8 && at.contains(':') => format!("{at:0>5}").parse().ok(),
            _ => None,
        };
        let time_zone = match asked.time_zone.as_str() {
            "" => default_zone,
            name => name.to_owned(),
        };
        calendar::parse_time_zone(&time_zone).map_err(|why| invalid("time_zone", &why))?;
        Ok(Timing {
            every: asked.every.clone(),
            at: at.ok_or_else(|| invalid("at", "expected a time of day such as 08:00"))?,
            day: day.filter(|day| *day <= days).ok_or_else(|| invalid("day", expected))?,
            time_zone,
        })
    }

    fn grain(&self) -> Grain {
        Grain::from_name(&self.every).unwrap_or(Grain::Day)
    }

    fn zone(&self) -> TimeZone {
        calendar::parse_time_zone(&self.time_zone).unwrap_or(TimeZone::UTC)
    }

    /// When the report is due in the day, week or month that comes `offset` after the one that
    /// contains `time`.
    fn due_time(&self, time: Timestamp, offset: i32) -> Timestamp {
        let zone = self.zone();
        let start: Date = self.grain().shift(zone.to_datetime(time).date(), offset);
        let days = self.day.min(start.days_in_month()) - 1;
        let due = start.saturating_add(days.days()).to_datetime(self.at);
        zone.to_timestamp(due).unwrap_or(Timestamp::MAX)
    }

    fn next_after(&self, time: Timestamp) -> Timestamp {
        self.due_time(time, i32::from(self.due_time(time, 0) <= time))
    }

    fn last_due_by(&self, time: Timestamp) -> Timestamp {
        self.due_time(time, -i32::from(self.due_time(time, 0) > time))
    }
}

/// How far one recipient's email has got.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Progress {
    /// The next attempt sends it.
    Pending,
    /// A node has claimed it. If that node stops, nobody knows whether it was sent, so it is not
    /// sent again.
    Claimed,
    Sent,
    /// The recipient may no longer read the dashboard.
    Withheld,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Delivery {
    pub to: String,
    pub progress: Progress,
    pub error: String,
}

/// The report for one period.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Report {
    pub due_at: Timestamp,
    pub attempts: usize,
    retry_at: Option<Timestamp>,
    pub deliveries: Vec<Delivery>,
}

/// A stored schedule.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Schedule {
    to: Vec<String>,
    /// The recipients who need not be readers.
    pub guests: Vec<String>,
    /// People who were removed from the workspace since it was last saved. Saving an old list must
    /// not make them guests.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    removed: Vec<String>,
    timing: Timing,
    next_at: Timestamp,
    pub(super) latest: Option<Report>,
}

impl Schedule {
    /// Whether an address was added as a reader rather than as a guest.
    pub fn has_member(&self, address: &str) -> bool {
        let is_in = |list: &[String]| list.iter().any(|one| one.eq_ignore_ascii_case(address));
        is_in(&self.removed) || (is_in(&self.to) && !is_in(&self.guests))
    }

    /// A schedule that replaces `previous`. A period whose report has gone out does not get a
    /// second one.
    pub fn new(
        to: Vec<String>,
        guests: Vec<String>,
        timing: Timing,
        previous: Option<Schedule>,
        now: Timestamp,
    ) -> Schedule {
        let mut next_at = timing.next_after(now);
        if let Some(previous) = &previous {
            if previous.timing == timing {
                next_at = previous.next_at;
            } else if previous.timing.every == timing.every
                && let Some(latest) = &previous.latest
            {
                next_at = next_at.max(timing.due_time(latest.due_at, 1));
            }
        }
        let mut latest = previous.and_then(|previous| previous.latest);
        if let Some(latest) = &mut latest {
            latest.deliveries.retain(|one| to.contains(&one.to));
        }
        Schedule { to, guests, removed: Vec::new(), timing, next_at, latest }
    }

    /// Whether an address is a recipient.
    pub(super) fn sends_to(&self, address: &str) -> bool {
        self.to.iter().any(|to| to.eq_ignore_ascii_case(address))
    }

    /// The schedule without one recipient, or `None` if there is no other.
    pub(super) fn without_recipient(mut self, address: &str) -> Option<Schedule> {
        let is_other = |to: &String| !to.eq_ignore_ascii_case(address);
        self.to.retain(is_other);
        self.guests.retain(is_other);
        self.removed.push(address.to_owned());
        if let Some(latest) = &mut self.latest {
            latest.deliveries.retain(|one| is_other(&one.to));
        }
        (!self.to.is_empty()).then_some(self)
    }

    /// Decodes a stored schedule.
    pub fn read(stored: &SavedText) -> Option<Schedule> {
        serde_json::from_str(&stored.text).ok()
    }

    /// The change that stores this schedule in place of the one with the revision `expected`.
    pub fn to_catalog_change(&self, workspace: &str, name: &str, expected: u64) -> DraftChange {
        DraftChange::new(
            workspace,
            name,
            expected,
            Some(SavedText { text: serde_json::json!(self).to_string(), ..Default::default() }),
        )
    }

    /// Whether a new report, or another attempt at the latest one, is due.
    pub(super) fn is_due(&self, now: Timestamp) -> bool {
        let mut latest = self.latest.iter();
        self.next_at <= now
            || self.is_scheduled_too_far_ahead(now)
            || latest.any(|report| {
                let mut deliveries = report.deliveries.iter();
                report.retry_at.is_some_and(|at| at <= now)
                    && deliveries.any(|one| one.progress == Progress::Pending)
            })
    }

    /// Whether the next report was scheduled by a clock that was ahead.
    fn is_scheduled_too_far_ahead(&self, now: Timestamp) -> bool {
        self.next_at > self.timing.due_time(now, 2)
    }

    /// Starts the attempt that is due, and schedules the next in case this one never finishes.
    /// After an outage, only the most recent period gets a report.
    pub(super) fn start_attempt(&mut self, now: Timestamp) {
        if !self.is_due(now) {
            return;
        }

        let due_at = self.timing.last_due_by(now);
        let has_report = self.latest.as_ref().is_some_and(|report| report.due_at == due_at);
        if self.is_scheduled_too_far_ahead(now) || (has_report && self.next_at <= now) {
            self.next_at = self.timing.next_after(now);
        } else if self.next_at <= now {
            let pending = |to: &String| Delivery {
                to: to.clone(),
                progress: Progress::Pending,
                error: String::new(),
            };
            self.latest = Some(Report {
                due_at,
                attempts: 0,
                retry_at: None,
                deliveries: self.to.iter().map(pending).collect(),
            });
            self.next_at = self.timing.next_after(now);
        }

        if let Some(report) = &mut self.latest {
            let pause =
                RETRY_DELAYS_SECONDS.get(report.attempts).copied().map(SignedDuration::from_secs);
            report.retry_at = pause.and_then(|pause| now.checked_add(pause).ok());
            report.attempts += 1;
        }
    }

    pub fn to_proto(&self) -> v1::DashboardSchedule {
        let timing = &self.timing;
        let format = match timing.at.second() {
            0 => "%H:%M",
            _ => "%H:%M:%S",
        };
        let deliveries = self.latest.iter().flat_map(|report| &report.deliveries).map(|one| {
            v1::DashboardDelivery {
                to: one.to.clone(),
                sent: one.progress == Progress::Sent,
                error: one.error.clone(),
            }
        });
        v1::DashboardSchedule {
            to: self.to.clone(),
            every: timing.every.clone(),
            at: timing.at.strftime(format).to_string(),
            day: timing.day.unsigned_abs().into(),
            time_zone: timing.time_zone.clone(),
            next_at: self.next_at.as_microsecond(),
            last_at: self.latest.as_ref().map(|one| one.due_at.as_microsecond()),
            deliveries: deliveries.collect(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn time(text: &str) -> Timestamp {
        text.parse().expect("a time")
    }

    fn schedule(every: &str, day: u32, at: &str, old: Option<Schedule>, now: &str) -> Schedule {
        let asked = v1::DashboardSchedule {
            every: every.to_owned(),
            day,
            at: at.to_owned(),
            ..Default::default()
        };
        let timing = Timing::new(&asked, "Europe/Amsterdam".to_owned()).expect("a valid schedule");
        let to = vec!["ann@example.org".to_owned()];
        Schedule::new(to, Vec::new(), timing, old, time(now))
    }

    #[test]
    fn due_times_follow_daylight_saving_and_short_months() {
        for (every, day, at, now, next) in [
            ("day", 0, "8:00", "2026-03-28T07:00Z", "2026-03-29T06:00Z"),
            ("day", 0, "02:30", "2026-03-28T12:00Z", "2026-03-29T01:30Z"),
            ("day", 0, "02:30", "2026-10-25T00:30Z", "2026-10-26T01:30Z"),
            ("week", 7, "", "2026-01-01T00:00Z", "2026-01-04T07:00Z"),
            ("month", 31, "", "2026-01-31T07:00Z", "2026-02-28T07:00Z"),
        ] {
            let found = schedule(every, day, at, None, now).next_at;
            assert_eq!(found, time(next), "every {every} after {now}");
        }
    }

    #[test]
    fn a_wrong_clock_neither_suspends_nor_repeats_reports() {
        let mut daily = schedule("day", 0, "08:00", None, "2026-01-01T00:00Z");
        daily.start_attempt(time("2026-02-01T09:00Z"));
        daily.latest.as_mut().expect("a report").deliveries[0].progress = Progress::Sent;
        daily.start_attempt(time("2026-01-01T09:00Z"));
        assert_eq!(daily.next_at, time("2026-01-02T07:00Z"));
        daily.start_attempt(time("2026-02-01T10:00Z"));
        assert_eq!(daily.next_at, time("2026-02-02T07:00Z"));
        let report = daily.latest.expect("a report");
        assert_eq!(report.deliveries[0].progress, Progress::Sent);
    }

    #[test]
    fn neither_an_outage_nor_rescheduling_to_a_later_hour_sends_extra_reports() {
        let mut daily = schedule("day", 0, "08:00", None, "2026-01-01T00:00Z");
        daily.start_attempt(time("2026-01-05T09:00Z"));
        let due_at = daily.latest.as_ref().map(|report| report.due_at);
        assert_eq!(due_at, Some(time("2026-01-05T07:00Z")));
        let later = schedule("day", 0, "18:00", Some(daily), "2026-01-05T10:00Z");
        assert_eq!(later.next_at, time("2026-01-06T17:00Z"));
    }
}
