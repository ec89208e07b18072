//! Verifies the JSON Web Tokens (RFC 7519) that some senders attach to their requests.

use super::fetch::KeyFetcher;
use crate::hooks::deliver::Refusal;
use serde::Deserialize;
use serde_json::Value;
use sojourn_engine::access::jws::Jwt;

/// How far a token's `nbf` may be in the future, in seconds.
const NOT_BEFORE_SKEW_SECONDS: f64 = 60.0;

/// The keys that may have signed a token. They decide the algorithm, which the token's header must
/// match.
pub(super) enum VerificationKeys<'a> {
    /// The URL of a key set, for RS256 and ES256.
    Published(&'a str),
    /// Secrets, for HS256.
    Shared(&'a [&'a str]),
}

fn parse_key_set(body: &[u8]) -> Result<Vec<Value>, String> {
    #[derive(Deserialize)]
    struct JwksDocument {
        keys: Vec<Value>,
    }

    let document = serde_json::from_slice::<JwksDocument>(body)
        .map_err(|_| "the response is not a JSON Web Key Set".to_owned())?;
    Ok(document.keys)
}

/// Checks a token's signature, lifetime and claims. `now` is in microseconds.
pub(super) async fn verify(
    fetcher: KeyFetcher<'_>,
    token: &str,
    keys: VerificationKeys<'_>,
    claims: &[(String, String)],
    now: i64,
) -> Result<(), Refusal> {
    let invalid = |why: &str| Refusal::unauthorized(format!("the token is invalid: {why}"));
    let mut token = Jwt::parse(token.strip_prefix("Bearer ").unwrap_or(token)).map_err(invalid)?;

    let is_signed = match (keys, token.algorithm()) {
        (VerificationKeys::Shared(secrets), "HS256") => {
            (secrets.iter()).any(|secret| token.is_signed_with_secret(secret.as_bytes()))
        }
        (VerificationKeys::Published(url), "RS256" | "ES256") => {
            let id = token.header.get("kid").and_then(Value::as_str);
            let matches = |key: &Value| id.is_none_or(|id| key["kid"] == id);
            let sets = &fetcher.api.deliveries.key_sets.jwks;
            let keys = sets
                .keys(fetcher, url, parse_key_set, matches)
                .await
                .map_err(Refusal::unavailable)?;
            keys.iter().any(|key| token.is_signed_with_key(key))
        }
        _ => false,
    };
    if !is_signed {
        return Err(Refusal::unauthorized(
            "the token is not signed by a known key; expected HS256 with a secret, or RS256 or ES256 with `jwks`",
        ));
    }

    // A sender may write this number as text.
    if let Some(start) = token.claims.get_mut("nbf")
        && let Some(Ok(seconds)) = start.as_str().map(str::parse)
    {
        *start = Value::Number(seconds);
    }
    token.check_lifetime(now as f64 / 1e6, NOT_BEFORE_SKEW_SECONDS).map_err(|why| invalid(&why))?;

    for (name, expected) in claims {
        let found = token.claims.get(name).unwrap_or(&Value::Null);
        let values = found.as_array().map_or(std::slice::from_ref(found), Vec::as_slice);
        let is_expected = |value: &Value| match value {
            Value::String(text) => text == expected,
            Value::Null => false,
            other => serde_json::from_str::<Value>(expected).is_ok_and(|parsed| parsed == *other),
        };
        if !values.iter().any(is_expected) {
            return Err(Refusal::unauthorized(format!(
                "the token's claim `{name}` is {found}, expected {expected:?}"
            )));
        }
    }
    Ok(())
}
