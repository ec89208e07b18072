//! The source form of a journey, with one type per kind of map. The reader and the JSON Schema are
//! both derived from these types, so they cannot diverge. This module defines the keys and their
//! types, and `compile` gives them meaning.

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
            fn read(node: &crate::language::document::Node, path: &str, problems: &mut Problems) -> Option<Self> {
                const KEYS: &[&str] = &[$($key),*];
                let map = read::Map::from_node(node, path, $what, KEYS, problems)?;
                $( let $field = map.field::<$type>($key, problems); )*
                Some($name { $( $field: $field?, )* place: Location::from_node(node, path) })
            }
        }
    };
}

document! {
    /// A journey: its stages, and the rules that move a customer between them.
    Journey, "a journey" {
        /// The name of the journey.
        "journey" journey: Slug,
        /// The journey's display name.
        "title" title: Option<Prose>,
        /// A description of the journey's purpose.
        "description" description: Option<Prose>,
        /// The signal or stage that counts as success in reports.
        "goal" goal: Option<Goal>,
        /// Time limits for the whole execution.
        "deadline" deadline: Option<Several<Deadline>>,
        /// Identifier names, in order of precedence.
        "identify_by" identify_by: Option<Vec<Slug>>,
        /// An expression that distinguishes a customer's instances of the journey, such as an order
        /// ID.
        "instance_key" instance_key: Option<Condition>,
        /// Whether and when a customer may enter again.
        "reentry" reentry: Option<Reentry>,
        /// The journey's default time zone, such as `Europe/Amsterdam`. Default: `UTC`.
        "zone" zone: Option<Prose>,
        /// The language of messages to customers who have none, such as `de` or `en-GB`. Default:
        /// the workspace's.
        "language" language: Option<Prose>,
        /// The default currency of the `money` filter, such as `EUR`.
        "currency" currency: Option<Prose>,
        /// How long before an execution starts its facts may have arrived, such as `10m`; at most
        /// 24 hours.
        "lookback" lookback: Option<Prose>,
        /// How long a signal that arrives too early is kept for the stage that needs it, such as
        /// `3d`; at most 7 days. Default: `7d`. With `off`, signals count only when they arrive.
        "reorder_within" reorder_within: Option<Prose>,
        /// The default topic of the journey's messages, such as `promotions`. The contact policy
        /// defines topics.
        "topic" topic: Option<Slug>,
        /// Whether the journey's ordinary messages go only to customers who have subscribed.
        /// Default: the contact policy decides.
        "require_consent" require_consent: Option<bool>,
        /// The colleague who looks after the customer: an expression such as
        /// `customer.owner_email`, or an address.
        "owner" owner: Option<Prose>,
        /// Actions that run on every move from one stage to another.
        "on_move" on_move: Option<Vec<Action>>,
        /// The variables that each execution stores, by name.
        "variables" variables: Option<Pairs<Variable>>,
        /// The rules that start an execution, in order of precedence.
        "entry" entry: Option<Vec<Entry>>,
        /// The rules that end an execution from any stage, in order of precedence.
        "exit" exit: Option<Vec<Exit>>,
        /// The stages. Executions start in the first, unless their entry rule names another.
        "stages" stages: Vec<Stage>,
    }
}

document! {
    /// The signal or stage that counts as success, with an optional time limit.
    Goal, "a goal", needs "on" or "stage" {
        /// The stage that customers should reach.
        "stage" stage: Option<Slug>,
        /// The signal types that count as success, even after the execution has ended.
        "on" on: Option<Several<SignalType>>,
        /// A condition that a signal must meet to count.
        "where" where_: Option<Condition>,
        /// The time allowed to reach the goal, counted from the start of the execution.
        "within" within: Option<Span>,
        /// The revenue of each signal, such as `signal.data.total`.
        "amount" amount: Option<Condition>,
        /// The amount's currency: a code or an expression. Default: the signal's field `currency`,
        /// or else the journey's.
        "currency" currency: Option<Condition>,
        /// Identifies the order or other record that a signal is about, such as `signal.data.id`.
        /// Only the first signal about each record counts.
        "once_per" once_per: Option<Condition>,
        /// Whether a signal counts only for the execution of its own `instance_key`. Default: true
        /// if an exit rule or a transition waits for the signal.
        "same_instance" same_instance: Option<bool>,
    }
}

