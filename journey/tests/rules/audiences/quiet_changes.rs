//! A running execution follows a join or a leave that has no notice, whichever rule waits for it.

use crate::helper::{World, at, compile, key, signal};
use sojourn_journey::customers::audience::Audience;
use sojourn_journey::customers::contact::ContactPolicy;
use sojourn_journey::data::signal::Identifier;
use sojourn_journey::executions::migration::Migration;
use sojourn_journey::linking::Settings;
use sojourn_journey::testing::simulate::Key;
use std::sync::Arc;

const SET_FREE_PLAN: &str = r#"a.set attributes={"plan":"free"}"#;
const LATE_UPGRADE: &str = r#"a.set attributes={"plan":"pro"} at=-26h"#;
const LATE_DOWNGRADE: &str = r#"a.set attributes={"plan":"free"} at=-25h"#;
const WON_TRANSITION: &str = "{ to: won, joins: paying }";

/// A trial that asks for an upgrade after a day, unless `transition` is taken first.
fn trial_journey(transition: &str) -> String {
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
fn journeys_for_each_conversion_rule() -> [String; 4] {
    let exit = |rule| {
        format!(
            "{}exit: [{{ {rule}, outcome: converted }}]",
            trial_journey("{ to: won, on: a.won }")
        )
    };
    [
        trial_journey(WON_TRANSITION),
        trial_journey("{ to: won, leaves: free }"),
        exit("joins: paying"),
        exit("leaves: free"),
    ]
}

fn define_audiences(world: &mut World, paid_plan: &str) {
    for (name, test) in [("paying", "=="), ("free", "!=")] {
        let text = format!("audience: {name}\nwhen: customer.plan {test} '{paid_plan}'");
        let audience = Audience::parse(&text).expect("an audience");
        world.simulation.put_audience(Arc::new(audience)).expect("room");
    }
}

fn world_with_free_customer(journeys: &[&str]) -> World {
    let mut world = World::new(journeys);
    world.simulation.use_outbox(ContactPolicy::default());
    world.simulation.keep_timelines();
    let names = vec!["id".to_owned(), "device".to_owned()];
    world.simulation.link_identifiers(Settings { names, ..Settings::default() });
    define_audiences(&mut world, "pro");
    world.step("0s", SET_FREE_PLAN);
    world
}

/// A free customer, an hour into a trial that started on day 3.
fn world_in_trial(journey: &str) -> World {
    let mut world = world_with_free_customer(&[journey]);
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
fn outcome_and_emails_at(world: &mut World, when: &str) -> String {
    world.step(when, "wait");
    let run = world.execution();
    let place = if run.is_ended() { "ended" } else { &run.visit.stage };
    let mut words = vec![run.outcome.as_deref().unwrap_or(place)];
    let sent = world.simulation.messages().iter().filter(|message| message.withdrawn.is_none());
    words.extend(sent.filter_map(|message| message.action.to.split(['@', '.']).nth(1)));
    words.join(" ")
}

#[test]
fn a_late_or_imported_membership_change_applies_after_the_settle_period_without_messages() {
    for journey in journeys_for_each_conversion_rule() {
        for history in [false, true] {
            let mut world = world_in_trial(&journey);
            let mut upgrade = signal(LATE_UPGRADE, "upgrade", at("3d1h"));
            upgrade.history = history;
            world.simulation.signal(&upgrade);
            assert_eq!(outcome_and_emails_at(&mut world, "3d1h59s"), "trying", "{journey}");
            assert_eq!(outcome_and_emails_at(&mut world, "3d1h1m"), "converted", "{journey}");
            assert_eq!(outcome_and_emails_at(&mut world, "9d"), "converted", "{journey}");
        }
    }
}

#[test]
fn a_join_fires_exit_and_transition_rules_even_if_an_outage_dropped_its_notice() {
    for journey in journeys_for_each_conversion_rule() {
        let mut world = world_in_trial(&journey.replace("1d", "9d"));
        world.step("3d1h", r#"a.set attributes={"plan":"pro"}"#);
        world.simulation.skip_to(at("5d"));
        assert_eq!(outcome_and_emails_at(&mut world, "5d"), "converted", "{journey}");
    }
}

#[test]
fn a_timer_waits_for_a_pending_membership_change_and_fires_only_if_it_is_reverted() {
    for journey in journeys_for_each_conversion_rule() {
        for [stop, start] in [["wait", "wait"], ["hold", "resume"]] {
            for (then, expected) in [("wait", "converted"), (LATE_DOWNGRADE, "lost upgrade")] {
                let mut world = world_in_trial(&journey);
                world.step("3d2h", stop);
                world.step("3d23h59m30s", LATE_UPGRADE);
                world.step("4d5s", start);
                assert_eq!(
                    outcome_and_emails_at(&mut world, "4d10s"),
                    "trying",
                    "{stop} {journey}"
                );
                world.step("4d10s", then);
                assert_eq!(
                    outcome_and_emails_at(&mut world, "4d30s"),
                    expected,
                    "{stop} {journey}"
                );
            }
        }
    }
}

#[test]
fn a_timer_does_not_wait_for_a_membership_change_that_would_not_move_the_run() {
    for rule in ["do: [{ log: joined }]", "to: won, when: customer.plan == 'team'"] {
        let mut world = world_in_trial(&trial_journey(&format!("{{ joins: paying, {rule} }}")));
        world.step("3d23h59m30s", LATE_UPGRADE);
        assert_eq!(outcome_and_emails_at(&mut world, "4d"), "lost upgrade", "{rule}");
    }
}

#[test]
fn a_timer_overdue_after_a_hold_waits_for_a_pending_membership_change() {
    for journey in journeys_for_each_conversion_rule() {
        let mut world = world_in_trial(&journey);
        world.step("3d2h", "hold");
        world.step("5d", LATE_UPGRADE);
        world.step("5d5s", "resume");
        assert_eq!(outcome_and_emails_at(&mut world, "9d"), "converted", "{journey}");
    }
}

#[test]
fn a_move_on_a_quiet_membership_change_replays_signals_from_the_settle_period() {
    for (key, expected) in
        [("reorder_within: 1d", "converted thanks"), ("reorder_within: off", "using")]
    {
        let mut world = world_in_trial(&(trial_journey("{ to: using, joins: paying }") + key));
        world.step("3d1h", LATE_UPGRADE);
        world.step("3d1h30s", "a.renewed");
        assert_eq!(outcome_and_emails_at(&mut world, "9d"), expected);
    }
}

#[test]
fn an_exit_on_a_quiet_membership_change_sends_only_required_leave_messages() {
    let leave = format!(
        "stage: trying, leave: [{}, {}],",
        email("bye", ""),
        email("receipt", ", required: true")
    );
    for journey in journeys_for_each_conversion_rule() {
        let mut world = world_in_trial(&journey.replace("stage: trying,", &leave));
        world.step("3d1h", LATE_UPGRADE);
        assert_eq!(outcome_and_emails_at(&mut world, "9d"), "converted receipt", "{journey}");
    }
}

#[test]
fn a_join_caused_by_an_audience_edit_triggers_an_exit_rule_added_by_migration() {
    let old = trial_journey("{ to: using, joins: paying }");
    let mut world = world_in_trial(&old);
    define_audiences(&mut world, "free");
    let to = world
        .simulation
        .publish(compile(&format!("{old}exit: [{{ joins: paying, outcome: member }}]")));
    let run = Key::from_execution(world.execution());
    let migration = Migration { from: 1, to, ..Migration::default() };
    world.simulation.migrate(&run, &migration).expect("a migration");
    assert_eq!(outcome_and_emails_at(&mut world, "9d"), "member");
}

#[test]
fn a_join_caused_by_a_merge_fires_exit_and_transition_rules() {
    for journey in journeys_for_each_conversion_rule() {
        let mut world = world_in_trial(&journey);
        merge_with_device(&mut world, r#"a.set attributes={"plan":"pro"}"#);
        assert_eq!(outcome_and_emails_at(&mut world, "9d"), "converted", "{journey}");
    }
}

#[test]
fn merging_a_non_member_into_a_member_does_not_count_as_a_join() {
    let mut world = world_in_trial(&trial_journey("{ to: won, joins: free }"));
    merge_with_device(&mut world, r#"a.set attributes={"browser":"x"}"#);
    assert_eq!(outcome_and_emails_at(&mut world, "3d3h"), "trying");
}

#[test]
fn a_membership_change_during_a_hold_applies_after_earlier_signals_and_before_overdue_timers() {
    for journey in journeys_for_each_conversion_rule() {
        for (earlier, expected) in [("a.viewed", "converted"), ("a.paid", "converted thanks")] {
            let mut world = world_in_trial(&journey);
            world.step("3d1h", "hold");
            world.step("3d2h", earlier);
            world.step("3d3h", LATE_UPGRADE);
            assert_eq!(outcome_and_emails_at(&mut world, "5d"), "trying");
            world.step("5d", "resume");
            world.step("5d", "wait");
            assert_eq!(world.execution().outcome.as_deref(), Some("converted"), "{journey}");
            // `exit: leaves` withdraws every message to a non-member.
            if !journey.contains("exit: [{ leaves") {
                assert_eq!(outcome_and_emails_at(&mut world, "9d"), expected, "{journey}");
            }
        }
    }
}

#[test]
fn a_membership_change_during_a_pause_applies_to_active_runs_and_queued_entries() {
    for journey in journeys_for_each_conversion_rule() {
        for before_pause in ["a.start", "wait"] {
            let mut world = world_with_free_customer(&[&journey]);
            world.step("3d", before_pause);
            world.simulation.pause("trial");
            world.step("3d1h", "a.start");
            world.step("3d2h", LATE_UPGRADE);
            world.step("5d", "wait");
            world.simulation.activate("trial", false);
            assert_eq!(
                outcome_and_emails_at(&mut world, "9d"),
                "converted",
                "{before_pause} {journey}"
            );
        }
    }
}

#[test]
fn a_signal_queued_after_a_quiet_membership_change_applies_in_the_new_stage() {
    let mut world = world_in_trial(&trial_journey(
        "{ to: using, joins: paying }, { to: asked, on: a.renewed }",
    ));
    world.simulation.pause("trial");
    world.step("3d1h", LATE_UPGRADE);
    world.step("3d2h", "a.renewed");
    world.step("3d3h", "wait");
    world.simulation.activate("trial", false);
    assert_eq!(outcome_and_emails_at(&mut world, "9d"), "converted thanks");
}

#[test]
fn a_paused_run_applies_a_join_caused_by_a_merge_before_later_signals() {
    let mut world = world_in_trial(&trial_journey("{ to: using, joins: paying }"));
    world.simulation.pause("trial");
    merge_with_device(&mut world, r#"a.set attributes={"plan":"pro"}"#);
    world.step("3d3h", "a.renewed");
    world.step("3d4h", "wait");
    world.simulation.activate("trial", false);
    assert_eq!(outcome_and_emails_at(&mut world, "9d"), "converted thanks");
}

#[test]
fn a_membership_change_pending_during_a_migration_applies_afterwards() {
    let mut world = world_in_trial(&trial_journey(WON_TRANSITION));
    world.step("3d1h", LATE_UPGRADE);
    let to = world.simulation.publish(compile(&trial_journey("{ to: using, joins: paying }")));
    let run = Key::from_execution(world.execution());
    let migration = Migration { from: 1, to, ..Migration::default() };
    world.simulation.migrate(&run, &migration).expect("a migration");
    assert_eq!(outcome_and_emails_at(&mut world, "9d"), "using");
}

#[test]
fn a_quiet_membership_change_allows_required_and_later_messages_but_starts_no_journey() {
    let receipt = email("receipt", ", required: true");
    let journey = trial_journey(&format!(
        "{{ to: using, joins: paying, do: [{{ signal: {{ type: a.handed }} }}, {receipt}] }}"
    ));
    let welcome = "journey: welcome
entry: [{ joins: paying, per_day: 9 }, { on: a.handed }]
stages: [{ stage: greeted, end: done }]";
    let mut world = world_with_free_customer(&[&journey, welcome]);
    world.step("3d", "a.start");
    world.step("3d1h", LATE_UPGRADE);
    assert_eq!(outcome_and_emails_at(&mut world, "5d"), "using receipt");
    world.step("5d", "a.renewed");
    assert_eq!(outcome_and_emails_at(&mut world, "6d"), "converted receipt thanks");
    assert_eq!(world.simulation.executions().count(), 1);
}

#[test]
fn a_message_caused_by_a_quiet_membership_change_is_withdrawn_even_if_rendered_late() {
    let mut world =
        world_in_trial(&trial_journey(WON_TRANSITION).replace("customer.id", "customer.name"));
    world.step("3d1h", LATE_UPGRADE);
    world.step("3d1h5m", r#"a.set attributes={"name":"ann"}"#);
    assert_eq!(outcome_and_emails_at(&mut world, "9d"), "converted");
    assert_eq!(world.simulation.messages().len(), 1);
}

#[test]
fn a_quiet_membership_change_fires_once_and_counts_towards_an_all_trigger() {
    let mut world = world_in_trial(&trial_journey("{ joins: paying, do: [{ log: joined }] }"));
    world.step("3d1h", LATE_UPGRADE);
    world.step("3d2h", "a.viewed");
    assert_eq!(world.simulation.actions().len(), 1);

    let mut world =
        world_in_trial(&trial_journey("{ to: won, all: [{ joins: paying }, a.invited] }"));
    world.step("3d1h", LATE_UPGRADE);
    assert_eq!(outcome_and_emails_at(&mut world, "3d2h"), "trying");
    world.step("3d2h", "a.invited");
    assert_eq!(outcome_and_emails_at(&mut world, "9d"), "converted thanks");
}

#[test]
fn a_stage_waiting_for_a_join_that_already_happened_quietly_is_left_without_a_message() {
    let journey = trial_journey("{ to: won, on: a.won }").replace("on: a.renewed", "joins: paying");
    let journey =
        journey.replace("on: a.used", &format!("on: a.used, do: [{}]", email("offer", "")));
    let mut world = world_in_trial(&journey);
    world.step("3d1h", LATE_UPGRADE);
    world.step("3d2h", "a.used");
    assert_eq!(outcome_and_emails_at(&mut world, "9d"), "converted");
}

#[test]
fn a_membership_change_reverted_in_time_fires_no_join_or_leave_trigger() {
    let journey = trial_journey("{ to: won, joins: paying }, { to: won, leaves: paying }");
    let mut world = world_in_trial(&journey);
    world.step("3d1h", LATE_UPGRADE);
    world.step("3d1h30s", LATE_DOWNGRADE);
    assert_eq!(outcome_and_emails_at(&mut world, "9d"), "lost upgrade");

    let mut world = world_in_trial(&journey);
    define_audiences(&mut world, "free");
    world.step("3d2h", "wait");
    define_audiences(&mut world, "pro");
    assert_eq!(outcome_and_emails_at(&mut world, "9d"), "lost upgrade");
}

#[test]
fn an_audience_edit_ends_a_run_at_its_next_move_without_actions_or_a_conversion() {
    for journey in journeys_for_each_conversion_rule() {
        let mut world = world_in_trial(&journey);
        define_audiences(&mut world, "free");
        assert_eq!(outcome_and_emails_at(&mut world, "3d23h"), "trying", "{journey}");
        assert_eq!(outcome_and_emails_at(&mut world, "9d"), "ended", "{journey}");
        assert!(world.simulation.actions().is_empty());
    }
}

#[test]
fn a_run_ended_by_an_audience_edit_while_catching_up_ends_at_the_late_signals_event_time() {
    let journey = trial_journey("{ on: a.x, do: [{ log: x }] }, { to: won, all: [a.x, a.y] }");
    let mut world =
        world_in_trial(&format!("{journey}reorder_within: 1d\nexit: [{{ joins: paying }}]"));
    world.step("3d3h", "a.y");
    define_audiences(&mut world, "free");
    world.step("3d4h", "a.x at=-2h");
    assert_eq!(outcome_and_emails_at(&mut world, "3d5h"), "ended");
    assert_eq!(world.execution().ended.map(|ended| ended.occurred), Some(at("3d2h")));
}

#[test]
fn editing_an_audience_does_not_move_a_run_to_a_non_final_stage() {
    let mut world = world_in_trial(&trial_journey("{ to: using, joins: paying }"));
    define_audiences(&mut world, "free");
    assert_eq!(outcome_and_emails_at(&mut world, "9d"), "lost upgrade");
}

#[test]
fn why_explains_that_a_joins_rule_has_not_fired_for_an_existing_member() {
    let explain = |world: &World| world.why("3d1h").ways[0].text.clone();
    let mut world = world_in_trial(&trial_journey(WON_TRANSITION));
    assert!(!explain(&world).contains("already"));
    world.step("3d1h", LATE_UPGRADE);
    assert!(explain(&world).contains("already in `paying`, which counts after"));
    let member = world_in_trial(&trial_journey("{ to: won, joins: free }"));
    assert!(explain(&member).contains("already in `free`, but this rule needs a new change"));
}
