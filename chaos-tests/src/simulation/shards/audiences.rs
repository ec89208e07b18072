//! The audience workload: a workspace whose journeys start when a customer joins or leaves an
//! audience, or when a date is due. Clients send signals, merge customers and edit one of the
//! audiences, and [`crate::invariants::simulation::audiences`] checks the result.
//!
//! Each customer is active only briefly, so most time windows in conditions expire after the
//! customer has been evicted from memory.

mod observe;
pub mod places;

use super::journey::SOURCE;
use super::merges::exchange::Exchange;
use super::replica::{EPOCH, SharedSimulationState};
use crate::invariants::simulation::audiences::{Condition, Definition, ORDER};
use crate::simulation::{STEP_MICROS, Simulation};
use anyhow::{Result, ensure};
use sojourn_cluster::sim::Dice;
use sojourn_engine::catalog::{CatalogState, View};
use sojourn_engine::linking::route::Router;
use sojourn_engine::request::CustomerInput;
use sojourn_journey::data::signal::Identifier;
use sojourn_journey::data::time::Time;
use sojourn_journey::executions::event::Attribution;
use sojourn_journey::linking::Settings;
use sojourn_proto::saved_text::SavedText;
use sojourn_proto::{stored, v1};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// The workspace that has audiences.
pub const WORKSPACE: &str = "audiences";
/// The names of the linked identifiers, in order of priority.
const IDENTIFIER_NAMES: [&str; 2] = ["crm", "visitor"];
const LOGIN: &str = "app.login";
/// A signal type that only one of the conditions of [`EDITED_AUDIENCE`] uses.
const VIEW: &str = "app.view";
/// The timeout of a request.
const DEADLINE: Duration = Duration::from_secs(3);
/// A new customer appears this often, in microseconds.
const NEW_CUSTOMER_INTERVAL_MICROS: u64 = 400_000;

const EDITED_AUDIENCE: Definition = Definition {
    name: "edited",
    conditions: &[
        Condition::PlanIsNot("pro"),
        Condition::Absent(LOGIN, 8),
        Condition::Absent(VIEW, 4),
        Condition::Orders(1, 6),
        Condition::Spent(10, 3_600),
    ],
    settle: 1,
    per_day: Some(100),
};

const DEFINITIONS: [Definition; 5] = [
    Definition {
        name: "paying",
        conditions: &[Condition::PlanIsNot("free")],
        settle: 1,
        per_day: Some(3),
    },
    Definition {
        name: "dormant",
        conditions: &[Condition::Absent(LOGIN, 7)],
        settle: 0,
        per_day: Some(8),
    },
    Definition {
        name: "regular",
        conditions: &[Condition::Orders(2, 3_600)],
        settle: 2,
        per_day: Some(100),
    },
    Definition {
        name: "unheard",
        conditions: &[Condition::Absent(ORDER, 6)],
        settle: 1,
        per_day: None,
    },
    EDITED_AUDIENCE,
];

/// The template for an audience's journey. Both joining and leaving are entry rules, so that
/// history records each change for the checker, even if the entry is refused.
const JOURNEY: &str = "
journey: NAME
reentry: { mode: after_exit }
entry:
  - { joins: NAME, per_day: PER_DAY }
  - { leaves: NAME, per_day: PER_DAY }
exit: [{ leaves: NAME }]
stages:
  - stage: told
    enter: [{ webhook: { to: hook, body: { why: NAME } } }]
    transitions: [{ to: done, after: 1s }]
  - { stage: done, end: done }
";

const RENEWAL_JOURNEY: &str = "
journey: renewal
reentry: { mode: after_exit }
entry: [{ date: customer.renews, per_day: 100 }]
stages: [{ stage: done, end: done }]
";

fn settings() -> Settings {
    Settings { names: IDENTIFIER_NAMES.map(str::to_owned).into(), ..Settings::default() }
}

