//! Puts a workspace's meanings together from all of their sources.

use super::{KINDS, MeaningKind, OwnMeanings, SEGMENT_SOURCE, combine};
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

/// Describes a workspace's meanings, except for the text of its own file.
///
/// A type belongs to the first source that has it, so two integrations with one preset count as one
/// application. The workspace's own meanings for a type replace its source's.
pub fn resolve(
    mut sources: Vec<Source>,
    own: &OwnMeanings,
    is_received: &dyn Fn(&str) -> bool,
) -> v1::ListMeaningsResponse {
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
    choose_purchase(&mut listed, &own.purchases);
    listed
}

fn choose_purchase(listed: &mut v1::ListMeaningsResponse, chosen: &str) {
    let choices = &mut listed.purchase_choices;
    // A site may report its checkouts through Segment, and leave the orders to its shop.
    if choices.len() > 1 {
        choices.retain(|one| one.source != SEGMENT_SOURCE || one.received || one.source == chosen);
    }
    listed.purchase = match choices.as_slice() {
        [only] => Some(only.clone()),
        several => several.iter().find(|one| one.source == chosen).cloned(),
    };
}
