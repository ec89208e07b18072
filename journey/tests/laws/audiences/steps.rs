//! Random operations on three customers and three audiences.

use super::oracle::{Condition, DAY, HOUR, KINDS, PLANS};
use crate::random::Random;

pub const CUSTOMERS: usize = 3;
pub const AUDIENCES: usize = 3;

/// A signal. Times are in seconds from the moment at which it is sent.
#[derive(Clone, Debug)]
pub struct SignalStep {
    pub number: usize,
    pub customer: usize,
    /// A second customer whose identifier the signal also carries, which merges the two.
    pub links: Option<usize>,
    pub kind: &'static str,
    pub age: i64,
    pub history: bool,
    pub total: i64,
    pub plan: Option<&'static str>,
    pub trial_ends: Option<i64>,
    /// The day of the month on which the customer's subscription renews.
    pub renews: Option<usize>,
}

#[derive(Clone, Debug)]
pub enum Step {
    Send(SignalStep),
    /// Lets this many seconds pass.
    Wait(i64),
    Put(usize, Condition),
    /// A manual merge.
    Merge(usize, usize),
    Sweep,
}

fn signal(random: &mut Random, number: usize) -> SignalStep {
    let pair = random.pick_distinct(&[0, 1, 2], 2);
    SignalStep {
        number,
        customer: pair[0],
        links: random.one_in(25).then_some(pair[1]),
        kind: random.pick(&KINDS),
        age: random.pick(&[0, 0, 0, 0, 0, 0, 30, HOUR, DAY, 2 * DAY, 9 * DAY]),
        history: random.one_in(8),
        total: random.pick(&[10, 50, 60, 100]),
        plan: random.one_in(3).then(|| random.pick(&PLANS)),
        trial_ends: random.one_in(6).then(|| random.pick(&[-DAY, 30, HOUR, 2 * DAY])),
        renews: random.one_in(5).then(|| 5 + random.below(8)),
    }
}

fn random_definition_step(random: &mut Random, audience: usize) -> Step {
    Step::Put(audience, Condition::generate(random, 2))
}

pub fn generate(random: &mut Random) -> Vec<Step> {
    const WAITS: [i64; 9] = [1, 30, 60, 600, HOUR, 5 * HOUR, DAY, 3 * DAY, 7 * DAY];
    let first = random.below(AUDIENCES + 1);
    let mut steps: Vec<Step> =
        (0..first).map(|audience| random_definition_step(random, audience)).collect();
    for number in 0..10 + random.below(50) {
        steps.push(match random.below(40) {
            0..=22 => Step::Send(signal(random, number)),
            23..=35 => Step::Wait(random.pick(&WAITS)),
            36..=38 => {
                let audience = random.below(AUDIENCES);
                random_definition_step(random, audience)
            }
            _ => {
                let pair = random.pick_distinct(&[0, 1, 2], 2);
                Step::Merge(pair[0], pair[1])
            }
        });
    }
    steps
}

/// The same steps, with neighbouring signals in another order, some signals repeated later, and
/// sweeps at random moments.
pub fn shuffle_and_duplicate(steps: &[Step], random: &mut Random) -> Vec<Step> {
    let is_plain = |step: &Step| matches!(step, Step::Send(sent) if sent.links.is_none());
    let mut shuffled: Vec<Step> = Vec::new();
    for run in steps.chunk_by(|a, b| is_plain(a) && is_plain(b)) {
        let indexes: Vec<usize> = (0..run.len()).collect();
        let order = random.pick_distinct(&indexes, run.len());
        shuffled.extend(order.into_iter().map(|index| run[index].clone()));
        let earlier = shuffled[random.below(shuffled.len())].clone();
        if is_plain(&earlier) {
            shuffled.push(earlier);
        }
        if random.one_in(10) {
            shuffled.push(Step::Sweep);
        }
    }
    shuffled
}
