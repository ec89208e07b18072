//! Warns of conditions that need opens or clicks which nothing reports.

use sojourn_engine::actions::email::tracks_reader;
use sojourn_engine::batch::recipients::Recipients;
use sojourn_engine::catalog::CatalogState;
use sojourn_engine::catalog::broadcasts::email::template_name;
use sojourn_engine::clock;
use sojourn_engine::convert::consent::evidence_to_proto;
use sojourn_journey::customers::audience::Audience;
use sojourn_journey::customers::broadcast::journey_name;
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::data::time::Time;
use sojourn_journey::language::action_kind::Destination;
use sojourn_journey::language::compile::CheckedJourney;
use sojourn_journey::language::compiled::{Action, Body};
use sojourn_journey::problem::{Problem, Severity};
use sojourn_node_runtime::context::ApiContext;
use sojourn_proto::stored::CatalogBroadcast;
use sojourn_proto::v1::{BroadcastContent, CustomerTracking};

/// The signal types that need tracking, each with its noun and participle.
const TRACKED_SIGNALS: [(&str, &str, &str); 2] =
    [("email.opened", "opens", "opened"), ("email.clicked", "clicks", "clicked")];
const ENABLE_TRACKING_ADVICE: &str = "turn on tracking under Settings → Messaging, with `tracking` in the contact policy, or for all workspaces with `email.tracking`";

/// Whether the emails that a workspace sends now track a reader who has made this choice.
fn tracks(api: &ApiContext, space: &str, choice: Option<bool>) -> bool {
    let relay = api.actions.relay_for(space);
    relay.is_some_and(|relay| tracks_reader(&api.actions, space, &relay, choice))
}

/// Whether the emails that a workspace sends now are tracked, for any of its readers.
pub(crate) fn is_email_tracking_enabled(api: &ApiContext, space: &str) -> bool {
    tracks(api, space, Some(true))
}

/// Whether a workspace tracks the readers who have agreed, and no others.
pub(crate) fn tracks_only_agreed(api: &ApiContext, space: &str) -> bool {
    is_email_tracking_enabled(api, space) && !tracks(api, space, None)
}

pub(crate) fn describe_customer_tracking(
    api: &ApiContext,
    space: &str,
    customer: &Customer,
) -> CustomerTracking {
    let agreed = customer.tracking_choice();
    let record = customer.consent_record().tracking.as_ref();
    CustomerTracking {
        tracked: tracks(api, space, agreed),
        agreed,
        evidence: record.map(|record| evidence_to_proto(record.evidence.clone())),
        enabled: is_email_tracking_enabled(api, space),
    }
}

/// Whether an email action has the HTML part that tracking needs.
pub(crate) fn has_html_part(email: &Action) -> bool {
    matches!(&email.body, Body::Map(keys) if keys.contains_key("template") || keys.contains_key("html"))
}

/// Whether a broadcast is known to have started without tracking. Records written before level 10,
/// which is when `corrected` was set, do not say.
pub(crate) fn broadcast_started_without_tracking(
    state: &CatalogState,
    broadcast: &CatalogBroadcast,
) -> bool {
    let is_recorded = state.corrected.iter().any(|upgrade| upgrade.at <= broadcast.starts_at);
    is_recorded && broadcast.batch != 0 && !broadcast.tracked
}

