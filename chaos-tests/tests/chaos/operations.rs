//! Installing, configuring and monitoring a server, and the demo and the manual.

mod alerts;
mod apply;
mod apply_team;
mod capacity;
mod definition_files;
mod demo;
mod manual;
mod monitoring;
mod packages;
mod quotas;
mod stopping;
