//! A change to the customer re-evaluates the conditions, waits and exit rules of every execution
//! that reads it.

use crate::helper::{Step, World, check, check_all};

/// Has every kind of rule that reads the customer without a signal.
const CARE_JOURNEY: &str = r#"
journey: care
entry: [{ on: a.start }]
exit: [{ when: 'customer.blocked', outcome: blocked }]
variables: { level: { from: customer.level } }
stages:
  - stage: one
    leave: [{ log: { text: bye } }]
    stalled_after: { field: customer.patience }
    transitions:
      - { to: gold, when: 'customer.tier == "gold"' }
      - { to: known, when: 'has(customer.email)' }
      - { to: high, when: 'vars.level > 3' }
      - { to: late, at: customer.due }
      - { to: late, on: a.up }
  - { stage: gold, end: gold }
  - { stage: known, end: known }
  - { stage: high, end: high }
  - { stage: late, end: late }
"#;

const ENTRY_STEP: Step<'_> = ("0s", "a.start", "started one", "start one 1");

#[test]
fn an_attribute_change_wakes_the_receiving_execution() {
    let cases: [&[Step<'_>]; 6] = [
        &[(
            "1h",
            r#"x.y attributes={"tier":"gold"}"#,
            "moved one -> gold",
            "do one/leave/0 | one>gold 2 (condition one/0) | completed gold gold",
        )],
        &[
            ("1h", r#"x.y attributes={"blocked":false}"#, "unmatched", "unmatched x.y"),
            (
                "2h",
                r#"x.y attributes={"blocked":true}"#,
                "exited one (blocked)",
                "do one/leave/0 | exited one blocked",
            ),
        ],
        &[
            ("1h", r#"x.y attributes={"due":"2026-01-08T08:00:00Z"}"#, "unmatched", "arm one/3 3d"),
            (
                "2h",
                r#"x.y attributes={"due":"2026-01-07T08:00:00Z"}"#,
                "unmatched",
                "arm one/3 2d #2",
            ),
            // Repeating the value arms no timer.
            (
                "3h",
                r#"x.y attributes={"due":"2026-01-07T08:00:00Z"}"#,
                "unmatched",
                "unmatched x.y",
            ),
            (
                "2d",
                "wait",
                "",
                "fire one/3 | do one/leave/0 | one>late 2 (timer one/3) | completed late late",
            ),
        ],
        &[
            (
                "1h",
                r#"x.y attributes={"patience":"2026-01-06T08:00:00Z"}"#,
                "unmatched",
                "arm one/stalled_after 1d",
            ),
            ("1d", "wait", "", "fire one/stalled_after | stalled"),
        ],
        &[
            ("1h", r#"x.y attributes={"level":3}"#, "recorded", "var level=3"),
            (
                "2h",
                r#"x.y attributes={"level":4}"#,
                "moved one -> high",
                "var level=4 | do one/leave/0 | one>high 2 (condition one/2) | completed high high",
            ),
        ],
        // A transition that names the signal takes precedence. An older attribute changes nothing.
        &[(
            "2h",
            r#"a.up at=-3h attributes={"tier":"gold"}"#,
            "moved one -> late",
            "do one/leave/0 | one>late 2 (signal one/4) | completed late late",
        )],
    ];

    for steps in cases {
        check(CARE_JOURNEY, &[&[ENTRY_STEP], steps].concat());
    }
}

#[test]
fn a_new_identifier_wakes_the_execution() {
    check(
        CARE_JOURNEY,
        &[
            ENTRY_STEP,
            ("1h", "x.y", "unmatched", "unmatched x.y"),
            (
                "2h",
                "x.y and=email:ann@example.org",
                "moved one -> known",
                "do one/leave/0 | one>known 2 (condition one/1) | completed known known",
            ),
        ],
    );
}

/// A journey with one execution per order, all of which read the customer.
fn per_order_journey() -> String {
    CARE_JOURNEY.replace("entry:", "instance_key: signal.data.order\nentry:")
}

#[test]
fn a_customer_change_wakes_all_their_instances_in_one_decision() {
    check(
        &per_order_journey(),
        &[
            ("0s", r#"a.start {"order":"o1"}"#, "started one", "start one 1"),
            ("1m", r#"a.start {"order":"o2"}"#, "started one", "start one 1"),
            // The other execution is unaffected, so it has no part in the decision.
            ("1h", r#"x.y {"order":"o2"} attributes={"mood":1}"#, "unmatched", "unmatched x.y"),
            (
                "2h",
                r#"x.y {"order":"o2"} attributes={"due":"2026-01-08T08:00:00Z"}"#,
                "unmatched & unmatched",
                "arm one/3 3d | arm one/3 3d",
            ),
            // The signal names an unknown instance. An unchanged value wakes no execution.
            (
                "3h",
                r#"x.y {"order":"o7"} attributes={"due":"2026-01-08T08:00:00Z"}"#,
                "no_match",
                "",
            ),
            (
                "4h",
                r#"x.y {"order":"o7"} attributes={"level":2}"#,
                "recorded & recorded",
                "var level=2 | var level=2",
            ),
            (
                "5h",
                r#"a.up {"order":"o2"} attributes={"tier":"gold"}"#,
                "moved one -> late & moved one -> gold",
                "do one/leave/0 | one>late 2 (signal one/4) | completed late late | \
                 do one/leave/0 | one>gold 2 (condition one/0) | completed gold gold",
            ),
        ],
    );

    check(
        &per_order_journey(),
        &[
            ("0s", r#"a.start {"order":"o1"}"#, "started one", "*"),
            (
                "1h",
                r#"a.start {"order":"o2"} attributes={"blocked":true}"#,
                "started one & exited one (blocked)",
                "start one 1 | do one/leave/0 | exited one blocked | do one/leave/0 | exited one blocked",
            ),
        ],
    );
}

#[test]
fn one_attribute_change_moves_a_hundred_instances_in_one_decision() {
    let mut world = World::new(&[&per_order_journey()]);
    for n in 0..100 {
        let (answer, _) = world.step("0s", &format!(r#"a.start {{"order":"o{n}"}}"#));
        assert_eq!(answer, "started one");
    }
    let (answer, _) = world.step("1h", r#"x.y {"order":"o7"} attributes={"tier":"gold"}"#);
    assert_eq!(answer, ["moved one -> gold"; 100].join(" & "));
}

#[test]
fn a_customer_change_skips_journeys_that_do_not_read_the_customer() {
    let deaf = r#"
journey: deaf
instance_key: signal.data.order
entry: [{ on: a.start }]
stages:
  - stage: one
    enter: [{ log: "{{ customer.id }}" }]
    transitions:
      - { to: end, on: a.up, when: 'customer.tier == "gold"' }
  - { stage: end, end: done }
"#;
    let world = check_all(
        &[deaf, &per_order_journey()],
        &[("0s", r#"a.start {"order":"o1"}"#, "started", "*")],
    );
    let asks = |name| world.simulation.journey(name).map(|j| j.wakes_on_customer);
    assert_eq!((asks("deaf"), asks("care")), (Some(false), Some(true)));
}

#[test]
fn customer_changes_during_a_hold_apply_on_resume() {
    let journey = per_order_journey();
    // A signal for another instance updates due times, but causes no move.
    let start: [Step<'_>; 3] = [
        ("0s", r#"a.start {"order":"o1"}"#, "started one", "*"),
        (
            "1m",
            r#"a.start {"order":"o2"} attributes={"due":"2026-01-07T08:00:00Z"}"#,
            "started one",
            "*",
        ),
        ("1h", "hold", "", "held ann"),
    ];

    let cases: [&[Step<'_>]; 3] = [
        &[
            (
                "2h",
                r#"x.y {"order":"o1"} attributes={"tier":"gold"}"#,
                "moved one -> gold",
                "do one/leave/0 | one>gold 2 (condition one/0) | completed gold gold",
            ),
            (
                "3h",
                "resume",
                "",
                "resumed ann | do one/leave/0 | one>gold 2 (condition one/0) | completed gold gold",
            ),
        ],
        &[
            (
                "2h",
                r#"x.y {"order":"o1"} attributes={"due":"2026-01-09T08:00:00Z"}"#,
                "unmatched & unmatched",
                "arm one/3 4d #2 | arm one/3 4d #2",
            ),
            ("3d", "resume", "", "resumed ann"),
            ("3d", "stop", "", "stopped one - by ann"),
        ],
        // A timer that was already due stays due.
        &[
            (
                "2d",
                "wait",
                "",
                "fire one/3 | do one/leave/0 | one>late 2 (timer one/3) | completed late late | waits one/3",
            ),
            ("3d", r#"x.y {"order":"o1"} attributes={"due":"2026-01-20T08:00:00Z"}"#, "ended", ""),
            (
                "4d",
                "resume",
                "",
                "resumed ann | fire one/3 | do one/leave/0 | one>late 2 (timer one/3) | completed late late",
            ),
        ],
    ];

    for steps in cases {
        check(&journey, &[&start, steps].concat());
    }

    // A signal for the held execution itself is queued.
    check(
        CARE_JOURNEY,
        &[
            ENTRY_STEP,
            ("1h", "hold", "", "held ann"),
            ("2h", r#"x.y attributes={"tier":"gold"}"#, "held", "queue x.y"),
            (
                "3h",
                "resume",
                "",
                "resumed ann | take | do one/leave/0 | one>gold 2 (condition one/0) | completed gold gold",
            ),
        ],
    );
}

#[test]
fn a_signal_whose_type_changes_consent_wakes_conditions() {
    let cases = [
        ("email.unsubscribed", "email.subscribed", "customer.unsubscribed == false"),
        ("email.subscribed", "email.unsubscribed", "customer.unsubscribed"),
        ("email.tracking.declined", "email.tracking.agreed", "customer.email_tracking_consent"),
    ];
    for (first, second, condition) in cases {
        let journey = format!(
            "journey: consent\nentry: [{{ on: a.start }}]\nstages:\n\
             - {{ stage: one, transitions: [{{ to: done, when: '{condition}' }}] }}\n\
             - {{ stage: done, end: done }}"
        );
        let mut world = World::new(&[&journey]);
        world.step("0s", "a.start");
        assert_eq!(world.step("1h", first).0, "unmatched", "{first}");
        assert_eq!(world.step("2h", second).0, "moved one -> done", "{second}");
    }
}
