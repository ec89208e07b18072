//! Data and behaviour from earlier releases, and upgrades from them.

mod account_values;
mod fixtures;
mod liquid;
pub mod recordings;
pub mod upgrade;
mod upgrade_defaults;
mod upgrade_pending;
