//! An email as a public web page, and the "View in browser" link that leads to it.
//!
//! The page is rendered for nobody, so it has the template's defaults and no reader's data. A value
//! without a default is left out, and so is every link or image that needs one.

use super::brand::BrandTexts;
use super::{Library, Recipient, Source, blank_execution};
use crate::entities::decode;
use crate::pictures;
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::data::signal::Identifier;
use sojourn_journey::data::time::Time;
use sojourn_journey::language::expr::EvalSettings;
use sojourn_journey::language::template::html::{self, Tag, Token};
use sojourn_journey::language::template::{Budget, Syntax, Template, escape_html, url};
use sojourn_proto::saved_text::SavedText;
use sojourn_proto::stored::BroadcastWebPage;
use std::sync::Arc;

/// Stands for a reader's own value until the page is finished. It has only digits, so that neither
/// escaping nor a filter such as `upcase` changes it.
pub(super) const PERSONAL_VALUE_MARK: &str = "73916402858461937025";
const VIEWPORT_TAG: &str = r#"<meta name="viewport" content="width=device-width">"#;
const LINE_STYLE: &str =
    "padding:12px 8px 0;text-align:center;font:12px/1.5 Arial,Helvetica,sans-serif;color:#6b7280";

/// How the pages of one email are rendered.
pub struct PageSettings<'a> {
    pub base: &'a EvalSettings,
    pub now: Time,
    /// The URL that those of uploaded pictures start with.
    pub picture_base: &'a str,
    /// The Liquid text that replaces the template's subject, unless it is empty.
    pub subject: &'a str,
}

/// Renders one language variant of a template as a page.
///
/// # Errors
/// The template cannot be rendered without a reader's values.
pub fn render_page(
    library: &Library,
    variant: &Arc<SavedText>,
    settings: &PageSettings<'_>,
) -> Result<BroadcastWebPage, String> {
    let PageSettings { base, now, picture_base, subject } = *settings;
    let Source::Template(template) = library.parsed_source(variant)? else {
        return Err("this is a layout, which cannot be shown by itself".to_owned());
    };

    let mark = PERSONAL_VALUE_MARK.to_owned();
    let nobody = Customer::new(Identifier { name: mark.clone(), value: mark });
    let base = &base.without_purchases();
    let mut to = Recipient::new(&nobody, &blank_execution(&nobody, now), base, now);
    to.is_public = true;
    let content = library.render(&variant.name, &template, &to, &Budget::default())?;

    let mut html = content.html.unwrap_or_default();
    pictures::resolve_urls(&mut html, library, Some(picture_base))?;
    let html = without_personal_parts(&html);
    let title = if subject.is_empty() { content.subject } else { render_subject(subject, &to)? };
    Ok(BroadcastWebPage {
        language: content.language,
        html: with_title(html, &without_marks(&title)),
    })
}

fn render_subject(subject: &str, to: &Recipient<'_>) -> Result<String, String> {
    let template = Template::parse_as(subject, Syntax::Liquid).map_err(|error| error.message)?;
    let mut marked = template.render_marked(to.base, &to.scope())?;
    marked.replace_missing_values(PERSONAL_VALUE_MARK);
    Ok(marked.fill_verbatim(&marked.text)?)
}

/// Dropping the space before a value turns "Hi {{ name }}," into "Hi,".
fn without_marks(text: &str) -> String {
    text.replace(&format!(" {PERSONAL_VALUE_MARK},"), ",").replace(PERSONAL_VALUE_MARK, "")
}

fn without_personal_parts(html: &str) -> String {
    let mut page = String::with_capacity(html.len());
    for token in html::tokens(html) {
        match &token {
            Token::Tag(tag) if tag.name == "img" && !has_public_source(tag) => {}
            Token::Tag(tag) => page.push_str(&tag.rewrite(|attribute| {
                let is_personal = match attribute.name.as_str() {
                    "href" => !is_public_link(&decode(attribute.value)),
                    "src" | "srcset" | "background" => {
                        attribute.value.contains(PERSONAL_VALUE_MARK)
                    }
                    _ => false,
                };
                is_personal.then(String::new)
            })),
            _ => page.push_str(token.source()),
        }
    }
    without_marks(&page)
}

fn has_public_source(image: &Tag<'_>) -> bool {
    image.attribute("src").is_some_and(|source| !source.contains(PERSONAL_VALUE_MARK))
}

/// Whether a link works for anyone, unlike `unsubscribe:` or a tag that a relay fills in.
fn is_public_link(href: &str) -> bool {
    let href = href.trim();
    !href.contains(PERSONAL_VALUE_MARK)
        && (href.starts_with('#') || url::has_safe_link_scheme(href))
}

/// Gives a document the title, unless it has one.
fn with_title(mut html: String, title: &str) -> String {
    let mut position = 0;
    let mut root_start = None;
    let mut head_start = None;
    let mut is_in_title = false;
    let mut has_title = false;
    for token in html::tokens(&html) {
        position += token.source().len();
        match token {
            Token::RawText(text) => has_title |= is_in_title && !text.trim().is_empty(),
            Token::Tag(tag) => {
                is_in_title = tag.name == "title" && !tag.closing;
                match tag.name.as_str() {
                    "html" => root_start = root_start.or(Some(position)),
                    "head" => head_start = head_start.or(Some(position)),
                    _ => {}
                }
            }
            Token::Text(_) | Token::Comment(_) => {}
        }
    }
    if has_title {
        return html;
    }

    let title = format!("<title>{}</title>", escape_html(title));
    match (head_start, root_start) {
        (Some(start), _) => html.insert_str(start, &title),
        (None, Some(start)) => {
            html.insert_str(start, &format!("<head>{VIEWPORT_TAG}{title}</head>"))
        }
        (None, None) => {}
    }
    html
}

