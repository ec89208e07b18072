//! Decides how one column is read, from its heading and the values seen so far.

use super::heading::{Kind, classify};
use super::value::{Word, may_be_unsubscribed};
use super::{Channel, ConsentAnswers, FileKind};
use crate::values::{fold, shortened};
use sojourn_proto::v1::SuppressionReason::{self, Manual, Unsubscribed};

/// The maximum number of distinct sample values kept per [`Word`], and their maximum length in
/// characters.
const SAMPLES: usize = 20;
const SAMPLE_LENGTH: usize = 200;
/// The maximum number of unrecognised values quoted in a question to the user.
const QUOTED: usize = 3;

/// What a cell says.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Statement {
    Nothing,
    Consent,
    /// The column records opt-outs, and this cell has none.
    NoRefusal,
    /// An opt-in was left blank.
    Unanswered,
    /// Consent has been neither given nor refused, as while a confirmation is pending.
    Pending,
    NoConsent,
    /// A refusal whose reason comes from the heading.
    Flagged(SuppressionReason),
    /// A refusal whose reason is the value.
    Named(SuppressionReason),
}

impl Statement {
    pub fn permits(self) -> bool {
        matches!(self, Statement::Consent | Statement::NoRefusal)
    }
}

#[derive(Debug)]
struct Sample {
    text: String,
    word: Word,
    line: u64,
}

#[derive(Debug)]
pub(super) struct Column {
    pub name: String,
    pub channel: Channel,
    /// What the heading or the user says.
    pub kind: Kind,
    /// How the values are read, if they are about consent.
    pub reading: Option<Kind>,
    pub is_answered: bool,
    /// Whether rows with unknown values are refused one by one, so that there is no need to ask.
    pub is_validated: bool,
    /// A question that arises from the file as a whole.
    pub doubt: Option<String>,
    /// Whether the doubt is only about leaving rows off a suppression list.
    pub needs_confirmation: bool,
    file: FileKind,
    explained: Vec<(String, Word)>,
    samples: Vec<Sample>,
    counts: [usize; Word::Unknown as usize + 1],
}

impl Column {
    /// `role` replaces what the heading says, for a column that has another use.
    pub fn new(name: &str, role: Option<Kind>, file: FileKind, answers: &ConsentAnswers) -> Column {
        let (kind, channel) = classify(name, file);
        let answer = answers.column(name);
        let explained = answers.values(name);

        let kind = match (answer, role.unwrap_or(kind)) {
            (Some((Kind::OptOut(_), _)), detected @ Kind::OptOut(_)) => detected,
            (Some((kind, _)), _) => kind,
            (None, Kind::Unrelated) if !explained.is_empty() => Kind::Labels,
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
            is_answered: answer.is_some() || !explained.is_empty(),
            is_validated: false,
            doubt: None,
            needs_confirmation: false,
            file,
            explained,
            samples: Vec::new(),
            counts: Default::default(),
        }
    }

    pub fn has(&self, words: &[Word]) -> bool {
        words.iter().any(|word| self.counts[*word as usize] > 0)
    }

    pub fn can_permit(&self) -> bool {
        !matches!(self.reading, None | Some(Kind::Reason | Kind::OptOutDetail(_)))
    }

    pub fn is_filled(&self) -> bool {
        self.samples.len() > self.counts[Word::Blank as usize]
    }

    fn explanation(&self, text: &str) -> Option<Word> {
        if self.explained.is_empty() {
            return None;
        }
        let text = fold(&text.chars().take(SAMPLE_LENGTH).collect::<String>());
        let found = self.explained.iter().find(|(value, _)| value == text.trim());
        found.map(|(_, word)| *word)
    }

    fn sample(&self, text: &str) -> Option<&Sample> {
        self.samples.iter().find(|sample| sample.text == text)
    }

