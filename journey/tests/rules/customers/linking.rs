//! Identity settings, conflicts, and what merging and unlinking do to a customer record.

use sojourn_journey::customers::contact::consent::unsubscribed_at;
use sojourn_journey::customers::customer::{Attribute, Customer, CustomerChange};
use sojourn_journey::data::signal::{Identifier, Signal};
use sojourn_journey::data::time::Time;
use sojourn_journey::data::value::Value;
use sojourn_journey::linking::{Link, LinkCause, Settings};

fn id(text: &str) -> Identifier {
    let (name, value) = text.split_once('=').expect("NAME=VALUE");
    Identifier::new(name, value).expect("an identifier")
}

fn ids(text: &str) -> Vec<Identifier> {
    text.split_whitespace().map(id).collect()
}

fn words(text: &str) -> Vec<String> {
    text.split_whitespace().map(str::to_owned).collect()
}

fn settings() -> Settings {
    let ignored = ids("email=None@example.com");
    Settings::new(words("crm_id email phone visitor"), words("visitor"), ignored).expect("settings")
}

fn merge(into: &mut Customer, from: &Customer) -> Vec<String> {
    let link = Link {
        identifier: from.key.clone(),
        into: into.key.clone(),
        revision: 0,
        at: Time(0),
        cause: LinkCause::Backfill,
        inherits_forgotten_runs: true,
    };
    into.absorb(from, link)
}

/// A customer whose key is the first identifier, with the others linked to it.
fn customer(text: &str) -> Customer {
    let mut all = ids(text).into_iter().map(Customer::new);
    let mut customer = all.next().expect("a key");
    all.for_each(|other| drop(merge(&mut customer, &other)));
    customer
}

fn set_attribute(customer: &mut Customer, name: &str, value: Value, time: i64) {
    let occurred = Time(time);
    let attribute = Attribute { value, occurred };
    customer.attributes.insert(name.to_owned(), attribute);
}

fn settings_with_accounts() -> Settings {
    let names = words("user email visitor crm billing");
    Settings::new(names, words("visitor"), vec![]).expect("settings")
}

#[test]
fn customers_are_separate_accounts_only_if_a_stronger_personal_identifier_differs() {
    let settings = settings_with_accounts();
    for (ours, theirs, id_name, are_different) in [
        ("user=1 crm=1", "user=2 crm=2", "crm", true),
        ("user=1 crm=1", "crm=2", "crm", false),
        ("email=a@x visitor=1 crm=1", "email=b@x visitor=2 crm=2", "crm", false),
        ("crm=1 billing=1", "crm=2 billing=2", "crm", false),
        ("crm=1 billing=1", "crm=2 billing=2", "billing", true),
        ("user=1", "user=2", "unlisted", false),
    ] {
        let [left, right] = [ours, theirs].map(customer);
        let found = settings.find_different_accounts(&left, &right, id_name);
        assert_eq!(found.is_some(), are_different, "{ours} and {theirs} for {id_name}");
    }
}

#[test]
fn an_accounts_address_is_protected_unless_the_application_supplied_it() {
    let settings = settings_with_accounts();
    let is_protected =
        |who: &Customer| settings.protects_address_from_source(who, "email", "crm", "hook-crm");
    assert!(!is_protected(&customer("email=a@x crm=1")));
    assert!(!is_protected(&customer("user=1 crm=1")));

    let mut user = customer("user=1 email=a@x crm=1");
    assert!(is_protected(&user));

    user.links.linked[0].cause =
        LinkCause::Signal { source: "hook-crm".into(), id: "1".into(), kind: "crm.edit".into() };
    assert!(!is_protected(&user));

    set_attribute(&mut user, "email", Value::String("a@x".into()), 5);
    assert!(is_protected(&user));
}

