//! The parts of a journey that are compared, each with a readable description.

use super::{Change, ChangeKind};
use crate::customers::contact::message::MessageOptions;
use crate::customers::notice;
use crate::executions::split::Metric;
use crate::language::compiled::{
    Action, Body, CompiledEntry, CompiledJourney, Deadline, Exit, Reentry, Stage, Transition,
    Trigger, Variable,
};
use crate::language::expr::Expression;
use crate::language::graph::describe_trigger;
use crate::language::wait::{BusinessHours, WEEKDAYS, Wait};
use crate::problem::shorten;
use crate::reports::goal::SignalGoal;
use std::fmt::Write;

pub(super) struct Part {
    pub(super) place: String,
    /// A label such as `transition 2`.
    pub(super) title: String,
    /// Parts of one kind have the same fields in the same order.
    pub(super) fields: Vec<Field>,
}

/// One property of a part.
pub(super) struct Field {
    /// The full value, for comparison.
    pub(super) value: String,
    /// A readable description; empty if the author omitted the property.
    pub(super) text: String,
}

impl PartialEq for Field {
    fn eq(&self, other: &Field) -> bool {
        self.value == other.value
    }
}

impl Part {
    fn new(place: &str, title: impl Into<String>, fields: Vec<Field>) -> Part {
        Part { place: place.to_owned(), title: title.into(), fields }
    }

    /// Whether both parts have the same non-empty value in this field.
    pub(super) fn has_same_field(&self, other: &Part, field: usize) -> bool {
        let one = self.fields.get(field);
        let other = other.fields.get(field);
        one == other && one.is_some_and(|f| !f.value.is_empty())
    }

    pub(super) fn describe_fields(&self) -> String {
        let texts: Vec<&str> =
            self.fields.iter().map(|f| f.text.as_str()).filter(|t| !t.is_empty()).collect();
        texts.join(", ")
    }

    pub(super) fn change(&self, kind: ChangeKind, text: String) -> Change {
        Change { kind, place: self.place.clone(), text }
    }
}

fn signal_goal_part(goal: &SignalGoal) -> Part {
    let mut text = format!("to get {}", goal.on.join(" or "));
    let currency = goal.currency.first().filter(|_| goal.currency.len() == 1);
    for (label, source) in [
        (" where", goal.condition.as_ref()),
        (" within", goal.within.as_ref().map(|(_, written)| written)),
        (", with the amount", goal.amount.as_ref()),
        (" in the currency", currency),
        (", once per", goal.once_per.as_ref()),
    ] {
        if let Some(source) = source {
            text += &format!("{label} `{source}`");
        }
    }
    if goal.instance_key.is_some() {
        text += ", for the same instance";
    }
    Part::new("goal", "goal", vec![plain_field(text), business_hours_field(None)])
}

