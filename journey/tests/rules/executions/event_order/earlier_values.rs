//! Whether a stage counts as passed depends on the values that the customer had when it was entered.
//!
//! A signal at time 30 arrives as it occurs. The others in these scripts arrive two hours later, so
//! catching up does not read that signal, and has only the values that they replace.

use super::passed_stages::dunning_until;
use super::script::{device, journey, run, time};
use crate::helper::key;
use proptest::prelude::*;
use proptest::sample::select;
use proptest::test_runner::RngSeed;
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::customers::turn::Changes;
use sojourn_journey::data::time::Span;
use sojourn_journey::executions::decide::Moment;
use std::sync::Arc;

#[track_caller]
fn check_subjects(condition: &str, rows: &[(&str, &str)]) {
    let dunning = dunning_until(condition);
    for (script, expected) in rows {
        assert_eq!(run(&dunning, script).sent_subjects(), *expected, "{condition}: {script}");
    }
}

#[test]
fn an_early_signal_that_repeats_a_value_withdraws_nothing() {
    check_subjects(
        "customer.plan == 'pro'",
        &[
            ("opened30,plan=pro +2h paid36,plan=pro failed35", "demand thanks"),
            ("opened30,plan=pro +2h paid36,plan=free paid37,plan=pro failed35", "demand thanks"),
            ("opened30,plan=free +2h paid36,plan=pro paid37,plan=pro failed35", "thanks"),
        ],
    );
    check_subjects(
        "has_tag('vip')",
        &[("opened30,tag=vip +2h paid36,tag=vip failed35", "demand thanks")],
    );
}

#[test]
fn an_early_signal_that_removes_an_absent_tag_withdraws_nothing() {
    check_subjects(
        "has_tag('owes') == false",
        &[
            ("opened30,tag=a +2h paid36,untag=owes failed35", "demand thanks"),
            ("opened30 +2h paid36,untag=owes uploaded37,tags=x failed35", "demand thanks"),
            ("opened30,tag=owes +2h paid36,untag=owes uploaded37,tags=x failed35", "thanks"),
        ],
    );
}

#[test]
fn the_earlier_value_decides_even_if_the_late_signal_does_not_carry_it() {
    check_subjects(
        "customer.plan != 'free'",
        &[
            ("opened30,plan=free +2h paid36,plan=pro failed35", "thanks"),
            ("opened30,plan=basic +2h paid36,plan=pro failed35", "demand thanks"),
            // The record ignored the change at 34, because it already had a newer value.
            ("opened30,plan=basic +2h paid36,plan=pro synced34,plan=free failed35", "thanks"),
            ("opened30,plan=free +2h paid36,plan=pro synced34,plan=a failed35", "demand thanks"),
        ],
    );
}

#[test]
fn an_earlier_value_is_known_even_if_it_was_set_a_year_ago() {
    let year_of_syncs = "+7d synced,tag=active ".repeat(52);
    for (plan, expected) in [("pro", "demand thanks"), ("free", "thanks")] {
        let script = format!("opened30,plan={plan} {year_of_syncs}");
        let year_later =
            run(&dunning_until("customer.plan == 'pro' && has_tag('active')"), &script);
        let failed_at = year_later.now().plus(Span::from_seconds(60));

        let script = format!("+2h paid,plan=pro,tag=active failed,at={failed_at}");
        assert_eq!(year_later.then(&script).sent_subjects(), expected, "{plan}");
    }
}

#[test]
fn an_early_signals_value_still_counts_after_an_import_overwrites_it() {
    check_subjects(
        "has_tag('vip') || customer.plan == 'pro'",
        &[
            ("opened30 +2h paid36,tags=vip uploaded37,tags=vip failed35", "thanks"),
            ("opened30 +2h paid36,plan=pro uploaded37,plan=pro failed35", "thanks"),
            ("opened30 +2h paid36,plan=free uploaded37,plan=pro failed35", "demand thanks"),
        ],
    );
}

#[test]
fn happened_knows_the_last_signal_before_the_early_one() {
    check_subjects(
        "\"happened($paid, 1d)\"",
        &[
            ("paid1 +2d opened paid +2h paid failed,at=07T14:00:00", "demand thanks"),
            ("paid1 +2d opened +2h paid failed,at=07T14:00:00", "thanks"),
            // The first payment was 20 hours old at the failure, but is 26 hours old on its arrival.
            ("paid30 opened30 +20h paid +6h failed,at=06T09:00:00", "demand thanks"),
        ],
    );
}

