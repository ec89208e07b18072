//! Audience membership, and the changes that are announced to journeys.

mod history;
mod merges;
mod purchases;

use crate::helper::{START, World, at, compile, key, signal};
use sojourn_journey::customers::activity::HistoryCollector;
use sojourn_journey::customers::audience::{
    Audience, AudienceKey, Audiences, ChangeCause, DateEntries, MembershipVerdict, SavedAudience,
    parse_notice_type,
};
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::data::signal::{IMPORT_SOURCE, IMPORTED, Identifier, Signal};
use sojourn_journey::data::time::{Span, Time};
use sojourn_journey::linking::Settings;
use std::sync::Arc;

const JOURNEY: &str = "
journey: greet
reentry: { mode: after_exit }
entry: [{ joins: a, per_day: 10 }]
exit: [{ leaves: a }]
stages:
  - { stage: inside, transitions: [{ to: done, on: app.done }] }
  - { stage: done, end: done }
";
const IS_PRO: &str = "customer.plan == 'pro'";
const IS_DORMANT: &str = "!happened(app.login, 14d)";
const SET_PRO_PLAN: &str = r#"crm.updated attributes={"plan":"pro"}"#;
const SET_FREE_PLAN: &str = r#"crm.updated attributes={"plan":"free"}"#;

fn audience(when: &str) -> Arc<Audience> {
    let text = format!("audience: a\nwhen: \"{when}\"");
    Arc::new(Audience::parse(&text).unwrap_or_else(|problems| panic!("{when}: {problems:?}")))
}

fn save_audience(world: &mut World, when: &str) {
    world.simulation.put_audience(audience(when)).expect("there is room");
}

/// A simulation with the audience `a`, and a journey that listens to it.
fn world(when: &str) -> World {
    let mut world = World::new(&[JOURNEY]);
    world.simulation.keep_timelines();
    world.simulation.link_identifiers(Settings {
        names: vec!["id".to_owned(), "device".to_owned()],
        ..Settings::default()
    });
    save_audience(&mut world, when);
    world
}

fn device() -> Identifier {
    Identifier::new("device", "d1").expect("an identifier")
}

/// Sends a signal now. `change` sets any fields that the step notation cannot express.
fn send(world: &mut World, text: &str, change: impl FnOnce(&mut Signal)) {
    let now = world.simulation.clock().expect("a time");
    let mut signal = signal(text, &format!("{text} {now}"), now);
    change(&mut signal);
    world.simulation.signal(&signal);
}

fn send_from_device(world: &mut World, text: &str) {
    send(world, text, |signal| signal.identifiers = vec![device()]);
}

fn import(world: &mut World, text: &str) {
    send(world, text, |signal| signal.history = true);
}

fn merge(world: &mut World) {
    world.simulation.merge(&device(), &key()).expect("both exist");
}

fn is_member(world: &World) -> bool {
    world.simulation.audiences_of(&key()) == ["a"]
}

/// Runs the steps, checking after each whether the customer is a member.
#[track_caller]
fn check(world: &mut World, steps: &[(&str, &str, bool)]) {
    for (when, what, expected) in steps {
        world.step(when, what);
        assert_eq!(is_member(world), *expected, "{when} {what}");
    }
}

/// The notices so far, with their times since the start.
fn notices(world: &World) -> Vec<String> {
    world
        .simulation
        .notices()
        .iter()
        .filter_map(|notice| {
            let word = if parse_notice_type(&notice.signal.kind)?.1 { "joined" } else { "left" };
            Some(format!("{word} {}", notice.at.since(Time(START))))
        })
        .collect()
}

fn customer(world: &World) -> &Customer {
    world.simulation.customer(&key()).expect("a record")
}

fn cause(world: &World) -> Option<ChangeCause> {
    let entry = customer(world).audiences.get(AudienceKey::from_name("a"));
    entry.map(|entry| entry.cause)
}

fn verdict(world: &World) -> MembershipVerdict {
    let audiences = world.simulation.audiences();
    let now = world.simulation.clock();
    audiences.explain("a", customer(world), now.expect("a time")).expect("the audience").verdict
}

/// The audiences with `when` as `a`, and the customer after a backfill that finds only the orders
/// at `own_orders`. It cannot read merged records, like every backfill before level 10.
fn backfill_without_merged_history(
    world: &World,
    when: &str,
    own_orders: &[&str],
) -> (Audiences, Customer) {
    let now = world.simulation.clock().expect("a time");
    let audiences = world.simulation.audiences().with_audience(audience(when), now);
    let mut customer = customer(world).clone();

    let mut fill = audiences.start_backfill(&customer);
    for time in own_orders {
        fill.add("shop.order", at(time), None);
    }
    fill.mark_merged_history_missing(&customer);
    audiences.catch_up(&mut customer, fill, now);
    (audiences, customer)
}

