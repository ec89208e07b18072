//! Receipts are accurate: each names its signal's decision and log position, and the effect on each
//! execution.

use super::timeline;
use anyhow::{Context, Result, ensure};
use sojourn_client::wire::timeline_entry::cause::Cause;
use sojourn_client::wire::{TimelineEntry, fate};
use sojourn_client::{Client, Fate, Identifier, Receipt};
use std::collections::BTreeMap;

/// Compares receipts with their customers' timelines, and fails at the first difference.
pub async fn receipts_tell_the_truth(client: &Client, receipts: &[Receipt]) -> Result<()> {
    let mut of: BTreeMap<Identifier, Vec<&Receipt>> = BTreeMap::new();
    for receipt in receipts.iter().filter(|r| !r.no_match) {
        let customer = receipt.customer.clone().context("a receipt names a customer")?;
        of.entry(customer).or_default().push(receipt);
    }
    for (customer, receipts) in of {
        let entries = timeline(client, &customer, "").await?;
        for receipt in receipts {
            check_receipt(&customer, receipt, &entries)?;
        }
    }
    Ok(())
}

/// Compares one receipt with a timeline that has already been read.
pub fn check_receipt(
    customer: &Identifier,
    receipt: &Receipt,
    entries: &[TimelineEntry],
) -> Result<()> {
    let name = format!("{customer}: the receipt of signal {}", receipt.signal_id);
    let entry = entries.iter().find(|e| e.decision == receipt.decision).with_context(|| {
        format!("{name} names decision {:?}, which is not there", receipt.decision)
    })?;
    let id = match entry.cause.as_ref().and_then(|c| c.cause.as_ref()) {
        Some(Cause::Signal(s)) => s.id.as_str(),
        _ => "",
    };
    ensure!(id == receipt.signal_id, "{name}: its decision is that of {id:?}");

    let position = entry.position.map(|p| (p.shard, p.index));
    let says = receipt.position.map(|p| (p.shard, p.index));
    ensure!(position == says, "{name} says {says:?}, it is at {position:?}");

    ensure!(
        receipt.parts.len() == entry.parts.len(),
        "{name} has {} parts, its decision {}",
        receipt.parts.len(),
        entry.parts.len()
    );
    for (part, recorded) in receipt.parts.iter().zip(&entry.parts) {
        let recorded_as = recorded.fate.as_ref().and_then(|f| f.fate.as_ref()).map(fate_name);
        let says = part.fate.as_ref().map(Fate::word);
        ensure!(
            says == recorded_as && part.execution == recorded.execution,
            "{name} says {says:?} of {:?}, the record {recorded_as:?} of {:?}",
            part.execution,
            recorded.execution
        );
    }
    Ok(())
}

fn fate_name(fate: &fate::Fate) -> &'static str {
    match fate {
        fate::Fate::Moved(_) => "moved",
        fate::Fate::Recorded(_) => "recorded",
        fate::Fate::Started(_) => "started",
        fate::Fate::Exited(_) => "exited",
        fate::Fate::Unmatched(_) => "unmatched",
        fate::Fate::Ended(_) => "ended",
        fate::Fate::Refused(_) => "refused",
        fate::Fate::Held(_) => "held",
    }
}
