//! Reads the little that a table with a lower bound needs from before its period: the origins of
//! its emails, and the signals that its own may repeat.

use super::columns::Columns;
use super::messages::EmailEventCollector;
use super::state::Record;
use crate::history::lower_bound::is_decision_older_than;
use crate::limits::MIN_TRUNCATED_TRACE_EVENTS;
use crate::shard::decision::outline::DecisionOutline;
use crate::shard::queries::read::ReadError;
use crate::shard::queries::read_pages::{BatchReader, BucketSnapshot};
use crate::wire::field;
use sojourn_journey::data::time::Time;

const DAY_MICROS: i64 = 86_400_000_000;
/// How far before the period successive searches for an email's origin start. The last attempt
/// reads all history.
const EMAIL_LOOKBACK_DAYS: [i64; 3] = [8, 32, 128];
/// How far the clock that dated a merge may be behind that of the merged record.
pub(super) const MERGE_CLOCK_MARGIN_MICROS: i64 = DAY_MICROS;

/// A signal from before the period.
pub(super) struct EarlierSignal {
    pub kind: String,
    pub time: i64,
    /// Its encoded column values.
    pub values: Vec<u8>,
}

/// One record's history before a period.
pub(super) struct EarlierHistory<'a> {
    pub workspace: &'a str,
    pub record: &'a Record<'a>,
    pub taken: &'a BucketSnapshot,
    /// The start of the period.
    pub since: Time,
}

impl EarlierHistory<'_> {
    /// Collects the period's email events again, from far enough back to include the actions and
    /// executions that they belong to.
    pub fn replay_emails(
        &self,
        pass: &mut BatchReader<'_>,
    ) -> Result<EmailEventCollector, ReadError> {
        for days in EMAIL_LOOKBACK_DAYS {
            let start = Time(self.since.0.saturating_sub(days * DAY_MICROS));
            let emails = self.replay_emails_from(Some(start), pass)?;
            if !emails.needs_earlier_history() {
                return Ok(emails);
            }
        }
        self.replay_emails_from(None, pass)
    }

    fn replay_emails_from(
        &self,
        start: Option<Time>,
        pass: &mut BatchReader<'_>,
    ) -> Result<EmailEventCollector, ReadError> {
        let mut emails = EmailEventCollector::default();
        let mut has_reached_start = false;
        let mut has_reached_period = false;
        pass.visit_decisions(self.taken, start, |decision| {
            has_reached_start = has_reached_start
                || !start.map_or(Ok(false), |start| is_decision_older_than(decision, start))?;
            if !has_reached_start {
                return Ok(());
            }
            if !has_reached_period && !is_decision_older_than(decision, self.since)? {
                has_reached_period = true;
                emails.start_period()?;
            }

            let outline = DecisionOutline::read(decision)?;
            if outline.is_expiry {
                emails = EmailEventCollector::default();
            }
            if self.record.owns(self.workspace, &outline) {
                emails.add(decision, outline.signal)?;
            }
            Ok(())
        })?;

        if !has_reached_period {
            emails.start_period()?;
        }
        Ok(emails)
    }

    /// Whether another of the customer's records may have signals in the period.
    pub fn may_continue_in_other_record(&self) -> bool {
        let since = self.since.0.saturating_sub(MERGE_CLOCK_MARGIN_MICROS);
        self.record.is_merged || self.record.last_merge_at.is_some_and(|at| at >= since)
    }

    /// Whether it may have a signal of one of these types. This reads only the record's trace.
    pub fn may_have_signals(&self, types: &[String], pass: &BatchReader<'_>) -> bool {
        let may_be_wanted = |activity: u32| {
            let kind = pass.types.get((activity as usize).wrapping_sub(1));
            kind.is_none_or(|kind| types.contains(kind))
        };
        !types.is_empty()
            && sojourn_paths::steps(self.record.trace).zip(1..).any(|(step, count)| {
                count >= MIN_TRUNCATED_TRACE_EVENTS
                    || (step.time < self.since.0 && may_be_wanted(step.activity))
            })
    }

    /// Its signals of these types, in order of arrival. No other decision is decoded.
    pub fn read_signals(
        &self,
        types: &[String],
        columns: &mut Columns<'_>,
        pass: &mut BatchReader<'_>,
    ) -> Result<Vec<EarlierSignal>, ReadError> {
        let mut found = Vec::new();
        pass.visit_decisions(self.taken, None, |decision| {
            let outline = DecisionOutline::read(decision)?;
            if outline.is_expiry {
                found.clear();
            }
            let is_earlier = outline.is_traced
                && outline.occurred < self.since.0
                && self.record.owns(self.workspace, &outline);
            let Some(signal) = outline.signal.filter(|_| is_earlier) else {
                return Ok(());
            };

            let kind = field(signal, 3)?.text()?;
            if types.iter().any(|wanted| wanted == kind) {
                let mut values = Vec::new();
                columns.evaluate_signal(signal, &mut values)?;
                found.push(EarlierSignal { kind: kind.to_owned(), time: outline.occurred, values });
            }
            Ok(())
        })?;
        Ok(found)
    }
}
