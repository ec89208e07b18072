//! An immutable, compiled view of the catalog at one position, shared by everything that makes decisions.

mod audiences;
mod broadcasts;

use super::batches::{Batches, has_ended};
use super::identities::settings_from;
use super::machine::CatalogState;
use super::retention::{HISTORY, Period};
use super::sending::SendingPauses;
use crate::batch::selection::Selection;
use crate::event_stream::messages::asks_for;
use crate::quota::{Allowance, Meters};
use prost::Message;
use sojourn_journey::activity::Watchers;
use sojourn_journey::audience::Audiences;
use sojourn_journey::compile::{Journey, Known};
use sojourn_journey::compiled::{Compiled, Reentry};
use sojourn_journey::draw::is_in_share;
use sojourn_journey::endpoint;
use sojourn_journey::expr::allowance;
use sojourn_journey::linking::Settings;
use sojourn_journey::plan::{Catalog, DateCounters, JourneyState, TypeIndex};
use sojourn_journey::reading::Rules;
use sojourn_journey::signal::Identifier;
use sojourn_journey::template::Syntax;
use sojourn_journey::time::Time;
use sojourn_journey::waiting::Pause;
use sojourn_paths::Definition;
use sojourn_proto::{stored, v1};
use std::collections::{BTreeMap, HashSet};
use std::sync::{Arc, LazyLock};

// Every start recompiles the published texts with this build's checks. Before you make a check stricter, read the note on
// published versions in `journey/src/language/compile.rs`.

/// All workspaces at one position.
#[derive(Debug, Default)]
pub struct View {
    /// The console's URL on this node, for `execution.url`.
    pub console_url: String,
    pub position: u64,
    /// Whether the cluster was restored and has not been resumed. Until then, nothing moves or is sent.
    pub suspended: bool,
    /// The period from the backup to the end of the hold, if the cluster was restored with a hold and has been released.
    pub restore_gap: Option<(Time, Time)>,
    /// The rules with which the definitions were compiled.
    pub rules: Rules,
    /// Pauses of outgoing messages.
    pub sending: SendingPauses,
    /// The time and log positions of the last restore, and the original times of consent signals that may be resent.
    pub restored_consent: Option<Arc<sojourn_proto::stored::RestoredConsent>>,
    /// Workspaces by name.
    pub workspaces: BTreeMap<String, WorkspaceView>,
    /// This node's quota meters, which each view passes on to the next.
    pub meters: Arc<Meters>,
    /// The records of batches.
    pub batches: Batches,
    /// The unfinished batches that this build can read, by number.
    pub selections: BTreeMap<u64, Arc<Selection>>,
}

#[derive(Debug, Default)]
pub struct WorkspaceView {
    /// Journeys by name.
    pub journeys: BTreeMap<String, Arc<JourneyView>>,
    /// Broadcasts by name. Their journeys are in `journeys`, marked as deleted.
    pub broadcasts: BTreeMap<String, Arc<stored::CatalogBroadcast>>,
    /// Audiences and date entries.
    pub audiences: Arc<Audiences>,
    /// Endpoints by name.
    pub endpoints: BTreeMap<String, v1::Endpoint>,
    /// The parsed definitions of the endpoints that have one.
    pub definitions: BTreeMap<String, Arc<endpoint::Definition>>,
    /// The identity settings; `None` if linking is off.
    pub identity: Option<Settings>,
    /// The quotas; `None` if the workspace has no record.
    pub allowance: Option<Allowance>,
    /// Whether outgoing actions are captured instead of sent.
    pub sandbox: bool,
    /// Whether the workspace has an event stream.
    pub has_streams: bool,
    /// Whether any event stream includes message events.
    pub streams_messages: bool,
    /// Whether any event stream includes consent changes.
    pub streams_consent: bool,
    /// For how many days history is kept, if it expires by age.
    pub history_days: Option<u32>,
    /// The time zone and locale that the journeys were compiled with.
    formats: (String, String),
    index: TypeIndex,
    /// Signal types in the entry rules of open versions. Unlike `index`, this covers deleted journeys and broadcasts.
    entry_types: HashSet<String>,
    /// The journeys that are not [plain](Catalog::is_plain).
    special: HashSet<String>,
    /// Signal types that a rule of a live version names.
    types: HashSet<String>,
    /// The types and filters that any version watches. Executions may still be on an earlier version.
    pub watchers: Arc<Watchers>,
    /// Signal types that saved dashboards count.
    charted: HashSet<String>,
    records_everything: bool,
    holds_timers: bool,
    /// Active path definitions.
    paths: Vec<Definition>,
    /// Journeys that accept signals, but whose live version this build cannot compile.
    unreadable: Vec<Arc<JourneyView>>,
}

