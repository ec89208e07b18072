//! Tests that written logs read back as the same events, and have the structure that other tools
//! require.

use super::{Format, LogSchema, Writer};
use crate::read::{Attribute, Case, Event, Kind, Objects, Ocel, Xes, key};
use proptest::collection::{btree_map, vec};
use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use std::sync::Arc;

fn write_to_string(events: &[Event], schema: LogSchema) -> String {
    let mut schema = schema;
    events.iter().for_each(|event| schema.declare_event(event));
    let mut log = Writer::new(Vec::new(), schema).expect("memory can be written");
    for event in events {
        log.write(event).expect("it was seen");
    }
    let bytes = log.finish().expect("memory can be written");
    String::from_utf8(bytes).expect("it is text")
}

/// Generates non-blank text that includes the special characters of every format.
fn arbitrary_text() -> impl Strategy<Value = String> {
    "[ -~\t\r\né𝄞]{0,6}[a-z&<>\"'=][ -~\t\r\né]{0,4}"
}

/// Generates attributes whose names include their data type, because OCEL XML allows only one type
/// per name.
fn arbitrary_attribute() -> impl Strategy<Value = (String, Attribute)> {
    let of = |kind: Kind, name: String, text: String| {
        let key = format!("{kind:?} {name}");
        (key.clone(), Attribute::new(key, kind, text))
    };
    let name = || "[a-c<\"&\n]";
    let float = prop::num::f64::NORMAL | prop::num::f64::ZERO;
    let time = (-10_i64.pow(15)..10_i64.pow(16)).prop_filter_map("a time", |micros| {
        Some(jiff::Timestamp::from_microsecond(micros).ok()?.to_string())
    });
    prop_oneof![
        (name(), arbitrary_text()).prop_map(move |(name, text)| of(Kind::Text, name, text)),
        (name(), any::<i64>()).prop_map(move |(name, n)| of(Kind::Int, name, n.to_string())),
        (name(), any::<bool>()).prop_map(move |(name, b)| of(Kind::Bool, name, b.to_string())),
        (name(), time).prop_map(move |(name, time)| of(Kind::Time, name, time)),
        (name(), float).prop_map(move |(name, n)| {
            of(Kind::Float, name, serde_json::Value::from(n).to_string())
        }),
    ]
}

fn arbitrary_attributes() -> impl Strategy<Value = Vec<Attribute>> {
    vec(arbitrary_attribute(), 0..5).prop_map(|all| {
        let all: std::collections::BTreeMap<_, _> = all.into_iter().collect();
        all.into_values().collect()
    })
}

/// Events case by case, each with an id.
fn arbitrary_events() -> impl Strategy<Value = Vec<Event>> {
    let event = (arbitrary_text(), 0..10_i64.pow(15), arbitrary_attributes());
    btree_map(arbitrary_text(), (arbitrary_attributes(), vec(event, 1..4)), 1..4).prop_map(
        |cases| {
            let mut events = Vec::new();
            for (name, (attributes, of_case)) in cases {
                let case = Arc::new(Case { attributes, ..Case::new(name) });
                for (activity, micros, attributes) in of_case {
                    let time = jiff::Timestamp::from_microsecond(micros).expect("it is in range");
                    let id = Attribute::new(key::ID, Kind::Text, format!("e{}", events.len()));
                    let mut event =
                        Event::new(case.clone(), activity, time.to_string()).with_attribute(id);
                    event.attributes.extend(attributes);
                    events.push(event);
                }
            }
            events
        },
    )
}

/// Normalises what a round trip changes: the line number, and the spelling of booleans.
fn normalize_event(mut event: Event) -> Event {
    event.line = 0;
    for Attribute { value, .. } in &mut event.attributes {
        if value.kind == Kind::Bool {
            value.text = value.json().ok().flatten().unwrap_or_default();
        }
    }
    event
}

fn read_ocel(log: &str) -> Vec<Event> {
    let mut objects = Objects::read(log.as_bytes()).expect("it is OCEL");
    objects.select_case_type(None).expect("there is one type");
    let mut log = Ocel::new(log.as_bytes(), objects);
    let next = || log.next_event().expect("it is OCEL").map(normalize_event);
    std::iter::from_fn(next).collect()
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 256, rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn events_round_trip_through_xes(events in arbitrary_events()) {
        let text = write_to_string(&events, LogSchema::new(Format::Xes));
        let mut log = Xes::new(text.as_bytes());
        let next = || log.next_event().expect("it is XES").map(normalize_event);
        let found: Vec<Event> = std::iter::from_fn(next).collect();
        prop_assert_eq!(found, events, "{}", text);
    }

    #[test]
    fn events_round_trip_through_ocel(events in arbitrary_events()) {
        // Object attributes are written, but the reader ignores them.
        let expected: Vec<Event> = events.iter().cloned().map(|mut event| {
            event.case = event.case.map(|case| Arc::new(Case::new(case.name.text.clone())));
            event
        }).collect();
        for format in [Format::OcelJson, Format::OcelXml] {
            let text = write_to_string(&events, LogSchema::new(format));
            prop_assert_eq!(&read_ocel(&text), &expected, "{}", text);
        }
    }
}

