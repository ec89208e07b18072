//! Plants a secret in a message's private data, has everything that sees the email quote it, and
//! then looks for it with every permission.
//!
//! The same requests have a second marker in their ordinary data. Each search must find that one,
//! so that the test cannot pass by looking in the wrong way.

use crate::messaging::transactional::{setup_with_key, until_finished};
use crate::support::disk_search::search;
use crate::support::ensure_contains;
use crate::support::guarded::GuardedCluster;
use crate::support::mailing::{eventually, with_relay};
use crate::support::mock_api::{Files, MockApi};
use anyhow::{Context, Result, ensure};
use axum::body::Bytes;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use parking_lot::Mutex;
use serde_json::{Value, json};
use sojourn_chaos_tests::cluster::HEALTHY_TIMEOUT;
use sojourn_chaos_tests::http;
use sojourn_chaos_tests::mail::{Mail, MailRelay, Step};
use sojourn_chaos_tests::restore::restore_server;
use sojourn_chaos_tests::wait::until;
use sojourn_client::wire::MessageStatus;
use std::collections::BTreeSet;
use std::sync::Arc;

/// These replace `SECRET` and `PUBLIC` in the texts below.
const SECRET: &str = "vq7zk3xw9jh";
const PUBLIC: &str = "pb4ml8ty2cd";

const TEMPLATES: [(&str, &str); 4] = [
    ("reset", "Subject: For {{ vars.name }}\n\n[Reset]({{ vars.link }}) or enter {{ vars.code }}."),
    ("bad_number", "Subject: For {{ vars.name }}\n\n{{ int(vars.code) }}"),
    ("bad_link", "Subject: For {{ vars.name }}\n\n[Reset]({{ vars.code }})"),
    ("bad_subject", "Subject: Enter {{ vars.code }}\n\nHello"),
];

/// Each recipient's name, template and result.
const MESSAGES: [(&str, &str, MessageStatus); 7] = [
    ("ann", "reset", MessageStatus::Sent),
    ("bob", "reset", MessageStatus::Sent),
    ("number", "bad_number", MessageStatus::Failed),
    ("link", "bad_link", MessageStatus::Failed),
    ("subject", "bad_subject", MessageStatus::Failed),
    ("gone", "reset", MessageStatus::Bounced),
    // This one is still waiting, with its encrypted data, when the backup is taken.
    ("blocked", "reset", MessageStatus::Waiting),
];

const SETUP_COMMANDS: &str = "workspace update default --audit-reads true --record-everything
workspace create trial --sandbox
endpoint put sink --url SINK
stream put executions --endpoint sink
stream put messages --endpoint sink --type message.sent --type message.failed --type message.bounced";

/// The reads that use streams, or combine several requests.
const READ_COMMANDS: &str = "export signals
export visits
export executions
export merges
export messages
customer export email=ann@example.org
customer export email=bob@example.org
customer export email=blocked@example.org
message list
alert list --all
audit export --all";

/// The operations whose names start with one of these words change nothing.
const READ_VERBS: [&str; 10] =
    ["get", "list", "find", "count", "why", "timeline", "preview", "report", "traces", "export"];

const READS_THAT_SHOW_PUBLIC_DATA: &str = "messages/get,messages/list,customers/list-messages,\
    executions/get,executions/list,executions/timeline,signal-catalogue/list-recent,\
    export signals,export messages,customer export,inbox,stream";

fn fill(text: &str) -> String {
    text.replace("SECRET", SECRET).replace("PUBLIC", PUBLIC)
}

/// Keeps the bytes of every request, such as the spans that a node exports.
async fn start_collector() -> Result<(String, Arc<Mutex<Vec<u8>>>)> {
    let received: Arc<Mutex<Vec<u8>>> = Arc::default();
    let kept = received.clone();
    let router = axum::Router::new().fallback(move |body: Bytes| {
        kept.lock().extend_from_slice(&body);
        std::future::ready(())
    });
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await?;
    let url = format!("http://{}", listener.local_addr()?);
    tokio::spawn(async move { drop(axum::serve(listener, router).await) });
    Ok((url, received))
}

struct Administrator {
    guarded: GuardedCluster,
    /// Everything that the server has returned, by operation or command.
    seen: Vec<(String, String)>,
}

