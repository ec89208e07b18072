//! Endpoint definitions: how to authenticate, which requests the named operations make, and what
//! their responses mean.
//!
//! Everything here is a pure function. The engine sends the [`Request`] and hands back the
//! [`Response`].

mod call;
mod check;
mod read;
mod request;
mod response;
mod shape;
#[cfg(test)]
mod tests;

pub use call::{Call, record_key};
pub use request::{Payload, Request};
pub use response::{Response, ResponseVerdict};

use crate::data::value::Value;
use crate::language::expr::Expression;
use crate::language::expr::allowance;
use serde::Deserialize;
use shape::{JsonTemplate, TextTemplate};
use std::collections::BTreeMap;

/// The maximum size of a definition in bytes.
pub const MAX_DEFINITION_BYTES: usize = 64 * 1024;
/// The maximum number of operations of one endpoint.
pub const MAX_OPERATIONS: usize = 100;
/// The key with which an action selects an operation.
pub const OPERATION: &str = "operation";

/// The names of the secrets that an endpoint can use.
pub mod credential {
    /// The value of the authentication header.
    pub const TOKEN: &str = "token";
    /// The user name for basic authentication.
    pub const USERNAME: &str = "username";
    /// The RSA key that signs the assertions of the JWT bearer grant.
    pub const PRIVATE_KEY: &str = "private_key";
    /// The password for basic authentication.
    pub const PASSWORD: &str = "password";
    /// The OAuth 2 client secret.
    pub const CLIENT_SECRET: &str = "client_secret";
    /// The OAuth 2 refresh token.
    pub const REFRESH_TOKEN: &str = "refresh_token";
    /// A URL that is itself a secret.
    pub const URL: &str = "url";
}

/// A parsed endpoint definition.
#[derive(Debug, Default)]
pub struct Definition {
    /// The text that the definition was parsed from.
    pub source: String,
    pub auth: Option<Auth>,
    /// The operations, in the author's order. An endpoint without any receives each action as a
    /// JSON POST.
    pub operations: Vec<Operation>,
    secret_url: bool,
    headers: Vec<(String, String)>,
    query: Vec<(String, String)>,
    rules: ResponseRules,
}

/// An authentication scheme. Its secrets are [credentials](credential), which are stored apart from
/// the definition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Auth {
    /// A token in a header.
    Header(HeaderAuth),
    /// HTTP basic authentication.
    Basic(BasicAuth),
    /// Access tokens from an OAuth 2 server.
    OAuth2(Box<OAuth2>),
}

/// Sends the credential `token` in a header.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct HeaderAuth {
    pub name: String,
    /// A word that precedes the token, such as `Bearer`.
    pub scheme: Option<String>,
}

/// Sends a user name and a password. The definition may contain one of the two; anything it omits
/// is stored as a secret credential.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct BasicAuth {
    /// `None` if the user name is stored as the credential `username`.
    pub username: Option<String>,
    /// `None` if the password is stored as the credential `password`.
    pub password: Option<String>,
}

/// An endpoint's settings for obtaining OAuth 2.0 access tokens.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct OAuth2 {
    pub token_url: String,
    /// The client ID. The JWT bearer grant uses it as the issuer, and allows it to be empty if a
    /// service account's key file supplies it.
    #[serde(default)]
    pub client_id: String,
    #[serde(default)]
    pub grant: Grant,
    /// The scopes to request, separated by spaces.
    pub scope: Option<String>,
    /// The header that carries the access token, if it is not `Authorization`.
    pub header: Option<String>,
    /// The word that precedes the access token. It defaults to `Bearer`, or to nothing in a custom
    /// header.
    pub scheme: Option<String>,
    /// Where the token request carries the client's ID and secret.
    #[serde(default)]
    pub client_auth: ClientAuth,
    /// Further form fields of the token request.
    #[serde(skip)]
    pub params: BTreeMap<String, String>,
    /// The user on whose behalf a JWT asks for access.
    pub subject: Option<String>,
    /// A JWT's audience, if it is not the token URL.
    pub audience: Option<String>,
    /// The ID of the key that signs a JWT.
    pub key_id: Option<String>,
}

/// An OAuth 2 grant type.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Grant {
    /// RFC 6749, section 6.
    #[default]
    RefreshToken,
    /// RFC 6749, section 4.4.
    ClientCredentials,
    /// RFC 7523, section 2.1.
    JwtBearer,
}

