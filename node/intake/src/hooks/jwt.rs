//! Verifies the JSON Web Tokens (RFC 7519) that some senders attach to their requests.

use super::HooksService;
use super::deliver::Refusal;
use super::verify::base64;
use parking_lot::Mutex;
use ring::{hmac, signature};
use serde::Deserialize;
use serde_json::Value;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// How long a key set is used before it is fetched again.
const MAX_AGE: Duration = Duration::from_secs(3_600);
/// The least time between two fetches of a key set, whatever key IDs requests name.
const REFETCH_PAUSE: Duration = Duration::from_secs(30);
/// The time limit of a fetch. Senders wait for about five seconds.
const FETCH_TIMEOUT: Duration = Duration::from_secs(3);
/// Bytes of a key set.
const KEY_SET_BYTES: usize = 64 << 10;
/// Key sets that a node caches.
const KEY_SETS: usize = 256;
/// How far the sender's clock may be off, in seconds.
const LEEWAY: f64 = 60.0;

/// The keys that may have signed a token. They decide the algorithm, which the token's header must match.
pub(super) enum Keys<'a> {
    /// The URL of a key set, for RS256 and ES256.
    Published(&'a str),
    /// Secrets, for HS256.
    Shared(&'a [&'a str]),
}

#[derive(Deserialize)]
struct Header {
    alg: String,
    kid: Option<String>,
}

#[derive(Clone, Default, Deserialize)]
#[serde(default)]
struct Jwk {
    kid: Option<String>,
    kty: String,
    n: String,
    e: String,
    x: String,
    y: String,
}

impl Jwk {
    fn verify(&self, algorithm: &str, message: &[u8], given: &[u8]) -> Option<()> {
        match (self.kty.as_str(), algorithm) {
            ("RSA", "RS256") => {
                let (n, e) = (base64(&self.n)?, base64(&self.e)?);
                // Some libraries publish the modulus with a sign byte.
                let n = n.strip_prefix(&[0]).unwrap_or(&n);
                let key = signature::RsaPublicKeyComponents { n, e: e.as_slice() };
                key.verify(&signature::RSA_PKCS1_2048_8192_SHA256, message, given)
                    .ok()
            }
            ("EC", "ES256") => {
                let point = [vec![4], base64(&self.x)?, base64(&self.y)?].concat();
                signature::UnparsedPublicKey::new(&signature::ECDSA_P256_SHA256_FIXED, point)
                    .verify(message, given)
                    .ok()
            }
            _ => None,
        }
    }
}

#[derive(Default)]
struct KeySet {
    keys: Vec<Jwk>,
    fetched: Option<Instant>,
    tried: Option<Instant>,
    /// Why the last fetch failed.
    error: Option<String>,
}

/// The key sets that this node has fetched, by URL.
#[derive(Default)]
pub struct KeySets(Mutex<BTreeMap<String, Arc<tokio::sync::Mutex<KeySet>>>>);

impl KeySets {
    /// The keys with this ID. Requests that arrive during a fetch wait for it.
    async fn keys(
        &self,
        api: &HooksService,
        url: &str,
        id: Option<&str>,
    ) -> Result<Vec<Jwk>, String> {
        let set = {
            let mut sets = self.0.lock();
            if sets.len() >= KEY_SETS && !sets.contains_key(url) {
                sets.pop_first();
            }
            sets.entry(url.to_owned()).or_default().clone()
        };
        let mut set = set.lock().await;
        let matches = |key: &&Jwk| id.is_none() || key.kid.as_deref() == id;
        let is_older = |at: Option<Instant>, age| at.is_none_or(|at| at.elapsed() >= age);
        let is_due = is_older(set.fetched, MAX_AGE) || !set.keys.iter().any(|key| matches(&key));
        if is_due && is_older(set.tried, REFETCH_PAUSE) {
            let fetched = fetch(api, url).await;
            set.tried = Some(Instant::now());
            set.error = fetched.as_ref().err().cloned();
            if let Ok(keys) = fetched {
                set.keys = keys;
                set.fetched = Some(Instant::now());
            }
        }
        let keys: Vec<Jwk> = set.keys.iter().filter(matches).cloned().collect();
        match &set.error {
            Some(error) if keys.is_empty() => {
                Err(format!("cannot fetch the keys at {url}: {error}"))
            }
            _ => Ok(keys),
        }
    }
}

