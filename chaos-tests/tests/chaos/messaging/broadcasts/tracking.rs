//! A workspace that tracks only the readers who have agreed.

use super::{
    SEND_COMMAND, WAIT_TIMEOUT, address, open_shop_with_members, run, setup, until_broadcast,
};
use crate::journeys::batches::words;
use crate::support::ensure_contains;
use crate::support::mailing::Shop;
use anyhow::{Context, Result, ensure};
use sojourn_chaos_tests::http;
use sojourn_chaos_tests::wait::until;

const UNREAD_AUDIENCE: &str = "audience: unread\nwhen: '!happened(email.opened)'\n";
const TRACKED_UNREAD_AUDIENCE: &str = "audience: unread
when: '!happened(email.opened) && happened(email.sent, signal.data.tracked == true)'\n";

/// The first path with this prefix in a member's latest email.
fn find_path(shop: &Shop, member: usize, prefix: &str) -> Option<String> {
    let mail = shop.relay.received().into_iter().rfind(|mail| mail.to == address(member))?;
    let html = mail.part("text/html");
    html[html.find(prefix)?..].split('"').next().map(str::to_owned)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_readers_who_agreed_are_tracked_and_counted() -> Result<()> {
    let setup = setup().env("SOJOURN_LISTEN__PUBLIC_URL", "http://localhost");
    let (shop, cli) = open_shop_with_members(setup, 5).await?;
    let client = &shop.client;
    let server = shop.server.http_address();
    client.put_contact_policy("tracking: agreed", "ann").await?;

    // Members 0 to 2 agree, 3 is not asked and 4 declines.
    let folder = tempfile::tempdir()?;
    let list = folder.path().join("list.csv");
    let rows = "c0@example.org,oui\nc1@example.org,oui\nc3@example.org,\nc4@example.org,non\n";
    std::fs::write(&list, format!("Email,Suivi\n{rows}"))?;
    let import = format!("customer import {} --column Suivi=tracking --yes", list.display());
    run(&cli, 0, &import).await?;
    run(&cli, 0, "customer tracking email=c2@example.org --agree").await?;

    run(&cli, 0, &format!("{SEND_COMMAND} --at-most 5 --wait")).await?;
    for prefix in ["/mail/o/", "/mail/c/"] {
        let tracked = Vec::from_iter((0..5).filter(|n| find_path(&shop, *n, prefix).is_some()));
        ensure!(tracked == [0, 1, 2], "{prefix}: {tracked:?}");
    }

    // Member 1 declines on the preference page, which the same list does not undo.
    let preferences = find_path(&shop, 1, "/mail/u/").context("an unsubscribe link")?;
    let (_, page) = http::get(server, &preferences).await?;
    ensure_contains(&page, r#"name="tracking" value="yes" checked"#)?;
    let url = format!("http://{server}{preferences}");
    http::post(&url, &[], "action=save&tracking_was=yes").await?;
    run(&cli, 0, &import).await?;
    let choice = cli.json(&words("customer tracking email=c1@example.org")).await?;
    ensure!(choice["agreed"] == false && choice["evidence"]["source"] == "link", "{choice}");

    for member in [1, 0] {
        http::get(server, &find_path(&shop, member, "/mail/o/").context("an image")?).await?;
    }
    let sent = until_broadcast(client, "it is opened", |_, counts| counts.opened > 0).await?;
    let counts = sent.counts.context("counts")?;
    assert_eq!((counts.sent, counts.sent_untracked, counts.opened), (5, 2, 1));

    // Only member 2 is known not to have opened it.
    let resend = cli.json(&words("broadcast send again --resend-of news")).await?;
    ensure!(resend["reached"] == 1, "{resend}");

    let warning = "tracked only for readers who agreed";
    let saved = client.put_audience(UNREAD_AUDIENCE, None, "ann").await?;
    ensure_contains(&format!("{saved:?}"), warning)?;
    let saved = client.put_audience(TRACKED_UNREAD_AUDIENCE, None, "ann").await?;
    ensure!(!format!("{saved:?}").contains(warning), "{saved:?}");
    until("the audience has members 1 and 2", WAIT_TIMEOUT, async || {
        let review = "broadcast send later --audience unread --template news";
        Ok((cli.json(&words(review)).await?["members"] == 2).then_some(()))
    })
    .await
}
