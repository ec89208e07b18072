//! Tests on event logs as other tools write them, and on public data sets stored outside the
//! repository.

use super::*;
use std::collections::HashMap;

const XES: &str = r#"<?xml version="1.0" encoding="UTF-8"?>
<log xes.version="1.0">
<trace><string key="concept:name" value="Zoë"/><int key="amount" value="20000"/>
<event><string key="concept:name" value="Créer l'amende"/><date key="time:timestamp" value="2011-10-01T00:38:44.546+02:00"/>
<int key="n" value="7"/><float key="f" value="1.50"/><boolean key="b" value="1"/><date key="due" value="2011-10-02T00:00:00Z"/>
<string key="org:resource" value="112"/><string key="none" value=""/></event>
<event><string key="concept:name" value="B"/></event>
<event><date key="time:timestamp" value="2011-10-01T00:38:44"/><string key="concept:name" value="B"/></event>
<event><date key="time:timestamp" value="2011-10-01T00:38:44Z"/></event>
</trace>
<event><string key="concept:name" value="B"/><date key="time:timestamp" value="2011-10-01T00:38:44Z"/></event>
</log>"#;

/// The rows without their ids.
fn read(bytes: impl Into<Vec<u8>>, format: Format, mapping: &Mapping) -> Vec<String> {
    let mut mapping = mapping.clone();
    mapping.without_ids = mapping.id.is_none();
    read_all(bytes, format, &mapping)
}

fn expected_first_row() -> String {
    "1/4 import/ Creer_l_amende case=Zoë 2011-09-30T22:38:44.546Z {\"n\":7,\"f\":1.5,\"b\":true,\"due\":\"2011-10-02T00:00:00Z\",\
     \"org:resource\":\"112\"}"
        .to_owned()
}

#[test]
fn a_log_in_xes_needs_no_mapping() {
    let found = read(XES, Format::Xes, &Mapping::default());
    let expected = [
        &expected_first_row(),
        "2/7 error: column time:timestamp: it is missing",
        "3/8 error: column time:timestamp: \"2011-10-01T00:38:44\" has no offset; add one",
        "4/9 error: column concept:name: it is missing",
        "5/11 error: column case:concept:name: it is missing, so the event belongs to no case",
    ];
    assert_eq!(found.len(), expected.len(), "{found:#?}");
    for (found, expected) in found.iter().zip(expected) {
        assert!(found.starts_with(expected), "{found}\n{expected}");
    }
    let zoned = mapping("time_zone = \"Europe/Amsterdam\"");
    assert_eq!(read(XES, Format::Xes, &zoned)[2], "3/8 import/ B case=Zoë 2011-09-30T22:38:44Z ");
}

