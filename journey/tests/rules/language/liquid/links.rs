//! The values in a link stay encoded, whichever filters the link passes through.

use super::{parse, render, rows, with_scope};
use sojourn_journey::language::expr::EvalSettings;
use sojourn_journey::language::template::TextWithValueMarkers;

const FIELDS: &str = r#"{"q":"É &b=1","sku":"a/b?c","host":" .b.org","url":"https://a.org/?q=NAME&x=1",
    "start":"https://a.org/?q=","to":"a@b.org?bcc=c@d.org"}"#;
/// Three ways to give `u` the same link.
const LINKS: [&str; 3] = [
    r#"{% assign u = "https://a.org/P?q=" | append: customer.q %}"#,
    "{% capture u %}https://a.org/P?q={{ customer.q }}{% endcapture %}",
    r#"{% assign v = "P?q=" | append: customer.q %}{% capture u %}https://a.org{{ v | prepend: "/" }}{% endcapture %}"#,
];

fn render_with_markers(text: &str) -> Result<TextWithValueMarkers, String> {
    with_scope(FIELDS, |scope| parse(text).render_marked(&EvalSettings::default(), scope))
}

fn href(setup: &str, output: &str) -> String {
    let marked =
        render_with_markers(&format!(r#"{setup}<a href="{{{{ {output} }}}}">"#)).expect(output);
    let html = marked.fill_html(&marked.text).unwrap().html;
    let url = html.trim_start_matches("<a href=\"").trim_end_matches("\">");
    url.replace("&amp;", "&")
}

#[test]
fn filters_edit_a_link_without_decoding_its_values() {
    let table = r#"
        downcase => https://a.org/p?q=%C3%A9%20%26b%3D1
        upcase => HTTPS://A.ORG/P?Q=%C3%89%20%26B%3D1
        capitalize => Https://a.org/p?q=%C3%A9%20%26b%3D1
        replace: "a.org", "b.org" => https://b.org/P?q=%C3%89%20%26b%3D1
        replace: " ", "+" => https://a.org/P?q=%C3%89+%26b%3D1
        replace: " ", "&" => https://a.org/P?q=%C3%89%26%26b%3D1
        replace: "q=É", "r=" => https://a.org/P?r=%20%26b%3D1
        replace_last: "1", customer.sku => https://a.org/P?q=%C3%89%20%26b%3Da%2Fb%3Fc
        remove: " " | remove_first: "P" => https://a.org/?q=%C3%89%26b%3D1
        prepend: "  " | squish => https://a.org/P?q=%C3%89%20%26b%3D1
        truncate: 23, "" => https://a.org/P?q=%C3%89%20%26b%3D
        downcase | append: "&c=" | append: customer.sku | escape => https://a.org/p?q=%C3%A9%20%26b%3D1&c=a%2Fb%3Fc
        url_encode | prepend: "https://b.org/?next=" => https://b.org/?next=https%3A%2F%2Fa.org%2FP%3Fq%3D%25C3%2589%2520%2526b%253D1
    "#;
    for (filters, expected) in rows(table) {
        for link in LINKS {
            assert_eq!(href(link, &format!("u | {filters}")), expected, "{link} {filters}");
        }
    }
}

#[test]
fn an_inserted_value_cannot_escape_its_url_component_however_the_link_is_built() {
    let table = r#"
        "https://a.org/?q=NAME&x=1" | replace: "NAME", customer.q => https://a.org/?q=%C3%89%20%26b%3D1&x=1
        customer.url | replace: "NAME", customer.q => https://a.org/?q=%C3%89%20%26b%3D1&x=1
        customer.start | append: customer.q => https://a.org/?q=%C3%89%20%26b%3D1
        "https://" | append: "a.org" | append: customer.host | replace: " ", "+" => https://a.org/+.b.org
        "mailto:" | append: customer.to => mailto:a@b.org%3Fbcc%3Dc@d.org
        item | append: "?x=1" => https://a.org/items/a%2Fb%3Fc?x=1
        item | upcase => HTTPS://A.ORG/ITEMS/A%2FB%3FC
    "#;
    let setup = "{% capture item %}https://a.org/items/{{ customer.sku }}{% endcapture %}";
    for (output, expected) in rows(table) {
        assert_eq!(href(setup, &output), expected, "{output}");
    }
}

#[test]
fn values_stay_encoded_in_a_link_inside_prose_or_inside_another_link() {
    let table = r#"
        {% capture a %}See {{ customer.q }} at https://a.org/?q={{ customer.q }} now{% endcapture %}{{ a | downcase }} => see é &b=1 at https://a.org/?q=%C3%A9%20%26b%3D1 now
        {% assign a = "https://a.org/?q=" | append: customer.sku %}https://b.org/?next={{ a }} => https://b.org/?next=https%3A%2F%2Fa.org%2F%3Fq%3Da%252Fb%253Fc
    "#;
    for (text, expected) in rows(table) {
        assert_eq!(render_with_markers(&text).unwrap().plain_text().unwrap(), expected, "{text}");
    }
}

#[test]
fn rendering_fails_if_filters_obscure_which_parts_of_a_link_are_inserted_values() {
    let table = r#"
        {{ u | split: "," | first }} => `split`
        {{ u | slice: 0, 99 | downcase }} => `slice`
        {{ u | escape | downcase }} => `downcase`
        {{ u + "&c=1" }} => `u + "&c=1"`
        {% for a in u %}{{ a }}{% endfor %} => `for`
    "#;
    for link in LINKS {
        for (text, cause) in rows(table) {
            let error = render_with_markers(&format!("{link}{text}")).expect_err(&text);
            assert!(error.contains(&cause), "{text}: {error}");
        }
        let other_uses = render_with_markers(&format!(
            "{link}{{{{ u | size }}}} {{{{ u | split: '/' | first }}}}"
        ));
        assert_eq!(other_uses.unwrap().plain_text().unwrap(), "24 https:");
    }
    // Templates outside emails never URL-encode their values, so such a filter is allowed there.
    let text = r#"{{ "https://a.org/?q=" | append: customer.name | split: "," | first }}"#;
    assert_eq!(render(text), "https://a.org/?q=Ann Lee");
}
