//! `customer`: finding customers, and their attributes and consent.

mod accounts;
pub(crate) mod columns;
mod consent;
mod create;
mod downloads;
mod enrol;
mod evidence;
mod import;
mod linking;
mod list;
mod privacy;
mod retention;
mod set;
mod tags;
mod topics;
mod tracking;

use super::exit::{CliError, Exit};
use super::table::{Align, Table};
use super::{ActorArgs, GlobalOpts, Output, json, show};
use sojourn_journey::customers::contact::consent::RESUBSCRIBED_AT;
use sojourn_journey::customers::contact::unclear::UNCLEAR_ENTRY_TIME;
use sojourn_journey::customers::contact::unconfirmed::FORM_ONLY_ATTRIBUTE;
use sojourn_proto::v1;
use sojourn_sdk::{Identifier, Read};

/// `sojourn customer …`.
#[derive(Debug, clap::Subcommand)]
pub enum CustomerCommand {
    /// List customers, or search their identifiers and attributes
    List(list::ListArgs),
    /// Find customers by the start of an identifier
    Find(FindArgs),
    /// Show a customer's identifiers, consent, attributes, audiences and executions
    Show(ShowArgs),
    /// List a customer's messages and what happened to each, newest first
    Messages(crate::messages::MessagesArgs),
    /// List the accounts that a customer belongs to, with their role in each
    Accounts(ShowArgs),
    /// List an account's members and their roles
    Members(accounts::MembersArgs),
    /// Set a customer's attributes
    #[command(visible_alias = "put")]
    Set(set::SetArgs),
    /// Add one customer, or update them if they exist
    ///
    /// Like an import, it lifts no opt-out and starts no journey.
    #[command(visible_alias = "add")]
    Create(create::CreateArgs),
    /// Add or remove tags for some customers, or for an audience's members
    ///
    /// This can start journeys, through the audiences that test the tags. It is safe to run again.
    /// Exits with code 1 if a customer does not exist or has no room for the tags.
    Tag(tags::TagArgs),
    /// List the tags in use, with their numbers of customers
    Tags(tags::ListTagsArgs),
    /// Create or update customers from a contact list
    ///
    /// Shows how the columns are read and how many customers are new, changed and rejected, then
    /// asks for confirmation. It records the file's opt-outs, never lifts one, and starts no
    /// journey. It is safe to run again. Exits with code 1 if any row was rejected.
    Import(Box<import::ImportArgs>),
    /// Enrol the people in a CSV file in a journey
    ///
    /// Sends the journey's entry signal for each row, after showing how the columns are used and
    /// how many people will be contacted. People who are or have been in the journey are skipped,
    /// so it is safe to run again. Exits with code 1 if any row was rejected.
    Enrol(Box<enrol::EnrolArgs>),
    /// Record a customer's opt-out, and suppress their email addresses
    Unsubscribe(ConsentArgs),
    /// Record a customer's explicit consent to be contacted again
    Subscribe(ConsentArgs),
    /// Count the customers who have subscribed, were never asked or have not confirmed
    Consent(consent::SelectionArgs),
    /// Record consent that you collected elsewhere, for an audience, a tag or everyone
    ///
    /// It changes only the customers who were never asked. It lifts no opt-out, confirms no sign-up
    /// and starts no journey, and is safe to run again.
    RecordConsent(consent::RecordConsentArgs),
    /// Show which topics a customer gets, unless they have unsubscribed from everything
    Topics(ShowArgs),
    /// Show whether a customer's opens and clicks are tracked, or record their choice
    Tracking(tracking::TrackingArgs),
    /// Link identifiers of one person, as a signal that carries all of them would
    ///
    /// Exits with code 1 if one of them conflicts. Needs `sojourn identity put`.
    Link(linking::LinkArgs),
    /// Merge two customers, even if their identifiers conflict
    ///
    /// Attributes and executions cannot be separated again, so check the result with --dry-run
    /// first.
    Merge(linking::MergeArgs),
    /// Make a linked identifier a separate customer again
    ///
    /// The identifier keeps its earlier history, the identifiers that were linked through it and a
    /// copy of any opt-out. Executions and attributes stay behind.
    Unlink(linking::UnlinkArgs),
    /// Write everything stored about a customer to stdout, as JSON Lines
    Export(privacy::ExportArgs),
    /// Erase a customer and all of their linked identifiers, and print the receipt
    ///
    /// This cannot be undone. The customer is gone at once, and each node purges its files within a
    /// day. A suppressed address stays suppressed, as a hash. With --file, it prints a result for
    /// each row, and exits with code 1 if any row needs attention.
    Erase(privacy::EraseArgs),
    /// Show the receipt of an erasure
    Erasure(privacy::ErasureArgs),
    /// List the receipts of erasures, newest first
    Erasures(privacy::ErasuresArgs),
    /// Erase customers automatically once they have been inactive for a number of days
    #[command(subcommand)]
    Retention(retention::RetentionCommand),
    /// Delete every customer's signals and ended executions after a number of days
    #[command(subcommand)]
    HistoryRetention(retention::HistoryCommand),
    /// Choose who may download lists of customers
    #[command(subcommand)]
    Downloads(downloads::DownloadsCommand),
}

