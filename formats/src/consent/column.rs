//! Decides how one column is read, from its heading and the values seen so far.

use super::heading::{ColumnKind, classify, delivery_failure};
use super::partly_understood::PossibleRefusalColumn;
use super::value::{Meaning, may_be_unsubscribed};
use super::{Channel, ConsentAnswers, EXPORTED_CONSENT_HEADING, FileKind};
use crate::values::{excerpt_for_error, fold};
use sojourn_proto::v1::SuppressionReason::{self, Manual, Unsubscribed};

/// The maximum number of distinct sample values kept per [`Meaning`], and their maximum length in
/// characters.
const MAX_SAMPLES_PER_MEANING: usize = 20;
const MAX_SAMPLE_CHARS: usize = 200;
/// The maximum number of unrecognised values quoted in a question to the user.
const MAX_VALUES_IN_QUESTION: usize = 3;

/// What a cell says.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum ConsentStatement {
    Nothing,
    Consent,
    /// The column records opt-outs, and this cell has none.
    NoRefusal,
    /// An opt-in was left blank.
    Unanswered,
    /// Consent has been neither given nor refused, as while a confirmation is pending.
    Pending,
    /// The person has never subscribed, so the cell says nothing about an answer given elsewhere.
    NeverAsked,
    /// A plain no, which may mean either never asked or unsubscribed.
    NoConsent,
    /// A refusal whose reason comes from the heading.
    Flagged(SuppressionReason),
    /// A refusal whose reason is the value.
    Named(SuppressionReason),
}

impl ConsentStatement {
    pub fn permits_messages(self) -> bool {
        matches!(self, ConsentStatement::Consent | ConsentStatement::NoRefusal)
    }
}

#[derive(Debug)]
struct Sample {
    text: String,
    word: Meaning,
    line: u64,
}

#[derive(Debug)]
pub(super) struct Column {
    pub name: String,
    pub channel: Channel,
    /// What the heading or the user says.
    pub kind: ColumnKind,
    /// How the values are read, if they are about consent.
    pub reading: Option<ColumnKind>,
    /// How to find the refusals that `reading` misses.
    pub partial_reading: Option<PossibleRefusalColumn>,
    /// Whether the column is about one topic, rather than all messages.
    pub is_topic: bool,
    pub is_answered: bool,
    /// Whether rows with unknown values are refused one by one, so that there is no need to ask.
    pub is_validated: bool,
    /// A question that arises from the file as a whole.
    pub doubt: Option<String>,
    /// Whether the doubt is only about leaving rows off a suppression list.
    pub needs_confirmation: bool,
    /// Whether the heading mentions bounces or spam, whatever else it says.
    mentions_delivery_failure: bool,
    file: FileKind,
    explained: Vec<(String, Meaning)>,
    samples: Vec<Sample>,
    counts: [usize; Meaning::Unknown as usize + 1],
}

impl Column {
    /// `role` replaces what the heading says, for a column that has another use.
    pub fn new(
        name: &str,
        role: Option<ColumnKind>,
        file: FileKind,
        answers: &ConsentAnswers,
    ) -> Column {
        let (kind, channel) = classify(name, file);
        let answer = answers.column_meaning(name);
        let explained = answers.value_meanings(name);

        let kind = match (answer, role.unwrap_or(kind)) {
            (Some((ColumnKind::OptOut(_), _)), detected @ ColumnKind::OptOut(_)) => detected,
            (Some((kind, _)), _) => kind,
            (None, ColumnKind::Unrelated) if !explained.is_empty() => ColumnKind::Labels,
            (None, kind) => kind,
        };
        let channel = match (answer.and_then(|(_, channel)| channel), channel) {
            (None, detected) | (Some(Channel::All), detected @ Channel::Email) => detected,
            (Some(chosen), _) => chosen,
        };

        Column {
            name: name.to_owned(),
            channel,
            kind,
            reading: None,
            partial_reading: None,
            is_topic: false,
            is_answered: answer.is_some() || !explained.is_empty(),
            is_validated: false,
            doubt: None,
            needs_confirmation: false,
            mentions_delivery_failure: role.is_none() && delivery_failure(name, file).is_some(),
            file,
            explained,
            samples: Vec::new(),
            counts: Default::default(),
        }
    }

