//! `workspace`: manages workspaces and their quotas.

pub(crate) mod brand;
mod print;
mod restrict;

use super::exit::{CliError, Exit};
use super::{ActorArgs, GlobalOpts, Output, show};
use sojourn_sdk::Client;
use sojourn_sdk::wire::{AllowList, Origins, SetQuotasRequest, Workspace, WorkspaceSettings};

/// `sojourn workspace …`.
#[derive(Debug, clap::Subcommand)]
pub enum WorkspaceCommand {
    /// List the workspaces that you have access to
    List(ListArgs),
    /// Show a workspace's settings, quotas and usage
    Show(NameArgs),
    /// Create a workspace
    Create(CreateArgs),
    /// Change a workspace's settings, company details and brand
    Update(UpdateArgs),
    /// Close a workspace now, and erase its customers after 30 days
    Delete(DeleteArgs),
    /// Reopen a deleted workspace
    Restore(RestoreArgs),
    /// Show or change a workspace's quotas; 0 removes a quota
    Quota(QuotaArgs),
    /// Show or change the senders and destinations that a workspace may use
    ///
    /// Allowing a first sender or destination turns that restriction on, and refuses all others.
    Restrict(restrict::RestrictArgs),
}

/// `sojourn workspace list`.
#[derive(Debug, clap::Args)]
pub struct ListArgs {
    /// Include deleted workspaces
    #[arg(long)]
    deleted: bool,
}

/// An optional workspace name.
#[derive(Debug, clap::Args)]
pub struct NameArgs {
    /// Workspace name; defaults to --workspace
    #[arg(value_name = "NAME")]
    name: Option<String>,
}

impl NameArgs {
    fn or_current<'a>(&'a self, global: &'a GlobalOpts) -> &'a str {
        self.name.as_deref().unwrap_or(&global.workspace)
    }
}

/// `sojourn workspace create NAME`.
#[derive(Debug, clap::Args)]
pub struct CreateArgs {
    /// Permanent name: lower-case letters, digits, _ and -
    #[arg(value_name = "NAME")]
    name: String,
    /// Capture outgoing actions in the inbox instead of sending them; this cannot be changed later
    #[arg(long)]
    sandbox: bool,
    #[command(flatten)]
    settings: SettingsArgs,
    #[command(flatten)]
    actor: ActorArgs,
}

/// `sojourn workspace update`.
#[derive(Debug, clap::Args)]
pub struct UpdateArgs {
    #[command(flatten)]
    name: NameArgs,
    #[command(flatten)]
    settings: SettingsArgs,
    /// Stop accepting events from this website; can be repeated
    #[arg(long, value_name = "URL")]
    remove_origin: Vec<String>,
    /// Stop fetching email attachments from this host; can be repeated
    #[arg(long, value_name = "HOST")]
    remove_attachment_host: Vec<String>,
    /// Stop adding UTM tags to links to this website; can be repeated
    #[arg(long, value_name = "DOMAIN")]
    remove_utm_site: Vec<String>,
    #[command(flatten)]
    actor: ActorArgs,
}

#[derive(Debug, clap::Args)]
struct SettingsArgs {
    /// Display name
    #[arg(long, value_name = "TEXT")]
    title: Option<String>,
    /// Time zone in which daily quotas reset, such as Europe/Amsterdam
    #[arg(long, value_name = "ZONE")]
    time_zone: Option<String>,
    /// Language tag, such as en-GB
    #[arg(long, value_name = "TAG")]
    locale: Option<String>,
    /// Company name
    #[arg(long, value_name = "TEXT")]
    company: Option<String>,
    /// Company's postal address
    #[arg(long, value_name = "TEXT")]
    address: Option<String>,
    /// Company's email address
    #[arg(long, value_name = "ADDRESS")]
    email: Option<String>,
    /// Company's phone number
    #[arg(long, value_name = "NUMBER")]
    phone: Option<String>,
    /// Company's website
    #[arg(long, value_name = "URL")]
    website: Option<String>,
    #[command(flatten)]
    brand: brand::BrandArgs,
    /// Accept events from the pages of this website, such as `https://shop.example`; can be
    /// repeated
    #[arg(long, value_name = "URL")]
    allow_origin: Vec<String>,
    /// Fetch email attachments from this host, such as `files.example.org` or `*.example.org`; can
    /// be repeated
    #[arg(long, value_name = "HOST")]
    allow_attachment_host: Vec<String>,
    /// Add UTM tags to marketing emails' links to this website, such as `shop.example`; can be
    /// repeated
    #[arg(long, value_name = "DOMAIN")]
    utm_site: Vec<String>,
    /// Whether the audit trail records who views customers
    #[arg(long, value_name = "BOOL")]
    audit_reads: Option<bool>,
    /// Whether to record every signal, even if its customer is unknown and nothing uses its type
    #[arg(long, value_name = "BOOL", num_args = 0..=1, default_missing_value = "true")]
    record_everything: Option<bool>,
}

