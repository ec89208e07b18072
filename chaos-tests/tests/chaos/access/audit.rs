//! The audit trail: what it records, who sees it, what it survives, and how an export is verified.

mod coverage;

use crate::support::guarded::{self, GuardedCluster};
use crate::support::{customer, ensure_contains, publish, send, signal};
use anyhow::{Context, Result, ensure};
use futures::StreamExt;
use serde_json::Value;
use sha2::{Digest, Sha256};
use sojourn_chaos_tests::cluster::{Cluster, HEALTHY_TIMEOUT};
use sojourn_chaos_tests::invariants::latest;
use sojourn_chaos_tests::load::JOURNEY;
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_chaos_tests::restore::{check_hashes_match, restore_server};
use sojourn_chaos_tests::wait::until;
use sojourn_client::wire::{AuditFilter, AuditRow, ListAuditRequest, WatchAuditRequest};
use sojourn_client::{Client, Command};

/// All matching rows of a workspace, or of `*`, read in pages of `limit`.
async fn read(client: &Client, mut request: ListAuditRequest) -> Result<Vec<AuditRow>> {
    let mut rows = Vec::new();
    loop {
        let page = client.audit(request.clone()).await?;
        rows.extend(page.rows);
        request.page_token = page.next_page_token;
        if request.page_token.is_empty() {
            return Ok(rows);
        }
    }
}

/// The rows whose operation contains this text, newest first.
async fn rows(client: &Client, workspace: &str, operation: &str) -> Result<Vec<AuditRow>> {
    let filter = AuditFilter { operation: operation.to_owned(), ..Default::default() };
    let request = ListAuditRequest {
        workspace: workspace.to_owned(),
        filter: Some(filter),
        ..Default::default()
    };
    read(client, request).await
}

/// Performs two audited operations for each of `count` new customers: one that a shard records, and
/// one that the catalog records.
async fn perform_audited_operations(client: &Client, name: &str, count: usize) -> Result<()> {
    for number in 0..count {
        let name = format!("{name}{number}");
        let who = customer(&name);
        send(client, signal("l.tick", &who, "first")).await?;
        let command = Command::new("ann", "the customer called");
        client.hold(&latest(&who, "load"), &command).await?;
        client.put_view(&name, "/paths", 0, "ann").await?;
    }
    Ok(())
}

/// The audit rows that [`perform_audited_operations`] has produced.
async fn audited_operation_rows(client: &Client) -> Result<Vec<AuditRow>> {
    let mut all = rows(client, "", "Executions.Hold").await?;
    all.extend(rows(client, "", "Views.Put").await?);
    Ok(all)
}