#[test]
fn mapping_options_apply_to_event_log_attributes_as_they_do_to_table_columns() {
    let mapping = mapping(
        "id = \"org:resource\"\nsource = \"bank\"\ntype_prefix = \"bank.\"\ncustomer = [\"name=case:concept:name\", \"n=n\"]\n\
         data = [\"n:text\", \"case:amount\", \"org:resource:number\", \"oops\"]\nattributes = [\"due\"]",
    );
    let mut reader = Reader::from_bytes(XES.into(), Format::Xes, &mapping).expect("it opens");
    let row = reader.next_row().expect("it reads").expect("there is one");
    let signal = row.signal.expect("it is good");
    assert_eq!((signal.kind(), signal.signal_id()), ("bank.Creer_l_amende", "112"));
    let names: Vec<String> = signal.identifiers().iter().map(ToString::to_string).collect();
    assert_eq!(names, ["name=Zoë", "n=7"]);
    let data = String::from_utf8_lossy(signal.data_json()).into_owned();
    assert_eq!(data, r#"{"n":"7","case:amount":20000,"org:resource":112}"#);
    assert_eq!(signal.attributes_json(), br#"{"due":"2011-10-02T00:00:00Z"}"#);
    while reader.next_row().expect("it reads").is_some() {}
    let notes = reader.notes().join("\n");
    assert!(
        notes.contains("no event has these attributes") && notes.ends_with(": \"oops\""),
        "{notes}"
    );
}

#[test]
fn a_logs_declared_encoding_garbles_nothing() {
    let declared = |name: &str| XES.replace("UTF-8", name);
    let encoded = |text: &str, encoding: &'static encoding_rs::Encoding| {
        let (bytes, _, unmapped) = encoding.encode(text);
        assert!(!unmapped);
        bytes.into_owned()
    };
    let utf16 = |text: &str| text.encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<u8>>();

    let cases = [
        ("utf-8", XES.into()),
        ("saved again as utf-8", declared("windows-1250").into()),
        ("an unknown name", declared("klingon").into()),
        ("utf-16 with a mark", utf16(&format!("\u{feff}{}", declared("UTF-16")))),
        ("written as utf-8 from memory", declared("utf-16").into()),
        ("gzip", gz(XES.as_bytes())),
        ("decomposed", XES.replace('ë', "e\u{308}").into()),
        ("carriage returns", XES.replace('\n', "\r\n").into()),
    ];
    for (name, bytes) in cases {
        assert_eq!(
            read(bytes, Format::Xes, &Mapping::default())[0],
            expected_first_row(),
            "{name}"
        );
    }

    for encoding in [encoding_rs::WINDOWS_1250, encoding_rs::ISO_8859_2, encoding_rs::ISO_8859_15] {
        let bytes = encoded(&declared(encoding.name()), encoding);
        let found = read(bytes.clone(), Format::Xes, &Mapping::default());
        assert!(found[0].contains("is not valid UTF-8"), "{found:?}");

        let chosen = Mapping { encoding: Some(encoding), ..Mapping::default() };
        assert_eq!(read(bytes, Format::Xes, &chosen)[0], expected_first_row());
    }
}

#[test]
fn a_file_that_is_not_an_event_log_is_refused_on_opening() {
    let cases = [
        ("", "cannot open: line 1: the file is empty"),
        ("id,time\n", "cannot open: line 1: not a valid XES file"),
        ("<log><trace>", "cannot open: line 1: the file ends inside"),
    ];
    for (text, expected) in cases {
        let found = read(text, Format::Xes, &Mapping::default());
        assert!(found[0].starts_with(expected), "{found:?}");
    }
    let found = read(XES, Format::Xes, &mapping("separator = \";\""));
    assert_eq!(
        found,
        ["cannot open: --separator applies only to csv; an event log has no columns"]
    );
}

#[test]
fn log_events_get_ids_derived_from_their_content() {
    let ids = |text: &str| -> Vec<String> {
        let rows = read_all(text, Format::Xes, &Mapping::default());
        rows.iter()
            .filter(|row| !row.contains("error"))
            .map(|row| row.split(' ').nth(1).unwrap_or_default().to_owned())
            .collect()
    };
    let event = |name: &str| {
        format!(
            "<event><string key=\"concept:name\" value=\"{name}\"/><date key=\"time:timestamp\" value=\"2026-01-01T00:00:00Z\"/></event>"
        )
    };
    let log = |case: &str, events: &[&str]| {
        let events: String = events.iter().map(|name| event(name)).collect();
        format!("<log><trace><string key=\"concept:name\" value=\"{case}\"/>{events}</trace></log>")
    };
    let found = ids(&log("1", &["A", "A", "B"]));
    let mut unique = found.clone();
    unique.dedup();
    assert_eq!(unique.len(), 3, "{found:?}");
    assert_eq!(ids(&log("1", &["B", "A"])), [found[2].clone(), found[0].clone()]);
    assert_ne!(ids(&log("2", &["A"]))[0], found[0]);
}

/// Finds a public event log under `SOJOURN_SHARED`, or else next to the checkout. Reports a skipped
/// test if it is missing.
fn public_log_path(name: &str) -> Option<std::path::PathBuf> {
    let named = std::env::var_os("SOJOURN_SHARED").map(std::path::PathBuf::from);
    let beside = || Path::new(env!("CARGO_MANIFEST_DIR")).join("../../shared");
    let file = named.unwrap_or_else(beside).join("data/paths").join(name);
    if !file.exists() {
        skip::skipped(&format!("the public data set {name} is missing"));
        return None;
    }
    Some(file)
}

/// How many cases and events there are, and how many events the longest case has.
fn count_cases_and_events(path: &Path, mapping: &Mapping) -> (usize, u64, u64) {
    let mut reader = Reader::open(path, mapping).expect("it opens");
    let mut cases: HashMap<String, u64> = HashMap::new();
    while let Some(row) = reader.next_row().expect("it reads") {
        let signal = row.signal.expect("it is good");
        *cases.entry(signal.identifiers()[0].value.clone()).or_default() += 1;
    }
    (cases.len(), cases.values().sum(), cases.values().copied().max().unwrap_or_default())
}

#[test]
fn public_logs_have_all_their_cases_and_events() {
    for (name, cases, events) in [
        ("running-example.xes.gz", 6, 42),
        ("receipt.xes.gz", 1_434, 8_577),
        ("roadtraffic100traces.xes.gz", 100, 390),
        ("bpic2012.xes.gz", 13_087, 262_200),
    ] {
        if let Some(path) = public_log_path(name) {
            // Use the same settings as path reports.
            let mapping = Mapping {
                data: Some(Vec::new()),
                keep_types: true,
                without_ids: true,
                ..Mapping::default()
            };
            let found = count_cases_and_events(&path, &mapping);
            assert_eq!((found.0, found.1), (cases, events), "{name}");
        }
    }
}

#[test]
fn the_public_ocel_log_has_the_same_cases_in_json_and_xml() {
    for (name, zone) in [("ocel20_example.jsonocel", ""), ("ocel20_example.xmlocel", "Europe/Rome")]
    {
        let Some(path) = public_log_path(name) else { continue };
        let mut first = None;
        for (object_type, cases, events, longest) in [
            ("Purchase Requisition", 1, 3, 3),
            ("Purchase Order", 2, 5, 4),
            ("invoice", 3, 9, 5),
            ("Payment", 3, 3, 1),
        ] {
            let zone =
                if zone.is_empty() { zone.to_owned() } else { format!("time_zone = \"{zone}\"\n") };
            let mapping = mapping(&format!("{zone}object_type = \"{object_type}\""));
            assert_eq!(
                count_cases_and_events(&path, &mapping),
                (cases, events, longest),
                "{name} {object_type}"
            );
            let mut reader = Reader::open(&path, &mapping).expect("it opens");
            let row = reader.next_row().expect("it reads").expect("there is one");
            first = first.or(row.signal.ok());
        }
        let first = first.expect("there was one");
        let time = first.happened().map(|time| time.to_string());
        assert_eq!(time.as_deref(), Some("2022-01-09T14:00:00Z"), "{name}");
        assert_eq!(first.kind(), "Create_Purchase_Requisition");
        assert_eq!(first.data_json(), br#"{"identity:id":"e1","pr_creator":"Mike"}"#);
    }
}

const OCEL: &str = r#"{"events": [
{"id": "e1", "type": "pay", "time": "2026-01-01T00:00:00", "relationships": [{"objectId": "a"}, {"objectId": "b"}, {"objectId": "c"}]}],
"objects": [{"id": "a", "type": "order"}, {"id": "b", "type": "order"}]}"#;

