//! Reads one table of times on every route by which an event can arrive.

use super::*;
use crate::hook::segment::{Envelope, Source};
use crate::hook::{Definition, Items, Request, hook_signal, preview};
use crate::presets::Files;
use serde_json::{Value, json};
use sojourn_journey::data::time::Time;
use sojourn_proto::v1;

/// Each spelling, and its meaning if local times are in UTC.
const ACCEPTED_TIMES: [(&str, &str); 22] = [
    ("2026-03-05T10:30[Europe/Oslo]", "2026-03-05T09:30:00Z"),
    ("2026-03-05T10:30:00+01:00", "2026-03-05T09:30:00Z"),
    ("2026-03-05 09:30", "2026-03-05T09:30:00Z"),
    ("5.3.2026 9:30", "2026-03-05T09:30:00Z"),
    ("Thu, 05 Mar 2026 09:30:00 GMT", "2026-03-05T09:30:00Z"),
    ("20260305", "2026-03-05T00:00:00Z"),
    ("20260305.0", "2026-03-05T00:00:00Z"),
    ("2026030509", "2026-03-05T09:00:00Z"),
    ("202603050930", "2026-03-05T09:30:00Z"),
    ("199912312359", "1999-12-31T23:59:00Z"),
    ("20260305093015", "2026-03-05T09:30:15Z"),
    ("20260305093015.5", "2026-03-05T09:30:15.5Z"),
    ("1772703015", "2026-03-05T09:30:15Z"),
    ("1772703015.25", "2026-03-05T09:30:15.25Z"),
    ("1.772703015E9", "2026-03-05T09:30:15Z"),
    ("1.7727E9", "2026-03-05T08:40:00Z"),
    ("1772703015250", "2026-03-05T09:30:15.25Z"),
    ("1772703015250.5", "2026-03-05T09:30:15.2505Z"),
    ("1772703015250001", "2026-03-05T09:30:15.250001Z"),
    ("1772703015250001000", "2026-03-05T09:30:15.250001Z"),
    ("/Date(1772703015250)/", "2026-03-05T09:30:15.25Z"),
    // These digits also spell an hour in 1901.
    ("1901010100", "2030-03-29T10:21:40Z"),
];
const REJECTED_TIMES: [&str; 12] = [
    "2026",
    "46086.5",
    "260305",
    "05032026",
    "20260231",
    "2603050930",
    "260305093015",
    "202603052530",
    "17727030152",
    "9999999999",
    "31122026093015",
    "05/03/2026 09:30",
];

/// An event's time in microseconds, or the reason for refusing it.
type TimeParseResult = Result<Option<i64>, String>;

fn read_first_row(mut reader: Reader) -> TimeParseResult {
    let row = reader.next_row()?.expect("a row");
    row.signal.map(|signal| signal.wire.time).map_err(|error| error.to_string())
}

fn read_first_item(mut items: Items) -> TimeParseResult {
    let event = items.items.remove(0).event;
    event.map(|event| event.signal.time).map_err(|skip| format!("{skip:?}"))
}

fn read_file(content: &str, format: Format, keys: &str) -> TimeParseResult {
    let mapping = mapping(&format!("{keys}time_zone = \"UTC\""));
    read_first_row(Reader::from_bytes(content.as_bytes().to_vec(), format, &mapping).unwrap())
}

fn read_upload(csv: &str) -> TimeParseResult {
    let mapping = v1::EventLogMapping {
        customer: "app".into(),
        identifier: "app".into(),
        activity: "act".into(),
        time: "time".into(),
        time_zone: "UTC".into(),
        ..Default::default()
    };
    let upload = LogUpload::new("log.csv", csv.to_owned().into());
    let mut preview = v1::EventLogPreview::default();
    read_first_row(upload.open(mapping, false, TypeNames::default(), &mut preview)?)
}

fn read_by_pointer(body: &str, zone: &str) -> TimeParseResult {
    let hook = v1::Hook {
        r#type: "shop.paid".into(),
        customer: vec![v1::Identifier { name: "app".into(), value: "/app".into() }],
        time_at: "/time".into(),
        time_zone: zone.into(),
        ..Default::default()
    };
    let signal = hook_signal(&hook, body.as_bytes(), "1");
    signal.map(|signal| signal.time).map_err(|error| error.to_string())
}

fn read_by_document(body: &str) -> TimeParseResult {
    let document = "type: body.act\ncustomer: { app: body.app }\ntime: body.time\nzone: '\"UTC\"'";
    let definition = Definition::parse(document).unwrap();
    let request = Request { body: body.into(), ..Request::default() };
    read_first_item(preview::map_request_by_document("shop", &definition, &request).unwrap())
}

fn read_segment_call(time: &Value) -> TimeParseResult {
    let body = json!({ "userId": "ann", "event": "Paid", "timestamp": time }).to_string();
    let hook = v1::Hook { name: "shop".into(), ..Default::default() };
    let source = Source { hook: &hook, identity: None, now: 0 };
    let envelope = Envelope::parse(body.as_bytes()).unwrap();
    read_first_item(envelope.map_calls(source, Some("track"), "1").unwrap())
}

