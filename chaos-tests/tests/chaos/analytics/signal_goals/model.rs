//! Compares a goal's results with a naive model, while customers enter repeatedly, order late, are
//! merged and are erased. The goal is published only after the first executions.

use super::REMINDER_JOURNEY;
use crate::customers::merges::{parse_identifier, signal};
use crate::support::mailing::Shop;
use crate::support::{ensure_contains, execution, publish, send};
use anyhow::{Result, ensure};
use jiff::{SignedDuration, Timestamp};
use rand::{RngExt, SeedableRng, rngs::StdRng};
use serde_json::json;
use sojourn_chaos_tests::process::Setup;
use sojourn_chaos_tests::wait::until;
use sojourn_client::wire::{IdentitySettings, ListMessagesRequest, Revenue, Status};
use sojourn_client::{Client, Command, Fate, Signal};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

const PEOPLE: usize = 8;
const STEPS: i64 = 240;
const DAY: i64 = 86_400;
const CURRENCIES: [&str; 2] = ["EUR", "USD"];

/// Its email competes with the reminder for the credit. It also makes every customer known.
const NEWS_JOURNEY: &str = r#"
journey: news
entry: [{ on: shop.seen }, { on: shop.news, stage: sent }]
stages:
  - { stage: seen, end: neutral }
  - { stage: sent, end: neutral, enter: [{ email: { to: "{{ customer.email }}", subject: News, text: x } }] }
"#;

/// Times are in seconds from the start, and each step takes one.
#[derive(Clone, Default)]
struct Execution {
    /// More than one after a merge.
    entries: Vec<i64>,
    emailed: Option<i64>,
    is_active: bool,
}

#[derive(Clone, Copy)]
struct Order {
    time: i64,
    number: u32,
    total: u32,
    currency: &'static str,
}

#[derive(Clone, Default)]
struct Customer {
    executions: Vec<Execution>,
    orders: Vec<Order>,
    /// When each email was sent, and whether it was the reminder.
    emails: Vec<(i64, bool)>,
}

/// A person starts as two customers, of whom a merge leaves the first.
#[derive(Clone, Default)]
struct Person {
    customers: [Customer; 2],
    is_merged: bool,
    is_erased: bool,
}

#[derive(Debug, Default, PartialEq)]
struct Figures {
    executions: u64,
    reached: u64,
    before_message: u64,
    revenue: BTreeMap<String, f64>,
    email_revenue: BTreeMap<String, f64>,
}

impl Customer {
    fn add_to(&self, figures: &mut Figures) {
        let mut orders = self.orders.clone();
        orders.sort_by_key(|order| order.time);
        orders.retain(|order| order.total >= 5);
        // An order has the time of its first signal, and the total of its last.
        let latest = BTreeMap::from_iter(orders.iter().map(|order| (order.number, *order)));
        let mut numbers = BTreeSet::new();
        orders.retain(|order| numbers.insert(order.number));

        figures.executions += self.executions.len() as u64;
        let mut decided = BTreeSet::new();
        for order in orders {
            let last_email = self.emails.iter().filter(|(sent, _)| *sent < order.time).max();
            if last_email.is_some_and(|(_, is_reminder)| *is_reminder) {
                let Order { total, currency, .. } = latest[&order.number];
                for revenue in [&mut figures.revenue, &mut figures.email_revenue] {
                    *revenue.entry(currency.to_owned()).or_default() += f64::from(total);
                }
            }

            let entries = self.executions.iter().enumerate().flat_map(|(index, execution)| {
                execution.entries.iter().map(move |entry| (*entry, index))
            });
            let latest = entries.filter(|(entry, _)| *entry < order.time).max();
            let Some((_, index)) = latest.filter(|(entry, _)| order.time - entry <= 7 * DAY) else {
                continue;
            };
            let is_first = u64::from(decided.insert(index));
            if self.executions[index].emailed.is_some_and(|sent| sent < order.time) {
                figures.reached += is_first;
            } else {
                figures.before_message += is_first;
            }
        }
    }
}

