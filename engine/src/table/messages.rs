//! Finds what happened to emails in one record's history. It follows the rules of `Tally::count_messages`, so that reports
//! agree with the journeys' message counts.

use crate::actions::attempt::Attempt;
use crate::actions::email::{is_bounce, template_of};
use crate::convert::Unreadable;
use crate::convert::linking::packed_from;
use crate::convert::state::execution_from;
use crate::request::{CustomerKey, ExecutionKey};
use crate::shard::decision::{Decision, DecisionPart};
use crate::wire;
use bytes::Bytes;
use sojourn_journey::action_kind::{ActionKind, Destination};
use sojourn_journey::contact::consent::UNSUBSCRIBED_SIGNAL;
use sojourn_journey::event::{Action, ActionOutcome, Event, EventKind};
use sojourn_journey::execution::Execution;
use sojourn_journey::identifier::slot_hash;
use sojourn_journey::value::Value;
use sojourn_proto::stored::{cause::Cause, link_step::Step};
use sojourn_proto::v1::{self, message_event::Kind};
use std::collections::HashMap;
use xxhash_rust::xxh3::xxh3_64;

/// The source of the signals that an email's links send.
const OWN_SOURCE: &str = "sojourn";

/// Follows the emails of one record through its decisions.
#[derive(Default)]
pub(super) struct Messages {
    /// By slot and run.
    executions: HashMap<(u64, u32), Sender>,
    events: Vec<v1::MessageEvent>,
}

/// An execution, as far as its emails are concerned.
#[derive(Default)]
struct Sender {
    version: u32,
    /// Its pending and failed emails, by action number.
    unsent: HashMap<u64, Email>,
}

struct Email {
    action: Action,
    /// The version that defines the action, which a migration does not change.
    version: u32,
    /// The number in its idempotency key.
    key: u64,
}

impl Messages {
    /// Takes the record's next decision.
    pub fn add(&mut self, decision: &[u8]) -> Result<(), Unreadable> {
        if !may_concern_email(decision)? {
            return Ok(());
        }
        let decision = Decision::decode(&Bytes::copy_from_slice(decision))?;
        match &decision.cause {
            Cause::Signal(signal) => self.add_reaction(&decision, signal),
            Cause::Link(link) => {
                if let Some(Step::Adopt(adopt)) = &link.step {
                    for execution in packed_from(&adopt.packed)?.executions {
                        self.take_over(&execution);
                    }
                }
            }
            Cause::Command(command) => {
                if let Some(left) = command.left.as_deref() {
                    self.take_over(&execution_from(left.clone(), &decision.customer)?);
                }
            }
            _ => {}
        }
        for part in &decision.parts {
            let slot = slot_hash(&part.journey, part.instance.as_deref());
            let sender = self.executions.entry((slot, part.run)).or_default();
            for event in &part.events {
                let found = sender.follow(&decision, part, event);
                // Below feature level 8, opens were not counted, so these emails would only lower the rates.
                self.events
                    .extend(found.filter(|_| decision.counted.is_some()));
            }
        }
        Ok(())
    }

    /// The events, in log order.
    pub fn finish(self) -> Vec<v1::MessageEvent> {
        self.events
    }

    /// Continues with an execution whose earlier events are in another record, or have expired.
    fn take_over(&mut self, execution: &Execution) {
        let owed = execution.owed.iter().map(|o| (o.number, o.key, &o.action));
        let failed = execution
            .failed
            .iter()
            .map(|f| (f.number, f.key, &f.action));
        let emails = owed.chain(failed).filter(|(.., action)| is_email(action));
        let unsent = emails.map(|(number, key, action)| {
            let email = Email {
                action: action.clone(),
                version: execution.version_of(action),
                key,
            };
            (number, email)
        });
        let sender = Sender {
            version: execution.version,
            unsent: unsent.collect(),
        };
        let slot = slot_hash(&execution.journey, execution.instance.as_deref());
        self.executions.insert((slot, execution.run), sender);
    }

