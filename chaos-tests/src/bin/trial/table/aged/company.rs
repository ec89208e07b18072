//! The customers of the aged workspace, with their history and live traffic. Both are seeded, so
//! every build gets the same.

use anyhow::Result;
use jiff::{SignedDuration, Timestamp};
use rand::{RngExt, SeedableRng, rngs::StdRng};
use serde_json::json;
use sojourn_client::{History, Signal};

const VIEW: &str = "web.page.viewed";
const CART: &str = "shop.cart.updated";
const ORDER: &str = "shop.order.placed";
const ENQUIRY: &str = "web.enquiry.submitted";
const BOOKING: &str = "crm.viewing.booked";
const LOAN: &str = "loan.application.submitted";
const CONTACT: &str = "crm.contact.updated";

const HOUR: i64 = 3_600;
const DAY: i64 = 24 * HOUR;

/// A customer tries each funnel in turn. A step has a signal type, a probability and a maximum
/// delay in seconds.
const FUNNELS: [&[(&str, f64, i64)]; 5] = [
    &[(VIEW, 1.0, HOUR), (VIEW, 0.75, HOUR)],
    &[(CART, 0.6, HOUR), (ORDER, 0.5, 2 * HOUR)],
    &[
        (ENQUIRY, 0.3, DAY),
        (BOOKING, 0.6, DAY),
        ("crm.viewing.completed", 0.8, 5 * DAY),
        ("crm.offer.made", 0.5, 2 * DAY),
        ("crm.offer.accepted", 0.9, DAY),
        ("legal.contract.signed", 0.9, 2 * DAY),
        ("billing.deposit.paid", 1.0, DAY),
    ],
    &[(LOAN, 0.1, DAY)],
    &[(VIEW, 0.5, 14 * DAY)],
];

/// Something that a customer did.
struct Step {
    customer: u64,
    kind: &'static str,
    seconds_ago: i64,
    /// Determines the signal's data.
    draw: usize,
}

impl Step {
    fn price(&self) -> usize {
        15 + self.draw % 1_499
    }

    fn data(&self, now: Timestamp) -> String {
        let draw = self.draw;
        let product = self.draw % 997;
        let price = self.price();
        let channel = ["Search", "Social", "Portal", "Referral"][draw % 4];
        let device = ["phone", "laptop", "tablet"][draw % 3];
        let url = format!("https://www.example.com/catalogue/{product}");
        match self.kind {
            VIEW => format!(
                r#"{{"url":"{url}","title":"Lamp {product}","referrer":"https://www.example.net/","channel":"{channel}","device":"{device}","session":"{draw:016x}"}}"#
            ),
            CART => format!(
                r#"{{"item":"Lamp {product}","total":{price},"items":[{{"name":"Lamp {product}","quantity":1,"price":{price},"image":"{url}.jpg"}}]}}"#
            ),
            ORDER => format!(r#"{{"total":{price},"channel":"{channel}"}}"#),
            ENQUIRY => format!(r#"{{"property":"{product} Canal Street","channel":"{channel}"}}"#),
            BOOKING => {
                let at = now + SignedDuration::from_secs(2 * DAY - self.seconds_ago);
                format!(r#"{{"viewing_at":"{at}"}}"#)
            }
            LOAN => format!(r#"{{"amount":{}}}"#, 100_000 + 200 * price),
            _ => "{}".to_owned(),
        }
    }

    fn signal(&self, now: Timestamp, with_attributes: bool) -> Result<Signal> {
        let number = self.customer;
        let mut signal = Signal::new(self.kind)
            .source("trial")
            .customer("email", address(number))
            .data_bytes(self.data(now));
        if number.is_multiple_of(4) && self.kind.starts_with("web.") {
            signal = signal.customer("visitor", format!("browser-{number}"));
        }
        if !with_attributes {
            return Ok(signal);
        }
        let city = ["Berlin", "London", "Leeds", "Cardiff", "York"][number as usize % 5];
        let tier = ["pro", "plus", "basic"][number as usize % 3];
        let (language, zone) = match city {
            "Berlin" => ("de", "Europe/Berlin"),
            _ => ("en", "Europe/London"),
        };
        Ok(signal.attributes(&json!({
            "name": format!("Customer {number}"),
            "company": format!("Employer {}", number % 2_000),
            "city": city,
            "tier": tier,
            "language": language,
            "time_zone": zone,
        }))?)
    }
}

pub(super) fn address(customer: u64) -> String {
    format!("customer{customer}@example.com")
}

/// A customer's past, oldest first. It has at least one step, and about four on average.
fn past(customer: u64) -> Vec<Step> {
    let mut rng = StdRng::seed_from_u64(customer);
    let mut seconds_ago = rng.random_range(DAY..180 * DAY);
    let mut steps = Vec::new();
    for funnel in FUNNELS {
        for &(kind, chance, within) in funnel {
            seconds_ago -= rng.random_range(1..within);
            if seconds_ago < HOUR || !rng.random_bool(chance) {
                break;
            }
            let draw = rng.random::<u32>() as usize;
            steps.push(Step { customer, kind, seconds_ago, draw });
        }
    }
    steps
}

/// The total of all orders in [`history`].
pub(super) fn revenue(customers: u64) -> usize {
    (0..customers).flat_map(past).filter(|step| step.kind == ORDER).map(|step| step.price()).sum()
}

/// The signals that import every customer's past.
pub(super) fn history(customers: u64) -> impl Iterator<Item = Result<Signal>> {
    let now = Timestamp::now();
    (0..customers).map(past).flat_map(move |steps| {
        let last = steps.len() - 1;
        steps.into_iter().enumerate().map(move |(at, step)| {
            let time = now - SignedDuration::from_secs(step.seconds_ago);
            let place = if at == last { History::Last } else { History::More };
            Ok(step.signal(now, at == 0)?.time(time).history(place))
        })
    })
}

/// Endless live signals for random customers, and for a few new ones.
pub(super) fn traffic(customers: u64) -> impl Iterator<Item = Result<Signal>> {
    let mut rng = StdRng::seed_from_u64(customers);
    let now = Timestamp::now();
    (customers..).map(move |newcomer| {
        let known = rng.random_range(0..customers);
        let (customer, kind) = match rng.random_range(0..100) {
            0..80 => (known, VIEW),
            80..88 => (known, CART),
            88..93 => (known, CONTACT),
            93..97 => (known, ORDER),
            97 => (known, ENQUIRY),
            _ => (newcomer, VIEW),
        };
        let draw = rng.random::<u32>() as usize;
        let step = Step { customer, kind, seconds_ago: 0, draw };
        step.signal(now, kind == CONTACT || customer == newcomer)
    })
}
