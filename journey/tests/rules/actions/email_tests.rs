//! A/B tests of one email: who gets which version, the edits that start and end a test, and its
//! verdict.

use crate::helper::{World, at, compile, problems, signal};
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::data::signal::Identifier;
use sojourn_journey::executions::decide::Moment;
use sojourn_journey::executions::enter::enter;
use sojourn_journey::executions::event::EventKind;
use sojourn_journey::language::email_test::edit::{
    NewVersion, add_version, find_email, keep_version,
};
use sojourn_journey::reports::experiment::emails::{VersionResults, compare_versions};
use sojourn_journey::reports::tally::MessageTally;
use sojourn_journey::testing::testfile;

const WELCOME: &str = r#"journey: welcome
entry: [{ on: a.joined }]
variables:
  opened: { on: email.opened, from: 'signal.data.template == "hello" ? true : {}.unchanged' }
stages:
  - stage: new
    transitions: [{ to: greeted, on: a.ready }]
  - stage: greeted
    enter:
      # The first impression.
      - email: { to: "{{ customer.email }}", template: hello } # Keep it short.
      - log: greeted
    transitions:
      - { to: keen, on: email.clicked, where: signal.data.template == "hello" }
      - { to: curious, on: a.asked, when: has(vars.opened) }
  - { stage: keen, end: converted }
  - { stage: curious, end: neutral }
"#;

const COPY: NewVersion<'_> =
    NewVersion { test: "hello_test", template: Some("hello_b"), subject: None };

fn with_version(text: &str, email: &str, new: NewVersion<'_>) -> String {
    let place = find_email(text, email).expect("an email").place;
    add_version(text, &place, new).expect("a copy").0
}

fn kept(text: &str, group: &str) -> String {
    keep_version(text, "", "hello_test", group).expect("a version").text
}

/// Runs the steps of one test. `others` are further versions of the journey.
fn assert_passes(current: &str, others: &[(&str, &str)], keys: &str, steps: &str) {
    let versions = serde_json::Map::from_iter(
        others.iter().map(|(name, text)| ((*name).to_owned(), (*text).into())),
    );
    let versions = serde_json::Value::from(versions);
    let test = format!("{{ test: t, {keys} steps: [{steps}], customer: {{ id: ann }} }}");
    let report =
        testfile::run(&format!("versions: {versions}\ntests: [{test}]"), &compile(current));
    assert!(report.as_ref().is_ok_and(testfile::TestReport::passed), "{keys} {steps}: {report:#?}");
}

const JOIN: &str = "{ signal: a.joined, attributes: { email: ann@example.org } }";

#[test]
fn every_customer_gets_exactly_one_version_and_the_same_one_again() {
    let direct = WELCOME.replace("on: a.ready", "otherwise: true");
    let journey = compile(&with_version(&direct, "hello", COPY));
    let mut with_copy = 0;
    for number in 0..1_000 {
        let key = Identifier::new("email", &format!("c{number}@example.org")).expect("an address");
        let mut customer = Customer::new(key);
        let [first, second] = [1, 2].map(|run| {
            let entry = signal("a.joined", "1", at("0s"));
            let moment = Moment::for_signal(&entry, at("0s"));
            let events = enter(&journey, 1, &customer, &entry, None, run, moment);
            events.iter().for_each(|event| customer.apply_event("welcome", None, run, event));
            Vec::from_iter(events.into_iter().filter_map(|event| match event.what {
                EventKind::Action(action) => action.place.rsplit('/').next().map(str::to_owned),
                _ => None,
            }))
        });
        assert!(first == ["0", "2"] || first == ["1", "2"], "{first:?}");
        assert_eq!(first, second);
        with_copy += usize::from(first[0] == "1");
    }
    assert!((450..550).contains(&with_copy), "{with_copy}");
}

#[test]
fn every_round_of_a_repeat_sends_the_same_version() {
    let text = "journey: nag
entry: [{ on: a.start }]
stages:
  - stage: waiting
    repeat: { every: 1d, at_most: 3, do: [email: { to: a@example.org, template: hello }] }
    transitions: [{ to: done, on: a.done }]
  - { stage: done, end: converted }";
    let mut world = World::new(&[&with_version(text, "waiting", COPY)]);
    for (when, what) in [("0s", "a.start"), ("1d", "wait"), ("2d", "wait"), ("3d", "wait")] {
        world.step(when, what);
    }

    let copies = world.bodies().iter().filter(|body| body.contains("hello_b")).count();
    assert!(world.bodies().len() == 3 && copies % 3 == 0, "{:?}", world.bodies());
    let events = world.events();
    assert_eq!(events.iter().filter(|(_, e)| matches!(e.what, EventKind::Assigned(_))).count(), 1);
}

