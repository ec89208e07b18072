//! The `to` of an action that goes to an account's members, or to a person's accounts.

use crate::data::member_of::is_same_role;
use crate::data::reason::{Reason, SkipCode, SkipReason};
use crate::data::signal::MEMBER_EMAIL;
use crate::data::value::Value;
use crate::executions::event;
use crate::language::action_kind::ActionKind;
use std::collections::BTreeMap;
use std::fmt;

/// The value of `to` that addresses a person's accounts.
pub(crate) const ACCOUNTS: &str = "accounts";
/// The key under `to` that addresses an account's members.
pub(crate) const MEMBERS: &str = "members";
/// The value of `members` that stands for every role.
pub(crate) const ALL_ROLES: &str = "all";
/// The key of a rendered action's body that holds its group. No other action has it, because the
/// compiler takes `to` out of the body.
pub(crate) const GROUP_KEY: &str = "to";

/// The customers that one action reaches through memberships.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RecipientGroup {
    /// The members with one of these roles, or all members if there are none.
    Members(Vec<String>),
    /// Every account that the customer is a member of.
    Accounts,
}

impl RecipientGroup {
    /// Whether a member with this role is in the group.
    pub fn includes_role(&self, role: &str) -> bool {
        match self {
            RecipientGroup::Members(roles) => {
                roles.is_empty() || roles.iter().any(|wanted| is_same_role(wanted, role))
            }
            RecipientGroup::Accounts => false,
        }
    }

    /// Why an action is skipped if the group is empty.
    pub fn empty_reason(&self) -> SkipReason {
        let text = match self {
            RecipientGroup::Members(roles) if roles.is_empty() => {
                "the account has no members".to_owned()
            }
            RecipientGroup::Members(roles) => {
                format!("the account has no members with the role {}", roles.join(" or "))
            }
            RecipientGroup::Accounts => "the customer belongs to no account".to_owned(),
        };
        Reason::new(SkipCode::NoMembers, text)
    }

    /// The timeline's text for an action that has reached this many of the group.
    pub fn describe_delivery(&self, count: usize) -> String {
        let noun = match self {
            RecipientGroup::Members(_) => "member",
            RecipientGroup::Accounts => "account",
        };
        format!("sent to {count} {noun}{}", if count == 1 { "" } else { "s" })
    }

    /// The stored form, which follows the journey's syntax.
    pub(crate) fn to_value(&self) -> Value {
        let text = |text: &str| Value::String(text.to_owned());
        let roles = match self {
            RecipientGroup::Accounts => return text(ACCOUNTS),
            RecipientGroup::Members(roles) if roles.is_empty() => text(ALL_ROLES),
            RecipientGroup::Members(roles) => Value::List(roles.iter().map(|r| text(r)).collect()),
        };
        Value::Map(BTreeMap::from([(MEMBERS.to_owned(), roles)]))
    }

    /// Reads the result of [`RecipientGroup::to_value`].
    pub(crate) fn from_value(value: &Value) -> Option<RecipientGroup> {
        let Value::Map(keys) = value else {
            return (value.to_text() == ACCOUNTS).then_some(RecipientGroup::Accounts);
        };
        Some(RecipientGroup::Members(match keys.get(MEMBERS)? {
            Value::List(roles) => roles.iter().map(Value::to_text).collect(),
            _ => Vec::new(),
        }))
    }
}

/// Formats as `members: admin, billing`, `members: all` or `accounts`.
impl fmt::Display for RecipientGroup {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            RecipientGroup::Members(roles) if roles.is_empty() => {
                write!(f, "{MEMBERS}: {ALL_ROLES}")
            }
            RecipientGroup::Members(roles) => write!(f, "{MEMBERS}: {}", roles.join(", ")),
            RecipientGroup::Accounts => f.write_str(ACCOUNTS),
        }
    }
}

impl event::Action {
    /// The group that the action sends a signal to. An email to members is such an action too,
    /// because the account itself gets no message.
    pub fn recipient_group(&self) -> Option<RecipientGroup> {
        // Most actions can be ruled out without parsing their bodies.
        let may_have_group =
            self.kind.sends_named_signal() && (self.to == ACCOUNTS || self.to.starts_with(MEMBERS));
        if !may_have_group {
            return None;
        }
        RecipientGroup::from_value(self.fields().get(GROUP_KEY)?)
    }

    /// Whether the action hands an email to each of the account's members.
    pub fn is_email_to_members(&self) -> bool {
        self.recipient_group().is_some()
            && self.fields().get("type").is_some_and(|kind| kind.to_text() == MEMBER_EMAIL)
    }

    /// The action's kind in the journey's text.
    pub fn written_kind(&self) -> ActionKind {
        if self.is_email_to_members() { ActionKind::Email } else { self.kind }
    }
}
