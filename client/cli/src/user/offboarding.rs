//! The `user` commands that take away a person's access.

use super::{PersonArgs, print_person, to_json};
use crate::exit::CliError;
use crate::table::{Align, Table};
use crate::{GlobalOpts, Output};
use serde_json::{Value, json};
use sojourn_sdk::Client;
use sojourn_sdk::wire::{Offboarding, OffboardingItem, RemovePersonRequest, RemovePersonResponse};

/// The commands that take away access.
#[derive(Debug, clap::Subcommand)]
pub enum OffboardingCommand {
    /// Remove a person from the workspace, and delete their account if they are in no other
    ///
    /// Also ends their scheduled reports, their alert emails and the invitations that they issued.
    /// Lists their tasks, and the tokens that they created.
    #[command(visible_alias = "delete")]
    Remove {
        #[command(flatten)]
        person: PersonArgs,
        /// Remove them from all workspaces
        #[arg(long)]
        delete_account: bool,
        /// Revoke the tokens that they created for service accounts
        #[arg(long)]
        revoke_tokens: bool,
        /// Show what would happen, without changing anything
        #[arg(long)]
        dry_run: bool,
    },
    /// Block a person in every workspace, but keep their account and profiles
    ///
    /// Ends their sessions and the invitations that they issued. They get no reports or alerts
    /// until you enable them again.
    Disable {
        #[command(flatten)]
        person: PersonArgs,
        /// Revoke the tokens that they created for service accounts
        #[arg(long)]
        revoke_tokens: bool,
    },
    /// Let a disabled person log in again
    Enable(PersonArgs),
    /// Log a person out everywhere
    EndSessions {
        #[command(flatten)]
        person: PersonArgs,
        /// End only this session, as listed by `sojourn user sessions PERSON`
        #[arg(long, value_name = "ID")]
        session: Option<String>,
    },
    /// Turn off the one-time codes of a person who has lost their device, and end their sessions
    ResetCodes(PersonArgs),
}

pub(super) async fn run(
    command: OffboardingCommand,
    global: &GlobalOpts,
    output: &mut Output,
) -> Result<(), CliError> {
    let client = super::client_with_long_deadline(global).await?;
    match command {
        OffboardingCommand::Remove {
            person: PersonArgs { person, place },
            delete_account,
            revoke_tokens,
            dry_run,
        } => {
            let request = RemovePersonRequest {
                workspace: place.name(global).to_owned(),
                person,
                delete_account,
                revoke_tokens,
            };
            let response = if dry_run {
                client.preview_removal(request.clone()).await.map_err(CliError::from_query)?
            } else {
                client.offboard_person(request.clone()).await?
            };
            report_removal(&client, &request, &response, dry_run, output).await;
        }

        OffboardingCommand::Disable { person: PersonArgs { person, place }, revoke_tokens } => {
            let disabled =
                client.disable_person(place.name(global), &person, revoke_tokens).await?;
            let person = disabled.person.unwrap_or_default();
            let offboarding = disabled.offboarding.unwrap_or_default();
            if output.json() {
                let mut value = offboarding_json(&offboarding, &disabled.unconfirmed_nodes);
                value["person"] = to_json(&person);
                output.value(&value);
            } else {
                output.talk(format_args!("disabled {} and ended their sessions", person.email));
                print_offboarding(&offboarding, false, output);
            }
            warn_unconfirmed_nodes(&client, &disabled.unconfirmed_nodes, output).await;
        }

        OffboardingCommand::Enable(PersonArgs { person, place }) => {
            let person = client.enable_person(place.name(global), &person).await?;
            if output.json() {
                print_person(&person, output)
            } else {
                output.talk(format_args!("enabled {}", person.email))
            }
        }

        OffboardingCommand::EndSessions { person: PersonArgs { person, place }, session } => {
            let ended =
                client.end_sessions_of(place.name(global), &person, session.as_deref()).await?;
            if ended.ended == 0 && session.is_some() {
                return Err(CliError::failure(format!(
                    "{person} has no such session; list theirs with `sojourn user sessions {person}`"
                )));
            }
            if output.json() {
                output.value(
                    &json!({ "ended": ended.ended, "unconfirmed_nodes": ended.unconfirmed_nodes }),
                );
            } else {
                output.talk(format_args!("sessions ended: {}", ended.ended));
            }
            warn_unconfirmed_nodes(&client, &ended.unconfirmed_nodes, output).await;
        }

        OffboardingCommand::ResetCodes(PersonArgs { person, place }) => {
            let person = client.reset_one_time_codes(place.name(global), &person).await?;
            if output.json() {
                print_person(&person, output)
            } else {
                output.talk(format_args!(
                    "turned off the one-time codes of {} and ended their sessions",
                    person.email
                ))
            }
        }
    }
    Ok(())
}