impl Administrator {
    async fn run(&mut self, command: &str) -> Result<String> {
        let args = Vec::from_iter(command.split(' ').chain(["--json"]));
        let output = self.guarded.expect_exit(&self.guarded.root, 0, &args).await?;
        self.seen.push((command.to_owned(), output.clone()));
        Ok(output)
    }

    /// Returns the response, even if it is an error.
    async fn call(&mut self, operation: &str, body: &Value) -> Result<Value> {
        let url = format!("http://{}/api/v1/{operation}", self.guarded.server().http_address());
        let token = format!("Bearer {}", self.guarded.root);
        let headers = [("Content-Type", "application/json"), ("Authorization", token.as_str())];
        let response = http::post(&url, &headers, &fill(&body.to_string())).await?.body;
        self.seen.push((operation.to_owned(), response.clone()));
        Ok(response.parse().unwrap_or_default())
    }

    async fn get(&mut self, path: &str) -> Result<String> {
        let request = format!("GET {path}");
        let server = self.guarded.server();
        let (status, text) =
            crate::support::guarded::http(server, &request, &self.guarded.root, &[], "").await?;
        ensure!(status == 200, "{text}");
        self.seen.push((path.to_owned(), text.clone()));
        Ok(text.split_once("\r\n\r\n").context("no body")?.1.to_owned())
    }

    /// Sends the request with some fields replaced, and returns the message's ID.
    async fn send(&mut self, who: &str, template: &str, changes: Value) -> Result<String> {
        let response = self.call("messages/send", &request(who, template, changes)).await?;
        Ok(response["message_id"].as_str().with_context(|| response.to_string())?.to_owned())
    }

    async fn connect(&self, integration: &str) -> Result<String> {
        let args = Vec::from_iter(["integration", "put"].into_iter().chain(integration.split(' ')));
        let saved = self.guarded.json(&self.guarded.root, &args).await?;
        Ok(saved["hook_url"].as_str().context("the hook's URL")?.to_owned())
    }

    fn reads_with(&self, marker: &str) -> BTreeSet<&str> {
        let found = self.seen.iter().filter(|(_, text)| text.contains(marker));
        found.map(|(read, _)| read.as_str()).collect()
    }
}

fn identifier(who: &str) -> Value {
    json!({ "name": "email", "value": format!("{who}@example.org") })
}

fn request(who: &str, template: &str, changes: Value) -> Value {
    let mut request = json!({
        "id": "1",
        "customer": identifier(who),
        "template": template,
        "data": { "name": "PUBLIC" },
        "private_data": { "link": "https://app.example.org/SECRET", "code": "SECRET" },
    });
    for (field, value) in changes.as_object().into_iter().flatten() {
        request[field] = value.clone();
    }
    request
}

/// Returns the IDs of the messages, in the order of [`MESSAGES`].
async fn send_messages(admin: &mut Administrator, relay: &MailRelay) -> Result<Vec<String>> {
    let client = admin.guarded.admin()?;
    for (name, text) in TEMPLATES {
        client.put_template(name, text, None, "test").await?;
    }
    relay.refuse_at(Step::End, "gone", &fill("550 5.1.1 no such user for SECRET"));
    relay.refuse_at(Step::End, "blocked", &fill("554 5.7.1 app.example.org/SECRET is listed"));

    let mut ids = Vec::new();
    for (who, template, result) in MESSAGES {
        let id = admin.send(who, template, Value::Null).await?;
        if result != MessageStatus::Waiting {
            let record = until_finished(&client, &id).await?;
            ensure!(record.status() == result, "{record:?}");
        }
        ids.push(id);
    }
    until("the relay has refused the last email", HEALTHY_TIMEOUT, async || {
        let query = json!({ "execution": { "id": ids.last() } });
        let timeline = admin.call("executions/timeline", &query).await?;
        Ok(timeline.to_string().contains("5.7.1").then_some(()))
    })
    .await?;

    // With ordinary data, the same error does quote the value.
    let data = json!({ "data": { "name": "x", "code": "PUBLIC" }, "private_data": null });
    let id = admin.send("cy", "bad_number", data).await?;
    ensure_contains(&until_finished(&client, &id).await?.reason, PUBLIC)?;

    for refused in [
        json!({ "private_data": { "user": { "SECRET": "SECRET" } } }),
        json!({ "private_data": "SECRET" }),
        json!({ "template": "lost" }),
        json!({ "expires_in_seconds": -1 }),
    ] {
        let response = admin.call("messages/send", &request("ann", "reset", refused)).await?;
        ensure!(response["error"].is_string(), "{response}");
    }
    Ok(ids)
}

