//! Downloads of customer lists are audited, and a workspace can restrict them to
//! `customers.download`.

use crate::customers::merges::signal;
use crate::support::guarded::GuardedCluster;
use crate::support::{ensure_contains, send};
use anyhow::{Result, ensure};
use serde_json::json;
use sojourn_chaos_tests::cluster::HEALTHY_TIMEOUT;
use sojourn_chaos_tests::wait::until;
use sojourn_client::wire::ListSuppressionsRequest;
use sojourn_client::{Client, Error};

/// Pages through the suppression list without announcing a download, and returns the number of
/// entries.
async fn page_through(client: &Client) -> Result<usize, Error> {
    let mut count = 0;
    let mut page_token = String::new();
    loop {
        let request =
            ListSuppressionsRequest { page_size: 1_000, page_token, ..Default::default() };
        let page = client.suppressions(request).await?;
        count += page.suppressions.len();
        if page.next_page_token.is_empty() {
            return Ok(count);
        }
        page_token = page.next_page_token;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn downloads_are_audited_and_can_be_restricted() -> Result<()> {
    let guarded = GuardedCluster::start().await?;
    let root = guarded.root.as_str();
    let ann = signal("shop.signup", "1", "email=ann@example.org");
    send(&guarded.admin()?, ann.attributes(&json!({ "name": "Ann" }))?).await?;
    let scratch = guarded.server().scratch();
    let [list, table] =
        ["list.txt", "table.csv"].map(|name| scratch.join(name).display().to_string());
    let addresses = (0..2_001).map(|n| format!("n{n}@example.org\n"));
    std::fs::write(&list, addresses.collect::<String>())?;
    guarded.expect_exit(root, 0, &["suppression", "import", &list]).await?;
    let viewer = guarded.token("default", "viewer").await?;
    let analyst = guarded.token_with("default", &["paths.read", "executions.read"]).await?;
    let downloads: [(&str, &[&str]); 5] = [
        (&viewer, &["suppression", "export"]),
        (&viewer, &["customer", "list", "--limit", "0"]),
        (&viewer, &["execution", "list", "--limit", "0"]),
        (&viewer, &["export", "signals", "--output", &table]),
        (&analyst, &["path", "customers"]),
    ];

    for (token, command) in downloads {
        guarded.expect_exit(token, 0, command).await?;
    }
    let rows =
        guarded.expect_exit(root, 0, &["audit", "list", "--operation", "Downloads.Start"]).await?;
    for list in ["suppressions", "customers", "executions", "path customers"] {
        ensure_contains(&rows, &format!("export {list}"))?;
    }
    until("the long list is in the audit trail", HEALTHY_TIMEOUT, async || {
        let rows = guarded.expect_exit(root, 0, &["audit", "list", "--json"]).await?;
        Ok(rows.contains("Downloads.Detected").then_some(()))
    })
    .await?;

    guarded.expect_exit(&viewer, 1, &["customer", "downloads", "restrict"]).await?;
    guarded.expect_exit(root, 0, &["customer", "downloads", "restrict"]).await?;
    ensure_contains(
        &guarded.expect_exit(root, 0, &["audit", "list", "--limit", "5"]).await?,
        "Downloads.SetSettings",
    )?;
    std::fs::remove_file(&table)?;
    for (token, command) in downloads {
        ensure_contains(&guarded.expect_exit(token, 1, command).await?, "customers.download")?;
    }
    let reader = guarded.token("default", "standard").await?;
    guarded.expect_exit(&reader, 0, &["customer", "list"]).await?;
    let refused = page_through(&guarded.client(&reader)?).await;
    ensure!(refused.as_ref().is_err_and(|e| e.cause() == "download_restricted"), "{refused:?}");
    guarded.expect_exit(&reader, 0, &["suppression", "list"]).await?;
    let permitted =
        guarded.token_with("default", &["executions.read", "customers.download"]).await?;
    ensure!(page_through(&guarded.client(&permitted)?).await? == 2_001);
    guarded.expect_exit(&permitted, 0, &["suppression", "export"]).await?;

    guarded.expect_exit(root, 0, &["customer", "downloads", "allow"]).await?;
    ensure!(page_through(&guarded.client(&reader)?).await? == 2_001);
    Ok(())
}
