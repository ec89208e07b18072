//! `broadcast`: sends one email to each member of an audience.

mod content;
mod draft;
mod print;
mod sent;
mod subject_test;

use crate::audience::reach::{self, retry_until_ready};
use crate::exit::{CliError, Exit};
use crate::{ActorArgs, GlobalOpts, Output, batch, json, show};
use sojourn_proto::v1::{self, BroadcastState};
use sojourn_sdk::Client;

/// From this duration on, the review also says when the last email would go.
const LONG_SECONDS: u64 = 3_600;

/// `sojourn broadcast …`.
#[derive(Debug, clap::Subcommand)]
pub enum BroadcastCommand {
    /// Count whom an email would reach and, with --at-most, send or schedule it
    Send(Box<SendArgs>),
    /// Save, list, show and delete drafts
    #[command(subcommand)]
    Draft(draft::DraftCommand),
    /// Copy a broadcast or draft to a new draft, without its time
    Duplicate(draft::DuplicateArgs),
    /// List broadcasts, newest first
    List,
    /// Show a broadcast and its results
    Show(ShowArgs),
    /// List a broadcast's recipients and what happened to each email
    Recipients(crate::messages::RecipientsArgs),
    /// Show the email that a broadcast sent
    Email(sent::BroadcastNameArgs),
    /// Count a broadcast's clicks by link
    Links(sent::BroadcastNameArgs),
    /// Correct a broadcast's own email or its subjects, for those who have not been sent it
    Edit(EditArgs),
    /// Change a broadcast's title; its name stays the same
    Rename(RenameArgs),
    /// Change the time of a broadcast that has not started
    Reschedule(RescheduleArgs),
    /// End a broadcast's subject test, and send one of its subjects to the rest
    Pick(PickArgs),
    /// Pause a broadcast, including the emails that are already waiting
    Pause(ChangeArgs),
    /// Continue a paused broadcast
    Resume(ResumeArgs),
    /// Cancel a broadcast permanently, and withdraw its waiting emails
    Cancel(ChangeArgs),
    /// Take a broadcast's web version down
    Unpublish(ChangeArgs),
    /// Put back a web version that was taken down
    Republish(ChangeArgs),
}

/// `sojourn broadcast send`.
#[derive(Debug, clap::Args)]
#[command(
    group = clap::ArgGroup::new("recipients").required(true).multiple(true)
        .args(["audience", "everyone", "tag", "resend_of", "draft"]),
    group = clap::ArgGroup::new("message").required(true).multiple(true)
        .args(["template", "email", "resend_of", "draft"])
)]
pub struct SendArgs {
    /// Broadcast name; each name is sent only once
    name: String,
    /// Send the draft with this name, changed by any other flags
    #[arg(long)]
    draft: bool,
    #[command(flatten)]
    content: content::BroadcastContentArgs,
    /// Send, unless the audience has more than this many members
    #[arg(long, value_name = "N")]
    at_most: Option<u64>,
    /// Members to enter per second, for the whole cluster
    #[arg(long, value_name = "N", default_value_t = 1_000, value_parser = clap::value_parser!(u32).range(1..))]
    rate: u32,
    /// Wait until the broadcast ends or is paused; exits with code 1 unless it is sent without
    /// failures
    #[arg(long)]
    wait: bool,
    #[command(flatten)]
    who: ActorArgs,
}

/// `sojourn broadcast show`.
#[derive(Debug, clap::Args)]
pub struct ShowArgs {
    /// Broadcast name
    name: String,
    /// Wait until the broadcast ends or is paused; exits with code 1 unless it is sent without
    /// failures
    #[arg(long)]
    wait: bool,
}

/// `sojourn broadcast pause`, `cancel`, `unpublish` and `republish`.
#[derive(Debug, clap::Args)]
pub struct ChangeArgs {
    /// Broadcast name
    name: String,
    #[command(flatten)]
    who: ActorArgs,
}

