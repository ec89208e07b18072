//! What a signal says about the accounts that its customer belongs to.

use crate::data::placeholder::is_placeholder;
use crate::data::signal::Identifier;
use crate::limits;
use crate::problem::shorten;

/// The name of the identifier by which a membership finds its account.
pub const ACCOUNT_IDENTIFIER: &str = "account_id";

/// States that a signal's customer is a member of an account, or has left it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MemberOf {
    /// The value of the account's [`ACCOUNT_IDENTIFIER`], in normal form.
    pub account_id: String,
    /// The member's role. Without one, a member keeps the role that they have.
    pub role: Option<String>,
    /// Whether the customer has left the account, which also ends their role.
    pub left: bool,
}

impl MemberOf {
    /// Validates and normalises an entry. A blank role counts as none.
    ///
    /// # Errors
    /// The account ID is not a valid identifier, or the role is too long or is not plain text.
    pub fn new(account_id: &str, role: &str, left: bool) -> Result<MemberOf, String> {
        let account_id = Identifier::new(ACCOUNT_IDENTIFIER, account_id)?.value;

        let role = role.trim();
        if role.len() > limits::MAX_ROLE_BYTES || role.chars().any(char::is_control) {
            return Err(format!(
                "the role {:?} is not valid: expected plain text of at most {} bytes",
                shorten(role),
                limits::MAX_ROLE_BYTES
            ));
        }

        let role = (!role.is_empty() && !left).then(|| role.to_owned());
        Ok(MemberOf { account_id, role, left })
    }

    /// Whether the ID is a value such as `null`, which applications send for "no account". Everyone
    /// without an account would otherwise share one, and get its messages.
    pub fn has_placeholder_id(&self) -> bool {
        is_placeholder(ACCOUNT_IDENTIFIER, &self.account_id)
    }
}

/// The identifier of the account with this ID, which must be in normal form.
pub fn account_key(account_id: &str) -> Identifier {
    Identifier { name: ACCOUNT_IDENTIFIER.to_owned(), value: account_id.to_owned() }
}

/// Whether two roles are the same. Letter case is ignored.
pub fn is_same_role(a: &str, b: &str) -> bool {
    a.chars().flat_map(char::to_lowercase).eq(b.chars().flat_map(char::to_lowercase))
}

/// Checks that a signal's entries are within the limit, and name each account once.
pub(crate) fn check_entries(entries: &[MemberOf]) -> Result<(), String> {
    if entries.len() > limits::MAX_ACCOUNTS_PER_PERSON {
        return Err(format!(
            "{} accounts: expected at most {}",
            entries.len(),
            limits::MAX_ACCOUNTS_PER_PERSON
        ));
    }

    for (index, entry) in entries.iter().enumerate() {
        if entries[..index].iter().any(|earlier| earlier.account_id == entry.account_id) {
            return Err(format!(
                "the account {:?} is listed twice: expected one entry for each account",
                shorten(&entry.account_id)
            ));
        }
    }
    Ok(())
}