#[test]
fn a_condition_that_only_time_has_made_true_withdraws_nothing() {
    check_subjects(
        "\"!happened($paid, 30m)\"",
        &[("opened30 +2h paid34 paid36 failed35", "demand thanks")],
    );
}

#[test]
fn a_condition_that_also_reads_the_stage_still_withdraws_the_overtaken_message() {
    check_subjects(
        "has_tag('vip') && execution.stage == 'dunning'",
        &[("opened30 +2h paid36,tag=vip failed35", "thanks")],
    );
}

#[test]
fn consent_counts_from_when_it_was_given() {
    check_subjects(
        "customer.unsubscribed == false && has_tag('vip')",
        &[
            ("opened30,tag=vip +2h subscribed33 paid36,tag=vip failed35", "demand thanks"),
            ("opened30,tag=vip +2h subscribed36 failed35", "thanks"),
        ],
    );
}

#[test]
fn a_value_that_history_lacks_does_not_make_an_unrelated_signal_withdraw_a_message() {
    let merged = "opened30 synced,tag=vip,device +2h merge";
    let mut unlinked = run(&dunning_until("has_tag('vip')"), merged);
    unlinked.world.simulation.unlink(&device()).expect("a linked identifier");
    assert_eq!(unlinked.then("paid36,tag=buyer failed35").sent_subjects(), "demand thanks");
}

#[test]
fn a_value_from_an_unlinked_identifier_counts_from_the_merge() {
    for (script, expected) in [
        ("opened30 synced,tag=vip,device merge +2h", "demand thanks"),
        ("opened30 synced,tag=vip,device +2h merge", "thanks"),
    ] {
        let mut unlinked = run(&dunning_until("has_tag('vip')"), script);
        unlinked.world.simulation.unlink(&device()).expect("a linked identifier");
        let subjects = unlinked.then("paid36,tag=vip failed35").sent_subjects();
        assert_eq!(subjects, expected, "{script}");
    }
}

#[test]
fn an_earlier_value_that_was_not_kept_counts_as_absent() {
    // The second payment came an hour before the failure, but no journey was watching payments.
    let unwatched = run(&dunning_until("vars.paid"), "paid1 +2d opened paid +2h paid");
    let migrated = unwatched.migrate_to(&dunning_until("\"happened($paid, 1d)\""));
    assert_eq!(migrated.then("failed,at=07T14:00:00").sent_subjects(), "thanks");
}

#[test]
fn a_merge_combines_earlier_tags_even_if_only_an_early_signal_has_edited_them() {
    let whole_lists = "opened30,tags=vip +2h synced33,tags=a,device";
    check_subjects(
        "has_tag('vip')",
        &[
            (&format!("{whole_lists} paid36,tag=b merge failed35"), "demand thanks"),
            (&format!("{whole_lists} paid36,tag=b,device merge failed35"), "demand thanks"),
            (&format!("{whole_lists} paid36,untag=a merge failed35"), "demand thanks"),
            (
                &format!("{whole_lists} tagged36,tag=b merge paid37,tag=vip failed35"),
                "demand thanks",
            ),
            // No list had been edited, so the merge kept only the newer one.
            (&format!("{whole_lists} merge paid36,tag=vip failed35"), "thanks"),
            // The list at 20 is older than the customer's own, so it was ignored.
            (
                "opened30,tags=vip synced,plan=a,device +2h paid36,tag=b,device merge synced20,tags=x failed35",
                "demand thanks",
            ),
            ("opened30,tags=b +2h synced33,tags=a,device paid36,tag=vip merge failed35", "thanks"),
        ],
    );
}

#[test]
fn a_list_whose_earlier_value_is_unknown_removes_no_tags_in_a_merge() {
    for change in ["tag=b", "tags=b"] {
        let before_the_window =
            format!("opened30,tag=vip +1h synced33,tag=vip,device synced36,{change},device");
        let script = format!("{before_the_window} +4d merge paid37,tag=vip failed35");
        check_subjects("has_tag('vip')", &[(&script, "demand thanks")]);
    }
}