/// The journey-level parts to compare, with one list per kind (deadlines, entry rules and so on).
pub(super) fn journey_parts(journey: &CompiledJourney) -> Vec<Vec<Part>> {
    let name = |n: usize| journey.stages.get(n).map_or("", |s| &s.name);
    let goal = journey.goal.iter().map(|goal| {
        let within = goal.within.as_ref();
        let text = within.map_or_else(String::new, |w| format!(" within {}", w.source));
        let text = format!("to reach `{}`{text}", name(goal.stage));
        Part::new("goal", "goal", vec![plain_field(text), business_hours_field(within)])
    });
    let goal = goal.chain(journey.signal_goal.iter().map(signal_goal_part));
    let key = journey
        .instance_key
        .as_ref()
        .map(|k| Part::new("instance_key", "instance key", vec![plain_field(quote_expression(k))]));
    let again = match journey.reentry {
        Reentry::Never => "only once".to_owned(),
        Reentry::AfterExit { .. } if journey.restarts => {
            "after the previous run has ended, or with the signal that ends it".to_owned()
        }
        Reentry::AfterExit { wait } if wait.0 == 0 => "after the previous run has ended".to_owned(),
        Reentry::AfterExit { wait } => format!("{wait} after the previous run has ended"),
        Reentry::Concurrent => "at any time".to_owned(),
    };

    let first = journey.stages.first().map_or("", |s| &s.name);
    let zone = journey.base.zone.iana_name().unwrap_or("UTC").to_owned();
    let owner = journey.owner().map(|owner| plain_field(owner.source.clone()));
    let setting = |name: &str, value: &Option<String>| {
        Vec::from_iter(value.clone().map(|v| Part::new(name, name, vec![plain_field(v)])))
    };
    let lookback = Some(journey.lookback)
        .filter(|l| l.0 > 0)
        .map(|l| Part::new("lookback", "lookback", vec![plain_field(l.to_string())]));

    vec![
        vec![Part::new("title", "title", vec![plain_field(journey.title.clone())])],
        vec![Part::new("stages", "first stage", vec![plain_field(format!("`{first}`"))])],
        goal.collect(),
        deadline_parts(journey, &journey.deadlines),
        vec![Part::new(
            "identify_by",
            "order of identifiers",
            vec![plain_field(journey.identify_by.join(", "))],
        )],
        key.into_iter().collect(),
        vec![Part::new("reentry", "re-entry", vec![plain_field(again)])],
        vec![Part::new("zone", "time zone", vec![plain_field(zone)])],
        setting("language", &journey.base.formats.language),
        setting("Liquid tags", &journey.has_literal_tags.then(|| "sent as written".to_owned())),
        setting("currency", &journey.base.formats.currency),
        lookback.into_iter().collect(),
        setting(
            "reorder_within",
            &journey.sets_reorder_within().then(|| {
                journey.reorder_within.map_or_else(|| "off".to_owned(), |period| period.to_string())
            }),
        ),
        setting("require_consent", &journey.requires_consent.then(|| "true".to_owned())),
        Vec::from_iter(owner.map(|owner| Part::new("owner", "owner", vec![owner]))),
        action_parts("every move", &journey.on_move),
        journey.variables.iter().map(variable_part).collect(),
        journey.entry.iter().enumerate().map(|(n, rule)| entry_part(journey, n, rule)).collect(),
        journey.exit.iter().enumerate().map(exit_part).collect(),
    ]
}

/// A stage's parts to compare, with one list per kind (transitions, deadlines and so on).
pub(super) fn stage_parts(journey: &CompiledJourney, stage: &Stage) -> Vec<Vec<Part>> {
    let place = crate::language::place::Part::Whole.place_in(&*stage.name).to_string();
    let own = |title: &str, text: Option<String>| {
        text.map(|text| Part::new(&place, title, vec![plain_field(text)]))
            .into_iter()
            .collect::<Vec<Part>>()
    };

    let repeats = stage.repeats.iter().enumerate().map(|(n, repeat)| {
        let most = repeat.at_most.map(|n| format!("at most {n} times"));
        let fields = vec![
            plain_field(format!("every {}", repeat.every.source)),
            plain_field(most.unwrap_or_default()),
            condition_field("when", repeat.when.as_ref()),
            actions_field(&repeat.actions),
            business_hours_field(Some(&repeat.every)),
        ];
        Part::new(&repeat.place, format!("repetition {}", n + 1), fields)
    });

    let reminders = stage.reminders.iter().enumerate().map(|(n, reminder)| {
        let fields = vec![
            plain_field(reminder.describe()),
            actions_field(&reminder.actions),
            condition_field("when", reminder.when.as_ref()),
        ];
        Part::new(&reminder.place, format!("reminder {}", n + 1), fields)
    });

    let stalled = stage.stalled_after.iter().map(|wait| {
        let fields = vec![plain_field(wait.source.clone()), business_hours_field(Some(wait))];
        Part::new(&place, "time after which it is stalled", fields)
    });
    let metrics = stage.split.iter().flat_map(|split| &split.metrics);

    vec![
        own("title", Some(stage.title.clone())),
        own("application", Some(stage.application.clone()).filter(|a| !a.is_empty())),
        own("outcome", stage.end.as_ref().map(|end| format!("`{end}`"))),
        own("split", stage.split.as_ref().map(|s| format!("`{}`", s.name))),
        group_parts(journey, stage).into_iter().map(|(_, part)| part).collect(),
        metrics.map(|one| metric_part(&place, one)).collect(),
        action_parts("entering", &stage.enter),
        action_parts("leaving", &stage.leave),
        repeats.collect(),
        reminders.collect(),
        stalled.collect(),
        deadline_parts(journey, &stage.deadlines),
        transition_parts(journey, stage).into_iter().map(|(_, part)| part).collect(),
    ]
}

