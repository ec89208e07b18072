//! **Acknowledged writes are never lost.** Every acknowledged append is in the final list.

use crate::simulation::judge::FinalLists;
use crate::simulation::record::{Answer, Call, Request};

pub fn check(calls: &[Call], finals: &FinalLists) -> Vec<String> {
    let mut broken = Vec::new();
    for call in calls {
        let Request::Append { list, id } = call.request else { continue };
        let Some((at, Answer::Appended(position))) = &call.answer else {
            continue;
        };
        let there = finals.get(&call.group).and_then(|lists| lists.get(&list));
        if !there.is_some_and(|ids| ids.contains(&id)) {
            broken.push(format!(
                "acknowledged is never lost: {id} of list {list} of {} was appended at {position}, as node {} answered at \
                 {at} µs, and is not there",
                call.group, call.node
            ));
        }
    }
    broken
}
