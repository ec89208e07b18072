//! `endpoint try`, and the authentication and response rules that are easiest to observe with it.

use crate::support::mock_api::{EndpointFixture, MockApi};
use crate::support::{customer, ensure_contains, send, signal};
use anyhow::{Context, Result, ensure};
use base64::Engine as _;
use base64::prelude::{BASE64_STANDARD, BASE64_URL_SAFE_NO_PAD};
use ring::signature::{RSA_PKCS1_2048_8192_SHA256, RsaKeyPair, UnparsedPublicKey};
use serde_json::{Value, json};
use sojourn_chaos_tests::skip::skipped;
use sojourn_chaos_tests::wait::until;
use std::time::Duration;

const API: &str = r#"
auth: { header: { name: X-Key } }
operations:
  create:
    inputs: { record: { slashes: true }, fields: { type: map } }
    path: /v1/{{ record }}
    json: fields
    result: body.id
  sms:
    inputs: { number: The number }
    recipient: number
    path: /sms
    form: { To: "{{ number }}" }
    unsubscribed: body.code == 21610
"#;
const TRY_CREATE_COMMAND: &str =
    r#"endpoint try api create -i record=portal/sessions -i fields={"a":1}"#;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn trying_an_endpoint_hides_secrets_and_obeys_all_sending_restrictions() -> Result<()> {
    let api = MockApi::start(|request| {
        if request.body.ends_with("0199") {
            (400, json!({ "code": 21610 }))
        } else {
            (201, json!({ "id": 7, "key": request.header("x-key"), "line": request.line }))
        }
    })
    .await?;
    let bench = EndpointFixture::start().await?;
    bench.files.write("default/url", &format!("{}/T0/hidden-part-of-url", api.url))?;
    bench.files.write("default/signing", &format!("whsec_{}", "A".repeat(40)))?;
    let secrets = "--credential token=token --credential url=url --secret-file signing";
    bench.endpoint(&api.url, API, secrets).await?;

    let previewed = bench.run(0, &format!("{TRY_CREATE_COMMAND} --dry-run")).await?;
    ensure_contains(&previewed, &format!("> POST {}/[redacted]/v1/portal/sessions", api.url))?;
    ensure_contains(&previewed, "> x-key: [redacted]")?;
    ensure!(api.requests("").is_empty());

    let text = bench.run(0, &format!("{TRY_CREATE_COMMAND} --json")).await?;
    let tried: Value = serde_json::from_str(&text)?;
    let sent = api.requests("").remove(0);
    ensure!(sent.line == "POST /T0/hidden-part-of-url/v1/portal/sessions");
    ensure!(sent.body == r#"{"a":1}"# && tried["request"]["body"] == sent.body);
    ensure!(tried["request"]["headers"]["webhook-id"] == sent.header("webhook-id"));
    ensure!(
        tried["outcome"] == "done" && tried["result"] == 7 && tried["response"]["status"] == 201
    );
    for secret in ["secret-token", "hidden-part", sent.header("webhook-signature")] {
        ensure!(!text.contains(secret), "{secret} is in {text}");
    }
    ensure_contains(&bench.run(0, "audit list").await?, "Endpoints.Try")?;

    let sms = async |number: &str| {
        bench.run(1, &format!("endpoint try api sms -i number={number}")).await
    };
    ensure_contains(&sms("+15005550199").await?, "now on the suppression list")?;
    ensure_contains(&sms("15005550199").await?, "is on the suppression list")?;
    ensure_contains(&sms("1.50056E+10").await?, "not a readable phone number")?;
    ensure_contains(&bench.run(1, "endpoint try api").await?, "create, sms")?;
    ensure_contains(
        &bench.run(1, &TRY_CREATE_COMMAND.replace("portal", "..")).await?,
        "not allowed in a path",
    )?;
    bench.run(0, &format!("endpoint put plain --url {}", api.url)).await?;
    let plain = r#"endpoint try plain --data {"to":"+15005550199"}"#;
    ensure_contains(&bench.run(1, plain).await?, "is on the suppression list")?;

    bench.run(0, "workspace create staging --sandbox").await?;
    bench.run(0, &format!("--workspace staging endpoint put plain --url {}", api.url)).await?;
    ensure_contains(
        &bench.run(0, "--workspace staging endpoint try plain").await?,
        "this is a sandbox",
    )?;
    ensure_contains(&bench.run(0, "--workspace staging inbox list").await?, "plain")?;

    // This socket takes the request and never answers.
    let mute = std::net::TcpListener::bind("127.0.0.1:0")?;
    let put = format!("endpoint put mute --url http://{} --timeout 3s", mute.local_addr()?);
    bench.run(0, &put).await?;
    ensure_contains(&bench.run(3, "endpoint try mute").await?, "may have taken effect")?;

    bench.run(0, "sending pause").await?;
    ensure_contains(&bench.run(1, TRY_CREATE_COMMAND).await?, "sending is paused")?;
    ensure!(api.requests("").len() == 2, "{:?}", api.requests(""));
    Ok(())
}

/// Generates an RSA key in PKCS #8, which ring cannot do. Returns `None` without `openssl`.
fn rsa_key() -> Option<String> {
    let mut openssl = std::process::Command::new("openssl");
    let output = openssl
        .args(["genpkey", "-algorithm", "RSA"])
        .output()
        .ok()
        .filter(|output| output.status.success())?;
    String::from_utf8(output.stdout).ok()
}

