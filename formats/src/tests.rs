//! Tests which signals and errors result from realistic files and mappings.

mod columnar;
mod delivery_failures;
mod encodings;
mod exports;
mod hook_documents;
mod hook_limits;
mod hook_ranks;
mod logs;
mod memberships;
mod orders;
mod plain_lists;
mod preset_events;
mod preset_purchases;
mod replies;
#[path = "../../chaos-tests/src/skip.rs"]
mod skip;
mod spellings;
mod stored;
mod times;
mod workbooks;

use super::*;
use flate2::write::GzEncoder;
use std::io::Write as _;

fn mapping(toml: &str) -> Mapping {
    let file: MappingFile = toml::from_str(toml).expect("the mapping of a test is valid toml");
    Mapping::from_file(file).expect("the mapping of a test is valid")
}

const CSV_MAPPING: &str = r#"
id = "id"
time = "time"
type = "act"
type_prefix = "bank."
source = "bank"
customer = ["app=app"]
"#;

/// Every row in a line: `row/line id type customer time data`, or its error.
fn read_all(bytes: impl Into<Vec<u8>>, format: Format, mapping: &Mapping) -> Vec<String> {
    let mut reader = match Reader::from_bytes(bytes.into(), format, mapping) {
        Ok(reader) => reader,
        Err(e) => return vec![format!("cannot open: {e}")],
    };

    let mut lines = Vec::new();
    loop {
        let row = match reader.next_row() {
            Ok(Some(row)) => row,
            Ok(None) => return lines,
            Err(e) => {
                lines.push(format!("cannot read: {e}"));
                return lines;
            }
        };

        let at = format!("{}/{}", row.number, row.line);
        lines.push(match row.signal {
            Err(e) => format!("{at} error: {e}"),
            Ok(s) => {
                let customer: Vec<String> =
                    s.identifiers().iter().map(ToString::to_string).collect();
                let time = s.happened().map_or("-".to_owned(), |t| t.to_string());
                format!(
                    "{at} {}/{} {} {} {time} {}",
                    s.source_name(),
                    s.signal_id(),
                    s.kind(),
                    customer.join(","),
                    String::from_utf8_lossy(s.data_json())
                )
            }
        });
    }
}

fn gz(bytes: &[u8]) -> Vec<u8> {
    let mut encoder = GzEncoder::new(Vec::new(), flate2::Compression::fast());
    encoder.write_all(bytes).expect("memory can be written");
    encoder.finish().expect("memory can be written")
}

const TWO_ROW_CSV: &str = "id,time,app,act,amount\n\
                   e1,2011-10-01T00:38:44.546+02:00,173,A_SENT,20000\n\
                   e2,2011-10-01T00:38:44Z,174,A_BACK,\n";

fn expected_two_rows() -> Vec<String> {
    vec![
        r#"1/2 bank/e1 bank.A_SENT app=173 2011-09-30T22:38:44.546Z {"amount":"20000"}"#.to_owned(),
        "2/3 bank/e2 bank.A_BACK app=174 2011-10-01T00:38:44Z ".to_owned(),
    ]
}

#[test]
fn csv_is_read_however_it_was_saved() {
    let mapping = mapping(CSV_MAPPING);
    let cases: [(&str, Vec<u8>); 6] = [
        ("plain", TWO_ROW_CSV.into()),
        ("no newline at the end", TWO_ROW_CSV.trim_end().into()),
        ("carriage returns", TWO_ROW_CSV.replace('\n', "\r\n").into()),
        ("byte order mark", format!("\u{feff}{TWO_ROW_CSV}").into()),
        ("gzip", gz(TWO_ROW_CSV.as_bytes())),
        ("gzip of a byte order mark", gz(format!("\u{feff}{TWO_ROW_CSV}").as_bytes())),
    ];
    for (name, bytes) in cases {
        assert_eq!(read_all(bytes, Format::Csv, &mapping), expected_two_rows(), "{name}");
    }
}

#[test]
fn concatenated_gzip_members_are_read_as_one_file() {
    let (head, tail) = TWO_ROW_CSV.split_at(40);
    let bytes = [gz(head.as_bytes()), gz(tail.as_bytes())].concat();
    assert_eq!(read_all(bytes, Format::Csv, &mapping(CSV_MAPPING)), expected_two_rows());
}