/// How an OAuth 2 client authenticates (RFC 6749, section 2.3.1).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ClientAuth {
    /// Sends the client ID and secret as form fields.
    #[default]
    Body,
    /// Sends the client ID and secret with HTTP basic authentication.
    Basic,
}

/// A named request.
#[derive(Debug)]
pub struct Operation {
    /// The name that journeys use.
    pub name: String,
    pub description: String,
    pub method: String,
    /// The values that an action passes, in the author's order.
    pub inputs: Vec<Input>,
    /// The input that holds a customer's address. It makes the operation a message, to which the
    /// contact policy applies.
    pub recipient: Option<String>,
    path: TextTemplate,
    query: JsonTemplate,
    headers: Vec<(String, JsonTemplate)>,
    body: Option<(Encoding, JsonTemplate)>,
    order_by: Vec<Expression>,
    rules: ResponseRules,
}

/// A value that an action passes to an operation.
#[derive(Clone, Debug)]
pub struct Input {
    pub name: String,
    pub description: String,
    pub kind: InputKind,
    /// Whether an action may omit this input.
    pub optional: bool,
    default: Option<Value>,
    /// Whether the value may span several segments of a path.
    slashes: bool,
}

/// The type of an input.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, strum::Display)]
#[serde(rename_all = "lowercase")]
#[strum(serialize_all = "lowercase")]
pub enum InputKind {
    /// Text. Numbers and booleans are converted.
    #[default]
    Text,
    /// A number, or a numeric string such as `"12"`.
    Number,
    /// A boolean, or the string `"true"` or `"false"`.
    Boolean,
    List,
    Map,
}

#[derive(Clone, Copy, Debug)]
enum Encoding {
    Json,
    Form,
}

/// The expressions that interpret a response. An operation's rules take precedence over the
/// endpoint's.
#[derive(Debug, Default)]
struct ResponseRules {
    done: Option<Expression>,
    retry: Option<Expression>,
    busy: Option<Expression>,
    retry_after: Option<Expression>,
    error: Option<Expression>,
    result: Option<Expression>,
    unsubscribed: Option<Expression>,
}

impl Definition {
    /// Parses a definition in YAML or JSON.
    ///
    /// # Errors
    /// The first problem, with its location.
    pub fn parse(text: &str) -> Result<Definition, String> {
        if text.len() > MAX_DEFINITION_BYTES {
            return Err(format!(
                "the definition has {} bytes; the limit is {MAX_DEFINITION_BYTES}",
                text.len()
            ));
        }
        let read = || crate::language::compile::on_large_stack(|| read::parse_definition(text));
        allowance::with_limits(read)?.unwrap_or_else(|| {
            Err("the definition could not be parsed because of a bug in Sojourn; please report it"
                .to_owned())
        })
    }

    pub fn operation(&self, name: &str) -> Option<&Operation> {
        self.operations.iter().find(|known| known.name == name)
    }

    /// The names of the credentials that the endpoint needs.
    pub fn credentials(&self) -> Vec<&'static str> {
        let mut names = match &self.auth {
            None => Vec::new(),
            Some(Auth::Header(_)) => vec![credential::TOKEN],
            Some(Auth::Basic(basic)) => match (&basic.username, &basic.password) {
                (Some(_), _) => vec![credential::PASSWORD],
                (None, Some(_)) => vec![credential::USERNAME],
                (None, None) => vec![credential::USERNAME, credential::PASSWORD],
            },
            Some(Auth::OAuth2(oauth)) => match oauth.grant {
                Grant::RefreshToken => vec![credential::CLIENT_SECRET, credential::REFRESH_TOKEN],
                Grant::ClientCredentials => vec![credential::CLIENT_SECRET],
                Grant::JwtBearer => vec![credential::PRIVATE_KEY],
            },
        };
        names.extend(self.secret_url.then_some(credential::URL));
        names
    }

    /// Whether any operation sends messages to customers.
    pub fn has_messages(&self) -> bool {
        self.operations.iter().any(|op| op.recipient.is_some())
    }
}

impl Operation {
    /// The path as it was written.
    pub fn path(&self) -> &str {
        &self.path.source
    }
}

/// Suggests the closest of `known`, or lists them.
fn suggest_known_name<'a>(
    name: &str,
    what: &str,
    known: impl Iterator<Item = &'a str> + Clone,
) -> String {
    match crate::problem::closest_name(name, known.clone()) {
        Some(near) => format!("did you mean `{near}`?"),
        None => match known.collect::<Vec<_>>().join(", ") {
            none if none.is_empty() => format!("there are no {what}"),
            all => format!("the {what} are {all}"),
        },
    }
}
