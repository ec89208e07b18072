//! A running execution follows a join or a leave that has no notice, whichever rule waits for it.

use crate::helper::{World, at, compile, key, signal};
use sojourn_journey::customers::audience::Audience;
use sojourn_journey::customers::contact::ContactPolicy;
use sojourn_journey::data::signal::Identifier;
use sojourn_journey::executions::migration::Migration;
use sojourn_journey::linking::Settings;
use sojourn_journey::testing::simulate::Key;
use std::sync::Arc;

const FREE: &str = r#"a.set attributes={"plan":"free"}"#;
const LATE_UPGRADE: &str = r#"a.set attributes={"plan":"pro"} at=-26h"#;
const LATE_DOWNGRADE: &str = r#"a.set attributes={"plan":"free"} at=-25h"#;
const TO_WON: &str = "{ to: won, joins: paying }";

/// A trial that asks for an upgrade after a day, unless `transition` is taken first.
fn trial(transition: &str) -> String {
    format!(
        "journey: trial
entry: [{{ on: a.start }}]
stages:
  - {{ stage: trying, transitions: [{transition}, {{ to: asked, after: 1d }}, {{ to: won, on: a.paid }}, {{ to: using, on: a.used }}] }}
  - {{ stage: using, enter: [{}], transitions: [{{ to: won, on: a.renewed }}] }}
  - {{ stage: won, enter: [{}], end: converted }}
  - {{ stage: asked, enter: [{}], end: lost }}
",
        email("tips", ""),
        email("thanks", ""),
        email("upgrade", "")
    )
}

/// An email that its recipient's domain names.
fn email(name: &str, options: &str) -> String {
    format!(
        r#"{{ email: {{ to: "{{{{ customer.id }}}}@{name}.example", subject: s, text: t{options} }} }}"#
    )
}

/// The four ways to say that a customer who pays has converted.
fn every_rule() -> [String; 4] {
    let exit = |rule| {
        format!("{}exit: [{{ {rule}, outcome: converted }}]", trial("{ to: won, on: a.won }"))
    };
    [trial(TO_WON), trial("{ to: won, leaves: free }"), exit("joins: paying"), exit("leaves: free")]
}

fn define_audiences(world: &mut World, paid_plan: &str) {
    for (name, test) in [("paying", "=="), ("free", "!=")] {
        let text = format!("audience: {name}\nwhen: customer.plan {test} '{paid_plan}'");
        let audience = Audience::parse(&text).expect("an audience");
        world.simulation.put_audience(Arc::new(audience)).expect("room");
    }
}

fn with_free_customer(journeys: &[&str]) -> World {
    let mut world = World::new(journeys);
    world.simulation.use_outbox(ContactPolicy::default());
    world.simulation.keep_timelines();
    let names = vec!["id".to_owned(), "device".to_owned()];
    world.simulation.link_identifiers(Settings { names, ..Settings::default() });
    define_audiences(&mut world, "pro");
    world.step("0s", FREE);
    world
}

/// A free customer, an hour into a trial that started on day 3.
fn started(journey: &str) -> World {
    let mut world = with_free_customer(&[journey]);
    world.step("3d", "a.start");
    world.step("3d1h", "wait");
    world
}

/// Sends a signal from an unknown device, and merges that record into the customer an hour later.
fn merge_with_device(world: &mut World, text: &str) {
    let device = Identifier::new("device", "d7").expect("an identifier");
    let mut sent = signal(text, "from-device", at("3d1h"));
    sent.identifiers = vec![device.clone()];
    world.simulation.signal(&sent);
    world.step("3d2h", "wait");
    world.simulation.merge(&device, &key()).expect("a merge");
}

/// The run's outcome or else its stage, followed by the emails that have been sent.
fn result(world: &mut World, when: &str) -> String {
    world.step(when, "wait");
    let run = world.execution();
    let place = if run.is_ended() { "ended" } else { &run.visit.stage };
    let mut words = vec![run.outcome.as_deref().unwrap_or(place)];
    let sent = world.simulation.messages().iter().filter(|message| message.withdrawn.is_none());
    words.extend(sent.filter_map(|message| message.action.to.split(['@', '.']).nth(1)));
    words.join(" ")
}

