//! Keeps secrets and workspace-specific secret paths out of files and logs.

use super::object::Content;
use super::step::StepBuilder;
use sojourn_proto::v1;
use sojourn_sdk::Client;

/// A relative path that the server is asked to resolve.
const PROBE_PATH: &str = "sojourn_apply_probe";
/// The minimum length at which a URL path segment is treated as a possible token.
const MIN_TOKEN_CHARS: usize = 20;

/// Finds the workspace's directory under `secrets.dir`, with its last separator, by rehearsing a
/// hook whose secret has a relative path. `None` if there is no such directory, or the caller may
/// not define hooks.
pub(super) async fn find_secrets_dir(client: &Client) -> Option<String> {
    let steps =
        StepBuilder { workspace: client.workspace(), actor: PROBE_PATH, note: "", unsigned: false };
    let step = steps.save_hook(v1::Hook {
        name: PROBE_PATH.to_owned(),
        r#type: PROBE_PATH.to_owned(),
        customer: vec![v1::Identifier { name: "id".to_owned(), value: "/id".to_owned() }],
        check: Some(v1::HookCheck { secret_file: PROBE_PATH.to_owned(), ..Default::default() }),
        ..Default::default()
    });
    let response =
        client.rehearse(client.workspace(), vec![step.to_proto()]).await.ok()?.pop()?.response;
    let mut hook = (step.read)(response).ok()?.saved?;
    let home = secret_paths_mut(&mut hook).pop()?.strip_suffix(PROBE_PATH)?.to_owned();
    (!home.is_empty()).then_some(home)
}

fn endpoint_secret_paths(endpoint: &mut v1::Endpoint) -> impl Iterator<Item = &mut String> {
    endpoint.credentials.iter_mut().map(|one| &mut one.file).chain([&mut endpoint.secret_file])
}

fn hook_secret_paths(hook: &mut v1::Hook) -> impl Iterator<Item = &mut String> {
    hook.check.iter_mut().map(|check| &mut check.secret_file)
}

/// The file paths of an object's secrets. The path is empty for a secret in an environment
/// variable.
pub(super) fn secret_paths_mut(content: &mut Content) -> Vec<&mut String> {
    match content {
        Content::Endpoint(endpoint) => endpoint_secret_paths(endpoint).collect(),
        Content::Hook(hook) => hook_secret_paths(hook).collect(),
        Content::Integration(request) => {
            let request = &mut **request;
            let mut all = Vec::from_iter(request.credentials.iter_mut().map(|one| &mut one.file));
            if let Some(edited) = &mut request.overrides {
                all.extend(edited.endpoint.iter_mut().flat_map(endpoint_secret_paths));
                all.extend(edited.hook.iter_mut().flat_map(hook_secret_paths));
            }
            all
        }
        _ => Vec::new(),
    }
}

/// Makes the paths in the workspace's own directory relative, so that another workspace uses its
/// own secrets.
pub(super) fn make_relative(content: &mut Content, home: Option<&str>) {
    for file in secret_paths_mut(content) {
        let rest = home.and_then(|home| file.strip_prefix(home));
        if let Some(rest) = rest.filter(|rest| !rest.starts_with('/')) {
            *file = rest.to_owned();
        }
    }
}

/// For a line such as `url: https://host/TOKEN`, the same line without what may be a secret. `None`
/// for any other line.
pub(super) fn mask_url_line(line: &str) -> Option<String> {
    let (start, url) = line.split_once("url: ")?;
    let (scheme, rest) = url.split_once("://")?;
    let (host, path) = rest.split_at(rest.find(['/', '?'])?);
    let is_token =
        |part: &str| part.len() >= MIN_TOKEN_CHARS && part.contains(|c: char| c.is_ascii_digit());
    let is_secret = path.contains('?') || path.split('/').any(is_token);
    let scheme = scheme.trim_start_matches('"');
    is_secret.then(|| format!("{start}url: {scheme}://{host}/(hidden)"))
}
