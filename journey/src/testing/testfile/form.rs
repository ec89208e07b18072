//! Parses a test file, recording the location of each step.

use super::problem;
use crate::customers::contact::ContactPolicy;
use crate::data::signal::Identifier;
use crate::language::document::{self, LocatedValue};
use crate::linking::Settings;
use crate::problem::Problem;
use serde::{Deserialize, Serialize};
use serde_saphyr::Spanned;
use std::collections::BTreeMap;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct File {
    pub(super) identity: Option<Spanned<Identity>>,
    pub(super) contact: Option<Spanned<ContactPolicy>>,
    /// Other versions of the journey by name, each as a path or as its text.
    #[serde(default)]
    pub(super) versions: BTreeMap<String, Spanned<String>>,
    /// Audiences, each as a path or as its definition.
    #[serde(default)]
    pub(super) audiences: Vec<LocatedValue>,
    pub(super) tests: Vec<Spanned<Test>>,
}

/// The arguments of `sojourn identity put`.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Identity {
    names: Vec<String>,
    #[serde(default)]
    shared: Vec<String>,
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

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Test {
    pub(super) test: String,
    pub(super) start: Option<String>,
    pub(super) version: Option<String>,
    pub(super) customer: BTreeMap<String, String>,
    #[serde(default)]
    pub(super) groups: BTreeMap<String, String>,
    pub(super) steps: Vec<Spanned<Step>>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Step {
    pub(super) after: Option<String>,
    pub(super) at: Option<String>,
    pub(super) signal: Option<String>,
    pub(super) id: Option<String>,
    pub(super) source: Option<String>,
    pub(super) time: Option<String>,
    pub(super) data: Option<LocatedValue>,
    pub(super) attributes: Option<LocatedValue>,
    pub(super) customer: Option<BTreeMap<String, String>>,
    pub(super) result: Option<ActionEnd>,
    #[serde(rename = "override")]
    pub(super) moves: Option<String>,
    pub(super) hold: Option<String>,
    pub(super) resume: Option<String>,
    pub(super) stop: Option<String>,
    #[serde(default)]
    pub(super) retry: bool,
    #[serde(default, deserialize_with = "migration")]
    pub(super) migrate: Option<Migrate>,
    pub(super) link: Option<BTreeMap<String, String>>,
    pub(super) merge: Option<BTreeMap<String, String>>,
    pub(super) unlink: Option<BTreeMap<String, String>>,
    pub(super) history: Option<Vec<Step>>,
    /// The topics that the customer subscribes to (`true`) or leaves.
    pub(super) topics: Option<BTreeMap<String, bool>>,
    #[serde(default)]
    pub(super) wake: bool,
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

/// Reads a bare `migrate:` as a migration with the defaults, not as no migration.
fn migration<'de, D: serde::Deserializer<'de>>(input: D) -> Result<Option<Migrate>, D::Error> {
    Ok(Some(Option::deserialize(input)?.unwrap_or_default()))
}

#[derive(Default, Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Migrate {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) to: Option<String>,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) stages: BTreeMap<String, String>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) recompute_timers: bool,
}

/// A message that a step expects.
#[derive(Deserialize, Serialize)]
#[serde(
    untagged,
    deny_unknown_fields,
    expecting = "expected a kind, place, subject, template or address, or a map with `action`, `subject`, `template` and `to`"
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
    },
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct ActionEnd {
    pub(super) action: String,
    pub(super) is: String,
    pub(super) gives: Option<LocatedValue>,
    pub(super) notes: Option<String>,
    /// Selects among pending actions with the same name, where 1 is the oldest.
    pub(super) nth: Option<std::num::NonZeroUsize>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Expect {
    pub(super) receipt: Option<String>,
    pub(super) stage: Option<String>,
    pub(super) status: Option<String>,
    pub(super) outcome: Option<String>,
    pub(super) actions: Option<Vec<String>>,
    pub(super) sent: Option<Vec<ExpectedMessage>>,
    pub(super) withdrawn: Option<Vec<ExpectedMessage>>,
    pub(super) waits: Option<Vec<String>>,
    pub(super) due: Option<String>,
    pub(super) vars: Option<BTreeMap<String, LocatedValue>>,
    pub(super) facts: Option<BTreeMap<String, LocatedValue>>,
    pub(super) kept: Option<BTreeMap<String, LocatedValue>>,
    pub(super) goal: Option<String>,
    pub(super) credited: Option<Vec<String>>,
    pub(super) audiences: Option<Vec<String>>,
    pub(super) incident: Option<String>,
    pub(super) refused: Option<String>,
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
    let mut options = serde_saphyr::options! {
        budget: serde_saphyr::budget! { max_aliases: 0, max_depth: 64, max_documents: 1 },
    };
    document::configure_scalars(&mut options);
    options
}
