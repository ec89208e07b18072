//! A random history of memberships, merges and erasures, and who belongs where at its end.

use rand::RngExt;
use rand::rngs::StdRng;
use std::collections::{BTreeMap, BTreeSet};

pub const PEOPLE: usize = 24;
pub const ACCOUNTS: usize = 6;

/// A person, an account ID and a role. A merged person is named by their group.
pub type Membership = (usize, usize, String);

/// What one signal says.
#[derive(Clone, Copy, Debug)]
pub struct Statement {
    /// The place in event time, which is unique.
    pub time: usize,
    pub person: usize,
    pub account: usize,
    /// `left` for a departure, and empty to keep the role.
    pub role: &'static str,
}

impl Statement {
    pub fn random(time: usize, rng: &mut StdRng) -> Statement {
        Statement {
            time,
            person: rng.random_range(0..PEOPLE),
            account: rng.random_range(0..ACCOUNTS),
            role: ["admin", "admin", "user", "", "left", "left"][rng.random_range(0..6)],
        }
    }
}

/// The people or the accounts, by number. Merged ones share a group.
pub struct Groups {
    group_of: Vec<usize>,
    erased: BTreeSet<usize>,
}

impl Groups {
    pub fn new(count: usize) -> Groups {
        Groups { group_of: (0..count).collect(), erased: BTreeSet::new() }
    }

    pub fn group(&self, one: usize) -> usize {
        self.group_of[one]
    }

    pub fn is_erased(&self, one: usize) -> bool {
        self.erased.contains(&self.group(one))
    }

    /// The groups that have not been erased. Each is named by one of its own.
    pub fn remaining(&self) -> Vec<usize> {
        (0..self.group_of.len()).filter(|&n| self.group(n) == n && !self.is_erased(n)).collect()
    }

    /// Merges two random groups, and returns them.
    pub fn merge(&mut self, rng: &mut StdRng) -> (usize, usize) {
        let mut remaining = self.remaining();
        let from = remaining.swap_remove(rng.random_range(0..remaining.len()));
        let into = remaining[rng.random_range(0..remaining.len())];
        for group in self.group_of.iter_mut().filter(|group| **group == from) {
            *group = into;
        }
        (from, into)
    }

    /// Erases a random group, and returns it.
    pub fn erase(&mut self, rng: &mut StdRng) -> usize {
        let remaining = self.remaining();
        let group = remaining[rng.random_range(0..remaining.len())];
        self.erased.insert(group);
        group
    }
}

/// The memberships that result if the statements are followed in the order of their event times.
pub fn expected(
    statements: &[Statement],
    people: &Groups,
    accounts: &Groups,
) -> BTreeSet<Membership> {
    let mut in_order = statements.to_vec();
    in_order.sort_by_key(|statement| statement.time);

    let mut current = BTreeMap::new();
    for statement in in_order {
        let key = (people.group(statement.person), statement.account);
        match statement.role {
            "left" => _ = current.remove(&key),
            "" => _ = current.entry(key).or_insert(""),
            role => _ = current.insert(key, role),
        }
    }

    current
        .into_iter()
        .filter(|((person, account), _)| {
            !people.is_erased(*person) && !accounts.is_erased(*account)
        })
        .map(|((person, account), role)| (person, account, role.to_owned()))
        .collect()
}
