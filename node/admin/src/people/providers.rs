//! Configures OpenID Connect providers.

mod log_in;
pub(super) mod test_login;

pub(super) use log_in::{begin_login, finish_login};

use super::fields::{self, MAX_NAME_BYTES};
use super::record::PersonRecord;
use super::{PeopleService, commit, oidc, refusal_status, sessions};
use crate::limits::MAX_LOGIN_PROVIDERS;
use sojourn_engine::access::{ALL_WORKSPACES, AccessState, built_in_permissions};
use sojourn_engine::clock;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::errors::{invalid_field, with_reason};
use sojourn_node_runtime::fields::validate_workspace;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::stored::{AccessChange, Person};
use sojourn_proto::v1::{self, LoginProvider};
use tonic::{Code, Status};
use url::Url;

const MAX_RULES_PER_PROVIDER: usize = 200;
const MAX_SCOPES_PER_PROVIDER: usize = 20;
const MAX_AUDIENCES_PER_PROVIDER: usize = 50;
/// The longest URL, path, client ID, audience or claim.
const MAX_FIELD_BYTES: usize = 1_024;

fn find_provider<'a>(state: &'a AccessState, name: &str) -> Option<&'a LoginProvider> {
    state.logins.providers.iter().find(|provider| provider.name == name)
}

fn require_provider(api: &ApiContext, name: &str) -> Result<LoginProvider, Status> {
    let missing = || with_reason(Code::NotFound, "no_provider", "there is no such login provider");
    find_provider(&api.catalog.access(), name).cloned().ok_or_else(missing)
}

fn validate(api: &ApiContext, given: &LoginProvider) -> Result<LoginProvider, Status> {
    let text = |field: &str, value: &str| {
        fields::validate_line(&format!("provider.{field}"), value, MAX_FIELD_BYTES)
    };
    let invalid = |field: &str, why: &str| invalid_field(&format!("provider.{field}"), why);
    let filled = |field: &str, value: &str| match text(field, value)? {
        value if value.is_empty() => Err(invalid(field, "this is required")),
        value => Ok(value),
    };
    let url = |field: &str, value: &str| {
        let value = text(field, value)?;
        let is_plain = |url: &Url| {
            url.username().is_empty() && url.query().or(url.fragment()).or(url.password()).is_none()
        };
        match Url::parse(&value) {
            Ok(url) if oidc::is_safe_for_secrets(&url) && is_plain(&url) => Ok(value),
            _ => Err(invalid(
                field,
                &format!(
                    "{value:?} must be an https:// URL without a login or query; http:// works only on loopback"
                ),
            )),
        }
    };

    let name = given.name.clone();
    if name.is_empty() || validate_workspace(&name).is_err() {
        return Err(invalid(
            "name",
            "expected a lower-case letter, then up to 63 letters, digits, _ and -",
        ));
    }
    let path = format!("/login/callback/{name}");
    let redirect_url = match given.redirect_url.as_str() {
        "" => format!("{}{path}", api.console_url),
        chosen if chosen.ends_with(&path) => chosen.to_owned(),
        _ => {
            return Err(invalid(
                "redirect_url",
                &format!("expected the console's URL followed by {path}"),
            ));
        }
    };

    if !given.secret_env.is_empty() && !given.secret_file.is_empty() {
        return Err(invalid("secret_file", "name an environment variable or a file, but not both"));
    }
    if given.rules.len() > MAX_RULES_PER_PROVIDER {
        return Err(invalid("rules", &format!("expected at most {MAX_RULES_PER_PROVIDER} rules")));
    }
    if given.scopes.len() > MAX_SCOPES_PER_PROVIDER {
        return Err(invalid(
            "scopes",
            &format!("expected at most {MAX_SCOPES_PER_PROVIDER} scopes"),
        ));
    }
    if given.trusted_audiences.len() > MAX_AUDIENCES_PER_PROVIDER {
        return Err(invalid(
            "trusted_audiences",
            &format!("expected at most {MAX_AUDIENCES_PER_PROVIDER} audiences"),
        ));
    }

    let audiences =
        given.trusted_audiences.iter().map(|audience| filled("trusted_audiences", audience));
    let rules = given.rules.iter().enumerate().map(|(at, rule)| -> Result<_, Status> {
        let field = |name: &str| format!("rules[{at}].{name}");
        let place = fields::workspace_or_wildcard(&rule.workspace);
        Ok(v1::LoginRule {
            claim: filled(&field("claim"), &rule.claim)?,
            value: filled(&field("value"), &rule.value)?,
            workspace: place
                .map_err(|_| invalid(&field("workspace"), "expected a workspace's name or *"))?
                .to_owned(),
            profile: filled(&field("profile"), &rule.profile)?,
        })
    });
    let scopes = given.scopes.iter().map(|scope| filled("scopes", scope));
    let title = fields::validate_line("provider.title", &given.title, MAX_NAME_BYTES)?;

    Ok(LoginProvider {
        title: if title.is_empty() { name.clone() } else { title },
        issuer: url("issuer", &given.issuer)?,
        client_id: filled("client_id", &given.client_id)?,
        secret_env: text("secret_env", &given.secret_env)?,
        secret_file: text("secret_file", &given.secret_file)?,
        scopes: scopes.collect::<Result<_, _>>()?,
        rules: rules.collect::<Result<_, _>>()?,
        redirect_url: url("redirect_url", &redirect_url)?,
        trusted_audiences: audiences.collect::<Result<_, _>>()?,
        email_claim: text("email_claim", &given.email_claim)?,
        name,
    })
}

