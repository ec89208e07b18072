//! Records a customer's choice about the tracking of their opens and clicks.

use super::SuppressionsService;
use super::consent::consent_statement_for_actor;
use sojourn_engine::clock;
use sojourn_engine::convert::value::identifier_to_proto;
use sojourn_engine::request::{CustomerInput, Reply};
use sojourn_journey::customers::contact::tracking::{
    TRACKING_AGREED_SIGNAL, TRACKING_DECLINED_SIGNAL,
};
use sojourn_journey::data::signal::Identifier;
use sojourn_node_runtime::errors;
use sojourn_node_runtime::fields::{parse_identifier, validate_actor, validate_workspace};
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::v1;
use tonic::Status;

/// The signal that records the choice of a reader, or one that an operator enters for them.
pub(crate) fn tracking_signal(customer: &Identifier, agrees: bool, actor: &str) -> v1::Signal {
    v1::Signal {
        id: format!("tracking.{}", clock::wall().0),
        source: "sojourn".to_owned(),
        r#type: if agrees { TRACKING_AGREED_SIGNAL } else { TRACKING_DECLINED_SIGNAL }.to_owned(),
        identifiers: vec![identifier_to_proto(customer)],
        data: serde_json::json!({ "actor": actor }).to_string().into(),
        consent: consent_statement_for_actor(actor, Vec::new()),
        ..v1::Signal::default()
    }
}

impl SuppressionsService {
    pub(crate) async fn set_tracking(
        &self,
        call: CallContext,
        request: v1::SetTrackingRequest,
    ) -> Result<v1::SetTrackingResponse, Status> {
        let space = validate_workspace(&request.workspace)?;
        let by = validate_actor(&request.actor)?;
        let named = parse_identifier("customer", request.customer.clone())?;

        let signal = tracking_signal(&named, request.agreed, by);
        let (customer, input) =
            CustomerInput::signal(space, signal).map_err(|wrong| errors::invalid_fields(&wrong))?;
        match self.api.send(customer, input, &call).await {
            Reply::Receipt(_) => Ok(v1::SetTrackingResponse {}),
            other => Err(errors::reply_to_status(other)),
        }
    }
}
