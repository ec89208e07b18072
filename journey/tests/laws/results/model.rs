//! Works out what a customer's results should be, naively and from everything that happened.

use super::shop::{self, DAY, RECOVERY, Shop, Sums};
use crate::world::time;
use sojourn_journey::customers::broadcast::broadcast_of_journey;
use sojourn_journey::customers::results::{
    CreditRule, EmailStep, Order, OrderState, ResultFact, SentEmail,
};
use sojourn_journey::data::identifier::ExecutionId;
use sojourn_journey::data::time::Time;
use sojourn_journey::reports::goal::{GoalResult, GoalRun, Occurrence, distinct_signals};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

pub const APPLE_PROXY: &str = "Mozilla/5.0";
const MILLIONTHS_PER_CENT: i64 = 10_000;

/// A signal about an order. Amounts are in cents.
#[derive(Clone, Debug)]
pub struct Report {
    /// `placed`, `updated`, `cancelled` or `refunded`.
    pub verb: &'static str,
    pub order: String,
    pub placed_at: Option<Time>,
    pub is_paid: Option<bool>,
    pub total: Option<i64>,
    pub currency: Option<&'static str>,
    pub refund: Option<(usize, i64)>,
    pub refunded_total: Option<i64>,
    pub is_recurring: bool,
    pub is_test: bool,
    pub is_in_store: bool,
}

