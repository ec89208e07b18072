//! Switching from `ParsingRules::Earlier` to `ParsingRules::Current` in an upgrade starts no
//! journeys and loses no state. The upgrade finishes a day after the clock starts.

use crate::helper::{at, key, parse_map, signal};
use sojourn_journey::customers::activity::HistoryCollector;
use sojourn_journey::customers::audience::{
    Audience, AudienceKey, Audiences, DateEntries, SavedAudience,
};
use sojourn_journey::customers::customer::{Attribute, Customer};
use sojourn_journey::data::reading::ParsingRules::{self, Current, Earlier};
use sojourn_journey::executions::decide::{ExecutionInput, Moment, decide_and_evolve};
use sojourn_journey::executions::enter::enter;
use sojourn_journey::executions::execution::Execution;
use sojourn_journey::language::compile::{CompileContext, Journey};
use sojourn_journey::language::compiled::CompiledJourney;
use std::sync::Arc;

fn journey(text: &str, rules: ParsingRules) -> CompiledJourney {
    let mut compiled = Journey::compile(text, &CompileContext::default()).expect(text).compiled;
    compiled.base.corrected_from = (rules == Current).then(|| at("1d"));
    compiled
}

fn customer(attributes: &str) -> Customer {
    let mut customer = Customer::new(key());
    let occurred = at("0s");
    for (name, value) in parse_map(attributes) {
        customer.attributes.insert(name, Attribute { value, occurred });
    }
    customer
}

/// Brings a record up to date with an audience and a birthday rule, given the signals that history
/// has.
fn catch_up(
    customer: &mut Customer,
    rules: ParsingRules,
    when: &str,
    history: &[&str],
) -> Audiences {
    let text = format!("{{ audience: a, when: '{when}' }}");
    let saved = SavedAudience {
        audience: Arc::new(Audience::parse_with(&text, rules).expect(when)),
        revision: 1,
        at: at("0s"),
        has_listeners: true,
    };
    let birthday = "{ journey: j, stages: [{ stage: a, end: done }], \
        entry: [{ date: customer.d, every: year, at: '07:00', zone: customer.time_zone, per_day: 9 }] }";
    let dates = DateEntries::new(vec![(Arc::new(journey(birthday, rules)), 2, at("0s"))]);
    let index = Audiences::new(vec![saved], dates, None);
    let (index, now) = match rules {
        Earlier => (index, at("1h")),
        Current => (index.with_parsing_upgrade(3, at("1d")), at("1d1h")),
    };
    let mut fill = index.start_backfill(customer);
    for text in history {
        let signal = signal(text, "1", at("0s"));
        fill.add(&signal.kind, signal.time.expect("a time"), Some(&signal));
    }
    index.catch_up(customer, fill, now);
    index
}

#[test]
fn an_audience_stays_computed_until_its_own_revision_a_restore_or_an_upgrade() {
    let saved = |name: &str, revision: u64| {
        let text = format!("{{ audience: {name}, when: 'customer.age > 1' }}");
        let audience = Arc::new(Audience::parse_with(&text, Current).expect(name));
        SavedAudience { audience, revision, at: at("0s"), has_listeners: false }
    };
    let index = |resumed| {
        let both = vec![saved("kept", 2), saved("edited", 5)];
        Audiences::new(both, DateEntries::new(Vec::new()), resumed)
    };
    let computed_from = |index: Audiences| {
        ["kept", "edited"].map(|name| {
            let saved = index.get(name).expect(name);
            (0..10).find(|position| index.is_computed_at(saved, *position))
        })
    };

    assert_eq!(computed_from(index(None)), [Some(2), Some(5)]);
    assert_eq!(computed_from(index(Some((7, at("1d"))))), [Some(7), Some(7)]);
    assert_eq!(computed_from(index(None).with_parsing_upgrade(3, at("1d"))), [Some(3), Some(5)]);
}

