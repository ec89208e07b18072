//! The journeys behind a preview: the values that they would take from the signal catalogue's
//! examples, and the fields that their signals never had.

use sojourn_email::template::{
    Library, Source, blank_execution, normalise_template_name, split_name,
};
use sojourn_journey::customers::contact::message::action_at;
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::data::signal::Signal;
use sojourn_journey::data::time::Time;
use sojourn_journey::data::value::Value;
use sojourn_journey::executions::decide::{ExampleRun, run_with_examples};
use sojourn_journey::language::compile::{CompileContext, Journey};
use sojourn_journey::language::compiled::{Action, CompiledJourney};
use sojourn_journey::language::seen::SeenNames;
use sojourn_node_journeys::journeys::templates;
use sojourn_node_runtime::context::ApiContext;
use sojourn_proto::v1::{self, preview_template_response::ExampleGap};
use std::sync::Arc;

/// Which journeys a preview is for.
pub(super) enum JourneyChoice {
    /// A journey that need not be published.
    Text(String),
    /// The live version of this journey.
    Named(String),
    /// The live journeys that send the template.
    Any,
}

/// A journey that sends the previewed template, or that was chosen for it.
pub(super) struct Sender {
    pub journey: Arc<CompiledJourney>,
    /// The place of the action that sends it.
    place: Option<String>,
}

/// The values of a preview without a customer.
pub(super) struct ExampleValues {
    pub journey: Arc<CompiledJourney>,
    pub run: ExampleRun,
    /// The signals that supplied them.
    pub examples: Vec<v1::PreviewExample>,
}

impl JourneyChoice {
    pub(super) fn from_request(request: &v1::PreviewTemplateRequest) -> JourneyChoice {
        match (request.journey_text.as_str(), request.journey.as_str()) {
            ("", "") => JourneyChoice::Any,
            ("", name) => JourneyChoice::Named(name.to_owned()),
            (text, _) => JourneyChoice::Text(text.to_owned()),
        }
    }

    /// The actions that send a template. Blocks.
    ///
    /// # Errors
    /// The journey's text does not compile.
    pub(super) fn senders(
        &self,
        api: &ApiContext,
        space: &str,
        (library, template): (&Library, &str),
    ) -> Result<Vec<Sender>, ExampleGap> {
        let template = normalise_template_name(split_name(template).0);
        let mut senders = Vec::new();
        for journey in self.journeys(api, space)? {
            let actions = templates::senders(&journey, library).into_iter();
            let sending = actions.filter(|(_, names)| names.contains(&template));
            let mut places = Vec::from_iter(sending.map(|(action, _)| Some(action.place.clone())));
            if places.is_empty() && !matches!(self, JourneyChoice::Any) {
                places.push(None);
            }
            senders
                .extend(places.into_iter().map(|place| Sender { journey: journey.clone(), place }));
        }
        Ok(senders)
    }

    fn journeys(
        &self,
        api: &ApiContext,
        space: &str,
    ) -> Result<Vec<Arc<CompiledJourney>>, ExampleGap> {
        if let JourneyChoice::Text(text) = self {
            let state = api.catalog.state();
            let settings = state.workspaces.get(space);
            let known = CompileContext {
                time_zone: settings.map(|settings| settings.time_zone.clone()).unwrap_or_default(),
                locale: settings.map(|settings| settings.locale.clone()).unwrap_or_default(),
                ..CompileContext::default()
            };
            drop(state);
            let checked = Journey::compile(text, &known).map_err(|_| ExampleGap::InvalidJourney)?;
            return Ok(vec![Arc::new(checked.compiled)]);
        }

        let is_chosen =
            |name: &str| !matches!(self, JourneyChoice::Named(chosen) if chosen != name);
        let view = api.catalog.newest_view();
        let all = view.workspace(space).into_iter().flat_map(|space| space.journeys.values());
        let chosen = all.filter(|journey| !journey.deleted && is_chosen(&journey.name));
        Ok(chosen.filter_map(|journey| journey.live()?.compiled.as_ref().ok().cloned()).collect())
    }
}

impl Sender {
    fn action(&self) -> Option<&Action> {
        action_at(&self.journey, self.place.as_deref()?)
    }

    /// Whether the journey sends the template as a `required` email.
    pub(super) fn is_required(&self) -> bool {
        self.action().is_some_and(|action| action.options.required)
    }

    /// Whether the journey sends the template to an account's members.
    pub(super) fn is_for_members(&self) -> bool {
        self.action().is_some_and(Action::is_email_to_members)
    }

    /// Warnings about the fields that a text reads, but that the journey's signals never had.
    pub(super) fn field_warnings(&self, source: &Source, seen: &SeenNames) -> Vec<String> {
        let fields = seen.unreceived_fields(&self.journey, self.action(), source.parts());
        fields
            .iter()
            .map(|field| format!("{}: {}", field.describe("the email"), field.help))
            .collect()
    }

    fn example_values(
        &self,
        types: &[v1::SignalType],
        customer: &Customer,
        now: Time,
    ) -> ExampleValues {
        let example_of =
            |kind: &str| example_signal(types.iter().find(|seen| seen.r#type == kind)?);
        let blank = blank_execution(customer, now);
        let run =
            run_with_examples((&self.journey, self.action()), (customer, blank), example_of, now);

        let used = types.iter().filter(|seen| run.signal_types.contains(&seen.r#type));
        let examples = Vec::from_iter(used.map(|seen| v1::PreviewExample {
            r#type: seen.r#type.clone(),
            received_at: seen.last_seen(),
            shortened: seen.example_shortened,
        }));
        ExampleValues { journey: self.journey.clone(), run, examples }
    }
}

/// The values of the first sender that has an example, or else of the first. `types` is empty if
/// the caller may not read signals.
pub(super) fn example_values(
    senders: &[Sender],
    types: &[v1::SignalType],
    customer: &Customer,
    now: Time,
) -> Option<ExampleValues> {
    let mut all = senders.iter().map(|sender| sender.example_values(types, customer, now));
    let first = all.next()?;
    if first.examples.is_empty() {
        return Some(all.find(|values| !values.examples.is_empty()).unwrap_or(first));
    }
    Some(first)
}

fn example_signal(seen: &v1::SignalType) -> Option<Signal> {
    let Ok(Value::Map(data)) = Value::from_json(seen.example.as_bytes()) else {
        return None;
    };
    let blank = Signal::new(seen.source.as_str(), "example", seen.r#type.as_str());
    Some(Signal { time: seen.last_seen.map(Time), data, ..blank })
}
