//! Metrics for background jobs.

use super::scrape::Scrape;
use crate::context::ApiContext;

#[rustfmt::skip]
pub fn collect(scrape: &mut Scrape, api: &ApiContext) {
    // Prometheus sets its own `job` label, and would rename ours.
    for (name, state) in api.membership.jobs.states() {
        scrape.add(&[("name", name)], &[
            ("sojourn_job_running", "0 once a background job has finished, and while it waits for a restart", state.running.into()),
            ("sojourn_job_panics_total", "Panics of a background job", state.panics),
        ]);
    }
}
