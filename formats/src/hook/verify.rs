//! The `verify` part of a hook document, and the proof that it finds in a request.

use super::definition::{DocumentValue, FallbackExpressions};
use super::evaluate::{REQUEST_BUDGET, Scope, into_list, scalar_text};
use super::time::read_time;
use sojourn_journey::data::value::Value;
use sojourn_journey::language::expr::Expression;

/// How far a signed time may be from the server's clock unless the document says otherwise, in
/// microseconds.
const DEFAULT_TOLERANCE_MICROS: i64 = 300_000_000;
/// The maximum number of signatures checked in one request.
const MAX_SIGNATURES: usize = 8;
/// The maximum number of Amazon SNS topics that one hook accepts.
const MAX_SNS_TOPICS: usize = 32;

/// How a sender proves who it is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Algorithm {
    /// HMAC with SHA-256.
    HmacSha256,
    /// HMAC with SHA-512.
    HmacSha512,
    /// HMAC with SHA-1.
    HmacSha1,
    /// ECDSA with P-256 and SHA-256.
    Ecdsa,
    /// RSA with PKCS #1 v1.5 padding and SHA-256.
    RsaSha256,
    /// RSA with PKCS #1 v1.5 padding and SHA-512.
    RsaSha512,
    Ed25519,
    /// A JSON Web Token.
    Jwt,
    /// The signature of an Amazon SNS message.
    Sns,
    /// HTTP Basic authentication.
    Basic,
    /// The secret itself.
    Equals,
}

const ALGORITHMS: [(&str, Algorithm); 11] = [
    ("hmac-sha256", Algorithm::HmacSha256),
    ("hmac-sha512", Algorithm::HmacSha512),
    ("hmac-sha1", Algorithm::HmacSha1),
    ("ecdsa", Algorithm::Ecdsa),
    ("rsa-sha256", Algorithm::RsaSha256),
    ("rsa-sha512", Algorithm::RsaSha512),
    ("ed25519", Algorithm::Ed25519),
    ("jwt", Algorithm::Jwt),
    ("sns", Algorithm::Sns),
    ("basic", Algorithm::Basic),
    ("equals", Algorithm::Equals),
];

/// A document's `verify`.
#[derive(Debug)]
pub struct VerificationRule {
    pub by: Algorithm,
    /// How far the signed time may be from the server's clock, in microseconds.
    pub tolerance: i64,
    /// The URL of the keys that sign a JWT.
    pub jwks: Option<String>,
    /// The claims that a JWT must have.
    pub claims: Vec<(String, String)>,
    /// The Amazon SNS topics whose messages are accepted.
    pub topics: Vec<Topic>,
    pub(super) given: FallbackExpressions,
    pub(super) time: FallbackExpressions,
    pub(super) over: Option<Expression>,
}

/// The parts of a request that prove its sender.
#[derive(Debug)]
pub struct Proof {
    /// The signatures, tokens or secrets; one valid one is enough.
    pub given: Vec<String>,
    /// The bytes that are signed.
    pub signed: Vec<u8>,
    /// The signed time, in microseconds.
    pub time: Option<i64>,
}

/// An Amazon SNS topic.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Topic {
    /// Its ARN.
    pub arn: String,
    /// The base URL of its region's service, which has the signing certificates and confirms
    /// subscriptions.
    pub service: String,
}

impl Topic {
    /// Parses an ARN such as `arn:aws:sns:eu-west-1:123456789012:bounces`.
    fn parse(arn: &str) -> Option<Topic> {
        let parts: Vec<&str> = arn.split(':').collect();
        let ["arn", partition, "sns", region, account, name] = parts[..] else {
            return None;
        };
        let domain = match partition {
            "aws" | "aws-us-gov" => "amazonaws.com",
            "aws-cn" => "amazonaws.com.cn",
            _ => return None,
        };
        // The region becomes part of a trusted host name, so check its form. Otherwise the host
        // could be someone's S3 bucket, such as sns.s3-us-west-2.amazonaws.com.
        let (area, number) = region.rsplit_once('-')?;
        let is_region = area.contains('-')
            && area.chars().all(|c| c.is_ascii_lowercase() || c == '-')
            && number.parse::<u8>().is_ok();
        (is_region && !account.is_empty() && !name.is_empty()).then(|| Topic {
            arn: arn.to_owned(),
            service: format!("https://sns.{region}.{domain}"),
        })
    }
}

impl VerificationRule {
    /// Whether the hook must name a secret or a public key.
    pub fn needs_secret(&self) -> bool {
        self.jwks.is_none() && self.by != Algorithm::Sns
    }

    /// Whether a request contains the secret itself, which must then be hidden.
    pub fn carries_secret(&self) -> bool {
        matches!(self.by, Algorithm::Equals | Algorithm::Basic)
    }

