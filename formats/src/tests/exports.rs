//! Exports from shops and data frames: amounts, rows per item, and IDs that have become floating
//! point.

use crate::{
    AudienceFile, ColumnHints, LogUpload, Mapping, ReadSettings, Reader, Spool, TypeNames,
};
use sojourn_proto::v1::{ColumnFormat, EventLogMapping, EventLogPreview};

pub(super) const BASE_MAPPING: &str = "customer = ['user=user']\ntype_const = 'paid'\n";

pub(super) fn settings(toml: &str) -> ReadSettings {
    let (file, mut settings) = ReadSettings::parse_toml(toml).unwrap();
    settings.mapping = Mapping::from_file(file).unwrap();
    settings
}

pub(super) fn open(name: &str, bytes: impl Into<Vec<u8>>, toml: &str) -> Reader {
    settings(toml).open_bytes(name, bytes.into().into()).unwrap()
}

/// Each row's customer and data, or its error; and the notes.
pub(super) fn read_rows_and_notes(mut reader: Reader) -> (Vec<String>, String) {
    let mut rows = Vec::new();
    while let Some(row) = reader.next_row().unwrap() {
        rows.push(match row.signal {
            Ok(signal) => {
                let data = String::from_utf8_lossy(signal.data_json());
                format!("{} {data}", signal.identifiers()[0].value).trim_end().to_owned()
            }
            Err(error) => error.to_string(),
        });
    }
    (rows, reader.notes().join("\n"))
}

/// The data of an uploaded table with these further columns, and the notes.
fn upload(headings: &str, values: &[&str]) -> (Vec<String>, String) {
    let lines = values.iter().map(|values| format!("a,paid,2026-03-01T00:00:00Z,{values}\n"));
    let text = format!("user,event,time,{headings}\n{}", String::from_iter(lines));
    let reader = LogUpload::new("log.csv", text.into()).open(
        EventLogMapping::default(),
        true,
        TypeNames::default(),
        &mut EventLogPreview::default(),
    );
    read_rows_and_notes(reader.unwrap())
}

#[test]
fn an_upload_reads_unambiguous_amounts_as_numbers() {
    for (heading, values, numbers) in [
        ("amount", ["\"1,250.00\"", "20.00"], ["1250.00", "20.00"]),
        ("Wert", ["\"1.250,00\"", "\"-20,5\""], ["1250.00", "-20.5"]),
        ("Total", ["\"1,250\"", "3.5"], ["1250", "3.5"]),
        ("Lineitem quantity", ["2", "10"], ["2", "10"]),
        ("price", ["1.2505E+03", "2"], ["1.2505E+03", "2"]),
        ("weight", ["0.125", "1.250"], ["0.125", "1.250"]),
        ("sum", ["1'250.50", "12 000"], ["1250.50", "12000"]),
    ] {
        let (found, notes) = upload(heading, &values);
        assert_eq!(found, numbers.map(|n| format!("a {{\"{heading}\":{n}}}")));
        assert_eq!(notes, format!("these columns are read as numbers: {heading:?}"));
    }
    for heading in [
        "Conversion value",
        "Cost per conversion",
        "iphone_revenue",
        "Total (no tax)",
        "reference_price",
        "winning_bid",
    ] {
        let (found, _) = upload(heading, &["20.50", "n/a"]);
        assert_eq!(found, [format!("a {{\"{heading}\":20.50}}"), "a".to_owned()]);
    }
}