#[test]
fn waits_and_branches_match_either_version_during_the_test_and_after_it() {
    let tested = with_version(WELCOME, "hello", COPY);
    assert_eq!(problems(&tested), problems(WELCOME));
    for text in [&tested, &kept(&tested, "a"), &kept(&tested, "b")] {
        for (template, clicked, opened) in [
            ("hello", "keen", "curious"),
            ("hello_b", "keen", "curious"),
            ("x", "greeted", "greeted"),
        ] {
            let start = format!("{JOIN}, {{ signal: a.ready }}");
            let data = format!("data: {{ template: {template} }}");
            let click =
                format!("{{ signal: email.clicked, {data}, expect: {{ stage: {clicked} }} }}");
            assert_passes(text, &[], "", &format!("{start}, {click}"));
            let ask = format!("{{ signal: a.asked, expect: {{ stage: {opened} }} }}");
            assert_passes(
                text,
                &[],
                "",
                &format!("{start}, {{ signal: email.opened, {data} }}, {ask}"),
            );
        }
    }
}

#[test]
fn keeping_a_version_gives_each_customer_in_the_journey_one_email() {
    let tested = with_version(WELCOME, "hello", COPY);
    let ended = kept(&tested, "b");
    let others = [("kept", ended.as_str())];
    let migrate = "{ migrate: { to: kept }, expect: { sent: [] } }";
    let ready = |template: &str| format!("{{ signal: a.ready, expect: {{ sent: [{template}] }} }}");
    for (group, own) in [("a", "hello"), ("b", "hello_b")] {
        let keys = format!("groups: {{ hello_test: {group} }},");
        assert_passes(&tested, &others, &keys, &format!("{JOIN}, {migrate}, {}", ready("hello_b")));
        assert_passes(&tested, &others, &keys, &format!("{JOIN}, {}, {migrate}", ready(own)));

        // The email was waiting for an address when the test ended.
        let address = "{ signal: a.other, attributes: { email: ann@example.org }, \
                       expect: { sent: [hello_b] } }";
        let steps = format!("{{ signal: a.joined }}, {{ signal: a.ready }}, {migrate}, {address}");
        assert_passes(&tested, &others, &keys, &steps);
    }
}