document! {
    /// A time limit for a stage or for the whole execution.
    Deadline, "a deadline" {
        /// The time allowed, counted from entering the stage or, for a journey's deadline, from the
        /// start of the execution.
        "after" after: Span,
        /// Actions that run when the deadline passes.
        "escalate" escalate: Option<Vec<Action>>,
        /// The stage to move to when the deadline passes.
        "move" to: Option<Slug>,
    }
}

document! {
    /// Whether and when a customer may enter again.
    Reentry, "a re-entry rule" {
        /// `never`, `after_exit` or `concurrent`.
        "mode" mode: Option<Prose>,
        /// How long after their previous run has ended a customer may enter again.
        "wait" wait: Option<Span>,
        /// With `after_exit`: whether a signal that ends a run can also start the next one.
        "restart" restart: Option<bool>,
    }
}

document! {
    /// A value that each execution stores.
    Variable, "a variable" {
        /// `text`, `number`, `bool`, `time` or `any`.
        "type" kind: Option<Prose>,
        /// An expression that updates the variable on each signal for which it has a value.
        "from" from: Option<Condition>,
        /// The signal types that update the variable. Default: all types, including Sojourn's own.
        "on" on: Option<Several<SignalType>>,
    }
}

document! {
    /// A rule that starts an execution.
    Entry, "an entry rule", needs "on" or "joins" or "leaves" or "date" {
        /// The signal types that trigger the rule. Any one of them is enough.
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
        /// The date's time zone, or a field that has one, such as `customer.time_zone`. Default:
        /// the journey's.
        "zone" zone: Option<Prose>,
        /// A condition on the signal, such as `signal.data.amount > 100`.
        "where" where_: Option<Condition>,
        /// A condition on the current state, such as the customer's attributes.
        "when" when: Option<Condition>,
        /// The stage to start in. Defaults to the first stage.
        "stage" stage: Option<Slug>,
        /// The date or time at which the rule opens, such as `2026-12-01` or `2026-12-01T09:00`.
        "from" from: Option<Prose>,
        /// The time at which the rule closes, or the last date on which it is open.
        "until" until: Option<Prose>,
        /// The most entries through this rule, for all customers together; up to 100,000.
        "at_most" at_most: Option<Count>,
        /// The most entries through this rule each day; up to 100,000. Required with `joins`,
        /// `leaves` and `date`.
        "per_day" per_day: Option<Count>,
        /// Whether imported history can start an execution through this rule. Default: true.
        "history" history: Option<bool>,
    }
}

document! {
    /// A rule that ends an execution.
    Exit, "an exit rule" {
        /// The signal types that trigger the rule. A rule without a trigger is checked whenever a
        /// fact, a variable or the customer changes, and on every signal if it reads `signal`.
        "on" on: Option<Several<SignalType>>,
        /// The customer joins any of these audiences.
        "joins" joins: Option<Several<Slug>>,
        /// The customer leaves any of these audiences.
        "leaves" leaves: Option<Several<Slug>>,
        /// A condition on the signal, such as `signal.data.amount > 100`.
        "where" where_: Option<Condition>,
        /// A condition on the current state: facts, variables and the customer's attributes.
        "when" when: Option<Condition>,
        /// The outcome that is recorded when this rule ends an execution.
        "outcome" outcome: Option<Slug>,
    }
}

