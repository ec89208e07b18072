//! The second factor of a login with a password: one-time codes from an authenticator app, and
//! recovery codes.
//!
//! Codes are checked while a catalog change is prepared, so two requests cannot both use the same
//! one.

use super::record::PersonRecord;
use super::{PeopleService, commit, fields, login, qr, refusal_status, sessions, totp};
use sojourn_engine::access::AccessState;
use sojourn_engine::clock;
use sojourn_engine::secrets::Keyring;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::errors::{self, invalid_field, with_reason};
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::stored::{AccessChange, Authenticator};
use sojourn_proto::v1;
use tonic::{Code, Status};

const RECOVERY_CODE_COUNT: usize = 10;
/// Binds a sealed key to this use. No workspace can have this name.
const SEALING_SCOPE: &str = "#one-time codes";
const WRONG_CODE: &str = "the code is incorrect or has already been used";

/// The second factor in a login request.
#[derive(Clone, Copy)]
pub(super) struct SecondFactor<'a> {
    pub code: &'a str,
    /// The key to set up, if the person has none.
    pub new_key: &'a str,
}

/// Checks the second factor of someone who has proved the first. Returns their recovery codes if it
/// set up a key.
pub(super) fn check_second_factor(
    service: &PeopleService,
    call: &CallContext,
    state: &AccessState,
    record: &mut PersonRecord,
    proof: SecondFactor<'_>,
) -> Result<Vec<String>, Status> {
    let ask = |reason: &str, text: &str| Err(with_reason(Code::Unauthenticated, reason, text));
    let id = record.principal.id;
    let wrong = || login::record_failure(service, call, "wrong_one_time_code", id, WRONG_CODE);

    if record.person.authenticator.is_some() {
        if proof.code.is_empty() {
            let text = "enter the code from your authenticator app, or a recovery code";
            return ask("code_required", text);
        }
        let accepted = use_code(service, call, record, proof.code)?;
        return accepted.then(Vec::new).ok_or_else(wrong);
    }

    if !proof.new_key.is_empty() {
        return set_key(service, record, "authenticator_key", proof)?.ok_or_else(wrong);
    }
    if state.login_policy().require_codes {
        let text = "one-time codes are required; set up an authenticator app to continue";
        return ask("code_setup_required", text);
    }
    Ok(Vec::new())
}

/// Uses up a one-time code or a recovery code, and returns whether it was valid.
fn use_code(
    service: &PeopleService,
    call: &CallContext,
    record: &mut PersonRecord,
    typed: &str,
) -> Result<bool, Status> {
    let id = record.principal.id;
    // Only someone with the first factor gets this far, so guesses count across all networks.
    let throttle = &service.logins.code_throttle;
    let name = id.to_string();
    throttle.attempt(&name, None).map_err(|wait| {
        let from = call.caller.address;
        service.audit.note_failed_login("login_throttled", id, from);
        errors::overloaded("login_throttled", wait)
    })?;

    let accepted = if totp::is_authenticator_code(typed) {
        let step = totp::matching_time_step(
            &read_authenticator_key(service, record)?,
            typed,
            clock::wall().0,
        );
        let unused = step.filter(|step| *step > record.person.last_code_step);
        record.person.last_code_step = unused.unwrap_or(record.person.last_code_step);
        unused.is_some()
    } else {
        let hash = totp::recovery_hash(typed);
        let codes = &mut record.person.recovery_codes;
        let found = codes.iter().position(|code| *code == hash);
        found.map(|at| codes.remove(at)).is_some()
    };
    if accepted {
        throttle.clear_failures(&name, None);
    }
    Ok(accepted)
}

fn read_authenticator_key(api: &ApiContext, record: &PersonRecord) -> Result<Vec<u8>, Status> {
    let stored = record.person.authenticator.clone().unwrap_or_default();
    if stored.sealed_key.is_empty() {
        return Ok(stored.key.to_vec());
    }
    let name = record.principal.id.to_string();
    let ring = api.catalog.secret_keys().load();
    ring.and_then(|ring| ring.open(SEALING_SCOPE, &name, &stored.sealed_key))
        .map_err(|why| key_unavailable_error(&why))
}

