//! The form in which demands are stored in a [note](crate::executions::notes). It must never change.

use super::{Answer, Demand, DemandMessage};
use crate::data::value::Value;
use crate::executions::execution::{RecentSignal, Timer, TimerKind};
use crate::language::action_kind::ActionKind;

/// A timer's kind is stored as its position here.
const TIMER_KINDS: [TimerKind; 7] = [
    TimerKind::Absent,
    TimerKind::Delay,
    TimerKind::Repeat,
    TimerKind::Stalled,
    TimerKind::StageDeadline,
    TimerKind::JourneyDeadline,
    TimerKind::Reminder,
];

impl Demand {
    pub(crate) fn encode_all(demands: &[Demand]) -> Value {
        encode_list(demands, Demand::encode)
    }

    pub(super) fn decode_all(value: &Value) -> Vec<Demand> {
        decode_list(value, Demand::decode).unwrap_or_default()
    }

    fn encode(&self) -> Value {
        let patterns = self.patterns.iter();
        let patterns = patterns.map(|(key, seen)| (key.clone(), encode_list(seen, encode_signal)));
        Value::List(vec![
            Value::String(self.stage.clone()),
            Value::Int(self.visit.into()),
            Value::Duration(self.waited),
            self.timeout.clone().map_or(Value::Null, Value::String),
            encode_list(&self.timers, encode_timer),
            Value::Map(patterns.collect()),
            encode_list(&self.messages, encode_message),
        ])
    }

    fn decode(fields: &[Value]) -> Option<Demand> {
        let [
            stage,
            visit,
            Value::Duration(waited),
            timeout,
            timers,
            Value::Map(patterns),
            messages,
        ] = fields
        else {
            return None;
        };
        let patterns = patterns.iter();
        Some(Demand {
            stage: decode_text(stage)?,
            visit: decode_number(visit)?,
            waited: *waited,
            timeout: decode_text(timeout),
            timers: decode_list(timers, decode_timer)?,
            patterns: patterns
                .map(|(key, seen)| Some((key.clone(), decode_list(seen, decode_signal)?)))
                .collect::<Option<_>>()?,
            messages: decode_list(messages, decode_message)?,
        })
    }
}

fn encode_message(message: &DemandMessage) -> Value {
    let answer = match &message.answer {
        None => Value::Null,
        Some(Answer::Signal(kind)) => Value::String(kind.clone()),
        Some(Answer::EarlyValue) => Value::Bool(true),
    };
    Value::List(vec![
        Value::Int(message.number.cast_signed()),
        Value::Int(message.visit.into()),
        Value::String(message.place.clone()),
        Value::String(message.kind.word().to_owned()),
        message.open_until.map_or(Value::Null, Value::Timestamp),
        answer,
    ])
}

fn decode_message(fields: &[Value]) -> Option<DemandMessage> {
    let [number, visit, place, Value::String(kind), open_until, answer] = fields else {
        return None;
    };
    Some(DemandMessage {
        number: decode_number(number)?,
        visit: decode_number(visit)?,
        place: decode_text(place)?,
        kind: ActionKind::from_name(kind)?,
        open_until: match open_until {
            Value::Timestamp(time) => Some(*time),
            _ => None,
        },
        answer: match answer {
            Value::String(kind) => Some(Answer::Signal(kind.clone())),
            Value::Bool(true) => Some(Answer::EarlyValue),
            _ => None,
        },
    })
}

fn encode_timer(timer: &Timer) -> Value {
    let kind = (0..).zip(TIMER_KINDS).find(|(_, kind)| *kind == timer.kind);
    Value::List(vec![
        Value::Int(timer.visit.into()),
        kind.map_or(Value::Null, |(position, _)| Value::Int(position)),
        Value::String(timer.place.clone()),
        Value::Timestamp(timer.due),
        Value::Int(timer.round.into()),
    ])
}

fn decode_timer(fields: &[Value]) -> Option<Timer> {
    let [visit, kind, place, Value::Timestamp(due), round] = fields else { return None };
    Some(Timer {
        visit: decode_number(visit)?,
        kind: *TIMER_KINDS.get(decode_number::<usize>(kind)?)?,
        place: decode_text(place)?,
        due: *due,
        round: decode_number(round)?,
        waits: false,
        behind: 0,
        replay_at: None,
    })
}

fn encode_signal(seen: &RecentSignal) -> Value {
    Value::List(vec![Value::Int(seen.step.into()), Value::Timestamp(seen.at)])
}

fn decode_signal(fields: &[Value]) -> Option<RecentSignal> {
    let [step, Value::Timestamp(at)] = fields else { return None };
    Some(RecentSignal { step: decode_number(step)?, at: *at })
}

fn encode_list<T>(items: &[T], encode: fn(&T) -> Value) -> Value {
    Value::List(items.iter().map(encode).collect())
}

/// Decodes a list whose items are lists of fields.
fn decode_list<T>(value: &Value, decode: fn(&[Value]) -> Option<T>) -> Option<Vec<T>> {
    let Value::List(items) = value else { return None };
    let decode_item = |item: &Value| match item {
        Value::List(fields) => decode(fields),
        _ => None,
    };
    items.iter().map(decode_item).collect()
}

fn decode_text(value: &Value) -> Option<String> {
    let Value::String(text) = value else { return None };
    Some(text.clone())
}

fn decode_number<N: TryFrom<i64>>(value: &Value) -> Option<N> {
    let Value::Int(number) = value else { return None };
    N::try_from(*number).ok()
}