#[test]
fn a_link_between_two_accounts_is_reported_until_it_is_removed() {
    let settings = settings_with_accounts();
    let find_all = |who: &Customer, id_name: Option<&str>| {
        let links = who.links.linked.iter();
        Vec::from_iter(links.filter_map(|link| settings.find_joined_accounts(who, link, id_name)))
    };
    let mut joined = customer("user=1 email=a@x crm=1");
    merge(&mut joined, &customer("user=2 email=b@x crm=2"));
    merge(&mut joined, &customer("email=lead@x crm=3"));

    for id_name in [Some("crm"), None] {
        assert_eq!(find_all(&joined, id_name), [[id("user=1"), id("user=2")]]);
    }
    assert!(find_all(&joined, Some("user")).is_empty());

    joined.unlink(&id("user=2")).expect("linked");
    assert!(find_all(&joined, Some("crm")).is_empty());
}

#[test]
fn identity_settings_are_validated_and_can_only_be_extended() {
    for (names, shared, ignored, error) in [
        ("", "", "", "expected 1 to 16"),
        ("email email", "", "", "listed twice"),
        ("Email", "", "", "Email"),
        ("email", "visitor", "", "not one of the listed"),
        ("email", "", "phone=1", "not one of the listed"),
    ] {
        let found = Settings::new(words(names), words(shared), ids(ignored)).expect_err(names);
        assert!(found.contains(error), "{found}");
    }
    let of = |names| Settings::new(words(names), vec![], vec![]).expect("settings");
    assert!(of("a b c").may_replace(&of("a b")).is_ok());
    assert!(of("b a").may_replace(&of("a b")).is_err());
    assert!(of("a").may_replace(&of("a b")).is_err());
}

#[test]
fn junk_identifiers_are_dropped_and_the_strongest_comes_first() {
    let settings = settings();
    for junk in ["NULL", "\"undefined\"", "'NaN'", "[object Object]", "-1", "0", "0000-00", "\"\""]
    {
        assert!(settings.is_junk(&id(&format!("crm_id={junk}"))), "{junk}");
    }
    for usable in ["crm_id=10", "crm_id=nullable", "crm_id=-12", "loan=null"] {
        assert!(!settings.is_junk(&id(usable)), "{usable}");
    }
    let sent = ids("crm_id=null visitor=v loan=1 email=none@example.com email=a@x email=b@x");
    let route = settings.route(&sent).expect("usable").expect("listed");
    assert_eq!(route.identifiers, ids("email=a@x visitor=v"));
    assert_eq!((route.first, route.notes.len()), (id("visitor=v"), 3));
    assert_eq!(settings.route(&ids("loan=1 email=a@x")), Ok(None));
    assert!(settings.route(&ids("crm_id=guest loan=1")).is_err());
}

#[test]
fn stronger_identifiers_that_differ_are_a_conflict() {
    // (our identifiers, their identifiers, the signal's identifiers, whether they conflict). The
    // signal's last identifier connects the two customers.
    for (ours, theirs, signal, conflicts) in [
        ("crm_id=1", "email=a@x", "crm_id=1 email=a@x", false),
        ("crm_id=1", "crm_id=2 email=a@x", "crm_id=1 email=a@x", true),
        ("crm_id=1 email=b@x", "email=a@x", "crm_id=1 email=a@x", false),
        ("email=b@x", "email=a@x phone=1", "email=b@x phone=1", true),
        ("crm_id=1", "email=a@x phone=1", "crm_id=1 phone=1", false),
        ("crm_id=1", "email=a@x phone=1", "crm_id=1 email=b@x phone=1", true),
        ("crm_id=1", "visitor=v", "crm_id=1 visitor=v", false),
        ("crm_id=1", "email=a@x visitor=v", "crm_id=1 visitor=v", true),
    ] {
        let signal = ids(signal);
        let connecting = signal.last().expect("an identifier");
        let found = settings().conflict(&customer(ours), &customer(theirs), &signal, connecting);
        assert_eq!(found.is_some(), conflicts, "{ours} and {theirs}: {found:?}");
    }
}

