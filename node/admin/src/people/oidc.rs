//! OpenID Connect's authorisation code flow.
//!
//! Nodes keep nothing between the two steps. The browser holds one random secret, from which the state, the nonce and the
//! PKCE verifier are derived, so any node can finish a login that another began.

use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine as _};
use futures::future::BoxFuture;
use openidconnect::core::{
    CoreAuthenticationFlow, CoreClient, CoreClientAuthMethod, CoreGenderClaim, CoreProviderMetadata,
};
use openidconnect::{
    AdditionalClaims, AsyncHttpClient, AuthType, AuthorizationCode, ClientId, ClientSecret,
    CsrfToken, EndpointMaybeSet, EndpointNotSet, EndpointSet, HttpRequest, HttpResponse, IssuerUrl,
    Nonce, OAuth2TokenResponse as _, PkceCodeChallenge, PkceCodeVerifier, RedirectUrl,
    RequestTokenError, Scope, TokenResponse as _, UserInfoClaims,
};
use serde_json::{Map, Value};
use sojourn_cluster::transport::dial::chain;
use sojourn_engine::actions::endpoints::secret_of;
use sojourn_engine::catalog::hooks::keyed;
use sojourn_proto::v1::LoginProvider;
use std::io;
use std::sync::OnceLock;
use std::time::Duration;
use subtle::ConstantTimeEq as _;
use tokio::sync::Semaphore;
use url::{Host, Url};

/// The timeout of each request to a provider.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(8);
/// The largest response that is read from a provider.
const RESPONSE_BYTES: usize = 1 << 20;
/// Requests to providers that a node makes at once.
const CONCURRENT_REQUESTS: usize = 32;

type Client = CoreClient<
    EndpointSet,
    EndpointNotSet,
    EndpointNotSet,
    EndpointNotSet,
    EndpointMaybeSet,
    EndpointMaybeSet,
>;

/// What a provider has vouched for.
pub struct Claims {
    /// The provider's permanent ID for the person.
    pub subject: String,
    all: Map<String, Value>,
}

impl Claims {
    /// The person's email address, unless the provider says that it is unverified.
    pub fn email(&self) -> Option<&str> {
        let unverified = self.matches("email_verified", "false");
        self.all.get("email")?.as_str().filter(|_| !unverified)
    }

    /// The person's full name.
    pub fn name(&self) -> Option<&str> {
        self.all.get("name")?.as_str()
    }

    /// Whether a claim equals `value`, or is a list that contains it.
    pub fn matches(&self, path: &str, value: &str) -> bool {
        let equals = |found: &Value| match found {
            Value::String(text) => text == value,
            Value::Bool(_) | Value::Number(_) => value.parse::<Value>().is_ok_and(|v| v == *found),
            _ => false,
        };
        match find(&self.all, path) {
            Some(Value::Array(items)) => items.iter().any(equals),
            found => found.is_some_and(equals),
        }
    }
}

/// Follows a dotted path. A claim's own name may contain dots, as `https://example.org/groups` does.
fn find<'a>(claims: &'a Map<String, Value>, path: &str) -> Option<&'a Value> {
    claims.get(path).or_else(|| {
        path.match_indices('.')
            .find_map(|(at, _)| find(claims.get(&path[..at])?.as_object()?, &path[at + 1..]))
    })
}

#[derive(Debug, serde::Serialize, serde::Deserialize)]
struct OtherClaims {
    #[serde(flatten)]
    claims: Map<String, Value>,
}

impl AdditionalClaims for OtherClaims {}

/// Whether secrets may be sent to a URL: it uses HTTPS, or stays on this machine.
pub fn is_private(url: &Url) -> bool {
    let loopback = match url.host() {
        Some(Host::Domain(name)) => name == "localhost",
        Some(Host::Ipv4(address)) => address.is_loopback(),
        Some(Host::Ipv6(address)) => address.is_loopback(),
        None => false,
    };
    url.scheme() == "https" || (url.scheme() == "http" && loopback)
}

fn derive(provider: &LoginProvider, secret: &str, purpose: &str) -> String {
    BASE64_URL_SAFE_NO_PAD.encode(keyed(secret.as_bytes(), &[purpose, &provider.name]))
}

/// Whether a redirect belongs to the login attempt that this secret started.
pub fn is_own_state(provider: &LoginProvider, secret: &str, state: &str) -> bool {
    let expected = derive(provider, secret, "state");
    !secret.is_empty() && bool::from(expected.as_bytes().ct_eq(state.as_bytes()))
}

