//! Generates what happens to a customer.

use super::model::{APPLE_PROXY, Event, Report};
use super::shop::{DAY, HOUR, RECOVERY, REMINDER, Shop, at, execution, late};
use crate::random::Random;
use crate::world::time;
use sojourn_journey::customers::broadcast;
use sojourn_journey::customers::results::SentEmail;
use sojourn_journey::data::identifier::ExecutionId;
use sojourn_journey::reports::goal::Occurrence;

const ORDERS: [&str; 4] = ["1001", "1002", "1003", "1004"];
/// The gaps between events, which often add up to the very end of a window.
const GAPS: [i64; 6] = [1, HOUR, HOUR, DAY - HOUR, DAY, 2 * DAY];

fn sometimes<T: Copy>(random: &mut Random, values: &[T]) -> Option<T> {
    random.one_in(2).then(|| random.pick(values))
}

/// A signal about an order that occurs this many seconds after the start.
fn report(random: &mut Random, occurred: i64) -> Event {
    let verb = random.pick(&["placed", "placed", "placed", "updated", "cancelled", "refunded"]);
    let has_values = matches!(verb, "placed" | "updated");
    let refund = random.below(3);
    Event::Report(Report {
        verb,
        order: random.pick(&ORDERS).to_owned(),
        placed_at: sometimes(random, &[0, HOUR, DAY])
            .filter(|_| has_values)
            .map(|age| time(occurred - age)),
        is_paid: sometimes(random, &[true, true, false]).filter(|_| has_values),
        total: (has_values && !random.one_in(6)).then(|| random.pick(&[10, 1_100, 4_099])),
        currency: sometimes(random, &["EUR", "EUR", "USD"]).filter(|_| has_values),
        refund: (verb == "refunded").then(|| (refund, [20, 330, 1_000][refund])),
        refunded_total: sometimes(random, &[0, 350, 1_100]).filter(|_| verb == "updated"),
        is_recurring: random.one_in(12),
        is_test: random.one_in(25),
        is_in_store: random.one_in(6),
    })
}

fn engagement(random: &mut Random, shop: &Shop) -> Event {
    let newsletter = broadcast::journey_name("news");
    let journey = random.pick(&[REMINDER, RECOVERY, newsletter.as_str()]);
    let is_required = journey != newsletter && random.one_in(4);
    Event::Engaged {
        is_click: random.one_in(2),
        step: shop.step(journey, is_required),
        is_required,
        agent: random.pick(&[APPLE_PROXY, "Mozilla/5.0 (Windows NT 10.0)"]),
        delay: random.pick(&[59, 60, HOUR]),
    }
}

fn email(random: &mut Random, shop: &Shop, journey: &str, sender: ExecutionId) -> Event {
    let is_required = random.one_in(4);
    let step = shop.step(journey, is_required);
    Event::Sent(sender, SentEmail { step, is_required, is_tracked: random.one_in(3) })
}

/// Orders and emails that occur within ten days, many at the same time. They arrive afterwards.
pub fn orders_and_emails(random: &mut Random, shop: &Shop) -> Vec<(Occurrence, Event)> {
    let newsletter = broadcast::journey_name("news");
    let events = (0..4 + random.below(16)).map(|_| {
        let occurred = random.below(20) as i64 * DAY / 2;
        let event = match random.below(5) {
            0 => engagement(random, shop),
            1 => {
                let journey = random.pick(&[REMINDER, REMINDER, newsletter.as_str()]);
                email(random, shop, journey, execution(journey, None, 1))
            }
            _ => report(random, occurred),
        };
        (late(occurred, 20 * DAY), event)
    });
    events.collect()
}

/// Decisions in the order of arrival, with executions. Entries and orders may arrive late.
pub fn decisions(random: &mut Random, shop: &Shop) -> Vec<Vec<(Occurrence, Event)>> {
    let mut now = 0;
    let mut runs: Vec<(&'static str, ExecutionId)> = Vec::new();
    let mut active: Vec<(&'static str, ExecutionId)> = Vec::new();
    let mut decisions = Vec::new();
    for number in 1..=10 + random.below(20) as u32 {
        now += random.pick(&GAPS);
        let occurred = now - random.pick(&[0, 0, 0, HOUR, 2 * DAY]);
        let delayed = late(occurred, now);
        let decision = match random.below(10) {
            0 | 1 => {
                let journey = random.pick(&[REMINDER, RECOVERY]);
                let instance = (journey == RECOVERY).then(|| random.pick(&ORDERS));
                let id = execution(journey, instance, number);
                let mut events = vec![(delayed, Event::Started(journey, id))];
                runs.push((journey, id));
                if random.one_in(5) {
                    events.push((delayed, Event::Ended { execution: id, is_merged: false }));
                } else {
                    active.push((journey, id));
                }
                events
            }
            2..=4 if !runs.is_empty() => {
                let (journey, id) = random.pick(&runs);
                vec![(at(now), email(random, shop, journey, id))]
            }
            5 if !active.is_empty() => {
                let (journey, execution) = active.remove(random.below(active.len()));
                let is_merged = journey == REMINDER && random.one_in(3);
                let mut events = vec![(delayed, Event::Ended { execution, is_merged })];
                if random.one_in(2) {
                    events.insert(0, (delayed, report(random, occurred)));
                }
                events
            }
            6 => vec![(delayed, engagement(random, shop))],
            _ => vec![(delayed, report(random, occurred))],
        };
        decisions.push(decision);
    }
    decisions
}

/// The same events in another order, some of them repeated.
pub fn shuffled<T: Clone>(random: &mut Random, events: &[T]) -> Vec<T> {
    let mut left = events.to_vec();
    left.extend(events.iter().filter(|_| random.one_in(4)).cloned());
    (0..left.len()).map(|_| left.swap_remove(random.below(left.len()))).collect()
}
