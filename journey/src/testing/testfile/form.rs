//! Parses a test file, recording the location of each step. The JSON Schema for editors is derived
//! from the same types, and shows their doc comments.

use super::problem;
use super::purchases::Purchases;
use crate::customers::contact::ContactPolicy;
use crate::data::signal::Identifier;
use crate::language::document::{self, LocatedValue};
use crate::language::yaml;
use crate::linking::Settings;
use crate::problem::Problem;
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Serialize};
use serde_json::Value as Json;
use serde_saphyr::Spanned;
use std::borrow::Cow;
use std::collections::BTreeMap;

/// The schema of text that often looks like a number, and needs no quotes if it does.
struct TextOrNumber;

impl JsonSchema for TextOrNumber {
    fn schema_name() -> Cow<'static, str> {
        "TextOrNumber".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({ "type": ["string", "number"] })
    }
}

/// The tests of one journey, and the settings that they share.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct File {
    /// How identifiers are linked.
    #[schemars(with = "Option<Identity>")]
    pub(super) identity: Option<Spanned<Identity>>,
    /// The contact policy that messages must pass.
    #[schemars(with = "Option<ContactPolicy>")]
    pub(super) contact: Option<Spanned<ContactPolicy>>,
    /// The signals that count as orders in `purchases`.
    #[schemars(with = "Option<Purchases>")]
    pub(super) purchases: Option<Spanned<Purchases>>,
    /// Other versions of the journey by name, each as a path or as its text.
    #[serde(default)]
    #[schemars(with = "BTreeMap<String, String>")]
    pub(super) versions: BTreeMap<String, Spanned<String>>,
    /// Audiences, each as a path or as its definition.
    #[serde(default)]
    #[schemars(with = "Vec<Json>")]
    pub(super) audiences: Vec<LocatedValue>,
    /// The tests. Each starts with no customers.
    #[schemars(with = "Vec<Test>")]
    pub(super) tests: Vec<Spanned<Test>>,
}

/// The arguments of `sojourn identity put`.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct Identity {
    /// The names of the identifiers, strongest first.
    names: Vec<String>,
    /// The identifiers whose values several customers may share.
    #[serde(default)]
    shared: Vec<String>,
    /// Values that identify nobody, each as `NAME=VALUE`.
    #[serde(default)]
    ignore: Vec<String>,
}

