//! `Restrictions.Set`, which changes a workspace's allowed senders and destinations.

use super::WorkspacesService;
use sojourn_engine::actions::restrictions::{
    AllowedSenders, Destination, Destinations, parse_sender_entry,
};
use sojourn_engine::catalog::CatalogState;
use sojourn_journey::language::endpoint::Definition;
use sojourn_journey::problem::shorten;
use sojourn_node_journeys::executions::run_blocking_read;
use sojourn_node_journeys::journeys::endpoints::definition::destination_urls;
use sojourn_node_runtime::access;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::errors::invalid_field;
use sojourn_node_runtime::fields::validate_workspace;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::workspaces;
use sojourn_proto::stored::workspace_change::Kind;
use sojourn_proto::v1::{self, AllowList, AllowListChange, Workspace};
use tonic::Status;

/// The most entries of a list.
const MAX_LIST_ENTRIES: usize = 200;
/// The most bytes of an entry.
const MAX_ENTRY_BYTES: usize = 320;
const PROXY_VARIABLES: [&str; 3] = ["HTTPS_PROXY", "HTTP_PROXY", "ALL_PROXY"];

impl WorkspacesService {
    pub(super) async fn restrict(
        &self,
        call: &CallContext,
        request: &v1::SetRestrictionsRequest,
    ) -> Result<v1::SetRestrictionsResponse, Status> {
        let name = validate_workspace(&request.workspace)?;
        let restrict = |state: &CatalogState| {
            // Restricting a mistyped name would leave the intended workspace open.
            if !workspaces::exists(&self.api, state, name) {
                return Err(access::workspace_not_found(name));
            }

            let mut record = self.find_active(state, name)?;
            if let Some(change) = &request.senders {
                apply_list_change(&mut record.allowed_senders, change, parse_sender_entry)
                    .map_err(|why| invalid_field("senders", why))?;
            }
            if let Some(change) = &request.destinations {
                let normalize = |text: &str| Destination::parse(text).map(|one| one.to_string());
                apply_list_change(&mut record.allowed_destinations, change, normalize)
                    .map_err(|why| invalid_field("destinations", why))?;
            }
            Ok(record)
        };

        let record = if request.dry_run {
            restrict(&self.api.catalog.state())?
        } else {
            (self.put(call, &request.actor, Kind::Restrictions, restrict)).await?
        };
        let api = self.api.clone();
        run_blocking_read(move || {
            Ok(v1::SetRestrictionsResponse {
                warnings: [blocked_senders(&api, &record), blocked_endpoints(&api, &record)]
                    .concat(),
                workspace: Some(record),
            })
        })
        .await
    }
}

fn apply_list_change(
    list: &mut Option<AllowList>,
    change: &AllowListChange,
    normalize: impl Fn(&str) -> Result<String, String>,
) -> Result<(), String> {
    let edits = change.clear || !change.add.is_empty() || !change.remove.is_empty();
    match (change.unrestricted, edits) {
        (true, true) => return Err("a list cannot be both changed and turned off".to_owned()),
        (true, false) => *list = None,
        (false, false) => {}
        (false, true) => {
            let too_many = || format!("a list can have at most {MAX_LIST_ENTRIES} entries");
            if change.add.len().max(change.remove.len()) > MAX_LIST_ENTRIES {
                return Err(too_many());
            }
            let read = |text: &String| {
                let entry = if text.len() <= MAX_ENTRY_BYTES {
                    normalize(text.trim())
                } else {
                    Err(format!("expected at most {MAX_ENTRY_BYTES} bytes"))
                };
                entry.map_err(|why| format!("{:?} is not valid: {why}", shorten(text)))
            };

            let entries = &mut list.get_or_insert_default().entries;
            for text in &change.remove {
                let entry = read(text)?;
                if !entries.contains(&entry) {
                    return Err(format!("{entry} is not on the list"));
                }
                entries.retain(|one| *one != entry);
            }
            if change.clear {
                entries.clear();
            }
            for text in &change.add {
                entries.push(read(text)?);
            }

            entries.sort();
            entries.dedup();
            if entries.len() > MAX_LIST_ENTRIES {
                return Err(too_many());
            }
        }
    }
    Ok(())
}

fn blocked_senders(api: &ApiContext, record: &Workspace) -> Vec<String> {
    let senders = AllowedSenders::for_workspace(record);
    let configured = api.actions.relay_for(&record.name);
    let relay = configured.as_deref();
    let library = api.actions.templates(&record.name);
    let default = relay.filter(|_| senders.default_sender_problem(relay).is_some()).map(|relay| {
        let from = &relay.from().email;
        format!(
            "the default sender {from} is not allowed, so emails without their own `From` will fail"
        )
    });
    let templates = library.all().filter_map(|saved| {
        let why = senders.template_problem(&library, saved, relay)?;
        Some(format!("template {}: {why}", saved.name))
    });
    default.into_iter().chain(templates).collect()
}

fn blocked_endpoints(api: &ApiContext, record: &Workspace) -> Vec<String> {
    let view = api.catalog.newest_view();
    let plain = Definition::default();
    let mut warnings = Vec::new();
    let is_set = |name: &str| std::env::var_os(name).is_some_and(|value| !value.is_empty());
    let has_proxy = |name: &&str| is_set(name) || is_set(&name.to_ascii_lowercase());
    if record.allowed_destinations.is_some() && PROXY_VARIABLES.iter().any(has_proxy) {
        warnings.push(
            "the server has an HTTP proxy, but a workspace with allowed destinations connects directly".to_owned(),
        );
    }
    let Some(space) = view.workspace(&record.name) else {
        return warnings;
    };
    for (name, endpoint) in &space.endpoints {
        let definition = space.definitions.get(name).map_or(&plain, |known| &**known);
        for (_, url) in destination_urls(endpoint, definition) {
            let problem = match Destinations::check(record, &url) {
                Ok(allowed) => allowed.and_then(|allowed| allowed.unresolved_host_warning(&url)),
                Err(why) => Some(why),
            };
            warnings.extend(problem.map(|why| format!("endpoint {name}: {why}")));
        }
    }
    warnings.dedup();
    warnings
}
