//! Joins and departures arrive in any order, among merges, erasures, failovers and a restore. The
//! lists must settle on what the people's records say, and an action must reach exactly its members.

use super::model::{ACCOUNTS, Groups, Membership, PEOPLE, Statement, expected};
use super::{Lists, WAIT_TIMEOUT, erase, link_users_and_accounts, membership};
use crate::customers::merges::{parse_identifier, signal};
use crate::support::mailing::{eventually, with_relay};
use crate::support::{now, publish, send, until_execution};
use anyhow::{Context, Result, bail, ensure};
use futures::{StreamExt, TryStreamExt};
use rand::RngExt;
use rand::rngs::StdRng;
use rand::seq::SliceRandom;
use serde_json::json;
use sojourn_chaos_tests::chance::{rng_from_seed, seed};
use sojourn_chaos_tests::cluster::Cluster;
use sojourn_chaos_tests::mail::MailRelay;
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_chaos_tests::restore::restore_server;
use sojourn_chaos_tests::scale::scaled;
use sojourn_chaos_tests::wait::until;
use sojourn_client::{Client, Command, Outcome, wire};
use std::collections::BTreeSet;
use std::time::{Duration, Instant};

const ROUNDS: usize = 5;
const STATEMENTS_PER_ROUND: usize = 60;
const BACKUP_ROUND: usize = 2;

/// The subject names the reminder, which sets the account's name.
const REMINDER_JOURNEY: &str = r#"
journey: reminder
entry: [{ on: app.reminder }]
reentry: { mode: concurrent }
stages:
  - stage: reminded
    end: done
    enter:
      - email: { to: { members: all }, subject: "all {{ account.name }}", text: x }
      - email: { to: { members: [admin] }, subject: "admin {{ account.name }}", text: x }
"#;

/// A merge of two customers, which is safe to repeat.
struct Merge {
    from: String,
    into: String,
    command: Command,
}

/// Everything that has been sent, and its expected result.
struct History {
    /// The event time of the first statement, in microseconds.
    start: i64,
    statements: Vec<Statement>,
    people: Groups,
    accounts: Groups,
    merges: Vec<Merge>,
}

fn user(person: usize) -> String {
    format!("user=p{person}")
}

fn account(number: usize) -> String {
    format!("account_id=a{number}")
}

/// The number in a name such as `p7`, `a2` or `p7@x.org`.
fn number_in(name: &str) -> Result<usize> {
    name[1..].trim_end_matches("@x.org").parse().with_context(|| format!("no number in {name}"))
}

/// Repeats a statement's signal until it is answered. It is refused if its person has been erased.
async fn deliver(client: &Client, start: i64, statement: Statement) -> Result<()> {
    let Statement { time, person, account, role } = statement;
    let mut signal =
        membership(&format!("s{time}"), &format!("p{person}"), &format!("a{account}"), role);
    signal.wire.time = Some(start + time as i64 * 1_000);

    let begun = Instant::now();
    loop {
        match client.send(signal.clone()).await {
            Ok(Outcome::Done(_)) => return Ok(()),
            Ok(Outcome::Refused(error)) if error.cause() == "erased" => return Ok(()),
            failure if begun.elapsed() > WAIT_TIMEOUT => bail!("{statement:?}: {failure:?}"),
            _ => tokio::time::sleep(Duration::from_millis(100)).await,
        }
    }
}

async fn deliver_all(client: &Client, start: i64, statements: &[Statement]) -> Result<()> {
    let sending = futures::stream::iter(statements).map(|one| deliver(client, start, *one));
    sending.buffer_unordered(4).try_collect().await
}

async fn merge_all(client: &Client, merges: &[Merge]) -> Result<()> {
    for Merge { from, into, command } in merges {
        until(&format!("the merge of {from} into {into}"), WAIT_TIMEOUT, async || {
            let from = parse_identifier(from);
            Ok(client.merge(&from, &parse_identifier(into), command).await.ok().map(drop))
        })
        .await?;
    }
    Ok(())
}

impl History {
    /// Creates the people and the accounts, so that each can be merged or erased at any point.
    async fn begin(client: &Client) -> Result<History> {
        link_users_and_accounts(client).await?;
        publish(client, REMINDER_JOURNEY).await?;
        for person in 0..PEOPLE {
            let address = json!({ "email": format!("p{person}@x.org") });
            send(client, signal("app.seen", "first", &user(person)).attributes(&address)?).await?;
        }
        for number in 0..ACCOUNTS {
            let name = json!({ "name": "new" });
            send(client, signal("app.seen", "first", &account(number)).attributes(&name)?).await?;
        }

        Ok(History {
            start: now() - 3_600_000_000,
            statements: Vec::new(),
            people: Groups::new(PEOPLE),
            accounts: Groups::new(ACCOUNTS),
            merges: Vec::new(),
        })
    }

