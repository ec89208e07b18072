//! Tests of the times that waits compute.

use super::*;
use crate::customers::customer::Customer;
use crate::data::signal::Identifier;
use crate::data::value::Value;
use std::collections::BTreeMap;

fn due_time(kind: WaitKind, from: &str) -> String {
    let customer = Customer {
        key: Identifier { name: "id".to_owned(), value: "1".to_owned() },
        identifiers: vec![],
        attributes: BTreeMap::from([(
            "birthday".to_owned(),
            crate::customers::customer::Attribute {
                value: Value::String("2026-05-01".to_owned()),
                occurred: Time(0),
            },
        )]),
        runs: vec![],
        forgotten: 0,
        consent: None,
        broadcasts: None,
        links: Default::default(),
        assignments: Default::default(),
        audiences: Default::default(),
        early: vec![],
        list_times: Default::default(),
        member_of: Vec::new(),
        members: Default::default(),
        results: None,
        waiting: vec![],
        activity: Default::default(),
    };

    let from = Time::parse(from).unwrap();
    let scope = Scope { signal: None, customer: &customer, execution: None, now: from };
    let wait = Wait { source: String::new(), kind, local: LocalOptions::default() };
    match wait.due(from, &EvalSettings::default(), &scope) {
        Ok(time) => time.to_string(),
        Err(EvalFailure::Unknown(paths)) => format!("unknown {}", paths.join(", ")),
        Err(EvalFailure::Error(error)) => error,
    }
}

fn amsterdam() -> TimeZone {
    reading::parse_zone_name("Europe/Amsterdam").unwrap()
}

#[test]
fn durations_are_parsed_or_rejected_with_a_reason() {
    let cases: &[(&str, Result<i64, &str>)] = &[
        ("90s", Ok(90)),
        ("3d", Ok(259_200)),
        ("1w2d3h4m5s", Ok(604_800 + 172_800 + 10_800 + 240 + 5)),
        ("0s", Ok(0)),
        ("-3d", Ok(-259_200)),
        ("", Err("a number is missing")),
        ("-", Err("a number is missing")),
        ("3", Err("the unit is missing")),
        ("3 d", Err("the unit is unknown")),
        ("d", Err("a number is missing")),
        ("3M", Err("the unit is unknown")),
        ("3é", Err("the unit is unknown")),
        ("1s1m", Err("from large to small")),
        ("1d1d", Err("from large to small")),
        ("1.5h", Err("the unit is unknown")),
        ("999999999999w", Err("longer than a thousand years")),
        ("99999999999999999999s", Err("longer than a thousand years")),
    ];

    for (text, expected) in cases {
        match (parse_duration(text), expected) {
            (Ok(span), Ok(seconds)) => assert_eq!(span, Span::from_seconds(*seconds), "{text}"),
            (Err(error), Err(part)) => assert!(error.contains(part), "{text}: {error}"),
            (found, _) => panic!("{text}: {found:?}"),
        }
    }
}

#[test]
fn calendar_waits_are_computed_in_the_local_time_zone() {
    let days = |n: i64, at: Option<(i8, i8)>| WaitKind::Calendar {
        span: jiff::Span::new().days(n),
        at: at.map(|(h, m)| civil::time(h, m, 0, 0)),
        zone: amsterdam(),
    };
    // Clocks go from 02:00 to 03:00 on 2026-03-29, and back from 03:00 to 02:00 on 2026-10-25.
    let cases = [
        (days(1, None), "2026-03-28T11:00:00Z", "2026-03-29T10:00:00Z"),
        (days(1, None), "2026-03-28T01:30:00Z", "2026-03-29T01:00:00Z"),
        (days(1, None), "2026-10-24T00:30:00Z", "2026-10-25T00:30:00Z"),
        (days(0, Some((9, 0))), "2026-07-01T20:00:00Z", "2026-07-01T07:00:00Z"),
        (
            WaitKind::Calendar { span: jiff::Span::new().months(1), at: None, zone: amsterdam() },
            "2026-01-31T11:00:00Z",
            "2026-02-28T11:00:00Z",
        ),
    ];
    for (kind, from, expected) in cases {
        let name = format!("{kind:?} from {from}");
        assert_eq!(due_time(kind, from), expected, "{name}");
    }
}

