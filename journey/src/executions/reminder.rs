//! Reminders: actions that run a set time before a date, and follow that date when it moves.
//!
//! A reminder has one timer, for its next round. Only a round that is still ahead is ever armed,
//! and the execution notes which rounds it has sent for the current date.

use crate::customers::customer::Customer;
use crate::data::reading;
use crate::data::time::{Span, Time};
use crate::executions::execution::{Execution, PendingAction};
use crate::executions::notes::Progress;
use crate::language::compiled::{Action, CompiledJourney};
use crate::language::expr::{EvalFailure, EvalSettings, Expression, Scope};
use crate::language::wait;
use jiff::civil;
use jiff::tz::TimeZone;

/// One entry of a stage's `remind`.
#[derive(Debug)]
pub struct Reminder {
    /// The reminder's place, such as `stage/registered/remind/0`.
    pub place: String,
    /// The expression for the date that the rounds count back from.
    pub before: Expression,
    /// How long before the date each round is due, in the author's order.
    pub leads: Vec<LeadTime>,
    /// The time zone of calendar days and local times; `None` for the journey's.
    pub zone: Option<Zone>,
    /// A round is skipped unless this is true when it is due.
    pub when: Option<Expression>,
    /// The actions of each round.
    pub actions: Vec<Action>,
}

/// The time zone of a reminder.
#[derive(Debug)]
pub enum Zone {
    /// One zone for every customer, with its name as written.
    Fixed(String, TimeZone),
    /// An expression that gives the zone's name.
    Computed(Box<Expression>),
}

/// How long before the date a round is due.
#[derive(Debug)]
pub struct LeadTime {
    /// A short description, such as `1d`.
    pub source: String,
    /// Days, weeks and months, which keep the local time of day.
    pub(crate) calendar: jiff::Span,
    /// Hours, minutes and seconds.
    pub(crate) exact: Span,
    /// A fixed local time of day, used instead of the date's own.
    pub(crate) at: Option<civil::Time>,
}

/// When each round of a reminder is due, given its current date.
#[derive(Debug)]
pub(crate) struct Schedule {
    pub date: Time,
    /// No round is sent from this time on.
    pub expires: Time,
    /// When each round is due, and its position in `by` (from 1), earliest first.
    pub rounds: Vec<(Time, u32)>,
}

impl Schedule {
    pub fn has_round_at(&self, due: Time) -> bool {
        self.rounds.iter().any(|(time, _)| *time == due)
    }
}

impl LeadTime {
    fn due(&self, date: Time, zone: &TimeZone) -> Result<Time, EvalFailure> {
        // Avoid converting to local time if possible, because that is ambiguous on the night that
        // the clocks go back.
        let day = if self.calendar.is_zero() && self.at.is_none() {
            date
        } else {
            wait::add_calendar_span(date, self.calendar.negate(), self.at, zone)?
        };
        Ok(day.plus(Span(-self.exact.0)))
    }
}

impl Reminder {
    /// The expressions that decide when the reminder is due.
    pub fn timing_expressions(&self) -> impl Iterator<Item = &Expression> {
        let zone = match &self.zone {
            Some(Zone::Computed(zone)) => Some(&**zone),
            Some(Zone::Fixed(..)) | None => None,
        };
        std::iter::once(&self.before).chain(zone)
    }

    /// Describes when the reminder is due: `1d, 1h before vars.starts in Europe/Amsterdam`.
    pub fn describe(&self) -> String {
        let leads: Vec<&str> = self.leads.iter().map(|l| l.source.as_str()).collect();
        let zone = match &self.zone {
            Some(Zone::Fixed(name, _)) => format!(" in {name}"),
            Some(Zone::Computed(zone)) => format!(" in {}", zone.source),
            None => String::new(),
        };
        format!("{} before {}{zone}", leads.join(", "), self.before.source)
    }

