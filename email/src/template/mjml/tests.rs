use super::is_mjml;
use crate::content::RenderedContent;
use crate::template::tests::fill_as;
use crate::template::{Layout, Library, Source, Template};
use sojourn_journey::language::template::Syntax;
use sojourn_proto::saved_text::SavedText;
use std::sync::Arc;

const LAYOUT: &str = r##"<mjml>
<mj-head><mj-attributes><mj-text color="#123456" /></mj-attributes></mj-head>
<mj-body>
  {% assign who = "Shop" %}
  <mj-wrapper>{{ content }}</mj-wrapper>
  <mj-section><mj-column><mj-text>{{ who }}</mj-text></mj-column></mj-section>
</mj-body></mjml>"##;

/// A template whose head is on line 4 and whose blocks start on line 6.
fn template(head: &str, blocks: &str) -> String {
    format!(
        "Subject: Hi\n\n<mjml>\n<mj-head>{head}</mj-head>\n<mj-body><mj-section><mj-column>\n{blocks}\n</mj-column></mj-section></mj-body></mjml>"
    )
}

fn render(text: &str, value: &str) -> RenderedContent {
    fill_as(Syntax::Liquid, text, LAYOUT, value).expect(text)
}

fn read_template(text: &str) -> Arc<Template> {
    match Source::read(text, Syntax::Liquid) {
        Ok(Source::Template(template)) => template,
        other => panic!("{other:?}"),
    }
}

fn read_layout() -> Arc<Layout> {
    match Source::read(LAYOUT, Syntax::Liquid) {
        Ok(Source::Layout(layout)) => layout,
        other => panic!("{other:?}"),
    }
}

fn words(content: &RenderedContent) -> String {
    Vec::from_iter(content.text.as_deref().unwrap_or_default().split_whitespace()).join(" ")
}

fn html(content: &RenderedContent) -> &str {
    content.html.as_deref().unwrap_or_default()
}

#[test]
fn liquid_works_between_elements_and_in_their_attributes_and_content() {
    for (blocks, expected) in [
        (
            "{% for n in (1..3) %}{% if n < 3 %}<mj-text>{{ n }}</mj-text>{% endif %}{% endfor %}",
            "1 2",
        ),
        ("<mj-raw>{% if false %}</mj-raw><mj-text>A</mj-text><mj-raw>{% endif %}</mj-raw>", ""),
        ("<!-- {% if false %} --><mj-text>A</mj-text><!-- {% endif %} -->", ""),
        (
            "{% comment %}<mj-oops>{% endcomment %}<mj-text>{% raw %}{{ a }}{% endraw %}</mj-text>",
            "{{ a }}",
        ),
        (
            r#"<mj-button href="{{ vars.no | default: "https://a.test/" }}">Go</mj-button>"#,
            "Go (https://a.test/)",
        ),
        (
            "<mj-navbar>{% for n in (1..2) %}<mj-navbar-link href='tel:1'>N{{ n }}</mj-navbar-link>{% endfor %}</mj-navbar>",
            "N1 (tel:1) N2 (tel:1)",
        ),
    ] {
        assert_eq!(words(&render(&template("", blocks), "")), expected, "{blocks}");
    }
}

#[test]
fn hiding_a_section_or_column_keeps_outlook_comments_balanced() {
    let column = "<mj-column><mj-text>A</mj-text></mj-column>";
    let hide = |mjml: &str| format!("{{% if false %}}{mjml}{{% endif %}}{mjml}");
    let sections = hide(&format!("<mj-section>{}</mj-section>", hide(column)));

    for header in ["", "Layout: brand\n"] {
        let content = render(
            &format!("{header}Subject: Hi\n\n<mjml><mj-body>{sections}</mj-body></mjml>"),
            "",
        );
        let count = |part: &str| html(&content).matches(part).count();
        assert_eq!(words(&content).trim_end_matches(" Shop"), "A");
        assert_eq!(count("<!--[if"), count("<![endif]-->"));
        assert_eq!(count("<table"), count("</table>"));
    }
}

