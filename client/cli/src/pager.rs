//! Follows page tokens.

use crate::exit::CliError;
use sojourn_proto::v1;
use sojourn_sdk::Error;

/// A response of a paged method.
pub(crate) trait Page {
    /// Empty on the last page.
    fn next_token(&self) -> &str;
}

macro_rules! impl_page {
    ($($response:ident),+) => {$(
        impl Page for v1::$response {
            fn next_token(&self) -> &str {
                &self.next_page_token
            }
        }
    )+};
}

impl_page!(
    BackfillResponse,
    ChangeTagsResponse,
    ExportCustomerResponse,
    GetConsentCountsResponse,
    ListAudienceMembersResponse,
    ListAuditResponse,
    ListBatchResultsResponse,
    ListConflictsResponse,
    ListConversionsResponse,
    ListCustomerRowsResponse,
    ListCustomersResponse,
    ListErasuresResponse,
    ListJoinedAccountsResponse,
    ListMessagesResponse,
    ListOrdersResponse,
    ListSuppressionsResponse,
    ListTagsResponse,
    ListUnmatchedResponse,
    PreviewAudienceResponse,
    RecordConsentResponse
);

/// The position in a paged list.
pub(crate) struct Pager {
    /// `None` after the last page.
    token: Option<String>,
    to_error: fn(Error) -> CliError,
}

impl Pager {
    /// For a method that changes nothing.
    pub fn for_query() -> Pager {
        Pager { token: Some(String::new()), to_error: CliError::from_query }
    }

    /// For a method that may change data, so that a failure can leave its outcome unknown.
    pub fn for_mutation() -> Pager {
        Pager { to_error: CliError::from, ..Pager::for_query() }
    }

    /// Calls `fetch` with the next page's token. Returns `None` after the last page; an empty page
    /// may not be the last.
    pub async fn next<P: Page, F: Future<Output = Result<P, Error>>>(
        &mut self,
        fetch: impl FnOnce(String) -> F,
    ) -> Result<Option<P>, CliError> {
        let Some(token) = self.token.clone() else {
            return Ok(None);
        };
        let page = fetch(token).await.map_err(self.to_error)?;
        self.token = Some(page.next_token().to_owned()).filter(|token| !token.is_empty());
        Ok(Some(page))
    }

    /// Whether a page is still to be fetched.
    pub fn has_more(&self) -> bool {
        self.token.is_some()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::exit::Exit;
    use sojourn_sdk::Code;
    use std::future::ready;

    #[tokio::test]
    async fn tokens_are_followed_through_empty_pages_until_the_last() {
        let mut pager = Pager::for_query();
        for (expected, next) in [("", "a"), ("a", "b"), ("b", "")] {
            assert!(pager.has_more());
            let page = pager.next(|token| {
                assert_eq!(token, expected);
                ready(Ok(v1::ListConflictsResponse {
                    conflicts: Vec::new(),
                    next_page_token: next.to_owned(),
                }))
            });
            assert!(matches!(page.await, Ok(Some(_))));
        }
        assert!(!pager.has_more());
        let after_last = pager.next(|_| ready(Ok(v1::ListConflictsResponse::default())));
        assert_eq!(after_last.await, Ok(None));
    }

    #[tokio::test]
    async fn a_failed_page_request_has_an_unknown_outcome_only_if_it_may_change_data() {
        for (mut pager, exit) in
            [(Pager::for_query(), Exit::Unreachable), (Pager::for_mutation(), Exit::Unknown)]
        {
            let error = Error::new(Code::Deadline, "too late").unknown();
            let page = pager.next(|_| ready(Err::<v1::BackfillResponse, _>(error)));
            assert_eq!(page.await.map_err(|error| error.exit), Err(exit));
        }
    }
}
