//! Compiles the metrics of a split, and the keys that a signal goal shares with them. They never
//! affect an execution, so the journey does not listen to their signals.

use super::{JourneyCompiler, MAX_LIST_ITEMS, items_or_empty};
use crate::data::time::Span;
use crate::executions::split::Metric;
use crate::language::definition::{self, Condition, Location, Prose, SignalType};
use crate::problem::{Code, shorten};
use crate::reports::marks::reads_only_signal;
use std::collections::BTreeSet;

const MAX_METRICS: usize = 8;
/// The longest title, in characters.
const MAX_TITLE_CHARS: usize = 80;

impl JourneyCompiler<'_> {
    /// Returns `None` if any metric has errors.
    pub(super) fn compile_metrics(&mut self, split: &definition::Split) -> Option<Vec<Metric>> {
        let metrics = items_or_empty(split.metrics.as_ref());
        self.check_limit(metrics.len(), MAX_METRICS, "metrics", &split.place);
        let mut titles = BTreeSet::new();
        for Prose { text, place } in metrics.iter().map(|metric| &metric.title) {
            let length = text.trim().chars().count();
            if !(1..=MAX_TITLE_CHARS).contains(&length) || text.trim().contains(char::is_control) {
                let message = format!(
                    "a metric needs a title of 1 to {MAX_TITLE_CHARS} characters, on one line"
                );
                self.problems.error(place, message);
            } else if !titles.insert(text.trim()) {
                let message = format!("the metric `{}` is defined twice", text.trim());
                self.problems.error(place, message);
            }
        }
        let compiled: Vec<_> = metrics.iter().map(|metric| self.compile_metric(metric)).collect();
        compiled.into_iter().collect()
    }

    fn compile_metric(&mut self, metric: &definition::Metric) -> Option<Metric> {
        let kinds = &metric.on.0;
        if kinds.is_empty() {
            let message = "a metric needs at least one signal type in `on`";
            self.problems.with_code(Code::MissingKey("on")).error(&metric.place, message);
        }
        let on = self.measured_types(kinds, &metric.place);
        let condition = self.signal_expression("a metric", metric.where_.as_ref());
        let sum = self.signal_expression("a metric", metric.sum.as_ref());
        let within = self.measured_period("a metric", metric.within.as_ref());
        let lower_is_better = self.lower_is_better(metric.better.as_ref());
        Some(Metric {
            title: metric.title.text.trim().to_owned(),
            on,
            condition: condition?,
            sum: sum?,
            within: within?,
            lower_is_better: lower_is_better?,
        })
    }

    pub(super) fn measured_types(&mut self, kinds: &[SignalType], place: &Location) -> Vec<String> {
        self.check_limit(kinds.len(), MAX_LIST_ITEMS, "signal types", place);
        for kind in kinds {
            let used = (kind.text.clone(), kind.place.clone());
            self.texts.uses.types.push(used);
        }
        kinds.iter().map(|kind| kind.text.clone()).collect()
    }

    /// The source of an optional expression that reads only the signal. The outer `None` means that
    /// it has errors, which name its `owner`.
    pub(super) fn signal_expression(
        &mut self,
        owner: &str,
        source: Option<&Condition>,
    ) -> Option<Option<String>> {
        let Some(source) = source else {
            return Some(None);
        };
        if reads_only_signal(&self.compile_expression(source)?) {
            return Some(Some(source.text.clone()));
        }
        self.problems.error_with_help(
            &source.place,
            format!("{owner} can read only `signal`, because it is computed from stored signals"),
            "use a field of the signal, such as `signal.data.amount`",
        );
        None
    }

    pub(super) fn measured_period(
        &mut self,
        owner: &str,
        within: Option<&Prose>,
    ) -> Option<Option<(Span, String)>> {
        let Some(within) = within else {
            return Some(None);
        };
        let span = self.exact_duration(within)?;
        if span > Span(0) {
            return Some(Some((span, within.text.clone())));
        }
        let message = format!("{owner}'s `within` must be longer than 0, such as `14d`");
        self.problems.error(&within.place, message);
        None
    }

    fn lower_is_better(&mut self, better: Option<&Prose>) -> Option<bool> {
        match better {
            None => Some(false),
            Some(better) if better.text == "higher" => Some(false),
            Some(better) if better.text == "lower" => Some(true),
            Some(better) => {
                let found = shorten(&better.text);
                let message = format!("expected `higher` or `lower`, found `{found}`");
                self.problems.error(&better.place, message);
                None
            }
        }
    }
}
