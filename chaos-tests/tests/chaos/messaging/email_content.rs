//! Email content and the ways to check it: previews, test sends, trial runs, tracked links and the
//! development inbox.

mod source;

use crate::support::{
    customer, ensure_contains, execution, publish, send, signal, until_execution,
};
use anyhow::{Context, Result, ensure};
use serde_json::json;
use sojourn_chaos_tests::binary;
use sojourn_chaos_tests::cli::Cli;
use sojourn_chaos_tests::mail::{Mail, MailRelay};
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_chaos_tests::wait::until;
use sojourn_client::wire::PreviewTemplateRequest;
use sojourn_client::{Client, ExecutionRef, Read};
use std::process::{Child, Command, Stdio};
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

const PUBLIC_URL: &str = "http://localhost";
const WAIT_TIMEOUT: Duration = Duration::from_secs(120);

const ORDER_JOURNEY: &str = r#"
journey: order
entry: [{ on: shop.ordered }]
instance_key: signal.data.order
variables:
  path: { type: text, from: signal.data.path }
stages:
  - stage: placed
    enter: [{ email: { to: "{{ customer.name | default: '' }} <{{ customer.email }}>", template: thanks } }]
    transitions: [{ to: mailed, on: email.sent }]
  - stage: mailed
    transitions: [{ to: opened, on: email.opened, where: 'signal.data.journey == "order"' }]
  - stage: opened
    transitions:
      - to: clicked
        on: email.clicked
        where: 'signal.data.journey == "order" && signal.data.user_agent != "Scanner" && signal.data.seconds_since_sent < 600'
  - { stage: clicked, end: converted }
"#;

const THANKS_TEMPLATE: &str = r#"Subject: Thanks, {{ customer.name | default: "friend" }}

Dear **{{ customer.name | default: "there" }}**,

<a href="https://example.org{{ vars.path }}?e={{ customer.email }}" style="color: red">Your order</a>

Best wishes,
The shop

[Unsubscribe](unsubscribe:)
"#;

const LINK: &str = "https://example.org/men's/a?e=ann%2Bx%40example.org";

async fn start(tracking: bool) -> Result<(Server, MailRelay, Client)> {
    let relay = MailRelay::listen(0).await?;
    let setup = Setup::default()
        .env("SOJOURN_EMAIL__RELAY", &relay.url())
        .env("SOJOURN_EMAIL__FROM", "shop@example.org")
        .env("SOJOURN_EMAIL__TRACKING", &tracking.to_string())
        .env("SOJOURN_LISTEN__PUBLIC_URL", PUBLIC_URL);
    let server = Server::start(setup).await?;
    let client = server.client()?;
    client.put_template("thanks", THANKS_TEMPLATE, None, "test").await?;
    publish(&client, ORDER_JOURNEY).await?;
    Ok((server, relay, client))
}

/// Places an order and waits until its email has been sent.
async fn order(client: &Client, who: &str, order: &str) -> Result<()> {
    let known = json!({ "name": "Smith, Ann (Sales)", "email": format!("{who}+x@example.org") });
    let data = json!({ "order": order, "path": format!("/men's/{order}") });
    let ordered = signal("shop.ordered", &customer(who), order);
    send(client, ordered.data(&data)?.attributes(&known)?).await?;
    until_execution(client, &customer(who), "order", "is mailed", |e| {
        e.instance.as_deref() == Some(order) && e.stage == "mailed" && e.owed.is_empty()
    })
    .await
    .map(drop)
}

