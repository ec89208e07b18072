//! The `Logins` service: the login policy, one-time codes, and password reset by email.

use crate::client::Client;
use sojourn_proto::rpc::logins;
use sojourn_proto::v1;
use sojourn_types::Error;

impl Client {
    /// Returns the cluster's login policy.
    ///
    /// # Errors
    /// The caller lacks `cluster.read`.
    pub async fn login_policy(&self) -> Result<v1::LoginPolicy, Error> {
        self.call(logins::GetPolicy, v1::GetLoginPolicyRequest {}).await
    }

    /// Changes the given settings of the login policy.
    ///
    /// # Errors
    /// The caller lacks `cluster.access`, or would lock themselves out.
    pub async fn update_login_policy(
        &self,
        request: v1::UpdateLoginPolicyRequest,
    ) -> Result<v1::LoginPolicy, Error> {
        self.call_patiently(logins::UpdatePolicy, request).await
    }

    /// Asks the server to email a password reset link. This succeeds whether or not the address has
    /// an account.
    ///
    /// # Errors
    /// The server has no email relay, or the policy does not allow it.
    pub async fn request_password_reset(&self, email: &str) -> Result<(), Error> {
        let request = v1::RequestPasswordResetRequest { email: email.to_owned() };
        self.call(logins::RequestReset, request).await.map(drop)
    }

    /// Generates a key for an authenticator app, labelled with an email address.
    ///
    /// # Errors
    /// The address is invalid, or the connection is not private.
    pub async fn generate_authenticator_key(
        &self,
        email: &str,
    ) -> Result<v1::AuthenticatorKey, Error> {
        self.require_private_connection()?;
        let request = v1::GenerateAuthenticatorKeyRequest { email: email.to_owned() };
        self.call(logins::GenerateKey, request).await
    }

    /// Returns the status of the logged-in person's two-factor authentication (one-time codes).
    ///
    /// # Errors
    /// The caller is not a person.
    pub async fn one_time_codes(&self) -> Result<v1::OneTimeCodes, Error> {
        self.call(logins::GetCodes, v1::GetOneTimeCodesRequest {}).await
    }

    /// Turns on the logged-in person's one-time codes, and returns their recovery codes.
    ///
    /// # Errors
    /// The password or a code is wrong.
    pub async fn enable_one_time_codes(
        &self,
        request: v1::EnableOneTimeCodesRequest,
    ) -> Result<Vec<String>, Error> {
        self.require_private_connection()?;
        Ok(self.call_once(logins::EnableCodes, request).await?.codes)
    }

    /// Turns off the logged-in person's one-time codes.
    ///
    /// # Errors
    /// The password or code is wrong, or the policy requires codes.
    pub async fn disable_one_time_codes(&self, password: &str, code: &str) -> Result<(), Error> {
        self.require_private_connection()?;
        let request =
            v1::DisableOneTimeCodesRequest { password: password.to_owned(), code: code.to_owned() };
        self.call_once(logins::DisableCodes, request).await.map(drop)
    }

    /// Replaces the logged-in person's recovery codes.
    ///
    /// # Errors
    /// The password or code is wrong.
    pub async fn renew_recovery_codes(
        &self,
        password: &str,
        code: &str,
    ) -> Result<Vec<String>, Error> {
        self.require_private_connection()?;
        let request =
            v1::RenewRecoveryCodesRequest { password: password.to_owned(), code: code.to_owned() };
        let response = self.call_once(logins::RenewRecoveryCodes, request);
        Ok(response.await?.codes)
    }
}
