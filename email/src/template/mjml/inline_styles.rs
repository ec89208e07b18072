//! Sends `<mj-style inline="inline">` as style sheets that rank as the inlined styles would.
//!
//! Inlining needs the final HTML, which exists only after Liquid has run for each reader. The `mjml`
//! package's inliner also drops `!important`, so its result ranks like this, from the weakest:
//!
//! | Declaration | How the style sheets achieve that |
//! | --- | --- |
//! | In an ordinary sheet | |
//! | In an inline sheet | A copy of its rule has a more specific selector. |
//! | In a `style` attribute | |
//! | Important, in an inline sheet | |
//! | Important, in an ordinary sheet | A copy of the sheet is in a cascade layer. |
//!
//! Each copy has its own `<style>` element, so a mail client that rejects it keeps the others.

use super::Element;
use sojourn_journey::language::template::html::{self, Token};

/// Matches every element, and outweighs any selector with fewer than four IDs.
const SPECIFICITY_BOOST: &str = ":not(#_#_#_#_)";
/// Matches the tables that have no `text-align` of their own.
const UNALIGNED_TABLE: &str = ":is(table):not([style*=text-align])";
/// An inliner skips the selectors that have these, because an attribute cannot express them.
const UNINLINABLE_PSEUDO_SELECTORS: [&str; 11] = [
    "::",
    ":-",
    ":hover",
    ":active",
    ":focus",
    ":visited",
    ":link",
    ":before",
    ":after",
    ":first-line",
    ":first-letter",
];

const SENT_AS_SHEET_WARNING: &str = "<mj-style inline=\"inline\"> is sent as a style sheet, which \
    some mail clients ignore: put essential styles in attributes";
const LEFT_OUT_WARNING: &str = "media queries, other @ rules and selectors such as `:hover` cannot \
    be inlined, and are left out: move them to an <mj-style> without `inline`";

/// A part of a style sheet.
enum Item {
    Rule {
        selectors: Vec<String>,
        declarations: String,
    },
    /// A Liquid tag between rules.
    Liquid(String),
}

/// The inline style sheets of a document.
#[derive(Default)]
pub(super) struct InlineStyles {
    items: Vec<Item>,
    has_dropped_rules: bool,
}

pub(super) fn is_inline_style(element: &Element) -> bool {
    element.name == "mj-style" && element.attribute("inline") == "inline"
}

pub(super) fn warnings(head: &[Element]) -> Vec<String> {
    let styles = InlineStyles::from_head(head);
    let found = [
        (!styles.items.is_empty()).then_some(SENT_AS_SHEET_WARNING),
        styles.has_dropped_rules.then_some(LEFT_OUT_WARNING),
    ];
    found.into_iter().flatten().map(str::to_owned).collect()
}

impl InlineStyles {
    pub fn from_head(head: &[Element]) -> InlineStyles {
        let mut styles = InlineStyles::default();
        for element in head.iter().filter(|element| is_inline_style(element)) {
            styles.add_sheet(&without_comments(&element.content));
        }
        styles
    }

    /// The rules as they were written, which must come before the document's other `mj-style`
    /// elements. A media query then wins a tie in the mail clients that reject the copies.
    pub fn plain_sheet(&self) -> Option<Element> {
        (!self.items.is_empty()).then(|| Element::with_content("mj-style", &self.to_css("")))
    }

    /// Adds the copies that correct the ranking to the end of a compiled document's head.
    pub fn add_ranking_sheets(&self, mut document: String) -> String {
        if self.items.is_empty() {
            return document;
        }

        let boosted = self.to_css(SPECIFICITY_BOOST);
        let mut sheets = format!("<style type=\"text/css\">{boosted}</style>");
        sheets.extend(self.table_alignment_sheet());
        if is_important(&boosted) {
            sheets.extend(layered_copies(&document, &self.to_css("")));
        }

        // Outlook for Windows supports neither kind of copy.
        let hidden_from_outlook = format!("<!--[if !mso]><!-->{sheets}<!--<![endif]-->");
        if let Some(end) = document.find("</head>") {
            document.insert_str(end, &hidden_from_outlook);
        }
        document
    }

