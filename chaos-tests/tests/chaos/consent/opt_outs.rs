//! Tests every combination of opt-out method, channel and later event, such as a merge or an
//! erasure.

mod outlets;
mod phones;
mod returning;

use crate::consent::vendors::{self, Covers, VendorOptOut, Vendors};
use crate::support::mailing::OFFER;
use crate::support::{publish, send};
use anyhow::{Context, Result, ensure};
use futures::{StreamExt as _, TryStreamExt as _, stream};
use outlets::{EMAIL_RECEIPT, EMAILS, Outlets, Person, TEXT_RECEIPT, TEXTS, channels};
use serde_json::json;
use sojourn_chaos_tests::http;
use sojourn_chaos_tests::wait::until;
use sojourn_client::{Command, EraseOptions, Identifier, Read, Signal};
use std::collections::BTreeSet;
use std::time::Duration;

/// How many people are handled at once.
const AT_ONCE: usize = 8;

#[derive(Debug)]
enum Way {
    /// The control: this person must get every message.
    NoOptOut,
    Link,
    Signal,
    Attribute,
    SignalFile,
    HistoryFile,
    EmailFile,
    PhoneFile,
    Bounce,
    Unsubscribe,
    BlockPhone,
    Vendor(VendorOptOut),
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Later {
    Nothing,
    Merge,
    Unlink,
    Reimport,
    Erasure,
    Retention,
}

impl Way {
    fn name(&self) -> String {
        match self {
            Way::Vendor(row) => row.name.clone(),
            own => format!("{own:?}"),
        }
    }

    /// The channels that this kind of opt-out must block.
    fn closes(&self) -> Vec<&'static str> {
        let all_email = [&EMAILS[..], &[EMAIL_RECEIPT]].concat();
        match self {
            Way::NoOptOut => Vec::new(),
            Way::Link
            | Way::Signal
            | Way::Attribute
            | Way::SignalFile
            | Way::HistoryFile
            | Way::EmailFile
            | Way::Unsubscribe => [&EMAILS[..], &TEXTS].concat(),
            Way::PhoneFile => TEXTS.into(),
            Way::Bounce => all_email,
            Way::BlockPhone => [&TEXTS[..], &[TEXT_RECEIPT]].concat(),
            Way::Vendor(row) => match row.covers {
                Covers::Email => [&EMAILS[..], &TEXTS].concat(),
                Covers::AllEmail => all_email,
                Covers::Phone => TEXTS.into(),
            },
        }
    }

    async fn opt_out(&self, outlets: &Outlets, vendors: &Vendors, person: Person) -> Result<()> {
        let shop = &outlets.shop;
        let name = person.name();
        let email = person.email();
        let file = |text: String| outlets.file(&format!("{name}.csv"), &text);
        let import = "--customer id=id --type-const crm.listed --no-resume";

        let command = match self {
            Way::NoOptOut => return Ok(()),
            Way::Link => {
                shop.offer(&name, &email).await?;
                let mail = shop.relay.got().into_iter().find(|mail| mail.to == email);
                let link = mail.context("no email")?.header("List-Unsubscribe");
                let url = link.trim_matches(['<', '>']);
                ensure!(http::post(url, &[], "List-Unsubscribe=One-Click").await?.status == 200);
                return Ok(());
            }
            Way::Signal => {
                return shop.tell("email.unsubscribed", &name, json!({})).await.map(drop);
            }
            Way::Attribute => {
                return shop
                    .tell("crm.synced", &name, json!({ "Unsubscribed": "Yes" }))
                    .await
                    .map(drop);
            }
            Way::Bounce => {
                shop.relay.refuse(&name, "550 5.1.1 no such user");
                return shop.offer(&name, &email).await.map(drop);
            }
            Way::Vendor(row) => return vendors.deliver(row, &email, &person.phone()).await,
            Way::SignalFile => {
                let file = file(format!("id;Email Opt Out\n{name};TRUE\n"))?;
                format!("signal import {file} {import}")
            }
            Way::HistoryFile => {
                let file = file(format!(
                    "id,at,Marketing status\n{name},2024-05-01T10:00:00Z,UNSUBSCRIBED\n"
                ))?;
                format!("signal import {file} {import} --time at --history")
            }
            Way::EmailFile => {
                let file =
                    file(format!("Email,Accepts Email Marketing\n{},no\n", email.to_uppercase()))?;
                format!("suppression import {file}")
            }
            Way::PhoneFile => {
                let file = file(format!("Mobile\n{}\n", person.national_phone()))?;
                format!("suppression import {file}")
            }
            Way::Unsubscribe => format!("customer unsubscribe id={name}"),
            Way::BlockPhone => format!("suppression add {} --reason manual", &person.phone()[1..]),
        };

        outlets.run(&command).await.map(drop)
    }
}

