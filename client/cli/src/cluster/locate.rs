//! `cluster locate`: follows a customer or an execution from its hash to its shard and nodes.

use super::text;
use crate::Output;
use crate::exit::CliError;
use sojourn_journey::data::identifier::ExecutionId;
use sojourn_proto::node_names::NodeNames;
use sojourn_proto::v1;
use sojourn_sdk::internal::{place, slice};
use sojourn_sdk::{Client, ExecutionRef, Identifier, Read};

/// `sojourn cluster locate`.
#[derive(Debug, clap::Args)]
pub struct LocateArgs {
    /// A customer's key or linked identifier as NAME=VALUE, or an execution ID
    #[arg(value_name = "CUSTOMER_OR_EXECUTION", value_parser = parse_target)]
    subject: LocateTarget,
}

#[derive(Clone, Debug)]
enum LocateTarget {
    Customer(Identifier),
    Execution(ExecutionId),
}

fn parse_target(text: &str) -> Result<LocateTarget, String> {
    let Some((name, value)) = text.split_once('=') else {
        return text
            .parse()
            .map(LocateTarget::Execution)
            .map_err(|why| format!("{why}, or NAME=VALUE for a customer"));
    };
    let key = sojourn_journey::data::signal::Identifier::new(name, value)?;
    Ok(LocateTarget::Customer(Identifier::new(key.name, key.value)))
}

/// Looks up the key that the subject is stored under, which a link or a merge can change.
async fn look_up_stored_key(
    client: &Client,
    subject: &LocateTarget,
) -> Result<Option<v1::Identifier>, sojourn_sdk::Error> {
    Ok(match subject {
        LocateTarget::Customer(identifier) => {
            let found = client.customer(identifier, Read::default()).await?;
            found.identifiers.into_iter().next()
        }
        LocateTarget::Execution(id) => {
            let found = client.get(&ExecutionRef::Id(id.to_string()), Read::default()).await?;
            found.execution.and_then(|execution| execution.customer)
        }
    })
}

pub(super) async fn run(
    client: &Client,
    args: &LocateArgs,
    output: &mut Output,
) -> Result<(), CliError> {
    let status = client.cluster_status().await.map_err(CliError::from_query)?;
    let (key, exists) = match look_up_stored_key(client, &args.subject).await {
        Ok(key) => (key.map(Identifier::of_wire), Some(true)),
        Err(error) if error.is_not_found() => {
            output.talk(format_args!("{error}; showing where it would be stored"));
            (None, Some(false))
        }
        // Continue without the lookup: locating a customer is most useful when their shard is down.
        Err(error) => {
            output
                .talk(format_args!("the lookup failed, so this ignores links and merges: {error}"));
            (None, None)
        }
    };

    let hash = match (&key, &args.subject) {
        (Some(key), _) | (None, LocateTarget::Customer(key)) => {
            place(client.workspace(), &key.name, &key.value)
                .ok_or_else(|| CliError::failure(format!("{key} is not a valid customer key")))?
        }
        (None, LocateTarget::Execution(id)) => id.customer,
    };
    let shard = status.shards.get(slice(hash, status.shards.len())).ok_or_else(|| {
        CliError::failure("the cluster has no shards yet; run `sojourn cluster init`")
    })?;
    // The voters are unknown while none of them responds.
    let replicas = if shard.voters.is_empty() { &shard.layout } else { &shard.voters };

    if output.json() {
        output.value(&serde_json::json!({
            "customer": crate::json::identifier_to_json(key.map(|key| key.wire()).as_ref()), "exists": exists,
            "hash": format!("{hash:016x}"), "shard": shard.shard,
            "owner": (shard.owner != 0).then_some(shard.owner), "replicas": replicas,
        }));
        return Ok(());
    }

    let names = NodeNames::from_status(&status);
    let node = |id: &u64| {
        let mut nodes = status.nodes.iter().filter_map(|node| node.info.as_ref());
        match nodes.find(|node| node.id == *id) {
            Some(node) => format!("{} at {}", names.node(*id), node.grpc),
            None => text::node_label_or_placeholder(&names, *id, "none"),
        }
    };

    if let Some(key) = key {
        output.data(format_args!("customer  {key}"));
    }
    let replicas: Vec<String> = replicas.iter().map(node).collect();
    output.data(format_args!("hash      {hash:016x}"));
    output.data(format_args!("shard     {}", shard.shard));
    output.data(format_args!("owner     {}", node(&shard.owner)));
    output.data(format_args!("replicas  {}", replicas.join(", ")));
    Ok(())
}