/// Reads the time as text and, where JSON allows it, also as a number.
fn read_on_every_route(text: &str) -> Vec<(&'static str, TimeParseResult)> {
    let csv = format!("id,time,app,act\ne1,\"{text}\",ann,paid\n");
    let cloud_event = json!({
        "specversion": "1.0", "id": "e1", "source": "shop", "type": "paid", "subject": "ann", "time": text,
    });
    let mut readings = vec![
        ("CSV", read_file(&csv, Format::Csv, CSV_MAPPING)),
        ("upload", read_upload(&csv)),
        ("CloudEvents", read_file(&cloud_event.to_string(), Format::Cloudevents, "")),
    ];

    for time in std::iter::once(json!(text)).chain(text.parse::<Value>().ok()) {
        let body = json!({ "id": "e1", "time": time, "app": "ann", "act": "paid" }).to_string();
        readings.extend([
            ("JSON records", read_file(&body, Format::Cloudevents, CSV_MAPPING)),
            ("hook with pointers", read_by_pointer(&body, "UTC")),
            ("hook document", read_by_document(&body)),
            ("Segment", read_segment_call(&time)),
        ]);
    }
    readings
}

#[test]
fn files_uploads_and_hooks_parse_each_time_format_identically() {
    for (text, meaning) in ACCEPTED_TIMES {
        let expected = Time::parse(meaning).unwrap().0;
        for (route, reading) in read_on_every_route(text) {
            assert_eq!(reading, Ok(Some(expected)), "{text} by {route}");
        }
    }
}

#[test]
fn files_uploads_and_hooks_reject_an_implausible_or_ambiguous_time_and_quote_it() {
    for text in REJECTED_TIMES {
        for (route, reading) in read_on_every_route(text) {
            let is_quoted = reading.as_ref().is_err_and(|why| why.contains(text));
            assert!(is_quoted, "{text} by {route}: {reading:?}");
        }
    }
}

#[test]
fn a_unix_time_in_2000_or_earlier_is_read_by_hooks_and_segment_but_refused_in_files() {
    for (text, meaning) in [
        ("0", "1970-01-01T00:00:00Z"),
        ("-1", "1969-12-31T23:59:59Z"),
        ("946684801", "2000-01-01T00:00:01Z"),
        ("946684801250", "2000-01-01T00:00:01.25Z"),
    ] {
        for (route, reading) in read_on_every_route(text) {
            if route.starts_with("hook") || route == "Segment" {
                assert_eq!(reading, Ok(Some(Time::parse(meaning).unwrap().0)), "{text} by {route}");
            } else {
                assert!(reading.is_err_and(|why| why.contains(text)), "{text} by {route}");
            }
        }
    }
}

#[test]
fn a_unix_time_that_a_spreadsheet_has_rounded_is_refused() {
    let csv = "id,time,app,act\ne1,1.77271E+12,ann,paid\n";
    assert!(read_file(csv, Format::Csv, CSV_MAPPING).unwrap_err().contains("spreadsheet"));
}

#[test]
fn a_timestamp_without_separators_needs_the_hooks_time_zone() {
    let body = r#"{"app": "ann", "time": 202603050930}"#;
    let expected = Time::parse("2026-03-05T00:30:00Z").unwrap().0;
    assert_eq!(read_by_pointer(body, "Asia/Tokyo"), Ok(Some(expected)));
    assert!(read_by_pointer(body, "").unwrap_err().contains("--time-zone"));
}

#[test]
fn a_zoho_crm_workflow_event_is_dated_only_by_an_occurred_at_with_an_offset() {
    let (_, files) = Files::built_in().find(|(name, _)| *name == "zoho_crm").unwrap();
    let definition = Definition::parse(&files.hook).unwrap();
    let won_at = Time::parse("2026-03-05T09:30:00Z").unwrap().0;

    for (field, text, expected) in [
        ("occurred_at", "2026-03-05T10:30:00+01:00", Some(won_at)),
        ("occurred_at", "2026-03-05 09:30:00Z", Some(won_at)),
        ("occurred_at", "2026-03-05 09:30:00", None),
        ("modified_time", "2026-03-05T09:30:00Z", None),
    ] {
        let body = json!({ "event": "deal.won", "id": "1", "contact_id": "2", field: text });
        let request = Request { body: body.to_string().into_bytes(), ..Request::default() };
        let items = preview::map_request_by_document("crm", &definition, &request).unwrap();
        assert_eq!(read_first_item(items), Ok(expected), "{body}");
    }
}

#[test]
fn a_date_column_distinguishes_compact_dates_from_old_unix_timestamps() {
    for (cell, expected) in [
        ("202603050930", "2026-03-05T09:30:00"),
        ("20260305093015", "2026-03-05T09:30:15"),
        ("202608000000", "1976-06-03T00:00:00Z"),
    ] {
        let stored = crate::days::normalise_date_cell(&Mapping::default(), "joined", cell);
        assert_eq!(stored, Ok(Some(expected.to_owned())), "{cell}");
    }
}
