//! A stamp card that starts again whenever it is full, and whose purchases arrive in any order.

use super::arrivals::{Case, ENTRY, Expected, shuffle_within_seconds};
use crate::random::Random;
use sojourn_journey::data::value::Value;
use sojourn_journey::executions::event::{Event, EventKind};

pub fn generate(random: &mut Random) -> Case {
    let stamps = 2 + random.below(4);
    let lookback = random.pick(&["", "lookback: 10m\n"]);
    // Another stage, or a transition on the entry type, must not change the totals.
    let trigger = random.pick(&["", "on: x.o.start, "]);
    let journey = format!(
        "journey: j\nreorder_within: 1d\n{lookback}reentry: {{ mode: after_exit }}\nentry: [{{ on: {ENTRY} }}]
variables:
  stamps: {{ on: {ENTRY}, from: '(has(vars.stamps) ? vars.stamps : 0) + 1' }}
  spent: {{ on: {ENTRY}, from: '(has(vars.spent) ? vars.spent : 0) + signal.data.amount' }}
stages:
- {{ stage: s0, transitions: [{{ to: s1, {trigger}when: vars.stamps >= 2 }}] }}
- {{ stage: s1, transitions: [{{ to: s2, when: vars.stamps >= {stamps} }}] }}
- {{ stage: s2, end: converted }}\n"
    );

    let purchases = vec![ENTRY.to_owned(); 3 + random.below(12)];
    let mut arrivals = shuffle_within_seconds(random, purchases);
    arrivals.retain(|arrival| arrival.kind == ENTRY);
    // Each purchase has its own decimal digit in the sum.
    for (digit, purchase) in (0..).zip(&mut arrivals) {
        purchase.records = vec!["user"];
        purchase.amount = 10_i64.pow(digit);
    }

    let expected = Expected::Total(arrivals.iter().map(|purchase| purchase.amount).sum());
    Case { journey, arrivals, expected }
}

/// The sum of the last values of `spent`, given the events of one run after another.
pub fn sum_over_runs(events: &[Event]) -> i64 {
    let mut runs = Vec::new();
    for event in events {
        match &event.what {
            EventKind::Started { .. } => runs.push(0),
            EventKind::Variable { name, value: Value::Int(total), .. } if name == "spent" => {
                *runs.last_mut().expect("a run") = *total;
            }
            _ => {}
        }
    }
    runs.iter().sum()
}