impl Later {
    async fn happen(self, outlets: &Outlets, person: Person) -> Result<()> {
        let client = &outlets.shop.client;
        let command = Command::new("test", "a ticket");
        match self {
            // Re-imports and retention are applied to all test cases at once, not per person.
            Later::Nothing | Later::Reimport | Later::Retention => {}
            Later::Merge => {
                // The other record's consent is newer, but was not given for these addresses.
                let other = Identifier::new("id", format!("other-{}", person.name()));
                let consent = Signal::new("email.subscribed").source("shop");
                send(client, consent.customer(&other.name, &other.value)).await?;
                client.merge(&person.id(), &other, &command).await?;
            }
            Later::Unlink => drop(client.unlink(&person.mailbox(), &command).await?),
            Later::Erasure => {
                client.erase_customer(&person.id(), &command, EraseOptions::default()).await?;
            }
        }
        Ok(())
    }
}

type Cell<'a> = (Person, &'a Way, Later);

async fn for_each<'a, T>(
    cells: &[Cell<'a>],
    step: impl AsyncFn(Cell<'a>) -> Result<T>,
) -> Result<Vec<T>> {
    let steps = stream::iter(cells).map(async |&(person, way, later)| {
        step((person, way, later)).await.with_context(|| format!("{}, then {later:?}", way.name()))
    });
    steps.buffer_unordered(AT_ONCE).try_collect().await
}

/// Contacts every person, and describes each test case in which the wrong messages arrived.
async fn wrong_cells(outlets: &Outlets, cells: &[Cell<'_>], when: &str) -> Result<Vec<String>> {
    let found = for_each(cells, async |(person, way, later)| {
        if matches!(later, Later::Erasure | Later::Retention) {
            let record = outlets.shop.client.customer(&person.id(), Read::default()).await;
            ensure!(record.is_err_and(|e| e.is_not_found()), "not erased");
            // This push has no address, so only a full opt-out stops it.
            let is_wanted =
                !["push", EMAILS[0]].iter().all(|channel| way.closes().contains(channel));
            ensure!(outlets.push(person).await? == is_wanted, "push by ID, {when}");
        }
        let arrived = outlets.contact(person, when).await?;
        let open: BTreeSet<_> = channels().filter(|c| !way.closes().contains(c)).collect();
        let unwanted = &arrived - &open;
        let missing = &open - &arrived;
        let is_wrong = !unwanted.is_empty() || !missing.is_empty();
        Ok(is_wrong.then(|| {
            format!("{}, {later:?}, {when}: unwanted {unwanted:?}, missing {missing:?}", way.name())
        }))
    });
    Ok(found.await?.into_iter().flatten().collect())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_opt_out_is_lost_on_any_channel_after_any_later_event() -> Result<()> {
    let mut ways = vec![
        Way::NoOptOut,
        Way::Link,
        Way::Signal,
        Way::Attribute,
        Way::SignalFile,
        Way::HistoryFile,
        Way::EmailFile,
        Way::PhoneFile,
        Way::Bounce,
        Way::Unsubscribe,
        Way::BlockPhone,
    ];
    ways.extend(vendors::table()?.into_iter().map(Way::Vendor));
    let events = [Later::Nothing, Later::Merge, Later::Unlink, Later::Reimport, Later::Erasure];
    let pairs = ways.iter().flat_map(|way| events.map(|later| (way, later)));
    let cells: Vec<Cell<'_>> =
        (pairs.enumerate()).map(|(n, (way, later))| (Person(n), way, later)).collect();

    let mut outlets = Outlets::open().await?;
    let vendors = Vendors::connect(&outlets.shop.server, "default").await?;
    let client = &outlets.shop.client;
    publish(client, OFFER).await?;
    for_each(&cells, async |(person, ..)| send(client, person.signal("shop.joined")?).await)
        .await?;
    let folder = tempfile::tempdir()?;
    let backups = folder.path().display().to_string();
    outlets.run(&format!("backup now --to {backups}")).await?;

    for_each(&cells, async |(person, way, later)| {
        way.opt_out(&outlets, &vendors, person).await?;
        later.happen(&outlets, person).await
    })
    .await?;
    outlets.shop.relay.accept_all();
    let mut stale = String::from("id,email,unsubscribed\n");
    for (person, ..) in cells.iter().filter(|cell| cell.2 == Later::Reimport) {
        stale += &format!("{},{},false\n", person.name(), person.email());
    }
    let stale = outlets.file("stale.csv", &stale)?;
    let mapping = "--customer id=id --type-const crm.listed --attributes email,unsubscribed";
    outlets.run(&format!("signal import {stale} {mapping} --no-resume")).await?;
    outlets.run(&format!("suppression import {stale}")).await?;
    let mut wrong = wrong_cells(&outlets, &cells, "live").await?;

    // The only backup is older than every opt-out and every later event.
    until("the consent log is complete", Duration::from_secs(60), async || {
        let (_, metrics) = outlets.shop.server.http("/metrics").await?;
        Ok(metrics.contains("sojourn_consent_log_behind 0").then_some(()))
    })
    .await?;
    outlets.restore(&backups).await?;
    wrong.extend(wrong_cells(&outlets, &cells, "restored").await?);

    outlets.expire_everybody().await?;
    let untouched = cells.iter().filter(|cell| cell.2 == Later::Nothing);
    let expired = Vec::from_iter(untouched.map(|cell| (cell.0, cell.1, Later::Retention)));
    wrong.extend(wrong_cells(&outlets, &expired, "expired").await?);
    ensure!(wrong.is_empty(), "{}", wrong.join("\n"));
    Ok(())
}
