//! Finds a person among the recipients of alerts.

use sojourn_engine::catalog::CatalogState;
use sojourn_node_runtime::subscriptions::{Subject, Subscription};
use sojourn_proto::stored::AlertsChange;
use sojourn_proto::stored::catalog_change::Change;
use sojourn_proto::v1::AlertRecipient;

/// A recipient's email address, without the name that may come before it. Empty for an endpoint.
fn address(recipient: &AlertRecipient) -> &str {
    let email = recipient.email.as_str();
    email
        .strip_suffix('>')
        .and_then(|rest| rest.rsplit_once('<'))
        .map_or(email, |(_, address)| address)
}

/// The workspaces whose alerts are emailed to an address.
pub(super) fn subscriptions(state: &CatalogState, email: &str) -> Vec<Subscription> {
    let is_theirs = |recipient: &AlertRecipient| address(recipient).eq_ignore_ascii_case(email);
    let found = state.alerts.all().filter_map(|record| {
        let mut settings =
            record.settings.as_ref().filter(|s| s.recipients.iter().any(is_theirs))?.clone();
        settings.recipients.retain(|recipient| !is_theirs(recipient));
        Some(Subscription {
            workspace: record.workspace.clone(),
            subject: Subject::Alerts,
            cancel: Some(Change::Alerts(AlertsChange {
                workspace: record.workspace.clone(),
                expected: record.revision,
                settings: Some(settings),
                ..Default::default()
            })),
        })
    });
    found.collect()
}
