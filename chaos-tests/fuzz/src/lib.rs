//! Fuzz targets for Sojourn's parsers of user input, stored data and frames from other nodes. Each
//! target takes arbitrary bytes, and panics if the parser crashes or if a parsed value does not
//! survive a round trip.
//!
//! Both `libfuzzer/` and `tests/short.rs` run these targets.

mod email;
mod token;

pub use email::{email, render_email};
pub use token::token;

use bytes::Bytes;
use prost::Message;
use sojourn_client::input::hook as hooks;
use sojourn_client::input::{Format, LogUpload, Mapping, ReadSettings, TypeNames};
use sojourn_cluster::format;
use sojourn_engine::convert::signal::validate_signal;
use sojourn_engine::shard::decision::Decision;
use sojourn_engine::shard::replica::customer::{pack, unpack};
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::data::signal::{Identifier, Signal};
use sojourn_journey::data::time::Time;
use sojourn_journey::data::value::Value;
use sojourn_journey::language::compile::{CompileContext, Journey};
use sojourn_journey::language::expr::{ConditionResult, EvalSettings, Expression, Scope};
use sojourn_journey::language::template::{Syntax, Template};
use sojourn_journey::testing::simulate::Simulation;
use sojourn_paths::read::{Event, ObjectTypeError, Objects, Ocel, Xes};
use sojourn_paths::write::{Format as LogFormat, LogSchema, Writer};
use sojourn_proto::{cluster as wire, v1};
use std::collections::BTreeMap;
use std::sync::Arc;

pub type Target = fn(&[u8]);

/// Every target, with the name of its file in `libfuzzer/fuzz_targets`.
pub const TARGETS: [(&str, Target); 11] = [
    ("language", language),
    ("expression", expression),
    ("template", template),
    ("email", email),
    ("mapping", mapping),
    ("hook", hook),
    ("token", token),
    ("logs", logs),
    ("upload", upload),
    ("stored", stored),
    ("frames", frames),
];

/// Text input is truncated to this many bytes, because short inputs find the same bugs faster.
const MAX_TEXT_BYTES: usize = 16 << 10;

fn text(data: &[u8]) -> Option<&str> {
    std::str::from_utf8(data.get(..MAX_TEXT_BYTES).unwrap_or(data)).ok()
}

fn customer() -> Customer {
    Customer::new(Identifier { name: "id".to_owned(), value: "1".to_owned() })
}

/// Compiles the input as a journey. Every error must have a line and a column. A journey that
/// compiles is then run on a few signals of the types that it uses.
pub fn language(data: &[u8]) {
    let Some(text) = text(data) else { return };
    match Journey::compile(text, &CompileContext::default()) {
        Ok(checked) => {
            let journey = Arc::new(checked.compiled);
            let listens: Vec<String> = journey.listens.iter().take(8).cloned().collect();
            let mut simulation = Simulation::new([journey], "fuzz");
            for (n, kind) in listens.iter().cycle().take(3 * listens.len()).enumerate() {
                let at = Time(n as i64 * 3_600_000_000);
                simulation.advance(at);
                simulation.signal(&Signal {
                    time: Some(at),
                    identifiers: customer().identifiers,
                    data: BTreeMap::from([("n".to_owned(), Value::Int(n as i64))]),
                    ..Signal::new("fuzz", n.to_string(), kind.clone())
                });
            }
        }
        Err(problems) => {
            assert!(!problems.is_empty(), "refused without a word");
            for problem in problems {
                assert!(!problem.message.contains("please report"), "{problem}");
                assert!(problem.line >= 1 && problem.column >= 1, "{problem}");
            }
        }
    }
}

/// Parses and evaluates the input as an expression. If a conjunction is true, each of its parts
/// must be true too.
pub fn expression(data: &[u8]) {
    let Some(source) = text(data) else { return };
    match Expression::parse(source) {
        Ok(expression) => {
            let customer = customer();
            let scope = Scope { signal: None, customer: &customer, execution: None, now: Time(0) };
            let whole = expression.holds(&EvalSettings::default(), &scope);
            let parts = expression.evaluate_parts(&EvalSettings::default(), &scope);
            if whole == Ok(true) && !expression.is_disjunction() {
                assert!(parts.iter().all(|p| p.state == ConditionResult::Yes), "{parts:?}");
            }
        }
        Err(refused) => assert!(!refused.message.contains("please report"), "{}", refused.message),
    }
}