/// Exports the whole audit trail, and checks that every hash chain is complete and intact.
async fn export_verifies(server: &Server) -> Result<String> {
    let file = server.scratch().join("audit.jsonl").display().to_string();
    let cli = server.commands();
    cli.expect_exit(0, &["audit", "export", "--all", "-o", &file]).await?;
    let report = cli.json(&["audit", "verify", "--online", &file]).await?;
    let chains = report["chains"].as_array().context("no chains")?;
    ensure!(chains.iter().all(|chain| chain["first"] == 1), "{report}");
    Ok(file)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn audit_rows_survive_a_kill_a_restore_and_a_move_to_a_new_node() -> Result<()> {
    let mut server = Server::start(Setup::default()).await?;
    let client = server.client()?;
    publish(&client, JOURNEY).await?;
    perform_audited_operations(&client, "first", 4).await?;
    let before = audited_operation_rows(&client).await?;
    ensure!(before.len() == 8, "{before:#?}");
    server.kill_and_restart().await?;
    ensure!(audited_operation_rows(&client).await? == before);

    // The second backup is incremental.
    let place = server.scratch().join("backups").display().to_string();
    let backup = ["backup", "now", "--to", &place];
    server.commands().json(&backup).await?;
    perform_audited_operations(&client, "second", 4).await?;
    let made = server.commands().json(&backup).await?;
    ensure!(made["full"] == false, "{made}");
    let before = audited_operation_rows(&client).await?;
    ensure!(before.len() == 16);
    server.kill()?;

    let (mut copy, _) = restore_server(&place, Setup::default()).await?;
    check_hashes_match(&copy, &made).await?;
    ensure!(audited_operation_rows(&copy.client()?).await? == before);
    copy.commands().expect_exit(0, &["cluster", "begin-restored"]).await?;
    // The audit hash chains must also continue after the state has been rebuilt from history.
    copy.kill()?;
    std::fs::remove_dir_all(copy.data().join("checkpoints"))?;
    copy.restart().await?;
    perform_audited_operations(&copy.client()?, "third", 2).await?;
    let before = audited_operation_rows(&copy.client()?).await?;

    // A restored cluster has no log entries from before the backup, so the new node must get the
    // older audit rows through snapshots.
    let mut cluster = Cluster::grow(copy, 2, Setup::default()).await?;
    ensure!(cluster.verify().await?.equal);
    cluster.drain(0).await?;
    cluster.remove(0).await?;
    cluster.wait_for_removed_node_exit(0).await?;
    ensure!(audited_operation_rows(&cluster.node(1).client()?).await? == before);
    for operation in ["Backups.Finish", "Setup.BeginRestored", "System.AddNode", "Cluster.Apply"] {
        let found = rows(&cluster.node(1).client()?, "*", operation).await?;
        ensure!(!found.is_empty(), "no row for {operation}");
    }
    export_verifies(cluster.node(1)).await.map(drop)
}

/// Recomputes an export's trailer (row count and checksum) after an edit, as a careful forger
/// would.
fn recompute_trailer(mut lines: Vec<String>) -> Vec<String> {
    lines.pop();
    let sha256 = Sha256::digest(lines.join("\n") + "\n");
    let sha256: String = sha256.iter().map(|byte| format!("{byte:02x}")).collect();
    let trailer =
        serde_json::json!({ "type": "trailer", "rows": lines.len() - 1, "sha256": sha256 });
    lines.push(trailer.to_string());
    lines
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_audit_export_with_a_changed_or_removed_row_fails_verification() -> Result<()> {
    let setup = Setup::default().env("SOJOURN_LOG", "warn,sojourn::audit=info");
    let server = Server::start(setup).await?;
    let client = server.client()?;
    let cli = server.commands();
    publish(&client, JOURNEY).await?;
    perform_audited_operations(&client, "customer", 3).await?;
    let file = export_verifies(&server).await?;

    let lines_of = |file: &str| -> Result<Vec<String>> {
        Ok(std::fs::read_to_string(file)?.lines().map(str::to_owned).collect())
    };
    let view =
        |lines: &[String]| lines.iter().position(|l| l.contains("\"customer1\"")).context("no row");
    let verify = async |lines: Vec<String>, code: i32, flags: &[&str]| -> Result<String> {
        std::fs::write(&file, lines.join("\n") + "\n")?;
        cli.expect_exit(code, &[&["audit", "verify", file.as_str()], flags].concat()).await
    };
    let lines = lines_of(&file)?;
    let at = view(&lines)?;
    let edited = |from: &str, to: &str| {
        let mut lines = lines.clone();
        lines[at] = lines[at].replace(from, to);
        lines
    };
    let without = |mut lines: Vec<String>, at: usize| {
        lines.remove(at);
        lines
    };

    ensure_contains(&verify(recompute_trailer(lines.clone()), 0, &[]).await?, "is intact")?;
    for (lines, problem) in [
        (recompute_trailer(edited("customer1", "customer9")), "was changed"),
        (edited(r#""actor":"""#, r#""actor":"bob""#), "checksum"),
        (recompute_trailer(without(lines.clone(), at)), "is missing"),
        (without(lines.clone(), lines.len() - 2), "were exported"),
        (without(lines.clone(), lines.len() - 1), "no trailer"),
    ] {
        ensure_contains(&verify(lines, 1, &[]).await?, problem)?;
    }

    // A single workspace's export has legitimate gaps in its hash chains. If a row is removed and
    // the trailer is recomputed, only an online check against the cluster can detect it.
    cli.expect_exit(0, &["audit", "export", "-o", &file]).await?;
    let own = lines_of(&file)?;
    let shortened = without(own.clone(), view(&own)?);
    ensure_contains(&verify(own, 0, &["--online"]).await?, "matches the cluster")?;
    ensure_contains(&verify(shortened.clone(), 1, &[]).await?, "were exported")?;
    ensure_contains(
        &verify(recompute_trailer(shortened), 1, &["--online"]).await?,
        "not in the file",
    )?;

    for row in audited_operation_rows(&client).await? {
        until("the row is logged", HEALTHY_TIMEOUT, async || {
            Ok(server.stderr().contains(&row.hash).then_some(()))
        })
        .await?;
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn audit_pages_and_watches_return_each_row_once_and_in_order() -> Result<()> {
    let server = Server::start(Setup::default()).await?;
    let client = server.client()?;
    publish(&client, JOURNEY).await?;
    perform_audited_operations(&client, "early", 9).await?;
    let filter = Some(AuditFilter { operation: "executions".to_owned(), ..Default::default() });
    let newest_first = rows(&client, "", "executions").await?;
    ensure!(newest_first.len() == 9 && newest_first.is_sorted_by_key(|row| -row.at));
    for (limit, oldest_first) in [(1, false), (2, true), (4, false)] {
        let request =
            ListAuditRequest { filter: filter.clone(), limit, oldest_first, ..Default::default() };
        let mut paged = read(&client, request).await?;
        if oldest_first {
            paged.reverse();
        }
        ensure!(paged == newest_first, "pages of {limit}");
    }
    let of_one = ["audit", "list", "--customer", "id=early3"];
    let of_one = server.commands().json(&of_one).await?;
    ensure!(of_one.as_array().map(Vec::len) == Some(1), "{of_one}");
    ensure!(of_one[0]["hash"] == newest_first[5].hash, "{of_one}");

    // A watch that is interrupted after every response misses nothing.
    let mut request = WatchAuditRequest { filter, ..Default::default() };
    let mut watched = Vec::new();
    for round in 0..2 {
        let mut watch = Box::pin(client.watch_audit(request.clone()).await?);
        watch.next().await.context("no first response")??;
        perform_audited_operations(&client, &format!("during{round}"), 1).await?;
        let next = tokio::time::timeout(HEALTHY_TIMEOUT, watch.next()).await?;
        let response = next.context("the watch ended")??;
        watched.extend(response.rows);
        request.resume_token = response.resume_token;
        drop(watch);
        perform_audited_operations(&client, &format!("between{round}"), 1).await?;
    }
    watched.reverse();
    let all = rows(&client, "", "executions").await?;
    ensure!(watched.len() >= 2 && all[..4].ends_with(&watched), "{watched:#?}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_grant_in_one_workspace_shows_only_its_audit_rows_including_refusals_and_reads()
-> Result<()> {
    let mut guarded = GuardedCluster::start().await?;
    guarded.workspace("acme").await?;
    let admin = guarded.token("acme", "admin").await?;
    let viewer = guarded.token("acme", "viewer").await?;
    let root = guarded.admin()?;
    let acme = guarded.client(&admin)?.with_workspace("acme");
    for client in [&root, &acme] {
        publish(client, JOURNEY).await?;
        perform_audited_operations(client, client.workspace(), 1).await?;
    }
    let run = async |token: &str, code: i32, line: &str| {
        let args: Vec<_> = line.split(' ').chain(["--workspace", "acme"]).collect();
        guarded.expect_exit(token, code, &args).await
    };
    run(&viewer, 0, "customer show id=acme0").await?;
    ensure!(rows(&acme, "", "Customers.Get").await?.is_empty());
    run(&guarded.root, 0, "workspace update acme --audit-reads true").await?;
    for _ in 0..3 {
        run(&viewer, 0, "customer show id=acme0").await?;
        run(&viewer, 1, "audit list").await?;
    }
    run(&admin, 1, "audit list --all").await?;
    ensure!(rows(&acme, "default", "").await.is_err());

    let own = rows(&acme, "", "").await?;
    ensure!(own.iter().all(|row| row.workspace == "acme"), "{own:#?}");
    let find = |operation: &str, outcome: &str| {
        let mut matching =
            own.iter().filter(|row| row.operation == operation && row.outcome == outcome);
        matching.next_back().with_context(|| format!("no {operation} {outcome} in {own:#?}"))
    };
    let hold = find("Executions.Hold", "ok")?;
    let read = find("Customers.Get", "ok")?;
    ensure!(
        hold.actor.starts_with("admin")
            && hold.via == "token"
            && admin.starts_with(&hold.credential)
    );
    ensure!(hold.address.starts_with("127.") && hold.customer.len() == 32, "{hold:?}");
    ensure!(
        read.actor.starts_with("viewer") && read.count == 3 && read.customer == hold.customer,
        "{read:?}"
    );
    ensure!(
        find("Audit.List", "denied")?.count == 3
            && find("Audit.List", "ok")?.principal == hold.principal
    );

    // The use of a revoked token is recorded in the cluster-wide trail. The node buffers that row,
    // and must flush it when it stops.
    let id = &viewer[..16];
    run(&admin, 0, &format!("token revoke {id}")).await?;
    run(&viewer, 1, "view list").await?;
    guarded.cluster.stop(0).await?;
    guarded.cluster.restart(0).await?;
    let refused = ["audit", "list", "--all", "--outcome", "unauthenticated", "--json"];
    let refused =
        guarded::expect_exit(&guarded.cluster.commands(), &guarded.root, 0, &refused).await?;
    let refused: Vec<Value> = serde_json::from_str(&refused)?;
    ensure!(refused.iter().any(|row| row["credential"] == id), "{refused:#?}");
    let all = rows(&root, "*", "").await?;
    ensure!(all.iter().any(|row| row.operation == "Access.Enable"));
    for workspace in ["", "default", "acme"] {
        ensure!(all.iter().any(|row| row.workspace == workspace));
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_actor_filter_never_picks_another_workspaces_account() -> Result<()> {
    let guarded = GuardedCluster::start().await?;
    let root = guarded.admin()?;
    for workspace in ["acme", "globex"] {
        guarded.workspace(workspace).await?;
        let token = guarded::new_token(&root.with_workspace(workspace), "shop", "admin").await?;
        let shop = guarded.client(&token)?.with_workspace(workspace);
        shop.put_view("mine", "/paths", 0, "").await?;
    }

    let by_actor = async |workspace: &str, actor: &str| {
        let filter = AuditFilter { actor: actor.to_owned(), ..Default::default() };
        let request = ListAuditRequest {
            workspace: workspace.to_owned(),
            filter: Some(filter),
            ..Default::default()
        };
        read(&root, request).await
    };

    let found = by_actor("globex", "Shop").await?;
    ensure!(found.len() == 1 && found[0].operation == "Views.Put", "{found:#?}");
    ensure!(!by_actor("globex", "root").await?.is_empty());

    ensure_contains(
        &format!("{:?}", by_actor("default", "shop").await),
        "no person or service account has this name",
    )?;
    let choice = format!("{} (in globex)", found[0].principal);
    ensure_contains(&format!("{:?}", by_actor("*", "shop").await), &choice)
}
