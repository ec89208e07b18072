//! How audiences read nulls, numeric text, dates and zones.

use crate::helper::{World, at, key};
use sojourn_journey::customers::audience::{Audience, MembershipVerdict};
use std::sync::Arc;

/// The verdict for a new customer with these signals, which must not depend on when the audience is
/// saved.
fn verdict(keys: &str, when: &str, signals: &[String], later: &str) -> &'static str {
    let text = format!("{{ audience: a, {keys} when: \"{when}\" }}");
    let audience = Arc::new(Audience::parse(&text).expect(when));
    let [before, after] = [true, false].map(|is_saved_first| {
        let mut world = World::new(&[]);
        world.simulation.keep_timelines();
        world.simulation.record_all_customers();
        if is_saved_first {
            world.simulation.put_audience(audience.clone()).unwrap();
        }
        for signal in signals {
            world.step("0s", signal);
        }
        if !is_saved_first {
            world.simulation.put_audience(audience.clone()).unwrap();
        }
        world.step(later, "wait");

        let customer = world.simulation.customer(&key()).expect("a record");
        let verdict = audience.verdict(customer, at(later));
        let is_member = customer.audiences.is_member(audience.key(), at(later));
        assert_eq!(is_member, verdict == MembershipVerdict::Member, "{when}");
        verdict
    });

    assert_eq!(before, after, "{when}");
    match before {
        MembershipVerdict::Member => "yes",
        MembershipVerdict::NotMember => "no",
        MembershipVerdict::Unknown(_) => "unknown",
        MembershipVerdict::Error(_) => "error",
    }
}

