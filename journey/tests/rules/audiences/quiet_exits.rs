//! Exit rules still apply when a membership changes without a notice, as after an import or an edit
//! to the audience.

use crate::helper::{World, at, compile, key, signal};
use sojourn_journey::customers::activity::HistoryCollector;
use sojourn_journey::customers::audience::{
    Audience, Audiences, DateEntries, MembershipRecord, QuietChangeTiming, SavedAudience,
};
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::customers::plan::{Catalog, JourneyState};
use sojourn_journey::customers::turn::{
    self, FetchedData, PreparedTurn, RecordBeforeTurn, SignalDelivery, TurnContext, TurnInput,
};
use sojourn_journey::data::reading::ParsingRules;
use sojourn_journey::data::signal::Signal;
use sojourn_journey::executions::decide::{self, Moment};
use sojourn_journey::executions::execution::{Execution, Status};
use sojourn_journey::language::compiled::CompiledJourney;
use std::sync::Arc;

const OFFER_JOURNEY: &str = "
journey: offer
entry: [{ on: a.start }]
exit: [{ leaves: free, outcome: converted }]
stages:
  - { stage: invited, leave: [{ log: left }], transitions: [{ to: offered, after: 1d }, { to: offered, on: a.asked }] }
  - { stage: offered, enter: [{ log: coupon }], end: lost }
";
const LATE_UPGRADE: &str = r#"a.set attributes={"plan":"pro"} at=-26h"#;

fn define_audience(world: &mut World, plan: &str) {
    let audience =
        Audience::parse(&format!("{{ audience: free, when: customer.plan == '{plan}' }}"));
    world.simulation.put_audience(Arc::new(audience.expect("an audience"))).expect("room");
}

