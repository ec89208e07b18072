//! What a ready journey would do in one workspace: its description, and the values for its files.

use super::expressions::MAX_ITEMS;
use super::fill::Values;
use super::recipes::Recipe;
use super::text::{self, yaml};
use super::{Answers, Workspace};
use crate::meanings::SEGMENT_SOURCE;
use sojourn_proto::v1;
use std::collections::BTreeMap;

/// The presets whose customers have only a full name.
const FULL_NAME_ONLY_PRESETS: [&str; 1] = ["stripe"];
/// The presets whose customers may have only a full name.
const FULL_NAME_PRESETS: [&str; 2] = ["stripe", "calendly"];

/// The traits in which Segment's senders put a name. The full name is last.
const SEGMENT_NAME_TRAITS: [&str; 3] = ["first_name", "firstName", "name"];

/// A ready journey, worked out for one workspace and one set of answers.
pub struct Plan<'w> {
    pub(super) workspace: &'w Workspace,
    pub(super) recipe: &'static Recipe,
    pub(super) journey: String,
    pub(super) answers: &'w Answers,
    pub(super) summary: v1::ReadyJourney,
    pub(super) values: Values,
    /// The business events that the files name, by their role in the journey.
    pub(super) events: BTreeMap<&'static str, v1::BusinessEvent>,
    /// The first required question that has no answer.
    pub(super) unanswered: Option<v1::ReadyQuestion>,
}

impl<'w> Plan<'w> {
    pub(super) fn new(
        workspace: &'w Workspace,
        recipe: &'static Recipe,
        journey: &str,
        answers: &'w Answers,
    ) -> Plan<'w> {
        let summary = v1::ReadyJourney {
            name: recipe.name.to_owned(),
            title: recipe.title.to_owned(),
            description: recipe.description.to_owned(),
            business: recipe.business.to_owned(),
            ..Default::default()
        };
        let mut plan = Plan {
            workspace,
            recipe,
            journey: journey.to_owned(),
            answers,
            summary,
            values: Values::new(),
            events: BTreeMap::new(),
            unanswered: None,
        };
        plan.set_common_values();
        plan
    }

    /// Describes the journey and its questions, without its emails.
    pub fn summary(&self) -> v1::ReadyJourney {
        let mut summary = self.summary.clone();
        if !self.is_available() {
            summary.questions.clear();
            summary.omitted.clear();
            summary.warnings.clear();
        }
        summary
    }

    pub(super) fn is_available(&self) -> bool {
        self.summary.unavailable.is_empty()
    }

    fn set_common_values(&mut self) {
        let workspace = self.workspace;
        self.set("journey", yaml(&self.journey));
        self.set("title", yaml(self.recipe.title));
        self.set("description", yaml(self.recipe.description));
        self.set("max_items", MAX_ITEMS.to_string());
        self.set("greeting", greeting(workspace));
        self.set_if("pictures", workspace.can_show_pictures);
        self.set_some("company", text::company_for_subject(&workspace.company.name));
        if !workspace.time_zone.is_empty() {
            self.set("zone", yaml(&workspace.time_zone));
        }

        let locale = workspace.locale.as_str();
        let is_tag = locale.chars().all(|c| c.is_ascii_alphanumeric() || c == '-');
        let is_english = is_tag && locale.split('-').next() == Some("en");
        self.set("language", if is_english { locale } else { "en" });
        self.set("cart", if locale == "en-GB" { "basket" } else { "cart" });
        if !is_english && !locale.is_empty() {
            self.warn("The emails are in English. Edit them first if your customers read another language.");
        }
    }

    /// Sets a value for the files. It must already be escaped for them.
    pub(super) fn set(&mut self, name: &str, value: impl Into<String>) {
        self.values.insert(name.to_owned(), value.into());
    }

    pub(super) fn set_some(&mut self, name: &str, value: Option<impl Into<String>>) {
        if let Some(value) = value {
            self.set(name, value);
        }
    }

    pub(super) fn set_if(&mut self, name: &str, holds: bool) {
        self.set_some(name, holds.then_some("true"));
    }

    pub(super) fn set_expression(&mut self, name: &str, expression: Option<String>) {
        self.set_some(name, expression.as_deref().map(yaml));
    }

    pub(super) fn has(&self, name: &str) -> bool {
        self.values.contains_key(name)
    }

    /// Adds a sentence to the outline.
    pub(super) fn describe(&mut self, sentence: impl Into<String>) {
        self.summary.outline.push(sentence.into());
    }

    /// Says that an optional part is left out, and why.
    pub(super) fn omit(&mut self, sentence: impl Into<String>) {
        self.summary.omitted.push(sentence.into());
    }

    pub(super) fn warn(&mut self, sentence: impl Into<String>) {
        self.summary.warnings.push(sentence.into());
    }

    /// Warns if the contact policy would skip messages that are meant for everyone.
    pub(super) fn warn_if_consent_is_required(&mut self) {
        if self.workspace.requires_consent {
            self.warn("Your messaging settings require consent for all messages, so only subscribers will get these emails.");
        }
    }
}