    /// Whether classifying this value can be skipped because it would reveal nothing new. Most
    /// columns hold IDs, names, amounts or times, for which a few samples are enough.
    fn is_routine(&self, text: &str) -> bool {
        if self.reading.is_some() || self.is_answered || self.samples.len() < SAMPLES {
            return false;
        }
        if self.file == FileKind::Events
            && self.kind == Kind::Plain
            && self.has(&[Word::Unknown, Word::Date])
        {
            return !may_be_unsubscribed(text);
        }
        let mut first_word = text.bytes().take_while(|b| *b != b' ');
        (text.contains('@') || first_word.any(|b| b.is_ascii_digit()))
            && !text.contains([',', ';', '|'])
    }

    pub fn observe(&mut self, text: &str, line: u64) {
        if self.kind == Kind::Unrelated || self.is_routine(text) || self.sample(text).is_some() {
            return;
        }
        let word = self.explanation(text).unwrap_or_else(|| Word::of(text));
        if self.counts[word as usize] < SAMPLES {
            self.counts[word as usize] += 1;
            let text = text.chars().take(SAMPLE_LENGTH).collect();
            self.samples.push(Sample { text, word, line });
            self.reading = self.choose_reading();
        }
    }

    fn choose_reading(&self) -> Option<Kind> {
        let is_flag = self.has(&[Word::Yes, Word::No]);
        let has_other_values = self.has(&[
            Word::Unknown,
            Word::Date,
            Word::Commercial,
            Word::Cancelled,
            Word::Mention,
        ]);

        match self.kind {
            Kind::Unrelated => None,
            Kind::Event => self.is_answered.then_some(Kind::Event),
            // Ignore an entirely blank column, because exports include fields that nobody has ever
            // used.
            Kind::OptIn | Kind::Unclear if !self.is_filled() && !self.is_answered => None,
            Kind::Topic if is_flag => Some(Kind::OptIn),
            Kind::ChannelName if is_flag && !has_other_values => Some(Kind::OptIn),
            Kind::Possible if is_flag && !has_other_values => Some(Kind::Unclear),
            Kind::Topic
            | Kind::Possible
            | Kind::ChannelName
            | Kind::Secondary
            | Kind::Status
            | Kind::OtherStatus
            | Kind::Plain => self.reading_by_values(has_other_values),
            kind => Some(kind),
        }
    }

    fn reading_by_values(&self, has_other_values: bool) -> Option<Kind> {
        let is_status = matches!(self.kind, Kind::Status | Kind::OtherStatus | Kind::Topic);
        let is_list = self.file != FileKind::Events;
        let is_about_messages = self.kind == Kind::Topic
            || (is_list && self.kind == Kind::Status && self.channel != Channel::All);

        let has_opt_outs = self.has(&[Word::Unsubscribed])
            || (self.has(&[Word::Refused]) && is_about_messages)
            || (self.has(&[Word::Unsubscribe]) && (is_status || is_list))
            || (self.has(&[Word::Mention])
                && (is_status || (self.file == FileKind::Audience && self.kind == Kind::Plain)));
        let has_subscriptions = self.has(&[Word::Subscribed, Word::NeverSubscribed]);
        let has_failures = self.has(&[Word::Bounced, Word::Complained])
            || (self.has(&[Word::Manual]) && self.file == FileKind::Suppressions);
        // Only a mailing list has these combinations.
        let is_mailing_list = is_status
            && ((self.has_text("bounce") && self.has_text("complain"))
                || (is_list && self.has_text("active") && self.has_text("unconfirmed")));
        let is_suggestive = (has_subscriptions && (self.kind == Kind::Status || !has_other_values))
            || (has_failures
                && is_status
                && (is_list || (self.has_subscriber_states() && !has_other_values)));
        // "Bounced" alone could describe a payment. Alongside "active", "subscribed" or
        // "complained", it describes an address.
        let has_failed_addresses = is_list
            && has_failures
            && self.has(&[Word::Active, Word::Subscribed, Word::Complained]);
        let is_commercial = !has_failed_addresses
            && (self.has(&[Word::Commercial]) || (!is_list && self.has(&[Word::Cancelled])));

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
            && self.kind != Kind::Status
            && !is_about_messages
            && !has_subscriptions;
        Some(if is_labels { Kind::Labels } else { Kind::Status })
    }

    fn has_text(&self, stem: &str) -> bool {
        self.samples.iter().any(|sample| fold(&sample.text).contains(stem))
    }

