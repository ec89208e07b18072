//! Signs and verifies webhooks (Standard Webhooks 1.0), and derives their keys from a secret.

use base64::alphabet::STANDARD as ALPHABET;
use base64::engine::general_purpose::{GeneralPurpose, GeneralPurposeConfig, STANDARD};
use base64::engine::{DecodePaddingMode, Engine as _};
use hmac::{Hmac, KeyInit, Mac};

/// A base64 decoder for which padding is optional, as it is in the libraries that receivers use.
const LENIENT_BASE64: GeneralPurpose = GeneralPurpose::new(
    &ALPHABET,
    GeneralPurposeConfig::new()
        .with_decode_padding_mode(DecodePaddingMode::Indifferent)
        .with_decode_allow_trailing_bits(true),
);

/// The maximum number of secrets: the old one, the new one and some to spare. Each adds a signature
/// to the header.
const MAX_SECRETS: usize = 4;

/// Derives the signing keys from a secret.
///
/// The standard form is `whsec_` followed by base64. Without the prefix, some receivers decode the
/// text and others use it literally, so it yields both keys. For rotation, a text can hold several
/// secrets, which all sign: one per line or, if any starts with `whsec_`, one per word. A
/// multi-line text may also be a single secret, so it signs as a whole too.
///
/// # Errors
/// A secret is empty or invalid. The message never quotes it.
pub fn derive_signing_keys(secret: &str) -> Result<Vec<Vec<u8>>, String> {
    let secret = secret.trim();
    let standard = secret.split_whitespace().any(|s| s.starts_with("whsec_"));
    let several: Vec<&str> = if standard {
        secret.split_whitespace().collect()
    } else {
        secret.lines().map(str::trim).filter(|line| !line.is_empty()).collect()
    };

    let mut keys = Vec::new();
    match several.len() {
        0 | 1 => return keys_of_single_secret(secret),
        2..=MAX_SECRETS => {
            for one in several {
                keys.extend(keys_of_single_secret(one)?);
            }
        }
        n if standard => {
            return Err(format!(
                "there are {n} secrets: expected at most {MAX_SECRETS}, separated by spaces or lines"
            ));
        }
        _ => {}
    }

    if !standard {
        keys.push(secret.as_bytes().to_vec());
    }
    Ok(keys)
}

fn keys_of_single_secret(secret: &str) -> Result<Vec<Vec<u8>>, String> {
    if secret.is_empty() {
        return Err(
            "the secret is empty: expected whsec_ and at least 24 random bytes in base64".into()
        );
    }
    if secret.starts_with("whsk_") || secret.starts_with("whpk_") {
        return Err(
            "the secret is an ed25519 key (whsk_, whpk_), but webhooks are signed with HMAC-SHA256: expected whsec_ and base64"
                .into(),
        );
    }
    if let Some(encoded) = secret.strip_prefix("whsec_") {
        return match LENIENT_BASE64.decode(encoded) {
            Ok(key) if key.is_empty() => Err("the secret has nothing after whsec_".into()),
            Ok(key) => Ok(vec![key]),
            Err(_) => Err(
                "the text after whsec_ in the secret is not valid base64 (letters, digits, + and /)"
                    .into(),
            ),
        };
    }
    let decoded = LENIENT_BASE64.decode(secret).ok().filter(|key| !key.is_empty());
    Ok(decoded.into_iter().chain([secret.as_bytes().to_vec()]).collect())
}

/// The value of the header `webhook-signature`: HMAC-SHA256 over `id.timestamp.body`, with each
/// key.
///
/// # Errors
/// As [`derive_signing_keys`].
pub fn sign(secret: &str, id: &str, timestamp: i64, body: &[u8]) -> Result<String, String> {
    let mut signatures = Vec::new();
    for key in derive_signing_keys(secret)? {
        let mut mac = Hmac::<sha2::Sha256>::new_from_slice(&key).map_err(|e| e.to_string())?;
        mac.update(format!("{id}.{timestamp}.").as_bytes());
        mac.update(body);
        signatures.push(format!("v1,{}", STANDARD.encode(mac.finalize().into_bytes())));
    }
    Ok(signatures.join(" "))
}

/// Whether a body has a valid Standard Webhooks signature under any of a secret's keys.
///
/// # Errors
/// As [`derive_signing_keys`].
pub fn has_valid_signature(
    secret: &str,
    id: &str,
    timestamp: i64,
    body: &[u8],
    header: &str,
) -> Result<bool, String> {
    let given: Vec<Vec<u8>> = header
        .split(' ')
        .filter_map(|one| one.strip_prefix("v1,"))
        .filter_map(|one| LENIENT_BASE64.decode(one).ok())
        .collect();
    let before = format!("{id}.{timestamp}.");
    Ok(any_signature_matches(&accepted_keys(secret)?, &[before.as_bytes(), body], &given))
}