#[test]
fn values_invalid_for_their_type_are_written_as_text() {
    let odd = [
        (Kind::Int, "1.5", "<string key=\"k\" value=\"1.5\"/>"),
        (Kind::Int, " +07", "<int key=\"k\" value=\"7\"/>"),
        (Kind::Float, "nan", "<float key=\"k\" value=\"NaN\"/>"),
        (Kind::Float, "-inf", "<float key=\"k\" value=\"-INF\"/>"),
        (Kind::Bool, "1", "<boolean key=\"k\" value=\"true\"/>"),
        (Kind::Bool, "maybe", "<string key=\"k\" value=\"maybe\"/>"),
        (Kind::Time, "2026-01-01 10:00+01:00", "<date key=\"k\" value=\"2026-01-01T09:00:00Z\"/>"),
        (Kind::Time, "2026-01-01 10:00", "<date key=\"k\" value=\"2026-01-01T10:00:00\"/>"),
        (Kind::Time, "soon", "<string key=\"k\" value=\"soon\"/>"),
        (Kind::Text, "a\u{1}b", "<string key=\"k\" value=\"a\u{fffd}b\"/>"),
    ];
    for (kind, text, expected) in odd {
        let event = Event::new(Arc::new(Case::new("1")), "A", "2026-01-01T00:00:00Z")
            .with_attribute(Attribute::new("k", kind, text));
        let log = write_to_string(&[event], LogSchema::new(Format::Xes));
        assert!(log.contains(expected), "{log}\n{expected}");
    }
}

#[test]
fn an_event_of_several_objects_is_written_once() {
    let event = |case: &str| {
        let event = Event::new(Arc::new(Case::new(case)), "pay", "2026-01-01T00:00:00Z");
        event.with_attribute(Attribute::new(key::ID, Kind::Text, "e1"))
    };
    let events = [event("a"), event("b")];
    for format in [Format::OcelJson, Format::OcelXml] {
        let text = write_to_string(&events, LogSchema::new(format).object_type("order"));
        assert_eq!(text.matches("e1").count(), 1, "{text}");
        assert_eq!(text.matches("order").count(), 3, "one type, two objects: {text}");
        assert_eq!(read_ocel(&text), events);
    }
}

#[test]
fn writing_an_event_that_the_first_pass_did_not_declare_fails() {
    let case = Arc::new(Case::new("1"));
    let event = Event::new(case, "A", "2026-01-01T00:00:00Z");
    let more = event.clone().with_attribute(Attribute::new("amount", Kind::Int, "7"));
    for format in [Format::Csv, Format::OcelJson, Format::OcelXml] {
        let mut schema = LogSchema::new(format);
        schema.declare_event(&event);
        let mut log = Writer::new(Vec::new(), schema).expect("memory can be written");
        log.write(&event).expect("it was seen");
        let error = log.write(&more).expect_err("it was not seen");
        assert_eq!(error.kind(), std::io::ErrorKind::InvalidInput);
    }
}

#[test]
fn csv_output_escapes_spreadsheet_formulas() {
    let cells = [
        ("=1+1", r#""=""=1+1""""#),
        ("=\"a\"", r#""=""=""""a""""""""#),
        ("+cmd|' /C calc'!A0", r#""=""+cmd|' /C calc'!A0""""#),
        ("-2+3", r#""=""-2+3""""#),
        ("@SUM(A1)", r#""=""@SUM(A1)""""#),
        ("-5", "-5"),
        ("a=b", "a=b"),
        ("a, \"b\"", r#""a, ""b""""#),
    ];
    for (text, expected) in cells {
        let event = Event::new(Arc::new(Case::new("1")), text, "2026-01-01T00:00:00Z");
        let log = write_to_string(&[event], LogSchema::new(Format::Csv));
        let row = log.lines().nth(1).unwrap_or_default();
        assert_eq!(row, format!("1,{expected},2026-01-01T00:00:00Z"));
    }
}
