//! `journey email-test`: starts and ends the A/B test of one email, and prints its results.

use crate::exit::{CliError, Exit};
use crate::table::{Align, Table};
use crate::{ActorArgs, GlobalOpts, Output, show};
use serde_json::{Value, json};
use sojourn_proto::v1;
use std::path::PathBuf;

/// `sojourn journey email-test …`.
#[derive(Debug, clap::Subcommand)]
pub enum EmailTestCommand {
    /// Publish another version of an email, and divide its readers evenly
    ///
    /// The new version is a copy with your changes. `sojourn journey experiment` compares them.
    Start(StartArgs),
    /// End a test, and send one version to everyone, including the customers in the journey
    Keep(KeepArgs),
}

/// `sojourn journey email-test start NAME EMAIL`.
#[derive(Debug, clap::Args)]
#[command(group = clap::ArgGroup::new("change").required(true).args(["subject", "file"]))]
pub struct StartArgs {
    /// Journey name
    name: String,
    /// The email's template, its stage, or its place, such as stage/welcomed/enter/0
    email: String,
    /// Subject of the new version
    #[arg(long, value_name = "TEXT", value_parser = clap::builder::NonEmptyStringValueParser::new())]
    subject: Option<String>,
    /// File with the new version's template
    #[arg(long, value_name = "FILE")]
    file: Option<PathBuf>,
    #[command(flatten)]
    by: ActorArgs,
}

/// `sojourn journey email-test keep NAME VERSION`.
#[derive(Debug, clap::Args)]
pub struct KeepArgs {
    /// Journey name
    name: String,
    /// Version to keep, such as b
    #[arg(id = "kept", value_name = "VERSION")]
    group: String,
    /// Name of the test, if the journey has several
    #[arg(long, value_name = "NAME")]
    test: Option<String>,
    #[command(flatten)]
    by: ActorArgs,
}

pub(super) async fn run(
    command: EmailTestCommand,
    global: &GlobalOpts,
    output: &mut Output,
) -> Result<Exit, CliError> {
    match command {
        EmailTestCommand::Start(args) => start(args, global, output).await,
        EmailTestCommand::Keep(args) => keep(args, global, output).await,
    }
}

async fn start(
    args: StartArgs,
    global: &GlobalOpts,
    output: &mut Output,
) -> Result<Exit, CliError> {
    let read = |file: &PathBuf| {
        sojourn_formats::read_text(file)
            .map_err(|error| CliError::failure(format!("{}: {error}", file.display())))
    };
    let own_text = args.file.as_ref().map(read).transpose()?;
    let client = global.client().await?;
    let name = &args.name;
    let live = client.journey(name, None).await.map_err(CliError::from_query)?;
    if live.journey.is_some_and(|journey| journey.rollout.is_some()) {
        let why = format!("{name} is being rolled out; finish or abandon that first");
        return Err(CliError::failure(why));
    }

    let request = v1::AddEmailVersionRequest {
        text: live.text,
        email: args.email,
        subject: args.subject.unwrap_or_default(),
        ..Default::default()
    };
    let added = client.add_email_version(request).await?;
    let mut edited = added.edited.unwrap_or_default();
    if let Some(text) = own_text {
        let copy = edited.emails.iter_mut().find(|email| email.template == added.template);
        let why = "the email has no template to replace; use --subject, or edit the journey";
        copy.ok_or_else(|| CliError::failure(why.to_owned()))?.text = text;
    }

    let request = v1::PublishRequest {
        text: added.text,
        tests: live.tests,
        edited: Some(edited),
        expected_live: Some(live.version),
        note: format!("Added version {} to {}", added.group.to_uppercase(), added.test),
        actor: args.by.name().to_owned(),
        ..Default::default()
    };
    let version = client.publish_version(request).await?.version;

    added.warnings.iter().for_each(|warning| output.talk(format_args!("warning: {warning}")));
    if output.json() {
        output.value(&json!({
            "journey": name, "version": version, "test": added.test, "group": added.group,
            "template": Some(&added.template).filter(|name| !name.is_empty()), "warnings": added.warnings,
        }));
    } else {
        output.data(format!(
            "published {name} version {version}, with version {} in the test {}",
            added.group, added.test
        ));
        output.talk(format_args!("compare them with `sojourn journey experiment {name}`"));
    }
    Ok(Exit::Done)
}

