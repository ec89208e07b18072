//! Checks the signatures of requests to hooks.

use super::HooksService;
use super::deliver::Refusal;
use super::jwt;
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD_NO_PAD;
use ring::{hmac, signature};
use sha2::{Digest, Sha256};
use sojourn_engine::actions::endpoints::secret_of;
use sojourn_engine::actions::signature::{is_hmac, is_signed, secret_lines};
use sojourn_engine::clock;
use sojourn_formats::hook::{Algorithm, Proof, Request, Verify};
use sojourn_proto::v1;
use subtle::ConstantTimeEq as _;

/// How far the time of a Standard Webhooks signature may be from the server's clock, in seconds.
const TOLERANCE: u64 = 300;
/// Secrets that are valid at the same time, one per line, so that they can be rotated.
const SECRETS: usize = 4;
/// The DER that precedes the point in a P-256 public key (RFC 5480).
const P256_PREFIX: [u8; 26] = [
    0x30, 0x59, 0x30, 0x13, 0x06, 0x07, 0x2a, 0x86, 0x48, 0xce, 0x3d, 0x02, 0x01, 0x06, 0x08, 0x2a,
    0x86, 0x48, 0xce, 0x3d, 0x03, 0x01, 0x07, 0x03, 0x42, 0x00,
];

/// A header of Standard Webhooks, or its predecessor from Svix.
pub(super) fn standard_header<'r>(request: &'r Request, name: &str) -> &'r str {
    match request.header(&format!("webhook-{name}")) {
        "" => request.header(&format!("svix-{name}")),
        value => value,
    }
}

/// Checks a request to a hook that has no document. `generated` is the secret to use if the check names none.
pub(super) fn check(
    check: &v1::HookCheck,
    generated: &str,
    request: &Request,
) -> Result<(), String> {
    let secret = secret_of(&check.secret_env, &check.secret_file)?;
    if !check.header.is_empty() {
        let given = request.header(&check.header.to_ascii_lowercase());
        return match is_hmac(&secret.unwrap_or_default(), &request.body, given) {
            true => Ok(()),
            false => Err(format!(
                "the signature in {} is missing or wrong",
                check.header
            )),
        };
    }
    let Ok(at) = standard_header(request, "timestamp").parse::<i64>() else {
        return Err("webhook-timestamp is missing, expected seconds since 1970".to_owned());
    };
    let off = (clock::wall().0 / 1_000_000).saturating_sub(at);
    if off.unsigned_abs() > TOLERANCE {
        return Err(format!(
            "webhook-timestamp is off by {off} s: expected at most {TOLERANCE}"
        ));
    }
    let secret = secret.as_deref().unwrap_or(generated);
    let [id, given] = ["id", "signature"].map(|name| standard_header(request, name));
    match is_signed(secret, id, at, &request.body, given)? {
        true => Ok(()),
        false => Err("webhook-signature is missing or wrong".to_owned()),
    }
}

/// Checks a request against a document's `verify`.
pub(super) async fn proof(
    api: &HooksService,
    hook: &v1::Hook,
    verify: &Verify,
    proof: &Proof,
) -> Result<(), Refusal> {
    let now = clock::wall().0;
    if let Some(off) = proof.time.map(|time| time.abs_diff(now))
        && off > verify.tolerance.unsigned_abs()
    {
        return Err(Refusal::unauthorized(format!(
            "the signed time is {} s from the server's clock; the tolerance is {} s",
            off / 1_000_000,
            verify.tolerance / 1_000_000
        )));
    }
    let token = proof.given.first().map_or("", String::as_str);
    if let Some(url) = &verify.jwks {
        return jwt::verify(api, token, jwt::Keys::Published(url), &verify.claims, now).await;
    }
    let check = hook.check.clone().unwrap_or_default();
    let secret = secret_of(&check.secret_env, &check.secret_file).map_err(Refusal::unavailable)?;
    let secret = secret.unwrap_or_default();
    let mut secrets = secret_lines(&secret);
    secrets.truncate(SECRETS);
    if secrets.is_empty() {
        return Err(Refusal::unavailable("the hook's secret is empty"));
    }
    let signatures = || proof.given.iter().flat_map(|given| decodings(given));
    let is_mac = |algorithm: hmac::Algorithm| {
        secrets.iter().any(|secret| {
            let mac = hmac::sign(&hmac::Key::new(algorithm, secret.as_bytes()), &proof.signed);
            signatures().any(|given| bool::from(mac.as_ref().ct_eq(&given)))
        })
    };
    let is_valid = match verify.by {
        Algorithm::Jwt => {
            return jwt::verify(api, token, jwt::Keys::Shared(&secrets), &verify.claims, now).await;
        }
        Algorithm::HmacSha256 => is_mac(hmac::HMAC_SHA256),
        Algorithm::HmacSha1 => is_mac(hmac::HMAC_SHA1_FOR_LEGACY_USE_ONLY),
        Algorithm::Equals => secrets.iter().any(|secret| {
            // Digests have the same length, so the comparison reveals nothing about the secret's.
            let expected = Sha256::digest(secret.as_bytes());
            let mut given = proof.given.iter().map(|one| Sha256::digest(one.as_bytes()));
            given.any(|given| bool::from(given[..].ct_eq(&expected[..])))
        }),
        Algorithm::Ecdsa => {
            let point = public_point(&secret).ok_or_else(|| {
                Refusal::unavailable("the hook's secret is not a P-256 public key in PEM or base64")
            })?;
            signatures().any(|given| {
                let algorithm = match given.len() {
                    64 => &signature::ECDSA_P256_SHA256_FIXED,
                    _ => &signature::ECDSA_P256_SHA256_ASN1,
                };
                let key = signature::UnparsedPublicKey::new(algorithm, &point);
                key.verify(&proof.signed, &given).is_ok()
            })
        }
    };
    match is_valid {
        true => Ok(()),
        false => Err(Refusal::unauthorized(
            "the signature does not match; check the secret and, if the sender signs the URL, listen.public_url",
        )),
    }
}

/// Decodes base64 in either alphabet, with or without padding.
pub(super) fn base64(text: &str) -> Option<Vec<u8>> {
    let standard = text
        .trim_end_matches('=')
        .replace('-', "+")
        .replace('_', "/");
    BASE64_STANDARD_NO_PAD.decode(standard).ok()
}

/// The bytes that a signature can stand for, as hexadecimal or base64.
fn decodings(given: &str) -> impl Iterator<Item = Vec<u8>> + use<> {
    let unprefixed = ["sha256=", "sha1="]
        .iter()
        .find_map(|p| given.strip_prefix(p));
    let given = unprefixed.unwrap_or(given);
    hex::decode(given).ok().into_iter().chain(base64(given))
}

fn public_point(key: &str) -> Option<Vec<u8>> {
    let lines = key.lines().map(str::trim);
    let encoded: String = lines.filter(|line| !line.starts_with("-----")).collect();
    let der = base64(&encoded)?;
    der.strip_prefix(&P256_PREFIX[..]).map(<[u8]>::to_vec)
}