/// `sojourn customer find`.
#[derive(Debug, clap::Args)]
pub struct FindArgs {
    /// Start of an identifier, such as ada@ or email=ada@
    prefix: String,
    /// Maximum number of customers, up to 100
    #[arg(long, default_value_t = 20, value_name = "N")]
    limit: u32,
}

/// `sojourn customer show`, `accounts` and `topics`.
#[derive(Debug, clap::Args)]
pub struct ShowArgs {
    /// The customer's key or a linked identifier
    #[arg(value_name = "NAME=VALUE")]
    customer: Identifier,
}

/// `sojourn customer subscribe` and `unsubscribe`.
#[derive(Debug, clap::Args)]
pub struct ConsentArgs {
    /// The customer's key or a linked identifier
    #[arg(value_name = "NAME=VALUE")]
    customer: Identifier,
    /// Change only this topic; can be repeated
    #[arg(long)]
    topic: Vec<String>,
    #[command(flatten)]
    actor: ActorArgs,
}

pub(super) async fn run(
    command: CustomerCommand,
    global: &GlobalOpts,
    output: &mut Output,
) -> Result<Exit, CliError> {
    let mut global = global.clone();
    if matches!(
        command,
        CustomerCommand::Enrol(_) | CustomerCommand::Import(_) | CustomerCommand::Erasure(_)
    ) {
        // The server reads the whole file, or searches all history, in one request.
        global.deadline = sojourn_sdk::DEADLINE_MAX;
    }
    let client = global.client().await?;

    match command {
        CustomerCommand::List(args) => list::run(&client, &args, output).await?,
        CustomerCommand::Messages(args) => {
            crate::messages::list_for_customer(&client, args, output).await?
        }
        CustomerCommand::Accounts(args) => {
            accounts::list_accounts(&client, &args.customer, output).await?
        }
        CustomerCommand::Members(args) => accounts::list_members(&client, &args, output).await?,
        CustomerCommand::Create(args) => create::run(&client, args, output).await?,
        CustomerCommand::Tag(args) => tags::change_tags(&client, &args, output).await?,
        CustomerCommand::Tags(args) => tags::list(&client, &args, output).await?,
        CustomerCommand::Set(args) => set::run(&client, args, output).await?,
        CustomerCommand::Enrol(args) => return enrol::run(&client, &args, output).await,
        CustomerCommand::Import(args) => return import::run(&client, &args, output).await,
        CustomerCommand::Find(args) => {
            let found = client.find_customers(&args.prefix, args.limit).await;
            print_search_results(&found.map_err(CliError::from_query)?, output);
        }
        CustomerCommand::Show(args) => {
            let customer = client
                .customer(&args.customer, Read::default())
                .await
                .map_err(CliError::from_query)?;
            if output.json() {
                output.value(&json::customer_to_json(&customer));
            } else {
                output.data(customer_text(&customer));
            }
        }
        CustomerCommand::Topics(args) => {
            let found = client.topics(&args.customer).await;
            topics::print(&found.map_err(CliError::from_query)?, output);
        }
        CustomerCommand::Consent(args) => consent::print_counts(&client, &args, output).await?,
        CustomerCommand::RecordConsent(args) => consent::record(&client, &args, output).await?,
        CustomerCommand::Tracking(args) => tracking::run(&client, &args, output).await?,
        CustomerCommand::Link(args) => linking::link(&client, &args, output).await?,
        CustomerCommand::Merge(args) => linking::merge(&client, &args, output).await?,
        CustomerCommand::Unlink(args) => linking::unlink(&client, &args, output).await?,
        CustomerCommand::Export(args) => privacy::export(&client, &args, output).await?,
        CustomerCommand::Erase(args) => privacy::erase(&client, &args, output).await?,
        CustomerCommand::Erasure(args) => privacy::show_erasure(&client, &args, output).await?,
        CustomerCommand::Erasures(args) => privacy::list_erasures(&client, &args, output).await?,
        CustomerCommand::Retention(command) => {
            retention::run(&client, retention::RetentionTarget::Customers, command, output).await?
        }
        CustomerCommand::HistoryRetention(command) => {
            retention::run(&client, retention::RetentionTarget::History, command.into(), output)
                .await?
        }
        CustomerCommand::Downloads(command) => downloads::run(&client, command, output).await?,
        CustomerCommand::Unsubscribe(args) => set_consent(&client, &args, false, output).await?,
        CustomerCommand::Subscribe(args) => set_consent(&client, &args, true, output).await?,
    }
    Ok(Exit::Done)
}

