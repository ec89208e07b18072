//! Waits that use the customer's time zone or end on given weekdays. The clock starts on Monday, 5
//! January 2026, at 08:00 UTC.

use super::idle::{journey, timer_due_times, world};
use crate::helper::{at, compile, problems};

const IN_TOKYO: &str = r#"a.start attributes={"tz":"Asia/Tokyo","due":"2026-01-10"}"#;
const TO_NEW_YORK: &str = r#"b.moved attributes={"tz":"America/New_York"}"#;
const TOMORROW: &str = "{ days: 1, at: '09:00', zone: customer.tz }";

fn journey_with_wait(wait: &str) -> String {
    journey(&format!("{{ to: end, after: {wait} }}"))
}

#[test]
fn every_form_of_wait_can_use_a_zone_and_weekdays() {
    for (wait, expected) in [
        (TOMORROW, "16h"),
        ("{ days: 5, weekdays: [mon, tue] }", "7d"),
        ("{ weekdays: [mon], at: '09:00' }", "1h"),
        ("{ weekdays: [mon], at: '08:00' }", "7d"),
        ("{ weekdays: [mon], at: '09:00', zone: customer.tz }", "6d16h"),
        ("{ weekdays: [wed] }", "2d"),
        ("{ date: 2026-01-10, at: '09:00', zone: customer.tz }", "4d16h"),
        ("{ date: 2026-01-10, at: '09:00', weekdays: [mon] }", "7d1h"),
        ("{ field: customer.due, zone: customer.tz }", "4d7h"),
        ("{ field: customer.due, offset: -1d, weekdays: [sun], at: '08:00' }", "6d"),
        ("{ business: 1h, zone: customer.tz }", "17h"),
    ] {
        let text = journey_with_wait(wait);
        assert_eq!(timer_due_times(&world(&text, &[("0s", IN_TOKYO)])), [at(expected)], "{wait}");
        assert!(compile(&text).uses.local_waits, "{wait}");
    }
    let fixed_zone =
        compile(&journey_with_wait("{ business: 1h, weekdays: [mon], zone: Asia/Tokyo }"));
    assert!(!fixed_zone.uses.local_waits);
}

#[test]
fn a_date_trigger_can_use_a_zone_and_weekdays() {
    let start = [("0s", IN_TOKYO)];
    for (keys, expected) in [
        ("at: '2026-01-10T09:00', zone: customer.tz", vec![at("4d16h")]),
        ("at: '2026-01-10T09:00', zone: Asia/Tokyo, weekdays: [mon]", vec![at("6d16h")]),
        ("at: customer.due, weekdays: [sun]", vec![at("5d16h")]),
        ("at: '2026-01-05T09:00', zone: customer.tz, if_past: skip", vec![]),
    ] {
        let text = journey(&format!("{{ to: end, {keys} }}"));
        let world = world(&text, &start);
        assert!(!world.execution().is_ended(), "{keys}");
        assert_eq!(timer_due_times(&world), expected, "{keys}");
        assert!(compile(&text).uses.local_waits);
    }
    let text = journey("{ to: end, at: '2026-01-10T09:00', zone: customer.tz }");
    let moved = world(&text, &[start[0], ("1h", TO_NEW_YORK)]);
    assert_eq!(timer_due_times(&moved), [at("5d6h")]);
    let found = problems(&journey("{ to: end, after: 1d, weekdays: [mon] }"));
    assert!(found.contains("apply only to `at`"), "{found}");
}

#[test]
fn a_missing_or_invalid_zone_falls_back_to_the_journey_zone() {
    let text = format!("zone: Europe/Amsterdam\n{}", journey_with_wait(TOMORROW));
    for start in ["a.start", r#"a.start attributes={"tz":"Mars/Base"}"#] {
        let world = world(&text, &[("0s", start)]);
        assert_eq!(timer_due_times(&world), [at("1d")]);
        let why = &world.why("1h").ways[0].text;
        assert!(why.ends_with("so the journey's zone applies"), "{why}");
    }
}

#[test]
fn a_time_zone_change_reschedules_a_running_wait_but_never_into_the_past() {
    let text = journey_with_wait(TOMORROW);
    let west = world(&text, &[("0s", "a.start"), ("1m", TO_NEW_YORK)]);
    assert_eq!(timer_due_times(&west), [at("1d6h")]);
    let to_tokyo = r#"b.moved attributes={"tz":"Asia/Tokyo"}"#;
    let east = world(&text, &[("0s", "a.start"), ("20h", to_tokyo)]);
    assert_eq!(timer_due_times(&east), [at("1d1h")]);
}

#[test]
fn a_zone_change_does_not_restart_an_elapsed_wait() {
    let text = journey(&format!("{{ to: end, after: {TOMORROW}, when: customer.ready }}"));
    let ready = r#"b.done attributes={"ready":true}"#;
    let world = world(&text, &[("0s", IN_TOKYO), ("17h", TO_NEW_YORK), ("18h", ready)]);
    assert!(world.execution().is_ended());
}

#[test]
fn a_repeat_runs_once_on_each_of_its_weekdays() {
    let every = "{ weekdays: [mon, tue, fri], at: '09:00', zone: customer.tz }";
    let repeat = format!("stage: one, repeat: {{ every: {every}, do: [log: hi] }},");
    let text = journey("{ to: end, on: a.end }").replace("stage: one,", &repeat);
    let mut world = world(&text, &[("0s", IN_TOKYO), ("1h", "wait")]);
    assert_eq!(timer_due_times(&world), [at("16h")]);
    world.step("16h", "wait");
    assert_eq!(timer_due_times(&world), [at("3d16h")]);
    // Friday's round is sent in Tokyo's morning, and not again in London's.
    world.step("2d", r#"b.moved attributes={"tz":"Europe/London"}"#);
    world.step("3d16h", "wait");
    assert_eq!((world.bodies().len(), timer_due_times(&world)), (2, vec![at("7d1h")]));
}

#[test]
fn invalid_zones_and_weekdays_are_reported() {
    for (wait, expected) in [
        ("{ days: 1, weekdays: [] }", "would never end"),
        ("{ weekdays: [monday] }", "not a day of the week"),
        ("{ days: 1, zone: signal.data.zone }", "cannot use `signal`"),
        ("{ date: '2030-01-01T09:00:00Z', zone: customer.tz }", "with a UTC offset"),
    ] {
        let found = problems(&journey_with_wait(wait));
        assert!(found.contains(expected), "{wait}: {found}");
    }
}