/// The keys for verifying incoming webhooks. Unlike [`derive_signing_keys`], this leaves out labels
/// and comments in a file of secrets, which an attacker could guess.
fn accepted_keys(secret: &str) -> Result<Vec<Vec<u8>>, String> {
    let lines = secret_lines(secret);
    let is_standard = |text: &str| text.split_whitespace().any(|word| word.starts_with("whsec_"));
    if lines.iter().any(|line| is_standard(line)) {
        let words = lines.iter().flat_map(|line| {
            let is_label =
                move |word: &str| word.len() < 16 && is_standard(line) && !is_standard(word);
            line.split_whitespace().filter(move |word| !is_label(word))
        });
        return derive_signing_keys(&words.collect::<Vec<_>>().join(" "));
    }
    let all = derive_signing_keys(secret)?;
    // A single secret yields at most two keys, both derived from the whole text, so nothing needs
    // filtering out.
    if all.len() <= 2 {
        return Ok(all);
    }
    let mut accepted = derive_signing_keys(&lines.join("\n"))?;
    accepted.push(secret.trim().as_bytes().to_vec());
    Ok(accepted)
}

/// The lines of a secret that may be used as keys. A multi-line secret loses its comments, PEM
/// boundaries and very short lines such as JSON braces.
pub fn secret_lines(secret: &str) -> Vec<&str> {
    let mut lines: Vec<&str> =
        secret.lines().map(str::trim).filter(|line| !line.is_empty()).collect();
    if lines.len() > 1 {
        let starts = ["# ", "// ", "-----"];
        lines.retain(|line| line.len() > 2 && !starts.iter().any(|start| line.starts_with(start)));
    }
    lines
}

/// Whether a header holds the body's HMAC-SHA256 in hexadecimal or base64, optionally after
/// `sha256=`. The secret is used as text.
pub fn has_valid_hmac(secret: &str, body: &[u8], header: &str) -> bool {
    let header = header.trim();
    let given = header.strip_prefix("sha256=").unwrap_or(header);
    let given: Vec<Vec<u8>> =
        hex::decode(given).into_iter().chain(LENIENT_BASE64.decode(given)).collect();
    let secret = secret.trim_end_matches(['\r', '\n']);
    !secret.is_empty() && any_signature_matches(&[secret.as_bytes().to_vec()], &[body], &given)
}

