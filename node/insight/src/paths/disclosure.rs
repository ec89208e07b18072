//! Keeps reports from naming customers to callers who may not view them.
//!
//! Such a caller gets no report that lists customers, and none that is grouped by something that
//! identifies them. That is judged by the property's name beforehand, and by its values afterwards.

use super::PathsService;
use sojourn_engine::access::Permission;
use sojourn_node_runtime::access::rule::record_refusal;
use sojourn_node_runtime::errors;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_paths::report::CUSTOMER_LIST_REPORTS;
use sojourn_paths::{Property, Query};
use sojourn_proto::v1;
use tonic::{Code, Status};

/// The endings of names, in lower case and without punctuation, of fields that identify a person.
#[rustfmt::skip]
const PERSONAL_NAME_ENDINGS: [&str; 23] = [
    "email", "address", "street", "phone", "phonenumber", "mobile", "firstname", "lastname", "surname", "username",
    "customername", "customerfullname", "contactname", "billingname", "shippingname", "userid", "customerid", "contactid",
    "accountid", "anonymousid", "distinctid", "externalid", "dateofbirth",
];
/// The fewest digits in an international phone number.
const MIN_PHONE_DIGITS: usize = 8;

/// Whether a caller may see who a workspace's customers are.
pub(crate) fn may_view_customers(api: &PathsService, call: &CallContext, space: &str) -> bool {
    let held = call.caller.permissions(&api.catalog.access(), space);
    held.contains(Permission::ExecutionsRead) && !api.withholds_customers
}

/// Checks that the caller may view customers, if a report is limited to an audience, because that
/// reveals who its members are.
pub(crate) fn authorize_audience(
    api: &PathsService,
    call: &CallContext,
    rpc: &str,
    space: &str,
    audience: &str,
) -> Result<(), Status> {
    if audience.is_empty() { Ok(()) } else { require_customers(api, call, rpc, space) }
}

/// Checks that the caller may view customers, if a request lists them or names an audience.
pub(super) fn authorize_report(
    api: &PathsService,
    call: &CallContext,
    rpc: &str,
    space: &str,
    request: &v1::PathReportRequest,
) -> Result<(), Status> {
    if request.report.split(',').any(|name| CUSTOMER_LIST_REPORTS.contains(&name)) {
        require_customers(api, call, rpc, space)?;
    }
    authorize_audience(api, call, rpc, space, &request.audience)
}

fn require_customers(
    api: &PathsService,
    call: &CallContext,
    rpc: &str,
    space: &str,
) -> Result<(), Status> {
    let caller = &call.caller;
    caller
        .require(&api.catalog.access(), Permission::ExecutionsRead, space)
        .map_err(|status| record_refusal(api, caller, rpc, space, status))
}

/// The properties whose values a result shows to a caller who may not view customers.
#[derive(Clone, Default)]
pub(super) struct ShownProperties(Vec<Property>);

impl ShownProperties {
    /// Limits a query to what the caller may see. Pass its result to [`Self::check_result`].
    ///
    /// # Errors
    /// The query is grouped by an identifier, and the caller may not view customers.
    pub fn restrict(
        api: &PathsService,
        call: &CallContext,
        space: &str,
        query: &mut Query,
    ) -> Result<ShownProperties, Status> {
        if may_view_customers(api, call, space) {
            return Ok(ShownProperties::default());
        }
        query.omits_customer_lists = true;

        let types = api.shards.signal_types.types(space).types;
        let fields = types.iter().flat_map(|kind| &kind.identifiers);
        let identifiers = Vec::from_iter(fields.map(|field| squash(&field.path)));
        let is_personal = |property: &&Property| {
            names_customers(property, query, &identifiers) || is_contact_name(property, &types)
        };
        let shown = Vec::from_iter(query.grouping_properties().cloned());
        match shown.iter().find(is_personal) {
            Some(property) => Err(refusal(std::slice::from_ref(property))),
            None => Ok(ShownProperties(shown)),
        }
    }

