//! Compiles entry rules, with their starting stages, dates and caps.

use super::{JourneyCompiler, MAX_LIST_ITEMS, items_or_empty};
use crate::customers::date_rule::DateRule;
use crate::data::reading;
use crate::language::compiled::{CompiledEntry, EntryCap, EntryDate};
use crate::language::definition::{self, Count, Prose};
use crate::language::place::Part;
use crate::limits;
use crate::problem::{Code, shorten};
use jiff::civil;
use jiff::tz::TimeZone;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// The cap counters and date schedules of the entry rules compiled so far.
#[derive(Default)]
struct EarlierRules {
    counters: BTreeMap<String, u32>,
    daily_counters: BTreeMap<String, u32>,
    dates: Vec<Arc<DateRule>>,
}

impl JourneyCompiler<'_> {
    pub(super) fn compile_entry_rules(
        &mut self,
        journey: &definition::Journey,
    ) -> Option<Vec<CompiledEntry>> {
        let rules = items_or_empty(journey.entry.as_ref());
        self.check_limit(rules.len(), MAX_LIST_ITEMS, "entry rules", &journey.place);
        let mut earlier = EarlierRules::default();
        let entries: Vec<_> = rules
            .iter()
            .enumerate()
            .map(|(number, rule)| {
                self.compile_entry_rule(&journey.journey.text, number, rule, &mut earlier)
            })
            .collect();
        entries.into_iter().collect()
    }

    fn compile_entry_rule(
        &mut self,
        journey: &str,
        number: usize,
        rule: &definition::Entry,
        earlier: &mut EarlierRules,
    ) -> Option<CompiledEntry> {
        self.check_required_entry_keys(rule);
        let audiences = (rule.joins.as_ref(), rule.leaves.as_ref());
        let mut on = self.trigger_signal_types(rule.on.as_ref(), audiences, &rule.place);
        let date = self.compile_date_rule(journey, rule, &mut earlier.dates);
        on.extend(date.iter().map(|date| date.signal_type.clone()));
        let where_ = self.compile_condition(rule.where_.as_ref());
        let when = self.compile_condition(rule.when.as_ref());
        let stage = match &rule.stage {
            Some(name) => self.stage_named(name),
            None => Some(0),
        };

        let from = self.parse_entry_date(rule.from.as_ref(), false);
        let until = self.parse_entry_date(rule.until.as_ref(), true);
        if let Some(from) = &from
            && let Some(until) = &until
            && let Some(written) = &rule.until
            && until.time <= from.time
        {
            let message = "`until` is not after `from`, so this rule can never admit anyone";
            self.problems.error(&written.place, message);
        }

        let cap = rule.at_most.as_ref().map(|count| EntryCap {
            at_most: self.cap_size("at_most", count, rule),
            counter: counter_name(&on, &mut earlier.counters),
        });
        let per_day = rule.per_day.as_ref().map(|count| EntryCap {
            at_most: self.cap_size("per_day", count, rule),
            counter: counter_name(&on, &mut earlier.daily_counters),
        });

        Some(CompiledEntry {
            place: Part::Entry(number).place_in(None).to_string(),
            on,
            where_: where_?,
            when: when?,
            stage: stage?,
            from,
            until,
            cap,
            per_day,
            date,
            admits_history: rule.history.unwrap_or(true),
        })
    }

    /// Reports a missing trigger or `per_day`. Stays silent if one of the rule's keys already has a
    /// problem, because that key may be a misspelling of the missing one.
    fn check_required_entry_keys(&mut self, rule: &definition::Entry) {
        if self.problems.has_problem_under(&rule.place.path) {
            return;
        }
        let needs_no_signal = rule.joins.is_some() || rule.leaves.is_some() || rule.date.is_some();
        if !needs_no_signal && rule.on.is_none() {
            let message = "an entry rule needs `on`, `joins`, `leaves` or `date`";
            self.problems
                .with_code(Code::MissingKey("on joins leaves date"))
                .error(&rule.place, message);
        }
        if needs_no_signal && rule.per_day.is_none() {
            self.problems.with_code(Code::MissingKey("per_day")).error_with_help(
                &rule.place,
                "an entry rule with `joins`, `leaves` or `date` needs `per_day`, so that a bad import cannot start the \
                 journey for everyone",
                "add the most entries that you expect in a day, such as `per_day: 500`",
            );
        }
    }

    fn cap_size(&mut self, key: &str, count: &Count, rule: &definition::Entry) -> u32 {
        if count.number > limits::MAX_ENTRY_CAP {
            let message = format!(
                "`{key}` is {}, but an entry rule can have a cap of at most {}",
                count.number,
                limits::MAX_ENTRY_CAP
            );
            self.problems.error(&rule.place, message);
        }
        count.number
    }

    /// Reads `from` or `until`. With `whole_day`, a date without a time means the end of that day.
    fn parse_entry_date(&mut self, text: Option<&Prose>, whole_day: bool) -> Option<EntryDate> {
        let zone = self.zone.clone().unwrap_or(TimeZone::UTC);
        self.parse_or_report(text, |text| {
            let source = text.trim();
            let is_date = !source.contains(['T', 't', ' ']);
            let parsed = match source.parse::<civil::Date>() {
                Ok(date) if is_date && whole_day => {
                    let next = date.tomorrow().ok();
                    next.and_then(|next| reading::parse_iso_time(&next.to_string(), &zone))
                }
                _ => reading::parse_iso_time(source, &zone),
            };
            let time = parsed.ok_or_else(|| {
                format!(
                    "`{}` is not a date or time; expected one such as 2026-12-24 or 2026-12-24T18:00",
                    shorten(source)
                )
            })?;
            let source = source.to_owned();
            Ok(EntryDate { time, source })
        })
    }
}

/// Names a capped rule's counter after its signal types, so that the count survives edits to
/// everything else. Further capped rules with the same types are numbered.
fn counter_name(on: &[String], counters: &mut BTreeMap<String, u32>) -> String {
    let types: BTreeSet<&str> = on.iter().map(String::as_str).collect();
    let types = Vec::from_iter(types).join(",");
    let number = counters.entry(types.clone()).or_default();
    *number += 1;
    format!("{types}#{number}")
}
