use super::{TRACKING_AGREED_SIGNAL, TRACKING_ATTRIBUTE, TRACKING_DECLINED_SIGNAL, record_choice};
use crate::customers::contact::statement::{ConsentStatement, Submission};
use crate::customers::customer::{Attribute, Customer, CustomerChange};
use crate::data::signal::{Identifier, Signal};
use crate::data::time::Time;
use crate::data::value::Value;
use crate::feature::NEWEST_LEVEL;

fn ann() -> Customer {
    Customer::new(Identifier::new("email", "ann@example.org").expect("an identifier"))
}

/// A customer whose attribute was set to false below feature level 12.
fn refuser_without_record() -> Customer {
    let mut customer = ann();
    let refusal = Attribute { value: Value::Bool(false), occurred: Time(10) };
    customer.attributes.insert(TRACKING_ATTRIBUTE.to_owned(), refusal);
    customer
}

fn copy_of_yes() -> Signal {
    let mut signal = Signal::new("", "", "crm.synced");
    signal.attributes.insert(TRACKING_ATTRIBUTE.to_owned(), Value::Bool(true));
    signal
}

fn receive(
    customer: &mut Customer,
    signal: &Signal,
    statement: Option<&ConsentStatement>,
    occurred: Time,
) {
    let mut change = CustomerChange::default();
    record_choice(customer, (signal, statement), (occurred, NEWEST_LEVEL), &mut change);
    customer.apply(&change);
}

#[test]
fn a_refusal_that_arrives_late_overrides_a_copy_but_not_a_later_agreement() {
    let refusal = Signal::new("", "", TRACKING_DECLINED_SIGNAL);
    let agreement = Signal::new("", "", TRACKING_AGREED_SIGNAL);
    for (later, expected) in [(copy_of_yes(), false), (agreement, true)] {
        let mut customer = ann();
        receive(&mut customer, &later, None, Time(20));
        let mut restored = customer.clone();
        receive(&mut customer, &refusal, None, Time(10));
        assert_eq!(customer.tracking_choice(), Some(expected));

        let change = restored.change_to_restore_logged_evidence(customer.consent_record(), false);
        restored.apply(&change);
        assert_eq!(restored.tracking_choice(), Some(expected));
    }
}

#[test]
fn a_refusal_without_a_record_outlasts_an_older_copy_and_an_unconfirmed_submission() {
    let mut customer = refuser_without_record();
    receive(&mut customer, &copy_of_yes(), None, Time(5));
    assert_eq!(customer.tracking_choice(), Some(false));

    let submission = ConsentStatement::Submission(Submission::default());
    receive(&mut customer, &copy_of_yes(), Some(&submission), Time(20));
    assert_eq!(customer.tracking_choice(), Some(false));

    receive(&mut customer, &copy_of_yes(), None, Time(30));
    assert_eq!(customer.tracking_choice(), Some(true));
}

#[test]
fn a_merge_keeps_a_refusal_without_a_record() {
    let mut agreed = ann();
    receive(&mut agreed, &Signal::new("", "", TRACKING_AGREED_SIGNAL), None, Time(20));

    let mut merged = agreed.clone();
    merged.merge_consent([&agreed, &refuser_without_record()]);
    assert_eq!(merged.tracking_choice(), Some(false));
}
