//! `customer erase --file` gives each row a result, and is safe to run again.

use crate::customers::merges::signal;
use crate::support::{ensure_contains, send};
use anyhow::{Result, ensure};
use serde_json::{Value, json};
use sojourn_chaos_tests::cli::Cli;
use sojourn_chaos_tests::process::{Server, Setup};

const FILE: &[u8] = b"Requests in March\r\n\r\nName;E-Mail\r\nM\xfcller;Ann@Example.org\r\n;\r\nBo;bo@example.org\r\n\
    Cy;cy@example.org\r\nDi;none\r\nAnn;ann@example.org\r\nFamily;home@example.org\r\n";

/// Each row's line and result.
async fn results(cli: &Cli, file: &str, flags: &[&str]) -> Result<String> {
    let erase = ["customer", "erase", "--json", "--encoding", "windows-1252", "--file", file];
    let output = cli.run([&erase, flags].concat()).await?;
    ensure!(output.status.code() == Some(1), "{output:?}");
    let mut rows = Vec::new();
    for line in String::from_utf8(output.stdout)?.lines() {
        let row: Value = serde_json::from_str(line)?;
        rows.extend(row["result"].as_str().map(|result| format!("{} {result}", row["line"])));
    }
    Ok(rows.join(", "))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_row_gets_a_result_and_a_second_run_erases_nothing() -> Result<()> {
    let server = Server::start(Setup::default()).await?;
    let client = server.client()?;
    let cli = server.commands();
    let meet = async |id: &str, key: &str, attributes: Value| {
        send(&client, signal("shop.signup", id, key).attributes(&attributes)?).await
    };
    meet("1", "email=ann@example.org", json!({ "name": "Ann" })).await?;
    meet("2", "crm=2", json!({ "email": "bo@example.org" })).await?;
    meet("3", "crm=3", json!({ "email": "home@example.org", "name": "Ed" })).await?;
    meet("4", "crm=4", json!({ "email": "home@example.org", "name": "Flo" })).await?;
    let file = server.scratch().join("requests.csv").display().to_string();
    std::fs::write(&file, FILE)?;
    let expect = async |flags: &[&str], ann: &str, bo: &str, customers: &str| {
        let found = results(&cli, &file, flags).await?;
        let expected =
            format!("4 {ann}, 6 {bo}, 7 not_found, 8 invalid, 9 duplicate, 10 ambiguous");
        ensure!(found == expected, "{found}");
        let count = cli.expect_exit(0, &["customer", "list", "--count"]).await?;
        ensure!(count.starts_with(customers), "{count}");
        anyhow::Ok(())
    };

    let unconfirmed = ["customer", "erase", "--file", &file, "--reason", "ticket 7"];
    let refusal = cli.run([&unconfirmed[..], &["--yes"]].concat()).await?;
    ensure_contains(&String::from_utf8(refusal.stderr)?, "line 4 is not valid UTF-8")?;
    let decoded = [&unconfirmed[..], &["--encoding", "windows-1252"]].concat();
    ensure_contains(&cli.expect_exit(2, &decoded).await?, "--yes")?;
    expect(&["--dry-run"], "would_erase", "would_erase", "4").await?;
    let flags = ["--reason", "ticket 7", "--yes"];
    expect(&flags, "erased", "erased", "2").await?;
    expect(&flags, "already_erased", "already_erased", "2").await?;
    meet("5", "email=ann@example.org", json!({ "name": "Ann" })).await?;
    expect(&flags, "returned", "already_erased", "3").await?;
    expect(&["--reason", "ticket 8", "--yes"], "erased", "already_erased", "2").await?;

    let rows = cli.expect_exit(0, &["audit", "list", "--json"]).await?;
    ensure!(rows.matches("ErasureLists.Erase").count() == 3, "{rows}");
    Ok(())
}
