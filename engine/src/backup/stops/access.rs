//! Limits a restored cluster's access to what both the backup and the original's last state allow.

use crate::access::token::TokenKind;
use crate::access::{AccessState, Permissions};
use sojourn_proto::stored::{
    Access, AccessChange, Account, Catalog, Credential, LoginSettings, Principal,
};
use sojourn_proto::v1::{Grant, LoginPolicy, LoginProvider, Profile, RestoreInfo};

/// The service accounts' tokens. Sessions are left out, because every restore ends them.
fn service_tokens(state: &AccessState) -> impl Iterator<Item = &Credential> {
    state
        .credentials()
        .map(|credential| &**credential)
        .filter(|credential| TokenKind::from_token(&credential.id) == Some(TokenKind::Service))
}

/// The access state without people's names, secrets or times of use.
pub(super) fn snapshot(state: &AccessState) -> Access {
    let principals = state.principals().map(|principal| Principal {
        id: principal.id,
        grants: principal.grants.clone(),
        disabled: principal.disabled,
        account: principal.account.as_ref().map(|account| Account {
            certificate_names: account.certificate_names.clone(),
            sources: account.sources.clone(),
            ..Default::default()
        }),
        ..Default::default()
    });
    let credentials = service_tokens(state).map(|token| Credential {
        id: token.id.clone(),
        expires_at: token.expires_at,
        ..Default::default()
    });
    Access {
        guarded: state.guarded,
        principals: principals.collect(),
        credentials: credentials.collect(),
        profiles: state.custom_profiles().map(|p| Profile::clone(p)).collect(),
        departures: state.staff_departures().to_vec(),
        ..Default::default()
    }
}

/// The login policy, and the names of the login providers.
pub(super) fn logins(state: &AccessState) -> LoginSettings {
    let providers = state
        .logins
        .providers
        .iter()
        .map(|provider| LoginProvider { name: provider.name.clone(), ..Default::default() });
    LoginSettings {
        providers: providers.collect(),
        policy: Some(state.login_policy()),
        ..Default::default()
    }
}

/// The backup's login settings, without the ways to log in that were closed later.
fn restricted_logins(
    backup: &AccessState,
    later: &LoginSettings,
    carried: &mut Vec<String>,
) -> Option<LoginSettings> {
    // Stops that were written before level 11 record nothing about logins.
    let after = later.policy?;
    let mut logins = backup.logins.clone();
    logins.providers.retain(|own| {
        let exists = later.providers.iter().any(|other| other.name == own.name);
        if !exists {
            carried.push(format!("login provider {} was deleted", own.name));
        }
        exists
    });

    let before = backup.login_policy();
    let policy = LoginPolicy {
        provider_only: before.provider_only || after.provider_only,
        require_codes: before.require_codes || after.require_codes,
        email_reset: before.email_reset && after.email_reset,
        session_seconds: before.session_seconds.min(after.session_seconds),
        idle_seconds: before.idle_seconds.min(after.idle_seconds),
    };
    if policy != before {
        logins.policy = Some(policy);
        carried.push("the later rules of the login policy".to_owned());
    }
    if policy.provider_only && logins.providers.is_empty() {
        let text = "passwords are off and no login provider is left; add one over the admin socket";
        carried.push(text.to_owned());
    }
    Some(logins)
}

pub(super) fn restrict(catalog: &mut Catalog, later: Access, info: &mut RestoreInfo) {
    let mut state = AccessState::from_stored(catalog.access.take());
    let later = AccessState::from_stored(Some(later));
    let narrowed = state.custom_profiles().filter_map(|profile| {
        let before = Permissions::from_names(&profile.permissions);
        let kept = before & later.profile_permissions(&profile.workspace, &profile.name)?;
        (kept != before).then(|| Profile { permissions: kept.names(), ..Profile::clone(profile) })
    });
    let put_profiles: Vec<Profile> = narrowed.collect();
    let profiles = put_profiles.len();
    state.apply(state.position, AccessChange { put_profiles, ..Default::default() });

    let mut change = AccessChange {
        deleted_at: Some(info.consent_until),
        guard: later.guarded,
        logins: restricted_logins(&state, &later.logins, &mut info.carried),
        ..Default::default()
    };
    for principal in state.principals() {
        match restrict_principal(principal, &state, &later) {
            None => change.delete_principals.push(principal.id),
            Some(kept) if kept != **principal => change.put_principals.push(kept),
            Some(_) => {}
        }
    }
    for token in service_tokens(&state) {
        match later.credential(&token.id).map(|later| later.expires_at) {
            None => change.delete_credentials.push(token.id.clone()),
            Some(Some(at)) if token.expires_at.is_none_or(|before| at < before) => {
                change.put_credentials.push(Credential { expires_at: Some(at), ..token.clone() });
            }
            Some(_) => {}
        }
    }

    let counted = |(what, count): (&str, usize)| (count > 0).then(|| format!("{what}: {count}"));
    let carried = [
        ("removed people and service accounts", change.delete_principals.len()),
        ("people and service accounts with less access", change.put_principals.len()),
        ("profiles with fewer permissions", profiles),
        ("revoked tokens", change.delete_credentials.len()),
        ("rotated tokens, which expire as planned", change.put_credentials.len()),
    ];
    let lost = [
        (
            "new people and service accounts",
            later.principals().filter(|p| state.principal(p.id).is_none()).count(),
        ),
        (
            "new tokens, which you must replace",
            service_tokens(&later).filter(|t| state.credential(&t.id).is_none()).count(),
        ),
    ];
    info.carried.extend(carried.into_iter().filter_map(counted));
    info.lost.extend(lost.into_iter().filter_map(counted));
    if later.guarded && !state.guarded {
        info.carried.push(
            "access control was turned on; if the backup has no administrator, use the admin socket"
                .to_owned(),
        );
    }

    change.departures = later.staff_departures().to_vec();
    state.apply(state.position, change);
    catalog.access = state.to_stored();
}

/// A principal with the access that it has in both states, or `None` if it has been removed.
fn restrict_principal(
    before: &Principal,
    backup: &AccessState,
    later: &AccessState,
) -> Option<Principal> {
    let after: &Principal = later.principal(before.id)?;
    let allows = |state: &AccessState, principal: &Principal, grant: &Grant| {
        let enabled = Principal { grants: principal.grants.clone(), ..Default::default() };
        let wanted = backup.granted_permissions(grant);
        !wanted.is_empty()
            && wanted.without(state.permissions(&enabled, None, &grant.workspace)).is_empty()
    };

    let mut kept = before.clone();
    kept.disabled |= after.disabled;
    kept.grants.retain(|grant| after.grants.contains(grant) || allows(later, after, grant));
    if kept.grants != before.grants {
        // A principal who was demoted after the backup has just lost their old grant, so give them
        // the lesser grant that replaced it.
        for grant in after.grants.iter().filter(|grant| allows(backup, before, grant)) {
            if kept.grants.iter().all(|own| own.workspace != grant.workspace) {
                kept.grants.push(grant.clone());
            }
        }
    }

    if let Some(own) = &mut kept.account
        && let Some(theirs) = &after.account
    {
        own.certificate_names.retain(|name| theirs.certificate_names.contains(name));
        // An empty list allows any source.
        if own.sources.is_empty() {
            own.sources.clone_from(&theirs.sources);
        } else if !theirs.sources.is_empty() {
            let is_shared = |source: &String| theirs.sources.contains(source);
            if own.sources.iter().any(is_shared) {
                own.sources.retain(is_shared)
            } else {
                kept.disabled = true;
            }
        }
    }
    Some(kept)
}