/// `sojourn broadcast edit`.
#[derive(Debug, clap::Args)]
pub struct EditArgs {
    #[command(flatten)]
    broadcast: ChangeArgs,
    /// File with the new email, written like a template
    #[arg(long, value_name = "FILE", required_unless_present = "subject")]
    email: Option<std::path::PathBuf>,
    /// New subject, until sending starts; for a subject test, repeat it for each of the subjects
    #[arg(long, value_name = "TEXT")]
    subject: Vec<String>,
}

/// `sojourn broadcast rename`.
#[derive(Debug, clap::Args)]
pub struct RenameArgs {
    #[command(flatten)]
    broadcast: ChangeArgs,
    /// New title, in any script; empty to remove it
    title: String,
}

/// `sojourn broadcast pick`.
#[derive(Debug, clap::Args)]
pub struct PickArgs {
    #[command(flatten)]
    broadcast: ChangeArgs,
    /// Number of the subject, as `broadcast show` lists it
    #[arg(value_parser = clap::value_parser!(u32).range(1..))]
    subject: u32,
}

/// `sojourn broadcast reschedule`.
#[derive(Debug, clap::Args)]
pub struct RescheduleArgs {
    #[command(flatten)]
    broadcast: ChangeArgs,
    /// New date and time in the workspace's zone, such as 2027-01-05T09:00
    #[arg(long, value_name = "TIME", required_unless_present = "now")]
    at: Option<String>,
    /// Send at that time in each customer's own time zone [default: unchanged]
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    local: Option<bool>,
    /// Send at once
    #[arg(long, conflicts_with_all = ["at", "local"])]
    now: bool,
    /// New time after which the rest is not sent; empty for none [default: unchanged]
    #[arg(long, value_name = "TIME")]
    send_until: Option<String>,
}

/// `sojourn broadcast resume`.
#[derive(Debug, clap::Args)]
pub struct ResumeArgs {
    #[command(flatten)]
    broadcast: ChangeArgs,
    /// New ceiling on the audience's members [default: unchanged]
    #[arg(long, value_name = "N")]
    at_most: Option<u64>,
}

pub(super) async fn run(
    command: BroadcastCommand,
    global: &GlobalOpts,
    output: &mut Output,
) -> Result<Exit, CliError> {
    let client = global.client().await?;
    let broadcast = match command {
        BroadcastCommand::Send(args) => return send(&client, *args, output).await,
        BroadcastCommand::Draft(command) => return draft::run(&client, command, output).await,
        BroadcastCommand::Duplicate(args) => return draft::duplicate(&client, args, output).await,
        BroadcastCommand::Email(args) => {
            return sent::show_email(&client, &args.name, output).await;
        }
        BroadcastCommand::Links(args) => {
            return sent::list_links(&client, &args.name, output).await;
        }
        BroadcastCommand::Recipients(args) => {
            crate::messages::list_for_broadcast(&client, args, output).await?;
            return Ok(Exit::Done);
        }
        BroadcastCommand::List => {
            let broadcasts = client.broadcasts().await.map_err(CliError::from_query)?;
            print::list(&broadcasts, output);
            return Ok(Exit::Done);
        }
        BroadcastCommand::Show(args) if args.wait => {
            return wait_for_broadcast(&client, &args.name, output).await;
        }
        BroadcastCommand::Show(args) => {
            client.broadcast(&args.name).await.map_err(CliError::from_query)?
        }
        BroadcastCommand::Reschedule(RescheduleArgs { broadcast, at, local, now, send_until }) => {
            let old = client.broadcast(&broadcast.name).await.map_err(CliError::from_query)?;
            let request = v1::RescheduleBroadcastRequest {
                workspace: String::new(),
                actor: broadcast.who.name().to_owned(),
                name: broadcast.name,
                at: at.unwrap_or_default(),
                local: !now && local.unwrap_or(old.content.is_some_and(|content| content.local)),
                now,
                send_until,
            };
            client.reschedule_broadcast(request).await?
        }
        BroadcastCommand::Edit(EditArgs { broadcast, email, subject }) => {
            let email = email.map(|file| content::read_email_file(&file)).transpose()?;
            let request = v1::EditBroadcastRequest {
                actor: broadcast.who.name().to_owned(),
                name: broadcast.name,
                email: email.unwrap_or_default(),
                subjects: subject,
                ..Default::default()
            };
            client.correct_broadcast(request).await?
        }
        BroadcastCommand::Rename(RenameArgs { broadcast, title }) => {
            client.rename_broadcast(&broadcast.name, &title, broadcast.who.name()).await?
        }
        BroadcastCommand::Pick(PickArgs { broadcast, subject }) => {
            let actor = broadcast.who.name();
            client.pick_broadcast_subject(&broadcast.name, subject - 1, actor).await?
        }
        BroadcastCommand::Pause(args) => {
            client.pause_broadcast(&args.name, args.who.name()).await?
        }
        BroadcastCommand::Cancel(args) => {
            client.cancel_broadcast(&args.name, args.who.name()).await?
        }
        BroadcastCommand::Unpublish(args) => {
            client.set_broadcast_web_version(&args.name, false, args.who.name()).await?
        }
        BroadcastCommand::Republish(args) => {
            client.set_broadcast_web_version(&args.name, true, args.who.name()).await?
        }
        BroadcastCommand::Resume(ResumeArgs { broadcast, at_most }) => {
            let name = &broadcast.name;
            let actor = broadcast.who.name();
            client.resume_broadcast(name, at_most, actor).await?
        }
    };

    print::broadcast(&broadcast, output);
    Ok(Exit::Done)
}

