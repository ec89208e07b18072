//! **Applied at most once.** No id is in its list twice, whatever was sent again by any client.

use super::places;
use crate::simulation::judge::Finals;

/// The ids that are there more than once.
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
