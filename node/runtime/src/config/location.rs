//! The value of `backup.to`, and of the commands that name a backup location.

use serde::{Deserialize, Serialize};
use std::path::PathBuf;

/// Where the credentials for a bucket come from. No other source is tried.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, Serialize, clap::ValueEnum)]
#[serde(rename_all = "snake_case")]
#[value(rename_all = "snake_case")]
pub enum BucketCredentials {
    /// Access keys in the environment
    #[default]
    Keys,
    /// A role assumed with the token of a Kubernetes service account
    WebIdentity,
    /// EKS Pod Identity, or the role of an ECS task
    Container,
    /// The role of the EC2 instance, from its metadata service
    Instance,
}

/// Where backups are stored.
pub enum Location {
    /// A local directory.
    Folder(PathBuf),
    /// S3-compatible storage.
    Bucket {
        /// The name of the bucket.
        bucket: String,
        /// The prefix of all keys, without slashes at either end.
        prefix: String,
    },
}

impl Location {
    /// The name under which the cluster records it.
    pub fn name(&self) -> String {
        match self {
            Location::Folder(dir) => dir.display().to_string(),
            Location::Bucket { bucket, prefix } => format!("s3://{bucket}/{prefix}"),
        }
    }

    /// Parses a path, `file:///path` or `s3://bucket/prefix`.
    ///
    /// # Errors
    /// The text is none of these.
    pub fn parse(text: &str) -> Result<Location, String> {
        let wrong = || {
            format!(
                "{text:?} is not a valid backup location: expected a directory, file:///directory or s3://bucket/prefix"
            )
        };

        match text.split_once("://") {
            None => std::path::absolute(text).map(Location::Folder).map_err(|_| wrong()),
            Some((scheme, _)) if scheme.eq_ignore_ascii_case("file") => url::Url::parse(text)
                .ok()
                .and_then(|url| url.to_file_path().ok())
                .map(Location::Folder)
                .ok_or_else(wrong),
            Some((scheme, rest)) if scheme.eq_ignore_ascii_case("s3") => {
                let (bucket, prefix) = rest.split_once('/').unwrap_or((rest, ""));
                if bucket.is_empty()
                    || !bucket.chars().all(|c| c.is_ascii_alphanumeric() || ".-_".contains(c))
                {
                    return Err(
                        "expected s3://bucket/prefix; set the keys and endpoint in the environment"
                            .to_owned(),
                    );
                }
                Ok(Location::Bucket {
                    bucket: bucket.to_owned(),
                    prefix: prefix.trim_matches('/').to_owned(),
                })
            }
            Some(_) => Err(wrong()),
        }
    }
}
