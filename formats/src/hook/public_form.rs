//! Maps a submission of a public form. Anyone can send one, so its signal has one identifier and no
//! attributes.

use super::evaluate::{into_list, parse};
use super::{Event, Items, Request, UnreadableRequest};
use sojourn_journey::customers::contact::unconfirmed::UNVERIFIED_ADDRESS_TIME;
use sojourn_journey::data::signal::Identifier;
use sojourn_journey::data::value::Value;
use sojourn_proto::v1;
use std::collections::BTreeMap;

/// The field that identifies the visitor.
pub const EMAIL_FIELD: &str = "email";
/// The hidden field that only bots fill in. Browsers don't complete a field with this name.
pub const HONEYPOT_FIELD: &str = "_gotcha";
/// The checkboxes of the optional topics. Each has its topic as its value.
pub const TOPIC_FIELD: &str = "_topic";
/// The checkbox with which the visitor agrees to tracking.
pub const TRACKING_FIELD: &str = "_tracking";
pub const INVALID_ADDRESS_ERROR: &str = "the email address is missing or not valid";
pub const NO_TOPIC_ERROR: &str = "no topic was chosen";
/// The maximum length of a field's value.
const MAX_VALUE_CHARS: usize = 5_000;

/// Whether a text is one bare address, without a display name or a comment.
fn is_address(text: &str) -> bool {
    let has_words = |part: &str, symbols: &str| {
        let is_allowed = |c: char| c.is_alphanumeric() || symbols.contains(c);
        part.split('.').all(|word| !word.is_empty() && word.chars().all(is_allowed))
    };
    text.split_once('@').is_some_and(|(local, domain)| {
        has_words(local, "#$&'*+-/=?^_~") && has_words(domain, "-") && domain.contains('.')
    })
}

fn submitted_fields(request: &Request) -> Result<BTreeMap<String, Value>, UnreadableRequest> {
    Ok(match parse(&request.json()?)? {
        Value::Map(given) => given,
        _ => BTreeMap::new(),
    })
}

fn is_filled(value: &Value) -> bool {
    *value != Value::Null && !value.to_text().trim().is_empty()
}

/// Whether the form has a trap, and the submission has filled it in.
pub fn is_honeypot_filled(form: &v1::PublicForm, request: &Request) -> bool {
    form.trap
        && submitted_fields(request)
            .is_ok_and(|given| given.get(HONEYPOT_FIELD).is_some_and(is_filled))
}

/// Whether a form subscribes people, on confirmation or at once.
pub fn subscribes(form: &v1::PublicForm) -> bool {
    form.single_opt_in || form.confirmation.is_some()
}

/// The values that a request has for each input, to show them again. Invalid ones are included.
pub fn entered_values(request: &Request) -> BTreeMap<String, Vec<String>> {
    let texts = |value: Value| into_list(value).iter().map(Value::to_text).collect();
    let given = submitted_fields(request).unwrap_or_default();
    given.into_iter().map(|(name, value)| (name, texts(value))).collect()
}

/// A valid submission.
pub struct SubmittedForm {
    pub address: Identifier,
    /// The signal's data.
    pub data: BTreeMap<String, Value>,
    /// The topics to subscribe to: the form's own, and the optional ones that were ticked.
    pub topics: Vec<String>,
    /// Whether the box for tracking was ticked.
    pub agrees_to_tracking: bool,
}

impl SubmittedForm {
    /// # Errors
    /// The address or a listed field is not valid, or no topic was chosen. The message is for the
    /// visitor.
    pub fn read(
        form: &v1::PublicForm,
        request: &Request,
    ) -> Result<SubmittedForm, UnreadableRequest> {
        let given = submitted_fields(request)?;
        let address = given.get(EMAIL_FIELD).map(Value::to_text).unwrap_or_default();
        let address = Identifier::new(EMAIL_FIELD, address.trim()).ok();
        let address = address
            .filter(|key| is_address(&key.value))
            .ok_or_else(|| UnreadableRequest::Malformed(INVALID_ADDRESS_ERROR.to_owned()))?;

        let tracking = given.get(TRACKING_FIELD).map(Value::to_text).unwrap_or_default();
        Ok(SubmittedForm {
            address,
            data: listed_fields(form, &given)?,
            topics: chosen_topics(form, &given)?,
            agrees_to_tracking: ["yes", "true", "on", "1"].contains(&tracking.as_str()),
        })
    }

    /// The submission's one event, whose signal gets this ID.
    ///
    /// # Errors
    /// The event is too large.
    pub fn into_items(self, hook: &v1::Hook, id: &str) -> Result<Items, UnreadableRequest> {
        let Identifier { name, value } = self.address;
        let json = Value::Map(self.data).to_json();
        let signal = v1::Signal {
            id: id.to_owned(),
            source: super::source(&hook.name),
            r#type: hook.r#type.clone(),
            identifiers: vec![v1::Identifier { name, value }],
            data: json.clone().into(),
            address_time: Some(UNVERIFIED_ADDRESS_TIME.0),
            ..v1::Signal::default()
        };
        let mut items = Items::new(false);
        items.push(Ok(Event { signal, ..Event::default() }), Vec::new(), &json)?;
        Ok(items)
    }
}

fn listed_fields(
    form: &v1::PublicForm,
    given: &BTreeMap<String, Value>,
) -> Result<BTreeMap<String, Value>, UnreadableRequest> {
    let is_plain = |one: &Value| {
        !matches!(one, Value::Map(_) | Value::List(_))
            && one.to_text().chars().count() <= MAX_VALUE_CHARS
    };
    let mut data = BTreeMap::new();
    for field in &form.fields {
        let Some(value) = given.get(field).filter(|value| is_filled(value)) else {
            continue;
        };
        if !into_list(value.clone()).iter().all(is_plain) {
            return Err(UnreadableRequest::Malformed(format!(
                "{field} must be text of at most {MAX_VALUE_CHARS} characters"
            )));
        }
        data.insert(field.clone(), value.clone());
    }
    Ok(data)
}

/// Ignores a topic that the form does not offer, because an embedded copy may be out of date.
fn chosen_topics(
    form: &v1::PublicForm,
    given: &BTreeMap<String, Value>,
) -> Result<Vec<String>, UnreadableRequest> {
    let ticked = given.get(TOPIC_FIELD).cloned().map(into_list).unwrap_or_default();
    let is_ticked = |topic: &&String| ticked.iter().any(|value| value.to_text() == **topic);
    let optional = form.optional_topics.iter().filter(is_ticked);

    let topics = Vec::from_iter(form.topics.iter().chain(optional).cloned());
    if topics.is_empty() && !form.optional_topics.is_empty() {
        return Err(UnreadableRequest::Malformed(NO_TOPIC_ERROR.to_owned()));
    }
    Ok(topics)
}

/// The one event of a submission, whose signal gets this ID.
///
/// # Errors
/// As [`SubmittedForm::read`].
pub fn map_submission(
    hook: &v1::Hook,
    request: &Request,
    id: &str,
) -> Result<Items, UnreadableRequest> {
    let form = hook.form.clone().unwrap_or_default();
    SubmittedForm::read(&form, request)?.into_items(hook, id)
}
