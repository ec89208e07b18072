//! Finds the data fields that a journey reads from the signal that a file or an audience sends for
//! each person, so that a review can ask for them.

use crate::customers::audience::joined_signal_type;
use crate::customers::broadcast::ENROLLED_SIGNAL_TYPE;
use crate::customers::customer::Customer;
use crate::data::signal::{Identifier, Signal};
use crate::data::time::Time;
use crate::data::value::Value;
use crate::executions::decide::Moment;
use crate::executions::enter::{self, ExecutionStart};
use crate::executions::event::EventKind;
use crate::language::compiled::{
    Action, CompiledEntry, CompiledJourney, Trigger, Variable, VariableKind,
};
use crate::language::expr::Expression;
use crate::language::lint::templates;
use crate::language::place::Part;
use crate::language::template::Template;
use std::collections::{BTreeMap, BTreeSet};

/// The data field in which an audience's enrolment gives the audience's name.
pub const AUDIENCE_FIELD: &str = "audience";

/// The signal that a list sends for each person.
#[derive(Clone, Copy, Debug)]
pub enum RecipientListSignal<'a> {
    /// One of the journey's entry signals.
    Entry,
    /// The signal that enrols a member of this audience.
    AudienceEntry(&'a str),
    /// A signal of this type, for people who are already in the journey.
    ToEnrolled(&'a str),
}

impl RecipientListSignal<'_> {
    /// The data fields that the journey may read, and that the sender has to provide.
    pub fn fields(self, journey: &CompiledJourney) -> Vec<String> {
        let expressions = self.expressions(journey);
        let mut fields: BTreeSet<&str> = expressions.into_iter().flat_map(data_fields).collect();
        if matches!(self, RecipientListSignal::AudienceEntry(_)) {
            fields.remove(AUDIENCE_FIELD);
        }
        fields.into_iter().map(str::to_owned).collect()
    }

    /// The fields that are copied unchanged into a variable of type `time`.
    pub fn time_fields(self, journey: &CompiledJourney) -> Vec<String> {
        let is_time = |field: &String| {
            let path = format!("signal.data.{field}");
            let times = journey.variables.iter().filter(|one| one.kind == VariableKind::Time);
            times.filter_map(|one| one.from.as_ref()).any(|from| from.source.trim() == path)
        };
        self.fields(journey).into_iter().filter(is_time).collect()
    }

    /// The expressions that are evaluated with this signal.
    pub fn expressions(self, journey: &CompiledJourney) -> Vec<&Expression> {
        let of_rule = |rule| entry_rule_expressions(journey, rule);
        let mut all: Vec<&Expression> = match self {
            RecipientListSignal::Entry => journey.entry.iter().flat_map(of_rule).collect(),
            RecipientListSignal::AudienceEntry(audience) => {
                let joined = joined_signal_type(audience);
                if journey.starts_on(&joined) {
                    let rules = journey.entry.iter().filter(|rule| rule.on.contains(&joined));
                    rules.flat_map(of_rule).collect()
                } else {
                    stage_enter_expressions(journey, 0).collect()
                }
            }
            RecipientListSignal::ToEnrolled(kind) => transition_and_exit_expressions(journey, kind),
        };

        let variables =
            journey.variables.iter().filter(|variable| self.may_set_variable(journey, variable));
        all.extend(variables.filter_map(|variable| variable.from.as_ref()));
        all.extend(&journey.instance_key);
        all
    }

    fn may_set_variable(self, journey: &CompiledJourney, variable: &Variable) -> bool {
        let stands_for = |kind: &String| match self {
            RecipientListSignal::Entry => journey.starts_on(kind),
            RecipientListSignal::AudienceEntry(_) => {
                journey.starts_on(kind) || kind == ENROLLED_SIGNAL_TYPE
            }
            RecipientListSignal::ToEnrolled(own) => kind == own,
        };
        variable.on.is_empty() || variable.on.iter().any(stands_for)
    }
}

