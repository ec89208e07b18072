//! Whom a visit to an unsubscribe link acts for.

use super::origin::{EmailOrigin, recorded_address};
use crate::suppressions::topics::{policy, resolve_customer};
use sojourn_engine::actions::email::links::MailLink;
use sojourn_engine::catalog::address::{hashed_address, normalize};
use sojourn_engine::record_id::RecordId;
use sojourn_journey::customers::contact::ContactPolicy;
use sojourn_journey::customers::contact::reader::{
    EmailReader, is_own_address, strip_display_name,
};
use sojourn_journey::customers::contact::topic::Topic;
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::data::signal::Identifier;
use sojourn_journey::data::time::Time;
use sojourn_journey::data::value::Value;
use sojourn_node_runtime::context::ApiContext;
use std::sync::Arc;
use tonic::Status;

pub(super) struct LinkVisit {
    pub api: Arc<ApiContext>,
    pub link: MailLink,
    pub policy: Arc<ContactPolicy>,
    /// The normalised address that received the email, if it is known.
    pub address: Option<String>,
    /// The same as it goes on the suppression list, which is as a hash after an erasure.
    pub listed_address: Option<String>,
    /// The customer, if the email went to them.
    pub recipient: Option<Recipient>,
    /// False if the customer could not be looked up. The address can still be opted out.
    pub is_complete: bool,
}

pub(super) struct Recipient {
    pub key: Identifier,
    /// The time from which an erasure of the key is theirs.
    pub known_since: Time,
    /// `None` if they have been erased or removed, because the key may now be someone else's.
    pub customer: Option<Arc<Customer>>,
}

impl LinkVisit {
    pub async fn from_link(api: Arc<ApiContext>, mut link: MailLink) -> LinkVisit {
        if !link.about.contains_key("to")
            && let Some(address) = recorded_address(&api, &link).await
        {
            link.about.insert("to".to_owned(), Value::String(address));
        }
        let address = normalize(&link.metadata_text("to")).ok();
        let mut visit = LinkVisit {
            policy: policy(&api, &link.workspace),
            api,
            link,
            listed_address: address.clone(),
            address,
            recipient: None,
            is_complete: false,
        };
        visit.is_complete = visit.look_up().await.is_ok();
        visit
    }

    /// The customer who received the email, as they were when the visit began.
    pub fn customer(&self) -> Option<&Customer> {
        self.recipient.as_ref()?.customer.as_deref()
    }

    /// The email's topic. A link without one, or whose topic has been removed, stands for
    /// everything.
    pub fn topic(&self) -> Option<&Topic> {
        self.policy.topic(&self.link.metadata_text("topic"))
    }

    async fn look_up(&mut self) -> Result<(), Status> {
        let origin = EmailOrigin::look_up(&self.api, &self.link).await?;
        // The list also hashes the addresses that it knows to be erased, which covers an erasure
        // that is in progress.
        if origin.sender.is_none() && self.was_erased(&self.link.customer, Time(0)) {
            self.listed_address =
                self.address.as_ref().map(|address| hashed_address(&self.link.workspace, address));
        }
        let Some((key, known_since)) = self.receiving_customer(&origin) else {
            return Ok(());
        };
        let customer = if self.was_erased(&key, known_since) || origin.was_removed(&self.link) {
            None
        } else if key == self.link.customer {
            Some(origin.customer)
        } else {
            Some(resolve_customer(&self.api, &self.link.workspace, &key).await?)
        };
        self.recipient = Some(Recipient { key, known_since, customer });
        Ok(())
    }

    fn was_erased(&self, key: &Identifier, since: Time) -> bool {
        let record = RecordId::from_key(&self.link.workspace, key).to_string();
        let state = self.api.catalog.state();
        state.erasures.find_by_record(&record).any(|erasure| erasure.at >= since.0)
    }

    fn receiving_customer(&self, origin: &EmailOrigin) -> Option<(Identifier, Time)> {
        let link = &self.link;
        let customer = &origin.customer;
        let to = link.metadata_text("to");
        // An address that has been unlinked since is a customer of its own.
        if let Ok(address) = Identifier::new("email", strip_display_name(&to))
            && customer.links.separated.contains(&address)
            && !customer.owns(&address)
        {
            return Some((address, origin.earliest_send_time(link)));
        }
        let provenance = origin.provenance(&self.api, link);
        // Without an address to put on the list, only the customer's record can stop these emails.
        let can_list = self.address.is_some();
        (provenance.reader == EmailReader::Customer || is_own_address(&to, customer) || !can_list)
            .then(|| (link.customer.clone(), provenance.known_since))
    }
}