fn check_rules(
    api: &ApiContext,
    call: &CallContext,
    provider: &LoginProvider,
) -> Result<(), Status> {
    let state = api.catalog.access();
    let limit = built_in_permissions("admin").unwrap_or_default();
    for (at, rule) in provider.rules.iter().enumerate() {
        if rule.workspace != ALL_WORKSPACES {
            sojourn_node_runtime::workspaces::require_open(api, &rule.workspace)?;
        }
        let permissions = state.person_profile_permissions(&rule.workspace, &rule.profile).filter(|p| !p.is_empty() && p.without(limit).is_empty()).ok_or_else(|| {
            let why = "expected admin, standard, developer, or another profile with at most the permissions of admin";
            invalid_field(&format!("provider.rules[{at}].profile"), why)
        })?;
        call.caller.check_may_delegate(&state, permissions, &rule.workspace)?;
    }
    Ok(())
}

/// Ends the sessions of everyone who logs in through a provider that is being deleted or pointed at
/// another issuer.
fn disconnect_people(
    state: &AccessState,
    change: &mut AccessChange,
    old: &LoginProvider,
) -> Result<(), Status> {
    let uses_it =
        |person: &Person| person.identity.as_ref().is_some_and(|id| id.issuer == old.issuer);
    let has_passwords = !state.login_policy().provider_only;
    let can_log_in = |person: &Person| has_passwords || person.identity.is_some();
    let (locked_out, others): (Vec<_>, Vec<_>) = (state.administrators(clock::wall().0))
        .filter(|principal| principal.person.as_ref().is_none_or(can_log_in))
        .partition(|principal| principal.person.as_ref().is_some_and(uses_it));
    if let Some(last) = locked_out.first().filter(|_| state.guarded && others.is_empty()) {
        let text = format!(
            "{} logs in through {}, and no other super administrator could log in; first make sure that one can, with a password or another provider",
            last.name, old.name
        );
        return Err(refusal_status("refused", text));
    }
    for record in PersonRecord::filter(state, |_, person| uses_it(person)) {
        if !sessions::unexpired_sessions(state, record.principal.id).is_empty() {
            sessions::end_all(state, change, record, None);
        }
    }
    Ok(())
}

pub(crate) async fn put(
    service: &PeopleService,
    call: &CallContext,
    request: &v1::PutProviderRequest,
) -> Result<LoginProvider, Status> {
    let api = &service.api;
    let provider = validate(api, &request.provider.clone().unwrap_or_default())?;
    check_rules(api, call, &provider)?;

    // Rules can be changed while the provider is down.
    let connection =
        |p: &LoginProvider| [&p.issuer, &p.secret_env, &p.secret_file].map(String::clone);
    if find_provider(&api.catalog.access(), &provider.name).map(connection)
        != Some(connection(&provider))
    {
        let secrets = api.catalog.secret_reader(ALL_WORKSPACES);
        with_provider_timeout(call, service.logins.providers.check(&provider, secrets))
            .await
            .map_err(|why| {
                refusal_status("provider_failed", format!("the provider was not saved: {why}"))
            })?;
    }

    let saved = commit(api, call, |state, change| {
        if let Some(old) =
            find_provider(state, &provider.name).filter(|old| old.issuer != provider.issuer)
        {
            disconnect_people(state, change, old)?;
        }

        let mut logins = state.logins.clone();
        logins.providers.retain(|other| other.name != provider.name);
        if let Some(twin) = logins.providers.iter().find(|other| other.issuer == provider.issuer) {
            return Err(invalid_field(
                "provider.issuer",
                format!("provider {} already has this issuer", twin.name),
            ));
        }
        if logins.providers.len() >= MAX_LOGIN_PROVIDERS {
            let text = format!(
                "the cluster has reached its limit of {MAX_LOGIN_PROVIDERS} login providers; delete one first"
            );
            return Err(refusal_status("refused", text));
        }

        logins.providers.push(provider.clone());
        logins.providers.sort_by(|a, b| a.name.cmp(&b.name));
        change.logins = Some(logins);
        Ok(provider)
    });
    Ok(saved.await?.result)
}

pub(crate) async fn list(
    service: &PeopleService,
    _: CallContext,
    _: v1::ListProvidersRequest,
) -> Result<v1::ListProvidersResponse, Status> {
    let providers = service.api.catalog.access().logins.providers.clone();
    Ok(v1::ListProvidersResponse { providers })
}

pub(crate) async fn delete(
    service: &PeopleService,
    call: &CallContext,
    request: &v1::DeleteProviderRequest,
) -> Result<v1::DeleteProviderResponse, Status> {
    let deleted = commit(&service.api, call, |state, change| {
        let Some(old) = find_provider(state, &request.name) else {
            return Ok(false);
        };
        disconnect_people(state, change, old)?;
        let mut logins = state.logins.clone();
        logins.providers.retain(|other| other.name != old.name);
        change.logins = Some(logins);
        Ok(true)
    });
    Ok(v1::DeleteProviderResponse { deleted: deleted.await?.result })
}

/// Gives up on a provider in time to explain that to the caller.
async fn with_provider_timeout<T>(
    call: &CallContext,
    work: impl Future<Output = Result<T, String>>,
) -> Result<T, String> {
    let done = tokio::time::timeout(call.time_left() * 3 / 4, Box::pin(work)).await;
    done.unwrap_or_else(|_| Err("it did not respond in time".to_owned()))
}
