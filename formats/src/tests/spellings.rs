//! Tests the many ways of writing the same table, and that ambiguous input is rejected.

use super::*;

/// The expected rows of `TWO_ROW_CSV` when its first amount is replaced with `town`, a non-ASCII
/// text.
fn expected_rows_with(town: &str) -> Vec<String> {
    vec![
        format!(
            r#"1/2 bank/e1 bank.A_SENT app=173 2011-09-30T22:38:44.546Z {{"amount":"{town}"}}"#
        ),
        "2/3 bank/e2 bank.A_BACK app=174 2011-10-01T00:38:44Z ".to_owned(),
    ]
}

fn utf16(text: &str, bytes: fn(u16) -> [u8; 2]) -> Vec<u8> {
    text.encode_utf16().flat_map(bytes).collect()
}

#[test]
fn a_table_is_read_with_any_byte_order_mark_and_any_separator() {
    let town = TWO_ROW_CSV.replace("20000", "Malmö");
    for separator in [",", ";", "\t", "|"] {
        let text = town.replace(',', separator);
        let cases = [
            ("utf-8", text.clone().into_bytes()),
            ("utf-8 with mark", format!("\u{feff}{text}").into_bytes()),
            ("utf-16le with mark", utf16(&format!("\u{feff}{text}"), u16::to_le_bytes)),
            ("utf-16be with mark", utf16(&format!("\u{feff}{text}"), u16::to_be_bytes)),
            ("gzip", gz(&utf16(&format!("\u{feff}{text}"), u16::to_be_bytes))),
        ];
        for (name, bytes) in cases {
            let found = read_all(bytes, Format::Csv, &mapping(CSV_MAPPING));
            assert_eq!(found, expected_rows_with("Malmö"), "{name}, {separator:?}");
        }
    }
}

#[test]
fn extra_spreadsheet_rows_around_a_table_are_skipped() {
    let rows = TWO_ROW_CSV.replace("20000", "Malmö");
    let moved = |lines: u64| -> Vec<String> {
        let at = |row: &str, number: u64| format!("{number}/{}{}", number + 1 + lines, &row[3..]);
        let two = expected_rows_with("Malmö");
        vec![at(&two[0], 1), at(&two[1], 2)]
    };
    let cases = [
        ("sep", format!("sep=,\n{rows}"), 1),
        ("sep and crlf", format!("sep=,\r\n{}", rows.replace('\n', "\r\n")), 1),
        ("title", format!("Loans in autumn,,,,\n,,,,\n{rows}"), 2),
        ("empty rows", format!("{rows},,,,\n , ,,,\n"), 0),
        (
            "differ from the mapping",
            rows.replace("id,time,app,act,amount", "Id, TIME,App ,Act,Amount"),
            0,
        ),
        ("short rows", rows.replace("A_BACK,", "A_BACK"), 0),
        ("long rows", rows.replace("A_BACK,", "A_BACK,,,"), 0),
        ("spaces", rows.replace(",Malmö", ", Malmö "), 0),
        ("quotes after blanks", rows.replace(",Malmö", ", \"Malmö\""), 0),
    ];
    for (name, text, lines) in cases {
        let found = read_all(text, Format::Csv, &mapping(CSV_MAPPING));
        assert_eq!(found, moved(lines), "{name}");
    }
}

#[test]
fn duplicate_column_names_are_refused_if_a_value_would_be_lost() {
    let csv = "id,time,app,act,note,note\ne1,2026-01-01T00:00:00Z,1,A,x,y\n";
    let found = read_all(csv, Format::Csv, &mapping(CSV_MAPPING));
    assert!(
        found[0].starts_with(
            "cannot open: two columns have the same name, \"note\" (5 and 6), and one of them would be lost"
        ),
        "{found:?}"
    );
    let chosen = mapping(&format!("{CSV_MAPPING}data = [\"act\"]"));
    assert!(read_all(csv, Format::Csv, &chosen)[0].starts_with("1/2 bank/e1 "));
}

