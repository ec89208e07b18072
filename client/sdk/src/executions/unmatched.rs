//! Queries for unmatched signals, which reached an execution but triggered no transition.

use crate::client::Client;
use sojourn_proto::{rpc, v1};
use sojourn_types::Error;

/// A filter for [`Client::unmatched_page`]. Unset fields match everything.
#[derive(Clone, Debug, Default)]
pub struct UnmatchedFilter {
    /// Only signals for executions of this journey.
    pub journey: Option<String>,
    /// Only signals for executions that were in this stage.
    pub stage: Option<String>,
    /// Only signals of this type.
    pub kind: Option<String>,
    /// The page size, up to 1,000.
    pub page_size: Option<u32>,
}

impl Client {
    /// Returns a page of the signals from the last 30 days that reached an active execution but did
    /// not move it, newest first within each shard. `token` is the previous page's
    /// `next_page_token`, or empty for the first page. Only the last page has no token; a short
    /// page is not necessarily the last. The first page also has a sample of the newest `no_match`
    /// signals, which are counted but not recorded.
    ///
    /// # Errors
    /// [`crate::Code::Invalid`] if the token belongs to a different filter.
    ///
    /// ```no_run
    /// # async fn example(client: sojourn_sdk::Client) -> Result<(), sojourn_sdk::Error> {
    /// let filter = sojourn_sdk::UnmatchedFilter {
    ///     journey: Some("loan".to_owned()),
    ///     ..Default::default()
    /// };
    /// for signal in client.unmatched_page(&filter, "").await?.signals {
    ///     println!("{} while in {}", signal.r#type, signal.stage);
    /// }
    /// # Ok(())
    /// # }
    /// ```
    pub async fn unmatched_page(
        &self,
        filter: &UnmatchedFilter,
        token: &str,
    ) -> Result<v1::ListUnmatchedResponse, Error> {
        self.fetch_unmatched_page(filter, token, false).await
    }

    /// Like [`Client::unmatched_page`], but returns only signals that had no effect on any of the
    /// customer's executions and whose type appears in a live journey.
    ///
    /// # Errors
    /// The same as [`Client::unmatched_page`].
    pub async fn nothing_at_all_page(
        &self,
        filter: &UnmatchedFilter,
        token: &str,
    ) -> Result<v1::ListUnmatchedResponse, Error> {
        self.fetch_unmatched_page(filter, token, true).await
    }

    async fn fetch_unmatched_page(
        &self,
        filter: &UnmatchedFilter,
        token: &str,
        nothing_at_all: bool,
    ) -> Result<v1::ListUnmatchedResponse, Error> {
        let request = v1::ListUnmatchedRequest {
            workspace: self.workspace.to_string(),
            journey: filter.journey.clone().unwrap_or_default(),
            stage: filter.stage.clone().unwrap_or_default(),
            r#type: filter.kind.clone().unwrap_or_default(),
            page_size: filter.page_size.unwrap_or_default(),
            page_token: token.to_owned(),
            nothing_at_all,
        };
        self.call(rpc::signals::ListUnmatched, request).await
    }
}
