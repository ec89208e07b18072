//! The metrics of the consent log.

use super::consent::recorder::Recorder;
use sojourn_node_runtime::metrics::Scrape;

pub(super) fn collect(recorder: &Recorder, scrape: &mut Scrape) {
    let help = "Backup locations that lack an opt-out or suppression which this node has applied";
    scrape.add(&[], &[("sojourn_consent_log_behind", help, recorder.lagging_locations())]);
}
