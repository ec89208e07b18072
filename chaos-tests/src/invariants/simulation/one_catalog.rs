//! **Decisions follow the catalog.** A customer's decisions never go back to an older catalog, even
//! when the owner changes. An execution starts on the live version, and keeps that version's
//! timers.

use crate::simulation::shards::books::{FinalHistories, ObservedEvent};
use crate::simulation::shards::journey::due_after;
use std::collections::BTreeMap;

/// Returns the violations.
/// [`ObservedDecision::catalog`](crate::simulation::shards::books::ObservedDecision::catalog) holds
/// the journey's live version, which stands in for the catalog's position.
pub fn check(finals: &FinalHistories) -> Vec<String> {
    let mut broken = Vec::new();
    for (group, customers) in finals {
        for (who, customer) in customers {
            let mut newest = 0;
            let mut versions: BTreeMap<u32, u32> = BTreeMap::new();
            for line in &customer.lines {
                let what = format!(
                    "one catalog: decision {} of customer {who} of {group} at entry {}",
                    line.decision, line.index
                );
                if line.catalog < newest {
                    broken.push(format!(
                        "{what} was made with catalog {}, and one before it with {newest}",
                        line.catalog
                    ));
                }
                newest = newest.max(line.catalog);

                for event in &line.events {
                    match &event.what {
                        ObservedEvent::Started { version } => {
                            versions.insert(event.run, *version);
                            if u64::from(*version) != line.catalog {
                                broken.push(format!(
                                    "{what} began run {} on version {version}, and was made with catalog {}",
                                    event.run, line.catalog
                                ));
                            }
                        }
                        ObservedEvent::Armed((run, _, place, _), due) => {
                            let version = versions.get(run).copied().unwrap_or(0);
                            let after = due_after(version, place);
                            if after.is_some_and(|after| line.at + after != *due) {
                                broken.push(format!(
                                    "{what} armed {place} of run {run}, which is on version {version}, {} µs ahead",
                                    due - line.at
                                ));
                            }
                        }
                        _ => {}
                    }
                }
            }
        }
    }
    broken
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::invariants::simulation::testing::{event, finals, line};

    #[test]
    fn detects_a_stale_catalog_and_a_wrong_version() {
        let made = |index, catalog, version| {
            let mut line = line(index, &index.to_string(), None);
            line.catalog = catalog;
            line.events = vec![event(1, 1, ObservedEvent::Started { version })];
            line
        };
        for (what, lines, broken) in [
            ("in order", [made(1, 1, 1), made(2, 2, 2)], 0),
            ("older", [made(1, 2, 2), made(2, 1, 1)], 1),
            ("another version", [made(1, 1, 1), made(2, 2, 1)], 1),
        ] {
            let found = check(&finals(lines));
            assert_eq!(found.len(), broken, "{what}: {found:?}");
        }
        let armed = |due| {
            let mut line = made(1, 2, 2);
            let timer = (1, 1, "stage/open/transition/1".to_owned(), 1);
            line.events.push(event(1, 2, ObservedEvent::Armed(timer, due)));
            line
        };
        let own = due_after(2, "stage/open/transition/1").unwrap_or(0);
        let other = due_after(1, "stage/open/transition/1").unwrap_or(0);
        assert_ne!(own, other);
        assert!(check(&finals([armed(own)])).is_empty());
        assert_eq!(check(&finals([armed(other)])).len(), 1);
    }
}
