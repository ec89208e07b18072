//! Broadcasts and `audience enrol`. With `SOJOURN_LOAD=125`, the broadcast on three nodes has 50,000 members.

use crate::batches::words;
use crate::guarded::Guarded;
use crate::mailing::{Shop, eventually, with_relay};
use crate::merges::{link_identifiers, signal, who};
use crate::support::{publish, says, send, skipped};
use anyhow::{Context, Result, ensure};
use futures::{StreamExt, TryStreamExt};
use serde_json::{Value, json};
use sojourn_chaos_tests::cli::Cli;
use sojourn_chaos_tests::cluster::Cluster;
use sojourn_chaos_tests::faults::Library;
use sojourn_chaos_tests::http;
use sojourn_chaos_tests::mail::MailRelay;
use sojourn_chaos_tests::process::Setup;
use sojourn_chaos_tests::restore::restored;
use sojourn_chaos_tests::scale::scaled;
use sojourn_chaos_tests::wait::until;
use sojourn_client::wire::{self, AlertKind, BroadcastState};
use sojourn_client::{Client, Command, DEADLINE_MAX, EraseOptions, Receipt};
use std::collections::{BTreeSet, HashMap};
use std::ops::Range;
use std::time::{Duration, Instant};

const WITHIN: Duration = Duration::from_secs(120);
const PRO: &str = "audience: pro\nwhen: customer.plan == \"pro\"\n";
const NEWS: &str =
    "Subject: News\n\n[Read on](https://shop.example/news) or [unsubscribe](unsubscribe:).\n";
const SEND: &str = "broadcast send news --audience pro --template news";

fn setup() -> Setup {
    Setup {
        shards: 4,
        ..Setup::default()
    }
}

fn address(n: usize) -> String {
    format!("c{n}@example.org")
}

fn addresses(numbers: impl IntoIterator<Item = usize>) -> Vec<String> {
    let mut all: Vec<String> = numbers.into_iter().map(address).collect();
    all.sort();
    all
}

/// The recipient of every email that has arrived, sorted.
fn recipients(relay: &MailRelay) -> Vec<String> {
    let mut all: Vec<String> = relay.got().into_iter().map(|mail| mail.to).collect();
    all.sort();
    all
}

async fn set(client: &Client, identifier: &str, attributes: Value) -> Result<Receipt> {
    let id = attributes.to_string();
    send(
        client,
        signal("crm.updated", &id, identifier).attributes(&attributes)?,
    )
    .await
}

async fn add_members(client: &Client, numbers: Range<usize>) -> Result<()> {
    let added = futures::stream::iter(numbers).map(|n| async move {
        set(
            client,
            &format!("email={}", address(n)),
            json!({ "plan": "pro" }),
        )
        .await
        .map(drop)
    });
    added.buffer_unordered(64).try_collect().await
}

/// Adds members, and only then saves the audience and the template, so that the first command has to wait for the audience.
async fn prepare(client: &Client, members: usize) -> Result<()> {
    add_members(client, 0..members).await?;
    client.put_template("news", NEWS, None, "ann").await?;
    let settings = wire::AlertSettings {
        fire_after_seconds: Some(0),
        ..Default::default()
    };
    client.put_alert_settings(settings, "ann").await?;
    let saved = client.put_audience(PRO, None, "ann").await?;
    ensure!(saved.audience.is_some(), "{saved:?}");
    Ok(())
}

async fn shop(setup: Setup, members: usize) -> Result<(Shop, Cli)> {
    let shop = Shop::open(setup).await?;
    prepare(&shop.client, members).await?;
    let cli = shop.server.commands();
    Ok((shop, cli))
}

async fn run(cli: &Cli, code: i32, line: &str) -> Result<String> {
    cli.ends(code, &words(line)).await
}

async fn until_news(
    client: &Client,
    what: &str,
    wanted: impl Fn(BroadcastState, wire::BroadcastCounts) -> bool,
) -> Result<wire::Broadcast> {
    let mut last = None;
    let found = until(what, WITHIN * scaled(1) as u32, async || {
        last = client.broadcast("news").await.ok();
        Ok(last
            .clone()
            .filter(|b| wanted(b.state(), b.counts.unwrap_or_default())))
    });
    let found = found.await;
    found.with_context(|| format!("{last:?}"))
}

/// Waits until the broadcast has been sent, and returns its counts.
async fn sent(client: &Client) -> Result<wire::BroadcastCounts> {
    let ended = until_news(client, "it is sent", |state, _| {
        state == BroadcastState::Sent
    });
    ended.await?.counts.context("counts")
}

