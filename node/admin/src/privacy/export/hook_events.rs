//! Exports a person's waiting and dropped hook events, without the parts that are about other
//! people.

use serde_json::{Value as Json, json};
use sojourn_engine::catalog::CatalogState;
use sojourn_engine::erasure::hook_events::searchable_events;
use sojourn_engine::erasure::matcher::{MatchStrength, PersonMatcher, SearchableContent};
use sojourn_journey::data::time::Time;
use sojourn_proto::stored::KeptEvent;

/// The most bytes of hook events in an export.
const MAX_EXPORTED_BYTES: usize = 1 << 20;

pub(super) struct HookExport {
    pub workspace: String,
    pub person: PersonMatcher,
    /// Whether other customers have the person's address too.
    pub is_shared: bool,
}

impl HookExport {
    /// The lines, and a note for each hook with events that were left out. Blocks.
    pub fn run(&self, state: &CatalogState) -> (Vec<String>, Vec<String>) {
        let mut lines = Vec::new();
        let mut left_out = Vec::new();
        let mut room = MAX_EXPORTED_BYTES;
        let mut shortened = 0;

        for kept in searchable_events(&state.hook_data, &self.workspace) {
            let Some(how) = kept.match_strength(&self.person) else {
                continue;
            };
            // A request can be doubtful as a whole, and still have an item that is clearly theirs.
            let content = self.exportable_content(&kept.event).filter(|(part, _)| {
                self.belongs_to_person(how)
                    || (kept.event.request.is_some() && self.mentions_person(part))
            });
            let line = content.map(|(mut line, is_whole)| {
                line["kind"] = "hook_event".into();
                line["hook"] = kept.hook.into();
                line["state"] = if kept.is_waiting { "waiting" } else { "dropped" }.into();
                line["received_at"] = Time(kept.event.at).to_string().into();
                (line.to_string(), is_whole)
            });
            match line.filter(|(line, _)| line.len() <= room) {
                Some((line, is_whole)) => {
                    shortened += usize::from(!is_whole);
                    room -= line.len();
                    lines.push(line);
                }
                None => left_out.push(kept.hook),
            }
        }

        let notes = left_out.chunk_by(|a, b| a == b).map(|events| {
            let hook = events[0];
            let count = events.len();
            format!(
                "The export leaves out {count} of the matching events of hook {hook}, which may be about other people or \
                 exceed the size limit. Review them with `sojourn hook events {hook}`."
            )
        });
        let shortened = (shortened > 0).then(|| {
            format!(
                "In {shortened} of the hook events, the export omits list items that do not name the customer. Review \
                 them with `sojourn hook events`."
            )
        });
        (lines, notes.chain(shortened).collect())
    }

    fn belongs_to_person(&self, how: MatchStrength) -> bool {
        how == MatchStrength::Identifier || (how == MatchStrength::Address && !self.is_shared)
    }

    fn read(&self, json: &Json) -> SearchableContent {
        SearchableContent::extract(&self.workspace, &json.to_string())
    }

    fn mentions_person(&self, json: &Json) -> bool {
        self.person.find_in(&self.read(json)).is_some_and(|how| self.belongs_to_person(how))
    }

    /// The person's part of an event, and whether that is all of it; `None` if it cannot be
    /// separated from other people's.
    fn exportable_content(&self, event: &KeptEvent) -> Option<(Json, bool)> {
        let (is_whole, content) = match (&event.request, &event.signal) {
            (Some(request), _) => {
                let mut body = parse(&request.body);
                let has_rows = body.as_str().is_some_and(|text| text.trim().contains('\n'));
                if !self.keep_own_items(&mut body) && (request.events > 1 || has_rows) {
                    return None;
                }
                (body == parse(&request.body), json!({ "query": request.query, "body": body }))
            }
            (None, signal) => {
                let signal = signal.as_ref()?;
                let mut data = parse(&signal.data);
                self.keep_own_items(&mut data);
                (
                    data == parse(&signal.data),
                    json!({ "id": signal.id, "type": signal.r#type, "data": data, "attributes": parse(&signal.attributes) }),
                )
            }
        };
        self.person.is_only_person_in(&self.read(&content)).then_some((content, is_whole))
    }

    /// Reduces each list that has the person to their items. Returns whether one was a batch,
    /// rather than plain values such as recipients. The lists beside a batch are dropped.
    fn keep_own_items(&self, json: &mut Json) -> bool {
        match json {
            Json::Array(items) if items.iter().any(|item| self.mentions_person(item)) => {
                items.retain(|item| self.mentions_person(item));
                for item in items.iter_mut() {
                    self.keep_own_items(item);
                }
                items.iter().any(|item| item.is_object() || item.is_array())
            }
            Json::Object(object) => {
                let mut is_batch = false;
                for value in object.values_mut() {
                    is_batch |= self.keep_own_items(value);
                }
                object.retain(|_, value| {
                    !is_batch || !value.is_array() || self.mentions_person(value)
                });
                is_batch
            }
            _ => false,
        }
    }
}

fn parse(bytes: &[u8]) -> Json {
    match bytes {
        [] => json!({}),
        _ => {
            serde_json::from_slice(bytes).unwrap_or_else(|_| String::from_utf8_lossy(bytes).into())
        }
    }
}
