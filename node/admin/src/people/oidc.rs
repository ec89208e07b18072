//! OpenID Connect's authorisation code flow.
//!
//! Nodes keep nothing between the two steps. The browser holds one random secret, from which the
//! state, the nonce and the PKCE verifier are derived, so any node can finish a login that another
//! began.
//!
//! Providers bend the specification in many small ways, so their responses are read as plain JSON.
//! Only the checks that security depends on are strict, and those of the ID token are in
//! `id_token`.

mod claims;
mod http;
mod id_token;

pub use claims::Claims;
pub use http::is_safe_for_secrets;

use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine as _};
use http::{JsonObject, ProviderHttpClient};
use id_token::Verifier;
use reqwest::Method;
use reqwest::header::CONTENT_TYPE;
use serde_json::Value;
use sha2::{Digest as _, Sha256};
use sojourn_engine::clock;
use sojourn_engine::hashing::keyed_hash;
use sojourn_engine::secrets::SecretReader;
use sojourn_proto::v1::LoginProvider;
use std::time::Duration;
use subtle::ConstantTimeEq as _;
use tokio::time::{Instant, timeout_at};
use url::{Url, form_urlencoded};

/// How long a login waits for user info, which it can often do without.
const USER_INFO_TIMEOUT: Duration = Duration::from_secs(5);

/// One trip to a provider and back.
#[derive(Clone, Copy)]
pub struct LoginAttempt<'a> {
    /// The provider's settings.
    pub provider: &'a LoginProvider,
    /// The secret that the client holds.
    pub secret: &'a str,
    /// A test derives different values from its secret, so its code cannot be redeemed for a
    /// session.
    pub is_test: bool,
}

impl LoginAttempt<'_> {
    /// Whether a redirect belongs to this attempt.
    pub fn has_state(&self, state: &str) -> bool {
        !self.secret.is_empty() && bool::from(self.state().as_bytes().ct_eq(state.as_bytes()))
    }

    /// The console's callback page recognises a test by the prefix.
    fn state(&self) -> String {
        format!("{}{}", self.state_prefix(), self.derive_from_secret("state"))
    }

    fn state_prefix(&self) -> &'static str {
        if self.is_test { "test." } else { "" }
    }

    fn derive_from_secret(&self, purpose: &str) -> String {
        let purpose = format!("{}{purpose}", self.state_prefix());
        let parts = [purpose.as_str(), self.provider.name.as_str()];
        BASE64_URL_SAFE_NO_PAD.encode(keyed_hash(self.secret.as_bytes(), &parts))
    }
}

/// What is needed to talk to a provider. It is fetched for each login, so key rotation needs no
/// handling.
struct Configuration {
    discovery: JsonObject,
    keys: Vec<Value>,
    client_secret: Option<String>,
}

impl Configuration {
    fn endpoint(&self, name: &str) -> Result<Url, String> {
        endpoint(&self.discovery, name)
    }

    /// Whether a list in the discovery document has an item. A list that is missing or empty has
    /// only `default`.
    fn supports(&self, list: &str, item: &str, default: &str) -> bool {
        match self.discovery.get(list).and_then(Value::as_array) {
            Some(items) if !items.is_empty() => items.iter().any(|listed| listed == item),
            _ => item == default,
        }
    }
}

fn endpoint(discovery: &JsonObject, name: &str) -> Result<Url, String> {
    let url = discovery
        .get(name)
        .and_then(Value::as_str)
        .and_then(|url| Url::parse(url).ok())
        .ok_or_else(|| format!("its configuration has no valid {name}"))?;
    if !is_safe_for_secrets(&url) {
        return Err(format!("its {name} {url} does not use HTTPS"));
    }
    Ok(url)
}

/// A node's connection to login providers. Errors are clauses about the provider, for
/// administrators.
#[derive(Default)]
pub struct ProviderClient {
    http: ProviderHttpClient,
}

