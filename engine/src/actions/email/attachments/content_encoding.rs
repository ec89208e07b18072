//! Undoes a response's compression. Storage services return a file as it was uploaded, even to a
//! client that asked for no compression.

use super::download::{Download, FetchError, too_large};
use flate2::read::MultiGzDecoder;
use std::io::Read;

/// Replaces the bytes with those of the file itself, of which there may be `max_bytes`.
pub(super) fn decode(
    name: &str,
    download: &mut Download,
    max_bytes: usize,
) -> Result<(), FetchError> {
    match download.content_encoding.trim().to_ascii_lowercase().as_str() {
        // Some services put a character set in this header.
        "" | "identity" | "utf-8" => {}
        "gzip" | "x-gzip" if is_gzip_archive(name) => {}
        "gzip" | "x-gzip" => download.bytes = decompress(&download.bytes, max_bytes)?,
        _ => {
            let why = "the response has a `Content-Encoding` other than gzip";
            return Err(FetchError::needs_fixing(why.to_owned()));
        }
    }
    Ok(())
}

/// Some servers describe such a file's own format as its encoding.
fn is_gzip_archive(name: &str) -> bool {
    let extension = name.rsplit('.').next().unwrap_or_default();
    ["gz", "tgz"].iter().any(|known| extension.eq_ignore_ascii_case(known))
}

fn decompress(compressed: &[u8], max_bytes: usize) -> Result<Vec<u8>, FetchError> {
    let mut bytes = Vec::new();
    let mut decoder = MultiGzDecoder::new(compressed).take(max_bytes as u64 + 1);
    decoder.read_to_end(&mut bytes).map_err(|error| {
        FetchError::needs_fixing(format!("the response is not valid gzip: {error}"))
    })?;
    if bytes.len() > max_bytes { Err(too_large()) } else { Ok(bytes) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use flate2::Compression;
    use flate2::read::GzEncoder;

    #[test]
    fn a_compressed_file_is_decoded_within_the_size_limit() {
        let file = b"a,b\n".repeat(250);
        let mut compressed = Vec::new();
        let mut encoder = GzEncoder::new(file.as_slice(), Compression::fast());
        encoder.read_to_end(&mut compressed).expect("gzip");
        let truncated = compressed[..compressed.len() - 4].to_vec();

        for (name, encoding, sent, max_bytes, expected) in [
            ("a.csv", "", &file, 1_000, Some(&file)),
            ("a.csv", "GZip", &compressed, 1_000, Some(&file)),
            ("a.csv.gz", "gzip", &compressed, 1_000, Some(&compressed)),
            ("a.csv", "gzip", &compressed, 999, None),
            ("a.csv", "gzip", &truncated, 1_000, None),
            ("a.csv", "br", &compressed, 1_000, None),
        ] {
            let mut download = Download {
                content_encoding: encoding.to_owned(),
                bytes: sent.clone(),
                ..Download::default()
            };
            let is_decoded = decode(name, &mut download, max_bytes).is_ok();
            assert_eq!(is_decoded.then_some(&download.bytes), expected, "{name} in {encoding}");
        }
    }
}
