//! Finds refusals in columns whose heading or values are only partly understood.
//!
//! Such a column gives no consent and raises no question, so it cannot stop a script. Its refusals
//! apply if the column is recognisably about a mailing list. Either way, the user gets a note.

use super::column::{Column, ConsentStatement};
use super::heading::{ColumnKind, StatusSubject, delivery_failure, status_subject};
use super::value::Meaning;
use super::{FileKind, answer_as_flag};
use crate::values::{excerpt_for_error, fold, squash};
use sojourn_proto::v1::SuppressionReason::{self, Complaint, Unsubscribed};

/// Statuses of a sign-up that has not been confirmed.
#[rustfmt::skip]
const UNCONFIRMED_STATUSES: [&str; 6] = [
    "unactivated", "notactivated", "unconfirmed", "notconfirmed", "pendingconfirmation", "awaitingconfirmation",
];
/// The statuses that mailing lists give their subscribers.
const SUBSCRIBER_STATUSES: [&str; 3] = ["active", "regular", "subscribed"];
/// The standard fields of a subscriber in Kit's export and in its API.
const KIT_HEADINGS: [&str; 8] =
    ["id", "firstname", "email", "emailaddress", "createdat", "status", "state", "tags"];
/// Kit puts at least this many standard fields before any others.
const MIN_KIT_LEADING_STANDARD_COLUMNS: usize = 5;
const MAX_VALUES_IN_NOTE: usize = 5;

/// Whether the file comes from Kit, where "cancelled" means unsubscribed. In other files, it may
/// well describe a paid plan.
pub(super) fn is_kit_export(columns: &[Column]) -> bool {
    let leading = columns.iter().take(MIN_KIT_LEADING_STANDARD_COLUMNS);
    let headings = Vec::from_iter(leading.map(|column| squash(&fold(&column.name))));
    headings.iter().any(|heading| heading == "firstname")
        && headings.iter().all(|heading| KIT_HEADINGS.contains(&heading.as_str()))
}

#[derive(Clone, Copy, Debug)]
pub(super) struct PossibleRefusalColumn {
    content: RefusalColumnKind,
    /// Whether the refusals apply, rather than only being pointed out.
    pub is_applied: bool,
}

#[derive(Clone, Copy, Debug)]
enum RefusalColumnKind {
    /// Flags, dates or counts of bounces or complaints.
    DeliveryFailures(SuppressionReason),
    /// People's statuses. Next to those of a paid plan, "cancelled" is about that plan.
    Statuses { has_paid_plans: bool },
}

impl PossibleRefusalColumn {
    /// Examines a column whose values have all been observed.
    pub fn detect(
        column: &Column,
        file: FileKind,
        is_from_kit: bool,
    ) -> Option<PossibleRefusalColumn> {
        if !matches!(column.reading, None | Some(ColumnKind::Labels)) {
            return None;
        }
        let reading = match delivery_failure(&column.name, file) {
            Some((reason, is_applied)) => PossibleRefusalColumn {
                content: RefusalColumnKind::DeliveryFailures(reason),
                is_applied,
            },
            None if file == FileKind::Audience => {
                PossibleRefusalColumn::from_status_values(column, is_from_kit)?
            }
            None => return None,
        };
        column.unexplained_values().any(|value| reading.refusal(value).is_some()).then_some(reading)
    }

    fn from_status_values(column: &Column, is_from_kit: bool) -> Option<PossibleRefusalColumn> {
        let has_status = |statuses: &[&str]| {
            column.unexplained_values().any(|value| statuses.contains(&squash(value).as_str()))
        };
        let has_paid_plans = column.has_any_of(&[Meaning::Commercial]);
        let has_subscribers = has_status(&SUBSCRIBER_STATUSES);
        let has_cancellations = column.has_any_of(&[Meaning::Cancelled]) && !has_paid_plans;
        let is_mailing_list = column.has_any_of(&[Meaning::Unsubscribed])
            || (has_subscribers && has_status(&UNCONFIRMED_STATUSES));

        let is_applied = match status_subject(&column.name)? {
            StatusSubject::Subscriber => true,
            StatusSubject::Person => is_mailing_list || (is_from_kit && has_cancellations),
            StatusSubject::Subscription => is_mailing_list,
        };
        let content = RefusalColumnKind::Statuses { has_paid_plans };
        (is_applied || !has_paid_plans).then_some(PossibleRefusalColumn { content, is_applied })
    }

    /// Whether the column is read as the statuses of a mailing list.
    pub fn applies_statuses(self) -> bool {
        self.is_applied && matches!(self.content, RefusalColumnKind::Statuses { .. })
    }

    /// The refusal in a cell, if it has one.
    pub fn refusal(self, cell: &str) -> Option<ConsentStatement> {
        let meaning = Meaning::classify(cell);
        match self.content {
            RefusalColumnKind::DeliveryFailures(reason) => {
                let has_failed = matches!(meaning, Meaning::Yes | Meaning::Date)
                    || cell.parse::<u32>().is_ok_and(|count| count > 0);
                has_failed.then_some(ConsentStatement::Flagged(reason))
            }
            RefusalColumnKind::Statuses { has_paid_plans } => {
                match (meaning, squash(&fold(cell)).as_str()) {
                    (Meaning::Cancelled, _) if has_paid_plans => None,
                    (Meaning::Cancelled | Meaning::Refused, _) | (_, "removed" | "spammy") => {
                        Some(ConsentStatement::Flagged(Unsubscribed))
                    }
                    (Meaning::Transactional, _) => Some(ConsentStatement::NeverAsked),
                    (_, status)
                        if meaning == Meaning::Pending
                            || UNCONFIRMED_STATUSES.contains(&status) =>
                    {
                        Some(ConsentStatement::Pending)
                    }
                    _ => meaning.suppression_reason().map(ConsentStatement::Named),
                }
            }
        }
    }

    /// Says how the column is read, and how to change that.
    pub fn note(self, column: &Column) -> Option<String> {
        let name = &column.name;
        let refusals = column.unexplained_values().filter(|value| self.refusal(value).is_some());
        let refusals = Vec::from_iter(refusals.take(MAX_VALUES_IN_NOTE));
        let first = refusals.first()?;
        let values = Vec::from_iter(refusals.iter().copied().map(excerpt_for_error)).join(" or ");

        let (meaning, answer) = match self.content {
            RefusalColumnKind::DeliveryFailures(Complaint) => ("a spam complaint", "complained"),
            RefusalColumnKind::DeliveryFailures(_) => ("a bounce", "bounced"),
            RefusalColumnKind::Statuses { .. } => ("a lack of consent", "unsubscribed"),
        };
        Some(if self.is_applied {
            format!(
                "in column {name:?}, {values} is read as {meaning}, so those people get no email; if the column means \
                 something else, add {}",
                answer_as_flag(&format!("{name}=ignore"))
            )
        } else {
            format!(
                "in column {name:?}, {values} is not read as {meaning}; if those people must get no email, add {} for \
                 each such value",
                answer_as_flag(&format!("{name}:{first}={answer}"))
            )
        })
    }

    /// The values that sound like refusals, but do not apply unless the user says so.
    pub fn unapplied_refusal_values(self, column: &Column) -> Vec<String> {
        column
            .unexplained_values()
            .filter(|value| !self.is_applied && self.refusal(value).is_some())
            .take(MAX_VALUES_IN_NOTE)
            .map(str::to_owned)
            .collect()
    }
}