#[test]
fn common_time_formats_are_parsed_and_ambiguous_ones_are_rejected() {
    let read = |time: &str, more: &str| {
        let mapping = mapping(&format!("{CSV_MAPPING}{more}"));
        let csv = format!("id,time,app,act\ne1,\"{time}\",1,A\n");
        read_all(csv, Format::Csv, &mapping).remove(0)
    };
    let day = "time_zone = \"UTC\"\ndate_order = \"day\"";
    let month = "time_zone = \"UTC\"\ndate_order = \"month\"";
    let utc = "time_zone = \"UTC\"";
    let pacific = "time_zone = \"America/Los_Angeles\"";

    for (time, more, expected) in [
        ("05/03/2026 09:30", day, "2026-03-05T09:30:00Z"),
        ("05/03/2026 09:30", month, "2026-05-03T09:30:00Z"),
        ("5.3.2026 9:30", utc, "2026-03-05T09:30:00Z"),
        ("05.03.2026, 9.30", utc, "2026-03-05T09:30:00Z"),
        ("2026. 03. 05. 9:30", utc, "2026-03-05T09:30:00Z"),
        ("05-03-26", day, "2026-03-05T00:00:00Z"),
        ("3/5/2026, 9:30:15\u{202f}PM", month, "2026-03-05T21:30:15Z"),
        ("3/5/2026 12:00 a.m.", month, "2026-03-05T00:00:00Z"),
        ("2026/03/05 09:30", utc, "2026-03-05T09:30:00Z"),
        ("20260305", utc, "2026-03-05T00:00:00Z"),
        ("2026-03-05 09:30:00.5+01", "", "2026-03-05T08:30:00.5Z"),
        ("2026-03-05 09:30:00 +0100", "", "2026-03-05T08:30:00Z"),
        ("2026-03-05 09:30:00 UTC", "", "2026-03-05T09:30:00Z"),
        ("2026-03-05T09:30:00+01:00[Europe/Oslo]", "", "2026-03-05T08:30:00Z"),
        ("Thu, 05 Mar 2026 09:30:00 GMT", "", "2026-03-05T09:30:00Z"),
        ("Thu Mar 05 2026 09:30:00 GMT+0100 (CET)", "", "2026-03-05T08:30:00Z"),
        ("05/Mar/2026:09:30:00 +0100", "", "2026-03-05T08:30:00Z"),
        ("March 5th, 2026 at 9:30pm", utc, "2026-03-05T21:30:00Z"),
        ("05-MAR-26", utc, "2026-03-05T00:00:00Z"),
        ("Mar 5, 2026 9:30:00 PM PST", pacific, "2026-03-06T05:30:00Z"),
        // The clocks went back that night, so 1:30 occurred twice.
        ("Nov 1, 2026 1:30 AM PDT", pacific, "2026-11-01T08:30:00Z"),
        ("Nov 1, 2026 1:30 AM PST", pacific, "2026-11-01T09:30:00Z"),
        ("1772703000", "", "2026-03-05T09:30:00Z"),
        ("1772703000.25", "", "2026-03-05T09:30:00.25Z"),
        ("1772703000250", "", "2026-03-05T09:30:00.25Z"),
        ("/Date(1772703000250)/", "", "2026-03-05T09:30:00.25Z"),
    ] {
        let found = read(time, more);
        assert!(found.contains(&format!(" {expected} ")), "{time}: {found}");
    }

    for (time, more, expected) in [
        ("05/03/2026 09:30", utc, "use --date-order day or --date-order month"),
        ("25/03/2026 09:30", utc, "starts with the day; use --date-order day"),
        ("03/25/2026 09:30", utc, "starts with the month; use --date-order month"),
        ("25/04/2026 12:00", month, "has no month 25; check --date-order"),
        ("46086.395833", utc, "is a number, probably a spreadsheet date"),
        ("46086,395833", utc, "is a number, probably a spreadsheet date"),
        ("Mar 5, 2026 9:30 PM PST", "", "several zones are called PST; specify one"),
        ("Mar 5, 2026 9:30 PM EST", pacific, "--time-zone America/Los_Angeles is PST"),
        ("31.02.2026", utc, "is not a valid time"),
        ("yesterday", utc, "is not a valid time"),
        ("", utc, "it is empty"),
    ] {
        let found = read(time, more);
        assert!(
            found.starts_with("1/2 error: column time:") && found.contains(expected),
            "{time}: {found}"
        );
    }
}

