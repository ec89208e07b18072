//! Scripts that the engine and the simulator can both perform, made from the scenarios of the
//! `journey` crate's property tests.

use crate::generators::audiences::steps;
use crate::generators::scenario::{self, Row, Scenario};
use crate::journeys::{ALL_FEATURES, CosmeticEdits, random_list};
use crate::random::Random;
use serde_json::json;
use sojourn_journey::data::signal::{Identifier, Signal};
use sojourn_journey::data::time::{Span, Time};
use sojourn_journey::data::value::Value;
use sojourn_journey::executions::decide::{Command, CommandKind};
use sojourn_journey::executions::execution::Execution;
use sojourn_journey::executions::migration::Migration;
use sojourn_journey::linking::Settings;
use std::collections::BTreeMap;
use std::fmt;

pub const WORKSPACE: &str = "laws";
const DAY: i64 = 86_400;
/// The names of the linked identifiers, in order of priority.
pub const IDENTIFIERS: [&str; 3] = ["user", "account", "device"];

#[derive(Clone, Debug)]
pub enum Step {
    Advance(Time),
    /// Publishes the next version of the named journey.
    Publish(&'static str, String),
    SaveAudience(&'static str, String),
    /// Sets the policy by which the simulator decides the results of emails.
    ContactPolicy(&'static str),
    Send(Signal),
    /// Completes the action that a case of the laws of event order awaits. The engine is given the
    /// simulator's result.
    Answer,
    /// Ends every customer's import.
    EndHistory {
        wake: bool,
    },
    Command(Identifier, Operation),
    Merge {
        from: Identifier,
        into: Identifier,
    },
    Unlink(Identifier),
    /// Sends a broadcast with this name to the audience `readers`. The simulator has no broadcasts.
    Broadcast(String),
    /// Ends the engine's leadership and starts another, which has only the committed state.
    Restart,
}

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Step::Advance(to) => write!(f, "at {to}"),
            Step::Publish(_, text) | Step::SaveAudience(_, text) => f.write_str(text),
            other => write!(f, "{other:?}"),
        }
    }
}

/// A command for the first of a customer's active executions.
#[derive(Clone, Debug)]
pub enum Operation {
    Plain(CommandKind),
    /// Settles one of the open tasks, counted from the oldest. `None` fails it.
    Task(usize, Option<&'static str>),
}

impl Operation {
    /// The execution and its command; `None` if there is no such execution or task.
    pub fn command<'a>(
        &self,
        executions: impl Iterator<Item = &'a Execution>,
        now: Time,
    ) -> Option<(&'a Execution, Command)> {
        let state = executions
            .filter(|e| !e.is_ended())
            .min_by_key(|e| (&e.journey, &e.instance, e.run))?;

        let what = match self {
            Operation::Plain(what) => what.clone(),
            Operation::Task(nth, result) => {
                let mut tasks = state.owed.iter().filter(|o| o.action.awaited.is_some());
                let result = result.map(|text| Value::String(text.to_owned()));
                CommandKind::CompleteTask {
                    action: tasks.nth(*nth)?.number,
                    result: result.ok_or_else(|| "no".to_owned()),
                    notes: String::new(),
                }
            }
        };

        let command = Command {
            id: format!("{now}/{}/{}", state.id(WORKSPACE), state.next),
            actor: "test".to_owned(),
            reason: String::new(),
            expected_visit: None,
            what,
        };
        Some((state, command))
    }
}

/// The time at which every script starts.
pub fn start() -> Time {
    Time::parse(sojourn_journey::testing::testfile::DEFAULT_START).expect("a time")
}

pub fn identity() -> Settings {
    Settings { names: IDENTIFIERS.map(str::to_owned).into(), ..Settings::default() }
}

/// A live signal without a time or values.
pub fn signal(id: &str, kind: &str, customer: &Identifier) -> Signal {
    Signal { identifiers: vec![customer.clone()], ..Signal::new("x", id, kind) }
}