/// A node's connection to login providers. Errors are sentences for the person who is logging in.
pub struct Providers {
    http: OnceLock<reqwest::Client>,
    requests: Semaphore,
}

impl Default for Providers {
    fn default() -> Self {
        Providers {
            http: OnceLock::new(),
            requests: Semaphore::new(CONCURRENT_REQUESTS),
        }
    }
}

impl Providers {
    /// Checks that the provider can be reached and that its client secret can be read.
    ///
    /// # Errors
    /// One of them cannot.
    pub async fn check(&self, provider: &LoginProvider) -> Result<(), String> {
        self.client(provider).await.map(drop)
    }

    /// Returns the provider's page that the browser must visit.
    ///
    /// # Errors
    /// As for [`Providers::check`].
    pub async fn begin(&self, provider: &LoginProvider, secret: &str) -> Result<String, String> {
        let (client, _) = self.client(provider).await?;
        let state = CsrfToken::new(derive(provider, secret, "state"));
        let nonce = Nonce::new(derive(provider, secret, "nonce"));
        let verifier = PkceCodeVerifier::new(derive(provider, secret, "verifier"));
        let scopes = ["email", "profile"].map(str::to_owned).into_iter();
        let flow = CoreAuthenticationFlow::AuthorizationCode;
        let (url, _, _) = client
            .authorize_url(flow, move || state, move || nonce)
            .add_scopes(scopes.chain(provider.scopes.clone()).map(Scope::new))
            .set_pkce_challenge(PkceCodeChallenge::from_code_verifier_sha256(&verifier))
            .url();
        if !is_private(&url) {
            return Err("its login page does not use HTTPS".to_owned());
        }
        Ok(url.into())
    }

    /// Redeems a code, verifies the ID token and returns its claims, together with those of the user info endpoint.
    ///
    /// # Errors
    /// The provider cannot be reached or refuses the code, or its token is invalid.
    pub async fn finish(
        &self,
        provider: &LoginProvider,
        secret: &str,
        code: &str,
    ) -> Result<Claims, String> {
        let (client, metadata) = self.client(provider).await?;
        let exchange = client
            .exchange_code(AuthorizationCode::new(code.to_owned()))
            .map_err(|error| chain(&error))?
            .set_pkce_verifier(PkceCodeVerifier::new(derive(provider, secret, "verifier")));
        let tokens = exchange.request_async(self).await;
        let tokens = tokens.map_err(|error| match error {
            RequestTokenError::ServerResponse(refusal) => format!("it refused the code: {refusal}"),
            // A parse error could quote the tokens in the response.
            RequestTokenError::Parse(..) => "its token response is malformed".to_owned(),
            other => chain(&other),
        })?;
        let id_token = tokens.id_token().ok_or("it returned no ID token")?;
        let subject = {
            let algorithms = metadata.id_token_signing_alg_values_supported().clone();
            let verifier = client.id_token_verifier().set_allowed_algs(algorithms);
            let nonce = Nonce::new(derive(provider, secret, "nonce"));
            let verified = id_token.claims(&verifier, &nonce);
            let verified =
                verified.map_err(|e| format!("its ID token is invalid: {}", chain(&e)))?;
            verified.subject().clone()
        };
        let mut claims = Claims {
            subject: subject.as_str().to_owned(),
            all: payload(&id_token.to_string()).ok_or("its ID token is malformed")?,
        };
        // Many providers report groups, and some even the address, only at this endpoint.
        let needed = provider.rules.iter().map(|rule| rule.claim.as_str());
        let incomplete = (needed.chain(["email"])).any(|path| find(&claims.all, path).is_none());
        if incomplete
            && let Ok(request) = client.user_info(tokens.access_token().clone(), Some(subject))
        {
            let info: UserInfoClaims<OtherClaims, CoreGenderClaim> = request
                .request_async(self)
                .await
                .map_err(|error| format!("its user info cannot be read: {}", chain(&error)))?;
            if let Ok(Value::Object(mut more)) = serde_json::to_value(&info) {
                more.append(&mut claims.all);
                claims.all = more;
            }
        }
        Ok(claims)
    }

