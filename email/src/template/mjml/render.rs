//! Generates a document's HTML. `mrml` gets only a skeleton, with numbered placeholders for the
//! author's text, because it would alter HTML, Liquid and some characters, and recurse into nested
//! tags.

use super::cascade::AttributeDefaults;
use super::inline_styles::{InlineStyles, is_inline_style};
use super::{Document, Element, SyntaxError};
use mrml::prelude::render::RenderOptions;
use regex::Regex;
use sojourn_journey::language::template::MAX_MARKUP_BYTES;
use std::collections::HashMap;
use std::sync::LazyLock;

/// Encloses the number of a placeholder. `mrml` never writes this character itself.
const PLACEHOLDER_DELIMITER: char = '`';
/// A longer value gets a placeholder, so that repeating it cannot inflate the output of `mrml`.
const MAX_INLINE_ATTRIBUTE_VALUE_BYTES: usize = 64;
const OUTLOOK_ONLY_START: &str = "<!--[if mso | IE]>";
const OUTLOOK_ONLY_END: &str = "<![endif]-->";

/// Captures the `class` of `<body>`, and the text up to the role of the email's outermost `<div>`.
static BODY_CLASS: LazyLock<Regex> = LazyLock::new(|| {
    let pattern = r#"(?s)(?<body><body[^>]*)(?<class> class="[^"]*")(?<rest>.*?) role="article""#;
    Regex::new(pattern).expect("the pattern is valid")
});

/// The HTML of a document without its preamble, with Liquid left as it is written.
pub(super) fn to_html(document: Document) -> Result<String, SyntaxError> {
    let inline_styles = InlineStyles::from_head(&document.head);
    let root = root_with_defaults_applied(document, &inline_styles)?;
    let mut skeleton = MjmlWithPlaceholders::default();
    skeleton.write_element(&root);

    let failure = |why: String| format!("the MJML cannot be compiled: {why}");
    let parsed = mrml::parse(&skeleton.mjml).map_err(|why| failure(why.to_string()))?;
    // The default fonts would make every reader's mail client contact Google.
    let options = RenderOptions { fonts: HashMap::new(), ..RenderOptions::default() };
    let html = parsed.element.render(&options).map_err(|why| failure(why.to_string()))?;

    // An unknown language would hide the one that is set when the email is sent.
    let html = html.replace(" lang=\"und\"", "").replace(" dir=\"auto\"", "");
    let html = html.replace(&[OUTLOOK_ONLY_END, OUTLOOK_ONLY_START].concat(), "");
    // Saved style sheets expect the `css-class` of `mj-body` on that `<div>`, as in MJML 4.
    let html = BODY_CLASS.replace(&html, "${body}${rest}${class} role=\"article\"");
    let html = inline_styles.add_ranking_sheets(skeleton.fill_placeholders(&html)?);
    check_size(&html)?;
    Ok(html)
}

fn check_size(html: &str) -> Result<(), String> {
    if html.len() > MAX_MARKUP_BYTES {
        let limit = MAX_MARKUP_BYTES / 1024;
        return Err(format!("the MJML compiles to more than {limit} KiB of HTML: shorten it"));
    }
    Ok(())
}

/// The `<mjml>` element, with its defaults applied.
fn root_with_defaults_applied(
    mut document: Document,
    inline_styles: &InlineStyles,
) -> Result<Element, SyntaxError> {
    let cascade = AttributeDefaults::from_head(&document.head);
    cascade.apply(&mut document.body)?;

    let mut head = vec![Element::with_children("mj-attributes", vec![cascade.mj_all_element()])];
    head.extend(inline_styles.plain_sheet());
    head.extend(document.head.into_iter().filter_map(|element| match element.name.as_str() {
        "mj-attributes" => None,
        "mj-style" if is_inline_style(&element) => None,
        "mj-font" => Some(font_link(element.attribute("href"))),
        _ => Some(element),
    }));

    let children = vec![Element::with_children("mj-head", head), document.body];
    Ok(Element { attributes: document.attributes, ..Element::with_children("mjml", children) })
}

/// `mrml` links only the fonts that it sees in use, and it does not see the author's HTML.
fn font_link(url: &str) -> Element {
    let link = format!(
        "<!--[if !mso]><!--><link href=\"{url}\" rel=\"stylesheet\" type=\"text/css\"><!--<![endif]-->"
    );
    Element::with_content("mj-raw", &link)
}

#[derive(Default)]
struct MjmlWithPlaceholders {
    mjml: String,
    /// The text that each placeholder replaces.
    originals: Vec<String>,
}

impl MjmlWithPlaceholders {
    fn write_element(&mut self, element: &Element) {
        self.mjml.extend(["<", element.name.as_str()]);
        for (name, value) in
            element.attributes.iter().filter(|(name, _)| is_valid_attribute_name(name))
        {
            self.mjml.extend([" ", name.as_str(), "=\""]);
            if can_inline_attribute_value(value) {
                self.mjml.push_str(value);
            } else {
                self.write_placeholder(value);
            }
            self.mjml.push('"');
        }
        if element.content.is_empty() && element.children.is_empty() {
            self.mjml.push_str(" />");
            return;
        }

        self.mjml.push('>');
        if !element.content.is_empty() {
            self.write_placeholder(&element.content);
        }
        for child in &element.children {
            self.write_child(&element.name, child);
        }
        self.mjml.extend(["</", element.name.as_str(), ">"]);
    }

    fn write_child(&mut self, parent: &str, child: &Element) {
        match (parent, child.name.as_str()) {
            // `mrml` writes a wrapper's raw content inside a comment that only Outlook reads.
            ("mj-wrapper", "mj-raw") => {
                let visible =
                    [OUTLOOK_ONLY_END, child.content.as_str(), OUTLOOK_ONLY_START].concat();
                self.write_element(&Element::with_content("mj-raw", &visible));
            }
            // `mrml` allows no raw content here, but keeps a comment, which `fill_placeholders`
            // unwraps.
            ("mj-social" | "mj-navbar" | "mj-accordion", "mj-raw") => {
                self.mjml.push_str("<!--");
                self.write_placeholder(&child.content);
                self.mjml.push_str("-->");
            }
            _ => self.write_element(child),
        }
    }

    fn write_placeholder(&mut self, original: &str) {
        let number = self.originals.len();
        self.mjml.push_str(&format!("{PLACEHOLDER_DELIMITER}{number}{PLACEHOLDER_DELIMITER}"));
        self.originals.push(original.to_owned());
    }

    /// Replaces the placeholders in generated HTML with the author's text.
    fn fill_placeholders(&self, html: &str) -> Result<String, String> {
        let mut restored = String::new();
        let mut pieces = html.split(PLACEHOLDER_DELIMITER);
        while let Some(generated) = pieces.next() {
            let number = pieces.next().and_then(|number| number.parse::<usize>().ok());
            let original = number.and_then(|number| self.originals.get(number));
            restored.push_str(generated.trim_start_matches("-->").trim_end_matches("<!--"));
            restored.push_str(original.map_or("", String::as_str));
            check_size(&restored)?;
        }
        Ok(restored)
    }
}

/// Whether MJML could have an attribute of this name. It ignores all others.
fn is_valid_attribute_name(name: &str) -> bool {
    !name.starts_with('-') && name.chars().all(|c| c.is_ascii_lowercase() || c == '-')
}

fn can_inline_attribute_value(value: &str) -> bool {
    value.len() <= MAX_INLINE_ATTRIBUTE_VALUE_BYTES
        && value.chars().all(|c| c.is_ascii_alphanumeric() || " #%(),.-_".contains(c))
}