async fn send(client: &Client, args: SendArgs, output: &mut Output) -> Result<Exit, CliError> {
    let saved = if args.draft {
        draft::fetch_content(client, &args.name).await?
    } else {
        v1::BroadcastContent::default()
    };
    let content = args.content.apply_to(saved)?;
    let Some(at_most) = args.at_most else {
        return preview(client, content, args.rate, output).await;
    };

    let request = v1::SendBroadcastRequest {
        workspace: String::new(),
        name: args.name.clone(),
        content: Some(content),
        at_most,
        actor: args.who.name().to_owned(),
        rate: args.rate,
    };
    let sent = retry_until_ready(output, || client.send_broadcast(request.clone())).await?;
    let broadcast = sent.broadcast.unwrap_or_default();
    if sent.duplicate {
        output.talk(format_args!("broadcast {} already exists, and is not sent again", args.name));
    }

    if args.wait {
        if !sent.duplicate && !broadcast.note.is_empty() {
            output.talk(format_args!("warning: {}", broadcast.note));
        }
        return wait_for_broadcast(client, &args.name, output).await;
    }
    print::broadcast(&broadcast, output);
    Ok(match broadcast.state() {
        BroadcastState::Cancelled | BroadcastState::Dropped => Exit::No,
        _ => Exit::Done,
    })
}

/// Returns the exact review, after printing an estimate if the workspace is large.
async fn fetch_review(
    client: &Client,
    content: &v1::BroadcastContent,
    rate: u32,
    output: &mut Output,
) -> Result<v1::PreviewBroadcastResponse, CliError> {
    let mut request = v1::PreviewBroadcastRequest {
        workspace: String::new(),
        content: Some(content.clone()),
        estimate: !output.json(),
        rate,
    };
    loop {
        let review = retry_until_ready(output, || client.preview_broadcast_with(request.clone()))
            .await
            .map_err(CliError::from_query)?;
        if !request.estimate || review.reach.is_some() {
            return Ok(review);
        }
        reach::report_estimate(review.estimate.as_ref(), "would be contacted", output);
        request.estimate = false;
    }
}

fn describe_duration(duration: &v1::SendingDuration) -> String {
    let time = show::duration_from_seconds(duration.seconds as f64);
    if duration.at_least {
        format!("sending would take at least {time}; the relay's speed is not known yet")
    } else {
        format!("sending would take about {time}")
    }
}

