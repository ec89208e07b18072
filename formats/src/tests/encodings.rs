//! Every reader refuses a file that is not in its encoding, and names the line.

use super::{CSV_MAPPING, gz, mapping};
use crate::encoding::{Utf8Reader, check_encoding};
use crate::{
    AudienceFile, FileError, ListOptions, LogUpload, ReadSettings, SuppressionFile,
    SuppressionOptions, TypeNames, read_identifiers, read_text,
};
use bytes::Bytes;
use sojourn_proto::v1::{EventLogMapping, EventLogPreview, ReadErasureListRequest};
use std::io::{BufReader, Cursor, Write};

/// The only line of [`western_list`] that is not UTF-8. It is beyond the first buffer.
const WESTERN_LINE: u64 = 10_002;

fn western_list() -> Bytes {
    let mut bytes = b"Email,Name,Date\r\n".to_vec();
    for number in 2..WESTERN_LINE {
        bytes.extend(format!("person{number}@example.org,Ann,2026-03-01\r\n").bytes());
    }
    bytes.extend(b"zoe@example.org,Zo\xeb,2026-03-01\r\n");
    bytes.into()
}

/// The line that an upload was refused for; `None` if it was read.
fn refused_line<T>(result: Result<T, FileError>) -> Option<u64> {
    match result {
        Ok(_) => None,
        Err(FileError::Encoding(error)) => Some(error.line),
        Err(FileError::Other(why)) => panic!("{why}"),
    }
}

#[test]
fn the_line_is_right_wherever_a_buffer_ends() {
    for (bytes, line) in [
        (&b"a\r\n\xc3\xa9\r\n\r\nb\xff"[..], 4),
        (b"a\rb\n\xff\nc", 3),
        (b"a\nb\xc3", 2),
        (b"\xef\xbb\xbfa\n\xff", 2),
        (b"\xff\xfea\0\n\0\0\xd8b\0", 2),
    ] {
        for capacity in 1..=bytes.len() {
            let text = Utf8Reader::new(BufReader::with_capacity(capacity, bytes), None).unwrap();
            let error = check_encoding(text).unwrap_err();
            assert_eq!(error.line, line, "{} in parts of {capacity}", bytes.escape_ascii());
        }
    }
}

#[test]
fn utf_16_without_a_byte_order_mark_must_be_named() {
    let bytes = b"i\0d\0\n\0".as_slice();
    assert_eq!(check_encoding(Utf8Reader::new(bytes, None).unwrap()).unwrap_err().line, 1);

    let named = Utf8Reader::new(bytes, Some(encoding_rs::UTF_16LE)).unwrap();
    assert_eq!(std::io::read_to_string(named).unwrap(), "id\n");
}

#[test]
fn a_byte_order_mark_overrides_the_chosen_encoding() {
    let text = Utf8Reader::new("\u{feff}Zoë".as_bytes(), Some(encoding_rs::WINDOWS_1252)).unwrap();
    assert_eq!(std::io::read_to_string(text).unwrap(), "Zoë");
}

#[test]
fn a_list_is_refused_whole_until_its_encoding_is_named() {
    for (encoding, expected) in [("", Some(WESTERN_LINE)), ("windows-1252", None)] {
        let options = ListOptions { encoding: encoding.to_owned(), ..ListOptions::default() };
        assert_eq!(refused_line(AudienceFile::from_upload(western_list(), options)), expected);

        let options = SuppressionOptions { encoding: encoding.to_owned(), ..Default::default() };
        assert_eq!(refused_line(SuppressionFile::from_bytes(western_list(), &options)), expected);

        let request = ReadErasureListRequest {
            file: western_list(),
            encoding: encoding.to_owned(),
            ..Default::default()
        };
        assert_eq!(refused_line(read_identifiers(&request)), expected);
    }
}

#[test]
fn an_event_logs_preview_asks_for_the_encoding() {
    let open = |encoding: &str| {
        let mapping = EventLogMapping {
            encoding: encoding.to_owned(),
            time_zone: "UTC".to_owned(),
            ..EventLogMapping::default()
        };
        let mut preview = EventLogPreview::default();
        let upload = LogUpload::new("visits.csv", western_list());
        let problem = upload.open(mapping, true, TypeNames::default(), &mut preview).err();
        (preview.needs_encoding, problem)
    };

    let (needs_encoding, problem) = open("");
    let problem = problem.unwrap();
    assert!(needs_encoding);
    assert!(problem.starts_with("line 10002 is not valid UTF-8") && !problem.contains("--"));
    assert_eq!(open("windows-1252"), (false, None));
}

#[test]
fn a_log_in_an_archive_is_not_passed_over_because_of_its_encoding() {
    let mut archive = zip::ZipWriter::new(Cursor::new(Vec::new()));
    let other = Bytes::from("Email,Date\nann@example.org,2026-03-01\n");
    for (name, bytes) in [("a-orders.csv", western_list()), ("b-other.csv", other)] {
        archive.start_file(name, zip::write::SimpleFileOptions::default()).unwrap();
        archive.write_all(&bytes).unwrap();
    }
    let upload = LogUpload::new("export.zip", archive.finish().unwrap().into_inner().into());

    let mut preview = EventLogPreview::default();
    let opened = upload.open(EventLogMapping::default(), true, TypeNames::default(), &mut preview);
    assert!(opened.is_err() && preview.needs_encoding);
    assert_eq!(preview.mapping.unwrap().sheet, "a-orders.csv");
}

#[test]
fn local_files_are_checked_to_their_ends() {
    let folder = tempfile::tempdir().unwrap();
    let files = [folder.path().join("first.csv"), folder.path().join("second.csv.gz")];
    std::fs::write(&files[0], "Email\nann@example.org\n").unwrap();
    std::fs::write(&files[1], gz(&western_list())).unwrap();

    let mut settings = ReadSettings::from(mapping(CSV_MAPPING));
    let error = settings.check_encoding(&files).unwrap_err().to_string();
    assert!(error.contains("second.csv.gz: line 10002 is not valid UTF-8"), "{error}");
    settings.encoding = Some(encoding_rs::WINDOWS_1252);
    assert_eq!(settings.check_encoding(&files), Ok(()));

    let error = read_text(&files[1]).unwrap_err().to_string();
    assert_eq!(error, "line 10002 is not valid UTF-8; save the file as UTF-8");
}