document! {
    /// A state that a customer can be in during the journey.
    Stage, "a stage" {
        /// The name of the stage.
        "stage" stage: Slug,
        /// The stage's display name.
        "title" title: Option<Prose>,
        /// A description of the stage's purpose.
        "description" description: Option<Prose>,
        /// The application in which this stage's work is done, such as `CRM`. It is used for
        /// display and filtering.
        "application" application: Option<Prose>,
        /// Actions that run when a customer enters the stage.
        "enter" enter: Option<Vec<Action>>,
        /// Actions that run when a customer leaves the stage.
        "leave" leave: Option<Vec<Action>>,
        /// Actions that repeat while the customer is in the stage.
        "repeat" repeat: Option<Several<Repeat>>,
        /// Actions that run a set time before a date.
        "remind" remind: Option<Several<Reminder>>,
        /// How long a visit may last before it is flagged as stalled.
        "stalled_after" stalled_after: Option<Span>,
        /// Time limits for a visit to the stage.
        "deadline" deadline: Option<Several<Deadline>>,
        /// The stage's transitions, in order of precedence.
        "transitions" transitions: Option<Vec<Transition>>,
        /// Divides customers between groups, and moves each to their group's stage at once.
        "split" split: Option<Split>,
        /// Makes this a final stage, where executions end with this outcome.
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
        /// The metric's name in the report.
        "title" title: Prose,
        /// The signal types that count.
        "on" on: Several<SignalType>,
        /// A condition that a signal must meet to count.
        "where" where_: Option<Condition>,
        /// The amount of each signal, such as `signal.data.amount`. Without it, each signal counts
        /// as 1.
        "sum" sum: Option<Condition>,
        /// How long after the assignment signals count, such as `14d`. Default: no limit.
        "within" within: Option<Prose>,
        /// Which values are better: `higher` (the default) or `lower`.
        "better" better: Option<Prose>,
    }
}

document! {
    /// One group of a split.
    Group, "a group" {
        /// The name of the group.
        "group" group: Slug,
        /// The percentage of new customers who are assigned to the group.
        "share" share: Percent,
        /// The stage that the group's customers move to.
        "to" to: Slug,
        /// Whether this group is the baseline that the other groups are compared with.
        "holdout" holdout: Option<bool>,
    }
}

document! {
    /// Actions that repeat while the customer is in a stage.
    Repeat, "a repeat" {
        /// The interval between rounds, counted from entering the stage.
        "every" every: Span,
        /// The maximum number of rounds.
        "at_most" at_most: Option<Count>,
        /// A round is skipped unless this is true when it is due. It can read `round`.
        "when" when: Option<Condition>,
        /// The actions of each round. They can read `round`: 1, 2, 3 and so on.
        "do" actions: Vec<Action>,
    }
}

