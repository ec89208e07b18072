//! The signal catalogue and the live feed.
//!
//! Signals that concern no customer never reach a log, so neither can be derived from replicated
//! state. Instead, each node notes the signals for which it issues receipts. Catalogues merge by
//! keeping the newest of each entry, so every node can save the whole cluster's and no decision
//! depends on it ([`sync`]).

mod describe;
mod feed;
mod rebuild;
mod store;
pub mod sync;
pub mod titles;

pub use rebuild::Rebuild;

use feed::Feed;
use parking_lot::Mutex;
use prost::Message;
use sojourn_engine::clock;
use sojourn_engine::convert::reason::has_note;
use sojourn_engine::convert::signal::signal_from_stored;
use sojourn_engine::request::{ReceiptObserver, SignalWithReceipt};
use sojourn_journey::customers::contact::EMAIL_CHANNEL;
use sojourn_journey::data::reason::NoteCode;
use sojourn_journey::data::signal::MEMBER_EMAIL;
use sojourn_journey::data::time::{Span, Time};
use sojourn_journey::language::seen::{Fields, SeenNames};
use sojourn_proto::{stored, v1};
use std::collections::BTreeSet;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use store::Store;

/// The file in the data directory.
const FILE_NAME: &str = "signal-catalogue";
/// The number of signal shapes that can be recognised without a lock.
const SHAPE_CACHE_SLOTS: usize = 4_096;

/// The signals that this node knows of.
pub struct SignalTypes {
    file: PathBuf,
    retention: Option<Span>,
    /// Hashes of a shape and the second in which it was recorded. Further signals of that shape in
    /// that second are skipped.
    recorded: Box<[AtomicU64]>,
    store: Mutex<Store>,
    feed: Feed,
    peers: Mutex<sync::PeerProgress>,
    /// The store's revision when it was last saved. Locked while saving.
    saved: Mutex<i64>,
}

impl ReceiptObserver for SignalTypes {
    fn observe(&self, receipted: SignalWithReceipt<'_>) {
        let space = receipted.workspace;
        let signal = receipted.signal;
        let sent = receipted.sent;
        if matches!(sent.history(), v1::History::End | v1::History::Wake) {
            return;
        }
        // This only carries an email from an account to a member, and no journey can use it.
        if signal.kind == MEMBER_EMAIL {
            return;
        }

        let now = clock::wall().0;
        self.feed.push(receipted, now);
        if receipted.receipt.duplicate {
            return;
        }

        let receipt = receipted.receipt;
        let is_discarded = receipt.no_match
            && receipt.decision.is_empty()
            && !has_note(receipt, &NoteCode::NotRecorded);

        let origin = u64::from(is_discarded) | u64::from(describe::is_imported(sent)) << 32;
        let shape = describe::shape_hash(space, signal) ^ origin;
        let slot = &self.recorded[shape as usize % SHAPE_CACHE_SLOTS];
        let stamp = shape.wrapping_add((now / 1_000_000).unsigned_abs());
        if slot.load(Ordering::Acquire) != stamp {
            let mut seen = describe::to_seen_type(signal, sent, now);
            if let Some(seen) = &mut seen.seen {
                seen.last_discarded = is_discarded.then_some(now);
            }
            self.store.lock().add(space, seen);
            slot.store(stamp, Ordering::Release);
        }
    }
}

impl SignalTypes {
    /// Loads the catalogue of a data directory. A damaged file is replaced, because signals and
    /// other nodes refill it.
    pub fn open(dir: &Path, retention: Option<Span>) -> Arc<SignalTypes> {
        let file = dir.join(FILE_NAME);
        let started = clock::wall().0;
        let mut store = Store::new(started);
        match load(&file) {
            Ok(saved) => store.merge(saved),
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            Err(error) => {
                tracing::warn!(file = %file.display(), %error, "the signal catalogue cannot be read and starts empty");
            }
        }
        Arc::new(SignalTypes {
            file,
            retention,
            recorded: (0..SHAPE_CACHE_SLOTS).map(|_| AtomicU64::new(0)).collect(),
            saved: Mutex::new(store.revision()),
            store: Mutex::new(store),
            feed: Feed::new(started),
            peers: Mutex::default(),
        })
    }