impl File {
    /// The settings with which the tests link identifiers, if the file has any.
    pub(super) fn identity(&self) -> Result<Option<Settings>, Problem> {
        let Some(written) = &self.identity else {
            return Ok(None);
        };
        let Identity { names, shared, ignore } = &written.value;
        let ignored: Result<Vec<Identifier>, String> = ignore
            .iter()
            .map(|text| match text.split_once('=') {
                Some((name, value)) => Identifier::new(name, value),
                None => Err(format!("{text:?} is not NAME=VALUE")),
            })
            .collect();
        let settings =
            ignored.and_then(|ignored| Settings::new(names.clone(), shared.clone(), ignored));
        let line = written.referenced.line();
        let column = written.referenced.column();
        let located = |why| problem(line, column, format!("`identity`: {why}"));
        settings.map(Some).map_err(located)
    }
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct Test {
    /// The name of the test.
    pub(super) test: String,
    /// The time at which the test starts, such as `2026-01-05T09:00:00Z`.
    pub(super) start: Option<String>,
    /// The version that is live at the start. Default: `current`, the journey under test.
    pub(super) version: Option<String>,
    /// The customer's identifiers, by name.
    #[schemars(with = "BTreeMap<String, TextOrNumber>")]
    pub(super) customer: BTreeMap<String, String>,
    /// The customer's group in each split.
    #[serde(default)]
    pub(super) groups: BTreeMap<String, String>,
    /// Each step can advance the clock, perform one operation and check the result.
    #[schemars(with = "Vec<Step>")]
    pub(super) steps: Vec<Spanned<Step>>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct Step {
    /// First advances the clock by this duration, such as `2d`.
    pub(super) after: Option<String>,
    /// First advances the clock to this time.
    pub(super) at: Option<String>,
    /// Sends a signal of this type.
    pub(super) signal: Option<String>,
    /// The signal's ID. Repeat one to send a duplicate.
    #[schemars(with = "Option<TextOrNumber>")]
    pub(super) id: Option<String>,
    /// The signal's source. Default: the first part of its type.
    pub(super) source: Option<String>,
    /// When the signal occurred: a time, or an offset from its arrival such as `-2h`.
    pub(super) time: Option<String>,
    /// The signal's data.
    #[schemars(with = "Option<BTreeMap<String, Json>>")]
    pub(super) data: Option<LocatedValue>,
    /// The customer attributes that the signal sets.
    #[schemars(with = "Option<BTreeMap<String, Json>>")]
    pub(super) attributes: Option<LocatedValue>,
    /// Whether `$add` and `$remove` in an attribute change a list.
    #[serde(default)]
    pub(super) edit_lists: bool,
    /// The accounts that the signal's customer belongs to, or has left.
    pub(super) member_of: Option<Vec<Membership>>,
    /// Replaces the test's customer for this step.
    #[schemars(with = "Option<BTreeMap<String, TextOrNumber>>")]
    pub(super) customer: Option<BTreeMap<String, String>>,
    /// Finishes an awaited action.
    pub(super) result: Option<ActionEnd>,
    /// Moves the execution to this stage, without running actions.
    #[serde(rename = "override")]
    pub(super) moves: Option<String>,
    /// Holds the execution, for this reason.
    pub(super) hold: Option<String>,
    /// Resumes the execution, for this reason.
    pub(super) resume: Option<String>,
    /// Stops the execution with this outcome.
    pub(super) stop: Option<String>,
    /// Retries the execution's failed actions.
    #[serde(default)]
    pub(super) retry: bool,
    /// Makes another version live, and migrates the active executions to it.
    #[serde(default, deserialize_with = "migration")]
    pub(super) migrate: Option<Migrate>,
    /// Links this identifier to the customer.
    #[schemars(with = "Option<BTreeMap<String, TextOrNumber>>")]
    pub(super) link: Option<BTreeMap<String, String>>,
    /// Merges the customer who has this identifier into the step's customer.
    #[schemars(with = "Option<BTreeMap<String, TextOrNumber>>")]
    pub(super) merge: Option<BTreeMap<String, String>>,
    /// Separates this identifier from its customer.
    #[schemars(with = "Option<BTreeMap<String, TextOrNumber>>")]
    pub(super) unlink: Option<BTreeMap<String, String>>,
    /// Imports past signals. Each needs `signal` and `time`.
    pub(super) history: Option<Vec<Step>>,
    /// The topics that the customer subscribes to (`true`) or leaves.
    pub(super) topics: Option<BTreeMap<String, bool>>,
    /// With `history`: wakes the live executions after the import.
    #[serde(default)]
    pub(super) wake: bool,
    /// The checks to make after the step.
    pub(super) expect: Option<Expect>,
}

impl Step {
    /// The number of operations in the step. A valid step has at most one.
    pub(super) fn operations(&self) -> usize {
        let kinds = [
            self.signal.is_some(),
            self.result.is_some(),
            self.moves.is_some(),
            self.hold.is_some(),
            self.resume.is_some(),
            self.stop.is_some(),
            self.retry,
            self.migrate.is_some(),
            self.link.is_some(),
            self.merge.is_some(),
            self.unlink.is_some(),
            self.history.is_some(),
            self.topics.is_some(),
        ];
        kinds.into_iter().filter(|does| *does).count()
    }
}

/// A customer's membership of one account.
#[derive(Deserialize, JsonSchema, Serialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Membership {
    /// The value of the account's identifier `account_id`.
    #[schemars(with = "TextOrNumber")]
    pub(super) account_id: String,
    /// The member's role. Without one, a member keeps the role that they have.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) role: Option<String>,
    /// Whether the customer has left the account.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) left: bool,
}

/// Reads a bare `migrate:` as a migration with the defaults, not as no migration.
fn migration<'de, D: serde::Deserializer<'de>>(input: D) -> Result<Option<Migrate>, D::Error> {
    Ok(Some(Option::deserialize(input)?.unwrap_or_default()))
}

#[derive(Default, Deserialize, JsonSchema, Serialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Migrate {
    /// The version to migrate to. Default: `current`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) to: Option<String>,
    /// The new stage for each old stage that was renamed or removed.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) stages: BTreeMap<String, String>,
    /// Recomputes running timers with the new version's waits.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) recompute_timers: bool,
}

