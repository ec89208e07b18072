//! Membership after merges and unlinks.

use super::*;

/// Two customers with one order each, in an audience that needs two.
fn two_customers_with_one_order() -> World {
    let mut world = world("count(shop.order, 30d) >= 2");
    world.step("0s", "shop.order");
    send_from_device(&mut world, "shop.order");
    check(&mut world, &[("3d", "wait", false)]);
    world
}

#[test]
fn a_merge_sums_signal_counts_and_sends_a_join_notice_only_if_caused_by_a_live_signal() {
    let mut live = two_customers_with_one_order();
    check(&mut live, &[("3d", "app.login and=device:d1", true), ("4d", "wait", true)]);
    assert_eq!(notices(&live), ["joined 3d1m"]);
    assert_eq!(live.simulation.member_counts(), [("a".to_owned(), 1)]);

    let quiet: [fn(&mut World); 3] = [
        merge,
        |world| import(world, "app.login and=device:d1"),
        |world| send(world, "app.login and=device:d1 at=-2d", |_| {}),
    ];
    for merge in quiet {
        let mut world = two_customers_with_one_order();
        merge(&mut world);
        assert_eq!((is_member(&world), cause(&world)), (true, Some(ChangeCause::Merge)));
        assert_no_notices(&mut world);
    }
}

#[test]
fn a_merge_keeps_a_pending_notice_only_if_it_still_holds() {
    let mut holds = world(IS_PRO);
    holds.step("0s", SET_FREE_PLAN);
    holds.step("10s", "wait");
    send_from_device(&mut holds, SET_PRO_PLAN);
    merge(&mut holds);
    check(&mut holds, &[("1h", "wait", true)]);
    assert_eq!(notices(&holds), ["joined 1m10s"]);

    let mut overtaken = world(IS_PRO);
    send_from_device(&mut overtaken, SET_PRO_PLAN);
    overtaken.step("10s", SET_FREE_PLAN);
    merge(&mut overtaken);
    assert_no_notices(&mut overtaken);
}

#[test]
fn merging_two_audience_members_sends_no_notice_and_counts_one_member() {
    let mut world = world(IS_PRO);
    world.step("0s", SET_PRO_PLAN);
    send_from_device(&mut world, SET_PRO_PLAN);
    assert_eq!(world.simulation.member_counts(), [("a".to_owned(), 2)]);
    check(&mut world, &[("1h", "app.login and=device:d1", true), ("2h", "wait", true)]);
    assert_eq!(notices(&world), ["joined 1m", "joined 1m"]);
    assert_eq!(world.simulation.member_counts(), [("a".to_owned(), 1)]);
}

#[test]
fn a_count_that_is_added_after_a_merge_has_the_signals_of_both_records_once() {
    let mut world = world(IS_PRO);
    let order = SET_FREE_PLAN.replace("crm.updated", "shop.order");
    world.step("0s", &order);
    send_from_device(&mut world, &order);
    merge(&mut world);
    // This row has the same ID as the device's order, so it must not be counted again.
    import(&mut world, &order);
    save_audience(&mut world, "count(shop.order, 10d) == 2");
    assert_eq!(verdict(&world), MembershipVerdict::Member);
}

#[test]
fn a_count_without_merged_history_is_unknown_until_the_merged_signals_expire() {
    let mut world = world(IS_PRO);
    world.step("0s", SET_FREE_PLAN);
    world.step("20d", "wait");
    send_from_device(&mut world, &SET_FREE_PLAN.replace("crm.updated", "shop.order"));
    merge(&mut world);
    world.step("21d", "wait");

    let (audiences, customer) =
        backfill_without_merged_history(&world, "count(shop.order, 10d) < 1", &[]);
    let verdict_at =
        |time| audiences.explain("a", &customer, at(time)).expect("the audience").verdict;
    assert!(matches!(verdict_at("21d"), MembershipVerdict::Unknown(_)));
    assert!(matches!(verdict_at("29d"), MembershipVerdict::Unknown(_)));
    assert_eq!(verdict_at("31d"), MembershipVerdict::Member);
    assert!(customer.audiences.due().is_some_and(|due| due <= at("31d")));

    let (_, customer) = backfill_without_merged_history(&world, "happened(shop.order, 20d)", &[]);
    let is_member = customer.audiences.is_member(AudienceKey::from_name("a"), at("21d"));
    assert!(is_member, "the time of the last signal survives a merge");
}

#[test]
fn an_unlinked_customer_takes_their_signals_with_them() {
    let mut world = two_customers_with_one_order();
    merge(&mut world);
    world.simulation.unlink(&device()).expect("it is linked");
    assert!(!is_member(&world));
    assert_eq!(world.simulation.audiences_of(&device()), [""; 0]);
    assert_no_notices(&mut world);
    send_from_device(&mut world, "shop.order");
    assert_eq!(world.simulation.audiences_of(&device()), ["a"]);
}
