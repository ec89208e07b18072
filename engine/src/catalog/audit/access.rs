//! Describes changes to people, service accounts, tokens and profiles as audit rows.

use super::Row;
use crate::access::token::TokenKind;
use crate::access::{ALL_WORKSPACES, AccessState, credential_expires_at};
use crate::audit::USER_OBJECT_TYPE;
use sojourn_proto::definition_kinds::DefinitionKind;
use sojourn_proto::stored::{AccessChange, Credential, Principal};
use sojourn_proto::v1::{AuditRow, Profile};
use std::collections::BTreeSet;

/// The maximum number of rows for one change. The last row says how many were left out.
const MAX_ROWS_PER_CHANGE: usize = 500;

/// One row for each thing that a change creates, updates or deletes. Routine upkeep produces no
/// rows.
pub(super) fn rows_for_access_change(
    mut start: AuditRow,
    state: &AccessState,
    change: &AccessChange,
) -> Vec<AuditRow> {
    let is_new_session =
        |c: &&Credential| credential_kind_name(c) == "session" && state.credential(&c.id).is_none();
    if start.principal == 0
        && let Some(session) = change.put_credentials.iter().find(is_new_session)
    {
        // Attribute a login to the person who owns the new session.
        start.principal = session.principal;
        start.via = "session".to_owned();
        start.credential.clone_from(&session.id);
    }

    let mut rows = Rows { start, rows: Vec::new() };
    if change.guard {
        rows.add("", "cluster", "").set_detail("access control enabled");
    }

    let principal = |id: u64| state.principal(id).map(|found| &**found);
    for new in &change.put_principals {
        rows.add_principal_change(principal(new.id), Some(new));
    }
    for id in &change.delete_principals {
        rows.add_principal_change(principal(*id), None);
    }

    let holder = |id: u64| change.put_principals.iter().find(|p| p.id == id).or(principal(id));
    for new in &change.put_credentials {
        let old = state.credential(&new.id).map(|found| &**found);
        rows.add_credential_change(old, Some(new), holder(new.principal));
    }
    let now = crate::clock::wall().0;
    let deleted = change.delete_credentials.iter().filter_map(|id| state.credential(id));
    for old in deleted.filter(|old| credential_expires_at(old).is_none_or(|at| at > now)) {
        rows.add_credential_change(Some(old), None, holder(old.principal));
    }

    for new in &change.put_profiles {
        let is_same = |p: &&Profile| p.workspace == new.workspace && p.name == new.name;
        let old = state.custom_profiles().map(|found| &**found).find(is_same);
        let row = rows
            .add(&new.workspace, DefinitionKind::Profile.audit_name(), &new.name)
            .describe_difference(old, Some(new));
        row.0.detail += &format!(": {}", new.permissions.join(", "));
    }
    for old in &change.delete_profiles {
        rows.add(&old.workspace, DefinitionKind::Profile.audit_name(), &old.name)
            .set_detail("deleted");
    }

    if let Some(logins) = &change.logins {
        if let Some(new) = logins.policy.filter(|new| *new != state.login_policy()) {
            let detail = format!(
                "provider only: {}; codes required: {}; reset by email: {}; sessions: {} s; idle: {} s",
                new.provider_only,
                new.require_codes,
                new.email_reset,
                new.session_seconds,
                new.idle_seconds
            );
            rows.add("", DefinitionKind::LoginPolicy.audit_name(), "")
                .describe_difference(Some(&state.login_policy()), Some(&new))
                .set_detail(detail);
        }

        let old = &state.logins.providers;
        let new = &logins.providers;
        let names: BTreeSet<&str> = old.iter().chain(new).map(|p| p.name.as_str()).collect();
        for name in names {
            let [old, new] = [old, new].map(|all| all.iter().find(|p| p.name == name));
            if old != new {
                rows.add("", DefinitionKind::LoginProvider.audit_name(), name)
                    .describe_difference(old, new);
            }
        }
    }

    let mut rows: Vec<_> = rows.rows.into_iter().map(|row| row.0).collect();
    if let omitted @ 1.. = rows.len().saturating_sub(MAX_ROWS_PER_CHANGE) {
        rows.truncate(MAX_ROWS_PER_CHANGE);
        rows[MAX_ROWS_PER_CHANGE - 1].detail += &format!("; and {omitted} more changes");
    }
    rows
}

fn credential_kind_name(credential: &Credential) -> &'static str {
    match TokenKind::from_token(&credential.id) {
        Some(TokenKind::Service) => "token",
        Some(TokenKind::Invitation) => "invitation",
        _ => "session",
    }
}