fn text(definition: &Definition, condition: Condition) -> String {
    let Definition { name, settle, .. } = definition;
    format!("audience: {name}\nwhen: \"{condition}\"\nsettle: {settle}s\n")
}

/// Saves a revision of an audience. Call this within a catalog change, whose position becomes the
/// revision number.
fn put(state: &mut CatalogState, definition: &Definition, condition: Condition, at: i64) {
    state.audiences.put(SavedText {
        workspace: WORKSPACE.to_owned(),
        name: definition.name.to_owned(),
        text: text(definition, condition),
        revision: state.position + 1,
        at,
        ..Default::default()
    });
}

/// Adds the workspace's audiences, journeys and identity settings to the initial catalog.
pub fn set_up(state: &mut CatalogState) {
    let mut journeys = vec![("renewal", RENEWAL_JOURNEY.to_owned())];
    for definition in &DEFINITIONS {
        if let [condition] = definition.conditions {
            put(state, definition, *condition, EPOCH);
        }
        journeys.extend(definition.per_day.map(|per_day| {
            let text = JOURNEY.replace("PER_DAY", &per_day.to_string());
            (definition.name, text.replace("NAME", definition.name))
        }));
    }

    for (name, text) in journeys {
        let version = stored::CatalogVersion { version: 1, text, ..Default::default() };
        let journey = stored::CatalogJourney {
            workspace: WORKSPACE.to_owned(),
            journey: name.to_owned(),
            versions: vec![version],
            live: 1,
            live_position: 1,
            live_at: EPOCH,
            ..Default::default()
        };
        let key = (WORKSPACE.to_owned(), name.to_owned());
        state.journeys.insert(key, journey);
    }

    let identity = stored::CatalogIdentity {
        workspace: WORKSPACE.to_owned(),
        settings: Some(v1::IdentitySettings { names: settings().names, ..Default::default() }),
        ..Default::default()
    };
    state.identities.insert(WORKSPACE.to_owned(), identity);
}

/// Checks that the workspace's journeys and audiences compile in the initial catalog.
pub fn check(view: &View) -> Result<()> {
    let Some(workspace) = view.workspace(WORKSPACE) else {
        return Ok(());
    };
    for journey in workspace.journeys.values() {
        let is_compiled = journey.live().is_some_and(|live| live.compiled.is_ok());
        ensure!(is_compiled, "{}", journey.unreadable_message());
    }
    let is_complete = workspace.audiences.all().len() == DEFINITIONS.len() - 1;
    ensure!(is_complete, "an audience of the simulation is not valid");
    Ok(())
}

pub struct Clients {
    dice: Dice,
    signals: Vec<v1::Signal>,
    merges: u64,
}

fn identifier(kind: usize, customer: u64) -> Identifier {
    Identifier { name: IDENTIFIER_NAMES[kind].to_owned(), value: customer.to_string() }
}

impl Clients {
    /// Uses a separate random generator, so that this workload does not consume the rest of the
    /// simulation's random numbers.
    pub fn new(seed: u64) -> Clients {
        Clients {
            dice: Dice::new(seed ^ super::OPERATOR_SEED_SALT.rotate_left(53)),
            signals: Vec::new(),
            merges: 0,
        }
    }

    /// Picks a customer, usually one of the newest.
    fn customer(&mut self, now: u64) -> u64 {
        let newest = now / NEW_CUSTOMER_INTERVAL_MICROS;
        if self.dice.once_in(8) {
            self.dice.below(newest + 1)
        } else {
            newest.saturating_sub(self.dice.below(3))
        }
    }

