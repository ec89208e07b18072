//! Emails from 0.6.0 left all of an account's values with its members. After the upgrade, these leave
//! the disk and later backups with nobody asking.

use super::fixtures::{fixtures_dir, unpack};
use super::recordings;
use crate::consent::restores::backup;
use crate::customers::merges::{parse_identifier, signal};
use crate::privacy::erasure::{erase, until_receipt};
use crate::support::disk_search::{search, search_backups};
use crate::support::mailing::{eventually, with_relay};
use crate::support::{publish, send, until_execution};
use anyhow::{Result, ensure};
use jiff::Timestamp;
use serde_json::json;
use sojourn_chaos_tests::cli::Cli;
use sojourn_chaos_tests::cluster::HEALTHY_TIMEOUT;
use sojourn_chaos_tests::mail::MailRelay;
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_chaos_tests::restore::restore_server;
use sojourn_chaos_tests::wait::until;
use sojourn_client::{Client, Command, wire};

const JOURNEY: &str = r#"
journey: trial
entry: [{ on: trial.ending }]
variables: { offer: { from: signal.data.offer } }
stages:
  - stage: ending
    enter: [{ email: { to: { members: all }, subject: "{{ account.name }} has {{ signal.data.days }} days", text: "Unsubscribe (unsubscribe:)" } }]
    transitions: [{ to: lapsed, after: 7d }]
  - { stage: lapsed, end: lost }
"#;
/// A value that no email reads, of the account whose emails were sent before the upgrade.
const SENT_SECRET: &str = "QZ71KWJX0001";
/// The same, of the account whose emails wait for the quiet hours to end.
const WAITING_SECRET: &str = "VH38MPYF0002";

fn logging_purges() -> Setup {
    Setup::default().with_faults().env("SOJOURN_LOG", "warn,openraft=error,sojourn_node_admin=info")
}

async fn email_members(client: &Client, account: &str, secret: &str, names: &[&str]) -> Result<()> {
    for name in names {
        let joined = signal("user.joined", name, &format!("email={name}@example.org"));
        send(client, joined.member_of(account)).await?;
    }
    let key = format!("account_id={account}");
    until("the members are listed", HEALTHY_TIMEOUT, async || {
        let listed = client.account_members(&parse_identifier(&key), &[]).await;
        Ok(listed.ok().filter(|listed| listed.members.len() == names.len()))
    })
    .await?;

    let ending = signal("trial.ending", account, &key)
        .attributes(&json!({ "name": account, "iban": secret }))?
        .data(&json!({ "days": 3, "offer": secret }))?;
    send(client, ending).await.map(drop)
}

async fn merge(client: &Client, name: &str) -> Result<()> {
    let into = format!("crm={name}");
    let created = signal("crm.created", name, &into).attributes(&json!({ "plan": "team" }))?;
    send(client, created).await?;
    let from = parse_identifier(&format!("email={name}@example.org"));
    client.merge(&from, &parse_identifier(&into), &Command::new("test", "the same person")).await?;
    Ok(())
}

/// Commands for the admin socket, which needs no token.
fn admin(server: &Server) -> Cli {
    Cli::new(format!("unix:{}", server.data().join("admin.sock").display()))
}

/// Erases an account, so that only its members can still have its values.
async fn erase_account(server: &Server, account: &str) -> Result<()> {
    let cli = admin(server);
    let id = erase(&cli, &format!("account_id={account}")).await?;
    until_receipt(&cli, &id, |receipt| receipt["state"] != "purging").await.map(drop)
}

/// The subjects of the emails to members.
fn subjects(relay: &MailRelay) -> Vec<String> {
    let all = relay.received().into_iter().map(|mail| mail.header("Subject"));
    all.filter(|subject| subject.ends_with("days")).collect()
}

/// Opens a folder of 0.6.0, where emails to members are written as that release wrote them until the
/// upgrade is finished. Acme's are sent, and Zenith's wait. Hal is merged after his email, and Jo
/// before hers.
async fn start_with_members(setup: Setup, relay: &MailRelay) -> Result<Server> {
    let (server, _) = recordings::open("defaults", setup).await?;
    let client = server.client()?;
    client.put_contact_policy("quiet: []", "test").await?;
    let names = ["account_id", "crm", "email"].map(str::to_owned).into();
    client.put_identity(wire::IdentitySettings { names, ..Default::default() }, "test").await?;
    publish(&client, JOURNEY).await?;

    email_members(&client, "acme", SENT_SECRET, &["gus", "hal"]).await?;
    eventually("the emails arrive", || subjects(relay).len() == 2).await?;
    merge(&client, "hal").await?;
    erase_account(&server, "acme").await?;

    client.put_contact_policy("quiet: [{ of: email, from: '11:00', to: '14:00' }]", "test").await?;
    // Publishing waits until every shard has the policy.
    publish(&client, &format!("{JOURNEY}# with quiet hours")).await?;
    email_members(&client, "zenith", WAITING_SECRET, &["ivy", "jo", "kim"]).await?;
    let account = parse_identifier("account_id=zenith");
    until_execution(&client, &account, "trial", "has told its members", |run| run.owed.is_empty())
        .await?;
    merge(&client, "jo").await?;
    Ok(server)
}

