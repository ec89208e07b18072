//! Whether a customer may be contacted, and which signals can change that.
//!
//! An opt-out is sticky. Applications copy `unsubscribed: false` from records that never heard of
//! the opt-out, so only a signal of type [`SUBSCRIBED_SIGNAL`], which states the customer's
//! explicit consent, or a confirmed [sign-up](super::sign_up) lifts it.

use super::unclear::is_unclear_flag;
use crate::customers::customer::{Attribute, Customer, CustomerChange};
use crate::data::signal::Signal;
use crate::data::time::Time;
use crate::data::value::Value;

/// The attribute that is true while a customer has opted out.
pub const UNSUBSCRIBED: &str = "unsubscribed";
/// The attribute with the time of the customer's latest explicit consent. Signals cannot set it
/// directly.
pub const RESUBSCRIBED_AT: &str = "resubscribed_at";
/// The signal type that records an opt-out.
pub const UNSUBSCRIBED_SIGNAL: &str = "email.unsubscribed";
/// The signal type that records explicit consent.
pub const SUBSCRIBED_SIGNAL: &str = "email.subscribed";
/// The signal type that reports the press of the button behind a `subscribe:` link. The type alone
/// gives no consent; its [statement](super::statement) does.
pub const CONFIRMED_SIGNAL: &str = "email.subscription.confirmed";
/// The signal type that reports a change of topics.
pub const PREFERENCES_CHANGED_SIGNAL: &str = "email.preferences.changed";
/// The time assumed for consent that was recorded while the clock was wrong, if no better lower
/// bound is known. It precedes every opt-out, so such consent never overrides one.
pub const UNKNOWN_CONSENT_TIME: Time = Time(0);

/// Whether this module manages the attribute. Such attributes don't count towards a record's
/// limits.
pub(crate) fn is_consent_attribute(name: &str) -> bool {
    name == UNSUBSCRIBED || name == RESUBSCRIBED_AT
}

/// What a value of `unsubscribed` means.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum OptOutFlag {
    Yes,
    No,
    /// Null or empty, as in a blank cell.
    Blank,
    Invalid,
}

pub(super) fn parse_flag(value: &Value) -> OptOutFlag {
    match value {
        Value::Null => OptOutFlag::Blank,
        Value::Bool(_) | Value::Int(_) | Value::Double(_) | Value::String(_) => {
            match value.to_text().trim().to_ascii_lowercase().as_str() {
                "true" | "yes" | "1" | "1.0" => OptOutFlag::Yes,
                "false" | "no" | "0" | "0.0" => OptOutFlag::No,
                "" => OptOutFlag::Blank,
                _ => OptOutFlag::Invalid,
            }
        }
        _ => OptOutFlag::Invalid,
    }
}

/// Whether a value is false, in any of the spellings that `unsubscribed` accepts.
pub(super) fn says_no(value: &Value) -> bool {
    parse_flag(value) == OptOutFlag::No
}

/// Whether `name` is `unsubscribed`. Ignores case, because column headings and CRM fields vary.
pub(super) fn is_opt_out_attribute(name: &str) -> bool {
    name.eq_ignore_ascii_case(UNSUBSCRIBED)
}

/// Reads a value of `unsubscribed`; `None` if it is blank.
///
/// # Errors
/// The value says neither yes nor no.
fn parse_opt_out(value: &Value) -> Result<Option<bool>, String> {
    match parse_flag(value) {
        OptOutFlag::Yes => Ok(Some(true)),
        OptOutFlag::No => Ok(Some(false)),
        OptOutFlag::Blank => Ok(None),
        OptOutFlag::Invalid => Err(format!(
            "`{UNSUBSCRIBED}` is {:?}: expected true, yes or 1, or false, no or 0",
            crate::problem::shorten(&value.to_text())
        )),
    }
}

fn opt_out_values(signal: &Signal) -> impl Iterator<Item = &Value> {
    let flags = signal.attributes.iter().filter(|(name, _)| is_opt_out_attribute(name));
    flags.filter(|(name, value)| !is_unclear_flag(name, value)).map(|(_, value)| value)
}

/// Refuses a signal whose `unsubscribed` cannot be read, because a guess could lose an opt-out.
pub(crate) fn validate_opt_out(signal: &Signal) -> Result<(), String> {
    if opts_out(signal) {
        return Ok(());
    }
    opt_out_values(signal).try_for_each(|value| parse_opt_out(value).map(drop))
}

/// Whether a signal opts its customer out.
pub fn opts_out(signal: &Signal) -> bool {
    signal.kind == UNSUBSCRIBED_SIGNAL
        || opt_out_values(signal).any(|value| parse_flag(value) == OptOutFlag::Yes)
}

/// When the customer opted out; `None` if they never did or have since resubscribed.
///
/// Earlier releases stored the `unsubscribed` attribute as it arrived, so its name matches in any
/// letter case, and an unreadable value counts as an opt-out.
pub fn unsubscribed_at(customer: &Customer) -> Option<Time> {
    let consent = resubscribed_at(customer);
    let stored = customer.attributes.iter().filter(|(name, attribute)| {
        is_opt_out_attribute(name)
            && matches!(parse_flag(&attribute.value), OptOutFlag::Yes | OptOutFlag::Invalid)
            // Resubscribing resets only `unsubscribed`, so a variant such as `Unsubscribed` counts
            // only if it is newer than the consent.
            && (*name == UNSUBSCRIBED || consent.is_none_or(|at| at < attribute.occurred))
    });
    stored.map(|(_, attribute)| attribute.occurred).max()
}