/// The provider reports a click and a bounce, and Ann replies. Each quotes the email.
async fn quote_emails(admin: &mut Administrator, files: &Files, to_ann: &Mail) -> Result<()> {
    files.write("default/postmark", "user:password")?;
    let events = admin.connect("postmark --credential webhook_secret=postmark").await?;
    let replies = admin.connect("postmark_replies").await?;
    let body = to_ann.part("text/plain");

    let click = json!({
        "RecordType": "Click", "Recipient": "ann@example.org", "MessageID": "p1",
        "OriginalLink": "https://app.example.org/SECRET",
    });
    let bounce = json!({
        "RecordType": "Bounce", "Type": "HardBounce", "ID": 1, "Email": "bob@example.org",
        "Subject": "For PUBLIC", "Details": format!("550 5.1.1 {body}"), "Content": body,
    });
    let reply = json!({
        "From": "ann@example.org", "FromFull": { "Email": "ann@example.org" },
        "To": "shop@example.org", "MessageID": "r1", "Subject": "Re: For PUBLIC",
        "TextBody": format!("It fails.\n> {body}"), "HtmlBody": to_ann.part("text/html"),
        "Headers": [{ "Name": "In-Reply-To", "Value": to_ann.header("Message-ID") }],
    });
    let login = format!("Basic {}", STANDARD.encode("user:password"));
    let headers = [("Content-Type", "application/json"), ("Authorization", login.as_str())];
    for (url, event) in
        [(&events, &click), (&events, &bounce), (&replies, &reply), (&events, &reply)]
    {
        let text = fill(&event.to_string());
        ensure_contains(&text, SECRET)?;
        let response = http::post(url, &headers, &text).await?;
        ensure!(response.status < 300, "{response:?}");
        // A request that has been cut short must not be kept either.
        http::post(url, &headers, &text[..text.len() - 1]).await?;
    }
    Ok(())
}

/// A sandbox keeps emails in the same inbox as `sojourn dev`.
async fn read_inbox(admin: &mut Administrator) -> Result<()> {
    let client = admin.guarded.admin()?.with_workspace("trial");
    client.put_template("reset", TEMPLATES[0].1, None, "test").await?;
    admin.send("ann", "reset", json!({ "workspace": "trial" })).await?;
    let listed = until("the email is in the inbox", HEALTHY_TIMEOUT, async || {
        Ok(client.inbox("", 10).await?.messages.pop())
    })
    .await?;
    let shown = format!("{:?}", client.inbox_message(&listed.id).await?);
    ensure_contains(&shown, "or enter [hidden]")?;
    admin.seen.push(("inbox".to_owned(), shown));
    Ok(())
}

/// Calls every read in the OpenAPI document without arguments, and with each one that it accepts.
async fn call_every_read(admin: &mut Administrator, ids: &[String]) -> Result<()> {
    let mut arguments = vec![
        json!({ "name": "postmark" }),
        json!({ "name": "postmark_replies" }),
        json!({ "hook": "postmark" }),
        json!({ "type": "customer.message_requested" }),
    ];
    for ((who, template, _), id) in MESSAGES.into_iter().zip(ids) {
        arguments.extend([
            json!({ "message_id": id }),
            json!({ "customer": identifier(who) }),
            json!({ "execution": { "id": id } }),
            json!({ "execution": { "customer": identifier(who) } }),
            json!({ "journey": format!("message.{template}") }),
            json!({ "name": format!("message.{template}") }),
            json!({ "name": template, "execution": id }),
        ]);
    }

    let document: Value = admin.get("/api/v1/openapi.json").await?.parse()?;
    for (path, operation) in document["paths"].as_object().context("the API's paths")? {
        let verb = path.rsplit('/').next().unwrap_or_default();
        if !READ_VERBS.iter().any(|read| verb.starts_with(read)) {
            continue;
        }
        let schema = &operation["post"]["requestBody"]["content"]["application/json"]["schema"];
        let reference = schema["$ref"].as_str().unwrap_or_default().trim_start_matches('#');
        let fields = &document.pointer(reference).context("the request's schema")?["properties"];
        let is_accepted = |body: &&Value| {
            body.as_object().into_iter().flatten().all(|(field, _)| fields.get(field).is_some())
        };
        for body in arguments.iter().filter(is_accepted).chain([&json!({})]) {
            admin.call(path.trim_start_matches("/api/v1/"), body).await?;
        }
    }
    Ok(())
}

