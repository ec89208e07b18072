//! Contact lists as `customer import` reads them.

use super::*;
use rust_xlsxwriter::Workbook;
use std::io::{Cursor, Write as _};

/// Each row as its key, attributes, opt-outs and error. An opt-out that applies only to new
/// customers ends in `?`, and an unclear one in `~`.
fn read(name: &str, bytes: impl Into<Vec<u8>>) -> Result<Vec<String>, String> {
    let options = ListOptions {
        purpose: ListPurpose::Import,
        name: name.to_owned(),
        ..ListOptions::default()
    };
    let file = AudienceFile::from_upload(bytes.into().into(), options)?;
    let mut rows = Vec::new();
    file.each_row(&file.propose(&ColumnHints::default()), "Europe/Berlin", |row| {
        let customer = row.customer.unwrap_or_default();
        let mut words = Vec::from_iter(customer.identifiers.into_iter().map(|i| i.value));
        words.push(String::from_utf8_lossy(&customer.attributes).into_owned());
        words.extend(customer.opt_outs.iter().map(|one| {
            let mark = match (one.unclear, one.only_if_new) {
                (true, _) => "~",
                (false, true) => "?",
                (false, false) => "",
            };
            format!("{:?}({}){mark}", one.reason(), one.address)
        }));
        words.push(row.error);
        words.retain(|word| !word.is_empty());
        rows.push(words.join(" "));
    })?;
    Ok(rows)
}

/// The stored values of one column, separated by `|` like its cells.
fn stored_values(heading: &str, cells: &str) -> Result<String, String> {
    let rows = cells.split('|').enumerate().map(|(n, cell)| format!("\n{n}@x.org,\"{cell}\""));
    let rows = read("", format!("Email,{heading}{}", String::from_iter(rows)))?;
    let values = rows
        .iter()
        .map(|row| row.split_once(':').map_or("", |(_, value)| value.trim_end_matches('}')));
    Ok(Vec::from_iter(values).join("|").replace('"', "'"))
}

#[test]
fn a_date_without_a_time_is_stored_as_a_date() {
    for (heading, cells, expected) in [
        ("Birthday", "05/06/1990|31/12/1990", "'1990-06-05'|'1990-12-31'"),
        ("Birthday", "05/06/1990|12/31/65", "'1990-05-06'|'1965-12-31'"),
        ("Birthday", "03/04|02/29", "'--03-04'|'--02-29'"),
        ("Birthday", "19900517|n/a|0000-00-00|1900-01-01", "'1990-05-17'|||"),
        ("Birthday", "17051990", "17051990"),
        (
            "Joined",
            "5.6.1990|May 17, 1990|1990-05-17 00:00:00",
            "'1990-06-05'|'1990-05-17'|'1990-05-17'",
        ),
        ("Seen", "2026-01-05 10:00|2026-01-05 00:00", "'2026-01-05T09:00:00Z'|'2026-01-05'"),
        (
            "Joined",
            "2026-01-05|2026-01-06|2026-02-30",
            "'2026-01-05'|'2026-01-06'| '2026-02-30' is not a date in the chosen format",
        ),
        ("Size", "1/2|3/4", "'1/2'|'3/4'"),
        ("App", "1.2.30", "'1.2.30'"),
        ("Spend", "19900517|n/a|12.5", "19900517||12.5"),
    ] {
        assert_eq!(stored_values(heading, cells).as_deref(), Ok(expected), "{cells}");
    }
}

#[test]
fn a_date_column_with_an_ambiguous_or_mixed_day_month_order_is_rejected() {
    let unclear = stored_values("Birthday", "01/01/1990|05/06/1990").unwrap_err();
    assert!(unclear.contains("\"05/06/1990\" on line 3 could start"), "{unclear}");
    let mixed = stored_values("Birthday", "31/12/1990|12/31/1990").unwrap_err();
    assert!(mixed.contains("on line 3 with the month"), "{mixed}");
    let late = format!("{}12/31/1990", "05/06/1990|".repeat(500));
    assert!(stored_values("Birthday", &late).unwrap().starts_with("'1990-05-06'"));
}

#[test]
fn a_mailchimp_archive_gives_everyone_the_status_of_their_file() {
    let mut archive = zip::ZipWriter::new(Cursor::new(Vec::new()));
    for (status, text) in [
        ("cleaned", "Email Address,CLEAN_TIME\nc@x.org,2026-01-05 10:00:00"),
        ("nonsubscribed", "Email Address,GMTOFF\nn@x.org,"),
        ("subscribed", "Email Address,GMTOFF,TIMEZONE\ns@x.org,'-5,america/new_york"),
        ("unsubscribed", "Email Address,UNSUB_REASON,GMTOFF\nu@x.org,NORMAL,1"),
    ] {
        let name = format!("{status}_email_audience_export_1a.csv");
        archive.start_file(name, zip::write::SimpleFileOptions::default()).unwrap();
        archive.write_all(text.as_bytes()).unwrap();
    }
    assert_eq!(
        read("export.zip", archive.finish().unwrap().into_inner()).unwrap(),
        [
            r#"c@x.org {"clean_time":"2026-01-05T09:00:00Z"} HardBounce(c@x.org)"#,
            "n@x.org",
            r#"s@x.org {"gmtoff":-5,"timezone":"america/new_york"}"#,
            r#"u@x.org {"gmtoff":1,"unsub_reason":"NORMAL"} Unsubscribed() Unsubscribed(u@x.org)"#,
        ]
    );
    let extracted = read("in/nonsubscribed_members_export_1a.csv", "Email Address\nn@x.org");
    assert_eq!(extracted.unwrap(), ["n@x.org"]);
    assert_eq!(read("cleaned_email_list.csv", "Email\na@x.org").unwrap(), ["a@x.org"]);
}

