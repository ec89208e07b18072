//! Reads an audience file.

use super::{AudienceKey, Measure};
use crate::customers::contact::tracking::TRACKING_ATTRIBUTE;
use crate::customers::customer::Customer;
use crate::data::reading::{self, ParsingRules};
use crate::data::time::{Span, Time};
use crate::language::document::{self, Node, NodeKind};
use crate::language::expr::allowance;
use crate::language::expr::{EvalSettings, Expression, Scope};
use crate::problem::{Problem, Severity, closest_name, shorten};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

const TOP_LEVEL_KEYS: [&str; 7] =
    ["audience", "title", "description", "when", "settle", "time_zone", "new_customers"];
/// The maximum size of an audience file. Every node keeps all audiences in memory.
const MAX_FILE_BYTES: usize = 16 * 1024;
const DEFAULT_SETTLE_DELAY: Span = Span::from_seconds(60);
const MAX_SETTLE_DELAY: Span = Span::from_seconds(7 * 86_400);

/// A parsed and validated audience definition.
#[derive(Debug)]
pub struct Audience {
    /// The name that journeys and commands use.
    pub name: String,
    /// The display name.
    pub title: Option<String>,
    pub description: Option<String>,
    /// The condition that members meet.
    pub when: Expression,
    /// How long a membership change must last before journeys are notified.
    pub settle: Span,
    pub(super) base: EvalSettings,
    key: AudienceKey,
    attributes: BTreeSet<String>,
    /// Whether the condition uses `customer` as a whole, and so depends on every attribute.
    pub(super) reads_everything: bool,
}

/// The settings with which an audience's condition is evaluated.
#[derive(Clone, Debug)]
pub(crate) struct AudienceOptions {
    pub(super) base: EvalSettings,
    /// Whether a customer known for less than a measure's period counts as having no matching
    /// signals, rather than an unknown number.
    pub(super) includes_new: bool,
}

pub fn is_valid_name(name: &str) -> bool {
    crate::language::definition::is_slug(name)
}

impl Audience {
    /// Parses an audience file.
    ///
    /// # Errors
    /// Every problem found in the file.
    pub fn parse(text: &str) -> Result<Audience, Vec<Problem>> {
        Audience::parse_with(text, ParsingRules::Current)
    }

    /// Parses an audience file for a cluster that reads values such as dates and numbers by
    /// `rules`.
    ///
    /// # Errors
    /// As [`Audience::parse`].
    pub fn parse_with(text: &str, rules: ParsingRules) -> Result<Audience, Vec<Problem>> {
        let at_start = |message: String| vec![problem((1, 1), "", message)];
        if text.len() > MAX_FILE_BYTES {
            return Err(at_start(format!(
                "the file has {} bytes; the limit for an audience is {MAX_FILE_BYTES}",
                text.len()
            )));
        }
        let read = allowance::with_limits(|| {
            crate::language::compile::on_large_stack(|| parse_audience(text, rules))
        })
        .map_err(at_start)?;
        read.unwrap_or_else(|| {
            let why = "could not be parsed because of a bug in Sojourn; please report it";
            Err(at_start(why.to_owned()))
        })
    }

    /// The key under which records store memberships.
    pub fn key(&self) -> AudienceKey {
        self.key
    }

    /// The condition's calls of `happened`, `count` and `sum`.
    pub fn measures(&self) -> &[Arc<Measure>] {
        self.when.measures()
    }

    /// Whether the emails that a customer was sent, opened or clicked keep them out, whatever else
    /// is true of them.
    pub fn rules_out_by_email(&self, customer: &Customer, now: Time) -> bool {
        let scope = Scope { signal: None, customer, execution: None, now };
        self.when.is_ruled_out_by_email(&self.base, &scope)
    }

    /// The signal types that the condition asks about.
    pub fn signal_types(&self) -> BTreeSet<&str> {
        self.measures().iter().map(|m| m.signal_type.as_str()).collect()
    }

    /// The attributes and identifiers that the condition names.
    pub fn attributes(&self) -> &BTreeSet<String> {
        &self.attributes
    }

    /// Whether the condition can depend on the attribute with this UTF-8 name.
    pub fn reads_attribute(&self, attribute: &[u8]) -> bool {
        self.reads_everything || self.attributes.iter().any(|name| name.as_bytes() == attribute)
    }
}

fn problem((line, column): (u32, u32), path: &str, message: String) -> Problem {
    Problem {
        path: path.to_owned(),
        line,
        column,
        message,
        help: None,
        severity: Severity::Error,
        code: None,
    }
}

/// A file's top-level values, and the problems found in them so far.
struct TopLevelFields<'a> {
    values: BTreeMap<&'a str, &'a Node>,
    problems: Vec<Problem>,
}