#[test]
fn an_event_shared_by_several_cases_yields_one_signal_per_case() {
    let utc = mapping("time_zone = \"UTC\"\ncustomer = [\"order=case:concept:name\"]");
    let found = read(OCEL, Format::Ocel, &utc);
    let expected = [
        "1/2 import/ pay order=a 2026-01-01T00:00:00Z {\"identity:id\":\"e1\"}",
        "2/2 import/ pay order=b 2026-01-01T00:00:00Z {\"identity:id\":\"e1\"}",
    ];
    assert_eq!(found, expected);

    for id in ["", "id = \"identity:id\"\n"] {
        let rows = read_all(OCEL, Format::Ocel, &mapping(&format!("{id}time_zone = \"UTC\"")));
        let ids: Vec<_> = rows.iter().map(|row| row.split(' ').nth(1)).collect();
        assert!(ids[0] != ids[1] && ids.len() == 2, "{rows:?}");
    }

    let mut reader = Reader::from_bytes(OCEL.into(), Format::Ocel, &utc).expect("it opens");
    while reader.next_row().expect("it reads").is_some() {}
    assert!(reader.notes()[0].ends_with("not in the file: 1"), "{:?}", reader.notes());
    assert_eq!((reader.bytes_read(), reader.size()), (OCEL.len() as u64, Some(OCEL.len() as u64)));

    let local = read(OCEL, Format::Ocel, &Mapping::default());
    assert!(
        local[0].contains("time:timestamp: \"2026-01-01T00:00:00\" has no offset"),
        "{local:?}"
    );

    let typed = mapping("object_type = \"a\"");
    assert_eq!(
        read(XES, Format::Xes, &typed),
        ["cannot open: --object-type applies only to ocel; other formats have no objects"]
    );

    let two = OCEL.replacen("\"order\"", "\"car\"", 1);
    let found = read(two, Format::Ocel, &Mapping::default());
    assert_eq!(
        found,
        [
            "cannot open: the objects have several types, and only one type can represent the cases: \"car\" (1), \"order\" (1); choose one with \
          --object-type"
        ]
    );
}

