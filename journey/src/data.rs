//! The values that every part shares, including senders that use this crate without its rules.

pub mod draw;
pub mod id_text;
pub mod identifier;
pub mod phone;
pub mod placeholder;
#[cfg(feature = "rules")]
pub mod reading;
pub mod reason;
pub mod signal;
pub mod time;
pub mod trace_parent;
pub mod value;
