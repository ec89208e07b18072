//! Completes and checks an endpoint's definition and secrets before it is stored.

use super::{validate, validate_url};
use sojourn_engine::catalog::WorkspaceView;
use sojourn_engine::secrets::stored_secret_name;
use sojourn_journey::language::endpoint::{Auth, Definition, Operation, credential};
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::errors::{self, with_reason};
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::secrets;
use sojourn_proto::v1;
use std::collections::BTreeSet;
use tonic::{Code, Status};

/// The definition that removes the stored one.
const NO_DEFINITION: &str = "{}";

const TOKEN_URL_FIELD: &str = "endpoint.definition.auth.oauth2.token_url";

/// An endpoint that is ready to be stored.
pub struct PreparedEndpoint {
    pub endpoint: v1::Endpoint,
    /// Warnings about its definition.
    pub warnings: Vec<String>,
}

fn origin(url: &str) -> Option<String> {
    let url = reqwest::Url::parse(url).ok()?;
    Some(url.origin().ascii_serialization())
}

async fn parse(text: String) -> Result<Definition, Status> {
    if text.is_empty() {
        return Ok(Definition::default());
    }
    let definition = tokio::task::spawn_blocking(move || Definition::parse(&text))
        .await
        .map_err(|e| with_reason(Code::Internal, "internal", e.to_string()))?
        .map_err(|why| errors::invalid_field("endpoint.definition", why))?;
    if let Some(Auth::OAuth2(oauth)) = &definition.auth {
        validate_url(TOKEN_URL_FIELD, &oauth.token_url)?;
    }
    Ok(definition)
}

/// Fills in what the request leaves to the stored endpoint, and checks the result.
pub async fn prepare(
    api: &ApiContext,
    call: &CallContext,
    space: &str,
    given: Option<v1::Endpoint>,
) -> Result<PreparedEndpoint, Status> {
    let mut endpoint = given.ok_or_else(|| errors::invalid_field("endpoint", "it is missing"))?;
    let view = api.catalog.newest_view();
    let workspace = view.workspace(space);
    let stored =
        workspace.and_then(|w| w.endpoints.get(&endpoint.name)).cloned().unwrap_or_default();
    let before = workspace.and_then(|w| w.definitions.get(&endpoint.name));
    // Older scripts know nothing of definitions, and must not strip an endpoint of its
    // authentication.
    if endpoint.definition.is_empty() {
        endpoint.definition.clone_from(&stored.definition);
    } else if endpoint.definition.trim() == NO_DEFINITION {
        endpoint.definition.clear();
    }
    let definition = parse(endpoint.definition.clone()).await?;
    let given = std::mem::take(&mut endpoint.credentials);
    endpoint.credentials =
        merge_credentials(given, &stored, &definition, endpoint.url == stored.url)?;

    let is_same_host = origin(&endpoint.url) == origin(&stored.url);
    let is_same_auth = definition.auth.as_ref() == before.and_then(|d| d.auth.as_ref());
    let env = &endpoint.secret_env;
    let file = &mut endpoint.secret_file;
    let kept = is_same_host && *env == stored.secret_env && *file == stored.secret_file;
    secrets::authorize(api, call, Some(space), "endpoint.secret_file", env, file, kept)?;
    let reader = api.catalog.secret_reader(space);
    let mut warnings = Vec::new();
    for one in &mut endpoint.credentials {
        let kept = is_same_host && is_same_auth && stored.credentials.contains(one);
        let field = format!("endpoint.credentials.{}", one.name);
        secrets::authorize(api, call, Some(space), &field, &one.env, &mut one.file, kept)?;
        let problem = reader.credential(one).err();
        warnings.extend(
            problem.map(|why| format!("{why}; requests will fail until every node can read it")),
        );
    }

    let endpoint = validate(&reader, endpoint)?;
    if let Some(name) = stored_secret_name(&endpoint.secret_file) {
        let problem = reader.decrypt(name).err();
        warnings.extend(problem.map(|why| format!("{why}; requests will fail until then")));
    }
    for (field, url) in destination_urls(&endpoint, &definition) {
        let allowed = api
            .endpoints
            .check_destination(space, &url)
            .map_err(|why| errors::invalid_field(field, why))?;
        warnings.extend(allowed.and_then(|allowed| allowed.unresolved_host_warning(&url)));
    }
    let is_signed = |e: &v1::Endpoint| !e.secret_env.is_empty() || !e.secret_file.is_empty();
    if is_signed(&stored) && !is_signed(&endpoint) {
        warnings
            .push("requests are no longer signed, because no signing secret was given".to_owned());
    }
    if definition.operations.is_empty() && before.is_some_and(|d| !d.operations.is_empty()) {
        warnings.push("the endpoint no longer has operations, so it will receive every action as a plain POST".to_owned());
    }
    if let Some(workspace) = workspace {
        warnings.extend(broken_journeys(workspace, &endpoint.name, &definition));
    }
    Ok(PreparedEndpoint { endpoint, warnings })
}

