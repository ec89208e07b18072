//! The rules for contacting customers. This file has a workspace's frequency caps and quiet hours.

pub mod addressed;
pub mod basis;
pub mod broken_links;
pub mod class;
pub mod consent;
pub mod delivery_report;
mod email_order;
pub mod kept_settings;
pub mod list_answers;
mod membership;
pub mod message;
pub mod message_only;
pub mod new_subscriber;
pub mod permission;
pub mod profile;
pub mod queue;
pub mod reaction;
pub mod reader;
pub mod request;
pub mod screen;
pub mod sign_up;
mod single_opt_in;
pub mod state;
pub mod statement;
pub mod topic;
pub mod tracking;
pub mod unclear;
pub mod unconfirmed;
pub mod unmatched;

use crate::customers::customer::{Customer, CustomerChange};
use crate::data::reading;
use crate::data::signal::Signal;
use crate::data::time::{Span, Time};
use crate::language::wait;
use crate::language::yaml;
use crate::limits;
use jiff::Timestamp;
use jiff::civil;
use jiff::tz::TimeZone;
use queue::QueuePosition;
use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, de::Error as _};
use std::collections::BTreeSet;

/// The channel name of email. Every other channel is named after its endpoint or call.
pub const EMAIL_CHANNEL: &str = "email";
/// How soon to check a message again while the postponed message ahead of it is being sent.
const RECHECK_INTERVAL: Span = Span::from_seconds(1);
/// A message that cannot be sent until this close to its deadline is skipped, because it would
/// probably miss it.
const DEADLINE_MARGIN: Span = Span::from_seconds(60);
/// How many consecutive delays [`ContactPolicy::predict_send_time`] simulates before it gives up.
const MAX_PREDICTED_WAITS: usize = 64;

/// Remarks for a signal's receipt, where its consent or time zone will not have the effect that the
/// sender expects.
pub fn receipt_remarks(
    customer: Option<&Customer>,
    signal: &Signal,
    occurred: Time,
    level: u32,
) -> Vec<String> {
    if !consent::may_change_consent(signal) {
        return Vec::new();
    }
    let ignored = |customer| {
        consent::apply_consent_signal(customer, signal, occurred, &mut CustomerChange::default())
    };
    let mut remarks = customer.map(ignored).unwrap_or_default();
    remarks.extend(tracking::receipt_remark(customer, signal, level));
    for (name, value) in &signal.attributes {
        if customer.is_some_and(|customer| customer.ignores_address_update(name, value)) {
            remarks.push(format!(
                "`{name}` was not changed: {:?} is not a usable address",
                crate::problem::shorten(&value.to_text())
            ));
        }
    }
    for name in reading::ZONE_ATTRIBUTES {
        let zone = signal.attributes.get(name).map(|zone| zone.to_text()).unwrap_or_default();
        if zone.is_empty() || reading::parse_zone_or_offset(&zone).is_ok() {
            continue;
        }
        remarks.push(format!(
            "`{name}` is {:?}, which is not a known time zone such as Europe/Paris: quiet hours will use the policy's zone",
            crate::problem::shorten(&zone)
        ));
    }
    remarks
}

/// A workspace's topics, caps and quiet hours.
#[derive(Clone, Debug, Default, PartialEq, JsonSchema, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct ContactPolicy {
    /// Endpoints and calls that contact customers, besides those that a cap or quiet hours name.
    pub channels: Option<Vec<String>>,
    /// The ISO 3166 code of the country whose phone numbers may be written without a calling code.
    pub country: Option<String>,
    /// Whose opens and clicks are tracked.
    pub tracking: Option<tracking::TrackingMode>,
    /// How often customers may be contacted.
    pub caps: Vec<FrequencyCap>,
    /// The hours in which customers may not be contacted.
    pub quiet: Vec<QuietHours>,
    /// Which messages go only to customers who have subscribed. Omitting it keeps the saved value.
    #[schemars(with = "Option<String>", regex(pattern = "^(none|broadcasts|all)$"))]
    pub require_consent: Option<permission::RequiredConsent>,
    /// The kinds of message that customers can unsubscribe from separately.
    pub topics: Option<Vec<topic::Topic>>,
}

