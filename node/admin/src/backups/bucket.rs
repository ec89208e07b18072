//! Connects to S3-compatible storage with credentials from exactly one source.
//!
//! Left to itself, the library tries each source in turn and ends at the machine's metadata
//! service. It therefore sees only the variables of the configured source, and only once they are
//! complete.

use super::BackupError;
use object_store::aws::{AmazonS3, AmazonS3Builder, AmazonS3ConfigKey as Key, Checksum};
use object_store::{ClientConfigKey, RetryConfig};
use sojourn_cluster::transport::dial::describe_error_chain;
use sojourn_node_runtime::config::BucketCredentials as Source;
use std::time::Duration;

/// Long enough for one object on a slow connection.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(240);
/// How long after its first attempt a request may still be repeated. This must exceed
/// [`REQUEST_TIMEOUT`], or a request that timed out would never be. The library repeats a request
/// with its original credentials, and therefore asks for less than five minutes.
const RETRY_PERIOD: Duration = REQUEST_TIMEOUT.saturating_add(Duration::from_secs(50));

/// The source of credentials that a setting selects, if any.
fn credential_source_for(key: &Key) -> Option<Source> {
    match key {
        Key::AccessKeyId | Key::SecretAccessKey | Key::Token => Some(Source::Keys),
        Key::WebIdentityTokenFile | Key::RoleArn => Some(Source::WebIdentity),
        Key::ContainerCredentialsRelativeUri
        | Key::ContainerCredentialsFullUri
        | Key::ContainerAuthorizationTokenFile => Some(Source::Container),
        _ => None,
    }
}

fn from_environment(source: Source) -> AmazonS3Builder {
    let settings = std::env::vars_os().filter_map(|(name, value)| {
        let name = name.to_str().filter(|name| name.starts_with("AWS_"))?;
        let key: Key = name.to_ascii_lowercase().parse().ok()?;
        let applies =
            credential_source_for(&key).is_none_or(|of| of == source && !value.is_empty());
        applies.then_some((key, value.into_string().ok()?))
    });
    settings.fold(AmazonS3Builder::new(), |builder, (key, value)| builder.with_config(key, value))
}

/// Explains what the environment lacks, if anything.
fn missing_setting(builder: &AmazonS3Builder, source: Source) -> Option<&'static str> {
    let has = |keys: &[Key]| keys.iter().all(|key| builder.get_config_value(key).is_some());
    let (is_complete, needs) = match source {
        Source::Keys => (
            has(&[Key::AccessKeyId, Key::SecretAccessKey]),
            "a bucket needs AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY in the environment, and AWS_REGION or \
             AWS_ENDPOINT_URL; to use the platform's credentials instead, set backup.credentials or --credentials",
        ),
        Source::WebIdentity => (
            has(&[Key::WebIdentityTokenFile, Key::RoleArn]),
            "web_identity credentials need AWS_WEB_IDENTITY_TOKEN_FILE and AWS_ROLE_ARN in the environment",
        ),
        Source::Container => (
            has(&[Key::ContainerCredentialsRelativeUri])
                || has(&[Key::ContainerCredentialsFullUri, Key::ContainerAuthorizationTokenFile]),
            "container credentials need AWS_CONTAINER_CREDENTIALS_FULL_URI and AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE in \
             the environment, or AWS_CONTAINER_CREDENTIALS_RELATIVE_URI",
        ),
        Source::Instance => return None,
    };
    (!is_complete).then_some(needs)
}

/// Adds a checksum to every upload, because a bucket with Object Lock refuses one without. For a
/// store that rejects checksums, the variable that AWS's own tools use turns them off.
fn with_checksums(builder: AmazonS3Builder) -> AmazonS3Builder {
    let calculation = std::env::var("AWS_REQUEST_CHECKSUM_CALCULATION").unwrap_or_default();
    let is_chosen = builder.get_config_value(&Key::Checksum).is_some();
    if is_chosen || calculation.eq_ignore_ascii_case("when_required") {
        builder
    } else {
        builder.with_checksum_algorithm(Checksum::SHA256)
    }
}

/// Opens a bucket. Temporary credentials are fetched with the first request, and renewed before
/// they expire.
pub(super) fn open(name: &str, source: Source) -> Result<AmazonS3, BackupError> {
    // reqwest's TLS needs a provider, which a node has installed already.
    #[allow(deprecated, reason = "deny.toml explains why we stay with ring")]
    let _ = rustls::crypto::ring::default_provider().install_default();
    let builder = from_environment(source).with_bucket_name(name);
    if let Some(needs) = missing_setting(&builder, source) {
        return Err(BackupError::Usage(needs.to_owned()));
    }
    let builder = with_checksums(builder)
        // This affects only an endpoint that starts with http://.
        .with_allow_http(true)
        // Not every S3-compatible store has bulk deletion, and objects are deleted one at a time
        // anyway.
        .with_disable_bulk_delete(true)
        .with_config(
            Key::Client(ClientConfigKey::Timeout),
            format!("{}s", REQUEST_TIMEOUT.as_secs()),
        )
        .with_retry(RetryConfig { retry_timeout: RETRY_PERIOD, ..RetryConfig::default() });
    builder.build().map_err(|e| BackupError::Usage(describe_error_chain(&e)))
}