async fn preview(
    client: &Client,
    content: v1::BroadcastContent,
    rate: u32,
    output: &mut Output,
) -> Result<Exit, CliError> {
    let preview = Box::pin(fetch_review(client, &content, rate, output)).await?;
    let counts = preview.reach.unwrap_or_default();
    let sample = preview.sample.unwrap_or_default();
    let email_warnings = [sample.warnings, sample.content_warnings].concat();
    for warning in preview.warnings.iter().chain(&email_warnings) {
        output.talk(format_args!("warning: {warning}"));
    }

    if output.json() {
        let mut value = reach::to_json(&counts);
        value["starts_at"] = json::time_to_json(Some(preview.starts_at));
        value["time_zone"] = preview.time_zone.into();
        value["warnings"] = preview.warnings.into();
        value["email"] = sample.email.as_ref().map(sent::email_json).into();
        value["untracked"] = preview.untracked.into();
        value["tracks_only_agreed"] = preview.tracks_only_agreed.into();
        value["email_warnings"] = email_warnings.into();
        value["duration"] = preview
            .duration
            .map(|time| serde_json::json!({ "seconds": time.seconds, "at_least": time.at_least }))
            .into();
        value["last_email_at"] = json::time_to_json(preview.last_email_at);
        value["daily_limit"] = Some(preview.daily_limit).filter(|limit| *limit > 0).into();
        value["refusal"] = (preview.refusal)
            .map(|why| serde_json::json!({ "code": why.code, "message": why.message }))
            .into();
        output.value(&value);
        return Ok(Exit::Done);
    }

    if let Some(email) = &sample.email {
        output.talk(sent::email_text(email));
    }
    output.data(reach::reach_table(&counts, "would be contacted"));
    if preview.untracked {
        output.talk("opens and clicks would not be tracked");
    } else if preview.tracks_only_agreed {
        output.talk("opens and clicks would be tracked only for recipients who have agreed");
    }
    if !content.at.is_empty() {
        output.talk(format_args!("sending would start at {}", show::time(Some(preview.starts_at))));
    }
    if let Some(duration) = &preview.duration {
        output.talk(describe_duration(duration));
    }
    if let Some(test) = &content.subject_test {
        output.talk(subject_test::describe_plan(test));
    }
    if preview.daily_limit > 0 {
        let limit = show::count(preview.daily_limit.into());
        output.talk(format_args!("the relay's daily limit for broadcasts is {limit}"));
    }
    if preview.daily_limit > 0 || preview.duration.is_some_and(|time| time.seconds >= LONG_SECONDS)
    {
        let last = show::time(preview.last_email_at);
        output.talk(format_args!("the last email would go at about {last}"));
    }

    let members = counts.members;
    match preview.refusal {
        Some(why) => output.talk(format_args!("this cannot be sent yet: {}", why.message)),
        None => {
            output.talk(format_args!("nothing was sent; to send, add --at-most {members} or more"))
        }
    }
    Ok(Exit::Done)
}

async fn wait_for_broadcast(
    client: &Client,
    name: &str,
    output: &mut Output,
) -> Result<Exit, CliError> {
    let bar = batch::progress_bar(output);
    let ended = client.follow_broadcast(name, |broadcast| {
        let waiting = broadcast.counts.unwrap_or_default().waiting;
        bar.set_length(broadcast.listed());
        bar.set_position(broadcast.listed().saturating_sub(waiting));
        bar.set_message(print::state_name(broadcast));
    });
    let broadcast = ended.await;
    bar.finish_and_clear();
    let broadcast = broadcast.map_err(CliError::from_query)?;
    print::broadcast(&broadcast, output);
    let failed = broadcast.counts.unwrap_or_default().failed;
    if failed > 0 {
        output.talk(format_args!(
            "{} failed; list them with `sojourn execution list --journey {} --incident`",
            show::count(failed),
            broadcast.journey
        ));
    }
    let succeeded = broadcast.state() == BroadcastState::Sent && failed == 0;
    Ok(if succeeded { Exit::Done } else { Exit::No })
}