#[test]
fn a_numeric_column_listed_in_text_columns_is_read_as_text() {
    let text = "user,event,time,score,total\na,paid,2026-03-01T00:00:00Z,1.10,2.50\n";
    let mapping =
        EventLogMapping { text_columns: vec!["score".to_owned()], ..EventLogMapping::default() };
    let mut preview = EventLogPreview::default();
    let upload = LogUpload::new("log.csv", text.into());
    let reader = upload.open(mapping, true, TypeNames::default(), &mut preview);
    let (found, _) = read_rows_and_notes(reader.unwrap());
    assert_eq!(found, [r#"a {"score":"1.10","total":2.50}"#]);
    let numbers = preview.columns.iter().filter(|column| column.is_number);
    assert_eq!(Vec::from_iter(numbers.map(|one| &one.name)), ["total"]);
}

#[test]
fn one_column_does_not_decide_the_decimal_separator_of_another() {
    let (found, notes) =
        upload("categories,total,weight", &["\"3,7\",\"1,250\",\"2,5\"", "12,980,1"]);
    assert_eq!(found[0], r#"a {"categories":"3,7","total":"1,250","weight":2.5}"#);
    assert!(notes.contains("\"1,250\" on line 2"), "{notes}");
}

#[test]
fn prices_with_a_symbol_are_numbers_with_a_currency() {
    let (found, notes) = upload("price", &["$2.20", "-€9.00", "¥1500", "6.00"]);
    let expected = [
        r#"a {"price":2.20,"currency":"USD"}"#,
        r#"a {"price":-9.00,"currency":"EUR"}"#,
        r#"a {"price":1500,"currency":"JPY"}"#,
        r#"a {"price":6.00}"#,
    ];
    assert_eq!(found, expected);
    assert!(!notes.contains("read as text"), "{notes}");

    let (found, _) = upload("price,Currency", &["$2.20,CAD"]);
    assert_eq!(found, [r#"a {"price":2.20,"Currency":"CAD"}"#]);

    let (found, notes) = upload("price,fee", &["$2.20,€0.30"]);
    assert_eq!(found, [r#"a {"price":2.20,"fee":"€0.30","currency":"USD"}"#]);
    assert!(notes.contains("not in the currency of the row's first amount"), "{notes}");
}

#[test]
fn codes_and_ambiguous_amounts_stay_text() {
    for (heading, values, note) in [
        ("storeid", ["1001", "1002"], ""),
        ("sales_order", ["1001.0", "1002.0"], ""),
        ("Shipping Zip", ["10115", "80331"], ""),
        ("Postnummer", ["114 55", "411 01"], ""),
        ("郵便番号", ["1000001", "5300001"], ""),
        ("Billing Phone", ["555.0100", "555.0101"], ""),
        ("card", ["1.23457E+17", "4.5E+15"], ""),
        ("app_version", ["1.10", "1.2"], ""),
        ("os", ["17.10", "17.1"], "could be codes"),
        ("revenue_code", ["4000.10", "4000.20"], "could be codes"),
        ("Phone 1 - Value", ["5550100", "5550101"], ""),
        ("duration", ["5'30", "4'15"], ""),
        ("value", ["2026_01", "2026_001"], ""),
        ("value", ["007", "+4930123"], ""),
        ("contacto", ["612.345.678", "613.345.678"], "could be codes"),
        ("amount", ["20", "1,250"], "\"1,250\" on line 3"),
        ("amount", ["1.250", "20"], "\"1.250\" on line 2"),
        ("amount", ["1.50", "2,50"], "\"2,50\" on line 3"),
        ("amount", ["$1,250", "$6"], "\"$1,250\" on line 2"),
    ] {
        let quoted = values.map(|value| format!("\"{value}\""));
        let (found, notes) = upload(heading, &[&quoted[0], &quoted[1]]);
        assert_eq!(found, quoted.map(|text| format!("a {{\"{heading}\":{text}}}")));
        assert!(notes.contains(note) && notes.is_empty() == note.is_empty(), "{heading}: {notes}");
    }

    let mut late = vec!["1.50"; 3_000];
    late.push("free");
    let (found, notes) = upload("price", &late);
    assert_eq!(found[0], r#"a {"price":"1.50"}"#);
    assert!(notes.contains("\"free\" on line 3002"), "{notes}");
}

#[test]
fn sorting_by_time_never_puts_a_duplicate_id_before_its_first_occurrence() {
    let toml = format!("{BASE_MAPPING}id = 'order'\ntime = 'day'\ntime_zone = 'UTC'");
    // Each row is an order's letter and a day of the month.
    for (file, expected) in [
        ("c3 b2 b2 a1", [4, 2, 3, 1]),
        ("a1 b2 b2 c3", [1, 2, 3, 4]),
        ("a5 b4 a1 c6", [2, 1, 3, 4]),
    ] {
        let lines = file.split(' ').map(|row| format!("u,{},2026-03-0{}\n", &row[..1], &row[1..]));
        let mut reader =
            open("a.csv", format!("user,order,day\n{}", String::from_iter(lines)), &toml);
        let mut spool = Spool::new(true).by_customer();
        while let Some(row) = reader.next_row().unwrap() {
            spool.push(0, &row).unwrap();
        }
        let mut sorted = spool.rows().unwrap();
        let numbers = std::iter::from_fn(|| Some(sorted.next_row().unwrap()?.row.number));
        assert_eq!(Vec::from_iter(numbers), expected, "{file}");
    }
}

#[test]
fn several_rows_per_order_cause_a_warning_unless_the_rows_have_ids() {
    let notes = |name, text: &str, toml: &str| read_rows_and_notes(open(name, text, toml)).1;
    let shopify = "Name,user,Lineitem name\n#2,a,Hat\n#1,a,Hat\n#2,a,Cap\n";
    let found = notes("a.csv", shopify, BASE_MAPPING);
    assert!(
        found.contains("line 4 repeats")
            && found.contains("count again")
            && found.ends_with("use --id 'Name'"),
        "{found}"
    );
    assert_eq!(notes("a.csv", shopify, &format!("{BASE_MAPPING}id = 'Name'")), "");
    assert_eq!(notes("a.csv", "order_id,user\n1,a\n2,a\n,a\n,a\n", BASE_MAPPING), "");

    let json = r#"{"user":"a","order":{"order_id":1}}"#.to_owned() + "\n";
    assert!(notes("a.jsonl", &json.repeat(2), BASE_MAPPING).ends_with("--id 'order.order_id'"));
    let steps = "Invoice No,user,step\n1,a,paid\n1,a,paid\n1,a,sent\n";
    let found = notes("a.csv", steps, "customer = ['user=user']\ntype = 'step'");
    assert!(found.ends_with("remove the further rows"), "{found}");
}

#[test]
fn floating_point_ids_become_integers_only_in_columns_typed_as_numbers() {
    let first = |user: &str, columns: &str| {
        let text = format!("user,time,n\n{user},2026-03-01T00:00:00Z,7.0\n");
        let toml = format!("type_const = 'paid'\ntime = 'time'\n{columns}");
        let row = open("a.csv", text, &toml).next_row().unwrap().unwrap();
        row.signal.unwrap().wire
    };
    let plain = "customer = ['user=user']";
    let number = "customer = ['user=user:number']";
    assert_eq!(first("1001.0", number), first("1001", plain));
    // The ID that release 0.2.0 derives.
    assert_eq!(first("1001.0", plain).id, "row-b4b7116e61b231c9314da144");
    assert_eq!(first("a", &format!("{plain}\nid = 'n'")).id, "7.0");
    assert_eq!(first("a", &format!("{plain}\nid = 'n:number'")).id, "7");
    for (form, expected) in [("text", "7.0"), ("number", "7")] {
        let signal = first("a", &format!("customer = ['deal=n:{form}']\nid = 'n'"));
        assert_eq!([&signal.id, &signal.identifiers[0].value], [expected; 2]);
    }
    let both = settings("type_const = 'paid'\ncustomer = ['deal=n:text']\nid = 'n:number'");
    let error = both.open_bytes("a.csv", "n\n1\n".into()).err().unwrap().to_string();
    assert!(error.contains("both :text and :number"), "{error}");

    let read = |column: &str, values: &str| {
        let text = format!("user\n{}\n", values.replace(' ', "\n"));
        let toml = format!("customer = ['user={column}']\ntype_const = 'paid'");
        let (found, notes) = read_rows_and_notes(open("a.csv", text, &toml));
        (found.join(" "), notes)
    };
    for (column, values, note) in [
        ("user", "A7 1001.0 1002", "'user:number'"),
        ("user", "99999 1e+05", "do not match 100000"),
        ("user", "1.0 9007199254740992.0", "lost digits"),
        ("user", "1.2e+17", "lost digits"),
        ("user", "007.0 v1.0 1.1", ""),
        ("user:text", "1001.0 1.2e+17 8.9E+19", ""),
    ] {
        let (found, notes) = read(column, values);
        assert_eq!(found, values);
        assert!(notes.contains(note) && notes.is_empty() == note.is_empty(), "{values}: {notes}");
    }
    assert_eq!(read("user:number", "1.0 1.1 1e+05").0, "1 1.1 100000");
    for value in ["9007199254740992.0", "1.2e+17"] {
        assert!(read("user:number", value).0.contains("lost digits"));
    }
    let (found, notes) = read_rows_and_notes(open("a.jsonl", r#"{"user":"1001.0"}"#, BASE_MAPPING));
    assert!(found == ["1001.0"] && notes.contains("end in .0"), "{notes}");
}

#[test]
fn a_list_keeps_floating_point_ids_as_written_unless_the_column_is_a_number() {
    let file = AudienceFile::from_bytes(b"id,name\n1001.0,Ann\n".to_vec(), "").unwrap();
    let hints = ColumnHints::default();
    let mut columns = file.propose(&hints);
    for (expected, is_noted) in [("1001.0", true), ("1001", false)] {
        let mut keys = Vec::new();
        let take = |row: sojourn_proto::v1::AudienceRow| {
            keys.push(row.member.unwrap().identifiers[0].value.clone())
        };
        file.each_row(&columns, "", take).unwrap();
        assert_eq!(keys, [expected]);
        let notes = file.notes(&columns, &hints).concat();
        assert_eq!(notes.contains("kept as written"), is_noted, "{notes}");
        columns[0].set_format(ColumnFormat::Number);
    }
}

#[test]
fn errors_explain_a_directory_as_input_and_a_no_break_space_in_a_mapping() {
    let dir = tempfile::tempdir().unwrap();
    for name in ["_SUCCESS", "part-0.snappy.parquet"] {
        std::fs::write(dir.path().join(name), "").unwrap();
    }
    let error = settings(BASE_MAPPING).open(dir.path()).err().unwrap().to_string();
    assert!(error.contains("is a directory") && error.ends_with("*.parquet"), "{error}");
    let error = ReadSettings::parse_toml("source = 'a\u{a0}b'\nid =\u{a0}'id'").unwrap_err();
    assert!(error.starts_with("line 2, column 5: this is a no-break space"), "{error}");
}