fn metric_part(place: &str, metric: &Metric) -> Part {
    let title = Field { value: metric.title.clone(), text: String::new() };
    let quoted = |word: &str, source: Option<&String>| Field {
        value: source.cloned().unwrap_or_default(),
        text: source.map_or_else(String::new, |source| format!("{word} `{}`", shorten(source))),
    };
    let within = metric.within.as_ref();
    let direction = if metric.lower_is_better { "lower" } else { "higher" };
    let fields = vec![
        title,
        plain_field(String::new()),
        plain_field(format!("on `{}`", metric.on.join("`, `"))),
        quoted("where", metric.condition.as_ref()),
        quoted("summing", metric.sum.as_ref()),
        plain_field(within.map_or_else(String::new, |(_, text)| format!("within {text}"))),
        plain_field(format!("{direction} is better")),
    ];
    Part::new(place, format!("metric `{}`", metric.title), fields)
}

/// A stage's transitions, each with its target.
pub(super) fn transition_parts<'a>(
    journey: &'a CompiledJourney,
    stage: &Stage,
) -> Vec<(&'a str, Part)> {
    let ways = stage.transitions.iter().enumerate();
    let of = |(n, way): (usize, &Transition)| {
        let to = way.to.and_then(|to| journey.stages.get(to));
        (to.map_or("", |s| s.name.as_str()), transition_part(journey, n, way))
    };
    ways.map(of).collect()
}

/// The groups of a split, each with the stage that it leads to.
pub(super) fn group_parts<'a>(journey: &'a CompiledJourney, stage: &Stage) -> Vec<(&'a str, Part)> {
    let groups = stage.groups().iter().map(|group| {
        let to = journey.stages.get(group.to).map_or("", |s| s.name.as_str());
        let name = Field { value: group.name.clone(), text: String::new() };
        let holdout = if group.holdout { "the holdout" } else { "" };
        // `pairs` matches parts on their first or second field. The second is left empty, so that
        // groups are matched only by name.
        let fields = vec![
            name,
            plain_field(String::new()),
            plain_field(format!("{}%", group.percent())),
            plain_field(format!("to `{to}`")),
            plain_field(holdout.to_owned()),
        ];
        let title = format!("group `{}`", group.name);
        (to, Part::new(&group.place, title, fields))
    });
    groups.collect()
}

/// Deadlines, each with the stage that it leads to.
pub(super) fn targeted_deadline_parts<'a>(
    journey: &'a CompiledJourney,
    list: &[Deadline],
) -> Vec<(&'a str, Part)> {
    let to = |d: &Deadline| d.to.and_then(|to| journey.stages.get(to));
    list.iter()
        .map(|d| to(d).map_or("", |s| s.name.as_str()))
        .zip(deadline_parts(journey, list))
        .collect()
}

fn transition_part(journey: &CompiledJourney, number: usize, way: &Transition) -> Part {
    let to = way.to.and_then(|to| journey.stages.get(to));
    let opens = match (&way.trigger, describe_trigger(way)) {
        (Trigger::Condition, _) if !way.otherwise => {
            plain_field("as soon as its condition holds".to_owned())
        }
        (Trigger::Any(_) | Trigger::All { .. } | Trigger::Sequence { .. }, text) => {
            plain_field(format!("on {text}"))
        }
        (Trigger::At(expression), text) => Field {
            value: format!("at {}{} {}", expression.source, way.date_suffix(), way.skips_past),
            text,
        },
        (_, text) => plain_field(text),
    };

    let untracked = if way.continues_untracked { "even after an untracked email" } else { "" };
    let keeps: Vec<String> = way
        .keep
        .iter()
        .map(|(name, value)| format!("{name} from {}", quote_expression(value)))
        .collect();
    let fields = vec![
        plain_field(
            to.map_or_else(|| "staying in the stage".to_owned(), |to| format!("to `{}`", to.name)),
        ),
        opens,
        condition_field("where", way.where_.as_ref()),
        condition_field("when", way.when.as_ref()),
        labelled_field("keeping ", keeps.join(", ")),
        actions_field(&way.actions),
        business_hours_field(way.trigger.wait()),
        plain_field(untracked.to_owned()),
    ];
    Part::new(&way.place, format!("transition {}", number + 1), fields)
}

