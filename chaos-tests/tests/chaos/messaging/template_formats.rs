//! Liquid in templates and layouts, HTML documents, broken links and language variants.

use crate::support::{customer, ensure_contains, publish, send, signal};
use anyhow::{Context, Result, ensure};
use serde_json::json;
use sojourn_chaos_tests::mail::{Mail, MailRelay};
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_chaos_tests::wait::until;
use sojourn_client::wire::{Email, PreviewTemplateRequest};
use sojourn_client::{Client, SendingScope};
use std::time::Duration;

const DOCUMENT: &str = r#"<!-- Spring -->
<!DOCTYPE html>
<html lang="fr">
  <head><title>Sale</title><style>

    td { padding: 0 }
  </style></head>
  <body>
    <div style="max-height: 0px; overflow: hidden">Preheader&zwnj;&nbsp;</div>
    <table><tr><td>&nbsp;</td><td>*Hello* NAME</td><td>&nbsp;</td></tr>

      <!--[if mso]><tr><td>Outlook</td></tr><![endif]-->
      <!--[if (!mso)&(!IE)]><!--><tr><td><a href="https://x.test/">Shop</a></td></tr><!--<![endif]-->
    </table>
  </body>
</html>
"#;

const VISIT_JOURNEY: &str = r#"
journey: visit
zone: Europe/Berlin
entry: [{ on: slot.booked }]
variables: { starts: { type: time, from: signal.data.starts } }
stages:
  - stage: booked
    enter:
      - email: { to: "{{ customer.id }}@example.org", template: visit, internal: false }
      - email: { to: "staff-{{ customer.id }}@example.org", template: visit, internal: true }
    end: done
"#;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn templates_support_control_flow_html_documents_and_translations() -> Result<()> {
    let relay = MailRelay::listen(0).await?;
    let setup = Setup::default()
        .env("SOJOURN_EMAIL__RELAY", &relay.url())
        .env("SOJOURN_EMAIL__FROM", "shop@example.org");
    let server = Server::start(setup).await?;
    let client = server.client()?;
    Box::pin(check_markup(&client)).await?;
    Box::pin(check_template_errors(&client)).await?;
    Box::pin(check_languages(&client, &relay)).await?;
    Box::pin(check_rendering_after_migration(&server, &relay)).await
}

async fn render(client: &Client, text: String) -> Result<Email> {
    let vars = json!({ "items": ["<b>|*", "B"] }).to_string();
    let request = PreviewTemplateRequest { text, vars, ..Default::default() };
    let preview = client.preview_template(request).await?;
    ensure!(preview.error.is_empty(), "{}", preview.error);
    preview.email.context("no email")
}

async fn check_markup(client: &Client) -> Result<()> {
    for (body, text, html) in [
        (
            "[A](https://a.test/)[B](https://b.test/)",
            "A (https://a.test/) B (https://b.test/)",
            "</a><a",
        ),
        (
            "| N | Item |\n|-|-|\n{% for i in vars.items %}\n    | {{ forloop.index }} | {{ i }} |\n{% endfor %}\n| 3 | C |\n\n| Next |\n|-|",
            "N | Item\n1 | <b>|*\n2 | B\n3 | C\n\nNext",
            "<td>&lt;b&gt;|*</td>",
        ),
        (
            "{% for i in vars.items %}\n1. {{ i }}\n{% endfor %}\nEnd",
            "1. <b>|*\n2. B\n\nEnd",
            "<li>B</li>",
        ),
        (
            "Hi\n{% if true %}\n  {% if true %}\n    **Yes**\n  {% endif %}\n{% endif %}",
            "Hi\n\nYes",
            "<strong>Yes</strong>",
        ),
        (
            "{% capture c %}**a{{ vars.items[0] }}**{% endcapture %}{{ c }}",
            "a<b>|*",
            "<strong>a&lt;b&gt;|*</strong>",
        ),
        (
            "<div>\n<style>\n\np { top: 0 }\n</style>\n<table>\n\n    <tr><td>A</td></tr>\n</table></div>",
            "A",
            "<td>A</td>",
        ),
    ] {
        let email = render(client, format!("Subject: Hi\n\n{body}")).await?;
        ensure!(email.text().trim_end() == text, "{body}: {email:?}");
        ensure_contains(email.html(), html)?;
    }

    let document = DOCUMENT.replace("NAME", "{{ vars.items[0] }}");
    let email = render(client, format!("Subject: Hi\n\n{document}")).await?;
    ensure!(email.html() == DOCUMENT.replace("NAME", "&lt;b&gt;|*"), "{email:?}");
    ensure!(email.text() == "*Hello* <b>|*\nShop (https://x.test/)\n", "{email:?}");

    let captured = "{% capture a %}<b>*A*</b>{% endcapture %}<html>\n\n{{ a }}</html>";
    let email = render(client, format!("Subject: Hi\n\n{captured}")).await?;
    ensure!(email.html() == "<html>\n\n<b>*A*</b></html>", "{email:?}");

    let layout = |test: &str| {
        format!(
            "{{% assign a = 'End' %}}{{% if {test} %}}{{{{ content }}}}{{% endif %}}{{{{ a }}}}"
        )
    };
    let email = render(client, layout("true")).await?;
    ensure!(email.text().starts_with("A heading") && email.text().ends_with("End\n"));
    let hidden = render(client, layout("false")).await;
    ensure_contains(&format!("{hidden:?}"), "exactly once")
}