async fn until_alert(client: &Client, kind: AlertKind) -> Result<wire::Alert> {
    until("the alert fires", WITHIN, async || {
        let mut alerts = client.alerts(false).await?.into_iter();
        Ok(alerts.find(|alert| alert.kind() == kind && alert.subject == "broadcast.news"))
    })
    .await
}

/// The wall clock time in a zone, some seconds from now.
fn soon(zone: &str, seconds: i64) -> Result<String> {
    let time = jiff::Timestamp::now() + jiff::SignedDuration::from_secs(seconds);
    Ok(time.in_tz(zone)?.strftime("%Y-%m-%dT%H:%M:%S").to_string())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_broadcast_needs_a_ceiling_and_is_sent_once_to_those_who_may_get_it() -> Result<()> {
    let tracked = setup()
        .env("SOJOURN_EMAIL__TRACKING", "true")
        .env("SOJOURN_LISTEN__PUBLIC_URL", "http://localhost");
    let (shop, cli) = shop(tracked, 5).await?;
    let client = &shop.client;
    client
        .put_contact_policy("topics: [{ topic: letters }]", "ann")
        .await?;
    set(client, "crm=7", json!({ "plan": "pro" })).await?;
    set(client, "email=free@example.org", json!({ "plan": "free" })).await?;
    run(&cli, 0, "customer unsubscribe email=c2@example.org").await?;
    run(&cli, 0, "suppression add c3@example.org").await?;
    run(
        &cli,
        0,
        "customer unsubscribe email=c4@example.org --topic letters",
    )
    .await?;

    let send = format!("{SEND} --topic letters");
    let dry = cli.json(&words(&send)).await?;
    ensure!(
        dry["members"] == 6 && dry["reached"] == 2 && dry["warnings"] == json!([]),
        "{dry}"
    );
    let excluded = dry["excluded"].as_array().context("reasons")?;
    let codes = Vec::from_iter(
        excluded
            .iter()
            .map(|one| json!([one["code"], one["count"]])),
    );
    let expected = json!([
        ["no_address", 1],
        ["suppressed", 1],
        ["topic", 1],
        ["unsubscribed", 1]
    ]);
    ensure!(json!(codes) == expected, "{dry}");
    for (line, problem) in [
        (format!("{send} --at-most 5"), "has 6 members"),
        (format!("{SEND} --topic leters --at-most 6"), "leters"),
        (format!("{SEND}x --at-most 6"), "no template"),
        (
            format!("{SEND} --at 2020-01-01T09:00 --at-most 6"),
            "has already passed",
        ),
        (
            format!("{} --at-most 6", SEND.replace("pro", "pros")),
            "no audience",
        ),
        (
            format!("{} --at-most 6", SEND.replace("send news", "send News")),
            "lower-case",
        ),
    ] {
        says(&run(&cli, 1, &line).await?, problem)?;
    }
    ensure!(client.broadcasts().await?.is_empty() && shop.relay.asked().is_empty());

    let send = format!("{send} --at-most 6 --wait");
    let shown = cli.json(&words(&send)).await?;
    let counts = ["state", "listed", "sent", "skipped", "waiting"].map(|name| shown[name].clone());
    ensure!(json!(counts) == json!(["sent", 6, 2, 4, 0]), "{shown}");
    says(&run(&cli, 0, &send).await?, "not sent again")?;
    says(
        &run(&cli, 1, &format!("{SEND} --at-most 6")).await?,
        "sent only once",
    )?;
    ensure!(recipients(&shop.relay) == addresses(0..2));
    ensure!(client.journeys().await?.is_empty());
    let timeline = "execution timeline --customer email=c3@example.org --journey broadcast.news";
    says(&run(&cli, 0, timeline).await?, "suppression list")?;
    let later = set(client, "email=c0@example.org", json!({ "seats": 3 })).await?;
    ensure!(later.parts.is_empty(), "{later:?}");

    let (mails, site) = (shop.relay.got(), shop.server.http_address());
    let html = mails[0].part("text/html");
    let click = &html[html.find("/mail/c/").context("a tracked link")?..];
    http::ask(site, click.split('"').next().unwrap_or_default()).await?;
    let link = mails[1].header("List-Unsubscribe");
    let link = link
        .trim_matches(['<', '>'])
        .replace("localhost", &site.to_string());
    for _ in 0..2 {
        ensure!(
            http::post(&link, &[], "List-Unsubscribe=One-Click")
                .await?
                .status
                == 200
        );
    }
    until_news(client, "the readers are counted", |_, counts| {
        (counts.opened, counts.clicked, counts.unsubscribed) == (1, 1, 1)
    })
    .await?;
    run(&cli, 0, "template delete news").await?;
    run(&cli, 0, "audience delete pro").await.map(drop)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_scheduled_broadcast_is_listed_when_due_and_pauses_above_its_ceiling() -> Result<()> {
    let (mut shop, cli) = shop(setup(), 3).await?;
    run(&cli, 0, "workspace update --time-zone Asia/Tokyo").await?;
    run(&cli, 0, SEND).await?;
    let line = format!("{SEND} --at {} --at-most 3", soon("Asia/Tokyo", 10)?);
    let shown = cli.json(&words(&line)).await?;
    ensure!(shown["state"] == "scheduled", "{shown}");
    add_members(&shop.client, 3..5).await?;
    set(
        &shop.client,
        "email=c0@example.org",
        json!({ "plan": "free" }),
    )
    .await?;
    says(
        &run(&cli, 1, "template delete news").await?,
        "broadcast news",
    )?;
    says(&run(&cli, 1, "audience delete pro").await?, "news")?;
    let edited = PRO.replace("==", "!=");
    ensure!(
        shop.client
            .put_audience(&edited, None, "ann")
            .await
            .is_err()
    );
    shop.server.crash().await?;

    let client = &shop.client;
    says(
        &run(&cli, 1, "broadcast show news --wait").await?,
        "has 4 members",
    )?;
    says(
        &until_alert(client, AlertKind::Ceiling).await?.title,
        "Broadcast news",
    )?;
    run(&cli, 0, "broadcast resume news").await?;
    says(
        &run(&cli, 1, "broadcast show news --wait").await?,
        "has 4 members",
    )?;
    ensure!(shop.relay.asked().is_empty());
    run(&cli, 0, "broadcast resume news --at-most 4").await?;
    run(&cli, 0, "broadcast show news --wait").await?;
    ensure!(recipients(&shop.relay) == addresses(1..5));
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_local_broadcast_waits_for_each_zone_and_for_a_pause() -> Result<()> {
    let (shop, cli) = shop(setup(), 4).await?;
    let client = &shop.client;
    run(&cli, 0, "workspace update --time-zone Asia/Dubai").await?;
    for (n, zone) in [(1, "Asia/Muscat"), (2, "Asia/Tokyo"), (3, "America/Lima")] {
        set(
            client,
            &format!("email={}", address(n)),
            json!({ "time_zone": zone }),
        )
        .await?;
    }
    run(&cli, 0, SEND).await?;
    let due = Instant::now() + Duration::from_secs(15);
    let line = format!("{SEND} --at {} --local", soon("Asia/Dubai", 15)?);
    let dry = cli.json(&words(&line)).await?;
    ensure!(
        dry["reached"] == 3 && dry["excluded"][0]["code"] == "time_passed",
        "{dry}"
    );
    run(&cli, 0, &format!("{line} --at-most 4")).await?;
    until_news(client, "three wait", |_, c| {
        (c.entered, c.waiting, c.time_passed) == (3, 3, 1)
    })
    .await?;
    run(&cli, 0, "broadcast pause news").await?;
    tokio::time::sleep_until((due + Duration::from_secs(2)).into()).await;
    ensure!(shop.relay.asked().is_empty());

    run(&cli, 0, "broadcast resume news").await?;
    let now = until_news(client, "only Lima waits", |_, c| {
        (c.sent, c.waiting) == (2, 1)
    })
    .await?;
    ensure!(now.state() == BroadcastState::Sending);
    ensure!(recipients(&shop.relay) == addresses(0..2));

    // Moving the last execution on stands in for its time coming, nine hours from now.
    run(&cli, 0, "broadcast cancel news").await?;
    let lima = "--customer email=c3@example.org --journey broadcast.news";
    run(
        &cli,
        0,
        &format!("execution override {lima} --to sent --run-actions --reason test"),
    )
    .await?;
    until("its email is withdrawn", WITHIN, async || {
        let timeline = run(&cli, 0, &format!("execution timeline {lima}")).await?;
        Ok(timeline
            .contains("the broadcast was cancelled")
            .then_some(()))
    })
    .await?;
    ensure!(recipients(&shop.relay) == addresses(0..2));
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn pausing_and_cancelling_stop_the_emails_of_those_who_have_entered() -> Result<()> {
    let (shop, cli) = shop(setup(), 200).await?;
    let client = &shop.client;
    run(&cli, 0, "sending pause --reason test").await?;
    run(&cli, 0, &format!("{SEND} --at-most 200 --rate 5")).await?;
    until_news(client, "some have entered", |_, counts| counts.entered >= 4).await?;
    says(
        &run(&cli, 1, "batch cancel 1").await?,
        "belongs to broadcast news",
    )?;
    run(&cli, 0, "broadcast pause news").await?;
    run(&cli, 0, "sending resume").await?;
    let entered = client
        .broadcast("news")
        .await?
        .counts
        .context("counts")?
        .entered;
    tokio::time::sleep(Duration::from_secs(2)).await;
    let counts = client.broadcast("news").await?.counts.context("counts")?;
    ensure!(
        (counts.entered, counts.waiting) == (entered, 200),
        "{counts:?}"
    );
    ensure!(shop.relay.asked().is_empty());

    run(&cli, 0, "broadcast resume news").await?;
    until_news(client, "it continues", |_, counts| counts.sent > entered).await?;
    run(&cli, 0, "sending pause --reason test").await?;
    until_news(client, "emails wait", |_, c| c.entered >= c.sent + 3).await?;
    let arrived = shop.relay.got().len() as u64;
    run(&cli, 0, "broadcast cancel news").await?;
    run(&cli, 0, "sending resume").await?;
    crate::handovers::all_settled(client).await?;
    client.wait_for_batch(1).await?;
    let counts = client.broadcast("news").await?.counts.context("counts")?;
    ensure!(
        (counts.sent, counts.skipped, counts.waiting) == (arrived, 200 - arrived, 0),
        "{counts:?}"
    );
    ensure!(counts.entered < 200 && shop.relay.got().len() as u64 == arrived);
    says(
        &run(&cli, 1, "broadcast resume news").await?,
        "already ended",
    )?;
    run(&cli, 1, &format!("{SEND} --at-most 200"))
        .await
        .map(drop)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn waiting_emails_follow_departures_merges_and_erasures() -> Result<()> {
    let (shop, cli) = shop(setup(), 5).await?;
    let client = &shop.client;
    link_identifiers(client).await?;
    run(&cli, 0, "sending pause --reason test").await?;
    run(&cli, 0, &format!("{SEND} --at-most 5")).await?;
    until_news(client, "all have entered", |_, counts| counts.entered == 5).await?;
    set(client, "email=c1@example.org", json!({ "plan": "free" })).await?;
    let merge = "customer merge email=c2@example.org --into email=c3@example.org --reason test";
    run(&cli, 0, merge).await?;
    let (gone, command) = (who("email=c4@example.org"), Command::new("ann", "test"));
    client
        .erase_customer(&gone, &command, EraseOptions::default())
        .await?;
    run(&cli, 0, "sending resume").await?;
    let counts = sent(client).await?;
    ensure!((counts.sent, counts.skipped) == (2, 3), "{counts:?}");
    ensure!(
        recipients(&shop.relay) == addresses([0, 3]),
        "{:?}",
        recipients(&shop.relay)
    );
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn on_three_nodes_each_member_enters_once_despite_a_kill_and_opt_outs() -> Result<()> {
    let members = scaled(400);
    let relay = MailRelay::listen(0).await?;
    let mut cluster = Cluster::start(3, with_relay(setup(), &relay.url())).await?;
    let client = cluster.client()?.with_deadline(DEADLINE_MAX);
    prepare(&client, members).await?;
    let line = format!(
        "{SEND} --at-most {members} --rate {}",
        (members / 12).min(1_000)
    );
    run(&cluster.commands(), 0, &line).await?;
    until_news(&client, "it is under way", |_, c| {
        c.sent >= members as u64 / 10
    })
    .await?;

    let victim = cluster.busiest().await?;
    cluster.kill(victim)?;
    let leaving = futures::stream::iter((0..members).step_by(10)).map(|n| {
        let client = &client;
        async move {
            set(
                client,
                &format!("email={}", address(n)),
                json!({ "unsubscribed": true }),
            )
            .await?;
            anyhow::Ok((address(n), Instant::now()))
        }
    });
    let opt_outs: Vec<(String, Instant)> = leaving.buffer_unordered(16).try_collect().await?;
    cluster.again(victim).await?;
    let counts = sent(&client).await?;

    let mails = relay.got();
    let left: HashMap<String, Instant> = opt_outs.into_iter().collect();
    let late = mails.iter().find(|mail| {
        left.get(&mail.to)
            .is_some_and(|at| mail.offered > Some(*at))
    });
    ensure!(late.is_none(), "sent after an opt-out: {late:?}");
    let reached: BTreeSet<&String> = mails.iter().map(|mail| &mail.to).collect();
    let missed = (0..members)
        .map(address)
        .find(|to| !left.contains_key(to) && !reached.contains(to));
    ensure!(missed.is_none(), "{missed:?} got nothing");
    ensure!(
        counts.skipped > 0 && counts.sent + counts.skipped == members as u64,
        "{counts:?}"
    );
    // Delivery is at least once, but a second entry would have another Message-ID.
    let messages: BTreeSet<String> = mails.iter().map(|mail| mail.header("Message-ID")).collect();
    ensure!(messages.len() == reached.len());
    let entries = client.batch(1).await?.counts.context("counts")?;
    ensure!(entries.done == counts.entered, "{entries:?}, {counts:?}");
    eprintln!(
        "{members} members, {} repeated deliveries: {counts:?}",
        mails.len() - reached.len()
    );
    cluster.verify().await.map(drop)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_restored_broadcast_is_paused_with_its_waiting_emails() -> Result<()> {
    let (shop, cli) = shop(setup(), 30).await?;
    run(&cli, 0, "sending pause --reason test").await?;
    run(&cli, 0, &format!("{SEND} --at-most 30 --rate 3")).await?;
    until_news(&shop.client, "some have entered", |_, counts| {
        counts.entered >= 3
    })
    .await?;
    let place = shop.server.scratch().join("backups").display().to_string();
    cli.json(&["backup", "now", "--to", &place]).await?;

    let relay = MailRelay::listen(0).await?;
    let (server, _) = restored(&place, with_relay(setup(), &relay.url())).await?;
    let (client, cli) = (server.client()?, server.commands());
    client.cluster_begin_restored("test").await?;
    run(&cli, 0, "sending resume").await?;
    tokio::time::sleep(Duration::from_secs(2)).await;
    let paused = client.broadcast("news").await?;
    ensure!(
        paused.state() == BroadcastState::Paused && relay.asked().is_empty(),
        "{paused:?}"
    );
    says(&paused.note, "restored")?;
    run(&cli, 0, "broadcast resume news").await?;
    ensure!(sent(&client).await?.entered == 30);
    ensure!(recipients(&relay) == addresses(0..30));
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn broadcasts_that_are_a_day_late_are_dropped() -> Result<()> {
    let Ok(library) = Library::build() else {
        skipped("late broadcasts", "there is no C compiler");
        return Ok(());
    };
    let faults = Some(library.path());
    let (mut shop, cli) = shop(Setup { faults, ..setup() }, 3).await?;
    // One has not started, and the other's members are waiting for their time.
    run(&cli, 0, SEND).await?;
    let at = format!("--at {} --at-most 3", soon("UTC", 600)?);
    run(
        &cli,
        0,
        &format!("{} {at}", SEND.replace("send news", "send later")),
    )
    .await?;
    run(&cli, 0, &format!("{SEND} {at} --local")).await?;
    until_news(&shop.client, "all have entered", |_, counts| {
        counts.entered == 3
    })
    .await?;
    shop.server.stop().await?;
    shop.server.faults()?.clock(25 * 3_600_000_000)?;
    shop.server.again().await?;

    for name in ["news", "later"] {
        says(
            &run(&cli, 1, &format!("broadcast show {name} --wait")).await?,
            "dropped",
        )?;
    }
    says(
        &until_alert(&shop.client, AlertKind::Late).await?.title,
        "was dropped",
    )?;
    ensure!(shop.relay.asked().is_empty());
    Ok(())
}

const WIN_BACK: &str = r#"
journey: win_back
reentry: { mode: after_exit }
entry: [{ joins: pro, when: "!has(customer.vip)", per_day: 1 }]
stages:
  - stage: offered
    enter: [{ email: { to: "{{ customer.email }}", template: news } }]
    transitions: [{ to: returned, on: shop.paid }]
  - { stage: returned, end: converted }
"#;

/// Enrols the audience, and returns the batch's total and how many were done and skipped.
async fn enrol(cli: &Cli, options: &str) -> Result<Value> {
    let line = format!("audience enrol pro win_back --wait {options}");
    let batch = cli.json(&words(&line)).await?;
    ensure!(batch["state"] == "completed", "{batch}");
    Ok(json!(
        ["total", "done", "skipped"].map(|name| batch[name].clone())
    ))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn enrolling_reaches_evicted_members_once_and_ignores_per_day() -> Result<()> {
    let evicting = setup()
        .many_checkpoints()
        .env("SOJOURN_LIMITS__DEDUP_SECONDS", "1");
    let (shop, cli) = shop(evicting, 6).await?;
    let client = &shop.client;
    set(client, "email=c5@example.org", json!({ "vip": true })).await?;
    publish(client, WIN_BACK).await?;
    until("the members are evicted", WITHIN, async || {
        let in_memory = client.find_customers("c", 0).await?.customers;
        Ok(in_memory.is_empty().then_some(()))
    })
    .await?;
    let dry = cli.json(&words("audience enrol pro win_back")).await?;
    ensure!(dry["members"] == 6 && dry["reached"] == 5, "{dry}");
    says(
        &run(&cli, 1, "audience enrol pro win_back --at-most 5").await?,
        "has 6 members",
    )?;
    ensure!(client.batches().await?.is_empty());

    for _ in 0..2 {
        ensure!(enrol(&cli, "--at-most 6 --command-id first").await? == json!([6, 5, 1]));
    }
    ensure!(crate::batches::count(&cli, "--batch 1").await? == 5);
    eventually("five emails arrive", || shop.relay.got().len() == 5).await?;
    send(client, signal("shop.paid", "1", "email=c0@example.org")).await?;
    ensure!(enrol(&cli, "--at-most 6").await? == json!([6, 0, 6]));
    ensure!(enrol(&cli, "--at-most 6 --again").await? == json!([6, 1, 5]));
    crate::handovers::all_settled(client).await?;
    ensure!(recipients(&shop.relay) == addresses([0, 0, 1, 2, 3, 4]));
    run(&cli, 0, "journey deactivate win_back --mode hold").await?;
    says(
        &run(&cli, 1, "audience enrol pro win_back --at-most 6").await?,
        "deactivated",
    )
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_member_who_is_merged_during_an_enrolment_enters_once() -> Result<()> {
    let (shop, cli) = shop(setup(), 12).await?;
    let client = &shop.client;
    link_identifiers(client).await?;
    // Without the mark, this journey would admit the same person again at once.
    let once = "journey: once\nreentry: { mode: after_exit }\nentry: [{ on: a.b }]\nstages: [{ stage: done, end: done }]";
    publish(client, once).await?;
    run(
        &cli,
        0,
        "audience enrol pro once --at-most 12 --again --rate 1",
    )
    .await?;
    until("one has entered", WITHIN, async || {
        Ok((client.report("once", None).await?.started > 0).then_some(()))
    })
    .await?;
    run(&cli, 0, "batch pause 1").await?;
    let before = client.report("once", None).await?.started;
    ensure!(before < 12);
    for n in 1..12 {
        let line = format!(
            "customer merge email={} --into email=c0@example.org --reason test",
            address(n)
        );
        run(&cli, 0, &line).await?;
    }
    run(&cli, 0, "batch resume 1 --rate 100").await?;
    let counts = client.wait_for_batch(1).await?.counts.context("counts")?;
    ensure!(
        (counts.done, counts.skipped) == (before, 12 - before),
        "{counts:?}"
    );
    ensure!(client.report("once", None).await?.started == before);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn sending_needs_two_permissions_and_stopping_only_one() -> Result<()> {
    let guarded = Guarded::start().await?;
    let admin = guarded.admin()?;
    prepare(&admin, 1).await?;
    publish(&admin, WIN_BACK).await?;
    let agent = guarded
        .token_with("default", &["executions.read", "executions.act"])
        .await?;
    let send = format!("{SEND} --at 2099-01-01T09:00 --at-most 1");
    guarded.ends(&agent, 0, &words(SEND)).await?;
    for line in [
        send.as_str(),
        "audience enrol pro win_back --at-most 1",
        "broadcast resume news",
    ] {
        says(
            &guarded.ends(&agent, 1, &words(line)).await?,
            "journeys.publish",
        )?;
    }
    guarded.ends(&guarded.root, 0, &words(&send)).await?;
    guarded.workspace("other").await?;
    let elsewhere = admin.with_workspace("other");
    ensure!(elsewhere.broadcasts().await?.is_empty());
    ensure!(elsewhere.cancel_broadcast("news", "ann").await.is_err());
    says(
        &guarded
            .ends(&agent, 0, &words("broadcast cancel news"))
            .await?,
        "cancelled",
    )
}
