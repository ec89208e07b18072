//! How signals arrive: the APIs, hooks and imports, and their limits.

mod catching_up;
mod cloudevents;
mod event_times;
mod generated_clients;
mod history_import;
mod history_wake;
mod hook_documents;
mod hook_presets;
mod hook_records;
mod hook_signatures;
mod hooks;
mod hostile_cases;
mod hostile_requests;
mod hostile_signals;
mod json_api;
mod loan;
mod meanings;
mod order;
mod oversized;
mod past_orders;
mod preset_people;
mod preset_profiles;
mod preset_sequences;
mod segment;
mod types;
mod unmatched;
