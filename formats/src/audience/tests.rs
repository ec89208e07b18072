use super::*;
use sojourn_proto::v1::ColumnFormat;

/// Each row as `line: identifiers attributes data`, or `line: error`.
fn describe_rows(file: &AudienceFile, columns: &[AudienceColumn]) -> Result<Vec<String>, String> {
    let mut lines = Vec::new();
    file.each_row(columns, "Europe/Berlin", |row| {
        let text = row.member.map_or(row.error, |member| {
            let ids = member.identifiers.iter();
            let ids = Vec::from_iter(ids.map(|i| format!("{}={}", i.name, i.value))).join(" ");
            let [attributes, data] =
                [member.attributes, member.data].map(|b| String::from_utf8_lossy(&b).into_owned());
            format!("{ids} {attributes} {data}").trim_end().to_owned()
        });
        lines.push(format!("{}: {text}", row.line));
    })?;
    Ok(lines)
}

fn read_with_proposed_columns(
    bytes: impl Into<Vec<u8>>,
    hints: &ColumnHints,
) -> Result<Vec<String>, String> {
    let file = AudienceFile::from_bytes(bytes.into(), "")?;
    describe_rows(&file, &file.propose(hints))
}

fn read(bytes: impl Into<Vec<u8>>) -> Result<Vec<String>, String> {
    read_with_proposed_columns(bytes, &ColumnHints::default())
}

#[test]
fn the_same_people_are_read_however_the_file_was_saved() {
    let utf16 = "\u{feff}EMAIL\tFIRST NAME\tZIP\tSCORE\r\nann@example.org\tZoë\t10115\t1.5\r\n";
    for file in [
        "Email,First Name,Zip,Score\nann@example.org,Zoë,10115,1.5".into(),
        "sep=;\r\nE-Mail;firstName;zip;score\r\n Ann@Example.org ;Zoë;10115;1,5\r\n;;;\r\n".into(),
        "Invitees, March\rExported by,bo@example.org\r\rEmail Address,Given name,Zip,Score\r\
         Ann <ann@example.org>,Zoe\u{308},\"=\"\"10115\"\"\",1.5\r"
            .into(),
        ",Adresse,fname,zip,score\n0,mailto:ann@example.org,Zoë,10115,1.5\n".into(),
        Vec::from_iter(utf16.encode_utf16().flat_map(u16::to_le_bytes)),
    ] {
        let rows = read(file.clone()).unwrap();
        let people = Vec::from_iter(rows.iter().map(|row| row.split_once(": ").unwrap().1));
        let expected = r#"email=ann@example.org {"first_name":"Zoë","zip":"10115","score":1.5}"#;
        assert_eq!(people, [expected], "{}", file.escape_ascii());
    }
}

#[test]
fn a_list_without_a_header_keeps_its_first_row_as_data() {
    let expected = ["1: email=ann@example.org", "2: email=bo@example.org"];
    assert_eq!(read("ann@example.org\nbo@example.org").unwrap(), expected);
    let wide = "ann@example.org\nbo@example.org,Bo,Oslo";
    assert_eq!(read(wide).unwrap(), expected);
}

#[test]
fn rejected_rows_report_their_line_number_and_reason() {
    let file = "email,name,status,unsubscribed\n\
                ann@example.org,\"Ann\nLee\",active,\n\n\
                ANN@example.org,Ann,active,no\n\
                bo at example.org,Bo,active,\n\
                ,Cy,active,\n\
                di@example.org,Di,active,\n\
                di@example.org,Di,active,TRUE\n\
                ed@example.org,Ed,Cleaned,\n\
                flo@example.org,Flo,Jr,active,no\n";
    let rows = read(file).unwrap();
    assert_eq!(
        rows[..7],
        [
            r#"2: email=ann@example.org {"name":"Ann\nLee","status":"active"}"#,
            "5: duplicate of line 2",
            r#"6: email: "bo at example.org" is not a valid email address"#,
            "7: email is empty",
            "8: opted out on line 9",
            r#"9: must not be contacted: unsubscribed is "TRUE""#,
            r#"10: must not be contacted: status is "Cleaned""#,
        ]
    );
    assert!(rows[7].starts_with("11: the row has 5 columns"));
}

