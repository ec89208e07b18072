//! Layouts: the header, footer, colour and sender that several templates share.

use super::PartEvaluator;
use super::colour::Colour;
use super::error::{Part, SyntaxError};
use super::header::{HeaderName, Sections};
use super::markdown::Format;
use super::mjml::MjmlLayout;
use super::sender::Addresses;
use sojourn_journey::language::template::html::{self, Token};
use sojourn_journey::language::template::{
    Syntax, Template, TextWithValueMarkers, escape_html, has_tags,
};

/// The placeholder that authors write for the message.
pub(super) const CONTENT_PLACEHOLDER: &str = "{{ content }}";
/// Stands for the message in a rendered layout. Unicode reserves this character for internal use.
pub(super) const CONTENT_MARKER: &str = "\u{FDD2}";
const FONT: &str = "font-family:Arial,Helvetica,sans-serif";
const PRESENTATION_TABLE_TAG: &str =
    "table role=\"presentation\" cellpadding=\"0\" cellspacing=\"0\" border=\"0\"";

/// A parsed layout: a text without a subject, with `{{ content }}` between its header and its
/// footer.
#[derive(Debug)]
pub struct Layout {
    pub(super) addresses: Addresses,
    pub(super) colour: Option<Colour>,
    body: LayoutBody,
    pub(super) format: Format,
    /// For MJML, the elements that `body` was compiled from.
    pub(super) mjml: Option<MjmlLayout>,
}

#[derive(Debug)]
enum LayoutBody {
    /// The header and footer of a layout that was saved before level 9.
    Halves([Template; 2]),
    /// One Liquid template for the whole layout, so that a tag such as `{% if %}` can enclose
    /// `{{ content }}`.
    Whole(Template),
}

impl Layout {
    pub(super) fn read(sections: &Sections<'_>, is_mjml: bool) -> Result<Layout, SyntaxError> {
        let body = sections.body();
        let Some((before, after)) = split_at_slot(&body) else {
            return Err(format!(
                "there is no `Subject: …` line at the top, which a template needs, and no `{CONTENT_PLACEHOLDER}`, which a layout needs"
            ).into());
        };
        if split_at_slot(after).is_some() && !has_tags(&body) {
            return Err(format!("a layout can have `{CONTENT_PLACEHOLDER}` only once").into());
        }
        for key in [HeaderName::Layout, HeaderName::Language, HeaderName::Preheader] {
            if sections.get(key).is_some() {
                return Err(format!("a layout cannot have a `{}:` line", key.name()).into());
            }
        }

        let mut mjml = None;
        let (format, body) = if is_mjml {
            let source = sections.parse_body(&["content"], |_| (Part::Unspecified, "the text"))?;
            let (elements, html) = MjmlLayout::compile(&source, sections.first_body_line())?;
            mjml = Some(elements);
            (Format::Document, LayoutBody::Whole(html))
        } else if sections.syntax == Syntax::Liquid {
            let header_lines = before.matches('\n').count() + 1;
            let part = |line| {
                if line > header_lines {
                    (Part::Footer, "the footer")
                } else {
                    (Part::Unspecified, "the header")
                }
            };
            let whole = sections.parse_body(&["content"], part)?;
            (Format::detect(&whole, Syntax::Liquid), LayoutBody::Whole(whole))
        } else {
            let parse = |part: &str, text: &str| {
                Template::parse(text).map_err(|why| format!("{part} {}", why.message))
            };
            let halves = [parse("the header", before)?, parse("the footer", after)?];
            let start = before.trim_start().to_ascii_lowercase();
            let format = if start.starts_with("<!doctype") || start.starts_with("<html") {
                Format::Document
            } else {
                Format::EarlierMarkdown
            };
            (format, LayoutBody::Halves(halves))
        };

        Ok(Layout {
            addresses: Addresses::read(sections)?,
            colour: sections.colour()?,
            body,
            format,
            mjml,
        })
    }

    /// The elements that an MJML template is compiled with.
    pub(super) fn for_mjml_template(&self) -> Result<&MjmlLayout, String> {
        self.mjml.as_ref().filter(|mjml| mjml.can_hold_template_sections()).ok_or_else(|| {
            format!("an MJML template needs an MJML layout with `{CONTENT_PLACEHOLDER}` directly inside <mj-body> or <mj-wrapper>; give the template such a layout, or none")
        })
    }