impl Workspace {
    /// The attribute that has one of these names, ignoring case and separators.
    pub(super) fn attribute_named(&self, names: &[&str]) -> Option<&str> {
        names.iter().find_map(|name| self.attributes_named(&[*name]).into_iter().next())
    }

    pub(super) fn attributes_named(&self, names: &[&str]) -> Vec<&str> {
        let is_wanted = |attribute: &&str| {
            let letters = attribute.to_ascii_lowercase().replace(['_', '-', ' '], "");
            names.contains(&letters.as_str())
        };
        self.attributes.iter().map(String::as_str).filter(is_wanted).collect()
    }

    /// The built-in presets of the connected applications.
    pub(super) fn presets(&self) -> impl Iterator<Item = &str> {
        let presets = self.meanings.sources.iter().map(|source| source.preset.as_str());
        presets.filter(|preset| !preset.is_empty())
    }

    /// Whether Segment is connected, but no attribute shows yet how its traits spell a name.
    fn awaits_segment_traits(&self) -> bool {
        let mut sources = self.meanings.sources.iter();
        self.attributes.is_empty() && sources.any(|source| source.name == SEGMENT_SOURCE)
    }

    /// The attributes with a customer's first name and full name, as far as they have or will get
    /// them. An email that read any other would come with a warning.
    pub(super) fn name_attributes(&self) -> (Option<&str>, Option<&str>) {
        let first = self.attribute_named(&["firstname"]);
        let full = self.attribute_named(&["name", "fullname"]);
        let is_unknown = first.is_none() && full.is_none() && self.presets().next().is_none();

        let gets_first = self.presets().any(|one| !FULL_NAME_ONLY_PRESETS.contains(&one));
        let gets_full = self.presets().any(|one| FULL_NAME_PRESETS.contains(&one));
        (
            first.or((gets_first || is_unknown).then_some("first_name")),
            full.or((gets_full || is_unknown).then_some("name")),
        )
    }
}

/// The expression that reads an attribute.
pub(super) fn customer_field(attribute: &str) -> String {
    sojourn_journey::language::seen::child_path("customer", attribute)
}

fn greeting(workspace: &Workspace) -> String {
    let (first, full) = workspace.name_attributes();
    let attributes = if workspace.awaits_segment_traits() {
        SEGMENT_NAME_TRAITS.to_vec()
    } else {
        Vec::from_iter(first.into_iter().chain(full))
    };
    let has_full_name = full.is_some() || workspace.awaits_segment_traits();

    let names = Vec::from_iter(attributes.into_iter().map(customer_field));
    let first_word = if has_full_name { r#" | split: " " | first"# } else { "" };
    format!(r#"Hi {{{{ {}{first_word} | default: "there" }}}},"#, names.join(" | default: "))
}
