//! Adds the opens, clicks and revenue of each version to the periods of a tested email. Only the
//! journey's versions in a period count, so the original's earlier past does not.

use super::email_revenue;
use crate::paths::PathsService;
use crate::results::counts_purchases;
use sojourn_engine::catalog::JourneyView;
use sojourn_journey::language::compiled::CompiledJourney;
use sojourn_journey::language::email_test::GROUPS;
use sojourn_journey::reports::experiment::Leader;
use sojourn_journey::reports::experiment::emails::{VersionResults, compare_versions};
use sojourn_journey::reports::tally::Tally;
use sojourn_node_journeys::email_tests::SentVersion;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::v1;
use std::cmp::Reverse;
use std::collections::BTreeMap;
use tonic::Status;

/// A journey's counts, and what it takes to read its emails.
pub(super) struct TestedEmails<'a> {
    pub api: &'a ApiContext,
    pub space: &'a str,
    pub journey: &'a JourneyView,
    pub counters: &'a Tally,
}

/// What the versions of one period earned.
#[derive(Default)]
struct Revenue {
    currency: String,
    /// In that currency, by the version's position.
    sums: BTreeMap<usize, v1::EmailRevenueSum>,
    orders_in_other_currencies: u64,
}

impl TestedEmails<'_> {
    /// The versions of an email in one version of the journey. Other splits have none.
    pub fn versions(&self, test: &str, version: u32) -> Vec<SentVersion> {
        let compiled = self.compiled(version);
        compiled.map_or_else(Vec::new, |own| SentVersion::all(self.api, own, version, test))
    }

    fn compiled(&self, version: u32) -> Option<&CompiledJourney> {
        self.journey.versions.get(&version)?.compiled.as_deref().ok()
    }

    /// Where each version of the email is in each of the period's versions of the journey.
    fn places(&self, test: &str, period: &v1::ExperimentPeriod) -> Vec<v1::EmailSet> {
        let mut sets = vec![v1::EmailSet::default(); period.groups.len()];
        for &version in &period.versions {
            let emails =
                self.compiled(version).into_iter().flat_map(|own| own.email_versions(test));
            for (set, email) in sets.iter_mut().zip(emails) {
                set.places.insert(version, email.place.clone());
            }
        }
        sets
    }

    /// Fills in `email_test`, where an experiment is one. Revenue needs a `call`.
    pub async fn add_results(
        &self,
        call: Option<(&PathsService, &CallContext)>,
        experiments: &mut [v1::Experiment],
    ) {
        let mut periods = Vec::new();
        let mut emails = Vec::new();
        for v1::Experiment { split, periods: all } in experiments {
            for period in all {
                let places = self.places(split, period);
                if places.iter().any(|set| !set.places.is_empty()) {
                    periods.push((&*split, period, emails.len()..emails.len() + places.len()));
                    emails.extend(places);
                }
            }
        }

        let view = self.api.catalog.newest_view();
        let has_purchases = counts_purchases(view.workspace_or_empty(self.space));
        let sums = match call.filter(|_| has_purchases && !emails.is_empty()) {
            Some((paths, call)) => Some(self.sum_revenue(paths, call, emails.clone()).await),
            None => None,
        };

        for (test, period, range) in periods {
            let found = sums.as_ref().and_then(|sums| sums.as_deref().ok());
            let revenue = found.map(|sums| Revenue::of_emails(sums, &range));
            let last = period.versions.last().copied().unwrap_or_default();
            let mut results = self.compare(self.versions(test, last), &emails[range], revenue);
            if let Some(Err(status)) = &sums {
                status.message().clone_into(&mut results.revenue_error);
            }
            if has_purchases && !results.has_revenue {
                // Revenue could rule the winner out.
                results.winner.clear();
                results.verdict = "There is no verdict until the revenue is known.".to_owned();
            }
            period.email_test = Some(results);
        }
    }

    async fn sum_revenue(
        &self,
        paths: &PathsService,
        call: &CallContext,
        emails: Vec<v1::EmailSet>,
    ) -> Result<Vec<v1::EmailRevenueSum>, Status> {
        let request = v1::SumEmailRevenueRequest {
            workspace: self.space.to_owned(),
            journey: self.journey.name.clone(),
            emails,
        };
        let call = call.with_timeout(call.time_left() / 2);
        Ok(Box::pin(email_revenue::sum(paths, call, request)).await?.sums)
    }

    fn compare(
        &self,
        sent: Vec<SentVersion>,
        places: &[v1::EmailSet],
        revenue: Option<Revenue>,
    ) -> v1::EmailTestResults {
        let has_revenue = revenue.is_some();
        let mut revenue = revenue.unwrap_or_default();
        let mut results = Vec::new();
        let mut versions = Vec::new();
        for (position, (email, set)) in sent.into_iter().zip(places).enumerate() {
            let earned = revenue.sums.remove(&position).unwrap_or_default();
            let mut own = VersionResults {
                revenue: earned.total,
                revenue_squares: earned.squares,
                ..VersionResults::default()
            };
            for (version, place) in &set.places {
                let counted = self.counters.total(self.space, &self.journey.name, *version);
                counted.messages.get(place).into_iter().for_each(|one| own.messages.merge(one));
            }

            versions.push(v1::EmailVersionResults {
                group: GROUPS[position].to_owned(),
                place: email.place,
                template: email.template,
                subject: email.subject,
                sent: own.messages.sent,
                tracked: own.tracked(),
                opened: own.messages.opened,
                clicked: own.messages.clicked,
                orders: earned.orders,
                revenue: earned.total,
            });
            results.push(own);
        }

        let comparison = compare_versions(&results);
        v1::EmailTestResults {
            versions,
            opens: comparison.opens.map(lead_to_proto),
            clicks: comparison.clicks.map(lead_to_proto),
            revenue: comparison.revenue.map(lead_to_proto),
            winner: comparison.winner.map_or("", |winner| GROUPS[winner]).to_owned(),
            verdict: comparison.verdict,
            has_revenue,
            revenue_error: String::new(),
            currency: revenue.currency,
            orders_in_other_currencies: revenue.orders_in_other_currencies,
        }
    }
}

impl Revenue {
    /// The revenue of some of a request's emails, in the currency of most of their orders.
    fn of_emails(all: &[v1::EmailRevenueSum], emails: &std::ops::Range<usize>) -> Revenue {
        let own = || all.iter().filter(|sum| emails.contains(&(sum.email as usize)));
        let mut orders: BTreeMap<&str, u64> = BTreeMap::new();
        for sum in own() {
            *orders.entry(&sum.currency).or_default() += sum.orders;
        }
        let Some((&currency, &count)) = orders.iter().min_by_key(|(_, count)| Reverse(**count))
        else {
            return Revenue::default();
        };

        let counted = own().filter(|sum| sum.currency == currency);
        Revenue {
            currency: currency.to_owned(),
            sums: counted.map(|sum| (sum.email as usize - emails.start, sum.clone())).collect(),
            orders_in_other_currencies: orders.values().sum::<u64>() - count,
        }
    }
}

fn lead_to_proto(leader: Leader) -> v1::EmailTestLead {
    let group = if leader.is_tied { "" } else { GROUPS[leader.position] };
    v1::EmailTestLead { group: group.to_owned(), significant: leader.is_significant }
}
