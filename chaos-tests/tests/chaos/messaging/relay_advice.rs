//! The advice for a relay's wrong port, encryption or certificate, against real mail servers.

use crate::support::certificates::text;
use crate::support::mailing::OFFER_JOURNEY;
use crate::support::senders::python;
use crate::support::{customer, ensure_contains, publish, send, signal};
use anyhow::{Context, Result};
use serde_json::{Value, json};
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_chaos_tests::wait::until;
use std::process::Stdio;
use std::time::Duration;
use tokio::io::{AsyncBufReadExt, BufReader};

const TLS: &str = "smtps://127.0.0.1:PORT";
const STARTTLS: &str = "smtp://127.0.0.1:PORT?tls=required";
const AUTOMATIC: &str = "smtp://127.0.0.1:PORT";
const NONE: &str = "smtp://127.0.0.1:PORT?tls=none";

const USE_TLS: &str = "set the encryption to TLS (smtps://127.0.0.1:PORT)";
const USE_STARTTLS: &str = "set the encryption to STARTTLS";

/// A server of `relay_variants.py`, the URL that it is given, and the advice; `None` if that works.
const CASES: &[(&str, &str, Option<&str>)] = &[
    ("plain", NONE, None),
    ("plain", AUTOMATIC, None),
    ("plain", STARTTLS, Some("offers no encryption on port PORT")),
    ("plain", TLS, Some("port PORT does not start with TLS")),
    ("starttls_valid", STARTTLS, None),
    ("starttls_valid", AUTOMATIC, None),
    ("starttls_valid", NONE, Some(USE_STARTTLS)),
    ("starttls_valid", TLS, Some(USE_STARTTLS)),
    ("tls_valid", TLS, None),
    ("tls_valid", STARTTLS, Some(USE_TLS)),
    ("tls_self_signed", AUTOMATIC, Some(USE_TLS)),
    ("impatient_tls", NONE, Some(USE_TLS)),
    ("closed", STARTTLS, Some("refused the connection: check the host and the port")),
    ("imap", STARTTLS, Some("is not a mail relay")),
    ("starttls_self_signed", STARTTLS, Some("SSL_CERT_FILE")),
    ("starttls_self_signed", AUTOMATIC, Some("set the encryption to None")),
    ("tls_self_signed", TLS, Some("SSL_CERT_FILE")),
    ("starttls_authority", STARTTLS, Some("CA:FALSE")),
    ("tls_authority", TLS, Some("CA:FALSE")),
    ("starttls_other_name", STARTTLS, Some("a name in the certificate (mail.example.org)")),
    ("tls_other_name", TLS, Some("a name in the certificate (mail.example.org)")),
    ("starttls_expired", STARTTLS, Some("has expired: renew it")),
    ("tls_expired", TLS, Some("has expired: renew it")),
    ("starttls_future", STARTTLS, Some("is not valid yet")),
    ("tls_future", TLS, Some("is not valid yet")),
];

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn a_wrong_port_encryption_or_certificate_is_explained_wherever_it_shows() -> Result<()> {
    let Some(mut script) = python("relay_variants.py") else { return Ok(()) };
    let folder = tempfile::tempdir()?;
    let authority = folder.path().join("ca.pem");
    script.arg(&authority).stdout(Stdio::piped()).stderr(Stdio::null()).kill_on_drop(true);
    let mut relays = script.spawn()?;
    let mut lines = BufReader::new(relays.stdout.take().context("a pipe")?).lines();
    let ports: Value =
        serde_json::from_str(&lines.next_line().await?.context("the relays did not start")?)?;

    let server = Server::start(Setup::default().env("SSL_CERT_FILE", &text(&authority))).await?;
    let cli = server.commands();
    for (relay, url, advice) in CASES {
        let with_port = |text: &str| text.replace("PORT", &ports[*relay].to_string());
        let url = with_port(url);
        cli.expect_exit(0, &["relay", "put", &url, "--from", "shop@example.org"]).await?;

        let test = ["relay", "test", "--to", "me@example.org"];
        let output = cli.expect_exit(i32::from(advice.is_some()), &test).await?;
        ensure_contains(&output, &with_port(advice.unwrap_or_default()))?;
    }

    // The last relay is still saved.
    let advice = "is not valid yet: correct this server's clock";
    let client = server.client()?;
    cli.expect_exit(0, &["alert", "delay", "--fire", "1s"]).await?;
    publish(&client, OFFER_JOURNEY).await?;
    let address = json!({ "email": "ann@example.org" });
    send(&client, signal("shop.offer", &customer("ann"), "1").attributes(&address)?).await?;
    for command in
        ["execution timeline --customer id=ann --journey offer", "cluster status", "alert list"]
    {
        until(command, Duration::from_secs(120), async || {
            let output = cli.run(command.split(' ')).await?;
            let printed = String::from_utf8([output.stdout, output.stderr].concat())?;
            Ok(printed.contains(advice).then_some(()))
        })
        .await?;
    }
    Ok(())
}
