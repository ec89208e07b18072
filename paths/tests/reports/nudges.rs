//! Whom a generated nudge emails.

use super::drafts::{Path, hourly_log, log_of, query, signal, time_at};
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::test_runner::{RngSeed, TestRunner};
use serde_json::{Value, json};
use sojourn_journey::data::signal::Signal;
use sojourn_journey::data::time::Time;
use sojourn_journey::data::value::Value as Field;
use sojourn_journey::language::compile::{CompileContext, Journey};
use sojourn_journey::language::compiled::CompiledJourney;
use sojourn_journey::testing::simulate::Simulation;
use sojourn_paths::draft::{DraftSource, Nudge, NudgeOptions, NudgeReplay, RevenueRule};
use sojourn_paths::{Log, Query, report};
use std::sync::Arc;

/// The steps in their order, and then the goal.
const STEPS: [&str; 4] = ["view", "cart", "address", "paid"];
const DAY: i64 = 24;

fn shop_log() -> Log {
    hourly_log(&[
        "view cart address paid",
        "view cart view",
        "view cart email.opened",
        "view cart order.cancelled",
    ])
}

fn generate(log: &Log, config: &Value, step: &str, options: NudgeOptions<'_>) -> Nudge {
    let query = query(config.clone());
    Nudge::with_options(DraftSource::new(log, None, &query), step, step, options).unwrap()
}

fn compile(nudge: &Nudge) -> Arc<CompiledJourney> {
    let checked = Journey::compile(&nudge.text, &CompileContext::default()).expect(&nudge.text);
    Arc::new(checked.compiled)
}

/// The shop's nudges at these steps. Each waits for two hours.
fn nudges(steps: &[&str]) -> Vec<Arc<CompiledJourney>> {
    let config = json!({ "goals": "paid" });
    let at = |step: &&str| generate(&shop_log(), &config, step, NudgeOptions::default());
    steps.iter().map(at).map(|nudge| compile(&nudge)).collect()
}

/// The number of emails to each of some customers, who all send the same signals. `view:home` is a
/// `view` whose page is `home`.
fn emails_after(
    journeys: &[Arc<CompiledJourney>],
    customers: usize,
    signals: &[(&str, Time, Option<Time>)],
) -> Vec<usize> {
    let mut simulation = Simulation::new(journeys.to_vec(), "test");
    for (id, &(step, arrival, time)) in signals.iter().enumerate() {
        let (kind, page) = step.split_once(':').unwrap_or((step, ""));
        simulation.advance(arrival);
        for customer in 0..customers {
            let data = [("page".to_owned(), Field::String(page.to_owned()))].into();
            simulation.signal(&Signal { data, ..signal(customer, id, kind, time) });
        }
    }
    simulation.advance(time_at(100 * DAY));

    let count = |customer: usize| {
        let address = format!("c{customer}@example.org");
        simulation.actions().iter().filter(|sent| sent.action.to == address).count()
    };
    (0..customers).map(count).collect()
}

/// Like [`emails_after`], for steps that arrive on time and in the path's order.
fn emails_on_path(
    journeys: &[Arc<CompiledJourney>],
    customers: usize,
    path: &[(&str, i64)],
) -> Vec<usize> {
    let timed = (1..).zip(path).map(|(number, &(step, hour))| {
        let time = Time(time_at(hour).0 + number * 1_000);
        (step, time, Some(time))
    });
    emails_after(journeys, customers, &Vec::from_iter(timed))
}

/// The most emails that any of 20 customers gets on a path, since some are held out.
fn most_emails(journeys: &[Arc<CompiledJourney>], path: &[(&str, i64)]) -> usize {
    emails_on_path(journeys, 20, path).into_iter().max().unwrap()
}

#[test]
fn a_nudge_waits_a_day_if_the_log_has_only_dates() {
    let log = log_of(&[vec![("lead", 0), ("won", 0)], vec![("lead", 24)]]);
    let without_goal = Query::default();
    let source = DraftSource::new(&log, None, &without_goal);
    assert_eq!(Nudge::new(source, "nudge", "lead", None).unwrap().wait_seconds, 86_400);
}

#[test]
fn a_nudge_sends_one_email_to_each_stalled_customer_outside_the_holdout() {
    let emails = emails_on_path(&nudges(&["cart"]), 20, &[("view", 0), ("cart", 1), ("cart", 9)]);
    assert_eq!(emails.iter().max(), Some(&1));
    assert!((10..20).contains(&emails.iter().sum::<usize>()), "{emails:?}");
}

#[test]
fn only_a_further_step_the_goal_or_a_cancellation_ends_a_nudge() {
    let cart = nudges(&["cart"]);
    for (next, emails) in
        [("view", 1), ("email.opened", 1), ("address", 0), ("paid", 0), ("order.cancelled", 0)]
    {
        assert_eq!(most_emails(&cart, &[("cart", 0), (next, 1)]), emails, "{next}");
    }
}