async fn check_template_errors(client: &Client) -> Result<()> {
    for (name, text, expected) in [
        ("a", "From: A\nSubject: Hi\n\nOne\n{% include 'b' %}", "(line 5)"),
        ("a", "Layout: b\nSubject: Hi\n\n<html></html>", "cannot have a layout"),
        ("a.v2", "Subject: Hi", "not a valid language"),
    ] {
        let refused = client.put_template(name, text, None, "test").await.err();
        ensure_contains(&refused.context(text)?.to_string(), expected)?;
    }

    for (body, expected) in [
        ("[A](www.x.test/a)", "write https://www.x.test/a"),
        ("{% if vars.a %}[A](/sale/{{ vars.a }}){% endif %}", "\"/sale/…\" cannot work"),
        ("<html><img src=logo.png></html>", "image \"logo.png\""),
        ("Hi\n<html>A</html>", "read as Markdown"),
        ("[A](https://x,test)", "the host name"),
        ("[A](ann@x.test)", "mailto:"),
        ("Hi\n\n    <p>A</p>", "shown as code"),
        (
            "[A]({{ vars.a }}) [B](app://b) [C](#top) [D](https://{{ vars.a }}/) [E](unsubscribe:)",
            "",
        ),
    ] {
        let text = format!("Subject: Hi\n\n{body}");
        let warnings = client.put_template("a", &text, None, "test").await?.warnings;
        ensure!(warnings.is_empty() == expected.is_empty(), "{body}: {warnings:?}");
        ensure_contains(&warnings.concat(), expected)?;
    }

    let inline =
        VISIT_JOURNEY.replace("template: visit", "subject: Hi, html: '<a href=\"/sale\">A</a>'");
    let published = client.publish(&inline, "test").await?;
    ensure_contains(&format!("{:?}", published.problems), "cannot work in an email")
}

async fn check_languages(client: &Client, relay: &MailRelay) -> Result<()> {
    let put = async |name: &str, text: &str| client.put_template(name, text, None, "test").await;
    let visit = |word: &str| {
        format!("Layout: brand\nSubject: Hi\n\n{word} {{{{ vars.starts | date: '%B %H:%M' }}}}")
    };
    put("brand", "{{ content }}\nBye").await?;
    put("brand.de", "{{ content }}\nBis bald").await?;
    put("visit", &format!("Language: en\n{}", visit("Hello"))).await?;
    put("visit.de", &visit("Hallo")).await?;
    put("visit.de_at", &visit("Servus")).await?;
    put("visit.ar", "Subject: Hi\n\nMarhaba").await?;
    ensure!(put("visit.fr", "{{ content }}").await.is_err());
    publish(client, VISIT_JOURNEY).await?;

    for (who, language, text, root) in [
        ("a", "de-DE", "Hallo Juli 14:30 Bis bald", r#"lang="de" dir="ltr""#),
        ("b", "DE_at", "Servus Juli 14:30 Bis bald", r#"lang="de-AT""#),
        ("c", "fr", "Hello July 14:30 Bye", r#"lang="en""#),
        ("d", "", "Hello July 14:30 Bye", r#"lang="en""#),
        ("e", "ar-EG", "Marhaba", r#"lang="ar" dir="rtl""#),
        ("f", "de", "Moin Juli 14:30 Ade", r#"lang="de""#),
    ] {
        if who == "f" {
            put("visit.de", &visit("Moin")).await?;
            put("brand.de", "{{ content }}\nAde").await?;
        }
        let booked = signal("slot.booked", &customer(who), who)
            .data(&json!({ "starts": "2031-07-04T12:30:00Z" }))?
            .attributes(&json!({ "language": language }))?;
        send(client, booked).await?;

        let mail = wait_for_mail(relay, who).await?;
        let got = mail.part("text/plain");
        ensure!(got.split_whitespace().eq(text.split(' ')), "{language}: {got}");
        ensure_contains(&mail.part("text/html"), root)?;
    }
    ensure_contains(&wait_for_mail(relay, "staff-a").await?.part("text/plain"), "Hello July")
}

const MOVING_JOURNEY: &str = "
journey: moving
entry: [{ on: move.started }]
stages:
  - stage: old
    title: The old stage
    enter: [{ email: { to: moved@example.org, template: stage } }]
    transitions: [{ to: done, on: move.ended }]
  - { stage: done, end: done }
";

/// An email that is pending during a migration is rendered with the execution's new stage.
async fn check_rendering_after_migration(server: &Server, relay: &MailRelay) -> Result<()> {
    let client = server.client()?;
    let text = "Subject: Hi\n\n{{ execution.stage_title }}";
    client.put_template("stage", text, None, "test").await?;
    publish(&client, MOVING_JOURNEY).await?;
    client.pause_sending(SendingScope::Workspace, "test", "test").await?;
    send(&client, signal("move.started", &customer("m"), "1")).await?;
    publish(&client, &MOVING_JOURNEY.replace("old", "new")).await?;
    let migrate = "journey migrate moving --from 1 --to 2 --map old=new --reason test --yes --wait";
    server.commands().expect_exit(0, &Vec::from_iter(migrate.split(' '))).await?;
    client.resume_sending(SendingScope::Workspace, "test").await?;
    ensure_contains(&wait_for_mail(relay, "moved").await?.part("text/plain"), "The new stage")
}

async fn wait_for_mail(relay: &MailRelay, who: &str) -> Result<Mail> {
    let to = format!("{who}@example.org");
    until("the email has arrived", Duration::from_secs(120), async || {
        Ok(relay.received().into_iter().find(|mail| mail.to == to))
    })
    .await
}