/// Adds the link to a web version at the top of both parts of an email that is in `language`.
pub fn add_link(email: &mut sojourn_proto::v1::Email, url: &str, language: &str) {
    let label = BrandTexts::for_language(language).view_in_browser;
    if let Some(text) = &mut email.text {
        text.insert_str(0, &format!("{label} ({url})\n\n"));
    }
    if let Some(html) = &mut email.html {
        add_line_of_links(html, &[(label, url)]);
    }
}

/// Adds a line of small links, each given as its label and URL, above a document's content.
pub fn add_line_of_links(html: &mut String, links: &[(&str, &str)]) {
    let anchors = Vec::from_iter(links.iter().map(|(label, url)| {
        let label = escape_html(label);
        format!("<a href=\"{}\" style=\"color:#6b7280\">{label}</a>", escape_html(url))
    }));
    let line = format!("\n<div style=\"{LINE_STYLE}\">{}</div>", anchors.join(" &middot; "));
    html.insert_str(start_of_visible_content(html), &line);
}

/// The position in the body after its hidden preview text, which has to stay first.
fn start_of_visible_content(html: &str) -> usize {
    let has_body =
        html::tokens(html).any(|token| matches!(token, Token::Tag(tag) if tag.name == "body"));
    let mut is_in_body = !has_body;
    let mut start = 0;
    let mut position = 0;
    // The hidden element that is being skipped, and how many elements of that name are open.
    let mut hidden: Option<(String, usize)> = None;

    for token in html::tokens(html) {
        position += token.source().len();
        let tag = match token {
            Token::Tag(tag) => tag,
            Token::Text(text) if is_in_body && hidden.is_none() && !text.trim().is_empty() => break,
            _ => continue,
        };

        if let Some((name, depth)) = &mut hidden {
            if tag.name == *name {
                *depth = if tag.closing { *depth - 1 } else { *depth + 1 };
            }
            if *depth == 0 {
                hidden = None;
                start = position;
            }
        } else if tag.name == "body" && !is_in_body || tag.name == "html" && !has_body {
            is_in_body = true;
            start = position;
        } else if is_in_body && is_hidden(&tag) {
            hidden = Some((tag.name.clone(), 1));
        } else if is_in_body {
            break;
        }
    }
    start
}

fn is_hidden(tag: &Tag<'_>) -> bool {
    let style = tag.attribute("style").unwrap_or_default().replace(' ', "").to_ascii_lowercase();
    matches!(tag.name.as_str(), "div" | "span") && style.contains("display:none")
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeMap;

    fn page(text: &str, subject: &str) -> String {
        let texts = BTreeMap::from([("news".to_owned(), text.to_owned())]);
        let library = Library::default().with_unsaved_templates(&texts);
        let template = library.get("news").expect("the template was added");
        let base = &EvalSettings::default();
        let settings = PageSettings { base, now: Time(0), picture_base: "", subject };
        render_page(&library, template, &settings).expect("the template is valid").html
    }

    #[test]
    fn a_page_has_defaults_and_nothing_that_needs_a_reader() {
        let html = page(
            "Subject: <News> for {{ customer.name | default: 'you' }}

Hi {{ customer.name }}, dear {{ customer.title | default: 'reader' }}. {% raw %}{{ literal }}{% endraw %}

[Shop](https://shop.test/sale) [Account](https://shop.test/u/{{ customer.id }}) [Own]({{ customer.link }})
[Refer](https://shop.test/r/{{ customer.id | upcase }}) Your code is ({{ customer.id | capitalize }}).
![Pixel](https://shop.test/p.gif?u={{ customer.email }}) ![Mug](https://shop.test/mug.png)

[Leave](unsubscribe:) [Choose](preferences:) [Join](subscribe:news)",
            "",
        );

        assert!(html.contains("Hi, dear reader. {{ literal }}"), "{html}");
        assert!(html.contains("Your code is ()."), "{html}");
        assert!(html.contains("<title>&lt;News&gt; for you</title>"), "{html}");
        let urls = Vec::from_iter(html::tokens(&html).filter_map(|token| match token {
            Token::Tag(tag) => tag.attribute("href").or(tag.attribute("src")),
            _ => None,
        }));
        assert_eq!(urls, ["https://shop.test/sale", "https://shop.test/mug.png"]);
        assert!(!html.contains(PERSONAL_VALUE_MARK) && !html.contains("Pixel"), "{html}");
    }

    #[test]
    fn a_subject_that_replaces_the_templates_is_the_title() {
        let html = page("Subject: Draft\n\nHello", "Dear {{ customer.name }}, hats are back");
        assert!(
            html.contains("<title>Dear, hats are back</title>") && !html.contains("Draft"),
            "{html}"
        );
    }

    #[test]
    fn the_link_follows_the_hidden_preview_text() {
        for (before, after) in [
            ("<html><head><style>a{}</style></head><body>", "<p>Hi</p></body>"),
            ("<body>\n<div style='DISPLAY: none'><div>Preview</div></div>", "\n<div>Hi</div>"),
            ("<body>", "Hi <span style='display:none'>x</span>"),
            ("<!doctype html><html>", "<p>Hi</p>"),
            ("", "<p>Hi</p>"),
        ] {
            let html = format!("{before}{after}");
            assert_eq!(&html[..start_of_visible_content(&html)], before);
        }
    }
}