    /// Extracts the proof from a request.
    ///
    /// # Errors
    /// The request lacks a part of it.
    pub fn extract_proof(&self, scope: &Scope) -> Result<Proof, String> {
        let reader = scope.evaluator(REQUEST_BUDGET, None);
        let given = into_list(reader.required_value("verify.given", &self.given)?)
            .iter()
            .take(MAX_SIGNATURES)
            .map(|value| scalar_text("verify.given", value))
            .collect::<Result<Vec<_>, _>>()?;

        let mut written = Value::Null;
        let mut time = None;
        if !self.time.is_empty() {
            let values = into_list(reader.required_value("verify.time", &self.time)?);
            let text = scalar_text("verify.time", values.first().unwrap_or(&Value::Null))?;
            time = Some(read_time("verify.time", &text, None).map_err(|e| e.in_body())?);
            written = Value::String(text);
        }

        let parts = match &self.over {
            Some(over) => scope
                .evaluator(REQUEST_BUDGET, Some(("time", &written)))
                .required_value("verify.over", std::slice::from_ref(over))?,
            None => scope.raw_body().clone(),
        };
        let mut signed = Vec::new();
        for part in into_list(parts) {
            match part {
                Value::Bytes(bytes) => signed.extend(bytes),
                other => signed.extend(other.to_text().into_bytes()),
            }
        }

        Ok(Proof { given, signed, time })
    }
}

pub(super) fn parse(entry: &DocumentValue<'_>) -> Result<VerificationRule, String> {
    let name = entry.required("by")?.one_of(&ALGORITHMS.map(|a| a.0))?;
    let found = ALGORITHMS.iter().find(|a| a.0 == name);
    let by = found.map_or(Algorithm::HmacSha256, |a| a.1);
    entry.check_keys(match by {
        Algorithm::Basic => &["by"][..],
        Algorithm::Equals => &["by", "given"],
        Algorithm::Jwt => &["by", "given", "jwks", "claims"],
        Algorithm::Sns => &["by", "topic", "service"],
        _ => &["by", "given", "over", "time", "tolerance"],
    })?;

    let time = entry.parse_alternatives("time", None)?;
    let extra = (!time.is_empty()).then_some("time");
    let over = entry.optional("over", |over| over.parse_expression(extra))?;
    if extra.is_some() && !over.as_ref().is_some_and(|o| o.roots().contains("time")) {
        return Err(entry.error("`over` must include `time`, or anyone could replace the time"));
    }

    let tolerance = entry.optional("tolerance", |entry| {
        let span = sojourn_journey::language::wait::parse_duration(&entry.text()?);
        span.map(|span| span.0).map_err(|why| entry.error(&why))
    })?;
    if tolerance.is_some() && time.is_empty() {
        return Err(entry.error("`tolerance` needs `time`"));
    }

    let claims: Option<Vec<(String, String)>> = entry.optional("claims", |claims| {
        claims
            .entries()?
            .iter()
            .map(|(key, node)| Ok((key.name.clone(), claims.child(&key.name, node).text()?)))
            .collect()
    })?;
    let claims = claims.unwrap_or_default();
    let jwks = entry.optional("jwks", DocumentValue::text)?;
    if jwks.is_some() && claims.is_empty() {
        return Err(entry.error(
            "`jwks` needs `claims` such as `iss` or `aud`, because the same keys may sign for the sender's other customers",
        ));
    }

    let fixed = |source: &str| Expression::parse(source).map_err(|refused| refused.message);
    let (given, topics) = match by {
        Algorithm::Basic => (vec![fixed("headers.authorization")?], Vec::new()),
        Algorithm::Sns => (vec![fixed("body.Signature")?], parse_sns_topics(entry)?),
        _ => (entry.required("given")?.parse_expressions(None)?, Vec::new()),
    };

    Ok(VerificationRule {
        by,
        tolerance: tolerance.unwrap_or(DEFAULT_TOLERANCE_MICROS),
        jwks,
        claims,
        topics,
        given,
        time,
        over,
    })
}

/// The topics are required, because Amazon signs the messages of all its customers with the same
/// key.
fn parse_sns_topics(entry: &DocumentValue<'_>) -> Result<Vec<Topic>, String> {
    let service = entry.optional("service", DocumentValue::text)?.filter(|url| !url.is_empty());
    let listed = entry.required("topic")?;
    let arns = listed.list();
    if !(1..=MAX_SNS_TOPICS).contains(&arns.len()) {
        return Err(listed.error(&format!("expected 1 to {MAX_SNS_TOPICS} topics")));
    }
    let each = arns.iter().map(|arn| {
        let mut topic = Topic::parse(&arn.text()?).ok_or_else(|| {
            arn.error("expected a topic's ARN, such as arn:aws:sns:eu-west-1:123456789012:bounces")
        })?;
        if let Some(service) = &service {
            topic.service = service.trim_end_matches('/').to_owned();
        }
        Ok(topic)
    });
    each.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_sns_topic_arn_yields_its_regional_host_and_other_arns_are_rejected() {
        let service = |arn: &str| Topic::parse(arn).map(|topic| topic.service);
        for (arn, host) in [
            ("aws:sns:eu-west-1", "eu-west-1.amazonaws.com"),
            ("aws-us-gov:sns:us-gov-west-1", "us-gov-west-1.amazonaws.com"),
            ("aws-cn:sns:cn-north-1", "cn-north-1.amazonaws.com.cn"),
        ] {
            let found = service(&format!("arn:{arn}:123456789012:mail"));
            assert_eq!(found, Some(format!("https://sns.{host}")));
        }
        for region in ["s3-us-west-2", "s3", "example.org/a-b-1", ""] {
            assert_eq!(service(&format!("arn:aws:sns:{region}:1:mail")), None);
        }
        assert_eq!(service("arn:aws:sqs:eu-west-1:1:mail"), None);
    }
}
