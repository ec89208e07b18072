//! Which overdue timers wait for the operator after a restore.

use crate::helper::{World, at, compile};
use sojourn_journey::executions::restore_hold::OverdueHold;

const EMAIL: &str = "[{ email: { to: ann@example.org, subject: Hi, text: Hi } }]";

/// How many timers wait if a journey started `gap` before the restored cluster began.
fn count_held(rules: &str, gap: &str) -> usize {
    let text = format!("journey: j\nentry: [{{ on: a.start }}]\n{rules}").replace("EMAIL", EMAIL);
    let mut world = World::new(&[&text]);
    world.step("0s", "a.start");
    OverdueHold { up_to: at(gap) }.count(Some(&compile(&text)), world.execution())
}

#[test]
fn a_timer_waits_only_if_it_is_overdue_and_can_lead_to_a_message() {
    const TIMED: &str = "transitions: [{ to: b, after: 1h }]";
    const SIGNALLED: &str = "transitions: [{ to: b, on: a.go }]";
    const QUIET_END: &str = "{ stage: b, end: done }";
    const LOUD_END: &str = "{ stage: b, enter: EMAIL, end: done }";
    const LATER: &str =
        "{ stage: b, transitions: [{ to: c, after: 1m }] }, { stage: c, enter: EMAIL, end: done }";
    const OTHER_WAY: &str = "transitions: [{ to: b, after: 1h }, { to: c, on: a.paid }]";

    for (first, rest, held) in [
        (TIMED.to_owned(), LOUD_END.to_owned(), 1),
        (TIMED.to_owned(), LATER.to_owned(), 1),
        (format!("leave: EMAIL, {TIMED}"), QUIET_END.to_owned(), 1),
        ("transitions: [{ to: b, after: 1h, do: EMAIL }]".to_owned(), QUIET_END.to_owned(), 1),
        (format!("repeat: [{{ every: 1h, do: EMAIL }}], {SIGNALLED}"), QUIET_END.to_owned(), 1),
        (TIMED.to_owned(), QUIET_END.to_owned(), 0),
        (format!("enter: EMAIL, {TIMED}"), QUIET_END.to_owned(), 0),
        (format!("stalled_after: 1h, {SIGNALLED}"), LOUD_END.to_owned(), 0),
        (OTHER_WAY.to_owned(), format!("{QUIET_END}, {{ stage: c, enter: EMAIL, end: paid }}"), 0),
    ] {
        let rules = format!("stages: [{{ stage: a, {first} }}, {rest}]");
        assert_eq!(count_held(&rules, "2h"), held, "{rules}");
        assert_eq!(count_held(&rules, "59m"), 0, "{rules}");
    }
}