async fn until_files_are_rewritten(server: &Server) -> Result<()> {
    until("the files are rewritten", HEALTHY_TIMEOUT, async || {
        Ok(server.stderr().contains("purged accounts' values from this node's files").then_some(()))
    })
    .await
}

/// Restarts the server without its checkpoints, which must not change its state.
async fn restart_from_history(server: &mut Server) -> Result<()> {
    let hashes = async |server: &Server| {
        let shards = server.client()?.cluster_verify(&[]).await?.shards.into_iter();
        anyhow::Ok(Vec::from_iter(shards.flat_map(|shard| shard.replicas).map(|one| one.hash)))
    };
    let before = hashes(server).await?;
    server.stop().await?;
    std::fs::remove_dir_all(server.data().join("checkpoints"))?;
    server.restart().await?;
    ensure!(hashes(server).await? == before);
    Ok(())
}

/// Stops the server, and returns whether any of its files has the value.
async fn is_on_disk(server: &mut Server, secret: &str) -> Result<bool> {
    server.stop().await?;
    Ok(!search(&server.data(), &[secret], &[])?.places.is_empty())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn an_upgrade_purges_the_account_values_of_finished_emails() -> Result<()> {
    let relay = MailRelay::listen(0).await?;
    let setup = with_relay(logging_purges(), &relay.url())
        .env("SOJOURN_LISTEN__PUBLIC_URL", "https://journeys.example.org");
    let mut server = start_with_members(setup.clone(), &relay).await?;
    let place = server.scratch().join("backups");
    let location = place.display().to_string();
    let old_backup = backup(&server, &location).await?;
    ensure!(!search_backups(&place, SENT_SECRET)?.is_empty());

    server.commands().expect_exit(0, &["cluster", "upgrade", "--finish"]).await?;
    until_files_are_rewritten(&server).await?;
    ensure!(!is_on_disk(&mut server, SENT_SECRET).await?);
    server.restart().await?;

    // The next backup neither has the values, nor needs the one that does.
    backup(&server, &location).await?;
    for file in search_backups(&place, SENT_SECRET)? {
        ensure!(file.display().to_string().contains(&old_backup), "{}", file.display());
        std::fs::remove_file(file)?;
    }
    restore_server(&location, setup).await?;

    // The waiting emails keep their values through a rebuild and a merge.
    restart_from_history(&mut server).await?;
    merge(&server.client()?, "kim").await?;
    server.faults()?.skip_to("2060-01-10T14:01:00Z".parse::<Timestamp>()?.as_microsecond())?;
    eventually("the emails arrive", || subjects(&relay).len() == 5).await?;
    ensure!(subjects(&relay)[2..] == ["zenith has 3 days"; 3], "{:?}", subjects(&relay));

    erase_account(&server, "zenith").await?;
    ensure!(!is_on_disk(&mut server, WAITING_SECRET).await?);
    server.restart().await?;
    restart_from_history(&mut server).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn a_restored_backup_of_0_6_0_loses_the_values_that_it_left_with_a_member() -> Result<()> {
    // The name of a value in that release's email to Ada, which it does not read.
    const UNREAD: &str = "entered_at";
    let folder = tempfile::tempdir()?;
    unpack(&fixtures_dir().join("0.6.0/level-12/backup.tar.gz"), folder.path())?;
    let location = folder.path().display().to_string();
    let (mut server, _) = restore_server(&location, logging_purges()).await?;
    until("the restored cluster begins", HEALTHY_TIMEOUT, async || {
        Ok(admin(&server).expect_exit(0, &["cluster", "begin-restored"]).await.ok())
    })
    .await?;
    erase_account(&server, "acme").await?;
    ensure!(is_on_disk(&mut server, UNREAD).await?);

    server.restart().await?;
    admin(&server).expect_exit(0, &["cluster", "upgrade", "--finish"]).await?;
    until_files_are_rewritten(&server).await?;
    ensure!(!is_on_disk(&mut server, UNREAD).await?);
    Ok(())
}