/// A frequency cap: the maximum number of messages that a customer may get within a period.
#[derive(Clone, Debug, PartialEq, JsonSchema, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FrequencyCap {
    /// The channels that are counted together.
    #[serde(deserialize_with = "deserialize_names")]
    #[schemars(with = "OneOrManyNames")]
    pub of: Vec<String>,
    pub at_most: usize,
    #[serde(deserialize_with = "deserialize_span")]
    #[schemars(with = "String")]
    pub within: Span,
    /// Whether a message over the cap waits for it to clear, instead of being skipped.
    pub postpone: Option<bool>,
    /// How long a postponed message may wait; by default [`limits::DEFAULT_MAX_POSTPONEMENT`].
    #[serde(default, deserialize_with = "deserialize_optional_span")]
    #[schemars(with = "Option<String>", description = "How long a postponed message may wait.")]
    pub max_delay: Option<Span>,
}

impl FrequencyCap {
    /// How long the cap may postpone a message; `None` if it does not postpone.
    fn delay_limit(&self) -> Option<Span> {
        (self.postpone == Some(true))
            .then(|| self.max_delay.unwrap_or(limits::DEFAULT_MAX_POSTPONEMENT))
    }
}

/// Hours of the customer's day in which nothing is sent.
#[derive(Clone, Debug, PartialEq, JsonSchema, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct QuietHours {
    /// The channels that the quiet hours apply to.
    #[serde(deserialize_with = "deserialize_names")]
    #[schemars(with = "OneOrManyNames")]
    pub of: Vec<String>,
    /// The local start time.
    #[serde(deserialize_with = "deserialize_time_of_day")]
    #[schemars(with = "String")]
    pub from: civil::Time,
    /// The local end time, which is on the next day if it is earlier than `from`.
    #[serde(deserialize_with = "deserialize_time_of_day")]
    #[schemars(with = "String")]
    pub to: civil::Time,
    /// The fallback for customers without a time zone of their own.
    #[serde(default = "utc", deserialize_with = "deserialize_zone")]
    #[schemars(with = "String")]
    pub zone: TimeZone,
}

/// The contact policy's decision about a message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ContactVerdict {
    Send,
    /// Delay the message until the given time.
    Wait {
        until: Time,
        why: String,
    },
    /// Delay the message without blocking the actions after it.
    Postpone {
        until: Time,
        why: String,
    },
    /// Never send the message.
    Skip {
        why: String,
    },
}

impl ContactVerdict {
    /// Skips a broadcast's email at once if a cap makes it wait beyond its deadline.
    #[must_use]
    pub fn with_deadline(self, deadline: Option<Time>, position: QueuePosition) -> ContactVerdict {
        match self {
            ContactVerdict::Wait { .. } if position.since.is_none() => self,
            ContactVerdict::Wait { until, why } | ContactVerdict::Postpone { until, why }
                if deadline.is_some_and(|deadline| until.plus(DEADLINE_MARGIN) > deadline) =>
            {
                let why =
                    format!("it could not be sent within 24 hours of the broadcast's time ({why})");
                ContactVerdict::Skip { why }
            }
            verdict => verdict,
        }
    }
}

#[derive(Deserialize, JsonSchema)]
#[serde(untagged)]
enum OneOrManyNames {
    One(String),
    Many(Vec<String>),
}

fn deserialize_names<'de, D: Deserializer<'de>>(from: D) -> Result<Vec<String>, D::Error> {
    Ok(match OneOrManyNames::deserialize(from)? {
        OneOrManyNames::One(one) => vec![one],
        OneOrManyNames::Many(many) => many,
    })
}

fn deserialize_span<'de, D: Deserializer<'de>>(from: D) -> Result<Span, D::Error> {
    let text = String::deserialize(from)?;
    let span = wait::parse_duration(&text).map_err(D::Error::custom)?;
    match span.0 {
        1.. => Ok(span),
        _ => Err(D::Error::custom("expected a duration such as 7d")),
    }
}

fn deserialize_optional_span<'de, D: Deserializer<'de>>(from: D) -> Result<Option<Span>, D::Error> {
    deserialize_span(from).map(Some)
}

