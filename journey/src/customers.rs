//! The rules for one customer: their record, entries, audiences and merges, and when they may be
//! contacted.

pub mod activity;
pub mod address;
pub mod adoption;
pub mod audience;
pub mod broadcast;
pub mod contact;
pub mod customer;
pub mod date_rule;
pub mod early;
pub mod import;
pub mod list_signal;
pub mod lists;
pub mod notice;
pub mod plan;
pub mod turn;
pub mod waiting;
