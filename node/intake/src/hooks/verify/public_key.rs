//! Reads public keys in the forms in which senders publish them.

use super::decode_base64;
use sojourn_engine::access::pasted_keys;
use x509_cert::certificate::{CertificateInner, Raw};
use x509_cert::der::Decode as _;
use x509_cert::der::asn1::UintRef;
use x509_cert::der::oid::db::{rfc5912, rfc8410};
use x509_cert::der::referenced::OwnedToRef as _;
use x509_cert::spki::SubjectPublicKeyInfoRef;

/// Bytes of a bare Ed25519 key.
const ED25519_KEY_BYTES: usize = 32;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum KeyKind {
    Rsa,
    P256,
    Ed25519,
}

impl KeyKind {
    pub fn describe(self) -> &'static str {
        match self {
            KeyKind::Rsa => "an RSA public key or certificate in PEM or base64",
            KeyKind::P256 => "a P-256 public key or certificate in PEM or base64",
            KeyKind::Ed25519 => "an Ed25519 public key in PEM, base64 or hexadecimal",
        }
    }
}

/// The keys of one kind in a text, in the form that `ring` takes. During a rotation, it may have
/// both PEM blocks and bare keys.
pub(super) fn parse(text: &str, kind: KeyKind) -> Vec<Vec<u8>> {
    let (blocks, rest) = pasted_keys::split_pem_blocks(text);
    blocks
        .iter()
        .filter_map(|block| from_der(block.contents(), kind))
        .chain(rest.into_iter().flat_map(|text| parse_bare_keys(text, kind)))
        .collect()
}

/// Reads one key per line, or one key in wrapped base64.
fn parse_bare_keys(text: &str, kind: KeyKind) -> Vec<Vec<u8>> {
    let key = |encoded: &str| {
        let encoded: String = encoded.split_whitespace().collect();
        let bytes = hex::decode(&encoded).ok().or_else(|| decode_base64(&encoded))?;
        from_der(&bytes, kind)
    };
    let each: Vec<_> = text.lines().filter_map(key).collect();
    if each.is_empty() { Vec::from_iter(key(text)) } else { each }
}

/// The key in a SubjectPublicKeyInfo, an X.509 certificate, a PKCS #1 key or a bare Ed25519 key.
pub(super) fn from_der(der: &[u8], kind: KeyKind) -> Option<Vec<u8>> {
    let is_bare = match kind {
        // PKCS #1 has a modulus and an exponent.
        KeyKind::Rsa => Vec::<UintRef<'_>>::from_der(der).is_ok_and(|numbers| numbers.len() == 2),
        KeyKind::P256 => false,
        KeyKind::Ed25519 => der.len() == ED25519_KEY_BYTES,
    };
    if is_bare {
        return Some(der.to_vec());
    }
    let certificate = CertificateInner::<Raw>::from_der(der);
    let info = match certificate.as_ref().map(CertificateInner::tbs_certificate) {
        Ok(fields) => fields.subject_public_key_info().owned_to_ref(),
        Err(_) => SubjectPublicKeyInfoRef::from_der(der).ok()?,
    };
    let expected = match kind {
        KeyKind::Rsa => (rfc5912::RSA_ENCRYPTION, None),
        KeyKind::P256 => (rfc5912::ID_EC_PUBLIC_KEY, Some(rfc5912::SECP_256_R_1)),
        KeyKind::Ed25519 => (rfc8410::ID_ED_25519, None),
    };
    let key = info.subject_public_key.as_bytes()?;
    (info.algorithm.oids().ok()? == expected).then(|| key.to_vec())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn public_keys_are_parsed_despite_damaged_pem_blocks() {
        // From RFC 8410, section 10.1.
        let body = "MCowBQYDK2VwAyEAGb9ECWmEzf6FQbrBZ9w7lshQhqowtrbLDFw4rXAxZuE=";
        let bare = "19bf44096984cdfe8541bac167dc3b96c85086aa30b6b6cb0c5c38ad703166e1";
        let block = format!("-----BEGIN PUBLIC KEY-----\n{body}\n-----END PUBLIC KEY-----");
        for (text, count) in [
            (block.replace('\n', "\r\n\r\n"), 1),
            (block.replace('\n', "\\n"), 1),
            (block.replace('=', ""), 1),
            (block[1..].replace('\n', " "), 1),
            (block.trim_end_matches('-').to_owned(), 1),
            (format!("{bare}\n{block}\n{block}\n{body}\n{bare}"), 5),
        ] {
            let keys = parse(&text, KeyKind::Ed25519).into_iter().map(hex::encode);
            assert_eq!(Vec::from_iter(keys), vec![bare; count], "{text}");
            assert!(parse(&text, KeyKind::Rsa).is_empty());
        }
    }
}
