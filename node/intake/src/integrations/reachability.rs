//! Judges whether an application on the internet can reach a URL, without making a request.

use sojourn_engine::actions::outgoing::{NonPublicKind, classify_address};
use sojourn_formats::presets::guide::Guide;
use std::net::IpAddr;
use url::{Host, Url};

/// The last labels of host names that resolve only inside a network.
const PRIVATE_DOMAINS: [&str; 7] = ["arpa", "corp", "home", "internal", "lan", "local", "svc"];

/// Why an application cannot send webhooks to a URL.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Obstacle {
    /// The URL has the address that the server listens on, such as 0.0.0.0, and names no host.
    Unset,
    Loopback,
    Private,
    PlainHttp,
    /// The application calls only certain ports.
    Port,
}

impl Obstacle {
    pub(super) fn find(url: &str, guide: &Guide) -> Option<Obstacle> {
        let Ok(url) = Url::parse(url) else { return Some(Obstacle::Unset) };
        let of_host = match url.host() {
            None => Some(Obstacle::Unset),
            Some(Host::Domain(name)) => Obstacle::of_name(name),
            Some(Host::Ipv4(address)) => Obstacle::of_address(address.into()),
            Some(Host::Ipv6(address)) => Obstacle::of_address(address.into()),
        };
        let lacks_https = guide.needs_https && url.scheme() != "https";
        let has_other_port =
            !guide.ports.is_empty() && url.port().is_some_and(|port| !guide.ports.contains(&port));
        of_host
            .or(lacks_https.then_some(Obstacle::PlainHttp))
            .or(has_other_port.then_some(Obstacle::Port))
    }

    fn of_name(name: &str) -> Option<Obstacle> {
        let labels = Vec::from_iter(name.trim_end_matches('.').split('.'));
        match labels.as_slice() {
            [.., "localhost"] => Some(Obstacle::Loopback),
            [_] => Some(Obstacle::Private),
            [.., last] if PRIVATE_DOMAINS.contains(last) => Some(Obstacle::Private),
            _ => None,
        }
    }

    fn of_address(address: IpAddr) -> Option<Obstacle> {
        if address.is_unspecified() {
            return Some(Obstacle::Unset);
        }
        classify_address(address).map(|kind| match kind {
            NonPublicKind::Loopback => Obstacle::Loopback,
            _ => Obstacle::Private,
        })
    }

    pub(super) fn describe(self, guide: &Guide) -> String {
        let application = &guide.title;
        match self {
            Obstacle::Unset => {
                format!("{application} cannot reach this URL, because Sojourn has no public URL.")
            }
            Obstacle::Loopback => format!(
                "{application} cannot reach this URL from the internet, because it works only on the computer that runs \
                 Sojourn."
            ),
            Obstacle::Private => format!(
                "{application} cannot reach this URL from the internet, because it is on a private network."
            ),
            Obstacle::PlainHttp => {
                format!("{application} sends webhooks only to URLs that start with https.")
            }
            Obstacle::Port => {
                let ports = Vec::from_iter(guide.ports.iter().map(u16::to_string)).join(", ");
                format!("{application} sends webhooks only to these ports: {ports}.")
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_url_is_judged_by_its_host_and_scheme() {
        for (url, needs_https, expected) in [
            ("https://journeys.example.org/hooks/a", true, None),
            ("https://93.184.215.14:8443", true, None),
            ("http://journeys.example.org", false, None),
            ("http://journeys.example.org", true, Some(Obstacle::PlainHttp)),
            ("http://0.0.0.0:7410", true, Some(Obstacle::Unset)),
            ("/hooks/a", false, Some(Obstacle::Unset)),
            ("http://127.0.0.1:7410", true, Some(Obstacle::Loopback)),
            ("https://[::1]", true, Some(Obstacle::Loopback)),
            ("https://LOCALHOST.", true, Some(Obstacle::Loopback)),
            ("https://app.localhost", true, Some(Obstacle::Loopback)),
            ("https://192.168.1.4", true, Some(Obstacle::Private)),
            ("https://sojourn:7410", true, Some(Obstacle::Private)),
            ("https://sojourn.default.svc.cluster.local", true, Some(Obstacle::Private)),
        ] {
            let guide = Guide { needs_https, ..Guide::default() };
            assert_eq!(Obstacle::find(url, &guide), expected, "{url}");
        }
    }

    #[test]
    fn wordpress_calls_only_its_usual_ports() {
        let guide = Guide::built_in("woocommerce").unwrap();
        for (port, expected) in [("", None), (":8080", None), (":7410", Some(Obstacle::Port))] {
            let url = format!("https://journeys.example.org{port}/hooks/a");
            assert_eq!(Obstacle::find(&url, guide), expected, "{url}");
        }
    }
}
