//! Chooses a file's media type, and checks that the file is what its name says.

use super::download::Download;
use lettre::message::header::ContentType;

const UNKNOWN_TYPE: &str = "application/octet-stream";
const HTML_TYPE: &str = "text/html";
/// PDF readers look for the header within this many bytes.
const PDF_HEADER_WINDOW_BYTES: usize = 1_024;

fn type_for_name(name: &str) -> Option<&'static str> {
    mime_guess::from_path(name).first_raw()
}

/// A media type without its parameters, in lower case.
fn essence(content_type: &str) -> String {
    content_type.split(';').next().unwrap_or_default().trim().to_ascii_lowercase()
}

/// The type's name and header. The extension decides, because storage services often serve every
/// file as [`UNKNOWN_TYPE`]. If the server agrees, its character set is kept.
pub(super) fn choose(name: &str, served: &str) -> (String, ContentType) {
    let guessed = type_for_name(name);
    let agrees = guessed.is_none_or(|guessed| essence(served) == guessed);
    // MIME does not allow base64 for these types.
    let is_composite = |text: &str| {
        ["message/", "multipart/"].iter().any(|prefix| essence(text).starts_with(prefix))
    };

    [agrees.then_some(served), guessed, Some(UNKNOWN_TYPE)]
        .into_iter()
        .flatten()
        .filter(|text| !is_composite(text))
        .find_map(|text| Some((essence(text), ContentType::parse(text).ok()?)))
        .unwrap_or((UNKNOWN_TYPE.to_owned(), ContentType::TEXT_PLAIN))
}

/// An expired or private link often returns a login page with the status 200.
pub(super) fn check_content(name: &str, download: &Download) -> Result<(), String> {
    let expected = type_for_name(name).unwrap_or_default();
    let start = &download.bytes[..download.bytes.len().min(PDF_HEADER_WINDOW_BYTES)];
    let opening = String::from_utf8_lossy(start).trim_start().to_ascii_lowercase();
    let is_web_page = essence(&download.content_type) == HTML_TYPE && opening.starts_with('<');

    if download.bytes.is_empty() {
        Err("the response is empty".to_owned())
    } else if is_web_page && expected != HTML_TYPE {
        Err("the response is a web page; use a link that downloads the file without a login"
            .to_owned())
    } else if expected == "application/pdf" && !opening.contains("%pdf-") {
        Err("the response is not a PDF".to_owned())
    } else {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_extension_decides_the_type_unless_it_is_unknown() {
        for (name, served, expected) in [
            ("Invoice.PDF", "binary/octet-stream", "application/pdf"),
            ("orders.csv", "text/csv; charset=windows-1252", "text/csv"),
            ("ticket", "image/png", "image/png"),
            ("ticket", "", UNKNOWN_TYPE),
            ("forwarded.eml", "message/rfc822", UNKNOWN_TYPE),
        ] {
            assert_eq!(choose(name, served).0, expected, "{name}");
        }
    }

    #[test]
    fn a_login_page_or_an_error_is_not_taken_for_the_file() {
        for (name, content_type, body, is_accepted) in [
            ("a.pdf", "text/html", "%PDF-1.7", true),
            ("a.html", "text/html", "<p>Terms</p>", true),
            ("a.pdf", "application/json", r#"{"error":"expired"}"#, false),
            ("a.xlsx", "text/html; charset=utf-8", "\n<!DOCTYPE html>", false),
            ("a.csv", "text/csv", "", false),
        ] {
            let download = Download {
                content_type: content_type.into(),
                bytes: body.into(),
                ..Download::default()
            };
            assert_eq!(check_content(name, &download).is_ok(), is_accepted, "{name}: {body}");
        }
    }
}