#[test]
fn a_merge_keeps_the_earlier_values_of_both_customers() {
    check_subjects(
        "has_tag('vip') || customer.plan == 'pro'",
        &[
            ("opened30,plan=pro +2h paid36,plan=pro,device merge failed35", "demand thanks"),
            ("opened30,plan=pro,device +2h paid36,plan=pro merge failed35", "demand thanks"),
            ("opened30,plan=free +2h paid36,plan=pro,device merge failed35", "thanks"),
            ("opened30,tag=vip +2h paid36,tag=vip,device merge failed35", "demand thanks"),
            ("opened30,tag=vip,device +2h paid36,tag=vip merge failed35", "demand thanks"),
            ("opened30,tag=a,device +2h paid36,tag=vip merge failed35", "thanks"),
            // The earlier values are combined as the merge itself combines them.
            (
                "opened30,tag=vip +2h synced33,tags=a,device paid36,tag=vip,device merge failed35",
                "demand thanks",
            ),
            (
                "opened30,plan=pro synced,plan=,device +2h merge paid36,plan=pro failed35",
                "demand thanks",
            ),
            (
                "opened30,tag=vip synced,tag=a,device synced,untag=vip,device +2h merge paid36,tag=vip failed35",
                "thanks",
            ),
        ],
    );
}

#[test]
fn earlier_values_are_known_after_a_hold_or_a_migration_and_include_imported_history() {
    check_subjects(
        "has_tag('vip')",
        &[
            ("opened30,tag=vip +2h hold paid36,tag=vip failed35 resume", "demand thanks"),
            ("opened30 +2h paid36,tag=vip synced1,tag=vip,imported failed35", "demand thanks"),
        ],
    );

    let before = run(&dunning_until("vars.paid"), "opened30,tag=vip +2h synced36,tag=vip");
    let migrated = before.migrate_to(&dunning_until("has_tag('vip')"));
    assert_eq!(migrated.then("failed35").sent_subjects(), "demand thanks");
}

#[test]
fn an_early_signal_ends_the_run_even_if_an_import_has_overwritten_its_value() {
    let dunning = journey(
        "entry: [{ on: $failed }]
stages:
  - { stage: dunning, transitions: [{ to: paid, when: customer.plan == 'pro' }] }
  - { stage: paid, enter: [{ email: { MAIL thanks } }], end: converted }",
    );
    let paid = run(&dunning, "synced3,plan=pro uploaded4,plan=pro failed1 failed2");
    assert_eq!(paid.sent_subjects(), "thanks");
}

#[test]
fn a_turn_keeps_the_values_that_it_replaces() {
    let world = run(&dunning_until("vars.paid"), "opened30,plan=pro").world;
    let customer = world.simulation.customer(&key()).expect("a customer");
    let mut changes = Changes::new(Arc::new(Customer::new(key())), Moment::now(time(31)));
    changes.keep_replaced_values(customer);
    assert!(changes.replaced.attributes.contains_key("plan"));
}

/// An option of a script's signal, and whether the customer then has the tag `vip`; `None` if that
/// stays as it was.
type TagEdit = (&'static str, Option<bool>);

const TAG_EDITS: &[TagEdit] = &[
    ("tag=vip", Some(true)),
    ("untag=vip", Some(false)),
    ("tags=vip", Some(true)),
    ("tags=other", Some(false)),
    ("tag=other", None),
];

/// Edits at times before and after the failure at 35, in any order.
fn timed_tag_edits() -> impl Strategy<Value = Vec<(u32, TagEdit)>> {
    let edits = [20, 30, 33, 34, 36, 37].map(|time| (Just(time), select(TAG_EDITS)));
    Vec::from(edits).prop_shuffle()
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: 1_000,
        rng_seed: RngSeed::Fixed(1),
        failure_persistence: None,
        ..ProptestConfig::default()
    })]

    #[test]
    fn the_demand_is_withdrawn_exactly_if_the_customer_got_the_tag_after_the_failure(
        edits in timed_tag_edits()
    ) {
        let has_tag_at = |time| {
            let results = edits.iter().filter_map(|(at, (_, result))| Some((*at, (*result)?)));
            results.filter(|(at, _)| *at <= time).max().is_some_and(|(_, has_tag)| has_tag)
        };
        let expected = match (has_tag_at(35), has_tag_at(37)) {
            (_, false) => "demand",
            (true, true) => "demand thanks",
            (false, true) => "thanks",
        };

        let signals = edits.iter().map(|(at, (option, _))| format!("synced{at},{option}"));
        let (on_time, late): (Vec<_>, Vec<_>) = signals.partition(|s| s.starts_with("synced30"));
        let script = format!("opened30 {} +2h {} failed35", on_time.join(" "), late.join(" "));
        check_subjects("has_tag('vip')", &[(&script, expected)]);
    }
}
