//! Sends email that belongs to no journey, such as an alert or a report for staff.

use super::{Relay, compose, inbox};
use sojourn_proto::v1;

/// Sends a message from the configured sender, without retrying. Messages with the same `key` have
/// the same `Message-ID`.
///
/// # Errors
/// The address is not valid, or the relay cannot be reached or refused the message.
pub async fn send(
    relay: &Relay,
    workspace: &str,
    key: &str,
    mut email: v1::Email,
) -> Result<(), String> {
    email.from = relay.from().to_string();
    email.subject = email.subject.replace(char::is_control, " ");
    let id = compose::message_id(&format!("{workspace} {key} {}", email.to));
    let message = compose::encode_mime(email.clone(), &id, &relay.from().email)?;
    match relay.inbox() {
        Some(inbox) => inbox.add(workspace, inbox::message(&id, email)),
        None => relay.send_now(message).await?,
    };
    Ok(())
}