#[test]
fn starting_and_ending_a_test_changes_only_the_email() {
    let tested = with_version(WELCOME, "greeted", COPY);
    let both = r#"template: hello, ab_test: hello_test } # Keep it short.
      - email: { to: "{{ customer.email }}", template: hello_b, ab_test: hello_test }
"#;
    assert_eq!(tested, WELCOME.replace("template: hello } # Keep it short.\n", both));

    let tests = "tests: [{ steps: [{ expect: { sent: [hello, bye, { template: hello }] } }] }]";
    let ended = keep_version(&tested, tests, "hello_test", "B").expect("a version");
    assert_eq!(ended.tests, tests.replace("hello", "hello_b"));
    assert!(ended.text.contains(r#"where: 'signal.data.template in ["hello_b", "hello"]' }"#));
    assert!(ended.text.contains("# The first impression.") && !ended.text.contains("ab_test"));
}

#[test]
fn an_email_is_copied_however_it_is_written() {
    let block = "
      - email:
          to: 'é@example.org'   # Staff.
          subject: \"Hi, you\" # Short.
          with:
          text: |
            Dear reader,

              # Not a comment.
      - log: x";
    let lists = [
        block.to_owned(),
        block.replace("\n      - log: x", ""),
        block.replace("- email:", "-\n        email:"),
        " [email: { to: a@example.org, subject: Hi, text: x }]".to_owned(),
        " [log: x, { email: { to: a@example.org, subject: 'Hi', text: x, } } , log: y]".to_owned(),
        r#" [{"email": {"to": "a@example.org", "subject": "Hi", "text": "x"}}]"#.to_owned(),
    ];
    for (list, line_break) in lists.iter().flat_map(|list| [(list, "\n"), (list, "\r\n")]) {
        let text = format!(
            "journey: j\nentry: [{{ on: a.b }}]\nstages:\n  - stage: s\n    enter:{list}\n    end: done\n"
        );
        let text = text.replace('\n', line_break);
        let new = NewVersion { test: "hello_test", template: None, subject: Some("It's: #1") };
        let tested = with_version(&text, "s", new);
        assert_eq!(kept(&tested, "a"), text, "{tested}");

        let bodies = |text: &str| {
            let mut world = World::new(&[text]);
            world.step("0s", "a.b");
            world.bodies().concat()
        };
        let expected = bodies(&text).replace("Hi, you", "Hi").replace("Hi", "It's: #1");
        assert_eq!(bodies(&kept(&tested, "b")), expected, "{tested}");
    }
}

#[test]
fn a_test_that_would_change_the_journeys_meaning_is_refused() {
    let asking = |condition| WELCOME.replace(r#"signal.data.template == "hello" }"#, condition);
    for (text, email, words) in [
        (WELCOME.to_owned(), "helo", "choose from stage/greeted/enter/0 (hello)"),
        (WELCOME.replace("log: greeted", "email: { template: bye }"), "greeted", "several emails"),
        (WELCOME.replace("template: hello", "template: '{{ vars.x }}'"), "greeted", "expression"),
        (asking(r#"signal.data.template.endsWith("hello") }"#), "hello", "would miss"),
        (asking(r#"signal.data.place == "stage/greeted/enter/0" }"#), "hello", "would miss"),
    ] {
        let why = find_email(&text, email).expect_err(words);
        assert!(why.contains(words), "{why}");
    }
}

#[test]
fn versions_must_follow_one_another_and_a_single_one_goes_to_everyone() {
    let tested = with_version(WELCOME, "hello", COPY);
    let apart = tested.replace("# Keep it short.", "\n      - log: between");
    assert!(problems(&apart).contains("belongs to another test or split"), "{}", problems(&apart));
    assert!(problems(&tested.replace("hello_test", "[x]")).contains("must be a name"));

    let single = WELCOME.replace("template: hello }", "template: hello, ab_test: old }");
    assert_eq!(compile(&single).splits().count(), 0);
    assert_passes(
        &single,
        &[],
        "",
        &format!("{JOIN}, {{ signal: a.ready, expect: {{ sent: [hello] }} }}"),
    );
}

/// A version whose buyers each spent the same.
fn results(sent: u64, opened: u64, clicked: u64, (buyers, each): (u32, f64)) -> VersionResults {
    VersionResults {
        messages: MessageTally { sent, opened, clicked, ..MessageTally::default() },
        revenue: f64::from(buyers) * each,
        revenue_squares: f64::from(buyers) * each * each,
    }
}

#[test]
fn a_version_wins_only_by_more_than_chance() {
    const NONE: (u32, f64) = (0, 0.0);
    let usual = results(2_000, 800, 100, (20, 50.0));
    for (a, b, winner, words) in [
        (results(99, 0, 0, NONE), results(99, 90, 90, NONE), None, "too early"),
        (usual, results(2_000, 810, 110, (20, 50.0)), None, "clicked more often, but that could"),
        (usual, results(2_000, 800, 300, (21, 50.0)), Some(1), "clicked more often, and that is"),
        (usual, results(2_000, 1_400, 100, (20, 50.0)), None, "opened more often, and that is"),
        // More clicks that sell less.
        (usual, results(2_000, 800, 300, (15, 50.0)), None, "A earns more per email, but that"),
        // One large order.
        (usual, results(2_000, 800, 100, (1, 9_000.0)), None, "B earns more per email, but that"),
        (usual, results(2_000, 800, 90, (90, 50.0)), Some(1), "B earns more per email, and that"),
        // Twice the emails earn twice as much.
        (usual, results(4_000, 1_600, 200, (40, 50.0)), None, "no winner"),
    ] {
        let comparison = compare_versions(&[a, b]);
        assert_eq!(comparison.winner, winner, "{comparison:?}");
        assert!(comparison.verdict.contains(words), "{comparison:?}");
    }
}
