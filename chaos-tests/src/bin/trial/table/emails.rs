//! Measures email throughput, from the start of the import that triggers the emails until a local
//! relay has received the last one.

use super::bench::MeasuredCluster;
use super::imports::{CustomerFile, ROWS};
use super::{Args, ResultsTable, Target, cluster_size_label};
use anyhow::{Context, Result};
use sojourn_chaos_tests::mail::MailRelay;
use sojourn_chaos_tests::process::Setup;
use sojourn_chaos_tests::wait::until;
use std::time::{Duration, Instant};

const WAIT_TIMEOUT: Duration = Duration::from_secs(900);

const JOURNEY: &str = r#"
journey: mailing
variables: { product: { type: text, from: signal.data.product } }
entry: [{ on: mailing.started }]
stages:
  - stage: sent
    enter: [{ email: { to: "{{ customer.email }}", template: offer } }]
    transitions: [{ to: done, after: 30d }]
  - { stage: done, end: done }
"#;

const LAYOUT: &str = "Colour: #1d4ed8

{{ content }}

Example Shop, 12 Market Street. [Unsubscribe](unsubscribe:)
";

/// An email template with four paragraphs, each with a variable and a link.
fn email_template() -> String {
    let paragraph = |number| {
        format!(
            "**{{{{ vars.product }}}}** is back in stock, and we have reserved one for you until the end of the week. \
             Orders placed before noon are shipped on the same day, and returns are free. \
             [See the offer](https://shop.example.org/offers/{number})\n\n"
        )
    };
    let head =
        "Layout: shop\nSubject: An offer for {{ customer.name }}\n\nHello {{ customer.name }},\n\n";
    head.to_owned() + &(1..=4).map(paragraph).collect::<String>()
}

pub(super) async fn run(args: &Args, nodes: usize, page: &mut ResultsTable) -> Result<()> {
    let rows = args.rows.unwrap_or(ROWS);
    let job = async |setup| measure_mailing(setup, nodes, rows).await;
    let [rate, cpu] = args.alternate(job).await?;
    let size = cluster_size_label(nodes);
    let what = format!("{size}, importing and emailing {rows} customers: emails/s");
    page.row(&what, &rate, Target::None)?;
    page.row("The same, ms of CPU per email", &cpu, Target::None)
}

/// Makes nodes send their email to a relay.
pub(super) fn with_relay(setup: Setup, relay: &MailRelay) -> Setup {
    setup
        .env("SOJOURN_EMAIL__RELAY", &relay.url())
        .env("SOJOURN_EMAIL__FROM", "shop@example.org")
        .env("SOJOURN_LISTEN__PUBLIC_URL", "https://links.example.org")
}

async fn measure_mailing(setup: Setup, nodes: usize, rows: u32) -> Result<[f64; 2]> {
    let relay = MailRelay::listen(0).await?;
    let subject = MeasuredCluster::start_plain(nodes, with_relay(setup, &relay)).await?;
    for (name, text) in [("shop", LAYOUT), ("offer", &email_template())] {
        let file = subject.cluster.node(0).scratch().join(format!("{name}.md"));
        std::fs::write(&file, text)?;
        let file = file.to_str().context("the path is not UTF-8")?;
        let put = ["template", "put", name, file];
        subject.cli.expect_exit(0, &put).await?;
    }
    subject.publish(JOURNEY).await?;
    let people = CustomerFile::write(0..rows, "today")?;
    let cpu = subject.cpu()?;
    let begun = Instant::now();
    people.import(&subject, "mailing.started", &[]).await?;
    until("the relay has every email", WAIT_TIMEOUT, async || {
        Ok((relay.count() >= rows as usize).then_some(()))
    })
    .await?;
    let rate = f64::from(rows) / begun.elapsed().as_secs_f64();
    Ok([rate, (subject.cpu()? - cpu) * 1e3 / f64::from(rows)])
}