/// The console generates this condition for its *is in the next* operator.
#[test]
fn a_condition_on_upcoming_days_matches_todays_date_but_not_a_past_time() {
    let pattern = "T - duration('7d') <= now && (T > now || T.getHours() + T.getMinutes() + T.getSeconds() == 0 && T + duration('1d') > now)";
    let when = pattern.replace('T', "timestamp(customer.x)");
    let moment = at("2d").to_string();
    for (value, later, expected) in [
        (&moment[..10], "1d", "yes"),
        (&moment[..10], "2d1m", "yes"),
        (&moment[..10], "3d", "no"),
        (at("2d1m").to_string().as_str(), "2d2m", "no"),
    ] {
        let signals = [format!(r#"crm.set attributes={{"x":"{value}"}}"#)];
        assert_eq!(verdict("", &when, &signals, later), expected, "{value} after {later}");
    }
}

#[test]
fn audience_conditions_coerce_text_and_treat_null_as_missing() {
    for (when, value, expected) in [
        ("has(customer.x)", "null", "no"),
        ("has(customer.x.y)", r#"{"y":null}"#, "no"),
        ("'x' in customer", "null", "no"),
        ("customer.x != 'a'", "null", "unknown"),
        ("customer.x > 1", "null", "unknown"),
        ("customer.x == null", "null", "yes"),
        ("null != customer.x", "null", "no"),
        ("customer.x in ['a', null]", "null", "yes"),
        ("customer.x != 10115", r#""10115""#, "no"),
        ("customer.x != 10115", r#""SW1""#, "yes"),
        ("customer.x in [1, 2]", r#""2.0""#, "yes"),
        ("customer.x == '7'", r#""007""#, "no"),
        ("customer.x + '1' == '11'", r#""1""#, "yes"),
        ("customer.x.a < customer.x.b", r#"{"a":"9","b":"10"}"#, "yes"),
        ("customer.x < 5", r#""""#, "unknown"),
        ("customer.x < 5", r#""1,500""#, "error"),
        ("customer.x != true", r#""TRUE""#, "no"),
        ("customer.x != 0", r#""0,00""#, "error"),
        ("customer.x.a < customer.x.b", r#"{"a":"1,500","b":"200"}"#, "error"),
        ("timestamp(customer.x) > now || customer.x", r#""""#, "unknown"),
        ("!customer.x", r#""false""#, "yes"),
        ("customer.x.contains('vip')", r#"["vip"]"#, "yes"),
        ("timestamp(customer.x) > now", "1700000000000", "no"),
        ("timestamp(customer.x) > now", "20270101", "yes"),
        ("timestamp(customer.x) > now", r#""01.02.2027""#, "yes"),
        ("timestamp(customer.x) > now", r#""01/02/2027""#, "error"),
    ] {
        let signals = [format!(r#"crm.set attributes={{"x":{value}}}"#)];
        assert_eq!(verdict("", when, &signals, "1h"), expected, "{when}: {value}");
    }

    let signals = ["a.b", r#"a.b attributes={"timezone":"UTC"}"#].map(String::from);
    assert_eq!(verdict("", "has(customer.time_zone)", &signals, "1h"), "yes");
}

#[test]
fn the_plus_operator_concatenates_numeric_text_unless_a_number_is_expected() {
    let signals =
        [r#"crm.set attributes={"a":"030","b":"12","c":"03012","d":"5","e":""}"#.to_owned()];
    for when in [
        "$a + $b == '03012'",
        "$a + $b == $c",
        "$a + $b in ['03012']",
        "$a + $b < '1'",
        "$a + $b + '-' == '03012-'",
        "($a + $b).startsWith('0301')",
        "int($a + $b) == 3012",
        "$a + $b == 42",
        "$a + $b in [42]",
        "$a + $b + $d == 47",
        "$a + $b + $e == 42 && $a + $e + $b == 42 && $e + ($a + $b) == 42",
        "$a + $b > $d && $a + $b < $c",
        "1 * ($a + $b) == 42 && -($a + $b) == -42",
        "($d > 1 ? $a + $b : $c) == 42",
    ] {
        let when = when.replace('$', "customer.");
        assert_eq!(verdict("", &when, &signals, "1h"), "yes", "{when}");
    }
}

#[test]
fn a_condition_on_not_receiving_an_email_is_detected_in_every_form() {
    for (when, expected) in [
        ("!SENT", "a"),
        ("SENT == false", "a"),
        ("true != SENT", "a"),
        ("SENT ? false : true", "a"),
        ("!(SENT || OPENED)", "abc"),
        ("SENT && !OPENED", "bc"),
        ("CLICKS == 0", "d"),
        ("CLICKS < 1", "d"),
        ("CLICKS != 1", "d"),
        ("CLICKS == 1 || 0 != CLICKS || true == SENT", ""),
        ("!(CLICKS == 0)", ""),
        ("CLICKS + CLICKS > 0", ""),
        ("!(CLICKS >= 1)", "d"),
        ("SENT == true || CLICKS > 0", ""),
        ("!(!SENT || customer.plan == 'pro')", ""),
    ] {
        let when = when
            .replace("SENT", "happened(email.sent, signal.data.template == 'a')")
            .replace("OPENED", "happened(email.opened, signal.data.template in ['b', 'c'])")
            .replace("CLICKS", "count(email.clicked, 9d, signal.data.template == 'd')");
        let text = format!("{{ audience: a, when: \"{when}\" }}");
        let audience = Audience::parse(&text).expect(&when);
        assert_eq!(audience.when.literals_in_negated_measures().concat(), expected, "{when}");
    }
}

#[test]
fn an_email_condition_excludes_a_customer_only_if_no_alternative_could_match() {
    for (when, expected) in [
        ("!happened(email.opened)", true),
        ("happened(email.opened) == false", true),
        ("count(email.opened, 9d) == 0", true),
        ("has(customer.vip) && !happened(email.opened, 9d)", true),
        ("!(has(customer.vip) || happened(email.opened))", true),
        ("has(customer.vip) || !happened(email.opened)", false),
        ("has(customer.vip) && !happened(email.opened, 1d)", false),
        ("has(customer.vip) && count(email.opened, 9d) < 3", false),
        ("!(count(email.opened, 9d) < 3)", false),
        ("count(email.opened, 9d) == 0.0", true),
        ("count(email.clicked, 9d) != 0.0", false),
        ("happened(email.clicked)", false),
        ("!happened(a.order)", false),
    ] {
        let text = format!("{{ audience: a, when: \"{when}\" }}");
        let audience = Arc::new(Audience::parse(&text).expect(when));
        let mut world = World::new(&[]);
        world.simulation.record_all_customers();
        world.simulation.put_audience(audience.clone()).unwrap();
        world.step("0s", "a.order");
        world.step("0s", "email.opened");

        let customer = world.simulation.customer(&key()).expect("a record");
        let found = audience.rules_out_by_email(customer, at("2d"));
        assert_eq!(found, expected, "{when}");
    }
}

#[test]
fn totals_accept_numeric_text_and_are_unknown_if_an_error_could_change_the_result() {
    const LARGE_ORDER_COUNT: &str = "count(a.order, 9d, signal.data.n > 100)";
    const SUM: &str = "sum(a.order, 9d, signal.data.n)";
    for (total, test, amounts, later, expected) in [
        (LARGE_ORDER_COUNT, "== 2", r#""150.00" 150 "20""#, "1h", "yes"),
        (LARGE_ORDER_COUNT, "== 0", r#"null """#, "1h", "yes"),
        (LARGE_ORDER_COUNT, "== 0", r#""n/a""#, "1h", "unknown"),
        (LARGE_ORDER_COUNT, "== 1", r#""n/a""#, "1h", "unknown"),
        (LARGE_ORDER_COUNT, "!= 1", r#""n/a""#, "1h", "unknown"),
        (LARGE_ORDER_COUNT, ">= 1", r#""n/a""#, "1h", "unknown"),
        (LARGE_ORDER_COUNT, ">= 1", r#""n/a" 150"#, "1h", "yes"),
        (LARGE_ORDER_COUNT, "== 0", r#""n/a" 150"#, "1h", "no"),
        (LARGE_ORDER_COUNT, "== 0", r#""n/a""#, "10d", "yes"),
        (SUM, "== 3.5", r#""1.50" 2 """#, "1h", "yes"),
        (LARGE_ORDER_COUNT, "!= 2", r#""n/a" "n/a""#, "1h", "unknown"),
        (SUM, "!= 1500", r#""1,500""#, "1h", "unknown"),
        (SUM, "< 100", r#""1,500" 2"#, "1h", "unknown"),
        ("sum(a.order, 9d, signal.data.n + signal.data.n)", "== 10", r#""5""#, "1h", "yes"),
    ] {
        let orders = amounts.split(' ').map(|n| format!(r#"a.order {{"n":{n}}}"#));
        let when = format!("{total} {test}");
        let orders = Vec::from_iter(orders);
        let found = verdict("new_customers: include,", &when, &orders, later);
        assert_eq!(found, expected, "{when}: {amounts}");
    }
}

#[test]
fn audience_options_set_the_time_zone_and_the_treatment_of_new_customers() {
    const IN_THE_EVENING: &str = "count(a.signup, 7d, signal.time.getHours() == 17) == 1";
    for (keys, when, expected) in [
        ("", "count(a.order, 7d) < 2", "unknown"),
        ("new_customers: wait,", "!happened(a.order, 7d)", "unknown"),
        ("new_customers: include,", "!happened(a.order, 7d)", "yes"),
        ("new_customers: include,", "count(a.order, 7d) < 2", "yes"),
        ("new_customers: include,", IN_THE_EVENING, "no"),
        ("time_zone: Asia/Tokyo,", IN_THE_EVENING, "yes"),
    ] {
        let found = verdict(keys, when, &["a.signup".to_owned()], "1h");
        assert_eq!(found, expected, "{keys} {when}");
    }
    assert!(Audience::parse("{ audience: a, when: 'true', new_customers: all }").is_err());
}

#[test]
fn the_happened_function_can_filter_signals_by_their_data() {
    let signals = [r#"a.mail {"name":"x, (y)","n":"n/a"}"#, "a.mail"].map(String::from);
    for (when, later, expected) in [
        ("happened(a.mail, signal.data.name == 'x, (y)')", "900d", "yes"),
        ("happened(a.mail) && !happened(a.mail, signal.data.name == 'z')", "1h", "yes"),
        ("happened(a.mail, 2d, has(signal.data.name))", "1d", "yes"),
        ("happened(a.mail, 2d, has(signal.data.name))", "3d", "no"),
        ("!happened(a.mail, signal.data.n > 1)", "1h", "unknown"),
        ("!happened(a.mail, 2d, signal.data.n > 1)", "3d", "yes"),
    ] {
        assert_eq!(verdict("", when, &signals, later), expected, "{when}");
    }
}