/// Parses and renders the input as a template in both syntaxes. Text without placeholders must
/// render unchanged.
pub fn template(data: &[u8]) {
    let Some(source) = text(data) else { return };
    let parsed = [Syntax::Placeholders, Syntax::Liquid].map(|s| Template::parse_as(source, s));
    for template in parsed.into_iter().flatten() {
        let customer = customer();
        let scope = Scope { signal: None, customer: &customer, execution: None, now: Time(0) };
        let rendered = template.render(&EvalSettings::default(), &scope);
        if template.is_plain() {
            assert_eq!(rendered.as_deref(), Ok(source));
        }
    }
}

/// Parses a request to a hook or to the Segment API. The input's first line is the content type,
/// and the rest is the body.
pub fn hook(data: &[u8]) {
    let mut parts = data.splitn(2, |byte| *byte == b'\n');
    let content_type = String::from_utf8_lossy(parts.next().unwrap_or_default());
    let request = hooks::Request {
        headers: [("content-type".to_owned(), content_type.into_owned())].into(),
        body: parts.next().unwrap_or_default().to_vec(),
        ..hooks::Request::default()
    };
    let hook =
        v1::Hook { name: "fuzz".to_owned(), each: Some(String::new()), ..v1::Hook::default() };
    let by_pointers = hooks::map_request_by_pointers(&hook, &request, "id");
    if let Ok(scope) = hooks::Scope::from_request(&request) {
        assert!(Value::from_json(scope.body().as_bytes()).is_ok());
        assert!(!matches!(by_pointers, Err(hooks::UnreadableRequest::Unsupported(_))));
    }
    let source = hooks::segment::Source { hook: &hook, identity: None, now: 0 };
    let envelope = hooks::segment::Envelope::parse(&request.body);
    if let Ok(batch) = envelope.and_then(|envelope| envelope.map_calls(source, None, "id")) {
        for event in batch.items.into_iter().filter_map(|item| item.event.ok()) {
            let kind = event.signal.r#type;
            assert!(kind.starts_with("fuzz.") && sojourn_journey::data::identifier::is_name(&kind));
        }
    }
}

/// Reads every row of an import. The input is a mapping, a line `---`, and the file to import.
pub fn mapping(data: &[u8]) {
    let Some(text) = text(data) else { return };
    let (mapping, rows) = text.split_once("\n---\n").unwrap_or((text, ""));
    let Ok((file, mut settings)) = ReadSettings::parse_toml(mapping) else {
        return;
    };
    let Ok(mapping) = Mapping::from_file(file) else {
        return;
    };
    settings.mapping = mapping;
    for format in [Format::Csv, Format::Cloudevents, Format::Xes] {
        settings.format = Some(format);
        let bytes = rows.as_bytes().to_vec();
        let Ok(mut reader) = settings.open_bytes("", bytes.into()) else {
            continue;
        };
        let mut number = 0;
        while let Ok(Some(row)) = reader.next_row() {
            assert!(row.number > number, "rows are numbered upwards");
            number = row.number;
        }
    }
}

/// Reads the input as an uploaded event log, with the suggested column mapping. Each activity must
/// get a distinct, valid signal type.
pub fn upload(data: &[u8]) {
    for name in ["log.csv", "log.json"] {
        let mapping = v1::EventLogMapping { time_zone: "UTC".to_owned(), ..Default::default() };
        let file = LogUpload::new(name, Bytes::copy_from_slice(data));
        let Ok(mut reader) =
            file.open(mapping, true, TypeNames::default(), &mut Default::default())
        else {
            continue;
        };
        while let Ok(Some(row)) = reader.next_row() {
            if let Ok(signal) = row.signal {
                assert!(sojourn_journey::data::identifier::is_name(signal.kind()));
            }
        }
        let types: BTreeMap<&str, &str> = reader.titles().collect();
        assert_eq!(types.len(), reader.titles().count());
    }
}

