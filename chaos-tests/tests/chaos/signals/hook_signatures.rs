//! Public-key signatures, tokens, Basic authentication and Amazon SNS. Python's `cryptography`
//! makes the public-key signatures.

use crate::signals::preset_sequences::{KeyHost, TOPIC};
use crate::support::ensure_contains;
use crate::support::mock_api::{EndpointFixture, MockApi};
use crate::support::senders::{post, put_hook, python, request, run_script};
use anyhow::{Context, Result, ensure};
use base64::Engine as _;
use base64::prelude::{BASE64_STANDARD, BASE64_URL_SAFE_NO_PAD};
use ring::hmac;
use serde_json::{Map, Value, json};

const MAPPING: &str = "type: '\"app.paid\"'\ncustomer: { id: body.id }";

async fn hook(bench: &EndpointFixture, verify: &str, secret: &str) -> Result<String> {
    let document = format!("verify: {verify}\n{MAPPING}\ndata: headers");
    let file = bench.files.write("hook.yaml", &document)?;
    bench.files.write("default/key", secret)?;
    let words = format!("app --file {file} --secret-file key");
    put_hook(&bench.server.commands(), &words).await
}

async fn each_algorithm_accepts_only_its_own_signature(bench: &EndpointFixture) -> Result<()> {
    let Some(signer) = python("signatures.py") else {
        return Ok(());
    };
    let body = json!({ "id": "ann" });
    let cases = run_script(signer, json!({ "body": body.to_string() })).await?;
    let cases: Vec<(String, String, String, u16)> = serde_json::from_value(cases)?;
    for (by, key, signature, status) in cases {
        let verify = format!("{{ by: {by}, given: headers.signature }}");
        let url = hook(bench, &verify, &key).await?;
        let headers = [("signature", signature.as_str())];
        let genuine = post(&url, &headers, &body).await?;
        genuine.with_status(status).context(format!("{by} {key}"))?;
        let changed = post(&url, &headers, &json!({ "id": "bo" })).await?;
        changed.with_status(status.max(401)).context(by)?;
    }
    Ok(())
}

async fn basic_authentication_is_checked_and_hidden(bench: &EndpointFixture) -> Result<()> {
    let url = hook(bench, "{ by: basic }", "app:old\napp:new:password").await?;
    let body = json!({ "id": "ann" });
    post(&url, &[], &body).await?.with_status(401)?;
    for (credentials, status) in
        [("app:old", 200), ("app:new:password", 200), ("app:new", 401), ("other:old", 401)]
    {
        let encoded = BASE64_STANDARD.encode(credentials);
        let header = format!("Basic {encoded}");
        let response = post(&url, &[("authorization", &header)], &body).await?;
        response.with_status(status).context(credentials)?;
    }
    let signals = crate::support::senders::received_signals(&bench.client, "app").await?;
    let data = signals
        .iter()
        .map(|s| serde_json::from_slice(&s.data))
        .collect::<Result<Vec<Value>, _>>()?;
    let mut headers = data.iter().filter_map(|data| data.get("authorization"));
    ensure!(headers.clone().count() > 0 && headers.all(|header| header == "[hidden]"));
    Ok(())
}

