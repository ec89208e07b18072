//! Features that the previous release cannot read or would apply differently.
//!
//! A build runs at two levels: its own, and the previous release's until an upgrade is finished. A
//! cluster's level never falls, and every node in it supports that level. Code may therefore store
//! or decide something new as soon as the level has reached the feature's [`Feature::min_level`].

/// The highest feature level that this build supports. New clusters start at it.
pub const NEWEST_LEVEL: u32 = 13;

/// The lowest level at which this build runs: the previous release's. Older data rises to it when
/// it is opened or restored.
pub const OLDEST_LEVEL: u32 = NEWEST_LEVEL - 1;

/// A capability of [`NEWEST_LEVEL`], which every node must support before any node uses it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Feature {}

impl Feature {
    /// The lowest cluster level at which the feature may be used.
    pub fn min_level(self) -> u32 {
        NEWEST_LEVEL
    }

    /// The feature's name in messages.
    pub fn name(self) -> &'static str {
        match self {}
    }

    /// Whether a cluster at `level` may use the feature.
    pub fn is_available_at(self, level: u32) -> bool {
        level >= self.min_level()
    }

    /// Explains that a cluster at `level` cannot use the feature yet, and how to fix that.
    pub fn unavailable_at(self, level: u32) -> String {
        let name = self.name();
        let needed = self.min_level();
        format!(
            "cannot use {name}: feature level {needed} is required, but the cluster is at level {level}; \
             upgrade every node, then run `sojourn cluster upgrade --finish`"
        )
    }
}