#[test]
fn the_format_is_detected_from_the_content_when_the_file_name_is_ambiguous() {
    let folder = tempfile::tempdir().expect("a folder can be made");
    let event = r#"{"specversion":"1.0","id":"1","source":"web","type":"t","subject":"a"}"#;
    let cases = [
        ("a.json", OCEL.as_bytes().to_vec(), Format::Ocel),
        ("b.json.gz", gz(format!("\u{feff}{OCEL}").as_bytes()), Format::Ocel),
        ("c.json", event.into(), Format::Cloudevents),
        ("d.json", Vec::new(), Format::Cloudevents),
        ("e.xml", XES.into(), Format::Xes),
        ("f.xml", b"<log><object-types/></log>".to_vec(), Format::Ocel),
        ("g.jsonocel", Vec::new(), Format::Ocel),
        ("h.ocel.xml", Vec::new(), Format::Ocel),
        ("i.XES.gz", Vec::new(), Format::Xes),
    ];
    for (name, bytes, format) in cases {
        let path = folder.path().join(name);
        std::fs::write(&path, bytes).expect("a file can be written");
        assert_eq!(
            crate::ReadSettings::from(Mapping::default()).format_of(&path),
            Ok(format),
            "{name}"
        );
    }
    let mapping = mapping("time_zone = \"UTC\"");
    let mut reader = Reader::open(&folder.path().join("b.json.gz"), &mapping).expect("it opens");
    assert_eq!(reader.skip_rows(5), Ok(2));
}

#[test]
fn special_characters_survive_writing_and_reading_a_csv_log() {
    use sojourn_paths::read::{Attribute, Case, Event, Kind};
    use sojourn_paths::write;

    let pieces = ["", "=", "+", "-", "@", "\"", "'", ",", ";", "\n", "1", "a", " ", "\\N", "é"];
    let mut events = Vec::new();
    for one in pieces {
        for two in pieces {
            for three in pieces {
                let text = format!("{one}{two}{three}");
                if !text.trim().is_empty() {
                    let case = std::sync::Arc::new(Case::new(text.clone()));
                    let event = Event::new(case, text.clone(), "2026-01-01T00:00:00Z");
                    events.push(event.with_attribute(Attribute::new(
                        format!("x{one}x"),
                        Kind::Text,
                        text,
                    )));
                }
            }
        }
    }

    let mut schema = write::LogSchema::new(write::Format::Csv);
    events.iter().for_each(|event| schema.declare_event(event));
    let mut log = write::Writer::new(Vec::new(), schema).expect("memory can be written");
    for event in &events {
        log.write(event).expect("it was seen");
    }
    let bytes = log.finish().expect("memory can be written");

    let mut mapping = mapping(
        "type = \"concept:name\"\ntime = \"time:timestamp\"\ncustomer = [\"case=case:concept:name\"]",
    );
    mapping.keep_types = true;
    mapping.without_ids = true;
    let mut reader = Reader::from_bytes(bytes, Format::Csv, &mapping).expect("it opens");
    for event in &events {
        let row = reader.next_row().expect("it reads").expect("there is one for each");
        let signal = row.signal.unwrap_or_else(|e| panic!("{event:?}: {e}"));
        let data: serde_json::Value =
            serde_json::from_slice(signal.data_json()).expect("it is json");
        let text = event.attributes[0].value.text.trim();
        let found = [signal.kind(), &signal.identifiers()[0].value];
        assert_eq!(found, [text; 2]);
        let value = data.as_object().and_then(|data| data.values().next());
        assert_eq!(value.and_then(serde_json::Value::as_str), Some(text));
    }
}