async fn sns_trusts_only_its_topic_and_service(bench: &EndpointFixture) -> Result<()> {
    let Some(signer) = python("vendors.py") else {
        return Ok(());
    };
    let host = KeyHost::bind().await?;
    let elsewhere = MockApi::start(|_| (200, Value::Null)).await?;

    let refused = "integration add amazon_ses --set topic=arn:aws:sns:s3-us-west-2:1:mail";
    ensure_contains(&bench.run(1, refused).await?, "expected a topic's ARN")?;

    let add = format!("integration add amazon_ses --set topic={TOPIC} --url");
    let args: Vec<&str> = add.split(' ').chain([host.url.as_str()]).collect();
    let added = bench.server.commands().json(&args).await?;
    let url = added["hook_url"].as_str().context("no URL")?;

    let other_certificate = host.certificate_url().replace(&host.url, &elsewhere.url);
    let confirmation =
        |kind: &str| json!({ "Type": kind, "Token": kind, "SubscribeURL": elsewhere.url });
    let mut foreign = confirmation("SubscriptionConfirmation");
    foreign["TopicArn"] = TOPIC.replace("123456789012", "210987654321").into();
    let cases = [
        (foreign, 401),
        (json!({ "SigningCertURL": other_certificate }), 401),
        (json!({ "SigningCertURL": host.url.clone() + "/own.pem" }), 401),
        (json!({ "SignatureVersion": "3" }), 401),
        (confirmation("SubscriptionConfirmation"), 200),
        (confirmation("UnsubscribeConfirmation"), 200),
        (json!({ "SignatureVersion": "2", "Subject": "Für Ann" }), 200),
        (json!({ "Subject": null }), 200),
    ];

    let bounce = |address: String| {
        let bounce = json!({ "bounceType": "Permanent", "bouncedRecipients": [{ "emailAddress": address }] });
        json!({ "notificationType": "Bounce", "bounce": bounce }).to_string()
    };
    let mut requests = Map::new();
    for (n, (envelope, _)) in cases.iter().enumerate() {
        let one = json!({ "body": bounce(format!("p{n}@example.org")), "envelope": envelope });
        requests.insert(format!("amazon_ses#{n}"), one);
    }
    let signed = host.sign(signer, requests).await?;

    let send = async |body: &str| {
        let headers = [("content-type", "text/plain; charset=UTF-8")];
        request("POST", url, &headers, body.as_bytes()).await
    };
    for (n, (envelope, status)) in cases.iter().enumerate() {
        let body = signed.body(&format!("amazon_ses#{n}"));
        let changed = send(&body.replace("example.org", "example.net")).await?;
        changed.with_status(401).context(envelope.to_string())?;
        let genuine = send(body).await?;
        genuine.with_status(*status).context(envelope.to_string())?;
    }

    let raw_delivery = send(&bounce("raw@example.org".to_owned())).await?;
    raw_delivery.with_status(401)?;

    let listed = bench.client.suppressions(Default::default()).await?;
    let mut listed: Vec<_> = listed.suppressions.iter().map(|s| &s.address).collect();
    listed.sort();
    ensure!(listed == ["p6@example.org", "p7@example.org"], "{listed:?}");
    ensure!(elsewhere.requests("").is_empty());

    let topic = TOPIC.replace(':', "%3A");
    let expected = [
        "/SimpleNotificationService-1a2b.pem".to_owned(),
        format!("/?Action=ConfirmSubscription&TopicArn={topic}&Token=SubscriptionConfirmation"),
    ];
    ensure!(signed.fetched() == expected, "{:?}", signed.fetched());

    // Unknown certificates cause only a few requests, and do not affect the known one.
    let genuine = signed.body("amazon_ses#7");
    for n in 0..6 {
        let unknown = genuine.replace("-1a2b.pem", &format!("-{n}.pem"));
        send(&unknown).await?.with_status(503)?;
    }
    ensure!(signed.fetched().len() == 4, "{:?}", signed.fetched());
    send(genuine).await?.with_status(200)?;
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn hooks_verify_public_keys_passwords_and_sns_messages() -> Result<()> {
    let bench = EndpointFixture::start().await?;
    each_algorithm_accepts_only_its_own_signature(&bench).await?;
    basic_authentication_is_checked_and_hidden(&bench).await?;
    sns_trusts_only_its_topic_and_service(&bench).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn hooks_refuse_token_extensions_and_warn_without_an_audience() -> Result<()> {
    let bench = EndpointFixture::start().await?;
    bench.files.write("default/key", "shared")?;

    let sign = |header: &Value, audience: &str| {
        let claims = json!({ "iss": "shop", "aud": [audience], "nbf": "1700000000", "exp": 1e11 });
        let parts = [header, &claims].map(|part| BASE64_URL_SAFE_NO_PAD.encode(part.to_string()));
        let signed = parts.join(".");
        let key = hmac::Key::new(hmac::HMAC_SHA256, b"shared");
        let signature = BASE64_URL_SAFE_NO_PAD.encode(hmac::sign(&key, signed.as_bytes()));
        format!("{signed}.{signature}")
    };
    let plain = json!({ "alg": "HS256" });
    let extended = json!({ "alg": "HS256", "crit": ["a"], "a": 1 });

    let cli = bench.server.commands();
    let body = json!({ "id": "ann" });
    for (claims, accepts_any) in [("iss: shop", true), ("aud: app", false)] {
        let document = format!(
            "verify: {{ by: jwt, given: headers.token, claims: {{ {claims} }} }}\n{MAPPING}"
        );
        let file = bench.files.write("hook.yaml", &document)?;
        let put = ["hook", "put", "app", "--file", &file, "--secret-file", "key"];
        let saved = cli.json(&put).await?;
        for reply in [&saved, &cli.json(&["hook", "show", "app"]).await?] {
            let warns = reply["warnings"].to_string().contains("no audience");
            ensure!(warns == accepts_any, "{reply}");
        }

        let url = saved["address"].as_str().context("no URL")?;
        for (token, status) in [
            (sign(&plain, "app"), 200),
            (sign(&extended, "app"), 401),
            (sign(&plain, "other"), if accepts_any { 200 } else { 401 }),
        ] {
            let response = post(url, &[("token", &token)], &body).await?;
            response.with_status(status).context(token)?;
        }
    }
    Ok(())
}
