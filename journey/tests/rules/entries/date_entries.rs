//! Entry rules with `date`. The clock starts on 5 January 2026 at 08:00 UTC.

use crate::helper::{START, World, compile, key, parse_map, problems};
use sojourn_journey::customers::audience::{ArmedDate, DateEntries};
use sojourn_journey::customers::customer::{Attribute, Customer};
use sojourn_journey::data::draw::is_in_share;
use sojourn_journey::data::signal::{Identifier, Signal};
use sojourn_journey::data::time::Time;
use sojourn_journey::language::compiled::CompiledJourney;
use std::sync::Arc;

const YEARLY: &str = "every: year, at: '09:00'";

fn time(text: &str) -> Time {
    Time::parse(text).expect("a time")
}

fn text(keys: &str) -> String {
    format!(
        "{{ journey: j, entry: [{{ date: customer.d, per_day: 9, {keys} }}], stages: [{{ stage: a, end: done }}] }}"
    )
}

fn journey(keys: &str) -> Arc<CompiledJourney> {
    compile(&text(keys))
}

/// One customer's scheduled dates under a date entry rule.
struct Record {
    rules: DateEntries,
    customer: Customer,
    dates: Vec<ArmedDate>,
    dropped: u32,
}

impl Record {
    fn new(keys: &str, attributes: &str) -> Record {
        let mut record = Record {
            rules: DateEntries::new(vec![(journey(keys), 1, Time(START))]),
            customer: Customer::new(key()),
            dates: Vec::new(),
            dropped: 0,
        };
        record.set(attributes, "2026-01-05T08:00:00Z");
        record
    }

    fn set(&mut self, attributes: &str, now: &str) {
        let occurred = time(now);
        for (name, value) in parse_map(attributes) {
            let attribute = Attribute { value, occurred };
            self.customer.attributes.insert(name, attribute);
        }
        self.rules.rearm(&self.customer, &mut self.dates, occurred);
    }

    fn publish(&mut self, keys: &str, now: &str) {
        self.rules = DateEntries::new(vec![(journey(keys), 2, time(now))]);
        self.rules.catch_up(&self.customer, &mut self.dates, 1);
    }

    fn next(&self) -> String {
        let next = self.dates.iter().filter_map(|date| date.next).min();
        next.map_or("never".to_owned(), |time| time.to_string())
    }

    fn take(&mut self, now: Time, drop_before: Time) -> Option<Signal> {
        let dates = &mut self.dates;
        let dropped = &mut self.dropped;
        self.rules.take_due(&self.customer, dates, now, drop_before, dropped)
    }

    /// Fires the next date, which must not fire early or twice.
    fn fire(&mut self) -> Signal {
        let due = time(&self.next());
        assert_eq!(self.take(Time(due.0 - 1), Time(0)), None);
        let signal = self.take(due, Time(0)).expect("a signal");
        assert_eq!(self.take(due, Time(0)), None);
        signal
    }
}

