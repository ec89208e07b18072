//! Keeps a row of an old file from bringing back a person who was erased on request. Customer
//! imports, enrolments and signal imports all ask here.

use super::{RecordId, hashed_address};
use crate::catalog::address::Recipients;
use crate::catalog::erasures::Erasures;
use sojourn_journey::customers::contact::{EMAIL_CHANNEL, unconfirmed};
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::data::signal::{Identifier, Signal};
use sojourn_journey::data::value::Value;
use sojourn_proto::stored::Erasure;

/// Why the row of an erased person is rejected.
pub const ERASED_ROW_REASON: &str =
    "this customer was erased; if they have come back, send a signal for them first";

/// Whether a row names an erased person who has not come back. `record` is the customer that the
/// row would reach.
///
/// The person has come back if the row is dated after the erasure, or if the record names them too.
/// An unconfirmed sign-up does not count, because anyone can type an address into a form.
pub fn restores_erased_person(
    erasures: &Erasures,
    workspace: &str,
    row: &Signal,
    record: Option<&Customer>,
) -> bool {
    if erasures.count() == 0 {
        return false;
    }

    let email = row.attributes.get(EMAIL_CHANNEL);
    let mut of_row = requested_erasures(erasures, workspace, row.identifiers.iter(), email);
    of_row.retain(|erasure| row.time.is_none_or(|time| time.0 <= erasure.at));
    if of_row.is_empty() {
        return false;
    }

    let Some(record) = record.filter(|record| !unconfirmed::is_unconfirmed(record)) else {
        return true;
    };
    let email = record.attributes.get(EMAIL_CHANNEL).map(|attribute| &attribute.value);
    let of_record = requested_erasures(erasures, workspace, record.identifiers.iter(), email);
    !of_row.iter().all(|erasure| of_record.contains(erasure))
}

/// The erasures that were requested for someone with one of these identifiers or this `email`
/// attribute. Erasures for inactivity and of whole workspaces are left out.
fn requested_erasures<'a>(
    erasures: &Erasures,
    workspace: &str,
    identifiers: impl Iterator<Item = &'a Identifier>,
    email: Option<&Value>,
) -> Vec<Erasure> {
    let mut found = Vec::new();
    let mut emails = Vec::from_iter(email.map(Value::to_text));
    for identifier in identifiers {
        let record = RecordId::from_key(workspace, identifier).to_string();
        found.extend(erasures.of_record(&record));
        if identifier.name == EMAIL_CHANNEL {
            emails.push(identifier.value.clone());
        }
    }
    for address in emails.iter().flat_map(|text| Recipients::read(text).addresses) {
        found.extend(erasures.of_address(&hashed_address(workspace, &address)));
    }

    found.retain(|erasure| erasure.inactive_before.is_none() && !erasure.pseudonym.is_empty());
    found
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::convert::signal::signal_from_stored;
    use crate::convert::value::identifier_to_proto;
    use sojourn_proto::v1;

    const ERASED_AT: i64 = 100;

    fn user(id: &str) -> Identifier {
        Identifier::new("user", id).unwrap()
    }

    fn erasure_of_ann(inactive_before: Option<i64>) -> Erasures {
        let mut erasures = Erasures::default();
        erasures.put(Erasure {
            id: "1".into(),
            workspace: "shop".into(),
            pseudonym: "p".into(),
            at: ERASED_AT,
            records: vec![RecordId::from_key("shop", &user("ann")).to_string()],
            addresses: vec![hashed_address("shop", "ann@example.org")],
            inactive_before,
            ..Erasure::default()
        });
        erasures
    }

    fn row(id: &str, email: &str, time: Option<i64>) -> Signal {
        let sent = v1::Signal {
            identifiers: vec![identifier_to_proto(&user(id))],
            attributes: serde_json::json!({ "email": email }).to_string().into(),
            time,
            ..v1::Signal::default()
        };
        signal_from_stored(sent).unwrap()
    }

    #[test]
    fn a_row_with_an_erased_key_or_address_is_refused_until_the_person_comes_back() {
        let erasures = erasure_of_ann(None);
        for (id, email, time, has_record, is_refused) in [
            ("ann", "new@example.org", None, false, true),
            ("bo", "Ann <ANN@example.org>", None, false, true),
            ("bo", "ann@example.org", None, true, true),
            ("bo", "ann@example.org", Some(ERASED_AT), false, true),
            ("bo", "bo@example.org", None, false, false),
            ("ann", "ann@example.org", None, true, false),
            ("ann", "ann@example.org", Some(ERASED_AT + 1), false, false),
        ] {
            let record = has_record.then(|| Customer::new(user(id)));
            let row = row(id, email, time);
            let found = restores_erased_person(&erasures, "shop", &row, record.as_ref());
            assert_eq!(found, is_refused, "{id} {email} {time:?} {has_record}");
        }
    }

    #[test]
    fn a_row_of_someone_erased_for_inactivity_is_accepted() {
        let row = row("ann", "ann@example.org", None);
        assert!(!restores_erased_person(&erasure_of_ann(Some(1)), "shop", &row, None));
    }
}
