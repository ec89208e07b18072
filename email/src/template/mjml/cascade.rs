//! Applies `mj-attributes` to the elements of the body. `mrml` can do this too, but its precedence
//! differs from the reference implementation's, which could give a button another link.

use super::{Attributes, Element, SyntaxError, grammar};
use sojourn_journey::language::template::Budget;
use std::collections::BTreeMap;

/// The approximate memory that an attribute takes during compilation, besides its text.
const ATTRIBUTE_OVERHEAD_BYTES: usize = 256;

/// The default attributes that a head declares.
#[derive(Default)]
pub(super) struct AttributeDefaults {
    by_element: BTreeMap<String, Attributes>,
    by_class: BTreeMap<String, Attributes>,
    budget: Budget,
}

impl AttributeDefaults {
    pub fn from_head(head: &[Element]) -> AttributeDefaults {
        let mut cascade = AttributeDefaults::default();
        for defaults in head.iter().flat_map(|element| &element.children) {
            let mut attributes = defaults.attributes.clone();
            let entry = if defaults.name == "mj-class" {
                cascade.by_class.entry(attributes.remove("name").unwrap_or_default())
            } else {
                cascade.by_element.entry(defaults.name.clone())
            };
            entry.or_default().extend(attributes);
        }
        cascade
    }

    /// The `mj-all` element. It is left to `mrml`, because it yields to inherited attributes.
    pub fn mj_all_element(&self) -> Element {
        let attributes = self.by_element.get("mj-all").cloned().unwrap_or_default();
        let mut all = Element { name: "mj-all".to_owned(), attributes, ..Element::default() };
        normalise_attributes(&mut all);
        all
    }

    /// Gives an element and its descendants their defaults.
    pub fn apply(&self, element: &mut Element) -> Result<(), SyntaxError> {
        let classes = element.attribute("mj-class").split_whitespace();
        let classes = Vec::from_iter(classes.filter_map(|name| self.by_class.get(name)));
        let layers = self.by_element.get(&element.name).into_iter().chain(classes.iter().copied());

        let mut attributes = Attributes::new();
        for (name, value) in layers.flatten() {
            let bytes = ATTRIBUTE_OVERHEAD_BYTES + name.len() + value.len();
            self.budget.spend_on_output(bytes).map_err(String::from)?;
            attributes.insert(name.clone(), value.clone());
        }
        let css_classes = classes.iter().filter_map(|class| class.get("css-class"));
        let css_classes = Vec::from_iter(css_classes.map(String::as_str));
        if !css_classes.is_empty() {
            attributes.insert("css-class".to_owned(), css_classes.join(" "));
        }
        attributes.append(&mut element.attributes);

        element.attributes = attributes;
        normalise_attributes(element);
        grammar::check_attributes(element)?;
        element.children.iter_mut().try_for_each(|child| self.apply(child))
    }
}

/// Rewrites the values that `mrml` would read differently from the reference implementation.
fn normalise_attributes(element: &mut Element) {
    let attributes = &mut element.attributes;
    attributes.retain(|name, value| match name.as_str() {
        "href" => !value.is_empty() || element.name == "mj-navbar-link",
        "background-url" => !value.is_empty(),
        "full-width" => value == "full-width",
        _ => true,
    });
    if ["mj-image", "mj-social-element", "mj-carousel-image"].contains(&element.name.as_str()) {
        attributes.entry("alt".to_owned()).or_default();
    }

    // `mrml` ignores a size without a unit, and a padding unless single spaces separate its sides.
    for (name, value) in attributes {
        if name.split('-').any(|word| word == "padding") {
            *value = Vec::from_iter(value.split_whitespace()).join(" ");
        } else if grammar::SIZE_ATTRIBUTES.contains(&name.as_str()) && value.parse::<f32>().is_ok()
        {
            value.push_str("px");
        }
    }
}
