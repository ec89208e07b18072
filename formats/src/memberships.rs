//! Reads memberships of accounts from the values in files and requests.

use crate::mapping::Format;
use crate::placeholders::is_placeholder;
use crate::whole_numbers::{check_precision, float_to_integer_text};
use crate::{RowError, cells};
use serde::{Deserialize, Deserializer};
use sojourn_journey::data::member_of::{ACCOUNT_IDENTIFIER, MemberOf};
use sojourn_journey::data::placeholder;
use sojourn_proto::v1;
use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// The values that stand for an empty role. `none` is missing, because it can be meant to end one.
const UNSET_ROLES: [&str; 5] = ["-", "null", "undefined", "n/a", "nan"];

/// Whether an ID stands for "no account", to the server or in a file. Everyone without one would
/// otherwise share an account, and get its messages.
fn is_unset_account(id: &str) -> bool {
    placeholder::is_placeholder(ACCOUNT_IDENTIFIER, id) || is_placeholder(id.trim())
}

/// A valid membership in normal form, or `None` if the account ID stands for no account.
pub(crate) fn parse_membership(
    account_id: &str,
    role: &str,
    left: bool,
) -> Result<Option<v1::MemberOf>, String> {
    if is_unset_account(account_id) {
        return Ok(None);
    }
    let is_unset_role = UNSET_ROLES.iter().any(|word| word.eq_ignore_ascii_case(role.trim()));
    let role = if is_unset_role { "" } else { role };
    let entry = MemberOf::new(account_id, role, left)?;
    Ok(Some(v1::MemberOf {
        account_id: entry.account_id,
        role: entry.role.unwrap_or_default(),
        left: entry.left,
    }))
}

/// Like [`parse_membership`], for an account ID that a spreadsheet or data frame may have changed.
pub(crate) fn membership_from_cells(
    account_id: &str,
    role: &str,
    left: bool,
) -> Result<Option<v1::MemberOf>, String> {
    cells::reject_rounded_id(account_id)?;
    check_precision(account_id)?;
    if account_id.starts_with('[') {
        return Err("it is a list, expected the ID of one account".to_owned());
    }
    let whole = float_to_integer_text(account_id);
    parse_membership(whole.as_deref().unwrap_or(account_id), role, left)
}

/// Says what a membership does, for a preview.
pub(crate) fn describe_membership(entry: &v1::MemberOf) -> String {
    let v1::MemberOf { account_id, role, left } = entry;
    match (left, role.is_empty()) {
        (true, _) => format!("leaves account {account_id}"),
        (false, true) => format!("joins account {account_id}"),
        (false, false) => format!("joins account {account_id} as {role}"),
    }
}

/// The columns of a file of signals that say which account each row's customer belongs to.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[non_exhaustive]
pub struct MembershipColumns {
    /// The column with the account's ID. Without it, rows have no memberships.
    pub account: Option<String>,
    /// The column with the customer's role in that account.
    pub role: Option<String>,
    /// Selectors of the form `COLUMN=VALUE`. In a row that matches any of them, the customer leaves
    /// the account.
    #[serde(default, deserialize_with = "deserialize_selectors")]
    pub left: Vec<String>,
}

fn deserialize_selectors<'de, D: Deserializer<'de>>(input: D) -> Result<Vec<String>, D::Error> {
    #[derive(Deserialize)]
    #[serde(untagged, expecting = "expected COLUMN=VALUE, or a list of them")]
    enum Selectors {
        One(String),
        Many(Vec<String>),
    }

    Ok(match Selectors::deserialize(input)? {
        Selectors::One(selector) => vec![selector],
        Selectors::Many(selectors) => selectors,
    })
}

/// The selectors in [`MembershipColumns::left`] that have matched a row with an account. Clones
/// share the set.
#[derive(Clone, Debug, Default)]
pub struct MatchedDepartures(Arc<Mutex<BTreeSet<String>>>);

impl MatchedDepartures {
    /// Whether a selector has matched any of the rows that were read so far.
    pub fn contains(&self, selector: &str) -> bool {
        self.lock().contains(selector)
    }

    fn lock(&self) -> MutexGuard<'_, BTreeSet<String>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl MembershipColumns {
    /// The keys of a mapping file.
    pub(crate) const KEYS: [&str; 3] = ["account", "role", "left"];

    pub(crate) fn is_empty(&self) -> bool {
        *self == MembershipColumns::default()
    }

    /// Each mapped column, with the option that names it.
    pub(crate) fn mapped(&self) -> impl Iterator<Item = (&'static str, &str)> {
        let account = self.account.as_deref().map(|column| ("account", column));
        let role = self.role.as_deref().map(|column| ("role", column));
        let selectors = self.left.iter().filter_map(|selector| selector.rsplit_once('='));
        account.into_iter().chain(role).chain(selectors.map(|(column, _)| ("left", column)))
    }

    /// `has_records` says that a JSON file is read as plain records, and not as CloudEvents.
    pub(crate) fn check(&self, format: Format, has_records: bool) -> Result<(), String> {
        let has_columns = format == Format::Csv || (format == Format::Cloudevents && has_records);
        let problem = if self.is_empty() {
            return Ok(());
        } else if self.account.is_none() {
            "--role and --left need --account"
        } else if self.left.iter().any(|selector| !selector.contains('=')) {
            "--left must be COLUMN=VALUE, such as status=removed"
        } else if !has_columns {
            "--account applies only to tables and JSON records"
        } else {
            return Ok(());
        };
        Err(problem.to_owned())
    }

    /// Reads a row's membership, and adds the selectors that make it a departure to `matched`.
    /// `cell` returns the text in a column, which may be empty.
    pub(crate) fn read(
        &self,
        cell: impl Fn(&str) -> Result<String, RowError>,
        matched: &MatchedDepartures,
    ) -> Result<Option<v1::MemberOf>, RowError> {
        let Some(account_column) = &self.account else {
            return Ok(None);
        };
        let role = self.role.as_deref().map(&cell).transpose()?.unwrap_or_default();
        let mut selectors = Vec::new();
        for selector in &self.left {
            if let Some((column, value)) = selector.rsplit_once('=')
                && cell(column)?.to_lowercase() == value.trim().to_lowercase()
            {
                selectors.push(selector.clone());
            }
        }

        let left = !selectors.is_empty();
        let membership = membership_from_cells(&cell(account_column)?, &role, left)
            .map_err(|why| RowError::new(account_column, why))?;
        if left && membership.is_some() {
            matched.lock().extend(selectors);
        }
        Ok(membership)
    }
}