struct Rows {
    start: AuditRow,
    rows: Vec<Row>,
}

impl Rows {
    fn add(&mut self, place: &str, kind: &str, name: &str) -> &mut Row {
        let index = self.rows.len();
        self.rows.push(Row(self.start.clone()));
        let workspace = if place == ALL_WORKSPACES { "" } else { place };
        self.rows[index].set_object(workspace, kind, name)
    }

    /// Adds a row about a principal. If `place` is `None`, the row belongs to the service account's
    /// workspace or, for a person, to the request's. People appear only by ID.
    fn add_for_principal(&mut self, principal: &Principal, place: Option<&str>) -> &mut Row {
        let requested = self.start.workspace.clone();
        match &principal.account {
            Some(account) => {
                self.add(place.unwrap_or(&account.workspace), "account", &principal.name)
            }
            None => {
                self.add(place.unwrap_or(&requested), USER_OBJECT_TYPE, &principal.id.to_string())
            }
        }
    }

    fn add_principal_change(&mut self, old: Option<&Principal>, new: Option<&Principal>) {
        let Some(principal) = new.or(old) else { return };
        match old.zip(new).map(|(old, new)| changed_fields(old, new)) {
            None => {
                self.add_for_principal(principal, None).describe_difference(old, new);
            }
            Some(fields) if fields.is_empty() => {}
            Some(fields) => {
                let detail = match (fields.iter().any(|f| f == "disabled"), principal.disabled) {
                    (true, true) => "switched off",
                    (true, false) => "switched on",
                    (false, _) => "updated",
                };
                self.add_for_principal(principal, None).set_detail(detail).0.fields = fields;
            }
        }

        // Changed grants get one row per workspace, so that no workspace's audit trail reveals
        // another's grants.
        let grants = old.into_iter().chain(new).flat_map(|p| &p.grants);
        let places: BTreeSet<&str> = grants.map(|grant| grant.workspace.as_str()).collect();
        for place in places {
            let [before, after] = [old, new].map(|principal| describe_profiles(principal, place));
            if before != after {
                let scope = if place == ALL_WORKSPACES { " on *" } else { "" };
                let row = self.add_for_principal(principal, Some(place));
                row.set_detail(format!("profile{scope}: {after} (was {before})")).0.fields =
                    vec!["grants".to_owned()];
            }
        }
    }

    fn add_credential_change(
        &mut self,
        old: Option<&Credential>,
        new: Option<&Credential>,
        holder: Option<&Principal>,
    ) {
        let Some((credential, holder)) = new.or(old).zip(holder) else {
            return;
        };
        let verb = match (old, new) {
            (None, _) => "created",
            (_, None) => "revoked",
            (Some(old), Some(new)) if old == new => return,
            (Some(_), Some(_)) => "updated",
        };
        let kind = credential_kind_name(credential);
        let id = &credential.id;
        let row = match &holder.account {
            Some(account) => self.add(&account.workspace, kind, id),
            None => self.add_for_principal(holder, None),
        };
        row.describe_difference(old, new).set_detail(match holder.account {
            Some(_) => format!("{verb} for {}", holder.name),
            None => format!("{kind} {id} {verb}"),
        });
    }
}

/// The fields that differ, apart from the grants and the times of the last login and last one-time
/// code.
fn changed_fields(old: &Principal, new: &Principal) -> Vec<String> {
    use sojourn_proto::audit::changed_fields;
    let mut fields = changed_fields(old, new);
    let accounts = old.account.as_ref().zip(new.account.as_ref());
    fields.extend(accounts.into_iter().flat_map(|(old, new)| changed_fields(old, new)));
    let people = old.person.as_ref().zip(new.person.as_ref());
    fields.extend(people.into_iter().flat_map(|(old, new)| changed_fields(old, new)));
    fields.retain(|field| {
        !matches!(
            field.as_str(),
            "grants" | "account" | "person" | "last_login_at" | "last_code_step"
        )
    });
    fields
}

/// A principal's profiles in one workspace, as text.
fn describe_profiles(principal: Option<&Principal>, place: &str) -> String {
    let each =
        principal.into_iter().flat_map(|p| &p.grants).filter(|grant| grant.workspace == place).map(
            |grant| {
                if grant.permissions.is_empty() {
                    grant.profile.clone()
                } else {
                    format!("{} [{}]", grant.profile, grant.permissions.join(" "))
                }
            },
        );
    let each: Vec<_> = each.collect();
    if each.is_empty() { "none".to_owned() } else { each.join(", ") }
}
