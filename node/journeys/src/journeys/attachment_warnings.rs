//! Warns of attachments whose host the workspace does not list.

use reqwest::Url;
use sojourn_engine::actions::restrictions::check_attachment_host;
use sojourn_journey::language::compile::CheckedJourney;
use sojourn_journey::language::compiled::Body;
use sojourn_journey::language::email_extras::written_attachments;
use sojourn_journey::problem::{Problem, Severity};
use sojourn_node_runtime::context::ApiContext;
use std::collections::BTreeSet;

/// Adds the warnings to a journey that was compiled from `text`.
pub(super) fn add_to_journey(
    api: &ApiContext,
    space: &str,
    text: &str,
    checked: &mut CheckedJourney,
) {
    let state = api.catalog.state();
    let hosts = state.workspaces.get(space).map(|record| record.attachment_hosts.as_slice());
    let attachments = checked.compiled.actions().flat_map(written_attachments);
    let sources = BTreeSet::from_iter(attachments.filter_map(|keys| match keys.get("url")? {
        Body::Plain(url) => Some(url.to_text()),
        Body::Text(url) => Some(url.source.clone()),
        Body::Html(_) | Body::List(_) | Body::Map(_) => None,
    }));

    for source in sources {
        let Some(why) = host_problem(hosts.unwrap_or_default(), &source) else { continue };
        let line = (1..).zip(text.lines()).find(|(_, line)| line.contains(&source));
        checked.warnings.push(Problem {
            path: String::new(),
            line: line.map_or(1, |(number, _)| number),
            column: 1,
            message: "an email will fail, because its attachment may not be fetched".to_owned(),
            help: Some(why),
            severity: Severity::Warning,
            code: None,
        });
    }
}

/// Checks the host of a URL's template. A computed host is certain to fail only if none is listed.
fn host_problem(hosts: &[String], source: &str) -> Option<String> {
    let fixed_start = source.split('{').next().unwrap_or_default();
    let has_fixed_host = fixed_start == source || fixed_start.matches('/').count() >= 3;
    match Url::parse(fixed_start) {
        Ok(url) if has_fixed_host => check_attachment_host(hosts, &url).err(),
        _ => hosts.is_empty().then(|| {
            "add the file's host to the attachment hosts in the workspace's settings".to_owned()
        }),
    }
}