    /// The inliner copies a table's `text-align` to its attribute `align`, which places the table
    /// itself. Like that attribute, a rule in a layer yields to every other rule.
    fn table_alignment_sheet(&self) -> Option<String> {
        let items = Vec::from_iter(self.items.iter().filter_map(|item| match item {
            Item::Rule { selectors, declarations } => Some(Item::Rule {
                declarations: table_placement(declarations)?.to_owned(),
                selectors: selectors.clone(),
            }),
            Item::Liquid(tag) => Some(Item::Liquid(tag.clone())),
        }));
        let has_rules = items.iter().any(|item| matches!(item, Item::Rule { .. }));

        let css = InlineStyles { items, has_dropped_rules: false }.to_css(UNALIGNED_TABLE);
        has_rules.then(|| format!("<style type=\"text/css\">@layer tables {{ {css} }}</style>"))
    }

    fn to_css(&self, selector_suffix: &str) -> String {
        let lines = self.items.iter().map(|item| match item {
            Item::Rule { selectors, declarations } => {
                let each = selectors.iter().map(|selector| format!("{selector}{selector_suffix}"));
                format!("{} {{ {declarations} }}", Vec::from_iter(each).join(", "))
            }
            Item::Liquid(tag) => tag.clone(),
        });
        Vec::from_iter(lines).join("\n")
    }

    fn add_sheet(&mut self, css: &str) {
        let mut rest = css.trim_start();
        while !rest.is_empty() {
            let after = if rest.starts_with("{%") {
                let (tag, after) = rest.split_at(token_length(rest));
                self.items.push(Item::Liquid(tag.to_owned()));
                after
            } else {
                self.add_rule(rest)
            };
            rest = after.trim_start();
        }
    }

    /// Reads the rule at the start of `css`, and returns the text after it.
    fn add_rule<'a>(&mut self, css: &'a str) -> &'a str {
        let (prelude, end, after) = split_at_top_level(css, &['{', ';', '}']);
        if end != Some('{') {
            // This is a statement such as `@import`, or stray punctuation.
            self.has_dropped_rules |= prelude.starts_with('@');
            return after;
        }

        let (declarations, _, after) = split_at_top_level(after, &['}']);
        let mut selectors = Vec::new();
        let mut list = prelude;
        while !list.trim().is_empty() {
            let (selector, _, others) = split_at_top_level(list, &[',']);
            if prelude.starts_with('@') || !can_inline(selector) {
                self.has_dropped_rules = true;
            } else if !selector.trim().is_empty() {
                selectors.push(selector.trim().to_owned());
            }
            list = others;
        }

        if !selectors.is_empty() {
            let declarations = Vec::from_iter(declarations.lines().map(str::trim)).join(" ");
            self.items.push(Item::Rule { selectors, declarations: declarations.trim().to_owned() });
        }
        after
    }
}

/// The declarations that have the effect of `align` on a table, if these set `text-align`.
fn table_placement(declarations: &str) -> Option<&'static str> {
    let declarations = declarations.to_ascii_lowercase();
    let mut pairs = declarations.split(';').filter_map(|one| one.split_once(':'));
    let (_, value) = pairs.rfind(|(name, _)| name.trim() == "text-align")?;
    match value.split('!').next()?.trim() {
        "left" => Some("float: left; margin-inline: 0"),
        "right" => Some("float: right; margin-inline: 0"),
        "center" => Some("float: none; margin-inline: auto"),
        _ => None,
    }
}

fn is_important(css: &str) -> bool {
    css.to_ascii_lowercase().contains("important")
}

fn can_inline(selector: &str) -> bool {
    // The value in an attribute selector can have any text.
    let parts = selector.split('[').map(|part| part.rsplit(']').next().unwrap_or_default());
    let outside_brackets = String::from_iter(parts).to_ascii_lowercase();
    !UNINLINABLE_PSEUDO_SELECTORS.iter().any(|pseudo| outside_brackets.contains(pseudo))
}

