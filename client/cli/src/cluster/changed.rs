//! The definitions that a restore has set back, and `cluster accept-restored`.

use crate::exit::CliError;
use crate::{ActorArgs, Output};
use serde_json::{Value, json};
use sojourn_proto::definition_kinds::DefinitionKind;
use sojourn_proto::v1::{ChangeSinceBackup, ChangedDefinition};
use sojourn_sdk::Client;

/// `sojourn cluster accept-restored`.
#[derive(Debug, clap::Args)]
#[command(group(clap::ArgGroup::new("which").required(true).multiple(true)))]
pub struct AcceptRestoredArgs {
    #[command(flatten)]
    by: ActorArgs,
    /// A hook in the workspace; can be repeated
    #[arg(long, value_name = "NAME", group = "which")]
    hook: Vec<String>,
    /// An endpoint in the workspace; can be repeated
    #[arg(long, value_name = "NAME", group = "which")]
    endpoint: Vec<String>,
    /// Every waiting hook and endpoint in all workspaces, including deleted endpoints
    #[arg(long, group = "which", conflicts_with_all = ["hook", "endpoint"])]
    all: bool,
}

fn change_verb(definition: &ChangedDefinition) -> &'static str {
    match definition.change() {
        ChangeSinceBackup::Added => "added",
        ChangeSinceBackup::Deleted => "deleted",
        ChangeSinceBackup::Changed | ChangeSinceBackup::Unspecified => "changed",
    }
}

/// Names a definition, as in `hook payments in workspace shop`.
fn definition_label(definition: &ChangedDefinition) -> String {
    let noun = format!("{} {}", definition.kind, definition.name);
    match definition.workspace.as_str() {
        "*" => noun.trim_end().to_owned(),
        workspace => format!("{} in workspace {workspace}", noun.trim_end()),
    }
}

/// Says in one line how a definition changed after the backup.
pub fn describe_changed_definition(definition: &ChangedDefinition) -> String {
    let subject = definition_label(definition);
    format!("{subject}, {} after the backup", change_verb(definition))
}

/// The definitions as a JSON array.
pub fn changed_definitions_json(definitions: &[ChangedDefinition]) -> Value {
    let each = definitions.iter().map(|one| {
        json!({
            "kind": one.kind,
            "workspace": one.workspace,
            "name": one.name,
            "change": change_verb(one),
            "waiting": one.waiting,
        })
    });
    each.collect()
}

pub(super) async fn accept_restored_definitions(
    args: &AcceptRestoredArgs,
    client: &Client,
    output: &mut Output,
) -> Result<(), CliError> {
    let mut definitions = Vec::new();
    for (kind, names) in
        [(DefinitionKind::Hook, &args.hook), (DefinitionKind::Endpoint, &args.endpoint)]
    {
        definitions.extend(names.iter().map(|name| ChangedDefinition {
            kind: kind.restore_name().to_owned(),
            workspace: client.workspace().to_owned(),
            name: name.clone(),
            ..Default::default()
        }));
    }
    if args.all {
        let status = client.cluster_status().await.map_err(CliError::from_query)?;
        let changed = status.restored.unwrap_or_default().changed;
        definitions.extend(changed.into_iter().filter(|one| one.waiting));
    }

    let accepted = client.cluster_accept_restored(definitions, args.by.name()).await?;
    if output.json() {
        output.value(&json!({ "accepted": changed_definitions_json(&accepted) }));
    } else if accepted.is_empty() {
        output.talk("nothing was waiting for a decision");
    } else {
        for one in &accepted {
            output.talk(format_args!("{} is in use as in the backup", definition_label(one)));
        }
    }
    Ok(())
}
