//! The steps that customer imports, enrolments from a file and enrolments from an audience share.
//!
//! The receiving node finds each row's [record key](keys). The record's owner reads the
//! [record], refuses erased people, and predicts the effect of the row's [values] and [topics].
//! An enrolment also gets a [review] of its messages. Unless it is a dry run, the receiving node
//! then stores the topics and sends one signal for each row, with its [evidence] of consent.

pub mod evidence;
pub mod keys;
pub mod record;
pub mod review;
pub mod sources;
pub mod topics;
pub mod values;

use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::errors::invalid_field;
use sojourn_proto::v1::{ImportedListItems, ImportedTopic};
use tonic::Status;

pub use sojourn_engine::catalog::subscriptions::IMPORT_ACTOR;

/// Checks a row's list items and topics for the mistakes that concern the whole file.
///
/// # Errors
/// A topic does not exist.
pub fn validate_row_list_items_and_topics(
    api: &ApiContext,
    workspace: &str,
    lists: &[ImportedListItems],
    answers: &[ImportedTopic],
) -> Result<(), Status> {
    if lists.is_empty() && answers.is_empty() {
        return Ok(());
    }

    let policy = topics::contact_policy(api, workspace);
    for answer in answers {
        policy.require_topic(&answer.topic).map_err(|why| invalid_field("topics", why))?;
    }
    Ok(())
}
