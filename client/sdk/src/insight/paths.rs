//! The `Paths` service: path reports and path definitions.

use crate::client::Client;
use sojourn_proto::rpc;
use sojourn_proto::v1::{self, DefinitionChange};
use sojourn_types::Error;

/// The paths that a report covers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Paths<'a> {
    /// All recorded signals.
    #[default]
    All,
    /// The paths of the published definition with this name.
    Of(&'a str),
    /// The paths of an unpublished definition, given as text.
    OfText(&'a str),
    /// The stages of a journey's executions.
    Stages {
        /// The journey.
        journey: &'a str,
        /// Only executions that started in this version, or 0 for all.
        version: u32,
    },
}

impl Client {
    /// Returns a path report as JSON. Pass one report name, several separated by commas, or `all`.
    /// For more than one, the result is an object of reports. `config` is a JSON object.
    /// docs/reference/path-reports.md describes the reports and the configuration.
    ///
    /// # Errors
    /// [`crate::Code::Invalid`] if the report is unknown or the configuration lacks a key that it
    /// needs.
    pub async fn path_report(
        &self,
        report: &str,
        config: &str,
        paths: Paths<'_>,
    ) -> Result<v1::PathReportResponse, Error> {
        self.path_report_within(report, config, paths, None).await
    }

    /// Like [`Client::path_report`], but with an audience it covers only that audience's members.
    ///
    /// # Errors
    /// As for [`Client::path_report`]; [`crate::Code::NotFound`] if the audience does not exist.
    pub async fn path_report_within(
        &self,
        report: &str,
        config: &str,
        paths: Paths<'_>,
        audience: Option<&str>,
    ) -> Result<v1::PathReportResponse, Error> {
        self.request_path_report(report, config, paths, audience, false).await
    }

    /// Like [`Client::path_report_within`], but the emails that customers were sent are events too,
    /// such as `email.sent`.
    ///
    /// # Errors
    /// As for [`Client::path_report_within`]; [`crate::Code::Invalid`] for the stages of a journey.
    pub async fn path_report_with_messages(
        &self,
        report: &str,
        config: &str,
        paths: Paths<'_>,
        audience: Option<&str>,
    ) -> Result<v1::PathReportResponse, Error> {
        self.request_path_report(report, config, paths, audience, true).await
    }

    async fn request_path_report(
        &self,
        report: &str,
        config: &str,
        paths: Paths<'_>,
        audience: Option<&str>,
        messages: bool,
    ) -> Result<v1::PathReportResponse, Error> {
        let (definition, definition_text) = match paths {
            Paths::All => ("", ""),
            Paths::Of(name) => (name, ""),
            Paths::OfText(text) => ("", text),
            Paths::Stages { .. } => ("", ""),
        };
        let (journey, version) = match paths {
            Paths::Stages { journey, version } => (journey, version),
            _ => ("", 0),
        };
        let request = v1::PathReportRequest {
            workspace: self.workspace.to_string(),
            report: report.to_owned(),
            config: config.to_owned(),
            definition: definition.to_owned(),
            definition_text: definition_text.to_owned(),
            journey: journey.to_owned(),
            version,
            audience: audience.unwrap_or_default().to_owned(),
            messages,
            ..Default::default()
        };

        self.call_patiently(rpc::paths::Report, request).await
    }

    /// Returns up to 50 reports, in order. Reports on the same paths read them only once, and an
    /// invalid one gets an error in its place.
    ///
    /// # Errors
    /// The server cannot read the paths in time.
    pub async fn path_reports(
        &self,
        reports: Vec<v1::PathReportRequest>,
    ) -> Result<Vec<v1::PathReportResult>, Error> {
        let workspace = self.workspace.to_string();
        let request = v1::PathReportsRequest { workspace, reports };
        let response = self.call_patiently(rpc::paths::Reports, request).await?;
        Ok(response.results)
    }

    /// Generates a journey from the `top` most frequent paths, and tests it on the customers who
    /// took them. `config` is the same as for [`Self::path_report`].
    ///
    /// # Errors
    /// [`crate::Code::NotFound`] if there are no paths.
    pub async fn draft_from_paths(
        &self,
        journey: &str,
        config: &str,
        top: u32,
    ) -> Result<v1::PathDraftResponse, Error> {
        let request = v1::PathDraftRequest {
            config: config.to_owned(),
            journey: journey.to_owned(),
            top,
            ..Default::default()
        };
        self.generate_journey(request).await
    }

    /// Like [`Self::draft_from_paths`], but the request can also name a path definition, or ask for
    /// a journey that nudges the customers who stop at a step. It uses the client's workspace.
    ///
    /// # Errors
    /// [`crate::Code::NotFound`] if there are no paths.
    pub async fn generate_journey(
        &self,
        mut request: v1::PathDraftRequest,
    ) -> Result<v1::PathDraftResponse, Error> {
        request.workspace = self.workspace.to_string();
        self.call_patiently(rpc::paths::Draft, request).await
    }

    /// Publishes and activates a new version of a path definition.
    ///
    /// # Errors
    /// [`crate::Code::Invalid`] if the definition is invalid.
    pub async fn publish_paths(
        &self,
        text: &str,
        note: &str,
        actor: &str,
    ) -> Result<v1::PublishDefinitionResponse, Error> {
        let request = v1::PublishDefinitionRequest {
            workspace: self.workspace.to_string(),
            text: text.to_owned(),
            note: note.to_owned(),
            actor: actor.to_owned(),
        };
        self.call_patiently(rpc::paths::PublishDefinition, request).await
    }

    /// Lists path definitions, sorted by name, without their text.
    ///
    /// # Errors
    /// Fails if the request cannot be completed.
    pub async fn path_definitions(&self) -> Result<Vec<v1::PathDefinition>, Error> {
        let request = v1::ListDefinitionsRequest { workspace: self.workspace.to_string() };
        let answer = self.call(rpc::paths::ListDefinitions, request);
        Ok(answer.await?.definitions)
    }

    /// Returns a path definition with its text.
    ///
    /// # Errors
    /// [`crate::Code::NotFound`] if the definition does not exist.
    pub async fn path_definition(&self, name: &str) -> Result<v1::PathDefinition, Error> {
        let request = v1::GetDefinitionRequest {
            workspace: self.workspace.to_string(),
            name: name.to_owned(),
        };
        let answer = self.call(rpc::paths::GetDefinition, request);
        Ok(answer.await?.definition.unwrap_or_default())
    }

    /// Activates, deactivates or deletes a path definition.
    ///
    /// # Errors
    /// [`crate::Code::NotFound`] if the definition does not exist.
    pub async fn change_path_definition(
        &self,
        name: &str,
        change: DefinitionChange,
        actor: &str,
    ) -> Result<v1::ChangeDefinitionResponse, Error> {
        let request = v1::ChangeDefinitionRequest {
            workspace: self.workspace.to_string(),
            name: name.to_owned(),
            change: change.into(),
            actor: actor.to_owned(),
        };
        self.call_patiently(rpc::paths::ChangeDefinition, request).await
    }

    /// Saves the draft of a path definition, which does not have to be valid. An empty text deletes
    /// the draft. If its current revision is not `expected_revision` (0 for a new draft), nothing
    /// is saved and the response's `saved` is false.
    ///
    /// # Errors
    /// [`crate::Code::Invalid`] if the name is invalid or a limit on drafts is reached.
    pub async fn put_paths_draft(
        &self,
        name: &str,
        text: &str,
        expected_revision: u64,
        actor: &str,
    ) -> Result<v1::PutDefinitionDraftResponse, Error> {
        let request = v1::PutDefinitionDraftRequest {
            workspace: self.workspace.to_string(),
            name: name.to_owned(),
            text: text.to_owned(),
            expected_revision,
            actor: actor.to_owned(),
        };
        self.call_patiently(rpc::paths::PutDefinitionDraft, request).await
    }

    /// Returns the draft of a path definition, if there is one.
    ///
    /// # Errors
    /// Fails if the request cannot be completed.
    pub async fn paths_draft(&self, name: &str) -> Result<Option<v1::DefinitionDraft>, Error> {
        Ok(self.drafts_of_paths(name).await?.pop())
    }

    /// Lists drafts of path definitions, sorted by name, without their text.
    ///
    /// # Errors
    /// Fails if the request cannot be completed.
    pub async fn paths_drafts(&self) -> Result<Vec<v1::DefinitionDraft>, Error> {
        self.drafts_of_paths("").await
    }

    async fn drafts_of_paths(&self, name: &str) -> Result<Vec<v1::DefinitionDraft>, Error> {
        let request = v1::ListDefinitionDraftsRequest {
            workspace: self.workspace.to_string(),
            name: name.to_owned(),
        };
        let answer = self.call(rpc::paths::ListDefinitionDrafts, request);
        Ok(answer.await?.drafts)
    }
}
