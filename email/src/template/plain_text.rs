//! The text part of a message, generated from its HTML: the same words, lines and links, without
//! markup.
//!
//! `html2text` would change every text part, because it lays text out for a terminal: it draws
//! tables, which emails use for their layout, and puts links in footnotes. It also builds the whole
//! tree and text before the rendering budget could stop it.

use super::button;
use crate::entities::decode;
use sojourn_journey::customers::contact::message::{
    PREFERENCES_URL, UNSUBSCRIBE_URL, subscribe_topic,
};
use sojourn_journey::language::template::html::{self, Tag, Token};
use sojourn_journey::language::template::{Budget, OverBudget, url};

/// Elements that are followed by an empty line.
const PARAGRAPH_ELEMENTS: [&str; 9] = ["p", "h1", "h2", "h3", "h4", "h5", "h6", "table", "dl"];
/// Elements that take their own lines.
const LINE_ELEMENTS: [&str; 11] = [
    "div", "tr", "dt", "dd", "center", "address", "header", "footer", "section", "article",
    "caption",
];
/// Elements without an end tag.
const VOID_ELEMENTS: [&str; 7] = ["br", "hr", "img", "meta", "link", "input", "col"];

pub(super) fn from_html(html: &str, budget: &Budget) -> Result<String, OverBudget> {
    let mut writer = Writer { budget: budget.clone(), ..Writer::default() };
    for token in html::tokens(html) {
        match token {
            // Skip Outlook-only markup up to `[endif]`, because it duplicates the content for other
            // clients.
            Token::Comment(comment) if comment.contains("[endif]") => writer.outlook_only = false,
            // These forms close a conditional comment early, so clients other than Outlook do show
            // what follows.
            Token::Comment("<!-->" | "<!-- -->" | "<!---->") => writer.outlook_only = false,
            Token::Comment(comment) => {
                writer.outlook_only |= comment.starts_with("<!--[if") && !comment.contains("[if !");
            }
            _ if writer.outlook_only => {}
            Token::Tag(tag) if writer.track_hidden_element(&tag) => {}
            Token::Tag(tag) => writer.write_tag(&tag)?,
            Token::Text(text) if writer.hidden.is_none() => writer.write_text(&decode(text))?,
            Token::Text(_) | Token::RawText(_) => {}
        }
    }
    let mut text = writer.out.trim_end().to_owned();
    text.push('\n');
    Ok(text)
}

/// Whether `c` is a blank or invisible character of the kind that emails use to fill empty cells
/// and pad preheaders.
fn is_spacer(c: char) -> bool {
    c.is_whitespace() || matches!(c, '\u{AD}' | '\u{34F}' | '\u{200B}'..='\u{200D}' | '\u{FEFF}')
}

fn is_hiding_style(style: &str) -> bool {
    let style = style.to_ascii_lowercase();
    let has = |property: &str, value: &str| {
        let mut rules = style.split([';', '!']).filter_map(|r| r.split_once(':'));
        style.contains(property)
            && rules.any(|(p, v)| p.trim() == property && v.trim().trim_end_matches("px") == value)
    };
    has("display", "none") || (has("max-height", "0") && has("overflow", "hidden"))
}

#[derive(Default)]
struct Writer {
    budget: Budget,
    out: String,
    /// Line breaks to write before the next word.
    breaks: usize,
    /// A space or cell separator to write before the next word, unless that starts a line.
    gap: &'static str,
    /// The marker of a list item that has no text yet.
    bullet: Option<String>,
    /// The open lists, each with its next number if it is ordered.
    lists: Vec<Option<u64>>,
    quotes: usize,
    preformatted: bool,
    /// The open link's URL, and where its label starts in `out`.
    link: Option<(String, usize)>,
    /// Whether the open link is a button.
    button: bool,
    /// Whether a button has just ended its line.
    after_button: bool,
    /// While inside a hidden element: its tag name, and the nesting depth of tags with that name.
    hidden: Option<(String, usize)>,
    outlook_only: bool,
}

impl Writer {
    /// Tracks hidden elements, and returns whether this tag belongs to one.
    fn track_hidden_element(&mut self, tag: &Tag<'_>) -> bool {
        if let Some((name, open)) = &mut self.hidden {
            if *name == tag.name {
                *open = if tag.closing { *open - 1 } else { *open + 1 };
            }
            if *open == 0 {
                self.hidden = None;
            }
            return true;
        }
        let hidden = tag.attribute("style").is_some_and(is_hiding_style)
            || tag.attribute("hidden").is_some();
        if hidden && !VOID_ELEMENTS.contains(&tag.name.as_str()) {
            self.hidden = Some((tag.name.clone(), 1));
        }
        hidden
    }

