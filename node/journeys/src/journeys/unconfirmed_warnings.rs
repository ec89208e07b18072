//! Warns of journeys that send more than the request to confirm to an address that anyone could
//! have typed into a form.

use super::templates;
use super::visitor_warnings::{journeys_with_draft, saved_forms};
use sojourn_email::template::Library;
use sojourn_journey::customers::contact::ContactPolicy;
use sojourn_journey::customers::contact::message::has_subscribe_link;
use sojourn_journey::customers::contact::permission::MessageOrigin;
use sojourn_journey::customers::contact::topic::Topic;
use sojourn_journey::customers::form::form_of_journey;
use sojourn_journey::language::compile::CheckedJourney;
use sojourn_journey::language::compiled::{Action, Body, CompiledJourney};
use sojourn_journey::language::place::Place;
use sojourn_journey::language::visitor_text::emails_after_submission;
use sojourn_journey::problem::{Problem, Severity};
use sojourn_node_runtime::context::ApiContext;
use sojourn_proto::v1;
use std::collections::BTreeSet;

const REMEDY: &str = "anyone can submit a stranger's address, so send it after \
                      `email.subscription.confirmed`, or add `require_consent: true` to the journey";

/// An email that does not wait for the confirmation that a form's visitors are asked for.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct EarlyEmail {
    form: String,
    journey: String,
    stage: Option<String>,
}

impl EarlyEmail {
    fn describe(&self) -> String {
        let EarlyEmail { form, journey, stage } = self;
        let stage = stage.as_ref().map(|name| format!("stage `{name}` of ")).unwrap_or_default();
        format!(
            "{stage}journey `{journey}` emails people who have submitted form `{form}` and have not \
             confirmed their address"
        )
    }
}

/// The warnings for a hook; none unless it is a form.
pub(super) fn for_form(api: &ApiContext, space: &str, hook: &v1::Hook) -> Vec<String> {
    let found = find_early_emails(api, space, std::slice::from_ref(hook), None);
    found.iter().map(|email| format!("{}: {REMEDY}", email.describe())).collect()
}

/// Adds the warnings to a journey that was compiled from `text`.
pub(super) fn add_to_journey(
    api: &ApiContext,
    space: &str,
    text: &str,
    library: &Library,
    checked: &mut CheckedJourney,
) {
    let mut found =
        find_early_emails(api, space, &saved_forms(api, space), Some((&checked.compiled, library)));
    found.retain(|email| email.journey == checked.compiled.name);

    for email in found {
        let near = format!("stage: {}", email.stage.as_deref().unwrap_or_default());
        let line = (1..).zip(text.lines()).find(|(_, line)| line.contains(&near));
        checked.warnings.push(Problem {
            path: String::new(),
            line: line.map_or(1, |(number, _)| number),
            column: 1,
            message: email.describe(),
            help: Some(REMEDY.to_owned()),
            severity: Severity::Warning,
            code: None,
        });
    }
}

fn find_early_emails(
    api: &ApiContext,
    space: &str,
    hooks: &[v1::Hook],
    draft: Option<(&CompiledJourney, &Library)>,
) -> BTreeSet<EarlyEmail> {
    let (draft, library) = draft.unzip();
    let mut found = BTreeSet::new();
    for hook in hooks {
        let Some(form) = &hook.form else { continue };
        let library = library.map_or_else(|| api.actions.templates(space), Library::clone);
        let policy = api.actions.contact_policy(space).unwrap_or_default();
        let view = api.catalog.newest_view();

        let mut is_asked = form.confirmation.is_some();
        let mut early = Vec::new();
        let mut journeys = journeys_with_draft(&view, space, draft);
        journeys.retain(|journey| form_of_journey(&journey.name).is_none());
        for journey in journeys {
            for email in emails_after_submission(journey, &hook.r#type) {
                if asks_to_confirm(email, &library) {
                    is_asked = true;
                } else if !needs_subscription(journey, email, &policy) {
                    early.push(EarlyEmail {
                        form: hook.name.clone(),
                        journey: journey.name.clone(),
                        stage: Place::parse(&email.place).stage.map(str::to_owned),
                    });
                }
            }
        }

        // A form that never asks for confirmation, such as a contact form, is meant to be answered.
        if is_asked {
            found.extend(early);
        }
    }
    found
}

fn needs_subscription(journey: &CompiledJourney, email: &Action, policy: &ContactPolicy) -> bool {
    let topic = email.options.topic.as_deref().and_then(|name| policy.topic(name));
    !email.options.required
        && (MessageOrigin::of_journey(journey).requires_consent(policy)
            || topic.is_some_and(Topic::is_opt_in))
}

/// Whether an email has a `subscribe:` link.
fn asks_to_confirm(email: &Action, library: &Library) -> bool {
    let Body::Map(keys) = &email.body else { return false };
    let has_link = |part: &Body| match part {
        Body::Plain(value) => has_subscribe_link(&value.to_text()),
        Body::Text(template) | Body::Html(template) => has_subscribe_link(&template.source),
        Body::List(_) | Body::Map(_) => false,
    };

    let names = templates::sent_by_action(keys, library);
    let mut saved = names.iter().flat_map(|name| library.with_variants(name));
    keys.values().any(has_link) || saved.any(|template| has_subscribe_link(&template.text))
}
