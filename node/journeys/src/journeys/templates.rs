//! The templates that a journey uses, and the rules for saving one, which copying shares with the
//! Templates service.

use super::drafts;
use crate::limits;
use sojourn_email::template::brand::BRAND_LAYOUT;
use sojourn_email::template::{
    Library, check_layout_pairing, is_layout, layout_name, missing_layout_error,
    normalise_template_name, split_name,
};
use sojourn_engine::catalog::{JourneyView, SavedTexts};
use sojourn_journey::customers::plan::JourneyState;
use sojourn_journey::language::action_kind::Destination;
use sojourn_journey::language::compiled::{Action, Body, CompiledJourney};
use sojourn_journey::language::template::{MARKER_CLOSE, MARKER_OPEN, Template, has_tags};
use sojourn_journey::reports::tally::Tally;
use sojourn_node_runtime::revised::TextEdit;
use sojourn_proto::saved_text::SavedText;
use std::collections::{BTreeMap, BTreeSet};

/// The templates that a journey names, and the saved ones that its computed names can produce.
pub fn used_by_journey(journey: &CompiledJourney, saved: &Library) -> BTreeSet<String> {
    email_actions(journey).flat_map(|email| sent_by_action(email, saved)).collect()
}

/// Each email action, with the templates that it can send.
pub fn senders<'j>(
    journey: &'j CompiledJourney,
    saved: &Library,
) -> Vec<(&'j Action, Vec<String>)> {
    let senders = journey.actions().filter_map(|action| match &action.body {
        Body::Map(keys) if action.kind.has_destination(Destination::Relay) => {
            Some((action, sent_by_action(keys, saved)))
        }
        _ => None,
    });
    senders.collect()
}

/// The keys of each email action.
pub(super) fn email_actions(
    journey: &CompiledJourney,
) -> impl Iterator<Item = &BTreeMap<String, Body>> {
    journey.actions().filter_map(|action| match &action.body {
        Body::Map(keys) if action.kind.has_destination(Destination::Relay) => Some(keys),
        _ => None,
    })
}

/// The templates that one email action can send.
pub(super) fn sent_by_action(email: &BTreeMap<String, Body>, saved: &Library) -> Vec<String> {
    match email.get("template") {
        Some(Body::Plain(name)) => vec![normalise_template_name(&name.to_text())],
        Some(Body::Text(computed)) => saved
            .all()
            .filter(|t| !is_layout(t) && computed_name_can_match(computed, &t.name))
            .map(|t| t.name.clone())
            .collect(),
        _ => Vec::new(),
    }
}

/// The versions of a journey that customers are in or can enter.
pub fn versions_in_use<'a>(
    workspace: &str,
    journey: &'a JourneyView,
    counters: &Tally,
) -> Vec<(u32, &'a CompiledJourney)> {
    let is_in_use = |number: u32| {
        accepts_entries(journey, number)
            || counters.total(workspace, &journey.name, number).active() > 0
    };
    journey
        .versions
        .iter()
        .filter(|(number, _)| !journey.deleted && is_in_use(**number))
        .filter_map(|(number, version)| Some((*number, version.compiled.as_deref().ok()?)))
        .collect()
}

/// A paused journey counts, because it is expected to resume.
fn accepts_entries(journey: &JourneyView, version: u32) -> bool {
    let previous = journey.rollout.map(|rollout| rollout.previous_version);
    matches!(journey.state, JourneyState::Active | JourneyState::Held)
        && (version == journey.live || Some(version) == previous)
}

/// Whether a computed name spells this one out, or has its fixed start and end, as
/// `offer_{{ vars.plan }}` has for `offer_pro`.
fn computed_name_can_match(computed: &Template, name: &str) -> bool {
    let source = &computed.source;
    let written = computed.marked_source().text;
    let pieces = || written.trim().split([MARKER_OPEN, MARKER_CLOSE]);
    let start = pieces().next().unwrap_or_default();
    let end = pieces().next_back().unwrap_or_default();
    if start.is_empty() && end.is_empty() {
        let fits = |part: &str| {
            part == name || (part.ends_with('_') && name.starts_with(part) && !name.contains('.'))
        };
        return source.split(['\'', '"']).any(fits)
            || (has_tags(source) && pieces().map(str::trim).any(fits));
    }
    name.contains('.') == written.contains('.')
        && name.strip_prefix(start).is_some_and(|rest| rest.ends_with(end))
}

/// Prepares to save a template or layout over the revision `expected`. This runs on the catalog's
/// owner.
///
/// # Errors
/// Its layout does not exist, a template would become a layout or the reverse, or there is no room.
pub fn prepare_save(
    all: &SavedTexts,
    mut new: SavedText,
    expected: u64,
) -> Result<TextEdit, String> {
    check_kinds(all, &new)?;
    if let Some(replaced) = all.get(&new.workspace, &new.name) {
        new.keep_earlier = revisions_to_keep(all, replaced);
    }
    drafts::prepare_save(all, new, expected)
}

pub(crate) fn check_kinds(all: &SavedTexts, new: &SavedText) -> Result<(), String> {
    let kind = |text: &SavedText| {
        if is_layout(text) { "layout" } else { "template" }
    };
    let default = split_name(&new.name).0;
    let relative =
        all.in_workspace(&new.workspace).find(|saved| split_name(&saved.name).0 == default);
    if let Some(saved) = relative.filter(|saved| kind(saved) != kind(new)) {
        let name = &saved.name;
        let old = kind(saved);
        let new = kind(new);
        return Err(format!(
            "`{name}` is a {old}: give the {new} another name, or delete the {old} first"
        ));
    }

    check_layout_pairing(all, new)?;
    let Some(layout) = layout_name(new).filter(|name| *name != BRAND_LAYOUT) else {
        return Ok(());
    };
    match all.get(&new.workspace, layout) {
        None => Err(missing_layout_error(layout)),
        Some(saved) if is_layout(saved) => Ok(()),
        Some(_) => Err(format!("`{layout}` is a template, not a layout")),
    }
}

/// The bytes of all templates' earlier revisions.
pub fn history_bytes(all: &SavedTexts) -> usize {
    all.all().map(|saved| earlier_revision_bytes(saved)).sum()
}

fn earlier_revision_bytes(saved: &SavedText) -> usize {
    saved.earlier.iter().map(|earlier| earlier.text.len()).sum()
}

fn revisions_to_keep(all: &SavedTexts, replaced: &SavedText) -> u32 {
    let others = history_bytes(all) - earlier_revision_bytes(replaced);
    let room = limits::MAX_TOTAL_TEMPLATE_HISTORY_BYTES
        .saturating_sub(others)
        .min(limits::MAX_TEMPLATE_HISTORY_BYTES);
    let mut bytes = 0;
    let revisions = std::iter::once(replaced).chain(replaced.earlier.iter().map(|old| &**old));
    let kept = revisions.take(limits::MAX_TEMPLATE_REVISIONS).take_while(|revision| {
        bytes += revision.text.len();
        bytes <= room
    });
    kept.count() as u32
}