    pub fn has_any_of(&self, words: &[Meaning]) -> bool {
        words.iter().any(|word| self.counts[*word as usize] > 0)
    }

    /// Whether the column's cells can affect anyone's consent.
    pub fn is_applied(&self) -> bool {
        self.reading.is_some() || self.partial_reading.is_some_and(|reading| reading.is_applied)
    }

    /// The distinct values seen so far, apart from those that the user has explained.
    pub fn unexplained_values(&self) -> impl Iterator<Item = &str> {
        let values = self.samples.iter().map(|sample| sample.text.as_str());
        values.filter(|text| self.user_given_meaning(text).is_none())
    }

    pub fn can_grant_consent(&self) -> bool {
        !matches!(self.reading, None | Some(ColumnKind::Reason | ColumnKind::OptOutDetail(_)))
    }

    pub fn has_values(&self) -> bool {
        self.samples.len() > self.counts[Meaning::Blank as usize]
    }

    fn user_given_meaning(&self, text: &str) -> Option<Meaning> {
        if self.explained.is_empty() {
            return None;
        }
        let text = fold(&text.chars().take(MAX_SAMPLE_CHARS).collect::<String>());
        let found = self.explained.iter().find(|(value, _)| value == text.trim());
        found.map(|(_, word)| *word)
    }

    fn sample(&self, text: &str) -> Option<&Sample> {
        self.samples.iter().find(|sample| sample.text == text)
    }

    /// Whether classifying this value can be skipped because it would reveal nothing new. Most
    /// columns hold IDs, names, amounts or times, for which a few samples are enough.
    fn can_skip_classifying(&self, text: &str) -> bool {
        if self.reading.is_some()
            || self.is_answered
            || self.samples.len() < MAX_SAMPLES_PER_MEANING
        {
            return false;
        }
        if self.file == FileKind::Events
            && self.kind == ColumnKind::Plain
            && self.has_any_of(&[Meaning::Unknown, Meaning::Date])
        {
            return !may_be_unsubscribed(text);
        }
        let mut first_word = text.bytes().take_while(|b| *b != b' ');
        (text.contains('@') || first_word.any(|b| b.is_ascii_digit()))
            && !text.contains([',', ';', '|'])
    }

    pub fn observe(&mut self, text: &str, line: u64) {
        if (self.kind == ColumnKind::Unrelated && !self.mentions_delivery_failure)
            || self.can_skip_classifying(text)
            || self.sample(text).is_some()
        {
            return;
        }
        let word = self.user_given_meaning(text).unwrap_or_else(|| Meaning::classify(text));
        if self.counts[word as usize] < MAX_SAMPLES_PER_MEANING {
            self.counts[word as usize] += 1;
            let text = text.chars().take(MAX_SAMPLE_CHARS).collect();
            self.samples.push(Sample { text, word, line });
            self.reading = self.infer_kind();
        }
    }

    /// Whether the user or Sojourn's own export says that this is a consent column.
    fn has_explicit_purpose(&self) -> bool {
        self.is_topic || self.name == EXPORTED_CONSENT_HEADING
    }

    fn infer_kind(&self) -> Option<ColumnKind> {
        let is_flag = self.has_any_of(&[Meaning::Yes, Meaning::No]);
        let has_other_values = self.has_any_of(&[
            Meaning::Unknown,
            Meaning::Date,
            Meaning::Commercial,
            Meaning::Cancelled,
            Meaning::NotAsked,
            Meaning::Mention,
        ]);

        match self.kind {
            ColumnKind::Unrelated => None,
            kind if self.has_explicit_purpose() => Some(kind),
            ColumnKind::Event => self.is_answered.then_some(ColumnKind::Event),
            // Ignore an entirely blank column, because exports include fields that nobody has ever
            // used.
            ColumnKind::OptIn | ColumnKind::Unclear if !self.has_values() && !self.is_answered => {
                None
            }
            ColumnKind::Topic if is_flag => Some(ColumnKind::OptIn),
            ColumnKind::ChannelName if is_flag && !has_other_values => Some(ColumnKind::OptIn),
            ColumnKind::Possible if is_flag && !has_other_values => Some(ColumnKind::Unclear),
            ColumnKind::Topic
            | ColumnKind::Possible
            | ColumnKind::ChannelName
            | ColumnKind::Secondary
            | ColumnKind::Status
            | ColumnKind::OtherStatus
            | ColumnKind::Plain => self.infer_kind_from_values(has_other_values),
            kind => Some(kind),
        }
    }

