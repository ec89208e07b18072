//! Turns the consent columns of a row into the opt-outs to record.

use super::extract_email_address;
use crate::consent::{Channel, ConsentFinding, ConsentVerdict, parse_latest_possible_time};
use crate::table::list::Row;
use sojourn_journey::data::phone::Phone;
use sojourn_proto::v1::{ImportedOptOut, SuppressionReason};

/// `addresses` are the columns with the person's own addresses, and `has_key` is whether the row
/// identifies a customer.
pub(super) fn from_row(
    row: &Row,
    verdict: &ConsentVerdict,
    addresses: &[(usize, Channel)],
    has_key: bool,
    is_rejected: bool,
) -> Vec<ImportedOptOut> {
    let cells = |channel| {
        addresses.iter().filter(move |(_, of)| *of == channel).map(|(column, _)| row.cell(*column))
    };

    let mut all = Vec::new();
    let mut add = |address: String, refusal: &ConsentFinding, channel| {
        // One column often has the status, and another its date.
        let dates = verdict
            .refusals(channel)
            .filter(|other| other.reason() == refusal.reason())
            .map(|other| row.cell(other.column))
            .filter(|cell| cell.contains(|c: char| c.is_ascii_digit()))
            .filter_map(parse_latest_possible_time);
        let opt_out = ImportedOptOut {
            address,
            reason: refusal.reason().into(),
            at: dates.max().map_or(0, |time| time.as_microsecond()),
            only_if_new: !refusal.is_explicit(),
            pending: refusal.is_pending(),
            withdrawn: refusal.is_explicit(),
            unclear: refusal.is_unclear(),
        };
        if !all.contains(&opt_out) {
            all.push(opt_out);
        }
    };

    for refusal in verdict.refusals(Channel::Email) {
        let blocks_only_address =
            refusal.is_email_bounce() || refusal.reason() == SuppressionReason::Manual;
        if has_key && !blocks_only_address {
            add(String::new(), refusal, Channel::Email);
        }
        // Suppressing the address also protects a person who is known under another key. For
        // accepted rows, only explicit opt-outs are suppressed: most of a shop's customers simply
        // never subscribed, and would swamp the list.
        if refusal.is_explicit() || is_rejected {
            for address in cells(Channel::Email).filter_map(extract_email_address) {
                add(address.to_owned(), refusal, Channel::Email);
            }
        }
    }

    for refusal in
        verdict.refusals(Channel::Phone).filter(|refusal| refusal.channel == Channel::Phone)
    {
        for number in cells(Channel::Phone).flat_map(Phone::find_all) {
            add(number.to_string(), refusal, Channel::Phone);
        }
    }

    all
}
