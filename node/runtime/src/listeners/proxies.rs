//! Finds the client's address behind the reverse proxies in `listen.trusted_proxies`.

use axum::http::{HeaderMap, HeaderName};
use ipnet::IpNet;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

/// The most entries in `listen.trusted_proxies`.
const MAX_NETWORKS: usize = 1_000;
/// The headers that proxies add, besides those that start with `x-forwarded-`.
const PROXY_HEADERS: [&str; 5] =
    ["forwarded", "via", "x-real-ip", "cf-connecting-ip", "true-client-ip"];

/// The networks whose `X-Forwarded-For` headers are believed.
#[derive(Clone, Debug, Default)]
pub struct TrustedProxies(Arc<[IpNet]>);

impl TrustedProxies {
    /// Reads addresses and networks in CIDR notation.
    ///
    /// # Errors
    /// A message that names the invalid entry.
    pub fn parse(entries: &[String]) -> Result<TrustedProxies, String> {
        if entries.len() > MAX_NETWORKS {
            return Err(format!("listen.trusted_proxies may have at most {MAX_NETWORKS} entries"));
        }
        let read = |entry: &String| match parse_network(entry) {
            Some(network) if network.prefix_len() > 0 => Ok(network),
            Some(_) => Err(format!(
                "listen.trusted_proxies contains {entry:?}, which would let every client choose its own address; list \
                 only your proxies"
            )),
            None => Err(format!(
                "listen.trusted_proxies contains {entry:?}: expected an IP address or a network, such as 10.0.0.0/24"
            )),
        };
        let networks: Result<_, _> = entries.iter().map(read).collect();
        networks.map(TrustedProxies)
    }

    /// Returns the address that a request from `peer` originally came from.
    ///
    /// Each proxy appends its own peer to the header, so it is read from the right, up to the first
    /// address that is not a trusted proxy's. Anything further left was written by the client.
    pub fn client_address(&self, peer: IpAddr, headers: &HeaderMap) -> IpAddr {
        if !self.contains(peer) {
            return peer;
        }
        let hops = headers
            .get_all("x-forwarded-for")
            .iter()
            .rev()
            .flat_map(|line| line.as_bytes().rsplit(|byte| *byte == b','));
        let mut client = peer;
        for hop in hops.map_while(parse_hop) {
            client = hop;
            if !self.contains(hop) {
                break;
            }
        }
        client
    }

    fn contains(&self, address: IpAddr) -> bool {
        self.0.iter().any(|network| network.contains(&address.to_canonical()))
    }
}

/// Whether a request says that it was forwarded for someone other than `client`, the address that
/// [`TrustedProxies::client_address`] found. Any sender can claim this.
pub fn is_from_untrusted_proxy(client: IpAddr, headers: &HeaderMap) -> bool {
    let first_hop = headers
        .get("x-forwarded-for")
        .and_then(|line| line.as_bytes().split(|byte| *byte == b',').next())
        .and_then(parse_hop);
    headers.keys().any(is_proxy_header)
        && first_hop.is_none_or(|hop| hop.to_canonical() != client.to_canonical())
}

fn is_proxy_header(name: &HeaderName) -> bool {
    name.as_str().starts_with("x-forwarded-") || PROXY_HEADERS.contains(&name.as_str())
}

/// Some load balancers add the client's port.
fn parse_hop(hop: &[u8]) -> Option<IpAddr> {
    let hop = std::str::from_utf8(hop).ok()?.trim();
    let with_port = hop.parse::<SocketAddr>().map(|address| address.ip());
    let bare = |_| hop.trim_matches(['[', ']']).parse();
    with_port.or_else(bare).ok()
}

/// Reads a network or a single address. An IPv4-mapped address stands for its IPv4 form.
fn parse_network(text: &str) -> Option<IpNet> {
    if let Ok(address) = text.parse::<IpAddr>() {
        return Some(address.to_canonical().into());
    }
    let network: IpNet = text.parse().ok()?;
    IpNet::new(network.addr().to_canonical(), network.prefix_len()).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn x_forwarded_for_sets_the_client_address_only_from_trusted_proxies() {
        let entries = ["10.0.0.0/23", "192.0.2.1", "2001:db8::/64"].map(str::to_owned);
        let proxies = TrustedProxies::parse(&entries).unwrap();
        let cases: [(&str, &[&str], &str); 11] = [
            ("10.0.1.9", &["203.0.113.7"], "203.0.113.7"),
            ("10.0.2.9", &["203.0.113.7"], "10.0.2.9"),
            ("192.0.2.2", &["192.0.2.1"], "192.0.2.2"),
            ("::ffff:192.0.2.1", &["203.0.113.7:4711"], "203.0.113.7"),
            ("2001:db8::1", &["[2001:db8:1::7]:443"], "2001:db8:1::7"),
            ("10.0.0.1", &[], "10.0.0.1"),
            ("10.0.0.1", &["198.51.100.1, 203.0.113.7"], "203.0.113.7"),
            ("10.0.0.1", &["198.51.100.1", "203.0.113.7"], "203.0.113.7"),
            ("10.0.0.1", &["é, 203.0.113.7, 192.0.2.1"], "203.0.113.7"),
            ("10.0.0.1", &["203.0.113.7, unknown"], "10.0.0.1"),
            ("10.0.0.1", &["10.0.0.3, 10.0.0.2"], "10.0.0.3"),
        ];

        for (peer, lines, expected) in cases {
            let mut headers = HeaderMap::new();
            for line in lines {
                headers.append("x-forwarded-for", line.as_bytes().try_into().unwrap());
            }
            let client = proxies.client_address(peer.parse().unwrap(), &headers);
            assert_eq!(client.to_string(), expected, "{peer} {lines:?}");
        }

        for invalid in ["proxy.example", "10.0.0.0/33", "0.0.0.0/0", "::/0", ""] {
            assert!(TrustedProxies::parse(&[invalid.to_owned()]).is_err());
        }
    }

    #[test]
    fn an_entry_may_be_ipv4_mapped_or_have_host_bits() {
        for (entry, inside, outside) in [
            ("::ffff:192.0.2.1", "192.0.2.1", "192.0.2.2"),
            ("::ffff:192.0.2.0/24", "::ffff:192.0.2.9", "192.0.3.9"),
            ("10.0.0.7/24", "10.0.0.1", "10.0.1.7"),
            ("::1", "::1", "127.0.0.1"),
        ] {
            let proxies = TrustedProxies::parse(&[entry.to_owned()]).unwrap();
            assert!(proxies.contains(inside.parse().unwrap()), "{entry}");
            assert!(!proxies.contains(outside.parse().unwrap()), "{entry}");
        }
    }
}
