//! A compact notation for signals that arrive out of order.
//!
//! A script lists its inputs in order of arrival, a minute apart from 13:00. `paid3` is a signal of
//! type `shop.order.paid` that occurred at time 3, where a unit is ten minutes from 08:00. Its data
//! is `{"n": 3, "status": "paid"}`. Without a number, it has no time. Options follow after commas:
//!
//! | Option | Meaning |
//! | --- | --- |
//! | `at=05T08:30:00` | The event time: a day and time in January 2026, or a full timestamp |
//! | `key=a` | Adds `key` to the data |
//! | `source=bank` | Comes from another source |
//! | `plan=pro` | Sets that attribute |
//! | `tag=vip`, `untag=vip` | Adds or removes that tag |
//! | `tags=vip` | Replaces all tags |
//! | `device`, `both` | Has a second identifier instead of the customer's, or as well |
//! | `imported` | Is imported history |
//!
//! Three signals have built-in types: `tagged` is a user's change of tags, `uploaded` is a row of a
//! customer import, and `subscribed` gives consent.
//!
//! The other inputs are `+2h` (wait), `>stage` (a manual move), `hold`, `resume`, `pause`,
//! `activate`, `merge` and `answer` (the result of the action `check`).

use crate::helper::{World, at, compile, format_outcome, key, parse_span, signal};
use sojourn_journey::customers::contact::ContactPolicy;
use sojourn_journey::customers::contact::consent::SUBSCRIBED_SIGNAL;
use sojourn_journey::data::list::ListEdit;
use sojourn_journey::data::signal::{
    IMPORT_SOURCE, IMPORTED, Identifier, Signal, TAGGED, TAGGED_SOURCE,
};
use sojourn_journey::data::time::{Span, Time};
use sojourn_journey::data::value::Value;
use sojourn_journey::executions::decide::{AttemptResult, CommandKind};
use sojourn_journey::executions::event::EventKind;
use sojourn_journey::executions::execution::Status;
use sojourn_journey::executions::migration::Migration;
use sojourn_journey::linking::Settings;
use sojourn_journey::testing::simulate::Key;

/// Completes a journey that has `reorder_within: 3d`. `$paid` stands for `shop.order.paid`, and
/// `MAIL` for the keys of an email up to its subject.
pub fn journey(rules: &str) -> String {
    format!("journey: j\nreorder_within: 3d\n{rules}\n")
        .replace('$', "shop.order.")
        .replace("MAIL", "to: ann@example.org, internal: false, text: t, subject:")
}

pub fn without_reorder_within(journey: &str) -> String {
    journey.replace("reorder_within: 3d\n", "")
}

pub fn without_catching_up(journey: &str) -> String {
    journey.replace("reorder_within: 3d\n", "reorder_within: off\n")
}

/// The time that a script writes as this number.
pub fn time(number: i64) -> Time {
    at("0s").plus(Span::from_seconds(number * 600))
}

/// Checks the [path](Run::path) that each script leads to.
#[track_caller]
pub fn check_paths(journey: &str, rows: &[(&str, &str)]) {
    for (script, expected) in rows {
        assert_eq!(run(journey, script).path(), *expected, "{script}");
    }
}

pub fn run(journey: &str, script: &str) -> Run {
    run_in(World::new(&[journey]), script)
}

pub fn run_in(mut world: World, script: &str) -> Run {
    let names = vec!["id".to_owned(), "device".to_owned()];
    world.simulation.link_identifiers(Settings { names, ..Settings::default() });
    world.simulation.use_outbox(ContactPolicy::default());
    world.simulation.keep_timelines();
    world.simulation.advance(at("299m"));
    Run { world, receipt: String::new() }.then(script)
}

pub struct Run {
    pub world: World,
    /// The last signal's receipt.
    pub receipt: String,
}

impl Run {
    pub fn then(mut self, script: &str) -> Run {
        for input in script.split_whitespace() {
            let wait = input.strip_prefix('+');
            let now = self.now().plus(parse_span(wait.unwrap_or("1m")));
            self.world.simulation.advance(now);
            if wait.is_none() {
                self.perform(input);
            }
        }
        self
    }

    pub fn now(&self) -> Time {
        self.world.simulation.clock().expect("a time")
    }

    fn perform(&mut self, input: &str) {
        let now = self.now();
        let world = &mut self.world;
        match input {
            "hold" => assert_eq!(world.command(CommandKind::Hold, None), ""),
            "resume" => assert_eq!(world.command(CommandKind::Resume, None), ""),
            "pause" => world.simulation.pause("j"),
            "activate" => world.simulation.activate("j", false),
            "merge" => world.simulation.merge(&device(), &key()).expect("two customers"),
            "answer" => {
                let execution = Key::from_execution(world.execution());
                let result = AttemptResult::Done { detail: String::new() };
                assert!(world.simulation.supply_result(&execution, "check", result));
            }
            _ if input.starts_with('>') => {
                let to = input[1..].to_owned();
                assert_eq!(
                    world.command(CommandKind::Override { to, run_actions: true }, None),
                    ""
                );
            }
            _ => {
                let signal = parse_signal(input, now);
                self.receipt = format_outcome(&world.simulation.signal(&signal));
                if signal.history {
                    world.simulation.end_history(false);
                }
            }
        }
    }