/// The header and claims of an assertion that was signed with this key.
fn verify(pem: &str, assertion: &str) -> Result<(Value, Value)> {
    let der: String = pem.lines().filter(|line| !line.starts_with('-')).collect();
    let pair = RsaKeyPair::from_pkcs8(&BASE64_STANDARD.decode(der)?).ok().context("the key")?;
    let (message, signature) = assertion.rsplit_once('.').context("no signature")?;
    let key = UnparsedPublicKey::new(&RSA_PKCS1_2048_8192_SHA256, pair.public());
    ensure!(key.verify(message.as_bytes(), &BASE64_URL_SAFE_NO_PAD.decode(signature)?).is_ok());
    let (header, claims) = message.split_once('.').context("no claims")?;
    let read =
        |part| anyhow::Ok(serde_json::from_slice::<Value>(&BASE64_URL_SAFE_NO_PAD.decode(part)?)?);
    Ok((read(header)?, read(claims)?))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_authentication_scheme_and_a_vendors_own_status_codes_work() -> Result<()> {
    let Some(pem) = rsa_key() else {
        skipped("openssl is not installed");
        return Ok(());
    };

    let api = MockApi::start(|request| match request.line.as_str() {
        "POST /token" => (200, json!({ "access_token": "access-token" })),
        "POST /locked" => (423, json!({ "wait": 3_600 })),
        "POST /migrating" => (477, json!({ "wait": "3600" })),
        _ => (200, json!({ "echo": request.header("authorization") })),
    })
    .await?;
    let bench = EndpointFixture::start().await?;

    let authorization = async |auth: &str, flags: &str| {
        bench.endpoint(&format!("{}/api", api.url), &format!("auth: {auth}"), flags).await?;
        let shown = bench.run(0, "endpoint try api").await?;
        let sent = api.requests("/api").pop().context("no request")?;
        let header = sent.header("authorization").to_owned();
        ensure!(!shown.contains(header.split_once(' ').context("no scheme")?.1), "{shown}");
        Ok(header)
    };
    let token_request = || api.requests("/token").pop().map(|r| r.body).unwrap_or_default();
    let oauth = |more: &str| format!("{{ oauth2: {{ token_url: '{}/token', {more} }} }}", api.url);

    let basic = authorization("{ basic: { password: X } }", "--credential username=token").await?;
    ensure!(basic == format!("Basic {}", BASE64_STANDARD.encode("secret-token:X")));

    for audience in ["one", "two"] {
        let auth0 = oauth(&format!(
            "client_id: a, grant: client_credentials, params: {{ audience: {audience} }}"
        ));
        authorization(&auth0, "--credential client_secret=client_secret").await?;
        ensure_contains(
            &token_request(),
            &format!("grant_type=client_credentials&audience={audience}&client_id=a"),
        )?;
    }

    let account =
        json!({ "client_email": "fcm@example.org", "private_key_id": "k1", "private_key": pem });
    bench.files.write("default/account", &account.to_string())?;
    bench.files.write("default/pem", &pem)?;
    let token_url = format!("{}/token", api.url);
    for (more, file, key_id, expected) in [
        (
            "scope: push",
            "account",
            json!("k1"),
            json!(["fcm@example.org", token_url, "push", null]),
        ),
        (
            "client_id: app, subject: ann, audience: crm",
            "pem",
            Value::Null,
            json!(["app", "crm", null, "ann"]),
        ),
    ] {
        let auth = oauth(&format!("grant: jwt_bearer, {more}"));
        let bearer = authorization(&auth, &format!("--credential private_key={file}")).await?;
        ensure!(bearer == "Bearer access-token");

        let form = token_request();
        let start = "grant_type=urn%3Aietf%3Aparams%3Aoauth%3Agrant-type%3Ajwt-bearer&assertion=";
        let (header, claims) = verify(&pem, form.strip_prefix(start).context("the grant")?)?;
        ensure!(header["alg"] == "RS256" && header["kid"] == key_id, "{header}");
        ensure!(
            json!(["iss", "aud", "scope", "sub"].map(|name| &claims[name])) == expected,
            "{claims}"
        );
        ensure!(claims["exp"].as_i64() == claims["iat"].as_i64().map(|issued| issued + 180));
    }

    bench.files.write("default/pem", "not-a-key-but-secret")?;
    let refused = bench.run(1, "endpoint try api").await?;
    ensure!(
        refused.contains("contains no readable key") && !refused.contains("but-secret"),
        "{refused}"
    );

    // A locked record delays only its own action, whereas a busy endpoint pauses them all.
    let rules = "{ retry: status == 423, busy: status == 477, retry_after: body.wait, \
                 operations: { update: { inputs: { id: x }, path: '/{{ id }}' } } }";
    bench.endpoint(&api.url, rules, "").await?;
    bench
        .journey("sync", "update: { to: api, id: '{{ customer.id }}', await: it }", "true")
        .await?;

    for (who, error, is_paused) in
        [("locked", "answered 423 Locked", false), ("migrating", "not count as an attempt", true)]
    {
        send(&bench.client, signal("sync.go", &customer(who), who)).await?;
        until(error, Duration::from_secs(30), async || {
            Ok(bench.timeline(who).await?.contains(error).then_some(()))
        })
        .await?;
        let pending = bench.client.endpoint_states().await?.states.remove(0);
        ensure!(pending.open_until.is_some() == is_paused, "{pending:?}");
    }
    ensure!(api.requests("/locked").len() == 1 && api.requests("/migrating").len() == 1);
    Ok(())
}
