//! The user's answers about consent columns: `COLUMN=MEANING` and `COLUMN:VALUE=MEANING`.

use super::Channel;
use super::heading::ColumnKind;
use super::value::Meaning;
use crate::values::fold;
use sojourn_proto::v1::SuppressionReason::Unsubscribed;

const COLUMN_MEANINGS: [(&str, (ColumnKind, Option<Channel>)); 6] = [
    ("opt-in", (ColumnKind::OptIn, Some(Channel::All))),
    ("opt-out", (ColumnKind::OptOut(Unsubscribed), Some(Channel::All))),
    ("sms-opt-in", (ColumnKind::OptIn, Some(Channel::Phone))),
    ("sms-opt-out", (ColumnKind::OptOut(Unsubscribed), Some(Channel::Phone))),
    ("labels", (ColumnKind::Labels, None)),
    ("ignore", (ColumnKind::Unrelated, None)),
];
const VALUE_MEANINGS: [(&str, Meaning); 4] = [
    ("subscribed", Meaning::Subscribed),
    ("unsubscribed", Meaning::Unsubscribed),
    ("bounced", Meaning::Bounced),
    ("complained", Meaning::Complained),
];
/// The most answers for one import.
const MAX_ANSWERS: usize = 1_000;

/// Instructions for reading consent columns, which override what is detected.
#[derive(Clone, Debug, Default)]
pub struct ConsentAnswers {
    columns: Vec<(String, (ColumnKind, Option<Channel>))>,
    /// By `column:value`. Either part can contain a colon, so they are split only once the columns
    /// are known.
    values: Vec<(String, Meaning)>,
}

impl ConsentAnswers {
    /// Parses answers as `--consent` takes them. A later answer replaces an earlier one.
    ///
    /// # Errors
    /// An answer has no known meaning.
    pub fn parse(answers: &[String]) -> Result<ConsentAnswers, String> {
        if answers.len() > MAX_ANSWERS {
            return Err(format!("expected at most {MAX_ANSWERS} consent answers"));
        }

        let mut parsed = ConsentAnswers::default();
        for answer in answers.iter().rev() {
            let folded = fold(answer);
            let (subject, meaning) = folded.rsplit_once('=').unwrap_or_default();
            let subject = subject.trim().to_owned();
            let meaning = meaning.trim();
            let of_column = COLUMN_MEANINGS.iter().find(|(name, _)| *name == meaning);
            let of_value = VALUE_MEANINGS.iter().find(|(name, _)| *name == meaning);

            match (of_column, of_value) {
                (Some((_, meaning)), _) => parsed.columns.push((subject, *meaning)),
                (_, Some((_, word))) if subject.contains(':') => {
                    parsed.values.push((subject, *word))
                }
                _ => {
                    return Err(format!(
                        "the consent answer {answer:?} is not valid; expected COLUMN={} or COLUMN:VALUE={}",
                        COLUMN_MEANINGS.map(|(name, _)| name).join("|"),
                        VALUE_MEANINGS.map(|(name, _)| name).join("|"),
                    ));
                }
            }
        }
        Ok(parsed)
    }

    pub(super) fn column_meaning(&self, name: &str) -> Option<(ColumnKind, Option<Channel>)> {
        let name = fold(name);
        let answer = self.columns.iter().find(|(column, _)| *column == name);
        answer.map(|(_, meaning)| *meaning)
    }

    /// The values of this column whose meaning the user has given, normalised with [`fold`].
    pub(super) fn value_meanings(&self, name: &str) -> Vec<(String, Meaning)> {
        let prefix = format!("{}:", fold(name));
        let own = self.values.iter().filter_map(|(subject, word)| {
            Some((subject.strip_prefix(&prefix)?.trim().to_owned(), *word))
        });
        own.collect()
    }

    /// Refuses an answer that matches no column, because a typing mistake would lose opt-outs.
    pub(super) fn check_names<'a>(
        &self,
        names: impl Iterator<Item = &'a str>,
    ) -> Result<(), String> {
        let names = Vec::from_iter(names.map(fold));
        let columns = self
            .columns
            .iter()
            .filter(|(_, (kind, _))| *kind != ColumnKind::Unrelated)
            .map(|(column, _)| column)
            .filter(|column| !names.contains(column));
        let values =
            self.values.iter().map(|(subject, _)| subject).filter(|subject| {
                !names.iter().any(|name| subject.starts_with(&format!("{name}:")))
            });
        match columns.chain(values).next() {
            Some(subject) => Err(format!("the consent answer for {subject:?} matches no column")),
            None => Ok(()),
        }
    }
}