impl ProviderClient {
    /// Checks that the provider can be reached and that its client secret can be read.
    ///
    /// # Errors
    /// One of them cannot.
    pub async fn check(
        &self,
        provider: &LoginProvider,
        secrets: SecretReader,
    ) -> Result<(), String> {
        let configuration = self.fetch_configuration(provider, secrets).await?;
        configuration.endpoint("authorization_endpoint")?;
        configuration.endpoint("token_endpoint").map(drop)
    }

    /// Returns the provider's page that the browser must visit.
    ///
    /// # Errors
    /// As for [`ProviderClient::check`].
    pub async fn begin(
        &self,
        attempt: LoginAttempt<'_>,
        secrets: SecretReader,
    ) -> Result<String, String> {
        let provider = attempt.provider;
        let configuration = self.fetch_configuration(provider, secrets).await?;
        let mut url = configuration.endpoint("authorization_endpoint")?;
        let mut scopes = vec!["openid", "email", "profile"];
        for scope in &provider.scopes {
            if !scopes.contains(&scope.as_str()) {
                scopes.push(scope);
            }
        }
        let challenge =
            BASE64_URL_SAFE_NO_PAD.encode(Sha256::digest(attempt.derive_from_secret("verifier")));
        url.query_pairs_mut()
            .append_pair("response_type", "code")
            .append_pair("client_id", &provider.client_id)
            .append_pair("redirect_uri", &provider.redirect_url)
            .append_pair("scope", &scopes.join(" "))
            .append_pair("state", &attempt.state())
            .append_pair("nonce", &attempt.derive_from_secret("nonce"))
            .append_pair("code_challenge", &challenge)
            .append_pair("code_challenge_method", "S256");
        Ok(url.into())
    }

    /// Redeems a code, verifies the ID token and returns its claims, together with the user info if
    /// that is needed and arrives before `deadline`.
    ///
    /// # Errors
    /// The provider cannot be reached or refuses the code, or its response is invalid.
    pub async fn finish(
        &self,
        attempt: LoginAttempt<'_>,
        secrets: SecretReader,
        code: &str,
        deadline: Instant,
    ) -> Result<Claims, String> {
        let provider = attempt.provider;
        let configuration = self.fetch_configuration(provider, secrets).await?;
        let tokens = self.redeem(attempt, &configuration, code).await?;
        let token = |name: &str| tokens.get(name).and_then(Value::as_str);
        let verifier = Verifier { provider, configuration: &configuration };
        let id_token = token("id_token").ok_or("it returned no ID token")?;
        let now = clock::wall().0 as f64 / 1e6;
        let mut claims = verifier
            .verify_id_token(id_token, &attempt.derive_from_secret("nonce"), now)
            .map_err(|why| format!("its ID token is invalid: {why}"))?;
        claims.chosen_claim.clone_from(&provider.email_claim);

        // Many providers report groups, and some even the address, only as user info. A test
        // fetches it in any case, to show every claim that a rule could use.
        let is_needed = claims.is_incomplete(provider);
        let has_endpoint = (configuration.discovery.get("userinfo_endpoint"))
            .is_some_and(|endpoint| !endpoint.is_null());
        if !has_endpoint || !(is_needed || attempt.is_test) {
            return Ok(claims);
        }
        let deadline = deadline.min(Instant::now() + USER_INFO_TIMEOUT);
        let info =
            timeout_at(deadline, self.fetch_user_info(verifier, token("access_token"))).await;
        match info.unwrap_or_else(|_| Err("it did not respond in time".to_owned())) {
            Ok(info) if is_needed => claims.add_user_info(info)?,
            Ok(info) => claims.unused_user_info = info,
            Err(why) if is_needed => claims.user_info_error = Some(why),
            Err(_) => {}
        }
        Ok(claims)
    }

