//! The `LoginTests` service: trying out a login provider.

use crate::client::Client;
use sojourn_proto::rpc::logintests;
use sojourn_proto::v1;
use sojourn_types::Error;

impl Client {
    /// Starts a test login. Open the returned URL in a browser, then call
    /// [`Client::finish_login_test`].
    ///
    /// # Errors
    /// The provider is unknown or unreachable, or the caller lacks `cluster.access`.
    pub async fn begin_login_test(
        &self,
        provider: &str,
    ) -> Result<v1::BeginLoginTestResponse, Error> {
        let request = v1::BeginLoginTestRequest { provider: provider.to_owned() };
        self.call(logintests::Begin, request).await
    }

    /// Reports the provider's claims and what a real login would have done, without creating a
    /// session or an account. `redirected_url` is where the provider sent the browser.
    ///
    /// # Errors
    /// The provider's response is invalid, or the URL belongs to another test.
    pub async fn finish_login_test(
        &self,
        provider: &str,
        secret: &str,
        redirected_url: &str,
    ) -> Result<v1::LoginTest, Error> {
        let request = v1::FinishLoginTestRequest {
            provider: provider.to_owned(),
            secret: secret.to_owned(),
            redirected_url: redirected_url.to_owned(),
        };
        self.call_once(logintests::Finish, request).await
    }
}
