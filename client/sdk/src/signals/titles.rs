//! Display names for signal types.

use crate::client::Client;
use sojourn_proto::{rpc, v1};
use sojourn_types::Error;

impl Client {
    /// Lists the display names that path reports use for signal types, sorted by type.
    ///
    /// # Errors
    /// Fails if the request cannot be completed.
    pub async fn titles(&self) -> Result<Vec<v1::TypeTitle>, Error> {
        let request = v1::ListTitlesRequest { workspace: self.workspace.to_string() };
        let answer = self.call(rpc::signals::ListTitles, request);
        Ok(answer.await?.titles)
    }

    /// Sets the titles of signal types, such as `("Create_Fine", "Create Fine")`, and returns how
    /// many changed. An empty title removes the type's title. With `only_new`, existing titles are
    /// kept.
    ///
    /// # Errors
    /// [`crate::Code::Invalid`] if a type or title is invalid.
    pub async fn put_titles(
        &self,
        titles: impl IntoIterator<Item = (String, String)>,
        only_new: bool,
        actor: &str,
    ) -> Result<u32, Error> {
        let titles = titles.into_iter();
        let request = v1::PutTitlesRequest {
            workspace: self.workspace.to_string(),
            titles: titles.map(|(r#type, title)| v1::TypeTitle { r#type, title }).collect(),
            only_new,
            actor: actor.to_owned(),
        };
        let answer = self.call_patiently(rpc::signals::PutTitles, request);
        Ok(answer.await?.changed)
    }
}