/// The fields of a JSON object that are not null.
pub fn object(json: impl ToString) -> BTreeMap<String, Value> {
    let Ok(Value::Map(mut map)) = Value::from_json(json.to_string().as_bytes()) else {
        panic!("expected an object")
    };
    map.retain(|_, value| *value != Value::Null);
    map
}

/// Sometimes sends one of the earlier signals again.
fn redeliver(script: &mut Vec<Step>, random: &mut Random) {
    let earlier = &script[random.below(script.len())];
    if matches!(earlier, Step::Send(_)) && random.one_in(2) {
        script.push(earlier.clone());
    }
}

/// A random journey and two customers, with commands, imports, a migration, a merge and repeated
/// signals.
pub fn journeys(random: &mut Random) -> Vec<Step> {
    use scenario::Operation::*;

    let mut scenario = Scenario::random(random, ALL_FEATURES, &["a", "b"]);
    let mut import = || {
        let rows = (0..1 + random.below(5)).map(|_| Row::random(random));
        History(rows.collect(), random.one_in(2))
    };
    for what in [import(), import(), Merge, Migrate, Stop] {
        let who = random.pick(&["a", "b"]);
        scenario.insert(random, 0, who, what);
    }
    let disguise = CosmeticEdits {
        renamed: random.one_in(2),
        padded: random.one_in(2),
        ..CosmeticEdits::default()
    };

    // Give version 2 different signal patterns, so that the migration has to read earlier signals.
    let mut next = scenario.journey.clone();
    let ways = next.stages.iter_mut().flat_map(|stage| &mut stage.ways);
    for (_, kinds) in ways.flat_map(|way| &mut way.list) {
        *kinds = random_list(random);
    }
    let names =
        (0..next.stages.len()).map(|n| (CosmeticEdits::default().name(n), disguise.name(n)));
    let migration = Migration {
        from: 1,
        to: 2,
        stages: names.filter(|(old, new)| old != new).collect(),
        ..Migration::default()
    };

    let customer = |who| Identifier::new(IDENTIFIERS[0], who).expect("an identifier");
    let time = |seconds| start().plus(Span::from_seconds(seconds));
    let send = |id: &str, who, row: &Row, imported: Option<Time>| {
        Step::Send(self::Signal {
            time: imported,
            history: imported.is_some(),
            data: object(&row.data),
            attributes: object(&row.attributes),
            ..signal(id, row.kind, &customer(who))
        })
    };
    let command = |who, what| Step::Command(customer(who), Operation::Plain(what));

    let mut script = vec![
        Step::ContactPolicy(scenario.policy),
        Step::Publish("j", scenario.journey.text(CosmeticEdits::default())),
        // Send a signal before the customer enters. Both sides must agree on whether it is
        // recorded, because that decides whether a redelivery is a duplicate.
        send("early", "a", &Row::random(random), None),
    ];

    for scenario::Step { at, who, what } in scenario.steps {
        script.push(Step::Advance(time(at)));
        match what {
            Signal(row) => script.push(send(&at.to_string(), who, &row, None)),
            Hold => script.push(command(who, CommandKind::Hold)),
            Resume => script.push(command(who, CommandKind::Resume)),
            Stop => script.push(command(who, CommandKind::Stop { outcome: None })),
            Task(nth, result) => {
                script.push(Step::Command(customer(who), Operation::Task(nth, result)))
            }
            Merge => script.push(Step::Merge {
                from: customer(if who == "a" { "b" } else { "a" }),
                into: customer(who),
            }),
            Migrate => {
                script.push(Step::Publish("j", next.text(disguise)));
                let migrate = CommandKind::Migrate(Box::new(migration.clone()));
                script.extend(["a", "b"].map(|who| command(who, migrate.clone())));
            }
            History(rows, wake) => {
                for (n, row) in (0..).zip(&rows) {
                    let occurred = time(at + (n - 5) * DAY / 3);
                    script.push(send(&format!("{at}/{n}"), who, row, Some(occurred)));
                }
                // An import may also be abandoned.
                script.extend((!random.one_in(4)).then_some(Step::EndHistory { wake }));
            }
        }
        redeliver(&mut script, random);
    }

    script.push(Step::Advance(time(7 * DAY)));
    script
}

