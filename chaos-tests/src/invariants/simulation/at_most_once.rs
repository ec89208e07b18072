//! **Applied at most once.** No ID occurs twice in a list, however often it was sent.

use super::places;
use crate::simulation::judge::Finals;

pub fn check(finals: &Finals) -> Vec<String> {
    let mut broken = Vec::new();
    for (group, lists) in finals {
        for (list, ids) in lists {
            for (id, (_, times)) in places(ids) {
                if times > 1 {
                    broken.push(format!(
                        "applied at most once: {id} is {times} times in list {list} of {group}"
                    ));
                }
            }
        }
    }
    broken
}