    /// Fetches the provider's metadata and keys for each login, so that key rotation needs no handling.
    async fn client(
        &self,
        provider: &LoginProvider,
    ) -> Result<(Client, CoreProviderMetadata), String> {
        let (env, file) = (provider.secret_env.clone(), provider.secret_file.clone());
        let secret = tokio::task::spawn_blocking(move || secret_of(&env, &file)).await;
        let secret = secret.map_err(|error| error.to_string())??;
        let secret = secret.map(|secret| ClientSecret::new(secret.trim().to_owned()));
        let issuer = IssuerUrl::new(provider.issuer.clone()).map_err(|e| e.to_string())?;
        let redirect =
            RedirectUrl::new(provider.redirect_url.clone()).map_err(|e| e.to_string())?;
        let metadata = CoreProviderMetadata::discover_async(issuer, self)
            .await
            .map_err(|error| format!("its configuration cannot be read: {}", chain(&error)))?;
        let basic = metadata
            .token_endpoint_auth_methods_supported()
            .is_none_or(|methods| methods.contains(&CoreClientAuthMethod::ClientSecretBasic));
        let id = ClientId::new(provider.client_id.clone());
        let client = CoreClient::from_provider_metadata(metadata.clone(), id, secret)
            .set_redirect_uri(redirect)
            .set_auth_type(if basic {
                AuthType::BasicAuth
            } else {
                AuthType::RequestBody
            });
        Ok((client, metadata))
    }

    fn http(&self) -> reqwest::Result<&reqwest::Client> {
        if let Some(client) = self.http.get() {
            return Ok(client);
        }
        let _ = rustls::crypto::ring::default_provider().install_default();
        let builder = || {
            reqwest::Client::builder()
                .redirect(reqwest::redirect::Policy::none())
                .no_proxy()
                .user_agent("Sojourn")
                .timeout(REQUEST_TIMEOUT)
        };
        // A machine without root certificates can still reach a provider on loopback.
        let built = builder().build();
        let built = built.or_else(|_| builder().tls_certs_only([]).build())?;
        Ok(self.http.get_or_init(|| built))
    }

    async fn fetch(&self, request: HttpRequest) -> io::Result<HttpResponse> {
        let failed = |error: reqwest::Error| io::Error::other(chain(&error));
        let _turn = (self.requests.try_acquire())
            .map_err(|_| io::Error::other("too many logins are in progress; try again"))?;
        let request = reqwest::Request::try_from(request).map_err(failed)?;
        if !is_private(request.url()) {
            return Err(io::Error::other(format!(
                "{} does not use HTTPS",
                request.url()
            )));
        }
        let client = self.http().map_err(failed)?;
        let mut response = client.execute(request).await.map_err(failed)?;
        let mut body = Vec::new();
        while let Some(chunk) = response.chunk().await.map_err(failed)? {
            body.extend_from_slice(&chunk);
            if body.len() > RESPONSE_BYTES {
                return Err(io::Error::other("the response is larger than 1 MiB"));
            }
        }
        let mut received = HttpResponse::new(body);
        *received.status_mut() = response.status();
        *received.headers_mut() = response.headers().clone();
        Ok(received)
    }
}

impl<'c> AsyncHttpClient<'c> for Providers {
    type Error = io::Error;
    type Future = BoxFuture<'c, io::Result<HttpResponse>>;

    fn call(&'c self, request: HttpRequest) -> Self::Future {
        Box::pin(self.fetch(request))
    }
}

/// All claims of a token whose signature has been verified.
fn payload(token: &str) -> Option<Map<String, Value>> {
    let json = BASE64_URL_SAFE_NO_PAD
        .decode(token.split('.').nth(1)?)
        .ok()?;
    serde_json::from_slice(&json).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rules_match_values_lists_and_nested_claims() {
        let all = serde_json::json!({
            "email": "ada@example.org",
            "email_verified": false,
            "groups": ["marketing", "staff"],
            "realm_access": { "roles": ["admin"] },
            "https://example.org/app": { "level": 3 },
        });
        let claims = Claims {
            subject: "1".into(),
            all: serde_json::from_value(all).unwrap(),
        };
        assert!(claims.matches("groups", "staff") && !claims.matches("groups", "staf"));
        assert!(claims.matches("realm_access.roles", "admin"));
        assert!(claims.matches("https://example.org/app.level", "3"));
        assert!(!claims.matches("roles", "admin") && !claims.matches("realm_access", "roles"));
        assert_eq!(claims.email(), None);
    }
}