    /// Notes the type and fields of an application's test notification, which reaches no customer.
    pub fn note_sample(&self, space: &str, sent: &v1::Signal) {
        let Ok(signal) = signal_from_stored(sent.clone()) else { return };
        let mut seen = describe::to_seen_type(&signal, sent, clock::wall().0);
        // An event such as a refund names only its order, whose customer has an address.
        if let Some(seen) = seen.seen.as_mut().filter(|seen| seen.customer_key.is_empty()) {
            EMAIL_CHANNEL.clone_into(&mut seen.customer_key);
        }
        self.store.lock().add(space, seen);
    }

    /// Entries that were last seen before this time are past the retention period.
    fn retention_cutoff(&self) -> i64 {
        clock::confirmed_now()
            .zip(self.retention)
            .map_or(i64::MIN, |(now, span)| now.0.saturating_sub(span.0))
    }

    /// The workspaces that have received signals.
    pub fn workspaces(&self) -> Vec<String> {
        self.store.lock().workspaces()
    }

    /// A workspace's types with their fields and examples, without the journeys that use them.
    pub fn types(&self, space: &str) -> v1::ListSignalTypesResponse {
        let mut store = self.store.lock();
        store.expire(self.retention_cutoff());
        store.list(space, clock::wall().0)
    }

    /// When a signal of this type last arrived.
    pub fn last_seen(&self, space: &str, kind: &str) -> Option<i64> {
        self.store.lock().last_seen(space, kind)
    }

    /// Whether a signal of this type has arrived, other than as imported history.
    pub fn has_arrived_live(&self, space: &str, kind: &str) -> bool {
        self.store.lock().has_arrived_live(space, kind)
    }

    /// Whether any signal has had an identifier of this name.
    pub fn has_seen_identifier(&self, space: &str, name: &str) -> bool {
        self.store.lock().has_seen_identifier(space, name)
    }

    /// A warning and advice, if signals that a card or audience would count have been discarded.
    /// `counts` is given each type, and the last time at which one was.
    pub fn discard_warning(
        &self,
        space: &str,
        counts: impl Fn(&str, Time) -> bool,
    ) -> Option<(String, String)> {
        const MAX_NAMED_TYPES: usize = 3;
        let mut found = self.store.lock().discarded_types(space);
        found.retain(|(kind, at)| counts(kind, Time(*at)));
        let last = found.iter().map(|(_, at)| whole_second(*at)).max()?;
        let names =
            Vec::from_iter(found.iter().take(MAX_NAMED_TYPES).map(|(kind, _)| kind.as_str()));
        let more = if found.len() > MAX_NAMED_TYPES { " and others" } else { "" };
        let message = format!(
            "the result may be incomplete: some signals from unknown customers ({}{more}) were discarded, most recently at \
             {last}",
            names.join(", ")
        );
        let help = "to keep them all, turn on \"Record every signal\" in the workspace's settings";
        Some((message, help.to_owned()))
    }

