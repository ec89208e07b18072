//! End-to-end tests with real processes, sockets and kills, and the simulations. Each module except
//! `support` is an area of `.ci/slow`. A randomised test prints its seed, and `SOJOURN_SEED` sets
//! it.

mod access;
mod actions;
mod analytics;
mod cluster;
mod compatibility;
mod consent;
mod customers;
mod journeys;
mod messaging;
mod operations;
mod privacy;
mod signals;
mod simulation;
mod soak;
mod storage;
mod support;
