//! Encodes the URI for an authenticator app as a QR code.

use qrcodegen::{QrCode, QrCodeEcc};

/// The longest text. Its code is 53 modules wide, and so fits a terminal.
pub(super) const MAX_BYTES: usize = 180;

/// The rows of a text's QR code, with `1` for a dark module. Empty if the text is longer than
/// [`MAX_BYTES`].
pub(super) fn encode(text: &str) -> Vec<String> {
    let code = QrCode::encode_binary(text.as_bytes(), QrCodeEcc::Medium).ok();
    let Some(code) = code.filter(|_| text.len() <= MAX_BYTES) else {
        return Vec::new();
    };
    let digit = |x, y| if code.get_module(x, y) { '1' } else { '0' };
    let row = |y| (0..code.size()).map(|x| digit(x, y)).collect();
    (0..code.size()).map(row).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use sha2::{Digest, Sha256};

    #[test]
    fn qr_codes_of_every_size_match_an_independent_encoder() {
        let text = "otpauth://".repeat(19);
        // The hashes are of the output of Python's `qrcode` package, with level M and the same
        // masks.
        for (length, size, hash) in [
            (100, 41, "4147ac3082359681"),
            (120, 45, "4a8f577af06ec40b"),
            (150, 49, "0ba20bda6c186094"),
            (180, 53, "cc872c5afb7b9adb"),
        ] {
            let rows = encode(&text[..length]);
            assert_eq!(rows.len(), size);
            assert_eq!(hex::encode(&Sha256::digest(rows.concat())[..8]), hash);
        }
        assert!(encode(&text[..=MAX_BYTES]).is_empty());
    }
}
