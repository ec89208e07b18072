//! Sojourn's rules: what a journey is and how a signal affects an execution.
//!
//! This crate is pure. It has no async code, clocks, randomness, files, logging or dependence on hash map order. Time
//! and random values are passed in. Other crates store executions, order their inputs and perform their effects.
//!
//! # A tour
//!
//! [`compile::Journey::compile`] turns a definition into a [`compiled::Compiled`] journey and locates every problem.
//! After that:
//!
//! - [`plan::plan`] says whom one signal concerns: which executions of the customer, and which journeys it enters;
//! - [`enter::enter`] and [`decide::decide`] say what happens: an input on a state gives events, and nothing else happens;
//! - [`evolve::evolve`] makes of a state what it is after an event, without any definition: replicas do the same;
//! - [`owed::owed`] reads from the state what it owes the world: timers to fire, actions to do;
//! - [`receipt::fate`] reads from the events what became of the signal;
//! - [`why::why`] says why an execution is where it is, and [`tally::Tally`] where all of them are;
//! - [`simulate::Simulation`] does all of it with a virtual clock, and [`testfile::run`] compares that with a file.
//!
//! This example processes one signal step by step:
//!
//! ```
//! use sojourn_journey::compile::{Journey, Known};
//! use sojourn_journey::customer::Customer;
//! use sojourn_journey::decide::{Input, Moment, decide};
//! use sojourn_journey::enter::enter;
//! use sojourn_journey::execution::Execution;
//! use sojourn_journey::owed::{Effect, owed};
//! use sojourn_journey::receipt::{Fate, fate};
//! use sojourn_journey::signal::{Identifier, Signal};
//! use sojourn_journey::time::Time;
//! use std::collections::BTreeMap;
//!
//! let checked = Journey::compile(
//!     r#"
//! journey: welcome
//! entry: [{ on: web.form.submitted }]
//! stages:
//!   - stage: greeted
//!     transitions:
//!       - { to: answered, on: mail.replied }
//!       - { to: silent, after: 3d }
//!   - stage: answered
//!     end: converted
//!   - stage: silent
//!     end: lost
//! "#,
//!     &Known::default(),
//! )
//! .map_err(|problems| problems[0].to_string())?;
//! let journey = checked.compiled;
//!
//! let ann = Identifier::new("email", "Ann@Example.org")?;
//! let signal = |id: &str, kind: &str| Signal {
//!     id: id.to_owned(),
//!     source: "web".to_owned(),
//!     kind: kind.to_owned(),
//!     time: None,
//!     identifiers: vec![ann.clone()],
//!     data: BTreeMap::new(),
//!     attributes: BTreeMap::new(),
//!     history: false,
//!     trace: None,
//! };
//! let customer = Customer::new(ann.clone());
//!
//! // The entry: events, and the state that they make.
//! let now = Time::parse("2026-01-05T09:00:00Z")?;
//! let form = signal("1", "web.form.submitted");
//! let events = enter(&journey, 1, &customer, &form, None, 1, Moment::of(&form, now));
//! let state = Execution::replay(&events).ok_or("no start")?;
//! assert_eq!(state.visit.stage, "greeted");
//!
//! // It owes the world one timer.
//! let effects = owed(&state);
//! assert!(matches!(effects.as_slice(), [Effect::Timer(timer)] if timer.place.starts_with("stage/greeted/")));
//!
//! // An answer moves it.
//! let reply = signal("2", "mail.replied");
//! let events = decide(&journey, &state, &customer, Input::Signal(&reply), Moment::of(&reply, now))?;
//! assert_eq!(
//!     fate(&events),
//!     Fate::Moved { from: "greeted".to_owned(), to: "answered".to_owned(), via: vec![] }
//! );
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

#[cfg(feature = "rules")]
pub mod compiled;
#[cfg(feature = "rules")]
pub mod customer;
#[cfg(feature = "rules")]
pub mod event;
#[cfg(feature = "rules")]
pub mod execution;
pub mod feature;
pub mod signal;
pub mod time;
pub mod trace_parent;
pub mod value;
// the language
#[cfg(feature = "rules")]
pub mod action_kind;
#[cfg(feature = "rules")]
pub mod activity;
#[cfg(feature = "rules")]
pub mod address;
#[cfg(feature = "rules")]
pub mod adoption;
#[cfg(feature = "rules")]
pub mod audience;
#[cfg(feature = "rules")]
pub mod broadcast;
#[cfg(feature = "rules")]
pub mod changes;
#[cfg(feature = "rules")]
pub mod compile;
#[cfg(feature = "rules")]
pub mod date_rule;
#[cfg(feature = "rules")]
mod definition;
#[cfg(feature = "rules")]
pub mod document;
#[cfg(feature = "rules")]
pub mod endpoint;
#[cfg(feature = "rules")]
pub mod expr;
#[cfg(feature = "rules")]
pub mod graph;
#[cfg(feature = "rules")]
mod lint;
pub mod problem;
#[cfg(feature = "rules")]
pub mod schema;
#[cfg(feature = "rules")]
pub mod seen;
#[cfg(feature = "rules")]
pub mod tally;
#[cfg(feature = "rules")]
pub mod template;
#[cfg(feature = "rules")]
pub mod wait;
// the rules
#[cfg(feature = "rules")]
pub mod conformance;
#[cfg(feature = "rules")]
pub mod contact;
#[cfg(feature = "rules")]
pub mod decide;
pub mod draw;
#[cfg(feature = "rules")]
pub mod early;
#[cfg(feature = "rules")]
pub mod enter;
#[cfg(feature = "rules")]
pub mod evolve;
#[cfg(feature = "rules")]
pub mod experiment;
pub mod id_text;
pub mod identifier;
#[cfg(feature = "rules")]
pub mod idle;
pub mod limits;
#[cfg(feature = "rules")]
pub mod linking;
/// Identity settings, which senders need even without the rules.
#[cfg(not(feature = "rules"))]
pub mod linking {
    mod settings;
    pub use settings::{Route, Settings};
}
#[cfg(feature = "rules")]
pub mod marks;
#[cfg(feature = "rules")]
pub mod migration;
#[cfg(feature = "rules")]
mod notes;
#[cfg(feature = "rules")]
pub mod notice;
#[cfg(feature = "rules")]
pub mod outline;
#[cfg(feature = "rules")]
pub mod owed;
pub mod phone;
mod placeholder;
#[cfg(feature = "rules")]
pub mod plan;
#[cfg(feature = "rules")]
pub mod receipt;
#[cfg(feature = "rules")]
pub mod reminder;
#[cfg(feature = "rules")]
pub mod replay;
#[cfg(feature = "rules")]
mod rewind;
#[cfg(feature = "rules")]
mod satisfied;
#[cfg(feature = "rules")]
pub mod simulate;
#[cfg(feature = "rules")]
pub mod size;
#[cfg(feature = "rules")]
pub mod split;
#[cfg(feature = "rules")]
pub mod task;
#[cfg(feature = "rules")]
pub mod testfile;
#[cfg(feature = "rules")]
pub mod why;
