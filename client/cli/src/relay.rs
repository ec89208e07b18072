//! `relay`: manages the cluster's saved email settings.

mod limit;
mod named;

use super::exit::{CliError, Exit};
use super::{ActorArgs, GlobalOpts, Output, email, prompt};
use serde_json::json;
use sojourn_sdk::wire::email_setup_status::Source;
use sojourn_sdk::wire::{EmailSettings, EmailSetupStatus, NamedRelay};
use sojourn_sdk::{Client, DEADLINE_MAX};

/// How much of standard input is read. The server accepts far less.
const MAX_STDIN_BYTES: u64 = 1 << 20;

/// The flags of `sojourn relay put` that only the default relay has.
const DEFAULT_RELAY_FLAGS: [&str; 3] = ["from", "public_url", "tracking"];

/// `sojourn relay …`.
#[derive(Debug, clap::Subcommand)]
pub enum RelayCommand {
    /// Show the email settings, where they come from, and the named relays
    #[command(visible_alias = "list")]
    Show,
    /// Change the saved settings; those that you omit stay as they are
    #[command(name = "put", visible_alias = "set")]
    Set(Box<SetArgs>),
    /// Limit how many broadcast emails a relay gets in any 24 hours
    Limit(limit::LimitArgs),
    /// Send a test email
    Test {
        /// Recipient
        #[arg(long, value_name = "ADDRESS")]
        to: String,
        /// Named relay to test, instead of the default one
        #[arg(long, value_name = "NAME")]
        name: Option<String>,
    },
    /// Delete a saved relay and its password; without a default relay, no email is sent
    Delete(DeleteArgs),
}

/// `sojourn relay set`.
#[derive(Debug, clap::Args)]
pub struct SetArgs {
    /// Relay, as smtp://HOST:PORT or smtps://HOST:PORT
    #[arg(value_name = "URL")]
    relay: Option<String>,
    /// Default sender: an address, with or without a name
    #[arg(long, value_name = "SENDER")]
    from: Option<String>,
    /// Name to log in to the relay with; empty for no login
    #[arg(long, value_name = "NAME")]
    user: Option<String>,
    /// Ask for a new password, or read it from standard input; implied if the relay or user changes
    #[arg(long)]
    password: bool,
    /// URL at which readers reach this cluster, for links and pictures
    #[arg(long, value_name = "URL")]
    public_url: Option<String>,
    /// Whether to track opens and clicks
    #[arg(long, value_name = "BOOL")]
    tracking: Option<bool>,
    /// Named relay to add or change, instead of the default one
    #[arg(long, value_name = "NAME", conflicts_with_all = DEFAULT_RELAY_FLAGS)]
    name: Option<String>,
    #[command(flatten)]
    named: named::NamedRelayArgs,
    #[command(flatten)]
    actor: ActorArgs,
}

/// `sojourn relay delete`.
#[derive(Debug, clap::Args)]
pub struct DeleteArgs {
    /// Named relay to delete, instead of the default one
    #[arg(long, value_name = "NAME")]
    name: Option<String>,
    #[command(flatten)]
    actor: ActorArgs,
}

pub(super) async fn run(
    command: RelayCommand,
    global: &GlobalOpts,
    output: &mut Output,
) -> Result<Exit, CliError> {
    let client = global.client().await?;
    let status = match command {
        RelayCommand::Show => client.email_setup().await.map_err(CliError::from_query)?,
        RelayCommand::Set(mut args) => match args.name.take() {
            Some(name) => put_named_relay(&client, name, *args, &global.workspace).await?,
            None => put_default_relay(&client, *args).await?,
        },
        RelayCommand::Limit(args) => limit::put(&client, &args).await?,
        RelayCommand::Delete(args) => match &args.name {
            Some(name) => client.delete_named_relay(name, args.actor.name()).await?,
            None => client.delete_email_setup(args.actor.name()).await?,
        },
        RelayCommand::Test { to, name } => {
            let patient = client.with_deadline(DEADLINE_MAX);
            let reply = match name {
                Some(name) => {
                    let status = patient.email_setup().await.map_err(CliError::from_query)?;
                    let relay = named::require_relay(&status, &name)?;
                    patient.test_named_relay(relay, "", &to).await?
                }
                None => patient.test_email_setup(&to).await?,
            };
            if output.json() {
                output.value(&json!({ "reply": reply }));
            }
            output.talk(format_args!(
                "test email sent: {}",
                email::replace_control_characters(&reply)
            ));
            return Ok(Exit::Done);
        }
    };

    print_relay_status(&status, output);
    Ok(Exit::Done)
}

