//! The rules for one customer: their record, entries, audiences and merges, and when they may be
//! contacted.

pub mod accounts;
pub mod activity;
pub mod address;
pub mod adoption;
pub mod audience;
pub mod broadcast;
pub mod contact;
pub mod customer;
pub mod date_rule;
pub mod early;
pub mod form;
pub mod import;
pub mod list_signal;
pub mod lists;
pub mod member_email;
pub mod notice;
pub mod plan;
pub mod replaced;
pub mod results;
pub mod transactional;
pub mod turn;
pub mod waiting;

/// Whether Sojourn generated a journey, for a broadcast, a form, transactional messages or emails
/// to an account's members.
#[inline]
pub fn is_generated_journey(journey: &str) -> bool {
    broadcast::broadcast_of_journey(journey).is_some()
        || form::form_of_journey(journey).is_some()
        || transactional::template_of_journey(journey).is_some()
        || member_email::sender_of_journey(journey).is_some()
}
