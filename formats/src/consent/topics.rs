//! Reads columns that give consent to one topic, rather than to all messages.

use super::column::ConsentStatement;
use super::heading::{ColumnKind, classify_topic_column, has_only_consent_words};
use super::value::Meaning;
use super::{Channel, ConsentReader};
use crate::audience::snake_case;
use crate::unpack::format_names;
use crate::values::squash;
use sojourn_proto::v1::{ImportedAnswer, ImportedTopic, SuppressionReason};

impl ConsentReader {
    /// Makes each of these columns apply to a topic only. Call before observing any row.
    pub fn mark_topic_columns(&mut self, indexes: &[usize]) {
        for index in indexes {
            let Some(column) = self.columns.get_mut(*index) else { continue };
            column.is_topic = true;
            column.kind = match self.answers.column_meaning(&column.name) {
                Some((kind @ (ColumnKind::OptIn | ColumnKind::OptOut(_)), _)) => kind,
                _ => classify_topic_column(&column.name),
            };
        }
    }

    pub fn topic_indexes(&self) -> Vec<usize> {
        (0..self.columns.len()).filter(|index| self.columns[*index].is_topic).collect()
    }

    /// What a cell says about its column's topic. Not having opted out is not consent.
    pub fn topic_answer(&self, column: usize, cell: &str, topic: &str) -> Option<ImportedTopic> {
        use ConsentStatement::*;
        let statement = self.columns[column].interpret_cell(cell).unwrap_or(Unanswered);
        let withdrawn = matches!(statement, Flagged(_) | Named(_));
        // Only in Sojourn's own export does a plain no mean that the person has left the topic.
        let unclear = statement == NoConsent && !self.columns[column].name.ends_with(" (topic)");
        let answer = match statement {
            _ if unclear => ImportedAnswer::Blank,
            Nothing | NoRefusal | Named(SuppressionReason::HardBounce) => return None,
            Unanswered | NeverAsked => ImportedAnswer::Blank,
            Consent => ImportedAnswer::Yes,
            Pending => ImportedAnswer::Pending,
            NoConsent | Flagged(_) | Named(_) => ImportedAnswer::No,
        };

        let dated =
            answer == ImportedAnswer::No && matches!(Meaning::classify(cell), Meaning::Date);
        let topic = topic.to_owned();
        Some(ImportedTopic { topic, answer: answer.into(), withdrawn, dated, unclear })
    }

    /// Warns if topics are all that the file says about consent.
    pub(super) fn topic_only_refusal_note(&self) -> Option<String> {
        let refusing = self.columns.iter().filter(|column| {
            column.is_topic && !column.statements().all(ConsentStatement::permits_messages)
        });
        let names = Vec::from_iter(refusing.map(|column| column.name.clone()));
        let has_general = self.has_column_for(Channel::All) || self.has_column_for(Channel::Email);
        (!names.is_empty() && !has_general).then(|| {
            format!(
                "a refusal in {} applies only to that topic, so those people can still get messages with another topic or none",
                format_names(&names)
            )
        })
    }
}

/// Whether a column is named after a topic, as `Newsletter` and `Opted out of email: Newsletter`
/// are, and its first `values` could be answers.
pub(crate) fn heading_is_about_topic(heading: &str, topic: &str, values: &[String]) -> bool {
    let words = format!("_{}_", snake_case(heading));
    let is_named = match words.split_once(&format!("_{}_", snake_case(topic))) {
        Some((before, after)) => has_only_consent_words(&format!("{before} {after}")),
        None => squash(heading) == squash(topic),
    };
    let is_answer =
        |value: &String| !matches!(Meaning::classify(value), Meaning::Unknown | Meaning::Date);
    // "Accepts Email Marketing" covers all marketing, even if one topic has that name.
    let is_general =
        matches!(squash(topic).as_str(), "" | "marketing" | "email" | "emails" | "sms")
            && squash(heading) != squash(topic);
    is_named && !is_general && values.iter().any(is_answer)
}
