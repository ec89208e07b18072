//! Metrics for the quotas that workspaces have.

use super::scrape::Scrape;
use crate::context::ApiContext;
use crate::workspaces::usage;
use sojourn_engine::catalog::workspaces::is_closed;
use sojourn_engine::clock;

#[rustfmt::skip]
pub fn collect(scrape: &mut Scrape, api: &ApiContext) {
    let state = api.catalog.state();
    let view = api.catalog.newest_view();
    let limited = state.workspaces.all().filter(|w| !is_closed(w) && w.quotas != Some(Default::default()));
    for workspace in limited {
        let usage = usage::quota_usage(&state, &view, &workspace.name, clock::wall());
        for one in usage.iter().filter(|one| one.limit > 0) {
            scrape.add(&[("workspace", workspace.name.as_str()), ("quota", one.quota.as_str())], &[
                ("sojourn_quota_limit", "A workspace's quota", one.limit),
                ("sojourn_quota_used", "How much of the quota the whole cluster has used", one.used.unwrap_or(0)),
                ("sojourn_quota_warning", "1 once 80% of the quota is used", one.warning.into()),
            ]);
        }
    }
}
