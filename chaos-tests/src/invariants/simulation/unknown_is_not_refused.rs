//! **An unknown outcome is never reported as a failure.** A refused append never appears in the
//! list, so a client can safely resend it with another ID.

use crate::simulation::judge::FinalLists;
use crate::simulation::record::{Answer, Call, Request};

pub fn check(calls: &[Call], finals: &FinalLists) -> Vec<String> {
    let mut broken = Vec::new();
    for call in calls {
        let Request::Append { list, id } = call.request else { continue };
        let Some((at, Answer::Refused)) = &call.answer else {
            continue;
        };
        let there = finals.get(&call.group).and_then(|lists| lists.get(&list));
        if there.is_some_and(|ids| ids.contains(&id)) {
            broken.push(format!(
                "unknown is never called failed: {id} of list {list} of {} was refused by node {} at {at} µs, and is there",
                call.group, call.node
            ));
        }
    }
    broken
}
