//! Restricts the IP addresses that actions may reach. Users choose endpoint URLs, and some
//! addresses expose the machine's credentials.

use super::restrictions::Destinations;
use reqwest::dns::{Addrs, Name, Resolve, Resolving};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

/// The kinds of address that are not on the public internet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Special {
    /// This machine.
    Loopback,
    /// The operator's private network.
    Private,
    /// The local network segment, where cloud machines have their metadata service.
    LinkLocal,
    /// A metadata service that is not link-local.
    Metadata,
    /// Carrier-grade NAT.
    Shared,
    /// Not assigned to any host.
    Reserved,
}

impl Special {
    fn what(self) -> &'static str {
        match self {
            Special::Loopback => "a loopback address",
            Special::Private => "a private address",
            Special::LinkLocal => "a link-local address",
            Special::Metadata => "the address of a metadata service",
            Special::Shared => "a carrier-grade NAT address",
            Special::Reserved => "a reserved address",
        }
    }
}

/// Metadata services that are not link-local: those of Alibaba and Oracle, and that of Amazon in
/// IPv6.
const METADATA: [IpAddr; 3] = [
    IpAddr::V4(Ipv4Addr::new(100, 100, 100, 200)),
    IpAddr::V4(Ipv4Addr::new(192, 0, 0, 192)),
    IpAddr::V6(Ipv6Addr::new(0xfd00, 0xec2, 0, 0, 0, 0, 0, 0x254)),
];

/// The non-public blocks of IANA's special-purpose registry, with their prefix lengths.
const BLOCKS: [(Ipv4Addr, u32, Special); 15] = [
    (Ipv4Addr::new(0, 0, 0, 0), 8, Special::Reserved),
    (Ipv4Addr::new(10, 0, 0, 0), 8, Special::Private),
    (Ipv4Addr::new(100, 64, 0, 0), 10, Special::Shared),
    (Ipv4Addr::new(127, 0, 0, 0), 8, Special::Loopback),
    (Ipv4Addr::new(169, 254, 0, 0), 16, Special::LinkLocal),
    (Ipv4Addr::new(172, 16, 0, 0), 12, Special::Private),
    (Ipv4Addr::new(192, 0, 0, 0), 24, Special::Reserved),
    (Ipv4Addr::new(192, 0, 2, 0), 24, Special::Reserved),
    (Ipv4Addr::new(192, 88, 99, 0), 24, Special::Reserved),
    (Ipv4Addr::new(192, 168, 0, 0), 16, Special::Private),
    (Ipv4Addr::new(198, 18, 0, 0), 15, Special::Reserved),
    (Ipv4Addr::new(198, 51, 100, 0), 24, Special::Reserved),
    (Ipv4Addr::new(203, 0, 113, 0), 24, Special::Reserved),
    (Ipv4Addr::new(224, 0, 0, 0), 4, Special::Reserved),
    (Ipv4Addr::new(240, 0, 0, 0), 4, Special::Reserved),
];

/// Classifies an address; `None` if it is public.
pub fn special(address: IpAddr) -> Option<Special> {
    if METADATA.contains(&address) {
        return Some(Special::Metadata);
    }
    match address {
        IpAddr::V4(v4) => BLOCKS.iter().find_map(|(block, bits, special)| {
            let differ = u32::from(v4) ^ u32::from(*block);
            (differ >> (32 - bits) == 0).then_some(*special)
        }),
        IpAddr::V6(v6) => special_v6(v6),
    }
}

fn special_v6(address: Ipv6Addr) -> Option<Special> {
    let parts = address.segments();
    if let Some(v4) = inner(address) {
        return special(v4.into());
    }
    match parts[0] {
        _ if address.is_loopback() => Some(Special::Loopback),
        first if first & 0xffc0 == 0xfe80 => Some(Special::LinkLocal),
        first if first & 0xfe00 == 0xfc00 => Some(Special::Private),
        // Documentation and unallocated ranges.
        0x2001 if parts[1] == 0xdb8 => Some(Special::Reserved),
        first if first & 0xe000 == 0x2000 => None,
        _ => Some(Special::Reserved),
    }
}

/// The IPv4 address embedded in an IPv4-mapped, NAT64 or 6to4 address.
fn inner(address: Ipv6Addr) -> Option<Ipv4Addr> {
    let parts = address.segments();
    let of = |high: u16, low: u16| Ipv4Addr::from(u32::from(high) << 16 | u32::from(low));
    match parts {
        [0, 0, 0, 0, 0, 0xffff, high, low] | [0x64, 0xff9b, 0, 0, 0, 0, high, low] => {
            Some(of(high, low))
        }
        [0x2002, high, low, ..] => Some(of(high, low)),
        _ => None,
    }
}

/// The address that a connection reaches: the IPv4 address inside an IPv6 one, or else the address
/// itself.
pub(super) fn effective(address: IpAddr) -> IpAddr {
    match address {
        IpAddr::V6(v6) => inner(v6).map_or(address, IpAddr::V4),
        IpAddr::V4(_) => address,
    }
}

