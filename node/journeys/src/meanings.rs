//! Reads what a workspace's signal types mean, and keeps its purchase rules in step with that.

use prost::Message as _;
use sojourn_engine::catalog::{CatalogState, rehearsal};
use sojourn_engine::limits::DEFAULT_REQUEST_DEADLINE;
use sojourn_formats::hook::segment::type_prefix;
use sojourn_formats::meanings::{
    InstalledPreset, OwnMeanings, PurchaseContext, Resolved, resolve_workspace, segment_source,
};
use sojourn_journey::customers::results::rules::RulesDefinition;
use sojourn_journey::feature::Feature;
use sojourn_journey::reports::goal::SignalGoal;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::errors;
use sojourn_proto::saved_text::SavedText;
use sojourn_proto::stored::DraftChange;
use sojourn_proto::stored::catalog_change::Change;
use sojourn_proto::v1;
use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use tonic::Status;

/// The name under which the catalog stores a workspace's own meanings.
pub const OWN_MEANINGS_NAME: &str = "meanings";
/// The name under which the catalog stores a workspace's purchase rules.
pub const PURCHASE_RULES_NAME: &str = "purchases";

/// The definitions that decide a workspace's meanings. Collecting them parses no text.
#[derive(Clone, Debug, PartialEq)]
struct Inputs {
    workspace: String,
    own: Option<Arc<SavedText>>,
    /// The integrations that have a hook, each with the hook's document.
    integrations: Vec<(Arc<SavedText>, String)>,
    /// The goals that have an amount, by journey.
    goals: BTreeMap<String, SignalGoal>,
    segment_prefixes: Vec<String>,
    rules: Option<Arc<SavedText>>,
}

impl Inputs {
    fn collect(api: &ApiContext, workspace: &str) -> Inputs {
        let state = api.catalog.state();
        let mut hooks = BTreeMap::new();
        for stored in state.hooks.in_workspace(workspace) {
            let hook = v1::Hook::decode(stored.hook.clone()).unwrap_or_default();
            hooks.insert(stored.name.as_str(), hook);
        }
        let write_keys = hooks.values().filter(|hook| hook.write_key.is_some());
        let segment_prefixes = Vec::from_iter(BTreeSet::from_iter(write_keys.map(type_prefix)));
        let integrations = state.integrations.in_workspace(workspace).filter_map(|saved| {
            Some((saved.clone(), hooks.get(saved.name.as_str())?.document.clone()))
        });
        let integrations = Vec::from_iter(integrations);

        let view = api.catalog.newest_view();
        let journeys = view.workspace_or_empty(workspace).journeys.values();
        let goals = journeys.filter(|journey| !journey.deleted).filter_map(|journey| {
            let goal = journey.live()?.compiled.as_ref().ok()?.signal_goal.as_ref()?;
            goal.amount.is_some().then(|| (journey.name.clone(), goal.clone()))
        });

        Inputs {
            workspace: workspace.to_owned(),
            own: state.meanings.get(workspace, OWN_MEANINGS_NAME).cloned(),
            integrations,
            goals: goals.collect(),
            segment_prefixes,
            rules: state.purchase_rules.get(workspace, PURCHASE_RULES_NAME).cloned(),
        }
    }

    fn saved_rules(&self) -> Option<RulesDefinition> {
        RulesDefinition::from_json(&self.rules.as_ref()?.text).ok()
    }

    fn own_text(&self) -> &str {
        self.own.as_ref().map_or("", |saved| saved.text.as_str())
    }

    fn own_meanings(&self) -> OwnMeanings {
        // The text was validated when it was saved.
        OwnMeanings::parse(self.own_text()).unwrap_or_default()
    }

    /// This parses YAML, but no expressions.
    fn resolve(&self, own: &OwnMeanings, is_received: &dyn Fn(&str) -> bool) -> Resolved {
        let mut sources =
            Vec::from_iter(self.integrations.iter().filter_map(|(saved, document)| {
                InstalledPreset::from_record(&saved.text)?.to_source(&saved.name, document)
            }));
        sources.extend(segment_source(&self.segment_prefixes, is_received));

        let context = PurchaseContext {
            goals: self.goals.clone(),
            segment_prefixes: self.segment_prefixes.clone(),
            saved: self.saved_rules(),
        };
        resolve_workspace(sources, own, &context, is_received)
    }
}

fn has_received(api: &ApiContext, workspace: &str, signal_type: &str) -> bool {
    api.shards.signal_types.last_seen(workspace, signal_type).is_some()
}

