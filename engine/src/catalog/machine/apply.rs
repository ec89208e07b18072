//! Applies each kind of change to the catalog's state. Only those that decisions depend on advance its position.

use super::CatalogState;
use crate::backup::consent::expire_signals;
use crate::catalog::revised::{Save, Texts};
use sojourn_journey::feature::Feature;
use sojourn_journey::time::Time;
use sojourn_proto::stored::{self, catalog_change::Change};
use std::sync::Arc;

impl CatalogState {
    /// Applies a change. If it conflicts with an earlier one, changes nothing and returns the reason.
    pub(in crate::catalog) fn change(
        &mut self,
        index: u64,
        change: stored::CatalogChange,
    ) -> Option<String> {
        let edits = self.edits(&change);
        let conflict = self.apply(index, change);
        if conflict.is_none() {
            self.note_edits(edits);
        }
        conflict
    }

    fn apply(&mut self, index: u64, change: stored::CatalogChange) -> Option<String> {
        let (at, actor) = (change.at, change.actor);
        self.entry_caps.expire(Time(at));
        match change.change {
            // The replica has already stopped if this version does not know the change.
            None => {}
            // Only the first one counts.
            Some(Change::Bootstrap(b)) => {
                let first = self.bootstrap.is_none();
                if first {
                    self.cluster.bootstrap(index, &b);
                }
                self.bootstrap.get_or_insert(b);
            }
            Some(Change::AddNode(node)) => return self.cluster.add(index, at, node).err(),
            Some(Change::UpdateNode(node)) => {
                let shards = self.bootstrap.as_ref().map_or(1, |b| b.shards);
                return self.cluster.update(index, node, shards).err();
            }
            Some(Change::BeginChange(begin)) => return self.cluster.begin(index, at, begin).err(),
            Some(Change::ChangeProgress(progress)) => {
                return self.cluster.progress(index, at, progress).err();
            }
            Some(Change::AuditOnly(_)) => return None,
            Some(Change::Backup(backup)) => {
                if Feature::Erasure.is_available_at(self.cluster.level) {
                    self.erasures.backed_up(&backup);
                }
                if let Some(restored) = &mut self.restored_consent {
                    expire_signals(restored, Time(at));
                }
                self.cluster.last_backup = Some(backup);
                self.cluster.position = index;
                return None;
            }
            Some(Change::BeginRestored(_)) => {
                if let Some(restored) = &mut self.cluster.restored {
                    restored.suspended = false;
                }
                self.repeats = Vec::new();
                // A restore can raise the level offline.
                self.adopt_corrections(index, at);
                if Feature::Audiences.is_available_at(self.cluster.level) {
                    let position = index;
                    self.resumed = Some(stored::Resumed {
                        position,
                        at,
                        released_at: None,
                    });
                }
                self.cluster.position = index;
            }
            Some(Change::Level(level)) => {
                // Lower levels keep no list of backup locations, so it starts with the only one that is known.
                if !Feature::Erasure.is_available_at(self.cluster.level)
                    && Feature::Erasure.is_available_at(level)
                    && let Some(backup) = &self.cluster.last_backup
                {
                    self.erasures.backed_up(backup);
                }
                self.cluster.level = self.cluster.level.max(level);
                self.adopt_corrections(index, at);
                self.cluster.position = index;
                return None;
            }
            Some(Change::Access(change)) => {
                Arc::make_mut(&mut self.access).apply(index, change);
                return None;
            }
            Some(Change::Alerts(change)) => return self.alerts.change(index, change).err(),
            Some(Change::Erasure(change)) => {
                let erasures = change.request.iter().chain(&change.updates);
                let is_unswept =
                    |id: &str| self.erasures.get(id).is_none_or(|old| old.erased_at == 0);
                let unswept: Vec<_> = erasures.filter(|e| is_unswept(&e.id)).collect();
                self.hook_data.erase(&unswept, self.cluster.level);
                self.suppression_feed.erase(&unswept);
                self.erasures.change(change, &mut self.suppressions);
                return None;
            }
            Some(Change::Suppressions(change)) => {
                self.suppression_feed
                    .note(&self.event_streams, &self.suppressions, &change, at);
                self.suppressions.change(change);
                return None;
            }
            Some(Change::ReserveEntry(reservation)) => {
                let granted = self.entry_caps.reserve(reservation);
                return (!granted).then(|| "no place is left".to_owned());
            }
            Some(Change::ReserveEntries(batch)) => {
                for reservation in batch.reservations {
                    self.entry_caps.reserve(reservation);
                }
                return None;
            }
            Some(Change::Draft(text)) => {
                return self.drafts.change(index, at, actor, text.into()).err();
            }
            Some(Change::PathsDraft(text)) => {
                let changed = self.paths_drafts.change(index, at, actor, text.into());
                return changed.err();
            }
            Some(Change::Dashboard(text)) => {
                let key = (text.workspace.clone(), text.journey.clone());
                let is_deletion = text.save.is_none();
                let types = |all: &Texts| {
                    all.get(&key.0, &key.1)
                        .map(|saved| saved.signal_types.clone())
                        .unwrap_or_default()
                };
                let recorded = types(&self.dashboards);
                let changed = self.dashboards.change(index, at, actor, text.into());
                if is_deletion && changed.is_ok() {
                    self.dashboard_schedules.remove(&key);
                }
                // Decisions depend only on the signal types that it has recorded.
                if types(&self.dashboards) == recorded {
                    return changed.err();
                }
            }
            Some(Change::DashboardTypes(new)) => {
                let old = self.dashboards.get(&new.workspace, &new.journey)?;
                let mut saved = (old.revision == new.revision).then(|| (**old).clone())?;
                saved.signal_types = new.signal_types;
                self.dashboards.put(saved);
            }
            Some(Change::DashboardSchedule(text)) => {
                let schedules = &mut self.dashboard_schedules;
                return schedules.change(index, at, actor, text.into()).err();
            }
            Some(Change::Template(text)) => {
                let save = self.templates.with_history(text);
                return self.templates.change(index, at, actor, save).err();
            }
            Some(Change::Applied(change)) => {
                self.record_applied(change);
                return None;
            }
            Some(Change::Picture(picture)) => {
                return self.pictures.change(index, at, actor, picture.into()).err();
            }
            Some(Change::EmailSettings(change)) => {
                self.email_settings = change.settings;
                if let Some(password) = change.password {
                    self.secrets.change(at, actor, password);
                }
                return None;
            }
            Some(Change::View(view)) => {
                let save = Save {
                    key: (view.workspace, view.name),
                    expected: view.expected,
                    save: view.save,
                };
                return self.views.change(index, at, actor, save).err();
            }
            Some(Change::Titles(titles)) => {
                self.titles.change(titles);
                return None;
            }
            Some(Change::ContactPolicy(text)) => {
                let changed = self.contact_policies.change(index, at, actor, text.into());
                return changed.err();
            }
            Some(Change::PrivacySetting(text)) => {
                let affects_decisions = text.journey == crate::catalog::retention::HISTORY;
                let changed = self.privacy_settings.change(index, at, actor, text.into());
                if changed.is_err() || !affects_decisions {
                    return changed.err();
                }
            }
            Some(Change::Integration(text)) => {
                let changed = self.integrations.change(index, at, actor, text.into());
                return changed.err();
            }
            Some(Change::Audience(text)) => {
                if let Err(conflict) = self.audiences.change(index, at, actor, text.into()) {
                    return Some(conflict);
                }
            }
            Some(Change::Hook(hook)) => {
                if hook.save.is_none() {
                    self.hook_data.remove(&hook.workspace, &hook.name);
                }
                self.hooks.change(hook);
                return None;
            }
            Some(Change::HookData(changes)) => {
                let (hooks, erasures) = (&self.hooks, &self.erasures);
                self.hook_data.change(changes, at, hooks, erasures);
                return None;
            }
            Some(Change::Secret(change)) => {
                self.secrets.change(at, actor, change);
                return None;
            }
            Some(Change::Key(key)) => {
                if self.hooks.key.is_empty() {
                    self.hooks.key = key.into();
                }
                return None;
            }
            Some(Change::Paths(paths)) => {
                if let Err(conflict) = self.paths.change(at, actor, paths) {
                    return Some(conflict);
                }
            }
            Some(Change::Publish(version)) => {
                if let Err(conflict) = self.publish(index, at, actor, version) {
                    return Some(conflict);
                }
            }
            Some(Change::State(state)) => self.set_journey_state(index, at, state),
            Some(Change::Workspace(change)) => {
                if let Some(workspace) = &change.workspace {
                    self.batches.follow(workspace);
                    self.broadcasts.follow_workspace(workspace);
                    if change.kind() == stored::workspace_change::Kind::Erased {
                        self.sending.remove(&workspace.name);
                        for stream in self.event_streams.of(&workspace.name) {
                            self.suppression_feed.remove_while(
                                &workspace.name,
                                &stream.name,
                                |_| true,
                            );
                        }
                        self.event_streams.remove_workspace(&workspace.name);
                        self.secrets.remove_workspace(&workspace.name);
                        self.pictures.remove_workspace(&workspace.name);
                        self.applied.remove_workspace(&workspace.name);
                    }
                }
                self.workspaces.change(change);
            }
            Some(Change::Sending(change)) => {
                let was_held = self.sending.holds_timers();
                if let Err(conflict) = self.sending.change(index, at, actor, change) {
                    return Some(conflict);
                }
                if was_held
                    && !self.sending.holds_timers()
                    && let Some(resumed) = &mut self.resumed
                {
                    resumed.released_at = Some(at);
                }
            }
            Some(Change::Batch(batch)) => {
                self.broadcasts.follow_batch(&batch);
                self.batches.put(batch);
            }
            Some(Change::Broadcast(change)) => self.change_broadcast(change),
            Some(Change::EventStream(change)) => {
                let deleted = change
                    .save
                    .is_none()
                    .then(|| (change.workspace.clone(), change.name.clone()));
                if let Err(conflict) = self.event_streams.change(index, at, actor, change.into()) {
                    return Some(conflict);
                }
                if let Some((workspace, name)) = deleted {
                    self.suppression_feed
                        .remove_while(&workspace, &name, |_| true);
                }
            }
            Some(Change::EventStreamAdvance(change)) => {
                self.suppression_feed
                    .expire(&change.workspace, &change.name, at);
                self.event_streams.advance(change);
                return None;
            }
            Some(Change::QuotaUsage(report)) => {
                if Feature::TimeRepair.is_available_at(self.cluster.level) {
                    self.workspaces.drop_future_usage(&report);
                }
                self.workspaces.report(report);
                return None;
            }
            Some(Change::Identity(identity)) => {
                let saved = stored::CatalogIdentity {
                    at,
                    actor,
                    ..identity
                };
                self.identities.insert(saved.workspace.clone(), saved);
            }
            Some(Change::PutEndpoint(e)) => {
                self.endpoints
                    .insert((e.workspace.clone(), e.name.clone()), e);
            }
            Some(Change::DeleteEndpoint(e)) => {
                self.endpoints.remove(&(e.workspace, e.name));
            }
        }
        self.position = index;
        None
    }
}
