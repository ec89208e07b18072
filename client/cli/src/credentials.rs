//! The flags that tell the server where an endpoint's or integration's secrets are.

use serde_json::{Value, json};
use sojourn_proto::v1;

/// `--credential` and `--credential-env`.
#[derive(Debug, clap::Args)]
pub struct CredentialArgs {
    /// Stored secret or file on the server that holds a credential, such as `token=secret:crm`;
    /// repeat for each one
    ///
    /// `secret:NAME` names a secret from `sojourn secret set`. A relative path is resolved in the
    /// workspace's directory under `secrets.dir`. Credentials that you leave out keep their current
    /// location.
    #[arg(long, value_name = "NAME=PATH", value_parser = parse_assignment)]
    credential: Vec<(String, String)>,
    /// Environment variable on the server that holds a credential, such as `token=CRM_TOKEN`
    #[arg(long, value_name = "NAME=VARIABLE", value_parser = parse_assignment)]
    credential_env: Vec<(String, String)>,
}

/// Parses `NAME=VALUE`.
pub(super) fn parse_assignment(text: &str) -> Result<(String, String), String> {
    let (name, value) = text.split_once('=').ok_or("expected a name, `=` and a value")?;
    Ok((name.to_owned(), value.to_owned()))
}

impl CredentialArgs {
    pub(super) fn into_proto(self) -> Vec<v1::EndpointCredential> {
        let files = self.credential.into_iter().map(|(name, file)| (name, String::new(), file));
        let variables =
            self.credential_env.into_iter().map(|(name, env)| (name, env, String::new()));
        files
            .chain(variables)
            .map(|(name, env, file)| v1::EndpointCredential { name, env, file })
            .collect()
    }
}

pub(super) fn to_json(credentials: &[v1::EndpointCredential]) -> Value {
    credentials.iter().map(|c| json!({ "name": c.name, "env": c.env, "file": c.file })).collect()
}

/// The file, or `$VARIABLE`.
pub(super) fn file_or_variable_text(credential: &v1::EndpointCredential) -> String {
    match credential.env.as_str() {
        "" => credential.file.clone(),
        env => format!("${env}"),
    }
}
