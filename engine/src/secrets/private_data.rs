//! Encrypts the private data of transactional messages, such as reset links.
//!
//! History keeps the log's bytes, so a value cannot be left out of it later. The node that receives
//! the request therefore seals the data, and only the attempt to send the email opens it.

use super::SecretReader;
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use sojourn_journey::data::value::Value;
use std::collections::BTreeMap;

/// The values that only a message's recipient may see, by name.
pub type PrivateData = BTreeMap<String, Value>;

/// Ties sealed data to its recipient. No stored secret has a space in its name.
fn sealed_name(to: &str) -> String {
    format!("message to {to}")
}

impl SecretReader {
    /// Encrypts the private data of an email to `to`. A retry of the request `id` gets the same
    /// text, so that it is not mistaken for a different request with a reused ID.
    ///
    /// # Errors
    /// This node has no key.
    pub fn seal_private_data(
        &self,
        id: &str,
        to: &str,
        data: PrivateData,
    ) -> Result<String, String> {
        let json = Value::Map(data).to_json();
        let keys = self.keys.load()?;
        let sealed = keys.seal_repeatably(&self.workspace, &sealed_name(to), id, &json)?;
        Ok(BASE64_STANDARD.encode(sealed))
    }

    /// Decrypts the private data of an email to `to`.
    pub(crate) fn open_private_data(&self, to: &str, sealed: &str) -> Result<PrivateData, String> {
        let damaged = || "it is damaged".to_owned();
        let sealed = BASE64_STANDARD.decode(sealed).map_err(|_| damaged())?;
        let json = self.keys.load()?.open(&self.workspace, &sealed_name(to), &sealed)?;
        match Value::from_json(&json) {
            Ok(Value::Map(data)) => Ok(data),
            _ => Err(damaged()),
        }
    }
}