fn seal(ring: &Keyring, person: u64, key: &[u8]) -> Result<Authenticator, String> {
    Ok(Authenticator {
        sealed_key: ring.seal(SEALING_SCOPE, &person.to_string(), key)?.into(),
        ..Default::default()
    })
}

/// The cause names the node's files, which is not for people who have yet to log in.
fn key_unavailable_error(why: &str) -> Status {
    tracing::error!(why, "cannot encrypt or decrypt the key for one-time codes");
    let text = "the server cannot read its encryption key; use a recovery code if you have one, and ask an \
                administrator to check the server's log";
    refusal_status("no_secrets_key", text)
}

/// Gives a person a new key and returns new recovery codes, or `None` if the code does not belong
/// to that key.
fn set_key(
    api: &ApiContext,
    record: &mut PersonRecord,
    field: &str,
    proof: SecondFactor<'_>,
) -> Result<Option<Vec<String>>, Status> {
    let invalid = || invalid_field(field, "expected a key from Logins.GenerateKey");
    let key = totp::decode_key(proof.new_key).ok_or_else(invalid)?;
    let Some(step) = totp::matching_time_step(&key, proof.code, clock::wall().0) else {
        return Ok(None);
    };
    let keys = api.catalog.secret_keys();
    let id = record.principal.id;
    record.person.authenticator = Some(if keys.is_configured() {
        keys.load()
            .and_then(|ring| seal(&ring, id, &key))
            .map_err(|why| key_unavailable_error(&why))?
    } else {
        Authenticator { key: key.into(), ..Default::default() }
    });
    record.person.last_code_step = step;
    Ok(Some(new_recovery_codes(record)))
}

fn new_recovery_codes(record: &mut PersonRecord) -> Vec<String> {
    let codes = std::iter::repeat_with(totp::generate_recovery_code);
    let codes: Vec<String> = codes.take(RECOVERY_CODE_COUNT).collect();
    record.person.recovery_codes = codes.iter().map(|code| totp::recovery_hash(code)).collect();
    codes
}

/// Turns a person's one-time codes off.
pub(super) fn clear(record: &mut PersonRecord) {
    record.person.authenticator = None;
    record.person.last_code_step = 0;
    record.person.recovery_codes.clear();
}

/// Seals every key that is not yet sealed under the ring's current key, and returns how many there
/// were. A key that the ring cannot open stays as it is.
pub(crate) async fn reseal_keys(
    api: &ApiContext,
    call: &CallContext,
    ring: &Keyring,
) -> Result<u32, Status> {
    let resealed = commit(api, call, |state, change| {
        for mut record in PersonRecord::filter(state, |_, person| person.authenticator.is_some()) {
            let stored = record.person.authenticator.take().unwrap_or_default();
            let id = record.principal.id;
            let key = match &stored.sealed_key[..] {
                [] => Some(stored.key.to_vec()),
                sealed if ring.is_current(sealed) => None,
                sealed => ring.open(SEALING_SCOPE, &id.to_string(), sealed).ok(),
            };
            if let Some(key) = key {
                let sealed =
                    seal(ring, id, &key).map_err(|why| refusal_status("no_secrets_key", why))?;
                record.person.authenticator = Some(sealed);
                record.save(change);
            }
        }
        Ok(change.put_principals.len() as u32)
    });
    Ok(resealed.await?.result)
}

pub(crate) async fn generate_key(
    _: &PeopleService,
    _: CallContext,
    request: v1::GenerateAuthenticatorKeyRequest,
) -> Result<v1::AuthenticatorKey, Status> {
    let key = totp::generate_key();
    let parameters = format!("?secret={key}&issuer=Sojourn");
    let mut uri = "otpauth://totp/Sojourn:".to_owned();
    // The label is only informative, so a long one is shortened.
    for letter in fields::validate_email(&request.email)?.chars() {
        let text = letter.to_string();
        let encoded: String = url::form_urlencoded::byte_serialize(text.as_bytes()).collect();
        if uri.len() + encoded.len() + parameters.len() > qr::MAX_BYTES {
            break;
        }
        uri += &encoded;
    }
    uri += &parameters;
    Ok(v1::AuthenticatorKey { qr_rows: qr::encode(&uri), key, uri })
}