#[test]
fn quotes_newlines_and_unicode_in_csv_cells_are_preserved() {
    let csv = "id,time,app,act,note\n\
               e1,2026-01-01T00:00:00Z,Ünï-1,A,\"two\nlines, \"\"quoted\"\"\"\n\
               e2,2026-01-01T00:00:00Z,日本,A,x\n";
    assert_eq!(
        read_all(csv, Format::Csv, &mapping(CSV_MAPPING)),
        [
            r#"1/2 bank/e1 bank.A app=Ünï-1 2026-01-01T00:00:00Z {"note":"two\nlines, \"quoted\""}"#,
            r#"2/4 bank/e2 bank.A app=日本 2026-01-01T00:00:00Z {"note":"x"}"#,
        ]
    );
}

#[test]
fn an_unclosed_quote_is_reported_instead_of_swallowing_rows() {
    let read = |rows: &str| {
        let csv = format!("id,time,app,act,note\ne1,2026-01-01T00:00:00Z,1,A,\n{rows}");
        let found = read_all(csv, Format::Csv, &mapping(CSV_MAPPING));
        assert!(found[0].starts_with("1/2 bank/e1 "), "{found:?}");
        found[1..].join("\n")
    };
    let row = |id: &str, note: &str| format!("{id},2026-01-01T00:00:00Z,1,A,{note}\n");

    // The quote stays open until the end of the file.
    let text = read(&[row("e2", "\"8 inch"), row("e3", ""), row("e4", "x")].concat());
    assert!(
        text.starts_with(
            "cannot read: after row 1: cannot continue reading: the quote on line 3 is never closed"
        ),
        "{text}"
    );

    // The quote is closed by another value's opening quote, or by an inch mark.
    for next in ["\"with candles\"", "5\" wide"] {
        let text = read(&[row("e2", "\"8 inch"), row("e3", ""), row("e4", next)].concat());
        assert!(
            text.starts_with(
                "cannot read: after row 1: cannot continue reading: the quote on line 3 is closed on line 5"
            ),
            "{text}"
        );
    }

    // The quote is closed at the end of a later value, so only the column count reveals it.
    let text = read("e2,2026-01-01T00:00:00Z,1,\"A,\ne3,2026-01-01T00:00:00Z,1,A,9\"\n");
    assert_eq!(
        text,
        "2/3 error: the row has 4 columns, expected 5 as in the header; a quoted value spans several lines, so check \
         for a stray quote"
    );

    // Valid quoting and harmless stray quotes are accepted.
    let good = [
        row("e2", "\"8\"\" inch\n\"\"wide\"\"\" "),
        row("e3", "8\" inch"),
        row("e4", "\"a\"b"),
        "e5,2026-01-01T00:00:00Z,1,A,\"last\"".to_owned(),
    ];
    assert_eq!(read(&good.concat()).lines().count(), 4);
}

#[test]
fn an_invalid_rows_error_names_the_column_and_reading_continues() {
    let csv = "id,time,app,act\n\
        e1,yesterday,173,A\n\
        e2,2026-01-01T00:00:00,173,A\n\
        ,2026-01-01T00:00:00Z,173,A\n\
        e4,2026-01-01T00:00:00Z,,A\n\
        e5,2026-01-01T00:00:00Z\n\
        e6,2026-01-01T00:00:00Z,173,A\n";
    let found = read_all(csv, Format::Csv, &mapping(CSV_MAPPING));
    let expected = [
        "1/2 error: column time: \"yesterday\" is not a valid time, expected one such as",
        "2/3 error: column time: \"2026-01-01T00:00:00\" has no offset; add one",
        "3/4 error: column id: it is empty",
        "4/5 error: column app: it is empty",
        "5/6 error: column act: it is empty",
        "6/7 bank/e6 bank.A app=173",
    ];
    assert_eq!(found.len(), expected.len(), "{found:#?}");
    for (found, expected) in found.iter().zip(expected) {
        assert!(found.starts_with(expected), "{found}\n{expected}");
    }
}