impl WorkspaceView {
    /// The journeys that accept signals, but whose live version this build cannot compile.
    pub fn unreadable(&self) -> &[Arc<JourneyView>] {
        &self.unreadable
    }

    /// A journey that fails to compile and may need this signal. Its text must mention the signal's type, unless no other
    /// journey has `matched` the signal.
    pub fn unreadable_for(&self, kind: &str, matched: bool) -> Option<&Arc<JourneyView>> {
        let mentions =
            |journey: &JourneyView| journey.open_versions().any(|v| v.text.contains(kind));
        let mut journeys = self.unreadable.iter();
        journeys.find(|journey| !matched || mentions(journey))
    }

    /// Whether signals of this type are kept for reports: an active path definition or a split's metric names them.
    pub fn is_touchpoint(&self, kind: &str) -> bool {
        self.index.measured.contains(kind) || self.paths.iter().any(|paths| paths.names(kind))
    }

    /// Whether a journey, path definition or saved card names a signal type.
    pub fn reports_on(&self, kind: &str) -> bool {
        self.names(kind) || self.is_touchpoint(kind) || self.charted.contains(kind)
    }

    /// Whether a journey names a signal type: in a rule, with `happened`, or by asking for a fact of its object.
    pub fn names(&self, kind: &str) -> bool {
        self.types.contains(kind) || self.watchers.watches(kind) || self.index.asks_for(kind)
    }

    fn insert(&mut self, name: String, journey: Arc<JourneyView>) {
        for compiled in journey.open_versions().flat_map(|v| &v.compiled) {
            let types = compiled.entry.iter().flat_map(|rule| &rule.on);
            self.entry_types.extend(types.cloned());
        }
        let has_parallel_runs = journey
            .versions
            .values()
            .flat_map(|v| &v.compiled)
            .any(|c| c.instance_key.is_some() || c.reentry == Reentry::Concurrent);
        if has_parallel_runs || matches!(journey.state, JourneyState::Held | JourneyState::Dropped)
        {
            self.special.insert(name.clone());
        }
        self.journeys.insert(name, journey);
    }

    fn add(&mut self, compiled: &Compiled) {
        self.index.add(compiled);
        self.types.extend(compiled.listens.iter().cloned());
    }
}

#[derive(Debug)]
pub struct JourneyView {
    pub name: String,
    /// Whether the journey takes signals and entries.
    pub state: JourneyState,
    /// How the journey treats entries during and after a deactivation.
    pub pause: Pause,
    /// Deleted journeys are hidden from lists.
    pub deleted: bool,
    /// The live version.
    pub live: u32,
    /// Set while only a share of entering customers get the live version.
    pub rollout: Option<v1::Rollout>,
    /// All versions.
    pub versions: BTreeMap<u32, Arc<VersionView>>,
}

#[derive(Debug)]
pub struct VersionView {
    pub version: u32,
    /// The author's text.
    pub text: String,
    pub sha256: Vec<u8>,
    /// When the version was published, in microseconds.
    pub at: i64,
    pub actor: String,
    pub note: String,
    /// The version's test file, or an empty string.
    pub tests: String,
    /// Deleted versions are hidden from lists.
    pub deleted: bool,
    /// Whether the version's templates use Liquid.
    pub liquid: bool,
    /// The compiled version, or the reason why this build cannot compile it.
    pub compiled: Result<Arc<Compiled>, String>,
}

impl JourneyView {
    /// The live version.
    pub fn live(&self) -> Option<&Arc<VersionView>> {
        self.versions.get(&self.live)
    }

    /// The versions that customers can enter: the live one and, during a rollout, the previous one.
    pub fn open_versions(&self) -> impl Iterator<Item = &Arc<VersionView>> {
        let previous = self.rollout.map(|rollout| rollout.previous_version);
        let previous = previous.and_then(|version| self.versions.get(&version));
        self.live().into_iter().chain(previous)
    }

    /// Explains that the live version cannot be compiled, and how to fix that.
    pub fn unreadable_message(&self) -> String {
        let mut open = self.open_versions();
        let found = open.find_map(|v| Some((v.version, v.compiled.as_ref().err()?.as_str())));
        let (version, why) = found.unwrap_or((self.live, ""));
        format!(
            "this version of Sojourn cannot compile live version {} of journey {} ({}); upgrade the node, publish a \
             corrected version, or deactivate the journey with `--mode drop`",
            version, self.name, why
        )
    }
}

