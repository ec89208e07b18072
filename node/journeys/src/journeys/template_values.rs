//! Warns of values that a template reads but a journey does not provide, or whose signals never
//! had them. Saving a template changes it for every version in use, so it must suit them all.

use super::{emails, figures, templates};
use sojourn_email::template::{Library, layout_name};
use sojourn_engine::catalog::VersionView;
use sojourn_journey::data::value::Value;
use sojourn_journey::language::compile::CheckedJourney;
use sojourn_journey::language::compiled::{Action, Body, CompiledJourney, FactPath};
use sojourn_journey::language::document::{self, Node, NodeKind};
use sojourn_journey::language::seen::SeenNames;
use sojourn_journey::language::template::Template;
use sojourn_journey::language::unreceived::UnreceivedField;
use sojourn_journey::problem::{Problem, Severity};
use sojourn_journey::reports::tally::Tally;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::forward::context::CallContext;
use std::collections::{BTreeMap, BTreeSet};

/// A value that an email would lack.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct MissingValue {
    /// The template or variant that is sent.
    template: String,
    /// Its layout, if that is what reads the value.
    layout: Option<String>,
    value: String,
}

impl MissingValue {
    fn reader(&self) -> String {
        match &self.layout {
            Some(layout) => format!("layout `{layout}`"),
            None => format!("template `{}`", self.template),
        }
    }

    fn describe(&self, journey: &str) -> String {
        format!("{} reads `{}`, which {journey} does not provide", self.reader(), self.value)
    }

    fn describe_in_version(&self, journey: &str, version: u32) -> String {
        let gap = self.describe(&format!("version {version} of journey `{journey}`"));
        format!(
            "{gap}, so its emails may fail or be incomplete: add a default, or move its customers to a version that has the value"
        )
    }
}

/// Names the variable, action result or fact that a path needs, unless the journey or the email's
/// `with` provides it.
fn missing_value_name(
    journey: &CompiledJourney,
    email: &Action,
    path: &FactPath,
) -> Option<String> {
    let [root, name, ..] = path.0.as_slice() else {
        return None;
    };
    let is_passed = match email.with() {
        None => false,
        Some(Body::Map(with)) => with.contains_key(name),
        Some(Body::Plain(with)) => matches!(with, Value::Map(with) if with.contains_key(name)),
        // A computed map may have any key.
        Some(_) => true,
    };
    let is_provided = match root.as_str() {
        "vars" => {
            is_passed || journey.variables.iter().any(|v| v.name == *name && v.from.is_some())
        }
        "action" => journey.actions().any(|action| action.awaited.as_ref() == Some(name)),
        "customer" | "execution" | "now" | "signal" => true,
        _ if path.is_purchase_value() => true,
        "account" if email.is_email_to_members() => true,
        _ => {
            let overlaps = |kept: &FactPath| kept.0.iter().zip(&path.0).all(|(a, b)| a == b);
            return (!journey.facts.paths.iter().any(overlaps)).then(|| path.to_string());
        }
    };
    (!is_provided).then(|| FactPath(path.0[..2].to_vec()).to_string())
}

/// A template, variant or layout that is part of an email.
struct SentText<'a> {
    action: &'a Action,
    /// The template or variant that is sent.
    template: &'a str,
    /// Set if the text is that template's layout.
    layout: Option<&'a str>,
    parts: Vec<&'a Template>,
}

impl SentText<'_> {
    fn lacking(&self, value: String) -> MissingValue {
        let layout = self.layout.map(str::to_owned);
        MissingValue { template: self.template.to_owned(), layout, value }
    }
}