    async fn fetch_configuration(
        &self,
        provider: &LoginProvider,
        secrets: SecretReader,
    ) -> Result<Configuration, String> {
        let env = provider.secret_env.clone();
        let file = provider.secret_file.clone();
        let secret = tokio::task::spawn_blocking(move || secrets.read(&env, &file))
            .await
            .map_err(|error| error.to_string())??;

        let base = provider.issuer.trim_end_matches('/');
        let url = Url::parse(&format!("{base}/.well-known/openid-configuration"));
        let discovery = self
            .http
            .get(url.map_err(|e| e.to_string())?)
            .await
            .map_err(|why| format!("its configuration cannot be read: {why}"))?;
        match discovery.get("issuer").and_then(Value::as_str) {
            Some(issuer) if issuer == provider.issuer => {}
            Some(issuer) if issuer.contains("{tenantid}") => {
                return Err("this issuer covers every Microsoft tenant; use the one with your tenant's ID, \
                            https://login.microsoftonline.com/TENANT_ID/v2.0"
                    .to_owned());
            }
            Some(issuer) => {
                return Err(format!(
                    "it reports its issuer as {issuer:?}, not {:?}; the two must match exactly",
                    provider.issuer
                ));
            }
            None => return Err("its configuration names no issuer".to_owned()),
        }

        let key_set = self
            .http
            .get(endpoint(&discovery, "jwks_uri")?)
            .await
            .map_err(|why| format!("its keys cannot be read: {why}"))?;
        // A provider that signs with the client secret may publish no keys.
        let keys = key_set.get("keys").and_then(Value::as_array);
        Ok(Configuration {
            keys: keys.cloned().unwrap_or_default(),
            client_secret: secret.map(|secret| secret.trim().to_owned()),
            discovery,
        })
    }

    /// Exchanges a code for tokens.
    async fn redeem(
        &self,
        attempt: LoginAttempt<'_>,
        configuration: &Configuration,
        code: &str,
    ) -> Result<JsonObject, String> {
        const BASIC_AUTH_METHOD: &str = "client_secret_basic";
        let provider = attempt.provider;
        let secret = configuration.client_secret.as_deref();
        let request = |basic: bool| -> Result<reqwest::RequestBuilder, String> {
            let url = configuration.endpoint("token_endpoint")?;
            let mut request = self.http.request(Method::POST, url)?;
            let mut form = form_urlencoded::Serializer::new(String::new());
            form.append_pair("grant_type", "authorization_code")
                .append_pair("code", code)
                .append_pair("code_verifier", &attempt.derive_from_secret("verifier"))
                .append_pair("redirect_uri", &provider.redirect_url);

            if let Some(secret) = secret.filter(|_| basic) {
                let [id, secret] = [provider.client_id.as_str(), secret].map(|text| {
                    form_urlencoded::byte_serialize(text.as_bytes()).collect::<String>()
                });
                request = request.basic_auth(id, Some(secret));
            } else {
                form.append_pair("client_id", &provider.client_id);
                form.extend_pairs(secret.map(|secret| ("client_secret", secret)));
            }
            let request = request.header(CONTENT_TYPE, "application/x-www-form-urlencoded");
            Ok(request.body(form.finish()))
        };

        let supports = |method| {
            configuration.supports(
                "token_endpoint_auth_methods_supported",
                method,
                BASIC_AUTH_METHOD,
            )
        };
        let basic = secret.is_some() && supports(BASIC_AUTH_METHOD);
        let mut response = self.http.send(request(basic)?).await?;
        // Providers such as OneLogin list both methods, but accept only the one that is selected
        // for the client.
        if basic && supports("client_secret_post") && response.rejects_client_credentials() {
            response = self.http.send(request(false)?).await?;
        }
        response.parse_json_object().map_err(|why| format!("it did not accept the code: {why}"))
    }

    /// Fetches the user info, which always has a subject.
    async fn fetch_user_info(
        &self,
        verifier: Verifier<'_>,
        access_token: Option<&str>,
    ) -> Result<JsonObject, String> {
        let access_token = access_token.ok_or("it returned no access token")?;
        let url = verifier.configuration.endpoint("userinfo_endpoint")?;
        let request = self.http.request(Method::GET, url)?;
        let response = self.http.send(request.bearer_auth(access_token)).await?;
        let info = match response.jwt() {
            Some(signed) => verifier.verify_user_info(signed)?,
            None => response.parse_json_object()?,
        };
        if info.get("sub").is_none_or(Value::is_null) {
            return Err("the response has no `sub` claim".to_owned());
        }
        Ok(info)
    }
}