async fn keep(args: KeepArgs, global: &GlobalOpts, output: &mut Output) -> Result<Exit, CliError> {
    let request = v1::KeepEmailVersionRequest {
        journey: args.name.clone(),
        test: args.test.clone().unwrap_or_default(),
        group: args.group.clone(),
        actor: args.by.name().to_owned(),
        ..Default::default()
    };
    let kept = global.client().await?.keep_email_version(request).await?;

    kept.warnings.iter().for_each(|warning| output.talk(format_args!("warning: {warning}")));
    let batches = Vec::from_iter(kept.migrations.iter().map(|batch| batch.number));
    if output.json() {
        output.value(&json!({
            "journey": args.name, "version": kept.version, "batches": batches, "warnings": kept.warnings,
        }));
        return Ok(Exit::Done);
    }

    let KeepArgs { name, group, .. } = &args;
    output.data(format!("kept version {group}; {name} version {} is live", kept.version));
    for number in batches {
        output.talk(format_args!("batch {number} is migrating the customers in the journey"));
    }
    Ok(Exit::Done)
}

pub(super) fn results_text(results: &v1::EmailTestResults) -> String {
    let mut table = Table::new(&[
        ("version", Align::Left),
        ("subject", Align::Left),
        ("sent", Align::Right),
        ("opened", Align::Right),
        ("clicked", Align::Right),
        ("orders", Align::Right),
        ("revenue", Align::Right),
    ]);
    for version in &results.versions {
        let rate = |count: u64| match version.tracked {
            0 => "-".to_owned(),
            tracked => format!("{:.1}%", count as f64 * 100.0 / tracked as f64),
        };
        let if_known = |text: String| if results.has_revenue { text } else { "-".to_owned() };
        let revenue = format!("{:.2} {}", version.revenue, results.currency);
        table.row([
            version.group.clone(),
            version.subject.clone(),
            show::count(version.sent),
            rate(version.opened),
            rate(version.clicked),
            if_known(show::count(version.orders)),
            if_known(revenue.trim_end().to_owned()),
        ]);
    }

    let mut lines = vec![table.to_string(), results.verdict.clone()];
    if !results.revenue_error.is_empty() {
        lines.push(format!("warning: revenue is unavailable: {}", results.revenue_error));
    }
    if results.orders_in_other_currencies > 0 {
        let orders = show::count(results.orders_in_other_currencies);
        lines.push(format!("orders in other currencies, which are left out: {orders}"));
    }
    lines.join("\n")
}

pub(super) fn results_json(results: &v1::EmailTestResults) -> Value {
    let given = |text: &str| Some(text.to_owned()).filter(|text| !text.is_empty());
    let lead = |lead: &Option<v1::EmailTestLead>| {
        lead.as_ref()
            .map(|own| json!({ "group": given(&own.group), "significant": own.significant }))
    };
    let versions = results.versions.iter().map(|version| {
        json!({
            "group": version.group, "place": version.place, "template": given(&version.template), "subject": version.subject,
            "sent": version.sent, "tracked": version.tracked, "opened": version.opened, "clicked": version.clicked,
            "orders": results.has_revenue.then_some(version.orders), "revenue": results.has_revenue.then_some(version.revenue),
        })
    });
    json!({
        "versions": versions.collect::<Value>(), "winner": given(&results.winner), "verdict": results.verdict,
        "opens": lead(&results.opens), "clicks": lead(&results.clicks), "revenue": lead(&results.revenue),
        "currency": given(&results.currency), "revenue_error": given(&results.revenue_error),
        "orders_in_other_currencies": results.orders_in_other_currencies,
    })
}