fn for_each_sent_text(
    journey: &CompiledJourney,
    library: &Library,
    mut visit: impl FnMut(SentText<'_>),
) {
    for (action, names) in templates::senders(journey, library) {
        for sent in names.iter().flat_map(|name| library.with_variants(name)) {
            let layouts =
                layout_name(sent).into_iter().flat_map(|name| library.with_variants(name));
            for text in layouts.chain([sent]) {
                if let Ok(source) = library.parsed_source(text) {
                    let layout = (text.name != sent.name).then_some(text.name.as_str());
                    visit(SentText { action, template: &sent.name, layout, parts: source.parts() });
                }
            }
        }
    }
}

fn missing_values(journey: &CompiledJourney, library: &Library) -> BTreeSet<MissingValue> {
    let mut found = BTreeSet::new();
    for_each_sent_text(journey, library, |text| {
        let lacking = |path: &FactPath| missing_value_name(journey, text.action, path);
        let values = text.parts.iter().flat_map(|part| part.missing_required_values(&lacking));
        found.extend(values.map(|value| text.lacking(value)));
    });
    found
}

/// The fields that a journey's templates read from signals that never had them.
fn unreceived_fields(
    journey: &CompiledJourney,
    library: &Library,
    seen: &SeenNames,
) -> Vec<(MissingValue, UnreceivedField)> {
    let mut found = Vec::new();
    for_each_sent_text(journey, library, |text| {
        let fields = seen.unreceived_fields(journey, Some(text.action), text.parts.iter().copied());
        found.extend(fields.into_iter().map(|field| (text.lacking(String::new()), field)));
    });
    found
}

/// The warnings about each template and layout, for all journey versions in use.
pub fn warnings_by_template(
    api: &ApiContext,
    space: &str,
    library: &Library,
    counters: &Tally,
) -> BTreeMap<String, BTreeSet<String>> {
    let mut warnings: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
    let mut add = |gap: &MissingValue, warning: String| {
        for name in gap.layout.iter().chain([&gap.template]) {
            warnings.entry(name.clone()).or_default().insert(warning.clone());
        }
    };

    let view = api.catalog.newest_view();
    let seen = api.shards.signal_types.seen_names(space);
    for journey in view.workspace(space).into_iter().flat_map(|w| w.journeys.values()) {
        for (number, compiled) in templates::versions_in_use(space, journey, counters) {
            let library = &library.clone().for_version(&journey.name, number);
            for gap in missing_values(compiled, library) {
                add(&gap, gap.describe_in_version(&journey.name, number));
            }
            for (gap, field) in unreceived_fields(compiled, library, &seen) {
                let message = field.describe(&gap.reader());
                add(&gap, format!("in journey `{}`, {message}: {}", journey.name, field.help));
            }
        }
    }
    warnings
}

/// Fails if a journey sends an edited email that cannot be saved.
pub(super) fn check_edits(
    text: &str,
    journey: &CompiledJourney,
    library: &Library,
) -> Result<(), Vec<Problem>> {
    let invalid = emails::invalid_edits(journey, library);
    if invalid.is_empty() {
        return Ok(());
    }

    let root = document::read(text).ok();
    let problems = invalid.into_iter().map(|(template, why)| {
        let message = format!("the edited email `{template}` is not valid: {why}");
        let email = MissingValue { template, layout: None, value: String::new() };
        Problem { severity: Severity::Error, ..warning_at_email(root.as_ref(), &email, message) }
    });
    Err(problems.collect())
}

/// Adds warnings about a journey that was compiled from `text`, and about its other versions that
/// still have customers.
pub(super) async fn add_warnings(
    api: &ApiContext,
    space: &str,
    text: &str,
    library: &Library,
    checked: &mut CheckedJourney,
) {
    let view = api.catalog.newest_view();
    let name = &checked.compiled.name;
    let mut found = BTreeMap::new();
    for gap in missing_values(&checked.compiled, library) {
        let help = "declare a variable, pass the value in the email's `with`, or give it a default in the template";
        found.insert(gap.describe("this journey"), (gap, Some(help.to_owned())));
    }

    let seen = api.shards.signal_types.seen_names(space);
    for (gap, field) in unreceived_fields(&checked.compiled, library, &seen) {
        found.insert(field.describe(&gap.reader()), (gap, Some(field.help)));
    }

    // Counting customers may involve other nodes, so it is done only if it matters.
    let gaps_in_version = |compiled: &CompiledJourney, number: u32| {
        missing_values(compiled, &library.clone().for_version(name, number))
    };
    let has_gaps = |version: &VersionView| {
        let compiled = version.compiled.as_deref();
        compiled.is_ok_and(|compiled| !gaps_in_version(compiled, version.version).is_empty())
    };
    if let Some(journey) = view.workspace(space).and_then(|w| w.journeys.get(name))
        && journey.versions.values().any(|version| has_gaps(version))
    {
        let counters =
            figures::approximate_counters(api, &CallContext::internal(), space, name).await;
        for (number, compiled) in templates::versions_in_use(space, journey, &counters) {
            if counters.total(space, name, number).active() > 0
                && journey.versions[&number].text != text
            {
                found.extend(
                    gaps_in_version(compiled, number)
                        .into_iter()
                        .map(|gap| (gap.describe_in_version(name, number), (gap, None))),
                );
            }
        }
    }

    let root = (!found.is_empty()).then(|| document::read(text).ok()).flatten();
    for (message, (gap, help)) in found {
        checked.warnings.push(Problem { help, ..warning_at_email(root.as_ref(), &gap, message) });
    }
}

fn warning_at_email(root: Option<&Node>, gap: &MissingValue, message: String) -> Problem {
    let position = root.and_then(|root| find_email_position(root, gap));
    let (path, line, column) = position.unwrap_or((String::new(), 1, 1));
    let path = path.trim_start_matches('.').to_owned();
    Problem { path, line, column, message, help: None, severity: Severity::Warning, code: None }
}

fn value_for_key<'a>(node: &'a Node, key: &str) -> Option<&'a Node> {
    let NodeKind::Map(entries) = &node.kind else {
        return None;
    };
    entries.iter().find(|entry| entry.0.name == key).map(|entry| &entry.1)
}

/// The path, line and column of the first email that names the template without passing the value.
fn find_email_position(node: &Node, gap: &MissingValue) -> Option<(String, u32, u32)> {
    if let Some(Node { kind: NodeKind::Text(name), line, column, .. }) =
        value_for_key(node, "template")
    {
        let passed = value_for_key(node, "with")
            .and_then(|with| value_for_key(with, gap.value.strip_prefix("vars.")?));
        let is_named = name.split('.').next() == gap.template.split('.').next();
        return (is_named && passed.is_none()).then(|| (".template".to_owned(), *line, *column));
    }
    let below = |step: String, child: &Node| {
        find_email_position(child, gap)
            .map(|(path, line, column)| (format!("{step}{path}"), line, column))
    };
    match &node.kind {
        NodeKind::List(items) => {
            items.iter().enumerate().find_map(|(at, item)| below(format!("[{at}]"), item))
        }
        NodeKind::Map(entries) => {
            entries.iter().find_map(|(key, value)| below(format!(".{}", key.name), value))
        }
        _ => None,
    }
}
