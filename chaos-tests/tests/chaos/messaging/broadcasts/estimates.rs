//! A review's first estimate, and its expected duration.

use super::{
    PRO_AUDIENCE, SEND_COMMAND, open_shop_with_members, run, setup, wait_until_sent, words,
};
use crate::support::mailing::OFFER_JOURNEY;
use crate::support::{ensure_contains, publish};
use anyhow::{Context, Result, ensure};
use serde_json::json;
use sojourn_chaos_tests::process::Setup;
use sojourn_client::wire;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_expected_duration_is_a_lower_bound_until_the_relay_has_been_used() -> Result<()> {
    let (shop, cli) = open_shop_with_members(setup().env("SOJOURN_EMAIL__RATE", "3"), 4).await?;
    for (flags, seconds) in [("", 2), (" --rate 1", 4)] {
        let review = cli.json(&words(&format!("{SEND_COMMAND}{flags}"))).await?;
        ensure!(review["duration"] == json!({ "seconds": seconds, "at_least": true }), "{review}");
    }

    run(&cli, 0, &format!("{SEND_COMMAND} --at-most 4")).await?;
    wait_until_sent(&shop.client).await?;
    let review = run(&cli, 0, SEND_COMMAND).await?;
    ensure!(!review.contains("estimate"), "{review}");
    ensure_contains(&review, "sending would take about")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn the_review_of_a_large_audience_shows_an_estimate_that_cannot_authorise_sending()
-> Result<()> {
    let (shop, cli) = open_shop_with_members(Setup { shards: 2, ..setup() }, 3_001).await?;
    publish(&shop.client, OFFER_JOURNEY).await?;
    for command in [SEND_COMMAND, "audience enrol pro offer"] {
        let review = run(&cli, 0, command).await?;
        ensure_contains(&review, "estimate: about")?;
        ensure_contains(&review, "--at-most 3001 or more")?;
        run(&cli, 1, &format!("{command} --at-most 3000")).await?;
    }

    let mut request = wire::EnrolAudienceRequest {
        audience: "pro".into(),
        journey: "offer".into(),
        id: "first".into(),
        actor: "ann".into(),
        estimate: true,
        ..Default::default()
    };
    let review = shop.client.enrol_audience(request.clone()).await?;
    let estimate = review.estimate.context("an estimate")?;
    ensure!(review.reach.is_none() && (2_700..=3_300).contains(&estimate.members), "{review:?}");

    request.at_most = Some(5_000);
    let refusal = shop.client.enrol_audience(request).await.err().context("a refusal")?;
    ensure_contains(&refusal.to_string(), "an estimate enrols nobody")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn an_audience_preview_on_several_threads_counts_each_customer_once() -> Result<()> {
    let (shop, cli) = open_shop_with_members(Setup { shards: 1, ..setup() }, 2_000).await?;
    let file = shop.server.scratch().join("pro.yaml");
    std::fs::write(&file, PRO_AUDIENCE)?;
    let preview = cli.json(&["audience", "preview", file.to_str().context("UTF-8")?]).await?;
    ensure!(preview["customers"] == 2_000 && preview["members"] == 2_000, "{preview}");
    ensure!(preview["samples"].as_array().map(Vec::len) == Some(5), "{preview}");
    Ok(())
}
