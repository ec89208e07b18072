//! The email, record and signal actions: their content, and how their results reach the journey.

use crate::support::{customer, execution, publish, send, signal, until_execution};
use anyhow::{Context, Result, ensure};
use sojourn_chaos_tests::hook::Hook;
use sojourn_chaos_tests::http;
use sojourn_chaos_tests::mail::MailRelay;
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_client::wire::{Endpoint, Status};
use sojourn_client::{Client, Read, Signal};
use std::time::Duration;

async fn with_relay() -> Result<(Server, MailRelay, Client)> {
    let relay = MailRelay::listen(0).await?;
    let setup = Setup::default()
        .env("SOJOURN_EMAIL__RELAY", &relay.url())
        .env("SOJOURN_EMAIL__FROM", "The shop <shop@example.org>");
    let server = Server::start(setup).await?;
    let client = server.client()?;
    Ok((server, relay, client))
}

/// A sign-up signal with these attributes.
fn sign_up_signal(who: &str, attributes: &serde_json::Value) -> Result<Signal> {
    Ok(signal("web.signup", &customer(who), who).attributes(attributes)?)
}

const WELCOME_JOURNEY: &str = r#"
journey: welcome
entry: [{ on: web.signup }]
stages:
  - stage: greeted
    enter: [{ email: { to: "{{ customer.email }}", template: hello, with: { code: "A&B" } } }]
    transitions:
      - { to: informed, on: email.sent, where: 'signal.data.template == "hello"' }
      - { to: lost, on: email.bounced, keep: { why: signal.data.error } }
  - stage: informed
    enter:
      - email:
          to: "{{ customer.email }}"
          subject: "Your name,\n{{ customer.name }}"
          html: "<p>{{ customer.name }}</p>"
    end: done
  - { stage: lost, end: lost }
"#;

const HELLO_TEMPLATE: &str = "Subject: Hello {{ customer.name }}\n\nDear **{{ customer.name }}**, your code is [{{ vars.code }}](https://example.org/{{ vars.code }}).\n";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_email_matches_its_template_and_customer_text_is_escaped() -> Result<()> {
    let (server, relay, client) = with_relay().await?;
    relay.refuse("gone", "550 nobody of that name");
    let folder = tempfile::tempdir()?;
    let file = folder.path().join("hello.md");
    std::fs::write(&file, HELLO_TEMPLATE)?;
    let put = ["template", "put", "hello", &file.display().to_string()];
    let put = server.run(put).await?;
    ensure!(put.status.success(), "{put:?}");
    publish(&client, WELCOME_JOURNEY).await?;
    let name = "Ann <b>\r\nBcc: all@example.org";
    let ann = serde_json::json!({ "email": "ann@example.org", "name": name });
    send(&client, sign_up_signal("ann", &ann)?).await?;
    until_execution(&client, &customer("ann"), "welcome", "has both", |e| {
        e.status() == Status::Completed && e.owed.is_empty()
    })
    .await?;
    let got = relay.received();
    ensure!(got.len() == 2, "{got:?}");
    let first = &got[0];
    let second = &got[1];
    ensure!(first.to == "ann@example.org" && first.header("Bcc").is_empty(), "{first:?}");
    ensure!(first.header("From") == "\"The shop\" <shop@example.org>", "{}", first.raw);
    ensure!(first.header("Subject") == "Hello Ann <b> Bcc: all@example.org", "{}", first.raw);
    let text = first.part("text/plain");
    ensure!(text.contains("A&B (https://example.org/A%26B)"), "{text}");
    let html = first.part("text/html");
    ensure!(html.contains("<strong>Ann &lt;b&gt;"), "{html}");
    ensure!(html.contains("<a href=\"https://example.org/A%26B\">A&amp;B</a>"), "{html}");
    ensure!(second.part("text/html").contains("<p>Ann &lt;b&gt;"), "{}", second.raw);
    ensure!(second.header("Subject").starts_with("Your name, Ann"), "{}", second.raw);

    let gone = serde_json::json!({ "email": "gone@example.org", "name": "Gone" });
    send(&client, sign_up_signal("gone", &gone)?).await?;
    // The bounce signal is processed before the action's failure, so wait for both the stage and
    // the incident.
    until_execution(&client, &customer("gone"), "welcome", "is lost", |e| {
        e.stage == "lost" && e.incident.is_some()
    })
    .await?;
    // An unsubscribed customer gets no email, and the timeline records why.
    let no = serde_json::json!({ "email": "eve@example.org", "name": "Eve", "unsubscribed": true });
    send(&client, sign_up_signal("eve", &no)?).await?;
    let eve = customer("eve");
    until_execution(&client, &eve, "welcome", "owes nothing", |e| e.owed.is_empty()).await?;
    ensure!(execution(&client, &eve, "welcome").await?.stage == "greeted");
    ensure!(relay.received().len() == 2, "{:?}", relay.received());
    let shown = server.run(["execution", "timeline", "--customer", "id=eve"]).await?;
    let shown = String::from_utf8_lossy(&shown.stdout).into_owned();
    ensure!(shown.contains("unsubscribed"), "{shown}");
    Ok(())
}