#[test]
fn an_inserted_value_is_escaped_in_every_mjml_element() {
    let value = "\"'><script>{{ 1 }}</mj-text>`0`";
    let blocks = r#"<mj-text>$</mj-text><mj-button href="https://a.test/?q=$">$</mj-button>
        <mj-image src="https://a.test/$" alt="$" /><mj-table><tr><td>$</td></tr></mj-table>
        <mj-divider border-color="$" css-class="$" /><mj-raw>$</mj-raw>
        <mj-social><mj-social-element name="x" href="$">$</mj-social-element></mj-social>"#;
    let text = template("<mj-title>$</mj-title><mj-preview>$</mj-preview>", blocks);

    for header in ["", "Layout: brand\n"] {
        let content = render(&format!("{header}{text}"), value);
        assert!(!html(&content).contains("<script"), "{content:?}");
        assert_eq!(words(&content).matches(value).count(), 6, "{content:?}");
    }
}

#[test]
fn html_and_attributes_come_out_as_in_the_reference_implementation() {
    let head = "<mj-attributes><mj-class name='a' href='tel:1' /><mj-class name='b' href='tel:2' /></mj-attributes>";
    for (blocks, expected) in [
        ("<mj-text><b>A</b> <i>B</i><br><p>C & `D`</mj-text>", "<b>A</b> <i>B</i><br><p>C & `D`"),
        ("<mj-image src='a' alt='\"e\u{301}\" \\' />", "alt=\"&quot;e\u{301}&quot; \\\""),
        ("<mj-image src='a' padding='0 50px' />", "width=\"500\""),
        ("<mj-image src='a' padding='0  0 0\t50px' />", "width=\"550\""),
        ("<mj-table role='presentation' />", "role=\"presentation\" width=\"100%\""),
        (
            "<mj-social border='2px solid'><mj-social-element name='x' /></mj-social>",
            "border:2px solid",
        ),
        ("<mj-image src='a' width='120' />", "width=\"120\""),
        ("<mj-button mj-class='a b'>Go</mj-button>", "href=\"tel:2\""),
    ] {
        let content = render(&template(head, blocks), "");
        assert!(html(&content).contains(expected), "{blocks}: {content:?}");
        assert!(!html(&content).contains("googleapis"));
    }
}

#[test]
fn the_class_of_the_body_is_on_the_outermost_div() {
    let text = template("<mj-preview>Hi</mj-preview>", "<mj-text css-class='inner'>A</mj-text>");
    let content = render(&text.replace("<mj-body>", "<mj-body css-class='page {{ 1 }}'>"), "");

    let html = html(&content);
    assert!(html.contains("class=\"page 1\" role=\"article\""), "{html}");
    assert_eq!(html.matches("page 1").count(), 1, "{html}");
}

#[test]
fn invalid_mjml_is_refused_with_a_reason_and_line_number() {
    let large_default =
        format!("<mj-attributes><mj-all color='{}' /></mj-attributes>", "a".repeat(9_000));
    for (head, blocks, reason, end) in [
        ("<mj-include path='a.mjml' />", "", "not supported", "(line 4)"),
        ("{% if a %}{% endif %}", "", "directly inside <mj-head>", "(line 4)"),
        ("", "{% assign a =\n1 %}\n<mj-txt />", "check its spelling", "(line 8)"),
        ("", "<mj-text>\n{{ 1 | nope }}</mj-text>", "nope", "(line 7)"),
        ("", "<mj-text>A", "never closed", "(line 6)"),
        ("<mj-attributes><mj-all alt='A' /></mj-attributes>", "", "not supported", "(line 4)"),
        ("", "<mj-carousel thumbnails='supported' />", "`thumbnails`", "(line 6)"),
        ("", "Hello", "would not be shown", "(line 6)"),
        ("", "<mj-column />", "cannot be inside", "(line 6)"),
        ("", "<mj-image width='{{ vars.w }}' />", "Liquid in `width`", "(line 6)"),
        ("", "<mj-carousel />", "1 to 20 images", "(line 6)"),
        ("", "<mj-spacer />".repeat(2_000).as_str(), "2000 elements", "(line 6)"),
        (large_default.as_str(), "<mj-text />".repeat(100).as_str(), "512 KiB", "shorten it"),
    ] {
        let error = Source::read(&template(head, blocks), Syntax::Liquid).expect_err(reason);
        assert!(error.contains(reason) && error.ends_with(end), "{error}");
    }
}

