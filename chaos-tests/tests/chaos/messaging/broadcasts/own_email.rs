//! A broadcast's own email, its draft, the copy of what it sent, and its opens and clicks.

use super::{SEND_COMMAND, WAIT_TIMEOUT, address, open_shop_with_members, run, setup};
use crate::journeys::batches::words;
use crate::support::ensure_contains;
use crate::support::mailing::{Shop, email_events};
use anyhow::{Context, Result, ensure};
use serde_json::json;
use sojourn_chaos_tests::http;
use sojourn_chaos_tests::wait::until;
use sojourn_client::wire;

const SALE_EMAIL: &str = "Subject: Sale\n\n[Hats](https://shop.example/hats), \
    [coats](https://shop.example/coats?size=m) or [unsubscribe](unsubscribe:).\n";

const PLAIN_TEXT_JOURNEY: &str = r#"
journey: plain
entry: [{ on: crm.updated }]
stages:
  - stage: sent
    enter: [{ email: { to: "{{ customer.email }}", subject: Hi, text: Hello } }]
    transitions: [{ to: read, on: email.opened, where: 'signal.data.journey == "plain"' }]
  - { stage: read, end: converted }
"#;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_journey_that_waits_for_an_email_open_gets_a_warning_only_if_the_email_is_plain_text()
-> Result<()> {
    let tracked = setup()
        .env("SOJOURN_EMAIL__TRACKING", "true")
        .env("SOJOURN_LISTEN__PUBLIC_URL", "http://localhost");
    let shop = Shop::open(tracked).await?;
    for (part, warns) in [("text:", true), ("html:", false)] {
        let checked = shop.client.validate(&PLAIN_TEXT_JOURNEY.replace("text:", part)).await?;
        let problems = format!("{:?}", checked.problems);
        ensure!(problems.contains("not tracked") == warns, "{problems}");
    }
    Ok(())
}

