//! The HTML of a form, for its hosted page and for embedding in another site.

use super::language::FormLanguage;
use super::text_or_default;
use sojourn_email::template::brand::CONFIRMATION_TEMPLATE;
use sojourn_formats::hook::public_form::{
    EMAIL_FIELD, HONEYPOT_FIELD, TOPIC_FIELD, TRACKING_FIELD, subscribes,
};
use sojourn_journey::customers::contact::{ContactPolicy, tracking};
use sojourn_journey::language::template::escape_html;
use sojourn_node_messaging::links::Branding;
use sojourn_node_runtime::context::ApiContext;
use sojourn_proto::v1::PublicForm;
use std::collections::BTreeMap;
use std::sync::Arc;

/// A form, with what its workspace adds to it.
pub(super) struct FormMarkup<'a> {
    pub form: &'a PublicForm,
    pub language: &'a FormLanguage,
    pub branding: Branding,
    /// What the visitor has entered, by the name of the input.
    pub entered: BTreeMap<String, Vec<String>>,
    policy: Arc<ContactPolicy>,
}

impl<'a> FormMarkup<'a> {
    pub fn new(
        api: &ApiContext,
        workspace: &str,
        form: &'a PublicForm,
        language: &'a FormLanguage,
    ) -> FormMarkup<'a> {
        let template = form.confirmation.as_ref().map_or("", |email| email.template.as_str());
        let template = text_or_default(template, CONFIRMATION_TEMPLATE);
        FormMarkup {
            form,
            language,
            branding: Branding::new(api, workspace, template, None),
            entered: BTreeMap::new(),
            policy: api.actions.contact_policy(workspace).unwrap_or_default(),
        }
    }

    /// The `<form>` element. Without an `action`, it posts to the page that shows it.
    pub fn form_element(&self, action: Option<&str>) -> String {
        let form = self.form;
        let texts = self.language.texts;
        let action = action.map(|url| format!(r#" action="{}""#, escape_html(url)));
        let action = action.unwrap_or_default();
        let mut lines = vec![format!(r#"<form method="post"{action} accept-charset="utf-8">"#)];

        let others = form.fields.iter().map(String::as_str).filter(|field| *field != EMAIL_FIELD);
        let fields = std::iter::once(EMAIL_FIELD).chain(others);
        lines.extend(fields.map(|field| self.labelled_input(field)));
        lines.extend(self.topic_checkboxes());
        if subscribes(form) && self.policy.asks_about_tracking() {
            let label = escape_html(tracking::checkbox_label(self.language.words.language));
            lines.push(self.checkbox(TRACKING_FIELD, "yes", &label));
        }
        if form.trap {
            let label = texts.leave_empty;
            lines.push(format!(
                r#"<div hidden><label>{label} <input name="{HONEYPOT_FIELD}" tabindex="-1" autocomplete="off"></label></div>"#
            ));
        }

        if !form.wording.is_empty() {
            let wording = escape_html_with_line_breaks(&form.wording);
            lines.push(format!(r#"<p dir="auto"><small>{wording}</small></p>"#));
        }
        lines.extend(self.privacy_link());
        let button = escape_html(text_or_default(&form.button, texts.sign_up));
        lines.push(format!("<button>{button}</button>"));
        lines.join("\n  ") + "\n</form>"
    }

    pub fn privacy_link(&self) -> Option<String> {
        self.branding.privacy_link_html(self.language.words.language)
    }

    fn labelled_input(&self, field: &str) -> String {
        let texts = self.language.texts;
        let from_name = label_from_name(field);
        let (default_label, attributes) = match field {
            EMAIL_FIELD => (texts.email, r#" type="email" autocomplete="email" required"#),
            "phone" => (texts.phone, r#" type="tel" autocomplete="tel""#),
            "name" => (texts.name, r#" autocomplete="name""#),
            "first_name" => (texts.first_name, r#" autocomplete="given-name""#),
            "last_name" => (texts.last_name, r#" autocomplete="family-name""#),
            "company" => (texts.company, r#" autocomplete="organization""#),
            _ => (from_name.as_str(), ""),
        };
        let own_label = self.form.labels.get(field).map_or("", String::as_str);
        let label = escape_html(text_or_default(own_label, default_label));

        let name = escape_html(field);
        let entered = self.entered.get(field).and_then(|values| values.first());
        let value = entered.map(|text| format!(r#" value="{}""#, escape_html(text)));
        let value = value.unwrap_or_default();
        format!(
            r#"<p dir="auto"><label>{label} <input name="{name}"{attributes}{value}></label></p>"#
        )
    }

    /// The lines of a group with a box for each optional topic, in the contact policy's order.
    fn topic_checkboxes(&self) -> Vec<String> {
        let all = self.policy.topics().iter();
        let offered = Vec::from_iter(all.filter(|t| self.form.optional_topics.contains(&t.topic)));
        if offered.is_empty() {
            return Vec::new();
        }

        let tag = &self.language.tag;
        let mut lines = vec![format!("<fieldset><legend>{}</legend>", self.language.words.choose)];
        for topic in offered {
            let mut label = escape_html(&topic.title(tag));
            if !topic.description(tag).is_empty() {
                label += &format!(" <small>{}</small>", escape_html(topic.description(tag)));
            }
            lines.push(format!("  {}", self.checkbox(TOPIC_FIELD, &topic.topic, &label)));
        }
        lines.push("</fieldset>".to_owned());
        lines
    }

    /// A box is ticked only if the visitor has ticked it, because a default is not consent. `label`
    /// is HTML.
    fn checkbox(&self, name: &str, value: &str, label: &str) -> String {
        let is_ticked = self.entered.get(name).is_some_and(|all| all.iter().any(|v| v == value));
        let checked = if is_ticked { " checked" } else { "" };
        let value = escape_html(value);
        format!(
            r#"<p><label class="choice"><input type="checkbox" name="{name}" value="{value}"{checked}> <span dir="auto">{label}</span></label></p>"#
        )
    }
}

/// Plain text as HTML, with its line breaks.
pub(super) fn escape_html_with_line_breaks(text: &str) -> String {
    Vec::from_iter(text.trim().lines().map(escape_html)).join("<br>")
}

/// `shoe_size` becomes "Shoe size".
fn label_from_name(field: &str) -> String {
    let mut label = field.replace(['_', '-', '.'], " ");
    if let Some(initial) = label.get_mut(..1) {
        initial.make_ascii_uppercase();
    }
    label
}
