//! The columns of a contact list that say which accounts each person belongs to.

use super::AudienceFile;
use super::list_cell::parse_items;
use crate::cells;
use crate::memberships::membership_from_cells;
use crate::table::list::Row;
use sojourn_journey::data::member_of::{ACCOUNT_IDENTIFIER, is_same_role};
use sojourn_journey::limits::MAX_ACCOUNTS_PER_PERSON;
use sojourn_proto::v1::{self, AudienceColumn, ColumnFormat, ColumnRole};

pub(super) fn validate_columns(
    file: &AudienceFile,
    columns: &[AudienceColumn],
) -> Result<(), String> {
    let with_role = |role| Vec::from_iter(columns.iter().filter(|column| column.role() == role));
    let accounts = with_role(ColumnRole::Account);
    let roles = with_role(ColumnRole::AccountRole);

    let problem = if accounts.len() > 1 || roles.len() > 1 {
        "only one column can be the account ID, and only one the role"
    } else if accounts.is_empty() && !roles.is_empty() {
        "a role belongs to an account, so choose the column with the account ID too"
    } else if !accounts.is_empty() && !file.is_import() {
        "an enrolment records no memberships; import the file as customers first"
    } else if accounts.iter().any(|column| column.format() == ColumnFormat::ListReplace) {
        "an import removes nobody from an account; choose the format list instead of list-replace"
    } else {
        return Ok(());
    };
    Err(problem.to_owned())
}

/// Warns that a column which probably names each person's team is about to identify them.
pub(super) fn identifier_warning(columns: &[AudienceColumn]) -> Option<String> {
    let mut identifiers = columns.iter().filter(|column| column.role() == ColumnRole::Identifier);
    let heading = &identifiers.find(|column| column.name == ACCOUNT_IDENTIFIER)?.heading;
    Some(format!(
        "column {heading:?} is an identifier, so a person and their account become one customer; if it names each \
         person's team, import it as Account ID instead, or pass --column '{heading}=account'"
    ))
}

/// The account column and the role column of a file.
pub(super) struct AccountColumns<'a> {
    file: &'a AudienceFile,
    account: usize,
    is_list: bool,
    role: Option<usize>,
}

impl<'a> AccountColumns<'a> {
    pub fn find(file: &'a AudienceFile, columns: &[AudienceColumn]) -> Option<AccountColumns<'a>> {
        let position = |role| columns.iter().position(|column| column.role() == role);
        let account = position(ColumnRole::Account)?;
        let is_list = columns[account].format() == ColumnFormat::List;
        Some(AccountColumns { file, account, is_list, role: position(ColumnRole::AccountRole) })
    }

    pub fn read(&self, row: &Row) -> Result<Memberships, String> {
        let wrong = |why: String| format!("{}: {why}", self.file.table.heading(self.account));
        let cell = self.cell(row, self.account);
        let ids = if self.is_list {
            let separator = self.file.profiles[self.account].separators.separator();
            parse_items(cell, separator).map_err(wrong)?
        } else {
            vec![cell.to_owned()]
        };

        let role = self.role.map_or("", |column| self.cell(row, column));
        let mut memberships = Memberships::default();
        for id in ids {
            if let Some(entry) = membership_from_cells(&id, role, false).map_err(wrong)? {
                memberships.add(entry);
            }
        }
        Ok(memberships)
    }

    /// A spreadsheet's error counts as an empty cell.
    fn cell<'r>(&self, row: &'r Row, column: usize) -> &'r str {
        let cell = row.cell(column);
        if self.file.table.is_usable_value(cell) && !cells::is_error(cell) { cell } else { "" }
    }
}

/// One person's memberships, which add up across their rows.
#[derive(Clone, Default)]
pub(super) struct Memberships(Vec<v1::MemberOf>);

impl Memberships {
    /// The first role in an account counts. One entry past the limit is kept, so that the server
    /// rejects the person and says why.
    fn add(&mut self, entry: v1::MemberOf) {
        let has_room = self.0.len() <= MAX_ACCOUNTS_PER_PERSON;
        match self.0.iter_mut().find(|known| known.account_id == entry.account_id) {
            Some(known) if known.role.is_empty() => known.role = entry.role,
            None if has_room => self.0.push(entry),
            _ => {}
        }
    }

    pub fn merge(&mut self, other: Memberships) {
        other.0.into_iter().for_each(|entry| self.add(entry));
    }

    /// Says so if a later row has a role that these memberships did not take.
    pub fn conflict_with(&self, later: &Memberships) -> Option<String> {
        let mut with_role = later.0.iter().filter(|entry| !entry.role.is_empty());
        with_role.find_map(|entry| {
            let known = self.0.iter().find(|known| known.account_id == entry.account_id)?;
            (!is_same_role(&known.role, &entry.role)).then(|| {
                format!(
                    "an earlier row has the role {:?} in {}, and a member has only one",
                    known.role, known.account_id
                )
            })
        })
    }

    pub fn into_entries(self) -> Vec<v1::MemberOf> {
        self.0
    }
}
