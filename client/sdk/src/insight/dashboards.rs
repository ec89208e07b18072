//! The `Dashboards` service. docs/reference/dashboard-files.md describes the file format.

use crate::client::Client;
use sojourn_proto::{rpc, v1};
use sojourn_types::Error;

impl Client {
    /// Saves a dashboard, given as YAML or JSON. If `expected_revision` is set and differs from the
    /// current one (0 for a new dashboard), nothing is saved and the response's `saved` is false.
    ///
    /// # Errors
    /// [`crate::Code::Invalid`] if the text is not a valid dashboard.
    pub async fn put_dashboard(
        &self,
        text: &str,
        expected_revision: Option<u64>,
        actor: &str,
    ) -> Result<v1::PutDashboardResponse, Error> {
        let request = v1::PutDashboardRequest {
            workspace: self.workspace.to_string(),
            text: text.to_owned(),
            expected_revision,
            actor: actor.to_owned(),
        };
        self.call_patiently(rpc::dashboards::Put, request).await
    }

    /// Lists dashboards with their email schedules, in the order in which the console shows them.
    ///
    /// # Errors
    /// Fails if the request cannot be completed.
    pub async fn dashboards(&self) -> Result<Vec<v1::Dashboard>, Error> {
        let request = v1::ListDashboardsRequest { workspace: self.workspace.to_string() };
        Ok(self.call(rpc::dashboards::List, request).await?.dashboards)
    }

    /// Deletes a dashboard and its email schedule. Returns false if it did not exist.
    ///
    /// # Errors
    /// Fails if the request cannot be completed.
    pub async fn delete_dashboard(&self, name: &str, actor: &str) -> Result<bool, Error> {
        let request = v1::DeleteDashboardRequest {
            workspace: self.workspace.to_string(),
            name: name.to_owned(),
            actor: actor.to_owned(),
        };
        let response = self.call_patiently(rpc::dashboards::Delete, request);
        Ok(response.await?.deleted)
    }

    /// Computes a dashboard's cards in this client's workspace. A card that fails has an `error` of
    /// its own.
    ///
    /// # Errors
    /// The dashboard does not exist, or its text, period, time zone or filters are invalid.
    pub async fn run_dashboard(
        &self,
        mut request: v1::RunDashboardRequest,
    ) -> Result<v1::RunDashboardResponse, Error> {
        request.workspace = self.workspace.to_string();
        self.call_patiently(rpc::dashboards::Run, request).await
    }

    /// Emails a dashboard of this client's workspace now, and returns the result for each
    /// recipient.
    ///
    /// # Errors
    /// The dashboard does not exist, or the caller may not send it to one of the addresses.
    pub async fn send_dashboard(
        &self,
        mut request: v1::SendDashboardRequest,
    ) -> Result<Vec<v1::DashboardDelivery>, Error> {
        request.workspace = self.workspace.to_string();
        let response = self.call_once(rpc::dashboards::Send, request);
        Ok(response.await?.deliveries)
    }

    /// Sets a dashboard's email schedule, or removes it if `schedule` is `None`.
    ///
    /// # Errors
    /// The dashboard does not exist, the schedule is invalid, or the caller may not add one of its
    /// recipients.
    pub async fn schedule_dashboard(
        &self,
        name: &str,
        schedule: Option<v1::DashboardSchedule>,
        actor: &str,
    ) -> Result<v1::ScheduleDashboardResponse, Error> {
        let request = v1::ScheduleDashboardRequest {
            workspace: self.workspace.to_string(),
            name: name.to_owned(),
            schedule,
            actor: actor.to_owned(),
        };
        self.call_patiently(rpc::dashboards::Schedule, request).await
    }
}
