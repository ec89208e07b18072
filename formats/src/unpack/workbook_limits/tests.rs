use crate::{ReadTimeout, SuppressionFile, read_until};
use std::io::{Cursor, Write as _};
use std::time::Instant;
use zip::write::{SimpleFileOptions, ZipWriter};

/// A workbook whose parts have unusual paths. `{}` marks where a test adds to a part.
const PARTS: [(&str, &str); 7] = [
    ("xl/workbook.xml", ""),
    (
        "_rels/.rels",
        r#"<Relationships><Relationship Type="/relationships/officeDocument" Target="x/b&#111;ok"/></Relationships>"#,
    ),
    (
        "x/_rels/book.rels",
        r#"<Relationships><Relationship Id="a" Type="/worksheet" Target="cells.png"/>{}</Relationships>"#,
    ),
    ("x/book", r#"<workbook><sheet name="List" id="a"/>{}</workbook>"#),
    ("X/Styles.xml", "<styleSheet>{}</styleSheet>"),
    ("x/sharedStrings.xml", "<sst><si><t>ann@example.org</t></si>{}</sst>"),
    (
        "x/cells.png",
        r#"<worksheet><dimension ref="A1:XFD1048576"/><sheetData><row><c t="s"><v>0</v></c>{}</row></sheetData></worksheet>"#,
    ),
];

/// The number of addresses in the workbook, after adding `xml` to one part.
fn read(part: &str, xml: &str) -> Result<usize, String> {
    let mut archive = ZipWriter::new(Cursor::new(Vec::new()));
    let stored = SimpleFileOptions::default().compression_method(zip::CompressionMethod::Stored);
    for (name, text) in PARTS {
        let text = text.replace("{}", if name == part { xml } else { "" });
        archive.start_file(name, stored).expect("starts a part");
        archive.write_all(text.as_bytes()).expect("writes it");
    }
    let bytes = archive.finish().expect("an archive").into_inner();
    let mut file = SuppressionFile::from_bytes(bytes.into(), &Default::default())?;
    Ok(file.next_batch(10)?.map_or(0, |batch| batch.entries.len()))
}

fn styles(count: usize) -> String {
    format!("<cellXfs>{}</cellXfs>", r#"<a:xf numFmtId="200" fontId="0"/>"#.repeat(count))
}

#[test]
fn a_workbook_is_refused_before_it_becomes_large_in_memory() {
    let long = "0".repeat(100_000);
    let copies = styles(2_000);
    let cases = [
        ("X/Styles.xml", "<xf/>".repeat(250_001), "cell styles"),
        (
            "X/Styles.xml",
            format!(r#"<numFmts><numFmt numFmtId="200" formatCode="{long}"/></numFmts>{copies}"#),
            "of memory",
        ),
        (
            "X/Styles.xml",
            format!(r#"<fonts><font><name val="{long}"/></font></fonts>{copies}"#),
            "of memory",
        ),
        ("x/book", r#"<sheet id="a"/>"#.repeat(10_000), "10000 sheets"),
        ("x/book", format!(r#"<sheet name="{long}" id="a"/>"#), "too long"),
        ("x/_rels/book.rels", format!("<!--{}-->", long.repeat(42)), "4 MiB"),
        (
            "x/sharedStrings.xml",
            format!("<si>{}</si>", format!("<t>{long}</t>").repeat(42)),
            "4 MiB",
        ),
        ("x/sharedStrings.xml", "<si><t></a></b>".to_owned(), "</a>"),
        ("x/cells.png", "<a>".repeat(300), "nested too deeply"),
    ];

    for (part, xml, expected) in cases {
        let error = read(part, &xml).expect_err(expected);
        assert!(error.contains(expected), "{part}: {error}");
    }
}

#[test]
fn a_workbook_with_all_the_styles_that_excel_allows_is_read() {
    assert_eq!(read("X/Styles.xml", &styles(65_490)), Ok(1));
}

#[test]
fn reading_stops_at_the_deadline() {
    let late =
        read_until(Instant::now(), || assert_eq!(read("", ""), Err(ReadTimeout.to_string())));
    assert_eq!(late, Err(ReadTimeout));
    assert_eq!(read("", ""), Ok(1));
}