fn one_time_code_status(state: &AccessState, record: &PersonRecord) -> v1::OneTimeCodes {
    v1::OneTimeCodes {
        enabled: record.person.authenticator.is_some(),
        required: state.login_policy().require_codes && record.person.identity.is_none(),
        recovery_codes_left: record.person.recovery_codes.len() as u32,
    }
}

pub(crate) async fn get(
    service: &PeopleService,
    call: CallContext,
    _: v1::GetOneTimeCodesRequest,
) -> Result<v1::OneTimeCodes, Status> {
    let state = service.api.catalog.access();
    Ok(one_time_code_status(&state, &PersonRecord::of_caller(&state, &call.caller)?))
}

/// Changes the caller's one-time codes. A session is not enough for that: it takes their password,
/// and the code in `field` if codes are on.
async fn change_own_one_time_codes<T>(
    service: &PeopleService,
    call: &CallContext,
    (password, field, code): (&str, &str, &str),
    edit: impl FnOnce(&AccessState, &mut AccessChange, PersonRecord) -> Result<T, Status>,
) -> Result<T, Status> {
    let before = PersonRecord::of_caller(&service.api.catalog.access(), &call.caller)?;
    if let Some(identity) = &before.person.identity {
        let provider = &identity.provider;
        let text = format!("you log in through {provider}; set up a second factor there");
        return Err(refusal_status("no_password", text));
    }
    let hash = &before.person.password_hash;
    if !login::check_password(service, call, before.email(), password, hash).await? {
        return Err(invalid_field("password", "this is not your password"));
    }
    let changed = commit(service, call, |state, change| {
        let mut record = PersonRecord::of_caller(state, &call.caller)?;
        if record.person.authenticator.is_some() && !use_code(service, call, &mut record, code)? {
            return Err(invalid_field(field, WRONG_CODE));
        }
        edit(state, change, record)
    });
    Ok(changed.await?.result)
}

pub(crate) async fn enable(
    service: &PeopleService,
    call: &CallContext,
    request: &v1::EnableOneTimeCodesRequest,
) -> Result<v1::RecoveryCodes, Status> {
    let proof = SecondFactor { code: &request.code, new_key: &request.key };
    let given = (request.password.as_str(), "current_code", request.current_code.as_str());
    let enabled = change_own_one_time_codes(service, call, given, |state, change, mut record| {
        let why = "the code does not match; check the key in your app, and your device's clock";
        let codes = set_key(service, &mut record, "key", proof)?
            .ok_or_else(|| invalid_field("code", why))?;
        sessions::end_all(state, change, record, Some(&call.caller));
        Ok(v1::RecoveryCodes { codes })
    });
    enabled.await
}

pub(crate) async fn disable(
    service: &PeopleService,
    call: &CallContext,
    request: &v1::DisableOneTimeCodesRequest,
) -> Result<v1::OneTimeCodes, Status> {
    let given = (request.password.as_str(), "code", request.code.as_str());
    let disabled = change_own_one_time_codes(service, call, given, |state, change, mut record| {
        if state.login_policy().require_codes {
            let text = "this cluster requires one-time codes, so you cannot turn them off";
            return Err(refusal_status("codes_required", text));
        }
        clear(&mut record);
        record.save(change);
        Ok(one_time_code_status(state, &record))
    });
    disabled.await
}

pub(crate) async fn renew_recovery_codes(
    service: &PeopleService,
    call: &CallContext,
    request: &v1::RenewRecoveryCodesRequest,
) -> Result<v1::RecoveryCodes, Status> {
    let given = (request.password.as_str(), "code", request.code.as_str());
    let renewed = change_own_one_time_codes(service, call, given, |_, change, mut record| {
        if record.person.authenticator.is_none() {
            return Err(refusal_status("no_codes", "set up one-time codes first"));
        }
        let codes = new_recovery_codes(&mut record);
        record.save(change);
        Ok(v1::RecoveryCodes { codes })
    });
    renewed.await
}
