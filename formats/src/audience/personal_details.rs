//! Finds the columns with people's names and phone numbers from their values, so that the language
//! of the headings does not matter.
//!
//! A phone number has a recognisable shape. A name looks like a town or a company, but many people
//! have theirs in their email address, and most put the first name first.

use super::{AudienceFile, ColumnHints, extract_email_address};
use crate::consent::{Channel, address_channel};
use crate::values::{fold, squash};
use sojourn_journey::data::phone::Phone;
use sojourn_proto::v1::{AudienceColumn, ColumnFormat, ColumnRole};
use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::ops::RangeInclusive;

const FIRST_NAME: &str = "first_name";
const LAST_NAME: &str = "last_name";
const FULL_NAME: &str = "name";
const PHONE: &str = "phone";

/// The number of leading rows that are examined.
const SURVEYED_ROWS: usize = 200;
const NAME_CHARS: RangeInclusive<usize> = 2..=60;
/// Shorter words occur in addresses by chance.
const MIN_MATCHED_WORD_BYTES: usize = 3;
/// In a column of names, at least one value in this many occurs in its row's address.
const VALUES_PER_MATCH: usize = 10;
const PHONE_DIGITS: RangeInclusive<usize> = 8..=15;

/// What the leading rows show about each column.
pub(super) struct PersonalDetailSurvey {
    rows: usize,
    columns: Vec<ColumnEvidence>,
}

/// Counts of a column's values.
#[derive(Clone, Default)]
struct ColumnEvidence {
    filled: usize,
    phone_numbers: usize,
    /// The values that are written like a name. The remaining fields count among these.
    names: usize,
    distinct_names: BTreeSet<String>,
    with_several_words: usize,
    in_address: usize,
    /// The values that begin an address, less those that end one.
    leading: isize,
}

fn is_written_like_name(cell: &str) -> bool {
    NAME_CHARS.contains(&cell.chars().count())
        && cell.contains(char::is_uppercase)
        && cell.chars().all(|c| c.is_alphabetic() || " -'’.,".contains(c))
}

/// Plain digits are more likely to be an ID, unless they start with a dialling prefix.
fn is_written_like_phone_number(cell: &str) -> bool {
    let digits = cell.bytes().filter(u8::is_ascii_digit).count();
    let has_prefix = cell.trim_start_matches('\'').starts_with(['+', '0', '(']);
    let is_padded_id = cell.starts_with("000");
    PHONE_DIGITS.contains(&digits)
        && (has_prefix || cell.contains([' ', '-']))
        && !is_padded_id
        && Phone::read(cell).is_some()
}

/// The letters before the `@` of an address.
fn mailbox_letters(cell: &str) -> Option<String> {
    let (mailbox, _) = extract_email_address(cell)?.split_once('@')?;
    Some(fold(mailbox).chars().filter(|c| c.is_alphabetic()).collect())
}

impl PersonalDetailSurvey {
    pub fn new(columns: usize) -> PersonalDetailSurvey {
        PersonalDetailSurvey { rows: 0, columns: vec![ColumnEvidence::default(); columns] }
    }

    pub fn observe<'a>(&mut self, cell: impl Fn(usize) -> &'a str) {
        if self.rows == SURVEYED_ROWS {
            return;
        }
        self.rows += 1;

        let mailbox = (0..self.columns.len()).find_map(|index| mailbox_letters(cell(index)));
        for (index, column) in self.columns.iter_mut().enumerate() {
            column.observe(cell(index), mailbox.as_deref().unwrap_or_default());
        }
    }
}

impl ColumnEvidence {
    fn observe(&mut self, cell: &str, mailbox: &str) {
        self.filled += usize::from(!cell.is_empty());
        self.phone_numbers += usize::from(is_written_like_phone_number(cell));
        if !is_written_like_name(cell) {
            return;
        }

        let words = Vec::from_iter(fold(cell).split([' ', '-']).map(squash));
        self.names += 1;
        self.with_several_words += usize::from(cell.contains(' '));
        self.distinct_names.insert(words.concat());

        let is_in_mailbox = |word: &&String| {
            word.len() >= MIN_MATCHED_WORD_BYTES && mailbox.contains(word.as_str())
        };
        if let Some(word) = words.iter().find(is_in_mailbox) {
            self.in_address += 1;
            self.leading += isize::from(mailbox.starts_with(word.as_str()));
            self.leading -= isize::from(mailbox.ends_with(word.as_str()));
        }
    }

