//! Decides which earlier signals a signal must wait for, which depends on the workspace's identity
//! settings.

use crate::client::Client;
use crate::connection::topology;
use sojourn_journey::data::signal::Identifier;
use sojourn_journey::linking::Settings;
use sojourn_proto::v1;
use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

/// How long identity settings are used before they are fetched again.
const SETTINGS_REFRESH_INTERVAL: Duration = Duration::from_secs(10);

/// The identity settings of the workspaces that a client and its clones send to.
#[derive(Default)]
pub(crate) struct IdentitySettingsCache(Mutex<HashMap<Arc<str>, CachedSettings>>);

struct CachedSettings {
    linking: Linking,
    requested_at: Instant,
}

#[derive(Clone)]
enum Linking {
    /// No node has responded yet.
    Unknown,
    Off,
    On(Arc<Settings>),
}

/// Converts settings that a server has validated.
#[doc(hidden)]
pub fn identity_settings(wire: v1::IdentitySettings) -> Settings {
    let ignored = wire.ignored.into_iter();
    Settings {
        names: wire.names,
        shared: wire.shared.into_iter().collect(),
        ignored: ignored.map(|v1::Identifier { name, value }| Identifier { name, value }).collect(),
    }
}

impl IdentitySettingsCache {
    fn lock(&self) -> MutexGuard<'_, HashMap<Arc<str>, CachedSettings>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn store(&self, workspace: &Arc<str>, settings: Option<v1::IdentitySettings>) {
        let linking = settings.map_or(Linking::Off, |s| Linking::On(identity_settings(s).into()));
        let asked = Instant::now();
        self.lock().insert(workspace.clone(), CachedSettings { linking, requested_at: asked });
    }

    /// Returns the cached settings, and whether the caller should refresh them. Only one caller per
    /// [`SETTINGS_REFRESH_INTERVAL`] period is told to.
    fn get(&self, workspace: &Arc<str>) -> (Linking, bool) {
        let mut all = self.lock();
        let now = Instant::now();
        let known = all.get(workspace);
        let linking = known.map_or(Linking::Unknown, |known| known.linking.clone());
        let is_stale =
            known.is_none_or(|known| now >= known.requested_at + SETTINGS_REFRESH_INTERVAL);
        if is_stale {
            let known = CachedSettings { linking: linking.clone(), requested_at: now };
            all.insert(workspace.clone(), known);
        }
        (linking, is_stale)
    }
}

impl Client {
    /// Returns a signal's ordering keys (lanes): the hash of each identifier that may be linked.
    /// Signals that share a lane are sent in order. An empty list orders the signal by its first
    /// identifier only. This never blocks: until the workspace's identity settings have been
    /// fetched, every identifier gets a lane.
    pub(crate) fn lanes(&self, signal: &v1::Signal) -> Vec<u64> {
        if signal.identifiers.len() < 2 {
            return Vec::new();
        }

        let (linking, is_stale) = self.ordering.get(&self.workspace);
        if is_stale {
            let client = self.clone();
            // If the fetch fails, a later signal triggers another.
            tokio::spawn(async move { drop(client.identity().await) });
        }

        let sent = || {
            signal
                .identifiers
                .iter()
                .filter_map(|i| Identifier::new(&i.name, &i.value).ok())
                .collect::<Vec<_>>()
        };
        let counted = match linking {
            Linking::Off => return Vec::new(),
            Linking::Unknown => sent(),
            Linking::On(settings) => {
                let route = settings.route(&sent()).ok().flatten();
                route.map_or_else(Vec::new, |route| route.identifiers)
            }
        };

        let place = |i: &Identifier| topology::place(&self.workspace, &i.name, &i.value);
        counted.iter().filter_map(place).collect()
    }
}