#[test]
fn local_times_are_read_in_the_zone_of_the_mapping() {
    let mapping = mapping(&format!("{CSV_MAPPING}\ntime_zone = \"Europe/Amsterdam\""));
    let csv = "id,time,app,act\ne1,2026-07-01 12:00:00,1,A\ne2,2026-01-01T12:00:00,1,A\n";
    assert_eq!(
        read_all(csv, Format::Csv, &mapping),
        [
            "1/2 bank/e1 bank.A app=1 2026-07-01T10:00:00Z ",
            "2/3 bank/e2 bank.A app=1 2026-01-01T11:00:00Z ",
        ]
    );
}

#[test]
fn an_empty_file_has_no_rows_but_csv_needs_a_header() {
    let mapping = mapping(CSV_MAPPING);
    let cases: [(&str, &[&str]); 3] = [
        ("", &["cannot open: the file is empty, expected a header line with the column names"]),
        (
            "\u{feff}",
            &["cannot open: the file is empty, expected a header line with the column names"],
        ),
        ("id,time,app,act\n", &[]),
    ];
    for (text, expected) in cases {
        assert_eq!(read_all(text, Format::Csv, &mapping), expected, "{text:?}");
    }
    let events = Mapping::default();
    assert_eq!(read_all("", Format::Cloudevents, &events), Vec::<String>::new());
    assert_eq!(read_all("\n\n", Format::Cloudevents, &events), Vec::<String>::new());
}

#[test]
fn a_truncated_gzip_file_ends_with_an_error() {
    let mut bytes = gz(TWO_ROW_CSV.repeat(50).as_bytes());
    bytes.truncate(bytes.len() - 12);
    let found = read_all(bytes, Format::Csv, &mapping(CSV_MAPPING));
    assert!(found.last().is_some_and(|l| l.starts_with("cannot read: after row")), "{found:?}");
}

#[test]
fn the_error_for_a_missing_column_lists_the_existing_ones() {
    let cases = [
        (
            "type = \"act\"\ncustomer = [\"app=application\"]",
            "--customer names the column \"application\", which does not exist; the columns are id, time, app, act",
        ),
        ("customer = [\"app=app\"]", "the signal type is not mapped"),
        ("type = \"act\"", "the customer is not mapped"),
        ("type = \"act\"\ncustomer = [\"app=app\"]\nid = \"Nr\"", "--id names the column \"Nr\""),
    ];
    for (toml, expected) in cases {
        let found = read_all("id,time,app,act\n", Format::Csv, &mapping(toml));
        assert!(found[0].contains(expected), "{found:?}\n{expected}");
        assert!(!found[0].contains("is missing its header"), "{found:?}");
    }
    let headless = TWO_ROW_CSV.split_once('\n').expect("a header").1;
    let found = read_all(headless, Format::Csv, &mapping(CSV_MAPPING));
    assert!(found[0].ends_with("the file is missing its header line"), "{found:?}");
}

#[test]
fn a_timestamped_row_gets_the_same_derived_id_in_any_file() {
    let ids = |text: &str, times: &str| -> Vec<String> {
        let mapping = mapping(&format!("type = \"act\"\ncustomer = [\"app=app\"]\n{times}"));
        let rows = read_all(text, Format::Csv, &mapping);
        let id = |row: &String| row.split(' ').nth(1).unwrap_or_default().to_owned();
        rows.iter().map(id).collect()
    };
    let row = "2026-03-05T09:00:00Z,1,A\n";
    let new = "2026-03-06T09:00:00Z,1,A\n";
    let time = "time = \"time\"";

    let old = ids(&format!("time,app,act\n{row}{row}"), time);
    assert_ne!(old[0], old[1], "two equal rows are two");
    let export = format!("\u{feff}time;app;act\r\n{new}{row}{row}").replace(',', ";");
    assert_eq!(ids(&export, time)[1..], old);

    let skipped = {
        let mapping = mapping(&format!("type = \"act\"\ncustomer = [\"app=app\"]\n{time}"));
        let text = format!("time,app,act\n{row}{row}");
        let mut reader = Reader::from_bytes(text.into(), Format::Csv, &mapping).expect("it opens");
        reader.skip_rows(1).expect("there is one");
        let row = reader.next_row().expect("it reads").expect("there are two");
        row.signal.expect("it is good").signal_id().to_owned()
    };
    assert!(old[1].ends_with(&skipped), "{old:?} {skipped}");

    // Without a time column, the same row gets a different ID in a different file.
    let list = "app,act\n1,A\n";
    assert_eq!(ids(list, ""), ids(list, ""));
    assert_ne!(ids(list, "")[0], ids(&format!("{list}2,A\n"), "")[0]);
}