    fn plan_merges(&mut self, round: usize, rng: &mut StdRng) -> Vec<Merge> {
        let merge = |from, into| Merge { from, into, command: Command::new("test", "the same") };
        let mut merges = Vec::new();
        for _ in 0..2 {
            let (from, into) = self.people.merge(rng);
            merges.push(merge(user(from), user(into)));
        }
        if round % 2 == 1 {
            let (from, into) = self.accounts.merge(rng);
            merges.push(merge(account(from), account(into)));
        }
        merges
    }

    /// Sends a round's statements, while customers are merged and a node fails or a backup is made.
    /// Some rounds then erase a customer.
    async fn run_round(
        &mut self,
        cluster: &mut Cluster,
        round: usize,
        statements: &[Statement],
        rng: &mut StdRng,
    ) -> Result<()> {
        let client = cluster.client()?;
        let merges = self.plan_merges(round, rng);
        let erased = match round {
            1 | 4 => Some(user(self.people.erase(rng))),
            3 => Some(account(self.accounts.erase(rng))),
            _ => None,
        };
        let victim = rng.random_range(0..3);
        let delay = Duration::from_millis(rng.random_range(0..200));

        let (early, late) = statements.split_at(statements.len() * 3 / 4);
        let fault = async {
            tokio::time::sleep(delay).await;
            if round == BACKUP_ROUND {
                let place = backup_location(cluster);
                cluster.commands().json(&["backup", "now", "--to", &place]).await?;
            } else {
                cluster.kill(victim)?;
            }
            anyhow::Ok(())
        };
        tokio::try_join!(
            deliver_all(&client, self.start, early),
            merge_all(&client, &merges),
            fault
        )?;
        if round != BACKUP_ROUND {
            cluster.restart(victim).await?;
            cluster.wait_until_healthy(3).await?;
        }

        let erasure = async {
            match &erased {
                Some(who) => erase(&client, who).await,
                None => Ok(()),
            }
        };
        tokio::try_join!(deliver_all(&client, self.start, late), erasure)?;

        self.statements.extend_from_slice(statements);
        self.merges.extend(merges);
        Ok(())
    }

    /// Repeats what a restored cluster has lost, as its senders and operators would.
    async fn repeat(&mut self, client: &Client) -> Result<()> {
        let mut merges = std::mem::take(&mut self.merges);
        merges.retain(|merge| match merge.into.split_once('=') {
            Some(("user", name)) => number_in(name).is_ok_and(|n| !self.people.is_erased(n)),
            Some((_, name)) => number_in(name).is_ok_and(|n| !self.accounts.is_erased(n)),
            None => false,
        });
        tokio::try_join!(
            deliver_all(client, self.start, &self.statements),
            merge_all(client, &merges)
        )?;
        Ok(())
    }

    /// Checks the settled lists against the history, and that each account's reminder reaches its
    /// members once.
    async fn check(&self, server: &Server, relay: &MailRelay, label: &str) -> Result<()> {
        let expected = expected(&self.statements, &self.people, &self.accounts);
        let mut found = BTreeSet::new();
        let settling = until("the lists match the history", WAIT_TIMEOUT, async || {
            let Some(settled) = settled_memberships(server).await? else { return Ok(None) };
            let by_group = |(person, id, role): Membership| (self.people.group(person), id, role);
            found = settled.into_iter().map(by_group).collect();
            Ok((found == expected).then_some(()))
        });
        let settled = settling.await;
        let wrong = Vec::from_iter(found.symmetric_difference(&expected));
        settled.with_context(|| format!("{label}: these are missing or extra: {wrong:?}"))?;

        let mut wanted = BTreeSet::new();
        for (person, id, role) in &expected {
            let group = self.accounts.group(*id);
            wanted.insert((format!("all {label}-{group}"), *person));
            if role == "admin" {
                wanted.insert((format!("admin {label}-{group}"), *person));
            }
        }

        let client = server.client()?;
        let before = relay.received().len();
        for group in self.accounts.remaining() {
            let name = json!({ "name": format!("{label}-{group}") });
            send(&client, signal("app.reminder", label, &account(group)).attributes(&name)?)
                .await?;
        }
        for group in self.accounts.remaining() {
            let who = parse_identifier(&account(group));
            until_execution(&client, &who, "reminder", "has sent everything", |e| {
                e.owed.is_empty()
            })
            .await?;
        }
        // The comparison below says which are missing.
        let has_all = || relay.received().len() >= before + wanted.len();
        let _ = eventually("the reminders arrive", has_all).await;

        let mut received = Vec::new();
        for mail in &relay.received()[before..] {
            received.push((mail.header("Subject"), self.people.group(number_in(&mail.to)?)));
        }
        received.sort();
        ensure!(received.iter().eq(&wanted), "{label}: got {received:?}, expected {wanted:?}");
        Ok(())
    }
}