document! {
    /// Actions that run a set time before a date, and follow the date when it moves. Rounds that
    /// are past are skipped.
    Reminder, "a reminder" {
        /// An expression that gives the date, such as `vars.starts`.
        "before" before: Condition,
        /// How long before the date each round is due: `1d`, `30m`, or a map. Days and weeks keep
        /// the local time of day.
        "by" by: Several<Shorthand<Prose, Lead>>,
        /// A time zone, or an expression that gives one, such as `vars.zone`. Default: the
        /// journey's.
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
    /// A reaction to at most one trigger: `on`, `all`, `sequence`, `absent`, `idle`, `after` or
    /// `at`.
    Transition, "a transition" {
        /// The next stage. Without it, the actions run and the customer stays, with all timers
        /// still running.
        "to" to: Option<Slug>,
        /// The signal types that trigger the transition. Any one of them is enough.
        "on" on: Option<Several<SignalType>>,
        /// The customer joins any of these audiences.
        "joins" joins: Option<Several<Slug>>,
        /// The customer leaves any of these audiences.
        "leaves" leaves: Option<Several<Slug>>,
        /// All of these signals, in any order. One signal satisfies one entry.
        "all" all: Option<Vec<Shorthand<SignalType, Step>>>,
        /// These signals, in this order.
        "sequence" sequence: Option<Vec<Shorthand<SignalType, Step>>>,
        /// Fires if no signal of this type arrives in the period set by `within`.
        "absent" absent: Option<SignalType>,
        /// The time limit for `all` or `sequence`, or the period of `absent`.
        "within" within: Option<Span>,
        /// Fires when none of these signal types has arrived for the period in `for`. Each such
        /// signal restarts the period.
        "idle" idle: Option<Several<SignalType>>,
        /// The period of `idle`, counted from the start of the visit or from the latest signal.
        "for" period: Option<Span>,
        /// A delay, counted from entering the stage. With `absent`: the signal type that starts the
        /// period.
        "after" after: Option<Span>,
        /// The time at which the transition fires, or an expression that gives it.
        "at" at: Option<Condition>,
        /// With `at`: `skip` ignores a time that has already passed. The default, `continue`, takes
        /// the transition at once.
        "if_past" if_past: Option<Prose>,
        /// With `continue`, the transition is taken even if it depends on the open or click of an
        /// email that could not report one. The default is `skip`.
        "if_untracked" if_untracked: Option<Prose>,
        /// With `at`: the time zone of a local time, or an expression such as `customer.time_zone`.
        /// Default: the journey's.
        "zone" zone: Option<Prose>,
        /// With `at`: a time on any other day moves forward to the first of these, such as
        /// `[mon, tue]`.
        "weekdays" weekdays: Option<Vec<Prose>>,
        /// Taken when none of the stage's conditions is true, including when the values that they
        /// test are missing.
        "otherwise" otherwise: Option<bool>,
        /// A condition that each signal must meet to count towards the trigger, such as
        /// `signal.data.amount > 100`.
        "where" where_: Option<Condition>,
        /// A condition on facts, variables and the customer. Without a trigger, the transition is
        /// taken as soon as this is true.
        "when" when: Option<Condition>,
        /// Named expressions whose values are recorded in the timeline when the transition is
        /// taken.
        "keep" keep: Option<Pairs<Condition>>,
        /// Actions that run when the transition is taken.
        "do" actions: Option<Vec<Action>>,
    }
}

document! {
    /// A wait other than a fixed duration: a calendar period (`days` to `years`), a date (`date`),
    /// a field with an offset (`field`), business hours (`business`), or the next of certain days
    /// of the week (`weekdays` alone).
    Calendar, "a wait" {
        /// Calendar days in the wait's time zone.
        "days" days: Option<Count>,
        /// Calendar weeks in the wait's time zone.
        "weeks" weeks: Option<Count>,
        /// Calendar months in the wait's time zone.
        "months" months: Option<Count>,
        /// Calendar years in the wait's time zone.
        "years" years: Option<Count>,
        /// The date on which the wait ends, such as `2026-12-24`.
        "date" date: Option<Prose>,
        /// An expression that gives the end of the wait, as a timestamp or as text with a date or
        /// time.
        "field" field: Option<Condition>,
        /// A fixed duration added to `field`; `-3d` is three days before it.
        "offset" offset: Option<Prose>,
        /// A duration that counts only business hours, such as `16h`.
        "business" business: Option<Prose>,
        /// The daily business hours, such as `09:00-17:00`.
        "hours" hours: Option<Prose>,
        /// The days on which the wait may end. With `business`, the days on which business is open;
        /// by default `mon` to `fri`.
        "weekdays" weekdays: Option<Vec<Prose>>,
        /// Dates on which business is closed.
        "holidays" holidays: Option<Vec<Prose>>,
        /// The local time of day at which the wait ends, such as `09:00`.
        "at" at: Option<Prose>,
        /// A time zone such as `Europe/Amsterdam`, or an expression such as `customer.time_zone`.
        /// Default: the journey's.
        "zone" zone: Option<Prose>,
    }
}
