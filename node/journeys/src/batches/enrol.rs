//! `Audiences.EnrolAudience`, which starts a batch over an audience's members. It runs on the
//! catalog's owner.

use super::change::{check_new_batch, rate_or_default, require_accepting_work};
use super::estimate::count_or_estimate_reach;
use super::validate::authorize_sending;
use super::{BatchesService, reach, read};
use crate::audiences::live_version;
use crate::lists::values::parse_shared_signal_data;
use sojourn_engine::catalog::CatalogState;
use sojourn_engine::catalog::batches::{enrolment, new_enrolment_batch};
use sojourn_engine::catalog::view::journey_state_from_proto;
use sojourn_engine::clock;
use sojourn_journey::customers::list_signal::{RecipientListSignal, check_enrolment_data};
use sojourn_journey::customers::plan::JourneyState;
use sojourn_journey::data::value::Value;
use sojourn_node_runtime::errors::{self, invalid_field, with_reason};
use sojourn_node_runtime::fields::{validate_actor, validate_workspace};
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::rpc::{self, Rpc};
use sojourn_proto::stored::{CatalogBatch, catalog_change::Change};
use sojourn_proto::v1::{self, batch_operation::Enrol};
use tonic::{Code, Status};

pub(super) async fn enrol(
    api: &BatchesService,
    call: &CallContext,
    request: &v1::EnrolAudienceRequest,
) -> Result<v1::EnrolAudienceResponse, Status> {
    if request.estimate && request.at_most.is_some() {
        return Err(invalid_field("estimate", "an estimate enrols nobody; omit it or `at_most`"));
    }

    let space = validate_workspace(&request.workspace)?;
    let data = parse_shared_signal_data(&request.data)?;
    let enrol = Enrol {
        audience: request.audience.clone(),
        journey: request.journey.clone(),
        again: request.again,
        at_most: request.at_most(),
        broadcast: String::new(),
        data: if data.is_empty() { String::new() } else { Value::Map(data.clone()).to_json() },
    };

    let mut response = v1::EnrolAudienceResponse::default();
    let mut data_check = Ok(());
    if let Ok((_, journey)) = live_version(api, space, &request.journey) {
        let signal = RecipientListSignal::AudienceEntry(&request.audience);
        response.journey_fields = signal.fields(&journey);
        response.time_fields = signal.time_fields(&journey);
        data_check = check_enrolment_data(&journey, &data, clock::wall())
            .map_err(|why| invalid_field("data", why));
    }

    let state = read::committed_catalog(api, call).await?;
    if request.at_most.is_none() {
        let mut wanted = reach::audience_request(&state, space, &enrol.audience)?;
        require_active(&state, space, &enrol.journey)?;
        data_check?;
        wanted.enrol = Some(enrol);
        wanted.sample = request.estimate;
        let (reach, estimate) = count_or_estimate_reach(api, call, wanted).await?;
        return Ok(v1::EnrolAudienceResponse { reach, estimate, ..response });
    }

    authorize_sending(api, call, rpc::audiences::EnrolAudience::PATH, space)?;
    if request.id.is_empty() || request.id.len() > 128 {
        return Err(invalid_field("id", "expected 1 to 128 bytes"));
    }
    let mut batch = CatalogBatch {
        id: request.id.clone(),
        actor: validate_actor(&request.actor)?.to_owned(),
        reason: format!("enrolment of audience {}", enrol.audience),
        rate: rate_or_default(request.rate)?,
        ..new_enrolment_batch(space, enrol.clone(), clock::wall())
    };

    let with_id = |state: &CatalogState| {
        state.batches.in_workspace(space).find(|b| b.id == request.id).cloned()
    };
    // A repetition finds its batch even if it would not be valid any more.
    let mut earlier = with_id(&state);
    if earlier.is_none() {
        let wanted = reach::audience_request(&state, space, &enrol.audience)?;
        require_active(&state, space, &enrol.journey)?;
        data_check?;
        require_accepting_work(api)?;
        reach::check_recipient_limit(api, call, wanted, enrol.at_most).await?;
        let prepare = |state: &CatalogState| {
            earlier = with_id(state);
            if earlier.is_some() {
                return Ok(None);
            }
            check_new_batch(state, &batch)?;
            batch.number = state.batches.last_number() + 1;
            Ok(Some(Change::Batch(batch.clone())))
        };
        api.catalog
            .change(&request.actor, call.time_left(), prepare)
            .await
            .map_err(errors::catalog_change_status)?;
    }

    if let Some(other) = earlier.as_ref().filter(|b| enrolment(b) != Some(&enrol)) {
        let text = format!(
            "the ID belongs to batch {}, which does something else; use a new ID",
            other.number
        );
        return Err(with_reason(Code::AlreadyExists, "exists", text));
    }
    Ok(v1::EnrolAudienceResponse {
        batch: Some(read::with_progress(api, call, earlier.as_ref().unwrap_or(&batch)).await),
        duplicate: earlier.is_some(),
        ..response
    })
}

fn require_active(state: &CatalogState, space: &str, name: &str) -> Result<(), Status> {
    let journey = state.journeys.get(&(space.to_owned(), name.to_owned()));
    let Some(journey) = journey.filter(|journey| !journey.deleted) else {
        let text = format!("there is no journey {name:?} in workspace {space}");
        return Err(with_reason(Code::NotFound, "not_found", text));
    };
    if journey_state_from_proto(journey.state) != JourneyState::Active {
        let text =
            format!("journey {name} is deactivated, so nobody can enter it; activate it first");
        return Err(with_reason(Code::FailedPrecondition, "inactive", text));
    }
    Ok(())
}
