use super::*;

fn hour(hours: i64) -> Time {
    Time(hours * 3_600_000_000)
}

fn daily_limit(per_day: u32, rise_percent: u32, up_to: u32) -> DailyLimit {
    let mut limit = DailyLimit(CatalogBroadcastLimit::default());
    limit.change_settings(BroadcastLimit { per_day, rise_percent, up_to }, hour(0));
    limit
}

/// Sends as much as the limit allows at an hour, and returns how many emails that was.
fn fill(limit: &mut DailyLimit, at: i64) -> u32 {
    let room = limit.room(hour(at));
    limit.record_use(room, &[], hour(at));
    room
}

#[test]
fn the_limit_holds_for_any_24_hours() {
    let mut limit = daily_limit(20, 0, 0);
    limit.record_use(5, &[], hour(1));
    assert_eq!(limit.continues_at(hour(1)), None);
    assert_eq!(fill(&mut limit, 23), 15);
    assert_eq!(limit.continues_at(hour(23)), Some(hour(1).plus(PERIOD)));
    assert_eq!([24, 26, 46, 48].map(|at| fill(&mut limit, at)), [0, 5, 0, 15]);
}

#[test]
fn the_end_of_the_last_wait_is_still_known_once_sending_has_continued() {
    let mut limit = daily_limit(20, 0, 0);
    fill(&mut limit, 1);
    limit.record_use(1, &[], hour(26));
    assert_eq!(limit.continues_at(hour(26)), None);
    assert_eq!(limit.last_full_until(), Some(hour(1).plus(PERIOD)));
}

#[test]
fn an_email_that_was_not_sent_stops_counting() {
    let mut limit = daily_limit(20, 100, 80);
    fill(&mut limit, 1);
    limit.record_use(0, &[hour(1).0, hour(1).0], hour(2));
    assert_eq!(limit.room(hour(2)), 2);
    assert_eq!(limit.continues_at(hour(2)), None);
    assert_eq!(limit.current(hour(30)), 20);
}

#[test]
fn a_limit_rises_once_after_each_day_on_which_it_was_reached() {
    let mut limit = daily_limit(100, 50, 300);
    assert_eq!([1, 2, 26, 27, 51].map(|at| fill(&mut limit, at)), [100, 0, 150, 0, 225]);
    assert_eq!([500, 525].map(|at| fill(&mut limit, at)), [300, 300]);

    let mut unused = daily_limit(100, 50, 300);
    unused.record_use(99, &[], hour(1));
    assert_eq!(fill(&mut unused, 500), 100);
}

#[test]
fn emails_that_are_spread_over_the_day_do_not_speed_up_the_rise() {
    let mut limit = daily_limit(24, 100, 1_000);
    for at in 0..24 {
        limit.record_use(1, &[], hour(at));
    }
    for at in 24..48 {
        fill(&mut limit, at);
    }
    assert_eq!(limit.current(hour(47)), 48);
}

#[test]
fn changing_a_limit_keeps_its_emails_and_only_a_new_start_restarts_its_rise() {
    let mut limit = daily_limit(100, 100, 400);
    fill(&mut limit, 1);
    fill(&mut limit, 26);
    limit.change_settings(BroadcastLimit { per_day: 100, rise_percent: 10, up_to: 900 }, hour(27));
    assert_eq!((limit.current(hour(27)), limit.room(hour(27))), (200, 0));
    limit.change_settings(BroadcastLimit { per_day: 250, ..Default::default() }, hour(28));
    assert_eq!(limit.room(hour(28)), 50);
    assert_eq!(limit.continues_at(hour(28)), None);
}

#[test]
fn emails_that_a_wrong_clock_dated_in_the_future_block_nothing() {
    let mut limit = daily_limit(20, 0, 0);
    fill(&mut limit, 9_000);
    assert_eq!(limit.continues_at(hour(1)), None);
    assert_eq!(fill(&mut limit, 1), 20);
}

#[test]
fn a_forecast_names_the_day_of_the_last_email() {
    for (mut limit, emails, days_later) in [
        (daily_limit(20, 0, 0), 20, 0),
        (daily_limit(20, 0, 0), 70, 3),
        (daily_limit(20, 0, 0), 100, 4),
        (daily_limit(20, 100, 1_000), 140, 2),
        (daily_limit(20, 100, 40), 141, 4),
        (daily_limit(1, 0, 0), 4_000, 3_999),
    ] {
        let last = limit.simulate_sending(emails, hour(1));
        assert_eq!(last.since(hour(1)).0 / hour(24).0, days_later, "{emails}");
    }
}
