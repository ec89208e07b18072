//! Starts and ends the [test of an email](sojourn_journey::language::email_test). The Experiments
//! service reports its results.

mod add;
mod keep;
mod register;

pub(crate) use register::register;

use crate::journeys::messages::written_key;
use sojourn_email::template::subject;
use sojourn_journey::language::compiled::CompiledJourney;
use sojourn_node_runtime::context::ApiContext;

/// One version of a tested email, as one version of its journey sends it.
#[derive(Clone, Debug)]
pub struct SentVersion {
    pub place: String,
    /// Empty if the action has its own text.
    pub template: String,
    /// As it is written.
    pub subject: String,
    /// The subject and text. Results are added up only while these stay the same.
    pub content: [String; 4],
}

impl SentVersion {
    /// The versions in a test, in the order of their groups.
    pub fn all(
        api: &ApiContext,
        journey: &CompiledJourney,
        version: u32,
        test: &str,
    ) -> Vec<SentVersion> {
        let library = api.actions.templates(&journey.workspace).for_version(&journey.name, version);
        let versions = journey.email_versions(test).map(|email| {
            let key = |name| written_key(email, name).unwrap_or_default();
            let template = key("template");
            let saved = library.get(&template);
            let saved_subject = saved.and_then(|saved| subject(saved)).unwrap_or_default();
            let saved_text = saved.map(|saved| saved.text.clone()).unwrap_or_default();
            SentVersion {
                place: email.place.clone(),
                subject: written_key(email, "subject").unwrap_or_else(|| saved_subject.to_owned()),
                content: [key("subject"), key("text"), key("html"), saved_text],
                template,
            }
        });
        versions.collect()
    }
}
