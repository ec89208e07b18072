//! Remembers which programs call an open cluster without credentials, so that `access enable` can
//! list them.

use parking_lot::Mutex;
use sojourn_engine::clock;
use sojourn_proto::v1::AnonymousCaller;
use std::collections::HashMap;
use std::hash::BuildHasher;
use std::net::IpAddr;

/// How many distinct callers a node remembers. When it is full, the one that called least recently
/// is forgotten.
const MAX_CALLERS: usize = 256;
/// How much of a user agent or workspace name is kept.
const MAX_TEXT_CHARS: usize = 100;
/// How long a caller is listed, in microseconds.
const RETENTION_MICROS: i64 = 86_400_000_000;

/// Recent callers, by a hash of their address, program and workspace.
#[derive(Default)]
pub struct AnonymousCallers(Mutex<HashMap<u64, AnonymousCaller>>);

impl AnonymousCallers {
    /// Counts one call.
    pub fn count_call(&self, address: Option<IpAddr>, program: &str, workspace: &str) {
        let now = clock::wall().0;
        let mut callers = self.0.lock();
        let key = callers.hasher().hash_one((address, program, workspace));
        if callers.len() >= MAX_CALLERS && !callers.contains_key(&key) {
            let oldest = callers.iter().min_by_key(|(_, caller)| caller.last_at);
            if let Some(oldest) = oldest.map(|(key, _)| *key) {
                callers.remove(&oldest);
            }
        }
        let printable = |text: &str| {
            let chars = text.chars().filter(|c| !c.is_control());
            chars.take(MAX_TEXT_CHARS).collect::<String>()
        };
        let caller = callers.entry(key).or_insert_with(|| AnonymousCaller {
            address: address.map(|ip| ip.to_string()).unwrap_or_default(),
            program: printable(program),
            workspace: printable(workspace),
            ..AnonymousCaller::default()
        });
        caller.calls += 1;
        caller.last_at = now;
    }

    /// Those that called in the last day.
    pub fn recent(&self) -> Vec<AnonymousCaller> {
        let since = clock::wall().0 - RETENTION_MICROS;
        let callers = self.0.lock();
        callers.values().filter(|caller| caller.last_at > since).cloned().collect()
    }
}
