//! Email templates: a `Subject: …` line, an empty line, then Markdown with `{{ … }}`. The HTML part is generated from the
//! Markdown, and the text part from that HTML, so both have the same words and links. Values are always text: what a
//! customer typed is neither Markdown nor HTML.

mod markdown;
mod plain_text;
#[cfg(test)]
mod tests;

use super::compose::Content;
use sojourn_journey::customer::Customer;
use sojourn_journey::execution::Execution;
use sojourn_journey::expr::{Base, Scope};
use sojourn_journey::template;
use sojourn_journey::time::Time;
use sojourn_journey::value::Value;
use std::collections::BTreeMap;

/// A parsed template.
#[derive(Debug)]
pub struct Template {
    subject: template::Template,
    body: template::Template,
}

impl Template {
    /// Parses a template.
    ///
    /// # Errors
    /// The subject is missing, or an expression is not valid.
    pub fn read(text: &str) -> Result<Template, String> {
        let text = text.trim_start_matches('\u{feff}').trim_start();
        let text = text.replace("\r\n", "\n");
        let (first, body) = text.split_once('\n').unwrap_or((&text, ""));
        let subject = first
            .split_once(':')
            .filter(|(key, _)| key.trim().eq_ignore_ascii_case("subject"));
        let Some((_, subject)) = subject.filter(|(_, subject)| !subject.trim().is_empty()) else {
            return Err("the first line is not `Subject: …`".to_owned());
        };
        let read = |what: &str, text: &str| {
            template::Template::parse(text).map_err(|why| format!("{what} {}", why.message))
        };
        Ok(Template {
            subject: read("the subject", subject.trim())?,
            body: read("the text", body.trim_start_matches('\n'))?,
        })
    }

    /// Whether the template uses `| default:`.
    pub fn has_fallback(&self) -> bool {
        self.subject.has_fallback() || self.body.has_fallback()
    }

    /// The subject, with its expressions as they are written.
    pub fn subject(&self) -> &str {
        &self.subject.source
    }

    /// The HTML, with its expressions as they are written.
    pub fn unfilled_html(&self) -> String {
        markdown::to_html(&self.body.written()).html
    }

    /// Renders the template for a customer. `with` overrides the execution's variables. Content with
    /// [`Content::missing`] values can be shown, but must not be sent.
    ///
    /// # Errors
    /// An expression cannot be computed.
    pub(super) fn fill(
        &self,
        customer: &Customer,
        execution: &Execution,
        with: BTreeMap<String, Value>,
        now: Time,
    ) -> Result<Content, String> {
        let mut execution = execution.clone();
        execution.vars.extend(with);
        let scope = Scope {
            signal: None,
            customer,
            execution: Some(&execution),
            now,
        };
        let base = Base::default();
        let subject = self.subject.mark(&base, &scope)?;
        let body = self.body.mark(&base, &scope)?;
        let page = markdown::to_html(&body);
        let missing = distinct(subject.missing.iter().chain(&body.missing).cloned());
        let empty = subject.empty.iter().chain(&body.empty);
        let empty = empty.map(|name| format!("{name} is empty: {}", fallback_advice(name)));
        // A missing value in a link is reported once, as missing.
        let omitted = page.warnings.into_iter().filter(|_| missing.is_empty());
        Ok(Content {
            subject: subject.fill_verbatim(&subject.text),
            text: Some(plain_text::from_html(&page.html)),
            html: Some(page.html),
            omitted: distinct(omitted),
            empty: distinct(empty),
            missing,
        })
    }
}

/// How to give a value a fallback.
pub(super) fn fallback_advice(name: &str) -> String {
    format!("add a default, as in {{{{ {name} | default: \"…\" }}}}")
}

fn distinct(items: impl Iterator<Item = String>) -> Vec<String> {
    let mut seen = std::collections::BTreeSet::new();
    items.filter(|item| seen.insert(item.clone())).collect()
}
