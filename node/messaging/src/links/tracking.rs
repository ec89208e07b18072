//! A reader's choice about the tracking of their opens and clicks.

use super::visit::LinkVisit;
use crate::suppressions::READER_ACTOR;
use crate::suppressions::tracking::tracking_signal;
use sojourn_journey::customers::customer::Customer;
use sojourn_node_runtime::signals::send_internal;
use sojourn_proto::v1;
use tonic::Status;

impl LinkVisit {
    /// Whether the reader, whose record is `customer`, is tracked. Returns `None` if the page does
    /// not ask, because the workspace has not chosen to track or the link does not speak for a
    /// customer.
    pub fn tracking(&self, customer: Option<&Customer>) -> Option<bool> {
        let mode = self.policy.tracking_mode();
        let choice = customer?.tracking_choice();
        let speaks_for_customer = !self.subscriber_for_opt_in().identifiers.is_empty();
        (speaks_for_customer && mode.tracks_anyone(false)).then(|| mode.tracks(choice, false))
    }

    /// Records the reader's choice, and returns whether this link may make it.
    pub async fn set_tracking(&self, agrees: bool) -> Result<bool, Status> {
        let is_asked = self.tracking(self.customer()).is_some();
        let Some(recipient) = self.recipient.as_ref().filter(|_| is_asked) else {
            return Ok(false);
        };

        let signal = v1::Signal {
            unless_erased_since: Some(recipient.known_since.0),
            ..tracking_signal(&recipient.key, agrees, READER_ACTOR)
        };
        if send_internal(&self.api, &self.link.workspace, signal).await {
            Ok(true)
        } else {
            Err(Status::unavailable("the customer's record could not be updated"))
        }
    }
}
