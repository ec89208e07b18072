//! The source form of a journey, with one type per kind of map. The reader and the JSON Schema are both derived from
//! these types, so they cannot diverge. This module defines the keys and their types, and `compile` gives them meaning.

mod read;
mod scalar;
mod split;

pub(crate) use read::{Location, Problems, Read};
pub(crate) use scalar::{
    Action, Condition, Count, EndpointBody, Pairs, Prose, Several, Shorthand, SignalType, Slug,
    Span, is_slug, items,
};

use schemars::JsonSchema;
use split::Percent;

/// Defines a struct for a YAML map, with its JSON Schema and its reader.
macro_rules! document {
    ($(#[doc = $about:literal])* $name:ident, $what:literal $(, needs $($needed:literal)or+)? {
        $( $(#[doc = $doc:literal])* $key:literal $field:ident: $type:ty, )*
    }) => {
        $(#[doc = $about])*
        #[derive(Debug, JsonSchema)]
        #[schemars(deny_unknown_fields)]
        $(#[schemars(extend("allOf" = [{ "anyOf": [$({ "required": [$needed] }),+] }]))])?
        pub(crate) struct $name {
            $( $(#[doc = $doc])* #[schemars(rename = $key)] pub(crate) $field: $type, )*
            #[schemars(skip)]
            pub(crate) place: Location,
        }

        impl Read for $name {
            fn read(node: &crate::document::Node, path: &str, problems: &mut Problems) -> Option<Self> {
                const KEYS: &[&str] = &[$($key),*];
                let map = read::Map::of(node, path, $what, KEYS, problems)?;
                $( let $field = map.field::<$type>($key, problems); )*
                Some($name { $( $field: $field?, )* place: Location::of(node, path) })
            }
        }
    };
}

document! {
    /// A journey: stages, and what moves a customer between them.
    Journey, "a journey" {
        /// The name of the journey.
        "journey" journey: Slug,
        /// What people call it.
        "title" title: Option<Prose>,
        /// What it is for.
        "description" description: Option<Prose>,
        /// The stage to be reached.
        "goal" goal: Option<Goal>,
        /// What happens when an execution lasts too long.
        "deadline" deadline: Option<Several<Deadline>>,
        /// Names of identifiers, the most trusted first.
        "identify_by" identify_by: Option<Vec<Slug>>,
        /// What tells one instance of a customer from another.
        "instance_key" instance_key: Option<Condition>,
        /// Whether and when a customer may enter again.
        "reentry" reentry: Option<Reentry>,
        /// The time zone where none is named, `Europe/Amsterdam`; without it `UTC`.
        "zone" zone: Option<Prose>,
        /// The language of messages to customers who have none, such as `de` or `en-GB`. Default: the workspace's.
        "language" language: Option<Prose>,
        /// The default currency of the `money` filter, such as `EUR`.
        "currency" currency: Option<Prose>,
        /// Facts that came at most so long before an execution began count too, `10m`; at most 24 hours.
        "lookback" lookback: Option<Prose>,
        /// The topic of the messages that name none, such as `promotions`. The contact policy defines topics.
        "topic" topic: Option<Slug>,
        /// The colleague who looks after the customer: an expression such as `customer.owner_email`, or an address.
        "owner" owner: Option<Prose>,
        /// Actions that run on every move from one stage to another.
        "on_move" on_move: Option<Vec<Action>>,
        /// Values that the journey keeps, by name.
        "variables" variables: Option<Pairs<Variable>>,
        /// What starts an execution, in order.
        "entry" entry: Option<Vec<Entry>>,
        /// What ends an execution from any stage, in order.
        "exit" exit: Option<Vec<Exit>>,
        /// The stages. Executions start in the first, unless their entry rule names another.
        "stages" stages: Vec<Stage>,
    }
}

document! {
    /// The stage to be reached, and within which time of the start.
    Goal, "a goal" {
        /// The stage.
        "stage" stage: Slug,
        /// The window, from the start of the execution.
        "within" within: Option<Span>,
    }
}

document! {
    /// What happens when a visit, or an execution, lasts too long.
    Deadline, "a deadline" {
        /// From the start of the visit (or of the execution).
        "after" after: Span,
        /// What to do then.
        "escalate" escalate: Option<Vec<Action>>,
        /// Where to move then.
        "move" to: Option<Slug>,
    }
}

document! {
    /// Whether and when a customer may enter again.
    Reentry, "a re-entry rule" {
        /// `never`, `after_exit` or `concurrent`.
        "mode" mode: Option<Prose>,
        /// How long after the end of the run before.
        "wait" wait: Option<Span>,
    }
}

document! {
    /// A value that the journey keeps.
    Variable, "a variable" {
        /// `text`, `number`, `bool`, `time` or `any`.
        "type" kind: Option<Prose>,
        /// Where it comes from, with every signal for which this is known.
        "from" from: Option<Condition>,
    }
}

document! {
    /// A rule that starts an execution.
    Entry, "an entry rule", needs "on" or "joins" or "leaves" or "date" {
        /// Any of these signal types.
        "on" on: Option<Several<SignalType>>,
        /// The customer joins any of these audiences.
        "joins" joins: Option<Several<Slug>>,
        /// The customer leaves any of these audiences.
        "leaves" leaves: Option<Several<Slug>>,
        /// A date of the customer, such as `customer.birthday`.
        "date" date: Option<Condition>,
        /// Repeats the date: `year` or `month`.
        "every" every: Option<Prose>,
        /// How long after the date the journey starts; `-3d` is three days before it.
        "offset" offset: Option<Prose>,
        /// The local time of day, such as `09:00`. Default: the date's own time.
        "at" at: Option<Prose>,
        /// The date's time zone, or a field that has one, such as `customer.time_zone`. Default: the journey's.
        "zone" zone: Option<Prose>,
        /// Tests the signal.
        "where" where_: Option<Condition>,
        /// Tests what is known.
        "when" when: Option<Condition>,
        /// The stage to start in. Defaults to the first stage.
        "stage" stage: Option<Slug>,
        /// The date or time at which the rule opens, such as `2026-12-01` or `2026-12-01T09:00`.
        "from" from: Option<Prose>,
        /// The time at which the rule closes, or the last date on which it is open.
        "until" until: Option<Prose>,
        /// The most entries through this rule, for all customers together; up to 100,000.
        "at_most" at_most: Option<Count>,
        /// The most entries through this rule each day; up to 100,000. Required with `joins`, `leaves` and `date`.
        "per_day" per_day: Option<Count>,
    }
}

document! {
    /// A rule that ends an execution.
    Exit, "an exit rule" {
        /// Any of these signal types; without it the rule is tried after every signal that changes a fact.
        "on" on: Option<Several<SignalType>>,
        /// The customer joins any of these audiences.
        "joins" joins: Option<Several<Slug>>,
        /// The customer leaves any of these audiences.
        "leaves" leaves: Option<Several<Slug>>,
        /// Tests the signal.
        "where" where_: Option<Condition>,
        /// Tests what is known.
        "when" when: Option<Condition>,
        /// What the execution ends with.
        "outcome" outcome: Option<Slug>,
    }
}

document! {
    /// A place where a customer rests.
    Stage, "a stage" {
        /// Its name.
        "stage" stage: Slug,
        /// What people call it.
        "title" title: Option<Prose>,
        /// What it is for.
        "description" description: Option<Prose>,
        /// The application in which this stage's work is done, such as `CRM`. It is used for display and filtering.
        "application" application: Option<Prose>,
        /// Actions on entering.
        "enter" enter: Option<Vec<Action>>,
        /// Actions on leaving.
        "leave" leave: Option<Vec<Action>>,
        /// Actions that come back while the visit lasts.
        "repeat" repeat: Option<Several<Repeat>>,
        /// Actions that run a set time before a date.
        "remind" remind: Option<Several<Reminder>>,
        /// How long a visit may last before it is flagged as stalled.
        "stalled_after" stalled_after: Option<Span>,
        /// What happens when a visit lasts too long.
        "deadline" deadline: Option<Several<Deadline>>,
        /// The ways out, in order of precedence.
        "transitions" transitions: Option<Vec<Transition>>,
        /// Divides customers between groups, and moves each to their group's stage at once.
        "split" split: Option<Split>,
        /// The outcome with which executions end here.
        "end" end: Option<Slug>,
    }
}

document! {
    /// An experiment that divides customers between groups. A customer keeps their group.
    Split, "a split" {
        /// The name of the experiment. A new name starts a new experiment.
        "name" name: Slug,
        /// 2 to 10 groups whose shares add up to 100.
        "groups" groups: Vec<Group>,
        /// Up to 8 amounts or counts that the report compares besides the goal, such as revenue.
        "metrics" metrics: Option<Vec<Metric>>,
    }
}

document! {
    /// An amount, or a number of signals, per customer since their assignment to a group.
    Metric, "a metric" {
        /// Its name in the report.
        "title" title: Prose,
        /// The signal types that count.
        "on" on: Several<SignalType>,
        /// Tests the signal.
        "where" where_: Option<Condition>,
        /// The amount of each signal, such as `signal.data.amount`. Without it, each signal counts as 1.
        "sum" sum: Option<Condition>,
        /// How long after the assignment signals count, such as `14d`. Default: no limit.
        "within" within: Option<Prose>,
        /// `higher` (the default) or `lower`.
        "better" better: Option<Prose>,
    }
}

document! {
    /// One group of a split.
    Group, "a group" {
        /// The name of the group.
        "group" group: Slug,
        /// The percentage of new customers who join it.
        "share" share: Percent,
        /// The stage that its customers move to.
        "to" to: Slug,
        /// Whether it is the baseline that the other groups are compared with.
        "holdout" holdout: Option<bool>,
    }
}

document! {
    /// Actions that come back while a visit lasts.
    Repeat, "a repeat" {
        /// The rhythm, from the start of the visit.
        "every" every: Span,
        /// How often at most.
        "at_most" at_most: Option<Count>,
        /// A round is skipped unless this is true when it is due. It can read `round`.
        "when" when: Option<Condition>,
        /// The actions of each round. They can read `round`: 1, 2, 3 and so on.
        "do" actions: Vec<Action>,
    }
}

document! {
    /// Actions that run a set time before a date, and follow the date when it moves. Rounds that are past are skipped.
    Reminder, "a reminder" {
        /// An expression that gives the date, such as `vars.starts`.
        "before" before: Condition,
        /// How long before the date each round is due: `1d`, `30m`, or a map. Days and weeks keep the local time of day.
        "by" by: Several<Shorthand<Prose, Lead>>,
        /// A time zone, or an expression that gives one, such as `vars.zone`. Default: the journey's.
        "zone" zone: Option<Prose>,
        /// A round is skipped unless this is true when it is due. It can read `round`.
        "when" when: Option<Condition>,
        /// The actions of each round. They can read `round`, its position in `by`.
        "do" actions: Vec<Action>,
    }
}

document! {
    /// A calendar period before a reminder's date, optionally at a set time of day.
    Lead, "a time before the date" {
        /// Calendar days.
        "days" days: Option<Count>,
        /// Calendar weeks.
        "weeks" weeks: Option<Count>,
        /// Calendar months.
        "months" months: Option<Count>,
        /// The local time of day, such as `09:00`.
        "at" at: Option<Prose>,
    }
}

document! {
    /// One signal that `all` or `sequence` waits for.
    Step, "a signal with a condition", needs "on" or "joins" or "leaves" {
        /// The signal type.
        "on" on: Option<SignalType>,
        /// The customer joins this audience.
        "joins" joins: Option<Slug>,
        /// The customer leaves this audience.
        "leaves" leaves: Option<Slug>,
        /// A condition on the signal.
        "where" where_: Option<Condition>,
    }
}

document! {
    /// A reaction to at most one trigger: `on`, `all`, `sequence`, `absent`, `idle`, `after` or `at`.
    Transition, "a transition" {
        /// The next stage. Without it, the actions run and the customer stays, with all timers still running.
        "to" to: Option<Slug>,
        /// Any of these signal types.
        "on" on: Option<Several<SignalType>>,
        /// The customer joins any of these audiences.
        "joins" joins: Option<Several<Slug>>,
        /// The customer leaves any of these audiences.
        "leaves" leaves: Option<Several<Slug>>,
        /// All of these signals, in any order. One signal satisfies one entry.
        "all" all: Option<Vec<Shorthand<SignalType, Step>>>,
        /// These signals, in this order.
        "sequence" sequence: Option<Vec<Shorthand<SignalType, Step>>>,
        /// This signal type did not come within a time.
        "absent" absent: Option<SignalType>,
        /// Bounds `all`, `sequence` and `absent`.
        "within" within: Option<Span>,
        /// None of these signal types came for the period in `for`. Each one that comes restarts the period.
        "idle" idle: Option<Several<SignalType>>,
        /// The period of `idle`, counted from the start of the visit or from the latest signal.
        "for" period: Option<Span>,
        /// A delay from the start of the visit; beside `absent`, the signal type at which the time starts.
        "after" after: Option<Span>,
        /// A point in time.
        "at" at: Option<Condition>,
        /// With `at`: `skip` ignores a time that has already passed. The default, `continue`, takes the transition at once.
        "if_past" if_past: Option<Prose>,
        /// With `at`: the time zone of a local time, or an expression such as `customer.time_zone`. Default: the journey's.
        "zone" zone: Option<Prose>,
        /// With `at`: a time on any other day moves forward to the first of these, such as `[mon, tue]`.
        "weekdays" weekdays: Option<Vec<Prose>>,
        /// Taken when none of the stage's conditions is true, including when the values that they test are missing.
        "otherwise" otherwise: Option<bool>,
        /// Tests each signal by itself.
        "where" where_: Option<Condition>,
        /// Tests what is known; without a trigger, opens the transition when it comes to hold.
        "when" when: Option<Condition>,
        /// Values kept on the timeline, by name.
        "keep" keep: Option<Pairs<Condition>>,
        /// Actions of the transition.
        "do" actions: Option<Vec<Action>>,
    }
}

document! {
    /// A wait that is no exact span. It is one of: a calendar span (`days` to `years`), a point (`date`), a field with an
    /// offset (`field`), business hours (`business`), the next of some days of the week (`weekdays` alone).
    Calendar, "a wait" {
        /// Days by the calendar of the zone.
        "days" days: Option<Count>,
        /// Weeks by the calendar of the zone.
        "weeks" weeks: Option<Count>,
        /// Months by the calendar of the zone.
        "months" months: Option<Count>,
        /// Years by the calendar of the zone.
        "years" years: Option<Count>,
        /// A date, `2026-12-24`.
        "date" date: Option<Prose>,
        /// An expression that gives a time, or a text with a time or a date.
        "field" field: Option<Condition>,
        /// An exact span added to the field; `-3d` is before it.
        "offset" offset: Option<Prose>,
        /// An exact span of business time, `16h`.
        "business" business: Option<Prose>,
        /// When business is open, `09:00-17:00`.
        "hours" hours: Option<Prose>,
        /// The days on which the wait may end. With `business`, the days on which business is open; by default `mon` to `fri`.
        "weekdays" weekdays: Option<Vec<Prose>>,
        /// Dates on which business is closed.
        "holidays" holidays: Option<Vec<Prose>>,
        /// The local time of the day, `09:00`.
        "at" at: Option<Prose>,
        /// A time zone such as `Europe/Amsterdam`, or an expression such as `customer.time_zone`. Default: the journey's.
        "zone" zone: Option<Prose>,
    }
}