impl<'a> TopLevelFields<'a> {
    fn from_entries(entries: &'a [(document::Key, Node)]) -> TopLevelFields<'a> {
        let mut values = BTreeMap::new();
        let mut problems = Vec::new();
        for (key, node) in entries {
            let name = shorten(&key.name);
            let message = if !TOP_LEVEL_KEYS.contains(&key.name.as_str()) {
                match closest_name(&key.name, TOP_LEVEL_KEYS) {
                    Some(near) => format!("unknown key `{name}`; did you mean `{near}`?"),
                    None => {
                        format!("unknown key `{name}`; the keys are {}", TOP_LEVEL_KEYS.join(", "))
                    }
                }
            } else if values.insert(key.name.as_str(), node).is_some() {
                format!("the key `{name}` appears twice")
            } else {
                continue;
            };
            problems.push(problem((key.line, key.column), "", message));
        }
        TopLevelFields { values, problems }
    }

    fn optional<T>(&mut self, key: &str, parse: impl Fn(&str) -> Result<T, String>) -> Option<T> {
        let node = *self.values.get(key)?;
        let parsed = match (&node.kind, &node.plain) {
            (NodeKind::Null, _) => return None,
            (NodeKind::Text(text), _) | (_, Some(text)) => parse(text),
            _ => Err(format!("expected text, found {}", node.describe())),
        };
        let place = (node.line, node.column);
        let report = |message| self.problems.push(problem(place, key, message));
        parsed.map_err(report).ok()
    }

    fn required<T>(&mut self, key: &str, parse: impl Fn(&str) -> Result<T, String>) -> Option<T> {
        let node = self.values.get(key);
        if node.is_none_or(|node| matches!(node.kind, NodeKind::Null)) {
            let message = format!("the key `{key}` is missing");
            self.problems.push(problem((1, 1), "", message));
        }
        self.optional(key, parse)
    }
}

fn parse_audience(text: &str, rules: ParsingRules) -> Result<Audience, Vec<Problem>> {
    let root =
        document::read(text).map_err(|e| vec![problem((e.line, e.column), "", e.message)])?;
    let NodeKind::Map(entries) = &root.kind else {
        let found = root.describe();
        let message = format!("expected the keys `audience` and `when`, found {found}");
        return Err(vec![problem((root.line, root.column), "", message)]);
    };

    let mut fields = TopLevelFields::from_entries(entries);
    let name = fields.required("audience", parse_name);
    let zone = fields.optional("time_zone", reading::parse_zone_name);
    let options = AudienceOptions {
        base: EvalSettings {
            zone: zone.unwrap_or(jiff::tz::TimeZone::UTC),
            is_lenient: rules == ParsingRules::Current,
            ..EvalSettings::default().with_rules(rules)
        },
        includes_new: fields.optional("new_customers", parse_new_customers) == Some(true),
    };
    let when = fields.required("when", |source| {
        Expression::read_audience(source, &options).map_err(|refused| refused.message)
    });
    let title = fields.optional("title", |text| Ok(text.to_owned()));
    let description = fields.optional("description", |text| Ok(text.to_owned()));
    let settle = fields.optional("settle", parse_settle_delay);
    let (Some(name), Some(when), []) = (name, when, fields.problems.as_slice()) else {
        return Err(fields.problems);
    };

    let names: Vec<Option<&String>> = when
        .builtins()
        .iter()
        .map(|path| path.0.as_slice())
        .filter(|path| path.first().is_some_and(|root| root == "customer"))
        .map(|path| path.get(1))
        .collect();
    let reads_everything = names.contains(&None);
    let reads_tracking = when.measures().iter().any(|measure| measure.is_of_tracked_emails());
    let attributes = names
        .into_iter()
        .flatten()
        .flat_map(|name| reading::source_attributes_of(name))
        .chain(reads_tracking.then_some(TRACKING_ATTRIBUTE))
        .map(str::to_owned)
        .collect();

    Ok(Audience {
        key: AudienceKey::from_name(&name),
        name,
        title,
        description,
        settle: settle.unwrap_or(DEFAULT_SETTLE_DELAY),
        base: options.base,
        attributes,
        reads_everything,
        when,
    })
}

fn parse_name(text: &str) -> Result<String, String> {
    if is_valid_name(text) {
        Ok(text.to_owned())
    } else {
        Err(format!(
            "`{}` is not a valid name; use up to 32 lowercase letters, digits and underscores, starting with a letter",
            shorten(text)
        ))
    }
}

fn parse_new_customers(text: &str) -> Result<bool, String> {
    match text {
        "wait" => Ok(false),
        "include" => Ok(true),
        other => Err(format!("expected wait or include, found `{}`", shorten(other))),
    }
}

fn parse_settle_delay(text: &str) -> Result<Span, String> {
    let span = crate::language::wait::parse_duration(text)?;
    if (Span(0)..=MAX_SETTLE_DELAY).contains(&span) {
        Ok(span)
    } else {
        Err(format!("must be between 0s and {MAX_SETTLE_DELAY}"))
    }
}