impl View {
    /// Builds the view of a state, reusing the versions that `old` has compiled.
    pub fn build(state: &CatalogState, old: &View) -> View {
        let mut view = View {
            position: state.position,
            rules: state.rules(),
            suspended: state.cluster.is_suspended(),
            restore_gap: state
                .cluster
                .restored
                .as_ref()
                .and_then(|backup| Some((Time(backup.at), Time(state.resumed?.released_at?)))),
            sending: state.sending.clone(),
            restored_consent: state.restored_consent.clone(),
            meters: old.meters.clone(),
            console_url: old.console_url.clone(),
            batches: state.batches.clone(),
            selections: selections(&state.batches, old),
            ..View::default()
        };
        for record in state.workspaces.all() {
            let to = view.workspaces.entry(record.name.clone()).or_default();
            to.allowance = Some(Allowance::new(record, &view.meters));
            to.sandbox = record.sandbox;
            to.records_everything = record.record_everything;
            to.formats = (record.time_zone.clone(), record.locale.clone());
        }
        for ((workspace, name), journey) in &state.journeys {
            let to = view.workspaces.entry(workspace.clone()).or_default();
            to.holds_timers = view.sending.holds_timers();
            let before = old
                .workspaces
                .get(workspace)
                .filter(|w| w.formats == to.formats && old.rules == view.rules)
                .and_then(|w| w.journeys.get(name));
            let compile =
                |version: &_| compile(state, workspace, &old.console_url, &to.formats, version);
            let built = Arc::new(journey_view(name, journey, before, compile));
            let mut is_unreadable = false;
            for open in built.open_versions().filter(|_| !built.deleted) {
                match &open.compiled {
                    Ok(compiled) => to.add(compiled),
                    Err(_) => is_unreadable = true,
                }
            }
            if is_unreadable && built.state != JourneyState::Dropped {
                to.unreadable.push(built.clone());
            }
            let in_use = built
                .versions
                .values()
                .filter(|v| !v.deleted && !built.deleted);
            for compiled in in_use.filter_map(|v| v.compiled.as_ref().ok()) {
                Arc::make_mut(&mut to.watchers).add(compiled);
                to.index.measured.extend(compiled.measured().cloned());
            }
            to.insert(name.clone(), built);
        }
        broadcasts::add(&mut view, state, old);
        audiences::add(&mut view, state, old);
        for paths in state.paths.all().filter(|paths| paths.active) {
            let text = paths.versions.last().map_or("", |v| v.text.as_str());
            match Definition::read(text) {
                Ok(definition) => {
                    let to = view.workspaces.entry(paths.workspace.clone());
                    to.or_default().paths.push(definition);
                }
                Err(error) => {
                    let (workspace, name) = (&paths.workspace, &paths.name);
                    tracing::error!(workspace, name, %error, "a path definition of the catalog cannot be read");
                }
            }
        }
        for dashboard in state
            .dashboards
            .all()
            .filter(|d| !d.signal_types.is_empty())
        {
            let to = view
                .workspaces
                .entry(dashboard.workspace.clone())
                .or_default();
            to.charted.extend(dashboard.signal_types.iter().cloned());
        }
        for setting in state
            .privacy_settings
            .all()
            .filter(|s| s.journey == HISTORY)
        {
            let to = view
                .workspaces
                .entry(setting.workspace.clone())
                .or_default();
            to.history_days =
                Period::of(state, &setting.workspace, HISTORY).map(|period| period.days);
        }
        for stream in state.event_streams.all() {
            let to = view.workspaces.entry(stream.workspace.clone()).or_default();
            to.has_streams = true;
            if let Some(settings) = &stream.settings {
                to.streams_messages |= asks_for(settings, "message.");
                to.streams_consent |= asks_for(settings, "consent.");
            }
        }
        for (workspace, identity) in &state.identities {
            let to = view.workspaces.entry(workspace.clone()).or_default();
            to.identity = identity.settings.clone().map(settings_from);
        }
        for ((workspace, name), endpoint) in &state.endpoints {
            match v1::Endpoint::decode(endpoint.endpoint.clone()) {
                Ok(endpoint) => {
                    let to = view.workspaces.entry(workspace.clone()).or_default();
                    let before = old
                        .workspace(workspace)
                        .and_then(|w| w.definitions.get(name));
                    if let Some(definition) = definition(&endpoint, before) {
                        to.definitions.insert(name.clone(), definition);
                    }
                    to.endpoints.insert(name.clone(), endpoint);
                }
                Err(error) => {
                    tracing::error!(workspace, name, %error, "an endpoint of the catalog cannot be read");
                }
            }
        }
        view
    }

