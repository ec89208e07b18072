//! A person's memberships of accounts. Whether they belong and which role they have each follow the
//! latest event time, so the order in which signals arrive does not matter.
//!
//! A contact list has no event times, and may be old. It ranks below every dated statement.

use crate::customers::customer::Customer;
use crate::data::member_of::{MemberOf, account_key, is_same_role};
use crate::data::signal::{IMPORTED, Identifier, Signal};
use crate::data::time::Time;
use crate::limits;

/// How many ended memberships a record remembers, so that a late signal cannot undo a departure.
const MAX_ENDED_MEMBERSHIPS: usize = 400;
/// The time of a role from a contact list, so that any dated role or departure replaces it.
const UNDATED: Time = Time(0);

/// A person's current or ended membership of one account.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AccountMembership {
    pub account_id: String,
    pub left: bool,
    /// The event time of the latest signal that named the account.
    pub occurred: Time,
    /// Like `occurred`, but ignoring contact lists. It decides between a join and a departure.
    pub reported: Option<Time>,
    /// Empty if the member has no role.
    pub role: String,
    /// The event time of the latest signal that set or ended the role.
    pub role_occurred: Option<Time>,
    /// Orders the notices to the account. It rises with each one, and is at least the processing
    /// time in microseconds, so that it also rises across an erasure or a restore.
    pub version: i64,
    pub listing: Listing,
    /// The records that were merged into this one and may still be on the account's list, each with
    /// its last version.
    pub former: Vec<(Identifier, i64)>,
}

/// The account's answer to the latest notice.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Listing {
    /// The account has not answered yet.
    Owed,
    Confirmed,
    /// The account had no room. It may have listed the member since.
    AccountFull,
    /// The account was erased, which ended the membership.
    AccountErased,
}

impl AccountMembership {
    /// Whether the person belongs to the account.
    pub fn is_current(&self) -> bool {
        !self.left && self.listing != Listing::AccountErased
    }

    /// The identifier that leads to the account's record.
    pub fn account_key(&self) -> Identifier {
        account_key(&self.account_id)
    }

    /// Whether the member has this role. Letter case is ignored.
    pub fn has_role(&self, role: &str) -> bool {
        is_same_role(&self.role, role)
    }

    /// The same membership, with a new notice owed to the account.
    #[must_use]
    pub fn announced_at(mut self, now: Time) -> AccountMembership {
        self.version = now.0.max(self.version.saturating_add(1));
        self.listing = Listing::Owed;
        self
    }

    fn from_statement(stated: &MemberOf, occurred: Time, is_list: bool) -> AccountMembership {
        let reported = (stated.left || !is_list).then_some(occurred);
        AccountMembership {
            account_id: stated.account_id.clone(),
            left: stated.left,
            occurred,
            reported,
            role: stated.role.clone().unwrap_or_default(),
            role_occurred: (stated.left || stated.role.is_some())
                .then_some(reported.unwrap_or(UNDATED)),
            version: 0,
            listing: Listing::Confirmed,
            former: Vec::new(),
        }
    }

    /// Takes the newer facts from `other`. At the same event time, a departure wins, and otherwise
    /// `other` does.
    fn combined_with(&self, other: &AccountMembership) -> AccountMembership {
        let mut combined = self.clone();
        if (other.reported, other.left) > (self.reported, self.left) {
            combined.reported = other.reported;
            combined.left = other.left;
        }
        let departure = combined.reported.filter(|_| combined.left);
        combined.occurred = departure.unwrap_or(self.occurred.max(other.occurred));

        let role_rank = |entry: &AccountMembership| (entry.role_occurred, entry.role.is_empty());
        if role_rank(other) >= role_rank(self) {
            combined.role.clone_from(&other.role);
            combined.role_occurred = other.role_occurred;
        }
        combined
    }

    /// The membership after a signal's statement, which owes a notice if the account must learn of
    /// it. Repeating a membership that the account has refused asks the account again.
    fn after_statement(&self, stated: &AccountMembership, now: Time) -> AccountMembership {
        let combined = self.combined_with(stated);
        let was_refused = matches!(self.listing, Listing::AccountFull | Listing::AccountErased);
        let asks_again = was_refused && !combined.left && combined.occurred > self.occurred;
        if asks_again || combined.left != self.left || combined.role != self.role {
            combined.announced_at(now)
        } else {
            combined
        }
    }
}

/// A signal's effect on its customer's memberships.
#[derive(Debug, Default)]
pub(crate) struct MembershipUpdate {
    pub changed: Vec<AccountMembership>,
    /// Warnings for the sender.
    pub remarks: Vec<String>,
}

impl Customer {
    /// The accounts that the person belongs to, sorted by ID.
    pub fn accounts(&self) -> impl Iterator<Item = &AccountMembership> {
        self.member_of.iter().filter(|membership| membership.is_current())
    }

    /// The person's membership of the account with this ID, if they belong to it.
    pub fn current_membership(&self, account_id: &str) -> Option<&AccountMembership> {
        self.membership_entry(account_id).filter(|membership| membership.is_current())
    }

    /// Like [`Customer::current_membership`], but also finds a membership that has ended.
    pub fn membership_entry(&self, account_id: &str) -> Option<&AccountMembership> {
        self.member_of.iter().find(|membership| membership.account_id == account_id)
    }

    /// The memberships whose accounts have yet to confirm a notice.
    pub fn owed_memberships(&self) -> impl Iterator<Item = &AccountMembership> {
        self.member_of.iter().filter(|membership| membership.listing == Listing::Owed)
    }

