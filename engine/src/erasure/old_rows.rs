//! Keeps a row of an old file from bringing back a person who was erased on request. Customer
//! imports, enrolments and signal imports all ask here.

use super::fields::{self, AddressHolder, Field};
use crate::catalog::CatalogState;
use crate::record_id::RecordId;
use sojourn_journey::customers::contact::unconfirmed;
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::data::signal::{Identifier, Signal};
use sojourn_proto::stored::Erasure;

/// Why the row of an erased person is rejected.
pub const ERASED_ROW_REASON: &str = "this customer was erased, or shares an address or phone number with someone who was; to add them, send a signal for them first, with this row's key and addresses";
/// Why a signal from before its customer's erasure is refused.
pub const LATE_SIGNAL_REASON: &str =
    "its customer has been erased since it occurred, so do not send it again";

/// Whether a row names an erased person who has not come back. `record` is the customer that the
/// row would reach.
///
/// The person has come back if the row is dated after the erasure, or if the record names them too.
/// An unconfirmed sign-up does not count, because anyone can type an address into a form.
pub fn would_recreate_erased_person(
    catalog: &CatalogState,
    workspace: &str,
    row: &Signal,
    record: Option<&Customer>,
) -> bool {
    if catalog.erasures.count() == 0 {
        return false;
    }

    let identifiers = row.identifiers.iter().map(|one| Field::identifier(&one.name, &one.value));
    let attributes =
        row.attributes.iter().flat_map(|(name, value)| fields::flatten_value(name, value));
    let row_fields = Vec::from_iter(identifiers.chain(attributes));
    let mut of_row = erasures_of_same_person(catalog, workspace, &row_fields);
    of_row.retain(|erasure| row.time.is_none_or(|time| time.0 <= erasure.at));
    if of_row.is_empty() {
        return false;
    }

    let Some(record) = record.filter(|record| !unconfirmed::is_unconfirmed(record)) else {
        return true;
    };

    // Judge the row together with the record, whose email address may show that it is someone else.
    let mut record_fields = Vec::from_iter(fields::from_customer(record));
    let before_row = erasures_of_same_person(catalog, workspace, &record_fields);
    record_fields.extend(row_fields);
    let after_row = erasures_of_same_person(catalog, workspace, &record_fields);
    of_row.iter().any(|erasure| after_row.contains(erasure) && !before_row.contains(erasure))
}

/// The requested erasures of the person whom these fields describe.
///
/// Households and offices share phone numbers. If both people have an email address, they are
/// therefore compared only by those and by their identifiers.
fn erasures_of_same_person(
    catalog: &CatalogState,
    workspace: &str,
    person: &[Field],
) -> Vec<Erasure> {
    let has_email = person.iter().any(holds_customer_email);

    let mut found = Vec::new();
    for field in person {
        let mut erasures = requested_erasures_matching_field(catalog, workspace, field);
        if has_email && !field.is_identifier && !holds_customer_email(field) {
            erasures.retain(|erasure| !erased_person_had_email(erasure));
        }
        found.extend(erasures);
    }
    found
}

fn holds_customer_email(field: &Field) -> bool {
    customer_addresses_in(field).iter().any(|address| address.contains('@'))
}

/// The email addresses and phone numbers in a field, if its name says that they are the customer's.
fn customer_addresses_in(field: &Field) -> Vec<String> {
    if fields::address_holder_of(&field.name) == AddressHolder::Customer {
        field.addresses()
    } else {
        Vec::new()
    }
}

/// False for an erasure from before feature level 10, which does not say.
fn erased_person_had_email(erasure: &Erasure) -> bool {
    erasure.emails.iter().any(|emails| !emails.hashes.is_empty())
}

