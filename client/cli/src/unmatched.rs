//! `signal unmatched`: lists signals that had no effect.

use super::exit::{CliError, Exit};
use super::table::{Align, Table};
use super::{GlobalOpts, Output, json, show};
use crate::pager::Pager;
use sojourn_sdk::UnmatchedFilter;

/// `sojourn signal unmatched`.
#[derive(Debug, clap::Args)]
pub struct UnmatchedArgs {
    /// Only signals that had no effect in this journey
    #[arg(long, value_name = "NAME")]
    journey: Option<String>,
    /// Only signals that arrived while the execution was in this stage
    #[arg(long)]
    stage: Option<String>,
    /// Only signals of this type
    #[arg(long = "type", value_name = "TYPE")]
    kind: Option<String>,
    /// Maximum number of results; 0 means no limit
    #[arg(long, default_value_t = 100, value_name = "N")]
    limit: usize,
}

pub(super) async fn run(
    args: UnmatchedArgs,
    global: &GlobalOpts,
    output: &mut Output,
) -> Result<Exit, CliError> {
    let client = global.client().await?;
    let limit = if args.limit == 0 { usize::MAX } else { args.limit };
    // With a filter on journey, stage or type, show everything that matches.
    let narrowed = args.journey.is_some() || args.stage.is_some() || args.kind.is_some();
    let filter = UnmatchedFilter {
        journey: args.journey,
        stage: args.stage,
        kind: args.kind,
        page_size: Some(u32::try_from(limit.min(1_000)).unwrap_or(1_000)),
    };

    let mut table = Table::new(&[
        ("occurred", Align::Left),
        ("type", Align::Left),
        ("customer", Align::Left),
        ("stage", Align::Left),
        ("execution", Align::Left),
        ("signal", Align::Left),
    ]);
    let mut shown = 0;
    let mut more = false;
    let mut no_match = Vec::new();

    let filter = &filter;
    let client = &client;
    let fetch = |token: String| async move {
        if narrowed {
            client.unmatched_page(filter, &token).await
        } else {
            client.nothing_at_all_page(filter, &token).await
        }
    };
    let mut pager = Pager::for_query();
    'pages: while let Some(page) = pager.next(fetch).await? {
        no_match.extend(page.no_match);
        for s in page.signals {
            if shown == limit {
                more = true;
                break 'pages;
            }
            shown += 1;
            if output.json() {
                output.line(&json::unmatched_signal_to_json(&s));
                continue;
            }
            table.row([
                show::time(Some(s.occurred)),
                s.r#type.clone(),
                show::identifier(s.customer.as_ref()),
                format!("{} / {}", s.journey, s.stage),
                s.execution.clone(),
                format!("{} {}", s.source, s.signal_id),
            ]);
        }
        if shown == limit {
            more = pager.has_more();
            break;
        }
    }

    if output.json() {
        for sample in &no_match {
            output.line(&json::no_match_to_json(sample));
        }
    } else if table.is_empty() {
        output.talk("no unmatched signals");
    } else {
        output.data(table);
    }
    if more {
        output.talk(format!("there may be more than {limit}; --limit 0 shows all"));
    }

    if !no_match.is_empty() && !output.json() {
        output.talk(format!(
            "signals that concerned no execution (no_match), the newest {}:",
            no_match.len()
        ));
        for sample in &no_match {
            let Some(s) = &sample.signal else { continue };
            output.talk(format!(
                "  {}  {}  {}  {} {}",
                show::time(Some(sample.at)),
                s.r#type,
                show::identifier(s.identifiers.first()),
                s.source,
                s.id
            ));
        }
    }
    Ok(Exit::Done)
}
