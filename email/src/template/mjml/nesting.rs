//! Compiles templates and layouts, alone and together. A template takes its defaults and its width
//! from its layout, so the two are compiled as one document. The HTML is then cut apart again, so that
//! each keeps its own Liquid variables.

use super::cascade::AttributeDefaults;
use super::inline_styles;
use super::parse::{self, DocumentRole};
use super::{CONTENT_SLOT_ELEMENT_NAME, Document, Element, SyntaxError, render};
use crate::entities::decode;
use crate::template::layout::{CONTENT_MARKER, CONTENT_PLACEHOLDER, Layout, split_at_slot};
use parking_lot::Mutex;
use sojourn_journey::language::expr::allowance;
use sojourn_journey::language::template::{Syntax, Template};
use std::sync::{Arc, Weak};

/// Keeps the pictures and tables of a Markdown message in shape.
const MARKDOWN_MESSAGE_CSS: &str = ".sojourn-message img { max-width: 100% } \
    .sojourn-message table th, .sojourn-message table td { padding: 6px 16px 6px 0 }";

/// The elements of an MJML layout.
#[derive(Debug)]
pub(in crate::template) struct MjmlLayout(Arc<Document>);

/// The elements of an MJML template, and its HTML in each layout that it has been rendered in.
#[derive(Debug)]
pub(in crate::template) struct MjmlTemplate {
    document: Document,
    pairs: Mutex<Vec<CachedTemplateInLayout>>,
}

/// A template and a layout that were compiled for each other.
#[derive(Debug)]
pub(in crate::template) struct CompiledTemplateAndLayout {
    pub content: Template,
    /// The HTML document around `{{ content }}`.
    pub frame: Template,
}

#[derive(Debug)]
struct CachedTemplateInLayout {
    layout: Weak<Document>,
    right_to_left: bool,
    compiled: Result<Arc<CompiledTemplateAndLayout>, String>,
}

impl MjmlLayout {
    /// Reads a layout's body, and also returns its HTML around a Markdown message.
    pub fn compile(
        body: &Template,
        first_line: usize,
    ) -> Result<(MjmlLayout, Template), SyntaxError> {
        let document = parse::read(body, first_line, DocumentRole::Layout)?;
        if document.body.descendants(CONTENT_SLOT_ELEMENT_NAME).len() > 1 {
            return Err(format!("an MJML layout can have `{CONTENT_PLACEHOLDER}` only once").into());
        }

        let mut text = Element::with_attribute("mj-text", "css-class", "sojourn-message");
        text.content.push_str(CONTENT_PLACEHOLDER);
        let column = Element::with_children("mj-column", vec![text]);
        let mut filled = document.clone();
        fill_content_slot(&mut filled.body, &[Element::with_children("mj-section", vec![column])]);
        filled.head.insert(0, Element::with_content("mj-style", MARKDOWN_MESSAGE_CSS));

        let html = parse_liquid(&[&document.preamble, &render::to_html(filled)?], &["content"])?;
        if split_at_slot(&html.source).is_none() {
            return Err(format!("the layout never shows `{CONTENT_PLACEHOLDER}`: move it into <mj-body>, outside any comment").into());
        }
        Ok((MjmlLayout(Arc::new(document)), html))
    }

    /// Whether `{{ content }}` is in a place where sections can go.
    pub fn can_hold_template_sections(&self) -> bool {
        !self.0.body.descendants(CONTENT_SLOT_ELEMENT_NAME).is_empty()
    }

    pub fn warnings(&self) -> Vec<String> {
        [unlinked_button_warnings(&self.0), inline_styles::warnings(&self.0.head)].concat()
    }
}

impl MjmlTemplate {
    /// Reads a template's body, and also returns its HTML without a layout.
    pub fn compile(
        body: &Template,
        first_line: usize,
    ) -> Result<(MjmlTemplate, Template), SyntaxError> {
        let document = parse::read(body, first_line, DocumentRole::Template)?;
        let html = parse_liquid(&[&document.preamble, &render::to_html(document.clone())?], &[])?;
        Ok((MjmlTemplate { document, pairs: Mutex::default() }, html))
    }

