//! `relay`: manages the cluster's saved email settings.

use super::exit::{CliError, Exit};
use super::{ActorArgs, GlobalOpts, Output, email, prompt};
use serde_json::json;
use sojourn_sdk::DEADLINE_MAX;
use sojourn_sdk::wire::EmailSetupStatus;
use sojourn_sdk::wire::email_setup_status::Source;

/// How much of standard input is read. The server accepts far less.
const MAX_STDIN_BYTES: u64 = 1 << 20;

/// `sojourn relay …`.
#[derive(Debug, clap::Subcommand)]
pub enum RelayCommand {
    /// Show the email settings, and where they come from
    Show,
    /// Change the saved settings; those that you omit stay as they are
    #[command(name = "put", visible_alias = "set")]
    Set(SetArgs),
    /// Send a test email
    Test {
        /// Recipient
        #[arg(long, value_name = "ADDRESS")]
        to: String,
    },
    /// Delete the saved settings and their password; emails are then skipped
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
    #[command(flatten)]
    actor: ActorArgs,
}

/// `sojourn relay delete`.
#[derive(Debug, clap::Args)]
pub struct DeleteArgs {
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
        RelayCommand::Set(args) => {
            let status = client.email_setup().await.map_err(CliError::from_query)?;
            let old = status.settings.unwrap_or_default();
            let new = sojourn_sdk::wire::EmailSettings {
                relay: args.relay.unwrap_or_else(|| old.relay.clone()),
                user: args.user.unwrap_or_else(|| old.user.clone()),
                from: args.from.unwrap_or(old.from),
                public_url: args.public_url.unwrap_or(old.public_url),
                tracking: args.tracking.unwrap_or(old.tracking),
            };

            let is_kept = status.has_password && new.relay == old.relay && new.user == old.user;
            let mut password = String::new();
            if args.password || !(new.user.is_empty() || is_kept) {
                if status.can_create_key {
                    let why =
                        "there is no key to encrypt the password; run `sojourn secret create-key`";
                    return Err(CliError::failure(why));
                }
                password = prompt::multiline_secret("Password", MAX_STDIN_BYTES).await?;
            }
            client.put_email_setup(new, &password, args.actor.name()).await?
        }
        RelayCommand::Delete(args) => client.delete_email_setup(args.actor.name()).await?,
        RelayCommand::Test { to } => {
            let patient = client.with_deadline(DEADLINE_MAX);
            let reply = patient.test_email_setup(&to).await?;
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

    let warning = email::replace_control_characters(&status.exposure_warning);
    print_relay_status(status, output);
    if !warning.is_empty() {
        output.talk(format_args!("warning: {warning}"));
    }
    Ok(Exit::Done)
}

fn print_relay_status(status: EmailSetupStatus, output: &mut Output) {
    let source = match status.source() {
        Source::Unspecified => "none",
        Source::Saved => "saved",
        Source::Configuration => "configuration",
        Source::Inbox => "inbox",
    };
    let settings = status.settings.unwrap_or_default();
    if output.json() {
        return output.value(&json!({
            "source": source,
            "relay": settings.relay,
            "from": settings.from,
            "user": settings.user,
            "public_url": settings.public_url,
            "tracking": settings.tracking,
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
        if !value.is_empty() {
            output.data(format_args!("{name:<12}{value}"));
        }
    }
}
