use super::*;

const TAGS: &str = "utm_source=sojourn&utm_medium=email&utm_campaign=may";

#[test]
fn utm_tags_are_appended_to_a_links_query_and_can_be_removed() {
    for (link, expected) in [
        ("https://a.org", "https://a.org?TAGS"),
        ("http://a.org/?b=1#top", "http://a.org/?b=1&TAGS#top"),
        ("https://a.org/#/cart?b=1", "https://a.org/?TAGS#/cart?b=1"),
        ("https://a.org/?utm_content=logo", "https://a.org/?utm_content=logo&TAGS"),
    ] {
        let expected = expected.replace("TAGS", TAGS);
        assert_eq!(without_utm_tags(&expected, "may").as_deref(), Some(link));
        assert_eq!(add_utm_tags_if_untagged_web_link(link, "may"), Some(expected));
    }
}

#[test]
fn utm_tags_are_not_added_to_tagged_links_or_non_web_links() {
    for link in ["https://a.org/?b=1&utm_source=x", "mailto:a@a.org", "unsubscribe:", "#top"] {
        assert_eq!(add_utm_tags_if_untagged_web_link(link, "may"), None, "{link}");
    }
}

#[test]
fn utm_tags_are_added_only_to_links_in_the_html_and_text_parts() {
    let html = r#"<link href="https://a.org/f"><a href="https://a.org/?b=1&amp;c=2">Go</a>"#;
    let mut content = RenderedContent {
        html: Some(html.to_owned()),
        text: Some("Go (https://a.org/?b=1&c=2).\nhttps://a.org/f".to_owned()),
        ..RenderedContent::default()
    };
    UtmTags { campaign: "may".to_owned(), links: TaggedLinks::All }.add_to(&mut content);

    let escaped = format!("c=2&{TAGS}").replace('&', "&amp;");
    assert_eq!(content.html, Some(html.replace("c=2", &escaped)));
    let text = format!("Go (https://a.org/?b=1&c=2&{TAGS}).\nhttps://a.org/f");
    assert_eq!(content.text, Some(text));
}

/// The tags of a workspace that owns shop.test, for an email with this source.
fn own_tags(source: &str) -> UtmTags {
    let mut written = WrittenLinks::default();
    written.add_text(source);
    let sites = vec!["shop.test".to_owned()];
    UtmTags { campaign: "may".to_owned(), links: TaggedLinks::Own { sites, written } }
}

#[test]
fn a_workspace_tags_the_links_to_its_sites_that_an_author_wrote() {
    for (source, link) in [
        ("[Go](https://shop.test/sale){.button}", "https://shop.test/sale"),
        ("See https://www.shop.test.", "https://www.shop.test"),
        ("**https://shop.test/sale**", "https://shop.test/sale"),
        ("<a href='https://shop.test/?a=1&amp;b=2#top'>", "https://shop.test/?a=1&b=2#top"),
        (r#"<a href="https://SHOP.test/men's">"#, "https://SHOP.test/men's"),
        ("[Go](https://shop.test/café)", "https://shop.test/caf%C3%A9"),
        (
            "[Go](https://shop.test/p/{{ item.handle | downcase }}?a=1)",
            "https://shop.test/p/hat?a=1",
        ),
        (r#"{{ vars.url | default: "https://shop.test/cart" }}"#, "https://shop.test/cart"),
        ("{% capture url %}https://shop.test/a{% endcapture %}", "https://shop.test/a"),
    ] {
        let expected = add_utm_tags_if_untagged_web_link(link, "may");
        assert!(expected.is_some());
        assert_eq!(own_tags(source).tag(link), expected, "{source}");
    }
}

#[test]
fn a_workspace_leaves_other_sites_and_links_from_data_alone() {
    let signed = "https://shop.test/cart?signature=abc";
    for (source, link) in [
        ("https://other.test/", "https://other.test/"),
        ("https://myshop.test/", "https://myshop.test/"),
        ("https://shop.test.other.test/", "https://shop.test.other.test/"),
        ("https://other.test/shop.test", "https://other.test/shop.test"),
        ("https://shop.test/?utm_source=own", "https://shop.test/?utm_source=own"),
        ("[Pay]({{ vars.url }}) or visit https://shop.test/cart", signed),
        ("[Pay]({{ vars.url }}) or visit https://shop.test", "https://shop.test/cart/abc"),
        ("https://shop.test/cart?signature={{ vars.signature }}", signed),
        ("https://shop.test{{ vars.path }}", signed),
        ("https://shop.test/cart{{ vars.query }}", signed),
        ("https://{{ vars.host }}/cart", "https://shop.test/cart"),
    ] {
        assert_eq!(own_tags(source).tag(link), None, "{source}");
    }
}

#[test]
fn a_workspace_tags_an_email_without_html() {
    let text = "Visit https://shop.test/sale#top, or pay (https://shop.test/pay?key=1).";
    let mut content = RenderedContent { text: Some(text.to_owned()), ..RenderedContent::default() };
    own_tags("Visit https://shop.test/sale#top, or pay ({{ vars.url }}).").add_to(&mut content);

    assert_eq!(content.text, Some(text.replace("#top", &format!("?{TAGS}#top"))));
}

#[test]
fn a_site_is_read_as_people_write_it() {
    for text in ["shop.test", "WWW.Shop.test", "https://www.shop.test/", "*.shop.test"] {
        assert_eq!(parse_site(text).as_deref(), Some("shop.test"), "{text}");
    }
    assert_eq!(parse_site("bücher.test").as_deref(), Some("xn--bcher-kva.test"));
    for text in ["", "*", "com", "www.com", "shop.test/ann", "ann@shop.test", "ftp://shop.test"] {
        assert_eq!(parse_site(text), None, "{text}");
    }
}
