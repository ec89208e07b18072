//! Sojourn's rules: what a journey is and how a signal affects an execution.
//!
//! This crate is pure. It has no async code, clocks, randomness, files, logging or dependence on
//! hash map order. Time and random values are passed in. Other crates store executions, order their
//! inputs and perform their effects.
//!
//! # A tour
//!
//! [`language::compile::Journey::compile`] turns a definition into a
//! [`language::compiled::CompiledJourney`] journey and locates every problem. After that:
//!
//! - [`customers::turn`] takes one input through one customer, using the next three steps;
//! - [`customers::plan::plan`] finds the executions that a signal reaches and the journeys that it
//!   enters;
//! - [`executions::enter::start`] and [`executions::decide::decide_events`] turn an input and a
//!   state into events, without side effects;
//! - [`executions::evolve::evolve`] applies an event to a state without needing the definition, as
//!   replicas do;
//! - [`executions::owed::pending_effects`] lists a state's pending timers and actions;
//! - [`executions::receipt::fate`] derives the signal's result from the events;
//! - [`executions::why::why`] says why an execution is where it is, and [`reports::tally::Tally`]
//!   counts executions by stage;
//! - [`testing::simulate::Simulation`] does all of it with a virtual clock, and
//!   [`testing::testfile::run`] compares that with a file.
//!
//! This example processes one signal step by step:
//!
//! ```
//! use sojourn_journey::language::compile::{CompileContext, Journey};
//! use sojourn_journey::customers::customer::Customer;
//! use sojourn_journey::executions::decide::{ExecutionInput, Moment, decide_events};
//! use sojourn_journey::executions::enter::{ExecutionStart, start};
//! use sojourn_journey::executions::execution::Execution;
//! use sojourn_journey::executions::owed::{Effect, pending_effects};
//! use sojourn_journey::executions::receipt::{Fate, fate};
//! use sojourn_journey::data::signal::{Identifier, Signal};
//! use sojourn_journey::data::time::Time;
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
//!     &CompileContext::default(),
//! )
//! .map_err(|problems| problems[0].to_string())?;
//! let journey = checked.compiled;
//!
//! let ann = Identifier::new("email", "Ann@Example.org")?;
//! let signal = |id: &str, kind: &str| Signal {
//!     identifiers: vec![ann.clone()],
//!     ..Signal::new("web", id, kind)
//! };
//! let customer = Customer::new(ann.clone());
//!
//! // The entry: events, and the state that they make.
//! let now = Time::parse("2026-01-05T09:00:00Z")?;
//! let form = signal("1", "web.form.submitted");
//! let first = ExecutionStart { version: 1, instance: None, run: 1, stage: 0 };
//! let events = start(&journey, first, &customer, &form, Moment::for_signal(&form, now));
//! let state = Execution::replay(&events).ok_or("no start")?;
//! assert_eq!(state.visit.stage, "greeted");
//!
//! // One timer is pending.
//! let effects = pending_effects(&state);
//! assert!(matches!(
//!     effects.as_slice(),
//!     [Effect::Timer(timer)] if timer.place == "stage/greeted/transition/1"
//! ));
//!
//! // A reply moves the execution.
//! let reply = signal("2", "mail.replied");
//! let input = ExecutionInput::Signal(&reply);
//! let moment = Moment::for_signal(&reply, now);
//! let events = decide_events(&journey, &state, &customer, input, moment)?;
//! assert_eq!(
//!     fate(&events),
//!     Fate::Moved { from: "greeted".to_owned(), to: "answered".to_owned(), via: vec![] }
//! );
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

pub mod feature;
pub mod limits;
#[cfg(feature = "rules")]
pub mod linking;
pub mod problem;
/// Identity settings, which senders need even without the rules.
#[cfg(not(feature = "rules"))]
pub mod linking {
    mod settings;
    pub use settings::{Route, Settings};
}
#[cfg(feature = "rules")]
pub mod size;

#[cfg(feature = "rules")]
pub mod customers;
pub mod data;
#[cfg(feature = "rules")]
pub mod executions;
#[cfg(feature = "rules")]
pub mod language;
#[cfg(feature = "rules")]
pub mod reports;
#[cfg(feature = "rules")]
pub mod testing;
