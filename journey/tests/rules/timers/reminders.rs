//! Reminders before a date. The clock starts on 5 January 2026 at 08:00 UTC.

use crate::executions::history::ImportDriver;
use crate::helper::{World, at, check, compile, key, problems};
use sojourn_journey::customers::contact::message::{SendStatus, send_status};
use sojourn_journey::customers::plan::JourneyState;
use sojourn_journey::executions::reminder::outdated_reason;
use sojourn_journey::language::changes::diff_versions;

fn journey(remind: &str) -> String {
    format!(
        "journey: j
entry: [{{ on: a.start }}]
variables: {{ starts: {{ from: signal.data.starts }}, zone: {{ from: signal.data.zone }}, n: {{ from: signal.data.n }} }}
stages:
  - stage: one
    remind: {{ {remind} }}
    transitions: [{{ to: end, on: a.end }}, {{ to: one, on: a.again }}]
  - {{ stage: end, end: done }}
"
    )
}

const DEFAULT_REMINDER: &str =
    "before: vars.starts, by: [1d, 1h], zone: vars.zone, do: [log: '{{ round }}']";
/// An entry signal whose date is three days after the clock starts.
const START: &str = r#"a.start {"starts":"2026-01-08T08:00:00Z"}"#;

/// The time and round of each reminder within a year of these steps.
fn sent_reminders(remind: &str, steps: &[(&str, &str)]) -> Vec<String> {
    let mut world = World::new(&[&journey(remind)]);
    for (when, what) in steps.iter().chain([&("365d", "wait")]) {
        world.step(when, what);
    }
    assert_eq!(world.execution().incident, None);
    let times = world.simulation.actions().iter().map(|made| made.at.to_string());
    let line = |(at, body): (String, String)| format!("{} #{}", &at[5..16], body.trim_matches('"'));
    times.zip(world.bodies()).map(line).collect()
}

#[test]
fn reminders_whose_time_has_passed_are_skipped() {
    assert_eq!(
        sent_reminders(DEFAULT_REMINDER, &[("0s", START)]),
        ["01-07T08:00 #1", "01-08T07:00 #2"]
    );
    assert_eq!(sent_reminders(DEFAULT_REMINDER, &[("60h", START)]), ["01-08T07:00 #2"]);
    assert_eq!(sent_reminders(DEFAULT_REMINDER, &[("71h30m", START)]), [""; 0]);
    assert_eq!(sent_reminders(DEFAULT_REMINDER, &[("9d", START)]), [""; 0]);
}

