//! Event streams and their cursors. Advancing a cursor does not affect decisions, so it does not
//! rebuild the catalog's view.

pub(crate) mod events;

use super::revised::{ConditionalSave, RevisedItem, RevisedItems};
use sojourn_proto::stored::{CatalogEventStream, EventStreamAdvance, EventStreamChange};
use sojourn_proto::v1::StreamPosition;

/// The event streams of all workspaces.
pub type EventStreams = RevisedItems<CatalogEventStream>;

impl RevisedItem for CatalogEventStream {
    fn key(&self) -> (String, String) {
        (self.workspace.clone(), self.name.clone())
    }

    fn revision(&self) -> u64 {
        self.revision
    }

    fn with_save_metadata(
        self,
        (workspace, name): (String, String),
        revision: u64,
        _: i64,
        actor: String,
    ) -> Self {
        CatalogEventStream { workspace, name, revision, actor, ..self }
    }
}

impl From<EventStreamChange> for ConditionalSave<CatalogEventStream> {
    fn from(change: EventStreamChange) -> Self {
        ConditionalSave {
            key: (change.workspace, change.name),
            expected: change.expected,
            save: change.save,
        }
    }
}

impl EventStreams {
    /// Stores a stream's progress, unless the stream has been rewound or deleted since.
    pub(super) fn advance(&mut self, change: EventStreamAdvance) {
        let Some(current) = self.get(&change.workspace, &change.name) else {
            return;
        };
        let epochs = [&current.progress, &change.progress].map(|p| p.as_ref().map(|p| p.epoch));
        if epochs[0] == epochs[1] {
            let mut advanced = CatalogEventStream::clone(current);
            advanced.progress = change.progress;
            self.put(advanced);
        }
    }
}

/// Moves cursors back to the last log index of each restored shard. The catalog may have been
/// backed up later than a shard, and new decisions reuse the indexes in between.
pub fn rewind_cursors_after_restore(streams: &mut [CatalogEventStream], ends: &[u64]) {
    for stream in streams {
        let cursor = stream.progress.as_mut().map(|progress| &mut progress.cursor);
        for positions in cursor.into_iter().chain([&mut stream.origin]) {
            for (position, &index) in positions.iter_mut().zip(ends) {
                if position.index > index {
                    let customer = u64::MAX;
                    *position = StreamPosition { index, customer };
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use sojourn_proto::stored::EventStreamProgress;

    fn progress(epoch: i64, indexes: [u64; 2]) -> Option<EventStreamProgress> {
        let cursor = indexes.map(|index| StreamPosition { index, customer: 7 });
        Some(EventStreamProgress { epoch, cursor: cursor.to_vec(), ..Default::default() })
    }

    #[test]
    fn an_event_stream_ignores_progress_reported_before_a_rewind() {
        let mut streams = EventStreams::default();
        streams.put(CatalogEventStream { progress: progress(2, [1, 1]), ..Default::default() });
        for (epoch, expected) in [(1, [1, 1]), (2, [9, 9])] {
            streams.advance(EventStreamAdvance {
                progress: progress(epoch, [9, 9]),
                ..Default::default()
            });
            let stored = streams.get("", "").expect("the stream");
            assert_eq!(stored.progress, progress(2, expected));
        }
    }

    #[test]
    fn a_restored_cursor_is_never_ahead_of_its_shard() {
        let mut streams =
            [CatalogEventStream { progress: progress(1, [5, 20]), ..Default::default() }];
        rewind_cursors_after_restore(&mut streams, &[10, 10]);
        let cursor: Vec<_> = streams[0]
            .progress
            .iter()
            .flat_map(|p| &p.cursor)
            .map(|p| (p.index, p.customer))
            .collect();
        assert_eq!(cursor, [(5, 7), (10, u64::MAX)]);
    }
}
