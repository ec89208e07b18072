//! Metrics about TLS and the exposure of the node's ports.

use super::scrape::Scrape;
use crate::context::ApiContext;
use sojourn_cluster::transport::Transport as _;

#[rustfmt::skip]
pub fn collect(scrape: &mut Scrape, api: &ApiContext) {
    let listeners = &api.membership.listeners;
    let transport = api.membership.transport.figures();
    let is_open_to_all = listeners.is_exposed() && !api.catalog.access().guarded;
    let help = "1 if other machines can use the API without credentials";
    scrape.add(&[], &[("sojourn_open_to_all", help, is_open_to_all.into())]);
    let peer = transport.tls.is_some().then_some(("peer", transport.plain_connections));
    for (port, count) in listeners.plain_connections().into_iter().chain(peer) {
        let help = "Unencrypted connections to a port that serves TLS";
        scrape.add(&[("port", port)], &[("sojourn_plain_connections_total", help, count)]);
    }
    if let Some(tls) = listeners.tls_stats(transport.tls) {
        scrape.add(&[], &[
            ("sojourn_tls_reloads_total", "Times that changed certificates were reloaded", tls.reloads),
            ("sojourn_tls_failing", "1 if a changed certificate could not be read", tls.refused.is_some().into()),
        ]);
    }
}
