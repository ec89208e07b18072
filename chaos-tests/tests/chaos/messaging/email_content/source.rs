//! The `messages` source of reports, compared with the journey's message counts.

use super::{ORDER_JOURNEY, THANKS_TEMPLATE, visit};
use crate::journeys::batches::words;
use crate::support::mailing::{email_events, messages_report};
use crate::support::{customer, publish, send, signal, until_execution};
use anyhow::{Context, Result, ensure};
use serde_json::json;
use sojourn_chaos_tests::http;
use sojourn_chaos_tests::mail::{MailRelay, Step};
use sojourn_chaos_tests::process::Server;
use sojourn_client::Client;

/// The totals of `sent`, `opened`, `clicked` and `failed`, according to the `messages` source and
/// to the journey's report.
async fn totals(client: &Client) -> Result<([u64; 4], [u64; 4])> {
    let mut found = [0; 4];
    for (total, activity) in found.iter_mut().zip(["sent", "opened", "clicked", "failed"]) {
        let rows = email_events(client, activity, "journey", None).await?;
        *total = rows["order"].as_u64().unwrap_or_default();
    }
    let counts = client.report("order", None).await?.messages;
    let counted = counts
        .iter()
        .fold([0; 4], |[a, b, c, d], m| [a + m.sent, b + m.opened, c + m.clicked, d + m.failed]);
    Ok((found, counted))
}

async fn expect_totals(client: &Client, expected: [u64; 4]) -> Result<()> {
    let found = totals(client).await?;
    ensure!(found == (expected, expected), "{found:?}");
    Ok(())
}

/// Expects that version 2 is live and that four emails have been sent, of which three were opened
/// and two clicked.
pub(super) async fn agrees_with_the_counts(
    server: &Server,
    relay: &MailRelay,
    client: &Client,
) -> Result<()> {
    let cli = server.commands();
    let run = async |line: &str| cli.expect_exit(0, &words(line)).await;
    expect_totals(client, [4, 3, 2, 0]).await?;

    run("identity put id").await?;
    relay.refuse("eve", "552 5.2.2 mailbox full");
    relay.refuse("fay", "550 5.1.1 no such user");
    relay.refuse_at(Step::End, "gus", "554 5.6.0 malformed message");
    for who in ["eve", "fay", "gus"] {
        let ordered = signal("shop.ordered", &customer(who), "a")
            .data(&json!({ "order": "a", "path": "/a" }))?
            .attributes(&json!({ "email": format!("{who}@example.org") }))?;
        send(client, ordered).await?;
        until_execution(client, &customer(who), "order", "has failed", |e| !e.failed.is_empty())
            .await?;
    }
    expect_totals(client, [4, 3, 2, 3]).await?;
    let bounces = email_events(client, "failed", "message", Some("bounced")).await?;
    ensure!(bounces == json!({ "thanks": 2 }), "{bounces}");

    // Eve's email is sent after a migration and a merge, with a new key and a new name, and still
    // belongs to version 2.
    client.put_template("receipt", THANKS_TEMPLATE, None, "test").await?;
    publish(client, &ORDER_JOURNEY.replace("thanks", "receipt")).await?;
    run("execution migrate --customer id=eve --journey order --instance a --from 2 --to 3 --reason test").await?;
    let zed = customer("zed");
    let known = signal("shop.browsed", &zed, "1").attributes(&json!({ "name": "Zed" }))?;
    send(client, known).await?;
    run("customer merge id=eve --into id=zed --reason test").await?;
    relay.accept_all();
    let waiting = until_execution(client, &zed, "order", "has moved", |_| true).await?;
    let id = &waiting.id;
    let number = waiting.failed[0].number;
    run(&format!("execution retry {id} {number} --new-key --reason test")).await?;
    until_execution(client, &zed, "order", "is sent", |e| e.owed.is_empty() && e.failed.is_empty())
        .await?;
    let mail = relay.received().pop().context("no email")?;
    visit(server, &mail, "GET", "c", "Phone").await?;
    let unsubscribe = mail
        .header("List-Unsubscribe")
        .trim_matches(['<', '>'])
        .replace("localhost", &server.http_address().to_string());
    for _ in 0..2 {
        http::post(&unsubscribe, &[], "List-Unsubscribe=One-Click").await?;
    }
    // Do not compare the failures. The journey's report still includes Eve's, which another shard
    // counted before the merge.
    let (found, counted) = totals(client).await?;
    ensure!(found == [5, 4, 3, 2] && counted[..3] == found[..3], "{found:?} and {counted:?}");
    for (outcome, total) in [("opened", 4), ("clicked", 3), ("unsubscribed", 1), ("bounced", 0)] {
        let found = email_events(client, "sent", "template", Some(outcome)).await?;
        ensure!(found == json!({ "thanks": total }), "{outcome}: {found}");
    }
    let sent = email_events(client, "sent", "full_name", None).await?;
    ensure!(sent == json!({ "order: thanks": 5 }), "{sent}");

    let records = run("customer messages id=zed --only clicked --json").await?;
    let rows =
        records.lines().filter_map(|line| serde_json::from_str::<serde_json::Value>(line).ok());
    let found = Vec::from_iter(rows.map(|row| json!([row["version"], row["template"]])));
    ensure!(found == [json!([2, "thanks"])], "{records}");

    // Zed clicked, and Cy only received the email.
    for (who, amount) in [("zed", 30), ("cy", 5)] {
        let paid =
            signal("shop.paid", &customer(who), "paid").data(&json!({ "amount": amount }))?;
        send(client, paid).await?;
    }
    let attribution = json!({ "channel": "event.message", "channels": ["email.clicked"] });
    let config =
        json!({ "goals": "shop.paid", "measure": "event.amount", "attribution": attribution });
    let value = &messages_report(client, "attribution", &config).await?["value"];
    ensure!(
        value["models"]["last_touch"]["thanks"] == 30.0 && value["unattributed"] == 5.0,
        "{value}"
    );

    // An erased customer's emails disappear from the `messages` source, although the journey's
    // counters keep them.
    run("customer erase id=zed --reason test").await?;
    let sent = email_events(client, "sent", "stage", None).await?;
    ensure!(sent == json!({ "placed": 4 }), "{sent}");
    Ok(())
}
