//! Journey tests carry out the signals that set an attribute or unsubscribe the customer.

use crate::helper::compile;
use sojourn_journey::testing::testfile;

const JOURNEY: &str = r#"
journey: survey
entry: [{ on: survey.answered }]
stages:
  - stage: scoring
    enter:
      - signal:
          type: console.attribute.edited
          attributes: { score: "{{ signal.data.score | json }}" }
          await: set_attribute
    transitions: [{ to: deciding, when: action.set_attribute.status == "done" }]
  - stage: deciding
    transitions: [{ to: leaving, when: customer.score < 3 }, { to: waiting, otherwise: true }]
  - stage: leaving
    enter: [{ signal: { type: email.unsubscribed } }]
    transitions: [{ to: thanked, after: 1d }]
  - { stage: waiting, transitions: [{ to: thanked, after: 1d }] }
  - stage: thanked
    enter: [{ email: { to: "{{ customer.email }}", subject: Thanks, text: "Bye (unsubscribe:)" } }]
    end: neutral
"#;

#[test]
fn a_branch_sees_a_set_attribute_and_an_unsubscribed_customer_gets_no_email() {
    let tests = "
tests:
  - test: a low score
    customer: { email: ann@example.com }
    steps:
      - { signal: survey.answered, data: { score: 1 } }
      - { result: { action: set_attribute, is: done }, expect: { stage: leaving } }
      - { after: 1d, expect: { sent: [], withdrawn: [Thanks] } }
  - test: a high score
    customer: { email: bo@example.com }
    steps:
      - { signal: survey.answered, data: { score: 9 } }
      - { result: { action: set_attribute, is: done }, expect: { stage: waiting } }
      - { after: 1d, expect: { sent: [Thanks] } }
";
    let report = testfile::run(tests, &compile(JOURNEY)).expect("a test file");
    assert!(report.passed(), "{report:#?}");
}

#[test]
fn an_expected_message_may_name_a_number_with_a_leading_zero() {
    let journey = "
journey: code
entry: [{ on: code.asked }]
stages:
  - stage: sent
    enter: [{ email: { to: '{{ customer.email }}', subject: '007', text: x } }]
    end: done
";
    let tests = "
tests:
  - test: the code
    customer: { email: ann@example.com }
    steps: [{ signal: code.asked, expect: { sent: [{ subject: 007 }] } }]
";
    let report = testfile::run(tests, &compile(journey)).expect("a test file");
    assert!(report.passed(), "{report:#?}");
}
