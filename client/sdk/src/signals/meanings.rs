//! What signal types mean, such as "an order was placed".

use crate::client::Client;
use sojourn_journey::feature::Feature;
use sojourn_proto::{rpc, v1};
use sojourn_types::Error;

impl Client {
    /// Lists the meanings that exist, the signal types that have them, and the workspace's purchase.
    ///
    /// # Errors
    /// Fails if the request cannot be completed.
    pub async fn meanings(&self) -> Result<v1::ListMeaningsResponse, Error> {
        let request = v1::ListMeaningsRequest { workspace: self.workspace.to_string() };
        self.call(rpc::meanings::List, request).await
    }

    /// Replaces the workspace's own meanings and its choice of purchases with the text of a
    /// `meanings.yaml`. An empty text removes them.
    ///
    /// # Errors
    /// [`crate::Code::Invalid`] if the text is invalid.
    pub async fn put_meanings(
        &self,
        text: &str,
        actor: &str,
    ) -> Result<v1::PutMeaningsResponse, Error> {
        let request = v1::PutMeaningsRequest {
            workspace: self.workspace.to_string(),
            actor: actor.to_owned(),
            text: Some(text.to_owned()),
            ..Default::default()
        };
        self.call_patiently(rpc::meanings::Put, request).await
    }

    /// Replaces the workspace's own meanings of one signal type. Without any, the type has those of
    /// its preset again.
    ///
    /// # Errors
    /// [`crate::Code::Invalid`] if a meaning is invalid.
    pub async fn put_signal_meanings(
        &self,
        signal_type: &str,
        mut meanings: Vec<v1::SignalMeaning>,
        actor: &str,
    ) -> Result<v1::PutMeaningsResponse, Error> {
        for meaning in &mut meanings {
            signal_type.clone_into(&mut meaning.r#type);
        }
        let request = v1::PutMeaningsRequest {
            workspace: self.workspace.to_string(),
            actor: actor.to_owned(),
            types: vec![signal_type.to_owned()],
            meanings,
            ..Default::default()
        };
        self.call_patiently(rpc::meanings::Put, request).await
    }

    /// Chooses the source whose purchases count as revenue. An empty name clears the choice.
    ///
    /// # Errors
    /// [`crate::Code::Invalid`] if the source reports no purchases.
    pub async fn choose_purchases(
        &self,
        source: &str,
        actor: &str,
    ) -> Result<v1::PutMeaningsResponse, Error> {
        let request = v1::PutMeaningsRequest {
            workspace: self.workspace.to_string(),
            actor: actor.to_owned(),
            purchases: Some(source.to_owned()),
            ..Default::default()
        };
        self.call_patiently(rpc::meanings::Put, request).await
    }

    /// Chooses the currency of `purchases.spent` and `purchases.average`. With an empty code, it is
    /// the currency of most orders.
    ///
    /// # Errors
    /// [`crate::Code::Invalid`] if the code is invalid.
    pub async fn choose_main_currency(
        &self,
        code: &str,
        actor: &str,
    ) -> Result<v1::PutMeaningsResponse, Error> {
        self.require_feature(Feature::PurchaseLedger).await?;
        let request = v1::PutMeaningsRequest {
            workspace: self.workspace.to_string(),
            actor: actor.to_owned(),
            currency: Some(code.to_owned()),
            ..Default::default()
        };
        self.call_patiently(rpc::meanings::Put, request).await
    }
}