fn deserialize_time_of_day<'de, D: Deserializer<'de>>(from: D) -> Result<civil::Time, D::Error> {
    let text = String::deserialize(from)?;
    let expected = || {
        D::Error::custom(format!(
            "{text:?} is not a valid time of day: expected one such as \"21:00\""
        ))
    };
    let padded = if text.find(':') == Some(1) { format!("0{text}") } else { text.clone() };
    padded.parse().map_err(|_| expected())
}

fn deserialize_zone<'de, D: Deserializer<'de>>(from: D) -> Result<TimeZone, D::Error> {
    reading::parse_zone_name(&String::deserialize(from)?).map_err(D::Error::custom)
}

fn utc() -> TimeZone {
    TimeZone::UTC
}

impl ContactPolicy {
    /// Reads a policy, in YAML or JSON.
    ///
    /// # Errors
    /// The policy is invalid.
    pub fn read(text: &str) -> Result<ContactPolicy, String> {
        let policy: ContactPolicy = yaml::from_str(text).map_err(|e| e.to_string())?;
        policy.check().map(|()| policy)
    }

    pub(crate) fn check(&self) -> Result<(), String> {
        let mut of =
            self.caps.iter().map(|cap| &cap.of).chain(self.quiet.iter().map(|quiet| &quiet.of));
        if of.any(Vec::is_empty) {
            return Err(
                "`of` is empty: expected email, or the names of endpoints or calls".to_owned()
            );
        }
        if self.quiet.iter().any(|quiet| quiet.from == quiet.to) {
            return Err(
                "`from` and `to` are the same time, so the whole day would be quiet".to_owned()
            );
        }
        if self.caps.iter().any(|cap| cap.at_most == 0 && cap.postpone == Some(true)) {
            return Err(
                "a cap with `at_most: 0` never clears, so it cannot postpone messages".to_owned()
            );
        }
        let is_unused = |cap: &FrequencyCap| cap.max_delay.is_some() && cap.delay_limit().is_none();
        if self.caps.iter().any(is_unused) {
            return Err("`max_delay` has no effect without `postpone: true`".to_owned());
        }
        self.check_topics()
    }

    fn channel_names(&self) -> impl Iterator<Item = &String> {
        (self.channels.iter().flatten())
            .chain(self.caps.iter().flat_map(|cap| &cap.of))
            .chain(self.quiet.iter().flat_map(|quiet| &quiet.of))
    }

    /// Whether the policy names a channel.
    pub fn names_channel(&self, channel: &str) -> bool {
        self.channel_names().any(|name| name == channel)
    }

    /// A warning for each name that is neither email nor one of the `known` endpoints and calls,
    /// and so limits nothing.
    pub fn unknown_channel_warnings(&self, known: &BTreeSet<&str>) -> Vec<String> {
        let unknown = self
            .channel_names()
            .filter(|name| *name != EMAIL_CHANNEL && !known.contains(name.as_str()));
        let warning = |name: &String| {
            let near =
                crate::problem::closest_name(name, known.iter().copied().chain([EMAIL_CHANNEL]));
            format!(
                "`{}` is not `email`, an endpoint or a call of a published journey, so it limits nothing yet{}",
                crate::problem::shorten(name),
                near.map(|near| format!("; did you mean `{near}`?")).unwrap_or_default()
            )
        };
        unknown.collect::<BTreeSet<_>>().into_iter().map(warning).collect()
    }

    /// The longest period of the caps on a channel; `None` if it has no cap.
    pub fn longest_cap_on(&self, channel: &str) -> Option<Span> {
        self.caps
            .iter()
            .filter(|cap| cap.of.iter().any(|name| name == channel))
            .map(|cap| cap.within)
            .max()
    }

    /// The longest period of any cap.
    pub fn longest_cap(&self) -> Option<Span> {
        self.caps.iter().map(|cap| cap.within).max()
    }

