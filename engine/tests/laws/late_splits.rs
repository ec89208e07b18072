//! A late signal can date a split before the start of its goal's table, although the entry is not.

use crate::engine::Engine;
use crate::generators::audiences::oracle::{DAY, HOUR};
use crate::past::perform;
use crate::script::{self, Step, WORKSPACE};
use sojourn_engine::table::read_table_page;
use sojourn_engine::table::rows::{Row, Rows};
use sojourn_journey::data::signal::{Identifier, Signal};
use sojourn_journey::data::time::{Span, Time};
use sojourn_proto::v1;

const SHOPPER_COUNT: usize = 8;

const BROWSING_JOURNEY: &str = r#"
journey: browsing
entry: [{ on: app.view }]
stages:
  - { stage: open, transitions: [{ to: paid, on: shop.paid }] }
  - { stage: paid, end: converted }
"#;

const OFFER_JOURNEY: &str = r#"
journey: offer
entry: [{ on: shop.offer }]
stages:
  - { stage: open, transitions: [{ to: choose, on: shop.cart }] }
  - stage: choose
    split:
      name: discount
      groups: [{ group: a, share: 50, to: waiting }, { group: b, share: 50, to: waiting }]
  - { stage: waiting, transitions: [{ to: shipped, on: shop.shipped }] }
  - { stage: shipped, end: converted }
"#;

fn send_to_shoppers(engine: &mut Engine, id: &str, kind: &str, time: Option<Time>) {
    for number in 0..SHOPPER_COUNT {
        let shopper = Identifier::new("user", &format!("shopper-{number}")).expect("an identifier");
        perform(engine, &Step::Send(Signal { time, ..script::signal(id, kind, &shopper) }));
    }
}

/// The number of payments in the goal's table, and the time of each assignment.
fn read_goal_table(engine: &Engine, since: Option<i64>) -> (usize, Vec<i64>) {
    let request = v1::TracesRequest {
        workspace: WORKSPACE.to_owned(),
        paging: Some(v1::TracePaging { links: true, ..Default::default() }),
        ..Default::default()
    };
    let goal = v1::TableGoal { journey: "offer".to_owned(), types: vec!["shop.paid".to_owned()] };
    let wanted = v1::TableRequest { since, goal: Some(goal), ..Default::default() };
    let page = read_table_page(&*engine.shard.context, &request, &wanted, None).expect("a page");
    let table = page.table.expect("rows");

    let mut payments = 0;
    let mut assignments = Vec::new();
    for row in table.rows.iter().flat_map(|rows| Rows(rows)) {
        match row {
            Row::Signal { .. } => payments += 1,
            Row::Counted { time, .. } => assignments.push(time),
            _ => {}
        }
    }
    (payments, assignments)
}

#[test]
fn a_split_dated_before_the_goal_table_gets_the_goal_signals_since_then() {
    let mut engine = Engine::start();
    perform(&mut engine, &Step::Publish("browsing", BROWSING_JOURNEY.to_owned()));
    // A scan skips older history only where histories are long.
    for view in 0..70 {
        send_to_shoppers(&mut engine, &format!("view-{view}"), "app.view", None);
    }
    let split_at = engine.now().plus(Span::from_seconds(-HOUR));
    send_to_shoppers(&mut engine, "paid", "shop.paid", None);
    let written = engine.run(async { engine.shard.group.checkpoint_now().await });
    written.expect("the group runs").expect("a checkpoint");

    engine.advance(engine.now().plus(Span::from_seconds(3 * DAY)));
    let since = Some(engine.now().plus(Span::from_seconds(-DAY)).0);
    perform(&mut engine, &Step::Publish("offer", OFFER_JOURNEY.to_owned()));
    send_to_shoppers(&mut engine, "offer", "shop.offer", None);
    assert!(read_goal_table(&engine, since).0 < SHOPPER_COUNT, "the table left nothing out");

    send_to_shoppers(&mut engine, "cart", "shop.cart", Some(split_at));
    let whole = read_goal_table(&engine, None);
    assert_eq!(whole, (SHOPPER_COUNT, vec![split_at.0; SHOPPER_COUNT]));
    assert_eq!(read_goal_table(&engine, since), whole);
}
