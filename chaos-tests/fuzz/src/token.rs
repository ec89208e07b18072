//! The target for the JSON Web Tokens of logins and hooks.

use base64::prelude::{BASE64_URL_SAFE_NO_PAD as BASE64, Engine as _};
use ring::hmac;
use serde_json::Value;
use sojourn_engine::access::jws::Jwt;

const SECRET: &[u8] = b"no seed is signed with this";
const NOW: f64 = 1_000.0;
const CLOCK_SKEW_SECONDS: f64 = 60.0;

/// Two lines, read both as a token and its JSON Web Key, and as a header and claims to sign.
pub fn token(data: &[u8]) {
    let Some(text) = crate::text(data) else {
        return;
    };
    let (first, second) = text.split_once('\n').unwrap_or((text, ""));
    verify_with_key(first, &serde_json::from_str(second).unwrap_or_default());
    sign_and_verify(first, second);
}

fn verify_with_key(token: &str, key: &Value) {
    let Ok(token) = Jwt::parse(token) else { return };
    assert!(!token.is_signed_with_secret(SECRET) && !token.is_signed_with_secret(b""));
    if token.is_signed_with_key(key) {
        let family = (&token.algorithm()[..2], key["kty"].as_str());
        assert!(matches!(
            family,
            ("RS" | "PS", Some("RSA")) | ("ES", Some("EC")) | ("Ed", Some("OKP"))
        ));
    }
}

/// Random mutations cannot produce a valid signature, so this signs the input in order to reach the
/// checks that follow.
fn sign_and_verify(header: &str, claims: &str) {
    let join = |claims: &str| [header, claims].map(|part| BASE64.encode(part)).join(".");
    let key = hmac::Key::new(hmac::HMAC_SHA256, SECRET);
    let signature = BASE64.encode(hmac::sign(&key, join(claims).as_bytes()));
    let genuine = format!("{}.{signature}", join(claims));
    let Ok(token) = Jwt::parse(&genuine) else {
        return;
    };
    assert!(!token.header.contains_key("crit"));
    assert_eq!(token.is_signed_with_secret(SECRET), token.algorithm() == "HS256");
    if token.check_lifetime(NOW, CLOCK_SKEW_SECONDS).is_ok() {
        let time = |name: &str| token.claims.get(name).and_then(Value::as_f64);
        assert!(time("exp").is_some_and(|expires| expires >= NOW - CLOCK_SKEW_SECONDS));
        assert!(time("nbf").is_none_or(|starts| starts <= NOW + CLOCK_SKEW_SECONDS));
    }
    let altered = format!("{}.{signature}", join(&format!("{claims} ")));
    assert!(Jwt::parse(&altered).is_ok_and(|token| !token.is_signed_with_secret(SECRET)));
}
