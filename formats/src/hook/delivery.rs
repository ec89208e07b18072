//! A hook document's `delivery` and `suppress_after`, which say why a message did not arrive and
//! which message a provider means.

use super::definition::{Definition, DocumentValue, FallbackExpressions, ITEM_VARIABLE};
use super::opt_out::{OptOut, Reason};
use super::reader::Evaluator;
use sojourn_journey::customers::address::ADDRESS_NAMES;

/// The highest value of `suppress_after`.
const MAX_SUPPRESS_AFTER_BOUNCES: usize = 100;

#[derive(Debug)]
pub(super) struct DeliveryReportRule {
    failure: FallbackExpressions,
    note: FallbackExpressions,
    provider_id: FallbackExpressions,
    sent_at: FallbackExpressions,
    subject: FallbackExpressions,
}

impl DeliveryReportRule {
    pub fn parse(entry: &DocumentValue<'_>) -> Result<DeliveryReportRule, String> {
        entry.check_keys(&["failure", "note", "provider_id", "sent_at", "subject"])?;
        let item = Some(ITEM_VARIABLE);
        Ok(DeliveryReportRule {
            failure: entry.parse_alternatives("failure", item)?,
            note: entry.parse_alternatives("note", item)?,
            provider_id: entry.parse_alternatives("provider_id", item)?,
            sent_at: entry.parse_alternatives("sent_at", item)?,
            subject: entry.parse_alternatives("subject", item)?,
        })
    }
}

pub(super) fn parse_suppress_after(
    entry: &DocumentValue<'_>,
    delivery: Option<&DeliveryReportRule>,
) -> Result<usize, String> {
    if delivery.is_none_or(|rule| rule.failure.is_empty()) {
        return Err(entry.error("it needs `delivery.failure`"));
    }
    match entry.text()?.parse::<usize>() {
        Ok(count @ 1..=MAX_SUPPRESS_AFTER_BOUNCES) => Ok(count),
        _ => Err(entry.error(&format!("expected a number from 1 to {MAX_SUPPRESS_AFTER_BOUNCES}"))),
    }
}

impl Definition {
    /// Adds an event's delivery failure to its `reports`, unless they have a hard bounce, and tells
    /// all of them which message they are about. An error leaves the reports usable.
    pub(super) fn apply_delivery_report_rule(
        &self,
        reader: &Evaluator<'_>,
        reports: &mut Vec<OptOut>,
    ) -> Result<(), String> {
        let Some(rule) = &self.delivery else {
            return Ok(());
        };
        if reports.iter().all(|report| report.reason != Reason::HardBounce) {
            reports.extend(self.evaluate_delivery_failure(rule, reader)?);
        }

        for report in reports {
            report.provider_id =
                reader.text("delivery.provider_id", &rule.provider_id)?.filter(|id| !id.is_empty());
            report.subject = reader.text("delivery.subject", &rule.subject)?;
            report.sent_at = self
                .evaluate_time(reader, &rule.sent_at)
                .map_err(|why| format!("delivery.sent_at: {why}"))?
                .filter(|time| *time > 0);
        }
        Ok(())
    }

    fn evaluate_delivery_failure(
        &self,
        rule: &DeliveryReportRule,
        reader: &Evaluator<'_>,
    ) -> Result<Option<OptOut>, String> {
        let Some(word) = reader.text("delivery.failure", &rule.failure)? else {
            return Ok(None);
        };
        let Some(reason) = Reason::FAILURE_REASONS.into_iter().find(|known| known.name() == word)
        else {
            let known = Reason::FAILURE_REASONS.map(Reason::name).join(", ");
            return Err(format!("delivery.failure: expected {known} or null"));
        };

        let identifiers = self.readable_identifiers(reader);
        let address = identifiers
            .iter()
            .find(|one| ADDRESS_NAMES.contains(&one.name.as_str()))
            .map(|one| one.value.clone())
            .ok_or("the failure was not recorded, because `customer` has no `email` or `phone`")?;

        Ok(Some(OptOut {
            reason,
            address: Some(address),
            identifiers,
            time: self.event_time_if_valid(reader),
            note: reader.text("delivery.note", &rule.note).ok().flatten().unwrap_or_default(),
            suppress_after: self.suppress_after.filter(|_| reason == Reason::SoftBounce),
            ..OptOut::default()
        }))
    }
}
