//! Parses the `auth` of a definition.

use super::{
    Entries, Fields, check_header_name, deserialize_value, error_at, read_constant, read_entries,
    read_text,
};
use crate::data::value::Value;
use crate::language::document::Node;
use crate::language::endpoint::{Auth, BasicAuth, Grant, HeaderAuth, OAuth2};
use serde::de::DeserializeOwned;
use std::collections::BTreeMap;

/// The keys that only the JWT bearer grant has.
const JWT_KEYS: [&str; 3] = ["subject", "audience", "key_id"];
/// Token parameters that Sojourn sets itself, or that would put a secret in the definition.
const RESERVED_PARAMS: [&str; 7] = [
    "grant_type",
    "client_id",
    "client_secret",
    "client_assertion",
    "refresh_token",
    "assertion",
    "password",
];

pub(super) fn read(node: &Node) -> Result<Auth, String> {
    let fields = Fields::read(node, &["header", "basic", "oauth2"])?;
    match fields.0.as_slice() {
        [("header", node)] => {
            let header: HeaderAuth = deserialize_text_entries(node, read_entries(node)?)?;
            check_header_name(&header.name).map_err(|why| error_at(node, why))?;
            Ok(Auth::Header(header))
        }
        [("basic", node)] => parse_basic_auth(node).map(Auth::Basic),
        [(_, node)] => parse_oauth2(node).map(|oauth| Auth::OAuth2(Box::new(oauth))),
        _ => Err(error_at(node, "`auth` needs exactly one of header, basic and oauth2")),
    }
}

/// Deserializes entries whose values are all text.
fn deserialize_text_entries<T: DeserializeOwned>(
    node: &Node,
    entries: Entries<'_>,
) -> Result<T, String> {
    let mut map = BTreeMap::new();
    for (key, value) in entries {
        map.insert(key.to_owned(), Value::String(read_text(value)?));
    }
    deserialize_value(node, &Value::Map(map))
}

fn parse_basic_auth(node: &Node) -> Result<BasicAuth, String> {
    let basic: BasicAuth = deserialize_text_entries(node, read_entries(node)?)?;
    match (&basic.username, &basic.password) {
        (Some(_), Some(_)) => Err(error_at(
            node,
            "leave out whichever of `username` and `password` is secret, and give it as a credential",
        )),
        (Some(name), None) if name.contains(':') => {
            Err(error_at(node, "a user name cannot contain a colon"))
        }
        _ => Ok(basic),
    }
}

fn parse_oauth2(node: &Node) -> Result<OAuth2, String> {
    let fields = Fields(read_entries(node)?);
    let plain = fields.0.iter().filter(|(key, _)| *key != "params");
    let mut oauth: OAuth2 = deserialize_text_entries(node, plain.copied().collect())?;
    if let Some(name) = &oauth.header {
        check_header_name(name).map_err(|why| error_at(node, why))?;
    }

    let is_jwt = oauth.grant == Grant::JwtBearer;
    if !is_jwt && fields.get("client_id").is_none() {
        return Err(error_at(node, "missing field `client_id`"));
    }
    if let Some(node) = fields.get("client_auth").filter(|_| is_jwt) {
        let why = "`client_auth` does not apply to `grant: jwt_bearer`, which has no client secret";
        return Err(error_at(node, why));
    }
    for key in JWT_KEYS {
        if let Some(node) = fields.get(key).filter(|_| !is_jwt) {
            let why = format!(
                "`{key}` needs `grant: jwt_bearer`; to send it with the token request, put it under `params`"
            );
            return Err(error_at(node, why));
        }
    }

    for (name, node) in fields.entries("params")? {
        let is_repeated = name == "scope" && oauth.scope.is_some() && !is_jwt;
        if is_repeated || RESERVED_PARAMS.contains(&name) {
            return Err(error_at(node, format!("`{name}` cannot be set under `params`")));
        }
        oauth.params.insert(name.to_owned(), read_constant(node)?);
    }
    Ok(oauth)
}
