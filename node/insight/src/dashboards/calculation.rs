//! Computes a card from its reports: one for each term of its formula, in each of its periods.

use super::cards::{self, Table};
use super::comparison::{Compare, Comparison};
use super::definition::{Card, Kind, Metric, PeriodOf};
use super::emails;
use super::formula::Term;
use super::plan::{CardPlan, RunContext};
use super::reading::PlannedReport;
use super::unit::Unit;
use crate::paths::currencies::choose_currency;
use sojourn_journey::language::expr::Formula;
use sojourn_node_runtime::context::ApiContext;
use sojourn_proto::v1::{CardComparison, CardResult, PathReportResult};
use std::collections::BTreeSet;

/// Everything that one card needs.
pub(super) struct CardCalculation {
    kind: Kind,
    unit: Unit,
    /// The formula, and its text.
    formula: Option<(Formula, String)>,
    /// A plan for each term of the formula or part of an emails card, or else the card's own.
    current: Vec<CardPlan>,
    /// The same plans for the earlier period. Empty without a comparison.
    earlier: Vec<CardPlan>,
    /// Absent unless a comparison was asked for. The error says why there is none.
    comparison: Option<Result<Comparison, &'static str>>,
    /// Warnings about signals that were discarded.
    discarded: BTreeSet<String>,
}

impl CardCalculation {
    /// `compare` is the dashboard's, which the card may override.
    pub fn new(
        api: &ApiContext,
        card: Card,
        setting: &RunContext,
        compare: Option<Compare>,
    ) -> Result<CardCalculation, String> {
        let mut plan = CardPlan::new(api, card, setting)?;
        plan.formula_counts_events = plan.card.terms.values().any(Term::counts_events);

        let card = &plan.card;
        let formula = super::formula::parse_card_formula(card)?;
        let current: Vec<CardPlan> = match &formula {
            None if card.kind == Kind::Emails => emails::column_plans(&plan),
            None => vec![plan.clone()],
            Some(formula) => {
                let terms: Vec<Card> = formula
                    .names()
                    .iter()
                    .filter_map(|name| card.terms.get(name))
                    .map(|term| term.to_standalone_card(card))
                    .collect();
                let plans = terms.iter().map(|term| {
                    let mut plan = plan.with_card(term.clone());
                    plan.rank = (terms[0].metric(), terms[0].variable.clone());
                    // Revenue per customer must divide by those who were active in the period, not
                    // by the new ones.
                    if matches!(term.metric(), Metric::Paths | Metric::Customers)
                        && terms.iter().any(Card::is_about_events)
                    {
                        plan.card.period_of.get_or_insert(PeriodOf::Counted);
                    }
                    plan
                });
                plans.collect()
            }
        };

        // A scheduled report that is late includes the events since it was due, so the cut follows
        // the real clock.
        let now = setting.zone.to_datetime(super::now());
        let comparison = card.effective_comparison(compare).map(|compare| match card.kind {
            Kind::Cohort => Err("the rows of a cohort card are already successive periods"),
            _ => Comparison::new(plan.context.period, compare, now),
        });
        let earlier: Vec<CardPlan> = match &comparison {
            Some(Ok(comparison)) => {
                current.iter().map(|p| p.for_earlier_period(comparison)).collect()
            }
            _ => Vec::new(),
        };

        Ok(CardCalculation {
            discarded: current
                .iter()
                .chain(&earlier)
                .flat_map(|plan| {
                    [
                        super::recording::discarded_signals_warning(api, plan),
                        super::recording::expiry_warning(api, plan),
                    ]
                })
                .flatten()
                .collect(),
            kind: card.kind,
            unit: plan.unit.clone(),
            formula: formula.zip(card.formula.clone()),
            current,
            earlier,
            comparison,
        })
    }

    /// A card with the same data source and variables.
    pub fn source_card(&self) -> Option<&Card> {
        self.current.first().map(|plan| &plan.card)
    }

    pub fn reads_ledger(&self) -> bool {
        self.current.iter().any(|plan| plan.reads_ledger)
    }

    /// If the `results` of the card's requests add up several currencies, limits its sums to one,
    /// and returns true. Its new requests then report the totals of the others.
    pub fn keep_to_one_currency(
        &mut self,
        results: &[PathReportResult],
        main_currency: &str,
    ) -> bool {
        let reports = results.iter().filter_map(|result| result.response.as_ref());
        let chosen = choose_currency(reports, &[self.unit.suffix.as_str(), main_currency]);
        let Some(currency) = chosen.filter(|_| self.unit.may_be_money()) else {
            return false;
        };
        for plan in self.current.iter_mut().chain(&mut self.earlier) {
            plan.unit.currency.clone_from(&currency);
        }
        // A formula's result may be a ratio.
        if self.formula.is_none() {
            self.unit.default_to_currency(&currency);
        }
        true
    }

    /// The number of requests.
    pub fn report_count(&self) -> usize {
        self.current.len() + self.earlier.len()
    }

    pub fn requests(&self) -> Vec<PlannedReport> {
        self.current.iter().chain(&self.earlier).map(PlannedReport::for_card).collect()
    }

    /// Builds the card from the JSON that each of its [`requests`](CardCalculation::requests)
    /// returned.
    pub fn build_result(&self, reports: &[String]) -> Result<CardResult, String> {
        let (current, earlier) =
            reports.split_at_checked(self.current.len()).ok_or("a report is missing")?;
        let mut table = self.build_period_table(&self.current, current)?;

        match (&self.comparison, self.earlier.first()) {
            (Some(Ok(comparison)), Some(plan)) => {
                let before = self.build_period_table(&self.earlier, earlier)?;
                table = cards::add_comparison(table, &before, comparison, plan)?;
                let caveat = if !self.current.iter().any(CardPlan::awaits_later_events) {
                    ""
                } else if self.kind == Kind::Emails {
                    ", whose emails have had more time"
                } else {
                    ", whose paths have had more time"
                };
                table.card.comparison = Some(CardComparison {
                    period: comparison.to_string(),
                    text: format!("Compared with {comparison}{caveat}"),
                    config: before.card.config,
                });
            }
            (Some(Err(why)), _) => {
                table.card.comparison = Some(CardComparison {
                    text: format!("Not compared, because {why}"),
                    ..Default::default()
                });
            }
            _ => {}
        }

        let mut card = table.into_card();
        card.warnings.extend(self.discarded.iter().cloned());
        cards::format_card(&mut card, self.kind, &self.unit);
        Ok(card)
    }

    /// The card's table in one period.
    fn build_period_table(&self, plans: &[CardPlan], reports: &[String]) -> Result<Table, String> {
        let mut tables =
            plans.iter().zip(reports).map(|(plan, json)| cards::table_from_report(plan, json));
        match (&self.formula, plans.first()) {
            (Some((formula, text)), Some(plan)) => {
                cards::formula_table(formula, text, plan, tables)
            }
            _ if self.kind == Kind::Emails => {
                cards::emails_table(plans, &tables.collect::<Result<Vec<_>, _>>()?)
            }
            _ => tables.next().ok_or("a report is missing")?,
        }
    }
}