async fn set_consent(
    client: &sojourn_sdk::Client,
    args: &ConsentArgs,
    subscribed: bool,
    output: &mut Output,
) -> Result<(), CliError> {
    if !args.topic.is_empty() {
        let choices: Vec<_> = args.topic.iter().map(|topic| (topic.as_str(), subscribed)).collect();
        let all = client.set_topics(&args.customer, &choices, args.actor.name()).await?;
        topics::print(&all, output);
        return Ok(());
    }
    let entries = client.set_consent(&args.customer, subscribed, args.actor.name()).await?;
    if output.json() {
        let entries: Vec<_> = entries.iter().map(json::suppression_to_json).collect();
        output.value(&serde_json::json!({ "subscribed": subscribed, "suppressions": entries }));
        return Ok(());
    }
    output.talk(if subscribed { "subscribed" } else { "unsubscribed" });
    for entry in &entries {
        output.talk(suppression_text(entry));
    }
    if !subscribed && !entries.is_empty() {
        output.talk(
            "note: this also opts out anyone who shares their email address, such as a relative",
        );
    }
    Ok(())
}

fn identifiers_text(identifiers: &[v1::Identifier]) -> String {
    identifiers.iter().map(|i| show::identifier(Some(i))).collect::<Vec<_>>().join(", ")
}

fn print_search_results(found: &v1::FindCustomersResponse, output: &mut Output) {
    if output.json() {
        for customer in &found.customers {
            output.line(&json::found_customer_to_json(customer));
        }
    } else if found.customers.is_empty() {
        output.talk("no customers");
    } else {
        let mut table = Table::new(&[("customer", Align::Left), ("journeys", Align::Right)]);
        for customer in &found.customers {
            let names = identifiers_text(&customer.identifiers);
            table.row([names, customer.inside.to_string()]);
        }
        output.data(table);
    }
    if found.more {
        output.talk("there may be more: use a longer prefix, or raise --limit");
    }
    output.warn_missing_shards(&found.missing_shards);
}