#[test]
fn reminders_are_rescheduled_when_their_date_changes() {
    let moved = |when, date: &str| {
        let signal = format!(r#"a.moved {{"starts":{date}}}"#);
        sent_reminders(DEFAULT_REMINDER, &[("0s", START), (when, &signal)])
    };
    let later = ["01-07T08:00 #1", "01-09T08:00 #1", "01-10T07:00 #2"];
    assert_eq!(moved("1d", r#""2026-01-10T08:00:00Z""#), later[1..]);
    assert_eq!(moved("50h", r#""2026-01-10T08:00:00Z""#), later);
    assert_eq!(moved("1d", r#""2026-01-06T12:00:00Z""#), ["01-06T11:00 #2"]);
    assert_eq!(moved("1d", r#""2026-01-06T08:30:00Z""#), [""; 0]);
    assert_eq!(moved("1d", "null"), [""; 0]);
    assert_eq!(moved("5d", r#""2026-01-10T20:00:00Z""#)[2..], ["01-10T19:00 #2"]);
    let late = [("0s", "a.start"), ("1d", r#"a.set {"starts":"2026-01-08T08:00:00Z"}"#)];
    assert_eq!(sent_reminders(DEFAULT_REMINDER, &late).len(), 2);
}

#[test]
fn reminders_follow_a_date_in_a_customer_attribute() {
    let remind = "before: customer.renews, by: 1w, do: [log: '{{ round }}']";
    let set = r#"b.other attributes={"renews":"2026-02-08"}"#;
    assert_eq!(sent_reminders(remind, &[("0s", "a.start"), ("1d", set)]), ["02-01T00:00 #1"]);
}

#[test]
fn no_reminder_is_sent_twice_for_the_same_date() {
    let same = r#"a.moved {"starts":"2026-01-08T09:00:00+01:00"}"#;
    let away = r#"a.moved {"starts":"2026-02-08T08:00:00Z"}"#;
    let steps = [("0s", START), ("49h", same), ("50h", "a.again"), ("51h", away), ("52h", same)];
    assert_eq!(sent_reminders(DEFAULT_REMINDER, &steps), ["01-07T08:00 #1", "01-08T07:00 #2"]);
    // In the new zone, 09:00 on the day before is still ahead.
    let morning = "before: vars.starts, by: { days: 1, at: '09:00' }, zone: vars.zone, do: [log: '{{ round }}']";
    let steps = [("0s", START), ("50h", r#"a.moved {"zone":"America/New_York"}"#)];
    assert_eq!(sent_reminders(morning, &steps), ["01-07T09:00 #1"]);
}

#[test]
fn lead_times_in_days_follow_daylight_saving_changes_and_those_in_hours_do_not() {
    let remind = DEFAULT_REMINDER.replace("[1d, 1h]", "[1d, 24h, 1h]");
    let starting = |starts: &str| {
        let start = format!(r#"a.start {{"starts":"{starts}","zone":"Europe/Amsterdam"}}"#);
        sent_reminders(&remind, &[("0s", &start)])
    };
    let spring = ["03-28T08:00 #2", "03-28T09:00 #1", "03-29T07:00 #3"];
    assert_eq!(starting("2026-03-29T10:00"), spring);
    assert_eq!(starting("2026-03-29T08:00:00Z"), spring);
    assert_eq!(
        starting("2026-10-25T10:00"),
        ["10-24T08:00 #1", "10-24T09:00 #2", "10-25T08:00 #3"]
    );
    // 02:30 occurs twice that night, and this is the second time.
    assert_eq!(starting("2026-10-25T02:30:00+01:00")[2], "10-25T00:30 #3");
}

#[test]
fn a_same_day_reminder_is_sent_at_its_time_of_day_unless_the_event_has_started() {
    let remind =
        "before: vars.starts, by: { at: '09:00' }, zone: Asia/Tokyo, do: [log: '{{ round }}']";
    let starting = |starts: &str| {
        sent_reminders(remind, &[("0s", &format!(r#"a.start {{"starts":"{starts}"}}"#))])
    };
    assert_eq!(starting("2026-02-01"), ["02-01T00:00 #1"]);
    assert_eq!(starting("2026-02-01T15:00"), ["02-01T00:00 #1"]);
    assert_eq!(starting("2026-02-01T08:00"), [""; 0]);
}

#[test]
fn a_false_condition_skips_one_reminder_and_leaving_the_stage_cancels_the_rest() {
    let second = format!("{DEFAULT_REMINDER}, when: round == 2");
    assert_eq!(sent_reminders(&second, &[("0s", START)]), ["01-08T07:00 #2"]);
    assert_eq!(
        sent_reminders(DEFAULT_REMINDER, &[("0s", START), ("50h", "a.end")]),
        ["01-07T08:00 #1"]
    );
}

#[test]
fn after_a_hold_only_the_latest_missed_reminder_is_sent_and_only_before_the_date() {
    let held = |during, until| {
        sent_reminders(
            DEFAULT_REMINDER,
            &[("0s", START), ("1d", "hold"), ("50h", during), (until, "resume")],
        )
    };
    let other = r#"a.other {"n":1}"#;
    assert_eq!(held(other, "52h"), ["01-07T12:00 #1", "01-08T07:00 #2"]);
    assert_eq!(held(other, "71h30m"), ["01-08T07:30 #2"]);
    assert_eq!(held(other, "73h"), [""; 0]);
    // These signals arrive after the first round became due, but are still processed before it on
    // resume.
    assert_eq!(held("a.end", "52h"), [""; 0]);
    let moved = r#"a.moved {"starts":"2026-01-10T08:00:00Z"}"#;
    assert_eq!(held(moved, "52h"), ["01-09T08:00 #1", "01-10T07:00 #2"]);
}

#[test]
fn imported_history_schedules_only_future_reminders() {
    let mut owner = ImportDriver::new(&journey(DEFAULT_REMINDER), "60h");
    assert!(owner.step(&format!("row 1h {START}")).ends_with("| arm one/remind/0 71h #2"));
    assert_eq!(owner.step(r#"row 2h a.other {"n":1}"#), "var n=1");
    assert_eq!(owner.step("end"), "");
    assert_eq!(owner.step("wait 4d"), "fire one/remind/0 | do one/remind/0/do/0");
    let mut owner = ImportDriver::new(&journey(DEFAULT_REMINDER), "9d");
    assert!(!owner.step(&format!("row 1h {START}")).contains("arm"));
}

#[test]
fn a_queued_reminder_is_withdrawn_once_it_is_out_of_date() {
    let text = journey(
        "before: vars.starts, by: [1d, 1h], do: [email: { to: '{{ customer.id }}', template: t, await: m }]",
    );
    let compiled = compile(&text);
    for (when, what, expected) in [
        ("50h", "wait", ""),
        ("50h", "a.end", "withdrawn: the customer has left the stage `one`"),
        ("50h", r#"a.moved {"starts":"2026-01-10T08:00:00Z"}"#, "the reminder's date has moved"),
        ("50h", r#"a.moved {"starts":null}"#, "the reminder's date is no longer set"),
        ("71h30m", "wait", "a later reminder has replaced it"),
        ("72h", "wait", "the reminder's date has passed"),
    ] {
        let mut world = check(&text, &[("0s", START, "started", "*")]);
        world.step(when, what);

        let execution = world.execution();
        let defined = &compiled.stages[0].reminders[0].actions[0];
        let customer = world.simulation.customer(&key()).expect("the customer");
        let first = &execution.owed[0];
        let found = match send_status(&compiled, defined, execution, JourneyState::Active) {
            SendStatus::Withdrawn(why) => why.to_string(),
            _ => outdated_reason(&compiled, execution, customer, first, at(when))
                .unwrap_or_default()
                .to_owned(),
        };
        assert_eq!(found, expected, "{when} {what}");
    }
}

#[test]
fn an_invalid_date_or_zone_is_an_incident_until_it_is_corrected() {
    for (wrong, right) in [
        (r#"{"starts":"soon"}"#, r#"{"starts":"2026-01-08"}"#),
        (r#"{"starts":"2026-01-08","zone":"Mars/Base"}"#, r#"{"zone":"+02:00"}"#),
    ] {
        let mut world = World::new(&[&journey(DEFAULT_REMINDER)]);
        assert!(world.step("0s", &format!("a.start {wrong}")).1.contains("incident one/remind/0"));
        assert!(
            world.step("1h", &format!("a.fixed {right}")).1.contains("cleared | arm one/remind/0")
        );
    }
}

#[test]
fn reminders_appear_in_explanations_and_version_diffs() {
    let mut world = check(&journey(DEFAULT_REMINDER), &[("0s", "a.start", "started", "*")]);
    assert!(
        world
            .why("0s")
            .text
            .ends_with("no reminder is scheduled, because `vars.starts` is not set")
    );
    world.step("1h", r#"a.set {"starts":"2026-01-08T08:00:00Z"}"#);
    assert!(
        world.why("1h").deadlines[0].text.ends_with("sends a reminder, 1d before `vars.starts`")
    );
    let (_, events) = world.step("2h", r#"a.set {"starts":"2026-01-01T08:00:00Z"}"#);
    assert!(events.ends_with("cancel one/remind/0"), "{events}");
    assert!(world.why("2h").text.contains("no reminder is left before `vars.starts`"));
    let old = compile(&journey(DEFAULT_REMINDER));
    let new = compile(&journey(&DEFAULT_REMINDER.replace("1d, ", "")));
    assert_eq!(
        diff_versions(Some(&old), &new).stages[0].changes[0].text,
        "reminder 1: 1h before vars.starts in vars.zone (was: 1d, 1h before vars.starts in vars.zone)"
    );
}

#[test]
fn lint_explains_invalid_reminders() {
    assert_eq!(problems(&journey(DEFAULT_REMINDER)), "");
    for (from, to, expected) in [
        ("vars.starts", "signal.data.starts", "cannot use `signal`"),
        ("vars.starts", "vars.start", "there is no such variable"),
        ("vars.zone", "Europe/Amsterdm", "Europe/Amsterdm"),
        ("1h]", "-1h]", "must be a time before the date"),
        ("1h]", "-1d]", "must be a time before the date"),
        ("1h]", "0s]", "must be a time before the date"),
        ("1h]", "1d]", "lists `1d` twice"),
        ("round", "signal.data.x", "a reminder has no signal"),
    ] {
        let found = problems(&journey(&DEFAULT_REMINDER.replace(from, to)));
        assert!(found.contains(expected), "{to}: {found}");
    }
}