    /// The names against which lint checks a workspace's journeys.
    pub fn seen_names(&self, space: &str) -> SeenNames {
        let listed = self.types(space);
        let paths = |fields: Vec<v1::SignalField>| fields.into_iter().map(|field| field.path);
        let texts = |fields: &[v1::SignalField]| {
            fields
                .iter()
                .filter(|field| field.kind == "text")
                .map(|field| field.path.clone())
                .collect()
        };
        let mut customer = Fields {
            texts: texts(&listed.attributes),
            paths: paths(listed.identifiers).chain(paths(listed.attributes)).collect(),
            item_paths: BTreeSet::new(),
            incomplete: listed.types.iter().any(|seen| {
                seen.incomplete
                    && seen.attributes.len() >= crate::limits::MAX_CATALOGUE_FIELDS_PER_TYPE
            }),
        };
        // Tagging one customer leaves the tags of the others as text.
        for field in listed.types.iter().flat_map(|seen| &seen.attributes) {
            if field.kind == "text" && sojourn_journey::data::list::is_named_like_tags(&field.path)
            {
                customer.texts.insert(field.path.clone());
            }
        }

        let discarded = self.store.lock().discarded_types(space);
        let last_discarded = discarded.into_iter().map(|(kind, at)| (kind, whole_second(at)));

        let types = listed.types.into_iter().map(|seen| {
            let fields = Fields {
                texts: texts(&seen.data),
                paths: paths(seen.data).collect(),
                item_paths: paths(seen.item_fields).collect(),
                incomplete: seen.incomplete,
            };
            (seen.r#type, fields)
        });
        SeenNames {
            types: types.collect(),
            customer,
            last_discarded: last_discarded.collect(),
            incomplete: listed.incomplete,
        }
    }

    /// Drops a workspace's example values and live feed up to a time, because any of them may be an
    /// erased customer's.
    pub fn forget_values(&self, space: &str, until: i64) {
        self.store.lock().forget_examples(space, until);
        self.feed.forget(space, until);
    }

    /// Drops the data fields and attributes whose names identify an erased customer.
    pub fn forget_fields(&self, space: &str, is_theirs: impl Fn(&v1::SignalField) -> bool) {
        // Signals wait for the lock, so the matching runs on a copy.
        let paths: BTreeSet<String> = self
            .types(space)
            .types
            .into_iter()
            .flat_map(|seen| [seen.data, seen.item_fields, seen.attributes])
            .flatten()
            .filter(is_theirs)
            .map(|field| field.path)
            .collect();
        if !paths.is_empty() {
            self.store.lock().remove_fields(space, &paths);
        }
    }

    /// The entries that have changed since a revision, for another node.
    pub fn changes_since(&self, since: i64) -> stored::SeenSignals {
        self.store.lock().changes_since(since)
    }

    /// The types of which signals have been discarded, for a backup. Their fields are left out, as
    /// they may be personal data.
    pub fn discarded_types(&self) -> stored::SeenSignals {
        let mut all = self.changes_since(0);
        for workspace in &mut all.workspaces {
            workspace.types.retain_mut(|entry| {
                let seen = entry.seen.get_or_insert_default();
                (seen.data, seen.item_fields, seen.identifiers, seen.attributes) =
                    Default::default();
                seen.last_discarded.is_some()
            });
        }
        all
    }

    /// This node's part of the live feed.
    pub fn recent_signals(
        &self,
        node: u64,
        request: &v1::ListRecentSignalsRequest,
    ) -> v1::ListRecentSignalsResponse {
        self.feed.expire(self.retention_cutoff());
        self.feed.read(node, request)
    }

    /// Writes the file if anything has changed.
    ///
    /// # Errors
    /// The file cannot be written.
    pub async fn save(self: &Arc<Self>) -> io::Result<()> {
        let signal_types = self.clone();
        tokio::task::spawn_blocking(move || signal_types.write()).await?
    }

    fn write(&self) -> io::Result<()> {
        let mut saved = self.saved.lock();
        let all = {
            let store = self.store.lock();
            if store.revision() == *saved {
                return Ok(());
            }
            store.changes_since(0)
        };
        let body = all.encode_to_vec();
        let part = self.file.with_extension("part");
        let mut file = std::fs::File::create(&part)?;
        file.write_all(&crc32c::crc32c(&body).to_le_bytes())?;
        file.write_all(&body)?;
        file.sync_all()?;
        std::fs::rename(&part, &self.file)?;
        *saved = all.revision;
        Ok(())
    }
}

/// The catalogue's times are accurate only to a second.
fn whole_second(micros: i64) -> Time {
    Time(micros - micros % 1_000_000)
}

fn load(file: &Path) -> io::Result<stored::SeenSignals> {
    let bytes = std::fs::read(file)?;
    match bytes.split_first_chunk::<4>() {
        Some((sum, body)) if u32::from_le_bytes(*sum) == crc32c::crc32c(body) => {
            stored::SeenSignals::decode(body).map_err(io::Error::other)
        }
        _ => Err(io::Error::other("its checksum does not match")),
    }
}