#[test]
fn a_layout_styles_mjml_and_markdown_and_keeps_its_own_variables() {
    let message = "{% assign who = 'Ann' %}{{ who }}";
    for text in [
        template("", &format!("<mj-text>{message}</mj-text>")),
        format!("Subject: Hi\n\n{message}"),
    ] {
        let content = render(&format!("Layout: brand\n{text}"), "");
        assert_eq!(words(&content), "Ann Shop");
        assert_eq!(html(&content).matches("color:#123456").count(), 2);
    }
}

#[test]
fn a_right_to_left_language_mirrors_a_template_in_a_layout() {
    let text = format!("Layout: brand\nLanguage: ar\n{}", template("", "<mj-text>A</mj-text>"));
    let content = render(&text, "");
    assert!(
        html(&content).contains("text-align:right") && !html(&content).contains("direction:ltr")
    );
}

#[test]
fn a_layout_without_a_place_for_sections_refuses_an_mjml_template() {
    let text = format!("Layout: brand\n{}", template("", ""));
    let in_column = template("", "{{ content }}").replace("Subject: Hi", "");
    for layout in ["{{ content }}", "<html>{{ content }}</html>", in_column.as_str()] {
        let error = fill_as(Syntax::Liquid, &text, layout, "").expect_err(layout);
        assert!(error.contains("needs an MJML layout"), "{error}");
    }
}

#[test]
fn a_template_is_compiled_once_for_each_revision_of_its_layout() {
    let parsed = read_template(&template("", ""));
    let mjml = parsed.mjml.as_ref().expect("MJML");
    let layout = read_layout();

    let first = mjml.in_layout(&layout, false).expect("a pair");
    assert!(Arc::ptr_eq(&first, &mjml.in_layout(&layout, false).expect("a pair")));
    assert!(!Arc::ptr_eq(&first, &mjml.in_layout(&read_layout(), false).expect("a pair")));
}

#[test]
fn mjml_that_an_earlier_release_saved_is_not_compiled() {
    for mjml in [false, true] {
        let saved = SavedText { text: template("", ""), liquid: true, mjml, ..Default::default() };
        let source = Library::default().parsed_source(&Arc::new(saved)).expect("a template");
        assert_eq!(source.unfilled_html().contains("<mj-body>"), !mjml);
    }
}

#[test]
fn markdown_that_quotes_mjml_is_not_detected_as_mjml() {
    assert!(!is_mjml("Subject: Hi\n\nStart with `<mjml>`."));
    assert!(!is_mjml("Subject: Hi\n\n```xml\n<mjml>\n```"));
    assert!(!is_mjml("Subject: Hi\n\nWe love <mjml>"));
    assert!(is_mjml("Subject: Hi\n\n{% comment %}`<code>{% endcomment %}<mjml></mjml><!-- A -->"));
    assert!(is_mjml("Subject: Your <code>\n\n<?xml version='1.0'?><!-- A -->\n<mjml>"));
}

#[test]
fn a_button_without_a_link_gets_a_warning() {
    let text = template("", "<mj-button href=''>Buy</mj-button>");
    let warnings = Source::read(&text, Syntax::Liquid).expect("a template").warnings();
    assert_eq!(warnings, ["the button \"Buy\" has no link: add the address that it should open"]);
}

#[test]
fn inline_styles_are_sent_as_a_sheet_without_the_rules_that_an_inliner_drops() {
    let css = r#"/* a { */ .a, a:hover, a[href="x:link,{"] { color: {{ vars.no | default: "red" }} }
        @import "more.css"; @media (max-width: 480px) { .small { color: blue } }
        {% if false %} .hidden { color: green } {% endif %} p::before { content: "}" }
        .b { background: url(https://a.test/*.png) }"#;
    let text = template(&format!("<mj-style inline='inline'>{css}</mj-style>"), "");

    for header in ["", "Layout: brand\n"] {
        let content = render(&format!("{header}{text}"), "");
        for kept in [
            r#".a, a[href="x:link,{"] { color: red }"#,
            ".b { background: url(https://a.test/*.png) }",
        ] {
            assert!(html(&content).contains(kept), "{kept}: {content:?}");
        }
        for dropped in [":hover", "more.css", ".small", ".hidden", "::before", "@layer"] {
            assert!(!html(&content).contains(dropped), "{dropped}");
        }
    }

    let source = Source::read(&text, Syntax::Liquid).expect("a template");
    let warnings = source.warnings();
    assert!(warnings[0].contains("is sent as a style sheet") && warnings[1].contains("left out"));
}