/// Random audiences and three customers, with late and imported signals, merges, unlinks, date
/// entries and a capped entry.
///
/// If a timer and an audience change are due at the same instant, the engine may handle either
/// first. The journeys wait an odd time (7207s) so that the two never coincide.
pub fn audiences(random: &mut Random) -> Vec<Step> {
    const NAMES: [&str; steps::AUDIENCES] = ["first", "second", "third"];
    let journey = |name, rules: &str, transition: &str| {
        let text = format!(
            "journey: {name}\nreentry: {{ mode: after_exit }}\n{rules}\nstages:\n\
             - {{ stage: inside, transitions: [{transition}{{ to: done, after: 7207s }}] }}\n- {{ stage: done, end: done }}"
        );
        Step::Publish(name, text)
    };
    let rules =
        |name| format!("entry: [{{ joins: {name}, per_day: 99 }}]\nexit: [{{ leaves: {name} }}]");

    let mut script = Vec::from(NAMES.map(|name| journey(name, &rules(name), "")));

    script.push(journey(
        "following",
        "entry: [{ on: app.view }]\nexit: [{ joins: third }]",
        "{ to: done, joins: first }, { to: inside, leaves: second }, ",
    ));

    // Only signals change this audience, so no two customers compete for a place under the entry
    // cap at the same instant.
    let paying = "audience: paying\nwhen: customer.plan == 'pro'\nsettle: 0s";
    script.push(Step::SaveAudience("paying", paying.to_owned()));
    let capped = "entry: [{ joins: paying, per_day: 1, at_most: 2 }]";
    script.push(journey("paying", capped, ""));

    let mut later = vec![
        journey("renewal", "entry: [{ date: customer.renews, every: month, per_day: 99 }]", ""),
        journey(
            "order",
            "instance_key: signal.data.total\nentry: [{ on: shop.order, at_most: 5 }]",
            "{ to: done, when: \"customer.plan == 'pro' && happened('app.view')\" }, ",
        ),
    ];

    let customer = |n: usize| Identifier::new(IDENTIFIERS[n], "ann").expect("an identifier");
    let mut now = start();
    for step in steps::generate(random) {
        let after = |seconds| now.plus(Span::from_seconds(seconds));
        script.push(match step {
            steps::Step::Send(sent) => {
                let mut signal =
                    signal(&sent.number.to_string(), sent.kind, &customer(sent.customer));
                signal.identifiers.extend(sent.links.map(customer));
                signal.time = Some(after(-sent.age));
                signal.history = sent.history;
                signal.data = object(json!({ "total": sent.total }));
                signal.attributes = object(json!({
                    "plan": sent.plan,
                    "trial_ends": sent.trial_ends.map(|seconds| after(seconds).to_string()),
                    "renews": sent.renews.map(|day| format!("2025-06-{day:02}")),
                }));
                Step::Send(signal)
            }
            steps::Step::Wait(seconds) => {
                now = after(seconds);
                Step::Advance(now)
            }
            steps::Step::Put(number, condition) => {
                let name = NAMES[number];
                let settle = [0, 60, 3_600][number];
                let text = format!("audience: {name}\nwhen: \"{condition}\"\nsettle: {settle}s");
                Step::SaveAudience(name, text)
            }
            steps::Step::Merge(from, into) => {
                Step::Merge { from: customer(from), into: customer(into) }
            }
            steps::Step::Sweep => continue,
        });

        if matches!(script.last(), Some(Step::Send(sent)) if sent.identifiers.len() > 1) {
            // Advance the clock after a merge, because the engine uses time to distinguish the
            // signal that caused it from later ones.
            now = now.plus(Span::from_seconds(1));
            script.push(Step::Advance(now));
        }
        match random.below(20) {
            0..=2 => script.extend(later.pop()),
            3 => script.push(Step::Unlink(customer(1 + random.below(2)))),
            4..=9 => redeliver(&mut script, random),
            _ => {}
        }
    }

    script.push(Step::Advance(now.plus(Span::from_seconds(8 * DAY))));
    script
}