    fn infer_kind_from_values(&self, has_other_values: bool) -> Option<ColumnKind> {
        let is_status =
            matches!(self.kind, ColumnKind::Status | ColumnKind::OtherStatus | ColumnKind::Topic);
        let is_list = self.file != FileKind::Events;
        let is_about_messages = self.kind == ColumnKind::Topic
            || (is_list && self.kind == ColumnKind::Status && self.channel != Channel::All);

        let has_opt_outs = self.has_any_of(&[Meaning::Unsubscribed])
            || (self.has_any_of(&[Meaning::Refused]) && is_about_messages)
            || (self.has_any_of(&[Meaning::Unsubscribe]) && (is_status || is_list))
            || (self.has_any_of(&[Meaning::Mention])
                && (is_status
                    || (self.file == FileKind::Audience && self.kind == ColumnKind::Plain)));
        let has_subscriptions = self.has_any_of(&[
            Meaning::Subscribed,
            Meaning::NeverSubscribed,
            Meaning::NotConsented,
        ]);
        let has_failures = self.has_any_of(&[Meaning::Bounced, Meaning::Complained])
            || (self.has_any_of(&[Meaning::Manual]) && self.file == FileKind::Suppressions);
        // Only a mailing list has these combinations.
        let is_mailing_list = is_status
            && ((self.has_sample_containing("bounce") && self.has_sample_containing("complain"))
                || (is_list
                    && self.has_sample_containing("active")
                    && self.has_sample_containing("unconfirmed")));
        let is_suggestive = (has_subscriptions
            && (self.kind == ColumnKind::Status || !has_other_values))
            || (has_failures
                && is_status
                && (is_list || (self.has_subscriber_states() && !has_other_values)));
        // "Bounced" alone could describe a payment. Alongside "active", "subscribed" or
        // "complained", it describes an address.
        let has_failed_addresses = is_list
            && has_failures
            && self.has_any_of(&[Meaning::Active, Meaning::Subscribed, Meaning::Complained]);
        let is_commercial = !has_failed_addresses
            && (self.has_any_of(&[Meaning::Commercial])
                || (!is_list && self.has_any_of(&[Meaning::Cancelled])));

        if !has_opt_outs
            && !is_mailing_list
            && !self.is_answered
            && (!is_suggestive || is_commercial)
        {
            return None;
        }

        // Among tags or lead statuses, "unsubscribed" keeps a person out of an audience and the
        // rest is irrelevant.
        let is_labels = self.file == FileKind::Audience
            && self.kind != ColumnKind::Status
            && !is_about_messages
            && !has_subscriptions;
        Some(if is_labels { ColumnKind::Labels } else { ColumnKind::Status })
    }

    fn has_sample_containing(&self, stem: &str) -> bool {
        self.samples.iter().any(|sample| fold(&sample.text).contains(stem))
    }

    /// Whether the values are subscriber statuses, such as "active" and "bounced", rather than a
    /// voucher's "valid" and "invalid" or a comment's "ok" and "spam".
    fn has_subscriber_states(&self) -> bool {
        let has = |stem| self.has_sample_containing(stem);
        match self.channel {
            Channel::Email => self.has_any_of(&[Meaning::Active]),
            _ => has("active") && ["bounce", "cleaned", "complain"].into_iter().any(has),
        }
    }

    /// What the values seen so far say.
    pub fn statements(&self) -> impl Iterator<Item = ConsentStatement> {
        self.samples.iter().filter_map(|sample| self.to_statement(self.reading?, sample.word))
    }