async fn report_removal(
    client: &Client,
    request: &RemovePersonRequest,
    response: &RemovePersonResponse,
    dry_run: bool,
    output: &mut Output,
) {
    let offboarding = response.offboarding.clone().unwrap_or_default();
    if output.json() {
        let mut value = offboarding_json(&offboarding, &response.unconfirmed_nodes);
        value["account_deleted"] = response.account_deleted.into();
        value["has_other_access"] = response.has_other_access.into();
        value["remaining_workspaces"] = json!(response.remaining_workspaces);
        value["provider"] = json!(Some(&response.provider).filter(|name| !name.is_empty()));
        value["dry_run"] = dry_run.into();
        output.value(&value);
    } else {
        let person = &request.person;
        let place = &request.workspace;
        output.talk(match (response.account_deleted, dry_run) {
            (true, false) => format!("deleted the account of {person}"),
            (true, true) => format!("would delete the account of {person}"),
            (false, false) => format!("removed {person} from {place}"),
            (false, true) => format!("would remove {person} from {place}"),
        });
        print_offboarding(&offboarding, dry_run, output);

        if !response.remaining_workspaces.is_empty() {
            output.talk(format_args!(
                "warning: they still have access to {} and stay logged in; to cut them off everywhere, use \
                 `sojourn user disable` or `sojourn user remove --delete-account`",
                response.remaining_workspaces.join(", ")
            ));
        } else if response.has_other_access {
            output.talk("they still have access to another workspace, and stay logged in there");
        }
        if !response.provider.is_empty() {
            output.talk(format_args!(
                "warning: they get access again at their next login while a rule of {} matches them; remove them there too",
                response.provider
            ));
        }
    }

    warn_unconfirmed_nodes(client, &response.unconfirmed_nodes, output).await;
}

fn print_offboarding(offboarding: &Offboarding, dry_run: bool, output: &mut Output) {
    let ended = if dry_run { "would end" } else { "ended" };
    let tokens = match (offboarding.tokens_revoked, dry_run) {
        (false, _) => "still valid",
        (true, false) => "revoked",
        (true, true) => "would be revoked",
    };

    let mut table =
        Table::new(&["item", "workspace", "name", "state"].map(|title| (title, Align::Left)));
    for (kind, items, state) in [
        ("scheduled report", &offboarding.reports, ended),
        ("alert emails", &offboarding.alerts, ended),
        ("invitation", &offboarding.invitations, ended),
        ("token", &offboarding.tokens, tokens),
        ("task", &offboarding.tasks, "still assigned"),
        ("journey", &offboarding.journeys, "still names them"),
        ("external report", &offboarding.external_reports, "still sent"),
    ] {
        for item in items {
            let name = match item.title.as_str() {
                "" => item.id.clone(),
                title => format!("{} ({title})", item.id),
            };
            table.row([kind.to_owned(), item.workspace.clone(), name, state.to_owned()]);
        }
    }
    if !table.is_empty() {
        output.data(table);
    }

    if !offboarding.tokens.is_empty() && !offboarding.tokens_revoked {
        output.talk(if dry_run {
            "add --revoke-tokens to revoke the tokens that they created"
        } else {
            "warning: they may have copies of the tokens that they created; run `sojourn token rotate ID` or \
             `sojourn token revoke ID`"
        });
    }
    if !offboarding.journeys.is_empty() {
        output.talk("name someone else in these journeys, because emails and new tasks for this person fail with an incident");
    }
    if !offboarding.external_reports.is_empty() {
        output
            .talk("if an external address is theirs, remove it with `sojourn dashboard schedule`");
    }
    if !offboarding.tasks.is_empty() {
        output.talk("reassign their tasks with `sojourn task claim ID --to WHO`");
    }
    if offboarding.tasks_incomplete {
        output.talk("they may have more tasks; list them with `sojourn task list --of EMAIL`");
    }
}

fn offboarding_json(offboarding: &Offboarding, unconfirmed_nodes: &[u64]) -> Value {
    let all = |items: &[OffboardingItem], each: fn(&OffboardingItem) -> Value| -> Value {
        items.iter().map(each).collect()
    };
    json!({
        "reports": all(&offboarding.reports, |i| json!({ "workspace": i.workspace, "dashboard": i.id })),
        "alerts": all(&offboarding.alerts, |i| json!({ "workspace": i.workspace })),
        "invitations": all(&offboarding.invitations, |i| json!({ "workspace": i.workspace, "email": i.id })),
        "tokens": all(&offboarding.tokens, |i| json!({ "workspace": i.workspace, "id": i.id, "account": i.title })),
        "tokens_revoked": offboarding.tokens_revoked,
        "tasks": all(&offboarding.tasks, |i| json!({ "workspace": i.workspace, "id": i.id, "title": i.title })),
        "journeys": all(&offboarding.journeys, |i| json!({ "workspace": i.workspace, "journey": i.id })),
        "external_reports": all(&offboarding.external_reports, |i| json!({ "workspace": i.workspace, "dashboard": i.id, "to": i.title })),
        "tasks_incomplete": offboarding.tasks_incomplete,
        "unconfirmed_nodes": unconfirmed_nodes,
    })
}

async fn warn_unconfirmed_nodes(client: &Client, nodes: &[u64], output: &mut Output) {
    if nodes.is_empty() {
        return;
    }
    let names = crate::cluster::node_names(client).await;
    for node in nodes {
        let node = names.node(*node);
        output.talk(format_args!(
            "warning: {node} has not confirmed this, and may admit them until it reconnects"
        ));
    }
}