#[test]
fn a_nudge_skips_customers_who_continued_even_if_their_signals_arrive_out_of_order() {
    let cart = nudges(&["cart"]);
    // Each signal has its hour of arrival, and perhaps the hour that it reports.
    let emails = |signals: &[(&'static str, i64, Option<i64>)]| {
        let timed = signals.iter().map(|&(kind, at, hour)| (kind, time_at(at), hour.map(time_at)));
        emails_after(&cart, 20, &Vec::from_iter(timed)).into_iter().sum::<usize>()
    };
    for next in ["address", "paid"] {
        for late in [1, 47, 49, 500] {
            let swapped = [(next, 1, Some(1)), ("cart", late, Some(0))];
            assert_eq!(emails(&swapped), 0, "{swapped:?}");
        }
        let retried = [("cart", 1, Some(0)), (next, 2, Some(2)), ("cart", 3, Some(1))];
        assert_eq!(emails(&retried), 0, "{retried:?}");
        for hour in [None, Some(0)] {
            assert_eq!(emails(&[(next, 0, hour), ("cart", 1, hour)]), 0, "{next}");
        }
    }
}

#[test]
fn the_limit_of_30_days_counts_the_emails_of_all_nudges_and_not_entries() {
    let cart = nudges(&["cart"]);
    let after_buying = [("cart", 0), ("address", 1), ("paid", 1), ("cart", 3 * DAY)];
    assert_eq!(most_emails(&cart, &after_buying), 1);
    assert_eq!(most_emails(&cart, &[("cart", 0), ("paid", 5), ("cart", 29 * DAY)]), 1);
    assert_eq!(most_emails(&cart, &[("cart", 0), ("paid", 5), ("cart", 31 * DAY)]), 2);

    let slowly = [("view", 0), ("cart", DAY), ("address", 2 * DAY)];
    assert_eq!(most_emails(&nudges(&STEPS[..3]), &slowly), 1);
}

#[test]
fn a_nudge_does_not_email_the_holdout_of_another() {
    let path = [("view", 0), ("cart", DAY)];
    let from_first = emails_on_path(&nudges(&["view"]), 20, &path);
    assert!(from_first.contains(&0));
    assert_eq!(emails_on_path(&nudges(&["view", "cart"]), 20, &path), from_first);
}

#[test]
fn only_the_nudge_whose_claim_arrives_first_sends_its_email() {
    let log = shop_log();
    let query = query(json!({ "goals": "paid" }));
    let named = |name: &str| Nudge::new(DraftSource::new(&log, None, &query), name, "cart", None);
    let both = ["first", "second"].map(|name| compile(&named(name).unwrap()));
    assert_eq!(most_emails(&both, &[("cart", 0)]), 1);

    // A simulation delivers a claim at once, so this one is withheld until another has arrived.
    let mut delayed = named("first").unwrap();
    delayed.text = delayed.text.replace("type: path_finder.nudge.claimed", "type: withheld");
    let delayed = [compile(&delayed)];
    let stage_after_claim_by = |nudge: &str| {
        let mut simulation = Simulation::new(delayed.to_vec(), "test");
        simulation.advance(time_at(0));
        simulation.signal(&signal(0, 0, "cart", None));
        simulation.advance(time_at(3));
        let data = [("nudge".to_owned(), Field::String(nudge.to_owned()))].into();
        simulation.signal(&Signal { data, ..signal(0, 1, "path_finder.nudge.claimed", None) });
        simulation.executions().next().unwrap().visit.stage.clone()
    };
    assert_eq!(stage_after_claim_by("second"), "skipped");
    assert!(["nudged", "watching"].contains(&stage_after_claim_by("first").as_str()));
}

#[test]
fn someone_who_has_reached_the_goal_is_nudged_only_if_customers_reach_it_again() {
    let emails_on_return = |paths: &[&str]| {
        let config = json!({ "goals": "subscribed" });
        let nudge = generate(&hourly_log(paths), &config, "pricing", NudgeOptions::default());
        let nudge = [compile(&nudge)];
        assert_eq!(most_emails(&nudge, &[("pricing", 0)]), 1);
        most_emails(&nudge, &[("pricing", 0), ("subscribed", 1), ("pricing", 40 * DAY)])
    };
    assert_eq!(emails_on_return(&["pricing subscribed pricing", "pricing"]), 0);
    assert_eq!(emails_on_return(&["pricing subscribed subscribed", "pricing"]), 0);
    assert_eq!(emails_on_return(&["pricing subscribed pricing subscribed", "pricing"]), 1);
}

#[test]
fn going_back_starts_a_new_attempt_only_after_the_deadline() {
    let cart = nudges(&["cart"]);
    assert_eq!(most_emails(&cart, &[("cart", 0), ("address", 1), ("cart", 6 * DAY)]), 0);
    assert_eq!(most_emails(&cart, &[("cart", 0), ("address", 1), ("cart", 8 * DAY)]), 1);
}

#[test]
fn a_nudge_on_a_page_tells_earlier_pages_from_further_ones() {
    let log = hourly_log(&["view:home view:cart view:address view:thanks", "view:home view:cart"]);
    let config = json!({ "goals": "thanks", "step_name": "event.page" });
    let cart = [compile(&generate(&log, &config, "cart", NudgeOptions::default()))];

    assert_eq!(most_emails(&cart, &[("view:cart", 0), ("view:home", 1)]), 1);
    for further in ["view:address", "view:thanks"] {
        assert_eq!(most_emails(&cart, &[("view:cart", 0), (further, 1), ("view:cart", 5)]), 0);
        assert_eq!(most_emails(&cart, &[(further, 0), ("view:cart", 5)]), 0);
    }
}

#[test]
fn imported_history_does_not_enter_a_nudge() {
    let mut simulation = Simulation::new(nudges(&["cart"]), "test");
    simulation.advance(time_at(1));
    simulation.signal(&Signal { history: true, ..signal(0, 0, "cart", Some(time_at(0))) });
    assert_eq!(simulation.executions().count(), 0);

    simulation.signal(&signal(0, 1, "cart", Some(time_at(1))));
    assert_eq!(simulation.executions().count(), 1);
}

#[test]
fn a_replay_counts_those_who_stall_including_those_who_went_back() {
    let nudge = generate(&shop_log(), &json!({ "goals": "paid" }), "cart", NudgeOptions::default());
    assert_eq!(nudge.wait_seconds, 7_200);
    let expected = NudgeReplay { customers: 4, stalled: 2, emailed: 2, is_estimated: false };
    assert_eq!(nudge.replay, expected);
}

#[test]
fn a_nudge_has_a_link_and_revenue_and_ignores_imported_history() {
    let config = json!({ "goals": "paid" });
    let rule = |kind: &str, amount: &str| RevenueRule {
        on: vec![kind.to_owned()],
        amount: amount.to_owned(),
        ..RevenueRule::default()
    };
    let rules = [rule("won", "signal.data.value"), rule("paid", "signal.data.total")];
    let link = Some("https://shop.example/?a={{b}}");
    let options = NudgeOptions { link, revenue_rules: &rules, ..NudgeOptions::default() };

    let nudge = generate(&shop_log(), &config, "cart", options);
    assert!(nudge.text.contains("https://shop.example/?a=%7B%7Bb%7D%7D"), "{}", nudge.text);
    let goal = compile(&nudge).signal_goal.clone().unwrap();
    assert_eq!(goal.amount.as_deref(), Some("signal.data.total"));
    assert!(nudge.text.contains("history: false"), "{}", nudge.text);
}

/// Each visit has its step's rank and its hour.
type Visits = Vec<(usize, i64)>;

/// The step at which the report counts a single path as lost.
fn step_of_loss(path: &Path<'_>) -> Option<String> {
    let query = query(json!({ "goals": "paid", "order": &STEPS[..3] }));
    let log = log_of(std::slice::from_ref(path));
    let progress = report::compute("goal_progress", &log, &query).unwrap();
    let mut steps = progress["steps"].as_object().unwrap().iter();
    steps.find(|(_, step)| step["stopped"] == 1).map(|(name, _)| name.clone())
}

#[test]
fn visits_to_earlier_steps_change_neither_the_loss_nor_the_nudge() {
    let all = nudges(&STEPS[..3]);
    let visits = |ranks: usize| vec((0..ranks, 0..40_i64), 1..6);
    let config = ProptestConfig { cases: 64, rng_seed: RngSeed::Fixed(1), ..Default::default() };

    let law = |(taken, added): (Visits, Visits)| {
        let with_added = |is_earlier: &dyn Fn(usize, i64) -> bool| -> Path<'static> {
            let earlier = added.iter().filter(|(rank, hour)| is_earlier(*rank, *hour));
            let mut path = Vec::from_iter(taken.iter().chain(earlier).copied());
            path.sort_by_key(|(_, hour)| *hour);
            path.into_iter().map(|(rank, hour)| (STEPS[rank], hour)).collect()
        };
        let original = with_added(&|_, _| false);

        // Steps before the furthest one, at any time.
        let furthest = taken.iter().map(|(rank, _)| *rank).max().unwrap();
        let expected = (furthest < 3).then(|| STEPS[furthest].to_owned());
        prop_assert_eq!(step_of_loss(&original), expected.clone());
        prop_assert_eq!(step_of_loss(&with_added(&|rank, _| rank < furthest)), expected);

        // Steps before a nudge's own, at any time.
        for own in 1..3 {
            let one = &all[own..=own];
            let longer = with_added(&|rank, _| rank < own);
            prop_assert_eq!(emails_on_path(one, 2, &longer), emails_on_path(one, 2, &original));
        }

        // With a nudge on every step: returns from wherever the customer has got by then.
        let is_return =
            |rank: usize, hour: i64| taken.iter().any(|&(other, at)| other > rank && at <= hour);
        let emails = emails_on_path(&all, 2, &original);
        prop_assert!(emails.iter().all(|emails| *emails <= 1));
        prop_assert_eq!(emails_on_path(&all, 2, &with_added(&is_return)), emails);
        Ok(())
    };
    TestRunner::new(config).run(&(visits(4), visits(3)), law).unwrap();
}
