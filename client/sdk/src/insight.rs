//! Reports, dashboards, alerts and exports.

mod alerts;
mod dashboards;
mod days;
mod downloads;
mod event_logs;
mod event_streams;
mod exports;
pub(crate) mod paths;
mod results;
mod views;
mod weeks;