/// Waits for any pending notices, and checks that none was sent.
#[track_caller]
fn assert_no_notices(world: &mut World) {
    let now = world.simulation.clock().expect("a time");
    world.simulation.advance(now.plus(Span::from_seconds(600)));
    assert_eq!(notices(world), [""; 0]);
    assert_eq!(world.simulation.executions().count(), 0);
}

#[test]
fn an_unknown_or_failing_condition_excludes_the_customer() {
    const ATTRIBUTE_UPDATE: &str = r#"crm.updated attributes={"name":"Ada"}"#;
    for when in ["customer.plan != 'pro'", "!(customer.plan == 'pro')"] {
        let mut world = world(when);
        check(&mut world, &[("0s", ATTRIBUTE_UPDATE, false)]);
        assert_eq!(verdict(&world), MembershipVerdict::Unknown(vec!["customer.plan".into()]));
        check(&mut world, &[("1s", SET_FREE_PLAN, true)]);
    }
    let mut failing = world("!(customer.plan > 5)");
    check(&mut failing, &[("0s", SET_PRO_PLAN, false)]);
    assert!(matches!(verdict(&failing), MembershipVerdict::Error(_)));
    let mut either = world("customer.plan == 'pro' || customer.name == 'Ada'");
    check(&mut either, &[("0s", ATTRIBUTE_UPDATE, true)]);
}

#[test]
fn a_new_signup_is_not_dormant_until_the_period_has_passed() {
    let mut world = world(IS_DORMANT);
    check(&mut world, &[("0s", SET_FREE_PLAN, false), ("13d23h59m59s", "wait", false)]);
    assert!(matches!(verdict(&world), MembershipVerdict::Unknown(_)));
    assert_eq!(customer(&world).audiences.due(), Some(at("14d")));
    check(&mut world, &[("14d", "wait", true), ("15d", "app.login", false)]);
    check(&mut world, &[("29d", "wait", false), ("30d", "wait", true)]);
    assert_eq!(notices(&world), ["joined 14d1m", "left 15d1m", "joined 29d1m0.000001s"]);
}

#[test]
fn a_signal_without_a_journey_creates_a_customer_only_if_an_audience_uses_its_type() {
    let mut world = world(IS_DORMANT);
    world.step("0s", "web.page.viewed");
    assert!(world.simulation.customer(&key()).is_none());
    check(&mut world, &[("10d", "app.login", false), ("20d", "wait", false)]);
    assert_eq!(customer(&world).audiences.record().known_since, Some(at("10d")));
}

#[test]
fn a_signal_that_no_audience_reads_leaves_memberships_unchanged() {
    let mut world = world(IS_DORMANT);
    world.step("0s", "app.login");
    let before = customer(&world).audiences.clone();
    world.step("1d", SET_PRO_PLAN);
    assert_eq!(customer(&world).audiences, before);
}