    pub(super) fn parts(&self) -> &[Template] {
        match &self.body {
            LayoutBody::Halves(halves) => halves,
            LayoutBody::Whole(whole) => std::slice::from_ref(whole),
        }
    }

    /// The HTML of the header and the footer, with expressions left unevaluated.
    pub(super) fn unfilled_header_and_footer(&self) -> [String; 2] {
        let colour = self.colour.unwrap_or_default();
        let render = |marked: &TextWithValueMarkers, text: &str| {
            self.format.render(marked, text, colour).unwrap_or_default().html
        };
        match &self.body {
            LayoutBody::Halves(halves) => {
                halves.each_ref().map(Template::marked_source).map(|half| render(&half, &half.text))
            }
            LayoutBody::Whole(whole) => {
                let marked = whole.marked_source();
                let slot = super::marker_texts(&marked)
                    .find(|(_, written)| split_at_slot(written).is_some());
                let (before, after) = slot
                    .and_then(|(marker, _)| marked.text.split_once(marker))
                    .unwrap_or((marked.text.as_str(), ""));
                [before, after].map(|half| render(&marked, half))
            }
        }
    }

    /// The layout's HTML, with expressions left unevaluated.
    pub fn unfilled_html(&self) -> String {
        let style = Style { colour: self.colour.unwrap_or_default(), right_to_left: false };
        let [before, after] = self.unfilled_header_and_footer();
        self.assemble(&before, CONTENT_PLACEHOLDER, &after, style)
    }

    /// The HTML document around a message.
    pub(super) fn wrap(
        &self,
        content: &str,
        style: Style,
        values: &mut PartEvaluator<'_>,
    ) -> Result<String, String> {
        let [before, after] = match &self.body {
            LayoutBody::Halves([before, after]) => {
                [values.render_marked(before)?, values.render_marked(after)?]
                    .map(|half| values.render_html(self.format, &half, &half.text, style.colour))
            }
            LayoutBody::Whole(whole) => self.render_around_slot(whole, style, values)?.map(Ok),
        };
        Ok(self.assemble(&before?, content, &after?, style))
    }

    /// The HTML document around an MJML template's sections. `frame` is this layout as it was
    /// compiled for that template.
    pub(super) fn wrap_sections(
        &self,
        frame: &Template,
        sections: &str,
        values: &mut PartEvaluator<'_>,
    ) -> Result<String, String> {
        Ok(self.render_around_slot(frame, Style::default(), values)?.join(sections))
    }

    /// The HTML before and after `{{ content }}`.
    fn render_around_slot(
        &self,
        whole: &Template,
        style: Style,
        values: &mut PartEvaluator<'_>,
    ) -> Result<[String; 2], String> {
        let marked = values.render_marked_with(whole, &[("content", CONTENT_MARKER)])?;
        let halves = marked.text.split_once(CONTENT_MARKER);
        let Some((before, after)) = halves.filter(|(_, after)| !after.contains(CONTENT_MARKER))
        else {
            return Err(format!(
                "the layout must print `{CONTENT_PLACEHOLDER}` exactly once: check the tags around it"
            ));
        };
        Ok([
            values.render_html(self.format, &marked, before, style.colour)?,
            values.render_html(self.format, &marked, after, style.colour)?,
        ])
    }

    fn assemble(&self, before: &str, content: &str, after: &str, style: Style) -> String {
        if self.mjml.is_some() && style.right_to_left {
            // An `mj-text` sets its own alignment, which `dir` alone would not override.
            format!("{before}<div dir=\"rtl\" style=\"text-align:right\">\n{content}</div>{after}")
        } else if self.format == Format::Document {
            [before, &style.wrap_with_direction(content), after].concat()
        } else {
            centred_column_html(before, content, after, style)
        }
    }
}

/// The appearance of one message.
#[derive(Clone, Copy, Default)]
pub(super) struct Style {
    pub colour: Colour,
    pub right_to_left: bool,
}

impl Style {
    /// Wraps right-to-left content in a `<div dir="rtl">`, because webmail clients strip the root
    /// element along with its `dir`.
    fn wrap_with_direction(self, content: &str) -> String {
        if self.right_to_left {
            format!("<div dir=\"rtl\">\n{content}</div>\n")
        } else {
            content.to_owned()
        }
    }
}

