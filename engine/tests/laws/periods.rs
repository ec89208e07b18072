//! Property tests: reading only a period, or only one broadcast, gives the same result as replaying
//! a customer's whole history.

use crate::engine::Engine;
use crate::generators::audiences::oracle::{DAY, HOUR, KINDS};
use crate::past::{check_definition_timing, customer, events, perform};
use crate::random::Random;
use crate::script::{self, Operation, Step, WORKSPACE, object};
use serde_json::json;
use sojourn_engine::messages::{
    SENT_SIGNAL, all_events_request, broadcast_events_request, build_email_signal,
    fold_into_records,
};
use sojourn_engine::request::{CustomerInput, ExecutionKey};
use sojourn_engine::shard::replica::customer::CustomerState;
use sojourn_journey::customers::broadcast::journey_name;
use sojourn_journey::data::signal::Signal;
use sojourn_journey::data::time::Span;
use sojourn_journey::data::value::Value;
use sojourn_journey::executions::decide::{AttemptResult, CommandKind};
use sojourn_journey::executions::migration::Migration;
use sojourn_proto::stored::PastRequest;
use sojourn_proto::v1::message_event::Kind;
use std::fmt::Debug;

const JOURNEY: &str = r#"
journey: j
entry: [{ on: shop.order }, { on: app.login }]
stages:
  - stage: mailed
    enter: [{ email: { to: "{{ customer.email }}", template: thanks } }]
    transitions: [{ to: waiting, on: app.view }]
  - { stage: waiting, transitions: [{ to: mailed, on: app.login }, { to: gone, on: app.left }] }
  - { stage: gone, end: lost }
"#;

fn audience(name: &'static str, when: &str) -> Step {
    Step::SaveAudience(name, format!("audience: {name}\nwhen: \"{when}\""))
}

/// Three readers who were all first seen ten days ago.
fn steps_creating_readers() -> Vec<Step> {
    let sign_up = |number| {
        Step::Send(Signal {
            time: Some(script::start().plus(Span::from_seconds(-10 * DAY))),
            attributes: object(json!({ "email": format!("{number}@example.org") })),
            ..script::signal("first", "crm.saved", &customer(number))
        })
    };
    (0..3).map(sign_up).chain([audience("readers", "customer.email != ''")]).collect()
}

/// Live, late and imported signals, with merges, unlinks and broadcasts in between.
fn events_with_broadcasts(random: &mut Random) -> Vec<Step> {
    let mut steps = Vec::new();
    for (number, step) in events(random, false).into_iter().enumerate() {
        steps.push(step);
        steps.extend(match random.below(16) {
            0 => Some(Step::Broadcast(format!("news-{number}"))),
            1 => Some(Step::Unlink(customer(random.below(3)))),
            _ => None,
        });
    }
    steps
}

pub fn events_with_commands(random: &mut Random) -> Vec<Step> {
    let mut steps = events_with_broadcasts(random);
    let migration = Migration { from: 1, to: 2, ..Migration::default() };
    let who = customer(random.below(3));
    let command = |what| Step::Command(who.clone(), Operation::Plain(what));

    let rest = steps.split_off(random.below(steps.len()));
    steps.push(Step::Publish("j", JOURNEY.to_owned()));
    steps.push(command(CommandKind::Migrate(Box::new(migration))));
    steps.extend(rest);
    for what in [CommandKind::Hold, CommandKind::Resume] {
        steps.insert(random.below(steps.len()), command(what));
    }
    steps
}

