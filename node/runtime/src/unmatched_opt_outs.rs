//! The opt-outs for which hooks on this node have recently found no address. An alert reports them,
//! because those people may still get messages.

use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::time::Duration;
use tokio::time::Instant;

/// How long an opt-out is reported.
const REPORTING_PERIOD: Duration = Duration::from_secs(86_400);
/// The most people who are counted for one hook.
const MAX_PEOPLE_PER_HOOK: usize = 1_000;
/// An alert's subject is this word, a slash and the hook's name.
pub const ALERT_GROUP: &str = "hook";

/// A workspace and the name of one of its hooks.
type HookKey = (String, String);

/// For each hook, when each person last opted out. A person is a hash of their identifier.
#[derive(Default)]
pub struct UnmatchedOptOuts(Mutex<BTreeMap<HookKey, BTreeMap<u64, Instant>>>);

impl UnmatchedOptOuts {
    pub fn record(&self, workspace: &str, hook: &str, person: u64) {
        let mut all = self.0.lock();
        let people = all.entry((workspace.to_owned(), hook.to_owned())).or_default();
        if people.len() >= MAX_PEOPLE_PER_HOOK {
            people.pop_first();
        }
        people.insert(person, Instant::now());
    }

    /// Stops reporting a person whose address has arrived.
    pub fn resolve(&self, workspace: &str, hook: &str, person: u64) {
        if let Some(people) = self.0.lock().get_mut(&(workspace.to_owned(), hook.to_owned())) {
            people.remove(&person);
        }
    }

    /// The workspace and name of each affected hook, with its number of people.
    pub fn current(&self) -> Vec<(HookKey, u64)> {
        let mut all = self.0.lock();
        all.retain(|_, people| {
            people.retain(|_, at| at.elapsed() < REPORTING_PERIOD);
            !people.is_empty()
        });
        all.iter().map(|(hook, people)| (hook.clone(), people.len() as u64)).collect()
    }
}