/// The document of a message without a layout.
pub(super) fn default_document(content: &str, style: Style) -> String {
    let content = style.wrap_with_direction(content);
    format!("<!DOCTYPE html>\n<html><body>\n{content}</body></html>\n")
}

/// A centred column of at most 600 pixels. Some clients drop the style sheet, so everything
/// essential is inline, and Outlook for Windows, which ignores `max-width`, gets a table of fixed
/// width.
fn centred_column_html(header: &str, content: &str, footer: &str, style: Style) -> String {
    let colour = style.colour;
    let (direction, start, cell_padding) = if style.right_to_left {
        (" dir=\"rtl\"", "right", "6px 0 6px 16px")
    } else {
        ("", "left", "6px 16px 6px 0")
    };
    let ink = colour.readable_on_white();

    let row = |class: &str, style: &str, html: &str| match html.trim() {
        "" => String::new(),
        _ => format!("<tr><td class=\"{class}\" style=\"{FONT};{style}\">\n{html}</td></tr>\n"),
    };
    let header_style = format!(
        "background-color:#ffffff;padding:28px 32px 0;font-size:20px;font-weight:bold;color:{ink}"
    );
    let rows = [
        row("header", &header_style, header),
        row(
            "content",
            "background-color:#ffffff;padding:12px 32px 20px;font-size:16px;line-height:1.5;color:#1f2937",
            content,
        ),
        row(
            "footer",
            "padding:8px 32px;font-size:13px;line-height:1.5;color:#5b6472;text-align:center",
            footer,
        ),
    ]
    .concat();

    format!(
        "<!DOCTYPE html>
<html><head>
<meta charset=\"utf-8\">
<meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">
<style>
img {{ max-width: 100%; height: auto; border: 0 }}
.header h1, .header h2, .header p {{ margin: 0; font-size: 20px }}
.header a {{ color: {ink}; text-decoration: none }}
.content a {{ color: {ink} }}
.content h1 {{ font-size: 24px; line-height: 1.25 }}
.content h2 {{ font-size: 20px; line-height: 1.25 }}
.content > table {{ border-collapse: collapse }}
.content > table th, .content > table td {{ padding: {cell_padding} }}
.footer a {{ color: #5b6472 }}
@media (max-width: 480px) {{
.header, .content, .footer {{ padding-left: 16px !important; padding-right: 16px !important }}
.content > table {{ font-size: 14px }}
.content > table th, .content > table td {{ padding: 6px 4px }}
}}
</style>
</head><body style=\"margin:0;padding:0;background-color:#f3f4f6\">
<{PRESENTATION_TABLE_TAG} width=\"100%\" style=\"background-color:#f3f4f6\"><tr><td align=\"center\" style=\"padding:24px 8px\">
<!--[if mso]><{PRESENTATION_TABLE_TAG} width=\"600\"><tr><td><![endif]-->
<{PRESENTATION_TABLE_TAG} width=\"100%\" style=\"max-width:600px;border-top:4px solid {colour};text-align:{start}\"{direction}>
{rows}</table>
<!--[if mso]></td></tr></table><![endif]-->
</td></tr></table>
</body></html>
"
    )
}

/// Adds the preview text that mail clients show after the subject. Invisible padding stops them
/// from filling the rest of the preview with the start of the body.
pub(super) fn add_preheader(document: &mut String, preheader: &str) {
    let mut position = 0;
    let mut body_start = None;
    for token in html::tokens(document) {
        position += token.source().len();
        match token {
            Token::Tag(tag) if tag.name == "html" && !tag.closing => body_start = Some(position),
            Token::Tag(tag) if tag.name == "body" => {
                body_start = Some(position);
                break;
            }
            _ => {}
        }
    }
    let hidden = format!(
        "\n<div style=\"display:none;max-height:0;overflow:hidden;mso-hide:all\">{}{}</div>",
        escape_html(preheader),
        "&#847;&zwnj;&nbsp; ".repeat(60)
    );
    document.insert_str(body_start.unwrap_or(0), &hidden);
}

/// The text before and after the first `{{ content }}`.
pub(super) fn split_at_slot(text: &str) -> Option<(&str, &str)> {
    text.match_indices("{{").find_map(|(start, _)| {
        let is_padding = |c: char| c == '-' || c.is_whitespace();
        let rest = text[start + 2..].trim_start_matches(is_padding).strip_prefix("content")?;
        Some((&text[..start], rest.trim_start_matches(is_padding).strip_prefix("}}")?))
    })
}
