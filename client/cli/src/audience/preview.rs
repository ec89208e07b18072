//! `audience preview`: adds up the pages of a preview.

use super::{print, problems_json, report_problems};
use crate::Output;
use crate::exit::CliError;
use crate::journey::read_text_file;
use crate::pager::Pager;
use crate::show::count;
use serde_json::json;
use sojourn_proto::v1;
use sojourn_sdk::Client;
use std::path::Path;

/// The number of sample members to show.
const SAMPLE_MEMBERS: u32 = 5;
/// Fewer members than this are too few to extrapolate from.
const MIN_MEMBERS_FOR_ESTIMATE: u64 = 20;

pub(super) async fn run(client: &Client, file: &Path, output: &mut Output) -> Result<(), CliError> {
    let text = read_text_file(file)?;
    let fetch = |token| client.preview_audience(&text, SAMPLE_MEMBERS, token);
    let mut pager = Pager::for_query();
    let mut total = v1::PreviewAudienceResponse::default();
    let mut wants_estimate = !output.json();
    while let Some(page) = pager.next(fetch).await? {
        report_problems(file, &page.problems, output)?;
        let progress = page.progress;
        add_page_counts(&mut total, page);
        if wants_estimate && progress < 1.0 && total.members >= MIN_MEMBERS_FOR_ESTIMATE {
            wants_estimate = false;
            let members = count((total.members as f64 / progress) as u64);
            output.talk(format_args!("estimate: about {members} members; counting exactly"));
        }
    }

    if total.errors > 0 {
        output.talk(format_args!(
            "warning: the condition failed for {} of the customers, who are not members; for example: {}",
            count(total.errors),
            total.error
        ));
    }
    if total.unreadable > 0 {
        output.talk(format_args!(
            "warning: {} of the customers count as unknown, because `{}` cannot be computed for one of their signals; \
             check for values such as text that is not a number",
            count(total.unreadable),
            total.unreadable_in
        ));
    }

    let samples: Vec<String> = total.samples.iter().map(print::member_key).collect();
    if output.json() {
        output.value(&json!({
            "name": total.name, "members": total.members, "unknown": total.unknown, "added": total.added,
            "removed": total.removed, "errors": total.errors, "customers": total.customers, "samples": samples,
            "unreadable": total.unreadable, "exits": total.exits, "problems": problems_json(&total.problems),
        }));
        return Ok(());
    }

    output.data(format_args!(
        "members: {} of {} customers\nunknown: {}\nadded:   {}\nremoved: {}",
        count(total.members),
        count(total.customers),
        count(total.unknown),
        count(total.added),
        count(total.removed)
    ));
    if total.exits > 0 {
        output.data(format_args!(
            "exits:   {} (executions that would exit instead of making their next move)",
            count(total.exits)
        ));
    }
    if !samples.is_empty() {
        output.data(format_args!("samples: {}", samples.join(", ")));
    }
    Ok(())
}

fn add_page_counts(total: &mut v1::PreviewAudienceResponse, page: v1::PreviewAudienceResponse) {
    total.name = page.name;
    total.problems.extend(page.problems);
    total.customers += page.customers;
    total.members += page.members;
    total.unknown += page.unknown;
    total.errors += page.errors;
    total.unreadable += page.unreadable;
    if total.unreadable_in.is_empty() {
        total.unreadable_in = page.unreadable_in;
    }
    total.added += page.added;
    total.removed += page.removed;
    total.exits += page.exits;
    if total.error.is_empty() {
        total.error = page.error;
    }
    total.samples.extend(page.samples);
    total.samples.truncate(SAMPLE_MEMBERS as usize);
}