#[test]
fn cloudevents_are_read_in_every_form_that_the_standard_allows() {
    let event = |id: u8, more: &str| {
        format!(
            r#"{{"specversion":"1.0","id":"{id}","source":"web","type":"t","subject":"ö]}}"{more}}}"#
        )
    };
    let events = [
        event(1, r#","time":null,"data_base64":null,"data":{"a":[1,"}"]}"#),
        event(2, r#","datacontenttype":"text/json","data_base64":"eyJhIjoxfQ==""#),
    ];
    let pretty = |event: &String| {
        let value: serde_json::Value = serde_json::from_str(event).expect("it is json");
        serde_json::to_string_pretty(&value).expect("it is json")
    };
    let expected = [r#"web/1 t subject=ö]} - {"a":[1,"}"]}"#, r#"web/2 t subject=ö]} - {"a":1}"#];
    let cases = [
        events.join("\n"),
        format!("[{}]", events.join(",")),
        format!("[\n  {}\n]\n", events.join(",\n  ")),
        format!("[{}]", events.each_ref().map(pretty).join(",\r\n")),
        events.each_ref().map(pretty).join("\n"),
    ];

    for text in cases {
        for bytes in
            [text.clone().into_bytes(), utf16(&format!("\u{feff}{text}"), u16::to_le_bytes)]
        {
            let found = read_all(bytes, Format::Cloudevents, &Mapping::default());
            let rows: Vec<&str> = found.iter().filter_map(|r| Some(r.split_once(' ')?.1)).collect();
            assert_eq!(rows, expected, "{text}");
        }
    }

    let cut = format!("[{},", events[0]);
    let found = read_all(cut, Format::Cloudevents, &Mapping::default());
    assert_eq!(
        found[1],
        "cannot read: the array that starts on line 1 is never closed; is the file complete?"
    );
}

#[test]
fn common_number_formats_are_parsed_and_ambiguous_ones_are_rejected() {
    let read = |cell: &str, comma: Option<bool>, separator: char| {
        let comma = comma.map_or(String::new(), |comma| format!("decimal_comma = {comma}"));
        let mapping = mapping(&format!("{CSV_MAPPING}data = [\"sum:number\"]\n{comma}"));
        let csv = format!("id,time,app,act,Sum\ne1,2026-01-01T00:00:00Z,1,A,\"{cell}\"\n")
            .replacen(',', &separator.to_string(), 8);
        read_all(csv, Format::Csv, &mapping).remove(0)
    };
    let point = Some(false);
    let comma = Some(true);

    for (cell, decimals, expected) in [
        ("20000", None, "20000"),
        ("-007.50", None, "-7.50"),
        ("\u{2212}5", None, "-5"),
        ("1,234.50", None, "1234.50"),
        ("12,34,567", None, "1234567"),
        ("1 234", None, "1234"),
        ("1’234.5", None, "1234.5"),
        ("1.5e3", None, "1.5e3"),
        ("1,234", point, "1234"),
        ("1.234", point, "1.234"),
        ("12,50", comma, "12.50"),
        ("1.234", comma, "1234"),
        ("1.234.567,8", comma, "1234567.8"),
        ("1,5E+3", comma, "1.5E+3"),
    ] {
        let found = read(cell, decimals, ';');
        let data = format!(r#"{{"sum":{expected}}}"#);
        assert!(found.ends_with(&data), "{cell}: {found}");
    }

    for (cell, decimals, separator, expected) in [
        ("12,50", None, ',', "use --decimal-comma"),
        ("1,234", None, ',', "--decimal-comma=false"),
        ("1.234", None, ';', "could have a thousands separator"),
        ("1.5", comma, ',', "which --decimal-comma requires"),
        ("12,50", point, ',', "which --decimal-comma=false requires"),
        ("many", None, ',', "is not a number"),
        ("12 kg", None, ',', "is not a number"),
        ("-", None, ',', "is not a number"),
        ("89314404000000000015", None, ',', "omit :number"),
    ] {
        let found = read(cell, decimals, separator);
        assert!(
            found.starts_with("1/2 error: column Sum:") && found.contains(expected),
            "{cell}: {found}"
        );
    }
}

#[test]
fn a_time_column_is_normalised_to_iso_8601() {
    let mapping = mapping(&format!(
        "{CSV_MAPPING}data = [\"due:time\", \"nr:text\"]\ntime_zone = \"Europe/Oslo\"\ndate_order = \"day\""
    ));
    let csv = "id,time,app,act,Due,nr\ne1,5/3/2026,1,A,6/3/2026 9:30,007\n";
    let found = read_all(csv, Format::Csv, &mapping);
    assert!(found[0].ends_with(r#"{"due":"2026-03-06T08:30:00Z","nr":"007"}"#), "{found:?}");
}

#[test]
fn whole_numbers_keep_their_digits() {
    let event = r#"{"specversion":"1.0","id":"1","source":"web","type":"t","data":{"card":89314404000000000015,"a":["\"1",-5]}}"#;
    let by_card = mapping("customer = [\"card=data.card\"]");
    assert_eq!(
        read_all(event, Format::Cloudevents, &by_card),
        [
            r#"1/1 web/1 t card=89314404000000000015 - {"a":["\"1",-5],"card":"89314404000000000015"}"#
        ]
    );
    let mapping = mapping(&format!("{CSV_MAPPING}data_json = [\"card\"]"));
    let csv = "id,time,app,act,card\ne1,2026-01-01T00:00:00Z,1,A,89314404000000000015\n";
    let found = read_all(csv, Format::Csv, &mapping);
    assert!(found[0].ends_with(r#"{"card":"89314404000000000015"}"#), "{found:?}");
}

#[test]
fn text_that_is_not_utf_8_is_refused_until_its_encoding_is_named() {
    for (label, town) in [
        ("windows-1252", "Málaga, São João, 12 m³ à 5 € – l’été"),
        ("windows-1251", "Москва"),
        ("windows-1250", "Wrocław, Łódź i Białystok"),
        ("macintosh", "Malmö, Århus, Härnösand"),
        ("shift_jis", "東京"),
        ("gbk", "北京"),
    ] {
        let encoding = encoding_rs::Encoding::for_label(label.as_bytes()).expect("it is known");
        let text = TWO_ROW_CSV.replace("20000", &format!("\"{town}\""));
        let (bytes, _, _) = encoding.encode(&text);
        let found = read_all(bytes.clone(), Format::Csv, &mapping(CSV_MAPPING));
        for expected in ["line 2 is not valid UTF-8", "\"CSV UTF-8\"", "--encoding"] {
            assert!(found[0].contains(expected), "{label}: {found:?}");
        }

        let named = mapping(&format!("{CSV_MAPPING}encoding = \"{label}\""));
        assert_eq!(read_all(bytes, Format::Csv, &named), expected_rows_with(town), "{label}");
    }
}

#[test]
fn events_from_different_sources_keep_distinct_ids_when_the_source_is_overridden() {
    let event = |source: &str, id: &str| {
        format!(
            r#"{{"specversion":"1.0","id":"{id}","source":"{source}","type":"t","subject":"a"}}{}"#,
            "\n"
        )
    };
    let events = event("/a", "1") + &event("/b", "1") + &event("/a", "2") + &event("/b", "1");
    let named = mapping("source = \"depot\"");
    let found = read_all(events.clone(), Format::Cloudevents, &named);
    let id = |row: &str| row.split(' ').nth(1).unwrap_or_default().to_owned();
    assert_eq!((id(&found[0]), id(&found[2])), ("depot/1".into(), "depot/2".into()));
    assert!(id(&found[1]).starts_with("depot/1-"), "{found:?}");
    assert_eq!(id(&found[1]), id(&found[3]));
    // The ID is the same when an import resumes partway through the file.
    let mut reader =
        Reader::from_bytes(events.into(), Format::Cloudevents, &named).expect("it opens");
    reader.skip_rows(1).expect("there is one");
    let row = reader.next_row().expect("it reads").expect("there is one");
    let signal = row.signal.expect("it is good");
    assert!(id(&found[1]).ends_with(signal.signal_id()));
}

#[test]
fn activity_names_are_converted_to_valid_signal_types() {
    let rows = ["Créer l'amende", "send (2)", "Send 2", "send 2", "отправить", "customer.created"];
    let rows: String =
        rows.iter().map(|kind| format!("e1,2026-01-01T00:00:00Z,1,{kind}\n")).collect();
    let mapping = mapping(&CSV_MAPPING.replace("\"bank.\"", "\"\""));
    let csv = format!("id,time,app,act\n{rows}");
    let mut reader = Reader::from_bytes(csv.into(), Format::Csv, &mapping).expect("it opens");
    let mut found = Vec::new();
    while let Some(row) = reader.next_row().expect("it reads") {
        found.push(match row.signal {
            Ok(signal) => signal.kind().to_owned(),
            Err(e) => e.message,
        });
    }
    assert_eq!(found[..3], ["Creer_l_amende", "send_2", "Send_2"]);
    assert_eq!(
        found[3..],
        ["send_2_76078c0432", "activity_32189e2472", "customer_created_0e8aec782e"]
    );
    assert_eq!(
        reader.notes()[0],
        "signal types cannot contain spaces or special characters: \"Créer l'amende\" is Creer_l_amende, \"send (2)\" is \
         send_2, \"Send 2\" is Send_2, \"отправить\" is activity_32189e2472"
    );
}

#[test]
fn database_and_spreadsheet_escapes_in_cells_are_decoded() {
    let read = |app: &str, note: &str, more: &str| {
        let csv = format!("id,time,app,act,note\ne1,2026-01-01T00:00:00Z,{app},A,{note}\n");
        read_all(csv, Format::Csv, &mapping(&format!("{CSV_MAPPING}{more}"))).remove(0)
    };
    let good = |data: &str| format!("1/2 bank/e1 bank.A app=007 2026-01-01T00:00:00Z {data}");
    assert_eq!(read("=\"007\"", "\\N", ""), good(""));
    assert_eq!(read("\"=\"\"007\"\"\"", "NULL", ""), good(r#"{"note":"NULL"}"#));
    assert!(read("8.93144E+19", "", "").contains("a spreadsheet has rounded"));
    let escaped = r#""say \"hi, you\"""#;
    let found = read("007", escaped, "");
    assert!(
        found.contains("on line 2, a quote follows a backslash") && found.contains("--escape '\\'"),
        "{found}"
    );
    // The escaped quote is the last character of the value.
    let found = read(r#""5\"""#, "\"x\"", "");
    assert!(found.contains("check for a stray quote"), "{found}");
    let stated = good(r#"{"note":"say \"hi, you\""}"#);
    assert_eq!(read("007", escaped, "escape = '\\'"), stated);
    assert_eq!(read("007", r#""C:\dir\""#, ""), good(r#"{"note":"C:\\dir\\"}"#));
}

#[test]
fn a_typed_date_attribute_is_normalised_and_an_untyped_one_gets_a_note() {
    let csv = "id,time,app,act,born\ne1,2026-01-01T00:00:00Z,1,A,05/17/1990\n";
    for (column, stored, notes) in [("born:date", "1990-05-17", 0), ("born", "05/17/1990", 1)] {
        let mut mapping = mapping(CSV_MAPPING);
        mapping.attributes = vec![column.to_owned()];
        mapping.date_order = Some(crate::DateOrder::Month);
        let mut reader = Reader::from_bytes(csv.into(), Format::Csv, &mapping).unwrap();
        let signal = reader.next_row().unwrap().unwrap().signal.unwrap();
        assert_eq!(signal.wire.attributes, format!(r#"{{"born":"{stored}"}}"#));
        assert_eq!(reader.notes().len(), notes);
    }
}