const ORDER_JOURNEY: &str = r#"
journey: order
entry: [{ on: shop.paid }]
stages:
  - stage: paid
    enter:
      - email: { to: "{{ customer.id }}@example.org", subject: Thanks, text: Thank you }
    leave: [{ log: bye }]
    transitions: [{ to: packed, on: shop.packed }]
  - stage: packed
    enter:
      - update: { to: crm, record: contact, id: "{{ customer.id }}", fields: { orders: 1 }, await: crm }
      - signal: { to: "id=boss", type: shop.order.ready, data: { of: "{{ customer.id }}" } }
      - signal: { type: shop.thanked }
    transitions: [{ to: thanked, on: shop.thanked }]
  - { stage: thanked, end: done }
"#;

const BOSS_JOURNEY: &str = r#"
journey: boss
entry: [{ on: shop.order.ready }]
instance_key: signal.data.of
stages: [{ stage: informed, end: informed }]
"#;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn a_relay_outage_blocks_no_other_action_and_mail_is_delivered_after_recovery() -> Result<()>
{
    let (_server, relay, client) = with_relay().await?;
    let port = relay.port();
    drop(relay);
    let hook = Hook::listen(b"").await?;
    let crm = Endpoint { name: "crm".into(), url: hook.url().into(), ..Endpoint::default() };
    client.put_endpoint(crm, "story").await?;
    publish(&client, BOSS_JOURNEY).await?;
    publish(&client, ORDER_JOURNEY).await?;

    for n in 0..20 {
        let who = customer(&format!("c{n}"));
        send(&client, signal("shop.paid", &who, "paid")).await?;
        send(&client, signal("shop.packed", &who, "packed")).await?;
    }
    for n in 0..20 {
        let name = format!("c{n}");
        let who = customer(&name);
        until_execution(&client, &who, "order", "goes on", |e| e.stage == "thanked").await?;
    }

    let got = hook.received();
    ensure!(got.len() == 20, "{} updates", got.len());
    let one = got.iter().find(|g| g.body["id"] == "c7").map(|g| &g.body);
    let expected = serde_json::json!({
        "action": "update", "customer": { "id": "c7" }, "journey": "order",
        "record": "contact", "id": "c7", "fields": { "orders": 1 },
    });
    ensure!(one == Some(&expected), "{one:?}");

    // Each execution's `signal` action reached the other customer.
    let boss = client.customer(&customer("boss"), Read::default()).await?;
    ensure!(boss.runs.len() == 20, "{:?}", boss.runs);

    let relay = MailRelay::listen(port).await?;
    let all = || async { Ok((relay.received().len() >= 20).then_some(())) };
    sojourn_chaos_tests::wait::until("all mail arrives", Duration::from_secs(60), all).await?;
    let ids: std::collections::BTreeSet<String> =
        relay.received().iter().map(|m| m.header("Message-ID")).collect();
    ensure!(ids.len() == 20, "{ids:?}");
    Ok(())
}

const READER_JOURNEY: &str = r#"
journey: reader
entry: [{ on: web.signup }]
reentry: { mode: after_exit }
stages:
  - stage: asked
    enter: [{ email: { to: "{{ customer.email }}", template: ask } }]
    transitions:
      - { to: opened, on: email.opened }
  - stage: opened
    transitions:
      - { to: followed, on: email.clicked, where: 'signal.data.url == "https://example.org/?a=1&b=2"' }
  - stage: followed
    end: done
"#;

const BILL_JOURNEY: &str = r#"
journey: bill
entry: [{ on: shop.billed }]
reentry: { mode: after_exit }
stages:
  - stage: billed
    enter:
      - email: { to: "{{ customer.email }}", subject: News, text: news }
      - email: { to: "{{ customer.email }}", subject: Bill, text: bill, required: true }
    end: done
