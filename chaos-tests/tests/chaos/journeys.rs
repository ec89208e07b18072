//! Running and managing executions: entries, timers, batches and migrations.

mod batch_selection;
pub mod batches;
mod campaigns;
mod codes;
mod commands;
mod deactivated;
mod entry_rules;
mod hostile;
mod idle;
mod incidents;
mod mcp;
mod migrations;
mod out_of_order;
mod ready;
mod reminders;
mod timers;
mod why;
