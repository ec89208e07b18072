//! Converts a template's Markdown to HTML. The parser sees a marker in place of each value, and the
//! values are inserted afterwards, so customer data is never parsed as Markdown.

use super::colour::Colour;
use super::markdown_cost::parse;
use super::{button, document, gaps};
use crate::address::parse_bare_address;
use pulldown_cmark::{CodeBlockKind, Event, Tag, TagEnd, html};
use sojourn_journey::language::template::html::{Token, tokens};
use sojourn_journey::language::template::{
    Budget, FilledHtml, MARKER_CLOSE, MARKER_OPEN, OverBudget, Syntax, Template,
    TextWithValueMarkers, escape_html, has_tags, url,
};
use std::borrow::Cow;
use std::collections::BTreeSet;

/// HTML elements whose content authors usually indent. Inside them, indentation does not start a
/// Markdown code block.
const CONTAINER_ELEMENTS: [&str; 8] =
    ["table", "div", "center", "section", "article", "ul", "ol", "body"];

/// How the body of a template or layout is read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Format {
    /// Markdown that was saved before feature level 9, in which all indented text is code.
    EarlierMarkdown,
    /// Markdown, in which indented text is code except within HTML.
    Markdown,
    /// Markdown with Liquid tags, in which indented text is never code.
    TaggedMarkdown,
    /// A whole HTML document.
    Document,
}

impl Format {
    pub fn detect(body: &Template, syntax: Syntax) -> Format {
        match syntax {
            Syntax::Placeholders => Format::EarlierMarkdown,
            Syntax::Liquid if document::is_document(&body.marked_source().text) => Format::Document,
            Syntax::Liquid if has_tags(&body.source) => Format::TaggedMarkdown,
            Syntax::Liquid => Format::Markdown,
        }
    }

    /// The HTML of `text`, which is all or part of `marked`, with buttons in `colour`.
    pub fn render(
        self,
        marked: &TextWithValueMarkers,
        text: &str,
        colour: Colour,
    ) -> Result<FilledHtml, OverBudget> {
        marked.fill_html(&self.render_with_markers(marked, text, colour)?)
    }

    /// Like [`Self::render`], but leaves markers in place of the values.
    pub fn render_with_markers<'a>(
        self,
        marked: &TextWithValueMarkers,
        text: &'a str,
        colour: Colour,
    ) -> Result<Cow<'a, str>, OverBudget> {
        let mut text = Cow::Borrowed(text);
        match self {
            Format::Document => return Ok(text),
            Format::TaggedMarkdown => {
                text = gaps::remove_blank_lines_in_tables_and_lists(&text, &marked.budget)?.into()
            }
            Format::EarlierMarkdown | Format::Markdown => {}
        }
        if self != Format::EarlierMarkdown && text.contains("</style>") {
            text = gaps::remove_blank_lines_in_style_sheets(&text).into();
        }
        to_html(marked, self.parse_events(&text, &marked.budget)?, colour).map(Cow::Owned)
    }

    /// Whether indentation turns HTML in this text into code.
    pub fn shows_html_as_code(self, text: &str) -> bool {
        let has_tag = |code: &str| tokens(code).any(|token| matches!(token, Token::Tag(_)));
        self != Format::Document
            && self.parse_events(text, &Budget::default()).unwrap_or_default().windows(2).any(|pair| {
                matches!(pair, [Event::Start(Tag::CodeBlock(CodeBlockKind::Indented)), Event::Text(code)] if has_tag(code))
            })
    }

    fn parse_events<'a>(
        self,
        text: &'a str,
        budget: &Budget,
    ) -> Result<Vec<Event<'a>>, OverBudget> {
        let parsed = parse(text, budget)?;
        if self == Format::EarlierMarkdown {
            return Ok(parsed);
        }

        let mut parser = parsed.into_iter();
        let mut events = Vec::with_capacity(parser.len());
        let mut open = 0;
        while let Some(event) = parser.next() {
            let is_indented =
                matches!(event, Event::Start(Tag::CodeBlock(CodeBlockKind::Indented)));
            if !is_indented || (open <= 0 && self != Format::TaggedMarkdown) {
                open += container_depth_change(&event);
                events.push(event);
                continue;
            }

            // The event that ends this loop is the code block's end tag, which is deliberately
            // dropped too.
            while let Some(Event::Text(code)) = parser.next() {
                let flush: String =
                    code.lines().flat_map(|line| [line.trim_start(), "\n"]).collect();
                let added = events.len();
                if open > 0 && flush.starts_with('<') {
                    events.push(Event::Html(code))
                } else {
                    events.extend(
                        parse(&flush, budget)?
                            .into_iter()
                            .map(|event| -> Event<'a> { event.into_static() }),
                    )
                }
                open += events[added..].iter().map(container_depth_change).sum::<isize>();
            }
        }
        Ok(events)
    }
}

