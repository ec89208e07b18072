//! A review skips most of the rendering, and must still fail for exactly the same readers.

use super::{AddressHeaders, finish_email, link_pictures};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use sojourn_email::template::brand::BrandSettings;
use sojourn_email::template::{
    Library, Recipient, Source, TemplateCache, blank_execution, is_mjml,
};
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::data::signal::Identifier;
use sojourn_journey::data::time::Time;
use sojourn_journey::data::value::Value;
use sojourn_journey::language::expr::EvalSettings;
use sojourn_journey::language::template::{Budget, Syntax};
use sojourn_proto::saved_text::SavedText;
use std::sync::Arc;

const WHOLE_BUDGET_BYTES: usize = 64 << 20;
const READERS_PER_TEMPLATE: usize = 6;

/// Content for any format. `$a` and `$b` stand for the reader's values.
const HTML_PIECES: [&str; 18] = [
    "Hello $a.",
    "Hello {{ vars.b | default: \"there\" }}.",
    "<a href=\"https://shop.test/?q=$a&r=$b\">Shop</a>",
    "<a href=\"$a\">Yours</a>",
    "<a href=\"unsubscribe:\">Unsubscribe</a> (preferences:) (subscribe:)",
    "https://shop.test/$a/$b/$a",
    "<img src=\"picture:logo.png\" alt=\"$b\">",
    "<img src=\"picture:$a\">",
    "<img src=\"$a\">",
    "{% if vars.b == \"Ann\" %}<img src=\"picture:gone.png\">{% endif %}",
    "{% if vars.a == \"Ann\" %}$b{% else %}Welcome{% endif %}",
    "{% for n in (1..9) %}<a href=\"https://shop.test/{{ n }}\">$a</a>{% endfor %}",
    "{{ 12 | divided_by: vars.b }}",
    "{{ \"https://shop.test/?q=\" | append: vars.a }}",
    "<ul><li><ul><li><blockquote>$a</blockquote></li></ul></li></ul>",
    "<div style=\"display:$a\">Shown to some (unsubscribe:)</div>",
    "<!-- $a> <img src=\"picture:gone.png\"> -->",
    "<pre>$b</pre>",
];
const MARKDOWN_PIECES: [&str; 5] = [
    "[Buy](https://shop.test/$a){.button}",
    "<$a>",
    "[one][x] [two][x] [three][x]\n\n[x]: https://shop.test/$b",
    "![Logo](picture\\:$a)",
    "> - > - $a\n\n| A | B |\n| - | - |\n| $a | $b |",
];
const HEADERS: [&str; 5] =
    ["", "Preheader: For $a\n", "From: $a <hi@shop.test>\n", "Reply-To: $b\n", "Language: ar\n"];
/// The last one is the only layout for MJML.
const LAYOUTS: [&str; 3] = [
    "# Shop\n\n{{ content }}\n\nFor $b. [Unsubscribe](unsubscribe:)",
    "<!doctype html><body><ol><li>{% if vars.a != \"none\" %}{{ content }}{% endif %}$b</body>",
    "<mjml><mj-body><mj-section><mj-column><mj-image src=\"picture:logo.png\" /></mj-column>\
     </mj-section>{{ content }}</mj-body></mjml>",
];

fn pick<T: Copy>(rng: &mut StdRng, all: &[T]) -> T {
    all[rng.random_range(0..all.len())]
}

fn with_variables(text: &str) -> String {
    text.replace("$a", "{{ vars.a }}").replace("$b", "{{ vars.b }}")
}

/// A template and its layout, which it need not use.
fn random_texts(rng: &mut StdRng) -> (String, String) {
    let pieces = Vec::from_iter((0..rng.random_range(1..4)).map(|_| pick(rng, &HTML_PIECES)));
    let content = pieces.join("\n\n");
    let (body, layout) = match rng.random_range(0..3) {
        0 => (format!("{content}\n\n{}", pick(rng, &MARKDOWN_PIECES)), Some(pick(rng, &LAYOUTS))),
        1 => (format!("<!doctype html><html><body>{content}</body></html>"), None),
        _ => {
            let column = format!("<mj-column><mj-text>{content}</mj-text></mj-column>");
            let body = format!("<mj-body><mj-section>{column}</mj-section></mj-body>");
            (format!("<mjml>{body}</mjml>"), Some(LAYOUTS[2]))
        }
    };

    let layout = layout.filter(|_| rng.random_bool(0.5));
    let layout_line = if layout.is_some() { "Layout: frame\n" } else { "" };
    let text = format!("{layout_line}{}Subject: News\n\n{body}", pick(rng, &HEADERS));
    (with_variables(&text), with_variables(layout.unwrap_or(LAYOUTS[0])))
}