/// Follows the link at a position in a member's first email.
async fn click(shop: &Shop, member: usize, position: usize) -> Result<()> {
    let mail = shop.relay.received().into_iter().find(|mail| mail.to == address(member));
    let html = mail.context("an email")?.part("text/html");
    let (start, _) = html.match_indices("/mail/c/").nth(position).context("a tracked link")?;
    let path = html[start..].split('"').next().unwrap_or_default();
    http::get(shop.server.http_address(), path).await?;
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_broadcast_with_an_inline_email_counts_link_clicks_and_is_resent_with_a_new_subject()
-> Result<()> {
    let tracked = setup()
        .env("SOJOURN_EMAIL__TRACKING", "true")
        .env("SOJOURN_LISTEN__PUBLIC_URL", "http://localhost");
    let (shop, cli) = open_shop_with_members(tracked, 3).await?;
    let file = shop.server.scratch().join("sale.md");
    std::fs::write(&file, SALE_EMAIL)?;

    run(&cli, 0, &format!("broadcast draft put sale --email {}", file.display())).await?;
    run(&cli, 0, "broadcast draft put sale --audience pro --utm-tags").await?;
    let review = cli.json(&words("broadcast send sale --draft")).await?;
    ensure!(review["reached"] == 3 && review["email"]["subject"] == "Sale", "{review}");
    ensure!(review["warnings"] == json!([]), "{review}");

    let send = "broadcast send sale --draft --at-most 3 --wait";
    run(&cli, 0, send).await?;
    ensure_contains(&run(&cli, 0, send).await?, "not sent again")?;
    ensure!(shop.client.broadcast_drafts().await?.is_empty());
    ensure_contains(&run(&cli, 1, "broadcast draft put sale --everyone").await?, "already")?;
    ensure_contains(
        &shop.relay.received()[0].part("text/plain"),
        "coats?size=m&utm_source=sojourn&utm_medium=email&utm_campaign=sale",
    )?;

    // Member 1 follows both links, one of them twice, and is then merged.
    for (member, position) in [(0, 0), (1, 0), (1, 1), (1, 1)] {
        click(&shop, member, position).await?;
    }
    run(&cli, 0, "identity put email").await?;
    run(&cli, 0, "customer merge email=c1@example.org --into email=c0@example.org --reason test")
        .await?;
    let expected = json!([
        { "url": "https://shop.example/hats", "clicked": 2 },
        { "url": "https://shop.example/coats?size=m", "clicked": 1 },
    ]);
    until("each link is counted once per email", WAIT_TIMEOUT, async || {
        Ok((cli.json(&words("broadcast links sale")).await? == expected).then_some(()))
    })
    .await?;
    let clicked = email_events(&shop.client, "clicked", "broadcast", None).await?;
    ensure!(clicked == json!({ "sale": 2 }), "{clicked}");

    run(&cli, 0, "broadcast send again --resend-of sale --subject Hurry --at-most 1 --wait")
        .await?;
    let resent = shop.relay.received().pop().context("the resend")?;
    ensure!(resent.to == address(2) && resent.header("Subject") == "Hurry");
    ensure_contains(&resent.part("text/plain"), "utm_campaign=again")?;

    let copy = cli.json(&words("broadcast duplicate sale next")).await?;
    ensure!(copy["email"] == SALE_EMAIL && copy["audience"] == "pro", "{copy}");
    ensure!(shop.relay.received().len() == 4);

    // A correction before the broadcast starts reaches everyone.
    run(&cli, 0, "broadcast send next --draft --at 2099-01-01T09:00 --at-most 3").await?;
    std::fs::write(&file, SALE_EMAIL.replace("Sale", "Corrected"))?;
    let edit = format!("broadcast edit next --email {}", file.display());
    run(&cli, 0, &edit).await?;
    run(&cli, 0, "broadcast reschedule next --now").await?;
    run(&cli, 0, "broadcast show next --wait").await?;
    let received = shop.relay.received();
    ensure!(received.len() == 6);
    ensure!(received[4..].iter().all(|mail| mail.header("Subject") == "Corrected"));
    ensure_contains(&run(&cli, 1, &edit.replace("edit next", "edit sale")).await?, "ended")?;

    run(&cli, 0, "customer erase email=c0@example.org --reason test --yes").await?;
    until("an erased reader's links are gone", WAIT_TIMEOUT, async || {
        Ok((cli.json(&words("broadcast links sale")).await? == json!([])).then_some(()))
    })
    .await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_corrected_subject_line_is_refused_if_a_test_would_send_the_old_one() -> Result<()> {
    let (shop, cli) = open_shop_with_members(setup(), 20).await?;
    let file = shop.server.scratch().join("sale.md");
    std::fs::write(&file, SALE_EMAIL)?;
    let email = format!("--email {}", file.display());
    let test = "--test-subject Sale --test-subject Ferns --test-share 90 --pick-by sender";
    let when = "--at 2099-01-01T09:00 --at-most 20";
    run(&cli, 0, &format!("broadcast send sale --audience pro {email} {test} {when}")).await?;

    let edit = format!("broadcast edit sale {email}");
    std::fs::write(&file, SALE_EMAIL.replace("Hats", "Caps"))?;
    run(&cli, 0, &edit).await?;
    std::fs::write(&file, SALE_EMAIL.replace("Sale", "Corrected"))?;
    ensure_contains(&run(&cli, 1, &edit).await?, "would still be sent as")?;
    run(&cli, 0, &format!("{edit} --subject Corrected --subject Ferns")).await?;
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_review_warns_about_sample_text_in_a_replaced_subject() -> Result<()> {
    let (_shop, cli) = open_shop_with_members(setup(), 1).await?;
    let review = run(&cli, 0, &format!("{SEND_COMMAND} --subject [Replace:offer]")).await?;
    ensure_contains(&review, "\"[Replace:offer]\" is sample text")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn conditions_on_the_opens_of_an_untracked_broadcast_get_a_warning() -> Result<()> {
    let (shop, cli) = open_shop_with_members(setup(), 2).await?;
    let client = &shop.client;
    let results = run(&cli, 0, &format!("{SEND_COMMAND} --at-most 2 --wait")).await?;
    ensure_contains(&results, "not tracked")?;

    let text = "{ dashboard: mail, cards: [{ title: Opened, type: number, messages: true, \
        metric: events, activities: email.sent, where: { event.opened: 1 } }] }";
    let request = wire::RunDashboardRequest { text: text.to_owned(), ..Default::default() };
    let cards = client.run_dashboard(request).await?.cards;
    let opened = &cards[0].rows[0].cells[0];
    ensure!(opened.text == "Not tracked" && opened.value == Some(0.0), "{cards:?}");

    client.put_template("news", "Subject: Later\n\nHello.\n", None, "ann").await?;
    let copies = client.broadcast_emails("news").await?;
    let subjects = Vec::from_iter(copies.into_iter().filter_map(|copy| Some(copy.email?.subject)));
    ensure!(subjects == ["News"], "{subjects:?}");

    let unread = "audience: unread\nwhen: customer.plan == 'pro' && \
        !happened(email.opened, signal.data.journey == 'broadcast.news')\n";
    let warning = "opens were not tracked for broadcast news";
    let saved = client.put_audience(unread, None, "ann").await?;
    ensure_contains(&format!("{:?}", saved.problems), warning)?;
    let review = run(&cli, 0, "broadcast send nudge --audience unread --template news").await?;
    ensure_contains(&review, warning)?;

    let file = shop.server.scratch().join("keen.yaml");
    let stages = "[{ stage: a, transitions: [{ to: b, after: 1d }] }, { stage: b, end: done }]";
    let journey = format!("journey: keen\nentry: [{{ on: email.clicked }}]\nstages: {stages}\n");
    std::fs::write(&file, journey)?;
    let published = run(&cli, 0, &format!("journey publish {}", file.display())).await?;
    ensure_contains(&published, "clicks are not tracked")
}
