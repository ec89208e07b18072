//! Acknowledged signals are never lost: the server still has every receipt that it issued,
//! unchanged.

use anyhow::{Context, Result, bail, ensure};
use sojourn_client::{Client, Receipt};

/// Fetches each receipt again, and fails at the first that is missing or different.
pub async fn acknowledged_is_never_lost(client: &Client, receipts: &[Receipt]) -> Result<()> {
    for given in receipts {
        let Some(customer) = &given.customer else {
            bail!("the receipt of signal {} names no customer", given.signal_id);
        };
        if given.no_match {
            // A signal that matches no customer is not stored, so its receipt cannot be fetched.
            continue;
        }

        let kept =
            client.receipt(customer, &given.source, &given.signal_id).await.with_context(|| {
                format!("signal {} of {customer} was acknowledged", given.signal_id)
            })?;
        let bare = |receipt: &Receipt| Receipt {
            duplicate: false,
            content_differs: false,
            notes: (receipt.notes.iter())
                .filter(|note| *note != sojourn_engine::shard::receipt::REUSED_ID_NOTE)
                .cloned()
                .collect(),
            ..receipt.clone()
        };
        ensure!(
            bare(&kept) == bare(given),
            "signal {} of {customer} was acknowledged as {given:?} and is now {kept:?}",
            given.signal_id
        );
    }
    Ok(())
}