struct World {
    client: Client,
    random: StdRng,
    start: Timestamp,
    people: Vec<Person>,
}

fn identifier(person: usize, side: usize) -> String {
    format!("{}=p{person}", ["crm", "visitor"][side])
}

impl World {
    fn dated(&self, signal: Signal, time: i64) -> Signal {
        if time >= 0 { signal } else { signal.time(self.start + SignedDuration::from_secs(time)) }
    }

    async fn step(&mut self, now: i64) -> Result<()> {
        let person = self.random.random_range(0..PEOPLE);
        let sender = self.random.random_range(0..2);
        let who = identifier(person, sender);
        let side = if self.people[person].is_merged { 0 } else { sender };
        if self.people[person].is_erased {
            return Ok(());
        }

        let new = |kind: &str| signal(kind, &now.to_string(), &who);
        let mut customer = self.people[person].customers[side].clone();
        let active = customer.executions.iter().position(|execution| execution.is_active);
        match (self.random.random_range(0..20), active) {
            (0..8, None) => {
                let is_late = customer.executions.is_empty() && self.random.random_bool(0.6);
                let days = if is_late { [3, 9][self.random.random_range(0..2)] } else { 0 };
                let entry = now - days * DAY;
                let receipt = send(&self.client, self.dated(new("shop.cart"), entry)).await?;
                let mut fates = receipt.parts.iter().map(|part| &part.fate);
                ensure!(
                    fates.any(|fate| matches!(fate, Some(Fate::Started { .. }))),
                    "{receipt:?}"
                );
                let entries = vec![entry];
                customer.executions.push(Execution { entries, emailed: None, is_active: true });
            }
            (0..5, Some(index)) => {
                customer.emails.push((now, true));
                self.send_email(new("shop.nudge"), &who, customer.emails.len()).await?;
                customer.executions[index].emailed.get_or_insert(now);
                customer.executions[index].is_active = false;
            }
            (8, _) => {
                customer.emails.push((now, false));
                self.send_email(new("shop.news"), &who, customer.emails.len()).await?;
            }
            (9, _) if !self.people[person].is_merged => return self.merge(person, now).await,
            _ => {
                let half_days = [0, 0, 0, 3, 11, 21][self.random.random_range(0..6)];
                let order = Order {
                    time: now - half_days * DAY / 2,
                    number: self.random.random_range(0..25),
                    total: self.random.random_range(1..50),
                    currency: CURRENCIES[self.random.random_range(0..2)],
                };
                let Order { number, total, currency, .. } = order;
                let data = json!({ "id": number, "total": total, "currency": currency });
                send(&self.client, self.dated(new("order.placed").data(&data)?, order.time))
                    .await?;
                customer.orders.push(order);
            }
        }
        self.people[person].customers[side] = customer;
        Ok(())
    }

    /// Sends a signal, and waits until its customer has been sent this many emails.
    async fn send_email(&self, cause: Signal, who: &str, count: usize) -> Result<()> {
        send(&self.client, cause).await?;
        let request = ListMessagesRequest {
            customer: Some(parse_identifier(who).wire()),
            ..Default::default()
        };
        until("the email is sent", Duration::from_secs(60), async || {
            let messages = self.client.messages(request.clone()).await?.messages;
            let sent = messages.iter().filter(|message| message.sent_at.is_some()).count();
            Ok((sent == count).then_some(()))
        })
        .await
    }

