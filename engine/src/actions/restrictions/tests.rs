//! Unit tests of the allowed destinations and senders. Nothing here resolves a name or opens a
//! connection.

use super::*;
use sojourn_proto::v1::{AllowList, Workspace};

fn list(entries: &str) -> AllowList {
    let entries = entries.split_whitespace().map(str::to_owned).collect();
    AllowList { entries }
}

#[test]
fn valid_destination_entries_are_normalised_and_invalid_ones_refused() {
    for (text, stored) in [
        ("API.Example.org.", "api.example.org"),
        ("*.müller.example:8443", "*.xn--mller-kva.example:8443"),
        ("10.1.2.3/32", "10.1.2.3"),
        ("10.1.0.0/16:443", "10.1.0.0/16:443"),
        ("FD12::/16", "fd12::/16"),
        ("[::1]:80", "[::1]:80"),
        ("[::1]", "::1"),
        ("0.0.0.0/0", "0.0.0.0/0"),
        ("Public:443", "public:443"),
    ] {
        assert_eq!(Destination::parse(text).unwrap().to_string(), stored);
    }
    let wrong = "* *. a.*.org https://a.org a.org/path a.org:0 a.org:x 10.1.2.3/16 10.0.0.0/33 2130706433 ann@a.org a..org \
                 ::ffff:10.0.0.1 fe80::1";
    for text in wrong.split(' ').chain([""]) {
        assert!(Destination::parse(text).is_err(), "{text}");
    }
}

#[test]
fn an_allowed_host_must_resolve_to_a_public_address_unless_its_network_is_listed() {
    const PUBLIC: &str = "93.184.215.14";
    for (entries, url, address, expected) in [
        ("", "https://a.example/", PUBLIC, false),
        ("a.example", "https://A.example./", PUBLIC, true),
        ("a.example", "https://x.a.example/", PUBLIC, false),
        ("a.example", "https://a.example.b.example/", PUBLIC, false),
        ("*.a.example", "https://x.y.a.example/", PUBLIC, true),
        ("*.a.example", "https://a.example/", PUBLIC, false),
        ("*.a.example", "https://xa.example/", PUBLIC, false),
        ("a.example:443", "https://a.example/", PUBLIC, true),
        ("a.example:443", "http://a.example/", PUBLIC, false),
        ("a.example", "https://a.example/", "10.1.2.3", false),
        ("public", "https://a.example/", PUBLIC, true),
        ("public", "https://a.example/", "::ffff:127.0.0.1", false),
        ("public", "http://2130706433/", "127.0.0.1", false),
        ("public", "http://0.0.0.0/", "0.0.0.0", false),
        ("10.1.0.0/16", "https://a.example/", "10.1.2.3", true),
        ("10.1.0.0/16", "https://a.example/", "10.2.0.0", false),
        ("10.1.0.0/16", "https://a.example/", PUBLIC, false),
        ("10.1.0.0/16", "http://[::ffff:10.1.2.3]/", "::ffff:10.1.2.3", true),
        ("10.1.2.3:80 public", "https://a.example/", "10.1.2.3", false),
        ("::/0", "https://a.example/", "::ffff:127.0.0.1", false),
        ("fd12::/16", "http://[fd12::1]/", "fd12::1", true),
    ] {
        let workspace =
            Workspace { allowed_destinations: Some(list(entries)), ..Workspace::default() };
        let url = url::Url::parse(url).unwrap();
        let allowed = Destinations::check(&workspace, &url).is_ok_and(|allowed| {
            let host = url.host_str().unwrap();
            allowed.unwrap().allows(host, address.parse().unwrap())
        });
        assert_eq!(allowed, expected, "{entries}: {url} at {address}");
    }
}

#[test]
fn a_sender_is_allowed_only_if_its_address_matches_an_entry() {
    let entries = ["Shop.example", "*.müller.example", "Hello@Shared.example"]
        .map(|text| parse_sender_entry(text).unwrap());
    let senders = AllowedSenders::for_workspace(&Workspace {
        allowed_senders: Some(list(&entries.join(" "))),
        ..Workspace::default()
    });
    for (from, expected) in [
        ("Shop <News@SHOP.example>", true),
        ("a@news.müller.example", true),
        ("hello@shared.example", true),
        ("other@shared.example", false),
        ("a@news.shop.example", false),
        ("a@myshop.example", false),
        ("\"a@shop.example\" <a@bank.example>", false),
        ("a@shop.example, b@bank.example", false),
    ] {
        assert_eq!(senders.check(from).is_ok(), expected, "{from}");
    }
    for text in ["", "*", "@shop.example", "*@shop.example", "https://shop.example"] {
        assert!(parse_sender_entry(text).is_err(), "{text}");
    }
}

#[test]
fn an_attachment_needs_a_listed_host_and_port() {
    let hosts = ["files.example", "*.cdn.example", "127.0.0.1:8080", "public"].map(String::from);
    for (url, is_allowed) in [
        ("https://FILES.example/a.pdf", true),
        ("https://eu.cdn.example/a.pdf", true),
        ("http://127.0.0.1:8080/a.pdf", true),
        ("http://127.0.0.1/a.pdf", false),
        ("https://files.example:8443/a.pdf", false),
        ("https://files.example.other.example/a.pdf", false),
        ("https://files.example@other.example/a.pdf", false),
        ("https://mycdn.example/a.pdf", false),
        ("ftp://files.example/a.pdf", false),
    ] {
        let checked = super::check_attachment_host(&hosts, &url.parse().expect(url));
        assert_eq!(checked.is_ok(), is_allowed, "{url}");
    }
}
