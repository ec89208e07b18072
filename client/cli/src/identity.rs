//! `identity`: manages the settings that link one person's identifiers, and their conflicts.

use super::exit::{CliError, Exit};
use super::table::{Align, Table};
use super::{ActorArgs, GlobalOpts, Output, json, show};
use crate::pager::Pager;
use serde_json::{Value, json};
use sojourn_proto::v1;
use sojourn_sdk::{Client, DEADLINE_MAX, Identifier};

/// `sojourn identity …`.
#[derive(Debug, clap::Subcommand)]
pub enum IdentityCommand {
    /// Declare which identifiers belong to one person, and start linking them
    ///
    /// From then on, a signal that carries several of them merges their customers. A later `put`
    /// replaces the flags and may append names, but it cannot remove or reorder names.
    Put(PutArgs),
    /// Show the identity settings
    Show,
    /// List identifiers that were not linked because they belong to someone else
    Conflicts,
    /// List customers in whom a hook has joined two accounts
    ///
    /// In 0.4.0, merging two contacts in an application such as a CRM also merged their customers,
    /// even if they had different values of a stronger identifier. This command changes nothing.
    Joined,
    /// Link the identifiers that signals carried before `identity put`
    ///
    /// Without --yes, this only counts them. It is safe to interrupt and repeat.
    Backfill(BackfillArgs),
}

/// `sojourn identity put`.
#[derive(Debug, clap::Args)]
pub struct PutArgs {
    /// Identifier names, strongest first, such as: crm_id email visitor
    #[arg(required = true, value_name = "NAME", value_delimiter = ',')]
    names: Vec<String>,
    #[command(flatten)]
    flags: IdentifierRuleArgs,
    #[command(flatten)]
    actor: ActorArgs,
}

/// The flags that refine a list of identifier names.
#[derive(Debug, clap::Args)]
pub(crate) struct IdentifierRuleArgs {
    /// An identifier that several people may use, such as a browser's visitor ID; can be repeated
    #[arg(long, value_name = "NAME", value_delimiter = ',')]
    shared: Vec<String>,
    /// A value that identifies nobody, such as email=none@example.com; can be repeated
    #[arg(long, value_name = "NAME=VALUE")]
    ignore: Vec<Identifier>,
}

impl IdentifierRuleArgs {
    /// The settings that these flags and `names` describe.
    pub(crate) fn settings(&self, names: &[String]) -> v1::IdentitySettings {
        v1::IdentitySettings {
            names: names.to_vec(),
            shared: self.shared.clone(),
            ignored: self.ignore.iter().map(Identifier::wire).collect(),
        }
    }
}

/// `sojourn identity backfill`.
#[derive(Debug, clap::Args)]
pub struct BackfillArgs {
    /// Link the identifiers; merged customers' journeys may move and send messages
    #[arg(long, short)]
    yes: bool,
}

pub(super) async fn run(
    command: IdentityCommand,
    global: &GlobalOpts,
    output: &mut Output,
) -> Result<Exit, CliError> {
    let client = global.client().await?;
    match command {
        IdentityCommand::Put(args) => put(&client, &args, output).await?,
        IdentityCommand::Show => show_settings(&client, output).await?,
        IdentityCommand::Conflicts => list_conflicts(&client, output).await?,
        IdentityCommand::Joined => list_joined_accounts(&client, output).await?,
        IdentityCommand::Backfill(args) => backfill(&client, args.yes, output).await?,
    }
    Ok(Exit::Done)
}

/// Saves the settings, and fails unless every shard uses them.
pub(super) async fn save(
    client: &Client,
    settings: v1::IdentitySettings,
    actor: &str,
    output: &mut Output,
) -> Result<v1::PutIdentitySettingsResponse, CliError> {
    let saved = client.put_identity(settings, actor).await?;
    for warning in &saved.warnings {
        output.talk(format_args!("warning: {warning}"));
    }
    if !saved.lagging.is_empty() {
        let text = format!(
            "the settings were saved, but {} shards do not use them yet; repeat the command to wait for them",
            saved.lagging.len()
        );
        return Err(CliError::new(Exit::Unknown, text));
    }
    Ok(saved)
}

async fn put(client: &Client, args: &PutArgs, output: &mut Output) -> Result<(), CliError> {
    let saved = save(client, args.flags.settings(&args.names), args.actor.name(), output).await?;
    let settings = saved.settings.unwrap_or_default();
    if output.json() {
        let mut value = settings_json(&settings);
        value["unchanged"] = saved.unchanged.into();
        output.value(&value);
    } else if saved.unchanged {
        output.talk("the identity settings are unchanged");
    } else {
        output.talk(format_args!(
            "linking {}; `sojourn identity backfill` counts what earlier signals left unlinked",
            settings.names.join(", ")
        ));
    }
    Ok(())
}

fn settings_json(settings: &v1::IdentitySettings) -> Value {
    json!({
        "names": settings.names,
        "shared": settings.shared,
        "ignored": json::identifiers_to_json(&settings.ignored),
    })
}

