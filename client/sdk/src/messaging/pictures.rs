//! The `Pictures` service, which stores pictures for emails.

use crate::client::Client;
use sojourn_proto::{rpc, v1};
use sojourn_types::Error;

impl Client {
    /// Uploads a PNG, JPEG or GIF picture, which emails can then use as `picture:NAME`.
    ///
    /// # Errors
    /// The picture is not valid or exceeds a limit, or another one has this name and `replace` is
    /// false.
    pub async fn put_picture(
        &self,
        name: &str,
        data: Vec<u8>,
        replace: bool,
        actor: &str,
    ) -> Result<v1::Picture, Error> {
        let request = v1::PutPictureRequest {
            workspace: self.workspace.to_string(),
            name: name.to_owned(),
            data: data.into(),
            replace,
            actor: actor.to_owned(),
        };
        self.call_patiently(rpc::pictures::Put, request).await
    }

    /// Lists pictures without their data, sorted by name.
    ///
    /// # Errors
    /// Fails if the request cannot be completed.
    pub async fn pictures(&self) -> Result<Vec<v1::Picture>, Error> {
        let request = v1::ListPicturesRequest { workspace: self.workspace.to_string() };
        Ok(self.call(rpc::pictures::List, request).await?.pictures)
    }

    /// Returns a picture with its data.
    ///
    /// # Errors
    /// The picture does not exist.
    pub async fn picture(&self, name: &str) -> Result<v1::Picture, Error> {
        let request =
            v1::GetPictureRequest { workspace: self.workspace.to_string(), name: name.to_owned() };
        self.call(rpc::pictures::Get, request).await
    }

    /// Deletes a picture. Returns false if it did not exist.
    ///
    /// # Errors
    /// A template uses it.
    pub async fn delete_picture(&self, name: &str, actor: &str) -> Result<bool, Error> {
        let request = v1::DeletePictureRequest {
            workspace: self.workspace.to_string(),
            name: name.to_owned(),
            actor: actor.to_owned(),
        };
        Ok(self.call_patiently(rpc::pictures::Delete, request).await?.deleted)
    }
}
