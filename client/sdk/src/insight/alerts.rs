//! The `Alerts` service, which reports problems in live journeys.

use crate::client::Client;
use sojourn_proto::{rpc, v1};
use sojourn_types::Error;

impl Client {
    /// Lists the alerts that are firing, newest first, optionally followed by recently resolved
    /// ones.
    ///
    /// # Errors
    /// Fails if the request cannot be completed.
    pub async fn alerts(&self, include_resolved: bool) -> Result<Vec<v1::Alert>, Error> {
        let request =
            v1::ListAlertsRequest { workspace: self.workspace.to_string(), include_resolved };
        Ok(self.call(rpc::alerts::List, request).await?.alerts)
    }

    /// Returns the workspace's alert settings, the defaults, and the signal types that are watched
    /// for silence.
    ///
    /// # Errors
    /// Fails if the request cannot be completed.
    pub async fn alert_settings(&self) -> Result<v1::AlertSettingsResponse, Error> {
        let request = v1::GetAlertSettingsRequest { workspace: self.workspace.to_string() };
        self.call_patiently(rpc::alerts::GetSettings, request).await
    }

    /// Replaces the alert settings. Start from those that [`Client::alert_settings`] returns.
    ///
    /// # Errors
    /// [`crate::Code::Invalid`] if a rule or recipient is invalid, and [`crate::Code::Conflict`] if
    /// the settings have been changed since they were read.
    pub async fn put_alert_settings(
        &self,
        settings: v1::AlertSettings,
        actor: &str,
    ) -> Result<v1::AlertSettingsResponse, Error> {
        let request = v1::PutAlertSettingsRequest {
            workspace: self.workspace.to_string(),
            settings: Some(settings),
            actor: actor.to_owned(),
        };
        self.call_patiently(rpc::alerts::PutSettings, request).await
    }

    /// Sends a test notification to every recipient, and returns the result for each.
    ///
    /// # Errors
    /// [`crate::Code::Conflict`] if there are no recipients.
    pub async fn send_test_alert(&self) -> Result<Vec<v1::AlertNotification>, Error> {
        let request = v1::SendTestAlertRequest { workspace: self.workspace.to_string() };
        let response = self.call_once(rpc::alerts::SendTest, request).await?;
        Ok(response.notifications)
    }
}