    /// # Errors
    /// The result is grouped by values that include an email address or a phone number.
    pub fn check_result(&self, text: &str) -> Result<(), Status> {
        if !self.0.is_empty() && contains_address(text) { Err(refusal(&self.0)) } else { Ok(()) }
    }
}

fn refusal(properties: &[Property]) -> Status {
    let names = Vec::from_iter(properties.iter().map(Property::to_string)).join(" and ");
    let text = format!(
        "grouping by {names} would show who the customers are, which needs the permission executions.read"
    );
    errors::with_reason(Code::PermissionDenied, "permission_denied", text)
}

fn squash(name: &str) -> String {
    name.chars().filter(|c| c.is_alphanumeric()).flat_map(char::to_lowercase).collect()
}

/// Whether a property's name, or a field in its expression, is that of an identifier or a personal
/// detail. `identifiers` are squashed.
fn names_customers(property: &Property, query: &Query, identifiers: &[String]) -> bool {
    let is_personal = |path: &str| {
        let last = squash(path.rsplit('.').next().unwrap_or_default());
        let whole = squash(path);
        identifiers.contains(&last)
            || whole.contains("identifiers")
            || PERSONAL_NAME_ENDINGS.iter().any(|ending| whole.ends_with(ending))
    };

    match property {
        Property::Event(_) | Property::Item(_) | Property::Customer(_) => {
            is_personal(&property.to_string())
        }
        Property::Variable(name) => {
            let expression = query.variables.get(name).unwrap_or(name);
            expression.split(|c: char| !c.is_alphanumeric() && !"._".contains(c)).any(is_personal)
        }
        Property::Group { .. } | Property::FirstTime | Property::Earlier(_) => false,
    }
}

/// Whether a property is the `name` in signals that have an `email` too, or come from a form.
fn is_contact_name(property: &Property, types: &[v1::SignalType]) -> bool {
    let has_field = |kind: &v1::SignalType, name: &str| {
        kind.data.iter().any(|field| squash(&field.path) == name)
    };
    let is_about_person =
        |kind: &v1::SignalType| has_field(kind, "email") || has_field(kind, "form");
    matches!(property, Property::Event(field) if squash(field) == "name")
        && types.iter().any(|kind| has_field(kind, "name") && is_about_person(kind))
}

/// Whether a text has an email address or an international phone number.
fn contains_address(text: &str) -> bool {
    let is_email = |word: &str| {
        word.split_once('@').is_some_and(|(name, host)| !name.is_empty() && host.contains('.'))
    };
    let is_phone = |word: &str| {
        word.strip_prefix('+').is_some_and(|number| {
            number.len() >= MIN_PHONE_DIGITS && number.bytes().all(|digit| digit.is_ascii_digit())
        })
    };
    let mut words = text.split(|c: char| !c.is_alphanumeric() && !"@.+-_".contains(c));
    words.any(|word| is_email(word) || is_phone(word))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn identifiers_and_personal_details_are_told_from_other_properties() {
        let variables = r#"{ "variables": {
            "who": "'x' + signal.identifiers.member", "to": "lower(signal.data.Email)", "plan": "signal.data.plan"
        } }"#;
        let query: Query = serde_json::from_str(variables).expect("valid");
        let is_refused = |name: &str| {
            names_customers(&name.parse().expect("valid"), &query, &["shopifyid".to_owned()])
        };

        let personal = "customer.email customer.name customer.first_name event.billing.Phone event.userId \
                        event.customer.id customer.shopify_id vars.who vars.to vars.email";
        for name in personal.split(' ') {
            assert!(is_refused(name), "{name}");
        }
        for name in
            "customer.plan event.name item.full_name event.email_domain vars.plan".split(' ')
        {
            assert!(!is_refused(name), "{name}");
        }
    }

    #[test]
    fn addresses_are_found_in_any_value() {
        assert!(contains_address(r#"{"rows":["pro","Ann <ann@example.org>"]}"#));
        assert!(contains_address(r#"{"rows":["+15005550006"]}"#));
        assert!(!contains_address(r#"{"rows":["@home","2026-03-01T10:00:00+01:00"],"sum":1e+21}"#));
    }
}
