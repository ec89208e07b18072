//! Missing values and mistakes in header lines and layouts.

use super::*;
use sojourn_journey::language::template::Syntax;

const BRAND: &str = "From: Acme <hello@acme.test>\nReply-To: help@acme.test\nColor: #ff0\n\n\
                     # Acme\n\n{{content}}\n\n1 Main St\n[Unsubscribe](unsubscribe:)";

/// Renders a template and its layout, in which `$` stands for a variable with this value.
fn fill(text: &str, layout: &str, value: &str) -> Result<RenderedContent, String> {
    let content = tests::fill_as(Syntax::Liquid, text, layout, value);
    assert_eq!(content, tests::fill_as(Syntax::Placeholders, text, layout, value));
    content
}

#[test]
fn missing_values_are_reported_from_every_part_of_a_template_and_layout() {
    let text = "Layout: brand\nFrom: <{{ vars.a }}>\nPreheader: {{ vars.b }}\nSubject: Hi";
    let content = fill(text, "{{ content }}\n{{ vars.c }}", "");
    let mut missing = content.expect("content").missing;
    missing.sort();
    assert_eq!(missing, ["vars.a", "vars.b", "vars.c"]);
}

#[test]
fn an_invalid_template_or_layout_is_rejected_with_an_explanation() {
    for (text, expected) in [
        ("From: A\nSubject: Hi\nHello", "is not a header line"),
        ("From: A\nFrom: B\nSubject: Hi", "two `From:` lines"),
        ("From: A <a@>\nSubject: Hi", "expected one email address"),
        ("Reply-To: Ann\nSubject: Hi", "expected one email address"),
        ("Colour: red\nSubject: Hi", "hexadecimal"),
        ("Colour: #éa\nSubject: Hi", "hexadecimal"),
        ("Preheader: a\n\nHello", "no `Subject: …` line"),
        ("{{ content }}{{ content }}", "only once"),
        ("Layout: a\n\n{{ content }}", "cannot have a `Layout:` line"),
    ] {
        let error = Source::read(text, Syntax::Liquid).expect_err(text);
        assert!(error.contains(expected), "{text}: {error}");
    }
    let error = fill("Layout: other\nSubject: Hi", BRAND, "").expect_err("no layout");
    assert!(error.contains("layout `other` does not exist"), "{error}");
}