async fn show_settings(client: &Client, output: &mut Output) -> Result<(), CliError> {
    let found = client.identity().await.map_err(CliError::from_query)?;
    match (found.settings, output.json()) {
        (None, true) => output.value(&Value::Null),
        (None, false) => {
            output
                .talk("identifiers are not linked; `sojourn identity put NAME…` turns linking on");
        }
        (Some(settings), true) => {
            let mut value = settings_json(&settings);
            value["actor"] = found.actor.into();
            value["saved_at"] = json::time_to_json(Some(found.saved_at));
            output.value(&value);
        }

        (Some(settings), false) => {
            let mut table = Table::new(&[
                ("rank", Align::Right),
                ("identifier", Align::Left),
                ("shared", Align::Left),
                ("ignored values", Align::Left),
            ]);
            for (rank, name) in (1..).zip(&settings.names) {
                let ignored: Vec<&str> = settings
                    .ignored
                    .iter()
                    .filter(|i| i.name == *name)
                    .map(|i| i.value.as_str())
                    .collect();
                let is_shared = settings.shared.contains(name);
                table.row([
                    show::count(rank),
                    name.clone(),
                    if is_shared { "yes" } else { "no" }.to_owned(),
                    ignored.join(", "),
                ]);
            }
            output.data(table);
        }
    }
    Ok(())
}

async fn list_conflicts(client: &Client, output: &mut Output) -> Result<(), CliError> {
    let fetch = |token: String| async move { client.conflicts(&token).await };
    let mut all = Vec::new();
    let mut pager = Pager::for_query();
    while let Some(page) = pager.next(fetch).await? {
        all.extend(page.conflicts);
    }
    all.sort_by_key(|conflict| conflict.at);

    if output.json() {
        for conflict in &all {
            output.line(&json::conflict_to_json(conflict));
        }
    } else if all.is_empty() {
        output.talk("no conflicts");
    } else {
        let headings = ["identifier", "belongs to", "also sent for", "since", "reason"];
        let mut table = Table::new(&headings.map(|heading| (heading, Align::Left)));
        for conflict in all {
            table.row([
                show::identifier(conflict.identifier.as_ref()),
                show::identifier(conflict.owner.as_ref()),
                show::identifier(conflict.customer.as_ref()),
                show::time(Some(conflict.at)),
                conflict.reason,
            ]);
        }
        output.data(table);
    }
    Ok(())
}

async fn list_joined_accounts(client: &Client, output: &mut Output) -> Result<(), CliError> {
    let fetch = |token: String| async move { client.joined_accounts(&token).await };
    let mut merges = Vec::new();
    let mut pager = Pager::for_query();
    while let Some(page) = pager.next(fetch).await? {
        merges.extend(page.merges);
    }
    merges.sort_by_key(|merge| merge.link.as_ref().map(|link| link.at));

    if output.json() {
        for merge in &merges {
            output.line(&json::joined_accounts_to_json(merge));
        }
        return Ok(());
    }
    if merges.is_empty() {
        output.talk("no hook has joined two accounts");
        return Ok(());
    }

    let headings = ["account", "joined with", "at", "by", "to separate, unlink"];
    let mut table = Table::new(&headings.map(|heading| (heading, Align::Left)));
    for merge in merges {
        let link = merge.link.unwrap_or_default();
        let signal_type = match link.cause {
            Some(v1::identifier_link::Cause::Signal(signal)) => signal.r#type,
            _ => String::new(),
        };
        table.row([
            show::identifier(merge.accounts.first()),
            show::identifier(merge.accounts.last()),
            show::time(Some(link.at)),
            signal_type,
            show::identifier(link.identifier.as_ref()),
        ]);
    }
    output.data(table);
    output.talk(
        "`sojourn customer unlink` separates two accounts, but their executions and attributes stay with the first",
    );
    Ok(())
}

async fn backfill(client: &Client, apply: bool, output: &mut Output) -> Result<(), CliError> {
    let client = &client.with_deadline(DEADLINE_MAX);
    let fetch = |token: String| async move { client.backfill(apply, &token).await };
    let mut total = v1::BackfillResponse::default();
    let mut pager = Pager::for_mutation();
    while let Some(page) = pager.next(fetch).await? {
        total.customers += page.customers;
        total.identifiers += page.identifiers;
        total.linked += page.linked;
        total.conflicts += page.conflicts;
    }

    if output.json() {
        output.value(&json!({
            "applied": apply, "customers": total.customers, "identifiers": total.identifiers,
            "linked": total.linked, "conflicts": total.conflicts,
        }));
        return Ok(());
    }

    let customers = show::count(total.customers);
    if apply {
        let linked = show::count(total.linked);
        let conflicts = show::count(total.conflicts);
        output.data(format_args!(
            "customers: {customers}, identifiers linked: {linked}, conflicts: {conflicts}"
        ));
        if total.conflicts > 0 {
            output.talk("`sojourn identity conflicts` lists the conflicts");
        }
    } else {
        let identifiers = show::count(total.identifiers);
        output.data(format_args!("customers: {customers}, identifiers to link: {identifiers}"));
        if total.identifiers > 0 {
            output.talk("nothing was changed; add --yes to link them");
        }
    }
    Ok(())
}