/// Checks the data of an audience's enrolment against the journey's variables, by starting an
/// execution for a blank customer.
///
/// # Errors
/// A variable cannot take its value, so that every member would get an incident.
pub fn check_enrolment_data(
    journey: &CompiledJourney,
    data: &BTreeMap<String, Value>,
    now: Time,
) -> Result<(), String> {
    let customer = Customer::new(Identifier::new("id", "example")?);
    let signal = placeholder_signal(ENROLLED_SIGNAL_TYPE.to_owned(), &customer, data);
    let start = ExecutionStart { version: 1, instance: None, run: 1, stage: 0 };
    let depends_only_on_data = |variable: &&Variable| {
        enrolment_sets_variable(journey, variable, &signal)
            && !variable.from.iter().any(|from| from.reads_builtin("customer"))
    };
    let variables = journey.variables.iter().filter(depends_only_on_data);
    let places =
        Vec::from_iter(variables.map(|one| Part::Variable(&one.name).place_in(None).to_string()));

    for event in enter::start(journey, start, &customer, &signal, Moment::now(now)) {
        if let EventKind::Incident { place, message, .. } = event.what
            && places.contains(&place)
        {
            return Err(message.to_string());
        }
    }
    Ok(())
}

/// A signal with an enrolment's data, which is only evaluated and never recorded.
pub(crate) fn placeholder_signal(
    kind: String,
    customer: &Customer,
    data: &BTreeMap<String, Value>,
) -> Signal {
    Signal {
        identifiers: vec![customer.key.clone()],
        data: data.clone(),
        ..Signal::new("", "", kind)
    }
}

/// Whether `signal` enrols an audience's member, and has a field that `variable` would otherwise
/// take from an entry signal. The enrolment then stands in for that signal.
pub(crate) fn enrolment_sets_variable(
    journey: &CompiledJourney,
    variable: &Variable,
    signal: &Signal,
) -> bool {
    signal.kind == ENROLLED_SIGNAL_TYPE
        && RecipientListSignal::Entry.may_set_variable(journey, variable)
        && variable.from.iter().flat_map(data_fields).any(|field| signal.data.contains_key(field))
}

/// The top-level fields of `signal.data` that an expression reads.
fn data_fields(expression: &Expression) -> impl Iterator<Item = &str> {
    expression.builtins().iter().filter_map(|path| match path.0.as_slice() {
        [root, data, name, ..] if root == "signal" && data == "data" => Some(name.as_str()),
        _ => None,
    })
}

fn action_expressions(actions: &[Action]) -> impl Iterator<Item = &Expression> {
    actions.iter().flat_map(templates).flat_map(Template::expressions)
}

/// The expressions in the actions that run on entering a stage.
fn stage_enter_expressions(
    journey: &CompiledJourney,
    stage: usize,
) -> impl Iterator<Item = &Expression> {
    journey.stages.get(stage).into_iter().flat_map(|stage| action_expressions(&stage.enter))
}

fn entry_rule_expressions<'a>(
    journey: &'a CompiledJourney,
    rule: &'a CompiledEntry,
) -> impl Iterator<Item = &'a Expression> {
    rule.where_.iter().chain(&rule.when).chain(stage_enter_expressions(journey, rule.stage))
}

/// The expressions of the transitions and exit rules that name a signal type.
fn transition_and_exit_expressions<'a>(
    journey: &'a CompiledJourney,
    kind: &str,
) -> Vec<&'a Expression> {
    let is_among = |kinds: &[String]| kinds.iter().any(|named| named == kind);
    let mut all = Vec::new();
    for exit in journey.exit.iter().filter(|exit| is_among(&exit.on)) {
        all.extend(exit.where_.iter().chain(&exit.when));
    }

    for transition in journey.stages.iter().flat_map(|stage| &stage.transitions) {
        match &transition.trigger {
            Trigger::Any(kinds) if is_among(kinds) => {}
            Trigger::All { kinds, filters, .. } | Trigger::Sequence { kinds, filters, .. }
                if is_among(kinds) =>
            {
                let own = kinds.iter().zip(filters).filter(|(named, _)| *named == kind);
                all.extend(own.filter_map(|(_, filter)| filter.as_ref()));
            }
            _ => continue,
        }
        all.extend(transition.where_.iter().chain(&transition.when));
        all.extend(transition.keep.iter().map(|(_, kept)| kept));
        all.extend(action_expressions(&transition.actions));
        all.extend(transition.to.into_iter().flat_map(|to| stage_enter_expressions(journey, to)));
    }
    all
}
