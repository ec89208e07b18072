//! Fixtures for the checkers' tests, with one customer in one group.

use crate::simulation::shards::books::{
    Answer, Call, Customer, Event, FinalHistories, ObservedDecision, ObservedEvent, Request,
};
use sojourn_cluster::GroupId;
use std::collections::BTreeMap;

pub const GROUP: GroupId = GroupId(1);

pub fn finals(lines: impl IntoIterator<Item = ObservedDecision>) -> FinalHistories {
    let lines = lines.into_iter().collect();
    FinalHistories::from([(GROUP, BTreeMap::from([(0, Customer { lines })]))])
}

pub fn line(index: u64, decision: &str, previous: Option<&str>) -> ObservedDecision {
    ObservedDecision {
        index,
        decision: decision.to_owned(),
        previous: previous.map(str::to_owned),
        input: None,
        catalog: 1,
        at: 0,
        applied: 0,
        events: Vec::new(),
    }
}

pub fn caused_by_signal(line: ObservedDecision, signal: u64) -> ObservedDecision {
    ObservedDecision { input: Some(signal), ..line }
}

pub fn event(run: u32, number: u64, what: ObservedEvent) -> Event {
    Event { run, number, what }
}

fn call(request: Request, begun: u64, answer: Option<(u64, Answer)>) -> Call {
    Call { group: GROUP, node: 1, customer: 0, request, by_hand: false, begun, answer }
}

pub fn signal_call(id: u64, begun: u64, answer: Option<(u64, Answer)>) -> Call {
    call(Request::Input { id }, begun, answer)
}

pub fn read_call(begun: u64, ended: u64, seen: Option<&str>) -> Call {
    let answer = Answer::Seen(seen.map(str::to_owned));
    call(Request::Read, begun, Some((ended, answer)))
}