    /// Publishes a version, and migrates the latest execution to it.
    pub fn migrate_to(mut self, journey: &str) -> Run {
        let from = self.world.execution().version;
        let to = self.world.simulation.publish(compile(journey));
        let execution = Key::from_execution(self.world.execution());
        let migration = Migration { from, to, ..Migration::default() };
        self.world.simulation.migrate(&execution, &migration).expect("a valid migration");
        self
    }

    /// The stages that were entered. `|` precedes the start of each further run, and the outcome of
    /// an exit rule is in brackets.
    pub fn path(&self) -> String {
        let steps = self.world.events().into_iter().filter_map(|(_, event)| match event.what {
            EventKind::Started { stage, .. } => Some(format!("| {stage}")),
            EventKind::Moved { to, .. } => Some(to),
            EventKind::Ended { status: Status::Exited, outcome, .. } => {
                Some(format!("({})", outcome.unwrap_or_default()))
            }
            _ => None,
        });
        Vec::from_iter(steps).join(" ").trim_start_matches("| ").to_owned()
    }

    /// The subjects of the emails that were sent, in the order of their creation.
    pub fn sent_subjects(&self) -> String {
        let mut messages = self.world.simulation.messages().to_vec();
        messages.retain(|message| message.withdrawn.is_none());
        messages.sort_by_key(|message| (message.at, message.number));
        let subjects =
            messages.iter().map(|message| match Value::from_json(&message.action.body) {
                Ok(Value::Map(body)) => body["subject"].to_text(),
                other => panic!("expected an email, found {other:?}"),
            });
        Vec::from_iter(subjects).join(" ")
    }

    pub fn variable(&self, name: &str) -> String {
        self.world.execution().vars.get(name).map(Value::to_text).unwrap_or_default()
    }

    pub fn visit_start(&self) -> Time {
        self.world.execution().visit.began.occurred
    }
}

pub fn device() -> Identifier {
    Identifier::new("device", "d1").expect("an identifier")
}

fn parse_signal(input: &str, now: Time) -> Signal {
    let mut options = input.split(',');
    let head = options.next().expect("a signal");
    let name = head.trim_end_matches(|c: char| c.is_ascii_digit());
    let number = head[name.len()..].parse::<i64>().ok();
    let text = |value: &str| Value::String(value.to_owned());

    let mut signal = signal(&format!("shop.order.{name}"), &now.to_string(), now);
    signal.time = number.map(time);
    signal.data.insert("status".to_owned(), text(name));
    signal.data.extend(number.map(|number| ("n".to_owned(), Value::Int(number))));

    let built_in = match name {
        "tagged" => Some((TAGGED, TAGGED_SOURCE)),
        "uploaded" => Some((IMPORTED, IMPORT_SOURCE)),
        "subscribed" => Some((SUBSCRIBED_SIGNAL, "shop")),
        _ => None,
    };
    if let Some((kind, source)) = built_in {
        signal.kind = kind.to_owned();
        signal.source = source.to_owned();
    }

    for option in options {
        match option.split_once('=').unwrap_or((option, "")) {
            ("at", time) => {
                let is_full = time.ends_with('Z');
                let time = if is_full { time.to_owned() } else { format!("2026-01-{time}Z") };
                signal.time = Some(Time::parse(&time).expect("a time"));
            }
            ("key", value) => _ = signal.data.insert("key".to_owned(), text(value)),
            ("source", name) => signal.source = name.to_owned(),
            ("plan", value) => _ = signal.attributes.insert("plan".to_owned(), text(value)),
            ("tags", tags) => _ = signal.attributes.insert("tags".to_owned(), text(tags)),
            ("tag", tag) => edit_tags(&mut signal, &ListEdit::adding(vec![tag.to_owned()])),
            ("untag", tag) => edit_tags(&mut signal, &ListEdit::removing(vec![tag.to_owned()])),
            ("device", _) => signal.identifiers = vec![device()],
            ("both", _) => signal.identifiers.push(device()),
            ("imported", _) => signal.history = true,
            _ => panic!("unknown option in {input}"),
        }
    }
    signal
}

fn edit_tags(signal: &mut Signal, edit: &ListEdit) {
    signal.attributes.insert("tags".to_owned(), edit.to_value());
    signal.edit_lists = true;
}
