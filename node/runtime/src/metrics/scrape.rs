//! Collects the values that are read at scrape time.

use prometheus::proto::{
    Bucket, Counter, Gauge, Histogram, LabelPair, Metric, MetricFamily, MetricType,
};
use std::collections::BTreeMap;

/// A metric's name, help text and value. A name that ends in `_total` is a counter, and any other
/// is a gauge.
pub type Sample = (&'static str, &'static str, u64);

/// The metrics of one scrape, by name.
#[derive(Default)]
pub struct Scrape(pub BTreeMap<&'static str, MetricFamily>);

impl Scrape {
    /// Adds samples that share their labels.
    pub fn add(&mut self, labels: &[(&str, &str)], samples: &[Sample]) {
        for &(name, help, value) in samples {
            self.add_one(name, help, labels, value as f64);
        }
    }

    /// Adds one sample, which may be negative.
    pub fn add_one(&mut self, name: &'static str, help: &str, labels: &[(&str, &str)], value: f64) {
        let mut metric = Metric::from_label(sorted_label_pairs(labels));
        if name.ends_with("_total") {
            let mut counter = Counter::default();
            counter.set_value(value);
            metric.set_counter(counter);
            self.push(name, help, MetricType::COUNTER, metric);
        } else {
            let mut gauge = Gauge::default();
            gauge.set_value(value);
            metric.set_gauge(gauge);
            self.push(name, help, MetricType::GAUGE, metric);
        }
    }

    /// Adds a histogram. `counts` has one entry for each upper bound, and a last one for everything
    /// above them.
    pub fn add_histogram(
        &mut self,
        (name, help): (&'static str, &str),
        bounds: &[f64],
        counts: &[u64],
        sum: f64,
    ) {
        let mut buckets = Vec::new();
        let mut cumulative = 0;
        for (&bound, count) in bounds.iter().zip(counts) {
            cumulative += count;
            let mut bucket = Bucket::default();
            bucket.set_upper_bound(bound);
            bucket.set_cumulative_count(cumulative);
            buckets.push(bucket);
        }

        let mut histogram = Histogram::default();
        histogram.set_bucket(buckets);
        histogram.set_sample_count(counts.iter().sum());
        histogram.set_sample_sum(sum);

        let mut metric = Metric::default();
        metric.set_histogram(histogram);
        self.push(name, help, MetricType::HISTOGRAM, metric);
    }

    fn push(&mut self, name: &'static str, help: &str, kind: MetricType, metric: Metric) {
        let family = self.0.entry(name).or_insert_with(|| {
            let mut family = MetricFamily::default();
            family.set_name(name.to_owned());
            family.set_help(help.to_owned());
            family.set_field_type(kind);
            family
        });
        family.mut_metric().push(metric);
    }
}

fn sorted_label_pairs(labels: &[(&str, &str)]) -> Vec<LabelPair> {
    let mut labels = labels.to_vec();
    labels.sort_unstable();
    let to_pair = |(name, value): (&str, &str)| {
        let mut pair = LabelPair::default();
        pair.set_name(name.to_owned());
        pair.set_value(value.to_owned());
        pair
    };
    labels.into_iter().map(to_pair).collect()
}
