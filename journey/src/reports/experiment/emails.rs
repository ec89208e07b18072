//! Compares the versions of a tested email by opens, clicks and revenue.

use super::metric::MetricSample;
use super::{Leader, MIN_CUSTOMERS_PER_GROUP, leader};
use crate::language::email_test::GROUPS;
use crate::reports::tally::{GroupTally, MessageTally};

/// The results of one version.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct VersionResults {
    pub messages: MessageTally,
    /// The revenue of the orders that its emails earned.
    pub revenue: f64,
    /// The sum of the square of each customer's part of `revenue`.
    pub revenue_squares: f64,
}

impl VersionResults {
    /// The emails that could report opens and clicks.
    pub fn tracked(&self) -> u64 {
        self.messages.sent.saturating_sub(self.messages.sent_untracked)
    }

    fn revenue_sample(&self) -> MetricSample {
        MetricSample::from_sums(self.messages.sent, self.revenue, self.revenue_squares)
    }
}

/// Which version is ahead on each measure. A measure has no leader while every version has 0.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Comparison {
    pub opens: Option<Leader>,
    pub clicks: Option<Leader>,
    pub revenue: Option<Leader>,
    /// The position of the version that is significantly ahead on revenue, or else on clicks and not
    /// behind on revenue. Opens decide nothing, because some mail apps open every email.
    pub winner: Option<usize>,
    pub verdict: String,
}

/// Compares versions, given in the order of their groups.
pub fn compare_versions(versions: &[VersionResults]) -> Comparison {
    let rate_leader = |count: fn(&MessageTally) -> u64| {
        leader(&Vec::from_iter(versions.iter().map(|version| GroupTally {
            customers: version.tracked(),
            goals: count(&version.messages).min(version.tracked()),
            targeted: 0,
        })))
    };
    let clicks = rate_leader(|messages| messages.clicked);
    let revenue = revenue_leader(versions);

    let earns_most =
        |own: &Leader| revenue.is_none_or(|best| best.is_tied || best.position == own.position);
    let winner = significant(revenue).or(significant(clicks).filter(earns_most));
    let mut comparison = Comparison {
        opens: rate_leader(|messages| messages.opened),
        clicks,
        revenue,
        winner: winner.map(|winner| winner.position),
        verdict: String::new(),
    };
    comparison.verdict = verdict(&comparison, versions);
    comparison
}

fn significant(leader: Option<Leader>) -> Option<Leader> {
    leader.filter(|leader| leader.is_significant)
}

fn revenue_leader(versions: &[VersionResults]) -> Option<Leader> {
    let samples = Vec::from_iter(versions.iter().map(VersionResults::revenue_sample));
    let mean = |sample: &MetricSample| sample.mean().unwrap_or_default();
    let earning = samples.iter().enumerate().filter(|(_, sample)| mean(sample) > 0.0);
    let (position, best) = earning.min_by(|a, b| mean(b.1).total_cmp(&mean(a.1)))?;
    let others = || samples.iter().enumerate().filter(|(other, _)| *other != position);

    // Any two versions could have ended up in this comparison.
    let pairs = samples.len() * (samples.len() - 1) / 2;
    let is_behind = |other| best.difference(other, pairs).is_some_and(|lead| lead.significant);
    Some(Leader {
        position,
        is_tied: others().any(|(_, other)| mean(other) >= mean(best)),
        is_significant: others().all(|(_, other)| is_behind(other)),
    })
}

fn name(position: usize) -> String {
    format!("Version {}", GROUPS.get(position).unwrap_or(&"?").to_uppercase())
}

fn verdict(comparison: &Comparison, versions: &[VersionResults]) -> String {
    if versions.iter().any(|version| version.messages.sent < MIN_CUSTOMERS_PER_GROUP) {
        return format!(
            "It is too early to tell. Until each version has been sent {MIN_CUSTOMERS_PER_GROUP} \
             times, any difference could be chance."
        );
    }

    let mut sentences = vec![match comparison.winner {
        Some(winner) => format!("{} wins.", name(winner)),
        None => "There is no winner yet.".to_owned(),
    }];
    let measures = [
        (comparison.revenue, "earns more per email"),
        (comparison.clicks, "is clicked more often"),
        (comparison.opens, "is opened more often"),
    ];
    for (leader, lead) in measures {
        let Some(leader) = leader.filter(|leader| !leader.is_tied) else { continue };
        let doubt = if leader.is_significant {
            "and that is unlikely to be chance"
        } else {
            "but that could be chance"
        };
        sentences.push(format!("{} {lead}, {doubt}.", name(leader.position)));
    }
    if versions.iter().any(|version| version.tracked() == 0) {
        sentences.push("Opens and clicks cannot be compared without tracking.".to_owned());
    }
    sentences.join(" ")
}