fn deadline_parts(journey: &CompiledJourney, deadlines: &[Deadline]) -> Vec<Part> {
    let parts = deadlines.iter().enumerate().map(|(n, deadline)| {
        let to = deadline.to.and_then(|to| journey.stages.get(to));
        let fields = vec![
            plain_field(format!("after {}", deadline.after.source)),
            plain_field(to.map_or_else(String::new, |to| format!("to `{}`", to.name))),
            actions_field(&deadline.escalate),
            business_hours_field(Some(&deadline.after)),
        ];
        Part::new(&deadline.place, format!("deadline {}", n + 1), fields)
    });
    parts.collect()
}

fn entry_part(journey: &CompiledJourney, number: usize, rule: &CompiledEntry) -> Part {
    let stage = journey.stages.get(rule.stage).filter(|_| rule.stage > 0);
    let [from, until, at_most, per_day, history] = rule.describe_limits();
    let fields = vec![
        labelled_field("on ", rule.describe_trigger()),
        condition_field("where", rule.where_.as_ref()),
        condition_field("when", rule.when.as_ref()),
        plain_field(stage.map_or_else(String::new, |s| format!("starting in `{}`", s.name))),
        plain_field(from),
        plain_field(until),
        plain_field(at_most),
        plain_field(per_day),
        plain_field(history),
    ];
    Part::new(&rule.place, format!("entry rule {}", number + 1), fields)
}

fn exit_part((number, rule): (usize, &Exit)) -> Part {
    let outcome = rule.outcome.as_ref();
    let fields = vec![
        labelled_field("on ", notice::describe_signal_types(&rule.on)),
        plain_field(outcome.map_or_else(String::new, |o| format!("with outcome `{o}`"))),
        condition_field("where", rule.where_.as_ref()),
        condition_field("when", rule.when.as_ref()),
    ];
    Part::new(&rule.place, format!("exit rule {}", number + 1), fields)
}

fn variable_part(variable: &Variable) -> Part {
    let kind = format!("{:?}", variable.kind).to_lowercase();
    let from = variable.from.as_ref().map(quote_expression).unwrap_or_default();
    let named = |value: String, text: String| Field { value, text };
    let fields = vec![
        // Variables are paired only by name.
        named(variable.name.clone(), String::new()),
        named(format!("{} {kind}", variable.name), kind),
        labelled_field("from ", from),
        labelled_field("on ", notice::describe_signal_types(&variable.on)),
    ];
    let place = format!("variables/{}", variable.name);
    Part::new(&place, format!("variable `{}`", variable.name), fields)
}

fn action_parts(when: &str, actions: &[Action]) -> Vec<Part> {
    let parts = actions.iter().enumerate().map(|(n, action)| {
        let fields = vec![
            plain_field(format!("`{}`", action.kind)),
            recipient_field(action),
            body_field(action),
            options_field(action),
        ];
        Part::new(&action.place, format!("action {} on {when}", n + 1), fields)
    });
    parts.collect()
}

/// Combines a list of actions into one comparable field.
fn actions_field(actions: &[Action]) -> Field {
    let mut value = String::new();
    let texts = actions.iter().map(|action| {
        let to = recipient_field(action);
        value.push_str(&action_content(action));
        value.push_str(&options_field(action).value);
        let space = if to.text.is_empty() { "" } else { " " };
        format!("`{}`{space}{}", action.kind, to.text)
    });
    let texts: Vec<String> = texts.collect();
    let text = if texts.is_empty() { String::new() } else { format!("doing {}", texts.join(", ")) };
    Field { value, text }
}