/// Whether another system, such as the email provider, sends signals of this type.
fn has_external_signals_of_type(api: &ApiContext, space: &str, kind: &str) -> bool {
    let types = api.shards.signal_types.types(space).types;
    types.iter().any(|one| one.r#type == kind && one.last_seen.is_some() && one.source != "sojourn")
}

fn contains_quoted_name(text: &str, name: &str) -> bool {
    text.split(['"', '\'', '\\']).any(|part| part == name)
}

/// A message and advice, if `condition` waits in vain for signals of this type. `covers` says
/// whether it also concerns a broadcast that it does not name.
fn untracked_signal_warning(
    api: &ApiContext,
    space: &str,
    kind: &str,
    condition: &str,
    covers: impl Fn(&CatalogBroadcast) -> bool,
) -> Option<(String, String)> {
    let (_, noun, participle) = TRACKED_SIGNALS.into_iter().find(|(own, ..)| *own == kind)?;
    // Only Sojourn's own signals say which journey sent the email.
    if !condition.contains("signal.data.journey") && has_external_signals_of_type(api, space, kind)
    {
        return None;
    }

    let state = api.catalog.state();
    let mut named = Vec::new();
    for broadcast in state.broadcasts.in_workspace(space) {
        let is_named = contains_quoted_name(condition, &journey_name(&broadcast.name));
        if broadcast_started_without_tracking(&state, broadcast) && (is_named || covers(broadcast))
        {
            let name = &broadcast.name;
            return Some((
                format!(
                    "{noun} were not tracked for broadcast {name}, so nobody counts as having {participle} it"
                ),
                "use only emails that were sent with tracking on".to_owned(),
            ));
        }
        named.extend(is_named.then_some(broadcast));
    }

    // Emails keep reporting after tracking is turned off.
    let names_only_tracked = !named.is_empty() && named.iter().all(|broadcast| broadcast.tracked);
    (!names_only_tracked && !is_email_tracking_enabled(api, space)).then(|| {
        let message = format!("{noun} are not tracked, so no new email counts as {participle}");
        (message, ENABLE_TRACKING_ADVICE.to_owned())
    })
}

/// A message and advice for each test of an audience that lacks tracking.
pub(crate) fn audience_warnings(
    api: &ApiContext,
    space: &str,
    audience: &Audience,
) -> Vec<(String, String)> {
    let now = clock::wall();
    let mut warnings = Vec::from_iter(audience.measures().iter().filter_map(|measure| {
        let kind = &measure.signal_type;
        let is_about_any_email = !measure.text.contains("signal.");
        untracked_signal_warning(api, space, kind, &measure.text, |broadcast| {
            measure.may_still_count_signal(kind, Time(broadcast.starts_at), now)
                && (is_about_any_email
                    || contains_quoted_name(&measure.text, &template_name(broadcast)))
        })
    }));
    let absent = audience.when.reactions_assumed_absent();
    for (kind, noun, participle) in TRACKED_SIGNALS {
        if absent.iter().any(|one| one.signal_type() == kind) && tracks_only_agreed(api, space) {
            let message = format!(
                "{noun} are tracked only for readers who agreed, so no other reader counts as having {participle} an email"
            );
            warnings.push((message, format!("use `ignored({kind})`, which leaves them out")));
        }
    }

    warnings.sort();
    warnings.dedup();
    warnings
}

/// The messages about a saved audience, for the things that use it.
pub(crate) fn saved_audience_warnings(api: &ApiContext, space: &str, name: &str) -> Vec<String> {
    let view = api.catalog.newest_view();
    let Some(saved) = view.workspace_or_empty(space).audiences.get(name) else {
        return Vec::new();
    };
    let warnings = audience_warnings(api, space, &saved.audience).into_iter();
    warnings.map(|(message, _)| format!("audience {name} needs tracking: {message}")).collect()
}

/// The messages about the audiences that a broadcast includes or excludes.
pub(crate) fn broadcast_audience_warnings(
    api: &ApiContext,
    space: &str,
    content: &BroadcastContent,
) -> Vec<String> {
    let audiences = Recipients::from(content).audiences();
    audiences.flat_map(|name| saved_audience_warnings(api, space, name)).collect()
}

/// Adds the warnings to a journey that was compiled from `text`.
pub(crate) fn add_journey_warnings(
    api: &ApiContext,
    space: &str,
    text: &str,
    checked: &mut CheckedJourney,
) {
    let CheckedJourney { compiled, warnings } = checked;
    let mut warn = |near: &str, message: String, help: Option<String>| {
        let is_use = |line: &str| line.contains(near) && !line.trim_start().starts_with('#');
        let line = (1..).zip(text.lines()).find(|(_, line)| is_use(line));
        warnings.push(Problem {
            path: String::new(),
            line: line.map_or(1, |(number, _)| number),
            column: 1,
            message,
            help,
            severity: Severity::Warning,
            code: None,
        });
    };

    let emails = Vec::from_iter(
        compiled.actions().filter(|one| one.kind.has_destination(Destination::Relay)),
    );
    let awaits_own_plain_email = !emails.is_empty()
        && !emails.into_iter().any(has_html_part)
        && text.contains("signal.data.journey")
        && contains_quoted_name(text, &compiled.name);

    for (kind, noun, _) in TRACKED_SIGNALS {
        if !compiled.listens.contains(kind) && !compiled.happened.contains(kind) {
            continue;
        }
        if let Some((message, help)) = untracked_signal_warning(api, space, kind, text, |_| false) {
            warn(kind, message, Some(help));
        } else if awaits_own_plain_email {
            let message = format!("{noun} are not tracked in this journey's plain-text emails");
            warn(kind, message, Some("send a template, or add `html`".to_owned()));
        }
    }
    for name in compiled.audiences() {
        for message in saved_audience_warnings(api, space, name) {
            warn(name, message, None);
        }
    }
}
