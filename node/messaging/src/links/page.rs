//! Renders the preference page in the sender's brand and the reader's language. It has no scripts.

use super::RESPONSE_HEADERS;
use super::branding::{Branding, PREFERENCE_PAGE_PATH_DEPTH};
use super::visit::LinkVisit;
use super::wording::{Wording, accepted_languages};
use axum::http::{HeaderMap, StatusCode, header};
use axum::response::{Html, IntoResponse, Response};
use sojourn_journey::customers::contact::topic::Topic;
use sojourn_journey::customers::contact::tracking::checkbox_label;
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::customers::plan::Catalog;
use sojourn_journey::language::template::{escape_html, language};

const STYLE: &str = include_str!("page.css");

/// A page that is being put together.
pub(super) struct Page<'a> {
    visit: &'a LinkVisit,
    /// The reader's first language. Topics may be translated into it even if the page is not.
    language: String,
    pub words: &'static Wording,
    /// Whether the page ends by saying that essential messages are still sent.
    pub has_footnote: bool,
    /// How many directories below the public URL the page is.
    pub depth: usize,
    introduction: String,
    forms: String,
}

impl<'a> Page<'a> {
    pub fn new(visit: &'a LinkVisit, headers: &HeaderMap) -> Page<'a> {
        Page::in_language(visit, headers, None)
    }

    /// A page whose `fixed` language, if it has one, comes before the reader's.
    pub fn in_language(
        visit: &'a LinkVisit,
        headers: &HeaderMap,
        fixed: Option<String>,
    ) -> Page<'a> {
        let own = visit.customer().and_then(language::customer_language);
        let browser = headers.get(header::ACCEPT_LANGUAGE).and_then(|value| value.to_str().ok());
        let mut tags = Vec::from_iter(fixed.into_iter().chain(own));
        tags.extend(accepted_languages(browser.unwrap_or_default()));
        tags.extend(default_language(visit));
        Page {
            visit,
            words: Wording::choose(&tags),
            language: tags.into_iter().next().unwrap_or_default(),
            has_footnote: true,
            depth: PREFERENCE_PAGE_PATH_DEPTH,
            introduction: String::new(),
            forms: String::new(),
        }
    }

    /// The language in which a topic is shown.
    fn language_of(&self, topic: &Topic) -> &str {
        let text = |language: &str| (topic.title(language), topic.description(language));
        if text(&self.language) != text("") { self.language.as_str() } else { self.words.language }
    }

    /// A sentence with the title of a topic in it.
    pub fn with_topic_title(&self, sentence: &str, topic: &Topic) -> String {
        sentence.replace("{}", &topic.title(self.language_of(topic)))
    }

    pub fn add_paragraph(&mut self, text: &str) {
        self.introduction += &format!("<p dir=\"auto\">{}</p>\n", escape_html(text));
    }

    pub fn add_link(&mut self, label: &str, url: &str) {
        self.introduction += &format!("<p><a href=\"{}\">{label}</a></p>\n", escape_html(url));
    }

    /// Adds a button that posts these fields.
    pub fn add_button(&mut self, label: &str, fields: &[(String, String)]) {
        let inputs: String = fields.iter().map(|(name, value)| hidden_input(name, value)).collect();
        self.add_form(&inputs, label);
    }

    /// Adds a checkbox for each topic, and one for `tracking` if the page asks about it. The form
    /// says which were ticked, so that saving changes only what the reader changed.
    pub fn add_checkboxes(&mut self, topics: &[(&Topic, bool)], tracking: Option<bool>) {
        if topics.is_empty() && tracking.is_none() {
            return;
        }

        let mut html = hidden_input("action", "save");
        if !topics.is_empty() {
            html += &self.topic_checkboxes(topics);
        }
        if let Some(is_tracked) = tracking {
            html += &hidden_input("tracking_was", if is_tracked { "yes" } else { "no" });
            html += &format!(
                "<fieldset><label><input type=\"checkbox\" name=\"tracking\" value=\"yes\"{}><span>{}</span></label></fieldset>",
                if is_tracked { " checked" } else { "" },
                checkbox_label(self.words.language),
            );
        }
        self.add_form(&html, self.words.save);
    }

    fn topic_checkboxes(&self, topics: &[(&Topic, bool)]) -> String {
        let mut html = format!("<fieldset><legend>{}</legend>", self.words.choose);
        for (topic, is_subscribed) in topics {
            let language = self.language_of(topic);
            if *is_subscribed {
                html += &hidden_input("was", &topic.topic);
            }
            html += &format!(
                "<label><input type=\"checkbox\" name=\"topic\" value=\"{}\"{}><span dir=\"auto\">{}<small>{}</small></span></label>",
                escape_html(&topic.topic),
                if *is_subscribed { " checked" } else { "" },
                escape_html(&topic.title(language)),
                escape_html(topic.description(language)),
            );
        }
        html + "</fieldset>"
    }

    fn add_form(&mut self, content: &str, label: &str) {
        let class = if self.forms.is_empty() { " class=\"primary\"" } else { "" };
        self.forms +=
            &format!("<form method=\"post\">{content}<button{class}>{label}</button></form>\n");
    }

    pub fn respond(self, status: StatusCode, heading: &str) -> Response {
        let link = &self.visit.link;
        let language = Some(self.language.as_str()).filter(|tag| !tag.is_empty());
        let template = link.metadata_text("template");
        let branding = Branding::new(&self.visit.api, &link.workspace, &template, language);
        let sender = branding.logo_or_name_html(self.depth);
        let variables = &branding.variables;

        let Wording { language, direction, required, .. } = self.words;
        let footnote =
            if self.has_footnote { format!("<small>{required}</small>") } else { String::new() };
        let privacy = branding.privacy_link_html(language).unwrap_or_default();
        // A reader who cannot make a change here needs another way to ask for it.
        let is_refused = status == StatusCode::CONFLICT;
        let contact = branding.contact_link_html().filter(|_| is_refused).unwrap_or_default();
        let heading = escape_html(heading);
        let introduction = &self.introduction;
        let forms = &self.forms;
        let html = format!(
            "<!DOCTYPE html>\n<html lang=\"{language}\" dir=\"{direction}\"><head><meta charset=\"utf-8\">\
             <meta name=\"viewport\" content=\"width=device-width, initial-scale=1\"><meta name=\"robots\" content=\"noindex\">\
             <title>{heading}</title><style>{variables}\n{STYLE}</style></head>\n\
             <body><main><header>{sender}</header><h1>{heading}</h1>\n{introduction}{contact}{forms}{footnote}{privacy}</main></body></html>\n"
        );
        (status, RESPONSE_HEADERS, Html(html)).into_response()
    }
}

fn hidden_input(name: &str, value: &str) -> String {
    format!(
        "<input type=\"hidden\" name=\"{}\" value=\"{}\">",
        escape_html(name),
        escape_html(value)
    )
}

/// The language of the journey that sent the email, or else the workspace's.
fn default_language(visit: &LinkVisit) -> Option<String> {
    let catalog = &visit.api.catalog;
    let link = &visit.link;
    let of_journey = || {
        let view = catalog.newest_view();
        let version = link.metadata_text("version").parse().ok()?;
        let compiled = Catalog::version(
            view.workspace(&link.workspace)?,
            &link.metadata_text("journey"),
            version,
        )?;
        compiled.base.language_for(&Customer::new(link.customer.clone()))
    };
    of_journey()
        .or_else(|| language::normalize(&catalog.state().workspaces.get(&link.workspace)?.locale))
}