    /// This template in a layout. Each pair of revisions is compiled once.
    pub fn in_layout(
        &self,
        layout: &Layout,
        right_to_left: bool,
    ) -> Result<Arc<CompiledTemplateAndLayout>, String> {
        let MjmlLayout(layout) = layout.for_mjml_template()?;
        let mut pairs = self.pairs.lock();
        let cached = pairs.iter().find(|pair| {
            pair.layout.as_ptr() == Arc::as_ptr(layout) && pair.right_to_left == right_to_left
        });
        if let Some(pair) = cached {
            return pair.compiled.clone();
        }

        let compiled = compile_with_layout(&self.document, layout, right_to_left)
            .map(Arc::new)
            .map_err(|error| format!("together with the layout, {error}"));
        pairs.retain(|pair| pair.layout.strong_count() > 0);
        pairs.push(CachedTemplateInLayout {
            layout: Arc::downgrade(layout),
            right_to_left,
            compiled: compiled.clone(),
        });
        compiled
    }

    pub fn warnings(&self) -> Vec<String> {
        let document = &self.document;
        [unlinked_button_warnings(document), inline_styles::warnings(&document.head)].concat()
    }
}

fn compile_with_layout(
    template: &Document,
    layout: &Document,
    right_to_left: bool,
) -> Result<CompiledTemplateAndLayout, SyntaxError> {
    let boundary = [Element::with_content("mj-raw", CONTENT_MARKER)];
    let mut whole = layout.clone();
    fill_content_slot(
        &mut whole.body,
        &[&boundary[..], &template.body.children[..], &boundary[..]].concat(),
    );
    whole.attributes.extend(template.attributes.clone());
    whole.body.attributes.extend(template.body.attributes.clone());
    whole.head.extend(template.head.iter().cloned());
    // An author who states the direction has already arranged the columns for it.
    if right_to_left && !whole.attributes.contains_key("dir") {
        whole.head.insert(0, right_to_left_defaults());
    }

    let html = render::to_html(whole)?;
    let [before, content, after] = Vec::from_iter(html.split(CONTENT_MARKER))[..] else {
        return Err("the text has the reserved character U+FDD2: remove it".to_owned().into());
    };

    // Either head can put Liquid into the other's HTML, so both parts get both preambles.
    let frame = [template.preamble.as_str(), &layout.preamble, before, CONTENT_PLACEHOLDER, after];
    Ok(CompiledTemplateAndLayout {
        content: parse_liquid(&[&layout.preamble, &template.preamble, content], &[])?,
        frame: parse_liquid(&frame, &["content"])?,
    })
}

fn fill_content_slot(parent: &mut Element, sections: &[Element]) {
    for mut child in std::mem::take(&mut parent.children) {
        if child.name == CONTENT_SLOT_ELEMENT_NAME {
            parent.children.extend_from_slice(sections);
        } else {
            fill_content_slot(&mut child, sections);
            parent.children.push(child);
        }
    }
}

fn right_to_left_defaults() -> Element {
    let defaults = vec![
        Element::with_attribute("mj-all", "direction", "rtl"),
        Element::with_attribute("mj-text", "align", "right"),
    ];
    Element::with_children("mj-attributes", defaults)
}

/// Parses the Liquid in compiled HTML. The source has been parsed already, so this fails only if
/// compiling dropped, moved or repeated a tag.
fn parse_liquid(pieces: &[&str], slots: &[&str]) -> Result<Template, String> {
    let html = pieces.concat();
    let parsed = allowance::with_limits(|| Template::parse_with(&html, Syntax::Liquid, slots))?;
    parsed.map_err(|why| {
        format!("the compiled HTML {}; a Liquid block must end in the element or attribute where it starts", why.message)
    })
}

/// MJML draws a button without `href` like any other, so the HTML does not show the mistake.
fn unlinked_button_warnings(document: &Document) -> Vec<String> {
    let mut body = document.body.clone();
    if AttributeDefaults::from_head(&document.head).apply(&mut body).is_err() {
        return Vec::new();
    }
    let buttons = body.descendants("mj-button").into_iter();
    let warnings = buttons.filter(|button| button.attribute("href").is_empty()).map(|button| {
        let label = sojourn_journey::problem::shorten(&decode(&button.content));
        format!("the button \"{label}\" has no link: add the address that it should open")
    });
    warnings.collect()
}
