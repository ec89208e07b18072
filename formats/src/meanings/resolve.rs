//! Puts a workspace's meanings together from all of their sources.

use super::purchases::{self, PurchaseContext};
use super::{KINDS, MeaningKind, OwnMeanings, combine, segment};
use sojourn_journey::customers::results::rules::RulesDefinition;
use sojourn_proto::v1;
use std::collections::BTreeSet;

/// The name of the source of the signal types that belong to no application.
pub const OWN_SOURCE: &str = "@own";
/// The meanings that can be a source's purchases, in order of preference.
const PURCHASE_MEANINGS: [&str; 2] = ["order.placed", "payment.received"];

/// An application, with the meanings that its signal types have by default.
#[derive(Clone, Debug, Default)]
pub struct Source {
    /// The integration's name, or [`SEGMENT_SOURCE`].
    pub name: String,
    pub title: String,
    /// The name of its built-in preset, if it has one.
    pub preset: String,
    /// Its signal types, including those without a meaning.
    pub types: BTreeSet<String>,
    pub meanings: Vec<v1::SignalMeaning>,
}

/// A workspace's meanings, and what follows from them.
#[derive(Debug)]
pub struct Resolved {
    /// Everything except the text of the workspace's own file.
    pub listed: v1::ListMeaningsResponse,
    /// `None` if no purchases count.
    pub rules: Option<RulesDefinition>,
}

/// Puts a workspace's meanings together, and decides whose purchases count.
///
/// A type belongs to the first source that has it, so two integrations with one preset count as one
/// application. The workspace's own meanings for a type replace its source's.
pub fn resolve_workspace(
    mut sources: Vec<Source>,
    own: &OwnMeanings,
    context: &PurchaseContext,
    is_received: &dyn Fn(&str) -> bool,
) -> Resolved {
    sources.push(Source {
        name: OWN_SOURCE.to_owned(),
        title: "Your own signals".to_owned(),
        types: own.by_type.keys().cloned().collect(),
        ..Source::default()
    });

    let mut listed = v1::ListMeaningsResponse {
        kinds: KINDS.iter().map(MeaningKind::to_proto).collect(),
        own_types: own.by_type.keys().cloned().collect(),
        ..Default::default()
    };
    let mut claimed = BTreeSet::new();
    for Source { name, title, preset, mut types, mut meanings } in sources {
        types.retain(|signal_type| claimed.insert(signal_type.clone()));
        meanings
            .retain(|one| types.contains(&one.r#type) && !own.by_type.contains_key(&one.r#type));
        meanings.extend(types.iter().filter_map(|one| own.by_type.get(one)).flatten().cloned());
        if meanings.is_empty() {
            continue;
        }
        segment::assume_currency(&mut meanings, &own.currency);
        for meaning in &mut meanings {
            meaning.source.clone_from(&name);
        }

        let source = v1::MeaningSource { name, title, preset };
        let events = combine(&source, &meanings, is_received);
        let find = |meaning: &&str| events.iter().find(|event| event.meaning == *meaning);
        listed.purchase_choices.extend(PURCHASE_MEANINGS.iter().find_map(find).cloned());
        listed.events.extend(events);
        listed.meanings.extend(meanings);
        listed.sources.push(source);
    }

    listed.meanings.sort_by(|a, b| a.r#type.cmp(&b.r#type));
    listed.events.sort_by_key(|event| KINDS.iter().position(|kind| kind.name == event.meaning));
    let rules = purchases::decide(&mut listed, own, context, is_received);
    Resolved { listed, rules }
}

/// The meanings of a workspace that has no goals, and has counted nothing yet.
#[cfg(test)]
pub fn resolve(
    sources: Vec<Source>,
    own: &OwnMeanings,
    is_received: &dyn Fn(&str) -> bool,
) -> v1::ListMeaningsResponse {
    resolve_workspace(sources, own, &PurchaseContext::default(), is_received).listed
}
