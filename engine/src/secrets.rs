//! Reads the secrets of endpoints, hooks and login providers.
//!
//! A secret is in an environment variable, in a file, or encrypted in the catalog. A stored secret
//! is named in place of a file, as `secret:NAME`, so code that asks whether a secret is configured
//! need not tell the two apart. Secrets are read again for every use, which lets them be rotated.
//! No message contains any part of a value.
//!
//! `node/admin/src/secrets` encrypts stored secrets, and `node/runtime/src/secrets.rs` decides who
//! may name one.

mod file;
mod keys;
mod private_data;
pub mod stored;

pub use keys::{KeySource, Keyring, generate_key, key_id_of};
pub use private_data::PrivateData;

use crate::access::{ALL_WORKSPACES, AccessState};
use file::read_file;
use sojourn_proto::v1;
use std::collections::BTreeSet;
use std::path::Path;
use stored::StoredSecrets;

/// A file setting that starts with this prefix names a stored secret instead of a path.
const STORED_PREFIX: &str = "secret:";
/// The maximum number of bytes read from a secret's file.
const MAX_FILE_BYTES: u64 = 64 * 1024;
/// The maximum length of a stored secret's name.
const MAX_NAME_BYTES: usize = 128;

/// Extracts `NAME` from `secret:NAME`; `None` for an ordinary file path.
pub fn stored_secret_name(file: &str) -> Option<&str> {
    file.strip_prefix(STORED_PREFIX)
}

/// Checks the name of a stored secret.
///
/// # Errors
/// The name is not valid. The message does not quote it, in case the user passed the secret's value
/// by mistake.
pub fn validate_name(name: &str) -> Result<(), String> {
    let is_allowed = |b: u8| b.is_ascii_lowercase() || b.is_ascii_digit() || b == b'_' || b == b'-';
    if name.len() <= MAX_NAME_BYTES
        && name.starts_with(|c: char| c.is_ascii_lowercase())
        && name.bytes().all(is_allowed)
    {
        return Ok(());
    }
    Err(format!(
        "expected a secret's name of up to {MAX_NAME_BYTES} lowercase letters, digits, `_` and `-`, starting with a letter"
    ))
}

/// Reads secrets on behalf of one workspace.
#[derive(Clone)]
pub struct SecretReader {
    workspace: String,
    stored: StoredSecrets,
    keys: KeySource,
}

impl SecretReader {
    pub(crate) fn new(workspace: &str, stored: StoredSecrets, keys: KeySource) -> SecretReader {
        SecretReader { workspace: workspace.to_owned(), stored, keys }
    }

    /// Reads the secret in `env`, or else in `file`. Returns `None` only if both are empty.
    ///
    /// # Errors
    /// The secret cannot be read or decrypted.
    pub fn read(&self, env: &str, file: &str) -> Result<Option<String>, String> {
        match stored_secret_name(file) {
            Some(name) if env.is_empty() => self.decrypt(name).map(Some),
            _ => read_local(env, file),
        }
    }

    /// Reads a credential, without surrounding white space.
    ///
    /// # Errors
    /// The credential is empty or cannot be read.
    pub fn credential(&self, credential: &v1::EndpointCredential) -> Result<String, String> {
        let v1::EndpointCredential { name, env, file } = credential;
        if is_special_file(file) {
            return Err(format!(
                "cannot read the credential `{name}`: {file} is not a regular file"
            ));
        }
        let secret = self
            .read(env, file)
            .map_err(|why| format!("cannot read the credential `{name}`: {why}"))?;
        match secret.as_deref().map(str::trim) {
            None | Some("") => Err(format!("the credential `{name}` is empty")),
            Some(secret) => Ok(secret.to_owned()),
        }
    }

    /// Decrypts a stored secret.
    ///
    /// # Errors
    /// The secret has not been set, or this node lacks its key.
    pub fn decrypt(&self, name: &str) -> Result<String, String> {
        let Some(secret) = self.stored.get(&self.workspace, name) else {
            let flag = match self.workspace.as_str() {
                ALL_WORKSPACES => " --cluster",
                _ => "",
            };
            return Err(format!(
                "the secret {name} has not been set; enter it in the console, or run `sojourn secret set {name}{flag}`"
            ));
        };
        let keys = self.keys.load();
        let text = keys.and_then(|keys| keys.open(&self.workspace, name, &secret.sealed)).and_then(
            |bytes| String::from_utf8(bytes).map_err(|_| "it is not valid UTF-8".to_owned()),
        );
        text.map_err(|why| format!("cannot decrypt the secret {name}: {why}"))
    }
}

/// Reads a secret from this node's environment or files. Returns `None` if neither is named.
///
/// Special files are accepted, because existing configurations may name a pipe that a secret
/// manager writes to.
pub(crate) fn read_local(env: &str, file: &str) -> Result<Option<String>, String> {
    if !env.is_empty() {
        return std::env::var(env)
            .map(Some)
            .map_err(|_| format!("the secret's environment variable {env} is not set"));
    }
    if file.is_empty() {
        return Ok(None);
    }
    read_file(file.as_ref()).map(Some).map_err(|error| format!("the secret's file {file}: {error}"))
}

/// Whether a path exists but is not a regular file. Callers avoid such paths, because opening a
/// named pipe can block indefinitely.
pub(crate) fn is_special_file(path: impl AsRef<Path>) -> bool {
    std::fs::metadata(path).is_ok_and(|found| !found.is_file())
}

/// Everything in the catalog that is encrypted: stored secrets and the keys of one-time codes.
fn sealed_values<'a>(
    stored: &'a StoredSecrets,
    access: &'a AccessState,
) -> impl Iterator<Item = &'a [u8]> {
    stored.all().map(|secret| &*secret.sealed).chain(access.sealed_values())
}

/// The IDs of the keys that a node needs to decrypt everything that the catalog holds.
pub fn needed_key_ids(stored: &StoredSecrets, access: &AccessState) -> BTreeSet<String> {
    sealed_values(stored, access).map(key_id_of).collect()
}

/// Explains why this node cannot decrypt everything that the catalog holds, if that is so.
pub fn key_problem(
    source: &KeySource,
    stored: &StoredSecrets,
    access: &AccessState,
) -> Option<String> {
    let mut sealed = sealed_values(stored, access).peekable();
    if sealed.peek().is_none() && !source.is_configured() {
        return None;
    }
    let keys = match source.load() {
        Ok(keys) => keys,
        Err(why) => return Some(format!("it cannot use stored secrets: {why}")),
    };
    let ids: Vec<String> =
        sealed.filter(|sealed| !keys.has_key_of(sealed)).map(key_id_of).collect();
    let count = ids.len();
    let ids = Vec::from_iter(BTreeSet::from_iter(ids)).join(", ");
    (count > 0).then(|| {
        format!(
            "it cannot decrypt {count} of the stored secrets and one-time code keys, because {source} lacks the key \
             {ids}; add that key, or see `sojourn docs admin/secrets` if it is lost"
        )
    })
}