/// Sends the emails that have been waiting, possibly for days.
pub fn deliver_pending_emails(engine: &Engine, record: &CustomerState) {
    for execution in &record.executions {
        for pending in &execution.owed {
            let result = Value::from_json(br#"{"class": "marketing"}"#).expect("JSON");
            let sent = CustomerInput::ActionResult {
                execution: ExecutionKey::from_execution(execution),
                action: pending.number,
                attempt: 1,
                result: AttemptResult::Completed { result, detail: "250 OK".to_owned() },
            };
            engine.submit(&record.customer.key, sent);
        }
    }
}

pub fn click_any_email(engine: &Engine, record: &CustomerState, random: &mut Random) {
    let mut sent = engine.read_past(record, all_events_request()).messages;
    sent.retain(|event| event.kind() == Kind::Sent);
    if sent.is_empty() {
        return;
    }

    let email = &sent[random.below(sent.len())];
    let data = json!({ "url": "https://example.org", "version": email.version });
    let click = build_email_signal(email, &record.customer.key, "email.clicked", data);
    let (_, input) = CustomerInput::signal(WORKSPACE, click).expect("a valid signal");
    engine.submit(&record.customer.key, input);
}

/// Performs a script, with deliveries, clicks and checkpoints between its steps.
pub fn engine_after(steps: &[Step]) -> Engine {
    let mut engine = Engine::start();
    steps_creating_readers().iter().for_each(|step| perform(&mut engine, step));
    perform(&mut engine, &Step::Publish("j", JOURNEY.to_owned()));

    let mut random = Random(steps.len() as u64);
    for step in steps {
        perform(&mut engine, step);
        let Some(record) = engine.customer(&customer(random.below(3))) else { continue };
        match random.below(10) {
            0 | 1 => deliver_pending_emails(&engine, &record),
            2 | 3 => click_any_email(&engine, &record, &mut random),
            4 => {
                let written = engine.run(async { engine.shard.group.checkpoint_now().await });
                written.expect("the group runs").expect("a checkpoint");
            }
            _ => {}
        }
    }
    engine
}

/// Compares the relevant items of two reads, and returns how many the bounded one skipped.
fn compare_reads<T: Debug + PartialEq>(
    mut bounded: Vec<T>,
    mut whole: Vec<T>,
    is_relevant: impl Fn(&T) -> bool,
) -> Result<usize, String> {
    let skipped = whole.len().saturating_sub(bounded.len());
    bounded.retain(&is_relevant);
    whole.retain(&is_relevant);
    if bounded == whole { Ok(skipped) } else { Err(format!("{bounded:#?}\nis not\n{whole:#?}")) }
}

#[test]
fn reading_one_period_or_broadcast_agrees_with_replaying_the_whole_history() {
    let types = KINDS.into_iter().chain([SENT_SIGNAL, "email.clicked"]);
    let all_signals = PastRequest {
        types: types.map(|kind| (kind.to_owned(), i64::MIN)).collect(),
        ..PastRequest::default()
    };
    let mut skipped_signals = 0;
    let mut skipped_messages = 0;

    crate::check(events_with_commands, |steps| {
        let engine = engine_after(steps);
        for record in engine.records().iter().filter(|record| record.pointer().is_none()) {
            let signals = engine.read_past(record, all_signals.clone()).signals;
            for period in [0, HOUR, DAY, 3 * DAY, 9 * DAY] {
                let since = engine.now().plus(Span::from_seconds(-period)).0;
                let request = PastRequest { since: Some(since), ..all_signals.clone() };
                let bounded = engine.read_past(record, request).signals;
                skipped_signals +=
                    compare_reads(bounded, signals.clone(), |one| one.occurred >= since)?;
            }

            let messages =
                fold_into_records(engine.read_past(record, all_events_request()).messages);
            for step in steps {
                let Step::Broadcast(name) = step else { continue };
                let journey = journey_name(name);
                let request = broadcast_events_request(vec![journey.clone()]);
                let bounded = fold_into_records(engine.read_past(record, request).messages);
                skipped_messages +=
                    compare_reads(bounded, messages.clone(), |one| one.journey == journey)?;
            }
        }
        Ok(())
    });

    assert!(skipped_signals > 0 && skipped_messages > 0, "the bounded reads skipped nothing");
}

#[test]
fn an_audience_with_a_long_period_sees_old_matches_stored_for_one_with_a_short_period() {
    check_definition_timing(&steps_creating_readers(), |random| {
        let large_order =
            |period: &str| format!("happened(shop.order, {period}, signal.data.total > 50)");
        let audiences = vec![
            audience(
                "today",
                &format!("{} || sum(shop.order, 2d, signal.data.total) > 100", large_order("1d")),
            ),
            audience("rested", "!happened(email.sent, 1d) && count(email.sent, 2d) < 2"),
            audience("buyers", &large_order("60d")),
            audience("mailed", "happened(email.sent, 60d)"),
        ];
        [audiences, events_with_broadcasts(random)].concat()
    });
}
