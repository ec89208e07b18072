//! The suppression list and customers' consent.

use crate::client::Client;
use sojourn_proto::{rpc, v1};
use sojourn_types::{Error, Identifier};

impl Client {
    /// Adds up to 1,000 entries to the suppression list. Invalid addresses are reported in the
    /// response.
    ///
    /// # Errors
    /// The list is full.
    pub async fn add_suppressions(
        &self,
        suppressions: Vec<v1::Suppression>,
        actor: &str,
    ) -> Result<v1::AddSuppressionsResponse, Error> {
        let request = v1::AddSuppressionsRequest {
            workspace: self.workspace.to_string(),
            suppressions,
            actor: actor.to_owned(),
        };
        self.call_patiently(rpc::suppressions::Add, request).await
    }

    /// Adds up to 1,000 opt-outs, bounces and complaints to the suppression list. With only the
    /// permission `signals.send`, all are listed as opt-outs.
    ///
    /// # Errors
    /// An entry is of another kind or has a topic, note or hashed address.
    pub async fn add_opt_outs(
        &self,
        suppressions: Vec<v1::Suppression>,
        actor: &str,
    ) -> Result<v1::AddOptOutsResponse, Error> {
        let request = v1::AddSuppressionsRequest {
            workspace: self.workspace.to_string(),
            suppressions,
            actor: actor.to_owned(),
        };
        self.call_patiently(rpc::suppressions::AddOptOuts, request).await
    }

    /// Removes an address's entry for one reason, or all of its entries. Returns how many were
    /// removed.
    ///
    /// # Errors
    /// [`crate::Code::Invalid`] if the address is not valid.
    pub async fn remove_suppression(
        &self,
        address: &str,
        reason: Option<v1::SuppressionReason>,
        actor: &str,
    ) -> Result<u32, Error> {
        let request = v1::RemoveSuppressionRequest {
            workspace: self.workspace.to_string(),
            address: address.to_owned(),
            reason: reason.unwrap_or_default().into(),
            actor: actor.to_owned(),
            not_after: None,
            topic: String::new(),
        };
        let answer = self.call_patiently(rpc::suppressions::Remove, request);
        Ok(answer.await?.removed)
    }

    /// Removes an address's opt-out from one topic. Returns how many entries were removed.
    ///
    /// # Errors
    /// [`crate::Code::Invalid`] if the address is not valid.
    pub async fn remove_topic_suppression(
        &self,
        address: &str,
        topic: &str,
        actor: &str,
    ) -> Result<u32, Error> {
        if topic.is_empty() {
            let text = "the topic is empty; use `remove_suppression` to remove a full opt-out";
            return Err(Error::new(crate::Code::Invalid, text));
        }
        let request = v1::RemoveSuppressionRequest {
            workspace: self.workspace.to_string(),
            address: address.to_owned(),
            reason: v1::SuppressionReason::Unsubscribed.into(),
            actor: actor.to_owned(),
            not_after: None,
            topic: topic.to_owned(),
        };
        let answer = self.call_patiently(rpc::suppressions::Remove, request);
        Ok(answer.await?.removed)
    }

    /// Returns the workspace's topics, with their defaults.
    ///
    /// # Errors
    /// Fails if the request cannot be completed.
    pub async fn workspace_topics(&self) -> Result<Vec<v1::TopicChoice>, Error> {
        let request =
            v1::GetTopicsRequest { workspace: self.workspace.to_string(), ..Default::default() };
        let answer = self.call(rpc::suppressions::GetTopics, request);
        Ok(answer.await?.topics)
    }

    /// Returns the workspace's topics, and whether a customer gets each of them.
    ///
    /// # Errors
    /// No server responds.
    pub async fn topics(&self, customer: &Identifier) -> Result<Vec<v1::TopicChoice>, Error> {
        let request = v1::GetTopicsRequest {
            workspace: self.workspace.to_string(),
            customer: Some(customer.wire()),
            ..Default::default()
        };
        Ok(self.call(rpc::suppressions::GetTopics, request).await?.topics)
    }

    /// Subscribes a customer to topics (`true`) or unsubscribes them, and returns all of their
    /// topics.
    ///
    /// # Errors
    /// [`crate::Code::Invalid`] if the contact policy lacks one of the topics. Repeating the call
    /// is safe.
    pub async fn set_topics(
        &self,
        customer: &Identifier,
        choices: &[(&str, bool)],
        actor: &str,
    ) -> Result<Vec<v1::TopicChoice>, Error> {
        let named = |wanted: bool| -> Vec<String> {
            choices
                .iter()
                .filter(|(_, subscribed)| *subscribed == wanted)
                .map(|(topic, _)| (*topic).to_owned())
                .collect()
        };
        let request = v1::SetTopicsRequest {
            workspace: self.workspace.to_string(),
            customer: Some(customer.wire()),
            subscribe: named(true),
            unsubscribe: named(false),
            actor: actor.to_owned(),
            ..Default::default()
        };
        let answer = self.call_patiently(rpc::suppressions::SetTopics, request);
        Ok(answer.await?.topics)
    }

    /// Returns one page of the suppression list. The client sets the request's workspace.
    ///
    /// # Errors
    /// No server responds.
    pub async fn suppressions(
        &self,
        mut request: v1::ListSuppressionsRequest,
    ) -> Result<v1::ListSuppressionsResponse, Error> {
        request.workspace = self.workspace.to_string();
        self.call(rpc::suppressions::List, request).await
    }

    /// Records that a customer agrees to the tracking of their opens and clicks, or declines it.
    ///
    /// # Errors
    /// No server responds. Repeating the call is safe.
    pub async fn set_tracking(
        &self,
        customer: &Identifier,
        agreed: bool,
        actor: &str,
    ) -> Result<(), Error> {
        let request = v1::SetTrackingRequest {
            workspace: self.workspace.to_string(),
            customer: Some(customer.wire()),
            agreed,
            actor: actor.to_owned(),
        };
        self.call_patiently(rpc::suppressions::SetTracking, request).await.map(drop)
    }

    /// Unsubscribes a customer, or records their explicit consent. Returns the entries that now
    /// block their email addresses.
    ///
    /// # Errors
    /// No server responds. Repeating the call is safe.
    pub async fn set_consent(
        &self,
        customer: &Identifier,
        subscribed: bool,
        actor: &str,
    ) -> Result<Vec<v1::Suppression>, Error> {
        let request = v1::SetConsentRequest {
            workspace: self.workspace.to_string(),
            customer: Some(customer.wire()),
            subscribed,
            actor: actor.to_owned(),
        };
        let answer = self.call_patiently(rpc::suppressions::SetConsent, request);
        Ok(answer.await?.suppressions)
    }
}