async fn fetch(api: &HooksService, url: &str) -> Result<Vec<Jwk>, String> {
    #[derive(Deserialize)]
    struct Document {
        keys: Vec<Jwk>,
    }

    let url = reqwest::Url::parse(url).map_err(|error| error.to_string())?;
    let client = api.endpoints.client(&url)?;
    let describe = |error: reqwest::Error| error.without_url().to_string();
    let response = client.get(url).timeout(FETCH_TIMEOUT).send().await;
    let response = response.and_then(reqwest::Response::error_for_status);
    let mut response = response.map_err(describe)?;
    let mut body = Vec::new();
    while let Some(chunk) = response.chunk().await.map_err(describe)? {
        body.extend_from_slice(&chunk);
        if body.len() > KEY_SET_BYTES {
            return Err(format!("the response has more than {KEY_SET_BYTES} bytes"));
        }
    }
    let document = serde_json::from_slice::<Document>(&body);
    let document = document.map_err(|_| "the response is not a JSON Web Key Set".to_owned())?;
    Ok(document.keys)
}

struct Token<'a> {
    header: Header,
    claims: Value,
    signed: &'a [u8],
    signature: Vec<u8>,
}

fn parse(token: &str) -> Option<Token<'_>> {
    let token = token.strip_prefix("Bearer ").unwrap_or(token);
    let (signed, signature) = token.rsplit_once('.')?;
    let (header, claims) = signed.split_once('.')?;
    Some(Token {
        header: serde_json::from_slice(&base64(header)?).ok()?,
        claims: serde_json::from_slice(&base64(claims)?).ok()?,
        signed: signed.as_bytes(),
        signature: base64(signature)?,
    })
}

/// Checks a token's signature, lifetime and claims. `now` is in microseconds.
pub(super) async fn verify(
    api: &HooksService,
    token: &str,
    keys: Keys<'_>,
    claims: &[(String, String)],
    now: i64,
) -> Result<(), Refusal> {
    let token = parse(token).ok_or_else(|| Refusal::unauthorized("the token is not a JWT"))?;
    let algorithm = token.header.alg.as_str();
    let is_signed = match keys {
        Keys::Shared(secrets) => secrets.iter().any(|secret| {
            let key = hmac::Key::new(hmac::HMAC_SHA256, secret.as_bytes());
            algorithm == "HS256" && hmac::verify(&key, token.signed, &token.signature).is_ok()
        }),
        Keys::Published(url) => {
            let sets = &api.deliveries.key_sets;
            let keys = sets.keys(api, url, token.header.kid.as_deref()).await;
            let keys = keys.map_err(Refusal::unavailable)?;
            keys.iter().any(|key| {
                key.verify(algorithm, token.signed, &token.signature)
                    .is_some()
            })
        }
    };
    if !is_signed {
        return Err(Refusal::unauthorized(
            "the token is not signed by a known key; expected HS256 with a secret, or RS256 or ES256 with `jwks`",
        ));
    }
    let now = now as f64 / 1e6;
    let time = |name: &str| token.claims.get(name).and_then(Value::as_f64);
    if time("exp").is_none_or(|expires| expires + LEEWAY < now) {
        return Err(Refusal::unauthorized(
            "the token has expired, or has no `exp`",
        ));
    }
    if time("nbf").is_some_and(|starts| starts - LEEWAY > now) {
        return Err(Refusal::unauthorized("the token is not valid yet"));
    }
    for (name, expected) in claims {
        let found = token.claims.get(name).unwrap_or(&Value::Null);
        let values = found
            .as_array()
            .map_or(std::slice::from_ref(found), Vec::as_slice);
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