/// The URLs that an endpoint's requests go to, with the fields that hold them.
pub fn destination_urls(
    endpoint: &v1::Endpoint,
    definition: &Definition,
) -> Vec<(&'static str, reqwest::Url)> {
    let mut urls = vec![("endpoint.url", &endpoint.url)];
    if let Some(Auth::OAuth2(oauth)) = &definition.auth {
        urls.push((TOKEN_URL_FIELD, &oauth.token_url));
    }
    urls.into_iter().filter_map(|(field, url)| Some((field, url.parse().ok()?))).collect()
}

/// The given credentials, with the stored ones that are still needed.
fn merge_credentials(
    mut credentials: Vec<v1::EndpointCredential>,
    stored: &v1::Endpoint,
    definition: &Definition,
    is_same_url: bool,
) -> Result<Vec<v1::EndpointCredential>, Status> {
    let invalid = |why: String| Err(errors::invalid_field("endpoint.credentials", why));
    let needed = definition.credentials();
    let is_removed = |one: &v1::EndpointCredential| one.env.is_empty() && one.file.is_empty();

    let mut names = BTreeSet::new();
    for one in &credentials {
        let name = one.name.as_str();
        if !needed.contains(&name) && name != credential::URL {
            let name: String = name.chars().take(64).collect();
            return invalid(match needed.as_slice() {
                [] => format!("`{name}` is not used, because the definition has no `auth`"),
                _ => format!("`{name}` is not used; this endpoint needs {}", needed.join(" and ")),
            });
        }
        if !names.insert(name.to_owned()) || (!one.env.is_empty() && !one.file.is_empty()) {
            return invalid(format!("`{name}` has more than one location"));
        }
    }

    let kept = stored.credentials.iter().filter(|one| {
        let is_used =
            needed.contains(&one.name.as_str()) || (one.name == credential::URL && is_same_url);
        is_used && !names.contains(&one.name)
    });
    credentials.extend(kept.cloned());
    credentials.retain(|one| !is_removed(one));
    credentials.sort_by(|a, b| a.name.cmp(&b.name));

    let is_missing = |name: &&&str| credentials.iter().all(|one| one.name != **name);
    match needed.iter().find(is_missing) {
        Some(name) => invalid(format!(
            "the credential `{name}` is missing; name a stored secret with `--credential {name}=secret:NAME`, or a file on the server with `--credential {name}=FILE`"
        )),
        None => Ok(credentials),
    }
}

/// Describes the actions of live journeys that the definition would refuse.
fn broken_journeys(
    workspace: &WorkspaceView,
    endpoint: &str,
    definition: &Definition,
) -> BTreeSet<String> {
    let mut problems = BTreeSet::new();
    for journey in workspace.journeys.values().filter(|j| !j.deleted) {
        let Some(compiled) = journey.live().and_then(|live| live.compiled.as_ref().ok()) else {
            continue;
        };
        for action in compiled.actions().filter(|action| action.kind.has_endpoint()) {
            if action.to.as_ref().is_some_and(|to| to.source == endpoint) {
                let found = definition.check(action).into_iter();
                problems.extend(
                    found.map(|why| {
                        format!("an action of journey {} will fail: {why}", journey.name)
                    }),
                );
            }
        }
    }
    problems
}

/// Describes the operations of an endpoint.
pub fn describe_operations(endpoint: &str, definition: &Definition) -> Vec<v1::EndpointOperation> {
    let describe = |operation: &Operation| v1::EndpointOperation {
        endpoint: endpoint.to_owned(),
        name: operation.name.clone(),
        description: operation.description.clone(),
        method: operation.method.clone(),
        path: operation.path().to_owned(),
        message: operation.recipient.is_some(),
        inputs: (operation.inputs.iter())
            .map(|input| v1::OperationInput {
                name: input.name.clone(),
                description: input.description.clone(),
                r#type: input.kind.to_string(),
                optional: input.optional,
            })
            .collect(),
    };
    definition.operations.iter().map(describe).collect()
}
