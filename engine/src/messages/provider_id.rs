//! The ID that a provider gives a message when it accepts it, and quotes in its delivery reports.

use sojourn_journey::data::value::Value;

/// The fields of an action's result that may hold the ID, in order of preference.
const ID_FIELDS: [&str; 3] = ["sid", "message_id", "id"];
const ID_LENGTH_RANGE_BYTES: std::ops::RangeInclusive<usize> = 8..=128;

/// The ID in the result of a webhook or call.
pub(super) fn find_in_result(result: &Value) -> Option<String> {
    let Value::Map(fields) = result else { return None };
    ID_FIELDS
        .into_iter()
        .filter_map(|name| fields.get(name))
        .map(Value::to_text)
        .find(|text| looks_like_provider_id(text))
}

/// A result with nothing but the ID in an endpoint's JSON response.
pub(crate) fn id_only_result_from_response(body: &Value) -> Option<Value> {
    Some(Value::Map([("id".to_owned(), Value::String(find_in_result(body)?))].into()))
}

/// The ID in the timeline's text for a sent email: the last word of the relay's reply, which ends
/// at the first semicolon.
pub(super) fn find_in_relay_reply(text: &str) -> Option<&str> {
    let reply = text.split(';').next()?;
    reply.split_whitespace().next_back().filter(|word| looks_like_provider_id(word))
}

fn looks_like_provider_id(word: &str) -> bool {
    ID_LENGTH_RANGE_BYTES.contains(&word.len())
        && word.bytes().any(|byte| byte.is_ascii_digit())
        && word.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_provider_id_is_the_last_word_of_an_smtp_reply_unless_that_is_prose_or_an_address() {
        for (text, expected) in [
            ("250 Ok 0100018e-7f3a-000000; sent to a@x.test", Some("0100018e-7f3a-000000")),
            ("250 2.0.0 Ok: queued as 4Tq8Zk1", None),
            ("250 Message accepted", None),
            ("250 accepted for ann1@x.test", None),
        ] {
            assert_eq!(find_in_relay_reply(text), expected, "{text}");
        }
    }
}