#[test]
fn identifiers_seen_before_linking_can_block_a_merge_but_never_cause_one() {
    let mut family = customer("email=a");
    family.identifiers.extend(ids("crm_id=1 crm_id=2"));
    let conflicts = |key: &str, theirs: &Customer| {
        let signal = [id(key), id("email=a")];
        let found = settings().conflict(&customer(key), theirs, &signal, &signal[1]);
        found.is_some()
    };
    assert!(conflicts("crm_id=3", &family));
    assert!(!conflicts("crm_id=1", &family));
    let mut first = customer("crm_id=1");
    merge(&mut first, &family);
    assert!(conflicts("crm_id=2", &first));
}

#[test]
fn a_merge_keeps_the_newest_attributes_and_any_opt_out() {
    let mut ours = customer("crm_id=1");
    let mut theirs = customer("email=a");
    for n in 0..64 {
        set_attribute(&mut ours, &format!("a{n}"), Value::Int(0), 5);
    }
    set_attribute(&mut ours, "unsubscribed", Value::Bool(false), 9);
    set_attribute(&mut theirs, "a0", Value::Int(1), 6);
    set_attribute(&mut theirs, "a1", Value::Int(1), 4);
    set_attribute(&mut theirs, "extra", Value::Int(1), 6);
    set_attribute(&mut theirs, "unsubscribed", Value::Bool(true), 2);
    assert_eq!(merge(&mut ours, &theirs), ["extra"]);
    let value = |name: &str| ours.attributes[name].value.clone();
    assert_eq!((value("a0"), value("a1")), (Value::Int(1), Value::Int(0)));
    assert_eq!(unsubscribed_at(&ours), Some(Time(9)));
}

#[test]
fn a_customers_current_address_is_the_newest_by_event_time() {
    let mut ada = customer("crm_id=1 email=a@x email=b@x email=c@x");
    let signal = |identifiers: &str| Signal {
        identifiers: ids(identifiers),
        ..crate::helper::signal("web.seen", "1", Time(0))
    };
    for (email, time, expected) in [("a", 1, "a"), ("b", 5, "b"), ("b", 9, "b"), ("c", 7, "b")] {
        let sent = signal(&format!("crm_id=1 email={email}@x"));
        let latest = ada.newest_identifiers(Some(&settings()), &sent, Time(time));
        ada.apply(&CustomerChange { latest, ..CustomerChange::default() });
        assert_eq!(ada.address("email"), Some(format!("{expected}@x")));
    }
    let alone = ada.newest_identifiers(Some(&settings()), &signal("email=a@x visitor=v"), Time(20));
    assert!(!alone.contains_key("email"));
}

#[test]
fn an_unlinked_customer_keeps_dependent_identifiers_and_the_opt_out() {
    let mut ada = customer("crm_id=1 phone=1");
    merge(&mut ada, &customer("email=a visitor=v"));
    set_attribute(&mut ada, "unsubscribed", Value::Bool(true), 3);
    set_attribute(&mut ada, "plan", Value::Int(1), 3);
    assert!(ada.unlink(&id("crm_id=1")).is_err());
    let links = ada.unlink(&id("email=a")).expect("it is linked");
    let alone = Customer::from_unlinked(id("email=a"), links, ada.consent_attributes());
    assert_eq!(ada.identifiers, ids("crm_id=1 phone=1"));
    assert_eq!(alone.identifiers, ids("email=a visitor=v"));
    assert_eq!(alone.attributes.keys().collect::<Vec<_>>(), ["unsubscribed"]);
    let signal = ids("crm_id=1 email=a");
    let conflict = settings().conflict(&ada, &alone, &signal, &signal[1]);
    assert!(conflict.is_some_and(|why| why.contains("was unlinked")));
    merge(&mut ada, &alone);
    assert!(ada.links.separated.is_empty() && ada.owns(&id("visitor=v")));
}