    /// Returns a new signal, or sometimes a recent one to resend. Every third customer also uses a
    /// `visitor` identifier, and a signal with both identifiers merges the two records.
    fn signal(&mut self, customer: u64, now: u64) -> v1::Signal {
        let sent = self.signals.len() as u64;
        if sent > 0 && self.dice.once_in(4) {
            let back = self.dice.below(sent.min(40));
            return self.signals[(sent - 1 - back) as usize].clone();
        }

        let kinds: &[usize] = match self.dice.below(5) {
            _ if !customer.is_multiple_of(3) => &[0],
            0 | 1 => &[0],
            2 | 3 => &[1],
            _ => &[0, 1],
        };
        let identifiers = kinds.iter().map(|kind| {
            let Identifier { name, value } = identifier(*kind, customer);
            v1::Identifier { name, value }
        });
        let attributes = match self.dice.below(8) {
            0 => r#"{"plan": "free"}"#.to_owned(),
            1 => r#"{"plan": "pro"}"#.to_owned(),
            2 => r#"{"plan": "team"}"#.to_owned(),
            3 => {
                let renews = Time(EPOCH + (now + self.dice.below(9_000_000)).cast_signed());
                format!(r#"{{"renews": "{renews}"}}"#)
            }
            _ => String::new(),
        };

        let signal = v1::Signal {
            id: sent.to_string(),
            source: SOURCE.to_owned(),
            r#type: [LOGIN, ORDER, VIEW][self.dice.below(3) as usize].to_owned(),
            identifiers: identifiers.collect(),
            data: format!(r#"{{"amount": {}}}"#, sent % 11).into(),
            attributes: attributes.into(),
            ..v1::Signal::default()
        };
        self.signals.push(signal.clone());
        signal
    }
}

impl Simulation {
    /// Until the faults end, sometimes sends a signal, merges two customers or saves an audience.
    pub(in crate::simulation) fn audiences_step(&mut self) {
        let now = self.now;
        let rate = self.plan.audiences * 1_000;
        let is_on = rate > 0 && now < self.plan.fault_phase * 1_000;
        let Some(SharedSimulationState { catalog, exchange, .. }) =
            self.common.as_ref().filter(|_| is_on).cloned()
        else {
            return;
        };

        let clients = &mut self.segmenting;
        if clients.dice.below(rate) >= STEP_MICROS {
            return;
        }
        let Some(node) = self.nodes.get(&(1 + clients.dice.below(self.plan.nodes))) else {
            return;
        };

        let customer = clients.customer(now);
        match clients.dice.below(50) {
            0 => {
                let drawn = clients.dice.below(EDITED_AUDIENCE.conditions.len() as u64);
                catalog.change(|state| {
                    let condition = EDITED_AUDIENCE.conditions[drawn as usize];
                    put(state, &EDITED_AUDIENCE, condition, EPOCH + now.cast_signed());
                    true
                });
                self.count("audience saved");
            }
            1 => {
                clients.merges += 1;
                let other = customer.saturating_sub(1 + clients.dice.below(12));
                node.spawn(merge(exchange, (other, customer), clients.merges));
            }
            _ => node.spawn(send(exchange, clients.signal(customer, now))),
        }
    }
}

async fn merge(exchange: Arc<Exchange>, (from, into): (u64, u64), number: u64) {
    let by = Attribution { actor: "operator".to_owned(), reason: "simulation".to_owned() };
    let from = identifier(0, from);
    let into = identifier(0, into);
    let id = number.to_string();
    let mut router = Router::new(&*exchange, WORKSPACE, Instant::now() + DEADLINE);
    // The result can be ignored, because the checker reads it from history.
    let _ = router.merge(&settings(), (&from, &into), by, &id).await;
}

async fn send(exchange: Arc<Exchange>, signal: v1::Signal) {
    let Ok((_, input)) = CustomerInput::signal(WORKSPACE, signal) else {
        return;
    };
    let route = match &input {
        CustomerInput::Signal { signal, .. } => settings().route(&signal.identifiers),
        _ => Ok(None),
    };
    let Ok(Some(route)) = route else { return };
    let mut router = Router::new(&*exchange, WORKSPACE, Instant::now() + DEADLINE);
    router.send(&settings(), &route, Arc::new(input)).await;
}
