//! Membership when history is imported, incomplete or expired.

use super::*;

#[test]
fn a_contacts_known_since_time_is_their_first_import() {
    let mut world = World::new(&[]);
    for (when, plan) in [("0s", SET_FREE_PLAN), ("20d", SET_PRO_PLAN)] {
        world.step(when, "wait");
        send(&mut world, plan, |signal| {
            signal.kind = IMPORTED.into();
            signal.source = IMPORT_SOURCE.into();
        });
    }
    save_audience(&mut world, IS_DORMANT);
    assert!(is_member(&world));
}

#[test]
fn a_condition_on_two_incomplete_counts_is_unknown() {
    let mut world = world(IS_PRO);
    world.step("0s", &SET_FREE_PLAN.replace("crm.updated", "shop.order"));
    send_from_device(&mut world, &SET_FREE_PLAN.replace("crm.updated", "shop.order"));
    world.step("1h", "shop.order");
    world.step("2h", "wait");
    merge(&mut world);
    world.step("1d", "wait");
    // Two orders are visible, and the condition would also hold for very many, but the customer has
    // three.
    let when = "count(shop.order, 10d) > 5 || count(shop.order, 20d) < 3";
    let (audiences, customer) = backfill_without_merged_history(&world, when, &["0s", "1h"]);
    let explained = audiences.explain("a", &customer, at("1d")).expect("the audience");
    assert!(matches!(explained.verdict, MembershipVerdict::Unknown(_)));
}

#[test]
fn a_period_added_after_history_expired_counts_from_the_retention_cutoff() {
    let mut world = world(IS_PRO);
    world.step("0s", SET_FREE_PLAN);
    let mut customer = customer(&world).clone();
    let now = at("100d");
    let audiences = world.simulation.audiences().with_audience(audience(IS_DORMANT), now);
    let mut fill = audiences.start_backfill(&customer);
    fill.mark_truncated_at(at("95d"));
    audiences.catch_up(&mut customer, fill, now);
    assert!(!customer.audiences.is_member(AudienceKey::from_name("a"), now));
    assert_eq!(customer.audiences.due(), Some(at("109d")));
}

#[test]
fn a_join_is_not_announced_if_only_an_expiring_history_gap_causes_it() {
    const FEW_ORDERS: &str = "count(shop.order, 200d) < 2";
    let save = |when: &str, revision: u64, at: Time| {
        let saved = SavedAudience { audience: audience(when), revision, at, has_listeners: true };
        Audiences::new(vec![saved], DateEntries::default(), None)
    };
    for (when, edit, is_announced) in [
        (FEW_ORDERS, None, false),
        (FEW_ORDERS, Some("count(shop.order, 150d) < 2"), false),
        ("sum(shop.order, 200d, signal.data.n) < 9", None, false),
        ("!happened(shop.order, 200d, signal.data.n > 9)", None, false),
        // The last order has expired but its time is kept, so the condition is known to become true
        // on day 205.
        ("!happened(shop.order, 200d)", None, true),
    ] {
        let mut world = world(IS_PRO);
        world.step("0s", SET_FREE_PLAN);
        let mut customer = customer(&world).clone();
        let now = at("100d");
        let mut audiences = save(when, 1_000, now);
        let mut fill = audiences.start_backfill(&customer);
        fill.add_expired_signal("shop.order", at("5d"));
        audiences.catch_up(&mut customer, fill, now);
        assert!(!customer.audiences.is_member(AudienceKey::from_name("a"), now), "{when}");

        let now = at("206d");
        if let Some(edit) = edit {
            audiences = save(edit, 1_001, now);
        }
        let fill = audiences.start_backfill(&customer);
        audiences.catch_up(&mut customer, fill, now);
        let entry = customer.audiences.get(AudienceKey::from_name("a")).expect(when);
        assert!(entry.member, "{when}");
        assert_eq!(entry.has_pending_notice(), is_announced, "{when}");
    }
}

#[test]
fn a_history_gap_in_a_deleted_audience_does_not_suppress_another_audiences_join_notice() {
    let save = |audience: Arc<Audience>, revision: u64, at: Time| SavedAudience {
        audience,
        revision,
        at,
        has_listeners: true,
    };
    let lapsed = audience("!happened(shop.order, 200d)");
    let few = Audience::parse("audience: few\nwhen: count(shop.order, 300d) < 2").expect("valid");
    let mut world = world(IS_PRO);
    world.step("0s", SET_FREE_PLAN);
    let mut customer = customer(&world).clone();
    let now = at("100d");
    let both = vec![save(lapsed.clone(), 1_000, now), save(Arc::new(few), 1_001, now)];
    let audiences = Audiences::new(both, DateEntries::default(), None);
    let mut fill = audiences.start_backfill(&customer);
    fill.add_expired_signal("shop.order", at("5d"));
    audiences.catch_up(&mut customer, fill, now);

    // The customer's last order becomes 200 days old on day 205. Before their record is updated,
    // one audience is deleted and the other is saved again.
    let now = at("206d");
    let audiences = Audiences::new(vec![save(lapsed, 1_003, now)], DateEntries::default(), None);
    let mut fill = audiences.start_backfill(&customer);
    fill.add_expired_signal("shop.order", at("5d"));
    audiences.catch_up(&mut customer, fill, now);
    let entry = customer.audiences.get(AudienceKey::from_name("a")).expect("an entry");
    assert!(entry.member && entry.has_pending_notice(), "{entry:?}");
}