#[test]
fn shopify_hubspot_and_customer_io_exports_need_no_options() {
    for (file, expected) in [
        (
            "Customer ID,Email,Accepts Email Marketing,Zip,Phone,Accepts SMS Marketing,Total Spent\n\
             '81,a@x.org,yes,'01234,'+14155550100,no,79.80",
            r#"a@x.org {"customer_id":"81","zip":"01234","phone":"+14155550100","accepts_sms_marketing":false,"total_spent":79.80} Unsubscribed(+14155550100)~"#,
        ),
        (
            "Record ID,Email,Unsubscribed from all email,Create Date\n51,a@x.org,true,2026-01-05 10:00",
            r#"a@x.org {"record_id":"51","create_date":"2026-01-05T09:00:00Z"} Unsubscribed() Unsubscribed(a@x.org)"#,
        ),
        (
            "id,email,created_at,unsubscribed\n7,a@x.org,1767607200,false",
            r#"a@x.org {"id":"7","created_at":"2026-01-05T10:00:00Z"}"#,
        ),
    ] {
        assert_eq!(read("", file).unwrap(), [expected]);
    }
}

#[test]
fn a_rejected_row_still_opts_out_but_a_blank_consent_cell_does_not() {
    let file = "email,consent\na@x.org,yes\nA@x.org,no\nb@x.org,\nc@x.org,pending\nc@x.org,pending";
    assert_eq!(
        read("", file).unwrap(),
        [
            "a@x.org",
            "a@x.org Unsubscribed()~ Unsubscribed(A@x.org)~ duplicate of line 2",
            "b@x.org Unsubscribed()?",
            "c@x.org Unsubscribed()?",
            "duplicate of line 5"
        ]
    );
}

#[test]
fn never_subscribed_records_nothing_and_a_plain_no_is_unclear_on_every_channel() {
    for (heading, address) in [("Email Marketing Consent", ""), ("SMS Consent", "+14155550100")] {
        for (value, mark) in [
            ("NEVER_SUBSCRIBED", None),
            ("not_subscribed", None),
            ("transactional", None),
            ("no", Some('~')),
            ("FALSE", Some('~')),
            ("Non-marketing contact", Some('~')),
        ] {
            let file = format!("Email,Phone,{heading}\na@x.org,+14155550100,{value}");
            let row = read("", file).unwrap().remove(0);
            let recorded = row.split_once(" Unsubscribed").map(|(_, rest)| rest.to_owned());
            assert_eq!(recorded, mark.map(|mark| format!("({address}){mark}")), "{row}");
        }
    }
}

#[test]
fn a_files_problems_are_reported_together() {
    let file = "Email,GDPR,Birthday,Joined\na@x.org,yes,05/06/1990,01/02/2020";
    let error = read("", file).unwrap_err();
    for part in ["there are 3 problems", "\"GDPR\"", "\"Birthday\"", "\"Joined\""] {
        assert!(error.contains(part), "{error}");
    }
}

#[test]
fn a_workbooks_cover_sheet_is_skipped_if_exactly_one_other_sheet_lists_people() {
    let mut workbook = Workbook::new();
    workbook.add_worksheet().write_column(0, 0, ["Export", "March"]).unwrap();
    workbook.add_worksheet().write_column(0, 0, ["Email", "a@x.org"]).unwrap();
    assert_eq!(read("", workbook.save_to_buffer().unwrap()).unwrap(), ["a@x.org"]);
    workbook.add_worksheet().write_column(0, 0, ["Email", "b@x.org"]).unwrap();
    let error = read("", workbook.save_to_buffer().unwrap()).unwrap_err();
    assert!(error.contains(r#"unlike "Sheet2", "Sheet3""#), "{error}");
}

#[test]
fn a_spreadsheet_serial_number_in_a_date_column_gets_a_note() {
    let file = AudienceFile::from_bytes("email,birthday,birth year\na@x.org,33238,1990".into(), "")
        .unwrap();
    let hints = ColumnHints::default();
    let notes = file.notes(&file.propose(&hints), &hints);
    assert!(notes.len() == 1 && notes[0].contains("33238"), "{notes:?}");
}

#[test]
fn an_import_notes_that_a_blank_sms_cell_suppresses_a_number() {
    for (channel, expected) in [("SMS", true), ("Email", false)] {
        let options = ListOptions { purpose: ListPurpose::Import, ..ListOptions::default() };
        let text = format!("Email,Phone,Accepts {channel} Marketing\na@x.org,+14155550100,yes");
        let file = AudienceFile::from_upload(text.into_bytes().into(), options).unwrap();
        let hints = ColumnHints::default();
        let notes = file.notes(&file.propose(&hints), &hints).join("\n");
        assert_eq!(notes.contains("suppresses a new customer's number"), expected, "{notes}");
    }
}
