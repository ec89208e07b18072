//! The `EmailSetup` service, which manages the cluster's saved email settings.

use crate::client::Client;
use sojourn_proto::{rpc, v1};
use sojourn_types::Error;

impl Client {
    /// Returns the email settings in use, without the password.
    ///
    /// # Errors
    /// Fails if the request cannot be completed.
    pub async fn email_setup(&self) -> Result<v1::EmailSetupStatus, Error> {
        let request = v1::GetEmailSetupRequest {};
        self.call(rpc::emailsetup::Get, request).await
    }

    /// Replaces the saved email settings. An empty password keeps the saved one, if the relay and
    /// user stay the same.
    ///
    /// # Errors
    /// A setting is invalid, or the server's configuration already sets an email relay.
    pub async fn put_email_setup(
        &self,
        settings: v1::EmailSettings,
        password: &str,
        actor: &str,
    ) -> Result<v1::EmailSetupStatus, Error> {
        let request = v1::PutEmailSetupRequest {
            settings: Some(settings),
            password: password.to_owned(),
            actor: actor.to_owned(),
        };
        self.call_patiently(rpc::emailsetup::Put, request).await
    }

    /// Deletes the saved email settings and their password.
    ///
    /// # Errors
    /// Fails if the request cannot be completed.
    pub async fn delete_email_setup(&self, actor: &str) -> Result<v1::EmailSetupStatus, Error> {
        let request = v1::DeleteEmailSetupRequest { actor: actor.to_owned() };
        self.call_patiently(rpc::emailsetup::Delete, request).await
    }

    /// Sends a test email, and returns the relay's reply.
    ///
    /// # Errors
    /// There is no relay, or it did not accept the email.
    pub async fn test_email_setup(&self, to: &str) -> Result<String, Error> {
        let request = v1::TestEmailSetupRequest { to: to.to_owned(), ..Default::default() };
        Ok(self.call_once(rpc::emailsetup::SendTest, request).await?.reply)
    }

    /// Adds or replaces a named relay. An empty password keeps the saved one, if the URL and user
    /// stay the same.
    ///
    /// # Errors
    /// A setting is invalid, the default relay is not a saved one, or another relay already carries
    /// some of the same email.
    pub async fn put_named_relay(
        &self,
        relay: v1::NamedRelay,
        password: &str,
        actor: &str,
    ) -> Result<v1::EmailSetupStatus, Error> {
        let request = v1::PutNamedRelayRequest {
            relay: Some(relay),
            password: password.to_owned(),
            actor: actor.to_owned(),
        };
        self.call_patiently(rpc::emailsetup::PutRelay, request).await
    }

    /// Deletes a named relay and its password.
    ///
    /// # Errors
    /// There is no such relay.
    pub async fn delete_named_relay(
        &self,
        name: &str,
        actor: &str,
    ) -> Result<v1::EmailSetupStatus, Error> {
        let request =
            v1::DeleteNamedRelayRequest { name: name.to_owned(), actor: actor.to_owned() };
        self.call_patiently(rpc::emailsetup::DeleteRelay, request).await
    }

    /// Sets a relay's daily limit for broadcasts, or removes it. `relay` is empty for the default
    /// relay.
    ///
    /// # Errors
    /// The limit is invalid, or there is no such named relay.
    pub async fn put_broadcast_limit(
        &self,
        relay: &str,
        limit: Option<v1::BroadcastLimit>,
        actor: &str,
    ) -> Result<v1::EmailSetupStatus, Error> {
        let request = v1::PutBroadcastLimitRequest {
            relay: relay.to_owned(),
            limit,
            actor: actor.to_owned(),
        };
        self.call_patiently(rpc::emailsetup::PutBroadcastLimit, request).await
    }

    /// Sends a test email through a named relay that need not be saved, and returns its reply. An
    /// empty password stands for the saved one.
    ///
    /// # Errors
    /// A setting is invalid, or the relay did not accept the email.
    pub async fn test_named_relay(
        &self,
        relay: v1::NamedRelay,
        password: &str,
        to: &str,
    ) -> Result<String, Error> {
        let request = v1::TestNamedRelayRequest {
            to: to.to_owned(),
            relay: Some(relay),
            password: password.to_owned(),
        };
        Ok(self.call_once(rpc::emailsetup::TestRelay, request).await?.reply)
    }
}