    /// Decides whether a message may be sent now on the channel `what`. `sent` has the channel and
    /// time of the customer's earlier messages, and `own` is their time zone.
    pub fn decide_send(
        &self,
        what: &str,
        sent: &[(String, Time)],
        position: QueuePosition,
        now: Time,
        own: Option<&TimeZone>,
    ) -> ContactVerdict {
        // Check caps only outside quiet hours, because they may clear before the message can be
        // sent.
        let ends = self
            .quiet
            .iter()
            .filter(|quiet| includes_channel(&quiet.of, what))
            .filter_map(|quiet| quiet.current_period_end(now, own));
        let verdict = match ends.max_by_key(|(until, _)| *until) {
            Some((until, why)) => ContactVerdict::Wait { until, why },
            None => self.apply_caps(what, sent, position, now),
        };

        // Quiet hours, a hold or a pause can also delay a postponed message beyond its `max_delay`.
        let (leaves, since) = match &verdict {
            ContactVerdict::Skip { .. } => return verdict,
            ContactVerdict::Send => (now, position.since),
            ContactVerdict::Wait { until, .. } => (*until, position.since),
            ContactVerdict::Postpone { until, .. } => (*until, position.since.or(Some(now))),
        };
        let caps = self.caps.iter().filter(|cap| includes_channel(&cap.of, what));
        match since.zip(caps.filter_map(FrequencyCap::delay_limit).max()) {
            Some((since, limit)) if leaves > since.plus(limit) => ContactVerdict::Skip {
                why: format!(
                    "a cap postponed the message, and it could not be sent within {limit}"
                ),
            },
            _ => verdict,
        }
    }

    /// When a new message that is due at `at` would be sent, if no other is sent first; `None` if
    /// it would be skipped.
    pub fn predict_send_time(
        &self,
        what: &str,
        sent: &[(String, Time)],
        (mut at, deadline): (Time, Option<Time>),
        own: Option<&TimeZone>,
    ) -> Option<Time> {
        let mut position = QueuePosition::default();
        for _ in 0..MAX_PREDICTED_WAITS {
            at = match self
                .decide_send(what, sent, position, at, own)
                .with_deadline(deadline, position)
            {
                ContactVerdict::Send => return Some(at),
                ContactVerdict::Skip { .. } => break,
                ContactVerdict::Wait { until, .. } => until,
                ContactVerdict::Postpone { until, .. } => {
                    position.since.get_or_insert(at.plus(queue::MAX_DELAY_GRACE));
                    until
                }
            };
        }
        None
    }

    fn apply_caps(
        &self,
        what: &str,
        sent: &[(String, Time)],
        position: QueuePosition,
        now: Time,
    ) -> ContactVerdict {
        let mut wait = position.ahead.map(|due| {
            let until = if due > now { due } else { now.plus(RECHECK_INTERVAL) };
            (until, "an earlier message has been postponed".to_owned())
        });

        let mut skip = None;
        let mut is_postponed = wait.is_some();
        for cap in self.caps.iter().filter(|cap| includes_channel(&cap.of, what)) {
            let mut expiries: Vec<Time> = sent
                .iter()
                .filter(|(kind, _)| includes_channel(&cap.of, kind))
                .map(|(_, at)| at.plus(cap.within))
                .collect();
            expiries.retain(|expires| *expires > now);
            expiries.sort_unstable();
            let Some(excess) = expiries.len().checked_sub(cap.at_most) else {
                continue;
            };

            let why = format!(
                "the customer got {} of {} within {}: at most {} are allowed",
                expiries.len(),
                cap.of.join(", "),
                cap.within,
                cap.at_most
            );
            let patience = limits::MAX_FREQUENCY_CAP_WAIT.min(Span(cap.within.0 / 4));
            match (expiries.get(excess), cap.delay_limit()) {
                (_, Some(_)) if position.newer >= limits::MAX_POSTPONED_MESSAGES => {
                    let why = format!("{why}, and {} newer messages are waiting", position.newer);
                    return ContactVerdict::Skip { why };
                }
                (Some(clears), Some(limit))
                    if *clears > position.since.unwrap_or(now).plus(limit) =>
                {
                    let why = format!("{why}, and a message is postponed for at most {limit}");
                    return ContactVerdict::Skip { why };
                }
                (Some(clears), limit) if limit.is_some() || clears.since(now) <= patience => {
                    is_postponed |= limit.is_some();
                    wait = wait.max(Some((*clears, why)));
                }
                _ => skip = skip.or(Some(why)),
            }
        }

        let wait = wait.map(|(until, why)| (until, format!("waiting for a cap to clear: {why}")));
        match (wait, skip) {
            // Postponing wins over skipping, because the cap that would skip the message may clear
            // in the meantime.
            (Some((until, why)), _) if is_postponed => ContactVerdict::Postpone { until, why },
            (_, Some(why)) => ContactVerdict::Skip { why },
            (Some((until, why)), None) => ContactVerdict::Wait { until, why },
            (None, None) => ContactVerdict::Send,
        }
    }
}