impl SettingsArgs {
    /// The change that these options make to a workspace.
    fn into_settings_update(self, current: Workspace) -> WorkspaceSettings {
        let mut company = current.company.unwrap_or_default();
        let mut company_changed = false;
        for (field, new) in [
            (&mut company.name, self.company),
            (&mut company.address, self.address),
            (&mut company.email, self.email),
            (&mut company.phone, self.phone),
            (&mut company.website, self.website),
        ] {
            if let Some(new) = new {
                *field = new;
                company_changed = true;
            }
        }
        let allowed_origins = (!self.allow_origin.is_empty())
            .then(|| Origins { origins: [current.allowed_origins, self.allow_origin].concat() });
        let attachment_hosts = (!self.allow_attachment_host.is_empty()).then(|| AllowList {
            entries: [current.attachment_hosts, self.allow_attachment_host].concat(),
        });
        let utm_sites = (!self.utm_site.is_empty())
            .then(|| AllowList { entries: [current.utm_sites, self.utm_site].concat() });
        WorkspaceSettings {
            attachment_hosts,
            utm_sites,
            title: self.title,
            time_zone: self.time_zone,
            locale: self.locale,
            company: company_changed.then_some(company),
            brand: self.brand.apply_if_any_given(current.brand.unwrap_or_default()),
            allowed_origins,
            audit_reads: self.audit_reads,
            record_everything: self.record_everything,
            sandbox: None,
        }
    }
}

/// `sojourn workspace delete NAME`.
#[derive(Debug, clap::Args)]
pub struct DeleteArgs {
    /// Workspace name
    #[arg(value_name = "NAME")]
    name: String,
    /// Erase its customers now instead of after 30 days; this cannot be undone
    #[arg(long)]
    erase_now: bool,
    /// Do not ask for confirmation
    #[arg(long, short)]
    yes: bool,
    #[command(flatten)]
    actor: ActorArgs,
}

/// `sojourn workspace restore NAME`.
#[derive(Debug, clap::Args)]
pub struct RestoreArgs {
    /// Workspace name
    #[arg(value_name = "NAME")]
    name: String,
    #[command(flatten)]
    actor: ActorArgs,
}

/// `sojourn workspace quota`.
#[derive(Debug, clap::Args)]
pub struct QuotaArgs {
    #[command(flatten)]
    name: NameArgs,
    /// Moves between stages per day; beyond it, signals and timers wait
    #[arg(long, value_name = "NUMBER")]
    moves_per_day: Option<u64>,
    /// Actions per day; beyond it, actions stay pending
    #[arg(long, value_name = "NUMBER")]
    actions_per_day: Option<u64>,
    /// Signals per second; beyond it, senders are told to retry
    #[arg(long, value_name = "NUMBER")]
    signals_per_second: Option<u64>,
    /// Published journeys
    #[arg(long, value_name = "NUMBER")]
    journeys: Option<u64>,
    /// People with access to the workspace
    #[arg(long, value_name = "NUMBER")]
    people: Option<u64>,
    #[command(flatten)]
    actor: ActorArgs,
}

pub(super) async fn run(
    command: WorkspaceCommand,
    global: &GlobalOpts,
    output: &mut Output,
) -> Result<Exit, CliError> {
    let client = global.client().await?;
    match command {
        WorkspaceCommand::List(args) => {
            let all = client.workspaces(args.deleted).await;
            print::list(&all.map_err(CliError::from_query)?, output);
        }
        WorkspaceCommand::Show(args) => {
            let found = client.get_workspace(args.or_current(global)).await;
            print::details(found.map_err(CliError::from_query)?, output);
        }

        WorkspaceCommand::Create(args) => {
            let settings = WorkspaceSettings {
                sandbox: args.sandbox.then_some(true),
                ..args.settings.into_settings_update(Workspace::default())
            };
            let sets_brand = settings.brand.is_some();
            let created = client.create_workspace(&args.name, settings, args.actor.name()).await?;
            if sets_brand {
                brand::warn_if_logo_is_missing(&client, &created, output).await;
            }

            let result = if args.sandbox {
                "created as a sandbox: `sojourn inbox list` shows what it would have sent"
            } else {
                "created"
            };
            print::change_result(&created, result, output);
        }
        WorkspaceCommand::Update(args) => {
            let updated = update(&client, args, global, output).await?;
            print::change_result(&updated, "updated", output);
        }
        WorkspaceCommand::Delete(args) => delete(&client, &args, output).await?,
        WorkspaceCommand::Restore(args) => {
            let restored = client.restore_workspace(&args.name, args.actor.name());
            print::change_result(&restored.await?, "restored", output);
        }
        WorkspaceCommand::Restrict(args) => restrict::run(&client, args, global, output).await?,

        WorkspaceCommand::Quota(args) => {
            let name = args.name.or_current(global);
            let unchanged = SetQuotasRequest {
                workspace: name.to_owned(),
                actor: args.actor.name().to_owned(),
                ..SetQuotasRequest::default()
            };
            let request = SetQuotasRequest {
                moves_per_day: args.moves_per_day,
                actions_per_day: args.actions_per_day,
                signals_per_second: args.signals_per_second,
                journeys: args.journeys,
                people: args.people,
                ..unchanged.clone()
            };
            if request != unchanged {
                client.set_quotas(request).await?;
            }

            let found = client.get_workspace(name).await;
            print::quotas(&found.map_err(CliError::from_query)?, output);
        }
    }
    Ok(Exit::Done)
}