    /// Computes the effect of a signal's `member_of`. `now` is the processing time.
    pub(crate) fn membership_update(&self, signal: &Signal, now: Time) -> MembershipUpdate {
        let occurred = signal.occurred_at(now);
        let is_list = signal.kind == IMPORTED;
        let mut update = MembershipUpdate::default();
        let mut count = self.accounts().count();

        // Departures come first, because they make room.
        let usable = signal.member_of.iter().filter(|stated| !stated.has_placeholder_id());
        let departures = usable.clone().filter(|stated| stated.left);
        for stated in departures.chain(usable.filter(|stated| !stated.left)) {
            let account = &stated.account_id;
            let known = self.membership_entry(account);
            let first = AccountMembership::from_statement(stated, occurred, is_list);
            let after = match known {
                Some(known) => known.after_statement(&first, now),
                // The account has never listed this person, so it needs no notice.
                None if stated.left => first,
                None if self
                    .may_have_forgotten_departure_after(first.reported.unwrap_or(UNDATED)) =>
                {
                    update.remarks.push(format!(
                        "the membership of `{account}` was left out: it is older than the {MAX_ENDED_MEMBERSHIPS} departures that the customer's record keeps"
                    ));
                    continue;
                }
                None => first.announced_at(now),
            };

            let others = count - usize::from(known.is_some_and(AccountMembership::is_current));
            if after.is_current() && others >= limits::MAX_ACCOUNTS_PER_PERSON {
                update.remarks.push(format!(
                    "the membership of `{account}` was left out: a customer can belong to at most {} accounts",
                    limits::MAX_ACCOUNTS_PER_PERSON
                ));
                continue;
            }
            count = others + usize::from(after.is_current());

            if is_list {
                update.remarks.extend(after.overruled_list_remark(stated));
            }
            if !after.left {
                update.remarks.extend(known.and_then(AccountMembership::refusal_remark));
            }
            if known != Some(&after) {
                update.changed.push(after);
            }
        }
        update
    }

    fn may_have_forgotten_departure_after(&self, time: Time) -> bool {
        let ended = || self.member_of.iter().filter(|membership| membership.is_forgettable());
        ended().count() >= MAX_ENDED_MEMBERSHIPS && ended().all(|ended| time <= ended.occurred)
    }

    /// Adds or replaces memberships, and forgets the oldest ended ones beyond the limit.
    pub(super) fn store_memberships(&mut self, changed: &[AccountMembership]) {
        let all = &mut self.member_of;
        for membership in changed {
            match all.binary_search_by(|known| known.account_id.cmp(&membership.account_id)) {
                Ok(index) => all[index] = membership.clone(),
                Err(index) => all.insert(index, membership.clone()),
            }
        }

        while all.iter().filter(|known| known.is_forgettable()).count() > MAX_ENDED_MEMBERSHIPS {
            let ended = all.iter().enumerate().filter(|(_, known)| known.is_forgettable());
            let Some((oldest, _)) = ended.min_by_key(|(_, known)| known.occurred) else { return };
            all.remove(oldest);
        }
    }

    /// Takes over the memberships of a person who is merged into this one at `now`.
    pub(crate) fn absorb_memberships(&mut self, other: &Customer, now: Time) {
        let merged = self.merged_memberships(other, now);
        self.store_memberships(&merged);
    }

    /// How many accounts the person would belong to after absorbing `other`.
    pub(super) fn accounts_after_merge(&self, other: &Customer) -> usize {
        let only_ours =
            self.accounts().filter(|ours| other.membership_entry(&ours.account_id).is_none());
        let merged = self.merged_memberships(other, Time(0));
        only_ours.count() + merged.iter().filter(|merged| merged.is_current()).count()
    }

    fn merged_memberships(&self, other: &Customer, now: Time) -> Vec<AccountMembership> {
        let merge = |theirs: &AccountMembership| {
            let ours = self.membership_entry(&theirs.account_id);
            let mut merged = ours.map_or_else(|| theirs.clone(), |ours| ours.combined_with(theirs));
            let is_erased = |entry: &AccountMembership| entry.listing == Listing::AccountErased;
            if is_erased(theirs) && ours.is_none_or(is_erased) {
                return merged;
            }

            if ours.is_some() {
                merged.former.extend(theirs.former.iter().cloned());
            }
            if theirs.was_announced() {
                merged.former.push((other.key.clone(), theirs.version));
            }
            merged.version = merged.version.max(theirs.version);
            if merged.was_announced() { merged.announced_at(now) } else { merged }
        };
        other.member_of.iter().map(merge).collect()
    }
}

impl AccountMembership {
    /// Whether the account was ever owed a notice. A departure that arrives first owes none.
    pub fn was_announced(&self) -> bool {
        self.version != 0
    }

    /// Tells the sender why the account refused the latest notice, if it did.
    fn refusal_remark(&self) -> Option<String> {
        let account = &self.account_id;
        match self.listing {
            Listing::Owed | Listing::Confirmed => None,
            Listing::AccountFull => Some(format!(
                "the account `{account}` had no room for this member: an account lists at most {} members",
                limits::MAX_MEMBERS_PER_ACCOUNT
            )),
            Listing::AccountErased => Some(format!(
                "the account `{account}` had been erased: it accepts members only once a signal of its own has created it again"
            )),
        }
    }

    /// Tells the importer why this membership differs from their list's entry, if it does.
    fn overruled_list_remark(&self, listed: &MemberOf) -> Option<String> {
        let account = &self.account_id;
        if self.left && !listed.left {
            return Some(format!(
                "not added to the account `{account}`: the customer has left it, and an import never undoes a departure"
            ));
        }
        let role = listed.role.as_deref().filter(|role| !self.has_role(role))?;
        Some(format!(
            "not given the role `{role}` in the account `{account}`: an import never changes a role that a signal has set or ended"
        ))
    }

    fn is_forgettable(&self) -> bool {
        !self.is_current() && self.listing != Listing::Owed
    }
}