/// Copies of the head's style sheets that have important declarations, apart from `plain`. In a
/// layer, these outrank every other sheet's, and the remaining declarations outrank none.
fn layered_copies(document: &str, plain: &str) -> Vec<String> {
    let mut copies = Vec::new();
    let mut start_tag = "";
    // A sheet that only Outlook or only some readers get must not be copied for everyone.
    let mut is_for_outlook = false;
    let mut open_liquid_blocks = 0;
    for token in html::tokens(document) {
        match token {
            Token::Tag(tag) if tag.name == "body" => break,
            Token::Tag(tag) => start_tag = if tag.name == "style" { tag.source } else { "" },
            Token::Comment(comment) => {
                is_for_outlook = comment.starts_with("<!--[if") && !comment.contains("!mso");
            }
            Token::Text(text) => open_liquid_blocks += liquid_depth_change(text),
            Token::RawText(css) => {
                let is_for_everyone = !is_for_outlook && open_liquid_blocks <= 0;
                if is_for_everyone && !start_tag.is_empty() && css != plain && is_important(css) {
                    copies.push(format!("{start_tag}@layer sheets {{ {css} }}</style>"));
                }
            }
        }
    }
    copies
}

/// The Liquid conditions that a text opens, less those that it closes.
fn liquid_depth_change(text: &str) -> i32 {
    let tags = text.split("{%").skip(1).map(|tag| tag.trim_start_matches(['-', ' ']));
    let change = |tag: &str| match tag.split([' ', '%', '-']).next() {
        Some("if" | "unless" | "case") => 1,
        Some("endif" | "endunless" | "endcase") => -1,
        _ => 0,
    };
    tags.map(change).sum()
}

/// The length of the Liquid, comment, string, URL or character at the start of `css`.
fn token_length(css: &str) -> usize {
    let through = |start: usize, end: &str| {
        css[start..].find(end).map_or(css.len(), |at| start + at + end.len())
    };
    match css.as_bytes() {
        [b'{', b'{', ..] => through(2, "}}"),
        [b'{', b'%', ..] => through(2, "%}"),
        [b'/', b'*', ..] => through(2, "*/"),
        [b'u', b'r', b'l', b'(', next, ..] if !b"\"' {".contains(next) => through(4, ")"),
        [b'\\', ..] => css.chars().take(2).map(char::len_utf8).sum(),
        [quote @ (b'"' | b'\''), ..] => string_length(css, char::from(*quote)),
        _ => css.chars().next().map_or(0, char::len_utf8),
    }
}

/// The length of the string at the start of `css`. It also ends at a line break.
fn string_length(css: &str, quote: char) -> usize {
    let mut at = 1;
    while let Some(next) = css[at..].chars().next() {
        if next == quote || next == '\n' {
            return at + 1;
        }
        at += if matches!(next, '\\' | '{') { token_length(&css[at..]) } else { next.len_utf8() };
    }
    at
}

fn tokens(mut css: &str) -> impl Iterator<Item = &str> {
    std::iter::from_fn(move || {
        let (token, rest) = css.split_at(token_length(css));
        css = rest;
        (!token.is_empty()).then_some(token)
    })
}

fn without_comments(css: &str) -> String {
    tokens(css).filter(|token| !token.starts_with("/*")).collect()
}

/// Splits at the first of these characters that is outside any brackets, and also returns it.
fn split_at_top_level<'a>(css: &'a str, ends: &[char]) -> (&'a str, Option<char>, &'a str) {
    let mut depth = 0_usize;
    let mut at = 0;
    for token in tokens(css) {
        let single = token.chars().next().filter(|_| token.len() == 1);
        match single {
            Some(end) if depth == 0 && ends.contains(&end) => {
                return (&css[..at], Some(end), &css[at + 1..]);
            }
            Some('{' | '(' | '[') => depth += 1,
            Some('}' | ')' | ']') => depth = depth.saturating_sub(1),
            _ => {}
        }
        at += token.len();
    }
    (css, None, "")
}