#[test]
fn a_late_or_imported_membership_change_applies_after_settle_and_sends_nothing() {
    for journey in every_rule() {
        for history in [false, true] {
            let mut world = started(&journey);
            let mut upgrade = signal(LATE_UPGRADE, "upgrade", at("3d1h"));
            upgrade.history = history;
            world.simulation.signal(&upgrade);
            assert_eq!(result(&mut world, "3d1h59s"), "trying", "{journey}");
            assert_eq!(result(&mut world, "3d1h1m"), "converted", "{journey}");
            assert_eq!(result(&mut world, "9d"), "converted", "{journey}");
        }
    }
}

#[test]
fn every_rule_follows_a_change_whose_notice_an_outage_dropped() {
    for journey in every_rule() {
        let mut world = started(&journey.replace("1d", "9d"));
        world.step("3d1h", r#"a.set attributes={"plan":"pro"}"#);
        world.simulation.skip_to(at("5d"));
        assert_eq!(result(&mut world, "5d"), "converted", "{journey}");
    }
}

#[test]
fn a_timer_waits_for_a_settling_change_and_fires_only_if_that_is_undone() {
    for journey in every_rule() {
        for [stop, start] in [["wait", "wait"], ["hold", "resume"]] {
            for (then, expected) in [("wait", "converted"), (LATE_DOWNGRADE, "lost upgrade")] {
                let mut world = started(&journey);
                world.step("3d2h", stop);
                world.step("3d23h59m30s", LATE_UPGRADE);
                world.step("4d5s", start);
                assert_eq!(result(&mut world, "4d10s"), "trying", "{stop} {journey}");
                world.step("4d10s", then);
                assert_eq!(result(&mut world, "4d30s"), expected, "{stop} {journey}");
            }
        }
    }
}

#[test]
fn a_timer_does_not_wait_for_a_change_that_would_not_move_the_run() {
    for rule in ["do: [{ log: joined }]", "to: won, when: customer.plan == 'team'"] {
        let mut world = started(&trial(&format!("{{ joins: paying, {rule} }}")));
        world.step("3d23h59m30s", LATE_UPGRADE);
        assert_eq!(result(&mut world, "4d"), "lost upgrade", "{rule}");
    }
}

#[test]
fn a_timer_from_a_hold_waits_for_a_change_that_is_settling_when_the_hold_ends() {
    for journey in every_rule() {
        let mut world = started(&journey);
        world.step("3d2h", "hold");
        world.step("5d", LATE_UPGRADE);
        world.step("5d5s", "resume");
        assert_eq!(result(&mut world, "9d"), "converted", "{journey}");
    }
}

#[test]
fn a_quiet_move_catches_up_on_the_signals_from_during_settle() {
    for (key, expected) in [("reorder_within: 1d", "converted thanks"), ("", "using")] {
        let mut world = started(&(trial("{ to: using, joins: paying }") + key));
        world.step("3d1h", LATE_UPGRADE);
        world.step("3d1h30s", "a.renewed");
        assert_eq!(result(&mut world, "9d"), expected);
    }
}

#[test]
fn a_quiet_exit_sends_only_the_required_messages_of_leave() {
    let leave = format!(
        "stage: trying, leave: [{}, {}],",
        email("bye", ""),
        email("receipt", ", required: true")
    );
    for journey in every_rule() {
        let mut world = started(&journey.replace("stage: trying,", &leave));
        world.step("3d1h", LATE_UPGRADE);
        assert_eq!(result(&mut world, "9d"), "converted receipt", "{journey}");
    }
}

#[test]
fn a_run_that_an_edit_made_a_member_follows_the_exit_rule_of_its_next_version() {
    let old = trial("{ to: using, joins: paying }");
    let mut world = started(&old);
    define_audiences(&mut world, "free");
    let to = world
        .simulation
        .publish(compile(&format!("{old}exit: [{{ joins: paying, outcome: member }}]")));
    let run = Key::of(world.execution());
    let migration = Migration { from: 1, to, ..Migration::default() };
    world.simulation.migrate(&run, &migration).expect("a migration");
    assert_eq!(result(&mut world, "9d"), "member");
}

#[test]
fn every_rule_follows_a_merge_with_a_member() {
    for journey in every_rule() {
        let mut world = started(&journey);
        merge_with_device(&mut world, r#"a.set attributes={"plan":"pro"}"#);
        assert_eq!(result(&mut world, "9d"), "converted", "{journey}");
    }
}

#[test]
fn a_member_who_absorbs_a_non_member_has_not_joined() {
    let mut world = started(&trial("{ to: won, joins: free }"));
    merge_with_device(&mut world, r#"a.set attributes={"browser":"x"}"#);
    assert_eq!(result(&mut world, "3d3h"), "trying");
}

#[test]
fn a_change_during_a_hold_goes_before_the_overdue_timer_but_after_earlier_signals() {
    for journey in every_rule() {
        for (earlier, expected) in [("a.viewed", "converted"), ("a.paid", "converted thanks")] {
            let mut world = started(&journey);
            world.step("3d1h", "hold");
            world.step("3d2h", earlier);
            world.step("3d3h", LATE_UPGRADE);
            assert_eq!(result(&mut world, "5d"), "trying");
            world.step("5d", "resume");
            world.step("5d", "wait");
            assert_eq!(world.execution().outcome.as_deref(), Some("converted"), "{journey}");
            // `exit: leaves` withdraws every message to a non-member.
            if !journey.contains("exit: [{ leaves") {
                assert_eq!(result(&mut world, "9d"), expected, "{journey}");
            }
        }
    }
}

#[test]
fn a_change_during_a_pause_reaches_running_and_waiting_customers() {
    for journey in every_rule() {
        for before_pause in ["a.start", "wait"] {
            let mut world = with_free_customer(&[&journey]);
            world.step("3d", before_pause);
            world.simulation.pause("trial");
            world.step("3d1h", "a.start");
            world.step("3d2h", LATE_UPGRADE);
            world.step("5d", "wait");
            world.simulation.activate("trial", false);
            assert_eq!(result(&mut world, "9d"), "converted", "{before_pause} {journey}");
        }
    }
}

#[test]
fn a_signal_that_is_queued_after_a_quiet_change_finds_the_run_in_its_new_stage() {
    let mut world = started(&trial("{ to: using, joins: paying }, { to: asked, on: a.renewed }"));
    world.simulation.pause("trial");
    world.step("3d1h", LATE_UPGRADE);
    world.step("3d2h", "a.renewed");
    world.step("3d3h", "wait");
    world.simulation.activate("trial", false);
    assert_eq!(result(&mut world, "9d"), "converted thanks");
}

#[test]
fn a_paused_run_follows_a_merge_before_the_signals_that_came_after_it() {
    let mut world = started(&trial("{ to: using, joins: paying }"));
    world.simulation.pause("trial");
    merge_with_device(&mut world, r#"a.set attributes={"plan":"pro"}"#);
    world.step("3d3h", "a.renewed");
    world.step("3d4h", "wait");
    world.simulation.activate("trial", false);
    assert_eq!(result(&mut world, "9d"), "converted thanks");
}

#[test]
fn a_migrated_run_follows_a_change_that_was_settling() {
    let mut world = started(&trial(TO_WON));
    world.step("3d1h", LATE_UPGRADE);
    let to = world.simulation.publish(compile(&trial("{ to: using, joins: paying }")));
    let run = Key::of(world.execution());
    let migration = Migration { from: 1, to, ..Migration::default() };
    world.simulation.migrate(&run, &migration).expect("a migration");
    assert_eq!(result(&mut world, "9d"), "using");
}

#[test]
fn a_quiet_move_sends_required_and_later_messages_but_starts_no_journey() {
    let receipt = email("receipt", ", required: true");
    let journey = trial(&format!(
        "{{ to: using, joins: paying, do: [{{ signal: {{ type: a.handed }} }}, {receipt}] }}"
    ));
    let welcome = "journey: welcome
entry: [{ joins: paying, per_day: 9 }, { on: a.handed }]
stages: [{ stage: greeted, end: done }]";
    let mut world = with_free_customer(&[&journey, welcome]);
    world.step("3d", "a.start");
    world.step("3d1h", LATE_UPGRADE);
    assert_eq!(result(&mut world, "5d"), "using receipt");
    world.step("5d", "a.renewed");
    assert_eq!(result(&mut world, "6d"), "converted receipt thanks");
    assert_eq!(world.simulation.executions().count(), 1);
}

#[test]
fn a_quiet_message_that_renders_late_is_still_withdrawn() {
    let mut world = started(&trial(TO_WON).replace("customer.id", "customer.name"));
    world.step("3d1h", LATE_UPGRADE);
    world.step("3d1h5m", r#"a.set attributes={"name":"ann"}"#);
    assert_eq!(result(&mut world, "9d"), "converted");
    assert_eq!(world.simulation.messages().len(), 1);
}

#[test]
fn a_quiet_change_acts_once_and_counts_towards_a_pattern() {
    let mut world = started(&trial("{ joins: paying, do: [{ log: joined }] }"));
    world.step("3d1h", LATE_UPGRADE);
    world.step("3d2h", "a.viewed");
    assert_eq!(world.simulation.actions().len(), 1);

    let mut world = started(&trial("{ to: won, all: [{ joins: paying }, a.invited] }"));
    world.step("3d1h", LATE_UPGRADE);
    assert_eq!(result(&mut world, "3d2h"), "trying");
    world.step("3d2h", "a.invited");
    assert_eq!(result(&mut world, "9d"), "converted thanks");
}

#[test]
fn a_later_stage_that_waits_for_a_quiet_change_is_passed_without_its_message() {
    let journey = trial("{ to: won, on: a.won }").replace("on: a.renewed", "joins: paying");
    let journey =
        journey.replace("on: a.used", &format!("on: a.used, do: [{}]", email("offer", "")));
    let mut world = started(&journey);
    world.step("3d1h", LATE_UPGRADE);
    world.step("3d2h", "a.used");
    assert_eq!(result(&mut world, "9d"), "converted");
}

#[test]
fn a_change_that_is_undone_in_time_fires_neither_joins_nor_leaves() {
    let journey = trial("{ to: won, joins: paying }, { to: won, leaves: paying }");
    let mut world = started(&journey);
    world.step("3d1h", LATE_UPGRADE);
    world.step("3d1h30s", LATE_DOWNGRADE);
    assert_eq!(result(&mut world, "9d"), "lost upgrade");

    let mut world = started(&journey);
    define_audiences(&mut world, "free");
    world.step("3d2h", "wait");
    define_audiences(&mut world, "pro");
    assert_eq!(result(&mut world, "9d"), "lost upgrade");
}

#[test]
fn an_edit_ends_a_run_at_its_next_move_without_actions_or_a_conversion() {
    for journey in every_rule() {
        let mut world = started(&journey);
        define_audiences(&mut world, "free");
        assert_eq!(result(&mut world, "3d23h"), "trying", "{journey}");
        assert_eq!(result(&mut world, "9d"), "ended", "{journey}");
        assert!(world.simulation.actions().is_empty());
    }
}

#[test]
fn a_run_that_an_edit_ends_while_it_catches_up_keeps_the_event_time_of_its_input() {
    let journey = trial("{ on: a.x, do: [{ log: x }] }, { to: won, all: [a.x, a.y] }");
    let mut world = started(&format!("{journey}reorder_within: 1d\nexit: [{{ joins: paying }}]"));
    world.step("3d3h", "a.y");
    define_audiences(&mut world, "free");
    world.step("3d4h", "a.x at=-2h");
    assert_eq!(result(&mut world, "3d5h"), "ended");
    assert_eq!(world.execution().ended.map(|ended| ended.occurred), Some(at("3d2h")));
}

#[test]
fn editing_an_audience_does_not_move_a_run_to_a_non_final_stage() {
    let mut world = started(&trial("{ to: using, joins: paying }"));
    define_audiences(&mut world, "free");
    assert_eq!(result(&mut world, "9d"), "lost upgrade");
}

#[test]
fn why_says_that_the_customer_has_already_joined() {
    let explain = |world: &World| world.why("3d1h").ways[0].text.clone();
    let mut world = started(&trial(TO_WON));
    assert!(!explain(&world).contains("already"));
    world.step("3d1h", LATE_UPGRADE);
    assert!(explain(&world).contains("already in `paying`, which counts after"));
    let member = started(&trial("{ to: won, joins: free }"));
    assert!(explain(&member).contains("already in `free`, but this rule needs a new change"));
}
