//! General hooks: batches, encodings, IDs, documents and their checks.

use crate::support::guarded::GuardedCluster;
use crate::support::mock_api::Files;
use crate::support::senders::{
    FORM, GZIP, describe_signals, gzip, post, put_hook, received_signals, request, use_types,
};
use crate::support::{ensure_contains, publish, until_execution};
use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use sojourn_chaos_tests::hook::hmac_sha256;
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_chaos_tests::wait::until;
use sojourn_client::{Identifier, Read};
use std::time::Duration;

async fn put_document(server: &Server, name: &str, text: &str, flags: &str) -> Result<String> {
    let file = server.scratch().join(format!("{name}.yaml"));
    std::fs::write(&file, text)?;
    let words = format!("{name} --file {} {flags}", file.display());
    put_hook(&server.commands(), words.trim()).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_batch_keeps_its_good_events_and_lists_the_others() -> Result<()> {
    let mut server = Server::start(Setup::default()).await?;
    let client = server.client()?;
    let commands = server.commands();
    use_types(&client, &["mail.open", "mail.click"]).await?;
    let url = put_hook(
        &commands,
        "mail --each /events --type mail. --type-at /event --customer email=/email --customer crm=/crm --id-at /id",
    )
    .await?;
    let batch = json!({ "events": [
        { "id": 1, "event": "open", "email": "a@example.org" },
        { "id": 2, "event": "open" },
        "junk",
        { "id": 1, "event": "click", "email": "a@example.org", "crm": 7 },
        { "id": 1, "event": "open", "email": "a@example.org", "other": "content" },
    ] });
    let first = post(&url, &[], &batch).await?.with_status(200)?.json();
    let expected = json!({ "accepted": 2, "no_customer": 1, "invalid": 1, "conflict": 1 });
    ensure!(first["counts"] == expected, "{first}");
    let signals = describe_signals(&received_signals(&client, "mail").await?);
    ensure!(
        signals == ["mail.click email=a@example.org crm=7", "mail.open email=a@example.org"],
        "{signals:?}"
    );

    // Failures stay listed after any number of successful deliveries.
    for _ in 0..40 {
        request("GET", &url, &[], b"").await?.with_status(200)?;
    }
    let shown = commands.expect_exit(0, &["hook", "show", "mail"]).await?;
    ensure_contains(&shown, "/email: it is missing")?;
    ensure_contains(&shown, "same ID but different content")?;
    let (_, metrics) = server.http("/metrics").await?;
    ensure_contains(
        &metrics,
        r#"sojourn_hook_events_total{hook="mail",outcome="no_customer",workspace="default"} 1"#,
    )?;

    server.kill()?;
    server.restart().await?;
    let retry = post(&url, &[], &batch).await?.with_status(200)?.json();
    ensure!(retry["counts"]["duplicate"] == 2, "{retry}");

    // This request has more events than fit in one internal batch, and more than the hook's rate
    // limit allows per second.
    let events = (0..1_200).map(|n| json!({ "id": n, "event": "sent", "crm": n % 50 }));
    let large = json!({ "events": events.collect::<Vec<_>>() });
    let url =
        put_hook(&commands, "bulk --each /events --type mail.sent --customer crm=/crm --rate 1")
            .await?;
    let accepted = post(&url, &[], &large).await?.with_status(200)?.json();
    ensure!(accepted["counts"] == json!({ "unused": 1_200 }), "{accepted}");
    let limited = post(&url, &[], &large).await?.with_status(429)?;
    ensure_contains(&limited.head, "retry-after: 1")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn forms_multipart_and_gzip_are_decoded_within_limits() -> Result<()> {
    let server = Server::start(Setup::default()).await?;
    let client = server.client()?;
    let commands = server.commands();
    let url = put_hook(
        &commands,
        "list --type list. --type-at /type --customer email=/data/email --time-at /at --time-zone Europe/Amsterdam \
         --id-at header:X-Id --id-at /data/email",
    )
    .await?;
    let id = ("x-id", "1");
    let form = b"type=form&at=2026-03-02+11%3A00%3A00&data%5Bemail%5D=a%2Bb%40example.org&tag[]=x&tag[]=%C3%A9";
    let below = format!("{url}/any/path");
    request("PUT", &below, &[FORM, id], form).await?.with_status(200)?;

    let part = |name: &str, value: &str| {
        format!("--b\r\nContent-Disposition: form-data; name={name}\r\n\r\n{value}\r\n")
    };
    let parts = [
        part("\"type\"", "multipart"),
        part("at", "1772445600"),
        part("\"data[email]\"", "m@example.org"),
        part("\"cv\"; filename=\"a;b.txt\"", "one\r\ntwo"),
        "--b--\r\n".to_owned(),
    ];
    let multipart = ("content-type", "multipart/form-data; boundary=b");
    let sent = request("POST", &url, &[multipart, id], parts.concat().as_bytes()).await?;
    sent.with_status(200)?;

    // curl labels JSON as a form by default.
    let plain = br#"{"type":"gzip","at":"2026-03-02T10:00:00Z","data":{"email":"g@example.org"}}"#;
    let sent = request("POST", &url, &[FORM, GZIP, id], &gzip(plain)?).await?;
    sent.with_status(200)?;

    let signals = received_signals(&client, "list").await?;
    ensure!(signals.len() == 3, "{signals:?}");
    ensure!(signals.iter().all(|s| s.time == Some(1_772_445_600_000_000)));
    let of = |kind: &str| signals.iter().find(|s| s.r#type == kind).context("missing");
    let data = |kind: &str| anyhow::Ok(serde_json::from_slice::<Value>(&of(kind)?.data)?);
    ensure!(of("list.form")?.id == "list.form|1|a+b@example.org");
    ensure!(data("list.form")?["tag"] == json!(["x", "é"]));
    let file = json!({ "filename": "a;b.txt", "content_type": "", "size": 8 });
    ensure!(data("list.multipart")?["cv"] == file);

    let inflated = gzip(&vec![b' '; (4 << 20) + 1])?;
    for (headers, body, status) in [
        (GZIP, inflated.as_slice(), 413),
        (GZIP, b"a=b".as_slice(), 400),
        (("content-encoding", "br"), b"a=b".as_slice(), 415),
        (multipart, b"--b\r\nunfinished".as_slice(), 400),
        (FORM, b"a=%FF".as_slice(), 400),
    ] {
        request("POST", &url, &[headers], body).await?.with_status(status)?;
    }
    ensure!(client.hook("list").await?.failures.len() == 5);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_identical_body_without_an_id_is_a_retry_only_for_a_while() -> Result<()> {
    let server = Server::start(Setup::default().with_faults()).await?;
    use_types(&server.client()?, &["desk.open"]).await?;
    let url = put_hook(&server.commands(), "desk --type desk.open --customer id=/id").await?;
    for (minutes, outcome) in
        [(0, "accepted"), (5, "duplicate"), (31, "accepted"), (35, "duplicate")]
    {
        server.faults()?.set_clock_ahead(minutes * 60_000_000)?;
        let answer = post(&url, &[], &json!({ "id": 1 })).await?.json();
        ensure!(answer["outcome"] == outcome, "{minutes}: {answer}");
    }
    Ok(())
}

const TICKETS: &str = r#"
verify: { by: equals, given: body.token }
handshake: { when: has(query.challenge), echo: query.challenge }
each: body.changes
where: item.status != "spam"
type: '"desk." + item.status'
customer: { email: [item.requester, body.owner] }
data: { status: item.status, request: body }
attributes: { last_status: item.status }
answer: { status: 202, type: text/xml, body: <ok/> }
"#;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_document_verifies_filters_maps_and_answers() -> Result<()> {
    let server = Server::start(Setup::default().env("DESK", "old-secret\nnew-secret")).await?;
    let client = server.client()?;
    let commands = server.commands();
    let journey = "
journey: ticket
entry: [{ on: desk.open }]
stages:
  - { stage: open, transitions: [{ to: held, on: desk.hold }] }
  - { stage: held, transitions: [{ to: reopened, on: desk.open }] }
  - { stage: reopened, end: done }
";
    publish(&client, journey).await?;
    let url = put_document(&server, "desk", TICKETS, "--secret-env DESK").await?;

    let echoed = request("GET", &format!("{url}?challenge=%3Cb%3E"), &[], b"").await?;
    ensure!(echoed.body == "<b>", "{echoed:?}");
    ensure_contains(&echoed.head, "content-type: text/plain")?;
    for method in ["GET", "HEAD", "POST"] {
        request(method, &url, &[], b"").await?.with_status(200)?;
    }

    let changes = ["open", "hold", "spam", "open"].map(|status| json!({ "status": status }));
    let body =
        |token: &str| json!({ "token": token, "owner": "ann@example.org", "changes": changes });
    post(&url, &[], &body("near-secret")).await?.with_status(401)?;
    ensure!(received_signals(&client, "desk").await?.is_empty());
    let answer = post(&url, &[], &body("new-secret")).await?.with_status(202)?;
    ensure!(answer.body == "<ok/>", "{answer:?}");
    let ann = Identifier::new("email", "ann@example.org");
    until_execution(&client, &ann, "ticket", "reopens", |e| e.stage == "reopened").await?;
    let customer = client.customer(&ann, Read::default()).await?;
    ensure!(customer.attributes.contains_key("last_status"), "{customer:?}");

    let shown = commands.json(&["hook", "show", "desk"]).await?;
    let counts = json!({ "accepted": 3, "ignored": 1, "handshake": 4, "unauthorized": 1 });
    ensure!(shown["counts"] == counts, "{shown}");
    let everything = format!("{shown} {:?}", received_signals(&client, "desk").await?);
    ensure!(!everything.contains("-secret"), "{everything}");
    ensure_contains(&everything, "[hidden]")?;

    // The size limit also covers a value that is copied into each event's identifier.
    let copying = "each: body.events\ntype: body.type\ncustomer: { id: body.owner }\n";
    let copying = put_document(&server, "copying", copying, "").await?;
    let large = json!({ "type": "a.b", "owner": "x".repeat(200_000), "events": vec![0; 100] });
    post(&copying, &[], &large).await?.with_status(413)?;

    let update = ["hook", "put", "desk", "--type", "a.b", "--customer", "id=/id"];
    ensure_contains(&commands.expect_exit(1, &update).await?, "or add --unsigned")?;
    let with_secret = [&update[..], &["--secret-env", "DESK"]].concat();
    ensure_contains(&commands.expect_exit(2, &with_secret).await?, "add --signed or --hmac")?;

    let files = Files::new()?;
    files.write("site/hooks/desk.yaml", "hook: desk\ntype: a.b\ncustomer: { id: /id }\n")?;
    let site = files.path("site");
    let apply = ["apply", &site, "--on-drift", "overwrite"];
    ensure_contains(&commands.expect_exit(1, &apply).await?, "or add --unsigned")?;
    commands.expect_exit(0, &[&apply[..], &["--unsigned", "--dry-run"]].concat()).await?;
    post(&url, &[], &json!({ "id": "1" })).await?.with_status(401)?;

    let unsigned = [&update[..], &["--unsigned"]].concat();
    commands.expect_exit(0, &unsigned).await?;
    post(&url, &[], &json!({ "id": "1" })).await?.with_status(200)?;
    commands.expect_exit(0, &["hook", "delete", "desk"]).await?;
    ensure!(put_document(&server, "desk", TICKETS, "--secret-env DESK").await? != url);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn signature_timestamps_expire_and_a_missing_secret_returns_503() -> Result<()> {
    let server = Server::start(Setup::default()).await?;
    let document = r#"
verify:
  by: hmac-sha256
  given: pairs["x-signature"].v1
  time: pairs["x-signature"].t
  over: time + "." + raw
type: '"pay.paid"'
customer: { id: body.id }
"#;
    let secret = server.scratch().join("secret");
    let flags = format!("--secret-file {}", secret.display());
    let url = put_document(&server, "pay", document, &flags).await?;

    let body = json!({ "id": 1 });
    let send = async |age: i64| {
        let at = jiff::Timestamp::now().as_second() - age;
        let mac = hmac_sha256(b"key", format!("{at}.{body}").as_bytes());
        let hex: String = mac.iter().map(|b| format!("{b:02x}")).collect();
        let header = format!("t={at},v1=00,v1={hex}");
        post(&url, &[("x-signature", &header)], &body).await
    };

    let missing = send(0).await?.with_status(503)?;
    ensure!(!missing.body.contains("secret"), "{missing:?}");
    std::fs::write(&secret, "")?;
    send(0).await?.with_status(503)?;

    std::fs::write(&secret, "key\n")?;
    for (age, status) in [(3_600, 401), (-3_600, 401), (0, 200)] {
        send(age).await?.with_status(status)?;
    }
    post(&url, &[], &body).await?.with_status(401)?;
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn mistakes_in_a_document_are_refused_with_their_line() -> Result<()> {
    let server = Server::start(Setup::default()).await?;
    let valid = "type: body.type\ncustomer: { id: body.id }\n";
    for (more, message) in [
        ("eahc: body", "line 3: unknown key `eahc`"),
        ("id: bdoy.id", "line 3: id: unknown name `bdoy`"),
        ("each: item.events", "unknown name `item`"),
        ("verify: { by: md5, given: body.s }", "not one of hmac-sha256"),
        ("verify: { by: hmac-sha1, given: body.s, time: body.t }", "must include `time`"),
        ("verify: { by: hmac-sha1, given: body.s }", "secret_env or secret_file"),
        ("verify: { by: jwt, given: body.s, jwks: 'https://example.com/k' }", "needs `claims`"),
        ("answer: { type: text/html }", "not one of text/plain"),
    ] {
        let refused = put_document(&server, "bad", &format!("{valid}{more}\n"), "").await;
        ensure_contains(&format!("{:?}", refused.err().context(more)?), message)?;
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_cloud_event_sets_attributes() -> Result<()> {
    let server = Server::start(Setup::default()).await?;
    let url = format!("http://{}/events", server.http_address());
    let structured = [("content-type", "application/cloudevents+json")];
    for (id, attributes, status) in [
        ("1", json!({ "plan": "gold" }), 200),
        ("2", json!(r#"{"seats":3}"#), 200),
        ("3", json!("gold"), 422),
    ] {
        let event = json!({
            "specversion": "1.0", "id": id, "source": "shop", "type": "shop.seen", "customer": "id=1",
            "customerattributes": attributes,
        });
        post(&url, &structured, &event).await?.with_status(status)?;
    }
    let client = server.client()?;
    let who = Identifier::new("id", "1");
    let attributes = client.customer(&who, Read::default()).await?.attributes;
    ensure!(attributes.keys().eq(["plan", "seats"]), "{attributes:?}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_cloud_event_edits_a_list_on_request() -> Result<()> {
    let server = Server::start(Setup::default()).await?;
    let url = format!("http://{}/events", server.http_address());
    let structured = [("content-type", "application/cloudevents+json")];
    for (tag, flag, status) in
        [("a", json!(true), 200), ("b", json!("true"), 200), ("c", json!("maybe"), 422)]
    {
        let event = json!({
            "specversion": "1.0", "id": tag, "source": "shop", "type": "shop.seen", "customer": "id=1",
            "customerattributes": { "tags": { "$add": [tag] } }, "editlists": flag,
        });
        post(&url, &structured, &event).await?.with_status(status)?;
    }

    let customer = server.commands().json(&["customer", "show", "id=1"]).await?;
    ensure!(customer["tags"] == json!(["a", "b"]), "{customer}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_guarded_cluster_accepts_hooks_and_write_keys_but_limits_their_secrets() -> Result<()> {
    let guarded = GuardedCluster::start().await?;
    use_types(&guarded.admin()?, &["shop.seen", "app.Seen"]).await?;
    let token = guarded.token_with("default", &["signals.define"]).await?;
    let put = ["hook", "put", "shop", "--type", "shop.seen", "--customer", "id=/id"];
    let saved = guarded.json(&token, &put).await?;
    let url = saved["address"].as_str().context("no address")?;
    let answer = post(url, &[], &json!({ "id": 1 })).await?.json();
    ensure!(answer["outcome"] == "accepted", "{answer}");

    let key = ["hook", "put", "app", "--segment", "server"];
    let key = &guarded.json(&token, &key).await?["write_key"];
    let track = json!({ "writeKey": key, "userId": 1, "event": "Seen" });
    let url = format!("http://{}/v1/track", guarded.server().http_address());
    let answer = post(&url, &[], &track).await?.json();
    ensure!(answer["counts"]["accepted"] == 1, "{answer}");

    let with_secret = [&put[..], &["--hmac", "X-Signature", "--secret-env", "OTHER"]].concat();
    ensure_contains(&guarded.expect_exit(&token, 1, &with_secret).await?, "cluster.access")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_erasure_removes_payloads_from_the_deliveries() -> Result<()> {
    let server = Server::start(Setup::default()).await?;
    let client = server.client()?;
    let commands = server.commands();
    use_types(&client, &["shop.seen"]).await?;
    let words = "shop --each /events --type shop.seen --customer id=/id";
    let url = put_hook(&commands, words).await?;
    let batch = json!({ "events": [{ "id": "lovelace" }, { "name": "lovelace" }] });
    post(&url, &[], &batch).await?.with_status(200)?;
    let shown = async || anyhow::Ok(format!("{:?}", client.hook("shop").await?));
    ensure_contains(&shown().await?, "lovelace")?;
    let erase = ["customer", "erase", "id=lovelace", "--reason", "request"];
    commands.expect_exit(0, &erase).await?;
    until("the payloads are gone", Duration::from_secs(30), async || {
        Ok((!shown().await?.contains("lovelace")).then_some(()))
    })
    .await
}
