use super::*;
use crate::entities::decode;
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::data::signal::Identifier;
use sojourn_journey::data::time::Time;
use sojourn_journey::data::value::Value;
use sojourn_journey::language::template::Syntax;
use sojourn_journey::language::template::html::{self, Token};

/// Renders a template and its layout `brand`, in which `$` stands for a variable with this value.
pub(super) fn fill_as(
    syntax: Syntax,
    text: &str,
    layout: &str,
    value: &str,
) -> Result<RenderedContent, String> {
    let read = |text: &str| Source::read(&text.replace('$', "{{ vars.v }}"), syntax);
    let customer = Customer::new(Identifier::new("id", "ann").expect("an identifier"));
    let mut execution = blank_execution(&customer, Time(0));
    execution.vars.insert("v".into(), Value::String(value.into()));
    let base = EvalSettings::default();
    let library = Library::default();
    let to = Recipient::new(&customer, &execution, &base, Time(0));

    let Source::Template(template) = read(text)? else {
        panic!("not a template: {text}");
    };
    if template.layout.as_deref() == Some("brand")
        && let Source::Layout(layout) = read(layout)?
    {
        return template.fill(
            Some(&layout),
            &library.language("", &template, &to),
            &to,
            &Budget::default(),
        );
    }
    library.render("", &template, &to, &Budget::default())
}

/// Renders a body that means the same in both syntaxes.
fn render(body: &str, value: &str) -> RenderedContent {
    let text = format!("Subject: Hi\n\n{body}");
    let content = fill_as(Syntax::Liquid, &text, "", value).expect(body);
    let earlier = fill_as(Syntax::Placeholders, &text, "", value).expect(body);
    assert_eq!(content, earlier);
    content
}

fn html(content: &RenderedContent) -> &str {
    content.html.as_deref().unwrap_or_default()
}

fn text(content: &RenderedContent) -> &str {
    content.text.as_deref().unwrap_or_default().trim_end()
}

/// Where the first link leads in a browser.
fn href(content: &RenderedContent) -> Option<String> {
    html::tokens(html(content)).find_map(|token| match token {
        Token::Tag(tag) => tag.attribute("href").map(decode),
        _ => None,
    })
}

#[test]
fn markdown_and_html_in_a_value_are_escaped() {
    for (body, value, expected) in [
        ("Hello **$**!", "*Ann*", "<p>Hello <strong>*Ann*</strong>!</p>"),
        ("Hello $", "<b>Ann</b>", "<p>Hello &lt;b&gt;Ann&lt;/b&gt;</p>"),
        ("Hello $", "[x](http://a)", "<p>Hello [x](http://a)</p>"),
        ("Hello $", "\u{FDD0}0\u{FDD1}", "<p>Hello \u{FDD0}0\u{FDD1}</p>"),
        ("- $", "a\n\n# b", "<li>a<br><br># b</li>"),
        ("`$`", "`x`", "<code>`x`</code>"),
        ("<$>", "script", "<p>&lt;script&gt;</p>"),
        ("<div><$></div>", "script", "<div>&lt;script></div>"),
        ("<b title=\"$\">x</b>", "\" onclick=\"y", "title=\"&quot; onclick=&quot;y\""),
        ("<b title=$>x</b>", "a onclick=y", "<b title=\"a onclick=y\">"),
        ("<div $>x</div>", "onclick=y", "<div>x</div>"),
        ("<b onclick=\"f('$')\">x</b>", "');g('", "<b>x</b>"),
        ("<b style=\"color: $\">x</b>", "red;top:0", "style=\"color: redtop:0\""),
    ] {
        let content = render(body, value);
        assert!(html(&content).contains(expected), "{body}: {content:?}");
    }
}

#[test]
fn a_link_is_the_same_in_markdown_html_and_text() {
    for (url, value, expected) in [
        ("https://x.test/?e=$", "ann+x@y.test", "https://x.test/?e=ann%2Bx%40y.test"),
        ("https://x.test/$", "a/b c&d", "https://x.test/a%2Fb%20c%26d"),
        ("https://x.test/men's?q=$", "ü", "https://x.test/men's?q=%C3%BC"),
        ("https://x.test$", "/men's shoes?a=1&b=2", "https://x.test/men's%20shoes?a=1&b=2"),
        ("https://x.test/shop$", "/a/b", "https://x.test/shop/a/b"),
        ("https://x.test$", "shoes/red", "https://x.test/shoes/red"),
        ("https://x.test$", "@other.test", "https://x.test/@other.test"),
        ("https://x.test$", ".other.test", "https://x.test/.other.test"),
        ("https://$.x.test/", "other.test/", "https://other.test%2F.x.test/"),
        ("https://$", "x.test/a?b=1", "https://x.test/a?b=1"),
        ("$", "https://x.test/?a=1&b=%20", "https://x.test/?a=1&b=%20"),
        ("$/a", "https://x.test", "https://x.test/a"),
        ("$", "tel:+1 555 0100", "tel:+15550100"),
        ("tel:$", "+1 555-0100", "tel:+1555-0100"),
        ("mailto:$", "ann+x@y.test?bcc=z", "mailto:ann+x@y.test%3Fbcc%3Dz"),
    ] {
        for body in [
            format!("[Go]({url})"),
            format!("<a href=\"{url}\">Go</a>"),
            format!("<div><a class=b\n href={url}>Go</a></div>"),
        ] {
            let content = render(&body, value);
            assert_eq!(href(&content).as_deref(), Some(expected), "{body}");
            assert_eq!(text(&content), format!("Go ({expected})"), "{body}");
        }

        let autolink = render(&format!("<{url}>"), value);
        assert_eq!(href(&autolink).as_deref(), Some(expected), "<{url}>");
        if url.starts_with("https:") {
            assert_eq!(text(&autolink), expected);
            let bare = render(&format!("See {url}."), value);
            assert_eq!(text(&bare), format!("See {expected}."));
        }
    }
}