    /// What a cell says; `None` if it is not understood.
    pub fn interpret_cell(&self, text: &str) -> Option<ConsentStatement> {
        if let Some(partial) = self.partial_reading.filter(|reading| reading.is_applied)
            && self.user_given_meaning(text).is_none()
            && let Some(refusal) = partial.refusal(text)
        {
            return Some(refusal);
        }

        let Some(reading) = self.reading else {
            return Some(ConsentStatement::Nothing);
        };
        let word = match self.user_given_meaning(text) {
            Some(Meaning::Subscribed) => return Some(ConsentStatement::Consent),
            Some(word) => word,
            None if reading == ColumnKind::Event => return Some(ConsentStatement::Nothing),
            None => self.sample(text).map_or_else(|| Meaning::classify(text), |sample| sample.word),
        };
        self.to_statement(reading, word)
    }

    fn to_statement(&self, reading: ColumnKind, word: Meaning) -> Option<ConsentStatement> {
        use ConsentStatement::*;
        if let Some(reason) = word.suppression_reason() {
            return Some(Named(reason));
        }

        Some(match (reading, word) {
            (ColumnKind::OptOutDetail(_), Meaning::Blank | Meaning::No)
            | (ColumnKind::Event, _) => Nothing,
            (_, Meaning::Subscribed) => Consent,
            (_, Meaning::NotAsked) if self.has_explicit_purpose() => NoRefusal,
            (ColumnKind::OptOut(_), Meaning::Manual) if self.file == FileKind::Audience => {
                Named(Manual)
            }
            (ColumnKind::OptOutDetail(reason), _) => Flagged(reason),
            (_, Meaning::NeverSubscribed) => NeverAsked,
            (_, Meaning::NotConsented) => NoConsent,
            (ColumnKind::Reason | ColumnKind::Status, Meaning::Manual)
                if self.file == FileKind::Suppressions =>
            {
                Named(Manual)
            }
            (ColumnKind::Reason, _) => Nothing,
            (_, Meaning::Mention) if self.kind != ColumnKind::Labels => return None,
            (ColumnKind::Labels, _) | (ColumnKind::OptOut(_), Meaning::Blank | Meaning::No) => {
                NoRefusal
            }
            (ColumnKind::OptOut(reason), Meaning::Yes | Meaning::Date) => Flagged(reason),
            (ColumnKind::OptOut(_), _) => return None,
            // A blank opt-in means nothing in an event log, where most rows leave most columns
            // blank.
            (ColumnKind::OptIn, Meaning::Blank) if self.file != FileKind::Events => Unanswered,
            (_, Meaning::Blank) => Nothing,
            (ColumnKind::Unclear, _) => return None,
            (ColumnKind::OptIn, Meaning::Yes | Meaning::Date) | (_, Meaning::Active) => Consent,
            (ColumnKind::OptIn, Meaning::No) => NoConsent,
            (_, Meaning::Transactional) => NeverAsked,
            (_, Meaning::Pending) => Pending,
            (_, Meaning::Refused) => Flagged(Unsubscribed),
            _ => return None,
        })
    }

    fn unknown_samples(&self) -> impl Iterator<Item = &Sample> {
        let reading = self.reading.filter(|_| !self.is_validated);
        self.samples.iter().filter(move |sample| {
            reading.is_some_and(|reading| self.to_statement(reading, sample.word).is_none())
        })
    }

    pub fn unknown_values(&self) -> Vec<String> {
        let doubtful =
            self.partial_reading.iter().flat_map(|reading| reading.unapplied_refusal_values(self));
        self.unknown_samples()
            .map(|sample| sample.text.clone())
            .chain(doubtful)
            .take(MAX_SAMPLES_PER_MEANING)
            .collect()
    }

    pub fn question(&self) -> Option<String> {
        let quote =
            |sample: &Sample| format!("{} (line {})", excerpt_for_error(&sample.text), sample.line);
        let values = Vec::from_iter(self.unknown_samples().take(MAX_VALUES_IN_QUESTION).map(quote));
        let problem = if values.is_empty() {
            self.doubt.clone()?
        } else {
            format!("the meaning of {} is not clear", values.join(", "))
        };
        Some(format!("column {:?} looks like consent, but {problem}", self.name))
    }

    /// The name of an event that sounds like an opt-out, but is not read as one.
    pub fn suspected_opt_out_event(&self) -> Option<&str> {
        let found = self
            .samples
            .iter()
            .filter(|_| self.kind == ColumnKind::Event && !self.is_answered)
            .find(|sample| sample.word.suppression_reason() == Some(Unsubscribed));
        found.map(|sample| sample.text.as_str())
    }
}
