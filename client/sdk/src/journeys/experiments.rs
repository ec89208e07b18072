//! Goals, experiments, gradual rollouts, and copying journeys between workspaces. Methods return
//! protobuf messages ([`crate::wire`]).

use crate::client::Client;
use sojourn_proto::{rpc, v1};
use sojourn_types::Error;

impl Client {
    /// Counts the executions that reached a journey's signal goal, and its credited revenue. With a
    /// `version`, only those that started in it count. The response has no `goal` unless the live
    /// version's goal is a signal.
    ///
    /// # Errors
    /// [`Code::NotFound`](crate::Code::NotFound) if the journey or the version does not exist.
    pub async fn goal(
        &self,
        journey: &str,
        version: Option<u32>,
    ) -> Result<v1::GetGoalResponse, Error> {
        let request = v1::GetGoalRequest {
            workspace: self.workspace.to_string(),
            journey: journey.to_owned(),
            version: version.unwrap_or_default(),
            allow_counting: false,
        };
        self.call(rpc::goals::Get, request).await
    }

    /// Lists one page of the conversions behind the figures of [`Client::goal`], newest first.
    ///
    /// # Errors
    /// [`Code::NotFound`](crate::Code::NotFound) if the journey or the version does not exist.
    pub async fn conversions(
        &self,
        mut request: v1::ListConversionsRequest,
    ) -> Result<v1::ListConversionsResponse, Error> {
        request.workspace = self.workspace.to_string();
        self.call(rpc::goals::ListConversions, request).await
    }

    /// Counts the signal goals of all journeys and their revenue, in each of these periods.
    ///
    /// # Errors
    /// [`Code::Invalid`](crate::Code::Invalid) if there are more than 400 periods.
    pub async fn goal_results(
        &self,
        periods: Vec<v1::GoalSpan>,
    ) -> Result<v1::ListGoalResultsResponse, Error> {
        let workspace = self.workspace.to_string();
        let request = v1::ListGoalResultsRequest { workspace, periods, allow_counting: false };
        self.call(rpc::goals::ListResults, request).await
    }

    /// Compares the groups of one split of a journey, or of all its splits if `None`. If a split's
    /// metrics cannot be computed in time, its periods say why in `metrics_error`, and still have
    /// everything else.
    ///
    /// # Errors
    /// [`Code::NotFound`](crate::Code::NotFound) if the journey or the split does not exist.
    pub async fn experiments(
        &self,
        journey: &str,
        split: Option<&str>,
    ) -> Result<Vec<v1::Experiment>, Error> {
        let request = v1::GetExperimentsRequest {
            workspace: self.workspace.to_string(),
            journey: journey.to_owned(),
            split: split.unwrap_or_default().to_owned(),
            skip_metrics: false,
        };
        let response = self.call(rpc::experiments::Get, request);
        Ok(response.await?.experiments)
    }

    /// Returns a definition in which one email has another version, and stores nothing. Change the
    /// copy, and pass the result to [`Client::publish_version`].
    ///
    /// # Errors
    /// [`Code::Invalid`](crate::Code::Invalid) if there is no such email, or it cannot be tested.
    pub async fn add_email_version(
        &self,
        mut request: v1::AddEmailVersionRequest,
    ) -> Result<v1::AddEmailVersionResponse, Error> {
        request.workspace = self.workspace.to_string();
        self.call(rpc::experiments::AddEmailVersion, request).await
    }

    /// Ends the test of an email, for new customers and for those who are in the journey.
    ///
    /// # Errors
    /// [`Code::NotFound`](crate::Code::NotFound) if the live version tests no email.
    pub async fn keep_email_version(
        &self,
        mut request: v1::KeepEmailVersionRequest,
    ) -> Result<v1::KeepEmailVersionResponse, Error> {
        request.workspace = self.workspace.to_string();
        self.call_once(rpc::experiments::KeepEmailVersion, request).await
    }

    /// Publishes a version for `share` percent of the customers who enter. The others keep getting
    /// the version that was live. Call it again to change the share; 100 completes the rollout.
    ///
    /// # Errors
    /// The same as [`Client::publish`]. It also fails if no other version is live.
    pub async fn publish_share(
        &self,
        text: &str,
        share: u32,
        actor: &str,
    ) -> Result<v1::PublishResponse, Error> {
        let request = v1::PublishRequest {
            text: text.to_owned(),
            actor: actor.to_owned(),
            share: Some(share),
            ..Default::default()
        };
        self.publish_version(request).await
    }

    /// Copies a journey from the client's workspace to the request's `workspace`, as a draft. The
    /// response lists the templates and endpoints that the journey lacks there.
    ///
    /// # Errors
    /// Fails if the caller may not read the source or edit drafts in the destination, or if the
    /// destination has a different draft and `replace` is not set.
    pub async fn copy_journey(
        &self,
        request: v1::CopyJourneyRequest,
    ) -> Result<v1::CopyJourneyResponse, Error> {
        let request =
            v1::CopyJourneyRequest { from_workspace: self.workspace.to_string(), ..request };
        self.call_patiently(rpc::journeys::CopyJourney, request).await
    }
}
