//! Compiles a journey's published versions for a view.

use crate::catalog::machine::CatalogState;
use sojourn_journey::customers::is_generated_journey;
use sojourn_journey::customers::plan::{DateCounters, JourneyState};
use sojourn_journey::customers::waiting::JourneyPause;
use sojourn_journey::data::time::Time;
use sojourn_journey::language::compile::{CompileContext, Journey};
use sojourn_journey::language::compiled::CompiledJourney;
use sojourn_journey::language::expr::allowance;
use sojourn_journey::language::template::Syntax;
use sojourn_proto::{stored, v1};
use std::collections::BTreeMap;
use std::sync::Arc;

#[derive(Debug)]
pub struct JourneyView {
    pub name: String,
    /// Whether the journey takes signals and entries.
    pub state: JourneyState,
    /// How the journey treats entries during and after a deactivation.
    pub pause: JourneyPause,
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
    /// Whether its emails' attachments, copies, invitations and `track` apply.
    pub email_extras: bool,
    /// The compiled version, or the reason why this build cannot compile it.
    pub compiled: Result<Arc<CompiledJourney>, String>,
}

impl JourneyView {
    /// The live version.
    pub fn live(&self) -> Option<&Arc<VersionView>> {
        self.versions.get(&self.live)
    }

    /// The versions that customers can enter: the live one and, during a rollout, the previous one.
    pub fn open_versions(&self) -> impl Iterator<Item = &Arc<VersionView>> {
        let previous = self
            .rollout
            .map(|rollout| rollout.previous_version)
            .and_then(|version| self.versions.get(&version));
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

// Every start recompiles the published texts with this build's checks. Before you make a check
// stricter, read the note on published versions in `journey/src/language/compile.rs`.
pub(super) fn compile(
    state: &CatalogState,
    workspace: &str,
    console_url: &str,
    (time_zone, locale): &(String, String),
    version: &stored::CatalogVersion,
) -> Result<Arc<CompiledJourney>, String> {
    // `CompileContext` lists no endpoints or templates, because references to them were checked
    // when the version was published.
    let known = CompileContext {
        syntax: if version.liquid { Syntax::Liquid } else { Syntax::Placeholders },
        ignores_email_extras: !version.email_extras,
        defaults: state.journey_defaults(Some(version.at)),
        time_zone: time_zone.clone(),
        locale: locale.clone(),
        ..CompileContext::default()
    };
    allowance::without_limits(|| Journey::compile(&version.text, &known))
        .map(|mut checked| {
            checked.compiled.base.corrected_from = state.current_rules_since(version);
            Arc::new(checked.compiled.in_workspace(workspace).with_console_url(console_url))
        })
        .map_err(|problems| {
            problems
                .first()
                .map(ToString::to_string)
                .unwrap_or_else(|| "it cannot be compiled".into())
        })
}

pub(super) fn journey_view(
    name: &str,
    journey: &stored::CatalogJourney,
    before: Option<&Arc<JourneyView>>,
    compile: impl Fn(&stored::CatalogVersion) -> Result<Arc<CompiledJourney>, String>,
) -> JourneyView {
    let mut versions = BTreeMap::new();
    let mut counters = DateCounters::default();
    for v in &journey.versions {
        let known = before.and_then(|b| b.versions.get(&v.version));
        let mut compiled = known.map_or_else(|| compile(v), |k| k.compiled.clone());
        if let Ok(compiled) = &mut compiled {
            // Versions from before feature level 10 identify the counters of date entries by
            // position.
            let is_earlier = compiled.base.corrected_from != Some(Time(i64::MIN));
            counters.add(compiled, known.is_some() || is_earlier);
            if let Some(fresh) = Arc::get_mut(compiled) {
                counters.rename(fresh);
                // A generated journey sends one email, and waits for no signal that could overtake.
                if is_generated_journey(name) {
                    fresh.reorder_within = None;
                }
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
                email_extras: v.email_extras,
                compiled,
            })
        });
        versions.insert(v.version, version);
    }

    JourneyView {
        name: name.to_owned(),
        state: journey_state_from_proto(journey.state),
        pause: JourneyPause {
            entries_wait: journey.entries_wait,
            position: journey.state_position,
            discarded: journey.discarded_position,
            admitted: journey.admitted_position,
        },
        deleted: journey.deleted,
        live: journey.live,
        rollout: journey.rollout,
        versions,
    }
}

/// Converts a protobuf enum value. Unknown values count as active.
pub fn journey_state_from_proto(state: u32) -> JourneyState {
    match v1::JourneyState::try_from(state as i32) {
        Ok(v1::JourneyState::Held) => JourneyState::Held,
        Ok(v1::JourneyState::Dropped) => JourneyState::Dropped,
        Ok(v1::JourneyState::Draining) => JourneyState::Draining,
        Ok(v1::JourneyState::Active | v1::JourneyState::Unspecified) | Err(_) => {
            JourneyState::Active
        }
    }
}

pub fn journey_state_to_proto(state: JourneyState) -> v1::JourneyState {
    match state {
        JourneyState::Active => v1::JourneyState::Active,
        JourneyState::Held => v1::JourneyState::Held,
        JourneyState::Dropped => v1::JourneyState::Dropped,
        JourneyState::Draining => v1::JourneyState::Draining,
    }
}
