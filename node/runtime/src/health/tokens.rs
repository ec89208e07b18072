//! Warns before an application's token expires.

use super::problems::{Kind, format_date};
use sojourn_engine::access::{ALL_WORKSPACES, AccessState};
use sojourn_proto::stored::Credential;
use sojourn_proto::v1::HealthProblem;
use std::collections::BTreeMap;

const DAY_MICROS: i64 = 86_400_000_000;
/// A token is reported for this long before and after its expiry.
const WARNING_WINDOW_MICROS: i64 = 14 * DAY_MICROS;
/// A token counts as in use for this long, which covers a quarterly job.
const IN_USE_WINDOW_MICROS: i64 = 100 * DAY_MICROS;

/// These are notices, so that a workspace's token cannot fail an operator's health checks.
pub(super) fn expiry_notices(access: &AccessState, now: i64) -> Vec<HealthProblem> {
    // A pipeline that creates a token for each run gives them all the same label.
    let mut newest = BTreeMap::<(u64, &str), i64>::new();
    for token in access.credentials().filter(|token| token.last_used_at.is_some()) {
        let at = newest.entry((token.principal, token.name.as_str())).or_default();
        *at = token.created_at.max(*at);
    }

    let warn = |token: &Credential| {
        let expires_at = token
            .expires_at
            .filter(|at| (now - WARNING_WINDOW_MICROS..now + WARNING_WINDOW_MICROS).contains(at))?;
        let used_at = token.last_used_at.filter(|at| now - at < IN_USE_WINDOW_MICROS)?;
        let principal = access.principal(token.principal).filter(|p| !p.disabled)?;
        let scope = match principal.account.as_ref()?.workspace.as_str() {
            ALL_WORKSPACES => "--cluster".to_owned(),
            workspace => format!("--workspace {workspace}"),
        };

        let successor_at = *newest.get(&(token.principal, token.name.as_str()))?;
        if successor_at > used_at.max(token.created_at) {
            return None;
        }

        let id = &token.id;
        let account = &principal.name;
        let verb = if expires_at <= now { "expired" } else { "expires" };
        let advice = if !token.replaced_by.is_empty() {
            format!("give the application its replacement, {}", token.replaced_by)
        } else if expires_at <= now {
            format!("replace it with `sojourn token new {account} {scope}`")
        } else {
            format!("replace it with `sojourn token rotate {id} {scope}`")
        };
        Some(Kind::TokenExpiring.notice(
            format!(
                "token {id} of service account {account} has been in use and {verb} on {}",
                format_date(expires_at)
            ),
            format!("{advice}, or revoke it if it is no longer needed"),
        ))
    };

    access.credentials().filter_map(|token| warn(token)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use sojourn_proto::stored::{Access, Principal};

    #[test]
    fn an_expiring_token_is_reported_until_its_replacement_takes_over() {
        let token = |created: i64, used: Option<i64>| Credential {
            id: created.to_string(),
            created_at: created * DAY_MICROS,
            expires_at: Some((created + 90) * DAY_MICROS),
            last_used_at: used.map(|day| day * DAY_MICROS),
            ..Default::default()
        };

        // The days on which the token and its successor of day 80 were last used, the current day,
        // and the number of warnings.
        for (old, new, today, expected) in [
            (Some(70), None, 75, 0),
            (Some(70), None, 77, 1),
            (None, None, 89, 0),
            (Some(79), Some(81), 89, 0),
            (Some(88), Some(88), 89, 1),
            (Some(89), None, 91, 1),
            (Some(89), None, 105, 0),
        ] {
            let access = AccessState::from_stored(Some(Access {
                principals: vec![Principal {
                    account: Some(Default::default()),
                    ..Default::default()
                }],
                credentials: vec![token(0, old), token(80, new)],
                ..Default::default()
            }));
            assert_eq!(
                expiry_notices(&access, today * DAY_MICROS).len(),
                expected,
                "{old:?} {new:?} {today}"
            );
        }
    }
}