async fn update(
    client: &Client,
    args: UpdateArgs,
    global: &GlobalOpts,
    output: &mut Output,
) -> Result<Workspace, CliError> {
    let name = args.name.or_current(global);
    let mut current = client
        .get_workspace(name)
        .await
        .map_err(CliError::from_query)?
        .workspace
        .unwrap_or_default();
    for origin in &args.remove_origin {
        let allowed = &mut current.allowed_origins;
        let is_match = |one: &String| one.eq_ignore_ascii_case(origin.trim_end_matches('/'));
        let Some(place) = allowed.iter().position(is_match) else {
            return Err(CliError::failure(format!(
                "{origin} is not an allowed origin of workspace {name}; `sojourn workspace show {name}` lists them"
            )));
        };
        allowed.remove(place);
    }

    for host in &args.remove_attachment_host {
        let listed = &mut current.attachment_hosts;
        let Some(place) = listed.iter().position(|one| one.eq_ignore_ascii_case(host)) else {
            return Err(CliError::failure(format!(
                "{host} is not an attachment host of workspace {name}; `sojourn workspace show {name}` lists them"
            )));
        };
        listed.remove(place);
    }

    for site in &args.remove_utm_site {
        let listed = &mut current.utm_sites;
        let Some(place) = listed.iter().position(|one| one.eq_ignore_ascii_case(site)) else {
            return Err(CliError::failure(format!(
                "{site} is not a UTM site of workspace {name}; `sojourn workspace show {name}` lists them"
            )));
        };
        listed.remove(place);
    }

    let sites = current.utm_sites.clone();
    let origins = current.allowed_origins.clone();
    let entries = current.attachment_hosts.clone();
    let mut settings = args.settings.into_settings_update(current);
    if !args.remove_origin.is_empty() {
        settings.allowed_origins.get_or_insert(Origins { origins });
    }
    if !args.remove_attachment_host.is_empty() {
        settings.attachment_hosts.get_or_insert(AllowList { entries });
    }
    if !args.remove_utm_site.is_empty() {
        settings.utm_sites.get_or_insert(AllowList { entries: sites });
    }
    if settings == WorkspaceSettings::default() {
        return Err(CliError::usage(
            "nothing to change: give at least one option, such as --title",
        ));
    }

    let sets_brand = settings.brand.is_some();
    let updated = client.update_workspace(name, settings, args.actor.name()).await?;
    if sets_brand {
        brand::warn_if_logo_is_missing(client, &updated, output).await;
    }
    Ok(updated)
}

async fn delete(client: &Client, args: &DeleteArgs, output: &mut Output) -> Result<(), CliError> {
    let name = &args.name;
    let question = if args.erase_now {
        format!("Delete workspace {name} and permanently erase all of its customers now?")
    } else {
        format!("Close workspace {name} now, and erase all of its customers in 30 days?")
    };
    if !args.yes {
        match output.confirm(&question) {
            Some(true) => {}
            Some(false) => return Err(CliError::failure("nothing was deleted")),
            None => {
                return Err(CliError::usage(format!(
                    "deleting workspace {name} needs confirmation: add --yes"
                )));
            }
        }
    }

    let deleted = client.delete_workspace(name, args.erase_now, args.actor.name()).await?;
    let result = if args.erase_now {
        "deleted; its customers are being erased".to_owned()
    } else {
        let until = show::time(deleted.erase_at);
        format!("deleted; you can undo this with `sojourn workspace restore {name}` until {until}")
    };
    print::change_result(&deleted, &result, output);
    Ok(())
}
