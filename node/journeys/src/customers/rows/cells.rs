//! The headings and words with which a customer is written to a contact list.

use sojourn_engine::catalog::CatalogState;
use sojourn_engine::catalog::consent::{is_unclear, suppression_applies};
use sojourn_journey::customers::address::ADDRESS_NAMES;
use sojourn_journey::customers::contact::basis::ConsentBasis;
use sojourn_journey::customers::contact::consent::{RESUBSCRIBED_AT, UNSUBSCRIBED};
use sojourn_journey::customers::contact::{ContactPolicy, EMAIL_CHANNEL};
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::data::list::{TAGS_ATTRIBUTE, items_of, join_items};
use sojourn_journey::data::value::Value;
use sojourn_proto::v1::{ConsentState, SuppressionReason};

/// The attributes that the consent column stands for.
const CONSENT_ATTRIBUTES: [&str; 3] = [UNSUBSCRIBED, RESUBSCRIBED_AT, "only_from_form"];

/// The groups of columns, from left to right.
#[derive(Clone, Copy)]
pub(super) enum ColumnGroup {
    Key,
    Identifier,
    Attribute,
    List,
    Topic,
    Consent,
}

pub(super) struct Cell {
    pub group: ColumnGroup,
    pub heading: String,
    pub text: String,
}

fn cell(group: ColumnGroup, heading: impl Into<String>, text: impl Into<String>) -> Cell {
    Cell { group, heading: heading.into(), text: text.into() }
}

pub(super) fn customer_cells(
    catalog: &CatalogState,
    workspace: &str,
    policy: &ContactPolicy,
    customer: &Customer,
) -> Vec<Cell> {
    let mut cells = identifier_cells(customer);
    for (name, attribute) in &customer.attributes {
        let is_identifier = customer.identifiers.iter().any(|one| one.name == *name);
        let is_consent = CONSENT_ATTRIBUTES.iter().any(|known| name.eq_ignore_ascii_case(known));
        if !is_identifier && !is_consent && attribute.value != Value::Null {
            cells.push(attribute_cell(name, &attribute.value));
        }
    }

    let topics = catalog.topic_choices_with_evidence(workspace, policy, customer);
    for choice in topics.iter().filter(|choice| policy.topic(&choice.topic).is_some()) {
        let answer = consent_label(choice.state(), "yes", "no");
        cells.push(cell(ColumnGroup::Topic, format!("{} (topic)", choice.topic), answer));
    }

    let consent = catalog.describe_consent(workspace, customer);
    // Another system must not take an unconfirmed sign-up for someone who was never asked.
    let is_unconfirmed = consent.state() == ConsentState::NotAsked
        && customer.consent_basis(&|_| Vec::new()) == ConsentBasis::Unconfirmed;
    let state = if is_unconfirmed { ConsentState::Pending } else { consent.state() };
    let overall = consent_label(state, "subscribed", "unsubscribed");
    cells.push(cell(ColumnGroup::Consent, "Email marketing (consent)", overall));
    cells.extend(suppression_cells(catalog, workspace, customer));
    cells
}

/// The key, and the current value of each identifier. A key stays as it is when its address changes,
/// because an import would otherwise create a second customer.
fn identifier_cells(customer: &Customer) -> Vec<Cell> {
    let key = &customer.key;
    let mut cells = vec![cell(ColumnGroup::Key, &key.name, &key.value)];
    for name in customer.identifiers.iter().map(|identifier| identifier.name.as_str()) {
        let current = customer.field(name).map(|value| value.to_text()).unwrap_or_default();
        if name != key.name {
            cells.push(cell(ColumnGroup::Identifier, name, current));
        } else if ADDRESS_NAMES.contains(&name) && !current.eq_ignore_ascii_case(&key.value) {
            cells.push(cell(ColumnGroup::Identifier, format!("{name} (current)"), current));
        }
    }
    cells
}

fn attribute_cell(name: &str, value: &Value) -> Cell {
    let is_text = |item: &Value| matches!(item, Value::String(_));
    if name == TAGS_ATTRIBUTE || matches!(value, Value::List(items) if items.iter().all(is_text)) {
        cell(ColumnGroup::List, format!("{name} (list)"), join_items(&items_of(value)))
    } else if matches!(value, Value::List(_) | Value::Map(_)) {
        cell(ColumnGroup::Attribute, format!("{name} (json)"), value.to_json())
    } else {
        cell(ColumnGroup::Attribute, name, value.to_text())
    }
}

fn consent_label(state: ConsentState, yes: &'static str, no: &'static str) -> &'static str {
    match state {
        ConsentState::Subscribed => yes,
        ConsentState::OptedOut => no,
        ConsentState::Pending => "pending",
        ConsentState::NotAsked => "not asked",
        ConsentState::NoConsent | ConsentState::Unspecified => "",
    }
}

fn suppression_cells(catalog: &CatalogState, workspace: &str, customer: &Customer) -> Vec<Cell> {
    let entries_for = |name: &str| {
        let address = customer.address(name).unwrap_or_default();
        catalog
            .suppressions_of(workspace, &address)
            .into_iter()
            .filter(|entry| entry.topic.is_empty())
    };
    let block = entries_for(EMAIL_CHANNEL).find_map(|entry| match entry.reason() {
        SuppressionReason::HardBounce => Some("bounced"),
        SuppressionReason::Complaint => Some("complained"),
        SuppressionReason::Manual => Some("manual"),
        SuppressionReason::Unsubscribed | SuppressionReason::Unspecified => None,
    });

    let mut cells =
        Vec::from_iter(block.map(|reason| cell(ColumnGroup::Consent, "Email suppression", reason)));
    let of_phone = entries_for("phone").filter(|entry| suppression_applies(entry, customer));
    if let Some(strongest) = of_phone.min_by_key(is_unclear) {
        let label = if is_unclear(&strongest) { "no consent" } else { "unsubscribed" };
        cells.push(cell(ColumnGroup::Consent, "SMS suppression", label));
    }
    cells
}