#[derive(Clone, Debug)]
pub enum Event {
    Report(Report),
    Engaged { is_click: bool, step: EmailStep, is_required: bool, agent: &'static str, delay: i64 },
    Started(&'static str, ExecutionId),
    Sent(ExecutionId, SentEmail),
    Ended { execution: ExecutionId, is_merged: bool },
}

pub type Timeline = [(Occurrence, Event)];

impl Event {
    pub fn to_fact(&self, at: Occurrence) -> ResultFact {
        match self.clone() {
            Event::Report(report) => {
                shop::signal(&format!("shop.{}", report.verb), at, &report.to_json())
            }
            Event::Engaged { is_click, step, agent, delay, .. } => {
                let kind = if is_click { "email.clicked" } else { "email.opened" };
                shop::engagement(kind, &step, at, agent, delay)
            }
            Event::Started(journey, execution) => shop::started(journey, execution, at),
            Event::Sent(execution, email) => shop::sent(execution, email, at),
            Event::Ended { execution, is_merged } => ResultFact::Ended { execution, is_merged, at },
        }
    }
}

impl Report {
    fn to_json(&self) -> String {
        let money = |cents: i64| format!("\"{}.{:02}\"", cents / 100, cents % 100);
        let channel = if self.is_in_store { "pos" } else { "web" };
        let members = [
            ("id", Some(format!("{:?}", self.order))),
            ("channel", Some(format!("{channel:?}"))),
            ("placed_at", self.placed_at.map(|time| format!("\"{time}\""))),
            ("paid", self.is_paid.map(|is_paid| is_paid.to_string())),
            ("total", self.total.map(money)),
            ("currency", self.currency.map(|code| format!("{code:?}"))),
            ("refund", self.refund.map(|(id, _)| id.to_string())),
            ("refund_amount", self.refund.map(|(_, cents)| money(cents))),
            ("refunded_total", self.refunded_total.map(money)),
            ("recurring", Some(self.is_recurring.to_string())),
            ("test", Some(self.is_test.to_string())),
        ];
        let present = members.into_iter().filter_map(|(name, value)| Some((name, value?)));
        Vec::from_iter(present.map(|(name, value)| format!("{name:?}: {value}"))).join(", ")
    }

    fn state(&self) -> Option<OrderState> {
        match (self.verb, self.is_paid) {
            ("cancelled", _) => Some(OrderState::Cancelled),
            (_, Some(false)) => Some(OrderState::Unpaid),
            ("placed", _) | (_, Some(true)) => Some(OrderState::Paid),
            _ => None,
        }
    }
}

/// An order as the shop's owner sees it.
#[derive(Clone, Debug, PartialEq)]
pub struct Line {
    pub placed_at: Option<Time>,
    pub state: Option<OrderState>,
    pub total: Option<i64>,
    pub currency: String,
    pub is_recurring: bool,
    pub is_test: bool,
    /// The revenue in millionths, if the order is a purchase.
    pub earns: Option<i64>,
    pub credit: Option<(CreditRule, Time, EmailStep)>,
}

pub type Ledger = BTreeMap<String, Line>;

pub fn describe(orders: &[Arc<Order>]) -> Ledger {
    let line = |order: &Order| Line {
        placed_at: order.is_placed.then_some(order.placed_at),
        state: order.state(),
        total: order.total(),
        currency: order.currency().to_owned(),
        is_recurring: order.is_recurring,
        is_test: order.is_test,
        earns: order.counts().then(|| order.net()),
        credit: order.credit.clone().map(|credit| (credit.rule, credit.at, credit.email)),
    };
    let ledger = Ledger::from_iter(orders.iter().map(|order| (order.id.clone(), line(order))));
    assert_eq!(ledger.len(), orders.len(), "an order is listed twice");
    ledger
}

fn reports(timeline: &Timeline) -> impl Iterator<Item = (Occurrence, &Report)> {
    timeline.iter().filter_map(|(at, event)| match event {
        Event::Report(report) => Some((*at, report)),
        _ => None,
    })
}

/// The value of the latest report that has one, or the greatest of several.
fn latest<T: Ord>(all: &[(Occurrence, &Report)], read: impl Fn(&Report) -> Option<T>) -> Option<T> {
    let values = all.iter().filter_map(|(at, report)| Some((at.time, read(report)?)));
    values.max().map(|(_, value)| value)
}

fn line_of(timeline: &Timeline, order: &str) -> Line {
    let all = Vec::from_iter(reports(timeline).filter(|(_, report)| report.order == order));
    let dates = all.iter().filter_map(|(at, report)| {
        report.placed_at.or((report.verb == "placed").then_some(at.time))
    });
    let placed_at = dates.min();
    let state = latest(&all, Report::state);
    let total = latest(&all, |report| report.total);
    let is_recurring = all.iter().any(|(_, report)| report.is_recurring);
    let is_test = all.iter().any(|(_, report)| report.is_test);

    let refunds = BTreeSet::from_iter(all.iter().filter_map(|(_, report)| report.refund));
    let running = all.iter().filter_map(|(_, report)| report.refunded_total);
    let refunded = running.fold(refunds.iter().map(|(_, cents)| cents).sum(), i64::max);
    let is_purchase = placed_at.is_some() && state == Some(OrderState::Paid) && !is_test;

    Line {
        placed_at,
        state,
        total: total.map(|cents| cents * MILLIONTHS_PER_CENT),
        currency: latest(&all, |report| report.currency).unwrap_or_default().to_owned(),
        is_recurring,
        is_test,
        earns: is_purchase.then(|| (total.unwrap_or(0) - refunded).max(0) * MILLIONTHS_PER_CENT),
        credit: placed_at
            .filter(|_| !is_recurring && !is_test)
            .and_then(|placed_at| credit_of(timeline, placed_at)),
    }
}

fn credit_of(timeline: &Timeline, placed_at: Time) -> Option<(CreditRule, Time, EmailStep)> {
    let is_broadcast = |step: &EmailStep| broadcast_of_journey(&step.journey).is_some();
    let candidate = |rule: CreditRule, at: Time, event: &Event| {
        let age = placed_at.since(at).0 / 1_000_000;
        let (step, qualifies) = match event {
            Event::Engaged { is_click, step, is_required, agent, delay } => {
                let is_human = !is_broadcast(step) || *delay >= 60;
                let is_in_time = match rule {
                    CreditRule::Click => *is_click && age <= 5 * DAY,
                    CreditRule::Open => !is_click && age <= DAY && *agent != APPLE_PROXY,
                    _ => false,
                };
                (step, age >= 0 && is_in_time && is_human && !is_required)
            }
            Event::Sent(_, SentEmail { step, is_required, is_tracked }) => {
                let is_eligible = !is_required && !is_tracked && !is_broadcast(step);
                (step, rule == CreditRule::Sent && is_eligible && age > 0 && age <= 5 * DAY)
            }
            _ => return None,
        };
        qualifies.then(|| (rule, at, step.clone()))
    };
    [CreditRule::Click, CreditRule::Open, CreditRule::Sent].into_iter().find_map(|rule| {
        timeline.iter().filter_map(|(at, event)| candidate(rule, at.time, event)).max()
    })
}

fn runs_of(timeline: &Timeline, journey: &str) -> (Vec<ExecutionId>, Vec<GoalRun>) {
    let mut runs = BTreeMap::new();
    for (at, event) in timeline {
        match event {
            Event::Started(own, id) if *own == journey => {
                runs.insert(*id, GoalRun::new((journey == RECOVERY).then_some(id.slot), *at));
            }
            Event::Sent(id, _) if runs.contains_key(id) => {
                runs.get_mut(id).expect("a run").first_message.get_or_insert(*at);
            }
            Event::Ended { execution, is_merged } if runs.contains_key(execution) => {
                let run = runs.get_mut(execution).expect("a run");
                (run.ended_at, run.is_merged) = (at.arrival, *is_merged);
            }
            _ => {}
        }
    }
    runs.into_iter().unzip()
}

/// The expected ledger and sums. Only executions of the reminder may have been merged.
pub fn expected(shop: &Shop, timeline: &Timeline) -> (Ledger, Sums) {
    let orders = reports(timeline).map(|(_, report)| report.order.clone());
    let mut ledger = Ledger::from_iter(orders.map(|id| (id.clone(), line_of(timeline, &id))));
    let mut sums = Sums::default();

    for compiled in &shop.journeys {
        let journey = compiled.name.as_str();
        let mut goal = compiled.signal_goal.clone().expect("a goal");
        goal.once_per = Some("signal.data.id".to_owned());
        let signals = reports(timeline).filter_map(|(at, report)| {
            let line = &ledger[&report.order];
            let is_new_business = !line.is_recurring || journey == RECOVERY;
            let counts = report.verb == "placed" && line.earns.is_some() && is_new_business;
            let read = goal.read_signal(journey, at, |expression| match expression {
                _ if expression.ends_with("signal.data.id") => report.order.as_str(),
                _ if report.is_in_store => "false",
                _ => "true",
            });
            read.filter(|_| counts)
        });
        let signals = distinct_signals(signals.collect());

        let (ids, runs) = runs_of(timeline, journey);
        for found in goal.results(&runs, &signals, true) {
            let run = runs[found.run];
            let only_blocks = run.ended_at == run.entry.arrival && run.first_message.is_none();
            if journey == RECOVERY && only_blocks {
                continue;
            }
            let counts = sums.goals.entry(journey.to_owned()).or_default();
            counts[0] += 1;
            counts[1] += i64::from(found.result == GoalResult::InTime);
            counts[2] += i64::from(found.result == GoalResult::BeforeMessage);

            for payment in found.earned.iter().filter(|_| journey == RECOVERY) {
                let emails = timeline.iter().filter_map(|(at, event)| match event {
                    Event::Sent(id, email) if *id == ids[found.run] && payment.at.follows(*at) => {
                        Some((CreditRule::Goal, at.time, email.step.clone()))
                    }
                    _ => None,
                });
                ledger.get_mut(&payment.record).expect("an order").credit = emails.max();
            }
        }
    }

    for line in ledger.values() {
        let Some(amount) = line.earns else { continue };
        let credit = line.credit.clone().map(|(rule, _, email)| (email, rule));
        let sum = sums.revenue.entry((line.currency.clone(), credit)).or_default();
        *sum = (sum.0 + 1, sum.1 + i128::from(amount));
    }
    (ledger, sums)
}

/// The row that a shop's export would have for an order, which bears the order's own time.
pub fn exported(order: &str, line: &Line, arrival: i64) -> Option<(Occurrence, Event)> {
    let total = line.total? / MILLIONTHS_PER_CENT;
    let report = Report {
        verb: "placed",
        order: order.to_owned(),
        placed_at: line.placed_at,
        is_paid: Some(line.state? == OrderState::Paid),
        total: Some(total),
        currency: ["EUR", "USD"].into_iter().find(|code| *code == line.currency),
        refund: None,
        refunded_total: line.earns.map(|net| total - net / MILLIONTHS_PER_CENT),
        is_recurring: line.is_recurring,
        is_test: line.is_test,
        is_in_store: false,
    };
    Some((Occurrence { time: line.placed_at?, arrival: time(arrival).0 }, Event::Report(report)))
}
