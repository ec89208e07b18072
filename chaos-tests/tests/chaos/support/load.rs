//! Background load for cluster tests, and checks that none of its signals is lost or repeated.

use anyhow::{Result, bail, ensure};
use sojourn_chaos_tests::invariants::{
    acknowledged_is_never_lost, applied_at_most_once, receipts_tell_the_truth, records,
};
use sojourn_chaos_tests::load::{Load, LoadResults, Pace, Plan, customer};
use sojourn_chaos_tests::scale::scaled;
use sojourn_chaos_tests::wait::until;
use sojourn_client::Client;
use std::time::Duration;
use tonic::Status;

/// Starts a load that is light enough for a debug build, and keeps its receipts for checking.
pub fn start_load(client: Client, name: &str) -> Load {
    let plan = Plan {
        pace: Pace::Rate(scaled(30) as f64),
        customers: 24,
        name: name.to_owned(),
        rounds_before: 0,
        keep: true,
    };
    Load::start(client, plan)
}

/// Waits for `count` more receipts. Like the rate, the count is multiplied by `SOJOURN_LOAD`.
pub async fn wait_for_more_receipts(load: &Load, count: usize) -> Result<()> {
    let count = scaled(count);
    let wanted = load.acknowledged_count() + count;
    until(&format!("{count} more receipts"), Duration::from_secs(60), async || {
        Ok((load.acknowledged_count() >= wanted).then_some(()))
    })
    .await
}

/// Like [`check_acknowledged_applied_once`], but also requires that every signal was acknowledged.
pub async fn check_all_applied_once(
    client: &Client,
    name: &str,
    books: &LoadResults,
) -> Result<()> {
    if let Some(first) = books.failed.first() {
        bail!(
            "{} of {} signals got no receipt: {first}",
            books.failed.len(),
            books.failed.len() + books.acks.len()
        );
    }
    check_acknowledged_applied_once(client, name, books).await
}

/// Checks that each acknowledged signal is in its customer's timeline exactly once, and matches its
/// receipt.
pub async fn check_acknowledged_applied_once(
    client: &Client,
    name: &str,
    books: &LoadResults,
) -> Result<()> {
    ensure!(!books.receipts.is_empty(), "nothing was answered");
    acknowledged_is_never_lost(client, &books.receipts).await?;
    receipts_tell_the_truth(client, &books.receipts).await?;
    for (number, count) in &books.acks_per_customer {
        let who = customer(name, *number);
        applied_at_most_once(client, std::slice::from_ref(&who)).await?;
        let kept = records(client, &who).await?.len() as u64;
        let unanswered = books.failed.len() as u64;
        ensure!(
            (*count..=*count + unanswered).contains(&kept),
            "{who} has {kept} records, {count} signals were answered and {unanswered} of all were not"
        );
    }
    Ok(())
}

/// Returns the status code and message of a call that is expected to fail.
pub fn expect_error_status<T: std::fmt::Debug>(
    answer: Result<T, Status>,
) -> Result<(tonic::Code, String)> {
    match answer {
        Err(status) => Ok((status.code(), status.message().to_owned())),
        Ok(done) => bail!("it was done: {done:?}"),
    }
}
