//! Metrics under names of their own.

use crate::metrics::named::text;
use prometheus::{IntGaugeVec, Opts, Registry};

#[test]
fn each_quantity_has_a_family_of_its_own() {
    let registry = Registry::new();
    let opts = Opts::new("sojourn_endpoint", "x");
    let old = IntGaugeVec::new(opts, &["workspace", "endpoint", "what"]).expect("a family");
    registry.register(Box::new(old.clone())).expect("once");
    old.with_label_values(&["w", "c\"rm", "attempts_done"])
        .set(7);
    old.with_label_values(&["w", "crm", "breaker"]).set(2);
    let text = text(&registry.gather());
    let done = "sojourn_webhook_attempts_done_total{webhook=\"c\\\"rm\",workspace=\"w\"} 7\n";
    assert!(text.contains(done), "{text}");
    assert!(text.contains("# TYPE sojourn_webhook_attempts_done_total counter\n"));
    assert!(text.contains("sojourn_webhook_breaker{webhook=\"crm\",workspace=\"w\"} 2\n"));
}
