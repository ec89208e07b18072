//! Journeys and templates from before Liquid keep their parser until they are edited, and formats
//! follow the workspace.

use super::recordings;
use crate::support::mailing::{Shop, eventually, with_relay};
use crate::support::{ensure_contains, publish};
use anyhow::{Result, ensure};
use flate2::read::GzDecoder;
use sojourn_chaos_tests::mail::MailRelay;
use sojourn_chaos_tests::process::{Server, Setup};

/// A data directory at feature level 8. Its journeys `offer` and `broken` send emails with the
/// subjects below, and `refund` with `Total {{- 40 }}`.
const LEVEL_8_ARCHIVE: &[u8] = include_bytes!("liquid/earlier.tar.gz");
const OFFER_SUBJECT: &str = "Hi{% if customer.pro %} PRO50{% endif %}";
const BROKEN_SUBJECT: &str = "{% wave %} *|FNAME|*";

async fn expect_subject(shop: &Shop, kind: &str, who: &str, subject: &str) -> Result<()> {
    shop.send_with_address(kind, who).await?;
    let subjects = || shop.subjects(&format!("{who}@example.org"));
    eventually("the email arrives", || !subjects().is_empty()).await?;
    ensure!(subjects()[0] == subject, "{who}: {:?}", subjects());
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn liquid_tags_in_a_level_8_journey_stay_literal_until_it_is_edited() -> Result<()> {
    let relay = MailRelay::listen(0).await?;
    let mut server = Server::new(with_relay(Setup::default(), &relay.url()))?;
    tar::Archive::new(GzDecoder::new(LEVEL_8_ARCHIVE)).unpack(server.data())?;
    server.restart().await?;
    let client = server.client()?;
    let mut shop = Shop { server, relay, client };
    expect_subject(&shop, "web.left", "ann", BROKEN_SUBJECT).await?;
    let offer = shop.client.journey("offer", None).await?;
    ensure!(offer.literal_tags);
    ensure!(shop.client.publish(&offer.text, "test").await?.unchanged);
    let edited = format!("{}\n# edited", offer.text);
    let other = |subject| {
        offer
            .text
            .replace("offer", "other")
            .replace("web.joined", "web.booked")
            .replace(OFFER_SUBJECT, subject)
    };
    let without_tags = other("{{ customer.email }}");
    publish(&shop.client, &without_tags).await?;

    for name in ["offer", "broken", "refund"] {
        let text = shop.client.journey(name, None).await?.text;
        ensure!(shop.client.validate(&text).await?.valid);
        let again = shop.client.publish(&text, "test").await?;
        ensure!(again.unchanged, "{again:?}");
        ensure_contains(&format!("{:?}", again.problems), "not read as Liquid")?;
    }
    expect_subject(&shop, "till.refund", "al", "Total -40").await?;
    expect_subject(&shop, "web.joined", "bo", OFFER_SUBJECT).await?;
    ensure!(shop.client.publish(&without_tags, "test").await?.unchanged);
    publish(&shop.client, &edited).await?;
    let again = shop.client.publish(&edited, "test").await?;
    ensure!(again.unchanged && again.version == 2, "{again:?}");

    shop.server.kill()?;
    shop.server.restart().await?;
    shop.client = shop.server.client()?;
    expect_subject(&shop, "web.joined", "cy", "Hi").await?;
    ensure!(shop.client.journey("offer", Some(1)).await?.literal_tags);
    ensure!(!shop.client.journey("offer", None).await?.literal_tags);

    publish(&shop.client, &other("{{ 0 | date: '%B %R' }}")).await?;
    expect_subject(&shop, "web.booked", "di", "January 00:00").await?;
    let update = "workspace update default --time-zone Europe/Berlin --locale de";
    shop.run(&Vec::from_iter(update.split(' '))).await?;
    // Publishing waits until every shard has caught up with the catalog.
    publish(&shop.client, &offer.text.replace(OFFER_SUBJECT, "Hello")).await?;
    expect_subject(&shop, "web.booked", "ed", "Januar 01:00").await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_earlier_template_keeps_its_meaning_when_it_is_saved_or_restored() -> Result<()> {
    const TEXT: &str = "Subject: {{ vars.items.size | default: 'some' }} items\n\nHello";
    if recordings::is_wanted() {
        let server = recordings::start("0.2.0", Setup::default()).await?;
        server.client()?.put_template("cart", TEXT, None, "test").await?;
        return recordings::save("template", server, serde_json::Value::Null).await;
    }
    let (server, _) = recordings::open("template", Setup::default()).await?;
    let client = server.client()?;
    let cli = server.commands();
    let preview = ["template", "preview", "cart", "--vars", r#"{"items":[1,2]}"#];
    for (edit, subject) in [("", "some items"), ("!", "2 items"), ("", "some items")] {
        let text = format!("{TEXT}{edit}");
        client.put_template("cart", &text, None, "test").await?;
        ensure_contains(&cli.expect_exit(0, &preview).await?, subject)?;
    }
    Ok(())
}

#[test]
fn a_link_is_reported_only_if_markdown_alters_its_relay_tag() -> Result<()> {
    use sojourn_email::template::Source;
    use sojourn_journey::language::template::Syntax;
    for (tag, survives) in [
        ("%unsubscribe_url%", true),
        ("<%asm_group_unsubscribe_raw_url%>", false),
        ("[[UNSUB_LINK_EN]]", false),
        ("*|UNSUB:https://shop.example/bye|*", false),
    ] {
        for (link, works) in
            [(format!("[x]({tag})"), survives), (format!("<a href=\"{tag}\">x</a>"), true)]
        {
            let text = format!("Subject: Hi\n\nLeave {link}");
            let source = Source::read(&text, Syntax::Liquid).map_err(anyhow::Error::msg)?;
            ensure!(source.unfilled_html().contains(tag) == works, "{link}");
            let warnings = source.warnings().concat();
            for words in ["cannot work", "Markdown alters"] {
                ensure!(warnings.contains(words) != works, "{link}: {warnings}");
            }
        }
    }
    Ok(())
}
