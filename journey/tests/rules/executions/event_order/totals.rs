//! A signal of an entry type counts towards the totals of exactly one run.

use super::script::{check_paths, journey, run};

/// Gives a voucher once the numbers of the `bought` signals add up to 20.
const VOUCHER_JOURNEY: &str = "
entry: [{ on: $bought }]
variables: { spent: { on: $bought, from: '(has(vars.spent) ? vars.spent : 0) + signal.data.n' } }
stages:
  - { stage: collecting, transitions: [{ to: rewarded, when: vars.spent >= 20 }] }
  - { stage: rewarded, end: converted }";

#[test]
fn a_late_purchase_does_not_collect_those_that_an_earlier_run_has_counted() {
    let second_run = run(&journey(VOUCHER_JOURNEY), "bought5 bought7 bought8 bought1");
    assert_eq!(second_run.path(), "collecting rewarded | collecting");
    assert_eq!(second_run.variable("spent"), "1");

    // The purchase of 7 is too small to start a run, but has been counted.
    let from_nine = VOUCHER_JOURNEY
        .replace("[{ on: $bought }]", "[{ on: $bought, where: signal.data.n != 7 }]");
    assert_eq!(run(&journey(&from_nine), "bought5 bought7 bought8 bought1").variable("spent"), "1");
}

#[test]
fn a_stale_purchase_counts_towards_the_total_but_fires_no_trigger() {
    let rewarded = run(&journey(VOUCHER_JOURNEY), "bought15 bought6");
    assert_eq!(rewarded.path(), "collecting rewarded");
    assert_eq!(rewarded.variable("spent"), "21");

    let on_repeat = journey(&VOUCHER_JOURNEY.replace("when: vars.spent >= 20", "on: $bought"));
    check_paths(&on_repeat, &[("bought15 bought6", "collecting")]);
}

#[test]
fn an_update_that_ended_a_run_also_ends_the_one_that_a_late_update_starts() {
    let dunning = journey(
        "entry: [{ on: $updated, where: signal.data.key == 'overdue' }]
exit: [{ on: $updated, where: signal.data.key == 'settled', outcome: settled }]
stages: [{ stage: dunning }]",
    );
    check_paths(
        &dunning,
        &[(
            "updated1,key=overdue updated3,key=settled updated2,key=overdue",
            "dunning (settled) | dunning (settled)",
        )],
    );
}

#[test]
fn a_counter_neither_keeps_an_update_from_a_later_run_nor_counts_it_there() {
    let dunning = journey(
        "entry: [{ on: $updated, where: signal.data.key == 'overdue' }]
exit: [{ on: $updated, where: signal.data.key == 'settled', outcome: settled }]
variables: { updates: { on: $updated, from: '(has(vars.updates) ? vars.updates : 0) + 1' } }
stages: [{ stage: dunning }]",
    );
    let second_run =
        run(&dunning, "updated1,key=overdue updated3,key=settled updated2,key=overdue");
    assert_eq!(second_run.path(), "dunning (settled) | dunning (settled)");
    assert_eq!(second_run.variable("updates"), "1");
}

#[test]
fn a_stale_purchase_changes_only_totals_and_the_values_that_derive_from_them() {
    let journey = journey(
        "entry: [{ on: $bought }]
variables:
  spent: { on: $bought, from: '(has(vars.spent) ? vars.spent : 0) + signal.data.n' }
  points: { from: vars.spent * 2 }
  basket: { on: $bought, from: 'has(signal.data.key) ? signal.data.key : vars.basket' }
  share: { on: $bought, from: signal.data.n * vars.spent }
stages: [{ stage: collecting }]",
    );
    let late = run(&journey, "bought10,key=new bought2,key=old");
    let values = ["spent", "points", "basket", "share"].map(|name| late.variable(name));
    assert_eq!(values, ["12", "24", "new", "100"]);
}
