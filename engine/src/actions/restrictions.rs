//! The restrictions that a cluster's administrators place on a workspace: whom its email may come
//! from, and where its requests may go. A workspace without a list is unrestricted, and an entry
//! that cannot be parsed allows nothing.
//!
//! Code that makes a request for a workspace must get its client from `Endpoints::client`, which
//! enforces them.

mod destinations;
mod senders;
#[cfg(test)]
mod tests;

pub use destinations::{
    Destination, Destinations, check_attachment_host, destination_covers, parse_attachment_host,
};
pub use senders::{AllowedSenders, parse_sender_entry, sender_covers};

/// The name of the privacy setting that exists while a workspace restricts downloads.
pub const DOWNLOADS_SETTING: &str = "downloads";

/// A domain, or all of its subdomains.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct DomainPattern(String);

impl DomainPattern {
    /// Parses `example.org` or `*.example.org`, and converts it to lower-case ASCII.
    fn parse(text: &str) -> Option<DomainPattern> {
        let (wildcard, name) = text.strip_prefix("*.").map_or(("", text), |name| ("*.", name));
        let url::Host::Domain(name) = url::Host::parse(name.trim_end_matches('.')).ok()? else {
            return None;
        };
        let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-_".contains(&byte);
        let is_label = |label: &str| !label.is_empty() && label.bytes().all(is_plain);
        (name.len() <= 253 && name.split('.').all(is_label))
            .then(|| DomainPattern(format!("{wildcard}{name}")))
    }

    fn contains(&self, name: &str) -> bool {
        let name = name.strip_suffix('.').unwrap_or(name).to_ascii_lowercase();
        match self.0.strip_prefix('*') {
            Some(suffix) => name.ends_with(suffix),
            None => name == self.0,
        }
    }
}
