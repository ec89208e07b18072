//! Compiles a stage's reminders.

use super::wait::{is_expression, parse_time_of_day};
use super::{JourneyCompiler, MAX_LIST_ITEMS};
use crate::data::reading;
use crate::data::time::Span;
use crate::executions::reminder::{LeadTime, Reminder, Zone};
use crate::language::definition::{self, Condition, Count, Prose, Shorthand};
use crate::language::expr::Expression;
use crate::language::place::{Part, Place};
use crate::language::wait;
use std::collections::BTreeSet;

const DAY: Span = Span::from_seconds(86_400);

impl JourneyCompiler<'_> {
    pub(super) fn compile_reminders(&mut self, stage: &definition::Stage) -> Option<Vec<Reminder>> {
        let list = definition::items(stage.remind.as_ref());
        self.check_limit(list.len(), MAX_LIST_ITEMS, "reminders", &stage.place);
        let reminders: Vec<_> = list
            .iter()
            .enumerate()
            .map(|(i, reminder)| {
                self.compile_reminder(Part::Remind(i).place_in(&*stage.stage.text), reminder)
            })
            .collect();
        reminders.into_iter().collect()
    }

    fn compile_reminder(
        &mut self,
        place: Place<'_>,
        written: &definition::Reminder,
    ) -> Option<Reminder> {
        let before = self.time_expression(&written.before);
        self.reject_transient_values(&written.before, before.as_ref());
        let zone = written.zone.as_ref().map(|zone| self.reminder_zone(zone));
        let when = self.compile_condition(written.when.as_ref());
        let actions = self.compile_actions(place, Some(&written.actions));

        let by = &written.by.0;
        self.check_limit(by.len(), MAX_LIST_ITEMS, "times in `by`", &written.place);
        let leads: Vec<_> = by.iter().map(|lead| self.compile_lead_time(lead)).collect();
        let leads: Vec<LeadTime> = leads.into_iter().collect::<Option<_>>()?;
        let mut seen = BTreeSet::new();
        for lead in leads.iter().filter(|lead| !seen.insert(&lead.source)) {
            let message = format!("`by` lists `{}` twice", lead.source);
            self.problems.error(&written.place, message);
        }

        Some(Reminder {
            place: place.to_string(),
            before: before?,
            leads,
            zone: match zone {
                Some(zone) => Some(zone?),
                None => None,
            },
            when: when?,
            actions: actions?,
        })
    }

    /// Rejects `signal` and `now` in a reminder's date or zone, because the reminder is rescheduled
    /// later, when both would have different values.
    fn reject_transient_values(&mut self, written: &Condition, expression: Option<&Expression>) {
        for name in ["signal", "now"] {
            if expression.is_some_and(|expression| expression.reads_builtin(name)) {
                self.problems.error_with_help(
                    &written.place,
                    format!("the date and zone of a reminder cannot use `{name}`, because they are read again later"),
                    "keep the value in a variable, and use `vars.…`",
                );
            }
        }
    }

    fn reminder_zone(&mut self, written: &Prose) -> Option<Zone> {
        if !is_expression(written) {
            let zone = self.parse_or_report(Some(written), reading::parse_zone_or_offset)?;
            return Some(Zone::Fixed(written.text.clone(), zone));
        }
        let written = Condition { text: written.text.clone(), place: written.place.clone() };
        let zone = self.compile_expression(&written);
        self.reject_transient_values(&written, zone.as_ref());
        zone.map(|zone| Zone::Computed(Box::new(zone)))
    }

    fn compile_lead_time(
        &mut self,
        written: &Shorthand<Prose, definition::Lead>,
    ) -> Option<LeadTime> {
        let (lead, place) = match written {
            Shorthand::Short(text) => (self.duration_lead_time(text)?, &text.place),
            Shorthand::Full(map) => (self.calendar_lead_time(map)?, &map.place),
        };
        if lead.calendar.is_zero() && lead.exact.0 <= 0 && lead.at.is_none() {
            self.problems.error_with_help(
                place,
                "`by` must be a time before the date, such as `1d` or `30m`",
                "to act at the date or after it, write a transition with `at` or `after` and without `to`",
            );
            return None;
        }
        Some(lead)
    }

    /// Splits `1d12h` into one calendar day and twelve hours.
    fn duration_lead_time(&mut self, text: &Prose) -> Option<LeadTime> {
        let total = self.exact_duration(text)?;
        let days = text
            .text
            .rfind(['d', 'w'])
            .map(|end| &text.text[..=end])
            .and_then(|days| wait::parse_duration(days).ok())
            .map_or(0, |span| span.0.max(0) / DAY.0);
        Some(LeadTime {
            source: text.text.clone(),
            calendar: jiff::Span::new().days(days),
            exact: Span(total.0 - days * DAY.0),
            at: None,
        })
    }

    fn calendar_lead_time(&mut self, map: &definition::Lead) -> Option<LeadTime> {
        let at = match &map.at {
            Some(at) => Some(self.parse_or_report(Some(at), parse_time_of_day)?),
            None => None,
        };
        let number = |count: &Option<Count>| i64::from(count.as_ref().map_or(0, |c| c.number));
        let months = number(&map.months);
        let weeks = number(&map.weeks);
        let days = number(&map.days);
        let calendar = jiff::Span::new()
            .try_months(months)
            .and_then(|span| span.try_weeks(weeks))
            .and_then(|span| span.try_days(days));
        let Ok(calendar) = calendar else {
            self.problems.error(&map.place, "the duration is out of range (years -9999 to 9999)");
            return None;
        };

        let mut words = Vec::new();
        for (count, unit) in [(months, "month"), (weeks, "week"), (days, "day")] {
            match count {
                0 => {}
                1 => words.push(format!("1 {unit}")),
                _ => words.push(format!("{count} {unit}s")),
            }
        }
        words.extend(map.at.as_ref().map(|at| format!("at {}", at.text)));
        Some(LeadTime { source: words.join(" "), calendar, exact: Span(0), at })
    }
}
