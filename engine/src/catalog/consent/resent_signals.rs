//! The original times of consent signals, which the catalog keeps after a restore in case they
//! are sent again.

use sha2::{Digest, Sha256};
use sojourn_journey::data::time::{Span, Time};
use sojourn_proto::stored::RestoredConsent;
use sojourn_proto::v1;
use std::sync::Arc;

/// How long after a restore the catalog keeps the times of consent signals.
const SIGNAL_TIME_RETENTION: Span = Span::from_seconds(35 * 24 * 3_600);

/// The hash that identifies a resent signal. It includes the customer, because signal IDs are
/// unique only per customer.
pub(crate) fn signal_hash(workspace: &str, signal: &v1::Signal) -> u64 {
    let customer = signal
        .identifiers
        .iter()
        .take(1)
        .flat_map(|first| [first.name.as_str(), first.value.as_str()]);
    let mut hasher = Sha256::new();
    for part in customer.chain([workspace, signal.source.as_str(), signal.id.as_str()]) {
        hasher.update((part.len() as u64).to_le_bytes());
        hasher.update(part.as_bytes());
    }
    let digest = hasher.finalize();
    digest[..8].iter().fold(0, |n, b| n << 8 | u64::from(*b))
}

/// For a consent signal that is resent after a restore, the time at which it occurred according to
/// the original cluster.
pub(crate) fn original_signal_time(
    restored: &RestoredConsent,
    workspace: &str,
    signal: &v1::Signal,
) -> Option<Time> {
    let found = restored.signals.get(&signal_hash(workspace, signal));
    found.copied().map(Time)
}

/// Drops the original times of consent signals [`SIGNAL_TIME_RETENTION`] after the restore, when no
/// more resends are expected.
pub(crate) fn expire_original_signal_times(restored: &mut Arc<RestoredConsent>, now: Time) {
    if !restored.signals.is_empty() && now.since(Time(restored.at)) > SIGNAL_TIME_RETENTION {
        Arc::make_mut(restored).signals.clear();
    }
}
