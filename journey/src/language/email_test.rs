//! A/B tests of one email. Its versions are consecutive `email` actions with the same `ab_test`,
//! and each customer gets one of them.
//!
//! A test adds no stage, so the waits, deadlines and withdrawals around the email apply to every
//! version, and a migration into or out of a test moves nobody. Each version has its own place, by
//! which messages and revenue are counted. Customers are assigned as in any [`Split`].
//!
//! [`Split`]: crate::executions::split::Split

pub(crate) mod conditions;
pub mod edit;

use crate::language::compiled::{Action, CompiledJourney};

/// The key of an email that names its test.
pub const TEST_KEY: &str = "ab_test";
/// The groups of a test, in the order of its versions.
pub const GROUPS: [&str; 4] = ["a", "b", "c", "d"];

/// Which version of which test an email is.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EmailVersion {
    pub test: String,
    /// One of [`GROUPS`].
    pub group: &'static str,
}

impl Action {
    /// Whether this is a tested email's second or later version. Without those, a list has one
    /// action for each that a customer gets.
    pub fn is_alternative(&self) -> bool {
        self.options.version.as_ref().is_some_and(|version| version.group != GROUPS[0])
    }

    /// Whether both are the same action, or versions of the same email.
    pub fn is_same_step(&self, other: &Action) -> bool {
        match (&self.options.version, &other.options.version) {
            (Some(own), Some(theirs)) => own.test == theirs.test,
            _ => self.place == other.place,
        }
    }
}

impl CompiledJourney {
    /// The versions of a tested email, in the order of their groups. Other splits have none.
    pub fn email_versions<'a>(&'a self, test: &'a str) -> impl Iterator<Item = &'a Action> {
        self.actions().filter(move |action| {
            action.options.version.as_ref().is_some_and(|version| version.test == test)
        })
    }
}
