//! Which emails count as opened, and which cannot report an open.

use crate::support::mailing::Shop;
use crate::support::{customer, execution, publish};
use anyhow::{Context, Result, ensure};
use sojourn_chaos_tests::process::Setup;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

/// A second open, or a click with no open before it, leads to the stage `wrong`.
const NEWS_JOURNEY: &str = r#"
journey: news
entry: [{ on: web.signup }]
stages:
  - stage: sent
    enter:
      - email:
          to: "{{ customer.email }}"
          subject: News
          html: '<a href="https://example.org/a">A</a> <a href="https://example.org/b">B</a>'
    transitions: [{ to: opened, on: email.opened }, { to: wrong, on: email.clicked }]
  - { stage: opened, transitions: [{ to: clicked, on: email.clicked }, { to: wrong, on: email.opened }] }
  - { stage: clicked, transitions: [{ to: wrong, on: email.opened }] }
  - { stage: wrong, end: wrong }
"#;

/// Sends a customer the email, and returns the paths of its tracking image and its two links.
async fn links(shop: &Shop, who: &str) -> Result<[String; 3]> {
    shop.send_with_address("web.signup", who).await?;
    shop.wait_until_settled(who, "news").await?;
    let html = shop.relay.received().pop().context("an email")?.part("text/html");
    let path = |route: &str, n: usize| {
        let rest = html.split(route).nth(n).with_context(|| html.clone())?;
        anyhow::Ok(format!("{route}{}", rest.split('"').next().unwrap_or_default()))
    };
    Ok([path("/mail/o/", 1)?, path("/mail/c/", 1)?, path("/mail/c/", 2)?])
}

/// Requests a path, and returns the customer's stage afterwards.
async fn visit(shop: &Shop, who: &str, path: &str, agent: &str) -> Result<String> {
    let mut stream = TcpStream::connect(shop.server.http_address()).await?;
    let request = format!("GET {path} HTTP/1.0\r\nhost: localhost\r\nuser-agent: {agent}\r\n\r\n");
    stream.write_all(request.as_bytes()).await?;
    stream.read_to_end(&mut Vec::new()).await?;
    Ok(execution(&shop.client, &customer(who), "news").await?.stage)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_journey_marks_the_emails_from_before_tracking_was_turned_on_as_untracked() -> Result<()>
{
    let setup = Setup::default().env("SOJOURN_LISTEN__PUBLIC_URL", "http://localhost/");
    let mut shop = Shop::open(setup).await?;
    publish(&shop.client, NEWS_JOURNEY).await?;
    shop.send_with_address("web.signup", "ann").await?;
    shop.wait_until_settled("ann", "news").await?;

    shop.server.stop().await?;
    shop.server.set_env("SOJOURN_EMAIL__TRACKING", "true");
    shop.server.restart().await?;
    ensure!(shop.client.report("news", None).await?.messages[0].untracked);

    let [image, ..] = links(&shop, "bo").await?;
    ensure!(visit(&shop, "bo", &image, "laptop").await? == "opened");
    let counts = shop.client.report("news", None).await?.messages.remove(0);
    assert_eq!((counts.sent, counts.sent_untracked, counts.opened), (2, 1, 1));
    ensure!(!counts.untracked);

    let daily = shop.server.commands().json(&["execution", "daily"]).await?;
    let total = &daily["current"]["total"];
    ensure!(total["sent"] == 2 && total["sent_untracked"] == 1 && total["opened"] == 1, "{daily}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_click_is_preceded_by_one_open() -> Result<()> {
    let setup = Setup::default()
        .env("SOJOURN_EMAIL__TRACKING", "true")
        .env("SOJOURN_LISTEN__PUBLIC_URL", "http://localhost/");
    let shop = Shop::open(setup).await?;
    publish(&shop.client, NEWS_JOURNEY).await?;

    let [image, first, second] = links(&shop, "ann").await?;
    for (path, agent) in [(&first, "laptop"), (&second, "phone"), (&image, "laptop")] {
        let stage = visit(&shop, "ann", path, agent).await?;
        ensure!(stage == "clicked", "{stage} after {path} on the {agent}");
    }

    // Webmail loads images through a proxy, but the reader's own browser follows links.
    let [image, first, _] = links(&shop, "bo").await?;
    ensure!(visit(&shop, "bo", &image, "proxy").await? == "opened");
    ensure!(visit(&shop, "bo", &first, "laptop").await? == "clicked");
    Ok(())
}
