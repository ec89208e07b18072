//! The filters `--visited` and `--moved` see what an execution did before a merge.

use super::{WAIT_TIMEOUT, execution_by_id, send_with_identifiers};
use crate::support::publish;
use anyhow::{Result, ensure};
use sojourn_chaos_tests::cli::Cli;
use sojourn_chaos_tests::process::Server;
use sojourn_chaos_tests::wait::until;
use sojourn_client::wire::Status;

const TOUR_JOURNEY: &str = r#"
journey: tour
entry: [{ on: tour.start }]
stages:
  - { stage: a, transitions: [{ to: b, on: tour.next }] }
  - { stage: b, transitions: [{ to: c, on: tour.next }] }
  - { stage: c, transitions: [{ to: d, on: tour.next }] }
  - { stage: d, transitions: [{ to: e, on: tour.next }] }
  - { stage: e, end: done }
"#;

async fn run(cli: &Cli, line: &str) -> Result<String> {
    cli.expect_exit(0, &line.split(' ').collect::<Vec<_>>()).await
}

async fn count(cli: &Cli, filter: &str) -> Result<u32> {
    let printed = run(cli, &format!("execution count --journey tour {filter}")).await?;
    Ok(printed.trim().parse()?)
}

async fn counts(cli: &Cli, expected: &[(&str, u32)]) -> Result<()> {
    for (filter, expected) in expected {
        let found = count(cli, filter).await?;
        ensure!(found == *expected, "{filter}: {found}, not {expected}");
    }
    Ok(())
}

/// Takes one execution through three merges, on a server that links identifiers.
pub async fn filters_follow_merges(server: &Server) -> Result<()> {
    let client = &server.client()?;
    let cli = &server.commands();
    publish(client, TOUR_JOURNEY).await?;
    let started = send_with_identifiers(client, "tour.start", "t1", "visitor=t").await?;
    let id = &started.parts[0].execution;
    send_with_identifiers(client, "tour.next", "t2", "visitor=t").await?;
    send_with_identifiers(client, "web.login", "t3", "visitor=t email=t@example.com").await?;
    let first = [("--visited b", 1), ("--moved a:b", 1), ("--visited c", 0)];
    counts(cli, &first).await?;

    // The transition from b to c is stored in the middle one of three merged records.
    send_with_identifiers(client, "tour.next", "t4", "visitor=t").await?;
    send_with_identifiers(client, "web.login", "t5", "visitor=t crm=t").await?;
    counts(cli, &[("--moved b:c", 1), ("--moved a:c", 0)]).await?;
    let listed = run(cli, "execution list --journey tour --visited a --json").await?;
    ensure!(listed.contains(id), "{listed}");
    run(cli, "batch start hold --moved a:b --reason x --yes --wait").await?;
    ensure!(execution_by_id(client, id).await?.status() == Status::Held);
    run(cli, "batch start resume --visited b --reason x --yes --wait").await?;

    // A migration renames the stage that the execution was in during the merge.
    let renamed = TOUR_JOURNEY.replace(": c,", ": sea,");
    publish(client, &renamed).await?;
    let migrate = "journey migrate tour --from 1 --to 2 --map c=sea --reason x --yes --wait";
    run(cli, migrate).await?;
    counts(cli, &[("--moved b:sea", 1), ("--visited c", 0)]).await?;

    // An ended execution is not moved by a merge, so filters must find it in the record that was
    // merged away.
    send_with_identifiers(client, "tour.next", "t6", "visitor=t").await?;
    send_with_identifiers(client, "tour.next", "t7", "visitor=t").await?;
    send_with_identifiers(client, "web.login", "t8", "crm=u visitor=u").await?;
    run(cli, "customer merge crm=t --into crm=u --reason x").await?;
    run(cli, "customer unlink visitor=t --reason x").await?;
    let whole = ["--moved a:b", "--moved b:sea", "--moved sea:d"];
    counts(cli, &whole.map(|filter| (filter, 1))).await?;

    // Erasing the unlinked visitor removes only the transition from a to b, which was stored in
    // their record.
    run(cli, "customer erase visitor=t --key-only --reason x --yes").await?;
    let is_gone = async || Ok((count(cli, "--visited a").await? == 0).then_some(()));
    until("the erased move is forgotten", WAIT_TIMEOUT, is_gone).await?;
    counts(cli, &[("--moved b:sea", 1)]).await
}