#[test]
fn chosen_columns_become_data_attributes_and_json() {
    let mapping = mapping(
        "type_const = \"t\"\ncustomer = [\"id=id\", \"email=mail\"]\ndata = [\"a\"]\ndata_json = [\"j\"]\nattributes = [\"mail\"]",
    );
    let csv = "id,mail,a,b,j\n1,x@y.z,5,6,\"{\"\"n\"\": [1]}\"\n2,x@y.z,5,6,{oops\n";
    let mut reader =
        Reader::from_bytes(csv.into(), Format::Csv, &mapping).expect("the file has its columns");
    let row = reader.next_row().expect("memory can be read").expect("there is a row");
    let signal = row.signal.expect("the row is good");
    assert_eq!(signal.data_json(), br#"{"a":"5","j":{"n":[1]}}"#);
    assert_eq!(signal.attributes_json(), br#"{"mail":"x@y.z"}"#);
    assert_eq!(signal.identifiers().len(), 2);
    let row = reader.next_row().expect("memory can be read").expect("there is a row");
    let error = row.signal.expect_err("the row is bad");
    assert_eq!(error.column, "j");
    assert!(error.message.starts_with("\"{oops\" is not json"), "{error}");
}

#[test]
fn cloudevents_are_read_line_by_line() {
    let lines = [
        r#"{"specversion":"1.0","id":"1","source":"web","type":"form.sent","time":"2026-01-01T00:00:00Z","subject":"ada","data":{"a":1}}"#,
        "",
        r#"{"specversion":"0.3","id":"2","source":"web","type":"t","subject":"ada"}"#,
        r#"{"specversion":"1.0","id":"3","source":"web","subject":"ada"}"#,
        r#"{"specversion":"1.0","id":"4","source":"web","type":"t"}"#,
        r#"{"specversion":"1.0","id":"5","source":"web","type":"t","subject":"ada","data":[1]}"#,
        r#"{"specversion":"1.0","id":"6","source":"web","type":"t","subject":"ada","data_base64":"AA=="}"#,
        r#"{"specversion":"1.0","id":"7","source":"web","type":"t","subject":"ada","datacontenttype":"text/xml","data":"x"}"#,
        "[1]",
        "{",
        r#"{"specversion":"1.0","id":"8","source":"web","type":"t","subject":"ada"}"#,
    ];
    let expected = [
        r#"1/1 web/1 form.sent subject=ada 2026-01-01T00:00:00Z {"a":1}"#,
        "2/3 error: column specversion: unknown version \"0.3\", expected \"1.0\"",
        "3/4 error: column type: it is missing",
        "4/5 error: column subject: it is missing",
        r#"5/6 web/5 t subject=ada - {"body":[1]}"#,
        "6/7 error: column data_base64: the decoded data is not valid JSON",
        r#"7/8 web/7 t subject=ada - {"body":"x"}"#,
        "8/9 error: the line is a list, expected an object",
        "9/10 error: the line is not json",
        "10/11 web/8 t subject=ada - ",
    ];

    for text in [lines.join("\n"), lines.join("\r\n"), format!("\u{feff}{}\n", lines.join("\n"))] {
        let found = read_all(text, Format::Cloudevents, &Mapping::default());
        assert_eq!(found.len(), expected.len(), "{found:#?}");
        for (found, expected) in found.iter().zip(expected) {
            assert!(found.starts_with(expected), "{found}\n{expected}");
        }
    }
}

#[test]
fn a_cloudevents_customer_is_read_from_the_mapped_json_path() {
    let mapping = mapping(
        "customer = [\"app=data.application.id\", \"email=subject\"]\ntype_prefix = \"x.\"",
    );
    let event = |id: &str| {
        format!(
            r#"{{"specversion":"1.0","id":"1","source":"web","type":"t","subject":"a@b.c","data":{{"application":{{"id":{id}}}}}}}"#
        )
    };
    let cases = [
        ("173", "1/1 web/1 x.t app=173,email=a@b.c"),
        ("\"k\"", "1/1 web/1 x.t app=k,email=a@b.c"),
        ("null", "1/1 web/1 x.t email=a@b.c"),
        ("\"\"", "1/1 web/1 x.t email=a@b.c"),
    ];
    for (id, expected) in cases {
        let found = read_all(event(id), Format::Cloudevents, &mapping);
        assert!(found[0].starts_with(expected), "{found:?}\n{expected}");
    }
    for (id, problem) in [("null", "null"), ("\"\"", "empty")] {
        let alone = event(id).replace("a@b.c", "");
        let found = read_all(alone, Format::Cloudevents, &mapping);
        let expected = format!("1/1 error: column data.application.id: it is {problem}");
        assert!(found[0].starts_with(&expected), "{found:?}");
    }
}

#[test]
fn a_csv_only_flag_is_refused_for_cloudevents() {
    let event = r#"{"specversion": "1.0", "x": "a"}"#;
    let found = read_all(event, Format::Cloudevents, &mapping("type = \"x\""));
    assert_eq!(found, ["cannot open: --type applies only to csv; a CloudEvent has its own"]);
}

#[test]
fn mappings_that_contradict_themselves_are_refused() {
    let cases = [
        ("type = \"a\"\ntype_const = \"b\"", "type and type-const cannot be used together"),
        ("type_const = \"b\"\ntype_prefix = \"x.\"", "type-prefix can be used with type"),
        ("time_zone = \"Mars/Olympus\"", "unknown time-zone \"Mars/Olympus\""),
        ("customer = [\"nonsense\"]", "customer \"nonsense\" is not NAME=COLUMN"),
    ];
    for (toml, expected) in cases {
        let file: MappingFile = toml::from_str(toml).expect("valid toml");
        let error = Mapping::from_file(file).expect_err(toml);
        assert!(error.starts_with(expected), "{error}\n{expected}");
    }
    assert!(toml::from_str::<MappingFile>("typ = \"a\"").is_err(), "an unknown key is refused");
}

#[test]
fn the_format_is_detected_from_the_file_name_unless_given() {
    let none = Mapping::default();
    let cases = [
        ("a.csv", Some(Format::Csv)),
        ("A.CSV.GZ", Some(Format::Csv)),
        ("a.jsonl", Some(Format::Cloudevents)),
        ("a.ndjson.gz", Some(Format::Cloudevents)),
        ("a.txt", None),
        ("-", None),
    ];
    for (name, format) in cases {
        assert_eq!(
            crate::ReadSettings::from(none.clone()).format_of(Path::new(name)).ok(),
            format,
            "{name}"
        );
    }
}

#[test]
fn skipped_rows_are_not_validated() {
    let csv = "id,time,app,act\ne1,bad,1,A\ne2,2026-01-01T00:00:00Z,1,A\n";
    let mut reader =
        Reader::from_bytes(csv.into(), Format::Csv, &mapping(CSV_MAPPING)).expect("it opens");
    assert_eq!(reader.skip_rows(1), Ok(1));
    let row = reader.next_row().expect("memory can be read").expect("there is a row");
    assert_eq!((row.number, row.line), (2, 3));
    assert_eq!(reader.skip_rows(5), Ok(0));
    assert_eq!(reader.bytes_read(), csv.len() as u64);
}

#[test]
fn a_local_time_in_a_daylight_saving_gap_moves_forward() {
    let csv = |time: &str| format!("id,time,app,act\ne1,{time},1,A\n");
    let zoned = mapping(&format!("{CSV_MAPPING}time_zone = \"America/New_York\""));
    // Clocks go from 02:00 to 03:00 on 2027-03-14, and back from 02:00 to 01:00 on 2027-11-07.
    for (local, expected) in [
        ("2027-03-14T01:59:59", "2027-03-14T06:59:59Z"),
        ("2027-03-14T02:15:00", "2027-03-14T07:00:00Z"),
        ("2027-03-14T02:59:59", "2027-03-14T07:00:00Z"),
        ("2027-03-14T03:00:01", "2027-03-14T07:00:01Z"),
        ("2027-11-07T01:30:00", "2027-11-07T05:30:00Z"),
    ] {
        let found = read_all(csv(local), Format::Csv, &zoned);
        assert!(found[0].contains(&format!(" {expected} ")), "{local}: {found:?}");
    }
}

#[test]
fn a_cloudevents_source_is_converted_to_a_valid_source_name() {
    let event = |source: &str| {
        format!(
            r#"{{"specversion":"1.0","id":"1","source":"{source}","type":"t","subject":"a"}}{}"#,
            "\n"
        )
    };
    let event = event("https://depot.example.org/a/b") + &event("https://depot.example.org/a-b");
    let found = read_all(event.as_str(), Format::Cloudevents, &Mapping::default());
    let source = |row: &str| row.split([' ', '/']).nth(2).unwrap_or_default().to_owned();
    for row in &found {
        assert!(source(row).starts_with("https-depot.example.org-a-b-"), "{found:?}");
    }
    assert_ne!(source(&found[0]), source(&found[1]));
    let found = read_all(event.as_str(), Format::Cloudevents, &mapping("source = \"depot\""));
    assert!(found[0].starts_with("1/1 depot/1 t subject=a"), "{found:?}");
}

#[test]
fn a_mapping_that_does_not_fit_is_distinguished_from_a_file_that_cannot_be_read() {
    let open = |bytes: &[u8], format: Format, toml: &str| {
        Reader::from_bytes(bytes.to_vec(), format, &mapping(toml)).err()
    };
    let wrong = |error: Option<OpenError>| matches!(error, Some(OpenError::Mapping(_)));
    let csv = b"id,time,app,act\n";
    assert!(open(csv, Format::Csv, CSV_MAPPING).is_none());
    assert!(wrong(open(csv, Format::Csv, &CSV_MAPPING.replace("\"id\"", "\"ident\""))));
    assert!(wrong(open(csv, Format::Csv, "customer = [\"app=app\"]")));
    assert!(wrong(open(b"{}", Format::Cloudevents, "id = \"x\"")));
    assert!(matches!(open(b"", Format::Csv, CSV_MAPPING), Some(OpenError::File(_))));
    assert!(matches!(
        Reader::open(Path::new("nowhere.csv"), &mapping(CSV_MAPPING)).err(),
        Some(OpenError::File(_))
    ));
    assert!(wrong(Reader::open(Path::new("nowhere.txt"), &mapping(CSV_MAPPING)).err()));
}

#[test]
fn the_time_of_day_may_have_a_column_of_its_own() {
    let toml = "type = \"act\"\ncustomer = [\"app=app\"]\nid = \"id\"\ntime = \"day\"\ntime_of_day = \"clock\"\n\
                time_zone = \"Europe/Amsterdam\"\n";
    let csv = "id,day,clock,app,act\n\
               1,2026-07-01,9:30,1,A\n\
               2,5.3.2026,9:30 PM,1,A\n\
               3,2026-07-01,,1,A\n\
               4,2026-07-01,noon,1,A\n";
    let found = read_all(csv, Format::Csv, &mapping(toml));
    let expected = [
        "1/2 import/1 A app=1 2026-07-01T07:30:00Z ",
        "2/3 import/2 A app=1 2026-03-05T20:30:00Z ",
        "3/4 error: column clock: it is empty, expected a value",
        "4/5 error: column day: \"2026-07-01 noon\" is not a valid time",
    ];
    assert_eq!(found.len(), expected.len(), "{found:#?}");
    for (found, expected) in found.iter().zip(expected) {
        assert!(found.starts_with(expected), "{found}\n{expected}");
    }
    let file: MappingFile = toml::from_str("time_of_day = \"clock\"").expect("valid toml");
    let error = Mapping::from_file(file).expect_err("there is no date");
    assert_eq!(error, "time-of-day needs time, the column with the date");
}

#[test]
fn keep_types_and_without_ids_skip_type_conversion_and_id_generation() {
    let mut mapping = mapping("type = \"act\"\ncustomer = [\"app=app\"]\ntime = \"time\"\n");
    let before = mapping.fingerprint();
    mapping.keep_types = true;
    mapping.without_ids = true;
    assert_eq!(mapping.fingerprint(), before);
    let csv = "time,app,act\n\
               2026-01-01T00:00:00Z,1,T02 Check\u{a0}confirmation of receipt\n\
               2026-01-01T00:00:00Z,1,signal.x\n";
    let expected = [
        "1/2 import/ T02 Check confirmation of receipt app=1 2026-01-01T00:00:00Z ",
        "2/3 import/ signal.x app=1 2026-01-01T00:00:00Z ",
    ];
    assert_eq!(read_all(csv, Format::Csv, &mapping), expected);
}
