//! Revenue, the orders behind it, and subscribers.

use crate::client::Client;
use sojourn_proto::{rpc, v1};
use sojourn_types::Error;

impl Client {
    /// Returns the revenue of the workspace, or of one journey or broadcast. While results are
    /// being counted, the response has only `progress`. The request's workspace is ignored in
    /// favour of the client's.
    ///
    /// # Errors
    /// [`Code::NotFound`](crate::Code::NotFound) if the journey, version or broadcast does not exist.
    pub async fn results(
        &self,
        mut request: v1::GetResultsRequest,
    ) -> Result<v1::GetResultsResponse, Error> {
        request.workspace = self.workspace.to_string();
        self.call(rpc::results::Get, request).await
    }

    /// Lists one page of the orders behind an amount of [`Client::results`], or of one customer's
    /// orders, newest first.
    ///
    /// # Errors
    /// [`Code::NotFound`](crate::Code::NotFound) if the customer, journey, version or broadcast does
    /// not exist.
    pub async fn orders(
        &self,
        mut request: v1::ListOrdersRequest,
    ) -> Result<v1::ListOrdersResponse, Error> {
        request.workspace = self.workspace.to_string();
        self.call(rpc::results::ListOrders, request).await
    }

    /// Counts the subscribers, and those who were gained and lost in each period. While customers
    /// are being read, the response has only `progress`, and the next call continues.
    ///
    /// # Errors
    /// [`Code::InvalidArgument`](crate::Code::InvalidArgument) if there are more than 12 periods.
    pub async fn subscribers(
        &self,
        mut request: v1::GetSubscribersRequest,
    ) -> Result<v1::GetSubscribersResponse, Error> {
        request.workspace = self.workspace.to_string();
        self.call(rpc::results::GetSubscribers, request).await
    }
}