#[test]
fn field_date_and_business_waits_give_the_expected_due_times() {
    let field = |text: &str, offset: &str, at: Option<i8>| WaitKind::Field {
        field: Expression::parse(text).unwrap(),
        offset: parse_duration(offset).unwrap(),
        at: at.map(|h| civil::time(h, 0, 0, 0)),
        zone: amsterdam(),
    };
    let hours = |n: i64, holidays: &[(i16, i8, i8)]| WaitKind::Business {
        span: Span::from_seconds(n * 3_600),
        open: BusinessHours {
            from: civil::time(9, 0, 0, 0),
            to: civil::time(17, 0, 0, 0),
            weekdays: [true, true, true, true, true, false, false],
            holidays: holidays.iter().map(|(y, m, d)| civil::date(*y, *m, *d)).collect(),
            zone: amsterdam(),
        },
    };

    let cases = [
        (field("customer.birthday", "-3d", None), "2026-01-01T00:00:00Z", "2026-04-27T22:00:00Z"),
        (
            field("customer.birthday", "-3d", Some(9)),
            "2026-01-01T00:00:00Z",
            "2026-04-28T07:00:00Z",
        ),
        // A time without an offset is local to the zone, and keeps its time of day.
        (field("'2026-01-07T18:30'", "-1h", None), "2026-01-01T00:00:00Z", "2026-01-07T16:30:00Z"),
        (
            field("'2026-07-07 18:30:00.5'", "0s", None),
            "2026-01-01T00:00:00Z",
            "2026-07-07T16:30:00.5Z",
        ),
        (
            field("'2026-01-07T18:30-05:00'", "-1h", None),
            "2026-01-01T00:00:00Z",
            "2026-01-07T22:30:00Z",
        ),
        (
            field("'2026-01-07T18:30[America/New_York]'", "-1h", None),
            "2026-01-01T00:00:00Z",
            "2026-01-07T22:30:00Z",
        ),
        (
            field("'2026-01-07T18:30'", "0s", Some(9)),
            "2026-01-01T00:00:00Z",
            "2026-01-07T08:00:00Z",
        ),
        (
            field("timestamp('2026-01-07T18:30') - duration('1h')", "0s", None),
            "2026-01-01T00:00:00Z",
            "2026-01-07T16:30:00Z",
        ),
        (
            field("'2026-01-07T18:30[Mars/Base]'", "0s", None),
            "2026-01-01T00:00:00Z",
            "`'2026-01-07T18:30[Mars/Base]'` is not a valid time; expected a time like 2026-03-01T09:00:00Z or a date like \
             2026-03-01, found `2026-01-07T18:30[Mars/Base]`",
        ),
        (field("customer.wedding", "0s", None), "2026-01-01T00:00:00Z", "unknown customer.wedding"),
        (
            field("timestamp(\"2026-06-01T12:00:00+02:00\")", "1h", None),
            "2026-01-01T00:00:00Z",
            "2026-06-01T11:00:00Z",
        ),
        // Two business hours after Friday 16:00 local time is Monday 10:00.
        (hours(2, &[]), "2026-11-20T15:00:00Z", "2026-11-23T09:00:00Z"),
        (hours(1, &[]), "2026-11-20T15:00:00Z", "2026-11-20T16:00:00Z"),
        (hours(1, &[]), "2026-11-21T15:00:00Z", "2026-11-23T09:00:00Z"),
        (hours(1, &[(2026, 11, 23)]), "2026-11-21T15:00:00Z", "2026-11-24T09:00:00Z"),
        (hours(16, &[]), "2026-11-16T05:00:00Z", "2026-11-17T16:00:00Z"),
        (WaitKind::Point(Time(0)), "2026-11-16T05:00:00Z", "1970-01-01T00:00:00Z"),
    ];

    for (kind, from, expected) in cases {
        let name = format!("{kind:?} from {from}");
        assert_eq!(due_time(kind, from), expected, "{name}");
    }
}
