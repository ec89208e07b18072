//! Turns on access control for a trial.

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use sojourn_chaos_tests::http;
use sojourn_chaos_tests::process::Server;

/// Turns on access control, and returns a token with this profile in the default workspace.
pub async fn enable(server: &Server, profile: &str) -> Result<String> {
    token(server, "*", "root", "super_admin").await?;
    let token = token(server, "default", "shop", profile).await?;
    call(server, "enable", json!({})).await?;
    Ok(token)
}

async fn token(server: &Server, workspace: &str, name: &str, profile: &str) -> Result<String> {
    let account = json!({ "name": name, "grants": [{ "profile": profile }] });
    let put = json!({ "workspace": workspace, "account": account });
    call(server, "put-account", put).await?;
    let create = json!({ "workspace": workspace, "account": name });
    let created = call(server, "create-token", create).await?;
    Ok(created["secret"].as_str().context("no token")?.to_owned())
}

async fn call(server: &Server, method: &str, request: Value) -> Result<Value> {
    let url = format!("http://{}/api/v1/access/{method}", server.http_address());
    let response = http::post(&url, &[], &request.to_string()).await?;
    ensure!(response.status == 200, "{method}: {response:?}");
    Ok(serde_json::from_str(&response.body)?)
}
