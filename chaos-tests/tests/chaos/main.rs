//! Stories with real processes: signals over real sockets, kill -9 at bad moments, and then the promises are
//! checked. One binary for all of them; the seed of what is random is printed, and `SOJOURN_SEED` sets it.

mod actions;
mod after_commit;

mod backups;
mod bucket;
mod by_hand;
mod cloudevents;
mod customers;
mod deactivated;
mod emails;
mod endpoints;
mod event_logs;
mod failed;
mod health;
mod hooks;
mod hostile_cases;
mod hostile_journeys;
mod hostile_requests;
mod hostile_signals;
mod identity;
mod incidents;
mod kept;
mod loan;
mod manual;
mod order;
mod outages;
mod oversized;
mod paths;
mod restarts;
mod restores;
mod retention;
mod rough;
mod several;
mod several_apart;
mod several_commands;
mod several_loan;
mod several_moves;
mod several_restarts;
mod several_stopped;
mod stopping;
mod support;
mod timers;
mod why;
mod work;
mod worlds;