/// What an action sends and to whom, without the options that decide when it may be sent.
pub(super) fn action_content(action: &Action) -> String {
    format!("{} {} {}\n", action.kind, recipient_field(action).value, body_field(action).value)
}

fn options_field(action: &Action) -> Field {
    // `body_field` covers the topics, and every option of an action whose settings are its body,
    // such as an email.
    if !action.kind.has_body_key() {
        return plain_field(String::new());
    }
    let MessageOptions {
        required,
        internal,
        only_in_stage,
        lapses_if_overtaken,
        is_named_as_demand: _,
        topic: _,
        call_topic: _,
        has_extras: _,
        is_untracked: _,
        version: _,
    } = action.options;
    let only_in_stage = only_in_stage.or(lapses_if_overtaken.then_some(true));
    let flags = [
        required.then(|| "`required: true`".to_owned()),
        internal.filter(|_| action.group.is_none()).map(|value| format!("`internal: {value}`")),
        only_in_stage.map(|value| format!("`only_in_stage: {value}`")),
    ];
    plain_field(Vec::from_iter(flags.into_iter().flatten()).join(", "))
}

fn recipient_field(action: &Action) -> Field {
    let to = action.to.as_ref().map(|t| t.source.clone());
    labelled_field("to ", to.unwrap_or_default())
}

fn body_field(action: &Action) -> Field {
    let mut value = String::new();
    write_body(&action.body, &mut value);
    let mut text = format!("with {}", shorten(&value));
    if let Some(topic) = &action.options.topic {
        let _ = write!(value, " topic {topic}");
        let _ = write!(text, ", on the topic `{topic}`");
    }
    if let Some(name) = &action.awaited {
        let _ = write!(value, " awaited {name}");
        let _ = write!(text, ", its result awaited as `{name}`");
    }
    Field { value, text }
}

fn write_body(from: &Body, into: &mut String) {
    match from {
        Body::Plain(value) => into.push_str(&value.to_json()),
        Body::Text(template) | Body::Html(template) => {
            let _ = write!(into, "{:?}", template.source);
        }
        Body::List(list) => {
            into.push('[');
            for (n, item) in list.iter().enumerate() {
                into.push_str(if n > 0 { ", " } else { "" });
                write_body(item, into);
            }
            into.push(']');
        }
        Body::Map(map) => {
            into.push('{');
            for (n, (name, item)) in map.iter().enumerate() {
                let comma = if n > 0 { ", " } else { "" };
                let _ = write!(into, "{comma}{name}: ");
                write_body(item, into);
            }
            into.push('}');
        }
    }
}

fn condition_field(word: &str, expression: Option<&Expression>) -> Field {
    labelled_field(&format!("{word} "), expression.map(quote_expression).unwrap_or_default())
}

/// A field with `lead` followed by `text`, or an empty field if `text` is empty.
fn labelled_field(lead: &str, text: String) -> Field {
    if text.is_empty() {
        return plain_field(text);
    }
    plain_field(format!("{lead}{text}"))
}

fn plain_field(text: String) -> Field {
    Field { value: text.clone(), text }
}

fn quote_expression(expression: &Expression) -> String {
    expression.source.clone()
}

/// The settings of a business wait that its `source` leaves out.
fn business_hours_field(wait: Option<&Wait>) -> Field {
    let Some(open) = wait.and_then(Wait::business_hours) else {
        return plain_field(String::new());
    };
    let BusinessHours { from, to, weekdays, holidays, zone: _ } = open;
    let from = from.strftime("%H:%M");
    let to = to.strftime("%H:%M");
    let days = WEEKDAYS.into_iter().zip(*weekdays);
    let days = Vec::from_iter(days.filter_map(|(day, is_open)| is_open.then_some(day))).join("/");
    let holidays = Vec::from_iter(holidays.iter().map(ToString::to_string));
    let except = labelled_field(" except ", holidays.join(", ")).text;
    plain_field(format!("open {from}-{to} on {days}{except}"))
}