"#;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn opens_clicks_and_unsubscribes_reach_the_journey() -> Result<()> {
    let relay = MailRelay::listen(0).await?;
    let setup = Setup::default()
        .env("SOJOURN_EMAIL__RELAY", &relay.url())
        .env("SOJOURN_EMAIL__FROM", "shop@example.org")
        .env("SOJOURN_EMAIL__TRACKING", "true")
        .env("SOJOURN_LISTEN__PUBLIC_URL", "http://localhost/");
    let server = Server::start(setup).await?;
    let client = server.client()?;
    let ask = "Subject: Hello\n\n[Look](https://example.org/?a=1&b=2), or [no more](unsubscribe:)";
    client.put_template("ask", ask, None, "story").await?;
    publish(&client, READER_JOURNEY).await?;
    publish(&client, BILL_JOURNEY).await?;

    let known = serde_json::json!({ "email": "ann@example.org" });
    send(&client, sign_up_signal("ann", &known)?).await?;
    let ann = customer("ann");
    until_execution(&client, &ann, "reader", "has its e-mail", |e| e.owed.is_empty()).await?;

    let mail = relay.received().remove(0);
    let html = mail.part("text/html");
    let link = |kind: &str| -> Result<String> {
        let from = format!("http://localhost/mail/{kind}/");
        let rest = html.split(&from).nth(1).with_context(|| format!("{kind}: {html}"))?;
        let token = rest.split('"').next().unwrap_or_default();
        Ok(format!("/mail/{kind}/{token}"))
    };
    let header = mail.header("List-Unsubscribe");
    ensure!(header.trim_matches(['<', '>']).ends_with(&link("u")?), "{header}");
    ensure!(mail.header("List-Unsubscribe-Post") == "List-Unsubscribe=One-Click");

    for _ in 0..2 {
        ensure!(server.http(&link("o")?).await?.0 == 200);
    }
    until_execution(&client, &ann, "reader", "has opened it", |e| e.stage == "opened").await?;
    ensure!(server.http(&link("c")?).await?.0 == 302);
    until_execution(&client, &ann, "reader", "has followed it", |e| e.stage == "followed").await?;

    let forged = link("c")?.replacen("/c/", "/u/", 1);
    ensure!(server.http(&forged).await?.0 == 404, "a link is another");

    // A GET request, such as a link scanner's, must not unsubscribe anyone. The one-click POST
    // does.
    ensure!(server.http(&link("u")?).await?.0 == 200);
    let bill = async |id: &str| -> Result<Vec<String>> {
        let before = relay.received().len();
        send(&client, signal("shop.billed", &ann, id)).await?;
        until_execution(&client, &ann, "bill", "owes nothing", |e| e.owed.is_empty()).await?;
        Ok(relay.received()[before..].iter().map(|m| m.header("Subject")).collect())
    };
    ensure!(bill("b1").await? == ["News", "Bill"]);

    let url = format!("http://{}{}", server.http_address(), link("u")?);
    let form = ("content-type", "application/x-www-form-urlencoded");
    let answer = http::post(&url, &[form], "List-Unsubscribe=One-Click").await?;
    ensure!(answer.status == 200, "{answer:?}");
    ensure!(bill("b2").await? == ["Bill"]);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn caps_and_quiet_hours_apply_across_journeys_and_restarts() -> Result<()> {
    let (mut server, relay, client) = with_relay().await?;
    for n in 0..4 {
        let news = format!(
            "journey: news{n}\nentry: [{{ on: [web.news, web.more] }}]\nreentry: {{ mode: after_exit }}\nstages: [{{ stage: sent, end: done, \
             enter: [{{ email: {{ to: \"{{{{ customer.id }}}}@example.org\", subject: News, text: x }} }}] }}]"
        );
        publish(&client, &news).await?;
    }
    let cap = "caps: [{ of: email, at_most: 2, within: 7d }]";
    client.put_contact_policy(cap, "story").await?;
    let all_done = async |client: &Client, who: &sojourn_client::Identifier| -> Result<()> {
        for n in 0..4 {
            let journey = format!("news{n}");
            until_execution(client, who, &journey, "owes nothing", |e| e.owed.is_empty()).await?;
        }
        Ok(())
    };
    let ann = customer("ann");
    // Four journeys send an email at once, but the cap allows only two.
    send(&client, signal("web.news", &ann, "n1")).await?;
    all_done(&client, &ann).await?;
    ensure!(relay.received().len() == 2, "{:?}", relay.received());
    server.kill()?;
    server.restart().await?;
    let client = server.client()?;
    send(&client, signal("web.more", &ann, "n2")).await?;
    all_done(&client, &ann).await?;
    ensure!(relay.received().len() == 2, "{:?}", relay.received());
    let shown = server.run(["execution", "timeline", "--customer", "id=ann"]).await?;
    let shown = String::from_utf8_lossy(&shown.stdout).into_owned();
    ensure!(shown.matches("at most 2 are allowed").count() == 6, "{shown}");

    // Set quiet hours around the current time. Emails must wait until they end.
    let now = jiff::Timestamp::now().to_zoned_datetime(jiff::tz::TimeZone::UTC);
    let clock = |minutes: i64| -> Result<String> {
        let at = now.checked_add(jiff::Span::new().minutes(minutes))?;
        Ok(at.strftime("%H:%M").to_string())
    };
    let quiet =
        format!("quiet: [{{ of: email, from: \"{}\", to: \"{}\" }}]", clock(-30)?, clock(30)?);
    client.put_contact_policy(&quiet, "story").await?;
    let bob = customer("bob");
    send(&client, signal("web.news", &bob, "n3")).await?;
    let waits = until_execution(&client, &bob, "news0", "waits", |e| {
        e.owed.first().is_some_and(|owed| owed.next.is_some())
    })
    .await?;
    let next = waits.owed[0].next.unwrap_or_default();
    let minutes = (next - now.timestamp().as_microsecond()) / 60_000_000;
    ensure!((28..=30).contains(&minutes), "{minutes} minutes: {waits:?}");
    ensure!(relay.received().len() == 2, "{:?}", relay.received());
    Ok(())
}
