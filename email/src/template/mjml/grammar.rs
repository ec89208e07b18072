//! The MJML that is accepted: what the reference implementation's validator allows, less what `mrml`
//! would drop. These rules also bound the depth of a document.

use super::{Element, SyntaxError};
use crate::pictures;

/// A carousel's style sheet grows with the square of its images.
const MAX_CAROUSEL_IMAGES: usize = 20;

const COLUMN_CHILD_ELEMENTS: [&str; 11] = [
    "mj-text",
    "mj-image",
    "mj-button",
    "mj-divider",
    "mj-spacer",
    "mj-table",
    "mj-social",
    "mj-navbar",
    "mj-accordion",
    "mj-carousel",
    "mj-raw",
];

/// The elements that contain other elements, and the children that each allows.
const ALLOWED_CHILDREN: [(&str, &[&str]); 14] = [
    ("mjml", &["mj-head", "mj-body"]),
    (
        "mj-head",
        &[
            "mj-attributes",
            "mj-breakpoint",
            "mj-font",
            "mj-preview",
            "mj-style",
            "mj-title",
            "mj-raw",
        ],
    ),
    ("mj-attributes", &["mj-all", "mj-class"]),
    ("mj-body", &["mj-section", "mj-wrapper", "mj-hero", "mj-raw"]),
    ("mj-wrapper", &["mj-section", "mj-hero", "mj-raw"]),
    ("mj-section", &["mj-column", "mj-group", "mj-raw"]),
    ("mj-group", &["mj-column", "mj-raw"]),
    ("mj-column", &COLUMN_CHILD_ELEMENTS),
    ("mj-hero", &COLUMN_CHILD_ELEMENTS),
    ("mj-social", &["mj-social-element", "mj-raw"]),
    ("mj-navbar", &["mj-navbar-link", "mj-raw"]),
    ("mj-accordion", &["mj-accordion-element", "mj-raw"]),
    ("mj-accordion-element", &ACCORDION_ELEMENT_CHILDREN),
    ("mj-carousel", &["mj-carousel-image"]),
];

const ACCORDION_ELEMENT_CHILDREN: [&str; 2] = ["mj-accordion-title", "mj-accordion-text"];

/// The elements that contain HTML, CSS or text.
pub(super) const TEXT_CONTENT_ELEMENTS: [&str; 11] = [
    "mj-text",
    "mj-button",
    "mj-table",
    "mj-raw",
    "mj-social-element",
    "mj-navbar-link",
    "mj-accordion-title",
    "mj-accordion-text",
    "mj-preview",
    "mj-style",
    "mj-title",
];

/// The attributes that would not have the effect that they have in the reference implementation.
const UNSUPPORTED_ATTRIBUTES: [(&str, &[&str]); 11] = [
    ("mjml", &["owa"]),
    ("mj-all", &["href", "alt"]),
    ("mj-raw", &["position"]),
    ("mj-body", &["id"]),
    ("mj-wrapper", &["gap", "gutter"]),
    ("mj-section", &["gutter"]),
    ("mj-accordion-title", &["font-weight"]),
    ("mj-hero", &["border-radius"]),
    ("mj-button", &["title"]),
    ("mj-image", &["sizes", "border-left", "border-right", "border-top", "border-bottom"]),
    ("mj-social-element", &["icon-position", "srcset", "sizes"]),
];

/// The attributes that hold one length, from which others are calculated.
pub(super) const SIZE_ATTRIBUTES: [&str; 8] = [
    "width",
    "height",
    "icon-size",
    "icon-width",
    "icon-height",
    "tb-width",
    "background-width",
    "background-height",
];

/// The attributes that choose which HTML is generated.
const HTML_STRUCTURE_ATTRIBUTES: [&str; 11] = [
    "mj-class",
    "name",
    "mode",
    "full-width",
    "fluid-on-mobile",
    "hamburger",
    "thumbnails",
    "icon-position",
    "background-position",
    "background-repeat",
    "background-size",
];

pub(super) fn can_contain(parent: &str, child: &str) -> bool {
    ALLOWED_CHILDREN.iter().any(|(name, children)| *name == parent && children.contains(&child))
}

/// Whether the compiler needs an attribute's value, instead of only copying it.
pub(super) fn compiler_needs_attribute_value(attribute: &str) -> bool {
    attribute.contains("padding")
        || SIZE_ATTRIBUTES.contains(&attribute)
        || HTML_STRUCTURE_ATTRIBUTES.contains(&attribute)
}

pub(super) fn check_placement(element: &Element, parent: &str) -> Result<(), SyntaxError> {
    let name = element.name.as_str();
    let usual_parent = ALLOWED_CHILDREN.iter().find(|(_, children)| children.contains(&name));
    let sets_defaults = parent == "mj-attributes" && usual_parent.is_some();
    if sets_defaults || can_contain(parent, name) {
        return Ok(());
    }

    Err(match (name, usual_parent) {
        ("mj-include", _) => {
            element.error("is not supported: paste the file's content here, or use a layout")
        }
        ("mj-html-attributes", _) => {
            element.error("is not supported: write the HTML with its attributes in <mj-raw>")
        }
        ("mj-container", _) => element.error("is from MJML 3: convert the file to MJML 4"),
        (_, Some((usual, _))) => element.error(&format!(
            "cannot be inside <{parent}>: move it into <{usual}>, or add a missing end tag above it"
        )),
        (_, None) if name.starts_with("mj-") => {
            element.error("is not a standard MJML element: check its spelling")
        }
        (_, None) => element
            .error(&format!("cannot be inside <{parent}>: put HTML in <mj-text> or <mj-raw>")),
    })
}

pub(super) fn check_attributes(element: &Element) -> Result<(), SyntaxError> {
    let is_set = |attribute: &str| !element.attribute(attribute).is_empty();
    let unsupported = UNSUPPORTED_ATTRIBUTES
        .iter()
        .filter(|(name, _)| *name == element.name)
        .flat_map(|(_, attributes)| attributes.iter().copied())
        .find(|attribute| is_set(attribute));
    if let Some(attribute) = unsupported {
        return Err(element.error(&format!("has `{attribute}`, which is not supported: remove it")));
    }

    if element.attribute("thumbnails") == "supported" {
        return Err(element.error("can only have `thumbnails` that are `visible` or `hidden`"));
    }
    if element.attribute("background-url").starts_with(pictures::SCHEME) {
        return Err(
            element.error("cannot have `picture:` in `background-url`: write the whole URL")
        );
    }
    Ok(())
}

pub(super) fn check_children(element: &Element) -> Result<(), SyntaxError> {
    let names = Vec::from_iter(element.children.iter().map(|child| child.name.as_str()));
    match element.name.as_str() {
        "mjml"
            if !matches!(
                names[..],
                ["mj-body"] | ["mj-head", "mj-body"] | ["mj-body", "mj-head"]
            ) =>
        {
            Err(element.error("needs one <mj-body>, and can have one <mj-head>"))
        }
        "mj-accordion-element" if names.len() > 1 && names != ACCORDION_ELEMENT_CHILDREN => {
            Err(element.error("can have only one title, followed by one text"))
        }
        "mj-carousel" if !(1..=MAX_CAROUSEL_IMAGES).contains(&names.len()) => {
            Err(element.error(&format!("needs 1 to {MAX_CAROUSEL_IMAGES} images")))
        }
        _ => Ok(()),
    }
}