    /// Whether the values are subscriber statuses, such as "active" and "bounced", rather than a
    /// voucher's "valid" and "invalid" or a comment's "ok" and "spam".
    fn has_subscriber_states(&self) -> bool {
        let has = |stem| self.has_text(stem);
        match self.channel {
            Channel::Email => self.has(&[Word::Active]),
            _ => has("active") && ["bounce", "cleaned", "complain"].into_iter().any(has),
        }
    }

    /// What the values seen so far say.
    pub fn statements(&self) -> impl Iterator<Item = Statement> {
        self.samples.iter().filter_map(|sample| self.statement(self.reading?, sample.word))
    }

    /// What a cell says; `None` if it is not understood.
    pub fn read(&self, text: &str) -> Option<Statement> {
        let Some(reading) = self.reading else {
            return Some(Statement::Nothing);
        };
        let word = match self.explanation(text) {
            Some(Word::Subscribed) => return Some(Statement::Consent),
            Some(word) => word,
            None if reading == Kind::Event => return Some(Statement::Nothing),
            None => self.sample(text).map_or_else(|| Word::of(text), |sample| sample.word),
        };
        self.statement(reading, word)
    }

    fn statement(&self, reading: Kind, word: Word) -> Option<Statement> {
        use Statement::*;
        if let Some(reason) = word.reason() {
            return Some(Named(reason));
        }

        Some(match (reading, word) {
            (Kind::OptOutDetail(_), Word::Blank | Word::No) | (Kind::Event, _) => Nothing,
            (_, Word::Subscribed) => Consent,
            (Kind::OptOutDetail(reason), _) => Flagged(reason),
            (_, Word::NeverSubscribed) => NoConsent,
            (Kind::Reason | Kind::Status, Word::Manual) if self.file == FileKind::Suppressions => {
                Named(Manual)
            }
            (Kind::Reason, _) => Nothing,
            (_, Word::Mention) if self.kind != Kind::Labels => return None,
            (Kind::Labels, _) | (Kind::OptOut(_), Word::Blank | Word::No) => NoRefusal,
            (Kind::OptOut(reason), Word::Yes | Word::Date) => Flagged(reason),
            (Kind::OptOut(_), _) => return None,
            // A blank opt-in means nothing in an event log, where most rows leave most columns
            // blank.
            (Kind::OptIn, Word::Blank) if self.file != FileKind::Events => Unanswered,
            (_, Word::Blank) => Nothing,
            (Kind::Unclear, _) => return None,
            (Kind::OptIn, Word::Yes | Word::Date) | (_, Word::Active) => Consent,
            (Kind::OptIn, Word::No) => NoConsent,
            (_, Word::Pending) => Pending,
            (_, Word::Refused) => Flagged(Unsubscribed),
            _ => return None,
        })
    }

    fn unknown(&self) -> impl Iterator<Item = &Sample> {
        let reading = self.reading.filter(|_| !self.is_validated);
        self.samples.iter().filter(move |sample| {
            reading.is_some_and(|reading| self.statement(reading, sample.word).is_none())
        })
    }

    pub fn unknown_values(&self) -> Vec<String> {
        self.unknown().take(SAMPLES).map(|sample| sample.text.clone()).collect()
    }

    pub fn question(&self) -> Option<String> {
        let quote = |sample: &Sample| format!("{} (line {})", shortened(&sample.text), sample.line);
        let values = Vec::from_iter(self.unknown().take(QUOTED).map(quote));
        let problem = if values.is_empty() {
            self.doubt.clone()?
        } else {
            format!("the meaning of {} is not clear", values.join(", "))
        };
        Some(format!("column {:?} looks like consent, but {problem}", self.name))
    }

    /// The name of an event that sounds like an opt-out, but is not read as one.
    pub fn unread_opt_out(&self) -> Option<&str> {
        let found = self
            .samples
            .iter()
            .filter(|_| self.kind == Kind::Event && !self.is_answered)
            .find(|sample| sample.word.reason() == Some(Unsubscribed));
        found.map(|sample| sample.text.as_str())
    }
}