    fn has_phone_numbers(&self) -> bool {
        self.phone_numbers * 2 > self.filled
    }

    fn may_have_names(&self) -> bool {
        self.names * 2 > self.filled
    }

    fn has_names(&self) -> bool {
        self.may_have_names() && self.in_address * VALUES_PER_MATCH >= self.names
    }

    fn has_full_names(&self) -> bool {
        self.with_several_words * 2 > self.names
    }

    /// Whether the values vary as single names do, unlike titles or countries.
    fn may_have_name_parts(&self) -> bool {
        self.may_have_names()
            && !self.has_full_names()
            && self.distinct_names.len() * 2 > self.names
    }
}

/// A column that may be renamed.
type Candidate<'a> = (usize, &'a ColumnEvidence);

/// The columns to rename, in the order of the file, with their attributes.
pub(super) fn find_columns(
    file: &AudienceFile,
    columns: &[AudienceColumn],
    hints: &ColumnHints,
) -> Vec<(usize, &'static str)> {
    let is_used = |name: &str| {
        columns.iter().any(|column| column.role() != ColumnRole::Unspecified && column.name == name)
    };
    let may_rename = |column: &AudienceColumn| {
        column.role() == ColumnRole::Attribute
            && matches!(column.format(), ColumnFormat::Unspecified | ColumnFormat::Number)
            && ![FIRST_NAME, LAST_NAME, FULL_NAME, PHONE].contains(&column.name.as_str())
            && !hints.attributes.contains_key(&column.name)
    };
    let surveyed = file.personal_details.columns.iter().enumerate();
    let candidates =
        Vec::from_iter(surveyed.filter(|(index, _)| columns.get(*index).is_some_and(may_rename)));

    let mut found = Vec::new();
    if !is_used(FIRST_NAME) && !is_used(LAST_NAME) {
        found = find_names(&candidates, is_used(FULL_NAME));
    }
    if !is_used(PHONE) {
        found.extend(find_phone(file, &candidates).map(|index| (index, PHONE)));
    }
    found.sort_unstable();
    found
}

/// `has_name` says that another column is already called `name`.
fn find_names(candidates: &[Candidate<'_>], has_name: bool) -> Vec<(usize, &'static str)> {
    let mut matching = Vec::from_iter(candidates.iter().copied().filter(|(_, c)| c.has_names()));
    matching.sort_by_key(|(_, column)| Reverse(column.in_address));
    let (full, parts): (Vec<Candidate<'_>>, Vec<Candidate<'_>>) =
        matching.into_iter().partition(|(_, column)| column.has_full_names());

    let Some(&best) = parts.first() else {
        let full = full.first().filter(|_| !has_name);
        return Vec::from_iter(full.map(|(index, _)| (*index, FULL_NAME)));
    };

    // In a short file, the addresses may show only one of two adjacent parts.
    let neighbour = candidates
        .iter()
        .copied()
        .filter(|(index, column)| index.abs_diff(best.0) == 1 && column.may_have_name_parts())
        .max_by_key(|(_, column)| column.distinct_names.len())
        .filter(|_| !has_name && best.1.names < VALUES_PER_MATCH);

    match parts.get(1).copied().or(neighbour) {
        Some(other) => {
            let mut pair = [best, other];
            pair.sort_by_key(|(index, column)| (Reverse(column.leading), *index));
            vec![(pair[0].0, FIRST_NAME), (pair[1].0, LAST_NAME)]
        }
        None if best.1.leading < 0 => vec![(best.0, LAST_NAME)],
        None => vec![(best.0, FIRST_NAME)],
    }
}

/// Of several columns, prefers one whose heading is understood, and then the fullest.
fn find_phone(file: &AudienceFile, candidates: &[Candidate<'_>]) -> Option<usize> {
    let ranked = candidates.iter().filter_map(|&(index, column)| {
        let heading = &file.table.headings[index];
        let profile = &file.profiles[index];
        let is_own = address_channel(heading) == Some(Channel::Phone);
        // A heading such as `Company phone` is understood, and names another number.
        let is_another = ["phone", "fax"].iter().any(|word| fold(heading).contains(word));

        let fits = if is_own {
            profile.samples.iter().any(|value| Phone::read(value).is_some())
        } else {
            column.has_phone_numbers() && !is_another && !profile.is_mostly_dates()
        };
        fits.then_some((is_own, column.filled, Reverse(index)))
    });
    ranked.max().map(|(_, _, Reverse(index))| index)
}