/// When the customer last gave explicit consent. If the time is known only as a range (see
/// [`consent_time_range`]), returns the start, so that an opt-out within the range wins.
pub fn resubscribed_at(customer: &Customer) -> Option<Time> {
    let attribute = customer.attributes.get(RESUBSCRIBED_AT)?;
    matches!(attribute.value, Value::Timestamp(_)).then_some(attribute.occurred)
}

/// The consent time to display. If the time is known only as a range (see [`consent_time_range`]),
/// returns the end.
pub fn displayed_consent_time(customer: &Customer) -> Option<Time> {
    match customer.attributes.get(RESUBSCRIBED_AT)?.value {
        Value::Timestamp(time) => Some(time),
        _ => None,
    }
}

/// The value of [`RESUBSCRIBED_AT`] for consent that was given at some time in a range.
pub fn consent_time_range(earliest: Time, latest: Time) -> Attribute {
    Attribute { value: Value::Timestamp(latest), occurred: earliest }
}

/// The values that a customer's record has under `name`, as an identifier or as an attribute.
pub fn addresses(customer: &Customer, name: &str) -> Vec<String> {
    let identifiers = customer.identifiers.iter().filter(|i| i.name == name);
    let attribute = customer.attributes.get(name).map(|a| a.value.to_text());
    identifiers.map(|i| i.value.clone()).chain(attribute).collect()
}

/// Whether a signal can affect consent or an address. Most cannot, and skip the checks.
pub(crate) fn may_change_consent(signal: &Signal) -> bool {
    !signal.attributes.is_empty()
        || signal.kind == UNSUBSCRIBED_SIGNAL
        || signal.kind == SUBSCRIBED_SIGNAL
}

/// Whether a signal of this type can set the attributes of consent or tracking without having any.
pub(crate) fn is_consent_signal_type(kind: &str) -> bool {
    [UNSUBSCRIBED_SIGNAL, SUBSCRIBED_SIGNAL, CONFIRMED_SIGNAL].contains(&kind)
        || super::tracking::choice_of_signal_type(kind).is_some()
}

/// Adds to `change` what a signal says about consent. Returns a remark for each part of the signal
/// that was ignored.
pub(crate) fn apply_consent_signal(
    customer: &Customer,
    signal: &Signal,
    occurred: Time,
    change: &mut CustomerChange,
) -> Vec<String> {
    if !may_change_consent(signal) {
        return Vec::new();
    }

    let mut set = |name: &str, value, occurred| {
        let attribute = Attribute { value, occurred };
        if customer.attributes.get(name) != Some(&attribute) {
            change.attributes.insert(name.to_owned(), attribute);
        }
    };

    let mut notes = Vec::new();
    if opts_out(signal) {
        if resubscribed_at(customer).is_some_and(|consent| consent > occurred) {
            notes.push(
                "the opt-out was ignored: the customer has subscribed again since".to_owned(),
            );
        } else {
            let latest = unsubscribed_at(customer).map_or(occurred, |at| at.max(occurred));
            set(UNSUBSCRIBED, Value::Bool(true), latest);
        }
    } else if signal.kind == SUBSCRIBED_SIGNAL {
        let is_outdated = unsubscribed_at(customer).is_some_and(|opt_out| opt_out > occurred);
        if is_outdated && !customer.awaits_any_yes() {
            notes.push("the consent was ignored: the customer has opted out since".to_owned());
        } else {
            let latest = resubscribed_at(customer).map_or(occurred, |at| at.max(occurred));
            set(UNSUBSCRIBED, Value::Bool(false), latest);
            set(RESUBSCRIBED_AT, Value::Timestamp(latest), latest);
        }
    } else if opt_out_values(signal).any(|value| parse_flag(value) == OptOutFlag::No) {
        match unsubscribed_at(customer) {
            Some(opt_out) => {
                // The opt-out may be stored as, say, `Unsubscribed`, which this signal may
                // overwrite. Copy it to the standard name.
                set(UNSUBSCRIBED, Value::Bool(true), opt_out);
                notes.push(format!(
                    "`{UNSUBSCRIBED}: false` was ignored: the customer has opted out, and only a signal of type \
                     `{SUBSCRIBED_SIGNAL}` subscribes them again"
                ));
            }
            None => {
                let known = customer.attributes.get(UNSUBSCRIBED);
                if known.is_none_or(|known| known.occurred <= occurred) {
                    set(UNSUBSCRIBED, Value::Bool(false), occurred);
                }
            }
        }
    } else if opt_out_values(signal).next().is_some()
        && let Some(opt_out) = unsubscribed_at(customer)
    {
        // A blank value must not clear an opt-out that is stored under another spelling.
        set(UNSUBSCRIBED, Value::Bool(true), opt_out);
    }

    if signal.attributes.contains_key(RESUBSCRIBED_AT) {
        notes.push(format!(
            "`{RESUBSCRIBED_AT}` was ignored: only a signal of type `{SUBSCRIBED_SIGNAL}` sets it"
        ));
    }
    notes
}
