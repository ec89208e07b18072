//! Reads Segment's groups as accounts, for a write key that has `accounts`. The events and
//! properties are those of Segment's specification for B2B software.

use super::{CallMapper, Object, affects_consent, optional_text, to_signal_type, type_prefix};
use crate::hook::{Event, SkipReason};
use crate::memberships::parse_membership;
use crate::names;
use serde_json::Value;
use sojourn_journey::data::member_of::ACCOUNT_IDENTIFIER;
use sojourn_proto::v1;

const JOINING_EVENTS: [&str; 2] = ["Account Added User", "Signed Up"];
const LEAVING_EVENT: &str = "Account Removed User";
/// The trait or property with the user's role.
const ROLE: &str = "role";
/// The properties that describe an account start with one of these. The others may be personal, and
/// erasing a person would not remove them from an account.
const ACCOUNT_PROPERTY_PREFIXES: [&str; 2] = ["account_", "trial_"];

/// A `group` or `track` call.
pub(super) struct GroupCall<'a> {
    pub fields: &'a Object,
    /// The call's traits or properties.
    pub content: &'a Object,
    /// The name of a `track` call's event.
    pub event_name: Option<&'a str>,
    pub group_id: &'a str,
}

impl GroupCall<'_> {
    fn is_event(&self, name: &str) -> bool {
        self.event_name.is_some_and(|own| own.eq_ignore_ascii_case(name))
    }

    fn states_membership(&self) -> bool {
        self.event_name.is_none()
            || self.is_event(LEAVING_EVENT)
            || JOINING_EVENTS.iter().any(|name| self.is_event(name))
    }
}

impl CallMapper<'_> {
    /// The group that a call is about. A `track` call names it in its own `context` or its batch's.
    pub(super) fn group_id(
        &self,
        call: &str,
        fields: &Object,
    ) -> Result<Option<String>, SkipReason> {
        let own_context = fields.get("context").and_then(Value::as_object);
        let place = match call {
            "group" => fields,
            "track" => {
                own_context.filter(|own| own.contains_key("groupId")).unwrap_or(&self.context)
            }
            _ => return Ok(None),
        };
        optional_text(place, "groupId")
    }

    /// Adds the user's membership and the account's signal to an event that has its ID and time.
    pub(super) fn add_account(
        &self,
        call: &GroupCall<'_>,
        event: &mut Event,
    ) -> Result<(), SkipReason> {
        let role = if call.states_membership() { optional_text(call.content, ROLE)? } else { None };
        let left = call.is_event(LEAVING_EVENT);
        let membership = parse_membership(call.group_id, &role.unwrap_or_default(), left)
            .map_err(SkipReason::Invalid)?;
        let Some(membership) = membership else {
            return Ok(());
        };

        event.account_signal = Some(self.account_signal(call, &membership.account_id, event));
        // Servers update a group's traits under a made-up anonymous ID, which is not a member.
        if call.states_membership() && optional_text(call.fields, "userId")?.is_some() {
            event.signal.member_of.push(membership);
        }
        Ok(())
    }

    fn account_signal(
        &self,
        call: &GroupCall<'_>,
        account_id: &str,
        event: &mut Event,
    ) -> v1::Signal {
        let prefix = format!("{}account.", type_prefix(self.source.hook));
        let mut data = call.content.clone();
        let mut attributes = Object::new();
        match call.event_name {
            Some(event_name) => {
                data.retain(|name, _| {
                    ACCOUNT_PROPERTY_PREFIXES.iter().any(|start| name.starts_with(start))
                });
                data.insert("event".to_owned(), event_name.into());
            }
            None => {
                // With an address, the account would get broadcasts that are meant for people.
                data.retain(|name, _| name != ROLE && !affects_consent(name));
                attributes = self.permitted_attributes(&data, &mut event.notes);
            }
        }

        let key =
            v1::Identifier { name: ACCOUNT_IDENTIFIER.to_owned(), value: account_id.to_owned() };
        let mut signal = v1::Signal {
            id: names::shorten_signal_id(format!("{}|account", event.signal.id)),
            source: event.signal.source.clone(),
            r#type: to_signal_type(&prefix, call.event_name.unwrap_or("group")),
            time: event.signal.time,
            identifiers: vec![key],
            data: Value::Object(data).to_string().into(),
            ..v1::Signal::default()
        };
        if !attributes.is_empty() {
            signal.attributes = Value::Object(attributes).to_string().into();
        }
        signal
    }
}
