//! **Applied at most once.** No ID occurs twice in a list, however often it was sent.

use super::first_indexes_and_counts;
use crate::simulation::judge::FinalLists;

pub fn check(finals: &FinalLists) -> Vec<String> {
    let mut broken = Vec::new();
    for (group, lists) in finals {
        for (list, ids) in lists {
            for (id, (_, times)) in first_indexes_and_counts(ids) {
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
