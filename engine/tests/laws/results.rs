//! Property tests of results: a shard's sums equal those of its records, and counting afterwards
//! gives the same results as counting live, without causing any action.

pub mod shop;

use crate::engine::Engine;
use crate::past::{customer, perform};
use crate::random::Random;
use crate::script::{self, Step, WORKSPACE};
use serde_json::json;
use shop::{DAY, Event, Shop, cart_journey, events, signal};
use sojourn_cluster::{Machine, Position};
use sojourn_engine::request::CustomerInput;
use sojourn_engine::results::{self, RevenueKey, WorkspaceSums};
use sojourn_engine::shard::replica::checkpoint::CheckpointLoader;
use sojourn_journey::customers::results::{CreditRule, RunOutcome};
use sojourn_journey::data::signal::{Identifier, Signal};
use sojourn_journey::data::time::{Span, Time};
use sojourn_journey::feature::{NEWEST_LEVEL, OLDEST_LEVEL};
use std::collections::BTreeMap;

/// The orders and the amount of each credit and currency, and the executions, those that reached the
/// goal and those that are pending.
type Totals = (BTreeMap<RevenueKey, (i64, i128)>, [i64; 3]);

/// A quarter of the usual seeds, because these scripts are long.
fn seeds() -> impl Iterator<Item = u64> {
    crate::seeds().step_by(4)
}

fn stored_sums(engine: &Engine) -> WorkspaceSums {
    results::with_sums(&engine.shard.context, WORKSPACE, WorkspaceSums::clone)
}

/// The shard's totals, which must be the same for all time as for all hours.
fn totals_of_sums(engine: &Engine) -> Totals {
    let sums = stored_sums(engine);
    let mut totals = Totals::default();
    for (key, series) in sums.revenue {
        assert_eq!(series.during(Time(0), Time(i64::MAX)), series.total());
        totals.0.insert(key, (series.total().orders, series.total().amount));
    }
    for goal in sums.goals.values() {
        assert_eq!(goal.counts.during(Time(0), Time(i64::MAX)), goal.counts.total());
        totals.1[0] += goal.counts.total().executions;
        totals.1[1] += goal.counts.total().reached;
        totals.1[2] += goal.counts.total().open;
    }
    totals
}

fn totals_of_records(engine: &Engine) -> Totals {
    let mut totals = Totals::default();
    for results in engine.records().iter().filter_map(|record| record.customer.results.as_ref()) {
        for order in results.orders.iter().filter(|order| order.counts()) {
            let credit = order.credit.as_ref().map(|credit| (credit.email.clone(), credit.rule));
            let key = RevenueKey { credit, currency: order.currency().to_owned() };
            let (orders, amount) = totals.0.entry(key).or_default();
            *orders += 1;
            *amount += i128::from(order.net());
        }
        for run in &results.runs {
            totals.1[0] += i64::from(run.outcome != RunOutcome::Uncounted);
            totals.1[1] += i64::from(matches!(run.outcome, RunOutcome::Reached { .. }));
            totals.1[2] += i64::from(matches!(run.outcome, RunOutcome::Open { .. }));
        }
    }
    totals
}

/// The sums that a restart, a snapshot or a restore would load from a checkpoint.
fn sums_in_checkpoint(engine: &Engine) -> WorkspaceSums {
    let index = engine.shard.context.state.lock().applied;
    let mut cut = engine.shard.machine.cut(Position { term: 1, node: 1, index }, true);
    let mut loader = CheckpointLoader::default();
    while let Some(chunk) = cut.next_chunk() {
        loader.read_chunk(&chunk).unwrap();
    }
    let state = loader.finish().unwrap();
    state.results.get(WORKSPACE).map(|results| results.sums.clone()).unwrap_or_default()
}

fn assert_sums_match_records(engine: &Engine, story: &str) {
    assert_eq!(totals_of_sums(engine), totals_of_records(engine), "{story}");
    assert_eq!(results::find_wrong_sums(&*engine.shard).unwrap(), [""; 0], "{story}");
}

#[test]
fn sums_equal_the_records_after_every_step() {
    let mut rules = Vec::new();
    for seed in seeds() {
        let mut shop = Shop::open();
        shop.count_purchases("total");
        let events = events(&mut Random(seed));
        for (index, event) in events.iter().enumerate() {
            shop.perform(event);
            let story = format!("seed {seed}, step {index}: {event:?}");
            assert_sums_match_records(&shop.engine, &story);
        }

        let credits = stored_sums(&shop.engine).revenue.into_keys();
        rules.extend(credits.map(|key| key.credit.map(|(_, rule)| rule)));
        shop.count_purchases("net");
        assert_sums_match_records(&shop.engine, &format!("seed {seed}, with other rules"));
        assert_eq!(sums_in_checkpoint(&shop.engine), stored_sums(&shop.engine), "seed {seed}");
    }
    assert!(rules.contains(&None) && rules.contains(&Some(CreditRule::Click)), "{rules:?}");
}

