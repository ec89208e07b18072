//! Opt-outs, suppressions and topics, by every route and on every channel.

mod files;
mod forms;
mod hooks;
mod opt_outs;
mod repeated_imports;
mod required;
pub mod restores;
mod sequences;
mod sign_up;
mod subscriber_counts;
mod suppressions;
mod topics;
mod vendors;
mod visitor_text;
mod webhook_messages;
