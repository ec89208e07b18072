//! A hook document's `follow`, which tells the customers who are waiting on a record, such as a
//! checkout, when it closes or passes to someone else.
//!
//! They get a *release*: a signal with nothing but the record's ID. The event itself stays with its
//! own customer, so an order counts once, and nobody's data reaches another person.

use super::definition::{DocumentValue, FallbackExpressions, ITEM_VARIABLE};
use super::evaluate::validate_signal_type;
use super::reader::Evaluator;
use super::records::{Record, RecordSelector, rule_entries};
use crate::names;
use serde_json::json;
use sojourn_proto::stored::{FollowEffect, RecordLink};
use sojourn_proto::v1;
use std::fmt;

/// The ending of the signal types of releases, in built-in presets and Segment's API.
pub const RELEASE_SUFFIX: &str = ".released";

const EFFECTS: [(&str, FollowEffect); 6] = [
    ("open", FollowEffect::Open),
    ("take", FollowEffect::Take),
    ("close", FollowEffect::Close),
    ("close_for_all", FollowEffect::CloseForAll),
    ("reopen", FollowEffect::Reopen),
    ("keep_open", FollowEffect::KeepOpen),
];

/// What an event does to a followed record.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Follow {
    pub record: Record,
    pub effect: FollowEffect,
    /// The signal type of the record's releases.
    pub release_as: String,
}

/// The signal for a customer who is no longer waiting on a record.
#[derive(Clone, Debug, PartialEq)]
pub struct Release {
    pub signal: v1::Signal,
    /// The release must not be sent if its customer and this one are the same person.
    pub unless_same_as: Option<v1::Identifier>,
}

impl fmt::Display for Follow {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let effect = EFFECTS.iter().find(|(_, effect)| *effect == self.effect);
        write!(f, "follows {} ({})", self.record, effect.map_or("", |(name, _)| name))
    }
}

fn is_waiting(link: &RecordLink) -> bool {
    matches!(link.effect(), FollowEffect::Open | FollowEffect::Take)
}

fn is_closing(link: &RecordLink) -> bool {
    matches!(link.effect(), FollowEffect::Close | FollowEffect::CloseForAll)
}

/// The link that has closed a record, if it is closed.
fn closing_link(links: &[RecordLink]) -> Option<&RecordLink> {
    if links.iter().any(|link| link.effect() == FollowEffect::KeepOpen) {
        return None;
    }
    let reopenings = links.iter().filter(|link| link.effect() == FollowEffect::Reopen);
    let reopened_at = reopenings.map(|link| link.time).max();
    links.iter().find(|link| is_closing(link) && Some(link.time) > reopened_at)
}

/// The latest link of each customer who has waited on a record.
fn waiting_customers(links: &[RecordLink]) -> Vec<&RecordLink> {
    let mut latest = Vec::<&RecordLink>::new();
    for link in links.iter().rev().filter(|link| is_waiting(link)) {
        if latest.iter().all(|later| later.customer != link.customer) {
            latest.push(link);
        }
    }
    latest
}

impl Follow {
    /// The releases that an event causes. `own` is its link, and `links` are all of the record's,
    /// in order of time.
    ///
    /// Of two events, whichever arrives second finds the other's link, so the same customers are
    /// released in any order of arrival.
    pub fn releases(
        &self,
        event: &v1::Signal,
        own: &RecordLink,
        links: &[RecordLink],
    ) -> Vec<Release> {
        let release = |waiting: &RecordLink, cause: &RecordLink, spares_cause: bool| {
            Some(Release {
                signal: self.release_signal(event, waiting, cause, waiting == own)?,
                unless_same_as: cause.customer.clone().filter(|_| spares_cause),
            })
        };

        let mut releases = Vec::new();
        match closing_link(links) {
            // The closing event came too early to stop what this one has just started.
            Some(closing) if is_waiting(own) => releases.extend(release(own, closing, false)),
            Some(_) if is_closing(own) => {
                for waiting in waiting_customers(links) {
                    let is_told = own.effect() == FollowEffect::Close && waiting.time <= own.time;
                    releases.extend(release(waiting, own, is_told));
                }
            }
            None if own.effect() == FollowEffect::Take => {
                let mut takers = links.iter().filter(|link| link.effect() == FollowEffect::Take);
                match takers.rfind(|link| link.time > own.time) {
                    Some(holder) => releases.extend(release(own, holder, true)),
                    None => {
                        for waiting in waiting_customers(links) {
                            let is_earlier = waiting.time <= own.time;
                            releases.extend(release(waiting, own, true).filter(|_| is_earlier));
                        }
                    }
                }
            }
            _ => {}
        }

        releases.retain(|one| one.signal.identifiers.first() != one.unless_same_as.as_ref());
        releases
    }

    /// `None` if the waiting customer has been erased.
    fn release_signal(
        &self,
        event: &v1::Signal,
        waiting: &RecordLink,
        cause: &RecordLink,
        is_for_event: bool,
    ) -> Option<v1::Signal> {
        let customer = waiting.customer.clone()?;
        // Each wait is released once, however many later events find it. Two events can have the
        // same time, so the one that starts the wait adds its ID.
        let event_id = if is_for_event { event.id.as_str() } else { "" };
        let wait = format!("{}|{}|{event_id}", self.record, waiting.time);
        let data = json!({ &self.record.kind: self.record.id, "is_closed": is_closing(cause) });

        Some(v1::Signal {
            id: names::shorten_signal_id(format!("release|{wait}")),
            source: event.source.clone(),
            r#type: self.release_as.clone(),
            // An earlier time could make the release stale for the execution that it has to stop.
            time: Some(waiting.time.max(cause.time)),
            exact_time: true,
            identifiers: vec![customer],
            unless_erased_since: Some(waiting.time),
            data: data.to_string().into(),
            ..v1::Signal::default()
        })
    }
}

/// A rule of `follow`.
#[derive(Debug)]
pub(super) struct FollowRule {
    name: RecordSelector,
    effect: FallbackExpressions,
    release_as: String,
}

pub(super) fn parse_rules(root: &DocumentValue<'_>) -> Result<Vec<FollowRule>, String> {
    let parse = |rule: &DocumentValue<'_>| {
        rule.check_keys(&["record", "id", "effect", "release_as"])?;
        let release_as = rule.required("release_as")?;
        Ok(FollowRule {
            name: RecordSelector::parse(rule)?,
            effect: rule.required("effect")?.parse_expressions(Some(ITEM_VARIABLE))?,
            release_as: validate_signal_type("follow.release_as", release_as.text()?)?,
        })
    };
    rule_entries(root, "follow")?.iter().map(parse).collect()
}

impl FollowRule {
    /// `None` if the event has no effect, or names no record.
    pub fn evaluate(&self, reader: &Evaluator<'_>) -> Result<Option<Follow>, String> {
        let Some(name) = reader.text("follow.effect", &self.effect)? else { return Ok(None) };
        let Some((_, effect)) = EFFECTS.iter().find(|(known, _)| *known == name) else {
            let known = EFFECTS.map(|(known, _)| known).join(", ");
            return Err(format!("follow.effect: expected one of {known}"));
        };

        let record = self.name.read("follow.id", reader)?;
        let release_as = self.release_as.clone();
        Ok(record.map(|record| Follow { record, effect: *effect, release_as }))
    }
}
