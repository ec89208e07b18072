//! The format of tokens: a prefix, 12 characters of ID, 32 of secret and 6 of checksum. The prefix
//! and checksum let secret scanners recognise a token, and let a server tell a mistyped token from
//! a revoked one.

const DIGITS: &[u8; 62] = b"0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";
/// The prefix of a service account's token.
pub const SERVICE_PREFIX: &str = "sjs_";
/// The length of everything before the checksum.
const BODY_BYTES: usize = 48;
const CHECKSUM_BYTES: usize = 6;

/// Builds a token. `random_below` must return a cryptographically secure random number below its
/// argument.
pub fn build(prefix: &str, mut random_below: impl FnMut(usize) -> usize) -> String {
    let mut token = prefix.to_owned();
    while token.len() < BODY_BYTES {
        token.push(DIGITS[random_below(DIGITS.len())].into());
    }
    let checksum = checksum(token.as_bytes());
    token.extend(checksum.map(char::from));
    token
}

/// Whether a token has the right length and checksum.
pub fn is_intact(token: &str) -> bool {
    let parts = token.as_bytes().split_at_checked(BODY_BYTES);
    parts.is_some_and(|(body, sum)| checksum(body) == sum)
}

/// The CRC-32 in base 62, most significant digit first.
fn checksum(body: &[u8]) -> [u8; CHECKSUM_BYTES] {
    let mut rest = crc32fast::hash(body) as usize;
    let mut digits = [0; CHECKSUM_BYTES];
    for digit in digits.iter_mut().rev() {
        *digit = DIGITS[rest % DIGITS.len()];
        rest /= DIGITS.len();
    }
    digits
}
