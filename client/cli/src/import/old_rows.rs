//! Warns before an ordinary import sends old rows to journeys that would act on them.

use crate::exit::CliError;
use crate::{Output, show};
use jiff::{SignedDuration, Timestamp};
use sojourn_journey::language::action_kind::{ActionKind, Destination};
use sojourn_journey::language::compile::Journey;
use sojourn_journey::language::compiled::CompiledJourney;
use sojourn_proto::v1;
use sojourn_sdk::{Client, Error, Signal};
use std::collections::{BTreeMap, BTreeSet};

/// The age at which a row counts as old. It is long enough that a nightly export causes no warning.
const OLD_ROW_AGE: SignedDuration = SignedDuration::from_hours(24);

/// The old rows seen so far.
pub(super) struct OldRows {
    /// Rows before this time are old. `None` once no warning is needed any more.
    cutoff: Option<i64>,
    by_type: BTreeMap<String, OldRowStats>,
    /// The journeys that have actions, once they have been fetched.
    journeys: Option<Vec<JourneyWithActions>>,
}

/// The old rows of one signal type.
struct OldRowStats {
    rows: u64,
    oldest: i64,
    has_attributes: bool,
}

/// A published journey that has actions.
struct JourneyWithActions {
    name: String,
    /// `None` if only the server can compile it. Any row may then trigger it.
    compiled: Option<CompiledJourney>,
}

impl OldRows {
    /// Starts watching for old rows, unless the user has already said what to do with them.
    pub fn new(decided: bool) -> OldRows {
        OldRows {
            cutoff: (!decided).then(|| (Timestamp::now() - OLD_ROW_AGE).as_microsecond()),
            by_type: BTreeMap::new(),
            journeys: None,
        }
    }

    /// Whether a warning may still be needed.
    pub fn may_still_warn(&self) -> bool {
        self.cutoff.is_some()
    }

    /// Counts a row if it is old. Returns whether it could trigger a journey that the rows before
    /// it could not.
    pub fn count_if_old(&mut self, signal: &Signal) -> bool {
        let Some(cutoff) = self.cutoff else { return false };
        let Some(time) = signal.wire.time else { return false };
        if time >= cutoff {
            return false;
        }
        let has_attributes = !signal.attributes_json().is_empty();
        if let Some(known) = self.by_type.get_mut(signal.kind()) {
            let is_new = has_attributes && !known.has_attributes;
            known.rows += 1;
            known.oldest = known.oldest.min(time);
            known.has_attributes |= has_attributes;
            return is_new;
        }
        let first = OldRowStats { rows: 1, oldest: time, has_attributes };
        self.by_type.insert(signal.kind().to_owned(), first);
        true
    }

    /// Warns about the old rows of whole files, and on a terminal asks whether to send them.
    pub async fn warn_and_confirm(
        &mut self,
        client: &Client,
        output: &mut Output,
    ) -> Result<(), CliError> {
        let Some(warning) = self.warning(client, true).await else {
            return Ok(());
        };
        output.talk(warning);
        if output.confirm("Send these rows and run their actions?") == Some(false) {
            return Err(CliError::failure(
                "nothing was imported; use --history to import without actions, or --yes to run them",
            ));
        }
        Ok(())
    }

    /// Warns, at most once, about the old rows of input that is read while it is sent.
    pub async fn warn_once(&mut self, client: &Client, output: &mut Output) {
        if let Some(warning) = self.warning(client, false).await {
            output.talk(warning);
        }
    }

    /// Returns a warning if old rows can trigger actions. `counted` is true if every row has been
    /// scanned.
    async fn warning(&mut self, client: &Client, counted: bool) -> Option<String> {
        const HISTORY_HINT: &str = "use --history to import them without actions";
        if self.by_type.is_empty() {
            return None;
        }

        if self.journeys.is_none() {
            match journeys_with_actions(client).await {
                Ok(journeys) => self.journeys = Some(journeys),
                Err(error) => {
                    self.cutoff = None;
                    return Some(format!(
                        "warning: some rows are more than a day old and may trigger actions, but the journeys could not \
                         be checked ({error}); {HISTORY_HINT}"
                    ));
                }
            }
        }

        let journeys = self.journeys.as_deref().unwrap_or_default();
        let mut rows = 0;
        let mut oldest = i64::MAX;
        let mut triggered = BTreeSet::new();
        for (kind, old) in &self.by_type {
            let mut matching = journeys.iter().filter(|j| j.reacts_to(kind, old)).peekable();
            if matching.peek().is_some() {
                rows += old.rows;
                oldest = oldest.min(old.oldest);
            }
            triggered.extend(matching.map(JourneyWithActions::describe));
        }
        if triggered.is_empty() {
            return None;
        }

        self.cutoff = None;
        let subject = match (counted, rows) {
            (false, _) => "some rows are".to_owned(),
            (true, 1) => "1 row is".to_owned(),
            (true, _) => format!("{} rows are", show::count(rows)),
        };
        let triggered: Vec<String> = triggered.into_iter().collect();
        Some(format!(
            "warning: {subject} more than a day old (back to {}) and can trigger actions now in {}; {HISTORY_HINT}",
            show::time(Some(oldest)),
            triggered.join(", ")
        ))
    }
}

impl JourneyWithActions {
    fn reacts_to(&self, kind: &str, old: &OldRowStats) -> bool {
        self.compiled.as_ref().is_none_or(|compiled| {
            compiled.uses_signal_type(kind) || (old.has_attributes && compiled.wakes_on_customer)
        })
    }

    /// Describes the journey and its actions, as in `journey offer (email, webhook)`.
    fn describe(&self) -> String {
        match &self.compiled {
            Some(compiled) => {
                let kinds: Vec<&str> = action_kinds(compiled).into_iter().collect();
                format!("journey {} ({})", self.name, kinds.join(", "))
            }
            None => format!("journey {}", self.name),
        }
    }
}

/// The kinds of action that a journey has, except those that only write to the server's log.
fn action_kinds(compiled: &CompiledJourney) -> BTreeSet<&'static str> {
    compiled
        .actions()
        .map(|action| action.kind)
        .filter(|kind| !kind.has_destination(Destination::Log))
        .map(ActionKind::word)
        .collect()
}

async fn journeys_with_actions(client: &Client) -> Result<Vec<JourneyWithActions>, Error> {
    let mut acting = Vec::new();
    for journey in client.journeys().await? {
        if journey.state() == v1::JourneyState::Dropped {
            continue;
        }
        let text = client.journey(&journey.name, None).await?.text;
        let checked = Journey::compile_published(&text).ok();
        let compiled = checked.map(|checked| checked.compiled);
        if compiled.as_ref().is_none_or(|c| !action_kinds(c).is_empty()) {
            acting.push(JourneyWithActions { name: journey.name, compiled });
        }
    }
    Ok(acting)
}