/// `None` is a missing value.
fn random_value(rng: &mut StdRng) -> Option<String> {
    let usual = ["Ann", "3", "0", "", "logo.png", "ann@shop.test", "https://shop.test/a b"];
    let awkward = ["none", "--", "picture:gone.png", "(unsubscribe:)", "\"<&", "a\n", "é"];
    match rng.random_range(0..10) {
        0 => None,
        1 | 2 => Some(pick(rng, &awkward).repeat(pick(rng, &[1, 1, 300]))),
        _ => Some(pick(rng, &usual).to_owned()),
    }
}

fn library_with_layout(layout: &str) -> Library {
    let store = |name: &str, text: &str| {
        Arc::new(Some(Arc::new(SavedText {
            workspace: "shop".to_owned(),
            name: name.to_owned(),
            text: text.to_owned(),
            liquid: true,
            mjml: is_mjml(text),
            ..SavedText::default()
        })))
    };
    let brand = BrandSettings { can_load_pictures: true, ..BrandSettings::default() };
    let pictures = store("logo.png", "token");
    Library::new("shop", store("frame", layout), pictures, brand, TemplateCache::default())
}

#[test]
fn a_review_agrees_with_rendering_the_whole_email() {
    let customer = Customer::new(Identifier::new("id", "ann").expect("an identifier"));
    let base = EvalSettings::default();
    let mut shortened = 0;
    let mut failed = 0;

    for seed in 0..150 {
        let rng = &mut StdRng::seed_from_u64(seed);
        let (text, layout) = random_texts(rng);
        let library = library_with_layout(&layout);
        let Source::Template(template) = Source::read(&text, Syntax::Liquid).expect(&text) else {
            panic!("not a template: {text}");
        };

        // Returns the sender, and whether the email has HTML.
        let finish = |to: &Recipient<'_>, budget: &Budget| -> Result<(String, bool), String> {
            let mut content = library.render("news", &template, to, budget)?;
            content.check_no_missing_values()?;
            link_pictures(&mut content, &library, None)?;
            let email = finish_email(content, AddressHeaders::default(), None, budget)?;
            Ok((email.from, email.html.is_some()))
        };

        for _ in 0..READERS_PER_TEMPLATE {
            let mut execution = blank_execution(&customer, Time(0));
            for name in ["a", "b"] {
                let value = random_value(rng).map(Value::String);
                execution.vars.extend(value.map(|value| (name.to_owned(), value)));
            }
            let case = format!("seed {seed}: {text}\nin {layout}\nwith {:?}", execution.vars);
            let reader = Recipient::new(&customer, &execution, &base, Time(0));
            let reviewed_reader = reader.clone().for_review();

            let budget = Budget::default();
            let sent = finish(&reader, &budget).map(|(from, _)| from);
            let reviewed = finish(&reviewed_reader, &Budget::default());
            shortened += usize::from(matches!(reviewed, Ok((_, false))));
            failed += usize::from(sent.is_err());
            assert_eq!(reviewed.map(|(from, _)| from), sent, "{case}");

            if sent.is_ok() {
                let one_byte_short = Budget::default();
                one_byte_short.spend(WHOLE_BUDGET_BYTES - budget.spent() + 1).expect(&case);
                assert!(finish(&reviewed_reader, &one_byte_short).is_err(), "{case}");
            }
        }
    }
    assert!(shortened > 200 && failed > 200, "{shortened} were shortened, and {failed} failed");
}

#[test]
fn a_review_finds_the_reader_whose_value_exceeds_the_budget() {
    let customer = Customer::new(Identifier::new("id", "ann").expect("an identifier"));
    let base = EvalSettings::default();
    let library = Library::default();
    // Each repeats its value, or makes it far more expensive than its length suggests.
    let references = format!("{}\n\n[x]: https://shop.test/$a", "[a][x] ".repeat(400));
    let nested_lists = format!("<!doctype html>{}$a", "<ul>".repeat(3_000));
    for (body, large) in [
        (references, "a".repeat(50_000)),
        (nested_lists, "a\n".repeat(5_000)),
        ("$a".to_owned(), "(unsubscribe:)".repeat(25_000)),
    ] {
        let text = with_variables(&format!("Subject: News\n\n{body}"));
        let Source::Template(template) = Source::read(&text, Syntax::Liquid).expect(&text) else {
            panic!("not a template: {text}");
        };

        for (value, fits) in [("Ann".to_owned(), true), (large, false)] {
            let mut execution = blank_execution(&customer, Time(0));
            execution.vars.insert("a".to_owned(), Value::String(value));
            let to = Recipient::new(&customer, &execution, &base, Time(0)).for_review();
            let budget = &Budget::default();
            let email = library
                .render("news", &template, &to, budget)
                .and_then(|content| finish_email(content, AddressHeaders::default(), None, budget));
            assert_eq!(email.is_ok(), fits, "{text:.60}");
        }
    }
}
