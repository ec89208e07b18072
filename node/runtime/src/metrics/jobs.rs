//! Metrics for supervised work: background jobs and actors.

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
    if let Ok(runtime) = tokio::runtime::Handle::try_current() {
        let tasks = runtime.metrics().num_alive_tasks() as u64;
        scrape.add(&[], &[("sojourn_async_tasks", "Unfinished tasks of the async runtime, such as connections, actors and jobs", tasks)]);
    }
    let failures = &api.membership.actor_failures;
    for (actor, count) in failures.panics() {
        scrape.add(&[("actor", actor)], &[("sojourn_actor_panics_total", "Panics of an execution, a customer's turn or a shard", count.get().0)]);
    }
    scrape.add(&[], &[("sojourn_executions_set_aside_total", "Executions put on hold because they kept panicking", failures.set_aside.get().0)]);
}
