//! Metrics for incoming webhooks.

use super::HooksService;
use sojourn_node_runtime::metrics::Scrape;

#[rustfmt::skip]
pub(super) fn collect(scrape: &mut Scrape, api: &HooksService) {
    api.deliveries.retain(&api.catalog.state().hooks);
    for ((workspace, hook), counts) in api.deliveries.counts() {
        for (outcome, count) in counts {
            scrape.add(&[("workspace", workspace.as_str()), ("hook", hook.as_str()), ("outcome", outcome.name())], &[
                ("sojourn_hook_events_total", "Events delivered to a hook, and requests that had none or were refused", count),
            ]);
        }
    }
}
