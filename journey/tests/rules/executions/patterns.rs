//! Transitions that wait for several signals: `all` and `sequence`.

use crate::helper::{Step, check};
use sojourn_journey::executions::why::AwaitedTrigger;

const PATTERNS_JOURNEY: &str = r#"
journey: patterns
entry: [{ on: a.start }]
stages:
  - stage: one
    transitions:
      - { to: all, all: [p.a, p.b], where: 'signal.data.ok', within: 1d }
      - { to: row, sequence: [q.a, q.b, q.a] }
      - { to: one, on: a.again }
  - stage: all
    end: all
  - stage: row
    end: row
"#;

#[test]
fn an_all_pattern_fires_in_any_order_within_its_window() {
    let enter = ("0s", "a.start", "started one", "start one 1");
    check(
        PATTERNS_JOURNEY,
        &[
            enter,
            ("1h", r#"p.b {"ok":true}"#, "unmatched", "saw one/0 #1"),
            ("2h", r#"p.b {"ok":true}"#, "unmatched", "unmatched p.b"),
            // `where` tests each signal by itself.
            ("3h", r#"p.a {"ok":false}"#, "unmatched", "unmatched p.a"),
            (
                "4h",
                r#"p.a {"ok":true}"#,
                "moved one -> all",
                "saw one/0 #0 | one>all 2 (signal one/0) | completed all all",
            ),
        ],
    );

    // After the window closes, progress is dropped and the transition cannot fire in this visit.
    check(
        PATTERNS_JOURNEY,
        &[
            enter,
            ("1h", r#"p.b {"ok":true}"#, "unmatched", "saw one/0 #1"),
            ("25h", r#"p.a {"ok":true}"#, "unmatched", "forgot one/0 | unmatched p.a"),
            ("26h", r#"p.b {"ok":true}"#, "unmatched", "unmatched p.b"),
            // A new visit starts over.
            ("27h", "a.again", "moved one -> one", "one>one 2 (signal one/2)"),
            ("28h", r#"p.b {"ok":true}"#, "unmatched", "saw one/0 #1"),
            ("29h", r#"p.a {"ok":true}"#, "moved one -> all", "*"),
        ],
    );

    // Partial patterns are dropped on leaving.
    check(
        PATTERNS_JOURNEY,
        &[
            enter,
            ("1h", r#"p.b {"ok":true}"#, "unmatched", "saw one/0 #1"),
            ("2h", "a.again", "moved one -> one", "*"),
            ("3h", r#"p.a {"ok":true}"#, "unmatched", "saw one/0 #0"),
        ],
    );
}

#[test]
fn a_sequence_fires_only_in_order() {
    check(
        PATTERNS_JOURNEY,
        &[
            ("0s", "a.start", "started one", "start one 1"),
            ("1h", "q.b", "unmatched", "unmatched q.b"),
            ("2h", "q.a", "unmatched", "saw one/1 #0"),
            ("3h", "q.a", "unmatched", "unmatched q.a"),
            ("4h", "q.b", "unmatched", "saw one/1 #1"),
            (
                "5h",
                "q.a",
                "moved one -> row",
                "saw one/1 #2 | one>row 2 (signal one/1) | completed row row",
            ),
        ],
    );
}

#[test]
fn a_completed_pattern_fires_when_its_condition_becomes_true() {
    let journey = |trigger: &str, when: &str| {
        format!(
            "journey: j\nentry: [{{ on: a.start }}]\nstages:\n  - stage: one\n    transitions:\n      - {{ to: end, {trigger}: [p.a, p.b], within: 1d, when: '{when}', keep: {{ by: signal.data.by }} }}\n  - {{ stage: end, end: done }}\n"
        )
    };

    for trigger in ["all", "sequence"] {
        let papers: [Step<'_>; 4] = [
            ("0s", "a.start", "started one", "start one 1"),
            ("1h", "p.a", "unmatched", "saw one/0 #0"),
            ("2h", "p.b", "unmatched", "saw one/0 #1"),
            // The pattern was completed in time, so neither another signal nor the end of the
            // window resets it.
            ("25h", "p.b", "unmatched", "unmatched p.b"),
        ];
        let text = journey(trigger, "Crm.Check.ok");
        let mut world = check(&text, &papers);
        let why = world.why("26h").ways.remove(0);
        assert_eq!(why.waits_for, [AwaitedTrigger::Condition]);
        assert_eq!(
            why.text,
            "to `end`: waits until `Crm.Check.ok` (Crm.Check.ok has never arrived)"
        );

        let no = world.step("27h", r#"Crm.Check.updated {"ok":false}"#);
        assert_eq!(no.0, "recorded");
        let yes = world.step("28h", r#"Crm.Check.updated {"ok":true,"by":"ann"}"#);
        assert_eq!(
            yes.1,
            r#"fact Crm.Check.ok=true | keep by="ann" | one>end 2 (condition one/0) | completed end done"#
        );

        // A change to the customer can satisfy the condition too.
        let mut world = check(&journey(trigger, "customer.checked"), &papers);
        let (answer, _) = world.step("26h", r#"x.y attributes={"checked":true}"#);
        assert_eq!(answer, "moved one -> end");

        // The transition does not fire until the pattern is complete.
        let mut world = check(&text, &papers[..2]);
        let (answer, _) = world.step("3h", r#"Crm.Check.updated {"ok":true}"#);
        assert_eq!(answer, "recorded");
        assert_eq!(world.step("4h", "p.b").0, "moved one -> end");
    }
}