/// Reads the input as an XES or OCEL event log, and checks that repeated round trips leave it
/// unchanged.
pub fn logs(data: &[u8]) {
    let data = data.get(..MAX_TEXT_BYTES).unwrap_or(data);
    for format in [LogFormat::Xes, LogFormat::OcelJson, LogFormat::OcelXml] {
        let once = encode_events(format, &events(format == LogFormat::Xes, data));
        // The first round trips may drop empty values and duplicate events, so only the later ones
        // are compared.
        let twice = encode_events(format, &events(format == LogFormat::Xes, &once));
        let again = encode_events(format, &events(format == LogFormat::Xes, &twice));
        assert_eq!(String::from_utf8_lossy(&again), String::from_utf8_lossy(&twice));
    }
}

/// Reads events until the first error. In an OCEL log, the most common object type is used as the
/// customer.
fn events(xes: bool, log: &[u8]) -> Vec<Event> {
    if xes {
        let mut log = Xes::new(log);
        return std::iter::from_fn(|| log.next_event().ok().flatten()).collect();
    }
    let Ok(mut objects) = Objects::read(log) else {
        return Vec::new();
    };
    if let Err(ObjectTypeError::Several(types)) = objects.select_case_type(None) {
        let most = Some(types[0].name.as_str());
        assert_eq!(objects.select_case_type(most), Ok(()), "a type that is listed can be chosen");
    }
    let mut log = Ocel::new(log, objects);
    std::iter::from_fn(|| log.next_event().ok().flatten()).collect()
}

fn encode_events(format: LogFormat, events: &[Event]) -> Vec<u8> {
    let mut schema = LogSchema::new(format);
    events.iter().for_each(|event| schema.declare_event(event));
    let mut log = Writer::new(Vec::new(), schema).expect("memory can be written");
    for event in events {
        log.write(event).expect("the schema has seen it");
    }
    log.finish().expect("memory can be written")
}

/// Decodes one of the storage formats, which the first byte selects. Decoded data must survive a
/// round trip.
pub fn stored(data: &[u8]) {
    let Some((which, rest)) = data.split_first() else {
        return;
    };

    let bytes = Bytes::copy_from_slice(rest);
    match which % 7 {
        0 => {
            if let Ok(entry) = format::decode_entry(&bytes) {
                let again = format::encode_entry(&entry);
                assert_eq!(format::decode_entry(&again), Ok(entry));
            }
        }
        1 => {
            if let Ok(manifest) = format::decode_manifest(&bytes) {
                let again = format::encode_manifest(&manifest);
                assert_eq!(format::decode_manifest(&again), Ok(manifest));
            }
        }
        2 => {
            if let Ok(cover) = format::decode_cover(&bytes) {
                let again = format::encode_cover(&cover);
                assert_eq!(format::decode_cover(&again), Ok(cover));
            }
        }
        3 => {
            if let Ok(decision) = Decision::decode(&bytes) {
                let once = decision.encode();
                let again = Decision::decode(&once).expect("what was written is read");
                assert_eq!(again.encode(), once);
            }
        }
        4 => {
            if let Ok(bucket) = unpack(&bytes) {
                let once = pack(&bucket);
                let again = unpack(&once).expect("what was written is read");
                assert_eq!(pack(&again), once);
            }
        }
        5 => {
            if let Ok(value) = Value::from_json(&bytes) {
                let json = value.to_json();
                let again = Value::from_json(json.as_bytes()).expect("what was written is read");
                assert!(again.same(&value), "{json}");
            }
        }
        _ => {
            if let Ok(signal) = v1::Signal::decode(bytes)
                && let Ok(checked) = validate_signal(signal)
            {
                assert!(!checked.signal.identifiers.is_empty());
            }
        }
    }
}

/// Decodes the input as a frame from another node.
pub fn frames(data: &[u8]) {
    if let Ok(frame) = wire::Frame::decode(data) {
        // An error is fine; only a panic is a failure.
        drop(sojourn_cluster::validate_frame(2, &frame));
    }
}