#[test]
fn an_upgrade_corrects_memberships_without_notices_and_keeps_counts_of_expired_signals() {
    const ORDER_WITH_TEXT_AMOUNT: &str = r#"a.order {"n":"150"}"#;
    const EXPIRED_ORDER: &str = r#"a.order {"n":150} at=-20d"#;
    for (when, before, after) in [
        ("!has(customer.x)", false, true),
        ("has(customer.x)", true, false),
        ("count(a.order, 90d) == 2", true, true),
        ("count(a.order, 90d, signal.data.n > 100) == 2", false, true),
        ("count(a.order, 90d, signal.data.n != 150) == 1", true, false),
    ] {
        let mut record = customer(r#"{"x":null}"#);
        catch_up(&mut record, Earlier, when, &[EXPIRED_ORDER, ORDER_WITH_TEXT_AMOUNT]);
        assert_eq!(
            record.audiences.is_member(AudienceKey::from_name("a"), at("1h")),
            before,
            "{when}"
        );
        assert!(record.audiences.record().tallies.iter().all(|t| t.failed.is_none()));
        let index = catch_up(&mut record, Current, when, &[ORDER_WITH_TEXT_AMOUNT]);
        assert_eq!(
            record.audiences.is_member(AudienceKey::from_name("a"), at("1d1h")),
            after,
            "{when}"
        );
        assert_eq!(index.take_notice(&mut record, at("1d2h")), None, "{when}");
    }
}

#[test]
fn an_upgrade_keeps_scheduled_date_entries_and_does_not_fire_past_ones() {
    for (attributes, expected) in [
        (r#"{"d":"1990-01-07","timezone":"Asia/Tokyo"}"#, "2026-01-07T07:00:00Z"),
        (r#"{"d":"January 6, 1990"}"#, "2027-01-06T07:00:00Z"),
    ] {
        for is_swept in [true, false] {
            let mut record = customer(attributes);
            if is_swept {
                catch_up(&mut record, Earlier, "false", &[]);
                let mut dates = record.audiences.dates().iter();
                assert!(dates.all(|date| date.local.is_none() && date.schedule.is_none()));
            }
            let index = catch_up(&mut record, Current, "false", &[]);
            let due = record.audiences.due().expect("a date");
            assert_eq!(due.to_string(), expected);
            assert!(index.take_notice(&mut record, due).is_some());
        }
    }
}

#[test]
fn an_upgrade_adds_no_overdue_timers_to_the_current_visit() {
    const LOCAL_DATE_TRIGGER: &str = "at: customer.d, zone: customer.time_zone";
    // The last two columns are the result in a visit from before the upgrade, and in a new one.
    for (way, value, existing, new) in [
        ("at: customer.d", r#""01.01.2026""#, "waits", "2026-01-01T00:00:00Z"),
        ("at: customer.d", "20260301", "2026-03-01T00:00:00Z", "2026-03-01T00:00:00Z"),
        ("after: { field: customer.d, offset: -59d }", "20260301", "waits", "2026-01-01T00:00:00Z"),
        ("when: 'timestamp(customer.d).getFullYear() < 2026'", "1700000000000", "waits", "moved"),
        (LOCAL_DATE_TRIGGER, r#""2026-03-01""#, "2026-03-01T00:00:00Z", "2026-02-28T15:00:00Z"),
    ] {
        let text = format!(
            "{{ journey: j, entry: [on: a.b], stages: [{{ stage: a, transitions: [{{ to: b, {way} }}] }}, {{ stage: b, end: done }}] }}"
        );
        let record = customer(&format!(r#"{{"d":{value},"timezone":"Asia/Tokyo"}}"#));

        for (rules, began, expected) in [(Earlier, "0s", existing), (Current, "2d", new)] {
            let entry = signal("a.b", "1", at(began));
            let moment = Moment::now(at(began));
            let events = enter(&journey(&text, rules), 1, &record, &entry, None, 1, moment);
            let state = Execution::replay(&events).expect("a start");
            let upgraded = journey(&text, Current);
            let moment = Moment::now(at("2d"));
            let (_, state) =
                decide_and_evolve(&upgraded, &state, &record, ExecutionInput::Customer, moment)
                    .unwrap();

            let found = match state.timers.first() {
                Some(timer) => timer.due.to_string(),
                None if state.is_ended() => "moved".to_owned(),
                None => "waits".to_owned(),
            };
            assert_eq!(found, expected, "{way}: {value} at {began}");
        }
    }
}