#[test]
fn date_entry_schedules_give_the_expected_due_times() {
    let local = "every: year, offset: -3d, at: '09:00', zone: customer.zone";
    let night = "every: year, at: '02:30', zone: Europe/Berlin";
    // The times are in UTC, without seconds.
    let table = [
        (local, "1990-05-17", "2026-05-14T07:00 2027-05-14T07:00"),
        (local, "1990-01-02", "2026-12-30T08:00 2027-12-30T08:00"),
        // Three days before 8 January at 09:00 in Berlin is exactly now, so the first future
        // occurrence is next year's.
        (local, "1990-01-08", "2027-01-05T08:00"),
        ("every: year, zone: customer.typo", "1990-05-17", "2026-05-17T00:00"),
        ("every: year, zone: customer.none", "1990-05-17", "2026-05-17T00:00"),
        (YEARLY, "2000-02-29", "2026-02-28T09:00 2027-02-28T09:00 2028-02-29T09:00"),
        (YEARLY, "--02-29", "2026-02-28T09:00 2027-02-28T09:00 2028-02-29T09:00"),
        ("every: month", "2025-10-31", "2026-01-31T00:00 2026-02-28T00:00 2026-03-31T00:00"),
        (
            "every: month, offset: 1d",
            "2025-11-30",
            "2026-01-31T00:00 2026-03-01T00:00 2026-03-31T00:00",
        ),
        ("every: month, offset: -90d", "2020-01-10", "2026-01-10T00:00 2026-02-09T00:00"),
        (YEARLY, "2028-06-01", "2028-06-01T09:00 2029-06-01T09:00"),
        (YEARLY, "2026-01-05T07:00:00Z", "2027-01-05T09:00"),
        (YEARLY, "2025-01-05T07:00:00Z", "2026-01-05T09:00"),
        // Berlin skips 02:30 on 29 March 2026, and has it twice on 25 October.
        (night, "1990-03-29", "2026-03-29T01:30 2027-03-29T00:30"),
        (night, "1990-10-25", "2026-10-25T00:30"),
        ("zone: Europe/Berlin", "2026-10-25T01:30:00Z", "2026-10-25T01:30 never"),
        ("zone: Europe/Berlin, offset: -1d", "2026-03-29T12:00", "2026-03-28T11:00 never"),
        ("zone: Europe/Berlin, offset: -24h", "2026-03-29T12:00", "2026-03-28T10:00 never"),
        ("offset: -1d2h", "2026-02-10T18:00:00-05:00", "2026-02-09T21:00 never"),
        ("every: year, zone: America/New_York", "1990-05-17T00:00:00Z", "2026-05-17T04:00"),
        ("offset: -3d", "2026-01-07", "never"),
        ("at: '09:00'", "--05-17", "never"),
    ];

    for (keys, date, expected) in table {
        let attributes =
            format!(r#"{{"d":"{date}","zone":"Europe/Berlin","typo":"Europe/Berlni"}}"#);
        let mut record = Record::new(keys, &attributes);
        for expected in expected.split(' ') {
            let next = record.next();
            assert_eq!(next.replace(":00Z", ""), expected, "{keys}: {date}");
            if next != "never" {
                assert_eq!(record.fire().time, Some(time(&next)));
            }
        }
    }
}

#[test]
fn every_supported_date_format_gives_the_same_day() {
    let next = |value: &str| {
        let keys = "every: year, at: '09:00', zone: America/Los_Angeles";
        Record::new(keys, &format!(r#"{{"d":{value}}}"#)).next()
    };
    let texts = [
        "1990-05-17",
        " 1990-5-17 ",
        "1990/05/17",
        "17.05.1990",
        "19900517",
        "--05-17",
        "0000-05-17",
        "1990-05-17 08:30",
        "1990-05-17T00:00:00.000Z",
        "1990-05-17T00:00:00+09:00",
        "1990-05-17T23:30:00-10:00",
        "1990-05-17T01:00[Asia/Tokyo]",
        "1990-05-18T02:00:00Z",
        "642902400",
    ];
    let numbers = ["19900517", "642902400", "642902400000", "642902400.0", "-303782400"];
    let values = texts.map(|text| format!("{text:?}"));
    for value in values.iter().map(String::as_str).chain(numbers) {
        assert_eq!(next(value), "2026-05-17T16:00:00Z", "{value}");
    }

    let unreadable = [
        "",
        "soon",
        "05/06/1990",
        "05-17",
        "1990-02-30",
        "0000-00-00",
        "0001-01-01T00:00:00Z",
        "1900-01-01",
        "1970-01-01T00:00:00Z",
    ];
    let others = ["0", "1990", "33010", "-9223372036854775808", "1e300", "null", "true", "[]"];
    let values = unreadable.map(|text| format!("{text:?}"));
    for value in values.iter().map(String::as_str).chain(others) {
        assert_eq!(next(value), "never", "{value}");
    }
}

#[test]
fn a_date_that_cannot_be_used_is_explained() {
    let problem = |keys: &str, attributes: &str| {
        let journey = journey(keys);
        let record = Record::new(keys, attributes);
        let rule = journey.entry[0].date.as_ref().expect("a date rule");
        rule.explain_unusable_date(&journey.base, &record.customer)
    };
    for value in [r#""05/06/1990""#, r#""1900-01-01""#, "33010", "true"] {
        let found = problem(YEARLY, &format!(r#"{{"d":{value}}}"#)).expect(value);
        let expected = format!("`{}` is not a valid date; store", value.trim_matches('"'));
        assert!(found.starts_with(&expected), "{found}");
    }
    let yearless = r#"{"d":"--05-17"}"#;
    assert_eq!(
        problem("at: '09:00'", yearless).as_deref(),
        Some("`--05-17` has no year; store the year, or add `every` to the rule")
    );
    for fine in [yearless, r#"{"d":"1990-05-17"}"#, r#"{"d":" "}"#, r#"{"d":null}"#, "{}"] {
        assert_eq!(problem(YEARLY, fine), None, "{fine}");
    }
}

#[test]
fn editing_a_date_never_fires_its_entry_twice_in_one_period() {
    const LATER: &str = "2026-03-01T10:00:00Z";
    let fired = |keys: &str| {
        let mut record = Record::new(keys, r#"{"d":"2026-03-01"}"#);
        assert_eq!(record.fire().time, Some(time("2026-03-01T09:00:00Z")));
        record
    };
    for (every, edit, expected) in [
        ("every: year,", r#"{"d":"1990-03-02"}"#, "2027-03-02T09:00:00Z"),
        ("every: year,", r#"{"zone":"Pacific/Honolulu"}"#, "2027-03-01T19:00:00Z"),
        ("every: month,", r#"{"d":"1990-01-20"}"#, "2026-04-20T09:00:00Z"),
        ("", r#"{"zone":"Pacific/Honolulu"}"#, "never"),
        ("", r#"{"d":"2026-03-02"}"#, "2026-03-02T09:00:00Z"),
    ] {
        let mut record = fired(&format!("{every} at: '09:00', zone: customer.zone"));
        record.set(edit, LATER);
        assert_eq!(record.next(), expected, "{every} {edit}");
    }

    let mut cleared = fired(YEARLY);
    cleared.set(r#"{"d":null}"#, LATER);
    assert_eq!(cleared.next(), "never");
    cleared.set(r#"{"d":"1990-06-01"}"#, LATER);
    assert_eq!(cleared.next(), "2027-06-01T09:00:00Z");

    let mut republished = fired(YEARLY);
    republished.publish("every: year, offset: 1d, at: '18:00'", LATER);
    assert_eq!(republished.next(), "2027-03-02T18:00:00Z");
}

#[test]
fn an_overdue_date_stays_armed_only_while_it_matches_the_attribute() {
    const DUE: &str = "2026-03-01T09:00:00Z";
    const LATER: &str = "2026-03-01T09:05:00Z";
    let mut record = Record::new(YEARLY, r#"{"d":"1990-03-01"}"#);
    record.set(r#"{"d":"1991-03-01"}"#, LATER);
    assert_eq!(record.next(), DUE);
    record.publish(YEARLY, LATER);
    assert_eq!(record.next(), DUE);
    record.set(r#"{"d":"1991-02-28"}"#, LATER);
    assert_eq!(record.next(), "2027-02-28T09:00:00Z");
    record.set(r#"{"d":"1991-03-01"}"#, LATER);
    assert_eq!(record.next(), "2027-03-01T09:00:00Z");

    DateEntries::default().catch_up(&record.customer, &mut record.dates, 2);
    assert_eq!(record.dates, []);
}

#[test]
fn a_time_zone_change_reschedules_a_date_entry_without_skipping_it() {
    for (edit, today, next_year) in [
        (r#"{"timezone":"Asia/Tokyo"}"#, "09", "00"),
        (r#"{"time_zone":"Europe/Berlin"}"#, "08", "08"),
        (r#"{"time_zone":"America/Lima"}"#, "14", "14"),
    ] {
        let keys = "every: year, at: '09:00', zone: customer.time_zone";
        let mut record = Record::new(keys, r#"{"d":"1990-03-01"}"#);
        record.set(edit, "2026-03-01T07:00:00Z");
        let merged = std::mem::take(&mut record.dates);
        let now = time("2026-03-01T07:30:00Z");
        record.rules.merge(&record.customer, &mut record.dates, &merged, now);
        assert_eq!(record.next(), format!("2026-03-01T{today}:00:00Z"));
        record.fire();
        assert_eq!(record.next(), format!("2027-03-01T{next_year}:00:00Z"));
    }
}

#[test]
fn editing_date_entry_rules_neither_loses_nor_repeats_an_entry() {
    let rules = |days: &[u8], at: &str| {
        let keys = days.iter().map(|days| format!("offset: -{days}d, at: '{at}'"));
        Vec::from_iter(keys).join(" }, { date: customer.d, per_day: 9, ")
    };
    for (days, at, expected) in [
        (&[14, 7][..], "09:00", "03-17 03-24"),
        (&[14, 7], "18:00", "03-17 03-24"),
        (&[14, 7, 1], "09:00", "03-17 03-24 03-30"),
        (&[7, 14, 30], "18:00", "03-17 03-24"),
        (&[20, 30, 14], "09:00", "03-11 03-17"),
        (&[29, 14, 7], "09:00", "03-17 03-24"),
    ] {
        let mut record = Record::new(&rules(&[30, 14, 7], "09:00"), r#"{"d":"2026-03-31"}"#);
        let first = record.fire();
        record.publish(&rules(days, at), "2026-03-01T10:00:00Z");
        for day in expected.split(' ') {
            assert_eq!(record.next(), format!("2026-{day}T{at}:00Z"), "{days:?}");
            assert_ne!(record.fire().id, first.id);
        }
        assert_eq!(record.next(), "never", "{days:?}");
    }
}

#[test]
fn date_entries_that_are_too_late_are_dropped_and_counted() {
    let mut record = Record::new("every: month", r#"{"d":"2025-06-10"}"#);
    let now = "2026-03-10T12:00:00Z";
    let limit = "2026-03-09T12:00:00Z";
    let signal = record.take(time(now), time(limit)).expect("today's date");
    assert_eq!(signal.data, parse_map(r#"{"date":"2026-03-10","count":9}"#));
    assert_eq!(record.dropped, 2);
    assert_eq!(record.next(), "2026-04-10T00:00:00Z");
}

#[test]
fn a_date_entry_that_already_fired_does_not_fire_again_after_a_merge() {
    let mut fired = Record::new(YEARLY, r#"{"d":"1990-03-01"}"#);
    fired.fire();
    let due = Record::new(YEARLY, r#"{"d":"1990-03-01"}"#);
    let now = time("2026-03-01T09:05:00Z");
    for (own, theirs, expected) in [
        (&due.dates, &fired.dates, "2027-03-01T09:00:00Z"),
        (&fired.dates, &due.dates, "2027-03-01T09:00:00Z"),
        (&Vec::new(), &due.dates, "2026-03-01T09:00:00Z"),
    ] {
        let mut dates = own.clone();
        due.rules.merge(&due.customer, &mut dates, theirs, now);
        assert_eq!(dates[0].next, Some(time(expected)));
    }
}

#[test]
fn during_a_rollout_each_customer_follows_their_own_version() {
    let live = journey("every: year, at: '18:00'");
    let previous = journey(YEARLY);
    let open = [&live, &previous].map(|version| (version.clone(), 2, Time(START)));
    let mut record = Record::new(YEARLY, r#"{"d":"1990-03-01"}"#);
    record.rules = DateEntries::new(open.to_vec());
    record.rules.set_rollout_share(&live, 2, 50);
    let mut in_share = 0;
    for number in 0..40 {
        record.customer.key = Identifier::new("id", &number.to_string()).expect("an identifier");
        record.rules.catch_up(&record.customer, &mut record.dates, 1);
        let is_live = is_in_share("default", "j", 2, &record.customer.key, 50);
        let hour = if is_live { "18" } else { "09" };
        assert_eq!(record.next(), format!("2026-03-01T{hour}:00:00Z"));
        in_share += usize::from(is_live);
    }
    assert!((1..40).contains(&in_share), "{in_share}");
}

#[test]
fn a_date_reaches_only_the_first_matching_rule_of_its_own_journey() {
    let birthday = "
journey: birthday
reentry: { mode: concurrent }
entry:
  - { date: customer.d, every: year, where: signal.data.count % 10 == 0, stage: round, per_day: 9 }
  - { date: customer.d, every: year, per_day: 9 }
stages:
  - { stage: plain, transitions: [{ to: round, on: a.never }] }
  - { stage: round, end: done }
";
    let other = text("every: year, offset: 1d");
    let mut world = World::new(&[birthday, &other]);
    world.step("0s", r#"a.set attributes={"d":"1997-01-07"}"#);
    for (when, expected) in [
        ("1d15h", ""),
        ("1d16h", "start plain 1"),
        ("2d16h", "start a 1 | completed a done"),
        // Last year's execution does not receive the new date signal.
        ("366d16h", "start round 2 | completed round done"),
    ] {
        assert_eq!(world.step(when, "wait").1, expected, "{when}");
    }
}

#[test]
fn invalid_date_entry_rules_are_rejected() {
    for (keys, expected) in [
        ("every: week", "expected year or month"),
        ("offset: soon", "not a valid duration"),
        ("offset: -36h, at: '09:00'", "must be in days or weeks"),
        ("at: 9am", "not a valid time of day"),
        ("zone: Mars/Base", "not a known time zone"),
        ("zone: vars.zone", "the `zone` of an entry rule must read"),
        ("on: a.b", "`date` cannot be combined"),
    ] {
        let found = problems(&text(keys));
        assert!(found.contains(expected), "{keys}: {found}");
    }
    for (rule, expected) in [
        ("date: signal.data.d", "must read the customer's fields"),
        ("date: 2026-12-24", "must read the customer's fields"),
        ("date: 'has(customer.d) ? customer.d : now'", "must read the customer's fields"),
        ("date: 'in_audience(a) ? customer.d : null'", "must read the customer's fields"),
        ("on: a.b", "`every` applies only to an entry rule with `date`"),
    ] {
        let found = problems(&text(YEARLY).replace("date: customer.d", rule));
        assert!(found.contains(expected), "{rule}: {found}");
    }
    assert_eq!(problems(&text(YEARLY)), "");
}

#[test]
fn a_cap_keeps_its_count_when_other_rules_are_added_or_removed() {
    // The rules fire 30 and 14 days before the date, and one customer uses up the 30-day rule's
    // cap. After the rules are edited, a second customer becomes due on the same day.
    for cap in ["per_day: 1", "per_day: 9, at_most: 1"] {
        let version = |days: &[u32]| {
            let rule = |days| format!("{{ date: customer.d, offset: -{days}d, {cap} }}");
            let rules = Vec::from_iter(days.iter().map(rule)).join(", ");
            format!("{{ journey: j, entry: [{rules}], stages: [{{ stage: a, end: done }}] }}")
        };

        for (edits, date, enters) in [
            (vec![vec![14]], "01-19", true),
            (vec![vec![14, 30]], "01-19", true),
            (vec![vec![14, 30]], "02-04", false),
            (vec![vec![7, 30, 14]], "01-12", true),
            (vec![vec![14, 20]], "01-25", false),
            (vec![vec![14], vec![14, 30]], "02-04", false),
            (vec![vec![14], vec![7, 14]], "01-12", true),
        ] {
            let mut world = World::new(&[&version(&[30, 14])]);
            world.step("0s", r#"a.set attributes={"d":"2026-02-04T09:00:00Z"}"#);
            world.step("2h", "wait");
            for days in &edits {
                world.simulation.publish(compile(&version(days)));
            }
            world.step("3h", &format!(r#"a.set of=bo attributes={{"d":"2026-{date}T12:00:00Z"}}"#));
            world.step("5h", "wait");

            let runs = world.simulation.executions().count();
            assert_eq!(runs, 1 + usize::from(enters), "{cap}: {edits:?} {date}");
        }
    }
}