/// A workspace's meanings and business events. This parses YAML, but no expressions.
pub fn list(api: &ApiContext, workspace: &str) -> v1::ListMeaningsResponse {
    let inputs = Inputs::collect(api, workspace);
    let is_received = |signal_type: &str| has_received(api, workspace, signal_type);
    let listed = inputs.resolve(&inputs.own_meanings(), &is_received).listed;
    v1::ListMeaningsResponse { text: inputs.own_text().to_owned(), ..listed }
}

/// Like [`list`], as if the workspace's own meanings were `own`.
pub fn list_with(api: &ApiContext, workspace: &str, own: &OwnMeanings) -> v1::ListMeaningsResponse {
    let is_received = |signal_type: &str| has_received(api, workspace, signal_type);
    Inputs::collect(api, workspace).resolve(own, &is_received).listed
}

/// The purchase rules that a workspace should have, with everything that they were derived from.
pub struct DerivedRules {
    pub rules: Option<RulesDefinition>,
    pub is_currency_chosen: bool,
    inputs: Inputs,
    /// The rules that the catalog had.
    saved: Option<RulesDefinition>,
    /// The signal types that mattered, and whether each had been received.
    received: BTreeMap<String, bool>,
}

impl DerivedRules {
    /// # Errors
    /// The blocking task failed.
    pub async fn derive(api: &Arc<ApiContext>, workspace: &str) -> Result<DerivedRules, Status> {
        let inputs = Inputs::collect(api, workspace);
        let api = api.clone();
        let derive = move || {
            let received = RefCell::new(BTreeMap::new());
            let is_received = |signal_type: &str| {
                let answer = has_received(&api, &inputs.workspace, signal_type);
                *received.borrow_mut().entry(signal_type.to_owned()).or_insert(answer)
            };
            let Resolved { listed, rules } = inputs.resolve(&inputs.own_meanings(), &is_received);
            let is_currency_chosen = listed.main_currency_chosen;
            let saved = inputs.saved_rules();
            let received = received.into_inner();
            DerivedRules { rules, is_currency_chosen, inputs, saved, received }
        };
        let derived = tokio::task::spawn_blocking(derive).await;
        derived.map_err(|error| Status::internal(error.to_string()))
    }

    /// Whether deriving them again would give the same result. This is cheap.
    pub fn is_current(&self, api: &ApiContext) -> bool {
        let workspace = &self.inputs.workspace;
        self.received.iter().all(|(kind, was)| has_received(api, workspace, kind) == *was)
            && Inputs::collect(api, workspace) == self.inputs
    }

    /// Saves the rules if they differ from the saved ones, and waits until they apply on this node,
    /// which must own the catalog.
    ///
    /// # Errors
    /// The saved rules have changed in the meantime, or the catalog cannot be changed now.
    pub async fn save(&self, api: &ApiContext) -> Result<(), Status> {
        if self.rules == self.saved {
            return Ok(());
        }
        let workspace = &self.inputs.workspace;
        let revision = self.inputs.rules.as_ref().map_or(0, |saved| saved.revision);
        let text = self.rules.as_ref().map(RulesDefinition::to_json);
        let save = text.map(|text| SavedText { text, ..SavedText::default() });
        let change = DraftChange::new(workspace, PURCHASE_RULES_NAME, revision, save);

        let prepare = |state: &CatalogState| {
            let saved = state.purchase_rules.get(workspace, PURCHASE_RULES_NAME);
            if saved.map_or(0, |saved| saved.revision) != revision {
                return Err("the purchase rules have changed in the meantime".to_owned());
            }
            Ok(Some(Change::PurchaseRules(change)))
        };
        let saved = api.catalog.change("sojourn", DEFAULT_REQUEST_DEADLINE, prepare).await;
        saved.map(drop).map_err(errors::catalog_change_status)
    }
}

/// Saves a workspace's purchase rules after a request has changed its meanings, so that the very next
/// order counts. A failure is left to the job that keeps the rules up to date.
pub async fn refresh_purchase_rules(api: &Arc<ApiContext>, workspace: &str) {
    if rehearsal::is_active() || !api.catalog.level().has(Feature::PurchaseLedger) {
        return;
    }
    let refresh = async { DerivedRules::derive(api, workspace).await?.save(api).await };
    if let Err(status) = Box::pin(refresh).await {
        tracing::debug!(workspace, error = status.message(), "the purchase rules were not saved");
    }
}