/// Whether a text is nothing but blocks of HTML, which Markdown leaves alone.
pub(super) fn is_only_html(text: &str) -> bool {
    let is_markdown =
        |event: &Event<'_>| matches!(event, Event::Start(tag) if *tag != Tag::HtmlBlock);
    parse(text, &Budget::default()).is_ok_and(|events| !events.iter().any(is_markdown))
}

/// The number of containers that an event opens, less those that it closes.
fn container_depth_change(event: &Event<'_>) -> isize {
    let (Event::Html(html) | Event::InlineHtml(html)) = event else {
        return 0;
    };
    let changes = tokens(html).map(|token| match token {
        Token::Tag(tag) if CONTAINER_ELEMENTS.contains(&tag.name.as_str()) => {
            if tag.closing {
                -1
            } else {
                1
            }
        }
        _ => 0,
    });
    changes.sum()
}

/// Renders Markdown events as HTML, with buttons and autolinks. Unlike CommonMark, this keeps every
/// line break, as people expect in an email.
fn to_html(
    marked: &TextWithValueMarkers,
    parsed: Vec<Event<'_>>,
    colour: Colour,
) -> Result<String, OverBudget> {
    // Collect autolinks from the source text, so that brackets which the author escaped are
    // excluded.
    let autolinks = autolink_candidates(&marked.text).map(|(_, inner)| inner).collect();

    let mut events = Vec::with_capacity(parsed.len());
    // The number of open elements that cannot contain a link.
    let mut no_links = 0_usize;
    for event in parsed {
        match &event {
            Event::Start(Tag::Link { .. } | Tag::Image { .. } | Tag::CodeBlock(_)) => no_links += 1,
            Event::End(TagEnd::Link | TagEnd::Image | TagEnd::CodeBlock) => no_links -= 1,
            _ => {}
        }
        match event {
            Event::SoftBreak => events.push(Event::HardBreak),
            Event::Text(text) if no_links == 0 => {
                let after_button = text
                    .strip_prefix(button::LINK_SUFFIX)
                    .filter(|_| button::convert_last_link(&mut events, colour));
                marked.budget.spend(after_button.map_or(0, |_| button::RENDER_COST_BYTES))?;
                push_autolinks(marked, &autolinks, after_button.unwrap_or(&text), &mut events)?;
            }
            other => events.push(other),
        }
    }

    let mut body = String::with_capacity(marked.text.len());
    html::push_html(&mut body, events.into_iter());
    // Restore the markers in link destinations, which the HTML writer has percent-encoded.
    if body.contains('%') {
        for marker in [MARKER_OPEN, MARKER_CLOSE].map(String::from) {
            body = body.replace(&url::normalize(&marker), &marker);
        }
    }
    Ok(body)
}

/// Finds possible autolinks such as `<{{ vars.url }}>`: words in angle brackets that contain a
/// value's marker. Yields the offset of each `<` and the word.
fn autolink_candidates(text: &str) -> impl Iterator<Item = (usize, &str)> {
    text.match_indices('<').filter_map(|(start, _)| {
        let rest = &text[start + 1..];
        let end = rest.find(|c: char| c == '<' || c == '>' || c.is_whitespace())?;
        let (inner, after) = rest.split_at(end);
        (after.starts_with('>') && inner.contains(MARKER_OPEN)).then_some((start, inner))
    })
}

/// Appends `text` to `events`, turning each `<{{ vars.url }}>` into a link. The parser cannot do
/// this itself: it recognises an autolink by its scheme, and sees only a marker in place of the
/// URL.
fn push_autolinks(
    marked: &TextWithValueMarkers,
    autolinks: &BTreeSet<&str>,
    text: &str,
    events: &mut Vec<Event<'_>>,
) -> Result<(), OverBudget> {
    let plain = |text: &str| Event::Text(text.to_owned().into());
    let mut copied = 0;
    for (start, inner) in autolink_candidates(text).filter(|(_, inner)| autolinks.contains(inner)) {
        let label = escape_html(inner);
        let href = if url::has_safe_link_scheme(&marked.fill_url(inner)?) {
            label.clone()
        } else if parse_bare_address(&marked.fill_verbatim(inner)?).is_some() {
            format!("mailto:{label}")
        } else {
            continue;
        };
        events.push(plain(&text[copied..start]));
        events.push(Event::InlineHtml(format!("<a href=\"{href}\">{label}</a>").into()));
        copied = start + inner.len() + 2;
    }
    events.push(plain(&text[copied..]));
    Ok(())
}
