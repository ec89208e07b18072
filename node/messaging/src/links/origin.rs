//! Looks up what a link does not say itself: the execution that sent its email, and its customer as
//! they are now.

use crate::suppressions::topics::resolve_customer;
use sojourn_engine::actions::email::links::{MailLink, ReaderAtSendTime};
use sojourn_journey::customers::contact::message::action_at;
use sojourn_journey::customers::contact::reader::{EmailReader, is_own_address};
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::customers::plan::Catalog;
use sojourn_journey::data::identifier::ExecutionId;
use sojourn_journey::data::time::Time;
use sojourn_node_journeys::executions::ExecutionsService;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::v1;
use std::sync::Arc;
use tonic::{Code, Status};

/// Where an email came from.
pub(super) struct EmailOrigin {
    /// Empty if the customer has been erased.
    pub customer: Arc<Customer>,
    /// `None` if it has been erased or has expired.
    pub sender: Option<v1::Execution>,
}

impl EmailOrigin {
    pub async fn look_up(api: &Arc<ApiContext>, link: &MailLink) -> Result<EmailOrigin, Status> {
        let customer = resolve_customer(api, &link.workspace, &link.customer);
        let (customer, sender) = tokio::try_join!(customer, sending_execution(api, link))?;
        Ok(EmailOrigin { customer, sender })
    }

    /// Whether the email's record has been removed as an unconfirmed sign-up. The catalog does not
    /// list removals, but the tombstone passes on the run numbers that the record had used.
    pub fn was_removed(&self, link: &MailLink) -> bool {
        let customer = &self.customer;
        let id = execution_ref_from_link(link).id.parse::<ExecutionId>();
        let is_forgotten = self.sender.is_none() && id.is_ok_and(|id| id.run <= customer.forgotten);

        // A full record also forgets its oldest runs, whose other links must keep working.
        let is_blank = customer.runs.is_empty() && customer.attributes.is_empty();
        let lacks_sign_up = link
            .sign_up()
            .is_some_and(|linked| customer.find_open_sign_up(linked.submitted_at).is_none());
        is_forgotten && (is_blank || lacks_sign_up)
    }

    /// A time no later than the sending of the email.
    pub fn earliest_send_time(&self, link: &MailLink) -> Time {
        let started = self.sender.as_ref().map_or(0, |sender| sender.started_at);
        link.sent_at().unwrap_or(Time(started))
    }

    /// The link's provenance, which is reconstructed if the link is from before feature level 9.
    pub fn provenance(&self, api: &ApiContext, link: &MailLink) -> ReaderAtSendTime {
        link.provenance.unwrap_or_else(|| {
            let by_address = || {
                if is_own_address(&link.metadata_text("to"), &self.customer) {
                    EmailReader::Customer
                } else {
                    EmailReader::Unconfirmed
                }
            };
            ReaderAtSendTime {
                reader: self.reader_from_sending_action(api, link).unwrap_or_else(by_address),
                known_since: self.earliest_send_time(link),
            }
        })
    }

    /// The reader according to the action that sent the email, if its version still exists.
    fn reader_from_sending_action(&self, api: &ApiContext, link: &MailLink) -> Option<EmailReader> {
        let current = self.sender.as_ref().map(|sender| sender.version);
        let version = link.metadata_text("version").parse().ok().or(current)?;
        let view = api.catalog.newest_view();
        let compiled = Catalog::version(
            view.workspace(&link.workspace)?,
            &link.metadata_text("journey"),
            version,
        )?;
        let action = action_at(&compiled, &link.metadata_text("place"))?;
        Some(EmailReader::infer(action, &self.customer, &link.metadata_text("to")))
    }
}

/// The address in the sender's timeline, for a link from before feature level 8, which does not
/// carry it.
pub(super) async fn recorded_address(api: &Arc<ApiContext>, link: &MailLink) -> Option<String> {
    let number: u64 = link.key.split('.').nth(1)?.parse().ok()?;
    let service = ExecutionsService { api: api.clone() };
    let mut request = v1::TimelineRequest {
        execution: Some(execution_ref_from_link(link)),
        ..Default::default()
    };
    loop {
        let page = service.timeline(CallContext::internal(), request.clone()).await.ok()?;
        let found = page
            .entries
            .into_iter()
            .flat_map(|entry| entry.parts)
            .flat_map(|part| part.events)
            .find_map(|event| match event.what {
                Some(v1::event::What::Action(action)) if event.number == number => Some(action.to),
                _ => None,
            });
        if found.is_some() || page.next_page_token.is_empty() {
            return found;
        }
        request.page_token = page.next_page_token;
    }
}

fn execution_ref_from_link(link: &MailLink) -> v1::ExecutionRef {
    v1::ExecutionRef {
        workspace: link.workspace.clone(),
        id: link.key.split('.').next().unwrap_or_default().to_owned(),
        ..Default::default()
    }
}

async fn sending_execution(
    api: &Arc<ApiContext>,
    link: &MailLink,
) -> Result<Option<v1::Execution>, Status> {
    let request =
        v1::GetExecutionRequest { execution: Some(execution_ref_from_link(link)), options: None };
    let service = ExecutionsService { api: api.clone() };
    match service.get(CallContext::internal(), request).await {
        Ok(found) => Ok(found.execution),
        Err(status) if matches!(status.code(), Code::Unavailable | Code::DeadlineExceeded) => {
            Err(status)
        }
        // An execution that can never be read must not keep its reader from unsubscribing.
        Err(_) => Ok(None),
    }
}