fn has_only_public_data(data: &std::path::Path) -> Result<()> {
    let places = search(data, &[SECRET], &[])?.places;
    ensure!(places.is_empty(), "{places:?}");
    ensure!(!search(data, &[PUBLIC], &[])?.places.is_empty());
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn private_data_appears_only_in_the_email() -> Result<()> {
    let files = Files::new()?;
    let relay = MailRelay::listen(0).await?;
    let sink = MockApi::start(|_| (200, Value::Null)).await?;
    let (collector, spans) = start_collector().await?;
    let setup = with_relay(setup_with_key(&files)?, &relay.url())
        .many_checkpoints()
        .env("SOJOURN_LOG", "debug")
        .env("OTEL_EXPORTER_OTLP_ENDPOINT", &collector)
        .env("OTEL_EXPORTER_OTLP_PROTOCOL", "http/protobuf")
        .env("OTEL_BSP_SCHEDULE_DELAY", "20")
        .env("NO_PROXY", "*");
    let guarded = GuardedCluster::start_with(1, setup).await?;
    let admin = &mut Administrator { guarded, seen: Vec::new() };
    for command in SETUP_COMMANDS.lines() {
        admin.run(&command.replace("SINK", &sink.url)).await?;
    }

    let ids = send_messages(admin, &relay).await?;
    let to_ann = relay.received().into_iter().next().context("Ann's email")?;
    ensure_contains(&to_ann.part("text/plain"), &fill("or enter SECRET"))?;
    quote_emails(admin, &files, &to_ann).await?;
    let client = admin.guarded.admin()?;
    until("the reply and the bounce are recorded", HEALTHY_TIMEOUT, async || {
        let (ann, bob) = (client.message(&ids[0]).await?, client.message(&ids[1]).await?);
        Ok(ann.replied_at.and(bob.bounced_at))
    })
    .await?;

    // A test email from Ann's execution has no private data, even if the template asks for it.
    let text = "Subject: Test\n\n{{ vars | json }} {{ vars.code | default: 'none' }}";
    let preview = json!({ "text": text, "execution": ids[0] });
    let test = json!({ "preview": preview, "to": "admin@example.org" });
    let response = admin.call("templates/send-test", &test).await?;
    let test_email = relay.received().into_iter().find(|mail| mail.to == "admin@example.org");
    let test_email = test_email.with_context(|| response.to_string())?;
    admin.seen.push(("test email".to_owned(), test_email.part("text/plain")));

    read_inbox(admin).await?;
    call_every_read(admin, &ids).await?;
    for command in READ_COMMANDS.lines() {
        admin.run(command).await?;
    }
    admin.get("/metrics").await?;

    for event in ["message.sent", "message.failed", "message.bounced"] {
        eventually(event, || !sink.bodies_with(event).is_empty()).await?;
    }
    admin.seen.push(("stream".to_owned(), sink.bodies_with("").concat()));
    let traces = || String::from_utf8_lossy(&spans.lock()).into_owned();
    eventually("the attempts are traced", || traces().contains("action email")).await?;
    admin.seen.push(("traces".to_owned(), traces()));

    let place = files.path("backups");
    admin.run(&format!("backup now --to {place}")).await?;
    admin.guarded.cluster.kill(0)?;
    let log = std::fs::read_to_string(admin.guarded.server().stderr_file())?;
    ensure!(log.contains("DEBUG"));
    admin.seen.push(("log".to_owned(), log));

    let leaks = admin.reads_with(SECRET);
    ensure!(leaks.is_empty(), "{leaks:?}");
    let public = admin.reads_with(PUBLIC);
    for read in READS_THAT_SHOW_PUBLIC_DATA.split(',') {
        ensure!(public.iter().any(|one| one.starts_with(read)), "{read} is not in {public:?}");
    }
    has_only_public_data(&admin.guarded.server().data())?;

    let (mut restored, _) = restore_server(&place, setup_with_key(&files)?).await?;
    restored.kill()?;
    has_only_public_data(&restored.data())
}
