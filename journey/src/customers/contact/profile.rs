//! What a connected application says about its customer: values that only fill gaps, and consent.
//!
//! The application may not have heard of an opt-out, so its answer never lifts one. Its answers are
//! compared by their own times, so the order in which they arrive does not matter.

use super::consent::{UNSUBSCRIBED, resubscribed_at, unsubscribed_at};
use super::state::{ConsentEvidence, ConsentSource, ConsentState};
use super::statement::{ConsentStatement, SignalWithConsentStatement};
use crate::customers::address::is_blank;
use crate::customers::customer::{Attribute, Customer, CustomerChange};
use crate::data::signal::Signal;
use crate::data::time::Time;
use crate::data::value::Value;
use std::collections::BTreeMap;
use std::sync::Arc;

/// The time of a value that only fills a gap, so that any other value replaces it.
pub const FALLBACK_TIME: Time = Time(0);

/// The attributes that together name one person, and so must not come from two.
const NAME_PARTS: [&str; 2] = ["first_name", "last_name"];
const FULL_NAME: &str = "name";

/// The part of a hook's `profile` that a signal's attributes cannot express.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Profile {
    /// The attributes to set if the customer lacks them.
    pub fallbacks: BTreeMap<String, Value>,
    pub answer: Option<ApplicationAnswer>,
    /// Set if the answer may only repeat consent that the customer gave at any time since then.
    pub earliest_consent: Option<Time>,
    /// Whether the customer has agreed to text messages.
    pub is_phone_subscribed: bool,
}

/// The consent that an application has on record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ApplicationAnswer {
    pub kind: AnswerKind,
    /// When the customer gave it.
    pub at: Time,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AnswerKind {
    /// The customer ticked a box, as at a checkout. The application may still ask them to confirm.
    Accepted,
    Pending,
    Subscribed,
}

impl ApplicationAnswer {
    pub fn is_consent(self) -> bool {
        self.kind != AnswerKind::Pending
    }

    /// Whether this answer from the signal source `source` changes the customer's record.
    fn applies_to(self, customer: &Customer, source: &str) -> bool {
        let evidence = customer.consent_record().overall.as_ref();
        if self.is_consent() && customer.awaits_any_yes() {
            return true;
        }
        if let Some(since) = unsubscribed_at(customer) {
            let awaits_confirmation = evidence.is_some_and(|e| e.state == ConsentState::Pending);
            return customer.opted_out_at().is_none()
                && match self.kind {
                    AnswerKind::Accepted => self.at >= since && !awaits_confirmation,
                    AnswerKind::Pending => self.at > since,
                    AnswerKind::Subscribed => self.at >= since,
                };
        }
        if customer.consent_state() != ConsentState::Subscribed {
            return true;
        }

        // An application can revise only the consent that it has reported itself.
        let is_own = |e: &&ConsentEvidence| e.source == ConsentSource::Signal && e.actor == source;
        let Some(own) = evidence.filter(is_own) else { return false };
        let last_stated = customer.attributes.get(UNSUBSCRIBED).map(|flag| flag.occurred);
        let is_newer = own.single_opt_in || last_stated < Some(self.at);
        match self.kind {
            AnswerKind::Accepted => false,
            AnswerKind::Pending => is_newer && resubscribed_at(customer) < Some(self.at),
            AnswerKind::Subscribed => is_newer,
        }
    }

    /// Stores the answer as a list's would be stored. The flag's time dates the latest answer.
    fn record(
        self,
        customer: &Customer,
        source: &str,
        earliest: Option<Time>,
        change: &mut CustomerChange,
    ) {
        let flag = Attribute { value: Value::Bool(!self.is_consent()), occurred: self.at };
        change.attributes.insert(UNSUBSCRIBED.to_owned(), flag);

        let state =
            if self.is_consent() { ConsentState::Subscribed } else { ConsentState::Pending };
        let earlier = customer.consent_record().overall.as_ref();
        let is_repeated = customer.consent_state() == ConsentState::Subscribed
            && earlier.is_some_and(|e| e.state == state && !e.single_opt_in);
        if is_repeated {
            return;
        }

        // Consent that follows a blank or pending answer cannot be a repetition.
        let may_be_old = self.is_consent() && unsubscribed_at(customer).is_none();
        let given_at = earliest.filter(|_| may_be_old).map_or(self.at, |time| time.min(self.at));
        // A restore keeps the newest evidence, so this must follow the evidence that it replaces.
        // A list's missing answer is the exception, because old consent would then look new.
        let earlier = earlier.filter(|_| !customer.awaits_any_yes());
        let at = earlier.map_or(given_at, |e| given_at.max(Time(e.at.0.saturating_add(1))));
        let record =
            change.consent.get_or_insert_with(|| customer.consent.clone().unwrap_or_default());
        Arc::make_mut(record).set_overall_evidence(ConsentEvidence {
            state,
            source: ConsentSource::Signal,
            at,
            actor: source.to_owned(),
            single_opt_in: self.kind == AnswerKind::Accepted,
            ..ConsentEvidence::default()
        });
    }
}