/// Each customer's orders with their credit, and the results of their executions.
fn describe_results(engine: &Engine) -> Vec<String> {
    let mut lines = Vec::new();
    for record in engine.records() {
        let key = &record.customer.key;
        let Some(results) = &record.customer.results else { continue };
        for order in &results.orders {
            let credit = order.credit.as_ref().map(|one| (one.rule, &one.email, one.execution));
            lines.push(format!("{key} {}: {} {credit:?}", order.id, order.net()));
        }
        for run in &results.runs {
            lines.push(format!("{key} {}: {:?}", run.execution, run.outcome));
        }
    }
    lines
}

/// The number of events in all timelines, which any entry, move or action would raise.
fn event_count(engine: &Engine) -> usize {
    engine.timelines().values().map(Vec::len).sum()
}

/// Lets three days pass, in which the cart journey ends and every change of membership settles.
fn settle(shop: &Shop) {
    shop.engine.advance(shop.engine.now().plus(Span::from_seconds(3 * DAY)));
}

fn set_level(shop: &mut Shop, level: u32) {
    shop.engine.change_catalog(|catalog| catalog.cluster.level = level);
}

#[test]
fn an_upgrade_counts_the_same_results_as_live_signals_and_causes_no_action() {
    let mut compared = 0;
    for seed in seeds() {
        let mut live = Shop::open();
        live.count_purchases("total");
        let mut upgraded = Shop::open();
        set_level(&mut upgraded, OLDEST_LEVEL);
        for event in events(&mut Random(seed)) {
            live.perform(&event);
            upgraded.perform(&event);
        }
        assert_eq!(describe_results(&upgraded.engine), [""; 0], "seed {seed}");

        settle(&live);
        settle(&upgraded);
        let events_before = event_count(&upgraded.engine);
        set_level(&mut upgraded, NEWEST_LEVEL);
        upgraded.thank_buyers();
        upgraded.count_purchases("total");
        settle(&upgraded);

        let expected = describe_results(&live.engine);
        assert_eq!(describe_results(&upgraded.engine), expected, "seed {seed}");
        assert_eq!(event_count(&upgraded.engine), events_before, "seed {seed}");
        assert_sums_match_records(&upgraded.engine, &format!("seed {seed}"));
        compared += expected.len();

        // A live first order does start the journey.
        let newcomer = vec![Identifier::new("user", "zoe").unwrap()];
        let order = signal(1_000, "shop.ordered", 0, json!({ "order": "new", "total": 5 }));
        perform(&mut upgraded.engine, &Step::Send(Signal { identifiers: newcomer, ..order }));
        settle(&upgraded);
        assert!(event_count(&upgraded.engine) > events_before, "seed {seed}");
    }
    assert!(compared > 0);
}

#[test]
fn a_recount_or_an_import_causes_no_action() {
    for seed in seeds() {
        let mut shop = Shop::open();
        shop.count_purchases("total");
        shop.thank_buyers();
        events(&mut Random(seed)).iter().for_each(|event| shop.perform(event));
        settle(&shop);
        let events_before = event_count(&shop.engine);

        shop.count_purchases("net");
        perform(&mut shop.engine, &cart_journey("1h"));
        let ordered_at = shop.engine.now().plus(Span::from_seconds(-DAY));
        for who in 0..3 {
            let order =
                signal(1_000 + who, "shop.ordered", who, json!({ "order": "old", "net": 5 }));
            let imported = Signal { history: true, time: Some(ordered_at), ..order };
            perform(&mut shop.engine, &Step::Send(imported));
            let record = shop.engine.customer(&customer(who)).unwrap();
            assert!(record.customer.purchases().count > 0, "seed {seed}");
        }
        perform(&mut shop.engine, &Step::EndHistory { wake: false });
        settle(&shop);

        assert_eq!(event_count(&shop.engine), events_before, "seed {seed}");
        assert_sums_match_records(&shop.engine, &format!("seed {seed}"));
    }
}

fn order(id: usize, who: usize, total: i64) -> Event {
    let data = json!({ "order": id, "total": total, "currency": "EUR" });
    Event::Script(Step::Send(signal(id, "shop.ordered", who, data)))
}