#[test]
fn an_address_in_unescaped_angle_brackets_becomes_a_link() {
    let content = render("Write to <$>", "help@x.test");
    assert_eq!(href(&content).as_deref(), Some("mailto:help@x.test"));
    assert_eq!(text(&content), "Write to help@x.test");
    for body in ["\\<$\\>", "`<$>`", "    <$>"] {
        assert_eq!(href(&render(body, "https://x.test/")), None, "{body}");
    }
}

#[test]
fn a_value_never_becomes_a_script_link() {
    for (url, value) in [
        ("$", "javascript:alert(1)"),
        ("$", " JaVa\tScript:alert(1)"),
        ("$", "data:text/html,x"),
        ("$", "//other.test"),
        ("$", ""),
        ("$:alert", "javascript"),
        ("java$", "script:alert(1)"),
        ("javascript:$", "alert(1)"),
    ] {
        for body in [format!("[Go]({url})"), format!("<a href='{url}'>Go</a>")] {
            let content = render(&body, value);
            assert!(html(&content).contains("<a>Go</a>"), "{body}: {content:?}");
            assert_eq!(text(&content), "Go");
            assert!(content.omitted[0].contains("left out"), "{content:?}");
        }
    }
}

#[test]
fn the_text_part_has_no_markup_and_keeps_lines() {
    let body = "\
<style>p { color: red }</style>
<div style=\"display: none\"><div>Preheader</div></div>

# Your order

Dear **$**, this is _new_ &amp; `good`.

<!--[if mso]><v:roundrect href=\"https://x.test/\">Buy now</v:roundrect><![endif]-->

<a href=\"https://x.test/?a=1&amp;b=2\" style=\"color: red\">Buy now</a>

3. Shoes
   - red
4. ![Socks](https://x.test/s.png)

| Item | Price |
| --- | --- |
| Hat | 5 |

> Quoted

Best wishes,
The shop

[Unsubscribe](unsubscribe:)";
    let expected = "\
Your order

Dear <Ann> **B**, this is new & good.

Buy now (https://x.test/?a=1&b=2)

3. Shoes
  - red
4. Socks

Item | Price
Hat | 5

> Quoted

Best wishes,
The shop

Unsubscribe (unsubscribe:)";
    let content = render(body, "<Ann> **B**");
    assert_eq!(text(&content), expected);
    assert!(html(&content).contains("Best wishes,<br />\nThe shop"));
    assert_eq!(text(&render("$", "1 Main St\r\nLeeds")), "1 Main St\nLeeds");
}

#[test]
fn missing_and_empty_values_are_reported_unless_they_have_a_default() {
    let content = render("Dear {{ customer.name }}, $", " ");
    assert_eq!(content.missing, ["customer.name"]);
    assert!(content.check_no_missing_values().is_err_and(|error| error.contains("| default:")));
    assert!(content.advice[0].starts_with("vars.v is empty"));
    let body = "Dear {{ customer.name | default: \"<you>\" }}, {{ vars.v | default: '' }}";
    let content = render(body, " ");
    assert_eq!(text(&content), "Dear <you>,");
    assert!(content.check_no_missing_values().is_ok() && content.warnings().is_empty());
}

#[test]
fn a_template_without_a_subject_line_is_rejected() {
    for text in
        ["", "Hello", "Subject:\n\nHello", "Subject: a {{ b\n\nc", "Subject: a\n\n{{ b + }}"]
    {
        assert!(Source::read(text, Syntax::Liquid).is_err(), "{text:?}");
    }
    for text in ["subject: Hi", "\u{feff}Subject : Hi\r\n\r\nHello {{ customer.name }}"] {
        assert!(Source::read(text, Syntax::Liquid).is_ok(), "{text:?}");
    }
}

#[test]
fn an_ambiguous_date_is_sent_unchanged_with_a_warning() {
    for (date, printed, warnings) in
        [("05/06/1990", "05/06/1990", 1), ("1990-06-05", "05/06/1990", 0), ("soon", "soon", 0)]
    {
        let text = format!("Subject: {{{{ '{date}' | date: '%d/%m/%Y' }}}}\n\nHi");
        let content = fill_as(Syntax::Liquid, &text, "", "").expect(date);
        assert_eq!(content.subject, printed);
        assert_eq!(content.warnings().len(), warnings, "{date}");
        assert!(content.check_no_missing_values().is_ok());
    }
}