async fn put_default_relay(client: &Client, args: SetArgs) -> Result<EmailSetupStatus, CliError> {
    let status = client.email_setup().await.map_err(CliError::from_query)?;
    let old = status.settings.clone().unwrap_or_default();
    let new = EmailSettings {
        relay: args.relay.unwrap_or_else(|| old.relay.clone()),
        user: args.user.unwrap_or_else(|| old.user.clone()),
        from: args.from.unwrap_or(old.from),
        public_url: args.public_url.unwrap_or(old.public_url),
        tracking: args.tracking.unwrap_or(old.tracking),
    };

    let is_kept = status.has_password && new.relay == old.relay && new.user == old.user;
    let needs_password = args.password || !(new.user.is_empty() || is_kept);
    let password = if needs_password { read_password(&status).await? } else { String::new() };
    Ok(client.put_email_setup(new, &password, args.actor.name()).await?)
}

async fn put_named_relay(
    client: &Client,
    name: String,
    args: SetArgs,
    workspace: &str,
) -> Result<EmailSetupStatus, CliError> {
    let status = client.email_setup().await.map_err(CliError::from_query)?;
    let saved = named::find(&status, &name).cloned().unwrap_or_default();
    let old = saved.relay.unwrap_or_default();
    if workspace != "default" && old.workspaces.is_empty() && !args.named.has_for_workspace_flag() {
        return Err(CliError::failure(format!(
            "--workspace does not limit a relay; add `--for-workspace {workspace}`, or `--for-workspace=` for all workspaces"
        )));
    }

    let new = NamedRelay {
        name,
        url: args.relay.unwrap_or_else(|| old.url.clone()),
        user: args.user.unwrap_or_else(|| old.user.clone()),
        ..args.named.apply_to(old.clone())
    };

    let is_kept = saved.has_password && new.url == old.url && new.user == old.user;
    let needs_password = args.password || !(new.user.is_empty() || is_kept);
    let password = if needs_password { read_password(&status).await? } else { String::new() };
    Ok(client.put_named_relay(new, &password, args.actor.name()).await?)
}

async fn read_password(status: &EmailSetupStatus) -> Result<String, CliError> {
    if status.can_create_key {
        let why = "there is no key to encrypt the password; run `sojourn secret create-key`";
        return Err(CliError::failure(why));
    }
    prompt::read_multiline_secret("Password", MAX_STDIN_BYTES).await
}

fn print_relay_status(status: &EmailSetupStatus, output: &mut Output) {
    let source = match status.source() {
        Source::Unspecified => "none",
        Source::Saved => "saved",
        Source::Configuration => "configuration",
        Source::Inbox => "inbox",
    };
    let settings = status.settings.clone().unwrap_or_default();
    if output.json() {
        return output.value(&json!({
            "source": source,
            "relay": settings.relay,
            "from": settings.from,
            "user": settings.user,
            "public_url": settings.public_url,
            "tracking": settings.tracking,
            "named_relays": named::to_json(status),
            "broadcast_limits": limit::to_json(status),
        }));
    }

    for (name, value) in [
        ("source", source),
        ("relay", settings.relay.as_str()),
        ("from", settings.from.as_str()),
        ("user", settings.user.as_str()),
        ("public URL", settings.public_url.as_str()),
        ("tracking", if settings.tracking { "on" } else { "off" }),
    ] {
        print_setting(name, value, output);
    }
    print_setting("broadcasts", &limit::describe(status, ""), output);
    named::print(status, output);
}

fn print_setting(name: &str, value: &str, output: &mut Output) {
    if !value.is_empty() {
        output.data(format_args!("{name:<12}{value}"));
    }
}