/// Whether any workspace may send to an address. The operator's networks are open unless a
/// workspace is restricted, but link-local addresses and metadata services never are.
pub fn is_allowed(address: IpAddr) -> bool {
    match special(address) {
        None | Some(Special::Loopback | Special::Private | Special::Shared) => true,
        // Many systems treat 0.0.0.0 as loopback.
        Some(Special::Reserved) => address.is_unspecified(),
        Some(Special::LinkLocal | Special::Metadata) => false,
    }
}

/// The error for a host with a forbidden address.
fn refused(host: &str, address: IpAddr) -> String {
    let what = special(address).map_or("no address to send to", Special::what);
    format!("{host} is {address}, {what}: sending to it is not allowed")
}

/// Checks a literal IP address in a URL, which bypasses the resolver.
///
/// # Errors
/// The address is forbidden.
pub fn check(url: &str) -> Result<(), String> {
    let Ok(url) = reqwest::Url::parse(url) else {
        return Ok(());
    };
    let host = url.host_str().unwrap_or_default();
    match host.trim_matches(['[', ']']).parse::<IpAddr>() {
        Ok(address) if !is_allowed(address) => Err(refused(host, address)),
        Ok(_) | Err(_) => Ok(()),
    }
}

/// A DNS resolver that returns only permitted addresses, so the address that is checked is the one
/// that the client connects to. The field holds the workspace's allowed destinations, if it is
/// restricted.
pub struct AllowedOnly(pub Option<Destinations>);

impl Resolve for AllowedOnly {
    fn resolve(&self, name: Name) -> Resolving {
        let listed = self.0.clone();
        Box::pin(async move {
            let host = name.as_str().to_owned();
            let found = tokio::net::lookup_host((host.as_str(), 0)).await.map(Vec::from_iter);
            let mut allowed: Vec<SocketAddr> = found.iter().flatten().copied().collect();
            allowed.retain(|a| is_allowed(a.ip()));
            if let Some(listed) = listed {
                allowed.retain(|a| listed.allows(&host, a.ip()));
                if allowed.is_empty() {
                    // Log the addresses instead of returning them, because only the operator may
                    // learn about internal names.
                    tracing::debug!(host, ?found, "a name has no allowed address");
                    return Err(Destinations::refusal(&host).into());
                }
            }
            match found?.first() {
                Some(first) if allowed.is_empty() => Err(refused(&host, first.ip()).into()),
                _ => Ok(Box::new(allowed.into_iter()) as Addrs),
            }
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_are_classified_and_allowed_or_refused() {
        for (address, expected, allowed) in [
            ("93.184.215.14", None, true),
            ("2606:4700::6810:84e5", None, true),
            ("127.0.0.1", Some(Special::Loopback), true),
            ("::1", Some(Special::Loopback), true),
            ("::ffff:127.0.0.1", Some(Special::Loopback), true),
            ("10.1.2.3", Some(Special::Private), true),
            ("172.31.255.255", Some(Special::Private), true),
            ("172.32.0.0", None, true),
            ("192.168.1.1", Some(Special::Private), true),
            ("fd12:3456::1", Some(Special::Private), true),
            ("100.64.0.1", Some(Special::Shared), true),
            ("0.0.0.0", Some(Special::Reserved), true),
            // Metadata services, in every notation.
            ("169.254.169.254", Some(Special::LinkLocal), false),
            ("169.254.170.2", Some(Special::LinkLocal), false),
            ("::ffff:169.254.169.254", Some(Special::LinkLocal), false),
            ("64:ff9b::a9fe:a9fe", Some(Special::LinkLocal), false),
            ("2002:a9fe:a9fe::1", Some(Special::LinkLocal), false),
            ("fe80::1", Some(Special::LinkLocal), false),
            ("febf::1", Some(Special::LinkLocal), false),
            ("100.100.100.200", Some(Special::Metadata), false),
            ("192.0.0.192", Some(Special::Metadata), false),
            ("fd00:ec2::254", Some(Special::Metadata), false),
            ("224.0.0.1", Some(Special::Reserved), false),
            ("255.255.255.255", Some(Special::Reserved), false),
            ("ff02::1", Some(Special::Reserved), false),
            ("2001:db8::1", Some(Special::Reserved), false),
        ] {
            let parsed: IpAddr = address.parse().expect("an address");
            assert_eq!(special(parsed), expected, "{address}");
            assert_eq!(is_allowed(parsed), allowed, "{address}");
        }
    }

    #[test]
    fn an_address_in_a_url_is_checked_however_it_is_written() {
        for url in [
            "http://169.254.169.254/latest",
            "http://2852039166/",
            "http://0xa9.0xfe.0xa9.0xfe/",
            "http://[fe80::1]:80/",
            "http://[::ffff:a9fe:a9fe]/",
        ] {
            let why = check(url).expect_err(url);
            assert!(why.contains("is not allowed"), "{why}");
        }
        for url in ["http://127.0.0.1:8080/", "https://example.org/", "http://[::1]/", "no url"] {
            assert_eq!(check(url), Ok(()), "{url}");
        }
    }
}
