//! Decides whether a colleague may still be sent a workspace's emails, tasks, reports and alerts.

use super::CatalogState;
use super::address::{hashed_address, normalize};
use crate::access::{ALL_WORKSPACES, AccessState};
use sojourn_proto::stored::{AccessChange, Departure, Principal};

fn hash_address(address: &str) -> String {
    hashed_address(ALL_WORKSPACES, normalize(address).as_deref().unwrap_or(address))
}

/// The workspaces that a person leaves if their record becomes `after`, or is deleted.
pub fn workspace_departures(before: &Principal, after: Option<&Principal>) -> Vec<Departure> {
    let kept = after.map_or(&[][..], |after| &after.grants);
    before
        .grants
        .iter()
        .map(|grant| &grant.workspace)
        .filter(|place| !kept.iter().any(|grant| grant.workspace == **place))
        .map(|place| Departure { person: hash_address(&before.name), workspace: place.clone() })
        .collect()
}

/// Adds to `change` a record of each workspace that a person loses access to. Deleting someone who
/// has logged in or was disabled counts as leaving every workspace. For someone who was only
/// invited, the record names no workspace, so it blocks no messages by itself.
pub fn add_departures(state: &AccessState, change: &mut AccessChange) {
    let deleted = change.delete_principals.iter().map(|id| (*id, None));
    let changed = change.put_principals.iter().map(|one| (one.id, Some(one)));
    for (id, after) in deleted.chain(changed) {
        let Some(before) = state.principal(id) else {
            continue;
        };
        let Some(person) = &before.person else {
            continue;
        };
        let was_colleague = person.last_login_at > 0 || before.disabled;
        if after.is_none() {
            let place = if was_colleague { ALL_WORKSPACES } else { "" };
            change.departures.push(Departure {
                person: hash_address(&before.name),
                workspace: place.to_owned(),
            });
        } else if was_colleague {
            change.departures.extend(workspace_departures(before, after));
        }
    }
}

impl CatalogState {
    /// Checks a staff recipient. Addresses that never had an account, such as a team's mailbox,
    /// always pass.
    ///
    /// # Errors
    /// The address belongs to a person who is disabled, or who has left the workspace.
    pub fn check_staff_recipient(&self, workspace: &str, to: &str) -> Result<(), String> {
        let Ok(address) = normalize(to) else {
            return Ok(());
        };

        let is_theirs = |name: &str| {
            if name.is_ascii() {
                name.eq_ignore_ascii_case(&address)
            } else {
                normalize(name).is_ok_and(|name| name == address)
            }
        };
        let covers = |place: &str| place == ALL_WORKSPACES || place == workspace;
        let access = &self.access;
        let hashed = hash_address(&address);
        let own_departures = || access.staff_departures().iter().filter(|one| one.person == hashed);

        let mut people = access.principals().filter(|one| one.account.is_none());
        let has_left = match people.find(|person| is_theirs(&person.name)) {
            Some(person) if person.disabled => {
                return Err(format!(
                    "the account of {address} is disabled; choose another recipient, or enable it"
                ));
            }
            Some(person) if person.grants.iter().any(|grant| covers(&grant.workspace)) => false,
            Some(person) if person.grants.is_empty() => true,
            // Deletions before feature level 10 recorded no departure, so fall back on the deleted
            // names that are kept for the audit trail.
            None if own_departures().next().is_none() => {
                access.former_principals().iter().any(|one| is_theirs(&one.name))
            }
            _ => own_departures().any(|one| covers(&one.workspace)),
        };

        if has_left {
            Err(format!(
                "{address} is no longer a member of workspace {workspace}; choose another recipient, or invite them again"
            ))
        } else {
            Ok(())
        }
    }
}
