//! The feature levels from which catalog entries have an effect that they did not have before.
//!
//! A log may hold entries that were committed at any earlier level, and each must replay as it did
//! then. The entry that raises the level also uses these, to migrate the older state. They describe
//! stored data, so they never change, and nothing that proposes an entry may consult them.

/// Backups add their location to the list that erasures must cover.
pub(super) const BACKUP_LOCATIONS: u32 = 8;
/// The catalog records when a journey went live, and when the cluster resumed after a restore.
pub(super) const START_POSITIONS: u32 = 9;
/// A report of quota usage drops the usage that a wrong clock dated in the future.
pub(super) const FUTURE_USAGE_DROPPED: u32 = 9;
/// A journey records the position at which its state last changed.
pub(super) const STATE_POSITIONS: u32 = 10;
/// Saving or deleting a definition records its editor.
pub(super) const DEFINITION_EDITORS: u32 = 10;
/// Expressions interpret values by `ParsingRules::Current`.
pub(super) const CURRENT_PARSING_RULES: u32 = 10;
/// The index of audiences follows quiet changes of membership.
pub(super) const QUIET_CHANGES: u32 = 11;
/// Broadcasts need consent by default, and the catalog lists the workspaces from before that.
pub(super) const CONSENT_BY_DEFAULT: u32 = 13;
/// The catalog records when its journeys began to catch up by default.
pub(super) const JOURNEY_DEFAULTS: u32 = 13;
