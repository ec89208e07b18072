//! Parses configuration values and describes errors in them.

use figment::error::Kind;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Deserializer};
use std::net::{SocketAddr, ToSocketAddrs};

/// Lets figment read TOML with the parser that the rest of the program uses, instead of compiling a
/// second one.
pub(super) struct Toml;

impl figment::providers::Format for Toml {
    type Error = toml::de::Error;

    const NAME: &'static str = "TOML";

    fn from_str<T: DeserializeOwned>(text: &str) -> Result<T, Self::Error> {
        toml::from_str(text).map_err(|error| {
            sojourn_sdk::internal::no_break_space(text, &error)
                .map_or(error, serde::de::Error::custom)
        })
    }
}

/// Resolves an address to listen on, preferring IPv4.
pub(super) fn resolve_address(text: &str) -> Result<SocketAddr, String> {
    let found = text.to_socket_addrs().ok().and_then(|all| all.min_by_key(SocketAddr::is_ipv6));
    found.ok_or_else(|| {
        format!(
            "found {text:?}, expected IP:port, or host:port with one of this machine's host names"
        )
    })
}

pub(super) fn deserialize_address<'de, D: Deserializer<'de>>(
    from: D,
) -> Result<SocketAddr, D::Error> {
    resolve_address(&String::deserialize(from)?).map_err(serde::de::Error::custom)
}

pub(super) fn deserialize_optional_address<'de, D: Deserializer<'de>>(
    from: D,
) -> Result<Option<SocketAddr>, D::Error> {
    Option::<String>::deserialize(from)?
        .map(|text| resolve_address(&text))
        .transpose()
        .map_err(serde::de::Error::custom)
}

pub(super) fn describe_config_error(error: figment::Error) -> String {
    let origin = error.origins().last().map(|origin| &origin.metadata);
    let source = origin.map_or_else(String::new, |from| match &from.source {
        Some(figment::Source::File(file)) => format!("{}: ", file.display()),
        _ => format!("{}: ", from.name),
    });
    match (&error.kind, error.path.split_last()) {
        (Kind::UnknownField(key, known), Some((_, section))) => {
            let likeness = |known: &str| strsim::jaro_winkler(known, &key.to_lowercase());
            let nearest = known
                .iter()
                .filter(|known| likeness(known) > 0.8)
                .max_by(|a, b| likeness(a).total_cmp(&likeness(b)));
            let advice = nearest.map_or_else(
                || format!("expected {}", known.join(", ")),
                |near| format!("did you mean {near}?"),
            );
            match section {
                [] => format!("{source}there is no section [{key}]; {advice}"),
                _ => format!("{source}[{}] has no {key}; {advice}", section.join(".")),
            }
        }
        (kind, Some(_)) => format!("{source}{}: {kind}", error.path.join(".")),
        (_, None) => error.to_string(),
    }
}