    /// A workspace; `None` if nothing was ever published there.
    pub fn workspace(&self, name: &str) -> Option<&WorkspaceView> {
        self.workspaces.get(name)
    }

    /// A workspace, which is empty if nothing was ever published there.
    pub fn workspace_or_empty(&self, name: &str) -> &WorkspaceView {
        static EMPTY: LazyLock<WorkspaceView> = LazyLock::new(WorkspaceView::default);
        self.workspace(name).unwrap_or(&EMPTY)
    }

    /// The version that an execution is on.
    pub fn version_of(
        &self,
        workspace: &str,
        execution: &sojourn_journey::execution::Execution,
    ) -> Option<&Compiled> {
        let journey = self
            .workspace(workspace)?
            .journeys
            .get(&execution.journey)?;
        journey
            .versions
            .get(&execution.version)?
            .compiled
            .as_deref()
            .ok()
    }

    /// Whether a workspace is a sandbox.
    pub fn is_sandbox(&self, workspace: &str) -> bool {
        self.workspace(workspace).is_some_and(|space| space.sandbox)
    }

    /// A workspace's identity settings; `None` if linking is off.
    pub fn identity(&self, workspace: &str) -> Option<&Settings> {
        self.workspace(workspace)?.identity.as_ref()
    }
}

/// Parses the unfinished batches that the previous view does not have.
fn selections(batches: &Batches, old: &View) -> BTreeMap<u64, Arc<Selection>> {
    let mut selections = BTreeMap::new();
    for batch in batches.all().filter(|batch| !has_ended(batch)) {
        let known = old.selections.get(&batch.number).cloned();
        match known.map_or_else(|| Selection::new(batch).map(Arc::new), Ok) {
            Ok(selection) => drop(selections.insert(batch.number, selection)),
            Err(error) => tracing::error!(batch = batch.number, error, "a batch cannot be read"),
        }
    }
    selections
}

/// Parses an endpoint's definition, unless the previous view already has it.
fn definition(
    endpoint: &v1::Endpoint,
    before: Option<&Arc<endpoint::Definition>>,
) -> Option<Arc<endpoint::Definition>> {
    match before {
        _ if endpoint.definition.is_empty() => None,
        Some(before) if before.source == endpoint.definition => Some(before.clone()),
        _ => allowance::waived(|| endpoint::Definition::parse(&endpoint.definition))
            .inspect_err(|error| tracing::error!(name = endpoint.name, %error, "an endpoint's definition cannot be read"))
            .ok()
            .map(Arc::new),
    }
}

fn compile(
    state: &CatalogState,
    workspace: &str,
    console_url: &str,
    (time_zone, locale): &(String, String),
    version: &stored::CatalogVersion,
) -> Result<Arc<Compiled>, String> {
    // Endpoints and templates were checked when the version was published.
    let known = Known {
        syntax: match version.liquid {
            true => Syntax::Liquid,
            false => Syntax::Placeholders,
        },
        time_zone: time_zone.clone(),
        locale: locale.clone(),
        ..Known::default()
    };
    allowance::waived(|| Journey::compile(&version.text, &known))
        .map(|mut checked| {
            checked.compiled.base.corrected_from = state.corrected_from(version);
            Arc::new(
                checked
                    .compiled
                    .in_workspace(workspace)
                    .with_console(console_url),
            )
        })
        .map_err(|problems| {
            let first = problems.first().map(ToString::to_string);
            first.unwrap_or_else(|| "it cannot be compiled".into())
        })
}

fn journey_view(
    name: &str,
    journey: &stored::CatalogJourney,
    before: Option<&Arc<JourneyView>>,
    compile: impl Fn(&stored::CatalogVersion) -> Result<Arc<Compiled>, String>,
) -> JourneyView {
    let (mut versions, mut counters) = (BTreeMap::new(), DateCounters::default());
    for v in &journey.versions {
        let known = before.and_then(|b| b.versions.get(&v.version));
        let mut compiled = known.map_or_else(|| compile(v), |k| k.compiled.clone());
        if let Ok(compiled) = &mut compiled {
            // Versions from before feature level 10 identify the counters of date entries by position.
            let is_earlier = compiled.base.corrected_from != Some(Time(i64::MIN));
            counters.add(compiled, known.is_some() || is_earlier);
            if let Some(fresh) = Arc::get_mut(compiled) {
                counters.rename(fresh);
            }
        }
        let same =
            known.filter(|k| k.note == v.note && k.tests == v.tests && k.deleted == v.deleted);
        let version = same.cloned().unwrap_or_else(|| {
            Arc::new(VersionView {
                version: v.version,
                text: v.text.clone(),
                sha256: v.sha256.to_vec(),
                at: v.at,
                actor: v.actor.clone(),
                note: v.note.clone(),
                tests: v.tests.clone(),
                deleted: v.deleted,
                liquid: v.liquid,
                compiled,
            })
        });
        versions.insert(v.version, version);
    }
    JourneyView {
        name: name.to_owned(),
        state: state_from(journey.state),
        pause: Pause {
            entries_wait: journey.entries_wait,
            position: journey.state_position,
            discarded: journey.discarded_position,
        },
        deleted: journey.deleted,
        live: journey.live,
        rollout: journey.rollout,
        versions,
    }
}

