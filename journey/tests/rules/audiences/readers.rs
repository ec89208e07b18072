//! `ignored`, `subscriber` and totals without a period in an audience.

use crate::helper::assert_tests_pass;

const JOURNEY: &str = "
journey: any
entry: [{ on: never.sent }]
stages: [{ stage: done, end: neutral }]
";

/// Checks whether a customer who has been known for a year is a member after these steps.
fn assert_member(condition: &str, steps: &[&str], is_member: bool) {
    let steps =
        String::from_iter(steps.iter().map(|step| format!("      - {{ after: 1d, {step} }}\n")));
    let audiences = if is_member { "[them]" } else { "[]" };
    let tests = format!(
        "
audiences: [{{ audience: them, when: {condition:?} }}]
tests:
  - test: {:?}
    customer: {{ email: ada@example.com }}
    steps:
      - {{ signal: crm.updated, attributes: {{ name: Ada }} }}
      - {{ after: 365d }}
{steps}      - {{ expect: {{ audiences: {audiences} }} }}
",
        format!("{condition} after {steps}")
    );
    assert_tests_pass(JOURNEY, &tests);
}

const SENT: &str = "signal: email.sent, data: { template: may, tracked: true }";
const WITHOUT_LINK: &str = "signal: email.sent, data: { tracked: true, clickable: false }";

#[test]
fn did_not_click_means_readers_who_were_sent_a_tracked_email_with_a_link() {
    for (steps, is_member) in [
        (&[][..], false),
        (&[SENT], true),
        (&[SENT, "signal: email.clicked"], false),
        (&[SENT, "signal: email.opened"], true),
        (&[SENT, "signal: email.tracking.declined"], false),
        (&["signal: email.sent, data: { tracked: false }"], false),
        (&[WITHOUT_LINK], false),
        (&[SENT, "signal: a.b", "signal: a.b", "signal: a.b", "signal: a.b"], false),
    ] {
        assert_member("ignored(email.clicked, 3d)", steps, is_member);
    }
    assert_member("ignored(email.opened)", &[WITHOUT_LINK], true);
}

#[test]
fn a_condition_chooses_the_email_and_the_link() {
    let condition =
        r#"ignored(email.clicked, signal.data.template == "may" && signal.data.url == "/hats")"#;
    let click = |url: &str| format!("signal: email.clicked, data: {{ template: may, url: {url} }}");
    assert_member(condition, &[SENT], true);
    assert_member(condition, &[SENT, &click("/shoes")], true);
    assert_member(condition, &[SENT, &click("/hats")], false);
    assert_member(condition, &[&SENT.replace("may", "june")], false);
    assert_member(condition, &["signal: email.sent, data: { tracked: true }"], false);
}

#[test]
fn a_subscriber_is_a_member_until_they_leave() {
    assert_member("subscriber()", &[], false);
    assert_member("!subscriber()", &[], true);
    assert_member("subscriber()", &["signal: email.subscribed"], true);
    assert_member(
        "subscriber()",
        &["signal: email.subscribed", "signal: email.unsubscribed"],
        false,
    );
}

#[test]
fn a_total_without_a_period_never_expires() {
    let lessons = [
        "signal: app.lesson, data: { minutes: 20 }",
        "signal: app.lesson, data: { minutes: 5 }",
        "signal: a.b, time: -1d",
    ];
    for (condition, is_member) in [
        ("count(app.lesson) == 2", true),
        ("count(app.lesson) == 2 && count(app.lesson, 1h) == 0 && happened(app.lesson)", true),
        ("count(app.lesson, signal.data.minutes > 10) == 1", true),
        ("sum(app.lesson, signal.data.minutes) == 25", true),
        ("sum(app.lesson, signal.data.minutes, signal.data.minutes < 10) > 5", false),
        ("count(app.other) == 0", true),
    ] {
        assert_member(condition, &lessons, is_member);
    }
}