fn includes_channel(channels: &[String], channel: &str) -> bool {
    channels.iter().any(|name| name == channel)
}

impl QuietHours {
    /// The end of the current quiet period, or `None` outside quiet hours.
    fn current_period_end(&self, now: Time, own: Option<&TimeZone>) -> Option<(Time, String)> {
        let zone = own.unwrap_or(&self.zone);
        let local = Timestamp::from_microsecond(now.0).ok()?.to_zoned_datetime(zone.clone());
        let time = local.time();
        let over_night = self.from > self.to;
        let quiet = if over_night {
            time >= self.from || time < self.to
        } else {
            time >= self.from && time < self.to
        };
        if !quiet {
            return None;
        }
        let day = if over_night && time >= self.from {
            local.date().tomorrow().ok()?
        } else {
            local.date()
        };
        let until = reading::upcoming_instant(day.to_datetime(self.to), zone, now)?;
        let end = Timestamp::from_microsecond(until.0).ok()?;
        let why = format!(
            "quiet hours of the customer until {} ({})",
            self.to.strftime("%H:%M"),
            end.to_zoned_datetime(zone.clone()).strftime("%:z")
        );
        Some((until, why))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const POLICY: &str = r#"
caps:
  - { of: email, at_most: 2, within: 7d }
  - { of: [email, sms], at_most: 3, within: 1d }
quiet:
  - { of: [email, sms], from: "21:00", to: "8:00", zone: Europe/Amsterdam }
"#;

    fn parse_time(text: &str) -> Time {
        Time::parse(text).expect("a time")
    }

    fn send_verdict(
        what: &str,
        sent: &[(&str, &str)],
        now: &str,
        zone: Option<&str>,
    ) -> ContactVerdict {
        let policy = ContactPolicy::read(POLICY).expect("a policy");
        let sent: Vec<_> =
            sent.iter().map(|(what, when)| ((*what).to_owned(), parse_time(when))).collect();
        let zone = zone.map(|zone| reading::parse_zone_name(zone).expect("a zone"));
        policy.decide_send(what, &sent, QueuePosition::default(), parse_time(now), zone.as_ref())
    }

    #[test]
    fn a_cap_may_be_written_in_quotes() {
        let policy = ContactPolicy::read("caps: [{ of: email, at_most: '2', within: 7d }]");
        assert_eq!(policy.map(|policy| policy.caps[0].at_most), Ok(2));
    }

    #[test]
    fn messages_over_a_cap_are_skipped() {
        let noon = "2026-01-10T12:00:00Z";
        let old = ("email", "2026-01-03T12:00:00Z");
        let recent = ("email", "2026-01-03T14:00:01Z");
        assert_eq!(send_verdict("email", &[old, recent], noon, None), ContactVerdict::Send);
        let ContactVerdict::Skip { why } = send_verdict("email", &[recent, recent], noon, None)
        else {
            panic!("a third one");
        };
        assert!(why.contains("2 of email within 7d"), "{why}");
        // A cap that names an endpoint also counts the messages on its other channels.
        let today = ("email", "2026-01-10T09:00:00Z");
        assert_eq!(send_verdict("sms", &[today, today], noon, None), ContactVerdict::Send);
        assert!(matches!(
            send_verdict("sms", &[today, today, ("sms", noon)], noon, None),
            ContactVerdict::Skip { .. }
        ));
        assert_eq!(send_verdict("crm", &[today, today, today], noon, None), ContactVerdict::Send);
    }

    #[test]
    fn a_message_waits_for_a_cap_that_is_about_to_clear() {
        let sent = [("email", "2026-01-05T12:00:00Z"), ("email", "2026-01-03T12:00:01Z")];
        let verdict = send_verdict("email", &sent, "2026-01-10T12:00:00Z", None);
        let clears = parse_time("2026-01-10T12:00:01Z");
        assert!(matches!(verdict, ContactVerdict::Wait { until, .. } if until == clears));
        let verdict = send_verdict("email", &sent, "2026-01-10T12:00:01Z", None);
        assert_eq!(verdict, ContactVerdict::Send);
    }

    #[test]
    fn a_cap_postpones_only_the_newest_messages() {
        let text = "caps: [{ of: email, at_most: 1, within: 2d, postpone: true }]";
        let policy = ContactPolicy::read(text).expect("a policy");
        let now = parse_time("2026-01-10T12:00:00Z");
        let most = limits::MAX_POSTPONED_MESSAGES;
        let sent = [(EMAIL_CHANNEL.to_owned(), now)];
        let with = |sent, newer| {
            let position = QueuePosition { newer, ..QueuePosition::default() };
            policy.decide_send(EMAIL_CHANNEL, sent, position, now, None)
        };
        assert!(matches!(with(&sent[..], most - 1), ContactVerdict::Postpone { .. }));
        assert!(matches!(with(&sent[..], most), ContactVerdict::Skip { .. }));
        assert_eq!(with(&[], most), ContactVerdict::Send);
    }

    #[test]
    fn quiet_hours_use_the_customers_time_zone() {
        let until = |now: &str, zone: Option<&str>| match send_verdict("email", &[], now, zone) {
            ContactVerdict::Wait { until, .. } => Some(until),
            ContactVerdict::Send => None,
            ContactVerdict::Skip { why } | ContactVerdict::Postpone { why, .. } => panic!("{why}"),
        };
        // Amsterdam is an hour ahead in winter
        assert_eq!(until("2026-01-10T19:59:59Z", None), None);
        assert_eq!(until("2026-01-10T20:00:00Z", None), Some(parse_time("2026-01-11T07:00:00Z")));
        assert_eq!(until("2026-01-11T06:59:59Z", None), Some(parse_time("2026-01-11T07:00:00Z")));
        assert_eq!(until("2026-01-11T07:00:00Z", None), None);
        assert_eq!(until("2026-01-10T20:00:00Z", Some("America/New_York")), None);
        // The clocks go forward that night.
        assert_eq!(until("2026-03-28T23:00:00Z", None), Some(parse_time("2026-03-29T06:00:00Z")));
    }

    #[test]
    fn quiet_hours_end_in_the_future_when_the_clocks_change() {
        let text = "quiet: [{ of: email, from: '21:00', to: '02:30', zone: Europe/Amsterdam }]";
        let policy = ContactPolicy::read(text).expect("a policy");
        for (now, end) in [
            // It is 02:10 twice that night.
            ("2026-10-25T00:10:00Z", "2026-10-25T00:30:00Z"),
            ("2026-10-25T01:10:00Z", "2026-10-25T01:30:00Z"),
            // The clocks skip 02:30, which becomes 03:30.
            ("2026-03-29T00:10:00Z", "2026-03-29T01:30:00Z"),
        ] {
            let verdict = policy.decide_send(
                EMAIL_CHANNEL,
                &[],
                QueuePosition::default(),
                parse_time(now),
                None,
            );
            assert!(
                matches!(verdict, ContactVerdict::Wait { until, .. } if until == parse_time(end)),
                "{now}: {verdict:?}"
            );
        }
    }

    #[test]
    fn invalid_contact_policies_are_refused() {
        for text in [
            "caps: [{ of: [], at_most: 1, within: 1d }]",
            "caps: [{ of: email, at_most: 1, within: often }]",
            "quiet: [{ of: email, from: noon, to: \"8:00\" }]",
            "quiet: [{ of: email, from: \"8:00\", to: \"8:00\" }]",
            "quiet: [{ of: email, from: \"8:00\", to: \"9:00\", zone: Mars }]",
            "capz: []",
            "caps: [{ of: email, at_most: 0, within: 1d, postpone: true }]",
            "caps: [{ of: email, at_most: 1, within: 1d, max_delay: 2d }]",
            "topics: [{ topic: Big News }]",
            "topics: [{ topic: news }, { topic: news }]",
            "topics: [{ topic: news, default: maybe }]",
            "topics: [{ topic: news, translations: { German: { title: Neues } } }]",
        ] {
            assert!(ContactPolicy::read(text).is_err(), "{text}");
        }
    }
}