/// The erasures that were requested for someone with this identifier, email address or phone
/// number. Erasures for inactivity and of whole workspaces are left out.
fn requested_erasures_matching_field(
    catalog: &CatalogState,
    workspace: &str,
    field: &Field,
) -> Vec<Erasure> {
    let mut found = Vec::new();
    for address in customer_addresses_in(field) {
        let listed = catalog.normalize_for_suppression(workspace, &address).unwrap_or(address);
        found.extend(catalog.erasures_of_address(workspace, &listed));
    }
    if field.is_identifier {
        let identifier = Identifier { name: field.name.clone(), value: field.text.clone() };
        let record = RecordId::from_key(workspace, &identifier).to_string();
        found.extend(catalog.erasures.find_by_record(&record));
    }

    found.retain(|erasure| erasure.inactive_before.is_none() && !erasure.pseudonym.is_empty());
    found
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::catalog::address::hashed_address;
    use crate::convert::signal::signal_from_stored;
    use crate::convert::value::identifier_to_proto;
    use sojourn_journey::customers::customer::Attribute;
    use sojourn_journey::data::time::Time;
    use sojourn_journey::data::value::Value;
    use sojourn_proto::stored::RecordEmails;
    use sojourn_proto::v1;

    const ERASED_AT: i64 = 100;

    fn user(id: &str) -> Identifier {
        Identifier::new("user", id).unwrap()
    }

    fn erasure_of_ann(inactive_before: Option<i64>) -> CatalogState {
        let mut catalog = CatalogState::default();
        catalog.erasures.put(Erasure {
            id: "1".into(),
            workspace: "shop".into(),
            pseudonym: "p".into(),
            at: ERASED_AT,
            records: vec![RecordId::from_key("shop", &user("ann")).to_string()],
            addresses: vec![
                hashed_address("shop", "ann@example.org"),
                hashed_address("shop", "+447700900123"),
            ],
            inactive_before,
            ..Erasure::default()
        });
        catalog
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
    fn an_imported_row_with_an_erased_key_or_address_is_refused_until_the_person_returns() {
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
            let found = would_recreate_erased_person(&erasures, "shop", &row, record.as_ref());
            assert_eq!(found, is_refused, "{id} {email} {time:?} {has_record}");
        }
    }

    #[test]
    fn an_imported_row_with_an_erased_address_is_refused_unless_its_customer_already_has_it() {
        let catalog = erasure_of_ann(None);
        for (name, text, is_refused) in [
            ("phone", "+44 7700 900123", true),
            ("mobile", "447700900123", true),
            ("work_email", "ann@example.org", true),
            ("phone", "+44 7700 900124", false),
            ("emergency_phone", "+447700900123", false),
            ("order", "447700900123", false),
        ] {
            let value = Value::String(text.to_owned());
            let mut row = row("new", "new@example.org", None);
            row.attributes.insert(name.to_owned(), value.clone());
            assert_eq!(
                would_recreate_erased_person(&catalog, "shop", &row, None),
                is_refused,
                "{name}"
            );

            let mut returned = Customer::new(user("new"));
            let attribute = Attribute { value, occurred: Time(ERASED_AT + 1) };
            returned.attributes.insert(name.to_owned(), attribute);
            assert!(
                !would_recreate_erased_person(&catalog, "shop", &row, Some(&returned)),
                "{name}"
            );
        }
    }

    #[test]
    fn a_shared_phone_number_is_accepted_only_if_both_people_have_different_emails() {
        for (id, email, erased_email, is_refused) in [
            ("bo", "bo@example.org", Some("ann@example.org"), false),
            ("bo", "bo@example.org", None, true),
            ("bo", "", Some("ann@example.org"), true),
            ("bo", "ann@example.org", Some("ann@example.org"), true),
            ("ann", "bo@example.org", Some("ann@example.org"), true),
        ] {
            let mut catalog = erasure_of_ann(None);
            let mut erasure = catalog.erasures_of_address("shop", "ann@example.org").remove(0);
            let hashes = Vec::from_iter(erased_email.map(|email| hashed_address("shop", email)));
            erasure.emails = vec![RecordEmails { record: erasure.records[0].clone(), hashes }];
            catalog.erasures.put(erasure);

            let mut row = row(id, email, None);
            row.attributes.insert("phone".to_owned(), Value::String("+447700900123".to_owned()));
            let found = would_recreate_erased_person(&catalog, "shop", &row, None);
            assert_eq!(found, is_refused, "{id} {email} {erased_email:?}");

            row.identifiers.push(Identifier::new("phone", "+447700900123").unwrap());
            assert!(would_recreate_erased_person(&catalog, "shop", &row, None), "{id} {email}");
        }
    }

    #[test]
    fn an_imported_row_for_a_customer_erased_for_inactivity_is_accepted() {
        let row = row("ann", "ann@example.org", None);
        assert!(!would_recreate_erased_person(&erasure_of_ann(Some(1)), "shop", &row, None));
    }
}