/// Adds the effect of a profile, if the signal comes with one, to the signal's own `change`.
pub(crate) fn apply_profile(
    customer: &Customer,
    (signal, statement): SignalWithConsentStatement<'_>,
    occurred: Time,
    change: &mut CustomerChange,
) {
    let Some(ConsentStatement::Profile(profile)) = statement else { return };

    clear_fallback_name_of_someone_else(customer, change);
    fill_gaps(customer, &profile.fallbacks, change);

    let Some(answer) = profile.answer else { return };
    let answer = ApplicationAnswer { at: answer.at.min(occurred), ..answer };
    if !change.attributes.contains_key(UNSUBSCRIBED) && answer.applies_to(customer, &signal.source)
    {
        answer.record(customer, &signal.source, profile.earliest_consent, change);
    }
}

fn known_value<'a>(customer: &'a Customer, name: &str) -> Option<&'a Value> {
    customer.attributes.get(name).map(|known| &known.value).filter(|value| !is_blank(value))
}

/// Whether the customer has a first or last name, and `names` does not have the same one.
fn has_other_name(customer: &Customer, names: &BTreeMap<String, Value>) -> bool {
    let differs =
        |part: &str| known_value(customer, part).is_some_and(|own| names.get(part) != Some(own));
    NAME_PARTS.into_iter().any(differs)
}

fn fill_gaps(
    customer: &Customer,
    fallbacks: &BTreeMap<String, Value>,
    change: &mut CustomerChange,
) {
    let is_gap = |name: &str| {
        let is_name = name == FULL_NAME || NAME_PARTS.contains(&name);
        known_value(customer, name).is_none()
            && !change.attributes.contains_key(name)
            && !(is_name && has_other_name(customer, fallbacks))
    };
    let gaps = Vec::from_iter(fallbacks.iter().filter(|(name, _)| is_gap(name)));
    if gaps.is_empty() {
        return;
    }

    // The record's limits apply to these values and the signal's own together.
    let mut after = customer.clone();
    after.apply(change);
    for (name, value) in gaps {
        let attributes = BTreeMap::from([(name.clone(), value.clone())]);
        let equivalent = Signal { attributes, ..Signal::new("", "", "") };
        let at = customer.attributes.get(name).map_or(FALLBACK_TIME, |blank| blank.occurred);
        let filled = after.compute_change(&equivalent, at);

        after.apply(&filled);
        change.attributes.extend(filled.attributes);
        change.left_out.extend(filled.left_out);
    }
}

/// Whether the customer has this attribute only because it filled a gap.
fn is_fallback(customer: &Customer, name: &str) -> bool {
    let known = customer.attributes.get(name);
    known.is_some_and(|known| known.occurred == FALLBACK_TIME && !is_blank(&known.value))
}

/// Blank values for the parts of the customer's name that only filled a gap.
fn cleared_fallback_name(customer: &Customer) -> Vec<(String, Attribute)> {
    let names = NAME_PARTS.into_iter().chain([FULL_NAME]);
    let cleared = || Attribute { value: Value::Null, occurred: FALLBACK_TIME };
    names
        .filter(|name| is_fallback(customer, name))
        .map(|name| (name.to_owned(), cleared()))
        .collect()
}

/// Keeps a merge from mixing two people's names. Clears a name that only filled a gap if the other
/// record contradicts it, and returns the record to merge.
pub(crate) fn separate_names(survivor: &mut Customer, other: &Customer) -> Customer {
    let is_corrected = |part: &str| {
        let theirs = known_value(other, part);
        theirs.is_some() && !is_fallback(other, part) && theirs != known_value(survivor, part)
    };
    if NAME_PARTS.into_iter().any(is_corrected) {
        let cleared = cleared_fallback_name(survivor);
        survivor.attributes.extend(cleared);
    }

    let their_names = NAME_PARTS
        .into_iter()
        .filter_map(|part| Some((part.to_owned(), known_value(other, part)?.clone())))
        .collect();
    let mut merged = other.clone();
    if has_other_name(survivor, &their_names) {
        merged.attributes.extend(cleared_fallback_name(other));
    }
    merged
}

/// Clears the rest of a name that only filled a gap, once part of it turns out to be wrong.
fn clear_fallback_name_of_someone_else(customer: &Customer, change: &mut CustomerChange) {
    let is_corrected = |part: &str| {
        let new = change.attributes.get(part);
        new.is_some_and(|new| known_value(customer, part) != Some(&new.value))
    };
    if !NAME_PARTS.into_iter().any(is_corrected) {
        return;
    }

    for (name, cleared) in cleared_fallback_name(customer) {
        change.attributes.entry(name).or_insert(cleared);
    }
}
