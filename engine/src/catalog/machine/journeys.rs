//! Applies the publication of a journey's version, and changes of its state.

use super::{CatalogState, replay_levels};
use sojourn_journey::customers::form;
use sojourn_proto::stored;
use sojourn_proto::v1::JourneyState;

impl CatalogState {
    pub(super) fn publish(
        &mut self,
        index: u64,
        at: i64,
        actor: String,
        p: stored::PublishVersion,
    ) -> Result<(), String> {
        let key = (p.workspace.clone(), p.journey.clone());
        let taken = self.journeys.get(&key).and_then(|j| {
            j.versions.iter().find(|v| v.version == p.version && v.sha256 != p.sha256)
        });
        if taken.is_some() {
            return Err(format!(
                "version {} of journey {} has just been published with a different definition; publish again",
                p.version, p.journey
            ));
        }

        let mut templates = self.templates.clone();
        for change in p.templates {
            let save = templates.with_history(change);
            templates.apply_change(index, at, actor.clone(), save)?;
        }
        self.templates = templates;

        let journey =
            self.journeys.entry((p.workspace.clone(), p.journey.clone())).or_insert_with(|| {
                stored::CatalogJourney {
                    workspace: p.workspace,
                    journey: p.journey,
                    state: JourneyState::Active as i32 as u32,
                    ..stored::CatalogJourney::default()
                }
            });
        if std::mem::take(&mut journey.deleted) {
            journey.state = JourneyState::Active as i32 as u32;
        }

        match journey.versions.iter_mut().find(|v| v.version == p.version) {
            Some(version) => {
                version.deleted = false;
                for (kept, new) in [(&mut version.note, p.note), (&mut version.tests, p.tests)] {
                    if !new.is_empty() {
                        *kept = new;
                    }
                }
            }
            None => journey.versions.push(stored::CatalogVersion {
                version: p.version,
                text: p.text,
                sha256: p.sha256,
                at,
                actor,
                note: p.note,
                tests: p.tests,
                liquid: p.liquid,
                email_extras: p.email_extras,
                deleted: false,
            }),
        }

        journey.live = p.version;
        journey.rollout = p.rollout;
        if self.cluster.level >= replay_levels::START_POSITIONS {
            journey.live_position = index;
            journey.live_at = at;
        }
        Ok(())
    }

    /// Makes `text` the live version of a form's journey, which is marked as deleted to hide it from
    /// lists. An empty text drops the journey: its unsent emails are withdrawn, and its timelines
    /// stay readable.
    pub(super) fn set_form_journey(
        &mut self,
        hook: &stored::HookChange,
        text: String,
        at: i64,
        actor: String,
    ) {
        let name = form::journey_name(&hook.name);
        let key = (hook.workspace.clone(), name.clone());
        if text.is_empty() {
            if let Some(journey) = self.journeys.get_mut(&key) {
                journey.state = JourneyState::Dropped as u32;
            }
            return;
        }

        let journey = self.journeys.entry(key).or_insert_with(|| stored::CatalogJourney {
            workspace: hook.workspace.clone(),
            journey: name,
            deleted: true,
            ..stored::CatalogJourney::default()
        });
        journey.state = JourneyState::Active as u32;
        if journey.versions.last().is_none_or(|live| live.text != text) {
            journey.live += 1;
            journey.versions.push(stored::CatalogVersion {
                version: journey.live,
                text,
                at,
                actor,
                liquid: true,
                ..stored::CatalogVersion::default()
            });
        }
    }

    pub(super) fn set_journey_state(&mut self, index: u64, at: i64, s: stored::SetJourneyState) {
        let journey = self.journeys.get_mut(&(s.workspace, s.journey));
        if s.version > 0 {
            let mut versions = journey.into_iter().flat_map(|j| &mut j.versions);
            if let Some(version) = versions.find(|v| v.version == s.version) {
                version.deleted = s.deleted;
            }
        } else if let Some(journey) = journey {
            // Deleting a journey cancels its scheduled date-based entries. When it is restored,
            // treat it as newly published, so that they are scheduled again from now.
            let returns = journey.deleted && !s.deleted;
            if returns && self.cluster.level >= replay_levels::START_POSITIONS {
                journey.live_position = index;
                journey.live_at = at;
            }
            journey.state = s.state;
            journey.entries_wait = s.entries_wait;
            if self.cluster.level >= replay_levels::STATE_POSITIONS {
                journey.state_position = index;
            }
            if s.discard_entries {
                journey.discarded_position = index;
            }
            if s.admit_stale_entries {
                journey.admitted_position = index;
            }
            journey.deleted = s.deleted;
        }
    }
}