/// An email's text and HTML parts, with the unsubscribe link replaced by the placeholder that
/// previews use.
fn parts(mail: &Mail) -> [String; 2] {
    let header = mail.header("List-Unsubscribe");
    let link = header.trim().trim_matches(['<', '>']);
    ["text/plain", "text/html"].map(|media| {
        let part = mail.part(media).replace(link, &format!("{PUBLIC_URL}/mail/preview"));
        part.trim_end().to_owned()
    })
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_preview_is_what_the_relay_receives() -> Result<()> {
    let (server, relay, client) = start(false).await?;
    order(&client, "ann", "a").await?;
    let mail = relay.received().remove(0);
    ensure!(mail.to == "ann+x@example.org", "{mail:?}");
    ensure!(mail.header("To") == "\"Smith, Ann (Sales)\" <ann+x@example.org>");
    ensure!(mail.header("List-Unsubscribe").contains("/mail/u/"));

    let cli = server.commands();
    let preview = ["template", "preview", "thanks", "--customer", "id=ann"];
    let preview = cli.json(&preview).await?;
    let field = |name: &str| preview["email"][name].as_str().unwrap_or_default().trim_end();
    ensure!(field("subject") == mail.header("Subject"), "{preview}");
    ensure!([field("text"), field("html")] == parts(&mail), "{preview}\n{mail:?}");
    ensure!(preview["warnings"] == json!([]), "{preview}");
    let expected = format!(
        "Dear Smith, Ann (Sales),\n\nYour order ({LINK})\n\nBest wishes,\nThe shop\n\nUnsubscribe ({PUBLIC_URL}/mail/preview)"
    );
    ensure!(field("text") == expected, "{preview}");
    ensure_contains(&server.http("/mail/preview").await?.1, "Nobody was unsubscribed")?;

    // In a preview for a sample customer, missing values use their fallback. Those without one are
    // reported.
    let sample = PreviewTemplateRequest {
        name: "thanks".into(),
        attributes: json!({ "name": null, "email": "a@example.org" }).to_string(),
        ..Default::default()
    };
    let sample = client.preview_template(sample).await?;
    ensure!(sample.missing == ["vars.path"], "{sample:?}");
    ensure!(sample.email.is_some_and(|email| email.subject == "Thanks, friend"));
    cli.expect_exit(1, &["template", "preview", "thanks"]).await?;
    cli.expect_exit(1, &["template", "preview", "thanks", "--customer", "id=nobody"]).await?;
    cli.expect_exit(1, &["template", "test", "thanks", "--to", "me@example.org"]).await?;
    cli.expect_exit(1, &["inbox", "list"]).await?;
    ensure!(relay.received().len() == 1, "{:?}", relay.received());
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_test_email_is_not_tracked_and_not_capped() -> Result<()> {
    let (_server, relay, client) = start(true).await?;
    let cap = "caps: [{ of: email, at_most: 2, within: 7d }]";
    client.put_contact_policy(cap, "test").await?;
    order(&client, "ann", "a").await?;
    let request = PreviewTemplateRequest {
        name: "thanks".into(),
        customer: execution(&client, &customer("ann"), "order").await?.customer,
        journey: "order".into(),
        ..Default::default()
    };
    let preview = client.preview_template(request.clone()).await?.email.unwrap_or_default();
    for _ in 0..3 {
        client.send_test_email(request.clone(), "me@example.org").await?;
    }
    let test = relay.received().remove(3);
    ensure!(test.to == "me@example.org", "{test:?}");
    ensure!(test.part("text/html").trim_end() == preview.html().trim_end(), "{test:?}");
    ensure!(!preview.html().contains("/mail/c/") && !preview.html().contains("/mail/o/"));
    // Test emails do not count towards the frequency cap, so Ann's second real email is still sent.
    order(&client, "ann", "b").await?;

    let two = client.send_test_email(request.clone(), "a@example.org, b@example.org").await;
    ensure!(two.is_err_and(|error| error.is_invalid()));
    relay.refuse("gone", "550 5.1.1 no such user");
    let refused = client.send_test_email(request, "gone@example.org").await;
    ensure_contains(&refused.err().context("it was sent")?.to_string(), "no such user")?;
    ensure!(relay.received().len() == 5, "{:?}", relay.received());
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_layout_reaches_the_relay_and_its_button_is_tracked() -> Result<()> {
    let brand = "From: Acme <news@example.org>\nColour: #0f766e\n\n# Acme\n\n{{ content }}\n\n[Unsubscribe](unsubscribe:)";
    let thanks = "Layout: brand\nFrom: Maya\nReply-To: maya@example.org\nPreheader: On its way\nSubject: Thanks\n\n\
                  [Track it](https://example.org{{ vars.path }}){.button}";
    let (server, relay, client) = start(true).await?;
    let put = async |name: &str, text: &str| client.put_template(name, text, None, "test").await;
    let early = put("thanks", thanks).await.err().context("it was saved")?;
    ensure_contains(&early.to_string(), "layout `brand` does not exist")?;
    put("brand", brand).await?;
    put("thanks", thanks).await?;

    order(&client, "ann", "a").await?;
    let mail = relay.received().remove(0);
    ensure!(mail.header("From") == "Maya <news@example.org>", "{mail:?}");
    ensure!(mail.header("Reply-To") == "maya@example.org", "{mail:?}");
    let [text, html] = parts(&mail);
    let url = "https://example.org/men's/a";
    let expected = format!("Acme\n\nTrack it: {url}\n\nUnsubscribe ({PUBLIC_URL}/mail/preview)");
    ensure!(text == expected, "{text}");
    ensure_contains(&html, "On its way")?;
    ensure_contains(&html, "background-color:#0f766e")?;
    ensure_contains(&visit(&server, &mail, "GET", "c", "Reader").await?, url)?;

    // A change to the layout reaches the next message.
    put("brand", &brand.replace("# Acme", "# Acme Ltd")).await?;
    order(&client, "bob", "b").await?;
    ensure_contains(&relay.received()[1].part("text/plain"), "Acme Ltd")?;

    let used = client.delete_template("brand", "test").await.err();
    ensure_contains(&used.context("it was deleted")?.to_string(), "used by thanks")?;
    ensure!(put("brand", THANKS_TEMPLATE).await.is_err() && put("thanks", brand).await.is_err());
    let listed = server.commands().json(&["template", "list"]).await?;
    ensure!(listed[0]["is_layout"] == true && listed[1]["layout"] == "brand", "{listed}");
    Ok(())
}

/// Visits the first link of a kind in a message, and returns the response's header.
pub(super) async fn visit(
    server: &Server,
    mail: &Mail,
    method: &str,
    kind: &str,
    agent: &str,
) -> Result<String> {
    let html = mail.part("text/html");
    let from_link = &html[html.find(&format!("/mail/{kind}/")).context("no link")?..];
    let path = from_link.split('"').next().unwrap_or_default();
    let request = format!(
        "{method} {path} HTTP/1.1\r\nhost: localhost\r\nuser-agent: {agent}\r\nconnection: close\r\n\r\n"
    );
    let mut stream = TcpStream::connect(server.http_address()).await?;
    stream.write_all(request.as_bytes()).await?;
    let mut response = Vec::new();
    tokio::time::timeout(WAIT_TIMEOUT, stream.read_to_end(&mut response)).await??;
    Ok(String::from_utf8_lossy(&response).into_owned())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn opens_and_clicks_move_only_the_sending_execution_and_ignore_scanners() -> Result<()> {
    let (server, relay, client) = start(true).await?;
    order(&client, "ann", "a").await?;
    order(&client, "ann", "b").await?;
    let mail = relay.received().remove(0);

    let stages = async || -> Result<Vec<String>> {
        let mut stages = Vec::new();
        for instance in ["a", "b"] {
            let which = ExecutionRef::Latest {
                customer: customer("ann"),
                journey: "order".into(),
                instance: Some(instance.into()),
            };
            let found = client.get(&which, Read::default()).await?;
            stages.push(found.execution.unwrap_or_default().stage);
        }
        Ok(stages)
    };

    // The server responds only after applying the tracking signal, so no polling is needed.
    for (method, kind, agent, stage) in [
        ("HEAD", "o", "Mail", "mailed"),
        ("GET", "o", "Mail", "opened"),
        ("HEAD", "c", "Browser", "opened"),
        ("GET", "c", "Scanner", "opened"),
        ("GET", "c", "Browser", "clicked"),
    ] {
        let response = visit(&server, &mail, method, kind, agent).await?;
        if kind == "c" {
            ensure_contains(&response, &format!("location: {LINK}\r\n"))?;
        }
        let found = stages().await?;
        ensure!(found == [stage, "mailed"], "{method} {kind} {agent}: {found:?}");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_report_counts_each_email_once_and_follows_it_to_a_new_version() -> Result<()> {
    let (server, relay, client) = start(true).await?;
    for who in ["ann", "bo", "cy"] {
        order(&client, who, "a").await?;
    }
    let moved = ORDER_JOURNEY.replace("enter: [{ email", "enter: [{ log: placed }, { email");
    publish(&client, &moved).await?;
    order(&client, "di", "a").await?;

    let mails = relay.received();
    for (mail, kind, agent) in [
        (0, "o", "Phone"),
        (0, "o", "Laptop"),
        (0, "c", "Laptop"),
        (0, "c", "Phone"),
        (1, "c", "Blocks images"),
        (3, "o", "Phone"),
    ] {
        visit(&server, &mails[mail], "GET", kind, agent).await?;
    }

    let counts =
        async |version| -> Result<_> {
            let rows =
                client.report("order", version).await?.messages.into_iter().map(|m| {
                    format!("{} {} {} {} {}", m.place, m.label, m.sent, m.opened, m.clicked)
                });
            Ok(rows.collect::<Vec<_>>())
        };
    let all = counts(None).await?;
    let first = counts(Some(1)).await?;
    ensure!(all == ["stage/placed/enter/1 thanks 4 3 2"], "{all:?}");
    ensure!(first == ["stage/placed/enter/0 thanks 3 2 2"], "{first:?}");

    let text = server.commands().expect_exit(0, &["journey", "report", "order"]).await?;
    ensure_contains(&text, "email thanks  placed/enter/1     4       3        2        0       0")?;
    source::agrees_with_the_counts(&server, &relay, &client).await
}

const WELCOME_JOURNEY: &str = r#"
journey: welcome
entry: [{ on: web.signup }]
stages:
  - stage: greeted
    enter: [{ email: { to: "{{ customer.id }}@example.org", template: hello } }]
    transitions: [{ to: lost, on: action.failed }]
  - { stage: lost, end: lost }
"#;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn try_renders_templates_and_fails_as_production_would() -> Result<()> {
    let server = Server::start(Setup::default()).await?;
    let client = server.client()?;
    let attempt = async |attributes: &str| -> Result<_> {
        let tests = format!(
            "tests: [{{ test: t, customer: {{ id: ann }}, steps: [{{ signal: web.signup, attributes: {attributes} }}] }}]"
        );
        let mut tried = client.try_journey(WELCOME_JOURNEY, &tests).await?;
        let mut step = tried.tests.remove(0).steps.remove(0);
        let stage = step.why.and_then(|why| why.execution).unwrap_or_default().stage;
        Ok((tried.passed, step.actions.remove(0), stage))
    };
    let (passed, email, _) = attempt("{}").await?;
    ensure!(!passed && email.error.contains("`hello` does not exist"), "{email:?}");

    let hello = "Subject: Hello {{ customer.name }}\n\nWelcome!";
    client.put_template("hello", hello, None, "test").await?;
    let (passed, email, stage) = attempt("{}").await?;
    ensure!(!passed && stage == "lost", "{stage}");
    ensure_contains(&email.error, "customer.name has never arrived")?;
    let (passed, email, stage) = attempt("{ name: Ann }").await?;
    ensure!(passed && stage == "greeted" && email.subject == "Hello Ann", "{email:?}");
    let (passed, email, _) = attempt("{ name: null }").await?;
    ensure!(passed && email.warnings[0].contains("is empty"), "{email:?}");
    let (passed, email, _) = attempt("{ unsubscribed: true }").await?;
    ensure!(passed && email.warnings[0].contains("unsubscribed"), "{email:?}");
    Ok(())
}

/// A running `sojourn dev`, which is killed when dropped.
struct DevServer(Child);

impl Drop for DevServer {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

async fn collects_mail(nodes: &str) -> Result<()> {
    let folder = tempfile::tempdir()?;
    let log = folder.path().join("log");
    let mut command = Command::new(binary::sojourn()?);
    command
        .args(["dev", "--nodes", nodes, "--shards", "4", "--data"])
        .arg(folder.path().join("data"))
        .args(["--listen", "127.0.0.1:0", "--http", "127.0.0.1:0"])
        .stdin(Stdio::null())
        .stderr(std::fs::File::create(&log)?);
    let _dev = DevServer(command.spawn()?);
    let url = until("dev has started", WAIT_TIMEOUT, async || {
        let log = std::fs::read_to_string(&log)?;
        let rest = log.split_once(" --server ").map(|(_, rest)| rest);
        Ok(rest.and_then(|rest| Some(rest.split_once(' ')?.0.to_owned())))
    })
    .await?;
    let client = Client::connect(&url).await?;
    let cli = Cli::new(&url);
    client.put_template("thanks", THANKS_TEMPLATE, None, "test").await?;
    let published = client.publish(ORDER_JOURNEY, "test").await?;
    // The inbox counts as a relay, so only the lack of tracking gets warnings.
    let [opens, clicks] = &published.problems[..] else {
        anyhow::bail!("expected two warnings: {:?}", published.problems);
    };
    ensure_contains(&opens.message, "opens are not tracked")?;
    ensure_contains(&clicks.message, "clicks are not tracked")?;

    for n in 0..8 {
        order(&client, &format!("c{n}"), "a").await?;
    }
    let output = cli.json(&["inbox", "list"]).await?;
    let listed = output.as_array().context("not a list")?;
    ensure!(listed.len() == 8 && listed[0]["customer"] == "id=c7", "{listed:?}");
    for summary in listed {
        let id = summary["id"].as_str().unwrap_or_default();
        let message = client.inbox_message(id).await?;
        ensure_contains(message.email.unwrap_or_default().text(), "Dear Smith")?;
    }
    ensure!(client.inbox("C3+", 0).await?.messages.len() == 1);

    let test = ["template", "test", "thanks", "--customer", "id=c1", "--to", "me@example.org"];
    let sent = cli.json(&test).await?;
    ensure_contains(&sent["warnings"].to_string(), "listen.public_url")?;
    let newest = cli.json(&["inbox", "show"]).await?;
    ensure!(newest["id"] == sent["inbox_id"] && newest["test"] == true, "{newest}");
    ensure!(newest["email"] == sent["email"], "{newest}");

    cli.expect_exit(0, &["customer", "erase", "id=c1", "--reason", "request"]).await?;
    until("their message and the test are gone", WAIT_TIMEOUT, async || {
        let left = client.inbox("", 0).await?.messages;
        let is_theirs =
            left.iter().any(|m| m.test || m.customer.as_ref().is_some_and(|c| c.value == "c1"));
        Ok((left.len() == 7 && !is_theirs).then_some(()))
    })
    .await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn dev_collects_mail_in_an_inbox() -> Result<()> {
    collects_mail("1").await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn the_inbox_shows_the_mail_of_all_nodes() -> Result<()> {
    collects_mail("3").await
}
