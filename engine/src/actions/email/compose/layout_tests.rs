//! Header lines, buttons and layouts, as they appear in the finished email.

use super::{AddressHeaders, finish_email};
use sojourn_email::content::RenderedContent;
use sojourn_email::template::{Library, Recipient, Source, blank_execution};
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::data::signal::Identifier;
use sojourn_journey::data::time::Time;
use sojourn_journey::data::value::Value;
use sojourn_journey::language::expr::EvalSettings;
use sojourn_journey::language::template::{Budget, Syntax};
use sojourn_proto::v1::Email;

const BRAND: &str = "From: Acme <hello@acme.test>\nReply-To: help@acme.test\nColor: #ff0\n\n\
                     # Acme\n\n{{content}}\n\n1 Main St\n[Unsubscribe](unsubscribe:)";

/// Renders a template and its layout, in which `$` stands for a variable with this value. Both
/// syntaxes must give the same result.
fn fill(text: &str, layout: &str, value: &str) -> Result<RenderedContent, String> {
    let customer = Customer::new(Identifier::new("id", "ann").expect("an identifier"));
    let mut execution = blank_execution(&customer, Time(0));
    execution.vars.insert("v".into(), Value::String(value.into()));
    let base = EvalSettings::default();
    let to = Recipient::new(&customer, &execution, &base, Time(0));

    let fill_as = |syntax: Syntax| {
        let read = |text: &str| Source::read(&text.replace('$', "{{ vars.v }}"), syntax);
        let Source::Template(template) = read(text)? else {
            panic!("not a template: {text}");
        };
        let library = Library::default();
        let budget = &Budget::default();
        if text.to_lowercase().starts_with("layout: brand")
            && let Source::Layout(layout) = read(layout)?
        {
            let language = library.language("", &template, &to);
            return template.fill(Some(&layout), &language, &to, budget);
        }
        library.render("", &template, &to, budget)
    };

    let content = fill_as(Syntax::Liquid);
    assert_eq!(content, fill_as(Syntax::Placeholders));
    content
}

fn email(text: &str, layout: &str, value: &str) -> Email {
    let header = AddressHeaders {
        from: "Shop <shop@x.test>".parse().ok(),
        unsubscribe: Some("https://u.test/".into()),
        ..AddressHeaders::default()
    };
    let content = fill(text, layout, value).expect(text);
    finish_email(content, header, None, &Budget::default()).expect(text)
}

#[test]
fn a_template_that_starts_with_its_subject_has_no_other_headers() {
    let text = "Subject: New lead\nFrom: $\n\n[Open](https://x.test/)";
    let expected = "<!DOCTYPE html>\n<html><body>\n<p>From: Ann</p>\n<p><a href=\"https://x.test/\">Open</a></p>\n</body></html>\n";
    let email = email(text, BRAND, "Ann");
    assert_eq!((email.html(), &*email.from), (expected, "Shop <shop@x.test>"));
    let warnings = fill(text, BRAND, "Ann").expect("content").warnings();
    assert!(warnings[0].contains("move it above"), "{warnings:?}");
}

#[test]
fn a_layout_wraps_the_message_in_the_html_and_text_parts() {
    let text = "layout: brand\r\nSubject: Hi\r\nPreheader: For $\r\n\r\nHello $\r\n\r\n[Buy now](https://x.test/?q=$){.button}\r\n\r\nBye";
    let email = email(text, BRAND, "<A>");
    assert_eq!(
        email.text(),
        "Acme\n\nHello <A>\n\nBuy now: https://x.test/?q=%3CA%3E\n\nBye\n\n1 Main St\nUnsubscribe (https://u.test/)\n"
    );
    assert_eq!(email.preheader, "For <A>");
    assert_eq!(email.from, "Acme <hello@acme.test>");
    assert_eq!(email.reply_to, "help@acme.test");
    let html = email.html();
    let position = |part: &str| html.find(part).unwrap_or_else(|| panic!("{part}: {html}"));
    assert!(position("<body") < position("For &lt;A&gt;"));
    assert!(position("For &lt;A&gt;") < position("<h1>Acme</h1>"));
    // White would be unreadable on yellow.
    assert!(html.contains("background-color:#ffff00;color:#000000"));
    assert_eq!(html.matches("href=\"https://x.test/").count(), 1);
}

#[test]
fn a_layout_can_be_a_whole_document() {
    let layout = "<!doctype html>\n<body class=\"$\">\n\n    <td>{{ content }}</td></body>";
    let email = email("Layout: brand\nSubject: Hi\n\n*Hi*", layout, "\">");
    assert_eq!(
        email.html(),
        "<!doctype html>\n<body class=\"&quot;&gt;\">\n\n    <td><p><em>Hi</em></p>\n</td></body>"
    );
}

#[test]
fn a_button_becomes_its_label_and_url_in_the_text_part() {
    for (body, value, expected) in [
        ("[Go]($){.button}", "https://x.test/", "Go: https://x.test/"),
        ("[**Go!**]($){.button} today", "https://x.test/", "Go! https://x.test/\ntoday"),
        ("[Go]($){.button}", "javascript:alert(1)", "Go"),
        ("[Go](unsubscribe:){.button}", "", "Go (https://u.test/)"),
        ("Go {.button} `[a](b){.button}`", "", "Go {.button} [a](b){.button}"),
    ] {
        let email = email(&format!("Subject: Hi\n\n{body}"), "", value);
        assert_eq!(email.text().trim_end(), expected, "{body}");
    }
}

#[test]
fn a_value_in_the_senders_name_never_changes_the_address() {
    for (line, value, expected) in [
        ("From: Maya", "", "Maya <hello@acme.test>"),
        ("From: maya@y.test", "", "maya@y.test"),
        ("From: \"Lee, Maya\" <m@y.test>", "", "\"Lee, Maya\" <m@y.test>"),
        ("From: Maya <$>", "m@y.test", "Maya <m@y.test>"),
        ("From: Maya <$>", "", "Maya <hello@acme.test>"),
        ("From: $", " ", "Acme <hello@acme.test>"),
        ("From: $", "B <b@z.test>", "\"B <b@z.test>\" <hello@acme.test>"),
        ("From: $ <m@y.test>", "a\r\nBcc: b", "\"a Bcc: b\" <m@y.test>"),
    ] {
        let email = email(&format!("Layout: brand\n{line}\nSubject: Hi"), BRAND, value);
        assert_eq!(email.from, expected, "{line}");
    }
    assert_eq!(email("From: Maya\nSubject: Hi", "", "").from, "Maya <shop@x.test>");
    assert!(fill("Reply-To: $\nSubject: Hi", "", "a@x.test, b@x.test").is_err());
}