/// Whether any `given` signature is the HMAC of `parts` under any of `keys`. The comparisons take
/// constant time.
fn any_signature_matches(keys: &[Vec<u8>], parts: &[&[u8]], given: &[Vec<u8>]) -> bool {
    let mut found = false;
    for key in keys {
        let Ok(mut mac) = Hmac::<sha2::Sha256>::new_from_slice(key) else {
            continue;
        };
        parts.iter().for_each(|part| mac.update(part));
        for one in given {
            found |= mac.clone().verify_slice(one).is_ok();
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use super::{derive_signing_keys, has_valid_hmac, has_valid_signature, sign};

    #[test]
    fn only_valid_signatures_are_accepted() {
        let secret = format!("whsec_{BASE64_SECRET}");
        let signed = sign(&secret, "a", 5, b"{}").expect("a signature");
        let is = |id: &str, at: i64, body: &[u8], header: &str| {
            has_valid_signature(&secret, id, at, body, header)
        };
        assert_eq!(is("a", 5, b"{}", &format!("v1a,x {signed}")), Ok(true));
        for (id, at, body, header) in [
            ("b", 5, "{}", signed.as_str()),
            ("a", 6, "{}", &signed),
            ("a", 5, "{ }", &signed),
            ("a", 5, "{}", ""),
            ("a", 5, "{}", "v1,"),
        ] {
            assert_eq!(is(id, at, body.as_bytes(), header), Ok(false), "{id} {at} {body} {header}");
        }
        // RFC 4231, test case 2
        let body = b"what do ya want for nothing?";
        let hex = "5bdcc146bf60754e6a042426089575c75a003f089d2739839dec58b964ec3843";
        let base64 = "W9zBRr9gdU5qBCQmCJV1x1oAPwidJzmDnexYuWTsOEM=";
        for header in [hex, base64, &format!("sha256={hex}"), &hex.to_uppercase()] {
            assert!(has_valid_hmac("Jefe\n", body, header), "{header}");
        }
        assert!(
            !has_valid_hmac("Jefe", b"what", hex)
                && !has_valid_hmac("jefe", body, hex)
                && !has_valid_hmac("", body, "")
        );
    }

    #[test]
    fn a_label_in_a_secrets_file_is_not_accepted_as_a_key() {
        let standard = format!("whsec_{BASE64_SECRET}");
        for (file, label, real) in [
            (format!("# the key that we use now\n{standard}\nshort"), "now", "short"),
            (format!("# {standard}\nwhsec_bmV3"), &standard, "whsec_bmV3"),
            ("# new: S3cret (today)\nS3cret".to_owned(), "# new: S3cret (today)", "S3cret"),
            (format!("# current\n{standard}"), "#", &*standard),
            (format!("current: {standard}"), "current:", &standard),
            (format!("# the old one\n{BASE64_SECRET}\nnew"), "# the old one", "new"),
            (
                format!("-----BEGIN KEY-----\n{BASE64_SECRET}\n-----END KEY-----"),
                "-----END KEY-----",
                BASE64_SECRET,
            ),
        ] {
            let accepts =
                |key| has_valid_signature(&file, "a", 5, b"{}", &sign(key, "a", 5, b"{}")?);
            assert_eq!((accepts(label), accepts(real)), (Ok(false), Ok(true)), "{file}");
        }
    }

    const BASE64_SECRET: &str = "MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw";
    /// The signature from the example in the Standard Webhooks specification.
    const SPEC_SIGNATURE: &str = "v1,g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE=";

    fn signatures_for(secret: &str) -> Vec<String> {
        let body = br#"{"test": 2432232314}"#;
        let header =
            sign(secret, "msg_p5jXN8AQM9LWM0D4loKWxJek", 1_614_265_330, body).expect("a signature");
        header.split(' ').map(str::to_owned).collect()
    }

    #[test]
    fn the_signature_matches_the_specification() {
        assert_eq!(signatures_for(&format!("whsec_{BASE64_SECRET}\n")), [SPEC_SIGNATURE]);
    }

    #[test]
    fn an_unprefixed_secret_signs_both_as_base64_and_as_text() {
        let both = signatures_for(BASE64_SECRET);
        assert_eq!((both.len(), both[0].as_str()), (2, SPEC_SIGNATURE));
        assert_eq!(
            derive_signing_keys("c2VjcmV0"),
            Ok(vec![b"secret".to_vec(), b"c2VjcmV0".to_vec()])
        );
        // Padding is optional.
        assert_eq!(derive_signing_keys("whsec_c2VjcmV0cw"), Ok(vec![b"secrets".to_vec()]));
        // A secret that is not base64 is used only as text, including its inner spaces.
        assert_eq!(derive_signing_keys(" my secret! "), Ok(vec![b"my secret!".to_vec()]));
    }

    #[test]
    fn both_secrets_sign_during_a_rotation() {
        let both = signatures_for(&format!("whsec_c2VjcmV0\nwhsec_{BASE64_SECRET}\n"));
        assert_eq!((both.len(), both[1].as_str()), (2, SPEC_SIGNATURE));
        assert_eq!(signatures_for(&format!("old! whsec_{BASE64_SECRET}")).len(), 2);
        // Without a prefix, each line is one secret.
        let lines = signatures_for(&format!("old secret!\r\n{BASE64_SECRET}\n"));
        assert!(lines.contains(&SPEC_SIGNATURE.to_owned()), "{lines:?}");
        let old = signatures_for("old secret!").remove(0);
        assert_eq!(lines[0], old);
    }

    #[test]
    fn a_multiline_secret_is_also_used_whole_as_a_signing_key() {
        for text in ["one\ntwo", "a\nb\nc\nd\ne\nf"] {
            let keys = derive_signing_keys(text).expect("keys");
            assert!(keys.contains(&text.as_bytes().to_vec()), "{text:?}");
        }
    }

    #[test]
    fn an_invalid_secret_is_refused_without_being_quoted() {
        for (secret, word) in [
            ("", "empty"),
            (" \n", "empty"),
            ("whsec_", "nothing after"),
            ("whsec_***", "not valid base64"),
            ("whsk_c2VjcmV0", "ed25519"),
            ("whsec_YQ whsec_YQ whsec_YQ whsec_YQ whsec_YQ", "5 secrets"),
        ] {
            let error = derive_signing_keys(secret).unwrap_err();
            assert!(error.contains(word), "{secret:?}: {error}");
            assert!(!error.contains("***") && !error.contains("c2Vj"), "{error}");
        }
    }
}
