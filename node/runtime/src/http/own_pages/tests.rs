use crate::http::SameOriginLayer;
use http::{HeaderMap, HeaderValue, Method, header};

#[test]
fn only_non_browser_clients_and_same_origin_pages_may_post() {
    let pages = SameOriginLayer::new([Some("Crm.example"), Some("https://Public.example/x")]);
    let none: Option<&str> = None;
    let cases = [
        // host, origin, sec-fetch-site, admitted
        ("127.0.0.1:7411", none, none, true),
        ("anything.example", none, none, true),
        ("127.0.0.1:7411", Some("http://127.0.0.1:7411"), Some("same-origin"), true),
        ("localhost:7411", Some("http://localhost:7411"), Some("same-origin"), true),
        ("[::1]:7411", Some("http://[::1]:7411"), none, true),
        ("crm.example:7411", Some("https://crm.example:7411"), Some("same-origin"), true),
        ("localhost:7411", none, Some("same-origin"), true),
        // Another site, another local port, and a rebound DNS name.
        ("127.0.0.1:7411", Some("https://evil.example"), Some("cross-site"), false),
        ("127.0.0.1:7411", Some("https://evil.example"), none, false),
        ("127.0.0.1:7411", Some("http://127.0.0.1:3000"), Some("same-site"), false),
        ("127.0.0.1:7411", Some("http://127.0.0.1:3000"), none, false),
        ("evil.example:7411", Some("http://evil.example:7411"), Some("same-origin"), false),
        ("evil.example:7411", none, Some("same-origin"), false),
        // An opaque origin, such as a file or a sandboxed frame.
        ("127.0.0.1:7411", Some("null"), Some("cross-site"), false),
        ("127.0.0.1:7411", Some("null"), none, false),
        ("127.0.0.1:7411", none, Some("none"), false),
    ];

    for (host, origin, site, admitted) in cases {
        let mut headers = HeaderMap::new();
        if let Some(origin) = origin {
            headers.insert(header::ORIGIN, HeaderValue::from_static(origin));
        }
        if let Some(site) = site {
            headers.insert("sec-fetch-site", HeaderValue::from_static(site));
        }

        let found = pages.admits(&Method::POST, &headers, Some(host));
        assert_eq!(found, admitted, "{host} {origin:?} {site:?}");
        assert!(pages.admits(&Method::GET, &headers, Some(host)));
    }
}

#[test]
fn the_configured_origin_is_admitted_whatever_host_a_proxy_sends() {
    let url = Some("https://Console.example:443/");
    let pages = SameOriginLayer::new([url]).with_console(url);
    for (origin, site, admitted) in [
        ("https://console.example", "same-origin", true),
        ("https://console.example", "same-site", false),
        ("http://console.example", "same-origin", false),
        ("https://console.example:8443", "same-origin", false),
        ("https://console.example.net", "same-origin", false),
    ] {
        let mut headers = HeaderMap::new();
        headers.insert(header::ORIGIN, HeaderValue::from_static(origin));
        headers.insert("sec-fetch-site", HeaderValue::from_static(site));
        for host in ["127.0.0.1:7411", "upstream"] {
            let found = pages.admits(&Method::POST, &headers, Some(host));
            assert_eq!(found, admitted, "{host} {origin} {site}");
        }
    }
}
