//! Consent follows the time at which things happened, and only explicit consent lifts an opt-out.

use crate::helper::{at, key, signal};
use sojourn_journey::customers::contact::consent::unsubscribed_at;
use sojourn_journey::customers::customer::{Attribute, Customer};
use sojourn_journey::data::value::Value;

const OPT_OUT: &str = r#"crm.sync attributes={"unsubscribed":"Yes"}"#;
const CRM_SYNC_SIGNAL: &str = r#"crm.sync attributes={"unsubscribed":false}"#;
const CONSENT_SIGNAL: &str = "email.subscribed";

/// Whether a customer is unsubscribed after these signals, which arrive in this order and carry
/// these times.
fn is_unsubscribed_after(mut customer: Customer, signals: &[(&str, &str)]) -> bool {
    for (time, text) in signals {
        let change = customer.compute_change(&signal(text, "id", at(time)), at("9d"));
        customer.apply(&change);
    }
    unsubscribed_at(&customer).is_some()
}

#[test]
fn only_later_explicit_consent_lifts_an_opt_out() {
    let forged = r#"crm.sync attributes={"resubscribed_at":"2030-01-01T00:00:00Z"}"#;
    for (signals, expected) in [
        (&[("1d", CRM_SYNC_SIGNAL)][..], false),
        (&[("1d", OPT_OUT), ("2d", CRM_SYNC_SIGNAL)], true),
        (&[("2d", CRM_SYNC_SIGNAL), ("1d", OPT_OUT)], true),
        (&[("1d", "email.unsubscribed"), ("2d", forged)], true),
        (&[("1d", OPT_OUT), ("2d", CONSENT_SIGNAL)], false),
        (&[("2d", CONSENT_SIGNAL), ("1d", OPT_OUT)], false),
        (&[("2d", OPT_OUT), ("1d", CONSENT_SIGNAL)], true),
        (&[("3d", OPT_OUT), ("1d", OPT_OUT), ("2d", CONSENT_SIGNAL)], true),
        (&[("1d", OPT_OUT), ("2d", CONSENT_SIGNAL), ("3d", OPT_OUT)], true),
    ] {
        assert_eq!(is_unsubscribed_after(Customer::new(key()), signals), expected, "{signals:?}");
    }
}

#[test]
fn an_opt_out_that_an_earlier_release_stored_as_text_counts() {
    for name in ["unsubscribed", "Unsubscribed"] {
        let mut customer = Customer::new(key());
        let stored = Attribute { value: Value::String("TRUE".into()), occurred: at("1d") };
        customer.attributes.insert(name.into(), stored);
        assert!(is_unsubscribed_after(customer.clone(), &[]));
        for value in ["\"no\"", "\"\""] {
            let sync = format!("crm.sync attributes={{\"{name}\":{value}}}");
            assert!(is_unsubscribed_after(customer.clone(), &[("2d", &sync)]), "{sync}");
        }
        assert!(!is_unsubscribed_after(customer, &[("2d", CONSENT_SIGNAL)]));
    }
}

#[test]
fn an_opt_out_value_that_is_neither_true_nor_false_is_refused() {
    for value in ["\"maybe\"", "2", "[true]"] {
        let text = format!("crm.sync attributes={{\"UNSUBSCRIBED\":{value}}}");
        let wrong = signal(&text, "id", at("1d")).check().unwrap_err();
        assert_eq!(wrong[0].0, "attributes", "{value}");
    }
}