    /// Computes the reminder's rounds. A date that is null or blank counts as unknown, so clearing
    /// it cancels them.
    pub(crate) fn schedule(
        &self,
        base: &EvalSettings,
        scope: &Scope<'_>,
    ) -> Result<Schedule, EvalFailure> {
        let zone = self.time_zone(base, scope)?;
        let value = self.before.eval_in_zone(&zone, base, scope)?;
        let text = value.to_text();
        if text.trim().is_empty() {
            return Err(EvalFailure::Unknown(vec![self.before.source.clone()]));
        }

        // The newest parsing rules are safe even for a visit from before an upgrade: only future
        // rounds are armed, so reading the date differently does not fire past ones.
        let date = base
            .newest_rules()
            .parse_time(&value, &zone)
            .map_err(|why| EvalFailure::Error(why.explain(&value)))?;

        let mut rounds = Vec::with_capacity(self.leads.len());
        for (lead, round) in self.leads.iter().zip(1..) {
            rounds.push((lead.due(date, &zone)?, round));
        }
        rounds.sort_unstable();

        // A date without a time is read as midnight. If a round is due later on that day, expire at
        // the end of the day instead.
        let midnight = |days: i64| {
            let days = jiff::Span::new().days(days);
            wait::add_calendar_span(date, days, Some(civil::Time::midnight()), &zone)
        };
        let on_the_day = rounds.last().is_some_and(|(due, _)| *due >= date);
        let expires = if on_the_day && midnight(0)? == date { midnight(1)? } else { date };
        rounds.retain(|(due, _)| *due < expires);

        Ok(Schedule { date, expires, rounds })
    }

    fn time_zone(&self, base: &EvalSettings, scope: &Scope<'_>) -> Result<TimeZone, EvalFailure> {
        let name = match &self.zone {
            None => String::new(),
            Some(Zone::Fixed(_, zone)) => return Ok(zone.clone()),
            Some(Zone::Computed(zone)) => match zone.eval(base, scope) {
                Ok(name) => name.to_text(),
                Err(EvalFailure::Unknown(_)) => String::new(),
                Err(error) => return Err(error),
            },
        };
        match name.trim() {
            "" => Ok(base.zone.clone()),
            name => reading::parse_zone_or_offset(name).map_err(EvalFailure::Error),
        }
    }

    /// The rounds that the execution has sent for `date`.
    pub(crate) fn sent_rounds(&self, state: &Execution, date: Time) -> Vec<u32> {
        match state.progress(&self.place) {
            Some(Progress::Reminded(noted, rounds)) if noted == date => rounds,
            _ => Vec::new(),
        }
    }

    /// Whether this reminder has a pending message that a change of date would withdraw.
    pub(crate) fn has_unsent_message(&self, state: &Execution) -> bool {
        let is_tied =
            |a: &Action| a.kind.can_be_message() && a.options.only_in_stage != Some(false);
        let is_ours = |o: &PendingAction| {
            o.action.written_kind().can_be_message() && o.is_round_of(&self.place)
        };
        state.owed.iter().any(is_ours) && self.actions.iter().any(is_tied)
    }
}

/// The reason to withdraw a reminder's pending message; `None` if it is still valid or is not from
/// a reminder.
pub fn outdated_reason(
    compiled: &CompiledJourney,
    execution: &Execution,
    customer: &Customer,
    owed: &PendingAction,
    now: Time,
) -> Option<&'static str> {
    let stage = compiled.by_name.get(&execution.visit.stage)?;
    let tied = |a: &Action| a.place == owed.action.place && a.options.only_in_stage != Some(false);
    let reminder =
        compiled.stages.get(*stage)?.reminders.iter().find(|r| r.actions.iter().any(tied))?;
    let scope = Scope::for_execution(customer, execution, now);
    let Ok(schedule) = reminder.schedule(&compiled.base, &scope) else {
        return Some("the reminder's date is no longer set");
    };
    let noted = execution.progress_event(&reminder.place)?;
    if reminder.sent_rounds(execution, schedule.date).is_empty() {
        Some("the reminder's date has moved")
    } else if now >= schedule.expires {
        Some("the reminder's date has passed")
    } else if owed.number < noted {
        Some("a later reminder has replaced it")
    } else {
        None
    }
}
