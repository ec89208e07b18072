//! Starts and ends sessions, as part of a change to the access state.

use super::fields;
use super::record::Record;
use crate::people::codes::HOUR;
use sojourn_engine::access::token::{self, TokenKind};
use sojourn_engine::access::{AccessState, expiry};
use sojourn_engine::clock;
use sojourn_node_runtime::access::{Caller, Via};
use sojourn_proto::stored::{AccessChange, Credential, Session};
use sojourn_proto::v1;
use tonic::Status;

/// How long a session lasts, in microseconds.
pub(super) const LIFETIME: i64 = 12 * HOUR;
/// How long a browser's session lasts without use.
const IDLE_TIMEOUT: i64 = HOUR;
/// The most sessions of one person. A further login ends the least recently used.
const SESSIONS_PER_PERSON: usize = 20;

/// Where a login comes from.
#[derive(Clone, Copy)]
pub(super) struct Device<'a> {
    pub caller: &'a Caller,
    pub browser: bool,
    pub client: &'a str,
}

pub(super) fn last_use(session: &Credential) -> i64 {
    session.last_used_at.unwrap_or(session.created_at)
}

/// A person's unexpired sessions.
pub(super) fn of(state: &AccessState, person: u64) -> Vec<&Credential> {
    let now = clock::wall().0;
    let all = state.credentials_of(person).map(|found| &**found);
    all.filter(|session| expiry(session).is_none_or(|at| at > now))
        .collect()
}

/// The ID of the caller's session, if it is of this kind.
pub(super) fn current(caller: &Caller, kind: TokenKind) -> Option<String> {
    match caller.via {
        Via::Credential(id) if id.kind() == kind => Some(id.to_string()),
        _ => None,
    }
}

/// Saves the person with a new session.
pub(super) fn start(
    state: &AccessState,
    change: &mut AccessChange,
    mut record: Record,
    device: Device<'_>,
) -> Result<v1::LoginResponse, Status> {
    let (id, now) = (record.principal.id, clock::wall().0);
    let kind = if device.browser {
        TokenKind::Session
    } else {
        TokenKind::Login
    };
    let token = token::generate(kind);
    let credential = token::credential(&token, id, now)
        .map_err(|_| Status::internal("internal error: a new token is malformed"))?;
    change.put_credentials.push(Credential {
        expires_at: Some(now + LIFETIME),
        idle_timeout: device.browser.then_some(IDLE_TIMEOUT),
        session: Some(Session {
            client: fields::clipped(device.client),
            address: (device.caller.address).map_or_else(String::new, |ip| ip.to_string()),
        }),
        ..credential
    });

    // The new cookie overwrites the browser's previous one.
    let replaced = current(device.caller, TokenKind::Session).filter(|_| device.browser);
    let mut others = of(state, id);
    others.retain(|session| Some(&session.id) != replaced.as_ref());
    others.sort_by_key(|session| std::cmp::Reverse(last_use(session)));
    let surplus = others
        .iter()
        .skip(SESSIONS_PER_PERSON - 1)
        .map(|s| s.id.clone());
    change.delete_credentials.extend(surplus.chain(replaced));

    record.person.last_login_at = now;
    record.save(change);
    Ok(v1::LoginResponse {
        token,
        expires_at: now + LIFETIME,
        person: Some(record.to_proto(state)),
    })
}

/// Saves the person and ends their sessions, except for the one that `keep` uses. Returns how many were ended.
pub(super) fn end_all(
    state: &AccessState,
    change: &mut AccessChange,
    mut record: Record,
    keep: Option<&Caller>,
) -> usize {
    let kept = keep
        .and_then(|caller| caller.credential(state))
        .map(|c| &c.id);
    let mut ended = of(state, record.principal.id);
    ended.retain(|session| Some(&session.id) != kept);
    change
        .delete_credentials
        .extend(ended.iter().map(|session| session.id.clone()));
    // An unused code would start a new session.
    record.person.login_code = None;
    record.save(change);
    ended.len()
}