    fn write_tag(&mut self, tag: &Tag<'_>) -> Result<(), OverBudget> {
        match (tag.name.as_str(), tag.closing) {
            ("br", _) if self.after_button => self.after_button = false,
            ("br", _) => self.breaks += 1,
            ("hr", _) => {
                self.break_lines(2);
                self.write_word("---")?;
                self.break_lines(2);
            }
            ("img", _) => self.write_text(&decode(tag.attribute("alt").unwrap_or_default()))?,
            ("a", false) => {
                self.end_link()?;
                // Separate adjacent links, as in a row of icons, so that a label does not run into
                // the previous URL.
                if self.gap.is_empty() && self.out.ends_with(')') {
                    self.gap = " ";
                }
                let href = tag
                    .attribute("href")
                    .map(|h| url::normalize(&decode(h)))
                    .filter(|href| !href.is_empty() && !href.starts_with('#'));
                self.link = href.map(|href| (href, self.out.len()));
                self.button = tag.attribute("class") == Some(button::BUTTON_CLASS);
            }
            ("a", true) => self.end_link()?,
            ("ul" | "ol", false) => {
                self.break_lines(if self.lists.is_empty() { 2 } else { 1 });
                let start = tag.attribute("start").and_then(|n| n.parse().ok());
                self.lists.push((tag.name == "ol").then(|| start.unwrap_or(1)));
            }
            ("ul" | "ol", true) => {
                self.lists.pop();
                self.break_lines(if self.lists.is_empty() { 2 } else { 1 });
            }
            ("li", false) => {
                self.break_lines(1);
                self.bullet = Some(match self.lists.last_mut() {
                    Some(Some(next)) => {
                        let number = std::mem::replace(next, next.saturating_add(1));
                        format!("{number}. ")
                    }
                    _ => "- ".to_owned(),
                });
            }
            ("td" | "th", true) => self.gap = " | ",
            ("blockquote", closing) => {
                self.break_lines(2);
                self.quotes = if closing { self.quotes.saturating_sub(1) } else { self.quotes + 1 };
            }
            ("pre", closing) => {
                self.break_lines(2);
                self.preformatted = !closing;
            }
            (name, _) if PARAGRAPH_ELEMENTS.contains(&name) => self.break_lines(2),
            (name, _) if LINE_ELEMENTS.contains(&name) => self.break_lines(1),
            _ => {}
        }
        Ok(())
    }

    fn break_lines(&mut self, count: usize) {
        self.breaks = self.breaks.max(count);
    }

    fn write_text(&mut self, text: &str) -> Result<(), OverBudget> {
        let preformatted = self.preformatted;
        let is_separator = |c: char| c == '\n' || (!preformatted && c.is_ascii_whitespace());
        for (n, word) in text.split(is_separator).enumerate() {
            if n > 0 && preformatted {
                self.breaks += 1;
            } else if n > 0 && self.gap.is_empty() {
                self.gap = " ";
            }
            if !preformatted && !word.is_empty() && word.chars().all(is_spacer) {
                if self.gap.is_empty() {
                    self.gap = " ";
                }
            } else if !word.is_empty() {
                self.write_word(word)?;
            }
        }
        Ok(())
    }

    fn write_word(&mut self, word: &str) -> Result<(), OverBudget> {
        let breaks = std::mem::take(&mut self.breaks);
        let gap = std::mem::take(&mut self.gap);
        self.budget.spend_on_output(breaks + gap.len() + word.len())?;
        self.after_button = false;
        let label_starts = self.link.as_ref().is_some_and(|l| l.1 == self.out.len());
        if breaks > 0 || self.out.is_empty() {
            if !self.out.is_empty() {
                self.out.push_str(&"\n".repeat(breaks));
            }
            let bullet = self.bullet.take();
            let depth = self.lists.len().saturating_sub(bullet.iter().len());
            self.budget.spend_on_output(
                2 * (self.quotes + depth) + bullet.as_ref().map_or(0, String::len),
            )?;
            self.out.push_str(&"> ".repeat(self.quotes));
            self.out.push_str(&"  ".repeat(depth));
            self.out.push_str(&bullet.unwrap_or_default());
        } else {
            self.out.push_str(gap);
        }
        if let Some((_, start)) = self.link.as_mut().filter(|_| label_starts) {
            *start = self.out.len();
        }
        self.out.push_str(word);
        Ok(())
    }

    /// Closes the open link by writing its URL after the label, unless the label is already that
    /// URL.
    fn end_link(&mut self) -> Result<(), OverBudget> {
        let Some((href, start)) = self.link.take() else {
            return Ok(());
        };
        self.budget.spend_on_output(href.len())?;
        let label = &self.out[start..];
        let says_it = |scheme: &str| url::normalize(&format!("{scheme}{label}")) == href;
        // Placeholder links must keep their brackets, by which they are found and replaced later.
        let is_placeholder =
            href == UNSUBSCRIBE_URL || href == PREFERENCES_URL || subscribe_topic(&href).is_some();
        if !is_placeholder && says_it("") {
            self.out.truncate(start);
            self.out.push_str(&href);
        } else if label.is_empty() {
            self.write_word(&format!("({href})"))?;
        } else if self.button && !is_placeholder {
            // The URL ends its line, so nothing can be mistaken for a part of it.
            let colon = if label.ends_with([':', '.', '!', '?']) { "" } else { ":" };
            self.out.push_str(&format!("{colon} {href}"));
            self.break_lines(1);
            self.after_button = true;
        } else if !says_it("mailto:") && !says_it("tel:") {
            self.out.push_str(&format!(" ({href})"));
        }
        Ok(())
    }
}
