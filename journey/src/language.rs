//! The journey language: reading, compiling, linting and describing definitions, with their
//! expressions and templates.

pub mod action_kind;
mod blocking;
pub mod changes;
pub mod compile;
pub mod compiled;
pub(crate) mod definition;
pub mod document;
pub mod email_extras;
pub mod email_test;
pub mod endpoint;
pub mod expr;
pub mod faults;
pub mod graph;
pub(crate) mod lint;
pub mod outline;
pub mod place;
pub(crate) mod reactions;
pub(crate) mod reads;
pub mod recipient_group;
pub mod schema;
pub mod seen;
mod source;
pub mod template;
pub mod unreceived;
pub mod visitor_text;
pub mod wait;
pub mod yaml;