#[test]
fn membership_changes_when_the_clock_passes_a_date_compared_with_now() {
    let mut world =
        world("timestamp(customer.ends) - duration('24h') < now && now < timestamp(customer.ends)");
    let ends = |when| format!(r#"crm.updated attributes={{"ends":"{}"}}"#, at(when));
    check(&mut world, &[("0s", &ends("3d"), false), ("2d", "wait", false), ("2d1s", "wait", true)]);
    check(
        &mut world,
        &[("2d1h", &ends("9d"), false), ("8d1h", "wait", true), ("9d", "wait", false)],
    );
    world.step("10d", "wait");
    let expected = ["joined 2d1m0.000001s", "left 2d1h1m", "joined 8d1m0.000001s", "left 9d1m"];
    assert_eq!(notices(&world), expected);
    assert_eq!(customer(&world).audiences.due(), None);
}

#[test]
fn audiences_react_to_identifiers_and_to_indirectly_referenced_attributes() {
    const ATTRIBUTE_UPDATE: &str = r#"crm.updated attributes={"field":"plan"}"#;
    let mut world = world("customer[customer.field] == 'pro'");
    check(
        &mut world,
        &[
            ("0s", ATTRIBUTE_UPDATE, false),
            ("1s", SET_PRO_PLAN, true),
            ("2s", SET_FREE_PLAN, false),
        ],
    );
    save_audience(&mut world, "has(customer.email)");
    check(&mut world, &[("3s", "app.login and=email:ada@example.org", true)]);
}

#[test]
fn a_windowed_count_expires_matching_signals_at_most_one_percent_late() {
    let mut world = world("count(shop.order, 100d, signal.data.total > 100) >= 2");
    check(
        &mut world,
        &[
            ("0s", r#"shop.order {"total":150} id=first"#, false),
            ("1d", r#"shop.order {"total":150} id=first"#, false),
            ("2d", r#"shop.order {"total":100}"#, false),
            ("3d", "shop.order", false),
            ("4d", r#"shop.order {"total":101}"#, true),
            ("100d", "wait", true),
            ("101d", "wait", false),
        ],
    );
}

#[test]
fn a_sum_adds_decimals_exactly_whatever_their_order() {
    let mut world = world("sum(shop.order, 30d, signal.data.total) == 0.3");
    check(
        &mut world,
        &[
            ("10d", r#"shop.order {"total":0.1}"#, false),
            ("10d", r#"shop.order {"total":5} at=-31d"#, false),
            ("10d", r#"shop.order {"total":"0.2"} at=-5d"#, true),
            ("35d", "wait", true),
            ("36d", "wait", false),
        ],
    );
}

#[test]
fn a_tally_stays_small_however_many_signals_it_counts() {
    let mut world = world("count(app.view, 100h) >= 200");
    for number in 1..=600 {
        world.step(&format!("{}m", number * 20), "app.view");
    }
    assert!(is_member(&world));
    let tallies = &customer(&world).audiences.record().tallies;
    assert!(tallies.len() == 1 && tallies[0].slots.len() <= 101, "{tallies:?}");
}

#[test]
fn a_membership_change_reverted_within_the_settle_period_sends_no_notice() {
    let mut world = world(IS_PRO);
    check(
        &mut world,
        &[("0s", SET_PRO_PLAN, true), ("59s", SET_FREE_PLAN, false), ("1h", SET_PRO_PLAN, true)],
    );
    check(
        &mut world,
        &[("2h", SET_FREE_PLAN, false), ("2h30s", SET_PRO_PLAN, true), ("3h", "wait", true)],
    );
    assert_eq!(notices(&world), ["joined 1h1m"]);
}

#[test]
fn saving_an_audience_backfills_from_history_and_sends_no_notices() {
    let mut world = world(IS_PRO);
    world.step("0s", SET_FREE_PLAN);
    world.step("1d", r#"shop.order {"total":70}"#);
    world.step("2d", r#"shop.order {"total":40}"#);
    save_audience(&mut world, "sum(shop.order, 10d, signal.data.total) > 100");
    assert_eq!((is_member(&world), cause(&world)), (true, Some(ChangeCause::Definition)));
    save_audience(&mut world, IS_PRO);
    assert!(!is_member(&world));
    save_audience(&mut world, "happened(shop.order, 10d)");
    assert_no_notices(&mut world);
    // Later changes are announced as usual.
    check(&mut world, &[("13d", "wait", false)]);
    assert_eq!(notices(&world), ["left 12d1m0.000001s"]);
}

#[test]
fn a_delayed_sweep_evaluates_membership_as_of_when_the_audience_was_saved() {
    let mut world = world(IS_PRO);
    world.step("0s", SET_FREE_PLAN);
    world.step("13d23h", "wait");
    world.simulation.save_audience(audience(IS_DORMANT)).expect("there is room");
    world.step("14d1h", "wait");
    world.simulation.sweep();
    check(&mut world, &[("14d1h", "wait", true)]);
    assert_eq!(notices(&world), ["joined 14d1h"]);
}

#[test]
fn an_audience_edit_keeps_a_pending_notice_only_if_it_is_still_true() {
    for (when, expected) in [("customer.plan != 'free'", 1), ("customer.plan == 'team'", 0)] {
        let mut world = world(IS_PRO);
        world.step("0s", SET_PRO_PLAN);
        save_audience(&mut world, when);
        world.step("1h", "wait");
        assert_eq!(notices(&world).len(), expected, "{when}");
    }
}

#[test]
fn a_signal_over_a_day_old_causes_no_notice() {
    let mut world = world(IS_PRO);
    check(&mut world, &[("2d", &format!("{SET_PRO_PLAN} at=-1d1s"), true)]);
    assert_eq!(cause(&world), Some(ChangeCause::Past));
    assert_no_notices(&mut world);
    check(&mut world, &[("3d", &format!("{SET_FREE_PLAN} at=-1d"), false), ("4d", "wait", false)]);
    assert_eq!(notices(&world), ["left 3d1m"]);
}

#[test]
fn imported_history_updates_measures_and_known_since_without_notices() {
    let mut world = world(IS_DORMANT);
    check(&mut world, &[("0s", SET_FREE_PLAN, false)]);
    import(&mut world, "web.signup at=-20d");
    assert_eq!((is_member(&world), cause(&world)), (true, Some(ChangeCause::Past)));
    import(&mut world, "app.login at=-15d");
    assert!(is_member(&world), "the period is measured from the present");
    import(&mut world, "app.login at=-10d");
    world.simulation.end_history(true);
    assert!(!is_member(&world));
    assert_no_notices(&mut world);
    check(&mut world, &[("5d", "wait", true)]);
    assert_eq!(notices(&world), ["joined 4d1m0.000001s"]);
}

#[test]
fn publishing_a_journey_does_not_enrol_existing_members() {
    let mut world = World::new(&[]);
    save_audience(&mut world, IS_PRO);
    world.step("0s", SET_PRO_PLAN);
    assert_eq!(cause(&world), Some(ChangeCause::Unheard));
    world.simulation.publish(compile(JOURNEY));
    assert_no_notices(&mut world);
}

#[test]
fn a_notice_over_a_day_late_is_dropped_and_counted() {
    for (back, expected, dropped) in
        [("1d1m", ChangeCause::Live, 0), ("1d1m1s", ChangeCause::Late, 1)]
    {
        let mut world = world(IS_PRO);
        world.step("0s", SET_PRO_PLAN);
        world.simulation.skip_to(at(back));
        check(&mut world, &[("2d", "wait", true)]);
        assert_eq!(cause(&world), Some(expected));
        assert_eq!(customer(&world).audiences.record().dropped, dropped);
        assert_eq!(world.simulation.executions().count(), 1 - dropped as usize);
    }
}

#[test]
fn a_restore_drops_the_notices_that_became_due_before_it() {
    let mut world = world(IS_DORMANT);
    world.step("0s", "app.login");
    let saved: Vec<SavedAudience> = world.simulation.audiences().all().to_vec();
    let restored = Audiences::new(saved, DateEntries::default(), Some((100, at("14d1h"))));
    let mut customer = customer(&world).clone();
    let now = at("14d2h");
    let fill = restored.start_backfill(&customer);
    restored.catch_up(&mut customer, fill, now);
    assert_eq!(restored.take_notice(&mut customer, now), None);
    assert!(customer.audiences.is_member(AudienceKey::from_name("a"), now));
    assert_eq!(customer.audiences.due(), None);
}

#[test]
fn notices_delayed_by_a_long_hold_after_a_restore_are_dropped_unless_admitted() {
    let mut world = world(IS_DORMANT);
    world.step("0s", "app.login");
    // The customer joins on day 14, and the hold ends on day 17.
    for (resumed, admits, now, is_delivered) in [
        ("13d", false, "17d", false),
        ("13d", true, "17d", true),
        ("13d", true, "19d", false),
        ("15d", true, "17d", false),
    ] {
        let saved = world.simulation.audiences().all().to_vec();
        let mut restored = Audiences::new(saved, DateEntries::default(), Some((100, at(resumed))));
        if admits {
            restored = restored.with_held_notices_admitted(at("17d"));
        }
        let mut customer = customer(&world).clone();
        let fill = restored.start_backfill(&customer);
        restored.catch_up(&mut customer, fill, at(now));
        let notice = restored.take_notice(&mut customer, at(now));
        assert_eq!(notice.is_some(), is_delivered, "{resumed} {admits} {now}");
    }
}

#[test]
fn an_entry_refused_after_an_audience_join_is_recorded() {
    let mut world = world(IS_PRO);
    check(
        &mut world,
        &[
            ("0s", SET_PRO_PLAN, true),
            ("1h", SET_FREE_PLAN, false),
            ("2h", SET_PRO_PLAN, true),
            ("3h", "wait", true),
        ],
    );
    assert_eq!(cause(&world), Some(ChangeCause::Refused));
    assert_eq!(world.simulation.executions().count(), 1);
}

#[test]
fn a_workspace_has_room_for_200_audiences_and_50_measures() {
    let mut world = World::new(&[]);
    let mut save = |number: usize, when: &str| {
        let text = format!("audience: a{number}\nwhen: {when}");
        let audience = Arc::new(Audience::parse(&text).expect("an audience"));
        world.simulation.save_audience(audience).err().unwrap_or_default()
    };
    let counting = |days: usize| format!("count(shop.order, {days}d) > 1");
    for number in 1..=50 {
        assert_eq!(save(number, &counting(number)), "");
    }
    assert!(save(51, &counting(51)).contains("the limit is 50"));
    assert_eq!(save(50, &counting(51)), "", "an edit frees the measure that it replaces");
    for number in 51..=200 {
        assert_eq!(save(number, &counting(1)), "");
    }
    assert!(save(201, "customer.vip").contains("at most 200 audiences"));
    assert_eq!(save(200, "customer.vip"), "");
}
