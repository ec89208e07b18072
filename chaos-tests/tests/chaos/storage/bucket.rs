//! Backups in an S3-compatible store that has only the core API, without bulk deletion. Like a
//! bucket with Object Lock, it refuses uploads without a checksum.

use crate::support::json;
use anyhow::{Context, Result, ensure};
use axum::body::Bytes;
use axum::extract::State;
use axum::http::{HeaderMap, Method, StatusCode, Uri};
use axum::response::{IntoResponse, Response};
use parking_lot::Mutex;
use sojourn_chaos_tests::cli;
use sojourn_chaos_tests::process::{Server, Setup};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

pub type Objects = Arc<Mutex<BTreeMap<String, Bytes>>>;

/// Serves the bucket `ours`.
pub async fn serve(
    State(objects): State<Objects>,
    method: Method,
    uri: Uri,
    headers: HeaderMap,
    body: Bytes,
) -> Response {
    let mut objects = objects.lock();
    let key = uri.path().trim_start_matches("/ours").trim_matches('/');
    let etag = [("etag", "\"1\"")];
    match method {
        Method::GET if key.is_empty() => list(&objects, &uri).into_response(),
        Method::GET | Method::HEAD => match objects.get(key) {
            Some(object) => (etag, object.clone()).into_response(),
            None => StatusCode::NOT_FOUND.into_response(),
        },
        Method::PUT if !headers.contains_key("x-amz-checksum-sha256") => {
            StatusCode::BAD_REQUEST.into_response()
        }
        Method::PUT => {
            objects.insert(key.to_owned(), body);
            etag.into_response()
        }
        Method::DELETE => {
            objects.remove(key);
            StatusCode::NO_CONTENT.into_response()
        }
        _ => StatusCode::METHOD_NOT_ALLOWED.into_response(),
    }
}

/// ListObjectsV2 with the delimiter `/`.
fn list(objects: &BTreeMap<String, Bytes>, uri: &Uri) -> String {
    let mut query = uri.query().unwrap_or_default().split('&');
    let prefix =
        query.find_map(|pair| pair.strip_prefix("prefix=")).unwrap_or_default().replace("%2F", "/");
    let entries = objects.iter().filter_map(|(key, object)| {
        Some(match key.strip_prefix(&prefix)?.split_once('/') {
            Some((folder, _)) => {
                format!("<CommonPrefixes><Prefix>{prefix}{folder}/</Prefix></CommonPrefixes>")
            }
            None => format!(
                "<Contents><Key>{key}</Key><Size>{}</Size><LastModified>2026-01-01T00:00:00Z</LastModified></Contents>",
                object.len()
            ),
        })
    });
    let entries: String = entries.collect::<BTreeSet<_>>().into_iter().collect();
    format!("<ListBucketResult>{entries}</ListBucketResult>")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn old_backups_are_deleted_from_a_store_without_bulk_deletion() -> Result<()> {
    const OLD_TIMESTAMP: &str = "20200101T000000Z";
    let objects = Objects::default();
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await?;
    let endpoint = format!("http://{}", listener.local_addr()?);
    let store = axum::Router::new().fallback(serve).with_state(objects.clone());
    tokio::spawn(async { axum::serve(listener, store).await });

    let server = Server::start(Setup::default()).await?;
    let backup = async || {
        let mut command = server.cli(["--json", "backup", "now", "--to", "s3://ours"])?;
        command.env_clear().envs([
            ("AWS_ACCESS_KEY_ID", "ann"),
            ("AWS_SECRET_ACCESS_KEY", "secret"),
            ("AWS_ENDPOINT_URL", endpoint.as_str()),
            ("AWS_METADATA_ENDPOINT", endpoint.as_str()),
        ]);
        json(&cli::output(command).await?)
    };
    let first = backup().await?;
    let id = first["id"].as_str().context("an id")?;
    // Make the first backup look years old.
    let aged = std::mem::take(&mut *objects.lock()).into_iter().map(|(key, object)| {
        let object = if key.ends_with("manifest.json") {
            String::from_utf8_lossy(&object).replace(id, OLD_TIMESTAMP).into()
        } else {
            object
        };
        (key.replace(id, OLD_TIMESTAMP), object)
    });
    objects.lock().extend(aged);

    let second = backup().await?;
    ensure!(second["deleted"][0] == OLD_TIMESTAMP, "{second}");
    ensure!(!objects.lock().contains_key(&format!("{OLD_TIMESTAMP}/manifest.json")));
    Ok(())
}
