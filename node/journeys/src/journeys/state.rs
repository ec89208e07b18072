//! `Journeys.Activate` and `Journeys.Deactivate`, which run on the catalog's owner. Both bring a
//! deleted journey back.

use super::{JourneysService, find_published, reject_generated_journey};
use crate::audiences::usage;
use sojourn_engine::catalog::CatalogState;
use sojourn_engine::catalog::batches::{BatchControl, enrolment, has_ended};
use sojourn_engine::catalog::view::{journey_state_from_proto, journey_state_to_proto};
use sojourn_engine::clock;
use sojourn_node_runtime::errors;
use sojourn_node_runtime::fields::{validate_actor, validate_workspace};
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::live::wait_for_shards;
use sojourn_proto::stored::catalog_change::Change;
use sojourn_proto::{stored, v1};
use tonic::Status;

/// The state that a request asks for.
#[derive(Clone, Copy)]
struct TargetState {
    state: v1::JourneyState,
    entries_wait: bool,
    discard_entries: bool,
    admit_stale_entries: bool,
}

impl JourneysService {
    pub(super) async fn activate(
        &self,
        call: &CallContext,
        request: &v1::ActivateRequest,
    ) -> Result<v1::ActivateResponse, Status> {
        if request.admit_stale_entries && request.discard_entries {
            let why = "cannot be combined with discard_entries";
            return Err(errors::invalid_field("admit_stale_entries", why));
        }

        let space = validate_workspace(&request.workspace)?;
        let before = match find_published(&self.api, space, &request.journey) {
            Ok(journey) => self.info(call, space, &journey).await,
            Err(_) => v1::JourneyInfo::default(),
        };
        let key = (space.to_owned(), request.journey.clone());
        let enrolments = waiting_enrolments(&self.api.catalog.state(), &key).len() as u32;
        let target = TargetState {
            state: v1::JourneyState::Active,
            entries_wait: false,
            discard_entries: request.discard_entries,
            admit_stale_entries: request.admit_stale_entries,
        };
        let info = self.set_state(call, space, &request.journey, target, &request.actor);
        Ok(v1::ActivateResponse {
            waiting_customers: before.waiting_customers,
            cancelled_enrolments: if request.discard_entries { enrolments } else { 0 },
            refused_entries: before.refused_entries,
            journey: Some(info.await?),
        })
    }

    pub(super) async fn deactivate(
        &self,
        call: &CallContext,
        request: &v1::DeactivateRequest,
    ) -> Result<v1::DeactivateResponse, Status> {
        let space = validate_workspace(&request.workspace)?;
        let mode = request.mode();
        if matches!(mode, v1::JourneyState::Unspecified | v1::JourneyState::Active) {
            return Err(errors::invalid_field("mode", "expected HELD, DROPPED or DRAINING"));
        }
        let is_held = mode == v1::JourneyState::Held;
        if request.entries_wait && !is_held {
            return Err(errors::invalid_field(
                "entries_wait",
                "entries can wait only in HELD mode",
            ));
        }
        let target = TargetState {
            state: mode,
            entries_wait: request.entries_wait,
            discard_entries: !is_held,
            admit_stale_entries: false,
        };
        let info = self.set_state(call, space, &request.journey, target, &request.actor);
        Ok(v1::DeactivateResponse { journey: Some(info.await?) })
    }

    async fn set_state(
        &self,
        call: &CallContext,
        space: &str,
        name: &str,
        target: TargetState,
        actor_name: &str,
    ) -> Result<v1::JourneyInfo, Status> {
        reject_generated_journey(name)?;
        let TargetState { state, entries_wait, discard_entries, .. } = target;
        let key = (space.to_owned(), name.to_owned());
        if discard_entries {
            self.cancel_enrolments(call, &key, validate_actor(actor_name)?).await?;
        }

        let position = self
            .api
            .catalog
            .change(validate_actor(actor_name)?, call.time_left(), |now| {
                let Some(journey) = now.journeys.get(&key) else {
                    return Err(format!("no journey {} was published", key.1));
                };
                let is_same = journey_state_to_proto(journey_state_from_proto(journey.state))
                    == state
                    && journey.entries_wait == entries_wait
                    && (!discard_entries || journey.discarded_position == journey.state_position);
                if is_same && !journey.deleted {
                    return Ok(None);
                }

                if journey.deleted {
                    sojourn_node_runtime::workspaces::check_journey_quota(now, space)?;
                    self.check_restorable(now, &key)?;
                }
                Ok(Some(Change::State(stored::SetJourneyState {
                    workspace: key.0.clone(),
                    journey: key.1.clone(),
                    state: state as i32 as u32,
                    deleted: false,
                    version: 0,
                    entries_wait,
                    discard_entries,
                    admit_stale_entries: target.admit_stale_entries,
                })))
            })
            .await
            .map_err(errors::catalog_change_status)?;

        wait_for_shards(&self.api, position, call.until).await;
        let journey = find_published(&self.api, space, name)?;
        Ok(self.info(call, space, &journey).await)
    }

    /// Cancels the enrolments that are waiting for a paused journey. This precedes its change of
    /// state, so no member gets in.
    async fn cancel_enrolments(
        &self,
        call: &CallContext,
        key: &(String, String),
        by: &str,
    ) -> Result<(), Status> {
        let numbers = waiting_enrolments(&self.api.catalog.state(), key);
        for number in numbers {
            let prepare = |state: &CatalogState| match state.batches.get(number) {
                Some(batch) if !has_ended(batch) => {
                    Ok(BatchControl::Cancel.apply(batch, clock::wall())?.map(Change::Batch))
                }
                _ => Ok(None),
            };
            self.api
                .catalog
                .change(by, call.time_left(), prepare)
                .await
                .map_err(errors::catalog_change_status)?;
        }
        Ok(())
    }

    /// Checks that a deleted journey's audiences still exist. They may have been deleted in the
    /// meantime.
    pub(super) fn check_restorable(
        &self,
        state: &CatalogState,
        key: &(String, String),
    ) -> Result<(), String> {
        let stored = state.journeys.get(key).map(|j| (j.live, j.rollout));
        let viewed = find_published(&self.api, &key.0, &key.1)
            .ok()
            .filter(|j| Some((j.live, j.rollout)) == stored)
            .ok_or("the journey has just been published; try again")?;
        usage::require_audiences_of_entry_versions(state, &key.0, &viewed)
    }
}

/// The numbers of the unfinished batches that enrol an audience in a journey, if it is paused.
fn waiting_enrolments(state: &CatalogState, key: &(String, String)) -> Vec<u64> {
    let is_paused = state.journeys.get(key).is_some_and(|j| j.entries_wait);
    state
        .batches
        .in_workspace(&key.0)
        .filter(|batch| is_paused && !has_ended(batch))
        .filter(|batch| enrolment(batch).is_some_and(|enrol| enrol.journey == key.1))
        .map(|batch| batch.number)
        .collect()
}