    async fn merge(&mut self, person: usize, now: i64) -> Result<()> {
        let both = format!("{} {}", identifier(person, 0), identifier(person, 1));
        send(&self.client, signal("shop.seen", &now.to_string(), &both)).await?;

        let [mut ours, mut theirs] = std::mem::take(&mut self.people[person].customers);
        let is_active = |side: &Customer| side.executions.iter().any(|run| run.is_active);
        if is_active(&ours) && !is_active(&theirs) {
            std::mem::swap(&mut ours, &mut theirs);
        }
        // An active execution gives way to the other side's, if that is active or has ended since.
        if is_active(&theirs) && !ours.executions.is_empty() {
            let key = parse_identifier(&identifier(person, 0));
            let continues = execution(&self.client, &key, "cart").await?.status() == Status::Active;
            if (is_active(&ours) || !continues)
                && let Some((lost, kept)) = theirs.executions.pop().zip(ours.executions.last_mut())
            {
                kept.entries.extend(lost.entries);
            }
        }

        ours.executions.extend(theirs.executions);
        ours.orders.extend(theirs.orders);
        ours.emails.extend(theirs.emails);
        self.people[person].customers[0] = ours;
        self.people[person].is_merged = true;
        Ok(())
    }

    async fn erase(&mut self, person: usize) -> Result<()> {
        for side in 0..if self.people[person].is_merged { 1 } else { 2 } {
            let who = parse_identifier(&identifier(person, side));
            let command = Command::new("ann", "test");
            self.client.erase_customer(&who, &command, Default::default()).await?;
        }
        self.people[person] = Person { is_erased: true, ..Person::default() };
        Ok(())
    }

    async fn compare(&self) -> Result<Figures> {
        let mut expected = Figures::default();
        for customer in self.people.iter().flat_map(|person| &person.customers) {
            customer.add_to(&mut expected);
        }

        let report = self.client.goal("cart", None).await?;
        let amount = |revenue: &Revenue| (revenue.currency.clone(), revenue.amount);
        let found = Figures {
            executions: report.executions,
            reached: report.reached,
            before_message: report.reached_before_message,
            revenue: report.revenue.iter().map(amount).collect(),
            email_revenue: report.emails.iter().flat_map(|e| &e.revenue).map(amount).collect(),
        };
        ensure!(found == expected, "expected {expected:?}\nfound {found:?}");
        ensure_contains(&report.warnings.join("\n"), "(order.placed) were discarded")?;
        Ok(found)
    }
}

async fn run(client: Client, seed: u64) -> Result<()> {
    let names = ["crm", "visitor"].map(str::to_owned).into();
    client.put_identity(IdentitySettings { names, ..Default::default() }, "test").await?;
    publish(&client, NEWS_JOURNEY).await?;
    publish(&client, &REMINDER_JOURNEY.replace("goal:", "# goal:")).await?;
    for (person, side) in (0..PEOPLE).flat_map(|person| [(person, 0), (person, 1)]) {
        let address = json!({ "email": format!("p{person}.{side}@example.org") });
        let who = identifier(person, side);
        send(&client, signal("shop.seen", &who, &who).attributes(&address)?).await?;
    }
    send(&client, signal("order.placed", "unrecorded", "visitor=stranger")).await?;

    let mut world = World {
        client,
        random: StdRng::seed_from_u64(seed),
        start: Timestamp::now(),
        people: vec![Person::default(); PEOPLE],
    };
    for now in 0..STEPS {
        world.step(now).await?;
        if now == STEPS / 4 {
            let keys = "where: signal.data.total >= 5, once_per: signal.data.id, within";
            publish(&world.client, &REMINDER_JOURNEY.replace("within", keys)).await?;
        }
        if now == STEPS * 3 / 4 {
            world.erase(0).await?;
        }
        if now >= STEPS / 4 && now % 10 == 0 {
            world.compare().await.map_err(|error| error.context(format!("step {now}")))?;
        }
    }

    let figures = world.compare().await?;
    ensure!(figures.reached > 0 && figures.before_message > 0, "too little happened: {figures:?}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn goals_and_revenue_match_a_model_across_merges_late_signals_and_erasure() -> Result<()> {
    let shop = Shop::open(Setup::default().many_checkpoints()).await?;
    for seed in 0..4 {
        let client = shop.client.with_workspace(format!("seed{seed}"));
        run(client, seed).await.map_err(|error| error.context(format!("seed {seed}")))?;
    }
    Ok(())
}
