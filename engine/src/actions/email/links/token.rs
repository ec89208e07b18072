//! Protects the data in a link. A sealed token is encrypted. A signed one, as written before
//! feature level 9, is readable base64 followed by a dot and a signature.

use super::LinkKind;
use crate::hashing::keyed_hash;
use base64::Engine as _;
use base64::prelude::BASE64_URL_SAFE_NO_PAD as BASE64;
use ring::aead::{Aad, CHACHA20_POLY1305, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};

const SIGNATURE_BYTES: usize = 16;
const SALT_BYTES: usize = 16;
/// Sealed JSON is padded to a multiple of this, which hides the exact length of an address.
const PADDING_BYTES: usize = 16;

pub(super) fn sign(cluster_key: &[u8], kind: LinkKind, json: &str) -> String {
    let payload = BASE64.encode(json);
    let signature = keyed_hash(cluster_key, &["mail", kind.path_segment(), &payload]);
    format!("{payload}.{}", BASE64.encode(&signature[..SIGNATURE_BYTES]))
}

/// Encrypts JSON into a token. Returns `None` only if the input exceeds the cipher's limit of 256
/// GiB.
pub(super) fn seal(cluster_key: &[u8], kind: LinkKind, json: &str) -> Option<String> {
    let salt = &keyed_hash(cluster_key, &["mail salt", kind.path_segment(), json])[..SALT_BYTES];
    let mut data = json.as_bytes().to_vec();
    data.resize(data.len().next_multiple_of(PADDING_BYTES), b' ');
    let (key, nonce) = derive_cipher(cluster_key, kind, salt)?;
    key.seal_in_place_append_tag(nonce, Aad::empty(), &mut data).ok()?;
    Some(BASE64.encode([salt, &data].concat()))
}

/// The JSON in a token of either form; `None` if this cluster did not create it for this kind of
/// link.
pub(super) fn open(cluster_key: &[u8], kind: LinkKind, token: &str) -> Option<Vec<u8>> {
    let Some((payload, signature)) = token.split_once('.') else {
        let mut bytes = BASE64.decode(token).ok()?;
        let (salt, data) = bytes.split_at_mut_checked(SALT_BYTES)?;
        let (key, nonce) = derive_cipher(cluster_key, kind, salt)?;
        let json = key.open_in_place(nonce, Aad::empty(), data).ok()?;
        return Some(json.trim_ascii_end().to_vec());
    };
    let given = BASE64.decode(signature).ok()?;
    let expected = keyed_hash(cluster_key, &["mail", kind.path_segment(), payload]);
    // Compare in constant time.
    let differs = given.iter().zip(&expected).fold(0, |all, (a, b)| all | (a ^ b));
    if given.len() != SIGNATURE_BYTES || differs != 0 {
        return None;
    }
    BASE64.decode(payload).ok()
}

/// Derives the encryption key for one token from its salt. The salt is a MAC of the plaintext, so
/// each key encrypts only one plaintext and a fixed nonce is safe.
fn derive_cipher(cluster_key: &[u8], kind: LinkKind, salt: &[u8]) -> Option<(LessSafeKey, Nonce)> {
    let key = keyed_hash(cluster_key, &["mail key", kind.path_segment(), &hex::encode(salt)]);
    let key = UnboundKey::new(&CHACHA20_POLY1305, &key).ok()?;
    Some((LessSafeKey::new(key), Nonce::assume_unique_for_key([0; NONCE_LEN])))
}