fn consent_text(consent: Option<&v1::CustomerConsent>) -> String {
    let Some(consent) = consent else {
        return "consent is unknown, because a node is out of date".to_owned();
    };
    let state = consent.state();
    let is_from_form = consent.evidence.as_ref().is_some_and(|one| !one.form.is_empty());
    let status = match (consent.unsubscribed_at, consent.resubscribed_at) {
        _ if state == v1::ConsentState::NoConsent => "no consent given".to_owned(),
        _ if state == v1::ConsentState::Pending => "pending confirmation".to_owned(),
        (Some(at), _) if consent.phone_only && at == UNCLEAR_ENTRY_TIME.0 => {
            "no consent given to texts".to_owned()
        }
        (at @ Some(_), _) if consent.phone_only => {
            format!("unsubscribed from texts since {}", show::time(at))
        }
        (at @ Some(_), _) => format!("unsubscribed since {}", show::time(at)),
        (None, at @ Some(_)) if is_from_form => format!("subscribed since {}", show::time(at)),
        (None, at @ Some(_)) => format!("resubscribed since {}", show::time(at)),
        (None, None) if state == v1::ConsentState::Subscribed => "subscribed".to_owned(),
        (None, None) if state == v1::ConsentState::NotAsked => {
            "not asked for consent, and not unsubscribed".to_owned()
        }
        (None, None) => "not unsubscribed".to_owned(),
    };
    let blocks = consent.blocks.iter().map(suppression_text);
    Vec::from_iter([status].into_iter().chain(blocks)).join("; ")
}

fn suppression_text(entry: &v1::Suppression) -> String {
    let reason = show::suppression_reason(entry);
    format!("{} is on the suppression list ({reason})", entry.address)
}

fn customer_text(customer: &v1::GetCustomerResponse) -> String {
    let mut lines = vec![identifiers_text(&customer.identifiers)];
    let links = customer.links.iter().map(linking::link_text);
    let conflicts = customer.conflicts.iter().map(linking::conflict_text);
    lines.extend(links.chain(conflicts).map(|line| format!("  {line}")));

    lines.push(format!("  {}", consent_text(customer.consent.as_ref())));
    lines.extend(customer.consent.iter().flat_map(evidence::consent_evidence_lines));
    lines.extend(customer.broadcast_check.iter().map(|check| format!("  {}", check.explanation)));
    let is_left_out = customer.broadcast_check.as_ref().is_some_and(|check| !check.receives);
    lines.extend(customer.tracking.as_deref().and_then(tracking::summary_line));
    lines.extend(customer.email_check.iter().map(|check| match check.delayed_until {
        _ if !check.code.is_empty() => format!("  cannot be emailed: {}", check.reason),
        None if is_left_out => "  can be emailed by journeys".to_owned(),
        None => "  can be emailed".to_owned(),
        at => format!("  can be emailed from {}", show::time(at)),
    }));

    // The lines about consent say what these mean. Scripts look for `unsubscribed`, so it stays.
    let internal = [RESUBSCRIBED_AT, FORM_ONLY_ATTRIBUTE];
    let is_explained = |name: &str| customer.consent.is_some() && internal.contains(&name);
    for (name, attribute) in customer.attributes.iter().filter(|(name, _)| !is_explained(name)) {
        let value = show::value(attribute.value.as_ref());
        // A value that only fills a gap has no time.
        lines.push(match attribute.occurred {
            0 => format!("  {name}: {value}"),
            at => format!("  {name}: {value}, since {}", show::time(Some(at))),
        });
    }
    lines.extend(accounts::summary_lines(customer));
    for membership in customer.audiences.iter().filter(|m| m.member) {
        let since = show::time(Some(membership.since));
        lines.push(format!("  in audience {} since {since}", membership.audience));
    }
    for entry in &customer.waiting_entries {
        let since = show::time(Some(entry.since));
        lines.push(format!("  waiting to enter {} since {since}", entry.journey));
    }

    for run in &customer.runs {
        let outcome = run.outcome.as_ref();
        lines.push(format!(
            "  {} {}, version {}: {}{}",
            run.journey,
            run.execution,
            run.version,
            show::status_name(run.status),
            outcome.map_or_else(String::new, |o| format!(" ({o})"))
        ));
    }
    lines.join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn consent_is_unknown_unless_the_server_reports_it() {
        let text = |unsubscribed_at, resubscribed_at| {
            consent_text(Some(&v1::CustomerConsent {
                unsubscribed_at,
                resubscribed_at,
                ..Default::default()
            }))
        };
        assert_eq!(text(None, None), "not unsubscribed");
        assert!(text(None, Some(1)).starts_with("resubscribed since"));
        assert!(text(Some(2), Some(1)).starts_with("unsubscribed since"));
        assert!(consent_text(None).starts_with("consent is unknown"));
        assert!(json::customer_to_json(&Default::default())["consent"].is_null());
    }
}