/// A customer on a plan, whose run starts on day 3.
fn world_started_on_plan(journey: &str, plan: &str) -> World {
    let mut world = World::new(&[journey]);
    define_audience(&mut world, "free");
    world.step("0s", &format!(r#"a.set attributes={{"plan":"{plan}"}}"#));
    world.step("3d", "a.start");
    world.step("3d1h", "wait");
    world
}

/// The run's status and outcome, and the number of its actions.
fn run_summary_at<'a>(world: &'a mut World, when: &str) -> (Status, Option<&'a str>, usize) {
    world.step(when, "wait");
    let run = world.execution();
    (run.status, run.outcome.as_deref(), world.simulation.actions().len())
}

const RUNNING: (Status, Option<&str>, usize) = (Status::Active, None, 0);
/// The only action is the stage's `leave` action.
const CONVERTED: (Status, Option<&str>, usize) = (Status::Exited, Some("converted"), 1);
const LOST_AFTER_OFFER: (Status, Option<&str>, usize) = (Status::Completed, Some("lost"), 2);

#[test]
fn leaving_an_audience_through_late_or_imported_data_ends_the_run_after_the_settle_period() {
    for history in [false, true] {
        let mut world = world_started_on_plan(OFFER_JOURNEY, "free");
        let mut upgrade = signal(LATE_UPGRADE, "upgrade", at("3d1h"));
        upgrade.history = history;
        world.simulation.signal(&upgrade);
        assert_eq!(run_summary_at(&mut world, "3d1h59s"), RUNNING);
        assert_eq!(run_summary_at(&mut world, "3d1h1m"), CONVERTED);
        assert_eq!(world.simulation.actions()[0].action.place, "stage/invited/leave/0");
    }
}

#[test]
fn a_run_exits_only_if_its_customer_left_the_audience_and_the_exit_condition_holds() {
    let conditional =
        OFFER_JOURNEY.replace("leaves: free", "leaves: free, when: customer.plan == 'gold'");
    for (journey, plan, next) in [
        (OFFER_JOURNEY, "free", r#"a.set attributes={"plan":"free"}"#),
        (OFFER_JOURNEY, "free", r#"a.set attributes={"plan":"free"} at=-25h"#),
        (OFFER_JOURNEY, "team", "wait"),
        (&conditional, "free", "wait"),
    ] {
        let mut world = world_started_on_plan(journey, plan);
        world.step("3d1h", LATE_UPGRADE);
        world.step("3d1h30s", next);
        assert_eq!(run_summary_at(&mut world, "5d"), LOST_AFTER_OFFER, "{plan} {next}");
    }
}

#[test]
fn a_held_run_whose_customer_left_the_audience_exits_before_its_overdue_timer_fires() {
    let mut world = world_started_on_plan(OFFER_JOURNEY, "free");
    world.step("3d1h", "hold");
    world.step("3d1h", LATE_UPGRADE);
    assert_eq!(run_summary_at(&mut world, "5d").0, Status::Held);
    world.step("5d", "resume");
    assert_eq!(run_summary_at(&mut world, "5d"), CONVERTED);
}

#[test]
fn a_run_exits_even_if_an_outage_drops_the_leave_notice() {
    let mut world = world_started_on_plan(&OFFER_JOURNEY.replace("1d", "9d"), "free");
    world.step("3d1h", r#"a.set attributes={"plan":"pro"}"#);
    world.simulation.skip_to(at("5d"));
    assert_eq!(run_summary_at(&mut world, "5d"), CONVERTED);
}

#[test]
fn a_run_excluded_by_an_audience_edit_exits_at_its_next_move_unless_reverted() {
    let exited = (Status::Exited, None, 0);
    for (plan, next, expected) in [
        ("typo", "wait", exited),
        ("typo", "a.asked", exited),
        ("typo", "override offered", LOST_AFTER_OFFER),
        ("free", "wait", LOST_AFTER_OFFER),
    ] {
        let mut world = world_started_on_plan(OFFER_JOURNEY, "free");
        define_audience(&mut world, "typo");
        world.step("3d2h", "a.viewed");
        assert_eq!(run_summary_at(&mut world, "3d3h"), RUNNING);
        define_audience(&mut world, plan);
        world.step("3d4h", next);
        assert_eq!(run_summary_at(&mut world, "5d"), expected, "{plan} {next}");
    }
}

/// A catalog with one journey, after an upgrade.
struct UpgradedCatalog(Arc<CompiledJourney>, Audiences);

impl Catalog for UpgradedCatalog {
    fn live(&self, _: &str) -> Option<(u32, Arc<CompiledJourney>)> {
        Some((1, self.0.clone()))
    }

    fn version(&self, _: &str, _: u32) -> Option<Arc<CompiledJourney>> {
        Some(self.0.clone())
    }

    fn journeys_starting_on(&self, _: &str) -> Vec<String> {
        Vec::new()
    }

    fn state(&self, _: &str) -> JourneyState {
        JourneyState::Active
    }

    fn audiences(&self) -> &Audiences {
        &self.1
    }
}

#[test]
fn a_quiet_join_before_level_11_ends_the_run_at_its_next_move_after_the_upgrade() {
    let journey = OFFER_JOURNEY.replace("leaves: free", "joins: free");
    let mut world = world_started_on_plan(&journey, "team");
    world.step("3d1h", r#"a.set attributes={"plan":"free"} at=-26h"#);
    let mut customer = world.simulation.customer(&key()).expect("a record").clone();
    let record = customer.audiences.record().clone();
    customer.audiences =
        MembershipRecord { quiet_changes: Vec::new(), tracks_joins: false, due: None, ..record }
            .into();
    let customer = Arc::new(customer);

    for (next, expected) in [("a.asked", Status::Exited), ("a.viewed", Status::Active)] {
        let after = decide_with_record(&world, &journey, &customer, next);
        assert_eq!((after.status, after.owed.len()), (expected, 0), "{next}");
    }
}

#[test]
fn leaving_an_audience_before_level_11_fires_no_transition_but_keeps_a_pending_exit() {
    let by_transition = OFFER_JOURNEY.replace("leaves: free", "on: a.paid");
    let by_transition = by_transition.replace("on: a.asked", "leaves: free");
    for (journey, outcome) in [(by_transition.as_str(), None), (OFFER_JOURNEY, Some("converted"))] {
        let mut world = world_started_on_plan(journey, "free");
        world.step("3d1h", LATE_UPGRADE);
        let mut customer = world.simulation.customer(&key()).expect("a record").clone();
        let mut record = customer.audiences.record().clone();
        record.quiet_changes[0].timing = QuietChangeTiming::Settled;
        customer.audiences = MembershipRecord { tracks_joins: false, due: None, ..record }.into();

        let after = decide_with_record(&world, journey, &Arc::new(customer), "a.viewed");
        assert_eq!((after.visit.stage.as_str(), after.outcome.as_deref()), ("invited", outcome));
        assert!(after.owed.is_empty(), "an upgrade causes no actions");
    }
}

#[test]
fn an_audience_leave_from_before_the_upgrade_ends_a_run_without_transition_actions() {
    let journey =
        OFFER_JOURNEY.replace("leaves: free", "on: a.paid").replace("on: a.asked", "leaves: free");
    let mut world = world_started_on_plan(&journey, "free");
    world.step("3d1h", LATE_UPGRADE);
    let mut customer = world.simulation.customer(&key()).expect("a record").clone();
    let mut record = customer.audiences.record().clone();
    record.quiet_changes[0].timing = QuietChangeTiming::SettledBeforeUpgrade;
    customer.audiences = MembershipRecord { due: None, ..record }.into();

    let after = decide_with_record(&world, &journey, &Arc::new(customer), "a.viewed");
    assert_eq!((after.status, after.owed.len()), (Status::Completed, 0));
}

/// The world's run after the signal `next`, if the cluster has stored `customer`.
fn decide_with_record(
    world: &World,
    journey: &str,
    customer: &Arc<Customer>,
    next: &str,
) -> Execution {
    let saved = world.simulation.audiences().all().to_vec();
    let audiences = Audiences::new(saved, DateEntries::new(Vec::new()), None);
    let catalog = UpgradedCatalog(compile(journey), audiences);
    let context = TurnContext {
        workspace: "default",
        catalog: &catalog,
        key: &key(),
        record: Some(RecordBeforeTurn {
            customer,
            executions: &[Arc::new(world.execution().clone())],
            last_at: at("3d1h"),
            is_vacant: false,
        }),
        moment: Moment::now(at("3d2h")),
        clock: None,
        is_swept: &|| true,
        activity: Some(&customer.activity),
        fetched: &FetchedData::default(),
    };
    state_after(&context, &catalog.0, world.execution(), &signal(next, "next", at("3d2h")))
}

fn state_after(
    context: &TurnContext<'_>,
    journey: &CompiledJourney,
    run: &Execution,
    next: &Signal,
) -> Execution {
    let delivery = SignalDelivery::unrestricted(next);
    let Ok(PreparedTurn::Ask(prepared)) = turn::prepare(context, TurnInput::Signal(delivery))
    else {
        panic!("the signal does not reach the run");
    };
    let input = decide::ExecutionInput::Signal(next);
    let decided =
        decide::decide_and_evolve(journey, run, prepared.customer(), input, context.moment);
    decided.expect("a decision").1
}

#[test]
fn a_customer_who_joined_and_left_before_the_upgrade_exits_at_the_next_move() {
    let free = |rules| {
        let text = "{ audience: free, when: customer.plan == 'free' }";
        Arc::new(Audience::parse_with(text, rules).expect("an audience"))
    };
    let offer = OFFER_JOURNEY.replace("1d", "9d");
    let joining = offer.replace("on: a.start", "joins: free, per_day: 9");
    let mixed = offer.replace("on: a.start", "on: a.start }, { joins: free, per_day: 9");
    let conditional =
        joining.replace("leaves: free", "leaves: free, when: customer.plan != 'staff'");
    let members = offer.replace("on: a.start", "on: a.set, when: in_audience('free')");

    for (journey, plan, then, next, expected) in [
        (&mixed, "free", LATE_UPGRADE, "a.asked", Status::Exited),
        (&mixed, "team", "a.start", "a.asked", Status::Completed),
        (&conditional, "free", LATE_UPGRADE, "a.asked", Status::Exited),
        (&members, "free", LATE_UPGRADE, "a.asked", Status::Exited),
        (&joining, "free", LATE_UPGRADE, "a.asked", Status::Exited),
        (&joining, "free", LATE_UPGRADE, "a.viewed", Status::Active),
        (&joining, "free", "wait", "a.asked", Status::Completed),
        (&offer, "team", "a.start", "a.asked", Status::Completed),
    ] {
        let mut world = World::new(&[journey]);
        world.simulation.put_audience(free(ParsingRules::Earlier)).expect("room");
        world.step("0s", &format!(r#"a.set attributes={{"plan":"{plan}"}}"#));
        world.step("3d", then);
        assert_eq!(run_summary_at(&mut world, "4d"), RUNNING);

        let saved = SavedAudience {
            audience: free(ParsingRules::Current),
            revision: 2,
            at: at("0s"),
            has_listeners: true,
        };
        let audiences = Audiences::new(vec![saved], DateEntries::new(Vec::new()), None);
        let catalog =
            UpgradedCatalog(compile(journey), audiences.with_parsing_upgrade(3, at("4d")));
        let customer = Arc::new(world.simulation.customer(&key()).expect("a record").clone());
        let next = signal(next, "next", at("5d"));
        let moment = Moment::now(at("5d"));
        let mut fill = catalog.1.start_backfill(&customer);
        for notice in world.simulation.notices().iter().filter(|notice| !notice.parts.is_empty()) {
            fill.add(&notice.signal.kind, notice.at, None);
        }

        for is_swept in [false, true] {
            let context = TurnContext {
                workspace: "default",
                catalog: &catalog,
                key: &key(),
                record: Some(RecordBeforeTurn {
                    customer: &customer,
                    executions: &[Arc::new(world.execution().clone())],
                    last_at: at("3d"),
                    is_vacant: false,
                }),
                moment,
                clock: None,
                is_swept: &|| is_swept,
                activity: Some(&customer.activity),
                fetched: &FetchedData { fill: Some(fill.clone()), ..FetchedData::default() },
            };
            let after = state_after(&context, &catalog.0, world.execution(), &next);
            assert_eq!(after.status, expected, "{plan} {then}");
        }
    }
}
