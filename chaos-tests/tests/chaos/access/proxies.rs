//! Client addresses behind `listen.trusted_proxies`. The console's tests run the manual's nginx and
//! Caddy configurations.

use crate::support::guarded::GuardedCluster;
use anyhow::{Context, Result};
use serde_json::json;
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_client::wire::{InviteRequest, ListAuditRequest};
use std::collections::BTreeSet;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpSocket;

const PROXY: &str = "127.0.0.1";
const STRANGER: &str = "127.0.7.2";

/// Sends a JSON call from a loopback address, with an `X-Forwarded-For` header. Returns the
/// response's status.
async fn call(
    server: &Server,
    (from, forwarded_for): (&str, &str),
    (path, token): (&str, &str),
    body: serde_json::Value,
) -> Result<u16> {
    let socket = TcpSocket::new_v4()?;
    socket.bind(format!("{from}:0").parse()?)?;
    let mut stream = socket.connect(server.http_address()).await?;
    let body = body.to_string();
    let mut head = format!(
        "POST /api/v1/{path} HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\ncontent-type: application/json\r\n\
         x-forwarded-for: {forwarded_for}\r\ncontent-length: {}\r\n",
        body.len()
    );
    if !token.is_empty() {
        head += &format!("authorization: Bearer {token}\r\n");
    }
    let request = format!("{head}\r\n{body}");
    stream.write_all(request.as_bytes()).await?;
    let mut response = String::new();
    stream.read_to_string(&mut response).await?;
    let status = response.split(' ').nth(1).context("no status line")?;
    Ok(status.parse()?)
}

#[tokio::test]
async fn the_audit_trail_and_the_login_throttle_see_the_client_behind_a_trusted_proxy() -> Result<()>
{
    let setup = Setup::default().env("SOJOURN_LISTEN__TRUSTED_PROXIES", r#"["127.0.0.1/32"]"#);
    let guarded = GuardedCluster::start_with(2, setup).await?;
    // One of the two nodes forwards these calls to the catalog's owner.
    let nodes = [guarded.cluster.node(0), guarded.cluster.node(1)];
    let invite = ("people/invite", guarded.root.as_str());
    for (at, (node, route)) in [
        (nodes[0], (PROXY, "192.0.2.66, 203.0.113.1")),
        (nodes[1], (PROXY, "192.0.2.66, 203.0.113.2")),
        (nodes[0], (STRANGER, "192.0.2.66")),
        (nodes[1], (STRANGER, "192.0.2.66")),
    ]
    .into_iter()
    .enumerate()
    {
        let email = format!("p{at}@example.com");
        let body = json!({ "workspace": "default", "email": email, "profile": "standard" });
        assert_eq!(call(node, route, invite, body).await?, 200);
    }
    let mut request = tonic::Request::new(InviteRequest {
        link_only: true,
        ..crate::access::people::invitation("default", "grpc@example.com", "standard")
    });
    let metadata = request.metadata_mut();
    metadata.insert("authorization", format!("Bearer {}", guarded.root).parse()?);
    metadata.insert("x-forwarded-for", "203.0.113.3".parse()?);
    crate::access::people::service(nodes[1])?.invite(request).await?;

    let admin = guarded.admin()?;
    let rows = admin.audit(ListAuditRequest::default()).await?.rows;
    let addresses: BTreeSet<_> = rows
        .iter()
        .filter(|row| row.operation == "People.Invite")
        .map(|row| row.address.as_str())
        .collect();
    let expected = [STRANGER, "203.0.113.1", "203.0.113.2", "203.0.113.3"];
    assert_eq!(addresses, BTreeSet::from(expected));

    // Login attempts are counted on arrival, so a burst of eight exceeds the limit of five however
    // slow the machine is.
    let guess = async |at: usize, route: (&str, &str)| {
        let body = json!({ "email": "ada@example.com", "password": "not the password" });
        call(nodes[at % 2], route, ("people/login", ""), body).await
    };
    let burst = (0..8).map(|at| guess(at, (PROXY, "198.51.100.9")));
    assert!(futures::future::try_join_all(burst).await?.contains(&429));
    for at in 0..2 {
        assert_eq!(guess(at, (PROXY, "203.0.113.1")).await?, 401);
    }
    let spoofed: Vec<_> = (0..8).map(|at| format!("10.0.{at}.1")).collect();
    let burst =
        spoofed.iter().enumerate().map(|(at, address)| guess(at, (STRANGER, address.as_str())));
    assert!(futures::future::try_join_all(burst).await?.contains(&429));
    Ok(())
}
