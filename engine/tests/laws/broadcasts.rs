//! Tests how much broadcasts add to the size of a customer's record.

use crate::engine::Engine;
use crate::script::{self, Step, WORKSPACE};
use sojourn_engine::catalog::broadcasts;
use sojourn_engine::owner::batches;
use sojourn_engine::request::{CustomerInput, ExecutionKey};
use sojourn_engine::shard::replica::customer::{pack, unpack};
use sojourn_journey::customers::broadcast::{journey_name, journey_text};
use sojourn_journey::data::signal::Identifier;
use sojourn_journey::data::time::Span;
use sojourn_journey::data::value::Value;
use sojourn_journey::executions::decide::AttemptResult;
use sojourn_proto::stored::{self, batch_request};
use sojourn_proto::v1::{BatchState, BroadcastContent, BroadcastState};
use std::time::Duration;
use tokio::sync::Semaphore;
use tokio::time::Instant;

/// Sends a broadcast to the audience `readers`, standing in for the coordinator and the relay.
pub fn send(engine: &mut Engine, name: &str) {
    let now = engine.now();
    let broadcast = stored::CatalogBroadcast {
        workspace: WORKSPACE.to_owned(),
        name: name.to_owned(),
        content: Some(BroadcastContent { audience: "readers".to_owned(), ..Default::default() }),
        rate: 1_000,
        starts_at: now.0,
        journey_text: journey_text(name, "readers", "news", "", "", false),
        state: BroadcastState::Sending.into(),
        ..Default::default()
    };
    let mut change = broadcasts::BroadcastStep::Start
        .apply(&broadcast, &engine.shard.view().batches, now)
        .unwrap()
        .unwrap();
    engine.change_catalog(|catalog| catalog.change_broadcast(change.clone()));

    let batch = change.batch.as_mut().unwrap();
    let list = stored::MakeBatchList { attempt: 1, ..Default::default() };
    let request = stored::BatchRequest {
        shard: 0,
        batch: batch.number,
        step: Some(batch_request::Step::List(list)),
    };
    let listed = engine.run(async {
        let until = Instant::now() + Duration::from_secs(60);
        batches::handle_batch_request(&engine.shard, &request, &Semaphore::new(1), until).await
    });
    batch.attempt = 1;
    batch.total = Some(listed.unwrap().total);
    batch.set_state(BatchState::Running);
    engine.change_catalog(|catalog| catalog.change_broadcast(change.clone()));
    engine.run(tokio::time::advance(Duration::from_secs(1)));

    for record in engine.records() {
        let Some(execution) = record.executions.iter().find(|e| e.journey == journey_name(name))
        else {
            continue;
        };
        let sent = CustomerInput::ActionResult {
            execution: ExecutionKey::from_execution(execution),
            action: execution.owed[0].number,
            attempt: 1,
            result: AttemptResult::Completed {
                result: Value::from_json(br#"{"class": "broadcast"}"#).unwrap(),
                detail: "250 OK".to_owned(),
            },
        };
        engine.submit(&record.customer.key, sent);
    }

    let batch = change.batch.as_mut().unwrap();
    let broadcast = change.broadcast.as_mut().unwrap();
    batch.set_state(BatchState::Completed);
    batch.counts = Some(Default::default());
    broadcast.set_state(BroadcastState::Sent);
    batch.ended_at = Some(now.0);
    broadcast.ended_at = Some(now.0);
    engine.change_catalog(|catalog| catalog.change_broadcast(change));
}

#[test]
fn two_years_of_weekly_broadcasts_add_at_most_500_bytes_to_a_record() {
    let mut engine = Engine::start();
    let audience = "audience: readers\nwhen: customer.reads == true\n";
    engine.perform(&Step::SaveAudience("readers", audience.to_owned()));
    let reader = Identifier::new("user", "ann").unwrap();
    let mut signal = script::signal("1", "crm.saved", &reader);
    signal.attributes = script::object(r#"{"reads": true, "email": "ann@example.org"}"#);
    engine.send(&signal, None);
    let before = pack(&engine.records()).len();

    let name = |week: u64| format!("newsletter-week-{week}");
    for week in 1..=104 {
        engine.advance(engine.now().plus(Span::from_seconds(7 * 86_400)));
        send(&mut engine, &name(week));
    }
    let packed = pack(&engine.records());
    let growth = packed.len() - before;
    eprintln!("104 broadcasts added {growth} bytes");
    assert!(growth <= 500, "{growth} bytes");

    let stored = unpack(&packed).unwrap();
    let timelines = engine.timelines();
    for week in 1..104 {
        let id = stored[0].customer.archived_execution(week, &journey_name(&name(week)));
        assert!(timelines.contains_key(&id.unwrap().to_string()), "{week}");
    }
}