/// The amount of each credit rule, in whole euros.
fn revenue_by_rule(engine: &Engine) -> Vec<(Option<CreditRule>, i128)> {
    let sums = stored_sums(engine).revenue.into_iter();
    let rule = |key: RevenueKey| key.credit.map(|(_, rule)| rule);
    sums.map(|(key, series)| (rule(key), series.total().amount / 1_000_000)).collect()
}

#[test]
fn a_late_click_and_a_merge_move_an_order_to_the_email_that_earned_it() {
    let mut shop = Shop::open();
    shop.count_purchases("total");
    let at = |minutes: i64| {
        Event::Script(Step::Advance(script::start().plus(Span::from_seconds(60 * minutes))))
    };
    let cart = Event::Script(Step::Send(signal(1, "shop.cart", 0, json!({}))));
    for event in
        [cart, Event::Deliver { is_tracked: true }, at(10), order(2, 0, 30), order(3, 1, 8)]
    {
        shop.perform(&event);
    }
    assert_eq!(revenue_by_rule(&shop.engine), [(None, 38)]);

    shop.perform(&at(20));
    shop.perform(&Event::Click { who: 0, delay: 15 * 60 });
    assert_eq!(revenue_by_rule(&shop.engine), [(None, 8), (Some(CreditRule::Click), 30)]);

    shop.perform(&Event::Script(Step::Merge { from: customer(1), into: customer(0) }));
    assert_eq!(revenue_by_rule(&shop.engine), [(Some(CreditRule::Click), 38)]);

    shop.perform(&Event::Script(Step::Unlink(customer(1))));
    assert_eq!(revenue_by_rule(&shop.engine), [(None, 8), (Some(CreditRule::Click), 30)]);
}

#[test]
fn an_email_of_an_execution_that_began_long_before_is_credited_to_its_version() {
    for runs_again in [false, true] {
        let mut shop = Shop::open();
        shop.count_purchases("total");
        let text = "journey: tips
reentry: { mode: after_exit }
entry: [{ on: shop.joined }]
stages:
  - { stage: waiting, transitions: [{ to: advised, after: 7d }] }
  - stage: advised
    enter: [{ email: { to: '{{ customer.email }}', subject: Tips, text: Hello. } }]
    end: neutral";
        perform(&mut shop.engine, &Step::Publish("tips", text.to_owned()));
        let join = |id| Event::Script(Step::Send(signal(id, "shop.joined", 0, json!({}))));
        let day = |days: i64| {
            Event::Script(Step::Advance(script::start().plus(Span::from_seconds(days * DAY))))
        };
        for event in [join(1), day(7), Event::Deliver { is_tracked: false }, day(8)] {
            shop.perform(&event);
        }
        if runs_again {
            perform(&mut shop.engine, &Step::Publish("tips", text.replace("7d", "9d")));
            shop.perform(&join(2));
        }
        shop.perform(&order(3, 0, 30));

        let credits = stored_sums(&shop.engine).revenue.into_keys().filter_map(|key| key.credit);
        let emails = Vec::from_iter(credits.map(|(email, _)| (email.journey, email.version)));
        assert_eq!(emails, [("tips".to_owned(), 1)], "runs again: {runs_again}");
    }
}

#[test]
fn evicted_records_are_recounted_and_erased_without_leaving_amounts() {
    let mut shop = Shop::open();
    shop.perform(&order(1, 0, 30));
    shop.perform(&order(2, 1, 8));
    shop.engine.advance(shop.engine.now().plus(Span::from_seconds(3_660 * DAY)));
    for who in [0, 1] {
        shop.engine.submit(&customer(who), CustomerInput::Evict);
    }

    shop.count_purchases("total");
    assert_eq!(revenue_by_rule(&shop.engine), [(None, 38)]);
    assert_eq!(shop.engine.shard.context.state.lock().evicted, 2);

    shop.perform(&Event::Erase(0));
    assert_eq!(revenue_by_rule(&shop.engine), [(None, 8)]);
    assert_eq!(results::find_wrong_sums(&*shop.engine.shard).unwrap(), [""; 0]);

    let decisions = shop.engine.decisions();
    let erasure = decisions.iter().find(|decision| decision.erasure().is_some()).unwrap();
    assert!(erasure.change.is_empty() && erasure.returned.is_none(), "{erasure:?}");
}

#[test]
fn verification_finds_a_record_that_the_sums_lack() {
    let mut shop = Shop::open();
    shop.count_purchases("total");
    shop.perform(&order(1, 0, 30));

    let hash = sojourn_engine::record_id::RecordId::from_key(WORKSPACE, &customer(0)).hash;
    shop.engine.shard.context.state.lock().bucket_mut(hash).unwrap().clear();
    assert_eq!(results::find_wrong_sums(&*shop.engine.shard).unwrap(), [WORKSPACE]);
}
