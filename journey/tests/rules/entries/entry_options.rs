//! Entry rules with a starting stage, dates and a cap. The clock starts on 5 January 2026 at 08:00
//! UTC.

use crate::helper::{World, check, compile};
use sojourn_journey::language::changes::diff_versions;
use sojourn_journey::language::compile::{CompileContext, Journey};
use sojourn_journey::language::graph::mermaid;

fn journey(rules: &str) -> String {
    format!(
        "
journey: j
zone: Europe/Amsterdam
reentry: {{ mode: never }}
entry: [{rules}]
stages:
  - stage: invited
    transitions: [{{ to: done, on: a.done }}]
  - stage: registered
    enter: [{{ log: welcome }}]
    transitions: [{{ to: done, after: 1d }}]
  - {{ stage: done, end: done }}
"
    )
}

#[test]
fn an_entry_rule_starts_a_run_in_its_target_stage_with_actions_and_timers() {
    let text = journey("{ on: a.invite }, { on: a.register, stage: registered }");
    let checked = Journey::compile(&text, &CompileContext::default()).expect("a journey");
    assert!(checked.warnings.is_empty(), "{:?}", checked.warnings);
    let mut world = World::new(&[&text]);
    assert_eq!(world.step("0s", "a.register").0, "started registered");
    let actions = world.simulation.actions();
    assert_eq!(actions[0].action.place, "stage/registered/enter/0");
    world.step("1d", "wait");
    assert_eq!(world.execution().visit.stage, "done");
    assert_eq!(world.step("1d", "a.invite of=c2").0, "started invited");
}

#[test]
fn entry_date_ranges_use_the_journeys_time_zone_and_include_the_last_day() {
    let text = journey("{ on: a.invite, from: 2026-01-06, until: 2026-01-07 }");
    let early = "refused: entry rule 1 opens at 2026-01-05T23:00:00Z (`from: 2026-01-06`), but the signal occurred at \
                 2026-01-05T22:59:59Z";
    let late = "refused: entry rule 1 closed at 2026-01-07T23:00:00Z (`until: 2026-01-07`), but the signal occurred at \
                2026-01-07T23:00:00Z";
    check(
        &text,
        &[
            ("14h59m59s", "a.invite", early, ""),
            ("15h", "a.invite", "started invited", "*"),
            ("2d14h59m59s", "a.invite of=c2", "started invited", "*"),
            ("2d15h", "a.invite of=c3", late, ""),
            // After the rule closes, a late signal that occurred in time is still admitted, and
            // existing executions continue.
            ("2d16h", "a.invite of=c3 at=-2h", "started invited", "*"),
            ("9d", "a.done", "moved invited -> done", "*"),
        ],
    );
}

#[test]
fn an_entry_cap_counts_only_actual_entries_and_falls_through_to_the_next_rule_when_full() {
    let text = journey("{ on: a.join, stage: registered, at_most: 2 }, { on: a.join, at_most: 1 }");
    let checked = Journey::compile(&text, &CompileContext::default()).expect("a journey");
    assert!(checked.warnings.is_empty(), "{:?}", checked.warnings);
    let again = "refused: re-entry: run 1 was the only one allowed (`never`)";
    let full = "refused: entry rule 1 is full (`at_most: 2`); entry rule 2 is full (`at_most: 1`)";
    check(
        &text,
        &[
            ("0s", "a.join", "started registered", "*"),
            ("2d", "a.join", again, "*"),
            ("2d", "a.join of=c2", "started registered", "*"),
            ("2d", "a.join of=c3", "started invited", "*"),
            ("2d", "a.join of=c4", full, ""),
        ],
    );
}

#[test]
fn invalid_entry_options_are_rejected() {
    for (keys, expected) in [
        ("stage: registerd", "there is no stage `registerd`"),
        ("from: tomorrow", "`tomorrow` is not a date or time"),
        ("until: 2026-02-30", "`2026-02-30` is not a date or time"),
        ("from: 2026-03-02, until: 2026-03-01", "can never admit anyone"),
        ("at_most: 0", "a whole number from 1"),
        ("at_most: 100001", "a cap of at most 100000"),
    ] {
        let text = journey(&format!("{{ on: a.invite, {keys} }}"));
        let problems = Journey::compile(&text, &CompileContext::default()).expect_err(keys);
        let found = problems.iter().any(|p| p.message.contains(expected));
        assert!(found, "{keys}: {problems:?}");
    }
}

#[test]
fn the_diagram_and_the_publishing_preview_show_entry_options() {
    let plain = compile(&journey("{ on: a.join }"));
    let rule = "{ on: a.join, stage: registered, until: 2026-03-01, at_most: 500 }";
    let capped = compile(&journey(rule));
    let graph = mermaid(&capped);
    let edge = graph.lines().find(|line| line.contains("a.join, until 2026-03-01, at most 500"));
    assert!(edge.is_some_and(|edge| edge.contains("s1")), "{graph}");

    let described = |old, new| {
        diff_versions(Some(old), new)
            .journey
            .into_iter()
            .map(|change| change.text)
            .collect::<Vec<_>>()
            .join("\n")
    };
    let added = described(&plain, &capped);
    for part in ["starting in `registered`", "until 2026-03-01", "at most 500", "do not count"] {
        assert!(added.contains(part), "{added}");
    }
    let larger = compile(&journey(&rule.replace("500", "600")));
    let raised = described(&capped, &larger);
    assert!(raised.contains("at most 600") && !raised.contains("do not count"), "{raised}");
}
