//! The Messages service, which sends single emails and reads their records.
//!
//! `validate` checks a request, `send` turns it into a signal to the template's
//! [generated journey](sojourn_journey::customers::transactional), and `read` finds the results.

mod read;
mod register;
mod send;
mod validate;

pub(crate) use register::register;

use sojourn_node_runtime::service;

service!(MessagesService);