/// A message that a step expects.
#[derive(Deserialize, JsonSchema, Serialize)]
#[serde(
    untagged,
    deny_unknown_fields,
    expecting = "expected a kind, place, subject, template or address, or a map with `action`, `subject`, `template`, `to`, `cc`, `bcc`, `attach`, `calendar` and `track`"
)]
pub(super) enum ExpectedMessage {
    /// Matches the message's kind, place, subject, template or recipient.
    Any(String),
    Each {
        #[serde(skip_serializing_if = "Option::is_none")]
        action: Option<String>,
        #[serde(skip_serializing_if = "Option::is_none")]
        subject: Option<String>,
        #[serde(skip_serializing_if = "Option::is_none")]
        template: Option<String>,
        #[serde(skip_serializing_if = "Option::is_none")]
        to: Option<String>,
        #[serde(skip_serializing_if = "Option::is_none")]
        cc: Option<Vec<String>>,
        #[serde(skip_serializing_if = "Option::is_none")]
        bcc: Option<Vec<String>>,
        /// The name or URL of each attachment, in order.
        #[serde(skip_serializing_if = "Option::is_none")]
        attach: Option<Vec<String>>,
        #[serde(skip_serializing_if = "Option::is_none")]
        calendar: Option<Box<ExpectedInvitation>>,
        /// Whether the email may be tracked.
        #[serde(skip_serializing_if = "Option::is_none")]
        track: Option<bool>,
    },
}

/// A calendar invitation. Only the given keys are compared.
#[derive(Deserialize, JsonSchema, Serialize)]
#[serde(deny_unknown_fields)]
pub(super) struct ExpectedInvitation {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) title: Option<String>,
    /// A time with an offset, or the first day.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) starts: Option<String>,
    /// A time with an offset, or the last day.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) ends: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) location: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) cancelled: Option<bool>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct ActionEnd {
    /// The action's `await` name or place.
    pub(super) action: String,
    /// `done`, `failed` or `skipped`.
    pub(super) is: String,
    /// The action's result.
    #[schemars(with = "Option<Json>")]
    pub(super) gives: Option<LocatedValue>,
    /// A task's notes.
    pub(super) notes: Option<String>,
    /// Selects among pending actions with the same name, where 1 is the oldest.
    pub(super) nth: Option<std::num::NonZeroUsize>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct Expect {
    /// The signal's result, such as `moved`, with one word for each execution that it concerns.
    pub(super) receipt: Option<String>,
    /// The execution's stage.
    pub(super) stage: Option<String>,
    /// The execution's status, such as `active` or `completed`.
    pub(super) status: Option<String>,
    /// The outcome with which the execution ended.
    pub(super) outcome: Option<String>,
    /// All actions that the step created, in order, each by kind or place.
    pub(super) actions: Option<Vec<String>>,
    /// All messages that were sent during the step, in order.
    pub(super) sent: Option<Vec<ExpectedMessage>>,
    /// All messages that were dropped during the step, in order.
    pub(super) withdrawn: Option<Vec<ExpectedMessage>>,
    /// Signal types that the execution is waiting for.
    pub(super) waits: Option<Vec<String>>,
    /// The next timer, as a time or as a duration from the start of the test.
    pub(super) due: Option<String>,
    /// The values of variables, by name.
    #[schemars(with = "Option<BTreeMap<String, Json>>")]
    pub(super) vars: Option<BTreeMap<String, LocatedValue>>,
    /// The values of facts, by path.
    #[schemars(with = "Option<BTreeMap<String, Json>>")]
    pub(super) facts: Option<BTreeMap<String, LocatedValue>>,
    /// The values that transitions have kept, by name.
    #[schemars(with = "Option<BTreeMap<String, Json>>")]
    pub(super) kept: Option<BTreeMap<String, LocatedValue>>,
    /// Whether the goal was reached: `in_time`, `before_message`, `late` or `none`.
    pub(super) goal: Option<String>,
    /// The execution's revenue so far, under a goal with an `amount`.
    pub(super) revenue: Option<f64>,
    /// All groups that the step credited with a success, each as `SPLIT/GROUP`.
    pub(super) credited: Option<Vec<String>>,
    /// All audiences that the customer is in.
    pub(super) audiences: Option<Vec<String>>,
    /// All of the customer's tags, in any order and letter case.
    pub(super) tags: Option<Vec<String>>,
    /// Part of an incident's place or message.
    pub(super) incident: Option<String>,
    /// Part of the reason why the operation was refused.
    pub(super) refused: Option<String>,
    /// Selects the execution to check, by its instance key.
    #[schemars(with = "Option<TextOrNumber>")]
    pub(super) instance: Option<String>,
}

pub(super) fn read(text: &str) -> Result<File, Problem> {
    serde_saphyr::from_str_with_options(text, options()).map_err(|error| {
        let place = error.location();
        let line = place.map_or(1, |l| l.line());
        let column = place.map_or(1, |l| l.column());
        // Omit the parser's source snippet, because `Problem` has its own location.
        let message = document::with_quoting_advice(error.without_snippet().to_string());
        problem(line, column, message)
    })
}

fn options() -> serde_saphyr::Options {
    let mut options = yaml::literal_options();
    options.budget = serde_saphyr::budget! { max_aliases: 0, max_depth: 64, max_documents: 1 };
    options
}
