//! Time-based one-time codes (RFC 6238), with the parameters that every authenticator app supports.

use rand::RngExt as _;
use ring::hmac;
use sha2::{Digest, Sha256};
use subtle::ConstantTimeEq as _;

const KEY_BYTES: usize = 20;
/// How long one code is current, in microseconds.
const TIME_STEP_MICROS: i64 = 30_000_000;
const DIGITS: usize = 6;
/// A recovery code has 80 bits, which is enough for a fast hash.
const RECOVERY_CHARS: usize = 16;
const BASE32: &[u8; 32] = b"ABCDEFGHIJKLMNOPQRSTUVWXYZ234567";

fn random_base32(length: usize) -> String {
    // A secret must not be reproducible.
    #[allow(clippy::disallowed_methods)]
    let mut rng = rand::rng();
    (0..length).map(|_| char::from(BASE32[rng.random_range(0..BASE32.len())])).collect()
}

/// Removes the spaces and hyphens that make a code readable, and ignores letter case.
fn normalise_code(typed: &str) -> String {
    typed
        .chars()
        .filter(|c| !c.is_whitespace() && *c != '-')
        .map(|c| c.to_ascii_uppercase())
        .collect()
}

/// Generates a key, in base32.
pub(super) fn generate_key() -> String {
    random_base32(KEY_BYTES * 8 / 5)
}

/// Reads a key that [`generate_key`] could have returned.
pub(super) fn decode_key(text: &str) -> Option<Vec<u8>> {
    let text = normalise_code(text);
    if text.len() != KEY_BYTES * 8 / 5 {
        return None;
    }
    let mut key = Vec::new();
    for group in text.as_bytes().chunks(8) {
        let mut bits = 0_u64;
        for letter in group {
            bits = (bits << 5) | BASE32.iter().position(|known| known == letter)? as u64;
        }
        key.extend_from_slice(&bits.to_be_bytes()[3..]);
    }
    Some(key)
}

fn compute_code(key: &[u8], step: i64) -> String {
    let key = hmac::Key::new(hmac::HMAC_SHA1_FOR_LEGACY_USE_ONLY, key);
    let signature = hmac::sign(&key, &step.to_be_bytes());
    let tag = signature.as_ref();
    let offset = usize::from(tag[tag.len() - 1] & 0x0f);
    let number = u32::from_be_bytes(std::array::from_fn(|at| tag[offset + at])) & 0x7fff_ffff;
    format!("{:0DIGITS$}", number % 10_u32.pow(DIGITS as u32))
}

/// Whether the text has the form of an app's code, rather than a recovery code's.
pub(super) fn is_authenticator_code(typed: &str) -> bool {
    normalise_code(typed).len() == DIGITS
}

/// The time step of a code. The steps just before and after `now` count too, to allow for slow
/// typing and clock drift.
pub(super) fn matching_time_step(key: &[u8], typed: &str, now: i64) -> Option<i64> {
    let typed = normalise_code(typed);
    let current = now / TIME_STEP_MICROS;
    (current - 1..=current + 1)
        .rfind(|step| compute_code(key, *step).as_bytes().ct_eq(typed.as_bytes()).into())
}

/// Generates a recovery code, such as `abcd-efgh-ijkl-mnop`.
pub(super) fn generate_recovery_code() -> String {
    (0..RECOVERY_CHARS / 4)
        .map(|_| random_base32(4).to_ascii_lowercase())
        .collect::<Vec<_>>()
        .join("-")
}

/// The form in which a recovery code is stored.
pub(super) fn recovery_hash(typed: &str) -> bytes::Bytes {
    Sha256::digest(normalise_code(typed).as_bytes()).to_vec().into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn codes_match_the_vectors_of_rfc_6238() {
        let key = decode_key("gezd gnbv gy3t qojq gezd gnbv gy3t qojq").unwrap();
        assert_eq!(key, b"12345678901234567890");
        for (seconds, code) in [
            (59_i64, "287082"),
            (1_111_111_109, "081804"),
            (1_234_567_890, "005 924"),
            (20_000_000_000, "353130"),
        ] {
            let at = |offset: i64| matching_time_step(&key, code, (seconds + offset) * 1_000_000);
            assert_eq!([at(-30), at(0), at(30)], [Some(seconds / 30); 3]);
            assert_eq!(at(60), None);
        }
        assert_eq!(decode_key("GEZDGNBV"), None);
        assert_eq!(decode_key(&generate_key()).unwrap().len(), KEY_BYTES);
    }
}
