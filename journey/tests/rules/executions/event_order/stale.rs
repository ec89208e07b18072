//! A stale signal moves nothing.

use super::script::{check_paths, journey, run};
use super::{ORDER_JOURNEY, SUBSCRIPTION_JOURNEY, TOTAL_VARIABLE, with_trigger};

#[test]
fn a_signal_dated_over_five_minutes_before_its_run_started_is_stale() {
    check_paths(
        &journey(ORDER_JOURNEY),
        &[
            ("placed6 paid,at=05T08:55:00", "placed paid"),
            ("placed6 paid,at=05T08:54:59", "placed"),
            ("placed6 cancelled1", "placed"),
            ("placed6 hold paid1 resume", "placed"),
            // This entry arrives at the instant at which it occurs.
            ("placed30 paid1", "placed"),
        ],
    );
    check_paths(&with_trigger("all: [$a, $b]"), &[("go5 a1 b6", "one")]);
}

#[test]
fn a_signal_is_stale_only_if_it_and_the_entry_both_have_full_timestamps() {
    check_paths(
        &journey(ORDER_JOURNEY),
        &[
            ("placed paid1", "placed paid"),
            ("pause placed +1h activate paid1", "placed paid"),
            ("placed6 paid,at=03T00:00:00", "placed paid"),
            ("placed,at=05T00:00:00 paid,at=03T09:00:00", "placed paid"),
        ],
    );
    check_paths(
        &journey(SUBSCRIPTION_JOURNEY),
        &[
            ("opened0 failed1 paid failed2", "active dunning active dunning"),
            ("opened0 failed1 hold paid resume failed2", "active dunning active dunning"),
            ("opened0 failed1 paid3 failed,at=04T00:00:00", "active dunning active dunning"),
        ],
    );
}

#[test]
fn a_signal_dated_before_entry_advances_only_the_first_run_of_its_instance_key() {
    check_paths(
        &journey(&format!("instance_key: signal.data.key{ORDER_JOURNEY}")),
        &[
            ("placed6,key=a paid1,key=a", "placed paid"),
            ("placed6,key=a paid1", "placed"),
            (
                "placed2,key=b declined3,key=b placed6,key=a paid1,key=a",
                "placed declined | placed paid",
            ),
            ("placed2,key=a declined3,key=a placed6,key=a paid1,key=a", "placed declined | placed"),
        ],
    );
}

#[test]
fn a_signal_cannot_return_the_customer_to_a_stage_that_a_later_signal_left() {
    check_paths(
        &journey(SUBSCRIPTION_JOURNEY),
        &[
            ("opened0 failed1 paid3 failed2", "active dunning active"),
            ("opened0 paid3 failed1 failed2", "active dunning active"),
            ("opened0 failed1 paid3 +5d failed2", "active dunning active"),
            ("opened0 failed1 +1d paid3 failed2", "active dunning final active"),
            ("opened0 hold failed1 paid3 failed2 resume", "active dunning active"),
            ("opened0 failed1 paid3 failed2,device merge", "active dunning active"),
            ("opened0 failed1 paid3 +5d failed2,device merge", "active dunning active"),
            ("opened0 failed1 paid2 failed4 paid3", "active dunning active dunning"),
            ("opened0 failed1 paid2 failed3", "active dunning active dunning"),
            ("opened0 failed1 >active failed2", "active dunning active dunning"),
        ],
    );
}

#[test]
fn a_late_signal_cannot_reenter_a_stage_even_if_a_condition_would_leave_it_at_once() {
    let by_status = SUBSCRIPTION_JOURNEY.replace("on: $paid", "when: $status == 'paid'");
    let paid = run(&journey(&by_status), "opened0 failed1 paid3 failed2");
    assert_eq!(paid.path(), "active dunning active");
    assert_eq!(paid.sent_subjects(), "demand");
}

#[test]
fn a_late_signal_that_loops_back_to_the_current_stage_is_not_stale() {
    let loops = journey(
        "entry: [{ on: $go }]
stages:
  - { stage: idle, transitions: [{ to: idle, on: $ping }, { to: thanks, on: $paid }] }
  - { stage: thanks, transitions: [{ to: idle, when: $n > 0 }] }",
    );
    check_paths(
        &loops,
        &[
            ("go0 ping3 ping2", "idle idle idle"),
            ("go0 paid3 paid2", "idle thanks idle thanks idle"),
        ],
    );
}

#[test]
fn a_stale_signals_receipt_says_why_nothing_moved() {
    for (script, reason) in [
        ("opened5 failed1", "before the run started at 2026-01-05T08:50:00Z"),
        ("opened0 failed1 paid3 failed2", "would undo the move to `active` that `shop.order.paid`"),
    ] {
        let receipt = run(&journey(SUBSCRIPTION_JOURNEY), script).receipt;
        assert!(receipt.starts_with("refused: stale:") && receipt.contains(reason), "{receipt}");
    }
}

#[test]
fn a_stale_signal_sets_variables_only_within_lookback() {
    for (lookback, total) in [("", "9"), ("lookback: 30m", "13"), ("lookback: 1h", "14")] {
        let journey = journey(&format!("{lookback}\n{TOTAL_VARIABLE}{ORDER_JOURNEY}"));
        assert_eq!(run(&journey, "placed6 item9 item4 item1").variable("total"), total);
    }
}

#[test]
fn conditions_see_a_stale_signals_attributes_and_its_facts_within_lookback() {
    check_paths(
        &with_trigger("when: customer.plan == 'pro'"),
        &[("go6 a1,plan=pro", "one two"), ("next2 go6 a1,plan=pro", "one two")],
    );
    check_paths(
        &(with_trigger("when: $key == 'a'") + "lookback: 30m"),
        &[("go6 a4,key=a", "one two"), ("go6 a1,key=a", "one")],
    );
}