    /// Notes an open, a click or an unsubscribe. The ID of its signal starts with the email's idempotency key.
    fn add_reaction(&mut self, decision: &Decision, signal: &v1::Signal) {
        let email = |suffix: &str| Some(xxh3_64(signal.id.split_once(suffix)?.0.as_bytes()));
        let time = decision.occurred.0;
        if signal.source == OWN_SOURCE
            && signal.r#type == UNSUBSCRIBED_SIGNAL
            && let Some(email) = email(".unsubscribed.")
        {
            self.events.push(bare(Kind::Unsubscribed, time, email));
        }
        let counted = decision.counted.as_ref();
        let engagement = counted.and_then(|counted| counted.engagement.as_deref());
        let (Some(first), Some(email)) = (engagement, email(&format!(".{}", signal.r#type))) else {
            return;
        };
        let template = match Value::from_json(&signal.data) {
            Ok(Value::Map(data)) => data.get("template").map(Value::to_text),
            _ => None,
        };
        let kinds = [
            (Kind::Opened, first.opened),
            (Kind::Clicked, first.clicked),
            (Kind::Unsubscribed, first.opted_out),
        ];
        for (kind, _) in kinds.into_iter().filter(|(_, is_first)| *is_first) {
            self.events.push(v1::MessageEvent {
                journey: first.journey.clone(),
                version: first.version,
                place: first.place.clone(),
                template: template.clone().unwrap_or_default(),
                ..bare(kind, time, email)
            });
        }
    }
}

impl Sender {
    /// Applies an event, and returns what it means for an email.
    fn follow(
        &mut self,
        decision: &Decision,
        part: &DecisionPart,
        event: &Event,
    ) -> Option<v1::MessageEvent> {
        let time = event.at.0;
        // A retry can change the idempotency key, so failures are identified by their action.
        let action_id =
            |number: u64| xxh3_64(format!("{} {number}", decision.execution_id(part)).as_bytes());
        match &event.what {
            EventKind::Started { version, .. } => self.version = *version,
            EventKind::Migrated(migrated) => self.version = migrated.version,
            EventKind::Action(action) if is_email(action) => {
                self.create(event.number, action);
            }
            EventKind::Unrendered { action, .. } if is_email(action) => {
                let failure = bare(Kind::Failed, time, action_id(event.number));
                return Some(self.create(event.number, action).describe(part, failure));
            }
            EventKind::Retried {
                action, new_key, ..
            } => {
                let email = self.unsent.get_mut(action)?;
                if *new_key {
                    email.key = event.number;
                }
                return Some(bare(Kind::Retried, time, action_id(*action)));
            }
            EventKind::Settled {
                action,
                outcome: ActionOutcome::Done { .. },
                ..
            } => {
                let email = self.unsent.remove(action)?;
                let key = email.idempotency_key(decision, part, *action);
                return Some(email.describe(part, bare(Kind::Sent, time, xxh3_64(key.as_bytes()))));
            }
            // Skipping an email manually before its first attempt is recorded as a failure.
            EventKind::Settled {
                action,
                attempt: 1..,
                outcome: ActionOutcome::Failed { error },
            } => {
                let email = self.unsent.get(action)?;
                let kind = match is_bounce(&email.action, error) {
                    true => Kind::Bounced,
                    false => Kind::Failed,
                };
                return Some(email.describe(part, bare(kind, time, action_id(*action))));
            }
            EventKind::Settled {
                action,
                outcome: ActionOutcome::Skipped { .. },
                ..
            }
            | EventKind::Skipped { action, .. } => {
                self.unsent.remove(action);
            }
            _ => {}
        }
        None
    }

    fn create(&mut self, number: u64, action: &Action) -> &Email {
        self.unsent.entry(number).or_insert(Email {
            action: action.clone(),
            version: self.version,
            key: number,
        })
    }
}

impl Email {
    fn describe(&self, part: &DecisionPart, event: v1::MessageEvent) -> v1::MessageEvent {
        let template = template_of(&self.action);
        v1::MessageEvent {
            journey: part.journey.clone(),
            version: self.version,
            place: self.action.place.clone(),
            template: template.as_ref().map(Value::to_text).unwrap_or_default(),
            ..event
        }
    }

    fn idempotency_key(&self, decision: &Decision, part: &DecisionPart, number: u64) -> String {
        let attempt = Attempt {
            customer: CustomerKey {
                hash: decision.hash,
                workspace: decision.workspace.as_str().into(),
                key: decision.customer.clone(),
            },
            key: ExecutionKey {
                journey: part.journey.clone(),
                instance: part.instance.clone(),
                run: part.run,
            },
            origin: part.origin.clone(),
            number,
            id: self.key,
            attempt: 1,
            in_row: 1,
            action: self.action.clone(),
            shard: None,
        };
        attempt.idempotency_key()
    }
}

fn is_email(action: &Action) -> bool {
    action.kind.goes_to(Destination::Relay)
}

fn bare(kind: Kind, time: i64, email: u64) -> v1::MessageEvent {
    v1::MessageEvent {
        kind: kind.into(),
        time,
        email,
        ..v1::MessageEvent::default()
    }
}

/// Whether a decision is worth decoding. The paths are field numbers of `stored.Decision` and the messages inside it.
fn may_concern_email(decision: &[u8]) -> Result<bool, Unreadable> {
    const EVENTS: [u32; 2] = [9, 5];
    const SIGNAL_TYPE: [u32; 3] = [7, 1, 3];
    const LEFT_EXECUTION: [u32; 3] = [7, 3, 6];
    const ADOPTION: [u32; 3] = [7, 8, 3];
    const ENGAGEMENT: [u32; 2] = [40, 1];
    // These are fields of `v1.Event`: `started`, `settled`, `retried`, `unrendered` and `migrated`.
    const FOLLOWED: [u32; 5] = [10, 21, 34, 42, 120];
    const ACTION_KIND: [u32; 2] = [19, 2];
    let exists = |message: &[u8], path: &[u32]| any(message, path, &|_| Ok(true));
    let is = |message: &[u8], path: &[u32], text: &str| {
        any(message, path, &|found| Ok(found == text.as_bytes()))
    };
    let is_followed = |event: &[u8]| -> Result<bool, Unreadable> {
        for field in FOLLOWED {
            if exists(event, &[field])? {
                return Ok(true);
            }
        }
        is(event, &ACTION_KIND, ActionKind::Email.word())
    };
    Ok(any(decision, &EVENTS, &is_followed)?
        || exists(decision, &ENGAGEMENT)?
        || exists(decision, &ADOPTION)?
        || exists(decision, &LEFT_EXECUTION)?
        || is(decision, &SIGNAL_TYPE, UNSUBSCRIBED_SIGNAL)?)
}

/// A test of an encoded message or text.
type Test<'a> = &'a dyn Fn(&[u8]) -> Result<bool, Unreadable>;

/// Whether any message or text at a path of field numbers passes a test.
fn any(message: &[u8], path: &[u32], test: Test<'_>) -> Result<bool, Unreadable> {
    let Some((wanted, rest)) = path.split_first() else {
        return test(message);
    };
    for field in wire::fields(message) {
        let field = field?;
        if field.number == *wanted && any(field.bytes, rest, test)? {
            return Ok(true);
        }
    }
    Ok(false)
}