#[test]
fn proposed_column_names_match_the_names_already_in_use() {
    let hints = ColumnHints {
        keys: vec!["user_id".to_owned()],
        identifiers: vec!["user_id".to_owned()],
        attributes: [("firstName".to_owned(), "text".to_owned())].into(),
        data: [("webinar".to_owned(), "text".to_owned())].into(),
    };
    let file = "Email,User ID,First name,Webinar,VIP,Country\nann@example.org,007,Ann,12,yes,NO";
    assert_eq!(
        read_with_proposed_columns(file, &hints).unwrap(),
        [
            r#"2: user_id=007 email=ann@example.org {"firstName":"Ann","vip":true,"country":"NO"} {"webinar":"12"}"#
        ]
    );
    let file = AudienceFile::from_bytes("email\nann@example.org".into(), "").unwrap();
    assert!(file.notes(&file.propose(&hints), &hints)[0].contains("`user_id`"));
}

#[test]
fn an_ambiguous_date_is_rejected_unless_day_first_or_month_first_is_chosen() {
    let file = "email,starts\nann@example.org,05/03/2027 10:00";
    let file = AudienceFile::from_bytes(file.into(), "").unwrap();
    let mut columns = file.propose(&ColumnHints::default());
    for (format, expected) in [
        (ColumnFormat::Time, "is not a date in the chosen format"),
        (ColumnFormat::TimeDayFirst, "2027-03-05T09:00:00Z"),
        (ColumnFormat::TimeMonthFirst, "2027-05-03T08:00:00Z"),
    ] {
        columns[1].set_format(format);
        let rows = describe_rows(&file, &columns).unwrap();
        assert!(rows[0].contains(expected), "{rows:?}");
    }
}

#[test]
fn an_empty_ambiguous_malformed_or_oversized_audience_file_is_refused() {
    let long = format!("email\n{}", "a@example.org\n".repeat(100_001));
    for (file, expected) in [
        ("", "empty"),
        ("email,name\n", "no rows"),
        ("buyer,seller\nann@example.org,bo@example.org", "choose the column"),
        ("email,name\nann@example.org,\"Ann\nbo@example.org,Bo\n", "line 2"),
        (long.as_str(), "100,000 rows"),
    ] {
        let error = read(file).unwrap_err();
        assert!(error.contains(expected), "{error}");
    }
}

#[test]
fn numbers_follow_the_files_decimal_mark() {
    for (row, expected) in [
        ("1,200;1.5", r#"{"points":1200,"spent":1.5}"#),
        ("1.200;1,5", r#"{"points":1200,"spent":1.5}"#),
        ("7;1.5E+03", r#"{"points":7,"spent":1.5E+03}"#),
    ] {
        let rows = read(format!("email;points;spent\nann@example.org;{row}")).unwrap();
        assert!(rows[0].ends_with(expected), "{rows:?}");
    }
}

#[test]
fn numbers_and_dates_imported_as_text_cause_a_warning() {
    let file = "email;points;spent;joined;zip\n\
                ann@example.org;1,200;3;14/03/2026;01234\n\
                bo@example.org;7;lots;;SW1\n\
                cy@example.org;8;5;;10115";
    let file = AudienceFile::from_bytes(file.into(), "").unwrap();
    let hints = ColumnHints::default();
    let notes = file.notes(&file.propose(&hints), &hints);
    assert_eq!(notes.len(), 3, "{notes:?}");
    assert!(notes[0].contains("\"1,200\" is not") && notes[1].contains("\"lots\" is not"));
    assert!(notes[2].contains("\"joined\" looks like dates"));
}
