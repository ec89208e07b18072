//! A common representation of workspace objects, whether they come from files or from the server.

use super::{connections, settings, stream};
use sha2::{Digest as _, Sha256};
use sojourn_journey::customers::contact::kept_settings::keep_omitted_settings;
use sojourn_proto::definition_kinds::AppliedKind;
use sojourn_proto::v1;
use std::collections::BTreeMap;

/// An object's definition.
#[derive(Clone, Debug)]
pub(super) enum Content {
    /// A file that the server stores as it is.
    Text(String),
    Picture(bytes::Bytes),
    /// Titles by signal type, or console addresses by view name.
    Map(BTreeMap<String, String>),
    Workspace(Box<v1::WorkspaceSettings>),
    Identity(v1::IdentitySettings),
    Endpoint(Box<v1::Endpoint>),
    Integration(Box<v1::PutIntegrationRequest>),
    Hook(Box<v1::Hook>),
    Stream(Box<v1::EventStream>),
    Alerts(v1::AlertSettings),
}

impl Content {
    /// The file that `pull` writes, or the summary of a picture. Two definitions are equal if these
    /// texts are.
    pub fn render(&self) -> String {
        let yaml = match self {
            Content::Text(text) => return text.clone(),
            Content::Picture(data) => {
                let hash = hex::encode(Sha256::digest(&data[..]));
                return format!("{} bytes, SHA-256 {hash}\n", data.len());
            }
            Content::Map(map) => settings::write_map(map),
            Content::Workspace(workspace) => settings::write_workspace(workspace),
            Content::Identity(identity) => settings::write_identity(identity),
            Content::Alerts(alerts) => settings::write_alerts(alerts),
            Content::Endpoint(endpoint) => connections::write_endpoint(endpoint),
            Content::Integration(integration) => connections::write_integration(integration),
            Content::Hook(hook) => connections::write_hook(hook),
            Content::Stream(settings) => stream::write_stream(settings),
        };
        yaml.to_text()
    }
}

/// A file's path inside the directory, with `/` between its parts, and its text. A picture's text
/// is hexadecimal.
#[derive(Clone, Debug)]
pub(super) struct DefinitionFile {
    pub path: String,
    pub text: String,
}

/// One journey, template or other object.
#[derive(Clone, Debug)]
pub(super) struct Object {
    pub kind: AppliedKind,
    /// Empty if the kind has a single file.
    pub name: String,
    /// The file that defines it or, for an object on the server, the file that `pull` would create.
    pub path: String,
    pub content: Content,
    /// A journey's test files. The first is stored with the version.
    pub tests: Vec<DefinitionFile>,
    /// Whether the file uses `per_workspace` values.
    pub varies: bool,
}

/// Identifies an object, and sorts objects by kind.
pub(super) type ObjectKey = (AppliedKind, String);

impl Object {
    pub fn key(&self) -> ObjectKey {
        // The server accepts a template's language in any letter case, and with either separator.
        let name = match (self.kind, self.name.split_once('.')) {
            (AppliedKind::Template, Some((name, tag))) => {
                format!("{name}.{}", tag.to_lowercase().replace('_', "-"))
            }
            _ => self.name.clone(),
        };
        (self.kind, name)
    }

    /// Whether this is a template without a subject, which other templates are wrapped in.
    pub fn is_layout(&self) -> bool {
        let (AppliedKind::Template, Content::Text(text)) = (self.kind, &self.content) else {
            return false;
        };
        let mut names = text
            .trim_start()
            .lines()
            .take_while(|line| !line.trim().is_empty())
            .filter_map(|line| line.split_once(':'));
        !names.any(|(name, _)| name.trim().eq_ignore_ascii_case("subject"))
    }

    /// Returns a copy in which the settings that the workspace's file or the contact policy omits are
    /// filled in from `current`.
    pub fn with_omitted_settings(&self, current: Option<&Object>) -> Object {
        let mut object = self.clone();
        let current = current.map(|current| &current.content);
        if let (Content::Workspace(new), Some(Content::Workspace(old))) =
            (&mut object.content, current)
        {
            settings::fill_omitted_workspace_settings(new, old);
        }
        if self.kind == AppliedKind::ContactPolicy
            && let (Content::Text(new), Some(Content::Text(old))) = (&mut object.content, current)
        {
            *new = keep_omitted_settings(new, old);
        }
        object
    }

    /// The text of the test file that is stored with a journey.
    pub fn stored_tests(&self) -> Option<&str> {
        self.tests.first().map(|tests| tests.text.as_str())
    }
}

/// A kind and a name as output shows them, such as `journey welcome` or `identity`.
pub(super) fn label(kind: &str, name: &str) -> String {
    format!("{kind} {name}").trim_end().to_owned()
}

/// Removes the differences that editors and Git introduce, so that a checkout on Windows changes
/// nothing.
pub(super) fn normalize_file_text(text: &str) -> String {
    text.trim_start_matches('\u{feff}').replace("\r\n", "\n")
}

/// An error or warning about a file.
#[derive(Clone, Debug)]
pub(super) struct Problem {
    /// Empty if the problem concerns an object that has no file.
    pub path: String,
    pub detail: v1::Problem,
}

impl Problem {
    pub fn error(path: &str, message: impl Into<String>) -> Problem {
        Problem {
            path: path.to_owned(),
            detail: v1::Problem { message: message.into(), ..Default::default() },
        }
    }

    pub fn warning(path: &str, message: impl Into<String>) -> Problem {
        let mut problem = Problem::error(path, message);
        problem.detail.warning = true;
        problem
    }

    pub fn is_error(&self) -> bool {
        !self.detail.warning
    }
}