fn backup_location(cluster: &Cluster) -> String {
    cluster.node(0).scratch().join("backups").display().to_string()
}

/// The memberships, if the accounts' lists equal the people's records. A person is named by their
/// customer key.
async fn settled_memberships(server: &Server) -> Result<Option<BTreeSet<Membership>>> {
    let lists = Lists::of(server)?;
    let client = server.client()?;

    let mut in_records = BTreeSet::new();
    for person in 0..PEOPLE {
        let record =
            match client.customer(&parse_identifier(&user(person)), Default::default()).await {
                Ok(record) => record,
                Err(error) if error.is_not_found() => continue,
                Err(_) => return Ok(None),
            };
        let key = number_in(&record.identifiers[0].value)?;
        for wire::MemberOf { account_id, role, .. } in record.member_of {
            in_records.insert((key, number_in(&account_id)?, role));
        }
    }

    let mut in_lists = BTreeSet::new();
    for number in 0..ACCOUNTS {
        let name = format!("a{number}");
        let list = match lists.members(&name, &[], 5).await {
            Ok(list) => list,
            Err(status) if status.code() == tonic::Code::NotFound => continue,
            Err(_) => return Ok(None),
        };
        // The totals count the list's own entries, before they are checked against the records.
        let admins = list.members.iter().filter(|member| member.role == "admin").count();
        let listed_admins = lists.members(&name, &["admin"], 0).await.unwrap_or_default().total;
        if list.total as usize != list.members.len() || listed_admins as usize != admins {
            return Ok(None);
        }

        let mut entries = BTreeSet::new();
        for member in list.members {
            let key = number_in(&member.identifiers[0].value)?;
            if !entries.insert((key, number_in(&member.account_id)?, member.role)) {
                return Ok(None);
            }
        }
        in_lists.extend(entries);
    }
    Ok((in_records == in_lists).then_some(in_records))
}

async fn run(rng: &mut StdRng) -> Result<()> {
    let relay = MailRelay::listen(0).await?;
    let setup = || with_relay(Setup::default().many_checkpoints(), &relay.url());
    let mut cluster = Cluster::start(3, setup()).await?;
    let mut history = History::begin(&cluster.client()?).await?;

    let times = 0..ROUNDS * STATEMENTS_PER_ROUND;
    let mut statements = Vec::from_iter(times.map(|time| Statement::random(time, rng)));
    statements.shuffle(rng);
    for (round, statements) in statements.chunks(STATEMENTS_PER_ROUND).enumerate() {
        Box::pin(history.run_round(&mut cluster, round, statements, rng)).await?;
    }
    Box::pin(history.check(cluster.node(0), &relay, "original")).await?;
    let sent = relay.received().len();
    cluster.verify().await?;

    let place = backup_location(&cluster);
    for node in cluster.running() {
        cluster.kill(node)?;
    }
    let (restored, _) = restore_server(&place, setup()).await?;
    let client = restored.client()?;
    client.cluster_begin_restored("test").await?;
    until("the restored lists equal the records", WAIT_TIMEOUT, async || {
        settled_memberships(&restored).await
    })
    .await?;
    ensure!(relay.received().len() == sent, "a further email arrived");

    history.repeat(&client).await?;
    Box::pin(history.check(&restored, &relay, "restored")).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn lists_settle_on_the_records_and_each_action_reaches_exactly_the_members() -> Result<()> {
    let first = seed()?;
    for offset in 0..scaled(2) as u64 {
        let seed = first.wrapping_add(offset);
        let mut rng = rng_from_seed(seed);
        Box::pin(run(&mut rng)).await.with_context(|| format!("SOJOURN_SEED={seed}"))?;
    }
    Ok(())
}