/// Converts a protobuf enum value. Unknown values count as active.
pub fn state_from(state: u32) -> JourneyState {
    match v1::JourneyState::try_from(state as i32) {
        Ok(v1::JourneyState::Held) => JourneyState::Held,
        Ok(v1::JourneyState::Dropped) => JourneyState::Dropped,
        Ok(v1::JourneyState::Draining) => JourneyState::Draining,
        Ok(v1::JourneyState::Active | v1::JourneyState::Unspecified) | Err(_) => {
            JourneyState::Active
        }
    }
}

pub fn state_to(state: JourneyState) -> v1::JourneyState {
    match state {
        JourneyState::Active => v1::JourneyState::Active,
        JourneyState::Held => v1::JourneyState::Held,
        JourneyState::Dropped => v1::JourneyState::Dropped,
        JourneyState::Draining => v1::JourneyState::Draining,
    }
}

impl Catalog for WorkspaceView {
    fn ended_broadcast(&self, name: &str) -> Option<u64> {
        let broadcast = self.broadcasts.get(name)?;
        let has_ended =
            broadcast.ended_at.is_some() && (broadcast.entries.is_some() || broadcast.closed);
        (has_ended && broadcast.batch > 0).then_some(broadcast.batch)
    }

    fn live(&self, journey: &str) -> Option<(u32, Arc<Compiled>)> {
        let live = self.journeys.get(journey)?.live()?;
        let compiled = live.compiled.as_ref().ok()?;
        Some((live.version, compiled.clone()))
    }

    fn entering(&self, journey: &str, customer: &Identifier) -> Option<(u32, Arc<Compiled>)> {
        let view = self.journeys.get(journey)?;
        let (live, compiled) = (view.live, view.live()?.compiled.as_ref().ok()?);
        match view.rollout {
            Some(v1::Rollout {
                share,
                previous_version,
            }) if !is_in_share(&compiled.workspace, journey, live, customer, share) => {
                Some((previous_version, self.version(journey, previous_version)?))
            }
            _ => Some((live, compiled.clone())),
        }
    }

    fn version(&self, journey: &str, version: u32) -> Option<Arc<Compiled>> {
        let version = self.journeys.get(journey)?.versions.get(&version)?;
        version.compiled.as_ref().ok().cloned()
    }

    fn listening(&self, kind: &str) -> Vec<String> {
        self.index.entries.get(kind).cloned().unwrap_or_default()
    }

    fn state(&self, journey: &str) -> JourneyState {
        self.journeys
            .get(journey)
            .map_or(JourneyState::Active, |j| j.state)
    }

    fn may_start(&self, kind: &str) -> bool {
        self.entry_types.contains(kind)
    }

    fn is_plain(&self, journey: &str) -> bool {
        !self.special.contains(journey)
    }

    fn pause(&self, journey: &str) -> Pause {
        self.journeys
            .get(journey)
            .map(|j| j.pause)
            .unwrap_or_default()
    }

    fn holds_timers(&self, journey: &str) -> bool {
        self.holds_timers
            && matches!(
                self.state(journey),
                JourneyState::Active | JourneyState::Draining
            )
    }

    fn looking_back(&self) -> Vec<String> {
        self.index.looking_back.clone()
    }

    fn watchers(&self) -> &Watchers {
        &self.watchers
    }

    fn audiences(&self) -> &Audiences {
        &self.audiences
    }

    fn records(&self, kind: &str) -> bool {
        self.records_everything
            || self.index.records(kind)
            || self.paths.iter().any(|paths| paths.names(kind))
            || self
                .charted
                .iter()
                .any(|pattern| sojourn_paths::definition::fits(pattern, kind))
    }

    fn may_record(&self, kind: &str) -> bool {
        self.index.entries.contains_key(kind) || self.records(kind)
    }

    fn identity(&self) -> Option<&Settings> {
        self.identity.as_ref()
    }
}
